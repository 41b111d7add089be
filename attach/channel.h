/* attach/channel.h: one HTTP/2 connection to the gRPC server, and the streams on it.
 *
 * A channel never calls the owner of a stream. It changes the stream's fields, and puts the stream
 * into the owner's list `news`.
 *
 * Liveness: a gRPC server closes a quiet connection that gets PINGs ("too_many_pings"), and a call
 * may wait behind slow handlers. So a quiet channel sends an empty SETTINGS frame, which the
 * server's transport must acknowledge (RFC 9113, 6.5.3). Silence is counted in ticks of our own
 * loop, so a pause of the whole machine does not count. */
#pragma once
#include <sys/socket.h>

#include "attach/clip.h"
#include "attach/head.h"
#include "attach/reply.h"
#include "util/list.h"

#define RN_AT_TICK_MS       250u
#define RN_AT_TICKS_PER_S   (1000u / RN_AT_TICK_MS)
#define RN_AT_TROUBLE_BYTES 128u

enum rn_at_end {
  RN_AT_OPEN,     /* or not started */
  RN_AT_ANSWERED, /* the response has ended */
  RN_AT_REFUSED,  /* the server has not accepted the stream */
  RN_AT_RESET,
  RN_AT_LOST, /* with its channel */
};

struct rn_at_stream {
  struct rn_at_channel *channel; /* NULL before its start, and after its end */
  struct rn_list in_channel, in_news;
  struct rn_list *news; /* NULL: the owner looks by itself */
  int32_t id;
  enum rn_at_end end;
  uint32_t reset_code;
  uint64_t offset; /* of its headers in the channel's output; UINT64_MAX: not there yet */
  struct rn_at_bytes request;
  size_t sent_bytes; /* of `request`. They stay, for another attempt */
  size_t owed_bytes; /* of the response, for which the server has got no credit */
  bool request_ended, is_cut, is_deferred, wants_room;
  struct rn_at_reply reply;
  char trouble[RN_AT_TROUBLE_BYTES]; /* of a lost stream */
};

struct rn_at_channel {
  struct rn_list node; /* for its owner */
  struct rn_list streams;
  nghttp2_session *session;
  int fd, epoll;
  uint32_t open_count; /* with the streams whose reset is still to be sent */
  uint32_t age_ticks, quiet_ticks, silent_ticks;
  uint64_t written_bytes;
  struct rn_at_bytes out;
  struct rn_at_clip in;
  bool is_greeted; /* the server's first SETTINGS have come */
  bool is_retired; /* it takes no new streams, as after GOAWAY */
  bool awaits_ack, is_blocked, has_changed;
  char trouble[RN_AT_TROUBLE_BYTES]; /* why it has failed; "": it has not */
};

/* Begins to connect. Events of `epoll` point to the channel. It may have failed already. */
struct rn_at_channel *rn_at_channel_new(int epoll, const struct sockaddr *to, socklen_t len);

/* Closes a channel that has no streams. */
void rn_at_channel_free(struct rn_at_channel *ch);

/* Handles events of epoll. */
void rn_at_channel_ready(struct rn_at_channel *ch, uint32_t events);

/* Writes what is due. True: that has closed a stream, or the channel has failed. */
bool rn_at_channel_flush(struct rn_at_channel *ch);

/* Call this every RN_AT_TICK_MS. The channel fails after that many silent ticks. */
void rn_at_channel_tick(struct rn_at_channel *ch, uint32_t silent_most);

/* Whether a stream can start now. */
bool rn_at_channel_has_room(const struct rn_at_channel *ch);

/* Makes an empty stream. Messages may be added before it starts. */
void rn_at_stream_init(struct rn_at_stream *s, struct rn_list *news);

/* Starts a new stream, or one that was refused and is not cut. The channel must have room. */
void rn_at_stream_start(struct rn_at_stream *s, struct rn_at_channel *ch, struct rn_at_head *head);

/* Whether the request should get another message. If not, there is news when that changes. */
bool rn_at_stream_has_room(struct rn_at_stream *s);

/* Adds a message to the request, and returns the place for its bytes. */
uint8_t *rn_at_stream_add(struct rn_at_stream *s, size_t len);

/* Ends the request. */
void rn_at_stream_half_close(struct rn_at_stream *s);

/* Lets the server send as many bytes as have arrived. */
void rn_at_stream_credit(struct rn_at_stream *s);

/* Gives the reply of an ended stream its final code and text. is_whole: see rn_at_reply_ends. */
void rn_at_stream_judge(struct rn_at_stream *s, bool is_whole);

/* Cancels the stream if it is open, and frees its memory. */
void rn_at_stream_fini(struct rn_at_stream *s);
