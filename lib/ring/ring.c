/* lib/ring/ring.c: see ring.h for the contract and ring_pvt.h for the memory order. */
#include "ring/ring.h"

#include <string.h>

#include "ring/ring_pvt.h"
#include "util/err.h"

static bool is_pow2(uint32_t v) { return v != 0 && (v & (v - 1)) == 0; }

static bool size_ok(const struct rn_ring_size *size) {
  if (!is_pow2(size->slot_count) || size->slot_count < 2 || size->slot_count > 65536)
    return false;
  return size->bytes_cap == 0 ||
         (is_pow2(size->bytes_cap) && size->bytes_cap >= 1024 && size->bytes_cap <= 1u << 30);
}

static struct rn_ring_slot *slots_of(void *mem) {
  return (struct rn_ring_slot *)((uint8_t *)mem + sizeof(struct rn_ring_hdr));
}

static uint8_t *bytes_of(void *mem, uint32_t slot_count) {
  return (uint8_t *)mem + sizeof(struct rn_ring_hdr) + (size_t)slot_count * RN_RING_SLOT_BYTES;
}

size_t rn_ring_footprint(const struct rn_ring_size *size) {
  if (!size_ok(size))
    return 0;
  return sizeof(struct rn_ring_hdr) + (size_t)size->slot_count * RN_RING_SLOT_BYTES +
         size->bytes_cap;
}

static bool can_format(const void *mem, const struct rn_ring_size *size) {
  return size_ok(size) && (uintptr_t)mem % RN_RING_LINE == 0;
}

int rn_ring_format(void *mem, const struct rn_ring_size *size, uint32_t schema,
                   uint64_t generation) {
  if (can_format(mem, size))
    memset(mem, 0, rn_ring_footprint(size));
  return rn_ring_format_zeroed(mem, size, schema, generation);
}

int rn_ring_format_zeroed(void *mem, const struct rn_ring_size *size, uint32_t schema,
                          uint64_t generation) {
  if (!can_format(mem, size))
    return RN_ERR_INVAL;
  struct rn_ring_hdr *hdr = mem;
  hdr->abi = RN_RING_ABI;
  hdr->slot_count = size->slot_count;
  hdr->bytes_cap = size->bytes_cap;
  hdr->schema = schema;
  hdr->generation = generation;
  hdr->magic = RN_RING_MAGIC;
  return RN_OK;
}

static bool hdr_ok(const struct rn_ring_hdr *hdr, const struct rn_ring_size *size,
                   uint32_t schema) {
  return size_ok(size) && (uintptr_t)hdr % RN_RING_LINE == 0 && hdr->magic == RN_RING_MAGIC &&
         hdr->abi == RN_RING_ABI && hdr->slot_count == size->slot_count &&
         hdr->bytes_cap == size->bytes_cap && hdr->schema == schema;
}

int rn_ring_tx_attach(struct rn_ring_tx *tx, void *mem, const struct rn_ring_size *size,
                      uint32_t schema) {
  struct rn_ring_hdr *hdr = mem;
  if (!hdr_ok(hdr, size, schema))
    return RN_ERR_CORRUPT;
  struct rn_ring_tx t = {
    .hdr = hdr,
    .slots = slots_of(mem),
    .bytes = bytes_of(mem, size->slot_count),
    .mask = size->slot_count - 1,
    .bytes_cap = size->bytes_cap,
    .head = atomic_load_explicit(&hdr->head, memory_order_relaxed),
    .bytes_head = atomic_load_explicit(&hdr->bytes_head, memory_order_relaxed),
    .bytes_floor = ring_bytes_taken(hdr),
    .tail_seen = ring_taken(hdr),
  };
  /* The previous producer may have died after it published a slot, but before it updated head. */
  for (uint32_t n = 0; n < size->slot_count; n++, t.head++) {
    if (!ring_published(&t.slots[t.head & t.mask], t.head))
      break;
  }
  if (t.head - t.tail_seen > size->slot_count)
    return RN_ERR_CORRUPT;
  *tx = t;
  return RN_OK;
}

int rn_ring_rx_attach(struct rn_ring_rx *rx, void *mem, const struct rn_ring_size *size,
                      uint32_t schema) {
  struct rn_ring_hdr *hdr = mem;
  if (!hdr_ok(hdr, size, schema))
    return RN_ERR_CORRUPT;
  *rx = (struct rn_ring_rx){
    .hdr = hdr,
    .slots = slots_of(mem),
    .bytes = bytes_of(mem, size->slot_count),
    .mask = size->slot_count - 1,
    .bytes_cap = size->bytes_cap,
    .tail = atomic_load_explicit(&hdr->tail, memory_order_relaxed),
    .bytes_tail = atomic_load_explicit(&hdr->bytes_tail, memory_order_relaxed),
  };
  return RN_OK;
}

