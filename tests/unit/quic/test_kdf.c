/* Our TLS13-KDF against OpenSSL's own and against RFC 8448. */
#include "rn_test.h"

#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <openssl/kdf.h>
#include <openssl/params.h>
#include <openssl/ssl.h>

#include "quic/tls/tls_pvt.h"
#include "tls_pair.h"
#include "util/err.h"

#define EXPAND  EVP_KDF_HKDF_MODE_EXPAND_ONLY
#define EXTRACT EVP_KDF_HKDF_MODE_EXTRACT_ONLY

/* What a derivation is given. A NULL pointer: the parameter is left out. */
struct ask {
  int mode;
  const char *digest, *prefix;
  const uint8_t *key, *salt, *label, *data;
  size_t key_bytes, salt_bytes, label_bytes, data_bytes, out_bytes;
};

static OSSL_PARAM octets(const char *name, const uint8_t *p, size_t n) {
  return OSSL_PARAM_construct_octet_string(name, (void *)(uintptr_t)p, n);
}

static void put_params(const struct ask *a, OSSL_PARAM *p) {
  *p++ = OSSL_PARAM_construct_int(OSSL_KDF_PARAM_MODE, (int *)(uintptr_t)&a->mode);
  if (a->digest != NULL)
    *p++ = OSSL_PARAM_construct_utf8_string(OSSL_KDF_PARAM_DIGEST, (char *)(uintptr_t)a->digest, 0);
  if (a->key != NULL)
    *p++ = octets(OSSL_KDF_PARAM_KEY, a->key, a->key_bytes);
  if (a->salt != NULL)
    *p++ = octets(OSSL_KDF_PARAM_SALT, a->salt, a->salt_bytes);
  *p++ = octets(OSSL_KDF_PARAM_PREFIX, (const uint8_t *)a->prefix, strlen(a->prefix));
  if (a->label != NULL)
    *p++ = octets(OSSL_KDF_PARAM_LABEL, a->label, a->label_bytes);
  if (a->data != NULL)
    *p++ = octets(OSSL_KDF_PARAM_DATA, a->data, a->data_bytes);
  *p = OSSL_PARAM_construct_end();
}

/* Derives with the provider that props name. early: set the parameters in a separate call first. */
static bool derive(OSSL_LIB_CTX *lib, const char *props, const struct ask *a, bool early,
                   uint8_t *out) {
  OSSL_PARAM params[8];
  put_params(a, params);
  EVP_KDF *kdf = EVP_KDF_fetch(lib, OSSL_KDF_NAME_TLS1_3_KDF, props);
  EVP_KDF_CTX *ctx = EVP_KDF_CTX_new(kdf);
  assert_non_null(ctx);
  bool ok = (!early || EVP_KDF_CTX_set_params(ctx, params) == 1) &&
            EVP_KDF_derive(ctx, out, a->out_bytes, early ? NULL : params) == 1;
  EVP_KDF_CTX_free(ctx);
  EVP_KDF_free(kdf);
  return ok;
}

static void assert_same(OSSL_LIB_CTX *lib, const struct ask *a, bool early) {
  uint8_t ours[600] = { 0 }, theirs[600] = { 0 };
  assert_true(a->out_bytes <= sizeof(ours));
  bool ok = derive(lib, "provider=default", a, false, theirs);
  assert_int_equal(derive(lib, "provider=rpcnet-fast", a, early, ours), ok);
  assert_memory_equal(ours, theirs, sizeof(ours));
}

/* Every hash, mode, label and length that TLS 1.3 may use, and some that it never uses. */
static void agrees_with_openssl(void **state) {
  (void)state;
  struct rn_quic_tls *t = tls_new(&(struct rn_quic_tls_config){ 0 });
  static const struct {
    const char *name;
    size_t bytes;
  } digests[] = { { "SHA2-256", 32 }, { "SHA2-384", 48 }, { "sha256", 32 },
                  { "SHA384", 48 },   { "SHA512", 64 },   { NULL, 64 } };
  static const char *const prefixes[] = { "tls13 ", "dtls13" };
  static const size_t keys[] = { 0, 1, 32, 48, 64, 66, 129, 255 };
  static const size_t labels[] = { 2, 7, 12, 32, 33, 249 };
  static const size_t contexts[] = { 0, 2, 32, 48, 49, 255 };
  static const size_t outs[] = { 12, 16, 32, 48, 64, 300 };
  uint8_t bytes[512];
  for (size_t i = 0; i < sizeof(bytes); i++)
    bytes[i] = (uint8_t)(i * 7 + i / 256);
  uint32_t done = 0;
  /* Every fifth combination. No factor is a multiple of 5, so every pair of values occurs. */
  for (uint32_t i = 0; i < 2 * 6 * 2 * 9 * 6 * 7 * 6 * 3; i += 5) {
    uint32_t n = i;
    struct ask a = { .mode = n % 2 ? EXPAND : EXTRACT };
    const uint32_t digest = (n /= 2) % 6, prefix = (n /= 6) % 2, key = (n /= 2) % 9,
                   label = (n /= 9) % 6, context = (n /= 6) % 7, out = (n /= 7) % 6,
                   salt = (n /= 6) % 3;
    a.digest = digests[digest].name;
    a.prefix = prefixes[prefix];
    if (key < 8)
      a.key = bytes + 1, a.key_bytes = keys[key];
    a.label = bytes + 100, a.label_bytes = labels[label];
    if (context < 6)
      a.data = bytes + 200, a.data_bytes = contexts[context];
    a.out_bytes = outs[out];
    if (salt > 0)
      a.salt = bytes + 3, a.salt_bytes = salt == 1 ? digests[digest].bytes : 64;
    assert_same(t->lib, &a, done++ % 4 == 0);
  }
  assert_true(done > 30000);
  rn_quic_tls_free(t);
}

