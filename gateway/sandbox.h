/* gateway/sandbox.h: what the gateway gives up before it reads from its clients. */
#pragma once
#include <stdbool.h>

/* Changes to this user, unless it is NULL, and gives up all capabilities. Call it before there are
 * threads. False: the reason is logged. */
bool rn_gw_drop_privileges(const char *user);

/* From now on the process cannot start a program, open a file for writing, or listen at another
 * port. If the filter cannot be installed, that is logged, and the process goes on. */
void rn_gw_filter_calls(void);
