/* tests/unit/client/test_cluster.c: the cluster client of librpcnet, with made-up directors that
 * may lie, and workers that die. */
#include "simulated.h"

#include <pthread.h>
#include <stdatomic.h>
#include <sys/wait.h>

#include <rpcnet/cluster.h>

#include "wire/rpc.h"
#include "wire/worker_list.h"

#define WORKERS  3u
#define THREADS  8u
#define CALL_IDS (1u << 18)
#define NOBODY   9u /* a port at which nothing listens */

static struct world {
  struct fix *f; /* f->server is a server without a list */
  struct server *directors[2], *workers[WORKERS];
  char at[64]; /* both directors */
  _Atomic uint32_t events[3], answers, by[RPCNET_ANSWER_NO_WORKER + 1];
  _Atomic bool closes, stop; /* closes: the next callback closes the client */
  _Atomic uint32_t next_id, twice, wrong;
  _Atomic uint8_t runs[CALL_IDS];
} *w;

static const uint64_t long_ms = 3600000; /* for the method sleep */

/* ---- the cluster ---- */

/* worker: NULL for kinds without one. */
static void tell(struct server *director, enum rn_worker_list_kind kind, uint32_t number,
                 const struct rn_listed_worker *worker) {
  uint8_t buf[120];
  struct rn_bin_writer out = { .buf = buf, .cap = sizeof(buf) };
  rn_worker_list_put(&out, kind, number, worker);
  server_tell(director, buf, out.len);
}

/* Names the worker "w<name>", with the tag zone=<zone>. */
static void name(struct server *director, uint32_t number, uint32_t name, uint16_t port,
                 const char *zone) {
  struct rn_listed_worker is = { .addr = { .family = 4, .ip = { 127, 0, 0, 1 }, .port = port } };
  snprintf(is.id, sizeof(is.id), "w%u", name);
  rn_tags_set(&is.tags, (struct rn_bin_str){ "zone", 4 }, (struct rn_bin_str){ zone, 1 });
  tell(director, RN_WORKER_LIST_WORKER, number, &is);
}

/* A whole list of the first workers. w0 is in zone a, the others in zone b. */
static void list(struct server *director, uint32_t count) {
  tell(director, RN_WORKER_LIST_BEGIN, 0, NULL);
  for (uint32_t i = count; i-- > 0;)
    name(director, i, i, server_port(w->workers[i]), i == 0 ? "a" : "b");
  tell(director, RN_WORKER_LIST_COMPLETE, 0, NULL);
}

static void ran(const uint8_t *params, size_t len) {
  uint32_t id;
  if (len != sizeof(id))
    return;
  memcpy(&id, params, len);
  w->twice += w->runs[id]++ > 0;
}

/* The worker dies, if there is one, and another one starts. port 0: any. */
static void start_worker(uint32_t i, uint16_t port) {
  server_kill(w->workers[i]);
  w->workers[i] = server_start(
      &(struct server_options){ .own = w->f->pki, .port = port, .ran = ran, .early = true });
  assert_non_null(w->workers[i]);
}

static int start(void **state) {
  setup(state);
  w = calloc(1, sizeof(*w));
  w->f = *state;
  for (uint32_t i = 0; i < 2; i++)
    w->directors[i] = server_start(&(struct server_options){ .own = w->f->pki, .director = true });
  for (uint32_t i = 0; i < WORKERS; i++)
    start_worker(i, 0);
  snprintf(w->at, sizeof(w->at), "127.0.0.1:%u, 127.0.0.1:%u", server_port(w->directors[0]),
           server_port(w->directors[1]));
  return 0;
}

static int stop(void **state) {
  rpcnet_client_close(w->f->cl);
  w->f->cl = NULL;
  for (uint32_t i = 0; i < 2; i++)
    server_kill(w->directors[i]);
  for (uint32_t i = 0; i < WORKERS; i++)
    server_kill(w->workers[i]);
  free(w);
  return teardown(state);
}

/* ---- the client ---- */

static void close_if_asked(void) {
  if (!atomic_exchange(&w->closes, false))
    return;
  rpcnet_client_close(w->f->cl);
  w->f->cl = NULL;
}

static void on_changed(void *user, int32_t event, const struct rpcnet_worker *worker) {
  (void)user;
  close_if_asked();
  w->events[event] += worker->id[0] == 'w';
}

static void on_answer(void *user, const struct rpcnet_answer *a) {
  (void)user;
  close_if_asked();
  for (size_t i = 0; i < a->count; i++)
    w->wrong += a->each[i]->worker->id[0] != 'w';
  w->by[a->status]++;
  w->answers++;
}

