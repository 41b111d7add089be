/* dataplane/serve/apps_outliers.c: keeps calls from an attachment that fails a method far more
 * often than the others, by the rule that directors have for workers (cluster/balance/track.h). */
#include "dataplane/serve/apps_priv.h"

#define KEPT_NS UINT64_C(300000000000) /* a method is forgotten after this long without an error */
/* A process that crashes this young may do so in a loop. For LOOP_NS, its successors begin with a
 * trial, so that each of them takes only one of the waiting calls with it. */
#define YOUNG_NS UINT64_C(10000000000)
#define LOOP_NS  UINT64_C(60000000000)

static void carry_out(struct app_trouble *t, struct rn_track *track, enum rn_track_change change,
                      uint64_t now_ns) {
  const struct rn_outlier_config cfg = rn_track_config(rn_outlier_defaults());
  if (change == RN_TRACK_EJECT)
    rn_outlier_eject(&track->outlier, &cfg, now_ns);
  else if (change == RN_TRACK_READMIT)
    rn_outlier_readmit(&track->outlier, now_ns);
  if (change != RN_TRACK_SAME)
    rn_track_renew(track, t->all);
  t->method->apps->stats.ejected += change == RN_TRACK_EJECT;
}

/* Ends the ejections that are over, and tells the admission which attachments to leave out. */
static void survey(struct app_trouble *t) {
  struct app_method *m = t->method;
  const uint64_t now_ns = apps_now(m->apps);
  uint64_t wake_ns = t->error_ns + KEPT_NS;
  struct rn_bitset barred = { 0 };
  const struct rn_outlier_config cfg = rn_track_config(rn_outlier_defaults());
  RN_BITSET_EACH (idx, &m->wait.threads) {
    struct rn_outlier *o = &t->of[idx].outlier;
    (void)rn_outlier_due(o, now_ns);
    if (o->probe_out && now_ns >= o->until_ns && t->of[idx].probe_may_last)
      carry_out(t, &t->of[idx], rn_track_probed(&t->of[idx], t->all, &cfg, false, now_ns), now_ns);
    else if (o->probe_out && now_ns >= o->until_ns)
      rn_outlier_probe_lost(o);
    const bool is_peers_turn = t->last_idx == idx && m->wait.queue.count == 0;
    uint64_t until_ns = rn_outlier_lets_in(o)
                            ? rn_track_paused_until_ns(&t->of[idx], t->all, is_peers_turn)
                            : o->until_ns;
    if (until_ns > now_ns) {
      rn_bitset_add(&barred, idx);
      until_ns =
          until_ns != UINT64_MAX ? until_ns : now_ns + RN_QUEUE_LOOK_NS; /* a call may wait then */
      wake_ns = until_ns < wake_ns ? until_ns : wake_ns;
    }
  }
  rn_wait_method_bar(&m->wait, &barred);
  rn_wheel_set(m->apps->wheel, &t->timer, wake_ns);
}

void apps_outliers_forget(struct app_method *m) {
  if (m->trouble == NULL)
    return;
  rn_wheel_cancel(m->apps->wheel, &m->trouble->timer);
  m->trouble->method = NULL;
  m->trouble = NULL;
  rn_wait_method_bar(&m->wait, &(struct rn_bitset){ 0 });
}

static void on_timer(struct rn_timer *timer) {
  struct app_trouble *t = RN_LIST_ENTRY(timer, struct app_trouble, timer);
  if (apps_now(t->method->apps) >= t->error_ns + KEPT_NS)
    apps_outliers_forget(t->method);
  else
    survey(t);
}

/* Takes the place of the method whose last error is oldest, unless that leaves an attachment out.
 */
static void begin_trouble(struct apps *a, struct app_method *m) {
  struct app_trouble *t = NULL;
  for (struct app_trouble *at = a->troubles; at < a->troubles + APPS_TROUBLES; at++) {
    if (at->method == NULL) {
      t = at;
      break;
    }
    if (at->method->wait.barred.count == 0 && (t == NULL || at->error_ns < t->error_ns))
      t = at;
  }
  if (t == NULL)
    return;
  if (t->method != NULL)
    apps_outliers_forget(t->method);
  *t = (struct app_trouble){ .method = m };
  rn_timer_init(&t->timer, on_timer);
  m->trouble = t;
}

