#include "quic/tls/x25519.h"

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include <openssl/core_dispatch.h>
#include <openssl/core_names.h>
#include <openssl/crypto.h>
#include <openssl/params.h>
#include <openssl/rand.h>
#include <s2n-bignum.h>

#include "quic/tls/provider.h"

#define KEY_BYTES     32
#define KEY_BITS      253
#define SECURITY_BITS 128
#define SCRATCH_BYTES 1024 /* more stack than s2n-bignum uses */

struct share {
  bool has_public, has_private;
  uint8_t public_key[KEY_BYTES];
  uint8_t private_key[KEY_BYTES];
};

/* ---- s2n-bignum ---- */

/* The functions whose names end in _alt run on every processor. */
static bool needs_alt(void) {
#ifdef __x86_64__
  return !__builtin_cpu_supports("bmi2") || !__builtin_cpu_supports("adx");
#else
  return true;
#endif
}

/* s2n-bignum leaves secret values on the stack. ASan would move this array elsewhere. */
__attribute__((noinline, no_sanitize_address)) static void wipe_scratch(void) {
  uint8_t scratch[SCRATCH_BYTES];
  explicit_bzero(scratch, sizeof(scratch));
}

static void complete_pair(struct share *s) {
  if (needs_alt())
    curve25519_x25519base_byte_alt(s->public_key, s->private_key);
  else
    curve25519_x25519base_byte(s->public_key, s->private_key);
  wipe_scratch();
  s->has_public = s->has_private = true;
}

/* False if the secret is all zeros, which TLS must refuse: RFC 8446 section 7.4.2. */
static bool agree(const struct share *own, const struct share *peer, uint8_t out[KEY_BYTES]) {
  static const uint8_t zeros[KEY_BYTES];
  if (needs_alt())
    curve25519_x25519_byte_alt(out, own->private_key, peer->public_key);
  else
    curve25519_x25519_byte(out, own->private_key, peer->public_key);
  wipe_scratch();
  return CRYPTO_memcmp(out, zeros, KEY_BYTES) != 0;
}

/* ---- keys ---- */

static bool wants_public(int selection) {
  return (selection & OSSL_KEYMGMT_SELECT_PUBLIC_KEY) != 0;
}
static bool wants_private(int selection) {
  return (selection & OSSL_KEYMGMT_SELECT_PRIVATE_KEY) != 0;
}

static void *share_new(void *lib) {
  (void)lib;
  return OPENSSL_zalloc(sizeof(struct share));
}

static void share_free(void *share) { OPENSSL_clear_free(share, sizeof(struct share)); }

static int share_has(const void *share, int selection) {
  const struct share *s = share;
  return s != NULL && (s->has_public || !wants_public(selection)) &&
         (s->has_private || !wants_private(selection));
}

/* Any 32 bytes are a key: RFC 7748 section 5. */
static int share_validate(const void *share, int selection, int check_type) {
  (void)check_type;
  return share_has(share, selection);
}

static bool read_key_bytes(const OSSL_PARAM *p, uint8_t out[KEY_BYTES]) {
  if (p->data_type != OSSL_PARAM_OCTET_STRING || p->data == NULL || p->data_size != KEY_BYTES)
    return false;
  memcpy(out, p->data, KEY_BYTES);
  return true;
}

static bool set_public(struct share *s, const OSSL_PARAM *p) {
  if (!read_key_bytes(p, s->public_key))
    return false;
  explicit_bzero(s->private_key, KEY_BYTES);
  s->has_private = false;
  s->has_public = true;
  return true;
}

static int share_import(void *share, int selection, const OSSL_PARAM params[]) {
  struct share *s = share;
  const OSSL_PARAM *p = OSSL_PARAM_locate_const(params, OSSL_PKEY_PARAM_PRIV_KEY);
  if (p != NULL && wants_private(selection)) {
    if (!read_key_bytes(p, s->private_key))
      return 0;
    complete_pair(s);
    return 1;
  }
  p = OSSL_PARAM_locate_const(params, OSSL_PKEY_PARAM_PUB_KEY);
  return p != NULL && set_public(s, p);
}

/* Hands out only the public key. */
static int share_export(void *share, int selection, OSSL_CALLBACK *cb, void *arg) {
  struct share *s = share;
  const OSSL_PARAM params[] = {
    OSSL_PARAM_octet_string(OSSL_PKEY_PARAM_PUB_KEY, s->public_key, KEY_BYTES),
    OSSL_PARAM_END,
  };
  (void)selection;
  return s->has_public && cb(params, arg);
}

