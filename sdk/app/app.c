/* sdk/app/app.c: the functions of include/rpcnet/app.h, except rpcnet_app_run (run.c). */
#include <rpcnet/app.h>

#include <errno.h>
#include <poll.h>
#include <sched.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "app/worker.h"
#include "sys/clock.h"
#include "sys/dev.h"
#include "sys/event.h"
#include "util/err.h"

#define THREADS_MAX 256u
#define ANSWER_MS   5000u /* how long we wait for the node's answer */
#define STRUCT_RULE                                                                                \
  ": begin with RPCNET_SIZE, and set nothing that this version of librpcnet-app does not know"

/* Remembers the first error; later ones are ignored. */
__attribute__((format(printf, 2, 3))) static int fail(struct rpcnet_app *app, const char *format,
                                                      ...) {
  if (app->error[0] != '\0')
    return RPCNET_ERROR;
  va_list args;
  va_start(args, format);
  (void)vsnprintf(app->error, sizeof(app->error), format, args);
  va_end(args);
  return RPCNET_ERROR;
}

/* --- open --- */

bool rn_app_take_struct(void *to, size_t to_bytes, const void *from, uint32_t from_bytes) {
  memcpy(to, from, from_bytes < to_bytes ? from_bytes : to_bytes);
  for (size_t i = to_bytes; i < from_bytes; i++) {
    if (((const uint8_t *)from)[i] != 0)
      return false;
  }
  return from_bytes >= sizeof(uint32_t);
}

static uint32_t or_default(uint32_t value, uint32_t by_default) {
  return value != 0 ? value : by_default;
}

/* The deployment decides whether a service starts before its node, so its code need not. */
static bool take_wait_from_environment(struct rpcnet_app *app) {
  const char *text = getenv("RPCNET_APP_WAIT_MS");
  if (app->options.wait_ms != 0 || text == NULL)
    return true;
  const unsigned long long ms = strtoull(text, NULL, 10);
  if (text[strspn(text, "0123456789")] != '\0' || ms > UINT32_MAX) {
    (void)fail(app, "RPCNET_APP_WAIT_MS is not a number of milliseconds, such as 60000");
    return false;
  }
  app->options.wait_ms = (uint32_t)ms;
  return true;
}

static bool take_options(struct rpcnet_app *app, const struct rpcnet_app_options *given) {
  struct rpcnet_app_options *o = &app->options;
  if (given != NULL && !rn_app_take_struct(o, sizeof(*o), given, given->size)) {
    (void)fail(app, "options" STRUCT_RULE);
    return false;
  }
  o->threads = or_default(o->threads, 1);
  o->drain_ms = or_default(o->drain_ms, 8000);
  const char *name = o->name != NULL ? o->name : program_invocation_short_name;
  (void)snprintf(app->name, sizeof(app->name), "%s", name);
  o->name = app->name;
  if (o->threads > THREADS_MAX || o->spin_us > 1000000) {
    (void)fail(app, "options: threads is 1 to %u, spin_us 1 to 1,000,000", THREADS_MAX);
    o->threads = 1;
    return false;
  }
  return take_wait_from_environment(app);
}

static bool take_socket(struct rpcnet_app *app, const char *path) {
  if (path == NULL)
    path = getenv("RPCNET_APP_SOCKET");
  if (path == NULL)
    return true; /* attach searches for it */
  const int len = snprintf(app->socket, sizeof(app->socket), "%s", path);
  if (len > 0 && (size_t)len < sizeof(app->socket))
    return true;
  (void)fail(app, "%s: a socket's path has 1 to %zu bytes", path, sizeof(app->socket) - 1);
  return false;
}

