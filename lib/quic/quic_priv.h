/* lib/quic/quic_priv.h: what the files of lib/quic share. Only they and their tests include it.
 *
 *   endpoint.c   memory, configuration, timers of all connections, statistics
 *   aging/       what open connections outlive: epochs of the secret, and certificates
 *   rx.c         datagram -> connection, or a stateless answer
 *   admit.c      Initials that may start a connection
 *   heavy.c      handshakes and bulk that wait until small calls are answered
 *   conn.c       life of one connection; the only place that writes conn->state
 *   callbacks.c  callbacks that ngtcp2 calls
 *   check.c      checks all invariants
 *   early.c      streams before the end of the handshake
 *   newtoken.c   address tokens
 *   stream.c     streams and their send queues
 *   order.c      which stream of a connection sends next
 *   pace.c       limits what a stream sends and receives in a second
 *   window.c     credit for received bytes, and windows that begin small
 *   seg.c        send segments
 *   segwait.c    streams that wait for send segments
 *   room.c       ends connections that hold most of a pool that is short
 *   fast/        the fast path, for connections that carry only small calls
 *   quirks/      what we do because of ngtcp2: quirks.h lists the files
 *   overdue.c    streams on which nothing moves any more
 *   tx.c         ready streams -> packets
 *   path.c       addresses, migration
 *   mtu.c        the size of datagrams follows the path
 *   inspect.c    describes connections
 *   qlog.c       logs one connection
 *   stateless.c  the queue of Version Negotiation, Retry and reset datagrams */
#pragma once
#include <ngtcp2/ngtcp2.h>

#include "quic/aging/epochs.h"
#include "quic/liveness.h"
#include "quic/backlog.h"
#include "quic/crypto/aead.h"
#include "quic/heavy.h"
#include "quic/inspect.h"
#include "quic/mtu.h"
#include "quic/quic.h"
#include "quic/stream_priv.h"
#include "quic/packet/retry.h"
#include "quic/crypto/secret.h"
#include "quic/tls/tls.h"
#include "quic/packet/token.h"
#include "util/bucket.h"
#include "util/hash.h"
#include "util/heap.h"
#include "util/list.h"
#include "util/share.h"
#include "util/slab.h"
#include "util/wheel.h"

#define RN_QUIC_VEC_MAX          16 /* segments handed to ngtcp2 at once */
#define RN_QUIC_RX_BATCH         64 /* datagrams classified and prefetched together */
#define RN_QUIC_REPLIES          64 /* stateless answers waiting for rn_quic_tx; a power of two */
#define RN_QUIC_REPLY_BYTES      256
#define RN_QUIC_MIN_INITIAL      1200 /* RFC 9000 section 14.1 */
#define RN_QUIC_BULK_SEG_BYTES   4096
#define RN_QUIC_ADMIT_QUEUE      256   /* Initials waiting for their turn; a power of two */
#define RN_QUIC_PREFIXES         4096u /* cells for the prefixes of clients; a power of two */
#define NO_PREFIX                UINT16_MAX
#define RN_QUIC_EPOCHS           32  /* epochs of the secret whose connection IDs are understood */
#define RN_QUIC_KEPT_TOKENS_MIN  16u /* tokens of servers: one for each connection, in this range */
#define RN_QUIC_KEPT_TOKENS_MAX  1024u
#define RN_QUIC_KEPT_TOKEN_BYTES 256
#define RN_QUIC_MTU_HINTS        128u
#define RN_QUIC_PLAIN_BYTES      65536u

/* A connection's sockaddr form of a path, as ngtcp2 wants it. */
union sockaddr_any {
  ngtcp2_sockaddr sa;
  ngtcp2_sockaddr_in in;
  ngtcp2_sockaddr_in6 in6;
};

struct native_path {
  union sockaddr_any local, remote;
  ngtcp2_path path; /* points into the two above: fill, use, do not copy */
};

enum conn_state {
  CONN_FREE,
  CONN_HANDSHAKE,
  CONN_READY,
  CONN_CLOSING,  /* we sent CONNECTION_CLOSE: answer packets with it for 3 PTO */
  CONN_DRAINING, /* the peer did: stay silent for 3 PTO */
  CONN_STATE_COUNT
};

/* What quic/mtu.h was last told of a peer. */
struct mtu_hint {
  struct rn_addr remote;
  uint64_t at_ns;
  uint16_t too_long; /* payloads from this length on do not get through; 0: the port is closed */
  bool shortest;     /* one byte less is said to get through */
  bool quoted;       /* by ICMP: dcid has the quoted bytes that begin with the DCID */
  uint8_t dcid[NGTCP2_MAX_CIDLEN];
};