/* Opens a client of the first `directors` directors, in place of the present client. */
static struct rpcnet_client *open_with(uint32_t directors, uint32_t thread, const char *strategy) {
  const struct rpcnet_client_options o = { RPCNET_SIZE(o), .thread = thread,
                                           .server_name = "localhost" };
  const struct rpcnet_cluster_options co = { RPCNET_SIZE(co), .strategy = strategy,
                                             .changed = on_changed };
  char at[64];
  snprintf(at, sizeof(at), "%.*s", (int)strcspn(w->at, directors == 1 ? "," : ""), w->at);
  rpcnet_client_close(w->f->cl);
  return w->f->cl = rpcnet_cluster_open(at, &o, &co);
}

#define CHOICE(...) (&(struct rpcnet_choice){ sizeof(struct rpcnet_choice), __VA_ARGS__ })

/* Makes a call, and returns the number in the name of the worker that has answered. */
static uint32_t who(const struct rpcnet_choice *choice) {
  struct rpcnet_answer *a = rpcnet_cluster_call_worker(w->f->cl, choice, "count", "x", 1, WAIT_MS);
  const uint32_t number = a->worker != NULL ? (uint32_t)atoi(a->worker->id + 1) : 0;
  expect(a, RPCNET_ANSWER_OK, 1, "x");
  return number;
}

/* Counts the workers of a choice, or else their calls in flight. */
static size_t count_of(const struct rpcnet_choice *choice, bool in_flight) {
  struct rpcnet_answer *a = rpcnet_cluster_workers(w->f->cl, choice, WAIT_MS);
  size_t count = 0;
  for (size_t i = 0; i < a->count; i++)
    count += in_flight ? a->each[i]->worker->in_flight : 1;
  expect(a, RPCNET_ANSWER_OK, 0, "workers");
  return count;
}

/* ---- choices ---- */

static void calls_go_where_the_choice_says(void **state) {
  (void)state;
  list(w->directors[0], WORKERS);
  struct rpcnet_client *cl = open_with(1, 0, "round_robin");
  assert_int_equal(1u << who(NULL) | 1u << who(NULL) | 1u << who(NULL), 7);
  assert_int_equal(who(CHOICE(.tags = "zone=b")) + who(CHOICE(.tags = "zone=b")), 1 + 2);
  assert_int_equal(who(CHOICE(.worker = "w2")), 2);
  expect(
      rpcnet_cluster_call_worker(cl, CHOICE(.worker = "w2", .tags = "zone=a"), "count", "", 0, 0),
      RPCNET_ANSWER_NO_WORKER, 0, "none of the 3 workers is w2 and has the tags zone=a");
  expect(rpcnet_cluster_call_worker(cl, CHOICE(.tags = "zone"), "count", "", 0, 0),
         RPCNET_ANSWER_MISUSE, 0, "KEY=VALUE");
  /* The pool of a call in flight outlives many other pools. */
  rpcnet_cluster_start_worker(cl, CHOICE(.tags = "zone=a"), "sleep", &long_ms, 8, 0, NULL, NULL);
  for (char tags[] = "zone=0"; tags[5] < 'Z'; tags[5]++)
    assert_int_equal(count_of(CHOICE(.tags = tags), false), 0);
  open_with(1, 0, "consistent_hash");
  for (char key[] = "a"; key[0] < 'h'; key[0]++)
    assert_int_equal(who(CHOICE(.key = key)), who(CHOICE(.key = key)));
}

static void options_go_to_each_worker(void **state) {
  (void)state;
  const struct rpcnet_metadata entry = { "token", "t", 1 };
  struct rpcnet_call_options o = { RPCNET_SIZE(o), .metadata = &entry, .metadata_count = 1,
                                   .hash_key_len = 1 };
  uint32_t seen = 0;
  list(w->directors[0], WORKERS);
  struct rpcnet_client *cl = open_with(1, 0, "consistent_hash");
  for (char key[] = "a"; key[0] < 'z'; key[0]++) {
    o.hash_key = key;
    struct rpcnet_answer *a = rpcnet_client_call_with(cl, "context", "", 0, &o);
    const uint32_t number = (uint32_t)atoi(a->worker->id + 1);
    assert_int_equal(number, who(CHOICE(.key = key)));
    seen |= 1u << number;
    rpcnet_answer_free(a);
  }
  assert_int_equal(seen, 7);

  o.hash_key = "k";
  o.choice = CHOICE(.tags = "zone=b");
  struct rpcnet_answer *all = rpcnet_cluster_call_all_workers_with(cl, "context", "", 0, &o);
  assert_int_equal(all->count, 2);
  for (size_t i = 0; i < all->count; i++) {
    assert_true(says(all->each[i], "key k."));
    assert_string_equal(rpcnet_answer_metadata(all->each[i], "token", NULL), "t");
  }
  expect(all, RPCNET_ANSWER_OK, 1, "2 of 2");
  all = rpcnet_cluster_call_all_workers_with(cl, "refuse", "\5gone", 5, &o);
  assert_int_equal(all->code, RPCNET_CODE_NOT_FOUND);
  expect(all, RPCNET_ANSWER_ERROR, 1, "0 of 2");
  o.choice = CHOICE(.worker = "nobody");
  expect(rpcnet_client_call_with(cl, "context", "", 0, &o), RPCNET_ANSWER_NO_WORKER, 0, "nobody");
}

