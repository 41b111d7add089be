/* lib/quic/tls/library.c */
#include "quic/tls/library.h"

#include <string.h>

#include "cert/pem.h"
#include "quic/tls/provider.h"
#include "quic/tls/sign.h"
#include "util/err.h"

/* property(7). Of several implementations, OpenSSL takes the one for which most of these hold. */
#define PROPERTIES "?" RN_SIGN_AVOID ",?" RN_PROVIDER_PROPS

enum { DEFAULT, SIGN, FAST, PROVIDERS };

struct rn_tls_library {
  OSSL_LIB_CTX *context;
  OSSL_PROVIDER *providers[PROVIDERS];
  CRYPTO_RWLOCK *lock; /* of the fields below */
  STACK_OF(X509) * anchors;
  char *pem; /* their text */
  size_t pem_bytes;
};

struct rn_tls_library *rn_tls_library_new(void) {
  struct rn_tls_library *l = OPENSSL_zalloc(sizeof(*l));
  if (l == NULL)
    return NULL;
  l->lock = CRYPTO_THREAD_lock_new();
  l->context = OSSL_LIB_CTX_new();
  if (l->lock != NULL && l->context != NULL)
    l->providers[DEFAULT] = OSSL_PROVIDER_load(l->context, "default");
  if (l->providers[DEFAULT] != NULL && rn_sign_load(l->context, &l->providers[SIGN]) == RN_OK &&
      rn_provider_load(l->context, &l->providers[FAST]) == RN_OK &&
      EVP_set_default_properties(l->context, PROPERTIES) == 1)
    return l;
  rn_tls_library_free(l);
  return NULL;
}

static void forget_anchors(struct rn_tls_library *l) {
  sk_X509_pop_free(l->anchors, X509_free);
  OPENSSL_free(l->pem);
}

void rn_tls_library_free(struct rn_tls_library *l) {
  if (l == NULL)
    return;
  forget_anchors(l);
  for (size_t i = PROVIDERS; i-- > 0;) {
    if (l->providers[i] != NULL)
      (void)OSSL_PROVIDER_unload(l->providers[i]);
  }
  OSSL_LIB_CTX_free(l->context);
  CRYPTO_THREAD_lock_free(l->lock);
  OPENSSL_free(l);
}

OSSL_LIB_CTX *rn_tls_library_context(const struct rn_tls_library *l) { return l->context; }

STACK_OF(X509) * rn_tls_library_certs(struct rn_tls_library *l, const char *pem, size_t n) {
  return n <= INT32_MAX ? rn_pem_of_text(l->context, pem, n) : NULL;
}

STACK_OF(X509) * rn_tls_library_anchors(struct rn_tls_library *l, const char *pem, size_t n) {
  if (CRYPTO_THREAD_write_lock(l->lock) != 1)
    return NULL;
  if (l->anchors == NULL || l->pem_bytes != n || memcmp(l->pem, pem, n) != 0) {
    forget_anchors(l);
    l->pem = OPENSSL_memdup(pem, n);
    l->pem_bytes = n;
    l->anchors = l->pem != NULL ? rn_tls_library_certs(l, pem, n) : NULL;
  }
  STACK_OF(X509) *copy = l->anchors != NULL ? X509_chain_up_ref(l->anchors) : NULL;
  (void)CRYPTO_THREAD_unlock(l->lock);
  return copy;
}
