/* tests/sim/harm/known.c */
#include "known.h"

#include <sys/param.h>

#include "judge.h"
#include "yardstick.h"

#define EJECTED_MS   35000U /* the longest ejection, and its probes */
#define PROBED_MS    4500U  /* nearly the shortest one */
#define FIRST_WINDOW 64512U /* a longer request needs a slot before it is whole */
#define LEAST_RATE   16384U /* a slower one gives its slot back */
#define IN_FLIGHT    16384U /* bytes: about QUIC's initial congestion window */
#define NOTICED_MS   2500U  /* by then */
#define GRANT_MS     5000U  /* until a cluster client on such a link uses a grant */
#define PAUSE_MS     500U   /* of a suspect */
#define PAUSED_MS    4000U  /* for several of these */
#define SLOW_MS      100U   /* of an upload, or a quarter of its job */

static bool is_same_method(const struct workload *w, uint32_t user, uint32_t other) {
  return w->users[user].method == w->users[other].method &&
         w->users[user].streams == w->users[other].streams;
}

static bool passes_director(const struct harm_user *u) {
  return u->path == PATH_FORWARDED || u->path == PATH_GATEWAY;
}

/* Whether the hop that can eject the broken part for this call sees the outcome of the other. */
static bool is_compared(const struct workload *w, const struct harm_calls *calls,
                        const struct harm_fate *fates, uint32_t call, uint32_t other) {
  return is_same_method(w, calls->of[call].user, calls->of[other].user) &&
         (fates[call].peer == fates[other].peer || (w->processes > 1 && w->strikes_worker == 0));
}

static bool is_slow_cluster_client(const struct harm_user *u) {
  return u->path == PATH_CLUSTER && u->link_bytes_s < LEAST_RATE;
}

/* A broken part has failed the call before its peers had shown that they do better: they had
 * returned too few results since the trouble began, or since they last failed a bad input. Each
 * bad input takes one more result to outweigh. */
static bool precedes_comparison(const struct workload *w, const struct harm_calls *calls,
                                const struct harm_fate *fates, uint32_t call) {
  const uint32_t user = calls->of[call].user;
  const struct harm_user *u = &w->users[user];
  /* A request whose last byte has left cannot be taken back, unless it is large enough to need a
   * slot first. A batch is on its way until shortly after the link could have carried it. */
  const struct harm_call *c = &calls->of[call];
  const bool is_uploaded = u->path != PATH_DIRECT && u->streams == 0 && u->bytes > 0 &&
                           u->bytes <= FIRST_WINDOW &&
                           fates[call].begun_ms <= c->ready_ms + SLOW_MS;
  /* Tiny requests all leave in the first congestion window, and a slow link loses many of them. */
  const bool is_resent = is_slow_cluster_client(u) && u->bytes == 0;
  const bool is_bound = u->gap_ms == 0 && (is_uploaded || is_resent);
  /* Large requests that share a slow link give their slots back, and are whole at the same time. */
  const bool is_crowded = passes_director(u) && u->streams == 0 && u->bytes > FIRST_WINDOW &&
                          (uint64_t)u->calls * LEAST_RATE > u->link_bytes_s;
  const uint32_t way_ms = is_bound                  ? fates[call].begun_ms - calls->of[call].at_ms
                          : is_crowded              ? NOTICED_MS
                          : u->path == PATH_CLUSTER ? IN_FLIGHT * 1000 / u->link_bytes_s
                                                    : 0;
  const uint32_t at_ms = MAX(fates[call].begun_ms, w->trouble_at_ms + way_ms) - way_ms;
  uint32_t from_ms = w->trouble_at_ms, results = 0, struck = 0, bad = 0;
  if (w->trouble == HARM_HANGS)
    return false;
  for (uint32_t i = 0; i < calls->count; i++) {
    if (calls->of[i].is_bad && !fates[i].was_struck && fates[i].freed_ms <= at_ms &&
        is_same_method(w, user, calls->of[i].user))
      from_ms = MAX(from_ms, fates[i].freed_ms);
    bad += calls->of[i].is_bad && fates[i].begun_ms <= at_ms;
    struck += fates[i].was_struck && fates[i].begun_ms < at_ms &&
              is_same_method(w, user, calls->of[i].user);
  }
  for (uint32_t i = 0; i < calls->count; i++)
    results += fates[i].succeeded && fates[i].freed_ms >= from_ms && fates[i].ended_ms < at_ms &&
               is_compared(w, calls, fates, call, i);
  if (struck < YARDSTICK_LEARNS + w->slots) /* each method needs evidence of its own */
    return true;
  /* Otherwise a suspect pauses between its calls. */
  return results < YARDSTICK_LEARNS + bad &&
         (bad > 0 ||
          struck < 2 * YARDSTICK_LEARNS + w->slots + (at_ms - w->trouble_at_ms) / PAUSE_MS);
}

