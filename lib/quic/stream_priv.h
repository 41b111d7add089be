/* lib/quic/stream_priv.h: a stream, and the segments of its send queue. A part of quic_priv.h. */
#pragma once
#include "quic/quic.h"
#include "util/list.h"

#define SEG_PACKET_BYTES_MAX 0x7fffu

/* One piece of a stream's send queue: bytes of its own, or a reference with a release function. */
struct seg {
  struct seg *next;
  const uint8_t *base;
  union {
    uint64_t end;                                 /* stream offset after the last byte */
    struct {                                      /* in conn->frames and conn->flights */
      uint16_t frame_bytes;                       /* of the frame that begins here; 0: none does */
      uint16_t packet_bytes : 15, has_credit : 1; /* as `number` */
      union {
        uint32_t streams; /* new streams that the peer may open once this is sent */
        uint32_t number;  /* the first segment of a flight on the fast path: fast/state.h */
      };
    };
  };
  uint64_t sent_ns; /* as `number` */
  union {
    struct {
      void (*release)(void *arg);
      void *arg;
    };
    struct rn_list flight; /* in conn->flights, if this is a packet's first segment */
  };
  uint32_t len;
  uint16_t cap; /* of bytes[]; 0 for a reference */
  bool counted; /* a reference that is a part of rn_quic.lent_bytes */
  bool capped;  /* it counts as LOAN_CAP_BYTES */
  _Alignas(8) uint8_t bytes[];
};

struct rn_quic_stream {
  /* Send side, touched per write and per packet. Zero at first, down to own_credit. */
  struct seg *head; /* oldest not acknowledged; NULL: nothing queued */
  struct seg *tail;
  struct seg *cur; /* holds the next byte to send; NULL: all sent */
  uint32_t cur_off;
  bool fin_queued : 1;
  bool fin_sent : 1;
  bool write_closed : 1; /* reset by us, or STOP_SENDING by the peer */
  bool blocked : 1;      /* by flow control: in conn->blocked or conn->starved */
  bool want_writable : 1;
  bool rx_done : 1;
  bool local : 1;
  bool shares : 1; /* its segments count against the share of payer, and are refused above it */
  bool reset_sent : 1;
  bool stop_sent : 1;
  bool whole : 1;             /* rn_quic_stream_keep_whole */
  bool brief : 1;             /* ngtcp2 does not know it: brief.c */
  bool owing : 1;             /* pace.c: in conn->owing */
  bool early : 1;             /* client: it was opened before the handshake was complete */
  bool held : 1;              /* server: early.c keeps its bytes until the handshake is complete */
  bool breaks_off : 1;        /* rn_quic_stream_break_off_with */
  bool heard : 1;             /* bytes of it have come in order */
  bool reset_told : 1;        /* overdue.c: the application was told that the peer has reset it */
  bool unsent : 1;            /* counted in the gauge answers_unsent */
  bool stops : 1;             /* rn_quic_stream_stop_after_answer */
  bool overtook : 1;          /* order.c: it went ahead of a stream with much more to send */
  bool watched : 1;           /* rn_quic_stream_watch */
  bool evicted : 1;           /* room.c: it ends with the next rn_quic_tx */
  bool is_long : 1;           /* rn_quic_stream_announce */
  unsigned int still : 3;     /* overdue.c: checks since anything moved */
  unsigned int kept_bits : 5; /* rn_quic_stream_keeps: the logarithm of the bytes */
  uint16_t payer;             /* slot of the connection whose share its segments count against */
  uint16_t caller;            /* rn_quic_stream_set_caller: a hash of the key; 0: none */
  unsigned int peer_code : 8; /* rn_quic_stream_peer_code */
  unsigned int seen_acked : 24; /* overdue.c: `acked` at the last check, modulo 2^24 */
  uint64_t queued_end;          /* stream offset after the last byte queued */
  uint64_t acked;               /* stream offset below which all is acknowledged */
  void *user;
  uint64_t pace_ns;    /* max_stream_bandwidth: nothing is sent before this time */
  uint64_t credit_ns;  /* pace.c: the credit given so far uses up the rate until this time */
  uint32_t rx_bytes;   /* bytes received; unless it is brief, only until it is large */
  uint32_t own_credit; /* bytes that the application took, not yet given back as credit */

  struct rn_list ready_node; /* in conn->ready, blocked, starved or paced, or linked to itself */
  const struct rn_quic_stream_events *ev;
  void *owner; /* first argument of ev's functions */
  int64_t id;
  struct rn_quic_conn *conn;
  struct rn_list conn_node; /* in conn->streams */
  union {
    struct rn_quic_stream *brief_next; /* brief: the next stream in its cell of rn_quic.brief */
    struct rn_list credit_node;        /* owing: in conn->owing */
  };
  /* In conn->seg_waiting; after FIN is queued, in conn->unfinished, stopping, stopped or complete;
   * or linked to itself. */
  struct rn_list wait_node;
  union {
    struct {               /* seg_waiting */
      uint32_t wait_bytes; /* of the refused write */
      uint32_t seg_look;   /* rn_quic.seg_look when segwait.c last checked it */
    };
    uint64_t end_ns; /* unfinished, stopping, stopped: since when */
  };
};
