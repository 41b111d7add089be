/* gateway/expiry.h: --enforce-expiry, for a client's certificate that expires while its connection
 * is open.
 *
 * Shortly before, the connection drains, so a client with a renewed certificate moves in time. From
 * the expiry on, new calls are refused. Open calls end after --drain-timeout. */
#pragma once
#include "gateway/exchange.h"

/* The handshake of c is complete, and the client has shown a certificate. */
void rn_gw_expiry_begin(struct rn_gw_conn *c);
/* False: x has failed. */
bool rn_gw_expiry_admits(struct rn_gw_exchange *x);
