/* dataplane/app_maps.c */
#include "dataplane/app_maps.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "attach/annex.h"
#include "sys/channel.h"
#include "sys/clock.h"
#include "sys/event.h"
#include "sys/log.h"
#include "sys/memfd.h"
#include "topo/topo.h"
#include "util/err.h"

#define FDS_BEFORE_LCORES 2u /* the region, the application's bell */
#define REGION_MAX        (256u << 20)
#define WOKEN_MAX         64
#define SLOW_BELL_NS      200000u
#define RELAY_FACTOR      100u /* so a slow bell takes 1 % of an lcore at most */

static_assert(RN_ATTACH_LCORES_MAX <= 64, "rn_app_place.users has a bit for each");
static_assert(RN_TOPO_LCORES_MAX <= RN_ATTACH_LCORES_MAX, "an application has rings to all lcores");

static const struct rn_sys_call calls[] = {
  RN_SYS_CALL(sendmsg, "tells control that the region of an application is mapped"),
  RN_SYS_CALL_IF(fcntl, 1, F_GET_SEALS, "looks whether the region could shrink"),
  RN_SYS_CALL(fstat, "the region's size"),
  RN_SYS_CALL(newfstatat, "the same, as other C libraries ask for it"),
  RN_SYS_CALL(epoll_ctl, "lets an application wake the lcores"),
  RN_SYS_CALL_IF(sendto, 4, 0, "wakes an application"),
};
const struct rn_sys_calls rn_app_maps_calls = RN_SYS_CALLS(calls);

int rn_app_maps_channel(uint32_t lcore_count) {
  const int fd = RN_TOPO_FD_APPS(lcore_count);
  int type = 0;
  socklen_t len = sizeof(type);
  return getsockopt(fd, SOL_SOCKET, SO_TYPE, &type, &len) == 0 && type == SOCK_SEQPACKET ? fd : -1;
}

/* ---- places ---- */

static bool size_ok(const struct rn_app_maps *m, const struct rn_attach_size *size) {
  const size_t bytes = rn_attach_bytes(size);
  return size->lcore_count == m->lcore_count && bytes > 0 && bytes <= REGION_MAX &&
         size->ring.slot_count >= 4;
}

/* Writes every byte, so that no lcore has a page fault there later. */
static void make_rings(void *map, const struct rn_attach_size *size, uint32_t generation) {
  for (uint32_t i = 0; i < size->lcore_count; i++) {
    (void)rn_ring_format(rn_attach_down(map, size, i), &size->ring, rn_attach_schema(), generation);
    (void)rn_ring_format(rn_attach_up(map, size, i), &size->ring, rn_attach_schema(), generation);
  }
}

/* Edge-triggered, so an lcore need not read the descriptors that rang. */
static int hear_bells(struct rn_app_maps *m, const int *fds) {
  for (uint32_t i = 0; i < m->lcore_count; i++) {
    struct epoll_event ev = { .events = EPOLLIN | EPOLLET };
    if (epoll_ctl(m->wake_fds[i], EPOLL_CTL_ADD, fds[i], &ev) != 0)
      return RN_ERR_SYS;
  }
  return RN_OK;
}

/* The application may keep the other ends open, so closing ours is not enough. */
static void ignore_bells(struct rn_app_maps *m, const int *fds) {
  for (uint32_t i = 0; i < m->lcore_count; i++)
    (void)epoll_ctl(m->wake_fds[i], EPOLL_CTL_DEL, fds[i], NULL);
}

/* A mapped place that has these bells; NULL: there is none. */
static const struct rn_app_place *place_with(const struct rn_app_maps *m, uint32_t bells) {
  for (uint32_t i = 0; bells != 0 && i < RN_ATTACH_APPS_MAX; i++) {
    if (m->places[i].bells == bells && atomic_load(&m->places[i].generation) != 0)
      return &m->places[i];
  }
  return NULL;
}

