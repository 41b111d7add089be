/* control/config/paths.h: where our sockets are. */
#pragma once
#include <stddef.h>

#include "control/config/config.h"

/* The path of a socket that the configuration names: below node.run_dir unless it is absolute. */
void rn_socket_path(const struct rn_config *cfg, const char *socket, char *out, size_t cap);
