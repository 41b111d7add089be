/* tools/ctl/rpcnetctl_port.c: the command that checks and prepares the machine for a port, and
 * tests the port. It needs no running node. */
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "control/config/port_file.h"
#include "control/host/check.h"
#include "control/config/paths.h"
#include "tools/ctl/rpcnetctl.h"
#include "util/err.h"

/* ---- which port ---- */

/* or_port: the command also takes a port in place of the file. */
static bool read_file(const char *path, bool or_port, struct rn_config *cfg) {
  struct rn_config_errors *errs = rn_config_errors_new();
  const bool ok = errs != NULL && rn_config_load_port_file(path, cfg, errs) == RN_OK;
  if (errs != NULL && !ok) {
    rn_config_errors_print(errs, stderr);
    fprintf(stderr, "rpcnetctl: name a valid configuration with --config%s\n",
            or_port ? ", or a port such as nic:ens1f0 or af_xdp:eth0" : "");
  }
  if (ok && (cfg->tls.cert[0] == '\0' || cfg->tls.key[0] == '\0'))
    fprintf(stderr,
            "rpcnetctl: note: %s will do for rpcnet-bench, but a node also needs tls.cert and "
            "tls.key\n",
            path);
  rn_config_errors_free(errs);
  return ok;
}

/* A port on the command line stands for a node with one lcore and the defaults. Of --config only
 * node.run_dir counts then. */
static bool read_port(const struct rn_ctl_args *a, struct rn_config *cfg) {
  char run_dir[sizeof(cfg->node.run_dir)];
  rn_config_defaults(cfg);
  if (a->config != NULL && !read_file(a->config, false, cfg))
    return false;
  memcpy(run_dir, cfg->node.run_dir, sizeof(run_dir));
  if (rn_config_of_port(a->operands[1], cfg) == RN_OK) {
    memcpy(cfg->node.run_dir, run_dir, sizeof(run_dir));
    return true;
  }
  fprintf(stderr,
          "rpcnetctl: %s is not DRIVER:NAME, such as nic:ens1f0, nic:0000:3b:00.0 or af_xdp:eth0\n",
          a->operands[1]);
  return false;
}

static bool node_answers(const struct rn_config *cfg) {
  struct sockaddr_un at = { .sun_family = AF_UNIX };
  rn_socket_path(cfg, cfg->admin.socket, at.sun_path, sizeof(at.sun_path));
  const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  const bool answers = fd >= 0 && connect(fd, (struct sockaddr *)&at, sizeof(at)) == 0;
  if (fd >= 0)
    close(fd);
  return answers;
}

/* ---- findings ---- */

static void print_more(const char *title, const char *text) {
  if (text[0] != '\0')
    printf("%-25s%-9s%s\n", "", title, text);
}

static void print_findings(const struct rn_finding *findings, size_t count) {
  for (const struct rn_finding *f = findings; f < findings + count; f++) {
    if (f->card[0] != '\0' && (f == findings || strcmp(f->card, f[-1].card) != 0))
      printf("%smember %s:\n", f == findings ? "" : "\n", f->card);
    printf("%-14s%-11s%s\n", f->name, rn_verdict_word(f->verdict), f->found);
    print_more("wanted:", f->wanted);
    if (f->by_init)
      print_more("command:", "rpcnetctl port init");
    print_more(f->by_init ? "or:" : "command:", f->command);
    if ((f->verdict == RN_CHECK_BROKEN || f->verdict == RN_CHECK_SLOW) &&
        f->check->privileges != NULL)
      print_more("needs:", f->check->privileges);
  }
  if (count == 0)
    printf("this port needs no change to the machine\n");
}

static void print_findings_json(const struct rn_finding *findings, size_t count) {
  yyjson_mut_doc *doc = yyjson_mut_doc_new(NULL);
  yyjson_mut_val *root = yyjson_mut_obj(doc), *list = yyjson_mut_obj_add_arr(doc, root, "checks");
  for (const struct rn_finding *f = findings; f < findings + count; f++) {
    yyjson_mut_val *o = rn_finding_json(doc, list, f);
    yyjson_mut_obj_add_bool(doc, o, "by_init", f->by_init);
    yyjson_mut_obj_add_str(doc, o, "privileges",
                           f->check->privileges != NULL ? f->check->privileges : "");
  }
  rn_ctl_print_json(root);
  yyjson_mut_doc_free(doc);
}

/* ---- the forms ---- */

static int port_check(const struct rn_ctl_args *a, struct rn_host *h) {
  struct rn_finding findings[RN_FINDINGS_MAX];
  const size_t count = rn_host_check_all(h, findings);
  (a->json ? print_findings_json : print_findings)(findings, count);
  for (size_t i = 0; i < count; i++) {
    if (findings[i].verdict == RN_CHECK_BROKEN)
      return EXIT_FAILURE;
  }
  return EXIT_SUCCESS;
}

static int port_init(const struct rn_ctl_args *a, struct rn_host *h) {
  const int err = rn_host_init(h, a->force);
  const int status = err != RN_ERR_STATE ? port_check(a, h) : EXIT_FAILURE;
  fflush(stdout);
  if (err != RN_OK)
    fprintf(stderr, "rpcnetctl: port init: %s\n", h->why);
  return err == RN_OK ? status : EXIT_FAILURE;
}

