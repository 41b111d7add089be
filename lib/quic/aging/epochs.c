/* lib/quic/aging/epochs.c: the keys of several epochs of the secret, all valid.
 *
 * New connection IDs, tokens and tickets are made with the current epoch's keys. A received
 * connection ID or token names its epoch by three bits, and several epochs may have the same three
 * bits:
 *
 *   octet 0 of a connection ID --> config id --> newest epoch with it --> older epoch --> ...
 *
 * An epoch stays here after its tokens and tickets are refused, because open connections still use
 * its connection IDs. renew.c replaces these. An epoch whose IDs a silent peer still has is kept
 * beyond its turn: rn_quic_keys_keep. */
#include "quic/quic_priv.h"

#include <string.h>

#include "quic/quirks/ids.h"

#define HELD_AGE (RN_QUIC_EPOCHS / 2) /* of the epochs that rn_quic_keys_held names */

struct epoch {
  struct rn_secret_keys keys; /* unchanged, to notice other keys for the same epoch */
  struct rn_cid_codec *cid;
  struct rn_token_codec *retry, *address;
  struct epoch *older; /* with the same config id */
  bool used;
};

struct epochs {
  struct epoch *newest[RN_SECRET_EPOCHS_MAX]; /* by config id */
  struct epoch *current;
  uint32_t oldest; /* tokens of epochs before this one are refused */
  uint32_t serial; /* of the last connection ID with a clear server ID */
  struct rn_epoch_set kept;
  uint32_t gone_count;
  uint64_t gone_until_ns;
  uint64_t gone[RN_QUIC_GONE_MAX];
  struct epoch of[RN_QUIC_EPOCHS];
};

static size_t line_up(size_t bytes) { return (bytes + 63) & ~(size_t)63; }

static size_t codecs_bytes(void) {
  return line_up(rn_cid_codec_footprint()) + 2 * line_up(rn_token_codec_footprint());
}

size_t epochs_footprint(void) {
  return line_up(sizeof(struct epochs)) + RN_QUIC_EPOCHS * codecs_bytes();
}

/* ---- the table ---- */

static struct epoch *epoch_find(struct epochs *t, uint32_t number) {
  for (struct epoch *e = t->newest[rn_secret_config_id(number)]; e != NULL; e = e->older) {
    if (e->keys.epoch == number)
      return e;
  }
  return NULL;
}

static void link_in(struct epochs *t, struct epoch *e) {
  struct epoch **at = &t->newest[rn_secret_config_id(e->keys.epoch)];
  while (*at != NULL && (*at)->keys.epoch > e->keys.epoch)
    at = &(*at)->older;
  e->older = *at;
  *at = e;
  e->used = true;
}

static void link_out(struct epochs *t, struct epoch *e) {
  struct epoch **at = &t->newest[rn_secret_config_id(e->keys.epoch)];
  while (*at != e)
    at = &(*at)->older;
  *at = e->older;
  e->used = false;
}

static int epoch_fill(struct rn_quic *q, struct epoch *e, const struct rn_secret_keys *keys) {
  struct rn_cid_config cfg = q->cid_cfg;
  uint8_t id = rn_secret_config_id(keys->epoch);
  uint8_t *mem = (uint8_t *)q->epochs + line_up(sizeof(struct epochs)) +
                 (size_t)(e - q->epochs->of) * codecs_bytes();
  rn_secret_to_cid(keys, &cfg);
  int err = rn_cid_codec_init(mem, &cfg, &e->cid);
  mem += line_up(rn_cid_codec_footprint());
  if (err == RN_OK)
    err = rn_token_codec_init(mem, keys->retry, id, &e->retry);
  mem += line_up(rn_token_codec_footprint());
  if (err == RN_OK)
    err = rn_token_codec_init(mem, keys->address, id, &e->address);
  explicit_bzero(&cfg, sizeof(cfg));
  if (err != RN_OK)
    return err;
  e->keys = *keys;
  explicit_bzero(e->keys.ticket, sizeof(e->keys.ticket)); /* TLS has it */
  link_in(q->epochs, e);
  return RN_OK;
}

