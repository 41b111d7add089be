/* dataplane/port/eal.c */
#include "dataplane/port/eal.h"

#include <sched.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <rte_bus.h>
#include <rte_eal.h>
#include <rte_errno.h>
#include <rte_launch.h>
#include <rte_lcore.h>
#include <rte_log.h>
#include <rte_malloc.h>
#include <rte_memory.h>
#include <rte_memzone.h>

#include "config/table.h"
#include "sys/cpuset.h"
#include "sys/log.h"

#define ARGS_MAX   24
#define TEXT_BYTES 4096

/* The arguments and the memory of their texts. EAL permutes the array, and keeps pointers to the
 * texts. */
struct args {
  char *argv[ARGS_MAX + 1];
  int argc;
  char text[TEXT_BYTES];
  size_t used;
};

__attribute__((format(printf, 2, 3))) static void arg(struct args *a, const char *fmt, ...) {
  va_list ap;
  va_start(ap, fmt);
  char *at = a->text + a->used;
  int n = vsnprintf(at, TEXT_BYTES - a->used, fmt, ap);
  va_end(ap);
  RN_ASSERT(n >= 0 && (size_t)n < TEXT_BYTES - a->used && a->argc < ARGS_MAX);
  a->argv[a->argc++] = at;
  a->used += (size_t)n + 1;
}

/* "(0-3,8-8)": the cores this process may use. Ranges, as there may be hundreds. */
static void allowed_cpus(char *out, size_t cap) {
  cpu_set_t set;
  CPU_ZERO(&set);
  if (sched_getaffinity(0, sizeof(set), &set) != 0 || CPU_COUNT(&set) == 0)
    CPU_SET(0, &set);
  size_t n = 0;
  for (int first = 0, end; first < CPU_SETSIZE && n + 16 < cap; first = end + 1) {
    for (end = first; end < CPU_SETSIZE && CPU_ISSET((size_t)end, &set);)
      end++;
    if (end > first)
      n += (size_t)snprintf(out + n, cap - n, "%s%d-%d", n > 0 ? "," : "(", first, end - 1);
  }
  snprintf(out + n, cap - n, ")");
}

/* "0@4,(1,2)@(0-7)": pinned lcores, each with its core, then all other lcores with the cores that
 * they share. */
static void lcores(struct args *a, const struct rn_eal_config *cfg) {
  char text[TEXT_BYTES / 2], any[512];
  size_t n = 0, others = 0;
  for (uint32_t i = 0; i < cfg->lcore_count; i++) {
    if (cfg->cpus[i] >= 0)
      n += (size_t)snprintf(text + n, sizeof(text) - n, "%s%u@%d", n > 0 ? "," : "", i,
                            cfg->cpus[i]);
  }
  for (uint32_t i = 0; i < cfg->lcore_count; i++) {
    if (cfg->cpus[i] < 0)
      n += (size_t)snprintf(text + n, sizeof(text) - n, "%s%u",
                            others++ > 0 ? ","
                            : n > 0      ? ",("
                                         : "(",
                            i);
  }
  allowed_cpus(any, sizeof(any));
  arg(a, "--lcores=%s%s%s", text, others > 0 ? ")@" : "", others > 0 ? any : "");
}

static void build(struct args *a, const struct rn_eal_config *cfg) {
  arg(a, "rpcnet-dataplane");
  lcores(a, cfg);
  arg(a, "--main-lcore=0");
  arg(a, "--iova-mode=%s", cfg->no_iommu ? "pa" : "va");
  arg(a, "--no-telemetry"); /* its socket and its thread are not needed */
  /* DPDK would take every card that it can open. A list with an address that is no card prevents
   * that; the driver opens its card later. */
  arg(a, "%s", cfg->nic ? "--allow=0000:00:00.0" : "--no-pci");
  /* The same for the sub-functions of mlx5, which are not on the PCI bus. */
  if (rte_bus_find_by_name("auxiliary") != NULL)
    arg(a, "--allow=auxiliary:mlx5_core.sf.none");
  if (cfg->hugepages) {
    arg(a, "--in-memory"); /* no files that outlive us */
    arg(a, "--single-file-segments");
  } else {
    arg(a, "--no-huge");
    arg(a, "--no-shconf");
    arg(a, "-m");
    arg(a, "%u", cfg->memory_mb);
  }
  arg(a, "--log-level=*:%s", rn_log_enabled(RN_LOG_DEBUG) ? "info" : "warning");
}

