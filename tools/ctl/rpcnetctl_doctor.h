/* tools/ctl/rpcnetctl_doctor.h: one measurement, for the commands doctor and report. */
#pragma once
#include "tools/ctl/doctor/doctor.h"
#include "tools/ctl/rpcnetctl.h"

struct rn_ctl_exam {
  uint32_t seconds;
  size_t sample_count, answer_count;
  struct rn_doctor_sample samples[RN_DOCTOR_SAMPLES_MAX];
  struct rn_finding answers[RN_DOCTOR_CHECK_COUNT]; /* as rn_doctor_judge sorts them */
};

/* Whether --seconds and --quick are right. Prints the reason if they are not. */
bool rn_ctl_exam_allows(const struct rn_ctl_args *a);
/* Measures for the time that the command line asks for, and judges. */
void rn_ctl_exam_run(struct rn_ctl_exam *e, const struct rn_ctl_args *a);
/* Frees the samples. The answers stay. */
void rn_ctl_exam_free(struct rn_ctl_exam *e);
/* all: also the figures of checks that are fine or not known. */
void rn_ctl_exam_print(FILE *out, const struct rn_ctl_exam *e, bool all);
