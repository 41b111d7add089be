#include "quic/crypto/aead.h"

#include <assert.h>
#include <stdbool.h>
#include <string.h>

#include "quic/crypto/ciphers.h"
#include "quic/crypto/packet_key.h"
#include "util/err.h"
#include "util/layout.h"
#include "util/list.h"
#include "util/refuse.h"
#include "util/require.h"
#include "util/slab.h"

#define PAGE_BYTES     4096u
#define EXPANDED_SPARE 256u /* entries that keep their pages, beyond twice those in use */

struct suite {
  enum rn_aead_suite id;
  enum rn_hash hash;
  uint8_t key_bytes;
  uint8_t aes_idx; /* see ciphers.h */
};

static const struct suite suites[RN_AEAD_SUITE_COUNT] = {
  [RN_AEAD_AES128_GCM] = { RN_AEAD_AES128_GCM, RN_HASH_SHA256, 16, 0 },
  [RN_AEAD_AES256_GCM] = { RN_AEAD_AES256_GCM, RN_HASH_SHA384, 32, 1 },
  [RN_AEAD_CHACHA20] = { RN_AEAD_CHACHA20, RN_HASH_SHA256, 32, 0 },
};

/* ngtcp2 only ever compares native handles with NULL; ours is the row of the table. */
#define SUITE_CTX(row, encryptions, failures)                                                      \
  { .aead = { .native_handle = (void *)(uintptr_t)&suites[row],                                    \
              .max_overhead = RN_AEAD_TAG_BYTES },                                                 \
    .md = { .native_handle = (void *)(uintptr_t)&suites[row] },                                    \
    .hp = { .native_handle = (void *)(uintptr_t)&suites[row] },                                    \
    .max_encryption = (encryptions),                                                               \
    .max_decryption_failure = (failures) }

/* The part of an AEAD context that is always kept. Its expanded key is ten times as large. */
struct aead_ctx {
  const struct suite *suite;
  struct rn_aead_pool *pool;
  struct expanded *expanded; /* NULL: not used yet, or another context took its entry */
  uint8_t key[RN_AEAD_KEY_BYTES_MAX];
} __attribute__((aligned(64)));

/* A key of AES-GCM in the form that packets need. */
struct expanded {
  struct aead_ctx *owner;
  struct rn_list node;                                /* without an owner: in expanded_free */
  struct rn_gcm_key gcm __attribute__((aligned(64))); /* as much of it as this machine needs */
};

struct hp_ctx {
  const struct suite *suite;
  struct rn_ciphers ciphers;
  union {
    uint8_t aes[15 * 16];
    uint8_t chacha[32];
  } key;
};
static_assert(sizeof(struct hp_ctx) == 256, "four cache lines");

struct rn_aead_pool {
  struct rn_ciphers ciphers;
  struct rn_slab *aeads, *hps;
  struct rn_list expanded_free;
  uint8_t *expanded_mem;
  size_t expanded_stride;
  uint32_t expanded_count;
  uint32_t expanded_used;
  uint32_t expanded_fresh; /* entries from here on are in no list, and need no pages */
  uint32_t expanded_hand;  /* clock hand: the next entry to reuse */
  uint64_t failures;
  struct rn_refusals refusals;
};

static size_t expanded_stride(void) {
  return rn_round64(offsetof(struct expanded, gcm) + rn_gcm_key_bytes());
}

static uint32_t expanded_count(uint32_t ctx_count) {
  const uint32_t conns = ctx_count / RN_AEAD_CTX_PER_CONN;
  if (conns > RN_AEAD_EXPANDED_MOST)
    return 2 * conns;
  return ctx_count < RN_AEAD_EXPANDED_MOST ? ctx_count : RN_AEAD_EXPANDED_MOST;
}

size_t rn_aead_pool_footprint(uint32_t ctx_count) {
  if (rn_gcm_key_bytes() == 0)
    return 0;
  return rn_round64(sizeof(struct rn_aead_pool)) +
         rn_slab_footprint(sizeof(struct aead_ctx), ctx_count) +
         rn_slab_footprint(sizeof(struct hp_ctx), ctx_count) +
         expanded_count(ctx_count) * expanded_stride();
}

