/* sdk/client/socket/tls_library.h: the OpenSSL context that all clients of this process share. */
#pragma once

struct rn_tls_library;

/* Any thread. The library lives as long as the process. NULL: it cannot be made now. */
struct rn_tls_library *rn_client_tls_library(void);
