/* dataplane/serve/plugins.h: loads plugins (include/rpcnet/plugin.h) into this process.
 *
 * Use these functions in one thread, before the lcores make their modules. Plugins are numbered in
 * the order in which they are added, which must be the order of plugins.load. */
#pragma once
#include <stddef.h>

#include <rpcnet/plugin.h>

/* Loads the shared object in fd and calls rn_plugins_add. path names the file in errors, and is
 * kept. fd must stay open until all plugins are loaded: the loader tells files apart by the numbers
 * of their descriptors. RN_OK, or RN_ERR_CONFIG with the reason in why. */
int rn_plugins_load(int fd, const char *path, char *why, size_t why_bytes);

/* Checks the plugin's ABI and runs its setup. plugin and path are kept. Results as above; after an
 * error none of its methods is served. */
int rn_plugins_add(const struct rpcnet_plugin *plugin, const char *path, char *why,
                   size_t why_bytes);

/* For tests: forgets all plugins. No lcore may use them any more. */
void rn_plugins_forget(void);
