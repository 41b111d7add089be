/* tests/unit/control/test_node.c: how control starts, adopts, watches and ends a data plane. */
#include "node_fix.h"

#include "control/members/membership.h"
#include "control/members/state_file.h"
#include "unit/clock.h"

static void ask_signature(struct fix *f, uint32_t lcore, uint64_t job, uint16_t scheme) {
  const struct rn_topo_blobs texts = rn_topo_texts(&f->view);
  ask_signature_of(f, lcore, job, scheme, &texts.cert);
}

static void serves_once_every_lcore_is_ready(void **state) {
  (void)state;
  struct fix *f = fix_new("EC", 0, "P-256");
  const struct rn_parent_msg hello = { .type = RN_PARENT_HELLO };
  node_make(f);
  assert_int_equal(node_init(f, &hello, NULL, 0), RN_OK);
  assert_int_equal(expect(f, RN_PARENT_START).arg, 2);
  assert_int_equal(f->fd_count, 4);
  attach(f);
  assert_int_equal(f->view.topo.cid.epoch, 250);
  started(f, 1);
  ready(f, 0);
  expect_nothing(f);
  assert_int_equal(f->node.state, RN_NODE_STARTING);
  ready(f, 1);
  drop_dataplane(f);
  (void)expect(f, RN_PARENT_READY);
  assert_int_equal(f->node.state, RN_NODE_SERVING);
  fix_free(f);
}

static void signature_returns_to_the_lcore_that_asked(void **state) {
  struct fix *f = *state;
  struct rn_msg m;
  (void)rn_sys_event_clear(f->fds[3]);
  assert_true(rn_ring_sleep(&f->rx[1]));
  ask_signature(f, 1, 77, 0x0403);
  rn_node_drain(&f->node);
  assert_true(rn_sys_event_clear(f->fds[3])); /* the lcore slept, so control rang */
  assert_int_equal(rn_msg_pop(&f->rx[1], RN_MSG_TO_LCORE, &m), RN_OK);
  assert_int_equal(m.type, RN_MSG_SIGN_RSP);
  assert_int_equal(m.sign_rsp.job, 77);
  assert_int_equal(m.sign_rsp.status, RN_OK);
  assert_true(m.tail_bytes > 60);
  assert_int_equal(rn_msg_pop(&f->rx[0], RN_MSG_TO_LCORE, &m), RN_ERR_AGAIN);
  ask_signature(f, 0, 78, 0x0503); /* the key does not support this scheme */
  rn_node_drain(&f->node);
  assert_int_equal(rn_msg_pop(&f->rx[0], RN_MSG_TO_LCORE, &m), RN_OK);
  assert_int_equal(m.sign_rsp.status, RN_ERR_REFUSED);
  assert_int_equal(m.tail_bytes, 0);
  assert_int_equal(f->node.stats.sign_done, 1);
  assert_int_equal(f->node.stats.sign_refused, 1);
}

static void queue_of_slow_signatures_is_bounded(void **state) {
  (void)state;
  struct fix *f = serving("RSA", 2048, NULL);
  struct rn_msg m;
  unsigned int ok = 0, limit = 0;
  for (uint64_t job = 0; job < 10; job++) /* 4 jobs fit: twice the signing_queue of 2 */
    ask_signature(f, 0, job, 0x0804);
  rn_node_drain(&f->node);
  assert_int_equal(f->node.stats.sign_queue, 4);
  while (f->node.signer.queued > 0)
    uv_run(&f->loop, UV_RUN_ONCE);
  while (rn_msg_pop(&f->rx[0], RN_MSG_TO_LCORE, &m) == RN_OK) {
    ok += m.sign_rsp.status == RN_OK && m.tail_bytes == 256;
    limit += m.sign_rsp.status == RN_ERR_LIMIT;
  }
  assert_int_equal(ok, 4);
  assert_int_equal(limit, 6);
  assert_int_equal(f->node.stats.sign_limit, 6);
  assert_int_equal(f->node.stats.sign_queue, 0);
  fix_free(f);
}

