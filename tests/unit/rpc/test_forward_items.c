/* Empty and failed items on their way through a director, between peers that know their frames and
 * peers that do not. */
#include "rn_cases.h"

#include "forward_world.h"

#include "rpc/flow/tuning.h"
#include "wire/context.h"

enum { CLIENT = 1, WORKERS = 14 }; /* who speaks rpcnet/1 */
#define LONG_BYTES 50000u

/* A script has a letter for each item: see item_of. F is a failed item. */
static struct {
  char items[64];
  bool ended, cancelled;
} worker;

static struct {
  char items[64], text[128];
  int done, err;
  uint8_t code;
} client;

struct item {
  const void *data;
  size_t len;
};

static struct item item_of(char letter) {
  static uint8_t ones[LONG_BYTES];
  memset(ones, 0xff, sizeof(ones)); /* as the length of an empty item */
  switch (letter) {
  case '0':
    return (struct item){ "", 0 };
  case 'T':
    return (struct item){ RN_WIRE_FAILED_TEXT, strlen(RN_WIRE_FAILED_TEXT) };
  case 'L':
    return (struct item){ ones, LONG_BYTES };
  default:
    return (struct item){ ones, 4 };
  }
}

static void note(char items[64], char letter) {
  assert_true(strlen(items) < 63);
  items[strlen(items)] = letter;
}

static char letter_of(const uint8_t *data, size_t len) {
  for (const char *letter = "0TLx"; *letter != '\0'; letter++) {
    if (item_of(*letter).len == len && memcmp(item_of(*letter).data, data, len) == 0)
      return *letter;
  }
  return '?';
}

/* ---- the worker ---- */

static const char *to_send;

static void send_script(struct rn_call *c) {
  for (; *to_send != '\0' && *to_send != '.'; to_send++) {
    const struct item item = item_of(*to_send);
    const bool is_bare = *to_send == '0' || *to_send == 'F';
    int err = is_bare ? rn_call_bare_item(c, *to_send == 'F') : rn_call_begin(c, item.len);
    if (err == RN_OK && !is_bare)
      err = rn_call_add(c, item.data, item.len);
    if (err != RN_OK)
      return;
  }
  if (*to_send != '.') /* else the stream stays open */
    rn_call_end(c);
}

static int worker_item(struct rn_call *c, const uint8_t *data, size_t len) {
  (void)c;
  note(worker.items, letter_of(data, len));
  return RN_OK;
}

static void worker_end(struct rn_call *c) {
  worker.ended = true;
  send_script(c);
}

static void worker_cancel(struct rn_call *c) {
  (void)c;
  worker.cancelled = true;
}

static void start(uint64_t who) {
  static const struct rn_handler talk = { .name = "talk",
                                          .kind = RN_HANDLER_STREAMING,
                                          .item = worker_item,
                                          .end = worker_end,
                                          .cancel = worker_cancel };
  director_world_speak(world, who);
  for (uint32_t i = 0; i < world->worker_count; i++)
    world->workers[i].server_limits.methods++;
  world_start();
  assert_int_equal(rn_rpc_server_add(world->workers[0].server, &talk), RN_OK);
}

static int setup(void **state) {
  (void)state;
  world_prepare();
  return 0;
}

/* ---- the client ---- */

static void client_item(void *user, struct rn_rpc_client_call *c, const uint8_t *data, size_t len) {
  (void)user, (void)c;
  note(client.items, letter_of(data, len));
}

static void client_failed(void *user, struct rn_rpc_client_call *c) {
  (void)user, (void)c;
  note(client.items, 'F');
}

static void client_done(void *user, struct rn_rpc_client_call *c, const struct rn_rpc_result *r) {
  (void)user, (void)c;
  client.done++;
  client.err = r->err;
  if (r->status == NULL)
    return;
  client.code = r->status->code;
  if (r->status->text_bytes > 0)
    memcpy(client.text, r->status->text, rn_least(r->status->text_bytes, sizeof(client.text) - 1));
}

static struct rn_rpc_client_call *open_talk(uint32_t has, const char *down) {
  static const struct rn_rpc_stream_events ev = { .item = client_item,
                                                  .failed = client_failed,
                                                  .done = client_done };
  struct rn_rpc_client_call *c;
  memset(&worker, 0, sizeof(worker));
  memset(&client, 0, sizeof(client));
  to_send = down;
  assert_int_equal(rn_rpc_client_stream_with(world->client.client, world->conn, "talk",
                                             &(struct rn_context){ .has = has }, 0, &ev, NULL, &c),
                   RN_OK);
  return c;
}

