/* sdk/client/cluster/vet.c: keeps calls away from a node of another cluster that has taken a
 * worker's address. Its certificate may be as good as the worker's, and the list may be old.
 *
 * If the client knows the name of the worker's cluster, it calls rpcnet.directors on each new
 * connection, and holds the jobs back until the answer. */
#include "client/cluster/cluster.h"

#include <stdio.h>
#include <string.h>

#define ANSWER_NS UINT64_C(10000000000)
#define AGAIN_NS  UINT64_C(250000000) /* after an error that may pass */

/* The worker's own tag, or else what the directors have said; "": not known. */
static const char *expected(const struct rn_cluster_client *c, const struct rn_worker *w) {
  return w->vetting.cluster[0] != '\0' ? w->vetting.cluster : c->cl->directors.machine.cluster;
}

void rn_vet_describe(struct rn_worker *w) {
  static const char tag[] = "rpcnet.cluster";
  struct rn_bin_str name = { "", 0 };
  (void)rn_tags_get(&w->is.tags, (struct rn_bin_str){ tag, sizeof(tag) - 1 }, &name);
  rn_failover_name(w->vetting.cluster, name);
}

static void on_answer(void *user, struct rn_rpc_client_call *call, const struct rn_rpc_result *r) {
  struct rn_worker *w = user;
  struct rn_vetting *v = &w->vetting;
  const struct rn_wire_response response = {
    .result = r->data, .result_bytes = r->len, .error = r->error, .error_bytes = r->error_bytes
  };
  struct rn_bin_str said = { "", 0 };
  (void)call;
  v->call = NULL;
  if (r->err == RN_OK || r->err == RN_ERR_REFUSED)
    v->verdict = rn_director_list_vet(expected(v->of, w), r->status, &response, &said);
  rn_failover_name(v->said, said);
  if (v->verdict == RN_VET_FOREIGN && strcmp(v->said, expected(v->of, w)) == 0)
    v->verdict = RN_VET_PASSES; /* the client keeps only the start of a long name */
  v->of->rang = true;
}

void rn_vet_end(struct rn_worker *w) {
  if (w->vetting.call != NULL)
    rn_rpc_client_cancel(w->vetting.call);
}

static void ask(struct rn_cluster_client *c, struct rn_worker *w) {
  struct rn_vetting *v = &w->vetting;
  struct rn_dialler *d = &w->peer.dialler;
  rn_vet_end(w);
  v->of = c;
  v->serial = d->serial;
  v->asked_ns = rn_cluster_client_now(c);
  if (v->verdict != RN_VET_FOREIGN) /* the last answer says more to a call that expires now */
    rn_dialler_note(d, "the server has not said to which cluster it belongs");
  v->verdict = RN_VET_LATER;
  c->rang = true; /* the call has to be sent */
  (void)rn_rpc_client_call(rn_client_rpc(c->cl->io), d->conn, RN_DIRECTOR_LIST_METHOD, "", 0,
                           ANSWER_NS, on_answer, w, &v->call);
}

static void turn_away(struct rn_cluster_client *c, struct rn_worker *w) {
  char text[128 + 2 * RN_FAILOVER_NAME_BYTES];
  (void)snprintf(text, sizeof(text), "the server belongs to the cluster \"%s\", and not to \"%s\"",
                 w->vetting.said, expected(c, w));
  rn_dialler_note(&w->peer.dialler, text);
  rn_dialler_drop(&w->peer.dialler, true);
  rn_worker_mark_down(c, w, true);
}

/* Whether the server at the dialler's connection may get jobs. */
static bool passes(struct rn_cluster_client *c, struct rn_worker *w) {
  const struct rn_vetting *v = &w->vetting;
  if (!rn_quic_conn_has_blocks(w->peer.dialler.conn))
    return true;
  if (v->serial != w->peer.dialler.serial)
    ask(c, w);
  if (v->call != NULL)
    return false;
  if (v->verdict == RN_VET_LATER) {
    rn_worker_mark_down(c, w, true);
    if (rn_cluster_client_due(c, v->asked_ns + AGAIN_NS))
      ask(c, w);
    return false;
  }
  if (v->verdict == RN_VET_FOREIGN)
    turn_away(c, w);
  return v->verdict == RN_VET_PASSES;
}

bool rn_vet_connection(struct rn_cluster_client *c, struct rn_worker *w) {
  struct rn_peer *p = &w->peer;
  p->is_vetted = expected(c, w)[0] != '\0';
  if (rn_dialler_get(&p->dialler) == NULL)
    return false;
  if (rn_peer_is_held(p) && passes(c, w)) {
    p->passed = p->dialler.serial;
    p->dialler.trouble[0] = '\0';
  }
  return !rn_peer_is_held(p);
}