static void loop_makes_the_quick_signatures_that_the_queue_cannot_take(void **state) {
  struct fix *f = *state;
  struct rn_msg m;
  uint32_t jobs = 0;
  f->node.signer.is_parallel = true;
  for (uint64_t job = 0; job < 10; job++)
    ask_signature(f, 1, job, 0x0403);
  rn_node_drain(&f->node);
  assert_int_equal(f->node.stats.sign_queue, 4);
  assert_int_equal(f->node.stats.sign_done, 6);
  while (f->node.signer.queued > 0)
    uv_run(&f->loop, UV_RUN_ONCE);
  while (rn_msg_pop(&f->rx[1], RN_MSG_TO_LCORE, &m) == RN_OK)
    jobs |= (uint32_t)(m.sign_rsp.status == RN_OK && m.tail_bytes > 60) << m.sign_rsp.job;
  assert_int_equal(jobs, 0x3ff);
  assert_int_equal(f->node.stats.sign_threaded, 4);
  assert_int_equal(f->node.stats.sign_limit, 0);
}

static void signature_for_a_data_plane_that_ended_is_dropped(void **state) {
  (void)state;
  struct fix *f = serving("RSA", 2048, NULL);
  struct rn_msg m;
  ask_signature(f, 0, 5, 0x0804);
  rn_node_drain(&f->node);
  const struct rn_parent_msg ended = { .type = RN_PARENT_ENDED, .status = 9, .starts = 1 };
  assert_int_equal(rn_node_on_parent(&f->node, &ended, NULL, 0), RN_OK);
  drop_dataplane(f);
  (void)expect(f, RN_PARENT_START);
  attach(f);
  assert_int_equal(f->view.topo.cid.epoch, 251); /* the next epoch */
  started(f, 2);
  while (f->node.signer.queued > 0)
    uv_run(&f->loop, UV_RUN_ONCE);
  assert_int_equal(f->node.stats.sign_late, 1);
  assert_int_equal(rn_msg_pop(&f->rx[0], RN_MSG_TO_LCORE, &m), RN_ERR_AGAIN);
  fix_free(f);
}

static void lcore_that_reads_nothing_only_loses_its_own(void **state) {
  struct fix *f = *state;
  struct rn_msg m;
  uint32_t slots = f->view.topo.ring.slot_count;
  for (uint32_t i = 0; i < slots + 10; i++) {
    ask_signature(f, 0, i, 0x0403);
    rn_node_drain(&f->node);
  }
  assert_int_equal(f->node.stats.ring_full, 10);
  ask_signature(f, 1, 1, 0x0403);
  rn_node_drain(&f->node);
  assert_int_equal(rn_msg_pop(&f->rx[1], RN_MSG_TO_LCORE, &m), RN_OK);
}

static void message_of_control_itself_is_refused_from_an_lcore(void **state) {
  struct fix *f = *state;
  const struct rn_msg_ctl_shutdown stop = { .app_code = 1 };
  assert_int_equal(rn_msg_push(&f->tx[0], RN_MSG_CTL_SHUTDOWN, &stop, NULL, 0), RN_OK);
  rn_node_drain(&f->node);
  assert_int_equal(f->node.stats.ring_corrupt, 1);
}

/* Control dies; its successor gets the descriptors of the running data plane. */
static void successor(struct fix *f, uint32_t lcores) {
  int fds[5]; /* [4]: in place of the channel for applications' regions */
  for (int i = 0; i < 5; i++)
    fds[i] = dup(f->fds[i % 4]);
  node_close(f);
  node_make(f);
  const struct rn_parent_msg hello = {
    .type = RN_PARENT_HELLO, .arg = lcores, .pid = 4001, .starts = 1
  };
  assert_int_equal(node_init(f, &hello, fds, 5), RN_OK);
}

