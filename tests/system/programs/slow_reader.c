/* tests/system/programs/slow_reader.c: reads streams of 4 MB more slowly than they come, and checks
 * each item. Prints how many were whole; exit status 1 if one was not. */
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <rpcnet/client.h>

#include "util/rng.h"

#define ITEMS   260000u /* of count_stream: 4 MB with their lengths */
#define BATCH   2000u   /* items between pauses */
#define WAIT_MS 60000

/* fd: of the event loop; -1: there is none. */
static struct rpcnet_answer *next_item(struct rpcnet_client *cl, int fd, struct rpcnet_stream *s) {
  struct rpcnet_answer *a = rpcnet_stream_next(s, fd < 0 ? WAIT_MS : 0);
  while (a == NULL && fd >= 0 &&
         poll(&(struct pollfd){ .fd = fd, .events = POLLIN }, 1, WAIT_MS) == 1) {
    rpcnet_client_process(cl);
    a = rpcnet_stream_next(s, 0);
  }
  return a;
}

static bool is_right(const struct rpcnet_answer *a, uint32_t idx) {
  char text[24];
  const size_t len = (size_t)snprintf(text, sizeof(text), "token-%u", idx);
  if (idx == ITEMS)
    return a->status == RPCNET_ANSWER_END;
  return a->status == RPCNET_ANSWER_OK && a->len == len && memcmp(a->data, text, len) == 0;
}

/* One longer pause lets the server finish while items are still unread. Every other stream does not
 * end its own direction: a director then asks it to stop sending. */
static bool read_stream(struct rpcnet_client *cl, int fd, uint32_t number, struct rn_rng *rng) {
  struct rpcnet_stream *s = rpcnet_stream_open(cl, "count_stream", NULL, NULL);
  const uint64_t rest_at = ITEMS / 4 + rn_rng_below(rng, ITEMS / 2);
  bool whole = rpcnet_stream_send(s, &(uint32_t){ ITEMS }, 4, WAIT_MS) == RPCNET_OK;
  if (number % 2 == 1)
    rpcnet_stream_end(s);
  for (uint32_t i = 0; whole && i <= ITEMS; i++) {
    struct rpcnet_answer *a = next_item(cl, fd, s);
    whole = a != NULL && is_right(a, i);
    if (!whole)
      printf("stream %u, item %u: %.*s\n", number, i, a != NULL ? (int)a->len : 7,
             a != NULL ? (const char *)a->data : "nothing");
    rpcnet_answer_free(a);
    if (i % BATCH != 0 && i != rest_at)
      continue;
    usleep(i == rest_at ? 100000 : (useconds_t)rn_rng_below(rng, 4000));
    if (fd >= 0)
      rpcnet_client_process(cl);
  }
  rpcnet_stream_close(s);
  return whole;
}

int main(int argc, char **argv) {
  const uint32_t count = argc == 4 ? (uint32_t)strtoul(argv[3], NULL, 10) : 0;
  if (count == 0) {
    fputs("usage: slow-reader blocking|loop|thread SERVER STREAMS\n"
          "example: slow-reader loop 10.77.0.2:8080 500\n",
          stderr);
    return 2;
  }
  const struct rpcnet_client_options o = { RPCNET_SIZE(o), .thread = strcmp(argv[1], "thread") == 0,
                                           .server_name = "localhost" };
  struct rpcnet_client *cl = rpcnet_client_open(argv[2], &o);
  const int fd = strcmp(argv[1], "loop") == 0 ? rpcnet_client_fd(cl) : -1;
  struct rn_rng rng;
  uint32_t whole = 0;
  rn_rng_init(&rng, count);
  for (uint32_t i = 0; i < count; i++)
    whole += read_stream(cl, fd, i, &rng);
  rpcnet_client_close(cl);
  printf("%u of %u whole\n", whole, count);
  return whole == count ? 0 : 1;
}
