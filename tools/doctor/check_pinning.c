/* tools/doctor/check_pinning.c: lcores that wait for their core.
 *
 * Each wake-up is a short wait, and an idle lcore lets other processes run first. So the share of
 * the time alone says little. Calls are harmed if the single waits are long, too. */
#include "tools/doctor/check.h"

#include <string.h>

#define WAIT_SHARE   0.05
#define LONG_WAIT_US 250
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

/* An lcore waits when it wants its core back. One that never gives it away loses whole slices. */
static double mean_wait_us(const struct rn_span *s, struct rn_span_peak waits) {
  char pointer[64];
  double times = 0;
  snprintf(pointer, sizeof(pointer), "/lcores/%u/metrics/lcore", waits.lcore_idx);
  yyjson_val *before = yyjson_ptr_get(rn_doctor_result(s->first, RN_DOCTOR_STATS), pointer);
  yyjson_val *after = yyjson_ptr_get(rn_doctor_result(s->last, RN_DOCTOR_STATS), pointer);
  times += rn_json_number(after, "sleeps") - rn_json_number(before, "sleeps");
  times += rn_json_number(after, "yields") - rn_json_number(before, "yields");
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
  const struct rn_span_peak waits = rn_span_peak(s, "wait_share");
  const double stolen = stolen_share(s);
  if (waits.value > WAIT_SHARE && mean_wait_us(s, waits) > LONG_WAIT_US) {
    rn_found(f, RN_CHECK_SLOW,
             "lcore %u waits %.0f %% of the time while another process has its core",
             waits.lcore_idx, 100 * waits.value);
    advise_cores(s, f, waits.lcore_idx);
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
