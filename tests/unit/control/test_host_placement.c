/* tests/unit/control/test_host_placement.c: cores and huge pages on a made-up server. It has two
 * sockets of 4 cores with 2 threads each: 0-3 and 8-11 on NUMA node 0, 4-7 and 12-15 on node 1. The
 * card is on node 1. */
#include "rn_cases.h"

#include "config/table.h"
#include "control/host/cores.h"
#include "machine.h"
#include "util/err.h"

#define NODE            RN_HOST_NODE
#define POD             "/sys/fs/cgroup/pods/a/"
#define ISOLATED(list)  RN_HOST_CPUS "isolated=" list "|"
#define CPUSET(list)    "/cpuset=" list "|" POD "cpuset.cpus.effective=" list "|" AFFINITY(list)
#define AFFINITY(list)  "/proc/self/status=Cpus_allowed_list:\t" list "|"
#define MEMS(list)      "/proc/self/status=Mems_allowed_list:\t" list "|"
#define LIMIT(size, to) POD "hugetlb." size ".max=" to "|"
#define NO_CARD         DEV "numa_node=-1|"
#define V1              "/proc/self/cgroup=5:hugetlb:/pods/a\n0::/|/sys/fs/cgroup/hugetlb/pods/"
#define GIB             "1073741824"

#define SET(...)                                                                                   \
  do {                                                                                             \
    char change[1024];                                                                             \
    (void)snprintf(change, sizeof(change), __VA_ARGS__);                                           \
    machine_set(change);                                                                           \
  } while (0)

static void set_pages(int kb, const int on[2]) {
  for (int i = 0; i < 2; i++) {
    const char *what = i == 0 ? "nr" : "free";
    SET("/sys/kernel/mm/hugepages/hugepages-%dkB/%s_hugepages=%d", kb, what, on[0] + on[1]);
    for (int node = 0; node < 2; node++)
      SET(NODE "%d/hugepages/hugepages-%dkB/%s_hugepages=%d", node, kb, what, on[node]);
  }
}

static void begin(uint32_t lcores, const char *changes) {
  machine_begin("nic:" CARD);
  machine_set(NODE "0/cpulist=0-3,8-11|" NODE "1/cpulist=4-7,12-15|" DEV "numa_node=1|" RN_HOST_CPUS
                   "online=0-15|/sys/devices/system/node/has_memory=0-1|"
                   "/sys/fs/cgroup/cpuset.cpus.effective=0-15|" CPUSET("0-15"));
  for (int i = 0; i < 16; i++) {
    SET(NODE "%d/cpu%d=|" RN_HOST_CPUS "cpu%d/topology/core_id=0", i % 8 / 4, i, i);
    SET(RN_HOST_CPUS "cpu%d/topology/thread_siblings_list=%d,%d", i, i % 8, i % 8 + 8);
  }
  machine_set(changes);
  m.cfg.lcores.count = lcores;
  m.cfg.lcores.cores_count = 1;
  m.cfg.lcores.cores[0] = RN_CONFIG_CORES_AUTO;
}

static void finds(const char *check, const char *verdict, const char *wanted) {
  struct rn_finding all[RN_CHECK_COUNT];
  char text[1024] = "";
  const size_t count = rn_host_check(&m.host, all);
  for (const struct rn_finding *f = all; f < all + count; f++) {
    if (strcmp(f->name, check) == 0)
      (void)snprintf(text, sizeof(text), "%s: %s | %s | %s", rn_verdict_word(f->verdict), f->found,
                     f->wanted, f->command);
  }
  if (strstr(text, verdict) != text || strstr(text, wanted) == NULL)
    fail_msg("wanted %s, \"%s\"; found %s", verdict, wanted, text);
}

/* The node and `port check` beside it must agree. */
static void both_find(const char *check, const char *verdict, const char *wanted) {
  for (int is_node = 0; is_node < 2; is_node++) {
    m.host.is_node = is_node;
    finds(check, verdict, wanted);
  }
}

