/* lib/quic/crypto/packet_key.h: all that protects the packets of one direction, in one piece.
 *
 * The contexts of aead.h are found through three pointers, each of which may miss the cache. This
 * copy of them has none. */
#pragma once
#include <endian.h>

#include "quic/crypto/aead.h"
#include "quic/crypto/ciphers.h"
#include "util/layout.h"

struct rn_packet_key {
  uint8_t iv[RN_AEAD_IV_BYTES];
  bool is_chacha;
  uint8_t aes_idx;
  _Alignas(16) uint8_t mask[15 * 16]; /* the round keys of AES, or the key of ChaCha20 */
  _Alignas(64) uint8_t cipher[];      /* a struct rn_gcm_key, or the key of ChaCha20 */
};

/* The size of one key on this machine, a multiple of 64. */
static inline size_t rn_packet_key_bytes(void) {
  return rn_round64(sizeof(struct rn_packet_key) + rn_gcm_key_bytes());
}

/* Fills *out, which is 64-byte aligned, and lets ctx rest. Returns the handle for the functions
 * below. */
struct rn_ciphers rn_packet_key_init(struct rn_packet_key *out, const ngtcp2_crypto_aead_ctx *ctx,
                                     const ngtcp2_crypto_cipher_ctx *hp, const uint8_t *iv);

static inline void rn_packet_key_wipe(struct rn_ciphers c, struct rn_packet_key *k) {
  rn_ciphers_forget(c, k->mask);
  rn_ciphers_forget(c, k->cipher);
  explicit_bzero(k, rn_packet_key_bytes());
}

/* RFC 9001 section 5.4. The first 5 bytes of out count. */
static inline __attribute__((always_inline)) void rn_packet_key_mask(struct rn_ciphers c,
                                                                     const struct rn_packet_key *k,
                                                                     const uint8_t *sample,
                                                                     uint8_t out[16]) {
  if (k->is_chacha)
    rn_mask_chacha(c, k->mask, sample, out);
  else
    rn_mask_aes(c, k->aes_idx, k->mask, sample, out);
}

/* RFC 9001 section 5.3. */
static inline void rn_packet_nonce(uint8_t out[RN_AEAD_IV_BYTES], const uint8_t *iv,
                                   int64_t number) {
  uint64_t low;
  memcpy(&low, iv + 4, sizeof(low));
  low ^= htobe64((uint64_t)number);
  memcpy(out, iv, 4);
  memcpy(out + 4, &low, sizeof(low));
}

static inline __attribute__((always_inline)) void
rn_packet_key_encrypt(struct rn_ciphers c, const struct rn_packet_key *k,
                      const struct rn_cipher_text *t) {
  if (k->is_chacha)
    rn_chacha_encrypt(c, k->cipher, t);
  else
    rn_gcm_encrypt(c, k->aes_idx, (const struct rn_gcm_key *)k->cipher, t);
}

/* False: the tag is wrong. */
static inline __attribute__((always_inline)) bool
rn_packet_key_decrypt(struct rn_ciphers c, const struct rn_packet_key *k,
                      const struct rn_cipher_text *t) {
  return k->is_chacha ? rn_chacha_decrypt(c, k->cipher, t)
                      : rn_gcm_decrypt(c, k->aes_idx, (const struct rn_gcm_key *)k->cipher, t);
}
