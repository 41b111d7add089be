/* sdk/client/socket/key.c */
#include "client/socket/key.h"

#include <stdbool.h>
#include <stdio.h>

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509.h>

#include "client/socket/client.h"
#include "util/err.h"

/* Asks for no passphrase: the program may run without a user. */
static int no_passphrase(char *buf, int size, int rwflag, void *arg) {
  (void)buf, (void)size, (void)rwflag;
  *(bool *)arg = true;
  return -1;
}

static BIO *bio_of(const char *pem, size_t bytes) {
  return pem != NULL && bytes <= INT32_MAX ? BIO_new_mem_buf(pem, (int)bytes) : NULL;
}

int rn_client_key(const struct rn_client_config *cfg, EVP_PKEY **out, char *err_text,
                  size_t err_text_bytes) {
  const char *cert_name = cfg->cert_name != NULL ? cfg->cert_name : "the certificate",
             *key_name = cfg->key_name != NULL ? cfg->key_name : "the private key";
  BIO *cert_bio = bio_of(cfg->cert_pem, cfg->cert_pem_bytes),
      *key_bio = bio_of(cfg->key_pem, cfg->key_pem_bytes);
  bool encrypted = false;
  X509 *leaf = cert_bio != NULL ? PEM_read_bio_X509(cert_bio, NULL, NULL, NULL) : NULL;
  EVP_PKEY *key =
      key_bio != NULL ? PEM_read_bio_PrivateKey(key_bio, NULL, no_passphrase, &encrypted) : NULL;
  int err = RN_ERR_INVAL;
  if (leaf == NULL)
    snprintf(err_text, err_text_bytes, "%s: holds no PEM certificate that can be read", cert_name);
  else if (key == NULL)
    snprintf(err_text, err_text_bytes,
             encrypted ? "%s: is encrypted; a key without a passphrase is needed"
                       : "%s: holds no PEM private key that can be read",
             key_name);
  else if (X509_check_private_key(leaf, key) != 1)
    snprintf(err_text, err_text_bytes, "%s: is not the key of the first certificate in %s",
             key_name, cert_name);
  else
    err = RN_OK;
  if (err == RN_OK)
    *out = key;
  else
    EVP_PKEY_free(key);
  X509_free(leaf);
  BIO_free(cert_bio);
  BIO_free(key_bio);
  ERR_clear_error();
  return err;
}
