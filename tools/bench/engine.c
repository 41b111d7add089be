/* tools/bench/engine.c: the load. */
#include "bench.h"
#include "census.h"
#include "schedule.h"
#include "util/err.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define NS_PER_S     UINT64_C(1000000000)
#define CONNECT_NS   (15 * NS_PER_S)
#define CENSUS_NS    (30 * NS_PER_S)
#define DRAIN_NS     (5 * NS_PER_S)
#define IDLE_WAIT_NS UINT64_C(2000000)
/* With more handshakes at a time, this thread would read answers so late that it repeats its first
 * packets. The server would then hold connections for them that nobody completes. */
#define DIALS_AT_ONCE 64u
#define BESIDE_CALLS  4u /* of --beside, in flight on each connection */

struct call;

struct conn {
  struct engine *e;
  struct rn_quic_conn *quic;
  uint32_t in_flight, beside_in_flight;
  double credit; /* open loop: grows by its weight in each round; a call costs 1 */
  uint64_t dialled_ns, ready_ns;
  struct call *idle; /* calls not in flight, linked */
  /* streaming: items come back in order, so a ring of send times is enough */
  struct rn_rpc_client_call *stream;
  uint64_t *sent_ns;
  uint64_t sent, received;
};

struct call {
  struct conn *c;
  struct call *next;
  uint64_t start_ns; /* open loop: when it should have been sent */
  uint64_t sent_ns;
};

struct engine {
  const struct bench_options *o;
  struct rn_client *client;
  struct rn_addr *from; /* of each connection */
  struct conn *conns;
  struct call *calls;
  uint8_t *payload;
  const struct rn_context *context; /* of each call; may be NULL */
  uint32_t lost; /* connections lost, and streams that failed unmeasured: they end the run */
  char first_loss[BENCH_WHY_BYTES];
  /* part and r belong to the current run, or to the last one. */
  struct bench_part *part;
  struct bench_result *r;
  uint64_t now_ns;
  bool stopping;
  bool all_in_flight; /* closed loop: top_up need not look at the connections */
  uint32_t next_conn; /* open loop: round robin */
  struct schedule schedule;
  uint64_t scheduled; /* open loop: calls that were due, and were sent or given up */
  uint64_t done;      /* calls that ended */
  /* When the client last checked the socket and the schedule; for its own part of latencies. */
  uint64_t looked_ns;
  double unseen_ns2; /* sum of the squares of the times between two checks */
};

/* ---- outcomes ---- */

/* True if a call that began at start_ns and ends now counts. */
static bool measuring(const struct engine *e, uint64_t start_ns) {
  const struct bench_part *p = e->part;
  uint64_t at_ns = p->every_call ? start_ns : e->now_ns;
  return at_ns >= p->measure_ns && at_ns < p->end_ns;
}

static void record(struct engine *e, uint64_t start_ns) {
  uint64_t now = rn_client_now();
  e->now_ns = now;
  if (!measuring(e, start_ns))
    return;
  e->r->calls++;
  rn_hist_add(&e->r->latency, now > start_ns ? now - start_ns : 0);
}

static void record_error(struct engine *e, uint64_t start_ns, const struct rn_rpc_result *res) {
  if (e->part->every_call ? !measuring(e, start_ns)
                          : e->stopping || e->now_ns < e->part->measure_ns)
    return;
  uint64_t now = rn_client_now();
  if (res->err == RN_ERR_REFUSED)
    rn_hist_add(&e->r->refusal, now > start_ns ? now - start_ns : 0);
  e->r->errors++;
  e->r->timeouts += res->err == RN_ERR_TIMEOUT;
  e->r->refused += res->err == RN_ERR_REFUSED;
  if (e->r->first_error[0] == '\0')
    snprintf(e->r->first_error, sizeof(e->r->first_error), "%s", res->text);
}

/* ---- calls ---- */

static bool send_call(struct conn *c, uint64_t start_ns);

