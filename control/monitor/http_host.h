/* control/monitor/http_host.h: which Host headers the HTTP server answers. http/host.h says why. */
#pragma once
#include <stdbool.h>

struct rn_config_http;

/* True for an IP address, for localhost and the names below it, for the machine's own name, and for
 * those of cfg->hosts. The port, the case and a final dot do not count. header NULL: the request
 * has none, so no browser has sent it. */
bool rn_http_host_is_ours(const struct rn_config_http *cfg, const char *machine,
                          const char *header);
