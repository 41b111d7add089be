/* dataplane/serve/apps.c: methods that applications on this machine serve. An application attaches
 * at rpcnet-control, which tells the lcores. Calls and answers go through memory that the
 * application and the lcores have mapped (attach/calls.h). */
#include "dataplane/serve/apps_priv.h"
#include "sys/clock.h"
#include "util/err.h"
#include "util/layout.h"

#include <string.h>

/* After this time a sleeping lcore looks again for room in rings. */
#define AGAIN_NS       UINT64_C(1000000)
#define ENDS_PER_TURN  32u
#define DESCRIBED_ONCE 4u
#define NO_JOB         UINT32_MAX
#define LINGER_CALLS   4u
#define ALWAYS_POLLED  4U /* so few attachments stay in apps.polled */
#define LAST_TURNS     4u /* turns that are enough to empty a full ring */
#define LINGER_NS      2000u
#define BELL_WAIT_NS   50000U
#define ABANDONED_NS   (10 * RN_NS_PER_S) /* a handler has this long to notice a cancellation */

/* ---- to control ---- */

static int say_now(const struct apps *a, const struct apps_say *say) {
  return rn_control_has_room(a->env->control, 1)
             ? rn_control_push(a->env->control, say->type, &say->done, NULL, 0)
             : RN_ERR_AGAIN;
}

/* a->says has room for all answers, because control waits for them before it asks for more. */
void apps_say(struct apps *a, const struct apps_say *say) {
  if (a->says_count == 0 && say_now(a, say) == RN_OK)
    return;
  if (a->says_count < APPS_SAYS)
    a->says[(a->says_first + a->says_count++) % APPS_SAYS] = *say;
}

static void say_on(struct apps *a) {
  while (a->says_count > 0 && say_now(a, &a->says[a->says_first]) == RN_OK) {
    a->says_first = (a->says_first + 1) % APPS_SAYS;
    a->says_count--;
  }
}

static void say_done(struct apps *a, uint32_t app, uint32_t generation, uint32_t number,
                     int status) {
  apps_say(a, &(struct apps_say){ .type = RN_MSG_APP_DONE,
                                  .done = { app, generation, number, status } });
}

static void count_abandoned(const struct apps *a, struct attached *app, uint32_t *by_method) {
  app->has_callerless = false;
  app->abandoned = 0;
  for (const struct rn_list *n = app->calls.next; n != &app->calls; n = n->next) {
    const struct app_call *c = RN_LIST_ENTRY(n, struct app_call, node);
    app->has_callerless |= c->rpc == NULL;
    if (c->rpc == NULL && apps_now(a) - c->detached_ns >= ABANDONED_NS) {
      by_method[c->method->numbers[app->idx]] += 1 + c->entry.extra;
      app->abandoned++;
    }
  }
}

static void describe(struct apps *a, struct attached *app) {
  uint32_t abandoned[RN_ATTACH_METHODS_MAX] = { 0 };
  struct rn_tally_copy times;
  if (app->has_callerless)
    count_abandoned(a, app, abandoned);
  rn_tally_read(&app->times, &times);
  const struct rn_msg_app m = { .job = a->job,
                                .app = app->idx,
                                .generation = app->generation,
                                .in_flight = app->in_flight,
                                .abandoned = app->abandoned,
                                .is_stalled = app->is_stalled,
                                .calls = app->given,
                                .errors = app->errors,
                                .full = app->full,
                                .stalled = app->stalls,
                                .p50_ns = rn_tally_quantile(&times, 0.5),
                                .p99_ns = rn_tally_quantile(&times, 0.99) };
  rn_control_push(a->env->control, RN_MSG_APP, &m, abandoned,
                  m.abandoned > 0 ? sizeof(abandoned) : 0);
}