static void talk(uint32_t has, const char *up, const char *down) {
  struct rn_rpc_client_call *c = open_talk(has, down);
  for (; *up != '\0' && client.done == 0; run_ms(20)) {
    const struct item item = item_of(*up);
    up += rn_rpc_client_send(c, item.data, item.len) != RN_ERR_AGAIN;
  }
  if (client.done == 0)
    assert_int_equal(rn_rpc_client_send_end(c), RN_OK);
  run_ms(strchr(down, '.') != NULL ? 7000 : 500);
  assert_int_equal(client.done, 1);
  assert_int_equal(client.err, RN_OK);
}

/* ---- cases ---- */

TEST_WITH(any_bytes_are_an_item_in_both_directions, setup, teardown) {
  static const char *const scripts[] = { "0", "T", "x0T", "00L0x0", "LLLL0T0" };
  (void)state;
  start(CLIENT | WORKERS);
  for (size_t i = 0; i < sizeof(scripts) / sizeof(scripts[0]); i++) {
    talk(RN_HAS(BARE_ITEMS), scripts[i], scripts[i]);
    assert_string_equal(worker.items, scripts[i]);
    assert_string_equal(client.items, scripts[i]);
    assert_int_equal(client.code, RPCNET_CODE_OK);
  }
  assert_int_equal(stats()->answered_errors, 0);
}

TEST_WITH(a_failed_item_differs_from_its_text, setup, teardown) {
  start(CLIENT | WORKERS);
  talk(RN_HAS(BARE_ITEMS), "", "FTLLLF0");
  assert_string_equal(client.items, "FTLLLF0");
  assert_int_equal(stats()->answered_errors, 0);
  talk(RN_HAS(BARE_ITEMS), "", "TF");
  assert_string_equal(client.items, "TF");
  assert_int_equal(stats()->answered_errors, 1);
}

TEST_WITH(the_directors_own_failure_uses_the_workers_frames, setup, teardown) {
  start(CLIENT | WORKERS);
  talk(RN_HAS(BARE_ITEMS), "", "T0.");
  assert_string_equal(client.items, "T0F");
  assert_int_equal(client.code, RPCNET_CODE_DEADLINE_EXCEEDED);
}

static void an_older_caller_gets_an_error_for_an_empty_item(uint64_t who, uint8_t code) {
  start(who);
  talk(0, "x", "FxLLL0x");
  assert_string_equal(client.items, "FxLLLF");
  assert_int_equal(client.code, code);
  talk(0, "x", "0x");
  assert_string_equal(client.items, "F");
  assert_int_equal(worker_stats(0)->errors_empty, 2);
}

TEST_WITH(a_caller_without_the_field_gets_an_error, setup, teardown) {
  an_older_caller_gets_an_error_for_an_empty_item(CLIENT | WORKERS,
                                                  RPCNET_CODE_FAILED_PRECONDITION);
  assert_non_null(strstr(client.text, "empty"));
}

TEST_WITH(a_caller_over_h3_gets_an_error, setup, teardown) {
  an_older_caller_gets_an_error_for_an_empty_item(WORKERS, RPCNET_CODE_OK);
  struct rn_rpc_client_call *c = open_talk(RN_HAS(BARE_ITEMS), "");
  assert_int_equal(rn_rpc_client_send(c, "", 0), RN_ERR_INVAL);
  rn_rpc_client_cancel(c);
}

/* The first call waits for the connection. The others meet an open stream. */
TEST_WITH(a_worker_over_h3_gets_no_part_for_the_whole, setup, teardown) {
  static const char *const scripts[] = { "0x", "0", "xL0x" };
  (void)state;
  start(CLIENT);
  for (size_t i = 0; i < sizeof(scripts) / sizeof(scripts[0]); i++) {
    talk(RN_HAS(BARE_ITEMS), scripts[i], "");
    assert_int_equal(client.code, RPCNET_CODE_FAILED_PRECONDITION);
    assert_string_equal(client.text, RN_WIRE_NO_EMPTY("the worker"));
    assert_false(worker.ended);
    assert_int_equal(stats()->errors_empty, i + 1);
  }
  assert_true(worker.cancelled);
  talk(RN_HAS(BARE_ITEMS), "xLx", "xFx");
  assert_string_equal(worker.items, "xLx");
  assert_string_equal(client.items, "xFx");
}
