/* lib/codec/decimal.c */
#include "codec/decimal.h"

#include <float.h>
#include <math.h>
#include <stdlib.h>

#define EXACT_DIGITS 40 /* enough to tell a tie from a number beside it */

/* ---- integers ---- */

void rn_integer_put(struct rn_out *out, struct rn_integer v) {
  char text[40], *at = text + sizeof(text);
  for (; v.magnitude > UINT64_MAX; v.magnitude /= 10)
    *--at = (char)('0' + (int)(v.magnitude % 10));
  uint64_t rest = (uint64_t)v.magnitude; /* a division of 64 bits is much quicker */
  do
    *--at = (char)('0' + rest % 10);
  while ((rest /= 10) > 0);
  if (v.negative)
    *--at = '-';
  rn_out_put(out, at, (size_t)(text + sizeof(text) - at));
}

bool rn_integer_parse(const char *text, size_t len, struct rn_integer *out) {
  struct rn_integer v = { .negative = len > 0 && text[0] == '-' };
  if (len == v.negative)
    return false;
  for (size_t i = v.negative; i < len; i++)
    if (text[i] < '0' || text[i] > '9' || __builtin_mul_overflow(v.magnitude, 10, &v.magnitude) ||
        __builtin_add_overflow(v.magnitude, text[i] - '0', &v.magnitude))
      return false;
  *out = v;
  return true;
}

/* ---- floating point ---- */

struct rn_decimal rn_decimal_parse(const char *text) {
  struct rn_decimal d = { .negative = *text == '-', .exponent = -1 };
  bool fraction = false;
  for (text += d.negative; *text != '\0' && *text != 'e'; text++) {
    if (*text == '.')
      fraction = true;
    else if (d.count == 0 && *text == '0')
      d.exponent -= fraction;
    else if (d.exponent += !fraction, d.count < (int)sizeof(d.digits))
      d.digits[d.count++] = *text;
  }
  if (*text == 'e')
    d.exponent += atoi(text + 1);
  while (d.count > 0 && d.digits[d.count - 1] == '0')
    d.count--;
  return d.count > 0 ? d : (struct rn_decimal){ "0", 1, 0, d.negative };
}

/* Writes "SIGNIFICANDeEXPONENT". It has no decimal point, so each locale reads it. */
static bool reads_as(char text[static 32], uint64_t significand, int exponent, double v,
                     bool single) {
  struct rn_out out = { .buf = (uint8_t *)text, .cap = 31 };
  rn_integer_put(&out, (struct rn_integer){ significand, false });
  rn_out_char(&out, 'e');
  rn_integer_put(&out, (struct rn_integer){ (unsigned)abs(exponent), exponent < 0 });
  text[out.len] = '\0';
  return (single ? strtof(text, NULL) : strtod(text, NULL)) == v;
}

/* The C library knows the exact digits of a number, and whether a text is read as that number. So
 * cut the exact digits, and try the decimal below and the decimal above, with more and more digits.
 * Each decimal of FLT_DIG digits has a normal float of its own, so shorter ones need no try. */
struct rn_decimal rn_decimal_shortest(double v, bool single, enum rn_tie tie) {
  char exact[EXACT_DIGITS + 32], text[32];
  const double positive = signbit(v) ? -v : v;
  (void)snprintf(exact, sizeof(exact), "%.*e", EXACT_DIGITS, positive);
  char *end = strrchr(exact, 'e'), *digits = end - EXACT_DIGITS - 1;
  digits[0] = exact[0]; /* over the decimal point */
  const int exponent = atoi(end + 1);
  const int least = positive < (single ? FLT_MIN : DBL_MIN) ? 1 : single ? FLT_DIG : DBL_DIG;
  uint64_t below = 0;
  for (int count = 1; count <= DBL_DECIMAL_DIG; count++) {
    below = below * 10 + (uint64_t)(digits[count - 1] - '0');
    if (count < least)
      continue;
    const char *rest = digits + count;
    const bool is_tie = *rest == '5' && rest + 1 + strspn(rest + 1, "0") == end;
    const bool up = is_tie && tie == RN_TIE_EVEN ? below % 2 == 1 : *rest >= '5';
    if (reads_as(text, below + up, exponent - count + 1, positive, single) ||
        reads_as(text, below + !up, exponent - count + 1, positive, single))
      break;
  }
  struct rn_decimal d = rn_decimal_parse(text);
  d.negative = signbit(v) != 0;
  return d;
}

void rn_decimal_put(struct rn_out *out, const struct rn_decimal *d, int least, int most,
                    bool plus) {
  if (d->negative)
    rn_out_char(out, '-');
  if (d->exponent >= least && d->exponent <= most) {
    /* Digit i stands for 10 to the (exponent - i). Write one on each side of the point at least. */
    for (int i = d->exponent < 0 ? d->exponent : 0; i < d->count || i <= d->exponent + 1; i++) {
      rn_out_char(out, i >= 0 && i < d->count ? d->digits[i] : '0');
      if (i == d->exponent)
        rn_out_char(out, '.');
    }
    return;
  }
  rn_out_char(out, d->digits[0]);
  if (d->count > 1)
    rn_out_char(out, '.');
  rn_out_put(out, d->digits + 1, (size_t)d->count - 1);
  rn_out_text(out, plus && d->exponent > 0 ? "e+" : "e");
  rn_integer_put(out, (struct rn_integer){ (unsigned)abs(d->exponent), d->exponent < 0 });
}
