/* tests/unit/control/test_apps.c: rpcnet-control between applications and a data plane. The test
 * plays both. It connects to control's socket, and holds the other ends of two lcores' rings and of
 * the channel for regions. */
#include "apps_play.h"

static void it_is_welcome_when_every_lcore_knows_it(void **state) {
  (void)state;
  int fd = dial();
  ask(fd, RN_ATTACH_HELLO, 0, "hello");
  const struct rn_attach_map who = mapped(RN_ATTACH_MAP);
  assert_int_equal(who.size.lcore_count, FAKE_LCORES);
  expect_quiet_lcores();
  say_map(who, RN_ATTACH_MAPPED, RN_OK);
  for (uint32_t i = 0; i < FAKE_LCORES; i++) {
    assert_int_equal(told(i, RN_MSG_APP_OPEN).app_open.calls, t.f.cfg.apps.open_calls);
    expect_silence(fd);
    say_done(i, &who, RN_APP_OPENED, RN_OK);
    say_done(i, &who, RN_APP_OPENED, RN_OK); /* a repeated answer changes nothing */
  }
  const struct rn_attach_msg *m = answered(fd, RN_ATTACH_WELCOME);
  assert_int_equal(m->version, RN_ATTACH_VERSION);
  assert_int_equal(m->calls, t.f.cfg.apps.open_calls);
  assert_int_equal(m->lcore_count, FAKE_LCORES);
  assert_int_equal(m->answer_max, 4096);
  assert_string_equal(m->text, "n1");
  ask(fd, RN_ATTACH_SERVE, 7, "greet");
  const struct rn_msg serve = told(0, RN_MSG_APP_SERVE);
  assert_int_equal(serve.app_serve.number, 7);
  assert_memory_equal(serve.tail, "greet", serve.tail_bytes);
  say_done(0, &who, 7, RN_OK);
  expect_silence(fd);
  (void)told(1, RN_MSG_APP_SERVE);
  say_done(1, &who, 7, RN_OK);
  (void)answered(fd, RN_ATTACH_DONE);
  close(fd);
}

static void the_calls_of_any_library_are_its_places(void **state) {
  (void)state;
  const struct rn_attach_msg hello = { .type = RN_ATTACH_HELLO, .version = 2, .calls = 200 };
  int fd = dial();
  assert_int_equal(rn_sys_send(fd, &hello, sizeof(hello), NULL, 0), RN_OK);
  turn();
  say_map(mapped(RN_ATTACH_MAP), RN_ATTACH_MAPPED, RN_OK);
  const struct rn_msg_app_open open = told(0, RN_MSG_APP_OPEN).app_open;
  assert_int_equal(open.places, 200);
  assert_int_equal(open.calls, RN_APP_OLD_CALLS_MAX);
  close(fd);
}

static void ask_in_group(int fd, uint32_t number, const char *end, uint64_t key, uint32_t places) {
  struct rn_attach_msg m = {
    .type = RN_ATTACH_SERVE, .number = number, .group = key, .calls = places
  };
  snprintf(m.text, sizeof(m.text), "m%u%s", number, end);
  assert_int_equal(rn_sys_send(fd, &m, sizeof(m), NULL, 0), RN_OK);
  turn();
}

/* Serves a method in a group of two places, and returns the group's number. */
static uint32_t group_of(int fd, const struct rn_attach_map *who, uint32_t number, uint64_t key) {
  struct rn_msg_app_serve serve;
  ask_in_group(fd, number, "", key, 2);
  for (uint32_t i = 0; i < FAKE_LCORES; i++) {
    serve = told(i, RN_MSG_APP_SERVE).app_serve;
    say_done(i, who, number, RN_OK);
  }
  (void)answered(fd, RN_ATTACH_DONE);
  assert_int_equal(serve.places, 2);
  return serve.group;
}

