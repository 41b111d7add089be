/* control/apps/apps.h: applications that attach to this node and serve methods (attach/hello.h,
 * docs/guide/services.md). Control accepts them and gives each attachment a region that the data
 * plane maps (attach/map.h). It tells the lcores which application serves which method (APP_* of
 * schema/messages.def). Calls do not pass through control. On the event loop. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <uv.h>

struct rn_node;
struct rn_apps;

/* Serves the listening socket fd, and closes it at the end. n must outlive n->apps. Sets n->apps.
 * users: the user ID of each rule in apps.allow, in the same order. RN_OK or RN_ERR_SYS. */
int rn_apps_new(uv_loop_t *loop, int fd, struct rn_node *n, const uint32_t *users);

/* Whether an application serves a method here now. a may be NULL. */
bool rn_apps_are_serving(const struct rn_apps *a);

/* Whether an application has ever served a method here. a may be NULL. */
bool rn_apps_have_served(const struct rn_apps *a);

/* The longest drain time that an attached application has declared; 0: none. a may be NULL. */
uint64_t rn_apps_drain_ns(const struct rn_apps *a);

/* The name of a method that has no slot left but those of abandoned calls, whose handlers run on
 * long after their callers have gone. NULL: there is none. The name is valid until the event loop
 * goes on. a may be NULL. */
const char *rn_apps_hung_method(const struct rn_apps *a);

/* Returns the JSON answer that lists the attached applications and those that ended recently. The
 * caller must free() it. NULL: out of memory. */
char *rn_apps_json(struct rn_node *n, size_t *len);
