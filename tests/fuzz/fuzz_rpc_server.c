/* tests/fuzz/fuzz_rpc_server.c: the server of lib/rpc under streams that anyone opens, feeds and
 * drops. lib/quic is a model here (quic_model.h).
 *
 *   1 octet     bit 0: only data and FIN, and the run is repeated with each stream's bytes at once
 *               bit 1: a gossip function; bits 2, 3: bytes a stream queues; bit 4: small items and
 *               results; bit 5: short timeouts; bit 6: the ALPN name is rpcnet/1
 *   then steps  1 octet: high half: which step; low half: which stream
 *     0-2, 15   1 octet n, n octets: data; 3: with FIN
 *     4         1 octet n, 1 octet value: 256 n bytes of that value
 *     5         FIN alone; 6: RESET_STREAM; 7: STOP_SENDING; 8: the peer reads all; 9: the stream
 *               is closed
 *     10        1 octet n: n * 4 ms pass; 11: time passes to the next expiry; 12: an empty piece of
 *               data
 *
 * Checked at each step: the server's own check passes. The peer gets credit for what it sent,
 * never for more. A handler is called as its contract says. At the end every peer has read all
 * and sent FIN, and all timeouts are over. Then no call, request body or answer is left, and all
 * bytes were credited. Every stream has the complete answer to its own request, or was reset. The
 * reason of a reset is always a limit, a timeout or the peer. */
#include "fuzz.h"

#include "quic_model.h"
#include "rpc/classify.h"
#include "rpc/methods.h"
#include "rpc/server.h"
#include "rpc_handlers.h"
#include "wire/msgpack.h"
#include "wire/rpc.h"
#include "wire/swim.h"

#define STREAMS     16u
#define CALLS       8u
#define BODY_BYTES  65536u
#define METHODS_MAX 16u
#define ROUNDS_MAX  100000

static struct rn_quic quic;
static struct rn_quic_conn conn = { .q = &quic };
static struct rn_quic_stream streams[STREAMS];

/* ---- the server, and what a peer does to it ---- */

static struct rn_rpc_server *server;
static struct rn_rpc_methods *names; /* the same methods, to classify what peers sent */

/* Reads all that a hook may read. The model's peer has no certificate, so it cannot name a
 * caller. */
static void on_ended(void *ctx, const struct rn_rpc_arrival *a, const struct rn_rpc_ending *e) {
  uint8_t block[RN_BLOCK_BYTES_MAX];
  struct rn_context x = a->context;
  size_t bytes = rn_context_put(&x, block, sizeof(block));
  CHECK(bytes == 0 || rn_context_get(block, bytes, &x, &bytes) == RN_OK);
  CHECK(x.caller_addr.port == 1 && x.caller_names_bytes == 0);
  CHECK(e->code < RN_CODE_COUNT && fuzz_utf8_ok((const uint8_t *)e->text, e->text_bytes));
  *(uint64_t *)ctx += hash_of((const uint8_t *)a->method, a->method_bytes);
}

static void start(uint8_t flags) {
  static uint64_t sum;
  static const struct rn_rpc_hooks hooks = { .ended = on_ended, .every_end = true, .ctx = &sum };
  static _Alignas(64) uint8_t names_mem[65536];
  static const size_t queue_limits[] = { SIZE_MAX, 64, 512, 4096 };
  static void *mem;
  const struct rn_rpc_server_limits lim = { CALLS, BODY_BYTES, METHODS_MAX, 1 };
  struct rn_rpc_server_config cfg = { .max_request_bytes = 32768,
                                      .max_item_bytes = flags & 16 ? 64 : 16384,
                                      .max_response_bytes = flags & 16 ? 100 : 0,
                                      .request_timeout_ns = flags & 32 ? 20 * MS : 500 * MS,
                                      .stream_item_timeout_ns = flags & 32 ? 10 * MS : 1000 * MS };
  if (mem == NULL && (mem = aligned_alloc(64, rn_rpc_server_footprint(&lim))) != NULL)
    memset(mem, 0, rn_rpc_server_footprint(&lim));
  CHECK(mem != NULL && rn_rpc_methods_footprint(METHODS_MAX) <= sizeof(names_mem));
  rn_wheel_init(&quic.wheel, 1000 * MS);
  CHECK(rn_rpc_server_init(mem, &lim, &cfg, &quic.wheel, &server) == RN_OK);
  rn_rpc_methods_init(names_mem, METHODS_MAX, &names);
  for (size_t i = 0; i < handler_count; i++)
    CHECK(rn_rpc_server_add(server, &handlers[i]) == RN_OK &&
          rn_rpc_methods_add(names, &handlers[i]) == RN_OK);
  if (flags & 2)
    rn_rpc_server_on_gossip(server, &gossip_handler);
  conn.blocks = (flags & 64) != 0;
  rn_rpc_server_hooks(server, conn.blocks ? &hooks : NULL);
  quic.queue_bytes = queue_limits[flags >> 2 & 3];
  live_calls = 0;
}

