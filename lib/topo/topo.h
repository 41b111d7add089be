/* lib/topo/topo.h: the description that control gives a data plane when it starts one. It holds the
 * configuration, and values that no file contains: keys, epochs, places in the shared region.
 *
 * How the data plane gets it: rpcnetd executes rpcnet-dataplane with these descriptors open and no
 * others above 2:
 *
 *   3              the region (memfd)
 *   4              control's doorbell (eventfd): the lcores write, control reads
 *   5 + lcore_idx  the lcore's doorbell (non-blocking eventfd): control writes, the lcore reads
 *   5 + lcore_count  its end of the channel for regions of applications (attach/map.h)
 *   6 + lcore_count  the block list (topo/blocks.h), readable only
 *   7 + lcore_count  with --xdp, and the next one: the maps of the XDP program (topo/grant.h)
 *   8 + lcore_count  with --filter: the socket filter, in place of the second map
 *
 * Then come those that its options --plugins, --keeper, --sockets and --relay name.
 *
 * The data plane maps all of descriptor 3 (rn_sys_memfd_check, rn_sys_map), calls
 *
 *   rn_topo_attach(map, bytes, &v, why, sizeof(why))     not RN_OK: logs why, exit status 2
 *   rn_mandate_check(...)                                the same: topo/mandate.h
 *   rn_topo_lcore_rings(&v, i, &to_control, &from_control)    once per lcore, on its thread
 *   rn_stats_publish(rn_topo_stats(&v, i), &stats, now_ns)    topo/stats.h, in housekeeping
 *
 * and then sends READY from each lcore, and again after each CTL_HELLO (a control process that died
 * was replaced). CTL_SHUTDOWN and SIGTERM ask it to close connections and exit with status 0. Exit
 * status 2 means that a restart would not help.
 *
 * The data plane copies the description to private memory and checks every value, by the same table
 * as when the configuration was read (lib/config/check.c). */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "config/config.h"
#include "quic/packet/cid.h"
#include "ring/ring.h"
#include "topo/region.h"
#include "topo/stats.h"
#include "util/addr.h"

#define RN_TOPO_FD_REGION              3
#define RN_TOPO_FD_CONTROL             4
#define RN_TOPO_FD_LCORE(i)            (5 + (int)(i))
#define RN_TOPO_FD_APPS(lcore_count)   (5 + (int)(lcore_count))
#define RN_TOPO_FD_BLOCKS(lcore_count) (6 + (int)(lcore_count)) /* topo/blocks.h, read only */
#define RN_TOPO_FD_XDP(lcore_count)    (7 + (int)(lcore_count))

#define RN_TOPO_LCORES_MAX RN_CONFIG_LCORES_MAX
#define RN_TOPO_BLOB_MAX   (1u << 20)
#define RN_TOPO_REGION_MAX (1u << 30)

/* A place in the region. */
struct rn_topo_span {
  uint64_t off; /* from the region's start; a multiple of 64 */
  uint64_t bytes;
};

struct rn_topo_lcore {
  int32_t cpu; /* the core it is pinned to, 0..1023; -1: not pinned */
  uint32_t zero;
  struct rn_topo_span to_control;
  struct rn_topo_span from_control;
  struct rn_topo_span stats;
  struct rn_topo_span capture;
  struct rn_topo_span calls;
};

struct rn_topo {
  struct rn_config config; /* keys that only control uses have their defaults */
  uint64_t start_unix_ns;  /* wall clock when the region was made */
  /* User and group to which the data plane changes after it has opened its port; 0: no change. */
  uint32_t uid, gid;
  struct rn_cid_config cid; /* lcore_idx is to be set by each lcore */
  uint8_t ticket_keys[80];  /* rn_quic_tls_config.ticket_keys */
  uint32_t cluster_family;  /* 4 or 6: the node prefers to advertise an address of this family */
  /* rn_topo_place computes these from the configuration and the PEM texts. */
  uint32_t lcore_count;     /* 1..RN_TOPO_LCORES_MAX */
  uint32_t memory_mb;       /* of EAL */
  struct rn_ring_size ring; /* of each ring in the region */
  struct rn_topo_span cert; /* PEM chain, leaf first; never empty */
  struct rn_topo_span ca; /* PEM trust anchors; bytes 0: clients are not asked for a certificate */
  /* PEM trust anchors for peers that are dialled; bytes 0: no peer is dialled */
  struct rn_topo_span peer_ca;
  struct rn_topo_lcore lcores[RN_TOPO_LCORES_MAX];
};

