/* A module that answers a method, has a timer, gets a message from control and counts. The test
 * drives it as an lcore would. */
#include "dataplane/module.h" /* first, or it would shadow the world's `w` */
#include "util/err.h"

#include "../rpc/world.h"

static struct rn_topo topo;

/* ---- the module ---- */

struct trial {
  const struct rn_module_env *env;
  struct rn_handler handler;
  struct rn_timer timer;
  uint32_t ticks, heard;
  uint32_t node_id, next_id; /* node.server_id in use, and the one that is prepared */
  uint32_t *shared;
};

static void on_tick(struct rn_timer *t) {
  struct trial *self = RN_LIST_ENTRY(t, struct trial, timer);
  struct rn_wheel *wheel = rn_quic_wheel(self->env->quic);
  self->ticks++;
  rn_wheel_set(wheel, t, rn_wheel_now(wheel) + 10 * MS);
}

static void on_call(struct rn_call *c, const uint8_t *params, size_t len) {
  const struct trial *self = RN_LIST_ENTRY(rn_call_handler(c), struct trial, handler);
  uint8_t out[4];
  (void)params, (void)len;
  rn_wire_put_u32(out, self->heard);
  rn_call_reply(c, out, sizeof(out));
}

static size_t shared_bytes(const struct rn_topo *t) { return 64 * t->lcore_count; }
static size_t footprint(const struct rn_topo *t) {
  return t->config.cluster.enabled ? (sizeof(struct trial) + 63) & ~(size_t)63 : 0;
}

static int init(void *mem, const struct rn_module_env *env, void *shared) {
  struct trial *self = mem;
  self->env = env;
  self->shared = shared;
  self->handler = (struct rn_handler){ .name = "trial", .request = on_call };
  rn_timer_init(&self->timer, on_tick);
  rn_wheel_set(rn_quic_wheel(env->quic), &self->timer, rn_quic_now(env->quic) + 10 * MS);
  return rn_rpc_server_add(env->rpc, &self->handler);
}

static int descriptor(const struct rn_topo *t) { return (void)t, 77; }

static int start(void *shared, const struct rn_topo *t, int fd) {
  assert_int_equal(fd, 77);
  *(uint32_t *)shared += t->lcore_count;
  return RN_OK;
}

static int message(void *mem, const struct rn_msg *m) {
  struct trial *self = mem;
  if (m->gossip_self.alive == 0)
    return RN_ERR_INVAL;
  self->heard = (uint32_t)m->gossip_self.alive;
  return RN_OK;
}

static int prepare(void *mem, const struct rn_module_env *e, const struct rn_config *next,
                   char *text, size_t text_bytes) {
  assert_ptr_equal(e->topo, &topo);
  if (next->node.server_id == 1)
    snprintf(text, text_bytes, "not one");
  if (next->node.server_id <= 1)
    return RN_ERR_LIMIT;
  ((struct trial *)mem)->next_id = next->node.server_id;
  return RN_OK;
}

static void configure(void *mem, const struct rn_module_env *e) {
  struct trial *self = mem;
  self->node_id = e->topo->config.node.server_id;
  assert_int_equal(self->node_id, self->next_id);
}

static void publish(void *mem, struct rn_lcore_stats *out) {
  out->pool.conns += ((struct trial *)mem)->ticks;
}

static const struct rn_module trial = { .name = "trial",
                                        .shared_bytes = shared_bytes,
                                        .footprint = footprint,
                                        .init = init,
                                        .descriptor = descriptor,
                                        .start = start,
                                        .messages = RN_MODULE_WANTS(GOSSIP_SELF),
                                        .message = message,
                                        .prepare = prepare,
                                        .configure = configure,
                                        .publish = publish };

static int fail_to_start(void *mem, const struct rn_module_env *env, void *shared) {
  (void)mem, (void)env, (void)shared;
  return RN_ERR_LIMIT;
}
static const struct rn_module broken = { .name = "broken",
                                         .footprint = footprint,
                                         .init = fail_to_start };

/* ---- two modules with rings ---- */

struct ringer {
  uint32_t turns, sleeps, awakes, rung;
  int bell; /* -1: has work, must not sleep */
};

