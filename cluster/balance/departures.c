/* cluster/balance/departures.c */
#include "cluster/balance/departures.h"

#include <stdbool.h>
#include <string.h>

static const struct rn_offer no_offer;

static bool are_equal(const struct rn_offer *a, const struct rn_offer *b) {
  return memcmp(a, b, sizeof(*a)) == 0;
}

static bool offers(const struct rn_offer *o, uint64_t key) {
  return !are_equal(o, &no_offer) && !rn_offer_lacks(o, key);
}

/* NULL: the set has no such worker, or that takes no calls. */
static const struct rn_bal_worker *usable_at(const struct rn_worker_set *set, uint32_t idx) {
  const struct rn_bal_worker *w = idx < set->count ? &rn_worker_set_workers(set)[idx] : NULL;
  return w != NULL && (w->flags & RN_BAL_DRAINING) == 0 ? w : NULL;
}

/* key: of a method that the worker has to offer; 0: any worker counts. */
static bool has_usable(const struct rn_worker_set *set, uint64_t key) {
  for (uint32_t i = 0; set != NULL && i < set->count; i++)
    if (usable_at(set, i) != NULL &&
        (key == 0 || offers(&rn_worker_set_workers(set)[i].offer, key)))
      return true;
  return false;
}

static bool has_shrunk(const struct rn_offer *before, const struct rn_offer *after) {
  for (uint32_t i = 0; i < RN_OFFER_WORDS; i++)
    if ((before->bits[i] & ~after->bits[i]) != 0)
      return true;
  return false;
}

/* The workers of one deployment change alike, and share an entry. */
static void remember(struct rn_departures *d, struct rn_departure change) {
  struct rn_departure *to = d->of;
  for (struct rn_departure *at = d->of; at < d->of + RN_DEPARTURES; at++) {
    if (are_equal(&at->before, &change.before) && are_equal(&at->after, &change.after)) {
      to = at;
      break;
    }
    if (at->at_ns < to->at_ns)
      to = at;
  }
  *to = change;
}

/* A service leaves the offer when its drain begins. With apps.tags, its worker leaves the set after
 * the end of that drain, which is the time that counts. */
static void renew(struct rn_departures *d, const struct rn_offer *last, uint64_t now_ns) {
  for (struct rn_departure *at = d->of; at < d->of + RN_DEPARTURES; at++)
    if (are_equal(&at->after, last) && now_ns < at->at_ns + RN_DEPARTURES_KEPT_NS)
      at->at_ns = now_ns;
}

static void note_gone(struct rn_departures *d, const struct rn_offer *last, uint64_t now_ns) {
  if (!are_equal(last, &no_offer))
    renew(d, last, now_ns);
  remember(d, (struct rn_departure){ *last, no_offer, now_ns });
}

void rn_departures_await(struct rn_departures *d, const char *offer, size_t offer_bytes,
                         uint64_t now_ns) {
  const struct rn_offer last = rn_offer_read(offer, offer_bytes);
  note_gone(d, &last, now_ns);
}

void rn_departures_note(struct rn_departures *d, const struct rn_worker_set *before,
                        const struct rn_worker_set *after, uint64_t now_ns) {
  for (uint32_t i = 0; before != NULL && i < before->count; i++) {
    const struct rn_bal_worker *was = usable_at(before, i);
    if (was == NULL)
      continue;
    const struct rn_bal_worker *is =
        after != NULL ? usable_at(after, rn_worker_set_find(after, was->key)) : NULL;
    if (is == NULL)
      note_gone(d, &was->offer, now_ns);
    else if (has_shrunk(&was->offer, &is->offer))
      remember(d, (struct rn_departure){ was->offer, is->offer, now_ns });
  }
}

uint64_t rn_departures_gone_ns(const struct rn_departures *d, const struct rn_worker_set *present,
                               const char *method, size_t method_bytes, uint64_t now_ns) {
  const uint64_t key = rn_bal_key(method, method_bytes);
  uint64_t gone_ns = 0;
  for (const struct rn_departure *at = d->of; at < d->of + RN_DEPARTURES; at++) {
    if (at->at_ns <= gone_ns || now_ns >= at->at_ns + RN_DEPARTURES_KEPT_NS)
      continue;
    if (are_equal(&at->before, &no_offer) ? !has_usable(present, 0)
                                          : offers(&at->before, key) && !offers(&at->after, key))
      gone_ns = at->at_ns;
  }
  return gone_ns != 0 && has_usable(present, key) ? now_ns : gone_ns;
}
