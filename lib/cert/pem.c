/* lib/cert/pem.c */
#include "cert/pem.h"

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>

#include "util/err.h"

#define DASHES "-----"
#define BEGIN  DASHES "BEGIN "
#define END    DASHES "END "

struct span {
  const char *at, *end;
};

static size_t length_of(struct span s) { return (size_t)(s.end - s.at); }

static bool starts_with(struct span s, const char *word) {
  return length_of(s) >= strlen(word) && memcmp(s.at, word, strlen(word)) == 0;
}

/* The first `word` in s, or the end of s. */
static const char *find(struct span s, const char *word) {
  const char *at = memmem(s.at, length_of(s), word, strlen(word));
  return at != NULL ? at : s.end;
}

static bool has(struct span s, const char *word) { return find(s, word) != s.end; }

/* ---- text as editors save it ---- */

/* Makes ASCII of UTF-16, which PowerShell writes. Returns the new length. */
static size_t narrow(char *bytes, size_t len) {
  const struct span all = { bytes, bytes + len };
  const bool big_endian = starts_with(all, "\xfe\xff");
  size_t n = 0;
  if (!big_endian && !starts_with(all, "\xff\xfe"))
    return len;
  for (size_t i = 0; i + 1 < len; i += 2) {
    if (bytes[i + !big_endian] == 0)
      bytes[n++] = bytes[i + big_endian];
  }
  return n;
}

/* Takes out byte order marks, also those of files that were joined, and ends each line with \n. A
 * file without PEM stays as it is, so that its format can be named. */
static struct span clean(char *bytes, size_t len) {
  size_t n = 0;
  len = narrow(bytes, len);
  if (!has((struct span){ bytes, bytes + len }, BEGIN))
    return (struct span){ bytes, bytes + len };
  for (size_t i = 0; i < len; i++) {
    const struct span rest = { bytes + i, bytes + len };
    if (bytes[i] == '\xef' && starts_with(rest, "\xef\xbb\xbf"))
      i += 2;
    else if (bytes[i] != '\r')
      bytes[n++] = bytes[i];
    else if (!starts_with(rest, "\r\n") && !starts_with(rest, "\r\r"))
      bytes[n++] = '\n';
  }
  return (struct span){ bytes, bytes + n };
}

size_t rn_pem_clean(char *bytes, size_t len) {
  const size_t kept = length_of(clean(bytes, len));
  explicit_bzero(bytes + kept, len - kept);
  return kept;
}

/* ---- blocks ---- */

struct block {
  struct span label, all;
};

/* Takes the next block from *rest. A block begins a line, or follows another block directly: a file
 * without its last line end was joined to the next one. A block that lacks its end is returned too,
 * and cannot be read. */
static bool next_block(struct span *rest, struct block *out) {
  const char *at = rest->at;
  for (;; at++) {
    at = find((struct span){ at, rest->end }, BEGIN);
    if (at == rest->end)
      return false;
    if (at == rest->at || at[-1] == '\n')
      break;
  }
  struct span s = { at + strlen(BEGIN), rest->end };
  out->label = (struct span){ s.at, find(s, DASHES) };
  s.at = out->label.end;
  if (s.at != s.end)
    s.at = find((struct span){ s.at + strlen(DASHES), s.end }, DASHES);
  if (starts_with(s, END)) {
    s.at = find((struct span){ s.at + strlen(END), s.end }, DASHES);
    s.at += s.at != s.end ? strlen(DASHES) : 0;
  }
  out->all = (struct span){ at, s.at };
  *rest = s;
  return true;
}

static bool is_label(const struct block *b, const char *label) {
  return length_of(b->label) == strlen(label) && starts_with(b->label, label);
}

static BIO *bio_of(const struct block *b) {
  return BIO_new_mem_buf(b->all.at, (int)length_of(b->all));
}

/* ---- what a file is instead ---- */

static bool is_der(struct span file, const ASN1_ITEM *type) {
  const unsigned char *at = (const unsigned char *)file.at;
  ASN1_VALUE *value = ASN1_item_d2i(NULL, &at, (long)length_of(file), type);
  ASN1_item_free(value, type);
  return value != NULL;
}

static bool is_der_key(struct span file) {
  const unsigned char *at = (const unsigned char *)file.at;
  EVP_PKEY *key = d2i_AutoPrivateKey(NULL, &at, (long)length_of(file));
  EVP_PKEY_free(key);
  return key != NULL || is_der(file, ASN1_ITEM_rptr(X509_SIG)); /* the second is encrypted */
}

