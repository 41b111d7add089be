/* tests/fuzz/rpc_handlers.c: methods that answer at once, later, never, and with streams. */
#include "rpc_handlers.h"

#include <assert.h>

#include "fuzz.h"
#include "util/err.h"
#include "wire/swim.h"

#define PUSHES 5u

/* A handler's state, kept in the call's scratch memory. */
struct work {
  bool live, ended, stalled;
  uint32_t items;
  const uint8_t *params;
  size_t params_bytes;
  uint64_t hash, timer_ns;
};
static_assert(sizeof(struct work) <= RN_CALL_SCRATCH_BYTES, "fits a call's scratch");

size_t live_calls;

uint64_t hash_of(const uint8_t *p, size_t n) {
  uint64_t h = 14695981039346656037u; /* FNV-1a */
  for (size_t i = 0; i < n; i++)
    h = (h ^ p[i]) * 1099511628211u;
  return h;
}

static struct work *begin(struct rn_call *c) {
  struct work *w = rn_call_scratch(c);
  for (size_t i = 0; i < sizeof(*w); i++)
    CHECK(((const uint8_t *)w)[i] == 0);
  w->live = true;
  live_calls++;
  return w;
}

static struct work *work_of(struct rn_call *c) {
  struct work *w = rn_call_scratch(c);
  CHECK(w->live);
  return w;
}

/* Call this before answering: after the answer the call must not be touched. */
static void finish(struct rn_call *c) {
  work_of(c)->live = false;
  CHECK(live_calls-- > 0);
}

static void on_cancel(struct rn_call *c) { finish(c); }

static void echo(struct rn_call *c, const uint8_t *params, size_t len) {
  (void)params, (void)len;
  begin(c);
  finish(c);
  rn_call_reply_params(c);
}

static void fails(struct rn_call *c, const uint8_t *params, size_t len) {
  begin(c);
  finish(c);
  if (fuzz_utf8_ok(params, len))
    rn_call_error(c, (const char *)params, len);
  else
    rn_call_error(c, "no text", 7);
}

static void bulk(struct rn_call *c, const uint8_t *params, size_t len) {
  static uint8_t answer[BULK_BYTES];
  begin(c);
  finish(c);
  memset(answer, len > 0 ? params[0] : 0, sizeof(answer));
  rn_call_reply(c, answer, sizeof(answer));
}

static void later(struct rn_call *c, const uint8_t *params, size_t len) {
  struct work *w = begin(c);
  uint64_t hash = hash_of(params, len);
  w->params_bytes = len;
  if (rn_call_hold(c, &w->params) != RN_OK) {
    finish(c);
    rn_call_error(c, "no memory", 9);
    return;
  }
  w->hash = hash;
  w->timer_ns = rn_call_now(c) + (len > 0 ? w->params[0] : 1) * MS;
  rn_call_timer(c, w->timer_ns);
}

static void later_timer(struct rn_call *c) {
  const struct work *w = work_of(c);
  CHECK(rn_call_now(c) >= w->timer_ns && hash_of(w->params, w->params_bytes) == w->hash);
  finish(c);
  rn_call_reply_params(c);
}

static void never(struct rn_call *c, const uint8_t *params, size_t len) {
  (void)params, (void)len;
  begin(c);
}

static void stream_open(struct rn_call *c) { begin(c); }

int stream_echo(struct rn_call *c, const uint8_t *data, size_t len) {
  const struct work *w = work_of(c);
  CHECK(!w->ended && len > 0);
  return rn_call_item(c, data, len);
}

static void stream_end(struct rn_call *c) {
  struct work *w = work_of(c);
  CHECK(!w->ended);
  w->ended = true;
  finish(c);
  rn_call_end(c);
}

