/* tests/unit/topo/test_topo.c */
#include "rn_test.h"
#include "ring/msg.h"
#include "topo/topo.h"
#include "sample.h"
#include "util/err.h"

static char why[256];

struct region {
  struct rn_topo topo;
  uint8_t *mem;
  size_t bytes;
};

static const struct rn_topo_blobs cert_only = { .cert = { sample_cert, sizeof(sample_cert) } };

static void region_make_with(struct region *r, struct rn_topo topo,
                             const struct rn_topo_blobs *blobs) {
  r->topo = topo;
  r->bytes = rn_topo_place(&r->topo, blobs);
  assert_int_not_equal(r->bytes, 0);
  assert_int_equal(r->bytes % 4096, 0);
  r->mem = aligned_alloc(4096, r->bytes);
  assert_non_null(r->mem);
  memset(r->mem, 0, r->bytes);
  assert_int_equal(rn_topo_build(r->mem, r->bytes, &r->topo, blobs, 42, why, sizeof(why)), RN_OK);
}

static void region_make(struct region *r) { region_make_with(r, sample_topo(), &cert_only); }

static struct rn_topo cluster_topo(void) {
  struct rn_topo t = sample_topo();
  t.config.cluster.enabled = true;
  return t;
}

static void the_data_plane_reads_the_region_of_control(void **state) {
  (void)state;
  struct region r;
  struct rn_topo_view v;
  region_make(&r);
  assert_int_equal(rn_topo_attach(r.mem, r.bytes, &v, why, sizeof(why)), RN_OK);
  assert_memory_equal(&v.topo, &r.topo, sizeof(v.topo));
  const struct rn_topo_blobs texts = rn_topo_texts(&v);
  assert_string_equal(texts.cert.p, sample_cert);
  assert_int_equal(texts.cert.bytes, sizeof(sample_cert));
  assert_null(texts.ca.p);
  assert_int_equal(texts.ca.bytes, 0);
  assert_null(texts.peer_ca.p);
  assert_int_equal(texts.peer_ca.bytes, 0);
  free(r.mem);
}

static void each_text_has_its_own_place(void **state) {
  (void)state;
  static const char ca[] = "trust anchors for clients", peer_ca[] = "and for peers";
  const struct rn_topo_blobs blobs = { .cert = { sample_cert, sizeof(sample_cert) },
                                       .ca = { ca, sizeof(ca) },
                                       .peer_ca = { peer_ca, sizeof(peer_ca) } };
  struct region r;
  struct rn_topo_view v;
  region_make_with(&r, cluster_topo(), &blobs);
  assert_int_equal(rn_topo_attach(r.mem, r.bytes, &v, why, sizeof(why)), RN_OK);
  const struct rn_topo_blobs texts = rn_topo_texts(&v);
  assert_string_equal(texts.cert.p, sample_cert);
  assert_int_equal(texts.cert.bytes, sizeof(sample_cert));
  assert_string_equal(texts.ca.p, ca);
  assert_int_equal(texts.ca.bytes, sizeof(ca));
  assert_string_equal(texts.peer_ca.p, peer_ca);
  assert_int_equal(texts.peer_ca.bytes, sizeof(peer_ca));
  assert_string_equal(v.topo.config.cluster.server_name, "localhost");
  free(r.mem);
}

