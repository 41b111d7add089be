/* lib/cert/pem.h: certificates and private keys in the bytes of a file. Any bytes are
 * safe.
 *
 * A file may have byte order marks, any line ends, UTF-16, and text between its blocks. It may have
 * both certificates and a key. */
#pragma once
#include <stddef.h>

#include <openssl/x509.h>

#define RN_PEM_FILE_BYTES ((size_t)4 << 20) /* clients and gateways read no larger file */

/* Makes plain text of the bytes of a file, in place, and wipes the rest. Returns the new length. */
size_t rn_pem_clean(char *bytes, size_t len);

/* Both read bytes[0..len), and overwrite them meanwhile. The caller frees *out. RN_OK; or
 * RN_ERR_CONFIG, and why says what the file is instead, without its name. */

/* All certificates, at least one, in the order of the file. */
int rn_pem_certs(char *bytes, size_t len, STACK_OF(X509) * *out, char *why, size_t why_bytes);
/* The first private key. */
int rn_pem_key(char *bytes, size_t len, EVP_PKEY **out, char *why, size_t why_bytes);

/* The certificates as PEM, and nothing else; ends with a NUL, which *len does not count. The caller
 * must free() it. NULL: out of memory. */
char *rn_pem_text(const STACK_OF(X509) * certs, size_t *len);

/* The certificates of such a text, or of a cleaned one. library may be NULL. Returns NULL if there
 * are none, or one is damaged. */
STACK_OF(X509) * rn_pem_of_text(OSSL_LIB_CTX *library, const char *text, size_t len);

/* Adds the next certificate of such a text to certs, and moves *at behind it. RN_OK; RN_ERR_NOENT:
 * the text has no more; RN_ERR_INVAL: it is damaged. */
int rn_pem_next_cert(OSSL_LIB_CTX *library, const char **at, const char *end,
                     STACK_OF(X509) * certs);

/* RN_OK if the key is that of the first certificate; else RN_ERR_CONFIG, and why has the names. */
int rn_pem_match(const STACK_OF(X509) * chain, const char *chain_name, const EVP_PKEY *key,
                 const char *key_name, char *why, size_t why_bytes);

void rn_pem_free(STACK_OF(X509) * certs); /* NULL is fine */
