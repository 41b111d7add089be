/* lib/rpc/forward/forward_queue.c: calls that wait for a place at a worker, and the streams of
 * their claims. wait/dispatch.h makes the decisions. */
#include "config/config.h"
#include "quic/window.h"
#include "rpc/forward/forward_priv.h"
#include "util/err.h"
#include "util/hash.h"
#include "wire/claim.h"

#include <string.h>

static struct fwd_call *call_of(const struct rn_dispatch_job *job) {
  return RN_LIST_ENTRY(job, struct fwd_call, job);
}

/* ---- jobs ---- */

void queue_make_job(struct fwd_call *k, const struct fwd_first *first) {
  const struct rn_forward_route *r = k->route;
  uint8_t head[HEAD_BYTES];
  if (k->is_job)
    return;
  const struct rn_forward_question q = try_question(k, first, head);
  const uint64_t late_ns = call_late_ns(k),
                 end_ns = late_ns < k->expires_ns ? late_ns : k->expires_ns;
  const bool has_deadline = k->expires_ns != UINT64_MAX, unary = k->kind == RN_HANDLER_UNARY;
  const bool has_end = end_ns != UINT64_MAX && (unary || has_deadline);
  k->is_job = true;
  k->gauge = (struct rn_gauge){ 0 };
  k->job =
      (struct rn_dispatch_job){ .w = { .since_ns = k->begun_ns,
                                       .deadline_ns = has_end ? end_ns : 0,
                                       .client = k->holder,
                                       .is_silent = unary && !has_deadline },
                                .method = rn_siphash(k->f->hash_key, q.method, q.method_bytes) +
                                          r->counts + (unary ? 0 : 2),
                                .most = r->cfg->max_per_worker,
                                .counts = r->counts,
                                .is_pinned = r->is_pinned };
}

void queue_wait(struct fwd_call *k) {
  const enum rn_verdict verdict = rn_dispatch_wait(k->f->dispatch, &k->job);
  if (verdict != RN_WAITS) {
    end_failed(k, verdict == RN_SHED ? WHY_SHED : WHY_QUEUE);
    return;
  }
  try_forgive(k);
  call_wait_begins(k);
  call_arm(k);
}

/* A call that workers have failed does not wait for a new one. */
static int on_pick(void *ctx, struct rn_dispatch_job *job, struct rn_dispatch_choice *c) {
  struct rn_forward *f = ctx;
  struct fwd_call *k = call_of(job);
  const int err = try_pick(k, f->first, c);
  return err == RN_ERR_NOENT && k->tried_count > __builtin_popcount(k->excused) ? RN_ERR_REFUSED
                                                                                : err;
}

static void on_start(void *ctx, struct rn_dispatch_job *job, const struct rn_dispatch_choice *c) {
  const struct rn_forward *f = ctx;
  struct fwd_call *k = call_of(job);
  if (f->ops->waited != NULL)
    f->ops->waited(f->ctx, forward_now(f) - k->begun_ns);
  call_wait_ends(k);
  try_start(k, c);
}

/* Other calls pass a hung worker that is full, but pinned calls do so only once it is ejected. */
void queue_starved(struct fwd_call *k) {
  struct rn_forward *f = k->f;
  if (k->job.is_pinned && f->ops->starved != NULL && try_pick(k, NULL, NULL) == RN_OK)
    f->ops->starved(f->ctx, f->picked, k->begun_ns);
}

static void on_refuse(void *ctx, struct rn_dispatch_job *job, enum rn_verdict why) {
  (void)ctx;
  queue_starved(call_of(job));
  end_failed(call_of(job), why == RN_SHED ? WHY_SHED : WHY_UNSERVED);
}

/* A worker that has places measures its callers itself. Under max_per_worker it does not know that
 * others wait. */
bool queue_finds_slow(struct fwd_call *k) {
  const struct fwd_try *t = k->from != NULL ? k->from : k->last;
  if (t == NULL || !try_is_live(t) || t->count == RN_PLACES_NONE ||
      !rn_dispatch_is_wanted(k->f->dispatch, t->count))
    return false;
  /* The client hears of new credit only in steps, so it must have plenty. */
  const bool has_credit =
      k->req.end <= k->req_credited + rn_quic_stream_window(k->client).first / 2;
  const struct rn_gauged call = { .s = k->client,
                                  .sent = k->req.end,
                                  .awaits_input = t->state == TRY_OPEN && !t->closed &&
                                                  !call_is_whole(k) && has_credit,
                                  .is_partial = k->kind == RN_HANDLER_UNARY };
  return rn_gauge_look(k->f->server, &k->gauge, &call);
}

/* ---- reloads and drains ---- */

/* act may end the call. */
static void for_each_waiting(struct rn_forward *f, void (*act)(struct fwd_call *k)) {
  for (struct rn_list *n = f->calls.next; n != &f->calls;) {
    struct fwd_call *k = RN_LIST_ENTRY(n, struct fwd_call, node);
    n = n->next;
    if (k->in_queue)
      act(k);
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
    end_failed(k, k->may_have_run ? WHY_BROKEN : WHY_NO_WORKER);
    return;
  }
  if (r == k->route && k->job.most == r->cfg->max_per_worker && k->job.is_pinned == r->is_pinned)
    return;
  const uint64_t pin = r->is_pinned ? k->job.pin : 0;
  rn_dispatch_end(f->dispatch, &k->job, false);
  move_to(k, r);
  k->is_job = false;
  queue_make_job(k, NULL);
  k->job.pin = pin;
  queue_wait(k);
}

