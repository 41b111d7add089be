/* sdk/client/failover/failover.c: the states of the used connection, and the moves to the spare. */
#include "client/failover/failover_priv.h"

#include <string.h>

#include "util/err.h"

#define WANTED_NS (3000 * MS) /* calls with short timeouts are one long wait for a server */

/* ---- state ---- */

enum failover_event { EV_CONNECTED, EV_CLEARED, EV_REFUSED, EV_LOST, EV_COUNT };

#define NO 0xff
static const uint8_t failover_next[RN_FAILOVER_STATES][EV_COUNT] = {
  /* CONNECTED, CLEARED, REFUSED, LOST */
  [RN_FAILOVER_NONE] = { RN_FAILOVER_VETTING, NO, NO, NO },
  [RN_FAILOVER_VETTING] = { NO, RN_FAILOVER_SERVING, NO, RN_FAILOVER_NONE },
  [RN_FAILOVER_SERVING] = { NO, NO, RN_FAILOVER_QUESTIONING, RN_FAILOVER_NONE },
  [RN_FAILOVER_QUESTIONING] = { NO, RN_FAILOVER_SERVING, NO, RN_FAILOVER_NONE },
};

static void failover_set_state(struct rn_failover *f, enum failover_event ev) {
  const uint8_t next = failover_next[f->state][ev];
  RN_ASSERT(next != NO);
  f->state = next;
  f->has_questioned = false;
}

void rn_failover_init(struct rn_failover *f, const struct rn_failover_config *cfg) {
  memset(f, 0, sizeof(*f));
  f->cfg = *cfg;
  f->cfg.zone = NULL;
  f->next_ns = UINT64_MAX;
  f->alone = cfg->uses_lists ? RN_ALONE_UNASKED : RN_ALONE_NOT_ASKING;
  rn_rng_init(&f->rng, cfg->seed);
  rn_roster_init(&f->roster, rn_rng_below(&f->rng, UINT64_MAX), cfg->zone);
}

/* ---- connections that come and go by themselves ---- */

static void note_lost(struct rn_failover *f, enum rn_role role) {
  (void)rn_standing_end(f, role, RN_ORDER_DROP, RN_CAUSE_NO_ANSWER);
  if (role == RN_USED)
    failover_set_state(f, EV_LOST);
  if (role == RN_SPARE)
    rn_standing_ask_soon(f);
}

static void follow(struct rn_failover *f, enum rn_role role) {
  const struct rn_role_view *v = &f->view.roles[role];
  const struct rn_standing *s = &f->of[role];
  if (v->serial != s->serial) {
    if (s->is_open)
      note_lost(f, role);
    rn_standing_begin(f, role);
    if (role == RN_USED)
      failover_set_state(f, EV_CONNECTED);
    f->search.is_dialling &= role != RN_SCOUT;
  }
  if (s->is_open && v->contact < RN_CONTACT_UP)
    note_lost(f, role);
}

static void follow_calls(struct rn_failover *f) {
  const bool is_missed = f->view.roles[RN_USED].contact >= RN_CONTACT_MISSED;
  const bool is_served = f->state == RN_FAILOVER_SERVING && !is_missed;
  if (is_served || !failover_is_recent(f, f->wanted_ns, WANTED_NS))
    f->wanting_ns = 0;
  if (!is_served && (is_missed || f->view.is_wanted)) {
    f->wanted_ns = f->now_ns;
    f->wanting_ns = f->wanting_ns != 0 ? f->wanting_ns : f->now_ns;
  }
  if (f->wanting_ns != 0) /* so that a long wait is not taken for two */
    (void)failover_is_due(f,
                          f->wanted_ns + (f->wanted_ns == f->now_ns ? WANTED_NS / 2 : WANTED_NS));
}

/* ---- the used connection ---- */

static bool is_last_resort(struct rn_failover *f) {
  return f->wanting_ns != 0 && failover_is_due(f, f->wanting_ns + RN_FAILOVER_PASS_NS);
}

static void begin_serving(struct rn_failover *f) {
  const struct rn_standing *used = &f->of[RN_USED];
  failover_set_state(f, EV_CLEARED);
  f->last = used->own;
  f->is_last_unnamed = used->at.unnamed;
  f->search.calm_ns = f->now_ns + SETTLE_NS;
  f->lacking_ns = 0;
  if (used->at.unnamed) /* a list may have come while it was dialled */
    rn_roster_keep(&f->roster, &used->own, f->now_ns);
  if (used->is_stranger && !rn_failover_knows_others(f)) /* so it has to be the same director */
    rn_roster_meet(&f->roster, &used->at.addr, f->now_ns)->has_facts = false;
  rn_standing_count(f);
}

