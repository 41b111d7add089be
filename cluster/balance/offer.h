/* cluster/balance/offer.h: the methods that a worker says it has, as a Bloom filter that fits a
 * tag. A method that is not in the filter is surely not offered. One that is in it may be lacking
 * all the same: one in twenty with 40 methods, one in three with 100. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define RN_OFFER_TAG        "rpcnet.methods"
#define RN_LEAVING_TAG      "rpcnet.leaving" /* of services that drain, and still admit calls */
#define RN_OFFER_WORDS      4u
#define RN_OFFER_TEXT_BYTES 43u /* six bits in each character */

/* All zeros: the worker does not say what it has. */
struct rn_offer {
  uint64_t bits[RN_OFFER_WORDS];
};

static inline bool rn_offer_is_empty(const struct rn_offer *o) {
  return (o->bits[0] | o->bits[1] | o->bits[2] | o->bits[3]) == 0;
}

/* key: rn_bal_key of the method's name. */
void rn_offer_add(struct rn_offer *o, uint64_t key);
/* Whether the worker says what it has, and this method is not among that. */
bool rn_offer_lacks(const struct rn_offer *o, uint64_t key);

/* The value of the tag, with a NUL. Nodes of all versions have to read it alike. */
void rn_offer_write(const struct rn_offer *o, char out[RN_OFFER_TEXT_BYTES + 1]);
/* Any bytes are safe. A text that rn_offer_write has not made gives all zeros. */
struct rn_offer rn_offer_read(const char *text, size_t len);
