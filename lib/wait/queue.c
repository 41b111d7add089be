/* lib/wait/queue.c */
#include "wait/queue.h"

#include "util/err.h"
#include "util/minmax.h"
#include "util/require.h"

#define NOTICE_NS UINT64_C(20000000) /* for a caller to hear a refusal, beyond the round trip */
/* A call is stale after this part of its time, which leaves the rest to its job. */
#define STALE_PART 8U
/* Callers that wait for long keep an equal part of the slots beside ever new ones, or else this. */
#define KEPT_PART    16U
#define FIRST_JOB_US 1000000U    /* what a job counts until its client has ended one */
#define SURPRISE     UINT64_C(4) /* a caller pays at once for a job this many times its last */

enum { IN_TURN, PASSED, HELD, DISPLACED };

static struct rn_queue_entry *of_node(const struct rn_list *n) {
  return RN_LIST_ENTRY(n, struct rn_queue_entry, node);
}

static uint64_t queue_now(const struct rn_queue *q) { return rn_wheel_now(q->all->wheel); }

void rn_queue_init(struct rn_queue *q, struct rn_queues *all) {
  *q = (struct rn_queue){
    .all = all, .turns.index = &all->index, .visited = &q->entries, .clock = &q->own_clock
  };
  rn_list_init(&q->turns.clients);
  rn_list_init(&q->entries);
  rn_list_init(&q->passed);
  rn_list_init(&q->held);
}

/* Takes w out of the order that it is in. */
static void step_aside(struct rn_queue_entry *w, uint8_t state) {
  if (w->state == IN_TURN)
    rn_turns_leave(&w->queue->turns, w);
  rn_list_remove(&w->turn_node);
  w->state = state;
}

/* ---- accounts ---- */

static uint32_t client_id(const struct rn_queue *q, const struct rn_queue_entry *w) {
  return rn_account_id(q->name, w->origin != 0 ? w->origin : w->client);
}

static uint32_t key_id(const struct rn_queue *q, const struct rn_queue_entry *w) {
  return rn_account_id(client_id(q, w), w->caller_key);
}

static struct rn_account *find(const struct rn_queue *q, uint32_t id) {
  return rn_account_find(q->all->accounts, id, q->clock->began_ns);
}

static struct rn_account *open_account(const struct rn_queue *q, uint32_t id) {
  return rn_account_open(q->all->accounts, id, q->clock->began_ns, queue_now(q));
}

static uint64_t turn_of(const struct rn_queue *q, uint32_t id) {
  const struct rn_account *a = find(q, id);
  return a != NULL ? a->turn : 0;
}

void rn_queue_use_clock(struct rn_queue *q, struct rn_clock *clock) {
  clock = clock != NULL ? clock : &q->own_clock;
  rn_clocks_align(q->clock, clock);
  q->clock = clock;
}

/* Each newcomer moves the clock by a tick, which keeps them in the order of their arrival. A call
 * that is back has the turns with which it was chosen, or else the earliest. */
static void take_turn(struct rn_queue *q, struct rn_queue_entry *w, bool is_back) {
  const uint64_t turn = w->paid_us != 0 ? w->turn : UINT64_MAX;
  const uint64_t key_turn = w->paid_us != 0 ? w->key_turn : UINT64_MAX;
  w->paid_us = 0;
  rn_turns_join(&q->turns, w);
  if (!is_back && !rn_list_empty(&w->same))
    return;
  struct rn_account *client = open_account(q, client_id(q, w));
  if (!is_back && rn_list_empty(&w->keys)) {
    client->turn = rn_most(client->turn, ++q->clock->turn);
    client->key_turn = rn_most(client->key_turn, client->turn);
  }
  struct rn_account *key = open_account(q, key_id(q, w));
  client->turn = rn_most(rn_least(client->turn, turn), 1);
  key->turn = rn_most(rn_least(key->turn, key_turn), is_back ? 1 : ++client->key_turn);
  rn_turns_move(&q->turns, w, client->turn, key->turn);
}

