/* control/node/main.c: rpcnet-control. Holds the private key, signs for the data plane, answers
 * rpcnetctl; one event loop. */
#include <argp.h>
#include <errno.h>
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <uv.h>

#include "control/node/dev_cert.h"
#include "control/node/node.h"
#include "control/node/sandbox.h"
#include "control/node/startup.h"
#include "control/node/topo_of.h"
#include "quic/crypto/secret.h"
#include "sys/channel.h"
#include "sys/clock.h"
#include "sys/log.h"
#include "sys/process.h"
#include "util/err.h"

#define EXIT_CONFIG  2
#define OPT_TRY      256
#define OPT_DEV_CERT 257
/* Longest wait for the lcores to settle the attachments, before they go into the parcel. */
#define SETTLE_NS RN_NS_PER_S

const char *argp_program_version = "rpcnet-control " RN_VERSION;
static const char doc[] = "The part of a node that holds the private key. rpcnetd starts it.\v"
                          "Exit status: 0 after SIGTERM, 1 for a failure, 2 for a wrong command "
                          "line or configuration.\n\n"
                          "example: rpcnet-control --check --config /etc/rpcnet/node.yaml";

static const struct argp_option options[] = {
  { "config", 'c', "FILE", 0, "Configuration (required)", 0 },
  { "check", 'k', NULL, 0, "Check the configuration, certificate and key, start nothing", 0 },
  { "try", OPT_TRY, NULL, OPTION_HIDDEN, "Only say whether a start would work", 0 },
  { "dev-cert", OPT_DEV_CERT, "DIR", OPTION_HIDDEN, "Only make the certificate of --dev", 0 },
  { 0 },
};

struct args {
  const char *config;
  const char *dev_cert;
  bool check;
  bool only_try;
};

static error_t parse(int key, char *arg, struct argp_state *state) {
  struct args *a = state->input;
  switch (key) {
  case 'c':
    a->config = arg;
    return 0;
  case 'k':
    a->check = true;
    return 0;
  case OPT_DEV_CERT:
    a->dev_cert = arg;
    return 0;
  case OPT_TRY:
    a->only_try = true;
    return 0;
  case ARGP_KEY_ARG:
    argp_error(state, "unexpected argument: %s", arg);
    return EINVAL;
  case ARGP_KEY_END:
    if (a->config == NULL && a->dev_cert == NULL)
      argp_error(state, "--config FILE is required");
    return 0;
  default:
    return ARGP_ERR_UNKNOWN;
  }
}

static struct rn_startup startup;
static struct rn_node node;
static uv_timer_t parcel_timer;
static uint64_t settled_by_ns;

/* Checks everything that a start checks, without starting: the files, and the description that the
 * data plane would get. */
static int check(const char *config) {
  const struct rn_startup_source src = { .channel = -1, .config_path = config };
  static const uint8_t any_secret[32];
  static struct rn_topo t;
  char why[256] = "";
  struct rn_node_users users;
  int err = rn_startup_load(&src, &startup);
  if (err == RN_OK &&
      (err = rn_users_of_node(&startup.config.now, true, &users, why, sizeof(why))) != RN_OK)
    rn_error("%s", why);
  if (err == RN_OK) {
    const struct rn_topo_inputs in = { .secret = any_secret, .secret_bytes = sizeof(any_secret) };
    err = rn_topo_of_config(&startup.config.now, &in, &t);
    t.cert.bytes = 1;
    t.ca.bytes = startup.certs.ca_bytes;
    t.peer_ca.bytes = startup.certs.peer_ca_bytes;
    if (err == RN_OK && rn_topo_check(&t, why, sizeof(why)) != RN_OK) {
      rn_error("%s: %s", config, why);
      err = RN_ERR_CONFIG;
    }
  }
  const size_t warnings = startup.warning_count;
  if (err == RN_OK && warnings > 0)
    printf("%s: usable, with %zu warning%s\n", config, warnings, warnings == 1 ? "" : "s");
  else if (err == RN_OK)
    printf("%s: fine\n", config);
  rn_startup_free(&startup);
  return err == RN_OK ? EXIT_SUCCESS : EXIT_CONFIG;
}

/* ---- the loop ---- */

static void on_bell(uv_poll_t *h, int status, int events) {
  (void)h;
  (void)status;
  (void)events;
  rn_node_drain(&node);
}

/* Ends this process for an upgrade. Without a parcel the next one begins as after a crash. */
static void on_parcel_timer(uv_timer_t *t) {
  const struct rn_parent_msg m = { .type = RN_PARENT_PARCEL };
  int fds[RN_PARENT_PARCEL_FDS];
  bool settled = true;
  RN_FEATURES_WITH (&node, pause)
    settled &= (*f)->pause(&node);
  if (!settled && rn_sys_now_ns() < settled_by_ns)
    return;
  if (rn_parcel_pack(&node, fds) != RN_OK ||
      rn_sys_send(node.channel, &m, sizeof(m), fds, RN_PARENT_PARCEL_FDS) != RN_OK)
    rn_warn("upgrade: the parcel is lost, so applications have to attach again");
  uv_timer_stop(t);
  uv_stop(t->loop);
}

