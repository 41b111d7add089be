/* sdk/client/cluster/place.c: each set of tags that calls ask for has a pool: the workers with
 * these tags that are not down, and a balancer as a director's route has one. */
#include "client/cluster/cluster.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cluster/balance/departures.h"
#include "rpc/handler.h"
#include "util/code.h"
#include "util/err.h"

#define POOLS_KEPT 32u /* further pools are freed when they have no calls */

struct rn_pool_of_tags {
  struct rn_list node;
  struct rn_tags tags;
  uint64_t version; /* of the client when the snapshot was made */
  void *snapshot;
  struct rn_bal *bal;
  struct rn_departures departures;
  char text[]; /* the tags as the user wrote them */
};

/* ---- pools ---- */

static void pool_free(struct rn_pool_of_tags *p) {
  rn_list_remove(&p->node);
  free(p->snapshot);
  free(p->bal);
  free(p);
}

void rn_place_free(struct rn_cluster_client *c) {
  while (!rn_list_empty(&c->pools))
    pool_free(RN_LIST_ENTRY(c->pools.next, struct rn_pool_of_tags, node));
}

static void free_old_pools(struct rn_cluster_client *c) {
  uint32_t count = 0;
  for (struct rn_list *n = c->pools.next, *next; n != &c->pools; n = next) {
    struct rn_pool_of_tags *p = RN_LIST_ENTRY(n, struct rn_pool_of_tags, node);
    next = n->next;
    if (++count >= POOLS_KEPT && rn_bal_in_flight(p->bal) == 0)
      pool_free(p);
  }
}

/* RN_OK; RN_ERR_INVAL: the text is no tags; RN_ERR_SYS: no memory. */
static int pool_new(struct rn_cluster_client *c, const char *text, struct rn_pool_of_tags **out) {
  const struct rn_bal_config cfg = rn_bal_defaults(c->strategy);
  struct rn_pool_of_tags *p = calloc(1, sizeof(*p) + strlen(text) + 1);
  void *mem = aligned_alloc(64, rn_bal_footprint(RN_BAL_WORKERS_MAX));
  int err = p == NULL || mem == NULL ? RN_ERR_SYS : RN_OK;
  if (err == RN_OK && !rn_choice_read_tags(text, &p->tags))
    err = RN_ERR_INVAL;
  if (err == RN_OK)
    err = rn_bal_init(mem, RN_BAL_WORKERS_MAX, &cfg, c->load,
                      rn_rng_below(&c->cl->server.dialler.rng, UINT64_MAX), &p->bal);
  if (err != RN_OK) {
    free(mem);
    free(p);
    return err;
  }
  memcpy(p->text, text, strlen(text));
  free_old_pools(c);
  rn_list_push_front(&c->pools, &p->node);
  *out = p;
  return RN_OK;
}

/* Errors as pool_new. */
static int pool_for(struct rn_cluster_client *c, const char *text, struct rn_pool_of_tags **out) {
  for (struct rn_list *n = c->pools.next; n != &c->pools; n = n->next) {
    *out = RN_LIST_ENTRY(n, struct rn_pool_of_tags, node);
    if (strcmp((*out)->text, text) == 0) {
      rn_list_remove(n);
      rn_list_push_front(&c->pools, n);
      return RN_OK;
    }
  }
  return pool_new(c, text, out);
}

static struct rn_bin_str offer_of(const struct rn_tags *tags) {
  struct rn_bin_str offer = { "", 0 };
  (void)rn_tags_get(tags, (struct rn_bin_str){ RN_OFFER_TAG, strlen(RN_OFFER_TAG) }, &offer);
  return offer;
}

/* Changes with the last four digits of the digest, which is all that a balancer compares. */
static uint64_t left_of(const struct rn_tags *tags) {
  struct rn_bin_str digest = { "", 0 };
  (void)rn_tags_get(tags, (struct rn_bin_str){ RN_DIGEST_TAG, strlen(RN_DIGEST_TAG) }, &digest);
  return digest.len == 16 ? rn_bal_key(digest.p + 12, 4) : 0;
}

