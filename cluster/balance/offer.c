/* cluster/balance/offer.c */
#include "cluster/balance/offer.h"

#include <string.h>

#define BITS   (64 * RN_OFFER_WORDS)
#define HASHES 3u /* each is a byte of the key */

static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

static bool has_bit(const struct rn_offer *o, uint32_t bit) {
  return bit < BITS && (o->bits[bit / 64] >> (bit % 64) & 1) != 0;
}

static void set_bit(struct rn_offer *o, uint32_t bit) {
  if (bit < BITS)
    o->bits[bit / 64] |= (uint64_t)1 << (bit % 64);
}

void rn_offer_add(struct rn_offer *o, uint64_t key) {
  for (uint32_t i = 0; i < HASHES; i++)
    set_bit(o, (uint8_t)(key >> 8 * i));
}

bool rn_offer_lacks(const struct rn_offer *o, uint64_t key) {
  bool says = false, has = true;
  for (uint32_t i = 0; i < RN_OFFER_WORDS; i++)
    says |= o->bits[i] != 0;
  for (uint32_t i = 0; i < HASHES; i++)
    has &= has_bit(o, (uint8_t)(key >> 8 * i));
  return says && !has;
}

void rn_offer_write(const struct rn_offer *o, char out[RN_OFFER_TEXT_BYTES + 1]) {
  for (uint32_t at = 0; at < RN_OFFER_TEXT_BYTES; at++) {
    uint32_t digit = 0;
    for (uint32_t i = 0; i < 6; i++)
      digit |= (uint32_t)has_bit(o, 6 * at + i) << i;
    out[at] = digits[digit];
  }
  out[RN_OFFER_TEXT_BYTES] = '\0';
}

struct rn_offer rn_offer_read(const char *text, size_t len) {
  struct rn_offer o = { 0 };
  for (uint32_t at = 0; len == RN_OFFER_TEXT_BYTES && at < len; at++) {
    const char *digit = memchr(digits, text[at], sizeof(digits) - 1);
    if (digit == NULL)
      return (struct rn_offer){ 0 };
    for (uint32_t i = 0; i < 6; i++)
      if (((digit - digits) >> i & 1) != 0)
        set_bit(&o, 6 * at + i);
  }
  return o;
}
