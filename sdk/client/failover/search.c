/* sdk/client/failover/search.c: sends the scout out, and keeps the best that it finds as the
 * spare. */
#include "client/failover/failover_priv.h"

#define ALONE_NS   (20 * MS) /* and three round trips: the named servers are dialled alone */
#define FIRST_PART 16u       /* of the longest pause between passes; it then doubles */

static bool is_hurried(enum rn_need need) { return need >= RN_NEED_WORKERS; }

/* ---- what is needed ---- */

bool rn_search_spare_answers(const struct rn_failover *f) {
  const struct rn_role_view *used = &f->view.roles[RN_USED];
  return f->of[RN_SPARE].is_open && (used->contact < RN_CONTACT_DOUBTED ||
                                     f->view.roles[RN_SPARE].heard_ns >= used->doubted_ns);
}

bool rn_failover_has_spare(const struct rn_failover *f) {
  return f->of[RN_SPARE].is_open && rn_standing_grade(f, &f->of[RN_SPARE], NULL) == GRADE_GOOD;
}

/* A director that only asks clients to go elsewhere is better than one without workers. */
bool rn_search_may_serve(const struct rn_failover *f, const struct rn_standing *s) {
  enum rn_cause cause;
  const enum grade grade = s->is_open ? rn_standing_grade(f, s, &cause) : GRADE_UNFIT;
  return grade == GRADE_GOOD || (grade == GRADE_POOR && cause == RN_CAUSE_DRAINS &&
                                 failover_is_recent(f, f->lacking_ns, LACK_NS));
}

/* The owner dials the only director by itself. The scout only bridges the owner's long pauses. */
static bool needs_server(struct rn_failover *f) {
  const bool knows_others = rn_failover_knows_others(f);
  if (f->wanting_ns == 0 || (rn_failover_has_spare(f) && rn_search_spare_answers(f)))
    return false;
  if (f->view.roles[RN_USED].contact >= RN_CONTACT_MISSED)
    return knows_others;
  if (f->listed + f->formers == 0 && f->cluster[0] == '\0') /* the owner tries all that we know */
    return false;
  return failover_is_due(
      f, f->wanting_ns + (knows_others ? ALONE_NS + 3 * f->view.trip_ns : RN_FAILOVER_PASS_NS));
}

static enum rn_need need_of(struct rn_failover *f) {
  const struct rn_standing *spare = &f->of[RN_SPARE];
  const struct rn_search *s = &f->search;
  if (needs_server(f))
    return RN_NEED_SERVER;
  if (f->state < RN_FAILOVER_SERVING || !rn_failover_knows_others(f))
    return RN_NEED_NOTHING;
  if (f->lacking_ns != 0 && !failover_is_due(f, f->lacking_ns + LACK_NS) &&
      (!spare->is_open || spare->has_lacked))
    return RN_NEED_WORKERS;
  const bool wants_named = s->wants_named && !(spare->is_open && !spare->at.unnamed);
  if (wants_named && (f->doubts_group || f->now_ns < s->calm_ns))
    return RN_NEED_NAMED;
  if (!spare->is_open && rn_failover_has_others(f))
    return failover_is_due(f, s->calm_ns) ? RN_NEED_SPARE : RN_NEED_NOTHING;
  if (s->wants_better && failover_is_due(f, s->calm_ns))
    return RN_NEED_BETTER;
  return wants_named ? RN_NEED_NAMED : RN_NEED_NOTHING;
}

/* ---- which addresses ---- */

/* e may be NULL. */
static bool is_of_use(const struct rn_failover *f, const struct rn_found *at,
                      const struct rn_roster_entry *e) {
  static const struct rn_roster_entry unknown;
  e = e != NULL ? e : &unknown;
  const bool is_unfit = failover_is_recent(f, e->unfit_ns, ASK_LEAST_NS);
  const bool is_draining = e->listing == RN_LISTED && e->draining;
  switch (f->search.need) {
  case RN_NEED_SERVER:
    return true;
  case RN_NEED_WORKERS:
    return !failover_is_recent(f, e->unfit_ns, RN_FAILOVER_PASS_NS) &&
           !failover_is_recent(f, e->lacked_ns, RN_FAILOVER_PASS_NS);
  case RN_NEED_SPARE:
    return !is_unfit && !is_draining && !failover_is_recent(f, e->tried_ns, RN_FAILOVER_PASS_NS) &&
           (!at->unnamed || e->listing == RN_LISTED);
  case RN_NEED_BETTER:
    return !is_unfit && !failover_is_recent(f, e->lacked_ns, ASK_LEAST_NS) &&
           rn_roster_rank(e) > rn_standing_rank(f, &f->of[RN_SPARE]);
  case RN_NEED_NAMED:
    return !at->unnamed;
  default:
    return false;
  }
}