/* fds: the region, the application's bell, the lcores' bells. */
static int map_region(struct rn_app_maps *m, const struct rn_attach_map *msg, const int *fds) {
  struct rn_app_place *p = &m->places[msg->app];
  const struct rn_app_place *twin = place_with(m, msg->bells);
  size_t bytes;
  void *map;
  if (rn_sys_memfd_check(fds[0], &bytes) != RN_OK || bytes < rn_attach_bytes(&msg->size))
    return RN_ERR_INVAL;
  bytes = rn_annex_map_bytes(&msg->size, bytes);
  if (rn_sys_map(fds[0], bytes, &map) != RN_OK)
    return RN_ERR_SYS;
  /* No huge pages: if the application punched a hole in one, the hole could not be filled again,
   * and touching it would kill this process. */
  (void)madvise(map, bytes, MADV_NOHUGEPAGE);
  if (twin == NULL && hear_bells(m, fds + FDS_BEFORE_LCORES) != RN_OK) {
    ignore_bells(m, fds + FDS_BEFORE_LCORES);
    rn_sys_unmap(map, bytes);
    return RN_ERR_SYS;
  }
  make_rings(map, &msg->size, msg->generation);
  p->region = (struct rn_app_region){
    .map = map, .map_bytes = bytes, .size = msg->size, .version = msg->version, .bell_fd = fds[1]
  };
  p->bells = msg->bells;
  memcpy(p->lcore_bells, twin != NULL ? twin->lcore_bells : fds + FDS_BEFORE_LCORES,
         m->lcore_count * sizeof(int));
  for (uint32_t i = 0; twin != NULL && i < m->lcore_count; i++)
    close(fds[FDS_BEFORE_LCORES + i]);
  atomic_store(&p->relay_until_ns, atomic_load(&m->relay_until_ns)); /* attaching anew is no help */
  atomic_store(&p->generation, msg->generation); /* pairs with the load in rn_app_maps_take */
  return RN_OK;
}

static int take_map(struct rn_app_maps *m, const struct rn_attach_map *msg, const int *fds,
                    size_t fd_count) {
  int err = RN_ERR_INVAL;
  if (msg->app < RN_ATTACH_APPS_MAX && msg->generation != 0 && size_ok(m, &msg->size) &&
      fd_count == FDS_BEFORE_LCORES + m->lcore_count)
    err =
        atomic_load(&m->places[msg->app].generation) != 0 ? RN_ERR_EXIST : map_region(m, msg, fds);
  const size_t done = err == RN_OK ? 1 : fd_count; /* the mapping keeps the region's memory */
  for (size_t i = 0; i < done; i++)
    close(fds[i]);
  return err;
}

/* First closes the place to new users, then looks at `users`. rn_app_maps_take uses the opposite
 * order, so one of the two always sees the other. */
static int unmap_place(struct rn_app_maps *m, struct rn_app_place *p) {
  const uint32_t generation = atomic_exchange(&p->generation, 0);
  if (generation == 0)
    return RN_ERR_NOENT;
  if (atomic_load(&p->users) != 0) {
    atomic_store(&p->generation, generation);
    return RN_ERR_STATE;
  }
  if (place_with(m, p->bells) == NULL) {
    ignore_bells(m, p->lcore_bells);
    for (uint32_t i = 0; i < m->lcore_count; i++)
      close(p->lcore_bells[i]);
  }
  close(p->region.bell_fd);
  rn_sys_unmap(p->region.map, p->region.map_bytes);
  return RN_OK;
}

static int take_unmap(struct rn_app_maps *m, const struct rn_attach_map *msg) {
  if (msg->app >= RN_ATTACH_APPS_MAX || msg->generation == 0 ||
      atomic_load(&m->places[msg->app].generation) != msg->generation)
    return RN_ERR_NOENT;
  return unmap_place(m, &m->places[msg->app]);
}

