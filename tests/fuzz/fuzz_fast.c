/* Connections that enter and leave the fast path (lib/quic/fast), while packets are changed before
 * their encryption. Both ends may be fast, and either may be the sender of such a packet.
 *
 * The first two bytes choose the cipher, the congestion controller and the limits. Each further
 * step is a byte of `enum step`, and its arguments. The checks are those of duo.h and of
 * harness/tap.h. As long as no packet was changed, no connection may end with an error. */
#include <inttypes.h>

#include "duo.h"
#include "forge.h"
#include "fuzz.h"
#include "harness/tap.h"
#include "quic/fast/state.h"
#include "quic/tls/tls.h"

#include "ngtcp2_conn.h"

#define STEPS_MAX 64U
#define SUITES    3U

enum step {
  ROUNDS,  /* whole calls, after which both ends are mostly fast */
  CALL,    /* the client writes a request */
  ANSWER,  /* the server answers all requests */
  WRITE,   /* more bytes, or only FIN */
  ABORT,   /* RESET_STREAM or STOP_SENDING */
  SEND,    /* one end sends what it has */
  DELIVER, /* one datagram: out of order, twice, with another mark, or not at all */
  TALK,
  WAIT,
  FLIP,    /* bits of a packet */
  REPLACE, /* the frames of a packet */
  UPKEEP,  /* a key update, a key that wears out, a reload, another address, a refusal */
  STEP_KINDS
};

/* The change that waits for a packet of `side`. */
struct change {
  bool waits, is_flip;
  uint8_t side;
  uint8_t at, bits;
  struct fuzz_in frames; /* for forge_frames */
};

static struct duo duo;
static struct forge forges[DUO_SIDES]; /* by the side that sends */
static struct change change;
static bool has_cheated, has_worn_key;
static struct rn_quic_events events;
static void (*closed_of_duo)(void *app, struct rn_quic_conn *c, const struct rn_quic_close *why);
static uint64_t entered, fast_datagrams, changed, changed_for_fast;

__attribute__((destructor)) static void report(void) {
  printf("%" PRIu64 " entries, %" PRIu64 " fast datagrams; %" PRIu64 " packets changed, %" PRIu64
         " of them for a fast connection\n",
         entered, fast_datagrams, changed, changed_for_fast);
}

static struct rn_quic_conn *conn_of(unsigned int side) { return duo.sides[side].conns[0]; }

static void on_closed(void *app, struct rn_quic_conn *c, const struct rn_quic_close *why) {
  CHECK(has_cheated || why->app || why->code == 0);
  closed_of_duo(app, c, why);
}

/* ---- packets ---- */

static void replace_frames(const struct tap_packet *p) {
  uint8_t frames[FORGE_PACKET_MAX];
  const size_t at = change.at < p->frames_bytes ? change.at : 0;
  const size_t room = p->frames_bytes - at;
  const size_t bytes =
      forge_frames(&forges[change.side], &change.frames, FORGE_1RTT, frames, sizeof(frames));
  memset(p->frames + at, NGTCP2_FRAME_PADDING, room);
  memcpy(p->frames + at, frames, bytes < room ? bytes : room);
}

static void on_packet(void *ctx, const struct tap_packet *p) {
  (void)ctx;
  const uint8_t side = duo.sender;
  forges[side].keys[FORGE_1RTT].last_pn = forges[!side].victim_pn[FORGE_1RTT] = p->number;
  if (!change.waits || change.side != side)
    return;
  if (!change.is_flip)
    replace_frames(p);
  else if (change.at == UINT8_MAX)
    p->header[0] ^= change.bits & 0x5c; /* not its form, nor the length of its number */
  else
    p->frames[change.at % p->frames_bytes] ^= change.bits;
  change.waits = duo.honest = false;
  has_cheated = true;
  changed++;
  changed_for_fast += conn_of(!side) != NULL && conn_of(!side)->fast != NULL;
}

static void plan_change(struct fuzz_in *in, bool is_flip, uint8_t side) {
  change = (struct change){ .waits = true, .is_flip = is_flip, .side = side, .at = fuzz_u8(in) };
  if (is_flip) {
    change.bits = fuzz_u8(in);
    return;
  }
  size_t bytes = 0;
  change.frames.at = fuzz_bytes(in, fuzz_u8(in) % 32U, &bytes);
  change.frames.end = change.frames.at + bytes;
}

