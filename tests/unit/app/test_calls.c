/* tests/unit/app/test_calls.c: unary calls, as an application sees them through librpcnet-app. */
#include "rn_test.h"

#include <poll.h>
#include <pthread.h>
#include <sys/wait.h>
#include <unistd.h>

#include <rpcnet/app.h>

#include "fix.h"
#include "sys/clock.h"

/* The answer to a call, as text. */
static const char *answer_of(struct fix *f, uint32_t lcore, uint64_t call, uint16_t type) {
  static char text[2048];
  struct node_said said;
  assert_true(node_hear(f->node, lcore, &said));
  assert_int_equal(said.type, type);
  assert_int_equal(said.call, call);
  snprintf(text, sizeof(text), "%s", (const char *)said.data);
  free(said.data);
  return text;
}

static void greet(struct rpcnet_call *c, const void *name, size_t len) {
  rpcnet_call_replyf(c, "Hello, %.*s!", (int)len, (const char *)name);
}

static void answers_in_the_handler(void **state) {
  struct fix *f = *state;
  assert_int_equal(rpcnet_app_unary(f->app, "greet", greet), RPCNET_OK);
  for (uint64_t i = 0; i < 1000; i++) {
    node_call(f->node, i % NODE_LCORES, i << 32, "greet", "Ada", 3);
    assert_int_equal(rpcnet_app_process(f->app, 0), 1);
    assert_string_equal(answer_of(f, i % NODE_LCORES, i << 32, RN_UP_REPLY), "Hello, Ada!");
  }
}

static void descriptor_is_readable_when_there_is_something_to_do(void **state) {
  struct fix *f = *state;
  struct pollfd p = { .fd = rpcnet_app_fd(f->app), .events = POLLIN };
  assert_int_equal(rpcnet_app_unary(f->app, "greet", greet), RPCNET_OK);
  assert_int_equal(rpcnet_app_process(f->app, 0), 0);
  assert_int_equal(poll(&p, 1, 0), 0);
  for (uint64_t i = 1; i <= 3; i++)
    node_call(f->node, 0, i, "greet", "Ada", 3);
  assert_int_equal(poll(&p, 1, 0), 1);
  assert_int_equal(rpcnet_app_process(f->app, 2), 2); /* stops early */
  assert_int_equal(poll(&p, 1, 0), 1);
  assert_int_equal(rpcnet_app_process(f->app, 2), 1);
  while (poll(&p, 1, 0) == 1)
    assert_int_equal(rpcnet_app_process(f->app, 2), 0);
  node_call(f->node, 1, 4, "greet", "Ada", 3);
  assert_int_equal(poll(&p, 1, 0), 1);
}

static void rings_once_for_an_lcore_that_sleeps(void **state) {
  struct fix *f = *state;
  assert_int_equal(rpcnet_app_unary(f->app, "greet", greet), RPCNET_OK);
  for (uint64_t i = 0; i < 10; i++)
    node_call(f->node, 0, i, "greet", "Ada", 3);
  node_sleep(f->node, 0);
  rpcnet_app_process(f->app, 0);
  assert_int_equal(node_rings(f->node, 0), 1);
  node_call(f->node, 0, 10, "greet", "Ada", 3);
  rpcnet_app_process(f->app, 0);
  assert_int_equal(node_rings(f->node, 0), 0); /* the lcore is awake */
  node_drop(f->node);
  node_sleep(f->node, 0);
  rpcnet_app_process(f->app, 0);
  assert_int_equal(node_rings(f->node, 0), 0); /* no message for the lcore */
}

static void reverse(struct rpcnet_call *c, const void *params, size_t len) {
  const uint8_t *in = params;
  uint8_t *out = rpcnet_call_room(c, len);
  if (out == NULL) {
    rpcnet_call_error(c, "no room");
    return;
  }
  for (size_t i = 0; i < len; i++)
    out[i] = in[len - 1 - i];
  rpcnet_call_done(c, len);
}

