/* tools/bench/main.c: the options of rpcnet-bench. */
#include "capacity.h"
#include "crew.h"
#include "line_rate.h"
#include "options.h"
#include "port.h"
#include "sys/dev.h"
#include "sys/resolve.h"
#include "util/err.h"

#include <argp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>

#define SPARE_FILES 16u /* for each thread, besides the sockets of connections */
#define CUE_MAX_S   3600

const char *argp_program_version = "rpcnet-bench " RN_VERSION;

enum {
  OPT_CA = 256,
  OPT_CERT,
  OPT_KEY,
  OPT_NAME,
  OPT_WARMUP,
  OPT_TIMEOUT,
  OPT_JSON,
  OPT_STREAM,
  OPT_PORT,
  OPT_SPIN,
  OPT_TICK,
  OPT_BURST,
  OPT_CORES,
  OPT_P99,
  OPT_TIME,
  OPT_LIBRARY,
  OPT_CLUSTER,
  OPT_STRATEGY,
  OPT_TAGS,
  OPT_RESUME,
  OPT_CALL,
  OPT_EARLY,
  OPT_SHARED_PORT,
  OPT_MTU,
  OPT_BESIDE,
  OPT_CONTEXT,
  OPT_CONGESTION,
  OPT_CUE,
  OPT_CONFIG,
  OPT_COUNTERS,
  OPT_LINK_SPEED,
  OPT_LOSS,
  OPT_CONFIRM,
  OPT_WIDTH,
  OPT_REPORT
};

