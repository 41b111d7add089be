/* lib/rpc/client_answer.c: answers with blocks, in pieces of every size. The test plays
 * lib/quic. */
#include "rn_cases.h"

#include "quic/liveness.h"
#include "quic/window.h"
#include "rpc/client.h"
#include "util/err.h"
#include "util/wheel.h"

/* ---- one stream that takes all bytes ---- */

struct rn_quic_stream {
  void *user;
};
static struct rn_quic_stream stream;

#pragma GCC diagnostic ignored "-Wunused-parameter"
bool rn_quic_conn_has_blocks(const struct rn_quic_conn *c) { return true; }
bool rn_quic_conn_has_room(const struct rn_quic_conn *c, size_t len) { return true; }
int rn_quic_stream_open(struct rn_quic_conn *c, struct rn_quic_stream **out) {
  *out = &stream;
  return RN_OK;
}
void rn_quic_stream_set_user(struct rn_quic_stream *s, void *user) { s->user = user; }
void *rn_quic_stream_user(const struct rn_quic_stream *s) { return s->user; }
void rn_quic_stream_stop(struct rn_quic_stream *s, uint64_t code) {}
void rn_quic_stream_reset(struct rn_quic_stream *s, uint64_t code) {}
uint64_t rn_quic_stream_queued(const struct rn_quic_stream *s) { return 0; }
int rn_quic_stream_write(struct rn_quic_stream *s, const void *data, size_t len, bool fin) {
  return RN_OK;
}
int rn_quic_stream_writev(struct rn_quic_stream *s, const struct rn_quic_part *parts, size_t count,
                          bool fin) {
  return RN_OK;
}
int rn_quic_stream_message(struct rn_quic_stream *s, size_t len, uint8_t **out) {
  return RN_ERR_TOOBIG;
}
int rn_quic_stream_lend(struct rn_quic_stream *s, const struct rn_quic_part *head,
                        const struct rn_quic_loan *loan) {
  return RN_OK;
}
uint8_t *rn_quic_stream_more(struct rn_quic_stream *s, size_t len) { return NULL; }
int64_t rn_quic_stream_id(const struct rn_quic_stream *s) { return 0; }
struct rn_quic_conn *rn_quic_stream_conn(const struct rn_quic_stream *s) { return NULL; }
uint64_t rn_quic_conn_min_rtt_ns(struct rn_quic_conn *c) { return 0; }
bool rn_quic_stream_was_refused(const struct rn_quic_stream *s) { return false; }
void rn_quic_stream_expect(struct rn_quic_stream *s, uint8_t *at, size_t room) {}
void rn_quic_stream_paid_by(struct rn_quic_stream *s, const struct rn_quic_conn *c) {}
void rn_quic_stream_consume(struct rn_quic_stream *s, size_t n) {}
void rn_quic_stream_consume_conn(struct rn_quic_stream *s, size_t n) {}
void rn_quic_stream_consume_own(struct rn_quic_stream *s, size_t n) {}
void rn_quic_stream_nudge(struct rn_quic_stream *s) {}
void rn_quic_stream_grant(struct rn_quic_stream *s, size_t n) {}
void rn_quic_stream_watch(struct rn_quic_stream *s) {}
struct rn_quic_window rn_quic_stream_window(const struct rn_quic_stream *s) {
  return (struct rn_quic_window){ 0 };
}
uint64_t rn_quic_stream_acked(const struct rn_quic_stream *s) { return 0; }
bool rn_quic_stream_is_acknowledged(const struct rn_quic_stream *s) { return true; }
uint64_t rn_quic_stream_unsent(const struct rn_quic_stream *s) { return 0; }
uint64_t rn_quic_stream_credit_left(const struct rn_quic_stream *s) { return 1; }
uint64_t rn_quic_stream_credit_end(const struct rn_quic_stream *s) { return 1; }
bool rn_quic_stream_has_plenty(const struct rn_quic_stream *s, size_t len) { return true; }
size_t rn_quic_conn_loan_bytes(const struct rn_quic_conn *c, size_t len) { return len; }

/* ---- a call whose events are written down ---- */

static char seen[256];
static bool pauses, paused;

#define NOTE(...) (void)snprintf(seen + strlen(seen), sizeof(seen) - strlen(seen), __VA_ARGS__)

static void on_status(void *user, const struct rn_status *s) {
  struct rn_fields rest = s->fields;
  struct rn_metadata m;
  NOTE("[%u", s->code);
  if (s->text != NULL)
    NOTE(" %.*s", s->text_bytes, s->text);
  while (rn_metadata_next(&rest, &m))
    NOTE(" %.*s=%.*s", (int)m.key_bytes, m.key, (int)m.value_bytes, (const char *)m.value);
  NOTE("%s] ", (s->has & RN_HAS(NOT_RUN)) != 0 ? " not run" : "");
}

static void on_item(void *user, struct rn_rpc_client_call *c, const uint8_t *data, size_t len) {
  NOTE("%.*s ", (int)len, (const char *)data);
  if (pauses)
    rn_rpc_client_pause(c);
  paused = pauses;
}