bool rn_failover_skips(const struct rn_failover *f, const struct rn_found *at) {
  const struct rn_roster_entry *e = rn_roster_find(&f->roster, &at->addr);
  return rn_standing_is_at(&f->of[RN_USED], at) || rn_standing_is_at(&f->of[RN_SPARE], at) ||
         (e != NULL && e->tried_ns >= f->search.pass_ns) || !is_of_use(f, at, e);
}

/* Servers that answer and are of no use must not keep the scout from the others. */
static bool comes_before(const struct rn_failover *f, const struct rn_roster_entry *a,
                         const struct rn_roster_entry *b) {
  if (a->listing != b->listing)
    return a->listing > b->listing;
  if (is_hurried(f->search.need) && a->tried_ns != b->tried_ns)
    return a->tried_ns < b->tried_ns;
  return a->listing == RN_LISTED ? rn_roster_rank(a) > rn_roster_rank(b) : a->seen_ns > b->seen_ns;
}

static void choose_addrs(struct rn_failover *f) {
  const struct rn_roster_entry *sorted[RN_ROSTER_MAX];
  const struct rn_roster *r = &f->roster;
  uint32_t count = 0;
  for (const struct rn_roster_entry *e = r->entries; e < r->entries + r->count; e++) {
    if (e->listing == RN_UNLISTED ||
        rn_failover_skips(f, &(struct rn_found){ .addr = e->addr, .unnamed = true }))
      continue;
    uint32_t at = count++;
    for (; at > 0 && comes_before(f, e, sorted[at - 1]); at--)
      sorted[at] = sorted[at - 1];
    sorted[at] = e;
  }
  f->search.count = count < RN_DIRECTOR_LIST_MAX ? count : RN_DIRECTOR_LIST_MAX;
  for (uint32_t i = 0; i < f->search.count; i++)
    f->search.addrs[i] = sorted[i]->addr;
}

/* ---- passes ---- */

uint64_t rn_search_pass_ns(const struct rn_failover *f) {
  const uint64_t each_ns = is_hurried(f->search.need) ? RN_DIAL_NEXT_NS : RN_DIAL_STEP_NS;
  return RN_FAILOVER_PASS_NS + (f->search.count + f->cfg.named_count - 1) * each_ns;
}

/* Jitter keeps the clients of a restarted director from coming at the same time. */
static void end_pass(struct rn_failover *f) {
  struct rn_search *s = &f->search;
  const uint64_t most_ns = is_hurried(s->need) ? RN_DIAL_STEP_NS : RN_DIAL_PAUSE_MOST_NS;
  const uint64_t doubled_ns = most_ns / FIRST_PART << (s->failures < 8 ? s->failures : 8);
  const uint64_t pause_ns = doubled_ns < most_ns ? doubled_ns : most_ns;
  if (s->need >= RN_NEED_SPARE) {
    s->next_ns = (is_hurried(s->need) ? s->pass_ns : f->now_ns) + pause_ns -
                 rn_rng_below(&f->rng, pause_ns / 2);
    s->failures++;
  }
  if (s->need == RN_NEED_SPARE && f->view.roles[RN_SCOUT].was_rejected) /* it logs each alert */
    s->next_ns = f->now_ns + ASK_LEAST_NS;
  if (s->need == RN_NEED_WORKERS)
    f->patience_ns = 0;
  s->wants_better &= s->need != RN_NEED_BETTER;
  s->wants_named &= s->need != RN_NEED_NAMED;
  s->pass_ns = 0;
  s->is_dialling = false;
  f->next_ns = 0;
}

/* A search for a spare has no time limit: the program may be slow to run its client. */
static bool is_pass_over(struct rn_failover *f) {
  const struct rn_search *s = &f->search;
  if (s->pass_ns == 0)
    return false;
  if (s->is_dialling && f->view.roles[RN_SCOUT].contact == RN_CONTACT_NONE)
    return true;
  return (s->need != RN_NEED_SPARE || !s->is_dialling) &&
         failover_is_due(f, s->pass_ns + rn_search_pass_ns(f));
}

