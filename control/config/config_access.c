/* control/config/config_access.c: access rules whose pattern cannot fit the methods that it should,
 * such as "echo, reverse". A method without a rule is open to all, so such a rule must fail closed.
 *
 * The rule stays, and each method that it evidently names gets a rule of its own. That rule never
 * lets in a client that the file, read to the letter, keeps out. */
#include <string.h>
#include <strings.h>

#include "cluster/balance/routes.h"
#include "control/config/app_names.h"
#include "control/config/config_load.h"
#include "control/config/config_oddity.h"

#define RULES_MAX   (sizeof(((struct rn_config_rpc *)0)->access) / sizeof(struct rn_config_access))
#define CLIENTS_MAX (sizeof(((struct rn_config_access *)0)->clients) / RN_IDENTITY_TEXT_BYTES)

static const char *const built_in[] = {
  RN_ROUTE_GET_WORKER,
  RN_ROUTE_WORKER_LIST,
#define RN_METHOD(name, kind, about_node) name,
#include "schema/methods.def"
};
#define BUILT_IN_COUNT (sizeof(built_in) / sizeof(built_in[0]))

/* ---- what a rule means ---- */

/* Whether some method fits both patterns. */
static bool overlap(const char *a, const char *b) {
  return rn_app_name_fits(a, b) || rn_app_name_fits(b, a);
}

/* Whether apps.allow or a route has methods that fit the pattern. */
static bool is_listed(const struct rn_config *c, const char *pattern) {
  bool listed = false;
  for (uint32_t i = 0; i < c->apps.allow_count; i++)
    for (uint32_t j = 0; j < c->apps.allow[i].methods_count; j++)
      listed |= overlap(pattern, c->apps.allow[i].methods[j]);
  for (uint32_t i = 0; i < c->director.routes_count; i++)
    listed |= overlap(pattern, c->director.routes[i].method);
  return listed;
}

/* Adds the known name that differs from pattern only in letter case. */
static void add_other_case(struct rn_config_meant *out, const char *pattern, const char *known) {
  const size_t len = strcspn(pattern, "*"), known_len = strcspn(known, "*");
  const size_t both = len < known_len ? len : known_len;
  const bool alike = len == known_len || (len < known_len ? pattern : known)[both] == '*';
  char meant[RN_ROUTE_TEXT_MAX + 1];
  if (!alike || strncasecmp(pattern, known, both) != 0 || strncmp(pattern, known, both) == 0)
    return;
  snprintf(meant, sizeof(meant), "%.*s%s", (int)both, known, pattern + both);
  rn_config_meant_add(out, meant, strlen(meant));
}

static void add_other_cases(const struct rn_config *c, const char *pattern,
                            struct rn_config_meant *out) {
  if (is_listed(c, pattern))
    return;
  /* Echo.* or E* may well be meant for applications alone. */
  for (size_t i = 0; strchr(pattern, '*') == NULL && i < BUILT_IN_COUNT; i++)
    add_other_case(out, pattern, built_in[i]);
  for (uint32_t i = 0; i < c->apps.allow_count; i++)
    for (uint32_t j = 0; j < c->apps.allow[i].methods_count; j++)
      add_other_case(out, pattern, c->apps.allow[i].methods[j]);
  for (uint32_t i = 0; i < c->director.routes_count; i++)
    add_other_case(out, pattern, c->director.routes[i].method);
}

/* As rn_config_method_oddity, but also with the methods that this node knows. */
static const char *oddity_of(const struct rn_config *c, const char *pattern,
                             struct rn_config_meant *out) {
  const char *oddity = rn_config_method_oddity(pattern, out);
  for (uint32_t i = 0, count = out->count; i < count; i++)
    add_other_cases(c, out->of[i], out);
  if (oddity != NULL)
    return oddity;
  add_other_cases(c, pattern, out);
  return out->count > 0 ? "another letter case than the method: write it as the method does" : NULL;
}

/* Without apps.allow, or with plugins, a method may have any name. */
static bool fits_nothing(const struct rn_config *c, const char *pattern) {
  for (size_t i = 0; i < BUILT_IN_COUNT; i++)
    if (rn_app_name_fits(pattern, built_in[i]))
      return false;
  return c->apps.allow_count > 0 && c->plugins.load_count == 0 && !is_listed(c, pattern);
}

static void doubt_rule(struct rn_config_load *l, uint32_t idx) {
  const char *pattern = l->cfg.rpc.access[idx].method;
  const struct rn_config_place at = l->name_at[RN_CONFIG_SECTION_access][idx];
  struct rn_config_meant meant;
  const char *oddity = oddity_of(&l->cfg, pattern, &meant);
  char path[RN_CONFIG_PATH_BYTES], names[192] = "";
  snprintf(path, sizeof(path), "rpc.access[%u].method", idx);
  for (uint32_t i = 0; i < meant.count; i++)
    snprintf(names + strlen(names), sizeof(names) - strlen(names), "%s%s", i > 0 ? ", " : "",
             meant.of[i]);
  if (oddity != NULL)
    rn_config_warn(l->errs, RN_CONFIG_DOUBTFUL, at, path, "found \"%s\", which has %s; %s%s",
                   pattern, oddity,
                   meant.count > 0 ? "until then other clients are refused for "
                                   : "until then the rule protects no method",
                   names);
  else if (fits_nothing(&l->cfg, pattern))
    rn_config_warn(l->errs, RN_CONFIG_DOUBTFUL, at, path,
                   "found \"%s\", which fits no method that is built in, in apps.allow or in "
                   "director.routes, so the rule protects nothing; write the method's name",
                   pattern);
}

