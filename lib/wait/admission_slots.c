/* lib/wait/admission_slots.c: threads and their slots. */
#include "wait/admission_priv.h"

/* From this job time on, lcores tell each other of their calls to threads that declare nothing.
 * Such handlers may block, so two lcores should not choose one thread. For quicker ones the shared
 * cache line would cost more than it saves. */
#define SHARED_FROM_NS UINT64_C(500000)

/* Among directors, each pays the average of its jobs, or one long job would delay all its callers.
 * The average lags when jobs change, so beside other methods or direct calls it pays in full. */
#define SMOOTHED_JOBS 16U

void rn_admission_thread(struct rn_admission *a, uint32_t thread, struct rn_thread r) {
  r.open = a->threads[thread].open; /* a grant may outlast the number's last owner */
  r.easy = (uint32_t)rn_least(r.easy, r.open_most);
  r.own_slots = r.slots;
  a->threads[thread] = r;
  rn_bitset_remove(&a->on_trial, thread);
}

void rn_admission_try(struct rn_admission *a, uint32_t thread, uint64_t until_ns) {
  a->threads[thread].slots = 1;
  a->threads[thread].trial_ns = until_ns;
  rn_bitset_add(&a->on_trial, thread);
}

static __attribute__((noinline)) void end_trials(struct rn_admission *a) {
  RN_BITSET_EACH (thread, &a->on_trial) {
    struct rn_thread *t = &a->threads[thread];
    if (admission_now(a) >= t->trial_ns) {
      t->slots = t->own_slots;
      rn_bitset_remove(&a->on_trial, thread);
    }
  }
}

static void threads_change(struct rn_admission *a) {
  a->version++;
  a->slots.is_due = true;
}

/* Those of `among` that serve the method, or else its leavers. Barred ones only if no other is. */
static struct rn_bitset usable_among(const struct rn_wait_method *m,
                                     const struct rn_bitset *among) {
  const struct rn_bitset all =
      rn_bitset_select(m->threads.count != 0 ? &m->threads : &m->leavers, among, true);
  const struct rn_bitset good = rn_bitset_select(&all, &m->barred, false);
  return good.count != 0 ? good : all;
}

void admission_survey(const struct rn_admission *a, struct rn_wait_method *m) {
  m->version = a->version;
  m->usable = usable_among(m, &a->open);
  m->only =
      m->threads.count != 0 && m->usable.count == 1 ? rn_bitset_first(&m->usable) : RN_THREADS;
  const struct rn_bitset declared = rn_bitset_select(&m->declared, &m->usable, true);
  const uint32_t first = declared.count != 0 ? rn_bitset_first(&declared) : RN_SLOTS_NONE;
  m->pool = first != RN_SLOTS_NONE && m->groups[first] != 0 ? RN_THREADS + m->groups[first] : first;
  m->queue.name = m->name_hash;
  rn_queue_use_clock(&m->queue,
                     m->pool != RN_SLOTS_NONE ? &rn_slots_at(&a->slots, m->pool)->clock : NULL);
}

void rn_admission_open(struct rn_admission *a, uint32_t thread, bool is_open) {
  rn_bitset_put(&a->open, thread, is_open);
  threads_change(a);
}

void rn_wait_method_serve(struct rn_wait_method *m, uint32_t thread, uint32_t group,
                          uint32_t slots) {
  struct rn_admission *a = m->admission;
  const bool has_group = group != 0 && group != RN_GROUP_FREE;
  rn_wait_method_forget(m, thread);
  rn_bitset_add(&m->threads, thread);
  m->groups[thread] = has_group ? (uint16_t)group : 0;
  m->limit.most = 0; /* it was learnt for other threads */
  m->batch = (struct rn_batch){ .began_ns = admission_now(a), .pause = m->batch.pause };
  if (has_group)
    a->group_slots[group] = slots;
  if (has_group || (group == 0 && a->threads[thread].own_slots != 0))
    rn_bitset_add(&m->declared, thread);
}

void rn_wait_method_forget(struct rn_wait_method *m, uint32_t thread) {
  rn_bitset_remove(&m->threads, thread);
  rn_bitset_remove(&m->declared, thread);
  rn_bitset_remove(&m->barred, thread);
  rn_bitset_remove(&m->leavers, thread);
  threads_change(m->admission);
}

void rn_wait_method_bar(struct rn_wait_method *m, const struct rn_bitset *threads) {
  if (threads->count == m->barred.count && rn_bitset_select(threads, &m->barred, false).count == 0)
    return;
  m->barred = *threads;
  threads_change(m->admission);
}

void rn_wait_method_retire(struct rn_wait_method *m, uint32_t thread) {
  const struct rn_bitset declared = m->declared;
  rn_wait_method_forget(m, thread);
  m->declared = declared;
  rn_bitset_add(&m->leavers, thread);
}

