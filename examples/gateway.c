/* A handler that calls another service: "Calls from a handler" in clients.md.
 * usage: gateway SERVER. It serves `welcome` by calling `greet` at that server. */
#include <rpcnet/app.h>
#include <rpcnet/client.h>

static void welcome(struct rpcnet_call *c, const void *name, size_t len) {
  struct rpcnet_call_options o = { RPCNET_SIZE(o), .parent = rpcnet_call_parent(c) };
  o.metadata = rpcnet_call_all_metadata(c, &o.metadata_count);
  struct rpcnet_answer *a = rpcnet_client_call_with(rpcnet_call_user(c), "greet", name, len, &o);
  if (a->code == RPCNET_CODE_OK)
    rpcnet_call_replyf(c, "%.*s Welcome!", (int)a->len, (const char *)a->data);
  else
    rpcnet_call_failf(c, (enum rpcnet_code)a->code, "greet: %.*s", (int)a->len,
                      (const char *)a->data);
  rpcnet_answer_free(a);
}

int main(int argc, char **argv) {
  struct rpcnet_client *cl = rpcnet_client_open(argc > 1 ? argv[1] : NULL, NULL);
  /* The handler blocks, so each thread takes one call at a time. */
  const struct rpcnet_app_options o = { RPCNET_SIZE(o), .threads = 4, .calls = 1, .user = cl };
  struct rpcnet_app *app = rpcnet_app_open(NULL, &o);
  rpcnet_app_unary(app, "welcome", welcome);
  const int status = rpcnet_app_run(app);
  rpcnet_client_close(cl);
  return status;
}
