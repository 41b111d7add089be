/* lib/wait/slots.c */
#include "wait/slots.h"

#include "util/layout.h"

/* A mark is a time. Its low bytes hold a limit, its lcore, and more bits of the method's hash. */
#define MARKS    64u
#define MARK_TAG UINT64_C(0x7fc000)

enum { BELL_QUIET, BELL_RUNG, BELL_ASLEEP };

/* Each is written by its lcore. */
struct rn_slots_want {
  uint64_t next_turn;    /* of the pass in progress */
  uint32_t next;         /* in the lcore's list of the counts that it wants */
  _Atomic uint32_t most; /* as published with the turn */
  uint32_t next_most;    /* 0: not wanted in this pass */
  bool is_listed;
};

static size_t stride_of(uint32_t lcores) {
  return rn_round64(sizeof(struct rn_slots_count) +
                    lcores * (sizeof(uint64_t) + sizeof(struct rn_slots_want)));
}

static struct rn_slots_want *want_of(const struct rn_slots *p, struct rn_slots_count *c,
                                     uint32_t lcore_idx) {
  return (struct rn_slots_want *)(void *)(c->turns + p->p.lcores) + lcore_idx;
}

size_t rn_slots_shared_bytes(uint32_t lcores, uint32_t counts) {
  return lcores * sizeof(struct rn_slots_bell) + sizeof(struct rn_accounts) +
         MARKS * sizeof(uint64_t) + counts * stride_of(lcores);
}

void rn_slots_init(struct rn_slots *p, const struct rn_slots_params *params) {
  *p = (struct rn_slots){ .stride = stride_of(params->lcores),
                          .wanted = RN_SLOTS_NONE,
                          .p = *params };
  if (params->shared == NULL)
    return;
  p->accounts = (void *)((struct rn_slots_bell *)params->shared + params->lcores);
  p->counts = (uint8_t *)params->shared + rn_slots_shared_bytes(params->lcores, 0);
}

/* ---- bells ---- */

static _Atomic uint32_t *bell_of(const struct rn_slots *p, uint32_t lcore_idx) {
  return &((struct rn_slots_bell *)p->p.shared)[lcore_idx].state;
}

void rn_slots_ring(struct rn_slots *p, uint64_t lcores) {
  for (; lcores != 0; lcores &= lcores - 1) {
    const uint32_t i = (uint32_t)__builtin_ctzll(lcores);
    if (i == p->p.lcore_idx)
      p->is_due = true;
    else if (atomic_exchange(bell_of(p, i), BELL_RUNG) == BELL_ASLEEP)
      p->p.wake(p->p.ctx, i);
  }
}

/* Rings the lcores for which rn_slots_free is above 0. Their limits differ during a trial. */
void rn_slots_offer(struct rn_slots *p, struct rn_slots_count *c) {
  uint64_t left = atomic_load(&c->wanting), able = 0;
  uint32_t highest = 0;
  for (uint64_t each = left; each != 0; each &= each - 1) {
    const uint32_t most = atomic_load(&want_of(p, c, (uint32_t)__builtin_ctzll(each))->most);
    highest = most > highest ? most : highest;
  }
  for (uint32_t used = atomic_load(&c->used); left != 0 && used < highest; used++) {
    const uint32_t i = rn_lcores_first(c->turns, left);
    able |= (uint64_t)(used < atomic_load(&want_of(p, c, i)->most)) << i;
    left &= ~(UINT64_C(1) << i);
  }
  rn_slots_ring(p, able);
}

bool rn_slots_rang(const struct rn_slots *p) {
  return atomic_load(bell_of(p, p->p.lcore_idx)) == BELL_RUNG;
}

bool rn_slots_sleep(struct rn_slots *p) {
  if (!p->is_due && rn_slots_listens(p))
    p->is_due = atomic_exchange(bell_of(p, p->p.lcore_idx), BELL_ASLEEP) == BELL_RUNG;
  return !p->is_due;
}

/* ---- marks ---- */

static _Atomic uint64_t *mark_of(const struct rn_slots *p, uint32_t method) {
  return (_Atomic uint64_t *)(void *)p->counts - MARKS + method % MARKS;
}