static void a_group_spans_the_attachments_of_one_process(void **state) {
  struct rn_attach_map who[3];
  int fds[3];
  (void)state;
  for (int i = 0; i < 3; i++)
    fds[i] = attach(&who[i]);
  t.apps->of[who[2].app]->pid++;
  assert_int_equal(group_of(fds[0], &who[0], 0, 77), 1);
  assert_int_equal(group_of(fds[1], &who[1], 1, 77), 1);
  assert_int_equal(group_of(fds[2], &who[2], 0, 77), 2);
  close(fds[2]);
  turn();
  forget(&who[2]);
  assert_int_equal(group_of(fds[1], &who[1], 2, 78), 3);
  t.apps->last_group = RN_ATTACH_GROUPS_MAX - 1;
  assert_int_equal(group_of(fds[1], &who[1], 3, 79), 2);
  ask_in_group(fds[0], 4, "", 77, 3);
  refused(fds[0], "not that of its group");
  ask_in_group(fds[0], 4, ".rpcnet.describe", 0, 0);
  assert_int_equal(told(0, RN_MSG_APP_SERVE).app_serve.group, RN_ATTACH_GROUP_FREE);
  close(fds[0]);
  close(fds[1]);
}

static void one_user_cannot_take_all_groups(void **state) {
  struct rn_attach_map who[4];
  int fds[4];
  (void)state;
  for (int i = 0; i < 4; i++)
    fds[i] = attach(&who[i]);
  for (uint32_t i = 0; i < RN_APP_USER_GROUPS_MAX; i++)
    assert_int_equal(group_of(fds[i % 4], &who[i % 4], i / 4, i + 1), i + 1);
  ask_in_group(fds[0], 255, "", UINT64_MAX, 2);
  refused(fds[0], "at most 1023 groups with a concurrency, and one user 768");
  for (int i = 0; i < 4; i++)
    close(fds[i]);
}

static void an_application_that_leaves_has_not_crashed(void **state) {
  const struct rn_attach_msg leave = { .type = RN_ATTACH_LEAVE };
  struct rn_attach_map who;
  (void)state;
  for (int says_it = 0; says_it < 2; says_it++) {
    int fd = attach(&who);
    if (says_it)
      assert_int_equal(rn_sys_send(fd, &leave, sizeof(leave), NULL, 0), RN_OK);
    close(fd);
    turn();
    const struct rn_app_ended *e = &t.apps->ended[t.apps->ended_count - 1];
    assert_int_equal(strcmp(e->why, "it left") == 0, says_it);
    assert_int_equal(t.f.node.stats.apps_died, 1); /* only the first application */
    forget(&who);
  }
}

static void a_streaming_method_needs_three_bytes(void **state) {
  struct rn_attach_msg serve = { .type = RN_ATTACH_SERVE, .kind = RN_ATTACH_STREAMING };
  struct rn_attach_map who;
  (void)state;
  int fd = attach(&who);
  strcpy(serve.text, "s1");
  assert_int_equal(rn_sys_send(fd, &serve, sizeof(serve), NULL, 0), RN_OK);
  turn();
  refused(fd, "s1: the name of a streaming method has at least 3 bytes");
  expect_quiet_lcores();
  close(fd);
}

static void invalid_messages_end_the_connection_with_a_reason(void **state) {
  (void)state;
  t.apps->silence_ms = 1;
  int fd = dial();
  turn();
  usleep(2000);
  turn();
  refused(fd, "said nothing");
  expect_end(fd);
  t.apps->silence_ms = 5000;
  fd = dial();
  assert_int_equal(rn_sys_send(fd, "GET / HTTP/1.1", 14, NULL, 0), RN_OK);
  turn();
  refused(fd, "no message");
  expect_end(fd);
  fd = dial();
  ask(fd, RN_ATTACH_SERVE, 0, "greet"); /* before HELLO */
  refused(fd, "out of order");
  expect_end(fd);
  struct rn_attach_msg old = { .type = RN_ATTACH_HELLO, .version = 99, .version_least = 98 };
  fd = dial();
  assert_int_equal(rn_sys_send(fd, &old, sizeof(old), NULL, 0), RN_OK);
  turn();
  refused(fd, "versions 98 to 99");
  expect_end(fd);
  assert_int_equal(t.f.node.stats.apps, 0);
  assert_int_equal(t.f.node.stats.apps_refused, 4);
}

