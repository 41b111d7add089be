/* How much of their stacks handshakes use, and what lies below the stacks. */
#include "rn_test.h"

#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <openssl/async.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "../quic/tls_pair.h"
#include "dataplane/stack.h"
#include "util/err.h"

static ASYNC_stack_alloc_fn ours;
static ASYNC_stack_free_fn ours_free;

/* One stack for each job: a client and a server run at the same time. */
static struct stack {
  uint8_t *at; /* NULL: none */
  size_t bytes;
} stacks[4];

static struct stack *find(const void *at) {
  for (size_t i = 0; i < sizeof(stacks) / sizeof(stacks[0]); i++) {
    if (stacks[i].at == at)
      return &stacks[i];
  }
  fail_msg("more jobs than expected");
  return NULL;
}

static void *note_stack(size_t *bytes) {
  struct stack *s = find(NULL);
  s->at = ours(bytes);
  s->bytes = *bytes;
  return s->at;
}

static void forget_stack(void *at) {
  find(at)->at = NULL;
  ours_free(at);
}

static int setup(void **state) {
  (void)state;
  if (rn_stack_guard() != RN_OK)
    return -1;
  ASYNC_get_mem_functions(&ours, &ours_free);
  return ASYNC_set_mem_functions(note_stack, forget_stack) == 1 ? 0 : -1;
}

/* How much of the fullest stack was used, in percent. A new stack is all zeros. */
static size_t used_percent(void) {
  size_t most = 0;
  for (size_t i = 0; i < sizeof(stacks) / sizeof(stacks[0]); i++) {
    const struct stack *s = &stacks[i];
    size_t free_bytes = 0;
    while (s->at != NULL && free_bytes < s->bytes && s->at[free_bytes] == 0)
      free_bytes++;
    const size_t percent = s->at != NULL ? (s->bytes - free_bytes) * 100 / s->bytes : 0;
    most = percent > most ? percent : most;
  }
  return most;
}

/* ---- chains of certificates ---- */

static void extend(X509 *x, int nid, const char *value) {
  X509_EXTENSION *ext = X509V3_EXT_conf_nid(NULL, NULL, nid, value);
  assert_non_null(ext);
  X509_add_ext(x, ext, -1);
  X509_EXTENSION_free(ext);
}

static void set_name(X509_NAME *name, int number) {
  char cn[16];
  snprintf(cn, sizeof(cn), "ca %d", number);
  X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_ASC, (const uint8_t *)cn, -1, -1, 0);
}

/* Certificate `number` of a chain, signed by the next one, with extensions of many parts. */
static X509 *link_of(int number, EVP_PKEY *key, int issuer_number, EVP_PKEY *issuer) {
  X509 *x = X509_new();
  X509_set_version(x, X509_VERSION_3);
  ASN1_INTEGER_set(X509_get_serialNumber(x), number + 1);
  X509_gmtime_adj(X509_getm_notBefore(x), -3600);
  X509_gmtime_adj(X509_getm_notAfter(x), 86400);
  X509_set_pubkey(x, key);
  set_name(X509_get_subject_name(x), number);
  X509_NAME *by = X509_NAME_new();
  set_name(by, issuer_number);
  X509_set_issuer_name(x, by);
  X509_NAME_free(by);
  if (number > 0) {
    extend(x, NID_basic_constraints, "critical,CA:TRUE");
    extend(x, NID_name_constraints, "permitted;DNS:localhost,permitted;IP:10.0.0.0/255.0.0.0");
    extend(x, NID_policy_constraints, "requireExplicitPolicy:5");
  }
  extend(x, NID_certificate_policies, "1.2.3.4,1.2.3.5,2.5.29.32.0");
  extend(x, NID_crl_distribution_points, "URI:http://localhost/a,URI:http://localhost/b");
  extend(x, NID_subject_alt_name, "DNS:localhost,IP:10.0.0.1,email:a@localhost,RID:1.2.3.4");
  const bool hashes = EVP_PKEY_is_a(issuer, "RSA") || EVP_PKEY_is_a(issuer, "EC");
  assert_true(X509_sign(x, issuer, hashes ? EVP_sha512() : NULL) > 0);
  return x;
}

