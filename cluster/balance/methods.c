/* cluster/balance/methods.c: the tables of methods and records, and the workers that a method may
 * go to. */
#include "cluster/balance/methods_priv.h"

#include <string.h>

/* A worker that lacks a method is asked again early, once that costs a small part of the calls:
 * after this time, and this many calls of the method for each such worker. */
#define LACK_LEAST_NS SECOND_NS
#define LACK_PICKS    256u

/* ---- tables ---- */

static uint32_t first_way(uint64_t key, uint32_t places) {
  return (uint32_t)(key >> 32) % (places / WAYS) * WAYS;
}

/* Returns `places` if the key is not there. */
static uint32_t place_of_key(const uint64_t *keys, uint32_t places, uint64_t key) {
  const uint32_t first = first_way(key, places);
  for (uint32_t at = first; at < first + WAYS; at++)
    if (keys[at] == key)
      return at;
  return places;
}

static bool is_kept(const struct methods *t, uint32_t at, uint64_t now_ns) {
  return t->method_keys[at] != 0 && now_ns < t->methods[at].trouble_ns + METHOD_KEPT_NS;
}

struct method *method_find(struct rn_bal *b, uint64_t key, uint64_t now_ns) {
  struct methods *t = b->methods;
  b->watching = b->watching && now_ns < b->trouble_ns + METHOD_KEPT_NS;
  if (!b->watching || key == 0)
    return NULL;
  const uint32_t at = place_of_key(t->method_keys, RN_BAL_METHODS, key);
  if (at == RN_BAL_METHODS)
    return NULL;
  if (is_kept(t, at, now_ns))
    return &t->methods[at];
  t->method_keys[at] = 0;
  return NULL;
}

/* The worth of a place's content. The lowest is replaced first. */
enum worth { WORTH_NOTHING, WORTH_UNSERVED, WORTH_COUNTS, WORTH_VERDICT };

static enum worth method_worth(const struct methods *t, uint32_t at, uint64_t now_ns) {
  const struct method *m = &t->methods[at];
  if (!is_kept(t, at, now_ns))
    return WORTH_NOTHING;
  if (!m->served)
    return WORTH_UNSERVED;
  return m->lacking_count + m->failing_count > 0 ? WORTH_VERDICT : WORTH_COUNTS;
}

struct method *method_add(struct rn_bal *b, uint64_t key, uint64_t now_ns) {
  struct methods *t = b->methods;
  if (!b->watching) {
    memset(t->method_keys, 0, sizeof(t->method_keys));
    memset(t->record_keys, 0, sizeof(t->record_keys));
    b->watching = true;
  }
  const uint32_t first = first_way(key, RN_BAL_METHODS);
  uint32_t best = first;
  enum worth least = method_worth(t, first, now_ns);
  for (uint32_t at = first + 1; at < first + WAYS && least != WORTH_NOTHING; at++) {
    const enum worth worth = method_worth(t, at, now_ns);
    if (worth < least || (worth == least && t->methods[at].used_ns < t->methods[best].used_ns)) {
      best = at;
      least = worth;
    }
  }
  b->stats.forgotten += least >= WORTH_COUNTS;
  if (least == WORTH_VERDICT)
    return NULL;
  b->trouble_ns = now_ns;
  t->method_keys[best] = key;
  t->methods[best] = (struct method){
    .serial = ++b->method_serial, .trouble_ns = now_ns, .used_ns = now_ns, .cursor = b->cursor
  };
  return &t->methods[best];
}

struct method *method_of_call(struct rn_bal *b, uint64_t key, const struct rn_bal_ask *ask) {
  struct method *m = method_find(b, key, ask->now_ns);
  if (m == NULL && b->offers_differ && key != 0)
    m = method_add(b, key, ask->now_ns);
  if (m == NULL)
    return NULL;
  m->used_ns = ask->now_ns;
  if (m->offer_key == 0) {
    m->offer_key = rn_bal_key(ask->method, ask->method_bytes);
    m->version = 0;
    memcpy(m->name, ask->method,
           ask->method_bytes < sizeof(m->name) ? ask->method_bytes : sizeof(m->name) - 1);
  }
  return m;
}