/* Until the client knows a name, no answer could keep the calls away. */
static bool is_cleared(struct rn_failover *f) {
  const struct rn_standing *used = &f->of[RN_USED];
  if (f->cluster[0] == '\0')
    return true;
  return used->told != RN_TOLD_NOT_YET &&
         (!used->is_stranger || !rn_failover_knows_others(f) || is_last_resort(f));
}

static struct rn_order give_up(struct rn_failover *f, enum rn_order_kind kind,
                               enum rn_cause cause) {
  failover_set_state(f, EV_LOST);
  return rn_standing_end(f, RN_USED, kind, cause);
}

/* A director that has been serving is otherwise left only for a better one. */
static struct rn_order judge_used(struct rn_failover *f) {
  enum rn_cause cause;
  if (f->state == RN_FAILOVER_NONE)
    return failover_no_order();
  const bool is_unfit = rn_standing_grade(f, &f->of[RN_USED], &cause) == GRADE_UNFIT;
  const bool may_leave = f->state == RN_FAILOVER_VETTING || f->view.roles[RN_USED].room > 0;
  if (is_unfit && (cause == RN_CAUSE_FOREIGN || (cause == RN_CAUSE_DRAINS && may_leave)))
    return give_up(f, RN_ORDER_DROP, cause);
  if (f->state == RN_FAILOVER_VETTING && is_cleared(f))
    begin_serving(f);
  if (f->state == RN_FAILOVER_QUESTIONING && f->has_questioned && !f->of[RN_USED].is_asked)
    failover_set_state(f, EV_CLEARED);
  return failover_no_order();
}

void rn_failover_question(struct rn_failover *f) {
  if (f->state != RN_FAILOVER_SERVING)
    return;
  failover_set_state(f, EV_REFUSED);
  f->of[RN_USED].ask_ns = 0;
}

/* The calls that have waited for the handshake go first. */
static struct rn_order ask_used(struct rn_failover *f) {
  if (f->state == RN_FAILOVER_SERVING && f->view.has_queued &&
      !failover_is_due(f, f->of[RN_USED].since_ns + SETTLE_NS))
    return failover_no_order();
  const struct rn_order order = rn_standing_ask(f, RN_USED);
  f->has_questioned |= order.kind == RN_ORDER_ASK && f->state == RN_FAILOVER_QUESTIONING;
  return order;
}

/* ---- moves ---- */

static struct rn_order take_spare(struct rn_failover *f, enum rn_cause cause) {
  if (f->state != RN_FAILOVER_NONE)
    failover_set_state(f, EV_LOST);
  const struct rn_order order = rn_standing_adopt(f, RN_USED, cause);
  struct rn_standing *used = &f->of[RN_USED];
  failover_set_state(f, EV_CONNECTED);
  begin_serving(f);
  used->ask_ns = used->is_director ? 0 : UINT64_MAX;
  f->retry_ns = cause != RN_CAUSE_NEEDLESS ? RN_DIAL_STEP_NS : 0;
  used->since_ns = f->now_ns;
  f->used_group = used->is_stranger ? f->used_group : used->group;
  f->moves++;
  f->may_rise = false;
  f->settled_ns = f->now_ns + ASK_LEAST_NS;
  return order;
}

/* Whether the spare has workers that the used director lacks. */
static bool should_flee(struct rn_failover *f) {
  const struct rn_standing *used = &f->of[RN_USED], *spare = &f->of[RN_SPARE];
  const bool knows_some = spare->has_facts && !spare->is_workerless && !spare->is_asked;
  if (!(used->is_workerless && knows_some) && !failover_is_recent(f, spare->served_ns, FRESH_NS))
    return false;
  return f->fled_ns == 0 || failover_is_due(f, f->fled_ns + LACK_NS);
}

/* The used director takes calls, and the spare could take them. */
static struct rn_order move_by_choice(struct rn_failover *f) {
  const struct rn_standing *used = &f->of[RN_USED], *spare = &f->of[RN_SPARE];
  enum rn_cause cause;
  if (f->view.roles[RN_USED].room <= RN_FAILOVER_ROOM_KEPT ||
      f->view.roles[RN_SPARE].contact != RN_CONTACT_UP)
    return failover_no_order();
  const enum grade grade = rn_standing_grade(f, used, &cause);

