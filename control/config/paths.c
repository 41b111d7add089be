/* control/config/paths.c */
#include "control/config/paths.h"

#include <stdio.h>

void rn_socket_path(const struct rn_config *cfg, const char *socket, char *out, size_t cap) {
  if (socket[0] == '/')
    snprintf(out, cap, "%s", socket);
  else
    snprintf(out, cap, "%s/%s", cfg->node.run_dir, socket);
}