#define CONN_GEN_MASK 0xffffffu /* of rn_quic_conn.gen: what a connection ID has room for */

struct rn_quic_conn {
  /* What a small call needs comes first, up to the first fields of `tls`. */
  _Alignas(64) struct fast *fast; /* fast/fast.h; NULL: it is on the general path */
  struct rn_quic *q;
  struct rn_list dirty_node;
  uint32_t slot;
  uint32_t gen;
  uint8_t state; /* enum conn_state; written by conn_set_state only */
  bool server : 1;
  bool half_open : 1;
  bool close_wanted : 1;  /* the application asked; done when ngtcp2 is not on the stack */
  bool want_streams : 1;  /* rn_quic_stream_open said RN_ERR_AGAIN */
  bool in_initials : 1;   /* client_dcid is a key of q->initials */
  bool ready_pending : 1; /* handshake completed; conn_ready not yet told */
  bool sign_pending : 1;
  bool confirmed_pending : 1; /* handshake confirmed; TLS not yet told */
  bool confirmed : 1;
  bool got_reset : 1; /* a stateless reset arrived, or other proof of a restart */
  bool logged : 1;    /* qlog.c wants to know what happens to it */
  /* An assertion of ngtcp2 failed in a call by the application: rn_quic_tx abandons the
   * connection. */
  bool broken : 1;
  bool used : 1; /* the client has opened a stream since admit.c's last check */
  /* There was no memory to hand over a brief stream, or to keep early data: conn_settle ends the
   * connection. */
  bool no_memory : 1;
  bool early_counted : 1;   /* early_count has counted what became of the client's early data */
  bool got_token : 1;       /* client: the server's NEW_TOKEN is kept */
  bool steady : 1;          /* steady.h: found to be so, and nothing has happened since */
  bool cid_known : 1;       /* ngtcp2 has taken a packet for `cid`, and still has that ID */
  bool is_owed : 1;         /* overdue.c: it awaited a response when the drain began */
  bool has_exited : 1;      /* overdue.c: during a drain, its client's port is known to be closed */
  bool is_proxy : 1;        /* room.c: a call has named its caller */
  bool evicts : 1;          /* room.c: some of its streams are `evicted` */
  bool has_expired : 1;     /* lifetime.c: the client's certificate, as the server has found */
  bool has_small_calls : 1; /* the last message was one of brief.c */
  uint8_t cid[RN_CID_BYTES];

  struct rn_path path; /* the one in use */
  uint64_t heard_ns;   /* when the last datagram was read */
  int64_t untaken_id;  /* rn_quic_close.untaken_id: a server's own; after the end, the peer's */

  struct seg *frames, *frames_end; /* brief.c: frames to send; the last segment of them */
  struct rn_list flights;          /* brief.c: sent frames, by packet, that are not acknowledged */
  struct rn_list complete;         /* brief.c: streams that end before the next frame is sent */
  struct rn_list ready;            /* streams with bytes to send */

  struct rn_list streams;                        /* all */
  const struct rn_quic_stream_events *stream_ev; /* of streams that will be opened */
  void *stream_owner;
  struct rn_quic_stream *brief_own; /* one of those below, so that a lone call needs no table */
  uint32_t brief_count;             /* streams that only brief.c knows */
  uint32_t streams_withheld;        /* closed streams of the peer, not yet given back as credit */
  uint64_t read_bytes; /* acknowledged bytes of the segments that count against this connection */
  uint64_t keep_alive_ns; /* 0: none */
  void *user;

  struct rn_list unfinished; /* the peer's streams that we answered and it did not end */
  struct rn_list stopping;   /* the same, if the peer is to be stopped soon */
  struct rn_list stopped;    /* the same, after STOP_SENDING */
  uint64_t look_ns;          /* overdue.c: when to look at all streams next; 0: there are none */

  struct heavy_queue heavy;
  struct rn_tls_conn tls;

  /* Only conn_ng reads this. NULL while fast or packed, and in CLOSING, DRAINING, FREE. */
  ngtcp2_conn *ng_held;
  struct packed *packed;  /* pack.c: READY, but nothing happens; NULL: it is not packed */
  uint64_t woke_bytes;    /* pack.c: 1 + its bytes of streams when it was last unpacked */
  uint64_t pack_at_ns;    /* after packing failed: the time of the next try */
  uint64_t trim_at_ns;    /* pack.c: ngtcp2's pools are not emptied again before this time */
  uint32_t granted;       /* bytes of memory that conn_unpack has asked for already */
  uint32_t lead_bytes;    /* order.c: what overtaking streams have sent more than the others */
  struct rn_list blocked; /* streams that the connection's flow control stopped */
  struct rn_list starved; /* streams that their own flow control stopped */
  struct rn_list paced;   /* streams that max_stream_bandwidth stopped */
  struct rn_list owing;   /* streams whose credit max_stream_bandwidth holds back */
  struct rn_timer timer;
  uint64_t close_code;
  const char *close_pool;     /* rn_quic_close.pool */
  uint64_t pace_at_ns;        /* when to call pace_wake; UINT64_MAX: never */
  struct rn_list credit_node; /* in rn_quic.credit_queue, or linked to itself */

