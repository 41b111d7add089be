/* lib/topo/xstats.h: the extended statistics of a network card, in the region. The card's thread in
 * the data plane writes a page, and control reads it. Neither trusts what the page holds.
 *
 * A name keeps its slot for the life of the page, and each value is one atomic word. So a reader
 * needs no lock, and never waits for a writer that has lost its core. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#define RN_XSTATS_MAX        1024U /* of one card */
#define RN_XSTATS_NAME_BYTES 64U

struct rn_topo_view;

/* All zero: the card has not been opened. */
struct rn_xstats_page {
  _Atomic uint64_t read_ns; /* when the values were read */
  _Atomic uint32_t count;
  _Atomic uint32_t omitted; /* values of the last round that found no slot */
  char card[RN_XSTATS_NAME_BYTES];
  char interface[16]; /* not empty: the kernel has the card's counters, under this name */
  _Atomic uint64_t values[RN_XSTATS_MAX];
  char names[RN_XSTATS_MAX][RN_XSTATS_NAME_BYTES];
};

/* The page of port.device, or of member idx of a bond. The pages form an array. NULL: the port has
 * no such card. */
struct rn_xstats_page *rn_topo_xstats(const struct rn_topo_view *v, uint32_t idx);

/* ---- the writer ---- */

/* One pass over a card's values. Set page, and leave the rest zero. */
struct rn_xstats_round {
  struct rn_xstats_page *page;
  uint32_t next_idx, omitted;
  bool written[RN_XSTATS_MAX];
};

/* Names the card, and makes the page visible. now_ns > 0. */
void rn_xstats_open(struct rn_xstats_page *page, const char *card, const char *interface,
                    uint64_t now_ns);
/* Drivers repeat some of DPDK's own names: the first value of a name in a round counts. */
void rn_xstats_put(struct rn_xstats_round *r, const char *name, uint64_t value);
void rn_xstats_end(const struct rn_xstats_round *r, uint64_t now_ns);

/* ---- the reader: its texts are printable ASCII, without quotes and backslashes ---- */

struct rn_xstats_card {
  const struct rn_xstats_page *page;
  uint64_t age_ns;
  uint32_t count, omitted;
  char name[RN_XSTATS_NAME_BYTES];
  char interface[16];
};

/* False: page is NULL, or its card has not been opened. */
bool rn_xstats_card(const struct rn_xstats_page *page, uint64_t now_ns, struct rn_xstats_card *out);
/* Returns value idx < card->count, and writes its name. */
uint64_t rn_xstats_get(const struct rn_xstats_card *card, uint32_t idx,
                       char name[RN_XSTATS_NAME_BYTES]);
