/* sdk/client/turn.c: which thread drives a client of librpcnet.
 *
 * With the option `thread`, the client's own thread drives it. With an event loop, the loop's
 * thread does. Otherwise one of the threads that wait for an answer does. When that thread has its
 * answer, another waiting thread takes over. */
#include "client/library.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <sys/epoll.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

#include "client/calls.h"
#include "client/cluster/cluster.h"
#include "client/holdback.h"
#include "client/socket/udp.h"
#include "quic/liveness.h"
#include "sys/event.h"

#define NS_PER_S   UINT64_C(1000000000)
#define SELDOM_NS  UINT64_C(1000000)  /* ACK at once if calls are further apart than this */
#define BEHIND_NS  UINT64_C(20000000) /* under load a turn may take this long, and is no pause */
#define LINGER_NS  UINT64_C(2000000)  /* for pacing, before a function returns */
#define CONNECT_NS NS_PER_S /* the longest wait of rn_turn_visit for a stream's connection */
#define TURNS_MAX  64u      /* of one rpcnet_client_process */

/* ---- waiting threads ---- */

void rn_waiter_init(struct rn_waiter *w) {
  rn_list_init(&w->node);
  pthread_cond_init(&w->wake, NULL);
  w->woken = false;
}

void rn_waiter_wake(struct rn_waiter *w) {
  w->woken = true;
  pthread_cond_signal(&w->wake);
}

/* ---- the turn ---- */

bool rn_turn_is_mine(const struct rpcnet_client *cl) {
  return cl->driven && pthread_equal(cl->driver, pthread_self());
}

void rn_turn_poke(struct rpcnet_client *cl) {
  atomic_store_explicit(&cl->news, true, memory_order_relaxed); /* the lock orders the lists */
  if (cl->asleep)
    rn_sys_event_ring(cl->bell);
  cl->asleep = false;
}

static bool may_take(const struct rpcnet_client *cl) {
  return !cl->driven && !cl->threaded && !cl->closing &&
         (cl->epoll < 0 || pthread_equal(cl->loop, pthread_self()));
}

static void take_turn(struct rpcnet_client *cl) {
  cl->driven = true;
  cl->driver = pthread_self();
  cl->asleep = false;
}

/* Another waiting thread takes over, if there is one. */
static void pass_on(struct rpcnet_client *cl) {
  if (!cl->driven && !rn_list_empty(&cl->waiters))
    pthread_cond_signal(&RN_LIST_ENTRY(cl->waiters.next, struct rn_waiter, node)->wake);
}

static void leave_turn(struct rpcnet_client *cl) {
  cl->driven = false;
  if (cl->closing)
    pthread_cond_broadcast(&cl->changed);
  if (cl->epoll >= 0) {
    cl->asleep = true; /* the loop waits for the bell, too */
    if (cl->news)
      rn_turn_poke(cl);
  }
  pass_on(cl);
}

void rn_turn_take_last(struct rpcnet_client *cl) {
  while (cl->driven)
    pthread_cond_wait(&cl->changed, &cl->lock);
  take_turn(cl);
}

/* ---- what is done in a turn ---- */

/* A client of a cluster always needs a director, for its list of workers. */
static bool step_directors(struct rpcnet_client *cl) {
  const struct rn_peer *p = &cl->server;
  const bool has_queued = !rn_list_empty(&p->queued);
  const bool has_early = p->dialler.conn == NULL && rn_peer_has_early(p);
  return rn_directors_step(
      &cl->directors,
      (struct rn_demand){ .is_wanted = has_queued || has_early || cl->cluster != NULL,
                          .has_queued = has_queued,
                          .has_early = has_early });
}

void rn_turn_on_impatient(struct rn_timer *t) {
  struct rpcnet_client *cl = RN_LIST_ENTRY(t, struct rpcnet_client, patience);
  struct rn_dialler *d = &cl->server.dialler;
  if (d->state == RN_DIALLER_READY)
    return;
  if (d->trouble[0] == '\0')
    snprintf(d->trouble, sizeof(d->trouble), "%s does not answer", cl->where);
  (void)rn_peer_fail_all(&cl->server, &cl->server.queued);
}

