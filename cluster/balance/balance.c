/* cluster/balance/balance.c: adopts snapshots, decides which workers can be chosen, and counts open
 * calls. */
#include "cluster/balance/balance.h"

#include <string.h>

#include "cluster/balance/batching.h"
#include "cluster/balance/methods_priv.h"
#include "util/err.h"
#include "util/layout.h"

#define NEVER_NS UINT64_MAX
#define QUICK_NS UINT64_C(2000000)

/* ---- memory ---- */

/* Memory to divide up; without mem, only its size is computed. */
struct room {
  char *mem; /* or NULL */
  size_t used;
};

static void *carve(struct room *r, size_t bytes, uint32_t n) {
  void *p = r->mem != NULL ? r->mem + r->used : NULL;
  r->used += (bytes * n + 63) & ~(size_t)63;
  return p;
}

static size_t lay_out(struct rn_bal *b, void *mem, uint32_t workers) {
  struct room at = { mem, 0 };
  const uint32_t arcs = (uint32_t)rn_double_to(2, 2 * RN_BAL_POINTS * workers);
  carve(&at, sizeof(*b), 1);
  b->items = carve(&at, sizeof(struct item), workers);
  b->spare = carve(&at, sizeof(struct item), workers);
  b->slots = carve(&at, sizeof(uint16_t), workers);
  b->set.at = carve(&at, sizeof(uint16_t), workers);
  b->rest.at = carve(&at, sizeof(uint16_t), workers);
  b->narrow.at = carve(&at, sizeof(uint16_t), workers);
  b->turns = carve(&at, sizeof(struct turn), workers);
  b->ring = carve(&at, sizeof(uint64_t), workers * RN_BAL_POINTS);
  b->ring_first = carve(&at, sizeof(uint16_t), arcs);
  b->methods = carve(&at, sizeof(struct methods), 1);
  return at.used;
}

static bool workers_fit(uint32_t workers) { return workers >= 1 && workers <= RN_BAL_WORKERS_MAX; }

size_t rn_bal_footprint(uint32_t workers) {
  struct rn_bal b;
  return workers_fit(workers) ? lay_out(&b, NULL, workers) : 0;
}

static int config_check(const struct rn_bal_config *cfg) {
  if (cfg->strategy == NULL || cfg->decay_ns == 0)
    return RN_ERR_INVAL;
  return rn_outlier_config_check(&cfg->outlier);
}

int rn_bal_init(void *mem, uint32_t workers, const struct rn_bal_config *cfg, struct rn_load *load,
                uint64_t seed, struct rn_bal **out) {
  if (!workers_fit(workers) || load == NULL || config_check(cfg) != RN_OK)
    return RN_ERR_INVAL;
  struct rn_bal *b = mem;
  memset(b, 0, sizeof(*b));
  lay_out(b, mem, workers);
  b->capacity = workers;
  b->cfg = *cfg;
  b->load = load;
  b->wake_ns = NEVER_NS;
  rn_rng_init(&b->rng, seed);
  b->turn_now = rn_rng_next(&b->rng);
  /* Not from rng: clients can see which workers it chooses. */
  b->method_seed = rn_bal_key((const char *)&seed, sizeof(seed));
  b->name_seed = b->method_seed;
  *out = b;
  return RN_OK;
}

void rn_bal_name_seed(struct rn_bal *b, uint64_t seed) { b->name_seed = seed; }

int rn_bal_configure(struct rn_bal *b, const struct rn_bal_config *cfg) {
  int err = config_check(cfg);
  if (err != RN_OK)
    return err;
  b->cfg = *cfg;
  b->dirty = true;
  return RN_OK;
}

/* ---- snapshots ---- */

