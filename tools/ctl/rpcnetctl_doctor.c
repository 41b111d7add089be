/* tools/ctl/rpcnetctl_doctor.c: the command doctor. tools/ctl/doctor has the checks. */
#include "tools/ctl/rpcnetctl_doctor.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "control/config/config.h"
#include "sys/clock.h"
#include "tools/ctl/rpcnetctl_local.h"
#include "util/err.h"
#include "util/text.h"

#define SECONDS_DEFAULT 10u
#define SECONDS_MAX     3600u
#define COLUMNS         100
#define INDENT          24

enum { EXIT_FINE, EXIT_SLOW, EXIT_BROKEN, EXIT_NOT_KNOWN = RN_CTL_EXIT_NOT_KNOWN };

/* ---- measuring ---- */

static void sleep_until(uint64_t at_ns) {
  for (uint64_t now_ns; (now_ns = rn_sys_now_ns()) < at_ns;) {
    const struct timespec rest = { .tv_sec = (time_t)((at_ns - now_ns) / RN_NS_PER_S),
                                   .tv_nsec = (long)((at_ns - now_ns) % RN_NS_PER_S) };
    nanosleep(&rest, NULL);
  }
}

/* For the check "port". NULL if the file cannot be read, or is wrong. */
static const struct rn_config *load_config(const struct rn_ctl_args *a,
                                           const struct rn_doctor_sample *s) {
  static struct rn_config cfg;
  const char *path = yyjson_get_str(yyjson_obj_get(rn_doctor_result(s, RN_DOCTOR_CONFIG), "path"));
  struct rn_config_errors *errs = rn_config_errors_new();
  if (a->config != NULL || path == NULL)
    path = a->config != NULL ? a->config : RN_CTL_CONFIG;
  const bool ok = errs != NULL && rn_config_load_file(path, &cfg, errs) == RN_OK;
  rn_config_errors_free(errs);
  return ok ? &cfg : NULL;
}

bool rn_ctl_exam_allows(const struct rn_ctl_args *a) {
  const bool has_seconds = a->seconds != UINT32_MAX;
  const bool in_range = !has_seconds || (a->seconds >= 1 && a->seconds <= SECONDS_MAX);
  if (!in_range)
    fprintf(stderr, "rpcnetctl: --seconds must be from 1 to %u\n", SECONDS_MAX);
  else if (has_seconds && a->quick)
    fprintf(stderr, "rpcnetctl: give --quick or --seconds, not both\n");
  return in_range && !(has_seconds && a->quick);
}

void rn_ctl_exam_run(struct rn_ctl_exam *e, const struct rn_ctl_args *a) {
  struct rn_host h = { .root = "", .ops = &rn_host_linux };
  rn_doctor_sample_take(&e->samples[0], &h, a->socket, false);
  const bool is_short = a->quick || e->samples[0].answers[RN_DOCTOR_STATUS] == NULL;
  e->seconds = a->seconds != UINT32_MAX ? a->seconds : is_short ? 1 : SECONDS_DEFAULT;
  e->sample_count = e->seconds < RN_DOCTOR_SAMPLES_MAX ? e->seconds + 1 : RN_DOCTOR_SAMPLES_MAX;
  const uint64_t step_ns = e->seconds * RN_NS_PER_S / (e->sample_count - 1);
  for (size_t i = 1; i < e->sample_count; i++) {
    sleep_until(e->samples[i - 1].at_ns + step_ns);
    rn_doctor_sample_take(&e->samples[i], &h, a->socket, i + 1 == e->sample_count);
  }
  rn_ctl_local_probe(&e->samples[e->sample_count - 1]);
  h.cfg = load_config(a, &e->samples[e->sample_count - 1]);
  rn_doctor_judge(&h, e->samples, e->sample_count, e->answers);
  e->answer_count = RN_DOCTOR_CHECK_COUNT;
}

void rn_ctl_exam_free(struct rn_ctl_exam *e) {
  for (size_t i = 0; i < e->sample_count; i++)
    rn_doctor_sample_free(&e->samples[i]);
}

/* ---- printing ---- */

static bool is_finding(const struct rn_finding *f) {
  return f->verdict != RN_CHECK_FINE && f->verdict != RN_CHECK_UNKNOWN;
}

static bool is_symptom(const struct rn_finding *f) {
  return f->name == rn_doctor_names[RN_DOCTOR_latency] ||
         f->name == rn_doctor_names[RN_DOCTOR_throughput] ||
         f->name == rn_doctor_names[RN_DOCTOR_cpu];
}

