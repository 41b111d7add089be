/* lib/topo/block_table.h: the part of the block list (blocks.h) in which addresses are looked up.
 * The lcores and the XDP program share this code, so it uses no library.
 *
 * It is a hash table with linear probing. It holds `marks`: a hash over prefix and length. A lookup
 * tries each length that is in use. So an empty list costs almost nothing, and a long list with few
 * lengths costs little.
 *
 * Control writes the table while others read it. Each word is read and written whole, and any
 * contents are safe. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#define RN_BLOCKS_MAX    131072u
#define RN_BLOCKS_SLOTS  (2 * RN_BLOCKS_MAX)
#define RN_BLOCKS_PROBES 128u /* at half load, runs of used slots are shorter */
#define RN_BLOCKS_FREE   0u
#define RN_BLOCKS_GONE   1u /* deleted (tombstone) */

struct rn_block_table {
  uint64_t key[2]; /* random; 0: the list was never written */
  /* Bit n: there are prefixes of n bits. */
  volatile uint64_t lengths4;
  volatile uint64_t lengths6[3];
  _Alignas(64) volatile uint64_t marks[RN_BLOCKS_SLOTS];
};

/* An address or prefix as a number; IPv4 is in the upper half of hi. */
struct rn_ip_number {
  uint64_t hi, lo;
};

/* ip: 4 or 16 bytes in network order, by family. */
static inline struct rn_ip_number rn_ip_number(uint8_t family, const uint8_t *ip) {
  typedef uint32_t __attribute__((aligned(1), may_alias)) word;
  const word *w = (const word *)ip;
  struct rn_ip_number n = { .hi = (uint64_t)__builtin_bswap32(w[0]) << 32 };
  if (family != 4) {
    n.hi |= __builtin_bswap32(w[1]);
    n.lo = (uint64_t)__builtin_bswap32(w[2]) << 32 | __builtin_bswap32(w[3]);
  }
  return n;
}

/* The first `bits` bits. More than 128, which only a damaged list has, do no harm. */
static inline struct rn_ip_number rn_ip_first_bits(struct rn_ip_number n, uint32_t bits) {
  n.lo &= bits > 64 ? UINT64_MAX << ((128 - bits) & 63) : 0;
  n.hi &= bits >= 64 ? UINT64_MAX : bits > 0 ? UINT64_MAX << (64 - bits) : 0;
  return n;
}

static inline uint64_t rn_ip_mix(uint64_t h, uint64_t by) {
  h *= by;
  return h ^ h >> 32;
}

/* A hash of the first `bits` bits of n; never FREE or GONE. Without the key, nobody can find
 * another address with the same hash. */
static inline uint64_t rn_ip_mark(const uint64_t key[2], uint8_t family, struct rn_ip_number n,
                                  uint32_t bits) {
  n = rn_ip_first_bits(n, bits);
  uint64_t h = rn_ip_mix(n.hi ^ key[0], 0x9e3779b97f4a7c15u);
  h = rn_ip_mix(h ^ n.lo, 0xd6e8feb86659fd93u);
  h = rn_ip_mix(h ^ key[1] ^ ((uint64_t)family << 8 | bits), 0xff51afd7ed558ccdu);
  return h | UINT64_C(1) << 63;
}

static inline uint32_t rn_block_slot(uint64_t mark, uint32_t probe) {
  return (uint32_t)(mark + probe) & (RN_BLOCKS_SLOTS - 1);
}

/* Whether the table has a prefix of this length that covers n. */
static inline bool rn_block_table_has(const struct rn_block_table *t, uint8_t family,
                                      struct rn_ip_number n, uint32_t bits) {
  const uint64_t mark = rn_ip_mark(t->key, family, n, bits);
  for (uint32_t i = 0; i < RN_BLOCKS_PROBES; i++) {
    const uint64_t m = t->marks[rn_block_slot(mark, i)];
    if (m == mark || m == RN_BLOCKS_FREE)
      return m == mark;
  }
  return false;
}
