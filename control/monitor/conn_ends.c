/* control/monitor/conn_ends.c */
#include "control/monitor/conn_ends.h"

#include "control/node/node.h"
#include "quic/close_text.h"
#include "sys/clock.h"

#define EVERY_NS UINT64_C(1000000000)
#define BURST    10

static void log_greedy(uint32_t lcore_idx, const struct rn_msg *m) {
  char addr[RN_ADDR_TEXT_BYTES];
  const uint64_t number = m->conn_ended.number;
  rn_warn("connection %u.%u.%u of %s closed: its client held most of %.*s, and little was left",
          lcore_idx, (uint32_t)number, (uint32_t)(number >> 32),
          rn_addr_text(&m->conn_ended.peer, addr), (int)m->tail_bytes, (const char *)m->tail);
}

static void log_refused(const struct rn_msg_conn_ended *m) {
  char addr[RN_ADDR_TEXT_BYTES], text[RN_QUIC_CLOSE_TEXT_BYTES];
  const struct rn_quic_close why = {
    .kind = m->kind, .code = m->code, .app = m->is_app != 0, .library_error = m->library_error
  };
  rn_warn("%s %s: %s",
          why.app || why.library_error != 0 ? "lost the connection with" : "no connection to",
          rn_addr_text(&m->peer, addr), rn_quic_close_text(&why, text, sizeof(text)));
}

void rn_conn_ends_log(struct rn_conn_ends *e, uint32_t lcore_idx, const struct rn_msg *m,
                      uint64_t now_ns) {
  const bool greedy = m->tail_bytes > 0;
  uint64_t held_back;
  if (!rn_log_may(greedy ? &e->greedy : &e->refused, now_ns, EVERY_NS, BURST, &held_back))
    return;
  if (held_back > 0)
    rn_warn("%llu more lines like the next one were suppressed", (unsigned long long)held_back);
  if (greedy)
    log_greedy(lcore_idx, m);
  else
    log_refused(&m->conn_ended);
}

static void on_conn_ended(struct rn_node *n, uint32_t lcore_idx, const struct rn_msg *m) {
  rn_conn_ends_log(&n->conn_ends, lcore_idx, m, rn_sys_now_ns());
}

const struct rn_feature rn_feature_conn_ends = { .messages = RN_FEATURE_WANTS(CONN_ENDED),
                                                 .message = on_conn_ended };
