#include "quic/tls/kdf.h"

#include <stdbool.h>
#include <string.h>

#include <openssl/core_dispatch.h>
#include <openssl/core_names.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/kdf.h>
#include <openssl/params.h>

#include "quic/crypto/hkdf.h"
#include "quic/tls/provider.h"

/* One derivation. libssl makes a context for each, and hands over everything with it. */
struct kdf {
  OSSL_LIB_CTX *lib;
  EVP_KDF_CTX *openssl; /* OpenSSL's own KDF, after an unusual request; else NULL */
};

/* ---- what is asked for: EVP_KDF-TLS13_KDF(7) ---- */

enum param { MODE, DIGEST, KEY, SALT, PREFIX, LABEL, DATA, PARAM_COUNT };

static const char *const param_names[PARAM_COUNT] = {
  [MODE] = OSSL_KDF_PARAM_MODE, [DIGEST] = OSSL_KDF_PARAM_DIGEST, [KEY] = OSSL_KDF_PARAM_KEY,
  [SALT] = OSSL_KDF_PARAM_SALT, [PREFIX] = OSSL_KDF_PARAM_PREFIX, [LABEL] = OSSL_KDF_PARAM_LABEL,
  [DATA] = OSSL_KDF_PARAM_DATA,
};

/* Finds each parameter. False if one is unknown, empty or there twice. */
static bool sort_params(const OSSL_PARAM *list, const OSSL_PARAM *found[PARAM_COUNT]) {
  for (const OSSL_PARAM *p = list; p != NULL && p->key != NULL; p++) {
    enum param i = 0;
    while (i < PARAM_COUNT && strcmp(p->key, param_names[i]) != 0)
      i++;
    if (i == PARAM_COUNT || found[i] != NULL || p->data == NULL)
      return false;
    found[i] = p;
  }
  return true;
}

static bool find_hash(const OSSL_PARAM *digest, enum rn_hash *out) {
  static const struct {
    const char *name;
    enum rn_hash hash;
  } known[] = {
    { "SHA2-256", RN_HASH_SHA256 },
    { "SHA2-384", RN_HASH_SHA384 },
    { "SHA256", RN_HASH_SHA256 },
    { "SHA384", RN_HASH_SHA384 },
  };
  for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++) {
    if (digest->data_type == OSSL_PARAM_UTF8_STRING &&
        OPENSSL_strcasecmp(digest->data, known[i].name) == 0) {
      *out = known[i].hash;
      return true;
    }
  }
  return false;
}

static bool is_usual(const OSSL_PARAM *const p[PARAM_COUNT]) {
  return p[MODE] != NULL && p[MODE]->data_type == OSSL_PARAM_INTEGER &&
         p[MODE]->data_size == sizeof(int) && p[DIGEST] != NULL && p[PREFIX] != NULL &&
         p[PREFIX]->data_size == RN_HKDF_PREFIX_BYTES &&
         memcmp(p[PREFIX]->data, RN_HKDF_PREFIX, RN_HKDF_PREFIX_BYTES) == 0 && p[LABEL] != NULL &&
         p[LABEL]->data_size <= RN_HKDF_LABEL_BYTES_MAX;
}

/* ---- derivations; false: not done, because it is unusual ---- */

/* HKDF-Expand-Label(KEY, LABEL, DATA). */
static bool expand(enum rn_hash hash, const OSSL_PARAM *const p[PARAM_COUNT], uint8_t *out,
                   size_t out_bytes) {
  const OSSL_PARAM *data = p[DATA];
  if (p[KEY] == NULL || (data != NULL && data->data_size > RN_HASH_BYTES_MAX) || out_bytes == 0 ||
      out_bytes > 255 * rn_hash_bytes(hash))
    return false;
  struct rn_hmac secret;
  rn_hmac_init(&secret, hash, p[KEY]->data, p[KEY]->data_size);
  rn_hkdf_expand_label(&secret, p[LABEL]->data, p[LABEL]->data_size,
                       data != NULL ? data->data : NULL, data != NULL ? data->data_size : 0, out,
                       out_bytes);
  rn_hmac_wipe(&secret);
  return true;
}

/* The next secret of the key schedule: HKDF-Extract of KEY, with a salt derived from the secret
 * before it, SALT. Either may be missing, and counts as zeros then. */
