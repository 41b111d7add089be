/* lib/rpc/forward/dial_port.c: the state of a peer is in a table entry ("place") that the hash of
 * its address selects. Another peer that hashes to the same place replaces it; the lost state can
 * be probed again. */
#include "rpc/forward/dial_port.h"
#include "util/err.h"
#include "util/hash.h"

#include <string.h>

#define PLACES 4096u /* a power of two */
/* Ports probed at a time. That many datagrams can wait for the MAC address of a neighbour. */
#define BATCH 8u
/* How long a connection waits for answers after the last probe. SILENT: no answer has come. SLOW:
 * only its intended lcore has not answered. URGENT: the same while calls wait. */
#define SILENT_NS UINT64_C(100000000)
#define SLOW_NS   UINT64_C(1000000000)
#define URGENT_NS UINT64_C(20000000)
/* After this time, probe again: the peer may have restarted with another number of lcores. */
#define FRESH_NS UINT64_C(60000000000)

/* With fewer ports than this for each lcore of the peer, or more lcores, an lcore often cannot
 * reach its own part. It then takes up to WIDE_PARTS times as many, those next to its part. */
#define PORTS_TO_AIM  4U
#define LCORES_TO_AIM 8U
#define WIDE_PARTS    8U

struct place {
  struct rn_path path; /* local.port 0; remote.family 0: unused */
  uint64_t ports;      /* ports that may be good; 0: the next dial probes again */
  uint64_t good;       /* ports whose answers came to us */
  uint64_t own;        /* ports that the driver brings to us */
  uint64_t begun_ns;
  uint64_t asked_ns; /* time of the last probe */
  uint32_t next;     /* next port to probe, counted from the first one probed */
  uint16_t closed;   /* connections to the peer that have ended */
  bool asking;       /* rn_dial_port has not returned a port yet */
  bool was_heard;    /* at any time, at an own port */
  struct rn_dial_lcores lcores;
  /* By the number of a connection: 1 + the lcore of our part that it took last; 0: none. */
  uint8_t taken[RN_DIAL_PORTS_MAX];
  uint16_t far[RN_DIAL_PORTS_MAX]; /* the far port that has this bit; 0: none */
};

struct rn_dial_port {
  struct rn_dial_port_config cfg;
  uint64_t blind;
  /* Places are given out in order, so that passing peers touch few pages. Place 0 stays empty. */
  uint32_t given;
  uint16_t by_hash[PLACES];
  struct place places[1 + PLACES];
};

size_t rn_dial_port_footprint(void) { return (sizeof(struct rn_dial_port) + 63) & ~(size_t)63; }

int rn_dial_port_init(void *mem, const struct rn_dial_port_config *cfg, struct rn_dial_port **out) {
  if (cfg->ports == 0 || cfg->ask == NULL)
    return RN_ERR_INVAL;
  struct rn_dial_port *d = mem;
  d->cfg = *cfg;
  *out = d;
  return RN_OK;
}

uint64_t rn_dial_port_blind(const struct rn_dial_port *d) { return d->blind; }

/* ---- the choice ---- */

/* The index of the nth set bit, n from 0. More than n bits must be set. */
static uint32_t nth_bit(uint64_t bits, uint32_t n) {
  while (n-- > 0)
    bits &= bits - 1;
  return (uint32_t)__builtin_ctzll(bits);
}

static uint32_t count_of(uint64_t bits) { return (uint32_t)__builtin_popcountll(bits); }

uint64_t rn_dial_port_good(const struct rn_rss *rss, uint16_t queue, uint16_t first_port,
                           uint64_t ports, const struct rn_path *path) {
  struct rn_path p = *path;
  uint64_t good = 0;
  for (uint64_t left = ports; left != 0; left &= left - 1) {
    const uint32_t port = nth_bit(left, 0);
    p.local.port = (uint16_t)(first_port + port);
    if (rn_rss_queue(rss, &p) == queue)
      good |= UINT64_C(1) << port;
  }
  return good;
}

