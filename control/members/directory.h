/* control/members/directory.h: the workers that a director sends calls to. It applies
 * cluster/registry.h to the members and publishes the snapshots to the lcores. There is one
 * snapshot for each route of the configuration, in their order, and then one for
 * DirectorRegistry.get_worker. On the event loop. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "cluster/cluster.h"
#include "cluster/registry.h"
#include "config/config.h"

struct rn_node;
struct rn_directory;

#define RN_DIRECTORY_WORKERS 1024u /* of one route */
#define RN_DIRECTORY_SLOTS   4096u /* workers of all routes together */

/* Makes a directory for the routes of cfg, which stay the caller's. n has director.enabled and must
 * outlive the directory. before: the directory to be replaced, or NULL. Returns NULL if memory is
 * out, or if the registry refuses the routes (logged). */
struct rn_directory *rn_directory_new(struct rn_node *n, const struct rn_config_director *cfg,
                                      const struct rn_directory *before);
void rn_directory_free(struct rn_directory *d);

/* Sends the lcores all snapshots of a configuration that they have prepared, but do not use yet.
 * False: a ring is full; call it again. */
bool rn_directory_prepare(struct rn_directory *d, const struct rn_members *m, uint64_t now_ns);
/* The lcores use that configuration from now on. */
void rn_directory_use(struct rn_directory *d);

/* Gives this node the tags of its group (director_list.h), or removes them. Call it often. */
void rn_directory_announce(struct rn_directory *d, struct rn_cluster *c);

/* Call it when members have changed: the next rn_directory_tick makes new snapshots. */
void rn_directory_changed(struct rn_directory *d);
/* Lets director.grace begin anew for the methods of a member that has left or failed. */
void rn_directory_await(struct rn_directory *d, const struct rn_member *member);
/* Lets calls that no other worker serves go to a member that drains, or whose services do. */
void rn_directory_leaver(struct rn_directory *d, const struct rn_member *member);
/* Call it when the lcores begin to serve: all snapshots are sent to them. The lcores may still use
 * the snapshots of the previous control process. They keep those for hold_ns, while we learn the
 * members. For a route without a known worker, they keep them ten times as long. hold_ns is 0 if
 * the lcores have no snapshots. */
void rn_directory_serving(struct rn_directory *d, uint64_t now_ns, uint64_t hold_ns);
/* Lets a director that has started without members learn which have gone. Call it before each
 * rn_directory_tick. */
void rn_directory_learn(struct rn_directory *d, struct rn_cluster *c, uint64_t now_ns);
/* Makes and publishes the snapshots that are due. m: the members. Call it often. */
void rn_directory_tick(struct rn_directory *d, const struct rn_members *m, uint64_t now_ns);
/* When the next snapshot is due. UINT64_MAX: none is. */
uint64_t rn_directory_next_ns(const struct rn_directory *d);

/* The registry as of the last tick, to be shown to people. */
const struct rn_registry *rn_directory_registry(const struct rn_directory *d);
/* The index of the method's route in the registry. RN_ROUTE_NONE: the method is not forwarded. */
uint32_t rn_directory_route(const struct rn_directory *d, const char *method);
/* How many routes the registry has, including that of get_worker. */
uint32_t rn_directory_route_count(const struct rn_directory *d);
/* Tags of the workers of a route. */
const struct rn_tags *rn_directory_tags(const struct rn_directory *d, uint32_t route);
/* The index of get_worker's route. RN_ROUTE_NONE: get_worker is not served. */
uint32_t rn_directory_get_worker(const struct rn_directory *d);