static char *pem_of(X509 *const *certs, int count) {
  BIO *bio = BIO_new(BIO_s_mem());
  char *data;
  for (int i = 0; i < count; i++)
    PEM_write_bio_X509(bio, certs[i]);
  const long n = BIO_get_mem_data(bio, &data);
  char *pem = strndup(data, (size_t)n);
  BIO_free(bio);
  return pem;
}

#define CHAIN_MAX 12

/* A client shows a chain whose CAs all have keys of this type. Returns how full the stacks were. */
static size_t percent_with(const char *type, const char *curve, int count) {
  struct node n = node_new("P-256", &localhost, NULL, NULL);
  EVP_PKEY *leaf = pair_key("P-256");
  EVP_PKEY *ca = curve != NULL              ? EVP_PKEY_Q_keygen(NULL, NULL, "EC", curve)
                 : strcmp(type, "RSA") == 0 ? EVP_PKEY_Q_keygen(NULL, NULL, "RSA", (size_t)3072)
                                            : EVP_PKEY_Q_keygen(NULL, NULL, type);
  assert_non_null(ca);
  X509 *certs[CHAIN_MAX];
  for (int i = 0; i < count; i++)
    certs[i] = link_of(i, i == 0 ? leaf : ca, i + 1 < count ? i + 1 : i, ca);
  char *chain = pem_of(certs, count - 1), *root = pem_of(&certs[count - 1], 1);
  struct rn_quic_tls *server =
      tls_new(&(struct rn_quic_tls_config){ .cert_pem = n.pem,
                                            .cert_pem_bytes = strlen(n.pem),
                                            .ca_pem = root,
                                            .ca_pem_bytes = strlen(root),
                                            .require_client_cert = true });
  struct rn_quic_tls *client =
      tls_new(&(struct rn_quic_tls_config){ .cert_pem = chain, .cert_pem_bytes = strlen(chain) });
  struct pair p = { .server_key = n.key, .client_key = leaf };
  handshake_try(&p, client, server, NULL);
  assert_completed(&p);
  assert_non_null(p.server.tls.peer);
  const size_t percent = used_percent();
  print_message("%s %s: %zu %%\n", type, curve != NULL ? curve : "", percent);
  pair_end(&p);
  rn_tls_thread_fini(); /* the next handshake gets new stacks */
  rn_quic_tls_free(client);
  rn_quic_tls_free(server);
  for (int i = 0; i < count; i++)
    X509_free(certs[i]);
  free(chain);
  free(root);
  EVP_PKEY_free(ca);
  EVP_PKEY_free(leaf);
  node_free(&n);
  return percent;
}

/* The stacks have room for twice what the costliest chains need. ngtcp2 takes chains of up to
 * 64 KB. */
static void long_chains_leave_half_of_the_stack(void **state) {
  (void)state;
  static const struct {
    const char *type, *curve;
    int count;
  } keys[] = { { "EC", "P-256", CHAIN_MAX },
               { "EC", "P-521", CHAIN_MAX },
               { "RSA", NULL, CHAIN_MAX },
               { "ED448", NULL, CHAIN_MAX },
               { "ML-DSA-87", NULL, 6 } };
  for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
    assert_in_range(percent_with(keys[i].type, keys[i].curve, keys[i].count), 1, 50);
}

static int do_nothing(void *arg) { return (void)arg, 1; }

static void the_page_below_cannot_be_written(void **state) {
  (void)state;
  ASYNC_JOB *job = NULL;
  ASYNC_WAIT_CTX *wait = ASYNC_WAIT_CTX_new();
  int ret, status;
  assert_int_equal(ASYNC_start_job(&job, wait, &ret, do_nothing, NULL, 0), ASYNC_FINISH);
  ASYNC_WAIT_CTX_free(wait);
  const struct stack *s = stacks;
  assert_non_null(s->at);
  const pid_t pid = fork();
  if (pid == 0) {
    signal(SIGSEGV, SIG_DFL);
    *(volatile uint8_t *)(s->at - 1) = 1;
    _exit(0);
  }
  assert_int_equal(waitpid(pid, &status, 0), pid);
  assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGSEGV);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(long_chains_leave_half_of_the_stack),
    cmocka_unit_test(the_page_below_cannot_be_written),
  };
  return cmocka_run_group_tests(tests, setup, NULL);
}
