/* lib/quic/tls/certverify.h: makes the signature of a CertificateVerify (RFC 8446 section 4.4.3),
 * in the process that has the private key. Any thread; keeps no state. */
#pragma once
#include <stddef.h>
#include <stdint.h>

#include <openssl/types.h>

/* Signs tbs. scheme is a SignatureScheme (RFC 8446 section 4.2.3) that fits the type of the key.
 * *sig_bytes: in, the room at sig; out, the signature's length. RN_OK or RN_ERR_CRYPTO. */
int rn_certverify_sign(EVP_PKEY *key, uint16_t scheme, const uint8_t *tbs, size_t tbs_bytes,
                       uint8_t *sig, size_t *sig_bytes);

/* Does the work that all signatures of one key and scheme share. The result holds a reference to
 * the key; free it with EVP_MD_CTX_free. NULL after an error. */
EVP_MD_CTX *rn_certverify_prepare(EVP_PKEY *key, uint16_t scheme);
/* As rn_certverify_sign. It only reads prepared, so several threads may share that. */
int rn_certverify_sign_prepared(const EVP_MD_CTX *prepared, const uint8_t *tbs, size_t tbs_bytes,
                                uint8_t *sig, size_t *sig_bytes);