  uint64_t born_ns;
  uint32_t oldest_epoch; /* of the secret; the peer has no connection ID of an older one */
  uint32_t forgotten;    /* streams that ignored STOP_SENDING: only ngtcp2 still has them */
  uint64_t expired_ns;   /* has_expired: since when */
  union sockaddr_any path_local, path_remote; /* `path` in this form, to compare quickly */
  struct conn_mtu mtu;
  struct rn_quic_floor floor;

  ngtcp2_cid client_dcid; /* DCID of the Initial that made the connection */
  struct rn_addr client_addr;
  struct rn_list opening_node; /* half_open: in rn_quic.opening */
  uint16_t prefix;             /* cell of client_addr */
  uint32_t admitted_as;        /* stats.conns_accepted after its own start */

  struct seg *close_pkt; /* CLOSING: the datagram to repeat */
  uint32_t close_rx;     /* datagrams received since */
  bool close_send;
  uint8_t fast_delay; /* handover.c: grows with each stay on the fast path that was too short */
  uint16_t fast_wait; /* handover.c: visits before it tries to enter again */

  struct rn_list early_pieces; /* early.c: bytes that wait for the end of the handshake */
  uint64_t ticket_by_ns;       /* client: when to stop waiting for a ticket; 0: it does not wait */
  uint64_t mixed_until_ns;     /* order.h: until then, large messages keep queues short */

  struct rn_list sign_node; /* sign_pending: in rn_quic.signing */
  uint64_t sign_by_ns;      /* sign_pending: refused from then on; UINT64_MAX: never */

  ngtcp2_mem mem;        /* the allocator that ngtcp2 uses for this connection */
  struct rn_list blocks; /* all memory that ngtcp2 has from it */

  struct rn_list seg_waiting; /* streams whose write was refused for lack of segments */
  struct rn_list queue_node;  /* seg_waiting not empty: in rn_quic.seg_queue or seg_seen */
  uint64_t read_ns;           /* room.c: time of the last check whether the peer reads; 0: never */
  uint64_t read_seen;         /* room.c: read_bytes then */

  uint64_t brief_ns;      /* brief.c: when it last took a frame */
  uint32_t unacked_bytes; /* brief.c: of the packets that wait for our ACK */
  uint16_t missing;       /* brief.c: changes with each gap in the peer's packet numbers */
  uint16_t wary_packets;  /* brief.c: until the last gap is forgotten */
  uint8_t messages;       /* brief_acks_at_once */

  uint32_t free_next;         /* FREE: next free slot */
  struct rn_list linger_node; /* CLOSING, DRAINING: in rn_quic.lingering */
};

struct reply {
  struct rn_path path;
  uint16_t len;
  uint8_t bytes[RN_QUIC_REPLY_BYTES];
};

/* An address token that a server gave us. */
struct kept_token {
  uint64_t kept_wall_ns;
  struct rn_addr server;
  uint16_t len; /* 0: none */
  uint8_t bytes[RN_QUIC_KEPT_TOKEN_BYTES];
};

struct rn_quic {
  struct rn_wheel *wheel; /* the owner's */
  uint64_t wall_ahead_ns; /* wall clock minus the wheel's clock, modulo 2^64 */
  struct rn_quic_limits lim;
  struct rn_quic_config cfg;
  bool takes_none;                /* rn_quic_take_no_streams */
  uint64_t drain_ns, evict_at_ns; /* of rn_quic_drain; of the next eviction for the heap */
  uint64_t expiry_s;              /* lifetime.c: no client's certificate expires before this */
  uint64_t expiry_drain_ns;       /* rn_quic_expiry_drain */
  char close_reason[48];          /* of the close that is being written */
  const struct rn_quic_events *ev;
  void *app;
  void (*rand)(void *ctx, uint8_t *out, size_t n);
  void *rand_ctx;
  struct rn_quic_tls *tls, *client_tls;
  struct rn_cid_config cid_cfg;
  struct rn_quic_spread spread;
  struct rn_cid_codec *cid; /* the current epoch's */
  struct epochs *epochs;
  struct renewal renewal;
  struct rn_retry_codec *retry;
  struct rn_aead_pool *aead;
  struct rn_heap *heap;
  uint8_t *plain; /* conn_mem.c: RN_QUIC_PLAIN_BYTES, to which ngtcp2 decrypts */
  ngtcp2_callbacks cb_server, cb_client;

