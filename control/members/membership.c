/* control/members/membership.c */
#include "control/members/membership.h"

#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "control/members/address_choice.h"
#include "control/members/cluster_warnings.h"
#include "control/members/own_tags.h"
#include "control/node/node.h"
#include "control/members/resolver.h"
#include "control/members/state_file.h"
#include "sys/clock.h"
#include "sys/log.h"
#include "util/err.h"

/* Rounds of gossip that it takes to learn the members again. */
#define HOLD_ROUNDS 3u

#define LOOKUP_POLL_MS 20u /* while a name is being looked up */

/* Time for gossip within one turn of the loop; later messages wait for a turn of their own. A
 * message can cost control far more than it costs its sender, and handshakes wait for control to
 * sign them. */
#define TURN_NS     UINT64_C(2000000)
#define HEARD_MAX   64u /* requests of peers that may wait */
#define OF_ONE_HOST 16u /* of those, from one IP address */
/* Answers that may wait. The cluster never has this many requests open, so further messages cannot
 * be real answers. */
#define CAME_MAX (2 * RN_CLUSTER_ASKS_MAX)

struct waiting {
  struct rn_list node; /* in rn_membership.waiting */
  uint32_t lcore_idx;
  struct rn_msg m;
};

struct rn_membership {
  struct rn_node *node;
  struct rn_directory *directory; /* NULL: no director */
  struct rn_directory *next;      /* of a configuration that the lcores are ready for; NULL: none */
  uv_timer_t timer;
  struct rn_cluster *cluster; /* NULL: not begun */
  void *mem;
  struct rn_event_log events;
  uint64_t left_ns;  /* when we left; 0: we have not */
  const char *state; /* of the previous run */
  size_t state_bytes;
  bool unsaved; /* members have changed since cluster.state_file was written */
  struct rn_state_pace pace;
  uint64_t said_alive;
  uint32_t said_len; /* our own entry, for the lcores */
  uint8_t said[RN_CLUSTER_SELF_MAX + 1];
  uint64_t untold; /* lcores that have not got it yet, as bits */
  bool warned;     /* the log has said that any client can gossip */
  uv_idle_t idle;  /* runs while messages wait */
  struct rn_list waiting;
  uint32_t heard; /* requests among the waiting messages */
  uint32_t came;  /* answers among them */
  struct rn_cluster_warnings warnings;
  uint64_t turn_ms, spent_ns; /* in this turn of the loop */
  struct rn_seeds seeds;
  struct rn_resolver resolver;
  uv_timer_t lookup_timer;
  struct rn_address_choice choice;
};

static uint64_t now_ns(void) { return rn_sys_now_ns(); }
static struct rn_bin_str str(const char *text) { return (struct rn_bin_str){ text, strlen(text) }; }

/* ---- messages that wait ---- */

static struct waiting *take_waiting(struct rn_membership *g) {
  struct waiting *w = RN_LIST_ENTRY(g->waiting.next, struct waiting, node);
  rn_list_remove(&w->node);
  g->heard -= w->m.type == RN_MSG_GOSSIP_HEARD;
  g->came -= w->m.type != RN_MSG_GOSSIP_HEARD;
  return w;
}

static void forget_waiting(struct rn_membership *g) {
  while (!rn_list_empty(&g->waiting))
    free(take_waiting(g));
  uv_idle_stop(&g->idle);
}

/* ---- to the lcores ---- */

static bool is_serving(const struct rn_membership *g) { return g->node->state == RN_NODE_SERVING; }

/* Sends our own entry to the lcores. An lcore whose ring is full gets it when settle runs next:
 * within a second. */
static void send_self(struct rn_membership *g) {
  const struct rn_msg_gossip_self m = { .alive = g->said_alive };
  for (uint32_t i = 0; is_serving(g) && i < g->node->topo.lcore_count; i++) {
    const uint64_t bit = UINT64_C(1) << i;
    if ((g->untold & bit) != 0 &&
        rn_node_try(g->node, i, RN_MSG_GOSSIP_SELF, &m, g->said, g->said_len) == RN_OK)
      g->untold &= ~bit;
  }
}