static const char *other_format(struct span file) {
  if (is_der(file, ASN1_ITEM_rptr(X509)))
    return "it is a certificate in the format DER; openssl x509 -inform DER -in FILE prints PEM";
  if (is_der(file, ASN1_ITEM_rptr(PKCS12)))
    return "it has the format PKCS#12 (.p12, .pfx); openssl pkcs12 -noenc -in FILE prints PEM";
  if (is_der(file, ASN1_ITEM_rptr(PKCS7)))
    return "it has the format PKCS#7 (.p7b); openssl pkcs7 -print_certs -inform DER -in FILE "
           "prints PEM";
  if (is_der_key(file))
    return "it is a private key in the format DER; openssl pkey -inform DER -in FILE prints PEM";
  if (starts_with(file, "\xfe\xed\xfe\xed"))
    return "it is a Java key store (JKS); keytool -importkeystore makes PKCS#12 of it, and openssl "
           "pkcs12 -noenc -in FILE prints that as PEM";
  if (starts_with(file, "LS0tLS1CRUdJTi"))
    return "it is PEM in base64, as a Kubernetes Secret shows it; base64 -d FILE prints PEM";
  if (starts_with(file, "MII") || starts_with(file, "MIG"))
    return "it is base64 without the lines " BEGIN "and " END "of PEM";
  return NULL;
}

static const struct {
  const char *label, *says; /* the first row whose label is in the file counts */
} other_blocks[] = {
  { "OPENSSH PRIVATE KEY",
    "it is a key of OpenSSH; ssh-keygen -p -m PKCS8 -f FILE makes PEM of it" },
  { "CERTIFICATE REQUEST", "it is a certificate request (CSR), of which a CA makes a certificate" },
  { "TRUSTED CERTIFICATE",
    "it is a TRUSTED CERTIFICATE; openssl x509 -in FILE prints a plain one" },
  { "PKCS7", "it has the format PKCS#7 (.p7b); openssl pkcs7 -print_certs -in FILE prints PEM" },
  { "PUBLIC KEY", "it is a public key" },
};

static bool has_block(struct span rest, const char *label) {
  struct block b;
  while (next_block(&rest, &b)) {
    if (has(b.label, label))
      return true;
  }
  return false;
}

/* NULL: not known. */
static const char *instead(struct span file, bool wants_key) {
  struct span rest = file;
  struct block b;
  if (!has(file, BEGIN))
    return other_format(file);
  if (!next_block(&rest, &b) || !has(b.all, "\n"))
    return "its lines are indented or joined, but " BEGIN "has to be a line of its own";
  for (size_t i = 0; i < sizeof(other_blocks) / sizeof(other_blocks[0]); i++) {
    if (has_block(file, other_blocks[i].label))
      return other_blocks[i].says;
  }
  if (has_block(file, wants_key ? "PRIVATE KEY" : "CERTIFICATE"))
    return "it is damaged or cut off";
  if (has_block(file, wants_key ? "CERTIFICATE" : "PRIVATE KEY"))
    return wants_key ? "it is a certificate; are the two files swapped?"
                     : "it is a private key; are the two files swapped?";
  return NULL;
}

static int refuse(struct span file, bool wants_key, char *why, size_t why_bytes) {
  const char *what = instead(file, wants_key);
  snprintf(why, why_bytes, "holds no PEM %s that can be read%s%s",
           wants_key ? "private key" : "certificate", what != NULL ? ": " : "",
           what != NULL ? what : "");
  ERR_clear_error();
  return RN_ERR_CONFIG;
}

/* ---- certificates ---- */

void rn_pem_free(STACK_OF(X509) * certs) { sk_X509_pop_free(certs, X509_free); }

int rn_pem_next_cert(OSSL_LIB_CTX *library, const char **at, const char *end,
                     STACK_OF(X509) * certs) {
  struct span rest = { *at, end };
  struct block b;
  do {
    if (!next_block(&rest, &b))
      return RN_ERR_NOENT;
  } while (!is_label(&b, PEM_STRING_X509) && !is_label(&b, PEM_STRING_X509_OLD));
  *at = rest.at;
  BIO *bio = bio_of(&b);
  X509 *cert = X509_new_ex(library, NULL);
  char passphrase[] = ""; /* or OpenSSL would ask the terminal for one */
  const bool is_read =
      bio != NULL && cert != NULL && PEM_read_bio_X509(bio, &cert, NULL, passphrase) != NULL;
  BIO_free(bio);
  ERR_clear_error();
  if (is_read && sk_X509_push(certs, cert) > 0)
    return RN_OK;
  X509_free(cert);
  return RN_ERR_INVAL;
}