  struct fast_tables { /* fast/due.c */
    uint64_t *due_ns;  /* by slot; 0: no time is set */
    struct fast_group *groups;
    uint32_t key_bytes; /* rn_packet_key_bytes */
  } fast;
  struct backlog backlog;
  struct heavy heavy;
  uint64_t answered_ns; /* when any connection that we dialled last read a datagram */
  /* That connection. It may have ended since. */
  struct rn_quic_conn *answerer;
  struct rn_list dirty;     /* connections that may have something to send, oldest first */
  struct rn_list lingering; /* connections that ended and keep their slot for 3 PTO, oldest first */
  struct rn_list signing;   /* connections that wait for a signature */
  uint64_t signer_alive_until_ns;
  /* Connections with streams that wait for segments: still to be checked, and checked without
   * success. */
  struct rn_list seg_queue, seg_seen;
  /* Connections that get no credit for new streams while stream objects are short. */
  struct rn_list credit_queue;
  bool segs_freed;            /* segments came back: check all waiting streams again */
  uint32_t seg_look;          /* rounds of checks that segwait.c has begun, modulo 2^32 */
  struct rn_quic_conn *conns; /* lim.conns of them, by slot */
  uint32_t credit_batch;      /* streams that a peer gets credit for at once */
  uint32_t conn_free;         /* head of the free list, or UINT32_MAX */
  uint32_t conn_fresh;        /* slots from here on were never used */
  struct rn_slab *streams;
  struct rn_quic_stream **brief; /* brief.c: its streams by ID; a power of two cells */
  uint32_t brief_mask;
  bool brief_off;  /* tests: all streams are ngtcp2's */
  bool steady_off; /* tests: all packets are ngtcp2's */
  struct {
    uint64_t small, large, read, in_place;
    uint64_t joined, cut, at_gap, at_probe; /* runs.c: records saved, and runs that were split */
  } steady;                                 /* tests: packets that took each of the short paths */
  struct expected {                         /* rn_quic_stream_expect */
    int64_t id;
    uint8_t *at;
    size_t room; /* 0: there is no offer */
  } expected;
  uint64_t lent_bytes; /* rn_quic_stream_lend */
  struct rn_slab *segs, *bulk_segs, *long_segs;
  /* How much of each pool a connection may have; the holder is its slot. */
  struct rn_share *stream_share, *seg_share, *bulk_share, *long_share, *heap_share;
  /* How much a client's prefix may have; the holder is its cell (admit.c). */
  struct rn_share *conn_share, *opening_share, *queue_share, *sign_share;
  /* By slot: cell of the client's prefix. NO_PREFIX: it has ended, or we dialled it. */
  uint16_t *prefix_of;
  uint64_t prefix_sums[RN_QUIC_PREFIXES]; /* room.c: what each prefix holds of a pool */
  struct rn_list opening; /* accepted connections in their handshake, oldest first */
  uint32_t hand;          /* admit.c: clock hand, the next slot to check for an unused connection */
  uint32_t woken;         /* pack.c: unpacked lately, less those packed; halved each second */
  uint64_t woken_s;       /* when it was last halved */
  uint32_t pack_hand;     /* pack.c: clock hand, the next slot to check for packing */
  struct rn_cidmap *initials;     /* (client DCID, client address) -> slot, or INITIAL_QUEUED */
  struct rn_cidmap *reset_tokens; /* stateless reset token of a connection ID that we use -> slot */

  struct admit *admit;            /* Initials that wait for their turn */
  struct rn_timer admit_timer;    /* set while there are any */
  struct rn_bucket answers;       /* rate of stateless answers */
  struct rn_bucket other_answers; /* rate of those that are not a Retry: half as high */

  struct kept_token *kept_tokens; /* the oldest first */
  uint32_t kept_count;

  struct reply *replies;
  uint32_t reply_head, reply_tail; /* written at head, sent from tail */

  struct qlog {
    const struct rn_quic_qlog *sink; /* NULL: nothing is logged */
    struct rn_quic_conn *conn;       /* NULL: waits for the next connection that fits */
    uint64_t start_ns;
    struct rn_addr client;
  } qlog;
  rn_quic_secret_fn *secret_fn; /* rn_quic_watch_secrets */
  void *secret_ctx;

