/* The X25519 of our provider: against RFC 7748, against OpenSSL's own, and in handshakes. */
#include "rn_test.h"

#include <malloc.h>
#include <ucontext.h>

#include <openssl/err.h>
#include <openssl/rand.h>

#include "quic/tls/tls_pvt.h"
#include "tls_pair.h"

#define BYTES   32
#define OURS    "provider=" RN_PROVIDER_NAME
#define OPENSSL "provider=default"

static struct rn_quic_tls *tls;

/* ---- the linker sends each call of s2n-bignum through these functions ---- */

static struct {
  unsigned pairs, secrets;
  uint8_t private_key[BYTES]; /* of the last pair */
} seen;

typedef void pair_fn(uint8_t *out, const uint8_t *scalar);
typedef void secret_fn(uint8_t *out, const uint8_t *scalar, const uint8_t *point);

/* What s2n-bignum leaves in its 550 bytes of stack is hard to recognise, so the key stands in. */
__attribute__((noinline, no_sanitize_address)) static void litter_stack(const uint8_t *scalar) {
  uint8_t scratch[576];
  for (size_t i = 0; i < sizeof(scratch); i++)
    ((volatile uint8_t *)scratch)[i] = scalar[i % BYTES];
}

#define WATCH(variant)                                                                             \
  pair_fn real_pair_##variant __asm__("__real_curve25519_x25519base_" #variant);                   \
  pair_fn watch_pair_##variant __asm__("__wrap_curve25519_x25519base_" #variant);                  \
  secret_fn real_secret_##variant __asm__("__real_curve25519_x25519_" #variant);                   \
  secret_fn watch_secret_##variant __asm__("__wrap_curve25519_x25519_" #variant);                  \
  __attribute__((used, noinline)) void watch_pair_##variant(uint8_t *out, const uint8_t *scalar) { \
    seen.pairs++;                                                                                  \
    memcpy(seen.private_key, scalar, BYTES);                                                       \
    real_pair_##variant(out, scalar);                                                              \
    litter_stack(scalar);                                                                          \
  }                                                                                                \
  __attribute__((used, noinline)) void watch_secret_##variant(uint8_t *out, const uint8_t *scalar, \
                                                              const uint8_t *point) {              \
    seen.secrets++;                                                                                \
    real_secret_##variant(out, scalar, point);                                                     \
    litter_stack(scalar);                                                                          \
  }

WATCH(byte)
WATCH(byte_alt)

/* ---- keys ---- */

static EVP_PKEY *private_of(const char *provider, const uint8_t *bytes, size_t count) {
  return EVP_PKEY_new_raw_private_key_ex(tls->lib, "X25519", provider, bytes, count);
}

static EVP_PKEY *public_of(const char *provider, const uint8_t *bytes, size_t count) {
  return EVP_PKEY_new_raw_public_key_ex(tls->lib, "X25519", provider, bytes, count);
}

static bool derive(const char *provider, EVP_PKEY *own, EVP_PKEY *peer, uint8_t *out, size_t cap) {
  EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new_from_pkey(tls->lib, own, provider);
  const bool ok = EVP_PKEY_derive_init(ctx) == 1 && EVP_PKEY_derive_set_peer(ctx, peer) == 1 &&
                  EVP_PKEY_derive(ctx, out, &cap) == 1;
  assert_true(!ok || cap == BYTES);
  EVP_PKEY_CTX_free(ctx);
  ERR_clear_error();
  return ok;
}

struct result {
  uint8_t public_key[BYTES], secret[BYTES];
};

static bool x25519(const char *provider, const uint8_t *scalar, const uint8_t *point,
                   struct result *out) {
  EVP_PKEY *own = private_of(provider, scalar, BYTES), *peer = public_of(provider, point, BYTES);
  size_t bytes = BYTES;
  assert_true(own != NULL && peer != NULL);
  assert_int_equal(EVP_PKEY_get_raw_public_key(own, out->public_key, &bytes), 1);
  const bool ok = derive(provider, own, peer, out->secret, BYTES);
  EVP_PKEY_free(own);
  EVP_PKEY_free(peer);
  return ok;
}

static void assert_hex(const uint8_t *bytes, const char *hex) {
  uint8_t wanted[BYTES];
  assert_memory_equal(bytes, wanted, rn_test_unhex(hex, wanted, BYTES));
}

static bool x25519_hex(const char *scalar_hex, const char *point_hex, struct result *out) {
  uint8_t scalar[BYTES] = { 0 }, point[BYTES] = { 0 };
  rn_test_unhex(scalar_hex, scalar, BYTES);
  rn_test_unhex(point_hex, point, BYTES);
  return x25519(OURS, scalar, point, out);
}

