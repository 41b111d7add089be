/* The thread that maps the memory of applications. The test sends it requests over the channel, as
 * rpcnet-control does, and takes regions, as an lcore does. */
#include "rn_test.h"

#include "dataplane/app_maps.h"
#include "sys/channel.h"
#include "sys/event.h"
#include "sys/memfd.h"
#include "unit/clock.h"
#include "util/err.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <unistd.h>

#define LCORES 2u

static const struct rn_attach_size size = { .lcore_count = LCORES,
                                            .ring = { .slot_count = 64, .bytes_cap = 4096 } };
static struct rn_app_maps *maps;
static int channel[2]; /* control's end, the data plane's */

/* What control keeps: the region, the application's bell, the lcores' bells. */
struct region {
  int fds[2 + LCORES];
};

static void region_make(struct region *r, size_t bytes) {
  assert_int_equal(rn_sys_memfd("test", bytes, &r->fds[0]), RN_OK);
  for (uint32_t i = 1; i < 2 + LCORES; i++)
    assert_int_equal(rn_sys_event(&r->fds[i]), RN_OK);
}

static void region_close(const struct region *r) {
  for (uint32_t i = 0; i < 2 + LCORES; i++)
    close(r->fds[i]);
}

static struct rn_attach_map ask(const struct rn_attach_map *m, const int *fds, size_t fd_count) {
  struct rn_attach_map answer = { 0 };
  struct pollfd fd = { .fd = channel[0], .events = POLLIN };
  size_t len = 0, none = 0;
  assert_int_equal(rn_sys_send(channel[0], m, sizeof(*m), fds, fd_count), RN_OK);
  assert_int_equal(poll(&fd, 1, 20000), 1);
  assert_int_equal(rn_sys_recv(channel[0], &answer, sizeof(answer), &len, NULL, &none), RN_OK);
  assert_int_equal(len, sizeof(answer));
  assert_int_equal(answer.app, m->app);
  assert_int_equal(answer.generation, m->generation);
  return answer;
}

static int map(uint32_t app, uint32_t generation, const struct region *r, size_t fd_count) {
  const struct rn_attach_map m = {
    .type = RN_ATTACH_MAP, .app = app, .generation = generation, .size = size
  };
  const struct rn_attach_map answer = ask(&m, r->fds, fd_count);
  assert_int_equal(answer.type, RN_ATTACH_MAPPED);
  return answer.status;
}

static int unmap(uint32_t app, uint32_t generation) {
  const struct rn_attach_map m = { .type = RN_ATTACH_UNMAP, .app = app, .generation = generation };
  const struct rn_attach_map answer = ask(&m, NULL, 0);
  assert_int_equal(answer.type, RN_ATTACH_UNMAPPED);
  return answer.status;
}

static int start(void **state) {
  static struct rn_app_maps all[6]; /* threads of earlier cases may still use theirs */
  static uint32_t next;
  static const int32_t cpus[LCORES] = { -1, -1 };
  (void)state;
  maps = &all[next++];
  assert_int_equal(rn_sys_channel(channel), RN_OK);
  return rn_app_maps_start(maps, LCORES, cpus, channel[1]);
}

/* The thread ends when the channel closes. Its memory stays, as in a data plane. */
static int stop(void **state) {
  (void)state;
  return close(channel[0]);
}

