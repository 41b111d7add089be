/* tests/sim/paced_stream.c */
#include "paced_stream.h"

#include <stdio.h>
#include <string.h>

#include "util/err.h"
#include "wire/rpc.h"

#define ITEM_BYTES_MAX 40000u
#define STREAM_BYTES   250000u /* in each direction, about, at most */
#define ITEMS_MAX      1500u
#define PAUSES_MAX     40u

/* The client's first item is the index of its stream here, so that the handler finds it. */
static struct paced_stream *started[256];
static uint8_t next_idx;

static void wrong(struct paced_stream *s, const char *what) {
  if (s->wrong[0] == '\0')
    (void)snprintf(s->wrong, sizeof(s->wrong), "%.90s; up %u of %u, down %u of %u", what,
                   s->handler_reader.items, s->client_writer.items, s->client_reader.items,
                   s->handler_writer.items);
}

/* ---- items ---- */

/* The n-th item of either direction. Valid until the next call. */
static const uint8_t *item_of(const struct paced_stream *s, uint32_t n, size_t *len) {
  static uint8_t bytes[ITEM_BYTES_MAX];
  *len = 1 + (n * 2654435761u >> 7) % s->item_bytes;
  for (size_t i = 0; i < *len; i++)
    bytes[i] = (uint8_t)(n + (n >> 8) + i * 31 + (i >> 8));
  return bytes;
}

static void take(struct paced_part *reader, const uint8_t *data, size_t len) {
  size_t want_len;
  const uint8_t *want = item_of(reader->stream, reader->items++, &want_len);
  if (len != want_len || memcmp(data, want, len) != 0)
    wrong(reader->stream, "an item is not the next one");
  reader->left--;
}

/* ---- speeds ---- */

static uint32_t draw(struct paced_stream *s, uint32_t most) {
  return 1 + (uint32_t)rn_rng_below(&s->rng, most);
}

/* Small values are as likely as large ones. */
static uint32_t draw_scale(struct paced_stream *s, uint32_t most) {
  return draw(s, 1 + ((most - 1) >> rn_rng_below(&s->rng, 12)));
}

static void part_init(struct paced_part *p, struct paced_stream *s, uint32_t items,
                      void (*wake)(struct rn_timer *t)) {
  *p = (struct paced_part){ .stream = s,
                            .burst = items / PAUSES_MAX + draw_scale(s, items + 1),
                            .pause_ns = draw_scale(s, (uint32_t)PACED_PAUSE_MAX_NS) };
  p->left = draw(s, p->burst);
  rn_timer_init(&p->timer, wake);
}

static void pause_part(struct paced_part *p, struct rn_wheel *wheel) {
  if (!rn_timer_is_set(&p->timer))
    rn_wheel_set(wheel, &p->timer, rn_wheel_now(wheel) + draw(p->stream, (uint32_t)p->pause_ns));
}

static struct paced_stream *wake_part(struct rn_timer *t) {
  struct paced_part *p = RN_LIST_ENTRY(t, struct paced_part, timer);
  p->left = draw(p->stream, p->burst);
  return p->stream;
}

/* ---- the handler ---- */

static struct paced_stream *stream_of(struct rn_call *c) {
  return *(struct paced_stream **)rn_call_scratch(c);
}

static void handler_over(struct paced_stream *s) {
  s->served = NULL;
  s->handler_done = true;
  rn_wheel_cancel(s->server_wheel, &s->handler_writer.timer);
  rn_wheel_cancel(s->server_wheel, &s->handler_reader.timer);
}

/* Beyond down_min it sends one item after each pause, so that the call is never silent. */
static void handler_write(struct paced_stream *s) {
  struct paced_part *p = &s->handler_writer;
  struct rn_call *c = s->served;
  while (p->left > 0) {
    if (p->items >= s->down_min && (s->ends_early || s->handler_saw_end)) {
      handler_over(s);
      rn_call_end(c);
      return;
    }
    size_t len;
    const uint8_t *item = item_of(s, p->items, &len);
    if (rn_call_item(c, item, len) != RN_OK)
      return;
    p->left--;
    if (++p->items > s->down_min) {
      p->left = 0;
      p->pause_ns = PACED_PAUSE_MAX_NS;
    }
  }
  pause_part(p, s->server_wheel);
}

static void on_handler_writer(struct rn_timer *t) { handler_write(wake_part(t)); }
static void on_handler_reader(struct rn_timer *t) { rn_call_resume(wake_part(t)->served); }
static void on_handler_writable(struct rn_call *c) { handler_write(stream_of(c)); }
static void on_handler_end(struct rn_call *c) { stream_of(c)->handler_saw_end = true; }

