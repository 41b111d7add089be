/* control/apps/apps.c: connections of applications, and how their attachments end. */
#include "control/apps/apps_priv.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <unistd.h>

#include "control/config/users.h"
#include "control/node/startup.h"
#include "sys/channel.h"
#include "sys/clock.h"
#include "util/err.h"

#ifndef SO_PEERPIDFD
#define SO_PEERPIDFD 77 /* Linux 6.5 */
#endif

static_assert(RN_ATTACH_APPS_MAX == 512, "as the refusals say");

#define SILENCE_MS   5000u
#define ASKS_PER_S   200u
#define ASKS_BURST   1024u /* four times RN_ATTACH_METHODS_MAX */
#define UNREAD_MAX   64u
#define LOG_EVERY_NS (100 * RN_NS_PER_MS)
#define LOG_BURST    100u

/* ---- words ---- */

const char *rn_app_who(const struct rn_app *app, char *out) {
  char user[RN_USER_BYTES];
  snprintf(out, RN_APP_WHO_BYTES, "%s (pid %u, user %s)", app->name[0] != '\0' ? app->name : "?",
           app->pid, rn_user_name(app->uid, user));
  return out;
}

bool rn_apps_may_log(struct rn_apps *a) {
  uint64_t held_back;
  if (!rn_log_may(&a->log_limit, rn_sys_now_ns(), LOG_EVERY_NS, LOG_BURST, &held_back))
    return false;
  if (held_back > 0)
    rn_info("applications: %llu more lines were suppressed", (unsigned long long)held_back);
  return true;
}

static void remember_end(struct rn_app *app, const char *why) {
  struct rn_apps *a = app->apps;
  struct rn_app_ended *e = &a->ended[a->ended_count % RN_APPS_ENDED_MAX];
  *e = (struct rn_app_ended){ .wall_ns = rn_sys_wall_ns(),
                              .lived_ns = rn_sys_now_ns() - app->since_ns,
                              .calls = app->use.calls,
                              .pid = app->pid,
                              .uid = app->uid };
  memcpy(e->name, app->name, sizeof(e->name));
  snprintf(e->why, sizeof(e->why), "%.*s", (int)sizeof(e->why) - 1, why);
  app->ended = ++a->ended_count;
}

/* ---- the end ---- */

static void on_closed(uv_handle_t *h) {
  struct rn_app *app = h->data;
  if (--app->open_handles == 0 && app->apps == NULL)
    free(app);
}

static void close_handle(struct rn_app *app, uv_handle_t *h) {
  if (h->data == app && !uv_is_closing(h)) /* it was set up */
    uv_close(h, on_closed);
}

void rn_app_close_fds(struct rn_app *app) {
  for (uint32_t i = 0; i < app->fd_count; i++)
    close(app->fds[i]);
  app->fd_count = 0;
  if (app->bell != 0)
    close(app->bell);
  app->bell = 0;
}

static void free_methods(struct rn_app *app) {
  while (!rn_list_empty(&app->methods)) {
    struct rn_app_method *m = RN_LIST_ENTRY(app->methods.next, struct rn_app_method, node);
    rn_list_remove(&m->node);
    free(m);
  }
}

void rn_app_release(struct rn_app *app) {
  struct rn_apps *a = app->apps;
  a->of[app->place] = NULL;
  rn_share_give(a->share, app->holder, 1);
  if (a->share->held[app->holder] == 0)
    rn_apps_close_bells(a, app->holder);
  a->node->stats.apps--;
  free_methods(app);
  app->apps = NULL;
  if (app->open_handles == 0)
    free(app);
}

/* Reads what the application still sent. If a socket is closed with unread messages, the other side
 * loses our last message. */
static void read_rest(int fd) {
  struct rn_attach_msg m;
  size_t len;
  int err = RN_OK;
  for (uint32_t i = 0; i < UNREAD_MAX && (err == RN_OK || err == RN_ERR_TOOBIG); i++)
    err = rn_sys_recv_untrusted(fd, &m, sizeof(m), &len);
}

