/* tests/fuzz/fuzz_app.c: the lcore's side of attached applications (dataplane/serve/apps.c). The
 * application sends and writes what it likes. lib/quic is a model here (quic_model.h); the RPC
 * server is the real one.
 *
 *   1 octet     bit 0: its methods are idempotent; bit 1: a second application serves them, too;
 *               bits 2, 3: bytes that a stream queues; bit 4: it has an annex, and offers answers
 *   then steps  1 octet: high half: which step; low half: which stream or call
 *     0         a client makes a call: 1 octet n: 32 n bytes of params
 *     1         a client opens a stream; 2: it sends an item of 32 n bytes: 1 octet n; 3: it ends
 *               the stream
 *     4         the client closes its stream; 5: it reads all
 *     6         the application reads one message; 7: it reads all
 *     8         it sends a valid message for a call that it has: 1 octet which (send_right), 1
 *               octet n
 *     9         it sends any message for such a call; low half 15: for a call number of 8 octets. 1
 *               octet type, 1 octet each total, value, bytes (above 127: 256 times as many)
 *     10        it writes into its ring up: 2 octets position, 1 octet n, n octets; 11: the same in
 *               its ring down
 *     12        n * 4 ms pass: 1 octet n; 13: control closes the application; 14: it attaches
 *               again; 15: one turn of the lcore
 *
 * Checked: no byte outside of its memory is touched (the sanitizer); the server's own check
 * passes after each step. At the end the application is closed and all clients are gone: no call
 * and no memory is left. */
#include "fuzz.h"

#include "dataplane/serve/apps_priv.h"
#include "quic_model.h"
#include "rpc/server.h"
#include "util/err.h"
#include "wire/rpc.h"

#include <sys/mman.h>

#define STREAMS   16u
#define STEPS_MAX 400u
#define KNOWN     16u
#define MS        UINT64_C(1000000)

static const struct rn_attach_size size = { .lcore_count = 1,
                                            .ring = { .slot_count = 16, .bytes_cap = 8192 } };
static const struct rn_ring_size control_size = { .slot_count = 64, .bytes_cap = 1024 };

static struct rn_quic quic;
static struct rn_quic_conn conn = { .q = &quic };
static struct rn_quic_stream streams[STREAMS];
static struct rn_rpc_server *server;
static struct rn_topo topo;
static struct rn_modules modules;
static struct rn_control_ring control;
static struct rn_stats_lcore control_stats;
static struct rn_ring_rx from_lcore;
static struct rn_app_maps *maps;
static struct {
  void *p;
  size_t bytes;
} blocks[8]; /* all memory of a run */
static size_t block_count;
static uint32_t generation;
static bool offers;

/* What the hostile application knows of a call. */
struct known {
  uint64_t number;
  bool is_stream;
  bool awaits_grant;
  uint32_t left;  /* bytes left of a message in pieces */
  uint64_t taken; /* bytes of received items */
};

static struct {
  void *map;
  struct rn_ring_rx down;
  struct rn_ring_tx up;
  struct known known[KNOWN]; /* the most recent calls */
  uint32_t count;
} app;

static void *block(size_t bytes) {
  void *p = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  CHECK(p != MAP_FAILED && block_count < 8);
  blocks[block_count].bytes = bytes;
  blocks[block_count++].p = p;
  return p;
}

/* ---- control's part ---- */

static void tell(const struct rn_msg *m) {
  static struct rn_msg heard;
  CHECK(rn_modules_message(&modules, m) == RN_OK);
  while (rn_msg_pop(&from_lcore, RN_MSG_TO_CONTROL, &heard) != RN_ERR_AGAIN)
    ;
  rn_ring_release(&from_lcore);
}

static void serve(uint32_t place, uint16_t kind, const char *name, bool idempotent) {
  static struct rn_msg m;
  m = (struct rn_msg){ .type = RN_MSG_APP_SERVE,
                       .tail_bytes = (uint16_t)strlen(name),
                       .app_serve = { place, maps->places[place].generation, kind, kind, idempotent,
                                      0, 0 } };
  memcpy(m.tail, name, strlen(name));
  tell(&m);
}

