/* cluster/worker_tags.c */
#include "cluster/worker_tags.h"

#include <string.h>

#include "cluster/balance/worker_set.h"

static bool get(const struct rn_tags *t, const char *key, struct rn_bin_str *value) {
  return rn_tags_get(t, (struct rn_bin_str){ key, strlen(key) }, value);
}

static bool is_text(struct rn_bin_str s, const char *text) {
  return s.len == strlen(text) && (s.len == 0 || memcmp(s.p, text, s.len) == 0);
}

bool rn_tags_director(const struct rn_tags *t) {
  struct rn_bin_str v;
  return get(t, RN_DIRECTOR_TAG, &v);
}

bool rn_worker_draining(const struct rn_tags *t) {
  struct rn_bin_str v;
  return get(t, "draining", &v) && !is_text(v, "") && !is_text(v, "0") && !is_text(v, "no") &&
         !is_text(v, "false");
}

uint32_t rn_worker_weight(const struct rn_tags *t, bool *bad) {
  struct rn_bin_str v;
  uint32_t weight = 0;
  *bad = false;
  if (!get(t, "weight", &v))
    return 1;
  for (size_t i = 0; i < v.len && weight <= RN_BAL_WEIGHT_MAX; i++) {
    if (v.p[i] < '0' || v.p[i] > '9') {
      *bad = true;
      return 1;
    }
    weight = weight * 10 + (uint32_t)(v.p[i] - '0');
  }
  *bad = v.len == 0 || weight > RN_BAL_WEIGHT_MAX;
  return !*bad ? weight : v.len > 0 ? RN_BAL_WEIGHT_MAX : 1;
}

struct rn_offer rn_worker_offer(const struct rn_tags *t) {
  struct rn_bin_str v = { "", 0 };
  (void)get(t, RN_OFFER_TAG, &v);
  return rn_offer_read(v.p, v.len);
}

uint64_t rn_worker_zone(const struct rn_tags *t) {
  struct rn_bin_str v;
  return get(t, "zone", &v) && v.len > 0 ? rn_bal_key(v.p, v.len) : 0;
}
