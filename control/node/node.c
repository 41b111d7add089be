/* control/node/node.c */
#include "control/node/node.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "control/node/topo_of.h"
#include "control/node/usage.h"
#include "sys/channel.h"
#include "sys/clock.h"
#include "sys/event.h"
#include "sys/memfd.h"
#include "util/err.h"

#define NO_ERROR_CODE 0x0 /* rpcnet peers close with 0 at a regular end, protocol.md */

static void set_state(struct rn_node *n, enum rn_node_state next) {
  static const char *const names[RN_NODE_STATE_COUNT] = { "none", "starting", "serving" };
  rn_debug("data plane: %s -> %s", names[n->state], names[next]);
  n->state = next;
}

void rn_node_take_channel(struct rn_node *n, int fd) {
  if (n->apps_fd >= 0)
    close(n->apps_fd);
  n->apps_fd = fd;
}

/* ---- the region ---- */

static void release_region(struct rn_node *n) {
  rn_sys_unmap(n->view.base, n->view.bytes);
  n->view.base = NULL;
  if (n->region_fd >= 0)
    close(n->region_fd);
  n->region_fd = -1;
  for (uint32_t i = 0; i < RN_TOPO_LCORES_MAX; i++)
    n->lcores[i].ready = false;
}

/* Attaches our ends of all rings, and resets what we know of the lcores. */
static int attach_rings(struct rn_node *n) {
  n->generation++;
  for (uint32_t i = 0; i < n->topo.lcore_count; i++) {
    struct rn_node_lcore *l = &n->lcores[i];
    int err = rn_topo_control_rings(&n->view, i, &l->from, &l->to);
    if (err == RN_OK)
      err = rn_topo_capture_rx(&n->view, i, &l->capture);
    if (err != RN_OK)
      return err;
    l->ready = false;
    l->settings = l->settings_ready = l->settings_got = 0;
    l->stats = (struct rn_lcore_stats){ 0 };
    l->sampled_busy_ns = l->sampled_idle_ns = l->sampled_sleep_ns = l->wait_ns = l->stats_ns = 0;
    l->busy_share = l->sleep_share = l->wait_share = 0;
  }
  RN_FEATURES_WITH (n, attach)
    (*f)->attach(n);
  return RN_OK;
}

static int node_describe(struct rn_node *n, const struct rn_secret_epoch *e, struct rn_topo *t) {
  const struct rn_topo_inputs in = { .secret = e->bytes,
                                     .secret_bytes = sizeof(e->bytes),
                                     .key_epoch = e->epoch,
                                     .epoch = (uint8_t)(n->epoch_base + n->starts),
                                     .start_unix_ns = rn_sys_wall_ns(),
                                     .user = n->dataplane_user,
                                     .cores = n->cores };
  return rn_topo_of_config(n->cfg, &in, t);
}

/* Makes a new region with a new description in it, and maps it as n->view. */
static int make_region(struct rn_node *n, char *why, size_t why_bytes) {
  struct rn_topo_blobs blobs = { 0 };
  void *map = NULL;
  RN_FEATURES_WITH (n, describe)
    (*f)->describe(n, &blobs);
  if (node_describe(n, rn_secrets_newest(&n->secrets), &n->topo) != RN_OK) {
    snprintf(why, why_bytes, "the secret is too short");
    return RN_ERR_CONFIG;
  }
  size_t bytes = rn_topo_place(&n->topo, &blobs);
  if (bytes == 0) {
    snprintf(why, why_bytes, "certificates or lcores are too large for one region");
    return RN_ERR_CONFIG;
  }
  if (rn_sys_memfd("rpcnet-region", bytes, &n->region_fd) != RN_OK ||
      rn_sys_map(n->region_fd, bytes, &map) != RN_OK) {
    snprintf(why, why_bytes, "no memory for a region of %zu bytes", bytes);
    return RN_ERR_SYS;
  }
  n->view.base = map;
  n->view.bytes = bytes;
  int err = rn_topo_build(map, bytes, &n->topo, &blobs, (uint32_t)getpid(), why, why_bytes);
  if (err != RN_OK)
    return RN_ERR_CONFIG;
  memcpy(&n->view.topo, &n->topo, sizeof(n->topo));
  return attach_rings(n);
}