/* Sections 5.2 and 6.1. */
static void gives_the_vectors_of_rfc7748(void **state) {
  (void)state;
  struct result r;
  assert_true(x25519_hex("a546e36bf0527c9d3b16154b82465edd62144c0ac1fc5a18506a2244ba449ac4",
                         "e6db6867583030db3594c1a424b15f7c726624ec26b3353b10a903a6d0ab1c4c", &r));
  assert_hex(r.secret, "c3da55379de9c6908e94ea4df28d084f32eccf03491c71f754b4075577a28552");
  assert_true(x25519_hex("4b66e9d4d1b4673c5ad22691957d6af5c11b6421e0ea01d42ca4169e7918ba0d",
                         "e5210f12786811d3f4b7959d0538ae2c31dbe7106fc03c3efc4cd549c715a493", &r));
  assert_hex(r.secret, "95cbde9476e8907d7aade45cb4b873f88b595a68799fa152e6f8f7647aac7957");
  assert_true(x25519_hex("77076d0a7318a57d3c16c17251b26645df4c2f87ebc0992ab177fba51db92c2a",
                         "de9edb7d7b7dc1b4d35b61c2ece435373f8343c85b78674dadfc7e146f882b4f", &r));
  assert_hex(r.public_key, "8520f0098930a754748b7ddcb43ef75a0dbf3a0d26381af4eba4a98eaa9b4e6a");
  assert_hex(r.secret, "4a5d9d5ba4ce2de1728e3bf480350f25e07e21c947d19e3376f09b3c1e161742");

  uint8_t k[BYTES] = { 9 }, u[BYTES] = { 9 };
  for (int i = 0; i < 1000; i++) {
    assert_true(x25519(OURS, k, u, &r));
    memcpy(u, k, BYTES);
    memcpy(k, r.secret, BYTES);
  }
  assert_hex(k, "684cf59ba83309552800ef566f2f4d3c1c3887c49360e3875f2eb94d99532c51");
}

static void both_variants_agree_with_openssl(void **state) {
  (void)state;
  for (int i = 0; i < 300; i++) {
    uint8_t scalar[BYTES], point[BYTES];
    struct result ours, theirs, alt;
    assert_true(RAND_bytes(scalar, BYTES) == 1 && RAND_bytes(point, BYTES) == 1);
    if (i == 0) /* above the prime */
      memset(point, 0xff, BYTES);
    assert_true(x25519(OURS, scalar, point, &ours));
    assert_true(x25519(OPENSSL, scalar, point, &theirs));
    real_pair_byte_alt(alt.public_key, scalar);
    real_secret_byte_alt(alt.secret, scalar, point);
    assert_memory_equal(&ours, &theirs, sizeof(ours));
    assert_memory_equal(&alt, &theirs, sizeof(alt));
  }
}

/* RFC 8446 section 7.4.2. */
static void refuses_a_secret_of_zeros(void **state) {
  (void)state;
  static const char *const small_order[] = {
    "00",
    "01",
    "e0eb7a7c3b41b8ae1656e3faf19fc46ada098deb9c32b1fd866205165f49b800",
    "5f9c95bca3508c24b1d0b1559c83ef5b04445cc4581c8e86d8224eddd09f1157",
    "ecffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",
    "edffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",
    "eeffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff",
  };
  struct result r;
  for (size_t i = 0; i < sizeof(small_order) / sizeof(small_order[0]); i++)
    assert_false(x25519_hex("0123456789", small_order[i], &r));
}

static void refuses_wrong_lengths_and_missing_keys(void **state) {
  (void)state;
  uint8_t bytes[2 * BYTES] = { 9 }, out[BYTES];
  EVP_PKEY *own = private_of(OURS, bytes, BYTES), *peer = EVP_PKEY_new();
  assert_int_equal(EVP_PKEY_copy_parameters(peer, own), 1);
  for (size_t count = 0; count <= sizeof(bytes); count++) {
    if (count == BYTES)
      continue;
    assert_null(private_of(OURS, bytes, count));
    assert_null(public_of(OURS, bytes, count));
    assert_int_not_equal(EVP_PKEY_set1_encoded_public_key(peer, bytes, count), 1);
  }
  assert_false(derive(OURS, own, peer, out, BYTES));
  assert_int_equal(EVP_PKEY_set1_encoded_public_key(peer, bytes, BYTES), 1);
  assert_false(derive(OURS, own, peer, out, BYTES - 1));
  assert_false(derive(OURS, peer, peer, out, BYTES));
  assert_true(derive(OURS, own, peer, out, BYTES));
  EVP_PKEY_free(own);
  EVP_PKEY_free(peer);
}

/* ---- wiping ---- */

static bool searches_freed, freed_with_key;

/* The first and the last byte change when the scalar is clamped. */
__attribute__((no_sanitize_address)) static bool holds_key(const uint8_t *p, size_t bytes) {
  for (size_t at = 0; at + BYTES <= bytes; at++) {
    size_t i = 1;
    while (i < BYTES - 1 && p[at + i] == seen.private_key[i])
      i++;
    if (i == BYTES - 1)
      return true;
  }
  return false;
}