static void check_all(void) {
  const struct rn_rpc_stats *st = rn_rpc_server_stats(server);
  CHECK(rn_rpc_server_check(server) == RN_OK);
  CHECK(st->calls <= CALLS && live_calls <= st->calls && st->body_bytes <= BODY_BYTES);
  for (size_t i = 0; i < STREAMS; i++)
    CHECK(streams[i].credited <= streams[i].in.len);
}

static void on_data(void *owner, struct rn_quic_stream *s, const uint8_t *data, size_t len,
                    bool fin) {
  rn_rpc_server_stream_data(owner, s, data, len, fin);
}
static const struct rn_quic_stream_events server_streams = { .data = on_data,
                                                             .reset = rn_rpc_server_stream_reset,
                                                             .stop = rn_rpc_server_stream_stop,
                                                             .writable =
                                                                 rn_rpc_server_stream_writable,
                                                             .closed =
                                                                 rn_rpc_server_stream_closed };

static void open_stream(struct rn_quic_stream *s) {
  if (s->open)
    return;
  free(s->in.p);
  free(s->out.p);
  *s = (struct rn_quic_stream){
    .conn = &conn, .open = true, .ev = &server_streams, .owner = server
  };
  CHECK(rn_rpc_server_stream_open(server, s) == RN_OK);
}

/* Delivers nothing after FIN, RESET_STREAM or our own STOP_SENDING, like lib/quic. */
static void feed(struct rn_quic_stream *s, const uint8_t *data, size_t len, bool fin) {
  open_stream(s);
  if (s->rx_done || s->stop_sent)
    return;
  uint8_t *exact = fuzz_exact(data, len);
  model_put(&s->in, data, len);
  s->rx_done = fin;
  s->ev->data(s->owner, s, exact, len, fin);
  memset(exact, 0xee, len);
  fuzz_free(exact, len);
}

static void feed_run(struct rn_quic_stream *s, size_t n, uint8_t value) {
  static uint8_t run[256];
  memset(run, value, sizeof(run));
  for (size_t i = 0; i < n; i++)
    feed(s, run, sizeof(run), false);
}

static void peer_reset(struct rn_quic_stream *s) {
  open_stream(s);
  if (s->rx_done)
    return;
  s->rx_done = s->rx_reset = true;
  if (s->ev->reset != NULL)
    s->ev->reset(s->owner, s, 0);
}

static void peer_stop(struct rn_quic_stream *s) {
  open_stream(s);
  if (s->peer_stopped || s->reset_said)
    return;
  s->peer_stopped = true;
  model_sent(s);
  if (s->ev->stop != NULL)
    s->ev->stop(s->owner, s);
}

static void peer_reads(struct rn_quic_stream *s) {
  model_sent(s);
  if (!s->want_writable || s->fin_said || s->reset_said || s->peer_stopped)
    return;
  s->want_writable = false;
  if (s->ev->writable != NULL)
    s->ev->writable(s->owner, s);
}

static void closed(struct rn_quic_stream *s) {
  if (!s->open)
    return;
  s->peer_stopped = true;
  model_sent(s);
  if (s->ev->closed != NULL)
    s->ev->closed(s->owner, s);
  CHECK(model_is_credited(s));
  s->open = false;
}

static void pass_time(uint64_t ns) { rn_wheel_fire(&quic.wheel, quic.wheel.now_ns + ns); }

static void pass_to_expiry(void) {
  uint64_t next_ns = rn_wheel_next_expiry(&quic.wheel);
  if (next_ns != UINT64_MAX)
    pass_time(next_ns > quic.wheel.now_ns ? next_ns - quic.wheel.now_ns : 0);
}

/* ---- steps ---- */

struct input {
  const uint8_t *p;
  size_t len, at;
};

