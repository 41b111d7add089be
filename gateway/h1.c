/* gateway/h1.c: HTTP/1.1, read by llhttp. A connection has one exchange at a time. */
#include <ctype.h>
#include <llhttp.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "gateway/exchange.h"

#define CHUNK_BYTES (64u << 10)
#define VERSION     "HTTP/1.1 "

struct h1 {
  llhttp_t parser;
  struct rn_gw_exchange *x;
  struct rn_gw_buffer line; /* the path, or the name and then the value of a header */
  size_t name_bytes;
  struct rn_gw_buffer head; /* of the response */
  struct rn_gw_buffer next; /* later requests */
  bool in_head, complete;   /* of the request */
  bool broken;              /* no more can be parsed */
  bool asks_to_go_on;       /* Expect: 100-continue */
  bool is_old, is_head;     /* HTTP/1.0; the verb HEAD */
  bool keeps, chunked;      /* of the response */
  bool is_absolute;         /* the target names the host */
  uint8_t probed;           /* bytes of VERSION that were sent ahead of `head` */
  bool grace_is_over;
};

static const struct rn_http_refusal malformed = { RN_HTTP_MALFORMED, 400,
                                                  RPCNET_CODE_INVALID_ARGUMENT,
                                                  "the request is not valid HTTP/1.1" };

static struct h1 *h1_of(const struct rn_gw_conn *c) { return c->session; }

/* ---- from the client ---- */

static int on_message_begin(llhttp_t *p) {
  struct rn_gw_conn *c = p->data;
  struct h1 *h = h1_of(c);
  h->x = rn_gw_exchange_new(c);
  h->in_head = h->x != NULL;
  rn_gw_conn_await_head(c, true);
  return h->x != NULL ? 0 : -1;
}

static void end_head(struct rn_gw_conn *c, const struct rn_http_refusal *refusal) {
  struct h1 *h = h1_of(c);
  h->in_head = false;
  rn_gw_buffer_clear(c, &h->line);
  rn_gw_conn_await_head(c, false);
  rn_gw_exchange_begin(h->x, refusal);
}

/* The trailers of a request are ignored. */
static int on_piece(llhttp_t *p, const char *data, size_t len) {
  struct rn_gw_conn *c = p->data;
  struct h1 *h = h1_of(c);
  if (h->in_head)
    rn_gw_buffer_put(c, &h->line, data, len);
  if (!h->in_head || h->x->request->header_bytes + h->line.len <= RN_HTTP_HEADERS_BYTES)
    return 0;
  end_head(c, rn_http_large_headers());
  return -1;
}

static const char *line_of(const struct h1 *h) {
  return h->line.len > 0 ? (const char *)rn_gw_buffer_data(&h->line) : "";
}

/* In the absolute form, the target's host replaces Host: RFC 9112 section 3.2.2. */
static void take_target(struct h1 *h, const char *path, size_t len) {
  const char *end = path + len, *host = NULL;
  if (len > 7 && strncasecmp(path, "http://", 7) == 0)
    host = path + 7;
  else if (len > 8 && strncasecmp(path, "https://", 8) == 0)
    host = path + 8;
  h->is_absolute = host != NULL;
  if (host != NULL) {
    for (path = host; path < end && *path != '/' && *path != '?';)
      path++;
    rn_http_request_header(h->x->request, ":authority", 10, host, (size_t)(path - host));
  }
  rn_http_request_header(h->x->request, ":path", 5, path, (size_t)(end - path));
}

static int on_url_complete(llhttp_t *p) {
  struct h1 *h = h1_of(p->data);
  const char *verb = llhttp_method_name(llhttp_get_method(p));
  h->is_head = llhttp_get_method(p) == HTTP_HEAD;
  rn_http_request_header(h->x->request, ":method", 7, verb, strlen(verb));
  take_target(h, line_of(h), h->line.len);
  rn_gw_buffer_clear(p->data, &h->line);
  return 0;
}

static int on_name_complete(llhttp_t *p) {
  struct h1 *h = h1_of(p->data);
  uint8_t *name = rn_gw_buffer_data(&h->line);
  h->name_bytes = h->line.len;
  for (size_t i = 0; i < h->name_bytes; i++)
    name[i] = (uint8_t)tolower(name[i]);
  return 0;
}

static int on_value_complete(llhttp_t *p) {
  struct h1 *h = h1_of(p->data);
  const char *name = line_of(h);
  if (!h->in_head)
    return 0;
  if (!h->is_absolute || h->name_bytes != 4 || memcmp(name, "host", 4) != 0)
    rn_http_request_header(h->x->request, name, h->name_bytes, name + h->name_bytes,
                           h->line.len - h->name_bytes);
  rn_gw_buffer_clear(p->data, &h->line);
  return 0;
}