static void only_least_load_asks_for_reports(void **state) {
  (void)state;
  list(w->directors[0], WORKERS);
  expect(rpcnet_client_call(open_with(1, 0, "least_load"), "context", "", 0, 0), RPCNET_ANSWER_OK,
         1, "Load?");
  struct rpcnet_answer *a = rpcnet_client_call(open_with(1, 0, NULL), "context", "", 0, 0);
  assert_false(says(a, "Load?"));
  expect(a, RPCNET_ANSWER_OK, 1, "key");
}

static void own_errors_do_not_count_against_a_worker(void **state) {
  (void)state;
  list(w->directors[0], WORKERS);
  struct rpcnet_client *cl = open_with(1, 0, "round_robin");
  uint32_t runs[2];
  for (uint32_t i = 0; i < 2; i++) {
    server_fail(w->workers[0], i == 0 ? RPCNET_CODE_NOT_FOUND : RPCNET_CODE_INTERNAL);
    for (uint32_t call = 0; call < 60 * WORKERS; call++)
      rpcnet_answer_free(rpcnet_client_call(cl, "count", "", 0, 0));
    runs[i] = server_runs(w->workers[0]);
  }
  /* A worker whose first handshake is slow may miss some turns. */
  assert_in_range(runs[0], 50, 90);
  assert_in_range(runs[1] - runs[0], 1, 49);
}

static void each_change_is_an_event(void **state) {
  (void)state;
  struct server *d = w->directors[0];
  list(d, 2);
  struct rpcnet_client *cl = open_with(1, 1, NULL);
  AWAIT(w->events[RPCNET_WORKER_JOINED] == 2);
  rpcnet_cluster_start_worker(cl, CHOICE(.worker = "w0"), "sleep", &(uint64_t){ 300 }, 8, 0,
                              on_answer, NULL);
  AWAIT(count_of(NULL, true) + w->answers == 1);
  name(d, 7, 1, server_port(w->workers[1]), "b"); /* only another number */
  tell(d, RN_WORKER_LIST_GONE, 1, NULL);          /* nobody has this one now */
  name(d, 7, 1, server_port(w->workers[1]), "c");
  name(d, 0, 2, server_port(w->workers[2]), "c"); /* in place of w0 */
  AWAIT(w->events[RPCNET_WORKER_JOINED] == 3);
  assert_int_equal(w->events[RPCNET_WORKER_CHANGED], 1);
  assert_int_equal(w->events[RPCNET_WORKER_LEFT], 1);
  assert_int_equal(count_of(CHOICE(.tags = "zone=c"), false), 2);
  AWAIT(w->by[RPCNET_ANSWER_OK] == 1); /* w0 has finished its call */
  AWAIT(server_conns(w->workers[0]) == 0);
}

static void a_first_call_waits_for_a_listed_worker_that_is_down(void **state) {
  (void)state;
  tell(w->directors[0], RN_WORKER_LIST_BEGIN, 0, NULL);
  name(w->directors[0], 0, 0, NOBODY, "a");
  tell(w->directors[0], RN_WORKER_LIST_COMPLETE, 0, NULL);
  expect(rpcnet_client_call(open_with(1, 0, NULL), "count", "", 0, 8000), RPCNET_ANSWER_UNREACHED,
         0, "8000 ms");
}

/* ---- all workers ---- */

static void a_call_to_all_has_each_answer(void **state) {
  (void)state;
  list(w->directors[0], 2);
  name(w->directors[0], 2, 2, NOBODY, "b");
  struct rpcnet_client *cl = open_with(1, 0, NULL);
  AWAIT(count_of(NULL, false) == 3);
  struct rpcnet_answer *a = rpcnet_cluster_call_all_workers(cl, NULL, "count", "x", 1, 5000);
  assert_int_equal(a->count, 3);
  for (int i = 0; i < 3; i++) {
    assert_int_equal(a->each[i]->worker->id[1], '0' + i);
    assert_int_equal(a->each[i]->status, i < 2 ? RPCNET_ANSWER_OK : RPCNET_ANSWER_UNREACHED);
  }
  expect(a, RPCNET_ANSWER_ERROR, 1, "2 of 3 workers");
  expect(rpcnet_cluster_call_all_workers(cl, CHOICE(.tags = "zone=x"), "count", "", 0, 0),
         RPCNET_ANSWER_NO_WORKER, 0, "zone=x");
}

