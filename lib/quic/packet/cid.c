#include "quic/packet/cid.h"

#include <endian.h>
#include <string.h>

#include "quic/crypto/aes.h"
#include "quic/crypto/hkdf.h"
#include "util/err.h"
#include "util/hash.h"

struct rn_cid_codec {
  struct rn_aes128 aes;
  struct rn_hmac reset;
  uint64_t clear_id;
  uint16_t server_id;
  uint8_t first; /* the clear octet */
  uint8_t epoch;
  uint8_t lcore_idx;
  uint8_t lcore_count;
} __attribute__((aligned(64)));

size_t rn_cid_codec_footprint(void) { return sizeof(struct rn_cid_codec); }

int rn_cid_codec_init(void *mem, const struct rn_cid_config *cfg, struct rn_cid_codec **out) {
  if (!rn_aes_usable() || cfg->config_id > 6 || cfg->lcore_count == 0 ||
      cfg->lcore_idx >= cfg->lcore_count || (cfg->clear_id != 0 && cfg->lcore_count > 64))
    return RN_ERR_INVAL;
  struct rn_cid_codec *k = mem;
  *k = (struct rn_cid_codec){
    .clear_id = cfg->clear_id,
    .server_id = cfg->server_id,
    .first = (uint8_t)(cfg->config_id << 5 | (RN_CID_BYTES - 1)),
    .epoch = cfg->epoch,
    .lcore_idx = cfg->lcore_idx,
    .lcore_count = cfg->lcore_count,
  };
  rn_aes128_init(&k->aes, cfg->key);
  rn_hmac_init(&k->reset, RN_HASH_SHA256, cfg->reset_key, sizeof(cfg->reset_key));
  *out = k;
  return RN_OK;
}

static void put24(uint8_t *b, uint32_t v) {
  b[0] = (uint8_t)(v >> 16);
  b[1] = (uint8_t)(v >> 8);
  b[2] = (uint8_t)v;
}

static uint32_t get24(const uint8_t *b) {
  return (uint32_t)b[0] << 16 | (uint32_t)b[1] << 8 | b[2];
}

/* ---- with a clear server ID ---- */

#define CLEAR_SLOT_NONE 0x1ffffu

static uint64_t get64(const uint8_t *b) {
  uint64_t v;
  memcpy(&v, b, sizeof(v));
  return be64toh(v);
}

static void put64(uint8_t *b, uint64_t v) {
  v = htobe64(v);
  memcpy(b, &v, sizeof(v));
}

/* Rounds 1 to 4 encrypt, and the same rounds from 4 to 1 decrypt. The server's ID is a part of each
 * block, so that nodes with one key have different permutations. */
RN_AES_TARGET static uint64_t feistel(const struct rn_cid_codec *k, uint64_t v, bool encrypt) {
  uint8_t b[16];
  for (uint32_t i = 1; i <= 4; i++) {
    const uint32_t round = encrypt ? i : 5 - i, from = round % 2 * 32;
    put64(b, (v >> from) << 32 | round);
    put64(b + 8, k->clear_id);
    rn_aes_store(b, rn_aes128_encrypt(&k->aes, rn_aes_load(b)));
    v ^= get64(b) >> 32 << (32 - from);
  }
  return v;
}

static void make_clear(const struct rn_cid_codec *k, uint32_t slot, uint32_t gen,
                       const uint8_t rnd[6], uint8_t out[RN_CID_BYTES]) {
  const uint64_t v = (uint64_t)k->epoch << 56 | (uint64_t)k->lcore_idx << 50 |
                     (uint64_t)(slot & CLEAR_SLOT_NONE) << 33 | (uint64_t)(gen & 0xffff) << 17 |
                     (get24(rnd + 3) & 0x1ffff);
  out[0] = k->first;
  put64(out + 1, k->clear_id);
  put64(out + 9, feistel(k, v, true));
}