/* A mapped region. topo is a private copy. */
struct rn_topo_view {
  uint8_t *base;
  size_t bytes;
  struct rn_topo topo;
};

/* A PEM text; bytes 0: there is none. */
struct rn_topo_blob {
  const void *p;
  size_t bytes;
};

/* The PEM texts of a region, each at most RN_TOPO_BLOB_MAX. */
struct rn_topo_blobs {
  struct rn_topo_blob cert; /* never empty */
  struct rn_topo_blob ca;
  struct rn_topo_blob peer_ca; /* empty unless cluster.enabled */
};

/* Hash over the declarations of everything in a region: structures, messages, histograms. Both
 * sides must have the same. Their other metrics may differ (topo/stats.h). */
uint64_t rn_topo_layout_hash(void);

/* Fills in the fields that are computed from the configuration and these PEM texts. Returns the
 * bytes that the region needs; 0 if something is out of range. */
size_t rn_topo_place(struct rn_topo *t, const struct rn_topo_blobs *blobs);

/* Checks everything except the places in the region. RN_OK, or RN_ERR_INVAL with the field's name
 * and what is wrong with it in why. */
int rn_topo_check(const struct rn_topo *t, char *why, size_t why_bytes);

/* Writes a region into mem (zeroed, 64-byte aligned, with the size that rn_topo_place returned for
 * t): header, description, blobs, empty rings. RN_OK; RN_ERR_INVAL with why. */
int rn_topo_build(void *mem, size_t bytes, const struct rn_topo *t,
                  const struct rn_topo_blobs *blobs, uint32_t owner_pid, char *why,
                  size_t why_bytes);

/* Reads a mapped region: checks magic, ABI and layout hash, then rn_topo_check, then that every
 * place is where rn_topo_place puts it. RN_OK; RN_ERR_CORRUPT with why, and *out unchanged. */
int rn_topo_attach(void *map, size_t bytes, struct rn_topo_view *out, char *why, size_t why_bytes);

/* The data plane's ends of lcore idx's rings. RN_OK or RN_ERR_CORRUPT. */
int rn_topo_lcore_rings(const struct rn_topo_view *v, uint32_t idx, struct rn_ring_tx *to_control,
                        struct rn_ring_rx *from_control);
/* Control's ends of the same. */
int rn_topo_control_rings(const struct rn_topo_view *v, uint32_t idx, struct rn_ring_rx *from_lcore,
                          struct rn_ring_tx *to_lcore);

/* The data plane's end and control's end of lcore idx's ring for captures. RN_OK or
 * RN_ERR_CORRUPT. */
int rn_topo_capture_tx(const struct rn_topo_view *v, uint32_t idx, struct rn_ring_tx *out);
int rn_topo_capture_rx(const struct rn_topo_view *v, uint32_t idx, struct rn_ring_rx *out);

/* The same for its ring of call records (topo/calls.h). */
int rn_topo_calls_tx(const struct rn_topo_view *v, uint32_t idx, struct rn_ring_tx *out);
int rn_topo_calls_rx(const struct rn_topo_view *v, uint32_t idx, struct rn_ring_rx *out);

/* lcore idx's statistics page. */
struct rn_stats_page *rn_topo_stats(const struct rn_topo_view *v, uint32_t idx);

/* The PEM texts in the region, with which the data plane starts. p is NULL where there is none.
 * Later texts come in messages: topo/settings.h. */
struct rn_topo_blobs rn_topo_texts(const struct rn_topo_view *v);
