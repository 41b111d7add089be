/* lib/topo/stats.c */
#include "topo/stats.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "util/err.h"

static_assert(sizeof(struct rn_lcore_stats) % sizeof(uint64_t) == 0, "read and written as values");
static_assert(offsetof(struct rn_stats_page, values) == 64, "shared layout");
static_assert(RN_STATS_VALUES <= RN_STATS_VALUES_MAX, "a page has room for all metrics");

#define FNV_BASIS 14695981039346656037ull
#define FNV_PRIME 1099511628211ull

/* COUNTER and GAUGE of the .def files. */
const struct rn_metric_desc rn_metric_descs[RN_STATS_VALUES] = {
#define RN_METRIC(name, kind, unit, help) { RN_METRIC_GROUP, #name, RN_METRIC_##kind, unit, help },
#include "schema/metrics/groups.def"
};

const struct rn_hist_desc rn_hist_descs[RN_HIST_COUNT] = {
#define RN_HISTOGRAM(name, exposed, stage, help) [RN_HIST_##name] = { #name, exposed, stage, help },
#include "schema/metrics/hist.def"
#undef RN_HISTOGRAM
};

bool rn_metric_is_time(const char *name) {
  size_t len = strlen(name);
  return len > 3 && strcmp(name + len - 3, "_ns") == 0;
}

const char *rn_metric_exposed(const char *group, const char *name, enum rn_metric_kind kind,
                              char *out) {
  bool time = rn_metric_is_time(name);
  size_t len = strlen(name) - (time ? 3 : 0);
  snprintf(out, RN_METRIC_EXPOSED_BYTES, "rpcnet_%s_%.*s%s%s", group, (int)len, name,
           time ? "_seconds" : "", kind == RN_METRIC_COUNTER ? "_total" : "");
  return out;
}

uint64_t rn_stats_value(const struct rn_lcore_stats *s, size_t i) {
  RN_ASSERT(i < RN_STATS_VALUES);
  uint64_t v;
  memcpy(&v, (const uint8_t *)s + i * sizeof(v), sizeof(v));
  return v;
}

void rn_stats_clear_modules(struct rn_lcore_stats *s) {
#define CLEAR_LCORE(name)
#define CLEAR_MODULE(name)          s->name = (struct rn_stats_##name){ 0 };
#define RN_GROUP(name, owner, help) CLEAR_##owner(name)
#include "schema/metrics/groups.def"
}

/* ---- which metric a value is ---- */

/* FNV-1a over the text and its NUL. */
static uint64_t hash_text(uint64_t h, const char *text) {
  do
    h = (h ^ (uint8_t)*text) * FNV_PRIME;
  while (*text++ != '\0');
  return h;
}

uint64_t rn_hist_schema(void) {
  uint64_t h = FNV_BASIS;
  for (size_t i = 0; i < RN_HIST_COUNT; i++)
    h = hash_text(h, rn_hist_descs[i].name);
  return h;
}

/* Never 0. Threads that compute it at the same time store the same value. */
static uint64_t id_of(size_t i) {
  static _Atomic uint64_t known[RN_STATS_VALUES];
  const struct rn_metric_desc *d = &rn_metric_descs[i];
  uint64_t id = atomic_load_explicit(&known[i], memory_order_relaxed);
  if (id == 0) {
    id = hash_text(hash_text(hash_text(FNV_BASIS + d->kind, d->group), d->name), d->unit) | 1;
    atomic_store_explicit(&known[i], id, memory_order_relaxed);
  }
  return id;
}

static uint64_t id_at(const struct rn_stats_page *page, size_t place) {
  return atomic_load_explicit(&page->ids[place], memory_order_relaxed);
}

/* The place of our metric i in the page; RN_STATS_VALUES_MAX: it has none. The search begins at
 * `likely`. */
static size_t place_of(const struct rn_stats_page *page, size_t i, size_t likely) {
  const uint64_t id = id_of(i);
  for (size_t n = 0; id_at(page, 0) != 0 && n < RN_STATS_VALUES_MAX; n++) {
    if (id_at(page, (likely + n) % RN_STATS_VALUES_MAX) == id)
      return (likely + n) % RN_STATS_VALUES_MAX;
  }
  return RN_STATS_VALUES_MAX;
}

bool rn_stats_has(const struct rn_stats_page *page, size_t i) {
  RN_ASSERT(i < RN_STATS_VALUES);
  return id_at(page, 0) == 0 || place_of(page, i, i) < RN_STATS_VALUES_MAX;
}

static void read_values(const struct rn_stats_page *page, uint64_t out[RN_STATS_VALUES]) {
  for (size_t i = 0, next = 0; i < RN_STATS_VALUES; i++) {
    const size_t place = place_of(page, i, next);
    out[i] = 0;
    if (place == RN_STATS_VALUES_MAX)
      continue;
    out[i] = atomic_load_explicit(&page->values[place], memory_order_relaxed);
    next = place + 1;
  }
}

/* ---- the page ---- */

/* A sequence lock: seq is made odd before and even after the values. The values are relaxed
 * atomics, which cost the same as plain stores and loads here; the fences order them against seq.
 */
void rn_stats_publish(struct rn_stats_page *page, const struct rn_lcore_stats *s, uint64_t now_ns) {
  uint64_t seq =
      atomic_load_explicit(&page->seq, memory_order_relaxed) & ~1ull; /* we are the writer */
  atomic_store_explicit(&page->seq, seq + 1, memory_order_relaxed);
  atomic_thread_fence(
      memory_order_release); /* odd before any value; pairs with the acquire fence in read */
  if (id_at(page, 0) == 0) {
    for (size_t i = 0; i < RN_STATS_VALUES; i++)
      atomic_store_explicit(&page->ids[i], id_of(i), memory_order_relaxed);
  }
  for (size_t i = 0; i < RN_STATS_VALUES; i++)
    atomic_store_explicit(&page->values[i], rn_stats_value(s, i), memory_order_relaxed);
  atomic_store_explicit(&page->published_ns, now_ns, memory_order_relaxed);
  atomic_store_explicit(&page->seq, seq + 2,
                        memory_order_release); /* pairs with the first acquire in read */
}

int rn_stats_read(const struct rn_stats_page *page, struct rn_lcore_stats *out,
                  uint64_t *published_ns) {
  uint64_t values[RN_STATS_VALUES];
  for (unsigned int attempt = 0; attempt < 100; attempt++) {
    uint64_t before = atomic_load_explicit(&page->seq, memory_order_acquire);
    read_values(page, values);
    uint64_t at_ns = atomic_load_explicit(&page->published_ns, memory_order_relaxed);
    atomic_thread_fence(memory_order_acquire); /* values before the second look at seq */
    uint64_t after = atomic_load_explicit(&page->seq, memory_order_relaxed);
    if (before % 2 == 0 && before == after) {
      memcpy(out, values, sizeof(*out));
      if (published_ns != NULL)
        *published_ns = at_ns;
      return RN_OK;
    }
  }
  return RN_ERR_AGAIN;
}

void rn_stats_hist_read(const struct rn_stats_page *page, enum rn_hist_id which,
                        struct rn_tally_copy *out) {
  RN_ASSERT(which < RN_HIST_COUNT);
  rn_tally_read(&page->hists[which], out);
}
