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

/* Reads digits until the number is above `most`. False: v is no number. */
static bool read_number(struct rn_bin_str v, uint32_t most, uint32_t *out) {
  *out = 0;
  for (size_t i = 0; i < v.len && *out <= most; i++) {
    if (v.p[i] < '0' || v.p[i] > '9')
      return false;
    *out = *out * 10 + (uint32_t)(v.p[i] - '0');
  }
  return v.len > 0;
}

uint32_t rn_worker_weight(const struct rn_tags *t, bool *bad) {
  struct rn_bin_str v;
  uint32_t weight = 1;
  const bool is_number = !get(t, "weight", &v) || read_number(v, RN_BAL_WEIGHT_MAX, &weight);
  *bad = !is_number || weight > RN_BAL_WEIGHT_MAX;
  return !*bad ? weight : is_number ? RN_BAL_WEIGHT_MAX : 1;
}

uint32_t rn_worker_drain_s(const struct rn_tags *t) {
  struct rn_bin_str v;
  uint32_t seconds = 0;
  return get(t, RN_DRAIN_TAG, &v) && read_number(v, UINT16_MAX, &seconds) ? seconds : 0;
}

static struct rn_offer offer_in(const struct rn_tags *t, const char *key) {
  struct rn_bin_str v = { "", 0 };
  (void)get(t, key, &v);
  return rn_offer_read(v.p, v.len);
}

struct rn_offer rn_worker_offer(const struct rn_tags *t) { return offer_in(t, RN_OFFER_TAG); }
struct rn_offer rn_worker_leaving(const struct rn_tags *t) { return offer_in(t, RN_LEAVING_TAG); }

uint64_t rn_worker_digest(const struct rn_tags *t) {
  static const char digits[16] = { '0', '1', '2', '3', '4', '5', '6', '7',
                                   '8', '9', 'a', 'b', 'c', 'd', 'e', 'f' };
  struct rn_bin_str v;
  uint64_t digest = 0;
  if (!get(t, RN_DIGEST_TAG, &v) || v.len != 16)
    return 0;
  for (size_t i = 0; i < v.len; i++) {
    const char *digit = memchr(digits, v.p[i], sizeof(digits));
    if (digit == NULL)
      return 0;
    digest = digest << 4U | (uint64_t)(digit - digits);
  }
  return digest;
}

uint64_t rn_worker_zone(const struct rn_tags *t) {
  struct rn_bin_str v;
  return get(t, "zone", &v) && v.len > 0 ? rn_bal_key(v.p, v.len) : 0;
}
