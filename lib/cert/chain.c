/* lib/cert/chain.c */
#include "cert/chain.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include "cert/pem.h"

#define AUTH_LEVEL 2 /* Debian's default: no SHA-1, no RSA below 2048 bits */
#define ERRORS_MAX 8u

/* ---- words ---- */

/* Adds a reason. A fault replaces the doubts. */
__attribute__((format(printf, 3, 4))) static void
say(struct rn_chain_verdict *v, enum rn_chain_level level, const char *format, ...) {
  char reason[sizeof(v->text)];
  va_list args;
  va_start(args, format);
  vsnprintf(reason, sizeof(reason), format, args);
  va_end(args);
  if (level < v->level)
    return;
  const size_t used = level == v->level ? strlen(v->text) : 0;
  v->level = level;
  const size_t joint = used > 0 ? 2 : 0, len = strlen(reason);
  if (used + joint + len >= sizeof(v->text))
    return;
  memcpy(v->text + used, "; ", joint);
  memcpy(v->text + used + joint, reason, len + 1);
}

struct words {
  char text[96];
};

/* OpenSSL escapes all but printable ASCII. */
static struct words name_text(const X509_NAME *name) {
  struct words w = { "" };
  BIO *bio = BIO_new(BIO_s_mem());
  if (bio != NULL && X509_NAME_print_ex(bio, name, 0, XN_FLAG_ONELINE & ~XN_FLAG_SPC_EQ) > 0)
    (void)BIO_read(bio, w.text, (int)sizeof(w.text) - 1);
  BIO_free(bio);
  return w;
}

static struct words issuer_text(const X509 *cert) { return name_text(X509_get_issuer_name(cert)); }

static int64_t seconds_of(const ASN1_TIME *t) {
  struct tm tm;
  return ASN1_TIME_to_tm(t, &tm) == 1 ? (int64_t)timegm(&tm) : 0;
}

static struct words time_text(const ASN1_TIME *t) {
  struct words w = { "" };
  struct tm tm;
  if (ASN1_TIME_to_tm(t, &tm) == 1)
    strftime(w.text, sizeof(w.text), "%Y-%m-%d %H:%M:%S UTC", &tm);
  return w;
}

/* ---- the path from the leaf to a CA ---- */

struct path {
  STACK_OF(X509) * certs; /* leaf first; NULL: out of memory */
  bool trusted;           /* it ends at an anchor */
  uint32_t error_count;
  struct path_error {
    int code, depth;
  } errors[ERRORS_MAX];
};

/* Notes an error, and lets OpenSSL go on: an unknown CA must not hide the other errors. */
static int on_verify(int ok, X509_STORE_CTX *ctx) {
  struct path *p = X509_STORE_CTX_get_app_data(ctx);
  const int code = X509_STORE_CTX_get_error(ctx);
  if (ok)
    return 1;
  if (code == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY ||
      code == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT ||
      code == X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE ||
      code == X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT ||
      code == X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN)
    p->trusted = false;
  else if (p->error_count < ERRORS_MAX)
    p->errors[p->error_count++] = (struct path_error){ code, X509_STORE_CTX_get_error_depth(ctx) };
  return 1;
}

/* anchors: NULL for the path that the file has by itself. */
static struct path path_of(STACK_OF(X509) * file, X509_STORE *anchors,
                           const struct rn_chain_case *c) {
  struct path p = { .trusted = true };
  X509_STORE_CTX *ctx = X509_STORE_CTX_new();
  if (ctx != NULL && file != NULL &&
      X509_STORE_CTX_init(ctx, anchors, sk_X509_value(file, 0), file) == 1) {
    X509_STORE_CTX_set_app_data(ctx, &p);
    X509_STORE_CTX_set_verify_cb(ctx, on_verify);
    if (!c->serves_none)
      X509_STORE_CTX_set_purpose(ctx, X509_PURPOSE_SSL_SERVER);
    X509_STORE_CTX_set_flags(ctx, X509_V_FLAG_PARTIAL_CHAIN);
    X509_STORE_CTX_set_time(ctx, 0, (time_t)c->now_s);
    X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(ctx), AUTH_LEVEL);
    (void)X509_verify_cert(ctx);
    p.certs = X509_STORE_CTX_get1_chain(ctx);
  }
  X509_STORE_CTX_free(ctx);
  p.trusted = p.trusted && p.certs != NULL;
  return p;
}