/* Describes a few attachments to control in each turn. */
static void describe_on(struct apps *a) {
  struct rn_control_ring *control = a->env->control;
  if (a->job_next == NO_JOB)
    return;
  for (uint32_t n = 0; n < DESCRIBED_ONCE && a->job_next < RN_ATTACH_APPS_MAX; a->job_next++) {
    if (!rn_bitset_has(&a->used, a->job_next))
      continue;
    if (!rn_control_has_room(control, 1))
      return;
    describe(a, &a->apps[a->job_next]);
    n++;
  }
  if (a->job_next < RN_ATTACH_APPS_MAX || !rn_control_has_room(control, 1))
    return;
  const struct rn_msg_apps_end m = { .job = a->job,
                                     .waiting = (uint32_t)a->admission.stats.waiting };
  rn_control_push(control, RN_MSG_APPS_END, &m, NULL, 0);
  a->job_next = NO_JOB;
}

/* ---- the end of an attachment ---- */

/* The lcore stops using the attachment's memory. */
static void let_go(struct apps *a, struct attached *app) {
  if (app->state == APP_NONE || !app->has_place)
    return;
  app->reads_up = false;
  app->has_place = false;
  rn_bitset_remove(&a->rings, app->idx);
  rn_app_maps_give(a->maps, a->env->lcore_idx, app->idx);
}

void apps_leave_attached(struct apps *a, struct attached *app) {
  if (app->is_leaving)
    return;
  app->is_leaving = true;
  apps_drain_admit(a, app);
  apps_method_leave(a, app);
}

static bool has_calls(const struct attached *app) {
  return !rn_list_empty(&app->calls) || !rn_list_empty(&app->ready) ||
         !rn_list_empty(&app->coming) || !rn_list_empty(&app->owed);
}

__attribute__((noinline)) void apps_end_attached(struct apps *a, struct attached *app, int status) {
  if (app->state != APP_OPEN)
    return;
  app->state = APP_ENDING;
  rn_bitset_add(&a->polled, app->idx);
  app->status = status;
  while (!rn_list_empty(&app->owed))
    apps_drain_settle(a, RN_LIST_ENTRY(app->owed.next, struct app_call, owed.node));
  apps_drain_admit(a, app);
  apps_method_leave(a, app);
  if (status == RN_ERR_CORRUPT) {
    a->stats.corrupt++;
    app->reads_up = false;
  }
}

/* Ends up to `most` calls of an attachment that is ending. serve() first reads the application's
 * last messages, so answers that it sent before its end still count. True: the attachment is
 * gone. */
static bool end_on(struct apps *a, struct attached *app, uint32_t most) {
  const uint64_t untaken = app->reads_up && app->annex != NULL
                               ? rn_annex_seal(app->annex, a->env->lcore_idx, app->given)
                               : 0; /* the last ones of app->calls */
  for (uint32_t n = 0; n < most && has_calls(app); n++) {
    const struct rn_list *placed = rn_list_empty(&app->ready) ? &app->coming : &app->ready;
    if (!rn_list_empty(&app->calls))
      apps_call_orphan(a, RN_LIST_ENTRY(app->calls.next, struct app_call, node),
                       app->in_flight <= untaken);
    else
      apps_queue_again(a, RN_LIST_ENTRY(placed->next, struct app_call, node));
  }
  if (has_calls(app))
    return false;
  let_go(a, app);
  if (app->is_asked || app->status == RN_ERR_CORRUPT)
    apps_say(a,
             &(struct apps_say){ .type = RN_MSG_APP_CLOSED,
                                 .closed = { app->idx, app->generation, app->status, app->lost } });
  rn_bitset_remove(&a->used, app->idx);
  rn_bitset_remove(&a->polled, app->idx);
  app->state = APP_NONE;
  return true;
}

/* Ends the attachments that a new control process does not know, and does not report their end. */
static void forget_others(struct apps *a, const struct rn_msg *hello) {
  struct rn_bitset known = { 0 };
  if (hello->tail_bytes == sizeof(known.words))
    memcpy(known.words, hello->tail, sizeof(known.words));
  const struct rn_bitset others = rn_bitset_select(&a->used, &known, false);
  RN_BITSET_EACH (i, &others) {
    struct attached *app = &a->apps[i];
    apps_end_attached(a, app, RN_OK);
    app->is_asked = false;
    app->status = RN_OK;
    let_go(a, app);
  }
  a->says_count = 0;
  a->job_next = NO_JOB;
}

