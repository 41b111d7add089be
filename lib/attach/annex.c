/* lib/attach/annex.c */
#include "attach/annex.h"

#include <string.h>

size_t rn_annex_map_bytes(const struct rn_attach_size *size, size_t file_bytes) {
  const size_t rings = rn_attach_bytes(size), all = rings + rn_annex_bytes(size->lcore_count);
  return file_bytes >= all ? all : rings;
}

struct rn_annex *rn_annex_of(void *map, const struct rn_attach_size *size, size_t map_bytes) {
  const size_t rings = rn_attach_bytes(size);
  return map_bytes > rings ? (void *)((uint8_t *)map + rings) : NULL;
}

void rn_annex_count_calls(struct rn_annex *x, uint32_t lcores) {
  for (uint32_t i = 0; i < lcores; i++)
    atomic_fetch_or(rn_annex_taken(x, i), 1);
}

uint64_t rn_annex_seal(struct rn_annex *x, uint32_t lcore_idx, uint64_t given) {
  const uint64_t count =
      atomic_fetch_or(rn_annex_taken(x, lcore_idx), RN_ANNEX_SEALED) & ~RN_ANNEX_SEALED;
  return count != 0 && count <= given ? given - (count - 1) : 0;
}

bool rn_annex_add(struct rn_annex *x, const char *name, const char *description, size_t len) {
  const uint32_t count = x->entry_count, at = x->text_bytes;
  const size_t name_bytes = strlen(name);
  if (count >= RN_ANNEX_ENTRIES || at + name_bytes + len > RN_ANNEX_TEXT_BYTES)
    return false;
  memcpy(mempcpy(x->text + at, name, name_bytes), description, len);
  x->entries[count] = (struct rn_annex_entry){ at, (uint32_t)name_bytes, (uint32_t)len };
  x->text_bytes = (uint32_t)(at + name_bytes + len);
  x->entry_count = count + 1;
  return true;
}

const char *rn_annex_find(const struct rn_annex *x, const void *name, size_t name_bytes,
                          size_t *len) {
  const uint32_t count = x->entry_count; /* pairs with the store in rn_annex_add */
  for (uint32_t i = count <= RN_ANNEX_ENTRIES ? count : 0; i-- > 0;) {
    const volatile struct rn_annex_entry *e = &x->entries[i];
    const size_t at = e->at, bytes = e->description_bytes;
    if (e->name_bytes != name_bytes || at + name_bytes + bytes > RN_ANNEX_TEXT_BYTES ||
        memcmp(x->text + at, name, name_bytes) != 0)
      continue;
    *len = bytes;
    return x->text + at + name_bytes;
  }
  return NULL;
}