/* Attaches the first worker, and waits for a node that is not there yet. */
static void attach(struct rpcnet_app *app) {
  struct rn_app_thread *w = &app->workers[0];
  const uint64_t end_ns = rn_sys_now_ns() + app->options.wait_ms * RN_NS_PER_MS;
  const bool searches = app->socket[0] == '\0';
  for (;;) {
    if (searches && w->state == RN_WORKER_AWAY)
      rn_dev_socket(RN_ATTACH_SOCKET, RN_DEV_APPS, app->socket);
    int err = w->state == RN_WORKER_AWAY ? rn_app_thread_connect(w) : RN_OK;
    if (err == RN_OK)
      err = rn_worker_settle(w, ANSWER_MS);
    if (err == RN_OK) {
      w->news = false;
      return;
    }
    const bool late = rn_sys_now_ns() >= end_ns;
    if (err == RN_ERR_TIMEOUT && !late)
      continue; /* a node that starts answers as soon as it serves */
    if (err == RN_ERR_TIMEOUT)
      rn_app_thread_trouble(w, "%s: the node does not answer", app->socket);
    if (err != RN_ERR_AGAIN || late)
      break;
    (void)poll(NULL, 0, (int)w->pause_ms);
  }
  const bool found_none = searches && access(app->socket, F_OK) != 0 && errno == ENOENT;
  (void)fail(app, "%s%s", w->trouble,
             found_none ? ". Start one first, for example with rpcnetd --dev" : "");
}

struct rpcnet_app *rn_app_open(const char *socket, int connected,
                               const struct rpcnet_app_options *options) {
  uint32_t workers = 1;
  if (options != NULL && options->size >= 2 * sizeof(uint32_t) && options->threads <= THREADS_MAX)
    workers = or_default(options->threads, 1);
  struct rpcnet_app *app = calloc(1, sizeof(*app) + workers * sizeof(app->workers[0]));
  if (app == NULL)
    return NULL;
  rn_link_watch_forks();
  app->forks = rn_forks();
  app->worker_count = 1;
  app->connected = connected;
  pthread_mutex_init(&app->lock, NULL);
  const bool ok = take_options(app, options) && take_socket(app, socket);
  if (rn_app_thread_init(&app->workers[0], app) != RN_OK)
    (void)fail(app, "%s", app->workers[0].trouble);
  else if (ok)
    attach(app);
  return app;
}

struct rpcnet_app *rpcnet_app_open(const char *socket, const struct rpcnet_app_options *options) {
  return rn_app_open(socket, -1, options);
}

/* --- common to all functions --- */

/* The worker whose thread this is, or NULL. */
static struct rn_app_thread *own_worker(const struct rpcnet_app *app) {
  for (uint32_t i = 0; i < app->worker_count && app->forks == rn_forks(); i++) {
    if (pthread_equal(app->workers[i].thread, pthread_self()))
      return (struct rn_app_thread *)(uintptr_t)&app->workers[i];
  }
  return NULL;
}

/* The same, but NULL also when the application has failed. */
static struct rn_app_thread *usable_worker(const struct rpcnet_app *app) {
  struct rn_app_thread *w = app != NULL ? own_worker(app) : NULL;
  return w != NULL && app->error[0] == '\0' ? w : NULL;
}

const char *rpcnet_app_error(const struct rpcnet_app *app) {
  if (app == NULL)
    return "no memory for an application";
  if (app->forks != rn_forks())
    return "the application belongs to the parent of this process: open one here";
  const struct rn_app_thread *w = own_worker(app);
  if (w == NULL)
    return "the application belongs to another thread: open one in each thread";
  return app->error[0] != '\0' ? app->error : w->trouble;
}

/* --- methods --- */

/* With the application's lock held: has the workers tell the node what has changed. */
static void announce(struct rpcnet_app *app) {
  app->version++;
  for (uint32_t i = 0; i < app->worker_count; i++)
    rn_sys_event_ring(app->workers[i].poke);
}

static void put_method(struct rpcnet_app *app, uint32_t number, struct rn_method *m) {
  rn_method_release(app->methods[number]);
  app->methods[number] = m;
  announce(app);
}

static int find(const struct rpcnet_app *app, const char *name) {
  for (uint32_t n = 0; n < RN_ATTACH_METHODS_MAX; n++) {
    if (app->methods[n] != NULL && strcmp(app->methods[n]->name, name) == 0)
      return (int)n;
  }
  return -1;
}

/* Puts m into the table. Returns its number, or -1 with the reason in *why. */
static int enter(struct rpcnet_app *app, struct rn_method *m, const char **why) {
  if (find(app, m->name) >= 0) {
    *why = "the application serves this method already";
    return -1;
  }
  /* Numbers are used in turn, so that a number is reused as late as possible: calls of its old
   * method may still be in progress. */
  for (uint32_t i = 0; i < RN_ATTACH_METHODS_MAX; i++) {
    const uint32_t n = app->next_number++ % RN_ATTACH_METHODS_MAX;
    if (app->methods[n] == NULL) {
      m->group = rn_declared_group(&app->declared, m->name);
      put_method(app, n, m);
      return (int)n;
    }
  }
  *why = "an application serves at most 256 methods";
  return -1;
}

