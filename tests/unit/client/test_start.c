/* tests/unit/client/test_start.c: calls of librpcnet that do not wait: event loops, the client's
 * own thread, cancellation, clients that are closed at any time, and Python. */
#include "fix.h"

#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/wait.h>

#define CALLS   100u
#define HOUR_MS 3600000u

/* Counts answers by their status. */
struct tally {
  struct rpcnet_client *cl;
  _Atomic uint32_t total, by[RPCNET_ANSWER_MISUSE + 1];
  uint32_t more;  /* calls that on_answer starts */
  bool closes;    /* on_answer closes the client */
  bool may_block; /* on_answer makes one blocking call, and counts its status too */
};

static void on_answer(void *user, const struct rpcnet_answer *a) {
  struct tally *t = user;
  t->by[a->status]++;
  if (t->more > 0) {
    t->more--;
    assert_true(rpcnet_client_start(t->cl, "echo", "x", 1, WAIT_MS, on_answer, t) != 0);
  }
  if (t->may_block) {
    t->may_block = false;
    struct rpcnet_answer *inner = rpcnet_client_call(t->cl, "echo", "x", 1, WAIT_MS);
    t->by[inner->status]++;
    rpcnet_answer_free(inner);
    assert_true(rpcnet_client_process(t->cl) != RPCNET_CLOSED); /* does nothing */
  }
  if (t->closes) {
    t->closes = false;
    rpcnet_client_close(t->cl);
    t->cl = NULL;
    assert_int_equal(t->total + 1, CALLS); /* all other calls have their answer now */
  }
  t->total++; /* last, because another thread waits for it */
}

static void start_calls(struct tally *t, const char *method, uint32_t n) {
  const uint64_t ms = HOUR_MS;
  for (uint32_t i = 0; i < n; i++)
    assert_true(rpcnet_client_start(t->cl, method, &ms, sizeof(ms), 30000, on_answer, t) != 0);
}

/* Runs an event loop until t has counted this many answers. Returns the last result of
 * rpcnet_client_process. */
static int loop(struct tally *t, int fd, uint32_t answers) {
  struct pollfd p = { .fd = fd, .events = POLLIN };
  int result = RPCNET_OK;
  while (t->total < answers && result == RPCNET_OK) {
    assert_int_equal(poll(&p, 1, WAIT_MS), 1);
    result = rpcnet_client_process(t->cl);
  }
  return result;
}

static void an_event_loop_drives_it(void **state) {
  struct fix *f = *state;
  f->cl = rpcnet_client_open(f->at, NULL);
  struct tally t = { .cl = f->cl, .more = 50, .may_block = true };
  const int fd = rpcnet_client_fd(f->cl);
  assert_true(fd >= 0);
  start_calls(&t, "echo", CALLS);
  assert_int_equal(loop(&t, fd, CALLS + 50), RPCNET_OK);
  assert_int_equal(t.by[RPCNET_ANSWER_OK], CALLS + 50);
  assert_int_equal(t.by[RPCNET_ANSWER_MISUSE], 1);
  /* Nothing to do: the descriptor soon stays quiet. */
  struct pollfd p = { .fd = fd, .events = POLLIN };
  for (int i = 0; poll(&p, 1, 200) > 0; i++) {
    assert_true(i < 50);
    rpcnet_client_process(f->cl);
  }
  /* The loop's thread may wait for an answer, too. */
  expect(rpcnet_client_call(f->cl, "echo", "x", 1, WAIT_MS), RPCNET_ANSWER_OK, 1, "x");
  start_calls(&t, "echo", 1);
  assert_int_equal(loop(&t, fd, CALLS + 51), RPCNET_OK);
}

static void *call_from_elsewhere(void *arg) {
  struct rpcnet_answer *a = rpcnet_client_call(arg, "echo", "x", 1, WAIT_MS);
  const bool ok = a->status == RPCNET_ANSWER_OK;
  rpcnet_answer_free(a);
  return ok ? arg : NULL;
}

/* Another thread makes a blocking call and waits for the loop to handle it. If the loop is stuck,
 * the thread waits until the call's timeout. */
