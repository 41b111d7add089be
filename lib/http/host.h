/* lib/http/host.h: which Host headers a server answers.
 *
 * A web page can point a name of its own at an address that only its visitor's browser reaches, and
 * then read the answers (DNS rebinding). Such requests have that name as their Host. */
#pragma once
#include <stdbool.h>

#define RN_HTTP_HOST_BYTES 256u

/* Writes the host of "HOST", "HOST:PORT" or "[IPV6]:PORT" to out, without a final dot. False: text
 * has another form. */
bool rn_http_host_of(const char *text, char out[RN_HTTP_HOST_BYTES]);

/* True for what no stranger can point anywhere: no host, an IP address, localhost and the names
 * below it. */
bool rn_http_host_is_fixed(const char *header);

/* Whether the header names the host `allowed`; "*" stands for all. The port, the case and a final
 * dot do not count. */
bool rn_http_host_is(const char *header, const char *allowed);