static const OSSL_PARAM *share_import_types(int selection) {
  static const OSSL_PARAM list[] = {
    OSSL_PARAM_octet_string(OSSL_PKEY_PARAM_PRIV_KEY, NULL, 0),
    OSSL_PARAM_octet_string(OSSL_PKEY_PARAM_PUB_KEY, NULL, 0),
    OSSL_PARAM_END,
  };
  return wants_private(selection) ? list : list + 1;
}

static const OSSL_PARAM *share_export_types(int selection) {
  return share_import_types(selection & ~OSSL_KEYMGMT_SELECT_PRIVATE_KEY);
}

static void *share_dup(const void *share, int selection) {
  const struct share *from = share;
  struct share *s = share_new(NULL);
  if (s != NULL && wants_private(selection)) {
    *s = *from;
  } else if (s != NULL && wants_public(selection)) {
    s->has_public = from->has_public;
    memcpy(s->public_key, from->public_key, KEY_BYTES);
  }
  return s;
}

static int share_get_param(const struct share *s, OSSL_PARAM *p) {
  if (strcmp(p->key, OSSL_PKEY_PARAM_BITS) == 0)
    return OSSL_PARAM_set_int(p, KEY_BITS);
  if (strcmp(p->key, OSSL_PKEY_PARAM_SECURITY_BITS) == 0)
    return OSSL_PARAM_set_int(p, SECURITY_BITS);
  if (strcmp(p->key, OSSL_PKEY_PARAM_MAX_SIZE) == 0)
    return OSSL_PARAM_set_int(p, KEY_BYTES);
  if (strcmp(p->key, OSSL_PKEY_PARAM_ENCODED_PUBLIC_KEY) == 0)
    return s->has_public && OSSL_PARAM_set_octet_string(p, s->public_key, KEY_BYTES);
  return 1;
}

static int share_get_params(void *share, OSSL_PARAM params[]) {
  for (OSSL_PARAM *p = params; p != NULL && p->key != NULL; p++) {
    if (!share_get_param(share, p))
      return 0;
  }
  return 1;
}

static const OSSL_PARAM *share_gettable(void *lib) {
  static const OSSL_PARAM list[] = {
    OSSL_PARAM_octet_string(OSSL_PKEY_PARAM_ENCODED_PUBLIC_KEY, NULL, 0),
    OSSL_PARAM_int(OSSL_PKEY_PARAM_BITS, NULL),
    OSSL_PARAM_int(OSSL_PKEY_PARAM_SECURITY_BITS, NULL),
    OSSL_PARAM_int(OSSL_PKEY_PARAM_MAX_SIZE, NULL),
    OSSL_PARAM_END,
  };
  (void)lib;
  return list;
}

static int share_set_params(void *share, const OSSL_PARAM params[]) {
  const OSSL_PARAM *p = OSSL_PARAM_locate_const(params, OSSL_PKEY_PARAM_ENCODED_PUBLIC_KEY);
  return p == NULL || set_public(share, p);
}

static const OSSL_PARAM *share_settable(void *lib) {
  static const OSSL_PARAM list[] = {
    OSSL_PARAM_octet_string(OSSL_PKEY_PARAM_ENCODED_PUBLIC_KEY, NULL, 0),
    OSSL_PARAM_END,
  };
  (void)lib;
  return list;
}

/* ---- new keys ---- */

struct generator {
  OSSL_LIB_CTX *lib;
  bool makes_pair; /* else an empty key, into which libssl puts the peer's */
};

static void context_free(void *ctx) { OPENSSL_free(ctx); }

/* libssl names the group, of which there is only one. */
static int generator_set_params(void *ctx, const OSSL_PARAM params[]) {
  const OSSL_PARAM *p = OSSL_PARAM_locate_const(params, OSSL_PKEY_PARAM_GROUP_NAME);
  const char *name;
  (void)ctx;
  return p == NULL ||
         (OSSL_PARAM_get_utf8_string_ptr(p, &name) && OPENSSL_strcasecmp(name, "X25519") == 0);
}

static const OSSL_PARAM *generator_settable(void *ctx, void *lib) {
  static const OSSL_PARAM list[] = {
    OSSL_PARAM_utf8_string(OSSL_PKEY_PARAM_GROUP_NAME, NULL, 0),
    OSSL_PARAM_END,
  };
  (void)ctx, (void)lib;
  return list;
}

