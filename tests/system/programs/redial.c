/* tests/system/programs/redial.c: a user of librpcnet that has to connect for each call. Either it
 * opens a client for each call, as short-lived programs do, or it pauses between calls. Prints the
 * milliseconds until each answer. $RPCNET_CA names the server's certificate. */
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <rpcnet/client.h>

#include "sys/clock.h"

/* False: the call has failed. */
static bool timed_call(struct rpcnet_client *cl, const char *method) {
  static const char params[8];
  const uint64_t begin_ns = rn_sys_now_ns();
  struct rpcnet_answer *a = rpcnet_client_call(cl, method, params, sizeof(params), 10000);
  const bool good = a->status == RPCNET_ANSWER_OK;
  if (good)
    printf("%.2f\n", (double)(rn_sys_now_ns() - begin_ns) / 1e6);
  else
    fprintf(stderr, "redial: %.*s\n", (int)a->len, (const char *)a->data);
  rpcnet_answer_free(a);
  return good;
}

int main(int argc, char **argv) {
  if (argc != 6 && argc != 7) {
    fputs("usage: redial ADDRESS:PORT SESSIONS CALLS METHOD early|late [PAUSE_S]\n"
          "example: redial 10.77.0.2:8080 /tmp/sessions 10 echo early\n",
          stderr);
    return 2;
  }
  const struct rpcnet_client_options o = { RPCNET_SIZE(o), .server_name = "localhost",
                                           .sessions = argv[2] };
  struct rpcnet_client *cl = NULL;
  bool good = true;
  for (int calls = atoi(argv[3]); good && calls > 0; calls--) {
    if (cl != NULL && argc == 7) {
      sleep((unsigned)atoi(argv[6]));
    } else {
      rpcnet_client_close(cl);
      cl = rpcnet_client_open(argv[1], &o);
      if (strcmp(argv[5], "early") == 0)
        (void)rpcnet_client_early(cl, argv[4]);
    }
    good = timed_call(cl, argv[4]);
  }
  rpcnet_client_close(cl);
  return good ? 0 : 1;
}
