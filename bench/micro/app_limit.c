/* bench/micro/app_limit.c: the cost to an lcore when an application serves a call, without a
 * network.
 *
 * A client and a server in one thread exchange unary calls over memory. An application
 * (librpcnet-app, in a thread on another core) echoes them. It takes turns with the built-in echo,
 * 1 ms each, so that other work of the machine slows both alike. Then the application is ended
 * again and again while it has as many calls as it can.
 *
 *   app_limit [--seconds S] [--rounds N] [--bytes N] [--ends N] [--json] [OUTSTANDING...]
 *   app_limit --calls N OUTSTANDING    for bench/guard/run: only N calls, in lcore_counted
 *
 * default: 1 16 64 256 outstanding calls, five rounds of 1 s each, 200 ends
 *
 * "built-in ns" and "app ns" are the server's time in turns with work, per call. Latencies are the
 * client's. With one call at a time, their difference is what the way through the application adds.
 *
 * The host of a virtual machine, or another process, may take a core away from the bench. The bench
 * compares the processor time of its two threads with the clock, and leaves out each turn of 1 ms
 * in which one of them had to wait for its core. "left out" says how many. */
#include <rpcnet/app.h>

#include "bench/micro/attachment.h"
#include "bench/micro/rounds.h"
#include "bench/pair.h"
#include "dataplane/module.h"
#include "util/hist.h"

#include <pthread.h>
#include <sched.h>
#include <unistd.h>

#define BYTES_MAX 16384
/* The application reads the real clock, and bench/guard may wait long for a processor. */
#define TIMEOUT_NS UINT64_C(10800000000000)
#define SLICE_NS   UINT64_C(1000000) /* the built-in echo and the application take turns */
#define WARM_UP_NS UINT64_C(200000)
#define SETTLE_NS  UINT64_C(20000) /* calls in this time after `start` are not counted */
#define WAIT_NS    UINT64_C(25000) /* a thread waited if CPU time lags the clock by more */
#define HELD       128u            /* most calls that the application has at a time */

enum { BUILT_IN, BY_APP, WAYS };

struct sums {
  uint64_t calls, server_ns;
  struct rn_hist latency;
};

/* The start of a slice: by the clock, by this thread's CPU time, and by the CPU time of the
 * application's thread. */
struct start {
  uint64_t at_ns, cpu_ns, app_ns;
};

struct bench {
  struct pair pair;
  struct rn_topo topo;
  struct rn_modules modules;
  struct rn_control_ring control;
  struct rn_stats_lcore control_stats;
  struct rn_ring_rx from_lcore;
  struct attachment attachment;
  clockid_t app_clock;
  const char *method;
  size_t bytes;
  uint32_t outstanding, in_flight;
  bool ends; /* the application is being ended: errors are expected */
  uint64_t turn_max_ns;
  struct start start; /* of the slice */
  struct sums slice;
};

static void *zeroed(size_t bytes) { return region_new((bytes + 63) & ~(size_t)63); }

static void pin(int cpu) {
  cpu_set_t set;
  CPU_ZERO(&set);
  CPU_SET((size_t)cpu, &set);
  if (sched_setaffinity(0, sizeof(set), &set) != 0)
    fprintf(stderr,
            "app_limit: there is no core %d: figures of threads that share one say little\n", cpu);
}

/* ---- the application ---- */

static pthread_barrier_t *in_step; /* not NULL: the application and the lcore take turns */

static void echo(struct rpcnet_call *c, const void *params, size_t len) {
  rpcnet_call_reply(c, params, len);
}

static void give_up(struct rpcnet_call *c) { rpcnet_call_error(c, "cancelled"); }

static void hold(struct rpcnet_call *c, const void *params, size_t len) {
  (void)params, (void)len;
  rpcnet_call_on_cancel(c, give_up);
}

static void *run_app(void *path) {
  const struct rpcnet_app_options o = { RPCNET_SIZE(o), .spin_us = 1000000 };
  pin(1);
  struct rpcnet_app *app = rpcnet_app_open(path, &o);
  rpcnet_app_unary(app, "app.echo", echo);
  rpcnet_app_unary(app, "app.hold", hold);
  while (in_step != NULL) {
    pthread_barrier_wait(in_step);
    (void)rpcnet_app_process(app, 0);
    pthread_barrier_wait(in_step);
  }
  exit(rpcnet_app_run(app)); /* returns only after an error */
}