/* Before the application has started, an error is remembered. Later it only makes one function
 * fail. */
static int refuse(struct rn_app_thread *w) {
  return w->app->started ? RPCNET_ERROR : fail(w->app, "%s", w->trouble);
}

/* Adds a method and tells the node. The application owns m from then on, also after an error. */
static int serve(struct rn_app_thread *w, struct rn_method *m) {
  struct rpcnet_app *app = w->app;
  const char *why = NULL;
  pthread_mutex_lock(&app->lock);
  const int number = enter(app, m, &why);
  pthread_mutex_unlock(&app->lock);
  if (number < 0) {
    rn_app_thread_trouble(w, "%s: %s", m->name, why);
    rn_method_release(m);
    return refuse(w);
  }
  if (w->state != RN_WORKER_HERE)
    return RPCNET_OK; /* the node will hear of it when it is back */
  const int err = rn_worker_settle(w, ANSWER_MS);
  if (err == RN_ERR_TIMEOUT)
    rn_app_thread_trouble(w, "%s: the node does not answer", app->socket);
  else if (!rn_app_thread_is_refused(w, (uint32_t)number))
    return RPCNET_OK;
  pthread_mutex_lock(&app->lock);
  if (app->methods[number] == m)
    put_method(app, (uint32_t)number, NULL);
  pthread_mutex_unlock(&app->lock);
  return refuse(w);
}

static int add(struct rpcnet_app *app, const char *name, const struct rn_method *given) {
  struct rn_app_thread *w = usable_worker(app);
  if (w == NULL)
    return RPCNET_ERROR;
  const size_t len = name != NULL ? strlen(name) : 0;
  if (len == 0 || len >= RN_ATTACH_TEXT_BYTES) {
    rn_app_thread_trouble(w, "a method's name has 1 to %u bytes", RN_ATTACH_TEXT_BYTES - 1);
    return refuse(w);
  }
  if (!given->streaming && given->unary == NULL) {
    rn_app_thread_trouble(w, "%s: a unary method needs a handler", name);
    return refuse(w);
  }
  struct rn_method *m = malloc(sizeof(*m) + len + 1);
  if (m == NULL) {
    rn_app_thread_trouble(w, "%s: no memory for the method", name);
    return refuse(w);
  }
  memcpy(m, given, sizeof(*m));
  memcpy(m->name, name, len + 1);
  return serve(w, m);
}

int rpcnet_app_concurrency(struct rpcnet_app *app, const char *methods, uint32_t places,
                           const char *group) {
  struct rn_app_thread *w = usable_worker(app);
  if (w == NULL)
    return RPCNET_ERROR;
  pthread_mutex_lock(&app->lock);
  const int err = rn_declare_group(w, methods, places, group);
  pthread_mutex_unlock(&app->lock);
  return err == RN_OK ? RPCNET_OK : refuse(w);
}

int rpcnet_app_describe(struct rpcnet_app *app, const char *method, const char *text, size_t len) {
  struct rn_app_thread *w = usable_worker(app);
  if (w == NULL)
    return RPCNET_ERROR;
  pthread_mutex_lock(&app->lock);
  const int err = rn_declare_description(w, method, text, len);
  pthread_mutex_unlock(&app->lock);
  return err == RN_OK ? RPCNET_OK : refuse(w);
}

int rpcnet_app_unary(struct rpcnet_app *app, const char *name, rpcnet_handler *handler) {
  return add(app, name, &(struct rn_method){ .refs = 1, .unary = handler });
}

int rpcnet_app_idempotent(struct rpcnet_app *app, const char *name, rpcnet_handler *handler) {
  return add(app, name, &(struct rn_method){ .refs = 1, .unary = handler, .idempotent = true });
}

int rpcnet_app_stream(struct rpcnet_app *app, const char *name,
                      const struct rpcnet_stream_events *events) {
  struct rn_method m = { .refs = 1, .streaming = true };
  struct rn_app_thread *w = usable_worker(app);
  if (w != NULL &&
      (events == NULL || !rn_app_take_struct(&m.events, sizeof(m.events), events, events->size))) {
    rn_app_thread_trouble(w, "%s: events" STRUCT_RULE, name);
    return refuse(w);
  }
  return add(app, name, &m);
}