static struct rn_bal_spec spec_of(const struct rn_worker *w) {
  const uint32_t weight = w->is.weight < RN_BAL_WEIGHT_MAX ? w->is.weight : RN_BAL_WEIGHT_MAX;
  const struct rn_bin_str offer = offer_of(&w->is.tags);
  return (struct rn_bal_spec){
    .worker = { .key = w->key,
                .addr = w->is.addr,
                .weight = weight > 0 ? weight : 1,
                .slot = w->slot,
                .digest = left_of(&w->is.tags),
                .offer = rn_offer_read(offer.p, offer.len) },
    .id = "",
  };
}

/* RN_OK, or RN_ERR_SYS: no memory. */
static int pool_refresh(struct rn_cluster_client *c, struct rn_pool_of_tags *p) {
  if (p->version == c->version)
    return RN_OK;
  const size_t bytes = rn_worker_set_bytes(c->listed, 0);
  struct rn_bal_spec *specs = malloc((c->listed + 1) * sizeof(*specs));
  void *mem = malloc(bytes);
  const struct rn_worker_set *snapshot;
  uint32_t count = 0;
  if (specs == NULL || mem == NULL) {
    free(specs);
    free(mem);
    return RN_ERR_SYS;
  }
  RN_FOR_WORKERS(w, c) {
    if (w->listed && !w->down && rn_tags_match(&w->is.tags, &p->tags))
      specs[count++] = spec_of(w);
  }
  int err = rn_worker_set_form(mem, bytes, c->version, 0, specs, count, &snapshot);
  if (err == RN_OK)
    err = rn_bal_adopt(p->bal, snapshot);
  RN_ASSERT(err == RN_OK); /* listed workers have different keys, and are not too many */
  rn_departures_note(&p->departures, p->snapshot, snapshot, rn_cluster_client_now(c));
  free(specs);
  free(p->snapshot);
  p->snapshot = mem;
  p->version = c->version;
  return RN_OK;
}

/* A pool has to see each departure when it happens, also before the first call. */
static void refresh_pools(struct rn_cluster_client *c) {
  struct rn_pool_of_tags *all;
  (void)pool_for(c, "", &all);
  for (struct rn_list *n = c->pools.next; n != &c->pools; n = n->next)
    (void)pool_refresh(c, RN_LIST_ENTRY(n, struct rn_pool_of_tags, node));
}

/* ---- jobs that get no worker ---- */

void rn_place_await(struct rn_cluster_client *c, const struct rn_tags *tags) {
  const struct rn_bin_str offer = offer_of(tags);
  for (struct rn_list *n = c->pools.next; n != &c->pools; n = n->next) {
    struct rn_pool_of_tags *p = RN_LIST_ENTRY(n, struct rn_pool_of_tags, node);
    if (rn_tags_match(tags, &p->tags))
      rn_departures_await(&p->departures, offer.p, offer.len, rn_cluster_client_now(c));
  }
}

bool rn_place_is_offered(struct rn_cluster_client *c, const struct rn_choice *choice,
                         uint64_t except_key) {
  const uint64_t method_key = rn_bal_key(choice->method, strlen(choice->method));
  struct rn_tags tags;
  (void)rn_choice_read_tags(choice->tags, &tags);
  RN_FOR_WORKERS(w, c) {
    const struct rn_offer offer = spec_of(w).worker.offer;
    if (w->key != except_key && rn_place_allows(choice, &tags, w) &&
        !rn_offer_lacks(&offer, method_key))
      return true;
  }
  return false;
}

