/* tests/sim/test_failover.c: the client's choice of a director (client/failover), while directors
 * restart, drain, pause, reload, lose their workers, and give their addresses to another cluster.
 *
 * The state machine and the format of the list are the real ones. Diallers and directors are
 * models. The machine runs only when its view changes or its time has come, as in librpcnet. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "client/failover/detour.h"
#include "failover/line.h"
#include "part.h"
#include "seeds.h"
#include "util/err.h"

#define CALLS       32u
#define EVERY_NS    (100 * MS)
#define TIMEOUT_NS  (2 * SECOND)
#define RECOVERY_NS (5 * SECOND)
#define TROUBLES_NS (180 * SECOND)
#define CALM_NS     (110 * SECOND) /* longer than the pause between two lists */
#define ORDERS_MAX  20u            /* in one step */
#define SEEDS       1000u

static const char usage[] = "usage: test_sim_failover [--seed N | --seeds COUNT]\n"
                            "One seed prints all that happens.\n";

struct call {
  enum { CALL_FREE, CALL_QUEUED, CALL_SENT } state;
  struct rn_detour detour;
  struct conn conn;
  uint64_t due_ns, deadline_ns;
  uint32_t group; /* its method is new, and only directors of this group have it; 0: all have */
};

static struct sim {
  struct world w;
  struct rn_failover f;
  struct line lines[RN_ROLES];
  struct call calls[CALLS];
  uint32_t serial;
  const char *fault;

  /* What the client has been told, as the directors know it. */
  struct known {
    uint32_t group; /* in which it was listed; 0: it was not */
    bool was_old;
    uint64_t serves_ns; /* since when it is suitable and serves; 0: it is not */
  } known[HOSTS];
  uint64_t served_ns, longest_ns;
  uint64_t served, dials;
} sim;

static void fail(const char *fault) {
  if (sim.fault == NULL)
    world_log(&sim.w, "FAULT: %s", fault);
  sim.fault = sim.fault != NULL ? sim.fault : fault;
}

static uint32_t idx_of(const struct host *h) { return (uint32_t)(h - sim.w.hosts); }

static struct line *line_of(const struct conn *c) {
  for (struct line *l = sim.lines; l < sim.lines + RN_ROLES; l++) {
    if (l->conn.host != NULL && l->conn.serial == c->serial)
      return l;
  }
  return NULL;
}

static uint32_t count_calls(uint32_t state, const struct conn *c) {
  uint32_t count = 0;
  for (const struct call *k = sim.calls; k < sim.calls + CALLS; k++)
    count += k->state == state && !rn_detour_waits(&k->detour) &&
             (c == NULL || k->conn.serial == c->serial);
  return count;
}

static void queue_again(struct call *k) {
  k->state = CALL_QUEUED;
  if (!rn_detour_waits(&k->detour))
    k->detour.state = RN_DETOUR_NONE;
}

/* ---- orders ---- */

static void dial_scout(void) {
  const struct rn_search *search = &sim.f.search;
  struct line *scout = &sim.lines[RN_SCOUT];
  uint32_t taken = 0;
  scout->count = 0;
  for (uint32_t i = 0; i < search->count; i++) {
    scout->order[scout->count++] = world_host_at(&sim.w, &search->addrs[i]);
    taken |= 1u << idx_of(scout->order[i]);
  }
  for (uint32_t i = 0; i < sim.w.named; i++) {
    const struct rn_found at = { .addr = sim.w.hosts[i].addr, .target_idx = i };
    if ((taken >> i & 1) == 0 && !rn_failover_skips(&sim.f, &at))
      scout->order[scout->count++] = &sim.w.hosts[i];
  }
  sim.dials += scout->count > 0;
  line_dial(scout, &sim.w, search->need >= RN_NEED_WORKERS ? 250 * MS : SECOND);
}

static void give_up(const struct rn_order *order) {
  struct line *l = &sim.lines[order->role];
  const struct conn before = l->conn;
  if (order->role == RN_USED && order->kind == RN_ORDER_DROP && order->cause == RN_CAUSE_DRAINS &&
      before.host->trouble == TROUBLE_WORKER_DRAINS)
    fail("the client has left its director for a worker's drain");
  if (order->kind == RN_ORDER_ADOPT)
    line_take_over(l, l + 1, &sim.w);
  else
    line_drop(l, &sim.w, order->role == RN_USED);
  for (struct call *k = sim.calls; order->cause == RN_CAUSE_SILENT && k < sim.calls + CALLS; k++) {
    if (k->state == CALL_SENT && k->conn.serial == before.serial)
      queue_again(k);
  }
}

