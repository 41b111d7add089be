/* lib/attach/calls.c */
#include "attach/calls.h"

#define SCHEMA         0x61707001u /* not a schema of messages.def */
#define PIECES_PER_CAP 8u
#define SMALL_PIECE    (20U << 10) /* from version 7 on, for the rings of many lcores */

static_assert(SMALL_PIECE > RN_ATTACH_CONTEXT_MAX + sizeof(struct rn_attach_head), "it holds one");

uint32_t rn_attach_schema(void) { return SCHEMA; }

size_t rn_attach_bytes(const struct rn_attach_size *size) {
  if (size->lcore_count < 1 || size->lcore_count > RN_ATTACH_LCORES_MAX ||
      size->ring.bytes_cap == 0)
    return 0;
  return 2 * size->lcore_count * rn_ring_footprint(&size->ring);
}

static void *ring_at(void *map, const struct rn_attach_size *size, uint32_t n) {
  return (uint8_t *)map + n * rn_ring_footprint(&size->ring);
}

void *rn_attach_down(void *map, const struct rn_attach_size *size, uint32_t lcore_idx) {
  return ring_at(map, size, 2 * lcore_idx);
}

void *rn_attach_up(void *map, const struct rn_attach_size *size, uint32_t lcore_idx) {
  return ring_at(map, size, 2 * lcore_idx + 1);
}

size_t rn_attach_piece(const struct rn_attach_size *size) {
  const uint32_t cap = size->ring.bytes_cap;
  const bool is_small = cap >= 3 * SMALL_PIECE && cap / PIECES_PER_CAP < SMALL_PIECE;
  return (is_small ? SMALL_PIECE : cap / PIECES_PER_CAP) - sizeof(struct rn_attach_head);
}