struct rn_worker *rn_place_leaver(struct rn_cluster_client *c, const struct rn_choice *choice) {
  const uint64_t now_ns = rn_cluster_client_now(c);
  if (now_ns >= c->leavers_until_ns || rn_place_is_offered(c, choice, 0))
    return NULL;
  const uint64_t method_key = rn_bal_key(choice->method, strlen(choice->method));
  struct rn_worker *found = NULL;
  struct rn_tags tags;
  (void)rn_choice_read_tags(choice->tags, &tags);
  RN_FOR_WORKERS(w, c) {
    if (now_ns < w->leaver_until_ns && !w->down && rn_tags_match(&w->is.tags, &tags) &&
        !rn_offer_lacks(&w->admits, method_key) &&
        (found == NULL || w->leaver_turn < found->leaver_turn))
      found = w;
  }
  return found;
}

uint64_t rn_place_gone_ns(struct rn_cluster_client *c, const struct rn_choice *choice) {
  struct rn_pool_of_tags *p;
  if (rn_place_leaver(c, choice) != NULL)
    return rn_cluster_client_now(c);
  if (pool_for(c, choice->tags, &p) != RN_OK || pool_refresh(c, p) != RN_OK)
    return 0;
  const struct rn_worker_set *present = p->snapshot;
  const uint64_t now_ns = rn_cluster_client_now(c);
  const uint64_t seen_ns = rn_departures_gone_ns(&p->departures, present, choice->method,
                                                 strlen(choice->method), now_ns);
  /* A director that drains gives no news, so a worker that has gone may still drain too. */
  const uint64_t put_off_ns = c->watch.put_off_ns;
  if (put_off_ns > seen_ns && now_ns - put_off_ns < RN_DEPARTURES_KEPT_NS &&
      (seen_ns != 0 || present->count == 0))
    return put_off_ns;
  const bool was_told =
      present->count == 0 && now_ns - c->watch.gone_ns < RN_DEPARTURES_KEPT_NS &&
      (rn_tags_match(&c->watch.gone_tags, &p->tags) || c->watch.gone_tags.count + c->listed == 0);
  return seen_ns == 0 && was_told ? c->watch.gone_ns : seen_ns;
}

bool rn_place_allows(const struct rn_choice *choice, const struct rn_tags *tags,
                     const struct rn_worker *w) {
  return w->listed && (choice->worker_key == 0 || choice->worker_key == w->key) &&
         rn_tags_match(&w->is.tags, tags);
}

/* A worker that the choice allows; if possible, one for which waiting can help. NULL: none. */
static const struct rn_worker *best_hope(struct rn_cluster_client *c,
                                         const struct rn_choice *choice) {
  const struct rn_worker *found = NULL;
  struct rn_tags tags;
  (void)rn_choice_read_tags(choice->tags, &tags);
  RN_FOR_WORKERS(w, c) {
    if (rn_place_allows(choice, &tags, w) && (found == NULL || found->peer.dialler.hopeless))
      found = w;
  }
  return found;
}

const struct rn_worker *rn_place_other(struct rn_cluster_client *c, const struct rn_job *job,
                                       uint64_t except_key) {
  const uint64_t own = rn_worker_of(job->peer)->key;
  const uint64_t method_key = rn_bal_key(job->method, strlen(job->method));
  const struct rn_worker *found = NULL;
  struct rn_tags tags;
  (void)rn_choice_read_tags(job->choice->tags, &tags);
  RN_FOR_WORKERS(w, c) {
    const struct rn_dialler *d = &w->peer.dialler;
    const bool is_new = d->state == RN_DIALLER_READY && d->conn != job->conn;
    const bool is_silent =
        d->state == RN_DIALLER_DOUBTED || (d->deserted != NULL && d->left.count > 0);
    if ((is_new || (w->key != own && !is_silent)) && !w->down && w->key != except_key &&
        rn_place_allows(job->choice, &tags, w)) {
      const struct rn_offer offer = spec_of(w).worker.offer;
      found = w;
      if (!rn_offer_lacks(&offer, method_key))
        break;
    }
  }
  return found;
}

