/* control/keys/keys.c */
#include "control/keys/keys.h"

#include <errno.h>
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <openssl/bio.h>
#include <openssl/core_names.h>
#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/x509.h>

#include "cert/pem.h"
#include "quic/tls/certverify.h"
#include "sys/read_file.h"
#include "util/err.h"

#define SECURE_HEAP_BYTES                                                                          \
  (256u << 10) /* a power of two; holds the file's text and the parsed key */
#define KEY_FILE_MAX (64u << 10)

#define SCHEME_ECDSA_P256    0x0403
#define SCHEME_ECDSA_P384    0x0503
#define SCHEME_RSA_PSS_FIRST 0x0804 /* rsa_pss_rsae_sha256, 0x0805 sha384, 0x0806 sha512 */
#define SCHEME_RSA_PSS_LAST  0x0806
#define SCHEME_ED25519       0x0807

enum key_kind { KEY_P256, KEY_P384, KEY_RSA, KEY_ED25519 };

#define SCHEMES_MAX (SCHEME_RSA_PSS_LAST - SCHEME_RSA_PSS_FIRST + 1)

/* The schemes with which each kind of key signs. */
static const struct {
  uint16_t first, last;
} schemes[] = {
  [KEY_P256] = { SCHEME_ECDSA_P256, SCHEME_ECDSA_P256 },
  [KEY_P384] = { SCHEME_ECDSA_P384, SCHEME_ECDSA_P384 },
  [KEY_RSA] = { SCHEME_RSA_PSS_FIRST, SCHEME_RSA_PSS_LAST },
  [KEY_ED25519] = { SCHEME_ED25519, SCHEME_ED25519 },
};

struct rn_keys {
  uint32_t holders;
  EVP_PKEY *pkey;
  EVP_MD_CTX *prepared[SCHEMES_MAX]; /* for each scheme of its kind */
  STACK_OF(X509) * chain;
  char *cert_pem;
  size_t cert_bytes;
  enum key_kind kind;
  bool dials;
  char type[16];
  char subject[256];
};

/* Where an error is described; every function that fails has written it. */
struct why {
  char *text;
  size_t bytes;
};

/* While it reads a key, OpenSSL also uses ordinary memory, and does not wipe all of it. So this
 * process wipes whatever OpenSSL frees. */
static void *keys_malloc(size_t bytes, const char *file, int line) {
  (void)file, (void)line;
  return malloc(bytes);
}

static void keys_free(void *p, const char *file, int line) {
  (void)file, (void)line;
  if (p != NULL)
    explicit_bzero(p, malloc_usable_size(p));
  free(p);
}

static void *keys_realloc(void *old, size_t bytes, const char *file, int line) {
  void *p = malloc(bytes);
  if (p == NULL || old == NULL)
    return p;
  const size_t had = malloc_usable_size(old);
  memcpy(p, old, had < bytes ? had : bytes);
  keys_free(old, file, line);
  return p;
}

bool rn_keys_init(void) {
  (void)CRYPTO_set_mem_functions(keys_malloc, keys_realloc, keys_free);
  /* 1: allocated and locked. 2: not all protections were possible. */
  return CRYPTO_secure_malloc_init(SECURE_HEAP_BYTES, 32) == 1;
}

/* Reads fd to its end into buf. RN_OK, RN_ERR_SYS, or RN_ERR_CONFIG when it is longer than cap or
 * empty. */
static int read_all(int fd, const char *name, void *buf, size_t cap, size_t *len,
                    const struct why *w) {
  size_t n = 0, more = 0;
  char beyond;
  if (rn_sys_read(fd, buf, cap, &n) != RN_OK ||
      (n == cap && rn_sys_read(fd, &beyond, 1, &more) != RN_OK)) {
    snprintf(w->text, w->bytes, "%s: %s", name, strerror(errno));
    return RN_ERR_SYS;
  }
  if (more > 0) {
    snprintf(w->text, w->bytes, "%s: longer than %zu bytes", name, cap);
    return RN_ERR_CONFIG;
  }
  if (n == 0) {
    snprintf(w->text, w->bytes, "%s: is empty", name);
    return RN_ERR_CONFIG;
  }
  *len = n;
  return RN_OK;
}

