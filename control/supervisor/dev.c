/* control/supervisor/dev.c */
#include "control/supervisor/dev.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <stdio_ext.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "attach/hello.h"
#include "control/shared/file_put.h"
#include "control/supervisor/http_listen.h"
#include "control/supervisor/parent.h"
#include "control/supervisor/predecessor.h"
#include "sys/log.h"
#include "sys/udp.h"
#include "util/err.h"

#define HTTP_PORT  9464u
#define HTTP_PORTS 500u
#define WHY_BYTES  256u

static const struct rn_addr loopback4 = { .ip = { 127, 0, 0, 1 }, .family = 4 },
                            loopback6 = { .ip = { [15] = 1 }, .family = 6 };

/* ---- options ---- */

enum { OPT_DEV = 512, OPT_LISTEN, OPT_HTTP, OPT_DIRECTOR, OPT_JOIN, OPT_GATEWAY, OPT_ORIGIN };

static const struct argp_option options[] = {
  { "dev", OPT_DEV, NULL, 0,
    "Serve at localhost:8080, without a configuration and without root. Your own tools and "
    "programs find this node, and trust its certificate",
    0 },
  { "listen", OPT_LISTEN, "[ADDRESS:]PORT", 0,
    "Serve on this UDP port, and at this address too; 0.0.0.0 stands for all addresses", 0 },
  { "http", OPT_HTTP, "[ADDRESS:]PORT", 0,
    "Serve the status page here (default: 127.0.0.1, at the first free port from 9464)", 0 },
  { "director", OPT_DIRECTOR, NULL, 0, "Forward all calls to the nodes that join this one", 0 },
  { "join", OPT_JOIN, "PORT", 0,
    "Join the cluster of your node on this port: as a worker, unless --director is given", 0 },
  { "gateway", OPT_GATEWAY, "PORT", 0,
    "Serve gRPC and HTTP clients at this TCP port of localhost; off: nowhere (default: the number "
    "of the UDP port)",
    0 },
  { "origin", OPT_ORIGIN, "ORIGIN", 0,
    "Let web pages of this origin, such as http://localhost:5173, call the gateway; repeatable",
    0 },
  { 0 },
};

/* Family 0: only a port was given, or localhost. */
static struct rn_addr take_address(const char *option, const char *arg, struct argp_state *state) {
  char text[RN_TARGET_TEXT_BYTES];
  struct rn_target t = { 0 };
  snprintf(text, sizeof(text), "%s%s", arg[strspn(arg, "0123456789")] == '\0' ? "localhost:" : "",
           arg);
  if (rn_target_parse(text, strlen(text), 0, &t) != NULL ||
      (t.name[0] != '\0' && strcmp(t.name, "localhost") != 0))
    argp_error(state, "%s %s: expected a port from 1 to 65535, as in 8081 or 127.0.0.1:8081",
               option, arg);
  return t.addr;
}

static bool is_localhost(const struct rn_addr *a) {
  return a->family == 0 || rn_addr_same_ip(a, &loopback4) || rn_addr_same_ip(a, &loopback6);
}

static void take_gateway(struct rn_dev *d, const char *arg, struct argp_state *state) {
  d->no_gateway = strcmp(arg, "off") == 0;
  if (d->no_gateway)
    return;
  const struct rn_addr at = take_address("--gateway", arg, state);
  if (!is_localhost(&at))
    argp_error(state, "--gateway %s: it serves only at localhost; run rpcnet-gateway yourself",
               arg);
  d->gateway_port = at.port;
}

static void take_origin(struct rn_dev_origins *o, const char *arg, struct argp_state *state) {
  if (o->count == RN_DEV_ORIGINS_MAX || strlen(arg) >= RN_DEV_ORIGIN_BYTES)
    argp_error(state, "--origin: at most %u origins of %u bytes each", RN_DEV_ORIGINS_MAX,
               RN_DEV_ORIGIN_BYTES - 1);
  else
    snprintf(o->of[o->count++], RN_DEV_ORIGIN_BYTES, "%s", arg);
}

static error_t parse(int key, char *arg, struct argp_state *state) {
  struct rn_dev *d = state->input;
  struct rn_addr seed;
  switch (key) {
  case ARGP_KEY_INIT:
    d->listen.port = RN_DEV_PORT;
    return 0;
  case OPT_DEV:
    d->on = true;
    return 0;
  case OPT_LISTEN:
    d->listen = take_address("--listen", arg, state);
    break;
  case OPT_HTTP:
    d->http = take_address("--http", arg, state);
    break;
  case OPT_DIRECTOR:
    d->director = true;
    break;
  case OPT_JOIN:
    seed = take_address("--join", arg, state);
    if (!is_localhost(&seed))
      argp_error(state, "--join %s: only nodes of this machine share the certificate", arg);
    d->join_port = seed.port;
    break;
  case OPT_GATEWAY:
    take_gateway(d, arg, state);
    break;
  case OPT_ORIGIN:
    take_origin(&d->origins, arg, state);
    break;
  case ARGP_KEY_END:
    if (d->has_options && !d->on)
      argp_error(state, "--listen, --http, --director, --join, --gateway and --origin need --dev");
    if (d->no_gateway && d->origins.count > 0)
      argp_error(state, "--origin needs a gateway, but --gateway is off");
    if (d->join_port == d->listen.port)
      argp_error(state, "--join %u is this node's own port: choose a free port with --listen",
                 d->join_port);
    return 0;
  default:
    return ARGP_ERR_UNKNOWN;
  }
  d->has_options = true;
  return 0;
}