/* Prints text from column `indent` on, and breaks it at blanks. */
static void print_wrapped(FILE *out, int indent, const char *text) {
  const size_t width = (size_t)(COLUMNS - indent);
  const char *blank;
  while (strlen(text) > width && (blank = memrchr(text, ' ', width + 1)) != NULL) {
    fprintf(out, "%.*s\n%*s", (int)(blank - text), text, indent, "");
    text = blank + 1;
  }
  fprintf(out, "%s\n", text);
}

static void print_answer(FILE *out, const struct rn_finding *f) {
  fprintf(out, "%-11s%-*s", rn_verdict_word(f->verdict), INDENT - 11, f->name);
  print_wrapped(out, INDENT, f->found);
  if (f->wanted[0] != '\0') {
    fprintf(out, "%*swanted:  ", INDENT, "");
    print_wrapped(out, INDENT + 9, f->wanted);
  }
  if (f->command[0] != '\0') /* in one line, to be copied */
    fprintf(out, "%*scommand: %s\n", INDENT, "", f->command);
  if (f->setting.files[0] != '\0')
    fprintf(out, "%*sor:      rpcnetctl doctor %s --fix\n", INDENT, "", f->name);
}

/* Lists the checks with this verdict by name, except those that were printed in full. */
static void print_names(FILE *out, const struct rn_ctl_exam *e, enum rn_verdict verdict) {
  char names[RN_DOCTOR_CHECK_COUNT * 16];
  size_t len = 0;
  for (const struct rn_finding *f = e->answers; f < e->answers + e->answer_count; f++) {
    if (f->verdict == verdict && !is_symptom(f) && f->wanted[0] == '\0')
      len += (size_t)snprintf(names + len, sizeof(names) - len, "%s%.13s", len > 0 ? ", " : "",
                              f->name);
  }
  if (len > 0) {
    fprintf(out, "%-11s", rn_verdict_word(verdict));
    print_wrapped(out, 11, names);
  }
}

void rn_ctl_exam_print(FILE *out, const struct rn_ctl_exam *e, bool all) {
  size_t findings = 0;
  for (const struct rn_finding *f = e->answers; f < e->answers + e->answer_count; f++) {
    if (!all && !is_finding(f) && !is_symptom(f) && f->wanted[0] == '\0')
      continue;
    print_answer(out, f);
    if (is_finding(f) && ++findings == 1)
      fprintf(out, "%*smore:    docs/reference/findings.md#%s\n\n", INDENT, "", f->name);
  }
  if (!all) {
    print_names(out, e, RN_CHECK_FINE);
    print_names(out, e, RN_CHECK_UNKNOWN);
  }
  if (findings == 0)
    fprintf(out, "\nno finding in %u s\n", e->seconds);
  else
    fprintf(out, "\n%zu finding%s in %u s; begin with %s\n", findings, findings > 1 ? "s" : "",
            e->seconds, e->answers[0].name);
}

static void print_exam_json(const struct rn_ctl_exam *e) {
  yyjson_mut_doc *doc = yyjson_mut_doc_new(NULL);
  yyjson_mut_val *root = yyjson_mut_obj(doc);
  yyjson_mut_obj_add_uint(doc, root, "seconds", e->seconds);
  yyjson_mut_val *findings = yyjson_mut_obj_add_arr(doc, root, "findings");
  yyjson_mut_val *others = yyjson_mut_obj_add_arr(doc, root, "others");
  for (const struct rn_finding *f = e->answers; f < e->answers + e->answer_count; f++) {
    yyjson_mut_val *o = rn_finding_json(doc, is_finding(f) ? findings : others, f);
    yyjson_mut_obj_add_bool(doc, o, "by_fix", f->setting.files[0] != '\0');
  }
  rn_ctl_print_json(root);
  yyjson_mut_doc_free(doc);
}

void rn_ctl_print_findings(FILE *out, const char *socket_path) {
  const struct rn_host h = { .root = "", .ops = &rn_host_linux };
  struct rn_finding findings[RN_DOCTOR_CHECK_COUNT];
  struct rn_doctor_sample sample;
  rn_doctor_sample_take(&sample, &h, socket_path, false);
  const size_t count = rn_doctor_judge(&h, &sample, 1, findings);
  for (const struct rn_finding *f = findings; f < findings + count; f++)
    fprintf(out, "%s%-7s%s: %s\n", f == findings ? "\n" : "", rn_verdict_word(f->verdict), f->name,
            f->found);
  rn_doctor_sample_free(&sample);
}

/* ---- the command ---- */