static X509 *at(const struct path *p, int depth) { return sk_X509_value(p->certs, depth); }
static int length(const struct path *p) { return sk_X509_num(p->certs); }
static X509 *top(const struct path *p) { return at(p, length(p) - 1); }
static bool is_root(X509 *cert) { return X509_self_signed(cert, 0) == 1; }

/* Every client needs these certificates. It may know other versions of those above them. */
static bool is_needed(const struct path *p, int depth) {
  return depth == 0 || (depth == 1 && !is_root(at(p, 1)));
}

/* ---- reasons ---- */

/* All that a verdict is about. */
struct trial {
  STACK_OF(X509) * file;
  X509 *leaf;
  struct path own, anchored;
  struct rn_chain_verdict *v;
};

static void say_error(struct rn_chain_verdict *v, enum rn_chain_level level, const struct path *p,
                      const struct path_error *e) {
  X509 *cert = at(p, e->depth);
  char who[160] = "the certificate";
  if (cert == NULL)
    return;
  if (e->depth > 0)
    snprintf(who, sizeof(who), "the %s certificate %s", is_root(cert) ? "root" : "intermediate",
             name_text(X509_get_subject_name(cert)).text);
  if (e->code == X509_V_ERR_CERT_HAS_EXPIRED)
    say(v, level, "%s expired at %s", who, time_text(X509_get0_notAfter(cert)).text);
  else if (e->code == X509_V_ERR_CERT_NOT_YET_VALID)
    say(v, level, "%s is not valid yet: it begins at %s", who,
        time_text(X509_get0_notBefore(cert)).text);
  else if (e->code != X509_V_ERR_INVALID_PURPOSE)
    say(v, level, "%s is not accepted: %s", who, X509_verify_cert_error_string(e->code));
  else if ((X509_get_extended_key_usage(cert) & XKU_SSL_SERVER) == 0)
    say(v, level, "%s is not for servers: its extendedKeyUsage lacks serverAuth", who);
  else if (e->depth == 0) /* an issuer that is no CA has an error of its own */
    say(v, level, "%s is not for servers: its keyUsage lacks digitalSignature", who);
}

static void judge_errors(const struct trial *t) {
  const bool ca_refuses = t->anchored.trusted && t->anchored.error_count > 0;
  for (uint32_t i = 0; i < t->own.error_count; i++) {
    const struct path_error *e = &t->own.errors[i];
    say_error(t->v, ca_refuses || is_needed(&t->own, e->depth) ? RN_CHAIN_FAULT : RN_CHAIN_DOUBT,
              &t->own, e);
  }
  for (uint32_t i = 0; ca_refuses && t->own.error_count == 0 && i < t->anchored.error_count; i++)
    say_error(t->v, RN_CHAIN_DOUBT, &t->anchored, &t->anchored.errors[i]);
}

static int place_in(const STACK_OF(X509) * file, const X509 *cert) {
  int i = 0;
  while (i < sk_X509_num(file) && X509_cmp(sk_X509_value(file, i), cert) != 0)
    i++;
  return i;
}

/* RFC 8446, 4.4.2 only recommends that clients accept any order. */
static void judge_order(const struct trial *t) {
  for (int i = 2; i < length(&t->own); i++) {
    if (place_in(t->file, at(&t->own, i)) > place_in(t->file, at(&t->own, i - 1)))
      continue;
    say(t->v, RN_CHAIN_DOUBT,
        "the chain is in the wrong order: each certificate has to be followed by its issuer");
    return;
  }
}

static bool has_others(const struct trial *t) {
  for (int i = 1; i < sk_X509_num(t->file); i++) {
    if (X509_cmp(sk_X509_value(t->file, i), t->leaf) != 0)
      return true;
  }
  return false;
}

/* Names the issuer's key; NULL: the certificate does not say. */
static const ASN1_OCTET_STRING *issuer_key_id(X509 *cert) {
  return is_root(cert) ? X509_get0_subject_key_id(cert) : X509_get0_authority_key_id(cert);
}

