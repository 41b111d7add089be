/* lib/codec/form_std.c: Duration, SystemTime and NonZero of Rust's standard library. */
#include "codec/form.h"

/* ---- Duration and SystemTime ---- */

#define U64 RN_SHAPE_INTEGER(UINT, uint64_t)
#define U32 RN_SHAPE_INTEGER(UINT, uint32_t)

static const struct rpcnet_member duration_fields[] = {
  { "secs", .type = U64, .offset = offsetof(struct rpcnet_duration, secs) },
  { "nanos", .type = U32, .offset = offsetof(struct rpcnet_duration, nanos) },
};

static const struct rpcnet_member system_time_fields[] = {
  { "tv_sec", "secs_since_epoch", .type = U64, .offset = offsetof(struct rpcnet_duration, secs) },
  { "tv_nsec", "nanos_since_epoch", .type = U32,
    .offset = offsetof(struct rpcnet_duration, nanos) },
};

/* serde reads any number of nanoseconds, and carries whole seconds over. */
static void carry_nanos(void *value) {
  struct rpcnet_duration *v = value;
  if (v->secs > UINT64_MAX - v->nanos / RN_NANOS_PER_SEC)
    return;
  v->secs += v->nanos / RN_NANOS_PER_SEC;
  v->nanos %= RN_NANOS_PER_SEC;
}

static const char *wrong_duration(const void *value) {
  const struct rpcnet_duration *v = value;
  return v->nanos >= RN_NANOS_PER_SEC ? "a Duration is out of range" : NULL;
}

static const char *wrong_system_time(const void *value) {
  const struct rpcnet_duration *v = value;
  return v->nanos >= RN_NANOS_PER_SEC || v->secs > INT64_MAX ? "a SystemTime is out of range"
                                                             : NULL;
}

/* In the largest unit that gives a whole part: "1.5s", "20ms". */
static void debug_duration(struct rn_out *out, const void *value) {
  static const struct {
    uint32_t nanos;
    const char *name;
  } units[] = { { RN_NANOS_PER_SEC, "s" }, { 1000000, "ms" }, { 1000, "\xc2\xb5s" }, { 1, "ns" } };
  const struct rpcnet_duration *v = value;
  size_t idx = 0;
  while (v->secs == 0 && units[idx].nanos > 1 && v->nanos < units[idx].nanos)
    idx++;
  const uint32_t unit = units[idx].nanos;
  uint64_t rest = v->nanos % unit;
  rn_out_digits(out, v->secs + v->nanos / unit, 10, 1);
  rn_out_text(out, rest > 0 ? "." : "");
  for (; rest > 0; rest = rest * 10 % unit)
    rn_out_digits(out, rest * 10 / unit, 10, 1);
  rn_out_text(out, units[idx].name);
}

RN_FORM(duration, struct rpcnet_duration,
        .shape = RN_SHAPE_PAIR(STRUCT, struct rpcnet_duration, duration_fields, .strict = true),
        .wrong = wrong_duration, .settle = carry_nanos, .debug = debug_duration);

RN_FORM(system_time, struct rpcnet_duration,
        .shape = RN_SHAPE_PAIR(STRUCT, struct rpcnet_duration, system_time_fields, .strict = true,
                               .name = "SystemTime"),
        .wrong = wrong_system_time, .settle = carry_nanos);

/* ---- NonZero ---- */

#define NON_ZERO(name, shape_kind, c_type)                                                         \
  static const char *wrong_##name(const void *value) {                                             \
    return *(const c_type *)value == 0 ? "a NonZero is 0" : NULL;                                  \
  }                                                                                                \
  RN_FORM(non_zero_##name, c_type, .shape = RN_SHAPE_INTEGER(shape_kind, c_type),                  \
          .wrong = wrong_##name)

NON_ZERO(u8, UINT, uint8_t);
NON_ZERO(u16, UINT, uint16_t);
NON_ZERO(u32, UINT, uint32_t);
NON_ZERO(u64, UINT, uint64_t);
NON_ZERO(u128, UINT, rpcnet_u128);
NON_ZERO(i8, INT, int8_t);
NON_ZERO(i16, INT, int16_t);
NON_ZERO(i32, INT, int32_t);
NON_ZERO(i64, INT, int64_t);
NON_ZERO(i128, INT, rpcnet_i128);