static void carry_out(const struct rn_order *order) {
  static const char *const kinds[] = {
    "", "ask", "ping", "dial", "stop", "drop", "adopt", "desert"
  };
  static const char *const roles[] = { "used", "spare", "scout" };
  struct line *l = &sim.lines[order->role];
  const bool needs_conn = order->kind != RN_ORDER_DIAL && order->kind != RN_ORDER_STOP;
  if (needs_conn != ((order->kind == RN_ORDER_ADOPT ? l + 1 : l)->conn.host != NULL)) {
    fail("an order cannot be carried out");
    return;
  }
  if (order->kind == RN_ORDER_ASK)
    l->ask_ns = sim.w.now_ns + sim.w.trip_ns;
  else if (order->kind == RN_ORDER_PING)
    line_doubt(l, &sim.w);
  else if (order->kind == RN_ORDER_DIAL)
    dial_scout();
  else if (order->kind == RN_ORDER_STOP)
    line_stop(l);
  else
    give_up(order);
  world_log(&sim.w, "  %s %s: host %u, cause %d, need %d, %u addresses", kinds[order->kind],
            roles[order->role], l->view.at.addr.ip[3], order->cause, sim.f.search.need, l->count);
}

/* True if the machine has not seen this view yet. */
static bool show(void) {
  struct rn_failover_view *view = &sim.f.view;
  const bool has_queued = count_calls(CALL_QUEUED, NULL) > 0;
  bool is_new = has_queued != view->has_queued;
  for (enum rn_role role = RN_USED; role < RN_ROLES; role++) {
    const struct rn_role_view *v = &sim.lines[role].view;
    is_new |= v->contact != view->roles[role].contact || v->serial != view->roles[role].serial;
    view->roles[role] = *v;
    view->roles[role].room = 8;
  }
  view->is_wanted = view->has_queued = has_queued;
  view->trip_ns = sim.w.trip_ns;
  return is_new;
}

static void step(void) {
  if (!show() && sim.w.now_ns < sim.f.next_ns)
    return;
  for (uint32_t orders = 0; sim.fault == NULL; orders++) {
    const struct rn_order order = rn_failover_step(&sim.f, sim.w.now_ns);
    if (order.kind == RN_ORDER_NONE)
      break;
    if (orders == ORDERS_MAX)
      fail("the orders do not end");
    carry_out(&order);
    (void)show();
  }
  const char *broken = rn_failover_check(&sim.f);
  if (broken != NULL)
    fail(broken);
}

/* ---- lists ---- */

/* A director that is cut off, or sends its clients away, takes nothing back that the client has
 * learnt. But without facts, the client cannot tell the first from one that is alone. */
static void learn_from(const struct host *by) {
  for (uint32_t i = 0; i < sim.w.count; i++) {
    const struct host *h = &sim.w.hosts[i];
    struct known *k = &sim.known[i];
    const bool is_kept = !sim.w.is_mixed && k->group == by->group && by->trouble == TROUBLE_CUT_OFF;
    if (!world_lists(&sim.w, by, h)) {
      k->group = is_kept ? k->group : 0;
    } else if (by->trouble != TROUBLE_TAGGED) {
      k->group = by->group;
      k->was_old = h->is_old;
    } else if (k->group != by->group) {
      k->group = 0;
    }
  }
}

static void answer_ask(enum rn_role role) {
  struct line *l = &sim.lines[role];
  if (l->ask_ns == 0 || sim.w.now_ns < l->ask_ns || !conn_answers(&l->conn))
    return;
  const struct host *h = l->conn.host;
  const enum rn_told told = h->trouble == TROUBLE_DRAINS     ? RN_TOLD_DRAINS
                            : h->trouble == TROUBLE_STARTING ? RN_TOLD_NOT_YET
                                                             : RN_TOLD_LIST;
  uint8_t bytes[RN_DIRECTOR_LIST_BYTES];
  struct rn_director_list_view list;
  if (rn_director_list_get(bytes, world_list(&sim.w, h, bytes), &list) != RN_OK)
    fail("a list cannot be read");
  l->ask_ns = 0;
  l->view.heard_ns = sim.w.now_ns;
  rn_failover_answered(&sim.f, l->conn.serial, told, &list, sim.w.now_ns);
  if (role == RN_USED && told == RN_TOLD_LIST && h->trouble != TROUBLE_REUSED &&
      !sim.f.of[RN_USED].is_stranger)
    learn_from(h);
}

/* ---- calls ---- */

