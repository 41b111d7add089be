/* lib/codec/form_chrono.c: the dates and times of the crate chrono.
 *
 * They are texts of RFC 3339 in every format. libc's calendar is not used: timegm is not in C17,
 * and gmtime_r takes a lock and may read files, which a plugin on an lcore must not. */
#include "codec/form.h"

#define YEAR_MIN           (-262143) /* chrono's range */
#define YEAR_MAX           262142
#define SECS_PER_DAY       86400
#define OFFSET_MINUTES_MAX 1439

/* ---- the Gregorian calendar ---- */

/* Rounds down, also below zero. b is positive. */
static int64_t floor_div(int64_t a, int64_t b) { return a / b - (a % b < 0); }

static int days_in_month(int32_t year, int month) {
  static const uint8_t days[] = { 31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31 };
  return days[month - 1] + (month == 2 && year % 4 == 0 && (year % 100 != 0 || year % 400 == 0));
}

/* Returns the days from 1970 to the first day of the year. */
static int64_t days_before(int64_t year) {
  const int64_t leap_days =
      floor_div(year - 1, 4) - floor_div(year - 1, 100) + floor_div(year - 1, 400);
  return 365 * (year - 1970) + leap_days - 477; /* 477 leap days came before 1970 */
}

static int64_t days_of(const struct rpcnet_naive_date *date) {
  int64_t days = days_before(date->year) + date->day - 1;
  for (int month = 1; month < date->month; month++)
    days += days_in_month(date->year, month);
  return days;
}

static struct rpcnet_naive_date date_of(int64_t days) {
  /* 400 years have 146,097 days. The guess is too high by two years at most. */
  int32_t year = (int32_t)(1971 + floor_div(days * 400, 146097));
  while (days_before(year) > days)
    year--;
  uint8_t month = 1;
  for (days -= days_before(year); days >= days_in_month(year, month); month++)
    days -= days_in_month(year, month);
  return (struct rpcnet_naive_date){ year, month, (uint8_t)(days + 1) };
}

/* ---- what Rust cannot have ---- */

static const char *wrong_date(const void *value) {
  const struct rpcnet_naive_date *v = value;
  const bool exists = v->year >= YEAR_MIN && v->year <= YEAR_MAX && v->month >= 1 &&
                      v->month <= 12 && v->day >= 1 && v->day <= days_in_month(v->year, v->month);
  return exists ? NULL : "a date is not in the calendar";
}

static const char *wrong_time(const void *value) {
  const struct rpcnet_naive_time *v = value;
  const bool exists = v->hour < 24 && v->minute < 60 && v->second <= 60;
  return exists && v->nanos < RN_NANOS_PER_SEC ? NULL : "a time of day is out of range";
}

static bool in_calendar(int64_t secs) {
  return secs >= days_before(YEAR_MIN) * SECS_PER_DAY &&
         secs < days_before(YEAR_MAX + 1) * SECS_PER_DAY;
}

static const char *wrong_date_time(const void *value) {
  const struct rpcnet_date_time *v = value;
  if (!in_calendar(v->secs))
    return "a DateTime is out of range";
  const bool may_leap = (v->secs + 1) % 60 == 0;
  return v->nanos / RN_NANOS_PER_SEC > may_leap ? "a DateTime has too many nanoseconds" : NULL;
}

static const char *wrong_with_offset(const void *value) {
  const struct rpcnet_date_time *v = value;
  if (v->offset_minutes < -OFFSET_MINUTES_MAX || v->offset_minutes > OFFSET_MINUTES_MAX)
    return "the offset of a DateTime is a day or more";
  if (in_calendar(v->secs) && !in_calendar(v->secs + INT64_C(60) * v->offset_minutes))
    return "a DateTime is out of range";
  return wrong_date_time(v);
}

/* A TimeDelta has at most INT64_MAX milliseconds, in either direction. */
static const char *wrong_time_delta(const void *value) {
  const struct rpcnet_time_delta *v = value;
  const rpcnet_i128 nanos = (rpcnet_i128)v->secs * RN_NANOS_PER_SEC + v->nanos;
  const rpcnet_i128 most = (rpcnet_i128)INT64_MAX * 1000000;
  const bool fits = (uint32_t)v->nanos < RN_NANOS_PER_SEC && nanos >= -most && nanos <= most;
  return fits ? NULL : "a TimeDelta is out of range";
}

/* ---- write ---- */

static void write_part(struct rn_out *out, char before, uint64_t v) {
  rn_out_char(out, before);
  rn_out_digits(out, v, 10, 2);
}

