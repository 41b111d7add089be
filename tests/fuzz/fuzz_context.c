/* tests/fuzz/fuzz_context.c: a block from anyone, read as a context and as a status.
 *
 * Checked: all members of an accepted block lie in it. Each prefix asks for more bytes, but never
 * for more than the block has. A block that is written again fits the room that was asked for, is
 * no longer than before, and reads the same. A caller that was dropped does not come back. */
#include "fuzz.h"

#include "util/err.h"
#include "wire/context.h"

static bool same(const void *a, size_t a_bytes, const void *b, size_t b_bytes) {
  return a_bytes == b_bytes && (a_bytes == 0 || memcmp(a, b, a_bytes) == 0);
}

static void check_member(const uint8_t *block, size_t bytes, const void *member, size_t len) {
  CHECK(member == NULL ? len == 0 : fuzz_inside(block, bytes, member, len));
}

/* Also makes the public list of a's entries, in memory of exactly its size. */
static void check_same_metadata(struct rn_fields a, struct rn_fields b) {
  size_t count = 0;
  void *mem = malloc(rn_metadata_list_bytes(a, &count));
  const struct rpcnet_metadata *list = rn_metadata_list(a, count, mem);
  struct rn_metadata m;
  for (size_t i = 0; i < count; i++) {
    CHECK(rn_metadata_next(&b, &m));
    CHECK(same(list[i].key, strlen(list[i].key), m.key, m.key_bytes));
    CHECK(strspn(list[i].key, "abcdefghijklmnopqrstuvwxyz0123456789-_.") == m.key_bytes);
    CHECK(same(list[i].value, list[i].len, m.value, m.value_bytes));
  }
  CHECK(!rn_metadata_next(&b, &m));
  free(mem);
}

static void check_cuts(const uint8_t *buf, size_t bytes) {
  for (size_t cut = 0; cut < bytes; cut = fuzz_next_cut(cut, bytes)) {
    uint8_t *part = fuzz_exact(buf, cut);
    struct rn_context x;
    size_t need = 0;
    CHECK(rn_context_get(part, cut, &x, &need) == RN_ERR_SHORT);
    CHECK(x.has == 0 && need > cut && need <= bytes);
    fuzz_free(part, cut);
  }
}

static void check_context(const uint8_t *buf, size_t bytes, struct rn_context *x) {
  check_member(buf, bytes, x->trace_state, x->trace_state_bytes);
  check_member(buf, bytes, x->hash_key, x->hash_key_bytes);
  check_member(buf, bytes, x->caller_names, x->caller_names_bytes);
  CHECK(x->caller_names_bytes == 0 || x->caller_names[x->caller_names_bytes - 1] == '\0');
  CHECK(((x->has & RN_HAS(TRACE)) != 0) == (rpcnet_trace_is_valid(&x->trace) != 0));
  const size_t room = rn_context_room(x);
  uint8_t *out = malloc(room);
  struct rn_context y;
  size_t len = rn_context_put(x, out, room), used = 0;
  CHECK(len > 0 && len <= bytes && rn_context_get(out, len, &y, &used) == RN_OK && used == len);
  CHECK(y.has == x->has && y.time_left_ns == x->time_left_ns);
  CHECK(rn_addr_eq(&y.caller_addr, &x->caller_addr));
  CHECK(same(&y.trace, sizeof(y.trace), &x->trace, sizeof(x->trace)));
  CHECK(same(y.trace_state, y.trace_state_bytes, x->trace_state, x->trace_state_bytes));
  CHECK(same(y.hash_key, y.hash_key_bytes, x->hash_key, x->hash_key_bytes));
  CHECK(same(y.caller_names, y.caller_names_bytes, x->caller_names, x->caller_names_bytes));
  check_same_metadata(x->fields, y.fields);
  CHECK(rn_context_put(x, out, len - 1) == 0);
  x->has &= ~RN_HAS_CALLER;
  len = rn_context_put(x, out, room);
  CHECK(rn_context_get(out, len, &y, &used) == RN_OK && (y.has & RN_HAS_CALLER) == 0);
  free(out);
}

static void check_status(const uint8_t *buf, size_t bytes, const struct rn_status *x) {
  check_member(buf, bytes, x->text, x->text_bytes);
  check_member(buf, bytes, x->details, x->details_bytes);
  CHECK(x->code < RN_CODE_COUNT);
  CHECK(x->text == NULL || fuzz_utf8_ok((const uint8_t *)x->text, x->text_bytes));
  const size_t room = rn_status_room(x);
  uint8_t *out = malloc(room);
  struct rn_status y;
  size_t len = rn_status_put(x, out, room), used = 0;
  CHECK(len > 0 && len <= bytes && rn_status_get(out, len, &y, &used) == RN_OK && used == len);
  CHECK(y.has == x->has && y.code == x->code);
  CHECK(y.open_calls == x->open_calls && y.latency_ns == x->latency_ns);
  CHECK(same(y.text, y.text_bytes, x->text, x->text_bytes));
  CHECK(same(y.details, y.details_bytes, x->details, x->details_bytes));
  check_same_metadata(x->fields, y.fields);
  free(out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len) {
  uint8_t *buf = fuzz_exact(data, len);
  struct rn_context x;
  struct rn_status st;
  size_t bytes = 0;
  const int err = rn_context_get(buf, len, &x, &bytes);
  if (err == RN_OK) {
    CHECK(bytes <= len && bytes <= RN_BLOCK_BYTES_MAX);
    check_cuts(buf, bytes);
    check_context(buf, bytes, &x);
  } else {
    CHECK(x.has == 0 && (err != RN_ERR_SHORT || (bytes > len && bytes <= RN_BLOCK_BYTES_MAX)));
  }
  if (rn_status_get(buf, len, &st, &bytes) == RN_OK)
    check_status(buf, bytes, &st);
  if (len > 0) /* as the fields of an application */
    (void)rn_metadata_is_valid((struct rn_fields){ buf, len });
  fuzz_free(buf, len);
  return 0;
}
