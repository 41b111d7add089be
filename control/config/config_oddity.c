/* control/config/config_oddity.c */
#include "control/config/config_oddity.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "util/text.h"

/* ---- characters ---- */

#define INVISIBLE "an invisible character: type the text anew"
#define SPACE     "a no-break space or another special space: type a plain blank"
#define QUOTES    "typographic quotes, which YAML takes for letters: type plain quotes"
#define DASH      "a typographic dash: type -"
#define WIDE      "a character that only looks like an ASCII one: type the text anew"

/* clang-format off */
static const struct lookalike {
  uint32_t first, last;
  char plain; /* what the first one stands for; 0: nothing */
  const char *oddity;
} lookalikes[] = {
  { 0x00ad, 0x00ad, 0, INVISIBLE }, { 0x034f, 0x034f, 0, INVISIBLE },
  { 0x061c, 0x061c, 0, INVISIBLE }, { 0x180e, 0x180e, 0, INVISIBLE },
  { 0x200b, 0x200f, 0, INVISIBLE }, { 0x202a, 0x202e, 0, INVISIBLE },
  { 0x2060, 0x206f, 0, INVISIBLE }, { 0xfe00, 0xfe0f, 0, INVISIBLE },
  { 0xfeff, 0xfeff, 0, INVISIBLE }, { 0xe0000, 0xe01ef, 0, INVISIBLE },
  { 0x00a0, 0x00a0, ' ', SPACE }, { 0x2000, 0x200a, ' ', SPACE }, { 0x202f, 0x202f, ' ', SPACE },
  { 0x205f, 0x205f, ' ', SPACE }, { 0x3000, 0x3000, ' ', SPACE }, { 0x3164, 0x3164, ' ', SPACE },
  { 0x00ab, 0x00ab, '"', QUOTES }, { 0x00b4, 0x00b4, '"', QUOTES }, { 0x00bb, 0x00bb, '"', QUOTES },
  { 0x2018, 0x201f, '"', QUOTES }, { 0x2032, 0x2033, '"', QUOTES }, { 0x2039, 0x203a, '"', QUOTES },
  { 0x300c, 0x300f, '"', QUOTES },
  { 0x2010, 0x2015, '-', DASH }, { 0x2022, 0x2022, '-', DASH }, { 0x2212, 0x2212, '-', DASH },
  { 0x2026, 0x2026, '*', WIDE }, { 0x2217, 0x2217, '*', WIDE }, { 0x3001, 0x3001, ',', WIDE },
  { 0x3002, 0x3002, '.', WIDE }, { 0xff01, 0xff5e, '!', WIDE },
};
/* clang-format on */

/* Takes the character at *text. Returns the ASCII character that it is or stands for, 0 for an
 * invisible one, or -1 for any other. Sets *oddity if it only looks like that character. start:
 * of the whole text. */
static int take_char(const char *start, const char **text, const char **oddity) {
  static const char cyrillic[] =
      "A.B..E....K.MHO.PCT..X..........a....e........o.pc.y.x"; /* from U+0410 */
  uint32_t c = 0;
  const size_t bytes = rn_text_char(*text, strnlen(*text, 4), &c);
  const bool after_latin = *text > start && isalpha((unsigned char)(*text)[-1]);
  *text += bytes > 0 ? bytes : 1;
  if (bytes <= 1)
    return bytes == 1 ? (int)c : -1;
  for (size_t i = 0; i < sizeof(lookalikes) / sizeof(lookalikes[0]); i++) {
    const struct lookalike *k = &lookalikes[i];
    if (c >= k->first && c <= k->last) {
      *oddity = k->oddity;
      return k->plain + (k->plain == '!' ? (int)(c - k->first) : 0);
    }
  }
  /* A Cyrillic letter is odd only beside a Latin one. */
  const uint32_t idx = c - 0x410;
  if (idx >= sizeof(cyrillic) - 1 || cyrillic[idx] == '.')
    return -1;
  if (after_latin || isalpha((unsigned char)**text))
    *oddity = WIDE;
  return cyrillic[idx];
}

/* ---- any text ---- */

