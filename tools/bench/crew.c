/* tools/bench/crew.c */
#include "crew.h"
#include "census.h"
#include "port.h"
#include "util/err.h"

#include <errno.h>
#include <math.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <time.h>

#define NS_PER_S UINT64_C(1000000000)
/* Time before a run begins, so that every thread has seen the order. */
#define LEAD_NS UINT64_C(5000000)
/* A node reads the drops of its port only a few times a second. */
#define DROPS_LATE_NS 300000000

enum task { RUN, COUNT, END };

struct member {
  struct bench_crew *crew;
  pthread_t thread;
  struct bench_options o; /* the options, with its share of the connections */
  struct bench_part part;
  struct bench_result result;
  uint64_t dropped; /* by its queue, until the last count */
  int err;
  char why[BENCH_WHY_BYTES];
};

struct bench_crew {
  const struct bench_options *o;
  const struct bench_load *load;
  /* Threads poll this while their clients idle. A new number tells them to do `task`.
   * It is written after that and the members' parts. */
  _Atomic uint32_t order;
  enum task task;
  struct bench_flow *flows; /* of all members */
  pthread_mutex_t lock;
  pthread_cond_t done;
  uint32_t working; /* threads that have not done the order, under lock */
  uint32_t count;
  struct member members[];
};

/* ---- a thread ---- */

double bench_cpu_seconds(void) {
  struct rusage u;
  getrusage(RUSAGE_THREAD, &u);
  return (double)(u.ru_utime.tv_sec + u.ru_stime.tv_sec) +
         (double)(u.ru_utime.tv_usec + u.ru_stime.tv_usec) / 1e6;
}

static void report_done(struct bench_crew *c) {
  pthread_mutex_lock(&c->lock);
  c->working--;
  pthread_cond_signal(&c->done);
  pthread_mutex_unlock(&c->lock);
}

static void *work(void *arg) {
  struct member *m = arg;
  struct bench_crew *c = m->crew;
  void *load = NULL;
  char name[24];
  snprintf(name, sizeof(name), "bench-%u", (uint32_t)(m - c->members));
  prctl(PR_SET_NAME, name);
  prctl(PR_SET_TIMERSLACK, 1); /* otherwise each sleep until the next call ends 50 us late */
  m->err = c->load->open(&m->o, &load, m->why, sizeof(m->why));
  report_done(c);
  if (m->err != RN_OK)
    return NULL;
  for (uint32_t seen = 0, order;; seen = order) {
    while ((order = atomic_load_explicit(&c->order, memory_order_acquire)) == seen)
      c->load->idle(load);
    if (c->task == END)
      break;
    if (c->task == RUN) {
      c->load->run(load, &m->part);
    } else {
      c->load->count(load);
      m->dropped = m->o.queue != NULL ? bench_port_dropped(m->o.queue) : 0;
    }
    report_done(c);
  }
  c->load->close(load);
  return NULL;
}

/* ---- all of them ---- */

/* Waits until all threads have done the order. Shows the progress of a run meanwhile. */
static void wait_for_all(struct bench_crew *c, uint64_t start_ns) {
  uint64_t next_ns = start_ns + NS_PER_S;
  pthread_mutex_lock(&c->lock);
  while (c->working > 0) {
    const struct timespec until = { .tv_sec = (time_t)(next_ns / NS_PER_S),
                                    .tv_nsec = (long)(next_ns % NS_PER_S) };
    if (pthread_cond_timedwait(&c->done, &c->lock, &until) != ETIMEDOUT)
      continue;
    uint64_t calls = 0, errors = 0;
    for (uint32_t i = 0; i < c->count; i++) {
      calls += atomic_load_explicit(&c->members[i].part.calls, memory_order_relaxed);
      errors += atomic_load_explicit(&c->members[i].part.errors, memory_order_relaxed);
    }
    if (c->order > 0 && c->task == RUN)
      report_progress(c->o, (double)(next_ns - start_ns) / 1e9, calls, errors);
    next_ns += NS_PER_S;
  }
  pthread_mutex_unlock(&c->lock);
}

static void give_order(struct bench_crew *c, enum task task) {
  c->task = task;
  c->working = c->count;
  atomic_fetch_add_explicit(&c->order, 1, memory_order_release);
}

static uint32_t connections_of(const struct bench_options *o, uint32_t thread) {
  return o->connections / o->cores + (thread < o->connections % o->cores);
}

