/* dataplane/serve/apps_method.c: which methods the applications serve, and which application gets a
 * call. */
#include "dataplane/serve/apps_priv.h"
#include "util/err.h"
#include "util/hash.h"
#include "util/text.h"
#include "wire/describe.h"
#include "wire/rpc.h"

#include <string.h>
#include <sys/param.h>

#define ENDS_PER_TURN 32u
#define UNSERVED_MOST 256u /* then a new method takes the place of one that is gone */
#define HEALTH_PREFIX "grpc.health.v1.Health."

static_assert(RN_ATTACH_METHODS_MAX < APPS_NUMBER_NONE, "app_method.numbers holds each");

static void on_gone(struct rn_timer *t);

void apps_methods_init(struct apps *a) {
  rn_list_init(&a->methods);
  rn_list_init(&a->free_methods);
}

static bool has_free_method(struct apps *a) {
  if (rn_list_empty(&a->free_methods) && a->methods_touched < APPS_METHODS)
    rn_list_push_back(&a->free_methods, &a->all_methods[a->methods_touched++].node);
  return !rn_list_empty(&a->free_methods);
}

/* ---- life ---- */

static struct app_method *find(const struct apps *a, enum rn_handler_kind kind, const char *name) {
  for (const struct rn_list *n = a->methods.next; n != &a->methods; n = n->next) {
    struct app_method *m = RN_LIST_ENTRY(n, struct app_method, node);
    if (m->state != METHOD_UNKNOWN && m->handler.kind == kind && strcmp(m->name, name) == 0)
      return m;
  }
  return NULL;
}

/* Applies the configuration's limits for the method. */
static void limit(struct app_method *m) {
  const struct rn_config_rpc *r = &m->apps->env->topo->config.rpc;
  struct rn_config_method own = { 0 };
  for (uint32_t i = 0; i < r->methods_count; i++) {
    if (strcmp(r->methods[i].name, m->name) == 0)
      own = r->methods[i];
  }
  rn_rpc_server_limit(m->apps->env->rpc, m->name, own.request_timeout_ns, own.max_request_bytes);
}

void apps_methods_configure(struct apps *a) {
  for (struct rn_list *n = a->methods.next; n != &a->methods; n = n->next) {
    struct app_method *m = RN_LIST_ENTRY(n, struct app_method, node);
    if (m->state != METHOD_UNKNOWN)
      limit(m);
  }
}

static void set_state(struct app_method *m, enum app_method_state state) {
  struct apps *a = m->apps;
  if (state == METHOD_UNKNOWN && m->state != METHOD_UNKNOWN)
    rn_rpc_server_remove(a->env->rpc, &m->handler);
  a->stats.methods -= m->state == METHOD_SERVED;
  a->stats.methods += state == METHOD_SERVED;
  m->state = (uint8_t)state;
}

static int make(struct apps *a, enum rn_handler_kind kind, const char *name,
                struct app_method **out) {
  if (!has_free_method(a))
    return RN_ERR_LIMIT;
  struct app_method *m = RN_LIST_ENTRY(a->free_methods.next, struct app_method, node);
  struct rn_list node = m->node; /* stays in free_methods until the server has accepted m */
  *m = (struct app_method){ .handler = kind == RN_HANDLER_UNARY ? apps_unary : apps_streaming,
                            .apps = a,
                            .node = node };
  memcpy(m->name, name, strlen(name) + 1);
  m->handler.name = m->name;
  if (kind == RN_HANDLER_UNARY && rn_is_describer(name, strlen(name)))
    m->handler.request = apps_describe;
  int err = rn_rpc_server_add(a->env->rpc, &m->handler);
  if (err != RN_OK)
    return err;
  set_state(m, METHOD_SERVED);
  rn_list_remove(&m->node);
  rn_list_push_back(&a->methods, &m->node);
  rn_wait_method_init(&m->wait, &a->admission);
  m->wait.name_hash = (uint32_t)rn_siphash((const uint8_t[16]){ 0 }, name, strlen(name));
  rn_timer_init(&m->gone, on_gone);
  limit(m);
  *out = m;
  return RN_OK;
}

/* Frees m if nothing uses it. The memory is reused only when control asks for another method, so
 * never while a call of m is being handled. */
static void free_if_unused(struct app_method *m) {
  if (m->state != METHOD_UNKNOWN || m->calls > 0)
    return;
  rn_wheel_cancel(m->apps->wheel, &m->gone);
  apps_outliers_forget(m);
  rn_list_remove(&m->node);
  rn_list_push_back(&m->apps->free_methods, &m->node);
}

void apps_method_release(struct app_method *m) {
  if (--m->calls == 0)
    free_if_unused(m);
}

