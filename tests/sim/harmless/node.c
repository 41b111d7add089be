/* tests/sim/harmless/node.c */
#include "node.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "config/table.h"
#include "control/apps/apps.h"
#include "control/members/membership.h"
#include "control/node/node.h"
#include "control/node/startup.h"
#include "lcores.h"
#include "sys/channel.h"
#include "sys/memfd.h"
#include "util/err.h"

#define DRAIN_TICK_MS 20u
#define START_FDS     (3 + LCORES_MOST)

/* One life of rpcnet-control. */
struct control {
  struct rn_node core;
  struct node *node;
  uv_loop_t loop;
  uv_poll_t bell;
  uv_timer_t second, drain;
  uint64_t due_ns;
};

struct node {
  const struct pki *pki;
  struct rn_startup startup;
  struct control *control; /* NULL: it does not run; the same for lcores */
  struct lcores *lcores;
  uint64_t start_ns; /* of the next control */
  uint64_t down_ns;  /* after a drain */
  bool has_served;   /* it has saved the names of its service's methods */

  /* What rpcnetd keeps. */
  struct sockaddr_un socket;
  int listener, parent_channel, maps_channel;
  int fds[START_FDS]; /* as in RN_PARENT_HELLO */
  int parcel[RN_PARENT_PARCEL_FDS];
  size_t fd_count, parcel_count;
  struct rn_secrets secrets;
};

static struct node *node_of(const struct rn_node *core) {
  return ((const struct control *)core)->node;
}

/* ---- in place of the features that need files or threads ---- */

static void describe(const struct rn_node *core, struct rn_topo_blobs *texts) {
  texts->cert.p = pki_cert_pem(node_of(core)->pki, &texts->cert.bytes);
  texts->peer_ca = texts->cert;
}

/* The list of methods exists once in a process, which suits workers with the same service. */
static void expect_methods(struct rn_node *core) {
  if (node_of(core)->has_served)
    rn_feature_expected.attach(core);
}

static void accept_settings(struct rn_node *core) {
  core->reload.in_use = core->lcores[0].settings;
}

static void sign(struct rn_node *core, uint32_t lcore_idx, const struct rn_msg *m) {
  uint8_t bytes[RN_MSG_SIGN_RSP_TAIL_MAX];
  const struct rn_msg_sign_rsp response = { .job = m->sign_req.job };
  const size_t len = pki_sign(node_of(core)->pki, m->sign_req.scheme, m->tail, m->tail_bytes, bytes,
                              sizeof(bytes));
  must(rn_node_send(core, lcore_idx, RN_MSG_SIGN_RSP, &response, bytes, len), "a signature");
}

static const struct rn_feature stand_in = { .describe = describe,
                                            .attach = expect_methods,
                                            .serving = accept_settings,
                                            .messages = RN_FEATURE_WANTS(SIGN_REQ),
                                            .message = sign };
static const struct rn_feature *const features[] = { &stand_in, &rn_feature_members,
                                                     &rn_feature_apps, &rn_feature_drain, NULL };

/* ---- control's loop ---- */

static void on_bell(uv_poll_t *h, int status, int events) {
  (void)status, (void)events;
  rn_node_drain(h->loop->data);
}

static void on_second(uv_timer_t *t) {
  struct rn_node *core = t->loop->data;
  lcores_publish(node_of(core)->lcores);
  rn_node_sample(core, false);
  RN_FEATURES_WITH (core, tick)
    (*f)->tick(core, rn_sys_now_ns());
}

static void on_drain(uv_timer_t *t) {
  lcores_publish(node_of(t->loop->data)->lcores);
  rn_drain_tick(t->loop->data);
}

static void run_control(struct control *c) {
  (void)uv_run(&c->loop, UV_RUN_NOWAIT);
  c->due_ns = (uv_now(&c->loop) + (uint64_t)uv_backend_timeout(&c->loop)) * RN_NS_PER_MS;
}

/* ---- rpcnetd ---- */

static void start_rpcnetd(struct node *n) {
  n->listener = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK, 0);
  RN_ASSERT(n->listener >= 0);
  (void)unlink(n->socket.sun_path);
  must(bind(n->listener, (const struct sockaddr *)&n->socket, sizeof(n->socket)),
       n->socket.sun_path);
  must(listen(n->listener, SOMAXCONN), n->socket.sun_path);
  n->fd_count = 0;
  n->secrets = (struct rn_secrets){ .count = 1, .of[0].epoch = 1 };
  must(getrandom(n->secrets.of[0].bytes, sizeof(n->secrets.of[0].bytes), 0) < 0, "a secret");
}

static void close_all(const int *fds, size_t count) {
  for (size_t i = 0; i < count; i++)
    close(fds[i]);
}

