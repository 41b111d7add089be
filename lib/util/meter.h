/* lib/util/meter.h: counts of the calls of one method or one worker, and a table of them.
 *
 * One thread writes a table. Other threads and processes may read it meanwhile. The writer only
 * adds to what is there, and takes no index or pointer from it: so a table may lie in memory that a
 * process shares which is not trusted. A client alone cannot give a meter its name. */
#pragma once
#include <stdbool.h>
#include <stddef.h>

#include "util/addr.h"
#include "util/code.h"
#include "util/tally.h"

#define RN_METERS           257u /* of a table: "other", and 256 with a name of their own */
#define RN_METER_OTHER      0u   /* counts the calls that have no meter of their own */
#define RN_METER_NAME_BYTES 256u /* the id of any member fits */

enum rn_meter_kind {
  RN_METER_UNUSED,
  RN_METER_REST, /* of RN_METER_OTHER */
  RN_METER_UNARY,
  RN_METER_STREAM,
  RN_METER_FORWARDED,
  RN_METER_WORKER,
  RN_METER_KIND_COUNT
};

/* What a meter counts, and what changes seldom. */
struct rn_meter_label {
  uint32_t kind; /* enum rn_meter_kind */
  /* Of a worker: */
  uint16_t ejected, connections;
  uint64_t ejections;
  uint32_t methods_failed, methods_lacked; /* that it gets no calls of, for these two reasons */
  char method[64];                         /* one of them: one that it fails, if there is any */
  struct rn_addr addr;
  char name[RN_METER_NAME_BYTES]; /* a longer name is shortened: rn_meter_label */
};
#define RN_METER_LABEL_WORDS (sizeof(struct rn_meter_label) / sizeof(uint64_t))

/* All zeros is an unused meter. */
struct rn_meter {
  _Atomic uint64_t begun, ended;
  _Atomic uint64_t codes[RN_CODES]; /* errors, by their code */
  struct rn_tally latency;          /* of the calls that got an answer */
  _Atomic uint64_t refused;         /* for overload: a part of the code RESOURCE_EXHAUSTED */
  _Atomic uint64_t waiting, waited,
      waited_ns; /* for a place: calls now, calls so far, their time */
  _Atomic uint64_t seq, label[RN_METER_LABEL_WORDS];
};

struct rn_meters {
  struct rn_meter of[RN_METERS];
};

/* A reader's copy. */
struct rn_meter_copy {
  struct rn_meter_label label;
  uint64_t calls, in_flight, errors;
  uint64_t failures; /* of these errors: rn_code_counts_as_failure, and `refused` */
  uint64_t refused, waiting, waited, waited_ns;
  uint64_t codes[RN_CODES];
  struct rn_tally_copy latency;
};

/* ---- for the writer ---- */

/* Returns a label. name[0..len) need not end with a NUL. A name that does not fit becomes its
 * beginning, "~" and a hash of all of it, so that two names have two labels. */
struct rn_meter_label rn_meter_label(enum rn_meter_kind kind, const char *name, size_t len);
/* Sets the label, and keeps the counts. */
void rn_meter_set(struct rn_meter *m, const struct rn_meter_label *label);
/* Makes the meter unused again. */
void rn_meter_clear(struct rn_meter *m);

/* Whether no call runs or waits. */
static inline bool rn_meter_is_idle(const struct rn_meter *m) {
  return m->begun == m->ended && m->waiting == 0;
}

static inline void rn_meter_begin(struct rn_meter *m) { rn_tally_bump(&m->begun, 1); }

/* Takes back the beginning of a call that its client sends again at once. */
static inline void rn_meter_take_back(struct rn_meter *m) { rn_tally_bump(&m->begun, UINT64_MAX); }

/* Counts an error with its status code, which is not OK. A number that no code has is UNKNOWN. */
static inline void rn_meter_code(struct rn_meter *m, uint32_t code) {
  rn_tally_bump(&m->codes[rn_code_known(code)], 1);
}

/* Marks an error that is counted as RESOURCE_EXHAUSTED as a refusal for overload. */
static inline void rn_meter_refused(struct rn_meter *m) { rn_tally_bump(&m->refused, 1); }

/* The time that one call has waited for a place. It may wait several times. */
struct rn_waited {
  struct rn_meter *meter;     /* may be NULL */
  uint64_t first_ns, last_ns; /* when its first and its last wait began */
  uint64_t sum_ns;            /* of the waits that have ended */
  bool counted;               /* in meter->waited */
};
/* first: the call has not waited before, and *w is not initialised. */
void rn_waited_begin(struct rn_waited *w, bool first, struct rn_meter *m, uint64_t now_ns);
void rn_waited_end(struct rn_waited *w, uint64_t now_ns);

/* Ends a call that got no answer. */
static inline void rn_meter_end(struct rn_meter *m) { rn_tally_bump(&m->ended, 1); }

/* Ends `count` calls whose answers took ns each. */
static inline void rn_meter_answered(struct rn_meter *m, uint64_t ns, uint64_t count) {
  rn_tally_bump(&m->ended, count);
  rn_tally_add(&m->latency, ns, count);
}

/* ---- for readers ---- */

/* Copies a meter; any bytes in it are safe. The name of the copy is printable, and ends with a NUL.
 * false: the meter is unused, or its writer stays busy with the label. */
bool rn_meter_read(const struct rn_meter *m, struct rn_meter_copy *out);

/* Adds the copy of another lcore's meter of the same name. */
void rn_meter_merge(struct rn_meter_copy *to, const struct rn_meter_copy *from);

/* "unary", "other" and so on. */
const char *rn_meter_kind_name(enum rn_meter_kind kind);
