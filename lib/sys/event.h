/* lib/sys/event.h: doorbells (eventfd) and signals as descriptors (signalfd). */
#pragma once
#include <stdbool.h>
#include <stdint.h>

/* A doorbell: non-blocking, close-on-exec. RN_OK or RN_ERR_SYS. */
int rn_sys_event(int *out_fd);
void rn_sys_event_ring(int fd);  /* one system call; no effect on a bell that is ringing */
bool rn_sys_event_clear(int fd); /* true when it was ringing */

/* Makes a doorbell for another process that is not trusted, as a socket pair. An eventfd would not
 * do: its flags are shared, so that process could fill it, make it blocking, and block this
 * process. Keep *ring_fd and use it only with rn_sys_event_knock. Give *hear_fd to the other
 * process, which reads it like any doorbell. Both are non-blocking and close-on-exec. RN_OK or
 * RN_ERR_SYS. */
int rn_sys_event_pair(int *ring_fd, int *hear_fd);
void rn_sys_event_knock(int ring_fd); /* one system call, which never waits */

/* Blocks the signals of a 0-terminated list in the calling thread and makes a descriptor that reads
 * them: non-blocking, close-on-exec. Threads started later inherit the mask. RN_OK or RN_ERR_SYS.
 */
int rn_sys_signals(const int *signals, int *out_fd);
/* The next signal's number, 0 when there is none. */
int rn_sys_signal_next(int fd);