/* Keeps the measured values of workers that are in both snapshots. Both are sorted by key. */
static void carry_over(struct rn_bal *b, const struct rn_worker_set *snapshot) {
  const struct rn_bal_worker *w = rn_worker_set_workers(snapshot);
  struct item *old = b->items, *items = b->spare;
  uint32_t old_count = b->snapshot != NULL ? b->snapshot->count : 0;
  b->open_count = 0;
  b->offers_differ = false;
  for (uint32_t i = 0, from = 0; i < snapshot->count; i++) {
    while (from < old_count && old[from].key < w[i].key)
      from++;
    if (from < old_count && old[from].key == w[i].key)
      items[i] = old[from];
    else
      items[i] =
          (struct item){ .key = w[i].key, .since = snapshot->version, .turn = b->turn_now - 1 };
    items[i].weight = w[i].weight;
    items[i].life = hash_step(b->method_seed, w[i].key + items[i].since);
    items[i].life = hash_step(b->method_seed, items[i].life ^ (w[i].digest & RN_DIGEST_LEFT));
    for (uint32_t word = 0; word < RN_OFFER_WORDS; word++)
      items[i].offered.bits[word] |= w[i].offer.bits[word];
    b->offers_differ |= memcmp(&w[i].offer, &w[0].offer, sizeof(w[i].offer)) != 0 ||
                        memcmp(&items[i].offered, &items[0].offered, sizeof(w[i].offer)) != 0;
    b->slots[i] = w[i].slot;
    b->open_count += items[i].open_count;
    rn_load_claim(b->load, w[i].slot, w[i].key);
  }
  b->items = items;
  b->spare = old;
}

/* Round robin goes on with the worker that would have been next. */
static uint32_t cursor_in(const struct rn_bal *b, const struct rn_worker_set *snapshot) {
  const struct rn_bal_worker *w = rn_worker_set_workers(snapshot);
  if (b->snapshot == NULL || b->snapshot->count == 0 || b->cursor >= b->snapshot->count)
    return 0;
  uint32_t at = 0;
  while (at < snapshot->count && w[at].key < b->items[b->cursor].key)
    at++;
  return at;
}

int rn_bal_adopt(struct rn_bal *b, const struct rn_worker_set *snapshot) {
  const struct rn_bal_worker *w = rn_worker_set_workers(snapshot);
  if (b->snapshot != NULL && snapshot->version <= b->version)
    return RN_ERR_STATE;
  if (snapshot->count > b->capacity)
    return RN_ERR_TOOBIG;
  for (uint32_t i = 0; i < snapshot->count; i++)
    if (w[i].slot >= b->load->slots)
      return RN_ERR_INVAL;
  if (b->snapshot != NULL && b->snapshot->count > 0)
    b->cursor = cursor_in(b, snapshot);
  else /* random, so that not all lcores begin with the first worker */
    b->cursor = snapshot->count > 0 ? (uint32_t)rn_rng_below(&b->rng, snapshot->count) : 0;
  carry_over(b, snapshot);
  b->snapshot = snapshot;
  b->version = snapshot->version;
  b->batch_count = 0;
  b->dirty = true;
  return RN_OK;
}

/* ---- which workers can be chosen ---- */

static void set_clear(struct rn_bal_set *s) {
  s->count = 0;
  memset(s->bits, 0, sizeof(s->bits));
}

static void set_add(struct rn_bal_set *s, uint32_t idx) {
  s->bits[idx / 64] |= (uint64_t)1 << (idx % 64);
  s->at[s->count++] = (uint16_t)idx;
}

/* Fills s->at from s->bits. */
static void set_list(const struct rn_bal *b, struct rn_bal_set *s) {
  s->count = 0;
  for (uint32_t w = 0; w <= (b->snapshot->count - 1) / 64; w++)
    for (uint64_t bits = s->bits[w]; bits != 0; bits &= bits - 1)
      s->at[s->count++] = (uint16_t)(w * 64 + (uint32_t)__builtin_ctzll(bits));
}

static bool let_in(const struct rn_bal *b, const struct rn_bal_worker *w, uint32_t idx) {
  if ((w->flags & RN_BAL_DRAINING) != 0)
    return false;
  return b->panic ||
         ((w->flags & RN_BAL_EJECTED) == 0 && rn_outlier_lets_in(&b->items[idx].outlier));
}

/* Fills s with all workers that can be used; near: only those in our zone. */
static void balance_fill(const struct rn_bal *b, struct rn_bal_set *s, bool near) {
  const struct rn_bal_worker *w = rn_worker_set_workers(b->snapshot);
  set_clear(s);
  for (uint32_t i = 0; i < b->snapshot->count; i++)
    if (let_in(b, &w[i], i) && (!near || (w[i].flags & RN_BAL_NEAR) != 0))
      set_add(s, i);
}