/* Sends our own entry to the lcores each time it changes. They answer with it when control is
 * late. */
static void publish_self(struct rn_membership *g) {
  struct rn_bin_writer w = { .cap = RN_CLUSTER_SELF_MAX };
  uint8_t buf[RN_CLUSTER_SELF_MAX];
  w.buf = buf;
  if (g->left_ns == 0 || now_ns() - g->left_ns < RN_MEMBERSHIP_LEAVING_NS)
    rn_member_put(&w, rn_members_self(rn_cluster_members(g->cluster)));
  RN_ASSERT(w.err == RN_OK); /* the cluster keeps us below RN_CLUSTER_SELF_MAX */
  const uint64_t alive = rn_members_stats(rn_cluster_members(g->cluster))->alive;
  if (w.len != g->said_len || memcmp(buf, g->said, w.len) != 0 || alive != g->said_alive) {
    g->said_alive = alive;
    g->said_len = (uint32_t)w.len;
    memcpy(g->said, buf, w.len);
    g->untold = UINT64_MAX;
  }
  send_self(g);
}

static void save(struct rn_membership *g) {
  char *text;
  size_t len;
  uint32_t left_out;
  if (!g->unsaved || g->node->saving || g->node->cfg->cluster.state_file[0] == '\0' ||
      !rn_state_may_write(&g->pace, now_ns()) ||
      rn_state_write(rn_cluster_members(g->cluster), &text, &len, &left_out) != RN_OK)
    return;
  if (rn_node_save(g->node, text, len) == RN_OK) {
    g->unsaved = false;
    rn_state_written(&g->pace, now_ns());
    if (left_out > 0)
      rn_warn("cluster.state_file: no room for %u members", left_out);
  }
  free(text);
}

void rn_membership_not_saved(struct rn_membership *g) { g->unsaved = true; }

static void on_timer(uv_timer_t *t);

/* Call it after anything that may have changed the cluster. Publishes our own entry, and sets the
 * timer to when the cluster wants to run next. */
static void settle(struct rn_membership *g) {
  const struct rn_members_stats *st = rn_members_stats(rn_cluster_members(g->cluster));
  g->node->stats.gossip_refused = st->limit + st->bad_ids + st->bad_incarnations + st->bad_addrs;
  g->node->stats.gossip_strangers = rn_cluster_stats(g->cluster)->strangers;
  g->node->stats.gossip_foreign = rn_cluster_stats(g->cluster)->foreign;
  rn_cluster_clock(g->cluster, rn_sys_wall_ns() / RN_NS_PER_MS);
  if (g->directory != NULL)
    rn_directory_announce(g->directory, g->cluster);
  publish_self(g);
  const uint64_t now = now_ns();
  rn_cluster_spread(g->cluster, now);
  uint64_t next = rn_cluster_next_ns(g->cluster);
  if (g->directory != NULL) {
    rn_directory_learn(g->directory, g->cluster, now);
    rn_directory_tick(g->directory, rn_cluster_members(g->cluster), now);
    const uint64_t due = rn_directory_next_ns(g->directory);
    next = due < next ? due : next;
  }
  save(g);
  const uint64_t ms = next > now ? (next - now + RN_NS_PER_MS - 1) / RN_NS_PER_MS : 0;
  uv_timer_start(&g->timer, on_timer, ms, 0);
}

/* Runs no rounds without a data plane: no member can be probed then, and silence means nothing. The
 * rounds come late instead, and the cluster takes that into account. */
static void on_timer(uv_timer_t *t) {
  struct rn_membership *g = t->data;
  if (!is_serving(g))
    return;
  uv_update_time(t->loop);
  rn_cluster_tick(g->cluster, now_ns());
  settle(g);
}

