/* tests/system/programs/dev_sessions.c: calls a server under the name localhost, and prints the
 * answer. It keeps its TLS sessions in the working directory. usage: dev_sessions SERVER */
#include <stdio.h>

#include <rpcnet/client.h>

int main(int argc, char **argv) {
  const struct rpcnet_client_options o = { RPCNET_SIZE(o), .server_name = "localhost",
                                           .sessions = "sessions" };
  struct rpcnet_client *cl = rpcnet_client_open(argv[argc - 1], &o);
  struct rpcnet_answer *a = rpcnet_client_call(cl, "reverse", "hello", 5, 0);
  fwrite(a->data, 1, a->len, stdout);
  rpcnet_answer_free(a);
  rpcnet_client_close(cl);
}
