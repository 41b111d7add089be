/* dataplane/idle.c */
#include "dataplane/idle.h"

/* After this time without work the lcore yields, which shows whether its core is shared. */
#define POLL_NS UINT64_C(10000)
/* A yield that takes longer than this has let another process run. */
#define ALONE_NS UINT64_C(10000)
/* If a check for work takes longer than this, another process had the core. */
#define TAKEN_NS UINT64_C(100000)
/* For this long the core then counts as shared. */
#define SHARED_NS UINT64_C(10000000)
/* A yield that takes longer than this has lost a time slice to a program that never waits. */
#define SLICE_NS UINT64_C(500000)
/* For this long the lcore then does not yield. */
#define CROWDED_NS UINT64_C(1000000000)

/* A card's queue can fill within a nap, so naps begin only after this time without work. */
#define NAP_AFTER_NS UINT64_C(10000000)
#define NAP_MAX_NS   UINT64_C(500000)

#define MEMORY     32u /* gaps after which a cost has faded to a third */
#define LOST_WAKES 8u  /* learning may cost this many wakes more than the safe patience */

/* Until the first measurement. */
#define WAKE_LATE_NS UINT64_C(10000)
#define WAKE_CPU_NS  UINT64_C(10000)
/* Upper limit for measurements: another process on the core can make one wake take milliseconds. */
#define WAKE_MAX_NS     (RN_IDLE_MEASURE_NS / 2)
#define MEASURE_SOON_NS UINT64_C(1000000)
#define MEASURE_NS      UINT64_C(100000000)
#define MEASURES_SOON   16u

void rn_idle_init(struct rn_idle *s, uint64_t now_ns) {
  *s = (struct rn_idle){
    .since_ns = now_ns, .late_ns = WAKE_LATE_NS, .cpu_ns = WAKE_CPU_NS, .measure_at_ns = now_ns
  };
  s->patience_ns = rn_idle_wake_ns(s);
}

/* Time awake costs double on a shared core: another process waits as well. */
static uint64_t price(const struct rn_idle *s, uint64_t now_ns) {
  return now_ns < s->shared_until_ns || now_ns < s->crowded_until_ns ? 2 : 1;
}

/* Patience number i, from 0 ns up to the safe one. After the safe patience, waiting awake has cost
 * as much as a wake. */
static uint64_t patience(const struct rn_idle *s, uint32_t i, uint64_t price) {
  return i == 0 ? 0 : (rn_idle_wake_ns(s) / price) >> (RN_IDLE_PATIENCES - 1 - i);
}

/* What a gap costs with this patience. */
static uint64_t cost(const struct rn_idle *s, uint64_t patience_ns, uint64_t gap_ns,
                     uint64_t price) {
  return gap_ns < patience_ns ? gap_ns * price : patience_ns * price + rn_idle_wake_ns(s);
}

static void learn(struct rn_idle *s, uint64_t now_ns, uint64_t gap_ns) {
  const uint64_t each = price(s, now_ns), wake_ns = rn_idle_wake_ns(s);
  const uint64_t safe_ns = patience(s, RN_IDLE_PATIENCES - 1, each);
  const uint64_t paid = s->lost_ns + cost(s, s->patience_ns, gap_ns, each);
  const uint64_t allowed = cost(s, safe_ns, gap_ns, each) * 17 / 16;
  uint32_t best = RN_IDLE_PATIENCES - 1;
  s->lost_ns = paid > allowed ? paid - allowed : 0;
  for (uint32_t i = RN_IDLE_PATIENCES; i-- > 0;) {
    s->costs_ns[i] += cost(s, patience(s, i, each), gap_ns, each) - s->costs_ns[i] / MEMORY;
    /* Callers gain from patience, so a shorter one has to be clearly cheaper. */
    if (s->costs_ns[i] + wake_ns / 4 < s->costs_ns[best])
      best = i;
  }
  s->patience_ns = s->lost_ns > LOST_WAKES * wake_ns ? safe_ns : patience(s, best, each);
}

void rn_idle_worked(struct rn_idle *s, uint64_t found_ns, uint64_t done_ns) {
  uint64_t gap_ns = found_ns - s->since_ns;
  if (s->slept) /* the work was there before the lcore was awake */
    gap_ns -= gap_ns < s->late_ns ? gap_ns : s->late_ns;
  if (found_ns > s->since_ns)
    learn(s, found_ns, gap_ns);
  s->slept = false;
  s->since_ns = done_ns;
}

enum rn_idle_way rn_idle_choose(const struct rn_idle *s, uint64_t now_ns) {
  const uint64_t idle_ns = now_ns - s->since_ns;
  if (idle_ns >= s->patience_ns)
    return RN_IDLE_SLEEP;
  if (!rn_idle_may_yield(s, now_ns))
    return RN_IDLE_POLL;
  return idle_ns < POLL_NS && now_ns >= s->shared_until_ns ? RN_IDLE_POLL : RN_IDLE_YIELD;
}

uint64_t rn_idle_nap_ns(const struct rn_idle *s, uint64_t now_ns) {
  const uint64_t idle_ns = now_ns - s->since_ns;
  if (idle_ns < NAP_AFTER_NS)
    return 0;
  return idle_ns / 100 < NAP_MAX_NS ? idle_ns / 100 : NAP_MAX_NS;
}

void rn_idle_waited(struct rn_idle *s, enum rn_idle_way how, uint64_t now_ns, uint64_t took_ns) {
  if (how == RN_IDLE_YIELD && took_ns > SLICE_NS)
    s->crowded_until_ns = now_ns + CROWDED_NS;
  if (how == RN_IDLE_SLEEP)
    s->slept = true;
  else if (took_ns > (how == RN_IDLE_YIELD ? ALONE_NS : TAKEN_NS))
    s->shared_until_ns = now_ns + SHARED_NS;
}

/* Moves a value towards the median of its measurements: a few extreme ones do not matter. */
static uint64_t towards(uint64_t value, uint64_t measured) {
  const uint64_t step = value / 8 + 1;
  if (measured > value)
    return value + step < WAKE_MAX_NS ? value + step : WAKE_MAX_NS;
  return measured < value && value > step ? value - step : value;
}

bool rn_idle_measures(struct rn_idle *s, uint64_t now_ns) {
  if (now_ns < s->measure_at_ns)
    return false;
  s->measure_at_ns = now_ns + (s->measures < MEASURES_SOON ? MEASURE_SOON_NS : MEASURE_NS);
  return true;
}

void rn_idle_measured(struct rn_idle *s, uint64_t late_ns, uint64_t cpu_ns) {
  s->late_ns = towards(s->late_ns, late_ns);
  s->cpu_ns = towards(s->cpu_ns, cpu_ns);
  s->measures++;
}