static void make_current(struct rn_quic *q, struct epoch *e) {
  q->epochs->current = e;
  q->cid = e->cid;
  q->stats.key_epoch = e->keys.epoch;
}

int epochs_init(struct rn_quic *q, void *mem) {
  const struct rn_cid_config *c = &q->cid_cfg;
  struct rn_secret_keys keys = { .epoch = c->key_epoch };
  if (c->config_id != rn_secret_config_id(c->key_epoch))
    return RN_ERR_INVAL;
  memcpy(keys.cid, c->key, sizeof(keys.cid));
  memcpy(keys.reset, c->reset_key, sizeof(keys.reset));
  memcpy(keys.retry, c->token_key, sizeof(keys.retry));
  memcpy(keys.address, c->address_key, sizeof(keys.address));
  q->epochs = mem;
  *q->epochs = (struct epochs){ .oldest = 0 };
  int err = epoch_fill(q, &q->epochs->of[0], &keys);
  explicit_bzero(&keys, sizeof(keys));
  if (err == RN_OK)
    make_current(q, &q->epochs->of[0]);
  return err;
}

void epochs_wipe(struct rn_quic *q) {
  if (q->epochs != NULL)
    explicit_bzero(q->epochs, epochs_footprint());
}

/* ---- reading ---- */

static struct epoch *newest_with(const struct rn_quic *q, uint8_t config_id) {
  return config_id < RN_SECRET_EPOCHS_MAX ? q->epochs->newest[config_id] : NULL;
}

/* Several epochs may be able to read the same bytes. If none finds a connection here, a reading
 * that names an lcore of this node wins. In a tie the newest epoch wins. Each lcore must choose the
 * same. Otherwise two lcores could hand a datagram to each other for ever. */
static bool is_better(enum rn_cid_verdict a, enum rn_cid_verdict b) {
  static const uint8_t rank[] = {
    [RN_CID_LCORE] = 2, [RN_CID_OURS] = 2, [RN_CID_STALE] = 1, [RN_CID_FOREIGN] = 0
  };
  return rank[a] > rank[b];
}

enum rn_cid_verdict epochs_read(struct rn_quic *q, const uint8_t *cid, size_t len,
                                struct rn_cid *out, struct rn_quic_conn **conn) {
  enum rn_cid_verdict best = RN_CID_FOREIGN;
  *conn = NULL;
  if (len != RN_CID_BYTES)
    return best;
  for (const struct epoch *e = newest_with(q, cid[0] >> 5); e != NULL; e = e->older) {
    struct rn_cid id;
    enum rn_cid_verdict v = rn_cid_read(e->cid, cid, len, &id);
    if (v == RN_CID_OURS) {
      *conn = conn_find(q, id.slot, id.gen);
      if (*conn != NULL || id.slot == RN_CID_SLOT_NONE) {
        *out = id;
        return v;
      }
    }
    if (is_better(v, best)) {
      best = v;
      *out = id;
    }
  }
  return best;
}

/* The epoch whose keys made a connection ID. If none did, the current epoch: the peer cannot tell
 * that answer from a right one. */
static const struct epoch *maker_of(const struct rn_quic *q, const uint8_t *cid) {
  for (const struct epoch *e = newest_with(q, cid[0] >> 5); e != NULL; e = e->older) {
    struct rn_cid id;
    if (rn_cid_read(e->cid, cid, RN_CID_BYTES, &id) != RN_CID_FOREIGN)
      return e;
  }
  return q->epochs->current;
}

void epochs_reset_token(const struct rn_quic *q, const uint8_t cid[RN_CID_BYTES], uint8_t out[16]) {
  (void)rn_cid_reset_token(maker_of(q, cid)->cid, cid, RN_CID_BYTES, out);
}

