/* control/members/director_list.c */
#include "control/members/director_list.h"

#include <stdio.h>
#include <string.h>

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

static uint64_t key_of_rule(const struct rn_config_access *rule) {
  uint64_t clients = 0, callers = 0;
  for (uint32_t i = 0; i < rule->clients_count; i++)
    clients += key_of(rule->clients[i]);
  for (uint32_t i = 0; i < rule->callers_count; i++)
    callers += key_of(rule->callers[i]);
  return key_of_pair(key_of(rule->method), key_of_pair(clients, callers));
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
    apart += key_of_rule(&cfg->rpc.access[i]);
  snprintf(group.routes, sizeof(group.routes), "1 %08x", (uint32_t)routes);
  if (apart != 0)
    snprintf(group.apart, sizeof(group.apart), "%08x", (uint32_t)apart);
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
}

/* ---- the list ---- */

/* A suspect stays in the list: a client finds out sooner by itself. */
static bool is_in_group(const struct rn_member *member, const struct rn_director_group *group) {
  return !member->alias && (member->state == RN_SWIM_ALIVE || member->state == RN_SWIM_SUSPECT) &&
         has_tag(member, RN_DIRECTOR_TAG, group->routes) &&
         has_tag(member, RN_APART_TAG, group->apart);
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
                                               rn_worker_draining(&member->about->tags) };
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
                           const struct rn_director_group *group, bool starting) {
  struct choice c = { 0 };
  uint8_t bytes[RN_DIRECTOR_LIST_BYTES];
  size_t len;
  if (group->routes[0] != '\0')
    choose(&c, m, group);
  c.directors[0].draining |= starting;
  const uint32_t left_out = c.offered - rn_director_list_put(bytes, &len, c.directors, c.count);
  if (len == l->len && left_out == l->left_out && memcmp(bytes, l->bytes, len) == 0)
    return;
  memcpy(l->bytes, bytes, len);
  l->len = len;
  l->left_out = left_out;
  rn_director_list_resend(l);
}

void rn_director_list_resend(struct rn_director_list *l) { l->unsent = UINT32_MAX; }

bool rn_director_list_send(struct rn_director_list *l, struct rn_node *n) {
  const struct rn_msg_director_list m = { .left_out = l->left_out };
  bool all = true;
  for (uint32_t i = 0; l->len > 0 && i < n->topo.lcore_count; i++) {
    if ((l->unsent >> i & 1) == 0)
      continue;
    if (rn_node_try(n, i, RN_MSG_DIRECTOR_LIST, &m, l->bytes, l->len) == RN_OK)
      l->unsent &= ~(1u << i);
    else
      all = false;
  }
  return all;
}