/* Returns the new clock. A newcomer moves it by `drift`, and a caller may lag by one job. */
static uint64_t begin_job(struct rn_account *a, uint64_t clock, uint64_t job_us, uint64_t drift) {
  const uint64_t start = a->turn = rn_most(a->turn, clock - rn_least(clock, job_us));
  return start <= clock ? clock + drift : start;
}

void rn_queue_pay(struct rn_queue *q, struct rn_queue_entry *w) {
  struct rn_account *client = open_account(q, client_id(q, w));
  struct rn_account *key = open_account(q, key_id(q, w));
  const uint32_t job_us = w->caller_key != 0 && key->job_us != 0 ? key->job_us : client->job_us;
  w->paid_us = job_us != 0 ? job_us : (uint32_t)rn_most(q->job_us, FIRST_JOB_US);
  client->turn += w->paid_us;
  key->turn += w->paid_us;
}

void rn_queue_serve(struct rn_queue_entry *w) {
  struct rn_queue *q = w->queue;
  struct rn_account *client = open_account(q, client_id(q, w));
  const uint64_t parts = rn_least(rn_most(q->turns.callers, 2), KEPT_PART);
  const uint64_t drift = rn_list_empty(&w->same) ? q->job_us / parts : 0;
  q->clock->turn =
      begin_job(client, q->clock->turn, q->job_us, rn_list_empty(&w->keys) ? drift : 0);
  client->key_turn = begin_job(open_account(q, key_id(q, w)), client->key_turn, q->job_us, drift);
  rn_queue_pay(q, w);
  rn_queue_leave(w);
}

void rn_queue_settle(struct rn_queue *q, struct rn_queue_entry *w, uint64_t held_ns,
                     uint32_t jobs) {
  const uint64_t held_us = rn_least((held_ns + 999) / 1000, UINT32_MAX);
  const uint64_t most_us = FIRST_JOB_US + SURPRISE * w->paid_us;
  struct rn_account *both[] = { find(q, client_id(q, w)), find(q, key_id(q, w)) };
  for (struct rn_account **a = both; a < both + 2; a++) {
    if (*a == NULL)
      continue;
    const uint64_t mean_us = (*a)->job_us, owed_us = held_us + (*a)->debt_us;
    const bool is_usual = held_us < jobs * mean_us && mean_us < jobs * held_us;
    const uint64_t job_us = is_usual ? ((jobs - 1) * mean_us + held_us) / jobs : held_us;
    const uint64_t repaid_us = is_usual ? 0 : rn_least(held_us, (*a)->debt_us);
    const uint64_t due_us = rn_least(owed_us, rn_least(job_us, most_us) + repaid_us);
    (*a)->turn = rn_most((*a)->turn, w->paid_us) - w->paid_us + due_us;
    (*a)->debt_us = (uint32_t)(owed_us - due_us);
    (*a)->job_us = (uint32_t)(jobs != 0 ? job_us : mean_us);
  }
  q->job_us = jobs != 0 ? (uint32_t)held_us : q->job_us;
  w->paid_us = 0;
  rn_turns_move(&q->turns, w, turn_of(q, client_id(q, w)), turn_of(q, key_id(q, w)));
}

/* Any lcore may have charged an account since its calls were sorted in. If several connections
 * share the account, a few ticks let the call go first that has waited longest. */
static struct rn_queue_entry *first_in_turn(struct rn_queue *q) {
  for (;;) {
    struct rn_queue_entry *w = rn_turns_first(&q->turns);
    const uint64_t turn = turn_of(q, client_id(q, w));
    const uint32_t ticks = 64U - (uint32_t)__builtin_clzll(queue_now(q) - w->since_ns + 1);
    rn_turns_move(&q->turns, w, turn > ticks ? turn - ticks : turn, turn_of(q, key_id(q, w)));
    if (rn_turns_first(&q->turns) == w)
      return w;
  }
}

/* ---- joining and leaving ---- */

static uint64_t shed_at_ns(const struct rn_queue_entry *w) {
  const uint64_t budget_ns = w->deadline_ns > w->since_ns ? w->deadline_ns - w->since_ns : 0;
  const uint64_t notice_ns = w->rtt_ns + NOTICE_NS + budget_ns / 256;
  return w->deadline_ns - (notice_ns < budget_ns / 4 ? notice_ns : budget_ns / 4);
}

