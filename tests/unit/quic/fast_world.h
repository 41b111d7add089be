/* tests/unit/quic/fast_world.h: the world of endpoint_world.h for test_fast.c, on either path. The
 * tap (harness/tap.h) notes each packet of the connection, and can replace the frames of one. */
#pragma once
#include "rn_test.h"

#include "harness/tap.h"
#include "quic/fast/state.h"

#include "endpoint_world.h"
#include "ngtcp2_conn.h"
#include "ngtcp2_conv.h"

#define US            UINT64_C(1000)
#define PACKETS_MAX   16384U
#define CARRIER_BYTES 1000U /* of a call whose packet has room for forged frames */

enum side { CLIENT, SERVER, SIDES };
enum path { GENERAL, FAST, PATHS };

struct noted {
  uint64_t at_ns, number;
  size_t bytes; /* of its frames, and about those of its header and tag */
  bool is_fast, key_phase, elicits, has_ack;
  uint64_t ce; /* the count of its ACK */
};

/* What one side has sent. */
struct notes {
  size_t count;
  uint64_t max_data, max_streams; /* the limits that it has given */
  struct noted of[PACKETS_MAX];
};

static struct world w;
static struct notes sent[SIDES];
static struct {
  uint8_t bytes[CARRIER_BYTES];
  size_t count;
} forged;                   /* frames for the client's next packet */
static uint64_t lose_frame; /* the server's next packet with this type is lost; 0: none is */
static const uint8_t zeros[CARRIER_BYTES + 100];

static inline struct peer *peer_of(enum side side) {
  return side == CLIENT ? &w.client : &w.server;
}

static inline bool is_fast(enum side side) {
  return peer_of(side)->conn != NULL && peer_of(side)->conn->fast != NULL;
}

static inline const struct rn_quic_stats *stats_of(enum side side) {
  return rn_quic_stats(peer_of(side)->q);
}

static inline ngtcp2_conn_info info_of(enum side side) {
  ngtcp2_conn_info info;
  assert_true(conn_info(peer_of(side)->conn, &info));
  return info;
}

static inline struct noted *last_of(enum side side) { return &sent[side].of[sent[side].count - 1]; }

static inline void note_frame(enum side side, const ngtcp2_frame *fr) {
  struct noted *n = last_of(side);
  const uint64_t type = fr->hd.type;
  const bool is_ack = (type | 1) == NGTCP2_FRAME_ACK_ECN;
  n->has_ack |= is_ack;
  n->elicits |= !is_ack && type != NGTCP2_FRAME_PADDING;
  if (type == NGTCP2_FRAME_ACK_ECN)
    n->ce = fr->ack.ecn.ce;
  if (type == NGTCP2_FRAME_MAX_DATA)
    sent[side].max_data = fr->max_data.max_data;
  if (type == NGTCP2_FRAME_MAX_STREAMS_BIDI)
    sent[side].max_streams = fr->max_streams.max_streams;
  if (side == SERVER && lose_frame != 0 && type == lose_frame) {
    w.server_host->link.holes[0] = (struct net_hole){ n->at_ns, n->at_ns + 1 };
    lose_frame = 0;
  }
}

static inline void note_packet(void *ctx, const struct tap_packet *p) {
  (void)ctx;
  const enum side side = net_at_work(w.net) == w.server_host ? SERVER : CLIENT;
  assert_true(sent[side].count < PACKETS_MAX);
  sent[side].of[sent[side].count++] =
      (struct noted){ .at_ns = net_now(w.net),
                      .number = p->number,
                      .bytes = 2 + RN_CID_BYTES + p->frames_bytes + RN_AEAD_TAG_BYTES,
                      .is_fast = is_fast(side),
                      .key_phase = (p->header[0] & NGTCP2_SHORT_KEY_PHASE_BIT) != 0 };
  for (size_t at = 0; at < p->frames_bytes;) {
    ngtcp2_frame_decoder decoder;
    ngtcp2_frame fr;
    const ngtcp2_ssize bytes =
        ngtcp2_frame_decoder_decode(&decoder, &fr, p->frames + at, p->frames_bytes - at);
    assert_true(bytes > 0);
    note_frame(side, &fr);
    at += (size_t)bytes;
  }
  if (side == CLIENT && forged.count > 0 && p->frames_bytes >= CARRIER_BYTES) {
    memset(p->frames, NGTCP2_FRAME_PADDING, p->frames_bytes);
    memcpy(p->frames, forged.bytes, forged.count);
    forged.count = 0;
  }
}