  struct rn_quic_stats stats;
  struct mtu_hint mtu_hints[RN_QUIC_MTU_HINTS]; /* by a hash of the peer's address */
  struct restart_sign signs[RN_QUIC_SIGNS];     /* by a hash of the path; the newest one stays */
};

/* The time of the call in progress. */
static inline uint64_t clock_ns(const struct rn_quic *q) { return rn_wheel_now(q->wheel); }

ngtcp2_conn *conn_ng_of_fast(const struct rn_quic_conn *c);

/* The only way to ngtcp2's state of c. It first ends the fast path, which would otherwise go on
 * with the same packet numbers. The result is valid until rn_quic_tx has visited c. NULL: c is
 * packed, or has ended. */
static inline ngtcp2_conn *conn_ng(const struct rn_quic_conn *c) {
  return __builtin_expect(c->ng_held != NULL, 1) ? c->ng_held : conn_ng_of_fast(c);
}

/* Whether c is on either path: it is not packed, and has not ended. */
static inline bool conn_has_state(const struct rn_quic_conn *c) {
  return c->fast != NULL || c->ng_held != NULL;
}

/* conn.c */
/* The verdict on an Initial's token. conn_accept reads odcid only with TOKEN_RETRY. */
enum token_verdict { TOKEN_NONE, TOKEN_RETRY, TOKEN_ADDRESS, TOKEN_BAD };
int conn_accept(struct rn_quic *q, const ngtcp2_pkt_hd *hd, enum token_verdict token,
                const ngtcp2_cid *odcid, const struct rn_path *path, struct rn_quic_conn **out);
struct rn_quic_conn *conn_find(struct rn_quic *q, uint32_t slot, uint32_t gen);
/* Call this after ngtcp2 has worked on c, when it is off the stack. Does what had to wait until
 * then: signatures, closes and events. */
void conn_settle(struct rn_quic_conn *c);
/* Ends c because of an ngtcp2 error. */
void conn_fail(struct rn_quic_conn *c, int liberr);
/* Ends c in its handshake with CONNECTION_REFUSED. The client did nothing wrong: there is no room
 * for it, or no signature came. */
void conn_refuse(struct rn_quic_conn *c);
/* Ends c with a code of ours. */
void conn_close_now(struct rn_quic_conn *c, bool app, uint64_t code);
/* Ends c after an assertion of ngtcp2 failed while it worked on c. */
void conn_abandon(struct rn_quic_conn *c);
/* Gives the slot back: after the closing or draining period, or at once with rn_quic_fini. */
void conn_free(struct rn_quic_conn *c);
void conn_new_cid(struct rn_quic *q, uint32_t slot, uint32_t gen, ngtcp2_cid *out);
/* Notes the stateless reset token of a peer's connection ID that c now uses (active), or forgets
 * it. */
void conn_note_reset_token(struct rn_quic_conn *c, const uint8_t token[16], bool active);
/* What ngtcp2 knows of c; false: c has ended. */
bool conn_info(const struct rn_quic_conn *c, ngtcp2_conn_info *out);
/* The peer has given credit for new streams. */
static inline void conn_tell_streams(struct rn_quic_conn *c) {
  if (c->want_streams && c->state == CONN_READY) {
    c->want_streams = false;
    c->q->ev->streams_available(c->q->app, c);
  }
}
/* Drops a datagram for a connection that has ended. Answers some of them with the
 * CONNECTION_CLOSE. */
void conn_rx_closed(struct rn_quic_conn *c);

/* Open streams of c, opened by either side. */
static inline uint64_t conn_streams(const struct rn_quic_conn *c) {
  return c->q->stream_share->held[c->slot];
}

/* liveness.c */
void liveness_note_sign(struct rn_quic *q, const struct rn_path *path);
/* The handshake of a connection that we dialled is complete. */
void liveness_dialled(struct rn_quic_conn *c);
/* The idle timeout that holds (RFC 9000 section 10.1); 0: none. */
uint64_t conn_idle_timeout_ns(const ngtcp2_conn *ng);
/* The close for an error of ngtcp2. */
void liveness_close_error(const struct rn_quic_conn *c, int liberr, ngtcp2_ccerr *out);
/* These write and read rn_quic_close.untaken_id, as the reason phrase of a close. */
void liveness_close_reason(const struct rn_quic_conn *c, ngtcp2_ccerr *out);
void liveness_read_close(const struct rn_quic_conn *c, const ngtcp2_ccerr *e,
                         struct rn_quic_close *why);

/* Has rn_quic_tx visit c. */
static inline void conn_mark_dirty(struct rn_quic_conn *c) {
  if (rn_list_empty(&c->dirty_node))
    rn_list_push_back(&c->q->dirty, &c->dirty_node);
}

