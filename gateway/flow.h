/* gateway/flow.h: the state of an exchange for flow control. All zeros at first. */
#pragma once
#include "rpc/flow/tuning.h"
#include "util/list.h"

struct rn_gw_exchange;

/* The memory for one large message: budget.h. */
struct rn_gw_ticket {
  enum { RN_GW_TICKET_NONE, RN_GW_TICKET_WAITS, RN_GW_TICKET_GRANTED } state;
  bool is_counted;     /* in the metrics, as held back */
  struct rn_list node; /* while it waits */
  struct rn_gw_exchange *x;
  size_t bytes;
};

struct rn_gw_flow {
  struct rn_gw_ticket request, response;
  uint64_t moved_ns;   /* when it last passed a message on, or got a ticket */
  size_t recent_bytes; /* of the server's items, since crowd.c last looked */
  bool has_sent;       /* a message to the server */
  bool has_slot;       /* at the server, when budget.c last asked */

  /* Of h2.c. */
  bool is_head, expects_continue;
  struct rn_tuning tuning;
  uint64_t taken; /* bytes of the request */
};