static bool same_issuer(X509 *a, X509 *b) {
  const ASN1_OCTET_STRING *a_id = issuer_key_id(a), *b_id = issuer_key_id(b);
  return X509_issuer_name_cmp(a, b) == 0 &&
         (a_id == NULL || b_id == NULL || ASN1_OCTET_STRING_cmp(a_id, b_id) == 0);
}

/* For a leaf whose issuer is not in the file. That is right if the issuer is a root, which a leaf
 * does not tell. old: the path of the chain in use; it may be empty. */
static void judge_lone_leaf(const struct trial *t, const struct path *old) {
  const bool known = t->anchored.trusted;
  const bool by_root = known && (length(&t->anchored) == 1 || is_root(at(&t->anchored, 1)));
  const bool as_before = length(old) > 0 && same_issuer(t->leaf, at(old, 0));
  if (has_others(t))
    say(t->v, by_root ? RN_CHAIN_DOUBT : RN_CHAIN_FAULT,
        "none of its further certificates has issued the first one, whose issuer is %s",
        issuer_text(t->leaf).text);
  else if (as_before && length(old) > 1 && is_needed(old, 1))
    say(t->v, RN_CHAIN_FAULT,
        "the chain lacks the intermediate certificate %s, which the chain in use has: "
        "use fullchain.pem, not cert.pem",
        issuer_text(t->leaf).text);
  else if (!by_root && !as_before)
    say(t->v, RN_CHAIN_DOUBT,
        "the chain lacks the certificate of its issuer %s. Unless clients trust that issuer "
        "itself, they need it as an intermediate: append it, or use fullchain.pem, not cert.pem",
        issuer_text(t->leaf).text);
}

static void judge_leaf(const struct trial *t, bool as_client) {
  if (X509_get_ext_by_NID(t->leaf, NID_subject_alt_name, -1) < 0)
    say(t->v, RN_CHAIN_DOUBT,
        "the certificate has no subjectAltName, and many clients ignore the common name");
  if ((X509_get_key_usage(t->leaf) & KU_DIGITAL_SIGNATURE) == 0)
    say(t->v, RN_CHAIN_DOUBT, "its keyUsage lacks digitalSignature, which TLS 1.3 needs");
  if (as_client && (X509_get_extended_key_usage(t->leaf) & XKU_SSL_CLIENT) == 0)
    say(t->v, RN_CHAIN_DOUBT,
        "its extendedKeyUsage lacks clientAuth, so members with tls.ca refuse this node's calls");
}

/* ---- what clients of the chain in use would miss ---- */

static bool has_name(X509 *cert, const GENERAL_NAME *name) {
  if (name->type == GEN_DNS)
    return X509_check_host(cert, (const char *)ASN1_STRING_get0_data(name->d.dNSName),
                           (size_t)ASN1_STRING_length(name->d.dNSName), 0, NULL) != 0;
  if (name->type == GEN_IPADD)
    return X509_check_ip(cert, ASN1_STRING_get0_data(name->d.iPAddress),
                         (size_t)ASN1_STRING_length(name->d.iPAddress), 0) != 0;
  return true;
}

static void judge_names(const struct trial *t, X509 *old) {
  GENERAL_NAMES *names = X509_get_ext_d2i(old, NID_subject_alt_name, NULL, NULL);
  for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
    GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
    if (has_name(t->leaf, name))
      continue;
    struct words w = { "" };
    BIO *bio = BIO_new(BIO_s_mem());
    if (bio != NULL && GENERAL_NAME_print(bio, name) == 1)
      (void)BIO_read(bio, w.text, (int)sizeof(w.text) - 1);
    BIO_free(bio);
    say(t->v, RN_CHAIN_DOUBT, "it lacks the name %s, which the certificate before it had", w.text);
    break;
  }
  GENERAL_NAMES_free(names);
}

/* True if a client that trusts the CA at the end of `old` finds it above `now` too. */
static bool reaches_ca_of(const struct path *now, const struct path *old) {
  for (int i = 0; i < length(now); i++) {
    if (same_issuer(at(now, i), top(old)))
      return true;
  }
  return false;
}