struct rn_order rn_search_dial(struct rn_failover *f) {
  struct rn_search *s = &f->search;
  if (f->of[RN_SCOUT].is_open)
    return failover_no_order();
  if (is_pass_over(f))
    end_pass(f);
  const enum rn_need need = need_of(f);
  if (need != s->need) {
    /* The need for workers rests while a new spare is tried, and then goes on with its pass. */
    const bool rests = need == RN_NEED_NOTHING && s->need == RN_NEED_WORKERS &&
                       failover_is_recent(f, f->lacking_ns, LACK_NS);
    if (!rests)
      *s = (struct rn_search){ .need = need,
                               .wants_named = s->wants_named,
                               .wants_better = s->wants_better,
                               .calm_ns = s->calm_ns,
                               .target_idx = s->target_idx };
    s->is_dialling = false;
  }
  if (need == RN_NEED_NOTHING)
    return failover_order(f->view.roles[RN_SCOUT].contact == RN_CONTACT_DIALLING ? RN_ORDER_STOP
                                                                                 : RN_ORDER_NONE,
                          RN_SCOUT);
  if (s->pass_ns == 0 ? !failover_is_due(f, s->next_ns) : s->is_dialling)
    return failover_no_order();
  if (s->pass_ns == 0)
    s->pass_ns = f->now_ns;
  choose_addrs(f);
  if (need == RN_NEED_BETTER && s->count == 0) {
    end_pass(f);
    return failover_no_order();
  }
  s->is_dialling = true;
  return failover_order(RN_ORDER_DIAL, RN_SCOUT);
}

/* ---- what the scout has found ---- */

static bool is_used(const struct rn_failover *f, const struct rn_standing *s) {
  return rn_standing_is_at(&f->of[RN_USED], &s->at) ||
         rn_standing_is_at(&f->of[RN_USED], &(struct rn_found){ .addr = s->own, .unnamed = true });
}

/* Whether a spare or a scout is worth its connection. If not, *cause says why. */
static bool is_worth_keeping(struct rn_failover *f, enum rn_role role, enum rn_cause *cause) {
  const struct rn_standing *s = &f->of[role];
  const enum grade grade = rn_standing_grade(f, s, cause);
  if (f->view.roles[role].contact == RN_CONTACT_SILENT) {
    *cause = RN_CAUSE_SILENT;
    return false;
  }
  if (grade == GRADE_UNKNOWN)
    return s->ask_ns == 0 ||
           (s->is_asked &&
            (f->wanting_ns == 0 ||
             !failover_is_due(f, s->asked_ns + RN_DIAL_STEP_NS + 4 * f->view.trip_ns)));
  /* A reload of all directors reaches the client as two answers. */
  if (*cause == RN_CAUSE_OTHER_GROUP && (s->is_asked || f->of[RN_USED].is_asked))
    return true;
  if (grade == GRADE_UNFIT || (f->wanting_ns == 0 && !rn_search_may_serve(f, s)))
    return false;
  *cause = RN_CAUSE_NEEDLESS;
  return !is_used(f, s) || f->state == RN_FAILOVER_VETTING;
}

static bool is_better(const struct rn_failover *f, const struct rn_standing *scout) {
  const struct rn_standing *spare = &f->of[RN_SPARE];
  const enum grade grade = rn_standing_grade(f, scout, NULL);
  if (!spare->is_open)
    return true;
  if (f->view.roles[RN_SPARE].room == 0)
    return false;
  if (f->wanting_ns != 0 && !rn_search_spare_answers(f))
    return true;
  if (f->search.need == RN_NEED_WORKERS &&
      (!rn_standing_leads_home(f, scout) || rn_standing_leads_home(f, spare)))
    return spare->has_lacked && !scout->is_workerless;
  if (grade != rn_standing_grade(f, spare, NULL))
    return grade > rn_standing_grade(f, spare, NULL);
  if (rn_standing_leads_home(f, scout) != rn_standing_leads_home(f, spare))
    return rn_standing_leads_home(f, scout);
  return rn_standing_has_workers(f, scout) &&
         rn_standing_rank(f, scout) > rn_standing_rank(f, spare);
}

struct rn_order rn_search_judge(struct rn_failover *f) {
  const struct rn_standing *scout = &f->of[RN_SCOUT];
  enum rn_cause cause;
  if (f->of[RN_SPARE].is_open && !is_worth_keeping(f, RN_SPARE, &cause)) {
    rn_standing_ask_soon(f);
    return rn_standing_end(f, RN_SPARE, RN_ORDER_DROP, cause);
  }
  if (!scout->is_open)
    return failover_no_order();
  if (!is_worth_keeping(f, RN_SCOUT, &cause))
    return rn_standing_end(f, RN_SCOUT, RN_ORDER_DROP, cause);
  if (rn_standing_grade(f, scout, NULL) < GRADE_POOR)
    return failover_no_order();
  f->search.wants_named &= scout->at.unnamed;
  if (scout->is_workerless)
    rn_roster_meet(&f->roster, &scout->at.addr, f->now_ns)->lacked_ns = f->now_ns;
  if (!is_better(f, scout))
    return rn_standing_end(f, RN_SCOUT, RN_ORDER_DROP, RN_CAUSE_NEEDLESS);
  f->search.wants_better &= f->search.need != RN_NEED_SPARE && f->search.need != RN_NEED_BETTER;
  return rn_standing_adopt(f, RN_SPARE, RN_CAUSE_NEEDLESS);
}
