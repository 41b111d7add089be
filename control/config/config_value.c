/* control/config/config_value.c */
#include "control/config/config_value.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "control/config/config_load.h"
#include "config/number.h"
#include "util/addr.h"
#include "util/err.h"

/* Whether text is this word, in any letter case. */
static bool is(const char *text, size_t len, const char *word) {
  return strlen(word) == len && strncasecmp(text, word, len) == 0;
}

/* ---- from text ---- */

static const char *parse_number(const struct rn_config_key *k, const char *text, size_t len,
                                uint64_t *out) {
  uint64_t n = 0;
  const char *wrong = rn_config_number_parse(k->type, text, len, &n);
  if (wrong == NULL)
    wrong = n > k->max ? "too large" : n < k->min ? "too small" : NULL;
  if (wrong == NULL)
    *out = n;
  return wrong;
}

/* The words of YAML 1.1, and the digits that environment variables have. */
static const char *parse_bool(const char *text, size_t len, bool *out) {
  static const char *const words[] = {
    "false", "true", "no", "yes", "off", "on", "n", "y", "0", "1"
  };
  for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
    if (is(text, len, words[i])) {
      *out = i % 2 == 1;
      return NULL;
    }
  }
  return "not true or false";
}

static const char *parse_text(const struct rn_config_key *k, const char *text, size_t len,
                              char *out) {
  const char *wrong = rn_config_text_fault(k, text, len);
  if (wrong != NULL)
    return wrong;
  memset(out, 0, k->bytes);
  memcpy(out, text, len);
  return NULL;
}

/* Whether text is this word but for letter case, - and _: RoundRobin is round_robin. */
static bool spells(const char *text, size_t len, const char *word) {
  for (size_t i = 0; i < len; i++) {
    if (text[i] == '-' || text[i] == '_')
      continue;
    word += strspn(word, "-_");
    if (*word == '\0' || strncasecmp(&text[i], word++, 1) != 0)
      return false;
  }
  return *word == '\0';
}

static const char *parse_choice(const struct rn_config_key *k, const char *text, size_t len,
                                void *out) {
  bool on = true; /* programs that read YAML 1.1 and write it again turn off into false */
  parse_bool(text, len, &on);
  for (size_t i = 0; i < rn_config_choice_count; i++) {
    const struct rn_config_choice *c = &rn_config_choices[i];
    if (c->set == k->of && (spells(text, len, c->word) || (!on && strcmp(c->word, "off") == 0))) {
      memcpy(out, &c->value, sizeof(c->value));
      return NULL;
    }
  }
  return "not one of the words";
}

/* Reads an address that a node can have, with or without a port. */
static const char *parse_unicast(const char *text, size_t len, bool *bracket, struct rn_addr *out) {
  char copy[RN_ADDR_TEXT_BYTES];
  struct rn_addr a;
  if (len >= sizeof(copy) || memchr(text, 0, len) != NULL)
    return "not an IP address";
  memcpy(copy, text, len);
  copy[len] = 0;
  if (rn_addr_parse(copy, &a) != RN_OK)
    return "not an IP address";
  const char *wrong = rn_config_addr_fault(&a);
  if (wrong == NULL) {
    *bracket = copy[0] == '[';
    *out = a;
  }
  return wrong;
}

static const char *parse_addr(const char *text, size_t len, bool may_loop, struct rn_addr *out) {
  struct rn_addr a;
  bool bracket;
  const char *wrong = parse_unicast(text, len, &bracket, &a);
  if (wrong != NULL)
    return wrong;
  if (a.port != 0 || bracket)
    return "an address without a port is wanted";
  if (!may_loop && rn_addr_is_loopback(&a))
    return "a loopback address is not allowed";
  *out = a;
  return NULL;
}

/* Loopback addresses are allowed: nodes may run on one machine. */
static const char *parse_endpoint(const char *text, size_t len, struct rn_addr *out) {
  struct rn_addr a = { 0 };
  bool bracket, unset = len == 0;
  const char *wrong = unset ? NULL : parse_unicast(text, len, &bracket, &a);
  if (wrong == NULL && a.port == 0 && !unset)
    wrong = "the port is missing";
  if (wrong == NULL)
    *out = a;
  return wrong;
}

static const char *parse_target(const char *text, size_t len, struct rn_target *out) {
  struct rn_target t;
  const char *wrong = rn_target_parse(text, len, 0, &t);
  if (wrong == NULL && t.name[0] == 0)
    wrong = rn_config_addr_fault(&t.addr);
  if (wrong == NULL)
    *out = t;
  return wrong;
}