static void on_done(void *user, struct rn_rpc_client_call *handle,
                    const struct rn_rpc_result *res) {
  (void)handle;
  struct call *k = user;
  struct conn *c = k->c;
  struct engine *e = c->e;
  bool closed_loop = e->part->rate_per_s == 0;
  e->done += k->start_ns >= e->part->start_ns; /* false: it is left over from the previous run */
  if (res->err == RN_OK)
    record(e, k->start_ns);
  else
    record_error(e, k->start_ns, res);
  if (!closed_loop && measuring(e, k->start_ns))
    e->r->call_ns += (double)(e->now_ns - k->sent_ns);
  k->next = c->idle;
  c->idle = k;
  c->in_flight--;
  /* record has just read the clock */
  if (closed_loop && (e->stopping || res->err != RN_OK || !send_call(c, e->now_ns)))
    e->all_in_flight = false;
}

static bool send_call(struct conn *c, uint64_t start_ns) {
  struct engine *e = c->e;
  struct call *k = c->idle;
  if (k == NULL || c->quic == NULL || !rn_quic_conn_is_ready(c->quic))
    return false;
  k->start_ns = start_ns;
  k->sent_ns = e->now_ns;
  const struct rn_quic_loan params = { .data = e->payload, .len = e->part->payload_bytes };
  if (rn_rpc_client_call_with(rn_client_rpc(e->client), c->quic, e->o->method, e->context, &params,
                              e->o->timeout_ns, on_done, k, NULL) != RN_OK)
    return false;
  c->idle = k->next;
  c->in_flight++;
  return true;
}

static void top_up(struct engine *e) {
  if (e->all_in_flight)
    return;
  e->all_in_flight = true;
  for (uint32_t i = 0; i < e->o->connections; i++) {
    while (e->conns[i].in_flight < e->o->outstanding && send_call(&e->conns[i], e->now_ns)) {
    }
    e->all_in_flight &= e->conns[i].in_flight == e->o->outstanding;
  }
}

static void on_beside_done(void *user, struct rn_rpc_client_call *handle,
                           const struct rn_rpc_result *res) {
  (void)handle;
  struct conn *c = user;
  struct engine *e = c->e;
  c->beside_in_flight--;
  if (res->err != RN_OK)
    record_error(e, e->now_ns, res);
  else if (measuring(e, e->now_ns))
    e->r->beside_calls++;
}

static void top_up_beside(struct engine *e) {
  const struct bench_options *o = e->o;
  const struct rn_quic_loan params = { .data = e->payload, .len = o->beside_bytes };
  for (struct conn *c = e->conns; c < e->conns + o->connections; c++) {
    while (c->beside_in_flight < BESIDE_CALLS && c->quic != NULL &&
           rn_rpc_client_call_with(rn_client_rpc(e->client), c->quic, o->method, e->context,
                                   &params, o->timeout_ns, on_beside_done, c, NULL) == RN_OK)
      c->beside_in_flight++;
  }
}

/* Weighted round robin. It ends within a round, because the highest weight is 1. */
static void skip_to_next_turn(struct engine *e) {
  while ((e->conns[e->next_conn].credit += e->o->flows[e->next_conn].weight) < 1)
    e->next_conn = (e->next_conn + 1) % e->o->connections;
  e->conns[e->next_conn].credit -= 1;
}

static bool send_anywhere(struct engine *e, uint64_t start_ns) {
  skip_to_next_turn(e);
  for (uint32_t tries = 0; tries < e->o->connections; tries++) {
    struct conn *c = &e->conns[e->next_conn];
    e->next_conn = (e->next_conn + 1) % e->o->connections;
    if (c->in_flight < e->o->outstanding && send_call(c, start_ns))
      return true;
  }
  return false;
}

/* Sends the calls that are due, and returns the time until the next call. If all connections have
 * their limit in flight, a call waits (every_call), or counts as late and is not sent. Late calls
 * are counted because the latencies leave out exactly these calls. */
static uint64_t send_due(struct engine *e) {
  for (;; e->scheduled++) {
    const uint64_t earlier = e->o->burst != 0 ? e->scheduled % e->o->burst : 0;
    uint64_t at = schedule_at(&e->schedule, e->scheduled - earlier);
    if (at > e->now_ns)
      return at - e->now_ns;
    if (at >= e->part->end_ns)
      return IDLE_WAIT_NS;
    if (send_anywhere(e, at))
      continue;
    if (e->part->every_call)
      return IDLE_WAIT_NS; /* an answer makes room */
    if (measuring(e, at))
      e->r->late++;
  }
}

