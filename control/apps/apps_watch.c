/* control/apps/apps_watch.c: statistics of applications for people, and tags for the cluster. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "cluster/worker_tags.h"
#include "cluster/balance/worker_set.h"
#include "control/apps/apps_priv.h"
#include "control/members/membership.h"
#include "control/monitor/status.h"
#include "control/config/users.h"
#include "schema/builtin.h"
#include "sys/clock.h"
#include "util/err.h"
#include "util/require.h"
#include "wire/describe.h"

/* ---- numbers, once a second ---- */

void rn_apps_on_app(struct rn_apps *a, const struct rn_msg *msg) {
  const struct rn_msg_app *m = &msg->app;
  struct rn_app *app = m->app < RN_ATTACH_APPS_MAX ? a->of[m->app] : NULL;
  if (m->job != a->job || app == NULL || app->generation != m->generation)
    return;
  struct rn_app_use *u = &app->next;
  u->calls += m->calls;
  u->errors += m->errors;
  u->full += m->full;
  u->stalled += m->stalled;
  u->in_flight += m->in_flight;
  u->abandoned += m->abandoned;
  u->is_stalled |= m->is_stalled != 0;
  static_assert(sizeof(u->abandoned_of) == RN_MSG_APP_TAIL_MAX, "the tail has a count for each");
  for (size_t i = 0; i < msg->tail_bytes / sizeof(uint32_t); i++) {
    uint32_t count;
    memcpy(&count, msg->tail + i * sizeof(count), sizeof(count));
    u->abandoned_of[i] += count;
  }
  if (m->calls >= u->most) {
    u->most = m->calls;
    u->p50_ns = m->p50_ns;
  }
  if (m->p99_ns > u->p99_ns)
    u->p99_ns = m->p99_ns;
}

void rn_apps_counted(struct rn_apps *a) {
  const uint64_t now_ns = rn_sys_now_ns(), since_ns = now_ns - a->counted_ns;
  char who[RN_APP_WHO_BYTES];
  a->counted_ns = now_ns;
  a->waiting = a->next_waiting;
  for (uint32_t i = 0; i < RN_ATTACH_APPS_MAX; i++) {
    struct rn_app *app = a->of[i];
    if (app == NULL || (app->state != RN_APP_ATTACHED && app->state != RN_APP_LEFT))
      continue;
    const uint64_t new_calls =
        app->next.calls > app->use.calls ? app->next.calls - app->use.calls : 0;
    app->calls_per_s = (double)new_calls * 1e9 / (double)(since_ns > 0 ? since_ns : 1);
    if (app->next.stalled > app->use.stalled && rn_apps_may_log(a))
      rn_warn("application %s reads nothing: it gets no new calls until it does",
              rn_app_who(app, who));
    app->use = app->next;
  }
}

uint64_t rn_apps_drain_ns(const struct rn_apps *a) {
  uint32_t longest_ms = 0;
  for (uint32_t i = 0; a != NULL && i < RN_ATTACH_APPS_MAX; i++) {
    if (a->of[i] != NULL && a->of[i]->drain_ms > longest_ms)
      longest_ms = a->of[i]->drain_ms;
  }
  return longest_ms * RN_NS_PER_MS;
}

/* ---- handlers that hang ---- */

struct abandoned {
  uint64_t of_group[RN_ATTACH_GROUPS_MAX];
};

static bool has_group(const struct rn_app_method *m) {
  return m->group.key != 0 && m->group.number < RN_ATTACH_GROUPS_MAX;
}

static struct abandoned count_abandoned(const struct rn_apps *a) {
  struct abandoned all = { 0 };
  for (uint32_t i = 0; a != NULL && i < RN_ATTACH_APPS_MAX; i++) {
    const struct rn_app *app = a->of[i];
    if (app == NULL)
      continue;
    for (const struct rn_list *n = app->methods.next; n != &app->methods; n = n->next) {
      const struct rn_app_method *m = RN_LIST_ENTRY(n, const struct rn_app_method, node);
      if (has_group(m))
        all.of_group[m->group.number] += app->use.abandoned_of[m->number];
    }
  }
  return all;
}

/* Whether abandoned calls hold all slots that the method has at this thread. A thread that reads
 * nothing has no slots beyond the calls that it has. */