/* ---- taking ---- */

static inline bool has_room(struct rn_admission *a, uint32_t thread) {
  const struct rn_thread *r = &a->threads[thread];
  if (r->open < r->easy)
    return true;
  if (r->open >= r->open_most)
    return false;
  const bool keeps_up = a->p.ops->keeps_up(a->p.ctx, thread);
  a->is_tight |= !keeps_up;
  return keeps_up;
}

static inline uint32_t free_of_group(const struct rn_admission *a, uint32_t group, uint64_t turn) {
  return group != 0 ? rn_slots_free(&a->slots, RN_THREADS + group, a->group_slots[group], turn)
                    : UINT32_MAX;
}

static inline uint32_t free_of_thread(const struct rn_admission *a, uint32_t thread,
                                      uint64_t turn) {
  const uint32_t slots = a->threads[thread].slots;
  return slots != 0 ? rn_slots_free(&a->slots, thread, slots, turn) : UINT32_MAX;
}

static inline bool can_take(struct rn_admission *a, const struct rn_wait_method *m, uint32_t thread,
                            uint64_t turn) {
  return (!rn_bitset_has(&m->declared, thread) ||
          (free_of_group(a, m->groups[thread], turn) > 0 && free_of_thread(a, thread, turn) > 0)) &&
         has_room(a, thread);
}

static bool is_shared(const struct rn_admission *a, const struct rn_wait_method *m) {
  return a->slots.p.lcores > 1 && (m->declared.count != 0 || m->job_ns - 1 >= SHARED_FROM_NS);
}

/* RN_THREADS: none has room. On a tie, each lcore prefers another thread. */
static inline uint32_t least_busy(struct rn_admission *a, const struct rn_wait_method *m,
                                  const struct rn_bitset *threads, uint64_t turn) {
  const bool shared = is_shared(a, m);
  uint32_t best = RN_THREADS, least = UINT32_MAX;
  RN_BITSET_EACH (i, threads) {
    const uint32_t own = a->threads[i].open;
    const uint32_t all = shared ? rn_slots_used(&a->slots, i) : 0;
    const uint32_t rank = (all > own ? all : own) * RN_THREADS + (i ^ a->slots.p.lcore_idx);
    if (rank < least && can_take(a, m, i, turn)) {
      least = rank;
      best = i;
    }
    if (least < RN_THREADS && i >= a->slots.p.lcore_idx) /* it is idle: do not walk hundreds */
      return best;
  }
  return best;
}

/* The thread of the present batch, if e may follow it there; else the least busy one. */
static inline uint32_t choose_thread(struct rn_admission *a, const struct rn_entry *e,
                                     const struct rn_bitset *threads, uint64_t turn) {
  const struct rn_wait_method *m = e->method;
  const uint64_t now_ns = admission_now(a);
  const uint32_t last = a->batch_thread;
  if (a->batch < 2 || !rn_batch_is_quick(&m->batch, &m->pace, now_ns) || e->is_stream ||
      e->is_claim)
    return least_busy(a, m, threads, turn);
  if (a->batch_ns == now_ns && a->batch_count < a->batch &&
      rn_batch_has_room(&m->batch, &m->pace, a->batch_count) &&
      a->threads[last].open == a->batch_count && rn_bitset_has(threads, last) &&
      a->p.ops->sleeps(a->p.ctx, last) && can_take(a, m, last, turn)) {
    a->batch_count++;
    a->stats.batched++;
    return last;
  }
  const uint32_t thread = least_busy(a, m, threads, turn);
  a->batch_ns = now_ns;
  a->batch_thread = thread % RN_THREADS;
  a->batch_count = thread < RN_THREADS && a->threads[thread].open == 0 ? 1 : UINT32_MAX;
  return thread;
}

/* counts: the thread's count is raised even if it limits nothing. */
static inline bool take_slots(struct rn_admission *a, struct rn_entry *e, uint32_t thread,
                              bool counts) {
  const uint32_t group = e->method->groups[thread], slots = a->threads[thread].slots;
  if (group != 0 && !rn_slots_take(&a->slots, RN_THREADS + group, a->group_slots[group]))
    return false;
  e->group = (uint16_t)group;
  if (slots != 0 ? !rn_bitset_has(&e->method->declared, thread) : !counts)
    return true;
  e->has_slot = rn_slots_take(&a->slots, thread, slots != 0 ? slots : UINT32_MAX);
  if (!e->has_slot)
    rn_admission_vacate(a, e);
  return e->has_slot;
}

static inline bool seat(struct rn_admission *a, struct rn_entry *e, uint32_t thread) {
  a->threads[thread].open++;
  e->thread = (uint16_t)thread;
  e->has_thread = true;
  e->among = ++e->method->running;
  return true;
}

