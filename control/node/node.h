/* control/node/node.h: rpcnet-control's side of the data plane: its region, its rings, its life.
 * One thread: the event loop.
 *
 *   NONE --START--> STARTING --every lcore READY--> SERVING
 *     ^                |                               |
 *     +-----ENDED------+---------------ENDED-----------+
 *
 * After ENDED comes START again, with the next epoch. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "control/admin/capture.h"
#include "control/config/config.h"
#include "control/monitor/conn_ends.h"
#include "control/members/examples.h"
#include "control/node/drain.h"
#include "control/node/feature.h"
#include "control/admin/inspect.h"
#include "control/keys/certs.h"
#include "control/monitor/meters.h"
#include "control/node/orders.h"
#include "control/node/parcel.h"
#include "control/shared/parent_msg.h"
#include "control/monitor/rates.h"
#include "control/node/reload.h"
#include "control/shared/secret_file.h"
#include "control/keys/secrets.h"
#include "control/keys/signer.h"
#include "control/node/stats.h"
#include "ring/msg.h"
#include "sys/log.h"
#include "topo/topo.h"

struct rn_apps;
struct rn_http;
struct rn_membership;

enum rn_node_state { RN_NODE_NONE, RN_NODE_STARTING, RN_NODE_SERVING, RN_NODE_STATE_COUNT };

struct rn_node_lcore {
  struct rn_ring_rx from;
  struct rn_ring_tx to;
  struct rn_ring_rx capture;
  int bell_fd;
  bool ready;
  uint32_t keys_owed;          /* answers to KEYS that are still to come, for rn_rotation.step */
  uint32_t key_epoch;          /* the epoch that it uses */
  uint64_t settings;           /* configuration and certificates in use: rn_settings_version */
  uint64_t settings_ready;     /* the version that it is ready to use */
  uint32_t settings_got;       /* bytes that it has of rn_reload.version */
  uint16_t mtu;                /* bytes, from READY */
  struct rn_addr addr;         /* the port's first one, from READY and ADDRESS */
  struct rn_lcore_stats stats; /* the last statistics that could be read */
  uint64_t stats_ns;
  uint64_t sampled_busy_ns; /* at the last sample */
  uint64_t sampled_idle_ns;
  uint64_t sampled_sleep_ns;
  uint32_t tid;     /* of its thread, as the data plane says */
  uint64_t wait_ns; /* for which its thread could run, and another thread had the core */
  double busy_share, sleep_share, wait_share; /* between the last two samples, 0..1 */
};

/* A configuration that was read while the node runs. */
struct rn_new_config {
  struct rn_config_reload of;
  struct rn_config lcores; /* of.now without the keys that only control uses */
  uint32_t app_users[RN_CONFIG_APP_RULES_MAX];
  int http_fd;  /* the listening socket; -1: none */
  char *report; /* rn_reload_report */
  size_t report_bytes;
};

void rn_new_config_free(struct rn_new_config *c); /* NULL is fine */

struct rn_node {
  const struct rn_feature *const *features; /* NULL-terminated */
  uv_loop_t *loop;
  const struct rn_config *cfg;  /* in force */
  struct rn_new_config *config; /* owns cfg; NULL: cfg is from the start of this process */
  const char *config_path;      /* NULL: not known */
  const struct rn_config_warnings *warnings; /* about cfg; NULL: none */
  struct rn_order_book orders;
  struct rn_secrets secrets; /* wiped by fini */
  struct rn_examples examples;
  bool has_stand_in_secret; /* `secrets` is random, because the file could not be read */
  uint8_t epoch_base;
  struct rn_user dataplane_user;
  int32_t cores[RN_TOPO_LCORES_MAX]; /* rpcnetd's choice for lcores.cores: auto */
  bool bpf_attached;
  int channel;

  enum rn_node_state state;
  struct rn_topo topo; /* what we asked for; the region's copy is never trusted again */
  struct rn_topo_view view;
  int region_fd; /* -1: none */
  int bell_fd;
  int apps_fd; /* our end of the data plane's channel for regions of applications; -1: none */
  struct rn_node_lcore lcores[RN_TOPO_LCORES_MAX];
  uint32_t starts;     /* data planes so far, as rpcnetd counts them */
  uint32_t generation; /* changes with each region: a signature for an older one is dropped */
  uint32_t pid;
  uint64_t started_ns;
  bool stopping;
  uint64_t sockets_due_ns; /* the next look at the files of its sockets */
  bool lacks_address;      /* the port has none that peers could call */
  bool adopted;            /* an earlier control process started the data plane */
  struct rn_parcel parcel; /* from the control process before an upgrade; closed by fini */
  struct rn_control_stats stats;

