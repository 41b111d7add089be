/* The operator's orders, from one control process to the next. */
#include "rn_cases.h"

#include <string.h>
#include <unistd.h>

#include "control/node/orders.h"
#include "control/shared/parent_msg.h"
#include "sys/memfd.h"
#include "util/err.h"

static struct rn_order_book first, next;

TEST(the_next_process_reads_the_last_record_or_none) {
  const struct rn_bin_str key = { "draining", 8 };
  int fd = -1;
  (void)state;
  assert_int_equal(rn_sys_memfd("orders", RN_PARENT_ORDERS_BYTES, &fd), RN_OK);
  assert_int_equal(rn_orders_open(&first, fd), RN_OK);
  assert_int_equal(rn_tags_set(&first.now.set, key, key), RN_OK);
  for (uint32_t i = 0; i < 3; i++) {
    first.now.left = i;
    rn_orders_record(&first);
    first.now.left = 9;
    assert_int_equal(rn_orders_open(&next, fd), RN_OK);
    assert_true(next.now.left == i && rn_orders_cover_tag(&next.now, key));
  }
  struct rn_orders wrong[4] = { next.now, next.now, next.now, next.now };
  wrong[0].joined_count = RN_SEEDS_JOINED_MAX + 1;
  wrong[1].joined_count = 1;
  memset(wrong[1].joined[0].name, 'x', sizeof(wrong[1].joined[0].name));
  wrong[2].set.bytes = UINT16_MAX;
  wrong[3].log_level = 77;
  for (size_t i = 0; i < 4; i++) {
    first.now = wrong[i];
    rn_orders_record(&first);
    assert_int_equal(rn_orders_open(&next, fd), RN_ERR_CORRUPT);
    assert_true(next.now.left == 0 && !rn_orders_cover_tag(&next.now, key));
  }
  close(fd);
  assert_int_equal(rn_orders_open(&next, -1), RN_ERR_SYS);
}
