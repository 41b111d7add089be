/* control/members/worker_list.c */
#include "control/members/worker_list.h"

#include <stdlib.h>
#include <string.h>

#include "control/node/node.h"
#include "wire/worker_list.h"

/* The list waits while a ring holds this many messages. The rest of the ring is for messages that
 * are not sent again, such as signatures. */
#define IN_RING_MAX 48u

static_assert(RN_MSG_WORKER_LIST_TAIL_MAX >= RN_WORKER_LIST_ITEM_BYTES, "a worker fits a message");

/* Takes the newer list, unless an lcore has only a part of the present one. If each change began
 * anew, a long list that changes often would never arrive. */
static void take_newer(struct rn_worker_list *l) {
  for (uint32_t i = 0; i < RN_TOPO_LCORES_MAX; i++)
    if (l->sent[i] != 0 && l->sent[i] != SIZE_MAX)
      return;
  if (l->newer == NULL)
    return;
  if (l->bytes == NULL || l->newer_len != l->len || memcmp(l->newer, l->bytes, l->len) != 0)
    rn_worker_list_resend(l);
  free(l->bytes);
  l->bytes = l->newer;
  l->len = l->newer_len;
  l->newer = NULL;
}

bool rn_worker_list_make(struct rn_worker_list *l, const struct rn_worker_set *workers,
                         const struct rn_members *m) {
  struct rn_bin_writer w = { .cap = (size_t)workers->count * RN_WORKER_LIST_ITEM_BYTES + 1 };
  w.buf = malloc(w.cap);
  if (w.buf == NULL)
    return false;
  for (uint32_t i = 0; i < workers->count; i++) {
    const struct rn_bal_worker *worker = &rn_worker_set_workers(workers)[i];
    const struct rn_bin_str id = { rn_worker_set_text(workers, worker), worker->text_len };
    const struct rn_member *member = rn_members_by_id(m, id);
    rn_listed_worker_put(&w, member->about->id, &member->about->addr, worker->weight,
                         &member->about->tags);
  }
  free(l->newer);
  l->newer = w.buf;
  l->newer_len = w.len;
  take_newer(l);
  return true;
}

void rn_worker_list_resend(struct rn_worker_list *l) { memset(l->sent, 0, sizeof(l->sent)); }

/* Bytes of as many whole workers from offset `at` on as fit a message. */
static size_t piece_bytes(const struct rn_worker_list *l, size_t at) {
  const size_t left = l->len - at;
  struct rn_bin_reader r = { .buf = l->bytes + at, .len = RN_MSG_WORKER_LIST_TAIL_MAX };
  size_t whole = 0;
  if (left <= r.len)
    return left;
  for (struct rn_listed_worker worker; r.err == RN_OK; rn_listed_worker_get(&r, &worker))
    whole = r.at;
  RN_ASSERT(whole > 0); /* the membership table takes only what that reader takes */
  return whole;
}

bool rn_worker_list_send(struct rn_worker_list *l, struct rn_node *n) {
  bool all = l->newer == NULL;
  for (uint32_t i = 0; l->bytes != NULL && i < n->topo.lcore_count; i++) {
    while (l->sent[i] != SIZE_MAX && rn_ring_used(&n->lcores[i].to) < IN_RING_MAX) {
      const size_t at = l->sent[i], bytes = piece_bytes(l, at);
      const struct rn_msg_worker_list m = { .first = at == 0, .last = at + bytes == l->len };
      if (rn_node_try(n, i, RN_MSG_WORKER_LIST, &m, l->bytes + at, bytes) != RN_OK)
        break;
      l->sent[i] = m.last ? SIZE_MAX : at + bytes;
    }
    all &= l->sent[i] == SIZE_MAX;
  }
  take_newer(l);
  return all;
}

void rn_worker_list_fini(struct rn_worker_list *l) {
  free(l->bytes);
  free(l->newer);
}