static void searching_free(void *p, const char *file, int line) {
  (void)file, (void)line;
  freed_with_key |= searches_freed && p != NULL && holds_key(p, malloc_usable_size(p));
  free(p);
}

static uint8_t stack[128 << 10];

static void make_and_use_a_key(void) {
  uint8_t secret[BYTES];
  EVP_PKEY *key = EVP_PKEY_Q_keygen(tls->lib, OURS, "X25519");
  EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new_from_pkey(tls->lib, key, OURS);
  size_t bytes = BYTES;
  assert_true(EVP_PKEY_derive_init(ctx) == 1 && EVP_PKEY_derive_set_peer(ctx, key) == 1);
  assert_true(EVP_PKEY_derive(ctx, secret, &bytes) == 1 && !holds_key(stack, sizeof(stack)));
  searches_freed = true;
  EVP_PKEY_CTX_free(ctx);
  EVP_PKEY_free(key);
  searches_freed = false;
}

static void leaves_no_private_key_on_stack_or_heap(void **state) {
  (void)state;
  ucontext_t here, there;
  make_and_use_a_key(); /* the dynamic linker saves registers on the stack at each first call */
  assert_int_equal(getcontext(&there), 0);
  there.uc_stack = (stack_t){ .ss_sp = stack, .ss_size = sizeof(stack) };
  there.uc_link = &here;
  makecontext(&there, make_and_use_a_key, 0);
  assert_int_equal(swapcontext(&here, &there), 0);
  assert_false(freed_with_key);
}

/* ---- handshakes ---- */

static const struct meeting {
  const char *client, *server; /* their groups */
  uint16_t group;
  unsigned client_pairs; /* of X25519 */
  unsigned secrets;      /* of X25519, at each end */
} meetings[] = {
  { NULL, NULL, 29, 1, 1 },
  { "X25519MLKEM768", "X25519MLKEM768", 4588, 1, 1 },
  { "P-256", NULL, 23, 0, 0 },
  /* With a HelloRetryRequest. */
  { "P-256:X25519", "X25519", 29, 1, 1 },
  { "X25519:P-256", "P-256", 23, 1, 0 },
  { "X25519:X25519MLKEM768", "X25519MLKEM768", 4588, 2, 1 },
};

static void prefer_openssl(struct rn_quic_tls *t) {
  assert_true(EVP_set_default_properties(t->lib, "?" OPENSSL));
  /* That has emptied OpenSSL's cache, which SSL_CTX_new fills. Our remote key must not be first. */
  EVP_KEYMGMT_free(EVP_KEYMGMT_fetch(t->lib, "EC", NULL));
}

static void meet(const struct meeting *m, bool our_client, bool our_server) {
  const struct rn_quic_tls_config server = { .groups = m->server },
                                  client = { .groups = m->client };
  struct node n = node_new("P-256", &localhost, &server, &client);
  struct pair p;
  if (!our_client)
    prefer_openssl(n.client);
  if (!our_server)
    prefer_openssl(n.server);
  seen.pairs = seen.secrets = 0;
  handshake_ok(&n, "localhost", &p);
  assert_int_equal(rn_tls_conn_group(&p.server.tls), m->group);
  assert_int_equal(seen.pairs, our_client * m->client_pairs + our_server * m->secrets);
  assert_int_equal(seen.secrets, our_client * m->secrets + our_server * m->secrets);
  pair_end(&p);
  node_free(&n);
}

static void handshakes_use_it_and_openssl_understands_it(void **state) {
  (void)state;
  for (size_t i = 0; i < sizeof(meetings) / sizeof(meetings[0]); i++) {
    meet(&meetings[i], true, true);
    meet(&meetings[i], true, false);
    meet(&meetings[i], false, true);
  }
}

static void each_key_is_new(void **state) {
  (void)state;
  uint8_t first[BYTES];
  EVP_PKEY_free(EVP_PKEY_Q_keygen(tls->lib, NULL, "X25519"));
  memcpy(first, seen.private_key, BYTES);
  EVP_PKEY_free(EVP_PKEY_Q_keygen(tls->lib, NULL, "X25519"));
  for (size_t i = 0; i < BYTES; i += 8)
    assert_memory_not_equal(first + i, seen.private_key + i, 8);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(gives_the_vectors_of_rfc7748),
    cmocka_unit_test(both_variants_agree_with_openssl),
    cmocka_unit_test(refuses_a_secret_of_zeros),
    cmocka_unit_test(refuses_wrong_lengths_and_missing_keys),
    cmocka_unit_test(leaves_no_private_key_on_stack_or_heap),
    cmocka_unit_test(handshakes_use_it_and_openssl_understands_it),
    cmocka_unit_test(each_key_is_new),
  };
  if (CRYPTO_set_mem_functions(NULL, NULL, searching_free) != 1)
    return 1;
  tls = tls_new(&(struct rn_quic_tls_config){ 0 });
  const int failed = cmocka_run_group_tests(tests, NULL, NULL);
  rn_quic_tls_free(tls);
  return failed;
}