/* ---- what the cluster wants ---- */

/* All requests to one peer go over the same lcore, which therefore has a connection to it. */
static uint32_t lcore_for(const struct rn_membership *g, const struct rn_addr *to) {
  uint32_t h = to->port;
  for (size_t i = 0; i < sizeof(to->ip); i++)
    h = h * 31 + to->ip[i];
  return (h ^ h >> 16) % g->node->topo.lcore_count;
}

static void on_ask(void *app, uint32_t id, const struct rn_addr *to, uint64_t wait_ns,
                   const uint8_t *msg, size_t len) {
  struct rn_membership *g = app;
  const struct rn_msg_gossip_ask m = { .wait_ns = wait_ns, .id = id, .to = *to };
  /* If the message is lost, the cluster sees a request without an answer. */
  if (is_serving(g))
    rn_node_send(g->node, lcore_for(g, to), RN_MSG_GOSSIP_ASK, &m, msg, len);
}

/* Makes a request number unique across lcores and data planes. Puts the lcore's index and the
 * generation into bits 16 to 31, which are unused in `number`. */
static uint64_t request_of(const struct rn_membership *g, uint32_t lcore_idx, uint64_t number) {
  return (number & UINT64_C(0xffffffff0000ffff)) | lcore_idx << 16 |
         (uint64_t)(g->node->generation & 0xff) << 24;
}

static void on_answer(void *app, uint64_t request, const uint8_t *msg, size_t len) {
  struct rn_membership *g = app;
  const uint32_t lcore_idx = request >> 16 & 0xff, generation = request >> 24 & 0xff;
  const struct rn_msg_gossip_reply m = { .number = request & UINT64_C(0xffffffff0000ffff) };
  if (g->left_ns != 0 && now_ns() - g->left_ns >= RN_MEMBERSHIP_LEAVING_NS)
    len = 0;
  if (is_serving(g) && generation == (g->node->generation & 0xff) &&
      lcore_idx < g->node->topo.lcore_count)
    rn_node_send(g->node, lcore_idx, RN_MSG_GOSSIP_REPLY, &m, msg, len);
}

static void on_event(void *app, enum rn_cluster_event_type type, const struct rn_member *member) {
  struct rn_membership *g = app;
  g->unsaved = true;
  if (g->directory != NULL)
    rn_directory_changed(g->directory);
  rn_examples_hear(g->node, member);
  rn_event_log_add(&g->events, rn_sys_wall_ns(), type, member);
  /* The first events come only after rn_cluster_init has returned: g->cluster is set by then. */
  rn_cluster_log_event(&g->warnings, type, member, rn_cluster_partition(g->cluster), now_ns());
}

static void on_lingers(void *app, const struct rn_member *member) {
  const struct rn_membership *g = app;
  if (g->directory == NULL || !is_serving(g))
    return;
  rn_directory_await(g->directory, member);
  rn_directory_leaver(g->directory, member);
}

static const struct rn_cluster_io io = {
  .ask = on_ask, .answer = on_answer, .event = on_event, .lingers = on_lingers
};

/* ---- seeds ---- */

static bool is_alone(const struct rn_membership *g) {
  return g->cluster == NULL || rn_members_stats(rn_cluster_members(g->cluster))->alive <= 1;
}

static void use_seeds(struct rn_membership *g) {
  struct rn_addr addrs[RN_CLUSTER_SEEDS_MAX];
  if (g->cluster != NULL)
    rn_cluster_set_seeds(g->cluster, addrs, rn_seeds_addrs(&g->seeds, addrs));
}