void rn_forward_reroute(struct rn_forward *f) { for_each_waiting(f, reroute); }

static void give_back(struct fwd_call *k) {
  if (!k->may_have_run)
    end_failed(k, WHY_DRAINING);
}

void rn_forward_give_back(struct rn_forward *f) { for_each_waiting(f, give_back); }

/* ---- claims ---- */

/* The user of a claim's stream is no pointer. It has the number of bytes that were read in its
 * lowest byte, and the grant's value above that. */
static void claim_data(void *owner, struct rn_quic_stream *s, const uint8_t *data, size_t len,
                       bool fin) {
  static const uint8_t head[] = { RN_BLOCK_EMPTY, RN_CLAIM_GRANT_BYTES, 0, 0, 0 };
  struct rn_post *post = owner;
  uintptr_t state = (uintptr_t)rn_quic_stream_user(s);
  rn_quic_stream_consume(s, len);
  for (size_t i = 0; i < len; i++) {
    const size_t at = state++ & UINT8_MAX;
    if (at < sizeof(head) && data[i] != head[at]) { /* NO_PLACE, or else a failed item */
      rn_dispatch_lost(rn_post_dispatch(post), post, at > 0);
      return;
    }
    if (at >= sizeof(head))
      state |= (uintptr_t)data[i] << 8 * (at - sizeof(head) + 1);
    if (at + 1 == sizeof(head) + RN_CLAIM_GRANT_BYTES) {
      rn_dispatch_granted(rn_post_dispatch(post), post, (uint32_t)(state >> 8));
      return;
    }
  }
  rn_quic_stream_set_user(s, (void *)state);
  if (fin)
    rn_dispatch_lost(rn_post_dispatch(post), post, false);
}

static void claim_reset(void *owner, struct rn_quic_stream *s, uint64_t code) {
  (void)s, (void)code;
  rn_dispatch_lost(rn_post_dispatch(owner), owner, false);
}

static void claim_closed(void *owner, struct rn_quic_stream *s) {
  struct rn_post *post = owner;
  rn_pool_stream_closed(rn_quic_stream_conn(s));
  post->claim = NULL;
  claim_reset(post, s, 0);
}

static void on_release(void *ctx, struct rn_post *post, bool was_used) {
  struct rn_quic_stream *s = post->claim;
  (void)ctx;
  if (s == NULL)
    return;
  post->claim = NULL;
  rn_quic_stream_own(s, &rn_quic_stream_ignored, NULL);
  rn_pool_stream_closed(rn_quic_stream_conn(s));
  if (was_used)
    return;
  rn_quic_stream_reset(s, 0);
  rn_quic_stream_stop(s, 0);
}

static int write_claim(struct rn_quic_stream *s, struct fwd_call *k, uint64_t age_ns) {
  static const uint8_t length[4] = { sizeof(RN_CLAIM_METHOD) - 1 }, end_marker[4] = { 0 };
  uint8_t head[HEAD_BYTES], field[RN_CLAIM_FIELD_BYTES], block[2 + RN_CLAIM_FIELD_BYTES];
  const struct rn_forward_question q = try_question(k, NULL, head);
  const struct rn_claim claim = { q.method, q.method_bytes, k->kind == RN_HANDLER_STREAMING,
                                  age_ns };
  const struct rn_context x = rn_claim_context(&claim, field);
  const struct rn_quic_part parts[] = { { block, rn_context_put(&x, block, sizeof(block)) },
                                        { length, sizeof(length) },
                                        { RN_CLAIM_METHOD, length[0] },
                                        { end_marker, sizeof(end_marker) } };
  return rn_quic_stream_writev(s, parts, sizeof(parts) / sizeof(parts[0]), true);
}

static int on_claim(void *ctx, struct rn_post *post, struct rn_dispatch_job *job,
                    const struct rn_addr *worker, uint64_t age_ns) {
  static const struct rn_quic_stream_events events = { .data = claim_data,
                                                       .reset = claim_reset,
                                                       .closed = claim_closed };
  struct rn_forward *f = ctx;
  struct rn_quic_conn *c;
  struct rn_quic_stream *s;
  const int err = rn_pool_get(f->pool, worker, NULL, &c);
  if (err != RN_OK)
    return err;
  /* A node with places has a small first window. Another one would count the claim as an error. */
  if (!rn_quic_conn_has_blocks(c) ||
      (!post->has_places && rn_quic_conn_peer_window(c) > RN_QUIC_FIRST_WINDOW))
    return RN_ERR_PROTO;
  if (rn_quic_stream_open(c, &s) != RN_OK)
    return RN_ERR_AGAIN;
  rn_pool_stream_opened(c);
  rn_quic_stream_own(s, &events, post);
  post->claim = s;
  if (write_claim(s, call_of(job), age_ns) == RN_OK)
    return RN_OK;
  on_release(f, post, false);
  return RN_ERR_AGAIN;
}

const struct rn_dispatch_ops fwd_dispatch_ops = {
  .pick = on_pick, .start = on_start, .refuse = on_refuse, .claim = on_claim, .release = on_release
};
