/* tests/unit/control/apps_play.h: the steps with which a test plays applications and a data plane
 * for rpcnet-control. Include it in only one file of a program. */
#pragma once
#include "fake_apps.h"

#include "attach/annex.h"
#include "sys/memfd.h"

#define DRAIN_MS 90000u /* that `attach` declares */

static struct fake_apps t;

static inline int setup(void **state) {
  (void)state;
  fake_apps_init(&t);
  t.f.cfg.rpc.max_response_bytes = 4096;
  return 0;
}

static inline int teardown(void **state) {
  (void)state;
  fake_apps_fini(&t);
  return 0;
}

static inline void turn(void) { fake_apps_turn(&t); }
static inline int dial(void) { return fake_apps_dial(&t); }

/* ---- an application ---- */

static inline void ask(int fd, enum rn_attach_type type, uint32_t number, const char *text) {
  struct rn_attach_msg m = {
    .type = type, .number = number, .version = RN_ATTACH_VERSION, .version_least = 1
  };
  snprintf(m.text, sizeof(m.text), "%s", text);
  assert_int_equal(rn_sys_send(fd, &m, sizeof(m), NULL, 0), RN_OK);
  turn();
}

static const char *const names[RN_ATTACH_TYPE_COUNT] = { "none",  "HELLO",   "SERVE", "FORGET",
                                                         "LEAVE", "WELCOME", "DONE",  "REFUSED" };

/* The application's next answer, which must be of this type. Its text is valid until the next
 * call. */
static inline const struct rn_attach_msg *answered(int fd, enum rn_attach_type type) {
  static struct rn_attach_msg m;
  int fds[8];
  size_t len, fd_count = 8;
  assert_int_equal(rn_sys_recv(fd, &m, sizeof(m), &len, fds, &fd_count), RN_OK);
  assert_string_equal(names[m.type], names[type]);
  assert_int_equal(fd_count, type == RN_ATTACH_WELCOME ? 2 + FAKE_LCORES : 0);
  for (size_t i = 0; i < fd_count; i++)
    close(fds[i]);
  return &m;
}

static inline void expect_silence(int fd) {
  struct rn_attach_msg m;
  size_t len, no_fds = 0;
  assert_int_equal(rn_sys_recv(fd, &m, sizeof(m), &len, NULL, &no_fds), RN_ERR_AGAIN);
}

static inline void expect_end(int fd) {
  struct rn_attach_msg m;
  size_t len, no_fds = 0;
  assert_int_equal(rn_sys_recv(fd, &m, sizeof(m), &len, NULL, &no_fds), RN_ERR_CLOSED);
  close(fd);
}

static inline void refused(int fd, const char *part) {
  const struct rn_attach_msg *m = answered(fd, RN_ATTACH_REFUSED);
  if (strstr(m->text, part) == NULL)
    fail_msg("\"%s\" has no \"%s\"", m->text, part);
}

/* ---- a data plane ---- */

static inline struct rn_attach_map mapped(enum rn_attach_map_type type) {
  struct rn_attach_map m = { 0 };
  int fds[8];
  size_t len, fd_count = 8, bytes;
  assert_int_equal(rn_sys_recv(t.maps, &m, sizeof(m), &len, fds, &fd_count), RN_OK);
  assert_int_equal(m.type, type);
  if (type == RN_ATTACH_MAP) {
    assert_int_equal(fd_count, 2 + FAKE_LCORES);
    assert_int_equal(rn_sys_memfd_check(fds[0], &bytes), RN_OK);
    assert_int_equal(bytes,
                     rn_attach_bytes(&m.size) + (m.version >= 3 ? rn_annex_bytes(FAKE_LCORES) : 0));
  }
  for (size_t i = 0; i < fd_count; i++)
    close(fds[i]);
  return m;
}

static inline void say_map(struct rn_attach_map m, enum rn_attach_map_type type, int status) {
  m.type = type;
  m.status = status;
  assert_int_equal(rn_sys_send(t.maps, &m, sizeof(m), NULL, 0), RN_OK);
  turn();
}

/* The next message to the lcore, which must be of this type. */
static inline struct rn_msg told(uint32_t lcore, enum rn_msg_type type) {
  struct rn_msg m;
  assert_int_equal(rn_msg_pop(&t.lcores[lcore], RN_MSG_TO_LCORE, &m), RN_OK);
  rn_ring_release(&t.lcores[lcore]);
  assert_int_equal(m.type, type);
  return m;
}

static inline void expect_quiet_lcores(void) {
  struct rn_msg m;
  for (uint32_t i = 0; i < FAKE_LCORES; i++)
    assert_int_equal(rn_msg_pop(&t.lcores[i], RN_MSG_TO_LCORE, &m), RN_ERR_AGAIN);
}

static inline void say_done(uint32_t lcore, const struct rn_attach_map *who, uint32_t number,
                            int status) {
  struct rn_msg m = { .type = RN_MSG_APP_DONE };
  m.app_done = (struct rn_msg_app_done){ who->app, who->generation, number, status };
  rn_feature_apps.message(&t.f.node, lcore, &m);
  turn();
}

static inline void say_closed(uint32_t lcore, const struct rn_attach_map *who, int status) {
  struct rn_msg m = { .type = RN_MSG_APP_CLOSED };
  m.app_closed = (struct rn_msg_app_closed){ who->app, who->generation, status, 3 };
  rn_feature_apps.message(&t.f.node, lcore, &m);
  turn();
}

static inline void all_do(const struct rn_attach_map *who, enum rn_msg_type type, uint32_t number) {
  for (uint32_t i = 0; i < FAKE_LCORES; i++)
    (void)told(i, type);
  for (uint32_t i = 0; i < FAKE_LCORES; i++)
    say_done(i, who, number, RN_OK);
}

/* Attaches an application. */
static inline int attach(struct rn_attach_map *who) {
  int fd = dial();
  ask(fd, RN_ATTACH_HELLO, DRAIN_MS, "hello");
  *who = mapped(RN_ATTACH_MAP);
  say_map(*who, RN_ATTACH_MAPPED, RN_OK);
  all_do(who, RN_MSG_APP_OPEN, RN_APP_OPENED);
  (void)answered(fd, RN_ATTACH_WELCOME);
  return fd;
}

static inline void serves(int fd, const struct rn_attach_map *who, uint32_t number,
                          const char *method) {
  ask(fd, RN_ATTACH_SERVE, number, method);
  all_do(who, RN_MSG_APP_SERVE, number);
  assert_int_equal(answered(fd, RN_ATTACH_DONE)->number, number);
}

/* After the connection's end: the data plane releases the application's region. */
static inline void forget(const struct rn_attach_map *who) {
  for (uint32_t i = 0; i < FAKE_LCORES; i++) {
    assert_int_equal(told(i, RN_MSG_APP_CLOSE).app_close.generation, who->generation);
    say_closed(i, who, RN_OK);
  }
  say_map(mapped(RN_ATTACH_UNMAP), RN_ATTACH_UNMAPPED, RN_OK);
}
