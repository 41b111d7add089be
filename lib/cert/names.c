/* lib/cert/names.c */
#include "cert/names.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include "util/err.h"

/* A certificate that may sign others has no SPIFFE ID of its own: X509-SVID section 5.2. */
static bool may_sign(X509 *cert) {
  const uint32_t flags = X509_get_extension_flags(cert);
  return (flags & EXFLAG_CA) != 0 ||
         ((flags & EXFLAG_KUSAGE) != 0 &&
          (X509_get_key_usage(cert) & (KU_KEY_CERT_SIGN | KU_CRL_SIGN)) != 0);
}

static void add_name(struct rn_identity *id, const GENERAL_NAME *name) {
  const char *text = (const char *)ASN1_STRING_get0_data(name->d.ia5);
  const size_t len = (size_t)ASN1_STRING_length(name->d.ia5);
  if (name->type == GEN_URI)
    rn_identity_add_uri(id, text, len);
  else
    rn_identity_add_dns(id, text, len);
}

/* The URI comes first, so that many DNS names leave room for it. With several URIs none of them is
 * a SPIFFE ID: X509-SVID section 2. */
static void add_names(struct rn_identity *id, X509 *cert) {
  GENERAL_NAMES *names = X509_get_ext_d2i(cert, NID_subject_alt_name, NULL, NULL);
  const GENERAL_NAME *uri = NULL;
  int uris = 0;
  for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
    if (sk_GENERAL_NAME_value(names, i)->type == GEN_URI) {
      uri = sk_GENERAL_NAME_value(names, i);
      uris++;
    }
  }
  if (uris == 1 && !may_sign(cert))
    add_name(id, uri);
  for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
    if (sk_GENERAL_NAME_value(names, i)->type == GEN_DNS)
      add_name(id, sk_GENERAL_NAME_value(names, i));
  }
  GENERAL_NAMES_free(names);
}

int rn_cert_identity(X509 *cert, struct rn_identity *out) {
  uint8_t sha256[EVP_MAX_MD_SIZE];
  if (X509_digest(cert, EVP_sha256(), sha256, NULL) != 1)
    return RN_ERR_CRYPTO;
  rn_identity_init(out, sha256);
  add_names(out, cert);
  ERR_clear_error(); /* errors of unreadable names; SSL_get_error would see them */
  return RN_OK;
}
