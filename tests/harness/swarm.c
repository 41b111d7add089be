/* tests/harness/swarm.c */
#include "harness/swarm.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "cluster/cluster_priv.h"
#include "harness/swarm_priv.h"
#include "util/err.h"

/* A lost packet is sent again after RETRANSMIT_NS, then after twice that, and so on. After
 * RETRANSMITS retransmissions the message is given up. */
#define RETRANSMIT_NS (100 * SWARM_MS)
#define RETRANSMITS   4u

enum kind { TICK, REQUEST, ANSWER };

struct event {
  uint64_t at, order; /* order: breaks ties between events at the same time */
  enum kind kind;
  uint32_t node, life; /* the node, and which of its processes */
  uint32_t from, from_life, id;
  size_t len;
  uint8_t *msg;
};

/* One version of what a node has said about itself. */
struct said {
  struct said *earlier;
  struct rn_member_about about;
};

struct node {
  struct said *said;
  struct rn_cluster *c;
  struct published *p;
  uint32_t life;
  bool frozen, swim_1;
  uint64_t slow_ns, tick_ns, ahead_ns, cpu_ns;
  struct event *waiting; /* events held back while frozen, in order */
  uint32_t waiting_count, waiting_room;
};

/* An open request: the node that the answer goes to. In an unused entry, id is the index of the
 * next unused entry. */
struct request {
  uint32_t from, from_life, id;
};

#define NOBODY UINT32_MAX

struct swarm {
  struct swarm_config cfg;
  swarm_event *on_event;
  swarm_message *on_message;
  void *app;
  struct rn_rng rng;
  uint64_t now, order;
  struct node *nodes;
  uint8_t *cuts; /* index: from * nodes + to */
  struct event *heap;
  uint32_t count, room;
  struct request *requests;
  uint32_t request_count, request_room, request_spare;
  bool has_swim_1; /* such a node was started */
  uint32_t acting; /* the node whose code runs */
};

struct rn_addr swarm_addr(uint32_t i) {
  return (
      struct rn_addr){ .ip = { 10, 1, (uint8_t)(i >> 8), (uint8_t)i }, .port = 8080, .family = 4 };
}

uint32_t swarm_at(const struct rn_addr *a) { return (uint32_t)a->ip[2] << 8 | a->ip[3]; }

void swarm_id(uint32_t i, char out[64]) {
  char addr[RN_ADDR_TEXT_BYTES];
  const struct rn_addr a = swarm_addr(i);
  snprintf(out, 64, "node-%s", rn_addr_text(&a, addr));
}

/* ---- the queue of events ---- */

static bool before(const struct event *a, const struct event *b) {
  return a->at != b->at ? a->at < b->at : a->order < b->order;
}

static void push(struct swarm *s, struct event e) {
  if (s->count == s->room) {
    s->room = s->room ? 2 * s->room : 1024;
    s->heap = realloc(s->heap, s->room * sizeof(e));
    RN_ASSERT(s->heap != NULL);
  }
  e.order = s->order++;
  uint32_t i = s->count++;
  for (; i > 0 && before(&e, &s->heap[(i - 1) / 2]); i = (i - 1) / 2)
    s->heap[i] = s->heap[(i - 1) / 2];
  s->heap[i] = e;
}

static struct event pop(struct swarm *s) {
  const struct event top = s->heap[0], last = s->heap[--s->count];
  uint32_t i = 0;
  for (uint32_t child; (child = 2 * i + 1) < s->count; i = child) {
    if (child + 1 < s->count && before(&s->heap[child + 1], &s->heap[child]))
      child++;
    if (!before(&s->heap[child], &last))
      break;
    s->heap[i] = s->heap[child];
  }
  s->heap[i] = last;
  return top;
}

/* ---- the network ---- */

/* When a message arrives; UINT64_MAX: never. */
static uint64_t arrival(struct swarm *s, uint32_t from, uint32_t to) {
  uint64_t at = s->now + s->cfg.delay_min, wait = RETRANSMIT_NS;
  at += rn_rng_below(&s->rng, s->cfg.delay_max - s->cfg.delay_min + 1);
  if (s->cfg.zones > 0 && from % s->cfg.zones != to % s->cfg.zones)
    at += s->cfg.far_min + rn_rng_below(&s->rng, s->cfg.far_max - s->cfg.far_min + 1);
  if (s->nodes[to].slow_ns > 0)
    at += rn_rng_below(&s->rng, s->nodes[to].slow_ns);
  for (uint32_t tries = 0; s->cfg.loss > 0 && rn_rng_unit(&s->rng) < s->cfg.loss; tries++) {
    if (tries == RETRANSMITS)
      return UINT64_MAX;
    at += wait;
    wait *= 2;
  }
  return s->cuts[(size_t)from * s->cfg.nodes + to] ? UINT64_MAX : at;
}

