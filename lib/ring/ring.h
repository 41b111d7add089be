/* lib/ring/ring.h: messages from one producer to one consumer through memory that both have mapped.
 *
 *   producer: rn_ring_push ... rn_ring_push, then rn_ring_must_wake
 *             -> true: ring the consumer's bell (sys/event.h)
 *   consumer: rn_ring_pop until RN_ERR_AGAIN; before it sleeps, rn_ring_sleep
 *             -> true: the ring is empty, sleep
 *
 * Neither side trusts the other. Every position and length is copied out of shared memory and
 * checked before it is used. Whatever the other side writes, and whenever it dies, no call here
 * loops, blocks or touches memory outside the ring. The payload is not checked: copy, validate,
 * then use (ring/msg.h does).
 *
 * There are no system calls here. The memory, and the handles, are the caller's. Each handle
 * belongs to one thread. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "ring/ring_layout.h"

/* How large a ring is. Both values go into the description that the two sides share. */
struct rn_ring_size {
  uint32_t slot_count; /* power of two, 2..65,536 */
  uint32_t bytes_cap;  /* power of two, 1,024..2^30; 0: no payload above RN_RING_INLINE_BYTES */
};

/* The producer's end. Its fields are private to lib/ring. */
struct rn_ring_tx {
  struct rn_ring_hdr *hdr;
  struct rn_ring_slot *slots;
  uint8_t *bytes;
  uint64_t mask;
  uint64_t bytes_cap;
  uint64_t head;
  uint64_t bytes_head;
  uint64_t bytes_floor; /* bytes before it are free, whatever bytes_tail says */
  uint64_t tail_seen;   /* hdr->tail when it was last read */
};

/* The consumer's end. Its fields are private to lib/ring. */
struct rn_ring_rx {
  struct rn_ring_hdr *hdr;
  const struct rn_ring_slot *slots;
  const uint8_t *bytes;
  uint64_t mask;
  uint64_t bytes_cap;
  uint64_t tail;
  uint64_t bytes_tail;
  bool overrun; /* the producer wrote over unread messages, and this was reported */
};

/* A message's head, as copied out of its slot. */
struct rn_ring_msg {
  uint16_t type;
  uint32_t len;
};

/* One piece of a payload. */
struct rn_ring_part {
  const void *data;
  uint32_t len;
};

/* Bytes of memory for a ring, a multiple of 64; 0 if a size is out of range. */
size_t rn_ring_footprint(const struct rn_ring_size *size);

/* Makes an empty ring in mem (64-byte aligned, footprint bytes). schema names the family of
 * messages it carries; ends that attach with another schema are refused. No end may be attached.
 * RN_OK or RN_ERR_INVAL. */
int rn_ring_format(void *mem, const struct rn_ring_size *size, uint32_t schema,
                   uint64_t generation);

/* The same for memory that is all zero. It writes only the first bytes, so the other pages of a
 * fresh mapping take no memory until the ring is used. */
int rn_ring_format_zeroed(void *mem, const struct rn_ring_size *size, uint32_t schema,
                          uint64_t generation);

/* Attaches one end to a ring of this size and schema. After the process of an end died, a new one
 * may attach: a producer goes on after the last message that was published, a consumer with the
 * first message that was not given back (it may see that message twice). RN_OK, or RN_ERR_CORRUPT
 * when mem holds no such ring. */
int rn_ring_tx_attach(struct rn_ring_tx *tx, void *mem, const struct rn_ring_size *size,
                      uint32_t schema);
int rn_ring_rx_attach(struct rn_ring_rx *rx, void *mem, const struct rn_ring_size *size,
                      uint32_t schema);

/* Appends one message made of part_count parts (0: empty), or nothing. RN_OK; RN_ERR_AGAIN when
 * there is no room now; RN_ERR_TOOBIG when it would not fit an empty ring; RN_ERR_CORRUPT while the
 * consumer's positions make no sense. */
int rn_ring_push(struct rn_ring_tx *tx, uint16_t type, const struct rn_ring_part *parts,
                 unsigned int part_count);

/* After a burst of pushes: true when the consumer sleeps and its bell must be rung; true once per
 * sleep. */
bool rn_ring_must_wake(struct rn_ring_tx *tx);

/* A quick check, in the middle of a burst, whether the consumer seems to sleep. It may miss a
 * consumer that is just falling asleep; rn_ring_must_wake at the end of the burst does not. */
bool rn_ring_sleeps(const struct rn_ring_tx *tx);

/* Whether there is a free slot for each of count more messages. */
bool rn_ring_has_slots(struct rn_ring_tx *tx, uint32_t count);

/* Whether the byte area has room for payloads of len bytes in total. Only payloads longer than
 * RN_RING_INLINE_BYTES use that area. It asks for len bytes in one piece, so it may say false
 * although the payloads would fit. */
bool rn_ring_has_bytes(const struct rn_ring_tx *tx, uint64_t len);

/* Takes the next message: its payload is copied to buf. RN_OK; RN_ERR_AGAIN when there is none;
 * RN_ERR_TOOBIG (longer than cap) and RN_ERR_CORRUPT (its head makes no sense) skip that message:
 * count it and go on. If the producer wrote over messages that were not taken yet,
 * returns RN_ERR_CORRUPT once; after that the ring may stay empty for ever. The producer gets the
 * room back at rn_ring_release. */
int rn_ring_pop(struct rn_ring_rx *rx, struct rn_ring_msg *msg, void *buf, uint32_t cap);

/* Takes the next message without copying it: *payload points to its msg->len bytes, in one piece,
 * valid until rn_ring_release. A producer that is not trusted may still change them: read each byte
 * once. RN_OK, RN_ERR_AGAIN or RN_ERR_CORRUPT as rn_ring_pop. */
int rn_ring_look(struct rn_ring_rx *rx, struct rn_ring_msg *msg, const uint8_t **payload);

/* Whether a message of this type, whose payload lies in its slot and begins with these 8 bytes, is
 * among those that were not given back yet. Takes nothing. Unlike the other functions, any thread
 * of the consumer may call it. It looks at each of these messages. */
bool rn_ring_holds(const struct rn_ring_rx *rx, uint16_t type, uint64_t first);

/* Gives the room of all messages taken so far back to the producer: once per burst. */
void rn_ring_release(struct rn_ring_rx *rx);

/* Call this before the consumer sleeps. True: the ring is empty, and a push from now on makes
 * rn_ring_must_wake true. False: there is a message; do not sleep. */
bool rn_ring_sleep(struct rn_ring_rx *rx);

/* The same for a consumer that a timer will wake soon. rn_ring_sleeps stays false, so the producer
 * finishes its burst before it rings the bell. */
bool rn_ring_nap(struct rn_ring_rx *rx);

/* Call this when the consumer is awake again, for whatever reason. */
void rn_ring_awake(struct rn_ring_rx *rx);

/* Messages published and not given back, as the producer sees it; 0..slot_count. */
uint32_t rn_ring_used(const struct rn_ring_tx *tx);

/* Checks an end's state against the shared one; RN_OK, or RN_ERR_STATE. For tests. */
int rn_ring_tx_check(const struct rn_ring_tx *tx);
int rn_ring_rx_check(const struct rn_ring_rx *rx);
