#include "quic/crypto/imb.h"

#include <stdbool.h>
#include <stdint.h>
#include <string.h>
#include <threads.h>

static struct rn_imb chosen;
static bool chosen_ok;
static once_flag once = ONCE_FLAG_INIT;

/* struct gcm_key_data is a union with room for the largest machine's hash keys; most machines use
 * half of it or less. The packet functions read only bytes that the key expansion writes. Two
 * different fill patterns show which bytes it leaves untouched. */
static size_t gcm_key_used(aes_gcm_pre_t pre) {
  static const uint8_t key[32] = { 1 };
  _Alignas(64) struct gcm_key_data a, b; /* the library stores whole registers */
  uint8_t *pa = (uint8_t *)&a, *pb = (uint8_t *)&b;
  memset(&a, 0x5a, sizeof(a));
  memset(&b, 0xa5, sizeof(b));
  pre(key, &a);
  pre(key, &b);
  size_t n = sizeof(a);
  while (n > 0 && pa[n - 1] == 0x5a && pb[n - 1] == 0xa5)
    n--;
  return n;
}

/* The library has these functions, but its header does not declare them. */
typedef void gcm_pre_fn(const void *key, struct gcm_key_data *out);
typedef void gcm_fn(const struct gcm_key_data *key, struct gcm_context_data *ctx, uint8_t *out,
                    const uint8_t *in, uint64_t len, const uint8_t *iv, const uint8_t *aad,
                    uint64_t aad_len, uint8_t *tag, uint64_t tag_len);
gcm_pre_fn aes_gcm_pre_128_vaes_avx2, aes_gcm_pre_256_vaes_avx2;
gcm_fn aes_gcm_enc_128_vaes_avx2, aes_gcm_enc_256_vaes_avx2;
gcm_fn aes_gcm_dec_128_vaes_avx2, aes_gcm_dec_256_vaes_avx2;

/* The library chooses its 256-bit GCM only on processors with GFNI, which that code does not use.
 * AMD's Zen 3 has everything else. */
static void prefer_wide_gcm(IMB_MGR *m, IMB_ARCH arch) {
  const uint64_t needed = IMB_FEATURE_VAES | IMB_FEATURE_VPCLMULQDQ;
  if (arch != IMB_ARCH_AVX2 || (m->features & needed) != needed)
    return;
  m->gcm128_pre = aes_gcm_pre_128_vaes_avx2;
  m->gcm256_pre = aes_gcm_pre_256_vaes_avx2;
  m->gcm128_enc = aes_gcm_enc_128_vaes_avx2;
  m->gcm256_enc = aes_gcm_enc_256_vaes_avx2;
  m->gcm128_dec = aes_gcm_dec_128_vaes_avx2;
  m->gcm256_dec = aes_gcm_dec_256_vaes_avx2;
}

static void imb_choose(void) {
  IMB_MGR *m = alloc_mb_mgr(0);
  if (m == NULL)
    return;
  IMB_ARCH arch;
  init_mb_mgr_auto(m, &arch);
  if (arch != IMB_ARCH_NONE && imb_get_errno(m) == 0) {
    prefer_wide_gcm(m, arch);
    chosen = (struct rn_imb){
      .gcm_pre = { m->gcm128_pre, m->gcm256_pre },
      .gcm_enc = { m->gcm128_enc, m->gcm256_enc },
      .gcm_dec = { m->gcm128_dec, m->gcm256_dec },
      .aes_keyexp = { m->keyexp_128, m->keyexp_256 },
      .chacha_init = m->chacha20_poly1305_init,
      .chacha_enc = m->chacha20_poly1305_enc_update,
      .chacha_dec = m->chacha20_poly1305_dec_update,
      .chacha_final = m->chacha20_poly1305_finalize,
      .chacha_hp = m->chacha20_hp_quic,
    };
    size_t a = gcm_key_used(m->gcm128_pre), b = gcm_key_used(m->gcm256_pre);
    chosen.gcm_key_bytes = a > b ? a : b;
    chosen_ok = true;
  }
  free_mb_mgr(m);
}

const struct rn_imb *rn_imb(void) {
  call_once(&once, imb_choose);
  return chosen_ok ? &chosen : NULL;
}
