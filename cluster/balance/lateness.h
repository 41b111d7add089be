/* cluster/balance/lateness.h: what a call without an answer says about its worker.
 *
 * A "silence" is a call that ended before its answer: by a timeout, by a hedge, or because its
 * caller gave up. No length of time is too long in itself. The wait is compared with the latest
 * calls of the same method:
 *
 *   their answers took longer                the call had too little time: it says nothing
 *   all or nearly all of them had no answer  the cluster is crowded: it says nothing
 *   else                                     it counts as an error (errors.h)
 *
 * Errors are independent of each other, but silences are not: one queue or one pause causes many.
 * So an outlier is ejected only if its silences also last (rn_silences_convict). */
#pragma once
#include <stdbool.h>
#include <stdint.h>

/* The latest calls of one method, at all workers. All zeros: none. */
struct rn_lateness {
  uint64_t mean_ns;     /* a moving average of the response times */
  uint32_t silent;      /* a bit for each call */
  uint16_t last_silent; /* the worker */
  /* The last time in which the cluster was crowded. 0: there was none. */
  uint64_t crowded_from_ns, crowded_to_ns;
};

enum rn_silence {
  RN_SILENCE_SHORT,
  RN_SILENCE_CROWDED, /* now, or so lately that the worker may still have a backlog */
  RN_SILENCE_QUEUED,  /* the worker's last result was slow already, as when a queue grows */
  RN_SILENCE_CLOSE,   /* the others answer within that time */
  RN_SILENCE_CLEAR,   /* they need only a small part of it, so they have room for more calls */
};

/* One worker's silences in one method. All zeros: none. */
struct rn_silences {
  uint32_t row;                      /* since the worker's last result */
  uint64_t row_begin_ns, row_end_ns; /* of the first call of these */
  uint64_t suspect_ns;               /* since when the worker does much worse than the others */
  uint64_t waited_ns;                /* of the last silence */
  enum rn_silence kind;
};

/* Notes a result. */
void rn_lateness_answered(struct rn_lateness *l, uint64_t begin_ns, uint64_t now_ns);
/* Notes a silence, and says what kind it is. worker: any number that tells the workers apart.
 * result_ns: what the worker's last result took. */
enum rn_silence rn_lateness_silent(struct rn_lateness *l, uint16_t worker, uint64_t result_ns,
                                   uint64_t begin_ns, uint64_t now_ns);

/* Notes a silence that counts. suspect: the worker did much worse than the others before it. */
void rn_silences_add(struct rn_silences *s, enum rn_silence kind, bool suspect, uint64_t begin_ns,
                     uint64_t now_ns);
/* Whether the silences have lasted long enough to eject an outlier. */
bool rn_silences_convict(const struct rn_silences *s, uint64_t now_ns);
