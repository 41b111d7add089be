/* lib/config/number.c */
#include "config/number.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

/* ---- units ---- */

struct unit {
  const char *name;
  uint64_t factor;
};

#define SECOND UINT64_C(1000000000)
#define TIB    (UINT64_C(1) << 40)

/* A value is shown in the first unit that divides it. */
/* clang-format off */
static const struct unit duration_units[] = {
  { "h", 3600 * SECOND }, { "m", 60 * SECOND }, { "s", SECOND }, { "ms", 1000000 }, { "us", 1000 },
  { "ns", 1 },
  { "\u00b5s", 1000 }, { "\u03bcs", 1000 }, { "sec", SECOND }, { "second", SECOND },
  { "seconds", SECOND }, { "min", 60 * SECOND }, { "minute", 60 * SECOND },
  { "minutes", 60 * SECOND }, { "hour", 3600 * SECOND }, { "hours", 3600 * SECOND },
  { "d", 86400 * SECOND }, { NULL, 0 },
};
static const struct unit size_units[] = {
  { "GiB", 1u << 30 }, { "MiB", 1u << 20 }, { "KiB", 1u << 10 }, { "", 1 },
  { "B", 1 }, { "k", 1u << 10 }, { "M", 1u << 20 }, { "G", 1u << 30 }, { "T", TIB },
  { "Ki", 1u << 10 }, { "Mi", 1u << 20 }, { "Gi", 1u << 30 }, { "Ti", TIB }, { "TiB", TIB },
  { "kB", 1000 }, { "MB", 1000000 }, { "GB", 1000000000 }, { "TB", 1000000000000 }, { NULL, 0 },
};
static const struct unit rate_units[] = {
  { "GiB/s", 1u << 30 }, { "MiB/s", 1u << 20 }, { "KiB/s", 1u << 10 }, { "B/s", 1 },
  { "Gi/s", 1u << 30 }, { "Mi/s", 1u << 20 }, { "Ki/s", 1u << 10 },
  { "kB/s", 1000 }, { "KB/s", 1000 }, { "MB/s", 1000000 }, { "GB/s", 1000000000 },
  { "kbit/s", 125 }, { "Kbit/s", 125 }, { "Mbit/s", 125000 }, { "Gbit/s", 125000000 },
  { "kbps", 125 }, { "Kbps", 125 }, { "Mbps", 125000 }, { "Gbps", 125000000 }, { NULL, 0 },
};
/* clang-format on */

static const struct unit *units_of(enum rn_config_type type) {
  static const struct unit none[] = { { "", 1 }, { NULL, 0 } };
  switch (type) {
  case RN_CONFIG_DURATION:
  case RN_CONFIG_DELAY:
    return duration_units;
  case RN_CONFIG_SIZE:
    return size_units;
  case RN_CONFIG_RATE:
    return rate_units;
  default:
    return none;
  }
}

static const char *unit_fault(enum rn_config_type type, bool missing) {
  switch (type) {
  case RN_CONFIG_DURATION:
  case RN_CONFIG_DELAY:
    return missing ? "a unit is missing (ns, us, ms, s, m, h)"
                   : "unknown unit (known: ns, us, ms, s, m, h)";
  case RN_CONFIG_SIZE:
    return "unknown unit (known: B, k, M, G, Ki, Mi, Gi, KiB, MiB, GiB, kB, MB, GB)";
  case RN_CONFIG_RATE:
    return missing ? "a unit is missing (B/s, KiB/s, MiB/s, GiB/s, kB/s, MB/s, GB/s, kbit/s, "
                     "Mbit/s, Gbit/s)"
                   : "unknown unit (known: B/s, KiB/s, MiB/s, GiB/s, kB/s, MB/s, GB/s, kbit/s, "
                     "Mbit/s, Gbit/s)";
  default:
    return "not a whole number";
  }
}

/* Letter case counts where it tells bits from bytes, and in m and M: minute or month, milli or
 * mega. NULL: there is no such unit. */
static const struct unit *find_unit(enum rn_config_type type, const char *name, size_t len) {
  const bool exact = type == RN_CONFIG_RATE || (len == 1 && (name[0] | 0x20) == 'm');
  for (const struct unit *u = units_of(type); u->name != NULL; u++)
    if (strlen(u->name) == len && (exact ? strncmp : strncasecmp)(u->name, name, len) == 0)
      return u;
  return NULL;
}

/* ---- from text ---- */

#define EXPONENT_MAX 99

struct cursor {
  const char *at, *end;
};

/* digits * 10^exponent */
struct decimal {
  uint64_t digits;
  int exponent;
  bool huge;      /* the digits do not fit */
  bool ambiguous; /* as 10.000, whose point may separate thousands */
};

