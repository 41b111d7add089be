/* The blocks of rpcnet/1. The vectors and the codes of texts are read from
 * docs/reference/protocol.md. */
#include "rn_cases.h"

#include "util/err.h"
#include "wire/context.h"
#include "wire/rpc.h"

#define BYTES(...) (const uint8_t[]){ __VA_ARGS__ }, sizeof((const uint8_t[]){ __VA_ARGS__ })

static const char traceparent[] = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";

static int context_of(const uint8_t *buf, size_t len, struct rn_context *x) {
  size_t bytes = 0;
  const int err = rn_context_get(buf, len, x, &bytes);
  assert_true(err != RN_OK || bytes == len);
  return err;
}

TEST(a_length_above_the_limit_is_refused_with_its_first_bytes) {
  size_t bytes = 0;
  assert_int_equal(rn_block_bytes(BYTES(0x60, 0x00), &bytes), RN_OK);
  assert_int_equal(bytes, RN_BLOCK_BYTES_MAX);
  assert_int_equal(rn_block_bytes(BYTES(0x60), &bytes), RN_ERR_SHORT);
  assert_int_equal(rn_block_bytes(BYTES(0x60, 0x01), &bytes), RN_ERR_TOOBIG);
  for (uint32_t first = 0x61; first <= 0xff; first++)
    assert_int_equal(rn_block_bytes(BYTES((uint8_t)first), &bytes), RN_ERR_TOOBIG);
}

TEST(a_director_passes_on_odd_types_only) {
  struct rn_context x;
  uint8_t out[64];
  assert_int_equal(context_of(BYTES(11, 0x20, 1, 'e', 0x41, 0x01, 1, 'o', 5, 2, 1, 'k'), &x),
                   RN_OK);
  assert_int_equal(x.has, RN_HAS_OTHERS | RN_HAS(METADATA));
  assert_int_equal(rn_context_put(&x, out, sizeof(out)), 9);
  assert_memory_equal(out, "\x08\x41\x01\x01o\x05\x02\x01k", 9);
}

TEST(a_caller_that_was_dropped_is_not_written_again) {
  struct rn_context x;
  uint8_t out[64];
  assert_int_equal(context_of(BYTES(16, 4, 6, 1, 2, 3, 4, 0, 0, 6, 2, 'x', 0, 5, 2, 1, 'k'), &x),
                   RN_OK);
  x.has &= ~RN_HAS_CALLER;
  assert_int_equal(rn_context_put(&x, out, sizeof(out)), 5);
}

TEST(a_trace_that_is_not_valid_is_left_out_with_its_state) {
  struct rn_context x;
  const uint8_t zeros[] = { 30, 3, 1, 'a', 1, 25, [30] = 1 };
  assert_int_equal(context_of(zeros, sizeof(zeros), &x), RN_OK);
  assert_int_equal(x.has, 0);
  const uint8_t newline[] = { 30, 3, 1, '\n', 1, 25, 1, [29] = 1, 1 };
  assert_int_equal(context_of(newline, sizeof(newline), &x), RN_OK);
  assert_int_equal(x.has, RN_HAS(TRACE));
}

TEST(the_longest_context_of_the_libraries_fits_behind_a_director) {
  static uint8_t fields[RPCNET_METADATA_BYTES], out[RN_BLOCK_BYTES_MAX], filler[8192];
  size_t len = 0;
  assert_int_equal(rn_metadata_add(fields, sizeof(fields), &len, "k", filler, sizeof(fields) - 5),
                   RN_OK);
  assert_int_equal(rn_metadata_add(fields, sizeof(fields), &len, "k", "", 0), RN_ERR_TOOBIG);
  struct rn_context x = { .has = UINT32_MAX,
                          .time_left_ns = UINT64_MAX,
                          .caller_addr.family = 6,
                          .trace_state = (const char *)filler,
                          .trace_state_bytes = RPCNET_TRACE_STATE_BYTES,
                          .hash_key = filler,
                          .hash_key_bytes = RN_HASH_KEY_MAX,
                          .caller_names = (const char *)filler,
                          .caller_names_bytes = 328,
                          .fields = { fields, len } };
  const size_t bytes = rn_context_put(&x, out, rn_context_room(&x));
  assert_in_range(bytes, 8000, RN_BLOCK_BYTES_MAX);
  assert_int_equal(rn_context_put(&x, out, bytes), bytes);
  assert_int_equal(rn_context_put(&x, out, bytes - 1), 0);
  x.hash_key_bytes += 200;
  assert_int_equal(rn_context_put(&x, out, sizeof(out)), 0);
}