__attribute__((noinline)) static enum rn_cid_verdict
read_clear(const struct rn_cid_codec *k, const uint8_t *cid, struct rn_cid *out) {
  if (get64(cid + 1) != k->clear_id)
    return RN_CID_FOREIGN;
  const uint64_t v = feistel(k, get64(cid + 9), false);
  const uint32_t slot = v >> 33 & CLEAR_SLOT_NONE;
  *out = (struct rn_cid){ .server_id = k->server_id,
                          .epoch = (uint8_t)(v >> 56),
                          .lcore_idx = v >> 50 & 63,
                          .slot = slot != CLEAR_SLOT_NONE ? slot : RN_CID_SLOT_NONE,
                          .gen = v >> 17 & 0xffff };
  if (out->epoch != k->epoch || out->lcore_idx >= k->lcore_count)
    return RN_CID_STALE;
  return out->lcore_idx == k->lcore_idx ? RN_CID_OURS : RN_CID_LCORE;
}

/* ---- both layouts ---- */

RN_AES_TARGET void rn_cid_make(const struct rn_cid_codec *k, uint32_t slot, uint32_t gen,
                               const uint8_t rnd[6], uint8_t out[RN_CID_BYTES]) {
  uint8_t b[16];
  if (k->clear_id != 0) {
    make_clear(k, slot, gen, rnd, out);
    return;
  }
  b[0] = (uint8_t)(k->server_id >> 8);
  b[1] = (uint8_t)k->server_id;
  b[2] = k->epoch;
  b[3] = k->lcore_idx;
  put24(b + 4, slot);
  put24(b + 7, gen);
  memcpy(b + 10, rnd, 6);
  out[0] = k->first;
  rn_aes_store(out + 1, rn_aes128_encrypt(&k->aes, rn_aes_load(b)));
}

RN_AES_TARGET enum rn_cid_verdict rn_cid_read(const struct rn_cid_codec *k, const uint8_t *cid,
                                              size_t len, struct rn_cid *out) {
  if (len != RN_CID_BYTES || cid[0] != k->first)
    return RN_CID_FOREIGN;
  if (k->clear_id != 0)
    return read_clear(k, cid, out);
  uint8_t b[16];
  rn_aes_store(b, rn_aes128_decrypt(&k->aes, rn_aes_load(cid + 1)));
  uint16_t server_id = (uint16_t)(b[0] << 8 | b[1]);
  if (server_id != k->server_id)
    return RN_CID_FOREIGN;
  bool same_epoch = b[2] == k->epoch;
  if (same_epoch && b[3] >= k->lcore_count)
    return RN_CID_FOREIGN; /* no lcore of this node made it */
  *out = (struct rn_cid){
    .server_id = server_id,
    .epoch = b[2],
    .lcore_idx = b[3],
    .slot = get24(b + 4),
    .gen = get24(b + 7),
  };
  if (!same_epoch)
    return RN_CID_STALE;
  return b[3] == k->lcore_idx ? RN_CID_OURS : RN_CID_LCORE;
}

RN_AES_TARGET uint64_t rn_cid_server(const struct rn_cid_codec *k, const uint8_t *cid) {
  uint8_t b[16];
  if (k->clear_id != 0)
    return get64(cid + 1);
  rn_aes_store(b, rn_aes128_decrypt(&k->aes, rn_aes_load(cid + 1)));
  return get64(b) >> 48;
}

uint16_t rn_cid_server_id(const struct rn_addr *addr) {
  static const uint8_t no_key[16];
  return (uint16_t)(1 + rn_siphash(no_key, addr, sizeof(*addr)) % UINT16_MAX);
}

void rn_cid_reset_token_of(const struct rn_cid_codec *k, uint64_t server, const uint8_t *cid,
                           size_t len, uint8_t out[16]) {
  const size_t id_bytes = k->clear_id != 0 ? 8 : 2;
  uint8_t mac[RN_HASH_BYTES_MAX], id[8];
  put64(id, server);
  rn_hmac(&k->reset, id + sizeof(id) - id_bytes, id_bytes, cid, len, mac);
  memcpy(out, mac, 16);
  explicit_bzero(mac, sizeof(mac));
}

int rn_cid_reset_token(const struct rn_cid_codec *k, const uint8_t *cid, size_t len,
                       uint8_t out[16]) {
  rn_cid_reset_token_of(k, k->clear_id != 0 ? k->clear_id : k->server_id, cid, len, out);
  return RN_OK;
}
