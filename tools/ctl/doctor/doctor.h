/* tools/ctl/doctor/doctor.h: measures a node and its machine, and says what is wrong. For
 * `rpcnetctl doctor`, `status`, `top` and `report`.
 *
 *   sample.c      asks the node          \
 *   counters.c    reads /proc            /  a sample: all that changes with time
 *   judge.c       runs the checks on some samples, and sorts the findings
 *   check_NAME.c  one check; lib/schema/findings.def lists them, check.h has their helpers
 *   fix.c         changes settings of the machine, and puts them back
 *
 * Nothing here needs root, except fix.c. The machine is a struct rn_host, so a test can make one
 * up. For this machine: { .root = "", .ops = &rn_host_linux }. */
#pragma once
#include "control/host/check.h"

enum rn_doctor_check {
#define RN_FINDING(name, ...) RN_DOCTOR_##name,
#include "schema/findings.def"
  RN_DOCTOR_CHECK_COUNT
};
extern const char *const rn_doctor_names[RN_DOCTOR_CHECK_COUNT];

/* ---- samples ---- */

#define RN_DOCTOR_SAMPLES_MAX 11u /* that are judged together */
#define RN_DOCTOR_IRQS_MAX    256u

/* The node's answers. Those from RN_DOCTOR_FILE on are only in a thorough sample. */
enum rn_doctor_answer {
  RN_DOCTOR_STATUS,
  RN_DOCTOR_STATS,
  RN_DOCTOR_CONFIG,
  RN_DOCTOR_ROUTES,
  RN_DOCTOR_APPS,
  RN_DOCTOR_FILE, /* how the configuration file differs from what runs */
  RN_DOCTOR_TRACES,
  RN_DOCTOR_CONNECTIONS,
  RN_DOCTOR_ANSWER_COUNT
};

/* Counters of the machine since its boot; -1: not readable. */
struct rn_doctor_counters {
  int64_t backlog_drops;
  int64_t udp_receive_drops, udp_send_drops;
  int64_t ticks, stolen_ticks; /* of the lcores' cores; of all cores if the lcores are not pinned */
  struct rn_doctor_core {
    uint64_t ticks, used_ticks;       /* used: by processes that are not niced */
  } cores[RN_CONFIG_LCORES_MAX];      /* of each pinned lcore */
  int64_t quota_periods, quota_stops; /* of the data plane's control group */
  int64_t irq_count;
  struct rn_doctor_irq {
    uint32_t number;
    uint64_t count; /* on the cores of pinned lcores; never 0 */
  } irqs[RN_DOCTOR_IRQS_MAX];
};

/* A real call to the node. */
struct rn_doctor_call {
  enum { RN_DOCTOR_CALL_NONE, RN_DOCTOR_CALL_ANSWERED, RN_DOCTOR_CALL_FAILED } result;
  uint64_t took_ns;
  char why[200]; /* it failed, or was not made */
};

/* All zeros is an empty sample, which may be freed. */
struct rn_doctor_sample {
  uint64_t at_ns; /* monotonic clock */
  int64_t unix_s;
  double clock_ns;                             /* what one reading of the clock takes */
  yyjson_doc *answers[RN_DOCTOR_ANSWER_COUNT]; /* NULL: not asked, or refused */
  char no_status[256], no_file[256];           /* why these two answers are missing */
  bool is_denied;                              /* this user may not use the admin socket */
  struct rn_doctor_counters counters;
  struct rn_doctor_call call; /* made after the sample was taken, so that no figure counts it */
};

/* Takes a sample of the node at this socket, and of the machine. That takes a few milliseconds. It
 * prints nothing and cannot fail: a node that does not answer becomes a finding. thorough: the node
 * also reads its configuration file, and lists traces and connections. Only the last of the samples
 * that are judged together gains from that. */
void rn_doctor_sample_take(struct rn_doctor_sample *s, const struct rn_host *h,
                           const char *socket_path, bool thorough);
void rn_doctor_sample_free(struct rn_doctor_sample *s);

/* The part of rn_doctor_sample_take that reads the machine. It uses the status in s. */
void rn_doctor_read_counters(struct rn_doctor_sample *s, const struct rn_host *h);

/* The "result" of an answer, or NULL. */
yyjson_val *rn_doctor_result(const struct rn_doctor_sample *s, enum rn_doctor_answer answer);

/* ---- findings ---- */

/* Runs all checks. samples: 1 to RN_DOCTOR_SAMPLES_MAX, the oldest first, a second or more apart.
 * With one sample, checks that measure over time are "not known". With more than two, a figure has
 * to hold in most of them, so one bad second is no finding. The check "port" needs h->cfg.
 *
 * Fills all of out, in this order: broken, slow, note, not known, fine. Within a verdict, causes
 * come before their effects. Returns the number of findings that are broken, slow or a note. */
size_t rn_doctor_judge(const struct rn_host *h, const struct rn_doctor_sample *samples,
                       size_t count, struct rn_finding out[RN_DOCTOR_CHECK_COUNT]);

/* ---- changes: each is printed to h->steps ---- */

#define RN_DOCTOR_STATE_DIR "rpcnet-doctor" /* in /var/lib; has the old values */

/* Applies the `setting` of each finding that has one, after saving the old value. keep: also after
 * a reboot. Returns the number of files written, or an error with h->why. What was changed before
 * an error stays, and can be undone. */
int rn_doctor_fix(struct rn_host *h, const struct rn_finding *findings, size_t count, bool keep);
/* Puts back all that rn_doctor_fix has changed. Returns as rn_doctor_fix does. */
int rn_doctor_undo(struct rn_host *h);
