/* client/lookup.h: finds the addresses of a host without making the caller wait. A name is looked
 * up by a thread that lives until the system has answered. */
#pragma once
#include <stdint.h>

#include "util/target.h"

#define RN_LOOKUP_ADDRS 8u /* others are left out */

struct rn_lookup;

/* Starts a lookup. bell: an eventfd that rings when the result is there; it is duplicated.
 * RN_OK, or RN_ERR_SYS. */
int rn_lookup_new(const struct rn_target *target, int bell, struct rn_lookup **out);

/* RN_OK: out[0..*count) has the addresses, the preferred one first. RN_ERR_AGAIN: not finished.
 * RN_ERR_NOENT: there is no such host, with the reason in *why. RN_ERR_SYS: the lookup failed, but
 * may succeed later. *why is valid as long as the lookup. */
int rn_lookup_result(const struct rn_lookup *l, struct rn_addr out[RN_LOOKUP_ADDRS],
                     uint32_t *count, const char **why);

/* May be called at any time. NULL is fine. */
void rn_lookup_free(struct rn_lookup *l);
