/* lib/quic/tls/strike.c
 *
 *   a cell:   | lap: 1 + serial / cell_count, 16 bits | mark, 16 bits |
 *
 * Cells are never cleared: a thread that stalled could clear one that is in use again. */
#include "quic/tls/strike.h"

#include <string.h>

void rn_strike_init(struct rn_strike *s, rn_strike_cell *cells, uint64_t cell_count,
                    const uint8_t home[RN_STRIKE_HOME_BYTES]) {
  *s = (struct rn_strike){ .cells = cells, .cell_count = cell_count };
  memcpy(s->home, home, sizeof(s->home));
}

struct rn_strike_stamp rn_strike_issue(struct rn_strike *s) {
  struct rn_strike_stamp stamp = { .serial = atomic_fetch_add(&s->issued, 1) };
  memcpy(stamp.home, s->home, sizeof(stamp.home));
  return stamp;
}

enum rn_strike_verdict rn_strike_use(struct rn_strike *s, const struct rn_strike_stamp *stamp,
                                     uint16_t mark) {
  if (memcmp(stamp->home, s->home, sizeof(s->home)) != 0)
    return RN_STRIKE_FOREIGN;
  const uint64_t issued = atomic_load(&s->issued);
  if (stamp->serial >= issued || issued - stamp->serial > s->cell_count)
    return RN_STRIKE_OLD;
  rn_strike_cell *cell = &s->cells[stamp->serial % s->cell_count];
  const uint16_t lap = (uint16_t)(1 + stamp->serial / s->cell_count);
  uint32_t found = atomic_load(cell);
  do {
    const int16_t ahead = (int16_t)(lap - (found >> 16));
    if (ahead < 0) /* a newer ticket has taken the cell since we read `issued` */
      return RN_STRIKE_OLD;
    if (ahead == 0)
      return (uint16_t)found == mark ? RN_STRIKE_REPLAY : RN_STRIKE_USED;
  } while (!atomic_compare_exchange_weak(cell, &found, (uint32_t)lap << 16 | mark));
  return RN_STRIKE_FIRST;
}