/* The call has probed an ejected part: its balancer had sent no other one there for seconds. */
static bool is_probe(const struct workload *w, const struct harm_calls *calls,
                     const struct harm_fate *fates, uint32_t call) {
  for (uint32_t i = 0; i < calls->count; i++) {
    if (i != call && fates[i].was_struck && fates[i].peer == fates[call].peer &&
        is_same_method(w, calls->of[call].user, calls->of[i].user) &&
        fates[i].begun_ms <= fates[call].begun_ms &&
        fates[i].begun_ms + PROBED_MS > fates[call].begun_ms)
      return false;
  }
  return true;
}

/* The call has waited while a part that had healed by itself was still ejected. Or it has entered
 * the hidden queue of another part then. */
static bool precedes_readmission(const struct workload *w, const struct harm_call *c,
                                 uint32_t idle_ms) {
  const uint32_t healed_ms = w->trouble_at_ms + w->trouble_ms;
  return (w->trouble == HARM_FAILS || w->trouble == HARM_CRASHES || w->trouble == HARM_HANGS) &&
         idle_ms > HARM_IDLE_MS && (idle_ms <= EJECTED_MS || w->hides_slots != 0) &&
         c->gives_up_ms > healed_ms && c->at_ms < healed_ms + EJECTED_MS;
}

/* The call has waited for pauses, which bad inputs had brought on a healthy part. Or it has
 * entered the hidden queue of another part, before the suspect had returned a result again. */
static bool follows_bad_inputs(const struct workload *w, const struct harm_calls *calls,
                               const struct harm_fate *fates, uint32_t call, uint32_t idle_ms) {
  const struct harm_call *c = &calls->of[call];
  uint32_t recent = 0, last_result_ms[HARM_PROCESSES] = { 0 }, in_row[HARM_PROCESSES] = { 0 };
  bool has_suspect = false;
  for (uint32_t i = 0; i < calls->count; i++) {
    uint32_t *last_ms = &last_result_ms[fates[i].process];
    if (fates[i].succeeded && fates[i].freed_ms < c->at_ms &&
        is_same_method(w, c->user, calls->of[i].user))
      *last_ms = MAX(*last_ms, fates[i].freed_ms);
  }
  for (uint32_t i = 0; i < calls->count; i++) {
    const struct harm_fate *f = &fates[i];
    if (!calls->of[i].is_bad || f->freed_ms >= fates[call].ended_ms ||
        !is_same_method(w, c->user, calls->of[i].user))
      continue;
    recent += f->freed_ms + PAUSED_MS > c->at_ms;
    has_suspect |= f->freed_ms >= last_result_ms[f->process] && ++in_row[f->process] >= 3;
  }
  return (recent >= 3 || (has_suspect && w->hides_slots != 0)) && idle_ms >= PAUSE_MS / 2 &&
         idle_ms <= MAX(PAUSED_MS, recent * PAUSE_MS);
}

/* A slot was kept for a request or a grant on a slow link, in the life of this call. */
static bool meets_slow_upload(const struct workload *w, const struct harm_calls *calls,
                              const struct harm_fate *fates, uint32_t call, uint32_t idle_ms) {
  const bool meets_grant = idle_ms > 0 && idle_ms <= GRANT_MS;
  for (uint32_t i = 0; i < calls->count; i++) {
    const struct harm_user *u = &w->users[calls->of[i].user];
    const bool keeps_slot = i != call && u->bytes > FIRST_WINDOW &&
                            (u->link_bytes_s >= LEAST_RATE || idle_ms <= NOTICED_MS);
    const bool uploads =
        u->streams == 0 && (keeps_slot || u->path == PATH_CLUSTER) &&
        u->bytes * UINT64_C(1000) / u->link_bytes_s >= MIN(SLOW_MS, 1 + (u->job_ms / 4));
    if ((uploads || (meets_grant && is_slow_cluster_client(u))) &&
        workload_pool(w, calls->of[i].user) == workload_pool(w, calls->of[call].user) &&
        calls->of[i].at_ms < fates[call].ended_ms &&
        MIN(fates[i].begun_ms, fates[i].ended_ms) > calls->of[call].at_ms)
      return true;
  }
  return false;
}