static int on_handler_item(struct rn_call *c, const uint8_t *data, size_t len) {
  struct paced_stream *s = stream_of(c);
  if (s == NULL) {
    s = *(struct paced_stream **)rn_call_scratch(c) = started[data[0]];
    s->served = c;
    s->server_wheel = rn_quic_wheel(rn_quic_conn_endpoint(rn_call_conn(c)));
    handler_write(s);
  } else if (s->handler_reader.left > 0) {
    take(&s->handler_reader, data, len);
  } else {
    pause_part(&s->handler_reader, s->server_wheel);
    return RN_ERR_AGAIN;
  }
  return RN_OK;
}

static void on_handler_cancel(struct rn_call *c) {
  struct paced_stream *s = stream_of(c);
  if (s == NULL)
    return;
  wrong(s, "the handler was cancelled");
  handler_over(s);
}

const struct rn_handler paced_handler = { .name = PACED_METHOD,
                                          .kind = RN_HANDLER_STREAMING,
                                          .item = on_handler_item,
                                          .end = on_handler_end,
                                          .writable = on_handler_writable,
                                          .cancel = on_handler_cancel };

/* ---- the client ---- */

static void client_write(struct paced_stream *s) {
  struct paced_part *p = &s->client_writer;
  for (; p->left > 0; p->left--, p->items++) {
    if (p->items == s->up_items) {
      (void)rn_rpc_client_send_end(s->call);
      return;
    }
    size_t len;
    const uint8_t *item = item_of(s, p->items, &len);
    if (rn_rpc_client_send(s->call, item, len) != RN_OK)
      return;
  }
  pause_part(p, s->client_wheel);
}

static void on_client_writer(struct rn_timer *t) { client_write(wake_part(t)); }

static void on_client_reader(struct rn_timer *t) {
  struct paced_stream *s = wake_part(t);
  rn_rpc_client_resume(s->call);
  if (s->call != NULL)
    rn_rpc_client_nudge(s->call);
}

static void on_client_writable(void *user, struct rn_rpc_client_call *call) {
  (void)call;
  client_write(user);
}

static void on_client_item(void *user, struct rn_rpc_client_call *call, const uint8_t *data,
                           size_t len) {
  struct paced_stream *s = user;
  take(&s->client_reader, data, len);
  if (s->client_reader.left > 0)
    return;
  rn_rpc_client_pause(call);
  pause_part(&s->client_reader, s->client_wheel);
}

static void on_client_done(void *user, struct rn_rpc_client_call *call,
                           const struct rn_rpc_result *r) {
  struct paced_stream *s = user;
  (void)call;
  s->call = NULL;
  rn_wheel_cancel(s->client_wheel, &s->client_writer.timer);
  rn_wheel_cancel(s->client_wheel, &s->client_reader.timer);
  if (r->err != RN_OK)
    wrong(s, r->text);
  else if (!s->handler_done || s->client_reader.items != s->handler_writer.items)
    wrong(s, "the answer is short");
  else if (!s->ends_early && s->handler_reader.items != s->up_items)
    wrong(s, "the request is short");
}

void paced_start(struct paced_stream *s, struct rpc_peer *client, struct rn_quic_conn *conn,
                 uint64_t seed) {
  static const struct rn_rpc_stream_events events = { .item = on_client_item,
                                                      .writable = on_client_writable,
                                                      .done = on_client_done };
  *s = (struct paced_stream){ .client_wheel = &client->base.wheel };
  rn_rng_init(&s->rng, seed);
  s->item_bytes = draw_scale(s, ITEM_BYTES_MAX);
  const uint32_t fit = 2 * STREAM_BYTES / (s->item_bytes + 1);
  const uint32_t most = fit < ITEMS_MAX ? fit : ITEMS_MAX;
  s->up_items = draw(s, 2) == 1 ? draw(s, most) : draw(s, 3) - 1;
  s->down_min = draw(s, 4) > 1 ? draw(s, most) : 0;
  s->ends_early = draw(s, 3) == 1;
  part_init(&s->client_writer, s, s->up_items, on_client_writer);
  part_init(&s->handler_reader, s, s->up_items, on_handler_reader);
  part_init(&s->handler_writer, s, s->down_min, on_handler_writer);
  part_init(&s->client_reader, s, s->down_min, on_client_reader);
  const uint8_t idx = next_idx++;
  started[idx] = s;
  if (rn_rpc_client_stream(client->client, conn, PACED_METHOD, 0, &events, s, &s->call) != RN_OK ||
      rn_rpc_client_send(s->call, &idx, 1) != RN_OK)
    wrong(s, "the call cannot be started");
  else
    client_write(s);
}