static void successor_attaches_to_the_running_data_plane(void **state) {
  struct fix *f = *state;
  struct rn_msg m;
  ask_signature(f, 0, 5, 0x0403); /* asked while no control process ran */
  successor(f, 2);
  expect_nothing(f);
  for (uint32_t i = 0; i < 2; i++) {
    bool hello = false;
    while (rn_msg_pop(&f->rx[i], RN_MSG_TO_LCORE, &m) == RN_OK)
      hello = hello || m.type == RN_MSG_CTL_HELLO;
    assert_true(hello);
  }
  assert_int_equal(f->node.stats.sign_done, 1);
  ready(f, 0);
  ready(f, 1);
  int fds[4];
  memcpy(fds, f->fds, sizeof(fds));
  (void)expect(f, RN_PARENT_READY);
  assert_int_equal(f->node.state, RN_NODE_SERVING);
  for (int i = 0; i < 4; i++)
    close(fds[i]);
}

/* The lcore's answer was lost: its ring was full, because no control process had read it. */
static void hello_is_repeated_to_an_lcore_that_has_not_answered(void **state) {
  struct fix *f = *state;
  struct rn_msg m;
  rn_node_say_hello(&f->node); /* already serving: no HELLO is needed */
  assert_int_equal(rn_msg_pop(&f->rx[0], RN_MSG_TO_LCORE, &m), RN_ERR_AGAIN);
  int fds[4];
  memcpy(fds, f->fds, sizeof(fds));
  successor(f, 2);
  for (uint32_t i = 0; i < 2; i++) {
    assert_int_equal(rn_msg_pop(&f->rx[i], RN_MSG_TO_LCORE, &m), RN_OK);
    assert_int_equal(m.type, RN_MSG_CTL_HELLO);
  }
  ready(f, 1);
  rn_node_say_hello(&f->node);
  assert_int_equal(rn_msg_pop(&f->rx[1], RN_MSG_TO_LCORE, &m), RN_ERR_AGAIN);
  assert_int_equal(rn_msg_pop(&f->rx[0], RN_MSG_TO_LCORE, &m), RN_OK);
  assert_int_equal(m.type, RN_MSG_CTL_HELLO);
  assert_int_equal(m.ctl_hello.pid, getpid());
  ready(f, 0);
  assert_int_equal(f->node.state, RN_NODE_SERVING);
  for (int i = 0; i < 4; i++)
    close(fds[i]);
}

/* The file of the secret no longer has the epoch with which the data plane was started. */
static void successor_attaches_although_the_epoch_was_retired(void **state) {
  struct fix *f = *state;
  int fds[4];
  memcpy(fds, f->fds, sizeof(fds));
  f->epoch = 8;
  successor(f, 2);
  expect_nothing(f);
  assert_int_equal(f->node.state, RN_NODE_STARTING);
  for (int i = 0; i < 4; i++)
    close(fds[i]);
  f->fd_count = 0;
}

static void ends_a_data_plane_that_serves_something_else(void **state) {
  struct fix *f = *state;
  f->cfg.limits.streams++;
  int fds[4];
  memcpy(fds, f->fds, sizeof(fds));
  successor(f, 2);
  (void)expect(f, RN_PARENT_STOP);
  assert_int_equal(f->node.state, RN_NODE_NONE);
  const struct rn_parent_msg ended = { .type = RN_PARENT_ENDED, .starts = 1 };
  assert_int_equal(rn_node_on_parent(&f->node, &ended, NULL, 0), RN_OK);
  (void)expect(f, RN_PARENT_START);
  for (int i = 0; i < 4; i++)
    close(fds[i]);
}

static void ends_a_data_plane_whose_region_makes_no_sense(void **state) {
  struct fix *f = *state;
  memset(f->view.base, 0xff, 64);
  int fds[4];
  memcpy(fds, f->fds, sizeof(fds));
  successor(f, 2);
  (void)expect(f, RN_PARENT_STOP);
  for (int i = 0; i < 4; i++)
    close(fds[i]);
}