static bool is_named(const struct rn_ctl_args *a, const char *name) {
  for (unsigned int i = 0; i < a->operand_count; i++) {
    if (strcmp(a->operands[i], name) == 0)
      return true;
  }
  return false;
}

static bool is_check(const char *word) {
  const char *similar = NULL;
  for (size_t i = 0; i < RN_DOCTOR_CHECK_COUNT; i++) {
    const size_t distance = rn_text_distance(word, strlen(word), rn_doctor_names[i]);
    if (distance == 0)
      return true;
    if (distance <= strlen(word) / 3)
      similar = rn_doctor_names[i];
  }
  fprintf(stderr, "rpcnetctl: there is no check %s; %s", word,
          similar != NULL ? "did you mean" : "there are");
  for (size_t i = 0; i < RN_DOCTOR_CHECK_COUNT && similar == NULL; i++)
    fprintf(stderr, "%s %s", i > 0 ? "," : "", rn_doctor_names[i]);
  fprintf(stderr, similar != NULL ? " %s?\n" : "%s\n", similar != NULL ? similar : "");
  return false;
}

static bool is_line_right(const struct rn_ctl_args *a) {
  const char *wrong = NULL;
  for (unsigned int i = 0; i < a->operand_count; i++) {
    if (!is_check(a->operands[i]))
      return false;
  }
  if (a->keep && !a->fix)
    wrong = "--keep needs --fix";
  else if (a->undo && (a->fix || a->operand_count > 0))
    wrong = "--undo puts all changes back: it takes no check, and no --fix";
  if (wrong != NULL)
    fprintf(stderr, "rpcnetctl: %s\n", wrong);
  return wrong == NULL && rn_ctl_exam_allows(a);
}

/* All checks run even if some are named: a symptom needs the findings about its causes. */
static void examine(struct rn_ctl_exam *e, const struct rn_ctl_args *a) {
  rn_ctl_exam_run(e, a);
  rn_ctl_exam_free(e);
  e->answer_count = 0;
  for (size_t i = 0; i < RN_DOCTOR_CHECK_COUNT; i++) {
    if (a->operand_count == 0 || is_named(a, e->answers[i].name))
      e->answers[e->answer_count++] = e->answers[i];
  }
}

/* Some check is not known on most machines. That counts only if it was asked for, or is "node". */
static int exit_status(const struct rn_ctl_exam *e, const struct rn_ctl_args *a) {
  for (const struct rn_finding *f = e->answers; f < e->answers + e->answer_count; f++) {
    if (f->verdict == RN_CHECK_BROKEN || f->verdict == RN_CHECK_SLOW)
      return f->verdict == RN_CHECK_BROKEN ? EXIT_BROKEN : EXIT_SLOW;
    if (f->verdict == RN_CHECK_UNKNOWN &&
        (a->operand_count > 0 || f->name == rn_doctor_names[RN_DOCTOR_node]))
      return EXIT_NOT_KNOWN;
  }
  return EXIT_FINE;
}

/* Does --fix or --undo. Returns the number of changes, or an error that is printed. */
static int change_machine(const struct rn_ctl_exam *e, const struct rn_ctl_args *a) {
  struct rn_host h = { .root = "", .ops = &rn_host_linux, .steps = a->json ? stderr : stdout };
  const int changes =
      a->undo ? rn_doctor_undo(&h) : rn_doctor_fix(&h, e->answers, e->answer_count, a->keep);
  if (changes < 0)
    fprintf(stderr, "rpcnetctl: %s\n", h.why);
  else if (changes == 0)
    fprintf(h.steps, "# there is nothing to %s\n", a->undo ? "undo" : "change that can be undone");
  else if (!a->undo)
    fprintf(h.steps, "# rpcnetctl doctor --undo puts this back; measuring again\n");
  fflush(h.steps);
  return changes;
}

int rn_ctl_doctor(const struct rn_ctl_args *a) {
  static struct rn_ctl_exam e;
  if (!is_line_right(a))
    return EXIT_NOT_KNOWN;
  if (a->undo)
    return change_machine(&e, a) < 0 ? EXIT_NOT_KNOWN : EXIT_FINE;
  examine(&e, a);
  const int changes = a->fix ? change_machine(&e, a) : 0;
  if (changes > 0)
    examine(&e, a);
  if (a->json)
    print_exam_json(&e);
  else
    rn_ctl_exam_print(stdout, &e, a->all || a->operand_count > 0);
  return changes < 0 ? EXIT_NOT_KNOWN : exit_status(&e, a);
}
