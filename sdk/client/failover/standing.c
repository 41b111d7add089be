/* sdk/client/failover/standing.c: asks servers who they are, and grades them by their answers. */
#include "client/failover/failover_priv.h"

#include <string.h>

#include "util/text.h"

/* ---- connections ---- */

static struct rn_roster_entry *entry_of(struct rn_failover *f, const struct rn_standing *s) {
  return rn_roster_meet(&f->roster, &s->at.addr, f->now_ns);
}

/* A server without rpcnet/1 is not asked: it lacks the method, and a director of that age might
 * forward the call. */
void rn_standing_begin(struct rn_failover *f, enum rn_role role) {
  const struct rn_role_view *v = &f->view.roles[role];
  struct rn_standing *s = &f->of[role];
  *s = (struct rn_standing){ .serial = v->serial,
                             .is_open = true,
                             .at = v->at,
                             .own = v->at.addr,
                             .since_ns = f->now_ns,
                             .ask_ns = f->cfg.uses_lists && v->may_be_asked ? 0 : UINT64_MAX };
  entry_of(f, s)->tried_ns = f->now_ns;
  if (role == RN_USED && f->cfg.uses_lists)
    f->alone = RN_ALONE_UNASKED;
  if (!v->may_be_asked)
    rn_standing_hear(f, role, RN_TOLD_NO_LIST, NULL);
}

struct rn_order rn_standing_end(struct rn_failover *f, enum rn_role role, enum rn_order_kind kind,
                                enum rn_cause cause) {
  struct rn_standing *s = &f->of[role];
  struct rn_roster_entry *e = entry_of(f, s);
  s->is_open = s->is_asked = false;
  if (cause != RN_CAUSE_NEEDLESS)
    e->tried_ns = f->now_ns;
  if (rn_cause_is_unfit(cause))
    e->unfit_ns = f->now_ns;
  return (struct rn_order){ .kind = kind, .role = role, .cause = cause, .cluster = s->cluster };
}

struct rn_order rn_standing_adopt(struct rn_failover *f, enum rn_role role, enum rn_cause cause) {
  if (f->of[role].is_open)
    (void)rn_standing_end(f, role, RN_ORDER_DROP, cause);
  f->of[role] = f->of[role + 1];
  f->of[role + 1].is_open = f->of[role + 1].is_asked = false;
  return (struct rn_order){ .kind = RN_ORDER_ADOPT, .role = role, .cause = cause, .cluster = "" };
}

/* The two families of one name are taken for one server. */
bool rn_standing_is_at(const struct rn_standing *s, const struct rn_found *at) {
  return s->is_open && (rn_addr_eq(&at->addr, &s->at.addr) || rn_addr_eq(&at->addr, &s->own) ||
                        (!at->unnamed && !s->at.unnamed && at->target_idx == s->at.target_idx &&
                         at->addr.family != s->at.addr.family));
}

/* ---- when to ask ---- */

static uint64_t next_ask_ns(struct rn_failover *f) {
  const uint64_t pause_ns = f->retry_ns;
  f->retry_ns = 2 * pause_ns < ASK_LEAST_NS ? 2 * pause_ns : 0;
  if (pause_ns != 0)
    return f->now_ns + pause_ns;
  return f->now_ns + ASK_LEAST_NS + rn_rng_below(&f->rng, ASK_MOST_NS - ASK_LEAST_NS);
}

void rn_standing_ask_soon(struct rn_failover *f) {
  struct rn_standing *used = &f->of[RN_USED];
  if (used->ask_ns == UINT64_MAX || used->ask_ns <= f->now_ns + RN_DIAL_STEP_NS)
    return;
  f->retry_ns = RN_DIAL_STEP_NS;
  used->ask_ns = next_ask_ns(f);
}

void rn_standing_ask_calmly(struct rn_failover *f) {
  struct rn_standing *used = &f->of[RN_USED];
  if (f->retry_ns == 0 || used->ask_ns <= f->now_ns)
    return;
  f->retry_ns = 0;
  if (used->ask_ns != UINT64_MAX)
    used->ask_ns = next_ask_ns(f);
}

