/* lib/wire/swim.c */
#include "wire/swim.h"

#define TAG_BYTES_MIN    16u /* two empty strings */
#define UPDATE_BYTES_MIN 38u /* empty id, IPv4, no tags */
#define SEQ_BYTES        8u  /* after the updates */

static struct rn_bin_reader reader(const uint8_t *buf, size_t len) {
  return (struct rn_bin_reader){ .buf = buf, .len = len, .str_max = RN_SWIM_STR_MAX };
}

/* Reads a count of items. RN_ERR_SHORT at once if the bytes received so far cannot hold that many,
 * so that a huge count causes no long loop. */
static uint64_t get_count(struct rn_bin_reader *r, size_t item_bytes_min) {
  uint64_t n = rn_bin_u64(r);
  if (r->err == RN_OK && n > (r->len - r->at) / item_bytes_min) {
    r->err = RN_ERR_SHORT;
    r->least = n < UINT32_MAX ? r->at + (size_t)n * item_bytes_min + r->after : SIZE_MAX;
    return 0;
  }
  return n;
}

static void read_tags(struct rn_bin_reader *r, struct rn_swim_tags *out) {
  uint64_t n = get_count(r, TAG_BYTES_MIN);
  size_t start = r->at, after = r->after;
  for (uint64_t i = 0; i < n && r->err == RN_OK; i++) {
    r->after = after + (size_t)(n - i - 1) * TAG_BYTES_MIN;
    rn_bin_str(r);
    rn_bin_str(r);
  }
  r->after = after;
  *out = (struct rn_swim_tags){ r->buf + start, r->at - start, n };
}

static void read_update(struct rn_bin_reader *r, struct rn_swim_update *out) {
  out->node_id = rn_bin_str(r);
  rn_bin_addr(r, &out->addr);
  out->incarnation = rn_bin_u64(r);
  uint32_t state = rn_bin_u32(r);
  if (state >= RN_SWIM_STATE_COUNT && r->err == RN_OK)
    r->err = RN_ERR_PROTO;
  out->state = (enum rn_swim_state)state;
  read_tags(r, &out->tags);
}

static void read_updates(struct rn_bin_reader *r, struct rn_swim_updates *out) {
  struct rn_swim_update u;
  r->after = SEQ_BYTES;
  uint64_t n = get_count(r, UPDATE_BYTES_MIN);
  size_t start = r->at;
  for (uint64_t i = 0; i < n && r->err == RN_OK; i++) {
    r->after = SEQ_BYTES + (size_t)(n - i - 1) * UPDATE_BYTES_MIN;
    read_update(r, &u);
  }
  r->after = 0;
  *out = (struct rn_swim_updates){ r->buf + start, r->at - start, n };
}

static struct rn_bin_str read_body(struct rn_bin_reader *r) {
  const uint64_t n = rn_bin_u64(r);
  if (r->err == RN_OK && n > r->str_max)
    r->err = RN_ERR_TOOBIG;
  const uint8_t *p = rn_bin_take(r, (size_t)n);
  return (struct rn_bin_str){ (const char *)p, p != NULL ? (size_t)n : 0 };
}

int rn_swim_get(const uint8_t *buf, size_t len, struct rn_swim_msg *out, size_t *used) {
  size_t need;
  return rn_swim_get_part(buf, len, out, used, &need);
}

int rn_swim_get_part(const uint8_t *buf, size_t len, struct rn_swim_msg *out, size_t *used,
                     size_t *need) {
  struct rn_bin_reader r = reader(buf, len);
  struct rn_swim_msg m = { 0 };
  uint32_t type = rn_bin_u32(&r);
  if (type >= RN_SWIM_TYPE_COUNT && r.err == RN_OK)
    r.err = RN_ERR_PROTO;
  m.type = (enum rn_swim_type)type;
  m.from = rn_bin_str(&r);
  if (rn_swim_has_addr(m.type))
    rn_bin_addr(&r, &m.addr);
  if (m.type == RN_SWIM_SYNC)
    m.to = read_body(&r);
  else if (m.type != RN_SWIM_PING)
    m.to = rn_bin_str(&r);
  read_updates(&r, &m.updates);
  m.seq = rn_bin_u64(&r);
  if (r.err == RN_ERR_SHORT)
    *need = r.least;
  if (r.err != RN_OK)
    return r.err;
  *out = m;
  *used = r.at;
  return RN_OK;
}

int rn_swim_update_get(const uint8_t *buf, size_t len, struct rn_swim_update *out, size_t *used) {
  struct rn_bin_reader r = reader(buf, len);
  struct rn_swim_update u = { 0 };
  read_update(&r, &u);
  if (r.err != RN_OK)
    return r.err;
  *out = u;
  *used = r.at;
  return RN_OK;
}

bool rn_swim_next_update(struct rn_swim_updates *u, struct rn_swim_update *out) {
  size_t used;
  if (u->left == 0 || rn_swim_update_get(u->buf, u->len, out, &used) != RN_OK)
    return false;
  u->buf += used;
  u->len -= used;
  u->left--;
  return true;
}

bool rn_swim_next_tag(struct rn_swim_tags *t, struct rn_bin_str *key, struct rn_bin_str *value) {
  struct rn_bin_reader r = reader(t->buf, t->len);
  if (t->left == 0)
    return false;
  *key = rn_bin_str(&r);
  *value = rn_bin_str(&r);
  if (r.err != RN_OK)
    return false;
  t->buf += r.at;
  t->len -= r.at;
  t->left--;
  return true;
}

/* ---- writing ---- */

void rn_swim_put_head(struct rn_bin_writer *w, enum rn_swim_type type, struct rn_bin_str from,
                      const struct rn_addr *addr, struct rn_bin_str to, uint64_t update_count) {
  rn_bin_put_u32(w, type);
  rn_bin_put_str(w, from.p, from.len);
  if (rn_swim_has_addr(type))
    rn_bin_put_addr(w, addr);
  if (type != RN_SWIM_PING)
    rn_bin_put_str(w, to.p, to.len);
  rn_bin_put_u64(w, update_count);
}

void rn_swim_put_update(struct rn_bin_writer *w, struct rn_bin_str node_id,
                        const struct rn_addr *addr, uint64_t incarnation, enum rn_swim_state state,
                        uint64_t tag_count) {
  rn_bin_put_str(w, node_id.p, node_id.len);
  rn_bin_put_addr(w, addr);
  rn_bin_put_u64(w, incarnation);
  rn_bin_put_u32(w, state);
  rn_bin_put_u64(w, tag_count);
}

void rn_swim_put_tag(struct rn_bin_writer *w, struct rn_bin_str key, struct rn_bin_str value) {
  rn_bin_put_str(w, key.p, key.len);
  rn_bin_put_str(w, value.p, value.len);
}

void rn_swim_put_seq(struct rn_bin_writer *w, uint64_t seq) { rn_bin_put_u64(w, seq); }
