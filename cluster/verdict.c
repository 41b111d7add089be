/* cluster/verdict.c */
#include "cluster/cluster_priv.h"

#include "util/err.h"

#define PHI_THRESHOLD 8.0
/* Least deviation that phi assumes: an eighth of an interval. phi is then 8 before the second
 * interval without an answer is over. */
#define PHI_DEVIATION 8u
/* A suspicion without a confirmation lasts this many times as long as a fully confirmed one. */
#define SUSPICION_STRETCH 6u
/* Suspect or Failed members that we ping per round because they sent us a request. */
#define SECOND_LOOKS 8u
/* Watchers that have to agree on a suspicion. */
#define VOTES 2u
/* A watcher that gets no vote decides alone after this many failed probes in a row. */
#define MISSES_ALONE 2u

/* ---- suspicion ---- */

struct suspect *rn_verdict_suspect(const struct rn_cluster *c, const struct rn_member *member) {
  return member->user != 0 ? rn_slab_at(c->suspect_slab, member->user - 1) : NULL;
}

static uint64_t number_of(const struct rn_member *member) {
  return member != NULL ? member->about->ring[0] : 0;
}

/* Whether `by`, the sender of the present message, watches the member. A message may have a hundred
 * suspicions, so its subjects are looked up once for each message (rn_verdict_message). */
static bool sender_watches(struct rn_cluster *c, const struct rn_member *by,
                           const struct rn_member *member) {
  if (!c->subjects_known)
    rn_kring_find_subjects(c->members, by, rn_cluster_own, &c->subjects);
  c->subjects_known = true;
  return rn_kring_is_subject(&c->subjects, member, rn_cluster_own);
}

void rn_verdict_message(struct rn_cluster *c) { c->subjects_known = false; }

/* How many members can confirm the suspicion: the suspect's watchers, except the one that raised
 * it. by_watcher: `by` raised it, and is a watcher. */
static uint32_t watchers_beside(const struct rn_cluster *c, const struct rn_member *member,
                                const struct rn_member *by, bool by_watcher) {
  uint32_t n = 0;
  for (uint32_t i = 0; i < rn_members_count(c->members) && n < RN_KRING; i++) {
    const struct rn_member *other = rn_members_at(c->members, i);
    n += other != member && other != by && other->state == RN_SWIM_ALIVE && rn_cluster_own(other);
  }
  return by_watcher && n == RN_KRING ? n - 1 : n;
}

static void add_suspect(struct rn_cluster *c, struct rn_member *member, const struct rn_member *by,
                        bool by_watcher, uint64_t now_ns) {
  struct suspect *s = rn_slab_take(c->suspect_slab);
  RN_ASSERT(s != NULL); /* there is one for each member */
  s->member = member;
  s->asked = false;
  rn_list_init(&s->node);
  rn_list_push_back(&c->suspects, &s->node);
  uint32_t alive = (uint32_t)rn_members_stats(c->members)->alive;
  uint64_t min_ns =
      rn_suspicion_min_ns(c->cfg.suspicion_multiplier, alive > 0 ? alive : 1, c->cfg.interval_ns);
  rn_suspicion_init(&s->suspicion, now_ns, min_ns, SUSPICION_STRETCH * min_ns,
                    watchers_beside(c, member, by, by_watcher), number_of(by));
  member->user = rn_slab_idx(c->suspect_slab, s) + 1;
}

void rn_verdict_clear(struct rn_cluster *c, struct rn_member *member) {
  struct suspect *s = rn_verdict_suspect(c, member);
  if (s == NULL)
    return;
  rn_list_remove(&s->node);
  rn_slab_give(c->suspect_slab, s);
  member->user = 0;
}

static void confirm(struct rn_cluster *c, struct rn_member *member, const struct rn_member *by) {
  struct suspect *s = rn_verdict_suspect(c, member);
  if (!rn_suspicion_confirm(&s->suspicion, number_of(by)))
    return;
  c->stats.confirmations++;
  rn_rumors_tell(&c->rumors, member, 0);
}

static void suspect(struct rn_cluster *c, struct rn_member *member, uint64_t now_ns) {
  const struct rn_member *me = rn_members_self(c->members);
  if (member->state == RN_SWIM_SUSPECT) {
    confirm(c, member, me);
    return;
  }
  if (!rn_members_judge(c->members, member, RN_SWIM_SUSPECT, now_ns))
    return;
  c->stats.suspicions++;
  add_suspect(c, member, me, rn_kring_watches(c->members, me, member, rn_cluster_own), now_ns);
  rn_cluster_changed(c, member, RN_MEMBER_STATE);
}

