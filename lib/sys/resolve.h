/* lib/sys/resolve.h: finds the addresses of a host, as the system is set up to do it. */
#pragma once
#include <stdint.h>

#include "util/addr.h"
#include "util/target.h"

/* Writes at most *count addresses of the target to out, each with its port, the preferred one
 * first. Sets *count to their number, 1 or more. Blocks for as long as the name servers take. Any
 * thread. RN_OK; RN_ERR_NOENT: there is no such host; RN_ERR_SYS: a later lookup may succeed. After
 * an error, *why is a static text. */
int rn_sys_resolve(const struct rn_target *target, struct rn_addr *out, uint32_t *count,
                   const char **why);