static void say_no_list(const struct rn_cluster_client *c, char *out) {
  const struct rn_dialler *d = &c->cl->server.dialler;
  if (c->watch.begun)
    snprintf(out, RN_CLIENT_ERROR_BYTES, "%s is still finding its workers", d->to.where);
  else if (d->conn == NULL && c->watch.refusals == 0)
    snprintf(out, RN_CLIENT_ERROR_BYTES, "there is no connection to %s%s%.900s", d->to.where,
             d->trouble[0] != '\0' ? ": " : "", d->trouble);
  else
    snprintf(out, RN_CLIENT_ERROR_BYTES,
             "%s does not list its workers. A director that uses the Rust crate cannot: with it, "
             "only get_worker works. A node does if director.enabled and director.get_worker are "
             "set, rpc.access allows rpcnet.workers, and it is not shutting down",
             d->to.where);
}

const char *rn_place_trouble(struct rn_cluster_client *c, const struct rn_choice *choice,
                             char *out) {
  const struct rn_worker *w = best_hope(c, choice);
  const char *trouble = w != NULL ? w->peer.dialler.trouble : "";
  if (!c->watch.known)
    say_no_list(c, out);
  else if (w != NULL)
    snprintf(out, RN_CLIENT_ERROR_BYTES, "worker %s: %.1000s", w->is.id,
             trouble[0] != '\0' ? trouble : "it does not answer");
  else if (c->listed == 0)
    snprintf(out, RN_CLIENT_ERROR_BYTES, "%s has no workers%s", c->cl->where,
             c->tags.count > 0 ? " with the tags of this client" : "");
  else
    snprintf(out, RN_CLIENT_ERROR_BYTES, "none of the %u workers%s%.300s%s%.600s", c->listed,
             choice->worker_key != 0 ? " is " : "", choice->worker,
             choice->tags[0] == '\0'   ? ""
             : choice->worker_key != 0 ? " and has the tags "
                                       : " has the tags ",
             choice->tags);
  return out;
}

static void fail_job(struct rn_cluster_client *c, struct rn_job *job, enum rn_reason why) {
  char text[RN_CLIENT_ERROR_BYTES];
  rn_job_fail_as(job, why, "%s", rn_place_trouble(c, job->choice, text));
}

/* The choice has no worker that is up. A call to all workers does not wait for one that is known
 * to be down: it would then take all its time. */
static void wait_or_fail(struct rn_cluster_client *c, struct rn_job *job) {
  const struct rn_worker *w = best_hope(c, job->choice);
  if (w == NULL) {
    if (rn_place_gone_ns(c, job->choice) == 0 || !rn_again_place(job))
      fail_job(c, job, RN_REASON_CLIENT_NO_WORKER);
  } else if (w->peer.dialler.hopeless || (job->choice->is_part && w->peer.dialler.failures > 0)) {
    fail_job(c, job, RN_REASON_CLIENT_UNREACHABLE);
  } else {
    rn_list_remove(&job->node);
    rn_list_push_back(&c->waiting, &job->node);
  }
}

/* ---- jobs that get one ---- */

static int pick_in(struct rn_cluster_client *c, struct rn_pool_of_tags *p, struct rn_choice *choice,
                   const struct rn_bal_tried *tried, const struct rn_bal_filter *filter) {
  const struct rn_bal_ask ask = { .now_ns = rn_cluster_client_now(c),
                                  .affinity = choice->affinity,
                                  .tried = tried,
                                  .method = choice->method,
                                  .method_bytes = (uint16_t)strlen(choice->method),
                                  .streaming = choice->streaming,
                                  .filter = filter };
  const int err = rn_bal_pick(p->bal, &ask, &choice->ticket);
  if (err == RN_OK)
    choice->pool = p;
  return err;
}

int rn_place_pick(struct rn_cluster_client *c, struct rn_choice *choice,
                  const struct rn_bal_tried *tried, const struct rn_bal_filter *filter) {
  struct rn_pool_of_tags *p;
  if (pool_for(c, choice->tags, &p) != RN_OK || pool_refresh(c, p) != RN_OK)
    return RN_ERR_NOENT;
  return pick_in(c, p, choice, tried, filter);
}

