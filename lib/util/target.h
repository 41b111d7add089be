/* lib/util/target.h: a server as people write it: a host name or an address, and a port. */
#pragma once
#include <stddef.h>
#include <stdint.h>

#include "util/addr.h"

#define RN_HOST_NAME_BYTES 256u /* 253 characters (RFC 1035, 2.3.4), a final dot, and the NUL */

/* Unused bytes are zero, so targets compare as bytes. */
struct rn_target {
  struct rn_addr addr;           /* with a name: only the port is set */
  char name[RN_HOST_NAME_BYTES]; /* "": the host was given as an address */
};

/* Reads "NAME:PORT", "ADDRESS:PORT" or "[IPV6]:PORT" from text[0..len). Any bytes are safe. Without
 * a port, the port is default_port; 0: the text must have one. Returns NULL, or what is wrong as
 * static text, with *out unchanged. */
const char *rn_target_parse(const char *text, size_t len, uint16_t default_port,
                            struct rn_target *out);

#define RN_TARGET_TEXT_BYTES (RN_HOST_NAME_BYTES + 8)

/* Writes the target, with its port, into out[RN_TARGET_TEXT_BYTES]; returns out. */
const char *rn_target_text(const struct rn_target *t, char *out);
