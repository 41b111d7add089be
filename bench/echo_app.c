/* bench/echo_app.c: the application of bench/run.
 *
 *   echo-app [DELAY_US]
 *
 * app.echo does what the built-in echo does, after it has blocked for DELAY_US. The stream app.sink
 * answers each item with one of 1 byte, and app.source with one of ITEM_BYTES. */
#include <rpcnet/app.h>

#include <stdlib.h>
#include <unistd.h>

#define ITEM_BYTES 16384 /* as in bench/system/links.py */

static useconds_t delay_us;

static void echo(struct rpcnet_call *c, const void *params, size_t len) {
  if (delay_us != 0)
    usleep(delay_us);
  rpcnet_call_reply(c, params, len);
}

static int answer_item(struct rpcnet_call *c, size_t bytes) {
  static const char zeros[ITEM_BYTES];
  return rpcnet_call_send(c, zeros, bytes) == RPCNET_AGAIN ? RPCNET_AGAIN : RPCNET_OK;
}

static int sink(struct rpcnet_call *c, const void *data, size_t len) {
  (void)data, (void)len;
  return answer_item(c, 1);
}

static int source(struct rpcnet_call *c, const void *data, size_t len) {
  (void)data, (void)len;
  return answer_item(c, ITEM_BYTES);
}

int main(int argc, char **argv) {
  struct rpcnet_stream_events events = { RPCNET_SIZE(events), .item = sink,
                                         .end = rpcnet_call_end };
  struct rpcnet_app *app = rpcnet_app_open(NULL, NULL);
  delay_us = argc > 1 ? (useconds_t)strtoul(argv[1], NULL, 10) : 0;
  rpcnet_app_stream(app, "app.sink", &events);
  events.item = source;
  rpcnet_app_stream(app, "app.source", &events);
  rpcnet_app_unary(app, "app.echo", echo); /* last: bench/run waits for this one */
  return rpcnet_app_run(app);
}
