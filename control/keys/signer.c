/* control/keys/signer.c */
#include "control/keys/signer.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "control/keys/sign.h"
#include "control/node/node.h"
#include "topo/settings.h"
#include "util/err.h"

/* A quick signature is an eighth of a handshake's work, so a thread keeps up with seven lcores. */
#define LCORES_PER_THREAD 4u

/* A signature, on its way through a worker thread. */
struct slow {
  uv_work_t work;
  struct rn_signer *signer;
  struct rn_keys *keys; /* held */
  struct rn_sign_job j;
};

static struct rn_signer_key named(struct rn_keys *keys) {
  struct rn_topo_blob cert = { 0 };
  if (keys != NULL)
    cert.p = rn_keys_cert_pem(keys, &cert.bytes);
  return (struct rn_signer_key){ .keys = keys, .name = rn_settings_key(&cert) };
}

void rn_signer_use(struct rn_signer *s, struct rn_keys *keys, struct rn_keys *other) {
  s->of[0] = named(keys);
  s->of[1] = named(other);
}

/* Returns NULL when the key has been replaced and no handshake can need it. */
static struct rn_keys *keys_of(const struct rn_signer *s, uint32_t name) {
  for (size_t i = 0; i < sizeof(s->of) / sizeof(s->of[0]); i++) {
    if (s->of[i].keys != NULL && s->of[i].name == name)
      return s->of[i].keys;
  }
  return NULL;
}

static void sign(const struct rn_keys *keys, struct rn_sign_job *j) {
  size_t n = sizeof(j->sig);
  j->status = rn_sign(keys, j->scheme, j->tbs, j->tbs_bytes, j->sig, &n);
  j->sig_bytes = j->status == RN_OK ? (uint16_t)n : 0;
}

static void signer_finish(struct rn_signer *s, const struct rn_sign_job *j) {
  struct rn_control_stats *st = s->stats;
  uint64_t *counter = j->status == RN_OK            ? &st->sign_done
                      : j->status == RN_ERR_REFUSED ? &st->sign_refused
                      : j->status == RN_ERR_LIMIT   ? &st->sign_limit
                                                    : &st->sign_failed;
  (*counter)++;
  s->done(s->arg, j);
}

static void on_worker(uv_work_t *work) {
  struct slow *slow = work->data;
  sign(slow->keys, &slow->j);
}

static void on_loop(uv_work_t *work, int status) {
  struct slow *slow = work->data;
  struct rn_signer *s = slow->signer;
  if (status != 0) /* cancelled: the loop is closing */
    slow->j.status = RN_ERR_CANCEL;
  s->stats->sign_queue = --s->queued;
  signer_finish(s, &slow->j);
  rn_keys_free(slow->keys);
  free(slow);
}

/* False: the queue is full. */
static bool hand_to_thread(struct rn_signer *s, struct rn_keys *keys, const struct rn_sign_job *j) {
  struct slow *slow = s->queued < s->queued_max ? malloc(sizeof(*slow)) : NULL;
  if (slow == NULL)
    return false;
  *slow = (struct slow){ .work.data = slow, .signer = s, .keys = rn_keys_hold(keys), .j = *j };
  if (uv_queue_work(s->loop, &slow->work, on_worker, on_loop) != 0) {
    rn_keys_free(keys);
    free(slow);
    return false;
  }
  s->stats->sign_queue = ++s->queued;
  s->stats->sign_threaded++;
  return true;
}

void rn_signer_submit(struct rn_signer *s, const struct rn_sign_job *j) {
  struct rn_sign_job now = *j;
  struct rn_keys *keys = keys_of(s, j->key);
  now.sig_bytes = 0;
  if (keys == NULL || !rn_keys_can(keys, j->scheme) ||
      !rn_sign_is_certificate_verify(keys, j->tbs, j->tbs_bytes))
    now.status = RN_ERR_REFUSED;
  else if ((s->is_parallel || rn_keys_slow(keys)) && hand_to_thread(s, keys, &now))
    return;
  else if (rn_keys_slow(keys))
    now.status = RN_ERR_LIMIT;
  else
    sign(keys, &now);
  signer_finish(s, &now);
}

/* At least two, for slow signatures. More would crowd the lcores out of a small machine. */
static uint32_t threads_for(uint32_t lcore_count) {
  const uint32_t threads = (lcore_count + LCORES_PER_THREAD - 1) / LCORES_PER_THREAD;
  return threads > 2 ? threads : 2;
}

static void on_signed(void *arg, const struct rn_sign_job *j) {
  struct rn_node *n = arg;
  const struct rn_msg_sign_rsp rsp = { .job = j->job, .status = j->status };
  if (j->generation != n->generation || n->state == RN_NODE_NONE) {
    n->stats.sign_late++;
    return;
  }
  rn_node_send(n, j->lcore_idx, RN_MSG_SIGN_RSP, &rsp, j->sig, j->sig_bytes);
}

static void on_sign_request(struct rn_node *n, uint32_t idx, const struct rn_msg *m) {
  struct rn_sign_job j = { .job = m->sign_req.job,
                           .generation = n->generation,
                           .key = m->sign_req.key,
                           .lcore_idx = (uint16_t)idx,
                           .scheme = m->sign_req.scheme,
                           .tbs_bytes = m->tail_bytes };
  memcpy(j.tbs, m->tail, m->tail_bytes); /* at most 146: rn_msg_pop checked */
  rn_signer_submit(&n->signer, &j);
}

static void signer_init(struct rn_node *n) {
  n->signer.loop = n->loop;
  n->signer.stats = &n->stats;
  n->signer.done = on_signed;
  n->signer.arg = n;
  const uint32_t lcores = n->cfg->lcores.count;
  n->signer.is_parallel = lcores > LCORES_PER_THREAD;
  n->signer.queued_max = n->cfg->limits.signing_queue * threads_for(lcores);
  char threads[12]; /* libuv starts them for the first signature that needs one */
  snprintf(threads, sizeof(threads), "%u", threads_for(lcores));
  setenv("UV_THREADPOOL_SIZE", threads, 0);
}

static void signer_fini(struct rn_node *n) {
  while (n->signer.queued >
         0) /* worker threads still use the key; a signature takes milliseconds */
    uv_run(n->loop, UV_RUN_ONCE);
}

const struct rn_feature rn_feature_signer = {
  .init = signer_init,
  .fini = signer_fini,
  .messages = RN_FEATURE_WANTS(SIGN_REQ),
  .message = on_sign_request,
};
