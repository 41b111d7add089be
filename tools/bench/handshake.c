/* tools/bench/handshake.c: connections that are made and closed again, a fixed number at a time;
 * with --rate, at that rate. With --call, each makes one call. */
#include "bench.h"
#include "quic/inspect.h"
#include "schedule.h"
#include "util/err.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WAIT_NS      UINT64_C(2000000)
#define LINGER_SPARE 16384u /* slots of connections that are closed and not yet forgotten */
#define CONNS_MAX    65536u

struct handshake {
  struct dialler *d;
  struct rn_quic_conn *quic;                  /* NULL: to be dialled */
  uint64_t dialled_ns, ready_ns, answered_ns; /* 0: not yet */
  bool calling, failed;
  bool resumed, early; /* early: the call went as early data, and was not refused */
};

struct dialler {
  const struct bench_options *o;
  struct rn_client *client;
  struct rn_addr *from;     /* of each handshake */
  struct bench_part *part;  /* NULL: no run yet */
  struct schedule schedule; /* only with --rate */
  uint64_t dialled;         /* in this run */
  uint8_t *payload;
  bool any_confirmed;
  /* Why the server refused one of the first connections with a TLS alert, as it would refuse all
   * others; else empty. */
  char refusal[RN_QUIC_CLOSE_TEXT_BYTES];
  struct handshake all[];
};

static bool measuring(const struct dialler *d, uint64_t now_ns) {
  return d->part != NULL && now_ns >= d->part->measure_ns && now_ns < d->part->end_ns;
}

static void count_error(struct dialler *d, const char *text, bool timeout) {
  if (!measuring(d, rn_client_now()))
    return;
  struct bench_result *r = d->part->r;
  r->errors++;
  r->timeouts += timeout;
  if (r->first_error[0] == '\0')
    snprintf(r->first_error, sizeof(r->first_error), "%s", text);
}

static void on_answer(void *user, struct rn_rpc_client_call *call, const struct rn_rpc_result *r) {
  struct handshake *h = user;
  (void)call;
  h->calling = false;
  if (r->err == RN_ERR_AGAIN) { /* on_ready makes it again */
    h->early = false;
    return;
  }
  h->answered_ns = rn_client_now();
  /* on_closed counts a connection that has failed. */
  h->failed = r->err != RN_OK;
  if (h->failed && (r->err != RN_ERR_CLOSED || rn_quic_conn_is_ready(h->quic)))
    count_error(h->d, r->text, r->err == RN_ERR_TIMEOUT);
}

static int start_call(struct handshake *h) {
  const struct bench_options *o = h->d->o;
  const struct rn_quic_loan params = { .data = h->d->payload, .len = o->payload_bytes };
  const int err =
      rn_rpc_client_call_with(rn_client_rpc(h->d->client), h->quic, o->method, bench_context_of(o),
                              &params, o->timeout_ns, on_answer, h, NULL);
  h->calling = err == RN_OK;
  return err;
}

static void on_ready(void *user, struct rn_quic_conn *quic) {
  (void)user;
  struct handshake *h = rn_quic_conn_user(quic);
  h->ready_ns = rn_client_now();
  h->resumed = rn_quic_conn_is_resumed(quic);
  if (!h->d->o->call || h->calling || h->answered_ns != 0)
    return;
  const int err = start_call(h);
  h->failed = err != RN_OK;
  if (h->failed)
    count_error(h->d, rn_err_text(err), false);
}

static void on_closed(void *user, struct rn_quic_conn *quic, const struct rn_quic_close *why) {
  (void)user;
  struct handshake *h = rn_quic_conn_user(quic);
  char text[RN_QUIC_CLOSE_TEXT_BYTES];
  h->quic = NULL;
  if (why->kind == RN_QUIC_CLOSE_LOCAL && why->app)
    return;
  rn_quic_close_text(why, text, sizeof(text));
  if (!h->d->any_confirmed && h->ready_ns != 0 && rn_quic_close_is_alert(why))
    memcpy(h->d->refusal, text, sizeof(text));
  count_error(h->d, text, why->kind == RN_QUIC_CLOSE_HANDSHAKE && why->code == 0);
}

/* A client is ready before the server has read its Finished and checked its certificate. So a
 * handshake counts only when the server has confirmed it. */