const struct argp rn_dev_argp = { .options = options, .parser = parse };

/* ---- addresses ---- */

/* Returns 0 if a UDP socket can have this address and port; else errno. */
static int bind_error(const struct rn_addr *a) {
  struct sockaddr_storage at;
  const socklen_t bytes = rn_socket_to_native(a, false, &at);
  const int fd = socket(at.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (fd < 0)
    return errno;
  const int err = bind(fd, (struct sockaddr *)&at, bytes) != 0 ? errno : 0;
  close(fd);
  return err;
}

struct addresses {
  struct rn_addr of[3];
  uint32_t count;
};

/* The driver would find the same faults, but would name keys that the user has not written. */
static int choose_addresses(const struct rn_dev *d, struct addresses *out) {
  *out = (struct addresses){ { loopback4 }, 1 };
  if (bind_error(&loopback6) == 0 || rn_addr_same_ip(&d->listen, &loopback6))
    out->of[out->count++] = loopback6;
  if (!is_localhost(&d->listen))
    out->of[out->count++] = d->listen;
  for (struct rn_addr *a = out->of; a < out->of + out->count; a++) {
    char text[RN_ADDR_TEXT_BYTES];
    a->port = d->listen.port;
    int err = bind_error(a);
    for (uint32_t pauses = 0; err == EADDRINUSE && rn_await_predecessor(&pauses);)
      err = bind_error(a);
    if (err != 0) {
      rn_error("cannot serve at %s: %s; --listen chooses the address and the port",
               rn_addr_text(a, text), strerror(err));
      return RN_ERR_SYS;
    }
  }
  if (d->listen.family != 0 && memcmp(d->listen.ip, &in6addr_any, sizeof(d->listen.ip)) == 0)
    out->count = 0; /* all */
  return RN_OK;
}

/* Keeps the socket that it has found, because several nodes may start at once. */
static int open_page(struct rn_dev *d, int *out_fd) {
  char text[RN_ADDR_TEXT_BYTES];
  const uint16_t given = d->http.port;
  if (d->http.family == 0)
    d->http = loopback4;
  d->http.port = given != 0 ? given : HTTP_PORT;
  for (; rn_http_listen(rn_addr_text(&d->http, text), out_fd) != RN_OK; d->http.port++) {
    if (given != 0 || errno != EADDRINUSE || d->http.port == HTTP_PORT + HTTP_PORTS) {
      rn_error("cannot serve the status page at %s: %s; --http chooses another place", text,
               strerror(errno));
      return RN_ERR_SYS;
    }
  }
  return RN_OK;
}

static uint16_t gateway_port(const struct rn_dev *d) {
  return d->gateway_port != 0 ? d->gateway_port : d->listen.port;
}

/* ---- the configuration ---- */

/* Quotes the path, so that it is read as neither YAML nor a variable. */
static void put_path(FILE *f, const char *key, const char *dir, const char *name) {
  fprintf(f, "  %s: '", key);
  for (const char *c = dir; *c != '\0'; c++) {
    if (*c == '\'' || (*c == '$' && c[1] == '{'))
      fputc(*c, f);
    fputc(*c, f);
  }
  fprintf(f, "%s'\n", name);
}

static void put_cluster(FILE *f, const struct rn_dev *d) {
  fprintf(f, "cluster:\n  enabled: true\n  advertise_addr: 127.0.0.1:%u\n  tags: { role: %s }\n",
          d->listen.port, d->director ? "director" : "worker");
  put_path(f, "ca", d->files.tls, "/" RN_DEV_CERT);
  if (d->join_port != 0)
    fprintf(f, "  seeds: ['127.0.0.1:%u']\n", d->join_port);
  if (d->director)
    fputs("director:\n  enabled: true\n  routes:\n    - method: '*'\n"
          "apps:\n  socket: director.sock # not " RN_DEV_APPS ": applications find a worker\n",
          f);
  else
    fputs("rpc:\n  trusted_directors: ['dns:localhost']\n", f);
}

static void put_config(FILE *f, const struct rn_dev *d, const struct addresses *at) {
  char text[RN_ADDR_TEXT_BYTES];
  fprintf(f, "# rpcnetd --dev writes this file at each start.\nnode:\n  name: dev-%u\n",
          d->listen.port);
  put_path(f, "run_dir", d->files.node, "");
  put_path(f, "secret_file", d->files.node, "/secret");
  fprintf(f, "port:\n  driver: udp\n  listen_port: %u\n  dial_ports: 1\n  addresses: [",
          d->listen.port);
  for (const struct rn_addr *a = at->of; a < at->of + at->count; a++)
    fprintf(f, "%s'%s'", a > at->of ? ", " : "",
            inet_ntop(a->family == 6 ? AF_INET6 : AF_INET, a->ip, text, sizeof(text)));
  fputs("]\ntls:\n  enforce_expiry: true\n", f);
  put_path(f, "cert", d->files.tls, "/" RN_DEV_CERT);
  put_path(f, "key", d->files.tls, "/" RN_DEV_KEY);
  if (d->director || d->join_port != 0) /* members know each other by their shared certificate */
    put_path(f, "ca", d->files.tls, "/" RN_DEV_CERT);
  fprintf(f, "http:\n  enabled: true\n  listen: '%s'\n", rn_addr_text(&d->http, text));
  if (d->director || d->join_port != 0)
    put_cluster(f, d);
}

static int write_config(struct rn_dev *d, const struct addresses *at) {
  char *text = NULL, why[256] = "out of memory";
  size_t bytes = 0;
  int err = RN_ERR_SYS;
  snprintf(d->config, sizeof(d->config), "%s/node.yaml", d->files.node);
  FILE *f = open_memstream(&text, &bytes);
  if (f != NULL)
    put_config(f, d, at);
  if (f != NULL && fclose(f) == 0)
    err = rn_file_put(d->config, text, bytes, false, NULL, why, sizeof(why));
  if (err != RN_OK)
    rn_error("%s", why);
  free(text);
  return err;
}

int rn_dev_prepare(struct rn_dev *d, struct rn_parent *p) {
  struct addresses at;
  char why[WHY_BYTES];
  for (uint32_t pauses = 0; rn_dev_runs(d->listen.port);) {
    if (rn_await_predecessor(&pauses))
      continue;
    rn_error("your node on port %u runs already; --listen PORT starts a new node", d->listen.port);
    return RN_ERR_EXIST;
  }
  p->config_name = d->config;
  p->dev = d;
  int err = choose_addresses(d, &at);
  if (err == RN_OK)
    err = rn_dev_files_make(d->listen.port, &p->programs.control, &d->files);
  if (err != RN_OK)
    return err;
  /* DPDK would make /tmp/dpdk, and warn every other user that it cannot write there. */
  (void)setenv("RUNTIME_DIRECTORY", d->files.node, 1);
  err = open_page(d, &p->http_fd);
  p->gateway.origins = d->origins;
  if (!d->no_gateway) /* now, so that the port takes connections before anything says "ready" */
    (void)rn_parent_gateway_open(&p->gateway, gateway_port(d), why, sizeof(why));
  return err == RN_OK ? write_config(d, &at) : err;
}

/* Returns whether the node has a gateway. */
static bool tell_of_gateway(const struct rn_dev *d, struct rn_parent_gateway *g) {
  char why[WHY_BYTES];
  if (d->no_gateway)
    return false;
  /* The gateway of a node that was killed may have had the port at the first try. */
  if (g->fds[0] < 0 && !rn_parent_gateway_open(g, gateway_port(d), why, sizeof(why))) {
    printf("  no gateway     %s\n", why);
    return false;
  }
  printf("  gRPC and HTTP  localhost:%u (TCP, without TLS)\n", gateway_port(d));
  return true;
}

void rn_dev_greet(const struct rn_dev *d, struct rn_parent_gateway *gateway) {
  char text[RN_ADDR_TEXT_BYTES];
  const uint16_t port = d->listen.port;
  printf("\nrpcnetd --dev serves at localhost:%u (UDP)\n", port);
  if (!is_localhost(&d->listen))
    printf("  also at        %s, whose callers need --ca %s/" RN_DEV_CERT ", or a copy\n",
           rn_addr_text(&d->listen, text), d->files.tls);
  const bool has_gateway = tell_of_gateway(d, gateway);
  printf("  status page    http://%s/\n  configuration  %s\n", rn_addr_text(&d->http, text),
         d->config);
  if (port != RN_DEV_PORT || access(RN_ATTACH_SOCKET, W_OK) == 0)
    printf("  choose it      RPCNET_DEV=%u, for rpcnetctl and services if several nodes run\n",
           port);
  if (d->director)
    printf("  add a worker   rpcnetd --dev --listen %u --join %u\n",
           port < UINT16_MAX ? port + 1u : port - 1u, port);
  printf("  try            rpcnet-call localhost:%u reverse hello\n", port);
  if (has_gateway)
    printf("  or             curl -H 'Content-Type: application/json' -d hello "
           "http://localhost:%u/reverse\n",
           gateway_port(d));
  putchar('\n');
  /* As with the log, a reader that has stalled must not stop the node. */
  if (poll(&(struct pollfd){ .fd = STDOUT_FILENO, .events = POLLOUT }, 1, 0) == 0)
    __fpurge(stdout);
  fflush(stdout);
}
