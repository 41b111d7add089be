/* lib/codec/utf8.h: UTF-8 (RFC 3629). include/rpcnet/bincode.h declares the rest of utf8.c. */
#pragma once
#include <stddef.h>
#include <stdint.h>

/* Reads the character at the start of p[0..len). Returns its bytes, 1 to 4. Returns 0, and leaves
 * *c unchanged, if there is no valid one. */
size_t rn_utf8_get(const uint8_t *p, size_t len, uint32_t *c);