/* RFC 8448 section 3, "Simple 1-RTT Handshake". */
static void gives_the_secrets_of_rfc8448(void **state) {
  (void)state;
  enum { EARLY, HANDSHAKE, MASTER, EXPORTER, RESUMPTION, OTHER, SECRETS };
  static const struct {
    int mode, from, to; /* from: the secret that goes in; -1: none */
    const char *label, *input, *want;
  } steps[] = {
    { EXTRACT, -1, EARLY, "derived", NULL,
      "33ad0a1c607ec03b09e6cd9893680ce210adf300aa1f2660e1b22e10f170f92a" },
    { EXTRACT, EARLY, HANDSHAKE, "derived",
      "8bd4054fb55b9d63fdfbacf9f04b9f0d35e6d63f537563efd46272900f89492d",
      "1dc826e93606aa6fdc0aadc12f741b01046aa6b99f691ed221a9f0ca043fbeac" },
    { EXPAND, HANDSHAKE, OTHER, "c hs traffic",
      "860c06edc07858ee8e78f0e7428c58edd6b43f2ca3e6e95f02ed063cf0e1cad8",
      "b3eddb126e067f35a780b3abf45e2d8f3b1a950738f52e9600746a0e27a55a21" },
    { EXPAND, HANDSHAKE, OTHER, "s hs traffic",
      "860c06edc07858ee8e78f0e7428c58edd6b43f2ca3e6e95f02ed063cf0e1cad8",
      "b67b7d690cc16c4e75e54213cb2d37b4e9c912bcded9105d42befd59d391ad38" },
    { EXPAND, OTHER, OTHER, "finished", "",
      "008d3b66f816ea559f96b537e885c31fc068bf492c652f01f288a1d8cdc19fc8" },
    { EXTRACT, HANDSHAKE, MASTER, "derived", NULL,
      "18df06843d13a08bf2a449844c5f8a478001bc4d4c627984d5a41da8d0402919" },
    { EXPAND, MASTER, OTHER, "s ap traffic",
      "9608102a0f1ccc6db6250b7b7e417b1a000eaada3daae4777a7686c9ff83df13",
      "a11af9f05531f856ad47116b45a950328204b4f44bfb6b3a4b4f1f3fcb631643" },
    { EXPAND, MASTER, EXPORTER, "exp master",
      "9608102a0f1ccc6db6250b7b7e417b1a000eaada3daae4777a7686c9ff83df13",
      "fe22f881176eda18eb8f44529e6792c50c9a3f89452f68d8ae311b4309d3cf50" },
    { EXPAND, MASTER, RESUMPTION, "res master",
      "209145a96ee8e2a122ff810047cc952684658d6049e86429426db87c54ad143d",
      "7df235f2031d2a051287d02b0241b0bfdaf86cc856231f2d5aba46c434ec196c" },
    { EXPAND, RESUMPTION, OTHER, "resumption", "0000",
      "4ecd0eb6ec3b4d87f5d6028f922ca4c5851a277fd41311c9e62d2c9492e1c4f3" },
  };
  struct rn_quic_tls *t = tls_new(&(struct rn_quic_tls_config){ 0 });
  uint8_t secrets[SECRETS][32], input[32], want[32];
  for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
    const bool expand = steps[i].mode == EXPAND;
    const uint8_t *from = steps[i].from >= 0 ? secrets[steps[i].from] : NULL;
    struct ask a = { .mode = steps[i].mode,
                     .digest = "SHA2-256",
                     .prefix = "tls13 ",
                     .label = (const uint8_t *)steps[i].label,
                     .label_bytes = strlen(steps[i].label),
                     .out_bytes = 32 };
    size_t n = steps[i].input != NULL ? rn_test_unhex(steps[i].input, input, 32) : 0;
    const uint8_t *in = steps[i].input != NULL ? input : NULL;
    a.key = expand ? from : in, a.key_bytes = expand ? 32 : n;
    a.salt = expand ? NULL : from, a.salt_bytes = 32;
    a.data = expand ? in : NULL, a.data_bytes = n;
    uint8_t out[32];
    assert_true(derive(t->lib, "provider=rpcnet-fast", &a, false, out));
    memcpy(secrets[steps[i].to], out, 32);
    rn_test_unhex(steps[i].want, want, 32);
    assert_memory_equal(out, want, 32);
  }
  rn_quic_tls_free(t);
}

