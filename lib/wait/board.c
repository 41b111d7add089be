/* lib/wait/board.c */
#include "wait/board.h"

#include <assert.h>
#include <string.h>

#include "util/layout.h"

#define PROBES     8U
#define USERS_MASK UINT64_C(0xff)

static_assert(sizeof(struct rn_cell) == sizeof(uint64_t), "a cell is one atomic word");

static size_t stride_of(uint32_t workers) {
  return rn_round64(sizeof(struct rn_board) + workers * sizeof(uint64_t));
}

size_t rn_boards_bytes(uint32_t workers) { return RN_BOARDS * stride_of(workers); }

static struct rn_board *board_at(struct rn_boards all, uint64_t id, uint32_t probe) {
  return (void *)((uint8_t *)all.shared + (id + probe) % RN_BOARDS * stride_of(all.workers));
}

struct rn_board *rn_board_find(struct rn_boards all, uint64_t id) {
  for (uint32_t i = 0; all.shared != NULL && i < PROBES; i++) {
    const uint64_t users = atomic_load(&board_at(all, id, i)->users);
    if (users >> 8 == (id & UINT64_MAX >> 8) && (users & USERS_MASK) != 0)
      return board_at(all, id, i);
  }
  return NULL;
}

/* In a race a queue can get two boards. Their lcores then act as two directors for a while. */
struct rn_board *rn_board_join(struct rn_boards all, uint64_t id) {
  struct rn_board *own = rn_board_find(all, id);
  for (uint32_t i = own != NULL ? 0 : 1; all.shared != NULL && i <= PROBES; i++) {
    struct rn_board *b = i == 0 ? own : board_at(all, id, i - 1);
    for (uint64_t users = atomic_load(&b->users);
         (users & USERS_MASK) == 0 || (users & ~USERS_MASK) == id << 8;) {
      if (!atomic_compare_exchange_weak(&b->users, &users, id << 8 | ((users & USERS_MASK) + 1)))
        continue;
      if ((users & ~USERS_MASK) != id << 8) {
        atomic_store(&b->clock.served_ns, 0);
        atomic_store(&b->overload.usual_ns, 0);
      }
      return b;
    }
  }
  return NULL;
}

void rn_board_leave(struct rn_board *b) { atomic_fetch_sub(&b->users, 1); }

/* ---- turns ---- */

bool rn_board_show(struct rn_board *b, const struct rn_slots *p, uint64_t turn) {
  _Atomic uint64_t *own = &b->turns[p->p.lcore_idx];
  const uint64_t bit = rn_slots_bit(p);
  const bool was_shown = (atomic_load(&b->waiting) & bit) != 0;
  if (was_shown ? atomic_load(own) == turn : turn == 0)
    return false;
  if (turn == 0) {
    atomic_fetch_and(&b->waiting, ~bit);
    return true;
  }
  atomic_store(own, turn);
  if (!was_shown)
    atomic_fetch_or(&b->waiting, bit);
  return true;
}

uint64_t rn_board_first_turn(const struct rn_board *b) {
  const uint64_t waiting = atomic_load(&b->waiting);
  return waiting != 0 ? atomic_load(&b->turns[rn_lcores_first(b->turns, waiting)]) : 0;
}

bool rn_board_has_room(const struct rn_board *b, const struct rn_slots *p, uint64_t turn) {
  const int32_t room = atomic_load(&b->room);
  return room > 0 && (uint32_t)room >
                         rn_lcores_before(b->turns, atomic_load(&b->waiting), p->p.lcore_idx, turn);
}

void rn_board_ring(struct rn_board *b, struct rn_slots *p) {
  const uint64_t waiting = atomic_load(&b->waiting);
  const int32_t room = atomic_load(&b->room);
  const int32_t count = room > 0 ? room : atomic_load(&b->has_vacancy);
  uint64_t first = count >= __builtin_popcountll(waiting) ? waiting : 0;
  for (int32_t i = 0; i < count && first != waiting; i++)
    first |= UINT64_C(1) << rn_lcores_first(b->turns, waiting & ~first);
  if (first == 0)
    return;
  atomic_fetch_or(&b->rung, first);
  rn_slots_ring(p, first);
}

bool rn_board_rang(struct rn_board *b, const struct rn_slots *p) {
  const uint64_t bit = rn_slots_bit(p);
  return (atomic_load(&b->rung) & bit) != 0 && (atomic_fetch_and(&b->rung, ~bit) & bit) != 0;
}

/* ---- cells ---- */

static uint64_t word_of(struct rn_cell c) {
  uint64_t word;
  memcpy(&word, &c, sizeof(word));
  return word;
}

struct rn_cell rn_board_cell(const struct rn_board *b, uint32_t worker) {
  const uint64_t word = atomic_load(&b->cells[worker]);
  struct rn_cell c;
  memcpy(&c, &word, sizeof(c));
  return c;
}

/* False: the cell had another value. The board's sums follow the change. */
static bool exchange(struct rn_board *b, uint32_t worker, struct rn_cell was, struct rn_cell next) {
  uint64_t expected = word_of(was);
  if (!atomic_compare_exchange_strong(&b->cells[worker], &expected, word_of(next)))
    return false;
  if (next.room != was.room)
    atomic_fetch_add(&b->room, next.room - was.room);
  if (!rn_cell_has_claim(next))
    atomic_store(&b->has_vacancy, true);
  return true;
}

bool rn_board_claim(struct rn_board *b, uint32_t worker, uint32_t ticket) {
  return exchange(b, worker, (struct rn_cell){ 0 },
                  (struct rn_cell){ .ticket = ticket, .state = RN_CELL_CLAIMED });
}

void rn_board_update(struct rn_board *b, uint32_t worker, struct rn_cell next) {
  (void)exchange(b, worker, rn_board_cell(b, worker), next);
}

uint32_t rn_board_vacate(struct rn_board *b, uint32_t worker, uint32_t ticket,
                         enum rn_cell_state next) {
  for (struct rn_cell c; (c = rn_board_cell(b, worker)).ticket == ticket;) {
    if (exchange(b, worker, c, (struct rn_cell){ .state = (uint8_t)next }))
      return c.room;
  }
  return 0;
}

void rn_board_reunite(struct rn_board *b, uint32_t worker) {
  (void)exchange(b, worker, (struct rn_cell){ .state = RN_CELL_SOLO }, (struct rn_cell){ 0 });
}

uint32_t rn_board_take(struct rn_board *b, uint32_t worker) {
  for (struct rn_cell c; (c = rn_board_cell(b, worker)).room > 0;) {
    struct rn_cell next = c;
    if (exchange(b, worker, c, --next.room > 0 ? next : (struct rn_cell){ 0 }))
      return c.ticket;
  }
  return 0;
}