/* Maps a place as dataplane/app_maps.c does, but in memory whose ends the sanitizer knows. */
static void *attach_place(uint32_t place, bool idempotent) {
  struct rn_app_place *p = &maps->places[place];
  /* Of an annex, the lcore may use only the first lines here: there is no describer. */
  const size_t bytes =
      rn_attach_bytes(&size) + (offers ? offsetof(struct rn_annex, entry_count) : 0);
  void *map = aligned_alloc(64, bytes);
  CHECK(map != NULL && p->users == 0);
  CHECK(rn_ring_format(rn_attach_down(map, &size, 0), &size.ring, rn_attach_schema(), 1) == RN_OK);
  CHECK(rn_ring_format(rn_attach_up(map, &size, 0), &size.ring, rn_attach_schema(), 1) == RN_OK);
  p->region =
      (struct rn_app_region){ .map = map, .map_bytes = bytes, .size = size, .bell_fd = 1 << 20 };
  p->generation = ++generation;
  const struct rn_msg open = { .type = RN_MSG_APP_OPEN, .app_open = { place, generation, 4, 0 } };
  tell(&open);
  serve(place, RN_ATTACH_UNARY, "call", idempotent);
  serve(place, RN_ATTACH_STREAMING, "items", false);
  return map;
}

static void attach_hostile(bool idempotent) {
  if (app.map != NULL)
    return;
  app.map = attach_place(0, idempotent);
  memset(app.known, 0, sizeof(app.known));
  CHECK(rn_ring_rx_attach(&app.down, rn_attach_down(app.map, &size, 0), &size.ring,
                          rn_attach_schema()) == RN_OK);
  CHECK(rn_ring_tx_attach(&app.up, rn_attach_up(app.map, &size, 0), &size.ring,
                          rn_attach_schema()) == RN_OK);
}

static void one_turn(void) { (void)rn_modules_turn(&modules); }

/* Closes a place, and waits until no lcore uses its memory. */
static void close_place(uint32_t place, void **map) {
  const struct rn_msg m = { .type = RN_MSG_APP_CLOSE,
                            .app_close = { place, maps->places[place].generation } };
  if (*map == NULL)
    return;
  tell(&m);
  for (int turns = 0; maps->places[place].users != 0; turns++) {
    CHECK(turns < 1000);
    one_turn();
  }
  maps->places[place].generation = 0;
  free(*map);
  *map = NULL;
}

/* ---- what the application does ---- */

static void read_one(void) {
  struct rn_ring_msg msg;
  const uint8_t *p;
  struct rn_attach_head head;
  if (app.map == NULL || rn_ring_look(&app.down, &msg, &p) != RN_OK || msg.len < sizeof(head))
    return;
  memcpy(&head, p, sizeof(head));
  if (msg.type == RN_DOWN_CALL || msg.type == RN_DOWN_OPEN)
    app.known[app.count++ % KNOWN] =
        (struct known){ .number = head.call, .is_stream = msg.type == RN_DOWN_OPEN };
  for (uint32_t i = 0; i < KNOWN && msg.type == RN_DOWN_ITEM; i++)
    app.known[i].taken += app.known[i].number == head.call ? head.total : 0;
  for (uint32_t i = 0; i < KNOWN && msg.type == RN_DOWN_GRANT; i++)
    app.known[i].awaits_grant &= app.known[i].number != head.call;
  rn_ring_release(&app.down);
}

static uint32_t amount(struct fuzz_in *in) {
  const uint32_t n = fuzz_u8(in);
  return n < 128 ? n : (n - 127) * 256;
}

static int send_up(uint16_t type, const struct rn_attach_head *head, uint32_t n) {
  static const uint8_t bytes[32768] = { 'x' };
  const struct rn_ring_part parts[] = { { head, sizeof(*head) }, { bytes, n } };
  return app.map != NULL ? rn_ring_push(&app.up, type, parts, 2) : RN_ERR_CLOSED;
}

static void send_any(struct fuzz_in *in, uint64_t number) {
  const uint16_t type = fuzz_u8(in);
  const struct rn_attach_head head = { .call = number, .total = amount(in), .value = amount(in) };
  (void)send_up(type, &head, amount(in));
}

/* Sends an answer or an item of total bytes, or the next piece of the last one. */
static void send_bytes(struct known *k, uint32_t total) {
  const uint32_t piece = (uint32_t)rn_attach_piece(&size), left = k->left > 0 ? k->left : total;
  const uint32_t n = left < piece ? left : piece;
  const struct rn_attach_head head = { .call = k->number, .total = left };
  const uint16_t type = k->left > 0 ? RN_UP_MORE : k->is_stream ? RN_UP_ITEM : RN_UP_REPLY;
  if (offers && k->left == 0 && total > piece && send_up(RN_UP_OFFER, &head, 0) == RN_OK) {
    k->left = total;
    k->awaits_grant = true;
  }
  if (k->awaits_grant || send_up(type, &head, n) != RN_OK)
    return;
  k->left = left - n;
  if (k->left == 0 && !k->is_stream)
    k->number = 0;
}

