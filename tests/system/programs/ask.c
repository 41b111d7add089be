/* tests/system/programs/ask.c: makes one unary call and prints the result as a line of JSON: {"ok":
 * HEX, "ms": N} or {"error": TEXT, "ms": N}. For the method "sleep", the last argument is a number
 * of milliseconds. */
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <rpcnet/client.h>

#include "sys/clock.h"
#include "wire/rpc.h"

#define PATIENCE_MS 60000u

int main(int argc, char **argv) {
  const struct rpcnet_client_options o = { RPCNET_SIZE(o), .unverified = 1 };
  if (argc != 4) {
    fputs("usage: ask ADDRESS:PORT METHOD TEXT    example: ask 10.77.0.2:8080 echo hello\n",
          stderr);
    return 2;
  }
  const char *params = argv[3];
  size_t bytes = strlen(params);
  uint8_t ms[8];
  if (strcmp(argv[2], "sleep") == 0) {
    rn_wire_put_u64(ms, strtoull(argv[3], NULL, 10));
    params = (const char *)ms;
    bytes = sizeof(ms);
  }
  const uint64_t begin_ns = rn_sys_now_ns();
  struct rpcnet_client *cl = rpcnet_client_open(argv[1], &o);
  struct rpcnet_answer *a = rpcnet_client_call(cl, argv[2], params, bytes, PATIENCE_MS);
  const bool good = a->status == RPCNET_ANSWER_OK;
  printf("{\"%s\": \"", good ? "ok" : "error");
  for (size_t i = 0; i < a->len; i++)
    printf(good ? "%02x" : "%c", ((const uint8_t *)a->data)[i]);
  printf("\", \"ms\": %.1f}\n", (double)(rn_sys_now_ns() - begin_ns) / 1e6);
  rpcnet_answer_free(a);
  rpcnet_client_close(cl);
  return good ? 0 : 1;
}