static inline void run_ns(uint64_t ns) { net_run(w.net, net_now(w.net) + ns, NULL, NULL); }

static inline void set_delay(uint64_t one_way_ns) {
  w.client_host->link.delay_ns = w.server_host->link.delay_ns = one_way_ns;
}

static inline void prepare(enum path path) {
  if (!TAP_IS_BUILT)
    skip();
  world_prepare(&w, PKI_P256);
  for (enum side side = CLIENT; side < SIDES; side++) {
    peer_of(side)->params.config.no_fast_paths = path == GENERAL;
    peer_of(side)->params.config.pack_after_ns = 0;
  }
}

static inline bool has_answers(void *count) { return w.client.fins >= *(uint64_t *)count; }

static inline void await_answers(uint64_t count) {
  assert_true(net_run(w.net, net_now(w.net) + 20000 * MS, has_answers, &count));
}

static inline void call_in_series(unsigned int count, size_t bytes) {
  for (unsigned int i = 0; i < count; i++) {
    call(&w, zeros, bytes);
    await_answers(w.client.fins + 1);
  }
}

/* Afterwards nothing is in flight, and both ends are on the path of `prepare`. */
static inline void settle(unsigned int calls) {
  call_in_series(calls, 8);
  run_ns(50 * MS + 4 * w.client_host->link.delay_ns);
  for (enum side side = CLIENT; side < SIDES; side++)
    assert_int_equal(is_fast(side), !peer_of(side)->params.config.no_fast_paths);
}

/* bleached: the chance that the path removes an ECN mark. */
static inline void start_on(uint64_t one_way_ns, double bleached) {
  world_start(&w);
  set_delay(one_way_ns);
  w.client_host->link.bleached = w.server_host->link.bleached = bleached;
  for (enum side side = CLIENT; side < SIDES; side++) {
    sent[side].count = 0;
    sent[side].max_data = peer_of(side)->params.config.conn_window;
    sent[side].max_streams = peer_of(side)->params.config.max_streams_bidi;
  }
  forged.count = lose_frame = 0;
  tap_watch(note_packet, NULL);
  connect_world(&w);
  run_ns(50 * MS + 4 * one_way_ns);
  settle(20);
}

/* The same with ends that skip no packet number, which would end a stay at a random moment. */
static inline void start(uint64_t one_way_ns) {
  start_on(one_way_ns, 0);
  for (enum side side = CLIENT; side < SIDES; side++)
    conn_ng(peer_of(side)->conn)->pktns.tx.skip_pkt.next_pkt_num = INT64_MAX;
  settle(2);
}

/* Adds variable-length integers to the forged frames. */
#define FORGE(...)                                                                                 \
  forge((const uint64_t[]){ __VA_ARGS__ }, sizeof((uint64_t[]){ __VA_ARGS__ }) / sizeof(uint64_t))

static inline void forge(const uint64_t *values, size_t count) {
  for (size_t i = 0; i < count; i++)
    forged.count =
        (size_t)(ngtcp2_put_uvarint(forged.bytes + forged.count, values[i]) - forged.bytes);
}

/* Sends the forged frames to the server, which answers no more calls. Returns the error with which
 * the server ends the connection; 0: it goes on. */
static inline uint64_t error_of_forged(void) {
  assert_int_equal(is_fast(SERVER), !w.server.params.config.no_fast_paths);
  w.server.echo = false;
  call(&w, zeros, CARRIER_BYTES);
  run_ns(w.client_host->link.delay_ns + 10 * US);
  assert_int_equal(forged.count, 0);
  return w.server.closed > 0 ? w.server.why.code : 0;
}
