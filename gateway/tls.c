/* gateway/tls.c */
#include "gateway/tls.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <stdlib.h>
#include <string.h>

#include "sys/log.h"
#include "sys/read_file.h"

#define FILE_BYTES_MOST  (4u << 20)
#define CHAIN_BYTES_MOST (32u << 10) /* of a client */
/* For TLS 1.2, those that HTTP/2 allows: RFC 9113 section 9.2.2. */
#define CIPHERS "ECDHE+AESGCM:ECDHE+CHACHA20"
#define SUITES  "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256"

static int choose_protocol(SSL *ssl, const unsigned char **out, unsigned char *out_len,
                           const unsigned char *offered, unsigned int offered_len, void *arg) {
  static const unsigned char ours[] = "\x02h2\x08http/1.1\x08http/1.0";
  (void)ssl, (void)arg;
  return SSL_select_next_proto((unsigned char **)out, out_len, ours, sizeof(ours) - 1, offered,
                               offered_len) == OPENSSL_NPN_NEGOTIATED
             ? SSL_TLSEXT_ERR_OK
             : SSL_TLSEXT_ERR_ALERT_FATAL;
}

static int no_passphrase(char *out, int cap, int writes, void *arg) {
  (void)out, (void)cap, (void)writes, (void)arg;
  return -1;
}

/* These return NULL, or what is wrong with the text. */

static const char *take_chain(SSL_CTX *ctx, BIO *pem) {
  X509 *cert = PEM_read_bio_X509(pem, NULL, no_passphrase, NULL);
  const char *wrong = cert == NULL ? "it has no certificate in PEM"
                      : X509_cmp_current_time(X509_get0_notAfter(cert)) < 0
                          ? "the certificate has expired"
                      : SSL_CTX_use_certificate(ctx, cert) != 1 ? "its key is too weak"
                                                                : NULL;
  X509_free(cert);
  while (wrong == NULL && (cert = PEM_read_bio_X509(pem, NULL, no_passphrase, NULL)) != NULL) {
    wrong = SSL_CTX_add1_chain_cert(ctx, cert) != 1 ? "a key of the chain is too weak" : NULL;
    X509_free(cert);
  }
  return wrong == NULL && ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE
             ? "a certificate of the chain is damaged"
             : wrong;
}

static const char *take_key(SSL_CTX *ctx, BIO *pem) {
  EVP_PKEY *key = PEM_read_bio_PrivateKey(pem, NULL, no_passphrase, NULL);
  const char *wrong = key == NULL ? "it has no private key in PEM, or that has a passphrase"
                      : X509_check_private_key(SSL_CTX_get0_certificate(ctx), key) != 1 ||
                              SSL_CTX_use_PrivateKey(ctx, key) != 1
                          ? "it is not the key of --tls-cert"
                          : NULL;
  EVP_PKEY_free(key);
  return wrong;
}

static const char *take_cas(SSL_CTX *ctx, BIO *pem) {
  size_t count = 0;
  for (X509 *cert; (cert = PEM_read_bio_X509(pem, NULL, no_passphrase, NULL)) != NULL;
       X509_free(cert))
    count += X509_STORE_add_cert(SSL_CTX_get_cert_store(ctx), cert) == 1;
  if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE)
    return "a certificate in it is damaged";
  return count == 0 ? "it has no certificate in PEM" : NULL;
}

static bool take_file(SSL_CTX *ctx, const char *option, const char *path,
                      const char *(*take)(SSL_CTX *ctx, BIO *pem)) {
  size_t len = 0;
  char *text = rn_sys_read_path(path, FILE_BYTES_MOST, &len);
  BIO *pem = text != NULL ? BIO_new_mem_buf(text, (int)len) : NULL;
  const char *wrong = pem != NULL ? take(ctx, pem) : strerror(errno);
  if (wrong != NULL)
    rn_error("%s %s: %s", option, path, wrong);
  ERR_clear_error();
  BIO_free(pem);
  if (text != NULL)
    explicit_bzero(text, len);
  free(text);
  return wrong == NULL;
}

/* There is no early data: it is off unless a server asks for it. */
static bool configure(SSL_CTX *ctx, const struct rn_gw_options *o) {
  static const unsigned char context[] = "rpcnet-gateway";
  SSL_CTX_set_options(ctx, SSL_OP_NO_RENEGOTIATION | SSL_OP_CIPHER_SERVER_PREFERENCE |
                               SSL_OP_PRIORITIZE_CHACHA);
  SSL_CTX_set_mode(ctx, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
  SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_OFF); /* tickets alone take no memory */
  SSL_CTX_set_max_cert_list(ctx, CHAIN_BYTES_MOST);
  SSL_CTX_set_alpn_select_cb(ctx, choose_protocol, NULL);
  if (o->client_ca != NULL)
    SSL_CTX_set_verify(
        ctx, SSL_VERIFY_PEER | (o->requires_client_cert ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0),
        NULL);
  return SSL_CTX_set_min_proto_version(ctx, TLS1_2_VERSION) == 1 &&
         SSL_CTX_set_cipher_list(ctx, CIPHERS) == 1 && SSL_CTX_set_ciphersuites(ctx, SUITES) == 1 &&
         SSL_CTX_set_session_id_context(ctx, context, sizeof(context)) == 1 &&
         X509_STORE_set_flags(SSL_CTX_get_cert_store(ctx), X509_V_FLAG_PARTIAL_CHAIN) == 1;
}

SSL_CTX *rn_gw_tls_new(const struct rn_gw_options *o) {
  SSL_CTX *ctx = SSL_CTX_new(TLS_server_method());
  if (ctx == NULL || !configure(ctx, o))
    rn_error("OpenSSL cannot be set up");
  else if (take_file(ctx, "--tls-cert", o->tls_cert, take_chain) &&
           take_file(ctx, "--tls-key", o->tls_key, take_key) &&
           (o->client_ca == NULL || take_file(ctx, "--client-ca", o->client_ca, take_cas)))
    return ctx;
  SSL_CTX_free(ctx);
  return NULL;
}