static void send_refusal(int fd, const char *why) {
  struct rn_attach_msg m = { .type = RN_ATTACH_REFUSED };
  snprintf(m.text, sizeof(m.text), "%s", why);
  (void)rn_sys_send(fd, &m, sizeof(m), NULL, 0);
  read_rest(fd);
}

static void close_connection(struct rn_app *app) {
  close_handle(app, (uv_handle_t *)&app->socket);
  close_handle(app, (uv_handle_t *)&app->process);
  close_handle(app, (uv_handle_t *)&app->silence);
  rn_parcel_hang_up(app->fd);
  rn_apps_deposit(app->apps);
  if (app->pidfd >= 0)
    close(app->pidfd);
  app->fd = app->pidfd = -1;
  rn_app_close_fds(app);
}

/* Makes the data plane forget the attachment. */
static void end_attachment(struct rn_app *app) {
  if (!app->apps->ready) {
    rn_app_release(app);
    return;
  }
  switch (app->state) {
  case RN_APP_NEW:
  case RN_APP_WAITING:
    rn_app_release(app);
    break;
  case RN_APP_MAPPING: /* when MAPPED comes, on_mapped sees that the connection ended */
    if (app->unsent)
      rn_app_release(app);
    break;
  case RN_APP_OPENING:
  case RN_APP_ATTACHED:
  case RN_APP_LEFT:
    app->state = RN_APP_CLOSING;
    if (app->open_on != 0)
      rn_app_tell(app, RN_MSG_APP_CLOSE);
    else
      rn_app_unmap(app);
    break;
  case RN_APP_CLOSING:
  case RN_APP_UNMAPPING:
  case RN_APP_STATE_COUNT:
    break;
  }
}

void rn_app_end(struct rn_app *app, bool tell, const char *fmt, ...) {
  const bool attached = app->state == RN_APP_ATTACHED || app->state == RN_APP_LEFT;
  struct rn_apps *a = app->apps;
  char why[RN_ATTACH_TEXT_BYTES], who[RN_APP_WHO_BYTES];
  va_list ap;
  if (app->fd < 0)
    return;
  va_start(ap, fmt);
  vsnprintf(why, sizeof(why), fmt, ap);
  va_end(ap);
  if (tell)
    send_refusal(app->fd, why);
  if (attached)
    remember_end(app, why);
  if ((attached || tell) && rn_apps_may_log(a))
    rn_log(app->state == RN_APP_ATTACHED ? RN_LOG_WARN : RN_LOG_INFO, "application %s %s: %s",
           rn_app_who(app, who), attached ? "is gone" : "refused", why);
  a->left_count = (uint16_t)(a->left_count + (app->state == RN_APP_LEFT));
  a->node->stats.apps_died += app->state == RN_APP_ATTACHED;
  a->node->stats.apps_refused += !attached && tell;
  close_connection(app);
  end_attachment(app);
}

/* ---- a connection ---- */

/* A request stays in its socket until now, so that after a crash the next control process carries
 * it out again. */
void rn_app_answer(struct rn_app *app, struct rn_attach_msg *m, const int *fds, uint32_t fd_count) {
  struct rn_attach_msg request;
  size_t len;
  if (app->fd < 0)
    return;
  rn_parcel_outdate(app->fd);
  rn_apps_deposit(app->apps);
  (void)rn_sys_recv_untrusted(app->fd, &request, sizeof(request), &len);
  if (rn_sys_send(app->fd, m, sizeof(*m), fds, fd_count) != RN_OK)
    rn_app_end(app, false, "it did not read the answers to its requests");
}

/* True if the application sent LEAVE, even as its last message, which was not read yet. */
static bool has_left(const struct rn_app *app) {
  struct rn_attach_msg m = { 0 };
  size_t len;
  int err = RN_OK;
  for (uint32_t i = 0; i < UNREAD_MAX && err == RN_OK && m.type != RN_ATTACH_LEAVE; i++)
    err = rn_sys_recv_untrusted(app->fd, &m, sizeof(m), &len);
  return app->state == RN_APP_LEFT || (err == RN_OK && m.type == RN_ATTACH_LEAVE);
}