static const struct argp_option options[] = {
  { "connections", 'c', "N", 0,
    "connections over all cores (default 1 for each; 64 with --loss). Each has a UDP port of its "
    "own; a DPDK port has 64 of them",
    0 },
  { "shared-port", OPT_SHARED_PORT, NULL, 0,
    "the connections of a thread share one UDP port, which costs both ends less than real clients "
    "do",
    0 },
  { "cores", OPT_CORES, "N", 0, "threads, each with its own connections (default 1)", 0 },
  { "outstanding", 'o', "N", 0,
    "calls in flight on each connection; with --stream, items sent ahead of the answers "
    "(throughput 64, latency 1, load and "
    "capacity 1024, with --loss 256)",
    0 },
  { "payload", 'p', "BYTES", 0,
    "size of the params (default 32); with --loss, a list such as 32,1000,65536", 0 },
  { "beside", OPT_BESIDE, "BYTES", 0,
    "each connection also keeps 4 calls of this size in flight, which count in neither rate nor "
    "latency",
    0 },
  { "context", OPT_CONTEXT, "KIND", 0,
    "use the protocol rpcnet/1 if the server has it. KIND: empty, or full for a deadline, a trace "
    "and 100 bytes of metadata in each call. Default: the protocol of the Rust crate; but "
    "--library always sends its deadline",
    0 },
  { "congestion", OPT_CONGESTION, "NAME", 0,
    "congestion controller for what the client sends: " RN_CONGESTION_NAMES " (default cubic)", 0 },
  { "duration", 'd', "SECONDS", 0,
    "measured time (default 10). With capacity it is the time of one trial (default 0.1, or up to "
    "1 to fit 1,000 calls; 1 with --loss)",
    0 },
  { "warmup", OPT_WARMUP, "SECONDS", 0,
    "warm-up before the measured time (default 1; capacity 0.05, with --loss 0.2)", 0 },
  { "cue", OPT_CUE, NULL, 0,
    "for scripts that start several clients together: print \"connected\", read a Unix time in "
    "seconds from standard input, and warm up until then",
    0 },
  { "method", 'm', "NAME", 0, "method to call (default echo; with --stream echo_stream)", 0 },
  { "rate", 'r', "PER_SECOND", 0,
    "open loop: calls offered per second, whose latency counts from the intended time; with "
    "handshake, new connections per second",
    0 },
  { "p99", OPT_P99, "MS", 0,
    "capacity: highest p99 of the latency that is allowed (default 1; none with --loss)", 0 },
  { "time", OPT_TIME, "SECONDS", 0,
    "capacity: time limit of the search (default 20; none with --loss)", 0 },
  { "loss", OPT_LOSS, "PERCENT,...", 0,
    "capacity: find the highest rate at which at most this share of the packets is lost. 0,0.5 "
    "gives NDR and PDR, and is the default with --confirm, --width, --report or several payloads",
    0 },
  { "confirm", OPT_CONFIRM, "SECONDS", 0,
    "--loss: length of the trial that a result must pass (default 60)", 0 },
  { "width", OPT_WIDTH, "PERCENT", 0,
    "--loss: greatest distance between a result and a rate that failed (default 0.5)", 0 },
  { "report", OPT_REPORT, "NAME", 0,
    "--loss: also write the table to NAME.txt, JSON to NAME.json, and a plot to NAME.svg", 0 },
  { "link-speed", OPT_LINK_SPEED, "RATE", 0,
    "bits a second of the link, such as 100M or 25G (default: that of the slower card)", 0 },
  { "counters", OPT_COUNTERS, NULL, 0,
    "ask the node for its counters, to report the loss in both directions and the load of its "
    "lcores. On with --port, --config, --link-speed and --loss",
    0 },
  { "config", OPT_CONFIG, "FILE", 0,
    "like --port, from the sections port, lcores and memory of a node's configuration: with "
    "routes, VLAN, bond, and a thread for each lcore on its core",
    0 },
  { "stream", OPT_STREAM, NULL, 0, "one streaming call per connection; items are counted", 0 },
  { "timeout", OPT_TIMEOUT, "SECONDS", 0, "how long a call may take, or the next item (default 30)",
    0 },
  { "spin", OPT_SPIN, "US", 0, "busy-poll for answers this long before sleeping (default 50)", 0 },
  { "tick", OPT_TICK, "US", 0,
    "load, capacity: sleep this long after each burst of calls and answers, so that other programs "
    "on the core can run. The latency includes the sleep (default 0)",
    0 },
  { "burst", OPT_BURST, "N", 0,
    "load: this many calls are due at the same moment, and the connections take them in turn "
    "(default 1)",
    0 },
  { "ca", OPT_CA, "FILE", 0,
    "verify the server with this PEM certificate (default: only your own rpcnetd --dev is "
    "verified)",
    0 },
  { "cert", OPT_CERT, "FILE", 0,
    "present this PEM certificate to a server that asks for one (tls.ca); needs --key", 0 },
  { "key", OPT_KEY, "FILE", 0, "private key of --cert, PEM", 0 },
  { "server-name", OPT_NAME, "NAME", 0,
    "name the certificate must carry (default: HOST; for an address, localhost)", 0 },
  { "port", OPT_PORT, "DRIVER:DEVICE[,ADDRESS/BITS]", 0,
    "over a DPDK port instead of a UDP socket: af_packet:eth0, af_xdp:eth0, or with an address of "
    "its own nic:ens1f0,192.0.2.9/24 or "
    "vhost_user:/run/vhost/a.sock,192.0.2.9/24, which is the frontend of a node's backend",
    0 },
  { "mtu", OPT_MTU, "BYTES", 0, "MTU of --port (default: that of its interface, or 1500)", 0 },
  { "library", OPT_LIBRARY, "WAY", 0,
    "throughput, latency, load: call with librpcnet, as a program does. WAY: blocking (one call at "
    "a time), loop (an event loop, which never spins) or thread. There is one client for each of "
    "--cores, and it connects again by itself. The time to its first answer counts as handshake. "
    "WAY none is the bench's own client: it makes more calls per core, and keeps a schedule more "
    "exactly. Default: blocking for latency, if the other options allow it; else none",
    0 },
  { "cluster", OPT_CLUSTER, NULL, 0,
    "HOST:PORT names a director, or several with commas; calls go straight to the workers. Uses "
    "--library, by default loop",
    0 },
  { "strategy", OPT_STRATEGY, "NAME", 0,
    "--cluster: how a worker is chosen, as in a director's routes (default least_connections)", 0 },
  { "tags", OPT_TAGS, "KEY=VALUE,...", 0, "--cluster: only workers with all of these tags", 0 },
  { "resume", OPT_RESUME, NULL, 0, "handshake: resume the TLS session of an earlier connection",
    0 },
  { "call", OPT_CALL, NULL, 0,
    "handshake: each connection makes one call; latency counts until its answer", 0 },
  { "early", OPT_EARLY, NULL, 0,
    "handshake: --resume and --call, with the call in the first packets (0-RTT)", 0 },
  { "json", OPT_JSON, NULL, 0, "print one JSON object", 0 },
  { "quiet", 'q', NULL, 0, "no progress", 0 },
  { 0 },
};

