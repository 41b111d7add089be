/* tools/port_test/trial.h: `rpcnetctl port test`. It opens the port as the data plane does, and
 * makes frames arrive there, with the help of a neighbour or of a second port of this machine.
 *
 *   main.c     the command line, and the order of the tests
 *   open.c     opens the port, and enters the data plane's sandbox
 *   trial.c    sends probes, and notes what arrives; frames.c has their bytes
 *   contact.c  tests: link, unicast, broadcast, discovery, steady
 *   carry.c    tests: send, mtu
 *   queues.c   tests: flows, awake, asleep; steer.c sends echo replies to one queue
 *   report.c   prints the results
 *
 * One thread plays all lcores. A test can therefore choose the order in which they sleep and wake.
 *
 * A verdict rests on the order of events where that is possible, because the machine may be slow.
 * For example, a frame was held back if it appears only after further frames. */
#pragma once
#include "config/config.h"
#include "dataplane/port/kernel.h"
#include "dataplane/port/link.h"
#include "sys/clock.h"
#include "tools/port_test/frames.h"
#include "tools/port_test/report.h"

#define RN_TRIAL_PROBES    4096u             /* the last ones, whose fate is known */
#define RN_TRIAL_ANSWER_NS (2 * RN_NS_PER_S) /* after this, no answer will come */

/* How a probe gets to where it is seen. */
enum rn_way {
  RN_WAY_NONE,
  RN_WAY_ECHO,      /* the neighbour answers an echo request */
  RN_WAY_RETURN,    /* a router sends a datagram for our own address back, as for BFD's echo */
  RN_WAY_FROM_PEER, /* the second port sends a datagram */
  RN_WAY_TO_PEER,   /* the second port receives a datagram */
};

/* IPv4 or IPv6. */
struct rn_side {
  struct rn_addr ours;   /* family 0: the port has no such address */
  struct rn_addr theirs; /* the neighbour; family 0: none */
  uint8_t mac[6];        /* of the neighbour, if is_found */
  bool is_found;
  bool echoes;
  bool asked_in_vain; /* the neighbour answered only after it was told our MAC address */
  enum rn_way udp;    /* how datagrams arrive */
};

struct rn_ask {
  const struct rn_side *side;
  enum rn_way way;
  uint32_t flow;     /* chooses the UDP source port */
  uint16_t ip_bytes; /* 0: short */
  uint16_t queue;    /* that sends it */
};

struct rn_sighting {
  uint32_t number;
  enum rn_probe_fate fate;
  bool at_peer; /* that is where it is expected */
  uint16_t queue;
  struct rn_path path; /* as it was sent */
  uint64_t sent_ns, took_ns;
};

/* The second port. */
struct rn_peer {
  const char *name; /* NULL: there is none */
  int fd;
  struct rn_net_if nif; /* only MAC address, VLAN and MTU */
};

struct rn_trial {
  const struct rn_config *cfg;
  uint32_t wait_s; /* for the link, and again for the first answer */
  struct rn_side sides[2];
  struct rn_peer peer;
  struct rn_report report;

  struct rn_port *port;
  struct rn_trial_queue {
    struct rn_trial *trial;
    struct rn_link *link;
    bool is_asleep;
    struct rn_ask ask; /* a flow that arrives here; RN_WAY_NONE: none is known */
    struct rn_kernel kernel;
    struct rn_stats_port port_stats;
    struct rn_stats_net net_stats;
  } queues[RN_TOPO_LCORES_MAX];
  const struct rn_net_if *nif;
  uint64_t tidied_ns;
  uint32_t link_losses;

  uint8_t key[RN_PROBE_KEY_BYTES]; /* random */
  uint32_t next_number;
  struct rn_sighting sightings[RN_TRIAL_PROBES];
  struct {
    uint64_t sent, refused;      /* by the port */
    uint64_t unicast, broadcast; /* that arrived for the port */
    uint64_t solicitations;      /* that arrived for the group of one of our addresses */
    uint64_t other_vlan;
  } frames;
};

/* ---- open.c ---- */

/* Opens t->peer, the port and its links, and gives up all privileges. RN_OK, or an error with why.
 * The port stays open until the process ends. */
int rn_trial_open(struct rn_trial *t, char *why, size_t why_bytes);

/* ---- trial.c ---- */

/* For rn_link_watch; ctx is the queue. */
rn_link_watch_fn rn_trial_watch;

/* Does what one lcore does in a turn. The link answers ARP, neighbour discovery and ping. */
void rn_trial_turn(struct rn_trial *t, uint16_t queue);
/* Does a turn of each lcore, and their housekeeping. */
void rn_trial_turns(struct rn_trial *t);
enum rn_port_state rn_trial_state(const struct rn_trial *t);

/* A wait, during which all lcores are awake:
 *
 *   for (struct rn_wait w = rn_wait_for(ns); !done && rn_trial_waits(t, &w);)
 *     if (w.repeat) send again
 *
 * rn_trial_waits does the turns. It is false only after turns that began when the time was over,
 * or when the port is lost. repeat is true at first, and then every 50 ms. */
struct rn_wait {
  uint64_t since_ns, until_ns, repeat_ns;
  bool repeat, is_over;
};
struct rn_wait rn_wait_for(uint64_t ns);
bool rn_trial_waits(struct rn_trial *t, struct rn_wait *w);

/* Send a frame of dataplane/net from the port's first queue, or from the second port. */
void rn_trial_send_frame(struct rn_trial *t, const uint8_t *frame, size_t len);
void rn_trial_send_from_peer(struct rn_trial *t, const uint8_t *frame, size_t len);

/* Sends one probe. The result changes when the probe arrives, and is valid for the next
 * RN_TRIAL_PROBES probes. */
const struct rn_sighting *rn_trial_send(struct rn_trial *t, const struct rn_ask *ask);
/* Repeats a probe for up to ns. Returns the first that arrives in any shape, or NULL. */
const struct rn_sighting *rn_trial_repeat(struct rn_trial *t, const struct rn_ask *ask,
                                          uint64_t ns);

/* A short probe that is known to arrive at the port: a datagram if possible. RN_WAY_NONE: there is
 * none. */
struct rn_ask rn_trial_best_ask(const struct rn_trial *t);
/* A random link-local address. IPv6: it has the solicited-node group of side->ours. */
struct rn_addr rn_trial_link_local(const struct rn_trial *t, const struct rn_side *side);

/* The setting that avoids the port's driver, for rn_result_wanted. */
const char *rn_trial_other_driver(const struct rn_trial *t);

/* ---- the tests: each sets the verdict of its result ---- */

void rn_test_link(struct rn_trial *t, struct rn_result *r);
void rn_test_unicast(struct rn_trial *t, struct rn_result *r);
void rn_test_broadcast(struct rn_trial *t, struct rn_result *r);
void rn_test_discovery(struct rn_trial *t, struct rn_result *r);
void rn_test_send(struct rn_trial *t, struct rn_result *r);
void rn_test_mtu(struct rn_trial *t, struct rn_result *r);
void rn_test_flows(struct rn_trial *t, struct rn_result *r);
void rn_test_awake(struct rn_trial *t, struct rn_result *r);
void rn_test_asleep(struct rn_trial *t, struct rn_result *r);
void rn_test_steady(struct rn_trial *t, struct rn_result *r);

/* ---- steer.c ---- */

/* Asks the card to put echo replies into this queue. False: it cannot. The card's way of spreading
 * flows is lost. */
bool rn_trial_steer(struct rn_trial *t, uint8_t family, uint16_t queue);
