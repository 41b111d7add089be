/* control/admin/capture.c */
#include "control/admin/capture.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "control/node/node.h"
#include "control/shared/pcapng.h"
#include "sys/clock.h"
#include "topo/capture.h"
#include "util/err.h"

/* Limits of one turn. Each takes about a millisecond. */
#define TURN_RECORDS RN_CAPTURE_SLOTS
#define TURN_BYTES   (1u << 20)

#define STOP_NS    RN_NS_PER_S
#define LINE_BYTES 256u /* of the key log: label, random and secret */

static_assert(RN_TOPO_LCORES_MAX <= 64, "rn_capture.awaited");

/* Blocks that go to the client with one write. */
static struct {
  size_t len;
  bool has_secrets;
  uint8_t bytes[(256u << 10) + RN_CAPTURE_SNAP_MAX + RN_PCAPNG_EXTRA_BYTES];
} staged;

/* Recent connections whose secrets were written, by the start of their client random. */
static struct known_random {
  uint64_t random;
  uint32_t kinds; /* a bit for each enum rn_quic_secret_kind */
} known[1u << 15];

/* ---- output ---- */

static void flush_staged(struct rn_capture *c) {
  if (staged.len > 0 && c->client.arg != NULL)
    c->client.write(c->client.arg, staged.bytes, staged.len);
  if (staged.has_secrets)
    explicit_bzero(staged.bytes, staged.len);
  staged.len = 0;
  staged.has_secrets = false;
}

/* Room for one block. The caller adds its length to staged.len. */
static uint8_t *next_block(struct rn_capture *c) {
  if (sizeof(staged.bytes) - staged.len < RN_CAPTURE_SNAP_MAX + RN_PCAPNG_EXTRA_BYTES)
    flush_staged(c);
  return staged.bytes + staged.len;
}

static bool has_backlog(const struct rn_capture *c, size_t bytes) {
  return c->client.backlog(c->client.arg) + staged.len >= bytes;
}

static void write_start(struct rn_node *n) {
  struct rn_capture *c = &n->capture;
  staged.len = rn_pcapng_section(staged.bytes, "rpcnet " RN_VERSION);
  for (uint32_t i = 0; i < n->topo.lcore_count; i++) {
    char name[16];
    snprintf(name, sizeof(name), "lcore%u", i);
    staged.len += rn_pcapng_interface(staged.bytes + staged.len, name, c->request.snap_bytes);
  }
}

/* Writes the statistics, and lets the client go. */
static void write_end(struct rn_node *n) {
  struct rn_capture *c = &n->capture;
  struct rn_capture_result r = c->result;
  struct rn_pcapng_statistics s = { .start_wall_ns = c->start_wall_ns,
                                    .end_wall_ns = rn_sys_wall_ns() };
  for (; s.interface_idx < n->topo.lcore_count; s.interface_idx++) {
    const struct rn_capture_lcore *l = &c->lcores[s.interface_idx];
    uint8_t *out = next_block(c);
    s.written = l->written;
    s.lost = l->left_out + l->frames_lost;
    staged.len += rn_pcapng_statistics(out, &s);
    r.frames_lost += s.lost;
    r.secrets_lost += l->secrets_lost;
  }
  flush_staged(c);
  rn_info("capture ended: %" PRIu64 " frames, %" PRIu64 " left out, %" PRIu64 " secrets", r.frames,
          r.frames_lost, r.secrets);
  const struct rn_capture_client client = c->client;
  c->client.arg = NULL;
  if (client.arg != NULL)
    client.done(client.arg, &r);
}

static void begin_stop(struct rn_capture *c, enum rn_capture_end end) {
  if (c->state != RN_CAPTURE_RUNNING)
    return;
  c->state = RN_CAPTURE_STOPPING;
  c->result.end = end;
  c->until_ns = 0;
}

/* ---- records ---- */

struct record {
  enum rn_capture_type type; /* 0: none, or one that was skipped */
  struct rn_capture_head head;
  const uint8_t *data; /* in the ring, where the lcore may still change it */
  uint32_t len;
  struct rn_quic_secret secret;
};

