/* tools/port_test/report.c */
#include "tools/port_test/report.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <yyjson.h>

#include "util/err.h"

static const char *const outcome_words[] = { [RN_PASSED] = "passed",
                                             [RN_FAILED] = "failed",
                                             [RN_NOT_TRIED] = "not tried",
                                             [RN_NOT_NEEDED] = "not needed" };

void rn_result_set(struct rn_result *r, enum rn_outcome outcome, const char *found, ...) {
  va_list ap;
  va_start(ap, found);
  vsnprintf(r->found, sizeof(r->found), found, ap);
  va_end(ap);
  r->outcome = outcome;
}

void rn_result_more(struct rn_result *r, const char *more, ...) {
  const size_t len = strlen(r->found);
  va_list ap;
  va_start(ap, more);
  vsnprintf(r->found + len, sizeof(r->found) - len, more, ap);
  va_end(ap);
}

void rn_result_wanted(struct rn_result *r, const char *wanted, ...) {
  va_list ap;
  va_start(ap, wanted);
  vsnprintf(r->wanted, sizeof(r->wanted), wanted, ap);
  va_end(ap);
}

void rn_report_add(struct rn_report *report, const struct rn_result *r) {
  RN_ASSERT(report->count < RN_REPORT_RESULTS_MAX);
  report->results[report->count++] = *r;
  if (report->json)
    return;
  printf("%-11s%-12s%s\n", r->name, outcome_words[r->outcome], r->found);
  if (r->wanted[0] != '\0')
    printf("%-23swanted: %s\n", "", r->wanted);
  fflush(stdout);
}

enum rn_outcome rn_report_outcome(const struct rn_report *report, const char *name) {
  for (const struct rn_result *r = report->results; r < report->results + report->count; r++) {
    if (strcmp(r->name, name) == 0)
      return r->outcome;
  }
  return RN_NOT_TRIED;
}

static bool print_report_json(const struct rn_report *report, enum rn_outcome whole) {
  yyjson_mut_doc *doc = yyjson_mut_doc_new(NULL);
  yyjson_mut_val *root = yyjson_mut_obj(doc);
  yyjson_mut_obj_add_str(doc, root, "verdict", outcome_words[whole]);
  yyjson_mut_val *list = yyjson_mut_obj_add_arr(doc, root, "tests");
  for (const struct rn_result *r = report->results; r < report->results + report->count; r++) {
    yyjson_mut_val *o = yyjson_mut_arr_add_obj(doc, list);
    yyjson_mut_obj_add_str(doc, o, "name", r->name);
    yyjson_mut_obj_add_str(doc, o, "verdict", outcome_words[r->outcome]);
    yyjson_mut_obj_add_str(doc, o, "found", r->found);
    yyjson_mut_obj_add_str(doc, o, "wanted", r->wanted);
  }
  const bool written =
      yyjson_mut_val_write_fp(stdout, root,
                              YYJSON_WRITE_PRETTY_TWO_SPACES | YYJSON_WRITE_NEWLINE_AT_END |
                                  YYJSON_WRITE_ALLOW_INVALID_UNICODE | YYJSON_WRITE_ESCAPE_UNICODE,
                              NULL, NULL);
  yyjson_mut_doc_free(doc);
  return written;
}

int rn_report_end(const struct rn_report *report) {
  size_t counts[RN_NOT_NEEDED + 1] = { 0 };
  for (size_t i = 0; i < report->count; i++)
    counts[report->results[i].outcome]++;
  const enum rn_outcome whole = counts[RN_FAILED] > 0      ? RN_FAILED
                                : counts[RN_NOT_TRIED] > 0 ? RN_NOT_TRIED
                                                           : RN_PASSED;
  const bool written = report->json
                           ? print_report_json(report, whole)
                           : printf("%zu passed, %zu failed, %zu not tried\n", counts[RN_PASSED],
                                    counts[RN_FAILED], counts[RN_NOT_TRIED]) > 0;
  if (!written || fflush(stdout) != 0 || whole == RN_FAILED)
    return EXIT_FAILURE;
  return whole == RN_NOT_TRIED ? RN_EXIT_NOT_TRIED : EXIT_SUCCESS;
}
