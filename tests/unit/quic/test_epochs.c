/* Epochs whose connection IDs begin with the same three bits. One ID may then look valid with the
 * keys of both epochs. */
#include "rn_test.h"

#include "harness/peer.h"
#include "quic/quic_priv.h"

#define LCORES 128
#define OTHER  22

/* An ID for lcore 0, made with the keys of epoch 8. With the keys of epoch 1 it names lcore OTHER.
 * Found by trying 19 million IDs. */
static const uint8_t ambiguous[RN_CID_BYTES] = { 0x30, 0x12, 0xb7, 0x86, 0xb6, 0x9d,
                                                 0xb3, 0xf2, 0xff, 0x33, 0xa3, 0x1b,
                                                 0x92, 0xef, 0xa3, 0xf5, 0x3f };

static struct rn_secret_keys keys_of(uint32_t epoch) {
  struct rn_secret_keys k;
  memset(&k, (int)epoch, sizeof(k));
  k.epoch = epoch;
  return k;
}

/* An lcore of a process that knows both epochs. */
static void lcore_start(struct peer *p, const struct pki *pki, uint8_t idx) {
  const struct rn_secret_keys older = keys_of(1), newer = keys_of(8);
  peer_prepare(p, pki, 1);
  rn_secret_to_cid(&older, &p->params.cid);
  p->params.cid.lcore_count = LCORES;
  p->params.cid.lcore_idx = idx;
  peer_start(p, NULL, NULL);
  assert_int_equal(rn_quic_keys_add(p->q, 0, &newer), RN_OK);
}

static uint8_t lcore_of(uint32_t epoch) {
  static _Alignas(64) uint8_t mem[4096];
  const struct rn_secret_keys keys = keys_of(epoch);
  struct rn_cid_config cfg = { .server_id = 7, .epoch = 1, .lcore_count = LCORES };
  struct rn_cid_codec *codec;
  struct rn_cid id;
  rn_secret_to_cid(&keys, &cfg);
  assert_true(rn_cid_codec_footprint() <= sizeof(mem));
  assert_int_equal(rn_cid_codec_init(mem, &cfg, &codec), RN_OK);
  assert_int_not_equal(rn_cid_read(codec, ambiguous, RN_CID_BYTES, &id), RN_CID_FOREIGN);
  return id.lcore_idx;
}

/* If they disagreed, two lcores would hand the datagram to each other forever. */
static void lcores_agree_on_the_owner_of_an_ambiguous_id(void **state) {
  (void)state;
  struct pki *pki = pki_new(PKI_P256);
  struct peer made_for, other;
  struct rn_quic_conn *conn;
  struct rn_cid id;
  assert_int_equal(lcore_of(8), 0);
  assert_int_equal(lcore_of(1), OTHER);
  lcore_start(&made_for, pki, 0);
  lcore_start(&other, pki, OTHER);
  assert_int_equal(epochs_read(made_for.q, ambiguous, RN_CID_BYTES, &id, &conn), RN_CID_OURS);
  assert_null(conn);
  assert_int_equal(epochs_read(other.q, ambiguous, RN_CID_BYTES, &id, &conn), RN_CID_LCORE);
  assert_int_equal(id.lcore_idx, 0);
  peer_stop(&made_for);
  peer_stop(&other);
  pki_free(pki);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(lcores_agree_on_the_owner_of_an_ambiguous_id),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
