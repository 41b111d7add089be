/* tests/unit/control/test_cert_pem.c */
#include "rn_test.h"

#include <openssl/pem.h>
#include <openssl/pkcs12.h>

#include "cert/pem.h"
#include "pem_files.h"
#include "util/err.h"

static struct pem_cert ca, leaf;
static char *leaf_text, *ca_text, *chain_text, key_text[1024], why[256];

/* How a program saves a text. */
struct spelling {
  const char *mark, *line_end;
  int wide; /* 1: UTF-16LE; 2: UTF-16BE */
  bool no_last_end;
};

static void put_char(BIO *file, char c, int wide) {
  const char bytes[] = { 0, c, 0 };
  BIO_write(file, bytes + (wide != 2), wide != 0 ? 2 : 1);
}

static void save(BIO *file, const char *text, const struct spelling *s) {
  BIO_write(file, s->mark, (int)strlen(s->mark));
  for (; *text != '\0'; text++) {
    if (*text != '\n')
      put_char(file, *text, s->wide);
    else if (text[1] != '\0' || !s->no_last_end)
      for (const char *c = s->line_end; *c != '\0'; c++)
        put_char(file, *c, s->wide);
  }
}

static BIO *new_file(void) { return BIO_new(BIO_s_mem()); }

/* Both read a copy of the file, and return NULL or what is wrong. */
static const char *read_certs(BIO *file, const char *expected) {
  STACK_OF(X509) *certs = NULL;
  char *data;
  size_t len = (size_t)BIO_get_mem_data(file, &data);
  char *copy = OPENSSL_memdup(data, len);
  const int err = rn_pem_certs(copy, len, &certs, why, sizeof(why));
  OPENSSL_free(copy);
  if (err != RN_OK)
    return why;
  char *text = rn_pem_text(certs, &len);
  assert_string_equal(text, expected);
  free(text);
  rn_pem_free(certs);
  return NULL;
}

static const char *read_key(BIO *file) {
  EVP_PKEY *key = NULL;
  char *data;
  const size_t len = (size_t)BIO_get_mem_data(file, &data);
  char *copy = OPENSSL_memdup(data, len);
  const int err = rn_pem_key(copy, len, &key, why, sizeof(why));
  OPENSSL_free(copy);
  if (err != RN_OK)
    return why;
  assert_int_equal(EVP_PKEY_eq(key, leaf.key), 1);
  EVP_PKEY_free(key);
  return NULL;
}

static void files_of_any_editor_can_be_joined_and_read(void **state) {
  static const struct spelling spellings[] = {
    { "", "\n", 0, false },
    { "", "\n", 0, true },
    { "", "\r\n", 0, false },
    { "", "\r\r\n", 0, false },
    { "", "\r", 0, false },
    { "", " \n", 0, false },
    { "\xef\xbb\xbf", "\r\n", 0, false },
    { "\xef\xbb\xbf", "\r\n", 0, true },
    { "\xff\xfe", "\r\n", 1, false },
    { "\xfe\xff", "\r\n", 2, false },
    { "Bag Attributes\n    localKeyID: 01\nsubject=CN=node\n", "\n", 0, false },
  };
  (void)state;
  for (size_t i = 0; i < sizeof(spellings) / sizeof(spellings[0]); i++) {
    BIO *file = new_file();
    save(file, leaf_text, &spellings[i]);
    save(file, key_text, &spellings[i]);
    save(file, ca_text, &spellings[i]);
    if (read_certs(file, chain_text) != NULL || read_key(file) != NULL)
      fail_msg("spelling %zu: %s", i, why);
    BIO_free(file);
  }
}

static void a_certificate_in_a_comment_is_not_read(void **state) {
  BIO *file = new_file();
  (void)state;
  BIO_printf(file, "%s# %s", leaf_text, ca_text);
  assert_null(read_certs(file, leaf_text));
  BIO_free(file);
}

/* Checks what is said of the file as certificates and as a key, and empties it. */
static void is_named(BIO *file, const char *name) {
  const char *said = read_certs(file, "");
  if (said == NULL || strstr(said, name) == NULL)
    fail_msg("as certificates, %s: %s", name, why);
  said = read_key(file);
  if (said == NULL || strstr(said, name) == NULL)
    fail_msg("as a key, %s: %s", name, why);
  (void)BIO_reset(file);
}

