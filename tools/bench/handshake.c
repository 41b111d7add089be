/* tools/bench/handshake.c: connections that are made and closed again, a fixed number at a time;
 * with --rate, at that rate. */
#include "bench.h"
#include "schedule.h"
#include "util/err.h"

#include <stdio.h>
#include <stdlib.h>

#define WAIT_NS      UINT64_C(2000000)
#define LINGER_SPARE 16384u /* slots of connections that are closed and not yet forgotten */
#define CONNS_MAX    65536u

struct handshake {
  struct dialler *d;
  struct rn_quic_conn *quic; /* NULL: to be dialled */
  uint64_t dialled_ns;
};

struct dialler {
  const struct bench_options *o;
  struct rn_client *client;
  struct bench_part *part;  /* NULL: no run yet */
  struct schedule schedule; /* only with --rate */
  uint64_t dialled;         /* in this run */
  /* The first connection stays open until the server has confirmed it: a client is ready before the
   * server has checked its certificate. */
  struct rn_quic_conn *first;
  bool tried;
  /* Why the server refused the first connection with a TLS alert, as it would refuse all others;
   * else empty. */
  char refusal[RN_QUIC_CLOSE_TEXT_BYTES];
  struct handshake all[];
};

static bool measuring(const struct dialler *d, uint64_t now_ns) {
  return d->part != NULL && now_ns >= d->part->measure_ns && now_ns < d->part->end_ns;
}

static void on_ready(void *user, struct rn_quic_conn *quic) {
  (void)user;
  struct handshake *h = rn_quic_conn_user(quic);
  uint64_t now = rn_client_now();
  if (measuring(h->d, now)) {
    struct bench_result *r = h->d->part->r;
    r->calls++;
    rn_hist_add(&r->latency, now - h->dialled_ns);
    rn_hist_add(&r->handshake, now - h->dialled_ns);
  }
  if (h->d->tried)
    rn_quic_conn_close(quic, 0);
  else
    h->d->first = quic;
  h->d->tried = true;
}

static void on_closed(void *user, struct rn_quic_conn *quic, const struct rn_quic_close *why) {
  (void)user;
  struct handshake *h = rn_quic_conn_user(quic);
  struct dialler *d = h->d;
  h->quic = NULL;
  if (quic == d->first) {
    d->first = NULL;
    if (rn_quic_close_is_alert(why))
      rn_quic_close_text(why, d->refusal, sizeof(d->refusal));
  }
  if ((why->kind == RN_QUIC_CLOSE_LOCAL && why->app) || !measuring(d, rn_client_now()))
    return;
  struct bench_result *r = d->part->r;
  r->errors++;
  r->timeouts += why->kind == RN_QUIC_CLOSE_HANDSHAKE && why->code == 0;
  if (r->first_error[0] == '\0')
    rn_quic_close_text(why, r->first_error, sizeof(r->first_error));
}

static void dial_idle(struct dialler *d) {
  uint64_t due = UINT64_MAX;
  if (d->part->rate_per_s > 0)
    due = schedule_due(&d->schedule, rn_client_now());
  for (uint32_t i = 0; i < d->o->connections && d->dialled < due; i++) {
    struct handshake *h = &d->all[i];
    if (h->quic != NULL)
      continue;
    h->dialled_ns = rn_client_now();
    if (rn_client_connect(d->client, &d->o->target, d->o->server_name, &h->quic) != RN_OK)
      return; /* closed connections have to free their slots first */
    rn_quic_conn_set_user(h->quic, h);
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
    if (d->first != NULL && rn_quic_conn_is_confirmed(d->first)) {
      rn_quic_conn_close(d->first, 0);
      d->first = NULL;
    }
    atomic_store_explicit(&p->calls, p->r->calls, memory_order_relaxed);
    atomic_store_explicit(&p->errors, p->r->errors, memory_order_relaxed);
    if (cpu < 0 && now >= p->measure_ns)
      cpu = bench_cpu_seconds();
  }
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
  free(d);
}

static int open_client(const struct bench_options *o, void **load, char *why, size_t why_bytes) {
  static const struct rn_client_events ev = { .ready = on_ready, .closed = on_closed };
  uint32_t conns = o->connections + LINGER_SPARE;
  struct dialler *d = calloc(1, sizeof(*d) + o->connections * sizeof(d->all[0]));
  d->o = o;
  for (uint32_t i = 0; i < o->connections; i++)
    d->all[i].d = d;
  int err = bench_client_new(o, conns < CONNS_MAX ? conns : CONNS_MAX, 16, &ev, d, &d->client, why,
                             why_bytes);
  if (err == RN_OK)
    *load = d;
  else
    close_all(d);
  return err;
}

const struct bench_load bench_handshakes = {
  .open = open_client, .idle = idle, .run = run, .close = close_all
};