/* A reload may change the spare too, so it is asked whenever the used director is. */
struct rn_order rn_standing_ask(struct rn_failover *f, enum rn_role role) {
  struct rn_standing *s = &f->of[role], *spare = &f->of[RN_SPARE];
  if (!s->is_open || s->is_asked || !failover_is_due(f, s->ask_ns))
    return failover_no_order();
  s->is_asked = true;
  s->asked_ns = f->now_ns;
  s->ask_ns = UINT64_MAX;
  if (role == RN_USED && spare->is_open && spare->is_director && !spare->is_asked)
    spare->ask_ns = 0;
  return failover_order(RN_ORDER_ASK, role);
}

/* ---- answers ---- */

static bool lists(const struct rn_director_list_view *list, const struct rn_addr *addr) {
  for (uint32_t i = 0; i < list->count; i++) {
    if (rn_addr_eq(&list->directors[i].addr, addr))
      return true;
  }
  return false;
}

/* Whether the list has another director that the client knows, or only one that it has named. */
static bool lists_known(const struct rn_failover *f, const struct rn_director_list_view *list,
                        bool only_named) {
  for (uint32_t i = 1; i < list->count; i++) {
    const struct rn_roster_entry *e = rn_roster_find(&f->roster, &list->directors[i].addr);
    if (e != NULL && (only_named ? e->is_named : e->listing != RN_UNLISTED))
      return true;
  }
  return false;
}

void rn_failover_name(char out[RN_FAILOVER_NAME_BYTES], struct rn_bin_str name) {
  const size_t len = rn_text_cut(name.p, name.len, RN_FAILOVER_NAME_BYTES - 1);
  if (len > 0)
    memcpy(out, name.p, len);
  out[len] = '\0';
  rn_text_mask(out, len, '?');
}

static void take_facts(struct rn_failover *f, struct rn_standing *s,
                       const struct rn_director_list_view *list) {
  const struct rn_director_facts *facts = &list->facts;
  rn_failover_name(s->cluster, facts->cluster);
  s->has_facts = list->has_facts;
  s->group = facts->group;
  s->is_director = list->count > 0;
  s->is_draining = s->is_director && list->directors[0].draining;
  s->has_lacked = s->is_workerless = s->is_director && s->has_facts && !facts->has_workers;
  s->lists_used = lists(list, &f->of[RN_USED].own);
  if (s->is_director)
    s->own = list->directors[0].addr;
}

/* Keeps what a director of our cluster has said about itself. */
static void remember(struct rn_failover *f, enum rn_role role) {
  const struct rn_standing *s = &f->of[role];
  struct rn_roster_entry *e = rn_roster_meet(&f->roster, &s->own, f->now_ns);
  e->group = s->group;
  e->has_facts |= s->has_facts;
  e->is_named |= !s->at.unnamed;
  if (!s->at.unnamed)
    f->named_group = s->group;
  if (role == RN_USED)
    f->used_group = s->group;
}

void rn_standing_count(struct rn_failover *f) {
  f->listed = rn_roster_count(&f->roster, RN_LISTED, NULL);
  f->others = rn_roster_count(&f->roster, RN_LISTED, &f->last);
  f->formers = rn_roster_count(&f->roster, RN_FORMER, &f->last) - f->others;
}

/* A director that answers at another address than its own is behind a balancer or a NAT. Then the
 * listed addresses are not meant for this client. */