static void on_channel(uv_poll_t *h, int status, int events) {
  (void)status;
  (void)events;
  for (;;) {
    struct rn_parent_msg m;
    int fds[RN_PARENT_OFFER_FDS];
    size_t len, fd_count = sizeof(fds) / sizeof(fds[0]);
    int err = rn_sys_recv(node.channel, &m, sizeof(m), &len, fds, &fd_count);
    if (err == RN_ERR_AGAIN)
      return;
    if (err != RN_OK || len != sizeof(m)) {
      rn_error("rpcnetd is gone");
      uv_stop(h->loop);
      return;
    }
    m.text[sizeof(m.text) - 1] = '\0';
    if (m.type == RN_PARENT_HAND_OVER) {
      settled_by_ns = rn_sys_now_ns() + SETTLE_NS;
      uv_timer_start(&parcel_timer, on_parcel_timer, 0, 1);
    } else if (rn_node_on_parent(&node, &m, fds, fd_count) != RN_OK) {
      h->loop->data = &node; /* marks a failure */
      uv_stop(h->loop);
      return;
    }
  }
}

static void on_signal(uv_signal_t *h, int sig) {
  (void)sig;
  uv_stop(h->loop);
}

static void on_second(uv_timer_t *h) {
  (void)h;
  rn_node_sample(&node, true);
  rn_node_say_hello(&node);
  RN_FEATURES_WITH (&node, tick)
    (*f)->tick(&node, rn_sys_now_ns());
}

static int start_handles(uv_loop_t *loop) {
  static uv_poll_t bell, channel;
  static uv_signal_t term;
  static uv_timer_t second;
  RN_FEATURES_WITH (&node, start) {
    if ((*f)->start(&node, &startup) != RN_OK)
      return RN_ERR_SYS;
  }
  bool ok = uv_poll_init(loop, &bell, node.bell_fd) == 0 &&
            uv_poll_start(&bell, UV_READABLE, on_bell) == 0 &&
            uv_poll_init(loop, &channel, node.channel) == 0 &&
            uv_poll_start(&channel, UV_READABLE, on_channel) == 0 &&
            uv_signal_init(loop, &term) == 0 && uv_signal_start(&term, on_signal, SIGTERM) == 0 &&
            uv_timer_init(loop, &second) == 0 && uv_timer_init(loop, &parcel_timer) == 0 &&
            uv_timer_start(&second, on_second, 1000, 1000) == 0;
  /* Ctrl-C in a terminal reaches all processes of the node; rpcnetd acts on it. */
  signal(SIGINT, SIG_IGN);
  signal(SIGPIPE, SIG_IGN);
  return ok ? RN_OK : RN_ERR_SYS;
}

/* Without a secret file, the secret is the seed of rpcnetd: it lasts as long as rpcnetd runs. */
static void use_secret(const struct rn_parent_msg *hello) {
  node.secrets = startup.secrets;
  if (node.secrets.count == 0) {
    node.secrets.count = 1;
    node.has_stand_in_secret = startup.config.now.node.secret_file[0] != '\0';
    node.secrets.of[0].epoch = node.has_stand_in_secret ? 0 : 1;
    memcpy(node.secrets.of[0].bytes, hello->seed, sizeof(hello->seed));
  }
  rn_secrets_wipe(&startup.secrets);
}

/* Takes the descriptors of a parcel from the end of those of HELLO. */
static void take_parcel(const struct rn_parent_msg *hello, const int *fds, size_t *fd_count) {
  if (hello->attached == 0 || *fd_count < RN_PARENT_PARCEL_FDS)
    return;
  *fd_count -= RN_PARENT_PARCEL_FDS;
  if (rn_parcel_open(fds + *fd_count, &node.parcel) != RN_OK)
    rn_warn("upgrade: the parcel cannot be read, so applications have to attach again");
  for (size_t i = 0; i < RN_PARENT_PARCEL_FDS; i++)
    close(fds[*fd_count + i]);
}

/* The trial before an upgrade (control/supervisor/upgrade.h). Another control process serves
 * meanwhile. */