/* The option connect_ms. */
static void limit_patience(struct rpcnet_client *cl) {
  struct rn_wheel *wheel = rn_quic_wheel(rn_client_quic(cl->io));
  if (rn_list_empty(&cl->server.queued) || cl->server.dialler.state == RN_DIALLER_READY)
    rn_wheel_cancel(wheel, &cl->patience);
  else if (!rn_timer_is_set(&cl->patience))
    rn_wheel_set(wheel, &cl->patience,
                 rn_wheel_now(wheel) + cl->options.connect_ms * (NS_PER_S / 1000));
}

/* A new connection gets all jobs that have waited for it, the oldest first: its server takes them
 * in that order, and their callers give up in that order. Refusals have mixed them up. */
static __attribute__((noinline)) void restore_order(struct rpcnet_client *cl) {
  struct rn_list *queued = &cl->server.queued;
  cl->ordered_serial = cl->server.dialler.serial;
  rn_holdback_release(cl);
  for (const struct rn_list *n = queued->next; n != queued; n = n->next)
    RN_LIST_ENTRY(n, struct rn_job, node)->is_unsorted = true;
  for (const struct rn_list *n = cl->crowd.jobs.next; n != &cl->crowd.jobs; n = n->next) {
    struct rn_job *job = RN_LIST_ENTRY(n, struct rn_job, active);
    if (!job->is_unsorted)
      continue;
    job->is_unsorted = false;
    rn_list_remove(&job->node);
    rn_list_push_back(queued, &job->node);
  }
}

/* Puts new calls and streams on their connections. Returns whether there was something to do. */
static bool take_jobs(struct rpcnet_client *cl) {
  bool busy = rn_calls_take(cl);
  if (busy)
    rn_streams_take(cl);
  if (cl->io == NULL)
    return busy;
  if (rn_directors_is_due(&cl->directors)) /* take the spare, before a new connection is dialled */
    busy |= step_directors(cl);
  if (cl->ordered_serial != cl->server.dialler.serial)
    restore_order(cl);
  if (cl->cluster != NULL)
    busy |= rn_cluster_client_send(cl->cluster);
  busy |= rn_peer_send(&cl->server);
  if (rn_peer_is_hopeless(&cl->server))
    busy |= rn_peer_fail_all(&cl->server, &cl->server.queued);
  if (cl->options.connect_ms != 0)
    limit_patience(cl);
  return busy;
}

/* Whether blocking calls come in quick succession. */
static bool is_hurried(const struct rpcnet_client *cl) {
  return rn_quic_now(rn_client_quic(cl->io)) - cl->left_ns < SELDOM_NS;
}

static bool look(struct rpcnet_client *cl) {
  bool changed = rn_dialler_look(&cl->server.dialler);
  if (!cl->closing)
    changed |= step_directors(cl);
  rn_servers_look(cl);
  return (cl->cluster != NULL && rn_cluster_client_look(cl->cluster)) || changed;
}

/* After a pause, the client reads before it puts a call on a connection: the server may have closed
 * it, or the idle timeout may have passed. */
static bool catch_up(struct rpcnet_client *cl, uint64_t now_ns) {
  const uint64_t away_ns = now_ns - cl->read_ns;
  if (away_ns > cl->dial.idle_ns / 3 * 2 && rn_quic_stats(rn_client_quic(cl->io))->conns > 0) {
    cl->dial.neglected_at_ns = now_ns;
    cl->dial.neglected_ns = away_ns;
  }
  rn_failover_paused(&cl->directors.machine, away_ns, now_ns);
  cl->read_ns = now_ns;
  const bool any = rn_client_catch_up(cl->io);
  return look(cl) || any;
}

/* Returns whether there was something to do. w: the waiter of this thread, or NULL. reads false:
 * the socket and the timers may wait for a later turn. */