static void start_app(struct bench *b, char *path) {
  pthread_t thread;
  const int err = pthread_create(&thread, NULL, run_app, path);
  must(err == 0 && pthread_getcpuclockid(thread, &b->app_clock) == 0 ? RN_OK : RN_ERR_SYS,
       "thread");
}

/* ---- calls ---- */

static void call_done(void *user, struct rn_rpc_client_call *call, const struct rn_rpc_result *r);

struct sent {
  uint64_t at_ns;
  struct bench *b;
};
static struct sent sent[4096];
static uint32_t next_sent;

static void start_calls(struct bench *b) {
  static const uint8_t params[BYTES_MAX] = { 1 };
  struct rn_quic_conn *conn = b->pair.client.base.conn;
  const uint64_t started_ns = clock_ns(); /* the same for all calls of a turn */
  for (; conn != NULL && b->in_flight < b->outstanding; b->in_flight++) {
    struct sent *s = &sent[next_sent++ % 4096];
    *s = (struct sent){ started_ns, b };
    must(rn_rpc_client_call(b->pair.client.client, conn, b->method, params, b->bytes, 0, call_done,
                            s, NULL),
         "a call was refused");
  }
}

static void call_done(void *user, struct rn_rpc_client_call *call, const struct rn_rpc_result *r) {
  const struct sent *s = user;
  struct bench *b = s->b;
  (void)call;
  if (b->ends ? r->err == RN_OK : r->err != RN_OK || r->len != b->bytes)
    errx(1, "a call ended with \"%s\"", r->text);
  b->slice.calls++;
  b->in_flight--;
  if (s->at_ns >= b->start.at_ns + SETTLE_NS)
    rn_hist_add(&b->slice.latency, clock_ns() - s->at_ns);
}

/* ---- turns ---- */

static void client_turn(struct bench *b) {
  const uint64_t now = clock_ns();
  wire_receive(&b->pair.to_client, b->pair.client.base.q, now);
  start_calls(b);
  wire_send(&b->pair.to_server, b->pair.client.base.q, now);
}

static void server_turn(struct bench *b) {
  const uint64_t now = clock_ns();
  size_t work = wire_receive(&b->pair.to_server, b->pair.server.base.q, now);
  work += rn_modules_turn(&b->modules);
  work += wire_send(&b->pair.to_client, b->pair.server.base.q, now);
  if (work == 0)
    return;
  const uint64_t took_ns = clock_ns() - now;
  b->slice.server_ns += took_ns;
  b->turn_max_ns = took_ns > b->turn_max_ns ? took_ns : b->turn_max_ns;
}

static void turns(struct bench *b, uint64_t for_ns) {
  const uint64_t end = clock_ns() + for_ns;
  while (clock_ns() < end) {
    client_turn(b);
    /* Repeat the server's turn while the client has nothing to do. A client on another machine
     * would not take time from the server either. */
    do
      server_turn(b);
    while (b->pair.to_client.count == 0 && b->in_flight == b->outstanding && clock_ns() < end);
  }
}

/* ---- the node's side of an attachment, as rpcnet-control does it ---- */

static void tell_lcore(void *modules, const struct rn_msg *m) {
  must(rn_modules_message(modules, m), "the application");
}

/* Reads the lcore's messages to control. True once the lcore has closed the attachment. */
static bool is_closed(struct bench *b) {
  static struct rn_msg m;
  bool closed = false;
  while (rn_msg_pop(&b->from_lcore, RN_MSG_TO_CONTROL, &m) == RN_OK)
    closed |= m.type == RN_MSG_APP_CLOSED;
  rn_ring_release(&b->from_lcore);
  return closed;
}

/* ---- setup ---- */

static const struct rn_module *const module_list[] = { &rn_module_apps, NULL };

/* Sets up the module as on an lcore. */
static void start_module(struct bench *b) {
  const struct rn_ring_size ring = { .slot_count = 256, .bytes_cap = 1u << 16 };
  void *mem = zeroed(rn_ring_footprint(&ring)), *shared[RN_MODULES_MAX];
  char why[64];
  b->topo = (struct rn_topo){
    .lcore_count = 1,
    .config = { .limits = { .calls = 4096, .connections = 64, .request_buffer = 64u << 20 },
                .rpc.request_timeout_ns = TIMEOUT_NS,
                .apps = { .grace_ns = 1000000000, .stall_ns = 1000000000, .waiting = 4096 } }
  };
  must(rn_ring_format(mem, &ring, rn_msg_schema(), 1), "ring");
  b->control =
      (struct rn_control_ring){ .slot_count = 256, .bell_fd = -1, .stats = &b->control_stats };
  must(rn_ring_tx_attach(&b->control.tx, mem, &ring, rn_msg_schema()), "ring");
  must(rn_ring_rx_attach(&b->from_lcore, mem, &ring, rn_msg_schema()), "ring");
  const struct rn_module_env env = { .topo = &b->topo,
                                     .quic = b->pair.server.base.q,
                                     .rpc = b->pair.server.server,
                                     .control = &b->control };
  must(rn_modules_share(module_list, &b->topo, zeroed, shared), "module");
  b->attachment = (struct attachment){
    .maps = shared[0], .calls = HELD, .tell = tell_lcore, .ctx = &b->modules
  };
  attachment_listen(&b->attachment);
  must(rn_modules_init(&b->modules, module_list, &env, zeroed, shared, why, sizeof(why)), "module");
}