/* A learnt limit is no reason to wait for a call with far more time than those that were late. */
static bool meets_limit(const struct rn_admission *a, const struct rn_entry *e) {
  struct rn_wait_method *m = e->method;
  if (!a->is_adaptive)
    m->limit.most = 0;
  return rn_limit_room(&m->limit, m->running, admission_now(a)) == 0 &&
         ((e->w.is_silent && m->limits_silent) ||
          e->w.deadline_ns <= e->w.since_ns + 2 * m->limit.budget_ns);
}

static __attribute__((noinline)) bool take_any(struct rn_admission *a, struct rn_entry *e,
                                               const struct rn_bitset *threads, uint64_t turn) {
  struct rn_wait_method *m = e->method;
  if (a->on_trial.count != 0)
    end_trials(a);
  if (threads->count == 0 || (m->limit.most != 0 && meets_limit(a, e)))
    return false;
  uint32_t thread = rn_bitset_first(threads);
  if (threads->count > 1) {
    thread = choose_thread(a, e, threads, turn);
    if (thread == RN_THREADS || !take_slots(a, e, thread, is_shared(a, m)))
      return false;
    e->at_thread = (uint16_t)rn_least(a->threads[thread].open + 1, UINT16_MAX);
  } else if (m->declared.count == 0
                 ? !has_room(a, thread)
                 : !can_take(a, m, thread, turn) || !take_slots(a, e, thread, false)) {
    return false;
  }
  return seat(a, e, thread);
}

static __attribute__((noinline)) bool take_leaver(struct rn_admission *a, struct rn_entry *e,
                                                  uint64_t turn) {
  const struct rn_bitset admitting = a->p.ops->last_resorts(a->p.ctx, e);
  const struct rn_bitset open = rn_bitset_select(&admitting, &a->open, true);
  const struct rn_bitset threads = usable_among(e->method, &open);
  return take_any(a, e, &threads, turn);
}

/* The usual case is one thread with room, which has at most a group that nobody waits for. */
bool admission_take(struct rn_admission *a, struct rn_entry *e, uint64_t turn) {
  struct rn_wait_method *m = e->method;
  const struct rn_bitset *threads = admission_threads(a, m);
  const uint32_t thread = m->only;
  if (thread == RN_THREADS)
    return admission_has_only_leavers(a, m) ? take_leaver(a, e, turn)
                                            : take_any(a, e, threads, turn);
  const uint32_t group = m->groups[thread];
  const struct rn_thread *r = &a->threads[thread];
  if ((m->limit.most | r->slots) != 0 || r->open >= r->easy ||
      (group != 0 && !rn_slots_take_unwanted(&a->slots, RN_THREADS + group, a->group_slots[group])))
    return take_any(a, e, threads, turn);
  e->group = (uint16_t)group;
  return seat(a, e, thread);
}

void admission_inherit(struct rn_admission *a, struct rn_entry *e) {
  struct rn_wait_method *m = e->method;
  const bool needs_slot =
      rn_bitset_has(&m->declared, e->thread) && a->threads[e->thread].slots != 0;
  if (m->threads.count != 0 && rn_bitset_has(admission_threads(a, m), e->thread) &&
      m->groups[e->thread] == e->group && (e->has_slot || !needs_slot) && has_room(a, e->thread))
    (void)seat(a, e, e->thread);
  else
    rn_admission_vacate(a, e);
}

void rn_admission_occupy(struct rn_admission *a, struct rn_entry *e, uint32_t slots) {
  while (e->group != 0 && e->extra + 1 < slots &&
         rn_slots_take(&a->slots, RN_THREADS + e->group, a->group_slots[e->group]))
    e->extra++;
}

/* ---- giving back ---- */

void rn_admission_vacate(struct rn_admission *a, struct rn_entry *e) {
  if (e->has_slot)
    rn_slots_give(&a->slots, e->thread);
  if (e->group != 0)
    rn_slots_give(&a->slots, RN_THREADS + e->group);
  for (; e->extra > 0; e->extra--)
    rn_slots_give(&a->slots, RN_THREADS + e->group);
  e->has_slot = false;
  e->group = 0;
}

static __attribute__((noinline)) void end_job(struct rn_admission *a, struct rn_entry *e) {
  struct rn_wait_method *m = e->method;
  const uint64_t took_ns =
      (e->vacated_ns > e->placed_ns ? e->vacated_ns : admission_now(a)) - e->placed_ns;
  rn_overload_held(overload_of(a, m), took_ns);
  if (e->w.paid_us == 0)
    e->w.origin = origin_of(a, e);
  const bool has_rival = m->queue.clock->rival_ns > m->queue.clock->began_ns;
  rn_queue_settle(&m->queue, &e->w, took_ns, e->no_queue && !has_rival ? SMOOTHED_JOBS : 1);
}