int rn_aead_pool_init(void *mem, uint32_t ctx_count, struct rn_aead_pool **out) {
  struct rn_ciphers ciphers;
  if (!rn_ciphers_open(&ciphers))
    return RN_ERR_CRYPTO;
  struct rn_aead_pool *p = mem;
  uint8_t *aeads = (uint8_t *)mem + rn_round64(sizeof(*p));
  uint8_t *hps = aeads + rn_slab_footprint(sizeof(struct aead_ctx), ctx_count);
  *p = (struct rn_aead_pool){
    .ciphers = ciphers,
    .expanded_mem = hps + rn_slab_footprint(sizeof(struct hp_ctx), ctx_count),
    .expanded_stride = expanded_stride(),
    .expanded_count = expanded_count(ctx_count),
  };
  rn_list_init(&p->expanded_free);
  rn_slab_init(aeads, sizeof(struct aead_ctx), ctx_count, &p->aeads);
  rn_slab_init(hps, sizeof(struct hp_ctx), ctx_count, &p->hps);
  *out = p;
  return RN_OK;
}

void rn_aead_pool_fini(struct rn_aead_pool *p) {
  if (p == NULL)
    return;
  rn_ciphers_close(p->ciphers);
  explicit_bzero(p->aeads->objs, p->aeads->fresh * sizeof(struct aead_ctx));
  explicit_bzero(p->hps->objs, p->hps->fresh * sizeof(struct hp_ctx));
  explicit_bzero(p->expanded_mem, p->expanded_fresh * p->expanded_stride);
  explicit_bzero(p, sizeof(*p));
}

uint32_t rn_aead_pool_in_use(const struct rn_aead_pool *p) {
  return rn_slab_in_use(p->aeads) + rn_slab_in_use(p->hps);
}

uint64_t rn_aead_pool_failures(const struct rn_aead_pool *p) { return p->failures; }

uint64_t rn_aead_pool_fail_every(struct rn_aead_pool *p, uint32_t n) {
  return rn_refuse_every(&p->refusals, n);
}

static struct expanded *expanded_at(const struct rn_aead_pool *p, uint32_t i) {
  return (struct expanded *)(void *)(p->expanded_mem + i * p->expanded_stride);
}

static int check_expanded(const struct rn_aead_pool *p) {
  uint32_t used = 0, listed = 0;
  for (uint32_t i = 0; i < p->expanded_fresh; i++) {
    const struct expanded *e = expanded_at(p, i);
    RN_REQUIRE(e->owner == NULL || e->owner->expanded == e);
    used += e->owner != NULL;
  }
  for (const struct rn_list *n = p->expanded_free.next;
       n != &p->expanded_free && listed <= p->expanded_count; n = n->next)
    listed++;
  RN_REQUIRE(used == p->expanded_used && used + listed == p->expanded_fresh);
  return RN_OK;
}

static bool slab_adds_up(const struct rn_slab *s) {
  uint32_t listed = 0;
  for (void *const *obj = s->free; obj != NULL && listed <= s->count; obj = *obj)
    listed++;
  return listed + s->in_use == s->fresh && s->fresh <= s->count;
}

int rn_aead_pool_check(const struct rn_aead_pool *p) {
  RN_REQUIRE(slab_adds_up(p->aeads) && slab_adds_up(p->hps));
  return check_expanded(p);
}

const ngtcp2_crypto_ctx *rn_aead_crypto_ctx(enum rn_aead_suite suite) {
  static const ngtcp2_crypto_ctx ctx[RN_AEAD_SUITE_COUNT] = {
    [RN_AEAD_AES128_GCM] = SUITE_CTX(RN_AEAD_AES128_GCM, 1ull << 23, 1ull << 52),
    [RN_AEAD_AES256_GCM] = SUITE_CTX(RN_AEAD_AES256_GCM, 1ull << 23, 1ull << 52),
    /* More packets than there are packet numbers. */
    [RN_AEAD_CHACHA20] = SUITE_CTX(RN_AEAD_CHACHA20, 1ull << 62, 1ull << 36),
  };
  return &ctx[suite];
}

const ngtcp2_crypto_ctx *rn_aead_initial_ctx(void) {
  static const ngtcp2_crypto_ctx ctx = SUITE_CTX(RN_AEAD_AES128_GCM, 0, 0);
  return &ctx;
}

enum rn_aead_suite rn_aead_suite_of(const ngtcp2_crypto_aead *aead) {
  return ((const struct suite *)aead->native_handle)->id;
}

enum rn_hash rn_aead_hash(enum rn_aead_suite suite) { return suites[suite].hash; }

int rn_aead_ctx_take(struct rn_aead_pool *p, enum rn_aead_suite suite, const uint8_t *key,
                     ngtcp2_crypto_aead_ctx *out) {
  struct aead_ctx *c = rn_refused(&p->refusals) ? NULL : rn_slab_take(p->aeads);
  if (c == NULL) {
    p->failures++;
    return RN_ERR_LIMIT;
  }
  c->suite = &suites[suite];
  c->pool = p;
  c->expanded = NULL;
  memcpy(c->key, key, suites[suite].key_bytes);
  out->native_handle = c;
  return RN_OK;
}

