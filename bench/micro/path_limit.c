/* bench/micro/path_limit.c: what each stage of the whole path costs, without kernel and driver.
 *
 *   clients -> director -> workers -> attached applications, which echo
 *
 * Without workers there is no director either. The clients then call one node, which is a worker.
 *
 * Each node has lcores of the product, from their loop down to the Ethernet frames. All stages take
 * turns in one thread, so they share its cache. The director is the bottleneck: after each of its
 * bursts, the other stages answer what it has sent. Their clock is simulated, so the work is the
 * same in each run. The only system calls of a call are the doorbells of an application. */
#include "bench/micro/path/clients.h"
#include "bench/micro/path/machine.h"
#include "bench/micro/path/node.h"
#include "bench/micro/rounds.h"
#include "cluster/balance/worker_set.h"
#include "sys/clock.h"
#include "sys/log.h"
#include "util/err.h"
#include "wait/batch.h"

#include <err.h>
#include <fcntl.h>
#include <unistd.h>

#define SETTLE_NS (100 * RN_NS_PER_MS) /* for the probes of the path MTU, and delayed ACKs */
#define IDLE_NS   UINT64_C(100000)     /* a turn in which no frame was sent */
#define HANG_NS   (60 * RN_NS_PER_S)

enum { CLIENTS_HOST, FRONT_HOST, FIRST_WORKER_HOST };
enum stage { CLIENT, DIRECTOR, WORKER, APPLICATION, STAGES };
static const char *const stage_names[STAGES] = { "client", "director", "worker", "application" };

struct path {
  struct clients *clients;
  struct node *front; /* the node that the clients call: the director, or the only worker */
  struct node *workers[RN_BAL_WORKERS_MAX];
  uint32_t worker_count;
  uint64_t read_ns;          /* the last reading of the real clock */
  uint64_t spent_ns[STAGES]; /* real time */
  uint64_t turns[STAGES];
};

/* ---- turns ---- */

/* bench/guard/run counts by the names of these functions, so they must not be inlined, merged or
 * left by a tail call. */
#ifdef __clang__
#define COUNTED __attribute__((noinline)) /* clang has no noipa */
#else
#define COUNTED __attribute__((noipa))
#endif
COUNTED void client_counted(struct path *p);
COUNTED void director_counted(struct path *p, struct node_lcore *l);
COUNTED void worker_counted(struct path *p, struct node_lcore *l);
COUNTED void application_counted(struct path *p, struct node *n);
COUNTED void round_counted(struct path *p, uint64_t calls, uint64_t until_ns);

static void charge(struct path *p, enum stage stage) {
  const uint64_t before_ns = p->read_ns;
  p->read_ns = machine_real_ns();
  p->spent_ns[stage] += p->read_ns - before_ns;
}

void client_counted(struct path *p) {
  clients_turn(p->clients);
  charge(p, CLIENT);
}

void director_counted(struct path *p, struct node_lcore *l) {
  rn_lcore_step(&l->lcore);
  charge(p, DIRECTOR);
}

void worker_counted(struct path *p, struct node_lcore *l) {
  rn_lcore_step(&l->lcore);
  charge(p, WORKER);
}

void application_counted(struct path *p, struct node *n) {
  const int messages = rpcnet_app_process(n->app, 0);
  if (messages < 0)
    errx(1, "%s", rpcnet_app_error(n->app));
  n->app_has_worked = messages > 0;
  charge(p, APPLICATION);
}

/* The bench's own work since the last stage is charged to none. */
static void prepare(struct path *p, struct node_lcore *l, enum stage stage) {
  node_set_clock(l);
  p->turns[stage]++;
  p->read_ns = machine_real_ns();
}

/* The application answers after all lcores have had their turn. */
static void worker_turn(struct path *p, struct node *n) {
  uint64_t busy = 0;
  for (struct node_lcore *l = n->lcores; l < n->end; l++) {
    if (!node_is_due(l))
      continue;
    busy |= UINT64_C(1) << l->lcore.idx;
    prepare(p, l, WORKER);
    worker_counted(p, l);
  }
  if (busy == 0)
    return;
  if (n->app != NULL)
    application_counted(p, n);
  for (; busy != 0; busy &= busy - 1) {
    struct node_lcore *l = &n->lcores[__builtin_ctzll(busy)];
    if (n->app_has_worked || node_is_due(l)) {
      prepare(p, l, WORKER);
      worker_counted(p, l);
    }
    node_control(l);
  }
}

static void director_turn(struct path *p, struct node *n) {
  for (struct node_lcore *l = n->lcores; l < n->end; l++) {
    if (!node_is_due(l))
      continue;
    prepare(p, l, DIRECTOR);
    director_counted(p, l);
    node_control(l);
  }
}