/* Undoes conn_mark_dirty. */
static inline void conn_leave_queue(struct rn_quic_conn *c) {
  rn_list_remove(&c->dirty_node);
  rn_list_init(&c->dirty_node);
}

/* timer.c */
/* Sets c's timer. late_ns: how much later it may fire if it only says that pacing allows another
 * packet. */
void conn_arm(struct rn_quic_conn *c, uint64_t late_ns);
void conn_on_timer(struct rn_timer *t);

/* signing.c */
/* Asks for the signature that TLS of c needs. For conn_settle. c may have ended when this
 * returns. */
void signing_begin(struct rn_quic_conn *c);
/* c does not wait for a signature any more, for any reason. */
void signing_end(struct rn_quic_conn *c);
/* Gives TLS the signer's answer, if c still waits for one. */
void signing_go_on(struct rn_quic_conn *c, int err, const uint8_t *sig, size_t bytes);
bool signing_overdue(const struct rn_quic_conn *c);
/* Whether the signer answers, but has no room for a request of this prefix. */
bool signing_is_behind(const struct rn_quic *q, uint16_t prefix);

/* rx.c: gives c the datagrams d[0..n). If there are several, they have short headers, one path and
 * one DCID. Returns how many it took: at least one, and fewer than n only if c is fast, has ended,
 * or cannot be unpacked. */
size_t conn_read(struct rn_quic_conn *c, const struct rn_dgram *d, size_t n);
/* Whether d has the path and the connection ID of `first`, and a short header like it. */
bool rx_belongs_to(const struct rn_dgram *d, const struct rn_dgram *first);

/* admit.c */
#define INITIAL_QUEUED UINT32_MAX /* a datagram of this first flight waits for its turn */
struct admit;
size_t admit_footprint(void);
/* Makes q->admit, and admit_timer. */
void admit_init(struct rn_quic *q, void *mem, const uint8_t hash_key[16]);
/* Takes a datagram that begins with a 0-RTT packet, and whose Initial is queued. */
void admit_early(struct rn_quic *q, const struct rn_dgram *d);
/* Takes an Initial of no connection: drops it, answers it without state, or queues it.
 * follows: another datagram of the same first flight is queued already. */
void admit_initial(struct rn_quic *q, const struct rn_dgram *d, bool follows);
void admit_step(struct rn_quic *q); /* admits the first datagram of the queue */
uint32_t admit_waiting(const struct rn_quic *q);
/* The handshake of c is complete, but still counts as open. */
void admit_finished(const struct rn_quic_conn *c);
/* A client's handshake failed. */
void admit_failed(struct rn_quic *q);
/* The cell of a client's prefix: the holder in the shares by prefix. */
uint16_t admit_prefix(const struct rn_quic *q, const struct rn_addr *client);

/* newtoken.c */
static inline uint64_t wall_ns(const struct rn_quic *q) { return clock_ns(q) + q->wall_ahead_ns; }
void newtoken_send(struct rn_quic_conn *c);
/* True for a token that we gave to this client at most address_token_ns ago. Counted either way.
 * len > 0. */
bool newtoken_check(struct rn_quic *q, const uint8_t *token, size_t len,
                    const struct rn_addr *client);
size_t newtoken_footprint(uint32_t conns); /* of kept_tokens */
void newtoken_keep(struct rn_quic *q, const struct rn_addr *server, const uint8_t *token,
                   size_t len);
/* Takes out the newest token of this server. False: there is none. */
bool newtoken_take(struct rn_quic *q, const struct rn_addr *server, struct kept_token *out);

/* early.c */
/* Whether stream data that c gets now may be early data. */
static inline bool early_is_on(const struct rn_quic_conn *c) {
  return c->state == CONN_HANDSHAKE && c->server && c->tls.early == RN_TLS_EARLY_ACCEPTED;
}
/* While early_is_on: true if these bytes of s wait for the handshake, and must not be delivered. */
bool early_holds(struct rn_quic_stream *s, const uint8_t *data, size_t len, bool fin);
/* The handshake is complete: delivers the bytes that wait. */
void early_release(struct rn_quic_conn *c);
/* Server: counts what TLS has decided about early data, once it has. */
void early_count(struct rn_quic_conn *c);
/* Client: the server has refused early data. Closes all streams. */
void early_take_back(struct rn_quic_conn *c);

/* conn_mem.c */
void conn_mem_init(struct rn_quic_conn *c);
/* A block for pack.c. No share limits it, because pack.c frees more than that right afterwards.
 * NULL: there is no memory. */
