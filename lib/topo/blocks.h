/* lib/topo/blocks.h: the block list: IP prefixes whose packets are dropped. rpcnetd keeps its
 * memory, so the list outlives the other two processes. Control writes it, and all lcores read it
 * at the same time; the data plane cannot write to it. The XDP program has a copy of the table.
 *
 * Only pages that are used take memory: up to 8 MiB. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "config/config.h"
#include "topo/block_table.h"

/* A prefix, as control reads it again. */
struct rn_blocks_entry {
  uint8_t ip[16];
  uint8_t family; /* 0: none */
  uint8_t bits;
  uint8_t zero[6];
};

struct rn_blocks {
  struct rn_block_table table;
  /* Read and written by control only. */
  uint32_t count;
  uint32_t changing; /* 1 while an entry is written: rn_blocks_open repairs after a crash */
  uint32_t of_length4[33];
  uint32_t of_length6[129];
  struct rn_blocks_entry entries[RN_BLOCKS_SLOTS]; /* same index as table.marks */
};

/* Prepares the list for its writer. key: random, for a list that was never written. */
void rn_blocks_open(struct rn_blocks *b, const uint64_t key[2]);

/* Copies p to *out with its host bits cleared. True if any was set, as in 192.0.2.1/24. */
bool rn_blocks_trim(const struct rn_config_prefix *p, struct rn_config_prefix *out);

/* Adds a prefix whose host bits are 0. RN_OK; RN_ERR_EXIST; RN_ERR_LIMIT: the list is full. */
int rn_blocks_add(struct rn_blocks *b, const struct rn_config_prefix *p);
/* RN_OK or RN_ERR_NOENT. */
int rn_blocks_remove(struct rn_blocks *b, const struct rn_config_prefix *p);

/* Brings a copy of the table up to date after prefix p was added or removed. p NULL: compares all
 * of the table. */
void rn_blocks_mirror(const struct rn_blocks *b, const struct rn_config_prefix *p,
                      struct rn_block_table *copy);

/* Finds the next prefix at or after slot *at, and moves *at past it. Begin with 0. False: there is
 * none. */
bool rn_blocks_next(const struct rn_blocks *b, uint32_t *at, struct rn_config_prefix *out);

/* Whether the list has this address (4 or 16 bytes, by family). For lcores; any contents of the
 * list are safe. */
bool rn_blocks_has(const struct rn_blocks *b, uint8_t family, const uint8_t *ip);

/* Whether the prefix has this address. */
bool rn_blocks_covers(const struct rn_config_prefix *p, const struct rn_addr *addr);