static void deliver(uint8_t which, uint8_t how) {
  if (duo.count == 0)
    return;
  const uint32_t i = which % duo.count;
  struct duo_dgram *g = &duo.dgrams[i];
  if (how % 8 == 1) {
    duo_drop(&duo, i);
  } else if (how % 8 == 2) {
    duo_rx(&duo, g->to, &g->path, g->ecn, g->bytes, g->len);
  } else if (how % 8 == 3) {
    duo_rx(&duo, g->to, &g->path, g->ecn, g->bytes, g->len * (how / 8U) / 32);
  } else {
    g->ecn = how % 8 < 4 ? g->ecn : how % 4;
    duo_deliver(&duo, i);
  }
}

/* ---- calls ---- */

/* Most messages fit a packet. */
static size_t bytes_of(uint8_t size) { return size < 240 ? size * 5U : (size - 239U) * 1000; }

static void call(uint8_t size, bool fin) {
  struct duo_side *client = &duo.sides[DUO_CLIENT];
  struct duo_stream *st = client->conns[0] != NULL ? duo_open(client, client->conns[0]) : NULL;
  if (st != NULL)
    duo_write(client, st, DUO_WRITE, bytes_of(size), fin);
}

static void answer(uint8_t size) {
  struct duo_side *server = &duo.sides[DUO_SERVER];
  for (struct duo_stream *st = server->streams; st < server->streams + DUO_STREAMS; st++) {
    if (st->s != NULL && st->fin_received && !st->fin_written)
      duo_write(server, st, DUO_WRITE, bytes_of(size), true);
  }
}

static void play_rounds(unsigned int count, uint8_t size) {
  for (unsigned int i = 0; i < count; i++) {
    call(size, true);
    duo_talk(&duo, 1);
    answer(size);
    duo_talk(&duo, 1);
  }
}

static void use_stream(struct duo_side *s, enum step kind, uint8_t which, uint8_t how) {
  for (uint32_t i = 0; i < DUO_STREAMS; i++) {
    struct duo_stream *st = &s->streams[(which + i) % DUO_STREAMS];
    if (st->s == NULL)
      continue;
    if (kind == ABORT)
      duo_abort(st, how % 3 != 0, how % 3 != 1);
    else
      duo_write(s, st, DUO_WRITE, bytes_of(how & 0xfe), how % 2 == 0);
    return;
  }
}

/* ---- upkeep ---- */

static void reload(struct duo_side *s, bool turns_off, bool is_small) {
  s->params.config.no_fast_paths = turns_off;
  s->params.config.max_udp_payload = is_small ? 1200 : 1452;
  CHECK(rn_quic_configure(s->q, &s->params.config) == RN_OK);
}

/* ngtcp2 ends a connection whose key is spent soon after an update, so that counts as cheating. */
static void wear_key(struct rn_quic_conn *c, unsigned int left) {
  if (has_worn_key || !conn_awake(c))
    return;
  const ngtcp2_pktns *ns = &conn_ng(c)->pktns;
  ns->crypto.tx.ckm->use_count = ns->crypto.ctx.max_encryption - left;
  has_cheated = has_worn_key = true;
}

static void upkeep(struct duo_side *s, uint8_t how) {
  struct rn_quic_conn *c = s->conns[0];
  struct rn_addr moved = s->addr;
  const unsigned int arg = how / 8U;
  moved.port = (uint16_t)(5000 + arg);
  if (how % 8 == 0)
    reload(s, arg % 2 == 1, arg % 4 >= 2);
  else if (how % 8 == 1)
    s->refuse = !s->refuse;
  else if (how % 8 == 2)
    s->hold = !s->hold;
  else if (c == NULL)
    return;
  else if (how % 8 == 3)
    (void)rn_quic_conn_update_keys(c, duo.now_ns);
  else if (how % 8 == 4)
    wear_key(c, 1 + arg);
  else if (how % 8 == 5)
    rn_quic_conn_keep_alive(c, arg * DUO_MS * 4);
  else if (how % 8 == 6)
    rn_quic_conn_ack(c);
  else if (s->idx == DUO_CLIENT)
    (void)rn_quic_conn_migrate(c, duo.now_ns, &moved);
}