static void on_gone(struct rn_app *app) {
  struct rn_apps *a = app->apps;
  const bool left = has_left(app);
  if (left && app->state == RN_APP_ATTACHED)
    app->state = RN_APP_LEFT;
  rn_app_end(app, false, "%s",
             left ? "it left" : "it crashed, was killed, or exited without leaving");
  rn_apps_settle_offer(a); /* a director keeps a lost call for this worker until it knows */
}

static void on_socket(uv_poll_t *h, int status, int events) {
  struct rn_app *app = h->data;
  struct rn_attach_msg m;
  size_t len;
  if (status != 0 || (events & UV_DISCONNECT) != 0) {
    on_gone(app);
    return;
  }
  int err = rn_sys_peek_untrusted(app->fd, &m, sizeof(m), &len);
  if (err == RN_ERR_AGAIN)
    return;
  if (err != RN_OK || len != sizeof(m) || memchr(m.text, '\0', sizeof(m.text)) == NULL)
    rn_app_end(app, true, "it sent something that is no message of attach/hello.h");
  else if (rn_bucket_take(&app->asks, 1, rn_sys_now_ns()) != RN_OK)
    rn_app_end(app, true, "it made more than %u requests a second", ASKS_PER_S);
  else
    rn_app_asked(app, &m);
}

void rn_app_listen(struct rn_app *app, bool on) {
  if (app->fd >= 0)
    uv_poll_start(&app->socket, UV_DISCONNECT | (on && !app->apps->paused ? UV_READABLE : 0),
                  on_socket);
}

/* The application's process ended. The socket does not always show this: children of the process
 * may still hold it open. */
static void on_process(uv_poll_t *h, int status, int events) {
  (void)status;
  (void)events;
  on_gone(h->data);
}

static void on_silence(uv_timer_t *t) {
  struct rn_app *app = t->data;
  if (app->state == RN_APP_NEW)
    rn_app_end(app, true, "it said nothing after it had connected");
}

bool rn_app_set_up(struct rn_app *app) {
  uv_loop_t *loop = app->apps->loop;
  socklen_t len = sizeof(app->pidfd);
  if (uv_timer_init(loop, &app->silence) != 0)
    return false;
  app->silence.data = app;
  app->open_handles++;
  if (uv_poll_init(loop, &app->socket, app->fd) != 0)
    return false;
  app->socket.data = app;
  app->open_handles++;
  if (getsockopt(app->fd, SOL_SOCKET, SO_PEERPIDFD, &app->pidfd, &len) != 0)
    app->pidfd = -1; /* an older kernel: only the socket shows the end */
  if (app->pidfd >= 0 && uv_poll_init(loop, &app->process, app->pidfd) == 0) {
    app->process.data = app;
    app->open_handles++;
    uv_poll_start(&app->process, UV_READABLE, on_process);
  }
  rn_app_listen(app, true);
  return uv_timer_start(&app->silence, on_silence, app->apps->silence_ms, 0) == 0;
}

/* The user's holder index in a->share (util/share.h). There are as many holders as places, so a
 * holder is free whenever a place is. */
static uint32_t holder_of(struct rn_apps *a, uint32_t uid) {
  uint32_t unused = 0;
  for (uint32_t i = 0; i < RN_ATTACH_APPS_MAX; i++) {
    if (a->share->held[i] == 0)
      unused = i;
    else if (a->holders[i] == uid)
      return i;
  }
  a->holders[unused] = uid;
  return unused;
}

/* NULL: out of memory. */
static struct rn_app *app_at(struct rn_apps *a, uint32_t place, const struct ucred *who) {
  struct rn_app *app = calloc(1, sizeof(*app));
  if (app == NULL)
    return NULL;
  app->holder = holder_of(a, who->uid);
  rn_share_add(a->share, app->holder, 1);
  a->node->stats.apps++;
  a->of[place] = app;
  app->apps = a;
  app->place = place;
  app->pid = (uint32_t)who->pid;
  app->uid = who->uid;
  app->fd = app->pidfd = -1;
  rn_list_init(&app->methods);
  (void)rn_bucket_init(&app->asks, ASKS_PER_S, ASKS_BURST);
  return app;
}

