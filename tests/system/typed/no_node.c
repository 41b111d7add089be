/* tests/system/typed/no_node.c: serves server.c as the server "zoo" while client.c runs. */
#include <rpcnet/testing.h>

#include <stdlib.h>

static struct rpcnet_test *test;

__attribute__((constructor)) static void open_test(void) {
  const struct rpcnet_test_options o = { RPCNET_SIZE(o), .server = "zoo" };
  test = rpcnet_test_open(rpcnet_plugin.setup, &o);
}

__attribute__((destructor)) static void close_test(void) {
  if (rpcnet_test_close(test) != 0)
    abort();
}