static void publish_calls(struct fix *f, uint64_t draining, uint64_t calls) {
  for (uint32_t i = 0; i < 2; i++) {
    const struct rn_lcore_stats s = { .rpc = { .draining = draining, .calls = calls } };
    rn_stats_publish(rn_topo_stats(&f->view, i), &s, rn_sys_now_ns());
  }
}

static void shutdown_reaches_every_lcore_and_nothing_is_started_again(void **state) {
  struct fix *f = *state;
  struct rn_msg m;
  const struct rn_parent_msg shutdown = { .type = RN_PARENT_SHUTDOWN, .within_ms = 1500 };
  const struct rn_parent_msg ended = { .type = RN_PARENT_ENDED, .starts = 1 };
  publish_calls(f, 0, 0); /* from before the drain: does not count */
  assert_int_equal(rn_node_on_parent(&f->node, &shutdown, NULL, 0), RN_OK);
  for (uint32_t i = 0; i < 2; i++) {
    assert_int_equal(rn_msg_pop(&f->rx[i], RN_MSG_TO_LCORE, &m), RN_OK);
    assert_int_equal(m.type, RN_MSG_CTL_DRAIN);
  }
  publish_calls(f, 1, 3); /* calls still run */
  rn_drain_tick(&f->node);
  assert_int_equal(rn_msg_pop(&f->rx[0], RN_MSG_TO_LCORE, &m), RN_ERR_AGAIN);
  publish_calls(f, 1, 0);
  rn_drain_tick(&f->node);
  for (uint32_t i = 0; i < 2; i++) {
    assert_int_equal(rn_msg_pop(&f->rx[i], RN_MSG_TO_LCORE, &m), RN_OK);
    assert_int_equal(m.type, RN_MSG_CTL_SHUTDOWN);
    assert_int_equal(m.ctl_shutdown.within_ns, 1500 * RN_NS_PER_MS);
  }
  assert_int_equal(expect(f, RN_PARENT_DRAINING).arg, 30000);
  assert_int_equal(expect(f, RN_PARENT_DRAINING).arg, 0);
  assert_int_equal(rn_node_on_parent(&f->node, &ended, NULL, 0), RN_OK);
  expect_nothing(f);
}

static void fill_ring(struct fix *f, uint32_t lcore) {
  const struct rn_msg_ctl_hello m = { 0 };
  while (rn_node_try(&f->node, lcore, RN_MSG_CTL_HELLO, &m, NULL, 0) == RN_OK) {
  }
}

/* Reads all that was sent to the lcore. Returns how many messages had this type. */
static uint32_t read_ring(struct fix *f, uint32_t lcore, enum rn_msg_type type) {
  struct rn_msg m;
  uint32_t count = 0;
  while (rn_msg_pop(&f->rx[lcore], RN_MSG_TO_LCORE, &m) == RN_OK)
    count += m.type == type;
  rn_ring_release(&f->rx[lcore]);
  return count;
}

static void an_lcore_with_a_full_ring_is_told_of_the_drain_later(void **state) {
  struct fix *f = *state;
  const struct rn_parent_msg shutdown = { .type = RN_PARENT_SHUTDOWN, .within_ms = 1500 };
  publish_calls(f, 0, 1);
  fill_ring(f, 0);
  assert_int_equal(rn_node_on_parent(&f->node, &shutdown, NULL, 0), RN_OK);
  assert_int_equal(read_ring(f, 0, RN_MSG_CTL_DRAIN), 0);
  assert_int_equal(read_ring(f, 1, RN_MSG_CTL_DRAIN), 1);
  for (int i = 0; i < 2; i++)
    rn_drain_tick(&f->node);
  assert_int_equal(read_ring(f, 0, RN_MSG_CTL_DRAIN), 1);
  assert_int_equal(read_ring(f, 1, RN_MSG_CTL_DRAIN), 0);
}

static void close_handle(uv_handle_t *h, void *arg) {
  (void)arg;
  uv_close(h, NULL);
}

