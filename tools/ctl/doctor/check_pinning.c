/* tools/ctl/doctor/check_pinning.c: lcores that wait for their core.
 *
 * Each wake-up is a short wait, and an idle lcore lets other processes run first. So the share of
 * the time alone says little. Calls are harmed if the single waits are long, too.
 *
 * Beside a busy process, an lcore with little work mostly gets its core at once. But sometimes it
 * waits for a whole time slice, and no average shows that. So for a pinned lcore, the time that
 * other processes use its core is measured as well. */
#include "tools/ctl/doctor/check.h"

#include <string.h>

#define WAIT_SHARE   0.05
#define LONG_WAIT_US 250
#define OTHERS_SHARE 0.5
#define STOLEN_SHARE 0.1

static double stolen_share(const struct rn_span *s) {
  double shares[RN_DOCTOR_SAMPLES_MAX];
  size_t count = 0;
  for (const struct rn_doctor_sample *at = s->first; at < s->last; at++) {
    const struct rn_doctor_counters *a = &at[0].counters, *b = &at[1].counters;
    if (a->stolen_ticks >= 0 && b->ticks > a->ticks)
      shares[count++] = (double)(b->stolen_ticks - a->stolen_ticks) / (double)(b->ticks - a->ticks);
  }
  return rn_doctor_median(shares, count);
}

/* The pinned lcore whose core is used most by other processes. All the time that the lcore is awake
 * and does not wait counts as its own. */
static struct rn_span_peak others_share(const struct rn_span *s) {
  struct rn_span_peak peak = { 0 };
  for (uint32_t i = 0; i < rn_span_lcore_count(s) && i < RN_CONFIG_LCORES_MAX; i++) {
    double shares[RN_DOCTOR_SAMPLES_MAX];
    size_t count = 0;
    for (const struct rn_doctor_sample *at = s->first; at < s->last; at++) {
      const struct rn_doctor_core *a = &at[0].counters.cores[i], *b = &at[1].counters.cores[i];
      if (b->ticks > a->ticks && b->used_ticks >= a->used_ticks)
        shares[count++] = (double)(b->used_ticks - a->used_ticks) / (double)(b->ticks - a->ticks);
    }
    const double own = 1 - rn_span_usual(s, "/dataplane/lcores/%u/sleep_share", i) -
                       rn_span_usual(s, "/dataplane/lcores/%u/wait_share", i);
    /* The wait after a wake-up counts as sleep, too. So own can be below 0. */
    const double others = rn_doctor_median(shares, count) - (own > 0 ? own : 0);
    if (others > peak.value)
      peak = (struct rn_span_peak){ i, others };
  }
  return peak;
}

/* An lcore waits when it wants its core back. One that never gives it away loses whole slices. */
static double mean_wait_us(const struct rn_span *s, struct rn_span_peak waits) {
  char pointer[64];
  snprintf(pointer, sizeof(pointer), "/lcores/%u/metrics/lcore", waits.lcore_idx);
  yyjson_val *before = yyjson_ptr_get(rn_doctor_result(s->first, RN_DOCTOR_STATS), pointer);
  yyjson_val *after = yyjson_ptr_get(rn_doctor_result(s->last, RN_DOCTOR_STATS), pointer);
  const double times = rn_json_number(after, "sleeps") - rn_json_number(before, "sleeps") +
                       rn_json_number(after, "yields") - rn_json_number(before, "yields");
  return 1e6 * waits.value * s->seconds / (times > 1 ? times : 1);
}

static void advise_cores(const struct rn_span *s, struct rn_finding *f, uint32_t lcore_idx) {
  uint32_t cores[RN_CONFIG_LCORES_MAX];
  const uint32_t pinned = rn_doctor_cores(s->last, cores);
  if (lcore_idx >= pinned) {
    rn_wanted(f,
              "a core of its own for each lcore: lcores.cores, and the kernel parameter isolcpus");
    rn_command(f, "ps -eo psr,pcpu,pid,comm --sort=-pcpu | head");
    return;
  }
  struct rn_word list = rn_doctor_braces(cores, pinned);
  list.text[strcspn(list.text, "}")] = '\0';
  rn_wanted(f, "no other process on core %u: move it with taskset, or boot with isolcpus=%s",
            cores[lcore_idx], list.text + (pinned > 1));
  rn_command(f, "ps -eLo psr,pcpu,pid,comm --sort=-pcpu | awk '$1 == %u' | head", cores[lcore_idx]);
}

void rn_doctor_pinning(const struct rn_span *s, struct rn_finding *f) {
  const struct rn_span_peak waits = rn_span_peak(s, "wait_share"), others = others_share(s);
  const double stolen = stolen_share(s);
  if (waits.value > WAIT_SHARE && mean_wait_us(s, waits) > LONG_WAIT_US) {
    rn_found(f, RN_CHECK_SLOW,
             "lcore %u waits %.0f %% of the time while another process has its core",
             waits.lcore_idx, 100 * waits.value);
    advise_cores(s, f, waits.lcore_idx);
  } else if (others.value > OTHERS_SHARE) {
    rn_found(f, RN_CHECK_SLOW,
             "other processes use %.0f %% of the core of lcore %u, which waits for it %.1f %% of "
             "the time",
             100 * others.value, others.lcore_idx,
             100 * rn_span_usual(s, "/dataplane/lcores/%u/wait_share", others.lcore_idx));
    advise_cores(s, f, others.lcore_idx);
  } else if (stolen > STOLEN_SHARE) {
    rn_found(f, RN_CHECK_SLOW, "the host of this virtual machine takes %.0f %% of the cores' time",
             100 * stolen);
    rn_wanted(f, "dedicated cores for this virtual machine; only its host can give them");
    rn_command(f, "vmstat 1 5");
  } else {
    rn_found(f, RN_CHECK_FINE,
             "lcores wait for their cores up to %.1f %% of the time, %.0f us each time; %.1f %% is "
             "stolen",
             100 * waits.value, mean_wait_us(s, waits), 100 * stolen);
  }
}
