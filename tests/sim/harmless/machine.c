/* tests/sim/harmless/machine.c */
#include "machine.h"

#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "harness/fixed.h"
#include "harness/tap.h"
#include "sys/event.h"

#define BOOT_NS     (1000 * RN_NS_PER_S)
#define WARM_UP_NS  (5 * RN_NS_PER_S)
#define READING_NS  100u    /* an lcore may wait for a service by reading the clock */
#define COALESCE_NS 200000u /* a card reports datagrams in batches */
#define QUEUE_NS    (100 * RN_NS_PER_MS)
#define QUEUE_BYTES 16384u /* at least, on slow links */

struct packet {
  struct rn_list node;
  uint64_t at_ns; /* at the end of its link */
  struct rn_dgram dgram;
  uint8_t bytes[];
};

struct machine machines[PLAN_HOSTS];
struct machine *machine_running;
uint64_t machine_now_ns = BOOT_NS;
bool machine_traces;
static uint32_t machine_count;
static struct rn_rng rng;
static uint8_t written[UINT16_MAX];

void must(int err, const char *what) {
  if (err == 0)
    return;
  fprintf(stderr, "%s: error %d\n", what, err);
  abort();
}

void *must_alloc(size_t bytes) {
  void *p = calloc(1, bytes);
  if (p == NULL)
    abort();
  return p;
}

void machine_trace(const char *format, ...) {
  va_list args;
  if (!machine_traces)
    return;
  printf("%10.1f ms, host %td: ", ((double)machine_now_ns - (double)machine_time_ns(0)) / 1e6,
         machine_running - machines);
  va_start(args, format);
  vprintf(format, args);
  va_end(args);
  putchar('\n');
}

/* ---- the network ---- */

static uint64_t first_ns(const struct rn_list *packets) {
  return rn_list_empty(packets) ? NEVER : RN_LIST_ENTRY(packets->next, struct packet, node)->at_ns;
}

static struct packet *take_first(struct rn_list *packets) {
  struct packet *p = RN_LIST_ENTRY(packets->next, struct packet, node);
  rn_list_remove(&p->node);
  return p;
}

static void carry(struct net_link *link, struct rn_list *packets, struct packet *p,
                  uint64_t step_ns) {
  const struct link_fate fate = link_send(link, &rng, p->at_ns, p->bytes, &p->dgram.len);
  p->at_ns = roundup(fate.at_ns, step_ns);
  if (fate.arrives)
    rn_list_push_back(packets, &p->node);
  else
    free(p);
}

static uint8_t *reserve(void *ctx, size_t cap) {
  (void)ctx, (void)cap;
  return written;
}

static void commit(void *ctx, const struct rn_path *path, uint8_t ecn, size_t len) {
  struct machine *m = ctx;
  if (len == 0)
    return;
  struct packet *p = must_alloc(sizeof(*p) + len);
  memcpy(p->bytes, written, len);
  p->at_ns = machine_now_ns;
  p->dgram = (struct rn_dgram){
    p->bytes, (uint32_t)len, ecn, { .local = path->remote, .remote = m->addr }
  };
  p->dgram.path.remote.port = path->local.port;
  carry(&m->up, &m->leaving, p, 1);
}

static void pass_switch(struct machine *from) {
  struct packet *p = take_first(&from->leaving);
  struct machine *to = &machines[p->dgram.path.local.ip[3] % 100];
  carry(&to->down, &to->coming, p, COALESCE_NS);
}

bool machine_has_datagram(const struct machine *m) {
  return first_ns(&m->coming) <= machine_now_ns;
}

size_t machine_receive(struct machine *m, const struct rn_dgram **out) {
  static struct packet *packets[MACHINE_BURST];
  static struct rn_dgram dgrams[MACHINE_BURST];
  static size_t count;
  while (count > 0)
    free(packets[--count]);
  for (; count < MACHINE_BURST && machine_has_datagram(m); count++) {
    packets[count] = take_first(&m->coming);
    dgrams[count] = packets[count]->dgram;
  }
  *out = dgrams;
  return count;
}

void machine_server_text(int server, char *out, size_t cap) {
  char text[RN_ADDR_TEXT_BYTES];
  for (uint32_t i = 0; i < machine_count; i++) {
    const size_t len = strlen(out);
    if (server == PLAN_DIRECTORS ? machines[i].host->role == ROLE_DIRECTOR : server == (int)i)
      snprintf(out + len, cap - len, "%s%s", len > 0 ? "," : "",
               rn_addr_text(&machines[i].addr, text));
  }
}

void machines_start(const struct plan *p) {
  rn_rng_init(&rng, p->seed);
  fixed_seed(p->seed);
  tap_begin();
  machine_now_ns = BOOT_NS;
  machine_count = p->host_count;
  for (uint32_t i = 0; i < machine_count; i++) {
    struct machine *m = &machines[i];
    m->host = &p->hosts[i];
    m->addr = (struct rn_addr){ .family = 4,
                                .ip = { 192, 0, 2, (uint8_t)(100 + i) },
                                .port = MACHINE_PORT };
    m->sink = (struct rn_quic_sink){ reserve, commit, m };
    m->up = m->down = (struct net_link){ .delay_ns = m->host->delay_us * UINT64_C(1000),
                                         .rate_bytes_s = m->host->bytes_per_s,
                                         .queue_ns = MAX(QUEUE_NS, QUEUE_BYTES * RN_NS_PER_S /
                                                                       m->host->bytes_per_s),
                                         .most_bytes = MACHINE_MTU - 28 };
    rn_list_init(&m->leaving);
    rn_list_init(&m->coming);
  }
}

/* ---- time ---- */

uint64_t machine_time_ns(uint32_t plan_ms) { return BOOT_NS + WARM_UP_NS + plan_ms * RN_NS_PER_MS; }