static void on_done(void *user, struct rn_rpc_client_call *c, const struct rn_rpc_result *r) {
  if (r->status != NULL)
    on_status(user, r->status);
  if (r->data != NULL)
    NOTE("%.*s ", (int)r->len, (const char *)r->data);
  NOTE("%s", r->err == RN_OK ? "ok" : r->text);
}

enum ending { OPEN = -2, FIN = -1 }; /* or the code of a reset */

struct row {
  const char *bytes;
  size_t len;
  bool streaming;
  int ending;
  const char *want;
};

static void play(const struct row *row, size_t piece, void *mem,
                 const struct rn_rpc_client_limits *lim) {
  static const struct rn_rpc_stream_events events = { .item = on_item,
                                                      .done = on_done,
                                                      .head = on_status };
  static struct rn_wheel wheel;
  struct rn_rpc_client *v = NULL;
  struct rn_rpc_client_call *c = NULL;
  rn_wheel_init(&wheel, 1);
  assert_int_equal(rn_rpc_client_init(mem, lim, 1000, &wheel, &v), RN_OK);
  seen[0] = '\0';
  paused = false;
  assert_int_equal(row->streaming ? rn_rpc_client_stream(v, NULL, "abc", 0, &events, NULL, &c)
                                  : rn_rpc_client_call(v, NULL, "abc", "", 0, 0, on_done, NULL, &c),
                   RN_OK);
  for (size_t at = 0; at < row->len; at += piece)
    rn_rpc_client_stream_data(NULL, &stream, (const uint8_t *)row->bytes + at,
                              row->len - at < piece ? row->len - at : piece, false);
  if (row->ending == FIN)
    rn_rpc_client_stream_data(NULL, &stream, NULL, 0, true);
  else if (row->ending != OPEN)
    rn_rpc_client_stream_reset(NULL, &stream, (uint64_t)row->ending);
  while (paused) {
    paused = false;
    rn_rpc_client_resume(c);
  }
  if (strcmp(seen, row->want) != 0)
    fail_msg("pieces of %zu, pauses %d: \"%s\", not \"%s\"", piece, pauses, seen, row->want);
  assert_int_equal(rn_rpc_client_calls(v), 0);
  assert_int_equal(rn_rpc_client_check(v), RN_OK);
}

#define BYTES(text) text, sizeof(text) - 1
#define ID          "\1\0\0\0\0\0\0\0"
#define RESULT      ID "\1\2\0\0\0\0\0\0\0hi\0"
#define ERROR       ID "\0\1\2\0\0\0\0\0\0\0no"
#define ITEMS       "\1\0\0\0x\2\0\0\0yz"
#define END         "\0\0\0\0"
#define ENTRY       "\5\3\1kv"
#define NOT_FOUND   "\11\1\5"
#define INVALID     "Stream error: Invalid status"
#define CUT_SHORT   "Connection error: Stream closed unexpectedly"

TEST(each_answer_is_read_in_pieces_of_any_size) {
  static const struct row rows[] = {
    { BYTES("\0" RESULT), false, OPEN, "hi ok" },
    { BYTES("\5" ENTRY RESULT), false, OPEN, "[0 k=v] hi ok" },
    { BYTES("\100\5" ENTRY RESULT), false, OPEN, "[0 k=v] hi ok" },
    { BYTES("\12" NOT_FOUND ENTRY "\16\0" ERROR), false, OPEN, "[5 k=v not run] Stream error: no" },
    { BYTES("\5" ENTRY), false, FIN, CUT_SHORT },
    { BYTES("\5\5\3"), false, FIN, CUT_SHORT },
    { BYTES("\2\5\7" RESULT), false, OPEN, INVALID },
    { BYTES("\141"), false, OPEN, INVALID }, /* too long, at its first byte */
    { BYTES(""), false, RN_RESET_BLOCK_TOO_LARGE,
      "[8 not run] Stream error: The context of the call is too large" },
    { BYTES(""), false, 0, "Connection error: The stream was reset by the peer" },
    { BYTES("\0" ITEMS END "\0"), true, OPEN, "x yz ok" },
    { BYTES("\0" ITEMS END), true, FIN, "x yz ok" },
    { BYTES("\5" ENTRY ITEMS END "\7" NOT_FOUND "\13\2no"), true, OPEN, "[0 k=v] x yz [5 no] ok" },
    { BYTES("\0" ITEMS END "\7" NOT_FOUND), true, FIN, "x yz " CUT_SHORT },
    { BYTES("\0" ITEMS), true, FIN, "x yz " CUT_SHORT },
    { BYTES("\0" ITEMS END "\3\13\1\377"), true, OPEN, "x yz " INVALID },
    { BYTES("\141"), true, OPEN, INVALID },
    { BYTES(""), true, RN_RESET_BLOCK_MALFORMED,
      "[3 not run] Stream error: The context of the call is malformed" },
  };
  const struct rn_rpc_client_limits lim = { .calls = 1, .body_bytes = 65536 };
  void *mem = aligned_alloc(64, rn_rpc_client_footprint(&lim));
  for (const struct row *row = rows; row < rows + sizeof(rows) / sizeof(rows[0]); row++) {
    for (size_t i = 2; i < 2 * (row->len + 2); i++) {
      pauses = i % 2 != 0;
      play(row, i / 2, mem, &lim);
    }
  }
  free(mem);
}