int rn_aead_hp_take(struct rn_aead_pool *p, enum rn_aead_suite suite, const uint8_t *key,
                    ngtcp2_crypto_cipher_ctx *out) {
  struct hp_ctx *c = rn_refused(&p->refusals) ? NULL : rn_slab_take(p->hps);
  if (c == NULL) {
    p->failures++;
    return RN_ERR_LIMIT;
  }
  c->suite = &suites[suite];
  c->ciphers = p->ciphers;
  if (suite == RN_AEAD_CHACHA20)
    memcpy(c->key.chacha, key, 32);
  else
    rn_mask_expand(p->ciphers, suites[suite].aes_idx, key, c->key.aes);
  out->native_handle = c;
  return RN_OK;
}

static void drop_expanded(struct aead_ctx *c) {
  struct rn_aead_pool *p = c->pool;
  struct expanded *e = c->expanded;
  if (e == NULL)
    return;
  c->expanded = NULL;
  rn_ciphers_forget(p->ciphers, &e->gcm);
  explicit_bzero(e, p->expanded_stride);
  rn_list_push_front(&p->expanded_free, &e->node);
  p->expanded_used--;
}

void rn_aead_ctx_rest(const ngtcp2_crypto_aead_ctx *ctx) { drop_expanded(ctx->native_handle); }

void rn_aead_ctx_put(struct rn_aead_pool *p, ngtcp2_crypto_aead_ctx *ctx) {
  struct aead_ctx *c = ctx->native_handle;
  if (c == NULL)
    return;
  ctx->native_handle = NULL;
  drop_expanded(c);
  rn_ciphers_forget(p->ciphers, &c->key);
  explicit_bzero(c, sizeof(*c));
  rn_slab_give(p->aeads, c);
}

void rn_aead_hp_put(struct rn_aead_pool *p, ngtcp2_crypto_cipher_ctx *ctx) {
  struct hp_ctx *c = ctx->native_handle;
  if (c == NULL)
    return;
  ctx->native_handle = NULL;
  rn_ciphers_forget(p->ciphers, &c->key);
  explicit_bzero(c, sizeof(*c));
  rn_slab_give(p->hps, c);
}

/* ---- expanded keys ---- */

/* Never fails: when all entries are in use, takes the entry of another context. That context
 * expands its key again for its next packet. */
static struct expanded *expanded_alloc(struct rn_aead_pool *p) {
  p->expanded_used++;
  if (rn_list_empty(&p->expanded_free)) {
    if (p->expanded_fresh < p->expanded_count)
      return expanded_at(p, p->expanded_fresh++);
    drop_expanded(expanded_at(p, p->expanded_hand)->owner);
    p->expanded_hand = (p->expanded_hand + 1) % p->expanded_count;
  }
  struct expanded *e = RN_LIST_ENTRY(p->expanded_free.next, struct expanded, node);
  rn_list_remove(&e->node);
  return e;
}

size_t rn_aead_pool_give_back(struct rn_aead_pool *p, void (*give_back)(void *mem, size_t n)) {
  const uint32_t had = p->expanded_fresh, keep = 2 * p->expanded_used + EXPANDED_SPARE;
  if (had < keep + EXPANDED_SPARE)
    return 0;
  while (p->expanded_fresh > keep && had - p->expanded_fresh < RN_AEAD_EXPANDED_MOST) {
    struct expanded *e = expanded_at(p, --p->expanded_fresh);
    if (e->owner != NULL)
      drop_expanded(e->owner);
    rn_list_remove(&e->node);
  }
  uint8_t *from = (uint8_t *)expanded_at(p, p->expanded_fresh);
  const size_t skip = -(uintptr_t)from % PAGE_BYTES;
  const size_t bytes =
      ((had - p->expanded_fresh) * p->expanded_stride - skip) / PAGE_BYTES * PAGE_BYTES;
  give_back(from + skip, bytes);
  return bytes;
}

static __attribute__((noinline)) void expand(struct aead_ctx *c) {
  struct expanded *e = expanded_alloc(c->pool);
  rn_gcm_expand(c->pool->ciphers, c->suite->aes_idx, c->key, &e->gcm);
  e->owner = c;
  c->expanded = e;
}

static inline const struct rn_gcm_key *gcm_key(struct aead_ctx *c) {
  if (__builtin_expect(c->expanded == NULL, 0))
    expand(c);
  return &c->expanded->gcm;
}

