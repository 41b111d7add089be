/* control/host/check_memory.c: the limit of memory of a container or a unit. The node takes memory
 * when it first uses it, so it may start within a limit at which the kernel kills it under load. */
#include "control/host/check.h"

#include <inttypes.h>

#include "control/host/cgroup.h"

/* The two sizes of send buffers (limits.send_segments, limits.bulk_segments). */
#define SEGMENT_BYTES      UINT64_C(256)
#define BULK_SEGMENT_BYTES UINT64_C(4608) /* 4 KiB, and an eighth more for the long segments */
#define START_MB           64             /* the processes, before any client has come */

static bool applies(const struct rn_host *h) { return rn_cgroup_memory_mb(h) >= 0; }

/* Memory of the node when clients fill its large pools. Huge pages have a limit of their own. */
static int64_t full_mb(const struct rn_config *c) {
  const struct rn_config_limits *l = &c->limits;
  const uint64_t lcore_bytes =
      l->connection_heap + l->request_buffer + l->send_segments * SEGMENT_BYTES +
      l->bulk_segments * BULK_SEGMENT_BYTES + (c->plugins.load_count > 0 ? c->plugins.memory : 0);
  return START_MB + (int64_t)(c->lcores.count * lcore_bytes >> 20) +
         (c->memory.hugepages ? 0 : rn_config_packet_memory_mb(c));
}

static void check(const struct rn_host *h, struct rn_finding *f) {
  const int64_t limit = rn_cgroup_memory_mb(h), full = full_mb(h->cfg);
  rn_found(f,
           limit >= full       ? RN_CHECK_FINE
           : limit >= START_MB ? RN_CHECK_NOTE
                               : RN_CHECK_SLOW,
           "the container or unit may use %" PRId64 " MiB; the node's pools hold about %" PRId64
           " MiB",
           limit, full);
  if (limit >= full)
    return;
  rn_found_more(f, ", so the kernel may kill it %s",
                limit < START_MB ? "at its start" : "under load");
  rn_wanted(f, "a higher limit (docker run --memory, resources.limits.memory, MemoryMax), or less "
               "limits.connection_heap and limits.request_buffer");
}

const struct rn_check rn_check_memory = {
  .applies = applies,
  .check = check,
  .of_all_cards = true,
};