static void write_date(struct rn_out *out, const void *value) {
  const struct rpcnet_naive_date *v = value;
  rn_out_text(out, v->year < 0 ? "-" : v->year > 9999 ? "+" : "");
  rn_out_digits(out, (uint64_t)(v->year < 0 ? -v->year : v->year), 10, 4);
  write_part(out, '-', v->month);
  write_part(out, '-', v->day);
}

/* The fraction has 0, 3, 6 or 9 digits. */
static void write_time(struct rn_out *out, const void *value) {
  const struct rpcnet_naive_time *v = value;
  rn_out_digits(out, v->hour, 10, 2);
  write_part(out, ':', v->minute);
  write_part(out, ':', v->second);
  uint32_t fraction = v->nanos, digits = 9;
  for (; digits > 0 && fraction % 1000 == 0; digits -= 3)
    fraction /= 1000;
  rn_out_text(out, digits > 0 ? "." : "");
  rn_out_digits(out, fraction, 10, digits);
}

static void write_local(struct rn_out *out, int64_t secs, uint32_t nanos) {
  const int64_t days = floor_div(secs, SECS_PER_DAY), rest = secs - days * SECS_PER_DAY;
  const struct rpcnet_naive_date date = date_of(days);
  const struct rpcnet_naive_time clock = { (uint8_t)(rest / 3600), (uint8_t)(rest / 60 % 60),
                                           (uint8_t)(rest % 60 + nanos / RN_NANOS_PER_SEC),
                                           nanos % RN_NANOS_PER_SEC };
  write_date(out, &date);
  rn_out_char(out, 'T');
  write_time(out, &clock);
}

static void write_naive(struct rn_out *out, const void *value) {
  const struct rpcnet_date_time *v = value;
  write_local(out, v->secs, v->nanos);
}

static void write_utc(struct rn_out *out, const void *value) {
  write_naive(out, value);
  rn_out_char(out, 'Z');
}

static void debug_with_offset(struct rn_out *out, const void *value) {
  const struct rpcnet_date_time *v = value;
  const int64_t minutes = v->offset_minutes;
  const uint64_t distance = (uint64_t)(minutes < 0 ? -minutes : minutes);
  write_local(out, v->secs + 60 * minutes, v->nanos);
  write_part(out, minutes < 0 ? '-' : '+', distance / 60);
  write_part(out, ':', distance % 60);
}

static void write_with_offset(struct rn_out *out, const void *value) {
  const struct rpcnet_date_time *v = value;
  (v->offset_minutes == 0 ? write_utc : debug_with_offset)(out, v);
}

/* ---- parse: chrono allows blanks around the numbers, and needs no leading zeros ---- */

static void skip_blanks(struct rn_scan *s) {
  while (rn_scan_word(s, " "))
    continue;
}

static bool parse_part(struct rn_scan *s, const char *before, uint8_t *v) {
  uint64_t number;
  skip_blanks(s);
  if (!rn_scan_word(s, before))
    return false;
  skip_blanks(s);
  const size_t digits = rn_scan_digits(s, 10, 2, &number);
  *v = (uint8_t)number;
  return digits > 0;
}

static bool parse_date(struct rn_scan *s, void *value) {
  struct rpcnet_naive_date *v = value;
  uint64_t year;
  skip_blanks(s);
  const bool negative = rn_scan_word(s, "-"), has_sign = negative || rn_scan_word(s, "+");
  if (rn_scan_digits(s, 10, has_sign ? SIZE_MAX : 4, &year) == 0 || year > INT32_MAX)
    return false;
  v->year = negative ? -(int32_t)year : (int32_t)year;
  return parse_part(s, "-", &v->month) && parse_part(s, "-", &v->day);
}

/* Digits beyond the nanoseconds are dropped. */
static bool parse_seconds(struct rn_scan *s, struct rpcnet_naive_time *v) {
  uint64_t fraction = 0, dropped;
  if (!parse_part(s, ":", &v->second))
    return false;
  if (rn_scan_word(s, ".")) {
    size_t digits = rn_scan_digits(s, 10, 9, &fraction);
    if (digits == 0)
      return false;
    for (; digits < 9; digits++)
      fraction *= 10;
    (void)rn_scan_digits(s, 10, SIZE_MAX, &dropped);
  }
  v->nanos = (uint32_t)fraction;
  skip_blanks(s);
  return true;
}

static bool parse_time(struct rn_scan *s, void *value) {
  struct rpcnet_naive_time *v = value;
  return parse_part(s, "", &v->hour) && parse_part(s, ":", &v->minute) &&
         (s->at == s->end || parse_seconds(s, v));
}

