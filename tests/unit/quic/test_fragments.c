/* Peers that cut a stream into single bytes, leave gaps, or withhold acknowledgements. ngtcp2's
 * caps and the connection's share of the heap end them, and another client goes on. */
#include "rn_cases.h"

#include "quic/close_text.h"
#include "quic/quic_priv.h"

#include "endpoint_world.h"
#include "ngtcp2_conn.h"
#include "ngtcp2_frame_chain.h"

#define WINDOW (16u << 20)

static struct world w;
static struct peer other;
static uint64_t most_held;

static bool is_closed(void *arg) {
  (void)arg;
  const uint64_t held = w.server.q->heap_share->held[0];
  most_held = held > most_held ? held : most_held;
  return w.server.closed == 1;
}

static int setup(void **state) {
  (void)state;
  world_prepare(&w, PKI_P256);
  w.server.params.config.stream_window = w.server.params.config.conn_window = WINDOW;
  w.server.params.limits.heap_bytes = 32u << 20;
  world_start(&w);
  net_unchecked(w.net);
  connect_world(&w);
  run_ms(&w, 100, NULL);
  most_held = 0;
  return 0;
}

static bool other_is_ready(void *arg) { return ((void)arg, other.ready == 1); }

static int teardown(void **state) {
  const struct rn_path path = { .local = addr(3, 40000), .remote = w.path.remote };
  struct rn_quic_conn *c;
  (void)state;
  assert_in_range(most_held, 0, rn_share_most(w.server.q->heap_share));
  peer_prepare(&other, NULL, 77);
  peer_start(&other, w.pki, NULL);
  (void)net_add(w.net, other.q, &path.local);
  assert_int_equal(rn_quic_connect(other.q, net_now(w.net), &path, "localhost", &c), RN_OK);
  assert_true(run_ms(&w, 1000, other_is_ready));
  peer_stop(&other);
  world_end(&w);
  return 0;
}

/* Sends every second byte of each stream, until the server closes. Returns how many. */
static uint64_t send_gaps(uint32_t streams) {
  struct rn_quic_stream *all[64];
  uint64_t sent = 0;
  for (uint32_t i = 0; i < streams; i++) {
    all[i] = open_stream(&w);
    assert_int_equal(rn_quic_stream_write(all[i], "x", 1, false), RN_OK);
  }
  run_ms(&w, 100, NULL);
  for (uint64_t offset = 2; !is_closed(NULL) && offset < WINDOW;) {
    for (uint32_t n = 0; n < 200; n++, offset += n % streams == 0 ? 2u : 0u, sent++) {
      ngtcp2_conn *ng = conn_ng(w.client.conn);
      ngtcp2_strm *strm = ngtcp2_conn_find_stream(ng, rn_quic_stream_id(all[n % streams]));
      ngtcp2_frame_chain *chain;
      assert_int_equal(
          ngtcp2_frame_chain_stream_datacnt_objalloc_new(&chain, 1, &ng->frc_objalloc, ng->mem), 0);
      ngtcp2_stream *frame = &chain->fr.stream;
      frame->type = NGTCP2_FRAME_STREAM;
      frame->flags = 0;
      frame->fin = 0;
      frame->stream_id = strm->stream_id;
      frame->offset = offset;
      frame->datacnt = 1;
      frame->data[0] = (ngtcp2_vec){ (uint8_t *)(uintptr_t)"x", 1 };
      strm->tx.offset = WINDOW - 1; /* so that the client's own caps hold out longer */
      assert_int_equal(ngtcp2_strm_streamfrq_push(strm, chain), 0);
      if (!ngtcp2_strm_is_tx_queued(strm))
        assert_int_equal(ngtcp2_conn_tx_strmq_push(ng, strm), 0);
    }
    w.client.conn->steady = false;
    conn_mark_dirty(w.client.conn);
    run_ms(&w, 11, is_closed);
  }
  return sent;
}

TEST_WITH(gaps_of_one_byte_in_a_stream_end_at_the_cap_of_its_window, setup, teardown) {
  char text[RN_QUIC_CLOSE_TEXT_BYTES];
  assert_in_range(send_gaps(1), 4000 + WINDOW / 256 - 1, 4000 + WINDOW / 256 + 1000);
  assert_int_equal(w.server.why.library_error, NGTCP2_ERR_INTERNAL);
  assert_non_null(strstr(rn_quic_close_text(&w.server.why, text, sizeof(text)), "too many gaps"));
}

TEST_WITH(gaps_in_many_streams_end_at_the_share_of_the_heap, setup, teardown) {
  assert_in_range(send_gaps(50), 50 * 4000, 1000000);
  assert_int_equal(w.server.why.library_error, NGTCP2_ERR_NOMEM);
}

/* The server's side of a stream on which it has sent `count` pieces of this size. */
static ngtcp2_strm *sent_in_pieces(uint64_t count, uint64_t bytes) {
  assert_int_equal(rn_quic_stream_write(open_stream(&w), "x", 1, false), RN_OK);
  run_ms(&w, 100, NULL);
  ngtcp2_strm *strm = ngtcp2_conn_find_stream(conn_ng(w.server.conn), 0);
  strm->tx.offset = 1 + count * bytes;
  return strm;
}

/* How many pieces can wait for their retransmission. */
static uint64_t lost_pieces(uint64_t count, uint64_t bytes) {
  ngtcp2_strm *strm = sent_in_pieces(count, bytes);
  ngtcp2_conn *ng = conn_ng(w.server.conn);
  uint64_t n = 0;
  for (ngtcp2_frame_chain *chain; n < count; n++) {
    if (ngtcp2_frame_chain_objalloc_new(&chain, &ng->frc_objalloc) != 0)
      break;
    chain->fr.stream = (ngtcp2_stream){ .type = NGTCP2_FRAME_STREAM, .offset = 1 + n * bytes };
    if (ngtcp2_strm_streamfrq_push(strm, chain) != 0)
      break;
  }
  (void)is_closed(NULL);
  ngtcp2_strm_streamfrq_clear(strm);
  return n;
}

TEST_WITH(withheld_acknowledgements_of_single_bytes_end_at_the_cap, setup, teardown) {
  assert_int_equal(lost_pieces(20000, 1), 8000 + 20000 / 4);
}

TEST_WITH(the_smallest_items_stay_below_that_cap, setup, teardown) {
  assert_int_equal(lost_pieces(20000, 5), 20000);
}

TEST_WITH(very_many_lost_pieces_end_at_the_share_of_the_heap, setup, teardown) {
  assert_in_range(lost_pieces(250000, 5), 20000, 200000);
}

/* How many of every second piece can be acknowledged. */
static uint64_t alternating_acks(uint64_t count, uint64_t bytes) {
  ngtcp2_strm *strm = sent_in_pieces(count, bytes);
  uint64_t n = 0;
  while (2 * n + 1 < count && ngtcp2_strm_ack_data(strm, 1 + (2 * n + 1) * bytes, bytes) == 0)
    n++;
  (void)is_closed(NULL);
  return n;
}

TEST_WITH(alternating_acknowledgements_of_single_bytes_end_at_the_cap, setup, teardown) {
  assert_in_range(alternating_acks(40000, 1), 4000 + 40000 / 8 - 2, 4000 + 40000 / 8);
}

TEST_WITH(alternating_acknowledgements_of_whole_packets_do_not, setup, teardown) {
  assert_int_equal(alternating_acks(26000, 1200), 13000);
}