void rn_verdict_hearsay(struct rn_cluster *c, struct rn_member *member, struct rn_member *by,
                        bool is_new, uint64_t now_ns) {
  const struct rn_member *me = rn_members_self(c->members);
  const bool by_watcher = by != NULL && by != member && sender_watches(c, by, member);
  if (is_new)
    add_suspect(c, member, by_watcher ? by : NULL, by_watcher, now_ns);
  else if (by_watcher)
    confirm(c, member, by);
  const struct watch *w = rn_round_watch(c, member);
  if (!is_new || w == NULL || member == me)
    return;
  /* When a watcher forwards a suspicion, that counts as confirming it. So if we heard from the
   * suspect recently, do not forward it, but ping the suspect first. The Ping also tells it of the
   * suspicion. */
  if (now_ns - w->phi.heard_ns < c->cfg.interval_ns + c->cfg.probe_ns)
    rn_rumors_forget(&c->rumors, member);
  rn_round_probe(c, member, now_ns);
}

void rn_verdict_expire(struct rn_cluster *c, uint64_t now_ns) {
  for (struct rn_list *at = c->suspects.next; at != &c->suspects; at = at->next) {
    struct suspect *s = RN_LIST_ENTRY(at, struct suspect, node);
    /* The refutation of the suspect may have been lost among much other news. So ping it once more
     * before it is called Failed. */
    if (s->asked || rn_suspicion_deadline_ns(&s->suspicion) > now_ns)
      continue;
    const struct ask *last = rn_round_last(c, s->member, now_ns);
    s->asked = last != NULL;
    s->last = last != NULL ? last->id : 0;
  }
}

/* The last Ping to a suspect has ended. */
static void last_ended(struct rn_cluster *c, struct rn_member *member, uint32_t last, bool answered,
                       uint64_t now_ns) {
  struct suspect *s = member != NULL ? rn_verdict_suspect(c, member) : NULL;
  if (s == NULL || !s->asked || s->last != last)
    return; /* cleared since then, and perhaps suspected again */
  s->asked = false;
  if (answered)
    return; /* it is there, but did not refute: it stays Suspect */
  rn_members_judge(c->members, member, RN_SWIM_FAILED, now_ns);
  rn_verdict_clear(c, member);
  rn_cluster_changed(c, member, RN_MEMBER_STATE);
}

/* ---- signs of life ---- */

void rn_verdict_heard(struct rn_cluster *c, struct rn_member *member, uint64_t now_ns) {
  struct watch *w = rn_round_watch(c, member);
  if (w != NULL) {
    rn_phi_heard(&w->phi, now_ns);
    w->misses = 0;
  }
  /* Nodes of this implementation refute suspicions themselves, so only published nodes are marked
   * Alive here. */
  if (member->state == RN_SWIM_ALIVE || rn_cluster_own(member) ||
      !rn_members_vouch(c->members, member, now_ns))
    return;
  c->stats.vouched++;
  rn_verdict_clear(c, member);
  rn_cluster_changed(c, member, RN_MEMBER_STATE | RN_MEMBER_INCARNATION);
}

/* Whether the member's answers take too long for an indirect probe. */
static bool seems_slow(const struct watch *w) {
  return w->patience.mean_ns > RN_CLUSTER_RELAY_NS / 4 * 3;
}

/* If several members seem slow and none fast, this node is the slow one. Its last answer from a
 * member is then old, and would cover up a crash. */
static bool all_seem_slow(const struct rn_cluster *c) {
  for (uint32_t i = 0; i < c->watch_count; i++)
    if (!seems_slow(&c->watches[i]))
      return false;
  return c->watch_count >= RN_KRING;
}

bool rn_verdict_only_slow(struct rn_cluster *c, const struct rn_member *member, uint64_t now_ns) {
  const struct watch *w = rn_round_watch(c, member);
  return w != NULL && member->state == RN_SWIM_ALIVE && w->misses == 0 && seems_slow(w) &&
         !all_seem_slow(c) &&
         now_ns - w->answered_ns < c->cfg.interval_ns + rn_round_timeout_ns(c, w);
}