static void on_lookup_timer(uv_timer_t *t) {
  struct rn_membership *g = t->data;
  if (g->cluster != NULL)
    rn_seeds_look(&g->seeds, rn_seeds_is_alive_in, g->cluster, now_ns());
  if (g->left_ns != 0)
    rn_resolver_fini(&g->resolver);
  else if (rn_resolver_tick(&g->resolver, &g->seeds, is_alone(g), now_ns()))
    use_seeds(g);
  uv_timer_start(t, on_lookup_timer, rn_resolver_busy(&g->resolver) ? LOOKUP_POLL_MS : 1000, 0);
  rn_address_choice_tell(&g->choice, g->node, &g->seeds);
}

static void seeds_changed(struct rn_membership *g) {
  use_seeds(g);
  on_lookup_timer(&g->lookup_timer);
}

void rn_membership_resolver_started(struct rn_membership *g, int fd) {
  rn_resolver_started(&g->resolver, fd);
  on_lookup_timer(&g->lookup_timer);
}

/* ---- begin ---- */

/* Carries out what the operator has told earlier control processes, before any member hears of
 * us. */
static void resume_orders(struct rn_membership *g) {
  const struct rn_orders *o = &g->node->orders.now;
  rn_own_tags_resume(g->node, g->cluster);
  for (uint32_t i = 0; i < o->joined_count; i++)
    (void)rn_seeds_join(&g->seeds, &o->joined[i]);
  if (o->left != 0)
    (void)rn_membership_leave(g);
}

/* Makes our own entry: writes its bytes into buf, and reads the update from there. An update can
 * hold tags only as encoded bytes. */
static int make_self(const struct rn_membership *g, const struct rn_addr *addr, uint8_t *buf,
                     size_t cap, struct rn_swim_update *out) {
  const struct rn_config_cluster *cfg = &g->node->cfg->cluster;
  struct rn_bin_writer w = { .buf = buf, .cap = cap };
  char id[RN_MEMBER_ID_MAX + 1], text[RN_ADDR_TEXT_BYTES];
  /* Start at the wall clock, as published nodes do: that is higher than our earlier incarnations.
   * If the clock was set back, we refute what we hear about ourselves. */
  const uint64_t incarnation = rn_sys_wall_ns() / RN_NS_PER_MS;
  struct rn_tags tags = rn_parcel_tags(&g->node->parcel, rn_own_tags_first(g->node));
  size_t used;
  if (cfg->name[0] != '\0' && rn_tags_set(&tags, str(RN_CLUSTER_NAME_TAG), str(cfg->name)) != RN_OK)
    return RN_ERR_LIMIT;
  if (cfg->node_id[0] != '\0')
    snprintf(id, sizeof(id), "%s", cfg->node_id);
  else
    snprintf(id, sizeof(id), "node-%s", rn_addr_text(addr, text));
  rn_swim_put_update(&w, (struct rn_bin_str){ id, strlen(id) }, addr, incarnation, RN_SWIM_ALIVE,
                     tags.count);
  rn_tags_put(&w, &tags);
  return w.err == RN_OK ? rn_swim_update_get(buf, w.len, out, &used) : RN_ERR_LIMIT;
}

static void remember(void *app, const struct rn_swim_update *u) {
  struct rn_membership *g = app;
  rn_cluster_remember(g->cluster, u, now_ns());
}

/* Without the file only the seeds are known; the node begins anyway. */
static void read_state(struct rn_membership *g) {
  char why[256];
  if (g->state != NULL &&
      rn_state_read(g->state, g->state_bytes, remember, g, why, sizeof(why)) != RN_OK)
    rn_warn("cluster.state_file %s is not used: %s", g->node->cfg->cluster.state_file, why);
  g->state = NULL;
}

static struct rn_cluster_config cluster_config(const struct rn_config_cluster *cfg) {
  return (struct rn_cluster_config){ .capacity = cfg->members,
                                     .interval_ns = cfg->gossip_interval_ns,
                                     .probe_ns = cfg->probe_timeout_ns,
                                     .help_ns = UINT64_C(400000000),
                                     .indirect_probes = cfg->indirect_probes,
                                     .suspicion_multiplier = cfg->suspicion_multiplier,
                                     .tombstone_ns = cfg->tombstone_ns,
                                     .open = cfg->peers_count == 0 };
}

