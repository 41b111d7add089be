/* control/supervisor/rpcnetd.c: the program that an operator starts. It reads the configuration,
 * opens what needs privileges, and keeps rpcnet-control and rpcnet-dataplane running. It takes no
 * input from the network. */
#include <argp.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "control/supervisor/dev.h"
#include "control/supervisor/handover.h"
#include "control/supervisor/http_listen.h"
#include "control/supervisor/parent.h"
#include "control/supervisor/predecessor.h"
#include "control/config/paths.h"
#include "control/shared/secret_file.h"
#include "sys/event.h"
#include "sys/log.h"
#include "sys/memfd.h"
#include "sys/privs.h"
#include "sys/process.h"
#include "sys/stderr.h"
#include "topo/blocks.h"
#include "util/err.h"

#define EXIT_CONFIG 2
#define DESCRIPTORS 65536u

const char *argp_program_version = "rpcnetd " RN_VERSION;
static const char doc[] =
    "Runs a node: rpcnet-control and rpcnet-dataplane, each started again when it ends.\v"
    "Exit status: 0 after SIGTERM or SIGINT, 1 when the node could not run, 2 for a wrong command "
    "line or "
    "configuration.\n\nexample: rpcnetd --config /etc/rpcnet/node.yaml";

enum { OPT_CONTROL = 256, OPT_DATAPLANE, OPT_TAKE_OVER, OPT_TRY };

static const struct argp_option options[] = {
  { "config", 'c', "FILE", 0, "Configuration (required without --dev)", 0 },
  { "check", 'k', NULL, 0, "Check the configuration, certificate and key, start nothing", 0 },
  { "control", OPT_CONTROL, "PATH", OPTION_HIDDEN, "Use this program as rpcnet-control", 0 },
  { "dataplane", OPT_DATAPLANE, "PATH", OPTION_HIDDEN, "Use this program as rpcnet-dataplane", 0 },
  { RN_UPGRADE_TAKE_OVER, OPT_TAKE_OVER, "FD", OPTION_HIDDEN, "Go on with this state", 0 },
  { RN_UPGRADE_TRY, OPT_TRY, "FD", OPTION_HIDDEN, "Only say whether that would work", 0 },
  { 0 },
};

struct args {
  char *config;
  char *control;
  char *dataplane;
  bool check;
  int state_fd; /* of an upgrade; -1: none */
  bool only_try;
  struct rn_dev dev;
};

static const int signals[] = { SIGTERM, SIGINT, SIGHUP, SIGCHLD, 0 };

static error_t parse(int key, char *arg, struct argp_state *state) {
  struct args *a = state->input;
  switch (key) {
  case ARGP_KEY_INIT:
    state->child_inputs[0] = &a->dev;
    return 0;
  case 'c':
    a->config = arg;
    return 0;
  case 'k':
    a->check = true;
    return 0;
  case OPT_CONTROL:
    a->control = arg;
    return 0;
  case OPT_DATAPLANE:
    a->dataplane = arg;
    return 0;
  case OPT_TAKE_OVER:
  case OPT_TRY:
    a->only_try = key == OPT_TRY;
    if (sscanf(arg, "%d", &a->state_fd) != 1 || a->state_fd < 0)
      argp_error(state, "%s is no descriptor", arg);
    return 0;
  case ARGP_KEY_ARG:
    argp_error(state, "unexpected argument: %s", arg);
    return EINVAL;
  case ARGP_KEY_END:
    if (a->dev.on && (a->config != NULL || a->check || a->state_fd >= 0))
      argp_error(state, "--dev writes its own configuration, so it takes no --config or --check");
    if (!a->dev.on && a->config == NULL)
      argp_error(state, "--config FILE is required, or --dev for a node at localhost");
    return 0;
  default:
    return ARGP_ERR_UNKNOWN;
  }
}

/* True when another node, configured with the same path, answers at the socket. */
static bool is_alive(const struct sockaddr_un *a, int type) {
  int fd = socket(AF_UNIX, type | SOCK_CLOEXEC, 0);
  bool alive = fd >= 0 && connect(fd, (const struct sockaddr *)a, sizeof(*a)) == 0;
  if (fd >= 0)
    close(fd);
  return alive;
}