static void each_lcore_has_its_own_rings_both_ways(void **state) {
  (void)state;
  struct region r;
  struct rn_topo_view v;
  region_make(&r);
  assert_int_equal(rn_topo_attach(r.mem, r.bytes, &v, why, sizeof(why)), RN_OK);
  struct rn_ring_tx up[3], down[3];
  struct rn_ring_rx at_control[3], at_lcore[3];
  for (uint32_t i = 0; i < 3; i++) {
    assert_int_equal(rn_topo_lcore_rings(&v, i, &up[i], &at_lcore[i]), RN_OK);
    assert_int_equal(rn_topo_control_rings(&v, i, &at_control[i], &down[i]), RN_OK);
  }
  for (uint16_t i = 0; i < 3; i++) {
    struct rn_msg_ready ready = { .pid = 100u + i, .lcore_idx = i };
    struct rn_msg_ctl_hello hello = { .pid = 200u + i };
    assert_int_equal(rn_msg_push(&up[i], RN_MSG_READY, &ready, NULL, 0), RN_OK);
    assert_int_equal(rn_msg_push(&down[i], RN_MSG_CTL_HELLO, &hello, NULL, 0), RN_OK);
  }
  for (uint32_t i = 0; i < 3; i++) {
    struct rn_msg m;
    assert_int_equal(rn_msg_pop(&at_control[i], RN_MSG_TO_CONTROL, &m), RN_OK);
    assert_int_equal(m.ready.pid, 100 + i);
    assert_int_equal(rn_msg_pop(&at_control[i], RN_MSG_TO_CONTROL, &m), RN_ERR_AGAIN);
    assert_int_equal(rn_msg_pop(&at_lcore[i], RN_MSG_TO_LCORE, &m), RN_OK);
    assert_int_equal(m.ctl_hello.pid, 200 + i);
  }
  free(r.mem);
}

static void another_build_is_refused(void **state) {
  (void)state;
  struct region r;
  struct rn_topo_view v;
  region_make(&r);
  struct rn_region_hdr *hdr = (struct rn_region_hdr *)r.mem;
  hdr->layout_hash++;
  assert_int_equal(rn_topo_attach(r.mem, r.bytes, &v, why, sizeof(why)), RN_ERR_CORRUPT);
  assert_non_null(strstr(why, "another version"));
  hdr->layout_hash--;
  hdr->magic++;
  assert_int_equal(rn_topo_attach(r.mem, r.bytes, &v, why, sizeof(why)), RN_ERR_CORRUPT);
  hdr->magic--;
  assert_int_equal(rn_topo_attach(r.mem, r.bytes - 4096, &v, why, sizeof(why)), RN_ERR_CORRUPT);
  assert_int_equal(rn_topo_attach(r.mem, 8, &v, why, sizeof(why)), RN_ERR_CORRUPT);
  hdr->topo_off = UINT64_MAX - 8;
  assert_int_equal(rn_topo_attach(r.mem, r.bytes, &v, why, sizeof(why)), RN_ERR_CORRUPT);
  free(r.mem);
}

/* Writes hostile values into each 8 bytes of header and description. Attaching is refused, or the
 * accepted description passes the checks and points inside the region. */
static void no_value_anywhere_leads_out_of_the_region(void **state) {
  (void)state;
  static const uint64_t values[] = { 0,          1,          63,         64,
                                     UINT32_MAX, 1ull << 40, UINT64_MAX, 0x4141414141414141ull };
  struct region r;
  struct rn_topo_view v;
  unsigned int refused = 0;
  region_make(&r);
  const size_t end = sizeof(struct rn_region_hdr) + sizeof(struct rn_topo);
  const size_t config = ((struct rn_region_hdr *)r.mem)->topo_off,
               config_end = config + sizeof(struct rn_config); /* tests/unit/config has each key */
  for (size_t off = 0; off + 8 <= end; off += off >= config && off < config_end ? 68 : 4) {
    uint64_t saved;
    memcpy(&saved, r.mem + off, 8);
    for (size_t i = 0; i < sizeof(values) / sizeof(values[0]); i++) {
      memcpy(r.mem + off, &values[i], 8);
      if (rn_topo_attach(r.mem, r.bytes, &v, why, sizeof(why)) != RN_OK) {
        refused++;
        continue;
      }
      assert_int_equal(rn_topo_check(&v.topo, why, sizeof(why)), RN_OK);
      for (uint32_t l = 0; l < v.topo.lcore_count; l++) {
        assert_true(v.topo.lcores[l].to_control.off + rn_ring_footprint(&v.topo.ring) <= r.bytes);
        assert_true(v.topo.lcores[l].stats.off + sizeof(struct rn_stats_page) <= r.bytes);
      }
    }
    memcpy(r.mem + off, &saved, 8);
  }
  assert_true(refused > 500);
  assert_int_equal(rn_topo_attach(r.mem, r.bytes, &v, why, sizeof(why)), RN_OK);
  free(r.mem);
}

