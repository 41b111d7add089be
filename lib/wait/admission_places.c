/* lib/wait/admission_places.c: runners and their places. */
#include "wait/admission_priv.h"

/* From this job time on, lcores tell each other of their calls to runners that declare nothing.
 * Such handlers may block, so two lcores should not choose one thread. For quicker ones the shared
 * cache line would cost more than it saves. */
#define SHARED_FROM_NS UINT64_C(500000)

static uint64_t bit_of(uint32_t runner) { return UINT64_C(1) << runner; }
static uint32_t fewer(uint32_t a, uint32_t b) { return a < b ? a : b; }

void rn_admission_runner(struct rn_admission *a, uint32_t runner, struct rn_runner r) {
  r.open = a->runners[runner].open; /* a grant may outlast the thread before */
  r.easy = fewer(r.easy, r.open_most);
  r.own_places = r.places;
  a->runners[runner] = r;
  a->on_trial &= ~bit_of(runner);
}

void rn_admission_try(struct rn_admission *a, uint32_t runner, uint64_t until_ns) {
  a->runners[runner].places = 1;
  a->runners[runner].trial_ns = until_ns;
  a->on_trial |= bit_of(runner);
}

static __attribute__((noinline)) void end_trials(struct rn_admission *a) {
  for (uint64_t left = a->on_trial; left != 0; left &= left - 1) {
    const uint32_t runner = (uint32_t)__builtin_ctzll(left);
    if (admission_now(a) >= a->runners[runner].trial_ns) {
      a->runners[runner].places = a->runners[runner].own_places;
      a->on_trial &= ~bit_of(runner);
    }
  }
}

void rn_admission_open(struct rn_admission *a, uint32_t runner, bool is_open) {
  a->open = is_open ? a->open | bit_of(runner) : a->open & ~bit_of(runner);
  a->places.is_due = true;
}

void rn_desk_serve(struct rn_desk *d, uint32_t runner, uint32_t group, uint32_t places) {
  struct rn_admission *a = d->admission;
  const bool has_group = group != 0 && group != RN_GROUP_FREE;
  rn_desk_forget(d, runner);
  d->runners |= bit_of(runner);
  d->groups[runner] = has_group ? (uint16_t)group : 0;
  d->limit.most = 0; /* it was learnt for other runners */
  d->batch = (struct rn_batch){ .began_ns = admission_now(a), .pause = d->batch.pause };
  if (has_group)
    a->group_places[group] = places;
  if (has_group || (group == 0 && a->runners[runner].own_places != 0))
    d->declared |= bit_of(runner);
}

void rn_desk_forget(struct rn_desk *d, uint32_t runner) {
  d->runners &= ~bit_of(runner);
  d->declared &= ~bit_of(runner);
  d->barred &= ~bit_of(runner);
  d->leavers &= ~bit_of(runner);
  d->admission->places.is_due = true;
}

void rn_desk_retire(struct rn_desk *d, uint32_t runner) {
  const uint64_t declared = d->declared;
  rn_desk_forget(d, runner);
  d->declared = declared;
  d->leavers |= bit_of(runner);
}

/* ---- taking ---- */

static inline bool has_room(struct rn_admission *a, uint32_t runner) {
  const struct rn_runner *r = &a->runners[runner];
  if (r->open < r->easy)
    return true;
  if (r->open >= r->open_most)
    return false;
  const bool keeps_up = a->p.ops->keeps_up(a->p.ctx, runner);
  a->is_tight |= !keeps_up;
  return keeps_up;
}

static inline uint32_t free_of_group(const struct rn_admission *a, uint32_t group,
                                     uint64_t turn_ns) {
  return group != 0
             ? rn_places_free(&a->places, RN_RUNNERS + group, a->group_places[group], turn_ns)
             : UINT32_MAX;
}

static inline uint32_t free_of_runner(const struct rn_admission *a, uint32_t runner,
                                      uint64_t turn_ns) {
  const uint32_t places = a->runners[runner].places;
  return places != 0 ? rn_places_free(&a->places, runner, places, turn_ns) : UINT32_MAX;
}

