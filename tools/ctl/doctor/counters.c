/* tools/ctl/doctor/counters.c: reads the kernel's tables in /proc. */
#include "tools/ctl/doctor/check.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define BLANKS " \t\n"

/* A table that is being read. */
struct table {
  struct rn_doctor_counters *out;
  uint32_t cores[RN_CONFIG_LCORES_MAX], core_count;
  char *head;         /* a copy of the line with the names of the columns; NULL before it */
  char cpu_stat[240]; /* the file of the data plane's control group */
};

/* The lcore that is pinned to this core; t->core_count if there is none. */
static uint32_t lcore_on(const struct table *t, uint32_t core) {
  uint32_t idx = 0;
  while (idx < t->core_count && t->cores[idx] != core)
    idx++;
  return idx;
}

/* A counter is -1 until its first value is added. */
static void add_to(int64_t *counter, uint64_t value) {
  *counter = (int64_t)(((*counter > 0 ? (uint64_t)*counter : 0) + value) & INT64_MAX);
}

/* Returns the word at *at, which ends at a blank, and moves *at behind it. NULL: there is none. */
static const char *next_word(const char **at) {
  const char *word = *at + strspn(*at, BLANKS);
  *at = word + strcspn(word, BLANKS);
  return *word != '\0' ? word : NULL;
}

static void softnet_line(struct table *t, const char *line) {
  uint64_t dropped;
  if (sscanf(line, "%*x %" SCNx64, &dropped) == 1)
    add_to(&t->out->backlog_drops, dropped);
}

/* Two lines begin with "Udp: ". The first one has names, the second one numbers. */
static void snmp_line(struct table *t, const char *line) {
  if (strncmp(line, "Udp: ", 5) != 0)
    return;
  if (t->head == NULL) {
    t->head = strdup(line);
    return;
  }
  const char *names = t->head, *name, *value;
  while ((name = next_word(&names)) != NULL && (value = next_word(&line)) != NULL) {
    if (strncmp(name, "RcvbufErrors", 12) == 0)
      add_to(&t->out->udp_receive_drops, strtoull(value, NULL, 10));
    if (strncmp(name, "SndbufErrors", 12) == 0)
      add_to(&t->out->udp_send_drops, strtoull(value, NULL, 10));
  }
}

static void snmp6_line(struct table *t, const char *line) {
  uint64_t count;
  if (sscanf(line, "Udp6RcvbufErrors %" SCNu64, &count) == 1)
    add_to(&t->out->udp_receive_drops, count);
  if (sscanf(line, "Udp6SndbufErrors %" SCNu64, &count) == 1)
    add_to(&t->out->udp_send_drops, count);
}

/* "cpu3 user nice system idle iowait irq softirq steal ..." */
static void stat_line(struct table *t, const char *line) {
  enum { USER, NICE, SYSTEM, IDLE, IOWAIT, IRQ, SOFTIRQ, STEAL, COLUMNS };
  uint64_t column[COLUMNS] = { 0 }, ticks = 0;
  uint32_t core;
  const char *value;
  if (strncmp(line, "cpu ", 4) == 0 || sscanf(line, "cpu%u", &core) != 1)
    return;
  next_word(&line);
  for (size_t i = 0; i < COLUMNS && (value = next_word(&line)) != NULL; i++) {
    column[i] = strtoull(value, NULL, 10);
    ticks += column[i];
  }
  const uint32_t idx = lcore_on(t, core);
  if (idx < t->core_count)
    t->out->cores[idx] = (struct rn_doctor_core){ ticks, column[USER] + column[SYSTEM] };
  if (idx < t->core_count || t->core_count == 0) {
    add_to(&t->out->ticks, ticks);
    add_to(&t->out->stolen_ticks, column[STEAL]);
  }
}

/* The head names the cores that are online: "CPU0 CPU2". Only interrupts of devices have numbers,
 * and only those can be moved. */
