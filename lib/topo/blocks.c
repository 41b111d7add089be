/* lib/topo/blocks.c */
#include "topo/blocks.h"

#include <endian.h>
#include <string.h>

#include "util/err.h"

#define FREE   0u
#define GONE   1u
#define PROBES 128u /* at half load, runs of used slots are shorter */

/* An address or prefix; IPv4 is in the upper half of hi. */
struct number {
  uint64_t hi, lo;
};

static struct number number_of(uint8_t family, const uint8_t *ip) {
  struct number n = { 0, 0 };
  uint32_t word;
  if (family == 4) {
    memcpy(&word, ip, sizeof(word));
    n.hi = (uint64_t)be32toh(word) << 32;
    return n;
  }
  memcpy(&n.hi, ip, 8);
  memcpy(&n.lo, ip + 8, 8);
  return (struct number){ be64toh(n.hi), be64toh(n.lo) };
}

/* The first `bits` bits. More than 128, which only a damaged list has, do no harm. */
static struct number first_bits(struct number n, uint32_t bits) {
  n.lo &= bits > 64 ? UINT64_MAX << ((128 - bits) & 63) : 0;
  n.hi &= bits >= 64 ? UINT64_MAX : bits > 0 ? UINT64_MAX << (64 - bits) : 0;
  return n;
}

static uint64_t mix(uint64_t h, uint64_t by) {
  h *= by;
  return h ^ h >> 32;
}

/* Never FREE or GONE. Without the key, nobody can find another address with the same mark. */
static uint64_t mark_of(const struct rn_blocks *b, uint8_t family, struct number n, uint32_t bits) {
  uint64_t h = mix(n.hi ^ b->key[0], 0x9e3779b97f4a7c15u);
  h = mix(h ^ n.lo, 0xd6e8feb86659fd93u);
  h = mix(h ^ b->key[1] ^ ((uint64_t)family << 8 | bits), 0xff51afd7ed558ccdu);
  return h > GONE ? h : h + 2;
}

static uint32_t slot_at(uint64_t mark, uint32_t probe) {
  return (uint32_t)(mark + probe) & (RN_BLOCKS_SLOTS - 1);
}

/* ---- lcores ---- */

static bool has_mark(const struct rn_blocks *b, uint64_t mark) {
  for (uint32_t i = 0; i < PROBES; i++) {
    const uint64_t m = atomic_load_explicit(&b->marks[slot_at(mark, i)], memory_order_relaxed);
    if (m == mark || m == FREE)
      return m == mark;
  }
  return false;
}

static bool has_length(const struct rn_blocks *b, uint8_t family, struct number n,
                       const _Atomic uint64_t *lengths, uint32_t first) {
  for (uint64_t left = atomic_load_explicit(lengths, memory_order_relaxed); left != 0;
       left &= left - 1) {
    const uint32_t bits = first + (uint32_t)__builtin_ctzll(left);
    if (has_mark(b, mark_of(b, family, first_bits(n, bits), bits)))
      return true;
  }
  return false;
}

bool rn_blocks_has(const struct rn_blocks *b, uint8_t family, const uint8_t *ip) {
  const struct number n = number_of(family, ip);
  if (family == 4)
    return has_length(b, 4, n, &b->lengths4, 0);
  for (uint32_t i = 0; i < 3; i++) {
    if (has_length(b, 6, n, &b->lengths6[i], 64 * i))
      return true;
  }
  return false;
}

/* ---- control ---- */

bool rn_blocks_covers(const struct rn_config_prefix *p, const struct rn_addr *addr) {
  const struct number a = first_bits(number_of(p->addr.family, p->addr.ip), p->prefix_bits),
                      of = first_bits(number_of(addr->family, addr->ip), p->prefix_bits);
  return addr->family == p->addr.family && a.hi == of.hi && a.lo == of.lo;
}

bool rn_blocks_trim(const struct rn_config_prefix *p, struct rn_config_prefix *out) {
  const struct number n = first_bits(number_of(p->addr.family, p->addr.ip), p->prefix_bits);
  const uint64_t words[2] = { htobe64(n.hi), htobe64(n.lo) };
  struct rn_config_prefix trimmed = *p;
  memcpy(trimmed.addr.ip, words, sizeof(words));
  const bool had = !rn_addr_same_ip(&trimmed.addr, &p->addr);
  *out = trimmed;
  return had;
}

static void note_length(struct rn_blocks *b, uint8_t family, uint32_t bits, bool more) {
  uint32_t *const count = family == 4 ? &b->of_length4[bits] : &b->of_length6[bits];
  _Atomic uint64_t *const lengths = family == 4 ? &b->lengths4 : &b->lengths6[bits / 64];
  const uint64_t bit = UINT64_C(1) << bits % 64;
  *count += more ? 1 : UINT32_MAX;
  const uint64_t old = atomic_load_explicit(lengths, memory_order_relaxed);
  atomic_store_explicit(lengths, *count > 0 ? old | bit : old & ~bit, memory_order_relaxed);
}

static void set_mark(struct rn_blocks *b, uint32_t slot, uint64_t mark) {
  atomic_store_explicit(&b->marks[slot], mark, memory_order_relaxed);
}