static bool is_hung(const struct rn_app *app, const struct rn_app_method *m,
                    const struct abandoned *all) {
  const uint64_t slots = app->use.is_stalled ? app->use.in_flight : app->places;
  if (m->group.number == RN_ATTACH_GROUP_FREE)
    return false;
  return (slots > 0 && app->use.abandoned >= slots) ||
         (has_group(m) && all->of_group[m->group.number] >= m->group.places);
}

static bool is_hung_everywhere(const struct rn_apps *a, const char *name,
                               const struct abandoned *all) {
  for (uint32_t i = 0; i < RN_ATTACH_APPS_MAX; i++) {
    const struct rn_app *app = a->of[i];
    const struct rn_app_method *m =
        app != NULL && app->state == RN_APP_ATTACHED ? rn_app_method(app, name) : NULL;
    if (m != NULL && !is_hung(app, m, all))
      return false;
  }
  return true;
}

const char *rn_apps_hung_method(const struct rn_apps *a) {
  const struct abandoned all = count_abandoned(a);
  for (uint32_t i = 0; a != NULL && i < RN_ATTACH_APPS_MAX; i++) {
    const struct rn_app *app = a->of[i];
    if (app == NULL || app->state != RN_APP_ATTACHED)
      continue;
    for (const struct rn_list *n = app->methods.next; n != &app->methods; n = n->next) {
      const struct rn_app_method *m = RN_LIST_ENTRY(n, const struct rn_app_method, node);
      if (app->use.abandoned_of[m->number] > 0 && is_hung_everywhere(a, m->name, &all))
        return m->name;
    }
  }
  return NULL;
}

/* ---- the cluster ---- */

bool rn_apps_are_serving(const struct rn_apps *a) {
  for (uint32_t i = 0; a != NULL && i < RN_ATTACH_APPS_MAX; i++) {
    const struct rn_app *app = a->of[i];
    if (app == NULL || app->state != RN_APP_ATTACHED)
      continue;
    for (const struct rn_list *n = app->methods.next; n != &app->methods; n = n->next) {
      const char *name = RN_LIST_ENTRY(n, const struct rn_app_method, node)->name;
      if (!rn_is_describer(name, strlen(name)))
        return true;
    }
  }
  return false;
}

static void offer_method(struct rn_offer *o, const char *name) {
  rn_offer_add(o, rn_bal_key(name, strlen(name)));
}

static void offer_methods_of(struct rn_offer *o, const struct rn_app *app) {
  for (const struct rn_list *n = app->methods.next; n != &app->methods; n = n->next)
    offer_method(o, RN_LIST_ENTRY(n, const struct rn_app_method, node)->name);
}

/* The methods of the services that drain, and still admit calls as a last resort. */
static struct rn_offer leaving_of(const struct rn_apps *a) {
  struct rn_offer o = { 0 };
  for (uint32_t i = 0; i < RN_ATTACH_APPS_MAX; i++) {
    const struct rn_app *app = a->of[i];
    if (app != NULL && app->state == RN_APP_LEFT && app->last_resort_ms != 0)
      offer_methods_of(&o, app);
  }
  return o;
}

void rn_apps_settle_tags(struct rn_apps *a) {
  const struct rn_config_apps *cfg = &a->node->cfg->apps;
  const uint64_t now_ns = rn_sys_now_ns();
  char key[RN_TAG_MAX + 1], value[RN_TAG_MAX + 1];
  struct rn_bin_str k, v;
  uint16_t pos = 0;
  if (rn_apps_are_serving(a))
    a->served_ns = now_ns;
  /* The tags outlast a quick restart of the application. */
  const uint64_t kept_ns =
      cfg->grace_ns != RN_CONFIG_AUTO_NS ? cfg->grace_ns : RN_CONFIG_RESTART_NS;
  const bool wanted = a->served_ns != 0 && now_ns - a->served_ns <= kept_ns;
  if (wanted == a->tagged || a->node->gossip == NULL)
    return;
  while (rn_tags_next(&cfg->tags, &pos, &k, &v)) {
    snprintf(key, sizeof(key), "%.*s", (int)k.len, (const char *)k.p);
    snprintf(value, sizeof(value), "%.*s", (int)v.len, (const char *)v.p);
    int err = wanted ? rn_membership_tag_set(a->node->gossip, key, value)
                     : rn_membership_tag_unset(a->node->gossip, key);
    if (err == RN_ERR_STATE)
      return; /* the node has left, or is no member yet: try again in a second */
    if (err != RN_OK)
      rn_warn("apps.tags: %s is not announced: %s", key, rn_err_text(err));
  }
  a->tagged = wanted;
}