/* Rewrites each RN_CLUSTER_TAG in a message to the value that its receiver is to see. */
static void relabel(const struct swarm *s, const struct event *e) {
  const bool to_swim_1 = s->nodes[e->node].swim_1;
  struct rn_swim_msg m;
  struct rn_swim_update u;
  struct rn_bin_str key, value;
  size_t used;
  const int err = rn_swim_get(e->msg, e->len, &m, &used);
  RN_ASSERT(err == RN_OK && !(to_swim_1 && m.type == RN_SWIM_SYNC));
  while (rn_swim_next_update(&m.updates, &u))
    while (rn_swim_next_tag(&u.tags, &key, &value))
      if (key.len == strlen(RN_CLUSTER_TAG) && memcmp(key.p, RN_CLUSTER_TAG, key.len) == 0)
        e->msg[(const uint8_t *)value.p - e->msg] =
            to_swim_1 || s->nodes[swarm_at(&u.addr)].swim_1 ? '1' : '2';
}

static void transmit(struct swarm *s, struct event e, uint32_t from, const uint8_t *msg,
                     size_t len) {
  e.at = arrival(s, from, e.node);
  if (s->on_message != NULL)
    s->on_message(s->app, from, e.node, e.kind == ANSWER, len, s->now);
  if (e.at == UINT64_MAX)
    return;
  e.len = len;
  e.msg = malloc(len + 1);
  RN_ASSERT(e.msg != NULL);
  if (len > 0)
    memcpy(e.msg, msg, len);
  if (len > 0 && s->has_swim_1)
    relabel(s, &e);
  push(s, e);
}

static void request(struct swarm *s, uint32_t from, const struct rn_addr *to, uint32_t id,
                    const uint8_t *msg, size_t len) {
  uint32_t there = swarm_at(to);
  RN_ASSERT(there < s->cfg.nodes);
  transmit(s,
           (struct event){ .kind = REQUEST,
                           .node = there,
                           .life = s->nodes[there].life,
                           .from = from,
                           .from_life = s->nodes[from].life,
                           .id = id },
           from, msg, len);
}

static uint64_t request_keep(struct swarm *s, const struct event *e) {
  uint32_t i = s->request_spare;
  if (i != NOBODY) {
    s->request_spare = s->requests[i].id;
  } else {
    if (s->request_count == s->request_room) {
      s->request_room = s->request_room ? 2 * s->request_room : 1024;
      s->requests = realloc(s->requests, s->request_room * sizeof(*s->requests));
      RN_ASSERT(s->requests != NULL);
    }
    i = s->request_count++;
  }
  s->requests[i] = (struct request){ e->from, e->from_life, e->id };
  return i;
}

static void answer(struct swarm *s, uint32_t node, uint64_t request, const uint8_t *msg,
                   size_t len) {
  struct request *r = &s->requests[request];
  RN_ASSERT(request < s->request_count && r->from != NOBODY); /* answered once */
  transmit(s, (struct event){ .kind = ANSWER, .node = r->from, .life = r->from_life, .id = r->id },
           node, msg, len);
  *r = (struct request){ .from = NOBODY, .id = s->request_spare };
  s->request_spare = (uint32_t)request;
}

/* ---- our nodes ---- */

static size_t longest(const uint8_t *msg) {
  return msg[0] == RN_SWIM_SYNC ? RN_CLUSTER_SYNC_MAX : RN_CLUSTER_MSG_MAX;
}

static void io_ask(void *app, uint32_t id, const struct rn_addr *to, uint64_t wait_ns,
                   const uint8_t *msg, size_t len) {
  struct swarm *s = app;
  RN_ASSERT(len > 0 && len <= longest(msg) && wait_ns > 0);
  request(s, s->acting, to, id, msg, len);
}

static void io_answer(void *app, uint64_t id, const uint8_t *msg, size_t len) {
  struct swarm *s = app;
  RN_ASSERT(len == 0 || len <= longest(msg));
  answer(s, s->acting, id, msg, len);
}

static void io_event(void *app, enum rn_cluster_event_type type, const struct rn_member *member) {
  struct swarm *s = app;
  if (s->on_event != NULL)
    s->on_event(s->app, s->acting, type, member, s->now);
}

static const struct rn_cluster_io io = { .ask = io_ask, .answer = io_answer, .event = io_event };

