/* control/supervisor/http_listen.h: rpcnetd's part of control/monitor/http.h. rpcnetd owns the
 * socket, so that its port may be a privileged one, and so that a scrape waits while rpcnet-control
 * restarts. */
#pragma once

/* Listens at http.listen, which is an address and a port. RN_OK with *out close-on-exec and
 * non-blocking, or RN_ERR_CONFIG with errno. */
int rn_http_listen(const char *listen, int *out);