static void interrupts_line(struct table *t, const char *line) {
  struct rn_doctor_irq irq = { 0 };
  if (t->head == NULL) {
    t->head = strdup(line);
    t->out->irq_count = 0;
    return;
  }
  if (sscanf(line, "%u:", &irq.number) != 1)
    return;
  next_word(&line);
  const char *names = t->head, *name, *value;
  while ((name = next_word(&names)) != NULL && (value = next_word(&line)) != NULL) {
    uint32_t core;
    if (sscanf(name, "CPU%u", &core) == 1 && lcore_on(t, core) < t->core_count)
      irq.count += strtoull(value, NULL, 10);
  }
  if (irq.count > 0 && t->out->irq_count < RN_DOCTOR_IRQS_MAX)
    t->out->irqs[t->out->irq_count++] = irq;
}

static void read_table(const struct rn_host *h, struct table *t, const char *path,
                       void (*each)(struct table *t, const char *line)) {
  FILE *file = rn_doctor_open(h, path);
  char *line = NULL;
  size_t cap = 0;
  if (file == NULL)
    return;
  while (getline(&line, &cap, file) >= 0)
    each(t, line);
  free(line);
  free(t->head);
  t->head = NULL;
  fclose(file);
}

static void cpu_stat_line(struct table *t, const char *line) {
  uint64_t count;
  if (sscanf(line, "nr_periods %" SCNu64, &count) == 1)
    add_to(&t->out->quota_periods, count);
  if (sscanf(line, "nr_throttled %" SCNu64, &count) == 1)
    add_to(&t->out->quota_stops, count);
}

/* "0::/PATH" with version 2 of control groups; "4:cpu,cpuacct:/PATH" with version 1. */
static void cgroup_line(struct table *t, const char *line) {
  char group[200];
  const char *names = strchr(line, ':'), *path = names != NULL ? strchr(names + 1, ':') : NULL;
  if (path == NULL || sscanf(path, ":%199s", group) != 1)
    return;
  if (strncmp(names, ":cpu:", 5) == 0 || strncmp(names, ":cpu,", 5) == 0)
    snprintf(t->cpu_stat, sizeof(t->cpu_stat), "/sys/fs/cgroup/cpu%s/cpu.stat", group);
  else if (path == names + 1 && t->cpu_stat[0] == '\0')
    snprintf(t->cpu_stat, sizeof(t->cpu_stat), "/sys/fs/cgroup%s/cpu.stat", group);
}

static void read_quota(const struct rn_doctor_sample *s, const struct rn_host *h, struct table *t) {
  char path[64];
  yyjson_val *pid = yyjson_ptr_get(rn_doctor_result(s, RN_DOCTOR_STATUS), "/dataplane/pid");
  snprintf(path, sizeof(path), "/proc/%" PRIu64 "/cgroup", yyjson_get_uint(pid));
  read_table(h, t, path, cgroup_line);
  if (t->cpu_stat[0] == '\0')
    return;
  read_table(h, t, t->cpu_stat, cpu_stat_line);
  if (t->out->quota_periods < 0) /* with version 1, a container sees its own group as the root */
    read_table(h, t, "/sys/fs/cgroup/cpu/cpu.stat", cpu_stat_line);
}

void rn_doctor_read_counters(struct rn_doctor_sample *s, const struct rn_host *h) {
  struct table t = { .out = &s->counters };
  t.core_count = rn_doctor_cores(s, t.cores);
  s->counters = (struct rn_doctor_counters){ .backlog_drops = -1,
                                             .udp_receive_drops = -1,
                                             .udp_send_drops = -1,
                                             .ticks = -1,
                                             .stolen_ticks = -1,
                                             .quota_periods = -1,
                                             .quota_stops = -1,
                                             .irq_count = -1 };
  read_table(h, &t, "/proc/net/softnet_stat", softnet_line);
  read_table(h, &t, "/proc/net/snmp", snmp_line);
  read_table(h, &t, "/proc/net/snmp6", snmp6_line);
  read_table(h, &t, "/proc/stat", stat_line);
  read_quota(s, h, &t);
  if (t.core_count > 0) /* slow to read on a large machine */
    read_table(h, &t, "/proc/interrupts", interrupts_line);
}