TEST(auto_takes_the_best_cores) {
  static const struct {
    uint32_t lcores;
    const char *machine, *verdict, *text;
  } rows[] = {
    { 4, "", "fine", "takes cores 4-7 of" },
    { 5, "", "fine", "takes cores 4-7,12 of" },
    { 9, "", "fine", "takes cores 1,4-7,12-15 of" },
    { 3, NO_CARD, "fine", "takes cores 1-3 of" },
    { 4, NO_CARD, "fine", "takes cores 1-3,8 of" },
    { 2, NO_CARD CPUSET("3-6"), "fine", "takes cores 4-5 of" },
    { 2, CPUSET("2-3,10-11"), "fine", "takes cores 3,10 of" },
    { 1, AFFINITY("2-3"), "fine", "takes core 3 of the cores 2-3" },
    { 2, ISOLATED("2-3,6-7") AFFINITY("0-1,4-5"), "fine", "takes cores 6-7 of" },
    { 2, NO_CARD ISOLATED("6-7") AFFINITY("0-5"), "fine", "takes cores 6-7 of" },
    { 2, RN_HOST_CPUS "nohz_full=6-7|" AFFINITY("0"), "fine", "takes cores 6-7 of" },
    { 1, ISOLATED("4-7") AFFINITY("0,6"), "fine", "takes core 6 of the cores 0,6" },
    { 1, ISOLATED("6-7") CPUSET("0-1"), "fine", "takes core 1 of the cores 0-1" },
    { 1, ISOLATED("1") AFFINITY("4"), "fine", "takes core 1 of" },
    { 1, NODE "1/cpulist=512-1023|" CPUSET("0-1,1023"), "fine", "takes core 1023 of" },
    { 2, CPUSET("4-5"), "slow", "leaves no core for other processes | 3 cores" },
    { 3, CPUSET("4-5"), "broken", "have only cores 4-5 | 4 cores" },
  };
  for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
    begin(rows[i].lcores, rows[i].machine);
    both_find("cores", rows[i].verdict, rows[i].text);
    machine_end();
  }
}

TEST(a_long_list_of_alternating_cores_is_read_to_its_end) {
  char odd[900] = "1";
  begin(1, CPUSET("0,2,255"));
  for (int core = 3; core < 256; core += 2)
    (void)snprintf(odd + strlen(odd), sizeof(odd) - strlen(odd), ",%d", core);
  SET(NODE "1/cpulist=%s", odd);
  both_find("cores", "fine", "takes core 255 of");
  machine_end();
}

TEST(lcores_that_are_not_pinned_are_told_of_isolated_cores) {
  begin(2, ISOLATED("4-7") AFFINITY("0-3"));
  m.cfg.lcores.cores_count = 0;
  both_find("cores", "fine", "");
  m.cfg.lcores.idle = RN_CONFIG_IDLE_SPIN;
  both_find("cores", "note", "do not get the isolated cores 4-7 | lcores.cores: auto");
  machine_set(CPUSET("4-6"));
  both_find("cores", "slow", "stay on one of the isolated cores 4-6");
  machine_end();
}

TEST(only_lcores_that_spin_need_a_whole_core_of_the_quota) {
#define CFS "/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_"
  begin(2, POD "cpu.max=150000 100000");
  both_find("cores", "fine", "");
  m.cfg.lcores.idle = RN_CONFIG_IDLE_SPIN;
  both_find("cores", "slow", "CPU limit of 1.5 | 3 cores");
  machine_set(POD "cpu.max=300000 100000|/sys/fs/cgroup/cpu.max=max 100000");
  machine_set(CFS "quota_us=-1|" CFS "period_us=100000");
  both_find("cores", "fine", "");
  machine_set(CFS "quota_us=20000");
  m.cfg.lcores.cores_count = 0;
  both_find("cores", "slow", "CPU limit of 0.2 |");
  machine_end();
}

TEST(a_pod_on_the_other_socket_is_slow) {
  begin(1, "");
  both_find("numa", "fine", "");
  machine_set(CPUSET("0-1"));
  both_find("numa", "slow", "core 1 is not on NUMA node 1, where the card is | a cpuset");
  machine_end();
}