#define TEMPLATE "a template that was not filled in: run it through Helm or Ansible first"
#define NO_VALUE "what a template prints for a missing value: give the template its value"
#define VARIABLE "a variable in a form that is not replaced: write ${NAME}"

static const char *const marks[][2] = {
  { "{{", TEMPLATE },    { "{%", TEMPLATE },
  { "<%", TEMPLATE },    { "<no value>", NO_VALUE },
  { "<nil>", NO_VALUE }, { "%!", NO_VALUE },
  { "$(", VARIABLE },    { "map[", "a mapping as Go prints it: use toYaml in the template" },
};

const char *rn_config_oddity(const char *text) {
  const char *oddity = NULL;
  for (size_t i = 0; i < sizeof(marks) / sizeof(marks[0]); i++)
    if (strstr(text, marks[i][0]) != NULL)
      return marks[i][1];
  for (const char *c = text; *c != '\0' && oddity == NULL;) {
    if (c[0] == '$' && (isalpha((unsigned char)c[1]) || c[1] == '_'))
      return VARIABLE;
    take_char(text, &c, &oddity);
  }
  return oddity;
}

static bool is_quote(char c) { return c == '"' || c == '\'' || c == '`'; }

const char *rn_config_value_oddity(const char *text) {
  const char *oddity = rn_config_oddity(text), *percent = strchr(text, '%');
  const size_t len = strlen(text);
  if (oddity != NULL || len == 0)
    return oddity;
  const char first = text[0], last = text[len - 1];
  if (strstr(text, "${") != NULL)
    return "a variable that is not replaced in this place: write its value";
  if (percent != NULL && isupper((unsigned char)percent[1]))
    return VARIABLE;
  if (first == '<' && last == '>')
    return "a placeholder: write its value";
  if (strcmp(text, "None") == 0)
    return NO_VALUE;
  if (first == ' ' || last == ' ')
    return "a blank at its start or end: remove it";
  if (is_quote(first) || is_quote(last))
    return "quotes that are part of the text: remove them";
  return NULL;
}

/* ---- the pattern of a method ---- */

#define PATTERN_BYTES (RN_ROUTE_TEXT_MAX + 1)
#define SEPARATORS    " ,;|&"
#define BRACKETS      "\"'`()[]{}"

void rn_config_meant_add(struct rn_config_meant *m, const char *pattern, size_t len) {
  if (len == 0 || len > RN_ROUTE_TEXT_MAX || memchr(pattern, '*', len - 1) != NULL)
    return;
  for (uint32_t i = 0; i < m->count; i++)
    if (strlen(m->of[i]) == len && memcmp(m->of[i], pattern, len) == 0)
      return;
  if (m->count < RN_CONFIG_MEANT_MAX)
    snprintf(m->of[m->count++], PATTERN_BYTES, "%.*s", (int)len, pattern);
}

/* The end of the variable, placeholder or template at p; NULL: none begins there. */
static const char *placeholder_end(const char *p) {
  static const char *const pairs[][2] = { { "{{", "}}" }, { "{%", "%}" }, { "${", "}" },
                                          { "$(", ")" },  { "<", ">" },   { "%!", ")" } };
  for (size_t i = 0; i < sizeof(pairs) / sizeof(pairs[0]); i++) {
    const char *end = strstr(p, pairs[i][1]);
    if (strncmp(p, pairs[i][0], strlen(pairs[i][0])) == 0)
      return end != NULL ? end + strlen(pairs[i][1]) : p + strlen(p);
  }
  return (*p == '$' || *p == '%') && isalpha((unsigned char)p[1]) ? p + strcspn(p, SEPARATORS)
                                                                  : NULL;
}

/* Writes the pattern in ASCII where it only looks like ASCII, with ? for each placeholder, without
 * a comment, and without the anchors and backslashes of a regular expression. */
