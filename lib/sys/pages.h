/* lib/sys/pages.h: returns unused memory to the kernel. */
#pragma once
#include <stddef.h>
#include <stdint.h>
#include <sys/mman.h>
#include <unistd.h>

/* Frees the whole pages within these bytes, which then read as zeros. Allocators count in pages of
 * 4 KiB. A kernel with larger pages would round the length up, and so clear memory that is in use.
 */
static inline void rn_sys_give_back(void *mem, size_t bytes) {
  const size_t page = (size_t)getpagesize(), skip = -(uintptr_t)mem % page;
  if (bytes >= skip + page)
    (void)madvise((uint8_t *)mem + skip, (bytes - skip) / page * page, MADV_DONTNEED);
}
