/* lib/topo/topo.c: builds and reads a region. All places in it are computed from the configuration
 * and the sizes of the PEM texts. So the reader computes them again and accepts no others. */
#include "topo/topo.h"

#include <stdio.h>
#include <string.h>

#include "config/table.h"
#include "ring/msg.h"
#include "topo/calls.h"
#include "topo/capture.h"
#include "topo/settings.h"
#include "topo/xstats.h"
#include "topo_layout.h"
#include "util/err.h"
#include "util/layout.h"

#define LINE 64u
#define PAGE 4096u

#define GOSSIP_BYTES (1u << 19) /* holds the gossip that arrives while control is busy */

static uint64_t round_up(uint64_t v, uint64_t to) { return (v + to - 1) / to * to; }

uint64_t rn_topo_layout_hash(void) {
  /* Hashes the text of the declarations, and the sizes that this compiler gave them. */
  const size_t sizes[] = { sizeof(struct rn_topo), sizeof(struct rn_stats_page),
                           sizeof(struct rn_ring_hdr) };
  uint64_t h = RN_TOPO_LAYOUT;
  for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++)
    h = (h ^ sizes[i]) * 1099511628211ull;
  return h ^ rn_msg_schema() ^ rn_hist_schema();
}

static struct rn_topo_span topo_place(uint64_t *at, uint64_t bytes, uint64_t align) {
  struct rn_topo_span s = { .off = round_up(*at, align), .bytes = bytes };
  *at = s.off + bytes;
  return s;
}

static uint32_t pow2_at_least(uint32_t v, uint32_t min, uint32_t max) {
  return (uint32_t)rn_double_to(min, v < max ? v : max);
}

/* Each signature that may be requested has a slot for the request and room for the bytes of its
 * answer. */
static struct rn_ring_size ring_of(const struct rn_config *c) {
  const uint32_t jobs = c->limits.signing_queue, gossip = c->cluster.enabled ? GOSSIP_BYTES : 0;
  return (struct rn_ring_size){ .slot_count = pow2_at_least(2 * jobs, 256, 65536),
                                .bytes_cap = pow2_at_least(512 * jobs + gossip, 65536, 1u << 25) };
}

static uint32_t cards_of(const struct rn_config *c) {
  return c->port.driver == RN_CONFIG_DRIVER_nic ? rn_config_port_devices(&c->port) : 0;
}

/* The pages of the cards end the region. */
static uint64_t xstats_bytes(const struct rn_config *c) {
  return round_up(cards_of(c) * sizeof(struct rn_xstats_page), PAGE);
}

/* With lcores.cores: auto, the description has rpcnetd's choice already. */
static int32_t core_of(const struct rn_topo *t, uint32_t idx) {
  const struct rn_config_lcores *l = &t->config.lcores;
  const uint32_t core = rn_config_cores_are_auto(l) ? (uint32_t)t->lcores[idx].cpu
                        : idx < l->cores_count      ? l->cores[idx]
                                                    : UINT32_MAX;
  return core <= rn_config_keys[RN_CONFIG_lcores_cores].max ? (int32_t)core : -1;
}

/* Fills in all that is computed from the configuration and the sizes of the PEM texts. Each lcore's
 * memory starts on a page of its own. Returns the region's size. */
