/* sdk/client/cluster/workers.c */
#include "client/cluster/cluster.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A worker that gives no connection within this time, and these round trips to the director, is
 * down. The dialling goes on. On a slow link, the first to connect would else get all jobs. */
#define CONNECT_NS    UINT64_C(500000000)
#define CONNECT_TRIPS 8U

/* ---- what users see ---- */

const struct rpcnet_worker *rn_worker_show(struct rn_worker *w) {
  const struct rn_dialler *d = &w->peer.dialler;
  w->shown.in_flight = w->peer.sent;
  w->shown.connected = d->conn != NULL;
  w->shown.down = w->down;
  w->shown.rtt_us = d->conn != NULL ? (uint32_t)(rn_quic_conn_rtt_ns(d->conn) / 1000) : 0;
  return &w->shown;
}

static void tell_user(struct rn_cluster_client *c, int32_t event, struct rn_worker *w) {
  c->version++;
  c->rang = true;
  if (c->changed != NULL && !c->cl->closing)
    c->changed(c->user, event, rn_worker_show(w));
}

/* The text fits: rn_tags has two bytes besides the texts of each tag, too. */
static void describe(struct rn_worker *w, const struct rn_listed_worker *is) {
  struct rn_bin_str key, value;
  size_t len = 0;
  w->is = *is;
  rn_vet_describe(w);
  w->tags[0] = '\0';
  for (uint16_t pos = 0; rn_tags_next(&is->tags, &pos, &key, &value);)
    len += (size_t)snprintf(w->tags + len, sizeof(w->tags) - len, "%s%.*s=%.*s", len > 0 ? "," : "",
                            (int)key.len, key.p, (int)value.len, value.p);
}

/* ---- the list ---- */

struct rn_worker *rn_workers_find(struct rn_cluster_client *c, uint64_t key) {
  RN_FOR_WORKERS(w, c) {
    if (w->key == key && w->listed)
      return w;
  }
  return NULL;
}

static void set_number(struct rn_cluster_client *c, struct rn_worker *w, uint32_t number) {
  if (w->number != RN_NO_NUMBER)
    c->by_number[w->number] = NULL;
  w->number = number;
  if (number != RN_NO_NUMBER)
    c->by_number[number] = w;
}

/* The worker is not listed yet. NULL: there is no room or no memory. */
static struct rn_worker *worker_new(struct rn_cluster_client *c, uint64_t key,
                                    const struct rn_listed_worker *is) {
  uint16_t slot = 0;
  while (slot < RN_CLUSTER_CLIENT_WORKERS && c->by_slot[slot] != NULL)
    slot++;
  struct rn_worker *w = slot < RN_CLUSTER_CLIENT_WORKERS ? malloc(sizeof(*w)) : NULL;
  if (w == NULL)
    return NULL;
  *w = (struct rn_worker){ .key = key,
                           .slot = slot,
                           .number = RN_NO_NUMBER,
                           .target.addr = is->addr,
                           .shown = { .id = w->is.id, .address = w->address, .tags = w->tags } };
  describe(w, is);
  rn_addr_text(&is->addr, w->address);
  rn_peer_init(&w->peer, &c->cl->dial,
               &(struct rn_dial_to){ &w->target, 1, w->address, c->worker_name });
  w->peer.dialler.is_known = true;
  struct rn_list *before = c->workers.next;
  while (before != &c->workers &&
         strcmp(RN_LIST_ENTRY(before, struct rn_worker, node)->is.id, is->id) < 0)
    before = before->next;
  rn_list_push_back(before, &w->node);
  c->by_slot[slot] = w;
  return w;
}

bool rn_workers_put(struct rn_cluster_client *c, uint32_t number,
                    const struct rn_listed_worker *is) {
  const uint64_t key = rn_bal_key(is->id, strlen(is->id));
  if (c->by_number[number] != NULL && c->by_number[number]->key != key)
    rn_workers_drop(c, c->by_number[number]);
  struct rn_worker *w = rn_workers_find(c, key);
  if (w != NULL && rn_addr_eq(&w->is.addr, &is->addr)) {
    const bool same = rn_tags_eq(&w->is.tags, &is->tags) && w->is.weight == is->weight;
    set_number(c, w, number);
    describe(w, is);
    if (!same)
      tell_user(c, RPCNET_WORKER_CHANGED, w);
    return true;
  }
  if (w != NULL) /* it has moved */
    rn_workers_drop(c, w);
  if (c->listed == RN_BAL_WORKERS_MAX)
    rn_workers_drop_unnamed(c);
  w = c->listed < RN_BAL_WORKERS_MAX ? worker_new(c, key, is) : NULL;
  if (w == NULL)
    return false;
  w->listed = true;
  c->listed++;
  set_number(c, w, number);
  tell_user(c, RPCNET_WORKER_JOINED, w);
  return true;
}

