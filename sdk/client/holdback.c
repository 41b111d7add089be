/* sdk/client/holdback.c */
#include "client/holdback.h"

#include <stdlib.h>
#include <string.h>

#include "client/library.h"

#define PACE_LEAST (-4)
#define PACE_MOST  10

struct holdback {
  struct rn_list node; /* in rpcnet_client.held_back */
  struct rn_list jobs;
  struct rpcnet_client *cl;
  uint64_t key, rtt_ns;
  struct rn_timer round;
  int pace;         /* 2^pace jobs are sent for each RN_RETRY_PAUSE_NS */
  bool was_refused; /* in this round */
};

static void holdback_free(struct holdback *h) {
  rn_wheel_cancel(rn_library_wheel(h->cl), &h->round);
  rn_list_remove(&h->node);
  free(h);
}

static void begin_round(struct holdback *h) {
  const uint64_t pause_ns = RN_RETRY_PAUSE_NS << (h->pace < 0 ? -h->pace : 0);
  h->was_refused = false;
  rn_wheel_set(rn_library_wheel(h->cl), &h->round,
               rn_library_now(h->cl) + pause_ns + 2 * h->rtt_ns);
}

static void on_round(struct rn_timer *t) {
  struct holdback *h = RN_LIST_ENTRY(t, struct holdback, round);
  if (rn_list_empty(&h->jobs)) {
    holdback_free(h);
    return;
  }
  if (h->was_refused)
    h->pace -= h->pace > PACE_LEAST;
  else
    h->pace = h->pace < 0 ? 0 : h->pace + (h->pace < PACE_MOST);
  for (int left = h->pace > 0 ? 1 << h->pace : 1; left > 0 && !rn_list_empty(&h->jobs); left--)
    rn_job_queue(RN_LIST_ENTRY(h->jobs.next, struct rn_job, node), false);
  h->cl->news = true; /* so that this turn sends them */
  begin_round(h);
}

/* Finds or makes the job's queue. NULL: no memory. */
static struct holdback *holdback_of(const struct rn_job *job) {
  struct rpcnet_client *cl = job->cl;
  const uint64_t key =
      rn_bal_key(job->method, strlen(job->method)) + rn_terms_caller_key(job->terms);
  for (struct rn_list *n = cl->held_back.next; n != &cl->held_back; n = n->next) {
    if (RN_LIST_ENTRY(n, struct holdback, node)->key == key)
      return RN_LIST_ENTRY(n, struct holdback, node);
  }
  struct holdback *h = malloc(sizeof(*h));
  if (h == NULL)
    return NULL;
  *h = (struct holdback){ .cl = cl, .key = key };
  rn_list_init(&h->jobs);
  rn_timer_init(&h->round, on_round);
  rn_list_push_back(&cl->held_back, &h->node);
  begin_round(h);
  return h;
}

void rn_holdback_add(struct rn_job *job, bool first, struct rn_bin_str refusal) {
  struct holdback *h = holdback_of(job);
  job->cause =
      strndup(refusal.p, refusal.len < RN_STATUS_TEXT_MAX ? refusal.len : RN_STATUS_TEXT_MAX);
  if (h == NULL || job->cause == NULL) {
    rn_job_fail(job, RN_REASON_CLIENT_NO_MEMORY, "to hold the call back");
    return;
  }
  h->was_refused = true;
  h->rtt_ns = rn_quic_conn_rtt_ns(job->conn);
  if (first)
    rn_list_push_front(&h->jobs, &job->node);
  else
    rn_list_push_back(&h->jobs, &job->node);
}

void rn_holdback_release(struct rpcnet_client *cl) {
  for (const struct rn_list *n = cl->held_back.next; n != &cl->held_back; n = n->next) {
    const struct holdback *h = RN_LIST_ENTRY(n, struct holdback, node);
    while (!rn_list_empty(&h->jobs))
      rn_job_queue(RN_LIST_ENTRY(h->jobs.next, struct rn_job, node), false);
  }
  rn_holdback_free(cl);
}

void rn_holdback_free(struct rpcnet_client *cl) {
  for (struct rn_list *n = cl->held_back.next, *next; n != &cl->held_back; n = next) {
    next = n->next;
    holdback_free(RN_LIST_ENTRY(n, struct holdback, node));
  }
}