/* openssl prints names as DNS:a.example.org and URI:spiffe://example.org/a. */
static const char *parse_identity(const struct rn_config_key *k, const char *text, size_t len,
                                  char *out) {
  char pattern[RN_IDENTITY_TEXT_BYTES], copy[sizeof(pattern) + 16];
  if (len >= sizeof(pattern) || memchr(text, '\0', len) != NULL)
    return len >= sizeof(pattern) ? "too long" : "control characters in it";
  const bool digits = k->of == RN_CONFIG_DIGITS_ONLY;
  snprintf(copy, sizeof(copy), "%s%.*s", digits ? "sha256:" : "", (int)len, text);
  for (char *c = copy; *c != '\0' && *c != ':'; c++)
    *c = (char)tolower((unsigned char)*c);
  const char *name = strncmp(copy, "uri:", 4) == 0 ? copy + 4 : copy;
  const char *wrong = rn_identity_pattern(name, strlen(name), pattern);
  if (wrong == NULL)
    memcpy(out, pattern, sizeof(pattern));
  return wrong != NULL && digits ? "not 64 hexadecimal digits" : wrong;
}

/* What port.addresses may hold depends on the driver, so config_port.c checks that. Until then, a
 * bare address has 0 bits. */
static const char *parse_prefix(const struct rn_config_key *k, const char *text, size_t len,
                                struct rn_config_prefix *out) {
  const char *slash = memchr(text, '/', len);
  const bool of_port = k == &rn_config_keys[RN_CONFIG_port_addresses];
  if (slash == NULL && !of_port)
    return "the prefix of the link is missing, as in /24";
  struct rn_config_prefix p = { 0 };
  const char *wrong =
      parse_addr(text, slash != NULL ? (size_t)(slash - text) : len, of_port, &p.addr);
  if (wrong != NULL)
    return wrong;
  const struct rn_config_key bits = { .type = RN_CONFIG_UINT,
                                      .min = 1,
                                      .max = p.addr.family == 4 ? 32 : 128 };
  uint64_t n = 0;
  if (slash != NULL && parse_number(&bits, slash + 1, (size_t)(text + len - slash - 1), &n) != NULL)
    return p.addr.family == 4 ? "the prefix is not 1 to 32" : "the prefix is not 1 to 128";
  p.prefix_bits = (uint32_t)n;
  *out = p;
  return NULL;
}

/* Reads an address of the family that k asks for, or k->word, which stands for no address. */
static const char *parse_addr_key(const struct rn_config_key *k, const char *text, size_t len,
                                  void *out) {
  struct rn_addr a = { 0 };
  const char *wrong = is(text, len, k->word) ? NULL : parse_addr(text, len, false, &a);
  if (wrong == NULL && a.family != 0 && a.family != k->of)
    wrong = k->of == 4 ? "not an IPv4 address" : "not an IPv6 address";
  if (wrong == NULL)
    memcpy(out, &a, sizeof(a));
  return wrong;
}

static const char *parse_number_key(const struct rn_config_key *k, const char *text, size_t len,
                                    void *out) {
  uint64_t n = 0;
  const char *wrong = NULL;
  if (rn_config_is_auto(k, k->dflt) && is(text, len, "auto"))
    n = k->dflt;
  else if (k->word[0] == 0 || !is(text, len, k->word))
    wrong = parse_number(k, text, len, &n);
  if (wrong != NULL)
    return wrong;
  uint32_t small = (uint32_t)n;
  if (k->bytes == sizeof(small))
    memcpy(out, &small, sizeof(small));
  else
    memcpy(out, &n, sizeof(n));
  return NULL;
}

static const char *parse_delay(const struct rn_config_key *k, const char *text, size_t len,
                               struct rn_config_delay *out) {
  static const struct rn_config_key percent = { .type = RN_CONFIG_UINT, .min = 50, .max = 99 };
  struct rn_config_delay d = { 0 };
  uint64_t n = 0;
  const char *wrong = NULL;
  if (len > 0 && (text[0] == 'p' || text[0] == 'P'))
    wrong = parse_number(&percent, text + 1, len - 1, &n) != NULL ? "not p50 to p99" : NULL;
  else if (k->word[0] == 0 || !is(text, len, k->word))
    wrong = parse_number(k, text, len, &d.ns);
  if (wrong != NULL)
    return wrong;
  d.percentile = (uint32_t)n;
  *out = d;
  return NULL;
}