static void other_threads_may_call_beside_the_loop(void **state) {
  struct fix *f = *state;
  pthread_t thread;
  void *ok;
  f->cl = rpcnet_client_open(f->at, NULL);
  struct pollfd p = { .fd = rpcnet_client_fd(f->cl), .events = POLLIN };
  pthread_create(&thread, NULL, call_from_elsewhere, f->cl);
  while (pthread_tryjoin_np(thread, &ok) != 0) {
    if (poll(&p, 1, 1) > 0)
      rpcnet_client_process(f->cl);
  }
  assert_non_null(ok);
}

static void its_own_thread_drives_it(void **state) {
  struct fix *f = *state;
  struct rpcnet_client_options o = { RPCNET_SIZE(o), .thread = 1 };
  f->cl = rpcnet_client_open(f->at, &o);
  struct tally t = { .cl = f->cl, .more = 50, .may_block = true };
  assert_int_equal(rpcnet_client_fd(f->cl), -1);
  assert_int_equal(rpcnet_client_process(f->cl), RPCNET_ERROR);
  start_calls(&t, "echo", CALLS);
  while (t.total < CALLS + 50)
    poll(NULL, 0, 1);
  assert_int_equal(t.by[RPCNET_ANSWER_OK], CALLS + 50);
  expect(rpcnet_client_call(f->cl, "echo", "x", 1, WAIT_MS), RPCNET_ANSWER_OK, 1, "x");
}

static void errors_come_in_the_same_way(void **state) {
  struct fix *f = *state;
  struct rpcnet_client_options o = { RPCNET_SIZE(o), .thread = 1, .ca = "/nowhere" };
  f->cl = rpcnet_client_open(f->at, &o);
  struct tally t = { .cl = f->cl };
  start_calls(&t, "echo", 3);
  while (t.total < 3)
    poll(NULL, 0, 1);
  assert_int_equal(t.by[RPCNET_ANSWER_MISUSE], 3);
  rpcnet_client_close(f->cl);
  o = (struct rpcnet_client_options){ RPCNET_SIZE(o), .calls = 10 };
  f->cl = rpcnet_client_open(f->at, &o);
  t = (struct tally){ .cl = f->cl };
  start_calls(&t, "sleep", 15);
  assert_int_equal(loop(&t, rpcnet_client_fd(f->cl), 5), RPCNET_OK);
  assert_int_equal(t.by[RPCNET_ANSWER_LIMIT], 5);
  rpcnet_client_close(f->cl);
  f->cl = NULL;
  assert_int_equal(t.by[RPCNET_ANSWER_CANCELLED], 10);
}

/* ---- cancellation ---- */

static void calls_are_cancelled_in_each_state(void **state) {
  struct fix *f = *state;
  const uint64_t ms = HOUR_MS;
  f->cl = rpcnet_client_open(f->at, NULL);
  struct tally t = { .cl = f->cl };
  const int fd = rpcnet_client_fd(f->cl);
  /* Cancel a call that the driver has not seen yet. */
  uint64_t id = rpcnet_client_start(f->cl, "sleep", &ms, 8, WAIT_MS, on_answer, &t);
  assert_int_equal(rpcnet_client_cancel(f->cl, id), RPCNET_OK);
  assert_int_equal(rpcnet_client_cancel(f->cl, id), RPCNET_OK);
  assert_int_equal(loop(&t, fd, 1), RPCNET_OK);
  assert_int_equal(rpcnet_client_cancel(f->cl, id), RPCNET_CLOSED);
  /* Cancel a call that waits for a connection. */
  id = rpcnet_client_start(f->cl, "sleep", &ms, 8, WAIT_MS, on_answer, &t);
  rpcnet_client_process(f->cl);
  assert_int_equal(rpcnet_client_cancel(f->cl, id), RPCNET_OK);
  assert_int_equal(loop(&t, fd, 2), RPCNET_OK);
  /* Cancel a call that was sent. */
  start_calls(&t, "echo", 1);
  assert_int_equal(loop(&t, fd, 3), RPCNET_OK);
  id = rpcnet_client_start(f->cl, "sleep", &ms, 8, WAIT_MS, on_answer, &t);
  rpcnet_client_process(f->cl);
  assert_int_equal(rpcnet_client_cancel(f->cl, id), RPCNET_OK);
  assert_int_equal(loop(&t, fd, 4), RPCNET_OK);
  assert_int_equal(t.by[RPCNET_ANSWER_CANCELLED], 3);
  assert_int_equal(t.by[RPCNET_ANSWER_OK], 1);
  assert_int_equal(rpcnet_client_cancel(f->cl, 12345), RPCNET_CLOSED);
}