void *conn_mem_spare(struct rn_quic_conn *c, size_t size);
/* A block of the heap that counts against c, but is not in its list. bytes: a multiple of 64, to
 * which the block is aligned. NULL: there is no memory. */
void *conn_mem_bare(struct rn_quic_conn *c, size_t bytes);
void conn_mem_free_bare(struct rn_quic_conn *c, void *mem);
struct conn_block {
  void *mem;
  size_t bytes; /* that it has room for, a multiple of 8 */
};
/* Writes the first `most` blocks of c to out, oldest first. Returns how many c has. */
size_t conn_mem_list(const struct rn_quic_conn *c, struct conn_block *out, size_t most);
/* Frees what ngtcp2 has not freed: nothing, unless one of its assertions failed. */
void conn_mem_release(struct rn_quic_conn *c);

/* callbacks.c */
void callbacks_init(struct rn_quic *q);
/* Resets a stream of the peer that has got no object, or no owner. */
void stream_refuse(struct rn_quic_conn *c, int64_t id);
/* Hands the next bytes in order to the owner of s. */
void stream_data(struct rn_quic_stream *s, const uint8_t *data, size_t len, bool fin);

/* stream.c */
struct rn_quic_stream *stream_new(struct rn_quic_conn *c, int64_t id, bool local);
/* Calls the event `closed`, releases the queue and gives back the object. */
void stream_free(struct rn_quic_stream *s);
/* Gives back the object of a stream that the application does not know. No event. */
void stream_give(struct rn_quic_stream *s);
/* The next bytes to send, at most RN_QUIC_VEC_MAX pieces. *fin: with them the stream ends. */
size_t stream_gather(const struct rn_quic_stream *s, ngtcp2_vec vec[RN_QUIC_VEC_MAX], bool *fin);
void stream_sent(struct rn_quic_stream *s, size_t bytes, bool fin);
void stream_acked(struct rn_quic_stream *s, uint64_t upto);
/* Notes that all queued bytes of s count as sent, with FIN. The caller has taken over its
 * segments. */
void stream_sent_whole(struct rn_quic_stream *s);
/* ngtcp2 takes nothing more for s: the peer sent STOP_SENDING. */
void stream_stopped(struct rn_quic_stream *s);
void stream_tell_reset(struct rn_quic_stream *s, uint64_t code);
void stream_tell_writable(struct rn_quic_stream *s);
bool stream_has_output(const struct rn_quic_stream *s);
/* Flow control stopped s. */
void stream_park(struct rn_quic_stream *s);
/* Moves to conn->ready the streams that can go on, now that the connection has credit again. */
void stream_unblock(struct rn_quic_conn *c);
/* The peer gave s credit. */
void stream_fed(struct rn_quic_stream *s);
/* Lets the peer open new streams in place of those that have closed, if it is time. */
void stream_give_back_credit(struct rn_quic_conn *c);
/* Less than a sixteenth of the stream objects is free. */
static inline bool streams_are_short(const struct rn_quic *q) {
  return rn_slab_free_count(q->streams) <= q->lim.streams / 16;
}

/* pace.c: max_stream_bandwidth */
/* True when s may not send yet; it is then in conn->paced. */
bool pace_waits(struct rn_quic_stream *s);
void pace_sent(struct rn_quic_stream *s, size_t bytes);
/* The application has taken bytes that came on s: the peer gets credit for them, now or later. */
void pace_taken(struct rn_quic_stream *s, size_t bytes);
/* The window of new streams, in place of the configured one. */
uint64_t pace_window(const struct rn_quic_config *cfg, uint64_t window);
/* Wakes the streams that need not wait any more. */
void pace_wake(struct rn_quic_conn *c);
static inline void pace_forget(struct rn_quic_stream *s) {
  if (s->owing)
    rn_list_remove(&s->credit_node);
  s->owing = false;
}

/* segwait.c */
/* s has no segments for len bytes, and gets the event `writable` when there are some. */
void segwait_join(struct rn_quic_stream *s, size_t len);
void segwait_left(struct rn_quic_stream *s);
/* Takes s->wait_node out of the list that it is in. */
static inline void segwait_leave(struct rn_quic_stream *s) {
  if (!rn_list_empty(&s->wait_node))
    segwait_left(s);
}
/* Whether segments came back, and segwait_tell has not looked at all waiting streams since. */
static inline bool segwait_due(const struct rn_quic *q) {
  return !rn_list_empty(&q->seg_queue) || (q->segs_freed && !rn_list_empty(&q->seg_seen));
}
/* Tells the waiting streams that can go on. Call it when ngtcp2 is not on the stack. */
void segwait_tell(struct rn_quic *q);

