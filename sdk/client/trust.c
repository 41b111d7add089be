/* sdk/client/trust.c */
#include "client/trust.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <openssl/x509.h>

#include "cert/pem.h"
#include "client/session_file.h"
#include "sys/ca_file.h"
#include "sys/read_file.h"
#include "util/err.h"

int rn_file_read(const char *name, struct rn_file *out, char *err_text, size_t err_text_bytes) {
  struct rn_file f = { 0 };
  const bool is_regular = stat(name, &f.stamp) == 0 && S_ISREG(f.stamp.st_mode);
  f.text = rn_sys_read_path(name, RN_PEM_FILE_BYTES, &f.bytes);
  if (f.text == NULL) {
    snprintf(err_text, err_text_bytes, "%s: %s", name,
             errno == EFBIG ? "larger than 4 MiB, the limit for such a file" : strerror(errno));
    return RN_ERR_SYS;
  }
  f.bytes = rn_pem_clean(f.text, f.bytes);
  snprintf(f.name, sizeof(f.name), "%s", name);
  f.path = is_regular ? rn_session_file_path(name) : NULL;
  *out = f;
  return RN_OK;
}

bool rn_file_has_changed(const struct rn_file *f) {
  const struct stat *was = &f->stamp;
  struct stat now;
  return f->path != NULL && stat(f->path, &now) == 0 && S_ISREG(now.st_mode) &&
         (now.st_dev != was->st_dev || now.st_ino != was->st_ino || now.st_size != was->st_size ||
          now.st_ctim.tv_sec != was->st_ctim.tv_sec || now.st_ctim.tv_nsec != was->st_ctim.tv_nsec);
}

void rn_file_drop_text(struct rn_file *f) {
  if (f->text != NULL)
    explicit_bzero(f->text, f->bytes);
  free(f->text);
  f->text = NULL;
}

void rn_file_free(struct rn_file *f) {
  rn_file_drop_text(f);
  free(f->path);
  f->path = NULL;
}

void rn_file_explain(const struct rn_file *f, char *why, size_t why_bytes) {
  STACK_OF(X509) *certs = NULL;
  if (rn_pem_certs(f->text, f->bytes, &certs, why, why_bytes) == RN_OK)
    snprintf(why, why_bytes, "there is no memory for its certificates");
  rn_pem_free(certs);
}

int rn_trust_read(const char *given, struct rn_file *out, char *err_text, size_t err_text_bytes) {
  if (given == NULL)
    given = secure_getenv("RPCNET_CA");
  if (given == NULL && access(RN_TRUST_STANDARD, F_OK) == 0)
    given = RN_TRUST_STANDARD;
  if (given != NULL)
    return rn_file_read(given, out, err_text, err_text_bytes);
  const char *of_system = secure_getenv("SSL_CERT_FILE");
  if (of_system == NULL || access(of_system, F_OK) != 0)
    of_system = rn_sys_ca_file(X509_get_default_cert_file());
  if (of_system != NULL)
    return rn_file_read(of_system, out, err_text, err_text_bytes);
  snprintf(err_text, err_text_bytes,
           "there is no certificate to trust: set RPCNET_CA, or the option ca, to a file with the "
           "server's CA, or put that file at " RN_TRUST_STANDARD);
  return RN_ERR_NOENT;
}
