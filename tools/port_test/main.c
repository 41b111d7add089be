/* tools/port_test/main.c: rpcnet-port-test, which `rpcnetctl port test` executes. It is a program
 * of its own because it links DPDK and the drivers of all cards. */
#include <argp.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "control/config/config.h"
#include "sys/log.h"
#include "tools/port_test/trial.h"

#define WAIT_S     20u
#define WAIT_MAX_S 3600u

/* What must have worked before a test makes sense. */
enum need { NEEDS_PORT, NEEDS_LINK, NEEDS_FRAMES };

static const struct test {
  const char *name;
  enum need need;
  void (*run)(struct rn_trial *t, struct rn_result *r);
} tests[] = {
  { "link", NEEDS_PORT, rn_test_link },
  { "unicast", NEEDS_LINK, rn_test_unicast },
  { "broadcast", NEEDS_FRAMES, rn_test_broadcast },
  { "discovery", NEEDS_FRAMES, rn_test_discovery },
  { "send", NEEDS_FRAMES, rn_test_send },
  { "mtu", NEEDS_FRAMES, rn_test_mtu },
  { "flows", NEEDS_FRAMES, rn_test_flows },
  { "awake", NEEDS_FRAMES, rn_test_awake },
  { "asleep", NEEDS_FRAMES, rn_test_asleep },
  { "steady", NEEDS_LINK, rn_test_steady },
};

/* ---- the command line ---- */

enum { OPT_TO = 256, OPT_PEER, OPT_WAIT };

struct command_line {
  const char *config;
  struct rn_trial *trial;
};

static bool read_neighbours(struct rn_trial *t, char *list) {
  for (const char *text; (text = strsep(&list, ",")) != NULL;) {
    struct rn_addr a;
    if (rn_addr_parse(text, &a) != RN_OK || a.port != 0 ||
        t->sides[a.family == 6].theirs.family != 0)
      return false;
    t->sides[a.family == 6].theirs = a;
  }
  return true;
}

static bool names_neighbour(const struct rn_trial *t) {
  return t->sides[0].theirs.family != 0 || t->sides[1].theirs.family != 0;
}

static error_t read_option(int key, char *arg, struct argp_state *state) {
  struct command_line *line = state->input;
  struct rn_trial *t = line->trial;
  char *end;
  switch (key) {
  case 'c':
    line->config = arg;
    return 0;
  case 'j':
    t->report.json = true;
    return 0;
  case OPT_TO:
    if (!read_neighbours(t, arg))
      argp_failure(
          state, RN_EXIT_USAGE, 0,
          "--to takes an IPv4 address, an IPv6 address, or both with a comma between them");
    return 0;
  case OPT_PEER:
    t->peer.name = arg;
    return 0;
  case OPT_WAIT: {
    const unsigned long seconds = strtoul(arg, &end, 10);
    if (*end != '\0' || seconds == 0 || seconds > WAIT_MAX_S)
      argp_failure(state, RN_EXIT_USAGE, 0, "--wait takes 1 to %u seconds", WAIT_MAX_S);
    t->wait_s = (uint32_t)seconds;
    return 0;
  }
  case ARGP_KEY_END:
    if (line->config == NULL)
      argp_error(state, "--config is required");
    if (t->peer.name != NULL && names_neighbour(t))
      argp_failure(state, RN_EXIT_USAGE, 0, "give either --to or --peer");
    return 0;
  default:
    return ARGP_ERR_UNKNOWN;
  }
}

static bool load_config(const char *path, struct rn_config *cfg) {
  struct rn_config_errors *errs = rn_config_errors_new();
  const bool ok = errs != NULL && rn_config_load_file(path, cfg, errs) == RN_OK;
  if (errs != NULL && !ok)
    rn_config_errors_print(errs, stderr);
  rn_config_errors_free(errs);
  return ok;
}

/* ---- the helpers ---- */

static struct rn_addr gateway_of(const struct rn_net_if *nif, uint8_t family) {
  struct rn_addr gateway = family == 4 ? nif->gateway4 : nif->gateway6;
  for (uint32_t i = 0; i < nif->route_count && gateway.family == 0; i++) {
    if (nif->routes[i].gateways[0].family == family)
      gateway = nif->routes[i].gateways[0];
  }
  return gateway;
}