struct rn_ciphers rn_packet_key_init(struct rn_packet_key *out, const ngtcp2_crypto_aead_ctx *ctx,
                                     const ngtcp2_crypto_cipher_ctx *hp, const uint8_t *iv) {
  struct aead_ctx *c = ctx->native_handle;
  const struct hp_ctx *h = hp->native_handle;
  memcpy(out->iv, iv, sizeof(out->iv));
  out->is_chacha = c->suite->id == RN_AEAD_CHACHA20;
  out->aes_idx = c->suite->aes_idx;
  memcpy(out->mask, &h->key, sizeof(out->mask));
  if (out->is_chacha)
    memcpy(out->cipher, c->key, sizeof(c->key));
  else
    memcpy(out->cipher, gcm_key(c), rn_gcm_key_bytes());
  drop_expanded(c);
  return c->pool->ciphers;
}

/* ---- keys from secrets ---- */

int rn_aead_keys(struct rn_aead_pool *p, enum rn_aead_suite suite, const uint8_t *secret,
                 size_t secret_bytes, ngtcp2_crypto_aead_ctx *aead, ngtcp2_crypto_cipher_ctx *hp,
                 uint8_t iv[RN_AEAD_IV_BYTES]) {
  const struct suite *s = &suites[suite];
  struct rn_hmac prk;
  uint8_t key[RN_AEAD_KEY_BYTES_MAX];
  ngtcp2_crypto_aead_ctx a = { 0 };
  rn_hmac_init(&prk, s->hash, secret, secret_bytes);
  rn_hkdf_label(&prk, "quic key", key, s->key_bytes);
  int err = rn_aead_ctx_take(p, suite, key, &a);
  if (err == RN_OK && hp != NULL) {
    rn_hkdf_label(&prk, "quic hp", key, s->key_bytes);
    err = rn_aead_hp_take(p, suite, key, hp);
  }
  if (err == RN_OK) {
    rn_hkdf_label(&prk, "quic iv", iv, RN_AEAD_IV_BYTES);
    *aead = a;
  } else {
    rn_aead_ctx_put(p, &a);
  }
  rn_hmac_wipe(&prk);
  explicit_bzero(key, sizeof(key));
  return err;
}

int rn_aead_encrypt(uint8_t *dest, const ngtcp2_crypto_aead *aead,
                    const ngtcp2_crypto_aead_ctx *ctx, const uint8_t *plain, size_t plain_bytes,
                    const uint8_t *nonce, size_t nonce_bytes, const uint8_t *aad,
                    size_t aad_bytes) {
  (void)aead;
  (void)nonce_bytes; /* 12 in every suite */
  struct aead_ctx *c = ctx->native_handle;
  const struct rn_ciphers ciphers = c->pool->ciphers;
  const struct rn_cipher_text t = { dest, plain, plain_bytes, nonce, aad, aad_bytes };
  if (c->suite->id != RN_AEAD_CHACHA20)
    rn_gcm_encrypt(ciphers, c->suite->aes_idx, gcm_key(c), &t);
  else
    rn_chacha_encrypt(ciphers, c->key, &t);
  return 0;
}

int rn_aead_decrypt(uint8_t *dest, const ngtcp2_crypto_aead *aead,
                    const ngtcp2_crypto_aead_ctx *ctx, const uint8_t *cipher, size_t cipher_bytes,
                    const uint8_t *nonce, size_t nonce_bytes, const uint8_t *aad,
                    size_t aad_bytes) {
  (void)aead;
  (void)nonce_bytes;
  struct aead_ctx *c = ctx->native_handle;
  if (cipher_bytes < RN_AEAD_TAG_BYTES)
    return NGTCP2_ERR_DECRYPT;
  const struct rn_ciphers ciphers = c->pool->ciphers;
  const struct rn_cipher_text t = { dest,  cipher, cipher_bytes - RN_AEAD_TAG_BYTES,
                                    nonce, aad,    aad_bytes };
  const bool ok = c->suite->id != RN_AEAD_CHACHA20
                      ? rn_gcm_decrypt(ciphers, c->suite->aes_idx, gcm_key(c), &t)
                      : rn_chacha_decrypt(ciphers, c->key, &t);
  return ok ? 0 : NGTCP2_ERR_DECRYPT;
}

int rn_aead_hp_mask(uint8_t *dest, const ngtcp2_crypto_cipher *hp,
                    const ngtcp2_crypto_cipher_ctx *ctx, const uint8_t *sample) {
  (void)hp;
  const struct hp_ctx *c = ctx->native_handle;
  uint8_t mask[16];
  if (c->suite->id != RN_AEAD_CHACHA20)
    rn_mask_aes(c->ciphers, c->suite->aes_idx, c->key.aes, sample, mask);
  else
    rn_mask_chacha(c->ciphers, c->key.chacha, sample, mask);
  memcpy(dest, mask, 5);
  return 0;
}
