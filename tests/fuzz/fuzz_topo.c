/* tests/fuzz/fuzz_topo.c: attaching to a region with any header and description, and any block of
 * settings.
 *
 *   writes      3 octets position, in the header and the description; 1 octet how: 0-127: add this
 *               value to the byte there; 128-191: write the next 8 octets there; else: write the
 *               region's size less the next 2 octets
 *
 * Checked: a region is attached only when all its parts are where they belong and every field is
 * in its range. A refusal says why. The same writes change a block of settings, too: it is right,
 * and its texts are found inside it, or it is refused. */
#include "fuzz.h"

#include "topo/settings.h"
#include "unit/topo/sample.h"
#include "util/err.h"

static_assert(sizeof(struct rn_region_hdr) + sizeof(struct rn_topo) <= 1 << 24,
              "3 octets reach all");

static uint8_t *region, *mem; /* the valid region, and the copy that is changed */
static size_t region_bytes;
static size_t used_bytes; /* without the large rings for captures, which nothing here reads */

static void make_region(void) {
  char why[256];
  struct rn_topo topo = sample_topo();
  const struct rn_topo_blobs blobs = { .cert = { sample_cert, sizeof(sample_cert) } };
  topo.config.lcores.count = 2;
  region_bytes = rn_topo_place(&topo, &blobs);
  CHECK(region_bytes > 0);
  used_bytes = topo.lcores[0].capture.off;
  region = aligned_alloc(4096, region_bytes);
  mem = aligned_alloc(4096, region_bytes);
  CHECK(region != NULL && mem != NULL);
  memset(region, 0, region_bytes);
  CHECK(rn_topo_build(region, region_bytes, &topo, &blobs, 1, why, sizeof(why)) == RN_OK);
}

static void check_texts(const struct rn_topo_blobs *texts, const void *in, size_t bytes) {
  const struct rn_topo_blob all[] = { texts->cert, texts->ca, texts->peer_ca };
  CHECK(texts->cert.bytes > 0);
  for (size_t i = 0; i < 3; i++) {
    CHECK(all[i].p == NULL ? all[i].bytes == 0 : fuzz_inside(in, bytes, all[i].p, all[i].bytes));
    fuzz_read_all(all[i].p, all[i].bytes);
  }
}

static void check_attached(const struct rn_topo_view *v) {
  char why[256];
  CHECK(v->base == mem && v->bytes == region_bytes);
  CHECK(rn_topo_check(&v->topo, why, sizeof(why)) == RN_OK);
  const struct rn_topo_blobs texts = rn_topo_texts(v);
  check_texts(&texts, mem, region_bytes);
  for (uint32_t i = 0; i < v->topo.lcore_count; i++) {
    struct rn_ring_tx tx;
    struct rn_ring_rx rx;
    struct rn_lcore_stats st;
    CHECK(fuzz_inside(mem, region_bytes, rn_topo_stats(v, i), sizeof(struct rn_stats_page)));
    CHECK(rn_stats_read(rn_topo_stats(v, i), &st, NULL) == RN_OK);
    CHECK(rn_topo_lcore_rings(v, i, &tx, &rx) == RN_OK);
    CHECK(rn_topo_control_rings(v, i, &rx, &tx) == RN_OK);
  }
}

static void write_into(struct fuzz_in *in, uint8_t *to, size_t reach, size_t all) {
  size_t at = fuzz_le(in, 3) % reach;
  uint8_t how = fuzz_u8(in);
  uint64_t value = how < 192 ? 0 : all - fuzz_le(in, 2);
  if (how >= 128 && how < 192)
    value = fuzz_le(in, 8);
  if (how < 128)
    to[at] = (uint8_t)(to[at] + how);
  else
    memcpy(to + at, &value, reach - at < 8 ? reach - at : 8);
}

/* The same writes change a valid block of settings. */
static void read_settings(struct fuzz_in in) {
  static const struct rn_topo_blobs texts = { .cert = { sample_cert, sizeof(sample_cert) },
                                              .ca = { sample_cert, 9 } };
  static _Alignas(8) uint8_t valid[sizeof(struct rn_config) + 2 * sizeof(sample_cert) + 64];
  static size_t bytes;
  static struct rn_topo t;
  struct rn_settings got;
  char why[256] = { 0 };
  if (bytes == 0) {
    t = sample_topo();
    bytes = rn_settings_piece(&(struct rn_settings){ &t.config, texts }, 0, valid, sizeof(valid));
  }
  uint8_t *block = malloc(bytes);
  CHECK(block != NULL);
  memcpy(block, valid, bytes);
  while (fuzz_more(&in))
    write_into(&in, block, bytes, bytes);
  if (rn_settings_read(&t.config, block, bytes, &got, why, sizeof(why)) == RN_OK) {
    CHECK(rn_config_check(got.config, why, sizeof(why)) == RN_OK);
    check_texts(&got.texts, block, bytes);
  } else {
    CHECK(why[0] != 0);
  }
  free(block);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len) {
  static struct rn_topo_view v, before;
  struct fuzz_in in = { data, data + len };
  struct rn_region_hdr hdr;
  char why[256] = { 0 };
  if (region == NULL)
    make_region();
  read_settings(in);
  memcpy(mem, region, used_bytes);
  memcpy(&hdr, mem, sizeof(hdr));
  while (fuzz_more(&in))
    write_into(&in, mem, hdr.topo_off + sizeof(struct rn_topo), used_bytes);
  memset(&v, 0x5a, sizeof(v));
  memset(&before, 0x5a, sizeof(before));
  int err = rn_topo_attach(mem, region_bytes, &v, why, sizeof(why));
  if (err == RN_OK)
    check_attached(&v);
  else
    CHECK(err == RN_ERR_CORRUPT && why[0] != 0 && memcmp(&v, &before, sizeof(v)) == 0);
  return 0;
}
