/* control/supervisor/parent.h: rpcnetd's own state. One thread, one poll loop; takes no input but
 * signals, its children's ends, and the requests of control/shared/parent_msg.h and
 * parent_vhost.h. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "control/supervisor/cert_files.h"
#include "control/supervisor/child.h"
#include "control/config/config.h"
#include "control/shared/parent_msg.h"
#include "control/supervisor/parent_gateway.h"
#include "control/supervisor/parent_relay.h"
#include "control/supervisor/parent_vhost.h"
#include "control/supervisor/plugin_files.h"
#include "control/supervisor/port_attach.h"
#include "control/supervisor/program.h"
#include "control/supervisor/upgrade.h"
#include "control/config/users.h"
#include "topo/mandate.h"
#include "topo/topo.h"

/* From SIGTERM to the end of the node. First the lcores close their connections. After TERM_NS the
 * data plane gets SIGTERM, after KILL_NS it gets SIGKILL. */
#define RN_PARENT_TERM_NS 3000000000ull
#define RN_PARENT_KILL_NS 5000000000ull

/* A configuration that was read while the node runs, until control has answered OFFER. */
struct rn_parent_next {
  int config_fd; /* a copy of the file; -1: there is none */
  int http_fd;   /* the listening socket; -1: not enabled */
  bool look;     /* only to say what would change */
  struct rn_config cfg;
  uint32_t app_users[RN_CONFIG_APP_RULES_MAX];
};

/* A member that has to outlast an upgrade needs a line in control/supervisor/handover.c. */
struct rn_parent {
  struct rn_config cfg;     /* in force; START keys have the values of the start */
  const char *config_name;  /* as on the command line */
  const struct rn_dev *dev; /* NULL: not --dev. Only for the start */
  struct rn_programs programs;
  uint32_t replaced; /* enum rn_parent_replaced, as this control process knows it */
  struct rn_upgrade upgrade;
  struct rn_node_users users;
  int start_fd;  /* a copy of the configuration, as the node started */
  int config_fd; /* a copy of the last configuration that control accepted */
  struct rn_parent_next next;
  /* Reloads that wait until the present offer is answered. look_again: after SIGHUP. wish:
   * requested by control. */
  bool look_again;
  enum rn_parent_wish { RN_WISH_NONE, RN_WISH_RELOAD, RN_WISH_LOOK } wish;
  int signal_fd;
  int admin_fd;
  int apps_fd;
  int http_fd;          /* -1: not enabled */
  int blocks_fd;        /* the block list (topo/blocks.h), for control */
  int blocks_reader_fd; /* the same, for the data plane */
  int orders_fd;        /* control's memory (control/node/orders.h); -1: not asked for yet */
  char admin_path[200];
  char apps_path[200];
  uint8_t seed[32];
  struct rn_cert_files certs;
  struct rn_plugin_files plugins;

  struct rn_child control;
  struct rn_child dataplane;
  struct rn_parent_relay relay;
  struct rn_parent_gateway gateway;
  struct rn_parent_vhost vhost;
  struct rn_child resolve;  /* runs only while control wants it */
  struct rn_child exporter; /* the same */
  int channel;              /* -1: control is not running */

  int dp_fds[2 + RN_TOPO_LCORES_MAX]; /* START's descriptors; they outlive control */
  uint32_t dp_fd_count;               /* 0: none */
  int dp_apps; /* control's end of the data plane's channel for regions of applications; -1: none */
  /* An unread socket, in which the last data plane has left descriptors that close slowly; -1:
   * none. */
  int dp_keeper;
  struct rn_program_file dp_file;       /* what the data plane runs */
  int parcel_fds[RN_PARENT_PARCEL_FDS]; /* of the last PARCEL */
  uint32_t parcel_count;                /* 0: none */
  bool start_wanted;                    /* START came, but the back-off is not over */
  uint64_t dp_kill_at_ns;               /* 0: not set */
  uint64_t dp_term_at_ns;
  uint64_t control_kill_at_ns;
  uint32_t control_silent_s; /* our looks, one a second, since control's start or its last ALIVE */
  uint64_t drained_by_ns;    /* stopping: the latest time that DRAINING may ask for; 0: none */

  struct rn_port_attach
      port;        /* BPF links and UDP guards: they outlive control and the data plane */
  bool ready_once; /* READY came; before that, any failure ends the node */
  bool stopping;
  bool signalled; /* SIGTERM or SIGINT has come */
  int exit_status;
};

/* Makes a parent without descriptors and children. */
void rn_parent_init(struct rn_parent *p, const char *config_name);

