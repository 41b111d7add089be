/* sdk/app/run.c: rpcnet_app_run: signals, threads, and messages on stderr. */
#include <rpcnet/app.h>

#include <errno.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>

#include "app/worker.h"
#include "attach/trial.h"
#include "sys/clock.h"
#include "sys/stderr.h"
#include "sys/event.h"
#include "util/err.h"

#define TURN_MESSAGES 64u
#define LOOK_NS       (4 * RN_NS_PER_MS) /* how often a busy worker handles other events */
#define SPIN_NS       UINT64_C(20000)    /* the default of spin_us */
#define SPINS_IN_VAIN 8u                 /* in a row, before the worker spins less often */

#define THREAD_DESCRIPTORS 5U
#define LCORE_DESCRIPTORS  128U /* two for each lcore of the largest node */
#define OWN_DESCRIPTORS    256U /* for the program, and for threads that are attaching */

/* --- signals --- */

/* Applications that are in rpcnet_app_run, for the signal handler. */
#define RUNS_MAX 16u
static struct rpcnet_app *_Atomic runs[RUNS_MAX];
static _Atomic uint32_t handling; /* threads that are in the signal handler */

static const int end_signals[] = { SIGTERM, SIGINT };
static struct sigaction before[2];
static uint32_t run_count;
static pthread_mutex_t signals_lock = PTHREAD_MUTEX_INITIALIZER;

static void on_signal(int number) {
  (void)number;
  const int kept = errno;
  handling++;
  for (uint32_t i = 0; i < RUNS_MAX; i++)
    rpcnet_app_drain(runs[i]);
  handling--;
  errno = kept;
}

static void take_signals(struct rpcnet_app *app) {
  /* SA_RESETHAND: the same signal again ends the process, even if calls are not finished. */
  const struct sigaction ours = { .sa_handler = on_signal, .sa_flags = (int)SA_RESETHAND };
  pthread_mutex_lock(&signals_lock);
  for (uint32_t i = 0; i < RUNS_MAX; i++) {
    if (runs[i] == NULL) {
      runs[i] = app;
      break;
    }
  }
  for (uint32_t i = 0; run_count == 0 && i < 2; i++) {
    (void)sigaction(end_signals[i], NULL, &before[i]);
    if (before[i].sa_handler != SIG_IGN)
      (void)sigaction(end_signals[i], &ours, NULL);
  }
  run_count++;
  pthread_mutex_unlock(&signals_lock);
}

static void give_back_signals(struct rpcnet_app *app) {
  pthread_mutex_lock(&signals_lock);
  run_count--;
  for (uint32_t i = 0; run_count == 0 && i < 2; i++)
    (void)sigaction(end_signals[i], &before[i], NULL);
  for (uint32_t i = 0; i < RUNS_MAX; i++) {
    if (runs[i] == app)
      runs[i] = NULL;
  }
  while (handling > 0)
    sched_yield(); /* another thread may be in the handler with this application */
  pthread_mutex_unlock(&signals_lock);
}

/* --- one worker --- */

/* Reports a mistake in the program, once. */
static void print_stale_uses(const struct rpcnet_app *app) {
  static _Atomic bool said;
  if (rn_stale_uses > 0 && !atomic_exchange(&said, true))
    rn_sys_stderr_print(
        "%s: a call was used after it had been finished, for example answered twice. That does "
        "nothing\n",
        app->name);
}

/* All workers may have the same trouble: it is printed once. */
static void print_news(struct rn_app_thread *w) {
  struct rpcnet_app *app = w->app;
  if (!w->news)
    return;
  w->news = false;
  pthread_mutex_lock(&app->lock);
  if (strcmp(app->printed, w->trouble) != 0) {
    memcpy(app->printed, w->trouble, sizeof(app->printed));
    rn_sys_stderr_print("%s: %s\n", app->name,
                        w->trouble[0] != '\0' ? w->trouble : "attached to the node again");
  }
  pthread_mutex_unlock(&app->lock);
}

/* Returns how long the worker may sleep, in ms. -1: for ever. 0: its time to finish calls is
 * over. */
static int sleep_ms(const struct rn_app_thread *w, uint64_t now_ns, uint64_t *end_ns) {
  if (!w->app->stopping)
    return -1;
  if (*end_ns == 0)
    *end_ns = now_ns + w->app->options.drain_ms * RN_NS_PER_MS;
  return now_ns < *end_ns ? (int)((*end_ns - now_ns) / RN_NS_PER_MS) + 1 : 0;
}

/* Waiting awake for the next call. On the core of an lcore it never pays: the lcore cannot run
 * meanwhile. So by default a worker tries it less and less often while no call comes in time. */
struct spin {
  uint64_t until_ns;
  bool is_tried;    /* the rings were empty, and the worker has not slept since */
  uint32_t in_vain; /* spins in a row, up to SPINS_IN_VAIN */
  struct rn_trial trial;
};

static void spin_ended(struct spin *s, bool paid) {
  s->is_tried = false;
  s->in_vain = paid ? 0 : s->in_vain + (s->in_vain < SPINS_IN_VAIN);
  rn_trial_ended(&s->trial, s->in_vain < SPINS_IN_VAIN);
}

