/* sdk/client/failover/failover_priv.h: what the files of the machine share.
 *
 *   failover.c   the states, and the moves from `spare` to `used`
 *   standing.c   asks servers who they are, and grades them
 *   search.c     the scout, and the spare that it finds
 *   detour.c     calls that a server has refused
 *   roster.c     the servers that the client has heard of */
#pragma once
#include "client/failover/failover.h"

#define MS UINT64_C(1000000)
/* A program that makes one call and ends, or sleeps for long, never finishes a second handshake.
 * So that begins only when the client has run for this long. */
#define SETTLE_NS (100 * MS)
/* Between two lists. Clients ask at different times, so a new director fills up slowly. A server
 * that was of no use is left alone until the next list is due. */
#define ASK_LEAST_NS (30000 * MS)
#define ASK_MOST_NS  (90000 * MS)
/* Workers are looked for this long after the last refusal, and the client asks or moves for them no
 * more often. */
#define LACK_NS (3000 * MS)
/* A spare that was heard within this time may get a call. */
#define FRESH_NS (1000 * MS)

enum grade {
  GRADE_UNFIT,
  GRADE_UNKNOWN, /* it has not answered */
  GRADE_POOR,    /* better than no server at all */
  GRADE_GOOD
};

static inline struct rn_order failover_order(enum rn_order_kind kind, enum rn_role role) {
  return (struct rn_order){ .kind = kind, .role = role };
}

static inline struct rn_order failover_no_order(void) {
  return failover_order(RN_ORDER_NONE, RN_USED);
}

/* True if at_ns has come. Else there will be a step by then. */
static inline bool failover_is_due(struct rn_failover *f, uint64_t at_ns) {
  if (at_ns > f->now_ns && at_ns < f->next_ns)
    f->next_ns = at_ns;
  return at_ns <= f->now_ns;
}

/* Whether something happened at then_ns, less than span_ns ago. */
static inline bool failover_is_recent(const struct rn_failover *f, uint64_t then_ns,
                                      uint64_t span_ns) {
  return then_ns != 0 && f->now_ns < then_ns + span_ns;
}

/* Begins the handling of an event that the next step has to look at. */
static inline void failover_enter(struct rn_failover *f, uint64_t now_ns) {
  f->now_ns = now_ns;
  f->next_ns = 0;
}

/* RN_ROLES: no open connection has this serial. */
static inline enum rn_role failover_role_of(const struct rn_failover *f, uint32_t serial) {
  enum rn_role role = RN_USED;
  while (role < RN_ROLES && !(f->of[role].is_open && f->of[role].serial == serial))
    role++;
  return role;
}

/* failover.c */

/* A call on the used connection was refused with "shutting down". */
void rn_failover_question(struct rn_failover *f);

/* standing.c */

/* The role has a connection that is new to the machine. */
void rn_standing_begin(struct rn_failover *f, enum rn_role role);
/* Takes an answer. */
void rn_standing_hear(struct rn_failover *f, enum rn_role role, enum rn_told told,
                      const struct rn_director_list_view *list);
/* RN_ORDER_ASK if that is due. */
struct rn_order rn_standing_ask(struct rn_failover *f, enum rn_role role);
/* The used director is asked within a second, and then less and less often. */
void rn_standing_ask_soon(struct rn_failover *f);
/* Nothing is missing any more: it is asked at the usual pace. */
void rn_standing_ask_calmly(struct rn_failover *f);
/* Counts the roster's entries anew. */
void rn_standing_count(struct rn_failover *f);
/* *cause, which may be NULL, says why the grade is not GOOD. */
enum grade rn_standing_grade(const struct rn_failover *f, const struct rn_standing *s,
                             enum rn_cause *cause);
/* Whether s is a connection to the server at this address. */
bool rn_standing_is_at(const struct rn_standing *s, const struct rn_found *at);
uint64_t rn_standing_rank(const struct rn_failover *f, const struct rn_standing *s);
/* Whether s has had workers for all calls lately, as far as the client knows. */
bool rn_standing_has_workers(const struct rn_failover *f, const struct rn_standing *s);
/* Whether the used director is not named, and its list has no named one that is like it. */
bool rn_standing_is_unvouched(const struct rn_failover *f);
/* Whether s is like the named directors, while the used one is not. */
bool rn_standing_leads_home(const struct rn_failover *f, const struct rn_standing *s);
/* The role gives up its connection. kind: RN_ORDER_DROP or RN_ORDER_DESERT. */
struct rn_order rn_standing_end(struct rn_failover *f, enum rn_role role, enum rn_order_kind kind,
                                enum rn_cause cause);
/* The role takes the connection of the next one. cause: for its own connection. */
struct rn_order rn_standing_adopt(struct rn_failover *f, enum rn_role role, enum rn_cause cause);

/* search.c */

/* Drops a spare that is of no use, and replaces it with a better scout. */
struct rn_order rn_search_judge(struct rn_failover *f);
/* Sends the scout out, or calls it back. */
struct rn_order rn_search_dial(struct rn_failover *f);
/* Whether the spare has been heard since `used` has fallen silent, if it has. */
bool rn_search_spare_answers(const struct rn_failover *f);
/* Whether s may get a call for which `used` has no worker. */
bool rn_search_may_serve(const struct rn_failover *f, const struct rn_standing *s);
/* The longest time for which the scout is not dialled while calls wait. */
uint64_t rn_search_pass_ns(const struct rn_failover *f);
