/* tools/call/feeder.c */
#include "tools/call/feeder.h"

#include <errno.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#define PIECE_BYTES (32u << 10) /* one fits the window of a stream that waits for a slot */
#define SLICE_MS    100         /* of waiting, between two looks at `stops` */

/* Each of these returns whether the feeder goes on. */

static bool fail(struct rn_feeder *f, int error) {
  f->error = error;
  f->state = RN_FEEDER_FAILED;
  return false;
}

static bool send_piece(struct rn_feeder *f, const void *data, size_t len) {
  int status = len > 0 ? RPCNET_AGAIN : RPCNET_OK;
  f->state = RN_FEEDER_SENDS;
  while (status == RPCNET_AGAIN && !f->stops)
    status = rpcnet_stream_send(f->stream, data, len, SLICE_MS);
  if (status == RPCNET_AGAIN || status == RPCNET_CLOSED) /* a closed stream says why itself */
    return false;
  f->has_sent = true;
  return status == RPCNET_OK || fail(f, ENOMEM);
}

/* Bytes leave as they come, so live input is not delayed. */
static bool send_file(struct rn_feeder *f, int fd) {
  char piece[PIECE_BYTES];
  while (!f->stops) {
    f->state = RN_FEEDER_READS;
    if (poll(&(struct pollfd){ .fd = fd, .events = POLLIN }, 1, SLICE_MS) <= 0)
      continue;
    const ssize_t got = read(fd, piece, sizeof(piece));
    if (got == 0)
      return true;
    if (got < 0 && errno != EAGAIN && errno != EINTR)
      return fail(f, errno);
    if (got > 0 && !send_piece(f, piece, (size_t)got))
      return false;
  }
  return false;
}

static void *run(void *feeder) {
  struct rn_feeder *f = feeder;
  bool goes_on = true;
  for (uint32_t i = 0; goes_on && i < f->source_count; i++) {
    const struct rn_source *s = f->source = &f->sources[i];
    goes_on = s->path != NULL ? send_file(f, s->fd) : send_piece(f, s->bytes.data, s->bytes.len);
  }
  if (goes_on)
    f->state = RN_FEEDER_DONE;
  (void)eventfd_write(f->bell, 1);
  return NULL;
}

int rn_feeder_start(struct rn_feeder *f) { return pthread_create(&f->thread, NULL, run, f); }

void rn_feeder_stop(struct rn_feeder *f) {
  f->stops = true;
  (void)pthread_join(f->thread, NULL);
}
