/* include/rpcnet/app.h: serve methods of your own through the rpcnet node of this machine.
 *
 *   #include <rpcnet/app.h>
 *
 *   static void greet(struct rpcnet_call *c, const void *name, size_t len) {
 *     rpcnet_call_replyf(c, "Hello, %.*s!", (int)len, (const char *)name);
 *   }
 *
 *   int main(void) {
 *     struct rpcnet_app *app = rpcnet_app_open(NULL, NULL);
 *     rpcnet_app_unary(app, "greet", greet);
 *     return rpcnet_app_run(app);
 *   }
 *
 *   cc hello.c $(pkg-config --cflags --libs rpcnet-app)
 *
 * The node receives the calls from the network and passes them on through shared memory. service.h
 * says what a handler may do with a call.
 *
 * Errors: the program above needs no `if`. An application remembers its first error: the node was
 * not there, or refused a method. All later functions then do nothing, and rpcnet_app_run prints
 * that error and returns 1. Once the application runs, an error only makes one function fail.
 *
 * Threads: an application belongs to the thread that opened it. Handlers may add and remove methods
 * in each thread that the library started. All other threads may only stop or drain it. The
 * library starts no thread unless `threads` in the options is 2 or more.
 *
 * Node restarts: the calls in progress are cancelled, and the library attaches again by itself. It
 * tries after 10 ms first, and then less and less often, down to once a second.
 *
 * Fork: a child process cannot use the application of its parent. It may open its own. */
#pragma once
#include <stddef.h>
#include <stdint.h>

#include <rpcnet/service.h>