static uint64_t lay_out(struct rn_topo *t, struct rn_region_hdr *hdr, uint64_t cert_bytes,
                        uint64_t ca_bytes, uint64_t peer_ca_bytes) {
  const struct rn_config *c = &t->config;
  t->lcore_count = c->lcores.count;
  t->cid.lcore_count = (uint8_t)c->lcores.count;
  t->memory_mb = rn_config_packet_memory_mb(c);
  t->ring = ring_of(c);
  uint64_t at = sizeof(struct rn_region_hdr);
  uint64_t ring_bytes = rn_ring_footprint(&t->ring);
  hdr->topo_off = topo_place(&at, sizeof(struct rn_topo), LINE).off;
  t->cert = topo_place(&at, cert_bytes, LINE);
  t->ca = topo_place(&at, ca_bytes, LINE);
  t->peer_ca = topo_place(&at, peer_ca_bytes, LINE);
  hdr->blob_off = t->cert.off;
  hdr->blob_bytes = at - t->cert.off;
  for (uint32_t i = 0; i < RN_TOPO_LCORES_MAX; i++)
    t->lcores[i] = (struct rn_topo_lcore){ .cpu = i < t->lcore_count ? core_of(t, i) : 0 };
  for (uint32_t i = 0; i < t->lcore_count; i++) {
    struct rn_topo_lcore *l = &t->lcores[i];
    l->to_control = topo_place(&at, ring_bytes, PAGE);
    l->from_control = topo_place(&at, ring_bytes, LINE);
    l->stats = topo_place(&at, sizeof(struct rn_stats_page), LINE);
  }
  for (uint32_t i = 0; i < t->lcore_count; i++) {
    t->lcores[i].calls = topo_place(&at, rn_ring_footprint(RN_CALLS_RING_SIZE), PAGE);
    t->lcores[i].capture = topo_place(&at, rn_ring_footprint(RN_CAPTURE_RING_SIZE), PAGE);
  }
  hdr->total_bytes = round_up(at, PAGE) + xstats_bytes(c);
  return hdr->total_bytes;
}

size_t rn_topo_place(struct rn_topo *t, const struct rn_topo_blobs *b) {
  struct rn_region_hdr hdr;
  const uint32_t lcores = t->config.lcores.count;
  if (lcores == 0 || lcores > RN_TOPO_LCORES_MAX || b->cert.bytes == 0 ||
      b->cert.bytes > RN_TOPO_BLOB_MAX || b->ca.bytes > RN_TOPO_BLOB_MAX ||
      b->peer_ca.bytes > RN_TOPO_BLOB_MAX)
    return 0;
  uint64_t bytes = lay_out(t, &hdr, b->cert.bytes, b->ca.bytes, b->peer_ca.bytes);
  return bytes <= RN_TOPO_REGION_MAX ? (size_t)bytes : 0;
}

static const char *topo_wrong(const struct rn_topo *t) {
  const struct rn_config *c = &t->config;
  if (c->lcores.count == 0)
    return "lcores.count is auto";
  if (t->cid.config_id > 6)
    return "cid.config_id is above 6";
  return rn_settings_fault(c, t->cert.bytes, t->ca.bytes, t->peer_ca.bytes);
}

int rn_topo_check(const struct rn_topo *t, char *why, size_t why_bytes) {
  int err = rn_config_check(&t->config, why, why_bytes);
  const char *wrong = err == RN_OK ? topo_wrong(t) : NULL;
  if (wrong != NULL)
    snprintf(why, why_bytes, "%s", wrong);
  return wrong == NULL ? err : RN_ERR_INVAL;
}

static void put_blob(uint8_t *base, const struct rn_topo_span *at, const struct rn_topo_blob *b) {
  if (b->bytes > 0)
    memcpy(base + at->off, b->p, b->bytes);
}

