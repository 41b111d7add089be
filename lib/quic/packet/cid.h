/* lib/quic/packet/cid.h: connection IDs. We read the lcore and the slot in them; others can read
 * nothing.
 *
 * The shape is the block-cipher mode of draft-ietf-quic-load-balancers: one clear octet (3-bit
 * config id, 5-bit length of what follows), then one AES-128 block over {server id, nonce}:
 *
 *   octet 0        1               3           4           5          8         11           17
 *         | id,len | server id (2) | epoch (1) | lcore (1) | slot (3) | gen (3) | random (6) |
 *
 * So to read a CID costs one AES block and needs no table, and an observer cannot link two CIDs of
 * one connection.
 *
 * With clear_id, a load balancer can read the server. Only half a block is left for the rest, which
 * four Feistel rounds of AES encrypt. The sizes in that half are bits:
 *
 *   octet 0        1              9                                                     17
 *         | id,len | clear_id (8) | epoch 8 | lcore 6 | slot 17 | gen 16 | serial number 17 | */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "util/addr.h"

#define RN_CID_BYTES     17
#define RN_CID_SLOT_NONE 0xffffffu /* a Retry SCID: names an lcore and no slot */

/* What an endpoint needs to make and read its CIDs. */
struct rn_cid_config {
  uint8_t key[16];    /* AES-128, the same on all nodes of a cluster */
  uint8_t config_id;  /* 0..6, says which key_epoch; 7 is reserved by the draft */
  uint16_t server_id; /* this node among those with the same keys */
  uint8_t epoch;      /* changes with each start of the process */
  uint8_t lcore_idx;  /* of this endpoint */
  uint8_t lcore_count;
  /* Stateless reset tokens, RFC 9000 section 10.3.2; the same on all nodes. */
  uint8_t reset_key[32];
  uint8_t token_key[32];   /* tokens of Retry; the same on all nodes */
  uint8_t address_key[32]; /* tokens of NEW_TOKEN; the same on all nodes */
  uint64_t clear_id;       /* not 0: replaces server_id, and is not encrypted */
  uint32_t key_epoch;      /* of the secret that the keys come from, quic/crypto/secret.h */
};

/* What a CID has room for of a slot's generation. */
static inline uint32_t rn_cid_gen_mask(const struct rn_cid_config *cfg) {
  return cfg->clear_id != 0 ? 0xffffu : 0xffffffu;
}

/* The decrypted content of one CID. */
struct rn_cid {
  uint16_t server_id;
  uint8_t epoch;
  uint8_t lcore_idx;
  uint32_t slot; /* 24 bits */
  uint32_t gen;  /* 24 bits: changes each time the slot is used again */
};

/* One expanded AES key and the config; one lcore owns each. */
struct rn_cid_codec;

/* Bytes needed; 64-byte aligned. */
size_t rn_cid_codec_footprint(void);
/* Formats mem. RN_OK, or RN_ERR_INVAL: a field is out of range, or the machine lacks AES.
 * Nothing to release. */
int rn_cid_codec_init(void *mem, const struct rn_cid_config *cfg, struct rn_cid_codec **out);

/* Writes a fresh CID. rnd: 6 random bytes. With clear_id only the last 17 bits count, which would
 * collide by chance: give it a counter then. */
void rn_cid_make(const struct rn_cid_codec *k, uint32_t slot, uint32_t gen, const uint8_t rnd[6],
                 uint8_t out[RN_CID_BYTES]);

/* Whether some node may have made this CID, with any key. Any bytes are safe. */
static inline bool rn_cid_has_our_shape(const uint8_t *cid, size_t len) {
  return len == RN_CID_BYTES && (cid[0] & 0x1f) == RN_CID_BYTES - 1;
}

enum rn_cid_verdict {
  RN_CID_OURS,    /* this lcore; *out says slot and generation (they may be stale: compare) */
  RN_CID_LCORE,   /* another lcore of this process */
  RN_CID_STALE,   /* this node, another epoch */
  RN_CID_FOREIGN, /* another node, or not made by us */
};
/* Reads any bytes. *out is written unless RN_CID_FOREIGN. */
enum rn_cid_verdict rn_cid_read(const struct rn_cid_codec *k, const uint8_t *cid, size_t len,
                                struct rn_cid *out);

/* The server_id or clear_id of the node that made a CID of RN_CID_BYTES with k's keys and layout.
 * For other bytes it is any number. */
uint64_t rn_cid_server(const struct rn_cid_codec *k, const uint8_t *cid);

/* Makes a server_id, 1..65,535, from the address at which others reach the node: the same after
 * each start. */
uint16_t rn_cid_server_id(const struct rn_addr *addr);

/* The stateless reset token of a CID: the first 16 bytes of HMAC-SHA-256(reset_key, server_id,
 * cid). server_id is always this node's: so nodes with the same keys never reveal each other's
 * tokens (RFC 9000 section 21.11). RN_OK. */
int rn_cid_reset_token(const struct rn_cid_codec *k, const uint8_t *cid, size_t len,
                       uint8_t out[16]);
/* The token that another node with k's keys has given out. The token ends the
 * connection, so use this only for a node that is gone. */
void rn_cid_reset_token_of(const struct rn_cid_codec *k, uint64_t server, const uint8_t *cid,
                           size_t len, uint8_t out[16]);
