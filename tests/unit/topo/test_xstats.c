/* tests/unit/topo/test_xstats.c */
#include "rn_cases.h"

#include <string.h>

#include "topo/xstats.h"

static struct rn_xstats_page page;
static struct rn_xstats_card card;
static char name[RN_XSTATS_NAME_BYTES];

TEST(values_follow_their_names_when_a_driver_adds_or_repeats_one) {
  struct rn_xstats_round first = { .page = &page }, second = { .page = &page };
  assert_false(rn_xstats_card(&page, 1, &card));
  rn_xstats_open(&page, "0000:3b:00.0", "", 1);
  rn_xstats_put(&first, "old", 1);
  rn_xstats_end(&first, 10);
  rn_xstats_put(&second, "new", UINT64_MAX);
  rn_xstats_put(&second, "old", 2);
  rn_xstats_put(&second, "old", 3);
  rn_xstats_end(&second, 20);
  assert_true(rn_xstats_card(&page, 25, &card));
  assert_int_equal(card.age_ns, 5);
  assert_int_equal(card.count, 2);
  assert_int_equal(rn_xstats_get(&card, 0, name), 2);
  assert_string_equal(name, "old");
  assert_int_equal(rn_xstats_get(&card, 1, name), UINT64_MAX);
  assert_string_equal(name, "new");
}

TEST(a_page_of_garbage_harms_neither_side) {
  for (const char *fill = "\"\\\n\xff"; *fill != '\0'; fill++) {
    struct rn_xstats_round pass = { .page = &page };
    memset(&page, *fill, sizeof(page));
    rn_xstats_put(&pass, "rx_crc_errors", 1);
    assert_int_equal(pass.omitted, 1);
    assert_true(rn_xstats_card(&page, 1, &card));
    assert_int_equal(card.count, RN_XSTATS_MAX);
    (void)rn_xstats_get(&card, card.count - 1, name);
    assert_int_equal(strspn(name, "_"), sizeof(name) - 1);
    assert_string_equal(card.name, name);
    assert_string_equal(card.interface, "_______________");
  }
}
