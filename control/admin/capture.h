/* control/admin/capture.h: `rpcnetctl capture` in control. It starts and stops the lcores, checks
 * their records (topo/capture.h), and makes one pcapng stream of them. On the event loop.
 *
 *   IDLE --begin--> RUNNING --time, count, stop--> STOPPING --END of every lcore--> IDLE
 *                                                      |                             ^
 *                                                      +--1 s--> OVERDUE --the same--+
 *
 * The client's `done` is called when STOPPING is left. In OVERDUE the late records are wiped, and
 * another capture may begin. A zeroed struct rn_capture is IDLE. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "ring/ring.h"
#include "topo/topo.h"
#include "util/addr.h"

struct rn_node;

/* Bytes that a client may leave unread. Beyond that frames are left out. Secrets may use as much
 * again. */
#define RN_CAPTURE_BACKLOG_BYTES (4u << 20)
#define RN_CAPTURE_TURN_MS       2u

struct rn_capture_request {
  uint32_t seconds;    /* 1 or more */
  uint32_t count;      /* most frames, 1 or more */
  uint32_t snap_bytes; /* 1..RN_CAPTURE_SNAP_MAX */
  bool secrets;
  struct rn_addr peer; /* family 0: any peer; port 0: any port */
};

enum rn_capture_end {
  RN_CAPTURE_BY_TIME,
  RN_CAPTURE_BY_COUNT,
  RN_CAPTURE_BY_CLIENT,
  RN_CAPTURE_BY_DATAPLANE, /* the data plane ended */
};

struct rn_capture_result {
  enum rn_capture_end end;
  uint64_t frames, frames_lost;
  uint64_t secrets, secrets_lost;
};

struct rn_capture_client {
  /* Takes a copy of whole blocks. It may call rn_capture_forget. */
  void (*write)(void *arg, const void *blocks, size_t len);
  size_t (*backlog)(void *arg); /* bytes that were written, but not read yet */
  void (*done)(void *arg, const struct rn_capture_result *r);
  void *arg; /* not NULL */
};

/* Its fields are private to capture.c. */
struct rn_capture {
  enum { RN_CAPTURE_IDLE, RN_CAPTURE_RUNNING, RN_CAPTURE_STOPPING, RN_CAPTURE_OVERDUE } state;
  uint32_t job;
  struct rn_capture_request request;
  struct rn_capture_client client; /* arg NULL: the client is gone */
  struct rn_capture_result result; /* without the losses that lcores report */
  uint64_t awaited;                /* a bit for each lcore that has not written BEGIN yet */
  uint64_t start_wall_ns;
  uint64_t until_ns; /* end of the state; 0: the next turn sets it */
  struct rn_capture_lcore {
    enum { RN_CAPTURE_UNTOLD, RN_CAPTURE_STARTED, RN_CAPTURE_STOPPED, RN_CAPTURE_ENDED } state;
    uint64_t written, left_out;         /* frames, counted here */
    uint64_t frames_lost, secrets_lost; /* as the lcore reports them */
  } lcores[RN_TOPO_LCORES_MAX];
};

/* Begins a capture. The client gets its first blocks when all lcores capture. RN_OK;
 * RN_ERR_EXIST: a capture runs already; RN_ERR_STATE: the data plane does not serve. */
int rn_capture_begin(struct rn_node *n, const struct rn_capture_request *request,
                     const struct rn_capture_client *client, uint64_t now_ns);

/* Call every RN_CAPTURE_TURN_MS after rn_capture_begin, until it returns false. One turn does a
 * limited amount of work, so that signatures and gossip do not wait long. */
bool rn_capture_turn(struct rn_node *n, uint64_t now_ns);

/* Ends the capture early, if it belongs to the client with this arg. After stop the client gets the
 * rest, and `done`. After forget none of its functions is called. */
void rn_capture_stop(struct rn_node *n, const void *arg);
void rn_capture_forget(struct rn_node *n, const void *arg);