/* Keeps cluster.state_file for the next control. */
static void save_members(struct node *n, int fd) {
  const struct rn_parent_msg reply = { .type = RN_PARENT_REPLY, .arg = RN_PARENT_SAVE };
  struct rn_startup *s = &n->startup;
  must(rn_sys_memfd_check(fd, &s->state_bytes), "SAVE");
  free(s->state);
  s->state = must_alloc(s->state_bytes + 1);
  must(pread(fd, s->state, s->state_bytes, 0) != (ssize_t)s->state_bytes, "SAVE");
  must(rn_node_on_parent(&n->control->core, &reply, NULL, 0), "SAVE");
}

/* Of control's later messages, only the members and the parcel for the case of a crash matter. */
static void read_parent_channel(struct node *n) {
  struct rn_parent_msg m;
  int fds[RN_PARENT_PARCEL_FDS];
  for (size_t len, count = RN_PARENT_PARCEL_FDS;
       rn_sys_recv(n->parent_channel, &m, sizeof(m), &len, fds, &count) == RN_OK;
       count = RN_PARENT_PARCEL_FDS) {
    if (m.type == RN_PARENT_SAVE)
      save_members(n, fds[0]);
    if (m.type != RN_PARENT_PARCEL) {
      close_all(fds, count);
      continue;
    }
    close_all(n->parcel, n->parcel_count);
    memcpy(n->parcel, fds, count * sizeof(fds[0]));
    n->parcel_count = count;
  }
}

static void start_lcores(struct node *n) {
  struct rn_parent_msg m;
  int channel[2];
  size_t len;
  n->fd_count = START_FDS - 1;
  must(rn_sys_recv(n->parent_channel, &m, sizeof(m), &len, n->fds, &n->fd_count), "START");
  must(rn_sys_channel(channel), "a channel");
  n->maps_channel = channel[0];
  n->fds[n->fd_count++] = dup(channel[1]);
  n->lcores = lcores_start(n->fds, channel[0]);
  m = (struct rn_parent_msg){ .type = RN_PARENT_REPLY, .arg = RN_PARENT_START, .starts = 1 };
  must(rn_node_on_parent(&n->control->core, &m, &channel[1], 1), "START");
}

static void start_control(struct node *n) {
  const struct rn_parent_msg hello = { .type = RN_PARENT_HELLO,
                                       .arg =
                                           n->lcores != NULL ? machine_running->host->lcores : 0 };
  struct control *c = n->control = must_alloc(sizeof(*c));
  int channel[2], fds[START_FDS] = { 0 };
  char why[256] = "";
  must(rn_sys_channel(channel), "a channel");
  must(uv_loop_init(&c->loop), "a loop");
  n->parent_channel = channel[0];
  c->node = n;
  c->loop.data = &c->core;
  c->core.features = features;
  c->core.loop = &c->loop;
  c->core.cfg = &n->startup.config.now;
  c->core.secrets = n->secrets;
  c->core.epoch_base = n->secrets.of[0].bytes[0];
  c->core.channel = channel[1];
  for (size_t i = 0; i < n->fd_count; i++)
    fds[i] = dup(n->fds[i]);
  if (n->parcel_count > 0)
    must(rn_parcel_open(n->parcel, &c->core.parcel), "the parcel");
  must(rn_feature_members.load(&c->core, &n->startup), "the membership");
  must(rn_feature_expected.load(&c->core, &n->startup), "the list of methods");
  must(rn_node_init(&c->core, &hello, fds, n->fd_count, why, sizeof(why)), why);
  must(rn_apps_new(&c->loop, dup(n->listener), &c->core, n->startup.app_users), "the services");
  must(uv_poll_init(&c->loop, &c->bell, c->core.bell_fd) ||
           uv_poll_start(&c->bell, UV_READABLE, on_bell) || uv_timer_init(&c->loop, &c->drain) ||
           uv_timer_init(&c->loop, &c->second) || uv_timer_start(&c->second, on_second, 1000, 1000),
       "the handles");
}

static void start(struct node *n) {
  machine_trace("control starts");
  if (n->lcores == NULL)
    start_rpcnetd(n);
  start_control(n);
  if (n->lcores == NULL)
    start_lcores(n);
  lcores_publish(n->lcores);
}

/* rn_node_fini sends nothing: like a kill, it only closes descriptors. */
void node_kill_control(struct node *n, uint64_t down_ns) {
  rn_node_fini(&n->control->core);
  n->control = NULL;
  n->start_ns = machine_now_ns + down_ns;
  machine_wake_at(n->start_ns);
}