/* Otherwise each successor of a process that crashes at each call would fail one more. */
void apps_outliers_renew(struct app_method *m, uint32_t idx) {
  struct app_trouble *t = m->trouble;
  if (t->crashed.count == 0) {
    t->of[idx] = (struct rn_track){ .all_then = t->all };
    return;
  }
  const uint32_t from = rn_bitset_has(&t->crashed, idx) ? idx : rn_bitset_first(&t->crashed);
  rn_bitset_remove(&t->crashed, from);
  t->of[idx] = t->of[from];
  t->last_idx = t->last_idx == from ? idx : t->last_idx;
  survey(t);
}

static bool may_eject(const struct app_trouble *t, const struct rn_track *track) {
  const struct rn_bitset *threads = &t->method->wait.threads;
  uint32_t out = 0;
  RN_BITSET_EACH (i, threads)
    out += t->of[i].outlier.state != RN_OUTLIER_IN;
  return rn_track_may_eject(track, out, threads->count);
}

static enum rn_track_change change_of(const struct app_trouble *t, struct rn_track *track,
                                      const struct rn_outlier_config *cfg,
                                      const struct rn_outcome *o) {
  const bool failed = o->kind != 0;
  if (track->outlier.state == RN_OUTLIER_PROBING && o->was_probe)
    return rn_track_probed(track, t->all, cfg, failed, o->end_ns);
  if (track->outlier.state != RN_OUTLIER_IN)
    return RN_TRACK_SAME;
  const enum rn_errors_verdict verdict = rn_track_judge(track, t->all, failed);
  if (verdict == RN_ERRORS_ALIKE)
    rn_track_renew(track, t->all);
  return verdict == RN_ERRORS_OUTLIER && failed && may_eject(t, track) ? RN_TRACK_EJECT
                                                                       : RN_TRACK_SAME;
}

/* o->kind says whether the call has failed, and o->scope is its attachment's place. */
static void count(struct apps *a, struct app_method *m, const struct rn_outcome *o) {
  const struct rn_outlier_config cfg = rn_track_config(rn_outlier_defaults());
  const bool failed = o->kind != 0;
  if (failed && m->trouble == NULL)
    begin_trouble(a, m);
  struct app_trouble *t = m->trouble;
  if (t == NULL)
    return;
  struct rn_track *track = &t->of[o->scope];
  t->error_ns = failed ? apps_now(a) : t->error_ns;
  t->last_idx = o->begin_ns > track->picked_ns ? o->scope : t->last_idx;
  rn_track_picked(track, t->all, o->begin_ns);
  (void)rn_outlier_due(&track->outlier, o->end_ns);
  rn_track_row(track, t->all, failed, o->begin_ns, o->end_ns);
  (void)rn_track_count(track, &t->all, (struct rn_answers){ !failed, failed });
  carry_out(t, track, change_of(t, track, &cfg, o), o->end_ns);
  if (failed || m->wait.barred.count != 0)
    survey(t);
}

static uint64_t key_of(const struct app_method *m) {
  return (uint64_t)m->wait.name_hash << 1U | (m->handler.kind == RN_HANDLER_STREAMING);
}

/* A slot in use does not show that a trial has begun: an upload or a grant holds one too. */
static void shorten_trials(struct apps *a) {
  RN_BITSET_EACH (idx, &a->admission.on_trial) {
    if (atomic_load(&a->called[idx]) == a->apps[idx].generation)
      rn_admission_try(&a->admission, idx,
                       rn_least(a->admission.threads[idx].trial_ns, apps_now(a) + RN_TRIAL_NS));
  }
}

void apps_outliers_hear(struct apps *a) {
  if (a->admission.on_trial.count != 0)
    shorten_trials(a);
  for (struct rn_outcome o; rn_outcomes_next(&a->outcomes, &o);) {
    if (a->apps[o.scope].generation != o.peer)
      continue;
    for (struct rn_list *n = a->methods.next; n != &a->methods; n = n->next) {
      struct app_method *m = RN_LIST_ENTRY(n, struct app_method, node);
      if (key_of(m) == o.method && rn_bitset_has(&m->wait.threads, o.scope))
        count(a, m, &o);
    }
  }
}

