/* tests/unit/control/test_cert_chain.c */
#include "rn_test.h"

#include <fnmatch.h>
#include <time.h>

#include "cert/chain.h"
#include "pem_files.h"

#define DAY_S INT64_C(86400)

static struct pem_cert root, other_root, old_root, mid, other_mid, old_mid, late_mid, short_mid,
    no_ca, client_mid, narrow_mid, sub_of_old, good, good_2, of_root, of_root_2, of_other_root,
    of_old_root, of_other_mid, of_old, of_late, of_short, of_no_ca, of_client_mid, of_narrow,
    of_sub, expired, early, for_clients, for_servers, unnamed, renamed, wildcard, no_signing, self,
    self_2, odd_root, of_odd;

static const struct {
  struct pem_cert *c;
  const char *name;
  const struct pem_cert *issuer;
  int from_days, to_days;
  const char *extensions;
} made[] = {
  { &root, "root", NULL, -9, 900, PEM_CA },
  { &other_root, "root", NULL, -9, 900, PEM_CA },
  { &old_root, "old root", NULL, -9, -1, PEM_CA },
  { &odd_root, "a\033[2J\n\xe2\x80\xae", NULL, -9, 900, PEM_CA },
  { &mid, "mid", &root, -9, 900, PEM_CA },
  { &other_mid, "mid 2", &root, -9, 900, PEM_CA },
  { &old_mid, "old", &root, -9, -1, PEM_CA },
  { &late_mid, "late", &root, 1, 900, PEM_CA },
  { &short_mid, "short", &root, -9, 5, PEM_CA },
  { &no_ca, "no ca", &root, -9, 900, "basicConstraints=CA:FALSE" },
  { &client_mid, "clients", &root, -9, 900, PEM_CA "|extendedKeyUsage=clientAuth" },
  { &narrow_mid, "narrow", &root, -9, 900, PEM_CA "|nameConstraints=permitted;DNS:example" },
  { &sub_of_old, "sub", &old_mid, -9, 900, PEM_CA },
  { &good, "node", &mid, -1, 90, PEM_LEAF },
  { &good_2, "node", &mid, -1, 91, PEM_LEAF },
  { &of_root, "node", &root, -1, 90, PEM_LEAF },
  { &of_root_2, "node", &root, -1, 91, PEM_LEAF },
  { &of_other_root, "node", &other_root, -1, 90, PEM_LEAF },
  { &of_old_root, "node", &old_root, -1, 90, PEM_LEAF },
  { &of_odd, "node", &odd_root, -1, 90, PEM_LEAF },
  { &of_other_mid, "node", &other_mid, -1, 90, PEM_LEAF },
  { &of_old, "node", &old_mid, -1, 90, PEM_LEAF },
  { &of_late, "node", &late_mid, -1, 90, PEM_LEAF },
  { &of_short, "node", &short_mid, -1, 90, PEM_LEAF },
  { &of_no_ca, "node", &no_ca, -1, 90, PEM_LEAF },
  { &of_client_mid, "node", &client_mid, -1, 90, PEM_LEAF },
  { &of_narrow, "node", &narrow_mid, -1, 90, PEM_LEAF },
  { &of_sub, "node", &sub_of_old, -1, 90, PEM_LEAF },
  { &expired, "node", &mid, -9, -1, PEM_LEAF },
  { &early, "node", &mid, 1, 90, PEM_LEAF },
  { &for_clients, "node", &mid, -1, 90, PEM_LEAF "|extendedKeyUsage=clientAuth" },
  { &for_servers, "node", &mid, -1, 90, PEM_LEAF "|extendedKeyUsage=serverAuth" },
  { &unnamed, "localhost", &mid, -1, 90, "" },
  { &renamed, "node", &mid, -1, 90, "subjectAltName=DNS:a.b.example,IP:192.0.2.1" },
  { &wildcard, "node", &mid, -1, 90, "subjectAltName=DNS:*.b.example" },
  { &no_signing, "node", &mid, -1, 90, PEM_LEAF "|keyUsage=keyEncipherment" },
  { &self, "localhost", NULL, -1, 90, PEM_LEAF "|basicConstraints=CA:FALSE" },
  { &self_2, "localhost", NULL, -1, 90, PEM_LEAF "|" PEM_CA },
};

