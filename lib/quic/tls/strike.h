/* lib/quic/tls/strike.h: the strike register, which lets a session ticket bring early data only
 * once (RFC 8446 section 8.1). All lcores of a process share one; any thread may call issue and
 * use.
 *
 * Each ticket carries the register's random `home` and a serial number. The register has a cell for
 * each of its newest tickets:
 *
 *   serial:   ... too old | issued - cell_count ... issued - 1 | not issued yet
 *
 * A cell says which of the tickets that share it was used last, and by which ClientHello.
 *
 * Only the home of a ticket accepts early data with it. So nodes share nothing, and a process that
 * has just started need not wait before it accepts early data. No clock is involved, and no answer
 * depends on load: a ticket that was used, or is too old, stays so for ever. */
#pragma once
#include <stdatomic.h>
#include <stdint.h>

#define RN_STRIKE_HOME_BYTES 16

typedef _Atomic uint32_t rn_strike_cell;

struct rn_strike {
  uint8_t home[RN_STRIKE_HOME_BYTES];
  rn_strike_cell *cells;
  uint64_t cell_count;
  _Atomic uint64_t issued;
};

/* What a ticket carries. No padding. */
struct rn_strike_stamp {
  uint8_t home[RN_STRIKE_HOME_BYTES];
  uint64_t serial;
};

enum rn_strike_verdict {
  RN_STRIKE_FIRST,   /* the ticket was not used before */
  RN_STRIKE_REPLAY,  /* it was used, with the same mark */
  RN_STRIKE_USED,    /* it was used, with another mark */
  RN_STRIKE_OLD,     /* cell_count newer tickets were issued */
  RN_STRIKE_FOREIGN, /* another register has issued it */
};

/* cells[0..cell_count) are zeroed, stay the caller's, and are not touched before the first use;
 * cell_count >= 1. home: random bytes, never used for another register. */
void rn_strike_init(struct rn_strike *s, rn_strike_cell *cells, uint64_t cell_count,
                    const uint8_t home[RN_STRIKE_HOME_BYTES]);

/* The stamp for a new ticket. */
struct rn_strike_stamp rn_strike_issue(struct rn_strike *s);

/* Notes a use of the ticket. mark tells ClientHellos apart. Any stamp is safe.
 * Returns RN_STRIKE_FIRST at most once for each stamp. */
enum rn_strike_verdict rn_strike_use(struct rn_strike *s, const struct rn_strike_stamp *stamp,
                                     uint16_t mark);
