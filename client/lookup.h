/* client/lookup.h: finds the addresses of hosts without making the caller wait. Names are looked up
 * by a thread that lives until the system has answered. */
#pragma once
#include <stdint.h>

#include "util/target.h"

#define RN_LOOKUP_ADDRS 8u /* of all hosts, which get equal parts; others are left out */

struct rn_lookup;

struct rn_found {
  struct rn_addr addr;
  uint32_t target_idx;
};

/* Starts a lookup of 1..RN_LOOKUP_ADDRS targets, which are copied. bell: an eventfd that rings when
 * the result is there; it is duplicated. RN_OK, or RN_ERR_SYS. */
int rn_lookup_new(const struct rn_target *targets, uint32_t count, int bell,
                  struct rn_lookup **out);

/* RN_OK: out[0..*count) has the addresses, the preferred one first. RN_ERR_AGAIN: not finished.
 * RN_ERR_NOENT: none of the hosts exists. RN_ERR_SYS: the lookup failed, but may succeed later.
 * After these two, *why is a static text. */
int rn_lookup_result(const struct rn_lookup *l, struct rn_found out[RN_LOOKUP_ADDRS],
                     uint32_t *count, const char **why);

/* May be called at any time. NULL is fine. */
void rn_lookup_free(struct rn_lookup *l);