/* Names the ports that init has changed. The configuration may name another one by now. True if
 * there is any. */
static bool name_changed_ports(const struct rn_host *h) {
  size_t i = 0;
  for (;; i++) {
    struct rn_word name = rn_host_match(h, i, "%s/port/*.json", h->cfg->node.run_dir);
    if (name.text[0] == '\0')
      return i > 0;
    name.text[strlen(name.text) - strlen(".json")] = '\0';
    if (strcmp(name.text, "machine") == 0)
      fprintf(stderr, "rpcnetctl: huge pages are still reserved: rpcnetctl port fini null:\n");
    else
      fprintf(stderr, "rpcnetctl: %s is still changed: rpcnetctl port fini %s:%s\n", name.text,
              strchr(name.text, ':') != NULL ? "nic" : "af_xdp", name.text);
  }
}

static int port_fini(const struct rn_ctl_args *a, struct rn_host *h) {
  const int err = rn_host_fini(h);
  if (err == RN_ERR_NOENT)
    fprintf(h->steps, "# nothing to put back for this port\n");
  else if (err != RN_OK)
    fprintf(stderr, "rpcnetctl: port fini: %s\n", h->why);
  fflush(stdout);
  const bool other_port = err == RN_ERR_NOENT || h->card.kind == RN_CARD_MISSING;
  if (other_port ? name_changed_ports(h) || err != RN_ERR_NOENT : err != RN_OK)
    return EXIT_FAILURE;
  if (a->json)
    printf("{ \"changed\": %s }\n", err == RN_OK ? "true" : "false");
  return EXIT_SUCCESS;
}

/* Executes a program that is installed in ../libexec/rpcnet, or lies in a build tree. Returns only
 * if that fails. */
static int execute_tester(const char *const *argv) {
  static const char *const places[] = { "../libexec/rpcnet", "port_test", "." };
  char self[PATH_MAX] = "", path[PATH_MAX + 64];
  if (readlink("/proc/self/exe", self, sizeof(self) - 1) > 0)
    *strrchr(self, '/') = '\0';
  errno = ENOENT;
  for (size_t i = 0; i < sizeof(places) / sizeof(places[0]) && errno == ENOENT; i++) {
    snprintf(path, sizeof(path), "%s/%s/rpcnet-port-test", self, places[i]);
    execv(path, (char *const *)(uintptr_t)argv);
  }
  fprintf(stderr, "rpcnetctl: cannot start %s/%s/rpcnet-port-test: %s\n", self, places[0],
          strerror(errno));
  return EXIT_FAILURE;
}

static int port_test(const struct rn_ctl_args *a, struct rn_host *h) {
  char seconds[16];
  snprintf(seconds, sizeof(seconds), "%u", a->wait);
  const char *const options[][2] = { { "--config", a->config != NULL ? a->config : RN_CTL_CONFIG },
                                     { "--to", a->to },
                                     { "--peer", a->peer },
                                     { "--wait", a->wait != UINT32_MAX ? seconds : NULL } };
  const char *argv[3 + sizeof(options) / sizeof(options[0][0])] = { "rpcnetctl" };
  size_t argc = 1;
  if (h->node_runs) {
    fprintf(stderr, "rpcnetctl: port test: the node is running, and has the port: stop it first\n");
    return EXIT_FAILURE;
  }
  for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++) {
    if (options[i][1] != NULL) {
      argv[argc++] = options[i][0];
      argv[argc++] = options[i][1];
    }
  }
  argv[argc] = a->json ? "--json" : NULL;
  return execute_tester(argv);
}

int rn_ctl_port(const struct rn_ctl_args *a) {
  static struct rn_config cfg; /* too large for a stack */
  const char *word = a->operands[0];
  int (*const form)(const struct rn_ctl_args *, struct rn_host *) =
      strcmp(word, "check") == 0  ? port_check
      : strcmp(word, "init") == 0 ? port_init
      : strcmp(word, "fini") == 0 ? port_fini
      : strcmp(word, "test") == 0 ? port_test
                                  : NULL;
  if (form == NULL) {
    fprintf(stderr, "rpcnetctl: port takes check, init, test or fini, not %s\n", word);
    return RN_CTL_EXIT_USAGE;
  }
  const bool named = a->operand_count > 1;
  if (form != port_test && (a->to != NULL || a->peer != NULL || a->wait != UINT32_MAX)) {
    fprintf(stderr, "rpcnetctl: --to, --peer and --wait belong to port test\n");
    return RN_CTL_EXIT_USAGE;
  }
  if (named ? !read_port(a, &cfg)
            : !read_file(a->config != NULL ? a->config : RN_CTL_CONFIG, form != port_test, &cfg))
    return RN_CTL_EXIT_USAGE;
  struct rn_host h = { .root = "",
                       .ops = &rn_host_linux,
                       .cfg = &cfg,
                       .node_runs = !named && node_answers(&cfg),
                       .steps = a->json ? stderr : stdout };
  return form(a, &h);
}
