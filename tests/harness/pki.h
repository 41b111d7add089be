/* tests/harness/pki.h: a key and a self-signed certificate made at run time, and a signer
 * in place of control's. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum pki_type { PKI_P256, PKI_P384, PKI_RSA2048, PKI_ED25519 };

struct pki; /* opaque: an EVP_PKEY and a PEM certificate for CN and SAN "localhost" */

struct pki *pki_new(enum pki_type type);
void pki_free(struct pki *p);
/* Replaces p's certificate by one that `issuer` has signed, and that expires in life_s seconds.
 * is_ca: it may sign others. The issuer's own chain follows it. */
void pki_issue(struct pki *p, const struct pki *issuer, bool is_ca, long life_s);
/* NUL-terminated. */
const char *pki_cert_pem(const struct pki *p, size_t *bytes);
/* The private key in PEM, NUL-terminated; free it. */
char *pki_key_pem(const struct pki *p);
/* Signs as RFC 8446 section 4.4.3 asks for scheme. With an EC or Ed25519 key the bytes are the same
 * each time. Returns the signature's length, 0 on failure. */
size_t pki_sign(const struct pki *p, uint16_t scheme, const uint8_t *tbs, size_t tbs_bytes,
                uint8_t *sig, size_t sig_cap);