static uint64_t start_on_all(const char *method) {
  return rpcnet_cluster_start_all_workers(w->f->cl, NULL, method, &long_ms, 8, 0, on_answer, NULL);
}

static bool is_closed_by_a_turn(void) {
  assert_true(rpcnet_client_fd(w->f->cl) >= 0);
  return rpcnet_client_process(w->f->cl) == RPCNET_CLOSED;
}

static void calls_to_all_are_cancelled_and_closed(void **state) {
  (void)state;
  list(w->directors[0], WORKERS);
  struct rpcnet_client *cl = open_with(1, 0, NULL);
  const uint64_t id = start_on_all("sleep");
  start_on_all("sleep");
  AWAIT(count_of(NULL, true) == 2 * WORKERS);
  assert_int_equal(rpcnet_client_cancel(cl, id), RPCNET_OK);
  assert_int_equal(count_of(NULL, true), WORKERS);
  assert_int_equal(w->by[RPCNET_ANSWER_CANCELLED], 1);
  w->closes = true; /* within the answer of the last worker */
  start_on_all("echo");
  AWAIT(is_closed_by_a_turn());
  assert_int_equal(w->by[RPCNET_ANSWER_OK], 1);
  assert_int_equal(w->by[RPCNET_ANSWER_CANCELLED], 2);
  open_with(1, 0, NULL);
  w->closes = true; /* within the first event */
  start_on_all("echo");
  AWAIT(is_closed_by_a_turn());
  assert_int_equal(w->events[RPCNET_WORKER_JOINED], WORKERS + 1);
  assert_int_equal(w->by[RPCNET_ANSWER_CANCELLED], 3);
  assert_int_equal(w->answers + w->wrong, 4);
}

/* ---- waking and resting ---- */

/* Nothing is sent when these calls end, so no datagram wakes the thread. */
static void a_call_that_waits_for_the_list_ends_in_time(void **state) {
  (void)state;
  tell(w->directors[0], RN_WORKER_LIST_BEGIN, 0, NULL);
  struct rpcnet_client *cl = open_with(1, 0, NULL);
  for (int i = 0; i < 100 && server_watches(w->directors[0]) == 0; i++)
    rpcnet_answer_free(rpcnet_client_call(cl, "count", "", 0, 50));
  for (int i = 0; i < 3; i++) {
    const uint64_t begun_ms = now_ms();
    expect(rpcnet_client_call(cl, "count", "", 0, 50), RPCNET_ANSWER_UNREACHED, 0, "still finding");
    assert_in_range(now_ms() - begun_ms, 50, 60);
  }
}

static void an_idle_client_sleeps_although_a_worker_is_down(void **state) {
  (void)state;
  list(w->directors[0], 1);
  name(w->directors[0], 1, 1, NOBODY, "b");
  open_with(1, 0, "round_robin");
  assert_int_equal(who(NULL) + who(NULL) + who(NULL), 0);
  struct pollfd p = { .fd = rpcnet_client_fd(w->f->cl), .events = POLLIN };
  uint32_t wakes = 0;
  for (const uint64_t until_ms = now_ms() + 300; wakes == 0 || now_ms() < until_ms;)
    if (poll(&p, 1, 10) > 0 && ++wakes > 0)
      rpcnet_client_process(w->f->cl);
  assert_in_range(wakes, 1, 150);
}

/* ---- directors ---- */

static void another_director_takes_over(void **state) {
  (void)state;
  list(w->directors[0], 1);
  list(w->directors[1], 1);
  open_with(2, 1, NULL);
  assert_int_equal(who(NULL), 0);
  const uint32_t used = server_watches(w->directors[1]);
  name(w->directors[!used], 1, 1, server_port(w->workers[1]), "b");
  server_kill(w->directors[used]);
  w->directors[used] = NULL;
  assert_int_equal(who(NULL), 0);
  AWAIT(w->events[RPCNET_WORKER_JOINED] == 2);
  assert_int_equal(who(CHOICE(.tags = "zone=b")), 1);
  assert_int_equal(w->events[RPCNET_WORKER_LEFT], 0);
}