void rn_slots_mark(struct rn_slots *p, uint32_t method, uint32_t limit, uint64_t now_ns) {
  atomic_store(mark_of(p, method), now_ns >> 23 << 23 | (method & MARK_TAG) | p->p.lcore_idx << 8 |
                                       (limit < UINT8_MAX ? limit : UINT8_MAX));
}

uint32_t rn_slots_marked(const struct rn_slots *p, uint32_t method, uint64_t since_ns) {
  const uint64_t mark = atomic_load(mark_of(p, method));
  const bool is_own = (mark >> 8) % RN_SLOTS_LCORES_MAX == p->p.lcore_idx;
  return mark > since_ns && !is_own && (mark & MARK_TAG) == (method & MARK_TAG) ? (uint8_t)mark : 0;
}

/* ---- turns ---- */

uint32_t rn_lcores_first(const _Atomic uint64_t *turns, uint64_t lcores) {
  uint32_t first = (uint32_t)__builtin_ctzll(lcores);
  uint64_t least = UINT64_MAX;
  for (; lcores != 0; lcores &= lcores - 1) {
    const uint32_t i = (uint32_t)__builtin_ctzll(lcores);
    const uint64_t its = atomic_load(&turns[i]);
    first = its < least ? i : first;
    least = its < least ? its : least;
  }
  return first;
}

uint32_t rn_lcores_before(const _Atomic uint64_t *turns, uint64_t lcores, uint32_t own,
                          uint64_t turn) {
  uint32_t count = 0;
  for (lcores &= ~(UINT64_C(1) << own); lcores != 0; lcores &= lcores - 1) {
    const uint32_t i = (uint32_t)__builtin_ctzll(lcores);
    const uint64_t its = atomic_load(&turns[i]);
    count += its < turn || (its == turn && i < own);
  }
  return count;
}

/* Outside a pass the call is new, and yields to this lcore's queues too. */
uint32_t rn_slots_earlier(const struct rn_slots *p, struct rn_slots_count *c, uint64_t turn) {
  const uint64_t wanting = atomic_load(&c->wanting);
  return rn_lcores_before(c->turns, wanting, p->p.lcore_idx, turn) +
         (!p->in_pass && (wanting & rn_slots_bit(p)) != 0);
}

void rn_slots_begin(struct rn_slots *p) {
  p->in_pass = true;
  p->is_due = false;
  atomic_store(bell_of(p, p->p.lcore_idx), BELL_QUIET);
}

void rn_slots_want(struct rn_slots *p, uint32_t idx, uint32_t most, uint64_t turn) {
  struct rn_slots_want *w = want_of(p, rn_slots_at(p, idx), p->p.lcore_idx);
  if (w->next_most == 0 || turn < w->next_turn)
    w->next_turn = turn;
  w->next_most = most;
  if (w->is_listed)
    return;
  w->is_listed = true;
  w->next = p->wanted;
  p->wanted = idx;
}

/* While a slot is free, a change of turns may give it to any of the lcores, this one included. */
static void publish(struct rn_slots *p, struct rn_slots_count *c, struct rn_slots_want *w) {
  _Atomic uint64_t *turn = &c->turns[p->p.lcore_idx];
  const uint64_t bit = rn_slots_bit(p);
  if (w->next_most == 0) {
    atomic_fetch_and(&c->wanting, ~bit);
  } else if ((atomic_load(&c->wanting) & bit) == 0 || atomic_load(turn) != w->next_turn ||
             atomic_load(&w->most) != w->next_most) {
    atomic_store(&w->most, w->next_most);
    atomic_store(turn, w->next_turn);
    atomic_fetch_or(&c->wanting, bit);
  } else {
    return;
  }
  rn_slots_offer(p, c);
}

void rn_slots_end(struct rn_slots *p) {
  for (uint32_t *link = &p->wanted; *link != RN_SLOTS_NONE;) {
    struct rn_slots_count *c = rn_slots_at(p, *link);
    struct rn_slots_want *w = want_of(p, c, p->p.lcore_idx);
    publish(p, c, w);
    w->is_listed = w->next_most != 0;
    w->next_most = 0;
    if (w->is_listed)
      link = &w->next;
    else
      *link = w->next;
  }
  p->in_pass = false;
}