static size_t ringer_bytes(const struct rn_topo *t) { return (void)t, 64; }
static int ringer_init(void *mem, const struct rn_module_env *env, void *shared) {
  (void)env, (void)shared;
  ((struct ringer *)mem)->bell = 7;
  return RN_OK;
}
static uint32_t ringer_turn(void *mem) { return ++((struct ringer *)mem)->turns; }
static int ringer_sleep(void *mem) {
  struct ringer *r = mem;
  r->sleeps += r->bell >= 0;
  return r->bell;
}
static void ringer_awake(void *mem, bool rang) {
  struct ringer *r = mem;
  r->awakes++;
  r->rung += rang;
}

#define RINGER                                                                                     \
  { .name = "ringer",                                                                              \
    .footprint = ringer_bytes,                                                                     \
    .init = ringer_init,                                                                           \
    .turn = ringer_turn,                                                                           \
    .sleep = ringer_sleep,                                                                         \
    .awake = ringer_awake }
static const struct rn_module first = RINGER, second = RINGER;

static int fail_at_last(void *shared, const struct rn_topo *t, int fd) {
  (void)shared, (void)t;
  assert_int_equal(fd, -1);
  return RN_ERR_SYS;
}
static const struct rn_module late = {
  .name = "late", .footprint = ringer_bytes, .init = ringer_init, .start = fail_at_last
};

/* ---- the lcore's part ---- */

static void *memory[4];
static size_t sizes[4], used;

static void *take(size_t bytes) {
  sizes[used] = bytes;
  return memory[used++] = region_new(bytes);
}

static struct rn_modules modules;
static char why[64];

static int start_with(const struct rn_module *const *list) {
  void *shared[RN_MODULES_MAX];
  topo = (struct rn_topo){ .lcore_count = 1, .config.cluster.enabled = true };
  const struct rn_module_env env = { .topo = &topo, .quic = w->server.q, .rpc = w->rpc_server };
  assert_int_equal(rn_modules_share(list, &topo, take, shared), RN_OK);
  int err = rn_modules_init(&modules, list, &env, take, shared, why, sizeof(why));
  return err == RN_OK ? rn_modules_start(list, &topo, shared, why, sizeof(why)) : err;
}

static int stop(void **state) {
  int err = teardown(state);
  for (; used > 0; used--)
    region_free(memory[used - 1], sizes[used - 1]);
  return err;
}

static void on_answer(void *user, struct rn_rpc_client_call *call, const struct rn_rpc_result *r) {
  (void)call;
  assert_int_equal(r->err, RN_OK);
  assert_int_equal(r->len, 4);
  *(uint32_t *)user = rn_wire_u32(r->data);
}

/* ---- cases ---- */

static void a_module_answers_ticks_listens_and_counts(void **state) {
  (void)state;
  static const struct rn_module *const list[] = { &trial, NULL };
  struct rn_lcore_stats stats = { .pool.conns = 99, .lcore.turns = 5 };
  struct rn_msg m = { .type = RN_MSG_GOSSIP_SELF, .gossip_self.alive = 17 };
  uint32_t answer = 0;
  assert_int_equal(start_with(list), RN_OK);
  const struct trial *self = rn_modules_find(&modules, &trial);
  assert_int_equal(*self->shared, 1); /* started once, for one lcore */
  assert_null(rn_modules_find(&modules, &broken));
  assert_int_equal(rn_modules_message(&modules, &m), RN_OK);
  assert_int_equal(rn_rpc_client_call(w->rpc_client, w->client.conn, "trial", "", 0, 1000 * MS,
                                      on_answer, &answer, NULL),
                   RN_OK);
  run_ms(35);
  assert_int_equal(answer, 17);
  rn_modules_publish(&modules, &stats);
  assert_int_equal(stats.pool.conns, 3); /* a module's group is cleared first */
  assert_int_equal(stats.lcore.turns, 5);
}

static void invalid_and_unwanted_messages_are_reported(void **state) {
  (void)state;
  static const struct rn_module *const list[] = { &trial, NULL };
  const struct rn_msg bad = { .type = RN_MSG_GOSSIP_SELF }, other = { .type = RN_MSG_WORKERS };
  assert_int_equal(start_with(list), RN_OK);
  assert_int_equal(rn_modules_message(&modules, &bad), RN_ERR_INVAL);
  assert_int_equal(rn_modules_message(&modules, &other), RN_ERR_NOENT);
}