static bool holds_requests(const struct harm_user *u) {
  return u->path == PATH_CLUSTER || (u->streams == 0 && u->bytes > FIRST_WINDOW);
}

static uint32_t slots_of(const struct workload *w, uint32_t user) {
  uint32_t slots = 0;
  for (uint32_t p = 0; p < w->workers * w->processes; p++)
    slots += workload_reaches(w, user, p) ? w->slots : 0;
  return slots;
}

/* The caller's link has failed while the caller still held this request, or earlier ones. Slots
 * have idled beside it, but for no longer than that. */
static bool is_cut_off(const struct harm_user *u, const struct harm_fate *f, uint32_t idle_ms) {
  return holds_requests(u) && f->begun_ms > u->at_ms + 1000 && idle_ms > 0 &&
         idle_ms <= 2 * u->pause_ms;
}

/* Jobs of such a caller have held half of the slots while this call waited. The yardstick had ended
 * them before it came, and they are late by no more than the outage. */
static bool meets_postponed_jobs(const struct workload *w, const struct harm_calls *calls,
                                 const struct harm_fate *fates, uint32_t call, uint32_t idle_ms) {
  const struct harm_call *c = &calls->of[call];
  const uint32_t to_ms = MIN(fates[call].begun_ms, fates[call].ended_ms);
  uint64_t held_ms = 0;
  for (uint32_t i = 0; i < calls->count; i++) {
    const struct harm_call *other = &calls->of[i];
    const struct harm_user *u = &w->users[other->user];
    if (other->user != c->user && workload_pool(w, other->user) == workload_pool(w, c->user) &&
        holds_requests(u) && other->plain_ms <= c->at_ms &&
        fates[i].freed_ms <= other->plain_ms + (2 * u->pause_ms))
      held_ms += harm_overlap_ms(c->at_ms, to_ms, fates[i].begun_ms, fates[i].freed_ms);
  }
  return idle_ms <= HARM_IDLE_MS && held_ms > 0 &&
         2 * held_ms >= (uint64_t)slots_of(w, c->user) * (to_ms - c->at_ms);
}

/* The only service was away in the life of this call, so a client on a slow link has sent its calls
 * to the other director too. */
static bool crosses_link_twice(const struct workload *w, const struct harm_call *c) {
  const struct harm_user *u = &w->users[c->user];
  return u->path == PATH_FORWARDED && u->link_bytes_s < LEAST_RATE && w->directors > 1 &&
         w->trouble == HARM_REDEPLOY && workload_strikes(w, 0) &&
         harm_overlap_ms(c->at_ms, c->gives_up_ms, w->trouble_at_ms,
                         w->trouble_at_ms + HARM_RESTART_MS) > 0;
}

/* In the life of this call, its user has divided a director's share at a worker with another user,
 * while a third had a share of its own. Or it has had a share of only one worker. */
static bool has_share_of_hop(const struct workload *w, const struct harm_calls *calls,
                             const struct harm_fate *fates, uint32_t call) {
  const uint32_t user = calls->of[call].user;
  bool has_neighbour = false, has_rival = false;
  for (uint32_t i = 0; i < calls->count; i++) {
    const uint32_t other = calls->of[i].user;
    if (other == user || workload_pool(w, other) != workload_pool(w, user) ||
        calls->of[i].at_ms > fates[call].ended_ms || fates[i].ended_ms < calls->of[call].at_ms)
      continue;
    const bool is_neighbour = passes_director(&w->users[other]) && is_same_method(w, user, other);
    has_neighbour |= is_neighbour;
    has_rival |= !is_neighbour;
  }
  if (w->users[user].path == PATH_DIRECT)
    return w->workers > 1 && (has_neighbour || has_rival);
  return passes_director(&w->users[user]) && has_neighbour && has_rival;
}

/* When the call came, a direct client had calls in a hidden queue, or in all hidden slots of a
 * process. No balancer sees them. */