/* ---- streams ---- */

static void stream_send(struct conn *c) {
  struct engine *e = c->e;
  const uint64_t now = rn_client_now(); /* once: the clock would take longer than an item */
  while (!e->stopping && c->stream != NULL && c->sent - c->received < e->o->outstanding) {
    if (rn_rpc_client_send(c->stream, e->payload, e->o->payload_bytes) != RN_OK)
      return;
    c->sent_ns[c->sent++ % e->o->outstanding] = now;
  }
}

static void on_item(void *user, struct rn_rpc_client_call *handle, const uint8_t *data,
                    size_t len) {
  (void)handle, (void)data, (void)len;
  struct conn *c = user;
  record(c->e, c->sent_ns[c->received++ % c->e->o->outstanding]);
}

static void on_stream_writable(void *user, struct rn_rpc_client_call *handle) {
  (void)handle;
  stream_send(user);
}

/* A stream may fail before the measured time, even before the first run, for example if the server
 * does not know the method. That counts in e->lost. */
static void on_stream_done(void *user, struct rn_rpc_client_call *handle,
                           const struct rn_rpc_result *res) {
  (void)handle;
  struct conn *c = user;
  struct engine *e = c->e;
  c->stream = NULL;
  if (res->err == RN_OK)
    return;
  if (e->part != NULL && e->now_ns >= e->part->measure_ns)
    record_error(e, c->ready_ns, res);
  else if (e->lost++ == 0)
    snprintf(e->first_loss, sizeof(e->first_loss), "%s", res->text);
}

static const struct rn_rpc_stream_events stream_events = { .item = on_item,
                                                           .writable = on_stream_writable,
                                                           .done = on_stream_done };

/* ---- connections ---- */

static void on_ready(void *user, struct rn_quic_conn *quic) {
  (void)user;
  struct conn *c = rn_quic_conn_user(quic);
  c->ready_ns = rn_client_now();
}

static void on_closed(void *user, struct rn_quic_conn *quic, const struct rn_quic_close *why) {
  struct engine *e = user;
  struct conn *c = rn_quic_conn_user(quic);
  c->quic = e->o->flows[c - e->conns].quic = NULL;
  if (e->lost++ == 0)
    rn_quic_close_text(why, e->first_loss, sizeof(e->first_loss));
}

static void on_streams(void *user, struct rn_quic_conn *quic) {
  struct engine *e = user;
  struct conn *c = rn_quic_conn_user(quic);
  if (e->part != NULL && e->part->rate_per_s == 0 && !e->o->stream) {
    while (!e->stopping && c->in_flight < e->o->outstanding && send_call(c, rn_client_now())) {
    }
  }
}

/* True if the server has confirmed all connections. A client is ready earlier, but then the server
 * may still refuse the client's certificate. */
static bool all_confirmed(const struct engine *e) {
  for (uint32_t i = 0; i < e->o->connections; i++) {
    if (e->conns[i].quic == NULL || !rn_quic_conn_is_confirmed(e->conns[i].quic))
      return false;
  }
  return true;
}

static bool is_dialling(const struct conn *c) {
  return c->quic != NULL && !rn_quic_conn_is_confirmed(c->quic);
}

/* Dials the missing connections, and waits until the server has confirmed all. */
static int dial(struct engine *e, char *why, size_t why_bytes) {
  uint64_t give_up = rn_client_now() + CONNECT_NS;
  e->lost = 0;
  e->first_loss[0] = '\0';
  for (uint32_t i = 0; i < e->o->connections; i++) {
    struct conn *c = &e->conns[i];
    if (c->quic != NULL)
      continue;
    c->dialled_ns = rn_client_now();
    int err =
        rn_client_connect_from(e->client, &e->from[i], &e->o->target, e->o->server_name, &c->quic);
    if (err != RN_OK) {
      snprintf(why, why_bytes, "connect: %s", rn_err_text(err));
      return err;
    }
    rn_quic_conn_set_user(c->quic, c);
    e->o->flows[i].quic = c->quic;
    rn_client_step(e->client, 0);
    while (i >= DIALS_AT_ONCE && is_dialling(&e->conns[i - DIALS_AT_ONCE]) &&
           rn_client_now() < give_up)
      rn_client_step(e->client, IDLE_WAIT_NS);
    if (e->lost == 0 && rn_client_now() < give_up) /* thousands of connections may take longer */
      give_up = c->dialled_ns + CONNECT_NS;
  }
  while (!all_confirmed(e) && e->lost == 0 && rn_client_now() < give_up)
    rn_client_step(e->client, IDLE_WAIT_NS);
  if (!all_confirmed(e)) {
    snprintf(why, why_bytes, "not all connections to %s came up%s%s", e->o->target_text,
             e->lost > 0 ? ": " : " within 15 s", e->first_loss);
    return RN_ERR_CLOSED;
  }
  return RN_OK;
}

