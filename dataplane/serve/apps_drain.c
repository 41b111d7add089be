/* dataplane/serve/apps_drain.c: what attachments get while they or their node drain. The rule for
 * both is that of wait/last_resort.h. */
#include "dataplane/serve/apps_priv.h"
#include "rpc/flow/drain.h"

static struct rn_running_call timing_of(const struct app_call *c) {
  return (struct rn_running_call){ c->entry.w.since_ns, c->entry.w.deadline_ns, c->is_stream,
                                   c->entry.w.is_silent };
}

static void add_list(const struct rn_list *calls, struct rn_horizon *h) {
  for (const struct rn_list *n = calls->next; n != calls; n = n->next) {
    const struct app_call *c = RN_LIST_ENTRY(n, struct app_call, node);
    if (c->rpc != NULL)
      rn_horizon_add(h, timing_of(c));
  }
}

/* A drain also waits for the requests that are still arriving. */
static void add_calls_of(const struct attached *app, struct rn_horizon *h) {
  add_list(&app->calls, h);
  add_list(&app->ready, h);
  add_list(&app->coming, h);
  for (const struct rn_list *n = app->owed.next; n != &app->owed; n = n->next)
    rn_horizon_add(h, timing_of(RN_LIST_ENTRY(n, struct app_call, owed.node)));
}

/* ---- the node ---- */

static void add_calls(void *ctx, struct rn_horizon *h) {
  const struct apps *a = ctx;
  RN_BITSET_EACH (i, &a->used)
    add_calls_of(&a->apps[i], h);
}

/* The call after a grant would be refused, so its slot would idle until the grant expires. */
void apps_drain_node(struct apps *a) {
  a->is_draining = true;
  for (uint32_t i = 0; i < a->calls->fresh; i++) {
    struct app_call *c = rn_slab_at(a->calls, i);
    const bool waits = c->entry.state == RN_ENTRY_WAITING || c->entry.state == RN_ENTRY_GRANTED;
    if (waits && apps_can_go_elsewhere(c))
      apps_queue_refuse(a, c, RN_REASON_DRAINING);
  }
}

/* ---- an attachment ---- */

void apps_drain_admit(struct apps *a, const struct attached *app) {
  const bool admits = !app->is_leaving || app->last_resort.is_open || !rn_list_empty(&app->owed);
  rn_admission_open(&a->admission, app->idx, admits && app->state == APP_OPEN && !app->is_stalled);
}

void apps_drain_owe(struct apps *a, struct app_call *c) {
  c->is_owed = true;
  c->owed.by = &a->apps[c->entry.thread];
  c->owed.needed_ns = apps_now(a);
  c->owed.received = rn_call_received(c->rpc);
  rn_list_push_back(&c->owed.by->owed, &c->owed.node);
  apps_drain_admit(a, c->owed.by);
}

void apps_drain_settle(struct apps *a, struct app_call *c) {
  c->is_owed = false;
  rn_list_remove(&c->owed.node);
  apps_drain_admit(a, c->owed.by);
}

bool apps_drain_would_take(const struct app_call *c) {
  return rn_bitset_has(&c->method->wait.leavers, c->owed.by->idx) && apps_mark_fits(c->owed.by, c);
}

static void look(struct apps *a, struct attached *app) {
  const struct rn_horizon_cells cells = { &a->horizons->of[app->idx], sizeof(*a->horizons),
                                          a->env->topo->lcore_count, a->env->lcore_idx };
  struct rn_horizon own = { .drain_ns = app->last_resort.begun_ns };
  add_calls_of(app, &own);
  rn_last_resort_look(&app->last_resort, own, cells, apps_now(a));
  apps_drain_admit(a, app);
  if (app->last_resort.is_open && !rn_timer_is_set(&a->look))
    rn_wheel_set(a->wheel, &a->look, apps_now(a) + RN_DRAIN_LOOK_NS);
}

static void on_look(struct rn_timer *t) {
  struct apps *a = RN_LIST_ENTRY(t, struct apps, look);
  RN_BITSET_EACH (i, &a->used) {
    struct attached *app = &a->apps[i];
    if (app->state == APP_OPEN && app->last_resort.is_open)
      look(a, app);
  }
}

void apps_drain_attached(struct apps *a, struct attached *app, uint64_t left_ns) {
  apps_leave_attached(a, app);
  (void)rn_last_resort_begin(&app->last_resort, left_ns, apps_now(a));
  app->last_resort.is_open &= left_ns != 0;
  if (app->state == APP_OPEN)
    look(a, app);
}

/* A dispatcher may have another worker, and a client with a standby has another node. */
struct rn_bitset apps_drain_last_resorts(void *ctx, const struct rn_entry *e) {
  const struct apps *a = ctx;
  const struct app_call *c = RN_LIST_ENTRY(e, struct app_call, entry);
  struct rn_context x;
  struct rn_bitset admitting = { 0 };
  if (c->is_owed && apps_drain_would_take(c))
    rn_bitset_add(&admitting, c->owed.by->idx);
  if (e->is_claim || (e->no_queue && !e->is_guest))
    return admitting;
  rn_call_context(c->rpc, &x);
  if ((x.has & RN_HAS(STANDBY)) != 0)
    return admitting;
  RN_BITSET_EACH (i, &e->method->leavers) {
    const struct attached *app = &a->apps[i];
    if (apps_mark_fits(app, c) &&
        rn_last_resort_admits(&app->last_resort, timing_of(c), (x.traits & RN_TRAIT_CHILD) != 0,
                              apps_now(a)))
      rn_bitset_add(&admitting, i);
  }
  return admitting;
}

void apps_drain_keep(struct apps *a, struct app_call *c) {
  c->entry.is_guest = true; /* the question is only about such calls */
  if (c->method->wait.threads.count == 0 && apps_drain_last_resorts(a, &c->entry).count == 0)
    c->entry.is_guest = false;
}

void apps_drain_reset(struct apps *a, const struct attached *app) {
  atomic_store(&a->horizons[a->env->lcore_idx].of[app->idx].at_ns, 0);
}

void apps_drain_init(struct apps *a, struct apps_horizons *horizons) {
  a->horizons = horizons;
  rn_timer_init(&a->look, on_look);
  rn_rpc_server_add_holder(a->env->rpc, (struct rn_drain_holder){ add_calls, a });
}
