/* lib/quic/crypto/ciphers.h: the ciphers of packets, from one of two libraries.
 *
 *   below, inline       intel-ipsec-mb, on x86-64: half the cost of OpenSSL per packet or less
 *   ciphers_openssl.c   OpenSSL, with RN_OPENSSL_CIPHERS: on ARM64, and in tests on x86-64
 *
 * A struct rn_ciphers is a handle, which one thread uses at a time. Only rn_ciphers_open allocates.
 * aes_idx is 0 for AES-128, and 1 for AES-256. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#ifdef RN_OPENSSL_CIPHERS
#define RN_CIPHERS_FN
struct rn_ciphers {
  struct rn_evp *evp;
};
struct rn_gcm_key {
  uint8_t bytes[32];
};
#else
#include "quic/crypto/aes.h"
#include "quic/crypto/imb.h"
#define RN_CIPHERS_FN static inline __attribute__((always_inline))
struct rn_ciphers {
  const struct rn_imb *imb;
};
struct rn_gcm_key {
  struct gcm_key_data data;
};
#endif

#define RN_CIPHERS_TAG_BYTES 16

/* One packet. The tag follows the `bytes` of encrypted text. out may be in. */
struct rn_cipher_text {
  uint8_t *out;
  const uint8_t *in;
  size_t bytes;
  const uint8_t *nonce; /* 12 bytes */
  const uint8_t *aad;
  size_t aad_bytes;
};

/* False if the processor lacks AES instructions, or the library memory or a cipher. */
RN_CIPHERS_FN bool rn_ciphers_open(struct rn_ciphers *out);
RN_CIPHERS_FN void rn_ciphers_close(struct rn_ciphers c);
/* Wipes the handle's copies of a key. It knows keys by their address, so call this before the key
 * at that address changes. */
RN_CIPHERS_FN void rn_ciphers_forget(struct rn_ciphers c, const void *key);

/* How much of a struct rn_gcm_key this machine uses; 0 without AES instructions. */
RN_CIPHERS_FN size_t rn_gcm_key_bytes(void);
/* out is 64-byte aligned. */
RN_CIPHERS_FN void rn_gcm_expand(struct rn_ciphers c, size_t aes_idx, const uint8_t *key,
                                 struct rn_gcm_key *out);

/* Decrypting returns false if the tag is wrong. */
RN_CIPHERS_FN void rn_gcm_encrypt(struct rn_ciphers c, size_t aes_idx, const struct rn_gcm_key *key,
                                  const struct rn_cipher_text *t);
RN_CIPHERS_FN bool rn_gcm_decrypt(struct rn_ciphers c, size_t aes_idx, const struct rn_gcm_key *key,
                                  const struct rn_cipher_text *t);
RN_CIPHERS_FN void rn_chacha_encrypt(struct rn_ciphers c, const uint8_t *key,
                                     const struct rn_cipher_text *t);
RN_CIPHERS_FN bool rn_chacha_decrypt(struct rn_ciphers c, const uint8_t *key,
                                     const struct rn_cipher_text *t);

/* Header protection, RFC 9001 section 5.4. round_keys: 15 aligned blocks of 16 bytes. sample and
 * mask have 16 bytes; the first 5 of mask count. */
RN_CIPHERS_FN void rn_mask_expand(struct rn_ciphers c, size_t aes_idx, const uint8_t *key,
                                  void *round_keys);
RN_CIPHERS_FN void rn_mask_aes(struct rn_ciphers c, size_t aes_idx, const void *round_keys,
                               const uint8_t *sample, uint8_t *mask);
RN_CIPHERS_FN void rn_mask_chacha(struct rn_ciphers c, const uint8_t *key, const uint8_t *sample,
                                  uint8_t *mask);

#ifndef RN_OPENSSL_CIPHERS
/* ---- intel-ipsec-mb, which keeps no state ---- */

/* Time does not depend on where the tags differ. */
static inline bool ciphers_tag_equal(const uint8_t *a, const uint8_t *b) {
  uint64_t x[2], y[2];
  memcpy(x, a, sizeof(x));
  memcpy(y, b, sizeof(y));
  return ((x[0] ^ y[0]) | (x[1] ^ y[1])) == 0;
}