static void a_module_that_does_not_start_is_named(void **state) {
  (void)state;
  static const struct rn_module *const list[] = { &trial, &broken, NULL };
  assert_int_equal(start_with(list), RN_ERR_LIMIT);
  assert_memory_equal(why, "broken: ", 8);
  static const struct rn_module *const other[] = { &late, NULL };
  assert_int_equal(start_with(other), RN_ERR_SYS);
  assert_memory_equal(why, "late: ", 6);
}

static void modules_prepare_a_configuration_then_use_it(void **state) {
  (void)state;
  static const struct rn_module *const list[] = { &first, &trial, NULL };
  assert_int_equal(start_with(list), RN_OK);
  const struct trial *self = rn_modules_find(&modules, &trial);
  struct rn_config next = topo.config;
  assert_int_equal(rn_modules_prepare(&modules, &next, why, sizeof(why)), RN_ERR_LIMIT);
  assert_memory_equal(why, "trial: ", 7);
  next.node.server_id = 1;
  assert_int_equal(rn_modules_prepare(&modules, &next, why, sizeof(why)), RN_ERR_LIMIT);
  assert_string_equal(why, "not one");
  next.node.server_id = 4;
  assert_int_equal(rn_modules_prepare(&modules, &next, why, sizeof(why)), RN_OK);
  next.node.server_id = 5;
  assert_int_equal(rn_modules_prepare(&modules, &next, why, sizeof(why)), RN_OK);
  assert_int_equal(self->node_id, 0);
  topo.config = next;
  rn_modules_configure(&modules);
  assert_int_equal(self->node_id, 5);
}

static void a_module_that_is_not_configured_is_not_started(void **state) {
  (void)state;
  static const struct rn_module *const list[] = { &trial, NULL };
  void *shared[RN_MODULES_MAX] = { NULL };
  topo = (struct rn_topo){ .lcore_count = 1 };
  assert_int_equal(rn_modules_start(list, &topo, shared, why, sizeof(why)), RN_OK);
}

static void rings_are_polled_while_the_module_watches(void **state) {
  (void)state;
  static const struct rn_module *const list[] = { &first, &trial, &second, NULL };
  struct pollfd fds[RN_MODULES_MAX];
  assert_int_equal(start_with(list), RN_OK);
  struct ringer *a = rn_modules_find(&modules, &first), *b = rn_modules_find(&modules, &second);
  assert_int_equal(rn_modules_turn(&modules), 0);
  assert_int_equal(rn_modules_sleep(&modules, fds), 0);
  rn_modules_watch(&modules, a, true);
  rn_modules_watch(&modules, b, true);
  assert_int_equal(rn_modules_turn(&modules), 2);
  assert_int_equal(rn_modules_sleep(&modules, fds), 2);
  assert_true(fds[0].fd == 7 && fds[1].fd == 7 && fds[1].events == POLLIN);
  fds[0].revents = 0;
  fds[1].revents = POLLIN;
  rn_modules_awake(&modules, fds);
  assert_true(a->awakes == 1 && a->rung == 0 && b->awakes == 1 && b->rung == 1);
  b->bell = -1;
  assert_int_equal(rn_modules_sleep(&modules, fds), -1);
  assert_int_equal(a->awakes, a->sleeps); /* each module that slept was woken */
  rn_modules_watch(&modules, b, false);
  assert_int_equal(rn_modules_sleep(&modules, fds), 1);
  assert_int_equal(rn_modules_turn(&modules), 2);
  assert_int_equal(b->turns, 1);
}

int main(void) {
#define T(name) cmocka_unit_test_setup_teardown(name, setup, stop)
  const struct CMUnitTest tests[] = {
    T(a_module_answers_ticks_listens_and_counts), T(invalid_and_unwanted_messages_are_reported),
    T(a_module_that_does_not_start_is_named),     T(a_module_that_is_not_configured_is_not_started),
    T(rings_are_polled_while_the_module_watches), T(modules_prepare_a_configuration_then_use_it),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
