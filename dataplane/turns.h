/* dataplane/turns.h: keeps the longest turns of an lcore, with what took the time (topo/turns.h).
 *
 *   rn_turns_begin -> rn_turns_spent after each part that had work -> rn_turns_end
 *                                                       true: rn_turns_keep
 *
 * Owned and called by one lcore. Time is an argument. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "topo/turns.h"

/* After this time a turn is forgotten, so that shorter ones can be seen. */
#define RN_TURNS_FORGET_NS (3600 * UINT64_C(1000000000))
#define RN_TURNS_PERIOD_NS (60 * UINT64_C(1000000000))

struct rn_turns {
  struct rn_turn_page *page;
  struct rn_turn turn;                    /* the turn in progress */
  uint64_t mark_ns;                       /* when its last part ended */
  uint64_t inner_ns;                      /* spent on handshakes since then */
  uint64_t enough_ns;                     /* only longer turns are kept */
  uint32_t slot;                          /* the entry of kept[] that the next long turn replaces */
  uint64_t period_ns;                     /* when this period began */
  uint64_t longest_ns, longest_before_ns; /* of this period, and of the last one */
  struct {
    uint64_t at_ns, took_ns;
  } kept[RN_TURNS_KEPT];
};

/* page: all zeros. */
void rn_turns_init(struct rn_turns *t, struct rn_turn_page *page);

/* A turn begins. blind_ns: how long the lcore could not look for work before that, because another
 * process had its core. */
static inline void rn_turns_begin(struct rn_turns *t, uint64_t now_ns, uint64_t blind_ns) {
  t->mark_ns = now_ns;
  t->turn.part_ns[RN_TURN_CORE] = blind_ns;
}

/* The time since the last call belongs to this part. */
static inline void rn_turns_spent(struct rn_turns *t, enum rn_turn_part part, uint64_t now_ns) {
  t->turn.part_ns[part] += now_ns - t->mark_ns - t->inner_ns;
  t->mark_ns = now_ns;
  t->inner_ns = 0;
}

/* A step of a handshake has taken took_ns, in the middle of another part. */
static inline void rn_turns_handshake(struct rn_turns *t, uint64_t took_ns) {
  t->turn.part_ns[RN_TURN_HANDSHAKE] += took_ns;
  t->turn.handshakes++;
  t->inner_ns += took_ns;
}

/* A turn that found work ends; took_ns does not include blind_ns. True: it is one of the longest.
 * Then complete t->turn, and call rn_turns_keep. */
bool rn_turns_end(struct rn_turns *t, uint64_t now_ns, uint64_t took_ns);
void rn_turns_keep(struct rn_turns *t);

static inline void rn_turns_note(struct rn_turns *t, uint64_t took_ns) {
  if (took_ns > t->longest_ns)
    t->longest_ns = took_ns;
}

/* The most that rn_turns_note was told in this period and the last one. */
static inline uint64_t rn_turns_recent_ns(const struct rn_turns *t) {
  return t->longest_ns > t->longest_before_ns ? t->longest_ns : t->longest_before_ns;
}

/* A few times a second: forgets old turns. */
void rn_turns_tidy(struct rn_turns *t, uint64_t now_ns);
