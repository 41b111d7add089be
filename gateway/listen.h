/* gateway/listen.h: the listening sockets. */
#pragma once
#include <stdbool.h>
#include <stddef.h>

#include "gateway/options.h"

struct rn_gw_listener {
  int fd;
  struct rn_addr addr;
  bool monitors;     /* it is that of --http */
  bool is_inherited; /* its queue outlasts this process */
};

struct rn_gw_listeners {
  struct rn_gw_listener of[2 * RN_GW_LIST_MOST + 1];
  size_t count;
};

/* Opens the sockets of the options, or takes those of systemd. False: the reason is logged. */
bool rn_gw_listen(const struct rn_gw_options *o, struct rn_gw_listeners *out);

/* successor.c: whether another socket listens at the address of one of ours. True if that cannot be
 * told. */
bool rn_gw_has_successor(const struct rn_gw_listeners *all);
