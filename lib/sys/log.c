/* lib/sys/log.c */
#include "sys/log.h"

#include <errno.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "sys/clock.h"
#include "sys/stderr.h"
#include "util/text.h"

static const char *const level_names[RN_LOG_LEVEL_COUNT] = { "error", "warning", "info", "debug" };
static const int journal_priority[RN_LOG_LEVEL_COUNT] = { 3, 4, 6, 7 }; /* sd-daemon(3) */

static const char *log_program = "rpcnet";
static _Atomic int log_level = RN_LOG_INFO; /* relaxed: it orders nothing */
static bool log_journal;
static _Atomic uint64_t held_back; /* relaxed too */
static _Atomic uint64_t dropped, unreported;

/* JOURNAL_STREAM is "device:inode" of the journal's socket; it counts only when that is our
 * standard error. */
static bool stderr_is_journal(void) {
  const char *stream = getenv("JOURNAL_STREAM");
  unsigned long long dev, ino;
  struct stat st;
  return stream != NULL && sscanf(stream, "%llu:%llu", &dev, &ino) == 2 &&
         fstat(STDERR_FILENO, &st) == 0 && st.st_dev == (dev_t)dev && st.st_ino == (ino_t)ino;
}

void rn_log_init(const char *program, enum rn_log_level level) {
  log_program = program;
  log_journal = stderr_is_journal();
  rn_log_set_level(level);
}

void rn_log_set_level(enum rn_log_level level) {
  atomic_store_explicit(&log_level, (int)level, memory_order_relaxed);
}

bool rn_log_enabled(enum rn_log_level level) {
  return (int)level <= atomic_load_explicit(&log_level, memory_order_relaxed);
}

int rn_log_format(char *out, int cap, bool journal, uint64_t wall_ns, const char *program,
                  enum rn_log_level level, const char *text) {
  int n;
  if (journal) {
    n = snprintf(out, (size_t)cap, "<%d>%s: %s\n", journal_priority[level], program, text);
  } else {
    struct tm tm;
    time_t s = (time_t)(wall_ns / RN_NS_PER_S);
    gmtime_r(&s, &tm);
    n = snprintf(out, (size_t)cap, "%04d-%02d-%02dT%02d:%02d:%02d.%03uZ %s %s: %s\n",
                 tm.tm_year + 1900, tm.tm_mon + 1, tm.tm_mday, tm.tm_hour, tm.tm_min, tm.tm_sec,
                 (unsigned int)(wall_ns % RN_NS_PER_S / RN_NS_PER_MS), program, level_names[level],
                 text);
  }
  if (n >= cap) {
    n = cap - 1;
    out[n - 1] = '\n';
  }
  /* One line stays one line, whatever a peer's text held. */
  if (n > 0)
    rn_text_mask(out, (size_t)n - 1, ' ');
  return n;
}

static bool put(enum rn_log_level level, const char *text) {
  char line[RN_LOG_LINE_BYTES];
  const int n = rn_log_format(line, (int)sizeof(line), log_journal, rn_sys_wall_ns(), log_program,
                              level, text);
  return rn_sys_stderr_write(line, (size_t)n);
}

static void report_drops(void) {
  const uint64_t count = atomic_exchange(&unreported, 0);
  char text[96];
  if (count == 0)
    return;
  snprintf(text, sizeof(text), "%llu lines of the log were dropped, because nothing read them",
           (unsigned long long)count);
  if (!put(RN_LOG_WARN, text))
    unreported += count;
}

void rn_log(enum rn_log_level level, const char *fmt, ...) {
  if (!rn_log_enabled(level))
    return;
  int saved = errno;
  char text[RN_LOG_LINE_BYTES];
  va_list ap;
  va_start(ap, fmt);
  vsnprintf(text, sizeof(text), fmt, ap);
  va_end(ap);
  report_drops();
  if (!put(level, text)) {
    dropped++;
    unreported++;
  }
  errno = saved;
}

bool rn_log_may(struct rn_log_limit *l, uint64_t now_ns, uint64_t interval_ns, uint32_t burst,
                uint64_t *suppressed) {
  uint64_t full_ns = l->full_ns > now_ns ? l->full_ns : now_ns;
  if (full_ns - now_ns + interval_ns > interval_ns * burst) {
    l->suppressed++;
    atomic_fetch_add_explicit(&held_back, 1, memory_order_relaxed);
    return false;
  }
  l->full_ns = full_ns + interval_ns;
  *suppressed = l->suppressed;
  l->suppressed = 0;
  return true;
}

uint64_t rn_log_held_back(void) { return atomic_load_explicit(&held_back, memory_order_relaxed); }
uint64_t rn_log_dropped(void) { return dropped; }