void admission_give(struct rn_admission *a, struct rn_entry *e) {
  const bool has_slots = e->has_slot || e->group != 0;
  if (e->state == RN_ENTRY_PLACED && (e->w.paid_us != 0 || !rn_list_empty(&a->hungry) ||
                                      (has_slots && rn_admission_is_wanted(a, e))))
    end_job(a, e);
  if (has_slots)
    rn_admission_vacate(a, e);
  e->has_thread = false;
  e->method->running--;
  a->threads[e->thread].open--;
  if (!rn_list_empty(&a->hungry))
    a->slots.is_due = true;
}

bool rn_admission_move(struct rn_admission *a, struct rn_entry *e,
                       const struct rn_bitset *threads) {
  struct rn_entry there = { .method = e->method };
  const struct rn_bitset open = rn_bitset_select(threads, &a->open, true);
  const struct rn_bitset usable = usable_among(e->method, &open);
  const uint32_t thread = least_busy(a, e->method, &usable, RN_TURN_NEW);
  if (thread == RN_THREADS || !take_slots(a, &there, thread, is_shared(a, e->method)))
    return false;
  admission_give(a, e);
  e->group = there.group;
  e->has_slot = there.has_slot;
  return seat(a, e, thread);
}

/* ---- waiting ---- */

/* Wants only the first thing that is lacking at each thread. Otherwise a slot would be kept free
 * for a call that cannot use it. */
void admission_want(struct rn_admission *a, struct rn_wait_method *m, uint64_t turn) {
  const struct rn_bitset declared = rn_bitset_select(&m->declared, admission_threads(a, m), true);
  RN_BITSET_EACH (i, &declared) {
    const uint32_t group = m->groups[i];
    if (!has_room(a, i))
      continue;
    if (free_of_group(a, group, turn) == 0)
      rn_slots_want(&a->slots, RN_THREADS + group, a->group_slots[group], turn);
    else if (free_of_thread(a, i, turn) == 0)
      rn_slots_want(&a->slots, i, a->threads[i].slots, turn);
    else /* another lcore has just given it back */
      a->slots.is_due = true;
  }
}

bool rn_admission_is_wanted(const struct rn_admission *a, const struct rn_entry *e) {
  const struct rn_slots *p = &a->slots;
  if (e->method->declared.count == 0)
    return e->method->queue.count > 0;
  return (e->has_slot && rn_slots_is_wanted(p, e->thread)) ||
         (e->group != 0 && rn_slots_is_wanted(p, RN_THREADS + e->group));
}

bool rn_admission_others_wait(const struct rn_admission *a, const struct rn_entry *e) {
  if ((e->has_slot && rn_slots_is_wanted_elsewhere(&a->slots, e->thread)) ||
      (e->group != 0 && rn_slots_is_wanted_elsewhere(&a->slots, RN_THREADS + e->group)))
    return true;
  for (const struct rn_list *n = a->hungry.next; n != &a->hungry; n = n->next) {
    const struct rn_wait_method *m = RN_LIST_ENTRY(n, struct rn_wait_method, hungry);
    const bool competes = m == e->method || (rn_bitset_has(&m->declared, e->thread) &&
                                             (e->has_slot || m->groups[e->thread] == e->group));
    if (competes && rn_queue_has_other(&m->queue, &e->w))
      return rn_admission_is_wanted(a, e);
  }
  return false;
}

struct method_size admission_size(const struct rn_admission *a, struct rn_wait_method *m) {
  struct method_size s = { 0 };
  for (struct rn_bitset left = *admission_threads(a, m); left.count != 0;) {
    const uint32_t group = m->groups[rn_bitset_first(&left)];
    uint32_t slots = 0, free = 0;
    RN_BITSET_EACH (i, &left) { /* the threads of this group */
      const struct rn_thread *r = &a->threads[i];
      const uint32_t open_left = r->open_most - (uint32_t)rn_least(r->open, r->open_most);
      if (m->groups[i] != group)
        continue;
      rn_bitset_remove(&left, i);
      slots += r->slots != 0 ? (uint32_t)rn_least(r->slots, r->open_most) : r->open_most;
      free += (uint32_t)rn_least(open_left, free_of_thread(a, i, RN_TURN_NEW));
      s.open_most += r->open_most;
      s.open_left += open_left;
    }
    s.slots += group != 0 ? (uint32_t)rn_least(slots, a->group_slots[group]) : slots;
    s.free += (uint32_t)rn_least(free, free_of_group(a, group, RN_TURN_NEW));
  }
  return s;
}