  /* ---- the state of features: the core uses none of it ---- */
  struct rn_certs certs; /* in use; freed by fini */
  struct rn_rotation {
    enum rn_secrets_step step;
    bool asked; /* a rotation or reload is under way */
    bool again; /* another reload is to follow it */
    struct rn_secrets_client client;
    struct rn_epoch_set held; /* by any lcore, at the last USE */
  } rotation;
  struct rn_reload reload;
  bool owes_ready;                /* rpcnetd is told when the port can carry calls */
  struct rn_upgrade_news upgrade; /* the last one */
  uint32_t replaced;              /* enum rn_parent_replaced */
  struct rn_drain drain;
  struct rn_blocks *blocks;          /* the block list; NULL: there is none */
  struct rn_block_table *xdp_blocks; /* as in struct rn_startup */
  bool saving;                       /* rpcnetd has not answered SAVE yet */
  struct rn_signer signer;
  struct rn_rates rates;
  struct rn_meter_samples meters;
  /* Workers of all routes: rn_registry_stats.chosen. Set by control/members/directory.c. */
  uint32_t healthy_workers;
  uint64_t workers_changed_ns; /* when that number last changed */
  bool has_found_workers;      /* control/monitor/health.c: the director is past its start */
  struct rn_conn_ends conn_ends;
  struct rn_capture capture;
  struct rn_inspect *inspect;   /* NULL: before rn_admin_new */
  struct rn_membership *gossip; /* NULL: without cluster.enabled */
  struct rn_apps *apps;         /* NULL: not yet */
  struct rn_http *http;         /* NULL: not enabled */
};

/* First set features, loop, cfg, certs, secrets, epoch_base, dataplane_user, bpf_attached, channel.
 * hello and its descriptors, which n then owns, say whether a data plane runs. A running data plane
 * is adopted if its description is the one that we would start it with; else it is ended. RN_OK;
 * RN_ERR_CONFIG or RN_ERR_SYS with why. */
int rn_node_init(struct rn_node *n, const struct rn_parent_msg *hello, const int *fds,
                 size_t fd_count, char *why, size_t why_bytes);
void rn_node_fini(struct rn_node *n);

/* Only looks whether rn_node_init would adopt the data plane of hello. Writes nothing to its
 * region. RN_OK, or an error with why. */
int rn_node_may_adopt(struct rn_node *n, const struct rn_parent_msg *hello, int region_fd,
                      char *why, size_t why_bytes);

/* Puts a configuration into force in control, not in the lcores (configure.c). n then owns
 * config. */
void rn_node_configure(struct rn_node *n, struct rn_new_config *config);

/* Asks rpcnetd to start a data plane with a new region. RN_OK; RN_ERR_CONFIG or RN_ERR_SYS,
 * logged. */
int rn_node_start(struct rn_node *n);

/* Asks every lcore that has not sent READY whether it serves. Call it once a second while starting:
 * an answer is lost if the ring was full, because no control process read it. */
void rn_node_say_hello(struct rn_node *n);

/* Call it when the doorbell rings. Reads every lcore's ring and announces our sleep. If a ring is
 * still not empty, it rings the doorbell again. */
void rn_node_drain(struct rn_node *n);

/* Tells every lcore to close its connections and end. */
void rn_node_shut_down(struct rn_node *n, uint32_t within_ms);

/* Sends rpcnetd a message without descriptors. Results as rn_sys_send. */
int rn_node_tell(const struct rn_node *n, enum rn_parent_type type, uint32_t arg);
/* The same with one descriptor: a memfd that has a copy of the text. len > 0. */
int rn_node_tell_text(const struct rn_node *n, enum rn_parent_type type, const char *text,
                      size_t len);
/* Handles a message of rpcnetd and its descriptors. RN_OK; any error: this process cannot go on. */
int rn_node_on_parent(struct rn_node *n, const struct rn_parent_msg *m, const int *fds,
                      size_t fd_count);
/* Replaces n->apps_fd, and closes the old descriptor. */
void rn_node_take_channel(struct rn_node *n, int fd);

/* Sends one message to an lcore. RN_OK; RN_ERR_AGAIN: its ring is full, and the message is lost and
 * counted; or as rn_msg_push. */
int rn_node_send(struct rn_node *n, uint32_t lcore_idx, enum rn_msg_type type, const void *fixed,
                 const void *tail, size_t tail_bytes);
/* The same for a caller that tries again later: a message that does not fit is not counted as
 * lost. */
int rn_node_try(struct rn_node *n, uint32_t lcore_idx, enum rn_msg_type type, const void *fixed,
                const void *tail, size_t tail_bytes);

/* The two halves of rn_node_try, for many messages with one wake-up. */
int rn_node_push(struct rn_node *n, uint32_t lcore_idx, enum rn_msg_type type, const void *fixed,
                 const void *tail, size_t tail_bytes);
void rn_node_wake(struct rn_node *n, uint32_t lcore_idx);

/* False if the data plane is an older build that does not have the metric rn_metric_descs[i]. */
bool rn_node_has_metric(const struct rn_node *n, size_t i);

/* Reads the statistics pages. If share is set, also computes each lcore's shares since the
 * previous call with share set. */
void rn_node_sample(struct rn_node *n, bool share);