/* ---- messages of control ---- */

/* The attachment at this place; NULL: it is not there, or is ending. */
static struct attached *find_open(struct apps *a, uint32_t idx, uint32_t generation) {
  struct attached *app = idx < RN_ATTACH_APPS_MAX ? &a->apps[idx] : NULL;
  return app != NULL && app->state == APP_OPEN && app->generation == generation ? app : NULL;
}

static int attach(struct apps *a, struct attached *app, const struct rn_msg_app_open *m) {
  struct rn_app_region r;
  const uint32_t lcore = a->env->lcore_idx;
  int err = rn_app_maps_take(a->maps, lcore, m->app, m->generation, &r);
  if (err != RN_OK)
    return err;
  memset(app, 0, sizeof(*app));
  err = rn_ring_tx_attach(&app->down, rn_attach_down(r.map, &r.size, lcore), &r.size.ring,
                          rn_attach_schema());
  if (err == RN_OK)
    err = rn_ring_rx_attach(&app->up, rn_attach_up(r.map, &r.size, lcore), &r.size.ring,
                            rn_attach_schema());
  if (err == RN_OK && m->calls == 0)
    err = RN_ERR_INVAL;
  if (err != RN_OK) {
    rn_app_maps_give(a->maps, lcore, m->app);
    return err;
  }
  rn_list_init(&app->calls);
  rn_list_init(&app->due);
  rn_list_init(&app->deferred);
  rn_list_init(&app->ready);
  rn_list_init(&app->coming);
  rn_list_init(&app->owed);
  app->piece = (uint32_t)rn_attach_piece(&r.size);
  app->takes_context = r.version >= 2 && app->piece > RN_ATTACH_CONTEXT_MAX;
  app->annex = rn_annex_of(r.map, &r.size, r.map_bytes);
  apps_room_announce(a, app);
  app->idx = m->app;
  app->generation = m->generation;
  app->attached_ns = apps_now(a);
  app->takes_empty = r.version >= 4;
  app->sends_parts = r.version >= 5;
  app->window.wide = r.version >= 8 ? rn_window_wide(r.size.ring.bytes_cap) : RN_ATTACH_WINDOW;
  app->gives_back = r.version >= 3 && app->takes_context;
  apps_drain_reset(a, app);
  apps_queue_release(a, m->app);
  rn_admission_thread(&a->admission, m->app,
                      (struct rn_thread){ .open_most = m->calls,
                                          .easy = r.size.ring.slot_count / 2,
                                          .slots = m->places });
  app->has_place = true;
  app->reads_up = true;
  app->state = APP_OPEN;
  rn_bitset_add(&a->used, app->idx);
  rn_bitset_add(&a->polled, app->idx);
  return RN_OK;
}

static int take_open(struct apps *a, const struct rn_msg_app_open *m) {
  struct attached *app = m->app < RN_ATTACH_APPS_MAX ? &a->apps[m->app] : NULL;
  int err = app != NULL && app->state != APP_OPEN ? RN_OK : RN_ERR_INVAL;
  if (err == RN_OK && app->state == APP_ENDING) /* left by a control process that is dead */
    end_on(a, app, UINT32_MAX);
  if (err == RN_OK)
    err = attach(a, app, m);
  if (err == RN_OK)
    apps_drain_admit(a, app);
  say_done(a, m->app, m->generation, UINT32_MAX, err);
  return RN_OK;
}

static int take_serve(struct apps *a, const struct rn_msg *msg) {
  const struct rn_msg_app_serve *m = &msg->app_serve;
  const struct attached *app = find_open(a, m->app, m->generation);
  const int err = app != NULL ? apps_method_serve(a, app, msg) : RN_ERR_NOENT;
  say_done(a, m->app, m->generation, m->number, err);
  return RN_OK;
}

static int take_forget(struct apps *a, const struct rn_msg_app_forget *m) {
  const struct attached *app = find_open(a, m->app, m->generation);
  const int err =
      app != NULL ? apps_method_forget(a, app, m->number, m->pauses != 0) : RN_ERR_NOENT;
  say_done(a, m->app, m->generation, m->number, err);
  return RN_OK;
}

