/* lib/quic/fast/prefetch.c: prefetches the streams of a packet of answers, and their callers'. */
#include "quic/fast/prefetch.h"

#include "quic/quirks/brief.h"
#include "util/layout.h"

void prefetch_answers(const struct rn_quic_conn *c, const struct frame *frames, size_t count) {
  struct rn_quic_stream *streams[RN_QUIC_PREFETCH_MAX];
  size_t found = 0, kept = 0;
  for (size_t i = 0; i < count && found < RN_QUIC_PREFETCH_MAX; i++) {
    struct rn_quic_stream *s = *brief_cell(c, frames[i].id); /* mostly the frame's stream */
    if (s == NULL)
      continue;
    rn_preload(s, sizeof(*s));
    streams[found++] = s;
  }
  for (size_t i = 0; i < found; i++) {
    if (kept == 0 ? streams[i]->ev->prefetch != NULL : streams[i]->ev == streams[0]->ev)
      streams[kept++] = streams[i];
  }
  if (kept > 0)
    streams[0]->ev->prefetch(streams, kept);
}

void rn_quic_streams_prefetch(struct rn_quic_stream *const *streams, size_t count) {
  for (size_t i = 0; i < count; i++)
    rn_preload(streams[i], sizeof(*streams[i]));
  for (size_t i = 0; i < count; i++)
    prefetch_conn(streams[i]->conn);
  for (size_t i = 0; i < count; i++) {
    const struct rn_quic_conn *c = streams[i]->conn;
    if (c->fast != NULL)
      prefetch_bytes(c->fast, sizeof(struct fast));
  }
}
