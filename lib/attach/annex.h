/* lib/attach/annex.h: memory behind the rings of a region, for what must not wait in a ring.
 *
 * rpcnet-control adds it for applications of version 3 or later. Both sides see that by the size of
 * the region. It begins as zeros, and only the pages that are used take memory. */
#pragma once
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "attach/calls.h"

#define RN_ANNEX_UNASKED_LEAST 1024u /* an answer or item of this length is never offered */
#define RN_ANNEX_ENTRIES       1024u
#define RN_ANNEX_TEXT_BYTES    (4u << 20)
#define RN_ANNEX_FIRST_LCORES  32U /* a node with more has the annex's last part too */
#define RN_ANNEX_SEALED        (UINT64_C(1) << 63)

/* In rn_annex.text, from `at`: the name of a method, and then its description. */
struct rn_annex_entry {
  uint32_t at, name_bytes, description_bytes;
};

struct rn_annex_lcores {
  /* Each lcore writes its own. A longer answer or item needs RN_UP_OFFER; 0: none does. */
  _Atomic uint32_t unasked_bytes[RN_ANNEX_FIRST_LCORES];
  /* For each lcore: one more than the calls that the application has taken out of its ring, or 0 if
   * it does not count them. The lcore adds RN_ANNEX_SEALED when the attachment ends. */
  _Atomic uint64_t taken[RN_ANNEX_FIRST_LCORES];
};

struct rn_annex {
  struct rn_annex_lcores first;

  /* The application writes these, and only appends. */
  _Atomic uint32_t entry_count;
  uint32_t text_bytes;
  struct rn_annex_entry entries[RN_ANNEX_ENTRIES];
  char text[RN_ANNEX_TEXT_BYTES];

  struct rn_annex_lcores further;
};
static_assert(RN_ATTACH_LCORES_MAX <= 2 * RN_ANNEX_FIRST_LCORES, "each lcore has its part");

static inline size_t rn_annex_bytes(uint32_t lcores) {
  return lcores > RN_ANNEX_FIRST_LCORES ? sizeof(struct rn_annex)
                                        : offsetof(struct rn_annex, further);
}

static inline _Atomic uint32_t *rn_annex_unasked(struct rn_annex *x, size_t lcore_idx) {
  return &(lcore_idx < RN_ANNEX_FIRST_LCORES ? &x->first : &x->further)
              ->unasked_bytes[lcore_idx % RN_ANNEX_FIRST_LCORES];
}

static inline _Atomic uint64_t *rn_annex_taken(struct rn_annex *x, size_t lcore_idx) {
  return &(lcore_idx < RN_ANNEX_FIRST_LCORES ? &x->first : &x->further)
              ->taken[lcore_idx % RN_ANNEX_FIRST_LCORES];
}

/* The bytes to map of a region whose file has file_bytes: the rings, and the annex if it fits. */
size_t rn_annex_map_bytes(const struct rn_attach_size *size, size_t file_bytes);
/* The annex of a region that was mapped so. NULL: it has none. */
struct rn_annex *rn_annex_of(void *map, const struct rn_attach_size *size, size_t map_bytes);

/* For the application, before it serves a method: it will call rn_annex_take_call for each call. */
void rn_annex_count_calls(struct rn_annex *x, uint32_t lcores);

/* For the application: it has found a call in the ring of this lcore. False: it must not run the
 * call, which the lcore may have given to another service. */
static inline bool rn_annex_take_call(struct rn_annex *x, size_t lcore_idx) {
  return (atomic_fetch_add(rn_annex_taken(x, lcore_idx), 1) & RN_ANNEX_SEALED) == 0;
}

/* For an lcore that has sent `given` calls. Returns how many of the last ones the application will
 * never run. Any content of x is safe. */
uint64_t rn_annex_seal(struct rn_annex *x, uint32_t lcore_idx, uint64_t given);

/* For the application: adds the description of a method. False: there is no room. */
bool rn_annex_add(struct rn_annex *x, const char *name, const char *description, size_t len);

/* For an lcore: the method's latest description, of *len bytes. NULL: there is none. Any content of
 * x is safe, and the application may still change the bytes. */
const char *rn_annex_find(const struct rn_annex *x, const void *name, size_t name_bytes,
                          size_t *len);
