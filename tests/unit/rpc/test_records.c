/* Which calls are recorded, what their records hold, and which trace context goes on. */
#include "rn_cases.h"

#include <stdlib.h>
#include <string.h>

#include "config/config.h"
#include "rpc/records.h"

#define CONNS 4u

static struct {
  void *mem;
  struct rn_records *r;
  struct rn_config_tracing cfg;
  uint64_t now_ns;
  bool full;
  uint32_t count;
  uint8_t bytes[RN_RECORD_BYTES_MAX];
  struct rn_record_view last;
} w;

static const struct rn_addr peer = { .family = 4, .ip = { 192, 0, 2, 1 }, .port = 1 };
static const struct rn_rpc_ending ok = { .code = RPCNET_CODE_OK };

static uint64_t now_ns(void *ctx) {
  (void)ctx;
  return w.now_ns;
}

static bool put(void *ctx, const void *record, size_t len, bool is_span) {
  (void)ctx;
  memcpy(w.bytes, record, len);
  assert_true(rn_record_get(w.bytes, len, &w.last) && w.last.bytes == len);
  assert_int_equal(is_span, (w.last.head.flags & RN_RECORD_SPAN) != 0);
  w.count += !w.full;
  return !w.full;
}

static bool knows(void *ctx, const char *method, size_t len) {
  (void)ctx;
  return len == 3 && memcmp(method, "get", len) == 0;
}

static int begin_world(void **state) {
  const struct rn_records_params p = { .conns = CONNS,
                                       .seed = "a seed of thirty-one characters",
                                       .now_ns = now_ns,
                                       .put = put,
                                       .knows = knows };
  (void)state;
  memset(&w, 0, sizeof(w));
  w.now_ns = UINT64_C(5000000000);
  w.cfg.spans_per_second = 100000;
  w.mem = calloc(1, rn_records_footprint(CONNS) + 64);
  w.r = rn_records_init((uint8_t *)w.mem + 64 - (uintptr_t)w.mem % 64, &p, &w.cfg);
  return 0;
}

static int end_world(void **state) {
  (void)state;
  free(w.mem);
  return 0;
}

static void use_collector(uint32_t one_in) {
  strcpy(w.cfg.endpoint, "http://127.0.0.1:4318");
  w.cfg.sample_one_in = one_in;
  rn_records_configure(w.r, &w.cfg);
}

/* flags < 0: without a trace. */
static struct rn_rpc_arrival arrival(int flags) {
  struct rn_rpc_arrival a = { .method = "get", .method_bytes = 3, .context.caller_addr = peer };
  if (flags >= 0) {
    a.context.has = RN_HAS(TRACE);
    a.context.trace = (struct rpcnet_trace){ { 7 }, { 9 }, (uint8_t)flags };
  }
  return a;
}

static uint32_t begin(struct rn_rpc_arrival *a, uint32_t conn_idx) {
  return rn_records_wants(w.r, &a->context) ? rn_records_begin(w.r, a, conn_idx, &peer) : 0;
}

/* Makes a whole call. Returns the context that its handler saw. */
static struct rn_context call(struct rn_rpc_arrival a, uint64_t took_ns, struct rn_rpc_ending e) {
  const uint32_t record = begin(&a, 0);
  w.now_ns += took_ns;
  if (record != 0)
    rn_records_end(w.r, record, &e);
  return a.context;
}

TEST_WITH(the_log_gets_what_its_filter_asks_for, begin_world, end_world) {
  const struct rn_rpc_ending missing = { .code = RPCNET_CODE_NOT_FOUND };
  (void)state;
  call(arrival(1), 5, missing);
  assert_true(w.count == 0 && !rn_records_are_busy(w.r));
  rn_records_listen(w.r, (struct rn_record_filter){ .slow_ns = 1000, .errors = true });
  call(arrival(-1), 999, ok);
  assert_int_equal(w.count, 0);
  call(arrival(-1), 1000, ok);
  assert_true(w.count == 1 && w.last.head.took_ns == 1000 && w.last.head.flags == RN_RECORD_LOGGED);
  const struct rn_context seen = call(arrival(1), 0, missing);
  assert_true(w.count == 2 && w.last.head.code == RPCNET_CODE_NOT_FOUND);
  assert_true(seen.trace.span_id[0] == 9 && w.last.head.trace_id[0] == 7);
  w.full = true;
  call(arrival(-1), 0, missing);
  assert_true(w.r->stats.logged == 2 && w.r->stats.lost == 1 && w.r->stats.spans == 0);
}

static bool is_unknown(const char *method, bool forwarded, struct rn_rpc_ending e) {
  struct rn_rpc_arrival a = arrival(1);
  a.method = method;
  a.forwarded = forwarded;
  call(a, 1, e);
  return (w.last.head.flags & RN_RECORD_UNKNOWN_METHOD) != 0;
}

