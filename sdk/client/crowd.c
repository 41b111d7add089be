/* sdk/client/crowd.c */
#include "client/crowd.h"

#include <string.h>

#include "client/job.h"

#define COUNT_NS UINT64_C(100000000) /* a flood of refused calls must not count all jobs for each */

static uint32_t cell_of(const struct rn_job *job) {
  return (uint32_t)(rn_bal_key(job->method, strlen(job->method)) % RN_CROWD_CELLS);
}

static void count(struct rn_crowd *c) {
  memset(c->counts, 0, sizeof(c->counts));
  for (const struct rn_list *n = c->jobs.next; n != &c->jobs; n = n->next)
    c->counts[cell_of(RN_LIST_ENTRY(n, struct rn_job, active))]++;
}

struct rn_job *rn_crowd_victim(struct rn_crowd *c, const struct rn_job *job, uint64_t now_ns) {
  if (now_ns >= c->counted_ns + COUNT_NS) {
    c->counted_ns = now_ns;
    count(c);
  }
  const uint32_t own = cell_of(job);
  uint32_t largest = own;
  for (uint32_t i = 0; i < RN_CROWD_CELLS; i++)
    largest = c->counts[i] > c->counts[largest] ? i : largest;
  if (c->counts[largest] <= 2 * (c->counts[own] + 1))
    return NULL;
  for (const struct rn_list *n = c->jobs.prev; n != &c->jobs; n = n->prev) {
    struct rn_job *victim = RN_LIST_ENTRY(n, struct rn_job, active);
    if (cell_of(victim) == largest && victim->ops->can_replay(victim)) { /* it has no response */
      c->counts[largest]--;
      c->counts[own]++;
      return victim;
    }
  }
  c->counts[largest] = 0;
  return NULL;
}
