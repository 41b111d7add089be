/* control/shared/pcapng.h: blocks of the file format pcapng (draft-ietf-opsawg-pcapng), in the byte
 * order of this machine. A file is one section, its interfaces, and then the other blocks.
 *
 * Each function writes one block at out and returns its length. out needs room for
 * RN_PCAPNG_EXTRA_BYTES more than the texts or bytes that are passed. Interfaces count from 0. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define RN_PCAPNG_EXTRA_BYTES 96u

enum rn_pcapng_type {
  RN_PCAPNG_INTERFACE = 1,
  RN_PCAPNG_STATISTICS = 5,
  RN_PCAPNG_FRAME = 6,
  RN_PCAPNG_SECRETS = 10,
  RN_PCAPNG_SECTION = 0x0a0d0d0a,
};

struct rn_pcapng_frame {
  uint32_t interface_idx;
  bool sent;
  uint64_t wall_ns;
  const uint8_t *data;
  uint32_t len;
  uint32_t frame_bytes; /* before it was cut to len */
};

struct rn_pcapng_statistics {
  uint32_t interface_idx;
  uint64_t start_wall_ns, end_wall_ns;
  uint64_t written, lost; /* frames */
};

size_t rn_pcapng_section(uint8_t *out, const char *program);
/* An Ethernet interface whose time stamps are nanoseconds. */
size_t rn_pcapng_interface(uint8_t *out, const char *name, uint32_t snap_bytes);
size_t rn_pcapng_frame(uint8_t *out, const struct rn_pcapng_frame *f);
/* lines[0..len): lines of a TLS key log (RFC 9850), each with its newline. */
size_t rn_pcapng_secrets(uint8_t *out, const char *lines, uint32_t len);
size_t rn_pcapng_statistics(uint8_t *out, const struct rn_pcapng_statistics *s);