static void a_director_that_lies_is_passed_over(void **state) {
  (void)state;
  static const char *const lies[] = { "\0\0\0\0", "\2\0\0\0\0\x08\0\0", "\1\0\0\0", "\4\0\0\0" };
  list(w->directors[1], 1);
  for (uint32_t i = 0; i < 4; i++) {
    server_forget(w->directors[0]);
    tell(w->directors[0], RN_WORKER_LIST_BEGIN, 0, NULL);
    server_tell(w->directors[0], lies[i], i == 1 ? 8 : 4);
    tell(w->directors[0], RN_WORKER_LIST_COMPLETE, 0, NULL);
    open_with(2, 0, NULL);
    assert_int_equal(who(NULL), 0);
  }
  snprintf(w->at, sizeof(w->at), "127.0.0.1:%u", server_port(w->f->server));
  expect(rpcnet_client_call(open_with(1, 0, NULL), "count", "", 0, 5000), RPCNET_ANSWER_NO_WORKER,
         0, "does not list its workers");
}

/* The connection stays, because another call is on it. */
static void a_director_that_lies_is_not_asked_without_pause(void **state) {
  (void)state;
  for (uint32_t i = 0; i < 4; i++)
    tell(w->directors[i % 2], RN_WORKER_LIST_BEGIN, 0, NULL);
  rpcnet_answer_free(rpcnet_cluster_get_worker(open_with(2, 0, NULL), 300));
  assert_in_range(server_watches(w->directors[0]) + server_watches(w->directors[1]), 0, 2);
}

/* A director may name a worker before it says which one has made room for it. */
static void a_full_list_loses_no_worker(void **state) {
  (void)state;
  struct server *d = w->directors[0];
  tell(d, RN_WORKER_LIST_BEGIN, 0, NULL);
  for (uint32_t i = 0; i < 2000; i++)
    name(d, i, i, server_port(w->f->server), i < 100 ? "a" : "b");
  tell(d, RN_WORKER_LIST_COMPLETE, 0, NULL);
  struct rpcnet_client *cl = open_with(1, 0, NULL);
  assert_int_equal(count_of(NULL, false), 1024);
  /* Many handshakes at a time leave descriptors for the program. */
  const uint32_t before = entries("/proc/self/fd");
  server_lose(w->f->server, 100);
  rpcnet_answer_free(
      rpcnet_cluster_call_all_workers(cl, CHOICE(.tags = "zone=a"), "echo", "", 0, 50));
  assert_in_range(entries("/proc/self/fd") - before, 0, 64);
  tell(d, RN_WORKER_LIST_GONE, 0, NULL);
  server_forget(d);
  tell(d, RN_WORKER_LIST_BEGIN, 0, NULL);
  name(d, 1999, 1999, NOBODY, "b");
  AWAIT(count_of(CHOICE(.worker = "w1999"), false) == 1);
}

static void a_client_uses_the_server_that_answers(void **state) {
  const struct rpcnet_client_options o = { RPCNET_SIZE(o), .server_name = "localhost" };
  struct fix *f = *state;
  snprintf(w->at, sizeof(w->at), "127.0.0.1:%u,127.0.0.1:%u", NOBODY, server_port(w->workers[0]));
  f->cl = rpcnet_client_open(w->at, &o);
  expect(rpcnet_client_call(f->cl, "count", "x", 1, 5000), RPCNET_ANSWER_OK, 1, "x");
  assert_int_equal(server_runs(w->workers[0]), 1);
  expect(rpcnet_cluster_workers(f->cl, NULL, 0), RPCNET_ANSWER_MISUSE, 0, "rpcnet_cluster_open");
}

/* ---- servers that drain or fall silent ---- */

/* Opens a client of two servers. Returns the index of the server that it uses. */
static uint32_t open_two(uint32_t thread, uint32_t silence_ms) {
  const struct rpcnet_client_options o = { RPCNET_SIZE(o), .thread = thread,
                                           .server_name = "localhost", .silence_ms = silence_ms };
  snprintf(w->at, sizeof(w->at), "127.0.0.1:%u,127.0.0.1:%u", server_port(w->workers[0]),
           server_port(w->workers[1]));
  w->f->cl = rpcnet_client_open(w->at, &o);
  expect(rpcnet_client_call(w->f->cl, "count", "x", 1, WAIT_MS), RPCNET_ANSWER_OK, 1, "x");
  return server_runs(w->workers[1]);
}