static uint64_t mark_of_entry(const struct rn_blocks *b, const struct rn_blocks_entry *e) {
  return mark_of(b, e->family, number_of(e->family, e->ip), e->bits);
}

/* Repairs the list after a control process died during a change: rebuilds marks and counts from the
 * entries. */
static void finish(struct rn_blocks *b) {
  b->count = 0;
  memset(b->of_length4, 0, sizeof(b->of_length4));
  memset(b->of_length6, 0, sizeof(b->of_length6));
  for (uint32_t i = 0; i < RN_BLOCKS_SLOTS; i++) {
    const struct rn_blocks_entry *e = &b->entries[i];
    if (e->family != 0) {
      set_mark(b, i, mark_of_entry(b, e));
      note_length(b, e->family, e->bits, true);
      b->count++;
    } else if (atomic_load_explicit(&b->marks[i], memory_order_relaxed) != FREE) {
      set_mark(b, i, GONE);
    }
  }
  for (uint32_t i = 0; i <= 128; i++) { /* lengths that are in use no more */
    const uint64_t bit = UINT64_C(1) << i % 64;
    if (i <= 32 && b->of_length4[i] == 0)
      atomic_fetch_and_explicit(&b->lengths4, ~bit, memory_order_relaxed);
    if (b->of_length6[i] == 0)
      atomic_fetch_and_explicit(&b->lengths6[i / 64], ~bit, memory_order_relaxed);
  }
  b->changing = 0;
}

void rn_blocks_open(struct rn_blocks *b, const uint64_t key[2]) {
  if (b->key[0] == 0)
    memcpy(b->key, key, sizeof(b->key));
  if (b->changing != 0)
    finish(b);
}

/* Changes one slot. `changing` is set meanwhile, so that finish() repairs the list if the process
 * dies. */
static void change_entry(struct rn_blocks *b, uint32_t slot, const struct rn_blocks_entry *e,
                         uint64_t mark) {
  const struct rn_blocks_entry old = b->entries[slot];
  const bool more = e->family != 0;
  b->changing = 1;
  atomic_signal_fence(memory_order_seq_cst);
  b->entries[slot] = *e;
  set_mark(b, slot, mark);
  note_length(b, more ? e->family : old.family, more ? e->bits : old.bits, more);
  b->count += more ? 1 : UINT32_MAX;
  atomic_signal_fence(memory_order_seq_cst);
  b->changing = 0;
}

int rn_blocks_add(struct rn_blocks *b, const struct rn_config_prefix *p) {
  struct rn_blocks_entry e = { .family = p->addr.family, .bits = (uint8_t)p->prefix_bits };
  memcpy(e.ip, p->addr.ip, sizeof(e.ip));
  const uint64_t mark = mark_of_entry(b, &e);
  uint32_t slot = UINT32_MAX;
  for (uint32_t i = 0; i < PROBES; i++) {
    const uint32_t at = slot_at(mark, i);
    const uint64_t m = atomic_load_explicit(&b->marks[at], memory_order_relaxed);
    if (m == mark)
      return RN_ERR_EXIST;
    if (m <= GONE && slot == UINT32_MAX)
      slot = at;
    if (m == FREE)
      break;
  }
  if (slot == UINT32_MAX || b->count >= RN_BLOCKS_MAX)
    return RN_ERR_LIMIT;
  change_entry(b, slot, &e, mark);
  return RN_OK;
}

/* Turns GONE slots at the end of a run of used slots into FREE ones: lookups then end earlier. */
static void free_end(struct rn_blocks *b, uint32_t slot) {
  if (atomic_load_explicit(&b->marks[slot_at(slot, 1)], memory_order_relaxed) != FREE)
    return;
  for (; atomic_load_explicit(&b->marks[slot], memory_order_relaxed) == GONE;
       slot = slot_at(slot, RN_BLOCKS_SLOTS - 1))
    set_mark(b, slot, FREE);
}

int rn_blocks_remove(struct rn_blocks *b, const struct rn_config_prefix *p) {
  const struct rn_blocks_entry none = { 0 };
  const uint64_t mark =
      mark_of(b, p->addr.family, number_of(p->addr.family, p->addr.ip), p->prefix_bits);
  for (uint32_t i = 0; i < PROBES; i++) {
    const uint32_t at = slot_at(mark, i);
    const uint64_t m = atomic_load_explicit(&b->marks[at], memory_order_relaxed);
    if (m == FREE)
      break;
    if (m != mark)
      continue;
    change_entry(b, at, &none, GONE);
    free_end(b, at);
    return RN_OK;
  }
  return RN_ERR_NOENT;
}

bool rn_blocks_next(const struct rn_blocks *b, uint32_t *at, struct rn_config_prefix *out) {
  for (; b->count > 0 && *at < RN_BLOCKS_SLOTS; ++*at) {
    const struct rn_blocks_entry *e = &b->entries[*at];
    if (e->family == 0)
      continue;
    *out = (struct rn_config_prefix){ .addr.family = e->family, .prefix_bits = e->bits };
    memcpy(out->addr.ip, e->ip, sizeof(e->ip));
    ++*at;
    return true;
  }
  return false;
}
