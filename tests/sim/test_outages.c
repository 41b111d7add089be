/* A stream with a full window outlives an outage of its link. The suite
 * long has all combinations. */
#include "rn_cases.h"

#include "long_link.h"

static uint64_t moved(void) { return readers[0].bytes + uploaded; }

static uint64_t wanted_bytes;
static bool has_moved_enough(void *arg) {
  (void)arg;
  return moved() >= wanted_bytes;
}

static void move(uint64_t bytes) {
  wanted_bytes = moved() + bytes;
  assert_true(net_run(world.net, net_now(world.net) + 60000 * MS, has_moved_enough, NULL));
}

/* every: 0 loses all datagrams in both directions. Else only each every-th one with data gets
 * through, which leaves gaps at the receiver and in the acknowledgements. Returns how many of the
 * sender's datagrams were lost. */
static uint64_t outlives(struct path p, uint64_t outage_ns, uint32_t every) {
  static uint8_t lost_bits[1u << 17];
  prepare();
  start(&p);
  struct net_host *far = p.direct ? world.workers[0].host : world.dir.host;
  struct net_link *data = p.up ? &world.client.host->link : &far->link;
  open_stream(&readers[0], p.up, 0);
  move(80u << 20); /* slow start is over, and the windows have grown */
  const uint64_t before = data->lost, now_ns = net_now(world.net);
  if (every == 0) {
    /* The worst moment: the data in flight is still acknowledged, and the next window is lost. */
    const uint64_t round_ns = p.direct ? p.client_ns + p.worker_ns : p.client_ns;
    world.client.host->link.holes[0] = far->link.holes[0] =
        (struct net_hole){ now_ns + round_ns, now_ns + outage_ns };
    data->holes[0] = (struct net_hole){ now_ns, now_ns + outage_ns };
  } else {
    memset(lost_bits, 0, sizeof(lost_bits));
    for (uint32_t i = 0; i < 8 * sizeof(lost_bits); i++)
      lost_bits[i / 8] |= (uint8_t)((i % every != 0) << i % 8);
    data->sent = 0;
    data->loss_bits = lost_bits;
    data->loss_bits_count = 8 * sizeof(lost_bits);
  }
  run_for(outage_ns);
  const uint64_t lost = data->lost - before;
  data->loss_bits_count = 0;
  move(40u << 20); /* more than any window */
  return lost;
}

#define FAR .client_ns = 50 * MS, .worker_ns = 50 * MS

TEST_WITH(a_download_at_10_gbit_outlives_200_ms, NULL, end) {
  assert_in_range(outlives((struct path){ 10000 * MBIT, FAR, .direct = true }, 200 * MS, 0), 8001,
                  UINT32_MAX);
}

TEST_WITH(an_upload_of_small_items_outlives_14_s, NULL, end) {
  const struct path p = { 10000 * MBIT, FAR, .direct = true, .up = true, .item_bytes = 200 };
  assert_in_range(outlives(p, 14000 * MS, 0), 4001, UINT32_MAX); /* a node's window is smaller */
}

TEST_WITH(a_download_outlives_the_loss_of_every_second_packet, NULL, end) {
  assert_in_range(outlives((struct path){ 10000 * MBIT, FAR, .direct = true }, 100 * MS, 2), 4001,
                  UINT32_MAX);
}

#ifdef ALL_OUTAGES
TEST(every_rate_direction_item_and_outage) {
  static const uint64_t mbit[] = { 1000, 10000 }, outage_ms[] = { 200, 2000, 14000 };
  static const uint32_t sizes[] = { 32, 16384, 4000000 };
  for (uint32_t i = 0; i < 2 * 2 * 2 * 3 * 3; i++) {
    const struct path p = { mbit[i % 2] * MBIT,
                            .client_ns = i / 2 % 2 != 0 ? 50 * MS : 100 * MS,
                            .worker_ns = i / 2 % 2 != 0 ? 50 * MS : 100 * US,
                            .direct = i / 2 % 2 != 0,
                            .up = i / 4 % 2 != 0,
                            .item_bytes = sizes[i / 8 % 3] };
    const uint64_t lost = outlives(p, outage_ms[i / 24] * MS, 0);
    print_message("%5u Mbit/s, %s, %s, items of %7u bytes, %5u ms: %u datagrams lost\n",
                  (unsigned)mbit[i % 2], p.direct ? "direct" : "forwarded", p.up ? "up" : "down",
                  p.item_bytes, (unsigned)outage_ms[i / 24], (unsigned)lost);
    assert_in_range(lost, 200, UINT32_MAX); /* a director has the least of small items in flight */
    assert_int_equal(end(NULL), 0);
  }
}
#endif