/* Ends a call. The application then forgets it. */
static void send_end(struct known *k, uint16_t type, uint32_t n) {
  const struct rn_attach_head head = { .call = k->number, .total = n };
  if (send_up(type, &head, n) == RN_OK)
    k->number = 0;
}

static void send_right(struct fuzz_in *in, struct known *k) {
  const uint8_t what = fuzz_u8(in) % 8;
  const uint32_t n = amount(in);
  struct rn_attach_head head = { .call = k->number, .value = k->taken };
  if (k->number == 0)
    return;
  if (k->left > 0 || what < 4 || (!k->is_stream && what < 7))
    send_bytes(k, n + k->is_stream);
  else if (what == 4)
    (void)send_up(RN_UP_ITEM_ERROR, &head, 0);
  else if (what == 5)
    k->taken = send_up(RN_UP_TAKEN, &head, 0) == RN_OK ? 0 : k->taken;
  else if (what == 6)
    send_end(k, RN_UP_END, 0);
  else
    send_end(k, RN_UP_ERROR, n < RN_ATTACH_ERROR_MAX ? n : RN_ATTACH_ERROR_MAX);
}

static void write_ring(struct fuzz_in *in, uint8_t *(*ring)(void)) {
  size_t n, at = fuzz_le(in, 2) % rn_ring_footprint(&size.ring);
  const uint8_t *p = fuzz_bytes(in, fuzz_u8(in), &n);
  if (app.map == NULL)
    return;
  n = n < rn_ring_footprint(&size.ring) - at ? n : rn_ring_footprint(&size.ring) - at;
  memcpy(ring() + at, p, n);
}
static uint8_t *ring_up(void) { return rn_attach_up(app.map, &size, 0); }
static uint8_t *ring_down(void) { return rn_attach_down(app.map, &size, 0); }

/* ---- what clients do ---- */

static void on_data(void *owner, struct rn_quic_stream *s, const uint8_t *data, size_t len,
                    bool fin) {
  rn_rpc_server_stream_data(owner, s, data, len, fin);
}
static const struct rn_quic_stream_events server_streams = {
  .data = on_data, .writable = rn_rpc_server_stream_writable, .closed = rn_rpc_server_stream_closed
};

static void close_stream(struct rn_quic_stream *s) {
  if (!s->open)
    return;
  s->peer_stopped = true;
  model_sent(s);
  if (s->ev->closed != NULL)
    s->ev->closed(s->owner, s);
  CHECK(model_is_credited(s));
  s->open = false;
}

static void feed(struct rn_quic_stream *s, const uint8_t *data, size_t len) {
  if (!s->open || s->stop_sent)
    return;
  uint8_t *exact = fuzz_exact(data, len);
  model_put(&s->in, data, len);
  s->ev->data(s->owner, s, exact, len, false);
  memset(exact, 0xee, len);
  fuzz_free(exact, len);
}

static void begin_stream(struct rn_quic_stream *s) {
  close_stream(s);
  free(s->in.p);
  free(s->out.p);
  *s = (struct rn_quic_stream){
    .conn = &conn, .open = true, .ev = &server_streams, .owner = server
  };
}

static void call(struct rn_quic_stream *s, size_t len) {
  static uint8_t request[RN_WIRE_REQUEST_HEAD_BYTES(4) + 255 * 32];
  begin_stream(s);
  rn_wire_request_head(request, 1, "call", 4, len);
  feed(s, request, RN_WIRE_REQUEST_HEAD_BYTES(4) + len);
}

static void send_item(struct rn_quic_stream *s, size_t len) {
  static uint8_t item[4 + 255 * 32];
  rn_wire_put_u32(item, (uint32_t)len);
  feed(s, item, 4 + len);
}

static void read_all(struct rn_quic_stream *s) {
  if (!s->open)
    return;
  model_sent(s);
  if (!s->want_writable || s->fin_said || s->reset_said)
    return;
  s->want_writable = false;
  if (s->ev->writable != NULL)
    s->ev->writable(s->owner, s);
}

/* ---- steps ---- */

static void pass_time(uint64_t ns) { rn_wheel_fire(&quic.wheel, quic.wheel.now_ns + ns); }