static void end(struct node *n) {
  machine_trace("the node ends");
  n->has_served = machine_running->host->role == ROLE_WORKER;
  n->control->core.stopping = true;
  must(rn_node_on_parent(&n->control->core, &(struct rn_parent_msg){ .type = RN_PARENT_ENDED },
                         NULL, 0),
       "ENDED");
  node_kill_control(n, n->down_ns);
  close(n->listener);
  close(n->parent_channel);
  close_all(n->parcel, n->parcel_count);
  n->parcel_count = 0;
  n->lcores = NULL;
}

void node_restart(struct node *n, uint64_t down_ns) {
  const struct rn_parent_msg m = { .type = RN_PARENT_SHUTDOWN, .within_ms = 1000 };
  struct control *c = n->control;
  n->down_ns = down_ns;
  uv_update_time(&c->loop);
  must(rn_node_on_parent(&c->core, &m, NULL, 0), "SHUTDOWN");
  must(uv_timer_start(&c->drain, on_drain, DRAIN_TICK_MS, DRAIN_TICK_MS), "a timer");
  run_control(c);
}

/* The steps of control/node/reload.c. A director's routes change places. */
void node_reload(struct node *n) {
  struct rn_node *core = &n->control->core;
  struct rn_new_config *next = must_alloc(sizeof(*next));
  next->of = n->startup.config;
  next->of.now.director.routes[0] = core->cfg->director.routes[1];
  next->of.now.director.routes[1] = core->cfg->director.routes[0];
  next->lcores = next->of.now;
  next->http_fd = -1;
  rn_config_drop_control(&next->lcores);
  lcores_prepare(n->lcores, &next->lcores);
  must(!rn_membership_prepare(core->gossip, &next->of.now), "the workers of new routes");
  (void)lcores_run(n->lcores);
  lcores_configure(n->lcores, &next->lcores);
  rn_node_configure(core, next);
  run_control(n->control);
}

/* ---- the node ---- */

/* Returns whether the lcores may have new work. */
static bool run_beside_lcores(struct node *n) {
  struct control *c = n->control;
  if (c == NULL || !(machine_reached(c->due_ns) || machine_is_readable(uv_backend_fd(&c->loop))))
    return false;
  run_control(c);
  read_parent_channel(n);
  while (machine_is_readable(n->maps_channel))
    lcores_map(n->lcores);
  return true;
}

void node_run(struct node *n) {
  const struct rn_dgram *lost;
  if (n->control == NULL && machine_reached(n->start_ns))
    start(n);
  if (n->lcores == NULL) {
    (void)machine_receive(machine_running, &lost);
    return;
  }
  do {
    if (!lcores_run(n->lcores) && n->control != NULL)
      end(n);
  } while (run_beside_lcores(n));
}

static void run_meanwhile(void *node) { node_run(node); }

const char *node_socket(const struct node *n) {
  return n->control != NULL ? n->socket.sun_path : NULL;
}

/* As docs/operations/cluster.md sets a cluster up. No file is opened. */
static void configure(const struct plan *p, struct rn_config *out) {
  const struct machine *m = machine_running;
  const bool is_director = m->host->role == ROLE_DIRECTOR;
  struct rn_config_errors *errors = rn_config_errors_new();
  char text[1024], seeds[128] = "";
  machine_server_text(PLAN_DIRECTORS, seeds, sizeof(seeds));
  snprintf(text, sizeof(text),
           "node: { log_level: %s }\n"
           "port: { driver: \"null\", mode: owned, addresses: [192.0.2.%u/24] }\n"
           "lcores: { count: %u }\n"
           "tls: { cert: /node.crt, key: /node.key }\n"
           "cluster:\n  enabled: true\n  ca: /ca.crt\n  seeds: [%s]\n%s  tags: { role: %s }\n%s",
           machine_traces ? "info" : "error", m->addr.ip[3], m->host->lcores, seeds,
           !is_director && p->has_apps_tags ? "apps:\n" : "", is_director ? "director" : "worker",
           is_director ? "director:\n  enabled: true\n  routes:\n"
                         "    - { method: \"Job.*\", tags: { role: worker } }\n"
                         "    - { method: \"Free.*\", tags: { role: worker } }\n"
                       : "");
  const int err = rn_config_load_text("node.yaml", text, strlen(text), out, errors);
  if (err != RN_OK)
    rn_config_errors_print(errors, stderr);
  must(err, "the configuration");
  rn_config_errors_free(errors);
}

struct node *node_new(const struct plan *p, const struct pki *pki, const char *dir,
                      uint64_t start_ns) {
  struct node *n = must_alloc(sizeof(*n));
  n->pki = pki;
  n->start_ns = start_ns;
  n->socket.sun_family = AF_UNIX;
  snprintf(n->socket.sun_path, sizeof(n->socket.sun_path), "%s/%td", dir,
           machine_running - machines);
  configure(p, &n->startup.config.now);
  machine_running->meanwhile = run_meanwhile;
  machine_running->ctx = n;
  return n;
}