/* Calls that wait for the method get an error, a few at a time. */
static void end_method(struct app_method *m, enum app_method_state state) {
  struct apps *a = m->apps;
  set_state(m, state);
  if (state == METHOD_UNKNOWN)
    rn_wheel_cancel(a->wheel, &m->gone);
  m->calls++; /* keeps m until the end of this function */
  struct app_call *c = apps_queue_first(m);
  for (uint32_t n = 0; n < ENDS_PER_TURN && c != NULL; n++) {
    apps_queue_refuse(a, c, RN_REASON_APP_GONE);
    c = apps_queue_first(m);
  }
  if (c != NULL)
    rn_wheel_set(a->wheel, &m->gone, apps_now(a));
  apps_method_release(m);
}

/* Whether a successor runs that does without m: it serves the name as the other kind, or m's
 * service without a describer. Clients would go on choosing their encoding by m. */
static bool is_replaced(const struct app_method *m) {
  const size_t len = strlen(m->name);
  const size_t same = rn_is_describer(m->name, len) ? len - strlen(RN_DESCRIBE_METHOD) : len + 1;
  for (const struct rn_list *n = m->apps->methods.next; n != &m->apps->methods; n = n->next) {
    const struct app_method *other = RN_LIST_ENTRY(n, struct app_method, node);
    if (other->wait.threads.count != 0 && strncmp(other->name, m->name, same) == 0)
      return true;
  }
  return false;
}

static bool is_health_check(const struct app_method *m) {
  return strncmp(m->name, HEALTH_PREFIX, strlen(HEALTH_PREFIX)) == 0;
}

static uint64_t grace_of(const struct app_method *m) {
  return is_health_check(m) ? 0 : rn_config_grace_ns(m->apps->env->topo->config.apps.grace_ns);
}

/* Ends at most one method in each turn: an application may have served hundreds, and their timers
 * fire together. The others try again, each after a time of its own. */
static void on_gone(struct rn_timer *t) {
  struct app_method *m = RN_LIST_ENTRY(t, struct app_method, gone);
  struct apps *a = m->apps;
  const uint64_t now = apps_now(a), place = (uint64_t)(m - a->all_methods);
  if (a->method_gone_ns == now) {
    rn_wheel_set(a->wheel, t, now + place * RN_WHEEL_TICK_NS);
    return;
  }
  a->method_gone_ns = now;
  const bool was_absent = m->handler.is_absent;
  m->handler.is_absent = true;
  if (!was_absent)
    rn_rpc_server_share_meters(a->env->rpc);
  const bool waits = m->state == METHOD_SERVED && now - m->gone_ns < grace_of(m);
  const uint64_t until_ns = m->gone_ns + (waits ? grace_of(m) : RN_CONFIG_KNOWN_NS);
  rn_wheel_set(a->wheel, t, MIN(until_ns, now + RN_CONFIG_RESTART_NS));
  if (m->state == METHOD_UNKNOWN || now >= until_ns || is_replaced(m))
    end_method(m, METHOD_UNKNOWN);
  else if (!waits)
    end_method(m, METHOD_GONE);
}

static void begin_grace(struct app_method *m) {
  m->gone_ns = apps_now(m->apps);
  rn_wheel_set(m->apps->wheel, &m->gone, m->gone_ns + MIN(grace_of(m), RN_CONFIG_RESTART_NS));
}

/* ---- which applications serve a method ---- */

static bool name_ok(enum rn_handler_kind kind, const char *name, size_t len) {
  return len >= (kind == RN_HANDLER_STREAMING ? RN_WIRE_STREAM_NAME_MIN : 1u) &&
         strlen(name) == len && rn_text_printable(name, len);
}

static bool group_ok(const struct rn_msg_app_serve *s) {
  return s->group == RN_ATTACH_GROUP_NONE || s->group == RN_ATTACH_GROUP_FREE ||
         (s->group <= RN_ATTACH_GROUPS_MAX && s->places > 0);
}

/* Ends the method that has been unserved longest, and has no calls: any if the table is full, and
 * one whose grace is over if many names of earlier deployments are known. */
static void make_room(struct apps *a) {
  struct app_method *oldest = NULL;
  const bool is_full = a->methods_touched == APPS_METHODS;
  if (!rn_list_empty(&a->free_methods) ||
      (!is_full && a->methods_touched - a->stats.methods < UNSERVED_MOST))
    return;
  for (struct app_method *m = a->all_methods; m < a->all_methods + a->methods_touched; m++) {
    if (m->wait.threads.count == 0 && m->calls == 0 && (is_full || m->state == METHOD_GONE) &&
        (oldest == NULL || m->gone_ns < oldest->gone_ns))
      oldest = m;
  }
  if (oldest != NULL)
    end_method(oldest, METHOD_UNKNOWN);
}