/* The ports in good that reach this lcore of the peer. */
static uint64_t ports_to(uint64_t good, const struct rn_dial_lcores *peer, uint32_t lcore) {
  uint64_t ports = 0;
  for (uint64_t left = good; left != 0; left &= left - 1) {
    if (peer->reached[nth_bit(left, 0)] == lcore)
      ports |= left & -left;
  }
  return ports;
}

uint32_t rn_dial_port_choose(uint64_t good, const struct rn_dial_lcores *peer, uint32_t turn) {
  const uint32_t wanted = turn % peer->count, round = turn / peer->count;
  uint64_t ports = ports_to(good, peer, wanted), reached[RN_DIAL_PORTS_MAX];
  uint32_t count = 0, missing_before = 0; /* lcores reached; unreached ones below `wanted` */
  for (uint32_t i = 0; i < peer->count; i++) {
    reached[count] = ports_to(good, peer, i);
    missing_before += i < wanted && reached[count] == 0;
    count += reached[count] != 0;
  }
  if (ports == 0)
    ports = reached[(round * (peer->count - count) + missing_before) % count];
  return nth_bit(ports, round % count_of(ports));
}

/* ---- peers ---- */

static size_t place_idx(const struct rn_dial_port *d, const struct rn_addr *remote) {
  return rn_siphash(d->cfg.hash_key, remote, sizeof(*remote)) & (PLACES - 1);
}

static struct place *place_of(struct rn_dial_port *d, const struct rn_addr *remote) {
  uint16_t *idx = &d->by_hash[place_idx(d, remote)];
  if (*idx == 0)
    *idx = (uint16_t)++d->given;
  return &d->places[*idx];
}

/* Our lcores divide those of the peer among them, into parts of this many successive ones. */
static uint32_t part_count(const struct rn_dial_port *d, const struct place *p) {
  const uint32_t ours = d->cfg.lcore_count;
  return ours != 0 ? (p->lcores.count + ours - 1) / ours : 1;
}

static bool is_reached(const struct place *p, uint32_t turn) {
  return ports_to(p->good, &p->lcores, turn % p->lcores.count) != 0;
}

static bool can_aim(const struct place *p) {
  return p->lcores.count <= LCORES_TO_AIM &&
         (p->lcores.count <= PORTS_TO_AIM || count_of(p->ports) >= PORTS_TO_AIM * p->lcores.count);
}

/* Among how many lcores of the peer this one chooses, from the first of its part on. */
static uint32_t span_of(const struct rn_dial_port *d, const struct place *p) {
  return can_aim(p) ? part_count(d, p) : p->lcores.count;
}

static uint32_t wanted_count(const struct rn_dial_port *d, const struct place *p) {
  const uint32_t span = span_of(d, p), wide = WIDE_PARTS * part_count(d, p);
  return span < wide ? span : wide;
}

uint32_t rn_dial_port_spread(const struct rn_dial_port *d, const struct rn_addr *remote) {
  const struct place *p = &d->places[d->by_hash[place_idx(d, remote)]];
  if (!rn_addr_eq(&p->path.remote, remote))
    return 1;
  const uint32_t wanted = wanted_count(d, p), first = d->cfg.lcore_idx * part_count(d, p);
  if (p->next < count_of(p->ports)) /* the next dial probes the other ports */
    return wanted;
  uint32_t reached = 0;
  for (uint32_t i = 0; i < span_of(d, p) && reached < wanted; i++)
    reached += is_reached(p, first + i);
  return reached > 0 ? reached : 1;
}

/* The turn of rn_dial_port_choose for a connection. The first connections take the lcores of our
 * span that no other one has taken, and those within reach before the rest. */