/* ---- NUMA nodes and huge pages (docs/internals/principles.md) ----
 *
 * EAL's options -m and --socket-mem choose the page size by what the machine has free, whatever the
 * control group allows. So EAL starts without memory, and we make its heaps grow.
 * control/host/pages.c predicts the outcome. */

#define MIB        ((size_t)1 << 20)
#define HEAP_BYTES 4096u /* more than a heap adds to a block */

/* Only rn_eal_init writes it. */
static struct {
  uint32_t lcore_count;
  int32_t cpus[RN_TOPO_LCORES_MAX];
  int nodes[RN_TOPO_LCORES_MAX];
  bool spread; /* pinned lcores are on several NUMA nodes */
  bool hugepages;
  bool has_pages[RTE_MAX_NUMA_NODES];
  int home; /* stands in for the NUMA nodes without pages */
} numa;

/* DPDK calls ours in place of these two functions of its own (--wrap in meson.build). They are not
 * in its public headers: compare them with each new version. 24.11 and 25.11 agree. */
void *dpdk_alloc(size_t bytes, int node, unsigned int flags, size_t align, size_t bound,
                 bool contiguous) __asm__("__real_malloc_heap_alloc");
void *rn_eal_alloc(size_t bytes, int node, unsigned int flags, size_t align, size_t bound,
                   bool contiguous) __asm__("__wrap_malloc_heap_alloc");
unsigned int dpdk_node_of_cpu(unsigned int cpu) __asm__("__real_eal_cpu_socket_id");
unsigned int rn_eal_node_of_cpu(unsigned int cpu) __asm__("__wrap_eal_cpu_socket_id");

static int node_with_pages(int node) {
  return node >= 0 && node < RTE_MAX_NUMA_NODES && numa.has_pages[node] ? node : numa.home;
}

/* Drivers insist on memory of their card's NUMA node, which a container may not get. Here the node
 * becomes a preference. Higher numbers are heaps of external memory. */
__attribute__((used)) void *rn_eal_alloc(size_t bytes, int node, unsigned int flags, size_t align,
                                         size_t bound, bool contiguous) {
  if (!numa.hugepages || node >= RTE_MAX_NUMA_NODES)
    return dpdk_alloc(bytes, node, flags, align, bound, contiguous);
  /* Each pool hints at pages of 1 GiB, and would take a new one beside those that we have. */
  if ((flags & RTE_MEMZONE_SIZE_HINT_ONLY) != 0)
    flags = 0;
  void *mem = dpdk_alloc(bytes, node_with_pages(node), flags, align, bound, contiguous);
  return mem != NULL ? mem : dpdk_alloc(bytes, SOCKET_ID_ANY, flags, align, bound, contiguous);
}

/* EAL makes heaps only for the NUMA nodes of the first RTE_MAX_LCORE cores, which may all be on one
 * socket. So the last of these cores each name one node. rn_eal_alloc makes the wrong answers
 * harmless. */
__attribute__((used)) unsigned int rn_eal_node_of_cpu(unsigned int cpu) {
  const unsigned int node = RTE_MAX_LCORE - 1 - cpu;
  char path[64];
  if (!numa.hugepages || node >= RTE_MAX_NUMA_NODES)
    return dpdk_node_of_cpu(cpu);
  snprintf(path, sizeof(path), "/sys/devices/system/node/node%u/hugepages", node);
  return access(path, F_OK) == 0 ? node : dpdk_node_of_cpu(cpu);
}

