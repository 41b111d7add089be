/* lib/rpc/forward/forward_queue.c: calls that wait for a place at a worker, and their
 * claims. wait/dispatch.h makes the decisions. */
#include "config/config.h"
#include "quic/liveness.h"
#include "quic/window.h"
#include "rpc/client.h"
#include "rpc/forward/forward_priv.h"
#include "util/err.h"
#include "util/hash.h"
#include "wire/claim.h"

#include <string.h>

#define WANTED_BYTES 2U

static struct fwd_call *call_of(const struct rn_dispatch_job *job) {
  return RN_LIST_ENTRY(job, struct fwd_call, job);
}

/* ---- jobs ---- */

static void fill_job(struct fwd_call *k, const struct fwd_first *first) {
  const struct rn_forward_route *r = k->route;
  uint8_t head[HEAD_BYTES];
  const struct rn_forward_question q = try_question(k, first, head);
  const uint64_t late_ns = call_late_ns(k),
                 end_ns = late_ns < k->expires_ns ? late_ns : k->expires_ns;
  const bool has_deadline = k->expires_ns != UINT64_MAX, unary = k->kind == RN_HANDLER_UNARY;
  const bool has_end = end_ns != UINT64_MAX && (unary || has_deadline);
  k->job = (struct rn_dispatch_job){
    .w = { .since_ns = k->begun_ns,
           .deadline_ns = has_end ? end_ns : 0,
           .client = k->holder,
           .caller_key = k->caller_key,
           .waited_ms = k->waited_ms,
           .origin = k->holder + (uint32_t)rn_quic_conn_born_ns(rn_quic_stream_conn(k->client)),
           .rtt_ns = rn_quic_conn_rtt_ns(rn_quic_stream_conn(k->client)),
           .is_silent = !has_deadline || (k->traits & RN_TRAIT_UNNAMED) != 0,
           .has_timer = has_deadline && end_ns == k->expires_ns },
    .method = rn_siphash(k->f->hash_key, q.method, q.method_bytes) + r->counts + (unary ? 0 : 2),
    .most = r->cfg->max_per_worker,
    .counts = r->counts,
    .is_pinned = r->is_pinned
  };
}

void queue_make_job(struct fwd_call *k, const struct fwd_first *first) {
  if (k->place != PLACE_PLAIN)
    return;
  fill_job(k, first);
  k->place = PLACE_JOB;
}

/* Why k has waited for all of its time, in a queue that stood still. */
static enum rn_reason reason_of_wait(struct fwd_call *k) {
  const struct rn_forward *f = k->f;
  uint8_t head[HEAD_BYTES];
  const struct rn_forward_question q = try_question(k, NULL, head);
  if (k->may_have_run)
    return RN_REASON_FWD_EXPIRED;
  if (f->ops->has_worker(f->ctx, &q, &(struct rn_addr){ 0 }))
    return RN_REASON_DEADLINE_WAITING;
  return f->ops->is_offered != NULL && f->ops->is_offered(f->ctx, &q) ? RN_REASON_FWD_UNREACHED
                                                                      : RN_REASON_FWD_WAITED;
}

static void refuse(struct fwd_call *k, enum rn_verdict why) {
  static const enum rn_reason reasons[] = { [RN_SHED] = RN_REASON_FWD_SHED,
                                            [RN_QUEUE_FULL] = RN_REASON_FWD_QUEUE,
                                            [RN_UNSERVED] = RN_REASON_FWD_UNSERVED };
  end_failed(k, why == RN_EXPIRED ? reason_of_wait(k) : reasons[why]);
}

/* Clients of the Rust crate never send a call again, so theirs stay. */
static void give_back(struct fwd_call *k) {
  if (k->f->drains && k->blocks && !k->may_have_run && (k->traits & RN_TRAIT_LAST_RESORT) == 0)
    end_failed(k, RN_REASON_FWD_DRAINING);
}

/* Whether the call waits while no worker serves its method. A client with a standby director tries
 * that first, and comes back without the field. */
static bool awaits_worker(const struct fwd_call *k, const struct rn_forward_question *q) {
  static const char health[] = "grpc.health.v1.Health.";
  return (!k->has_standby || k->may_have_run) &&
         (q->method_bytes < sizeof(health) || memcmp(q->method, health, sizeof(health) - 1) != 0);
}