/* If the attachment is not there, it has ended by itself, and control was told. */
static int take_leave(struct apps *a, const struct rn_msg_app_leave *m) {
  struct attached *app = find_open(a, m->app, m->generation);
  if (app == NULL)
    return RN_OK;
  apps_drain_attached(a, app, m->last_resort_ms * RN_NS_PER_MS);
  app->says_idle = true;
  rn_bitset_add(&a->polled, app->idx);
  return RN_OK;
}

/* Control waits for an answer to each APP_CLOSE. An attachment that never began, or that has ended
 * by itself, is answered at once. */
static int take_close(struct apps *a, const struct rn_msg_app_close *m) {
  struct attached *app = m->app < RN_ATTACH_APPS_MAX ? &a->apps[m->app] : NULL;
  if (app == NULL || app->state == APP_NONE || app->generation != m->generation) {
    apps_say(a, &(struct apps_say){ .type = RN_MSG_APP_CLOSED,
                                    .closed = { m->app, m->generation, RN_OK, 0 } });
    return RN_OK;
  }
  apps_outliers_crashed(a, app);
  apps_end_attached(a, app, RN_OK);
  app->is_asked = true;
  return RN_OK;
}

static int take_apps(struct apps *a, const struct rn_msg_apps *m) {
  a->job = m->job;
  a->job_next = 0;
  a->polled = a->used; /* once a second, in case one has written unasked */
  describe_on(a);
  return RN_OK;
}

static int take_message(struct apps *a, const struct rn_msg *m) {
  switch (m->type) {
  case RN_MSG_APP_OPEN:
    return take_open(a, &m->app_open);
  case RN_MSG_APP_SERVE:
    return take_serve(a, m);
  case RN_MSG_APP_EXPECT:
    return apps_method_expect(a, m);
  case RN_MSG_APP_FORGET:
    return take_forget(a, &m->app_forget);
  case RN_MSG_APP_LEAVE:
    return take_leave(a, &m->app_leave);
  case RN_MSG_APP_CLOSE:
    return take_close(a, &m->app_close);
  case RN_MSG_APPS:
    return take_apps(a, &m->apps);
  case RN_MSG_CTL_DRAIN:
    apps_drain_node(a);
    return RN_OK;
  default: /* CTL_HELLO */
    forget_others(a, m);
    return RN_OK;
  }
}

/* ---- turns ---- */

/* Leaves those attachments in a->rings that the lcore has woken itself. */
static void ring_bells(struct apps *a) {
  RN_BITSET_EACH (i, &a->rings) {
    const bool must_wake = rn_ring_must_wake(&a->apps[i].down);
    if (must_wake && rn_app_maps_wake(a->maps, i))
      continue;
    a->stats.wakes_relayed += must_wake;
    rn_bitset_remove(&a->rings, i);
  }
}

/* While a stream with a wide window keeps the lcore busy, one wake serves several turns. With
 * lcores.tick, the next turn could be a whole tick away. */
static bool bell_can_wait(const struct apps *a, struct attached *app) {
  const uint64_t now = apps_now(a);
  const uint64_t since = app->window.unrung_ns != 0 ? app->window.unrung_ns : now;
  const bool waits =
      ((app->window.has_moved && apps_is_wide(a, app, &app->window.down)) ||
       (apps_is_wide(a, app, &app->window.up) && rn_quic_tx_pending(a->env->quic))) &&
      now - since < BELL_WAIT_NS && a->env->topo->config.lcores.tick_ns == 0;
  app->window.has_moved = false;
  app->window.unrung_ns = waits ? since : 0;
  return waits;
}

/* The kernel may run an application on the lcore's core as soon as its bell rings. Its answers are
 * then there already, and go with this turn's send. Returns how many messages were read. */