  if (should_flee(f)) {
    f->fled_ns = f->now_ns;
    return take_spare(f, RN_CAUSE_NO_ANSWER);
  }
  if (!rn_failover_has_spare(f))
    return failover_no_order();
  if ((grade == GRADE_POOR || grade == GRADE_UNFIT) && rn_standing_has_workers(f, spare))
    return take_spare(f, cause);
  if (used->is_asked || spare->is_asked || spare->ask_ns == 0)
    return failover_no_order();
  if (rn_standing_leads_home(f, spare) && !spare->is_workerless)
    return take_spare(f, RN_CAUSE_NEEDLESS);
  if (!f->may_rise || f->search.wants_better)
    return failover_no_order();
  f->may_rise = false;
  return rn_standing_has_workers(f, spare) && rn_standing_rank(f, spare) > rn_standing_rank(f, used)
             ? take_spare(f, RN_CAUSE_NEEDLESS)
             : failover_no_order();
}

/* Silence of both connections may be the client's own fault, so the spare has to answer. */
static struct rn_order move(struct rn_failover *f) {
  const struct rn_role_view *used = &f->view.roles[RN_USED];
  const enum grade grade =
      f->of[RN_SPARE].is_open ? rn_standing_grade(f, &f->of[RN_SPARE], NULL) : GRADE_UNFIT;
  const bool will_do = grade == GRADE_GOOD || (grade == GRADE_POOR && is_last_resort(f));
  if (f->state == RN_FAILOVER_NONE || f->state == RN_FAILOVER_VETTING)
    return will_do && !f->view.has_early && f->view.roles[RN_SPARE].contact == RN_CONTACT_UP
               ? take_spare(f, RN_CAUSE_NO_ANSWER)
               : failover_no_order();
  if (used->contact == RN_CONTACT_SILENT && used->room > 0) {
    if (will_do && rn_search_spare_answers(f) && f->view.roles[RN_SPARE].contact == RN_CONTACT_UP)
      return take_spare(f, RN_CAUSE_SILENT);
    if (f->cfg.deserts && !rn_failover_has_others(f))
      return give_up(f, RN_ORDER_DESERT, RN_CAUSE_SILENT);
  }
  return rn_search_may_serve(f, &f->of[RN_SPARE]) && used->contact == RN_CONTACT_UP &&
                 f->state == RN_FAILOVER_SERVING
             ? move_by_choice(f)
             : failover_no_order();
}

/* The spare may be needed soon: for a silent server, or for a call that was refused. */
static struct rn_order ping_spare(struct rn_failover *f) {
  const struct rn_role_view *used = &f->view.roles[RN_USED], *spare = &f->view.roles[RN_SPARE];
  if (spare->contact != RN_CONTACT_UP)
    return failover_no_order();
  const bool is_new_doubt = used->contact >= RN_CONTACT_DOUBTED && f->pinged_ns != used->doubted_ns;
  const bool is_stale = failover_is_recent(f, f->lacking_ns, FRESH_NS) &&
                        !failover_is_recent(f, spare->heard_ns, FRESH_NS) &&
                        spare->doubted_ns < f->lacking_ns;
  if (is_new_doubt)
    f->pinged_ns = used->doubted_ns;
  return failover_order(is_new_doubt || is_stale ? RN_ORDER_PING : RN_ORDER_NONE, RN_SPARE);
}

/* ---- steps ---- */

static struct rn_order ask_spare(struct rn_failover *f) { return rn_standing_ask(f, RN_SPARE); }
static struct rn_order ask_scout(struct rn_failover *f) { return rn_standing_ask(f, RN_SCOUT); }

/* No order is left to give. */
static void come_to_rest(struct rn_failover *f) {
  const struct rn_standing *used = &f->of[RN_USED], *spare = &f->of[RN_SPARE];
  const bool awaits_answer =
      used->is_asked || used->ask_ns == 0 || spare->is_asked || f->search.need == RN_NEED_NAMED;
  if (f->doubts_group && (f->state != RN_FAILOVER_SERVING || !awaits_answer)) {
    f->doubts_group = false;
    f->group_ns = f->now_ns;
  }
  if (rn_failover_has_spare(f) && rn_standing_grade(f, used, NULL) == GRADE_GOOD)
    rn_standing_ask_calmly(f);
  if (used->is_open && !used->is_asked)
    (void)failover_is_due(f, used->ask_ns);
}