static int on_headers_complete(llhttp_t *p) {
  struct h1 *h = h1_of(p->data);
  p->upgrade = 0; /* curl asks for HTTP/2 like this, and goes on without it */
  h->is_old = llhttp_get_http_major(p) != 1 || llhttp_get_http_minor(p) == 0;
  h->keeps = !h->is_old && llhttp_should_keep_alive(p) != 0;
  h->asks_to_go_on = h->x->request->expects_continue;
  end_head(p->data, NULL);
  return 0;
}

static int on_body(llhttp_t *p, const char *data, size_t len) {
  struct rn_gw_conn *c = p->data;
  struct rn_gw_exchange *x = h1_of(c)->x;
  rn_gw_exchange_input(x, (const uint8_t *)data, len);
  c->paused = x->owed >= RN_GW_WINDOW;
  return 0;
}

static int on_message_complete(llhttp_t *p) {
  struct rn_gw_conn *c = p->data;
  h1_of(c)->complete = true;
  c->paused = false; /* a close has to be noticed */
  rn_gw_exchange_input_end(h1_of(c)->x);
  return HPE_PAUSED;
}

static void on_broken(struct rn_gw_conn *c) {
  struct h1 *h = h1_of(c);
  h->broken = true;
  h->keeps = false;
  if (h->x == NULL && on_message_begin(&h->parser) != 0)
    rn_gw_conn_doom_for(c, RN_GW_LIMIT_MEMORY);
  else if (h->in_head)
    end_head(c, &malformed);
  else
    rn_gw_exchange_begin(h->x, &malformed);
}

static void input(struct rn_gw_conn *c, const uint8_t *data, size_t len) {
  struct h1 *h = h1_of(c);
  if (h->broken)
    return;
  if (!h->complete) {
    const llhttp_errno_t err = llhttp_execute(&h->parser, (const char *)data, len);
    if (err != HPE_OK && err != HPE_PAUSED)
      on_broken(c);
    if (err != HPE_PAUSED)
      return;
    const uint8_t *rest = (const uint8_t *)llhttp_get_error_pos(&h->parser);
    len -= (size_t)(rest - data);
    data = rest;
  }
  rn_gw_buffer_put(c, &h->next, data, len);
  c->paused = h->next.len >= RN_HTTP_HEADERS_BYTES;
}

static void credit(struct rn_gw_exchange *x, size_t len, size_t need) {
  static const char go_on[] = VERSION "100 Continue\r\n\r\n";
  struct rn_gw_conn *c = x->conn;
  struct h1 *h = h1_of(c);
  (void)len, (void)need;
  if (h->asks_to_go_on && !h->is_old && !x->responded)
    rn_gw_buffer_put(c, &h->head, go_on, sizeof(go_on) - 1);
  h->asks_to_go_on = false;
  c->paused = false;
  rn_gw_conn_wake(c);
}

/* ---- to the client ---- */

static void put_text(struct rn_gw_conn *c, const char *text) {
  rn_gw_buffer_put(c, &h1_of(c)->head, text, strlen(text));
}

static void respond(struct rn_gw_exchange *x, uint16_t status, const char *headers, size_t len) {
  struct rn_gw_conn *c = x->conn;
  struct h1 *h = h1_of(c);
  char line[64];
  h->keeps = h->keeps && h->complete && !c->drains;
  h->chunked = !x->ended && !h->is_old;
  snprintf(line, sizeof(line), VERSION "%u %s\r\n", status, status == 200 ? "OK" : "");
  put_text(c, line);
  for (const char *at = headers, *after = ": "; at < headers + len; at += strlen(at) + 1) {
    put_text(c, at);
    put_text(c, after);
    after = after[0] == ':' ? "\r\n" : ": ";
  }
  const char *date = rn_gw_conn_date(c, headers, len);
  if (date != NULL) {
    snprintf(line, sizeof(line), "date: %s\r\n", date);
    put_text(c, line);
  }
  snprintf(line, sizeof(line), "content-length: %zu\r\n", x->out.len);
  if (h->chunked)
    put_text(c, "transfer-encoding: chunked\r\n");
  else if (x->ended && status != 204)
    put_text(c, line);
  put_text(c, h->keeps ? "\r\n" : "connection: close\r\n\r\n");
  if (h->is_head)
    rn_gw_buffer_clear(c, &x->out);
  rn_gw_conn_wake(c);
}

static void resume(struct rn_gw_exchange *x) { rn_gw_conn_wake(x->conn); }

