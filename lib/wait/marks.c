/* lib/wait/marks.c */
#include "wait/marks.h"

static uint32_t first_way(uint64_t method) {
  return (uint32_t)(method >> 32U) % (RN_MARKS_METHODS / RN_MARKS_WAYS) * RN_MARKS_WAYS;
}

/* RN_MARKS_METHODS: the table lacks it. */
static uint32_t index_of(const struct rn_marks *m, uint64_t method) {
  const uint32_t first = first_way(method);
  for (uint32_t at = first; at < first + RN_MARKS_WAYS; at++) {
    if (m->of[at].method == method)
      return at;
  }
  return RN_MARKS_METHODS;
}

enum rn_mark rn_marks_known(const struct rn_marks *m, uint64_t method) {
  const uint32_t at = index_of(m, method);
  return at < RN_MARKS_METHODS && m->of[at].probe_ns != 0 ? m->of[at].mark : RN_MARK_POSSIBLE;
}

enum rn_mark rn_marks_for_call(struct rn_marks *m, uint64_t method, uint64_t now_ns) {
  const uint32_t at = index_of(m, method);
  if (at == RN_MARKS_METHODS)
    return RN_MARK_POSSIBLE;
  if (now_ns < m->of[at].probe_ns)
    return m->of[at].mark;
  m->of[at].probe_ns = now_ns + RN_MARKS_PROBE_NS;
  return RN_MARK_POSSIBLE;
}

void rn_marks_note(struct rn_marks *m, uint64_t method, enum rn_mark mark, uint64_t now_ns) {
  uint32_t at = index_of(m, method);
  if (mark == RN_MARK_POSSIBLE) {
    if (at < RN_MARKS_METHODS)
      m->of[at] = (struct rn_marks_entry){ 0 };
    return;
  }
  if (at == RN_MARKS_METHODS) {
    const uint32_t first = at = first_way(method);
    for (uint32_t i = first + 1; i < first + RN_MARKS_WAYS; i++)
      at = m->of[i].probe_ns < m->of[at].probe_ns ? i : at;
  }
  m->of[at] = (struct rn_marks_entry){ method, now_ns + RN_MARKS_PROBE_NS, mark };
}

void rn_marks_doubt(struct rn_marks *m) {
  for (uint32_t at = 0; at < RN_MARKS_METHODS; at++)
    m->of[at].probe_ns = 0;
}
