/* control/members/director_list.c */
#include "control/members/director_list.h"

#include <stdio.h>
#include <string.h>

#include "cluster/balance/balance.h"
#include "cluster/balance/worker_set.h"
#include "control/node/node.h"

static_assert(RN_MSG_DIRECTOR_LIST_TAIL_MAX == RN_DIRECTOR_LIST_BYTES, "a list is one message");

/* ---- the group ---- */

static uint64_t key_of(const char *text) { return rn_bal_key(text, strlen(text)); }

static uint64_t key_of_pair(uint64_t a, uint64_t b) {
  uint8_t both[16];
  rn_wire_put_u64(both, a);
  rn_wire_put_u64(both + 8, b);
  return rn_bal_key((const char *)both, sizeof(both));
}

static uint64_t key_of_route(const char *method, const struct rn_tags *tags) {
  return key_of_pair(key_of(method), rn_bal_key((const char *)tags->buf, tags->bytes));
}

static uint64_t key_of_names(const char (*names)[RN_IDENTITY_TEXT_BYTES], uint32_t count) {
  uint64_t key = 0;
  for (uint32_t i = 0; i < count; i++)
    key += key_of(names[i]);
  return key;
}

static uint64_t key_of_rule(const struct rn_config_access *rule) {
  return key_of_pair(key_of(rule->method),
                     key_of_pair(key_of_names(rule->clients, rule->clients_count),
                                 key_of_names(rule->callers, rule->callers_count)));
}

/* The key of a text and of numbers, in their order. */
#define KEY_OF_ALL(text, ...)                                                                      \
  key_of_all(text, (const uint64_t[]){ __VA_ARGS__ },                                              \
             sizeof((const uint64_t[]){ __VA_ARGS__ }) / sizeof(uint64_t))

static uint64_t key_of_all(const char *text, const uint64_t *numbers, size_t count) {
  uint64_t key = key_of(text);
  for (size_t i = 0; i < count; i++)
    key = key_of_pair(key, numbers[i]);
  return key;
}

/* Of two rates with the same pattern the first one counts, so their order is part of the key. */
static uint64_t key_of_rates(const struct rn_config_rpc *rpc) {
  uint64_t key = 0;
  for (const struct rn_config_rate *r = rpc->rates; r < rpc->rates + rpc->rates_count; r++) {
    uint64_t earlier = 0;
    for (const struct rn_config_rate *e = rpc->rates; e < r; e++)
      earlier += strcmp(e->method, r->method) == 0;
    key += KEY_OF_ALL(r->method, earlier, key_of_names(r->clients, r->clients_count), r->per,
                      r->calls_per_second, r->burst);
  }
  return key;
}

/* The settings that decide whether a call is taken, how long it may last, and how often it may run.
 * Those that only fit a director to its machine and its zone are left out. So are the contents of
 * tls.ca, which differ during a renewal: a director refuses the handshake of a client that it
 * distrusts. */
static uint64_t key_of_terms(const struct rn_config *cfg) {
  const struct rn_config_rpc *rpc = &cfg->rpc;
  const struct rn_config_director *d = &cfg->director;
  uint64_t key = KEY_OF_ALL(
      cfg->cluster.name, cfg->tls.ca[0] != '\0', cfg->tls.require_client_cert, key_of_rates(rpc),
      key_of_names(rpc->trusted_directors, rpc->trusted_directors_count), rpc->max_request_bytes,
      rpc->max_response_bytes, rpc->max_item_bytes, rpc->request_timeout_ns, rpc->max_deadline_ns,
      rpc->stream_item_timeout_ns, d->get_worker && rn_bal_strategies[d->strategy]->uses_affinity);
  for (const struct rn_config_method *m = rpc->methods; m < rpc->methods + rpc->methods_count; m++)
    key += KEY_OF_ALL(m->name, m->request_timeout_ns, m->max_request_bytes);
  for (const struct rn_config_route *r = d->routes; r < d->routes + d->routes_count; r++)
    key += KEY_OF_ALL(r->method, r->idempotent, r->timeout_ns, r->try_timeout_ns, r->call_all,
                      rn_bal_strategies[r->strategy]->uses_affinity);
  return key;
}

/* The keys are added, so the order in the configuration does not matter. */
struct rn_director_group rn_director_group(const struct rn_config *cfg, const char *alone) {
  const struct rn_config_director *d = &cfg->director;
  struct rn_director_group group = { 0 };
  uint64_t routes = 0, apart = alone != NULL ? key_of(alone) : 0;
  if (d->get_worker)
    routes += key_of_route("", &d->worker_tags);
  for (uint32_t i = 0; i < d->routes_count; i++)
    routes += key_of_route(d->routes[i].method, &d->routes[i].tags) + d->routes[i].call_all;
  for (uint32_t i = 0; i < cfg->rpc.access_count; i++)
    apart += key_of_rule(&cfg->rpc.access[i]) + cfg->rpc.access_by_caller;
  snprintf(group.routes, sizeof(group.routes), "1 %08x", (uint32_t)routes);
  if (apart != 0)
    snprintf(group.apart, sizeof(group.apart), "%08x", (uint32_t)apart);
  const uint64_t terms = key_of_terms(cfg);
  snprintf(group.terms, sizeof(group.terms), "%08x", (uint32_t)terms);
  group.key = key_of_pair(key_of_pair(routes, apart), terms) | 1;
  return group;
}