static void too_many_requests_end_it(void **state) {
  (void)state;
  struct rn_attach_map who;
  int fd = attach(&who);
  const struct rn_attach_msg m = { .type = RN_ATTACH_FORGET, .number = 3 };
  for (uint32_t i = 0; i < 100000; i++) { /* a slow machine hardly exceeds the allowed rate */
    (void)rn_sys_send(fd, &m, sizeof(m), NULL, 0);
    turn();
    struct rn_attach_msg r = { 0 };
    size_t len, no_fds = 0;
    if (rn_sys_recv(fd, &r, sizeof(r), &len, NULL, &no_fds) != RN_OK)
      break;
    assert_int_equal(r.type, RN_ATTACH_REFUSED);
    if (strstr(r.text, "requests a second") != NULL) {
      expect_end(fd);
      forget(&who);
      return;
    }
  }
  fail_msg("it goes on");
}

static void names_of_others_are_refused_with_their_owner(void **state) {
  (void)state;
  struct rn_attach_map first, second;
  t.f.cfg.director.enabled = true;
  t.f.cfg.director.routes_count = 1;
  strcpy(t.f.cfg.director.routes[0].method, "Inference.*");
  int a = attach(&first), b = attach(&second);
  serves(a, &first, 0, "greet");
  serves(b, &second, 0, "greet"); /* another application of the same user */
  ask(b, RN_ATTACH_SERVE, 1, "health");
  refused(b, "every node serves itself");
  ask(b, RN_ATTACH_SERVE, 1, "Inference.other");
  refused(b, "forwarded by a route");
  ask(b, RN_ATTACH_SERVE, 0, "another"); /* the number is in use */
  refused(b, "its number is in use");
  ask(b, RN_ATTACH_SERVE, 1, "");
  refused(b, "its name is empty");
  serves(a, &first, 1, "mine");
  t.apps->of[second.app]->uid++;
  ask(b, RN_ATTACH_SERVE, 1, "mine");
  char owner[64];
  snprintf(owner, sizeof(owner), "mine is served by application hello (pid %d, user ", getpid());
  refused(b, owner);
  expect_quiet_lcores();
  close(a);
  close(b);
}

static void users_serve_what_they_may(void **state) {
  (void)state;
  struct rn_config_app_rule *r = t.f.cfg.apps.allow;
  struct rn_attach_map who;
  t.f.cfg.apps.allow_count = 2;
  r[0].methods_count = r[1].methods_count = 1;
  strcpy(r[0].methods[0], "*");
  strcpy(r[1].methods[0], "Billing.*");
  t.users[0] = getuid() + 1;
  t.users[1] = getuid();
  int fd = attach(&who);
  serves(fd, &who, 0, "Billing.charge");
  ask(fd, RN_ATTACH_SERVE, 1, "Other.charge");
  refused(fd, "apps.allow of this node does not let user ");
  close(fd);
}

static void a_method_that_one_lcore_has_no_room_for_is_taken_back(void **state) {
  (void)state;
  struct rn_attach_map who;
  int fd = attach(&who);
  ask(fd, RN_ATTACH_SERVE, 5, "greet");
  for (uint32_t i = 0; i < FAKE_LCORES; i++) {
    (void)told(i, RN_MSG_APP_SERVE);
    say_done(i, &who, 5, i == 0 ? RN_ERR_LIMIT : RN_OK);
  }
  all_do(&who, RN_MSG_APP_FORGET, 5);
  refused(fd, "no room");
  serves(fd, &who, 5, "greet"); /* now there is room */
  ask(fd, RN_ATTACH_FORGET, 5, "");
  all_do(&who, RN_MSG_APP_FORGET, 5);
  (void)answered(fd, RN_ATTACH_DONE);
  close(fd);
}

