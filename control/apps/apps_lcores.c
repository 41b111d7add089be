/* control/apps/apps_lcores.c: messages about applications, to and from the data plane. Nothing is
 * lost when a ring or the channel is full: the state of each attachment says what is still to be
 * sent, and it is sent later. */
#include <stdlib.h>
#include <string.h>

#include "control/apps/apps_priv.h"
#include "sys/channel.h"
#include "sys/clock.h"
#include "util/err.h"

#define RETRY_MS 2u
#define JOB_NS   (5 * RN_NS_PER_S) /* longest wait for the answers to APPS */

uint64_t rn_apps_all_lcores(const struct rn_apps *a) {
  return UINT64_MAX >> (64 - a->node->topo.lcore_count);
}

/* ---- to the lcores ---- */

static int tell_one(const struct rn_app *app, uint32_t lcore_idx) {
  struct rn_node *n = app->apps->node;
  const struct rn_app_method *m = app->method;
  const uint32_t place = app->place, generation = app->generation;
  const struct rn_msg_app_close who = { place, generation };
  switch (app->step) {
  case RN_MSG_APP_OPEN: {
    const struct rn_msg_app_open open = { place, generation, app->calls, app->places };
    return rn_node_push(n, lcore_idx, RN_MSG_APP_OPEN, &open, NULL, 0);
  }
  case RN_MSG_APP_SERVE: {
    const struct rn_msg_app_serve serve = { place,         generation,      m->number,      m->kind,
                                            m->idempotent, m->group.number, m->group.places };
    return rn_node_push(n, lcore_idx, RN_MSG_APP_SERVE, &serve, m->name, strlen(m->name));
  }
  case RN_MSG_APP_FORGET: {
    const struct rn_msg_app_forget forget = { place, generation, m->number, app->pauses };
    return rn_node_push(n, lcore_idx, RN_MSG_APP_FORGET, &forget, NULL, 0);
  }
  case RN_MSG_APP_LEAVE: {
    const struct rn_msg_app_leave leave = { place, generation, app->last_resort_ms };
    return rn_node_push(n, lcore_idx, RN_MSG_APP_LEAVE, &leave, NULL, 0);
  }
  default:
    return rn_node_push(n, lcore_idx, (enum rn_msg_type)app->step, &who, NULL, 0);
  }
}

static void tell_rest(struct rn_app *app) {
  for (uint32_t i = 0; i < app->apps->node->topo.lcore_count; i++) {
    const uint64_t bit = UINT64_C(1) << i;
    if ((app->untold & bit) == 0 || tell_one(app, i) != RN_OK)
      continue;
    app->untold &= ~bit;
    if (app->step == RN_MSG_APP_OPEN)
      app->open_on |= bit;
  }
}

static void on_retry(uv_timer_t *t);

static void retry_later(struct rn_apps *a) {
  if (!uv_is_active((uv_handle_t *)&a->retry))
    uv_timer_start(&a->retry, on_retry, RETRY_MS, 0);
}

static void on_retry(uv_timer_t *t) {
  struct rn_apps *a = t->data;
  for (uint32_t i = 0; a->ready && i < RN_ATTACH_APPS_MAX; i++) {
    struct rn_app *app = a->of[i];
    if (app != NULL && app->unsent)
      rn_app_send_map(app);
    if (app == NULL || app->untold == 0)
      continue;
    tell_rest(app);
    if (app->untold != 0)
      retry_later(a);
  }
  for (uint32_t i = 0; i < a->node->topo.lcore_count; i++)
    rn_node_wake(a->node, i);
}

void rn_app_tell(struct rn_app *app, enum rn_msg_type type) {
  app->step = type;
  app->step_status = RN_OK;
  app->untold = type == RN_MSG_APP_CLOSE ? app->open_on : rn_apps_all_lcores(app->apps);
  app->unanswered = app->untold;
  tell_rest(app);
  /* One wake-up of each lcore serves all threads that have asked in this turn of the loop. */
  uv_timer_start(&app->apps->retry, on_retry, 0, 0);
}

bool rn_apps_ask_lcores(struct rn_apps *a) {
  const uint64_t now_ns = rn_sys_now_ns();
  const struct rn_msg_apps m = { .job = a->job + 1 };
  if (a->job_lcores != 0 && now_ns - a->job_ns < JOB_NS)
    return false;
  a->job = m.job;
  a->job_ns = now_ns;
  a->job_lcores = rn_apps_all_lcores(a);
  a->next_waiting = 0;
  for (uint32_t i = 0; i < RN_ATTACH_APPS_MAX; i++) {
    if (a->of[i] != NULL)
      a->of[i]->next = (struct rn_app_use){ 0 };
  }
  for (uint32_t i = 0; i < a->node->topo.lcore_count; i++) {
    if (rn_node_try(a->node, i, RN_MSG_APPS, &m, NULL, 0) != RN_OK) {
      a->job_lcores = 0; /* rn_apps_second tries again */
      return false;
    }
  }
  return true;
}