static uint32_t wake_and_read(struct apps *a) {
  uint32_t all = 0;
  struct rn_bitset later = { 0 };
  RN_BITSET_EACH (i, &a->rings) {
    if (!bell_can_wait(a, &a->apps[i]))
      continue;
    rn_bitset_add(&later, i);
    rn_bitset_remove(&a->rings, i);
  }
  ring_bells(a);
  const struct rn_bitset woken = a->rings;
  a->rings = later;
  RN_BITSET_EACH (i, &woken) {
    const uint32_t n = apps_read(a, &a->apps[i]);
    a->env->modules->awaits_process |= n == 0;
    all += n;
  }
  return all;
}

/* Checks whether the application reads what is sent to it. While it stalls, it gets no new
 * calls. */
static void look_if_stalled(struct apps *a, struct attached *app) {
  const uint64_t now = apps_now(a), unread = rn_ring_used(&app->down), read = app->sent - unread;
  if (unread == 0 || read != app->read)
    app->unread_ns = unread == 0 ? 0 : now;
  app->read = read;
  const bool is_stalled = unread > 0 && now - app->unread_ns >= a->env->topo->config.apps.stall_ns;
  if (is_stalled == app->is_stalled)
    return;
  app->is_stalled = is_stalled;
  app->stalls += is_stalled;
  a->stats.stalls += is_stalled;
  apps_drain_admit(a, app);
}

/* Waits for the answers to new calls, if there are few. An application that is awake answers a call
 * within 300 to 1,000 ns: most of that is the transfer between the two cores. If the lcore waits
 * that long, a single packet carries the answer and acknowledges the request. If an application
 * takes longer, the lcore waits for it less and less often. */
static uint32_t linger(struct apps *a, struct attached *app) {
  const uint32_t fresh = app->fresh;
  uint32_t n = 0;
  app->fresh = 0;
  if (rn_ring_sleeps(&app->down)) /* its bell is rung at the end of the turn */
    return 0;
  if (!rn_trial_is_due(&app->linger) || fresh > LINGER_CALLS)
    return 0;
  const uint64_t end_ns = rn_sys_now_ns() + LINGER_NS;
  while (n < fresh && app->reads_up && rn_sys_now_ns() < end_ns)
    n += apps_read(a, app);
  rn_trial_ended(&app->linger, n > 0);
  return n;
}

/* Hundreds of threads may be attached, and most of them have no call of this lcore. */
static void rest_if_idle(struct apps *a, struct attached *app) {
  if (app->state != APP_OPEN || has_calls(app) || app->wants_room || app->says_idle ||
      rn_ring_used(&app->down) > 0)
    return;
  look_if_stalled(a, app);
  rn_bitset_remove(&a->polled, app->idx);
}

static uint32_t serve(struct apps *a, struct attached *app, bool look) {
  uint32_t work = app->reads_up ? apps_read(a, app) : 0;
  if (app->fresh > 0)
    work += linger(a, app);
  if (app->offered > 0 && app->state == APP_OPEN)
    work += apps_room_resume(a, app);
  /* Calls and items take turns at the room in a full ring, because either could fill all of it. */
  if (!rn_list_empty(&app->ready) && app->calls_go_first) {
    const uint32_t given = apps_queue_give_ready(a, app);
    app->calls_go_first = given == 0;
    work += given;
  }
  if (app->state == APP_OPEN && (!rn_list_empty(&app->due) || app->wants_room)) {
    const uint64_t sent = app->sent;
    work += apps_say_due(a, app);
    app->calls_go_first |= app->sent != sent;
  }
  if (!rn_list_empty(&app->ready))
    work += apps_queue_give_ready(a, app);
  /* After LAST_TURNS its ring was read to the end: later messages were written after the attachment
   * ended. */
  if (app->state == APP_ENDING && (work == 0 || !app->reads_up || ++app->last_turns > LAST_TURNS)) {
    end_on(a, app, ENDS_PER_TURN);
    return work + 1;
  }
  if (app->state == APP_OPEN && (look || app->is_stalled))
    look_if_stalled(a, app);
  if (app->says_idle && !has_calls(app) && !app->last_resort.is_open) {
    app->says_idle = false;
    apps_say(a,
             &(struct apps_say){ .type = RN_MSG_APP_IDLE, .idle = { app->idx, app->generation } });
  }
  if (work == 0 && a->used.count > ALWAYS_POLLED)
    rest_if_idle(a, app);
  return work;
}