enum method_change { METHOD_REMOVE, METHOD_PAUSE, METHOD_RESUME };

static int change_method(struct rpcnet_app *app, const char *name, enum method_change how) {
  struct rn_app_thread *w = usable_worker(app);
  if (w == NULL)
    return RPCNET_ERROR;
  pthread_mutex_lock(&app->lock);
  const int number = find(app, name);
  if (number >= 0 && how == METHOD_REMOVE) {
    put_method(app, (uint32_t)number, NULL);
  } else if (number >= 0) {
    app->methods[number]->is_paused = how == METHOD_PAUSE;
    announce(app);
  }
  pthread_mutex_unlock(&app->lock);
  if (number < 0) {
    rn_app_thread_trouble(w, "%s: the application does not serve this method", name);
    return refuse(w);
  }
  if (how == METHOD_RESUME && rn_app_thread_is_refused(w, (uint32_t)number))
    w->link->served[number].state = RN_SERVED_FORGOTTEN; /* asks the node again */
  if (w->state == RN_WORKER_HERE)
    (void)rn_worker_settle(w, ANSWER_MS);
  return how == METHOD_RESUME && rn_app_thread_is_refused(w, (uint32_t)number) ? refuse(w)
                                                                               : RPCNET_OK;
}

int rpcnet_app_remove(struct rpcnet_app *app, const char *name) {
  return change_method(app, name, METHOD_REMOVE);
}

int rpcnet_app_pause(struct rpcnet_app *app, const char *name, int paused) {
  return change_method(app, name, paused != 0 ? METHOD_PAUSE : METHOD_RESUME);
}

/* --- for programs with their own event loop --- */

int rpcnet_app_fd(struct rpcnet_app *app) {
  struct rn_app_thread *w = usable_worker(app);
  return w != NULL ? w->epoll : -1;
}

int rpcnet_app_process(struct rpcnet_app *app, uint32_t max) {
  struct rn_app_thread *w = usable_worker(app);
  if (w == NULL)
    return RPCNET_ERROR;
  if (app->options.threads > 1)
    return fail(app, "rpcnet_app_process: options.threads is for rpcnet_app_run");
  if (w->link != NULL && w->link->in_turn)
    return 0; /* called by a handler */
  app->started = true;
  rn_app_thread_woken(w);
  if (w->left)
    return RPCNET_CLOSED;
  if (w->link == NULL)
    return 0;
  if (max == 0 || max > INT32_MAX)
    max = INT32_MAX;
  rn_link_awake(w->link);
  const uint32_t done = rn_link_turn(w->link, max);
  if (w->link->broken || !rn_link_sleep(w->link))
    rn_sys_event_ring(w->poke); /* the descriptor stays readable */
  return (int)done;
}

/* --- the end --- */

void rpcnet_app_stop(struct rpcnet_app *app) {
  if (app == NULL)
    return;
  app->stoppers++;
  app->stopping = true;
  for (uint32_t i = 0; i < app->worker_count && app->forks == rn_forks(); i++) {
    rn_app_thread_leave(&app->workers[i]);
    rn_sys_event_ring(app->workers[i].poke);
  }
  app->stoppers--;
}

void rpcnet_app_drain(struct rpcnet_app *app) {
  if (app != NULL && !app->stopping)
    app->last_resort_ms = app->options.drain_ms;
  rpcnet_app_stop(app);
}

void rpcnet_app_close(struct rpcnet_app *app) {
  const struct rn_app_thread *w = app != NULL ? own_worker(app) : NULL;
  const bool in_handler = w != NULL && w->link != NULL && w->link->in_turn;
  if (app == NULL || in_handler || (w == NULL && app->forks == rn_forks()))
    return;
  while (w != NULL && app->stoppers > 0)
    sched_yield(); /* the node can answer LEAVE before rpcnet_app_stop has returned */
  for (uint32_t i = 0; i < app->worker_count; i++)
    rn_app_thread_fini(&app->workers[i]);
  for (uint32_t n = 0; n < RN_ATTACH_METHODS_MAX; n++)
    rn_method_release(app->methods[n]);
  rn_declared_fini(&app->declared);
  pthread_mutex_destroy(&app->lock);
  free(app);
}