static void make_plain(const char *pattern, char out[PATTERN_BYTES]) {
  const char *unused;
  size_t used = 0;
  for (const char *p = pattern;
       *p != '\0' && strncmp(p, "# ", 2) != 0 && strncmp(p, " //", 3) != 0;) {
    const char *from = p, *end = placeholder_end(p);
    const int c = end != NULL ? '?' : take_char(pattern, &p, &unused);
    p = end != NULL ? end : p;
    const bool python_prefix =
        c == 'u' && *p == '\'' && (from == pattern || !isalnum((unsigned char)from[-1]));
    if (c < 0) {
      memcpy(out + used, from, (size_t)(p - from));
      used += (size_t)(p - from);
    } else if (c != 0 && strchr("^$\\", c) == NULL && !python_prefix) {
      out[used++] = (char)c;
    }
  }
  out[used] = '\0';
}

/* gRPC writes /Billing/charge, and Rust Billing::charge. */
static bool has_other_dots(const char *name) {
  return name[0] == '/' || strstr(name, "::") != NULL ||
         (isupper((unsigned char)name[0]) && strchr(name, '/') != NULL);
}

/* Turns one word into a pattern, in place. From its first wildcard on, it stands for any text. */
static void mend_word(char word[PATTERN_BYTES + 1]) {
  const bool other_dots = has_other_dots(word);
  size_t used = 0;
  const char *p = word + (other_dots ? strspn(word, "/") : 0);
  for (; *p != '\0' && strchr("*?+%", *p) == NULL; p++) {
    const bool dot = *p == '.' || (other_dots && (*p == '/' || *p == ':'));
    if (!dot || (used > 0 && word[used - 1] != '.'))
      word[used++] = (char)(dot ? '.' : *p);
  }
  /* A word that begins with a placeholder says nothing; one that ends in a dot lacks its star. */
  const bool star = used > 0 ? *p != '\0' || word[used - 1] == '.' : *p != '\0' && *p != '?';
  word[used] = star ? '*' : '\0';
  word[used + star] = '\0';
}

static void split(const char *plain, struct rn_config_meant *out) {
  char word[PATTERN_BYTES + 1], service[PATTERN_BYTES] = "", both[2 * PATTERN_BYTES + 1];
  for (const char *p = plain; *(p += strspn(p, SEPARATORS BRACKETS)) != '\0';) {
    const size_t len = strcspn(p, SEPARATORS BRACKETS);
    snprintf(word, sizeof(word), "%.*s", (int)len, p);
    p += len;
    if (strspn(word, "-") == len)
      continue;
    const bool opens_group = word[len - 1] == '.' && (*p == '{' || *p == '(');
    const bool own_star = strcmp(word, "*") == 0 && p - plain > 2 && p[-3] == '.'; /* Billing. * */
    mend_word(word);
    const char *dot = strrchr(word, '.');
    if (!opens_group && !own_star)
      rn_config_meant_add(out, word, strlen(word));
    if (dot != NULL) {
      snprintf(service, sizeof(service), "%.*s", (int)(dot - word + 1), word);
    } else if (service[0] != '\0' && word[0] != '\0') { /* Billing.charge, refund */
      snprintf(both, sizeof(both), "%s%s", service, word);
      rn_config_meant_add(out, both, strlen(both));
    }
  }
}

const char *rn_config_method_oddity(const char *pattern, struct rn_config_meant *out) {
  char plain[PATTERN_BYTES];
  const char *oddity = rn_config_value_oddity(pattern);
  const size_t len = strlen(pattern);
  if (oddity == NULL && strpbrk(pattern, SEPARATORS) != NULL)
    oddity = "several words, which count as one name: write one entry for each method";
  if (oddity == NULL && (strpbrk(pattern, BRACKETS "^$\\?+%") != NULL || pattern[0] == '.'))
    oddity = "a wildcard, a quote or a bracket, which counts as a letter: only a * at the end "
             "stands for any text";
  if (oddity == NULL && (has_other_dots(pattern) || strstr(pattern, "..") != NULL))
    oddity = "another separator than the one dot of Service.method: write that form";
  if (oddity == NULL && len > 0 && pattern[len - 1] == '.')
    oddity = "a dot at its end: add a * for all methods that begin like this";
  out->count = 0;
  if (oddity != NULL) {
    make_plain(pattern, plain);
    split(plain, out);
  }
  return oddity;
}