const char *rn_config_value_parse(const struct rn_config_key *k, const char *text, size_t len,
                                  void *out) {
  switch (k->type) {
  case RN_CONFIG_TEXT:
  case RN_CONFIG_NAME:
    return parse_text(k, text, len, out);
  case RN_CONFIG_BOOL:
    return parse_bool(text, len, out);
  case RN_CONFIG_ENUM:
    return parse_choice(k, text, len, out);
  case RN_CONFIG_ADDR:
    return parse_addr_key(k, text, len, out);
  case RN_CONFIG_PREFIX:
    return parse_prefix(k, text, len, out);
  case RN_CONFIG_ENDPOINT:
    return parse_endpoint(text, len, out);
  case RN_CONFIG_TARGET:
    return parse_target(text, len, out);
  case RN_CONFIG_IDENTITY:
    return parse_identity(k, text, len, out);
  case RN_CONFIG_UINT:
  case RN_CONFIG_SIZE:
  case RN_CONFIG_RATE:
  case RN_CONFIG_DURATION:
    return parse_number_key(k, text, len, out);
  case RN_CONFIG_DELAY:
    return parse_delay(k, text, len, out);
  case RN_CONFIG_TAGS:
  case RN_CONFIG_ITEM:
    break;
  }
  RN_ASSERT(false); /* mappings have no text */
  return NULL;
}

/* ---- to text ---- */

static_assert(RN_CONFIG_VALUE_BYTES >= RN_TARGET_TEXT_BYTES, "rn_target_text");

/* Text that grows in a fixed buffer; what does not fit is cut. */
struct writer {
  char *at;
  size_t left;
};

__attribute__((format(printf, 2, 3))) static void put(struct writer *w, const char *fmt, ...) {
  va_list ap;
  va_start(ap, fmt);
  int n = vsnprintf(w->at, w->left, fmt, ap);
  va_end(ap);
  size_t used = n < 0 ? 0 : (size_t)n < w->left ? (size_t)n : w->left - 1;
  w->at += used;
  w->left -= used;
}

static const char *number_or_word(const struct rn_config_key *k, uint64_t n, char *out) {
  if (n == 0 && k->word[0] != 0)
    snprintf(out, RN_CONFIG_VALUE_BYTES, "%s", k->word);
  else if (rn_config_is_auto(k, n))
    snprintf(out, RN_CONFIG_VALUE_BYTES, "auto");
  else
    rn_config_number_text(k->type, n, out, RN_CONFIG_VALUE_BYTES);
  return out;
}

static const char *delay_text(const struct rn_config_key *k, const struct rn_config_delay *d,
                              char *out) {
  if (d->percentile == 0)
    return number_or_word(k, d->ns, out);
  snprintf(out, RN_CONFIG_VALUE_BYTES, "p%u", d->percentile);
  return out;
}

/* Writes the tags in one line. Adds no quotes, even where YAML would need them. */
static const char *tags_text(const struct rn_tags *t, char *out) {
  struct writer w = { out, RN_CONFIG_VALUE_BYTES };
  struct rn_bin_str key, value;
  const char *before = "{";
  for (uint16_t pos = 0; rn_tags_next(t, &pos, &key, &value); before = ", ")
    put(&w, "%s%.*s: %.*s", before, (int)key.len, key.p, (int)value.len, value.p);
  put(&w, "%s", t->count == 0 ? "{}" : "}");
  return out;
}

/* Writes the address, with its port unless that is 0. */
static const char *value_addr_text(const struct rn_config_key *k, const struct rn_addr *a,
                                   char *out) {
  char text[RN_ADDR_TEXT_BYTES];
  if (a->family == 0)
    snprintf(out, RN_CONFIG_VALUE_BYTES, "%s", k->word[0] != 0 ? k->word : "\"\"");
  else if (a->port != 0)
    snprintf(out, RN_CONFIG_VALUE_BYTES, "%s", rn_addr_text(a, text));
  else
    inet_ntop(a->family == 4 ? AF_INET : AF_INET6, a->ip, out, RN_CONFIG_VALUE_BYTES);
  return out;
}

static const char *prefix_text(const struct rn_config_key *k, const struct rn_config_prefix *p,
                               char *out) {
  const size_t used = strlen(value_addr_text(k, &p->addr, out));
  snprintf(out + used, RN_CONFIG_VALUE_BYTES - used, "/%u", p->prefix_bits);
  return out;
}

