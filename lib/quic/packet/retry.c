#include "quic/packet/retry.h"

#include <string.h>

#include "quic/crypto/ciphers.h"
#include "util/err.h"

#define TAG_BYTES       16
#define QUIC_V1         1
#define ODCID_ROOM      21 /* length and CID of the pseudo-packet, in front of the packet */
#define RETRY_BYTES_MAX 1200

const uint8_t rn_retry_key_v1[16] = { 0xbe, 0x0c, 0x69, 0x0b, 0x9f, 0x66, 0x57, 0x5a,
                                      0x1d, 0x76, 0x6b, 0x54, 0xe3, 0x68, 0xc8, 0x4e };
static const uint8_t retry_nonce_v1[12] = { 0x46, 0x15, 0x99, 0xd3, 0x5d, 0x63,
                                            0x2b, 0xf2, 0x23, 0x98, 0x25, 0xbb };

struct rn_retry_codec {
  struct rn_gcm_key key;
  struct rn_ciphers ciphers;
} __attribute__((aligned(64)));

size_t rn_retry_codec_footprint(void) { return sizeof(struct rn_retry_codec); }

int rn_retry_codec_init(void *mem, struct rn_retry_codec **out) {
  struct rn_retry_codec *k = mem;
  if (!rn_ciphers_open(&k->ciphers))
    return RN_ERR_CRYPTO;
  rn_gcm_expand(k->ciphers, 0, rn_retry_key_v1, &k->key);
  *out = k;
  return RN_OK;
}

void rn_retry_codec_fini(struct rn_retry_codec *k) {
  if (k != NULL)
    rn_ciphers_close(k->ciphers);
}

uint8_t *rn_retry_cid_put(uint8_t *p, const struct rn_retry_cid *cid) {
  *p++ = (uint8_t)cid->len;
  if (cid->len > 0) /* data may be NULL then */
    memcpy(p, cid->data, cid->len);
  return p + cid->len;
}

static uint8_t *put_version(uint8_t *p, uint32_t version) {
  for (int shift = 24; shift >= 0; shift -= 8)
    *p++ = (uint8_t)(version >> shift);
  return p;
}

size_t rn_retry_write(const struct rn_retry_codec *k, const struct rn_retry_cid *dcid,
                      const struct rn_retry_cid *scid, const struct rn_retry_cid *odcid,
                      const uint8_t *token, size_t token_bytes, uint8_t *out, size_t cap) {
  if (dcid->len > 20 || scid->len > 20 || odcid->len > 20 || token_bytes > RETRY_BYTES_MAX)
    return 0;
  size_t len = 1 + 4 + 1 + dcid->len + 1 + scid->len + token_bytes + TAG_BYTES;
  if (len > cap || len > RETRY_BYTES_MAX)
    return 0;

  /* The tag covers the packet with the original DCID in front of it, RFC 9001 section 5.8. */
  uint8_t pseudo[ODCID_ROOM + RETRY_BYTES_MAX];
  uint8_t *packet = rn_retry_cid_put(pseudo, odcid), *p = packet;
  *p++ = 0xff; /* long header, fixed bit, type Retry; the low four bits say nothing */
  p = put_version(p, QUIC_V1);
  p = rn_retry_cid_put(p, dcid);
  p = rn_retry_cid_put(p, scid);
  memcpy(p, token, token_bytes);
  p += token_bytes;

  const struct rn_cipher_text empty = { p, p, 0, retry_nonce_v1, pseudo, (size_t)(p - pseudo) };
  rn_gcm_encrypt(k->ciphers, 0, &k->key, &empty);
  memcpy(out, packet, len);
  return len;
}

/* RFC 9000 section 15: reserved are the versions 0x?a?a?a?a. */
#define RESERVED      0x0a0a0a0au
#define RESERVED_MASK 0x0f0f0f0fu
/* Their free bits, from the highest: 4 random ones, count - 1 (at most 15), the index in 2 x 4. */
#define COUNT_MOST 16u

size_t rn_vneg_write(const struct rn_retry_cid *dcid, const struct rn_retry_cid *scid, uint8_t rnd,
                     struct rn_vneg_lcore from, uint8_t *out, size_t cap) {
  if (dcid->len > 255 || scid->len > 255)
    return 0;
  size_t len = 1 + 4 + 1 + dcid->len + 1 + scid->len + 2 * 4;
  if (len > cap)
    return 0;
  const uint32_t count = from.count < COUNT_MOST ? from.count : COUNT_MOST;
  uint8_t *p = out;
  *p++ = (uint8_t)(0xc0 | (rnd & 0x3f));
  p = put_version(p, 0);
  p = rn_retry_cid_put(p, dcid);
  p = rn_retry_cid_put(p, scid);
  p = put_version(p, QUIC_V1);
  p = put_version(p, RESERVED | (uint32_t)(rnd & 0xf0) << 24 | (count - 1) << 20 |
                         (uint32_t)(from.idx & 0xf0) << 8 | (uint32_t)(from.idx & 0x0f) << 4);
  return (size_t)(p - out);
}

static struct rn_vneg_lcore lcore_in(uint32_t version) {
  const uint32_t idx = (version >> 8 & 0xf0) | (version >> 4 & 0x0f);
  const uint32_t count = (version >> 20 & 0x0f) + 1;
  if (idx >= count && count < COUNT_MOST) /* not written by rn_vneg_write */
    return (struct rn_vneg_lcore){ .idx = 0, .count = 1 };
  return (struct rn_vneg_lcore){ .idx = (uint8_t)idx, .count = (uint8_t)count };
}

/* The answer swaps the connection IDs: first an empty one, then our id. */
bool rn_version_answers(uint64_t id, const uint8_t *packet, size_t len) {
  return len >= 7 + sizeof(id) && packet[5] == 0 && packet[6] == sizeof(id) &&
         memcmp(packet + 7, &id, sizeof(id)) == 0;
}

struct rn_vneg_lcore rn_vneg_read(const uint8_t *packet, size_t len) {
  size_t at = 1 + 4;
  for (int i = 0; i < 2 && at < len; i++) /* both connection IDs */
    at += 1u + packet[at];
  for (; at + 4 <= len; at += 4) {
    const uint8_t *v = packet + at;
    const uint32_t version =
        (uint32_t)v[0] << 24 | (uint32_t)v[1] << 16 | (uint32_t)v[2] << 8 | v[3];
    if ((version & RESERVED_MASK) == RESERVED)
      return lcore_in(version);
  }
  return (struct rn_vneg_lcore){ .idx = 0, .count = 1 };
}

void rn_version_ask_write(uint64_t id, uint8_t out[RN_VERSION_ASK_BYTES]) {
  uint8_t dcid[sizeof(id)];
  const struct rn_retry_cid to = { dcid, sizeof(dcid) }, from = { NULL, 0 };
  memcpy(dcid, &id, sizeof(id));
  memset(out, 0, RN_VERSION_ASK_BYTES);
  uint8_t *p = out;
  *p++ = 0xc3; /* an Initial with a packet number of four bytes, as version 1 has it */
  p = put_version(p, RESERVED);
  p = rn_retry_cid_put(p, &to);
  p = rn_retry_cid_put(p, &from);
  *p++ = 0; /* no token */
  const size_t left = RN_VERSION_ASK_BYTES - (size_t)(p + 2 - out);
  *p++ = (uint8_t)(0x40 | left >> 8);
  *p = (uint8_t)left;
}