int apps_method_expect(struct apps *a, const struct rn_msg *msg) {
  const enum rn_handler_kind kind =
      msg->app_expect.kind == RN_ATTACH_STREAMING ? RN_HANDLER_STREAMING : RN_HANDLER_UNARY;
  const char *name = (const char *)msg->tail, *end = name + msg->tail_bytes;
  if (msg->app_expect.kind > RN_ATTACH_STREAMING || name == end || end[-1] != '\0')
    return RN_ERR_INVAL;
  for (size_t len; name < end; name += len + 1) {
    struct app_method *m;
    len = strlen(name);
    if (len <= RN_MSG_APP_SERVE_TAIL_MAX && name_ok(kind, name, len) &&
        make(a, kind, name, &m) == RN_OK)
      begin_grace(m);
  }
  return RN_OK;
}

/* While two versions serve a method, both must mark it. The last one's mark outlasts it. */
static void update_mark(struct app_method *m) {
  if (m->wait.threads.count != 0)
    m->handler.is_idempotent = rn_bitset_select(&m->wait.threads, &m->idempotent, false).count == 0;
}

int apps_method_serve(struct apps *a, const struct attached *app, const struct rn_msg *msg) {
  const struct rn_msg_app_serve *s = &msg->app_serve;
  const enum rn_handler_kind kind =
      s->kind == RN_ATTACH_STREAMING ? RN_HANDLER_STREAMING : RN_HANDLER_UNARY;
  char name[RN_MSG_APP_SERVE_TAIL_MAX + 1];
  struct app_method *m;
  memcpy(name, msg->tail, msg->tail_bytes);
  name[msg->tail_bytes] = '\0';
  if (s->kind > RN_ATTACH_STREAMING || s->number >= RN_ATTACH_METHODS_MAX || !group_ok(s) ||
      !name_ok(kind, name, msg->tail_bytes))
    return RN_ERR_INVAL;
  m = find(a, kind, name);
  if (m == NULL)
    make_room(a);
  int err = m != NULL ? RN_OK : make(a, kind, name, &m);
  if (err == RN_OK && rn_bitset_has(&m->wait.threads, app->idx) &&
      m->numbers[app->idx] == s->number)
    rn_wait_method_forget(&m->wait, app->idx); /* a new control process repeats the request */
  if (err == RN_OK && rn_bitset_has(&m->wait.threads, app->idx))
    err = RN_ERR_EXIST;
  if (err != RN_OK)
    return err;
  rn_wheel_cancel(a->wheel, &m->gone);
  set_state(m, METHOD_SERVED);
  if (m->handler.is_absent) {
    m->handler.is_absent = false;
    rn_rpc_server_share_meters(a->env->rpc);
  }
  rn_wait_method_serve(&m->wait, app->idx, s->group, s->places);
  apps_outliers_serves(a, app, m);
  a->apps[app->idx].has_declared |= rn_bitset_has(&m->wait.declared, app->idx);
  rn_bitset_put(&m->idempotent, app->idx, s->idempotent != 0);
  update_mark(m);
  m->numbers[app->idx] = (uint16_t)s->number;
  m->schemas[app->idx] = 0;
  if (m->trouble != NULL)
    apps_outliers_renew(m, app->idx);
  return RN_OK;
}

/* When the last application of a method has ended, its calls wait for apps.grace. They also wait
 * while it drains, because its successor may start only afterwards. */
static void leave(struct app_method *m, const struct attached *app) {
  if (!rn_wait_method_knows(&m->wait, app->idx))
    return;
  if (app->state == APP_OPEN && app->is_leaving && !is_health_check(m))
    rn_wait_method_retire(&m->wait, app->idx);
  else
    rn_wait_method_forget(&m->wait, app->idx);
  update_mark(m);
  m->gone_ns = apps_now(m->apps);
  if (m->wait.threads.count + m->wait.leavers.count == 0 && m->state == METHOD_SERVED)
    begin_grace(m);
}

int apps_method_forget(struct apps *a, const struct attached *app, uint32_t number, bool pauses) {
  for (struct rn_list *n = a->methods.next; n != &a->methods; n = n->next) {
    struct app_method *m = RN_LIST_ENTRY(n, struct app_method, node);
    if (!rn_bitset_has(&m->wait.threads, app->idx) || m->numbers[app->idx] != number)
      continue;
    leave(m, app);
    m->handler.is_absent = m->wait.threads.count == 0;
    if (m->wait.threads.count == 0 &&
        !pauses) /* at once: the application is told that it is done */
      end_method(m, METHOD_UNKNOWN);
    return RN_OK;
  }
  return RN_ERR_NOENT;
}

void apps_method_leave(struct apps *a, const struct attached *app) {
  for (struct rn_list *n = a->methods.next; n != &a->methods; n = n->next)
    leave(RN_LIST_ENTRY(n, struct app_method, node), app);
}