static const char doc[] =
    "Puts load on an rpcnet server.\vthroughput  as many calls as possible; each connection keeps "
    "--outstanding in flight\n"
    "latency     one call at a time\n"
    "load        calls on a schedule (--rate)\n"
    "handshake   --connections at a time are made and closed again, at most --rate a second\n"
    "capacity    the highest load that two short trials sustained with no failed\n"
    "            call, and with p99 below --p99; ends within --time.\n"
    "            With --loss: the highest load within a packet loss (NDR, PDR)\n\n"
    "Example: rpcnet-bench throughput 172.28.80.10:8080 --connections 4 --outstanding 64 "
    "--duration 10";

static enum bench_library library_of(const char *arg, struct argp_state *state) {
  for (int i = 0; i < BENCH_LIBRARY_COUNT; i++) {
    if (strcmp(arg, bench_library_names[i]) == 0)
      return (enum bench_library)i;
  }
  argp_error(state, "--library: \"%s\" is not one of blocking, loop, thread, none", arg);
  return BENCH_NO_LIBRARY;
}

/* Latency is measured as a program sees it. Throughput and load look for the server's limits, so
 * they get the client that costs least. */
static enum bench_library default_library(const struct bench_options *o) {
  if (o->cluster)
    return BENCH_LOOP;
  const bool can_block = !o->stream && o->beside_bytes == 0 && !o->counters &&
                         o->connections <= o->cores && o->outstanding <= 1;
  return o->mode == BENCH_LATENCY && can_block ? BENCH_BLOCKING : BENCH_NO_LIBRARY;
}

/* A run measures one server, so a name is looked up once, and its first address is taken. The
 * library takes several names, looks them up itself, and checks each server for its own name. */
static void take_target(struct bench_options *o, const char *arg, struct argp_state *state) {
  static struct rn_target target; /* o keeps its name */
  const bool library = o->library != BENCH_NO_LIBRARY;
  const char *wrong = rn_target_parse(arg, strcspn(arg, library ? "," : ""), 0, &target);
  if (wrong != NULL)
    argp_error(state, "\"%s\" is no HOST:PORT, such as node-1:8080 or [::1]:8080: %s", arg, wrong);
  if (!library && rn_sys_resolve(&target, &o->target, &(uint32_t){ 1 }, &wrong) != RN_OK)
    argp_failure(state, EXIT_RUNTIME, 0, "%s: %s", target.name, wrong);
  o->target_text = arg;
  o->is_dev = strchr(arg, ',') == NULL && rn_dev_serves(&target);
  if (o->server_name == NULL && target.name[0] == '\0')
    o->server_name = "localhost";
  else if (o->server_name == NULL && !library)
    o->server_name = target.name;
}

