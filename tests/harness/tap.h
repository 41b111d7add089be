/* tests/harness/tap.h: sees each 1-RTT packet of this process at the moment when it is encrypted.
 *
 * The tap takes the place of the cipher's functions in the table of quic/crypto/imb.h. So it sees
 * the real key and nonce, whichever path wrote the packet, and the product has no code for it. It
 * aborts unless the packet numbers under each key only rise (RFC 9001 section 5.3).
 *
 * One thread may encrypt at a time. With OpenSSL's ciphers there is no table, and no tap. */
#pragma once
#include "quic/crypto/ciphers.h"

#ifdef RN_OPENSSL_CIPHERS
#define TAP_IS_BUILT 0
#else
#define TAP_IS_BUILT 1
#endif

struct tap_packet {
  uint64_t number; /* after a key update it may lack its high bits */
  uint8_t *header; /* not protected yet */
  uint8_t *frames;
  size_t frames_bytes;
};

/* May change the frames, and the first byte of the header. */
typedef void tap_watcher(void *ctx, const struct tap_packet *p);

/* Call this for each run, because a seed repeats its keys. Forgets all keys and the watcher. */
void tap_begin(void);
/* fn gets each packet from now on; NULL: nothing does. */
void tap_watch(tap_watcher *fn, void *ctx);
/* For a shared library that has its own copy of lib/quic: taps the table of that copy too. */
void tap_attach(struct rn_ciphers c);
