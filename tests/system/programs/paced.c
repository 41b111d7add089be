/* tests/system/programs/paced.c: a user of librpcnet that makes calls at a steady rate. For each
 * line of its input it prints, as JSON, what has happened since the previous line. It ends with its
 * input. $RPCNET_CA names the servers' certificate, and $RPCNET_ZONE the client's zone. */
#include <ctype.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <rpcnet/client.h>

#include "sys/clock.h"

#define THREADS_MAX 16u
#define TIMEOUT_MS  20000u
#define BEHIND_NS   (20 * RN_NS_PER_MS) /* a blocking caller makes up for no more than this */

static struct {
  struct rpcnet_client *cl;
  const char *method;
  uint64_t every_ns; /* for each thread */
  _Atomic bool stop;
  _Atomic uint64_t open; /* started calls without an answer */

  pthread_mutex_t lock; /* for the rest */
  uint64_t answered, failed;
  uint64_t answered_ns, gap_ns; /* the last result; the longest time without one */
  char error[200];              /* of the first call that failed */
} run = { .lock = PTHREAD_MUTEX_INITIALIZER };

static void count(const struct rpcnet_answer *a) {
  pthread_mutex_lock(&run.lock);
  const uint64_t now_ns = rn_sys_now_ns();
  if (a->status == RPCNET_ANSWER_OK) {
    if (run.answered_ns != 0 && now_ns - run.answered_ns > run.gap_ns)
      run.gap_ns = now_ns - run.answered_ns;
    run.answered_ns = now_ns;
    run.answered++;
  } else if (run.failed++ == 0) {
    snprintf(run.error, sizeof(run.error), "%.*s", (int)a->len, (const char *)a->data);
    for (char *c = run.error; (c = strpbrk(c, "\"\\\n")) != NULL;)
      *c = ' ';
  }
  pthread_mutex_unlock(&run.lock);
}

static void on_answer(void *user, const struct rpcnet_answer *a) {
  (void)user;
  run.open--;
  count(a);
}

/* Starts calls whether or not the earlier ones have their answers. */
static void *loop(void *unused) {
  struct pollfd fd = { .fd = rpcnet_client_fd(run.cl), .events = POLLIN };
  for (uint64_t next_ns = rn_sys_now_ns(); !run.stop || run.open > 0;) {
    for (; !run.stop && next_ns <= rn_sys_now_ns(); next_ns += run.every_ns)
      run.open +=
          rpcnet_client_start(run.cl, run.method, "paced", 5, TIMEOUT_MS, on_answer, NULL) != 0;
    rpcnet_client_process(run.cl);
    (void)poll(&fd, 1, 1 + (int)(run.every_ns / RN_NS_PER_MS));
  }
  return unused;
}

static void *block(void *unused) {
  for (uint64_t next_ns = rn_sys_now_ns(); !run.stop; next_ns += run.every_ns) {
    const struct timespec at = { (time_t)(next_ns / RN_NS_PER_S), (long)(next_ns % RN_NS_PER_S) };
    clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &at, NULL);
    struct rpcnet_answer *a = rpcnet_client_call(run.cl, run.method, "paced", 5, TIMEOUT_MS);
    count(a);
    rpcnet_answer_free(a);
    if (next_ns + BEHIND_NS < rn_sys_now_ns())
      next_ns = rn_sys_now_ns() - BEHIND_NS;
  }
  return unused;
}

static void report(void) {
  pthread_mutex_lock(&run.lock);
  printf("{\"answered\": %llu, \"failed\": %llu, \"gap_ms\": %.1f, \"error\": \"%s\"}\n",
         (unsigned long long)run.answered, (unsigned long long)run.failed, (double)run.gap_ns / 1e6,
         run.error);
  run.answered = run.failed = run.gap_ns = 0;
  run.error[0] = '\0';
  pthread_mutex_unlock(&run.lock);
  (void)fflush(stdout);
}

int main(int argc, char **argv) {
  const uint64_t rate = argc == 6 ? strtoull(argv[4], NULL, 10) : 0;
  const uint64_t blocking = argc == 6 ? strtoull(argv[5], NULL, 10) : 0;
  if (rate == 0 || blocking > THREADS_MAX) {
    (void)fputs("usage: paced SERVERS METHOD idempotent|once CALLS_PER_S THREADS\n"
                "THREADS make blocking calls; 0: an event loop makes the calls\n"
                "example: paced 10.77.0.2:8080 echo idempotent 3000 0\n",
                stderr);
    return 2;
  }
  const bool by_address = isdigit((unsigned char)argv[1][0]) != 0;
  const struct rpcnet_client_options o = { RPCNET_SIZE(o),
                                           .server_name = by_address ? "localhost" : NULL };
  const uint64_t count = blocking > 0 ? blocking : 1;
  pthread_t threads[THREADS_MAX];
  run.cl = rpcnet_client_open(argv[1], &o);
  run.method = argv[2];
  run.every_ns = count * RN_NS_PER_S / rate;
  if (strcmp(argv[3], "idempotent") == 0)
    (void)rpcnet_client_idempotent(run.cl, run.method);
  for (uint64_t i = 0; i < count; i++)
    if (pthread_create(&threads[i], NULL, blocking > 0 ? block : loop, NULL) != 0)
      abort();
  for (char line[16]; fgets(line, sizeof(line), stdin) != NULL;)
    report();
  run.stop = true;
  for (uint64_t i = 0; i < count; i++)
    pthread_join(threads[i], NULL);
  report();
  rpcnet_client_close(run.cl);
  return 0;
}
