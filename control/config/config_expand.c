/* control/config/config_expand.c */
#include "control/config/config_expand.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "control/config/multus.h"

#define NAME_BYTES 128u
#define MULTUS     "multus:"

/* Bytes of a text, without a NUL. */
struct span {
  const char *at;
  size_t len;
};

bool rn_config_has_variable(const char *text, size_t len) {
  return memmem(text, len, "${", 2) != NULL;
}

static bool begins(struct span s, const char *word) {
  return s.len >= strlen(word) && memcmp(s.at, word, strlen(word)) == 0;
}

static struct span after(struct span s, size_t n) { return (struct span){ s.at + n, s.len - n }; }

/* Length of the variable's name with which s begins (POSIX, XBD 3.235); 0: there is none. */
static size_t name_len(struct span s) {
  size_t n = 0;
  for (; n < s.len; n++) {
    const char c = s.at[n], lower = (char)(c | 0x20);
    if (c != '_' && (lower < 'a' || lower > 'z') && (n == 0 || c < '0' || c > '9'))
      break;
  }
  return n;
}

/* Takes the ${...} with which *rest begins, and sets *value, which may then lie in why. False: why
 * says what is wrong. */
static bool take_variable(struct span *rest, struct span *value, char *why) {
  const char *end = memchr(rest->at, '}', rest->len);
  const struct span inside = { rest->at + 2, end != NULL ? (size_t)(end - rest->at) - 2 : 0 };
  const size_t len = name_len(inside);
  const struct span tail = after(inside, len);
  const bool has_default = begins(tail, ":-") && !rn_config_has_variable(tail.at, tail.len);
  char name[NAME_BYTES] = "";
  if (begins(inside, MULTUS) && !has_default) {
    const struct span query = after(inside, strlen(MULTUS));
    const bool found = rn_multus_value(query.at, query.len, why, RN_CONFIG_EXPANDED_BYTES);
    *value = (struct span){ why, strlen(why) };
    *rest = after(*rest, inside.len + 3);
    return found;
  }
  if (len == 0 || len >= sizeof(name) || (tail.len > 0 && !has_default)) {
    snprintf(why, RN_CONFIG_EXPANDED_BYTES,
             "no variable; write ${NAME} or ${NAME:-DEFAULT}, or $${ for the two characters");
    return false;
  }
  memcpy(name, inside.at, len);
  const char *set = getenv(name);
  if (set == NULL && !has_default) {
    snprintf(why, RN_CONFIG_EXPANDED_BYTES, "the environment variable %s is not set", name);
    return false;
  }
  const bool use_default = has_default && (set == NULL || set[0] == '\0');
  *value = use_default ? after(tail, 2) : (struct span){ set, strlen(set) };
  *rest = after(*rest, inside.len + 3);
  return true;
}

bool rn_config_expand(const char *text, size_t len, char *out, size_t *out_len) {
  char scratch[RN_CONFIG_EXPANDED_BYTES];
  size_t used = 0;
  for (struct span rest = { text, len }; rest.len > 0;) {
    struct span piece = { rest.at, 1 };
    if (begins(rest, "$${")) {
      piece = (struct span){ "${", 2 };
      rest = after(rest, 3);
    } else if (!begins(rest, "${")) {
      rest = after(rest, 1);
    } else if (!take_variable(&rest, &piece, scratch)) {
      memcpy(out, scratch, strlen(scratch) + 1);
      return false;
    }
    if (piece.len >= RN_CONFIG_EXPANDED_BYTES - used) {
      snprintf(out, RN_CONFIG_EXPANDED_BYTES, "too long with the values of its variables");
      return false;
    }
    memcpy(out + used, piece.at, piece.len);
    used += piece.len;
  }
  out[used] = '\0';
  *out_len = used;
  return true;
}
