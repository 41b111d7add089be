/* cluster/balance/methods_answer.c: what an answer says about its worker and its method. */
#include "cluster/balance/methods_priv.h"

#include <string.h>

/* An answer, with the entries of its method and its worker. */
struct answer {
  struct rn_bal *b;
  struct method *m;
  struct record *r;
  struct item *it;
  uint64_t now_ns;
  bool silent;    /* there was no answer */
  bool goes_on;   /* it is the first item of a stream */
  bool convicted; /* silent: rn_silences_convict */
};

/* ---- the comparison with the other workers ---- */

static void compare_anew(const struct answer *a) {
  struct record *r = a->r;
  rn_track_renew(&r->track, a->m->answers);
  r->method_picks = a->m->picks;
  r->silent_count = 0;
  r->silences = (struct rn_silences){ 0 };
}

static void count(const struct answer *a, struct rn_answers one) {
  struct record *r = a->r;
  r->silent_count += a->silent && one.errors > 0;
  if (rn_track_count(&r->track, &a->m->answers, one))
    r->silent_count /= 2;
}

/* With consistent hashing a key always goes to one worker. A key that fails over and over says no
 * more about that worker than its first error did. */
static bool is_repeated(struct record *r, uint16_t key) {
  for (uint32_t i = 0; i < FAILED_KEYS; i++)
    if (r->failed_keys[i] == key)
      return true;
  memmove(r->failed_keys + 1, r->failed_keys, (FAILED_KEYS - 1) * sizeof(key));
  r->failed_keys[0] = key;
  return false;
}

/* ---- ejections ---- */

static void eject(const struct answer *a, bool lacks) {
  const struct rn_outlier_config cfg = rn_track_config(a->b->cfg.outlier);
  if (a->r->track.outlier.state == RN_OUTLIER_IN || !a->silent)
    a->r->blocked_ns =
        a->silent && a->r->track.answers.results == 0 ? a->r->silences.row_begin_ns : 0;
  rn_outlier_eject(&a->r->track.outlier, &cfg, a->now_ns);
  a->r->lacks = lacks;
  if (lacks || a->silent) /* a probe that only runs proves nothing then */
    a->r->track.error_ns = 0;
  a->b->stats.lacking += lacks;
  a->b->stats.ejected += !lacks;
  a->m->version = 0;
  compare_anew(a);
}

static void readmit(const struct answer *a) {
  a->b->stats.readmitted += !a->r->lacks;
  a->r->lacks = false;
  if (a->r->blocked_ns != 0) { /* or strategies that go by latency would avoid it for long */
    a->it->ewma_ns = 0;
    a->it->reported.latency_ns = 0;
  }
  a->r->blocked_ns = 0;
  rn_outlier_readmit(&a->r->track.outlier, a->now_ns);
  a->m->version = 0;
  compare_anew(a);
}

static bool may_eject(const struct answer *a) {
  method_survey(a->b, a->m, a->now_ns);
  const uint32_t lacking = a->m->lacking_count, out = a->m->failing_count;
  const uint32_t peers = a->b->eligible > lacking ? a->b->eligible - lacking : 0;
  return rn_track_may_eject(&a->r->track, out, peers);
}

static void judge(const struct answer *a, bool error) {
  struct record *r = a->r;
  const enum rn_errors_verdict verdict = rn_track_judge(&r->track, a->m->answers, error);
  const bool blamed =
      a->silent ? a->convicted : error && 2 * r->silent_count <= r->track.answers.errors;
  if (verdict == RN_ERRORS_OUTLIER && blamed && may_eject(a))
    eject(a, false);
  else if (verdict == RN_ERRORS_OUTLIER && blamed)
    a->b->stats.spared++;
  else if (verdict == RN_ERRORS_ALIKE && r->track.outlier.times == 0)
    record_remove(a->b, r);
  else if (verdict == RN_ERRORS_ALIKE) /* the record knows how long the next ejection lasts */
    compare_anew(a);
}

static void judge_probe(const struct answer *a, bool error) {
  const struct rn_outlier_config cfg = rn_track_config(a->b->cfg.outlier);
  const enum rn_track_change change =
      rn_track_probed(&a->r->track, a->m->answers, &cfg, error, a->now_ns);
  a->m->version = 0;
  if (change == RN_TRACK_EJECT)
    eject(a, false);
  else if (change == RN_TRACK_READMIT)
    readmit(a);
}

void method_probe_lasted(struct rn_bal *b, struct method *m, struct item *it, struct record *r,
                         uint64_t now_ns) {
  judge_probe(&(struct answer){ .b = b, .it = it, .m = m, .r = r, .now_ns = now_ns }, false);
}

