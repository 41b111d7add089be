/* tools/ctl/doctor/check_clock.c: the time that reading the clock takes. It is timed,
 * because the name of a clock source does not tell. */
#include "tools/ctl/doctor/check.h"

#include <string.h>

#define SOURCES "/sys/devices/system/clocksource/clocksource0/"
#define SLOW_NS 100

void rn_doctor_clock(const struct rn_span *s, struct rn_finding *f) {
  const struct rn_word source = rn_host_read(s->host, SOURCES "current_clocksource");
  double best_ns = s->last->clock_ns;
  for (const struct rn_doctor_sample *at = s->first; at < s->last; at++)
    best_ns = at->clock_ns < best_ns ? at->clock_ns : best_ns;
  /* With the best source there is nothing to do: a busy hyperthread can cause such a time. */
  const bool is_slow = best_ns > SLOW_NS && strcmp(source.text, "tsc") != 0;
  rn_found(f, is_slow ? RN_CHECK_NOTE : RN_CHECK_FINE, "reading the clock takes %.0f ns (%s)",
           best_ns, source.text[0] != '\0' ? source.text : "source not visible");
  if (!is_slow)
    return;
  rn_wanted(f, "the clock source tsc, unless the kernel has found it unstable");
  if (strstr(rn_host_read(s->host, SOURCES "available_clocksource").text, "tsc") != NULL)
    rn_command(f, "echo tsc > " SOURCES "current_clocksource");
  else
    rn_command(f, "dmesg | grep -i -e tsc -e clocksource");
}