static void turn(struct path *p) {
  const struct lan_host *host = p->front->host;
  const uint64_t received = host->received;
  p->read_ns = machine_real_ns();
  client_counted(p);
  if (p->front != p->workers[0])
    director_turn(p, p->front);
  for (uint32_t i = 0; i < p->worker_count; i++)
    worker_turn(p, p->workers[i]);
  const uint64_t frames = host->received - received;
  RN_ASSERT(host->port.queues > 0);
  bool idle = frames == 0 && !lan_has_frames(p->clients->host, 0);
  for (uint32_t i = 0; i < host->port.queues; i++)
    idle &= !lan_has_frames(host, i);
  machine_advance(idle ? IDLE_NS : (1 + frames / host->port.queues) * NODE_TURN_NS);
}

/* Runs until this many more calls are answered, or until a time of the real clock. */
void round_counted(struct path *p, uint64_t calls, uint64_t until_ns) {
  const uint64_t before = p->clients->answered;
  do
    turn(p);
  while (p->clients->answered - before < calls && p->read_ns < until_ns);
}

/* Runs until all clients are connected, and no call is open. */
static void finish(struct path *p) {
  struct clients *c = p->clients;
  const uint64_t hang_ns = machine_now_ns() + HANG_NS;
  c->outstanding = 0;
  while (c->ready < c->count || c->open > 0) {
    if (machine_now_ns() > hang_ns)
      errx(1, "%u of %u clients are connected, and %u calls are open", c->ready, c->count, c->open);
    turn(p);
  }
}

/* Lcores ring each other's bells by fixed numbers, which must not belong to anything else. */
static void mute_bells(uint32_t lcores) {
  const int nowhere = open("/dev/null", O_WRONLY | O_CLOEXEC);
  for (uint32_t i = 0; lcores > 1 && i < lcores; i++) {
    if (nowhere < 0 || dup2(nowhere, RN_TOPO_FD_LCORE(i)) < 0)
      err(1, "a bell");
  }
}

static struct path *path_new(struct node_plan *plan, uint32_t lcores) {
  static struct path p;
  const struct rn_addr front = lan_addr(FRONT_HOST, 0, LAN_NODE_PORT);
  mute_bells(lcores);
  lan_start(FIRST_WORKER_HOST + plan->workers, lcores);
  machine_start();
  plan->pki = pki_new(PKI_P256);
  for (; p.worker_count < plan->workers; p.worker_count++)
    p.workers[p.worker_count] = node_new_worker(FIRST_WORKER_HOST + p.worker_count, plan);
  if (plan->workers > 0)
    p.front = node_new_director(FRONT_HOST, plan);
  else
    p.front = p.workers[p.worker_count++] = node_new_worker(FRONT_HOST, plan);
  p.clients = clients_new(CLIENTS_HOST, plan->clients, &front, node_method(plan));
  finish(&p);
  for (const uint64_t end_ns = machine_now_ns() + SETTLE_NS; machine_now_ns() < end_ns;)
    turn(&p);
  return &p;
}

/* ---- loads ---- */

struct options {
  struct rounds r;
  struct node_plan plan;
  uint32_t lcores;
  double loss_percent, every_s;
  bool cue;
  struct rounds_list bytes, bursts;
};

struct load {
  uint32_t outstanding, bytes, burst;
};

struct result {
  double ns[STAGES][ROUNDS_MAX]; /* for each call */
  uint64_t calls;
  uint64_t received, sent; /* frames of the front node */
  uint64_t turns[STAGES];
  struct rn_quic_stats before, after; /* of the front node */
};

static struct rn_quic_stats quic_stats_of(const struct node *n) {
  struct rn_quic_stats sum = { 0 };
  for (const struct node_lcore *l = n->lcores; l < n->end; l++) {
    const struct rn_quic_stats *one = rn_quic_stats(l->lcore.quic);
#define RN_METRIC(name, kind, unit, help) sum.name += one->name;
#include "schema/metrics/quic.def"
#undef RN_METRIC
  }
  return sum;
}