static void step(struct fuzz_in *in, bool idempotent) {
  const uint8_t op = fuzz_u8(in), which = op & 15;
  struct rn_quic_stream *s = &streams[which];
  switch (op >> 4) {
  case 0:
    call(s, fuzz_u8(in) * 32u);
    break;
  case 1:
    begin_stream(s);
    feed(s, (const uint8_t *)"\5\0\0\0items", 9);
    break;
  case 2:
    send_item(s, 1 + fuzz_u8(in) * 32u % 8000);
    break;
  case 3:
    send_item(s, 0);
    break;
  case 4:
    close_stream(s);
    break;
  case 5:
    read_all(s);
    break;
  case 6:
    read_one();
    break;
  case 7:
    for (uint32_t i = 0; i < 2 * size.ring.slot_count; i++)
      read_one();
    break;
  case 8:
    send_right(in, &app.known[which]);
    break;
  case 9:
    send_any(in, which < 15 ? app.known[which].number : fuzz_le(in, 8));
    break;
  case 10:
    write_ring(in, ring_up);
    break;
  case 11:
    write_ring(in, ring_down);
    break;
  case 12:
    pass_time(fuzz_u8(in) * 4 * MS);
    break;
  case 13:
    close_place(0, &app.map);
    break;
  case 14:
    attach_hostile(idempotent);
    break;
  default:
    one_turn();
    break;
  }
}

/* ---- a run ---- */

static void start(uint8_t flags) {
  static const size_t queue_limits[] = { SIZE_MAX, 64, 512, 4096 };
  static const struct rn_module *const list[] = { &rn_module_apps, NULL };
  const struct rn_rpc_server_limits lim = {
    .calls = 64, .body_bytes = 1u << 18, .methods = 8, .conns = 1
  };
  const struct rn_rpc_server_config cfg = { .max_request_bytes = 32768,
                                            .max_item_bytes = 16384,
                                            .max_response_bytes = 65536,
                                            .request_timeout_ns = 500 * MS };
  void *shared[RN_MODULES_MAX];
  char why[64];
  rn_wheel_init(&quic.wheel, 1000 * MS);
  quic.queue_bytes = queue_limits[flags >> 2 & 3];
  CHECK(rn_rpc_server_init(block(rn_rpc_server_footprint(&lim)), &lim, &cfg, &quic.wheel,
                           &server) == RN_OK);
  topo = (struct rn_topo){
    .lcore_count = 1,
    .config = { .limits = { .calls = 64, .connections = 1, .request_buffer = 1u << 18 },
                .rpc.request_timeout_ns = 500 * MS,
                .apps = { .grace_ns = 100 * MS, .stall_ns = 50 * MS, .waiting = 16 } }
  };
  void *mem = block(rn_ring_footprint(&control_size));
  CHECK(rn_ring_format(mem, &control_size, rn_msg_schema(), 1) == RN_OK);
  control = (struct rn_control_ring){ .slot_count = 64, .bell_fd = -1, .stats = &control_stats };
  CHECK(rn_ring_tx_attach(&control.tx, mem, &control_size, rn_msg_schema()) == RN_OK);
  CHECK(rn_ring_rx_attach(&from_lcore, mem, &control_size, rn_msg_schema()) == RN_OK);
  const struct rn_module_env env = {
    .topo = &topo, .quic = &quic, .rpc = server, .control = &control
  };
  CHECK(rn_modules_share(list, &topo, block, shared) == RN_OK);
  maps = shared[0];
  CHECK(rn_modules_init(&modules, list, &env, block, shared, why, sizeof(why)) == RN_OK);
}

static void check_left(void) {
  const struct apps *a = rn_modules_find(&modules, &rn_module_apps);
  const struct rn_rpc_stats *st = rn_rpc_server_stats(server);
  CHECK(st->calls == 0 && st->body_bytes == 0);
  CHECK(rn_slab_in_use(a->calls) == 0 && a->waiting->used == 0);
  CHECK(a->used.count == 0 && a->stats.methods == 0 && rn_list_empty(&a->admission.hungry));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len) {
  struct fuzz_in in = { data, data + len };
  const uint8_t flags = fuzz_u8(&in);
  void *other = NULL;
  offers = (flags & 16) != 0;
  start(flags);
  attach_hostile(flags & 1);
  if (flags & 2)
    other = attach_place(1, flags & 1);
  for (uint32_t i = 0; i < STEPS_MAX && fuzz_more(&in); i++) {
    step(&in, flags & 1);
    CHECK(rn_rpc_server_check(server) == RN_OK);
  }
  close_place(0, &app.map);
  close_place(1, &other);
  for (size_t i = 0; i < STREAMS; i++)
    close_stream(&streams[i]);
  for (int i = 0; i < 40; i++) { /* waiting calls fail, and the methods are removed */
    pass_time(10 * MS);
    one_turn();
  }
  check_left();
  for (size_t i = 0; i < STREAMS; i++) {
    free(streams[i].in.p);
    free(streams[i].out.p);
    streams[i] = (struct rn_quic_stream){ 0 };
  }
  while (block_count > 0)
    block_count--, munmap(blocks[block_count].p, blocks[block_count].bytes);
  return 0;
}