static int membership_begin(struct rn_membership *g, const struct rn_addr *addr) {
  const struct rn_config_cluster *cfg = &g->node->cfg->cluster;
  const struct rn_cluster_config c = cluster_config(cfg);
  uint8_t buf[2 * RN_CLUSTER_SELF_MAX], random[24];
  struct rn_swim_update self;
  uint64_t seed;
  if (getrandom(random, sizeof(random), 0) != (ssize_t)sizeof(random))
    return RN_ERR_SYS;
  memcpy(&seed, random, sizeof(seed));
  int err = make_self(g, addr, buf, sizeof(buf), &self);
  if (err != RN_OK)
    return err;
  g->mem = aligned_alloc(64, rn_cluster_footprint(&c));
  if (g->mem == NULL)
    return RN_ERR_SYS;
  err = rn_cluster_init(g->mem, &c, &self, seed, random + 8, &io, g, now_ns(), &g->cluster);
  if (err != RN_OK)
    return err;
  read_state(g);
  rn_seeds_configure(&g->seeds, cfg);
  resume_orders(g);
  seeds_changed(g);
  return RN_OK;
}

/* False for an address at which no node can be reached: no family, no port, or all zeros. */
static bool usable(const struct rn_addr *addr) {
  static const uint8_t any[sizeof(addr->ip)];
  return addr->family != 0 && addr->port != 0 && memcmp(addr->ip, any, sizeof(any)) != 0;
}

static void warn_of_strangers(struct rn_membership *g) {
  if (!g->warned && g->node->cfg->cluster.peers_count == 0)
    rn_warn("cluster: any client that can connect can take part in gossip. To allow only your "
            "nodes, set tls.ca and list their certificates in cluster.peers; with "
            "Rust nodes, which show none, let a firewall decide who reaches the port");
  g->warned = true;
}

/* Begins the cluster, or goes on with a new data plane. */
static void take_part(struct rn_membership *g, const struct rn_addr *addr) {
  const struct rn_addr *ours = g->node->cfg->cluster.advertise_addr.family != 0
                                   ? &g->node->cfg->cluster.advertise_addr
                                   : addr;
  char text[RN_ADDR_TEXT_BYTES];
  if (g->cluster == NULL) {
    if (!usable(ours)) {
      rn_error("cluster: the port has no address that others could reach: set "
               "cluster.advertise_addr");
      return;
    }
    int err = membership_begin(g, ours);
    if (err != RN_OK) {
      rn_error("cluster: cannot take part as %s: %s", rn_addr_text(ours, text), rn_err_text(err));
      g->cluster = NULL;
      free(g->mem);
      g->mem = NULL;
      return;
    }
    rn_info("cluster: taking part as %s at %s",
            rn_members_self(rn_cluster_members(g->cluster))->about->id, rn_addr_text(ours, text));
    warn_of_strangers(g);
    if (g->node->stopping || yyjson_get_bool(rn_parcel_get(&g->node->parcel, "/cluster/left")))
      (void)rn_membership_leave(g);
  }
  if (!rn_address_choice_waits(&g->choice))
    rn_cluster_move(g->cluster, ours, now_ns());
  g->said_len = UINT32_MAX; /* these lcores were told nothing */
  forget_waiting(g);        /* the messages came from lcores that are gone */
  if (g->directory != NULL)
    rn_directory_serving(g->directory, now_ns(),
                         g->node->adopted ? HOLD_ROUNDS * g->node->cfg->cluster.gossip_interval_ns
                                          : 0);
  settle(g);
}

