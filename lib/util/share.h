/* lib/util/share.h: how much each of many holders may take of a pool that belongs to all of them.
 * One lcore owns each.
 *
 * A share only counts, in objects or bytes; the pool itself lies elsewhere.
 *
 * How much a holder may have depends on how much of the pool is in use:
 *
 *   0               free                 open         total
 *   | any amount    | at most as much    | reserve:   |
 *   |               | as is still unused | small only |
 *
 * A holding is small while it is at most total / holders: what each holder would have if all of
 * them had the same. Where that is very little, the owner may allow more (`least`). A small holding
 * may grow as long as anything is left. When the pool runs short the owner is asked to make room,
 * which means to end the holder that holds the most. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct rn_share;

/* The pool runs short, and `holder` would hold `wants` of it. True: another holder, which holds at
 * least twice as much, is about to give everything back, so `holder` may take from what is left. */
typedef bool rn_share_make_room(void *ctx, struct rn_share *s, uint32_t holder, uint64_t wants);

struct rn_share_config {
  uint64_t total;                /* what the pool holds, > 0 */
  uint32_t holders;              /* numbered from 0, > 0 */
  uint32_t least;                /* a holding of at most this much is small, too */
  bool whole;                    /* one holder alone may take all but the reserve, not only half */
  rn_share_make_room *make_room; /* NULL: no holder is ended */
  void *ctx;                     /* its first argument */
  /* The pool's name for people: its configuration key. Static; NULL: none. */
  const char *name;
};

struct rn_share {
  uint64_t used;
  uint64_t free, open, total; /* as in the picture */
  uint64_t small;
  uint64_t refused; /* requests that got nothing */
  uint64_t ended;   /* holders ended to make room; counted by make_room */
  rn_share_make_room *make_room;
  void *ctx;
  /* Set while make_room runs because the pool has room, but no piece of it is large enough. Holders
   * of small holdings may then be ended, too. */
  bool in_pieces;
  uint64_t asked_ns; /* kept by make_room: when it last looked for a holder to end */
  uint32_t leaving;  /* kept by make_room: the holder that it ended last; UINT32_MAX: none */
  uint32_t holders;
  const char *name;
  uint64_t held[]; /* by holder */
};

/* Bytes needed, 64-byte aligned; 0 when holders is 0. */
size_t rn_share_footprint(uint32_t holders);
/* Formats mem (64-byte aligned, zeroed), which stays the caller's. Nothing to release. */
void rn_share_init(void *mem, const struct rn_share_config *cfg, struct rn_share **out);
/* The new values apply from now on; cfg->holders must not change. Holdings stay, even if their sum
 * is above the new limit. */
void rn_share_configure(struct rn_share *s, const struct rn_share_config *cfg);

/* From now on make_room is called, with ctx, when the pool runs short. */
void rn_share_end_by(struct rn_share *s, rn_share_make_room *make_room, void *ctx);

/* The slow path of rn_share_may: more than `free` would be in use. */
bool rn_share_ask(struct rn_share *s, uint32_t holder, uint64_t n);
/* Call this when the pool itself had no room for n more, or none in one piece. Counts as refused,
 * and calls make_room. */
void rn_share_empty(struct rn_share *s, uint32_t holder, uint64_t n);

/* Whether holder may have n more. Takes nothing. */
static inline bool rn_share_may(struct rn_share *s, uint32_t holder, uint64_t n) {
  return __builtin_expect(s->used + n <= s->free, 1) || rn_share_ask(s, holder, n);
}
static inline void rn_share_add(struct rn_share *s, uint32_t holder, uint64_t n) {
  s->used += n;
  s->held[holder] += n;
}
/* All n or nothing. */
static inline bool rn_share_take(struct rn_share *s, uint32_t holder, uint64_t n) {
  if (!rn_share_may(s, holder, n))
    return false;
  rn_share_add(s, holder, n);
  return true;
}
static inline void rn_share_give(struct rn_share *s, uint32_t holder, uint64_t n) {
  s->used -= n;
  s->held[holder] -= n;
}

/* How much more holder could take now, without make_room. */
uint64_t rn_share_room(const struct rn_share *s, uint32_t holder);
/* The most that one holder can ever have. */
uint64_t rn_share_most(const struct rn_share *s);

/* Returns the largest holder that holds `least` or more, holds more than a small holding, and is
 * accepted by may_end. UINT32_MAX: there is none. Walks all holders. */
uint32_t rn_share_largest(const struct rn_share *s, uint64_t least,
                          bool (*may_end)(void *ctx, uint32_t holder), void *ctx);

/* Checks that the holdings add up to `used`. RN_OK or RN_ERR_STATE. Slow. */
int rn_share_check(const struct rn_share *s);
