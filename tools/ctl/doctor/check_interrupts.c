/* tools/ctl/doctor/check_interrupts.c: interrupts of devices on the cores of pinned
 * lcores. Each one stops the lcore for some microseconds. */
#include "tools/ctl/doctor/check.h"

#define NOTE_PER_S  500
#define SLOW_PER_S  10000
#define MOVED_PER_S 50 /* quieter interrupts stay where they are */
#define CORES_MAX   1024u

static uint64_t count_of(const struct rn_doctor_counters *c, uint32_t number) {
  for (int64_t i = 0; i < c->irq_count; i++) {
    if (c->irqs[i].number == number)
      return c->irqs[i].count;
  }
  return 0;
}

/* The cores that are online and have no lcore, as a list of the kernel: "0-1,4". */
static struct rn_word other_cores(const struct rn_span *s, const uint32_t *cores, uint32_t pinned) {
  const struct rn_word online = rn_host_read(s->host, RN_DOCTOR_CPUS "online");
  struct rn_word list = { "" };
  bool is_free[CORES_MAX + 1] = { false };
  size_t len = 0;
  for (uint32_t core = 0; core < CORES_MAX; core++)
    is_free[core] = rn_host_list_has(online.text, core);
  for (uint32_t i = 0; i < pinned; i++)
    is_free[cores[i] < CORES_MAX ? cores[i] : CORES_MAX] = false;
  for (uint32_t from = 0, to; from < CORES_MAX && len < sizeof(list.text) / 4; from = to + 1) {
    for (to = from; is_free[to] && is_free[to + 1];)
      to++;
    if (is_free[from])
      len += (size_t)snprintf(list.text + len, sizeof(list.text) - len, "%s%u", len > 0 ? "," : "",
                              from);
    if (to > from)
      len += (size_t)snprintf(list.text + len, sizeof(list.text) - len, "-%u", to);
  }
  return list;
}

void rn_doctor_interrupts(const struct rn_span *s, struct rn_finding *f) {
  const struct rn_doctor_counters *a = &s->first->counters, *b = &s->last->counters;
  uint32_t cores[RN_CONFIG_LCORES_MAX], loud[RN_DOCTOR_IRQS_MAX], loud_count = 0;
  const uint32_t pinned = rn_doctor_cores(s->last, cores);
  double per_s = 0;
  if (pinned == 0) {
    rn_found(f, RN_CHECK_FINE, "the lcores are not pinned");
    return;
  }
  if (a->irq_count < 0 || b->irq_count < 0) {
    rn_found(f, RN_CHECK_UNKNOWN, "/proc/interrupts cannot be read");
    return;
  }
  for (const struct rn_doctor_irq *irq = b->irqs; irq < b->irqs + b->irq_count; irq++) {
    const double rate = ((double)irq->count - (double)count_of(a, irq->number)) / s->seconds;
    per_s += rate > 0 ? rate / pinned : 0;
    if (rate > MOVED_PER_S)
      loud[loud_count++] = irq->number;
  }
  rn_found(f,
           per_s > SLOW_PER_S   ? RN_CHECK_SLOW
           : per_s > NOTE_PER_S ? RN_CHECK_NOTE
                                : RN_CHECK_FINE,
           "devices interrupt an lcore %.0f times a second", per_s);
  if (f->verdict == RN_CHECK_FINE)
    return;
  const struct rn_word others = other_cores(s, cores, pinned);
  if (others.text[0] == '\0' || loud_count == 0) {
    rn_wanted(f, "a core without an lcore for the interrupts");
    return;
  }
  rn_wanted(f, "interrupts on the cores %s; keep irqbalance away with IRQBALANCE_BANNED_CPULIST",
            others.text);
  rn_doctor_setting(f, others.text, "/proc/irq/%s/smp_affinity_list",
                    rn_doctor_braces(loud, loud_count).text);
}