static void carries_params_and_answers_of_every_length(void **state) {
  static const size_t lengths[] = { 0, 1, 144, 145, 32744, 32745, 65536, 1000000, 7000001 };
  struct fix *f = *state;
  assert_int_equal(rpcnet_app_unary(f->app, "reverse", reverse), RPCNET_OK);
  for (size_t i = 0; i < sizeof(lengths) / sizeof(lengths[0]); i++) {
    const size_t len = lengths[i];
    uint8_t *params = malloc(len + 1);
    for (size_t b = 0; b < len; b++)
      params[b] = (uint8_t)(b * 7 + (b >> 8));
    const struct rn_attach_head head = { .call = i,
                                         .method = (uint32_t)node_method(f->node, "reverse") };
    /* The ring holds only a part of the answer at a time. */
    size_t at = 0;
    struct node_said said = { .data = NULL };
    bool heard = false;
    do {
      struct rn_attach_head h = head;
      uint8_t buf[30000 + sizeof(h)];
      const size_t part = len - at < 30000 ? len - at : 30000;
      h.total = (uint32_t)(len - at);
      memcpy(buf, &h, sizeof(h));
      memcpy(buf + sizeof(h), params + at, part);
      if (node_say_raw(f->node, 0, at == 0 ? RN_DOWN_CALL : RN_DOWN_MORE, buf,
                       (uint32_t)(part + sizeof(h))))
        at += part;
      else
        rpcnet_app_process(f->app, 0);
    } while (at < len);
    while (!heard) {
      rpcnet_app_process(f->app, 0);
      heard = node_hear(f->node, 0, &said);
    }
    assert_int_equal(said.type, RN_UP_REPLY);
    assert_int_equal(said.len, len);
    for (size_t b = 0; b < len; b++) {
      if (said.data[b] != params[len - 1 - b])
        fail_msg("byte %zu of %zu", b, len);
    }
    free(said.data);
    free(params);
  }
}

static void too_much(struct rpcnet_call *c, const void *params, size_t len) {
  (void)params;
  (void)len;
  assert_null(rpcnet_call_room(c, NODE_ANSWER_MAX + 1));
  rpcnet_call_reply(c, "", NODE_ANSWER_MAX + 1);
}

static void wrong(struct rpcnet_call *c, const void *params, size_t len) {
  (void)params;
  char text[1500];
  memset(text, 'a', sizeof(text));
  memcpy(text + 999, "\xc3\xa4", 2); /* only half of the character fits */
  text[sizeof(text) - 1] = '\0';
  if (len > 0)
    rpcnet_call_error(c, text);
  else
    rpcnet_call_errorf(c, "%d is wrong", 7);
}

static void errors_have_a_text(void **state) {
  struct fix *f = *state;
  assert_int_equal(rpcnet_app_unary(f->app, "too much", too_much), RPCNET_OK);
  assert_int_equal(rpcnet_app_unary(f->app, "wrong", wrong), RPCNET_OK);
  node_call(f->node, 0, 1, "too much", "", 0);
  node_call(f->node, 0, 2, "wrong", "", 0);
  node_call(f->node, 0, 3, "wrong", "x", 1);
  rpcnet_app_process(f->app, 0);
  assert_string_equal(answer_of(f, 0, 1, RN_UP_ERROR),
                      "Internal error: response is larger than the server allows");
  assert_string_equal(answer_of(f, 0, 2, RN_UP_ERROR), "7 is wrong");
  assert_int_equal(strlen(answer_of(f, 0, 3, RN_UP_ERROR)), 999);
}

/* --- later, and from other threads --- */

#define LATER_MAX 256u
static struct rpcnet_call *later[LATER_MAX];
static const void *kept[LATER_MAX];
static uint32_t later_count;

static void keep_for_later(struct rpcnet_call *c, const void *params, size_t len) {
  kept[later_count] = rpcnet_call_keep(c, params, len);
  later[later_count++] = c;
}

