/* lib/wait/dispatch_board.c: what a queue shows to the other lcores, and learns from them. */
#include "wait/dispatch_priv.h"

/* A pinned queue waits for one worker, whose own queue orders the claims of all lcores. */
void board_join(struct rn_dispatch_queue *q) {
  if (q->board != NULL || q->is_pinned || q->is_of_route)
    return;
  q->board = rn_board_join(q->d->p.boards, q->id);
  q->d->slots.listeners += q->board != NULL;
  if (q->board != NULL && !q->is_counted)
    rn_queue_use_clock(&q->jobs, &q->board->clock);
}

void board_leave(struct rn_dispatch_queue *q) {
  if (!q->is_counted)
    rn_queue_use_clock(&q->jobs, NULL);
  rn_board_leave(q->board);
  q->board = NULL;
  q->d->slots.listeners--;
}

void board_show(struct rn_dispatch_queue *q, const struct rn_queue_entry *w) {
  q->has_news |= rn_board_show(q->board, &q->d->slots, w != NULL ? w->turn : 0);
}

/* A turn that is shown too early does no harm: the queue is rung, and then corrects it. */
void board_show_newcomer(struct rn_dispatch_queue *q) {
  const struct rn_slots *p = &q->d->slots;
  const struct rn_queue_entry *first = rn_turns_first(&q->jobs.turns);
  if ((atomic_load(&q->board->waiting) & rn_slots_bit(p)) != 0 &&
      first->turn >= atomic_load(&q->board->turns[p->p.lcore_idx]))
    return;
  board_show(q, first);
  if (atomic_load(&q->board->room) > 0)
    queue_wake(q, 0);
}

void board_tell(struct rn_dispatch_queue *q) {
  if (!q->has_news)
    return;
  q->has_news = false;
  rn_board_ring(q->board, &q->d->slots);
  dispatch_heed_bell(q->d);
}
