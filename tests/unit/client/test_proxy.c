/* tests/unit/client/test_proxy.c: the options of librpcnet that a proxy needs. */
#include "rn_cases.h"

#include <netinet/in.h>

#include "fix.h"

#define STREAM_BYTES 32768u
#define ITEM         1000u

static const uint8_t zeros[ITEM];

static struct rpcnet_client *open_with(struct fix *f, struct rpcnet_client_options o) {
  o.size = sizeof(o);
  o.ca = f->ca;
  f->cl = rpcnet_client_open(f->at, &o);
  assert_string_equal(rpcnet_client_error(f->cl), "");
  return f->cl;
}

static void expect_status(struct rpcnet_answer *a, int status) {
  assert_non_null(a);
  assert_int_equal(a->status, status);
  rpcnet_answer_free(a);
}

TEST_WITH(an_origin_is_checked, setup, teardown) {
  struct rpcnet_client *cl = open_with(*state, (struct rpcnet_client_options){ 0 });
  const struct rpcnet_origin origins[] = {
    { .family = 6, .names = (const char *)zeros, .names_len = 328 },
    { .family = 0 },
    { .family = 4, .names = "dns:a", .names_len = 5 },
    { .family = 4, .names = (const char *)zeros, .names_len = 329 },
  };
  for (size_t i = 0; i < sizeof(origins) / sizeof(origins[0]); i++) {
    const struct rpcnet_call_options o = { RPCNET_SIZE(o), .origin = &origins[i] };
    expect_status(rpcnet_client_call_with(cl, "echo", "a", 1, &o),
                  i == 0 ? RPCNET_ANSWER_OK : RPCNET_ANSWER_MISUSE);
  }
}

/* The stream has no deadline, and would wait for ever. */
TEST_WITH(connect_ms_ends_the_wait_for_a_server, setup, teardown) {
  struct fix *f = *state;
  struct rpcnet_client *cl = open_with(f, (struct rpcnet_client_options){ .connect_ms = 100 });
  struct sockaddr_in silent = { .sin_family = AF_INET,
                                .sin_port = htons(server_port(f->server)),
                                .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
  server_kill(f->server);
  f->server = NULL;
  const int fd = socket(AF_INET, SOCK_DGRAM, 0);
  if (fd < 0 || bind(fd, (struct sockaddr *)&silent, sizeof(silent)) != 0)
    abort();
  struct rpcnet_stream *s = rpcnet_stream_open(cl, "echo_stream", NULL, NULL);
  expect_status(rpcnet_stream_next(s, WAIT_MS), RPCNET_ANSWER_UNREACHED);
  rpcnet_stream_close(s);
  close(fd);
}

TEST_WITH(a_stream_tells_the_memory_of_its_items, setup, teardown) {
  struct rpcnet_client *cl =
      open_with(*state, (struct rpcnet_client_options){ .stream_bytes = STREAM_BYTES });
  struct rpcnet_stream *s = rpcnet_stream_open(cl, "echo_stream", NULL, NULL);
  size_t sent = 0;
  while (rpcnet_stream_send(s, zeros, ITEM, sent / 4 < STREAM_BYTES ? WAIT_MS : 100) == RPCNET_OK)
    sent += ITEM;
  assert_in_range(rpcnet_stream_memory(s), STREAM_BYTES / 2, 20 * STREAM_BYTES);
  for (; sent > 0; sent -= ITEM)
    expect_status(rpcnet_stream_next(s, WAIT_MS), RPCNET_ANSWER_OK);
  assert_int_equal(rpcnet_stream_send(s, zeros, 1, WAIT_MS), RPCNET_OK);
  expect_status(rpcnet_stream_next(s, WAIT_MS), RPCNET_ANSWER_OK);
  assert_int_equal(rpcnet_stream_memory(s), 0);
  rpcnet_stream_close(s);
}