static int wrong_file(const char *name, const char *what, const struct why *w) {
  snprintf(w->text, w->bytes, "%s: %s", name, what);
  return RN_ERR_CONFIG;
}

/* The certificates of fd, and their text for the data plane. The text is written anew, because the
 * file may hold a private key too. */
static int read_certs(int fd, const char *name, STACK_OF(X509) * *certs, char **text, size_t *bytes,
                      const struct why *w) {
  char *file = malloc(RN_KEYS_FILE_MAX), what[256];
  size_t len = 0;
  if (file == NULL) {
    snprintf(w->text, w->bytes, "%s: out of memory", name);
    return RN_ERR_SYS;
  }
  int err = read_all(fd, name, file, RN_KEYS_FILE_MAX, &len, w);
  if (err == RN_OK && rn_pem_certs(file, len, certs, what, sizeof(what)) != RN_OK)
    err = wrong_file(name, what, w);
  explicit_bzero(file, len > 0 ? len : RN_KEYS_FILE_MAX);
  free(file);
  if (err == RN_OK && (*text = rn_pem_text(*certs, bytes)) == NULL) {
    snprintf(w->text, w->bytes, "%s: out of memory", name);
    return RN_ERR_SYS;
  }
  return err;
}

/* The file's text is only ever in the secure heap. */
static int read_key(int fd, const char *name, EVP_PKEY **out, const struct why *w) {
  char *file = OPENSSL_secure_malloc(KEY_FILE_MAX), what[256];
  size_t len = 0;
  if (file == NULL) {
    snprintf(w->text, w->bytes, "%s: out of locked memory", name);
    return RN_ERR_SYS;
  }
  int err = read_all(fd, name, file, KEY_FILE_MAX, &len, w);
  if (err == RN_OK && rn_pem_key(file, len, out, what, sizeof(what)) != RN_OK)
    err = wrong_file(name, what, w);
  OPENSSL_secure_clear_free(file, KEY_FILE_MAX);
  return err;
}

/* Finds the kind of the key; RN_ERR_CONFIG for a kind that we do not serve with. */
static int classify(struct rn_keys *k, const char *name, const struct why *w) {
  static const char *const allowed =
      "allowed are P-256, P-384, RSA of 2048 to 4096 bits, and Ed25519";
  char group[32] = "";
  int bits = EVP_PKEY_get_bits(k->pkey);
  if (EVP_PKEY_is_a(k->pkey, "ED25519")) {
    k->kind = KEY_ED25519;
    snprintf(k->type, sizeof(k->type), "Ed25519");
    return RN_OK;
  }
  if (EVP_PKEY_is_a(k->pkey, "RSA")) {
    if (bits < 2048 || bits > 4096) {
      snprintf(w->text, w->bytes, "%s: an RSA key of %d bits; %s", name, bits, allowed);
      return RN_ERR_CONFIG;
    }
    k->kind = KEY_RSA;
    snprintf(k->type, sizeof(k->type), "RSA-%d", bits);
    return RN_OK;
  }
  if (EVP_PKEY_is_a(k->pkey, "EC") &&
      EVP_PKEY_get_group_name(k->pkey, group, sizeof(group), NULL) == 1) {
    bool p256 = strcmp(group, "prime256v1") == 0 || strcmp(group, "P-256") == 0;
    bool p384 = strcmp(group, "secp384r1") == 0 || strcmp(group, "P-384") == 0;
    if (p256 || p384) {
      k->kind = p256 ? KEY_P256 : KEY_P384;
      snprintf(k->type, sizeof(k->type), p256 ? "P-256" : "P-384");
      return RN_OK;
    }
  }
  const char *kind = EVP_PKEY_get0_type_name(k->pkey);
  snprintf(w->text, w->bytes, "%s: a key of kind %s %s; %s", name, kind != NULL ? kind : "unknown",
           group, allowed);
  return RN_ERR_CONFIG;
}

static int prepare_schemes(struct rn_keys *k, const char *name, const struct why *w) {
  const uint16_t first = schemes[k->kind].first;
  for (uint16_t scheme = first; rn_keys_can(k, scheme); scheme++) {
    k->prepared[scheme - first] = rn_certverify_prepare(k->pkey, scheme);
    if (k->prepared[scheme - first] == NULL)
      return wrong_file(name, "OpenSSL cannot sign with this key", w);
  }
  return RN_OK;
}