/* A unix socket for its owner and one group; gid 0: ours. */
static int listen_at(const char *path, int type, uint32_t gid, int *out_fd) {
  struct sockaddr_un a = { .sun_family = AF_UNIX };
  if (strlen(path) >= sizeof(a.sun_path)) {
    rn_error("%s: longer than a unix socket's path can be", path);
    return RN_ERR_CONFIG;
  }
  memcpy(a.sun_path, path, strlen(path));
  for (uint32_t pauses = 0; is_alive(&a, type);) {
    if (rn_await_predecessor(&pauses))
      continue;
    rn_error("%s: another node answers here", path);
    return RN_ERR_EXIST;
  }
  struct stat st;
  if (lstat(path, &st) == 0 && !S_ISSOCK(st.st_mode)) {
    rn_error("%s: this file exists and is not a socket: remove it, or choose another path", path);
    return RN_ERR_EXIST;
  }
  (void)unlink(path);
  int fd = socket(AF_UNIX, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  mode_t old = umask(0117); /* rw-rw---- from its first moment */
  bool ok = fd >= 0 && bind(fd, (struct sockaddr *)&a, sizeof(a)) == 0;
  umask(old);
  if (ok && (gid == 0 || lchown(path, (uid_t)-1, gid) == 0) && listen(fd, SOMAXCONN) == 0) {
    *out_fd = fd;
    return RN_OK;
  }
  rn_error("%s%s: %s%s", path, ok ? " for its group" : "", strerror(errno),
           ok && errno == EPERM
               ? "; rpcnetd has to be in that group (systemd: SupplementaryGroups=)"
               : "");
  if (ok)
    (void)unlink(path);
  if (fd >= 0)
    close(fd);
  return RN_ERR_CONFIG;
}

/* rpcnetd owns the sockets, so that they outlive control. Clients that connect while control
 * restarts wait, and are not refused. */
static int listen_local(struct rn_parent *p) {
  const char *run_dir = p->cfg.node.run_dir;
  rn_socket_path(&p->cfg, p->cfg.admin.socket, p->admin_path, sizeof(p->admin_path));
  rn_socket_path(&p->cfg, p->cfg.apps.socket, p->apps_path, sizeof(p->apps_path));
  if (mkdir(run_dir, 0755) != 0 && errno != EEXIST) {
    rn_error("node.run_dir %s: %s", run_dir, strerror(errno));
    return RN_ERR_CONFIG;
  }
  int err = listen_at(p->admin_path, SOCK_STREAM, 0, &p->admin_fd);
  return err == RN_OK ? listen_at(p->apps_path, SOCK_SEQPACKET, p->users.apps_gid, &p->apps_fd)
                      : err;
}

/* Only our own: a socket that we could not make may be another node's. */
static void remove_sockets(const struct rn_parent *p) {
  if (p->admin_fd >= 0)
    (void)unlink(p->admin_path);
  if (p->apps_fd >= 0)
    (void)unlink(p->apps_path);
}

static int listen_http(struct rn_parent *p) {
  const struct rn_config_http *c = &p->cfg.http;
  if (!c->enabled || p->http_fd >= 0 || rn_http_listen(c->listen, &p->http_fd) == RN_OK)
    return RN_OK;
  rn_error("http.listen %s: %s", c->listen, strerror(errno));
  return RN_ERR_CONFIG;
}

static int make_secret(const struct rn_parent *p) {
  const char *path = p->cfg.node.secret_file;
  char why[256];
  if (path[0] == '\0' || rn_secret_file_make(path, why, sizeof(why)) == RN_OK)
    return RN_OK;
  rn_error("node.secret_file %s", why);
  return RN_ERR_CONFIG;
}

/* Raises the limit for the processes that we start: each attachment has a descriptor for each lcore
 * on its way, and a director has a socket for each of its ports. */
static void allow_descriptors(void) {
  struct rlimit l;
  if (getrlimit(RLIMIT_NOFILE, &l) != 0 || l.rlim_cur >= DESCRIPTORS)
    return;
  l.rlim_cur = l.rlim_max < DESCRIPTORS ? l.rlim_max : DESCRIPTORS;
  (void)setrlimit(RLIMIT_NOFILE, &l);
}

static int make_blocks(struct rn_parent *p) {
  int err = rn_sys_memfd("rpcnet-blocks", sizeof(struct rn_blocks), &p->blocks_fd);
  if (err == RN_OK)
    err = rn_sys_memfd_reader(p->blocks_fd, &p->blocks_reader_fd);
  if (err != RN_OK)
    rn_error("memory for the block list: %s", strerror(errno));
  return err;
}

static int find_users(struct rn_parent *p) {
  char why[512];
  const int err = rn_users_of_node(&p->cfg, geteuid() == 0, &p->users, why, sizeof(why));
  if (err != RN_OK)
    rn_error("%s", why);
  return err;
}

static void forbid_new_code(void) {
  if (rn_sys_no_new_code() == RN_OK)
    return;
  if (errno == EINVAL)
    rn_info("this kernel cannot keep the node's processes from writing new code (Linux 6.3 can). "
            "MemoryDenyWriteExecute=yes does that in a systemd unit");
  else
    rn_error("the node's processes can write new code: " RN_SYS_PRCTL_FAILS, strerror(errno));
}

static int prepare(struct rn_parent *p) {
  if (rn_sys_signals(signals, &p->signal_fd) != RN_OK ||
      getrandom(p->seed, sizeof(p->seed), 0) != sizeof(p->seed)) {
    rn_error("cannot start: %s", strerror(errno));
    return RN_ERR_SYS;
  }
  allow_descriptors();
  if (p->cfg.node.sandbox)
    forbid_new_code();
  int err = find_users(p);
  if (err == RN_OK)
    err = make_blocks(p);
  if (err == RN_OK)
    err = listen_local(p);
  if (err == RN_OK)
    err = listen_http(p);
  if (err == RN_OK)
    err = make_secret(p);
  /* After the sockets: they tell whether this node runs already. */
  return err == RN_OK ? rn_port_attach(&p->port, &p->cfg) : err;
}

/* Executes rpcnet-control --check: some checks need the private key, which only control reads. */
static int check(const char *control_path, char *config) {
  char *argv[] = { (char *)(uintptr_t)"rpcnet-control", (char *)(uintptr_t)"--check",
                   (char *)(uintptr_t)"--config", config, NULL };
  execv(control_path, argv);
  rn_error("cannot start %s: %s", control_path, strerror(errno));
  return EXIT_FAILURE;
}

/* Asks for the feature, not for the version: distributions add features to their old kernels. */
static bool kernel_suffices(void) {
  struct utsname u = { 0 };
  if (rn_sys_has_pidfds())
    return true;
  const int cause = errno;
  (void)uname(&u);
  rn_error("the system call pidfd_open fails on this kernel, Linux %s: %s. A node needs Linux 5.10 "
           "or later, and a container runtime that allows this call",
           u.release, strerror(cause));
  return false;
}

/* Returns the exit status. */
static int serve(struct rn_parent *p) {
  rn_dev_files_hold(p->cfg.node.run_dir);
  const int status = rn_parent_run(p);
  remove_sockets(p);
  rn_port_attach_release(&p->port);
  rn_parent_drop_fds(p);
  rn_cert_files_close(&p->certs);
  rn_plugin_files_close(&p->plugins);
  rn_info("node %s: ended", p->cfg.node.name);
  return status;
}

/* Goes on with the state of the rpcnetd that has executed this one (control/supervisor/upgrade.h).
 * Its limits, and its ban on new code, last through exec. So do signals that have come
 * meanwhile. */
static int take_over(struct rn_parent *p, const struct args *args) {
  char why[1024];
  rn_sys_name_process("rpcnetd");
  rn_handover_keep_fds();
  if (rn_handover_read(args->state_fd, p, why, sizeof(why)) != RN_OK) {
    rn_error("%s", why);
    return EXIT_FAILURE;
  }
  close(args->state_fd);
  int err = rn_parent_restore_config(p, why, sizeof(why));
  if (err == RN_OK && (err = rn_sys_signals(signals, &p->signal_fd)) != RN_OK)
    snprintf(why, sizeof(why), "the new rpcnetd cannot wait for signals: %s", strerror(errno));
  if (err != RN_OK) {
    rn_error("%s", why);
    rn_upgrade_fail(p, why); /* executes the old rpcnetd, if there is one */
    return EXIT_FAILURE;
  }
  rn_log_set_level(p->cfg.node.log_level);
  if (args->only_try)
    return rn_upgrade_try(p);
  rn_upgrade_taken_over(p);
  return serve(p);
}

int main(int argc, char **argv) {
  static struct rn_parent p;
  struct rn_programs *programs = &p.programs;
  static struct args args = { .state_fd = -1 };
  const struct argp_child children[] = { { &rn_dev_argp, 0, "A node for development:", 1 }, { 0 } };
  const struct argp argp = { options, parse, NULL, doc, children, NULL, NULL };
  argp_err_exit_status = EXIT_CONFIG;
  argp_parse(&argp, argc, argv, 0, NULL, &args);
  rn_log_init("rpcnetd", RN_LOG_INFO);
  rn_sys_stderr_own_terminal();
  rn_parent_init(&p, args.config);
  if (args.state_fd >= 0)
    return take_over(&p, &args);
  if (!rn_program_open(&programs->control, "rpcnet-control", args.control))
    return EXIT_FAILURE;
  if (args.check)
    return check(programs->control.path, args.config);
  if (!kernel_suffices() ||
      !rn_program_open(&programs->dataplane, "rpcnet-dataplane", args.dataplane) ||
      !rn_program_open(&programs->resolve, "rpcnet-resolve", NULL) ||
      !rn_program_open_self(&programs->rpcnetd))
    return EXIT_FAILURE;
  if (args.dev.on && rn_dev_prepare(&args.dev, &p) != RN_OK)
    return EXIT_FAILURE;
  if (rn_parent_load_config(&p) != RN_OK)
    return EXIT_CONFIG;
  rn_log_set_level(p.cfg.node.log_level);
  char why[512];
  if (rn_plugin_files_open(&p.plugins, &p.cfg.plugins, why, sizeof(why)) != RN_OK) {
    rn_error("%s", why);
    return EXIT_CONFIG;
  }
  int err = prepare(&p);
  if (err != RN_OK) {
    remove_sockets(&p);
    return err == RN_ERR_CONFIG ? EXIT_CONFIG : EXIT_FAILURE;
  }
  rn_info("node %s: starting", p.cfg.node.name);
  rn_parent_leave_cores(&p);
  return serve(&p);
}
