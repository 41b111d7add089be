/* lib/util/routes.c */
#include "util/routes.h"

#include <string.h>

#include "util/err.h"

static bool is_prefix(const struct rn_route_pattern *p) { return p->text[p->len - 1] == '*'; }

/* The length of the pattern without its "*". */
static uint32_t literal_bytes(const struct rn_route_pattern *p) {
  return p->len - (uint32_t)is_prefix(p);
}

static bool pattern_fits(const char *text, size_t len) {
  const char *star = strchr(text, '*');
  return len > 0 && len <= RN_ROUTE_TEXT_MAX && (star == NULL || star == text + len - 1);
}

/* Whether a is more specific than b: it has more literal bytes, or as many but no "*". */
static bool is_more_specific(const struct rn_route_pattern *a, const struct rn_route_pattern *b) {
  return literal_bytes(a) != literal_bytes(b) ? literal_bytes(a) > literal_bytes(b)
                                              : !is_prefix(a) && is_prefix(b);
}

int rn_routes_add(struct rn_routes *t, const char *text) {
  const size_t len = strlen(text);
  if (!pattern_fits(text, len))
    return RN_ERR_INVAL;
  for (uint32_t i = 0; i < t->count; i++)
    if (strcmp(t->of[i].text, text) == 0)
      return RN_ERR_EXIST;
  if (t->count == RN_ROUTES_MAX)
    return RN_ERR_LIMIT;
  const struct rn_route_pattern p = { text, (uint32_t)len };
  uint32_t at = t->count;
  for (; at > 0 && is_more_specific(&p, &t->of[t->by_length[at - 1]]); at--)
    t->by_length[at] = t->by_length[at - 1];
  t->by_length[at] = (uint8_t)t->count;
  t->of[t->count++] = p;
  return RN_OK;
}

bool rn_route_fits(const struct rn_route_pattern *p, const char *method, size_t len) {
  const uint32_t n = literal_bytes(p);
  return (is_prefix(p) ? n <= len : n == len) && (n == 0 || memcmp(p->text, method, n) == 0);
}

uint32_t rn_routes_match(const struct rn_routes *t, const char *method, size_t len) {
  for (uint32_t i = 0; i < t->count; i++) {
    if (rn_route_fits(&t->of[t->by_length[i]], method, len))
      return t->by_length[i];
  }
  return RN_ROUTE_NONE;
}

int rn_routes_check(const struct rn_routes *t) {
  uint64_t seen = 0;
  if (t->count > RN_ROUTES_MAX)
    return RN_ERR_STATE;
  for (uint32_t i = 0; i < t->count; i++) {
    const uint32_t idx = t->by_length[i];
    if (idx >= t->count || (seen >> idx & 1) != 0 || strlen(t->of[idx].text) != t->of[idx].len ||
        !pattern_fits(t->of[idx].text, t->of[idx].len) ||
        (i > 0 && is_more_specific(&t->of[idx], &t->of[t->by_length[i - 1]])))
      return RN_ERR_STATE;
    seen |= (uint64_t)1 << idx;
  }
  return RN_OK;
}