struct row {
  const struct pem_cert *chain[5];
  enum rn_chain_level level;
  bool as_client;
  const char *says; /* a pattern of the shell */
  const struct pem_cert *before[3], *anchors[3];
};

static struct rn_chain_pem pem_of(char *text) {
  return (struct rn_chain_pem){ text, text != NULL ? strlen(text) : 0 };
}

static struct rn_chain_verdict judge(const struct row *r, int64_t now_s) {
  char *texts[] = { pem_chain_text(r->chain), pem_chain_text(r->before),
                    pem_chain_text(r->anchors) };
  const struct rn_chain_case c = { .chain = pem_of(texts[0]),
                                   .before = pem_of(texts[1]),
                                   .anchors = { [1] = pem_of(texts[2]) },
                                   .as_client = r->as_client,
                                   .now_s = now_s };
  struct rn_chain_verdict v;
  rn_chain_judge(&c, &v);
  for (size_t i = 0; i < 3; i++)
    free(texts[i]);
  return v;
}

static void check_rows(const struct row *rows, size_t count) {
  for (size_t i = 0; i < count; i++) {
    const struct rn_chain_verdict v = judge(&rows[i], time(NULL));
    if (v.level != rows[i].level || fnmatch(rows[i].says, v.text, FNM_NOESCAPE) != 0)
      fail_msg("row %zu: level %d: %s", i, v.level, v.text);
  }
}

#define FINE        .level = RN_CHAIN_FINE, .says = ""
#define DOUBT(text) .level = RN_CHAIN_DOUBT, .says = (text)
#define FAULT(text) .level = RN_CHAIN_FAULT, .says = (text)

static void good_chains_get_no_warning(void **state) {
  static const struct row rows[] = {
    { { &self }, FINE },
    { { &self_2 }, FINE, .before = { &self } },
    { { &good, &mid }, FINE },
    { { &good, &mid, &root }, FINE },
    { { &good, &good, &mid }, FINE },
    { { &good, &mid }, FINE, .anchors = { &other_root } },
    { { &of_root, &root }, FINE },
    { { &of_root }, FINE, .anchors = { &root } },
    { { &of_root }, FINE, .anchors = { &of_root } },
    { { &of_root_2 }, FINE, .before = { &of_root } },
    { { &of_root_2 }, FINE, .before = { &of_root, &root } },
    { { &of_other_mid, &other_mid }, FINE, .before = { &good, &mid } },
    { { &good, &mid }, FINE, .before = { &of_root } },
    { { &for_servers, &mid }, FINE },
  };
  (void)state;
  check_rows(rows, sizeof(rows) / sizeof(rows[0]));
}

static void chains_that_every_client_refuses_have_a_fault(void **state) {
  static const struct row rows[] = {
    { { &expired, &mid }, FAULT("the certificate expired at 2*UTC") },
    { { &expired }, FAULT("the certificate expired at 2*UTC") },
    { { &early, &mid }, FAULT("the certificate is not valid yet*UTC") },
    { { &of_old, &old_mid }, FAULT("the intermediate certificate CN=old expired*") },
    { { &of_old, &root, &old_mid }, FAULT("the intermediate certificate CN=old expired*UTC") },
    { { &of_late, &late_mid }, FAULT("*intermediate*CN=late is not valid yet*") },
    { { &of_sub, &sub_of_old, &old_mid }, FAULT("*CN=old expired*"), .anchors = { &root } },
    { { &of_old_root, &old_root }, FAULT("the root*expired*"), .anchors = { &old_root } },
    { { &for_clients, &mid }, FAULT("the certificate is not for servers*serverAuth") },
    { { &for_clients }, FAULT("the certificate is not for servers*serverAuth") },
    { { &of_client_mid, &client_mid }, FAULT("*CN=clients is not for servers*") },
    { { &of_no_ca, &no_ca }, FAULT("*CN=no ca is not accepted: invalid CA*") },
    { { &of_narrow, &narrow_mid }, FAULT("*permitted subtree*") },
    { { &good, &other_mid }, FAULT("none of its further*CN=mid") },
    { { &good, &root }, FAULT("none of its further*CN=mid") },
    { { &good_2 }, FAULT("*intermediate*CN=mid*fullchain.pem*"), .before = { &good, &mid } },
  };
  (void)state;
  check_rows(rows, sizeof(rows) / sizeof(rows[0]));
}

