/* sdk/client/failover/detour.c */
#include "client/failover/detour.h"

#include "client/failover/failover_priv.h"
#include "wait/retry.h"

#define WAIT_NS   (1000 * MS)
#define OUTAGE_NS (10000 * MS) /* refusals that are closer together are one outage */
#define GROUP_NS  (2000 * MS)  /* for this long, a director's group is not doubted again */

static enum rn_ruling wait_as(struct rn_failover *f, struct rn_detour *d,
                              enum rn_detour_state state, uint64_t most_ns, uint64_t deadline_ns) {
  const uint64_t half_ns = deadline_ns > f->now_ns ? (deadline_ns - f->now_ns) / 2 : 0;
  d->state = (uint8_t)state;
  d->until_ns = f->now_ns + (deadline_ns != 0 && half_ns < most_ns ? half_ns : most_ns);
  return RN_RULING_AGAIN;
}

static enum rn_ruling on_drains(struct rn_failover *f, struct rn_detour *d, uint64_t deadline_ns) {
  const struct rn_standing *used = &f->of[RN_USED];
  const bool is_no_director = used->told == RN_TOLD_LIST && !used->is_director && f->cfg.uses_lists;
  if (used->told == RN_TOLD_NO_LIST || is_no_director)
    return RN_RULING_LEAVE;
  rn_failover_question(f);
  return wait_as(f, d, RN_DETOUR_PAUSES, RN_RETRY_PAUSE_NS, deadline_ns);
}

static bool has_untried_spare(const struct rn_failover *f, const struct rn_detour *d) {
  return rn_search_may_serve(f, &f->of[RN_SPARE]) && f->of[RN_SPARE].serial != d->spare;
}

/* Only the first calls of an outage wait for the scout.  */
static enum rn_ruling on_no_worker(struct rn_failover *f, struct rn_detour *d, enum rn_role role,
                                   uint64_t deadline_ns) {
  struct rn_standing *s = &f->of[role];
  s->has_lacked = true;
  s->served_ns = 0;
  rn_roster_meet(&f->roster, &s->at.addr, f->now_ns)->lacked_ns = f->now_ns;
  if (!failover_is_recent(f, f->lacking_ns, OUTAGE_NS))
    f->patience_ns = f->now_ns + WAIT_NS;
  f->lacking_ns = f->now_ns;
  if (d->is_over || (!has_untried_spare(f, d) && f->now_ns >= f->patience_ns))
    return RN_RULING_FINAL;
  return wait_as(f, d, RN_DETOUR_AWAITS_SPARE, WAIT_NS, deadline_ns);
}

static enum rn_ruling on_no_method(struct rn_failover *f, struct rn_detour *d,
                                   uint64_t deadline_ns) {
  struct rn_standing *used = &f->of[RN_USED];
  if (!used->at.unnamed || d->is_over || failover_is_recent(f, f->group_ns, GROUP_NS))
    return RN_RULING_FINAL;
  if (!f->doubts_group)
    used->ask_ns = 0;
  f->doubts_group = true;
  return wait_as(f, d, RN_DETOUR_AWAITS_GROUP, WAIT_NS, deadline_ns);
}

enum rn_ruling rn_detour_refused(struct rn_failover *f, struct rn_detour *d, uint32_t serial,
                                 enum rn_setback_kind why, uint64_t deadline_ns, uint64_t now_ns) {
  const enum rn_role role = failover_role_of(f, serial);
  d->state = RN_DETOUR_NONE;
  if (why != RN_SETBACK_DRAINING && !rn_failover_knows_others(f))
    return RN_RULING_FINAL;
  failover_enter(f, now_ns);
  d->used = f->of[RN_USED].serial;
  if (role == RN_ROLES) /* the client has moved on meanwhile */
    return RN_RULING_AGAIN;
  if (role == RN_USED && why == RN_SETBACK_DRAINING)
    return on_drains(f, d, deadline_ns);
  if (role == RN_USED && why != RN_SETBACK_UNSERVED)
    return on_no_method(f, d, deadline_ns);
  if (why == RN_SETBACK_DRAINING && f->view.roles[RN_SPARE].may_be_asked)
    f->of[RN_SPARE].ask_ns = 0;
  const enum rn_ruling ruling = on_no_worker(f, d, role, deadline_ns);
  if (ruling != RN_RULING_FINAL || why == RN_SETBACK_UNSERVED)
    return ruling;
  d->is_over = true; /* the spare's excuse would mislead the user */
  return RN_RULING_AGAIN;
}

static bool goes_on_waiting(const struct rn_failover *f, const struct rn_detour *d) {
  if (f->now_ns >= d->until_ns)
    return false;
  if (d->state == RN_DETOUR_AWAITS_SPARE)
    return has_untried_spare(f, d) || f->now_ns < f->patience_ns;
  return d->state == RN_DETOUR_PAUSES || f->doubts_group;
}

uint64_t rn_detour_next_ns(const struct rn_failover *f, const struct rn_detour *d) {
  return f->patience_ns > f->now_ns && f->patience_ns < d->until_ns ? f->patience_ns : d->until_ns;
}

/* A call that is not idempotent would be lost at a dead spare, so the spare has to be heard. */
enum rn_role rn_detour_next(struct rn_failover *f, struct rn_detour *d, uint64_t now_ns) {
  const struct rn_role_view *spare = &f->view.roles[RN_SPARE];
  const bool has_moved = !f->of[RN_USED].is_open || f->of[RN_USED].serial != d->used;
  f->now_ns = now_ns;
  if (!has_moved && d->state == RN_DETOUR_AWAITS_SPARE && has_untried_spare(f, d) &&
      spare->contact == RN_CONTACT_UP && failover_is_recent(f, spare->heard_ns, FRESH_NS)) {
    d->state = RN_DETOUR_AT_SPARE;
    d->spare = spare->serial;
    return RN_SPARE;
  }
  if (!has_moved && goes_on_waiting(f, d))
    return RN_ROLES;
  if (!has_moved && d->state != RN_DETOUR_PAUSES)
    d->is_over = true;
  d->state = RN_DETOUR_NONE;
  return RN_USED;
}

void rn_detour_served(struct rn_failover *f, const struct rn_detour *d, uint64_t now_ns) {
  if (failover_role_of(f, d->spare) != RN_SPARE)
    return;
  failover_enter(f, now_ns);
  f->of[RN_SPARE].has_lacked = false;
  f->of[RN_SPARE].served_ns = now_ns;
}