/* Call after each turn, with the messages that it has handled. False: it is time to sleep. */
static bool stays_awake(struct spin *s, uint32_t spin_us, uint32_t done, uint64_t now_ns) {
  if (done > 0) {
    if (s->is_tried)
      spin_ended(s, true);
    s->until_ns = UINT64_MAX;
  } else if (s->until_ns == UINT64_MAX) {
    s->is_tried = spin_us == 0 && rn_trial_is_due(&s->trial);
    s->until_ns = now_ns + (s->is_tried ? SPIN_NS : spin_us * UINT64_C(1000));
  } else if (s->is_tried && now_ns >= s->until_ns) {
    spin_ended(s, false);
  }
  return now_ns < s->until_ns;
}

/* Handles calls until rpcnet_app_stop, then until the last one is finished. False: the calls took
 * longer than drain_ms. */
static bool work(struct rn_app_thread *w) {
  struct spin spin = { .until_ns = UINT64_MAX };
  uint64_t looked_ns = rn_sys_now_ns(), end_ns = 0;
  while (!w->left) {
    const uint32_t done = w->link != NULL ? rn_link_turn(w->link, TURN_MESSAGES) : 0;
    const uint64_t now_ns = rn_sys_now_ns();
    const int timeout_ms = sleep_ms(w, now_ns, &end_ns);
    const bool awake = stays_awake(&spin, w->app->options.spin_us, done, now_ns);
    if (timeout_ms == 0)
      break;
    if (awake && now_ns - looked_ns < LOOK_NS)
      continue;
    print_stale_uses(w->app);
    const bool asleep = !awake && (w->link == NULL || (!w->link->broken && rn_link_sleep(w->link)));
    rn_app_thread_events(w, asleep ? timeout_ms : 0);
    if (w->link != NULL)
      rn_link_awake(w->link);
    print_news(w);
    looked_ns = rn_sys_now_ns();
  }
  print_stale_uses(w->app);
  if (!w->left)
    rn_sys_stderr_print(
        "%s: ends with calls in progress: they were never answered, or took longer than %u ms. "
        "Raise drain_ms of rpcnet_app_options to let them finish\n",
        w->app->name, w->app->options.drain_ms);
  return w->left;
}

/* --- threads --- */

static void *thread(void *arg) {
  struct rn_app_thread *w = arg;
  pthread_mutex_lock(&w->app->lock); /* wait until all are started and counted */
  pthread_mutex_unlock(&w->app->lock);
  (void)rn_app_thread_connect(w);
  const bool finished = work(w);
  if (w->link != NULL)
    rn_link_orphan(w->link);
  w->link = NULL;
  return finished ? NULL : w;
}

/* Starts the workers after the first. Returns how many there are then. */
static uint32_t start_threads(struct rpcnet_app *app) {
  pthread_mutex_lock(&app->lock);
  for (uint32_t i = 1; i < app->options.threads; i++) {
    struct rn_app_thread *w = &app->workers[i];
    if (rn_app_thread_init(w, app) != RN_OK || pthread_create(&w->thread, NULL, thread, w) != 0) {
      rn_app_thread_fini(w);
      break;
    }
    app->worker_count++;
  }
  pthread_mutex_unlock(&app->lock);
  return app->worker_count;
}

/* Many threads that attach at once would take each other's descriptors, and few would succeed. So
 * the soft limit is raised if it is too low. False: the hard limit is too low as well. */
static bool has_descriptors(const struct rpcnet_app *app) {
  const rlim_t threads = (rlim_t)THREAD_DESCRIPTORS * app->options.threads;
  const rlim_t wanted = threads + LCORE_DESCRIPTORS + OWN_DESCRIPTORS;
  struct rlimit files;
  if (app->options.threads == 1 || getrlimit(RLIMIT_NOFILE, &files) != 0 ||
      files.rlim_cur >= wanted)
    return true;
  files.rlim_cur = wanted < files.rlim_max ? wanted : files.rlim_max;
  (void)setrlimit(RLIMIT_NOFILE, &files);
  if (files.rlim_cur < threads + LCORE_DESCRIPTORS)
    rn_sys_stderr_print(
        "%s: %u threads take %ju descriptors, and the limit is %ju. The process also takes two "
        "for each lcore; raise ulimit -n\n",
        app->name, app->options.threads, (uintmax_t)threads, (uintmax_t)files.rlim_cur);
  return files.rlim_cur > threads;
}

static int run(struct rpcnet_app *app) {
  int status = 0;
  if (!has_descriptors(app))
    return 1;
  app->started = true;
  take_signals(app);
  if (start_threads(app) < app->options.threads) {
    rn_sys_stderr_print("%s: no memory for %u threads\n", app->name, app->options.threads);
    rpcnet_app_stop(app);
    status = 1;
  }
  if (!work(&app->workers[0]))
    status = 1;
  for (uint32_t i = 1; i < app->worker_count; i++) {
    void *unfinished = NULL;
    (void)pthread_join(app->workers[i].thread, &unfinished);
    if (unfinished != NULL)
      status = 1;
  }
  give_back_signals(app);
  return status;
}

int rpcnet_app_run(struct rpcnet_app *app) {
  int status = 1;
  if (app != NULL && rpcnet_app_fd(app) >= 0)
    status = run(app);
  else
    rn_sys_stderr_print("%s: %s\n", program_invocation_short_name, rpcnet_app_error(app));
  rpcnet_app_close(app);
  return status;
}