/* ---- time without a core ---- */

/* Reads the clock last, so that this function's own time does not count. */
static void start(struct bench *b) {
  b->start.app_ns = ns_of(b->app_clock);
  b->start.cpu_ns = ns_of(CLOCK_THREAD_CPUTIME_ID);
  b->start.at_ns = clock_ns();
}

/* Whether this thread, or the application's if app_too, had to wait for its core since start. */
static bool waited(const struct bench *b, bool app_too) {
  const uint64_t ns = clock_ns() - b->start.at_ns;
  return ns_of(CLOCK_THREAD_CPUTIME_ID) - b->start.cpu_ns + WAIT_NS < ns ||
         (app_too && ns_of(b->app_clock) - b->start.app_ns + WAIT_NS < ns);
}

/* ---- counted calls ---- */

static void lcore_turn(struct bench *b, uint64_t now_ns) {
  (void)wire_receive(&b->pair.to_server, b->pair.server.base.q, now_ns);
  (void)rn_modules_turn(&b->modules);
  (void)wire_send(&b->pair.to_client, b->pair.server.base.q, now_ns);
}

void lcore_counted(struct bench *b, uint64_t now_ns);
__attribute__((noinline, used)) void lcore_counted(struct bench *b, uint64_t now_ns) {
  lcore_turn(b, now_ns);
  __asm__ volatile("" ::: "memory"); /* no tail call, which valgrind would not follow */
}

/* The clock is a counter, and the lcore waits for the application. So the work of a call does not
 * depend on the speed of the machine. */
static void run_counted(struct bench *b, uint32_t calls, uint32_t at_a_time) {
  const uint32_t warm_up = 16 * at_a_time;
  uint64_t now_ns = rn_quic_now(b->pair.client.base.q) + SLICE_NS;
  b->method = "app.echo";
  while (b->pair.client.base.conn == NULL || b->pair.server.base.conn == NULL) {
    now_ns += SLICE_NS;
    (void)wire_send(&b->pair.to_server, b->pair.client.base.q, now_ns);
    lcore_turn(b, now_ns);
    (void)wire_receive(&b->pair.to_client, b->pair.client.base.q, now_ns);
  }
  b->outstanding = at_a_time;
  for (uint32_t made = at_a_time; made <= warm_up + calls; made += at_a_time) {
    const bool counts = made > warm_up;
    start_calls(b);
    while (b->in_flight > 0) {
      now_ns += 20000;
      (void)wire_send(&b->pair.to_server, b->pair.client.base.q, now_ns);
      (counts ? lcore_counted : lcore_turn)(b, now_ns);
      (void)wire_receive(&b->pair.to_client, b->pair.client.base.q, now_ns);
      pthread_barrier_wait(in_step);
      pthread_barrier_wait(in_step);
    }
  }
}

/* ---- runs ---- */

struct figure {
  double lcore_ns, p50_ns, p99_ns;
};

struct options {
  struct rounds r;
  int ends;
  uint32_t calls;
  size_t bytes;
};

/* Adds what one slice counted to *sum. False: the slice is left out. */
static bool run_slice(struct bench *b, int way, struct sums *sum) {
  b->method = way == BUILT_IN ? "echo" : "app.echo";
  memset(&b->slice, 0, sizeof(b->slice)); /* before the warm-up: this evicts the cache */
  b->start.at_ns = UINT64_MAX - SETTLE_NS;
  turns(b, WARM_UP_NS);
  b->slice.calls = b->slice.server_ns = 0;
  start(b);
  turns(b, SLICE_NS);
  if (waited(b, true))
    return false;
  sum->calls += b->slice.calls;
  sum->server_ns += b->slice.server_ns;
  rn_hist_merge(&sum->latency, &b->slice.latency);
  return true;
}

