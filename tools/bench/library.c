/* tools/bench/library.c: the load, made with librpcnet as a user's program makes it. Each thread
 * has one client. Unlike engine.c, it connects again if a connection is lost. */
#include "bench.h"
#include "schedule.h"
#include "sys/clock.h"
#include "util/err.h"

#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include <rpcnet/cluster.h>

#define CONNECT_MS   15000u
#define CALLS_LEAST  4096u /* room for a call to each worker of a cluster */
#define DRAIN_NS     UINT64_C(5000000000)
#define IDLE_WAIT_NS UINT64_C(2000000)

struct slot {
  struct caller *c;
  struct slot *next;
  uint64_t start_ns; /* open loop: when the call should have been sent */
};

struct caller {
  const struct bench_options *o;
  struct rpcnet_client *client;
  int fd; /* BENCH_LOOP; else -1 */
  uint8_t *payload;
  struct rpcnet_call_options options;
  uint64_t connect_ns; /* time until the first answer */
  /* BENCH_THREAD: guards the rest, because answers come on the library's thread. */
  pthread_mutex_t lock;
  struct bench_part *part; /* NULL: between runs */
  struct schedule schedule;
  uint64_t scheduled; /* open loop: calls that were due, and were sent or given up */
  uint32_t in_flight;
  struct slot *idle; /* not in flight, linked */
  struct slot slots[];
};

static void lock(struct caller *c) {
  if (c->o->library == BENCH_THREAD)
    pthread_mutex_lock(&c->lock);
}

static void unlock(struct caller *c) {
  if (c->o->library == BENCH_THREAD)
    pthread_mutex_unlock(&c->lock);
}

/* ---- calls ---- */

static bool is_measured(const struct bench_part *p, uint64_t at_ns) {
  return at_ns >= p->measure_ns && at_ns < p->end_ns;
}

/* Returns the time of the answer. */
static uint64_t record(struct bench_part *p, uint64_t start_ns, const struct rpcnet_answer *a) {
  const uint64_t now_ns = rn_sys_now_ns();
  struct bench_result *r = p->r;
  if (!is_measured(p, now_ns))
    return now_ns;
  if (a->status == RPCNET_ANSWER_OK) {
    rn_hist_add(&r->latency, now_ns - start_ns);
    atomic_store_explicit(&p->calls, ++r->calls, memory_order_relaxed);
    return now_ns;
  }
  if (a->status == RPCNET_ANSWER_ERROR) {
    rn_hist_add(&r->refusal, now_ns - start_ns);
    r->refused++;
  }
  r->timeouts += a->status == RPCNET_ANSWER_TIMEOUT;
  if (r->errors == 0)
    snprintf(r->first_error, sizeof(r->first_error), "%.*s", (int)a->len, (const char *)a->data);
  atomic_store_explicit(&p->errors, ++r->errors, memory_order_relaxed);
  return now_ns;
}

static bool start_call(struct caller *c, uint64_t start_ns);

static void on_done(void *user, const struct rpcnet_answer *a) {
  struct slot *s = user;
  struct caller *c = s->c;
  lock(c);
  s->next = c->idle;
  c->idle = s;
  c->in_flight--;
  if (c->part != NULL) {
    const uint64_t now_ns = record(c->part, s->start_ns, a);
    if (c->part->rate_per_s == 0 && now_ns < c->part->end_ns && a->status == RPCNET_ANSWER_OK)
      (void)start_call(c, now_ns);
  }
  unlock(c);
}

/* False if all calls are in flight. */
static bool start_call(struct caller *c, uint64_t start_ns) {
  struct slot *s = c->idle;
  if (s == NULL || rpcnet_client_start_with(c->client, c->o->method, c->payload,
                                            c->o->payload_bytes, &c->options, on_done, s) == 0)
    return false;
  s->start_ns = start_ns;
  c->idle = s->next;
  c->in_flight++;
  return true;
}

