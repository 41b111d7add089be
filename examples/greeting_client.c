/* Calls greeting.rpc.rs. usage: client SERVER [NAME] */
#include "greeting/client.h"

int main(int argc, char **argv) {
  struct rpcnet_client *cl = rpcnet_client_open(argc > 1 ? argv[1] : NULL, NULL);
  const struct greeting_greet_request request = { .name = rpcnet_text(argc > 2 ? argv[2] : "") };
  struct greeting_greet_answer *a = greeting_greet(cl, &request, 5000 /* ms */);
  const bool good = a != NULL && a->status == RPCNET_ANSWER_OK;
  if (good)
    printf("%.*s\n", RPCNET_STR(a->value.message));
  else
    fprintf(stderr, "%s\n", a != NULL ? a->error : "no memory");
  free(a);
  rpcnet_client_close(cl);
  return good ? 0 : 1;
}
