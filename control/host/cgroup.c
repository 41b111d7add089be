/* control/host/cgroup.c */
#include "control/host/cgroup.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define NO_LIMIT (INT64_C(1) << 60) /* version 1 writes a number near 2^63 */

/* The path from the process's group up to the top of one hierarchy. */
struct walk {
  const char *controller; /* of version 1; "": version 2 */
  char group[RN_HOST_PATH_BYTES / 2];
  bool ended;
};

/* /proc/self/cgroup has a line NUMBER:CONTROLLER:GROUP for each hierarchy. */
static struct walk begin(const struct rn_host *h, const char *controller) {
  struct walk w = { .controller = controller };
  char line[RN_HOST_PATH_BYTES], name[32];
  FILE *f = h->is_node ? fopen(rn_host_path(h, line, "/proc/self/cgroup"), "re") : NULL;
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

/* Reads a file of the present group, and goes on to its parent. A container may not see the groups
 * between its own and the top. */
static struct rn_word step(const struct rn_host *h, struct walk *w, const char *file) {
  const struct rn_word text =
      rn_host_read(h, "/sys/fs/cgroup/%s%s/%s", w->controller, w->group, file);
  char *slash = strrchr(w->group, '/');
  w->ended = slash == NULL;
  if (slash != NULL)
    *slash = '\0';
  return text;
}

struct rn_word rn_cgroup_cores(const struct rn_host *h) {
  struct rn_word cores = { "" };
  for (struct walk w = begin(h, "cpuset"); !w.ended && cores.text[0] == '\0';)
    cores = step(h, &w, "cpuset.effective_cpus");
  for (struct walk w = begin(h, ""); !w.ended && cores.text[0] == '\0';)
    cores = step(h, &w, "cpuset.cpus.effective");
  const bool cut = strlen(cores.text) + 1 == sizeof(cores.text);
  return cut ? (struct rn_word){ "" } : cores;
}

int64_t rn_cgroup_memory_mb(const struct rn_host *h) {
  static const char *const files[][2] = { { "memory", "memory.limit_in_bytes" },
                                          { "", "memory.max" } };
  int64_t least = NO_LIMIT;
  for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
    for (struct walk w = begin(h, files[i][0]); !w.ended;) {
      const int64_t bytes = strtoll(step(h, &w, files[i][1]).text, NULL, 10); /* "max" gives 0 */
      if (bytes > 0 && bytes < least)
        least = bytes;
    }
  }
  return least < NO_LIMIT ? least >> 20 : -1;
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