static bool extract(enum rn_hash hash, const OSSL_PARAM *const p[PARAM_COUNT], uint8_t *out,
                    size_t out_bytes) {
  static const uint8_t zeros[RN_HASH_BYTES_MAX];
  static const uint8_t hash_of_nothing[][RN_HASH_BYTES_MAX] = {
    [RN_HASH_SHA256] = { 0xe3, 0xb0, 0xc4, 0x42, 0x98, 0xfc, 0x1c, 0x14, 0x9a, 0xfb, 0xf4,
                         0xc8, 0x99, 0x6f, 0xb9, 0x24, 0x27, 0xae, 0x41, 0xe4, 0x64, 0x9b,
                         0x93, 0x4c, 0xa4, 0x95, 0x99, 0x1b, 0x78, 0x52, 0xb8, 0x55 },
    [RN_HASH_SHA384] = { 0x38, 0xb0, 0x60, 0xa7, 0x51, 0xac, 0x96, 0x38, 0x4c, 0xd9, 0x32, 0x7e,
                         0xb1, 0xb1, 0xe3, 0x6a, 0x21, 0xfd, 0xb7, 0x11, 0x14, 0xbe, 0x07, 0x43,
                         0x4c, 0x0c, 0xc7, 0xbf, 0x63, 0xf6, 0xe1, 0xda, 0x27, 0x4e, 0xde, 0xbf,
                         0xe7, 0x6f, 0x65, 0xfb, 0xd5, 0x1a, 0xd2, 0xf1, 0x48, 0x98, 0xb9, 0x5b },
  };
  const size_t n = rn_hash_bytes(hash);
  uint8_t salt[RN_HASH_BYTES_MAX] = { 0 };
  if (out_bytes != n || (p[SALT] != NULL && p[SALT]->data_size != n))
    return false;
  if (p[SALT] != NULL) {
    struct rn_hmac before;
    rn_hmac_init(&before, hash, p[SALT]->data, n);
    rn_hkdf_expand_label(&before, p[LABEL]->data, p[LABEL]->data_size, hash_of_nothing[hash], n,
                         salt, n);
    rn_hmac_wipe(&before);
  }
  if (p[KEY] != NULL)
    rn_hkdf_extract(hash, salt, n, p[KEY]->data, p[KEY]->data_size, out);
  else
    rn_hkdf_extract(hash, salt, n, zeros, n, out);
  explicit_bzero(salt, sizeof(salt));
  return true;
}

static bool derive_usual(const OSSL_PARAM params[], uint8_t *out, size_t out_bytes) {
  const OSSL_PARAM *p[PARAM_COUNT] = { 0 };
  enum rn_hash hash;
  if (!sort_params(params, p) || !is_usual(p) || !find_hash(p[DIGEST], &hash))
    return false;
  switch (*(const int *)p[MODE]->data) {
  case EVP_KDF_HKDF_MODE_EXPAND_ONLY:
    return expand(hash, p, out, out_bytes);
  case EVP_KDF_HKDF_MODE_EXTRACT_ONLY:
    return extract(hash, p, out, out_bytes);
  default:
    return false;
  }
}

/* ---- provider-kdf(7) ---- */

static void *kdf_new(void *lib) {
  struct kdf *k = OPENSSL_zalloc(sizeof(*k));
  if (k != NULL)
    k->lib = lib;
  return k;
}

static void kdf_reset(void *ctx) {
  struct kdf *k = ctx;
  EVP_KDF_CTX_free(k->openssl);
  k->openssl = NULL;
}

static void kdf_free(void *ctx) {
  if (ctx != NULL)
    kdf_reset(ctx);
  OPENSSL_free(ctx);
}

static EVP_KDF_CTX *openssl_ctx(struct kdf *k) {
  if (k->openssl == NULL) {
    EVP_KDF *own = EVP_KDF_fetch(k->lib, OSSL_KDF_NAME_TLS1_3_KDF, "provider=default");
    k->openssl = EVP_KDF_CTX_new(own);
    EVP_KDF_free(own);
  }
  return k->openssl;
}

static int kdf_set_params(void *ctx, const OSSL_PARAM params[]) {
  EVP_KDF_CTX *o = openssl_ctx(ctx);
  return o != NULL && EVP_KDF_CTX_set_params(o, params) == 1;
}

static int kdf_derive(void *ctx, unsigned char *out, size_t out_bytes, const OSSL_PARAM params[]) {
  struct kdf *k = ctx;
  if (k->openssl == NULL && derive_usual(params, out, out_bytes))
    return 1;
  EVP_KDF_CTX *o = openssl_ctx(k);
  return o != NULL && EVP_KDF_derive(o, out, out_bytes, params) == 1;
}

const OSSL_DISPATCH rn_kdf_functions[] = {
  RN_PROVIDER_FN(KDF_NEWCTX, kdf_new),    RN_PROVIDER_FN(KDF_FREECTX, kdf_free),
  RN_PROVIDER_FN(KDF_RESET, kdf_reset),   RN_PROVIDER_FN(KDF_SET_CTX_PARAMS, kdf_set_params),
  RN_PROVIDER_FN(KDF_DERIVE, kdf_derive), OSSL_DISPATCH_END,
};