static inline bool can_take(struct rn_admission *a, const struct rn_desk *d, uint32_t runner,
                            uint64_t turn_ns) {
  return ((d->declared & bit_of(runner)) == 0 ||
          (free_of_group(a, d->groups[runner], turn_ns) > 0 &&
           free_of_runner(a, runner, turn_ns) > 0)) &&
         has_room(a, runner);
}

static bool is_shared(const struct rn_admission *a, const struct rn_desk *d) {
  return a->places.p.lcores > 1 && (d->declared != 0 || d->overload.job_ns - 1 >= SHARED_FROM_NS);
}

/* RN_RUNNERS: none has room. On a tie, each lcore prefers another runner. */
static inline uint32_t least_busy(struct rn_admission *a, const struct rn_desk *d,
                                  uint64_t turn_ns) {
  const bool shared = is_shared(a, d);
  uint32_t best = RN_RUNNERS, least = UINT32_MAX;
  for (uint64_t left = admission_runners(a, d); left != 0; left &= left - 1) {
    const uint32_t i = (uint32_t)__builtin_ctzll(left), own = a->runners[i].open;
    const uint32_t all = shared ? rn_places_used(&a->places, i) : 0;
    const uint32_t rank = (all > own ? all : own) * RN_RUNNERS + (i ^ a->places.p.lcore_idx);
    if (rank < least && can_take(a, d, i, turn_ns)) {
      least = rank;
      best = i;
    }
  }
  return best;
}

/* The runner of the present batch, if e may follow it there; else the least busy one. */
static inline uint32_t choose_runner(struct rn_admission *a, const struct rn_entry *e,
                                     uint64_t turn_ns) {
  const struct rn_desk *d = e->desk;
  const uint64_t now_ns = admission_now(a);
  const uint32_t last = a->batch_runner;
  if (a->batch < 2 || !rn_batch_is_quick(&d->batch, &d->pace, now_ns) || e->is_stream ||
      e->is_claim)
    return least_busy(a, d, turn_ns);
  if (a->batch_ns == now_ns && a->batch_count < a->batch &&
      rn_batch_has_room(&d->batch, &d->pace, a->batch_count) &&
      a->runners[last].open == a->batch_count && (admission_runners(a, d) & bit_of(last)) != 0 &&
      a->p.ops->sleeps(a->p.ctx, last) && can_take(a, d, last, turn_ns)) {
    a->batch_count++;
    a->stats.batched++;
    return last;
  }
  const uint32_t runner = least_busy(a, d, turn_ns);
  a->batch_ns = now_ns;
  a->batch_runner = runner % RN_RUNNERS;
  a->batch_count = runner < RN_RUNNERS && a->runners[runner].open == 0 ? 1 : UINT32_MAX;
  return runner;
}

/* counts: the runner's count is raised even if it limits nothing. */
static inline bool take_places(struct rn_admission *a, struct rn_entry *e, uint32_t runner,
                               bool counts) {
  const uint32_t group = e->desk->groups[runner], places = a->runners[runner].places;
  if (group != 0 && !rn_places_take(&a->places, RN_RUNNERS + group, a->group_places[group]))
    return false;
  e->group = (uint16_t)group;
  if (places != 0 ? (e->desk->declared & bit_of(runner)) == 0 : !counts)
    return true;
  e->has_place = rn_places_take(&a->places, runner, places != 0 ? places : UINT32_MAX);
  if (!e->has_place)
    rn_admission_vacate(a, e);
  return e->has_place;
}

static inline bool seat(struct rn_admission *a, struct rn_entry *e, uint32_t runner) {
  a->runners[runner].open++;
  e->runner = (uint8_t)runner;
  e->has_runner = true;
  e->among = ++e->desk->running;
  return true;
}