/* Starts control, and then runs until told to end. Returns the exit status: 0 after a signal, 1 or
 * 2 when the node did not come up. */
int rn_parent_run(struct rn_parent *p);

/* Answers one request that control sent (control/supervisor/parent_req.c). fds belong to p from
 * then on. */
void rn_parent_request(struct rn_parent *p, const struct rn_parent_msg *m, const int *fds,
                       size_t fd_count);

/* The path of a file by this configuration; "": it names none. */
const char *rn_parent_path(const struct rn_config *cfg, uint32_t file);
/* The paths of all certificates and keys. */
void rn_parent_cert_paths(const struct rn_config *cfg, const char *out[RN_PARENT_CERT_FILES]);

/* Offers control the files of p->certs, and the next configuration if there is one. False: control
 * cannot take them now, and they are dropped. */
bool rn_parent_offer(struct rn_parent *p, uint64_t now_ns);

/* ---- parent_cores.c ---- */

/* Takes the lcores' cores out of this process's affinity, unless none would be left. Children
 * inherit it. */
void rn_parent_leave_cores(const struct rn_parent *p);
/* With lcores.cores: auto, chooses again if the cpuset has lost a chosen core. Call it only while
 * no data plane runs. */
void rn_parent_follow_cpuset(struct rn_parent *p);

/* ---- parent_config.c ---- */

/* Reads the configuration when the node starts. RN_OK; RN_ERR_CONFIG or RN_ERR_SYS, reported. */
int rn_parent_load_config(struct rn_parent *p);
/* After an upgrade: reads the configuration in force from its copies. RN_OK, or an error with
 * why. */
int rn_parent_restore_config(struct rn_parent *p, char *why, size_t why_bytes);
/* Reads the configuration again, and offers it to control. look: only to say what would change.
 * asked: control asked for this, and gets the reasons for a refusal. Otherwise the reasons are
 * logged. */
void rn_parent_look(struct rn_parent *p, bool look, bool asked);
/* Calls rn_parent_look for the reloads that had to wait, if there are any. */
void rn_parent_look_again(struct rn_parent *p);
/* Control has answered the offer of the next configuration. */
void rn_parent_config_taken(struct rn_parent *p, bool taken);

/* Sends to control. Does not wait for a control process that is gone or does not read. */
void rn_parent_send(struct rn_parent *p, const struct rn_parent_msg *m, const int *fds,
                    size_t fd_count);

/* The user that the data plane becomes, and the port that it opens by this configuration. */
struct rn_mandate rn_parent_mandate(const struct rn_config *cfg, struct rn_user user);

/* Tells control if the node runs other programs than those that are installed. */
void rn_parent_look_at_programs(struct rn_parent *p);

/* Starts rpcnet-control, with one more option unless that is NULL, and sends HELLO. RN_OK, or the
 * errors of rn_sys_spawn, logged. */
int rn_parent_spawn_control(struct rn_parent *p, const char *option, uint64_t now_ns);

/* Starts a child without privileges. Its descriptors are its end of a new channel, then
 * fds[1..fd_count). *out_channel: our end. */
int rn_parent_start_child(struct rn_child *c, const struct rn_program *program, struct rn_user user,
                          const char *const *argv, int *fds, size_t fd_count, uint64_t now_ns,
                          int *out_channel);
/* Kills the process, if it runs. It is reaped later, like an orphan. */
void rn_parent_end_helper(struct rn_child *c, uint64_t now_ns);

/* Starts rpcnet-resolve, and ends the previous one. *out_fd: the channel to it, which the caller
 * must close. RN_OK; RN_ERR_AGAIN: the last start was less than a second ago; or the errors of
 * rn_sys_spawn, logged. */
int rn_parent_start_resolve(struct rn_parent *p, uint64_t now_ns, int *out_fd);
/* The same for rpcnet-export, with the collector of the configuration. */
int rn_parent_start_export(struct rn_parent *p, uint64_t now_ns, int *out_fd);

/* Starts the data plane with the descriptors of START and the mandate. RN_OK, RN_ERR_NOENT or
 * RN_ERR_SYS. */
int rn_parent_start_dataplane(struct rn_parent *p, uint64_t now_ns);

/* Handles DRAINING of control: the node may take within_ms longer to end. RN_OK or RN_ERR_STATE. */
int rn_parent_draining(struct rn_parent *p, uint32_t within_ms);

void rn_parent_drop_parcel(struct rn_parent *p);
/* Closes the descriptors of START, dp_apps, and the parcel. */
void rn_parent_drop_fds(struct rn_parent *p);

/* Begins to end the node with this status. */
void rn_parent_shutdown(struct rn_parent *p, int exit_status);
