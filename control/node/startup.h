/* control/node/startup.h: loads what rpcnet-control needs before its loop runs: configuration,
 * certificates, keys, secret. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "control/keys/certs.h"
#include "control/config/config.h"
#include "control/node/orders.h"
#include "control/shared/parent_msg.h"
#include "control/shared/secret_file.h"

struct rn_startup {
  struct rn_config_reload config;
  struct rn_certs certs;
  size_t warning_count; /* about the configuration and the certificates, for --check */
  /* Text of cluster.state_file, to be checked (control/members/state_file.h). NULL: there is none,
   * or it cannot be read. */
  char *state;
  size_t state_bytes;
  char *methods; /* the same for the list of control/apps/expected.c */
  size_t methods_bytes;
  struct rn_secrets secrets;                   /* count 0: no file is configured */
  uint32_t app_users[RN_CONFIG_APP_RULES_MAX]; /* user IDs of the rules in apps.allow */
  bool bpf_attached;
  struct rn_block_table *xdp_blocks; /* the XDP program's copy of the block list; NULL: none */
  /* Messages of rpcnetd that were not replies, in the order of arrival. Each type occurs at most
   * once: this control process has started no data plane yet, and of RELOAD, REPLACED and NEWS only
   * the last one is kept. */
  struct rn_parent_msg unasked[5];
  size_t unasked_count;
  /* An OFFER that the previous control process had not finished with, and its descriptors. Type 0:
   * none came. */
  struct rn_parent_msg offer;
  int offer_fds[RN_PARENT_OFFER_FDS];
  size_t offer_fd_count;
};

/* Where files come from: rpcnetd over the channel, or, for --check, the file system. */
struct rn_startup_source {
  int channel;             /* -1: the file system */
  const char *config_path; /* also the configuration's name in errors */
  /* The node runs already. A secret or a user that has gone since is no reason to fail. */
  bool is_restart;
};

/* Protects the memory of this process from others of its user, and from being swapped out. Call it
 * before the private key is read. False: the process must end; the reason is logged. */
bool rn_startup_protect(void);

/* Blocks until it has everything. Logs each error. RN_OK, RN_ERR_CONFIG or RN_ERR_SYS. */
int rn_startup_load(const struct rn_startup_source *src, struct rn_startup *out);

/* Asks rpcnetd what it has attached to the port. The same errors. */
int rn_startup_attach(const struct rn_startup_source *src, struct rn_startup *s);

/* Asks rpcnetd for the methods that applications served before this start. Never fails. */
void rn_startup_methods(const struct rn_startup_source *src, struct rn_startup *s);

/* Asks rpcnetd for the orders that earlier control processes were given. Never fails. */
void rn_startup_orders(const struct rn_startup_source *src, struct rn_startup *s,
                       struct rn_order_book *out);

/* Waits for rpcnetd's first message. *fd_count: room in, received out. RN_OK or RN_ERR_SYS. */
int rn_startup_hello(int channel, struct rn_parent_msg *out, int *fds, size_t *fd_count);

/* If the data plane of hello ended meanwhile: changes hello as if it had never run, and closes its
 * fds[0..*fd_count). */
void rn_startup_correct(const struct rn_startup *s, struct rn_parent_msg *hello, const int *fds,
                        size_t *fd_count);

/* Frees what load made, and wipes the secret and the key. */
void rn_startup_free(struct rn_startup *s);