static void wait_ends(struct fwd_call *k) {
  rn_waited_end(&k->wait, forward_now(k->f));
  k->place = PLACE_WAITED;
}

void queue_wait(struct fwd_call *k) {
  uint8_t head[HEAD_BYTES];
  const struct rn_forward_question q = try_question(k, NULL, head);
  if (!awaits_worker(k, &q) && !k->f->ops->has_worker(k->f->ctx, &q, &(struct rn_addr){ 0 })) {
    end_failed(k, RN_REASON_FWD_NO_WORKER);
    return;
  }
  const enum rn_verdict verdict = rn_dispatch_wait(k->f->dispatch, &k->job);
  if (verdict != RN_WAITS) {
    refuse(k, verdict);
    return;
  }
  if (k->place != PLACE_QUEUED)
    rn_waited_begin(&k->wait, k->place == PLACE_JOB, k->meter, forward_now(k->f));
  k->place = PLACE_QUEUED;
  k->tried_count = 0;
  if (k->job.gone_ns != 0) /* the grace limits this wait */
    k->retry.refusals = 0;
  call_arm(k);
  give_back(k);
}

/* Other calls pass a hung worker that is full, but pinned calls do so only once it is ejected. */
void queue_give_up(struct fwd_call *k) {
  struct rn_forward *f = k->f;
  if (k->job.is_pinned && f->ops->starved != NULL && try_pick(k, NULL, NULL) == RN_OK)
    f->ops->starved(f->ctx, f->picked, k->begun_ns);
  wait_ends(k);
}

/* The worker decides by wait/last_resort.h. A call that it refuses comes back to its turn here. */
static __attribute__((noinline)) int pick_leaver(struct fwd_call *k, struct rn_dispatch_choice *c) {
  struct rn_forward *f = k->f;
  uint8_t head[HEAD_BYTES];
  if (c->queue == NULL || c->claims || c->only_pins || k->leavers != LEAVERS_NOW)
    return RN_ERR_NOENT;
  struct rn_forward_question q = try_question(k, NULL, head);
  q.choice = c;
  const int err = f->ops->pick_leaver(f->ctx, &q, &f->picked, &f->picked_addr);
  if (err == RN_OK)
    k->leavers = LEAVERS_PICKED;
  else if (err == RN_ERR_AGAIN) /* the method has been served until now, so its grace is renewed */
    k->job.gone_ns = forward_now(f) - 1;
  return err;
}

/* A call that a leaver has refused must not stand in the way of calls that it admits. */
static __attribute__((noinline)) bool awaits_successor(struct fwd_call *k) {
  const struct rn_forward *f = k->f;
  uint8_t head[HEAD_BYTES];
  const struct rn_forward_question q = try_question(k, NULL, head);
  return f->ops->has_leaver(f->ctx, &q);
}

static int on_pick(void *ctx, struct rn_dispatch_job *job, struct rn_dispatch_choice *c) {
  struct rn_forward *f = ctx;
  struct fwd_call *k = call_of(job);
  int err = forward_now(f) < f->leavers_until_ns ? pick_leaver(k, c) : RN_ERR_NOENT;
  if (err == RN_ERR_NOENT)
    err = try_pick(k, f->first, c);
  if (err == RN_OK)
    return RN_OK;
  uint8_t head[HEAD_BYTES];
  const struct rn_forward_question q = try_question(k, f->first, head);
  if (f->ops->gone_ns != NULL) /* the first worker to come back may lack the method */
    job->gone_ns = rn_most(job->gone_ns, f->ops->gone_ns(f->ctx, &q));
  return err == RN_ERR_NOENT && !awaits_worker(k, &q) ? RN_ERR_REFUSED : err;
}

static void on_start(void *ctx, struct rn_dispatch_job *job, const struct rn_dispatch_choice *c) {
  struct rn_forward *f = ctx;
  struct fwd_call *k = call_of(job);
  const bool to_leaver = k->leavers == LEAVERS_PICKED;
  if (to_leaver) {
    k->leavers = LEAVERS_NEVER;
    f->stats.to_leavers++;
  }
  call_enter(k);
  if (f->ops->waited != NULL)
    f->ops->waited(f->ctx, forward_now(f) - k->begun_ns);
  wait_ends(k);
  if (!call_is_asked(k)) /* its client could not send meanwhile */
    k->moved_ns = forward_now(f);
  try_start(k, c, to_leaver);
  call_leave(k);
}

