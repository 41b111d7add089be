/* The low-level SHA functions are marked deprecated in favour of EVP, which allocates contexts and
 * takes nine times as long for one HKDF-Expand-Label (2.9 us against 0.33 us in one run);
 * ipsec-mb's single-buffer SHA-256 does not use the SHA instructions everywhere. */
#define OPENSSL_SUPPRESS_DEPRECATED
#include "quic/crypto/hkdf.h"

#include <string.h>

#include "util/err.h"

#define BLOCK_BYTES_MAX 128

static size_t block_bytes(enum rn_hash h) { return h == RN_HASH_SHA256 ? 64 : 128; }

static void digest(enum rn_hash h, const uint8_t *in, size_t n, uint8_t *out) {
  if (h == RN_HASH_SHA256) {
    SHA256_CTX c;
    SHA256_Init(&c);
    SHA256_Update(&c, in, n);
    SHA256_Final(out, &c);
    explicit_bzero(&c, sizeof(c));
  } else {
    SHA512_CTX c;
    SHA384_Init(&c);
    SHA384_Update(&c, in, n);
    SHA384_Final(out, &c);
    explicit_bzero(&c, sizeof(c));
  }
}

void rn_hmac_init(struct rn_hmac *k, enum rn_hash hash, const uint8_t *key, size_t key_bytes) {
  uint8_t pad[BLOCK_BYTES_MAX] = { 0 };
  size_t block = block_bytes(hash);
  if (key_bytes > block)
    digest(hash, key, key_bytes, pad);
  else if (key_bytes > 0)
    memcpy(pad, key, key_bytes);

  k->hash = hash;
  for (int outer = 0; outer < 2; outer++) {
    union rn_hash_state *s = outer ? &k->outer : &k->inner;
    for (size_t i = 0; i < block; i++)
      pad[i] ^= outer ? 0x36 ^ 0x5c : 0x36;
    if (hash == RN_HASH_SHA256) {
      SHA256_Init(&s->s256);
      SHA256_Update(&s->s256, pad, block);
    } else {
      SHA384_Init(&s->s512);
      SHA384_Update(&s->s512, pad, block);
    }
  }
  explicit_bzero(pad, sizeof(pad));
}

static void hmac3(const struct rn_hmac *k, const uint8_t *a, size_t a_bytes, const uint8_t *b,
                  size_t b_bytes, const uint8_t *c, size_t c_bytes, uint8_t *out) {
  uint8_t inner[RN_HASH_BYTES_MAX];
  if (k->hash == RN_HASH_SHA256) {
    SHA256_CTX s = k->inner.s256;
    SHA256_Update(&s, a, a_bytes);
    SHA256_Update(&s, b, b_bytes);
    SHA256_Update(&s, c, c_bytes);
    SHA256_Final(inner, &s);
    s = k->outer.s256;
    SHA256_Update(&s, inner, 32);
    SHA256_Final(out, &s);
    explicit_bzero(&s, sizeof(s));
  } else {
    SHA512_CTX s = k->inner.s512;
    SHA384_Update(&s, a, a_bytes);
    SHA384_Update(&s, b, b_bytes);
    SHA384_Update(&s, c, c_bytes);
    SHA384_Final(inner, &s);
    s = k->outer.s512;
    SHA384_Update(&s, inner, 48);
    SHA384_Final(out, &s);
    explicit_bzero(&s, sizeof(s));
  }
  explicit_bzero(inner, sizeof(inner));
}

void rn_hmac(const struct rn_hmac *k, const uint8_t *a, size_t a_bytes, const uint8_t *b,
             size_t b_bytes, uint8_t *out) {
  hmac3(k, a, a_bytes, b, b_bytes, NULL, 0, out);
}

void rn_hmac_wipe(struct rn_hmac *k) { explicit_bzero(k, sizeof(*k)); }

void rn_hkdf_extract(enum rn_hash hash, const uint8_t *salt, size_t salt_bytes, const uint8_t *ikm,
                     size_t ikm_bytes, uint8_t *out) {
  struct rn_hmac k;
  rn_hmac_init(&k, hash, salt, salt_bytes);
  rn_hmac(&k, ikm, ikm_bytes, NULL, 0, out);
  rn_hmac_wipe(&k);
}

int rn_hkdf_expand(const struct rn_hmac *prk, const uint8_t *info, size_t info_bytes, uint8_t *out,
                   size_t out_bytes) {
  size_t hash = rn_hash_bytes(prk->hash);
  if (info_bytes > RN_HKDF_INFO_BYTES_MAX || out_bytes > 255 * hash)
    return RN_ERR_INVAL;
  uint8_t t[RN_HASH_BYTES_MAX];
  size_t t_bytes = 0;
  for (uint8_t i = 1; out_bytes > 0; i++) {
    hmac3(prk, t, t_bytes, info, info_bytes, &i, 1, t);
    t_bytes = hash;
    size_t n = out_bytes < hash ? out_bytes : hash;
    memcpy(out, t, n);
    out += n;
    out_bytes -= n;
  }
  explicit_bzero(t, sizeof(t));
  return RN_OK;
}

void rn_hkdf_expand_label(const struct rn_hmac *secret, const uint8_t *label, size_t label_bytes,
                          const uint8_t *context, size_t context_bytes, uint8_t *out,
                          size_t out_bytes) {
  uint8_t info[2 + 1 + RN_HKDF_PREFIX_BYTES + RN_HKDF_LABEL_BYTES_MAX + 1 + RN_HASH_BYTES_MAX];
  uint8_t *p = info;
  RN_ASSERT(label_bytes <= RN_HKDF_LABEL_BYTES_MAX && context_bytes <= RN_HASH_BYTES_MAX &&
            out_bytes <= 255 * rn_hash_bytes(secret->hash));
  *p++ = (uint8_t)(out_bytes >> 8);
  *p++ = (uint8_t)out_bytes;
  *p++ = (uint8_t)(RN_HKDF_PREFIX_BYTES + label_bytes);
  memcpy(p, RN_HKDF_PREFIX, RN_HKDF_PREFIX_BYTES);
  p += RN_HKDF_PREFIX_BYTES;
  memcpy(p, label, label_bytes);
  p += label_bytes;
  *p++ = (uint8_t)context_bytes;
  if (context_bytes > 0)
    memcpy(p, context, context_bytes);
  p += context_bytes;
  (void)rn_hkdf_expand(secret, info, (size_t)(p - info), out, out_bytes);
}

void rn_hkdf_label(const struct rn_hmac *secret, const char *label, uint8_t *out,
                   size_t out_bytes) {
  rn_hkdf_expand_label(secret, (const uint8_t *)label, strlen(label), NULL, 0, out, out_bytes);
}