static bool turn(struct rpcnet_client *cl, const struct rn_waiter *w, bool reads) {
  if (cl->io == NULL)
    return take_jobs(cl);
  const uint64_t now_ns = rn_client_now();
  const bool paused = now_ns - cl->read_ns >= (rn_client_behind(cl->io) ? BEHIND_NS : SELDOM_NS);
  bool busy = false;
  if (paused)
    busy = catch_up(cl, now_ns);
  else
    rn_wheel_set_now(rn_quic_wheel(rn_client_quic(cl->io)), now_ns);
  if (!cl->closing)
    busy |= take_jobs(cl);
  if (busy && is_hurried(cl)) /* send the call first, and then read the socket */
    (void)rn_client_send(cl->io);
  if (reads && !paused) {
    cl->read_ns = now_ns;
    busy |= rn_client_receive(cl->io);
  }
  /* Callbacks may have started new calls. Take them now, so they share a datagram with the ACK. */
  if (cl->news && !cl->closing)
    busy |= take_jobs(cl);
  /* After the answer to the only call, just its ACK is left to send. The next call carries it.
   * After an early call, the end of the handshake has to be sent too. */
  if (w == NULL || !w->woken || cl->active > 0 || cl->dial.shook || !is_hurried(cl))
    busy |= rn_client_send(cl->io);
  return look(cl) || busy;
}

static uint64_t turn_now(const struct rpcnet_client *cl) {
  return cl->io != NULL ? rn_quic_now(rn_client_quic(cl->io)) : rn_client_now();
}

/* Sleeps until a datagram, a timer or the bell, until_ns at most. */
static void nap(struct rpcnet_client *cl, uint64_t until_ns) {
  const uint64_t now_ns = rn_client_now(),
                 next_ns = cl->io != NULL ? rn_client_next_ns(cl->io) : UINT64_MAX,
                 at_ns = next_ns < until_ns ? next_ns : until_ns;
  if (at_ns < now_ns + RN_CLIENT_NAP_LEAST_NS)
    return;
  pthread_mutex_lock(&cl->lock);
  const bool may_sleep = !cl->news && !cl->closing;
  cl->asleep = may_sleep;
  pthread_mutex_unlock(&cl->lock);
  if (!may_sleep)
    return;
  struct pollfd fds[1 + RN_UDP_SOCKETS];
  fds[0] = (struct pollfd){ .fd = cl->bell, .events = POLLIN };
  const size_t count = 1 + (cl->udp != NULL ? rn_udp_poll_fds(cl->udp, fds + 1) : 0);
  const struct timespec left = { .tv_sec = (time_t)((at_ns - now_ns) / NS_PER_S),
                                 .tv_nsec = (long)((at_ns - now_ns) % NS_PER_S) };
  if (ppoll(fds, count, at_ns != UINT64_MAX ? &left : NULL, NULL) > 0 && fds[0].revents != 0)
    (void)rn_sys_event_clear(cl->bell);
  pthread_mutex_lock(&cl->lock);
  cl->asleep = false;
  pthread_mutex_unlock(&cl->lock);
}

/* w: the waiter of this thread, or NULL. A timer may wake it in a turn that is not busy. */
static void drive(struct rpcnet_client *cl, const struct rn_waiter *w, uint64_t until_ns) {
  const bool busy = turn(cl, w, true) || (w != NULL && w->woken);
  const uint64_t now_ns = turn_now(cl);
  if (busy)
    cl->busy_ns = now_ns;
  else if (now_ns - cl->busy_ns >= cl->options.spin_us * UINT64_C(1000))
    nap(cl, until_ns);
}

/* Makes the event loop's descriptor readable when the next timer is due; at once if `more`. */
static void set_timer(struct rpcnet_client *cl, bool more) {
  const uint64_t next_ns = cl->io != NULL ? rn_client_next_ns(cl->io) : UINT64_MAX;
  if (cl->udp != NULL && cl->epoll >= 0)
    rn_udp_watch(cl->udp, cl->epoll);
  if (more || next_ns == 0)
    rn_sys_event_ring(cl->bell);
  /* Keep a timer that expires too early: that costs less than setting it each time. */
  if (cl->epoll < 0 || (next_ns >= cl->timer_ns && turn_now(cl) < cl->timer_ns))
    return;
  const uint64_t at_ns = next_ns != UINT64_MAX ? next_ns : 0; /* 0: off */
  const struct itimerspec at = { .it_value = { .tv_sec = (time_t)(at_ns / NS_PER_S),
                                               .tv_nsec = (long)(at_ns % NS_PER_S) } };
  timerfd_settime(cl->timer, TFD_TIMER_ABSTIME, &at, NULL);
  cl->timer_ns = at_ns;
}