void rn_membership_serving(struct rn_membership *g, const struct rn_addr *addr) {
  rn_address_choice_begin(&g->choice, g->node, now_ns());
  rn_seeds_configure(&g->seeds, &g->node->cfg->cluster);
  seeds_changed(g);
  if (g->cluster != NULL || !rn_address_choice_waits(&g->choice))
    take_part(g, addr);
}

void rn_membership_moved(struct rn_membership *g, const struct rn_addr *addr) {
  if (rn_address_choice_waits(&g->choice))
    return;
  if (g->cluster == NULL) {
    take_part(g, addr);
  } else if (g->node->cfg->cluster.advertise_addr.family == 0) {
    rn_cluster_move(g->cluster, addr, now_ns());
    settle(g);
  }
}

int rn_membership_new(uv_loop_t *loop, struct rn_node *n, const char *state, size_t state_bytes) {
  struct rn_membership *g = calloc(1, sizeof(*g));
  if (g == NULL)
    return RN_ERR_SYS;
  g->node = n;
  yyjson_val *packed = rn_parcel_get(&n->parcel, "/cluster/members");
  g->state = yyjson_is_str(packed) ? yyjson_get_str(packed) : state;
  g->state_bytes = yyjson_is_str(packed) ? yyjson_get_len(packed) : state_bytes;
  if (n->cfg->director.enabled)
    g->directory = rn_directory_new(n, &n->cfg->director, NULL);
  rn_list_init(&g->waiting);
  rn_resolver_init(&g->resolver, n->channel, &n->stats);
  if ((n->cfg->director.enabled && g->directory == NULL) || uv_timer_init(loop, &g->timer) != 0 ||
      uv_timer_init(loop, &g->lookup_timer) != 0 || uv_idle_init(loop, &g->idle) != 0) {
    rn_membership_free(g);
    return RN_ERR_SYS;
  }
  g->timer.data = g->lookup_timer.data = g->idle.data = g;
  n->gossip = g;
  return RN_OK;
}

void rn_membership_free(struct rn_membership *g) {
  if (g == NULL)
    return;
  forget_waiting(g);
  rn_resolver_fini(&g->resolver);
  rn_directory_free(g->directory);
  rn_directory_free(g->next);
  free(g->mem);
  free(g);
}

/* ---- another configuration ---- */

bool rn_membership_prepare(struct rn_membership *g, const struct rn_config *next) {
  if (g->directory == NULL || g->cluster == NULL)
    return true;
  if (g->next == NULL)
    g->next = rn_directory_new(g->node, &next->director, g->directory);
  return g->next != NULL && rn_directory_prepare(g->next, rn_cluster_members(g->cluster), now_ns());
}

void rn_membership_unprepare(struct rn_membership *g) {
  rn_directory_free(g->next);
  g->next = NULL;
}

void rn_membership_configure(struct rn_node *n, const struct rn_config *before) {
  struct rn_membership *g = n->gossip;
  if (g == NULL)
    return;
  const struct rn_config_cluster *now = &g->node->cfg->cluster;
  /* g->next is NULL if the lcores do not serve, or if only control's own keys have changed. */
  if (g->directory != NULL && g->next == NULL)
    g->next = rn_directory_new(g->node, &g->node->cfg->director, g->directory);
  /* The old directory has the old configuration, which is about to go. Without memory for a new one
   * this process ends, and rpcnetd starts it again. */
  RN_ASSERT(g->directory == NULL || g->next != NULL);
  if (g->next != NULL) {
    rn_directory_free(g->directory);
    g->directory = g->next;
    g->next = NULL;
    rn_directory_use(g->directory);
  }
  rn_own_tags_configure(n, g->left_ns == 0 ? g->cluster : NULL, before);
  if (g->cluster == NULL)
    return;
  const struct rn_cluster_config c = cluster_config(now);
  const int err = rn_cluster_configure(g->cluster, &c, now_ns());
  RN_ASSERT(err == RN_OK); /* config.def allows only values that the cluster accepts */
  rn_seeds_configure(&g->seeds, now);
  seeds_changed(g);
  if (strcmp(before->cluster.state_file, now->state_file) != 0) {
    g->unsaved = true;
    /* Not in this turn: rpcnetd writes to the old file until it has heard TAKEN. */
    g->pace = (struct rn_state_pace){ .written_ns = now_ns(), .pause_ns = RN_STATE_PAUSE_MIN_NS };
  }
  g->warned &= (before->cluster.peers_count == 0) == (now->peers_count == 0);
  warn_of_strangers(g);
  settle(g);
}

