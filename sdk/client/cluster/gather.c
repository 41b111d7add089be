/* sdk/client/cluster/gather.c: a call to all workers makes one call for each of them, a part, and
 * answers when the last part has. A list of the workers is the same without any part. */
#include "client/cluster/cluster.h"

#include <stdio.h>
#include <stdlib.h>

#include "client/calls.h"

struct part {
  struct rn_gather *gather;
  struct rn_client_call *call;  /* NULL: it is over */
  struct rpcnet_answer *answer; /* until then only its worker counts */
};

struct rn_gather {
  struct rn_client_call *call;
  size_t count;
  size_t open; /* parts without an answer, and 1 while parts are being made or cancelled */
  const struct rpcnet_answer **each;
  struct part parts[];
};

static void gather_free(struct rn_gather *g) {
  for (size_t i = 0; i < g->count; i++)
    rpcnet_answer_free(g->parts[i].answer);
  free(g->each);
  free(g);
}

static void finish(struct rn_gather *g) {
  const bool called = g->call->job.choice->to == RN_TO_ALL;
  char text[RN_CLIENT_ERROR_BYTES];
  struct rpcnet_answer all = { .data = text, .count = g->count, .each = g->each };
  size_t good = 0;
  for (size_t i = 0; i < g->count; i++) {
    g->each[i] = g->parts[i].answer;
    good += g->each[i]->status == RPCNET_ANSWER_OK;
    all.code = all.code != RPCNET_CODE_OK ? all.code : g->each[i]->code;
    all.may_have_run |= g->each[i]->may_have_run;
  }
  all.status = good == g->count ? RPCNET_ANSWER_OK : RPCNET_ANSWER_ERROR;
  all.len = (size_t)(called ? snprintf(text, sizeof(text), "%zu of %zu workers gave a result", good,
                                       g->count)
                            : snprintf(text, sizeof(text), "%zu workers", g->count));
  g->call->gather = NULL;
  rn_calls_answer(g->call, &all);
  gather_free(g);
}

static void on_part(void *user, const struct rpcnet_answer *answer) {
  struct part *p = user;
  struct rpcnet_answer named = *answer, *before = p->answer;
  if (named.worker == NULL) /* the worker has left, or is down */
    named.worker = before->worker;
  p->answer = rn_answer_copy(&named);
  p->call = NULL;
  rpcnet_answer_free(before);
  if (--p->gather->open == 0)
    finish(p->gather);
}

static void start_part(struct part *p, const struct rn_worker *w) {
  static const char no_memory[] = "there is no memory for the call";
  const struct rn_client_call *whole = p->gather->call;
  const struct rpcnet_choice choice = { RPCNET_SIZE(choice), .worker = w->is.id };
  const struct rn_request r = { .to = RN_TO_ONE, .choice = &choice, .method = whole->method };
  struct rn_client_call *call =
      rn_calls_new(whole->job.cl, whole->method, whole->params, whole->len, whole->job.span_ns);
  p->gather->open++;
  if (call == NULL || !rn_choice_new(whole->job.cl, &r, &call->job.choice) ||
      !rn_terms_copy(whole->job.terms, &call->job.terms)) {
    if (call != NULL)
      rn_calls_free(call);
    on_part(p, &(struct rpcnet_answer){ .data = no_memory,
                                        .len = sizeof(no_memory) - 1,
                                        .status = RPCNET_ANSWER_LIMIT,
                                        .code = RPCNET_CODE_RESOURCE_EXHAUSTED });
    return;
  }
  call->job.until_ns = whole->job.until_ns;
  call->job.is_named = whole->job.is_named;
  call->job.idempotent = whole->job.idempotent;
  call->job.early = whole->job.early;
  call->job.choice->is_part = true;
  call->done = on_part;
  call->user = p;
  p->call = call;
  rn_job_admit(&call->job, call->len);
}

void rn_gather_begin(struct rn_job *job, const struct rn_tags *tags) {
  struct rn_client_call *call = RN_LIST_ENTRY(job, struct rn_client_call, job);
  struct rn_cluster_client *c = call->job.cl->cluster;
  struct rn_gather *g = calloc(1, sizeof(*g) + c->listed * sizeof(g->parts[0]));
  if (g == NULL || (g->each = calloc(c->listed + 1, sizeof(*g->each))) == NULL) {
    free(g);
    rn_job_fail(job, RN_REASON_CLIENT_NO_MEMORY, "for the call");
    return;
  }
  g->call = call;
  g->open = 1;
  call->gather = g;
  job->retry.attempts = job->choice->to == RN_TO_ALL; /* its parts may run */
  rn_list_remove(&job->node);
  rn_wheel_cancel(rn_library_wheel(job->cl), &job->timer); /* parts have theirs */
  RN_FOR_WORKERS(w, c) {
    if (!rn_place_allows(job->choice, tags, w))
      continue;
    struct part *p = &g->parts[g->count++];
    p->gather = g;
    p->answer = rn_answer_copy(&(struct rpcnet_answer){ .worker = rn_worker_show(w) });
    if (job->choice->to == RN_TO_ALL)
      start_part(p, w);
  }
  if (--g->open == 0)
    finish(g);
}

void rn_gather_abandon(struct rn_client_call *call) {
  struct rn_gather *g = call->gather;
  g->open++;
  for (size_t i = 0; i < g->count; i++)
    if (g->parts[i].call != NULL)
      rn_job_cancel(&g->parts[i].call->job, RN_REASON_CLIENT_CANCELLED);
  call->gather = NULL;
  gather_free(g);
}