/* ---- closing ---- */

static void closing_answers_all_calls(void **state) {
  struct fix *f = *state;
  for (uint32_t thread = 0; thread < 2; thread++) {
    struct rpcnet_client_options o = { RPCNET_SIZE(o), .thread = thread };
    struct tally t = { .cl = rpcnet_client_open(f->at, &o) };
    start_calls(&t, "sleep", CALLS);
    poll(NULL, 0, 20 * (int)thread); /* some calls are sent */
    rpcnet_client_close(t.cl);
    assert_int_equal(t.total, CALLS);
    assert_int_equal(t.by[RPCNET_ANSWER_CANCELLED], CALLS);
  }
}

static void callbacks_may_close_it(void **state) {
  struct fix *f = *state;
  struct tally t = { .cl = rpcnet_client_open(f->at, NULL), .closes = true };
  int fd = rpcnet_client_fd(t.cl);
  start_calls(&t, "echo", CALLS);
  assert_int_equal(loop(&t, fd, CALLS), RPCNET_CLOSED);
  assert_int_equal(t.total, CALLS);

  struct rpcnet_client_options o = { RPCNET_SIZE(o), .thread = 1 };
  t = (struct tally){ .cl = rpcnet_client_open(f->at, &o), .closes = true };
  struct rpcnet_client *cl = t.cl;
  for (uint32_t i = 0; i < CALLS - 1; i++)
    rpcnet_client_start(cl, "sleep", &(uint64_t){ HOUR_MS }, 8, 30000, on_answer, &t);
  rpcnet_client_start(cl, "echo", "x", 1, 30000, on_answer, &t);
  while (t.total < CALLS)
    poll(NULL, 0, 1);
  assert_int_equal(t.by[RPCNET_ANSWER_CANCELLED], CALLS - 1);

  /* Close the client while a blocking call drives it. The blocking call is answered, too. */
  t = (struct tally){ .cl = rpcnet_client_open(f->at, NULL), .closes = true };
  start_calls(&t, "sleep", CALLS - 1);
  cl = t.cl;
  rpcnet_client_start(cl, "echo", "x", 1, 30000, on_answer, &t);
  expect(rpcnet_client_call(cl, "sleep", &(uint64_t){ HOUR_MS }, 8, 30000), RPCNET_ANSWER_CANCELLED,
         1, "closed");
  assert_int_equal(t.total, CALLS);
}

/* ---- threads ---- */

#define THREADS 8u

struct crew {
  struct rpcnet_client *cl;
  _Atomic uint32_t good, answers;
};

static void count_answer(void *user, const struct rpcnet_answer *a) {
  struct crew *c = user;
  c->good += a->status == RPCNET_ANSWER_OK || a->status == RPCNET_ANSWER_CANCELLED;
  c->answers++;
}

/* Calls, starts and cancels, all mixed. */
static void *work(void *arg) {
  struct crew *c = arg;
  for (uint32_t i = 0; i < CALLS; i++) {
    char text[32];
    const int len = snprintf(text, sizeof(text), "%u", i * 7919);
    struct rpcnet_answer *a = rpcnet_client_call(c->cl, "echo", text, (size_t)len, 30000);
    c->good += a->status == RPCNET_ANSWER_OK && a->len == (size_t)len &&
               memcmp(a->data, text, a->len) == 0;
    rpcnet_answer_free(a);
    const uint64_t id = rpcnet_client_start(c->cl, "count", text, 1, 30000, count_answer, c);
    if (i % 3 == 0)
      rpcnet_client_cancel(c->cl, id);
  }
  return NULL;
}

