/* Tests greeting_server.c without a node. Each call goes through the codec, in both directions. */
#include <assert.h>
#include <rpcnet/testing.h>

#include "greeting/client.h"

int main(void) {
  struct rpcnet_test *t = rpcnet_test_open(rpcnet_plugin.setup, NULL);
  struct rpcnet_client *cl = rpcnet_test_client(t);

  struct greeting_greet_request request = { .name = rpcnet_text("Ada") };
  struct greeting_greet_answer *a = greeting_greet(cl, &request, 0);
  assert(a->status == RPCNET_ANSWER_OK && rpcnet_str_is(a->value.message, "Hello, Ada!"));
  free(a);

  request.name = rpcnet_text("");
  a = greeting_greet(cl, &request, 0);
  assert(a->status == RPCNET_ANSWER_ERROR && a->error_tag == GREETING_ERROR_EMPTY_NAME);
  free(a);

  return rpcnet_test_close(t); /* 1 if a handler has left a call unfinished */
}