static void *generator_new(void *lib, int selection, const OSSL_PARAM params[]) {
  const struct generator g = { .lib = lib, .makes_pair = wants_private(selection) };
  return generator_set_params(NULL, params) ? OPENSSL_memdup(&g, sizeof(g)) : NULL;
}

static void *generator_run(void *ctx, OSSL_CALLBACK *progress, void *arg) {
  const struct generator *g = ctx;
  struct share *s = share_new(NULL);
  (void)progress, (void)arg;
  if (s == NULL || !g->makes_pair)
    return s;
  if (RAND_priv_bytes_ex(g->lib, s->private_key, KEY_BYTES, SECURITY_BITS) != 1) {
    share_free(s);
    return NULL;
  }
  complete_pair(s);
  return s;
}

const OSSL_DISPATCH rn_x25519_keymgmt[] = {
  RN_PROVIDER_FN(KEYMGMT_NEW, share_new),
  RN_PROVIDER_FN(KEYMGMT_FREE, share_free),
  RN_PROVIDER_FN(KEYMGMT_HAS, share_has),
  RN_PROVIDER_FN(KEYMGMT_VALIDATE, share_validate),
  RN_PROVIDER_FN(KEYMGMT_IMPORT, share_import),
  RN_PROVIDER_FN(KEYMGMT_IMPORT_TYPES, share_import_types),
  RN_PROVIDER_FN(KEYMGMT_EXPORT, share_export),
  RN_PROVIDER_FN(KEYMGMT_EXPORT_TYPES, share_export_types),
  RN_PROVIDER_FN(KEYMGMT_DUP, share_dup),
  RN_PROVIDER_FN(KEYMGMT_GET_PARAMS, share_get_params),
  RN_PROVIDER_FN(KEYMGMT_GETTABLE_PARAMS, share_gettable),
  RN_PROVIDER_FN(KEYMGMT_SET_PARAMS, share_set_params),
  RN_PROVIDER_FN(KEYMGMT_SETTABLE_PARAMS, share_settable),
  RN_PROVIDER_FN(KEYMGMT_GEN_INIT, generator_new),
  RN_PROVIDER_FN(KEYMGMT_GEN_SET_PARAMS, generator_set_params),
  RN_PROVIDER_FN(KEYMGMT_GEN_SETTABLE_PARAMS, generator_settable),
  RN_PROVIDER_FN(KEYMGMT_GEN, generator_run),
  RN_PROVIDER_FN(KEYMGMT_GEN_CLEANUP, context_free),
  OSSL_DISPATCH_END,
};

/* ---- the exchange ---- */

/* The EVP_PKEY_CTX that owns an exchange holds a reference to both keys. */
struct exchange {
  const struct share *own, *peer;
};

static void *exchange_new(void *lib) {
  (void)lib;
  return OPENSSL_zalloc(sizeof(struct exchange));
}

static int exchange_init(void *ctx, void *own, const OSSL_PARAM params[]) {
  (void)params;
  *(struct exchange *)ctx = (struct exchange){ .own = own };
  return 1;
}

static int exchange_set_peer(void *ctx, void *peer) {
  ((struct exchange *)ctx)->peer = peer;
  return 1;
}

/* First called without secret, for the size. */
static int exchange_derive(void *ctx, unsigned char *secret, size_t *secret_bytes, size_t cap) {
  const struct exchange *x = ctx;
  if (!share_has(x->own, OSSL_KEYMGMT_SELECT_PRIVATE_KEY) ||
      !share_has(x->peer, OSSL_KEYMGMT_SELECT_PUBLIC_KEY))
    return 0;
  if (secret != NULL && (cap < KEY_BYTES || !agree(x->own, x->peer, secret)))
    return 0;
  *secret_bytes = KEY_BYTES;
  return 1;
}

const OSSL_DISPATCH rn_x25519_keyexch[] = {
  RN_PROVIDER_FN(KEYEXCH_NEWCTX, exchange_new),
  RN_PROVIDER_FN(KEYEXCH_FREECTX, context_free),
  RN_PROVIDER_FN(KEYEXCH_INIT, exchange_init),
  RN_PROVIDER_FN(KEYEXCH_SET_PEER, exchange_set_peer),
  RN_PROVIDER_FN(KEYEXCH_DERIVE, exchange_derive),
  OSSL_DISPATCH_END,
};
