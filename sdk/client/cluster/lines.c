/* sdk/client/cluster/lines.c */
#include "client/cluster/lines.h"

#include <stdlib.h>
#include <string.h>

#include "quic/window.h"
#include "util/err.h"
#include "wait/dispatch.h"
#include "wire/claim.h"

struct rn_lines {
  struct rn_dispatch *dispatch;
  struct rn_rpc_client *rpc;
  const struct rn_lines_ops *ops;
  void *ctx;
  struct rn_list claims;
  uint32_t streams;
};

struct rn_lined {
  struct rn_dispatch_job job;
  struct rn_lined_job is;
  struct rn_lines *lines;
};

/* It lives as long as its call. */
struct claim {
  struct rn_list node;
  struct rn_lines *lines;
  struct rn_post *post;            /* NULL: it is released */
  struct rn_rpc_client_call *call; /* NULL: it is ending */
  struct rn_quic_conn *conn;
  void *worker;
};

static struct rn_lined *lined_of(struct rn_dispatch_job *job) {
  return RN_LIST_ENTRY(job, struct rn_lined, job);
}

/* ---- claims ---- */

static void on_grant(void *user, struct rn_rpc_client_call *call, const uint8_t *data, size_t len) {
  const struct claim *k = user;
  (void)call;
  if (k->post != NULL && len == RN_CLAIM_GRANT_BYTES) /* not a failed item */
    rn_dispatch_granted(k->lines->dispatch, k->post, rn_wire_u32(data));
}

static void on_claim_ended(void *user, struct rn_rpc_client_call *call,
                           const struct rn_rpc_result *r) {
  struct claim *k = user;
  (void)call;
  k->call = NULL;
  if (k->post != NULL)
    rn_dispatch_lost(k->lines->dispatch, k->post,
                     r->status != NULL && r->status->code != RPCNET_CODE_OK &&
                         (r->status->has & RN_HAS(NO_PLACE)) == 0);
  k->lines->ops->drop(k->worker);
  rn_list_remove(&k->node);
  free(k);
}

static int open_claim(const struct claim *from, const struct rn_lined_job *job, uint64_t age_ns) {
  static const struct rn_rpc_stream_events events = { .item = on_grant, .done = on_claim_ended };
  uint8_t field[RN_CLAIM_FIELD_BYTES];
  const struct rn_context context = rn_claim_context(
      &(struct rn_claim){ job->method, strlen(job->method), job->streaming, age_ns }, field);
  struct claim *k = malloc(sizeof(*k));
  if (k == NULL)
    return RN_ERR_AGAIN;
  *k = *from;
  if (rn_rpc_client_stream_with(k->lines->rpc, k->conn, RN_CLAIM_METHOD, &context, 0, &events, k,
                                &k->call) != RN_OK) {
    free(k);
    return RN_ERR_AGAIN;
  }
  (void)rn_rpc_client_send_end(k->call);
  rn_list_push_back(&k->lines->claims, &k->node);
  k->post->claim = k;
  return RN_OK;
}

static int on_claim(void *ctx, struct rn_post *post, struct rn_dispatch_job *job,
                    const struct rn_addr *addr, uint64_t age_ns) {
  struct rn_lines *l = ctx;
  struct claim k = { .lines = l, .post = post };
  (void)addr;
  k.worker = l->ops->hold(l->ctx, post->key, &k.conn);
  if (k.worker == NULL)
    return RN_ERR_AGAIN;
  /* A node with places has a small first window. An older node would count a claim as an error. */
  const bool knows = rn_quic_conn_has_blocks(k.conn) &&
                     (post->has_places || rn_quic_conn_peer_window(k.conn) <= RN_QUIC_FIRST_WINDOW);
  const int err = knows ? open_claim(&k, &lined_of(job)->is, age_ns) : RN_ERR_PROTO;
  if (err != RN_OK)
    l->ops->drop(k.worker);
  return err;
}

static void on_release(void *ctx, struct rn_post *post, bool was_used) {
  struct claim *k = post->claim;
  (void)ctx;
  k->post = NULL;
  if (!was_used && k->call != NULL)
    rn_rpc_client_abandon(k->call);
}

/* ---- jobs ---- */

static int on_pick(void *ctx, struct rn_dispatch_job *job, struct rn_dispatch_choice *c) {
  const struct rn_lines *l = ctx;
  return l->ops->pick(l->ctx, lined_of(job)->is.job,
                      &(struct rn_bal_filter){ rn_dispatch_may, rn_dispatch_take, c });
}

static void on_start(void *ctx, struct rn_dispatch_job *job, const struct rn_dispatch_choice *c) {
  struct rn_lines *l = ctx;
  const struct claim *k = c->post != NULL ? c->post->claim : NULL;
  l->streams -= lined_of(job)->is.streaming;
  l->ops->start(l->ctx, lined_of(job)->is.job, k != NULL ? k->conn : NULL);
}

