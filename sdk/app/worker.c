/* sdk/app/worker.c: the connection to the node, and its messages (attach/hello.h). */
#include "app/worker.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/timerfd.h>
#include <sys/un.h>
#include <unistd.h>

#include "app/bells.h"
#include "sys/channel.h"
#include "sys/clock.h"
#include "sys/dev.h"
#include "sys/event.h"
#include "util/err.h"

#define PAUSE_LEAST_MS 10u
#define PAUSE_MOST_MS  1000u
#define ANSWER_MS      5000u /* how long we wait for WELCOME */

void rn_app_thread_trouble(struct rn_app_thread *w, const char *format, ...) {
  va_list args;
  va_start(args, format);
  (void)vsnprintf(w->trouble, sizeof(w->trouble), format, args);
  va_end(args);
  w->news = true;
}

/* --- LEAVE from another thread --- */

void rn_app_thread_leave(struct rn_app_thread *w) {
  const struct rn_attach_msg m = { .type = RN_ATTACH_LEAVE, .number = w->app->last_resort_ms };
  uint32_t use = RN_SOCKET_LENT;
  if (atomic_compare_exchange_strong(&w->socket_use, &use, RN_SOCKET_SENDING))
    w->socket_use = rn_sys_send(w->sock, &m, sizeof(m), NULL, 0) == RN_OK ? RN_SOCKET_LEAVE_SENT
                                                                          : RN_SOCKET_OWN;
}

/* Call this before any use of the socket, or of w->asked. */
static void take_socket_back(struct rn_app_thread *w) {
  uint32_t use = w->socket_use;
  while (use == RN_SOCKET_SENDING ||
         !atomic_compare_exchange_strong(&w->socket_use, &use, RN_SOCKET_OWN)) {
    sched_yield();
    use = w->socket_use;
  }
  if (use == RN_SOCKET_LEAVE_SENT)
    w->asked = RN_ATTACH_LEAVE;
}

static void lend_socket(struct rn_app_thread *w) {
  w->socket_use = RN_SOCKET_LENT;
  if (w->app->stopping) /* rpcnet_app_stop came too early to see that */
    rn_app_thread_leave(w);
}

/* --- descriptors --- */

enum source { SOCKET, BELL, POKE, ALARM };

static bool watch(struct rn_app_thread *w, int fd, enum source what) {
  struct epoll_event ev = { .events = EPOLLIN, .data.u32 = what };
  return epoll_ctl(w->epoll, EPOLL_CTL_ADD, fd, &ev) == 0;
}

int rn_app_thread_init(struct rn_app_thread *w, struct rpcnet_app *app) {
  w->app = app;
  w->thread = pthread_self();
  w->sock = w->poke = w->alarm = -1;
  w->pause_ms = PAUSE_LEAST_MS;
  w->epoll = epoll_create1(EPOLL_CLOEXEC);
  if (w->epoll >= 0 && rn_sys_event(&w->poke) == RN_OK)
    w->alarm = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK);
  if (w->alarm >= 0 && watch(w, w->poke, POKE) && watch(w, w->alarm, ALARM))
    return RN_OK;
  rn_app_thread_trouble(w, "no descriptors left: %s", strerror(errno));
  return RN_ERR_SYS;
}

/* Closing a descriptor does not remove it from epoll while another process has it too: the node, or
 * a child of ours. */
static void unwatch(const struct rn_app_thread *w, int fd) {
  if (fd >= 0)
    (void)epoll_ctl(w->epoll, EPOLL_CTL_DEL, fd, NULL);
}

static void close_fd(int *fd) {
  if (*fd >= 0)
    close(*fd);
  *fd = -1;
}

static void set_alarm(struct rn_app_thread *w, uint32_t ms) {
  const struct itimerspec at = { .it_value = { .tv_sec = ms / 1000,
                                               .tv_nsec = (long)(ms % 1000) * 1000000 } };
  (void)timerfd_settime(w->alarm, 0, &at, NULL);
}

/* Cleans up after the connection has ended, and sets the alarm for the next attempt. */
static void disconnect(struct rn_app_thread *w) {
  take_socket_back(w);
  unwatch(w, w->sock);
  unwatch(w, w->link != NULL ? w->link->bell : -1);
  int sock = w->sock;
  w->sock = -1;
  w->state = RN_WORKER_AWAY;
  w->asked = 0;
  w->over = false;
  if (w->link != NULL)
    rn_link_orphan(w->link); /* tells handlers, which may call us */
  w->link = NULL;
  close_fd(&sock);
  set_alarm(w, w->pause_ms);
  w->pause_ms = w->pause_ms * 2 < PAUSE_MOST_MS ? w->pause_ms * 2 : PAUSE_MOST_MS;
}