static uint32_t turn_of(const struct rn_dial_port *d, const struct place *p, uint32_t nth) {
  const uint32_t span = span_of(d, p), wanted = wanted_count(d, p);
  const uint32_t first = d->cfg.lcore_idx * part_count(d, p);
  uint32_t turn = first + nth;
  uint64_t taken = 0;
  if (nth >= wanted)
    return turn;
  for (uint32_t i = 0; i < wanted; i++)
    taken |= i != nth && p->taken[i] != 0 ? UINT64_C(1) << (p->taken[i] - 1) : 0;
  for (uint32_t i = 0; i < span; i++) {
    const uint32_t next = first + (can_aim(p) ? (nth + i) % span : i);
    if ((taken >> next % p->lcores.count & 1) != 0)
      continue;
    turn = next;
    if (is_reached(p, turn))
      break;
  }
  return turn;
}

static uint16_t port_at(const struct rn_dial_port *d, const struct place *p, uint32_t bit) {
  return p->far[bit] != 0 ? p->far[bit] : (uint16_t)(d->cfg.first_port + bit);
}

static struct rn_path without_port(const struct rn_path *path) {
  struct rn_path p = *path;
  p.local.port = 0;
  return p;
}

/* Each lcore begins with different ports. The answer to one lcore's probe may arrive at another
 * lcore, which then knows a good port, too. */
static void ask_some(struct rn_dial_port *d, struct place *p, uint64_t now_ns) {
  const uint32_t count = count_of(p->ports);
  struct rn_path path = p->path;
  p->asked_ns = now_ns;
  for (uint32_t i = 0; i < BATCH && p->next < count; i++) {
    const uint32_t port = nth_bit(p->ports, (d->cfg.lcore_idx * BATCH + p->next++) % count);
    path.local.port = port_at(d, p, port);
    d->cfg.ask(d->cfg.ctx, &path);
  }
}

static int dial_port_take(uint16_t port, struct rn_path *path) {
  path->local.port = port;
  return RN_OK;
}

/* The ports that may be good, as far as that is known without probing. */
static uint64_t maybe_good(const struct rn_dial_port *d, const struct rn_path *path) {
  const uint64_t good = d->cfg.rss != NULL
                            ? rn_dial_port_good(d->cfg.rss, (uint16_t)d->cfg.lcore_idx,
                                                d->cfg.first_port, d->cfg.ports, path)
                            : 0;
  if (d->cfg.rss != NULL && d->cfg.far.count > 0)
    return good | 1;
  return good != 0 ? good : d->cfg.ports;
}

static void add_far_ports(const struct rn_dial_port *d, struct place *p) {
  const struct rn_dial_port_config *cfg = &d->cfg;
  struct rn_path path = p->path;
  for (uint32_t i = 0; i < cfg->far.count && (p->ports | 1) != UINT64_MAX;
       i += cfg->far_step != 0 ? cfg->far_step : 1U) {
    const uint32_t bit = nth_bit(~(p->ports | 1), 0);
    path.local.port = (uint16_t)(cfg->far.first + i);
    if (cfg->far_step == 0 && rn_rss_queue(cfg->rss, &path) != cfg->lcore_idx)
      continue;
    p->far[bit] = path.local.port;
    p->ports |= UINT64_C(1) << bit;
    p->own |= (uint64_t)(cfg->far_step != 0) << bit;
  }
}

/* Forgets the answers, so that the ports are probed. The connections to the same peer remain. */
static void begin_asking(const struct rn_dial_port *d, struct place *p, const struct rn_path *of,
                         uint64_t now_ns) {
  const struct place before = rn_path_eq(&p->path, of) ? *p : (struct place){ 0 };
  *p = (struct place){ .path = *of,
                       .ports = maybe_good(d, of),
                       .own = d->cfg.own_ports,
                       .begun_ns = now_ns,
                       .closed = before.ports == 0 ? before.closed : 0,
                       .asking = true,
                       .was_heard = before.was_heard,
                       .lcores.count = 1 };
  memcpy(p->taken, before.taken, sizeof(p->taken));
  add_far_ports(d, p);
}

/* The ports to choose from if the peer has answered no probe. */
static uint64_t unheard_ports(const struct place *p) {
  if (p->own == 0)
    return p->ports;
  /* A firewall may pass only the first port. But a peer that was heard is more likely down. */
  const uint32_t every = p->was_heard ? 16 : 2;
  return p->closed % every == every - 1 ? 1 : p->own;
}

