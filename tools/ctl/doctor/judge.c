/* tools/ctl/doctor/judge.c */
#include "tools/ctl/doctor/check.h"

#include "sys/clock.h"
#include "util/err.h"

enum needs { HOST = 0, NODE = 1, TIME = 2, HOST_TIME = HOST | TIME, NODE_TIME = NODE | TIME };

static const struct {
  void (*run)(const struct rn_span *s, struct rn_finding *f);
  enum needs needs;
} doctor_checks[RN_DOCTOR_CHECK_COUNT] = {
#define RN_FINDING(name, needs, ...) { rn_doctor_##name, needs },
#include "schema/findings.def"
};

const char *const rn_doctor_names[RN_DOCTOR_CHECK_COUNT] = {
#define RN_FINDING(name, ...) #name,
#include "schema/findings.def"
};

/* Whether all samples have figures of the same data plane. */
static bool is_one_run(const struct rn_span *s) {
  const double pid = yyjson_get_num(rn_span_status(s, "/dataplane/pid"));
  for (const struct rn_doctor_sample *at = s->first; at <= s->last; at++) {
    yyjson_val *dataplane = yyjson_obj_get(rn_doctor_result(at, RN_DOCTOR_STATUS), "dataplane");
    if (at->answers[RN_DOCTOR_STATS] == NULL || !rn_json_is(dataplane, "state", "serving") ||
        rn_json_number(dataplane, "pid") != pid)
      return false;
  }
  return true;
}

/* Why a check with these needs cannot run, or NULL. */
static const char *what_lacks(const struct rn_span *s, enum needs needs) {
  if ((needs & NODE) != 0 && s->last->answers[RN_DOCTOR_STATUS] == NULL)
    return "no node answers";
  if ((needs & TIME) != 0 && s->seconds <= 0)
    return "nothing was measured over time";
  if (needs == NODE_TIME && !is_one_run(s))
    return "the data plane did not run all the time";
  return NULL;
}

size_t rn_doctor_judge(const struct rn_host *h, const struct rn_doctor_sample *samples,
                       size_t count, struct rn_finding out[RN_DOCTOR_CHECK_COUNT]) {
  static const enum rn_verdict order[] = { RN_CHECK_BROKEN, RN_CHECK_SLOW, RN_CHECK_NOTE,
                                           RN_CHECK_UNKNOWN, RN_CHECK_FINE };
  RN_ASSERT(count >= 1 && count <= RN_DOCTOR_SAMPLES_MAX);
  struct rn_finding all[RN_DOCTOR_CHECK_COUNT] = { 0 };
  struct rn_span s = { .host = h, .first = samples, .last = samples + count - 1, .earlier = all };
  s.seconds = (double)(s.last->at_ns - s.first->at_ns) / (double)RN_NS_PER_S;
  size_t sorted = 0, findings = 0;
  for (size_t i = 0; i < RN_DOCTOR_CHECK_COUNT; i++) {
    const char *lack = what_lacks(&s, doctor_checks[i].needs);
    all[i].name = rn_doctor_names[i];
    if (lack != NULL)
      rn_found(&all[i], RN_CHECK_UNKNOWN, "%s", lack);
    else
      doctor_checks[i].run(&s, &all[i]);
  }
  for (size_t rank = 0; rank < sizeof(order) / sizeof(order[0]); rank++) {
    if (order[rank] == RN_CHECK_UNKNOWN)
      findings = sorted;
    for (size_t i = 0; i < RN_DOCTOR_CHECK_COUNT; i++) {
      if (all[i].verdict == order[rank])
        out[sorted++] = all[i];
    }
  }
  return findings;
}
