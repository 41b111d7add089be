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