/* ---- answers ---- */

static void has_lacked(const struct answer *a) {
  if (a->r->track.outlier.state == RN_OUTLIER_OUT && a->r->lacks)
    return; /* the call began before we knew, or no worker has the method */
  a->r->used_ns = a->now_ns;
  a->r->offer = *offer_of(a->b, a->it);
  eject(a, true);
}

static void has_run(const struct answer *a, const struct rn_bal_ticket *t, bool error, bool probe) {
  struct record *r = a->r;
  /* A call from before the worker lost the method proves nothing. */
  const bool has_it = r->lacks && t->begin_ns >= r->used_ns;
  /* The silent calls have waited behind this one: the worker had a long job, and is free now. */
  const bool was_busy = !error && t->begin_ns < r->blocked_ns;
  if (has_it || was_busy)
    readmit(a);
  if (!error)
    r->silences.row = 0;
  if (!a->silent && !a->goes_on)
    rn_track_row(&r->track, a->m->answers, error, t->begin_ns, a->now_ns);
  if (t->has_begun && error && r->track.answers.results > 0) {
    r->track.answers.results--;
    a->m->answers.results--;
  }
  const bool is_mute =
      a->silent && r->track.answers.results == 0; /* then the key is not to blame */
  const bool counts =
      is_mute || !(error && a->b->cfg.strategy->uses_affinity && is_repeated(r, t->affinity | 1));
  count(a, (struct rn_answers){ !error && !t->has_begun, error && counts });
  if (r->lacks)
    return;
  r->used_ns = a->now_ns;
  if (r->track.outlier.state == RN_OUTLIER_IN && counts) {
    judge(a, error);
  } else if (r->track.outlier.state == RN_OUTLIER_PROBING && probe && a->goes_on) {
    rn_track_probe_runs(&r->track, a->now_ns);
    a->m->version = 0;
  } else if (r->track.outlier.state == RN_OUTLIER_PROBING && probe) {
    judge_probe(a, error);
  }
}

void method_replied(struct rn_bal *b, struct rn_bal_ticket *t, enum rn_bal_reply reply,
                    uint64_t now_ns) {
  struct item *it = item_of(b, t);
  const bool probe = t->method_probe, trouble = reply > RN_BAL_BEGUN;
  struct answer a = { .b = b,
                      .it = it,
                      .m = method_find(b, t->method, now_ns),
                      .now_ns = now_ns,
                      .goes_on = reply == RN_BAL_BEGUN };
  t->method_probe &= a.goes_on;
  if (it == NULL || t->method == 0)
    return;
  if (a.m == NULL && trouble)
    a.m = method_add(b, t->method, now_ns);
  if (a.m == NULL)
    return;
  /* The peers' errors in the life of this call belong to a comparison that begins with it. */
  const uint64_t peers_errors = a.m->trouble_ns > t->begin_ns ? a.m->answers.errors : 0;
  if (trouble)
    b->trouble_ns = a.m->trouble_ns = now_ns;
  a.m->served |= reply != RN_BAL_UNKNOWN_METHOD;
  if (!trouble && !t->has_begun)
    rn_lateness_answered(&a.m->lateness, t->begin_ns, now_ns);
  a.r = record_find(b, a.m, it);
  const bool is_first = a.r == NULL && trouble;
  a.r = is_first ? record_add(b, a.m, it) : a.r;
  if (is_first && a.r != NULL)
    a.r->track.all_then.errors -= rn_least(peers_errors, RN_ERRORS_LEAST);
  if (a.r == NULL) {
    a.m->answers.results += !trouble && !t->has_begun;
    a.m->answers.errors += reply == RN_BAL_ERROR;
  } else if (reply == RN_BAL_UNKNOWN_METHOD) {
    has_lacked(&a);
  } else {
    has_run(&a, t, trouble, probe);
  }
}

