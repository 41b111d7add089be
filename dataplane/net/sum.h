/* dataplane/net/sum.h: the Internet checksum, RFC 1071. Bytes are summed in machine order: the
 * result is stored the same way, and swapping each word would change nothing. A sum is kept in 64
 * bits with end-around carry, and folded to 16 bits only at the end. */
#pragma once
#include <stddef.h>
#include <stdint.h>

static inline uint64_t rn_net_sum_add(uint64_t acc, uint64_t word) {
  acc += word;
  return acc + (acc < word);
}

/* Adds p[0..n), any alignment, to acc; n is at most 65,535. The result may be added to again if n
 * is even. */
uint64_t rn_net_sum(const void *p, size_t n, uint64_t acc);

/* The 16-bit complement of a sum; over bytes that hold their own checksum it is 0. */
static inline uint16_t rn_net_sum_fold(uint64_t acc) {
  /* The upper half becomes the sum of both halves, with the carry of the lower one. */
  acc += acc << 32 | acc >> 32;
  uint32_t sum = (uint32_t)(acc >> 32);
  sum += sum << 16 | sum >> 16;
  return (uint16_t)~(sum >> 16);
}

/* Adds the pseudo-header: two addresses of ip_bytes (4 or 16) each, protocol and upper-layer
 * length; RFC 768, RFC 8200 section 8.1. */
uint64_t rn_net_sum_pseudo(const uint8_t *src, const uint8_t *dst, size_t ip_bytes, uint8_t proto,
                           uint32_t len);
