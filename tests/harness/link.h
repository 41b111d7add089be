/* tests/harness/link.h: a simulated link, which delays, loses and damages datagrams. Each struct
 * net_link is one direction between two hosts. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "util/rng.h"

#define LINK_GROWTH_MAX 32 /* bytes that damage may add to a datagram */
#define BOTTLENECK_MOST 1024

/* A time in which nothing gets through: [from_ns, until_ns). */
struct net_hole {
  uint64_t from_ns, until_ns;
};

/* The slowest part of a path, and the queue in front of it. Links that share a bottleneck compete
 * for its rate. */
struct net_bottleneck {
  uint64_t rate_bytes_s;
  uint32_t packets; /* queue length, 1..BOTTLENECK_MOST; further datagrams are lost */
  /* Kept by link.c: how many datagrams it took, and when each of the last `packets` leaves. */
  uint64_t taken, left_ns[BOTTLENECK_MOST];
};

/* All zero: a perfect link. Chances are 0..1. Fields marked "exact" count the datagrams
 * of this link from 0. */
struct net_link {
  uint64_t delay_ns;
  uint64_t jitter_ns;                /* uniform, added to delay_ns; causes reordering */
  uint64_t rate_bytes_s;             /* 0: no limit */
  uint64_t queue_ns;                 /* with a rate: datagrams that would wait longer are lost */
  struct net_bottleneck *bottleneck; /* the caller's; NULL: there is none */
  uint32_t most_bytes;               /* longer datagrams are lost; 0: no limit */
  bool icmp;                         /* net.c tells their sender so */
  double loss, duplicate;
  double corrupt; /* some bits flipped, the end cut off, or bytes added: each as likely */
  double late;    /* held back by late_ns */
  uint64_t late_ns;
  double congested, bleached; /* net.c changes an ECN mark to CE, or removes it */
  uint32_t
      ring; /* net.c: the sink is full after this many datagrams, until the next call; 0: never */
  struct net_hole holes[4];
  const uint8_t *loss_bits; /* exact: bit i set loses datagram i */
  uint64_t loss_bits_count;
  const char *fate;                    /* exact: fate[i] is datagram i's verdict; '.': on time */
  uint64_t sent, lost, bytes, free_ns; /* kept by link.c */
};

/* What happened to a datagram, as one letter. Used in transcripts and in net_link.fate. */
enum verdict {
  LINK_ON_TIME = '>',
  LINK_LOST = 'x',
  LINK_QUEUE_FULL = 'q',
  LINK_HOLE = 'b',
  LINK_TOO_LONG = 'm',
  LINK_NOWHERE = 'u', /* no host has this address, or not any more; set by net.c */
  LINK_FLIPPED = '~',
  LINK_CUT = '<',
  LINK_GROWN = '+',
  LINK_LATE = 'l',
  LINK_TWICE = '2',
};

struct link_fate {
  enum verdict verdict;
  bool arrives, twice;
  uint64_t at_ns; /* when it arrives */
};

/* Sends bytes[0..*len). Damage may change any of them and add up to LINK_GROWTH_MAX bytes. */
struct link_fate link_send(struct net_link *l, struct rn_rng *rng, uint64_t now_ns, uint8_t *bytes,
                           uint32_t *len);