static void an_lcore_gets_the_mapped_region(void **state) {
  struct region r;
  struct rn_app_region got;
  struct rn_ring_tx tx;
  void *theirs;
  (void)state;
  region_make(&r, rn_attach_bytes(&size));
  assert_int_equal(rn_app_maps_take(maps, 1, 3, 7, &got), RN_ERR_NOENT);
  assert_int_equal(map(3, 7, &r, 2 + LCORES), RN_OK);
  assert_int_equal(map(3, 8, &r, 2 + LCORES), RN_ERR_EXIST);
  assert_int_equal(rn_app_maps_take(maps, 1, 3, 6, &got), RN_ERR_NOENT);
  assert_int_equal(rn_app_maps_take(maps, 1, 3, 7, &got), RN_OK);
  assert_int_equal(rn_sys_map(r.fds[0], rn_attach_bytes(&size), &theirs), RN_OK);
  for (uint32_t i = 0; i < LCORES; i++)
    assert_int_equal(
        rn_ring_tx_attach(&tx, rn_attach_up(theirs, &size, i), &size.ring, rn_attach_schema()),
        RN_OK);
  rn_sys_event_ring(got.bell_fd);
  assert_true(rn_sys_event_clear(r.fds[1]));
  assert_int_equal(unmap(3, 7), RN_ERR_STATE); /* an lcore still uses it */
  rn_app_maps_give(maps, 1, 3);
  assert_int_equal(unmap(3, 6), RN_ERR_NOENT);
  assert_int_equal(unmap(3, 7), RN_OK);
  assert_int_equal(unmap(3, 7), RN_ERR_NOENT);
  rn_sys_unmap(theirs, rn_attach_bytes(&size));
  region_close(&r);
}

/* True if the lcore's descriptor is readable, which means that an application has rung. */
static bool is_woken(uint32_t lcore) {
  struct pollfd fd = { .fd = maps->wake_fds[lcore], .events = POLLIN };
  return poll(&fd, 1, 0) == 1;
}

static void each_ring_of_a_bell_wakes_its_lcore(void **state) {
  struct region a, b;
  (void)state;
  region_make(&a, rn_attach_bytes(&size));
  region_make(&b, rn_attach_bytes(&size));
  assert_int_equal(map(0, 1, &a, 2 + LCORES), RN_OK);
  assert_int_equal(map(1, 2, &b, 2 + LCORES), RN_OK);
  for (int i = 0; i < 3; i++) { /* the bell is never read */
    assert_false(is_woken(0));
    rn_sys_event_ring(a.fds[2]);
    rn_sys_event_ring(b.fds[2]);
    assert_true(is_woken(0));
    assert_false(is_woken(1));
    rn_app_maps_woken(maps, 0);
  }
  assert_int_equal(unmap(0, 1), RN_OK);
  rn_sys_event_ring(a.fds[2]); /* unmapped: must not wake the lcore */
  assert_false(is_woken(0));
  rn_sys_event_ring(b.fds[3]);
  assert_true(is_woken(1));
  assert_int_equal(unmap(1, 2), RN_OK);
  region_close(&a);
  region_close(&b);
}

/* Each watch makes a ring of the bell take longer. */
#define EPOLLS  200
#define WATCHES 200 /* of each */

static void watch_often(int bell, int fds[EPOLLS + WATCHES]) {
  struct epoll_event ev = { .events = EPOLLIN };
  for (int i = 0; i < EPOLLS + WATCHES; i++)
    fds[i] = i < EPOLLS ? epoll_create1(0) : dup(bell);
  for (int i = 0; i < EPOLLS * WATCHES; i++)
    assert_int_equal(epoll_ctl(fds[i % EPOLLS], EPOLL_CTL_ADD, fds[EPOLLS + i / EPOLLS], &ev), 0);
}

static void the_thread_rings_a_bell_that_was_slow(void **state) {
  struct region r, next;
  int bell, fds[EPOLLS + WATCHES];
  (void)state;
  region_make(&r, rn_attach_bytes(&size));
  region_make(&next, rn_attach_bytes(&size));
  close(r.fds[1]);
  assert_int_equal(rn_sys_event_pair(&r.fds[1], &bell), RN_OK);
  assert_int_equal(map(0, 1, &r, 2 + LCORES), RN_OK);
  watch_often(bell, fds);
  frozen_s = 1; /* the bell stays slow, however long this thread pauses */
  reading_ns = 1000000;
  assert_true(rn_app_maps_wake(maps, 0));
  assert_true(rn_app_maps_wake(maps, 0)); /* this one is measured */
  reading_ns = 0;
  assert_false(rn_app_maps_wake(maps, 0));
  frozen_s = 0;
  for (int i = 0; i < 2; i++) {
    assert_int_equal(poll(&(struct pollfd){ .fd = bell, .events = POLLIN }, 1, 20000), 1);
    assert_true(rn_sys_event_clear(bell));
  }
  assert_int_equal(map(1, 2, &next, 2 + LCORES), RN_OK);
  assert_int_equal(maps->places[1].relay_until_ns, maps->places[0].relay_until_ns);
  assert_int_equal(unmap(0, 1) + unmap(1, 2), RN_OK);
  for (int i = 0; i < EPOLLS + WATCHES; i++)
    close(fds[i]);
  close(bell);
  region_close(&r);
  region_close(&next);
}

