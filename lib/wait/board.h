/* lib/wait/board.h: what makes the queues of one method on all lcores of a director one queue. The
 * calls stay on their lcores. A board shows the turn of each lcore's first call, and has a cell for
 * each worker. So the director keeps one claim at a worker, and its grant goes to the earliest
 * turn:
 *
 *   EMPTY --an lcore claims--> CLAIMED --granted--> OFFERED --lcores take all its room--> EMPTY
 *                                 |
 *                                 +--the grant holds only for its own connection--> SOLO
 *
 * The lcore with the claim may vacate its cell at any time. At a SOLO worker, each lcore keeps a
 * claim of its own. There is no lock. Turns and cells are sequentially consistent. */
#pragma once
#include "wait/overload.h"
#include "wait/slots.h"

#define RN_BOARDS 256U

enum rn_cell_state { RN_CELL_EMPTY, RN_CELL_CLAIMED, RN_CELL_OFFERED, RN_CELL_SOLO };

struct rn_cell {
  uint32_t ticket; /* of the claim */
  uint16_t room;   /* OFFERED: calls that the grant still allows */
  uint8_t state;   /* enum rn_cell_state */
  bool was_passed; /* CLAIMED: the worker has given slots to others since the claim */
};

struct rn_board {
  _Atomic uint64_t users;   /* the queue's id, with the number of its lcores in the lowest byte */
  _Atomic uint64_t waiting; /* lcores that show a turn, a bit for each */
  _Atomic uint64_t rung;    /* of these: their bell has rung for this board */
  _Atomic int32_t room;     /* of all cells. It follows them, so it may be negative briefly */
  _Atomic bool has_vacancy; /* a cell has become EMPTY since an lcore last made claims */
  struct rn_overload overload;
  struct rn_clock clock;
  _Atomic uint64_t turns[RN_SLOTS_LCORES_MAX];
  _Atomic uint64_t cells[]; /* by the worker's index: struct rn_cell */
};

struct rn_boards {
  void *shared; /* rn_boards_bytes, zeroed, 64-byte aligned; NULL: there are no boards */
  uint32_t workers;
};

/* Boards that are never used are never touched. */
size_t rn_boards_bytes(uint32_t workers);

/* The board of the queue with this id; NULL: it has none. Only a user can rely on it. */
struct rn_board *rn_board_find(struct rn_boards all, uint64_t id);
/* Finds or makes it, and counts this lcore as a user. NULL: there is no room. */
struct rn_board *rn_board_join(struct rn_boards all, uint64_t id);
/* The lcore shows no turn, and has vacated its cells. */
void rn_board_leave(struct rn_board *b);

/* ---- turns ---- */

/* turn 0: no call of this lcore waits. Returns whether that is a change. */
bool rn_board_show(struct rn_board *b, const struct rn_slots *p, uint64_t turn);
/* The earliest turn; 0: no call waits. */
uint64_t rn_board_first_turn(const struct rn_board *b);
static inline bool rn_board_others_wait(const struct rn_board *b, const struct rn_slots *p) {
  return (atomic_load(&b->waiting) & ~rn_slots_bit(p)) != 0;
}
/* Whether the lcores with earlier turns leave any room for a call of this one. */
bool rn_board_has_room(const struct rn_board *b, const struct rn_slots *p, uint64_t turn);
/* Rings the lcores that can take room, or else the first one if a worker lacks a claim. */
void rn_board_ring(struct rn_board *b, struct rn_slots *p);
/* Whether this lcore was rung since it last asked. */
bool rn_board_rang(struct rn_board *b, const struct rn_slots *p);

/* ---- cells ---- */

/* A copy of the worker's cell. */
struct rn_cell rn_board_cell(const struct rn_board *b, uint32_t worker);
static inline bool rn_cell_has_claim(struct rn_cell c) {
  return c.state == RN_CELL_CLAIMED || c.state == RN_CELL_OFFERED;
}

/* False: the cell was not EMPTY. */
bool rn_board_claim(struct rn_board *b, uint32_t worker, uint32_t ticket);
/* Gives a CLAIMED cell another value. For the lcore with its claim. */
void rn_board_update(struct rn_board *b, uint32_t worker, struct rn_cell next);
/* Ends the claim with this ticket. next: EMPTY or SOLO. Returns the room that it still had. */
uint32_t rn_board_vacate(struct rn_board *b, uint32_t worker, uint32_t ticket,
                         enum rn_cell_state next);
/* Makes a SOLO cell EMPTY. */
void rn_board_reunite(struct rn_board *b, uint32_t worker);
/* Takes room for one call. Returns the ticket that the call has to carry; 0: there was no room. */
uint32_t rn_board_take(struct rn_board *b, uint32_t worker);
