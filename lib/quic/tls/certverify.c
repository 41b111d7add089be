/* lib/quic/tls/certverify.c */
#include "quic/tls/certverify.h"

#include <stdbool.h>

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/rsa.h>

#include "util/err.h"

/* The digest of a SignatureScheme; NULL for Ed25519, which has its own. */
static const EVP_MD *digest_of(uint16_t scheme) {
  switch (scheme) {
  case 0x0403:
  case 0x0804:
    return EVP_sha256();
  case 0x0503:
  case 0x0805:
    return EVP_sha384();
  case 0x0603:
  case 0x0806:
    return EVP_sha512();
  default:
    return NULL;
  }
}

EVP_MD_CTX *rn_certverify_prepare(EVP_PKEY *key, uint16_t scheme) {
  bool pss = scheme >= 0x0804 && scheme <= 0x0806;
  EVP_PKEY_CTX *pctx = NULL; /* ctx owns it */
  EVP_MD_CTX *ctx = EVP_MD_CTX_new();
  bool ok = ctx != NULL && EVP_DigestSignInit(ctx, &pctx, digest_of(scheme), NULL, key) == 1;
  if (ok && pss)
    ok = EVP_PKEY_CTX_set_rsa_padding(pctx, RSA_PKCS1_PSS_PADDING) == 1 &&
         EVP_PKEY_CTX_set_rsa_pss_saltlen(pctx, RSA_PSS_SALTLEN_DIGEST) == 1; /* RFC 8446, 4.2.3 */
  ERR_clear_error();
  if (!ok) {
    EVP_MD_CTX_free(ctx);
    return NULL;
  }
  /* Each copy signs once, so OpenSSL need not make a further copy. */
  EVP_MD_CTX_set_flags(ctx, EVP_MD_CTX_FLAG_FINALISE);
  return ctx;
}

/* Frees ctx, which may be NULL. */
static int sign_once(EVP_MD_CTX *ctx, const uint8_t *tbs, size_t tbs_bytes, uint8_t *sig,
                     size_t *sig_bytes) {
  const bool ok = ctx != NULL && EVP_DigestSign(ctx, sig, sig_bytes, tbs, tbs_bytes) == 1;
  EVP_MD_CTX_free(ctx);
  if (!ok)
    ERR_clear_error();
  return ok ? RN_OK : RN_ERR_CRYPTO;
}

int rn_certverify_sign(EVP_PKEY *key, uint16_t scheme, const uint8_t *tbs, size_t tbs_bytes,
                       uint8_t *sig, size_t *sig_bytes) {
  return sign_once(rn_certverify_prepare(key, scheme), tbs, tbs_bytes, sig, sig_bytes);
}

int rn_certverify_sign_prepared(const EVP_MD_CTX *prepared, const uint8_t *tbs, size_t tbs_bytes,
                                uint8_t *sig, size_t *sig_bytes) {
  return sign_once(EVP_MD_CTX_dup(prepared), tbs, tbs_bytes, sig, sig_bytes);
}