RN_CIPHERS_FN bool rn_ciphers_open(struct rn_ciphers *out) {
  out->imb = rn_imb();
  return out->imb != NULL;
}

RN_CIPHERS_FN void rn_ciphers_close(struct rn_ciphers c) { (void)c; }

RN_CIPHERS_FN void rn_ciphers_forget(struct rn_ciphers c, const void *key) { (void)c, (void)key; }

RN_CIPHERS_FN size_t rn_gcm_key_bytes(void) {
  const struct rn_imb *imb = rn_imb();
  return imb != NULL ? imb->gcm_key_bytes : 0;
}

RN_CIPHERS_FN void rn_gcm_expand(struct rn_ciphers c, size_t aes_idx, const uint8_t *key,
                                 struct rn_gcm_key *out) {
  c.imb->gcm_pre[aes_idx](key, &out->data);
}

RN_CIPHERS_FN void rn_gcm_encrypt(struct rn_ciphers c, size_t aes_idx, const struct rn_gcm_key *key,
                                  const struct rn_cipher_text *t) {
  struct gcm_context_data g;
  c.imb->gcm_enc[aes_idx](&key->data, &g, t->out, t->in, t->bytes, t->nonce, t->aad, t->aad_bytes,
                          t->out + t->bytes, RN_CIPHERS_TAG_BYTES);
}

RN_CIPHERS_FN bool rn_gcm_decrypt(struct rn_ciphers c, size_t aes_idx, const struct rn_gcm_key *key,
                                  const struct rn_cipher_text *t) {
  struct gcm_context_data g;
  uint8_t tag[RN_CIPHERS_TAG_BYTES];
  c.imb->gcm_dec[aes_idx](&key->data, &g, t->out, t->in, t->bytes, t->nonce, t->aad, t->aad_bytes,
                          tag, sizeof(tag));
  return ciphers_tag_equal(tag, t->in + t->bytes);
}

RN_CIPHERS_FN void rn_chacha_encrypt(struct rn_ciphers c, const uint8_t *key,
                                     const struct rn_cipher_text *t) {
  struct chacha20_poly1305_context_data x;
  c.imb->chacha_init(key, &x, t->nonce, t->aad, t->aad_bytes);
  c.imb->chacha_enc(key, &x, t->out, t->in, t->bytes);
  c.imb->chacha_final(&x, t->out + t->bytes, RN_CIPHERS_TAG_BYTES);
}

RN_CIPHERS_FN bool rn_chacha_decrypt(struct rn_ciphers c, const uint8_t *key,
                                     const struct rn_cipher_text *t) {
  struct chacha20_poly1305_context_data x;
  uint8_t tag[RN_CIPHERS_TAG_BYTES];
  c.imb->chacha_init(key, &x, t->nonce, t->aad, t->aad_bytes);
  c.imb->chacha_dec(key, &x, t->out, t->in, t->bytes);
  c.imb->chacha_final(&x, tag, sizeof(tag));
  return ciphers_tag_equal(tag, t->in + t->bytes);
}

RN_CIPHERS_FN void rn_mask_expand(struct rn_ciphers c, size_t aes_idx, const uint8_t *key,
                                  void *round_keys) {
  _Alignas(16) uint8_t dec[15 * 16]; /* comes with the expansion; a mask only encrypts */
  c.imb->aes_keyexp[aes_idx](key, round_keys, dec);
  explicit_bzero(dec, sizeof(dec));
}

RN_CIPHERS_FN void rn_mask_aes(struct rn_ciphers c, size_t aes_idx, const void *round_keys,
                               const uint8_t *sample, uint8_t *mask) {
  (void)c;
  rn_aes_encrypt_bytes(round_keys, aes_idx == 0 ? 10 : 14, sample, mask);
}

RN_CIPHERS_FN void rn_mask_chacha(struct rn_ciphers c, const uint8_t *key, const uint8_t *sample,
                                  uint8_t *mask) {
  const void *src = sample;
  void *dst = mask;
  c.imb->chacha_hp(key, &src, &dst, 1);
}
#endif