static uint8_t take(struct input *in) { return in->at < in->len ? in->p[in->at++] : 0; }

static void data_step(struct rn_quic_stream *s, struct input *in, bool fin) {
  size_t n = take(in), left = in->len - in->at;
  n = n < left ? n : left;
  feed(s, in->p + in->at, n, fin);
  in->at += n;
}

static void step(struct input *in, bool only_data) {
  uint8_t op = take(in);
  struct rn_quic_stream *s = &streams[op & 15];
  unsigned what = op >> 4;
  if (what <= 3 || what == 15)
    data_step(s, in, what == 3);
  else if (what == 5)
    feed(s, NULL, 0, true);
  else if (what == 12)
    feed(s, NULL, 0, false);
  else if (what == 4)
    feed_run(s, take(in), take(in));
  else if (only_data)
    return;
  else if (what == 6)
    peer_reset(s);
  else if (what == 7)
    peer_stop(s);
  else if (what == 8)
    peer_reads(s);
  else if (what == 9)
    closed(s);
  else if (what == 10)
    pass_time(take(in) * 4 * MS);
  else if (what == 11)
    pass_to_expiry();
}

/* ---- the end ---- */

static bool all_read(void) {
  bool something = false;
  for (size_t i = 0; i < STREAMS; i++) {
    something |= streams[i].open && streams[i].want_writable && streams[i].queued > 0;
    if (streams[i].open)
      peer_reads(&streams[i]);
  }
  return !something;
}

/* Every peer sends FIN and reads all, and all timeouts pass. The server then waits for no peer, so
 * only handlers can be late. */
static void run_out(void) {
  const struct rn_rpc_stats *st = rn_rpc_server_stats(server);
  uint64_t late = st->read_timeouts + st->item_timeouts;
  int rounds = 0;
  for (size_t i = 0; i < STREAMS; i++) {
    if (streams[i].open)
      feed(&streams[i], NULL, 0, true);
  }
  do {
    while (!all_read())
      CHECK(rounds++ < ROUNDS_MAX);
    check_all();
    pass_to_expiry();
    CHECK(rounds++ < ROUNDS_MAX);
  } while (rn_wheel_next_expiry(&quic.wheel) != UINT64_MAX || !all_read());
  CHECK(st->read_timeouts + st->item_timeouts == late);
}

/* Reads the complete frame at *at and moves *at past it. False when there is no complete frame. */
static bool next_frame(const struct bytes *b, size_t *at, const uint8_t **item, size_t *bytes) {
  size_t used, need;
  if (rn_wire_frame_get(b->p + *at, b->len - *at, SIZE_MAX, item, bytes, &used, &need) != RN_OK)
    return false;
  *at += used;
  return true;
}

static void check_unary_answer(const struct rn_quic_stream *s) {
  struct rn_wire_request r;
  struct rn_wire_response a;
  size_t used, need, method_bytes;
  CHECK(rn_wire_response_get(s->out.p, s->out.len, SIZE_MAX, &a, &used, &need) == RN_OK);
  CHECK(used == s->out.len && a.id == rn_wire_u64(s->in.p));
  CHECK((a.result != NULL) != (a.error != NULL));
  if (rn_wire_request_get(s->in.p, s->in.len, SIZE_MAX, &r, &used, &need) != RN_OK)
    return; /* too large: the request was refused before it was complete */
  method_bytes = r.method_bytes;
  bool is_echo = (method_bytes == 4 && memcmp(r.method, "echo", 4) == 0) ||
                 (method_bytes == 5 && memcmp(r.method, "later", 5) == 0);
  if (a.result != NULL && is_echo)
    CHECK(a.result_bytes == r.params_bytes && memcmp(a.result, r.params, r.params_bytes) == 0);
  else if (a.result != NULL)
    CHECK(method_bytes == 4 && memcmp(r.method, "bulk", 4) == 0 && a.result_bytes == BULK_BYTES);
}

/* The answer is frames, and the last one is the end marker. An echo's frames are
 * those of the request. */