/* Counts the ejected workers, and finds out when the first ejection ends. */
static void survey(struct rn_bal *b, uint64_t now_ns) {
  const struct rn_bal_worker *w = rn_worker_set_workers(b->snapshot);
  b->eligible = b->out = 0;
  b->wake_ns = NEVER_NS;
  for (uint32_t i = 0; i < b->snapshot->count; i++) {
    struct rn_outlier *o = &b->items[i].outlier;
    rn_outlier_due(o, now_ns);
    if (o->state == RN_OUTLIER_OUT && o->until_ns < b->wake_ns)
      b->wake_ns = o->until_ns;
    if ((w[i].flags & RN_BAL_DRAINING) != 0)
      continue;
    b->eligible++;
    b->out += (w[i].flags & RN_BAL_EJECTED) != 0 || o->state != RN_OUTLIER_IN;
  }
  b->panic = 2 * b->out > b->eligible;
}

static bool has_near(const struct rn_worker_set *p) {
  const struct rn_bal_worker *w = rn_worker_set_workers(p);
  for (uint32_t i = 0; i < p->count; i++)
    if ((w[i].flags & RN_BAL_NEAR) != 0)
      return true;
  return false;
}

static void balance_renew(struct rn_bal *b, uint64_t now_ns) {
  survey(b, now_ns);
  balance_fill(b, &b->set, b->cfg.near_first);
  b->away = b->cfg.near_first && b->set.count == 0 && has_near(b->snapshot);
  if (b->cfg.near_first && b->set.count == 0)
    balance_fill(b, &b->set, false);
  b->set_open = 0;
  for (uint32_t i = 0; i < b->set.count; i++)
    b->set_open += b->items[b->set.at[i]].open_count;
  b->dirty = false;
  if (b->cfg.strategy->changed != NULL)
    b->cfg.strategy->changed(b);
}

void balance_refresh(struct rn_bal *b, uint64_t now_ns) {
  if (b->dirty)
    balance_renew(b, now_ns);
}

static void leave_out(const struct rn_bal *b, struct rn_bal_set *s,
                      const struct rn_bal_tried *tried) {
  for (uint32_t i = 0; i < tried->count && i < RN_BAL_TRIED_MAX; i++) {
    uint32_t idx = rn_worker_set_find(b->snapshot, tried->key[i]);
    if (idx < b->snapshot->count)
      s->bits[idx / 64] &= ~((uint64_t)1 << (idx % 64));
  }
  set_list(b, s);
}

/* The usual set without the tried workers. If none is left, workers of all zones without the tried
 * ones. */
static const struct rn_bal_set *without(struct rn_bal *b, const struct rn_bal_tried *tried) {
  bool any = false;
  for (uint32_t i = 0; i < tried->count && i < RN_BAL_TRIED_MAX && !any; i++) {
    uint32_t idx = rn_worker_set_find(b->snapshot, tried->key[i]);
    any = idx < b->snapshot->count && set_has(&b->set, idx);
  }
  if (!any)
    return &b->set;
  b->stats.again++;
  memcpy(b->rest.bits, b->set.bits, sizeof(b->rest.bits));
  leave_out(b, &b->rest, tried);
  if (b->rest.count == 0 && b->cfg.near_first && !b->away) {
    balance_fill(b, &b->rest, false);
    leave_out(b, &b->rest, tried);
  }
  return &b->rest;
}

/* ---- which workers a method can go to ---- */

/* Makes b->narrow the workers of `from` that are not in `out`. False: there are none. */
static bool narrow(struct rn_bal *b, const struct rn_bal_set *from, const uint64_t *out) {
  for (uint32_t w = 0; w < SET_WORDS; w++)
    b->narrow.bits[w] = from->bits[w] & ~out[w];
  set_list(b, &b->narrow);
  return b->narrow.count > 0;
}

/* The same for the workers of all zones that the call has not tried. any: also ejected ones. */
static bool narrow_all(struct rn_bal *b, const struct rn_bal_ask *ask, bool any,
                       const uint64_t *out) {
  const struct rn_bal_worker *w = rn_worker_set_workers(b->snapshot);
  set_clear(&b->narrow);
  for (uint32_t i = 0; i < b->snapshot->count; i++)
    if (any ? (w[i].flags & RN_BAL_DRAINING) == 0 : let_in(b, &w[i], i))
      set_add(&b->narrow, i);
  if (ask->tried != NULL)
    leave_out(b, &b->narrow, ask->tried);
  return narrow(b, &b->narrow, out);
}

/* Makes b->narrow the first untried worker that has never offered the method, if there is one. A
 * full list of tried workers forgets the oldest, so the search then goes on behind the newest. */
