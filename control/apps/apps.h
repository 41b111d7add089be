/* control/apps/apps.h: applications that attach to this node and serve methods (attach/hello.h,
 * docs/services.md). Control accepts them and gives each attachment a region that the data plane
 * maps (attach/map.h). It tells the lcores which application serves which method (APP_* of
 * schema/messages.def). Calls do not pass through control. On the event loop. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <uv.h>
#include <yyjson.h>

#include "config/config.h"
#include "ring/msg.h"

struct rn_node;
struct rn_apps;

/* Serves the listening socket fd, and closes it at the end. n must outlive n->apps. Sets n->apps.
 * users: the user ID of each rule in apps.allow, in the same order. RN_OK or RN_ERR_SYS. */
int rn_apps_new(uv_loop_t *loop, int fd, struct rn_node *n, const uint32_t *users);
/* Call it when the loop runs no more. NULL is fine, here and below. */
void rn_apps_free(struct rn_apps *a);

/* Call it when the data plane begins to serve, and when its channel arrives. Once both are there,
 * applications can attach. */
void rn_apps_serving(struct rn_apps *a);
/* The data plane ended: ends every attachment. */
void rn_apps_lost(struct rn_apps *a);
/* Handles APP_DONE, APP_IDLE, APP_CLOSED, APP and APPS_END of an lcore. */
void rn_apps_on_message(struct rn_apps *a, uint32_t lcore_idx, const struct rn_msg *m);
/* Call it once a second. */
void rn_apps_second(struct rn_apps *a);

/* Call it when a new configuration is in force. Withdraws the tags that apps.tags no longer has. */
void rn_apps_withdraw_tags(struct rn_apps *a, const struct rn_config_apps *before);
/* Call it after rn_apps_withdraw_tags, once the cluster has its new tags. users: as in rn_apps_new.
 * Ends each attachment that serves a method that is no longer allowed. */
void rn_apps_configure(struct rn_apps *a, const uint32_t *users);

/* Before an upgrade: reads no more requests, and accepts no more connections. True: all attachments
 * can be packed; else call it again soon. */
bool rn_apps_pause(struct rn_apps *a);
/* Describes the attachments in o, for control/node/parcel.h. fds[RN_ATTACH_APPS_MAX] gets their
 * connections, which stay a's. Returns their number. */
size_t rn_apps_pack(const struct rn_apps *a, yyjson_mut_doc *doc, yyjson_mut_val *o, int *fds);

/* Returns the JSON answer that lists the attached applications and those that ended recently. The
 * caller must free() it. NULL: out of memory. */
char *rn_apps_json(const struct rn_apps *a, size_t *len);