void rn_quic_servers_gone(struct rn_quic *q, const uint64_t *servers, uint32_t count,
                          uint64_t until_ns) {
  RN_ASSERT(count <= RN_QUIC_GONE_MAX);
  for (uint32_t i = 0; i < count; i++)
    q->epochs->gone[i] = servers[i];
  q->epochs->gone_count = count;
  q->epochs->gone_until_ns = until_ns;
}

bool epochs_token_of_gone(const struct rn_quic *q, const uint8_t cid[RN_CID_BYTES],
                          uint8_t out[16]) {
  const struct epochs *t = q->epochs;
  if (t->gone_count == 0 || clock_ns(q) >= t->gone_until_ns)
    return false;
  for (const struct epoch *e = newest_with(q, cid[0] >> 5); e != NULL; e = e->older) {
    const uint64_t server = rn_cid_server(e->cid, cid);
    for (uint32_t i = 0; i < t->gone_count; i++) {
      if (t->gone[i] != server)
        continue;
      rn_cid_reset_token_of(e->cid, server, cid, RN_CID_BYTES, out);
      return true;
    }
  }
  return false;
}

void epochs_serial(struct rn_quic *q, uint8_t rnd[6]) {
  const uint32_t serial = ++q->epochs->serial;
  for (uint32_t i = 0; i < 3; i++)
    rnd[5 - i] = (uint8_t)(serial >> 8 * i);
}

static const struct epoch *taken(const struct rn_quic *q, uint8_t octet) {
  const struct epoch *e = newest_with(q, octet & RN_TOKEN_ID_MASK);
  return e != NULL && e->keys.epoch >= q->epochs->oldest ? e : NULL;
}

const struct rn_token_codec *epochs_retry(const struct rn_quic *q, uint8_t octet) {
  const struct epoch *e = taken(q, octet);
  return e != NULL ? e->retry : NULL;
}

const struct rn_token_codec *epochs_address(const struct rn_quic *q, uint8_t octet) {
  const struct epoch *e = taken(q, octet);
  return e != NULL ? e->address : NULL;
}

const struct rn_token_codec *epochs_retry_now(const struct rn_quic *q) {
  return q->epochs->current->retry;
}

const struct rn_token_codec *epochs_address_now(const struct rn_quic *q) {
  return q->epochs->current->address;
}

/* ---- rotation ---- */

uint32_t epochs_oldest_held(const struct rn_quic_conn *c) {
  const struct epochs *t = c->q->epochs;
  uint32_t oldest = t->current->keys.epoch;
  for (const struct epoch *e = t->of; e < t->of + RN_QUIC_EPOCHS; e++) {
    if (e->used && e->keys.epoch >= c->oldest_epoch && e->keys.epoch < oldest &&
        ids_any_of(c, e->cid))
      oldest = e->keys.epoch;
  }
  return oldest;
}

static bool is_among(const struct rn_epoch_set *set, uint32_t epoch) {
  for (uint32_t i = 0; i < set->count; i++) {
    if (set->of[i] == epoch)
      return true;
  }
  return false;
}

/* A packed connection has no call to lose. */
void rn_quic_keys_held(const struct rn_quic *q, struct rn_epoch_set *out) {
  const struct epochs *t = q->epochs;
  const uint32_t current = t->current->keys.epoch;
  *out = (struct rn_epoch_set){ 0 };
  for (const struct rn_quic_conn *c = q->conns; c < q->conns + q->conn_fresh; c++) {
    if (!conn_has_state(c) || current - c->oldest_epoch < HELD_AGE)
      continue;
    for (const struct epoch *e = t->of; e < t->of + RN_QUIC_EPOCHS; e++) {
      if (e->used && e->keys.epoch <= current - HELD_AGE && ids_any_of(c, e->cid))
        rn_epoch_set_add(out, e->keys.epoch);
    }
  }
}

void rn_quic_keys_keep(struct rn_quic *q, const struct rn_epoch_set *kept) {
  q->epochs->kept = kept->count <= RN_EPOCH_SET_MAX ? *kept : (struct rn_epoch_set){ 0 };
}

