/* gateway/uploads.h: holds large requests back at their clients until there is memory for
 * them. A call is held only before it begins, so a held call never has a slot at a worker.
 *
 * Admitted requests may fill a fifth of the loop's memory. The only one of a connection may go up
 * to half, so batches leave room for other clients. The rest is for windows and responses. Free
 * room goes to the connection that has least, and among equals to the one served longest ago.
 *
 * Calls for a dead service keep their memory. So a method with little memory goes first, and may
 * use a further eighth. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "util/list.h"

#define RN_GW_UPLOAD_METHODS 256U /* methods with the same hash count as one */

struct rn_gw_exchange;
struct rn_gw_loop;

struct rn_gw_uploads {
  struct rn_list held; /* exchanges, by their held_node */
  uint64_t admitted_bytes;
  uint64_t method_bytes[RN_GW_UPLOAD_METHODS]; /* of these */
  uint64_t turn;                               /* counts the admissions */
  bool has_news;                               /* since rn_gw_uploads_admit last looked */
};

/* Holds x until its request of this length is admitted. x is then woken, with admitted_bytes set.
 * Does nothing if x is held already. */
void rn_gw_upload_hold(struct rn_gw_exchange *x, size_t bytes);

/* x waits no longer, and gives back what it has been admitted beyond kept_bytes. */
void rn_gw_upload_release(struct rn_gw_exchange *x, size_t kept_bytes);

/* Admits the held requests that fit. The loop calls it once in each turn. */
void rn_gw_uploads_admit(struct rn_gw_loop *l);
