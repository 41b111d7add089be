/* lib/quic/crypto/aes.c: the key expansion of FIPS 197, section 5.2. Words are little-endian. */
#include "quic/crypto/aes.h"

#include <sys/auxv.h>

bool rn_aes_usable(void) {
#ifdef __x86_64__
  return __builtin_cpu_supports("aes") && __builtin_cpu_supports("sse4.1");
#else
  return (getauxval(AT_HWCAP) & HWCAP_AES) != 0;
#endif
}

/* A last round without keys is SubBytes and ShiftRows. ShiftRows leaves equal columns unchanged. */
RN_AES_TARGET static uint32_t sub_word(uint32_t w) {
  typedef uint32_t columns __attribute__((vector_size(16)));
  static const rn_aes_block no_keys[2];
  return ((columns)rn_aes_encrypt(no_keys, 1, (rn_aes_block)(columns){ w, w, w, w }))[0];
}

void rn_aes_expand(rn_aes_block *keys, size_t rounds, const uint8_t *key) {
  static const uint8_t constants[] = { 1, 2, 4, 8, 16, 32, 64, 128, 27, 54 };
  const size_t key_words = rounds - 6;
  uint32_t *w = (uint32_t *)keys;
  memcpy(w, key, 4 * key_words);
  for (size_t i = key_words; i < 4 * (rounds + 1); i++) {
    uint32_t t = w[i - 1];
    if (i % key_words == 0)
      t = sub_word(t >> 8 | t << 24) ^ constants[i / key_words - 1];
    else if (i % key_words == 4)
      t = sub_word(t);
    w[i] = w[i - key_words] ^ t;
  }
}

RN_AES_TARGET void rn_aes128_init(struct rn_aes128 *k, const uint8_t key[16]) {
  rn_aes_expand(k->enc, 10, key);
  k->dec[0] = k->enc[10];
  for (size_t i = 1; i < 10; i++)
    k->dec[i] = rn_aes_unmix(k->enc[10 - i]);
  k->dec[10] = k->enc[0];
}