/* ---- the channel ---- */

void rn_app_send_map(struct rn_app *app) {
  struct rn_apps *a = app->apps;
  const bool map = app->state == RN_APP_MAPPING;
  const struct rn_attach_map m = { .type = map ? RN_ATTACH_MAP : RN_ATTACH_UNMAP,
                                   .app = app->place,
                                   .generation = app->generation,
                                   .version = app->version,
                                   .size = rn_app_size(app),
                                   .bells = map ? a->bells[app->holder]->id : 0 };
  int fds[2 + RN_TOPO_LCORES_MAX];
  int err = rn_sys_send(a->node->apps_fd, &m, sizeof(m), fds, map ? rn_app_list_fds(app, fds) : 0);
  app->unsent = err == RN_ERR_AGAIN;
  if (app->unsent)
    retry_later(a);
  if (err == RN_OK || err == RN_ERR_AGAIN || !map)
    return;
  app->state = RN_APP_NEW; /* the data plane does not know it */
  rn_app_end(app, true, "the data plane cannot be given its memory: %s", rn_err_text(err));
}

void rn_app_unmap(struct rn_app *app) {
  app->state = RN_APP_UNMAPPING;
  app->step = 0;
  app->untold = app->unanswered = 0;
  rn_app_send_map(app);
}

static void on_mapped(struct rn_app *app, int status) {
  if (app->fd < 0) {
    if (status == RN_OK)
      rn_app_unmap(app);
    else
      rn_app_release(app);
    return;
  }
  if (status != RN_OK) {
    app->state = RN_APP_NEW; /* the data plane does not know it */
    rn_app_end(app, true, "the data plane cannot map its memory: %s", rn_err_text(status));
    return;
  }
  app->state = RN_APP_OPENING;
  rn_app_tell(app, RN_MSG_APP_OPEN);
}

static struct rn_app *find_app(const struct rn_apps *a, uint32_t place, uint32_t generation) {
  struct rn_app *app = place < RN_ATTACH_APPS_MAX ? a->of[place] : NULL;
  return app != NULL && app->generation == generation ? app : NULL;
}

static void on_channel(uv_poll_t *h, int status, int events) {
  struct rn_apps *a = h->data;
  struct rn_attach_map m;
  size_t len = 0, no_fds = 0;
  (void)events;
  int err =
      status == 0 ? rn_sys_recv(a->node->apps_fd, &m, sizeof(m), &len, NULL, &no_fds) : RN_ERR_SYS;
  if (err == RN_ERR_AGAIN)
    return;
  if (err == RN_ERR_CLOSED || err == RN_ERR_SYS) { /* rpcnetd will say that the data plane ended */
    uv_poll_stop(h);
    return;
  }
  struct rn_app *app = err == RN_OK && len == sizeof(m) ? find_app(a, m.app, m.generation) : NULL;
  if (app == NULL) /* for an earlier control process, or invalid */
    return;
  if (m.type == RN_ATTACH_MAPPED && app->state == RN_APP_MAPPING)
    on_mapped(app, m.status);
  else if (m.type == RN_ATTACH_UNMAPPED && app->state == RN_APP_UNMAPPING)
    rn_app_release(app);
  else
    a->node->stats.ring_corrupt++;
}

static bool open_channel(struct rn_apps *a) {
  uv_poll_t *h = calloc(1, sizeof(*h));
  if (h == NULL || uv_poll_init(a->loop, h, a->node->apps_fd) != 0) {
    free(h);
    return false;
  }
  h->data = a;
  a->channel = h;
  (void)uv_poll_start(h, UV_READABLE, on_channel); /* fails for bad arguments only */
  return true;
}

static void let_in(struct rn_apps *a) {
  a->ready = true;
  rn_apps_unpack(a);
  for (uint32_t i = 0; i < RN_ATTACH_APPS_MAX; i++) {
    if (a->of[i] != NULL && a->of[i]->state == RN_APP_WAITING)
      rn_app_begin(a->of[i]);
  }
}

/* Keeps apps.tags if applications served methods before this process began. They will attach again,
 * and directors should go on choosing this node until then. */
static void keep_tags(struct rn_apps *a) {
  for (uint32_t i = 0; i < a->node->topo.lcore_count; i++) {
    if (a->node->lcores[i].stats.apps.methods > 0)
      a->served_ns = rn_sys_now_ns();
  }
  rn_apps_settle_tags(a);
}

