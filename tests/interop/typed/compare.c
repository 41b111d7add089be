/* tests/interop/typed/compare.c: reads the lines of random.rs, and compares our codecs with them.
 *
 * The value that we read from bincode has to give Rust's bytes in each codec, and Rust's {:?}. What
 * Rust reads back from its own bytes, we have to read too, with the same result. A line that
 * begins with "?" has a text that we have to read or refuse as Rust does. Prints the first
 * differences, and then the sums. */
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include <rpcnet/codec.h>

#define BYTES_MAX (4u << 20)

extern const struct rpcnet_type *const all_types[]; /* random_types.py writes it */

static const struct {
  const char *name;
  const struct rpcnet_codec *codec;
  bool only_read;
} forms[] = { { "bincode", &rpcnet_bincode, false },
              { "msgpack", &rpcnet_msgpack, false },
              { "msgpack with names", &rpcnet_msgpack, true },
              { "json", &rpcnet_json, false } };

struct message {
  char mark;
  uint8_t *data;
  size_t len;
};

static unsigned type_idx, values, texts, written, read_again, differences;
static char ours[BYTES_MAX];

static void differs(const char *form, const char *what, const char *detail, const char *debug) {
  if (differences++ < 5)
    printf("type %u, %s: %s: %.600s\n  of %.600s\n", type_idx, form, what, detail, debug);
}

static unsigned nibble(char c) { return (unsigned)(c <= '9' ? c - '0' : c - 'a' + 10); }

/* Turns the next word of the line into bytes, in place. */
static struct message take(char **line) {
  char *word = strsep(line, " ");
  const struct message m = { word[0], (uint8_t *)word, strlen(word) / 2 };
  for (size_t i = 0; i < m.len; i++)
    m.data[i] = (uint8_t)(nibble(word[2 * i + 1]) << 4 | nibble(word[2 * i + 2]));
  return m;
}

static bool encodes_as(size_t form, const void *value, const struct message *m) {
  size_t len = 0;
  const int status =
      rpcnet_encode(forms[form].codec, all_types[type_idx], value, ours, BYTES_MAX - 1, &len, NULL);
  ours[status == RPCNET_OK ? len : 0] = '\0';
  if (m->mark == '-')
    return status == RPCNET_ERROR;
  return status == RPCNET_OK && len == m->len && memcmp(ours, m->data, len) == 0;
}

static void compare(size_t form, const void *value, const struct message *m, const char *debug) {
  struct rpcnet_why why;
  written += !forms[form].only_read;
  if (!forms[form].only_read && !encodes_as(form, value, &m[form]))
    differs(forms[form].name, "other bytes", ours, debug);
  if (m[form].mark != '=' && m[form].mark != '~')
    return;
  read_again++;
  void *again =
      rpcnet_decode(forms[form].codec, all_types[type_idx], m[form].data, m[form].len, &why);
  if (again == NULL)
    differs(forms[form].name, "not read", why.text, debug);
  else if (m[form].mark == '=' && !encodes_as(0, again, &m[0]))
    differs(forms[form].name, "read as another value", "", debug);
  free(again);
}

static void compare_text(char *line) {
  const size_t json = 3;
  type_idx = (unsigned)atoi(strsep(&line, " "));
  const struct message text = take(&line), again = take(&line);
  void *value = rpcnet_decode(&rpcnet_json, all_types[type_idx], text.data, text.len, NULL);
  text.data[text.len] = '\0';
  if (value == NULL ? again.mark != '-' : !encodes_as(json, value, &again))
    differs("text", "read in another way", value == NULL ? "refused" : ours, (char *)text.data);
  texts++;
  free(value);
}

int main(void) {
  char *line = NULL;
  for (size_t cap = 0; getline(&line, &cap, stdin) > 0;) {
    char *rest = line;
    struct rpcnet_why why;
    struct message m[4];
    line[strcspn(line, "\n")] = '\0';
    if (line[0] == '?') {
      compare_text(line + 1);
      continue;
    }
    values++;
    type_idx = (unsigned)atoi(strsep(&rest, " "));
    for (size_t form = 0; form < 4; form++)
      m[form] = take(&rest);
    void *value = rpcnet_decode(&rpcnet_bincode, all_types[type_idx], m[0].data, m[0].len, &why);
    if (value == NULL) {
      differs("bincode", "not read", why.text, rest);
      continue;
    }
    rpcnet_format(all_types[type_idx], value, ours, BYTES_MAX);
    if (strcmp(ours, rest) != 0)
      differs("{:?}", "other text", ours, rest);
    for (size_t form = 0; form < 4; form++)
      compare(form, value, m, rest);
    free(value);
  }
  free(line);
  printf("%u values, %u messages written, %u read, %u texts, %u differences\n", values, written,
         read_again, texts, differences);
  return values == 0 || texts == 0 || differences > 0;
}