/* ---- a run ---- */

/* An answer that arrives, or a call that becomes due, during a turn of the client waits for the
 * next turn: half a turn on average. This happens twice per call: when it is sent and when it is
 * answered. A random moment falls into long turns more often, hence the squares. */
static void note_turn(struct engine *e) {
  if (e->now_ns > e->looked_ns && e->now_ns >= e->part->measure_ns) {
    double ns = (double)(e->now_ns - e->looked_ns);
    e->unseen_ns2 += ns * ns;
  }
}

/* Counts at most wait_ns as idle: beyond it, the thread was waiting for its core. */
static void note_idle(struct engine *e, uint64_t began_ns, uint64_t wait_ns) {
  uint64_t took_ns = rn_client_now() - began_ns;
  if (began_ns >= e->part->measure_ns)
    e->r->client_idle_s += (double)(took_ns < wait_ns ? took_ns : wait_ns) / 1e9;
}

/* Sends the calls that are due, reads all answers, and then sleeps whatever comes. */
static void tick(struct engine *e) {
  do
    rn_client_step(e->client, 0);
  while (rn_client_behind(e->client) && rn_client_now() < e->part->end_ns);
  const uint64_t began_ns = rn_client_now();
  nanosleep(&(struct timespec){ .tv_nsec = (long)e->o->tick_ns }, NULL);
  e->looked_ns = began_ns;
  note_idle(e, began_ns, e->o->tick_ns);
}

static void one_turn(struct engine *e) {
  const uint64_t began_ns = e->now_ns;
  uint64_t wait = IDLE_WAIT_NS;
  if (e->o->stream) {
    for (uint32_t i = 0; i < e->o->connections; i++)
      stream_send(&e->conns[i]);
  } else if (e->part->rate_per_s > 0) {
    note_turn(e);
    wait = send_due(e);
    wait = wait < IDLE_WAIT_NS ? wait : IDLE_WAIT_NS;
  } else {
    top_up(e);
  }
  if (e->o->beside_bytes > 0)
    top_up_beside(e);
  if (e->o->tick_ns > 0) {
    tick(e);
    return;
  }
  /* A turn with nothing to do lasts until something comes. Only the time beyond that is the
   * client's own. */
  if (!rn_client_step(e->client, wait)) {
    e->looked_ns = began_ns + wait;
    note_idle(e, began_ns, wait);
  } else if (!rn_client_behind(e->client)) {
    e->looked_ns = began_ns;
  }
}

static int64_t waiting_calls(const struct engine *e, uint64_t at_ns) {
  return (int64_t)schedule_due(&e->schedule, at_ns) - (int64_t)e->done;
}

/* A pause of either end makes calls wait for a moment. Only a backlog that stays shows overload. */
static void note_backlog(const struct engine *e, int64_t *least) {
  const int64_t waiting = waiting_calls(e, e->now_ns);
  *least = waiting < *least ? waiting : *least;
}