TEST(keys_are_checked_and_entries_keep_their_order) {
  uint8_t fields[64];
  _Alignas(16) uint8_t mem[256];
  size_t len = 0, count = 0;
  const char *const bad[] = { "", "Key", "a b", "line\n", "abcd\xc3\xa4", NULL };
  for (size_t i = 0; i < 6; i++)
    assert_int_equal(rn_metadata_add(fields, sizeof(fields), &len, bad[i], "", 0), RN_ERR_INVAL);
  assert_int_equal(rn_metadata_add(fields, sizeof(fields), &len, "az09-_.", "a\0b", 3), RN_OK);
  assert_int_equal(rn_metadata_add(fields, sizeof(fields), &len, "k", NULL, 0), RN_OK);
  const struct rn_fields all = { fields, len };
  assert_true(rn_metadata_list_bytes(all, &count) <= sizeof(mem));
  const struct rpcnet_metadata *list = rn_metadata_list(all, count, mem);
  assert_int_equal(count, 2);
  assert_string_equal(list[0].key, "az09-_.");
  assert_memory_equal(list[0].value, "a\0b", 4);
  assert_string_equal(list[1].value, "");
}

TEST(every_byte_of_a_key_is_checked_whatever_follows_it) {
  for (uint32_t n = 0; n < 256 * 18 * 2; n++) {
    const uint8_t c = (uint8_t)n, key_bytes = (uint8_t)(1 + n / 256 % 18);
    const uint8_t len = (uint8_t)(1 + key_bytes + (n < 256 * 18 ? 0 : 20));
    uint8_t block[64] = { (uint8_t)(2 + len), RN_FIELD_METADATA, len, key_bytes };
    struct rn_context x;
    memset(block + 4, 'k', key_bytes);
    block[3 + key_bytes] = c;
    const bool fine = c != 0 && strchr("abcdefghijklmnopqrstuvwxyz0123456789-_.", c) != NULL;
    assert_int_equal(context_of(block, 3u + len, &x), fine ? RN_OK : RN_ERR_PROTO);
  }
}

TEST(traceparents_are_read_as_w3c_says) {
  struct rpcnet_trace t;
  char text[RPCNET_TRACE_TEXT_BYTES];
  assert_true(rpcnet_trace_parse(traceparent, &t));
  assert_string_equal(rpcnet_trace_format(&t, text), traceparent);
  assert_true(rpcnet_trace_parse("cc-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01-x", &t));
  assert_true(
      rpcnet_trace_parse(" \t00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-03\t ", &t));
  const char *const bad[] = { "",
                              "00-4bf9",
                              "ff-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01",
                              "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01-x",
                              "00-4BF92F3577B34DA6A3CE929D0E0E4736-00f067aa0ba902b7-01",
                              "00-00000000000000000000000000000000-00f067aa0ba902b7-01",
                              "00-4bf92f3577b34da6a3ce929d0e0e4736-0000000000000000-01" };
  for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
    assert_false(rpcnet_trace_parse(bad[i], &t));
}

/* ---- the page ---- */

static char said[512];

__attribute__((format(printf, 1, 2))) static void say(const char *format, ...) {
  size_t len = strlen(said);
  va_list args;
  if (len > 0)
    len += (size_t)snprintf(said + len, sizeof(said) - len, ", ");
  va_start(args, format);
  vsnprintf(said + len, sizeof(said) - len, format, args);
  va_end(args);
}

static void say_metadata(struct rn_fields fields) {
  for (struct rn_metadata m; rn_metadata_next(&fields, &m);)
    say("metadata %.*s=%.*s", (int)m.key_bytes, m.key, (int)m.value_bytes, (const char *)m.value);
}

static void say_context(const struct rn_context *x) {
  char text[RN_ADDR_TEXT_BYTES + RPCNET_TRACE_TEXT_BYTES];
  if (x->has == 0)
    say("empty");
  if (x->has & RN_HAS(TRACE))
    say("trace %s", rpcnet_trace_format(&x->trace, text));
  if (x->has & RN_HAS(TIME_LEFT))
    say("time %d", (int)(x->time_left_ns / 1000));
  if (x->has & RN_HAS(TRACE_STATE))
    say("state %.*s", x->trace_state_bytes, x->trace_state);
  if (x->has & RN_HAS_CALLER)
    say("address %s, name %s", rn_addr_text(&x->caller_addr, text), x->caller_names);
  if (x->has & RN_HAS(HASH_KEY))
    say("key %.*s", x->hash_key_bytes, (const char *)x->hash_key);
  if (x->has & RN_HAS(WANTS_LOAD))
    say("wants load");
  if (x->has & RN_HAS_OTHERS)
    say("unknown fields to pass on");
  say_metadata(x->fields);
}