static const X509 *leaf_of(const struct rn_keys *k) { return sk_X509_value(k->chain, 0); }

static void describe_subject(struct rn_keys *k) {
  BIO *bio = BIO_new(BIO_s_mem());
  if (bio == NULL)
    return;
  X509_NAME_print_ex(bio, X509_get_subject_name(leaf_of(k)), 0, XN_FLAG_ONELINE & ~XN_FLAG_SPC_EQ);
  int n = BIO_read(bio, k->subject, (int)sizeof(k->subject) - 1);
  k->subject[n > 0 ? n : 0] = '\0';
  BIO_free(bio);
}

int rn_keys_load(int cert_fd, const char *cert_name, int key_fd, const char *key_name,
                 struct rn_keys **out, char *why, size_t why_bytes) {
  const struct why w = { why, why_bytes };
  struct rn_keys *k = calloc(1, sizeof(*k));
  if (k == NULL) {
    snprintf(why, why_bytes, "out of memory");
    return RN_ERR_SYS;
  }
  k->holders = 1;
  int err = read_certs(cert_fd, cert_name, &k->chain, &k->cert_pem, &k->cert_bytes, &w);
  if (err == RN_OK)
    err = read_key(key_fd, key_name, &k->pkey, &w);
  if (err == RN_OK)
    err = classify(k, key_name, &w);
  if (err == RN_OK)
    err = rn_pem_match(k->chain, cert_name, k->pkey, key_name, why, why_bytes);
  if (err == RN_OK)
    err = prepare_schemes(k, key_name, &w);
  if (err != RN_OK)
    goto fail;
  describe_subject(k);
  *out = k;
  return RN_OK;
fail:
  ERR_clear_error();
  rn_keys_free(k);
  return err;
}

void rn_keys_set_dials(struct rn_keys *k, bool dials) { k->dials = dials; }
bool rn_keys_dials(const struct rn_keys *k) { return k->dials; }

struct rn_keys *rn_keys_hold(struct rn_keys *k) {
  k->holders++;
  return k;
}

void rn_keys_free(struct rn_keys *k) {
  if (k == NULL || --k->holders > 0)
    return;
  for (size_t i = 0; i < SCHEMES_MAX; i++)
    EVP_MD_CTX_free(k->prepared[i]);
  EVP_PKEY_free(k->pkey); /* wipes private numbers */
  rn_pem_free(k->chain);
  free(k->cert_pem);
  free(k);
}

const char *rn_keys_cert_pem(const struct rn_keys *k, size_t *bytes) {
  *bytes = k->cert_bytes;
  return k->cert_pem;
}

const char *rn_keys_type(const struct rn_keys *k) { return k->type; }

const char *rn_keys_subject(const struct rn_keys *k) { return k->subject; }

static int64_t seconds_of(const ASN1_TIME *t) {
  struct tm tm;
  if (t == NULL || ASN1_TIME_to_tm(t, &tm) != 1)
    return 0;
  return (int64_t)timegm(&tm);
}

int64_t rn_keys_not_after(const struct rn_keys *k) {
  return seconds_of(X509_get0_notAfter(leaf_of(k)));
}

int64_t rn_keys_not_before(const struct rn_keys *k) {
  return seconds_of(X509_get0_notBefore(leaf_of(k)));
}

bool rn_keys_can(const struct rn_keys *k, uint16_t scheme) {
  return scheme >= schemes[k->kind].first && scheme <= schemes[k->kind].last;
}

bool rn_keys_slow(const struct rn_keys *k) { return k->kind == KEY_RSA; }

const EVP_MD_CTX *rn_keys_prepared(const struct rn_keys *k, uint16_t scheme) {
  return k->prepared[scheme - schemes[k->kind].first];
}

int rn_keys_read_ca(int fd, const char *name, char **out, size_t *bytes, char *why,
                    size_t why_bytes) {
  const struct why w = { why, why_bytes };
  STACK_OF(X509) *certs = NULL;
  const int err = read_certs(fd, name, &certs, out, bytes, &w);
  rn_pem_free(certs);
  return err;
}