void rn_place_starved(struct rn_cluster_client *c, const struct rn_job *job) {
  struct rn_choice *choice = job->choice;
  if (rn_place_pick(c, choice, NULL, NULL) == RN_OK)
    rn_bal_starved(choice->pool->bal, &choice->ticket, job->begun_ns, rn_cluster_client_now(c));
  choice->pool = NULL;
}

/* NULL: none is up. */
static struct rn_worker *pick(struct rn_cluster_client *c, struct rn_pool_of_tags *p,
                              struct rn_choice *choice) {
  if (choice->worker_key != 0) {
    struct rn_worker *w = rn_workers_find(c, choice->worker_key);
    return w != NULL && !w->down && rn_place_allows(choice, &p->tags, w) ? w : NULL;
  }
  return pick_in(c, p, choice, NULL, NULL) == RN_OK ? c->by_slot[choice->ticket.slot] : NULL;
}

void rn_place_bind(struct rn_job *job, struct rn_worker *w) {
  job->choice->dialled = w->peer.dialler.state != RN_DIALLER_READY;
  w->shown.calls++;
  w->shown.waits += job->choice->dialled;
  job->peer = &w->peer;
  rn_list_remove(&job->node);
  rn_list_push_back(&w->peer.queued, &job->node);
}

static void place(struct rn_cluster_client *c, struct rn_job *job) {
  struct rn_pool_of_tags *p;
  struct rn_worker *w;
  const int err = pool_for(c, job->choice->tags, &p);
  if (err == RN_ERR_INVAL) {
    rn_job_fail_as(job, RN_REASON_CLIENT_MISUSE, "choice: write tags as KEY=VALUE,KEY=VALUE");
  } else if (err != RN_OK || pool_refresh(c, p) != RN_OK) {
    rn_job_fail(job, RN_REASON_CLIENT_NO_MEMORY, "to choose a worker");
  } else if (job->choice->to == RN_TO_ALL && best_hope(c, job->choice) == NULL) {
    fail_job(c, job, RN_REASON_CLIENT_NO_WORKER);
  } else if (job->choice->to == RN_TO_ALL || job->choice->to == RN_TO_NONE) {
    rn_gather_begin(job, &p->tags);
  } else if ((job->choice->again != NULL || rn_again_any_waits(c)) && rn_again_place(job)) {
    return;
  } else if ((w = pick(c, p, job->choice)) == NULL) {
    wait_or_fail(c, job);
  } else {
    rn_place_bind(job, w);
  }
}

bool rn_place_jobs(struct rn_cluster_client *c) {
  const bool refused = rn_watch_is_refused(c);
  if (!c->watch.known && !refused)
    return rn_peer_is_hopeless(&c->cl->server) && rn_peer_fail_all(&c->cl->server, &c->unplaced);
  if (c->waiting_version != c->version) { /* they are older than the others */
    rn_list_append(&c->waiting, &c->unplaced);
    rn_list_append(&c->unplaced, &c->waiting);
    c->waiting_version = c->version;
    refresh_pools(c);
    if (c->dispatch != NULL)
      rn_dispatch_changed(c->dispatch);
  }
  const bool any = !rn_list_empty(&c->unplaced);
  while (!rn_list_empty(&c->unplaced)) {
    struct rn_job *job = RN_LIST_ENTRY(c->unplaced.next, struct rn_job, node);
    if (refused)
      fail_job(c, job, RN_REASON_CLIENT_NO_WORKER);
    else
      place(c, job);
  }
  return any;
}

/* ---- answers ---- */

bool rn_place_regrets(struct rn_cluster_client *c, const struct rn_choice *choice) {
  return choice->pool != NULL &&
         rn_bal_regrets(choice->pool->bal, &choice->ticket, false, rn_cluster_client_now(c));
}

void rn_place_tell(struct rn_cluster_client *c, struct rn_choice *choice, enum rn_bal_reply reply) {
  rn_bal_replied(choice->pool->bal, &choice->ticket, reply, rn_cluster_client_now(c));
  if (reply == RN_BAL_ERROR && rn_place_regrets(c, choice))
    c->regrets = c->rang = true;
}