/* Tells the node that we leave. Otherwise it would take the end of the connection for a crash. */
static void say_goodbye(const struct rn_app_thread *w) {
  const struct rn_attach_msg m = { .type = RN_ATTACH_LEAVE };
  if (w->state == RN_WORKER_HERE && !w->left && w->asked != RN_ATTACH_LEAVE)
    (void)rn_sys_send(w->sock, &m, sizeof(m), NULL, 0);
}

void rn_app_thread_fini(struct rn_app_thread *w) {
  if (w->link != NULL && w->link->forks != rn_forks()) {
    rn_link_abandon(w->link);
  } else if (w->link != NULL) {
    take_socket_back(w);
    say_goodbye(w);
    rn_link_orphan(w->link);
  }
  w->link = NULL;
  close_fd(&w->sock);
  close_fd(&w->epoll);
  close_fd(&w->poke);
  close_fd(&w->alarm);
}

/* --- attaching --- */

int rn_app_thread_connect(struct rn_app_thread *w) {
  const struct rpcnet_app *app = w->app;
  struct sockaddr_un to = { .sun_family = AF_UNIX };
  memcpy(to.sun_path, app->socket, sizeof(to.sun_path));
  struct rn_attach_msg hello = { .type = RN_ATTACH_HELLO,
                                 .version = RN_ATTACH_VERSION,
                                 .version_least = RN_ATTACH_VERSION_LEAST,
                                 .number = app->options.drain_ms,
                                 .calls = app->options.calls };
  (void)snprintf(hello.text, sizeof(hello.text), "%s", app->name);
  const bool given = app->connected >= 0;
  w->sock = given ? fcntl(app->connected, F_DUPFD_CLOEXEC, 0)
                  : socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  /* A node that is full may have hung up already. Its refusal can still be read. */
  if (w->sock >= 0 && (given || connect(w->sock, (struct sockaddr *)&to, sizeof(to)) == 0) &&
      (rn_sys_send(w->sock, &hello, sizeof(hello), NULL, 0) == RN_OK ||
       (!given && errno == EPIPE)) &&
      watch(w, w->sock, SOCKET)) {
    w->state = RN_WORKER_GREETING;
    set_alarm(w, ANSWER_MS);
    return RN_OK;
  }
  const int why = errno;
  disconnect(w);
  if (why == EACCES || why == EPERM) {
    rn_app_thread_trouble(
        w,
        "%s: this user may not attach to the node: it has to be in the group that owns the socket",
        app->socket);
    return RN_ERR_SYS;
  }
  struct stat st;
  if (stat(app->socket, &st) == 0 && !S_ISSOCK(st.st_mode)) {
    rn_app_thread_trouble(w, "%s: this is no socket, so no rpcnet node can be reached there",
                          app->socket);
    return RN_ERR_SYS;
  }
  rn_app_thread_trouble(w, "%s: %s%s", rn_dev_socket_name(app->socket), strerror(why),
                        why == ENOENT || why == ECONNREFUSED ? ": no rpcnet node is running there"
                                                             : "");
  return RN_ERR_AGAIN;
}

/* Takes the descriptors of WELCOME, all or none. */
static bool welcomed(struct rn_app_thread *w, const struct rn_attach_msg *m, const int *fds,
                     size_t fd_count) {
  if (m->version >= RN_ATTACH_VERSION_LEAST && m->version <= RN_ATTACH_VERSION)
    w->link = rn_link_new(m, fds, fd_count, w->sock, w->poke, w->app->options.user);
  if (w->link == NULL) {
    for (size_t i = 0; i < fd_count; i++)
      close(fds[i]);
    rn_app_thread_trouble(
        w, "%s: the node's welcome makes no sense, or there is no memory for its rings",
        w->app->socket);
    return false;
  }
  w->link->stopping = &w->app->stopping;
  if (!watch(w, w->link->bell, BELL))
    return false;
  if (!rn_link_sleep(w->link))
    rn_sys_event_ring(w->poke);
  w->state = RN_WORKER_HERE;
  w->version = w->app->version - 1;
  w->pause_ms = PAUSE_LEAST_MS;
  w->news |= w->trouble[0] != '\0';
  w->trouble[0] = '\0';
  set_alarm(w, 0);
  return true;
}

/* --- methods --- */

/* A method that the node does not know any more keeps its number while calls use it, and while a
 * call that was sent before may still arrive. That goes for a refused method, too: some of the
 * node's lcores may have accepted it. */
static bool is_free(const struct rn_link *l, const struct rn_served *s) {
  return s->calls == 0 && s->drained != l->drained;
}

/* Gives the number of s to a method, which may be NULL. False: the number is not free yet. */
static bool replace(const struct rn_link *l, struct rn_served *s, struct rn_method *with) {
  if (s->method != NULL && !is_free(l, s))
    return false;
  rn_method_release(s->method);
  *s = (struct rn_served){ .method = with, .state = RN_SERVED_FORGOTTEN };
  if (with != NULL)
    with->refs++;
  return true;
}