static void epoch_forget(struct rn_quic *q, struct epoch *e) {
  for (uint32_t i = 0; i < q->conn_fresh; i++) {
    struct rn_quic_conn *c = &q->conns[i];
    if (!conn_is_alive(c) || c->close_wanted || c->oldest_epoch > e->keys.epoch)
      continue;
    if (!conn_awake(c) || ids_any_of(c, e->cid)) {
      q->stats.closed_epoch++;
      rn_quic_conn_close(c, 0);
    }
  }
  link_out(q->epochs, e);
}

/* A free entry, or that of the oldest epoch which is not kept. NULL: the new epoch is even
 * older. */
static struct epoch *make_room(struct rn_quic *q, uint32_t number) {
  struct epochs *t = q->epochs;
  struct epoch *oldest = NULL;
  for (struct epoch *e = t->of; e < t->of + RN_QUIC_EPOCHS; e++) {
    if (!e->used)
      return e;
    if (e != t->current && !is_among(&t->kept, e->keys.epoch) &&
        (oldest == NULL || e->keys.epoch < oldest->keys.epoch))
      oldest = e;
  }
  if (oldest->keys.epoch > number)
    return NULL;
  epoch_forget(q, oldest);
  return oldest;
}

static bool same_keys(const struct rn_secret_keys *a, const struct rn_secret_keys *b) {
  return memcmp(a->cid, b->cid, sizeof(a->cid)) == 0 &&
         memcmp(a->reset, b->reset, sizeof(a->reset)) == 0 &&
         memcmp(a->retry, b->retry, sizeof(a->retry)) == 0 &&
         memcmp(a->address, b->address, sizeof(a->address)) == 0;
}

int rn_quic_keys_add(struct rn_quic *q, uint64_t now_ns, const struct rn_secret_keys *keys) {
  rn_wheel_set_now(q->wheel, now_ns);
  struct epoch *e = epoch_find(q->epochs, keys->epoch);
  if (e != NULL && !same_keys(&e->keys, keys))
    return RN_ERR_EXIST;
  int err = RN_OK;
  if (e == NULL) {
    e = make_room(q, keys->epoch);
    err = e != NULL ? epoch_fill(q, e, keys) : RN_ERR_LIMIT;
  }
  if (err == RN_OK)
    rn_quic_tls_ticket_key(q->tls, keys->epoch, keys->ticket);
  return err;
}

int rn_quic_keys_use(struct rn_quic *q, uint32_t epoch, uint32_t oldest) {
  struct epoch *e = epoch_find(q->epochs, epoch);
  if (e == NULL)
    return RN_ERR_NOENT;
  if (epoch < q->epochs->current->keys.epoch || oldest > epoch)
    return RN_ERR_STATE;
  if (e != q->epochs->current)
    renew_begin(&q->renewal);
  make_current(q, e);
  q->epochs->oldest = oldest;
  rn_quic_tls_ticket_use(q->tls, epoch, oldest);
  return RN_OK;
}

int epochs_check(const struct rn_quic *q) {
  const struct epochs *t = q->epochs;
  uint32_t linked = 0, used = 0;
  for (uint8_t id = 0; id < RN_SECRET_EPOCHS_MAX; id++) {
    for (const struct epoch *e = t->newest[id]; e != NULL; e = e->older, linked++) {
      if (!e->used || rn_secret_config_id(e->keys.epoch) != id ||
          (e->older != NULL && e->older->keys.epoch >= e->keys.epoch))
        return RN_ERR_STATE;
    }
  }
  for (const struct epoch *e = t->of; e < t->of + RN_QUIC_EPOCHS; e++)
    used += e->used;
  bool ok = used == linked && t->current->used && q->cid == t->current->cid &&
            t->oldest <= t->current->keys.epoch;
  return ok ? RN_OK : RN_ERR_STATE;
}
