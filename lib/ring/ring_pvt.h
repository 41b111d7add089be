/* lib/ring/ring_pvt.h: every access to shared positions, in one place, with what it pairs with.
 *
 *   producer                                   consumer
 *   [publish]
 *     payload, then seq = p + 1    (release)     seq == p + 1 ?  (acquire), then the payload
 *   [give back]
 *     tail, then the slot again    (acquire)     payload copied, then tail  (release)
 *   [sleep]
 *     seq, fence, asleep ?         (seq_cst)     asleep = 1, fence, seq ?   (seq_cst)
 *
 * In [sleep] each side writes its own word and then reads the other side's word, with a full fence
 * in between. So at least one side sees the other's write. Either the consumer finds the message,
 * or the producer rings the bell. */
#pragma once
#include <stdatomic.h>
#include <stdint.h>

#include "ring/ring_layout.h"

/* [publish], producer's side: a consumer that sees seq also sees everything written before to the
 * slot and the byte area. */
static inline void ring_publish(struct rn_ring_slot *slot, uint64_t pos) {
  atomic_store_explicit(&slot->seq, pos + 1, memory_order_release);
}

/* [publish], consumer's side: pairs with the release of ring_publish. */
static inline bool ring_published(const struct rn_ring_slot *slot, uint64_t pos) {
  return atomic_load_explicit(&slot->seq, memory_order_acquire) == pos + 1;
}

/* True if the producer has written over a message that was not taken yet. */
static inline bool ring_is_overrun(const struct rn_ring_slot *slot, uint64_t pos) {
  return (int64_t)(atomic_load_explicit(&slot->seq, memory_order_relaxed) - (pos + 1)) > 0;
}

/* [give back], consumer's side: our reads are ordered before both stores. The producer may see
 * the new bytes_tail with the old tail, and then writes over those bytes. */
static inline void ring_give_back(struct rn_ring_hdr *hdr, uint64_t tail, uint64_t bytes_tail) {
  atomic_store_explicit(&hdr->bytes_tail, bytes_tail, memory_order_release);
  atomic_store_explicit(&hdr->tail, tail, memory_order_release);
}

/* [give back], producer's side: pairs with the release of ring_give_back. */
static inline uint64_t ring_taken(const struct rn_ring_hdr *hdr) {
  return atomic_load_explicit(&hdr->tail, memory_order_acquire);
}

/* The same for the byte area. */
static inline uint64_t ring_bytes_taken(const struct rn_ring_hdr *hdr) {
  return atomic_load_explicit(&hdr->bytes_tail, memory_order_acquire);
}

/* The producer's own line: read only by the next producer, after this one is dead, so no order is
 * needed. */
static inline void ring_note_head(struct rn_ring_hdr *hdr, uint64_t head) {
  atomic_store_explicit(&hdr->head, head, memory_order_relaxed);
}

/* Noted before the message is published (release of ring_publish), so a producer that attaches
 * later never hands out bytes that a published message uses. */
static inline void ring_note_bytes_head(struct rn_ring_hdr *hdr, uint64_t bytes_head) {
  atomic_store_explicit(&hdr->bytes_head, bytes_head, memory_order_relaxed);
}

/* Values of hdr->asleep besides 0. A producer that does not know RING_NAPS takes it for sleep. */
enum { RING_SLEEPS = 1, RING_NAPS };

/* [sleep], consumer's side. */
static inline void ring_set_asleep(struct rn_ring_hdr *hdr, uint32_t how) {
  atomic_store_explicit(&hdr->asleep, how, memory_order_relaxed);
  atomic_thread_fence(memory_order_seq_cst); /* pairs with the fence of ring_take_asleep */
}

static inline void ring_clear_asleep(struct rn_ring_hdr *hdr) {
  atomic_store_explicit(&hdr->asleep, 0, memory_order_relaxed);
}

/* [sleep], producer's side. True: this call cleared the flag, so ring the bell. Because of the
 * exchange, the bell is rung only once per sleep. */
static inline bool ring_take_asleep(struct rn_ring_hdr *hdr) {
  atomic_thread_fence(memory_order_seq_cst); /* pairs with the fence of ring_set_asleep */
  if (atomic_load_explicit(&hdr->asleep, memory_order_relaxed) == 0)
    return false;
  return atomic_exchange_explicit(&hdr->asleep, 0, memory_order_relaxed) != 0;
}
