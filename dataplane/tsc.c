/* dataplane/tsc.c */
#include "dataplane/tsc.h"

#include "sys/clock.h"
#include "sys/cpu.h"

#define PAIR_NS  (10 * RN_NS_PER_MS)
#define JUMP_NS  (50 * RN_NS_PER_MS)
#define TRUST_NS (400 * RN_NS_PER_MS)
#define READINGS 8

/* Without the fences, the processor may read the counter before or after its neighbours. */
static uint64_t counter_in_order(void) {
  rn_cpu_ticks_fence();
  const uint64_t tsc = rn_cpu_ticks();
  rn_cpu_ticks_fence();
  return tsc;
}

struct rn_tsc_pair rn_tsc_read(void) {
  struct rn_tsc_pair best = { 0 };
  uint64_t best_ticks = UINT64_MAX;
  for (int i = 0; i < READINGS; i++) {
    const uint64_t before = counter_in_order(), ns = rn_sys_now_ns();
    const uint64_t ticks = counter_in_order() - before;
    if (ticks <= best_ticks) {
      best_ticks = ticks;
      best = (struct rn_tsc_pair){ .tsc = before + ticks / 2, .ns = ns };
    }
  }
  return best;
}

uint64_t rn_tsc_hz(struct rn_tsc_pair first, struct rn_tsc_pair last) {
  /* The thread moved to a core whose counter is behind. rn_tsc_adjust corrects this guess. */
  if (last.tsc <= first.tsc)
    return 3 * RN_NS_PER_S;
  return (uint64_t)((unsigned __int128)(last.tsc - first.tsc) * RN_NS_PER_S / (last.ns - first.ns));
}

static uint64_t rate_of(uint64_t ns, uint64_t ticks) {
  return (uint64_t)(((unsigned __int128)ns << 32) / ticks);
}

void rn_tsc_init(struct rn_tsc *t, uint64_t hz, uint64_t tsc, uint64_t ns) {
  *t = (struct rn_tsc){ .base_tsc = tsc,
                        .base_ns = ns,
                        .trusted = hz / 1000 * (TRUST_NS / RN_NS_PER_MS),
                        .rate = rate_of(RN_NS_PER_S, hz),
                        .seen_tsc = tsc,
                        .seen_ns = ns,
                        .last_ns = ns };
}

void rn_tsc_adjust(struct rn_tsc *t, uint64_t tsc, uint64_t ns) {
  uint64_t span_ns = ns - t->seen_ns, ticks = tsc - t->seen_tsc;
  if (rn_tsc_has_jumped(t, tsc)) { /* such a span tells nothing about the rate */
    t->base_tsc = t->seen_tsc = tsc;
    t->base_ns = t->seen_ns = ns;
    return;
  }
  if (ns < t->seen_ns + PAIR_NS || tsc <= t->seen_tsc)
    return;
  t->seen_ns = ns;
  t->seen_tsc = tsc;
  uint64_t ours_ns = rn_tsc_ns(t, tsc);
  uint64_t rate = rate_of(span_ns, ticks); /* the true rate, over the last span */
  t->base_tsc = tsc;
  t->base_ns = ours_ns;
  if (ns > ours_ns + JUMP_NS) {
    t->base_ns = ns;
    t->rate = rate;
    return;
  }
  /* This rate corrects the error within the next span, if that is as long as the last one. The
   * clock never runs below half the true rate, however far ahead it is. */
  uint64_t want_ns = span_ns + ns > ours_ns ? span_ns + ns - ours_ns : 0;
  t->rate = want_ns > span_ns / 2 ? rate_of(want_ns, ticks) : rate / 2;
}