static void refuse(struct call *k, enum rn_setback_kind why) {
  const enum rn_ruling ruling =
      rn_detour_refused(&sim.f, &k->detour, k->conn.serial, why, k->deadline_ns, sim.w.now_ns);
  if (ruling == RN_RULING_LEAVE && k->conn.host->trouble == TROUBLE_WORKER_DRAINS)
    fail("the client has left its director for a worker's drain");
  if (ruling == RN_RULING_LEAVE && line_of(&k->conn) != NULL)
    line_drop(line_of(&k->conn), &sim.w, true);
  if (ruling == RN_RULING_FINAL && k->group != 0)
    fail("a call has failed that the named director would have served");
  if (ruling == RN_RULING_FINAL)
    k->state = CALL_FREE;
  else
    queue_again(k);
}

static void run(struct call *k) {
  const bool is_foreign = k->conn.host->trouble == TROUBLE_REUSED;
  if (is_foreign && (!sim.w.is_mixed || strcmp(sim.f.cluster, "shop") == 0))
    fail("a call has run in another cluster");
  if (k->detour.state == RN_DETOUR_AT_SPARE)
    rn_detour_served(&sim.f, &k->detour, sim.w.now_ns);
  sim.served_ns = sim.w.now_ns;
  sim.served++;
  k->state = CALL_FREE;
}

static void answer_call(struct call *k) {
  struct line *l = line_of(&k->conn);
  if (conn_is_closed(&k->conn))
    queue_again(k);
  if (k->state != CALL_SENT || sim.w.now_ns < k->due_ns || !conn_answers(&k->conn))
    return;
  const enum trouble trouble = k->conn.host->trouble;
  if (l != NULL)
    l->view.heard_ns = sim.w.now_ns;
  if (trouble == TROUBLE_DRAINS || trouble == TROUBLE_WORKER_DRAINS)
    refuse(k, RN_SETBACK_DRAINING);
  else if (trouble == TROUBLE_CUT_OFF || trouble == TROUBLE_NO_WORKERS ||
           trouble == TROUBLE_STARTING)
    refuse(k, RN_SETBACK_UNSERVED);
  else if (k->group != 0 && k->group != k->conn.host->group)
    refuse(k, RN_SETBACK_NO_METHOD);
  else
    run(k);
}

/* The address that was used last comes last. */
static void dial_named(struct line *used) {
  const uint32_t last = used->view.serial != 0 ? used->view.at.addr.ip[3] : HOSTS;
  used->count = 0;
  for (uint32_t i = 0; i < sim.w.named; i++) {
    if (i != last)
      used->order[used->count++] = &sim.w.hosts[i];
  }
  if (last < sim.w.named)
    used->order[used->count++] = &sim.w.hosts[last];
  line_dial(used, &sim.w, 250 * MS);
}

static void send_call(struct call *k) {
  const enum rn_role role =
      rn_detour_waits(&k->detour) ? rn_detour_next(&sim.f, &k->detour, sim.w.now_ns) : RN_USED;
  if (role == RN_ROLES)
    return;
  struct line *l = &sim.lines[role];
  if (role == RN_USED)
    line_verify(l, &sim.w);
  if (role == RN_USED && l->view.contact == RN_CONTACT_NONE && sim.w.now_ns >= l->paused_ns)
    dial_named(l);
  if (role == RN_USED && (l->view.contact != RN_CONTACT_UP || rn_failover_holds(&sim.f)))
    return;
  k->state = CALL_SENT;
  k->conn = l->conn;
  k->due_ns = sim.w.now_ns + sim.w.trip_ns;
}

static void begin_call(uint32_t group) {
  struct call *k = sim.calls;
  while (k->state != CALL_FREE)
    k++;
  *k = (struct call){ .state = CALL_QUEUED,
                      .deadline_ns = sim.w.now_ns + TIMEOUT_NS,
                      .group = group };
}

static void end_late(struct call *k) {
  if (k->state == CALL_SENT)
    rn_failover_suspect(&sim.f, sim.w.now_ns);
  k->state = CALL_FREE;
}

/* ---- what must hold ---- */

/* A named director that was put back to the old release cannot prove that it is still ours. */
static bool is_suitable(uint32_t idx) {
  const struct host *h = &sim.w.hosts[idx];
  const struct known *k = &sim.known[idx];
  return (h->trouble == TROUBLE_NONE || h->trouble == TROUBLE_TAGGED) &&
         ((idx < sim.w.named && !(h->is_old && h->was_new)) ||
          (k->group == h->group && k->was_old == h->is_old));
}