/* Writes the request for the next difference between the application's methods and those that the
 * node knows. False: no request is due. Hold the application's lock. */
static bool next_request(struct rn_app_thread *w, struct rn_attach_msg *m) {
  bool must_wait = false;
  for (uint32_t n = 0; n < RN_ATTACH_METHODS_MAX; n++) {
    struct rn_served *s = &w->link->served[n];
    struct rn_method *want = w->app->methods[n];
    const bool is_same = s->method == want;
    if (is_same &&
        (want == NULL || s->state != (want->is_paused ? RN_SERVED_YES : RN_SERVED_FORGOTTEN)))
      continue;
    m->number = n;
    if (s->method != NULL && s->state == RN_SERVED_YES) {
      m->type = RN_ATTACH_FORGET;
      m->kind = is_same;
      return true;
    }
    if (!is_same && !replace(w->link, s, want)) {
      must_wait = true;
      continue;
    }
    if (want == NULL || want->is_paused)
      continue;
    s->state = RN_SERVED_ASKED;
    m->type = RN_ATTACH_SERVE;
    m->kind = want->streaming ? RN_ATTACH_STREAMING : RN_ATTACH_UNARY;
    m->idempotent = want->idempotent;
    if (want->group != NULL) { /* an older node ignores both */
      m->group = want->group->key;
      m->calls = want->group->places;
    }
    rn_declared_publish(&w->app->declared, w->link);
    (void)snprintf(m->text, sizeof(m->text), "%s", want->name);
    return true;
  }
  if (must_wait)
    set_alarm(w, PAUSE_LEAST_MS);
  else
    w->version = w->app->version;
  return false;
}

/* Sends the next request, if it is time for one. */
static void ask(struct rn_app_thread *w) {
  if (w->socket_use == RN_SOCKET_LENT && w->version == w->app->version && !w->app->stopping)
    return;
  take_socket_back(w);
  if (w->state != RN_WORKER_HERE || w->asked != 0 || w->left)
    return;
  struct rn_attach_msg m = { .type = w->app->stopping ? RN_ATTACH_LEAVE : 0 };
  m.number = m.type != 0 ? w->app->last_resort_ms : 0;
  if (m.type == 0 && w->version != w->app->version) {
    rn_link_collect(w->link);
    pthread_mutex_lock(&w->app->lock);
    (void)next_request(w, &m);
    pthread_mutex_unlock(&w->app->lock);
  }
  if (m.type == 0)
    lend_socket(w);
  if (m.type == 0 || rn_sys_send(w->sock, &m, sizeof(m), NULL, 0) != RN_OK)
    return; /* an error is seen when the connection is read */
  w->asked = m.type;
  w->asked_number = m.type != RN_ATTACH_LEAVE ? m.number : 0;
}

bool rn_app_thread_is_refused(const struct rn_app_thread *w, uint32_t number) {
  return w->link != NULL && w->link->served[number].method != NULL &&
         w->link->served[number].state == RN_SERVED_REFUSED;
}

/* --- the node's answers --- */

static bool answered(struct rn_app_thread *w, const struct rn_attach_msg *m) {
  struct rn_served *s = &w->link->served[w->asked_number];
  const bool done = m->type == RN_ATTACH_DONE;
  if (w->asked == RN_ATTACH_LEAVE) {
    w->left = true;
  } else if (w->asked == RN_ATTACH_SERVE) {
    s->state = done ? RN_SERVED_YES : RN_SERVED_REFUSED;
    s->drained = w->link->drained;
    if (!done)
      rn_app_thread_trouble(w, "the node refuses the method %s: %s", s->method->name, m->text);
  } else if (w->asked == RN_ATTACH_FORGET) {
    s->state = RN_SERVED_FORGOTTEN;
    s->drained = w->link->drained;
  } else {
    return false;
  }
  w->asked = 0;
  return true;
}