/* Checks for a free slot. Reads the consumer's cache line only if the ring seemed full. */
static int slot_room(struct rn_ring_tx *tx) {
  if (tx->head - tx->tail_seen <= tx->mask)
    return RN_OK;
  tx->tail_seen = ring_taken(tx->hdr);
  uint64_t used = tx->head - tx->tail_seen;
  if (used > tx->mask + 1)
    return RN_ERR_CORRUPT;
  return used <= tx->mask ? RN_OK : RN_ERR_AGAIN;
}

/* The position for a payload of len bytes, at or after pos. A payload never wraps, so that the
 * consumer can use it in place. */
static uint64_t start_whole(const struct rn_ring_tx *tx, uint64_t pos, uint64_t len) {
  uint64_t left = tx->bytes_cap - (pos & (tx->bytes_cap - 1));
  return len <= left ? pos : pos + left;
}

/* Checks for room in the byte area, and sets *start to the payload's position. */
static int bytes_room(struct rn_ring_tx *tx, uint64_t len, uint64_t *start) {
  if (len > tx->bytes_cap)
    return RN_ERR_TOOBIG;
  *start = start_whole(tx, tx->bytes_head, len);
  tx->tail_seen = ring_taken(tx->hdr);
  if (tx->head == tx->tail_seen) {
    /* Nothing is in flight, so everything is free, even bytes that an earlier producer reserved and
     * never published. Begin at the front again: those bytes are in the cache, and the pages behind
     * them stay untouched until a backlog needs them. */
    tx->bytes_floor = *start = start_whole(tx, tx->bytes_head, tx->bytes_cap);
    return RN_OK;
  }
  uint64_t taken = ring_bytes_taken(tx->hdr);
  if ((int64_t)(tx->bytes_floor - taken) > 0)
    taken = tx->bytes_floor;
  /* A newly attached producer does not know the bytes_floor of the previous producer. So it may
   * count up to one whole area too many as in use. */
  if (tx->head - tx->tail_seen > tx->mask + 1 || tx->bytes_head - taken > 2 * tx->bytes_cap)
    return RN_ERR_CORRUPT;
  return *start + len - taken <= tx->bytes_cap ? RN_OK : RN_ERR_AGAIN;
}

int rn_ring_push(struct rn_ring_tx *tx, uint16_t type, const struct rn_ring_part *parts,
                 unsigned int part_count) {
  uint64_t len = 0, start = tx->bytes_head;
  for (unsigned int i = 0; i < part_count; i++)
    len += parts[i].len;
  bool is_long = len > RN_RING_INLINE_BYTES;
  int err = slot_room(tx);
  if (is_long && (err == RN_OK || len > tx->bytes_cap))
    err = bytes_room(tx, len, &start);
  if (err != RN_OK)
    return err;

  struct rn_ring_slot *slot = &tx->slots[tx->head & tx->mask];
  slot->type = type;
  slot->len = (uint32_t)len;
  slot->flags = is_long ? RN_RING_FLAG_BYTES : 0;
  slot->bytes_pos = start;
  uint8_t *to = is_long ? tx->bytes + (start & (tx->bytes_cap - 1)) : slot->data;
  for (unsigned int i = 0; i < part_count; i++) {
    if (parts[i].len > 0)
      memcpy(to, parts[i].data, parts[i].len);
    to += parts[i].len;
  }
  if (is_long) {
    tx->bytes_head = start + len;
    ring_note_bytes_head(tx->hdr, tx->bytes_head);
  }
  ring_publish(slot, tx->head);
  tx->head++;
  ring_note_head(tx->hdr, tx->head);
  return RN_OK;
}

bool rn_ring_must_wake(struct rn_ring_tx *tx) { return ring_take_asleep(tx->hdr); }

bool rn_ring_sleeps(const struct rn_ring_tx *tx) {
  return atomic_load_explicit(&tx->hdr->asleep, memory_order_relaxed) == RING_SLEEPS;
}

bool rn_ring_has_slots(struct rn_ring_tx *tx, uint32_t count) {
  if (tx->head - tx->tail_seen + count <= tx->mask + 1)
    return true;
  tx->tail_seen = ring_taken(tx->hdr);
  return tx->head - tx->tail_seen + count <= tx->mask + 1;
}

bool rn_ring_has_bytes(const struct rn_ring_tx *tx, uint64_t len) {
  struct rn_ring_tx copy = *tx; /* a copy, so that tx does not change */
  uint64_t start;
  return bytes_room(&copy, len, &start) == RN_OK;
}

