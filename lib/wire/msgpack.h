/* lib/wire/msgpack.h: peers that speak MessagePack in place of bincode, as the Rust crate does
 * after its release 0.1.0. They are not served, but told which release to use. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define RN_MSGPACK_REFUSAL_BYTES 160u

/* Whether the first bytes of a stream are a request or a gossip message in MessagePack. False also
 * while they are too few to tell. Sets *id to the request's id; 0 for gossip. Any bytes are
 * safe. */
bool rn_msgpack_begins(const uint8_t *buf, size_t len, uint64_t *id);

/* Writes the response: a map of id, result and error. Returns its length. */
size_t rn_msgpack_refusal(uint8_t out[RN_MSGPACK_REFUSAL_BYTES], uint64_t id);