/* ---- from the lcores ---- */

static void membership_take(struct rn_membership *g, uint32_t lcore_idx, const struct rn_msg *m) {
  const uint64_t begun_ns = now_ns();
  if (m->type == RN_MSG_GOSSIP_HEARD)
    (void)rn_cluster_heard(g->cluster, &m->gossip_heard.from,
                           request_of(g, lcore_idx, m->gossip_heard.number), m->tail, m->tail_bytes,
                           begun_ns);
  else if (m->gossip_came.status == RN_OK)
    rn_cluster_answered(g->cluster, m->gossip_came.id, m->tail, m->tail_bytes, begun_ns);
  else
    rn_cluster_failed(g->cluster, m->gossip_came.id, begun_ns);
  settle(g);
  g->spent_ns += now_ns() - begun_ns;
}

static bool has_time(struct rn_membership *g) {
  const uint64_t turn_ms = uv_now(g->timer.loop);
  if (turn_ms != g->turn_ms) {
    g->turn_ms = turn_ms;
    g->spent_ns = 0;
  }
  return g->spent_ns < TURN_NS;
}

/* Handles one waiting message in each turn, whatever it costs. */
static void on_idle(uv_idle_t *idle) {
  struct rn_membership *g = idle->data;
  struct waiting *w = take_waiting(g);
  membership_take(g, w->lcore_idx, &w->m);
  free(w);
  if (rn_list_empty(&g->waiting))
    uv_idle_stop(idle);
}

static bool may_wait(const struct rn_membership *g, const struct rn_msg *m) {
  uint32_t same = 0;
  if (m->type != RN_MSG_GOSSIP_HEARD)
    return g->came < CAME_MAX;
  for (const struct rn_list *n = g->waiting.next; n != &g->waiting; n = n->next) {
    const struct waiting *w = RN_LIST_ENTRY(n, const struct waiting, node);
    same += w->m.type == m->type && memcmp(w->m.gossip_heard.from.ip, m->gossip_heard.from.ip,
                                           sizeof(m->gossip_heard.from.ip)) == 0;
  }
  return g->heard < HEARD_MAX && same < OF_ONE_HOST;
}

static void wait_for_turn(struct rn_membership *g, uint32_t lcore_idx, const struct rn_msg *m) {
  struct waiting *w = may_wait(g, m) ? malloc(sizeof(*w)) : NULL;
  if (w == NULL) { /* the lcore answers by itself */
    g->node->stats.gossip_late++;
    return;
  }
  w->lcore_idx = lcore_idx;
  memcpy(&w->m, m, offsetof(struct rn_msg, tail) + m->tail_bytes);
  rn_list_push_back(&g->waiting, &w->node);
  g->heard += m->type == RN_MSG_GOSSIP_HEARD;
  g->came += m->type != RN_MSG_GOSSIP_HEARD;
  uv_idle_start(&g->idle, on_idle);
}

static void end_choice(struct rn_membership *g, const struct rn_addr *addr) {
  if (is_serving(g) && rn_address_choice_ends(&g->choice, now_ns()))
    rn_membership_moved(g, addr);
}