static void a_refused_call_goes_to_the_next_server(void **state) {
  (void)state;
  const uint32_t used = open_two(1, WAIT_MS);
  struct rpcnet_client *cl = w->f->cl;
  rpcnet_client_start(cl, "sleep", &(uint64_t){ 300 }, 8, 0, on_answer, NULL);
  expect(rpcnet_client_call(cl, "echo", "x", 1, WAIT_MS), RPCNET_ANSWER_OK, 1, "x");
  server_drain(w->workers[used]);
  for (uint32_t id = 0; id < 20; id++)
    rpcnet_client_start(cl, "count", &id, sizeof(id), WAIT_MS, on_answer, NULL);
  AWAIT(w->answers == 21);
  assert_int_equal(w->by[RPCNET_ANSWER_OK], 21); /* also the call that the old server had */
  assert_int_equal(server_runs(w->workers[!used]), 20);
  AWAIT(server_conns(w->workers[used]) == 0);
}

static void a_refused_call_goes_to_another_worker(void **state) {
  (void)state;
  list(w->directors[0], 2);
  open_with(1, 0, "round_robin");
  assert_int_equal(who(CHOICE(.worker = "w0")), 0);
  server_drain(w->workers[0]);
  assert_int_equal(who(NULL) + who(NULL) + who(NULL), 3);
}

static void a_refused_call_waits_for_the_restart(void **state) {
  struct fix *f = *state;
  const struct rpcnet_client_options o = { RPCNET_SIZE(o), .thread = 1 };
  f->cl = rpcnet_client_open(f->at, &o);
  /* Only the node may say that a call has not run. */
  expect(rpcnet_client_call(f->cl, "pass_on", RN_WIRE_DRAINING, strlen(RN_WIRE_DRAINING), 0),
         RPCNET_ANSWER_ERROR, 1, "(said by the handler)");
  rpcnet_client_idempotent(f->cl, "count"); /* the restart may hit a try */
  server_drain(f->server);
  const uint64_t sent = server_sent(f->server), begun_ms = now_ms();
  rpcnet_client_start(f->cl, "count", "x", 1, 0, on_answer, NULL);
  AWAIT(now_ms() - begun_ms >= 200 && server_sent(f->server) > sent);
  assert_int_equal(w->answers, 0);
  const uint64_t datagrams = server_sent(f->server) - sent;
  assert_in_range(datagrams, 1, (now_ms() - begun_ms) / 2); /* the client makes pauses */
  AWAIT(server_conns(f->server) == 0);
  restart_server(f);
  AWAIT(w->answers == 1);
  assert_int_equal(w->by[RPCNET_ANSWER_OK], 1);
  assert_int_equal(server_runs(f->server), 1);
}

/* Calls with a short time do not begin the 3 s anew. */
static void a_silent_director_or_server_is_left_in_seconds(void **state) {
  (void)state;
  const uint32_t used = open_two(0, 3000);
  server_lose(w->workers[used], 100);
  const uint64_t begun_ms = now_ms();
  expect(rpcnet_client_call(w->f->cl, "echo", "x", 1, 1500), RPCNET_ANSWER_TIMEOUT, 1, "");
  rpcnet_client_idempotent(w->f->cl, "count");
  expect(rpcnet_client_call(w->f->cl, "count", "x", 1, 8000), RPCNET_ANSWER_OK, 1, "x");
  /* The 3 s begin with the first call. But that call may read an old ACK of the server: then they
   * begin with the second. */
  assert_in_range(now_ms() - begun_ms, 2900, 5900);
  assert_int_equal(server_runs(w->workers[!used]), 1);
}

/* ---- fork ---- */

/* A call to all workers does not wait for one whose handshake is slow, but these calls do. */
static struct rpcnet_client *connected(struct rpcnet_client *cl) {
  rpcnet_answer_free(rpcnet_cluster_call_worker(cl, CHOICE(.worker = "w0"), "echo", "", 0, 0));
  rpcnet_answer_free(rpcnet_cluster_call_worker(cl, CHOICE(.worker = "w1"), "echo", "", 0, 0));
  return cl;
}

static bool child_calls(struct rpcnet_client *parents) {
  struct rpcnet_answer *a = rpcnet_cluster_call_all_workers(parents, NULL, "count", "", 0, 0);
  const bool refused = a->status == RPCNET_ANSWER_MISUSE && says(a, "parent") &&
                       rpcnet_cluster_workers(parents, NULL, 0)->status == RPCNET_ANSWER_MISUSE &&
                       start_on_all("count") == 0;
  /* open_with closes the parent's client. */
  a = rpcnet_cluster_call_all_workers(connected(open_with(1, 0, NULL)), NULL, "count", "", 0, 0);
  return refused && a->status == RPCNET_ANSWER_OK && a->count == 2;
}