static bool parse_date_and_blanks(struct rn_scan *s, void *value) {
  const bool parsed = parse_date(s, value);
  skip_blanks(s);
  return parsed;
}

/* Before a time with an offset, a small t or one blank may stand for the T. */
static bool parse_local(struct rn_scan *s, bool with_offset, struct rpcnet_date_time *v) {
  struct rpcnet_naive_date date;
  struct rpcnet_naive_time clock;
  if (!(with_offset ? parse_date : parse_date_and_blanks)(s, &date))
    return false;
  if (!rn_scan_word(s, "T") && !(with_offset && (rn_scan_word(s, "t") || rn_scan_word(s, " "))))
    return false;
  if (!parse_part(s, "", &clock.hour) || !parse_part(s, ":", &clock.minute) ||
      !parse_seconds(s, &clock) || wrong_date(&date) != NULL || wrong_time(&clock) != NULL)
    return false;
  const bool leap = clock.second == 60;
  v->secs = ((days_of(&date) * 24 + clock.hour) * 60 + clock.minute) * 60 + clock.second - leap;
  v->nanos = clock.nanos + (leap ? RN_NANOS_PER_SEC : 0);
  return true;
}

static bool parse_naive(struct rn_scan *s, void *value) { return parse_local(s, false, value); }

static bool parse_offset(struct rn_scan *s, int32_t *offset_minutes) {
  uint64_t hours, minutes;
  if (rn_scan_word(s, "Z") || rn_scan_word(s, "z") || rn_scan_word(s, "UTC"))
    return true;
  const bool west = rn_scan_word(s, "-");
  if ((!west && !rn_scan_word(s, "+")) || rn_scan_digits(s, 10, 2, &hours) != 2)
    return false;
  while (rn_scan_word(s, ":") || rn_scan_word(s, " "))
    continue;
  if (rn_scan_digits(s, 10, 2, &minutes) != 2 || hours > 23 || minutes > 59)
    return false;
  *offset_minutes = (west ? -1 : 1) * (int32_t)(60 * hours + minutes);
  return true;
}

static bool parse_with_offset(struct rn_scan *s, void *value) {
  struct rpcnet_date_time *v = value;
  if (!parse_local(s, true, v) || !parse_offset(s, &v->offset_minutes))
    return false;
  v->secs -= INT64_C(60) * v->offset_minutes;
  skip_blanks(s);
  return true;
}

static bool parse_utc(struct rn_scan *s, void *value) {
  struct rpcnet_date_time *v = value;
  const bool parsed = parse_with_offset(s, v);
  v->offset_minutes = 0;
  return parsed;
}

/* ---- types ---- */

#define BAD_DATE_TIME "expected a date, a time and its offset, such as 2030-12-31T23:59:00Z"

RN_FORM(date_time_utc, struct rpcnet_date_time, .write = write_utc, .parse = parse_utc,
        .wrong = wrong_date_time, .bad_text = BAD_DATE_TIME);

RN_FORM(date_time_offset, struct rpcnet_date_time, .write = write_with_offset,
        .parse = parse_with_offset, .wrong = wrong_with_offset, .debug = debug_with_offset,
        .bad_text = BAD_DATE_TIME);

RN_FORM(naive_date_time, struct rpcnet_date_time, .write = write_naive, .parse = parse_naive,
        .wrong = wrong_date_time,
        .bad_text = "expected a date and a time without offset, such as 2030-12-31T23:59:00");

RN_FORM(naive_date, struct rpcnet_naive_date, .write = write_date, .parse = parse_date_and_blanks,
        .wrong = wrong_date, .bad_text = "expected a date, such as 2030-12-31");

RN_FORM(naive_time, struct rpcnet_naive_time, .write = write_time, .parse = parse_time,
        .wrong = wrong_time, .bad_text = "expected a time of day, such as 23:59:00");

static const struct rpcnet_member time_delta_parts[] = {
  { .type = RN_SHAPE_INTEGER(INT, int64_t), .offset = offsetof(struct rpcnet_time_delta, secs) },
  { .type = RN_SHAPE_INTEGER(INT, int32_t), .offset = offsetof(struct rpcnet_time_delta, nanos) },
};

RN_FORM(time_delta, struct rpcnet_time_delta,
        .shape = RN_SHAPE_PAIR(TUPLE, struct rpcnet_time_delta, time_delta_parts,
                               .pattern = "TimeDelta { secs: $, nanos: $ }"),
        .wrong = wrong_time_delta);