static void measure(struct path *p, const struct options *o, struct load load, struct result *out) {
  const struct lan_host *host = p->front->host;
  /* A director makes batches only after a block of answers, and some from each worker. */
  const bool learns = p->clients->answered == 0 || o->r.calls == 0;
  const uint64_t warm_up = (uint64_t)o->plan.clients * load.outstanding * 4 +
                           (learns ? o->lcores * o->plan.workers * RN_BATCH_BLOCK * 5 / 4 : 0);
  finish(p);
  p->front->host->burst = load.burst;
  clients_call(p->clients, load.outstanding, load.bytes);
  for (const uint64_t end = p->clients->answered + warm_up; p->clients->answered < end;)
    turn(p);
  *out = (struct result){ .before = quic_stats_of(p->front) };
  machine_instrument();
  for (int r = 0; r < o->r.rounds; r++) {
    const uint64_t answered = p->clients->answered, received = host->received, sent = host->sent;
    memset(p->spent_ns, 0, sizeof(p->spent_ns));
    memset(p->turns, 0, sizeof(p->turns));
    if (o->r.calls != 0)
      round_counted(p, o->r.calls, UINT64_MAX);
    else
      round_counted(p, UINT64_MAX, machine_real_ns() + (uint64_t)(o->r.seconds * 1e9));
    const uint64_t calls = p->clients->answered - answered;
    if (calls == 0)
      errx(1, "no call was answered in a round: raise --seconds");
    for (int s = 0; s < STAGES; s++) {
      out->ns[s][r] = (double)p->spent_ns[s] / (double)calls;
      out->turns[s] += p->turns[s];
    }
    out->calls += calls;
    out->received += host->received - received;
    out->sent += host->sent - sent;
  }
  out->after = quic_stats_of(p->front);
}

/* The front node's metrics: counters for all rounds, and gauges at their end. */
static void print_quic_stats(const struct result *r) {
  enum { GAUGE, COUNTER };
  const struct {
    const char *name;
    uint64_t value;
  } all[] = {
#define RN_METRIC(name, kind, unit, help) { #name, r->after.name - (kind) * r->before.name },
#include "schema/metrics/quic.def"
#undef RN_METRIC
  };
  printf(", \"quic\": {");
  for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++)
    printf("%s\"%s\": %" PRIu64, i > 0 ? ", " : "", all[i].name, all[i].value);
  printf("}");
}

static void print_json(const struct options *o, struct load load, struct result *r, bool first) {
  printf("%s  {\"clients\": %u, \"workers\": %u, \"outstanding\": %u, \"bytes\": %u, "
         "\"burst\": %u, \"calls\": %" PRIu64,
         first ? "[\n" : ",\n", o->plan.clients, o->plan.workers, load.outstanding, load.bytes,
         load.burst, r->calls);
  for (int s = 0; s < STAGES; s++) {
    const char *name = stage_names[s];
    const double median = rounds_median(r->ns[s], o->r.rounds);
    printf(", \"%s_ns\": %.1f, \"%s_min_ns\": %.1f, \"%s_max_ns\": %.1f", name, median, name,
           r->ns[s][0], name, r->ns[s][o->r.rounds - 1]);
  }
  printf(", \"lcores\": %u, \"director_turns_per_call\": %.3f, \"worker_turns_per_call\": %.3f",
         o->lcores, (double)r->turns[DIRECTOR] / (double)r->calls,
         (double)r->turns[WORKER] / (double)r->calls);
  print_quic_stats(r);
  printf(", \"director_received_per_call\": %.2f, \"director_sent_per_call\": %.2f}",
         (double)r->received / (double)r->calls, (double)r->sent / (double)r->calls);
}

static void print_row(const struct options *o, struct load load, struct result *r, bool first) {
  if (first)
    printf("%11s %7s %5s %9s %14s %14s %14s %14s %10s %10s\n", "outstanding", "bytes", "burst",
           "calls", "client ns", "director ns", "worker ns", "application ns", "frames in",
           "frames out");
  printf("%11u %7u %5u %9" PRIu64, load.outstanding, load.bytes, load.burst, r->calls);
  for (int s = 0; s < STAGES; s++)
    printf(" %14.1f", rounds_median(r->ns[s], o->r.rounds));
  printf(" %10.2f %10.2f\n", (double)r->received / (double)r->calls,
         (double)r->sent / (double)r->calls);
}

static void measure_all(struct path *p, const struct options *o) {
  static struct result result;
  for (int i = 0; i < o->r.count * o->bytes.count * o->bursts.count; i++) {
    const struct load load = { .outstanding =
                                   o->r.outstanding[i / o->bursts.count / o->bytes.count],
                               .bytes = o->bytes.values[i / o->bursts.count % o->bytes.count],
                               .burst = o->bursts.values[i % o->bursts.count] };
    measure(p, o, load, &result);
    (o->r.json ? print_json : print_row)(o, load, &result, i == 0);
    fflush(stdout);
  }
  if (o->r.json)
    printf("\n]\n");
  fflush(stdout);
}

/* ---- the command line ---- */

static void complete(struct argp_state *state, struct options *o) {
  if (o->bytes.count == 0)
    rounds_add(state, &o->bytes, 32);
  if (o->bursts.count == 0)
    rounds_add(state, &o->bursts, RN_LINK_BURST);
  for (int i = 0; i < o->r.count; i++) {
    if (o->plan.clients * o->r.outstanding[i] > o->plan.calls)
      o->plan.calls = o->plan.clients * o->r.outstanding[i];
  }
  if (o->plan.calls > CLIENTS_CALLS_MAX)
    argp_error(state, "--clients times OUTSTANDING is at most %u", CLIENTS_CALLS_MAX);
}

