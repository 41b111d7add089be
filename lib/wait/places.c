/* lib/wait/places.c */
#include "wait/places.h"

#include "util/layout.h"

/* A mark is a time. Its low bytes hold a limit, its lcore, and more bits of the method's hash. */
#define MARKS    64u
#define MARK_TAG UINT64_C(0x7fe000)

enum { BELL_QUIET, BELL_RUNG, BELL_ASLEEP };

static size_t stride_of(uint32_t lcores) {
  return rn_round64(sizeof(struct rn_places_count) + lcores * sizeof(struct rn_places_want));
}

size_t rn_places_shared_bytes(uint32_t lcores, uint32_t counts) {
  return lcores * sizeof(struct rn_places_bell) + MARKS * sizeof(uint64_t) +
         counts * stride_of(lcores);
}

void rn_places_init(struct rn_places *p, const struct rn_places_params *params) {
  *p = (struct rn_places){ .stride = stride_of(params->lcores),
                           .wanted = RN_PLACES_NONE,
                           .p = *params };
  if (params->shared != NULL)
    p->counts = (uint8_t *)params->shared + rn_places_shared_bytes(params->lcores, 0);
}

/* ---- bells ---- */

static _Atomic uint32_t *bell_of(const struct rn_places *p, uint32_t lcore_idx) {
  return &((struct rn_places_bell *)p->p.shared)[lcore_idx].state;
}

static void ring(struct rn_places *p, uint32_t lcores) {
  for (; lcores != 0; lcores &= lcores - 1) {
    const uint32_t i = (uint32_t)__builtin_ctz(lcores);
    if (i == p->p.lcore_idx)
      p->is_due = true;
    else if (atomic_exchange(bell_of(p, i), BELL_RUNG) == BELL_ASLEEP)
      p->p.wake(p->p.ctx, i);
  }
}

void rn_places_offer(struct rn_places *p, struct rn_places_count *c) {
  const uint32_t wanting = atomic_load(&c->wanting);
  atomic_fetch_or(&c->offered, wanting);
  ring(p, wanting);
}

bool rn_places_rang(const struct rn_places *p) {
  return atomic_load(bell_of(p, p->p.lcore_idx)) == BELL_RUNG;
}

bool rn_places_sleep(struct rn_places *p) {
  if (!p->is_due && p->wanted != RN_PLACES_NONE)
    p->is_due = atomic_exchange(bell_of(p, p->p.lcore_idx), BELL_ASLEEP) == BELL_RUNG;
  return !p->is_due;
}

/* ---- marks ---- */

static _Atomic uint64_t *mark_of(const struct rn_places *p, uint32_t method) {
  return (_Atomic uint64_t *)(void *)p->counts - MARKS + method % MARKS;
}

void rn_places_mark(struct rn_places *p, uint32_t method, uint32_t limit, uint64_t now_ns) {
  atomic_store(mark_of(p, method), now_ns >> 23 << 23 | (method & MARK_TAG) | p->p.lcore_idx << 8 |
                                       (limit < UINT8_MAX ? limit : UINT8_MAX));
}

uint32_t rn_places_marked(const struct rn_places *p, uint32_t method, uint64_t since_ns) {
  const uint64_t mark = atomic_load(mark_of(p, method));
  const bool is_own = (mark >> 8) % RN_PLACES_LCORES_MAX == p->p.lcore_idx;
  return mark > since_ns && !is_own && (mark & MARK_TAG) == (method & MARK_TAG) ? (uint8_t)mark : 0;
}

/* ---- turns ---- */

uint32_t rn_places_earlier(const struct rn_places *p, struct rn_places_count *c, uint64_t turn_ns) {
  const uint32_t own = p->p.lcore_idx;
  uint32_t earlier = 0;
  for (uint32_t left = atomic_load(&c->wanting); left != 0; left &= left - 1) {
    const uint32_t i = (uint32_t)__builtin_ctz(left);
    const uint64_t its_ns = atomic_load(&c->of[i].turn_ns);
    /* Outside a pass the call is new, and yields to this lcore's queues too. */
    earlier += i == own ? !p->in_pass : its_ns < turn_ns || (its_ns == turn_ns && i < own);
  }
  return earlier;
}

void rn_places_begin(struct rn_places *p) {
  p->in_pass = true;
  p->is_due = false;
  atomic_store(bell_of(p, p->p.lcore_idx), BELL_QUIET);
}

bool rn_places_want(struct rn_places *p, uint32_t idx, uint32_t most, uint64_t turn_ns) {
  struct rn_places_count *c = rn_places_at(p, idx);
  struct rn_places_want *w = &c->of[p->p.lcore_idx];
  const uint32_t bit = 1u << p->p.lcore_idx;
  if (w->most == 0)
    w->was_offered = (atomic_fetch_and(&c->offered, ~bit) & bit) != 0 && w->is_listed;
  if (w->most == 0 || turn_ns < w->next_turn_ns)
    w->next_turn_ns = turn_ns;
  w->most = most < UINT16_MAX ? (uint16_t)most : UINT16_MAX;
  if (w->is_listed)
    return w->was_offered;
  w->is_listed = true;
  w->next = p->wanted;
  p->wanted = idx;
  return false;
}

/* While a place is free, a change of turns may give it to any of the lcores, this one included. */
static void publish(struct rn_places *p, struct rn_places_count *c, struct rn_places_want *w) {
  const uint32_t bit = 1u << p->p.lcore_idx;
  if (w->most == 0) {
    ring(p, atomic_fetch_and(&c->wanting, ~bit) & ~bit);
    return;
  }
  if ((atomic_load(&c->wanting) & bit) != 0 && atomic_load(&w->turn_ns) == w->next_turn_ns)
    return;
  atomic_store(&w->turn_ns, w->next_turn_ns);
  const uint32_t wanting = atomic_fetch_or(&c->wanting, bit) | bit;
  if (atomic_load(&c->used) < w->most || w->most == UINT16_MAX)
    ring(p, wanting);
}

void rn_places_end(struct rn_places *p) {
  for (uint32_t *link = &p->wanted; *link != RN_PLACES_NONE;) {
    struct rn_places_count *c = rn_places_at(p, *link);
    struct rn_places_want *w = &c->of[p->p.lcore_idx];
    publish(p, c, w);
    w->is_listed = w->most != 0;
    w->most = 0;
    if (w->is_listed)
      link = &w->next;
    else
      *link = w->next;
  }
  p->in_pass = false;
}
