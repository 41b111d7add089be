/* control/apps/apps_ask.c: the requests of applications, and which application may serve which
 * method. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "attach/annex.h"
#include "control/config/app_names.h"
#include "control/apps/apps_priv.h"
#include "control/config/users.h"
#include "sys/clock.h"
#include "util/err.h"
#include "util/text.h"
#include "wire/describe.h"
#include "wire/rpc.h"

/* ---- answers ---- */

static void say_done(struct rn_app *app, uint32_t number) {
  struct rn_attach_msg m = { .type = RN_ATTACH_DONE, .number = number };
  rn_app_answer(app, &m, NULL, 0);
  rn_app_listen(app, true);
}

/* Refuses a request; the connection goes on. */
__attribute__((format(printf, 3, 4))) static void refuse(struct rn_app *app, uint32_t number,
                                                         const char *fmt, ...) {
  struct rn_attach_msg m = { .type = RN_ATTACH_REFUSED, .number = number };
  char who[RN_APP_WHO_BYTES];
  va_list ap;
  va_start(ap, fmt);
  vsnprintf(m.text, sizeof(m.text), fmt, ap);
  va_end(ap);
  app->apps->node->stats.apps_refused++;
  if (rn_apps_may_log(app->apps))
    rn_info("application %s: refused: %s", rn_app_who(app, who), m.text);
  rn_app_answer(app, &m, NULL, 0);
  rn_app_listen(app, true);
}

/* ---- HELLO ---- */

static void warn_of_cut(struct rn_app *app, uint32_t places) {
  const bool by_key = app->calls == app->apps->node->cfg->apps.open_calls;
  char who[RN_APP_WHO_BYTES];
  if (places > app->calls && rn_apps_may_log(app->apps))
    rn_warn(
        "application %s declares %u calls at once, but each lcore gives a thread at most %u: %s",
        rn_app_who(app, who), places, app->calls,
        by_key ? "raise apps.open_calls" : "upgrade its librpcnet-app");
}

static void on_hello(struct rn_app *app, const struct rn_attach_msg *m) {
  if (m->version_least > RN_ATTACH_VERSION || m->version < RN_ATTACH_VERSION_LEAST) {
    rn_app_end(app, true,
               "its library speaks versions %u to %u with a node, and this node %u: install the "
               "library that belongs to rpcnet " RN_VERSION,
               m->version_least, m->version, RN_ATTACH_VERSION);
    return;
  }
  app->version = m->version < RN_ATTACH_VERSION ? m->version : RN_ATTACH_VERSION;
  snprintf(app->name, sizeof(app->name), "%.*s", (int)sizeof(app->name) - 1, m->text);
  rn_text_mask(app->name, strlen(app->name), '?');
  app->places = m->calls;
  app->drain_ms = m->number;
  app->calls = app->apps->node->cfg->apps.open_calls;
  if (app->version < 3 && app->calls > RN_APP_OLD_CALLS_MAX)
    app->calls = RN_APP_OLD_CALLS_MAX;
  warn_of_cut(app, app->places);
  app->state = RN_APP_WAITING;
  rn_app_listen(app, false);
  if (app->apps->ready)
    rn_app_begin(app);
}

void rn_app_begin(struct rn_app *app) {
  struct rn_apps *a = app->apps;
  a->generation += a->generation == UINT32_MAX ? 2 : 1; /* 0: no application */
  app->generation = a->generation;
  if (app->version < 7 && a->node->topo.lcore_count > RN_ANNEX_FIRST_LCORES) {
    rn_app_end(app, true,
               "this node has %u lcores, and a librpcnet-app before 0.1.3 works with at most %u",
               a->node->topo.lcore_count, RN_ANNEX_FIRST_LCORES);
    return;
  }
  if (rn_app_make_fds(app) != RN_OK) {
    rn_app_end(app, true, "the node has no memory or descriptors left for it");
    return;
  }
  app->state = RN_APP_MAPPING;
  rn_app_send_map(app);
}

static void welcome(struct rn_app *app) {
  struct rn_node *n = app->apps->node;
  struct rn_attach_msg m = { .type = RN_ATTACH_WELCOME,
                             .version = app->version,
                             .number = app->place,
                             .calls = app->calls,
                             .lcore_count = n->topo.lcore_count,
                             .slot_count = RN_APP_SLOTS,
                             .bytes_cap = rn_app_size(app).ring.bytes_cap,
                             .group = app->apps->bells[app->holder]->id,
                             .answer_max = n->cfg->rpc.max_response_bytes };
  char who[RN_APP_WHO_BYTES];
  snprintf(m.text, sizeof(m.text), "%s", n->cfg->node.name);
  app->state = RN_APP_ATTACHED;
  app->since_ns = rn_sys_now_ns();
  n->stats.apps_attached++;
  if (rn_apps_may_log(app->apps))
    rn_info("application %s attached", rn_app_who(app, who));
  close(app->fds[1]); /* the lcores have their own copy */
  app->fds[1] = app->bell;
  app->bell = 0;
  int fds[2 + RN_TOPO_LCORES_MAX];
  rn_app_answer(app, &m, fds, rn_app_list_fds(app, fds));
  rn_app_close_fds(app);
  rn_app_listen(app, true);
}

