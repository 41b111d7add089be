/* dataplane/app_maps.h: memory that attached applications share with the lcores (attach/map.h). A
 * thread of its own, which is not an lcore, maps it:
 *
 *   rpcnet-control --- MAP ---> thread: checks, maps, makes empty rings ---> a place here
 *                  --- APP_OPEN ---> lcores: take the place; give it back when they stop using it
 *                  --- UNMAP ---> thread: unmaps the place if no lcore holds it
 *
 * A sleeping lcore waits for its descriptor here: an epoll set of the descriptors that the
 * applications ring for this lcore. */
#pragma once
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "attach/map.h"
#include "sys/seccomp.h"

/* What an lcore needs to know of an application's memory. */
struct rn_app_region {
  void *map;
  size_t map_bytes;
  struct rn_attach_size size;
  uint32_t version; /* rn_attach_map.version */
  int bell_fd;      /* rn_app_maps_wake rings it */
};

struct rn_app_place {
  _Atomic uint32_t generation; /* 0: nothing is mapped; else region and lcore_bells do not change */
  _Atomic uint64_t users;      /* lcores that have taken the place, a bit for each */
  struct rn_app_region region;
  int lcore_bells[RN_ATTACH_LCORES_MAX]; /* the application rings them */
  uint32_t bells; /* rn_attach_map.bells. The last place with this value closes them */
  _Atomic uint64_t relay_until_ns; /* until then the thread rings region.bell_fd */
};

/* All zeros: there are no applications. */
struct rn_app_maps {
  uint32_t lcore_count;
  int channel; /* to rpcnet-control */
  /* By lcore: readable when an application rang. The lcore then calls rn_app_maps_woken. */
  int wake_fds[RN_ATTACH_LCORES_MAX];
  int lcore_fds[RN_ATTACH_LCORES_MAX]; /* in wake_fds: the other lcores ring them */
  /* Bells that the thread rings for the lcores: see rn_app_maps_wake. */
  int relay_fd; /* wakes the thread */
  _Atomic uint64_t
      relays[RN_ATTACH_APPS_MAX / 64]; /* places whose bell is to be rung, a bit for each */
  _Atomic uint64_t relay_until_ns;     /* set by the last slow bell; new places begin with it */
  _Atomic uint64_t doubt_until_ns;     /* until then lcores measure the processor time of a ring */
  struct rn_app_place places[RN_ATTACH_APPS_MAX];
};

/* The channel to rpcnet-control (RN_TOPO_FD_APPS) that a data plane with lcore_count lcores
 * inherits; -1: there is none. */
int rn_app_maps_channel(uint32_t lcore_count);

/* Starts the thread. The lcores run on cores cpus[0..lcore_count), -1: any; the thread runs on
 * other cores if there are any. channel -1: no thread. Call before the sandbox. RN_OK or
 * RN_ERR_SYS. */
int rn_app_maps_start(struct rn_app_maps *m, uint32_t lcore_count, const int32_t *cpus,
                      int channel);
/* System calls of the thread, beyond those of every lcore. */
extern const struct rn_sys_calls rn_app_maps_calls;

/* Handles a message from control and fills in *answer. The descriptors fds[0..fd_count) belong to m
 * from now on. False: the message has no answer. Only the thread calls it, or a test without a
 * thread. */
bool rn_app_maps_handle(struct rn_app_maps *m, const struct rn_attach_map *msg, const int *fds,
                        size_t fd_count, struct rn_attach_map *answer);

/* The lcore starts to use a place. RN_OK with *out, or RN_ERR_NOENT: that attachment is not
 * there. */
int rn_app_maps_take(struct rn_app_maps *m, uint32_t lcore_idx, uint32_t app, uint32_t generation,
                     struct rn_app_region *out);
/* The lcore has stopped using the place. */
void rn_app_maps_give(struct rn_app_maps *m, uint32_t lcore_idx, uint32_t app);

/* Wakes the application of a place that this lcore has taken. An application can make its bell
 * slow: the kernel visits each epoll watch on it, and there may be 100,000. So after a slow ring
 * the thread rings that bell, for a hundred times as long as the ring took. A ring also takes long
 * if the application gets the lcore's core at once. So only processor time counts. Reading that is
 * a system call, which the lcores make only for a while after a long ring. False: the thread rings
 * the bell this time. */
bool rn_app_maps_wake(struct rn_app_maps *m, uint32_t app);

/* Call when the lcore was woken by its descriptor: the next bell then wakes it again. */
void rn_app_maps_woken(struct rn_app_maps *m, uint32_t lcore_idx);

/* Makes the descriptor of another lcore readable. */
void rn_app_maps_wake_lcore(struct rn_app_maps *m, uint32_t lcore_idx);
