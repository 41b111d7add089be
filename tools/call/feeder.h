/* tools/call/feeder.h: sends the input of --raw as the items of a stream, in constant memory. It
 * has a thread of its own, so a slow reader of the output does not hold up the input. */
#pragma once
#include <pthread.h>
#include <stdbool.h>

#include <rpcnet/client.h>
#include <rpcnet/codec.h>

/* A TEXT, or a --file. */
struct rn_source {
  const char *path;        /* NULL: a TEXT */
  struct rpcnet_str bytes; /* of a TEXT, or of a file that is read as a whole */
  char *memory;            /* of such a file */
  int fd;                  /* of a file that the feeder reads */
};

enum rn_feeder_state {
  RN_FEEDER_READS, /* it waits for its input */
  RN_FEEDER_SENDS, /* it waits for the server, or the server takes no more */
  RN_FEEDER_DONE,  /* all is sent. The owner ends the stream */
  RN_FEEDER_FAILED,
};

struct rn_feeder {
  /* The owner sets these, and zeroes the rest. */
  struct rpcnet_stream *stream;
  const struct rn_source *sources;
  uint32_t source_count;
  int bell; /* an eventfd, which the feeder rings when it is DONE or has FAILED */

  _Atomic enum rn_feeder_state state;
  _Atomic bool has_sent; /* an item, since the owner has cleared this */
  _Atomic bool stops;
  const struct rn_source *source; /* FAILED: at which one */
  int error;                      /* FAILED: errno */
  pthread_t thread;
};

/* Returns 0, or an errno. */
int rn_feeder_start(struct rn_feeder *f);

/* Ends a feeder that has started, in any state. Call it before the stream is closed. */
void rn_feeder_stop(struct rn_feeder *f);