/* One round. Returns how many slices were left out. */
static int run_round(struct bench *b, double seconds, struct figure out[WAYS]) {
  static struct sums sums[WAYS];
  int left_out = 0;
  memset(sums, 0, sizeof(sums));
  for (uint64_t ns = 0; ns < (uint64_t)(seconds * 1e9); ns += SLICE_NS) {
    for (int way = 0; way < WAYS; way++)
      left_out += !run_slice(b, way, &sums[way]);
  }
  for (int way = 0; way < WAYS; way++) {
    const struct sums *s = &sums[way];
    if (s->calls == 0)
      errx(1, "other work had one of the two cores all the time");
    out[way] = (struct figure){ (double)s->server_ns / (double)s->calls,
                                (double)rn_hist_quantile(&s->latency, 0.5),
                                (double)rn_hist_quantile(&s->latency, 0.99) };
  }
  return left_out;
}

static double median(const struct figure (*f)[WAYS], int n, int way, size_t off) {
  double v[ROUNDS_MAX];
  for (int i = 0; i < n; i++)
    memcpy(&v[i], (const char *)&f[i][way] + off, sizeof(v[i]));
  return rounds_median(v, n);
}

/* Prints the medians of the rounds. */
static void run(struct bench *b, const struct options *o, uint32_t outstanding, bool last) {
  struct figure all[ROUNDS_MAX][WAYS], m[WAYS];
  int left_out = 0;
  b->outstanding = outstanding;
  for (int r = 0; r < o->r.rounds; r++)
    left_out += run_round(b, o->r.seconds, all[r]);
  for (int way = 0; way < WAYS; way++)
    m[way] = (struct figure){ median(all, o->r.rounds, way, offsetof(struct figure, lcore_ns)),
                              median(all, o->r.rounds, way, offsetof(struct figure, p50_ns)),
                              median(all, o->r.rounds, way, offsetof(struct figure, p99_ns)) };
  const struct figure *x = &m[BUILT_IN], *y = &m[BY_APP];
  const double slices = WAYS * o->r.rounds * o->r.seconds * 1e9 / (double)SLICE_NS;
  printf(
      o->r.json
          ? "  {\"outstanding\": %u, \"builtin_ns\": %.1f, \"app_ns\": %.1f, \"share_pct\": %.1f, "
            "\"builtin_p50_ns\": %.0f, \"added_p50_ns\": %.0f, \"builtin_p99_ns\": %.0f, "
            "\"added_p99_ns\": %.0f, \"left_out_pct\": %.1f}%s\n"
          : "%11u %12.1f %8.1f %11.1f%% %13.0f %10.0f %13.0f %10.0f %8.1f%%%s\n",
      outstanding, x->lcore_ns, y->lcore_ns, 100 * x->lcore_ns / y->lcore_ns, x->p50_ns,
      y->p50_ns - x->p50_ns, x->p99_ns, y->p99_ns - x->p99_ns, 100 * left_out / slices,
      o->r.json && !last ? "," : "");
  fflush(stdout);
}

/* Ends the application while it has HELD calls. turn_ns: the lcore's longest turn until all calls
 * have their error. all_ns: the time until then. False: this measurement is left out. */
static bool end_once(struct bench *b, struct rn_hist *turn_ns, struct rn_hist *all_ns) {
  const struct rn_msg close_app = { .type = RN_MSG_APP_CLOSE,
                                    .app_close = { .generation = b->attachment.generation } };
  const struct rn_attach_map unmap = { .type = RN_ATTACH_UNMAP,
                                       .generation = b->attachment.generation };
  struct rn_attach_map answer;
  b->method = "app.hold";
  b->outstanding = HELD;
  turns(b, 1000000);
  b->outstanding = 0;
  b->ends = true;
  b->turn_max_ns = 0;
  close(b->attachment.app);
  start(b);
  must(rn_modules_message(&b->modules, &close_app), "the end");
  while (b->in_flight > 0) {
    server_turn(b);
    client_turn(b);
  }
  const uint64_t took_ns = clock_ns() - b->start.at_ns;
  const bool counts = !waited(b, false);
  if (counts) {
    rn_hist_add(all_ns, took_ns);
    rn_hist_add(turn_ns, b->turn_max_ns);
  }
  while (!is_closed(b))
    server_turn(b);
  (void)rn_app_maps_handle(b->attachment.maps, &unmap, NULL, 0, &answer);
  must(answer.status, "the application's memory");
  b->ends = false;
  attachment_accept(&b->attachment, 2); /* the library attaches again by itself */
  return counts;
}