static void take_list(struct rn_failover *f, const struct rn_director_list_view *list) {
  const struct rn_standing *used = &f->of[RN_USED];
  f->last = used->own;
  if (!f->cfg.takes_any_list && !used->at.unnamed && !rn_addr_eq(&used->own, &used->at.addr)) {
    f->alone = RN_ALONE_INDIRECT;
    rn_roster_unlist(&f->roster);
    return;
  }
  f->alone = RN_ALONE_ONLY_ONE;
  if (used->is_draining && list->count < f->listed) /* it has just started, or has left */
    return;
  if (rn_roster_take(&f->roster, list, rn_addr_is_loopback(&used->at.addr), f->now_ns)) {
    f->search.failures = 0;
    f->search.pass_ns = f->search.next_ns = 0;
  }
  f->search.target_idx = used->at.target_idx;
  f->search.wants_better = true;
  f->may_rise = f->now_ns >= f->settled_ns;
}

static void hear_used(struct rn_failover *f, const struct rn_director_list_view *list,
                      bool is_first) {
  struct rn_standing *used = &f->of[RN_USED];
  if (f->cluster[0] == '\0' && (!used->at.unnamed || lists_known(f, list, true)))
    memcpy(f->cluster, used->cluster, sizeof(f->cluster));
  take_list(f, list);
  rn_standing_count(f);
  if (is_first && used->is_draining) /* it may have just started */
    f->retry_ns = RN_DIAL_STEP_NS;
  if (used->is_workerless && failover_is_recent(f, f->suspected_ns, LACK_NS))
    f->lacking_ns = f->now_ns;
}

static bool is_foreign(const struct rn_failover *f, const struct rn_standing *s) {
  return f->cluster[0] != '\0' && s->has_facts && strcmp(f->cluster, s->cluster) != 0;
}

/* A director that was put back to an older release gives no name either, but it lists its peers. */
static bool is_stranger(const struct rn_failover *f, const struct rn_standing *s,
                        const struct rn_director_list_view *list) {
  const struct rn_roster_entry *e = rn_roster_find(&f->roster, &s->at.addr);
  return !s->has_facts && e != NULL && e->has_facts &&
         (list == NULL || !lists_known(f, list, false));
}

void rn_standing_hear(struct rn_failover *f, enum rn_role role, enum rn_told told,
                      const struct rn_director_list_view *list) {
  struct rn_standing *s = &f->of[role];
  const bool is_first = s->told == RN_TOLD_NOT_YET;
  s->is_asked = false;
  s->told = told != RN_TOLD_NOT_YET ? told : s->told;
  if (!f->cfg.uses_lists || told == RN_TOLD_DRAINS)
    return;
  if (told == RN_TOLD_LIST)
    take_facts(f, s, list);
  if (told != RN_TOLD_NOT_YET)
    s->is_stranger = is_stranger(f, s, told == RN_TOLD_LIST ? list : NULL);
  const bool is_ours =
      told == RN_TOLD_LIST && s->is_director && !is_foreign(f, s) && !s->is_stranger;
  if (is_ours)
    remember(f, role);
  if (role != RN_USED)
    return;
  if (is_ours)
    hear_used(f, list, is_first);
  else if (told != RN_TOLD_NOT_YET)
    f->alone = RN_ALONE_NO_LIST;
  else if (is_first && f->retry_ns == 0)
    f->retry_ns = RN_DIAL_STEP_NS;
  f->search.wants_named = rn_standing_is_unvouched(f);
  if (s->ask_ns != UINT64_MAX) /* it was asked for meanwhile */
    return;
  if (told == RN_TOLD_NOT_YET && f->state == RN_FAILOVER_VETTING)
    s->ask_ns =
        f->now_ns + SETTLE_NS + (f->now_ns - s->since_ns < RN_DIAL_STEP_NS ? 0 : RN_DIAL_STEP_NS);
  else if (told == RN_TOLD_NOT_YET || (told == RN_TOLD_LIST && s->is_director))
    s->ask_ns = next_ask_ns(f);
}

/* ---- grades ---- */

static bool is_other_group(const struct rn_failover *f, const struct rn_standing *s) {
  return s->has_facts && (f->named_group != 0 || f->used_group != 0) &&
         s->group != f->named_group && s->group != f->used_group;
}

