/* sdk/client/socket/key.c */
#include "client/socket/key.h"

#include <stdio.h>
#include <string.h>

#include "cert/pem.h"
#include "client/socket/client.h"
#include "util/err.h"

/* The reader overwrites its input. pem may be NULL if bytes is 0. */
static char *copy_of(const char *pem, size_t bytes) {
  char *copy = OPENSSL_zalloc(bytes + 1);
  return copy != NULL && pem != NULL ? memcpy(copy, pem, bytes) : copy;
}

int rn_client_key(const struct rn_client_config *cfg, EVP_PKEY **out, char *err_text,
                  size_t err_text_bytes) {
  const char *cert_name = cfg->cert_name != NULL ? cfg->cert_name : "the certificate",
             *key_name = cfg->key_name != NULL ? cfg->key_name : "the private key";
  char *cert_text = copy_of(cfg->cert_pem, cfg->cert_pem_bytes);
  char *key_text = copy_of(cfg->key_pem, cfg->key_pem_bytes);
  char why[256] = "out of memory";
  STACK_OF(X509) *chain = NULL;
  EVP_PKEY *key = NULL;
  int err = RN_ERR_INVAL;
  if (cert_text == NULL ||
      rn_pem_certs(cert_text, cfg->cert_pem_bytes, &chain, why, sizeof(why)) != RN_OK)
    snprintf(err_text, err_text_bytes, "%s: %s", cert_name, why);
  else if (key_text == NULL ||
           rn_pem_key(key_text, cfg->key_pem_bytes, &key, why, sizeof(why)) != RN_OK)
    snprintf(err_text, err_text_bytes, "%s: %s", key_name, why);
  else if (rn_pem_match(chain, cert_name, key, key_name, err_text, err_text_bytes) == RN_OK)
    err = RN_OK;
  if (err == RN_OK)
    *out = key;
  else
    EVP_PKEY_free(key);
  rn_pem_free(chain);
  OPENSSL_clear_free(cert_text, cfg->cert_pem_bytes);
  OPENSSL_clear_free(key_text, cfg->key_pem_bytes);
  return err;
}