TEST(the_limits_of_a_login_session_are_not_those_of_the_node) {
  begin(2, "/proc/self/cgroup=0::/user.slice/a|/sys/fs/cgroup/user.slice/hugetlb.2MB.max=0|"
           "/sys/fs/cgroup/user.slice/cpuset.cpus.effective=0|" CPUSET("0"));
  set_pages(2048, (int[]){ 0, 44 });
  finds("cores", "broken", "");
  finds("hugepages", "broken", "");
  m.host.is_node = false;
  finds("cores", "fine", "takes cores 4-5 of");
  finds("hugepages", "fine", "");
  machine_end();
}

TEST(missing_huge_pages_are_named_with_their_cause) {
  static const struct {
    int small[2], large[2]; /* pages on each NUMA node */
    const char *machine, *verdict, *text;
  } rows[] = {
    { { 0, 38 }, { 0 }, MEMS("1"), "fine", "76 MiB are free" },
    { { 38, 0 }, { 0 }, CPUSET("0-1"), "fine", "" },
    { { 19, 19 }, { 0 }, "", "slow", "where an lcore is | 76 MiB there | echo 38 > " NODE "1/" },
    { { 99, 37 }, { 0 }, MEMS("1"), "broken", "74 MiB of huge pages are free on NUMA node 1, to" },
    { { 38, 38 }, { 0 }, MEMS("0"), "slow", "node 1, but its memory is on NUMA node 0" },
    { { 0, 38 }, { 0 }, MEMS("0"), "broken", "echo 38 > " NODE "0/" },
    { { 99, 99 }, { 1, 1 }, LIMIT("2MB", "0") LIMIT("1GB", GIB), "fine", "1024 MiB are free" },
    { { 99, 99 },
      { 1, 0 },
      LIMIT("2MB", "0") MEMS("1"),
      "broken",
      "too few are free on NUMA node 1" },
    { { 0 }, { 1, 1 }, LIMIT("1GB", "0"), "broken", "may not use those of 1 GiB" },
    { { 0 }, { 1, 1 }, LIMIT("2MB", "0") LIMIT("1GB", "0"), "broken", "a higher hugepages-1Gi" },
    { { 0, 99 }, { 0 }, LIMIT("2MB", "79691776"), "fine", "" },
    { { 0, 99 }, { 0 }, LIMIT("2MB.rsvd", "0"), "broken", "may use 0 MiB in pages of 2 MiB" },
    { { 0, 99 },
      { 0 },
      LIMIT("2MB", "79691776") POD "hugetlb.2MB.current=2097152",
      "broken",
      "2Mi: 78Mi" },
    { { 0, 99 }, { 0 }, V1 "hugetlb.2MB.limit_in_bytes=4194304", "broken", "may use 4 MiB" },
    { { 0, 99 }, { 0 }, V1 "a/hugetlb.2MB.limit_in_bytes=9223372036854771712", "fine", "" },
  };
  for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
    begin(1, rows[i].machine);
    set_pages(2048, rows[i].small);
    set_pages(1048576, rows[i].large);
    both_find("hugepages", rows[i].verdict, rows[i].text);
    machine_end();
  }
}

TEST(a_large_page_is_locked_whole) {
  begin(1,
        "/proc/self/status=CapEff:\t0\nCapBnd:\t0|/proc/self/limits=Max locked memory 134217728");
  set_pages(2048, (int[]){ 0, 38 });
  set_pages(1048576, (int[]){ 0, 1 });
  both_find("memlock", "fine", "76 MiB");
  machine_set(LIMIT("2MB", "0"));
  both_find("memlock", "broken", "| 1024 MiB");
  machine_end();
}

TEST(init_reserves_pages_on_each_node_that_has_an_lcore) {
#define SMALL "/hugepages/hugepages-2048kB/nr_hugepages\n"
  begin(2, CPUSET("0-1,4"));
  set_pages(2048, (int[]){ 3, 5 });
  assert_int_equal(rn_host_init(&m.host, false), RN_OK);
  assert_int_equal(rn_host_fini(&m.host), RN_OK);
  assert_string_equal(m.steps, "echo 22 > " NODE "1" SMALL "echo 22 > " NODE "0" SMALL
                               "echo 3 > " NODE "0" SMALL "echo 5 > " NODE "1" SMALL);
  machine_end();
}
