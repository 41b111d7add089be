/* lib/wire/director_list.c */
#include "wire/director_list.h"

#include "wire/tags.h"

uint32_t rn_director_list_put(uint8_t *out, size_t *len, const struct rn_listed_director *directors,
                              uint32_t count) {
  struct rn_bin_writer w = { .buf = out, .cap = RN_DIRECTOR_LIST_BYTES };
  uint32_t written = 0;
  rn_bin_put_u64(&w, 0);
  for (*len = w.len; written < count && written < RN_DIRECTOR_LIST_MAX; written++) {
    const struct rn_listed_director *d = &directors[written];
    rn_bin_put_addr(&w, &d->addr);
    rn_bin_put_str(&w, d->zone.p, d->zone.len);
    rn_bin_put_u8(&w, d->draining);
    if (w.err != RN_OK)
      break;
    *len = w.len;
  }
  rn_wire_put_u64(out, written);
  return written;
}

int rn_director_list_get(const uint8_t *data, size_t len, struct rn_listed_director *out,
                         uint32_t *count) {
  struct rn_bin_reader r = { .buf = data, .len = len, .str_max = RN_TAG_MAX };
  const uint64_t all = rn_bin_u64(&r);
  const uint32_t taken = all < RN_DIRECTOR_LIST_MAX ? (uint32_t)all : RN_DIRECTOR_LIST_MAX;
  for (uint32_t i = 0; i < taken; i++) {
    rn_bin_addr(&r, &out[i].addr);
    out[i].zone = rn_bin_str(&r);
    out[i].draining = rn_bin_bool(&r);
  }
  if (r.err != RN_OK)
    return RN_ERR_PROTO;
  *count = taken;
  return RN_OK;
}