bool rn_apps_have_served(const struct rn_apps *a) { return a != NULL && a->served_ns != 0; }

static struct rn_offer offer_of(const struct rn_apps *a) {
  struct rn_offer o = { 0 };
  const struct rn_examples *taken = &a->node->examples;
  const uint64_t examples = a->node->cfg->rpc.examples ? ~(taken->own | taken->heard) : 0;
  for (uint32_t i = 0; rn_builtin_at(i) != NULL; i++) {
    if (rn_builtin_at(i)->is_about_node || (examples >> i & 1U) != 0)
      offer_method(&o, rn_builtin_at(i)->name);
  }
  for (uint32_t i = 0; i < RN_ATTACH_APPS_MAX; i++) {
    const struct rn_app *app = a->of[i];
    if (app != NULL && app->state == RN_APP_ATTACHED)
      offer_methods_of(&o, app);
  }
  return o;
}

static int by_value(const void *a, const void *b) {
  return (*(const uint64_t *)a > *(const uint64_t *)b) -
         (*(const uint64_t *)a < *(const uint64_t *)b);
}

/* The same for any order and number of threads. Never 0. */
static uint32_t digest_of(const struct rn_apps *a) {
  static uint64_t keys[RN_ATTACH_APPS_MAX * RN_ATTACH_METHODS_MAX];
  uint64_t sum = 0;
  size_t count = 0;
  for (uint32_t i = 0; i < RN_ATTACH_APPS_MAX; i++) {
    const struct rn_app *app = a->of[i];
    if (app == NULL || app->state != RN_APP_ATTACHED)
      continue;
    for (const struct rn_list *n = app->methods.next;
         n != &app->methods && count < sizeof(keys) / sizeof(keys[0]); n = n->next) {
      const struct rn_app_method *m = RN_LIST_ENTRY(n, const struct rn_app_method, node);
      keys[count++] =
          rn_bal_key(m->name, strlen(m->name)) * (1U + 2U * m->kind + 4U * (m->idempotent != 0));
    }
  }
  qsort(keys, count, sizeof(keys[0]), by_value);
  for (size_t i = 0; i < count; i++)
    sum += i == 0 || keys[i] != keys[i - 1] ? keys[i] : 0;
  return (uint32_t)(sum >> 32U) | 1U;
}

/* A new process may have other types for the same methods. */
static uint32_t serial_of(const struct rn_apps *a) {
  uint32_t serial = 0;
  for (uint32_t i = 0; i < RN_ATTACH_APPS_MAX; i++) {
    const struct rn_app *app = a->of[i];
    if (app != NULL && !rn_list_empty(&app->methods))
      serial += (uint32_t)rn_bal_key((const char *)&app->since_ns, sizeof(app->since_ns));
  }
  return (serial & ~RN_DIGEST_LEFT) | a->left_count;
}

static void settle_leaving(struct rn_apps *a, const struct rn_offer *offer, struct rn_offer said) {
  struct rn_offer now = leaving_of(a);
  char text[RN_OFFER_TEXT_BYTES + 1];
  bool is_covered = true; /* by their successors, so directors need not hear of them */
  for (size_t i = 0; i < RN_OFFER_WORDS; i++)
    is_covered = is_covered && (now.bits[i] & ~offer->bits[i]) == 0;
  now = is_covered ? (struct rn_offer){ 0 } : now;
  rn_offer_write(&now, text);
  if (memcmp(&said, &now, sizeof(now)) != 0)
    (void)rn_membership_tag_set(a->node->gossip, RN_LEAVING_TAG, is_covered ? NULL : text);
}

