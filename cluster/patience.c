/* cluster/patience.c */
#include "cluster/patience.h"

void rn_patience_add(struct rn_patience *p, uint64_t took_ns, uint64_t allowed_ns) {
  const uint64_t off_ns = took_ns > p->mean_ns ? took_ns - p->mean_ns : p->mean_ns - took_ns;
  /* With the usual gains, a member that has become slow would miss several more time-outs. */
  if (took_ns > allowed_ns && took_ns > p->mean_ns) {
    p->mean_ns += off_ns / 2;
    p->deviation_ns = off_ns / 2;
    return;
  }
  p->deviation_ns = p->deviation_ns - p->deviation_ns / 4 + off_ns / 4;
  p->mean_ns = p->mean_ns - p->mean_ns / 8 + took_ns / 8;
}

uint64_t rn_patience_timeout_ns(const struct rn_patience *p, uint64_t most_ns) {
  const uint64_t ns = p->mean_ns + 4 * p->deviation_ns;
  return ns < most_ns ? ns : most_ns;
}
