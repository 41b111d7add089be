/* tests/system/programs/many_callers.c: many clients of librpcnet in one event loop, for
 * fast_share.py. Once all are connected, each makes one small call after another, with a deadline,
 * until the program is killed. They take the methods in turn. A call that fails ends the program.
 *
 *   many-callers SERVER COUNT CERT KEY METHOD...     CERT and KEY may be empty */
#include <err.h>
#include <stdlib.h>
#include <sys/epoll.h>

#include <rpcnet/client.h>

#define DEADLINE_MS 120000U
#define DIALS       16U /* at a time */
#define EVENTS      64
#define METHODS_AT  5

struct caller {
  struct rpcnet_client *client;
  size_t calls;
};

static char **methods;
static size_t method_count, connected;

static void call(struct caller *c);

static void on_answer(void *user, const struct rpcnet_answer *a) {
  struct caller *c = user;
  if (a->status != RPCNET_ANSWER_OK)
    errx(1, "a call has failed: %.*s", (int)a->len, (const char *)a->data);
  if (c->calls++ > 0)
    call(c);
  else
    connected++;
}

static void call(struct caller *c) {
  static const char params[32];
  (void)rpcnet_client_start(c->client, methods[c->calls % method_count], params, sizeof(params),
                            DEADLINE_MS, on_answer, c);
}

static void dial(struct caller *c, char **argv, int loop) {
  const struct rpcnet_client_options options = { RPCNET_SIZE(options), .server_name = "localhost",
                                                 .cert = argv[3][0] != '\0' ? argv[3] : NULL,
                                                 .key = argv[4][0] != '\0' ? argv[4] : NULL };
  struct epoll_event readable = { .events = EPOLLIN, .data.ptr = c };
  c->client = rpcnet_client_open(argv[1], &options);
  if (epoll_ctl(loop, EPOLL_CTL_ADD, rpcnet_client_fd(c->client), &readable) != 0)
    err(1, "a client cannot be watched");
  call(c);
}

int main(int argc, char **argv) {
  if (argc <= METHODS_AT)
    errx(2, "usage: many-callers SERVER COUNT CERT KEY METHOD...");
  const size_t count = strtoul(argv[2], NULL, 10);
  struct caller *callers = calloc(count, sizeof(*callers));
  const int loop = epoll_create1(0);
  if (callers == NULL || loop < 0)
    err(1, "there is no event loop");
  methods = argv + METHODS_AT;
  method_count = (size_t)(argc - METHODS_AT);
  for (size_t dialled = 0, started = 0;;) {
    struct epoll_event events[EVENTS];
    for (; dialled < count && dialled < connected + DIALS; dialled++)
      dial(&callers[dialled], argv, loop);
    for (; connected == count && started < count; started++)
      call(&callers[started]);
    const int ready = epoll_wait(loop, events, EVENTS, -1);
    for (int i = 0; i < ready; i++)
      (void)rpcnet_client_process(((struct caller *)events[i].data.ptr)->client);
  }
}
