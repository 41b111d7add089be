/* gateway/upstream.c */
#include "gateway/upstream.h"

#include <sys/epoll.h>

#include "sys/log.h"
#include "wire/describe.h"

#define STREAM_BYTES  (64u << 10) /* the server is near, and streams are many */
#define ANSWERS_LEAST (1u << 20)
#define ANSWERS_MOST  (1u << 29)
#define CALLS_MOST    65536u

struct rpcnet_client *rn_gw_client_open(const struct rn_gw_options *o) {
  struct rpcnet_client_options options = o->client;
  /* A cancelled call counts a moment longer in the client, and the catalog makes calls too. */
  const uint64_t calls = 2 * rn_gw_part(o, o->calls) + 64;
  options.calls = calls < CALLS_MOST ? (uint32_t)calls : CALLS_MOST;
  options.max_bytes =
      (uint32_t)(o->response_bytes > RN_DESCRIPTION_BYTES_MAX ? o->response_bytes
                                                              : RN_DESCRIPTION_BYTES_MAX);
  const uint64_t answers = rn_gw_part(o, o->memory_bytes) / 4;
  options.answer_bytes = (uint32_t)(answers < ANSWERS_LEAST  ? ANSWERS_LEAST
                                    : answers < ANSWERS_MOST ? answers
                                                             : ANSWERS_MOST);
  options.connect_ms = RN_GW_CONNECT_MS;
  options.stream_bytes = STREAM_BYTES;
  struct rpcnet_client *client = rpcnet_client_open(o->server, &options);
  (void)rpcnet_client_idempotent(client, RN_DESCRIBE_METHOD); /* other calls wait for its answer */
  if (client != NULL && rpcnet_client_error(client)[0] == '\0')
    return client;
  rn_error("%s", rpcnet_client_error(client));
  rpcnet_client_close(client);
  return NULL;
}

static void on_event(struct rn_gw_watch *w, uint32_t events) {
  (void)events;
  RN_LIST_ENTRY(w, struct rn_gw_upstream, watch)->is_due = true;
}

bool rn_gw_upstream_init(struct rn_gw_loop *l, struct rpcnet_client *client) {
  struct rn_gw_upstream *u = &l->upstream;
  const int fd = rpcnet_client_fd(client);
  if (fd < 0 || epoll_ctl(l->epoll, EPOLL_CTL_ADD, fd,
                          &(struct epoll_event){ .events = EPOLLIN, .data.ptr = &u->watch }) != 0) {
    rn_error("there is no descriptor or memory left for a client of %s", l->options->server);
    rpcnet_client_close(client);
    return false;
  }
  *u = (struct rn_gw_upstream){ .watch.on_event = on_event, .client = client, .fd = fd };
  return true;
}

void rn_gw_upstream_drive(struct rn_gw_loop *l) {
  if (l->upstream.is_due)
    (void)rpcnet_client_process(l->upstream.client);
  l->upstream.is_due = false;
}
