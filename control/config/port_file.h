/* control/config/port_file.h: a configuration file for a program that opens a port, but is no
 * node. */
#pragma once
#include "control/config/config.h"

/* As rn_config_load_file, but the file needs no certificate and no key. */
int rn_config_load_port_file(const char *path, struct rn_config *out,
                             struct rn_config_errors *errs);
