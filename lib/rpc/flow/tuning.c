/* lib/rpc/flow/tuning.c */
#include "rpc/flow/tuning.h"

static void leave_books(struct rn_credit_pool *p, struct rn_credit *c) {
  rn_share_give(p->share, c->holder, c->bytes - c->idle_bytes);
  p->idle_bytes -= c->idle_bytes;
}

static void enter_books(struct rn_credit_pool *p, struct rn_credit *c) {
  c->idle_bytes = c->state == RN_CREDIT_IDLE ? c->unused_bytes : 0;
  rn_share_add(p->share, c->holder, c->bytes - c->idle_bytes);
  p->idle_bytes += c->idle_bytes;
}

static void set_credit_state(struct rn_credit_pool *p, struct rn_credit *c,
                             enum rn_credit_state state) {
  if (c->state >= RN_CREDIT_MOVED && state < RN_CREDIT_MOVED)
    rn_list_remove(&c->node);
  else if (c->state < RN_CREDIT_MOVED && state >= RN_CREDIT_MOVED)
    rn_list_push_back(&p->active, &c->node);
  c->state = (uint8_t)state;
  if (rn_list_empty(&p->active))
    rn_wheel_cancel(p->wheel, &p->sweep);
  else if (!rn_timer_is_set(&p->sweep))
    rn_wheel_set(p->wheel, &p->sweep, rn_wheel_now(p->wheel) + RN_CREDIT_SWEEP_NS);
}

static void on_credit_sweep(struct rn_timer *t) {
  struct rn_credit_pool *p = RN_LIST_ENTRY(t, struct rn_credit_pool, sweep);
  for (struct rn_list *n = p->active.next; n != &p->active;) {
    struct rn_credit *c = RN_LIST_ENTRY(n, struct rn_credit, node);
    n = n->next;
    const bool is_idle = c->state == RN_CREDIT_STILL &&
                         p->idle_bytes + c->unused_bytes <= RN_CREDIT_FACTOR * p->share->total;
    leave_books(p, c);
    set_credit_state(p, c, is_idle ? RN_CREDIT_IDLE : RN_CREDIT_STILL);
    enter_books(p, c);
    if (is_idle && p->on_idle != NULL)
      p->on_idle(c);
  }
}

void rn_credit_pool_init(struct rn_credit_pool *p, struct rn_share *share, struct rn_wheel *wheel,
                         void (*on_idle)(struct rn_credit *c)) {
  *p = (struct rn_credit_pool){ .share = share, .wheel = wheel, .on_idle = on_idle };
  rn_list_init(&p->active);
  rn_timer_init(&p->sweep, on_credit_sweep);
}

uint64_t rn_credit_allow(const struct rn_credit_pool *p, const struct rn_credit *c, uint32_t holder,
                         uint64_t wanted) {
  return rn_least(wanted, (c->bytes - c->idle_bytes + rn_share_room(p->share, holder)) / 2);
}

void rn_credit_book(struct rn_credit_pool *p, struct rn_credit *c, uint32_t holder,
                    struct rn_offsets at) {
  const uint32_t bytes = (uint32_t)rn_beyond(at.granted, at.taken + at.first);
  const uint32_t progress = (uint32_t)(at.taken + at.received);
  if (bytes == 0 && c->state == RN_CREDIT_NONE)
    return;
  leave_books(p, c);
  if (bytes == 0) {
    set_credit_state(p, c, RN_CREDIT_NONE);
  } else if (c->state == RN_CREDIT_NONE || bytes > c->bytes + RN_QUIC_FIRST_WINDOW ||
             progress - c->progress >= RN_QUIC_FIRST_WINDOW) {
    c->progress = progress;
    set_credit_state(p, c, RN_CREDIT_MOVED);
  }
  c->holder = holder;
  c->bytes = bytes;
  c->unused_bytes = (uint32_t)rn_least(bytes, rn_beyond(at.granted, at.received));
  enter_books(p, c);
}

void rn_credit_return(struct rn_credit_pool *p, struct rn_credit *c) {
  rn_credit_book(p, c, c->holder, (struct rn_offsets){ 0 });
}