static void it_leaves_when_its_calls_have_ended(void **state) {
  (void)state;
  struct rn_attach_map who;
  struct rn_msg idle = { .type = RN_MSG_APP_IDLE };
  int fd = attach(&who);
  serves(fd, &who, 0, "greet");
  ask(fd, RN_ATTACH_LEAVE, 0, "");
  for (uint32_t i = 0; i < FAKE_LCORES; i++) {
    (void)told(i, RN_MSG_APP_LEAVE);
    expect_silence(fd);
    idle.app_idle = (struct rn_msg_app_idle){ who.app, who.generation };
    rn_feature_apps.message(&t.f.node, i, &idle);
  }
  (void)answered(fd, RN_ATTACH_DONE);
  close(fd);
  turn();
  forget(&who);
  assert_int_equal(t.f.node.stats.apps, 0);
  assert_int_equal(t.f.node.stats.apps_died, 0);
  assert_string_equal(t.apps->ended[0].why, "it left");
}

/* The answer to `rpcnetctl apps` has to contain this part. */
static void listed(const char *part) {
  size_t len = 0;
  char *json = rn_apps_json(&t.f.node, &len);
  assert_non_null(json);
  if (strstr(json, part) == NULL)
    fail_msg("%s has no %s", json, part);
  free(json);
}

static void a_dead_application_keeps_its_place_while_an_lcore_uses_it(void **state) {
  (void)state;
  struct rn_attach_map who, next;
  int fd = attach(&who);
  listed("\"name\":\"hello\"");
  close(fd);
  turn();
  for (uint32_t i = 0; i < FAKE_LCORES; i++)
    (void)told(i, RN_MSG_APP_CLOSE);
  fd = attach(&next); /* the application was restarted */
  assert_int_not_equal(next.app, who.app);
  assert_int_not_equal(next.generation, who.generation);
  for (uint32_t i = 0; i < FAKE_LCORES; i++)
    say_closed(i, &who, RN_OK);
  say_map(mapped(RN_ATTACH_UNMAP), RN_ATTACH_UNMAPPED, RN_OK);
  assert_int_equal(t.f.node.stats.apps, 1);
  assert_int_equal(t.f.node.stats.apps_died, 1);
  assert_int_equal(t.apps->ended[0].failed, 3 * FAKE_LCORES);
  listed("it crashed, was killed, or exited without leaving");
  close(fd);
}

static void an_application_may_die_at_any_step(void **state) {
  (void)state;
  int fd = dial(); /* dies while its memory is being mapped */
  ask(fd, RN_ATTACH_HELLO, 0, "hello");
  struct rn_attach_map who = mapped(RN_ATTACH_MAP);
  close(fd);
  turn();
  say_map(who, RN_ATTACH_MAPPED, RN_OK);
  say_map(mapped(RN_ATTACH_UNMAP), RN_ATTACH_UNMAPPED, RN_OK);
  assert_int_equal(t.f.node.stats.apps, 0);
  fd = dial(); /* dies while lcores are being told */
  ask(fd, RN_ATTACH_HELLO, 0, "hello");
  who = mapped(RN_ATTACH_MAP);
  say_map(who, RN_ATTACH_MAPPED, RN_OK);
  for (uint32_t i = 0; i < FAKE_LCORES; i++)
    (void)told(i, RN_MSG_APP_OPEN);
  say_done(0, &who, RN_APP_OPENED, RN_OK);
  close(fd);
  turn();
  say_done(1, &who, RN_APP_OPENED, RN_OK); /* too late */
  forget(&who);
  assert_int_equal(t.f.node.stats.apps, 0);
  fd = attach(&who); /* dies while a method is being registered */
  ask(fd, RN_ATTACH_SERVE, 0, "greet");
  for (uint32_t i = 0; i < FAKE_LCORES; i++)
    (void)told(i, RN_MSG_APP_SERVE);
  close(fd);
  turn();
  forget(&who);
  assert_int_equal(t.f.node.stats.apps, 0);
}

