/* lib/rpc/forward/forward_marks.c: lets a try carry "may repeat" from its start (wait/marks.h). */
#include "config/config.h"
#include "rpc/forward/forward_priv.h"
#include "wait/name_key.h"
#include "wire/rpc.h"

struct fwd_terms marks_terms(const struct rn_forward *f, const struct rn_forward_route *r,
                             const struct rn_rpc_arrival *a) {
  const bool may_retry = r->tries > 1;
  struct fwd_terms t = { .traits = a->context.traits, .marking = MARKING_NONE };
  t.repeats = may_retry && (r->cfg->idempotent || (t.traits & RN_TRAIT_REPEATS) != 0);
  if (t.repeats || a->kind != RN_HANDLER_UNARY)
    return t;
  if ((t.traits & RN_TRAIT_IF_MARKED) != 0)
    t.marking = MARKING_REQUIRED;
  else if (may_retry && f->cfg.learns_marks)
    t.marking = MARKING_TRIED;
  t.method_key =
      method_key(rn_wire_u64(f->hash_key) + r->counts, a->method, a->method_bytes, false);
  return t;
}

/* Otherwise the call might wait for a slot first, and then wait once more without the trait. */
bool marks_refuse(struct fwd_call *k) {
  return k->marking == MARKING_REQUIRED && k->retry.attempts == 0 &&
         !rn_dispatch_is_idle(k->f->dispatch) &&
         rn_marks_known(&k->f->marks, k->method_key) == RN_MARK_LACKING;
}

static void refuse_waiting(struct fwd_call *k) {
  if (!k->may_have_run && marks_refuse(k))
    end_failed(k, RN_REASON_APP_UNMARKED);
}

void marks_on_timer(struct rn_timer *timer) {
  call_for_each(RN_LIST_ENTRY(timer, struct rn_forward, unmarked), true, refuse_waiting);
}

/* A call that has waited is no probe: it would lose its slot. */
static enum rn_mark mark_for(struct fwd_call *k) {
  return k->place != PLACE_PLAIN && k->job.has_waited
             ? rn_marks_known(&k->f->marks, k->method_key)
             : rn_marks_for_call(&k->f->marks, k->method_key, forward_now(k->f));
}

bool marks_open(struct fwd_try *t, const struct rn_quic_conn *c) {
  struct fwd_call *k = t->call;
  const bool knows = rn_quic_conn_has_marks(c);
  t->is_older = t->blocks && !knows;
  if (!knows && k->marking == MARKING_REQUIRED) {
    k->met_older = true;
    return false;
  }
  t->if_marked = knows && k->marking != MARKING_NONE &&
                 (k->marking != MARKING_TRIED || mark_for(k) == RN_MARK_POSSIBLE);
  return true;
}

bool marks_for_small(const struct fwd_small *m) {
  if (m->terms.marking != MARKING_TRIED)
    return m->terms.marking != MARKING_NONE;
  return rn_marks_for_call(&m->f->marks, m->terms.method_key, m->begun_ns) == RN_MARK_POSSIBLE;
}

bool marks_failed(struct fwd_try *t, struct rn_setback s) {
  struct fwd_call *k = t->call;
  if (s.kind == RN_SETBACK_LOST) {
    k->met_older |= t->is_older;
    if (t->if_marked && !s.is_idempotent)
      k->marking = MARKING_REQUIRED;
    else if (s.is_idempotent && !k->repeats && k->marking < MARKING_WANTED)
      k->marking = MARKING_WANTED;
  }
  if (s.kind != RN_SETBACK_UNMARKED || !t->if_marked)
    return false;
  if (!rn_dispatch_is_idle(k->f->dispatch) &&
      rn_marks_known(&k->f->marks, k->method_key) != RN_MARK_LACKING)
    rn_wheel_set(k->f->wheel, &k->f->unmarked, forward_now(k->f));
  rn_marks_note(&k->f->marks, k->method_key, RN_MARK_LACKING, forward_now(k->f));
  if (k->marking != MARKING_TRIED)
    return false;
  k->marking = MARKING_NONE;
  return true;
}
