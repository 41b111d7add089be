/* control/apps/apps_parcel.c: attachments that go from one control process to the next (parcel.h).
 * The lcores and the applications notice nothing. Requests of applications wait in their
 * sockets. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "control/apps/apps_priv.h"
#include "control/node/parcel.h"
#include "sys/channel.h"
#include "sys/clock.h"
#include "util/err.h"

/* The pause before a parcel, in multiples of the time that the last one took. Applications that
 * change their methods all the time thus cannot keep control busy. */
#define PAUSE_FACTOR 8u

/* ---- the old process ---- */

/* True if no lcore owes an answer about it. APP_LEAVE may take long, and can be repeated. */
static bool is_settled(const struct rn_app *app) {
  return app->step == 0 || app->step == RN_MSG_APP_LEAVE;
}

static bool is_attached(const struct rn_app *app) {
  return app != NULL && (app->state == RN_APP_ATTACHED || app->state == RN_APP_LEFT);
}

bool rn_apps_pause(struct rn_node *n) {
  struct rn_apps *a = n->apps;
  bool settled = true;
  a->paused = true;
  uv_poll_stop(&a->listener);
  for (uint32_t i = 0; i < RN_ATTACH_APPS_MAX; i++) {
    if (a->of[i] != NULL)
      rn_app_listen(a->of[i], false);
    settled &= !is_attached(a->of[i]) || is_settled(a->of[i]);
  }
  return settled;
}

static void pack_app(const struct rn_app *app, yyjson_mut_doc *doc, yyjson_mut_val *o) {
  yyjson_mut_obj_add_uint(doc, o, "place", app->place);
  yyjson_mut_obj_add_uint(doc, o, "generation", app->generation);
  yyjson_mut_obj_add_int(doc, o, "revision", rn_parcel_revision(app->fd));
  yyjson_mut_obj_add_str(doc, o, "name", app->name);
  yyjson_mut_obj_add_uint(doc, o, "since_ns", app->since_ns);
  yyjson_mut_obj_add_uint(doc, o, "calls", app->use.calls);
  yyjson_mut_obj_add_uint(doc, o, "stalled", app->use.stalled);
  yyjson_mut_obj_add_uint(doc, o, "places", app->places);
  yyjson_mut_obj_add_uint(doc, o, "open_calls", app->calls);
  yyjson_mut_obj_add_uint(doc, o, "drain_ms", app->drain_ms);
  yyjson_mut_obj_add_uint(doc, o, "last_resort_ms", app->last_resort_ms);
  yyjson_mut_obj_add_bool(doc, o, "left", app->state == RN_APP_LEFT);
  yyjson_mut_obj_add_bool(doc, o, "waits", app->step == RN_MSG_APP_LEAVE);
  yyjson_mut_val *methods = yyjson_mut_obj_add_arr(doc, o, "methods");
  for (const struct rn_list *n = app->methods.next; n != &app->methods; n = n->next) {
    const struct rn_app_method *m = RN_LIST_ENTRY(n, const struct rn_app_method, node);
    if (m == app->method && (app->step == RN_MSG_APP_SERVE || app->undo))
      continue; /* its SERVE is still in the socket */
    yyjson_mut_val *method = yyjson_mut_arr_add_obj(doc, methods);
    yyjson_mut_obj_add_uint(doc, method, "number", m->number);
    yyjson_mut_obj_add_uint(doc, method, "kind", m->kind);
    yyjson_mut_obj_add_uint(doc, method, "idempotent", m->idempotent);
    yyjson_mut_obj_add_uint(doc, method, "group_key", m->group.key);
    yyjson_mut_obj_add_uint(doc, method, "group", m->group.number);
    yyjson_mut_obj_add_uint(doc, method, "places", m->group.places);
    yyjson_mut_obj_add_str(doc, method, "name", m->name);
  }
}

void rn_apps_pack(const struct rn_node *n, struct rn_packing *p) {
  const struct rn_apps *a = n->apps;
  yyjson_mut_doc *doc = p->doc;
  yyjson_mut_val *o = yyjson_mut_obj_add_obj(doc, p->root, "apps");
  yyjson_mut_val *attached = yyjson_mut_obj_add_arr(doc, o, "attached");
  yyjson_mut_obj_add_bool(doc, o, "tagged", a->tagged && a->paused); /* a crash loses the tags */
  yyjson_mut_obj_add_uint(doc, o, "served_ns", a->served_ns);
  yyjson_mut_obj_add_uint(doc, o, "counted_ns", a->counted_ns);
  yyjson_mut_obj_add_uint(doc, o, "last_group", a->last_group);
  for (uint32_t i = 0; i < RN_ATTACH_APPS_MAX; i++) {
    if (!is_attached(a->of[i]))
      continue;
    pack_app(a->of[i], doc, yyjson_mut_arr_add_obj(doc, attached));
    p->app_fds[p->app_count++] = a->of[i]->fd;
  }
}

/* ---- for the case of a crash ---- */