/* False: the certificate after those in certs cannot be read. */
static bool read_certs(OSSL_LIB_CTX *library, struct span rest, STACK_OF(X509) * certs) {
  int err = RN_OK;
  while (err == RN_OK)
    err = rn_pem_next_cert(library, &rest.at, rest.end, certs);
  return err == RN_ERR_NOENT;
}

int rn_pem_certs(char *bytes, size_t len, STACK_OF(X509) * *out, char *why, size_t why_bytes) {
  const struct span file = clean(bytes, len);
  STACK_OF(X509) *certs = sk_X509_new_null();
  const bool whole = read_certs(NULL, file, certs);
  const int count = sk_X509_num(certs);
  if (whole && count > 0) {
    *out = certs;
    return RN_OK;
  }
  rn_pem_free(certs);
  if (count <= 0)
    return refuse(file, false, why, why_bytes);
  snprintf(why, why_bytes, "certificate %d in it cannot be read", count + 1);
  return RN_ERR_CONFIG;
}

STACK_OF(X509) * rn_pem_of_text(OSSL_LIB_CTX *library, const char *text, size_t len) {
  STACK_OF(X509) *certs = text != NULL ? sk_X509_new_null() : NULL;
  if (certs != NULL && read_certs(library, (struct span){ text, text + len }, certs) &&
      sk_X509_num(certs) > 0)
    return certs;
  rn_pem_free(certs);
  return NULL;
}

char *rn_pem_text(const STACK_OF(X509) * certs, size_t *len) {
  BIO *bio = BIO_new(BIO_s_mem());
  bool ok = bio != NULL;
  char *data = NULL;
  for (int i = 0; ok && i < sk_X509_num(certs); i++)
    ok = PEM_write_bio_X509(bio, sk_X509_value(certs, i)) == 1;
  const long n = ok ? BIO_get_mem_data(bio, &data) : 0;
  char *text = n > 0 ? strndup(data, (size_t)n) : NULL;
  if (text != NULL)
    *len = (size_t)n;
  BIO_free(bio);
  return text;
}

/* ---- keys ---- */

/* Keys with a passphrase are not for servers that start unattended. */
static int no_passphrase(char *buf, int size, int rwflag, void *arg) {
  (void)buf, (void)size, (void)rwflag;
  *(bool *)arg = true;
  return -1;
}

int rn_pem_key(char *bytes, size_t len, EVP_PKEY **out, char *why, size_t why_bytes) {
  const struct span file = clean(bytes, len);
  struct span rest = file;
  struct block b;
  bool encrypted = false;
  while (next_block(&rest, &b)) {
    BIO *bio = has(b.label, "PRIVATE KEY") ? bio_of(&b) : NULL;
    EVP_PKEY *key =
        bio != NULL ? PEM_read_bio_PrivateKey(bio, NULL, no_passphrase, &encrypted) : NULL;
    BIO_free(bio);
    ERR_clear_error();
    if (key != NULL) {
      *out = key;
      return RN_OK;
    }
  }
  if (!encrypted)
    return refuse(file, true, why, why_bytes);
  snprintf(why, why_bytes,
           "the private key is encrypted; store it without a passphrase (openssl pkey -in FILE), "
           "readable by its owner alone");
  return RN_ERR_CONFIG;
}

int rn_pem_match(const STACK_OF(X509) * chain, const char *chain_name, const EVP_PKEY *key,
                 const char *key_name, char *why, size_t why_bytes) {
  int i = 0;
  while (i < sk_X509_num(chain) && X509_check_private_key(sk_X509_value(chain, i), key) != 1)
    i++;
  ERR_clear_error();
  if (i == 0)
    return RN_OK;
  if (i == sk_X509_num(chain))
    snprintf(why, why_bytes, "%s: is not the key of the first certificate in %s", key_name,
             chain_name);
  else
    snprintf(why, why_bytes,
             "%s: the chain is in the wrong order: %s is the key of certificate %d, which has to "
             "come first, followed by its issuer",
             chain_name, key_name, i + 1);
  return RN_ERR_CONFIG;
}
