/* tests/fuzz/forge.h: the packets of a peer that has the right keys and sends what it likes. One
 * end of a duo (duo.h) does the handshake, and its keys are recorded as it uses them. Then packets
 * are made with these keys, or the end's own packets are changed before they are encrypted. */
#pragma once
#include <ngtcp2/ngtcp2.h>

#include "duo.h"
#include "fuzz.h"
#include "quic/crypto/aead.h"

enum { FORGE_INITIAL, FORGE_HANDSHAKE, FORGE_1RTT, FORGE_LEVELS };

#define FORGE_PACKET_MAX 1400u

struct forge_keys {
  bool known;
  ngtcp2_crypto_aead_ctx aead;
  ngtcp2_crypto_cipher_ctx hp;
  uint8_t iv[RN_AEAD_IV_BYTES];
  uint64_t last_pn; /* the last packet number that the attacker sent or we forged */
  uint8_t key_phase;
};

struct forge {
  struct duo *duo;
  uint8_t attacker; /* which side */
  struct forge_keys keys[FORGE_LEVELS];
  uint64_t victim_pn[FORGE_LEVELS]; /* the last packet number that the victim sent */
  uint8_t challenge[8];             /* the last PATH_CHALLENGE of the victim */
  uint8_t dcid[20], scid[20];       /* as the attacker uses them */
  size_t dcid_bytes, scid_bytes;
  /* When armed, these bytes are written over a part of the attacker's next packet of this level. */
  bool armed;
  uint8_t armed_level;
  size_t armed_at, armed_bytes;
  uint8_t armed_with[FORGE_PACKET_MAX];
};

/* Watches both ends of d from now on. Call it before duo_connect. Only one forge may exist at a
 * time. */
void forge_watch(struct forge *f, struct duo *d, uint8_t attacker);

/* Writes frames as the input describes them: 1 octet for the count, then each frame. Returns the
 * bytes written, at most cap. */
size_t forge_frames(struct forge *f, struct fuzz_in *in, uint8_t level, uint8_t *out, size_t cap);

/* Writes a packet with these frames, encrypted with the attacker's keys. 1 octet of flags from the
 * input changes its header and packet number. Returns its length; 0 if there are no keys. */
size_t forge_packet(struct forge *f, struct fuzz_in *in, uint8_t level, const uint8_t *frames,
                    size_t frames_bytes, uint8_t *out, size_t cap);

/* Writes a client's first Initial of 1,200 bytes with these frames. Its keys
 * follow from its DCID. */
size_t forge_initial(const uint8_t *dcid, size_t dcid_bytes, const uint8_t *token,
                     size_t token_bytes, const uint8_t *frames, size_t frames_bytes, uint8_t *out,
                     size_t cap);
