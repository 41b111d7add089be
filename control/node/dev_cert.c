/* control/node/dev_cert.c */
#include "control/node/dev_cert.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include "control/shared/file_put.h"
#include "sys/dev.h"
#include "sys/log.h"
#include "util/err.h"

#define DAY_S   86400L
#define VALID_S (730 * DAY_S)
#define RENEW_S (90 * DAY_S)

/* NULL unless this is a file of ours that has none of these permissions. */
static BIO *open_own(const char *name, mode_t forbidden) {
  struct stat st;
  const bool own = lstat(name, &st) == 0 && S_ISREG(st.st_mode) && st.st_uid == geteuid();
  return own && (st.st_mode & forbidden) == 0 ? BIO_new_file(name, "r") : NULL;
}

static bool cert_is_good(const EVP_PKEY *key) {
  BIO *file = open_own(RN_DEV_CERT, 022);
  X509 *cert = file != NULL ? PEM_read_bio_X509(file, NULL, NULL, NULL) : NULL;
  const time_t now = time(NULL);
  const bool good = cert != NULL && X509_check_private_key(cert, key) == 1 &&
                    ASN1_TIME_cmp_time_t(X509_get0_notBefore(cert), now + 1) == -1 &&
                    ASN1_TIME_cmp_time_t(X509_get0_notAfter(cert), now + RENEW_S) == 1;
  X509_free(cert);
  BIO_free(file);
  return good;
}

static bool add_name(X509 *cert, const char *field, const char *text) {
  X509_NAME *name = X509_NAME_dup(X509_get_subject_name(cert));
  const bool ok = name != NULL &&
                  X509_NAME_add_entry_by_txt(name, field, MBSTRING_ASC, (const unsigned char *)text,
                                             -1, -1, 0) == 1 &&
                  X509_set_subject_name(cert, name) == 1;
  X509_NAME_free(name);
  return ok;
}

static bool add_extension(X509 *cert, int nid, const char *text) {
  X509_EXTENSION *e = X509V3_EXT_nconf_nid(NULL, NULL, nid, text);
  const bool ok = e != NULL && X509_add_ext(cert, e, -1) == 1;
  X509_EXTENSION_free(e);
  return ok;
}

/* The extensions are those of tools/certs. It is no CA, so its key can vouch for nothing else. */
static bool write_cert(BIO *out, EVP_PKEY *key) {
  X509 *cert = X509_new();
  uint64_t serial;
  const bool ok = cert != NULL && X509_set_version(cert, X509_VERSION_3) == 1 &&
                  RAND_bytes((unsigned char *)&serial, sizeof(serial)) == 1 &&
                  ASN1_INTEGER_set_uint64(X509_get_serialNumber(cert), serial | 1) == 1 &&
                  X509_gmtime_adj(X509_getm_notBefore(cert), -DAY_S) != NULL &&
                  X509_gmtime_adj(X509_getm_notAfter(cert), VALID_S) != NULL &&
                  add_name(cert, "O", "rpcnetd --dev") && add_name(cert, "CN", "localhost") &&
                  X509_set_issuer_name(cert, X509_get_subject_name(cert)) == 1 &&
                  add_extension(cert, NID_subject_alt_name, "DNS:localhost,IP:127.0.0.1,IP:::1") &&
                  add_extension(cert, NID_ext_key_usage, "serverAuth,clientAuth") &&
                  add_extension(cert, NID_basic_constraints, "critical,CA:FALSE") &&
                  X509_set_pubkey(cert, key) == 1 && X509_sign(cert, key, EVP_sha256()) > 0 &&
                  PEM_write_bio_X509(out, cert) == 1;
  X509_free(cert);
  return ok;
}

static bool write_key(BIO *out, EVP_PKEY *key) {
  return PEM_write_bio_PrivateKey(out, key, NULL, NULL, 0, NULL, NULL) == 1;
}

static int put(const char *dir, const char *name, bool (*fill)(BIO *, EVP_PKEY *), EVP_PKEY *key) {
  char why[256] = "OpenSSL has failed", *text;
  BIO *pem = BIO_new(BIO_s_secmem());
  int err = RN_ERR_CRYPTO;
  if (key != NULL && pem != NULL && fill(pem, key)) {
    const long bytes = BIO_get_mem_data(pem, &text);
    err = rn_file_put(name, text, (size_t)bytes, false, NULL, why, sizeof(why));
  }
  BIO_free(pem);
  if (err == RN_OK)
    rn_info("made %s/%s", dir, name);
  else
    rn_error("cannot make %s/%s: %s", dir, name, why);
  return err;
}

int rn_dev_cert_make(const char *dir) {
  const int lock = chdir(dir) == 0 ? open("lock", O_RDWR | O_CREAT | O_CLOEXEC, 0600) : -1;
  if (lock < 0) {
    rn_error("%s: %s", dir, strerror(errno));
    return RN_ERR_SYS;
  }
  (void)flock(lock, LOCK_EX); /* a file system without locks still serves one start at a time */
  /* A renewal keeps the key. So it replaces one file, and running nodes never see half a pair. */
  char no_password[] = "";
  BIO *file = open_own(RN_DEV_KEY, 077);
  EVP_PKEY *key = file != NULL ? PEM_read_bio_PrivateKey(file, NULL, NULL, no_password) : NULL;
  BIO_free(file);
  int err = RN_OK;
  if (key == NULL) {
    key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
    err = put(dir, RN_DEV_KEY, write_key, key);
  }
  if (err == RN_OK && !cert_is_good(key))
    err = put(dir, RN_DEV_CERT, write_cert, key);
  struct stat st; /* running nodes take each chmod for a change of the file */
  if (err == RN_OK && stat(RN_DEV_CERT, &st) == 0 && (st.st_mode & 0777) != 0644)
    (void)chmod(RN_DEV_CERT, 0644); /* for copies that go to callers */
  EVP_PKEY_free(key);
  close(lock);
  return err;
}
