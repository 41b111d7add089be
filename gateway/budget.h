/* gateway/budget.h: keeps the open calls of a loop within --memory.
 *
 * A message that exceeds its first window needs a ticket. Until it gets one, flow control holds it
 * at its sender. A stream gets none while its client has yet to take the message before.
 *
 * Tickets are granted in the order of arrival, while the connection holds no more than is left of
 * three quarters of the memory. The oldest such call of each connection goes first. If it has a
 * slot at the server, it passes the streams that wait for one, and may fill seven eighths. So each
 * client makes progress, also if it reads its streams one by one.
 *
 * Back-pressure cannot help if first windows overfill the memory, or if stalled calls block it.
 * Then the connection that holds most loses its largest call. exchange.c ends the calls whose
 * senders stall while their memory is wanted. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "util/list.h"
#include "util/wheel.h"

#define RN_GW_LARGE_BYTES (128u << 10) /* a buffer of this size delays tickets */

struct rn_gw_conn;
struct rn_gw_exchange;
struct rn_gw_loop;

struct rn_gw_budget {
  uint64_t total_bytes;    /* the loop's part of --memory */
  uint64_t reserved_bytes; /* by granted tickets */
  struct rn_list waiting;  /* tickets */
  struct rn_timer timer;
  bool has_news; /* a waiting ticket may fit now */
};

/* Nothing to release. */
void rn_gw_budget_init(struct rn_gw_budget *b, uint64_t total_bytes);

/* Grants the tickets for which there is memory now. */
void rn_gw_budget_grant(struct rn_gw_loop *l);

/* Grants tickets, and ends calls if it must. The loop calls it once in each turn. */
void rn_gw_budget_turn(struct rn_gw_loop *l);

/* How much more the connection may have. */
uint64_t rn_gw_budget_room(const struct rn_gw_conn *c);

/* The memory for the messages of x. */
size_t rn_gw_budget_holding(const struct rn_gw_exchange *x);

/* The option `admit` of librpcnet, whose user is an exchange. */
int rn_gw_budget_admit(void *exchange, size_t bytes);

/* x has taken an item of this length from librpcnet. */
void rn_gw_budget_took(struct rn_gw_exchange *x, size_t len);

/* Whether the client of an open stream has to wait with the rest of its message. x is woken when
 * that ends. */
bool rn_gw_budget_holds_input(struct rn_gw_exchange *x);

/* x->need if there is memory for all of that message; else 0. */
size_t rn_gw_budget_input_bytes(const struct rn_gw_exchange *x);

/* Whether a call of another connection waits for the memory that x has for a request message. */
bool rn_gw_budget_is_wanted(const struct rn_gw_exchange *x);

/* x has given a message to librpcnet, or has dropped it. */
void rn_gw_budget_sent(struct rn_gw_exchange *x);

/* Returns the tickets of x. */
void rn_gw_budget_leave(struct rn_gw_exchange *x);