static void run_load(struct engine *e) {
  struct bench_part *p = e->part;
  const uint64_t half_ns = p->measure_ns + (p->end_ns - p->measure_ns) / 2;
  const uint64_t tenth_ns = (p->end_ns - p->measure_ns) / 10;
  int64_t waiting = 0, first_backlog = INT64_MAX, last_backlog = INT64_MAX;
  double cpu = -1;
  bool second_half = false;
  for (; e->now_ns < p->end_ns && e->lost == 0; e->now_ns = rn_client_now()) {
    if (cpu < 0 && e->now_ns >= p->measure_ns) {
      cpu = bench_cpu_seconds();
      traffic_mark(&e->r->traffic, e->client);
    }
    one_turn(e);
    atomic_store_explicit(&p->calls, e->r->calls, memory_order_relaxed);
    atomic_store_explicit(&p->errors, e->r->errors, memory_order_relaxed);
    if (p->every_call && cpu >= 0 && e->now_ns < p->measure_ns + tenth_ns)
      note_backlog(e, &first_backlog);
    if (p->every_call && e->now_ns >= p->end_ns - tenth_ns)
      note_backlog(e, &last_backlog);
    if (p->every_call && !second_half && e->now_ns >= half_ns) {
      second_half = true;
      waiting = waiting_calls(e, e->now_ns);
    }
  }
  uint64_t end_ns = e->now_ns < p->end_ns ? e->now_ns : p->end_ns;
  e->r->client_cpu_s = cpu < 0 ? 0 : bench_cpu_seconds() - cpu;
  e->r->seconds = end_ns > p->measure_ns ? (double)(end_ns - p->measure_ns) / 1e9 : 0;
  if (cpu >= 0)
    traffic_mark(&e->r->traffic, e->client);
  if (p->every_call) {
    note_backlog(e, &last_backlog);
    e->r->backlog_growth = last_backlog - (first_backlog < INT64_MAX ? first_backlog : 0);
    e->r->due = schedule_due(&e->schedule, p->end_ns) - schedule_due(&e->schedule, half_ns);
    e->r->behind = waiting_calls(e, end_ns) - waiting;
  }
}

/* Waits for answers. Calls that still wait for room are not sent any more; how long they have
 * waited counts. */
static void drain(struct engine *e) {
  const struct bench_part *p = e->part;
  e->stopping = true;
  if (p->every_call) {
    (void)send_due(e); /* the last turn may have been long */
    for (uint64_t at; (at = schedule_at(&e->schedule, e->scheduled)) < p->end_ns; e->scheduled++) {
      if (measuring(e, at))
        rn_hist_add(&e->r->latency, e->now_ns > at ? e->now_ns - at : 0);
    }
  }
  for (uint32_t i = 0; i < e->o->connections; i++) {
    if (e->conns[i].stream != NULL)
      rn_rpc_client_send_end(e->conns[i].stream);
  }
  /* Where loss is judged, no call may be left for the next trial. */
  uint64_t until = rn_client_now() + DRAIN_NS + (e->o->loss_count > 0 ? e->o->timeout_ns : 0);
  while (rn_rpc_client_calls(rn_client_rpc(e->client)) > 0 && e->lost == 0 &&
         rn_client_now() < until)
    rn_client_step(e->client, IDLE_WAIT_NS);
  if (p->every_call && e->r->seconds > 0) {
    e->r->errors += rn_rpc_client_calls(rn_client_rpc(e->client));
    e->r->client_ns = e->unseen_ns2 / (e->r->seconds * 1e9) * (double)(e->r->calls + e->r->errors);
  }
}

/* Like traffic_mark, for what QUIC has declared lost. */
static void mark_losses(struct engine *e) {
  struct bench_way *tx = &e->r->traffic.way[BENCH_TX];
  uint64_t packets = 0, lost = 0;
  for (uint32_t i = 0; i < e->o->connections && e->conns[i].quic != NULL; i++) {
    const struct rn_quic_packets of = rn_quic_conn_packets(e->conns[i].quic);
    packets += of.sent;
    lost += of.declared_lost;
  }
  tx->packets = packets > tx->packets ? packets - tx->packets : 0;
  tx->lost = lost > tx->lost ? lost - tx->lost : 0;
}