/* Opens a queue of the port for each thread, if a port is used. Completes the options. */
static int open_port(struct bench_options *o, struct bench_port *queues[], char *why,
                     size_t why_bytes) {
  static_assert(BENCH_QUEUES_MAX <= BENCH_LCORES_MAX, "room for the core of each");
  if (o->port == NULL) {
    o->link = (struct bench_link){ .device = "UDP sockets" };
    return RN_OK;
  }
  const int err = bench_port_open(o->port, &o->target, o->shares_port ? 1 : o->connections,
                                  o->cores, queues, why, why_bytes);
  if (err != RN_OK)
    return err;
  bench_link_of_port(queues[0], &o->link);
  for (uint32_t i = 0; i < o->cores; i++) {
    o->cpus[i] = bench_port_core(queues[i]);
    o->own_ports &= connections_of(o, i) <= bench_port_udp_ports(queues[i]);
  }
  o->pinned = o->cpus[0] >= 0;
  return RN_OK;
}

/* cpu -1: not pinned. 0 or an errno. */
static int start_thread(struct member *m, int32_t cpu) {
  pthread_attr_t attr;
  cpu_set_t set;
  pthread_attr_init(&attr);
  if (cpu >= 0) {
    CPU_ZERO(&set);
    CPU_SET((size_t)cpu, &set);
    pthread_attr_setaffinity_np(&attr, sizeof(set), &set);
  }
  const int failed = pthread_create(&m->thread, &attr, work, m);
  pthread_attr_destroy(&attr);
  return failed;
}

int bench_crew_open(struct bench_options *o, const struct bench_load *load, struct bench_crew **out,
                    char *why, size_t why_bytes) {
  struct bench_crew *c = calloc(1, sizeof(*c) + o->cores * sizeof(c->members[0]));
  struct bench_port *queues[BENCH_QUEUES_MAX] = { NULL };
  pthread_condattr_t attr;
  if (c == NULL || (c->flows = calloc(o->connections, sizeof(*c->flows))) == NULL) {
    free(c);
    return snprintf(why, why_bytes, "no memory for %u threads", o->cores), RN_ERR_SYS;
  }
  int err = open_port(o, queues, why, why_bytes);
  if (err != RN_OK) {
    free(c->flows);
    free(c);
    return err;
  }
  c->o = o;
  c->load = load;
  pthread_condattr_init(&attr);
  pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
  pthread_cond_init(&c->done, &attr);
  pthread_mutex_init(&c->lock, NULL);
  c->working = o->cores;
  for (struct bench_flow *flow = c->flows; c->count < o->cores; c->count++) {
    struct member *m = &c->members[c->count];
    m->crew = c;
    m->o = *o;
    m->o.queue = o->port != NULL ? queues[c->count] : NULL;
    m->o.connections = connections_of(o, c->count);
    m->o.flows = flow;
    for (uint32_t i = 0; i < m->o.connections; i++)
      *flow++ = (struct bench_flow){ .thread = c->count, .weight = 1 };
    int failed = start_thread(m, o->pinned ? o->cpus[c->count] : -1);
    if (failed != 0) {
      snprintf(why, why_bytes, "thread %u: %s", c->count, strerror(failed));
      err = RN_ERR_SYS;
      break;
    }
  }
  pthread_mutex_lock(&c->lock);
  c->working -= o->cores - c->count;
  pthread_mutex_unlock(&c->lock);
  wait_for_all(c, rn_client_now());
  for (uint32_t i = 0; err == RN_OK && i < c->count; i++) {
    err = c->members[i].err;
    snprintf(why, why_bytes, "%s", c->members[i].why);
  }
  if (err == RN_OK)
    *out = c;
  else
    bench_crew_close(c);
  return err;
}