/* ---- SERVE and FORGET ---- */

static struct rn_app_method *find_number(struct rn_app *app, uint32_t number) {
  for (struct rn_list *n = app->methods.next; n != &app->methods; n = n->next) {
    struct rn_app_method *m = RN_LIST_ENTRY(n, struct rn_app_method, node);
    if (m->number == number)
      return m;
  }
  return NULL;
}

const struct rn_app_method *rn_app_method(const struct rn_app *app, const char *name) {
  for (const struct rn_list *n = app->methods.next; n != &app->methods; n = n->next) {
    const struct rn_app_method *m = RN_LIST_ENTRY(n, const struct rn_app_method, node);
    if (strcmp(m->name, name) == 0)
      return m;
  }
  return NULL;
}

/* Whether name is the describer of a service that has methods of this pattern. */
static bool describes(const char *name, const char *pattern) {
  const size_t len = strlen(name);
  return rn_is_describer(name, len) &&
         strncmp(name, pattern, len - strlen(RN_DESCRIBE_METHOD)) == 0;
}

static bool is_allowed(const struct rn_app *app, const char *name) {
  const struct rn_config_apps *c = &app->apps->node->cfg->apps;
  for (uint32_t i = 0; i < c->allow_count; i++) {
    const struct rn_config_app_rule *r = &c->allow[i];
    for (uint32_t j = 0; app->apps->users[i] == app->uid && j < r->methods_count; j++) {
      if (rn_app_name_fits(r->methods[j], name) || describes(name, r->methods[j]))
        return true;
    }
  }
  return c->allow_count == 0;
}

void rn_app_check_rights(struct rn_app *app) {
  for (const struct rn_list *n = app->methods.next; n != &app->methods; n = n->next) {
    const char *name = RN_LIST_ENTRY(n, const struct rn_app_method, node)->name;
    const char *taken = rn_app_name_taken(app->apps->node->cfg, name);
    if (taken == NULL && is_allowed(app, name))
      continue;
    rn_app_end(app, true, "%.*s %s", 200, name,
               taken != NULL ? taken : "may not be served any more: apps.allow has changed");
    return;
  }
}

/* Another attachment that serves this method, for another user or as another kind. Users that serve
 * different methods of a service share its describer. */
static const struct rn_app *rival(const struct rn_app *app, const struct rn_attach_msg *m) {
  const bool is_shared = rn_is_describer(m->text, strlen(m->text));
  for (uint32_t i = 0; i < RN_ATTACH_APPS_MAX; i++) {
    const struct rn_app *other = app->apps->of[i];
    const struct rn_app_method *same =
        other != NULL && other != app && other->fd >= 0 ? rn_app_method(other, m->text) : NULL;
    if (same != NULL && ((other->uid != app->uid && !is_shared) || same->kind != m->kind))
      return other;
  }
  return NULL;
}

/* True if the application may serve the method; else it has got a refusal. */
static bool may_serve(struct rn_app *app, const struct rn_attach_msg *m) {
  const char *taken = rn_app_name_taken(app->apps->node->cfg, m->text);
  const struct rn_app *other = rival(app, m);
  char who[RN_APP_WHO_BYTES], user[RN_USER_BYTES];
  const int most = 200; /* bytes of the name that are shown; the reason needs room, too */
  if (app->state != RN_APP_ATTACHED)
    refuse(app, m->number, "%.*s: this application has left", most, m->text);
  else if (taken != NULL)
    refuse(app, m->number, "%.*s %s", most, m->text, taken);
  else if (!is_allowed(app, m->text))
    refuse(app, m->number, "%.*s: apps.allow of this node does not let user %s serve it", most,
           m->text, rn_user_name(app->uid, user));
  else if (other != NULL)
    refuse(app, m->number, "%.*s is served %s application %s", most, m->text,
           other->uid != app->uid ? "by" : "as another kind of method by", rn_app_who(other, who));
  else if (rn_app_method(app, m->text) != NULL)
    refuse(app, m->number, "%.*s is served by this application already", most, m->text);
  else
    return true;
  return false;
}

/* True if *out is the method's group; else the application has got a refusal. */
static bool find_group(struct rn_app *app, const struct rn_attach_msg *m,
                       struct rn_app_group *out) {
  const int err = rn_app_group_for(app, m, out);
  if (err == RN_ERR_LIMIT)
    refuse(app, m->number,
           "%.200s: a node has at most %u groups with a concurrency, and one user %u", m->text,
           RN_ATTACH_GROUPS_MAX - 1, RN_APP_USER_GROUPS_MAX);
  else if (err != RN_OK)
    refuse(app, m->number, "%.200s: its concurrency is out of range, or not that of its group",
           m->text);
  else
    warn_of_cut(app, out->places);
  return err == RN_OK;
}

