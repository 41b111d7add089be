/* lib/util/wheel.h: hierarchical timer wheel, and the clock of its owner.
 *
 * One lcore, or one thread of a client, has one wheel for all its modules. It tells the wheel the
 * time. The modules read that time with rn_wheel_now and set timers, each of which carries its
 * function.
 *
 * Eight levels of 64 slots over ticks of 2^14 ns (16 us). A timer lies on the level of the highest
 * digit in which its tick differs from the current one. When time reaches its slot it moves to a
 * lower level, and from the lowest it fires. A bitmap per level finds the next slot without a walk,
 * so idle time costs nothing.
 *
 *     level 0: next 63 ticks, 1 ms | level 1: 66 ms | level 2: 4.3 s | ... | level 7: 146 years
 *
 * A timer for at_ns is due at the first tick that begins at or after at_ns and that begins after
 * the last fire. rn_wheel_fire fires it when now_ns has reached that tick: never early, and the
 * wheel itself adds less than one tick of delay.
 *
 * A timer that fires RN_WHEEL_PAUSE_NS late shows that the owner itself stood still: its process
 * was stopped or starved, or its virtual machine was moved. No peer could be heard in that time, so
 * timeouts that judge a peer count from rn_wheel_since. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "util/list.h"

#define RN_WHEEL_TICK_BITS  14u
#define RN_WHEEL_TICK_NS    (UINT64_C(1) << RN_WHEEL_TICK_BITS)
#define RN_WHEEL_DIGIT_BITS 6u
#define RN_WHEEL_SLOTS      (1u << RN_WHEEL_DIGIT_BITS)
#define RN_WHEEL_LEVELS     8u
#define RN_WHEEL_TICK_MAX   ((UINT64_C(1) << (RN_WHEEL_DIGIT_BITS * RN_WHEEL_LEVELS)) - 1)
/* A timer for this time or a later one never fires. The wheel's own time stops one tick earlier. */
#define RN_WHEEL_NEVER_NS (RN_WHEEL_TICK_MAX << RN_WHEEL_TICK_BITS)
#define RN_WHEEL_PAUSE_NS UINT64_C(500000000)
#define RN_WHEEL_SEARCHED 16u

struct rn_timer {
  struct rn_list node;
  void (*fire)(struct rn_timer *t);
  uint64_t tick; /* at which it is due */
  uint32_t slot; /* index into rn_wheel.slots */
};

/* The fields belong to the functions below. */
struct rn_wheel {
  uint64_t now_ns;
  uint64_t tick;       /* all timers up to this tick have fired; slots are relative to it */
  uint64_t passed;     /* timers are set to later ticks: tick, or that of now_ns during a fire */
  uint64_t resumed_ns; /* when the owner's last pause ended; 0: it had none */
  uint64_t used[RN_WHEEL_LEVELS]; /* slots with timers, a bit each */
  struct rn_list slots[RN_WHEEL_LEVELS * RN_WHEEL_SLOTS];
};

/* Nothing to release. */
void rn_wheel_init(struct rn_wheel *w, uint64_t now_ns);

/* The time that the owner set last, here or with rn_wheel_fire. */
static inline uint64_t rn_wheel_now(const struct rn_wheel *w) { return w->now_ns; }
static inline void rn_wheel_set_now(struct rn_wheel *w, uint64_t now_ns) { w->now_ns = now_ns; }

/* The time from which a peer's silence counts, if the peer was last heard at heard_ns: that time,
 * or the end of the owner's last pause if that is later. For use when a timer fires. */
static inline uint64_t rn_wheel_since(const struct rn_wheel *w, uint64_t heard_ns) {
  return heard_ns > w->resumed_ns ? heard_ns : w->resumed_ns;
}

/* For a timeout of timeout_ns whose timer t has just fired. If the owner has paused within that
 * time, sets t again so that the peer gets the whole time, and returns true. */
bool rn_wheel_excuse(struct rn_wheel *w, struct rn_timer *t, uint64_t timeout_ns);

/* fire is called when the timer is due. */
static inline void rn_timer_init(struct rn_timer *t, void (*fire)(struct rn_timer *t)) {
  rn_list_init(&t->node);
  t->fire = fire;
}
static inline bool rn_timer_is_set(const struct rn_timer *t) { return !rn_list_empty(&t->node); }

/* Internal: puts t into the slot for t->tick, which must be after w->tick. */
static inline void rn_wheel_place(struct rn_wheel *w, struct rn_timer *t) {
  uint32_t level = (63u - (uint32_t)__builtin_clzll(t->tick ^ w->tick)) / RN_WHEEL_DIGIT_BITS;
  uint32_t d = (uint32_t)(t->tick >> (RN_WHEEL_DIGIT_BITS * level)) & (RN_WHEEL_SLOTS - 1);
  t->slot = level * RN_WHEEL_SLOTS + d;
  w->used[level] |= UINT64_C(1) << d;
  rn_list_push_back(&w->slots[t->slot], &t->node);
}

/* Takes t out of w; a timer that is not set is fine. */
static inline void rn_wheel_cancel(struct rn_wheel *w, struct rn_timer *t) {
  if (!rn_timer_is_set(t))
    return;
  rn_list_remove(&t->node);
  if (rn_list_empty(&w->slots[t->slot]))
    w->used[t->slot / RN_WHEEL_SLOTS] &= ~(UINT64_C(1) << t->slot % RN_WHEEL_SLOTS);
}

/* Sets or moves t, which was initialised and is in no other wheel. If the time has passed, t fires
 * with the next rn_wheel_fire of a later tick, never within an rn_wheel_fire that is running. */
static inline void rn_wheel_set(struct rn_wheel *w, struct rn_timer *t, uint64_t at_ns) {
  uint64_t tick = (at_ns >> RN_WHEEL_TICK_BITS) + ((at_ns & (RN_WHEEL_TICK_NS - 1)) != 0);
  if (tick <= w->passed)
    tick = w->passed + 1;
  if (tick > RN_WHEEL_TICK_MAX)
    tick = RN_WHEEL_TICK_MAX;
  if (rn_timer_is_set(t)) {
    if (t->tick == tick)
      return;
    rn_wheel_cancel(w, t);
  }
  t->tick = tick;
  rn_wheel_place(w, t);
}

/* When to call rn_wheel_fire next: after the last now_ns, and never after a timer is due. If the
 * next timer is far away, the result is earlier than its time. That fire then only moves timers to
 * a lower level, at most seven times for each timer. UINT64_MAX: no timer is set. */
uint64_t rn_wheel_next_expiry(const struct rn_wheel *w);
/* The same for an owner that sleeps meanwhile, and should not wake only to move timers: the time of
 * the next timer itself, unless more than RN_WHEEL_SEARCHED timers share its slot. */
uint64_t rn_wheel_next_due(const struct rn_wheel *w);

/* Fires every timer that is due, in the order of ticks, those of one tick in any order. A timer is
 * out of the wheel when its function runs. The function may set and cancel any timer, and free its
 * own timer's memory. It must not call rn_wheel_fire. A now_ns that goes back fires nothing.
 * Returns how many fired. */
uint32_t rn_wheel_fire(struct rn_wheel *w, uint64_t now_ns);

/* Walks every slot. RN_OK or RN_ERR_STATE. Slow; not from a callback. */
int rn_wheel_check(const struct rn_wheel *w);