/* A learnt limit is no reason to wait for a call with far more time than those that were late. */
static bool meets_limit(const struct rn_admission *a, const struct rn_entry *e) {
  struct rn_desk *d = e->desk;
  if (!a->is_adaptive)
    d->limit.most = 0;
  return rn_limit_room(&d->limit, d->running, admission_now(a)) == 0 &&
         ((e->w.is_silent && d->limits_silent) ||
          e->w.deadline_ns <= e->w.since_ns + 2 * d->limit.budget_ns);
}

static __attribute__((noinline)) bool take_any(struct rn_admission *a, struct rn_entry *e,
                                               uint64_t turn_ns) {
  struct rn_desk *d = e->desk;
  const uint64_t runners = admission_runners(a, d);
  if (a->on_trial != 0)
    end_trials(a);
  if (runners == 0 || (d->limit.most != 0 && meets_limit(a, e)))
    return false;
  uint32_t runner = (uint32_t)__builtin_ctzll(runners);
  if ((runners & (runners - 1)) != 0) {
    runner = choose_runner(a, e, turn_ns);
    if (runner == RN_RUNNERS || !take_places(a, e, runner, is_shared(a, d)))
      return false;
    e->at_runner = (uint16_t)fewer(a->runners[runner].open + 1, UINT16_MAX);
  } else if (d->declared == 0
                 ? !has_room(a, runner)
                 : !can_take(a, d, runner, turn_ns) || !take_places(a, e, runner, false)) {
    return false;
  }
  return seat(a, e, runner);
}

static __attribute__((noinline)) bool take_leaver(struct rn_admission *a, struct rn_entry *e,
                                                  uint64_t turn_ns) {
  const uint64_t open = a->open;
  a->open &= a->p.ops->last_resorts(a->p.ctx, e);
  const bool is_taken = take_any(a, e, turn_ns);
  a->open = open;
  return is_taken;
}

/* The usual case is one runner with room, which has at most a group that nobody waits for. */
bool admission_take(struct rn_admission *a, struct rn_entry *e, uint64_t turn_ns) {
  const struct rn_desk *d = e->desk;
  const uint64_t runners = d->runners & a->open;
  if (runners == 0 || (runners & (runners - 1)) != 0)
    return admission_has_only_leavers(a, d) ? take_leaver(a, e, turn_ns) : take_any(a, e, turn_ns);
  const uint32_t runner = (uint32_t)__builtin_ctzll(runners), group = d->groups[runner];
  const struct rn_runner *r = &a->runners[runner];
  if ((d->limit.most | r->places) != 0 || r->open >= r->easy ||
      (group != 0 &&
       !rn_places_take_unwanted(&a->places, RN_RUNNERS + group, a->group_places[group])))
    return take_any(a, e, turn_ns);
  e->group = (uint16_t)group;
  return seat(a, e, runner);
}

void rn_admission_occupy(struct rn_admission *a, struct rn_entry *e, uint32_t places) {
  while (e->group != 0 && e->extra + 1 < places &&
         rn_places_take(&a->places, RN_RUNNERS + e->group, a->group_places[e->group]))
    e->extra++;
}

/* ---- giving back ---- */

void rn_admission_vacate(struct rn_admission *a, struct rn_entry *e) {
  if (e->has_place)
    rn_places_give(&a->places, e->runner);
  if (e->group != 0)
    rn_places_give(&a->places, RN_RUNNERS + e->group);
  for (; e->extra > 0; e->extra--)
    rn_places_give(&a->places, RN_RUNNERS + e->group);
  e->has_place = false;
  e->group = 0;
}

void admission_give(struct rn_admission *a, struct rn_entry *e) {
  if (e->has_place || e->group != 0)
    rn_admission_vacate(a, e);
  e->has_runner = false;
  e->desk->running--;
  a->runners[e->runner].open--;
  if (rn_list_empty(&a->hungry))
    return;
  a->places.is_due = true;
  if (e->state == RN_ENTRY_PLACED && e->placed_ns >= e->desk->queue.served_ns)
    rn_queue_end_turn(&e->desk->queue, &e->w);
}

