/* control/shared/pcapng.c */
#include "control/shared/pcapng.h"

#include <string.h>

#define BYTE_ORDER_MAGIC  0x1a2b3c4du
#define LINKTYPE_ETHERNET 1u
#define TLS_KEY_LOG       0x544c534bu
#define INBOUND           1u
#define OUTBOUND          2u

/* Codes of options, by their names in the draft. */
enum {
  OPT_ENDOFOPT = 0,
  SHB_USERAPPL = 4,
  IF_NAME = 2,
  IF_TSRESOL = 9,
  EPB_FLAGS = 2,
  ISB_STARTTIME = 2,
  ISB_ENDTIME = 3,
  ISB_IFRECV = 4,
  ISB_IFDROP = 5,
  ISB_USRDELIV = 8,
};

/* Pads with zeros to 32 bits, so that nothing of the buffer's earlier contents stays. */
static uint8_t *put_padded(uint8_t *at, const void *data, size_t len) {
  const size_t pad = -len & 3;
  memcpy(at, data, len);
  memset(at + len, 0, pad);
  return at + len + pad;
}

static uint8_t *put_word(uint8_t *at, uint32_t v) { return put_padded(at, &v, sizeof(v)); }

static uint8_t *put_halves(uint8_t *at, uint16_t first, uint16_t second) {
  const uint16_t both[] = { first, second };
  return put_padded(at, both, sizeof(both));
}

static uint8_t *put_time(uint8_t *at, uint64_t ns) {
  return put_word(put_word(at, (uint32_t)(ns >> 32)), (uint32_t)ns);
}

static uint8_t *put_option(uint8_t *at, uint16_t code, const void *value, size_t len) {
  return put_padded(put_halves(at, code, (uint16_t)len), value, len);
}

/* The body of the block is out[8..end - out). Writes the type, and the length at both ends. */
static size_t close_block(uint8_t *out, enum rn_pcapng_type type, uint8_t *end) {
  end = put_halves(end, OPT_ENDOFOPT, 0);
  const uint32_t len = (uint32_t)(end + 4 - out);
  put_word(put_word(out, type), len);
  put_word(end, len);
  return len;
}

size_t rn_pcapng_section(uint8_t *out, const char *program) {
  const int64_t unknown_length = -1;
  uint8_t *at = put_halves(put_word(out + 8, BYTE_ORDER_MAGIC), 1, 0); /* version 1.0 */
  at = put_padded(at, &unknown_length, sizeof(unknown_length));
  at = put_option(at, SHB_USERAPPL, program, strlen(program));
  return close_block(out, RN_PCAPNG_SECTION, at);
}

size_t rn_pcapng_interface(uint8_t *out, const char *name, uint32_t snap_bytes) {
  const uint8_t digits = 9;
  uint8_t *at = put_word(put_halves(out + 8, LINKTYPE_ETHERNET, 0), snap_bytes);
  at = put_option(at, IF_NAME, name, strlen(name));
  at = put_option(at, IF_TSRESOL, &digits, sizeof(digits));
  return close_block(out, RN_PCAPNG_INTERFACE, at);
}

size_t rn_pcapng_frame(uint8_t *out, const struct rn_pcapng_frame *f) {
  const uint32_t flags = f->sent ? OUTBOUND : INBOUND;
  uint8_t *at = put_time(put_word(out + 8, f->interface_idx), f->wall_ns);
  at = put_word(put_word(at, f->len), f->frame_bytes);
  at = put_padded(at, f->data, f->len);
  at = put_option(at, EPB_FLAGS, &flags, sizeof(flags));
  return close_block(out, RN_PCAPNG_FRAME, at);
}

size_t rn_pcapng_secrets(uint8_t *out, const char *lines, uint32_t len) {
  uint8_t *at = put_word(put_word(out + 8, TLS_KEY_LOG), len);
  return close_block(out, RN_PCAPNG_SECRETS, put_padded(at, lines, len));
}

size_t rn_pcapng_statistics(uint8_t *out, const struct rn_pcapng_statistics *s) {
  const uint64_t seen = s->written + s->lost;
  uint8_t *at = put_time(put_word(out + 8, s->interface_idx), s->end_wall_ns);
  at = put_time(put_halves(at, ISB_STARTTIME, 8), s->start_wall_ns);
  at = put_time(put_halves(at, ISB_ENDTIME, 8), s->end_wall_ns);
  at = put_option(at, ISB_IFRECV, &seen, sizeof(seen));
  at = put_option(at, ISB_IFDROP, &s->lost, sizeof(s->lost));
  at = put_option(at, ISB_USRDELIV, &s->written, sizeof(s->written));
  return close_block(out, RN_PCAPNG_STATISTICS, at);
}