static void an_lcore_with_a_full_ring_gets_our_entry_later(void **state) {
  struct fix *f = *state;
  const struct rn_addr addr = { .family = 4, .ip = { 10, 0, 0, 1 }, .port = 8080 };
  fill_ring(f, 0);
  assert_int_equal(rn_membership_new(&f->loop, &f->node, NULL, 0), RN_OK);
  rn_membership_serving(f->node.gossip, &addr);
  assert_int_equal(read_ring(f, 0, RN_MSG_GOSSIP_SELF), 0);
  assert_int_equal(read_ring(f, 1, RN_MSG_GOSSIP_SELF), 1);
  for (int i = 0; i < 2; i++)
    rn_membership_second(&f->node, rn_sys_now_ns());
  assert_int_equal(read_ring(f, 0, RN_MSG_GOSSIP_SELF), 1);
  assert_int_equal(read_ring(f, 1, RN_MSG_GOSSIP_SELF), 0);
  uv_walk(&f->loop, close_handle, NULL);
  uv_run(&f->loop, UV_RUN_DEFAULT);
}

/* On a busy machine, an lcore may get no processor for seconds, before or after it is told. */
static void a_stalled_lcore_keeps_its_calls_in_a_drain(void **state) {
  (void)state;
  const struct rn_parent_msg shutdown = { .type = RN_PARENT_SHUTDOWN, .within_ms = 1500 };
  for (uint64_t draining = 0; draining < 2; draining++) {
    struct fix *f = serving("EC", 0, "P-256");
    const struct rn_lcore_stats s = { .rpc = { .draining = draining, .calls = 1 } };
    publish_calls(f, 0, 1);
    assert_int_equal(rn_node_on_parent(&f->node, &shutdown, NULL, 0), RN_OK);
    publish_calls(f, 1, 0);
    f->node.drain.since_ns -= 2 * RN_NS_PER_S;
    for (uint32_t hangs = 0; hangs < 2; hangs++) {
      const uint64_t age_ns = hangs ? 16 * RN_NS_PER_S : 3 * RN_NS_PER_S;
      rn_stats_publish(rn_topo_stats(&f->view, 0), &s, rn_sys_now_ns() - age_ns);
      rn_drain_tick(&f->node);
      assert_int_equal(read_ring(f, 0, RN_MSG_CTL_SHUTDOWN), hangs);
    }
    fix_free(f);
  }
}

static void unfinished_calls_get_the_drain_timeout(void **state) {
  struct fix *f = *state;
  struct rn_msg m;
  static struct rn_config cfg; /* the node outlives this function */
  cfg = *f->node.cfg;
  cfg.node.drain_timeout_ns = 30 * RN_NS_PER_MS;
  f->node.cfg = &cfg;
  const struct rn_parent_msg shutdown = { .type = RN_PARENT_SHUTDOWN, .within_ms = 1500 };
  publish_calls(f, 0, 1);
  assert_int_equal(rn_node_on_parent(&f->node, &shutdown, NULL, 0), RN_OK);
  /* a repeated request changes nothing */
  assert_int_equal(rn_node_on_parent(&f->node, &shutdown, NULL, 0), RN_OK);
  publish_calls(f, 1, 1);
  assert_int_equal(rn_msg_pop(&f->rx[0], RN_MSG_TO_LCORE, &m), RN_OK);
  rn_drain_tick(&f->node);
  assert_int_equal(rn_msg_pop(&f->rx[0], RN_MSG_TO_LCORE, &m), RN_ERR_AGAIN);
  ahead_ms += 40;
  rn_drain_tick(&f->node);
  assert_int_equal(rn_msg_pop(&f->rx[0], RN_MSG_TO_LCORE, &m), RN_OK);
  assert_int_equal(m.type, RN_MSG_CTL_SHUTDOWN);
}