const char *rn_config_value_text(const struct rn_config_key *k, const void *in, char *out) {
  const char *text = NULL;
  uint32_t choice;
  uint64_t n = 0;
  switch (k->type) {
  case RN_CONFIG_TEXT:
  case RN_CONFIG_NAME:
  case RN_CONFIG_IDENTITY:
    text = ((const char *)in)[0] != 0 ? in : "\"\"";
    break;
  case RN_CONFIG_BOOL:
    text = *(const bool *)in ? "true" : "false";
    break;
  case RN_CONFIG_ENUM:
    memcpy(&choice, in, sizeof(choice));
    text = rn_config_choice_word(k->of, choice);
    break;
  case RN_CONFIG_UINT:
  case RN_CONFIG_SIZE:
  case RN_CONFIG_RATE:
  case RN_CONFIG_DURATION:
    memcpy(&n, in, k->bytes); /* 4 or 8, little endian */
    return number_or_word(k, n, out);
  case RN_CONFIG_DELAY:
    return delay_text(k, in, out);
  case RN_CONFIG_TAGS:
    return tags_text(in, out);
  case RN_CONFIG_ADDR:
  case RN_CONFIG_ENDPOINT:
    return value_addr_text(k, in, out);
  case RN_CONFIG_TARGET:
    return rn_target_text(in, out);
  case RN_CONFIG_PREFIX:
    return prefix_text(k, in, out);
  case RN_CONFIG_ITEM:
    break;
  }
  RN_ASSERT(text != NULL);
  snprintf(out, RN_CONFIG_VALUE_BYTES, "%s", text);
  return out;
}

static void put_range(struct writer *w, const struct rn_config_key *k) {
  static const char *const names[] = { [RN_CONFIG_UINT] = "a whole number",
                                       [RN_CONFIG_SIZE] = "a size",
                                       [RN_CONFIG_RATE] = "a rate",
                                       [RN_CONFIG_DURATION] = "a duration",
                                       [RN_CONFIG_DELAY] = "a duration" };
  char min[32], max[32];
  rn_config_number_text(k->type, k->min, min, sizeof(min));
  rn_config_number_text(k->type, k->max, max, sizeof(max));
  put(w, "%s from %s to %s", names[k->type], min, max);
  if (k->type == RN_CONFIG_DELAY)
    put(w, ", p50 to p99");
  if (rn_config_is_auto(k, k->dflt))
    put(w, "%s", k->count_max > 0 ? "; or auto in place of the list" : ", auto");
  if (k->word[0] != 0)
    put(w, ", or %s", k->word);
}

static void put_choices(struct writer *w, const struct rn_config_key *k) {
  const char *before = "";
  for (size_t i = 0; i < rn_config_choice_count; i++) {
    if (rn_config_choices[i].set != k->of)
      continue;
    put(w, "%s%s", before, rn_config_choices[i].word);
    before = ", ";
  }
}

static void put_one(struct writer *w, const struct rn_config_key *k) {
  switch (k->type) {
  case RN_CONFIG_TEXT:
    put(w, "a text of %s%u bytes", k->need == REQUIRED ? "1 to " : "at most ", k->bytes - 1);
    break;
  case RN_CONFIG_NAME:
    put(w, "1 to %u letters, digits and . _ : -", k->bytes - 1);
    break;
  case RN_CONFIG_BOOL:
    put(w, "true or false");
    break;
  case RN_CONFIG_ENUM:
    put_choices(w, k);
    break;
  case RN_CONFIG_ADDR:
    put(w, "an IPv%u address, or %s", k->of, k->word);
    break;
  case RN_CONFIG_PREFIX:
    put(w,
        "an address with the prefix of its link, as in 192.0.2.7/24 (driver udp needs no prefix)");
    break;
  case RN_CONFIG_ENDPOINT:
    put(w, "an address and a port, as in 192.0.2.7:8080 or [2001:db8::7]:8080");
    break;
  case RN_CONFIG_TARGET:
    put(w, "a host and a port, as in node-1:8080, 192.0.2.7:8080 or [2001:db8::7]:8080");
    break;
  case RN_CONFIG_IDENTITY:
    put(w, k->of == RN_CONFIG_DIGITS_ONLY
               ? "the SHA-256 fingerprint of a certificate"
               : "spiffe://DOMAIN/PATH, dns:NAME or sha256:DIGITS (security.md)");
    break;
  case RN_CONFIG_TAGS:
    put(w, "a mapping of at most %u tags to values, texts of at most %u bytes", k->of, RN_TAG_MAX);
    break;
  case RN_CONFIG_ITEM:
    put(w, "a mapping");
    break;
  case RN_CONFIG_UINT:
  case RN_CONFIG_SIZE:
  case RN_CONFIG_RATE:
  case RN_CONFIG_DURATION:
  case RN_CONFIG_DELAY:
    put_range(w, k);
    break;
  }
}

const char *rn_config_allowed(const struct rn_config_key *k, bool one, char *out) {
  struct writer w = { out, RN_CONFIG_ALLOWED_BYTES };
  if (k->count_max > 0 && !one)
    put(&w, "a list of at most %u, each %s", k->count_max,
        k->type == RN_CONFIG_ENUM ? "one of " : "");
  put_one(&w, k);
  return out;
}