static void check_stream_answer(const struct rn_quic_stream *s, size_t name_bytes, bool is_echo) {
  size_t at = 0, in_at = 4 + name_bytes, bytes = 1, in_bytes = 1;
  const uint8_t *item, *in_item;
  while (bytes > 0) {
    CHECK(next_frame(&s->out, &at, &item, &bytes));
    bool came = is_echo && in_bytes > 0 && next_frame(&s->in, &in_at, &in_item, &in_bytes);
    if (is_echo && bytes > 0)
      CHECK(came && bytes == in_bytes && memcmp(item, in_item, bytes) == 0);
    else if (is_echo)
      CHECK(!came || in_bytes == 0);
  }
  CHECK(at == s->out.len);
}

/* Whether a limit or a timeout refused anything. Then some streams may have no answer, and we
 * cannot tell here which. */
static bool refused(const struct rn_rpc_stats *st) {
  return st->call_limit + st->body_limit + st->too_large + st->read_timeouts + st->item_timeouts >
         0;
}

/* Whether the items of a streaming call stop within an item, before any end marker. */
static bool is_cut(const struct rn_quic_stream *s, size_t name_bytes) {
  size_t at = 4 + name_bytes, bytes = 1;
  const uint8_t *item;
  while (bytes > 0 && next_frame(&s->in, &at, &item, &bytes))
    ;
  return bytes > 0 && at < s->in.len;
}

static bool got_msgpack(const struct rn_quic_stream *s) {
  uint8_t want[RN_MSGPACK_REFUSAL_BYTES];
  uint64_t id;
  return rn_msgpack_begins(s->in.p, s->in.len, &id) && s->out.len == rn_msgpack_refusal(want, id) &&
         memcmp(s->out.p, want, s->out.len) == 0;
}

/* A short name was refused after a wait. Bytes that came later may make it read as anything. */
static bool got_short_name(const struct rn_quic_stream *s) {
  return s->in.len > 4 && rn_wire_u32(s->in.p) < 12 &&
         s->out.len == sizeof(RN_WIRE_FAILED_TEXT) + 7 &&
         memcmp(s->out.p + 4, RN_WIRE_FAILED_TEXT, sizeof(RN_WIRE_FAILED_TEXT)) == 0;
}

static void check_answer(const struct rn_quic_stream *s, bool gossip, bool complete) {
  const struct rn_handler *h = NULL;
  size_t name_bytes = 0;
  enum rn_rpc_class k = rn_rpc_classify(names, s->in.p, s->in.len, &h, &name_bytes);
  struct rn_wire_request r;
  size_t used, need;
  struct rn_swim_msg m;
  bool asked = (k == RN_RPC_SWIM && rn_swim_get(s->in.p, s->in.len, &m, &used) == RN_OK &&
                used <= RN_RPC_GOSSIP_MAX) ||
               (k == RN_RPC_STREAM && !is_cut(s, name_bytes)) || k == RN_RPC_STREAM_UNKNOWN ||
               (k == RN_RPC_UNARY &&
                rn_wire_request_get(s->in.p, s->in.len, SIZE_MAX, &r, &used, &need) == RN_OK);
  CHECK(s->fin_said || s->reset_said || s->peer_stopped);
  if (complete && asked && !s->peer_stopped && !s->rx_reset)
    CHECK(s->fin_said && !s->reset_said);
  if (!s->fin_said || s->reset_said || got_msgpack(s) || got_short_name(s))
    return;
  switch (k) {
  case RN_RPC_UNARY:
    check_unary_answer(s);
    return;
  case RN_RPC_STREAM:
    check_stream_answer(s, name_bytes, h->item == stream_echo);
    return;
  case RN_RPC_STREAM_UNKNOWN:
    check_stream_answer(s, name_bytes, false);
    return;
  case RN_RPC_SWIM:
    CHECK(s->out.len == (gossip ? 3u : 0u));
    return;
  default:
    CHECK(false && "an answer to nothing");
  }
}

/* Whether out[at..) is items, the end marker and a trailer that agrees with them. */
static bool is_stream_with_trailer(const struct bytes *out, size_t at) {
  const uint8_t *item = NULL;
  size_t bytes = 1, last_bytes = 0;
  struct rn_status st;
  while (bytes > 0) {
    last_bytes = bytes;
    if (!next_frame(out, &at, &item, &bytes))
      return false;
  }
  return rn_status_get(out->p + at, out->len - at, &st, &bytes) == RN_OK &&
         at + bytes == out->len &&
         (st.code == RPCNET_CODE_OK || last_bytes == sizeof(RN_WIRE_FAILED_TEXT) - 1);
}

