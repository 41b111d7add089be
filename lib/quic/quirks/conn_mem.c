/* lib/quic/quirks/conn_mem.c: ngtcp2's memory, by connection.
 *
 * Each connection has a list of its blocks. When an assertion of ngtcp2 fails, ngtcp2 may lose
 * track of some: these are given back with the connection.
 *
 * ngtcp2 needs its buffer for a decrypted packet only while it reads that packet. So all
 * connections share one, rn_quic.plain, which is no block. */
#include "quic/overdue.h"
#include "quic/quic_priv.h"

#include <assert.h>
#include <string.h>

struct block {
  struct rn_list node; /* in rn_quic_conn.blocks; ngtcp2's bytes follow, still aligned */
};
static_assert(sizeof(struct block) == 16, "what follows stays aligned");

static void *mem_adopt(struct rn_quic_conn *c, struct block *b) {
  if (b == NULL)
    return NULL;
  rn_list_push_back(&c->blocks, &b->node);
  return b + 1;
}

static struct block *give_up(void *ptr) {
  struct block *b = (struct block *)ptr - 1;
  rn_list_remove(&b->node);
  return b;
}

/* Whether c may take size more bytes. An estimate: the heap rounds up, so the true size is known
 * only afterwards. Connections that we dialled have no limit: they serve many clients. */
static bool may_have(struct rn_quic_conn *c, size_t size) {
  if (size <= c->granted) {
    c->granted -= (uint32_t)size;
    return true;
  }
  return !c->server || rn_share_may(c->q->heap_share, c->slot, size) || room_spares_proxy(c);
}

/* Counts the bytes by which the heap has grown or shrunk since it had `before` in use. */
static void count_since(struct rn_quic_conn *c, size_t before) {
  rn_share_add(c->q->heap_share, c->slot, rn_heap_in_use(c->q->heap) - before);
}

static size_t bytes_of(const struct rn_quic_conn *c, const struct block *b) {
  return rn_heap_room(c->q->heap, b) - sizeof(*b);
}

/* All bytes are zero, so that pack.c finds no remains of other connections in them. */
static void *take(struct rn_quic_conn *c, size_t whole) {
  const size_t before = rn_heap_in_use(c->q->heap);
  struct block *b = rn_heap_alloc(c->q->heap, whole);
  count_since(c, before);
  if (b != NULL)
    memset(b + 1, 0, bytes_of(c, b));
  return mem_adopt(c, b);
}

void *conn_mem_spare(struct rn_quic_conn *c, size_t size) {
  return take(c, sizeof(struct block) + size);
}

void *conn_mem_bare(struct rn_quic_conn *c, size_t bytes) {
  const size_t before = rn_heap_in_use(c->q->heap);
  void *mem = rn_heap_alloc(c->q->heap, bytes);
  count_since(c, before);
  return mem;
}

void conn_mem_free_bare(struct rn_quic_conn *c, void *mem) {
  const size_t before = rn_heap_in_use(c->q->heap);
  rn_heap_free(c->q->heap, mem);
  count_since(c, before);
}

static void *mem_malloc(size_t size, void *conn) {
  struct rn_quic_conn *c = conn;
  const size_t whole = sizeof(struct block) + size;
  if (!may_have(c, whole))
    return NULL;
  void *p = take(c, whole);
  if (p == NULL)
    rn_share_empty(c->q->heap_share, c->slot, whole);
  return p;
}

static void mem_free(void *ptr, void *conn) {
  struct rn_quic_conn *c = conn;
  if (ptr != NULL && ptr != c->q->plain)
    conn_mem_free_bare(c, give_up(ptr));
}

static void *mem_calloc(size_t n, size_t size, void *conn) {
  size_t bytes;
  if (__builtin_mul_overflow(n, size, &bytes) || bytes > SIZE_MAX - sizeof(struct block))
    return NULL;
  return mem_malloc(bytes, conn);
}

/* If there is no memory for the new block, the old one stays valid and in the list. */
static void *mem_realloc(void *ptr, size_t size, void *conn) {
  struct rn_quic_conn *c = conn;
  struct rn_heap *h = c->q->heap;
  if (ptr == NULL || ptr == c->q->plain)
    return mem_malloc(size, conn);
  const size_t before = rn_heap_in_use(h), whole = sizeof(struct block) + size;
  if (!may_have(c, whole))
    return NULL;
  struct block *old = give_up(ptr);
  const size_t had = bytes_of(c, old);
  struct block *b = rn_heap_realloc(h, old, whole);
  count_since(c, before);
  if (b == NULL) {
    (void)mem_adopt(c, old);
    return NULL;
  }
  if (bytes_of(c, b) > had)
    memset((uint8_t *)(b + 1) + had, 0, bytes_of(c, b) - had);
  return mem_adopt(c, b);
}

void conn_mem_init(struct rn_quic_conn *c) {
  rn_list_init(&c->blocks);
  c->mem = (ngtcp2_mem){ .user_data = c,
                         .malloc = mem_malloc,
                         .free = mem_free,
                         .calloc = mem_calloc,
                         .realloc = mem_realloc };
}

void conn_mem_release(struct rn_quic_conn *c) {
  while (!rn_list_empty(&c->blocks))
    conn_mem_free_bare(c, give_up((struct block *)(void *)c->blocks.next + 1));
}

size_t conn_mem_list(const struct rn_quic_conn *c, struct conn_block *out, size_t most) {
  size_t n = 0;
  for (const struct rn_list *l = c->blocks.next; l != &c->blocks; l = l->next, n++) {
    struct block *b = RN_LIST_ENTRY(l, struct block, node);
    if (n < most)
      out[n] = (struct conn_block){ b + 1, bytes_of(c, b) };
  }
  return n;
}