/* The second item fails, the third one ends the call. */
static int stream_fails(struct rn_call *c, const uint8_t *data, size_t len) {
  struct work *w = work_of(c);
  CHECK(!w->ended && data != NULL && len > 0);
  if (w->items == 0) {
    w->items++;
    return RN_OK;
  }
  if (w->items == 1) {
    int err = rn_call_item_error(c);
    w->items += err != RN_ERR_AGAIN;
    return err;
  }
  finish(c);
  rn_call_error(c, "third", 5);
  return RN_OK;
}

/* This method ends some time after the peer's end. No item may arrive in between. */
static int slow_item(struct rn_call *c, const uint8_t *data, size_t len) {
  CHECK(!work_of(c)->ended && data != NULL && len > 0);
  return RN_OK;
}

static void slow_end(struct rn_call *c) {
  struct work *w = work_of(c);
  CHECK(!w->ended);
  w->ended = true;
  rn_call_timer(c, rn_call_now(c) + MS);
}

static void slow_timer(struct rn_call *c) {
  finish(c);
  rn_call_end(c);
}

/* Sends its own items, whatever the peer sends. */
static void push_some(struct rn_call *c) {
  static const uint8_t item[100] = { 'p' };
  struct work *w = work_of(c);
  while (w->items < PUSHES) {
    if (rn_call_item(c, item, sizeof(item)) == RN_ERR_AGAIN) {
      w->stalled = true;
      return;
    }
    w->items++;
  }
  finish(c);
  rn_call_end(c);
}

static void push_open(struct rn_call *c) {
  begin(c);
  rn_call_timer(c, rn_call_now(c) + MS);
}

static void push_writable(struct rn_call *c) {
  struct work *w = work_of(c);
  CHECK(w->stalled);
  w->stalled = false;
  push_some(c);
}

const struct rn_handler handlers[] = {
  { .name = "echo", .kind = RN_HANDLER_UNARY, .request = echo, .cancel = on_cancel },
  { .name = "fail", .kind = RN_HANDLER_UNARY, .request = fails, .cancel = on_cancel },
  { .name = "bulk", .kind = RN_HANDLER_UNARY, .request = bulk, .cancel = on_cancel },
  { .name = "later",
    .kind = RN_HANDLER_UNARY,
    .request = later,
    .timer = later_timer,
    .cancel = on_cancel },
  { .name = "never", .kind = RN_HANDLER_UNARY, .request = never, .cancel = on_cancel },
  { .name = "echo_stream",
    .kind = RN_HANDLER_STREAMING,
    .open = stream_open,
    .item = stream_echo,
    .end = stream_end,
    .cancel = on_cancel },
  { .name = "fail",
    .kind = RN_HANDLER_STREAMING,
    .open = stream_open,
    .item = stream_fails,
    .end = stream_end,
    .cancel = on_cancel },
  { .name = "slow",
    .kind = RN_HANDLER_STREAMING,
    .open = stream_open,
    .item = slow_item,
    .end = slow_end,
    .timer = slow_timer,
    .cancel = on_cancel },
  { .name = "push",
    .kind = RN_HANDLER_STREAMING,
    .open = push_open,
    .writable = push_writable,
    .timer = push_some,
    .cancel = on_cancel },
};
const size_t handler_count = sizeof(handlers) / sizeof(handlers[0]);

/* Answers at once or later, depending on the sequence number of the message. */
static void on_gossip(struct rn_call *c, const uint8_t *msg, size_t len) {
  struct rn_swim_msg m;
  size_t used;
  begin(c);
  CHECK(rn_swim_get(msg, len, &m, &used) == RN_OK && used == len);
  if (m.seq % 2 != 0) {
    rn_call_timer(c, rn_call_now(c) + 5 * MS);
    return;
  }
  finish(c);
  rn_call_gossip(c, "ack", 3);
}

static void gossip_timer(struct rn_call *c) {
  finish(c);
  rn_call_gossip(c, "ack", 3);
}

const struct rn_handler gossip_handler = { .name = "gossip",
                                           .kind = RN_HANDLER_GOSSIP,
                                           .request = on_gossip,
                                           .timer = gossip_timer,
                                           .cancel = on_cancel };