static void seek(struct rn_bal *b, const struct method *m, const struct rn_bal_ask *ask) {
  const struct rn_bal_tried *tried = ask->tried;
  const uint32_t last = rn_worker_set_find(b->snapshot, tried->key[tried->count - 1]);
  uint64_t out[SET_WORDS];
  for (uint32_t w = 0; w < SET_WORDS; w++)
    out[w] = ~m->never[w];
  const bool resumes = tried->count + 1 >= RN_BAL_TRIED_MAX && last < b->snapshot->count &&
                       (out[last / 64] >> last % 64 & 1) == 0;
  uint32_t idx = resumes ? last : 0;
  (void)narrow_all(b, ask, false, out);
  while (idx < b->snapshot->count && !set_has(&b->narrow, idx))
    idx++;
  set_clear(&b->narrow);
  if (idx < b->snapshot->count)
    set_add(&b->narrow, idx);
}

/* Rule 4 of balance.h. The set is empty if the call has no worker left. */
__attribute__((noinline)) static const struct rn_bal_set *
set_of_method(struct rn_bal *b, struct method *m, const struct rn_bal_set *set,
              const struct rn_bal_ask *ask) {
  method_survey(b, m, ask->now_ns);
  if (m->lacking_count + m->failing_count == 0)
    return set;
  if (narrow(b, set, m->barred) || narrow_all(b, ask, false, m->barred) ||
      narrow_all(b, ask, false, m->lacking) || narrow_all(b, ask, true, m->lacking))
    return &b->narrow;
  /* A worker's own answer tells the client that the method is unknown, or us that it is back. A
   * worker that has had the method keeps the call while its application restarts. */
  if (ask->tried == NULL || ask->tried->count == 0)
    return narrow_all(b, ask, false, m->never) ? &b->narrow : set;
  if (ask->tried->seeks)
    seek(b, m, ask);
  return &b->narrow;
}

static uint32_t choose(struct rn_bal *b, const struct rn_bal_set *set,
                       const struct rn_bal_ask *ask) {
  return set->count == 1 ? set->at[0] : b->cfg.strategy->pick(b, set, ask);
}

/* The method takes turns by itself: calls of two methods that alternate could else miss a worker
 * for ever. */
__attribute__((noinline)) static uint32_t choose_for_method(struct rn_bal *b, struct method *m,
                                                            const struct rn_bal_set *set,
                                                            const struct rn_bal_ask *ask) {
  const uint32_t cursor = b->cursor;
  b->cursor = m->cursor;
  const uint32_t idx = choose(b, set, ask);
  m->cursor = b->cursor;
  b->cursor = cursor;
  return idx;
}

/* Rule 5 of balance.h. */
static const struct rn_bal_set *without_paused(struct rn_bal *b, const struct method *m,
                                               const struct rn_bal_set *set,
                                               const struct rn_bal_ask *ask) {
  uint64_t out[SET_WORDS] = { 0 };
  uint32_t count = 0;
  for (uint32_t i = 0; m->answers.errors > 0 && i < set->count; i++) {
    const bool is_paused = method_is_paused(b, m, set->at[i], ask);
    out[set->at[i] / 64] |= (uint64_t)is_paused << (set->at[i] % 64);
    count += is_paused;
  }
  return count > 0 && count < set->count && narrow(b, set, out) ? &b->narrow : set;
}

/* UINT32_MAX: the filter allows no worker of set. */
__attribute__((noinline)) static uint32_t choose_filtered(struct rn_bal *b, struct method *m,
                                                          const struct rn_bal_set *set,
                                                          const struct rn_bal_ask *ask) {
  const struct rn_bal_worker *w = rn_worker_set_workers(b->snapshot);
  const struct rn_bal_filter *f = ask->filter;
  uint32_t own = UINT32_MAX;
  if (rn_bal_uses_affinity(b)) {
    own = m != NULL ? choose_for_method(b, m, set, ask) : choose(b, set, ask);
    if (f->may(f->ctx, w[own].key, w[own].slot, &w[own].addr))
      return f->take(f->ctx, w[own].key, w[own].slot) ? own : UINT32_MAX;
    if (!b->cfg.strategy->spills)
      return UINT32_MAX;
    set = m != NULL ? without_paused(b, m, set, ask) : set;
  }
  const uint32_t first = (uint32_t)rn_rng_below(&b->rng, set->count);
  uint64_t out[SET_WORDS] = { 0 };
  bool all = true;
  for (uint32_t i = 0; i < set->count; i++) {
    const uint32_t at = set->at[(first + i) % set->count];
    const bool may = at != own && f->may(f->ctx, w[at].key, w[at].slot, &w[at].addr);
    out[at / 64] |= (uint64_t)!may << (at % 64);
    all &= may;
  }
  if (!all && !narrow(b, set, out))
    return UINT32_MAX;
  set = all ? set : &b->narrow;
  const uint32_t idx = m != NULL ? choose_for_method(b, m, set, ask) : choose(b, set, ask);
  return f->take(f->ctx, w[idx].key, w[idx].slot) ? idx : UINT32_MAX;
}

