/* tests/unit/dataplane/test_apps_room.c: answers of applications that wait for the server's memory.
 * The test writes the application's messages itself. */
#include "rn_cases.h"

#include "apps_world.h"

#define HUGE_BYTES (30u << 20) /* while one is granted, no other long answer has room */
#define LONG_BYTES (2u << 20)

static struct outcome outcomes[5];

static struct fake_app *attach_silent(uint32_t place, uint32_t version, const char *method) {
  next_version = version;
  struct fake_app *f = open_app(place);
  serve_method(place, 0, RN_ATTACH_UNARY, method, true, RN_OK);
  f->is_deaf = true;
  return f;
}

/* The call of the next message, which must be of this type. 0: there must be none. */
static uint64_t next(struct fake_app *f, uint16_t type) {
  struct rn_ring_msg msg = { 0 };
  const uint8_t *bytes;
  uint64_t number = 0;
  turns(10);
  if (rn_ring_look(&f->down, &msg, &bytes) == RN_OK)
    memcpy(&number, bytes, sizeof(number));
  rn_ring_release(&f->down);
  assert_int_equal(msg.type, type);
  return number;
}

static void say(struct fake_app *f, uint16_t type, uint64_t number, uint32_t total, size_t len) {
  const struct rn_attach_head head = { number, type == RN_UP_OFFER, total, 0 };
  assert_int_equal(fake_say(f, type, &head, pattern(len), len), RN_OK);
}

static uint64_t offer(struct fake_app *f, uint32_t bytes, struct outcome *o) {
  ask("app.new", 1, o);
  const uint64_t number = next(f, RN_DOWN_CALL_WITH);
  say(f, RN_UP_OFFER, number, bytes, 0);
  return number;
}

static uint64_t fill_memory(struct fake_app *f) {
  const uint64_t number = offer(f, HUGE_BYTES, &outcomes[0]);
  assert_int_equal(next(f, RN_DOWN_GRANT), number);
  return number;
}

TEST_WITH(offers_are_granted_in_order_and_hold_up_nothing, begin, stop) {
  struct fake_app *f = attach_silent(0, 3, "app.new");
  const uint64_t first = fill_memory(f), second = offer(f, HUGE_BYTES, &outcomes[1]);
  const uint64_t third = offer(f, HUGE_BYTES, &outcomes[2]);
  ask("app.new", 1, &outcomes[3]);
  say(f, RN_UP_REPLY, next(f, RN_DOWN_CALL_WITH), 5, 5);
  next(f, 0);
  assert_int_equal(outcomes[3].len, 5);
  assert_int_equal(module->apps[0].annex->first.unasked_bytes[0], APPS_SHORT_BYTES);
  say(f, RN_UP_ERROR, first, 0, 0);
  assert_int_equal(next(f, RN_DOWN_GRANT), second);
  say(f, RN_UP_ERROR, second, 0, 0);
  assert_int_equal(next(f, RN_DOWN_GRANT), third);
}

TEST_WITH(an_answer_that_waits_frees_its_place, begin, stop) {
  struct fake_app *f = attach_silent(0, 3, "app.new");
  static struct rn_msg serve = { .type = RN_MSG_APP_SERVE, .tail = "one", .tail_bytes = 3 };
  serve.app_serve = (struct rn_msg_app_serve){
    .generation = places[0].generation, .number = 1, .group = 1, .places = 1
  };
  assert_int_equal(tell(&serve), RN_OK);
  hear_done(1, RN_OK);
  fill_memory(f);
  for (uint32_t i = 1; i <= 4; i++)
    ask("one", 1, &outcomes[i]);
  for (uint32_t i = 1; i <= 3; i++) {
    const uint64_t number = next(f, RN_DOWN_CALL_WITH);
    next(f, 0);
    say(f, RN_UP_OFFER, number, HUGE_BYTES, 0);
  }
  next(f, 0); /* three answers are more than limits.request_buffer */
}

TEST_WITH(a_thread_that_hangs_leaves_memory_to_others, begin, stop) {
  struct fake_app *hung = attach_silent(1, 3, "app.hung"), *f = attach_silent(0, 3, "app.new");
  const uint64_t first = fill_memory(f);
  for (uint32_t i = 1; i <= 3; i++) {
    ask("app.hung", 1, &outcomes[i]);
    say(hung, RN_UP_OFFER, next(hung, RN_DOWN_CALL_WITH), 3 * LONG_BYTES, 0);
  }
  next(hung, 0);
  say(f, RN_UP_ERROR, first, 0, 0);
  next(hung, RN_DOWN_GRANT);
  next(hung, 0);
  const uint64_t number = offer(f, 3 * LONG_BYTES, &outcomes[4]);
  assert_int_equal(next(f, RN_DOWN_GRANT), number);
}

