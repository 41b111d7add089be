/* lib/attach/map.h: how the data plane gets the memory that it shares with applications.
 * rpcnet-control makes a region for each attachment. A thread of the data plane that is not an
 * lcore maps it. The two talk over a channel that the data plane inherits: one SEQPACKET message is
 * one struct rn_attach_map.
 *
 *   rpcnet-control                              rpcnet-dataplane
 *   MAP + descriptors                    --->   checks, maps, makes empty rings
 *                                        <---   MAPPED: the lcores may be told (APP_OPEN)
 *   UNMAP, when all lcores said APP_CLOSED -->
 *                                        <---   UNMAPPED
 *   UNMAP_ALL                            --->   unmaps all regions of an earlier control process;
 *                                               no answer
 *
 * Each data plane has a channel of its own. A control process that dies leaves attachments behind.
 * The next control process sends CTL_HELLO to the lcores (lib/schema/messages.def). They keep the
 * attachments that it names, end the others, and then answer READY. After that the new control
 * process sends UNMAP_ALL, before any other message here. It leaves the kept regions alone.
 *
 * MAP comes with the same descriptors as WELCOME (attach/hello.h). The data plane then owns its
 * copies of them. The application rings the eventfds on which the lcores wait, and the lcores ring
 * the one on which the application waits. */
#pragma once
#include <assert.h>
#include <stdint.h>

#include "attach/calls.h"

#define RN_ATTACH_APPS_MAX 512U /* attachments at a time; one user may have half */

/* Methods that share their places are a group, which may span the attachments of a process. Control
 * numbers the groups from 1. */
#define RN_ATTACH_GROUPS_MAX 1024u
#define RN_ATTACH_GROUP_NONE 0u         /* only the places of its attachment limit the method */
#define RN_ATTACH_GROUP_FREE UINT32_MAX /* a library's own method, which needs no place */

enum rn_attach_map_type {
  RN_ATTACH_MAP = 1,
  RN_ATTACH_UNMAP,
  RN_ATTACH_MAPPED,
  RN_ATTACH_UNMAPPED,
  RN_ATTACH_UNMAP_ALL,
};

struct rn_attach_map {
  uint32_t type;              /* enum rn_attach_map_type */
  uint32_t app;               /* place of the attachment, 0..RN_ATTACH_APPS_MAX - 1 */
  uint32_t generation;        /* a new number for each attachment, never 0 */
  int32_t status;             /* MAPPED: enum rn_err */
  struct rn_attach_size size; /* MAP */
  uint32_t version;           /* MAP: the one that the application speaks, of attach/calls.h */
  uint32_t bells; /* MAP: regions with the same value, unless 0, have the same eventfds */
};
static_assert(sizeof(struct rn_attach_map) == 36, "no holes: they would leak memory");