static void a_child_leaves_the_connections_to_director_and_workers_alone(void **state) {
  (void)state;
  int status;
  list(w->directors[0], 2);
  struct rpcnet_client *cl = connected(open_with(1, 1, NULL));
  expect(rpcnet_cluster_call_all_workers(cl, NULL, "count", "", 0, 0), RPCNET_ANSWER_OK, 1, "");
  const pid_t child = fork();
  if (child == 0)
    _exit(child_calls(cl) ? 0 : 1);
  assert_int_equal(waitpid(child, &status, 0), child);
  assert_int_equal(status, 0);
  struct rpcnet_answer *a = rpcnet_cluster_call_all_workers(cl, NULL, "count", "", 0, 0);
  assert_int_equal(a->each[0]->worker->connections + a->each[1]->worker->connections, 2);
  expect(a, RPCNET_ANSWER_OK, 1, "");
  assert_int_equal(server_runs(w->workers[0]), 3);
  name(w->directors[0], 2, 2, server_port(w->workers[2]), "b");
  AWAIT(w->events[RPCNET_WORKER_JOINED] == 3);
  assert_int_equal(server_watches(w->directors[0]), 2); /* one of each process */
}

/* ---- workers that die ---- */

static void on_unmarked(void *user, const struct rpcnet_answer *a) {
  w->wrong += a->status != RPCNET_ANSWER_LOST || says(a, "repeated");
  on_answer(user, a);
}

static void all_idempotent_calls_of_a_dead_worker_are_retried(void **state) {
  (void)state;
  list(w->directors[0], 1);
  struct rpcnet_client *cl = open_with(1, 1, NULL);
  rpcnet_client_start(cl, "sleep", &long_ms, 8, 0, on_unmarked, NULL);
  AWAIT(server_calls(w->workers[0]) == 1); /* its first attempt is refused for want of a mark */
  rpcnet_client_idempotent(cl, "sleep");
  for (uint32_t i = 0; i < 200; i++)
    rpcnet_client_start(cl, "sleep", &long_ms, 8, 0, on_answer, NULL);
  AWAIT(count_of(NULL, true) == 201);
  name(w->directors[0], 1, 1, server_port(w->workers[1]), "b");
  AWAIT(w->events[RPCNET_WORKER_JOINED] == 2);
  assert_int_equal(who(CHOICE(.worker = "w1")), 1); /* it has a connection now */
  start_worker(0, server_port(w->workers[0]));
  AWAIT(w->by[RPCNET_ANSWER_LOST] > 0 && count_of(NULL, true) + w->answers == 201);
  assert_int_equal(count_of(CHOICE(.worker = "w1"), true), 200);
  rpcnet_client_close(cl);
  w->f->cl = NULL;
  assert_int_equal(w->wrong, 0);
}

/* Each call has a number of its own, and the workers count how often each number has run. */
static void *work(void *cl) {
  for (uint32_t id; !w->stop && (id = w->next_id++) < CALL_IDS;) {
    struct rpcnet_answer *a = rpcnet_client_call(cl, "count", &id, sizeof(id), 200);
    w->wrong += a->status == RPCNET_ANSWER_OK ? memcmp(a->data, &id, sizeof(id)) != 0
                                              : a->may_have_run == 0 && w->runs[id] > 0;
    on_answer(NULL, a);
    rpcnet_answer_free(a);
    const uint64_t all = start_on_all("echo");
    if (id % 2 == 0)
      rpcnet_client_cancel(cl, all);
  }
  return NULL;
}

static void eight_threads_lose_no_call_and_run_none_twice(void **state) {
  (void)state;
  pthread_t threads[THREADS];
  list(w->directors[0], WORKERS);
  for (uint32_t thread = 0; thread < 2; thread++) {
    struct rpcnet_client *cl = open_with(1, thread, NULL);
    w->stop = false;
    for (uint32_t i = 0; i < THREADS; i++)
      pthread_create(&threads[i], NULL, work, cl);
    for (uint32_t i = 0; i < 4; i++) { /* a worker restarts, or moves to another port */
      const uint32_t at = i % WORKERS, runs = server_runs(w->workers[at]);
      AWAIT(server_runs(w->workers[at]) > runs + 5);
      start_worker(at, i % 2 == 0 ? server_port(w->workers[at]) : 0);
      name(w->directors[0], at, at, server_port(w->workers[at]), "a");
    }
    w->stop = true;
    for (uint32_t i = 0; i < THREADS; i++)
      pthread_join(threads[i], NULL);
  }
  rpcnet_client_close(w->f->cl);
  w->f->cl = NULL;
  assert_int_equal(w->answers, 2 * w->next_id);
  assert_int_equal(w->twice, 0);
  assert_int_equal(w->wrong, 0);
}

/* ---- early calls ---- */