static error_t positional(struct bench_options *o, char *arg, struct argp_state *state) {
  static const char *const modes[BENCH_MODE_COUNT] = { "throughput", "latency", "load", "handshake",
                                                       "capacity" };
  if (state->arg_num == 0) {
    for (int i = 0; i < BENCH_MODE_COUNT; i++) {
      if (strcmp(arg, modes[i]) == 0) {
        o->mode = (enum bench_mode)i;
        return 0;
      }
    }
    argp_error(state,
               "\"%s\" is not a mode; allowed: throughput, latency, load, handshake, capacity",
               arg);
  }
  if (state->arg_num == 1) { /* argp has read all options by now */
    take_port(o, state);
    if (!o->library_given)
      o->library = default_library(o);
    take_target(o, arg, state);
    return 0;
  }
  return ARGP_ERR_UNKNOWN;
}

/* Refuses options that do not go together. */
static void check_together(const struct bench_options *o, struct argp_state *state) {
  if (state->arg_num < 2)
    argp_error(state, "a mode and the server's HOST:PORT are needed");
  if ((o->cert_file == NULL) != (o->key_file == NULL))
    argp_error(state, "%s needs %s", o->cert_file != NULL ? "--cert" : "--key",
               o->cert_file != NULL ? "--key, the certificate's private key"
                                    : "--cert, the certificate of that key");
  if (o->mode == BENCH_LOAD && o->rate_per_s == 0)
    argp_error(state, "load needs --rate");
  if (o->mode != BENCH_LOAD && o->mode != BENCH_HANDSHAKE && o->rate_per_s != 0)
    argp_error(state, "--rate goes with load and handshake");
  if (o->mode != BENCH_HANDSHAKE && (o->resume || o->call))
    argp_error(state, "--resume, --call and --early go with handshake");
  if (o->mode != BENCH_CAPACITY && o->p99_ns != 0)
    argp_error(state, "--p99 goes with capacity");
  if (o->mode != BENCH_CAPACITY && o->time_s != 0)
    argp_error(state, "--time goes with capacity; the time of other modes is --duration");
  if (o->mode == BENCH_CAPACITY && o->stream)
    argp_error(state, "--stream has no schedule: it does not go with capacity");
  if (o->connections != 0 && o->connections < o->cores)
    argp_error(state, "--connections %u is less than one for each of --cores %u", o->connections,
               o->cores);
  if (o->port != NULL && o->cores > BENCH_QUEUES_MAX)
    argp_error(state, "--port has %u queues at most, one for each of --cores", BENCH_QUEUES_MAX);
  if (o->mtu != 0 && o->port == NULL)
    argp_error(state, "--mtu goes with --port; a UDP socket finds the MTU by itself");
  if (o->tick_ns != 0 &&
      ((o->mode != BENCH_LOAD && o->mode != BENCH_CAPACITY) || o->library != BENCH_NO_LIBRARY))
    argp_error(state, "--tick goes with load and capacity, without --library or --cluster");
  if (o->burst != 0 && (o->mode != BENCH_LOAD || o->library != BENCH_NO_LIBRARY))
    argp_error(state, "--burst goes with load, without --library or --cluster");
  if (o->cue && o->mode == BENCH_CAPACITY)
    argp_error(state, "--cue does not go with capacity");
  if (o->beside_bytes != 0 && (o->mode == BENCH_HANDSHAKE || o->mode == BENCH_CAPACITY ||
                               o->stream || o->library != BENCH_NO_LIBRARY))
    argp_error(state, "--beside goes with throughput, latency and load, without --stream, "
                      "--library or --cluster");
  if (o->stream && o->rate_per_s != 0)
    argp_error(state, "--stream has no schedule: it does not go with load");
  if (o->stream && o->payload_bytes == 0)
    argp_error(state, "--stream needs --payload above 0");
}