void machine_wake_at(uint64_t at_ns) {
  machine_running->due_ns = MIN(machine_running->due_ns, MAX(at_ns, machine_now_ns + READING_NS));
}

bool machine_reached(uint64_t at_ns) {
  if (at_ns > machine_now_ns)
    machine_wake_at(at_ns);
  return at_ns <= machine_now_ns;
}

static void begin_turn(struct machine *m) {
  machine_running = m;
  m->due_ns = NEVER;
  for (struct machine_timer *t = m->timers; t < m->timers + m->timer_count; t++) {
    if (machine_reached(t->at_ns)) {
      t->at_ns = NEVER;
      rn_sys_event_ring(t->own_fd);
    }
  }
}

struct machine *machines_next(uint64_t until_ns) {
  for (;;) {
    struct machine *next = NULL;
    uint64_t next_ns = until_ns;
    for (struct machine *m = machines; m < machines + machine_count; m++) {
      const uint64_t leaving_ns = first_ns(&m->leaving), coming_ns = first_ns(&m->coming);
      const uint64_t at_ns = MIN(m->due_ns, MIN(leaving_ns, coming_ns));
      if (at_ns < next_ns) {
        next = m;
        next_ns = at_ns;
      }
    }
    machine_now_ns = MAX(machine_now_ns, next_ns);
    if (next == NULL)
      return NULL;
    if (first_ns(&next->leaving) != next_ns) {
      begin_turn(next);
      return next;
    }
    pass_switch(next);
  }
}

/* ---- descriptors ----
 *
 * Polling each descriptor in each turn would take a fifth of the time. So one that was not readable
 * is polled again only after its machine has made a system call that can change that. */

static void forget_polls(void) {
  if (machine_running != NULL)
    memset(machine_running->quiet_fds, 0, sizeof(machine_running->quiet_fds));
}

bool machine_is_readable(int fd) {
  struct pollfd p = { .fd = fd, .events = POLLIN };
  must(fd < 0 || fd >= (int)MACHINE_FDS, "a descriptor");
  if ((machine_running->quiet_fds[fd / 64] >> fd % 64 & 1) != 0)
    return false;
  if (ppoll(&p, 1, &(struct timespec){ 0 }, NULL) > 0) {
    forget_polls(); /* its owner runs next, and libuv has system calls of its own */
    return true;
  }
  machine_running->quiet_fds[fd / 64] |= UINT64_C(1) << fd % 64;
  return false;
}

ssize_t write(int fd, const void *bytes, size_t len) {
  forget_polls();
  return syscall(SYS_write, fd, bytes, len);
}

ssize_t send(int fd, const void *bytes, size_t len, int flags) {
  forget_polls();
  return sendto(fd, bytes, len, flags, NULL, 0);
}

ssize_t sendmsg(int fd, const struct msghdr *message, int flags) {
  forget_polls();
  return syscall(SYS_sendmsg, fd, message, flags);
}

int close(int fd) {
  forget_polls();
  return (int)syscall(SYS_close, fd);
}

/* ---- in place of libc ---- */

int clock_gettime(clockid_t clock, struct timespec *out) {
  machine_now_ns += READING_NS;
  out->tv_sec =
      (time_t)(machine_now_ns / RN_NS_PER_S) + (clock == CLOCK_REALTIME ? FIXED_TIME_S : 0);
  out->tv_nsec = (long)(machine_now_ns % RN_NS_PER_S);
  return 0;
}

ssize_t getrandom(void *out, size_t len, unsigned int flags) {
  (void)flags;
  for (uint8_t *at = out; at < (uint8_t *)out + len; at++)
    *at = (uint8_t)rn_rng_next(&rng);
  return (ssize_t)len;
}

int timerfd_create(clockid_t clock, int flags) {
  struct machine *m = machine_running;
  const int fd = eventfd(0, EFD_NONBLOCK);
  (void)clock, (void)flags;
  must(fd < 0 || m->timer_count == MACHINE_TIMERS, "a timer");
  m->timers[m->timer_count++] = (struct machine_timer){ fd, dup(fd), NEVER };
  return fd;
}

int timerfd_settime(int fd, int flags, const struct itimerspec *to, struct itimerspec *before) {
  const uint64_t ns = (uint64_t)to->it_value.tv_sec * RN_NS_PER_S + (uint64_t)to->it_value.tv_nsec;
  struct machine_timer *t = &machine_running->timers[machine_running->timer_count - 1];
  (void)before;
  while (t->fd != fd) /* an older timer may have had the same number */
    t--;
  if (t->at_ns == NEVER)
    (void)rn_sys_event_clear(fd);
  t->at_ns = ns == 0 ? NEVER : ns + ((flags & TFD_TIMER_ABSTIME) != 0 ? 0 : machine_now_ns);
  machine_wake_at(t->at_ns);
  return 0;
}

/* A service blocks here while it attaches. _FORTIFY_SOURCE gives poll a body, and a second name. */
int machine_poll(struct pollfd *fds, nfds_t count, int timeout_ms) __asm__("poll");
int machine_poll(struct pollfd *fds, nfds_t count, int timeout_ms) {
  forget_polls();
  if (timeout_ms != 0 && machine_running->meanwhile != NULL)
    machine_running->meanwhile(machine_running->ctx);
  return ppoll(fds, count, &(struct timespec){ 0 }, NULL);
}

int machine_poll_chk(struct pollfd *fds, nfds_t count, int timeout_ms,
                     size_t bytes) __asm__("__poll_chk");
int machine_poll_chk(struct pollfd *fds, nfds_t count, int timeout_ms, size_t bytes) {
  (void)bytes;
  return machine_poll(fds, count, timeout_ms);
}