/* A data plane that is older than this process may still have attachments. Each lcore ends those
 * that are not in the parcel when it reads our CTL_HELLO. An lcore that has answered APPS has read
 * CTL_HELLO. So when all have answered, the memory of those attachments can be given back. */
void rn_apps_serving(struct rn_node *n) {
  struct rn_apps *a = n->apps;
  if (a == NULL || a->ready || a->node->state != RN_NODE_SERVING || a->node->apps_fd < 0)
    return;
  if (a->channel == NULL && !open_channel(a))
    return; /* rn_apps_second tries again */
  if (!a->node->adopted) {
    let_in(a);
    return;
  }
  keep_tags(a);
  (void)rn_apps_ask_lcores(a);
}

static void on_taken_over(struct rn_apps *a) {
  const struct rn_attach_map m = { .type = RN_ATTACH_UNMAP_ALL };
  if (rn_sys_send(a->node->apps_fd, &m, sizeof(m), NULL, 0) == RN_OK)
    let_in(a); /* else rn_apps_second begins again */
}

/* ---- from the lcores ---- */

static void on_done(struct rn_app *app, uint64_t bit, const struct rn_msg_app_done *m) {
  const bool about_method = app->step == RN_MSG_APP_SERVE || app->step == RN_MSG_APP_FORGET;
  const uint32_t number = about_method ? app->method->number : RN_APP_OPENED;
  if ((!about_method && app->step != RN_MSG_APP_OPEN) || m->number != number ||
      (app->unanswered & ~app->untold & bit) == 0)
    return; /* the step was given up meanwhile */
  app->unanswered &= ~bit;
  if (m->status != RN_OK)
    app->step_status = m->status;
  if (m->status != RN_OK && app->step == RN_MSG_APP_OPEN)
    app->open_on &= ~bit;
  if (app->unanswered == 0)
    rn_app_step_done(app);
}

static void on_idle(struct rn_app *app, uint64_t bit) {
  if (app->step != RN_MSG_APP_LEAVE || (app->unanswered & ~app->untold & bit) == 0)
    return;
  app->unanswered &= ~bit;
  if (app->unanswered == 0)
    rn_app_step_done(app);
}

static void on_app_closed(struct rn_app *app, uint64_t bit, const struct rn_msg_app_closed *m) {
  struct rn_apps *a = app->apps;
  if ((app->open_on & bit) == 0)
    return;
  app->open_on &= ~bit;
  a->node->stats.apps_faulty += m->status == RN_ERR_CORRUPT;
  if (app->fd >= 0)
    rn_app_end(app, true, "%s",
               m->status == RN_ERR_CORRUPT ? "it sent invalid data to the node"
                                           : rn_err_text(m->status));
  else if (app->state == RN_APP_CLOSING && app->open_on == 0)
    rn_app_unmap(app);
  if (app->ended != 0 && a->ended_count - app->ended < RN_APPS_ENDED_MAX)
    a->ended[(app->ended - 1) % RN_APPS_ENDED_MAX].failed += m->calls;
}

static void on_apps_end(struct rn_apps *a, uint64_t bit, const struct rn_msg_apps_end *m) {
  if (m->job != a->job || (a->job_lcores & bit) == 0)
    return;
  a->next_waiting += m->waiting;
  a->job_lcores &= ~bit;
  if (a->job_lcores != 0)
    return;
  if (a->ready)
    rn_apps_counted(a);
  else
    on_taken_over(a);
}

void rn_apps_on_message(struct rn_node *n, uint32_t lcore_idx, const struct rn_msg *m) {
  struct rn_apps *a = n->apps;
  const uint64_t bit = UINT64_C(1) << lcore_idx;
  struct rn_app *app;
  if (a == NULL)
    return;
  if (m->type == RN_MSG_APP)
    rn_apps_on_app(a, m);
  else if (m->type == RN_MSG_APPS_END)
    on_apps_end(a, bit, &m->apps_end);
  else if (m->type == RN_MSG_APP_DONE &&
           (app = find_app(a, m->app_done.app, m->app_done.generation)) != NULL)
    on_done(app, bit, &m->app_done);
  else if (m->type == RN_MSG_APP_IDLE &&
           (app = find_app(a, m->app_idle.app, m->app_idle.generation)) != NULL)
    on_idle(app, bit);
  else if (m->type == RN_MSG_APP_CLOSED &&
           (app = find_app(a, m->app_closed.app, m->app_closed.generation)) != NULL)
    on_app_closed(app, bit, &m->app_closed);
}
