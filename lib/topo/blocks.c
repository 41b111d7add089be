/* lib/topo/blocks.c */
#include "topo/blocks.h"

#include <endian.h>
#include <stdatomic.h>
#include <string.h>

#include "util/err.h"

#define FREE   RN_BLOCKS_FREE
#define GONE   RN_BLOCKS_GONE
#define PROBES RN_BLOCKS_PROBES

/* ---- lcores ---- */

static bool has_length(const struct rn_blocks *b, uint8_t family, struct rn_ip_number n,
                       uint64_t lengths, uint32_t first) {
  for (; lengths != 0; lengths &= lengths - 1) {
    if (rn_block_table_has(&b->table, family, n, first + (uint32_t)__builtin_ctzll(lengths)))
      return true;
  }
  return false;
}

bool rn_blocks_has(const struct rn_blocks *b, uint8_t family, const uint8_t *ip) {
  const struct rn_ip_number n = rn_ip_number(family, ip);
  if (family == 4)
    return has_length(b, 4, n, b->table.lengths4, 0);
  for (uint32_t i = 0; i < 3; i++) {
    if (has_length(b, 6, n, b->table.lengths6[i], 64 * i))
      return true;
  }
  return false;
}

/* ---- control ---- */

bool rn_blocks_covers(const struct rn_config_prefix *p, const struct rn_addr *addr) {
  const struct rn_ip_number a = rn_ip_first_bits(rn_ip_number(p->addr.family, p->addr.ip),
                                                 p->prefix_bits),
                            of = rn_ip_first_bits(rn_ip_number(addr->family, addr->ip),
                                                  p->prefix_bits);
  return addr->family == p->addr.family && a.hi == of.hi && a.lo == of.lo;
}

bool rn_blocks_trim(const struct rn_config_prefix *p, struct rn_config_prefix *out) {
  const struct rn_ip_number n =
      rn_ip_first_bits(rn_ip_number(p->addr.family, p->addr.ip), p->prefix_bits);
  const uint64_t words[2] = { htobe64(n.hi), htobe64(n.lo) };
  struct rn_config_prefix trimmed = *p;
  memcpy(trimmed.addr.ip, words, sizeof(words));
  const bool had = !rn_addr_same_ip(&trimmed.addr, &p->addr);
  *out = trimmed;
  return had;
}

static void note_length(struct rn_blocks *b, uint8_t family, uint32_t bits, bool more) {
  uint32_t *const count = family == 4 ? &b->of_length4[bits] : &b->of_length6[bits];
  volatile uint64_t *const lengths =
      family == 4 ? &b->table.lengths4 : &b->table.lengths6[bits / 64];
  const uint64_t bit = UINT64_C(1) << bits % 64;
  *count += more ? 1 : UINT32_MAX;
  *lengths = *count > 0 ? *lengths | bit : *lengths & ~bit;
}

static uint64_t mark_of(const struct rn_blocks *b, const struct rn_config_prefix *p) {
  return rn_ip_mark(b->table.key, p->addr.family, rn_ip_number(p->addr.family, p->addr.ip),
                    p->prefix_bits);
}

static uint64_t mark_of_entry(const struct rn_blocks *b, const struct rn_blocks_entry *e) {
  return rn_ip_mark(b->table.key, e->family, rn_ip_number(e->family, e->ip), e->bits);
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
      b->table.marks[i] = mark_of_entry(b, e);
      note_length(b, e->family, e->bits, true);
      b->count++;
    } else if (b->table.marks[i] != FREE) {
      b->table.marks[i] = GONE;
    }
  }
  for (uint32_t i = 0; i <= 128; i++) { /* lengths that are in use no more */
    const uint64_t bit = UINT64_C(1) << i % 64;
    if (i <= 32 && b->of_length4[i] == 0)
      b->table.lengths4 &= ~bit;
    if (b->of_length6[i] == 0)
      b->table.lengths6[i / 64] &= ~bit;
  }
  b->changing = 0;
}

void rn_blocks_open(struct rn_blocks *b, const uint64_t key[2]) {
  if (b->table.key[0] == 0)
    memcpy(b->table.key, key, sizeof(b->table.key));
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
  b->table.marks[slot] = mark;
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
    const uint32_t at = rn_block_slot(mark, i);
    const uint64_t m = b->table.marks[at];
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
  if (b->table.marks[rn_block_slot(slot, 1)] != FREE)
    return;
  for (; b->table.marks[slot] == GONE; slot = rn_block_slot(slot, RN_BLOCKS_SLOTS - 1))
    b->table.marks[slot] = FREE;
}

int rn_blocks_remove(struct rn_blocks *b, const struct rn_config_prefix *p) {
  const struct rn_blocks_entry none = { 0 };
  const uint64_t mark = mark_of(b, p);
  for (uint32_t i = 0; i < PROBES; i++) {
    const uint32_t at = rn_block_slot(mark, i);
    const uint64_t m = b->table.marks[at];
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

void rn_blocks_mirror(const struct rn_blocks *b, const struct rn_config_prefix *p,
                      struct rn_block_table *copy) {
  const struct rn_block_table *t = &b->table;
  /* A change lies in the run after the prefix's own slot. free_end may clear slots before it. */
  const uint64_t first = p != NULL ? mark_of(b, p) - PROBES : 0;
  const uint32_t count = p != NULL ? 2 * PROBES : RN_BLOCKS_SLOTS;
  memcpy(copy->key, t->key, sizeof(t->key));
  for (uint32_t i = 0; i < count; i++) {
    const uint32_t slot = rn_block_slot(first, i);
    /* Reading an empty list would make its pages take memory. */
    copy->marks[slot] = b->count > 0 ? t->marks[slot] : FREE;
  }
  copy->lengths4 = t->lengths4;
  for (size_t i = 0; i < 3; i++)
    copy->lengths6[i] = t->lengths6[i];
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
