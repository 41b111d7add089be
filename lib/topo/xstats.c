/* lib/topo/xstats.c */
#include "topo/xstats.h"

#include <stdatomic.h>
#include <string.h>

static uint32_t slots_used(const struct rn_xstats_page *page) {
  /* Pairs with the release in rn_xstats_put. */
  const uint32_t count = atomic_load_explicit(&page->count, memory_order_acquire);
  return count < RN_XSTATS_MAX ? count : RN_XSTATS_MAX;
}

static void copy_name(char *to, const char *from, size_t bytes) {
  const size_t len = strnlen(from, bytes - 1);
  memcpy(to, from, len);
  to[len] = '\0';
  for (; *to != '\0'; to++) {
    if (*to < ' ' || *to > '~' || *to == '"' || *to == '\\')
      *to = '_';
  }
}

void rn_xstats_open(struct rn_xstats_page *page, const char *card, const char *interface,
                    uint64_t now_ns) {
  copy_name(page->card, card, sizeof(page->card));
  copy_name(page->interface, interface, sizeof(page->interface));
  atomic_store_explicit(&page->read_ns, now_ns, memory_order_release);
}

/* Returns count for a new name. Drivers keep their order, so the first try nearly always hits. */
static uint32_t slot_of(const struct rn_xstats_round *r, const char *name, uint32_t count) {
  for (uint32_t i = 0; i < count; i++) {
    const uint32_t idx = (r->next_idx + i) % count;
    if (strncmp(r->page->names[idx], name, RN_XSTATS_NAME_BYTES) == 0)
      return idx;
  }
  return count;
}

void rn_xstats_put(struct rn_xstats_round *r, const char *name, uint64_t value) {
  char clean[RN_XSTATS_NAME_BYTES] = "";
  copy_name(clean, name, sizeof(clean));
  const uint32_t count = slots_used(r->page), idx = slot_of(r, clean, count);
  r->omitted += idx == RN_XSTATS_MAX;
  if (idx == RN_XSTATS_MAX || r->written[idx])
    return;
  r->written[idx] = true;
  r->next_idx = idx + 1;
  atomic_store_explicit(&r->page->values[idx], value, memory_order_relaxed);
  if (idx == count) {
    memcpy(r->page->names[idx], clean, sizeof(clean));
    atomic_store_explicit(&r->page->count, count + 1, memory_order_release);
  }
}

void rn_xstats_end(const struct rn_xstats_round *r, uint64_t now_ns) {
  atomic_store_explicit(&r->page->omitted, r->omitted, memory_order_relaxed);
  atomic_store_explicit(&r->page->read_ns, now_ns, memory_order_release);
}

bool rn_xstats_card(const struct rn_xstats_page *page, uint64_t now_ns,
                    struct rn_xstats_card *out) {
  /* Pairs with the releases in rn_xstats_open and rn_xstats_end. */
  const uint64_t read_ns =
      page != NULL ? atomic_load_explicit(&page->read_ns, memory_order_acquire) : 0;
  if (read_ns == 0)
    return false;
  out->page = page;
  out->age_ns = now_ns > read_ns ? now_ns - read_ns : 0;
  out->count = slots_used(page);
  out->omitted = atomic_load_explicit(&page->omitted, memory_order_relaxed);
  copy_name(out->name, page->card, sizeof(out->name));
  copy_name(out->interface, page->interface, sizeof(out->interface));
  return true;
}

uint64_t rn_xstats_get(const struct rn_xstats_card *card, uint32_t idx,
                       char name[RN_XSTATS_NAME_BYTES]) {
  copy_name(name, card->page->names[idx], RN_XSTATS_NAME_BYTES);
  return atomic_load_explicit(&card->page->values[idx], memory_order_relaxed);
}