/* ---- calls ---- */

static bool may_batch(const struct rn_bal *b, const struct rn_bal_ask *ask) {
  return b->cfg.batch > 1 && b->cfg.strategy->batches && ask->method != NULL && !ask->streaming;
}

static void balance_begin(struct rn_bal *b, uint32_t idx, const struct rn_bal_ask *ask,
                          uint64_t method, struct rn_bal_ticket *t) {
  struct item *it = &b->items[idx];
  *t = (struct rn_bal_ticket){ .key = it->key,
                               .version = b->version,
                               .begin_ns = ask->now_ns,
                               .method = method,
                               .method_bytes = ask->method_bytes,
                               .affinity = (uint16_t)(ask->affinity >> 48 ^ ask->affinity),
                               .idx = (uint16_t)idx,
                               .slot = b->slots[idx] };
  t->may_be_slow = !may_batch(b, ask) || !batch_is_quick(b, idx, method, ask->now_ns);
  b->load->slot[t->slot].is_quick = b->is_quick;
  t->counted = rn_load_begin(b->load, t->slot, it->key, t->may_be_slow, &t->generation);
  if (it->open_count == 0)
    it->moved_ns = ask->now_ns;
  if (may_batch(b, ask))
    t->among = it->open_count < UINT16_MAX ? (uint16_t)(it->open_count + 1) : UINT16_MAX;
  it->open_count++;
  b->open_count++;
  b->in_flight++;
  b->set_open += set_has(&b->set, idx);
  if (__builtin_expect(it->outlier.state != RN_OUTLIER_IN, 0) && rn_outlier_probe(&it->outlier)) {
    t->probe = true;
    b->stats.probes++;
    b->dirty = true; /* no other call may go there until this one has ended */
  }
}

bool rn_bal_uses_affinity(const struct rn_bal *b) { return b->cfg.strategy->uses_affinity; }
bool rn_bal_uses_reports(const struct rn_bal *b) { return b->cfg.strategy->uses_reports; }

int rn_bal_pick(struct rn_bal *b, const struct rn_bal_ask *ask, struct rn_bal_ticket *out) {
  if (b->snapshot == NULL || b->snapshot->count == 0) {
    b->stats.none++;
    return RN_ERR_NOENT;
  }
  if (b->cfg.max_open > 0 && b->in_flight >= b->cfg.max_open) {
    b->stats.limit++;
    return RN_ERR_LIMIT;
  }
  if (b->dirty || ask->now_ns >= b->wake_ns)
    balance_renew(b, ask->now_ns);
  const struct rn_bal_set *set = &b->set;
  if (ask->tried != NULL && ask->tried->count > 0)
    set = without(b, ask->tried);
  if (set->count == 0 && ask->or_tried)
    set = &b->set;
  const uint64_t key =
      ask->method != NULL ? method_key(b->name_seed, ask->method, ask->method_bytes, ask->streaming)
                          : 0;
  struct method *m = b->watching || b->offers_differ ? method_of_call(b, key, ask) : NULL;
  if (m != NULL)
    set = set_of_method(b, m, set, ask);
  if (m != NULL && !rn_bal_uses_affinity(b))
    set = without_paused(b, m, set, ask);
  if (set->count == 0) {
    b->stats.none++;
    return RN_ERR_NOENT;
  }
  uint32_t idx = b->batch_idx;
  b->epoch = b->is_quick ? rn_load_epoch(ask->now_ns) : RN_LOAD_EXACT;
  if (ask->filter != NULL) {
    if ((idx = choose_filtered(b, m, set, ask)) == UINT32_MAX)
      return RN_ERR_AGAIN;
  } else if (!may_batch(b, ask)) {
    idx = m != NULL ? choose_for_method(b, m, set, ask) : choose(b, set, ask);
  } else if (batch_goes_on(b, set, key, ask->now_ns)) {
    b->batch_count++;
    b->stats.batched++;
  } else {
    idx = m != NULL ? choose_for_method(b, m, set, ask) : choose(b, set, ask);
    batch_begin(b, idx, key, ask->now_ns);
  }
  b->stats.picks++;
  b->stats.panic += b->panic;
  balance_begin(b, idx, ask, key, out);
  if (m != NULL)
    method_begin(b, m, out);
  return RN_OK;
}