/* Refuses what the library cannot do. */
static void check_library(const struct bench_options *o, struct argp_state *state) {
  const char *option = o->cluster ? "--cluster" : "--library";
  if (!o->cluster && (o->strategy != NULL || o->tags != NULL))
    argp_error(state, "--strategy and --tags go with --cluster");
  if (o->cluster && o->library == BENCH_NO_LIBRARY)
    argp_error(state, "--cluster does not go with --library none");
  if (o->library == BENCH_NO_LIBRARY)
    return;
  if (o->mode == BENCH_HANDSHAKE || o->mode == BENCH_CAPACITY)
    argp_error(state, "%s goes with throughput, latency and load", option);
  if (o->stream || o->counters)
    argp_error(state, "%s does not go with %s", option,
               o->stream ? "--stream" : "--port, --config, --link-speed or --counters");
  if (o->connections > o->cores)
    argp_error(state, "%s has one client for each of --cores: leave out --connections", option);
  if (o->library == BENCH_BLOCKING && o->outstanding > 1)
    argp_error(state, "--library blocking makes one call at a time on each of --cores: leave out "
                      "--outstanding");
}

static error_t parse_handshake(int key, struct bench_options *o) {
  o->early |= key == OPT_EARLY;
  o->resume |= o->early || key == OPT_RESUME;
  o->call |= o->early || key == OPT_CALL;
  return key == OPT_EARLY || key == OPT_RESUME || key == OPT_CALL ? 0 : ARGP_ERR_UNKNOWN;
}

static error_t parse_wire(int key, const char *arg, struct argp_state *state) {
  struct bench_options *o = state->input;
  switch (key) {
  case OPT_CONFIG:
    o->config_file = arg;
    break;
  case OPT_COUNTERS:
    o->counters = true;
    break;
  case OPT_LINK_SPEED:
    o->link_speed = link_speed_of(arg, state);
    break;
  case OPT_LOSS:
    o->loss_count = numbers(state, "--loss", arg, 50, o->losses_pct, BENCH_LOSSES_MAX);
    break;
  case OPT_CONFIRM:
    o->confirm_s = number(state, "--confirm", arg, 0.1, 3600);
    break;
  case OPT_WIDTH:
    o->width_pct = number(state, "--width", arg, 0.1, 50);
    break;
  case OPT_REPORT:
    o->report = arg;
    break;
  default:
    return parse_handshake(key, o);
  }
  return 0;
}

static error_t parse_setting(int key, const char *arg, struct argp_state *state) {
  struct bench_options *o = state->input;
  switch (key) {
  case OPT_SHARED_PORT:
    o->shares_port = true;
    break;
  case OPT_MTU:
    o->mtu = (uint32_t)number(state, "--mtu", arg, 1280, 9216);
    break;
  case OPT_BESIDE:
    o->beside_bytes = (uint32_t)number(state, "--beside", arg, 1, 16u << 20);
    break;
  case OPT_CONTEXT:
    o->context = strcmp(arg, "full") == 0 ? BENCH_FULL_CONTEXT : BENCH_EMPTY_CONTEXT;
    if (o->context == BENCH_EMPTY_CONTEXT && strcmp(arg, "empty") != 0)
      argp_error(state, "--context: \"%s\" is not one of empty, full", arg);
    break;
  case OPT_CONGESTION:
    if (!rn_congestion_parse(arg, &o->congestion))
      argp_error(state, "--congestion: \"%s\" is not one of " RN_CONGESTION_NAMES, arg);
    break;
  case OPT_CUE:
    o->cue = true;
    break;
  default:
    return parse_wire(key, arg, state);
  }
  return 0;
}

static error_t parse_library(int key, const char *arg, struct argp_state *state) {
  struct bench_options *o = state->input;
  switch (key) {
  case OPT_LIBRARY:
    o->library = library_of(arg, state);
    o->library_given = true;
    break;
  case OPT_CLUSTER:
    o->cluster = true;
    break;
  case OPT_STRATEGY:
    o->strategy = arg;
    break;
  case OPT_TAGS:
    o->tags = arg;
    break;
  default:
    return parse_setting(key, arg, state);
  }
  return 0;
}