void rn_membership_on_message(struct rn_node *n, uint32_t lcore_idx, const struct rn_msg *m) {
  struct rn_membership *g = n->gossip;
  if (g != NULL && m->type == RN_MSG_ADDRESS) {
    g->choice.provisional = m->address.provisional != 0;
    end_choice(g, &m->address.addr);
    return;
  }
  if (g == NULL || g->cluster == NULL)
    return; /* the lcore answers by itself */
  if (rn_list_empty(&g->waiting) && has_time(g))
    membership_take(g, lcore_idx, m);
  else
    wait_for_turn(g, lcore_idx, m);
}

void rn_membership_second(struct rn_node *n, uint64_t at_ns) {
  struct rn_membership *g = n->gossip;
  if (g != NULL)
    end_choice(g, &n->lcores[0].addr);
  if (g == NULL || g->cluster == NULL)
    return;
  if (is_serving(g)) {
    settle(g);
    rn_cluster_warn_of_silence(&g->warnings, g->cluster, &n->cfg->cluster,
                               g->left_ns == 0 && is_alone(g), now_ns());
    rn_cluster_warn(&g->warnings, g->cluster, at_ns);
  }
  save(g);
}

/* ---- for others ---- */

struct rn_directory *rn_membership_directory(struct rn_membership *g) {
  return g != NULL ? g->directory : NULL;
}
struct rn_cluster *rn_membership_cluster(struct rn_membership *g) {
  return g != NULL ? g->cluster : NULL;
}
const struct rn_event_log *rn_membership_events(const struct rn_membership *g) {
  return &g->events;
}

/* value NULL: removes the tag. */
int rn_membership_tag_set(struct rn_membership *g, const char *key, const char *value) {
  if (g->cluster == NULL || g->left_ns != 0)
    return RN_ERR_STATE;
  if (rn_orders_cover_tag(&g->node->orders.now, str(key)))
    return RN_OK;
  const int err = value != NULL ? rn_cluster_tag_set(g->cluster, str(key), str(value))
                                : rn_cluster_tag_unset(g->cluster, str(key));
  settle(g);
  return err;
}

int rn_membership_tag_unset(struct rn_membership *g, const char *key) {
  return rn_membership_tag_set(g, key, NULL);
}

int rn_membership_order_tag(struct rn_membership *g, const char *key, const char *value) {
  if (g->cluster == NULL || g->left_ns != 0)
    return RN_ERR_STATE;
  const int err = rn_own_tags_order(g->node, g->cluster, key, value);
  settle(g);
  return err;
}

static void record_joined(struct rn_membership *g) {
  struct rn_orders *o = &g->node->orders.now;
  o->joined_count = 0;
  for (uint32_t i = 0; i < g->seeds.count; i++) {
    if (g->seeds.of[i].joined)
      o->joined[o->joined_count++] = g->seeds.of[i].target;
  }
  rn_orders_record(&g->node->orders);
}

int rn_membership_join(struct rn_membership *g, const struct rn_target *seed) {
  if (g->cluster == NULL || g->left_ns != 0)
    return RN_ERR_STATE;
  if (seed->name[0] == '\0' && !usable(&seed->addr))
    return RN_ERR_INVAL;
  const int err = rn_seeds_join(&g->seeds, seed);
  record_joined(g);
  seeds_changed(g);
  return err;
}

/* Published directors mark a node that left as Alive again when it next answers. But they choose
 * nodes by their tags, so we drop our tags first. */
int rn_membership_leave(struct rn_membership *g) {
  if (g->cluster == NULL || g->left_ns != 0)
    return RN_ERR_STATE;
  rn_info("cluster: leaving");
  g->node->orders.now.left = 1;
  rn_orders_record(&g->node->orders);
  rn_own_tags_drop(g->cluster);
  rn_cluster_leave(g->cluster, now_ns());
  g->left_ns = now_ns();
  settle(g);
  return RN_OK;
}

bool rn_membership_linger(struct rn_membership *g) {
  if (!rn_cluster_linger(g->cluster, now_ns()))
    return false;
  settle(g);
  return true;
}