/* The NUMA node of the first card, or else the one on which this thread runs. */
static int node_of_unpinned(const struct rn_port_grant *g) {
  const char *pci = g == NULL ? "" : g->member_count > 0 ? g->members[0].pci : g->pci;
  char path[64];
  int node = -1;
  snprintf(path, sizeof(path), "/sys/bus/pci/devices/%.15s/numa_node", pci);
  FILE *f = fopen(path, "re");
  if (f == NULL || fscanf(f, "%9d", &node) != 1 || node < 0 || node >= RTE_MAX_NUMA_NODES)
    node = (int)dpdk_node_of_cpu((unsigned int)sched_getcpu());
  if (f != NULL)
    fclose(f);
  return node;
}

static void find_nodes(const struct rn_eal_config *cfg) {
  const int unpinned = cfg->hugepages ? node_of_unpinned(cfg->grant) : 0;
  numa.lcore_count = cfg->lcore_count;
  numa.hugepages = cfg->hugepages;
  for (uint32_t i = 0; i < cfg->lcore_count; i++) {
    const int32_t cpu = numa.cpus[i] = cfg->cpus[i];
    numa.nodes[i] = cpu >= 0 ? (int)dpdk_node_of_cpu((unsigned int)cpu) : unpinned;
    numa.spread |= numa.cpus[0] >= 0 && numa.nodes[i] != numa.nodes[0];
  }
  numa.home = numa.nodes[0];
}

int rn_eal_node(uint32_t idx) {
  return numa.hugepages ? node_with_pages(numa.nodes[idx < numa.lcore_count ? idx : 0])
                        : SOCKET_ID_ANY;
}

void rn_eal_move_to(uint32_t idx) {
  const int32_t cpu = numa.cpus[idx < numa.lcore_count ? idx : 0];
  cpu_set_t one;
  if (!numa.spread || cpu < 0)
    return;
  CPU_ZERO(&one);
  CPU_SET((size_t)cpu, &one);
  (void)sched_setaffinity(0, sizeof(one), &one);
}

static size_t heap_mb(int node) {
  struct rte_malloc_socket_stats stats;
  return rte_malloc_get_socket_stats(node, &stats) == 0 ? stats.heap_totalsz_bytes / MIB : 0;
}

static size_t all_heaps_mb(void) { return rte_eal_get_physmem_size() / MIB; }

/* The flag is the one that -m sets. Inside the sandbox, a heap could not get a page back. */
static int keep_page(const struct rte_memseg_list *list, const struct rte_memseg *page, void *ctx) {
  (void)list, (void)ctx;
  ((struct rte_memseg *)(uintptr_t)page)->flags |= RTE_MEMSEG_FLAG_DO_NOT_FREE;
  return 0;
}

void rn_eal_keep_pages(void) { (void)rte_memseg_walk(keep_page, NULL); }

/* Makes the heap of a NUMA node grow to wanted_mb, or as far as it can. It asks for one block, for
 * which DPDK finds the smallest page size that suffices. If that fails, it goes page by page. */
static void grow_heap(int node, size_t wanted_mb) {
  void **blocks = NULL; /* each begins with a pointer to the previous block */
  bool at_once = true;
  for (size_t mb; (mb = heap_mb(node)) < wanted_mb;) {
    void **block =
        dpdk_alloc((at_once ? wanted_mb - mb : 2) * MIB - HEAP_BYTES, node, 0, 1, 0, false);
    if (block != NULL) {
      *block = blocks;
      blocks = block;
    } else if (at_once) {
      at_once = false;
    } else {
      break;
    }
  }
  rn_eal_keep_pages();
  while (blocks != NULL) {
    void **before = *blocks;
    rte_free(blocks);
    blocks = before;
  }
}

/* Takes each lcore's part from its own NUMA node, and what is missing there from any other. False:
 * there is too little. */
static bool take_huge_pages(uint32_t memory_mb) {
  size_t wanted_mb[RTE_MAX_NUMA_NODES] = { 0 };
  for (uint32_t i = 0; i < numa.lcore_count; i++)
    wanted_mb[numa.nodes[i]] += rn_config_memory_part_mb(memory_mb, i, numa.lcore_count);
  for (uint32_t i = 0; i < numa.lcore_count; i++) {
    rn_eal_move_to(i); /* a container may forbid the system calls by which DPDK chooses a node */
    grow_heap(numa.nodes[i], wanted_mb[numa.nodes[i]]);
    wanted_mb[numa.nodes[i]] = 0;
  }
  rn_eal_move_to(0);
  for (int node = 0; node < RTE_MAX_NUMA_NODES; node++) {
    if (all_heaps_mb() < memory_mb)
      grow_heap(node, heap_mb(node) + memory_mb - all_heaps_mb());
    numa.has_pages[node] = heap_mb(node) > 0;
    if (numa.has_pages[node] && heap_mb(numa.home) == 0)
      numa.home = node;
  }
  return all_heaps_mb() >= memory_mb;
}

