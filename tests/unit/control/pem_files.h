/* tests/unit/control/pem_files.h: keys and self-signed certificates, made at run time, as open
 * files. */
#pragma once
#include <stdbool.h>
#include <stddef.h>

#include <openssl/types.h>

/* File descriptors at position 0, which the caller closes. kind: an OpenSSL key type: "RSA" with
 * bits, "EC" with a group, "ED25519", "RSA-PSS". */
struct pem_pair {
  int cert_fd;
  int key_fd;
};

void pem_pair_make(struct pem_pair *p, const char *kind, unsigned int bits, const char *group);
void pem_pair_close(struct pem_pair *p);

/* Makes the private key file encrypted. */
void pem_encrypted_key(int *key_fd);

/* A certificate with a key of P-256, of which pem_cert_free frees both. */
struct pem_cert {
  X509 *cert;
  EVP_PKEY *key;
};

/* Valid between these days from now. issuer NULL: self-signed. extensions: "name=value" as OpenSSL
 * writes them, separated by "|". */
struct pem_cert pem_cert_make(const char *name, const struct pem_cert *issuer, int from_days,
                              int to_days, const char *extensions);
void pem_cert_free(struct pem_cert *c);
#define PEM_CA   "basicConstraints=critical,CA:TRUE"
#define PEM_LEAF "subjectAltName=DNS:localhost"

/* PEM of the certificates before the first NULL; the caller must free() it. */
char *pem_chain_text(const struct pem_cert *const chain[]);
/* Files of these certificates, and of the key of the first one. */
struct pem_pair pem_chain_pair(const struct pem_cert *const chain[]);
#define PEM_CHAIN(...) ((const struct pem_cert *const[]){ __VA_ARGS__, NULL })

/* An open file with these bytes. */
int pem_file(const void *bytes, size_t len);