static double fraction(struct argp_state *state, const char *option, const char *arg, double least,
                       double most) {
  char *end;
  const double value = strtod(arg, &end);
  if (end == arg || *end != '\0' || !(value >= least && value <= most))
    argp_error(state, "%s is a number of %g to %g: %s", option, least, most, arg);
  return value;
}

static error_t parse(int key, char *arg, struct argp_state *state) {
  struct options *o = state->input;
  switch (key) {
  case ARGP_KEY_INIT:
    state->child_inputs[0] = &o->r;
    return 0;
  case 'n':
    o->plan.clients = rounds_number(state, "--clients", arg, 1, CLIENTS_MAX);
    return 0;
  case 'w':
    o->plan.workers = rounds_number(state, "--workers", arg, 0, RN_BAL_WORKERS_MAX);
    return 0;
  case 'e':
    o->plan.builtin = true;
    return 0;
  case 'q':
    o->cue = true;
    return 0;
  case 'o':
    o->loss_percent = fraction(state, "--loss", arg, 0, 20);
    return 0;
  case 'y': /* a longer rest would come close to the idle timeout */
    o->every_s = fraction(state, "--every", arg, 0.001, 25);
    return 0;
  case 't':
    settings_put(&o->plan.settings, "%s", arg);
    return 0;
  case 'l':
    o->lcores = rounds_number(state, "--lcores", arg, 1, RN_TOPO_LCORES_MAX);
    return 0;
  case 'b':
    rounds_add(state, &o->bytes, rounds_number(state, "--bytes", arg, 0, CLIENTS_BYTES_MAX));
    return 0;
  case 'u':
    rounds_add(state, &o->bursts, rounds_number(state, "--burst", arg, 1, RN_LINK_BURST));
    return 0;
  case ARGP_KEY_NO_ARGS:
    if (o->r.count == 0)
      o->r.outstanding[o->r.count++] = 1;
    return 0;
  case ARGP_KEY_END:
    complete(state, o);
    return 0;
  default:
    return ARGP_ERR_UNKNOWN;
  }
}

int main(int argc, char **argv) {
  static const struct argp_option opts[] = {
    { "clients", 'n', "N", 0, "each with a connection and a port of its own (default 120)", 0 },
    { "workers", 'w', "N", 0,
      "behind the director, each with one application (default 10); 0: no director, and the "
      "clients call one worker",
      0 },
    { "echo", 'e', NULL, 0, "call the workers' built-in echo, without applications", 0 },
    { "loss", 'o', "PERCENT", 0, "of the frames on each link, after the handshakes (default 0)",
      0 },
    { "every", 'y', "S", 0, "each client calls only every S simulated seconds, and rests between",
      0 },
    { "set", 't', "SECTION.KEY=YAML", 0, "a key of all nodes' configuration; may be repeated", 0 },
    { "cue", 'q', NULL, 0,
      "measure all loads again for each line of input, to take turns with another program", 0 },
    { "lcores", 'l', "N", 0, "of the director and of each worker (default 1)", 0 },
    { "bytes", 'b', "N", 0, "of params and of answer (default 32); may be repeated", 0 },
    { "burst", 'u', "N", 0, "most frames in a turn of the director (default 64); may be repeated",
      0 },
    { 0 },
  };
  static const struct argp rounds_argp = { .options = rounds_options, .parser = rounds_parse };
  static const struct argp_child children[] = { { .argp = &rounds_argp }, { 0 } };
  static const struct argp argp = {
    .options = opts,
    .parser = parse,
    .args_doc = "[OUTSTANDING...]",
    .doc = "Time per call of clients, director, workers and applications, in memory. OUTSTANDING: "
           "calls that each client keeps open (default 1). Frames are per call, of the node that "
           "the clients call. The JSON also has the QUIC metrics of that node."
           "\vexample: path_limit --clients 1000 --bytes 32 --bytes 1000 --burst 4 --burst 64\n"
           "example: path_limit --clients 1000 --workers 0 --every 5 --set lcores.idle=spin",
    .children = children
  };
  static struct options o = { .plan = { .clients = 120, .workers = 10 }, .lcores = 1 };
  argp_parse(&argp, argc, argv, 0, NULL, &o);
  rn_log_init("path_limit", RN_LOG_WARN);
  struct path *p = path_new(&o.plan, o.lcores);
  lan_lose(o.loss_percent / 100);
  p->clients->every_ns = (uint64_t)(o.every_s * RN_NS_PER_S);
  if (!o.cue)
    measure_all(p, &o);
  for (int c; o.cue && (c = getchar()) != EOF;) {
    if (c == '\n')
      measure_all(p, &o);
  }
  return 0;
}