static void on_deposit(uv_timer_t *t) {
  struct rn_apps *a = t->data;
  const struct rn_parent_msg m = { .type = RN_PARENT_PARCEL };
  const uint64_t begun_ns = rn_sys_now_ns();
  int fds[RN_PARENT_PARCEL_FDS] = { -1, -1 };
  size_t count = 0;
  if (!a->ready || a->paused) /* rpcnetd has no data plane, or gets the parcel of an upgrade */
    return;
  for (uint32_t i = 0; i < RN_ATTACH_APPS_MAX; i++) {
    if (is_attached(a->of[i]))
      count = RN_PARENT_PARCEL_FDS;
  }
  if (count > 0 && rn_parcel_pack_only(a->node, rn_apps_pack, fds) != RN_OK)
    return;
  a->deposit_is_due = rn_sys_send(a->node->channel, &m, sizeof(m), fds, count) != RN_OK;
  while (count > 0)
    close(fds[--count]);
  a->deposit_ns = rn_sys_now_ns() - begun_ns;
}

void rn_apps_deposit(struct rn_apps *a) {
  a->deposit_is_due = true;
  if (!uv_is_active((uv_handle_t *)&a->deposit))
    uv_timer_start(&a->deposit, on_deposit, PAUSE_FACTOR * a->deposit_ns / RN_NS_PER_MS, 0);
}

/* ---- the new process ---- */

static uint64_t uint_in(yyjson_val *o, const char *key) {
  return yyjson_get_uint(yyjson_obj_get(o, key));
}

static const char *name_in(yyjson_val *o) {
  const char *name = yyjson_get_str(yyjson_obj_get(o, "name"));
  return name != NULL ? name : "";
}

static bool unpack_methods(struct rn_app *app, yyjson_val *methods) {
  yyjson_val *o;
  size_t i, count;
  yyjson_arr_foreach(methods, i, count, o) {
    const size_t len = strlen(name_in(o));
    struct rn_app_method *m = len < RN_ATTACH_TEXT_BYTES ? malloc(sizeof(*m) + len + 1) : NULL;
    if (m == NULL)
      return false;
    m->number = (uint32_t)(uint_in(o, "number") % RN_ATTACH_METHODS_MAX);
    m->kind = (uint16_t)uint_in(o, "kind");
    m->idempotent = (uint16_t)uint_in(o, "idempotent");
    m->group = (struct rn_app_group){ .key = uint_in(o, "group_key"),
                                      .number = (uint32_t)uint_in(o, "group"),
                                      .places = (uint32_t)uint_in(o, "places") };
    memcpy(m->name, name_in(o), len + 1);
    rn_list_push_back(&app->methods, &m->node);
  }
  return true;
}

static void unpack_app(struct rn_apps *a, yyjson_val *o, int fd) {
  struct rn_app *app = rn_app_inherit(a, (uint32_t)uint_in(o, "place"), fd);
  app->generation = (uint32_t)uint_in(o, "generation");
  app->state = yyjson_get_bool(yyjson_obj_get(o, "left")) ? RN_APP_LEFT : RN_APP_ATTACHED;
  app->open_on = rn_apps_all_lcores(a);
  app->since_ns = uint_in(o, "since_ns");
  app->use.calls = uint_in(o, "calls");
  app->use.stalled = uint_in(o, "stalled");
  app->places = (uint32_t)uint_in(o, "places");
  app->calls = (uint32_t)uint_in(o, "open_calls");
  app->drain_ms = (uint32_t)uint_in(o, "drain_ms");
  app->last_resort_ms = (uint32_t)uint_in(o, "last_resort_ms");
  snprintf(app->name, sizeof(app->name), "%s", name_in(o));
  if (!rn_app_set_up(app) || !unpack_methods(app, yyjson_obj_get(o, "methods"))) {
    rn_app_end(app, true, "the node has no memory or descriptors left for it");
  } else if (yyjson_get_bool(yyjson_obj_get(o, "waits"))) {
    rn_app_listen(app, false);
    rn_app_tell(app, RN_MSG_APP_LEAVE);
  }
}

void rn_apps_unpack_tags(struct rn_apps *a) {
  yyjson_val *o = rn_parcel_get(&a->node->parcel, "/apps");
  a->tagged = yyjson_get_bool(yyjson_obj_get(o, "tagged"));
  a->served_ns = uint_in(o, "served_ns");
  a->counted_ns = uint_in(o, "counted_ns");
  a->last_group = (uint32_t)uint_in(o, "last_group");
}

void rn_apps_unpack(struct rn_apps *a) {
  struct rn_parcel *p = &a->node->parcel;
  yyjson_val *attached = rn_parcel_get(p, "/apps/attached");
  for (size_t i = 0; i < p->app_count; i++) {
    yyjson_val *o = yyjson_arr_get(attached, i);
    if (rn_bitset_has(&p->places, (uint32_t)uint_in(o, "place")))
      unpack_app(a, o, p->app_fds[i]);
    else
      rn_parcel_hang_up(p->app_fds[i]);
  }
  if (a->node->adopted) /* replaces the parcel of the last process */
    rn_apps_deposit(a);
  p->app_count = 0;
  p->places = (struct rn_bitset){ 0 };
}
