/* gateway/answer.c: writes the answer of an exchange. */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "gateway/exchange.h"
#include "wire/rpc.h"

#define ALIVE_NS    (15 * RN_NS_PER_S)
#define TEXT_BYTES  2048u
#define WRONG_MEDIA "Unsupported media type" /* how a service's error begins that stands for 415 */

/* A request without a content type that we know is answered as a unary one of Connect. */
static struct rn_http_answer answer_for(const struct rn_gw_exchange *x,
                                        const struct rpcnet_answer *a) {
  return (struct rn_http_answer){
    .protocol = x->form != NULL ? x->form->protocol : RN_HTTP_UNARY,
    .type = x->sends_events   ? "text/event-stream"
            : x->form != NULL ? x->form->type
                              : "application/json",
    .origin = x->origin,
    .metadata = a != NULL ? a->metadata : NULL,
    .metadata_count = a != NULL ? a->metadata_count : 0,
    .early_count = x->responded ? x->early_count : SIZE_MAX,
  };
}

static void put_envelope(struct rn_gw_exchange *x, const struct rn_http_text *t) {
  uint8_t head[RN_HTTP_ENVELOPE_BYTES];
  rn_http_envelope_put(head, RN_HTTP_END_OF_STREAM, (uint32_t)t->len);
  rn_gw_buffer_put(x->conn, &x->out, head, sizeof(head));
  rn_gw_buffer_put(x->conn, &x->out, t->data, t->len);
}

/* The JSON in t has no line break. */
static void put_last_event(struct rn_gw_exchange *x, const struct rn_http_text *t) {
  static const char head[] = "event: end\ndata: ";
  rn_gw_buffer_put(x->conn, &x->out, head, sizeof(head) - 1);
  rn_gw_buffer_put(x->conn, &x->out, t->data, t->len);
  rn_gw_buffer_put(x->conn, &x->out, "\n\n", 2);
}

/* with_trailers: they follow in the same block. */
static void respond(struct rn_gw_exchange *x, const struct rn_http_answer *a, bool with_trailers,
                    uint64_t *dropped) {
  struct rn_http_text t = rn_gw_scratch(x->loop);
  const uint16_t status = rn_http_headers(a, &t, dropped);
  if (x->sends_events) {
    rn_http_put_header(&t, "cache-control", "no-cache");
    rn_http_put_header(&t, "x-accel-buffering", "no"); /* or else nginx holds events back */
  }
  if (with_trailers)
    rn_http_trailers(a, &t, dropped);
  x->responded = true;
  x->written_ns = rn_gw_now(x->loop);
  if (t.full)
    rn_gw_conn_doom_for(x->conn, RN_GW_LIMIT_HEADERS);
  else
    x->conn->protocol->respond(x, status, t.data, t.len);
}

/* Ends the exchange. Its last message may be in x->out. */
static void finish(struct rn_gw_exchange *x, const struct rn_http_answer *a) {
  struct rn_http_text t = rn_gw_scratch(x->loop);
  uint64_t dropped = 0;
  const bool is_grpc = a->protocol == RN_HTTP_GRPC;
  const bool is_one_block = is_grpc && !x->responded && rn_http_is_trailers_only(a);
  rn_gw_exchange_stop(x);
  if (is_grpc && !is_one_block) {
    rn_http_trailers(a, &t, &dropped);
    rn_gw_buffer_put(x->conn, &x->trailers, t.data, t.len);
  } else if (!x->responded && rn_http_is_plain_error(a)) {
    rn_http_error(a, &t);
    rn_http_puts(&t, "\n");
    rn_gw_buffer_put(x->conn, &x->out, t.data, t.len);
  } else if (a->protocol == RN_HTTP_STREAM || x->sends_events) {
    rn_http_end_of_stream(a, &t, &dropped);
    (x->sends_events ? put_last_event : put_envelope)(x, &t);
  }
  x->ended = true;
  if (t.full)
    rn_gw_conn_doom_for(x->conn, RN_GW_LIMIT_HEADERS);
  else if (x->responded)
    x->conn->protocol->resume(x);
  else
    respond(x, a, is_one_block, &dropped);
  rn_gw_metric_add(x->loop->metrics, RN_GW_METADATA_DROPPED, dropped);
  rn_gw_metric_add(x->loop->metrics, RN_GW_CODES + (size_t)a->code, 1);
}

/* ---- the gateway's own errors ---- */

static void fail(struct rn_gw_exchange *x, enum rpcnet_code code, uint16_t status,
                 const char *text) {
  struct rn_http_answer a = answer_for(x, NULL);
  a.code = code;
  a.status = status;
  a.text = text;
  a.text_bytes = strlen(text);
  finish(x, &a);
}

