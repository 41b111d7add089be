/* lib/wire/director_list.c */
#include "wire/director_list.h"

#include "wire/tags.h"

#define FACTS_BYTES (8u + 8u + 8u + 1u) /* besides the text of the cluster's name */

uint32_t rn_director_list_put(uint8_t *out, size_t *len, const struct rn_listed_director *directors,
                              uint32_t count, const struct rn_director_facts *facts) {
  const size_t facts_bytes = facts != NULL ? FACTS_BYTES + facts->cluster.len : 0;
  struct rn_bin_writer w = { .buf = out, .cap = RN_DIRECTOR_LIST_BYTES - facts_bytes };
  uint64_t with_facts = 0;
  uint32_t written = 0;
  rn_bin_put_u64(&w, 0);
  for (*len = w.len; written < count && written < RN_DIRECTOR_LIST_MAX; written++) {
    const struct rn_listed_director *d = &directors[written];
    rn_bin_put_addr(&w, &d->addr);
    rn_bin_put_str(&w, d->zone.p, d->zone.len);
    rn_bin_put_u8(&w, d->draining);
    if (w.err != RN_OK)
      break;
    with_facts |= (uint64_t)d->has_facts << written;
    *len = w.len;
  }
  rn_wire_put_u64(out, written);
  if (facts == NULL)
    return written;
  w = (struct rn_bin_writer){ .buf = out + *len, .cap = facts_bytes };
  rn_bin_put_str(&w, facts->cluster.p, facts->cluster.len);
  rn_bin_put_u64(&w, facts->group);
  rn_bin_put_u64(&w, with_facts);
  rn_bin_put_u8(&w, facts->has_workers);
  *len += w.len;
  return written;
}

static void get_facts(struct rn_bin_reader *r, struct rn_director_list_view *out) {
  struct rn_director_facts facts = { .cluster = rn_bin_str(r) };
  facts.group = rn_bin_u64(r);
  const uint64_t with_facts = rn_bin_u64(r);
  facts.has_workers = rn_bin_bool(r);
  if (r->err != RN_OK)
    return;
  out->has_facts = true;
  out->facts = facts;
  for (uint32_t i = 0; i < out->count; i++)
    out->directors[i].has_facts = (with_facts >> i & 1) != 0;
}

int rn_director_list_get(const uint8_t *data, size_t len, struct rn_director_list_view *out) {
  struct rn_bin_reader r = { .buf = data, .len = len, .str_max = RN_TAG_MAX };
  const uint64_t all = rn_bin_u64(&r);
  out->count = all < RN_DIRECTOR_LIST_MAX ? (uint32_t)all : RN_DIRECTOR_LIST_MAX;
  out->has_facts = false;
  out->facts = (struct rn_director_facts){ .cluster = { "", 0 } };
  for (struct rn_listed_director *d = out->directors; d < out->directors + out->count; d++) {
    rn_bin_addr(&r, &d->addr);
    d->zone = rn_bin_str(&r);
    d->draining = rn_bin_bool(&r);
    d->has_facts = false;
  }
  if (r.err != RN_OK)
    return RN_ERR_PROTO;
  if (all == out->count)
    get_facts(&r, out);
  return RN_OK;
}

/* A director that has just started does not know its name yet. A draining node runs nothing. */
static enum rn_vet_verdict vet_error(const struct rn_status *st, const char *text, size_t len) {
  const enum rpcnet_code code = st != NULL && st->code != RPCNET_CODE_OK
                                    ? (enum rpcnet_code)st->code
                                    : rn_code_of_text(text, len);
  const bool is_transient = code == RPCNET_CODE_UNAVAILABLE ||
                            code == RPCNET_CODE_RESOURCE_EXHAUSTED ||
                            code == RPCNET_CODE_DEADLINE_EXCEEDED;
  return is_transient && !rn_wire_is_draining(text, len) ? RN_VET_LATER : RN_VET_PASSES;
}

enum rn_vet_verdict rn_director_list_vet(const char *cluster, const struct rn_status *st,
                                         const struct rn_wire_response *r,
                                         struct rn_bin_str *said) {
  struct rn_director_list_view list;
  *said = (struct rn_bin_str){ "", 0 };
  if (r->result == NULL)
    return vet_error(st, r->error, r->error_bytes);
  if (rn_director_list_get(r->result, r->result_bytes, &list) != RN_OK)
    return RN_VET_LATER;
  *said = list.facts.cluster;
  if (said->len == 0)
    return RN_VET_PASSES;
  const bool is_same = said->len == strlen(cluster) && memcmp(said->p, cluster, said->len) == 0;
  return is_same ? RN_VET_PASSES : RN_VET_FOREIGN;
}