/* True if something waits for room in a ring, or for an application that stalls. No bell rings when
 * that is over, so the lcore has to look again. */
static bool is_pending(const struct apps *a) {
  if (a->says_count > 0 || a->job_next != NO_JOB || a->admission.is_tight)
    return true;
  RN_BITSET_EACH (i, &a->polled) {
    const struct attached *app = &a->apps[i];
    if (!rn_list_empty(&app->due) || app->wants_room || !rn_list_empty(&app->ready) ||
        (app->is_stalled && a->waiting->used > 0))
      return true;
  }
  return false;
}

static void watch(struct apps *a) {
  rn_modules_watch(a->env->modules, a,
                   a->used.count != 0 || a->says_count > 0 || a->job_next != NO_JOB);
}

static uint32_t turn(void *self) {
  struct apps *a = self;
  const uint64_t look_ns = a->env->topo->config.apps.stall_ns / 8;
  const bool look = look_ns != 0 && apps_now(a) - a->looked_ns >= look_ns; /* apps.stall 0: never */
  uint32_t work = 0;
  if (look)
    a->looked_ns = apps_now(a);
  RN_BITSET_EACH (i, &a->polled)
    work += serve(a, &a->apps[i], look);
  if (work > 0)
    a->env->modules->awaits_process = false;
  if (rn_admission_is_due(&a->admission)) {
    apps_outliers_hear(a);
    work += rn_admission_feed(&a->admission);
  }
  if (a->rings.count != 0)
    work += wake_and_read(a);
  if (a->says_count > 0 || a->job_next != NO_JOB) {
    say_on(a);
    describe_on(a);
  }
  if (a->used.count == 0)
    watch(a);
  return work;
}

/* ---- sleep ---- */

/* Only wakes the lcore; the next turn does the work. */
static void on_again(struct rn_timer *t) { (void)t; }

static void awake(void *self, bool rang) {
  struct apps *a = self;
  RN_BITSET_EACH (i, &a->polled) {
    struct attached *app = &a->apps[i];
    if (app->reads_up)
      rn_ring_awake(&app->up);
  }
  if (rang)
    rn_app_maps_woken(a->maps, a->env->lcore_idx);
}

static int apps_sleep(void *self) {
  struct apps *a = self;
  if (a->rings.count != 0) {
    ring_bells(a);
    a->rings = (struct rn_bitset){ 0 };
  }
  if (!rn_slots_sleep(&a->admission.slots))
    return -1;
  if (is_pending(a) && !rn_timer_is_set(&a->again)) {
    rn_wheel_set(a->wheel, &a->again, apps_now(a) + AGAIN_NS);
    return -1;
  }
  RN_BITSET_EACH (i, &a->polled) {
    struct attached *app = &a->apps[i];
    if (app->state == APP_OPEN &&
        (a->env->modules->naps ? rn_ring_nap(&app->up) : rn_ring_sleep(&app->up)))
      continue;
    awake(self, false);
    return -1;
  }
  return a->maps->wake_fds[a->env->lcore_idx];
}

/* ---- the object ---- */

struct layout {
  size_t calls, waiting, streams, total;
};

static uint32_t call_count(const struct rn_topo *t) {
  return t->config.limits.calls + APPS_CANCELLED;
}

static struct layout layout_of(const struct rn_topo *t) {
  struct layout l;
  size_t at = sizeof(struct apps);
  l.calls = rn_place(&at, rn_slab_footprint(sizeof(struct app_call), call_count(t)));
  l.waiting = rn_place(&at, rn_share_footprint(t->config.limits.connections));
  l.streams =
      rn_place(&at, (size_t)RN_ATTACH_APPS_MAX * t->config.limits.connections * sizeof(uint32_t));
  l.total = rn_round64(at);
  return l;
}

static size_t log_at(const struct rn_topo *t) {
  return rn_round64(sizeof(struct rn_app_maps)) +
         rn_round64(apps_queue_shared_bytes(t->lcore_count));
}