uint64_t rn_dial_port_id(const struct rn_dial_port *d, const struct rn_path *path) {
  return rn_siphash(d->cfg.hash_key, path, sizeof(*path));
}

int rn_dial_port(struct rn_dial_port *d, uint64_t now_ns, uint32_t nth, bool urgent,
                 struct rn_path *path) {
  if (count_of(d->cfg.ports) == 1 && d->cfg.far.count == 0)
    return dial_port_take((uint16_t)(d->cfg.first_port + nth_bit(d->cfg.ports, 0)), path);
  struct place *p = place_of(d, &path->remote);
  const struct rn_path of = without_port(path);
  const bool same = rn_path_eq(&p->path, &of);
  if (!same && p->asking && now_ns - p->asked_ns < SILENT_NS)
    return RN_ERR_AGAIN; /* another peer is using the place, but not for long */
  if (!same || p->ports == 0 || (!p->asking && now_ns - p->begun_ns >= FRESH_NS))
    begin_asking(d, p, &of, now_ns);
  const uint32_t count = count_of(p->ports), turn = turn_of(d, p, nth);
  const bool known = is_reached(p, turn);
  /* Far ports are many, so they are probed only as long as connections need them. */
  if (p->next < count && !(known && (urgent || (d->cfg.far.count > 0 && nth == 0)))) {
    ask_some(d, p, now_ns);
    return RN_ERR_AGAIN;
  }
  const uint64_t patience_ns = p->good == 0 ? SILENT_NS : urgent ? URGENT_NS : SLOW_NS;
  const bool all_heard = p->own != 0 && (p->own & ~p->good) == 0;
  if (!known && !all_heard && now_ns - p->asked_ns < patience_ns)
    return RN_ERR_AGAIN;
  if (p->good != 0) {
    p->asking = false;
    if (nth < RN_DIAL_PORTS_MAX)
      p->taken[nth] = (uint8_t)(known && nth < wanted_count(d, p) ? 1 + turn % p->lcores.count : 0);
    const uint32_t later = turn + (uint32_t)p->closed * p->lcores.count; /* the same lcore */
    return dial_port_take(port_at(d, p, rn_dial_port_choose(p->good, &p->lcores, later)), path);
  }
  const uint64_t ports = unheard_ports(p);
  const uint16_t port = port_at(d, p, nth_bit(ports, turn % count_of(ports)));
  d->blind += (ports & ~p->own) != 0 && (p->own != 0 || p->ports == d->cfg.ports);
  *p = (struct place){
    .path = of, .closed = p->closed, .was_heard = p->was_heard, .lcores.count = 1
  };
  return dial_port_take(port, path);
}

void rn_dial_port_closed(struct rn_dial_port *d, const struct rn_addr *remote) {
  struct place *p = place_of(d, remote);
  if (rn_addr_eq(&p->path.remote, remote))
    p->closed++;
}

void rn_dial_port_heard(struct rn_dial_port *d, const struct rn_path *path,
                        struct rn_vneg_lcore from) {
  struct place *p = place_of(d, &path->remote);
  const struct rn_path of = without_port(path);
  uint32_t port = 0;
  while (port < RN_DIAL_PORTS_MAX && port_at(d, p, port) != path->local.port)
    port++;
  if (!rn_path_eq(&p->path, &of) || port == RN_DIAL_PORTS_MAX ||
      (p->far[port] == 0 && (d->cfg.ports >> port & 1) == 0))
    return;
  const uint8_t idx = from.idx % RN_DIAL_PORTS_MAX;
  const uint8_t count = from.count > idx ? from.count : idx + 1;
  if (p->lcores.count < count)
    p->lcores.count = count < RN_DIAL_PORTS_MAX ? count : RN_DIAL_PORTS_MAX;
  p->good |= UINT64_C(1) << port;
  p->was_heard |= (p->good & (p->own | d->cfg.own_ports)) != 0;
  p->lcores.reached[port] = idx;
}