/* ---- a run ---- */

static void take_step(struct fuzz_in *in) {
  const uint8_t first = fuzz_u8(in);
  const enum step kind = (enum step)(first % STEP_KINDS);
  const uint8_t arg = first / STEP_KINDS;
  const uint8_t side = arg % DUO_SIDES;
  if (kind == ROUNDS) {
    play_rounds(1U + arg % 8, fuzz_u8(in));
  } else if (kind == CALL) {
    const uint8_t size = fuzz_u8(in);
    for (unsigned int i = 0; i <= arg / 2U; i++)
      call(size, side == 0);
  } else if (kind == ANSWER) {
    answer(fuzz_u8(in));
  } else if (kind == WRITE || kind == ABORT) {
    use_stream(&duo.sides[side], kind, arg / 2, fuzz_u8(in));
  } else if (kind == SEND) {
    duo_tx(&duo, side);
  } else if (kind == DELIVER) {
    deliver(arg, fuzz_u8(in));
  } else if (kind == TALK) {
    duo_talk(&duo, 1U + arg % 4);
  } else if (kind == WAIT) {
    duo_advance(&duo, UINT64_C(1000) << arg); /* up to 2 s */
  } else if (kind == UPKEEP) {
    upkeep(&duo.sides[side], fuzz_u8(in));
  } else {
    plan_change(in, kind == FLIP, side);
  }
  duo_check(&duo);
}

static struct rn_quic_tls *tls_of(unsigned int suite) {
  static const char *const names[SUITES] = { "TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384",
                                             "TLS_CHACHA20_POLY1305_SHA256" };
  static struct rn_quic_tls *made[SUITES];
  for (unsigned int i = 0; i < SUITES && made[i] == NULL; i++)
    made[i] = duo_tls_new(DUO_CLIENT, &(struct rn_quic_tls_config){ .cipher_suites = names[i] });
  return made[suite];
}

static void begin(uint8_t algorithms, uint8_t limits) {
  duo_prepare(&duo);
  struct rn_quic_tls *tls = tls_of(algorithms % SUITES);
  duo_prepare(&duo); /* the first call of tls_of takes random bytes */
  duo.sides[DUO_CLIENT].params.tls = tls;
  events = *duo.sides[DUO_CLIENT].params.events;
  closed_of_duo = events.conn_closed;
  events.conn_closed = on_closed;
  for (struct duo_side *s = duo.sides; s < duo.sides + DUO_SIDES; s++) {
    struct rn_quic_config *cfg = &s->params.config;
    cfg->cc = (enum rn_quic_cc)(algorithms / SUITES % 3);
    cfg->pmtud = (limits & 1) != 0;
    cfg->max_streams_bidi = (limits & 2) != 0 ? 100 : 10;
    cfg->conn_window = (limits & 4) != 0 ? 3000 : 20000;
    cfg->stream_window = (limits & 8) != 0 ? 600 : 8000;
    cfg->idle_timeout_ns = ((limits & 16) != 0 ? 1000 : 30000) * DUO_MS;
    s->params.events = &events;
    forges[s->idx] = (struct forge){ .duo = &duo, .attacker = s->idx };
  }
  change.waits = has_cheated = has_worn_key = false;
  tap_begin();
  tap_watch(on_packet, NULL);
  duo_start(&duo);
  duo_connect(&duo);
  duo_talk(&duo, 16);
  play_rounds(4, 8);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len) {
  struct fuzz_in in = { data, data + len };
  const uint8_t algorithms = fuzz_u8(&in);
  begin(algorithms, fuzz_u8(&in));
  for (unsigned int side = 0; side < DUO_SIDES; side++)
    CHECK(conn_of(side) != NULL && conn_of(side)->fast != NULL);
  for (unsigned int i = 0; i < STEPS_MAX && fuzz_more(&in); i++)
    take_step(&in);
  play_rounds(2, 40); /* a change that still waits gets its packet */
  for (unsigned int side = 0; side < DUO_SIDES; side++) {
    entered += rn_quic_stats(duo.sides[side].q)->fast_entered;
    fast_datagrams += rn_quic_stats(duo.sides[side].q)->fast_datagrams;
  }
  change.waits = false;
  duo_end(&duo, true);
  return 0;
}
