/* Serves greeting.rpc.rs, as an application or as a plugin: "A typed service" in services.md. */
#include "greeting/server.h"

static void greet(struct rpcnet_call *c, const struct greeting_greet_request *request) {
  if (request->name.len == 0) {
    greeting_greet_fail(c, &(struct greeting_error){ .tag = GREETING_ERROR_EMPTY_NAME });
    return;
  }
  const struct rpcnet_str message = rpcnet_call_strf(c, "Hello, %.*s!", RPCNET_STR(request->name));
  greeting_greet_reply(c, &(struct greeting_greet_response){ .message = message });
}

static int setup(struct rpcnet_app *app) {
  return greeting_serve(app, &(struct greeting_service){ .greet = greet });
}

RPCNET_SERVICE("greeting", setup);
