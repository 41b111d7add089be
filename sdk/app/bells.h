/* sdk/app/bells.h: the descriptors that wake the node's lcores. All threads of a process share one
 * set, so that 128 threads at 64 lcores fit the usual limit of 1,024 descriptors. Any thread. */
#pragma once
#include <stdint.h>

#include "attach/calls.h"

struct rn_bells {
  struct rn_bells *next;
  uint64_t id; /* rn_attach_msg.group of WELCOME */
  uint32_t count, refs;
  int fds[RN_ATTACH_LCORES_MAX];
};

/* Hold the lock from receiving a WELCOME until rn_bells_take. Otherwise all threads could have
 * their copies at the same time. */
void rn_bells_lock(void);
void rn_bells_unlock(void);

/* Takes fds[0..count), and closes them if the process has that set already. Needs the lock.
 * NULL: there is no memory, and the descriptors stay the caller's. */
struct rn_bells *rn_bells_take(uint64_t id, const int *fds, uint32_t count);
/* Takes the lock itself. */
void rn_bells_release(struct rn_bells *b);
/* In a new child process, which may close its parent's descriptors: it gets a set of its own. */
void rn_bells_forked(void);