static struct rn_bin_str tag_of(const struct rn_member *member, const char *key) {
  struct rn_bin_str value = { "", 0 };
  (void)rn_tags_get(&member->about->tags, (struct rn_bin_str){ key, strlen(key) }, &value);
  return value;
}

static bool has_tag(const struct rn_member *member, const char *key, const char *value) {
  const struct rn_bin_str its = tag_of(member, key);
  return its.len == strlen(value) && memcmp(its.p, value, its.len) == 0;
}

/* An empty value removes the tag. False: there is no room for it. */
static bool put_tag(struct rn_cluster *c, const char *key, const char *value) {
  const struct rn_bin_str name = { key, strlen(key) };
  if (has_tag(rn_members_self(rn_cluster_members(c)), key, value))
    return true;
  if (value[0] != '\0')
    return rn_cluster_tag_set(c, name, (struct rn_bin_str){ value, strlen(value) }) == RN_OK;
  (void)rn_cluster_tag_unset(c, name);
  return true;
}

void rn_director_group_announce(const struct rn_director_group *group, struct rn_cluster *c) {
  (void)put_tag(c, RN_DIRECTOR_TAG, put_tag(c, RN_APART_TAG, group->apart) ? group->routes : "");
  if (!put_tag(c, RN_TERMS_TAG, group->terms))
    (void)put_tag(c, RN_TERMS_TAG, "");
}

/* ---- the list ---- */

/* A suspect stays in the list: a client finds out sooner by itself. */
static bool is_in_group(const struct rn_member *member, const struct rn_director_group *group) {
  return !member->alias && (member->state == RN_SWIM_ALIVE || member->state == RN_SWIM_SUSPECT) &&
         has_tag(member, RN_DIRECTOR_TAG, group->routes) &&
         has_tag(member, RN_APART_TAG, group->apart) &&
         (has_tag(member, RN_TERMS_TAG, group->terms) || has_tag(member, RN_TERMS_TAG, ""));
}

/* The directors with the highest ranks, the highest first. */
struct choice {
  struct rn_listed_director directors[RN_DIRECTOR_LIST_MAX];
  uint64_t ranks[RN_DIRECTOR_LIST_MAX];
  uint32_t count, offered;
};

static void offer(struct choice *c, const struct rn_member *member, uint64_t rank) {
  uint32_t at = c->count;
  c->offered++;
  if (c->count < RN_DIRECTOR_LIST_MAX)
    c->count++;
  else if (rank <= c->ranks[--at])
    return;
  for (; at > 0 && c->ranks[at - 1] < rank; at--) {
    c->directors[at] = c->directors[at - 1];
    c->ranks[at] = c->ranks[at - 1];
  }
  c->ranks[at] = rank;
  c->directors[at] =
      (struct rn_listed_director){ .addr = member->about->addr,
                                   .zone = tag_of(member, "zone"),
                                   .draining = member->state == RN_SWIM_LEFT ||
                                               rn_worker_draining(&member->about->tags),
                                   .has_facts = !has_tag(member, RN_TERMS_TAG, "") };
}

static void choose(struct choice *c, const struct rn_members *m,
                   const struct rn_director_group *group) {
  const struct rn_member *self = rn_members_self(m);
  const uint64_t own_key = key_of(self->about->id);
  offer(c, self, UINT64_MAX);
  for (uint32_t i = 0; i < rn_members_count(m); i++) {
    const struct rn_member *member = rn_members_at(m, i);
    if (member != self && is_in_group(member, group))
      offer(c, member, key_of_pair(own_key, key_of(member->about->id)));
  }
}

void rn_director_list_make(struct rn_director_list *l, const struct rn_members *m,
                           const struct rn_director_group *group, bool starting, bool has_workers) {
  const struct rn_director_facts facts = { .cluster =
                                               tag_of(rn_members_self(m), RN_CLUSTER_NAME_TAG),
                                           .group = group->key,
                                           .has_workers = has_workers };
  struct choice c = { 0 };
  uint8_t bytes[RN_DIRECTOR_LIST_BYTES];
  size_t len;
  if (group->routes[0] != '\0')
    choose(&c, m, group);
  c.directors[0].draining |= starting;
  c.directors[0].has_facts = true;
  const uint32_t left_out =
      c.offered - rn_director_list_put(bytes, &len, c.directors, c.count, &facts);
  if (len == l->len && left_out == l->left_out && memcmp(bytes, l->bytes, len) == 0)
    return;
  memcpy(l->bytes, bytes, len);
  l->len = len;
  l->left_out = left_out;
  rn_director_list_resend(l);
}

void rn_director_list_resend(struct rn_director_list *l) { l->unsent = UINT64_MAX; }

bool rn_director_list_send(struct rn_director_list *l, struct rn_node *n) {
  const struct rn_msg_director_list m = { .left_out = l->left_out };
  bool all = true;
  for (uint32_t i = 0; l->len > 0 && i < n->topo.lcore_count; i++) {
    if ((l->unsent >> i & 1) == 0)
      continue;
    if (rn_node_try(n, i, RN_MSG_DIRECTOR_LIST, &m, l->bytes, l->len) == RN_OK)
      l->unsent &= ~(UINT64_C(1) << i);
    else
      all = false;
  }
  return all;
}
