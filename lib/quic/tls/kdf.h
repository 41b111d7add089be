/* lib/quic/tls/kdf.h: the key derivation of TLS 1.3 (RFC 8446 section 7.1) by quic/crypto/hkdf.h,
 * as an OpenSSL provider. A handshake derives about twenty secrets, and OpenSSL's own code
 * allocates a dozen objects for each.
 *
 * Private to quic/tls/tls.c. */
#pragma once
#include <openssl/provider.h>

/* The property that a library context has to prefer by default, so that TLS derives its keys with
 * this provider. */
#define RN_KDF_PROPS "rpcnet.kdf=yes"

/* Loads the provider into lib, which needs OpenSSL's default provider, too: that provider handles
 * the unusual cases (other hashes, long labels). RN_OK or RN_ERR_CRYPTO. */
int rn_kdf_load(OSSL_LIB_CTX *lib, OSSL_PROVIDER **out);