int rn_ring_look(struct rn_ring_rx *rx, struct rn_ring_msg *msg, const uint8_t **payload) {
  const struct rn_ring_slot *slot = &rx->slots[rx->tail & rx->mask];
  if (!ring_published(slot, rx->tail)) {
    const bool news = !rx->overrun && ring_is_overrun(slot, rx->tail);
    rx->overrun |= news; /* reported once, so that callers stop reading at an empty ring */
    return news ? RN_ERR_CORRUPT : RN_ERR_AGAIN;
  }
  /* From here on each shared field is read once, into a local copy. */
  struct rn_ring_msg m = { .type = *(const volatile uint16_t *)&slot->type,
                           .len = *(const volatile uint32_t *)&slot->len };
  uint16_t flags = *(const volatile uint16_t *)&slot->flags;
  uint64_t bytes_pos = *(const volatile uint64_t *)&slot->bytes_pos;
  uint64_t room = RN_RING_INLINE_BYTES;
  const uint8_t *from = slot->data;
  if ((flags & RN_RING_FLAG_BYTES) != 0) {
    const uint64_t at = rx->bytes_cap > 0 ? bytes_pos & (rx->bytes_cap - 1) : 0;
    room = rx->bytes_cap - at;
    from = rx->bytes + at;
  }
  rx->tail++;
  if (flags & ~RN_RING_FLAG_BYTES || m.len > room)
    return RN_ERR_CORRUPT;
  if ((flags & RN_RING_FLAG_BYTES) != 0)
    rx->bytes_tail = bytes_pos + m.len;
  *msg = m;
  *payload = from;
  return RN_OK;
}

int rn_ring_pop(struct rn_ring_rx *rx, struct rn_ring_msg *msg, void *buf, uint32_t cap) {
  struct rn_ring_msg m;
  const uint8_t *payload;
  int err = rn_ring_look(rx, &m, &payload);
  if (err != RN_OK)
    return err;
  if (m.len > cap)
    return RN_ERR_TOOBIG;
  if (m.len > 0)
    memcpy(buf, payload, m.len);
  *msg = m;
  return RN_OK;
}

bool rn_ring_holds(const struct rn_ring_rx *rx, uint16_t type, uint64_t first) {
  const uint64_t from = ring_taken(rx->hdr);
  for (uint64_t pos = from; pos - from <= rx->mask; pos++) {
    const struct rn_ring_slot *slot = &rx->slots[pos & rx->mask];
    if (!ring_published(slot, pos))
      return false;
    if (*(const volatile uint16_t *)&slot->type != type ||
        *(const volatile uint64_t *)(const void *)slot->data != first)
      continue;
    /* Another thread may have given the slot back meanwhile, and the producer may be writing it. */
    atomic_thread_fence(memory_order_acquire);
    return (int64_t)(pos - ring_taken(rx->hdr)) >= 0;
  }
  return false;
}

void rn_ring_release(struct rn_ring_rx *rx) { ring_give_back(rx->hdr, rx->tail, rx->bytes_tail); }

static bool fall_asleep(struct rn_ring_rx *rx, uint32_t how) {
  ring_set_asleep(rx->hdr, how);
  if (!ring_published(&rx->slots[rx->tail & rx->mask], rx->tail))
    return true;
  ring_clear_asleep(rx->hdr);
  return false;
}

bool rn_ring_sleep(struct rn_ring_rx *rx) { return fall_asleep(rx, RING_SLEEPS); }
bool rn_ring_nap(struct rn_ring_rx *rx) { return fall_asleep(rx, RING_NAPS); }

void rn_ring_awake(struct rn_ring_rx *rx) { ring_clear_asleep(rx->hdr); }

uint32_t rn_ring_used(const struct rn_ring_tx *tx) {
  uint64_t used = tx->head - ring_taken(tx->hdr);
  return used <= tx->mask + 1 ? (uint32_t)used : (uint32_t)tx->mask + 1;
}

int rn_ring_tx_check(const struct rn_ring_tx *tx) {
  uint64_t tail = ring_taken(tx->hdr);
  if (tx->head - tail > tx->mask + 1 || ring_published(&tx->slots[tx->head & tx->mask], tx->head))
    return RN_ERR_STATE;
  for (uint64_t p = tail; p != tx->head; p++) {
    if (!ring_published(&tx->slots[p & tx->mask], p))
      return RN_ERR_STATE;
  }
  return RN_OK;
}

int rn_ring_rx_check(const struct rn_ring_rx *rx) {
  return rx->tail - ring_taken(rx->hdr) <= rx->mask + 1 ? RN_OK : RN_ERR_STATE;
}