static error_t parse_schedule(int key, char *arg, struct argp_state *state) {
  struct bench_options *o = state->input;
  if (key == OPT_TICK)
    o->tick_ns = (uint64_t)(number(state, "--tick", arg, 0, 1e5) * 1e3);
  else if (key == OPT_BURST)
    o->burst = (uint32_t)number(state, "--burst", arg, 1, 1e6);
  else
    return parse_library(key, arg, state);
  return 0;
}

static error_t parse(int key, char *arg, struct argp_state *state) {
  struct bench_options *o = state->input;
  switch (key) {
  case 'c':
    o->connections = (uint32_t)number(state, "--connections", arg, 1, 10000);
    break;
  case 'o':
    o->outstanding = (uint32_t)number(state, "--outstanding", arg, 1, 100000);
    break;
  case 'p':
    take_payloads(o, arg, state);
    break;
  case 'd':
    o->duration_s = number(state, "--duration", arg, 0.1, 3600);
    break;
  case OPT_WARMUP:
    o->warmup_s = number(state, "--warmup", arg, 0, 3600);
    break;
  case 'm':
    o->method = arg;
    break;
  case 'r':
    o->rate_per_s = number(state, "--rate", arg, 1, 1e8);
    break;
  case OPT_CORES:
    o->cores = (uint32_t)number(state, "--cores", arg, 1, 1024);
    break;
  case OPT_P99:
    o->p99_ns = (uint64_t)(number(state, "--p99", arg, 0.001, 1e6) * 1e6);
    break;
  case OPT_TIME:
    o->time_s = number(state, "--time", arg, 10, 86400);
    break;
  case OPT_STREAM:
    o->stream = true;
    break;
  case OPT_TIMEOUT:
    o->timeout_ns = (uint64_t)(number(state, "--timeout", arg, 0.001, 3600) * 1e9);
    break;
  case OPT_SPIN:
    o->spin_ns = (uint64_t)(number(state, "--spin", arg, 0, 1e6) * 1e3);
    break;
  case OPT_CA:
    o->ca_file = arg;
    break;
  case OPT_CERT:
    o->cert_file = arg;
    break;
  case OPT_KEY:
    o->key_file = arg;
    break;
  case OPT_NAME:
    o->server_name = arg;
    break;
  case OPT_PORT:
    o->port_text = arg;
    break;
  case OPT_JSON:
    o->json = true;
    break;
  case 'q':
    o->quiet = true;
    break;
  case ARGP_KEY_ARG:
    return positional(o, arg, state);
  case ARGP_KEY_END:
    check_together(o, state);
    check_library(o, state);
    settle_loss(o, state);
    break;
  default:
    return parse_schedule(key, arg, state);
  }
  return 0;
}

/* Sets the options that were not given and depend on the mode. */
static void fill_defaults(struct bench_options *o) {
  static const uint32_t outstanding[] = { [BENCH_THROUGHPUT] = 64,
                                          [BENCH_LATENCY] = 1,
                                          [BENCH_LOAD] = 1024,
                                          [BENCH_HANDSHAKE] = 1,
                                          [BENCH_CAPACITY] = 1024 };
  bool capacity = o->mode == BENCH_CAPACITY;
  if (o->connections == 0)
    o->connections = o->cores;
  if (o->outstanding == 0)
    o->outstanding = o->library == BENCH_BLOCKING ? 1 : outstanding[o->mode];
  if (o->method == NULL)
    o->method = o->stream ? "echo_stream" : "echo";
  if (o->duration_s < 0)
    o->duration_s = capacity ? 0.1 : 10;
  if (o->warmup_s < 0)
    o->warmup_s = capacity ? 0.05 : 1;
  if (o->time_s == 0 && o->loss_count == 0)
    o->time_s = 20;
  if (o->p99_ns == 0 && o->loss_count == 0)
    o->p99_ns = UINT64_C(1000000);
}