/* The member has answered a probe itself, in time or not. */
static void time_answer(struct rn_cluster *c, const struct ask *probe, uint64_t now_ns) {
  struct watch *w = rn_round_watch(c, probe->member);
  c->stats.late_answers += probe->purpose == LATE;
  if (w == NULL)
    return;
  w->answered_ns = now_ns;
  if (now_ns >= probe->sent_ns)
    rn_patience_add(&w->patience, now_ns - probe->sent_ns, rn_round_timeout_ns(c, w));
}

/* A probe is decided without an answer of the member. That answer may still come. */
static void probe_over(struct rn_cluster *c, struct ask *probe, uint64_t now_ns) {
  probe->due_ns = probe->sent_ns + probe->wait_ns;
  if (probe->ended || probe->member == NULL || probe->due_ns <= now_ns)
    rn_ask_close(c, probe);
  else
    probe->purpose = LATE;
}

/* The probe that a helper was asked for; NULL: it is decided. */
static struct ask *probe_of(struct rn_cluster *c, const struct ask *help) {
  struct ask *probe = rn_ask_find(c, help->probe);
  return probe != NULL && probe->purpose == PROBE ? probe : NULL;
}

void rn_verdict_asked(struct rn_cluster *c, struct rn_member *member, uint64_t now_ns) {
  if (rn_cluster_own(member))
    rn_verdict_heard(c, member, now_ns);
  /* A published node that no longer answers still sends requests. So a request does not show that
   * it is well: ping it, and its answer counts. */
  else if (member->state != RN_SWIM_ALIVE && member->state != RN_SWIM_LEFT &&
           c->second_looks++ < SECOND_LOOKS)
    rn_round_address(c, &member->about->addr, now_ns);
}

/* The table transfer that a SYNC request belongs to. NULL: it ended because the member is gone; its
 * slot may be in use again. */
static struct sync *sync_of(struct rn_cluster *c, const struct ask *a) {
  struct sync *s = &c->syncs[a->slot];
  return a->member != NULL && s->to == a->member ? s : NULL;
}

static void sync_on(struct rn_cluster *c, const struct ask *ended, uint64_t now_ns) {
  struct sync *s = sync_of(c, ended);
  if (s == NULL)
    return;
  struct ask *a = s->place < rn_members_count(c->members)
                      ? rn_ask_open(c, SYNC, s->to, c->cfg.interval_ns, now_ns)
                      : NULL;
  if (a == NULL) {
    s->to = NULL;
    return;
  }
  a->slot = ended->slot;
  rn_msg_sync(c, a);
}

static void relay_end(struct rn_cluster *c, const struct ask *a, bool reached) {
  struct relay *r = &c->relays[a->slot];
  if (reached)
    rn_msg_relayed(c, r, a->member);
  else
    c->io->answer(c->app, r->request, NULL, 0);
  r->used = false;
}

void rn_verdict_answer(struct rn_cluster *c, struct ask *a, struct rn_member *from,
                       uint64_t now_ns) {
  const struct ask was = *a;
  /* Another node answered at this address: that says nothing about the member. */
  const bool probes = a->purpose == PROBE || a->purpose == LATE;
  if ((probes || a->purpose == RELAY || a->purpose == LAST) &&
      (a->member == NULL || from != a->member)) {
    if (from != NULL)
      rn_verdict_heard(c, from, now_ns);
    rn_verdict_silence(c, a, false, now_ns);
    return;
  }
  if (probes)
    time_answer(c, a, now_ns);
  if (was.purpose == RELAY)
    relay_end(c, a, true);
  rn_ask_close(c, a);
  if (was.purpose == PROBE || was.purpose == HELP)
    rn_health_good(&c->health);
  if (from != NULL)
    rn_verdict_heard(c, from, now_ns);
  if (was.purpose == LAST)
    last_ended(c, was.member, was.id, true, now_ns);
  if (was.purpose == SYNC)
    sync_on(c, &was, now_ns);
  if (was.purpose != HELP)
    return;
  struct ask *probe = probe_of(c, &was);
  if (probe != NULL && probe->member != NULL && probe->member == from)
    probe_over(c, probe, now_ns);
}

/* ---- silence ---- */

