/* tests/system/programs/many_callers.c: many clients of librpcnet in one event loop, for
 * fast_share.py. They take turns in making a small call with a deadline, until the program is
 * killed. Only a few calls are open at a time, or the loop would read its answers so late that they
 * seemed lost. A call that fails ends the program.
 *
 *   many-callers SERVER COUNT CERT KEY METHOD...     CERT and KEY may be empty */
#include <err.h>
#include <stdlib.h>
#include <sys/epoll.h>

#include <rpcnet/client.h>

#define DEADLINE_MS 120000U
#define OPEN_MOST   32U
#define CLIENTS_MAX 10000U
#define EVENTS      64
#define METHODS_AT  5

static size_t open_calls;

static void on_answer(void *user, const struct rpcnet_answer *a) {
  (void)user;
  if (a->status != RPCNET_ANSWER_OK)
    errx(1, "a call has failed: %.*s", (int)a->len, (const char *)a->data);
  open_calls--;
}

static struct rpcnet_client *open_client(char **argv, int loop) {
  const struct rpcnet_client_options options = { RPCNET_SIZE(options), .server_name = "localhost",
                                                 .cert = argv[3][0] != '\0' ? argv[3] : NULL,
                                                 .key = argv[4][0] != '\0' ? argv[4] : NULL };
  struct rpcnet_client *client = rpcnet_client_open(argv[1], &options);
  struct epoll_event readable = { .events = EPOLLIN, .data.ptr = client };
  if (epoll_ctl(loop, EPOLL_CTL_ADD, rpcnet_client_fd(client), &readable) != 0)
    err(1, "a client cannot be watched");
  return client;
}

int main(int argc, char **argv) {
  static struct rpcnet_client *clients[CLIENTS_MAX];
  static const char params[32];
  const size_t count = argc > METHODS_AT ? strtoul(argv[2], NULL, 10) : 0;
  if (count == 0 || count > CLIENTS_MAX)
    errx(2, "usage: many-callers SERVER COUNT CERT KEY METHOD...");
  const int loop = epoll_create1(0);
  for (size_t calls = 0;;) {
    struct epoll_event events[EVENTS];
    for (; open_calls < OPEN_MOST; open_calls++, calls++) {
      const size_t method = (calls + calls / count) % (size_t)(argc - METHODS_AT);
      if (calls < count)
        clients[calls] = open_client(argv, loop);
      (void)rpcnet_client_start(clients[calls % count], argv[METHODS_AT + method], params,
                                sizeof(params), DEADLINE_MS, on_answer, NULL);
    }
    const int ready = epoll_wait(loop, events, EVENTS, -1);
    for (int i = 0; i < ready; i++)
      (void)rpcnet_client_process(events[i].data.ptr);
  }
}
