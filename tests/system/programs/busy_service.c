/* tests/system/programs/busy_service.c: a service whose handlers block, and its callers, for
 * service_places.py.
 *
 *   busy-service serve THREADS PLACES     PLACES 0: it declares none
 *   busy-service answers SERVER COUNT     COUNT calls at once, each for an answer of 10 MB
 *   busy-service items SERVER COUNT       the same with streams of one item
 *   busy-service streams SERVER COUNT     opens COUNT streams, and makes a call beside them */
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <rpcnet/app.h>
#include <rpcnet/client.h>

#define LONG_BYTES  10000000u
#define PATIENCE_MS 300000u
#define CLIENTS     20u
#define COUNT_MAX   10000u

static char long_answer[LONG_BYTES];

/* ---- the service ---- */

/* Prints a line, and blocks until the file exists that the parameters name. */
static void job(struct rpcnet_call *c, const void *params, size_t len) {
  char path[256];
  snprintf(path, sizeof(path), "%.*s", (int)len, (const char *)params);
  dprintf(STDOUT_FILENO, "begun\n");
  while (access(path, F_OK) != 0)
    usleep(10000);
  rpcnet_call_replyf(c, "done by %d", getpid());
}

/* 100 bytes make it a long one. */
static void nap(struct rpcnet_call *c, const void *params, size_t len) {
  usleep(len == 100 ? 75000 + (useconds_t)(random() % 50000) : 5000);
  rpcnet_call_reply(c, params, len);
}

static void answer(struct rpcnet_call *c, const void *params, size_t len) {
  (void)params, (void)len;
  rpcnet_call_reply(c, long_answer, LONG_BYTES);
}

static void item(struct rpcnet_call *c) {
  (void)rpcnet_call_send(c, long_answer, LONG_BYTES);
  rpcnet_call_end(c);
}

static void subscribe(struct rpcnet_call *c) { (void)rpcnet_call_send(c, long_answer, 1); }

static int serve(uint32_t threads, uint32_t places) {
  const struct rpcnet_app_options o = { RPCNET_SIZE(o), .threads = threads,
                                        .drain_ms = PATIENCE_MS };
  const struct rpcnet_stream_events items = { RPCNET_SIZE(items), .open = item };
  const struct rpcnet_stream_events streams = { RPCNET_SIZE(streams), .open = subscribe };
  struct rpcnet_app *app = rpcnet_app_open(NULL, &o);
  if (places > 0)
    rpcnet_app_concurrency(app, "Busy.*", places, NULL);
  rpcnet_app_describe(app, "Busy.job", "it blocks", 9);
  rpcnet_app_unary(app, "Busy.rpcnet.describe", rpcnet_call_reply);
  rpcnet_app_unary(app, "Busy.job", job);
  rpcnet_app_unary(app, "Busy.nap", nap);
  rpcnet_app_unary(app, "Busy.answer", answer);
  rpcnet_app_stream(app, "Busy.item", &items);
  rpcnet_app_stream(app, "subscribe", &streams);
  rpcnet_app_unary(app, "mirror", rpcnet_call_reply);
  return rpcnet_app_run(app);
}

/* ---- its callers ---- */

static size_t wanted_bytes = LONG_BYTES;
static _Atomic uint32_t good, bad;

static void judge(void *unused, const struct rpcnet_answer *a) {
  (void)unused;
  if (a->status == RPCNET_ANSWER_OK && a->len == wanted_bytes &&
      memcmp(a->data, long_answer, a->len) == 0)
    good++;
  else if (bad++ == 0)
    printf("status %d: %.*s\n", a->status, a->status != RPCNET_ANSWER_OK ? (int)a->len : 0,
           (const char *)a->data);
}

static void judge_and_free(struct rpcnet_answer *a) {
  judge(NULL, a);
  rpcnet_answer_free(a);
}

static int call(const char *kind, const char *server, uint32_t count) {
  static struct rpcnet_stream *streams[COUNT_MAX];
  const struct rpcnet_call_options terms = { RPCNET_SIZE(terms), .timeout_ms = PATIENCE_MS };
  const struct rpcnet_client_options o = { RPCNET_SIZE(o), .thread = 1,
                                           .server_name = "localhost" };
  const bool is_unary = strcmp(kind, "answers") == 0, subscribes = strcmp(kind, "streams") == 0;
  struct rpcnet_client *clients[CLIENTS];
  if (subscribes)
    wanted_bytes = 1;
  for (uint32_t i = 0; i < CLIENTS; i++)
    clients[i] = rpcnet_client_open(server, &o);
  for (uint32_t i = 0; i < count; i++) {
    struct rpcnet_client *cl = clients[i % CLIENTS];
    if (is_unary)
      (void)rpcnet_client_start(cl, "Busy.answer", "", 0, PATIENCE_MS, judge, NULL);
    else
      streams[i] =
          rpcnet_stream_open_with(cl, subscribes ? "subscribe" : "Busy.item", &terms, NULL, NULL);
  }
  for (uint32_t i = 0; i < count && !is_unary && bad == 0; i++)
    judge_and_free(rpcnet_stream_next(streams[i], PATIENCE_MS));
  while (is_unary && good + bad < count)
    usleep(10000);
  if (subscribes)
    judge_and_free(rpcnet_client_call(clients[0], "mirror", long_answer, 1, PATIENCE_MS));
  printf("%u good, %u bad\n", good, bad);
  for (uint32_t i = 0; i < count && !is_unary; i++)
    rpcnet_stream_close(streams[i]);
  for (uint32_t i = 0; i < CLIENTS; i++)
    rpcnet_client_close(clients[i]);
  return bad > 0;
}

static uint32_t number(const char *text) { return (uint32_t)strtoul(text, NULL, 10); }

int main(int argc, char **argv) {
  if (argc != 4 || number(argv[3]) > COUNT_MAX)
    return 2;
  for (uint32_t i = 0; i < LONG_BYTES; i++)
    long_answer[i] = (char)(i % 127);
  if (strcmp(argv[1], "serve") == 0)
    return serve(number(argv[2]), number(argv[3]));
  return call(argv[1], argv[2], number(argv[3]));
}