static void other_formats_are_named(void **state) {
  BIO *file = new_file();
  PKCS12 *p12 = PKCS12_create("pass", "node", leaf.key, leaf.cert, NULL, 0, 0, 1, 1, 0);
  PKCS7 *p7 = PKCS7_sign(leaf.cert, leaf.key, NULL, file, PKCS7_DETACHED);
  X509_REQ *request = X509_to_X509_REQ(leaf.cert, leaf.key, EVP_sha256());
  unsigned char base64[2048];
  (void)state;
  i2d_X509_bio(file, leaf.cert);
  is_named(file, "a certificate in the format DER");
  i2d_PrivateKey_bio(file, leaf.key);
  is_named(file, "a private key in the format DER");
  i2d_PKCS8PrivateKey_bio(file, leaf.key, EVP_aes_128_cbc(), "pass", 4, NULL, NULL);
  is_named(file, "a private key in the format DER");
  i2d_PKCS12_bio(file, p12);
  is_named(file, "PKCS#12");
  i2d_PKCS7_bio(file, p7);
  is_named(file, "PKCS#7");
  PEM_write_bio_PKCS7(file, p7);
  is_named(file, "PKCS#7");
  PEM_write_bio_X509_REQ(file, request);
  is_named(file, "certificate request");
  PEM_write_bio_PUBKEY(file, leaf.key);
  is_named(file, "public key");
  BIO_write(file, "\xfe\xed\xfe\xed\0\0\0\2", 8);
  is_named(file, "JKS");
  BIO_write(file, base64,
            EVP_EncodeBlock(base64, (const unsigned char *)leaf_text, (int)strlen(leaf_text)));
  is_named(file, "PEM in base64");
  save(file, leaf_text, &(struct spelling){ .mark = "  ", .line_end = "\n  " });
  is_named(file, "indented or joined");
  save(file, leaf_text, &(struct spelling){ .mark = "", .line_end = "\\n" });
  is_named(file, "indented or joined");
  X509_REQ_free(request);
  PKCS7_free(p7);
  PKCS12_free(p12);
  BIO_free(file);
}

static void swapped_encrypted_and_cut_files_are_named(void **state) {
  BIO *file = new_file();
  (void)state;
  BIO_puts(file, key_text);
  assert_non_null(strstr(read_certs(file, ""), "it is a private key; are the two files swapped?"));
  (void)BIO_reset(file);
  BIO_puts(file, chain_text);
  assert_non_null(strstr(read_key(file), "it is a certificate; are the two files swapped?"));
  PEM_write_bio_PrivateKey_traditional(file, leaf.key, EVP_aes_128_cbc(),
                                       (const unsigned char *)"pass", 4, NULL, NULL);
  assert_non_null(strstr(read_key(file), "encrypted"));
  (void)BIO_reset(file);
  BIO_printf(file, "%.100s\n%.100s", leaf_text, key_text);
  is_named(file, "cut off");
  BIO_free(file);
}

static int begin(void **state) {
  BIO *file = new_file();
  (void)state;
  ca = pem_cert_make("ca", NULL, -1, 9, PEM_CA);
  leaf = pem_cert_make("node", &ca, -1, 9, PEM_LEAF);
  leaf_text = pem_chain_text(PEM_CHAIN(&leaf));
  ca_text = pem_chain_text(PEM_CHAIN(&ca));
  chain_text = pem_chain_text(PEM_CHAIN(&leaf, &ca));
  PEM_write_bio_PrivateKey(file, leaf.key, NULL, NULL, 0, NULL, NULL);
  const int len = BIO_read(file, key_text, sizeof(key_text) - 1);
  BIO_free(file);
  return len > 0 ? 0 : -1;
}

static int end(void **state) {
  (void)state;
  free(leaf_text);
  free(ca_text);
  free(chain_text);
  pem_cert_free(&ca);
  pem_cert_free(&leaf);
  return 0;
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(files_of_any_editor_can_be_joined_and_read),
    cmocka_unit_test(a_certificate_in_a_comment_is_not_read),
    cmocka_unit_test(other_formats_are_named),
    cmocka_unit_test(swapped_encrypted_and_cut_files_are_named),
  };
  return cmocka_run_group_tests(tests, begin, end);
}
