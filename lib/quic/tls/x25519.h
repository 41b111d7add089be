/* lib/quic/tls/x25519.h: X25519 (RFC 7748) by s2n-bignum, for quic/tls/provider.h.
 *
 * s2n-bignum makes a key pair several times as fast as OpenSSL does. It does all the arithmetic:
 * this module only holds the keys. OpenSSL's X25519MLKEM768 uses these keys, too.
 *
 * Compiled only with RN_S2N_BIGNUM, which the build defines if it has that library's source. */
#pragma once
#include <openssl/core.h>

extern const OSSL_DISPATCH rn_x25519_keymgmt[]; /* provider-keymgmt(7) */
extern const OSSL_DISPATCH rn_x25519_keyexch[]; /* provider-keyexch(7) */
