/* bench/echo_app.c: an application whose method app.echo does what the built-in echo does.
 * bench/run calls both in turn. */
#include <rpcnet/app.h>

static void echo(struct rpcnet_call *c, const void *params, size_t len) {
  rpcnet_call_reply(c, params, len);
}

int main(void) {
  struct rpcnet_app *app = rpcnet_app_open(NULL, NULL);
  rpcnet_app_unary(app, "app.echo", echo);
  return rpcnet_app_run(app);
}
