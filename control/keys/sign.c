/* control/keys/sign.c */
#include "control/keys/sign.h"

#include <string.h>

#include "quic/tls/certverify.h"
#include "util/err.h"

#define PAD_BYTES 64

/* The NUL is the separator. */
static const char of_server[] = "TLS 1.3, server CertificateVerify";
static const char of_client[] = "TLS 1.3, client CertificateVerify";
_Static_assert(sizeof(of_server) == sizeof(of_client), "told apart by what is said, not by length");

bool rn_sign_is_certificate_verify(const struct rn_keys *k, const uint8_t *tbs, size_t len) {
  static const size_t head = PAD_BYTES + sizeof(of_server);
  if (len != head + 32 && len != head + 48) /* SHA-256, SHA-384: the hashes of TLS 1.3's suites */
    return false;
  for (size_t i = 0; i < PAD_BYTES; i++) {
    if (tbs[i] != 0x20)
      return false;
  }
  return memcmp(tbs + PAD_BYTES, of_server, sizeof(of_server)) == 0 ||
         (rn_keys_dials(k) && memcmp(tbs + PAD_BYTES, of_client, sizeof(of_client)) == 0);
}

int rn_sign(const struct rn_keys *k, uint16_t scheme, const uint8_t *tbs, size_t len, uint8_t *sig,
            size_t *sig_bytes) {
  if (!rn_sign_is_certificate_verify(k, tbs, len) || !rn_keys_can(k, scheme))
    return RN_ERR_REFUSED;
  return rn_certverify_sign_prepared(rn_keys_prepared(k, scheme), tbs, len, sig, sig_bytes);
}
