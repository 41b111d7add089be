/* include/rpcnet/testing.h: test the handlers of a service without a node and without a network.
 *
 *   #include <assert.h>
 *   #include <rpcnet/testing.h>
 *
 *   static void greet(struct rpcnet_call *c, const void *name, size_t len) {
 *     rpcnet_call_replyf(c, "Hello, %.*s!", (int)len, (const char *)name);
 *   }
 *
 *   static int setup(struct rpcnet_app *app) { return rpcnet_app_unary(app, "greet", greet); }
 *
 *   int main(void) {
 *     struct rpcnet_test *t = rpcnet_test_open(setup, NULL);
 *     struct rpcnet_answer *a = rpcnet_client_call(rpcnet_test_client(t), "greet", "Ada", 3, 0);
 *     assert(a->status == RPCNET_ANSWER_OK && a->len == 11);
 *     rpcnet_answer_free(a);
 *     return rpcnet_test_close(t);
 *   }
 *
 *   cc test.c $(pkg-config --cflags --libs rpcnet-testing)
 *
 * Link with rpcnet-testing instead of rpcnet-app and rpcnet. It has the real code of app.h and
 * service.h, and a stand-in for the node. Its functions of client.h reach that stand-in. So a test
 * calls, streams and cancels as any client does, also with the code of rpcnet-gen. The library has
 * no functions of cluster.h, and never asks the option `admit`.
 *
 * Threads: setup and all handlers of a test run on one thread of the library. So a handler may
 * block while the test cancels its call, and any thread may finish a call later. Assert in the
 * test, not in a handler. The functions `done` and `ready` of a client run within the functions of
 * client.h that wait, cancel or process, and within those of this header.
 *
 * Other services: rpcnet_client_open reaches the test whose option `server` is the same text. So a
 * second test can stand in for a service that your handlers call. Of a client's options, only
 * `thread` has an effect.
 *
 * What differs from a node: there are no built-in methods and no access rules. Each direction of a
 * stream holds 64 KiB, so backpressure begins early. A call reaches its handler even if it is
 * cancelled first, unless it waits for a place of rpcnet_app_concurrency. rpcnet_app_stop gives no
 * call back, no call is retried, and a paused method is unknown. Beyond 4,096 unfinished calls, the
 * answer is RPCNET_ANSWER_LIMIT. Without memory, the process aborts. */
#pragma once
#include <stdint.h>

#include <rpcnet/client.h>
#include <rpcnet/plugin.h>

#ifdef __cplusplus
extern "C" {
#endif
#ifdef __GNUC__
#pragma GCC visibility push(default)
#endif

struct rpcnet_test;

/* With the flags of rpcnet-testing, RPCNET_SERVICE defines this instead of main. Compile the
 * service's unchanged source into the test, and open the test with rpcnet_plugin.setup. */
extern const struct rpcnet_plugin rpcnet_plugin;

/* A field that is 0 or NULL has its default. */
struct rpcnet_test_options {
  uint32_t size; /* write RPCNET_SIZE(object) as the first initialiser */

  /* Stands for the node's rpc.request_timeout: the time of a unary call. Default: 35,000 */
  uint32_t timeout_ms;

  /* Longest parameters, result or item. Default: 67,108,864 */
  uint32_t max_bytes;

  /* Milliseconds that rpcnet_test_close waits for unfinished calls. Default: 8,000 */
  uint32_t drain_ms;

  /* The server that this test stands in for, as rpcnet_client_open gets it. Default: none */
  const char *server;

  /* The pointer that rpcnet_call_user returns. */
  void *user;

  /* What rpcnet_call_caller_address returns. Default: "127.0.0.1:49152" */
  const char *caller_address;

  /* The names of the caller's certificate, such as "spiffe://example.org/billing", and NULL behind
   * the last one. They may take 328 bytes, each with its NUL. Default: no certificate */
  const char *const *caller_names;

  /* Has no effect: a service may always use the name of an example, such as "echo". */
  uint64_t no_examples;
};

/* Makes an application, and calls setup, which adds the methods and returns RPCNET_OK. options may
 * be NULL, and are copied. Never returns NULL. After an error, each call is answered with
 * RPCNET_ANSWER_MISUSE and the reason. */
struct rpcnet_test *rpcnet_test_open(int (*setup)(struct rpcnet_app *app),
                                     const struct rpcnet_test_options *options);

/* Returns the client whose calls reach the handlers. rpcnet_test_close closes it. */
struct rpcnet_client *rpcnet_test_client(struct rpcnet_test *t);

/* Lets time pass without waiting. That counts for rpcnet_call_left_ns, for the option timeout_ms,
 * and for the timeouts of clients. Calls whose time is over are answered and cancelled. All tests
 * of a process share this clock, which also runs by itself. The system's clocks do not change. */
void rpcnet_test_advance(struct rpcnet_test *t, uint32_t ms);

/* Waits until the handlers have finished all calls, also the cancelled ones, for wait_ms at most.
 * Returns the number of calls that are not finished. */
uint32_t rpcnet_test_wait(struct rpcnet_test *t, uint32_t wait_ms);

/* Cancels all calls, waits until they are finished, and frees the test. Returns the exit status for
 * main: 0; or 1 if the test could not be opened, a call was never finished, a handler does not
 * return, or any call of this process was used after its end while the test was open. Prints the
 * reason on stderr. Streams may be closed before or after this. */
int rpcnet_test_close(struct rpcnet_test *t);

#ifdef __GNUC__
#pragma GCC visibility pop
#endif
#ifdef __cplusplus
}
#endif
