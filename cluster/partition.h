/* cluster/partition.h: whether the network has split. Many members that become unreachable at about
 * the same time are more likely behind a broken link than dead. A node should know when it is on
 * the smaller side. Time is an argument. */
#pragma once
#include "cluster/members.h"

enum rn_partition_state {
  RN_PARTITION_HEALTHY,
  RN_PARTITION_SUSPECT,     /* many are Suspect or Failed; some may still refute */
  RN_PARTITION_PARTITIONED, /* many are Failed */
};

/* "Many" is at least RN_PARTITION_MIN members, and at least a quarter of all. */
#define RN_PARTITION_MIN   2u
#define RN_PARTITION_SHARE 4u

struct rn_partition {
  uint8_t state; /* enum rn_partition_state */
  /* Fewer than half of all are on our side. Of two equal halves, the minority is the half without
   * the member whose id comes first. */
  bool minority;
  uint32_t reached; /* Alive, this node included */
  uint32_t out;     /* Suspect, or Failed within the window or since from_ns */
  /* PARTITIONED: when the first of these members failed. They count as long as the partition
   * lasts. */
  uint64_t from_ns;
};

/* Updates *p to now_ns. A failure counts for window_ns; aliases and Left members do not count.
 * True: state or minority changed. It walks the table if that has Failed members. */
bool rn_partition_look(struct rn_partition *p, const struct rn_members *m, uint64_t now_ns,
                       uint64_t window_ns);
