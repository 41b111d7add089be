/* dataplane/steer.c: a message is struct head and the payload. Both ends are our own lcores, so the
 * content is not checked. */
#include "dataplane/steer.h"

#include <stdatomic.h>
#include <string.h>

#define SCHEMA   0x73746565u
#define MSG_TYPE 1

static const struct rn_ring_size ring_size = { .slot_count = 256, .bytes_cap = 1u << 19 };

struct head {
  struct rn_path path;
  uint8_t mac[6];
  uint8_t ecn;
  uint8_t kind;
  uint8_t hop_limit;
  uint8_t dst_multicast;
  uint8_t zero[6];
};
static_assert(sizeof(struct head) <= RN_STEER_HEAD_BYTES, "a slot holds head and payload");

/* The memory begins with one of these for each lcore. The rings follow. */
struct senders {
  _Alignas(64) _Atomic uint64_t bits; /* bit i: lcore i has made its ring to this lcore */
};
static_assert(RN_TOPO_LCORES_MAX <= 64, "a bit for each");

static _Atomic uint64_t *senders_of(const struct rn_steer *s, uint32_t idx) {
  return &((struct senders *)s->mem)[idx].bits;
}

static size_t ring_offset(uint32_t count, size_t nth) {
  return count * sizeof(struct senders) + nth * rn_ring_footprint(&ring_size);
}

/* The ring from lcore a to lcore b; the diagonal is unused. */
static void *ring_at(const struct rn_steer *s, uint32_t a, uint32_t b) {
  return (uint8_t *)s->mem + ring_offset(s->count, a * s->count + b);
}

size_t rn_steer_footprint(uint32_t count) { return ring_offset(count, (size_t)count * count); }

void rn_steer_attach(struct rn_steer *s, void *mem, uint32_t count, uint32_t idx, uint8_t *slots) {
  RN_ASSERT(count >= 1 && count <= RN_TOPO_LCORES_MAX && idx < count);
  *s = (struct rn_steer){ .idx = idx, .count = count, .mem = mem, .slots = slots };
}

static void make_ring(struct rn_steer *s, uint32_t to) {
  void *ring = ring_at(s, s->idx, to);
  RN_ASSERT(rn_ring_format_zeroed(ring, &ring_size, SCHEMA, 1) == RN_OK);
  RN_ASSERT(rn_ring_tx_attach(&s->to[to], ring, &ring_size, SCHEMA) == RN_OK);
  s->made |= UINT64_C(1) << to;
  atomic_fetch_or(senders_of(s, to), UINT64_C(1) << s->idx); /* pairs with the load in find_rings */
}

/* Attaches to the rings that other lcores have made since the last call. */
static void find_rings(struct rn_steer *s) {
  const uint64_t fresh = atomic_load(senders_of(s, s->idx)) & ~s->attached;
  for (uint64_t left = fresh; left != 0; left &= left - 1) {
    const uint32_t i = (uint32_t)__builtin_ctzll(left);
    RN_ASSERT(rn_ring_rx_attach(&s->from[i], ring_at(s, i, s->idx), &ring_size, SCHEMA) == RN_OK);
  }
  s->attached |= fresh;
}

int rn_steer_send(struct rn_steer *s, uint32_t to, enum rn_net_kind kind, const struct rn_dgram *d,
                  const struct rn_net_meta *m, bool *wake) {
  if (to >= s->count || to == s->idx)
    return RN_ERR_INVAL;
  if (d->len > RN_STEER_PAYLOAD_BYTES)
    return RN_ERR_TOOBIG;
  struct head h = { .path = d->path,
                    .ecn = d->ecn,
                    .kind = (uint8_t)kind,
                    .hop_limit = m->hop_limit,
                    .dst_multicast = m->dst_multicast };
  memcpy(h.mac, m->src_mac, 6);
  const struct rn_ring_part parts[] = { { &h, sizeof(h) }, { d->data, d->len } };
  const bool is_first = (s->made >> to & 1) == 0;
  if (is_first)
    make_ring(s, to);
  int err = rn_ring_push(&s->to[to], MSG_TYPE, parts, 2);
  if (err == RN_OK) /* a consumer that fell asleep before the ring was made has not marked it */
    *wake = rn_ring_must_wake(&s->to[to]) || is_first;
  return err;
}

/* Copies the message into slot `at` of s->slots. s->dgrams and s->metas point into that slot. */
static bool take_one(struct rn_steer *s, struct rn_ring_rx *from, size_t at) {
  uint8_t *slot = s->slots + at * RN_STEER_SLOT_BYTES;
  struct rn_ring_msg msg;
  struct head h;
  if (rn_ring_pop(from, &msg, slot, RN_STEER_SLOT_BYTES) != RN_OK || msg.len < sizeof(h))
    return false;
  memcpy(&h, slot, sizeof(h));
  s->dgrams[at] = (struct rn_dgram){
    .data = slot + sizeof(h), .len = msg.len - (uint32_t)sizeof(h), .ecn = h.ecn, .path = h.path
  };
  s->metas[at] = (struct rn_net_meta){ .src_mac = slot + offsetof(struct head, mac),
                                       .hop_limit = h.hop_limit,
                                       .dst_multicast = h.dst_multicast != 0 };
  s->kinds[at] = h.kind;
  return true;
}

size_t rn_steer_receive(struct rn_steer *s) {
  size_t n = 0;
  find_rings(s);
  for (uint32_t k = 0; k < s->count && s->attached != 0 && n < RN_STEER_BURST; k++) {
    uint32_t i = (s->first + k) % s->count;
    if ((s->attached >> i & 1) == 0)
      continue;
    size_t before = n;
    while (n < RN_STEER_BURST && take_one(s, &s->from[i], n))
      n++;
    if (n > before)
      rn_ring_release(&s->from[i]);
  }
  s->first = (s->first + 1) % s->count; /* so that a busy lcore does not starve the others */
  return n;
}

void rn_steer_awake(struct rn_steer *s) {
  for (uint64_t left = s->attached; left != 0; left &= left - 1)
    rn_ring_awake(&s->from[__builtin_ctzll(left)]);
}

bool rn_steer_sleep(struct rn_steer *s) {
  find_rings(s);
  for (uint64_t left = s->attached; left != 0; left &= left - 1) {
    if (!rn_ring_sleep(&s->from[__builtin_ctzll(left)])) {
      rn_steer_awake(s);
      return false;
    }
  }
  return true;
}
