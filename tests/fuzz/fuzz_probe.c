/* tests/fuzz/fuzz_probe.c: a frame that arrives during `rpcnetctl port test`.
 *
 * Checked: no prefix of the frame makes the reader leave it. A probe that is written with the first
 * bytes as its settings is read as whole; without its last byte as cut; with that byte changed as
 * damaged. */
#include "fuzz.h"

#include "tools/port_test/frames.h"

static const uint8_t key[RN_PROBE_KEY_BYTES] = { 1, 2, 3, 4, 5, 6, 7, 8 };

static struct rn_frame read_exactly(const uint8_t *data, size_t len) {
  struct rn_frame f = { 0 };
  if (len == 0)
    return f;
  uint8_t *exact = fuzz_exact(data, len);
  if (rn_frame_read(key, exact, len, &f))
    CHECK(fuzz_inside(exact, len, f.to_mac, 6) && fuzz_inside(exact, len, f.from_mac, 6));
  fuzz_free(exact, len);
  return f;
}

static void write_and_read(struct fuzz_in *in) {
  static struct rn_net_if nif;
  static uint8_t room[RN_FRAME_ROOM];
  const struct rn_addr a = { .family = fuzz_u8(in) % 2 == 0 ? 4 : 6, .ip = { 10 }, .port = 9 };
  struct rn_probe p = { .key = key, .to_mac = nif.mac, .path = { a, a } };
  p.number = (uint32_t)fuzz_le(in, 4);
  p.ip_bytes = (uint16_t)(RN_PROBE_IP_BYTES + fuzz_le(in, 2) % (9217 - RN_PROBE_IP_BYTES));
  nif.vlan = fuzz_u8(in);
  size_t len;
  const uint8_t *frame = rn_frame_write(&nif, &p, room, &len);
  const struct rn_frame f = read_exactly(frame, len);
  CHECK(fuzz_inside(room, sizeof(room), frame, len));
  CHECK(len == p.ip_bytes + RN_ETH_BYTES + (nif.vlan != 0 ? RN_VLAN_BYTES : 0));
  CHECK(f.kind == RN_FRAME_PROBE && f.fate == RN_PROBE_WHOLE);
  CHECK(f.number == p.number && f.vlan == nif.vlan);
  CHECK(read_exactly(frame, len - 1).fate == RN_PROBE_CUT);
  room[(size_t)(frame - room) + len - 1] ^= 1;
  CHECK(read_exactly(frame, len).fate == RN_PROBE_DAMAGED);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len) {
  for (size_t cut = 0; cut <= len; cut = fuzz_next_cut(cut, len))
    (void)read_exactly(data, cut);
  write_and_read(&(struct fuzz_in){ data, data + len });
  return 0;
}