int rn_node_start(struct rn_node *n) {
  char why[256];
  int fds[2 + RN_TOPO_LCORES_MAX];
  n->adopted = false;
  rn_parcel_drop_apps(&n->parcel); /* they were attached to another data plane */
  int err = make_region(n, why, sizeof(why));
  if (err != RN_OK) {
    rn_error("data plane: %s", why);
    release_region(n);
    return err;
  }
  fds[0] = n->region_fd;
  fds[1] = n->bell_fd;
  for (uint32_t i = 0; i < n->topo.lcore_count; i++)
    fds[2 + i] = n->lcores[i].bell_fd;
  const struct rn_parent_msg m = { .type = RN_PARENT_START, .arg = n->topo.lcore_count };
  err = rn_sys_send(n->channel, &m, sizeof(m), fds, 2 + n->topo.lcore_count);
  if (err != RN_OK) {
    rn_error("rpcnetd does not answer: %s", rn_err_text(err));
    return RN_ERR_SYS;
  }
  set_state(n, RN_NODE_STARTING);
  rn_node_drain(n); /* announces that we sleep */
  return RN_OK;
}

/* ---- a data plane that runs already ---- */

/* Makes the description with which we would start a data plane now, to compare it with that of the
 * running one. That description has the keys of the epoch that was the newest when the data plane
 * started. If this epoch has been retired since, its keys cannot be derived again. They are then
 * copied from the running data plane's description. */
static int describe_as(struct rn_node *n, const struct rn_topo *placed, struct rn_topo *t) {
  for (uint32_t i = 0; i < n->secrets.count; i++) {
    if (n->secrets.of[i].epoch == placed->cid.key_epoch)
      return node_describe(n, &n->secrets.of[i], t);
  }
  const int err = node_describe(n, rn_secrets_newest(&n->secrets), t);
  const struct rn_cid_config ours = t->cid;
  t->cid = placed->cid;
  t->cid.server_id = ours.server_id;
  t->cid.clear_id = ours.clear_id;
  t->cid.epoch = ours.epoch;
  t->cid.lcore_count = ours.lcore_count;
  memcpy(t->ticket_keys, placed->ticket_keys, sizeof(t->ticket_keys));
  return err;
}

/* Maps the region that rpcnetd kept. RN_OK when it is what we would start now. */
int rn_node_may_adopt(struct rn_node *n, const struct rn_parent_msg *hello, int region_fd,
                      char *why, size_t why_bytes) {
  size_t bytes;
  void *map;
  if (rn_sys_memfd_check(region_fd, &bytes) != RN_OK ||
      rn_sys_map(region_fd, bytes, &map) != RN_OK) {
    snprintf(why, why_bytes, "the region cannot be mapped");
    return RN_ERR_CORRUPT;
  }
  n->view.base = map;
  n->view.bytes = bytes;
  if (rn_topo_attach(map, bytes, &n->view, why, why_bytes) != RN_OK)
    return RN_ERR_CORRUPT;
  const struct rn_topo *placed = &n->view.topo;
  /* Different certificates, or different configuration keys other than START keys, are no reason to
   * end the data plane. It can change them while it runs (control/node/reload.c). */
  const struct rn_topo_blobs blobs = { .cert.bytes = placed->cert.bytes,
                                       .ca.bytes = placed->ca.bytes,
                                       .peer_ca.bytes = placed->peer_ca.bytes };
  static struct rn_topo want; /* too large for a stack; one thread */
  if (describe_as(n, placed, &want) != RN_OK)
    return RN_ERR_CONFIG;
  if (rn_topo_place(&want, &blobs) != bytes || !rn_topo_starts_same(&want, placed) ||
      hello->arg != placed->lcore_count) {
    snprintf(why, why_bytes, "it serves with another configuration");
    return RN_ERR_STATE;
  }
  return RN_OK;
}

static int node_adopt(struct rn_node *n, const struct rn_parent_msg *hello, int region_fd,
                      char *why, size_t why_bytes) {
  const struct rn_topo *placed = &n->view.topo;
  const int err = rn_node_may_adopt(n, hello, region_fd, why, why_bytes);
  if (err != RN_OK)
    return err;
  memcpy(&n->topo, placed, sizeof(n->topo)); /* reload.c brings the lcores up to date */
  n->adopted = true;
  uint64_t age_ns = rn_sys_wall_ns() - placed->start_unix_ns;
  if (age_ns < n->started_ns) /* else the wall clock was set meanwhile */
    n->started_ns -= age_ns;
  return attach_rings(n);
}

void rn_node_say_hello(struct rn_node *n) {
  const struct rn_msg_ctl_hello hello = { .pid = (uint32_t)getpid() };
  for (uint32_t i = 0; n->state == RN_NODE_STARTING && i < n->topo.lcore_count; i++) {
    if (!n->lcores[i].ready)
      rn_node_send(n, i, RN_MSG_CTL_HELLO, &hello, n->parcel.places.words,
                   sizeof(n->parcel.places.words));
  }
}