void apps_outliers_given(struct app_call *c) {
  struct app_trouble *t = c->method->trouble;
  struct rn_track *track = &t->of[c->app->idx];
  t->last_idx = c->app->idx;
  rn_track_picked(track, t->all, c->entry.placed_ns);
  c->is_probe = rn_track_probe(track, c->entry.placed_ns);
  if (c->is_probe || track->suspect)
    survey(t);
}

void apps_outliers_ended(struct apps *a, struct app_call *c, bool failed) {
  const struct rn_bitset *threads = &c->method->wait.threads;
  const struct rn_outcome o = { .method = key_of(c->method),
                                .peer = c->app->generation,
                                .begin_ns = c->entry.placed_ns,
                                .end_ns = apps_now(a),
                                .scope = (uint16_t)c->app->idx,
                                .kind = failed,
                                .was_probe = c->is_probe };
  const struct app_trouble *t = c->method->trouble;
  if ((!failed && t == NULL) || threads->count + (t != NULL ? t->crashed.count : 0) < 2 ||
      !rn_bitset_has(threads, c->app->idx)) /* it has no peers, nor will it have them again */
    return;
  c->is_probe = false;
  apps_outliers_hear(a);
  count(a, c->method, &o);
  rn_outcomes_tell(&a->outcomes, o);
}

void apps_outliers_probe_lost(struct app_call *c) {
  struct app_trouble *t = c->method->trouble;
  c->is_probe = false;
  if (t == NULL)
    return;
  rn_outlier_probe_lost(&t->of[c->app->idx].outlier);
  survey(t);
}

/* ---- crash loops ---- */

/* Any of its calls may have caused the crash, so a probe has to outlast the oldest one. */
static uint64_t time_to_crash_ns(const struct apps *a, const struct attached *app) {
  if (rn_list_empty(&app->calls))
    return 0;
  const struct app_call *oldest = RN_LIST_ENTRY(app->calls.next, struct app_call, node);
  return rn_least(apps_now(a) - oldest->entry.placed_ns, YOUNG_NS);
}

void apps_outliers_crashed(struct apps *a, const struct attached *app) {
  const uint64_t now_ns = apps_now(a);
  apps_outliers_hear(a);
  for (struct rn_list *n = a->methods.next; n != &a->methods; n = n->next) {
    struct app_method *m = RN_LIST_ENTRY(n, struct app_method, node);
    if (!rn_bitset_has(&m->wait.threads, app->idx))
      continue;
    const bool is_young = now_ns - app->attached_ns < YOUNG_NS;
    if (now_ns >= m->loops_until_ns)
      m->loops_from_ns = now_ns;
    /* No dispatcher can take these back, and each successor would crash with the next one. */
    if (is_young && app->attached_ns > m->loops_from_ns && m->wait.threads.count == 1)
      apps_queue_turn_back_whole(a, m);
    if (is_young)
      m->loops_until_ns = now_ns + LOOP_NS;
    if (m->wait.threads.count > 1 && (m->trouble != NULL || now_ns < m->loops_until_ns))
      count(a, m,
            &(struct rn_outcome){ .begin_ns = now_ns,
                                  .end_ns = now_ns,
                                  .scope = (uint16_t)app->idx,
                                  .kind = true,
                                  .was_probe = true });
    if (m->trouble == NULL)
      continue;
    m->trouble->of[app->idx].error_ns = time_to_crash_ns(a, app) + 1;
    rn_bitset_add(&m->trouble->crashed, app->idx);
  }
}

void apps_outliers_serves(struct apps *a, const struct attached *app, const struct app_method *m) {
  if (apps_now(a) < m->loops_until_ns)
    rn_admission_try(&a->admission, app->idx,
                     app->given == 0 ? m->loops_until_ns : apps_now(a) + RN_TRIAL_NS);
}

void apps_outliers_first_call(struct apps *a, const struct attached *app) {
  atomic_store(&a->called[app->idx], app->generation);
  if (rn_bitset_has(&a->admission.on_trial, app->idx))
    rn_admission_try(&a->admission, app->idx, apps_now(a) + RN_TRIAL_NS);
}
