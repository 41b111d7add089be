/* dataplane/serve/proxy_leavers.c: picks a draining worker for a call that has no other. */
#include "dataplane/serve/proxy_priv.h"

#include "config/config.h"

/* The next of the leavers that have q's method. NULL: none has it, or another worker does. */
static const struct rn_bal_worker *next_leaver(struct rn_proxy *f,
                                               const struct rn_forward_question *q) {
  const struct rn_bal_worker *w =
      rn_leavers_pick(&f->leavers, &q->route->cfg->tags, rn_bal_key(q->method, q->method_bytes),
                      rn_wheel_now(f->wheel));
  return w != NULL && !proxy_is_offered(f, q) ? w : NULL;
}

bool proxy_has_leaver(void *ctx, const struct rn_forward_question *q) {
  return next_leaver(ctx, q) != NULL;
}

/* Under max_per_worker, a leaver has the count that it had as a worker. False: the job waits for
 * that count. */
static bool take_count(struct rn_proxy *f, struct rn_dispatch_choice *c, uint32_t slot) {
  struct rn_slots *slots = &f->dispatch->slots;
  const struct rn_dispatch_job *job = c->job;
  const uint32_t count = job->counts + slot;
  if (job->most == 0 || slot == RN_LOAD_SLOTS_MAX)
    return job->most == 0;
  if (rn_slots_free(slots, count, job->most, job->w.turn) > 0 &&
      rn_slots_take(slots, count, job->most)) {
    c->count = count;
    return true;
  }
  rn_slots_want(slots, count, job->most, job->w.turn);
  return false;
}

/* Only a leaver with a connection is picked, so the call never waits for one that has gone. */
int proxy_pick_leaver(void *ctx, const struct rn_forward_question *q, uint32_t *worker,
                      struct rn_addr *addr) {
  struct rn_proxy *f = ctx;
  const struct rn_bal_worker *first = next_leaver(f, q), *w = first;
  struct rn_quic_conn *c;
  if (first == NULL)
    return RN_ERR_NOENT;
  while (rn_pool_get(f->pool, &w->addr, NULL, &c) != RN_OK || !take_count(f, q->choice, w->slot)) {
    w = next_leaver(f, q);
    if (w == first)
      return RN_ERR_AGAIN;
  }
  struct slot *s = slot_take(f, worker);
  *s = (struct slot){ .ticket = { .key = w->key, .begin_ns = rn_wheel_now(f->wheel) },
                      .route = (uint16_t)(route_of(q->route) - f->routes),
                      .meter_idx = rn_worker_meters_begin(&f->meters, w),
                      .to_leaver = true };
  *addr = w->addr;
  return RN_OK;
}

int proxy_take_leaver(struct rn_proxy *f, const struct rn_msg *m) {
  const struct rn_leaver *leaver = rn_leavers_note(&f->leavers, m, rn_wheel_now(f->wheel));
  if (leaver == NULL)
    return RN_ERR_CORRUPT;
  rn_forward_try_leavers(f->forward, leaver->until_ns);
  return RN_OK;
}
