/* tests/fuzz/fuzz_description.c: all that a server tells rpcnet-call about itself. The input is a
 * description, a NUL, and a message. The message is read as a response, as the text of an error, as
 * a request in JSON, and as a list of methods.
 *
 * Checked: each refusal has a text. All that is printed is text for a terminal. A response that was
 * read gives valid JSON. A request that was converted can be read in its codec. */
#include "fuzz.h"

#include <yyjson.h>

#include "tools/call/show.h"
#include "tools/call/terminal.h"
#include "util/text.h"
#include "wire/describe.h"

static void check_lines(char *text, size_t len) {
  for (size_t i = 0; i < len; i++)
    if (text[i] == '\n')
      text[i] = ' ';
  CHECK(rn_text_printable(text, len));
  free(text);
}

static void check_json(struct rn_message json) {
  char *text;
  size_t len;
  FILE *to = open_memstream(&text, &len);
  rn_terminal_put_json(to, json.data, json.len);
  CHECK(fclose(to) == 0);
  yyjson_doc *doc = yyjson_read(text, len, YYJSON_READ_BIGNUM_AS_RAW);
  CHECK(doc != NULL && rn_text_printable(text, len));
  yyjson_doc_free(doc);
  free(text);
  free(json.data);
}

static void check_messages(const struct rn_typed *t, const uint8_t *data, size_t len) {
  struct rpcnet_why why = { "" };
  struct rn_message m;
  bool is_error;
  if (rn_typed_response(t, data, len, &m, &is_error, &why))
    check_json(m);
  else
    CHECK(why.text[0] != '\0');
  const struct rpcnet_answer error = { .data = data, .len = len, .status = RPCNET_ANSWER_ERROR };
  if (rn_typed_error(t, &error, &m))
    check_json(m);
  if (!rn_typed_request(t, (const char *)data, len, &m, &why))
    return;
  void *value = rpcnet_decode(t->wire->codec, t->wire->request, m.data, m.len, &why);
  /* The formats that name things lose some values, such as Some(None) as a key. */
  CHECK(value != NULL || t->wire->codec != &rpcnet_bincode || strstr(why.text, "memory") != NULL ||
        strstr(why.text, "nested") != NULL || strstr(why.text, "parts") != NULL);
  free(value);
  free(m.data);
}

static void check_list(const uint8_t *data, size_t len) {
  size_t pos = 0;
  for (struct rn_listed m; rn_listed_next((const char *)data, len, &pos, &m);)
    CHECK(m.name_bytes > 0 && fuzz_inside(data, len, m.name, m.name_bytes) &&
          rn_text_printable(m.name, m.name_bytes));
  CHECK(pos <= len);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len) {
  const size_t text_bytes = len > 0 ? strnlen((const char *)data, len) : 0;
  const size_t skipped = text_bytes + (text_bytes < len);
  uint8_t *text = fuzz_exact(data, text_bytes),
          *message = fuzz_exact(data + skipped, len - skipped);
  struct rpcnet_why why = { "" };
  struct rn_typed t = { .wire = rn_description_new(text, text_bytes, 0, &why) };
  CHECK(t.wire != NULL || why.text[0] != '\0');
  if (t.wire != NULL && t.wire->method != NULL) {
    char *shown;
    size_t shown_bytes;
    t.people = rn_description_new(text, text_bytes, RN_DESCRIPTION_FOR_PEOPLE, &why);
    CHECK(t.people != NULL && t.people->request->size == t.wire->request->size);
    FILE *to = open_memstream(&shown, &shown_bytes);
    rn_show_method(to, &t);
    CHECK(fclose(to) == 0);
    check_lines(shown, shown_bytes);
    check_messages(&t, message, len - skipped);
  }
  check_list(message, len - skipped);
  rn_typed_fini(&t);
  fuzz_free(text, text_bytes);
  fuzz_free(message, len - skipped);
  return 0;
}