static void eight_threads_share_it(void **state) {
  struct fix *f = *state;
  for (uint32_t thread = 0; thread < 2; thread++) {
    struct rpcnet_client_options o = { RPCNET_SIZE(o), .thread = thread };
    struct crew c = { .cl = rpcnet_client_open(f->at, &o) };
    pthread_t threads[THREADS];
    for (uint32_t i = 0; i < THREADS; i++)
      pthread_create(&threads[i], NULL, work, &c);
    for (uint32_t i = 0; i < THREADS; i++)
      pthread_join(threads[i], NULL);
    rpcnet_client_close(c.cl);
    assert_int_equal(c.answers, THREADS * CALLS);
    assert_int_equal(c.good, 2 * THREADS * CALLS);
  }
}

static void *call_long(void *arg) {
  struct rpcnet_answer *a = rpcnet_client_call(arg, "sleep", &(uint64_t){ HOUR_MS }, 8, 30000);
  const bool ok = a->status == RPCNET_ANSWER_CANCELLED;
  rpcnet_answer_free(a);
  return ok ? arg : NULL;
}

static void closing_ends_blocking_calls(void **state) {
  struct fix *f = *state;
  f->cl = rpcnet_client_open(f->at, NULL);
  pthread_t threads[THREADS];
  for (uint32_t i = 0; i < THREADS; i++)
    pthread_create(&threads[i], NULL, call_long, f->cl);
  while (server_calls(f->server) < THREADS)
    poll(NULL, 0, 1);
  rpcnet_client_close(f->cl);
  f->cl = NULL;
  for (uint32_t i = 0; i < THREADS; i++) {
    void *ok;
    pthread_join(threads[i], &ok);
    assert_non_null(ok);
  }
}

/* ---- Python ---- */

static const char script[] =
    "import asyncio, os, rpcnet\n"
    "at = os.environ['AT']\n"
    "def check_error(error):\n"
    "    assert 'no paper' in str(error) and error.status == 1 and error.may_have_run\n"
    "with rpcnet.Client(at) as client:\n"
    "    assert client.call('reverse', b'abc') == b'cba'\n"
    "    try:\n"
    "        client.call('fail', b'no paper')\n"
    "        raise SystemExit('no error')\n"
    "    except rpcnet.Error as error:\n"
    "        check_error(error)\n"
    "async def main():\n"
    "    with rpcnet.AsyncClient(at) as client:\n"
    "        texts = [b'%d' % i for i in range(100)]\n"
    "        assert await asyncio.gather(*(client.call('echo', t) for t in texts)) == texts\n"
    "        (error,) = await asyncio.gather(client.call('fail', b'no paper'), "
    "return_exceptions=True)\n"
    "        check_error(error)\n"
    "        try:\n"
    "            await asyncio.wait_for(client.call('sleep', bytes(7) + b'x'), 0.05)\n"
    "            raise SystemExit('it did not wait')\n"
    "        except asyncio.TimeoutError:\n"
    "            pass\n"
    "        assert await client.call('echo', b'still there') == b'still there'\n"
    "asyncio.run(main())\n";

static void python_calls_it(void **state) {
  struct fix *f = *state;
#ifdef __has_feature
#if __has_feature(thread_sanitizer)
  skip(); /* Python cannot load the library then */
#endif
#endif
  setenv("AT", f->at, 1);
  setenv("PYTHONPATH", SOURCES, 1);
  setenv("PYTHONDONTWRITEBYTECODE", "1", 1);
  setenv("LD_LIBRARY_PATH", LIBRARY, 1);
  const pid_t child = fork();
  if (child == 0) {
    if (PRELOAD[0] != '\0') {
      setenv("LD_PRELOAD", PRELOAD, 1);
      setenv("ASAN_OPTIONS", "detect_leaks=0", 1); /* Python itself leaks */
    }
    execlp("python3", "python3", "-c", script, NULL);
    _exit(127);
  }
  int status;
  assert_int_equal(waitpid(child, &status, 0), child);
  assert_int_equal(status, 0);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    CASE(an_event_loop_drives_it),
    CASE(other_threads_may_call_beside_the_loop),
    CASE(its_own_thread_drives_it),
    CASE(errors_come_in_the_same_way),
    CASE(calls_are_cancelled_in_each_state),
    CASE(closing_answers_all_calls),
    CASE(callbacks_may_close_it),
    CASE(eight_threads_share_it),
    CASE(closing_ends_blocking_calls),
    CASE(python_calls_it),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