/* Raises the limit of open files for a socket per connection. Warns if that fails. */
static bool allow_own_ports(const struct bench_options *o) {
  const uint32_t needed = o->connections + SPARE_FILES * o->cores;
  struct rlimit files;
  if (getrlimit(RLIMIT_NOFILE, &files) == 0 && files.rlim_max >= needed) {
    files.rlim_cur = files.rlim_max;
    if (setrlimit(RLIMIT_NOFILE, &files) == 0)
      return true;
  }
  fprintf(stderr,
          "rpcnet-bench: warning: the connections share a UDP port, because ports of their own "
          "need %u open files (ulimit -Hn)\n",
          needed);
  return false;
}

/* Asks when the measured time begins. Returns that on the client's clock; 0: no valid answer. */
static uint64_t read_cue_ns(void) {
  char line[64], *end;
  struct timespec wall;
  puts("connected");
  fflush(stdout);
  if (fgets(line, sizeof(line), stdin) == NULL)
    return 0;
  clock_gettime(CLOCK_REALTIME, &wall);
  const double left_s = strtod(line, &end) - (double)wall.tv_sec - (double)wall.tv_nsec / 1e9;
  if (end == line || !(left_s <= CUE_MAX_S))
    return 0;
  return rn_client_now() + (left_s > 0 ? (uint64_t)(left_s * 1e9) : 0);
}

static int run(struct bench_options *o, struct bench_result *r, char *why, size_t why_bytes) {
  struct bench_run all = { .warmup_s = o->warmup_s,
                           .duration_s = o->duration_s,
                           .rate_per_s = o->rate_per_s,
                           .payload_bytes = o->payload_bytes };
  struct bench_crew *crew;
  const struct bench_load *calls =
      o->library != BENCH_NO_LIBRARY ? &bench_library_calls : &bench_calls;
  int err = bench_crew_open(o, o->mode == BENCH_HANDSHAKE ? &bench_handshakes : calls, &crew, why,
                            why_bytes);
  if (err != RN_OK)
    return err;
  if (o->cue && (all.cue_ns = read_cue_ns()) == 0) {
    bench_crew_close(crew);
    snprintf(why, why_bytes, "--cue: the input has no Unix time within the next hour");
    return RN_ERR_INVAL;
  }
  bench_crew_run(crew, &all, r);
  bench_crew_close(crew);
  if (r->lost) {
    snprintf(why, why_bytes, "%s", r->first_error);
    return RN_ERR_CLOSED;
  }
  report_result(o, r);
  return RN_OK;
}

int main(int argc, char **argv) {
  static const struct argp argp = { options, parse, "MODE HOST:PORT", doc, NULL, NULL, NULL };
  static struct bench_result result; /* its histograms are too large for the stack */
  struct bench_options o = { .payloads = { 32 },
                             .payload_count = 1,
                             .payload_bytes = 32,
                             .duration_s = -1,
                             .warmup_s = -1,
                             .timeout_ns = UINT64_C(30000000000),
                             .spin_ns = 50000 };
  char why[BENCH_WHY_BYTES] = "";
  argp_err_exit_status = EXIT_USAGE;
  argp_parse(&argp, argc, argv, 0, NULL, &o);
  fill_defaults(&o);
  o.own_ports =
      o.connections == o.cores || (!o.shares_port && (o.port != NULL || allow_own_ports(&o)));
  int err = o.loss_count > 0           ? bench_line_rate(&o, why, sizeof(why))
            : o.mode == BENCH_CAPACITY ? bench_capacity(&o, why, sizeof(why))
                                       : run(&o, &result, why, sizeof(why));
  if (err != RN_OK) {
    fprintf(stderr, "rpcnet-bench: %s\n", why);
    return EXIT_RUNTIME;
  }
  return result.errors == 0 ? 0 : EXIT_RUNTIME;
}