/* Handles the next message of control, if there is one. False: the connection is over. */
static bool read_message(struct rn_app_thread *w) {
  struct rn_attach_msg m;
  int fds[RN_SYS_CHANNEL_FDS_MAX];
  size_t len, fd_count = RN_SYS_CHANNEL_FDS_MAX;
  int err = rn_sys_recv(w->sock, &m, sizeof(m), &len, fds, &fd_count);
  if (err == RN_ERR_CLOSED) /* a reset for an unread HELLO is reported ahead of the refusal */
    err = rn_sys_recv(w->sock, &m, sizeof(m), &len, fds, &fd_count);
  if (err == RN_ERR_AGAIN)
    return true;
  if (err == RN_ERR_TOOBIG && w->state == RN_WORKER_GREETING) {
    rn_app_thread_trouble(w,
                          "%s: too few descriptors are left to attach: a thread takes five, and "
                          "the process two for each lcore; raise ulimit -n",
                          w->app->socket);
    return false;
  }
  if (err != RN_OK) {
    rn_app_thread_trouble(w, "%s: the node has ended the connection", w->app->socket);
    return false;
  }
  take_socket_back(w);
  const bool whole = len == sizeof(m) && memchr(m.text, '\0', sizeof(m.text)) != NULL;
  if (whole && m.type == RN_ATTACH_WELCOME && w->state == RN_WORKER_GREETING)
    return welcomed(w, &m, fds, fd_count);
  for (size_t i = 0; i < fd_count; i++)
    close(fds[i]);
  if (whole && m.type == RN_ATTACH_REFUSED && w->asked == 0) {
    rn_app_thread_trouble(w, "%s: the node refuses this application: %s", w->app->socket, m.text);
    return false;
  }
  if (whole && (m.type == RN_ATTACH_DONE || m.type == RN_ATTACH_REFUSED) &&
      w->state == RN_WORKER_HERE && answered(w, &m))
    return true;
  rn_app_thread_trouble(w, "%s: what the node says makes no sense", w->app->socket);
  return false;
}

static bool read_one(struct rn_app_thread *w) {
  if (w->state != RN_WORKER_GREETING)
    return read_message(w);
  rn_bells_lock();
  const bool goes_on = read_message(w);
  rn_bells_unlock();
  return goes_on;
}

int rn_worker_settle(struct rn_app_thread *w, uint32_t timeout_ms) {
  const uint64_t end_ns = rn_sys_now_ns() + timeout_ms * RN_NS_PER_MS;
  while (w->state != RN_WORKER_AWAY) {
    ask(w);
    if ((w->asked == 0 || w->asked == RN_ATTACH_LEAVE) && w->state == RN_WORKER_HERE)
      return RN_OK; /* or the rest has to wait until calls have ended */
    const uint64_t now_ns = rn_sys_now_ns();
    struct pollfd p = { .fd = w->sock, .events = POLLIN };
    if (now_ns >= end_ns)
      return RN_ERR_TIMEOUT;
    if (poll(&p, 1, (int)((end_ns - now_ns) / RN_NS_PER_MS) + 1) > 0 && !read_one(w)) {
      /* With a link we may be in a handler, and its call must stay valid. So
       * rn_app_thread_events ends the connection later. */
      w->over = w->link != NULL;
      if (!w->over)
        disconnect(w);
      rn_sys_event_ring(w->poke);
      break;
    }
  }
  return RN_ERR_CLOSED;
}

/* --- events --- */

static void on_alarm(struct rn_app_thread *w) {
  (void)rn_sys_event_clear(w->alarm); /* a timerfd is read like an eventfd */
  if (w->state == RN_WORKER_GREETING) {
    rn_app_thread_trouble(w, "%s: the node does not answer", w->app->socket);
    disconnect(w);
  } else if (w->state == RN_WORKER_AWAY && !w->app->stopping) {
    (void)rn_app_thread_connect(w);
  }
}

/* Each lcore's ring of the bell is a message of its own, and each rings once for a sleep. So with
 * one lcore, no read is spent to see that there is no more. A rest would wake the thread again. */
static bool clear_bell(const struct rn_link *l) {
  uint32_t count = 0;
  while (l != NULL && count < l->lcore_count && rn_sys_event_clear(l->bell))
    count++;
  return count > 0;
}

void rn_app_thread_events(struct rn_app_thread *w, int timeout_ms) {
  struct epoll_event ev[4];
  const int n = epoll_wait(w->epoll, ev, 4, timeout_ms);
  for (int i = 0; i < n; i++) {
    switch (ev[i].data.u32) {
    case SOCKET:
      w->over |= w->sock >= 0 && !read_one(w);
      break;
    case BELL:
      (void)clear_bell(w->link);
      break;
    case POKE:
      (void)rn_sys_event_clear(w->poke);
      break;
    case ALARM:
      on_alarm(w);
      break;
    }
  }
  if (w->link != NULL && w->link->broken)
    rn_app_thread_trouble(w, "%s: the node's calls make no sense, or there is no memory for them",
                          w->app->socket);
  if (w->over || (w->link != NULL && w->link->broken))
    disconnect(w);
  ask(w);
  if (w->state != RN_WORKER_HERE && w->app->stopping)
    w->left = true;
}

void rn_app_thread_woken(struct rn_app_thread *w) {
  const uint64_t now_ns = rn_link_coarse_ns();
  const bool may_be_bell = w->link != NULL && w->link->asleep && now_ns == w->looked_ns;
  if (may_be_bell && clear_bell(w->link))
    return;
  w->looked_ns = now_ns;
  rn_app_thread_events(w, 0);
}