static void run_ends(struct bench *b, const struct options *o) {
  struct rn_hist *turn_ns = zeroed(sizeof(*turn_ns)), *all_ns = zeroed(sizeof(*all_ns));
  int left_out = 0;
  for (int i = 0; i < o->ends; i++)
    left_out += !end_once(b, turn_ns, all_ns);
  const double turn_us[] = { (double)rn_hist_quantile(turn_ns, 0.5) / 1e3,
                             (double)rn_hist_quantile(turn_ns, 0.99) / 1e3,
                             (double)turn_ns->max / 1e3 };
  const double all_us[] = { (double)rn_hist_quantile(all_ns, 0.5) / 1e3,
                            (double)rn_hist_quantile(all_ns, 0.99) / 1e3 };
  printf(o->r.json
             ? " \"ends\": {\"calls\": %u, \"times\": %d, \"turn_p50_us\": %.1f, \"turn_p99_us\": "
               "%.1f, \"turn_max_us\": %.1f, \"last_p50_us\": %.1f, \"last_p99_us\": %.1f, "
               "\"left_out\": %d}}\n"
             : "application gone with %u calls, %d times: longest turn p50 %.1f us, p99 %.1f, max "
               "%.1f; last call answered after p50 %.1f us, p99 %.1f; left out: %d times\n",
         HELD, o->ends, turn_us[0], turn_us[1], turn_us[2], all_us[0], all_us[1], left_out);
}

static error_t parse(int key, char *arg, struct argp_state *state) {
  struct options *o = state->input;
  switch (key) {
  case ARGP_KEY_INIT:
    state->child_inputs[0] = &o->r;
    return 0;
  case 'b':
    o->bytes = (size_t)atoi(arg);
    break;
  case 'n':
    o->calls = (uint32_t)atoi(arg);
    break;
  case 'e':
    o->ends = atoi(arg);
    break;
  default:
    return ARGP_ERR_UNKNOWN;
  }
  if (o->bytes > BYTES_MAX || o->ends < 1)
    argp_error(state, "--bytes is at most %d, --ends at least 1", BYTES_MAX);
  return 0;
}

int main(int argc, char **argv) {
  static const struct argp_option opts[] = {
    { "bytes", 'b', "N", 0, "params of a call (default 32)", 0 },
    { "ends", 'e', "N", 0, "how often the application ends (default 200)", 0 },
    { "calls", 'n', "N", 0, "measures nothing, and makes N calls for bench/guard/run", 0 },
    { 0 },
  };
  static const struct argp rounds_argp = { .options = rounds_options + 1, .parser = rounds_parse };
  static const struct argp_child children[] = { { &rounds_argp, 0, NULL, 0 }, { 0 } };
  static const struct argp argp = { opts,
                                    parse,
                                    "[OUTSTANDING...]",
                                    "An lcore's time per call through an attached application, in "
                                    "memory, beside the built-in echo.",
                                    children,
                                    NULL,
                                    NULL };
  struct options o = { .bytes = 32, .ends = 200 };
  argp_parse(&argp, argc, argv, 0, NULL, &o);
  pin(0);
  struct pki *pki = pki_new(PKI_P256); /* freed by the exit of the process */
  struct bench *b = zeroed(sizeof(*b));
  char *const path = b->attachment.path;
  b->bytes = o.bytes;
  pair_prepare(&b->pair, pki);
  b->pair.server.server_config.request_timeout_ns = TIMEOUT_NS;
  pair_start(&b->pair, pki);
  start_module(b);
  static pthread_barrier_t both;
  if (o.calls > 0 && pthread_barrier_init(&both, NULL, 2) == 0)
    in_step = &both;
  start_app(b, path);
  attachment_accept(&b->attachment, 2);
  must(pair_connect(&b->pair, clock_ns()), "dial");
  if (o.calls > 0) {
    run_counted(b, o.calls, o.r.outstanding[0]);
    return unlink(path);
  }
  if (o.r.json)
    printf("{\"calls\": [\n");
  else
    printf("%11s %12s %8s %12s %13s %10s %13s %10s %9s\n", "outstanding", "built-in ns", "app ns",
           "built-in/app", "built-in p50", "app adds", "built-in p99", "app adds", "left out");
  for (int i = 0; i < o.r.count; i++)
    run(b, &o, o.r.outstanding[i], i + 1 == o.r.count);
  if (o.r.json)
    printf(" ],\n");
  /* The library logs each loss of its node. */
  if (freopen("/dev/null", "w", stderr) != NULL)
    run_ends(b, &o);
  unlink(path);
  return 0;
}