/* overdue.c */
void overdue_init(struct rn_quic_conn *c);
/* The last byte of s was sent, and the peer has not ended its half. */
void overdue_answered(struct rn_quic_stream *s);
/* Call this after c has written all that it may. at_ns: its next expiry. Returns when to call it
 * again, at the latest at_ns. */
uint64_t overdue_watch(struct rn_quic_conn *c, uint64_t at_ns);
/* The peer has ended its half, or s is gone. */
static inline void overdue_leave(struct rn_quic_stream *s) {
  if (s->fin_queued && !rn_list_empty(&s->wait_node))
    rn_list_remove(&s->wait_node);
}

/* pack.c */
/* Call this after c has written all that it may. at_ns: its next expiry. Packs c if it is idle.
 * Returns when to call this again, at the latest at_ns. */
uint64_t pack_watch(struct rn_quic_conn *c, uint64_t at_ns);
/* While more than half of the heap is in use, has rn_quic_tx visit connections that can be packed
 * soon. */
void pack_sooner(struct rn_quic *q);
/* The silence after which a connection without streams is packed now; 0: none is. */
uint64_t pack_after_ns(const struct rn_quic *q);
/* Whether ngtcp2's pools of c have grown, so that pack_watch waits for a moment to empty them. */
bool pack_has_grown(const struct rn_quic_conn *c);
/* Unpacks c; call it through conn_awake. False: there is no memory; the timer tries again. */
bool conn_unpack(struct rn_quic_conn *c);
/* Whether conn_ng can be used, for a connection that is alive. */
static inline bool conn_awake(struct rn_quic_conn *c) {
  return conn_has_state(c) || c->packed == NULL || conn_unpack(c);
}
static inline bool conn_is_alive(const struct rn_quic_conn *c) {
  return conn_has_state(c) || c->packed != NULL;
}
/* The values that ngtcp2 reported when c was packed. */
const ngtcp2_conn_info *packed_info(const struct rn_quic_conn *c);
uint64_t packed_streams_left(const struct rn_quic_conn *c);

/* path.c */
void path_to_native(const struct rn_path *p, struct native_path *out);
void path_of_packet(const struct rn_quic_conn *c, const ngtcp2_path *np, struct rn_path *out);
void path_adopt(struct rn_quic_conn *c, const ngtcp2_path *np);
/* Adopts the path that ngtcp2 uses, if that is validated. */
void path_follow(struct rn_quic_conn *c);

/* mtu.c */
#define MTU_ACKED_BYTES 1000u /* the ACK of a shorter packet says nothing of the MTU: edits.py */
/* A packet of len bytes, above that, was acknowledged. */
static inline void mtu_has_arrived(struct rn_quic_conn *c, size_t len) {
  if (len >= c->mtu.lost_bytes)
    c->mtu.losses = 0;
}
/* Whether such an ACK begins a new search. */
static inline bool mtu_is_due(const struct rn_quic_conn *c) {
  return c->mtu.search_ns - 1 < clock_ns(c->q);
}
/* Call this after ngtcp2 has handled its timers. */
void mtu_expired(struct rn_quic_conn *c);
/* The most bytes of the next datagram: after a PTO, and before c->mtu.wary_ns. */
size_t mtu_wary(const struct rn_quic_conn *c);
/* The longest payload that our interface takes on this path, for the peer's search. */
uint64_t mtu_receivable(const struct rn_quic_config *cfg, const struct rn_path *path);

/* stateless.c: answers that cost no state. All of them are queued for rn_quic_tx, or counted when
 * the queue is full. */
/* Checks the token of an Initial. TOKEN_RETRY: *odcid is the DCID of the client's first Initial. */
enum token_verdict stateless_check_token(struct rn_quic *q, const ngtcp2_pkt_hd *hd,
                                         const struct rn_path *path, ngtcp2_cid *odcid);
void stateless_version_negotiation(struct rn_quic *q, const ngtcp2_version_cid *vc,
                                   const struct rn_dgram *d);
void stateless_retry(struct rn_quic *q, const ngtcp2_pkt_hd *hd, const struct rn_path *path);
/* CONNECTION_CLOSE INVALID_TOKEN, RFC 9000 section 8.1.3. */
void stateless_invalid_token(struct rn_quic *q, const ngtcp2_pkt_hd *hd,
                             const struct rn_path *path);
void stateless_reset(struct rn_quic *q, const struct rn_dgram *d, const uint8_t dcid[RN_CID_BYTES]);
size_t stateless_flush(struct rn_quic *q, const struct rn_quic_sink *sink);