static void starve(const struct rn_lined *j) {
  if (j->is.is_pinned && j->job.line_id != 0)
    j->lines->ops->starved(j->lines->ctx, j->is.job);
}

static void on_refuse(void *ctx, struct rn_dispatch_job *job, enum rn_verdict why) {
  static const enum rn_lines_refusal refusals[] = {
    [RN_SHED] = RN_LINES_SHED, [RN_QUEUE_FULL] = RN_LINES_FULL, [RN_UNSERVED] = RN_LINES_UNSERVED
  };
  struct rn_lines *l = ctx;
  l->streams -= lined_of(job)->is.streaming;
  starve(lined_of(job));
  l->ops->refuse(l->ctx, lined_of(job)->is.job, refusals[why]);
}

static uint64_t key_of(const char *text) { return rn_bal_key(text, strlen(text)); }

struct rn_lined *rn_lined_new(struct rn_lines *l, const struct rn_lined_job *job) {
  struct rn_lined *j = malloc(sizeof(*j));
  if (j != NULL)
    *j = (struct rn_lined){
      .job = { .w = { .since_ns = job->since_ns, .deadline_ns = job->until_ns },
               .method = key_of(job->method) + 3 * key_of(job->tags) + job->streaming,
               .is_pinned = job->is_pinned },
      .is = *job,
      .lines = l
    };
  return j;
}

bool rn_lined_place(struct rn_lined *j) {
  struct rn_lines *l = j->lines;
  struct rn_dispatch_choice c;
  const int err = rn_dispatch_choose(l->dispatch, &j->job, &c);
  if (err == RN_OK)
    l->ops->start(l->ctx, j->is.job, NULL);
  if (err != RN_ERR_AGAIN)
    return err == RN_OK;
  const enum rn_verdict verdict = rn_dispatch_wait(l->dispatch, &j->job);
  l->streams += j->is.streaming;
  if (verdict != RN_WAITS)
    on_refuse(l, &j->job, verdict);
  return true;
}

void rn_lined_refused(struct rn_lined *j, uint64_t key, bool was_full) {
  rn_dispatch_refused(j->lines->dispatch, &j->job, key, was_full);
}

bool rn_lined_has_waited(const struct rn_lined *j) { return j->job.has_waited; }

void rn_lined_end(struct rn_lined *j, bool was_answered) {
  if (rn_job_waits(&j->job)) {
    j->lines->streams -= j->is.streaming;
    starve(j);
  }
  rn_dispatch_end(j->lines->dispatch, &j->job, was_answered);
  free(j);
}

/* ---- the object ---- */

struct rn_lines *rn_lines_new(struct rn_rpc_client *rpc, struct rn_wheel *wheel, uint32_t jobs,
                              const struct rn_lines_ops *ops, void *ctx) {
  static const uint64_t grace_ns = RN_LINES_GRACE_S * UINT64_C(1000000000);
  static const struct rn_dispatch_ops own = { .pick = on_pick,
                                              .start = on_start,
                                              .refuse = on_refuse,
                                              .claim = on_claim,
                                              .release = on_release };
  /* A part of `waiting` is reserved for other clients, and there are none. */
  const struct rn_dispatch_limits limits = {
    .waiting = 4 * jobs, .clients = 1, .lines = RN_LINES, .posts = RN_LINES_CLAIMS - RN_LINES
  };
  struct rn_lines *l = calloc(1, sizeof(*l) + 64 + rn_dispatch_footprint(&limits));
  if (l == NULL)
    return NULL;
  const struct rn_dispatch_params params = {
    .limits = limits, .grace_ns = &grace_ns, .wheel = wheel, .ops = &own, .ctx = l
  };
  char *mem = (char *)(l + 1);
  *l = (struct rn_lines){ .rpc = rpc, .ops = ops, .ctx = ctx };
  l->dispatch = rn_dispatch_init(mem + -(uintptr_t)mem % 64, &params);
  rn_list_init(&l->claims);
  return l;
}

void rn_lines_free(struct rn_lines *l) {
  while (l != NULL && !rn_list_empty(&l->claims))
    rn_rpc_client_abandon(RN_LIST_ENTRY(l->claims.next, struct claim, node)->call);
  free(l);
}

void rn_lines_changed(struct rn_lines *l) { rn_dispatch_changed(l->dispatch); }
uint32_t rn_lines_jobs(const struct rn_lines *l) { return (uint32_t)l->dispatch->stats.waiting; }
uint32_t rn_lines_streams(const struct rn_lines *l) { return l->streams; }