/* Completes t->sides. Returns what the command line lacks, or NULL. */
static const char *choose_sides(struct rn_trial *t) {
  const bool by_gateways = t->peer.name == NULL && !names_neighbour(t);
  for (struct rn_side *side = t->sides; side < t->sides + 2; side++) {
    const struct rn_addr any = { .family = side == t->sides ? 4 : 6 };
    if (by_gateways && rn_net_source(t->nif, &any) != NULL)
      side->theirs = gateway_of(t->nif, any.family);
    const struct rn_addr *ours =
        rn_net_source(t->nif, side->theirs.family != 0 ? &side->theirs : &any);
    if (ours != NULL)
      side->ours = *ours;
    else if (side->theirs.family != 0)
      return "--to: the port has no address of that family";
    if (side->theirs.family != 0 && rn_net_is_ours(t->nif, any.family, side->theirs.ip))
      return "--to names the port's own address, not that of a neighbour";
  }
  if (t->sides[0].ours.family == 0 && t->sides[1].ours.family == 0)
    return "the port has no address";
  if (t->peer.name == NULL && !names_neighbour(t))
    return "the port has no gateway: name a neighbour that answers ping with --to, or a second "
           "port "
           "of this machine with --peer";
  if (t->peer.name != NULL && strcmp(t->peer.name, t->port->interface) == 0)
    return "--peer names the port's own interface, not a second one";
  return NULL;
}

/* ---- the tests ---- */

/* Returns why the test cannot run, or NULL. */
static const char *obstacle_of(const struct rn_trial *t, const struct test *test) {
  if (test->need >= NEEDS_LINK && rn_report_outcome(&t->report, "link") != RN_PASSED)
    return "the link is not up";
  if (test->need == NEEDS_FRAMES && rn_trial_state(t) == RN_PORT_LOST)
    return "the port is lost";
  if (test->need == NEEDS_FRAMES && rn_trial_best_ask(t).way == RN_WAY_NONE)
    return "no frames could be made to arrive";
  return NULL;
}

static void run_test(struct rn_trial *t, const struct test *test) {
  struct rn_result r = { .name = test->name, .outcome = RN_NOT_TRIED };
  const char *obstacle = obstacle_of(t, test);
  if (obstacle == NULL) {
    test->run(t, &r);
    obstacle = r.outcome == RN_FAILED ? obstacle_of(t, test) : NULL; /* the true cause */
  }
  if (obstacle != NULL) {
    rn_result_set(&r, RN_NOT_TRIED, "%s", obstacle);
    r.wanted[0] = '\0';
  }
  rn_report_add(&t->report, &r);
}

static int refuse(const char *why) {
  fprintf(stderr, "rpcnetctl: port test: %s\n", why);
  return RN_EXIT_USAGE;
}

static int run_tests(struct rn_trial *t) {
  struct rn_result opened = { .name = "open", .outcome = RN_FAILED };
  if (t->cfg->port.driver == RN_CONFIG_DRIVER_udp || t->cfg->port.driver == RN_CONFIG_DRIVER_null)
    return refuse("the drivers udp and null have no frames to test");
  const int err = rn_trial_open(t, opened.found, sizeof(opened.found));
  const char *fault = err == RN_OK ? choose_sides(t) : err == RN_ERR_INVAL ? opened.found : NULL;
  if (fault != NULL)
    return refuse(fault);
  if (err == RN_OK)
    rn_result_set(&opened, RN_PASSED, "%u queue(s), MTU %u", t->port->queues, t->nif->mtu);
  if (err == RN_OK && t->nif->vlan != 0)
    rn_result_more(&opened, ", VLAN %u", t->nif->vlan);
  rn_report_add(&t->report, &opened);
  for (size_t i = 0; i < sizeof(tests) / sizeof(tests[0]) && err == RN_OK; i++)
    run_test(t, &tests[i]);
  return rn_report_end(&t->report);
}

int main(int argc, char **argv) {
  static const struct argp_option options[] = {
    { "config", 'c', "FILE", 0, "The node's configuration (required)", 0 },
    { "to", OPT_TO, "ADDRESS[,ADDRESS]", 0, "Neighbours that answer ping", 0 },
    { "peer", OPT_PEER, "INTERFACE", 0, "A second port of this machine on the same link", 0 },
    { "wait", OPT_WAIT, "SECONDS", 0, "How long to wait for the link, and for the first answer",
      0 },
    { "json", 'j', NULL, 0, "Print JSON", 0 },
    { 0 },
  };
  static const struct argp argp = { .options = options,
                                    .parser = read_option,
                                    .doc = "Tests a port. Started by rpcnetctl port test." };
  static struct rn_config cfg;
  struct rn_trial *t = calloc(1, sizeof(*t));
  struct command_line line = { .trial = t };
  if (t == NULL)
    return EXIT_FAILURE;
  t->cfg = &cfg;
  t->wait_s = WAIT_S;
  argp_err_exit_status = RN_EXIT_USAGE;
  argp_parse(&argp, argc, argv, 0, NULL, &line);
  if (!load_config(line.config, &cfg))
    _exit(RN_EXIT_USAGE);
  rn_log_init("rpcnetctl", cfg.node.log_level == RN_LOG_DEBUG ? RN_LOG_DEBUG : RN_LOG_WARN);
  rn_sys_sleep_exactly();
  /* As in the data plane, the kernel closes the card. Exit handlers may need more than the sandbox
   * allows. */
  _exit(run_tests(t));
}
