/* dataplane/memory.c: the pages of an lcore's memory.
 *
 * Huge pages save a busy lcore TLB misses. But an lcore starts by writing a few bytes at the head of
 * each of its pools, and each of these would take a huge page. So an lcore starts with small pages,
 * and asks for huge ones when it first gets many calls. */
#include "dataplane/lcore.h"

#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define BUSY_CALLS 256u  /* between two calls of rn_lcore_memory_tidy */
#define LOOK_PAGES 4096u /* for each call of mincore */

void *rn_lcore_memory(size_t bytes) {
  void *p =
      mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  if (p == MAP_FAILED)
    return NULL;
  (void)madvise(p, bytes, MADV_NOHUGEPAGE);
  return p;
}

static void each_block(struct rn_lcore *lc, void (*treat)(void *mem, size_t bytes)) {
  const struct rn_modules *m = &lc->modules;
  if (!lc->small_pages)
    treat(lc->quic, lc->quic_bytes);
  treat(lc->rpc, lc->rpc_bytes);
  treat(lc->link, lc->link_bytes);
  for (size_t i = 0; m->list[i] != NULL; i++) {
    void *self = m->self[i] != NULL ? m->self[i] : m->unmade[i];
    if (self != NULL)
      treat(self, m->list[i]->footprint(&lc->view->topo));
  }
}

static void drop_zero_pages(void *mem, size_t bytes) {
  const size_t page = (size_t)getpagesize(), count = bytes / page;
  unsigned char resident[LOOK_PAGES];
  size_t zeros = 0; /* pages in a row, before page i */
  for (size_t i = 0; i <= count; i++) {
    uint8_t *at = (uint8_t *)mem + i * page;
    const size_t left = count - i < LOOK_PAGES ? count - i : LOOK_PAGES;
    if (i % LOOK_PAGES == 0 && mincore(at, left * page, resident) != 0)
      return;
    if (left > 0 && (resident[i % LOOK_PAGES] & 1) != 0 && at[0] == 0 &&
        memcmp(at, at + 1, page - 1) == 0) {
      zeros++;
    } else if (zeros > 0) {
      (void)madvise(at - zeros * page, zeros * page, MADV_DONTNEED);
      zeros = 0;
    }
  }
}

void rn_lcore_memory_trim(struct rn_lcore *lc) {
  each_block(lc, drop_zero_pages);
  drop_zero_pages(lc->topo, sizeof(*lc->topo));
}

/* The kernel replaces the small pages that are in use later, on a thread of its own. */
static void use_huge_pages(void *mem, size_t bytes) { (void)madvise(mem, bytes, MADV_HUGEPAGE); }

/* The heap counts in pages of 4 KiB. A kernel with larger pages would round the length up, and so
 * clear memory that is in use. */
static void give_back(void *mem, size_t bytes) {
  const size_t page = (size_t)getpagesize(), skip = -(uintptr_t)mem % page;
  if (bytes >= skip + page)
    (void)madvise((uint8_t *)mem + skip, (bytes - skip) / page * page, MADV_DONTNEED);
}

void rn_lcore_memory_tidy(struct rn_lcore *lc) {
  const uint64_t calls = lc->stats.rpc.requests;
  if (!lc->was_busy && calls - lc->tidied_calls >= BUSY_CALLS) {
    each_block(lc, use_huge_pages);
    lc->was_busy = true;
  }
  lc->tidied_calls = calls;
  if (rn_quic_give_back(lc->quic, give_back) == 0 || lc->small_pages)
    return;
  /* Otherwise the kernel would fill the holes again, to make huge pages. */
  (void)madvise(lc->quic, lc->quic_bytes, MADV_NOHUGEPAGE);
  lc->small_pages = true;
}