static void run(void *load, struct bench_part *p) {
  struct engine *e = load;
  e->part = p;
  e->r = p->r;
  e->scheduled = e->done = 0;
  e->unseen_ns2 = 0;
  mark_losses(e);
  if (p->rate_per_s > 0)
    e->schedule =
        schedule_make(p->start_ns, p->every_call ? p->measure_ns - p->start_ns : 0, p->rate_per_s);
  while ((e->now_ns = rn_client_now()) < p->start_ns)
    rn_client_step(e->client, 0);
  for (uint32_t i = 0; i < e->o->connections; i++)
    rn_hist_add(&e->r->handshake, e->conns[i].ready_ns - e->conns[i].dialled_ns);
  e->looked_ns = e->now_ns;
  e->stopping = e->all_in_flight = false;
  run_load(e);
  drain(e);
  e->r->drain_s = fmax(0, ((double)rn_client_now() - (double)p->end_ns) / 1e9);
  mark_losses(e);
  if (e->lost == 0)
    return;
  e->r->errors++;
  if (e->r->first_error[0] == '\0')
    memcpy(e->r->first_error, e->first_loss, sizeof(e->first_loss));
  /* A search for the capacity goes on with new connections; other runs are over. */
  e->r->lost = e->o->mode == BENCH_CAPACITY &&
               dial(e, e->r->first_error, sizeof(e->r->first_error)) != RN_OK;
}

/* ---- life ---- */

static int start_work(struct engine *e, char *why, size_t why_bytes) {
  for (uint32_t i = 0; i < e->o->connections; i++) {
    struct conn *c = &e->conns[i];
    c->e = e;
    for (uint32_t k = 0; k < e->o->outstanding; k++) {
      struct call *call = &e->calls[(size_t)i * e->o->outstanding + k];
      call->c = c;
      call->next = c->idle;
      c->idle = call;
    }
    if (!e->o->stream)
      continue;
    c->sent_ns = calloc(e->o->outstanding, sizeof(*c->sent_ns));
    int err = rn_rpc_client_stream_with(rn_client_rpc(e->client), c->quic, e->o->method, e->context,
                                        e->o->timeout_ns, &stream_events, c, &c->stream);
    if (err != RN_OK) {
      snprintf(why, why_bytes, "streaming call: %s", rn_err_text(err));
      return err;
    }
  }
  return RN_OK;
}

static void idle(void *load) { rn_client_step(((struct engine *)load)->client, IDLE_WAIT_NS); }

static void count(void *load) {
  struct engine *e = load;
  census_take(e->client, e->o->flows, e->o->connections, CENSUS_NS);
}

static void close_all(void *load) {
  struct engine *e = load;
  e->stopping = true;
  rn_client_free(e->client);
  for (uint32_t i = 0; e->conns != NULL && i < e->o->connections; i++)
    free(e->conns[i].sent_ns);
  free(e->from);
  free(e->conns);
  free(e->calls);
  free(e->payload);
  free(e);
}

static int open_all(const struct bench_options *o, void **load, char *why, size_t why_bytes) {
  static const struct rn_client_events ev = { .ready = on_ready,
                                              .closed = on_closed,
                                              .streams_available = on_streams };
  /* In a search, connections that ended keep their slots for a while beside the new ones. */
  uint32_t conns = o->mode == BENCH_CAPACITY ? 2 * o->connections : o->connections;
  struct engine *e = calloc(1, sizeof(*e));
  if (e == NULL)
    return snprintf(why, why_bytes, "no memory"), RN_ERR_SYS;
  e->o = o;
  e->stopping = true;
  e->conns = calloc(o->connections, sizeof(*e->conns));
  e->calls = calloc((size_t)o->connections * o->outstanding, sizeof(*e->calls));
  e->payload = bench_payload_new(o);
  e->context = bench_context_of(o);
  if (e->conns == NULL || e->calls == NULL || e->payload == NULL) {
    snprintf(why, why_bytes, "no memory for %u connections with %u calls each", o->connections,
             o->outstanding);
    close_all(e);
    return RN_ERR_SYS;
  }
  int err = bench_client_new(o, conns, o->connections * (o->outstanding + 16), &ev, e, &e->client,
                             &e->from, why, why_bytes);
  if (err == RN_OK)
    err = dial(e, why, why_bytes);
  if (err == RN_OK)
    err = start_work(e, why, why_bytes);
  if (err == RN_OK)
    *load = e;
  else
    close_all(e);
  return err;
}

const struct bench_load bench_calls = {
  .open = open_all, .idle = idle, .run = run, .count = count, .close = close_all
};