static void an_application_ended_by_an_lcore_learns_why(void **state) {
  (void)state;
  struct rn_attach_map who;
  int fd = attach(&who);
  say_closed(1, &who, RN_ERR_CORRUPT);
  refused(fd, "invalid data");
  expect_end(fd);
  (void)told(0, RN_MSG_APP_CLOSE);
  expect_quiet_lcores();
  say_closed(0, &who, RN_OK);
  say_map(mapped(RN_ATTACH_UNMAP), RN_ATTACH_UNMAPPED, RN_OK);
  assert_int_equal(t.f.node.stats.apps, 0);
  assert_int_equal(t.f.node.stats.apps_faulty, 1);
}

static void nothing_is_lost_where_a_ring_is_full(void **state) {
  (void)state;
  const struct rn_msg_ctl_hello filler = { .pid = 1 };
  struct rn_attach_map who;
  int fd = attach(&who);
  while (rn_node_try(&t.f.node, 1, RN_MSG_CTL_HELLO, &filler, NULL, 0) == RN_OK)
    ;
  ask(fd, RN_ATTACH_SERVE, 0, "greet");
  (void)told(0, RN_MSG_APP_SERVE);
  say_done(0, &who, 0, RN_OK);
  usleep(3000);
  turn();
  expect_silence(fd);
  for (uint32_t i = 0; i < fake_ring.slot_count; i++)
    (void)told(1, RN_MSG_CTL_HELLO);
  usleep(3000);
  turn();
  (void)told(1, RN_MSG_APP_SERVE);
  say_done(1, &who, 0, RN_OK);
  (void)answered(fd, RN_ATTACH_DONE);
  assert_int_equal(t.f.node.stats.ring_full, 0);
  close(fd);
}

static void a_lost_data_plane_ends_all_but_waiting_attachments(void **state) {
  (void)state;
  struct rn_attach_map who;
  int fd = attach(&who), closing = attach(&who);
  close(closing);
  turn();
  fake_apps_lose(&t);
  expect_end(fd);
  assert_int_equal(t.f.node.stats.apps, 0);
  fd = dial();
  ask(fd, RN_ATTACH_HELLO, 0, "hello");
  expect_silence(fd);
  fake_apps_serve(&t);
  rn_feature_apps.serving(&t.f.node);
  who = mapped(RN_ATTACH_MAP);
  say_map(who, RN_ATTACH_MAPPED, RN_OK);
  all_do(&who, RN_MSG_APP_OPEN, RN_APP_OPENED);
  (void)answered(fd, RN_ATTACH_WELCOME);
  close(fd);
}

/* Control died. Its successor starts without applications, and tells the data plane to unmap the
 * old regions. */
static void a_new_control_process_waits_until_no_lcore_looks_at_old_memory(void **state) {
  (void)state;
  struct rn_msg end = { .type = RN_MSG_APPS_END };
  fake_apps_lose(&t);
  t.f.node.adopted = true;
  fake_apps_serve(&t);
  rn_feature_apps.serving(&t.f.node);
  int fd = dial();
  ask(fd, RN_ATTACH_HELLO, 0, "hello");
  for (uint32_t i = 0; i < FAKE_LCORES; i++) {
    struct rn_attach_map none;
    size_t len, no_fds = 0;
    assert_int_equal(rn_sys_recv(t.maps, &none, sizeof(none), &len, NULL, &no_fds), RN_ERR_AGAIN);
    end.apps_end.job = told(i, RN_MSG_APPS).apps.job;
    rn_feature_apps.message(&t.f.node, i, &end);
  }
  (void)mapped(RN_ATTACH_UNMAP_ALL);
  (void)mapped(RN_ATTACH_MAP);
  close(fd);
}