static int make_bells(struct rn_node *n) {
  int err = rn_sys_event(&n->bell_fd);
  for (uint32_t i = 0; err == RN_OK && i < RN_TOPO_LCORES_MAX; i++)
    err = rn_sys_event(&n->lcores[i].bell_fd);
  return err;
}

/* The bells of the running data plane take the place of ours. */
static void take_bells(struct rn_node *n, const int *fds, size_t fd_count) {
  close(n->bell_fd);
  n->bell_fd = fds[1];
  for (size_t i = 0; i + 2 < fd_count && i < RN_TOPO_LCORES_MAX; i++) {
    close(n->lcores[i].bell_fd);
    n->lcores[i].bell_fd = fds[2 + i];
  }
}

int rn_node_init(struct rn_node *n, const struct rn_parent_msg *hello, const int *fds,
                 size_t fd_count, char *why, size_t why_bytes) {
  n->region_fd = n->bell_fd = n->apps_fd = -1;
  n->starts = hello->starts;
  n->stats.dataplane_starts = hello->starts;
  RN_FEATURES_WITH (n, init)
    (*f)->init(n);
  if (make_bells(n) != RN_OK) {
    snprintf(why, why_bytes, "no file descriptors are left");
    return RN_ERR_SYS;
  }
  if (hello->arg == 0)
    return rn_node_start(n);

  rn_info("a data plane with %u lcores runs already, pid %u", hello->arg, hello->pid);
  n->pid = hello->pid;
  n->started_ns = rn_sys_now_ns();
  if (hello->arg > RN_TOPO_LCORES_MAX || fd_count != 3 + hello->arg) {
    snprintf(why, why_bytes, "rpcnetd sent %zu descriptors", fd_count);
    return RN_ERR_SYS;
  }
  take_bells(n, fds, fd_count - 1);
  rn_node_take_channel(n, fds[fd_count - 1]);
  n->region_fd = fds[0];
  char reason[256] = "its region is damaged";
  if (node_adopt(n, hello, fds[0], reason, sizeof(reason)) != RN_OK) {
    rn_warn("the data plane has to be started again: %s", reason);
    release_region(n);
    return rn_node_tell(n, RN_PARENT_STOP, 0) == RN_OK ? RN_OK : RN_ERR_SYS;
  }
  set_state(n, RN_NODE_STARTING);
  rn_node_say_hello(n);
  rn_node_drain(n);
  return RN_OK;
}

void rn_node_fini(struct rn_node *n) {
  const struct rn_feature *const *f = n->features;
  while (*f != NULL)
    f++;
  while (f != n->features) {
    if ((*--f)->fini != NULL)
      (*f)->fini(n);
  }
  rn_node_take_channel(n, -1);
  rn_parcel_close(&n->parcel);
  release_region(n);
  rn_new_config_free(n->config);
}

/* ---- messages ---- */

int rn_node_send(struct rn_node *n, uint32_t lcore_idx, enum rn_msg_type type, const void *fixed,
                 const void *tail, size_t tail_bytes) {
  int err = rn_node_try(n, lcore_idx, type, fixed, tail, tail_bytes);
  n->stats.ring_full += err != RN_OK;
  return err;
}

int rn_node_push(struct rn_node *n, uint32_t lcore_idx, enum rn_msg_type type, const void *fixed,
                 const void *tail, size_t tail_bytes) {
  const int err = rn_msg_push(&n->lcores[lcore_idx].to, type, fixed, tail, tail_bytes);
  n->stats.ring_tx += err == RN_OK;
  return err;
}

void rn_node_wake(struct rn_node *n, uint32_t lcore_idx) {
  struct rn_node_lcore *l = &n->lcores[lcore_idx];
  if (rn_ring_must_wake(&l->to))
    rn_sys_event_ring(l->bell_fd);
}

int rn_node_try(struct rn_node *n, uint32_t lcore_idx, enum rn_msg_type type, const void *fixed,
                const void *tail, size_t tail_bytes) {
  const int err = rn_node_push(n, lcore_idx, type, fixed, tail, tail_bytes);
  if (err == RN_OK)
    rn_node_wake(n, lcore_idx);
  return err;
}