static void on_serve(struct rn_app *app, const struct rn_attach_msg *m) {
  const size_t len = strlen(m->text);
  if (m->number >= RN_ATTACH_METHODS_MAX || m->kind > RN_ATTACH_STREAMING || m->idempotent > 1 ||
      len == 0 || !rn_text_printable(m->text, len) || find_number(app, m->number) != NULL) {
    refuse(app, m->number,
           "this is no method: its name is empty or cannot be printed, or its "
           "number is in use or above %u",
           RN_ATTACH_METHODS_MAX - 1);
    return;
  }
  if (m->kind == RN_ATTACH_STREAMING && len < RN_WIRE_STREAM_NAME_MIN) {
    refuse(app, m->number, "%s: the name of a streaming method has at least %u bytes", m->text,
           RN_WIRE_STREAM_NAME_MIN);
    return;
  }
  struct rn_app_group group;
  if (!may_serve(app, m) || !find_group(app, m, &group))
    return;
  struct rn_app_method *method = malloc(sizeof(*method) + len + 1);
  if (method == NULL) {
    refuse(app, m->number, "%s: the node is out of memory", m->text);
    return;
  }
  method->number = m->number;
  method->group = group;
  method->kind = m->kind;
  method->idempotent = m->idempotent;
  memcpy(method->name, m->text, len + 1);
  rn_list_push_back(&app->methods, &method->node);
  app->method = method;
  rn_app_listen(app, false);
  rn_app_tell(app, RN_MSG_APP_SERVE);
}

static void on_forget(struct rn_app *app, uint32_t number, bool pauses) {
  app->method = find_number(app, number);
  if (app->method == NULL) {
    refuse(app, number, "this application serves no method of number %u", number);
    return;
  }
  app->pauses = pauses;
  rn_app_listen(app, false);
  rn_app_tell(app, RN_MSG_APP_FORGET);
}

static void served(struct rn_app *app) {
  const uint32_t number = app->method->number;
  char who[RN_APP_WHO_BYTES];
  if (app->step_status != RN_OK) { /* some lcores may have added the method */
    app->undo = true;
    rn_app_tell(app, RN_MSG_APP_FORGET);
    return;
  }
  if (rn_log_enabled(RN_LOG_DEBUG))
    rn_debug("application %s serves %s", rn_app_who(app, who), app->method->name);
  rn_apps_remember(app->apps->node, app->method);
  app->method = NULL;
  rn_apps_settle_tags(app->apps);
  rn_apps_settle_offer_soon(app->apps); /* calls may be waiting at directors */
  say_done(app, number);
}

static void forgotten(struct rn_app *app) {
  struct rn_app_method *m = app->method;
  const bool undo = app->undo;
  if (!app->pauses)
    rn_apps_forget(m);
  rn_list_remove(&m->node);
  app->method = NULL;
  app->undo = app->pauses = false;
  if (undo)
    refuse(app, m->number, "%.200s: this node has no room for one more method", m->name);
  else
    say_done(app, m->number);
  free(m);
}

/* ---- either ---- */

void rn_app_step_done(struct rn_app *app) {
  const uint32_t step = app->step;
  app->step = 0;
  if (step == RN_MSG_APP_OPEN && app->step_status == RN_OK)
    welcome(app);
  else if (step == RN_MSG_APP_OPEN)
    rn_app_end(app, true, "an lcore refused it: %s", rn_err_text(app->step_status));
  else if (step == RN_MSG_APP_SERVE)
    served(app);
  else if (step == RN_MSG_APP_FORGET)
    forgotten(app);
  else if (step == RN_MSG_APP_LEAVE)
    say_done(app, 0);
}

void rn_app_asked(struct rn_app *app, const struct rn_attach_msg *m) {
  const bool attached = app->state == RN_APP_ATTACHED || app->state == RN_APP_LEFT;
  if (m->type == RN_ATTACH_HELLO && app->state == RN_APP_NEW) {
    on_hello(app, m);
  } else if (m->type == RN_ATTACH_SERVE && attached) {
    on_serve(app, m);
  } else if (m->type == RN_ATTACH_FORGET && attached) {
    on_forget(app, m->number, m->kind != 0);
  } else if (m->type == RN_ATTACH_LEAVE && app->state == RN_APP_ATTACHED) {
    app->state = RN_APP_LEFT;
    app->last_resort_ms = m->number;
    rn_app_listen(app, false);
    rn_apps_settle_offer(app->apps); /* calls wait until directors know of the last resort */
    rn_app_tell(app, RN_MSG_APP_LEAVE);
  } else {
    rn_app_end(app, true, "it sent a message out of order");
  }
}