const struct rn_bal_worker *rn_bal_worker_of(const struct rn_bal *b,
                                             const struct rn_bal_ticket *t) {
  return &rn_worker_set_workers(b->snapshot)[t->idx];
}

static void result(struct rn_bal *b, struct item *it, const struct rn_bal_ticket *t, bool good,
                   uint64_t now_ns) {
  if (!good) /* b->out must be up to date */
    balance_refresh(b, now_ns);
  bool allowed = 2 * (b->out + 1) <= b->eligible;
  switch (rn_outlier_result(&it->outlier, &b->cfg.outlier, good, t->probe, allowed, now_ns)) {
  case RN_OUTLIER_NOTHING:
    return;
  case RN_OUTLIER_SPARED:
    b->stats.spared++;
    return;
  case RN_OUTLIER_EJECTED:
    b->stats.ejected++;
    break;
  case RN_OUTLIER_READMITTED:
    b->stats.readmitted++;
    break;
  case RN_OUTLIER_PROBED:
    break;
  }
  b->dirty = true;
}

void rn_bal_answered(struct rn_bal *b, struct rn_bal_ticket *t, uint64_t now_ns) {
  struct item *it = t->answered ? NULL : item_of(b, t);
  t->answered = true;
  if (it == NULL)
    return;
  const uint64_t took_ns = now_ns > t->begin_ns ? now_ns - t->begin_ns : 0;
  ewma_add(b, it, took_ns, now_ns);
  it->moved_ns = now_ns;
  b->is_quick = b->typical_ns < (double)QUICK_NS;
  if (t->among > 0)
    batch_answered(b, it, t, took_ns, now_ns);
  if (b->cfg.strategy->uses_reports)
    least_load_answered(b, it, took_ns, now_ns);
  result(b, it, t, true, now_ns);
  t->probe = false; /* the probe has its result */
}

void rn_bal_replied(struct rn_bal *b, struct rn_bal_ticket *t, enum rn_bal_reply reply,
                    uint64_t now_ns) {
  if (reply <= RN_BAL_BEGUN && !t->has_begun && t->version == b->version)
    b->items[t->idx].result_ns = now_ns - t->begin_ns;
  if (b->watching || reply > RN_BAL_BEGUN)
    method_replied(b, t, reply, now_ns);
  t->has_begun |= reply == RN_BAL_BEGUN;
}

void rn_bal_done(struct rn_bal *b, struct rn_bal_ticket *t, enum rn_bal_outcome outcome,
                 uint64_t now_ns) {
  if (t->counted)
    rn_load_end(b->load, t->slot, t->may_be_slow, t->generation);
  RN_ASSERT(b->in_flight > 0);
  b->in_flight--;
  struct item *it = item_of(b, t);
  if (it == NULL) {
    b->stats.gone++;
    return;
  }
  uint32_t idx = (uint32_t)(it - b->items);
  RN_ASSERT(it->open_count > 0);
  const bool bad = outcome == RN_BAL_BAD;
  if (rn_bal_is_silence(t, outcome))
    method_silent(b, t, now_ns);
  else if (outcome == RN_BAL_GIVEN_UP && t->has_begun && b->watching)
    method_replied(b, t, RN_BAL_RESULT, now_ns);
  else if (outcome == RN_BAL_CANCELLED && rn_load_sum(b->load, t->slot) == 0)
    method_reconsider(b, t, now_ns);
  if (t->method_probe)
    method_probe_lost(b, it, t, now_ns);
  if (outcome == RN_BAL_GOOD)
    rn_bal_answered(b, t, now_ns);
  else if (t->among > 0 && !t->answered &&
           (outcome != RN_BAL_GIVEN_UP || now_ns > t->begin_ns + RN_BATCH_SLOW_NS))
    batch_unanswered(b, it, t, now_ns);
  it->open_count--;
  b->open_count--;
  b->set_open -= set_has(&b->set, idx) && !b->dirty;
  if (bad || outcome == RN_BAL_LATE) {
    uint64_t took_ns = now_ns > t->begin_ns ? now_ns - t->begin_ns : 0;
    /* A timeout counts as slow, but a quick refusal does not count as a quick answer. */
    if ((double)took_ns > it->ewma_ns)
      ewma_add(b, it, took_ns, now_ns);
    if ((float)took_ns > it->reported.latency_ns && b->cfg.strategy->uses_reports)
      least_load_answered(b, it, took_ns, now_ns);
  }
  if (bad) {
    result(b, it, t, false, now_ns);
  } else if (t->probe) {
    rn_outlier_probe_lost(&it->outlier);
    b->dirty = true;
  }
}

