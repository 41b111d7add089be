/* tests/sim/harm/judge.c */
#include "judge.h"

#include <math.h>
#include <string.h>
#include <sys/param.h>

#include "yardstick.h"

struct trial {
  const struct workload *w;
  const struct harm_calls *calls;
  const struct harm_record *record;
  const struct harm_fate *fates;
  uint16_t running[HARM_PROCESSES][2][HARM_TICKS]; /* jobs that touch the tick */
};

static uint32_t waits_until_ms(const struct harm_fate *f) {
  return MIN(MIN(f->begun_ms, f->ended_ms), HARM_LAST_MS);
}

/* The longest time in which the call has waited beside a free slot of a process that was well.
 * spared: leave out the worker that the trouble strikes, which a director may eject as a whole. */
static uint32_t idle_ms_of(const struct trial *t, uint32_t call, bool spared) {
  const struct workload *w = t->w;
  const struct harm_call *c = &t->calls->of[call];
  uint32_t most = 0;
  for (uint32_t p = 0; p < w->workers * w->processes; p++) {
    if (!workload_reaches(w, c->user, p) || (spared && workload_strikes(w, p - (p % w->processes))))
      continue;
    for (uint32_t tick = (c->ready_ms / HARM_TICK_MS) + 1, row = 0;
         tick < waits_until_ms(&t->fates[call]) / HARM_TICK_MS; tick++) {
      const bool idles = t->running[p][workload_pool(w, c->user)][tick] < w->slots &&
                         !workload_is_broken(w, p, tick * HARM_TICK_MS) &&
                         !t->record->was_away[p][tick];
      row = idles ? row + 1 : 0;
      most = MAX(most, row);
    }
  }
  return most * HARM_TICK_MS;
}

/* Whether the caller has had an equal share of the slots' time, in the life of this call. Jobs
 * cannot be divided, so an eighth less counts too. */
static bool has_had_share(const struct trial *t, uint32_t call) {
  const struct harm_call *c = &t->calls->of[call];
  const uint32_t to_ms = MIN(t->fates[call].ended_ms, c->gives_up_ms);
  uint64_t held_ms[HARM_USERS] = { 0 }, all_ms = 0;
  bool is_active[HARM_USERS] = { false };
  uint32_t users = 0;
  for (uint32_t i = 0; i < t->calls->count; i++) {
    const struct harm_call *other = &t->calls->of[i];
    if (workload_pool(t->w, other->user) != workload_pool(t->w, c->user))
      continue;
    held_ms[other->user] +=
        harm_overlap_ms(c->at_ms, to_ms, t->fates[i].begun_ms, t->fates[i].freed_ms);
    is_active[other->user] |=
        harm_overlap_ms(c->at_ms, to_ms, other->at_ms, t->fates[i].ended_ms) > 0;
  }
  for (uint32_t i = 0; i < HARM_USERS; i++) {
    users += is_active[i];
    all_ms += held_ms[i];
  }
  return users > 1 && all_ms > 0 && 8 * held_ms[c->user] * users >= 7 * all_ms;
}

/* The law that the loss of a call points to. A caller that gets no slot, or whose newer calls go
 * first, was passed over by an estimate. One that gets too few has too small a share. */
static enum law law_of(const struct trial *t, uint32_t call) {
  const struct harm_call *c = &t->calls->of[call];
  const struct harm_fate *f = &t->fates[call];
  bool was_served = false;
  if (f->was_cut || (!f->was_struck && !f->succeeded && f->ended_ms < c->ready_ms))
    return LAW_FINISH;
  if (f->was_struck || idle_ms_of(t, call, false) > HARM_IDLE_MS)
    return LAW_IDLE;
  for (uint32_t i = 0; i < t->calls->count; i++) {
    const uint32_t begun_ms = t->fates[i].begun_ms;
    if (t->calls->of[i].user != c->user || begun_ms < c->at_ms || begun_ms > waits_until_ms(f))
      continue;
    if (t->calls->of[i].at_ms > c->at_ms)
      return LAW_ESTIMATE;
    was_served = true;
  }
  return was_served ? LAW_SHARE : LAW_ESTIMATE;
}

