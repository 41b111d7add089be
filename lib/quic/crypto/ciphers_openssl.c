/* lib/quic/crypto/ciphers_openssl.c: the functions of ciphers.h on OpenSSL.
 *
 * OpenSSL allocates each of its contexts, so keys do not get their own. A handle has one context
 * for each cipher and direction. That context takes a new key when the connection changes. */
#include "quic/crypto/ciphers.h"

#include <string.h>

#include <openssl/evp.h>

#include "quic/crypto/aes.h"
#include "util/err.h"

/* The first ones are in the order of aes_idx. */
enum use {
  ENCRYPT_AES128,
  ENCRYPT_AES256,
  DECRYPT_AES128,
  DECRYPT_AES256,
  ENCRYPT_CHACHA,
  DECRYPT_CHACHA,
  MASK_CHACHA,
  USE_COUNT
};

static const struct {
  const EVP_CIPHER *(*cipher)(void);
  bool encrypts;
} uses[USE_COUNT] = {
  [ENCRYPT_AES128] = { EVP_aes_128_gcm, true },
  [ENCRYPT_AES256] = { EVP_aes_256_gcm, true },
  [DECRYPT_AES128] = { EVP_aes_128_gcm, false },
  [DECRYPT_AES256] = { EVP_aes_256_gcm, false },
  [ENCRYPT_CHACHA] = { EVP_chacha20_poly1305, true },
  [DECRYPT_CHACHA] = { EVP_chacha20_poly1305, false },
  [MASK_CHACHA] = { EVP_chacha20, true },
};

struct context {
  EVP_CIPHER_CTX *ctx;
  const void *key; /* the one that ctx has */
};

struct rn_evp {
  struct context of[USE_COUNT];
};

static const uint8_t zeros[32];

static bool begin(struct context *x, const void *key, const uint8_t *nonce) {
  const bool ok =
      EVP_CipherInit_ex2(x->ctx, NULL, x->key == key ? NULL : key, nonce, -1, NULL) == 1;
  x->key = ok ? key : NULL;
  return ok;
}

/* Without out, in is associated data. */
static bool feed(struct context *x, uint8_t *out, const uint8_t *in, size_t bytes) {
  int written;
  return bytes == 0 || EVP_CipherUpdate(x->ctx, out, &written, in, (int)bytes) == 1;
}

static bool finish(struct context *x, const struct rn_cipher_text *t) {
  int written;
  return feed(x, NULL, t->aad, t->aad_bytes) && feed(x, t->out, t->in, t->bytes) &&
         EVP_CipherFinal_ex(x->ctx, t->out + t->bytes, &written) == 1;
}

/* No input makes this fail. If it did fail, the caller would send plain text. */
static void encrypt_text(struct context *x, const void *key, const struct rn_cipher_text *t) {
  const bool ok = begin(x, key, t->nonce) && finish(x, t) &&
                  EVP_CIPHER_CTX_ctrl(x->ctx, EVP_CTRL_AEAD_GET_TAG, RN_CIPHERS_TAG_BYTES,
                                      t->out + t->bytes) == 1;
  RN_ASSERT(ok);
}

static bool decrypt_text(struct context *x, const void *key, const struct rn_cipher_text *t) {
  uint8_t tag[RN_CIPHERS_TAG_BYTES];
  memcpy(tag, t->in + t->bytes, sizeof(tag));
  return begin(x, key, t->nonce) &&
         EVP_CIPHER_CTX_ctrl(x->ctx, EVP_CTRL_AEAD_SET_TAG, sizeof(tag), tag) == 1 && finish(x, t);
}

bool rn_ciphers_open(struct rn_ciphers *out) {
  const struct rn_ciphers c = { rn_aes_usable() ? OPENSSL_zalloc(sizeof(*c.evp)) : NULL };
  if (c.evp == NULL)
    return false;
  for (size_t i = 0; i < USE_COUNT; i++) {
    EVP_CIPHER_CTX *ctx = c.evp->of[i].ctx = EVP_CIPHER_CTX_new();
    if (ctx == NULL ||
        EVP_CipherInit_ex2(ctx, uses[i].cipher(), NULL, NULL, uses[i].encrypts, NULL) != 1) {
      rn_ciphers_close(c);
      return false;
    }
  }
  *out = c;
  return true;
}

void rn_ciphers_close(struct rn_ciphers c) {
  for (size_t i = 0; i < USE_COUNT; i++)
    EVP_CIPHER_CTX_free(c.evp->of[i].ctx);
  OPENSSL_free(c.evp);
}

void rn_ciphers_forget(struct rn_ciphers c, const void *key) {
  for (size_t i = 0; i < USE_COUNT; i++) {
    if (c.evp->of[i].key == key)
      (void)begin(&c.evp->of[i], zeros, zeros);
  }
}

size_t rn_gcm_key_bytes(void) { return rn_aes_usable() ? sizeof(struct rn_gcm_key) : 0; }

void rn_gcm_expand(struct rn_ciphers c, size_t aes_idx, const uint8_t *key,
                   struct rn_gcm_key *out) {
  (void)c;
  memcpy(out->bytes, key, aes_idx == 0 ? 16 : 32);
}

void rn_gcm_encrypt(struct rn_ciphers c, size_t aes_idx, const struct rn_gcm_key *key,
                    const struct rn_cipher_text *t) {
  encrypt_text(&c.evp->of[ENCRYPT_AES128 + aes_idx], key, t);
}

bool rn_gcm_decrypt(struct rn_ciphers c, size_t aes_idx, const struct rn_gcm_key *key,
                    const struct rn_cipher_text *t) {
  return decrypt_text(&c.evp->of[DECRYPT_AES128 + aes_idx], key, t);
}

void rn_chacha_encrypt(struct rn_ciphers c, const uint8_t *key, const struct rn_cipher_text *t) {
  encrypt_text(&c.evp->of[ENCRYPT_CHACHA], key, t);
}

bool rn_chacha_decrypt(struct rn_ciphers c, const uint8_t *key, const struct rn_cipher_text *t) {
  return decrypt_text(&c.evp->of[DECRYPT_CHACHA], key, t);
}

void rn_mask_expand(struct rn_ciphers c, size_t aes_idx, const uint8_t *key, void *round_keys) {
  (void)c;
  rn_aes_expand(round_keys, 10 + 4 * aes_idx, key);
}

RN_AES_TARGET void rn_mask_aes(struct rn_ciphers c, size_t aes_idx, const void *round_keys,
                               const uint8_t *sample, uint8_t *mask) {
  (void)c;
  rn_aes_store(mask, rn_aes_encrypt(round_keys, 10 + 4 * aes_idx, rn_aes_load(sample)));
}

void rn_mask_chacha(struct rn_ciphers c, const uint8_t *key, const uint8_t *sample, uint8_t *mask) {
  struct context *x = &c.evp->of[MASK_CHACHA];
  const bool ok = begin(x, key, sample) && feed(x, mask, zeros, 5);
  RN_ASSERT(ok);
}
