/* tests/fuzz/fuzz_sessions.c: changes the saved sessions of a client, and loads them. The sessions
 * are made in each run, so that the corpus holds no secret. The input is a list of edits:
 *
 *   2 octets    position, modulo the length
 *   1 octet     how many octets to remove there
 *   1 octet     how many octets to insert; they follow
 *
 * Checked: what was loaded can be saved and loaded again. A dial with it, with early data if
 * possible, leaves nothing behind. Without edits, the server accepts the early data. */
#include "fuzz.h"

#include "duo.h"
#include "quic/sessions.h"
#include "quic/tls/strike.h"
#include "quic/tls/tls.h"
#include "util/err.h"

#define STRIKE_CELLS 64u

struct sessions {
  uint8_t bytes[8192];
  size_t len;
};

static struct duo d;

static struct rn_quic *client(void) { return d.sides[DUO_CLIENT].q; }

/* Each time the same server, which has not seen a ticket yet, and a client without sessions. */
static void begin(void) {
  static const uint8_t keys[RN_TLS_TICKET_KEY_BYTES], home[RN_STRIKE_HOME_BYTES];
  static rn_strike_cell cells[STRIKE_CELLS];
  static struct rn_strike strike;
  static struct rn_quic_tls *server_tls;
  struct rn_quic_params *server = &d.sides[DUO_SERVER].params;
  struct rn_quic_tls_config cfg = { .session_tickets = true };
  duo_prepare(&d);
  d.sides[DUO_CLIENT].params.tls = duo_tls_new(DUO_CLIENT, &cfg);
  if (server_tls == NULL) {
    rn_strike_init(&strike, cells, STRIKE_CELLS, home);
    cfg.ticket_keys = keys;
    cfg.strike = &strike;
    server_tls = duo_tls_new(DUO_SERVER, &cfg);
  }
  server->tls = server_tls;
  server->config.early_data = true;
  server->config.address_token_ns = 3600000 * DUO_MS;
  duo_start(&d);
}

static void end(void) {
  duo_end(&d, true);
  rn_quic_tls_free(d.sides[DUO_CLIENT].params.tls);
}

static void save(struct sessions *s) {
  s->len = rn_quic_sessions_save(client(), s->bytes, sizeof(s->bytes));
}

static int load(const struct sessions *s) {
  uint8_t *exact = fuzz_exact(s->bytes, s->len);
  const int err = rn_quic_sessions_load(client(), exact, s->len);
  fuzz_free(exact, s->len);
  return err;
}

static void edit(struct sessions *s, struct fuzz_in *in) {
  const size_t at = fuzz_le(in, 2) % (s->len + 1), wanted = fuzz_u8(in);
  const size_t removed = wanted < s->len - at ? wanted : s->len - at;
  size_t added;
  const uint8_t *bytes = fuzz_bytes(in, fuzz_u8(in), &added);
  if (s->len - removed + added > sizeof(s->bytes) / 2) /* the rest is for saving them again */
    return;
  memmove(s->bytes + at + added, s->bytes + at + removed, s->len - at - removed);
  memcpy(s->bytes + at, bytes, added);
  s->len = s->len - removed + added;
}

static void dial(void) {
  struct duo_side *side = &d.sides[DUO_CLIENT];
  const struct rn_path path = duo_path_to(&d, DUO_CLIENT);
  struct rn_quic_conn *c;
  CHECK(rn_quic_connect(client(), d.now_ns, &path, "localhost", &c) == RN_OK);
  struct duo_stream *st = rn_quic_conn_go_early(c) ? duo_open(side, c) : NULL;
  if (st != NULL)
    duo_write(side, st, DUO_WRITE, 100, true);
  duo_talk(&d, 20);
  duo_check(&d);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len) {
  static struct sessions s, again;
  struct fuzz_in in = { data, data + len };
  begin();
  dial();
  save(&s);
  end();
  while (fuzz_more(&in))
    edit(&s, &in);

  begin();
  const int err = load(&s);
  CHECK(err == RN_OK || err == RN_ERR_INVAL || err == RN_ERR_STATE || err == RN_ERR_PROTO);
  save(&again);
  dial();
  CHECK(len > 0 || rn_quic_stats(d.sides[DUO_SERVER].q)->early_accepted == 1);
  CHECK(again.len <= sizeof(again.bytes) && load(&again) == RN_OK);
  end();
  return 0;
}