/* Each ring takes a millisecond, as if the application had run on this core. A virtual machine may
 * count a pause of its own as processor time, so the test allows a few. */
static void a_ring_that_only_lost_the_core_is_not_slow(void **state) {
  struct region r;
  int bell, relayed = 0;
  (void)state;
  region_make(&r, rn_attach_bytes(&size));
  close(r.fds[1]);
  assert_int_equal(rn_sys_event_pair(&r.fds[1], &bell), RN_OK);
  assert_int_equal(map(0, 1, &r, 2 + LCORES), RN_OK);
  frozen_s = 1;
  reading_ns = 1000000;
  for (int i = 0; i < 100; i++) {
    (void)rn_app_maps_wake(maps, 0);
    relayed += atomic_exchange(&maps->places[0].relay_until_ns, 0) != 0;
  }
  frozen_s = reading_ns = 0;
  assert_in_range(relayed, 0, 10);
  assert_int_equal(unmap(0, 1), RN_OK);
  close(bell);
  region_close(&r);
}

static void invalid_regions_are_refused(void **state) {
  struct region r, small;
  struct rn_attach_map m = { .type = RN_ATTACH_MAP, .generation = 1, .size = size };
  const int fd = memfd_create("open", MFD_CLOEXEC); /* not sealed: could shrink */
  (void)state;
  region_make(&r, rn_attach_bytes(&size));
  region_make(&small, rn_attach_bytes(&size) - 4096);
  assert_int_equal(map(0, 1, &small, 2 + LCORES), RN_ERR_INVAL);
  assert_int_equal(map(0, 1, &r, 1 + LCORES), RN_ERR_INVAL);
  assert_int_equal(map(0, 0, &r, 2 + LCORES), RN_ERR_INVAL);
  assert_int_equal(map(RN_ATTACH_APPS_MAX, 1, &r, 2 + LCORES), RN_ERR_INVAL);
  const int region = r.fds[0];
  assert_int_equal(ftruncate(fd, 1 << 20), 0);
  r.fds[0] = fd;
  assert_int_equal(map(0, 1, &r, 2 + LCORES), RN_ERR_INVAL);
  r.fds[0] = region;
  m.size.lcore_count = 1;
  assert_int_equal(ask(&m, r.fds, 3).status, RN_ERR_INVAL);
  m.size = size;
  m.size.ring.slot_count = 63;
  assert_int_equal(ask(&m, r.fds, 2 + LCORES).status, RN_ERR_INVAL);
  assert_int_equal(map(0, 1, &r, 2 + LCORES), RN_OK);
  close(fd);
  region_close(&r);
  region_close(&small);
}

static void a_new_control_process_gives_all_back(void **state) {
  struct region r;
  const struct rn_attach_map all = { .type = RN_ATTACH_UNMAP_ALL };
  (void)state;
  region_make(&r, rn_attach_bytes(&size));
  for (uint32_t i = 0; i < 5; i++)
    assert_int_equal(map(i, i + 1, &r, 2 + LCORES), RN_OK);
  assert_int_equal(rn_sys_send(channel[0], &all, sizeof(all), NULL, 0), RN_OK);
  for (uint32_t i = 0; i < 5; i++)
    assert_int_equal(map(i, i + 11, &r, 2 + LCORES), RN_OK);
  region_close(&r);
}

int main(void) {
#define T(name) cmocka_unit_test_setup_teardown(name, start, stop)
  const struct CMUnitTest tests[] = {
    T(an_lcore_gets_the_mapped_region),       T(each_ring_of_a_bell_wakes_its_lcore),
    T(the_thread_rings_a_bell_that_was_slow), T(invalid_regions_are_refused),
    T(a_new_control_process_gives_all_back),  T(a_ring_that_only_lost_the_core_is_not_slow),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
