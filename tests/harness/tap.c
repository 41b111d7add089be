/* tests/harness/tap.c */
#include "harness/tap.h"

#if TAP_IS_BUILT
#include <endian.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define KEYS 65536U

/* A nonce is the packet number XOR the IV. The tap learns the IV's low bits from the first header,
 * and each higher bit when the numbers first reach it. */
struct key {
  uint64_t id; /* its first bytes */
  uint64_t nonce, number;
  uint32_t known_bits; /* of `number` */
  uint32_t run;        /* the entry is free unless this is tap.run */
};

static struct key keys[KEYS];

static struct {
  struct rn_imb real;
  uint32_t run, key_count;
  tap_watcher *watcher;
  void *ctx;
} tap;

/* What the cipher gets besides the key and the text. */
struct sealing {
  const uint8_t *nonce, *header;
  uint64_t header_bytes;
};

/* ---- packet numbers ---- */

static void forget_keys(void) {
  tap.run++;
  tap.key_count = 0;
}

static struct key *place_of(uint64_t id) {
  if (tap.key_count == KEYS / 4 * 3)
    forget_keys();
  size_t at = id % KEYS;
  while (keys[at].run == tap.run && keys[at].id != id)
    at = (at + 1) % KEYS;
  return &keys[at];
}

static void take_first(struct key *k, uint64_t id, uint64_t nonce, const struct sealing *s) {
  const uint32_t bytes = (s->header[0] & 3U) + 1;
  *k = (struct key){ .id = id, .nonce = nonce, .known_bits = 8 * bytes, .run = tap.run };
  for (const uint8_t *at = s->header + s->header_bytes - bytes; at < s->header + s->header_bytes;)
    k->number = k->number << 8 | *at++;
  tap.key_count++;
}

static void take_next(struct key *k, uint64_t nonce) {
  const uint64_t flipped = nonce ^ k->nonce;
  /* No earlier nonce differs in a bit that is still unknown. So a change there is a carry. */
  for (; k->known_bits < 63 && flipped >> k->known_bits != 0; k->known_bits++)
    k->number |= (uint64_t)(flipped >> k->known_bits > 1) << k->known_bits;
  const uint64_t number = k->number ^ flipped;
  if (number <= k->number) {
    fprintf(stderr, "packet number %" PRIu64 " follows %" PRIu64 " under the same key\n", number,
            k->number);
    abort();
  }
  k->nonce = nonce;
  k->number = number;
}

/* Returns the text to encrypt. An expanded key of AES begins with the key itself. */
static const uint8_t *see(const void *key, const struct sealing *s, uint8_t *out, const uint8_t *in,
                          size_t bytes) {
  if (bytes == 0 || s->header_bytes == 0 || (s->header[0] & 0x80) != 0)
    return in;
  uint64_t id = 0;
  uint64_t nonce = 0;
  memcpy(&id, key, sizeof(id));
  memcpy(&nonce, s->nonce + 4, sizeof(nonce));
  struct key *k = place_of(id);
  if (k->run == tap.run)
    take_next(k, be64toh(nonce));
  else
    take_first(k, id, be64toh(nonce), s);
  if (tap.watcher == NULL)
    return in;
  memmove(out, in, bytes);
  tap.watcher(tap.ctx,
              &(struct tap_packet){ k->number, (uint8_t *)(uintptr_t)s->header, out, bytes });
  return out;
}

/* ---- the cipher's functions ---- */

#define GCM_ENCRYPT(name, aes_idx)                                                                 \
  static void name(const struct gcm_key_data *key, struct gcm_context_data *g, uint8_t *out,       \
                   const uint8_t *in, uint64_t bytes, const uint8_t *nonce, const uint8_t *aad,    \
                   uint64_t aad_bytes, uint8_t *tag, uint64_t tag_bytes) {                         \
    in = see(key, &(struct sealing){ nonce, aad, aad_bytes }, out, in, bytes);                     \
    tap.real.gcm_enc[aes_idx](key, g, out, in, bytes, nonce, aad, aad_bytes, tag, tag_bytes);      \
  }
GCM_ENCRYPT(encrypt_aes128, 0)
GCM_ENCRYPT(encrypt_aes256, 1)

static struct sealing of_chacha;

static void begin_chacha(const void *key, struct chacha20_poly1305_context_data *x,
                         const void *nonce, const void *aad, uint64_t aad_bytes) {
  of_chacha = (struct sealing){ nonce, aad, aad_bytes };
  tap.real.chacha_init(key, x, nonce, aad, aad_bytes);
}

/* The header is hashed before the watcher can change it, so the hash begins again. */
static void encrypt_chacha(const void *key, struct chacha20_poly1305_context_data *x, void *out,
                           const void *in, uint64_t bytes) {
  in = see(key, &of_chacha, out, in, bytes);
  if (tap.watcher != NULL)
    tap.real.chacha_init(key, x, of_chacha.nonce, of_chacha.header, of_chacha.header_bytes);
  tap.real.chacha_enc(key, x, out, in, bytes);
}

/* ---- life ---- */

void tap_attach(struct rn_ciphers c) {
  struct rn_imb *imb = (struct rn_imb *)(uintptr_t)c.imb; /* the table itself is not const */
  imb->gcm_enc[0] = encrypt_aes128;
  imb->gcm_enc[1] = encrypt_aes256;
  imb->chacha_init = begin_chacha;
  imb->chacha_enc = encrypt_chacha;
}

void tap_begin(void) {
  struct rn_ciphers c;
  if (!rn_ciphers_open(&c))
    abort();
  if (tap.run == 0)
    tap.real = *c.imb;
  tap_attach(c);
  tap_watch(NULL, NULL);
  forget_keys();
}

void tap_watch(tap_watcher *fn, void *ctx) {
  tap.watcher = fn;
  tap.ctx = ctx;
}

#else
void tap_begin(void) {}
void tap_watch(tap_watcher *fn, void *ctx) { (void)fn, (void)ctx; }
void tap_attach(struct rn_ciphers c) { (void)c; }
#endif