/* The worker may only be draining or cut off, so its calls go on. */
void rn_workers_drop(struct rn_cluster_client *c, struct rn_worker *w) {
  set_number(c, w, RN_NO_NUMBER);
  w->listed = false;
  c->listed--;
  tell_user(c, RPCNET_WORKER_LEFT, w);
}

void rn_workers_put_leaver(struct rn_cluster_client *c, const struct rn_listed_worker *is,
                           struct rn_offer admits) {
  const uint64_t key = rn_bal_key(is->id, strlen(is->id));
  struct rn_worker *leaver = NULL;
  RN_FOR_WORKERS(w, c) {
    if (w->key == key && rn_addr_eq(&w->is.addr, &is->addr) && (leaver == NULL || w->listed))
      leaver = w;
  }
  if (leaver == NULL)
    leaver = worker_new(c, key, is);
  if (leaver == NULL)
    return;
  leaver->admits = admits;
  leaver->leaver_until_ns = c->leavers_until_ns = rn_cluster_client_now(c) + RN_LEAVER_NS;
  c->rang = true;
  if (c->dispatch != NULL)
    rn_dispatch_changed(c->dispatch);
}

void rn_workers_drop_unnamed(struct rn_cluster_client *c) {
  RN_FOR_WORKERS(w, c) {
    if (w->listed && w->number == RN_NO_NUMBER)
      rn_workers_drop(c, w);
  }
}

static void worker_free(struct rn_cluster_client *c, struct rn_worker *w) {
  rn_vet_end(w);
  rn_dialler_fini(&w->peer.dialler);
  rn_list_remove(&w->node);
  c->by_slot[w->slot] = NULL;
  free(w);
}

void rn_workers_free(struct rn_cluster_client *c) {
  while (!rn_list_empty(&c->workers))
    worker_free(c, RN_LIST_ENTRY(c->workers.next, struct rn_worker, node));
}

/* ---- connections ---- */

void rn_worker_mark_down(struct rn_cluster_client *c, struct rn_worker *w, bool down) {
  c->version += w->down != down;
  c->rang |= w->down != down;
  w->down = down;
}

/* Dials the worker while it is wanted or down, and judges whether it is down. */
static void look_at_worker(struct rn_cluster_client *c, struct rn_worker *w) {
  struct rn_dialler *d = &w->peer.dialler;
  const bool wanted = w->sought || rn_peer_is_wanted(&w->peer);
  if (!wanted && !w->down) {
    w->wanted_ns = 0;
  } else if (rn_vet_connection(c, w)) {
    w->wanted_ns = 0;
    w->shown.connections += w->ready_ns != d->ready_ns;
    w->ready_ns = d->ready_ns;
    w->sought = false;
    rn_worker_mark_down(c, w, false);
  } else if (w->down) { /* jobs that wait for it may have to fail now */
    c->version += w->failures != d->failures;
    c->rang |= w->failures != d->failures;
    w->failures = d->failures;
  } else {
    w->wanted_ns = w->wanted_ns != 0 ? w->wanted_ns : rn_cluster_client_now(c);
    const uint64_t patience_ns = CONNECT_NS + CONNECT_TRIPS * c->cl->server.dialler.trip_ns;
    if (d->state == RN_DIALLER_PAUSED || rn_cluster_client_due(c, w->wanted_ns + patience_ns))
      rn_worker_mark_down(c, w, true);
  }
}

/* The jobs that wait at this worker are placed again, in their order. True if there were any. */
static bool give_back(struct rn_worker *w) {
  const bool any = !rn_list_empty(&w->peer.queued);
  rn_peer_recall_early(&w->peer);
  while (!rn_list_empty(&w->peer.queued)) {
    struct rn_job *job = RN_LIST_ENTRY(w->peer.queued.prev, struct rn_job, node);
    rn_job_leave(job, w->listed ? RN_BAL_BAD : RN_BAL_CANCELLED);
    rn_job_queue(job, true);
  }
  return any;
}

bool rn_workers_send(struct rn_cluster_client *c) {
  bool moved = false;
  for (struct rn_list *n = c->workers.next, *next; n != &c->workers; n = next) {
    struct rn_worker *w = RN_LIST_ENTRY(n, struct rn_worker, node);
    next = n->next;
    const bool gets_jobs = w->listed || !rn_cluster_client_due(c, w->leaver_until_ns);
    if (gets_jobs)
      look_at_worker(c, w);
    if (!w->listed)
      rn_dialler_suspect(&w->peer.dialler);
    if (!gets_jobs || w->down)
      moved |= give_back(w);
    w->peer.may_have_claims = rn_again_any_waits(c);
    moved |= rn_peer_send(&w->peer);
    if (!gets_jobs && w->peer.sent + w->peer.barred == 0)
      worker_free(c, w);
  }
  return moved;
}