/* A listed address may be out of date, so the director there has to prove what it is. */
static enum grade grade_unnamed(const struct rn_failover *f, const struct rn_standing *s,
                                enum rn_cause *cause) {
  const struct rn_roster_entry *e = rn_roster_find(&f->roster, &s->at.addr);
  const bool is_listed = e != NULL && e->listing == RN_LISTED;
  *cause = RN_CAUSE_NO_DIRECTOR;
  if (s->told != RN_TOLD_LIST || !s->is_director || s->is_stranger || (!s->has_facts && !is_listed))
    return GRADE_UNFIT;
  *cause = RN_CAUSE_OTHER_GROUP;
  /* A director of release 92b97d6 gives no group, but it lists only directors that are like it. */
  if (!is_other_group(f, s) || (is_listed && f->used_group == 0))
    return GRADE_GOOD;
  /* A client of that director alone would come back to it after a restart with other settings. */
  const bool is_last = rn_addr_eq(&s->own, &f->last) && strcmp(s->cluster, f->cluster) == 0;
  return is_last ? GRADE_POOR : GRADE_UNFIT;
}

static enum grade grade_of(const struct rn_failover *f, const struct rn_standing *s,
                           enum rn_cause *cause) {
  *cause = is_foreign(f, s) ? RN_CAUSE_FOREIGN : RN_CAUSE_DRAINS;
  if (is_foreign(f, s) || s->told == RN_TOLD_DRAINS)
    return GRADE_UNFIT;
  *cause = RN_CAUSE_NO_ANSWER;
  if (s->told == RN_TOLD_NOT_YET && f->cfg.uses_lists)
    return GRADE_UNKNOWN;
  *cause = RN_CAUSE_NO_DIRECTOR;
  const enum grade grade = s->at.unnamed    ? grade_unnamed(f, s, cause)
                           : s->is_stranger ? GRADE_POOR
                                            : GRADE_GOOD;
  if (grade != GRADE_GOOD)
    return grade;
  *cause = s->is_draining ? RN_CAUSE_DRAINS : RN_CAUSE_NEEDLESS;
  return s->is_draining ? GRADE_POOR : GRADE_GOOD;
}

enum grade rn_standing_grade(const struct rn_failover *f, const struct rn_standing *s,
                             enum rn_cause *cause) {
  enum rn_cause ignored;
  return grade_of(f, s, cause != NULL ? cause : &ignored);
}

uint64_t rn_standing_rank(const struct rn_failover *f, const struct rn_standing *s) {
  return rn_roster_rank(rn_roster_find(&f->roster, &s->own));
}

bool rn_standing_has_workers(const struct rn_failover *f, const struct rn_standing *s) {
  const struct rn_roster_entry *e = rn_roster_find(&f->roster, &s->at.addr);
  return !s->is_workerless && (e == NULL || !failover_is_recent(f, e->lacked_ns, ASK_LEAST_NS));
}

bool rn_standing_is_unvouched(const struct rn_failover *f) {
  const struct rn_standing *used = &f->of[RN_USED];
  const struct rn_roster *r = &f->roster;
  if (!used->is_open || !used->at.unnamed)
    return false;
  for (const struct rn_roster_entry *e = r->entries; e < r->entries + r->count; e++) {
    const bool is_alike = e->group == 0 || used->group == 0 || e->group == used->group;
    if (e->is_named && e->listing == RN_LISTED && is_alike && used->told == RN_TOLD_LIST)
      return false;
  }
  return true;
}

/* Directors of release 92b97d6 do not give their groups. If two of them do not list each other,
 * the named one may also be cut off from the cluster. */
bool rn_standing_leads_home(const struct rn_failover *f, const struct rn_standing *s) {
  const struct rn_standing *used = &f->of[RN_USED];
  if (!rn_standing_is_unvouched(f))
    return false;
  if (!used->has_facts || !s->has_facts)
    return !s->at.unnamed && !s->lists_used && rn_standing_has_workers(f, s);
  return f->named_group != 0 && used->group != f->named_group &&
         (!s->at.unnamed || s->group == f->named_group);
}
