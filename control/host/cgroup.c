/* control/host/cgroup.c */
#include "control/host/cgroup.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define NO_LIMIT (INT64_C(1) << 60)     /* version 1 writes a number near 2^63 */
#define GROUP    "/sys/fs/cgroup/%s%s/" /* of a controller and a group */

/* The path from the process's group up to the top of one hierarchy. */
struct walk {
  const char *controller; /* of version 1; "": version 2 */
  char group[RN_HOST_PATH_BYTES / 2];
  bool ended;
};

/* /proc/self/cgroup has a line NUMBER:CONTROLLER:GROUP for each hierarchy. */
static struct walk own_group(const struct rn_host *h, const char *controller) {
  struct walk w = { .controller = controller };
  char line[RN_HOST_PATH_BYTES], name[32];
  FILE *f = fopen(rn_host_path(h, line, "/proc/self/cgroup"), "re");
  const size_t len = (size_t)snprintf(name, sizeof(name), ":%s:", controller);
  while (f != NULL && fgets(line, sizeof(line), f) != NULL) {
    const char *rest = line + strspn(line, "0123456789");
    if (strncmp(rest, name, len) == 0)
      snprintf(w.group, sizeof(w.group), "%.*s", (int)strcspn(rest + len, "\n"), rest + len);
  }
  if (f != NULL)
    fclose(f);
  return w;
}

static bool is_login_session(const struct rn_host *h) {
  static const char slice[] = "/user.slice/";
  return !h->is_node && (strncmp(own_group(h, "").group, slice, strlen(slice)) == 0 ||
                         strncmp(own_group(h, "name=systemd").group, slice, strlen(slice)) == 0);
}

static struct walk begin(const struct rn_host *h, const char *controller) {
  return is_login_session(h) ? (struct walk){ .controller = controller } : own_group(h, controller);
}

/* Goes on to the parent group. A container may not see the groups between its own and the top. */
static void go_up(struct walk *w) {
  char *slash = strrchr(w->group, '/');
  w->ended = slash == NULL;
  if (slash != NULL)
    *slash = '\0';
}

bool rn_cgroup_cores(const struct rn_host *h, cpu_set_t *out) {
  static const char *const files[][2] = { { "cpuset", "cpuset.effective_cpus" },
                                          { "", "cpuset.cpus.effective" } };
  char path[RN_HOST_PATH_BYTES];
  if (h->is_node && h->ops->cpuset(out) == 0)
    return true;
  for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
    for (struct walk w = begin(h, files[i][0]); !w.ended; go_up(&w)) {
      *out =
          rn_host_list("", rn_host_path(h, path, GROUP "%s", w.controller, w.group, files[i][1]));
      if (CPU_COUNT(out) > 0)
        return true;
    }
  }
  return false;
}

cpu_set_t rn_cgroup_allowed(const struct rn_host *h, const char *key) {
  char path[RN_HOST_PATH_BYTES];
  return is_login_session(h) ? (cpu_set_t){ 0 }
                             : rn_host_list(key, rn_host_path(h, path, "/proc/self/status"));
}

/* Pages count against two limits: when they are reserved (rsvd), and when they are touched. */
struct rn_cgroup_room rn_cgroup_huge_pages(const struct rn_host *h, const char *size) {
  static const struct {
    const char *controller, *limit, *used;
  } files[] = { { "hugetlb", "limit_in_bytes", "usage_in_bytes" },
                { "hugetlb", "rsvd.limit_in_bytes", "rsvd.usage_in_bytes" },
                { "", "max", "current" },
                { "", "rsvd.max", "rsvd.current" } };
  struct rn_cgroup_room room = { .left_mb = NO_LIMIT >> 20 };
  for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
    for (struct walk w = begin(h, files[i].controller); !w.ended; go_up(&w)) {
      const int64_t limit =
          rn_host_number(h, GROUP "hugetlb.%s.%s", w.controller, w.group, size, files[i].limit);
      if (limit < 0)
        continue;
      const int64_t used =
          rn_host_number(h, GROUP "hugetlb.%s.%s", w.controller, w.group, size, files[i].used);
      const int64_t used_mb = used > 0 ? used >> 20 : 0;
      const int64_t left_mb = limit > used ? (limit >> 20) - used_mb : 0;
      if (left_mb < room.left_mb)
        room = (struct rn_cgroup_room){ left_mb, used_mb };
    }
  }
  return room;
}

int64_t rn_cgroup_memory_mb(const struct rn_host *h) {
  static const char *const files[][2] = { { "memory", "memory.limit_in_bytes" },
                                          { "", "memory.max" } };
  int64_t least = NO_LIMIT;
  for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
    for (struct walk w = begin(h, files[i][0]); !w.ended; go_up(&w)) {
      const int64_t bytes = rn_host_number(h, GROUP "%s", w.controller, w.group, files[i][1]);
      if (bytes > 0 && bytes < least)
        least = bytes;
    }
  }
  return least < NO_LIMIT ? least >> 20 : -1;
}

static int64_t lower_quota(int64_t least, int64_t quota_us, int64_t period_us) {
  const int64_t milli = quota_us > 0 && period_us > 0 ? quota_us * 1000 / period_us : least;
  return milli < least ? milli : least;
}

int64_t rn_cgroup_millicores(const struct rn_host *h) {
  static const char *const controllers[] = { "cpu,cpuacct", "cpu" };
  int64_t least = INT64_MAX;
  for (size_t i = 0; i < sizeof(controllers) / sizeof(controllers[0]); i++) {
    for (struct walk w = begin(h, controllers[i]); !w.ended; go_up(&w))
      least = lower_quota(least, rn_host_number(h, GROUP "cpu.cfs_quota_us", w.controller, w.group),
                          rn_host_number(h, GROUP "cpu.cfs_period_us", w.controller, w.group));
  }
  for (struct walk w = begin(h, ""); !w.ended; go_up(&w)) {
    const struct rn_word both = rn_host_read(h, GROUP "cpu.max", "", w.group); /* "max 100000" */
    char *period;
    const int64_t quota_us = strtoll(both.text, &period, 10);
    least = lower_quota(least, quota_us, strtoll(period, NULL, 10));
  }
  return least;
}

bool rn_host_list_has(const char *list, uint32_t core) {
  for (char *end; isdigit((unsigned char)*list); list = end + (*end == ',')) {
    const unsigned long from = strtoul(list, &end, 10);
    const unsigned long to = *end == '-' ? strtoul(end + 1, &end, 10) : from;
    if (core >= from && core <= to)
      return true;
  }
  return false;
}

cpu_set_t rn_host_list(const char *key, const char *path) {
  cpu_set_t set = { 0 };
  FILE *f = fopen(path, "re");
  char *line = NULL;
  size_t cap = 0;
  while (f != NULL && getline(&line, &cap, f) >= 0) {
    if (strncmp(line, key, strlen(key)) != 0)
      continue;
    const char *list = line + strlen(key) + strspn(line + strlen(key), " \t");
    for (uint32_t i = 0; i < CPU_SETSIZE; i++) {
      if (rn_host_list_has(list, i))
        CPU_SET(i, &set);
    }
    break;
  }
  free(line);
  if (f != NULL)
    fclose(f);
  return set;
}