/* The kernel says who the application is, not the parcel. */
struct rn_app *rn_app_inherit(struct rn_apps *a, uint32_t place, int fd) {
  struct ucred who = { 0 };
  (void)getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &who, &(socklen_t){ sizeof(who) });
  struct rn_app *app = app_at(a, place, &who);
  /* Without memory this process ends. The lcores end the attachment for the next one. */
  RN_ASSERT(app != NULL);
  app->fd = fd;
  return app;
}

/* Gives a new connection a place. NULL with *why: no place is left for this user, or memory is
 * out. */
static struct rn_app *place_for(struct rn_apps *a, const struct ucred *who, const char **why) {
  uint32_t place = 0;
  while (place < RN_ATTACH_APPS_MAX &&
         (a->of[place] != NULL || rn_bitset_has(&a->node->parcel.places, place)))
    place++;
  *why = "a node has at most 512 threads or processes of applications attached";
  if (place == RN_ATTACH_APPS_MAX)
    return NULL;
  *why = "this user has as many threads or processes attached as one user may have: 256, or fewer "
         "while other users have many";
  if (!rn_share_may(a->share, holder_of(a, who->uid), 1))
    return NULL;
  *why = "the node is out of memory";
  return app_at(a, place, who);
}

/* Accepts one connection in each turn of the loop, so that a program that connects again and again
 * does not delay other work. */
static void on_listener(uv_poll_t *h, int status, int events) {
  struct rn_apps *a = h->data;
  struct ucred who = { 0 };
  socklen_t len = sizeof(who);
  const char *why;
  (void)status;
  (void)events;
  int fd = accept4(a->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
  if (fd < 0) {
    if (errno != EAGAIN && errno != ECONNABORTED && errno != EINTR)
      uv_poll_stop(h); /* no descriptors: rn_apps_second tries again */
    return;
  }
  (void)getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &who, &len);
  struct rn_app *app = place_for(a, &who, &why);
  if (app == NULL) {
    a->node->stats.apps_limit++;
    send_refusal(fd, why);
    rn_sys_close_untrusted(fd);
    return;
  }
  app->fd = fd;
  if (!rn_app_set_up(app))
    rn_app_end(app, true, "the node cannot watch one more connection");
}

/* ---- all of them ---- */

static void on_channel_closed(uv_handle_t *h) { free(h); }

static void rn_apps_lost(struct rn_node *n) {
  struct rn_apps *a = n->apps;
  if (a == NULL)
    return;
  a->ready = false;
  a->job_lcores = 0;
  if (a->channel != NULL)
    uv_close((uv_handle_t *)a->channel, on_channel_closed);
  a->channel = NULL;
  for (uint32_t i = 0; i < RN_ATTACH_APPS_MAX; i++) {
    struct rn_app *app = a->of[i];
    if (app == NULL || app->state == RN_APP_NEW || app->state == RN_APP_WAITING)
      continue;
    if (app->fd >= 0)
      rn_app_end(app, false, "the data plane of this node ended");
    else
      rn_app_release(app);
  }
  for (uint32_t i = 0; i < RN_ATTACH_APPS_MAX; i++) /* the next one may have other lcores */
    rn_apps_close_bells(a, i);
}

static void rn_apps_second(struct rn_node *n, uint64_t now_ns) {
  struct rn_apps *a = n->apps;
  (void)now_ns;
  if (a == NULL)
    return;
  if (!a->paused)
    uv_poll_start(&a->listener, UV_READABLE, on_listener);
  rn_apps_serving(n);
  if (a->deposit_is_due)
    rn_apps_deposit(a);
  if (a->ready && a->node->stats.apps > 0)
    (void)rn_apps_ask_lcores(a);
  rn_apps_settle_tags(a);
  rn_apps_settle_offer(a);
}

