/* control/keys/signer.h: signatures for the handshakes of all lcores.
 *
 * rpcnet-control's event loop makes a quick signature at once, which is enough for a few lcores.
 * Slow signatures (RSA), and all those of a node with more lcores, go to worker threads behind a
 * bounded queue. Only the loop touches rings, counters and references to keys. */
#pragma once
#include <stddef.h>
#include <stdint.h>

#include <uv.h>

#include "control/keys/keys.h"
#include "control/node/stats.h"

/* One request and its answer. */
struct rn_sign_job {
  uint64_t job;        /* the data plane's name for it */
  uint32_t generation; /* of the data plane that asked */
  uint32_t key;        /* rn_settings_key of its certificate */
  uint16_t lcore_idx;
  uint16_t scheme;
  uint16_t tbs_bytes;
  uint16_t sig_bytes;
  int32_t status;
  uint8_t tbs[146];
  uint8_t sig[512];
};

struct rn_signer {
  uv_loop_t *loop;
  /* The key in use and, during a reload, the other key that may still sign. NULL: none. */
  struct rn_signer_key {
    struct rn_keys *keys;
    uint32_t name; /* rn_settings_key of its certificate */
  } of[2];
  struct rn_control_stats *stats;
  bool is_parallel; /* quick signatures go to the threads too, while the queue has room */
  uint32_t queued_max;
  uint32_t queued;
  /* Called on the loop, once for each request, perhaps before rn_signer_submit returns. */
  void (*done)(void *arg, const struct rn_sign_job *j);
  void *arg;
};

/* Signs with these keys from now on, which stay the caller's. NULL: none. A signature in progress
 * keeps a reference to its key. */
void rn_signer_use(struct rn_signer *s, struct rn_keys *keys, struct rn_keys *other);

/* Takes a request. done is called even if the request cannot be signed. Reads all fields of *j but
 * status, sig and sig_bytes. */
void rn_signer_submit(struct rn_signer *s, const struct rn_sign_job *j);