static uint64_t record_key(const struct rn_bal *b, const struct method *m, const struct item *it) {
  return hash_step(b->method_seed, m->serial ^ it->life) | 1;
}

struct record *record_find(struct rn_bal *b, const struct method *m, const struct item *it) {
  const uint32_t at = place_of_key(b->methods->record_keys, RN_BAL_RECORDS, record_key(b, m, it));
  return at < RN_BAL_RECORDS ? &b->methods->records[at] : NULL;
}

static enum worth record_worth(const struct methods *t, uint32_t at, uint64_t now_ns) {
  const struct record *r = &t->records[at];
  if (t->record_keys[at] == 0 || !is_kept(t, r->method_idx, now_ns) ||
      t->methods[r->method_idx].serial != r->serial || now_ns >= r->used_ns + METHOD_KEPT_NS)
    return WORTH_NOTHING;
  if (!t->methods[r->method_idx].served)
    return WORTH_UNSERVED;
  return r->track.suspect || r->track.outlier.state != RN_OUTLIER_IN ? WORTH_VERDICT : WORTH_COUNTS;
}

struct record *record_add(struct rn_bal *b, const struct method *m, const struct item *it) {
  struct methods *t = b->methods;
  const uint64_t key = record_key(b, m, it);
  const uint32_t first = first_way(key, RN_BAL_RECORDS);
  uint32_t best = first;
  enum worth least = record_worth(t, first, m->trouble_ns);
  for (uint32_t at = first + 1; at < first + WAYS && least != WORTH_NOTHING; at++) {
    const enum worth worth = record_worth(t, at, m->trouble_ns);
    if (worth < least || (worth == least && t->records[at].used_ns < t->records[best].used_ns)) {
      best = at;
      least = worth;
    }
  }
  b->stats.forgotten += least >= WORTH_COUNTS;
  if (least == WORTH_VERDICT)
    return NULL;
  if (t->record_keys[best] != 0)
    t->methods[t->records[best].method_idx].version = 0;
  t->record_keys[best] = key;
  t->records[best] = (struct record){ .serial = m->serial,
                                      .method_idx = (uint16_t)(m - t->methods),
                                      .track.all_then = m->answers,
                                      .method_picks = m->picks };
  return &t->records[best];
}

void record_remove(struct rn_bal *b, const struct record *r) {
  b->methods->record_keys[r - b->methods->records] = 0;
}

/* ---- where a method may go ---- */

static void mark(uint64_t *bits, uint32_t idx) { bits[idx / 64] |= (uint64_t)1 << (idx % 64); }

/* lacking: how many workers lack the method. */
static void end_ejection_if_due(struct rn_bal *b, struct method *m, struct item *it,
                                struct record *r, uint32_t lacking, uint64_t now_ns) {
  struct rn_outlier *o = &r->track.outlier;
  if (r->lacks && memcmp(&r->offer, offer_of(b, it), sizeof(r->offer)) != 0)
    rn_outlier_readmit(o, now_ns);
  if (o->state == RN_OUTLIER_OUT && r->lacks && now_ns >= r->used_ns + LACK_LEAST_NS &&
      m->picks - r->method_picks >= (uint64_t)LACK_PICKS * lacking)
    o->until_ns = now_ns;
  rn_outlier_due(o, now_ns);
  if (o->probe_out && now_ns >= o->until_ns && r->track.probe_may_last)
    method_probe_lasted(b, m, it, r, now_ns);
  else if (o->probe_out && now_ns >= o->until_ns)
    rn_outlier_probe_lost(o);
  if (rn_outlier_lets_in(o))
    return;
  m->wake_ns = rn_least(m->wake_ns, r->lacks ? now_ns + LACK_LEAST_NS / 4 : o->until_ns);
}

