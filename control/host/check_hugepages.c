/* control/host/check_hugepages.c: huge pages for the packet memory.
 *
 * A control group that may not use them is worse than none being free: the mapping succeeds, and
 * the process is killed when it touches the memory. */
#include "control/host/check.h"

#include <inttypes.h>
#include <string.h>

#include "util/err.h"

#define MACHINE  "/sys/kernel/mm/hugepages"
#define SMALL    "/hugepages-2048kB/nr_hugepages"
#define SMALL_MB 2
#define NO_LIMIT (INT64_MAX >> 24)

static const struct size {
  int64_t mb;
  const char *in_cgroup;
} sizes[] = { { SMALL_MB, "2MB" }, { 1024, "1GB" } };
#define SIZES(s) for (const struct size *s = sizes; s < sizes + 2; s++)

static int64_t least(int64_t a, int64_t b) { return a < b ? a : b; }

/* The directory for the pages of a NUMA node; -1: of the machine. */
static struct rn_word pool_of(int64_t node) {
  struct rn_word w = { MACHINE };
  if (node >= 0)
    snprintf(w.text, sizeof(w.text), "/sys/devices/system/node/node%" PRId64 "/hugepages", node);
  return w;
}

static int64_t count_of(const struct rn_host *h, int64_t node, const struct size *s,
                        const char *what) {
  const int64_t n = rn_host_number(h, "%s/hugepages-%" PRId64 "kB/%s_hugepages", pool_of(node).text,
                                   s->mb * 1024, what);
  return n > 0 ? n : 0;
}

/* The lowest limit of this process's control group and of those above it, in MiB. */
static int64_t limit_mb(const struct rn_host *h, const struct size *s) {
  struct rn_word group = rn_host_field(h, "0::", "/proc/self/cgroup");
  int64_t bytes =
      rn_host_number(h, "/sys/fs/cgroup/hugetlb/hugetlb.%s.limit_in_bytes", s->in_cgroup);
  int64_t mb = bytes >= 0 ? least(bytes >> 20, NO_LIMIT) : NO_LIMIT;
  for (char *end = group.text + strlen(group.text); end != NULL; end = strrchr(group.text, '/')) {
    *end = '\0';
    bytes = rn_host_number(h, "/sys/fs/cgroup%s/hugetlb.%s.max", group.text, s->in_cgroup);
    if (bytes >= 0)
      mb = least(mb, bytes >> 20);
  }
  return mb;
}

/* MiB in pages of all sizes that are free, and that this process may use. */
static int64_t usable_mb(const struct rn_host *h, int64_t node) {
  int64_t mb = 0;
  SIZES(s) {
    const int64_t pages = count_of(h, node, s, "free") - count_of(h, node, s, "resv");
    mb += least(pages, limit_mb(h, s) / s->mb) * s->mb;
  }
  return mb;
}

/* Pages of 2 MiB that the pool of the card's NUMA node should have in all. */
static int64_t pages_wanted(const struct rn_host *h) {
  const int64_t node = h->card.numa_node;
  const int64_t lack_mb = rn_config_packet_memory_mb(h->cfg) - usable_mb(h, node);
  return count_of(h, node, sizes, "nr") + (lack_mb + SMALL_MB - 1) / SMALL_MB;
}

static bool applies(const struct rn_host *h) { return h->cfg->memory.hugepages; }

static void check(const struct rn_host *h, struct rn_finding *f) {
  const int64_t need_mb = rn_config_packet_memory_mb(h->cfg), node = h->card.numa_node;
  const int64_t all_mb = usable_mb(h, -1), near_mb = usable_mb(h, node);
  if (near_mb >= need_mb || h->node_runs) {
    rn_found(f, RN_CHECK_FINE, "%" PRId64 " MiB are free, the node %s %" PRId64 " MiB", near_mb,
             h->node_runs ? "has its" : "needs", need_mb);
    return;
  }
  rn_wanted(f, "%" PRId64 " MiB", need_mb);
  if (all_mb < need_mb && limit_mb(h, sizes) < need_mb) {
    rn_found(f, RN_CHECK_BROKEN, "the control group may use %" PRId64 " MiB of huge pages",
             limit_mb(h, sizes));
    rn_wanted(f, "%" PRId64 " MiB; in Kubernetes the limit hugepages-2Mi: %" PRId64 "Mi", need_mb,
              need_mb);
    return;
  }
  if (all_mb < need_mb)
    rn_found(f, RN_CHECK_BROKEN, "%" PRId64 " MiB of huge pages are free", all_mb);
  else
    rn_found(f, RN_CHECK_SLOW,
             "%" PRId64 " MiB of huge pages are free on NUMA node %" PRId64 ", where the card is",
             near_mb, node);
  rn_command(f, "echo %" PRId64 " > %s" SMALL, pages_wanted(h), pool_of(node).text);
  f->by_init = true;
}

static int set_pages(struct rn_host *h, int64_t pages) {
  char text[24];
  snprintf(text, sizeof(text), "%" PRId64, pages);
  return rn_host_write(h, text, "%s" SMALL, pool_of(h->card.numa_node).text);
}

static int init(struct rn_host *h, yyjson_mut_val *kept) {
  const int64_t node = h->card.numa_node, now = count_of(h, node, sizes, "nr");
  const int64_t wanted = pages_wanted(h);
  const uint64_t added = rn_kept_number(kept, "added") + (uint64_t)(wanted - now);
  rn_keep_number(h, kept, "before", (uint64_t)now);
  yyjson_mut_obj_remove_key(kept, "added");
  rn_keep_number(h, kept, "added", added);
  int err = rn_host_keep(h);
  if (err == RN_OK)
    err = set_pages(h, wanted);
  if (err == RN_OK && count_of(h, node, sizes, "nr") < wanted)
    return rn_host_fail(h, RN_ERR_LIMIT,
                        "the kernel finds no room for %" PRId64
                        " huge pages: reserve them at boot, "
                        "with the kernel parameter hugepages=%" PRId64,
                        wanted, wanted);
  return err;
}

/* Takes only our pages away: others may have added theirs since. */
static int fini(struct rn_host *h, yyjson_mut_val *kept) {
  const int64_t now = count_of(h, h->card.numa_node, sizes, "nr");
  const int64_t ours =
      least((int64_t)rn_kept_number(kept, "added"), now - (int64_t)rn_kept_number(kept, "before"));
  return ours > 0 ? set_pages(h, now - ours) : RN_OK;
}

const struct rn_check rn_check_hugepages = {
  .applies = applies,
  .check = check,
  .of_all_cards = true,
  .init = init,
  .fini = fini,
  .privileges = "root on the host",
};