static void chains_that_some_clients_refuse_raise_a_doubt(void **state) {
  static const struct row rows[] = {
    { { &good }, DOUBT("*issuer CN=mid.*fullchain.pem*") },
    { { &good }, DOUBT("*fullchain.pem*"), .anchors = { &root } },
    { { &good }, DOUBT("*fullchain.pem*"), .anchors = { &mid, &root } },
    { { &of_other_mid }, DOUBT("*fullchain.pem*"), .before = { &good, &mid } },
    { { &good, &root, &mid }, DOUBT("*wrong order*") },
    { { &of_sub, &sub_of_old, &old_mid }, DOUBT("*CN=old expired*") },
    { { &of_old_root, &old_root }, DOUBT("the root*expired*") },
    { { &of_old_root }, DOUBT("the root*expired*"), .anchors = { &old_root } },
    { { &unnamed, &mid }, DOUBT("*no subjectAltName*") },
    { { &no_signing, &mid }, DOUBT("*digitalSignature*") },
    { { &for_servers, &mid }, DOUBT("*clientAuth*"), .as_client = true },
    { { &renamed, &mid }, DOUBT("*name DNS:localhost,*"), .before = { &good, &mid } },
    { { &wildcard, &mid }, DOUBT("*name IP*192.0.2.1,*"), .before = { &renamed, &mid } },
    { { &of_other_root, &other_root }, DOUBT("*leads to the CA*"), .before = { &good, &mid } },
    { { &self }, DOUBT("*CA CN=localhost*CN=root"), .before = { &good, &mid } },
    { { &of_odd }, DOUBT("*CN=a\\1B?2J\\0A\\E2\\80\\AE.*") },
  };
  (void)state;
  check_rows(rows, sizeof(rows) / sizeof(rows[0]));
}

static void a_verdict_says_when_it_changes(void **state) {
  const struct row late = { .chain = { &early, &mid } },
                   brief = { .chain = { &of_short, &short_mid } };
  const int64_t now_s = time(NULL);
  (void)state;
  struct rn_chain_verdict v = judge(&late, now_s);
  assert_in_range(v.changes_s, now_s + DAY_S / 2, now_s + DAY_S);
  assert_int_equal(judge(&late, v.changes_s - 1).level, RN_CHAIN_FAULT);
  assert_int_equal(judge(&late, v.changes_s).level, RN_CHAIN_FINE);
  v = judge(&brief, now_s);
  assert_int_equal(v.level, RN_CHAIN_FINE);
  assert_in_range(v.ends_s, now_s + 4 * DAY_S, now_s + 5 * DAY_S);
  assert_int_equal(judge(&brief, v.changes_s).level, RN_CHAIN_FAULT);
}

static int begin(void **state) {
  (void)state;
  for (size_t i = 0; i < sizeof(made) / sizeof(made[0]); i++)
    *made[i].c = pem_cert_make(made[i].name, made[i].issuer, made[i].from_days, made[i].to_days,
                               made[i].extensions);
  return 0;
}

static int end(void **state) {
  (void)state;
  for (size_t i = 0; i < sizeof(made) / sizeof(made[0]); i++)
    pem_cert_free(made[i].c);
  return 0;
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(good_chains_get_no_warning),
    cmocka_unit_test(chains_that_every_client_refuses_have_a_fault),
    cmocka_unit_test(chains_that_some_clients_refuse_raise_a_doubt),
    cmocka_unit_test(a_verdict_says_when_it_changes),
  };
  return cmocka_run_group_tests(tests, begin, end);
}
