/* lib/codec/decimal.h: numbers as Rust writes them. The locale does not matter. */
#pragma once
#include "codec/codec.h"

/* The number D.DDD times 10 to the exponent. The digits do not end with 0, unless that is the only
 * one. */
struct rn_decimal {
  char digits[24];
  int count, exponent;
  bool negative;
};

/* Two decimals may be equally near to a number. Rust's {:?} and serde_json then differ. */
enum rn_tie { RN_TIE_UP, RN_TIE_EVEN };

/* Returns the shortest decimal that is read as v again; of those, the nearest. v is finite. single:
 * v is a float. Takes about a microsecond. */
struct rn_decimal rn_decimal_shortest(double v, bool single, enum rn_tie tie);

/* Takes the digits of a number such as "-0.0120" or "1.5e-7", at most 23 of them. */
struct rn_decimal rn_decimal_parse(const char *text);

/* Writes "120.0" or "0.012" if the exponent is in least..most, else "1.2e-7". plus: "1e+16", not
 * "1e16". */
void rn_decimal_put(struct rn_out *out, const struct rn_decimal *d, int least, int most, bool plus);

/* Writes an integer in decimal. */
void rn_integer_put(struct rn_out *out, struct rn_integer v);

/* Reads "123" or "-123". false: anything else, or more than 128 bits. */
bool rn_integer_parse(const char *text, size_t len, struct rn_integer *out);