static void refused(struct rn_topo *t, const char *field) {
  assert_int_equal(rn_topo_check(t, why, sizeof(why)), RN_ERR_INVAL);
  if (strstr(why, field) == NULL)
    fail_msg("\"%s\" does not name %s", why, field);
}

/* tests/unit/config tests the errors of the configuration itself. */
static void errors_name_the_field(void **state) {
  (void)state;
  struct rn_topo t;
#define REFUSED(change, field)                                                                     \
  t = cluster_topo();                                                                              \
  t.cert.bytes = t.peer_ca.bytes = 1;                                                              \
  assert_int_equal(rn_topo_check(&t, why, sizeof(why)), RN_OK);                                    \
  change;                                                                                          \
  refused(&t, field)
  REFUSED(t.config.lcores.count = 65, "lcores.count is out of range");
  REFUSED(t.config.lcores.count = 0, "lcores.count is auto");
  REFUSED(t.cid.config_id = 7, "cid.config_id");
  REFUSED(t.config.tls.require_client_cert = true, "require_client_cert");
  REFUSED(t.peer_ca.bytes = 0, "trust anchors for peers");
  REFUSED(t.config.cluster.enabled = false, "trust anchors for peers");
  REFUSED(t.cert.bytes = 0, "no certificate");
  REFUSED(t.ca.bytes = RN_TOPO_BLOB_MAX + 1, "too large");
#undef REFUSED
}

static void an_invalid_description_is_not_built(void **state) {
  (void)state;
  struct rn_topo t = sample_topo();
  const struct rn_topo_blobs some = { .cert = { sample_cert, 10 } }, none = { .ca = { "x", 1 } };
  struct rn_topo_blobs large = some;
  size_t bytes = rn_topo_place(&t, &some);
  uint8_t *mem = aligned_alloc(4096, bytes);
  assert_non_null(mem);
  memset(mem, 0, bytes);
  assert_int_equal(rn_topo_build(mem, bytes - 64, &t, &some, 1, why, sizeof(why)), RN_ERR_INVAL);
  t.lcores[1].stats.off += 64;
  assert_int_equal(rn_topo_build(mem, bytes, &t, &some, 1, why, sizeof(why)), RN_ERR_INVAL);
  t.lcores[1].stats.off -= 64;
  t.config.quic.handshake_timeout_ns = 0;
  assert_int_equal(rn_topo_build(mem, bytes, &t, &some, 1, why, sizeof(why)), RN_ERR_INVAL);
  assert_int_equal(mem[0], 0);
  assert_int_equal(rn_topo_place(&t, &none), 0); /* no certificate */
  large.peer_ca.bytes = RN_TOPO_BLOB_MAX + 1;
  assert_int_equal(rn_topo_place(&t, &large), 0);
  large.peer_ca.bytes = 0;
  large.cert.bytes = RN_TOPO_BLOB_MAX + 1;
  assert_int_equal(rn_topo_place(&t, &large), 0);
  free(mem);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(the_data_plane_reads_the_region_of_control),
    cmocka_unit_test(each_text_has_its_own_place),
    cmocka_unit_test(each_lcore_has_its_own_rings_both_ways),
    cmocka_unit_test(another_build_is_refused),
    cmocka_unit_test(no_value_anywhere_leads_out_of_the_region),
    cmocka_unit_test(errors_name_the_field),
    cmocka_unit_test(an_invalid_description_is_not_built),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