void method_survey(struct rn_bal *b, struct method *m, uint64_t now_ns) {
  if (m->version == b->version && now_ns < m->wake_ns)
    return;
  const uint32_t lacking = m->lacking_count > 0 ? m->lacking_count : 1;
  m->version = b->version;
  m->wake_ns = UINT64_MAX;
  m->lacking_count = m->failing_count = 0;
  memset(m->lacking, 0, sizeof(m->lacking));
  memset(m->failing, 0, sizeof(m->failing));
  memset(m->barred, 0, sizeof(m->barred));
  memset(m->never, 0, sizeof(m->never));
  for (uint32_t i = 0; i < b->snapshot->count; i++) {
    if (m->offer_key != 0 && rn_offer_lacks(offer_of(b, &b->items[i]), m->offer_key)) {
      mark(m->lacking, i);
      mark(m->barred, i);
      m->lacking_count++;
      if (rn_offer_lacks(&b->items[i].offered, m->offer_key))
        mark(m->never, i);
      continue;
    }
    struct record *r = record_find(b, m, &b->items[i]);
    if (r != NULL)
      end_ejection_if_due(b, m, &b->items[i], r, lacking, now_ns);
    if (r == NULL || r->track.outlier.state == RN_OUTLIER_IN)
      continue;
    mark(r->lacks ? m->lacking : m->failing, i);
    m->lacking_count += r->lacks;
    m->failing_count += !r->lacks;
    if (!rn_outlier_lets_in(&r->track.outlier))
      mark(m->barred, i);
  }
}

bool method_is_paused(struct rn_bal *b, const struct method *m, uint32_t idx,
                      const struct rn_bal_ask *ask) {
  const struct record *r = record_find(b, m, &b->items[idx]);
  const bool is_peers_turn = ask->filter == NULL && m->last_key == b->items[idx].key;
  return r != NULL && ask->now_ns < rn_track_paused_until_ns(&r->track, m->answers, is_peers_turn);
}

void method_begin(struct rn_bal *b, struct method *m, struct rn_bal_ticket *t) {
  struct record *r = record_find(b, m, &b->items[t->idx]);
  m->picks++;
  m->last_key = t->key;
  if (r == NULL)
    return;
  rn_track_picked(&r->track, m->answers, t->begin_ns);
  t->method_probe = rn_track_probe(&r->track, t->begin_ns);
  if (t->method_probe)
    m->version = 0;
}

void method_probe_lost(struct rn_bal *b, const struct item *it, const struct rn_bal_ticket *t,
                       uint64_t now_ns) {
  struct method *m = method_find(b, t->method, now_ns);
  struct record *r = m != NULL ? record_find(b, m, it) : NULL;
  if (r == NULL)
    return;
  rn_outlier_probe_lost(&r->track.outlier);
  m->version = 0;
}

/* ---- questions ---- */

static void tell_each(const struct rn_bal *b, const struct method *m, bool lacks,
                      rn_bal_trouble *tell, void *ctx) {
  for (uint32_t word = 0; word < SET_WORDS; word++)
    for (uint64_t bits = (lacks ? m->lacking : m->failing)[word]; bits != 0; bits &= bits - 1)
      tell(ctx, &rn_worker_set_workers(b->snapshot)[word * 64 + (uint32_t)__builtin_ctzll(bits)],
           m->name, lacks);
}

void rn_bal_troubles(struct rn_bal *b, uint64_t now_ns, rn_bal_trouble *tell, void *ctx) {
  for (uint32_t at = 0; b->watching && at < RN_BAL_METHODS; at++) {
    struct method *m = &b->methods->methods[at];
    if (!is_kept(b->methods, at, now_ns) || !m->served)
      continue;
    method_survey(b, m, now_ns);
    if (m->lacking_count < b->eligible) /* else the name is mistyped: no worker is to blame */
      tell_each(b, m, true, tell, ctx);
    tell_each(b, m, false, tell, ctx);
  }
}