void rn_gw_refuse(struct rn_gw_exchange *x, const struct rn_http_refusal *why) {
  static const enum rn_gw_metric metrics[] = { [RN_HTTP_MALFORMED] = RN_GW_MALFORMED,
                                               [RN_HTTP_TOO_LARGE] = RN_GW_LIMIT_HEADERS,
                                               [RN_HTTP_FOREIGN_HOST] = RN_GW_FOREIGN_HOST,
                                               [RN_HTTP_FOREIGN_ORIGIN] = RN_GW_FOREIGN_ORIGIN,
                                               [RN_HTTP_NOT_ALLOWED] = RN_GW_NOT_ALLOWED };
  rn_gw_count(x->loop, metrics[why->fault]);
  fail(x, why->code, why->status, why->text);
}

void rn_gw_fail(struct rn_gw_exchange *x, enum rn_reason why) {
  fail(x, rn_reason_code(why), 0, rn_reason_text(why));
}

void rn_gw_failf(struct rn_gw_exchange *x, enum rn_reason why, uint16_t status, const char *format,
                 ...) {
  char text[TEXT_BYTES];
  const size_t len = (size_t)snprintf(text, sizeof(text), "%s", rn_reason_text(why));
  va_list args;
  va_start(args, format);
  (void)vsnprintf(text + len, sizeof(text) - len, format, args);
  va_end(args);
  fail(x, rn_reason_code(why), status, text);
}

/* A status would wait behind the messages that the client does not read. */
void rn_gw_fail_for_memory(struct rn_gw_exchange *x) {
  rn_gw_count(x->loop, RN_GW_LIMIT_MEMORY);
  if (x->out.len == 0) {
    rn_gw_fail(x, RN_REASON_GATEWAY_MEMORY);
    return;
  }
  rn_gw_exchange_stop(x);
  x->is_abandoned = true;
  rn_gw_exchange_wake(x);
}

static void fail_above(struct rn_gw_exchange *x, enum rn_gw_metric limit, const char *what,
                       uint64_t most_bytes) {
  rn_gw_count(x->loop, limit);
  rn_gw_failf(x, RN_REASON_GATEWAY_SIZE, 0,
              "%s has more than %" PRIu64 " bytes: see the gateway's --max-message", what,
              most_bytes);
}

void rn_gw_fail_for_size(struct rn_gw_exchange *x, enum rn_gw_metric limit, const char *what) {
  fail_above(x, limit, what, x->loop->options->message_bytes);
}

void rn_gw_fail_for_conversion(struct rn_gw_exchange *x, const char *what) {
  rn_gw_count(x->loop, RN_GW_LIMIT_CONVERSION);
  rn_gw_failf(x, RN_REASON_GATEWAY_SIZE, 0,
              "converting %s takes more than %" PRIu64 " bytes: see the gateway's --memory", what,
              rn_gw_conversion_bytes(x->loop->options));
}

static void fail_for_large_response(struct rn_gw_exchange *x) {
  fail_above(x, RN_GW_LIMIT_MESSAGE, "a message of the answer", x->loop->options->response_bytes);
}

void rn_gw_answer_page(struct rn_gw_exchange *x, uint16_t status, struct rn_http_bytes headers,
                       struct rn_http_bytes body) {
  rn_gw_exchange_stop(x);
  rn_gw_buffer_put(x->conn, &x->out, body.data, body.len);
  x->responded = x->ended = true;
  x->conn->protocol->respond(x, status, (const char *)headers.data, headers.len);
}

/* ---- the server's answers ---- */

/* False: x has failed. */
static bool put_event(struct rn_gw_exchange *x, const void *data, size_t len) {
  if (!rn_wire_utf8_ok(data, len)) {
    rn_gw_fail(x, RN_REASON_GATEWAY_NOT_TEXT);
    return false;
  }
  uint8_t *to = rn_gw_buffer_room(x->conn, &x->out, rn_gw_event_put(data, len, NULL), 0);
  if (to != NULL)
    x->out.len += rn_gw_event_put(data, len, to);
  else
    rn_gw_fail_for_memory(x);
  return to != NULL;
}

/* False: x has failed. */
static bool put_message(struct rn_gw_exchange *x, const void *data, size_t len) {
  const size_t head = x->form->protocol != RN_HTTP_UNARY ? RN_HTTP_ENVELOPE_BYTES : 0;
  if (len > x->loop->options->response_bytes) {
    fail_for_large_response(x);
    return false;
  }
  if (x->sends_events)
    return put_event(x, data, len);
  if (head + len == 0)
    return true;
  uint8_t *to = rn_gw_buffer_room(x->conn, &x->out, head + len, 0);
  if (to == NULL) {
    rn_gw_fail_for_memory(x);
    return false;
  }
  if (head > 0)
    rn_http_envelope_put(to, 0, (uint32_t)len);
  if (len > 0)
    memcpy(to + head, data, len);
  x->out.len += head + len;
  return true;
}