/* The time runs from the last answer, which came before the first refusal or lost packet. */
static void check_recovery(void) {
  bool knows_any = false; /* else the client only dials what was named, with a growing pause */
  for (uint32_t i = 0; i < sim.w.count; i++)
    knows_any |= sim.known[i].group != 0;
  for (uint32_t i = 0; i < sim.w.count; i++) {
    struct known *k = &sim.known[i];
    k->serves_ns = !is_suitable(i) ? 0 : k->serves_ns != 0 ? k->serves_ns : sim.w.now_ns;
    if (k->serves_ns == 0 || !knows_any)
      continue;
    const uint64_t waited_ns =
        sim.w.now_ns - (k->serves_ns > sim.served_ns ? k->serves_ns : sim.served_ns);
    sim.longest_ns = waited_ns > sim.longest_ns ? waited_ns : sim.longest_ns;
    if (waited_ns > RECOVERY_NS)
      fail("no call has succeeded for 5 s, although a suitable director serves");
  }
}

static void tick(bool makes_calls) {
  world_tick(&sim.w);
  for (enum rn_role role = RN_USED; role < RN_ROLES; role++) {
    struct line *l = &sim.lines[role];
    const bool awaits_list =
        role == RN_USED ? rn_failover_holds(&sim.f) && sim.f.view.has_queued : l->ask_ns != 0;
    line_tick(l, &sim.w, awaits_list || count_calls(CALL_SENT, &l->conn) > 0, &sim.serial);
    answer_ask(role);
  }
  for (struct call *k = sim.calls; k < sim.calls + CALLS; k++) {
    if (k->state != CALL_FREE && sim.w.now_ns >= k->deadline_ns)
      end_late(k);
    else if (k->state == CALL_SENT)
      answer_call(k);
  }
  if (makes_calls && sim.w.now_ns % EVERY_NS == 0)
    begin_call(0);
  step();
  for (struct call *k = sim.calls; k < sim.calls + CALLS; k++) {
    if (k->state == CALL_QUEUED)
      send_call(k);
  }
  if (makes_calls)
    check_recovery();
}

/* With one named director that is well, the client has to be at one like it. A new route there has
 * to work at once. */
static void check_home(void) {
  struct host *home = &sim.w.hosts[0];
  const struct host *used = sim.lines[RN_USED].conn.host;
  if (sim.w.named > 1 || home->trouble != TROUBLE_NONE || sim.w.is_mixed)
    return;
  if (used == NULL || used->group != home->group)
    fail("the client stays at a director that is not like the named one");
  home->group = ++sim.w.groups;
  world_log(&sim.w, "host 0 gets a new route");
  begin_call(home->group);
  const uint64_t served = sim.served;
  for (uint64_t ns = 0; ns < TIMEOUT_NS; ns += TICK_NS)
    tick(false);
  if (sim.served == served)
    fail("the named director's new route is not reached");
}

static bool play(uint64_t seed, bool is_verbose) {
  memset(&sim, 0, sizeof(sim));
  world_init(&sim.w, seed, TROUBLES_NS, is_verbose);
  rn_failover_init(&sim.f, &(struct rn_failover_config){
                               .named_count = sim.w.named, .uses_lists = true, .seed = seed });
  /* If its own directors give no name, the client may learn that of the other cluster first. */
  while (sim.w.now_ns < TROUBLES_NS + CALM_NS && sim.fault == NULL &&
         !(sim.w.is_mixed && strcmp(sim.f.cluster, "staging") == 0))
    tick(true);
  if (sim.fault == NULL)
    check_home();
  if (sim.fault != NULL)
    printf("seed=%" PRIu64 ", at %.2f s: %s\n", seed, (double)sim.w.now_ns / SECOND, sim.fault);
  return sim.fault == NULL;
}

int main(int argc, char **argv) {
  uint64_t failures = 0, served = 0, moves = 0, dials = 0, longest_ns = 0;
  struct seeds asked;
  if (!seeds_asked_for(argc, argv, usage, SEEDS / sim_part() / sim_part(), &asked))
    return 2;
  for (uint64_t seed = asked.from; seed <= asked.to; seed++) {
    failures += !play(seed, asked.from == asked.to);
    served += sim.served;
    moves += sim.f.moves;
    dials += sim.dials;
    longest_ns = sim.longest_ns > longest_ns ? sim.longest_ns : longest_ns;
  }
  printf("%" PRIu64 " seeds, %" PRIu64 " failures: %" PRIu64 " calls served, %" PRIu64
         " moves, %" PRIu64 " rounds of the scout, at most %.2f s to recover\n",
         asked.to - asked.from + 1, failures, served, moves, dials, (double)longest_ns / SECOND);
  return served == 0 || failures > 0;
}
