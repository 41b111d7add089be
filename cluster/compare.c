/* cluster/compare.c: the messages of a comparison, and the walk through a table by keys. */
#include "cluster/cluster_priv.h"

#include "util/err.h"

/* Bytes of a Sync without its body and updates: tag, from, two counts, seq. */
#define SYNC_HEAD_BYTES (4 + 8 + RN_MEMBER_ID_MAX + 8 + 8 + 8)

void rn_compare_draft(struct compare_draft *d, enum compare_step step) {
  d->body = (struct rn_bin_writer){ .buf = d->body_bytes, .cap = sizeof(d->body_bytes) };
  d->count = 0;
  d->update_bytes = 0;
  rn_bin_put_u8(&d->body, (uint8_t)step);
}

bool rn_compare_tell(struct compare_draft *d, const struct rn_member *member) {
  const size_t bytes = d->update_bytes + rn_member_bytes(member);
  if (d->count == COMPARE_UPDATES_MAX ||
      SYNC_HEAD_BYTES + d->body.len + bytes > RN_CLUSTER_SYNC_MAX)
    return false;
  d->update_bytes = bytes;
  d->tell[d->count++] = member;
  return true;
}

size_t rn_compare_put(const struct rn_cluster *c, const struct compare_draft *d, uint64_t seq,
                      uint8_t *buf) {
  const struct rn_member *me = rn_members_self(c->members);
  struct rn_bin_writer w = { .cap = RN_CLUSTER_SYNC_MAX };
  w.buf = buf;
  rn_swim_put_head(&w, RN_SWIM_SYNC, (struct rn_bin_str){ me->about->id, me->about->id_len }, NULL,
                   (struct rn_bin_str){ (const char *)d->body_bytes, d->body.len }, d->count);
  for (uint32_t i = 0; i < d->count; i++)
    rn_member_put(&w, d->tell[i]);
  rn_swim_put_seq(&w, seq);
  RN_ASSERT(d->body.err == RN_OK && w.err == RN_OK);
  return w.len;
}

void rn_compare_put_key(struct rn_bin_writer *w, uint64_t key) {
  uint8_t *p = rn_bin_room(w, COMPARE_KEY_BYTES);
  for (uint32_t i = 0; p != NULL && i < COMPARE_KEY_BYTES; i++)
    p[i] = (uint8_t)(key >> 8 * i);
}

uint64_t rn_compare_get_key(struct rn_bin_reader *r) {
  const uint8_t *p = rn_bin_take(r, COMPARE_KEY_BYTES);
  uint64_t key = 0;
  for (uint32_t i = 0; p != NULL && i < COMPARE_KEY_BYTES; i++)
    key |= (uint64_t)p[i] << 8 * i;
  return key;
}

static uint32_t position_of(const struct rn_order *o, uint64_t key) {
  return key < RN_DIGEST_END ? rn_order_find(o, key << (64 - RN_DIGEST_KEY_BITS)) : o->count;
}

static bool is_marked(const struct compare_groups *g, uint64_t group) {
  return (g->marked[group / 8] >> group % 8 & 1) != 0;
}

const struct rn_member *rn_compare_next(const struct rn_members *m, const struct compare_groups *g,
                                        uint64_t *key, uint32_t *pos) {
  const struct rn_order *o = rn_members_order(m, 0);
  const uint32_t shift = RN_DIGEST_KEY_BITS - g->bits;
  if (*pos == UINT32_MAX)
    *pos = position_of(o, *key);
  while (*pos < o->count) {
    rn_order_prefetch(o, *pos);
    const struct rn_member *member = rn_order_at(o, (*pos)++);
    uint64_t group = rn_digest_key(member) >> shift;
    if (!is_marked(g, group)) {
      while (group < 1u << g->bits && !is_marked(g, group))
        group++;
      *pos = position_of(o, group << shift);
    } else if (!member->alias && rn_digest_key(member) >= *key) {
      *key = rn_digest_key(member) + 1;
      return member;
    }
  }
  return NULL;
}

const struct rn_member *rn_compare_find(const struct rn_members *m, uint64_t key) {
  const struct rn_order *o = rn_members_order(m, 0);
  const uint32_t pos = position_of(o, key);
  const struct rn_member *member = pos < o->count ? rn_order_at(o, pos) : NULL;
  return member != NULL && !member->alias && rn_digest_key(member) == key ? member : NULL;
}