static bool joins_unseen_queue(const struct workload *w, const struct harm_calls *calls,
                               const struct harm_fate *fates, uint32_t call) {
  const struct harm_call *c = &calls->of[call];
  if (w->hides_slots == 0 || w->workers == 1 || w->users[c->user].path == PATH_DIRECT)
    return false;
  uint32_t running[HARM_PROCESSES] = { 0 };
  for (uint32_t i = 0; i < calls->count; i++) {
    const struct harm_call *other = &calls->of[i];
    const struct harm_user *u = &w->users[other->user];
    if (u->path != PATH_DIRECT || workload_pool(w, other->user) != workload_pool(w, c->user))
      continue;
    if (fates[i].begun_ms <= c->at_ms && fates[i].freed_ms > c->at_ms + HARM_IDLE_MS &&
        ++running[fates[i].process] == w->slots)
      return true;
    /* ready_ms allows twice the time of an outage, but a request can come right after it. */
    if (other->at_ms < c->at_ms && other->ready_ms < c->at_ms + u->pause_ms &&
        MIN(fates[i].begun_ms, fates[i].ended_ms) > c->at_ms + HARM_IDLE_MS)
      return true;
  }
  return false;
}

/* Since when the user has had calls waiting without a break, when it makes this one. */
static uint32_t backlog_since_ms(const struct harm_calls *calls, const struct harm_fate *fates,
                                 uint32_t call) {
  uint32_t since_ms = calls->of[call].at_ms;
  for (uint32_t i = call; i > 0 && calls->of[i - 1].user == calls->of[call].user; i--) {
    if (MIN(fates[i - 1].begun_ms, fates[i - 1].ended_ms) > since_ms)
      since_ms = calls->of[i - 1].at_ms;
  }
  return since_ms;
}

/* Long jobs of other users have delayed the user's backlog by an eighth of this call's life. They
 * have come after it, or the yardstick has begun them later or never. That is all which the judge
 * allows for jobs that cannot be divided. A director does not see the rest of a job whose caller
 * has gone either. */
static bool is_passed_by_long_jobs(const struct workload *w, const struct harm_calls *calls,
                                   const struct harm_fate *fates, uint32_t call) {
  const struct harm_call *c = &calls->of[call];
  const uint64_t life_ms = c->gives_up_ms - c->at_ms;
  const uint32_t since_ms = backlog_since_ms(calls, fates, call);
  uint64_t held_ms = 0;
  for (uint32_t i = 0; i < calls->count; i++) {
    const struct harm_call *other = &calls->of[i];
    const uint32_t begun_ms = fates[i].begun_ms;
    const bool is_unseen =
        passes_director(&w->users[other->user]) && fates[i].freed_ms > fates[i].ended_ms;
    if (other->user == c->user || workload_pool(w, other->user) != workload_pool(w, c->user) ||
        other->is_bad || (UINT64_C(8) * other->job_ms < life_ms && !is_unseen) ||
        begun_ms >= MIN(fates[call].begun_ms, fates[call].ended_ms))
      continue;
    if (other->at_ms >= c->at_ms || begun_ms + other->job_ms < other->plain_ms ||
        other->plain_ms < other->at_ms + other->job_ms)
      held_ms += harm_overlap_ms(since_ms, c->gives_up_ms, begun_ms, fates[i].freed_ms);
  }
  return 8 * held_ms >= slots_of(w, c->user) * life_ms;
}

enum known known_fault(const struct workload *w, const struct harm_calls *calls,
                       const struct harm_fate *fates, uint32_t call, uint32_t idle_ms) {
  if (fates[call].was_struck)
    return precedes_comparison(w, calls, fates, call) || is_probe(w, calls, fates, call)
               ? KNOWN_ERRORS
               : KNOWN_COUNT;
  if (precedes_readmission(w, &calls->of[call], idle_ms) ||
      follows_bad_inputs(w, calls, fates, call, idle_ms))
    return KNOWN_ERRORS;
  if (meets_slow_upload(w, calls, fates, call, idle_ms) ||
      crosses_link_twice(w, &calls->of[call]) ||
      meets_postponed_jobs(w, calls, fates, call, idle_ms) ||
      is_cut_off(&w->users[calls->of[call].user], &fates[call], idle_ms))
    return KNOWN_UPLOADS;
  if (joins_unseen_queue(w, calls, fates, call))
    return KNOWN_SHARES;
  const bool lacks_share =
      has_share_of_hop(w, calls, fates, call) || is_passed_by_long_jobs(w, calls, fates, call);
  return idle_ms <= HARM_IDLE_MS && lacks_share ? KNOWN_SHARES : KNOWN_COUNT;
}