static void on_address(struct rn_node *n, const struct rn_addr *addr) {
  char text[RN_ADDR_TEXT_BYTES], place[RN_CONFIG_PLACE_BYTES];
  if (rn_addr_eq(addr, &n->lcores[0].addr) && n->lacks_address == (addr->family == 0))
    return;
  n->lcores[0].addr = *addr;
  n->lacks_address = addr->family == 0;
  rn_config_port_place(&n->cfg->port, place);
  if (n->lacks_address)
    rn_warn("%s has no IP address, or only a link-local one: the node waits for one", place);
  if (n->lacks_address || n->state != RN_NODE_SERVING)
    return;
  rn_info("the address of %s is %s", place, rn_addr_text(addr, text));
  RN_FEATURES_WITH (n, moved)
    (*f)->moved(n);
}

static void on_ready(struct rn_node *n, uint32_t idx, const struct rn_msg_ready *m) {
  n->lcores[idx].ready = true;
  n->lcores[idx].mtu = m->mtu;
  n->lcores[idx].addr = m->addr;
  n->lcores[idx].settings = m->settings;
  if (n->state != RN_NODE_STARTING)
    return;
  for (uint32_t i = 0; i < n->topo.lcore_count; i++) {
    if (!n->lcores[i].ready)
      return;
  }
  set_state(n, RN_NODE_SERVING);
  rn_node_sample(n, false);
  RN_FEATURES_WITH (n, serving)
    (*f)->serving(n);
}

static bool has_bit(uint64_t mask, uint32_t bit) { return bit < 64 && (mask >> bit & 1) != 0; }

/* idx is the lcore whose ring the message came over. An lcore_idx inside a message is only for
 * people who read dumps. */
static void on_message(struct rn_node *n, uint32_t idx, const struct rn_msg *m) {
  uint64_t wanted = 0;
  RN_FEATURES_WITH (n, message) {
    wanted |= (*f)->messages;
    if (has_bit((*f)->messages, m->type))
      (*f)->message(n, idx, m);
  }
  if (m->type == RN_MSG_READY)
    on_ready(n, idx, &m->ready);
  else if (m->type == RN_MSG_ADDRESS)
    on_address(n, &m->address.addr);
  else if (!has_bit(wanted, m->type))
    n->stats.ring_corrupt++;
}

/* Reads at most one full ring, so that an lcore that writes without end does not block the loop. */
static void drain_lcore(struct rn_node *n, uint32_t idx) {
  struct rn_node_lcore *l = &n->lcores[idx];
  struct rn_msg m;
  for (uint32_t count = 0; count < n->topo.ring.slot_count; count++) {
    int err = rn_msg_pop(&l->from, RN_MSG_TO_CONTROL, &m);
    if (err == RN_ERR_AGAIN)
      break;
    n->stats.ring_rx++;
    if (err == RN_OK)
      on_message(n, idx, &m);
    else
      n->stats.ring_corrupt++;
  }
  rn_ring_release(&l->from);
}

void rn_node_drain(struct rn_node *n) {
  (void)rn_sys_event_clear(n->bell_fd);
  if (n->state == RN_NODE_NONE)
    return;
  bool again = false;
  for (uint32_t i = 0; i < n->topo.lcore_count; i++) {
    drain_lcore(n, i);
    if (!rn_ring_sleep(&n->lcores[i].from))
      again = true;
  }
  if (again) /* through the loop, so that other descriptors have their turn first */
    rn_sys_event_ring(n->bell_fd);
}

/* ---- rpcnetd ---- */

void rn_node_shut_down(struct rn_node *n, uint32_t within_ms) {
  const struct rn_msg_ctl_shutdown m = { .app_code = NO_ERROR_CODE,
                                         .within_ns = within_ms * RN_NS_PER_MS };
  if (n->state == RN_NODE_NONE)
    return;
  /* While the data plane starts, its lcores read no messages, perhaps for long: the port may wait
   * for its peer. So rpcnetd ends the data plane. */
  if (n->state == RN_NODE_STARTING)
    (void)rn_node_tell(n, RN_PARENT_STOP, 0);
  rn_info("telling %u lcores to close their connections", n->topo.lcore_count);
  for (uint32_t i = 0; i < n->topo.lcore_count; i++)
    rn_node_send(n, i, RN_MSG_CTL_SHUTDOWN, &m, NULL, 0);
}

int rn_node_tell(const struct rn_node *n, enum rn_parent_type type, uint32_t arg) {
  const struct rn_parent_msg m = { .type = type, .arg = arg };
  return rn_sys_send(n->channel, &m, sizeof(m), NULL, 0);
}