/* The statistics pages of these lcores are old, so control does not wait for their calls. */
static void lcores_that_stand_still_are_not_waited_for(void **state) {
  struct fix *f = *state;
  struct rn_msg m;
  const struct rn_lcore_stats s = { .rpc = { .calls = 7 } };
  const struct rn_parent_msg shutdown = { .type = RN_PARENT_SHUTDOWN, .within_ms = 1500 };
  for (uint32_t i = 0; i < 2; i++)
    rn_stats_publish(rn_topo_stats(&f->view, i), &s, rn_sys_now_ns() - 16 * RN_NS_PER_S);
  assert_int_equal(rn_node_on_parent(&f->node, &shutdown, NULL, 0), RN_OK);
  assert_int_equal(rn_msg_pop(&f->rx[0], RN_MSG_TO_LCORE, &m), RN_OK);
  assert_int_equal(m.type, RN_MSG_CTL_DRAIN);
  assert_int_equal(rn_msg_pop(&f->rx[0], RN_MSG_TO_LCORE, &m), RN_OK);
  assert_int_equal(m.type, RN_MSG_CTL_SHUTDOWN);
}

static void gives_up_when_rpcnetd_cannot_start_it(void **state) {
  (void)state;
  struct fix *f = fix_new("EC", 0, "P-256");
  const struct rn_parent_msg hello = { .type = RN_PARENT_HELLO };
  const struct rn_parent_msg no = {
    .type = RN_PARENT_REPLY, .arg = RN_PARENT_START, .status = RN_ERR_NOENT, .text = "absent"
  };
  node_make(f);
  assert_int_equal(node_init(f, &hello, NULL, 0), RN_OK);
  (void)expect(f, RN_PARENT_START);
  assert_int_equal(rn_node_on_parent(&f->node, &no, NULL, 0), RN_ERR_SYS);
  fix_free(f);
}

static void state_is_saved_one_at_a_time(void **state) {
  struct fix *f = *state;
  struct rn_parent_msg saved = { .type = RN_PARENT_REPLY, .arg = RN_PARENT_SAVE };
  static char large[RN_PARENT_SAVE_MAX + 1];
  char text[4];
  size_t bytes;
  assert_int_equal(rn_node_save(&f->node, "abc", 3), RN_ERR_NOENT);
  snprintf(f->cfg.cluster.state_file, sizeof(f->cfg.cluster.state_file), "s");
  assert_int_equal(rn_node_save(&f->node, "abc", 3), RN_ERR_NOENT);
  f->cfg.cluster.enabled = true;
  assert_int_equal(rn_node_save(&f->node, "", 0), RN_ERR_TOOBIG);
  assert_int_equal(rn_node_save(&f->node, large, sizeof(large)), RN_ERR_TOOBIG);
  expect_nothing(f);
  drop_dataplane(f);
  for (int i = 0; i < 2; i++) {
    assert_int_equal(rn_node_save(&f->node, "abc", 3), RN_OK);
    (void)expect(f, RN_PARENT_SAVE);
    assert_int_equal(f->fd_count, 1);
    assert_int_equal(rn_sys_memfd_check(f->fds[0], &bytes), RN_OK);
    assert_int_equal(bytes, 3);
    assert_int_equal(pread(f->fds[0], text, sizeof(text), 0), 3);
    assert_memory_equal(text, "abc", 3);
    assert_int_equal(rn_node_save(&f->node, "abc", 3), RN_ERR_AGAIN);
    expect_nothing(f);
    assert_int_equal(rn_node_on_parent(&f->node, &saved, NULL, 0), RN_OK);
    saved.status = RN_ERR_SYS; /* a failure is logged; then control may save again */
    snprintf(saved.text, sizeof(saved.text), "no space left");
    drop_dataplane(f);
  }
}

static char heard[128];

static void hear(const char *word) { strcat(heard, word); }
static void hear_lost(struct rn_node *n) { hear(n->view.base != NULL ? "lost " : "unmapped "); }
static void hear_first_end(struct rn_node *n) {
  hear(n->view.base != NULL ? "first " : "unmapped ");
}
static void hear_last_end(struct rn_node *n) { hear(n->view.base != NULL ? "last " : "unmapped "); }