static void on_timer(struct rn_timer *t) {
  struct rn_queue_entry *w = RN_LIST_ENTRY(t, struct rn_queue_entry, timer);
  const struct rn_queue *q = w->queue;
  if (w->state == DISPLACED)
    q->all->refuse(w, RN_QUEUE_FULL);
  else if (shed_at_ns(w) > queue_now(q)) /* the owner has moved the deadline */
    rn_wheel_set(q->all->wheel, t, shed_at_ns(w));
  else if (w->deadline_ns != 0 && q->clock->served_ns > w->since_ns)
    q->all->refuse(w, RN_SHED);
  else if (w->has_timer)
    q->all->refuse(w, RN_EXPIRED);
}

static void note_largest(struct rn_queue *q, uint32_t client) {
  struct rn_queues *all = q->all;
  if (all->largest_in == NULL ||
      (client == all->largest ? q->count > all->largest_in->count
                              : all->share->held[client] >= all->share->held[all->largest])) {
    all->largest = client;
    all->largest_in = q;
  }
}

void rn_queue_join(struct rn_queue *q, struct rn_queue_entry *w, bool is_back) {
  w->queue = q;
  w->state = IN_TURN;
  w->paid_us = is_back ? w->paid_us : 0;
  q->count++;
  rn_list_push_back(&q->entries, &w->node);
  take_turn(q, w, is_back);
  rn_share_add(q->all->share, w->client, 1);
  note_largest(q, w->client);
  rn_timer_init(&w->timer, on_timer);
  if (w->deadline_ns != 0)
    rn_wheel_set(q->all->wheel, &w->timer, shed_at_ns(w));
}

void rn_queue_leave(struct rn_queue_entry *w) {
  struct rn_queue *q = w->queue;
  step_aside(w, DISPLACED);
  if (q->visited == &w->node)
    q->visited = w->node.prev;
  rn_list_remove(&w->node);
  rn_wheel_cancel(q->all->wheel, &w->timer);
  rn_share_give(q->all->share, w->client, 1);
  w->queue = NULL;
  if (--q->count > 0)
    note_largest(q, of_node(q->entries.prev)->client);
  else if (q->all->largest_in == q)
    q->all->largest_in = NULL;
}

/* The call that makes room for w; NULL: no client, method or caller has twice as many calls as
 * that of w. */
static struct rn_queue_entry *victim_for(const struct rn_queue *q, const struct rn_queue_entry *w) {
  const struct rn_queue *in = q->all->largest_in;
  const uint32_t largest = q->all->largest;
  const uint64_t *held = q->all->share->held;
  const bool is_own = in != NULL && largest == w->client;
  if (in == NULL ||
      (held[largest] <= 2 * (held[w->client] + 1) && !(is_own && in->count > 2 * (q->count + 1))))
    return rn_turns_newest(is_own ? &in->turns : &q->turns, w->client,
                           2 * (rn_turns_count(&q->turns, w) + 1));
  if (!rn_list_empty(&in->held) && rn_turns_entry(in->held.prev)->client == largest)
    return rn_turns_entry(in->held.prev);
  if (!rn_list_empty(&in->passed) && rn_turns_entry(in->passed.next)->client == largest)
    return rn_turns_entry(in->passed.next);
  return rn_turns_newest(&in->turns, largest, 0);
}

bool rn_queue_make_room(struct rn_queue *q, const struct rn_queue_entry *w) {
  struct rn_queues *all = q->all;
  if (rn_share_may(all->share, w->client, 1))
    return true;
  struct rn_queue_entry *victim = victim_for(q, w);
  if (victim == NULL)
    return false;
  step_aside(victim, DISPLACED);
  rn_wheel_set(all->wheel, &victim->timer, 0);
  return true;
}

/* ---- the choice ---- */

static void step_in(struct rn_queue_entry *w) {
  const bool is_back = w->state == PASSED;
  step_aside(w, IN_TURN);
  take_turn(w->queue, w, is_back);
}