int rn_node_tell_text(const struct rn_node *n, enum rn_parent_type type, const char *text,
                      size_t len) {
  const struct rn_parent_msg m = { .type = type };
  void *map;
  int fd;
  if (rn_sys_memfd("rpcnet-state", len, &fd) != RN_OK)
    return RN_ERR_SYS;
  int err = rn_sys_map(fd, len, &map);
  if (err == RN_OK) {
    memcpy(map, text, len);
    rn_sys_unmap(map, len);
    err = rn_sys_send(n->channel, &m, sizeof(m), &fd, 1);
  }
  close(fd);
  return err;
}

static int on_reply(struct rn_node *n, const struct rn_parent_msg *m, int fd) {
  if (m->arg == RN_PARENT_START && fd >= 0)
    rn_node_take_channel(n, fd);
  RN_FEATURES_WITH (n, reply) {
    if (has_bit((*f)->replies, m->arg))
      (*f)->reply(n, m, fd);
  }
  if (m->arg != RN_PARENT_START)
    return RN_OK;
  if (m->status != RN_OK) {
    rn_error("rpcnetd could not start the data plane: %.*s", (int)sizeof(m->text), m->text);
    return n->stopping ? RN_OK : RN_ERR_SYS;
  }
  n->pid = m->pid;
  n->starts = m->starts;
  n->stats.dataplane_starts = m->starts;
  n->started_ns = rn_sys_now_ns();
  return RN_OK;
}

static int on_ended(struct rn_node *n, const struct rn_parent_msg *m) {
  rn_node_drain(n); /* its last messages */
  set_state(n, RN_NODE_NONE);
  RN_FEATURES_WITH (n, lost)
    (*f)->lost(n);
  rn_node_take_channel(n, -1);
  release_region(n);
  n->pid = 0;
  n->starts = m->starts;
  memcpy(n->cores, m->cores, sizeof(n->cores));
  return n->stopping ? RN_OK : rn_node_start(n);
}

int rn_node_on_parent(struct rn_node *n, const struct rn_parent_msg *m, const int *fds,
                      size_t fd_count) {
  uint64_t wanted = 0;
  RN_FEATURES_WITH (n, parent) {
    wanted |= (*f)->parent_messages;
    if (has_bit((*f)->parent_messages, m->type))
      (*f)->parent(n, m, fds, fd_count);
  }
  if (m->type == RN_PARENT_REPLY)
    return on_reply(n, m, fd_count > 0 ? fds[0] : -1);
  if (m->type == RN_PARENT_ENDED)
    return on_ended(n, m);
  if (!has_bit(wanted, m->type))
    rn_warn("rpcnetd sent %s, which means nothing here", rn_parent_type_name(m->type));
  return RN_OK;
}

/* ---- statistics ---- */

/* Returns the share of a counter's growth in all_ns, and remembers its value. */
static double share_of(uint64_t *before, uint64_t now, uint64_t all_ns) {
  const uint64_t grown = now > *before ? now - *before : 0;
  *before = now;
  return all_ns == 0 ? 0 : grown < all_ns ? (double)grown / (double)all_ns : 1;
}

static void sample_shares(struct rn_node *n, uint32_t idx) {
  struct rn_node_lcore *l = &n->lcores[idx];
  const struct rn_stats_lcore *s = &l->stats.lcore;
  const uint64_t all_ns = s->busy_ns + s->idle_ns - l->sampled_busy_ns - l->sampled_idle_ns;
  l->busy_share = share_of(&l->sampled_busy_ns, s->busy_ns, all_ns);
  l->sleep_share = share_of(&l->sampled_sleep_ns, s->sleep_ns, all_ns);
  l->wait_share = share_of(&l->wait_ns, rn_usage_wait_ns(n->pid, l->tid), all_ns);
  l->sampled_idle_ns = s->idle_ns;
}

bool rn_node_has_metric(const struct rn_node *n, size_t i) {
  return n->state == RN_NODE_NONE || rn_stats_has(rn_topo_stats(&n->view, 0), i);
}

void rn_node_sample(struct rn_node *n, bool share) {
  n->stats.log_held_back = rn_log_held_back();
  n->stats.log_dropped = rn_log_dropped();
  for (uint32_t i = 0; n->state != RN_NODE_NONE && i < n->topo.lcore_count; i++) {
    struct rn_node_lcore *l = &n->lcores[i];
    (void)rn_stats_read(rn_topo_stats(&n->view, i), &l->stats, &l->stats_ns);
    l->tid = (uint32_t)atomic_load_explicit(&rn_topo_stats(&n->view, i)->tid, memory_order_relaxed);
    if (share)
      sample_shares(n, i);
  }
}
