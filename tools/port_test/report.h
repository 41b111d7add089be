/* tools/port_test/report.h: the results of the port test, as text or JSON. */
#pragma once
#include <stdbool.h>
#include <stddef.h>

#define RN_REPORT_RESULTS_MAX 12u

#define RN_EXIT_USAGE     2
#define RN_EXIT_NOT_TRIED 3

enum rn_outcome {
  RN_PASSED,
  RN_FAILED,
  RN_NOT_TRIED,  /* the node needs it, but it could not be tried */
  RN_NOT_NEEDED, /* with this configuration */
};

struct rn_result {
  const char *name;
  enum rn_outcome outcome;
  char found[512];
  char wanted[320]; /* what avoids the failure, or allows the test; may be empty */
};

struct rn_report {
  bool json;
  size_t count;
  struct rn_result results[RN_REPORT_RESULTS_MAX];
};

__attribute__((format(printf, 3, 4))) void
rn_result_set(struct rn_result *r, enum rn_outcome outcome, const char *found, ...);
/* Appends to the text of rn_result_set. */
__attribute__((format(printf, 2, 3))) void rn_result_more(struct rn_result *r, const char *more,
                                                          ...);
__attribute__((format(printf, 2, 3))) void rn_result_wanted(struct rn_result *r, const char *wanted,
                                                            ...);

/* Keeps a result. As text it is printed at once. */
void rn_report_add(struct rn_report *report, const struct rn_result *r);
/* The outcome of an earlier test; RN_NOT_TRIED if it has none. */
enum rn_outcome rn_report_outcome(const struct rn_report *report, const char *name);
/* Prints the last line, or all of the JSON. Returns the exit status. */
int rn_report_end(const struct rn_report *report);
