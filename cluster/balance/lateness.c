/* cluster/balance/lateness.c */
#include "cluster/balance/lateness.h"

#define MS_NS UINT64_C(1000000)

#define CLEAR_TIMES   4u /* the others are clearly better if they are this many times as fast */
#define CROWDED_PART  8u /* in a crowd, less than one call of this many is answered */
#define ROW_LEAST     5u
#define PAUSE_NS      (250 * MS_NS) /* any machine may stand still for this long */
#define LASTING_WAITS 4u
#define QUEUED_WAITS  20u
#define LASTING_NS    (1000 * MS_NS)
#define BACKLOG_NS    (10000 * MS_NS)

static uint64_t since(uint64_t then_ns, uint64_t now_ns) {
  return now_ns > then_ns ? now_ns - then_ns : 0;
}

void rn_lateness_answered(struct rn_lateness *l, uint64_t begin_ns, uint64_t now_ns) {
  const uint64_t took_ns = since(begin_ns, now_ns) + 1;
  l->mean_ns = l->mean_ns != 0 ? (7 * l->mean_ns + took_ns) / 8 : took_ns;
  l->silent <<= 1U;
}

/* Workers recover one after another, and the further apart the longer they were crowded. */
static uint64_t recovered_ns(const struct rn_lateness *l) {
  const uint64_t lasted_ns = since(l->crowded_from_ns, l->crowded_to_ns);
  return l->crowded_to_ns + (lasted_ns < BACKLOG_NS ? lasted_ns : BACKLOG_NS);
}

enum rn_silence rn_lateness_silent(struct rn_lateness *l, uint16_t worker, uint64_t result_ns,
                                   uint64_t begin_ns, uint64_t now_ns) {
  const uint64_t waited_ns = since(begin_ns, now_ns);
  if (waited_ns < l->mean_ns)
    return RN_SILENCE_SHORT;
  if (worker != l->last_silent) /* one worker alone makes no crowd */
    l->silent = l->silent << 1U | 1U;
  l->last_silent = worker;
  const bool is_clear = l->mean_ns != 0 && CLEAR_TIMES * l->mean_ns <= waited_ns;
  const bool recovering = begin_ns < recovered_ns(l);
  if (!is_clear && CROWDED_PART * (uint32_t)__builtin_popcount(~l->silent) < 32) {
    l->crowded_from_ns = recovering ? l->crowded_from_ns : now_ns;
    l->crowded_to_ns = now_ns;
    return RN_SILENCE_CROWDED;
  }
  if (recovering || l->mean_ns == 0)
    return RN_SILENCE_CROWDED;
  if (2 * result_ns >= waited_ns && 3 * l->mean_ns <= 2 * result_ns)
    return RN_SILENCE_QUEUED;
  return is_clear ? RN_SILENCE_CLEAR : RN_SILENCE_CLOSE;
}

void rn_silences_add(struct rn_silences *s, enum rn_silence kind, bool suspect, uint64_t begin_ns,
                     uint64_t now_ns) {
  s->kind = kind;
  s->waited_ns = since(begin_ns, now_ns);
  if (s->row++ == 0) {
    s->row_begin_ns = begin_ns;
    s->row_end_ns = now_ns;
  }
  if (!suspect || s->suspect_ns == 0)
    s->suspect_ns = now_ns;
}

bool rn_silences_convict(const struct rn_silences *s, uint64_t now_ns) {
  const uint64_t waits_ns =
      (s->kind == RN_SILENCE_QUEUED ? QUEUED_WAITS : LASTING_WAITS) * s->waited_ns;
  const uint64_t lasting_ns = waits_ns > LASTING_NS ? waits_ns : LASTING_NS;
  const uint64_t mute_ns = s->row >= ROW_LEAST ? since(s->row_end_ns, now_ns) : 0;
  if (s->kind == RN_SILENCE_CLEAR)
    return mute_ns >= PAUSE_NS || since(s->suspect_ns, now_ns) >= lasting_ns;
  return mute_ns >= lasting_ns;
}
