/* cluster/balance/least_load.c: the worker that will answer soonest, judged by the load that
 * workers report with their answers. A report counts the calls of all callers. So several directors
 * do not all send to a worker that looks idle to each of them.
 *
 *   cost = latency * ours * (ours / usual ours * others / usual others)^2
 *
 * `ours` are this node's open calls at the worker, and `others` an estimate of all other calls
 * there; each is counted from 1. Latency and the usual values are moving averages. At the usual
 * load the cost is that of p2c_ewma.c. It rises steeply as soon as a queue is longer than usual,
 * which keeps callers with old reports from rushing to one worker (Suresh et al., "C3: Cutting tail
 * latency in cloud data stores via adaptive replica selection", 2015).
 *
 * A worker that sends no reports, such as a Rust worker, is judged by this node's own calls. */
#include "cluster/balance/balance_priv.h"

#define CHOICES 8u /* workers that a pick compares */
#define SAMPLES 8  /* in a moving average */
/* Added to each latency: reports have whole microseconds, and a built-in method takes less. */
#define LATENCY_LEAST_NS 1000

static uint32_t our_other_calls(const struct rn_bal *b, const struct item *it) {
  const uint32_t ours = load_of(b, (uint32_t)(it - b->items));
  return ours > 0 ? ours - 1 : 0;
}

static void take(struct reported *r, uint32_t others, uint32_t ours, uint64_t latency_ns,
                 uint64_t now_ns) {
  const float weight = r->latency_ns > 0 ? 1.0F / SAMPLES : 1;
  r->others = (float)others;
  r->usual_others += ((float)others - r->usual_others) * weight;
  r->usual_ours += ((float)ours - r->usual_ours) * weight;
  r->latency_ns += ((float)latency_ns + LATENCY_LEAST_NS - r->latency_ns) * weight;
  r->at_ns = now_ns;
}

void rn_bal_reported(struct rn_bal *b, const struct rn_bal_ticket *t, struct rn_bal_report report,
                     uint64_t now_ns) {
  struct item *it = item_of(b, t);
  if (it == NULL)
    return;
  const uint32_t ours = our_other_calls(b, it);
  it->reported.fresh = true;
  take(&it->reported, report.open_count > ours ? report.open_count - ours : 0, ours,
       report.latency_ns, now_ns);
}

void least_load_answered(struct rn_bal *b, struct item *it, uint64_t latency_ns, uint64_t now_ns) {
  if (!it->reported.fresh)
    take(&it->reported, 0, our_other_calls(b, it), latency_ns, now_ns);
  it->reported.fresh = false;
}

static double cost(const struct rn_bal *b, uint32_t idx, uint64_t now_ns) {
  const struct item *it = &b->items[idx];
  const struct reported *r = &it->reported;
  const double ours = load_of(b, idx) + 1;
  if (r->latency_ns == 0) /* only a call gets its first report */
    return ours == 1 ? 0 : (b->typical_ns + LATENCY_LEAST_NS) * ours * ours * ours;
  const double age_ns = now_ns > r->at_ns ? (double)(now_ns - r->at_ns) : 0;
  /* The others' calls in the last report are over after about one latency. */
  const double left = r->latency_ns / (r->latency_ns + age_ns);
  const double others = r->usual_others + (r->others - r->usual_others) * left + 1;
  double unusual = ours * others / ((r->usual_ours + 1.0) * (r->usual_others + 1.0));
  /* A worker without calls sends no reports, so it gets cheaper until it gets a call again. */
  if (it->open_count == 0)
    unusual *= (double)b->cfg.decay_ns / ((double)b->cfg.decay_ns + age_ns);
  return r->latency_ns * ours * unusual * unusual;
}

static uint32_t pick(struct rn_bal *b, const struct rn_bal_set *set, const struct rn_bal_ask *ask) {
  const uint32_t choices = set->count < CHOICES ? set->count : CHOICES;
  /* Evenly spaced from a random start, so no worker is compared twice. The step is random too, or
   * the same workers would always compete. */
  const uint64_t r = rn_rng_next(&b->rng);
  const uint32_t step = 1 + (uint32_t)((r >> 32) * (set->count / choices) >> 32);
  uint32_t at = (uint32_t)((uint32_t)r * (uint64_t)set->count >> 32), best = set->at[at];
  double least = cost(b, best, ask->now_ns);
  for (uint32_t i = 1; i < choices; i++) {
    at += at + step < set->count ? step : step - set->count;
    const double c = cost(b, set->at[at], ask->now_ns);
    if (c < least) {
      least = c;
      best = set->at[at];
    }
  }
  return best;
}

const struct rn_bal_strategy rn_bal_least_load = { .pick = pick, .uses_reports = true };
