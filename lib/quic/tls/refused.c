/* lib/quic/tls/refused.c: describes the certificate of a server that was refused, for people. */
#include "quic/tls/tls_pvt.h"

#include <string.h>

#include <openssl/x509v3.h>

/* Escapes control characters: the text may go to a terminal. */
static void put_name(BIO *out, const X509_NAME *name) {
  X509_NAME_print_ex(out, name, 0, XN_FLAG_ONELINE & ~XN_FLAG_SPC_EQ);
}

static void put_names(BIO *out, const X509 *cert) {
  GENERAL_NAMES *names = X509_get_ext_d2i(cert, NID_subject_alt_name, NULL, NULL);
  for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
    BIO_puts(out, i == 0 ? ", valid for " : ", ");
    GENERAL_NAME_print(out, sk_GENERAL_NAME_value(names, i));
  }
  GENERAL_NAMES_free(names);
}

static void put_digest(BIO *out, const X509 *cert) {
  uint8_t digest[EVP_MAX_MD_SIZE];
  unsigned int n = 0;
  if (X509_digest(cert, EVP_sha256(), digest, &n) != 1)
    return;
  BIO_puts(out, ", SHA-256 ");
  for (unsigned int i = 0; i < n; i++)
    BIO_printf(out, "%02x", digest[i]);
}

void rn_tls_note_refused(struct rn_quic_tls *t, const SSL *ssl) {
  const STACK_OF(X509) *chain = SSL_get_peer_cert_chain(ssl);
  const long why = SSL_get_verify_result(ssl);
  BIO *out = BIO_new(BIO_s_mem());
  if (why != X509_V_OK && sk_X509_num(chain) > 0 && out != NULL) {
    const X509 *cert = sk_X509_value(chain, 0);
    char *text;
    BIO_printf(out, "%s: ", X509_verify_cert_error_string(why));
    put_name(out, X509_get_subject_name(cert));
    BIO_puts(out, ", issued by ");
    put_name(out, X509_get_issuer_name(cert));
    put_digest(out, cert);
    put_names(out, cert); /* last, because a server may have many */
    size_t n = (size_t)BIO_get_mem_data(out, &text);
    if (n >= sizeof(t->refused))
      n = sizeof(t->refused) - 1;
    memcpy(t->refused, text, n);
    t->refused[n] = '\0';
  }
  BIO_free(out);
}

const char *rn_quic_tls_refused(const struct rn_quic_tls *t) { return t->refused; }