static void rn_apps_configure(struct rn_node *n, const struct rn_config *before) {
  struct rn_apps *a = n->apps;
  (void)before;
  if (a == NULL)
    return;
  a->users = n->config->app_users;
  for (uint32_t i = 0; i < RN_ATTACH_APPS_MAX; i++) {
    if (a->of[i] != NULL && a->of[i]->fd >= 0)
      rn_app_check_rights(a->of[i]);
  }
  rn_apps_settle_tags(a);
}

int rn_apps_new(uv_loop_t *loop, int fd, struct rn_node *n, const uint32_t *users) {
  const struct rn_share_config share = { .total = RN_ATTACH_APPS_MAX,
                                         .holders = RN_ATTACH_APPS_MAX };
  struct rn_apps *a = calloc(1, sizeof(*a));
  void *mem = aligned_alloc(64, rn_share_footprint(RN_ATTACH_APPS_MAX));
  if (a == NULL || mem == NULL)
    return RN_ERR_SYS; /* the process ends now; below, the loop may still use a */
  memset(mem, 0, rn_share_footprint(RN_ATTACH_APPS_MAX));
  rn_share_init(mem, &share, &a->share);
  a->node = n;
  a->loop = loop;
  a->users = users;
  a->fd = fd;
  a->silence_ms = SILENCE_MS;
  a->listener.data = a->retry.data = a->deposit.data = a->offer.data = a;
  /* generation and job start at random values, to differ from those of earlier control processes.
   * Late messages may still be about the attachments of those processes. */
  if (getrandom(&a->generation, sizeof(a->generation), 0) != sizeof(a->generation) ||
      getrandom(&a->job, sizeof(a->job), 0) != sizeof(a->job) ||
      uv_timer_init(loop, &a->retry) != 0 || uv_timer_init(loop, &a->deposit) != 0 ||
      uv_timer_init(loop, &a->offer) != 0 || uv_poll_init(loop, &a->listener, fd) != 0 ||
      uv_poll_start(&a->listener, UV_READABLE, on_listener) != 0)
    return RN_ERR_SYS;
  n->apps = a;
  rn_apps_unpack_tags(a);
  rn_apps_serving(n);
  return RN_OK;
}

static void rn_apps_free(struct rn_node *n) {
  struct rn_apps *a = n->apps;
  if (a == NULL)
    return;
  for (uint32_t i = 0; i < RN_ATTACH_APPS_MAX; i++) {
    struct rn_app *app = a->of[i];
    if (app == NULL)
      continue;
    if (app->fd >= 0)
      rn_sys_close_untrusted(app->fd);
    if (app->pidfd >= 0)
      close(app->pidfd);
    rn_app_close_fds(app);
    free_methods(app);
    free(app);
  }
  for (uint32_t i = 0; i < RN_ATTACH_APPS_MAX; i++)
    rn_apps_close_bells(a, i);
  close(a->fd);
  free(a->channel);
  free(a->share);
  free(a);
  n->apps = NULL;
}

static int apps_start(struct rn_node *n, const struct rn_startup *s) {
  return rn_apps_new(n->loop, RN_PARENT_FD_APPS, n,
                     n->config != NULL ? n->config->app_users : s->app_users);
}

static void on_started(struct rn_node *n, const struct rn_parent_msg *m, int fd) {
  (void)m;
  if (fd >= 0)
    rn_apps_serving(n);
}

const struct rn_feature rn_feature_apps = {
  .start = apps_start,
  .fini = rn_apps_free,
  .serving = rn_apps_serving,
  .lost = rn_apps_lost,
  .messages = RN_FEATURE_WANTS(APP_DONE) | RN_FEATURE_WANTS(APP_IDLE) |
              RN_FEATURE_WANTS(APP_CLOSED) | RN_FEATURE_WANTS(APP) | RN_FEATURE_WANTS(APPS_END),
  .message = rn_apps_on_message,
  .replies = RN_FEATURE_WANTS_PARENT(START),
  .reply = on_started,
  .withdraw = rn_apps_withdraw_tags,
  .configure = rn_apps_configure,
  .tick = rn_apps_second,
  .pause = rn_apps_pause,
  .pack = rn_apps_pack,
};