int rn_topo_build(void *mem, size_t bytes, const struct rn_topo *t,
                  const struct rn_topo_blobs *blobs, uint32_t owner_pid, char *why,
                  size_t why_bytes) {
  struct rn_region_hdr hdr = { .abi = RN_REGION_ABI,
                               .owner_pid = owner_pid,
                               .layout_hash = rn_topo_layout_hash() };
  struct rn_topo full;
  memcpy(&full, t, sizeof(full)); /* holes too */
  int err = rn_topo_check(t, why, why_bytes);
  if (err != RN_OK)
    return err;
  if (lay_out(&full, &hdr, blobs->cert.bytes, blobs->ca.bytes, blobs->peer_ca.bytes) != bytes ||
      memcmp(&full, t, sizeof(full)) != 0) {
    snprintf(why, why_bytes, "a region of %zu bytes does not fit the description", bytes);
    return RN_ERR_INVAL;
  }
  uint8_t *base = mem;
  memcpy(base + hdr.topo_off, t, sizeof(*t));
  put_blob(base, &t->cert, &blobs->cert);
  put_blob(base, &t->ca, &blobs->ca);
  put_blob(base, &t->peer_ca, &blobs->peer_ca);
  for (uint32_t i = 0; i < t->lcore_count; i++) {
    /* Cannot fail: sizes and alignment are right by now. */
    (void)rn_ring_format_zeroed(base + t->lcores[i].to_control.off, &t->ring, rn_msg_schema(),
                                t->start_unix_ns);
    (void)rn_ring_format_zeroed(base + t->lcores[i].from_control.off, &t->ring, rn_msg_schema(),
                                t->start_unix_ns);
    (void)rn_ring_format_zeroed(base + t->lcores[i].capture.off, RN_CAPTURE_RING_SIZE,
                                RN_CAPTURE_RING_SCHEMA, t->start_unix_ns);
    (void)rn_ring_format_zeroed(base + t->lcores[i].calls.off, RN_CALLS_RING_SIZE,
                                RN_CALLS_RING_SCHEMA, t->start_unix_ns);
  }
  hdr.magic = RN_REGION_MAGIC;
  memcpy(base, &hdr, sizeof(hdr));
  return RN_OK;
}

static const char *hdr_wrong(const struct rn_region_hdr *hdr, size_t bytes) {
  if (hdr->magic != RN_REGION_MAGIC)
    return "this memory is no region";
  if (hdr->abi != RN_REGION_ABI || hdr->layout_hash != rn_topo_layout_hash())
    return "the region was made by another version of rpcnet";
  if (hdr->total_bytes != bytes)
    return "the region's size is not that of its memory";
  if (hdr->topo_off > bytes || bytes - hdr->topo_off < sizeof(struct rn_topo))
    return "the description lies outside of the region";
  return NULL;
}

int rn_topo_attach(void *map, size_t bytes, struct rn_topo_view *out, char *why, size_t why_bytes) {
  struct rn_region_hdr hdr, want_hdr;
  if (bytes < sizeof(hdr)) {
    snprintf(why, why_bytes, "the region is smaller than its header");
    return RN_ERR_CORRUPT;
  }
  memcpy(&hdr, map, sizeof(hdr));
  const char *wrong = hdr_wrong(&hdr, bytes);
  if (wrong != NULL) {
    snprintf(why, why_bytes, "%s", wrong);
    return RN_ERR_CORRUPT;
  }
  struct rn_topo t, want;
  memcpy(&t, (const uint8_t *)map + hdr.topo_off, sizeof(t));
  if (rn_topo_check(&t, why, why_bytes) != RN_OK)
    return RN_ERR_CORRUPT;
  memcpy(&want, &t, sizeof(want)); /* holes too */
  want_hdr = hdr;
  if (lay_out(&want, &want_hdr, t.cert.bytes, t.ca.bytes, t.peer_ca.bytes) != bytes ||
      memcmp(&want, &t, sizeof(t)) != 0 || memcmp(&want_hdr, &hdr, sizeof(hdr)) != 0) {
    snprintf(why, why_bytes, "parts of the region are not where they belong");
    return RN_ERR_CORRUPT;
  }
  out->base = map;
  out->bytes = bytes;
  memcpy(&out->topo, &t, sizeof(t));
  return RN_OK;
}