/* Returns the time of the answer. */
static uint64_t call_and_wait(struct caller *c, uint64_t start_ns) {
  struct rpcnet_answer *a = rpcnet_client_call_with(c->client, c->o->method, c->payload,
                                                    c->o->payload_bytes, &c->options);
  const uint64_t now_ns = record(c->part, start_ns, a);
  rpcnet_answer_free(a);
  return now_ns;
}

/* Open loop: makes the calls that are due, and returns when the next one is. A call is late, and is
 * not sent, if all calls are in flight when it is due. */
static uint64_t call_due(struct caller *c, uint64_t now_ns) {
  uint64_t at_ns, blocked_ns = 0;
  for (; (at_ns = schedule_at(&c->schedule, c->scheduled)) <= now_ns; c->scheduled++) {
    if (c->o->library == BENCH_BLOCKING && blocked_ns == 0)
      now_ns = blocked_ns = call_and_wait(c, at_ns);
    else if (blocked_ns != 0 || !start_call(c, at_ns))
      c->part->r->late += is_measured(c->part, at_ns);
  }
  return at_ns;
}

/* ---- a run ---- */

/* Lets answers come, for IDLE_WAIT_NS at most. Returns the time afterwards. */
static uint64_t wait_until(struct caller *c, uint64_t until_ns) {
  const uint64_t now_ns = rn_sys_now_ns(), left_ns = until_ns > now_ns ? until_ns - now_ns : 0;
  const struct timespec left = { .tv_nsec =
                                     (long)(left_ns < IDLE_WAIT_NS ? left_ns : IDLE_WAIT_NS) };
  if (ppoll(&(struct pollfd){ .fd = c->fd, .events = POLLIN }, 1, &left, NULL) > 0)
    (void)rpcnet_client_process(c->client);
  return rn_sys_now_ns();
}

/* Returns the time afterwards. */
static uint64_t one_turn(struct caller *c, uint64_t now_ns) {
  uint64_t next_ns = c->part->end_ns;
  if (c->o->library == BENCH_BLOCKING && c->part->rate_per_s == 0)
    return call_and_wait(c, now_ns);
  lock(c);
  if (c->part->rate_per_s > 0) {
    next_ns = call_due(c, now_ns);
  } else {
    while (start_call(c, now_ns)) {
    }
  }
  unlock(c);
  return wait_until(c, next_ns);
}

/* This thread's share of the process's time, which includes the threads of the library. */
static double cpu_seconds(const struct caller *c) {
  return (double)clock() / CLOCKS_PER_SEC / c->o->cores;
}

static void set_part(struct caller *c, struct bench_part *p) {
  lock(c);
  c->part = p;
  unlock(c);
}

static bool is_waiting(struct caller *c) {
  lock(c);
  const bool waiting = c->in_flight > 0;
  unlock(c);
  return waiting;
}

static void run(void *load, struct bench_part *p) {
  struct caller *c = load;
  struct bench_result *r = p->r;
  uint64_t now_ns = 0;
  c->scheduled = 0;
  if (p->rate_per_s > 0)
    c->schedule = schedule_make(p->start_ns, 0, p->rate_per_s);
  rn_hist_add(&r->handshake, c->connect_ns);
  while (now_ns < p->start_ns)
    now_ns = wait_until(c, p->start_ns);
  set_part(c, p);
  while (now_ns < p->measure_ns)
    now_ns = one_turn(c, now_ns);
  const double cpu_s = cpu_seconds(c);
  while (now_ns < p->end_ns)
    now_ns = one_turn(c, now_ns);
  r->client_cpu_s = cpu_seconds(c) - cpu_s;
  r->seconds = (double)(p->end_ns - p->measure_ns) / 1e9;
  r->client_idle_s = r->seconds > r->client_cpu_s ? r->seconds - r->client_cpu_s : 0;
  set_part(c, NULL);
  while (is_waiting(c) && now_ns < p->end_ns + DRAIN_NS)
    now_ns = wait_until(c, UINT64_MAX);
}

/* ---- life ---- */

