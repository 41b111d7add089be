/* tools/ctl/doctor/sample.c */
#include "tools/ctl/doctor/doctor.h"

#include <errno.h>
#include <time.h>
#include <unistd.h>

#include "sys/clock.h"
#include "tools/ctl/doctor/check.h"
#include "tools/ctl/rpcnetctl.h"

#define CLOCK_ROUNDS   5
#define CLOCK_READINGS 200

static const char *const sample_requests[RN_DOCTOR_ANSWER_COUNT] = {
  [RN_DOCTOR_STATUS] = "{\"request\": \"status\"}",
  [RN_DOCTOR_STATS] = "{\"request\": \"stats\"}",
  [RN_DOCTOR_CONFIG] = "{\"request\": \"config\"}",
  [RN_DOCTOR_ROUTES] = "{\"request\": \"workers\"}",
  [RN_DOCTOR_APPS] = "{\"request\": \"apps\"}",
  [RN_DOCTOR_FILE] = "{\"request\": \"reload\", \"look\": true}",
  [RN_DOCTOR_TRACES] = "{\"request\": \"trace\", \"count\": 256}",
  [RN_DOCTOR_CONNECTIONS] = "{\"request\": \"connections\"}",
};

/* The best of some rounds: this process may lose its core during one. */
static double time_the_clock(void) {
  uint64_t best_ns = UINT64_MAX;
  for (int round = 0; round < CLOCK_ROUNDS; round++) {
    const uint64_t start_ns = rn_sys_now_ns();
    uint64_t now_ns = start_ns;
    for (int i = 0; i < CLOCK_READINGS; i++)
      now_ns = rn_sys_now_ns();
    if (now_ns - start_ns < best_ns)
      best_ns = now_ns - start_ns;
  }
  return (double)best_ns / CLOCK_READINGS;
}

/* A node counts each request that it refuses, so only a director is asked for routes. */
static bool is_worth_asking(const struct rn_doctor_sample *s, enum rn_doctor_answer answer) {
  yyjson_val *status = rn_doctor_result(s, RN_DOCTOR_STATUS);
  if (answer == RN_DOCTOR_ROUTES)
    return yyjson_obj_get(status, "workers") != NULL;
  if (answer == RN_DOCTOR_APPS)
    return rn_doctor_metric(s, "apps.abandoned") > 0;
  return answer == RN_DOCTOR_STATUS || status != NULL;
}

void rn_doctor_sample_take(struct rn_doctor_sample *s, const struct rn_host *h,
                           const char *socket_path, bool thorough) {
  const enum rn_doctor_answer end = thorough ? RN_DOCTOR_ANSWER_COUNT : RN_DOCTOR_FILE;
  *s = (struct rn_doctor_sample){ .at_ns = rn_sys_now_ns(), .unix_s = time(NULL) };
  for (enum rn_doctor_answer i = 0; i < end; i++) {
    char *why = i == RN_DOCTOR_STATUS ? s->no_status : i == RN_DOCTOR_FILE ? s->no_file : NULL;
    if (is_worth_asking(s, i))
      s->answers[i] = rn_ctl_try(socket_path, sample_requests[i], why, sizeof(s->no_status));
    if (i == RN_DOCTOR_STATUS) /* as close to at_ns as can be */
      rn_doctor_read_counters(s, h);
  }
  s->is_denied =
      s->answers[RN_DOCTOR_STATUS] == NULL && access(socket_path, W_OK) != 0 && errno == EACCES;
  s->clock_ns = time_the_clock();
}