static const struct rn_member_about *keep_about(void *app, const struct rn_member_about *about) {
  struct swarm *s = app;
  struct node *n = &s->nodes[swarm_at(&about->addr)];
  for (const struct said *said = n->said; said != NULL; said = said->earlier)
    if (strcmp(said->about.id, about->id) == 0 && rn_tags_eq(&said->about.tags, &about->tags))
      return &said->about;
  struct said *said = malloc(sizeof(*said));
  RN_ASSERT(said != NULL);
  *said = (struct said){ .earlier = n->said, .about = *about };
  n->said = said;
  return &said->about;
}

uint64_t swarm_cpu_now_ns(void) {
  struct timespec t;
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
  return (uint64_t)t.tv_sec * SWARM_S + (uint64_t)t.tv_nsec;
}

/* The CPU time now, or 0 for a node that is not metered: reading it is a system call. */
static uint64_t meter(const struct swarm *s, uint32_t i) {
  return i < s->cfg.metered ? swarm_cpu_now_ns() : 0;
}

/* Queues an event for the node's next tick. An event that comes too early does nothing. */
static void schedule(struct swarm *s, uint32_t i) {
  struct node *n = &s->nodes[i];
  uint64_t next = n->c != NULL ? rn_cluster_next_ns(n->c) : n->p->round_ns;
  next = next > s->now + n->ahead_ns ? next - n->ahead_ns : s->now + 1;
  if (n->slow_ns > 0)
    next += rn_rng_below(&s->rng, n->slow_ns);
  if (n->tick_ns > s->now && n->tick_ns <= next)
    return;
  n->tick_ns = next;
  push(s, (struct event){ .at = next, .kind = TICK, .node = i, .life = n->life });
}

static void reset_node(struct swarm *s, uint32_t i) {
  struct node *n = &s->nodes[i];
  RN_ASSERT(n->c == NULL && n->p == NULL);
  n->life++;
  n->tick_ns = n->ahead_ns = 0;
  n->frozen = n->swim_1 = false;
}

void swarm_start(struct swarm *s, uint32_t i, const uint32_t *seeds, uint32_t seed_count) {
  struct rn_cluster_config cfg = { RN_CLUSTER_DEFAULTS(s->cfg.interval_ns) };
  static const uint8_t hash_key[16] = { 7 };
  uint8_t tags[64];
  char id[64];
  struct rn_bin_writer w = { .buf = tags, .cap = sizeof(tags) };
  rn_swim_put_tag(&w, (struct rn_bin_str){ "role", 4 }, (struct rn_bin_str){ "worker", 6 });
  swarm_id(i, id);
  const struct rn_swim_update self = { .node_id = { id, strlen(id) },
                                       .addr = swarm_addr(i),
                                       .incarnation = 1 + s->now / SWARM_MS,
                                       .tags = { .buf = tags, .len = w.len, .left = 1 } };
  cfg.capacity = s->cfg.nodes < 16 ? 16 : s->cfg.nodes + s->cfg.nodes / 4;
  cfg.open = true; /* as with an empty cluster.peers */
  if (s->cfg.suspicion_multiplier != 0)
    cfg.suspicion_multiplier = s->cfg.suspicion_multiplier;
  reset_node(s, i);
  void *mem = aligned_alloc(64, rn_cluster_footprint(&cfg));
  RN_ASSERT(mem != NULL);
  const uint64_t begun_ns = meter(s, i);
  int err = rn_cluster_init(mem, &cfg, &self, rn_rng_next(&s->rng), hash_key, &io, s, s->now,
                            &s->nodes[i].c);
  RN_ASSERT(err == RN_OK);
  s->nodes[i].cpu_ns += meter(s, i) - begun_ns;
  if (s->cfg.metered > 0 && i >= s->cfg.metered)
    rn_members_share(s->nodes[i].c->members, keep_about, s);
  for (uint32_t k = 0; k < seed_count; k++) {
    const struct rn_addr addr = swarm_addr(seeds[k]);
    err = seeds[k] != i ? rn_cluster_seed(s->nodes[i].c, &addr) : RN_OK;
    RN_ASSERT(err == RN_OK);
  }
  schedule(s, i);
}

void swarm_start_swim_1(struct swarm *s, uint32_t i, const uint32_t *seeds, uint32_t seed_count) {
  swarm_start(s, i, seeds, seed_count);
  s->nodes[i].swim_1 = s->has_swim_1 = true;
}