static const char *kdf_of(OSSL_LIB_CTX *lib) {
  EVP_KDF *kdf = EVP_KDF_fetch(lib, OSSL_KDF_NAME_TLS1_3_KDF, NULL);
  assert_non_null(kdf);
  const char *name = OSSL_PROVIDER_get0_name(EVP_KDF_get0_provider(kdf));
  EVP_KDF_free(kdf);
  return name;
}

static void only_our_tls_uses_it(void **state) {
  (void)state;
  struct rn_quic_tls *t = tls_new(&(struct rn_quic_tls_config){ 0 });
  assert_string_equal(kdf_of(t->lib), "rpcnet-fast");
  assert_string_equal(kdf_of(NULL), "default");
  EVP_KEYMGMT *ec = EVP_KEYMGMT_fetch(t->lib, "EC", NULL);
  assert_string_equal(OSSL_PROVIDER_get0_name(EVP_KEYMGMT_get0_provider(ec)), "default");
  EVP_KEYMGMT_free(ec);
  rn_quic_tls_free(t);
}

/* Both ends export the same bytes (RFC 8446 section 7.5), with any label and context. */
static void assert_exports_agree(const struct pair *p) {
  static const char label[] = "EXPORTER-a label that is longer than what we derive by ourselves";
  static const size_t labels[] = { 0, 10, 32, sizeof(label) - 1 };
  for (size_t i = 0; i < 4 * 3; i++) {
    uint8_t a[80], b[80];
    const size_t n = labels[i / 3], context = i % 3 * 30;
    assert_int_equal(SSL_export_keying_material(p->client.tls.ssl, a, sizeof(a), label, n,
                                                (const uint8_t *)label, context, i % 2),
                     1);
    assert_int_equal(SSL_export_keying_material(p->server.tls.ssl, b, sizeof(b), label, n,
                                                (const uint8_t *)label, context, i % 2),
                     1);
    assert_memory_equal(a, b, sizeof(a));
  }
}

static SSL_SESSION *kept;

static int keep_session(SSL *ssl, SSL_SESSION *s) {
  (void)ssl;
  SSL_SESSION_free(kept);
  kept = s;
  return 1;
}

/* A client whose OpenSSL derives everything, and a server with our provider. */
static void openssl_understands_it(void **state) {
  (void)state;
  static const char *const suites[] = { "TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384",
                                        "TLS_CHACHA20_POLY1305_SHA256" };
  for (size_t i = 0; i < 3; i++) {
    const struct rn_quic_tls_config cfg = { .cipher_suites = suites[i], .session_tickets = true };
    struct node n = node_new("P-256", &localhost, &cfg, &cfg);
    assert_int_equal(EVP_set_default_properties(n.client->lib, "?provider=default"), 1);
    assert_string_equal(kdf_of(n.client->lib), "default");
    SSL_CTX_sess_set_new_cb(n.client->now.client, keep_session);
    for (int resumed = 0; resumed < 2; resumed++) {
      struct pair p = { .server_key = n.key };
      assert_true(pair_start(&p, n.client, n.server, "localhost"));
      if (resumed)
        assert_int_equal(SSL_set_session(p.client.tls.ssl, kept), 1);
      pair_run(&p);
      assert_completed(&p);
      assert_int_equal(rn_tls_conn_resumed(&p.server.tls), resumed);
      assert_exports_agree(&p);
      pair_exchange(&p, 5);
      assert_non_null(kept);
      pair_end(&p);
    }
    SSL_SESSION_free(kept);
    kept = NULL;
    node_free(&n);
  }
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(agrees_with_openssl),
    cmocka_unit_test(gives_the_secrets_of_rfc8448),
    cmocka_unit_test(only_our_tls_uses_it),
    cmocka_unit_test(openssl_understands_it),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