static void close_if_done(struct handshake *h) {
  struct dialler *d = h->d;
  if (h->quic == NULL || !rn_quic_conn_is_ready(h->quic) || !rn_quic_conn_is_confirmed(h->quic) ||
      h->calling || rn_quic_conn_awaits_ticket(h->quic))
    return;
  const struct rn_quic_packets packets = rn_quic_conn_packets(h->quic);
  rn_quic_conn_close(h->quic, 0);
  d->any_confirmed = true;
  if (h->failed || !measuring(d, rn_client_now()))
    return;
  struct bench_result *r = d->part->r;
  r->calls++;
  r->traffic.way[BENCH_TX].packets += packets.sent;
  r->traffic.way[BENCH_TX].lost += packets.declared_lost;
  r->resumed += h->resumed;
  r->early += h->early;
  rn_hist_add(&r->latency, (d->o->call ? h->answered_ns : h->ready_ns) - h->dialled_ns);
  rn_hist_add(&r->handshake, h->ready_ns - h->dialled_ns);
}

static void dial_idle(struct dialler *d) {
  uint64_t due = UINT64_MAX;
  if (d->part->rate_per_s > 0)
    due = schedule_due(&d->schedule, rn_client_now());
  for (uint32_t i = 0; i < d->o->connections && d->dialled < due; i++) {
    struct handshake *h = &d->all[i];
    if (h->quic != NULL)
      continue;
    *h = (struct handshake){ .d = d, .dialled_ns = rn_client_now() };
    if (rn_client_connect_from(d->client, &d->from[i], &d->o->target, d->o->server_name,
                               &h->quic) != RN_OK)
      return; /* closed connections have to free their slots first */
    rn_quic_conn_set_user(h->quic, h);
    h->early = d->o->early && rn_quic_conn_go_early(h->quic) && start_call(h) == RN_OK;
    d->dialled++;
  }
}

static void run(void *load, struct bench_part *p) {
  struct dialler *d = load;
  double cpu = -1;
  d->part = p;
  d->dialled = 0;
  if (p->rate_per_s > 0)
    d->schedule = schedule_make(p->start_ns, 0, p->rate_per_s);
  for (uint64_t now; (now = rn_client_now()) < p->end_ns && d->refusal[0] == '\0';) {
    if (now >= p->start_ns)
      dial_idle(d);
    if (!rn_client_step(d->client, now >= p->start_ns ? WAIT_NS : 0) && now >= p->measure_ns)
      p->r->client_idle_s += (double)(rn_client_now() - now) / 1e9;
    for (uint32_t i = 0; i < d->o->connections; i++)
      close_if_done(&d->all[i]);
    atomic_store_explicit(&p->calls, p->r->calls, memory_order_relaxed);
    atomic_store_explicit(&p->errors, p->r->errors, memory_order_relaxed);
    if (cpu < 0 && now >= p->measure_ns) {
      cpu = bench_cpu_seconds();
      traffic_mark(&p->r->traffic, d->client);
    }
  }
  if (cpu >= 0)
    traffic_mark(&p->r->traffic, d->client);
  p->r->client_cpu_s = bench_cpu_seconds() - cpu;
  p->r->seconds = (double)(p->end_ns - p->measure_ns) / 1e9;
  p->r->lost = d->refusal[0] != '\0';
  if (p->r->lost)
    snprintf(p->r->first_error, sizeof(p->r->first_error), "%s refuses connections: %s",
             d->o->target_text, d->refusal);
}

static void idle(void *load) { rn_client_step(((struct dialler *)load)->client, WAIT_NS); }

static void close_all(void *load) {
  struct dialler *d = load;
  d->part = NULL;
  rn_client_free(d->client);
  free(d->from);
  free(d->payload);
  free(d);
}

static int open_client(const struct bench_options *o, void **load, char *why, size_t why_bytes) {
  static const struct rn_client_events ev = { .ready = on_ready, .closed = on_closed };
  uint32_t conns = o->connections + LINGER_SPARE;
  struct dialler *d = calloc(1, sizeof(*d) + o->connections * sizeof(d->all[0]));
  d->o = o;
  d->payload = bench_payload_new(o);
  int err = bench_client_new(o, conns < CONNS_MAX ? conns : CONNS_MAX, o->connections, &ev, d,
                             &d->client, &d->from, why, why_bytes);
  if (err == RN_OK)
    *load = d;
  else
    close_all(d);
  return err;
}

const struct bench_load bench_handshakes = {
  .open = open_client, .idle = idle, .run = run, .close = close_all
};
