/* tests/fuzz/rpc_handlers.h: the methods that fuzz_rpc_server.c serves. Each aborts unless it is
 * called as the contract in lib/rpc/handler.h says. */
#pragma once
#include <stddef.h>
#include <stdint.h>

#include "rpc/handler.h"

#define MS         UINT64_C(1000000)
#define BULK_BYTES 20000u /* a large answer that is not an echo */

extern const struct rn_handler handlers[];
extern const size_t handler_count;
extern const struct rn_handler gossip_handler;
extern size_t live_calls; /* that a handler has begun, and has not finished */

uint64_t hash_of(const uint8_t *p, size_t n);

/* The item function of the streaming method that sends each item back. */
int stream_echo(struct rn_call *c, const uint8_t *data, size_t len);
