/* tests/harness/swarm.h: a simulated cluster: nodes of cluster/cluster.h, and models
 * of the published crate's nodes, which talk over reliable, delayed streams. The same
 * seed gives the same run. */
#pragma once
#include "cluster/cluster.h"

#define SWARM_MS UINT64_C(1000000)
#define SWARM_S  UINT64_C(1000000000)

struct swarm; /* opaque; swarm.c */

struct swarm_config {
  uint64_t seed;
  uint32_t nodes; /* addresses: node i is "node-<address>" at 10.1.i/256.i%256:8080 */
  uint64_t delay_min, delay_max; /* of a message */
  /* Node i is in zone i % zones; 0: there are none. Messages between zones take this much more. */
  uint32_t zones;
  uint64_t far_min, far_max;
  double loss; /* of a packet. Its message comes later, or never after several losses */
  uint64_t interval_ns;
  uint32_t suspicion_multiplier; /* 0: the default */
  /* The CPU time of the nodes below this number is counted. Above 0, the other nodes share what
   * members say about themselves (rn_members_share), so that thousands of tables fit. */
  uint32_t metered;
};

#define SWARM_NODES_MAX 16384u

/* Called for each event of a node. member: the member that the event is about. */
typedef void swarm_event(void *app, uint32_t node, enum rn_cluster_event_type type,
                         const struct rn_member *member, uint64_t now_ns);

/* A cluster without any process yet. on_event may be NULL. */
struct swarm *swarm_new(const struct swarm_config *cfg, swarm_event *on_event, void *app);
void swarm_free(struct swarm *s);

/* Starts a process for node i, which must not be running. The node has the tag role=worker. seeds:
 * node numbers; i itself is skipped. */
void swarm_start(struct swarm *s, uint32_t i, const uint32_t *seeds, uint32_t seed_count);
/* The same with a node whose RN_CLUSTER_TAG is 1. It runs today's code, but is told that all our
 * nodes are of its kind, so it sends only what earlier versions do. It must never get a Sync. */
void swarm_start_swim_1(struct swarm *s, uint32_t i, const uint32_t *seeds, uint32_t seed_count);
/* The same with a node of the published crate. */
void swarm_start_published(struct swarm *s, uint32_t i, const uint32_t *seeds, uint32_t seed_count);
/* Makes all our running nodes know each other, as after a long time together: no update is left to
 * send. */
void swarm_acquaint(struct swarm *s);
/* The process dies without a message to others. */
void swarm_kill(struct swarm *s, uint32_t i);
/* Like SIGSTOP and SIGCONT: messages that come meanwhile wait. */
void swarm_freeze(struct swarm *s, uint32_t i, bool frozen);
/* mute true: a published node answers requests with an empty stream, but still sends its own
 * requests. false: it answers again. */
void swarm_mute(struct swarm *s, uint32_t i, bool mute);
/* cut true: messages from i to k are lost from now on. false: they arrive again. */
void swarm_cut(struct swarm *s, uint32_t i, uint32_t k, bool cut);
/* The node is busy: everything that it does comes up to up_to_ns later. */
void swarm_slow(struct swarm *s, uint32_t i, uint64_t up_to_ns);

/* Moves the node's clock ahead by ns. */
void swarm_jump(struct swarm *s, uint32_t i, uint64_t ns);

/* Called when `from` has sent a message: a request, or an answer to one. */
typedef void swarm_message(void *app, uint32_t from, uint32_t to, bool answer, size_t len,
                           uint64_t now_ns);
/* Calls on_message for each message from now on, with the app of swarm_new. */
void swarm_tap(struct swarm *s, swarm_message *on_message);

/* Lets ns pass. After a step, checks that node's tables with a chance of 1 in cfg.nodes. */
void swarm_run(struct swarm *s, uint64_t ns);

uint64_t swarm_now(const struct swarm *s);
/* The number of the node that has this address, and the address of a node. */
uint32_t swarm_at(const struct rn_addr *a);
struct rn_addr swarm_addr(uint32_t i);
/* The cluster object of node i; NULL: the node does not run, or is a published one. */
struct rn_cluster *swarm_node(const struct swarm *s, uint32_t i);
/* The state of k in the view of i. RN_SWIM_STATE_COUNT: i does not know k. i may
 * be a published node. */
enum rn_swim_state swarm_view(const struct swarm *s, uint32_t i, uint32_t k);
/* The entry for k in the table of i, or NULL. i must not be a published node. */
struct rn_member *swarm_member(const struct swarm *s, uint32_t i, uint32_t k);
/* The CPU time that all processes of a metered node have spent in the calls of cluster/cluster.h,
 * their callbacks included. */
uint64_t swarm_cpu_ns(const struct swarm *s, uint32_t i);
/* The CPU time of this thread. */
uint64_t swarm_cpu_now_ns(void);