static void params_last_until_the_answer_when_they_are_kept(void **state) {
  struct fix *f = *state;
  later_count = 0;
  assert_int_equal(rpcnet_app_unary(f->app, "later", keep_for_later), RPCNET_OK);
  char name[12];
  for (uint32_t i = 0; i < 100; i++) {
    snprintf(name, sizeof(name), "%u", i);
    node_call(f->node, 1, 7 + i, "later", name, strlen(name));
    rpcnet_app_process(f->app, 0);
  }
  char *large = calloc(1, 100000);
  snprintf(large, 100000, "large");
  node_call(f->node, 1, 500, "later", large, 100000);
  rpcnet_app_process(f->app, 0);
  free(large);
  assert_int_equal(later_count, 101);
  for (uint32_t i = 100; i-- > 0;) {
    snprintf(name, sizeof(name), "%u", i);
    rpcnet_call_reply(later[i], kept[i], strlen(name));
    assert_string_equal(answer_of(f, 1, 7 + i, RN_UP_REPLY), name);
  }
  rpcnet_call_reply(later[100], kept[100], 5);
  assert_string_equal(answer_of(f, 1, 500, RN_UP_REPLY), "large");
}

/* The second answer must not reach a later call, which may reuse the memory of the first call. */
static void a_second_answer_is_dropped(void **state) {
  struct fix *f = *state;
  struct node_said said;
  later_count = 0;
  assert_int_equal(rpcnet_app_unary(f->app, "later", keep_for_later), RPCNET_OK);
  node_call(f->node, 0, 1, "later", "a", 1);
  rpcnet_app_process(f->app, 0);
  rpcnet_call_reply(later[0], "first", 5);
  assert_string_equal(answer_of(f, 0, 1, RN_UP_REPLY), "first");
  for (uint32_t i = 1; i < 100; i++) {
    node_call(f->node, 0, 1 + i, "later", "b", 1);
    rpcnet_app_process(f->app, 0);
    rpcnet_call_reply(later[0], "second", 6);
    assert_int_equal(rpcnet_call_is_cancelled(later[0]), 1);
    assert_int_not_equal(rpcnet_call_send(later[0], "second", 6), RPCNET_OK);
    assert_null(rpcnet_call_state(later[0]));
    assert_false(node_hear(f->node, 0, &said));
  }
  for (uint32_t i = 1; i < 100; i++) {
    rpcnet_call_reply(later[i], "its own", 7);
    assert_string_equal(answer_of(f, 0, 1 + i, RN_UP_REPLY), "its own");
  }
}

#define THREADS          8u
#define CALLS_PER_THREAD 2000u

struct crowd {
  pthread_mutex_t lock;
  pthread_cond_t more;
  struct rpcnet_call *queue[LATER_MAX];
  uint32_t count;
  bool stop;
};
static struct crowd crowd = { .lock = PTHREAD_MUTEX_INITIALIZER, .more = PTHREAD_COND_INITIALIZER };

static void give_to_the_crowd(struct rpcnet_call *c, const void *params, size_t len) {
  rpcnet_call_set_state(c, rpcnet_call_alloc(c, len));
  memcpy(rpcnet_call_state(c), params, len);
  pthread_mutex_lock(&crowd.lock);
  crowd.queue[crowd.count++] = c;
  pthread_cond_signal(&crowd.more);
  pthread_mutex_unlock(&crowd.lock);
}

static void *answer_calls(void *arg) {
  (void)arg;
  for (;;) {
    pthread_mutex_lock(&crowd.lock);
    while (crowd.count == 0 && !crowd.stop)
      pthread_cond_wait(&crowd.more, &crowd.lock);
    struct rpcnet_call *c = crowd.count > 0 ? crowd.queue[--crowd.count] : NULL;
    pthread_mutex_unlock(&crowd.lock);
    if (c == NULL)
      return NULL;
    rpcnet_call_reply(c, rpcnet_call_state(c), sizeof(uint64_t));
  }
}

