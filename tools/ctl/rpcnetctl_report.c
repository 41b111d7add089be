/* tools/ctl/rpcnetctl_report.c: one text with all that somebody needs who is asked for help.
 *
 * Secrets are not removed from it: they are never collected. The node's answers have none, and no
 * file of the node is copied. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>
#include <time.h>
#include <unistd.h>

#include "tools/ctl/doctor/redact.h"
#include "tools/ctl/rpcnetctl_doctor.h"

#define SECTION_BYTES 350000u /* there are 14 sections, so a report stays below 5 MB */

/* A section is collected in memory, and then filtered into the report. */
struct section {
  FILE *report, *out;
  bool shows_clients;
  char *text;
  size_t len;
};

static FILE *section_begin(struct section *s, const char *title) {
  fprintf(s->report, "\n==== %s ====\n\n", title);
  s->out = open_memstream(&s->text, &s->len);
  if (s->out == NULL) {
    fprintf(stderr, "rpcnetctl: out of memory\n");
    exit(EXIT_FAILURE);
  }
  return s->out;
}

static void section_end(struct section *s, bool has_clients) {
  fclose(s->out);
  rn_doctor_redact(s->report, s->text, SECTION_BYTES, has_clients && !s->shows_clients);
  free(s->text);
}

/* ---- the node's answers ---- */

static void print_as_json(FILE *out, yyjson_val *result) {
  yyjson_val_write_fp(out, result, YYJSON_WRITE_PRETTY_TWO_SPACES, NULL, NULL);
}

static void print_counters(FILE *out, yyjson_val *r) { rn_ctl_print_stats(out, r, false); }
static void print_calls(FILE *out, yyjson_val *r) { rn_ctl_print_traces(out, r, true); }

static const struct question {
  const char *title, *request;
  void (*print)(FILE *out, yyjson_val *result);
  bool has_clients;
} questions[] = {
  { "status", "{\"request\": \"status\"}", rn_ctl_print_status, false },
  { "methods, workers, members", "{\"request\": \"status\"}", print_as_json, false },
  { "configuration", "{\"request\": \"config\"}", print_as_json, false },
  { "routes", "{\"request\": \"workers\"}", print_as_json, false },
  { "events", "{\"request\": \"events\"}", print_as_json, false },
  { "applications", "{\"request\": \"apps\"}", print_as_json, false },
  { "cards", "{\"request\": \"xstats\"}", rn_ctl_print_xstats, false },
  { "turns", "{\"request\": \"turns\"}", rn_ctl_print_turns, false },
  { "traces", "{\"request\": \"trace\", \"count\": 50}", print_calls, true },
  { "connections", "{\"request\": \"connections\", \"limit\": 200}", rn_ctl_print_connections,
    true },
};

static void add_answer(struct section *s, const char *socket_path, const struct question *q) {
  char why[256];
  FILE *out = section_begin(s, q->title);
  yyjson_doc *answer = rn_ctl_try(socket_path, q->request, why, sizeof(why));
  if (answer != NULL)
    q->print(out, yyjson_obj_get(yyjson_doc_get_root(answer), "result"));
  else
    fprintf(out, "none: %s\n", why);
  yyjson_doc_free(answer);
  section_end(s, q->has_clients);
}

static void add_counters(struct section *s, const char *title,
                         const struct rn_doctor_sample *sample) {
  yyjson_val *stats = rn_doctor_result(sample, RN_DOCTOR_STATS);
  if (stats == NULL)
    return;
  print_counters(section_begin(s, title), stats);
  section_end(s, false);
}

/* ---- the machine ---- */

static void add_machine(struct section *s) {
  const struct rn_host h = { .root = "" };
  FILE *out = section_begin(s, "machine");
  struct utsname name = { 0 };
  (void)uname(&name);
  fprintf(out, "system     %s\n", rn_host_field(&h, "PRETTY_NAME=", "/etc/os-release").text);
  fprintf(out, "kernel     %s %s\n", name.release, name.machine);
  fprintf(out, "processor  %s\n", rn_host_field(&h, "model name\t:", "/proc/cpuinfo").text);
  fprintf(out, "cores      %s\n", rn_host_read(&h, "/sys/devices/system/cpu/online").text);
  fprintf(out, "isolated   %s\n", rn_host_read(&h, "/sys/devices/system/cpu/isolated").text);
  fprintf(out, "memory     %s\n", rn_host_field(&h, "MemTotal:", "/proc/meminfo").text);
  fprintf(out, "available  %s\n", rn_host_field(&h, "MemAvailable:", "/proc/meminfo").text);
  fprintf(out, "load       %s\n", rn_host_read(&h, "/proc/loadavg").text);
  section_end(s, false);
}

/* The newest lines come first, so that a section that is cut has them. */
static void add_journal(struct section *s) {
  static const char *const argv[] = { "journalctl", "--unit=rpcnet", "--lines=2000",
                                      "--reverse",  "--no-pager",    "--output=short-iso",
                                      NULL };
  FILE *out = section_begin(s, "log, newest first");
  char *lines = NULL;
  const int error = rn_host_linux.run(argv, &lines);
  if (lines != NULL)
    fputs(lines, out);
  else
    fprintf(out, "none: journalctl: %s. In a container, add the output of docker logs.\n",
            strerror(error));
  free(lines);
  section_end(s, true);
}

/* ---- the command ---- */

static void write_report(FILE *out, const struct rn_ctl_args *a) {
  static struct rn_ctl_exam e;
  struct section s = { .report = out, .shows_clients = a->addresses };
  const time_t now = time(NULL);
  char date[32] = "";
  struct tm tm;
  strftime(date, sizeof(date), "%F %T", gmtime_r(&now, &tm));
  fprintf(out, "Report of rpcnetctl " RN_VERSION ", %s UTC, %s the addresses of clients\n", date,
          a->addresses ? "with" : "without");
  rn_ctl_exam_run(&e, a);
  rn_ctl_exam_print(section_begin(&s, "doctor"), &e, true);
  section_end(&s, false);
  add_machine(&s);
  /* A node that hangs would make each question wait. */
  const struct rn_doctor_sample *last = &e.samples[e.sample_count - 1];
  for (size_t i = 0; i < sizeof(questions) / sizeof(questions[0]); i++) {
    if (last->answers[RN_DOCTOR_STATUS] != NULL)
      add_answer(&s, a->socket, &questions[i]);
  }
  add_counters(&s, "counters before the measurement", &e.samples[0]);
  add_counters(&s, "counters after the measurement", last);
  add_journal(&s);
  rn_ctl_exam_free(&e);
}

static FILE *open_private(const char *path) {
  const int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
  FILE *file = fd >= 0 ? fdopen(fd, "w") : NULL;
  if (fd >= 0 && file == NULL)
    close(fd);
  return file;
}

int rn_ctl_report(const struct rn_ctl_args *a) {
  const char *path = a->operand_count > 0 ? a->operands[0] : "-";
  if (a->json)
    fprintf(stderr, "rpcnetctl: a report is text: it has no --json\n");
  if (a->json || !rn_ctl_exam_allows(a))
    return RN_CTL_EXIT_USAGE;
  FILE *out = strcmp(path, "-") == 0 ? stdout : open_private(path);
  if (out != NULL) {
    write_report(out, a);
    const bool is_whole = ferror(out) == 0;
    if (fclose(out) == 0 && is_whole)
      return EXIT_SUCCESS;
  }
  rn_ctl_fail(path, strerror(errno));
  return EXIT_FAILURE;
}