void rn_apps_settle_offer(struct rn_apps *a) {
  const struct rn_config *cfg = a->node->cfg;
  const struct rn_cluster *cluster = rn_membership_cluster(a->node->gossip);
  if (cluster == NULL || cfg->director.enabled || cfg->plugins.load_count > 0)
    return;
  const struct rn_offer now = offer_of(a), none = { 0 };
  const struct rn_tags *tags = &rn_members_self(rn_cluster_members(cluster))->about->tags;
  const struct rn_offer said = rn_worker_offer(tags), said_leaving = rn_worker_leaving(tags);
  const uint64_t digest = (uint64_t)digest_of(a) << 32U | serial_of(a),
                 said_digest = rn_worker_digest(tags);
  char text[RN_OFFER_TEXT_BYTES + 1];
  if (a->served_ns == 0 && memcmp(&said, &none, sizeof(none)) == 0)
    return;
  rn_offer_write(&now, text);
  /* Without room for the tags, directors learn from this node's answers. */
  if (memcmp(&said, &now, sizeof(now)) != 0)
    (void)rn_membership_tag_set(a->node->gossip, RN_OFFER_TAG, text);
  snprintf(text, sizeof(text), "%016" PRIx64, digest);
  if (said_digest != digest)
    (void)rn_membership_tag_set(a->node->gossip, RN_DIGEST_TAG, text);
  settle_leaving(a, &now, said_leaving);
}

static void on_offer_due(uv_timer_t *t) { rn_apps_settle_offer(t->data); }

void rn_apps_settle_offer_soon(struct rn_apps *a) {
  enum { QUIET_MS = 50 };
  (void)uv_timer_start(&a->offer, on_offer_due, QUIET_MS, 0);
}

void rn_apps_withdraw_tags(struct rn_node *n, const struct rn_config *before) {
  struct rn_apps *a = n->apps;
  if (a == NULL || !a->tagged)
    return;
  const struct rn_tags *now = &a->node->cfg->apps.tags;
  char key[RN_TAG_MAX + 1];
  struct rn_bin_str k, v, other;
  uint16_t pos = 0;
  while (rn_tags_next(&before->apps.tags, &pos, &k, &v)) {
    const bool stays =
        rn_tags_get(now, k, &other) && other.len == v.len && memcmp(other.p, v.p, v.len) == 0;
    snprintf(key, sizeof(key), "%.*s", (int)k.len, (const char *)k.p);
    if (!stays)
      (void)rn_membership_tag_unset(a->node->gossip, key);
  }
  a->tagged = false; /* the next rn_apps_settle_tags announces the new tags */
}

int rn_apps_check(const struct rn_apps *a) {
  uint64_t used = 0;
  for (uint32_t i = 0; i < RN_ATTACH_APPS_MAX; i++) {
    const struct rn_app *app = a->of[i];
    if (app == NULL)
      continue;
    used++;
    RN_REQUIRE(app->apps == a && app->place == i);
    RN_REQUIRE(app->fd >= 0 || app->state >= RN_APP_MAPPING);
    RN_REQUIRE(app->state < RN_APP_CLOSING || app->fd < 0);
    RN_REQUIRE(app->open_on == 0 || (app->state >= RN_APP_OPENING && app->state <= RN_APP_CLOSING));
    RN_REQUIRE((app->untold & ~app->unanswered) == 0);
    RN_REQUIRE(a->ready || app->state <= RN_APP_WAITING);
  }
  RN_REQUIRE(used == a->share->used && used == a->node->stats.apps);
  return rn_share_check(a->share);
}

/* ---- for people ---- */

static void add_who(yyjson_mut_doc *doc, yyjson_mut_val *o, const char *name, uint32_t pid,
                    uint32_t uid) {
  char user[RN_USER_BYTES];
  yyjson_mut_obj_add_strcpy(doc, o, "name", name);
  yyjson_mut_obj_add_uint(doc, o, "pid", pid);
  yyjson_mut_obj_add_strcpy(doc, o, "user", rn_user_name(uid, user));
}

static const char *state_name(const struct rn_app *app) {
  switch (app->state) {
  case RN_APP_ATTACHED:
    return "attached";
  case RN_APP_LEFT:
    return "leaving";
  case RN_APP_CLOSING:
  case RN_APP_UNMAPPING:
    return "ending";
  default:
    return "attaching";
  }
}

