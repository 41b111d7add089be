/* tools/port_test/frames.h: writes the frames that the port test sends, and reads those that
 * arrive. A probe is a datagram or an echo request that carries the key of this run and a number.
 * Everything here works on bytes. */
#pragma once
#include "dataplane/net/net.h"

#define RN_PROBE_KEY_BYTES 8u
#define RN_PROBE_IP_BYTES  80u   /* of a short probe; the least that it can have */
#define RN_FRAME_ROOM      9344u /* for the largest MTU, with all headers */

struct rn_probe {
  const uint8_t *key; /* RN_PROBE_KEY_BYTES */
  const uint8_t *to_mac;
  struct rn_path path; /* local is the source. Without ports, the probe is an echo request */
  uint32_t number;
  uint16_t ip_bytes;
  bool partial_sum; /* the card completes the UDP checksum */
};

/* Writes the probe into room[RN_FRAME_ROOM], from the MAC address and in the VLAN of nif. Returns
 * the frame's first byte, and sets *len. */
const uint8_t *rn_frame_write(const struct rn_net_if *nif, const struct rn_probe *p, uint8_t *room,
                              size_t *len);

enum rn_frame_kind {
  RN_FRAME_OTHER,
  RN_FRAME_PROBE,
  RN_FRAME_ARP,
  RN_FRAME_SOLICIT,
  RN_FRAME_ADVERT
};

enum rn_probe_fate {
  RN_PROBE_MISSING,
  RN_PROBE_WHOLE,
  RN_PROBE_CUT,      /* its end is not in the first buffer */
  RN_PROBE_FRAGMENT, /* the sender's MTU is smaller */
  RN_PROBE_DAMAGED,  /* its checksum is wrong */
};

struct rn_frame {
  enum rn_frame_kind kind;
  const uint8_t *to_mac, *from_mac;
  uint16_t vlan;
  struct rn_addr sender; /* of ARP; of an advertisement: its target */
  struct rn_addr target; /* of a solicitation */
  uint32_t number;       /* of a probe */
  enum rn_probe_fate fate;
};

/* Reads frame[0..len); any bytes are safe. A probe is a datagram or an echo reply with this key.
 * False: the frame is shorter than its Ethernet header. */
bool rn_frame_read(const uint8_t *key, const uint8_t *frame, size_t len, struct rn_frame *out);