/* Replaces control. The lcores keep the attachments in the parcel. */
static void replace_control(const int parcel[RN_PARENT_PARCEL_FDS]) {
  struct rn_msg end = { .type = RN_MSG_APPS_END };
  for (uint32_t i = 0; i < RN_ATTACH_APPS_MAX; i++) { /* a process that ends hangs up on nobody */
    if (t.apps->of[i] == NULL || t.apps->of[i]->fd < 0)
      continue;
    uv_poll_stop(&t.apps->of[i]->socket);
    close(t.apps->of[i]->fd);
    t.apps->of[i]->fd = socket(AF_UNIX, SOCK_SEQPACKET, 0);
  }
  fake_apps_fini(&t);
  fake_apps_init(&t);
  fake_apps_lose(&t);
  for (int reader = 0; reader < 2; reader++) { /* the first one fails, and takes nothing away */
    rn_parcel_close(&t.f.node.parcel);
    assert_int_equal(rn_parcel_open(parcel, &t.f.node.parcel), RN_OK);
  }
  close(parcel[0]);
  close(parcel[1]);
  t.f.node.adopted = true;
  fake_apps_serve(&t);
  rn_feature_apps.serving(&t.f.node);
  for (uint32_t i = 0; i < FAKE_LCORES; i++)
    end.apps_end.job = told(i, RN_MSG_APPS).apps.job;
  for (uint32_t i = 0; i < FAKE_LCORES; i++)
    rn_feature_apps.message(&t.f.node, i, &end);
  (void)mapped(RN_ATTACH_UNMAP_ALL);
  rn_parcel_close(&t.f.node.parcel);
}

static void upgrade_control(void) {
  int parcel[RN_PARENT_PARCEL_FDS];
  assert_true(rn_feature_apps.pause(&t.f.node));
  assert_int_equal(rn_parcel_pack(&t.f.node, parcel), RN_OK);
  replace_control(parcel);
}

/* Plays rpcnetd, which gets the parcel that is due. */
static void take_parcel(int parcel[RN_PARENT_PARCEL_FDS]) {
  struct rn_parent_msg m;
  size_t len, count = RN_PARENT_PARCEL_FDS;
  int pair[2];
  assert_int_equal(rn_sys_channel(pair), RN_OK);
  t.f.node.channel = pair[0];
  assert_true(t.apps->deposit_is_due);
  rn_apps_deposit(t.apps);
  while (t.apps->deposit_is_due)
    turn();
  assert_int_equal(rn_sys_recv(pair[1], &m, sizeof(m), &len, parcel, &count), RN_OK);
  assert_true(m.type == RN_PARENT_PARCEL && count == RN_PARENT_PARCEL_FDS);
  t.f.node.channel = -1;
  close(pair[0]);
  close(pair[1]);
}

static void a_crash_ends_only_an_attachment_that_has_outdated_its_parcel(void **state) {
  (void)state;
  struct rn_attach_map who, other;
  int parcel[RN_PARENT_PARCEL_FDS];
  const int fd = attach(&who), asks = attach(&other), ended = attach(&other);
  serves(fd, &who, 7, "greet");
  take_parcel(parcel);
  ask(asks, RN_ATTACH_FORGET, 1, "");
  refused(asks, "no method of number 1");
  rn_app_end(t.apps->of[other.app], false, "test");
  expect_end(ended); /* although the parcel has its connection */
  replace_control(parcel);
  expect_end(asks);
  expect_silence(fd);
  assert_int_equal(t.f.node.stats.apps, 1);
  assert_int_equal(rn_apps_drain_ns(t.apps), DRAIN_MS * UINT64_C(1000000));
  ask(fd, RN_ATTACH_SERVE, 8, "greet");
  refused(fd, "served by this application already");
  close(fd);
}

