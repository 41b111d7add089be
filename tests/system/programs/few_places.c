/* tests/system/programs/few_places.c: a service whose methods have two places each, for
 * abuse/waiting.py. */
#include <rpcnet/app.h>

static void job(struct rpcnet_call *c, const void *params, size_t len) {
  (void)params;
  rpcnet_call_replyf(c, "%zu", len);
}

static int take_piece(struct rpcnet_call *c, const void *data, size_t len) {
  (void)c, (void)data, (void)len;
  return RPCNET_OK;
}

static void send_pieces(struct rpcnet_call *c) {
  static const char piece[1000];
  while (rpcnet_call_send(c, piece, sizeof(piece)) == RPCNET_OK) {
  }
}

int main(void) {
  const struct rpcnet_stream_events upload = { RPCNET_SIZE(upload), .item = take_piece,
                                               .end = rpcnet_call_end };
  const struct rpcnet_stream_events download = { RPCNET_SIZE(download), .open = send_pieces,
                                                 .writable = send_pieces };
  struct rpcnet_app *app = rpcnet_app_open(NULL, NULL);
  rpcnet_app_concurrency(app, "upload", 2, NULL);
  rpcnet_app_concurrency(app, "download", 2, NULL);
  rpcnet_app_concurrency(app, "job", 2, NULL);
  rpcnet_app_stream(app, "upload", &upload);
  rpcnet_app_stream(app, "download", &download);
  rpcnet_app_unary(app, "job", job);
  return rpcnet_app_run(app);
}
