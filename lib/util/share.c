/* lib/util/share.c */
#include "util/share.h"
#include "util/err.h"
#include "util/require.h"

#define RESERVE_SHIFT 4 /* a sixteenth of the pool */

size_t rn_share_footprint(uint32_t holders) {
  size_t bytes = sizeof(struct rn_share) + holders * sizeof(uint64_t);
  return holders != 0 ? (bytes + 63) & ~(size_t)63 : 0;
}

void rn_share_configure(struct rn_share *s, const struct rn_share_config *cfg) {
  const uint64_t even = cfg->total / cfg->holders, small = even > cfg->least ? even : cfg->least,
                 open = cfg->total - (cfg->total >> RESERVE_SHIFT);
  s->free = cfg->whole ? open : cfg->total / 2;
  s->open = open;
  s->total = cfg->total;
  s->small = small > 0 ? small : 1;
  s->make_room = cfg->make_room;
  s->ctx = cfg->ctx;
  s->name = cfg->name;
}

void rn_share_init(void *mem, const struct rn_share_config *cfg, struct rn_share **out) {
  struct rn_share *s = mem;
  *s = (struct rn_share){ .leaving = UINT32_MAX, .holders = cfg->holders };
  rn_share_configure(s, cfg);
  *out = s;
}

void rn_share_end_by(struct rn_share *s, rn_share_make_room *make_room, void *ctx) {
  s->make_room = make_room;
  s->ctx = ctx;
}

static bool room_is_made(struct rn_share *s, uint32_t holder, uint64_t wants) {
  return s->make_room != NULL && s->make_room(s->ctx, s, holder, wants);
}

bool rn_share_ask(struct rn_share *s, uint32_t holder, uint64_t n) {
  const uint64_t used = s->used + n, held = s->held[holder] + n;
  if (used <= s->free)
    return true;
  if (used > s->total) {
    rn_share_empty(s, holder, n);
    return false;
  }
  if (held <= s->small) {
    /* In the second half of the reserve, make room early: before a small holding is refused. */
    if (used > s->open + (s->total - s->open) / 2)
      (void)room_is_made(s, holder, held);
    return true;
  }
  if ((used <= s->open && held <= s->open - used) || room_is_made(s, holder, held))
    return true;
  s->refused++;
  return false;
}

void rn_share_empty(struct rn_share *s, uint32_t holder, uint64_t n) {
  s->refused++;
  s->in_pieces = s->used + n <= s->total;
  (void)room_is_made(s, holder, s->held[holder] + n);
  s->in_pieces = false;
}

static uint64_t most_of(uint64_t a, uint64_t b) { return a > b ? a : b; }
static uint64_t left_of(uint64_t limit, uint64_t used) { return limit > used ? limit - used : 0; }

uint64_t rn_share_room(const struct rn_share *s, uint32_t holder) {
  const uint64_t held = s->held[holder], left = left_of(s->total, s->used);
  const uint64_t fair =
      left_of(left_of(s->open, s->used), held) / 2; /* held + n <= open - used - n */
  const uint64_t room = most_of(most_of(left_of(s->free, s->used), left_of(s->small, held)), fair);
  return room < left ? room : left;
}

uint64_t rn_share_most(const struct rn_share *s) { return most_of(s->free, s->small); }

uint32_t rn_share_largest(const struct rn_share *s, uint64_t least,
                          bool (*may_end)(void *ctx, uint32_t holder), void *ctx) {
  uint32_t found = UINT32_MAX;
  uint64_t most = most_of(least, s->small + 1);
  for (uint32_t i = 0; i < s->holders; i++) {
    if (s->held[i] < most || !may_end(ctx, i))
      continue;
    found = i;
    most = s->held[i] + 1;
  }
  return found;
}

int rn_share_check(const struct rn_share *s) {
  uint64_t held = 0;
  for (uint32_t i = 0; i < s->holders; i++)
    held += s->held[i];
  RN_REQUIRE(held == s->used);
  return RN_OK;
}