int rn_topo_lcore_rings(const struct rn_topo_view *v, uint32_t idx, struct rn_ring_tx *to_control,
                        struct rn_ring_rx *from_control) {
  RN_ASSERT(idx < v->topo.lcore_count);
  const struct rn_topo_lcore *l = &v->topo.lcores[idx];
  struct rn_ring_tx tx;
  int err = rn_ring_tx_attach(&tx, v->base + l->to_control.off, &v->topo.ring, rn_msg_schema());
  if (err == RN_OK)
    err = rn_ring_rx_attach(from_control, v->base + l->from_control.off, &v->topo.ring,
                            rn_msg_schema());
  if (err == RN_OK)
    *to_control = tx;
  return err;
}

int rn_topo_control_rings(const struct rn_topo_view *v, uint32_t idx, struct rn_ring_rx *from_lcore,
                          struct rn_ring_tx *to_lcore) {
  RN_ASSERT(idx < v->topo.lcore_count);
  const struct rn_topo_lcore *l = &v->topo.lcores[idx];
  struct rn_ring_tx tx;
  int err = rn_ring_tx_attach(&tx, v->base + l->from_control.off, &v->topo.ring, rn_msg_schema());
  if (err == RN_OK)
    err =
        rn_ring_rx_attach(from_lcore, v->base + l->to_control.off, &v->topo.ring, rn_msg_schema());
  if (err == RN_OK)
    *to_lcore = tx;
  return err;
}

int rn_topo_capture_tx(const struct rn_topo_view *v, uint32_t idx, struct rn_ring_tx *out) {
  RN_ASSERT(idx < v->topo.lcore_count);
  return rn_ring_tx_attach(out, v->base + v->topo.lcores[idx].capture.off, RN_CAPTURE_RING_SIZE,
                           RN_CAPTURE_RING_SCHEMA);
}

int rn_topo_capture_rx(const struct rn_topo_view *v, uint32_t idx, struct rn_ring_rx *out) {
  RN_ASSERT(idx < v->topo.lcore_count);
  return rn_ring_rx_attach(out, v->base + v->topo.lcores[idx].capture.off, RN_CAPTURE_RING_SIZE,
                           RN_CAPTURE_RING_SCHEMA);
}

int rn_topo_calls_tx(const struct rn_topo_view *v, uint32_t idx, struct rn_ring_tx *out) {
  RN_ASSERT(idx < v->topo.lcore_count);
  return rn_ring_tx_attach(out, v->base + v->topo.lcores[idx].calls.off, RN_CALLS_RING_SIZE,
                           RN_CALLS_RING_SCHEMA);
}

int rn_topo_calls_rx(const struct rn_topo_view *v, uint32_t idx, struct rn_ring_rx *out) {
  RN_ASSERT(idx < v->topo.lcore_count);
  return rn_ring_rx_attach(out, v->base + v->topo.lcores[idx].calls.off, RN_CALLS_RING_SIZE,
                           RN_CALLS_RING_SCHEMA);
}

struct rn_stats_page *rn_topo_stats(const struct rn_topo_view *v, uint32_t idx) {
  RN_ASSERT(idx < v->topo.lcore_count);
  return (struct rn_stats_page *)(v->base + v->topo.lcores[idx].stats.off);
}

struct rn_xstats_page *rn_topo_xstats(const struct rn_topo_view *v, uint32_t idx) {
  const struct rn_config *c = &v->topo.config;
  if (idx >= cards_of(c))
    return NULL;
  return (struct rn_xstats_page *)(v->base + v->bytes - xstats_bytes(c)) + idx;
}

static struct rn_topo_blob blob(const struct rn_topo_view *v, const struct rn_topo_span *s) {
  return (struct rn_topo_blob){ s->bytes > 0 ? v->base + s->off : NULL, (size_t)s->bytes };
}

struct rn_topo_blobs rn_topo_texts(const struct rn_topo_view *v) {
  return (struct rn_topo_blobs){ .cert = blob(v, &v->topo.cert),
                                 .ca = blob(v, &v->topo.ca),
                                 .peer_ca = blob(v, &v->topo.peer_ca) };
}