static int try_adoption(const struct rn_parent_msg *hello, const int *fds, size_t fd_count) {
  char why[256] = "there is none";
  int err = fd_count > 0 ? rn_node_may_adopt(&node, hello, fds[0], why, sizeof(why)) : RN_ERR_STATE;
  if (err == RN_OK)
    err = rn_node_tell(&node, RN_PARENT_READY, 0);
  else
    rn_error("the new rpcnet-control cannot adopt the running data plane: %s", why);
  rn_secrets_wipe(&node.secrets);
  rn_startup_free(&startup);
  return err == RN_OK ? EXIT_SUCCESS : EXIT_FAILURE;
}

static int run(const char *config, bool only_try) {
  struct rn_startup_source src = { .channel = RN_PARENT_FD_CHANNEL, .config_path = config };
  node.config_path = config;
  struct rn_parent_msg hello;
  int fds[3 + RN_TOPO_LCORES_MAX + RN_PARENT_PARCEL_FDS];
  size_t fd_count = sizeof(fds) / sizeof(fds[0]);
  char why[256] = "";
  static uv_loop_t loop; /* as its handles, it lasts until the exit */
  if (rn_startup_hello(RN_PARENT_FD_CHANNEL, &hello, fds, &fd_count) != RN_OK)
    return EXIT_CONFIG;
  src.is_restart = hello.starts > 0 && !only_try;
  if (rn_startup_load(&src, &startup) != RN_OK || rn_startup_attach(&src, &startup) != RN_OK)
    return EXIT_CONFIG;
  if (!only_try) {
    rn_startup_methods(&src, &startup);
    rn_startup_orders(&src, &startup, &node.orders);
  }
  /* All files are open now. The filter must be there before the event loop could set up an
   * io_uring. It does not see operations that go through an io_uring. */
  if (startup.config.now.node.sandbox)
    (void)rn_control_sandbox();
  setenv("UV_USE_IO_URING", "0",
         1); /* a filter of system calls does not see what goes through io_uring */
  if (uv_loop_init(&loop) != 0)
    return EXIT_FAILURE;
  loop.data = NULL;
  node.cfg = &startup.config.now;
  node.warnings = &startup.config.warnings;
  node.bpf_attached = startup.bpf_attached;
  node.channel = RN_PARENT_FD_CHANNEL;
  node.dataplane_user = hello.dataplane_user;
  memcpy(node.cores, hello.cores, sizeof(node.cores));
  /* Derived from the seed, not a part of it, because the data plane gets to know epoch_base. */
  (void)rn_secret_key(hello.seed, sizeof(hello.seed), RN_SECRET_RESET, UINT32_MAX, &node.epoch_base,
                      1);
  node.loop = &loop;
  node.features = rn_feature_list;
  use_secret(&hello);
  if (only_try)
    return try_adoption(&hello, fds, fd_count);
  take_parcel(&hello, fds, &fd_count);
  rn_startup_correct(&startup, &hello, fds, &fd_count);
  int err = RN_OK;
  RN_FEATURES_WITH (&node, load)
    err = err == RN_OK ? (*f)->load(&node, &startup) : err;
  if (err == RN_OK)
    err = rn_node_init(&node, &hello, fds, fd_count, why, sizeof(why));
  for (size_t i = 0; i < startup.unasked_count && err == RN_OK; i++) {
    if (startup.unasked[i].type != RN_PARENT_ENDED) /* rn_startup_correct has handled ENDED */
      err = rn_node_on_parent(&node, &startup.unasked[i], NULL, 0);
  }
  if (err == RN_OK && start_handles(&loop) != RN_OK) {
    snprintf(why, sizeof(why), "the event loop cannot be set up");
    err = RN_ERR_SYS;
  }
  if (err != RN_OK) {
    if (why[0] != '\0')
      rn_error("%s", why);
    return err == RN_ERR_CONFIG ? EXIT_CONFIG : EXIT_FAILURE;
  }
  uv_run(&loop, UV_RUN_DEFAULT);
  rn_node_fini(&node);
  rn_startup_free(&startup);
  return loop.data == NULL ? EXIT_SUCCESS : EXIT_FAILURE;
}

int main(int argc, char **argv) {
  struct args args = { 0 };
  const struct argp argp = { options, parse, NULL, doc, NULL, NULL, NULL };
  argp_err_exit_status = EXIT_CONFIG;
  argp_parse(&argp, argc, argv, 0, NULL, &args);
  rn_log_init("rpcnet-control", RN_LOG_INFO);
  rn_sys_name_process("rpcnet-control");
  /* Each sample of the meters is a large block of which only a part is written. In the heap, these
   * would make more and more of it resident. */
  mallopt(M_MMAP_THRESHOLD, 256 << 10);
  if (!rn_startup_protect())
    return EXIT_FAILURE;
  if (args.dev_cert != NULL)
    return rn_dev_cert_make(args.dev_cert) == RN_OK ? EXIT_SUCCESS : EXIT_FAILURE;
  return args.check ? check(args.config) : run(args.config, args.only_try);
}