static void requests_outlast_a_crash(void **state) {
  (void)state;
  struct rn_attach_map who;
  int parcel[RN_PARENT_PARCEL_FDS];
  const int fd = attach(&who);
  struct rn_msg done = { .type = RN_MSG_APP_DONE,
                         .app_done = { who.app, who.generation, 7, RN_OK } };
  struct rn_msg idle = { .type = RN_MSG_APP_IDLE, .app_idle = { who.app, who.generation } };
  ask(fd, RN_ATTACH_SERVE, 7, "greet");
  take_parcel(parcel);
  replace_control(parcel);
  turn();
  for (uint32_t i = 0; i < FAKE_LCORES; i++) {
    assert_int_equal(told(i, RN_MSG_APP_SERVE).app_serve.number, 7);
    rn_feature_apps.message(&t.f.node, i, &done);
  }
  (void)answered(fd, RN_ATTACH_DONE);
  take_parcel(parcel);
  ask(fd, RN_ATTACH_LEAVE, 0, "");
  replace_control(parcel);
  turn();
  for (uint32_t i = 0; i < FAKE_LCORES; i++) {
    assert_int_equal(told(i, RN_MSG_APP_LEAVE).app_leave.generation, who.generation);
    rn_feature_apps.message(&t.f.node, i, &idle);
  }
  (void)answered(fd, RN_ATTACH_DONE);
  expect_silence(fd);
  close(fd);
}

static void an_attachment_outlasts_an_upgrade(void **state) {
  (void)state;
  struct rn_attach_map who;
  const int fd = attach(&who);
  serves(fd, &who, 7, "greet");
  upgrade_control();
  expect_silence(fd);
  assert_int_equal(rn_apps_check(t.apps), RN_OK);
  ask(fd, RN_ATTACH_SERVE, 8, "greet");
  refused(fd, "served by this application already");
  ask(fd, RN_ATTACH_LEAVE, 0, "");
  upgrade_control(); /* the application waits for the answer */
  struct rn_msg idle = { .type = RN_MSG_APP_IDLE, .app_idle = { who.app, who.generation } };
  for (uint32_t i = 0; i < FAKE_LCORES; i++) {
    assert_int_equal(told(i, RN_MSG_APP_LEAVE).app_leave.generation, who.generation);
    rn_feature_apps.message(&t.f.node, i, &idle);
  }
  (void)answered(fd, RN_ATTACH_DONE);
  close(fd);
  turn();
  forget(&who);
}

static void an_upgrade_waits_for_answers_of_lcores_and_reads_no_request(void **state) {
  (void)state;
  struct rn_attach_map who;
  const int fd = attach(&who);
  ask(fd, RN_ATTACH_SERVE, 1, "greet");
  assert_false(rn_feature_apps.pause(&t.f.node));
  all_do(&who, RN_MSG_APP_SERVE, 1);
  (void)answered(fd, RN_ATTACH_DONE);
  ask(fd, RN_ATTACH_FORGET, 1, "");
  expect_quiet_lcores();
  upgrade_control();
  turn();
  all_do(&who, RN_MSG_APP_FORGET, 1);
  (void)answered(fd, RN_ATTACH_DONE);
  close(fd);
}

static void a_user_has_its_share_of_places(void **state) {
  (void)state;
  int fds[RN_ATTACH_APPS_MAX / 2];
  for (uint32_t i = 0; i < RN_ATTACH_APPS_MAX / 2; i++)
    fds[i] = dial();
  for (uint32_t i = 0; i < RN_ATTACH_APPS_MAX / 8; i++)
    turn();
  assert_int_equal(t.f.node.stats.apps, RN_ATTACH_APPS_MAX / 2);
  int fd = dial();
  turn();
  refused(fd, "this user has as many");
  expect_end(fd);
  assert_int_equal(t.f.node.stats.apps_limit, 1);
  for (uint32_t i = 0; i < RN_ATTACH_APPS_MAX / 2; i++)
    close(fds[i]);
}

static void statistics_are_summed_over_lcores(void **state) {
  (void)state;
  struct rn_attach_map who;
  struct rn_msg m = { .type = RN_MSG_APP }, end = { .type = RN_MSG_APPS_END };
  int fd = attach(&who);
  serves(fd, &who, 0, "greet");
  rn_feature_apps.tick(&t.f.node, 0);
  for (uint32_t i = 0; i < FAKE_LCORES; i++) {
    const uint32_t job = told(i, RN_MSG_APPS).apps.job;
    m.app = (struct rn_msg_app){ .job = job,
                                 .app = who.app,
                                 .generation = who.generation,
                                 .in_flight = 2,
                                 .calls = 10 * (i + 1),
                                 .full = 1,
                                 .p50_ns = 1000 * (i + 1),
                                 .p99_ns = 9000 - 1000 * i };
    rn_feature_apps.message(&t.f.node, i, &m);
    end.apps_end = (struct rn_msg_apps_end){ job, 4 };
    rn_feature_apps.message(&t.f.node, i, &end);
  }
  listed("\"calls\":30,");
  listed("\"in_flight\":4,");
  listed("\"p50_us\":2.0,\"p99_us\":9.0");
  listed("\"waiting\":8");
  listed("\"methods\":[{\"name\":\"greet\",\"streaming\":false");
  close(fd);
}