static void idle(void *load) { (void)wait_until(load, UINT64_MAX); }

static void close_caller(void *load) {
  struct caller *c = load;
  rpcnet_client_close(c->client);
  pthread_mutex_destroy(&c->lock);
  free(c->payload);
  free(c);
}

static struct rpcnet_client *open_client(const struct bench_options *o) {
  const struct rpcnet_client_options options = {
    RPCNET_SIZE(options),
    .thread = o->library == BENCH_THREAD,
    .calls = o->outstanding > CALLS_LEAST ? o->outstanding : CALLS_LEAST,
    .spin_us = o->spin_ns >= 1000 ? (uint32_t)(o->spin_ns / 1000) : 1,
    .unverified = o->ca_file == NULL && !o->is_dev,
    .ca = o->ca_file,
    .server_name = o->server_name,
    .cert = o->cert_file,
    .key = o->key_file,
    .congestion = rn_congestion_names[o->congestion],
    .directors = RPCNET_DIRECTORS_NAMED /* the load is for the named node */
  };
  const struct rpcnet_cluster_options cluster = { RPCNET_SIZE(cluster), .strategy = o->strategy,
                                                  .tags = o->tags };
  return o->cluster ? rpcnet_cluster_open(o->target_text, &options, &cluster)
                    : rpcnet_client_open(o->target_text, &options);
}

/* The library connects with its first call. A server that has no method `health` answers too. */
static int connect_all(struct caller *c, char *why, size_t why_bytes) {
  const uint64_t began_ns = rn_sys_now_ns();
  struct rpcnet_answer *a =
      c->o->cluster ? rpcnet_cluster_call_all_workers(c->client, NULL, "health", "", 0, CONNECT_MS)
                    : rpcnet_client_call(c->client, "health", "", 0, CONNECT_MS);
  c->connect_ns = rn_sys_now_ns() - began_ns;
  int err = RN_OK;
  for (size_t i = 0; err == RN_OK && i <= a->count; i++) {
    const struct rpcnet_answer *one = i < a->count ? a->each[i] : a;
    if (one->status != RPCNET_ANSWER_OK && one->status != RPCNET_ANSWER_ERROR) {
      snprintf(why, why_bytes, "%.*s", (int)one->len, (const char *)one->data);
      err = RN_ERR_CLOSED;
    }
  }
  rpcnet_answer_free(a);
  return err;
}

static int open_caller(const struct bench_options *o, void **load, char *why, size_t why_bytes) {
  struct caller *c = calloc(1, sizeof(*c) + o->outstanding * sizeof(c->slots[0]));
  if (c == NULL || (c->payload = bench_payload_new(o)) == NULL) {
    free(c);
    return snprintf(why, why_bytes, "no memory"), RN_ERR_SYS;
  }
  c->o = o;
  const bool full = o->context == BENCH_FULL_CONTEXT;
  c->options = (struct rpcnet_call_options){
    RPCNET_SIZE(c->options), .timeout_ms = (uint32_t)((o->timeout_ns + 999999) / 1000000),
    .metadata = &bench_metadata, .metadata_count = full, .trace = full ? &bench_trace : NULL
  };
  pthread_mutex_init(&c->lock, NULL);
  for (uint32_t i = 0; i < o->outstanding; i++) {
    c->slots[i] = (struct slot){ .c = c, .next = c->idle };
    c->idle = &c->slots[i];
  }
  c->client = open_client(o);
  int err = connect_all(c, why, why_bytes);
  c->fd = o->library == BENCH_LOOP ? rpcnet_client_fd(c->client) : -1;
  if (err == RN_OK && o->library == BENCH_LOOP && c->fd < 0) {
    snprintf(why, why_bytes, "no descriptor is left for the event loop");
    err = RN_ERR_SYS;
  }
  if (err == RN_OK)
    *load = c;
  else
    close_caller(c);
  return err;
}

const struct bench_load bench_library_calls = {
  .open = open_caller, .idle = idle, .run = run, .close = close_caller
};
