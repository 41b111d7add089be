/* control/supervisor/dev.h: `rpcnetd --dev`, a node without a configuration file and without root.
 * It writes a configuration, and then runs as any node does. So reloads and upgrades work too. */
#pragma once
#include <argp.h>
#include <stdbool.h>

#include "control/supervisor/dev_files.h"
#include "control/supervisor/parent_gateway.h"
#include "util/addr.h"

struct rn_parent;

/* All zero before the options are read. */
struct rn_dev {
  bool on;
  bool has_options; /* one that needs --dev was given */
  bool director;
  struct rn_addr listen; /* family 0: only loopback */
  struct rn_addr http;   /* port 0: the first that is free */
  uint16_t join_port;    /* 0: none */
  bool no_gateway;
  uint16_t gateway_port; /* 0: the node's number */
  struct rn_dev_origins origins;
  struct rn_dev_files files;
  char config[RN_DEV_PATH_BYTES];
};

/* The options. Its input is a struct rn_dev. */
extern const struct argp rn_dev_argp;

/* Makes the node's files, and sets p->config_name, p->http_fd, p->gateway and p->dev. d has to
 * outlive p. RN_OK, or an error, logged. */
int rn_dev_prepare(struct rn_dev *d, struct rn_parent *p);

/* Prints how to use the node, which is ready now. Opens the gateway, if that has failed before. */
void rn_dev_greet(const struct rn_dev *d, struct rn_parent_gateway *gateway);