static void judge_change(const struct trial *t, const struct path *old) {
  /* A new self-signed certificate always needs new trust, and a lone leaf has its own verdict. */
  const bool both_self_signed = is_root(t->leaf) && is_root(at(old, 0));
  const bool is_lone = length(&t->own) == 1 && t->v->level != RN_CHAIN_FINE;
  if (!both_self_signed && !is_lone && !reaches_ca_of(&t->own, old))
    say(t->v, RN_CHAIN_DOUBT, "the chain leads to the CA %s, and the old chain led to %s",
        issuer_text(top(&t->own)).text, issuer_text(top(old)).text);
  judge_names(t, at(old, 0));
}

/* ---- the verdict ---- */

static void note_times(const struct trial *t, int64_t now_s) {
  for (int i = 0; i < length(&t->own); i++) {
    const int64_t begins_s = seconds_of(X509_get0_notBefore(at(&t->own, i)));
    const int64_t ends_s = seconds_of(X509_get0_notAfter(at(&t->own, i)));
    const int64_t next_s = begins_s > now_s ? begins_s : ends_s;
    if (next_s > now_s && next_s < t->v->changes_s)
      t->v->changes_s = next_s;
    if (i == 0 || (is_needed(&t->own, i) && ends_s < t->v->ends_s))
      t->v->ends_s = ends_s;
  }
}

static X509_STORE *store_of(const struct rn_chain_case *c) {
  X509_STORE *store = X509_STORE_new();
  for (size_t i = 0; store != NULL && i < sizeof(c->anchors) / sizeof(c->anchors[0]); i++) {
    STACK_OF(X509) *certs = rn_pem_of_text(NULL, c->anchors[i].text, c->anchors[i].bytes);
    for (int j = 0; j < sk_X509_num(certs); j++)
      (void)X509_STORE_add_cert(store, sk_X509_value(certs, j));
    rn_pem_free(certs);
  }
  return store;
}

void rn_chain_judge(const struct rn_chain_case *c, struct rn_chain_verdict *out) {
  STACK_OF(X509) *file = rn_pem_of_text(NULL, c->chain.text, c->chain.bytes);
  STACK_OF(X509) *before = rn_pem_of_text(NULL, c->before.text, c->before.bytes);
  X509_STORE *anchors = store_of(c);
  const struct path old = path_of(before, NULL, c);
  const struct trial t = { .file = file,
                           .leaf = sk_X509_value(file, 0),
                           .own = path_of(file, NULL, c),
                           .anchored = path_of(file, anchors, c),
                           .v = out };
  *out = (struct rn_chain_verdict){ .judged_s = c->now_s, .changes_s = INT64_MAX };
  if (length(&t.own) > 0) {
    note_times(&t, c->now_s);
    judge_errors(&t);
    if (length(&t.own) == 1 && !is_root(t.leaf))
      judge_lone_leaf(&t, &old);
    if (length(&old) > 0)
      judge_change(&t, &old);
    judge_order(&t);
    if (!c->serves_none)
      judge_leaf(&t, c->as_client);
    else if (X509_check_purpose(t.leaf, X509_PURPOSE_SSL_CLIENT, 0) != 1)
      say(out, RN_CHAIN_FAULT, "the certificate is not for clients: see its extendedKeyUsage");
  } else {
    say(out, RN_CHAIN_DOUBT, "the chain could not be verified");
  }
  rn_pem_free(t.anchored.certs);
  rn_pem_free(t.own.certs);
  rn_pem_free(old.certs);
  X509_STORE_free(anchors);
  rn_pem_free(before);
  rn_pem_free(file);
  ERR_clear_error();
}

bool rn_chain_may_replace(const struct rn_chain_verdict *next,
                          const struct rn_chain_verdict *in_use) {
  return next->level != RN_CHAIN_FAULT || strcmp(next->text, in_use->text) == 0;
}

int64_t rn_cert_end_s(const X509 *cert, int64_t end_s) {
  const int64_t cert_s = seconds_of(X509_get0_notAfter(cert));
  return cert_s < end_s ? cert_s : end_s;
}

int64_t rn_chain_end_s(const STACK_OF(X509) * certs, int64_t end_s) {
  for (int i = 0; i < sk_X509_num(certs); i++)
    end_s = rn_cert_end_s(sk_X509_value(certs, i), end_s);
  return end_s;
}