static size_t horizons_at(const struct rn_topo *t) {
  return log_at(t) + sizeof(struct rn_outcome_log);
}

static size_t called_at(const struct rn_topo *t) {
  return horizons_at(t) + t->lcore_count * sizeof(struct apps_horizons);
}

static size_t shared_bytes(const struct rn_topo *t) {
  return called_at(t) + RN_ATTACH_APPS_MAX * sizeof(_Atomic uint32_t);
}

static size_t footprint(const struct rn_topo *t) { return layout_of(t).total; }

static int init(void *self, const struct rn_module_env *env, void *shared) {
  const struct rn_config *cfg = &env->topo->config;
  struct apps *a = self;
  const struct layout l = layout_of(env->topo);
  a->env = env;
  a->maps = shared;
  a->wheel = rn_quic_wheel(env->quic);
  a->job_next = NO_JOB;
  rn_timer_init(&a->again, on_again);
  apps_methods_init(a);
  rn_outcomes_init(&a->outcomes, (void *)((uint8_t *)shared + log_at(env->topo)),
                   env->topo->lcore_count, env->lcore_idx);
  a->called = (void *)((uint8_t *)shared + called_at(env->topo));
  const struct rn_share_config share = { .total = cfg->apps.waiting,
                                         .holders = cfg->limits.connections };
  rn_share_init((uint8_t *)self + l.waiting, &share, &a->waiting);
  a->streams = (uint32_t *)(void *)((uint8_t *)self + l.streams);
  apps_drain_init(a, (void *)((uint8_t *)shared + horizons_at(env->topo)));
  apps_queue_init(a, (uint8_t *)shared + rn_round64(sizeof(struct rn_app_maps)));
  return rn_slab_init((uint8_t *)self + l.calls, sizeof(struct app_call), call_count(env->topo),
                      &a->calls);
}

static int descriptor(const struct rn_topo *t) { return rn_app_maps_channel(t->lcore_count); }

/* The thread that maps the memory of applications. */
static int start(void *shared, const struct rn_topo *t, int fd) {
  int32_t cpus[RN_TOPO_LCORES_MAX];
  for (uint32_t i = 0; i < t->lcore_count; i++)
    cpus[i] = t->lcores[i].cpu;
  return rn_app_maps_start(shared, t->lcore_count, cpus, fd);
}

static int message(void *self, const struct rn_msg *m) {
  int err = take_message(self, m);
  watch(self);
  return err;
}

static void configure(void *self, const struct rn_module_env *env) {
  struct apps *a = self;
  a->admission.batch = env->topo->config.apps.batch;
  a->admission.is_adaptive = env->topo->config.apps.adaptive_limit;
  apps_methods_configure(a);
}

static void publish(void *self, struct rn_lcore_stats *out) {
  struct apps *a = self;
  a->stats.attached = a->used.count;
  apps_queue_publish(a, out);
  a->stats.in_flight = a->stats.abandoned = 0;
  RN_BITSET_EACH (i, &a->used) {
    a->stats.in_flight += a->apps[i].in_flight;
    a->stats.abandoned += a->apps[i].abandoned;
  }
  out->apps = a->stats;
}

const struct rn_module rn_module_apps = {
  .name = "applications",
  .shared_bytes = shared_bytes,
  .footprint = footprint,
  .init = init,
  .descriptor = descriptor,
  .start = start,
  .messages = RN_MODULE_WANTS(APP_OPEN) | RN_MODULE_WANTS(APP_SERVE) | RN_MODULE_WANTS(APP_FORGET) |
              RN_MODULE_WANTS(APP_LEAVE) | RN_MODULE_WANTS(APP_CLOSE) | RN_MODULE_WANTS(APPS) |
              RN_MODULE_WANTS(APP_EXPECT) | RN_MODULE_WANTS(CTL_HELLO) | RN_MODULE_WANTS(CTL_DRAIN),
  .message = message,
  .configure = configure,
  .publish = publish,
  .turn = turn,
  .sleep = apps_sleep,
  .awake = awake,
  .calls = &rn_app_maps_calls,
};
