/* tests/unit/client/simulated.h: simulated time for blocking calls. One file includes it.
 *
 * Time passes only while the test's thread sleeps and the servers have nothing to do. So a slow
 * machine makes no call late. A case with further threads or processes needs real time. */
#pragma once
#include "fix.h"

#include <poll.h>

#include "client/socket/client.h"
#include "unit/clock.h"

#define STEP_LEAST_NS INT64_C(4000000)
#define STEP_MOST_NS  INT64_C(32000000)

static uint32_t own_threads; /* the test's, and those of a sanitizer */

/* What happens while the test's thread is in a blocking call. */
static struct {
  void (*what)(struct fix *f); /* NULL: nothing */
  struct fix *f;
  int64_t at_ns; /* of spent_ns */
} planned;

static inline void plan(struct fix *f, int64_t in_ms, void (*what)(struct fix *f)) {
  planned.what = what;
  planned.f = f;
  planned.at_ns = spent_ns + in_ms * 1000000;
}

/* The setup of a program's first group of cases. */
static inline int simulate(void **state) {
  void *fix;
  (void)state;
  setup(&fix); /* ThreadSanitizer starts its thread together with the first other one */
  own_threads = entries("/proc/self/task") - servers_catch_up();
  teardown(&fix);
  frozen_s = 1000;
  reading_ns = 1000; /* the client busy-polls before it sleeps */
  return 0;
}

static inline int stop_simulating(void **state) {
  (void)state;
  frozen_s = ahead_ms = spent_ns = reading_ns = 0;
  return 0;
}

static int sleep_simulated(struct pollfd *fds, nfds_t count, int64_t left_ns) {
  for (int64_t step_ns = STEP_LEAST_NS;; step_ns += step_ns < STEP_MOST_NS ? step_ns : 0) {
    if (planned.what != NULL && spent_ns >= planned.at_ns) {
      planned.what(planned.f);
      planned.what = NULL;
    }
    while (entries("/proc/self/task") > own_threads + servers_catch_up())
      usleep(100); /* a thread is looking up a name */
    const int ready = poll(fds, count, 0);
    if (ready != 0 || left_ns == 0)
      return ready;
    step_ns = step_ns < left_ns ? step_ns : left_ns;
    spent_ns += step_ns;
    left_ns -= step_ns;
  }
}

/* The library sleeps in ppoll, which has the second name with _FORTIFY_SOURCE. */
int own_ppoll(struct pollfd *fds, nfds_t count, const struct timespec *timeout) __asm__("ppoll");
int own_ppoll_chk(struct pollfd *fds, nfds_t count,
                  const struct timespec *timeout) __asm__("__ppoll_chk");

int own_ppoll(struct pollfd *fds, nfds_t count, const struct timespec *timeout) {
  struct timespec left = timeout != NULL ? *timeout : (struct timespec){ .tv_sec = INT32_MAX };
  if (reading_ns == 0)
    return (int)syscall(SYS_ppoll, fds, count, &left, NULL, 0);
  return sleep_simulated(fds, count, left.tv_sec * 1000000000 + left.tv_nsec);
}

int own_ppoll_chk(struct pollfd *fds, nfds_t count, const struct timespec *timeout) {
  return own_ppoll(fds, count, timeout);
}

/* Sleeps outside the library, in simulated or in real time. */
static inline void rest_ms(uint64_t ms) {
  own_ppoll(NULL, 0, &(struct timespec){ (time_t)(ms / 1000), (long)(ms % 1000) * 1000000 });
}

/* As rest_ms, in one step. The servers first read their ACKs, or they would measure a long RTT. */
static inline void jump_ms(int64_t ms) {
  servers_catch_up();
  ahead_ms += ms;
}

static inline uint64_t now_ms(void) { return rn_client_now() / 1000000; }

/* The longer it has waited, the less often it looks. */
#define AWAIT(condition)                                                                           \
  for (const uint64_t since_ms = now_ms(); !(condition); rest_ms(1 + (now_ms() - since_ms) / 16))  \
  assert_true(now_ms() - since_ms < WAIT_MS)
