/* attach/server.h: keeps a channel to the gRPC server, and knows whether the server takes calls.
 *
 * A GOAWAY does not say whether the server stops or only limits the age of its connections. So the
 * old channel finishes its calls while a new one is made. Meanwhile the verdict is RN_AT_UNKNOWN,
 * and new calls wait. A server that stops refuses the new channel, and is down from then on. */
#pragma once
#include "attach/probe.h"

#define RN_AT_ADDRESSES_MOST 8u

struct rn_at_server {
  struct rn_at_options *options;
  int epoll;
  enum rn_at_verdict verdict;
  struct rn_list channels;
  struct rn_at_channel *current; /* for new calls; not NULL while the server is serving */
  uint64_t generation;           /* changes with the current channel, and so with the methods */
  uint64_t sets_generation;      /* for which the descriptor sets were last read */
  uint32_t dials_left;           /* in this tick */
  uint32_t address_idx, address_count;
  uint32_t address_ticks; /* since their lookup */
  struct rn_addr addresses[RN_AT_ADDRESSES_MOST];
  char dial_trouble[RN_AT_TROUBLE_BYTES]; /* of the first address: unusable ones come last */
  struct rn_at_probe probe;
  char trouble[RN_AT_TEXT_BYTES]; /* why it is down */
};

/* s is all zeros. It connects after the first tick. */
void rn_at_server_init(struct rn_at_server *s, struct rn_at_options *options, int epoll);

/* Updates the verdict after events of the channels. */
void rn_at_server_step(struct rn_at_server *s);

/* Makes another channel for new calls, as after GOAWAY. */
void rn_at_server_renew(struct rn_at_server *s);

/* Takes the server for down, until a new channel shows otherwise. Open streams go on. */
void rn_at_server_give_up(struct rn_at_server *s, const char *why);

/* Call this every RN_AT_TICK_MS. */
void rn_at_server_tick(struct rn_at_server *s);

/* Writes to all channels, and closes those that are done. True: another step is due at once. */
bool rn_at_server_flush(struct rn_at_server *s);

static inline bool rn_at_server_is_down(const struct rn_at_server *s) {
  return s->verdict == RN_AT_DOWN || s->verdict == RN_AT_UNFIT;
}
