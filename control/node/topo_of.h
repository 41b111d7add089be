/* control/node/topo_of.h: from the configuration to the description that the data plane reads. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "control/config/config.h"
#include "control/config/users.h"
#include "topo/topo.h"

/* Values that are not in the configuration. */
struct rn_topo_inputs {
  /* Connection ID, reset, token and ticket keys are made of it; RN_SECRET_BYTES_MIN or more. */
  const uint8_t *secret;
  size_t secret_bytes;
  uint32_t key_epoch;     /* of the secret */
  uint8_t epoch;          /* of the data plane to be started; changes with each start */
  uint64_t start_unix_ns; /* wall clock */
  struct rn_user user;    /* that the data plane changes to */
  const int32_t *cores;   /* one for each lcore, for lcores.cores: auto; NULL: not chosen */
};

/* Writes all bytes of *out. RN_OK, or RN_ERR_CONFIG when the secret is too short. rn_topo_place
 * fills in what follows from the configuration. */
int rn_topo_of_config(const struct rn_config *cfg, const struct rn_topo_inputs *in,
                      struct rn_topo *out);

/* True when a data plane that was started with b can serve what a describes. Values that change
 * with each start are ignored, and so are the keys that can change while it runs. */
bool rn_topo_starts_same(const struct rn_topo *a, const struct rn_topo *b);