static void hear_lcore(struct rn_node *n, uint32_t lcore_idx, const struct rn_msg *m) {
  (void)n;
  hear(lcore_idx == 1 && m->type == RN_MSG_APPS_END ? "message " : "unwanted ");
}

static void hear_reply(struct rn_node *n, const struct rn_parent_msg *m, int fd) {
  (void)n;
  hear(m->arg == RN_PARENT_SAVE && fd == -1 ? "reply " : "unwanted ");
}

static void features_get_what_they_want_and_end_in_reverse_order(void **state) {
  (void)state;
  static const struct rn_feature first = { .fini = hear_first_end,
                                           .lost = hear_lost,
                                           .messages = RN_FEATURE_WANTS(APPS_END),
                                           .message = hear_lcore };
  static const struct rn_feature last = { .fini = hear_last_end,
                                          .replies = RN_FEATURE_WANTS_PARENT(SAVE),
                                          .reply = hear_reply };
  static const struct rn_feature *const list[] = { &first, &rn_feature_reload, &last, NULL };
  struct fix *f = serving("EC", 0, "P-256");
  f->node.features = list;
  assert_int_equal(rn_msg_push(&f->tx[1], RN_MSG_APPS_END, &(struct rn_msg_apps_end){ 0 }, NULL, 0),
                   RN_OK);
  assert_int_equal(
      rn_msg_push(&f->tx[1], RN_MSG_KEYS_DONE, &(struct rn_msg_keys_done){ 0 }, NULL, 0), RN_OK);
  rn_node_drain(&f->node);
  assert_int_equal(f->node.stats.ring_corrupt, 1); /* no feature wants KEYS_DONE */
  const struct rn_parent_msg said[] = {
    { .type = RN_PARENT_REPLY, .arg = RN_PARENT_ROTATE },
    { .type = RN_PARENT_REPLY, .arg = RN_PARENT_SAVE + 64 },
    { .type = RN_PARENT_REPLY, .arg = RN_PARENT_SAVE },
    { .type = RN_PARENT_ENDED },
  };
  for (size_t i = 0; i < sizeof(said) / sizeof(said[0]); i++)
    assert_int_equal(rn_node_on_parent(&f->node, &said[i], NULL, 0), RN_OK);
  fix_free(f);
  assert_string_equal(heard, "message reply lost last first ");
}

int main(void) {
  frozen_s = 1000;
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(features_get_what_they_want_and_end_in_reverse_order),
    cmocka_unit_test(serves_once_every_lcore_is_ready),
    SERVING(signature_returns_to_the_lcore_that_asked),
    cmocka_unit_test(queue_of_slow_signatures_is_bounded),
    SERVING(loop_makes_the_quick_signatures_that_the_queue_cannot_take),
    cmocka_unit_test(signature_for_a_data_plane_that_ended_is_dropped),
    SERVING(lcore_that_reads_nothing_only_loses_its_own),
    SERVING(message_of_control_itself_is_refused_from_an_lcore),
    SERVING(successor_attaches_to_the_running_data_plane),
    SERVING(successor_attaches_although_the_epoch_was_retired),
    SERVING(hello_is_repeated_to_an_lcore_that_has_not_answered),
    SERVING(ends_a_data_plane_that_serves_something_else),
    SERVING(state_is_saved_one_at_a_time),
    SERVING(ends_a_data_plane_whose_region_makes_no_sense),
    SERVING(shutdown_reaches_every_lcore_and_nothing_is_started_again),
    SERVING(an_lcore_with_a_full_ring_is_told_of_the_drain_later),
    SERVING(an_lcore_with_a_full_ring_gets_our_entry_later),
    cmocka_unit_test(a_stalled_lcore_keeps_its_calls_in_a_drain),
    SERVING(unfinished_calls_get_the_drain_timeout),
    SERVING(lcores_that_stand_still_are_not_waited_for),
    cmocka_unit_test(gives_up_when_rpcnetd_cannot_start_it),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
