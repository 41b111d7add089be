/* control/monitor/http_host.c */
#include "control/monitor/http_host.h"

#include "config/config.h"
#include "http/host.h"

bool rn_http_host_is_ours(const struct rn_config_http *cfg, const char *machine,
                          const char *header) {
  if (header == NULL)
    return true;
  for (uint32_t i = 0; i < cfg->hosts_count; i++) {
    if (rn_http_host_is(header, cfg->hosts[i]))
      return true;
  }
  return rn_http_host_is_fixed(header) || rn_http_host_is(header, machine);
}
