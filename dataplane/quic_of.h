/* dataplane/quic_of.h: lib/quic's settings for an endpoint that serves, from the configuration. */
#pragma once
#include "config/config.h"

/* max_udp_payload is the most that the configuration allows. The caller lowers it to what the
 * port's MTU allows. */
void rn_quic_of_config(const struct rn_config *cfg, struct rn_quic_limits *limits,
                       struct rn_quic_config *config);