void swarm_start_published(struct swarm *s, uint32_t i, const uint32_t *seeds,
                           uint32_t seed_count) {
  reset_node(s, i);
  struct published *p = malloc(sizeof(*p));
  RN_ASSERT(p != NULL);
  published_init(p, i, 1 + s->now / SWARM_MS, s->now + rn_rng_below(&s->rng, s->cfg.interval_ns));
  for (uint32_t k = 0; k < seed_count; k++)
    if (seeds[k] != i)
      published_add(p, seeds[k]);
  s->nodes[i].p = p;
  schedule(s, i);
}

/* ---- what happens ---- */

static void published_step(struct swarm *s, uint32_t i, const struct event *e) {
  struct published *p = s->nodes[i].p;
  uint8_t buf[RN_CLUSTER_MSG_MAX];
  struct rn_addr to;
  uint32_t asked;
  size_t len;
  switch (e->kind) {
  case TICK:
    if (s->now < p->round_ns)
      return;
    p->round_ns = s->now + s->cfg.interval_ns;
    len = published_round(p, buf, sizeof(buf), &to, &asked);
    if (len == 0)
      return;
    request(s, i, &to, asked, buf, len);
    push(s, (struct event){ .at = s->now + s->cfg.interval_ns / 2,
                            .kind = ANSWER,
                            .node = i,
                            .life = s->nodes[i].life,
                            .id = asked });
    return;
  case REQUEST:
    len = published_heard(p, e->msg, e->len, buf, sizeof(buf));
    answer(s, i, request_keep(s, e), buf, len);
    return;
  case ANSWER:
    published_answered(p, e->id, e->msg, e->len);
    return;
  }
}

static void step(struct swarm *s, uint32_t i, const struct event *e) {
  struct rn_cluster *c = s->nodes[i].c;
  const struct rn_addr from = swarm_addr(e->from);
  const uint64_t now = s->now + s->nodes[i].ahead_ns, begun_ns = meter(s, i);
  switch (e->kind) {
  case TICK:
    rn_cluster_tick(c, now);
    break;
  case REQUEST: {
    int err = rn_cluster_heard(c, &from, request_keep(s, e), e->msg, e->len, now);
    RN_ASSERT(err == RN_OK);
    break;
  }
  case ANSWER:
    rn_cluster_answered(c, e->id, e->msg, e->len, now);
    break;
  }
  s->nodes[i].cpu_ns += meter(s, i) - begun_ns;
  /* Only now and then: the check takes time in proportion to the members. */
  if (rn_rng_below(&s->rng, s->cfg.nodes) == 0)
    RN_ASSERT(rn_cluster_check(c) == RN_OK);
}

static void happen(struct swarm *s, struct event *e) {
  struct node *n = &s->nodes[e->node];
  const bool there = n->c != NULL || n->p != NULL;
  if (there && n->frozen && n->life == e->life) {
    if (n->waiting_count == n->waiting_room) {
      n->waiting_room = n->waiting_room ? 2 * n->waiting_room : 16;
      n->waiting = realloc(n->waiting, n->waiting_room * sizeof(*e));
      RN_ASSERT(n->waiting != NULL);
    }
    n->waiting[n->waiting_count++] = *e;
    return;
  }
  /* After a restart a request still arrives, at the new process: the connection is made anew. All
   * other events of the old process are dropped. */
  if (there && (n->life == e->life || e->kind == REQUEST)) {
    s->acting = e->node;
    if (n->c != NULL)
      step(s, e->node, e);
    else
      published_step(s, e->node, e);
    schedule(s, e->node);
  }
  free(e->msg);
}

void swarm_run(struct swarm *s, uint64_t ns) {
  const uint64_t until = s->now + ns;
  while (s->count > 0 && s->heap[0].at <= until) {
    struct event e = pop(s);
    s->now = e.at;
    happen(s, &e);
  }
  s->now = until;
}

/* ---- what is done to nodes ---- */

static void drop_waiting(struct node *n) {
  for (uint32_t i = 0; i < n->waiting_count; i++)
    free(n->waiting[i].msg);
  free(n->waiting);
  n->waiting = NULL;
  n->waiting_count = n->waiting_room = 0;
}

void swarm_kill(struct swarm *s, uint32_t i) {
  struct node *n = &s->nodes[i];
  free(n->c); /* c is at the start of its memory */
  free(n->p);
  n->c = NULL;
  n->p = NULL;
  drop_waiting(n);
}

void swarm_freeze(struct swarm *s, uint32_t i, bool frozen) {
  struct node *n = &s->nodes[i];
  n->frozen = frozen;
  for (uint32_t k = 0; !frozen && k < n->waiting_count; k++) {
    n->waiting[k].at = s->now;
    push(s, n->waiting[k]);
  }
  if (!frozen)
    n->waiting_count = 0;
}