/* Only a valid block gets an answer, and that has one of the three forms. */
static void check_blocks(const struct rn_quic_stream *s) {
  struct rn_context x;
  struct rn_status st;
  struct rn_wire_response r;
  size_t at = 0, used = 0, need = 0;
  CHECK(s->fin_said || s->reset_said || s->peer_stopped);
  CHECK(s->out.len == 0 || rn_context_get(s->in.p, s->in.len, &x, &at) == RN_OK);
  if (!s->fin_said || s->reset_said)
    return;
  CHECK(rn_status_get(s->out.p, s->out.len, &st, &at) == RN_OK);
  const size_t rest = s->out.len - at;
  const bool is_unary =
      rn_wire_response_get(s->out.p + at, rest, SIZE_MAX, &r, &used, &need) == RN_OK &&
      used == rest && (r.error != NULL) == (st.code != RPCNET_CODE_OK);
  CHECK(is_unary || rest == 0 || rest == strlen("ack") || is_stream_with_trailer(&s->out, at));
}

static void finish_all(uint8_t flags) {
  const struct rn_rpc_stats *st = rn_rpc_server_stats(server);
  run_out();
  CHECK(st->calls == 0 && st->body_bytes == 0 && live_calls == 0);
  CHECK(rn_wheel_next_expiry(&quic.wheel) == UINT64_MAX);
  for (size_t i = 0; i < STREAMS; i++) {
    struct rn_quic_stream *s = &streams[i];
    if (!s->open)
      continue;
    CHECK(model_is_credited(s) && s->ref_count == 0);
    if (conn.blocks)
      check_blocks(s);
    else
      check_answer(s, flags & 2, !refused(st));
    closed(s);
  }
  check_all();
  CHECK(st->calls == 0 && st->body_bytes == 0);
}

/* ---- the same bytes again, all at once ---- */

struct outcome {
  struct bytes in, out;
  bool fed, fin, reset;
};

static void forget_streams(void) {
  for (size_t i = 0; i < STREAMS; i++) {
    free(streams[i].in.p);
    free(streams[i].out.p);
    streams[i] = (struct rn_quic_stream){ 0 };
  }
}

/* Feeds all bytes of each stream at once. The answers must be the same, unless a call was
 * refused for lack of memory. */
static void check_at_once(uint8_t flags, struct outcome before[STREAMS],
                          const struct rn_rpc_stats *st) {
  start(flags);
  for (size_t i = 0; i < STREAMS; i++) {
    if (before[i].fed) {
      feed(&streams[i], before[i].in.p, before[i].in.len, true);
      peer_reads(&streams[i]);
    }
  }
  finish_all(flags);
  const struct rn_rpc_stats *now = rn_rpc_server_stats(server);
  bool full = st->call_limit + st->body_limit + now->call_limit + now->body_limit > 0;
  full |= st->msgpack != now->msgpack; /* an id in pieces may read as MessagePack */
  for (size_t i = 0; i < STREAMS && !full; i++) {
    const struct rn_quic_stream *s = &streams[i];
    CHECK(s->fin_said == before[i].fin && s->reset_said == before[i].reset);
    CHECK(s->out.len == before[i].out.len);
    CHECK(s->out.len == 0 || memcmp(s->out.p, before[i].out.p, s->out.len) == 0);
  }
  if (!full)
    CHECK(memcmp(now, st, sizeof(*st)) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len) {
  struct outcome before[STREAMS];
  struct input in = { data, len, 0 };
  uint8_t flags = take(&in);
  bool only_data = flags & 1;
  if (only_data)
    flags &= (uint8_t)~12u; /* no peer reads slowly */
  start(flags);
  while (in.at < in.len) {
    step(&in, only_data);
    check_all();
  }
  finish_all(flags);
  struct rn_rpc_stats st = *rn_rpc_server_stats(server);
  for (size_t i = 0; i < STREAMS; i++) {
    struct rn_quic_stream *s = &streams[i];
    before[i] = (struct outcome){ s->in, s->out, s->conn != NULL, s->fin_said, s->reset_said };
    s->in = s->out = (struct bytes){ 0 };
  }
  forget_streams();
  if (only_data && !conn.blocks) /* the load in an answer depends on the order */
    check_at_once(flags, before, &st);
  forget_streams();
  for (size_t i = 0; i < STREAMS; i++) {
    free(before[i].in.p);
    free(before[i].out.p);
  }
  return 0;
}
