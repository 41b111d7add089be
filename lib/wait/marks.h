/* lib/wait/marks.h: the methods whose handlers have said that they lack the idempotent mark.
 *
 * A dead worker cannot tell whether its call may run again, so the sender has to know beforehand.
 * It sends a call with RN_TRAIT_IF_MARKED, which only a marked handler accepts. After a refusal it
 * sends the method's calls without the trait, except for one call now and then. So the first calls
 * of a method are covered, and what this table says can never make a call run twice. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#define RN_MARKS_METHODS  1024U /* beyond these, the method that was refused longest ago goes */
#define RN_MARKS_WAYS     4U
#define RN_MARKS_PROBE_NS UINT64_C(10000000000)

enum rn_mark {
  RN_MARK_POSSIBLE,
  RN_MARK_LACKING,
  RN_MARK_UNTOLD, /* the method's workers do not know the trait */
};

/* All zeros: no refusals. `method` is a key of wait/name_key.h. */
struct rn_marks {
  struct rn_marks_entry {
    uint64_t method;
    uint64_t probe_ns; /* when a call has the trait again */
    enum rn_mark mark;
  } of[RN_MARKS_METHODS];
};

/* What the last refusal has said. */
enum rn_mark rn_marks_known(const struct rn_marks *m, uint64_t method);
/* The same for a call that is about to be sent. It has the trait if this is RN_MARK_POSSIBLE. */
enum rn_mark rn_marks_for_call(struct rn_marks *m, uint64_t method, uint64_t now_ns);
/* A call with the trait was refused, or with RN_MARK_POSSIBLE, has run. */
void rn_marks_note(struct rn_marks *m, uint64_t method, enum rn_mark mark, uint64_t now_ns);
/* Handlers have changed: the next call of each method has the trait. */
void rn_marks_doubt(struct rn_marks *m);
