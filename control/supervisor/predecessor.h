/* control/supervisor/predecessor.h: the processes of a node that was killed keep their sockets for
 * a moment. A node that is started at once waits that long before it calls them taken. */
#pragma once
#include <stdbool.h>
#include <stdint.h>
#include <unistd.h>

#define RN_PREDECESSOR_PAUSE_US 20000U
#define RN_PREDECESSOR_PAUSES   50U

/* Pauses before a further try. *pauses is 0 at first. False: a second has passed. */
static inline bool rn_await_predecessor(uint32_t *pauses) {
  if (++*pauses > RN_PREDECESSOR_PAUSES)
    return false;
  (void)usleep(RN_PREDECESSOR_PAUSE_US);
  return true;
}