struct rn_order rn_failover_step(struct rn_failover *f, uint64_t now_ns) {
  static struct rn_order (*const duties[])(struct rn_failover *) = {
    judge_used, rn_search_judge, move, ping_spare, ask_used, ask_spare, ask_scout, rn_search_dial
  };
  f->now_ns = now_ns;
  for (enum rn_role role = RN_USED; role < RN_ROLES; role++)
    follow(f, role);
  do {
    f->next_ns = UINT64_MAX;
    for (size_t i = 0; i < sizeof(duties) / sizeof(duties[0]); i++) {
      follow_calls(f);
      const struct rn_order order = duties[i](f);
      if (order.kind != RN_ORDER_NONE)
        return order;
    }
  } while (f->next_ns == 0); /* a pass has ended, which the earlier duties have not seen */
  come_to_rest(f);
  return failover_no_order();
}

/* ---- other events ---- */

void rn_failover_answered(struct rn_failover *f, uint32_t serial, enum rn_told told,
                          const struct rn_director_list_view *list, uint64_t now_ns) {
  const enum rn_role role = failover_role_of(f, serial);
  failover_enter(f, now_ns);
  if (role != RN_ROLES)
    rn_standing_hear(f, role, told, list);
}

void rn_failover_suspect(struct rn_failover *f, uint64_t now_ns) {
  struct rn_standing *used = &f->of[RN_USED];
  if (f->state != RN_FAILOVER_SERVING || !used->has_facts || used->ask_ns == UINT64_MAX ||
      !rn_failover_knows_others(f) || (f->suspected_ns != 0 && now_ns < f->suspected_ns + LACK_NS))
    return;
  failover_enter(f, now_ns);
  f->suspected_ns = now_ns;
  used->ask_ns = 0;
}

void rn_failover_paused(struct rn_failover *f, uint64_t away_ns, uint64_t now_ns) {
  if (away_ns >= RN_FAILOVER_PASS_NS)
    f->search.calm_ns = now_ns + SETTLE_NS;
}

bool rn_failover_has_hope(const struct rn_failover *f) {
  return f->others + f->formers + f->is_last_unnamed > 0 &&
         (f->wanting_ns == 0 || f->now_ns < f->wanting_ns + RN_DIAL_STEP_NS);
}

/* ---- invariants ---- */

static const char *check_roles(const struct rn_failover *f) {
  const struct rn_standing *used = &f->of[RN_USED], *spare = &f->of[RN_SPARE];
  enum rn_cause cause;
  for (enum rn_role role = RN_USED; role < RN_ROLES; role++) {
    const struct rn_role_view *v = &f->view.roles[role];
    if (f->of[role].is_open != (v->contact >= RN_CONTACT_UP) || f->of[role].serial != v->serial)
      return "the machine knows each connection";
  }
  if (used->is_open != (f->state != RN_FAILOVER_NONE))
    return "the state is that of the used connection";
  if (f->cluster[0] != '\0' && !rn_failover_holds(f) &&
      (used->told == RN_TOLD_NOT_YET ||
       (used->cluster[0] != '\0' && strcmp(used->cluster, f->cluster) != 0)))
    return "1: calls go only to a server that has answered, and with no other name";
  if (spare->is_open && rn_standing_grade(f, spare, &cause) < GRADE_POOR &&
      !(cause == RN_CAUSE_OTHER_GROUP && (spare->is_asked || used->is_asked)))
    return "2: the spare is fit";
  if (spare->is_open && f->state >= RN_FAILOVER_SERVING && rn_standing_is_at(used, &spare->at))
    return "2: the spare is not the used server";
  return NULL;
}

const char *rn_failover_check(const struct rn_failover *f) {
  const struct rn_roster_entry *last = rn_roster_find(&f->roster, &f->last);
  const struct rn_search *s = &f->search;
  if (rn_roster_check(&f->roster) != RN_OK || f->listed < f->others ||
      f->listed != rn_roster_count(&f->roster, RN_LISTED, NULL))
    return "the roster is in order";
  if (f->is_last_unnamed && (last == NULL || last->listing == RN_UNLISTED))
    return "3: the last director is not forgotten";
  if (s->need == RN_NEED_SERVER && !f->of[RN_SCOUT].is_open &&
      f->next_ns > f->now_ns + rn_search_pass_ns(f))
    return "4: the search goes on";
  if (f->wanting_ns != 0 && f->others + f->formers > 0 && !f->of[RN_SPARE].is_open &&
      !f->of[RN_SCOUT].is_open && s->need != RN_NEED_SERVER &&
      f->now_ns > f->wanting_ns + RN_FAILOVER_PASS_NS + 3 * f->view.trip_ns)
    return "4: the search begins";
  return check_roles(f);
}