static void eight_threads_answer_at_once(void **state) {
  struct fix *f = *state;
  pthread_t threads[THREADS];
  assert_int_equal(rpcnet_app_unary(f->app, "crowd", give_to_the_crowd), RPCNET_OK);
  crowd.stop = false;
  for (uint32_t i = 0; i < THREADS; i++)
    pthread_create(&threads[i], NULL, answer_calls, NULL);
  uint64_t asked = 0, answered = 0;
  const uint64_t total = THREADS * CALLS_PER_THREAD;
  bool *seen = calloc(total, sizeof(bool));
  while (answered < total) {
    for (; asked < total && asked - answered < 100; asked++)
      node_call(f->node, asked % NODE_LCORES, asked, "crowd", &asked, sizeof(asked));
    rpcnet_app_process(f->app, 0);
    struct node_said said;
    for (uint32_t l = 0; l < NODE_LCORES; l++) {
      while (node_hear(f->node, l, &said)) {
        uint64_t number;
        assert_int_equal(said.len, sizeof(number));
        memcpy(&number, said.data, sizeof(number));
        assert_int_equal(number, said.call);
        assert_false(seen[number]);
        seen[number] = true;
        answered++;
        free(said.data);
      }
    }
  }
  pthread_mutex_lock(&crowd.lock);
  crowd.stop = true;
  pthread_cond_broadcast(&crowd.more);
  pthread_mutex_unlock(&crowd.lock);
  for (uint32_t i = 0; i < THREADS; i++)
    pthread_join(threads[i], NULL);
  free(seen);
}

/* --- a full ring --- */

static void answers_wait_while_the_ring_is_full(void **state) {
  struct fix *f = *state;
  static uint8_t large[100000];
  later_count = 0;
  assert_int_equal(rpcnet_app_unary(f->app, "later", keep_for_later), RPCNET_OK);
  for (uint64_t i = 0; i < 100; i++)
    node_call(f->node, 0, i, "later", "", 0);
  rpcnet_app_process(f->app, 0);
  for (uint32_t i = 0; i < 100; i++) { /* 10 MB: the ring has 256 KiB */
    memset(large, (int)i, sizeof(large));
    rpcnet_call_reply(later[i], large, i % 10 == 9 ? 1 : sizeof(large));
  }
  /* Long answers do not delay short ones. */
  struct node_said said;
  uint32_t count = 0, last_came = 0;
  while (count < 100) {
    while (node_hear(f->node, 0, &said)) {
      assert_int_equal(said.type, RN_UP_REPLY);
      assert_int_equal(said.len, said.call % 10 == 9 ? 1 : sizeof(large));
      assert_int_equal(said.data[said.len - 1], said.call);
      if (said.call == 99)
        last_came = count;
      if (said.call == 50) /* long answers take turns */
        assert_true(node_under_way(f->node) > 30);
      count++;
      free(said.data);
    }
    rpcnet_app_process(f->app, 0);
  }
  assert_true(last_came < 20);
}

/* --- time --- */

static uint32_t handled;
static void count(struct rpcnet_call *c, const void *params, size_t len) {
  (void)params;
  (void)len;
  handled++;
  const uint64_t left_ns = rpcnet_call_left_ns(c);
  rpcnet_call_reply(c, &left_ns, sizeof(left_ns));
}

static void late_calls_never_reach_the_handler(void **state) {
  struct fix *f = *state;
  handled = 0;
  assert_int_equal(rpcnet_app_unary(f->app, "count", count), RPCNET_OK);
  const uint64_t now_ns = rn_sys_now_ns();
  struct rn_attach_head head = { .call = 1, .method = (uint32_t)node_method(f->node, "count") };
  head.value = now_ns - 1;
  node_say(f->node, 0, RN_DOWN_CALL, &head, NULL, 0);
  head.call = 2;
  head.value = now_ns + 60 * RN_NS_PER_S;
  node_say(f->node, 0, RN_DOWN_CALL, &head, NULL, 0);
  rpcnet_app_process(f->app, 0);
  assert_int_equal(handled, 1);
  assert_string_equal(answer_of(f, 0, 1, RN_UP_ERROR),
                      "Request timeout: the call's time ran out in its application (the caller's "
                      "deadline, or rpc.request_timeout)");
  struct node_said said;
  uint64_t left_ns;
  assert_true(node_hear(f->node, 0, &said));
  memcpy(&left_ns, said.data, sizeof(left_ns));
  free(said.data);
  assert_in_range(left_ns, head.value - rn_sys_now_ns(), 60 * RN_NS_PER_S);
}

