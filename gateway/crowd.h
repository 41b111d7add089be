/* gateway/crowd.h: how many streams a connection of HTTP/2 is offered.
 *
 * Each stream may fill its first windows at any time, so a batch has to wait at its client. But
 * calls that last, such as watches, must not hold up the next ones. So a connection is offered two
 * more streams for each lasting call, as far as its memory and half of --calls allow. */
#pragma once
#include <stdint.h>

#include "util/list.h"
#include "util/wheel.h"

struct rn_gw_conn;

struct rn_gw_crowd {
  struct rn_list conns; /* those with many calls */
  struct rn_timer timer;
  uint64_t more_streams; /* of all connections */
};

/* Nothing to release. */
void rn_gw_crowd_init(struct rn_gw_crowd *crowd);

/* A call of c has begun. */
void rn_gw_crowd_note(struct rn_gw_conn *c);

/* c is about to be freed. */
void rn_gw_crowd_leave(struct rn_gw_conn *c);