bool rn_place_wants_load(const struct rn_choice *choice) {
  return choice->pool != NULL && rn_bal_uses_reports(choice->pool->bal);
}

/* Whether an error comes from a timer of the worker's node, and not from its handler. */
static bool is_timeout(int32_t code, const char *text, size_t len) {
  return code == RPCNET_CODE_DEADLINE_EXCEEDED && len > 0 &&
         rn_code_of_text(text, len) == RPCNET_CODE_DEADLINE_EXCEEDED;
}

void rn_place_reported(struct rn_cluster_client *c, struct rn_choice *choice,
                       const struct rn_status *s) {
  choice->timed_out = is_timeout(s->code, s->text, s->text_bytes);
  choice->own_error =
      s->code != RPCNET_CODE_OK && (s->has & RN_HAS(NOT_RUN)) == 0 && !rn_code_blames_peer(s->code);
  if (choice->pool != NULL && (s->has & RN_HAS_LOAD) == RN_HAS_LOAD)
    rn_bal_reported(choice->pool->bal, &choice->ticket,
                    (struct rn_bal_report){ s->open_calls, s->latency_ns },
                    rn_cluster_client_now(c));
}

void rn_place_answered(struct rn_cluster_client *c, struct rn_choice *choice, bool failed) {
  if (choice->pool == NULL)
    return;
  choice->failed_item = failed;
  if (!choice->failed_item && !choice->good_item) {
    rn_bal_answered(choice->pool->bal, &choice->ticket, rn_cluster_client_now(c));
    rn_place_tell(c, choice, RN_BAL_BEGUN);
  }
  choice->good_item |= !choice->failed_item;
}

void rn_place_replied(struct rn_cluster_client *c, struct rn_choice *choice,
                      const struct rpcnet_answer *a) {
  choice->timed_out = is_timeout(a->code, a->data, a->len);
  if (choice->pool != NULL && (a->status == RPCNET_ANSWER_OK || choice->own_error))
    rn_place_tell(c, choice, RN_BAL_RESULT);
  else if (choice->pool != NULL && a->status == RPCNET_ANSWER_ERROR && !choice->timed_out)
    rn_place_tell(c, choice,
                  rn_bal_reply_of_error(choice->pool->bal, &choice->ticket, a->data, a->len));
}

/* Says what the end of a call means, as a director does (dataplane/serve/proxy.c). */
static enum rn_bal_outcome judge_end(struct rn_cluster_client *c, const struct rn_job *job,
                                     enum rn_bal_outcome outcome) {
  struct rn_choice *choice = job->choice;
  if (choice->timed_out || outcome == RN_BAL_LATE)
    return RN_BAL_LATE;
  if (choice->failed_item && !choice->own_error)
    rn_place_tell(c, choice, RN_BAL_ERROR);
  else if (choice->streaming && outcome == RN_BAL_GOOD)
    rn_place_tell(c, choice, RN_BAL_RESULT);
  return outcome == RN_BAL_GIVEN_UP && !rn_job_is_sent(job) ? RN_BAL_CANCELLED : outcome;
}

void rn_place_undo(struct rn_cluster_client *c, struct rn_job *job, enum rn_bal_outcome outcome) {
  struct rn_worker *w = rn_worker_of(job->peer);
  struct rn_choice *choice = job->choice;
  if (choice->pool != NULL)
    rn_bal_done(choice->pool->bal, &choice->ticket, judge_end(c, job, outcome),
                rn_cluster_client_now(c));
  choice->pool = NULL;
  choice->failed_item = choice->to_leaver = false;
  w->shown.failures += outcome == RN_BAL_BAD || outcome == RN_BAL_LATE;
  /* The connection was lost with the job on it. A call that is made again should go elsewhere. */
  if (outcome == RN_BAL_BAD && rn_job_is_sent(job) && w->peer.dialler.conn == NULL)
    rn_worker_mark_down(c, w, true);
}