bool rn_app_maps_handle(struct rn_app_maps *m, const struct rn_attach_map *msg, const int *fds,
                        size_t fd_count, struct rn_attach_map *answer) {
  *answer = (struct rn_attach_map){ .app = msg->app, .generation = msg->generation };
  if (msg->type == RN_ATTACH_MAP) {
    answer->type = RN_ATTACH_MAPPED;
    answer->status = take_map(m, msg, fds, fd_count);
    return true;
  }
  for (size_t i = 0; i < fd_count; i++)
    close(fds[i]);
  if (msg->type == RN_ATTACH_UNMAP) {
    answer->type = RN_ATTACH_UNMAPPED;
    answer->status = take_unmap(m, msg);
    return true;
  }
  for (uint32_t i = 0; msg->type == RN_ATTACH_UNMAP_ALL && i < RN_ATTACH_APPS_MAX; i++)
    (void)unmap_place(m, &m->places[i]);
  return false;
}

/* ---- lcores ---- */

int rn_app_maps_take(struct rn_app_maps *m, uint32_t lcore_idx, uint32_t app, uint32_t generation,
                     struct rn_app_region *out) {
  if (app >= RN_ATTACH_APPS_MAX || generation == 0)
    return RN_ERR_NOENT;
  struct rn_app_place *p = &m->places[app];
  atomic_fetch_or(&p->users, UINT64_C(1) << lcore_idx);
  if (atomic_load(&p->generation) != generation) { /* pairs with the store in map_region */
    rn_app_maps_give(m, lcore_idx, app);
    return RN_ERR_NOENT;
  }
  *out = p->region;
  return RN_OK;
}

void rn_app_maps_give(struct rn_app_maps *m, uint32_t lcore_idx, uint32_t app) {
  atomic_fetch_and(&m->places[app].users, ~(UINT64_C(1) << lcore_idx));
}

bool rn_app_maps_wake(struct rn_app_maps *m, uint32_t app) {
  struct rn_app_place *p = &m->places[app];
  const uint64_t now = rn_sys_now_ns();
  if (now < atomic_load_explicit(&p->relay_until_ns, memory_order_relaxed)) {
    atomic_fetch_or(&m->relays[app / 64], UINT64_C(1) << app % 64);
    rn_sys_event_ring(m->relay_fd);
    return false;
  }
  const bool doubts = now < atomic_load_explicit(&m->doubt_until_ns, memory_order_relaxed);
  const uint64_t cpu_before = doubts ? rn_sys_cpu_ns() : 0;
  rn_sys_event_knock(p->region.bell_fd);
  const uint64_t passed = rn_sys_now_ns() - now;
  if (passed <= SLOW_BELL_NS)
    return true;
  const uint64_t took = doubts ? rn_sys_cpu_ns() - cpu_before : 0;
  if (took > SLOW_BELL_NS) {
    atomic_store(&p->relay_until_ns, now + took * RELAY_FACTOR);
    atomic_store(&m->relay_until_ns, now + took * RELAY_FACTOR);
  }
  const uint64_t until = now + 2 * passed * RELAY_FACTOR; /* beyond the end of the relay */
  if (until > atomic_load(&m->doubt_until_ns))
    atomic_store(&m->doubt_until_ns, until);
  return true;
}

void rn_app_maps_wake_lcore(struct rn_app_maps *m, uint32_t lcore_idx) {
  rn_sys_event_ring(m->lcore_fds[lcore_idx]);
}

void rn_app_maps_woken(struct rn_app_maps *m, uint32_t lcore_idx) {
  struct epoll_event events[WOKEN_MAX];
  (void)epoll_wait(m->wake_fds[lcore_idx], events, WOKEN_MAX, 0);
}

/* ---- the thread ---- */

