/* lib/quic/crypto/aes.h: single AES blocks with the processor's AES instructions, for data of a few
 * blocks (connection IDs, tokens). A packet's worth of AES goes through quic/crypto/ciphers.h. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

/* Whether the processor has the instructions. Nothing else here may be called without them: AES by
 * tables would leak its keys through the cache. */
bool rn_aes_usable(void);

/* In both versions, ^ works on blocks, and keys has rounds + 1 blocks. */
#if defined(__x86_64__)
#include <immintrin.h>
#define RN_AES_TARGET __attribute__((target("aes,sse4.1")))
typedef __m128i rn_aes_block;

RN_AES_TARGET static inline rn_aes_block rn_aes_encrypt(const rn_aes_block *keys, size_t rounds,
                                                        rn_aes_block b) {
  b ^= keys[0];
  for (size_t i = 1; i < rounds; i++)
    b = _mm_aesenc_si128(b, keys[i]);
  return _mm_aesenclast_si128(b, keys[rounds]);
}

RN_AES_TARGET static inline rn_aes_block rn_aes_decrypt(const rn_aes_block *keys, size_t rounds,
                                                        rn_aes_block b) {
  b ^= keys[0];
  for (size_t i = 1; i < rounds; i++)
    b = _mm_aesdec_si128(b, keys[i]);
  return _mm_aesdeclast_si128(b, keys[rounds]);
}

RN_AES_TARGET static inline rn_aes_block rn_aes_unmix(rn_aes_block b) {
  return _mm_aesimc_si128(b);
}

#elif defined(__aarch64__)
#include <arm_neon.h>
#define RN_AES_TARGET __attribute__((target("+crypto")))
typedef uint8x16_t rn_aes_block;

RN_AES_TARGET static inline rn_aes_block rn_aes_encrypt(const rn_aes_block *keys, size_t rounds,
                                                        rn_aes_block b) {
  for (size_t i = 0; i < rounds - 1; i++)
    b = vaesmcq_u8(vaeseq_u8(b, keys[i]));
  return vaeseq_u8(b, keys[rounds - 1]) ^ keys[rounds];
}

RN_AES_TARGET static inline rn_aes_block rn_aes_decrypt(const rn_aes_block *keys, size_t rounds,
                                                        rn_aes_block b) {
  for (size_t i = 0; i < rounds - 1; i++)
    b = vaesimcq_u8(vaesdq_u8(b, keys[i]));
  return vaesdq_u8(b, keys[rounds - 1]) ^ keys[rounds];
}

RN_AES_TARGET static inline rn_aes_block rn_aes_unmix(rn_aes_block b) { return vaesimcq_u8(b); }
#endif

static inline rn_aes_block rn_aes_load(const uint8_t b[16]) {
  rn_aes_block v;
  memcpy(&v, b, sizeof(v));
  return v;
}

static inline void rn_aes_store(uint8_t b[16], rn_aes_block v) { memcpy(b, &v, sizeof(v)); }

/* rn_aes_encrypt with 10 or 14 rounds, for callers without RN_AES_TARGET. */
RN_AES_TARGET static inline void rn_aes_encrypt_bytes(const rn_aes_block *keys, size_t rounds,
                                                      const uint8_t in[16], uint8_t out[16]) {
  const rn_aes_block b = rn_aes_load(in);
  rn_aes_store(out, rounds == 10 ? rn_aes_encrypt(keys, 10, b) : rn_aes_encrypt(keys, 14, b));
}

/* Writes the keys for rn_aes_encrypt. rounds: 10 for a key of 16 bytes, 14 for one of 32. */
void rn_aes_expand(rn_aes_block *keys, size_t rounds, const uint8_t *key);

struct rn_aes128 {
  rn_aes_block enc[11], dec[11];
};

/* Expands the key for both directions. */
void rn_aes128_init(struct rn_aes128 *k, const uint8_t key[16]);

RN_AES_TARGET static inline rn_aes_block rn_aes128_encrypt(const struct rn_aes128 *k,
                                                           rn_aes_block b) {
  return rn_aes_encrypt(k->enc, 10, b);
}

RN_AES_TARGET static inline rn_aes_block rn_aes128_decrypt(const struct rn_aes128 *k,
                                                           rn_aes_block b) {
  return rn_aes_decrypt(k->dec, 10, b);
}