/* ---- the start ---- */

/* DPDK's log stream: writes its lines to our log. */
static ssize_t log_write(void *cookie, const char *buf, size_t len) {
  (void)cookie;
  size_t n = len;
  while (n > 0 && (buf[n - 1] == '\n' || buf[n - 1] == '\r'))
    n--;
  /* On a read-only file system EAL cannot make its runtime directory, which we do not use. */
  static const char harmless[] = "EAL: Error creating '";
  const bool matters = rte_log_cur_msg_loglevel() <= (int)RTE_LOG_ERR &&
                       (n < sizeof(harmless) || memcmp(buf, harmless, sizeof(harmless) - 1) != 0);
  if (n > 0)
    rn_log(matters ? RN_LOG_WARN : RN_LOG_DEBUG, "dpdk: %.*s", (int)n, buf);
  return (ssize_t)len;
}

static void log_to_ours(void) {
  FILE *f = fopencookie(NULL, "w", (cookie_io_functions_t){ .write = log_write });
  if (f == NULL)
    return;
  setvbuf(f, NULL, _IOLBF, 512);
  if (rte_openlog_stream(f) != 0)
    fclose(f);
}

/* rpcnetd has checked the cores at its start, but a cpuset may shrink later. DPDK would report that
 * as an invalid argument, or abort. */
static bool has_cores(const struct rn_eal_config *cfg, char *why, size_t why_bytes) {
  cpu_set_t cpuset;
  char list[128];
  for (uint32_t i = 0; i < cfg->lcore_count; i++) {
    if (cfg->cpus[i] < 0 || !rn_sys_cpuset(&cpuset) || CPU_ISSET((size_t)cfg->cpus[i], &cpuset))
      continue;
    snprintf(why, why_bytes, "core %d of lcores.cores is outside the cpuset of this process, %s",
             cfg->cpus[i], rn_sys_cpuset_text(&cpuset, list, sizeof(list)));
    return false;
  }
  return true;
}

int rn_eal_init(const struct rn_eal_config *cfg, char *why, size_t why_bytes) {
  static struct args a;
  RN_ASSERT(a.argc == 0); /* EAL keeps the texts, and can be initialised once */
  if (!has_cores(cfg, why, why_bytes))
    return RN_ERR_SYS;
  log_to_ours();
  build(&a, cfg);
  find_nodes(cfg);
  if (rte_eal_init(a.argc, a.argv) < 0) {
    snprintf(why, why_bytes, "DPDK cannot start with %u MiB of packet memory: %s%s", cfg->memory_mb,
             rte_strerror(rte_errno),
             cfg->hugepages ? "; rpcnetctl port check says whether huge pages are missing" : "");
    return RN_ERR_SYS;
  }
  if (cfg->hugepages && !take_huge_pages(cfg->memory_mb)) {
    snprintf(why, why_bytes,
             "the kernel grants %zu of %u MiB of huge pages; rpcnetctl port check says why",
             all_heaps_mb(), cfg->memory_mb);
    return RN_ERR_SYS;
  }
  return RN_OK;
}

int rn_eal_run(int (*fn)(void *arg), void *const *args, uint32_t lcore_count) {
  for (uint32_t i = 1; i < lcore_count; i++) {
    if (rte_eal_remote_launch(fn, args[i], i) != 0)
      return RN_ERR_SYS;
  }
  int err = fn(args[0]);
  for (uint32_t i = 1; i < lcore_count; i++) {
    int other = rte_eal_wait_lcore(i);
    err = err == RN_OK ? other : err;
  }
  return err;
}

void rn_eal_fini(void) { rte_eal_cleanup(); }