static void on_refuse(void *ctx, struct rn_dispatch_job *job, enum rn_verdict why) {
  struct fwd_call *k = call_of(job);
  (void)ctx;
  call_enter(k);
  refuse(k, why);
  call_leave(k);
}

/* ---- clients that stall in a slot ---- */

static bool on_is_stalled(void *ctx, const struct rn_dispatch_job *job) {
  const struct rn_forward *f = ctx;
  struct fwd_call *k = call_of(job);
  return (k->leavers != LEAVERS_NOW && awaits_successor(k)) ||
         (!call_is_whole(k) && rn_gauge_is_stalled(f->server, rn_quic_stream_conn(k->client)));
}

/* We see only the calls that wait on this lcore. The worker tells of the others: while they wait
 * for the slot of an incomplete message, that stream gets WANTED_BYTES of credit each second. */
void queue_note_credit(const struct fwd_try *t) {
  struct fwd_flow *flow = &t->call->flow;
  const uint32_t credit = (uint32_t)rn_quic_stream_credit_end(t->s);
  flow->is_wanted |= credit - flow->worker_credit == WANTED_BYTES;
  flow->worker_credit = credit;
}

/* The client hears of new credit only in steps, so it must have plenty. */
static bool has_credit(const struct fwd_call *k) {
  return k->req.end <= k->req_credited + rn_quic_stream_window(k->client).first / 2;
}

void queue_tell_pause(struct fwd_call *k) {
  struct fwd_flow *flow = call_flow(k);
  const struct fwd_try *t = &k->tries[try_is_live(&k->tries[1])];
  const uint64_t now_ns = forward_now(k->f);
  if (call_is_asked(k) || k->client == NULL)
    return;
  struct rn_quic_conn *conn = rn_quic_stream_conn(k->client);
  const bool listens = try_listens(t);
  /* A proxy's message may be waiting for its client, so only a silent link counts. */
  if ((rn_gauge_has_paused(k->f->server, &flow->pause, conn, k->req.end,
                           listens && !k->relayed && has_credit(k)) ||
       rn_gauge_is_slow(k->f->server, &flow->gauge)) &&
      listens && t->blocks && now_ns - flow->told_ns >= RN_PAUSE_TELL_NS) {
    flow->told_ns = now_ns;
    rn_quic_stream_nudge(t->s);
  }
}

enum rn_reason queue_judge(struct fwd_call *k) {
  struct rn_dispatch *d = k->f->dispatch;
  struct fwd_flow *flow = call_flow(k);
  const struct fwd_try *t = &k->tries[try_is_live(&k->tries[1])];
  const uint64_t now_ns = forward_now(k->f);
  if (k->place == PLACE_QUEUED && call_is_whole(k))
    call_caller(k)->claims_until_ns = now_ns + 2 * LOOK_NS;
  if (!try_is_live(t) || k->place == PLACE_PLAIN)
    return RN_REASON_NONE;
  const bool listens = try_listens(t);
  if (listens && k->request == REQUEST_PARTIAL)
    rn_quic_stream_watch(t->s);
  /* A worker cannot tell whose call a claim is for. */
  const bool others_wait = (flow->is_wanted && now_ns >= call_caller(k)->claims_until_ns) ||
                           rn_dispatch_others_wait(d, &k->job, t->count);
  flow->is_wanted = false;
  /* Under max_per_worker, rpc.min_rate is up to us too: the worker does not know that calls
   * wait. */
  if (!(k->request == REQUEST_PARTIAL && others_wait) &&
      !(t->count != RN_SLOTS_NONE && rn_dispatch_is_wanted(d, t->count)))
    return RN_REASON_NONE;
  const struct rn_gauged call = { .s = k->client,
                                  .sent = k->req.end,
                                  .awaits_input = listens && !call_is_whole(k) && has_credit(k),
                                  .is_partial = k->request == REQUEST_PARTIAL,
                                  .begun = call_is_asked(k),
                                  .can_yield = t->blocks && t->count == RN_SLOTS_NONE,
                                  .alone = !others_wait,
                                  .relayed = k->relayed };
  return rn_gauge_look(k->f->server, &flow->gauge, &call);
}

