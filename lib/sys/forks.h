/* lib/sys/forks.h: tells a child process from its parent. A library's objects belong to the process
 * that made them. */
#pragma once
#include <stdatomic.h>
#include <stdint.h>

/* From now on counts forks. Any thread, any number of times. */
void rn_forks_watch(void);

/* The number of forks between the process that first called rn_forks_watch and this process. So a
 * child has another value than its parent. */
extern _Atomic uint32_t rn_fork_count;
static inline uint32_t rn_forks(void) {
  return atomic_load_explicit(&rn_fork_count, memory_order_relaxed);
}