static uint32_t cancelled;
static void on_cancel(struct rpcnet_call *c) {
  assert_int_equal(rpcnet_call_is_cancelled(c), 1);
  cancelled++;
}
static void watch_cancel(struct rpcnet_call *c, const void *params, size_t len) {
  rpcnet_call_on_cancel(c, on_cancel);
  keep_for_later(c, params, len);
}

static void cancelled_calls_are_finished_for_nothing(void **state) {
  struct fix *f = *state;
  later_count = cancelled = 0;
  assert_int_equal(rpcnet_app_unary(f->app, "later", watch_cancel), RPCNET_OK);
  node_call(f->node, 0, 1, "later", "", 0);
  node_call(f->node, 0, 2, "later", "", 0);
  rpcnet_app_process(f->app, 0);
  node_say(f->node, 0, RN_DOWN_CANCEL, &(struct rn_attach_head){ .call = 1 }, NULL, 0);
  node_say(f->node, 0, RN_DOWN_CANCEL, &(struct rn_attach_head){ .call = 77 }, NULL, 0);
  rpcnet_app_process(f->app, 0);
  assert_int_equal(cancelled, 1);
  assert_int_equal(rpcnet_call_is_cancelled(later[1]), 0);
  rpcnet_call_reply(later[0], "long answer", 11);
  rpcnet_call_reply(later[1], "2", 1);
  assert_string_equal(answer_of(f, 0, 1, RN_UP_ERROR), "");
  assert_string_equal(answer_of(f, 0, 2, RN_UP_REPLY), "2");
}

static void params_that_are_never_complete_are_forgotten(void **state) {
  struct fix *f = *state;
  handled = 0;
  assert_int_equal(rpcnet_app_unary(f->app, "count", count), RPCNET_OK);
  struct rn_attach_head head = { .call = 1,
                                 .total = 100,
                                 .method = (uint32_t)node_method(f->node, "count") };
  node_say_raw(f->node, 0, RN_DOWN_CALL, &head, sizeof(head));
  rpcnet_app_process(f->app, 0);
  node_say(f->node, 0, RN_DOWN_CANCEL, &head, NULL, 0);
  rpcnet_app_process(f->app, 0);
  assert_int_equal(handled, 0);
  assert_string_equal(answer_of(f, 0, 1, RN_UP_ERROR), "");
}

/* --- fork --- */

static void a_child_cannot_use_its_parents_application(void **state) {
  struct fix *f = *state;
  later_count = 0;
  assert_int_equal(rpcnet_app_unary(f->app, "later", keep_for_later), RPCNET_OK);
  node_call(f->node, 0, 1, "later", "", 0);
  rpcnet_app_process(f->app, 0);
  const pid_t child = fork();
  if (child == 0) {
    rpcnet_call_reply(later[0], "child", 5);
    const bool ok = rpcnet_app_process(f->app, 0) == RPCNET_ERROR && rpcnet_app_fd(f->app) == -1 &&
                    strstr(rpcnet_app_error(f->app), "parent") != NULL;
    rpcnet_app_close(f->app);
    _exit(ok ? 0 : 1);
  }
  int status;
  assert_int_equal(waitpid(child, &status, 0), child);
  assert_int_equal(status, 0);
  rpcnet_call_reply(later[0], "parent", 6);
  assert_string_equal(answer_of(f, 0, 1, RN_UP_REPLY), "parent");
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void) {
  const struct CMUnitTest tests[] = {
    CASE(answers_in_the_handler),
    CASE(descriptor_is_readable_when_there_is_something_to_do),
    CASE(rings_once_for_an_lcore_that_sleeps),
    CASE(carries_params_and_answers_of_every_length),
    CASE(errors_have_a_text),
    CASE(params_last_until_the_answer_when_they_are_kept),
    CASE(a_second_answer_is_dropped),
    CASE(eight_threads_answer_at_once),
    CASE(answers_wait_while_the_ring_is_full),
    CASE(late_calls_never_reach_the_handler),
    CASE(cancelled_calls_are_finished_for_nothing),
    CASE(params_that_are_never_complete_are_forgotten),
    CASE(a_child_cannot_use_its_parents_application),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