/* The byte that many bytes ahead; 0 beyond the end. */
static int peek(const struct cursor *c, size_t ahead) {
  return ahead < (size_t)(c->end - c->at) ? (unsigned char)c->at[ahead] : 0;
}

/* Appends digits to d, and returns how many. One _ may stand between two digits. */
static int take_digits(struct cursor *c, uint64_t base, struct decimal *d) {
  static const char digits[] = "0123456789abcdef";
  int count = 0;
  for (;; c->at++, count++) {
    if (count > 0 && peek(c, 0) == '_' && isdigit(peek(c, 1)))
      c->at++;
    const char *digit = memchr(digits, tolower(peek(c, 0)), base);
    if (digit == NULL)
      return count;
    d->huge |= __builtin_mul_overflow(d->digits, base, &d->digits);
    d->huge |= __builtin_add_overflow(d->digits, (uint64_t)(digit - digits), &d->digits);
  }
}

/* False: no number begins here. */
static bool take_decimal(struct cursor *c, struct decimal *d) {
  *d = (struct decimal){ 0 };
  if (peek(c, 0) == '0' && peek(c, 1) == 'x') {
    c->at += 2;
    return take_digits(c, 16, d) > 0;
  }
  const int whole = take_digits(c, 10, d);
  if (peek(c, 0) == '.' && isdigit(peek(c, 1))) {
    c->at++;
    d->exponent = -take_digits(c, 10, d);
  } else if (whole == 0) {
    return false;
  }
  const size_t sign = peek(c, 1) == '+' || peek(c, 1) == '-' ? 1 : 0;
  if (tolower(peek(c, 0)) != 'e' || !isdigit(peek(c, 1 + sign))) {
    d->ambiguous = d->exponent == -3 && whole <= 3;
    return true;
  }
  const int direction = peek(c, 1) == '-' ? -1 : 1;
  struct decimal e = { 0 };
  c->at += 1 + sign;
  take_digits(c, 10, &e);
  d->huge |= e.huge || e.digits > EXPONENT_MAX;
  d->exponent += d->huge ? 0 : direction * (int)e.digits;
  return true;
}

/* Adds d * factor to *sum, without floating point. A fraction of the smallest unit is rounded up,
 * as Kubernetes does, but only if a larger unit was written. */
static const char *add_scaled(struct decimal d, uint64_t factor, uint64_t *sum) {
  __uint128_t n = (__uint128_t)d.digits * factor;
  bool fraction = false;
  for (; d.exponent > 0 && n <= UINT64_MAX; d.exponent--)
    n *= 10;
  for (; d.exponent < 0; d.exponent++) {
    fraction |= n % 10 != 0;
    n /= 10;
  }
  if (d.huge || n + fraction > UINT64_MAX - *sum)
    return "too large";
  if (fraction && factor == 1)
    return "not a whole number";
  *sum += (uint64_t)n + fraction;
  return NULL;
}

/* Takes a number, at most one blank, and a unit. */
static const char *take_part(enum rn_config_type type, struct cursor *c, uint64_t *sum) {
  const bool has_parts = units_of(type) == duration_units;
  struct decimal d;
  if (!take_decimal(c, &d))
    return peek(c, 0) == '-' ? "negative" : "not a number";
  if (peek(c, 0) == ',' || peek(c, 0) == '\'' || (peek(c, 0) == ' ' && isdigit(peek(c, 1))))
    return "a separator between digits: write thousands without one, and a fraction with a point";
  if (peek(c, 0) == ' ' && peek(c, 1) != 0)
    c->at++;
  const char *name = c->at;
  while (c->at < c->end && !(has_parts && isdigit(peek(c, 0))))
    c->at++;
  size_t len = (size_t)(c->at - name);
  if (c->at < c->end && len > 1 && name[len - 1] == ' ') /* 1min 30s */
    len--;
  const struct unit *u = find_unit(type, name, len);
  if (u == NULL)
    return unit_fault(type, len == 0);
  if (d.ambiguous && u->factor == 1)
    return "a point that may separate thousands: write the number without it";
  return add_scaled(d, u->factor, sum);
}

const char *rn_config_number_parse(enum rn_config_type type, const char *text, size_t len,
                                   uint64_t *out) {
  struct cursor c = { text, text + len };
  const char *wrong;
  uint64_t sum = 0;
  if (peek(&c, 0) == '+')
    c.at++;
  do
    wrong = take_part(type, &c, &sum);
  while (wrong == NULL && c.at < c.end);
  if (wrong == NULL)
    *out = sum;
  return wrong;
}

/* ---- to text ---- */

void rn_config_number_text(enum rn_config_type type, uint64_t n, char *out, size_t cap) {
  const struct unit *u = units_of(type);
  while (n % u->factor != 0)
    u++;
  snprintf(out, cap, "%" PRIu64 "%s", n / u->factor, n == 0 ? "" : u->name);
}
