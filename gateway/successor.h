/* gateway/successor.h: asks the kernel whether another process takes the connections of a port. */
#pragma once
#include "gateway/listen.h"

/* Whether another socket listens at the address of one of ours. True if that cannot be told. */
bool rn_gw_has_successor(const struct rn_gw_listeners *all);