static bool makes_sense(const struct rn_capture *c, const struct record *r) {
  switch (r->type) {
  case RN_CAPTURE_RECEIVED:
  case RN_CAPTURE_SENT:
    return r->len <= c->request.snap_bytes && r->len <= r->head.frame_bytes;
  case RN_CAPTURE_SECRET:
    return c->request.secrets && r->len == sizeof(r->secret) &&
           r->secret.kind < RN_QUIC_SECRET_KINDS &&
           (r->secret.bytes == 32 || r->secret.bytes == 48);
  case RN_CAPTURE_BEGIN:
  case RN_CAPTURE_END:
    return r->len == 0;
  default:
    return false;
  }
}

/* Takes the next record of an lcore, and wipes a secret in the ring. False: there is none. */
static bool take_record(struct rn_node *n, uint32_t idx, struct record *r) {
  const struct rn_capture *c = &n->capture;
  struct rn_ring_msg m;
  const uint8_t *payload;
  const int err = rn_ring_look(&n->lcores[idx].capture, &m, &payload);
  r->type = 0;
  if (err == RN_ERR_AGAIN)
    return false;
  if (err != RN_OK || m.len < sizeof(r->head)) {
    n->stats.ring_corrupt++;
    return true;
  }
  memcpy(&r->head, payload, sizeof(r->head));
  r->data = payload + sizeof(r->head);
  r->len = m.len - (uint32_t)sizeof(r->head);
  if (m.type == RN_CAPTURE_SECRET && r->len == sizeof(r->secret)) {
    memcpy(&r->secret, r->data, sizeof(r->secret));
    explicit_bzero((void *)(uintptr_t)r->data, sizeof(r->secret));
  }
  if (c->state == RN_CAPTURE_IDLE || r->head.job != c->job) /* of an earlier capture */
    return true;
  r->type = m.type;
  if (!makes_sense(c, r)) {
    n->stats.ring_corrupt++;
    r->type = 0;
  }
  return true;
}

static void write_frame(struct rn_node *n, uint32_t idx, const struct record *r) {
  struct rn_capture *c = &n->capture;
  const struct rn_pcapng_frame f = { .interface_idx = idx,
                                     .sent = r->type == RN_CAPTURE_SENT,
                                     .wall_ns = r->head.wall_ns,
                                     .data = r->data,
                                     .len = r->len,
                                     .frame_bytes = r->head.frame_bytes };
  if (has_backlog(c, RN_CAPTURE_BACKLOG_BYTES)) {
    c->lcores[idx].left_out++;
    n->stats.capture_lost++;
    return;
  }
  uint8_t *out = next_block(c);
  staged.len += rn_pcapng_frame(out, &f);
  c->lcores[idx].written++;
  if (++c->result.frames == c->request.count)
    begin_stop(c, RN_CAPTURE_BY_COUNT);
}

static char *put_hex(char *at, const uint8_t *bytes, size_t len, char after) {
  static const char digits[] = "0123456789abcdef";
  for (size_t i = 0; i < len; i++) {
    *at++ = digits[bytes[i] >> 4];
    *at++ = digits[bytes[i] & 15];
  }
  *at++ = after;
  return at;
}

/* A late copy of a client's first packet starts a second handshake with the same client random. The
 * client ignores that handshake. But Wireshark would prefer its secrets to the right ones. */
static bool is_repeated(const struct rn_quic_secret *s) {
  uint64_t random;
  memcpy(&random, s->client_random, sizeof(random));
  struct known_random *k = &known[random % (sizeof(known) / sizeof(known[0]))];
  const uint32_t before = k->random == random ? k->kinds : 0;
  *k = (struct known_random){ .random = random, .kinds = before | 1u << s->kind };
  return k->kinds == before;
}