TEST_WITH(an_answer_that_can_never_fit_names_the_limit, begin, stop) {
  struct fake_app *f = attach_silent(0, 3, "app.new");
  const uint64_t number = offer(f, 100u << 20, &outcomes[0]);
  assert_int_equal(next(f, RN_DOWN_CANCEL), number);
  assert_non_null(strstr(outcomes[0].text, "limits.request_buffer"));
  assert_int_equal(stats().no_memory, 1);
}

TEST_WITH(a_piece_before_its_grant_ends_the_attachment, begin, stop) {
  struct fake_app *f = attach_silent(0, 3, "app.new");
  fill_memory(f);
  const uint64_t number = offer(f, HUGE_BYTES, &outcomes[1]);
  struct fake_app *other = attach_silent(1, 3, "app.new");
  say(f, RN_UP_MORE, number, HUGE_BYTES, 5);
  say(other, RN_UP_REPLY, next(other, RN_DOWN_CALL_WITH), 5, 5); /* the method is idempotent */
  next(other, 0);
  assert_int_equal(outcomes[1].len, 5);
  assert_int_equal(hear(RN_MSG_APP_CLOSED).app_closed.status, RN_ERR_CORRUPT);
  unmap(0);
}

TEST_WITH(an_older_library_answers_without_an_offer, begin, stop) {
  struct fake_app *f = attach_silent(0, 3, "app.new"), *old = attach_silent(1, 1, "app.old");
  old->is_deaf = false;
  old->holds = true;
  ask("app.old", LONG_BYTES, &outcomes[1]);
  turns(200);
  fill_memory(f);
  old->holds = false;
  turns(200);
  assert_string_equal(outcomes[1].text, "");
  assert_int_equal(outcomes[1].len, LONG_BYTES);
}

/* Sends what the lcore grants of an item within 500 ms. Returns the bytes that are left. */
static uint32_t send_parts(struct fake_app *f, uint64_t number, uint32_t left) {
  static uint8_t item[2 * LONG_BYTES];
  struct rn_attach_head head;
  struct rn_ring_msg msg;
  const uint8_t *bytes;
  item[sizeof(item) - 1] = 0x5a;
  for (uint32_t ms = 0; ms < 500; ms++) {
    turns(1);
    if (left == 0 || rn_ring_look(&f->down, &msg, &bytes) != RN_OK)
      continue;
    memcpy(&head, bytes, sizeof(head));
    rn_ring_release(&f->down);
    assert_int_equal(msg.type, head.value < left ? RN_DOWN_PART : RN_DOWN_GRANT);
    for (const uint32_t rest = left - (uint32_t)head.value; left > rest; turn_all()) {
      const uint32_t len = left - rest < 16384 ? left - rest : 16384;
      head = (struct rn_attach_head){ .call = number, .total = left };
      assert_int_equal(fake_say(f, RN_UP_MORE, &head, item + sizeof(item) - left, len), RN_OK);
      left -= len;
    }
  }
  return left;
}

static int begin_with_a_small_window(void **state) {
  client_window = LONG_BYTES / 4;
  const int err = begin(state);
  client_window = 0;
  return err;
}

TEST_WITH(the_item_of_a_paused_reader_stays_in_its_application, begin_with_a_small_window, stop) {
  struct fake_app *other = attach_silent(0, 5, "app.new"), *f = attach_silent(1, 5, "app.unused");
  serve_method(1, 1, RN_ATTACH_STREAMING, "app.items", false, RN_OK);
  offer(other, 3 * LONG_BYTES, &outcomes[0]); /* memory is no longer plentiful */
  next(other, RN_DOWN_GRANT);
  const uint64_t before = rn_rpc_server_stats(w->rpc_server)->body_bytes;
  struct rn_rpc_client_call *reader = stream(&outcomes[1]);
  const uint64_t number = next(f, RN_DOWN_OPEN_WITH);
  rn_rpc_client_pause(reader);
  say(f, RN_UP_OFFER, number, 2 * LONG_BYTES, 0);
  const uint32_t left = send_parts(f, number, 2 * LONG_BYTES);
  assert_in_range(left, 1, 2 * LONG_BYTES - 1);
  assert_in_range(rn_rpc_server_stats(w->rpc_server)->body_bytes, before, before + 65536);
  rn_rpc_client_resume(reader);
  assert_int_equal(send_parts(f, number, left), 0);
  say(f, RN_UP_END, number, 0, 0);
  assert_true(outcomes[1].items == 1 && outcomes[1].len == (size_t)2 * LONG_BYTES);
}