static void run_all(struct bench_crew *c, const struct bench_run *run, struct bench_result *r) {
  uint64_t start_ns = rn_client_now() + LEAD_NS;
  uint64_t measure_ns = start_ns + (uint64_t)(run->warmup_s * 1e9);
  if (run->cue_ns != 0)
    measure_ns = run->cue_ns > start_ns ? run->cue_ns : start_ns;
  for (uint32_t i = 0; i < c->count; i++) {
    struct member *m = &c->members[i];
    memset(&m->result, 0, sizeof(m->result));
    m->part =
        (struct bench_part){ .start_ns = start_ns,
                             .measure_ns = measure_ns,
                             .end_ns = measure_ns + (uint64_t)(run->duration_s * 1e9),
                             .rate_per_s = run->rate_per_s * m->o.connections / c->o->connections,
                             .every_call = run->every_call,
                             .payload_bytes = run->payload_bytes,
                             .r = &m->result };
  }
  give_order(c, RUN);
  wait_for_all(c, start_ns);
  memset(r, 0, sizeof(*r));
  for (uint32_t i = 0; i < c->count; i++) {
    const struct bench_result *part = &c->members[i].result;
    bench_result_merge(r, part);
    r->seconds = part->seconds > r->seconds ? part->seconds : r->seconds;
    r->drain_s = fmax(r->drain_s, part->drain_s);
    if (part->seconds > 0)
      r->busiest_pct = fmax(r->busiest_pct, 100 * (1 - part->client_idle_s / part->seconds));
  }
}

const char *bench_crew_count(struct bench_crew *c) {
  give_order(c, COUNT);
  wait_for_all(c, rn_client_now());
  for (uint32_t i = 0; i < c->o->connections; i++) {
    if (!c->flows[i].now.valid)
      return c->flows[i].error;
  }
  return NULL;
}

static uint64_t dropped(const struct bench_crew *c) {
  uint64_t sum = 0;
  for (uint32_t i = 0; i < c->count; i++)
    sum += c->members[i].dropped;
  return sum;
}

void bench_crew_run(struct bench_crew *c, const struct bench_run *run, struct bench_result *r) {
  const uint32_t flow_count = c->o->connections;
  struct bench_traffic *t = &r->traffic;
  if (!c->o->counters || c->load->count == NULL || bench_crew_count(c) != NULL) {
    run_all(c, run, r);
    return;
  }
  const uint64_t dropped_before = dropped(c);
  for (uint32_t i = 0; i < flow_count; i++)
    c->flows[i].before = c->flows[i].now;
  if (c->o->loss_count > 0)
    census_balance(c->flows, flow_count);
  run_all(c, run, r);
  const struct bench_part *p = &c->members[0].part;
  const double ramp_s = run->every_call ? run->warmup_s : 0;
  const double loaded_s = (double)(p->end_ns - p->start_ns) / 1e9 - ramp_s / 2 + r->drain_s;
  (void)bench_crew_count(c);
  census_sum(c->flows, flow_count, loaded_s, t);
  if (t->counted && t->way[BENCH_TX].lost + t->way[BENCH_RX].lost > 0) {
    nanosleep(&(struct timespec){ .tv_nsec = DROPS_LATE_NS }, NULL);
    (void)bench_crew_count(c);
    census_sum(c->flows, flow_count, loaded_s, t);
  }
  t->client_dropped = dropped(c) - dropped_before;
}

void bench_crew_close(struct bench_crew *c) {
  if (c == NULL)
    return;
  give_order(c, END);
  for (uint32_t i = 0; i < c->count; i++)
    pthread_join(c->members[i].thread, NULL);
  pthread_cond_destroy(&c->done);
  pthread_mutex_destroy(&c->lock);
  free(c->flows);
  free(c);
}

void bench_result_merge(struct bench_result *to, const struct bench_result *from) {
  rn_hist_merge(&to->latency, &from->latency);
  rn_hist_merge(&to->refusal, &from->refusal);
  rn_hist_merge(&to->handshake, &from->handshake);
  to->calls += from->calls;
  to->errors += from->errors;
  to->timeouts += from->timeouts;
  to->refused += from->refused;
  to->resumed += from->resumed;
  to->early += from->early;
  to->beside_calls += from->beside_calls;
  to->late += from->late;
  to->due += from->due;
  to->behind += from->behind;
  to->backlog_growth += from->backlog_growth;
  for (enum bench_direction d = 0; d < BENCH_DIRECTIONS; d++) {
    to->traffic.way[d].frames += from->traffic.way[d].frames;
    to->traffic.way[d].udp_bytes += from->traffic.way[d].udp_bytes;
    to->traffic.way[d].packets += from->traffic.way[d].packets;
    to->traffic.way[d].lost += from->traffic.way[d].lost;
  }
  to->lost |= from->lost;
  to->client_ns += from->client_ns;
  to->call_ns += from->call_ns;
  to->client_cpu_s += from->client_cpu_s;
  to->client_idle_s += from->client_idle_s;
  if (to->first_error[0] == '\0')
    memcpy(to->first_error, from->first_error, sizeof(to->first_error));
}
