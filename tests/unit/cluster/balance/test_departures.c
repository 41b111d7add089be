/* tests/unit/cluster/balance/test_departures.c */
#include "rn_cases.h"

#include "cluster/balance/departures.h"
#include "util/err.h"

static struct rn_departures departures;
static const struct rn_worker_set *present;

/* The only worker offers a method for each letter. NULL: there is no worker. */
static void change(const char *methods, uint64_t now_ns) {
  static uint64_t memory[2][512], version;
  struct rn_bal_spec spec = { .worker = { .key = 1, .addr.family = 4, .weight = 1 },
                              .id = "w",
                              .id_len = 1 };
  const struct rn_worker_set *set = NULL;
  for (const char *m = methods; m != NULL && *m != '\0'; m++)
    rn_offer_add(&spec.worker.offer, rn_bal_key(m, 1));
  version++;
  assert_int_equal(rn_worker_set_form(memory[version % 2], sizeof(memory[0]), version, 0, &spec,
                                      methods != NULL, &set),
                   RN_OK);
  rn_departures_note(&departures, present, set, now_ns);
  present = set;
}

static void begin(const char *methods) {
  departures = (struct rn_departures){ 0 };
  present = NULL;
  change(methods, 1);
}

static uint64_t gone_ns(const char *method, uint64_t now_ns) {
  return rn_departures_gone_ns(&departures, present, method, 1, now_ns);
}

TEST(a_method_that_leaves_an_offer_is_remembered_for_a_while) {
  begin("ab");
  change("a", 10);
  assert_int_equal(gone_ns("a", 20), 0);
  assert_int_equal(gone_ns("b", 20), 10);
  assert_int_equal(gone_ns("c", 20), 0);
  assert_int_equal(gone_ns("b", 10 + RN_DEPARTURES_KEPT_NS), 0);
}

TEST(the_time_counts_from_when_the_worker_leaves_until_the_method_is_back) {
  begin("ab");
  change("a", 10);
  change(NULL, 20);
  assert_int_equal(gone_ns("b", 30), 20);
  change("ab", 40);
  assert_int_equal(gone_ns("b", 50), 50);
}

TEST(a_worker_without_an_offer_counts_while_no_other_is_there) {
  begin("");
  change(NULL, 10);
  assert_int_equal(gone_ns("c", 20), 10);
  change("a", 30);
  assert_int_equal(gone_ns("c", 40), 0);
}

TEST(the_oldest_change_is_forgotten_first) {
  begin("A");
  for (uint32_t i = 1; i <= RN_DEPARTURES + 1; i++)
    change((char[]){ (char)('A' + i), '\0' }, 10 + i);
  assert_int_equal(gone_ns("A", 100), 0);
  assert_int_equal(gone_ns("B", 100), 12);
}