static void add_app(yyjson_mut_doc *doc, yyjson_mut_val *list, const struct rn_app *app,
                    const struct abandoned *all) {
  yyjson_mut_val *o = yyjson_mut_arr_add_obj(doc, list);
  const uint64_t now_ns = rn_sys_now_ns();
  add_who(doc, o, app->name, app->pid, app->uid);
  yyjson_mut_obj_add_uint(doc, o, "place", app->place);
  yyjson_mut_obj_add_str(doc, o, "state", state_name(app));
  yyjson_mut_obj_add_real(doc, o, "attached_seconds",
                          app->since_ns != 0 ? (double)(now_ns - app->since_ns) / 1e9 : 0);
  yyjson_mut_val *methods = yyjson_mut_obj_add_arr(doc, o, "methods");
  for (const struct rn_list *n = app->methods.next; n != &app->methods; n = n->next) {
    const struct rn_app_method *m = RN_LIST_ENTRY(n, const struct rn_app_method, node);
    yyjson_mut_val *method = yyjson_mut_arr_add_obj(doc, methods);
    yyjson_mut_obj_add_strcpy(doc, method, "name", m->name);
    yyjson_mut_obj_add_bool(doc, method, "streaming", m->kind == RN_ATTACH_STREAMING);
    yyjson_mut_obj_add_bool(doc, method, "idempotent", m->idempotent != 0);
    yyjson_mut_obj_add_uint(doc, method, "group", m->group.key != 0 ? m->group.number : 0);
    yyjson_mut_obj_add_uint(doc, method, "places", m->group.places);
    yyjson_mut_obj_add_uint(doc, method, "abandoned", app->use.abandoned_of[m->number]);
    yyjson_mut_obj_add_bool(doc, method, "hung", is_hung(app, m, all));
  }
  yyjson_mut_obj_add_uint(doc, o, "calls", app->use.calls);
  yyjson_mut_obj_add_real(doc, o, "calls_per_s", app->calls_per_s);
  yyjson_mut_obj_add_uint(doc, o, "errors", app->use.errors);
  yyjson_mut_obj_add_uint(doc, o, "in_flight", app->use.in_flight);
  yyjson_mut_obj_add_uint(doc, o, "places", app->places);
  yyjson_mut_obj_add_uint(doc, o, "open_calls", app->calls);
  yyjson_mut_obj_add_uint(doc, o, "full", app->use.full);
  yyjson_mut_obj_add_uint(doc, o, "stalled", app->use.stalled);
  yyjson_mut_obj_add_real(doc, o, "p50_us", (double)app->use.p50_ns / 1e3);
  yyjson_mut_obj_add_real(doc, o, "p99_us", (double)app->use.p99_ns / 1e3);
  yyjson_mut_obj_add_uint(doc, o, "abandoned", app->use.abandoned);
  yyjson_mut_obj_add_real(doc, o, "drain_seconds", app->drain_ms / 1e3);
}

static void add_ended(yyjson_mut_doc *doc, yyjson_mut_val *list, const struct rn_app_ended *e) {
  yyjson_mut_val *o = yyjson_mut_arr_add_obj(doc, list);
  add_who(doc, o, e->name, e->pid, e->uid);
  yyjson_mut_obj_add_uint(doc, o, "unix_ms", e->wall_ns / RN_NS_PER_MS);
  yyjson_mut_obj_add_real(doc, o, "attached_seconds", (double)e->lived_ns / 1e9);
  yyjson_mut_obj_add_uint(doc, o, "calls", e->calls);
  yyjson_mut_obj_add_uint(doc, o, "failed", e->failed);
  yyjson_mut_obj_add_strcpy(doc, o, "why", e->why);
}

char *rn_apps_json(struct rn_node *n, size_t *len) {
  const struct rn_apps *a = n->apps;
  const struct abandoned all = count_abandoned(a);
  yyjson_mut_val *r;
  yyjson_mut_doc *doc = rn_status_answer(&r);
  yyjson_mut_val *list = yyjson_mut_obj_add_arr(doc, r, "applications");
  for (uint32_t i = 0; a != NULL && i < RN_ATTACH_APPS_MAX; i++) {
    if (a->of[i] != NULL)
      add_app(doc, list, a->of[i], &all);
  }
  yyjson_mut_obj_add_uint(doc, r, "waiting", a != NULL ? a->waiting : 0);
  yyjson_mut_val *ended = yyjson_mut_obj_add_arr(doc, r, "ended");
  const uint64_t count = a != NULL ? a->ended_count : 0;
  for (uint64_t i = count > RN_APPS_ENDED_MAX ? count - RN_APPS_ENDED_MAX : 0; i < count; i++)
    add_ended(doc, ended, &a->ended[i % RN_APPS_ENDED_MAX]);
  char *text = yyjson_mut_write(doc, 0, len);
  yyjson_mut_doc_free(doc);
  return text;
}