#ifdef __cplusplus
extern "C" {
#endif
#ifdef __GNUC__
#pragma GCC visibility push(default)
#endif

struct rpcnet_app;

/* A field that is 0 or NULL has its default. */
struct rpcnet_app_options {
  uint32_t size; /* write RPCNET_SIZE(object) as the first initialiser */

  /* Threads in which rpcnet_app_run runs handlers, 1 to 256. The thread that calls it is one of
   * them. Use more for handlers that block. Default: 1 */
  uint32_t threads;

  /* The most unfinished calls of each thread, of all its methods together. 1 suits handlers that
   * block: other calls then go to other threads, or wait outside the process. See also
   * rpcnet_app_concurrency. Default: only the node's apps.open_calls limits them */
  uint32_t calls;

  /* Microseconds that an idle thread looks for new calls before it sleeps, 1 to 1,000,000. More
   * makes answers faster and uses more CPU. Default: 20, but left out more and more often while no
   * call comes in that time, as on a core that the node needs */
  uint32_t spin_us;

  /* Milliseconds that rpcnet_app_open waits for a node that does not run yet. Default:
   * $RPCNET_APP_WAIT_MS, or else 0 */
  uint32_t wait_ms;

  /* Milliseconds that rpcnet_app_run waits at its end for calls in progress. Set it above the
   * time of your longest job. By default, a node that stops waits that long too. Default: 8,000 */
  uint32_t drain_ms;

  /* How `rpcnetctl apps` shows this application. Default: the name of the program */
  const char *name;

  /* The pointer that rpcnet_call_user returns. */
  void *user;
};

/* The events of a streaming call. Each function may be NULL. */
struct rpcnet_stream_events {
  uint32_t size; /* write RPCNET_SIZE(object) as the first initialiser */
  uint32_t zero; /* reserved: leave it 0 */

  /* A new call: always the first event. */
  void (*open)(struct rpcnet_call *c);

  /* The caller sent an item, which may be empty. Return RPCNET_OK to take it. Return RPCNET_AGAIN
   * to refuse it for now: flow control holds the caller back. The library delivers the item again
   * after the event `writable` or after rpcnet_call_resume. You may finish the call here: then no
   * event follows. */
  int (*item)(struct rpcnet_call *c, const void *data, size_t len);

  /* The caller sends no more items. It still reads yours. */
  void (*end)(struct rpcnet_call *c);

  /* rpcnet_call_send returned RPCNET_AGAIN before, and may succeed now. */
  void (*writable)(struct rpcnet_call *c);

  /* The call was cancelled. No other event follows. Finish the call now or later. If this is NULL
   * the library finishes it, so set a function if other threads use the call. */
  void (*cancel)(struct rpcnet_call *c);
};

/* Attaches to a node. socket is the path of the node's socket; NULL means the first of these:
 *   1. $RPCNET_APP_SOCKET, if it is set
 *   2. this user's `rpcnetd --dev` whose port is $RPCNET_DEV, if that is set
 *   3. /run/rpcnet/app.sock, if this user may use it
 *   4. this user's `rpcnetd --dev` that is no director: on port 8080, or else on the lowest port
 * options may be NULL. Both are copied. Waits up to 5 s for the node's answer. After an error the
 * application only remembers the error; see above. */
struct rpcnet_app *rpcnet_app_open(const char *socket, const struct rpcnet_app_options *options);

/* Declares that this process runs at most `places` calls of some methods at once, 1 to 1,000,000.
 * Further calls wait outside the process, where another worker can still get them. A call holds its
 * place until you finish it, even if it is cancelled. Declare this before you add the methods.
 *
 *   rpcnet_app_concurrency(app, "render", 2, NULL);
 *   rpcnet_app_concurrency(app, "Model.*", 1, "gpu");
 *   rpcnet_app_concurrency(app, "train", 1, "gpu");
 *
 * methods is a name, or the beginning of names followed by `*`. If several declarations fit a
 * method, the most exact one holds. All methods of a group share its places, over all threads and
 * applications of the process. If group is NULL, `methods` is its name. Both are copied.
 * Returns RPCNET_OK, or RPCNET_ERROR if the group has another number of places, or if one of the
 * methods is served already. */
int rpcnet_app_concurrency(struct rpcnet_app *app, const char *methods, uint32_t places,
                           const char *group);

/* For a handler that runs calls in batches. Makes this call hold `slots` slots of its method's
 * concurrency until it is finished, as far as they are free. A batch that begins with fewer calls
 * than it has room for can so keep further calls waiting in the node. There they survive a crash,
 * go to other processes, and are shed under overload. This does nothing on a node that lacks it.
 * Returns RPCNET_OK, or RPCNET_CLOSED if the call is finished. */
int rpcnet_call_occupy(struct rpcnet_call *c, uint32_t slots);

/* Gives the node a copy of a method's description, before you add the method. The node then answers
 * rpcnet.describe even while all threads are in handlers. The code of rpcnet-gen calls this. Serve
 * SERVICE.rpcnet.describe too: it answers for older nodes, and beyond 1,024 descriptions or 4 MiB.
 * Returns RPCNET_OK or RPCNET_ERROR. */
int rpcnet_app_describe(struct rpcnet_app *app, const char *method, const char *text, size_t len);

/* Serves a unary method. The name has 1 to 1,023 bytes and is copied. One application serves at
 * most 256 methods. You can add and remove them at any time, in handlers too. Returns RPCNET_OK, or
 * RPCNET_ERROR if the node refuses the method. */
int rpcnet_app_unary(struct rpcnet_app *app, const char *name, rpcnet_handler *handler);

/* The same, for a method whose calls may be handled more than once. If this process dies, another
 * process that serves the method gets these calls. Calls of rpcnet_app_unary get an error. */
int rpcnet_app_idempotent(struct rpcnet_app *app, const char *name, rpcnet_handler *handler);

/* Serves a streaming method. Its name has at least 3 bytes. events is copied. Otherwise the same as
 * rpcnet_app_unary. */
int rpcnet_app_stream(struct rpcnet_app *app, const char *name,
                      const struct rpcnet_stream_events *events);

/* Stops serving a method. Its calls in progress go on. Returns RPCNET_OK, or RPCNET_ERROR if the
 * application does not serve it. */
int rpcnet_app_remove(struct rpcnet_app *app, const char *name);

/* Takes no new calls of a method while `paused` is not 0. Its calls in progress go on. New calls go
 * to other services or workers, or wait for the node's apps.grace, as during a restart. A node that
 * lacks this treats the method as removed meanwhile. Returns RPCNET_OK, or RPCNET_ERROR if the
 * application has no such method, or if the node refuses to take it again. */
int rpcnet_app_pause(struct rpcnet_app *app, const char *name, int paused);

/* Runs handlers until SIGTERM, SIGINT or rpcnet_app_stop. Then it waits until the calls in
 * progress are finished, and closes the application. Returns the exit status for main: 0,
 * or 1 after an error or if calls were left without an answer. Prints errors on stderr; no other
 * function prints anything.
 * It handles both signals itself, unless they are ignored. The same signal a second time ends the
 * process. */
int rpcnet_app_run(struct rpcnet_app *app);

/* For programs with an event loop of their own, instead of rpcnet_app_run. Watch the descriptor
 * with poll or epoll, and call rpcnet_app_process when it is readable. The descriptor belongs to
 * the library and stays the same. Returns -1 after an error. */
int rpcnet_app_fd(struct rpcnet_app *app);

/* Runs handlers for the messages that have arrived from the node: at most max, or all if max is 0.
 * A long item takes several messages. Does not wait for messages. Returns their number;
 * RPCNET_CLOSED after rpcnet_app_stop, when all calls are finished; RPCNET_ERROR. It uses one
 * thread: to use more, open an application in each. */
int rpcnet_app_process(struct rpcnet_app *app, uint32_t max);

/* Takes no new calls, and makes rpcnet_app_run return when those in progress are finished. The
 * node hears of it at once, even while handlers block. Calls that no handler has seen go back to
 * the node, unless it cannot pass them on. You may use it in any thread and in signal handlers. */
void rpcnet_app_stop(struct rpcnet_app *app);

/* As rpcnet_app_stop, but still takes the calls that no other application serves, if they cannot
 * prolong the wait: their deadline is no later than that of a call in progress. rpcnet_app_run does
 * this at a signal. Of the two functions, only the first that you use has an effect. */
void rpcnet_app_drain(struct rpcnet_app *app);

/* Ends the application at once and cancels its calls. Threads that still have such a call finish it
 * as usual. Not for use in handlers. app may be NULL. */
void rpcnet_app_close(struct rpcnet_app *app);

/* Returns what went wrong, as text for people: the error that the application remembers, or else
 * the last failure. "" if all is well. The text is valid until the next function call with app. */
const char *rpcnet_app_error(const struct rpcnet_app *app);

#ifdef __GNUC__
#pragma GCC visibility pop
#endif
#ifdef __cplusplus
}
#endif
