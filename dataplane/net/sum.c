/* dataplane/net/sum.c */
#include "dataplane/net/sum.h"

#include <arpa/inet.h>
#include <string.h>

#define BLOCK 64u

static inline uint64_t half(const uint8_t *p) {
  uint16_t v;
  memcpy(&v, p, sizeof(v));
  return v;
}

static inline uint64_t word(const uint8_t *p) {
  uint32_t v;
  memcpy(&v, p, sizeof(v));
  return v;
}

static inline uint64_t two_words(const uint8_t *p) {
  uint64_t v;
  memcpy(&v, p, sizeof(v));
  return v;
}

/* Sums whole blocks as 32-bit words, which fit 64 bits for any datagram. The compiler makes a
 * version for AVX2 too, which takes half the time; the version that fits the processor is chosen
 * when the program starts. */
#ifdef __x86_64__
__attribute__((target_clones("avx2", "default")))
#endif
static uint64_t
sum_blocks(const uint8_t *p, size_t count) {
  typedef uint64_t vector __attribute__((vector_size(BLOCK / 2)));
  vector a = { 0 }, b = { 0 }, c = { 0 }, d = { 0 }, x, y;
  for (; count > 0; count--, p += BLOCK) {
    memcpy(&x, p, sizeof(x));
    memcpy(&y, p + sizeof(x), sizeof(y));
    a += x & 0xffffffff;
    b += x >> 32;
    c += y & 0xffffffff;
    d += y >> 32;
  }
  a += b + c + d;
  return a[0] + a[1] + a[2] + a[3];
}

uint64_t rn_net_sum(const void *data, size_t n, uint64_t acc) {
  const uint8_t *p = data;
  if (n >= 2 * BLOCK) {
    acc = rn_net_sum_add(acc, sum_blocks(p, n / BLOCK));
    p += n / BLOCK * BLOCK;
    n %= BLOCK;
  }
  for (; n >= 8; n -= 8, p += 8)
    acc = rn_net_sum_add(acc, two_words(p));
  uint64_t rest = 0;
  if ((n & 4) != 0) {
    rest = word(p);
    p += 4;
  }
  if ((n & 2) != 0) {
    rest += half(p);
    p += 2;
  }
  if ((n & 1) != 0)
    rest += half((const uint8_t[]){ *p, 0 });
  return rn_net_sum_add(acc, rest);
}

uint64_t rn_net_sum_pseudo(const uint8_t *src, const uint8_t *dst, size_t ip_bytes, uint8_t proto,
                           uint32_t len) {
  uint64_t acc = (uint64_t)htonl(len) + htons(proto);
  if (ip_bytes == 4)
    return acc + word(src) + word(dst);
  for (size_t i = 0; i < 16; i += 8)
    acc = rn_net_sum_add(rn_net_sum_add(acc, two_words(src + i)), two_words(dst + i));
  return acc;
}
