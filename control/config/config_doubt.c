/* control/config/config_doubt.c: warns of values that are valid, but cannot do what they evidently
 * should. Most of them have to match something, and never can. The values stay as they are. */
#include <string.h>
#include <strings.h>

#include "cluster/balance/worker_set.h"
#include "cluster/worker_tags.h"
#include "control/config/config_load.h"
#include "control/config/config_oddity.h"

static void doubt(struct rn_config_errors *errs, struct rn_config_place at, const char *path,
                  const char *text, const char *oddity) {
  if (oddity != NULL)
    rn_config_warn(errs, RN_CONFIG_DOUBTFUL, at, path, "found \"%.128s\", which has %s", text,
                   oddity);
}

void rn_config_doubt_text(struct rn_config_errors *errs, const struct rn_config_key *k,
                          struct rn_config_place at, const char *path, const char *text) {
  const struct rn_config_key *keys = rn_config_keys;
  struct rn_config_meant unused;
  if (k == &keys[RN_CONFIG_access_method])
    return; /* config_access.c */
  const bool method = k == &keys[RN_CONFIG_route_method] || k == &keys[RN_CONFIG_method_name] ||
                      k == &keys[RN_CONFIG_app_rule_methods] || k == &keys[RN_CONFIG_rate_method];
  const char *oddity =
      method ? rn_config_method_oddity(text, &unused) : rn_config_value_oddity(text);
  if (oddity == NULL && strncmp(text, "~/", 2) == 0)
    oddity = "a ~, which only a shell replaces: write the whole path";
  doubt(errs, at, path, text, oddity);
}

/* ---- tags ---- */

/* Tags that directors read (cluster/worker_tags.h). */
static const char *own_tag_oddity(const char *name, const char *value) {
  static const char *const known[] = { "weight", "zone", "draining" };
  struct rn_tags tags = { 0 };
  bool bad_weight = false;
  for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++)
    if (strcasecmp(name, known[i]) == 0 && strcmp(name, known[i]) != 0)
      return "no effect, because directors know this tag only in lower case: write its name so";
  (void)rn_tags_set(&tags, (struct rn_bin_str){ name, strlen(name) },
                    (struct rn_bin_str){ value, strlen(value) });
  rn_worker_weight(&tags, &bad_weight);
  static_assert(RN_BAL_WEIGHT_MAX == 10000, "the next text");
  if (bad_weight)
    return "no whole number from 0 to 10000, so it counts as 1, or as 10000 if it is more: scale "
           "the weights of all workers to such numbers";
  if (rn_worker_draining(&tags) && (strcasecmp(value, "false") == 0 ||
                                    strcasecmp(value, "no") == 0 || strcasecmp(value, "off") == 0))
    return "the effect of true, so directors send this node no calls: write false";
  return NULL;
}

static const char *tag_oddity(const char *text, bool own) {
  const char *oddity = rn_config_value_oddity(text);
  if (oddity != NULL)
    return oddity;
  if (strpbrk(text, ",;|") != NULL || text[0] == '[' || (!own && strchr(text, ' ') != NULL))
    return "several words, but tags are compared as a whole: write one tag for each";
  if (strchr(text, '*') != NULL || (!own && text[0] == '!'))
    return "a wildcard or an operator, but tags are compared letter by letter: write the value";
  if (strcmp(text, "True") == 0 || strcmp(text, "False") == 0)
    return "Python's spelling, which does not match true or false: write it in lower case";
  return NULL;
}

/* Whether text is the word but for letter case or a dot at its end. */
static bool nearly(const char *text, const char *word) {
  const size_t len = strlen(word);
  return strncasecmp(text, word, len) == 0 && (text[len] == '\0' || strcmp(text + len, ".") == 0);
}

static const char *role_oddity(const char *name, const char *value) {
  const struct rn_config_key *dflt = &rn_config_keys[RN_CONFIG_director_worker_tags];
  const bool same = strcmp(name, dflt->word) == 0 && strcmp(value, dflt->text) == 0;
  return !same && nearly(name, dflt->word) && nearly(value, dflt->text)
             ? "another spelling than role: worker, by which directors know workers unless they "
               "are told otherwise: write that"
             : NULL;
}

void rn_config_doubt_tag(struct rn_config_errors *errs, const struct rn_config_key *k,
                         struct rn_config_place at, const char *path, const char *name,
                         const char *value) {
  const bool own = k->word[0] == '\0'; /* not the tags that workers must have */
  const char *oddity = own ? own_tag_oddity(name, value) : NULL;
  if (oddity == NULL)
    oddity = role_oddity(name, value);
  doubt(errs, at, path, name, tag_oddity(name, false));
  doubt(errs, at, path, value, oddity != NULL ? oddity : tag_oddity(value, own));
}

/* ---- between keys ---- */

static void doubt_key(struct rn_config_load *l, bool odd, enum rn_config_key_id id,
                      const char *text) {
  const struct rn_config_key *k = &rn_config_keys[id];
  char path[RN_CONFIG_PATH_BYTES];
  snprintf(path, sizeof(path), "%s.%s", rn_config_sections[k->section].name, k->name);
  if (odd)
    rn_config_warn(l->errs, RN_CONFIG_DOUBTFUL, l->given[id].at, path, "%s", text);
}

static bool absent(const struct rn_config_load *l, enum rn_config_key_id id) {
  return l->given[id].seen == RN_CONFIG_ABSENT;
}

/* A switch that says false is meant. One that is missing may have been forgotten. */
void rn_config_doubt_keys(struct rn_config_load *l) {
  const struct rn_config *c = &l->cfg;
  const enum rn_config_key_id require = RN_CONFIG_tls_require_client_cert;
  doubt_key(l, c->director.routes_count > 0 && absent(l, RN_CONFIG_director_enabled),
            RN_CONFIG_director_routes, "nothing is forwarded; write director.enabled: true");
  doubt_key(l, c->cluster.seeds_count > 0 && absent(l, RN_CONFIG_cluster_enabled),
            RN_CONFIG_cluster_seeds, "no seed is contacted; write cluster.enabled: true");
  doubt_key(l, !absent(l, RN_CONFIG_http_listen) && absent(l, RN_CONFIG_http_enabled),
            RN_CONFIG_http_listen, "nothing listens there; write http.enabled: true");
  doubt_key(l, absent(l, require) && l->given[require].at.line != 0 && c->tls.ca[0] != '\0',
            require,
            "found nothing, so clients without a certificate are let in; write true or false");
}