static void reset(struct rn_gw_exchange *x, enum rpcnet_code code) {
  (void)code;
  rn_gw_conn_doom(x->conn);
}

static void begin_next(struct rn_gw_conn *c) {
  struct h1 *h = h1_of(c);
  struct rn_gw_buffer next = h->next;
  *h = (struct h1){ .parser = h->parser, .grace_is_over = h->grace_is_over };
  llhttp_reset(&h->parser);
  c->paused = false;
  if (next.len > 0)
    input(c, rn_gw_buffer_data(&next), next.len);
  rn_gw_buffer_clear(c, &next);
}

static void put_body(struct rn_gw_conn *c, struct rn_gw_exchange *x, bool chunked) {
  while (x->out.len > 0 && rn_gw_conn_has_room(c)) {
    const size_t len = x->out.len < CHUNK_BYTES ? x->out.len : CHUNK_BYTES;
    char line[24];
    if (chunked)
      rn_gw_conn_put(c, line, (size_t)snprintf(line, sizeof(line), "%zx\r\n", len));
    rn_gw_conn_put(c, rn_gw_buffer_data(&x->out), len);
    if (chunked)
      rn_gw_conn_put(c, "\r\n", 2);
    rn_gw_exchange_sent(x, len);
  }
}

/* Sends a byte that changes nothing: the next of the status line, or a chunk's leading zero. */
static void probe(struct rn_gw_conn *c, struct h1 *h) {
  if (!h->x->responded && h->probed < strlen(VERSION))
    rn_gw_conn_put(c, &VERSION[h->probed++], 1);
  else if (h->chunked && !h->x->ended)
    rn_gw_conn_put(c, "0", 1);
  else if (h->x->responded && !h->x->ended) /* HTTP/1.0 has no such byte */
    rn_gw_conn_doom(c);
}

static void output(struct rn_gw_conn *c) {
  struct h1 *h = h1_of(c);
  struct rn_gw_exchange *x = h->x;
  if (h->head.len > h->probed) {
    rn_gw_conn_put(c, rn_gw_buffer_data(&h->head) + h->probed, h->head.len - h->probed);
    rn_gw_buffer_clear(c, &h->head);
    h->probed = 0;
  }
  if (x != NULL && c->is_probed)
    probe(c, h);
  c->is_probed = false;
  if (x != NULL && x->responded)
    put_body(c, x, h->chunked);
  if (x != NULL && x->ended && x->out.len == 0) {
    if (h->chunked)
      rn_gw_conn_put(c, "0\r\n\r\n", 5);
    rn_gw_exchange_drop(x);
    h->x = NULL;
    c->finishing = !h->keeps;
    c->is_moving = !h->complete && !h->broken; /* the rest of the request may be slow */
    if (h->keeps)
      begin_next(c);
  }
  c->finishing |= h->x == NULL && (h->grace_is_over || c->at_eof);
  c->finishing |= h->x != NULL && c->at_eof && !h->complete && !h->broken && !h->x->ended;
}

/* HTTP/1.1 cannot announce the end of an idle connection. So that stays for a moment, and its next
 * response says "connection: close". */
static void drain(struct rn_gw_conn *c, bool again) { h1_of(c)->grace_is_over = again; }

/* ---- begin and end ---- */

static bool open_session(struct rn_gw_conn *c) {
  static const llhttp_settings_t settings = { .on_message_begin = on_message_begin,
                                              .on_url = on_piece,
                                              .on_url_complete = on_url_complete,
                                              .on_header_field = on_piece,
                                              .on_header_field_complete = on_name_complete,
                                              .on_header_value = on_piece,
                                              .on_header_value_complete = on_value_complete,
                                              .on_headers_complete = on_headers_complete,
                                              .on_body = on_body,
                                              .on_message_complete = on_message_complete };
  struct h1 *h = c->session = calloc(1, sizeof(*h));
  if (h == NULL)
    return false;
  llhttp_init(&h->parser, HTTP_REQUEST, &settings);
  h->parser.data = c;
  rn_gw_conn_charge(c, sizeof(*h));
  return true;
}

static void close_session(struct rn_gw_conn *c) {
  struct h1 *h = h1_of(c);
  rn_gw_buffer_clear(c, &h->line);
  rn_gw_buffer_clear(c, &h->head);
  rn_gw_buffer_clear(c, &h->next);
  rn_gw_conn_refund(c, sizeof(*h));
  free(h);
}

const struct rn_gw_protocol rn_gw_h1 = { open_session, input,  output, drain, close_session,
                                         respond,      resume, credit, reset };