void method_silent(struct rn_bal *b, struct rn_bal_ticket *t, uint64_t now_ns) {
  struct item *it = item_of(b, t);
  const bool probe = t->method_probe;
  struct answer a = {
    .b = b, .it = it, .m = method_find(b, t->method, now_ns), .now_ns = now_ns, .silent = true
  };
  if (a.m == NULL && t->method != 0)
    a.m = method_add(b, t->method, now_ns);
  if (a.m == NULL)
    return;
  a.r = record_find(b, a.m, it);
  if (a.r != NULL && a.r->track.outlier.state != RN_OUTLIER_IN && !probe)
    return;
  const enum rn_silence kind =
      rn_lateness_silent(&a.m->lateness, t->slot, it->result_ns, t->begin_ns, now_ns);
  if (kind == RN_SILENCE_SHORT)
    return;
  b->trouble_ns = a.m->trouble_ns = now_ns;
  if (kind == RN_SILENCE_CROWDED) {
    if (a.r != NULL && a.r->silent_count > 0) /* the worker was only the first to be late */
      compare_anew(&a);
    return;
  }
  if (a.r == NULL)
    a.r = record_add(b, a.m, it);
  if (a.r == NULL) {
    a.m->answers.errors++;
    return;
  }
  t->method_probe = false;
  rn_silences_add(&a.r->silences, kind, a.r->track.suspect, t->begin_ns, now_ns);
  a.convicted = rn_silences_convict(&a.r->silences, now_ns);
  has_run(&a, t, true, probe);
}

void method_reconsider(struct rn_bal *b, const struct rn_bal_ticket *t, uint64_t now_ns) {
  struct answer a = { .b = b,
                      .it = item_of(b, t),
                      .m = method_find(b, t->method, now_ns),
                      .now_ns = now_ns,
                      .silent = true,
                      .convicted = true };
  a.r = a.m != NULL ? record_find(b, a.m, a.it) : NULL;
  if (a.r != NULL && a.r->track.outlier.state == RN_OUTLIER_IN && a.r->silences.row > 0 &&
      rn_silences_convict(&a.r->silences, now_ns))
    judge(&a, true);
}

bool rn_bal_watches(struct rn_bal *b, const struct rn_bal_ticket *t, uint64_t now_ns) {
  const struct method *m = b->watching ? method_find(b, t->method, now_ns) : NULL;
  return m != NULL && (m->answers.errors > 0 || m->lateness.crowded_to_ns != 0);
}

bool rn_bal_regrets(struct rn_bal *b, const struct rn_bal_ticket *t, bool sure, uint64_t now_ns) {
  struct method *m = b->watching ? method_find(b, t->method, now_ns) : NULL;
  const struct record *r = m != NULL && item_of(b, t) ? record_find(b, m, item_of(b, t)) : NULL;
  if (r == NULL || r->track.errors_in_row < RN_ERRORS_LEAST || t->begin_ns >= r->used_ns)
    return false;
  method_survey(b, m, now_ns);
  return ((r->track.suspect && !sure) || r->track.outlier.state == RN_OUTLIER_OUT) &&
         b->eligible > m->lacking_count + m->failing_count + r->track.suspect;
}

void rn_bal_heard(struct rn_bal *b, const struct rn_outcome *o) {
  const uint32_t idx = b->snapshot != NULL ? rn_worker_set_find(b->snapshot, o->peer) : 0;
  if (b->snapshot == NULL || idx == b->snapshot->count)
    return;
  struct rn_bal_ticket t = { .key = o->peer,
                             .version = b->version,
                             .begin_ns = o->begin_ns,
                             .method = o->method,
                             .idx = (uint16_t)idx,
                             .slot = b->slots[idx],
                             .affinity = o->affinity,
                             .method_probe = o->was_probe,
                             .has_begun = o->has_begun };
  struct method *m = method_find(b, o->method, o->end_ns);
  struct record *r = m != NULL ? record_find(b, m, &b->items[idx]) : NULL;
  balance_refresh(b, o->end_ns);
  if (m != NULL) {
    method_survey(b, m, o->end_ns);
    m->picks += !o->has_begun;
    m->last_key = o->peer;
  }
  if (r != NULL)
    rn_track_picked(&r->track, m->answers, o->begin_ns);
  if (o->kind == RN_BAL_SILENCE)
    method_silent(b, &t, o->end_ns);
  else
    rn_bal_replied(b, &t, (enum rn_bal_reply)o->kind, o->end_ns);
}

enum rn_bal_reply rn_bal_reply_of_error(const struct rn_bal *b, const struct rn_bal_ticket *t,
                                        const char *text, size_t len) {
  static const char unknown[] = "Unknown method: ", remark[] = " (";
  const size_t name_at = sizeof(unknown) - 1, end = name_at + t->method_bytes;
  if (len < end || memcmp(text, unknown, name_at) != 0 ||
      method_key(b->name_seed, text + name_at, t->method_bytes, false) != t->method)
    return RN_BAL_ERROR;
  return len == end || (len - end >= 2 && memcmp(text + end, remark, 2) == 0)
             ? RN_BAL_UNKNOWN_METHOD
             : RN_BAL_ERROR;
}