bool rn_bal_starved(struct rn_bal *b, struct rn_bal_ticket *t, uint64_t since_ns, uint64_t now_ns) {
  const bool counts = rn_load_sum(b->load, t->slot) <= 1;
  t->begin_ns = since_ns;
  rn_bal_done(b, t, counts ? RN_BAL_GIVEN_UP : RN_BAL_CANCELLED, now_ns);
  return counts;
}

void rn_bal_tried_add(struct rn_bal_tried *tried, uint64_t key) {
  if (tried->count == RN_BAL_TRIED_MAX)
    memmove(tried->key, tried->key + 1, (--tried->count) * sizeof(key));
  tried->key[tried->count++] = key;
}

/* ---- questions ---- */

const struct rn_worker_set *rn_worker_set(const struct rn_bal *b) { return b->snapshot; }
uint32_t rn_bal_in_flight(const struct rn_bal *b) { return b->in_flight; }
const struct rn_bal_stats *rn_bal_stats(const struct rn_bal *b) { return &b->stats; }

bool rn_bal_look(const struct rn_bal *b, uint64_t key, uint32_t *open_count, double *latency_ns,
                 struct rn_outlier *outlier) {
  uint32_t idx = b->snapshot != NULL ? rn_worker_set_find(b->snapshot, key) : 0;
  if (b->snapshot == NULL || idx == b->snapshot->count)
    return false;
  if (open_count != NULL)
    *open_count = b->items[idx].open_count;
  if (latency_ns != NULL)
    *latency_ns = b->items[idx].ewma_ns;
  if (outlier != NULL)
    *outlier = b->items[idx].outlier;
  return true;
}

static bool set_check(const struct rn_bal *b) {
  uint32_t n = 0;
  uint64_t open_count = 0;
  for (uint32_t i = 0; i < RN_BAL_WORKERS_MAX; i++) {
    if (!set_has(&b->set, i))
      continue;
    if (i >= b->snapshot->count || n >= b->set.count || b->set.at[n++] != i)
      return false;
    open_count += b->items[i].open_count;
    if (!let_in(b, &rn_worker_set_workers(b->snapshot)[i], i))
      return false;
  }
  return n == b->set.count && open_count == b->set_open;
}

int rn_bal_check(const struct rn_bal *b) {
  uint64_t open_count = 0;
  if (config_check(&b->cfg) != RN_OK)
    return RN_ERR_STATE;
  if (b->snapshot == NULL)
    return b->open_count == 0 && b->in_flight == 0 ? RN_OK : RN_ERR_STATE;
  if (b->version != b->snapshot->version || b->snapshot->count > b->capacity ||
      rn_worker_set_check(b->snapshot, b->snapshot->bytes) != RN_OK)
    return RN_ERR_STATE;
  for (uint32_t i = 0; i < b->snapshot->count; i++) {
    const struct rn_bal_worker *w = &rn_worker_set_workers(b->snapshot)[i];
    const struct item *it = &b->items[i];
    if (it->key != w->key || it->weight != w->weight || b->slots[i] != w->slot ||
        it->since > b->version || !(it->ewma_ns >= 0) || rn_outlier_check(&it->outlier) != RN_OK)
      return RN_ERR_STATE;
    open_count += it->open_count;
  }
  if (open_count != b->open_count || open_count > b->in_flight)
    return RN_ERR_STATE;
  if (b->dirty)
    return RN_OK;
  if (!set_check(b) || (2 * (uint64_t)b->out > b->eligible) != b->panic ||
      (b->cfg.strategy == &rn_bal_weighted && !weighted_check(b)) ||
      (b->cfg.strategy->pick == rn_bal_consistent_hash.pick && !consistent_hash_check(b)))
    return RN_ERR_STATE;
  return RN_OK;
}