/* Whether enough watchers could not reach the member: VOTES, or all that were asked. Only its
 * watchers know whether a member is just slow. If we know it as fast, every helper has a vote.
 * w: our own watch, or NULL. */
static bool watchers_agree(const struct ask *probe, const struct watch *w) {
  const bool fast = w != NULL && w->answered_ns != 0 && !seems_slow(w);
  const uint32_t votes = fast ? probe->nacked : probe->votes;
  return probe->votes == probe->voters || votes + (w != NULL ? 1u : 0) >= VOTES ||
         (w != NULL && w->misses >= MISSES_ALONE);
}

/* The member could not be reached. If no helper was asked, phi decides whether to suspect it: a
 * member that is often late may be late again. */
static void nobody_reached(struct rn_cluster *c, struct ask *probe, uint64_t now_ns) {
  struct rn_member *member = probe->member;
  const struct ask was = *probe;
  const uint8_t asked = probe->asked;
  probe_over(c, probe, now_ns);
  if (member == NULL || member->state > RN_SWIM_SUSPECT)
    return;
  struct watch *w = rn_round_watch(c, member);
  if (asked == 0 && w != NULL && member->state == RN_SWIM_ALIVE &&
      now_ns - w->phi.heard_ns < 2 * c->cfg.interval_ns &&
      rn_phi_at(&w->phi, c->cfg.interval_ns / PHI_DEVIATION, now_ns) < PHI_THRESHOLD) {
    c->stats.reprieves++;
    /* No helper can ping it, and the next round would be late, so ping again now. Only once per
     * round: the Ping fails at once when there is no route to the member. */
    if (!w->again)
      rn_round_probe(c, member, now_ns);
    w->again = true;
    return;
  }
  /* A late answer to an earlier probe has come meanwhile. */
  if (w != NULL && w->answered_ns > was.sent_ns)
    return;
  /* The member has refuted or restarted since. Beside published nodes, incarnations rise anyway. */
  if (member->incarnation != was.incarnation && rn_members_stats(c->members)->published == 0)
    return;
  if (w != NULL && w->misses < MISSES_ALONE)
    w->misses++;
  if (was.nacked == 0 && (asked > 0 || member->state == RN_SWIM_ALIVE))
    rn_health_bad(&c->health);
  if (member->state == RN_SWIM_SUSPECT || watchers_agree(&was, w))
    suspect(c, member, now_ns);
  else
    c->stats.doubts++;
}

/* A request to a helper has ended without an Ack. The probe ends early when all helpers have said
 * that they failed. */
static void helper_ended(struct rn_cluster *c, const struct ask *help, bool empty,
                         uint64_t now_ns) {
  struct ask *probe = probe_of(c, help);
  if (probe == NULL || !empty)
    return;
  probe->votes = (uint8_t)(probe->votes + help->voter);
  if (++probe->nacked == probe->asked)
    nobody_reached(c, probe, now_ns);
}

void rn_verdict_silence(struct rn_cluster *c, struct ask *a, bool empty, uint64_t now_ns) {
  const struct ask was = *a;
  if (!empty)
    rn_rumors_lost(&c->rumors, a->member);
  switch ((enum purpose)a->purpose) {
  case PROBE:
    if (!a->helped && rn_round_help(c, a, now_ns) > 0)
      return;
    /* The direct Ping failed, but helpers still try. */
    if (a->helped && a->due_ns > now_ns && a->asked > 0)
      return;
    nobody_reached(c, a, now_ns);
    return;
  case HELP:
    rn_ask_close(c, a);
    helper_ended(c, &was, empty, now_ns);
    return;
  case RELAY:
    relay_end(c, a, false);
    break;
  case SYNC:
    if (sync_of(c, a) != NULL)
      c->syncs[a->slot].to = NULL;
    break;
  case LAST:
    rn_ask_close(c, a);
    last_ended(c, was.member, was.id, false, now_ns);
    return;
  case PULL: /* the next round asks another member */
    c->pull_round = (uint32_t)c->rounds + 1;
    break;
  case SPREAD:
    if (a->member == c->partner)
      c->partner = NULL;
    break;
  case COMPARE:
    rn_ask_close(c, a);
    rn_compare_ended(c, was.id, NULL, now_ns);
    return;
  case LATE:
  case ADDRESS:
  case PURPOSE_COUNT:
    break;
  }
  rn_ask_close(c, a);
}
