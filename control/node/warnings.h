/* control/node/warnings.h: shows the warnings about a configuration in the log and in answers. */
#pragma once
#include <yyjson.h>

#include "control/config/config.h"

/* Logs one line for each. name stands for the file. */
void rn_warnings_log(const char *name, const struct rn_config_warnings *w);

/* Adds "config_warnings" and "config_warnings_not_shown" to an object. w may be NULL. */
void rn_warnings_add(yyjson_mut_doc *doc, yyjson_mut_val *to, const struct rn_config_warnings *w);