static bool says_wrong_media(const struct rn_http_answer *a) {
  return (a->code == RPCNET_CODE_UNIMPLEMENTED || a->code == RPCNET_CODE_INVALID_ARGUMENT) &&
         a->text_bytes >= strlen(WRONG_MEDIA) &&
         memcmp(a->text, WRONG_MEDIA, strlen(WRONG_MEDIA)) == 0;
}

static void finish_with_error(struct rn_gw_exchange *x, const struct rpcnet_answer *from,
                              const struct rn_message *typed) {
  struct rn_http_answer a = answer_for(x, from);
  const bool is_result = from->status == RPCNET_ANSWER_OK && from->failed_item == 0;
  a.code = from->code != RPCNET_CODE_OK ? (enum rpcnet_code)from->code : RPCNET_CODE_UNKNOWN;
  a.text = is_result ? typed->data : from->data;
  a.text_bytes = is_result ? typed->len : from->len;
  a.details = x->types == NULL ? from->details : NULL;
  a.details_bytes = x->types == NULL ? from->details_len : 0;
  a.typed_error = typed->data;
  a.typed_error_bytes = typed->len;
  a.status = says_wrong_media(&a) ? 415 : 0;
  finish(x, &a);
}

/* False: x has failed. The one response to a stream of requests may be an error of the service. */
static bool put_result(struct rn_gw_exchange *x, const struct rpcnet_answer *a) {
  struct rn_message json;
  struct rpcnet_why why;
  bool is_error = false;
  if (x->types == NULL)
    return put_message(x, a->data, a->len);
  if (!rn_typed_response(&x->types->typed, a->data, a->len, &json, &is_error, &why)) {
    if (json.is_too_large)
      rn_gw_fail_for_conversion(x, "the response to JSON");
    else
      rn_gw_failf(x, RN_REASON_GATEWAY_BAD_RESPONSE, 0, ": %s", why.text);
    return false;
  }
  if (is_error && !x->types->typed.wire->gives_stream)
    finish_with_error(x, a, &json);
  else
    (void)put_message(x, json.data, json.len);
  free(json.data);
  return x->state != RN_GW_OVER;
}

void rn_gw_answer_end(struct rn_gw_exchange *x, const struct rpcnet_answer *from) {
  struct rn_message typed = { 0 };
  if (from->code == RPCNET_CODE_OK) {
    const struct rn_http_answer a = answer_for(x, from);
    finish(x, &a);
  } else if (from->status == RPCNET_ANSWER_TOOBIG) {
    fail_for_large_response(x);
  } else {
    if (x->types != NULL)
      (void)rn_typed_error(&x->types->typed, from, &typed);
    finish_with_error(x, from, &typed);
    free(typed.data);
  }
}

void rn_gw_answer_unary(struct rn_gw_exchange *x, const struct rpcnet_answer *a) {
  if (a->status != RPCNET_ANSWER_OK || put_result(x, a))
    rn_gw_answer_end(x, a);
}

void rn_gw_answer_head(struct rn_gw_exchange *x, const struct rpcnet_answer *from) {
  struct rn_http_answer a = answer_for(x, from);
  uint64_t dropped = 0;
  if (x->sends_events) /* trailers belong into the last event */
    a.protocol = RN_HTTP_STREAM;
  x->early_count = from->metadata_count;
  respond(x, &a, false, &dropped);
  rn_gw_metric_add(x->loop->metrics, RN_GW_METADATA_DROPPED, dropped);
}

void rn_gw_answer_item(struct rn_gw_exchange *x, const struct rpcnet_answer *from) {
  const bool was_empty = x->out.len == 0;
  if (!put_result(x, from))
    return;
  x->is_accepted = true;
  x->written_ns = rn_gw_now(x->loop);
  if (!x->responded)
    rn_gw_answer_head(x, from);
  else if (was_empty)
    x->conn->protocol->resume(x);
}

uint64_t rn_gw_answer_alive_ns(const struct rn_gw_exchange *x) {
  if (!x->sends_events || !(x->responded || x->input_ended))
    return UINT64_MAX;
  return (x->responded ? x->written_ns : x->since_ns) + ALIVE_NS;
}

void rn_gw_answer_keep_alive(struct rn_gw_exchange *x) {
  static const char comment[] = ":\n";
  struct rn_http_answer a = answer_for(x, NULL);
  uint64_t dropped = 0;
  x->written_ns = rn_gw_now(x->loop);
  if (x->out.len > 0)
    return;
  rn_gw_buffer_put(x->conn, &x->out, comment, sizeof(comment) - 1);
  a.protocol = RN_HTTP_STREAM;
  if (x->responded)
    x->conn->protocol->resume(x);
  else
    respond(x, &a, false, &dropped);
}