/* The part that the call has needed of the time that the yardstick has left it. */
static double strain_of(const struct harm_call *c, const struct harm_fate *f) {
  if (c->plain_ms >= c->gives_up_ms || f->was_struck)
    return 0;
  return f->succeeded ? (double)(f->ended_ms - c->plain_ms) / (c->gives_up_ms - c->plain_ms) : 1;
}

/* Only an ejection, a drain or a limit may keep a slot unused. A slot may also wait for a request
 * that is on its way. */
static bool must_never_idle(const struct workload *w) {
  bool must = w->hides_slots == 0;
  for (const struct harm_user *u = w->users; u < w->users + HARM_USERS; u++)
    must &= u->calls == 0 ||
            (u->bad_calls == 0 && u->pause_ms == 0 && u->bytes == 0 && u->link_bytes_s >= 1000000);
  return must;
}

struct harm harm_judge(const struct workload *w, const struct harm_calls *calls,
                       const struct harm_record *record, uint32_t plain_losses) {
  const struct harm_fate *fates = record->of;
  static struct trial t;
  const char *texts[LAW_COUNT] = { "", "", "", "" };
  uint32_t by_law[LAW_COUNT] = { 0 }, by_fault[KNOWN_COUNT + 1] = { 0 };
  struct harm h = { .allowed = MAX(2, calls->count / 100) };
  memset(&t, 0, sizeof(t));
  t.w = w, t.calls = calls, t.record = record, t.fates = fates;
  for (uint32_t i = 0; i < calls->count; i++) {
    const struct harm_fate *f = &fates[i];
    for (uint32_t tick = f->begun_ms / HARM_TICK_MS;
         tick <= f->freed_ms / HARM_TICK_MS && tick < HARM_TICKS; tick++)
      t.running[f->process][workload_pool(w, calls->of[i].user)][tick]++;
  }
  for (uint32_t i = 0; i < calls->count; i++) {
    const struct harm_call *c = &calls->of[i];
    if (must_never_idle(w))
      h.idle_ms = MAX(h.idle_ms, idle_ms_of(&t, i, true));
    if (harm_is_good(c)) /* law 4 can only be broken for what is under way for long */
      h.strain[LAW_FINISH] += (double)(c->ready_ms - c->at_ms) / HARM_LAST_MS / calls->count;
    if (!harm_is_good(c) || (fates[i].succeeded && fates[i].ended_ms <= c->plain_ms))
      continue;
    const enum law law = law_of(&t, i);
    if (law != LAW_IDLE && law != LAW_FINISH && has_had_share(&t, i))
      continue;
    const enum known known =
        law == LAW_FINISH ? KNOWN_COUNT : known_fault(w, calls, fates, i, idle_ms_of(&t, i, false));
    if (known == KNOWN_COUNT)
      h.strain[law] += pow(strain_of(c, &fates[i]), 4) / (h.allowed + 1);
    if (fates[i].succeeded)
      continue;
    by_fault[known]++;
    by_law[law] += known == KNOWN_COUNT;
    texts[law] = known == KNOWN_COUNT ? fates[i].text : texts[law];
  }
  const bool is_broken = w->trouble != HARM_NONE && w->trouble != HARM_REDEPLOY;
  /* Known faults use up what a broken part may cost, before any other loss does. */
  uint32_t spared = plain_losses + (is_broken ? YARDSTICK_LEARNS : 0);
  for (enum known known = KNOWN_ERRORS; known < KNOWN_COUNT; known++) {
    h.known[known] = by_fault[known] - MIN(by_fault[known], spared);
    spared -= MIN(by_fault[known], spared);
  }
  h.calls = by_fault[KNOWN_COUNT] - MIN(by_fault[KNOWN_COUNT], spared);
  for (enum law law = LAW_IDLE; law < LAW_COUNT && h.calls > h.allowed; law++)
    h.law = by_law[law] > by_law[h.law] ? law : h.law;
  if (h.calls > h.allowed && by_law[LAW_FINISH] > h.allowed) /* seen, while others are inferred */
    h.law = LAW_FINISH;
  h.text = texts[h.law];
  return h;
}
