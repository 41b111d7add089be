/* control/config/users.h: users of this machine, by name and number. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "config/config.h"

#define RN_USER_BYTES 64u /* of a name, with its NUL */

/* The identity that a process takes. Both 0: it keeps the one that it was started with. */
struct rn_user {
  uint32_t uid, gid;
};

struct rn_node_users {
  struct rn_user control, dataplane, resolve, relay, exporter;
  uint32_t apps_gid; /* apps.group; 0: not set */
};

/* Finds the users of a node's processes. root: rpcnetd runs as root; else all of them keep its
 * user. rpcnet-resolve, rpcnet-relay and rpcnet-export have the users of these names, or keep
 * theirs if both others do. RN_OK, or RN_ERR_CONFIG with why: a user is unknown or is root, or two
 * processes would share one. */
int rn_users_of_node(const struct rn_config *cfg, bool root, struct rn_node_users *out, char *why,
                     size_t why_bytes);

/* Finds a user by its name, or takes text as its number. Asks the machine's user databases, so call
 * it before the sandbox begins. RN_OK or RN_ERR_NOENT. */
int rn_user_find(const char *text, uint32_t *uid);

/* Finds the user of each rule in apps.allow. RN_OK, or RN_ERR_CONFIG with why, which names the
 * first unknown user. */
int rn_users_of_rules(const struct rn_config_apps *c, uint32_t uids[RN_CONFIG_APP_RULES_MAX],
                      char *why, size_t why_bytes);

/* The user's name as /etc/passwd has it, else its number, into out[RN_USER_BYTES]; returns out. */
const char *rn_user_name(uint32_t uid, char *out);
