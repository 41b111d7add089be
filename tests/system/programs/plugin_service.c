/* tests/system/programs/plugin_service.c: the service that plugins.sh builds as an application and
 * as a plugin. Its methods use all parts of service.h. */
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <rpcnet/plugin.h>

#define LINE_BYTES 1000

static atomic_int cancels;

static unsigned long number(const void *text, size_t len) {
  char copy[32];
  snprintf(copy, sizeof(copy), "%.*s", (int)len, (const char *)text);
  return (unsigned long)strtod(copy, NULL);
}

static void mirror(struct rpcnet_call *c, const void *params, size_t len) {
  rpcnet_call_reply(c, params, len);
}

static void fail(struct rpcnet_call *c, const void *params, size_t len) {
  rpcnet_call_errorf(c, "%s: %*s", rpcnet_call_method(c), (int)number(params, len), "\xc3\xa4\xff");
}

static void wide(struct rpcnet_call *c, const void *params, size_t len) {
  rpcnet_call_replyf(c, "%*d", (int)number(params, len), 7);
}

/* Needs what generated code needs for a large message: much stack, and malloc. */
static void large(struct rpcnet_call *c, const void *params, size_t len) {
  const size_t bytes = number(params, len);
  volatile char pattern[48 << 10];
  char *made = malloc(bytes), *room = rpcnet_call_room(c, bytes);
  if (made == NULL || room == NULL) {
    rpcnet_call_error(c, made == NULL ? "no memory" : "no room");
  } else {
    for (size_t i = 0; i < sizeof(pattern); i++)
      pattern[i] = (char)('a' + i % 23);
    for (size_t i = 0; i < bytes; i++)
      made[i] = pattern[i % sizeof(pattern)];
    memcpy(room, made, bytes);
    rpcnet_call_done(c, bytes);
  }
  free(made);
}

static void wrong_end(struct rpcnet_call *c, const void *params, size_t len) {
  (void)params, (void)len;
  rpcnet_call_end(c);
}

static void on_cancel(struct rpcnet_call *c) {
  cancels += rpcnet_call_is_cancelled(c);
  rpcnet_call_error(c, "nobody reads this");
}

static void never(struct rpcnet_call *c, const void *params, size_t len) {
  (void)params, (void)len;
  if (rpcnet_call_left_ns(c) > 200000000)
    rpcnet_call_error(c, "the deadline is not that of rpc.methods");
  else
    rpcnet_call_on_cancel(c, on_cancel);
}

static void cancelled(struct rpcnet_call *c, const void *params, size_t len) {
  (void)params, (void)len;
  rpcnet_call_replyf(c, "%d", cancels);
}

static void slow(struct rpcnet_call *c, const void *params, size_t len) {
  struct timespec from, now;
  timespec_get(&from, TIME_UTC);
  do
    timespec_get(&now, TIME_UTC);
  while ((now.tv_sec - from.tv_sec) * 1000000000 + now.tv_nsec - from.tv_nsec < 300000000);
  rpcnet_call_reply(c, params, len);
}

/* ---- lines: answers each item, a number, with that many lines and a failed item ---- */

static void lines_open(struct rpcnet_call *c) {
  unsigned long *sent = rpcnet_call_alloc(c, sizeof(*sent));
  if (sent == NULL) {
    rpcnet_call_error(c, "no memory");
    return;
  }
  *sent = 0;
  rpcnet_call_set_state(c, sent);
}

static int lines_item(struct rpcnet_call *c, const void *data, size_t len) {
  unsigned long *sent = rpcnet_call_state(c);
  char line[LINE_BYTES + 1];
  for (const unsigned long count = number(data, len); *sent < count; ++*sent) {
    snprintf(line, sizeof(line), "%*lu", LINE_BYTES, *sent);
    const int status = rpcnet_call_send(c, line, LINE_BYTES);
    if (status != RPCNET_OK)
      return status;
  }
  const int status = rpcnet_call_send_error(c);
  if (status == RPCNET_OK)
    *sent = 0;
  return status;
}

static int setup(struct rpcnet_app *app) {
  const struct rpcnet_stream_events lines = { RPCNET_SIZE(lines), .open = lines_open,
                                              .item = lines_item, .end = rpcnet_call_end,
                                              .cancel = on_cancel };
  rpcnet_app_idempotent(app, "mirror", mirror);
  rpcnet_app_unary(app, "refuse", fail);
  rpcnet_app_unary(app, "wide", wide);
  rpcnet_app_unary(app, "large", large);
  rpcnet_app_unary(app, "wrong_end", wrong_end);
  rpcnet_app_unary(app, "never", never);
  rpcnet_app_unary(app, "slow", slow);
  rpcnet_app_stream(app, "lines", &lines);
  return rpcnet_app_unary(app, "cancelled", cancelled);
}

RPCNET_SERVICE("trial", setup);