void swarm_mute(struct swarm *s, uint32_t i, bool mute) { s->nodes[i].p->mute = mute; }

void swarm_cut(struct swarm *s, uint32_t i, uint32_t k, bool cut) {
  s->cuts[(size_t)i * s->cfg.nodes + k] = cut;
}

void swarm_slow(struct swarm *s, uint32_t i, uint64_t up_to_ns) { s->nodes[i].slow_ns = up_to_ns; }

void swarm_jump(struct swarm *s, uint32_t i, uint64_t ns) {
  s->nodes[i].ahead_ns += ns;
  if (s->nodes[i].c != NULL)
    schedule(s, i);
}

/* Bypasses the protocol, which would need messages between every two nodes. */
void swarm_acquaint(struct swarm *s) {
  const size_t room = (size_t)s->cfg.nodes * RN_CLUSTER_SELF_MAX;
  struct rn_bin_writer w = { .buf = malloc(room), .cap = room };
  struct rn_swim_update *selves = calloc(s->cfg.nodes, sizeof(*selves));
  RN_ASSERT(w.buf != NULL && selves != NULL);
  for (uint32_t k = 0; k < s->cfg.nodes; k++) {
    size_t at = w.len, used;
    if (s->nodes[k].c == NULL)
      continue;
    rn_member_put(&w, rn_members_self(s->nodes[k].c->members));
    int err = rn_swim_update_get(w.buf + at, w.len - at, &selves[k], &used);
    RN_ASSERT(err == RN_OK);
  }
  /* One table after the other, so that each stays in the cache. */
  for (uint32_t i = 0; i < s->cfg.nodes; i++) {
    struct rn_cluster *c = s->nodes[i].c;
    if (c == NULL)
      continue;
    for (uint32_t k = 0; k < s->cfg.nodes; k++)
      if (k != i && s->nodes[k].c != NULL)
        rn_members_apply(c->members, &selves[k], RN_MEMBER_ITSELF, s->now, NULL);
    c->watches_stale = true;
    c->compare.informed = true;
  }
  free(selves);
  free(w.buf);
}

void swarm_tap(struct swarm *s, swarm_message *on_message) { s->on_message = on_message; }

/* ---- the object ---- */

struct swarm *swarm_new(const struct swarm_config *cfg, swarm_event *on_event, void *app) {
  struct swarm *s = calloc(1, sizeof(*s));
  RN_ASSERT(s != NULL && cfg->nodes <= SWARM_NODES_MAX);
  s->cfg = *cfg;
  s->on_event = on_event;
  s->app = app;
  rn_rng_init(&s->rng, cfg->seed);
  s->now = SWARM_S;
  s->request_spare = NOBODY;
  s->nodes = calloc(cfg->nodes, sizeof(*s->nodes));
  s->cuts = calloc(cfg->nodes, cfg->nodes);
  RN_ASSERT(s->nodes != NULL && s->cuts != NULL);
  return s;
}

void swarm_free(struct swarm *s) {
  for (uint32_t i = 0; i < s->cfg.nodes; i++) {
    swarm_kill(s, i);
    for (struct said *said = s->nodes[i].said, *earlier; said != NULL; said = earlier) {
      earlier = said->earlier;
      free(said);
    }
  }
  for (uint32_t i = 0; i < s->count; i++)
    free(s->heap[i].msg);
  free(s->heap);
  free(s->requests);
  free(s->cuts);
  free(s->nodes);
  free(s);
}

uint64_t swarm_now(const struct swarm *s) { return s->now; }
struct rn_cluster *swarm_node(const struct swarm *s, uint32_t i) { return s->nodes[i].c; }
uint64_t swarm_cpu_ns(const struct swarm *s, uint32_t i) { return s->nodes[i].cpu_ns; }
struct rn_member *swarm_member(const struct swarm *s, uint32_t i, uint32_t k) {
  char id[64];
  swarm_id(k, id);
  return rn_members_by_id(rn_cluster_members(s->nodes[i].c), (struct rn_bin_str){ id, strlen(id) });
}

enum rn_swim_state swarm_view(const struct swarm *s, uint32_t i, uint32_t k) {
  char id[64];
  swarm_id(k, id);
  if (s->nodes[i].p != NULL)
    return published_view(s->nodes[i].p, id);
  const struct rn_member *member = swarm_member(s, i, k);
  return member != NULL ? (enum rn_swim_state)member->state : RN_SWIM_STATE_COUNT;
}