void rn_config_doubt_access(struct rn_config_load *l) {
  for (uint32_t i = 0; i < l->cfg.rpc.access_count; i++)
    if (l->cfg.rpc.access[i].method[0] != '\0')
      doubt_rule(l, i);
}

/* ---- closing ---- */

struct patterns {
  const char (*of)[RN_IDENTITY_TEXT_BYTES];
  uint32_t count;
};

/* Whether each certificate that fits the pattern is in the list. */
static bool lets_in(struct patterns list, const char *pattern) {
  return rn_identity_names_fit(pattern, strlen(pattern) + 1, list.of, list.count);
}

/* Writes at most `room` patterns for the certificates that are in both lists. Returns how many. */
static uint32_t intersect(struct patterns a, struct patterns b, char (*out)[RN_IDENTITY_TEXT_BYTES],
                          size_t room) {
  const struct patterns both[] = { a, b };
  struct patterns kept = { (const char(*)[RN_IDENTITY_TEXT_BYTES])out, 0 };
  for (size_t side = 0; side < 2; side++) {
    for (uint32_t i = 0; i < both[side].count && kept.count < room; i++) {
      if (lets_in(both[1 - side], both[side].of[i]) && !lets_in(kept, both[side].of[i]))
        memcpy(out[kept.count++], both[side].of[i], RN_IDENTITY_TEXT_BYTES);
    }
  }
  return kept.count;
}

/* A rule without callers lets in all of them, so then those of `other` count. */
static struct patterns callers_of(const struct rn_config_access *rule,
                                  const struct rn_config_access *other) {
  rule = rule->callers_count > 0 ? rule : other;
  return (struct patterns){ rule->callers, rule->callers_count };
}

static struct patterns clients_of(const struct rn_config_access *rule) {
  return (struct patterns){ rule->clients, rule->clients_count };
}

/* Leaves to the rule only clients and callers that `other` lets in too. */
static void narrow(struct rn_config_access *rule, const struct rn_config_access *other) {
  const struct patterns callers = callers_of(rule, other);
  struct rn_config_access out = { 0 };
  memcpy(out.method, rule->method, sizeof(out.method));
  out.callers_count = intersect(callers, callers_of(other, rule), out.callers,
                                sizeof(out.callers) / sizeof(out.callers[0]));
  if (callers.count == 0 || out.callers_count > 0)
    out.clients_count = intersect(clients_of(rule), clients_of(other), out.clients, CLIENTS_MAX);
  *rule = out;
}

/* The rule that counts for the methods of a pattern; NULL: none. */
static struct rn_config_access *rule_for(struct rn_config_rpc *r, const char *pattern) {
  struct rn_routes methods = { 0 };
  for (uint32_t i = 0; i < r->access_count; i++)
    (void)rn_routes_add(&methods, r->access[i].method); /* checked by config_check.c */
  const uint32_t idx = rn_routes_match(&methods, pattern, strlen(pattern));
  return idx != RN_ROUTE_NONE ? &r->access[idx] : NULL;
}

/* The list is full, so an existing rule has to refuse more than it should. */
static void close_without_room(struct rn_config_rpc *r, struct rn_config_access *odd,
                               const char *pattern) {
  struct rn_config_access *rule = rule_for(r, pattern);
  size_t same = 0;
  if (rule != NULL) {
    narrow(rule, odd);
    return;
  }
  /* No rule has the common start, else it would count for the pattern. */
  while (pattern[same] != '\0' && pattern[same] == odd->method[same])
    same++;
  same = same < RN_ROUTE_TEXT_MAX ? same : RN_ROUTE_TEXT_MAX - 1;
  memset(odd->method + same, 0, sizeof(odd->method) - same);
  odd->method[same] = '*';
}

/* written: the number of rules in the file. Such a rule for exactly this pattern stays. */
static void close_method(struct rn_config_rpc *r, uint32_t written, struct rn_config_access *odd,
                         const char *pattern) {
  struct rn_config_access *present = rule_for(r, pattern);
  if (present != NULL && strcmp(present->method, pattern) == 0) {
    if (present >= r->access + written)
      narrow(present, odd);
    return;
  }
  if (r->access_count == RULES_MAX) {
    close_without_room(r, odd, pattern);
    return;
  }
  struct rn_config_access *added = &r->access[r->access_count++];
  *added = *odd;
  memset(added->method, 0, sizeof(added->method));
  memcpy(added->method, pattern, strlen(pattern) + 1);
  if (present != NULL)
    narrow(added, present);
}

void rn_config_close_access(struct rn_config *cfg) {
  struct rn_config_rpc *r = &cfg->rpc;
  struct rn_config_meant meant;
  for (uint32_t i = 0, written = r->access_count; i < written; i++) {
    oddity_of(cfg, r->access[i].method, &meant);
    for (uint32_t j = 0; j < meant.count; j++)
      close_method(r, written, &r->access[i], meant.of[j]);
  }
}
