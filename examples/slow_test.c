/* Tests a handler that blocks: it has to stop when its caller gives up, or its time runs out. */
#include <assert.h>
#include <rpcnet/testing.h>
#include <unistd.h>

static void search(struct rpcnet_call *c, const void *params, size_t len) {
  (void)params, (void)len;
  while (!rpcnet_call_is_cancelled(c))
    usleep(1000); /* one step of an endless search */
  rpcnet_call_error(c, "stopped");
}

static int setup(struct rpcnet_app *app) { return rpcnet_app_unary(app, "search", search); }

static void note(void *status, const struct rpcnet_answer *a) { *(int *)status = a->status; }

int main(void) {
  struct rpcnet_test *t = rpcnet_test_open(setup, NULL);
  struct rpcnet_client *cl = rpcnet_test_client(t);
  int status = -1;

  rpcnet_client_cancel(cl, rpcnet_client_start(cl, "search", "", 0, 0, note, &status));
  assert(status == RPCNET_ANSWER_CANCELLED);

  rpcnet_client_start(cl, "search", "", 0, 20000 /* ms */, note, &status);
  rpcnet_test_advance(t, 20000); /* takes no time */
  assert(status == RPCNET_ANSWER_TIMEOUT);

  return rpcnet_test_close(t); /* 1 if the handler has not stopped */
}
