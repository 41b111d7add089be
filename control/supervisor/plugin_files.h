/* control/supervisor/plugin_files.h: rpcnetd's copies of the plugins' files.
 *
 * The data plane loads plugins while it still has rpcnetd's privileges. So it must not take their
 * paths from control, which an attacker may have taken over. rpcnetd reads the files once, when the
 * node starts, and gives each data plane the same sealed copies. A file that changes or goes away
 * later has no effect until the node starts again. */
#pragma once
#include <stddef.h>
#include <stdint.h>

#include "config/config.h"

struct rn_plugin_files {
  uint32_t count;
  int fds[RN_CONFIG_PLUGINS_MAX]; /* in the order of plugins.load; nobody can write them */
};

/* Copies the files. Each must belong to root or to this process's user, and only its owner may be
 * able to write it. RN_OK, or RN_ERR_CONFIG with the file and the reason in why; then there is
 * nothing to close. */
int rn_plugin_files_open(struct rn_plugin_files *f, const struct rn_config_plugins *cfg, char *why,
                         size_t why_bytes);
void rn_plugin_files_close(struct rn_plugin_files *f);