static void write_secret(struct rn_node *n, const struct rn_quic_secret *s) {
  static const char *const labels[RN_QUIC_SECRET_KINDS] = {
    [RN_QUIC_SECRET_CLIENT_EARLY] = "CLIENT_EARLY_TRAFFIC_SECRET ",
    [RN_QUIC_SECRET_CLIENT_HANDSHAKE] = "CLIENT_HANDSHAKE_TRAFFIC_SECRET ",
    [RN_QUIC_SECRET_SERVER_HANDSHAKE] = "SERVER_HANDSHAKE_TRAFFIC_SECRET ",
    [RN_QUIC_SECRET_CLIENT_TRAFFIC] = "CLIENT_TRAFFIC_SECRET_0 ",
    [RN_QUIC_SECRET_SERVER_TRAFFIC] = "SERVER_TRAFFIC_SECRET_0 ",
  };
  struct rn_capture *c = &n->capture;
  char line[LINE_BYTES];
  if (is_repeated(s))
    return;
  if (has_backlog(c, 2 * RN_CAPTURE_BACKLOG_BYTES)) {
    c->result.secrets_lost++;
    n->stats.capture_lost++;
    return;
  }
  char *at = stpcpy(line, labels[s->kind]);
  at = put_hex(at, s->client_random, sizeof(s->client_random), ' ');
  at = put_hex(at, s->secret, s->bytes, '\n');
  uint8_t *out = next_block(c);
  staged.len += rn_pcapng_secrets(out, line, (uint32_t)(at - line));
  staged.has_secrets = true;
  c->result.secrets++;
  explicit_bzero(line, sizeof(line));
}

static void use_record(struct rn_node *n, uint32_t idx, const struct record *r) {
  struct rn_capture *c = &n->capture;
  struct rn_capture_lcore *l = &c->lcores[idx];
  if (r->type == RN_CAPTURE_BEGIN)
    c->awaited &= ~(UINT64_C(1) << idx);
  if (r->type == RN_CAPTURE_END)
    l->state = RN_CAPTURE_ENDED;
  if (r->type == 0 || c->client.arg == NULL || c->result.frames == c->request.count)
    return;
  l->frames_lost = r->head.frames_lost;
  l->secrets_lost = r->head.secrets_lost;
  if (r->type == RN_CAPTURE_SECRET)
    write_secret(n, &r->secret);
  else if (r->type == RN_CAPTURE_RECEIVED || r->type == RN_CAPTURE_SENT)
    write_frame(n, idx, r);
}

/* Reads the rings of all lcores, the oldest record first. The rings are read even if the client
 * reads nothing, so that no secret stays in them. True if a limit of the turn was reached. */
static bool read_rings(struct rn_node *n) {
  static struct record next[RN_TOPO_LCORES_MAX];
  bool has[RN_TOPO_LCORES_MAX], full = false;
  const uint32_t lcores = n->topo.lcore_count;
  size_t records = 0, bytes = 0;
  for (uint32_t i = 0; i < lcores; i++)
    has[i] = take_record(n, i, &next[i]);
  for (;;) {
    uint32_t first = lcores;
    for (uint32_t i = 0; i < lcores; i++) {
      if (has[i] && (first == lcores || next[i].head.wall_ns < next[first].head.wall_ns))
        first = i;
    }
    if (first == lcores)
      break;
    use_record(n, first, &next[first]);
    bytes += next[first].type != 0 ? next[first].len : 0;
    full = ++records >= TURN_RECORDS || bytes >= TURN_BYTES;
    has[first] = !full && take_record(n, first, &next[first]);
  }
  for (uint32_t i = 0; i < lcores; i++)
    rn_ring_release(&n->lcores[i].capture);
  explicit_bzero(next, lcores * sizeof(next[0]));
  if (n->capture.awaited == 0) /* the first block tells the user that no frame is missed any more */
    flush_staged(&n->capture);
  return full;
}

/* ---- the lcores ---- */

/* Sends START or STOP where it is due. If a ring is full, the next turn tries again. True if all
 * lcores have ended. */
static bool tell_lcores(struct rn_node *n) {
  struct rn_capture *c = &n->capture;
  const bool runs = c->state == RN_CAPTURE_RUNNING;
  const uint32_t start = c->request.secrets ? RN_MSG_CAPTURE_SECRETS : RN_MSG_CAPTURE_FRAMES;
  const struct rn_msg_capture m = { .job = c->job,
                                    .what = runs ? start : RN_MSG_CAPTURE_STOP,
                                    .seconds = c->request.seconds,
                                    .snap_bytes = c->request.snap_bytes,
                                    .peer = c->request.peer };
  bool ended = true;
  for (uint32_t i = 0; i < n->topo.lcore_count; i++) {
    struct rn_capture_lcore *l = &c->lcores[i];
    if (!runs && l->state == RN_CAPTURE_UNTOLD)
      l->state = RN_CAPTURE_ENDED;
    const bool due = l->state == (runs ? RN_CAPTURE_UNTOLD : RN_CAPTURE_STARTED);
    if (due && rn_node_try(n, i, RN_MSG_CAPTURE, &m, NULL, 0) == RN_OK)
      l->state = runs ? RN_CAPTURE_STARTED : RN_CAPTURE_STOPPED;
    ended = ended && l->state == RN_CAPTURE_ENDED;
  }
  return ended;
}