/* The first `lcores` each report one abandoned call of the attachment's method 0. */
static void report_abandoned(const struct rn_attach_map *who, uint32_t lcores) {
  rn_feature_apps.tick(&t.f.node, 0);
  for (uint32_t i = 0; i < FAKE_LCORES; i++) {
    const uint32_t job = told(i, RN_MSG_APPS).apps.job, count = i < lcores;
    struct rn_msg m = { .type = RN_MSG_APP, .tail_bytes = sizeof(count) };
    m.app = (struct rn_msg_app){
      .job = job, .app = who->app, .generation = who->generation, .in_flight = 1, .abandoned = count
    };
    memcpy(m.tail, &count, sizeof(count));
    rn_feature_apps.message(&t.f.node, i, &m);
    rn_feature_apps.message(&t.f.node, i,
                            &(struct rn_msg){ .type = RN_MSG_APPS_END, .apps_end.job = job });
  }
}

static void a_method_hangs_if_all_of_its_slots_are_abandoned(void **state) {
  (void)state;
  struct rn_attach_map who, other;
  const int fd = attach(&who), spare = attach(&other);
  ask_in_group(fd, 0, "job", 1, 2);
  all_do(&who, RN_MSG_APP_SERVE, 0);
  report_abandoned(&who, 1);
  assert_null(rn_apps_hung_method(t.apps));
  report_abandoned(&who, 2);
  assert_non_null(rn_apps_hung_method(t.apps));
  listed("\"abandoned\":2,\"hung\":true");
  serves(spare, &other, 0, rn_apps_hung_method(t.apps));
  assert_null(rn_apps_hung_method(t.apps));
  close(fd);
  close(spare);
}

int main(void) {
  rn_log_init("test", RN_LOG_ERROR);
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
  const struct CMUnitTest tests[] = {
    CASE(it_is_welcome_when_every_lcore_knows_it),
    CASE(an_application_that_leaves_has_not_crashed),
    CASE(a_streaming_method_needs_three_bytes),
    CASE(invalid_messages_end_the_connection_with_a_reason),
    CASE(too_many_requests_end_it),
    CASE(names_of_others_are_refused_with_their_owner),
    CASE(users_serve_what_they_may),
    CASE(a_method_that_one_lcore_has_no_room_for_is_taken_back),
    CASE(it_leaves_when_its_calls_have_ended),
    CASE(the_calls_of_any_library_are_its_places),
    CASE(a_group_spans_the_attachments_of_one_process),
    CASE(one_user_cannot_take_all_groups),
    CASE(a_dead_application_keeps_its_place_while_an_lcore_uses_it),
    CASE(an_application_may_die_at_any_step),
    CASE(an_application_ended_by_an_lcore_learns_why),
    CASE(nothing_is_lost_where_a_ring_is_full),
    CASE(a_lost_data_plane_ends_all_but_waiting_attachments),
    CASE(an_attachment_outlasts_an_upgrade),
    CASE(requests_outlast_a_crash),
    CASE(an_upgrade_waits_for_answers_of_lcores_and_reads_no_request),
    CASE(a_new_control_process_waits_until_no_lcore_looks_at_old_memory),
    CASE(a_user_has_its_share_of_places),
    CASE(statistics_are_summed_over_lcores),
    CASE(a_crash_ends_only_an_attachment_that_has_outdated_its_parcel),
    CASE(a_method_hangs_if_all_of_its_slots_are_abandoned),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