/* The program runs again, with the sessions of its last run. at NULL: it calls the cluster. */
static void run_again(const char *at, const char *sessions, bool idempotent) {
  const struct rpcnet_client_options o = { RPCNET_SIZE(o), .server_name = "localhost",
                                           .sessions = sessions };
  const struct rpcnet_cluster_options in_turn = { RPCNET_SIZE(in_turn), .strategy = "round_robin" };
  rpcnet_client_close(w->f->cl);
  w->f->cl = at != NULL ? rpcnet_client_open(at, &o) : rpcnet_cluster_open(w->at, &o, &in_turn);
  rpcnet_client_early(w->f->cl, "count");
  if (idempotent)
    rpcnet_client_idempotent(w->f->cl, "count");
}

static void call_twice(void) {
  for (int i = 0; i < 2; i++)
    expect(rpcnet_client_call(w->f->cl, "count", "x", 1, 5000), RPCNET_ANSWER_OK, 1, "x");
}

static void early_calls_go_to_a_server_or_worker_that_answers(void **state) {
  (void)state;
  char sessions[64], both[64];
  const uint16_t port = server_port(w->workers[0]);
  snprintf(sessions, sizeof(sessions), "%s/sessions", w->f->dir);
  snprintf(both, sizeof(both), "127.0.0.1:%u, 127.0.0.1:%u", port, server_port(w->workers[1]));
  list(w->directors[0], 2);
  list(w->directors[1], 2);
  for (int i = 0; i < 8; i++) {
    const bool idempotent = (i & 1) != 0, silent = (i & 2) != 0;
    const char *at = (i & 4) != 0 ? both : NULL;
    start_worker(0, port);
    /* A call is early only if it comes before the handshake ends, which the scheduler decides. */
    for (int run = 0; run < 2 || (idempotent && run < 20 && !server_early(w->workers[0])); run++) {
      run_again(at, sessions, idempotent);
      call_twice();
    }
    run_again(at, sessions, idempotent);
    assert_int_equal(server_early(w->workers[0]) > 0, idempotent);
    server_lose(w->workers[0], 100);
    if (!silent) {
      server_kill(w->workers[0]);
      w->workers[0] = NULL;
    }
    call_twice();
    rpcnet_client_close(w->f->cl); /* one of its sockets may have got the worker's port */
    w->f->cl = NULL;
  }
  unlink(sessions);
}

#define CLUSTER_CASE(name) cmocka_unit_test_setup_teardown(name, start, stop)

int main(int argc, char **argv) {
  const struct CMUnitTest tests[] = {
    CLUSTER_CASE(calls_go_where_the_choice_says),
    CLUSTER_CASE(options_go_to_each_worker),
    CLUSTER_CASE(only_least_load_asks_for_reports),
    CLUSTER_CASE(own_errors_do_not_count_against_a_worker),
    CLUSTER_CASE(a_first_call_waits_for_a_listed_worker_that_is_down),
    CLUSTER_CASE(a_call_to_all_has_each_answer),
    CLUSTER_CASE(calls_to_all_are_cancelled_and_closed),
    CLUSTER_CASE(a_call_that_waits_for_the_list_ends_in_time),
    CLUSTER_CASE(a_director_that_lies_is_passed_over),
    CLUSTER_CASE(a_director_that_lies_is_not_asked_without_pause),
    CLUSTER_CASE(a_full_list_loses_no_worker),
    CLUSTER_CASE(a_client_uses_the_server_that_answers),
    CLUSTER_CASE(a_refused_call_goes_to_another_worker),
    CLUSTER_CASE(a_silent_director_or_server_is_left_in_seconds),
    CLUSTER_CASE(early_calls_go_to_a_server_or_worker_that_answers),
  };
  const struct CMUnitTest in_real_time[] = {
    CLUSTER_CASE(each_change_is_an_event),
    CLUSTER_CASE(an_idle_client_sleeps_although_a_worker_is_down),
    CLUSTER_CASE(another_director_takes_over),
    CLUSTER_CASE(a_refused_call_goes_to_the_next_server),
    CLUSTER_CASE(a_refused_call_waits_for_the_restart),
    CLUSTER_CASE(a_child_leaves_the_connections_to_director_and_workers_alone),
    CLUSTER_CASE(all_idempotent_calls_of_a_dead_worker_are_retried),
    CLUSTER_CASE(eight_threads_lose_no_call_and_run_none_twice),
  };
  if (argc > 1)
    cmocka_set_skip_filter(argv[1]);
  const int failed = cmocka_run_group_tests(tests, simulate, stop_simulating);
  return failed + cmocka_run_group_tests(in_real_time, NULL, NULL);
}