int rn_capture_begin(struct rn_node *n, const struct rn_capture_request *request,
                     const struct rn_capture_client *client, uint64_t now_ns) {
  struct rn_capture *c = &n->capture;
  char peer[RN_ADDR_TEXT_BYTES];
  if (c->state == RN_CAPTURE_RUNNING || c->state == RN_CAPTURE_STOPPING)
    return RN_ERR_EXIST;
  if (n->state != RN_NODE_SERVING)
    return RN_ERR_STATE;
  *c = (struct rn_capture){ .state = RN_CAPTURE_RUNNING,
                            .job = c->job % UINT32_MAX + 1, /* 0: no job */
                            .request = *request,
                            .client = *client,
                            .awaited = UINT64_MAX >> (64 - n->topo.lcore_count),
                            .start_wall_ns = rn_sys_wall_ns(),
                            .until_ns = now_ns + request->seconds * RN_NS_PER_S };
  rn_log(request->secrets ? RN_LOG_WARN : RN_LOG_INFO,
         "capture began %s: peer %s, at most %u s and %u frames",
         request->secrets ? "with the secrets of new connections" : "without secrets",
         request->peer.family != 0 ? rn_addr_text(&request->peer, peer) : "any", request->seconds,
         request->count);
  if (request->secrets)
    memset(known, 0, sizeof(known));
  (void)tell_lcores(n);
  write_start(n);
  return RN_OK;
}

bool rn_capture_turn(struct rn_node *n, uint64_t now_ns) {
  struct rn_capture *c = &n->capture;
  if (c->state == RN_CAPTURE_IDLE)
    return false;
  (void)read_rings(n);
  if (now_ns >= c->until_ns)
    begin_stop(c, RN_CAPTURE_BY_TIME);
  if (c->until_ns == 0)
    c->until_ns = now_ns + STOP_NS;
  const bool ended = tell_lcores(n);
  if (c->state == RN_CAPTURE_RUNNING || (!ended && now_ns < c->until_ns))
    return true;
  if (c->state == RN_CAPTURE_STOPPING)
    write_end(n);
  c->state = ended ? RN_CAPTURE_IDLE : RN_CAPTURE_OVERDUE;
  return !ended;
}

void rn_capture_stop(struct rn_node *n, const void *arg) {
  if (n->capture.client.arg == arg)
    begin_stop(&n->capture, RN_CAPTURE_BY_CLIENT);
}

void rn_capture_forget(struct rn_node *n, const void *arg) {
  rn_capture_stop(n, arg);
  if (n->capture.client.arg == arg)
    n->capture.client.arg = NULL;
}

/* Wipes the records that a previous control process left. */
static void rn_capture_on_ready(struct rn_node *n, uint32_t lcore_idx, const struct rn_msg *m) {
  struct record r;
  (void)m;
  if (n->capture.state != RN_CAPTURE_IDLE)
    return;
  for (uint32_t i = 0; i < RN_CAPTURE_SLOTS && take_record(n, lcore_idx, &r); i++)
    ;
  rn_ring_release(&n->lcores[lcore_idx].capture);
  explicit_bzero(&r, sizeof(r));
}

static void rn_capture_lost(struct rn_node *n) {
  struct rn_capture *c = &n->capture;
  begin_stop(c, RN_CAPTURE_BY_DATAPLANE);
  if (c->state == RN_CAPTURE_STOPPING) {
    /* The last frames may show why the data plane ended. These turns read all that rings hold. */
    const uint32_t turns = n->topo.lcore_count * (RN_CAPTURE_RING_BYTES / TURN_BYTES + 2);
    for (uint32_t i = 0; i < turns && read_rings(n); i++)
      ;
    write_end(n);
  }
  c->state = RN_CAPTURE_IDLE;
}

const struct rn_feature rn_feature_capture = { .lost = rn_capture_lost,
                                               .messages = RN_FEATURE_WANTS(READY),
                                               .message = rn_capture_on_ready };