bool rn_admission_move(struct rn_admission *a, struct rn_entry *e, uint64_t runners) {
  struct rn_entry there = { .desk = e->desk };
  const uint64_t open = a->open;
  a->open &= runners;
  const uint32_t runner = least_busy(a, e->desk, e->w.since_ns);
  a->open = open;
  if (runner == RN_RUNNERS || !take_places(a, &there, runner, is_shared(a, e->desk)))
    return false;
  admission_give(a, e);
  e->group = there.group;
  e->has_place = there.has_place;
  return seat(a, e, runner);
}

/* ---- waiting ---- */

/* Wants only the first thing that is lacking at each runner. Otherwise a place would be kept free
 * for a call that cannot use it. */
bool admission_want(struct rn_admission *a, const struct rn_desk *d, uint64_t turn_ns) {
  bool was_passed = false;
  for (uint64_t left = d->declared & admission_runners(a, d); left != 0; left &= left - 1) {
    const uint32_t i = (uint32_t)__builtin_ctzll(left), group = d->groups[i];
    if (!has_room(a, i))
      continue;
    if (free_of_group(a, group, turn_ns) == 0)
      was_passed |= rn_places_want(&a->places, RN_RUNNERS + group, a->group_places[group], turn_ns);
    else if (free_of_runner(a, i, turn_ns) == 0)
      was_passed |= rn_places_want(&a->places, i, a->runners[i].places, turn_ns);
    else /* another lcore has just given it back */
      a->places.is_due = true;
  }
  return was_passed;
}

bool rn_admission_is_wanted(const struct rn_admission *a, const struct rn_entry *e) {
  const struct rn_places *p = &a->places;
  if (e->desk->declared == 0)
    return e->desk->queue.count > 0;
  return (e->has_place && rn_places_is_wanted(p, e->runner)) ||
         (e->group != 0 && rn_places_is_wanted(p, RN_RUNNERS + e->group));
}

bool rn_admission_others_wait(const struct rn_admission *a, const struct rn_entry *e) {
  if ((e->has_place && rn_places_is_wanted_elsewhere(&a->places, e->runner)) ||
      (e->group != 0 && rn_places_is_wanted_elsewhere(&a->places, RN_RUNNERS + e->group)))
    return true;
  for (const struct rn_list *n = a->hungry.next; n != &a->hungry; n = n->next) {
    const struct rn_desk *d = RN_LIST_ENTRY(n, struct rn_desk, hungry);
    const bool competes = d == e->desk || ((d->declared & bit_of(e->runner)) != 0 &&
                                           (e->has_place || d->groups[e->runner] == e->group));
    if (competes && rn_queue_has_other(&d->queue, &e->w))
      return rn_admission_is_wanted(a, e);
  }
  return false;
}

struct desk_size admission_size(const struct rn_admission *a, const struct rn_desk *d) {
  const uint64_t now_ns = admission_now(a);
  struct desk_size s = { 0 };
  for (uint64_t left = admission_runners(a, d); left != 0;) {
    const uint32_t group = d->groups[__builtin_ctzll(left)];
    uint32_t places = 0, free = 0;
    for (uint64_t rest = left; rest != 0; rest &= rest - 1) { /* the runners of this group */
      const uint32_t i = (uint32_t)__builtin_ctzll(rest);
      const struct rn_runner *r = &a->runners[i];
      const uint32_t open_left = r->open_most - fewer(r->open, r->open_most);
      if (d->groups[i] != group)
        continue;
      left &= ~bit_of(i);
      places += r->places != 0 ? fewer(r->places, r->open_most) : r->open_most;
      free += fewer(open_left, free_of_runner(a, i, now_ns));
      s.open_most += r->open_most;
      s.open_left += open_left;
    }
    s.places += group != 0 ? fewer(places, a->group_places[group]) : places;
    s.free += fewer(free, free_of_group(a, group, now_ns));
  }
  return s;
}
