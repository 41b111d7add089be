/* sdk/client/cluster/choice.c */
#include "client/cluster/cluster.h"

#include <stdlib.h>
#include <string.h>

#include "client/calls.h"
#include "cluster/balance/routes.h"
#include "util/err.h"

#define AFFINITY_BYTES 256u /* of the parameters, for a call without a key */

bool rn_choice_read_tags(const char *text, struct rn_tags *out) {
  *out = (struct rn_tags){ 0 };
  for (const char *at = text; *at != '\0'; at += *at == ',') {
    at += strspn(at, " ");
    const size_t len = strcspn(at, ","), key_len = strcspn(at, "=,");
    const uint16_t before = out->count;
    if (key_len == 0 || key_len == len ||
        rn_tags_set(out, (struct rn_bin_str){ at, key_len },
                    (struct rn_bin_str){ at + key_len + 1, len - key_len - 1 }) != RN_OK ||
        out->count == before)
      return false;
    at += len;
  }
  return true;
}

static uint64_t key_of(const char *text) { return rn_bal_key(text, strlen(text)); }

static uint64_t affinity_of(const struct rn_request *r, const char *key) {
  const size_t len = r->len < AFFINITY_BYTES ? r->len : AFFINITY_BYTES;
  const struct rpcnet_call_options *o = r->options != NULL ? &r->options->given : NULL;
  if (key == NULL && o != NULL && o->hash_key != NULL && o->hash_key_len > 0 &&
      o->hash_key_len <= RN_HASH_KEY_MAX)
    return rn_bal_key(o->hash_key, o->hash_key_len);
  return key != NULL ? key_of(key) : key_of(r->method) ^ rn_bal_key(len > 0 ? r->params : "", len);
}

bool rn_choice_new(const struct rpcnet_client *cl, const struct rn_request *r,
                   struct rn_choice **out) {
  struct rpcnet_choice given = { 0 };
  if (r->to == RN_TO_SERVER || (r->to == RN_TO_ANY && cl->cluster == NULL))
    return true;
  const bool known = rn_library_take_sized(&given, sizeof(given), r->choice);
  const char *tags = known && given.tags != NULL ? given.tags : "",
             *worker = known && given.worker != NULL ? given.worker : "";
  const size_t tags_bytes = strlen(tags) + 1, worker_bytes = strlen(worker) + 1;
  const size_t method_bytes = strlen(r->method) + 1;
  struct rn_choice *c = malloc(sizeof(*c) + tags_bytes + worker_bytes + method_bytes);
  if (c == NULL)
    return false;
  *c = (struct rn_choice){ .to = r->to };
  memcpy(c->tags, tags, tags_bytes);
  c->worker = memcpy(c->tags + tags_bytes, worker, worker_bytes);
  c->method = memcpy(c->tags + tags_bytes + worker_bytes, r->method, method_bytes);
  c->worker_key = given.worker != NULL ? key_of(worker) : 0;
  if (cl->cluster == NULL)
    c->wrong = "this client knows no workers: open it with rpcnet_cluster_open, or in Python with "
               "cluster=True";
  else if (!known)
    c->wrong = "choice: begin with RPCNET_SIZE, and set nothing that this version of librpcnet "
               "does not know";
  else if (cl->cluster->strategy->uses_affinity)
    c->affinity = affinity_of(r, given.key);
  *out = c;
  return true;
}

/* ---- for the user ---- */

struct rpcnet_answer *rpcnet_cluster_call_worker(struct rpcnet_client *cl,
                                                 const struct rpcnet_choice *choice,
                                                 const char *method, const void *params, size_t len,
                                                 uint32_t timeout_ms) {
  const struct rn_request r = { RN_TO_ONE, choice, method, params, len, timeout_ms, NULL };
  return rn_calls_await(cl, &r);
}

uint64_t rpcnet_cluster_start_worker(struct rpcnet_client *cl, const struct rpcnet_choice *choice,
                                     const char *method, const void *params, size_t len,
                                     uint32_t timeout_ms, rpcnet_done *done, void *user) {
  const struct rn_request r = { RN_TO_ONE, choice, method, params, len, timeout_ms, NULL };
  return rn_calls_start(cl, &r, done, user);
}

struct rpcnet_stream *rpcnet_cluster_stream(struct rpcnet_client *cl,
                                            const struct rpcnet_choice *choice, const char *method,
                                            rpcnet_ready *ready, void *user) {
  const struct rn_request r = { .to = RN_TO_ONE, .choice = choice, .method = method };
  return rn_streams_open(cl, &r, ready, user);
}

struct rpcnet_answer *rpcnet_cluster_call_all_workers(struct rpcnet_client *cl,
                                                      const struct rpcnet_choice *choice,
                                                      const char *method, const void *params,
                                                      size_t len, uint32_t timeout_ms) {
  const struct rn_request r = { RN_TO_ALL, choice, method, params, len, timeout_ms, NULL };
  return rn_calls_await(cl, &r);
}

uint64_t rpcnet_cluster_start_all_workers(struct rpcnet_client *cl,
                                          const struct rpcnet_choice *choice, const char *method,
                                          const void *params, size_t len, uint32_t timeout_ms,
                                          rpcnet_done *done, void *user) {
  const struct rn_request r = { RN_TO_ALL, choice, method, params, len, timeout_ms, NULL };
  return rn_calls_start(cl, &r, done, user);
}

struct rpcnet_answer *
rpcnet_cluster_call_all_workers_with(struct rpcnet_client *cl, const char *method,
                                     const void *params, size_t len,
                                     const struct rpcnet_call_options *options) {
  struct rn_options o;
  const struct rn_request r = rn_request_with(RN_TO_ALL, method, params, len, options, &o);
  return rn_calls_await(cl, &r);
}

uint64_t rpcnet_cluster_start_all_workers_with(struct rpcnet_client *cl, const char *method,
                                               const void *params, size_t len,
                                               const struct rpcnet_call_options *options,
                                               rpcnet_done *done, void *user) {
  struct rn_options o;
  const struct rn_request r = rn_request_with(RN_TO_ALL, method, params, len, options, &o);
  return rn_calls_start(cl, &r, done, user);
}

struct rpcnet_answer *rpcnet_cluster_workers(struct rpcnet_client *cl,
                                             const struct rpcnet_choice *choice,
                                             uint32_t timeout_ms) {
  const struct rn_request r = {
    RN_TO_NONE, choice, RN_ROUTE_WORKER_LIST, NULL, 0, timeout_ms, NULL
  };
  return rn_calls_await(cl, &r);
}
