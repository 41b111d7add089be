/* control/paths.h: where our sockets and programs are. */
#pragma once
#include <stdbool.h>
#include <stddef.h>

#include "control/config.h"

/* The path of a socket that the configuration names: below node.run_dir unless it is absolute. */
void rn_socket_path(const struct rn_config *cfg, const char *socket, char *out, size_t cap);

/* Finds the path of one of our programs. Takes `given` if it is not NULL. Otherwise looks beside
 * the running program, in ../libexec/rpcnet from there, or in the neighbouring directory of a build
 * tree. False, with an error logged, when there is none that can be executed. */
bool rn_find_program(const char *name, const char *given, char *out, size_t cap);