/* ---- reloads and drains ---- */

void call_for_each(struct rn_forward *f, bool queued, void (*act)(struct fwd_call *k)) {
  struct rn_list left;
  rn_list_init(&left);
  rn_list_append(&left, &f->calls);
  while (!rn_list_empty(&left)) {
    struct fwd_call *k = RN_LIST_ENTRY(left.next, struct fwd_call, node);
    rn_list_remove(&k->node);
    rn_list_push_back(&f->calls, &k->node);
    call_enter(k);
    if ((k->place == PLACE_QUEUED) == queued)
      act(k);
    call_leave(k);
  }
}

static void move_to(struct fwd_call *k, struct rn_forward_route *r) {
  if (k->counted)
    rn_share_give(k->route->in_flight, k->holder, 1);
  k->counted &= r->in_flight != NULL;
  if (k->counted)
    rn_share_add(r->in_flight, k->holder, 1);
  k->route->calls--;
  k->route = r;
  r->calls++;
}

static void reroute(struct fwd_call *k) {
  struct rn_forward *f = k->f;
  uint8_t head[HEAD_BYTES];
  const struct rn_forward_question q = try_question(k, NULL, head);
  struct rn_forward_route *r = f->ops->route(f->ctx, q.kind, q.method, q.method_bytes);
  if (r == NULL) {
    end_failed(k, k->may_have_run ? RN_REASON_FWD_BROKEN : RN_REASON_FWD_NO_WORKER);
    return;
  }
  if (r == k->route && k->job.most == r->cfg->max_per_worker && k->job.is_pinned == r->is_pinned)
    return;
  const uint64_t pin = r->is_pinned ? k->job.pin : 0;
  rn_dispatch_end(f->dispatch, &k->job, false);
  move_to(k, r);
  fill_job(k, NULL);
  k->job.pin = pin;
  queue_wait(k);
}

void rn_forward_reroute(struct rn_forward *f) { call_for_each(f, true, reroute); }

static void try_leaver_again(struct fwd_call *k) {
  if (k->leavers == LEAVERS_LATER)
    k->leavers = LEAVERS_NOW;
}

void rn_forward_try_leavers(struct rn_forward *f, uint64_t until_ns) {
  f->leavers_until_ns = until_ns;
  if (rn_dispatch_is_idle(f->dispatch) || forward_now(f) < f->leavers_ns + RN_QUEUE_LOOK_NS)
    return;
  f->leavers_ns = forward_now(f);
  call_for_each(f, true, try_leaver_again);
  rn_dispatch_changed(f->dispatch);
}

void rn_forward_drain(struct rn_forward *f) {
  f->drains = true;
  call_for_each(f, true, give_back);
}

/* ---- claims ---- */

static int on_claim(void *ctx, struct rn_post *post, struct rn_dispatch_job *job,
                    const struct rn_addr *worker, uint64_t age_ns) {
  struct rn_forward *f = ctx;
  uint8_t head[HEAD_BYTES];
  const struct rn_forward_question q = try_question(call_of(job), NULL, head);
  const struct rn_claim claim = { q.method, q.method_bytes, q.kind == RN_HANDLER_STREAMING,
                                  post->ticket, age_ns };
  struct rn_quic_conn *c;
  int err = rn_pool_get(f->pool, worker, NULL, &c);
  if (err == RN_OK)
    err = rn_rpc_claim_open(c, post, &claim);
  if (err == RN_OK)
    rn_pool_stream_opened(c);
  return err;
}

static void on_release(void *ctx, struct rn_post *post, bool was_used) {
  (void)ctx;
  rn_pool_stream_closed(rn_quic_stream_conn(post->claim));
  rn_rpc_claim_release(post, was_used);
}

const struct rn_dispatch_ops fwd_dispatch_ops = { .pick = on_pick,
                                                  .start = on_start,
                                                  .refuse = on_refuse,
                                                  .claim = on_claim,
                                                  .release = on_release,
                                                  .is_stalled = on_is_stalled };