/* Sends an ACK now, because it may be long until a thread drives the client again. Otherwise the
 * server would send the answer again. A thread that calls often skips this: its next call carries
 * the ACK. */
static void acknowledge(struct rpcnet_client *cl) {
  if (cl->io == NULL)
    return;
  if (cl->server.dialler.conn != NULL)
    rn_quic_conn_ack(cl->server.dialler.conn);
  rn_directors_ack(&cl->directors);
  if (cl->cluster != NULL)
    rn_cluster_client_ack(cl->cluster);
  (void)rn_client_send(cl->io);
}

/* Until when a thread that leaves should go on driving; 0: nothing is due. connects: also until
 * streams have a connection. */
static uint64_t due_until(const struct rpcnet_client *cl, uint64_t until_ns, bool connects) {
  if (cl->news || (cl->io != NULL && rn_quic_has_unsent(rn_client_quic(cl->io))))
    return until_ns;
  const uint32_t in_line = cl->cluster != NULL ? cl->cluster->streams_in_line : 0;
  if (!connects || cl->streams_unsent == in_line ||
      (cl->cluster == NULL && cl->server.dialler.state == RN_DIALLER_READY &&
       !rn_peer_is_held(&cl->server)))
    return 0;
  return cl->stream_begun_ns + CONNECT_NS < until_ns ? cl->stream_begun_ns + CONNECT_NS : until_ns;
}

/* Gives the turn back; with the lock held. If no other thread will drive the client, first sends
 * what is due, for linger_ns at most. */
static void wind_up(struct rpcnet_client *cl, uint64_t linger_ns) {
  const uint64_t until_ns = turn_now(cl) + linger_ns;
  uint64_t due_ns;
  while (!cl->closing && cl->epoll < 0 && rn_list_empty(&cl->waiters) &&
         (due_ns = due_until(cl, until_ns, linger_ns > LINGER_NS)) > turn_now(cl)) {
    pthread_mutex_unlock(&cl->lock);
    drive(cl, NULL, due_ns);
    cl->dial.shook = false;
    pthread_mutex_lock(&cl->lock);
  }
  cl->left_ns = turn_now(cl);
  leave_turn(cl);
}

void rn_turn_await(struct rpcnet_client *cl, struct rn_waiter *w, uint64_t until_ns) {
  const struct timespec until = { .tv_sec = (time_t)(until_ns / NS_PER_S),
                                  .tv_nsec = (long)(until_ns % NS_PER_S) };
  bool late = false;
  rn_list_push_back(&cl->waiters, &w->node);
  while (!w->woken && !late) {
    if (!may_take(cl)) {
      late = pthread_cond_clockwait(&w->wake, &cl->lock, CLOCK_MONOTONIC, &until) == ETIMEDOUT;
      continue;
    }
    take_turn(cl);
    pthread_mutex_unlock(&cl->lock);
    const uint64_t begun_ns = rn_client_now();
    const bool seldom = begun_ns - cl->left_ns >= SELDOM_NS;
    while (!w->woken && !late && !cl->closing) {
      drive(cl, w, until_ns);
      late = turn_now(cl) >= until_ns;
    }
    if (!cl->closing && cl->epoll >= 0)
      set_timer(cl, true); /* the last turn may have left work for the next one */
    else if (!cl->closing && (seldom || turn_now(cl) >= begun_ns + NS_PER_S))
      acknowledge(cl);
    cl->dial.shook = false;
    pthread_mutex_lock(&cl->lock);
    rn_list_remove(&w->node);
    wind_up(cl, LINGER_NS);
    if (!w->woken && !late) /* the client is being closed */
      rn_list_push_back(&cl->waiters, &w->node);
  }
  rn_list_remove(&w->node);
  pass_on(cl); /* this thread may have been asked to take over */
}