/* Between two looks at all held calls, it stops at the first that is still held. */
static void release_held(struct rn_queue *q) {
  const bool looks = queue_now(q) >= q->looked_ns + RN_QUEUE_LOOK_NS;
  if (looks)
    q->looked_ns = queue_now(q);
  for (struct rn_list *n = q->held.next; n != &q->held;) {
    struct rn_queue_entry *w = rn_turns_entry(n);
    n = n->next;
    if (!q->all->is_held(w)) {
      step_in(w);
    } else if (!looks) {
      return;
    }
  }
}

/* A call that is not among the newest goes to the front, unsorted. */
static void pass_over(struct rn_queue *q, struct rn_queue_entry *w) {
  struct rn_list *after = q->passed.prev;
  step_aside(w, PASSED);
  for (uint32_t i = 0; after != &q->passed && rn_turns_entry(after)->since_ns > w->since_ns; i++)
    after = i < RN_TURNS_SORTED ? after->prev : &q->passed;
  rn_list_push_front(after, &w->turn_node);
}

/* A caller with at most a quarter of the average backlog keeps its turn for half of its time.
 * Otherwise a flood of newer calls would always pass it. */
static bool steps_aside(const struct rn_queue *q, const struct rn_overload *o,
                        const struct rn_queue_entry *w) {
  const bool is_below_share = 4 * (uint64_t)w->count * q->turns.callers <= q->turns.count;
  return rn_overload_is_stale(o, w, is_below_share ? 2 : STALE_PART, queue_now(q));
}

struct rn_queue_entry *rn_queue_choose(struct rn_queue *q, const struct rn_overload *o) {
  release_held(q);
  while (!rn_list_empty(&q->passed) &&
         !rn_overload_is_stale(o, rn_turns_entry(q->passed.next), STALE_PART, queue_now(q)))
    step_in(rn_turns_entry(q->passed.next));
  while (rn_queue_is_ready(q)) {
    struct rn_queue_entry *w =
        q->turns.count > 0 ? first_in_turn(q) : rn_turns_entry(q->passed.prev);
    if (q->all->is_held(w)) {
      step_aside(w, HELD);
      rn_list_push_back(&q->held, &w->turn_node);
    } else if (w->state == PASSED) {
      const bool has_rival = q->clock->served_ns > w->since_ns &&
                             (q->clock->name != q->name || q->clock->rival_ns > w->since_ns);
      w->turn = has_rival ? rn_most(q->clock->turn + 1, turn_of(q, client_id(q, w)))
                : rn_overload_is_stale(o, w, 2, queue_now(q)) ? ~w->since_ns
                                                              : RN_TURN_LATE - w->since_ns;
      return w;
    } else if (steps_aside(q, o, w)) {
      pass_over(q, w);
    } else {
      return w;
    }
  }
  return NULL;
}

/* ---- questions ---- */

struct rn_queue_entry *rn_queue_visit(struct rn_queue *q) {
  q->visited = q->visited->next != &q->entries ? q->visited->next : q->entries.next;
  return of_node(q->visited);
}

bool rn_queue_has_other(const struct rn_queue *q, const struct rn_queue_entry *w) {
  if (q->turns.count > rn_turns_count(&q->turns, w))
    return true;
  for (const struct rn_list *n = q->passed.next; n != &q->passed; n = n->next)
    if (rn_turns_entry(n)->client != w->client || rn_turns_entry(n)->caller_key != w->caller_key)
      return true;
  return false;
}

int rn_queue_check(const struct rn_queue *q) {
  uint32_t count = 0, in_turn = 0;
  for (const struct rn_list *n = q->entries.next; n != &q->entries; n = n->next, count++) {
    const struct rn_queue_entry *w = of_node(n);
    RN_REQUIRE(w->queue == q && (w->state != DISPLACED || rn_timer_is_set(&w->timer)));
    in_turn += w->state == IN_TURN;
  }
  RN_REQUIRE(count == q->count && in_turn == q->turns.count);
  return rn_turns_check(&q->turns);
}