TEST_WITH(a_span_says_whether_its_method_may_be_made_up, begin_world, end_world) {
  const struct rn_rpc_ending denied = { .code = RPCNET_CODE_PERMISSION_DENIED, .not_run = true };
  const struct rn_rpc_ending missing = { .code = RPCNET_CODE_UNIMPLEMENTED };
  const struct rn_rpc_ending late = { .code = RPCNET_CODE_DEADLINE_EXCEEDED };
  (void)state;
  use_collector(0);
  assert_true(is_unknown("xyz", false, denied) && !is_unknown("get", false, denied));
  assert_true(is_unknown("xyz", true, late) && !is_unknown("get", true, late));
  assert_true(is_unknown("get", true, missing) && !is_unknown("get", false, missing));
  assert_false(is_unknown("xyz", true, (struct rn_rpc_ending){ .shows_method = true }));
}

TEST_WITH(a_span_comes_between_the_caller_and_the_handler, begin_world, end_world) {
  const struct rpcnet_trace sent = arrival(1).context.trace;
  (void)state;
  use_collector(0);
  struct rn_context seen = call(arrival(1), 1, ok);
  assert_true(w.count == 1 && w.last.head.flags == RN_RECORD_SPAN);
  assert_memory_equal(w.last.head.parent_id, sent.span_id, 8);
  assert_memory_equal(w.last.head.span_id, seen.trace.span_id, 8);
  assert_memory_not_equal(seen.trace.span_id, sent.span_id, 8);
  assert_memory_equal(seen.trace.trace_id, sent.trace_id, 16);
  seen = call(arrival(0), 1, ok);
  assert_memory_equal(seen.trace.span_id, sent.span_id, 8);
  assert_int_equal(call(arrival(-1), 1, ok).has, 0);
  assert_int_equal(w.count, 1);
}

TEST_WITH(one_call_in_n_begins_a_trace, begin_world, end_world) {
  for (int listening = 0; listening < 2; listening++) {
    uint32_t roots = 0;
    use_collector(4);
    rn_records_listen(w.r, (struct rn_record_filter){ UINT64_MAX, listening });
    for (int i = 0; i < 8000; i++) {
      const struct rn_context seen = call(arrival(-1), 1000000, ok);
      roots += seen.has != 0 && rpcnet_trace_is_valid(&seen.trace) && seen.trace.flags == 1;
    }
    assert_in_range(roots, 1900, 2100);
    assert_false(rn_record_has_id(w.last.head.parent_id, 8));
  }
}

TEST_WITH(one_connection_leaves_spans_and_records_to_others, begin_world, end_world) {
  uint32_t got[3] = { 0 };
  (void)state;
  w.cfg.spans_per_second = 100;
  use_collector(0);
  for (uint32_t i = 0; i < 600; i++) {
    struct rn_rpc_arrival a = arrival(1);
    const bool recorded = begin(&a, i / 200) != 0;
    got[i / 200] += recorded;
    assert_int_equal(memcmp(a.context.trace.span_id, (uint8_t[8]){ 9 }, 8) != 0, recorded);
  }
  assert_true(got[0] == 50 && got[1] == 50 && got[2] == 0 && w.r->stats.spans_skipped == 500);
  rn_records_listen(w.r, (struct rn_record_filter){ 0 });
  struct rn_rpc_arrival a = arrival(-1);
  while (begin(&a, 0) != 0)
    continue;
  assert_true(w.r->stats.lost == 1 && begin(&a, 3) != 0);
}

TEST_WITH(only_named_metadata_is_recorded_and_long_texts_are_cut, begin_world, end_world) {
  static uint8_t fields[4096];
  char text[400];
  struct rn_rpc_arrival a = arrival(-1);
  struct rn_record_str key, value;
  size_t len = 0;
  (void)state;
  memset(text, 'x', sizeof(text));
  assert_int_equal(rn_metadata_add(fields, sizeof(fields), &len, "token", "secret", 6), 0);
  for (w.cfg.metadata_count = 0; w.cfg.metadata_count < 8; w.cfg.metadata_count++) {
    char *name = memset(w.cfg.metadata[w.cfg.metadata_count], 'a' + (int)w.cfg.metadata_count, 63);
    assert_int_equal(rn_metadata_add(fields, sizeof(fields), &len, name, text, sizeof(text)), 0);
  }
  a.context.has = RN_HAS(METADATA) | RN_HAS(CALLER_NAMES);
  a.context.fields = (struct rn_fields){ fields, len };
  a.context.caller_names = "sha256:00\0dns:web";
  a.context.caller_names_bytes = 18;
  a.method = text;
  a.method_bytes = sizeof(text);
  rn_records_listen(w.r, (struct rn_record_filter){ 0 });
  call(a, 1, (struct rn_rpc_ending){ .code = 2, .text = text, .text_bytes = sizeof(text) });
  assert_null(memmem(w.bytes, w.last.bytes, "secret", 6));
  assert_true(w.last.texts[RN_RECORD_METHOD].len == 255 &&
              w.last.texts[RN_RECORD_ERROR].len == 255);
  assert_memory_equal(w.last.texts[RN_RECORD_NAME].p, "dns:web", w.last.texts[RN_RECORD_NAME].len);
  for (int name = 'a'; name < 'a' + 8; name++) {
    assert_true(rn_record_next_entry(&w.last.texts[RN_RECORD_METADATA], &key, &value));
    assert_true(key.p[0] == name && key.len == 63 && value.len == 63);
  }
}
