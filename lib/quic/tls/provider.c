#include "quic/tls/provider.h"

#include <openssl/core_dispatch.h>
#include <openssl/core_names.h>

#include "quic/tls/kdf.h"
#include "quic/tls/x25519.h"
#include "util/err.h"

#define PROPS "provider=" RN_PROVIDER_NAME "," RN_PROVIDER_PROPS

static const struct {
  int operation;
  OSSL_ALGORITHM list[2]; /* the second entry ends it */
} offers[] = {
  { OSSL_OP_KDF, { { OSSL_KDF_NAME_TLS1_3_KDF, PROPS, rn_kdf_functions, NULL } } },
#ifdef RN_S2N_BIGNUM
  { OSSL_OP_KEYMGMT, { { "X25519", PROPS, rn_x25519_keymgmt, NULL } } },
  { OSSL_OP_KEYEXCH, { { "X25519", PROPS, rn_x25519_keyexch, NULL } } },
#endif
};

static const OSSL_ALGORITHM *provider_query(void *lib, int operation, int *no_cache) {
  (void)lib;
  *no_cache = 0;
  for (size_t i = 0; i < sizeof(offers) / sizeof(offers[0]); i++) {
    if (offers[i].operation == operation)
      return offers[i].list;
  }
  return NULL;
}

static int provider_init(const OSSL_CORE_HANDLE *handle, const OSSL_DISPATCH *in,
                         const OSSL_DISPATCH **out, void **lib) {
  static const OSSL_DISPATCH provider[] = {
    RN_PROVIDER_FN(PROVIDER_QUERY_OPERATION, provider_query),
    OSSL_DISPATCH_END,
  };
  *lib = NULL;
  for (; in->function_id != 0; in++) {
    /* provider-base(7): in a built-in provider this is the library context. */
    if (in->function_id == OSSL_FUNC_CORE_GET_LIBCTX)
      *lib = (void *)OSSL_FUNC_core_get_libctx(in)(handle);
  }
  *out = provider;
  return *lib != NULL;
}

int rn_provider_load(OSSL_LIB_CTX *lib, OSSL_PROVIDER **out) {
  if (OSSL_PROVIDER_add_builtin(lib, RN_PROVIDER_NAME, provider_init) != 1)
    return RN_ERR_CRYPTO;
  OSSL_PROVIDER *p = OSSL_PROVIDER_load(lib, RN_PROVIDER_NAME);
  if (p == NULL)
    return RN_ERR_CRYPTO;
  *out = p;
  return RN_OK;
}