static void say_status(const struct rn_status *x) {
  if (x->has & RN_HAS(CODE))
    say("%s", rpcnet_code_name(x->code));
  if (x->has & RN_HAS(TEXT))
    say("text %.*s", x->text_bytes, x->text);
  if (x->has & RN_HAS(DETAILS))
    say("details %.*s", x->details_bytes, (const char *)x->details);
  if (x->has & RN_HAS(NOT_RUN))
    say("not run");
  if (x->has & RN_HAS_LOAD)
    say("open calls %u, latency %d", x->open_calls, (int)(x->latency_ns / 1000));
}

/* Returns whether the block is written again exactly as it was. */
static bool check_vector(const char *line, bool is_context) {
  uint8_t block[128], again[128];
  size_t len = 0, bytes = 0;
  const char *meaning = strstr(line, " = ");
  for (const char *at = strchr(line, ' '); at < meaning; at++) {
    if (*at != ' ' && *at != '|')
      block[len++] = (uint8_t)strtoul(at++, NULL, 16);
  }
  struct rn_context x;
  struct rn_status st;
  const int err =
      is_context ? rn_context_get(block, len, &x, &bytes) : rn_status_get(block, len, &st, &bytes);
  said[0] = '\0';
  if (err != RN_OK)
    say("%s", err == RN_ERR_TOOBIG ? "too long" : err == RN_ERR_PROTO ? "malformed" : "short");
  else if (is_context)
    say_context(&x);
  else
    say_status(&st);
  assert_string_equal(said, meaning + 3);
  if (err != RN_OK)
    return false;
  assert_int_equal(bytes, len);
  bytes = is_context ? rn_context_put(&x, again, sizeof(again))
                     : rn_status_put(&st, again, sizeof(again));
  return bytes == len && memcmp(again, block, len) == 0;
}

/* A row has texts and then a code, each between backticks. Returns how many texts. */
static int check_row_of_texts(char *line) {
  char *texts[16], *rest = NULL;
  int count = 0;
  for (strtok_r(line, "`", &rest); (texts[count] = strtok_r(NULL, "`", &rest)) != NULL; count++)
    strtok_r(NULL, "`", &rest);
  for (int i = 0; i < count - 1; i++)
    assert_string_equal(rpcnet_code_name((int)rn_code_of_text(texts[i], strlen(texts[i]))),
                        texts[count - 1]);
  return count > 0 ? count - 1 : 0;
}

TEST(the_page_is_right_about_blocks_and_codes) {
  FILE *page = fopen(RN_PROTOCOL_PAGE, "r");
  char line[2048];
  int vectors = 0, written_alike = 0, texts = 0;
  bool in_table = false;
  assert_non_null(page);
  while (page != NULL && fgets(line, sizeof(line), page) != NULL) {
    line[strcspn(line, "\n")] = '\0';
    in_table = line[0] == '|' && (in_table || strstr(line, "| the text begins with |") == line);
    const bool is_context = strstr(line, "context ") == line;
    if (in_table) {
      texts += check_row_of_texts(line);
    } else if (is_context || strstr(line, "status  ") == line) {
      vectors++;
      written_alike += check_vector(line, is_context);
    }
  }
  if (page != NULL)
    fclose(page);
  assert_int_equal(vectors, 16);
  assert_int_equal(written_alike, 9); /* all valid ones but long numbers, type 32 and code 99 */
  assert_int_equal(texts, 15);
  assert_int_equal(rn_code_of_text(RN_WIRE_DRAINING, sizeof(RN_WIRE_DRAINING) - 1),
                   RPCNET_CODE_UNAVAILABLE);
  assert_int_equal(rn_code_of_text("Request timeout", 7), RPCNET_CODE_UNKNOWN);
}

TEST(a_wait_is_read_as_at_most_a_minute) {
  struct rn_context x;
  uint8_t out[8];
  assert_int_equal(context_of(BYTES(5, RN_FIELD_WAITED, 3, 0, 0, 1), &x), RN_OK);
  assert_int_equal(x.waited_ms, 60000);
  assert_int_equal(rn_context_put(&x, out, sizeof(out)), 5);
  assert_memory_equal(out, "\x04\x1e\x02\x60\xea", 5);
}