static int take_message(struct rn_app_maps *m) {
  struct rn_attach_map msg, answer;
  int fds[RN_SYS_CHANNEL_FDS_MAX];
  size_t len, fd_count = RN_SYS_CHANNEL_FDS_MAX;
  int err = rn_sys_recv(m->channel, &msg, sizeof(msg), &len, fds, &fd_count);
  if (err != RN_OK)
    return err;
  if (len != sizeof(msg))
    msg = (struct rn_attach_map){ 0 };
  if (rn_app_maps_handle(m, &msg, fds, fd_count, &answer))
    err = rn_sys_send(m->channel, &answer, sizeof(answer), NULL, 0);
  if (err != RN_OK || answer.status != RN_OK)
    rn_log(RN_LOG_WARN, "region of application %u: %s", msg.app,
           rn_err_text(err != RN_OK ? err : answer.status));
  return RN_OK;
}

static void relay_bells(struct rn_app_maps *m) {
  (void)rn_sys_event_clear(m->relay_fd);
  for (uint32_t word = 0; word < RN_ATTACH_APPS_MAX / 64; word++) {
    for (uint64_t left = atomic_exchange(&m->relays[word], 0); left != 0; left &= left - 1) {
      const struct rn_app_place *p = &m->places[64 * word + (uint32_t)__builtin_ctzll(left)];
      if (atomic_load(&p->generation) != 0)
        rn_sys_event_knock(p->region.bell_fd);
    }
  }
}

/* Ends when rpcnetd ends. rpcnetd makes a new channel for each data plane. */
static void *run(void *arg) {
  struct rn_app_maps *m = arg;
  int err = RN_OK;
  while (err != RN_ERR_CLOSED && err != RN_ERR_SYS) {
    struct pollfd fds[] = { { .fd = m->channel, .events = POLLIN },
                            { .fd = m->relay_fd, .events = POLLIN } };
    if (err == RN_ERR_AGAIN && ppoll(fds, 2, NULL, NULL) < 0 && errno != EINTR)
      break;
    relay_bells(m);
    err = take_message(m);
  }
  return NULL;
}

/* The calling thread may be pinned to the core of an lcore. The new thread must not be. */
static int start_thread(struct rn_app_maps *m, const int32_t *cpus) {
  cpu_set_t others, all;
  pthread_attr_t attr;
  pthread_t thread;
  memset(&all, 0xff, sizeof(all));
  others = all;
  for (uint32_t i = 0; i < m->lcore_count; i++) {
    if (cpus[i] >= 0)
      CPU_CLR((size_t)cpus[i], &others);
  }
  if (pthread_attr_init(&attr) != 0)
    return RN_ERR_SYS;
  pthread_attr_setdetachstate(&attr, PTHREAD_CREATE_DETACHED);
  pthread_attr_setaffinity_np(&attr, sizeof(others), &others);
  int err = pthread_create(&thread, &attr, run, m);
  if (err == EINVAL) { /* there are no other cores */
    pthread_attr_setaffinity_np(&attr, sizeof(all), &all);
    err = pthread_create(&thread, &attr, run, m);
  }
  pthread_attr_destroy(&attr);
  return err == 0 ? RN_OK : RN_ERR_SYS;
}

int rn_app_maps_start(struct rn_app_maps *m, uint32_t lcore_count, const int32_t *cpus,
                      int channel) {
  RN_ASSERT(lcore_count >= 1 && lcore_count <= RN_ATTACH_LCORES_MAX);
  m->lcore_count = lcore_count;
  m->channel = channel;
  if (rn_sys_event(&m->relay_fd) != RN_OK)
    return RN_ERR_SYS;
  for (uint32_t i = 0; i < lcore_count; i++) {
    m->wake_fds[i] = epoll_create1(EPOLL_CLOEXEC);
    if (m->wake_fds[i] < 0 || (lcore_count > 1 && rn_sys_event(&m->lcore_fds[i]) != RN_OK))
      return RN_ERR_SYS;
  }
  if (lcore_count > 1 && hear_bells(m, m->lcore_fds) != RN_OK)
    return RN_ERR_SYS;
  return channel >= 0 ? start_thread(m, cpus) : RN_OK;
}