void rn_turn_visit(struct rpcnet_client *cl, uint32_t linger_ms) {
  if (!may_take(cl) || cl->epoll >= 0)
    return;
  take_turn(cl);
  pthread_mutex_unlock(&cl->lock);
  (void)turn(cl, NULL, true);
  if (!cl->closing && cl->io != NULL && !is_hurried(cl))
    acknowledge(cl);
  cl->dial.shook = false;
  pthread_mutex_lock(&cl->lock);
  wind_up(cl, LINGER_NS + linger_ms * UINT64_C(1000000));
}

void rn_turn_keep_up(struct rpcnet_client *cl) {
  if (may_take(cl) && cl->dial.idle_ns != 0 &&
      (cl->news || rn_client_now() - cl->read_ns >= SELDOM_NS))
    rn_turn_visit(cl, 0);
}

void *rn_turn_thread(void *arg) {
  struct rpcnet_client *cl = arg;
  pthread_mutex_lock(&cl->lock);
  take_turn(cl);
  pthread_mutex_unlock(&cl->lock);
  while (!cl->closing)
    drive(cl, NULL, UINT64_MAX);
  pthread_mutex_lock(&cl->lock);
  leave_turn(cl);
  rn_library_leave(cl);
  return NULL;
}

/* ---- event loops ---- */

static bool watch(int epoll, int fd) {
  struct epoll_event ev = { .events = EPOLLIN };
  return epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &ev) == 0;
}

/* Makes the descriptor of the event loop. */
static void begin_loop(struct rpcnet_client *cl) {
  const int epoll = epoll_create1(EPOLL_CLOEXEC),
            timer = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK);
  if (epoll >= 0 && timer >= 0 && watch(epoll, cl->bell) && watch(epoll, timer)) {
    cl->timer = timer;
    cl->epoll = epoll;
    rn_sys_event_ring(
        cl->bell); /* the first rpcnet_client_process sets the timer, and adds the sockets */
    return;
  }
  if (epoll >= 0)
    close(epoll);
  if (timer >= 0)
    close(timer);
}

int rpcnet_client_fd(struct rpcnet_client *cl) {
  if (rn_library_refusal(cl, false) != NULL)
    return -1;
  pthread_mutex_lock(&cl->lock);
  if (!cl->threaded && cl->epoll < 0)
    begin_loop(cl);
  cl->loop = pthread_self();
  const int fd = cl->epoll;
  pthread_mutex_unlock(&cl->lock);
  return fd;
}

/* Takes turns until nothing is left to do. True if it stopped earlier. rung: rn_turn_poke has rung
 * the bell.
 *
 * System calls that would find nothing are left out. A datagram that comes after the socket was
 * read keeps the loop's descriptor readable. So does a bell that something else has rung: the next
 * rpcnet_client_process then has nothing to do, and clears it. */
static bool loop_turns(struct rpcnet_client *cl, bool rung) {
  const bool cleared = rung || !turn(cl, NULL, true);
  if (cleared)
    (void)rn_sys_event_clear(cl->bell); /* before the turn that looks at what it announced */
  for (uint32_t i = 0; i < TURNS_MAX; i++) {
    if (cl->closing)
      return false;
    const bool reads = (cleared && i == 0) || (cl->io != NULL && rn_client_behind(cl->io));
    if (!turn(cl, NULL, reads))
      return false;
  }
  return true;
}

int rpcnet_client_process(struct rpcnet_client *cl) {
  if (rn_library_refusal(cl, false) != NULL)
    return RPCNET_ERROR;
  rn_library_enter(cl);
  const bool mine = !cl->threaded && !cl->driven && !cl->closing;
  const int refused = cl->threaded ? RPCNET_ERROR : RPCNET_OK;
  if (!mine) { /* also in functions that the client calls */
    rn_library_leave(cl);
    return refused;
  }
  const bool rung = !cl->asleep;
  cl->loop = pthread_self();
  take_turn(cl);
  pthread_mutex_unlock(&cl->lock);
  const bool more = loop_turns(cl, rung);
  if (!cl->closing)
    set_timer(cl, more);
  cl->dial.shook = false;
  pthread_mutex_lock(&cl->lock);
  const int result = cl->closing ? RPCNET_CLOSED : RPCNET_OK;
  leave_turn(cl);
  rn_library_leave(cl);
  return result;
}
