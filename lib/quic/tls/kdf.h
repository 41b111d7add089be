/* lib/quic/tls/kdf.h: the key derivation of TLS 1.3 (RFC 8446 section 7.1) by quic/crypto/hkdf.h,
 * for quic/tls/provider.h. A handshake derives about twenty secrets, and OpenSSL's own code
 * allocates a dozen objects for each.
 *
 * OpenSSL's default provider handles the unusual cases (other hashes, long labels). */
#pragma once
#include <openssl/core.h>

extern const OSSL_DISPATCH rn_kdf_functions[]; /* provider-kdf(7) */
