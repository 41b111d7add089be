/* lib/wire/context.c: reads and writes blocks. */
#include "wire/context.h"

#include <assert.h>
#include <string.h>

#include "util/err.h"
#include "util/layout.h"
#include "wire/rpc.h"

#define NUMBER_LONG 0x40u /* in the first byte: a second one follows */
#define NS_PER_US   1000u
#define NS_MAX      (UINT64_C(1) << 62) /* so that a time can be added to it */
#define TRACE_BYTES 25u
#define KEY_MAX     255u
/* The most that a block needs besides the values of its variable members. */
#define FIXED_BYTES 118u

static_assert(sizeof(struct rpcnet_trace) == TRACE_BYTES, "it is copied as it is");

struct field {
  uint32_t type;
  const uint8_t *value;
  size_t len;
};

/* ---- reading fields ---- */

/* Returns where the bytes go on; NULL: there is no number at p. */
static inline const uint8_t *number_get(const uint8_t *p, const uint8_t *end, uint32_t *out) {
  if (p == end)
    return NULL;
  *out = p[0];
  if (p[0] < NUMBER_LONG)
    return p + 1;
  if (p[0] >= 2 * NUMBER_LONG || end - p < 2)
    return NULL;
  *out = (p[0] - NUMBER_LONG) << 8 | p[1];
  return p + 2;
}

/* Returns where the next field begins; NULL: there is no whole field at p. */
static inline const uint8_t *field_get(const uint8_t *p, const uint8_t *end, struct field *f) {
  uint32_t len = 0;
  p = number_get(p, end, &f->type);
  if (p == NULL)
    return NULL;
  p = number_get(p, end, &len);
  if (p == NULL || len > (size_t)(end - p))
    return NULL;
  f->value = p;
  f->len = len;
  return p + len;
}

/* An integer has 0 to 8 bytes, little-endian. Values above `most` are read as `most`. */
static inline bool integer_get(const struct field *f, uint64_t most, uint64_t *out) {
  uint64_t v = 0;
  if (f->len > sizeof(v))
    return false;
  for (size_t i = f->len; i > 0; i--)
    v = v << 8 | f->value[i - 1];
  *out = v < most ? v : most;
  return true;
}

static inline bool duration_get(const struct field *f, uint64_t *ns) {
  const bool ok = integer_get(f, NS_MAX / NS_PER_US, ns);
  *ns *= NS_PER_US;
  return ok;
}

static inline bool is_key(const uint8_t *key, size_t len) {
  /* clang-format off */
  static const uint8_t allowed[256] = {
    ['-'] = 1, 1,
    ['0'] = 1, 1, 1, 1, 1, 1, 1, 1, 1, 1,
    ['_'] = 1,
    ['a'] = 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1,
  };
  /* clang-format on */
  uint8_t all = len >= 1 && len <= KEY_MAX;
  size_t i = 0;
  for (; i + 4 <= len; i += 4)
    all &= allowed[key[i]] & allowed[key[i + 1]] & allowed[key[i + 2]] & allowed[key[i + 3]];
  for (; i < len; i++)
    all &= allowed[key[i]];
  return all != 0;
}

static inline bool is_entry(const struct field *f) {
  return f->len > 0 && f->value[0] < f->len && is_key(f->value + 1, f->value[0]);
}

static bool is_trace_state(const struct field *f) {
  for (size_t i = 0; i < f->len; i++) {
    if (f->value[i] < ' ' || f->value[i] > '~')
      return false;
  }
  return f->len >= 1 && f->len <= RPCNET_TRACE_STATE_BYTES;
}

static bool addr_get(const struct field *f, struct rn_addr *out) {
  if (f->len != 4 + 2 && f->len != 16 + 2)
    return false;
  const size_t ip_bytes = f->len - 2;
  memcpy(out->ip, f->value, ip_bytes);
  out->port = (uint16_t)(f->value[ip_bytes] | f->value[ip_bytes + 1] << 8);
  out->family = ip_bytes == 4 ? 4 : 6;
  return true;
}

/* ---- reading blocks ---- */

int rn_block_bytes(const uint8_t *buf, size_t len, size_t *bytes) {
  if (len == 0 || buf[0] < NUMBER_LONG) {
    *bytes = len == 0 ? 1 : 1u + buf[0];
    return len == 0 ? RN_ERR_SHORT : RN_OK;
  }
  const size_t fields = (buf[0] - NUMBER_LONG) << 8 | (len > 1 ? buf[1] : 0);
  if (fields > RN_BLOCK_FIELDS_MAX)
    return RN_ERR_TOOBIG;
  *bytes = 2 + fields;
  return len > 1 ? RN_OK : RN_ERR_SHORT;
}

struct rn_fields rn_block_fields(const uint8_t *block, size_t bytes) {
  const size_t head = bytes == 0 ? 0 : block[0] < NUMBER_LONG ? 1 : 2;
  return (struct rn_fields){ block + head, bytes - head };
}

static inline int block_get(const uint8_t *buf, size_t len, struct rn_fields *out, size_t *bytes) {
  const int err = rn_block_bytes(buf, len, bytes);
  if (err != RN_OK || len < *bytes)
    return err != RN_OK ? err : RN_ERR_SHORT;
  *out = rn_block_fields(buf, *bytes);
  return RN_OK;
}

#define CONTEXT_FIELDS                                                                             \
  (RN_HAS(TRACE) | RN_HAS(TIME_LEFT) | RN_HAS(TRACE_STATE) | RN_HAS_CALLER | RN_HAS(METADATA) |    \
   RN_HAS(HASH_KEY) | RN_HAS(WANTS_LOAD) | RN_HAS(NO_QUEUE) | RN_HAS(CLAIM) | RN_HAS(BARE_ITEMS) | \
   RN_HAS(CALLER_KEY) | RN_HAS(ATTEMPTS) | RN_HAS(STANDBY) | RN_HAS(TRAITS) | RN_HAS(WAITED) |     \
   RN_HAS(TICKET))
#define STATUS_FIELDS                                                                              \
  (RN_HAS(METADATA) | RN_HAS(CODE) | RN_HAS_LOAD | RN_HAS(TEXT) | RN_HAS(DETAILS) |                \
   RN_HAS(NOT_RUN) | RN_HAS(NO_PLACE) | RN_HAS(BARE_ITEMS) | RN_HAS(ATTEMPTS) |                    \
   RN_HAS(IDEMPOTENT) | RN_HAS(NO_ROOM) | RN_HAS(AHEAD) | RN_HAS(UNMARKED) | RN_HAS(OLDER_PEER) |  \
   RN_HAS(STILL_ADMITS))
/* The types that are written from `fields`. */
#define PASSED_FIELDS (RN_HAS(METADATA) | RN_HAS(CLAIM) | RN_HAS_OTHERS)

/* The bit of `has` for a field, in a block whose own fields are `known`; 0: it is dropped. */
static inline uint32_t bit_of(uint32_t type, uint32_t known) {
  const uint32_t bit = type < 32 ? UINT32_C(1) << type & known : 0;
  return bit != 0 ? bit : type & RN_HAS_OTHERS;
}

/* Notes a field in *has. False: it came before, and may come only once. */
static inline bool note(uint32_t *has, uint32_t bit) {
  const bool twice = (*has & bit & ~(RN_HAS(METADATA) | RN_HAS_OTHERS)) != 0;
  *has |= bit;
  return !twice;
}

static inline bool context_field(struct rn_context *x, const struct field *f) {
  uint64_t v = 0;
  bool ok = true;
  switch (f->type) {
  case RN_FIELD_TRACE:
    if (f->len == TRACE_BYTES)
      memcpy(&x->trace, f->value, TRACE_BYTES);
    return true;
  case RN_FIELD_TIME_LEFT:
    return duration_get(f, &x->time_left_ns);
  case RN_FIELD_TRACE_STATE:
    if (is_trace_state(f)) {
      x->trace_state = (const char *)f->value;
      x->trace_state_bytes = (uint16_t)f->len;
    }
    return true;
  case RN_FIELD_CALLER_ADDR:
    return addr_get(f, &x->caller_addr);
  case RN_FIELD_METADATA:
    return is_entry(f);
  case RN_FIELD_CALLER_NAMES:
    x->caller_names = (const char *)f->value;
    x->caller_names_bytes = (uint16_t)f->len;
    return f->len == 0 || f->value[f->len - 1] == '\0';
  case RN_FIELD_HASH_KEY:
    x->hash_key = f->value;
    x->hash_key_bytes = (uint16_t)f->len;
    return true;
  case RN_FIELD_CALLER_KEY:
    ok = integer_get(f, UINT32_MAX, &v);
    x->caller_key = (uint32_t)v;
    return ok;
  case RN_FIELD_ATTEMPTS:
    ok = integer_get(f, UINT8_MAX, &v);
    x->attempts = (uint8_t)v;
    return ok;
  case RN_FIELD_TICKET:
    return integer_get(f, UINT64_MAX, &x->ticket);
  case RN_FIELD_WAITED:
    ok = integer_get(f, RN_WAITED_MS_MAX, &v);
    x->waited_ms = (uint16_t)v;
    return ok;
  case RN_FIELD_TRAITS: /* later versions may add bytes */
    x->traits = f->len > 0 ? f->value[0] : 0;
    return true;
  default:
    return true;
  }
}

static void drop_invalid_trace(struct rn_context *x) {
  if (!rpcnet_trace_is_valid(&x->trace)) {
    x->has &= ~RN_HAS(TRACE);
    x->trace = (struct rpcnet_trace){ 0 };
    x->trace_state = NULL;
    x->trace_state_bytes = 0;
  }
  if (x->trace_state == NULL)
    x->has &= ~RN_HAS(TRACE_STATE);
}

/* ---- the usual fields ---- */

typedef uint8_t bytes16 __attribute__((vector_size(16)));
typedef uint64_t halves __attribute__((vector_size(16)));

/* As is_key for 1 to 16 bytes, in a few instructions. 16 bytes at key are readable. */
static inline bool is_short_key(const uint8_t *key, uint8_t len) {
  const bytes16 idx = { 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15 };
  bytes16 k;
  memcpy(&k, key, sizeof(k));
  const halves ok =
      (halves)((k - 'a' < 26) | (k - '0' < 10) | (k - '-' < 2) | (k == '_') | (idx >= len));
  return (ok[0] & ok[1]) == UINT64_MAX;
}

static inline bool is_head(const uint8_t *p, uint8_t type, uint8_t len) {
  return (p[0] | p[1] << 8) == (type | len << 8);
}

/* Reads valid fields as librpcnet writes them: the trace, the time left, and metadata with short
 * keys. Returns where the first other field begins. The general loop takes three times as many
 * instructions. spare: bytes behind `end` that may be read. */
static inline const uint8_t *usual_get(const uint8_t *p, const uint8_t *end, size_t spare,
                                       struct rn_context *x, uint32_t *has) {
  if (end - p >= 2 + TRACE_BYTES && is_head(p, RN_FIELD_TRACE, TRACE_BYTES)) {
    memcpy(&x->trace, p + 2, TRACE_BYTES);
    *has |= RN_HAS(TRACE);
    p += 2 + TRACE_BYTES;
  }
  if ((size_t)(end - p) + spare >= 2 + 8 && p[0] == RN_FIELD_TIME_LEFT && end - p >= 2 + p[1] &&
      p[1] <= 6) { /* so it is below NS_MAX */
    x->time_left_ns = (rn_wire_u64(p + 2) & ((UINT64_C(1) << 8 * p[1]) - 1)) * NS_PER_US;
    *has |= RN_HAS(TIME_LEFT);
    p += 2 + p[1];
  }
  if (end - p >= 2 + 1 && is_head(p, RN_FIELD_TRAITS, 1)) {
    x->traits = p[2];
    *has |= RN_HAS(TRAITS);
    p += 2 + 1;
  }
  if (end - p >= 6 + 2 + 8 && is_head(p, RN_FIELD_CALLER_KEY, 4) && /* as a director goes on */
      is_head(p + 6, RN_FIELD_NO_QUEUE, 0)) {
    x->caller_key = rn_wire_u32(p + 2);
    *has |= RN_HAS(CALLER_KEY) | RN_HAS(NO_QUEUE);
    p += 6 + 2;
  }
  if (end - p >= 2 + 1 && is_head(p, RN_FIELD_ATTEMPTS, 1)) {
    x->attempts = p[2];
    *has |= RN_HAS(ATTEMPTS);
    p += 2 + 1;
  } else if (end - p >= 2 && is_head(p, RN_FIELD_ATTEMPTS, 0)) {
    *has |= RN_HAS(ATTEMPTS);
    p += 2;
  }
  if (end - p >= 2 + 6 && is_head(p, RN_FIELD_CALLER_ADDR, 6)) {
    (void)addr_get(&(struct field){ .value = p + 2, .len = 6 }, &x->caller_addr);
    *has |= RN_HAS(CALLER_ADDR);
    p += 2 + 6;
  }
  while (end - p >= 4 + 16 && p[0] == RN_FIELD_METADATA && p[1] < 2 * NUMBER_LONG) {
    const uint8_t *value = p + (p[1] < NUMBER_LONG ? 2 : 3);
    const size_t len = p[1] < NUMBER_LONG ? p[1] : (p[1] - NUMBER_LONG) << 8 | p[2];
    if (len > (size_t)(end - value) || value[0] - 1u >= 16 || value[0] >= len ||
        !is_short_key(value + 1, value[0]))
      break;
    *has |= RN_HAS(METADATA);
    p = value + len;
  }
  return p;
}

static __attribute__((noinline)) int rest_get(const uint8_t *p, const uint8_t *end,
                                              struct rn_context *x) {
  struct field f;
  while (p != end) {
    p = field_get(p, end, &f);
    if (p == NULL || !note(&x->has, bit_of(f.type, CONTEXT_FIELDS)) || !context_field(x, &f)) {
      *x = (struct rn_context){ 0 };
      return RN_ERR_PROTO;
    }
  }
  if ((x->has & (RN_HAS(TRACE) | RN_HAS(TRACE_STATE))) != 0)
    drop_invalid_trace(x);
  return RN_OK;
}

int rn_context_get(const uint8_t *buf, size_t len, struct rn_context *out, size_t *bytes) {
  rn_clear(out, sizeof(*out));
  const int err = block_get(buf, len, &out->fields, bytes);
  if (err != RN_OK)
    return err;
  uint32_t has = 0;
  const uint8_t *end = buf + *bytes;
  const uint8_t *p = usual_get(out->fields.data, end, len - *bytes, out, &has);
  out->has = has;
  return p == end && (has & RN_HAS(TRACE)) == 0 ? RN_OK : rest_get(p, end, out);
}

static bool status_field(struct rn_status *x, const struct field *f) {
  uint64_t v = 0;
  bool ok = true;
  switch (f->type) {
  case RN_FIELD_METADATA:
    return is_entry(f);
  case RN_FIELD_CODE:
    ok = integer_get(f, RN_CODE_COUNT, &v);
    x->code = v < RN_CODE_COUNT ? (uint8_t)v : RPCNET_CODE_UNKNOWN;
    return ok;
  case RN_FIELD_OPEN_CALLS:
    ok = integer_get(f, UINT32_MAX, &v);
    x->open_calls = (uint32_t)v;
    return ok;
  case RN_FIELD_ATTEMPTS:
    ok = integer_get(f, UINT8_MAX, &v);
    x->attempts = (uint8_t)v;
    return ok;
  case RN_FIELD_TEXT:
    x->text = (const char *)f->value;
    x->text_bytes = (uint16_t)f->len;
    return rn_wire_utf8_ok(f->value, f->len);
  case RN_FIELD_LATENCY:
    return duration_get(f, &x->latency_ns);
  case RN_FIELD_DETAILS:
    x->details = f->value;
    x->details_bytes = (uint16_t)f->len;
    return true;
  default:
    return true;
  }
}

int rn_status_get(const uint8_t *buf, size_t len, struct rn_status *out, size_t *bytes) {
  *out = (struct rn_status){ 0 };
  const int err = block_get(buf, len, &out->fields, bytes);
  if (err != RN_OK)
    return err;
  struct field f;
  for (const uint8_t *p = out->fields.data, *end = p + out->fields.len; p != end;) {
    p = field_get(p, end, &f);
    if (p == NULL || !note(&out->has, bit_of(f.type, STATUS_FIELDS)) || !status_field(out, &f)) {
      *out = (struct rn_status){ 0 };
      return RN_ERR_PROTO;
    }
  }
  return RN_OK;
}

struct rn_fields rn_fields_find(struct rn_fields fields, enum rn_field type) {
  struct field f;
  for (const uint8_t *p = fields.data; (p = field_get(p, fields.data + fields.len, &f)) != NULL;) {
    if (f.type == type)
      return (struct rn_fields){ f.value, f.len };
  }
  return (struct rn_fields){ 0 };
}

static const void *moved(const void *member, const struct rn_fields *from, const uint8_t *to) {
  const uintptr_t at = (uintptr_t)member - (uintptr_t)from->data;
  return member != NULL && at <= from->len ? to + at : member;
}

void rn_context_move(struct rn_context *x, const uint8_t *copy) {
  x->trace_state = moved(x->trace_state, &x->fields, copy);
  x->hash_key = moved(x->hash_key, &x->fields, copy);
  x->caller_names = moved(x->caller_names, &x->fields, copy);
  x->fields.data = copy;
}

/* ---- writing ---- */

/* Writes fields to [at, end). at NULL: there was no room. */
struct writer {
  uint8_t *at, *end;
};

static inline size_t number_bytes(size_t n) { return n < NUMBER_LONG ? 1 : 2; }

static inline uint8_t *number_put(uint8_t *p, size_t n) {
  if (n >= NUMBER_LONG)
    *p++ = (uint8_t)(NUMBER_LONG | n >> 8);
  *p++ = (uint8_t)n;
  return p;
}

/* Returns the place of the value; NULL: there is no room. */
static inline uint8_t *field_begin(struct writer *w, uint32_t type, size_t len) {
  if (w->at == NULL || len > RN_BLOCK_FIELDS_MAX ||
      number_bytes(type) + number_bytes(len) + len > (size_t)(w->end - w->at))
    return w->at = NULL;
  uint8_t *value = number_put(number_put(w->at, type), len);
  w->at = value + len;
  return value;
}

static inline void field_put(struct writer *w, uint32_t type, const void *value, size_t len) {
  uint8_t *to = field_begin(w, type, len);
  if (to != NULL && len > 0)
    memcpy(to, value, len);
}

static inline void integer_put(struct writer *w, uint32_t type, uint64_t v) {
  const size_t len = v == 0 ? 0 : 8 - (size_t)__builtin_clzll(v) / 8;
  uint8_t *to = field_begin(w, type, len);
  for (; to != NULL && v != 0; v >>= 8)
    *to++ = (uint8_t)v;
}

static inline void addr_put(struct writer *w, const struct rn_addr *a) {
  const size_t ip_bytes = a->family == 6 ? 16 : 4;
  uint8_t *to = field_begin(w, RN_FIELD_CALLER_ADDR, ip_bytes + 2);
  if (to == NULL)
    return;
  memcpy(to, a->ip, ip_bytes);
  to[ip_bytes] = (uint8_t)a->port;
  to[ip_bytes + 1] = (uint8_t)(a->port >> 8);
}

/* Copies the metadata and the unknown fields that `has` names. */
static void pass_on(struct writer *w, const struct rn_fields *from, uint32_t has, uint32_t known) {
  const uint32_t wanted = has & PASSED_FIELDS;
  struct field f;
  if (wanted == 0 || from->len == 0)
    return;
  for (const uint8_t *p = from->data; (p = field_get(p, from->data + from->len, &f)) != NULL;) {
    if ((bit_of(f.type, known) & wanted) != 0)
      field_put(w, f.type, f.value, f.len);
  }
}

static inline struct writer block_begin(uint8_t *out, size_t cap) {
  return cap > 0 ? (struct writer){ out + 1, out + cap } : (struct writer){ NULL, NULL };
}

/* Puts the length in front of the fields. Most blocks are short, so they began behind one byte. */
static inline size_t block_end(const struct writer *w, uint8_t *out) {
  if (w->at == NULL)
    return 0;
  const size_t len = (size_t)(w->at - out) - 1;
  if (len >= NUMBER_LONG) {
    if (len > RN_BLOCK_FIELDS_MAX || w->at == w->end)
      return 0;
    memmove(out + 2, out + 1, len);
  }
  return (size_t)(number_put(out, len) - out) + len;
}

size_t rn_context_put(const struct rn_context *x, uint8_t *out, size_t cap) {
  struct writer w = block_begin(out, cap);
  if ((x->has & RN_HAS(TRACE)) != 0)
    field_put(&w, RN_FIELD_TRACE, &x->trace, TRACE_BYTES);
  if ((x->has & RN_HAS(TIME_LEFT)) != 0)
    integer_put(&w, RN_FIELD_TIME_LEFT, x->time_left_ns / NS_PER_US);
  if ((x->has & RN_HAS(TRAITS)) != 0)
    field_put(&w, RN_FIELD_TRAITS, &x->traits, 1);
  if ((x->has & RN_HAS(TRACE_STATE)) != 0)
    field_put(&w, RN_FIELD_TRACE_STATE, x->trace_state, x->trace_state_bytes);
  if ((x->has & RN_HAS(CALLER_ADDR)) != 0)
    addr_put(&w, &x->caller_addr);
  if ((x->has & RN_HAS(CALLER_NAMES)) != 0)
    field_put(&w, RN_FIELD_CALLER_NAMES, x->caller_names, x->caller_names_bytes);
  if ((x->has & RN_HAS(HASH_KEY)) != 0)
    field_put(&w, RN_FIELD_HASH_KEY, x->hash_key, x->hash_key_bytes);
  if ((x->has & RN_HAS(WANTS_LOAD)) != 0)
    field_put(&w, RN_FIELD_WANTS_LOAD, NULL, 0);
  if ((x->has & RN_HAS(NO_QUEUE)) != 0)
    field_put(&w, RN_FIELD_NO_QUEUE, NULL, 0);
  if ((x->has & RN_HAS(BARE_ITEMS)) != 0)
    field_put(&w, RN_FIELD_BARE_ITEMS, NULL, 0);
  if ((x->has & RN_HAS(CALLER_KEY)) != 0)
    integer_put(&w, RN_FIELD_CALLER_KEY, x->caller_key);
  if ((x->has & RN_HAS(ATTEMPTS)) != 0)
    integer_put(&w, RN_FIELD_ATTEMPTS, x->attempts);
  if ((x->has & RN_HAS(STANDBY)) != 0)
    field_put(&w, RN_FIELD_STANDBY, NULL, 0);
  if ((x->has & RN_HAS(WAITED)) != 0)
    integer_put(&w, RN_FIELD_WAITED, x->waited_ms);
  if ((x->has & RN_HAS(TICKET)) != 0)
    integer_put(&w, RN_FIELD_TICKET, x->ticket);
  pass_on(&w, &x->fields, x->has, CONTEXT_FIELDS);
  return block_end(&w, out);
}

size_t rn_context_caller(const struct rn_addr *a, uint8_t out[RN_CONTEXT_CALLER_BYTES]) {
  struct writer w = { out, out + RN_CONTEXT_CALLER_BYTES };
  addr_put(&w, a);
  return (size_t)(w.at - out);
}

size_t rn_context_head(uint64_t time_left_ns, size_t more, uint8_t out[RN_CONTEXT_HEAD_BYTES]) {
  uint8_t time[RN_CONTEXT_HEAD_BYTES - 2];
  struct writer w = { time, time + sizeof(time) };
  if (time_left_ns != UINT64_MAX)
    integer_put(&w, RN_FIELD_TIME_LEFT, time_left_ns / NS_PER_US);
  const size_t bytes = (size_t)(w.at - time);
  uint8_t *at = number_put(out, bytes + more);
  memcpy(at, time, bytes);
  return (size_t)(at - out) + bytes;
}

static void rare_status_put(struct writer *w, const struct rn_status *x) {
  if ((x->has & RN_HAS(DETAILS)) != 0)
    field_put(w, RN_FIELD_DETAILS, x->details, x->details_bytes);
  if ((x->has & RN_HAS(NOT_RUN)) != 0)
    field_put(w, RN_FIELD_NOT_RUN, NULL, 0);
  if ((x->has & RN_HAS(NO_PLACE)) != 0)
    field_put(w, RN_FIELD_NO_PLACE, NULL, 0);
  if ((x->has & RN_HAS(BARE_ITEMS)) != 0)
    field_put(w, RN_FIELD_BARE_ITEMS, NULL, 0);
  if ((x->has & RN_HAS(ATTEMPTS)) != 0)
    integer_put(w, RN_FIELD_ATTEMPTS, x->attempts);
  if ((x->has & RN_HAS(IDEMPOTENT)) != 0)
    field_put(w, RN_FIELD_IDEMPOTENT, NULL, 0);
  if ((x->has & RN_HAS(NO_ROOM)) != 0)
    field_put(w, RN_FIELD_NO_ROOM, NULL, 0);
  if ((x->has & RN_HAS(AHEAD)) != 0)
    field_put(w, RN_FIELD_AHEAD, NULL, 0);
  if ((x->has & RN_HAS(UNMARKED)) != 0)
    field_put(w, RN_FIELD_UNMARKED, NULL, 0);
  if ((x->has & RN_HAS(OLDER_PEER)) != 0)
    field_put(w, RN_FIELD_OLDER_PEER, NULL, 0);
  if ((x->has & RN_HAS(STILL_ADMITS)) != 0)
    field_put(w, RN_FIELD_STILL_ADMITS, NULL, 0);
}

size_t rn_status_put(const struct rn_status *x, uint8_t *out, size_t cap) {
  struct writer w = block_begin(out, cap);
  if ((x->has & RN_HAS(CODE)) != 0)
    integer_put(&w, RN_FIELD_CODE, x->code);
  if ((x->has & RN_HAS(OPEN_CALLS)) != 0)
    integer_put(&w, RN_FIELD_OPEN_CALLS, x->open_calls);
  if ((x->has & RN_HAS(TEXT)) != 0)
    field_put(&w, RN_FIELD_TEXT, x->text, x->text_bytes);
  if ((x->has & RN_HAS(LATENCY)) != 0)
    integer_put(&w, RN_FIELD_LATENCY, x->latency_ns / NS_PER_US);
  if ((x->has & ~(RN_HAS(CODE) | RN_HAS(OPEN_CALLS) | RN_HAS(TEXT) | RN_HAS(LATENCY))) != 0)
    rare_status_put(&w, x);
  pass_on(&w, &x->fields, x->has, STATUS_FIELDS);
  return block_end(&w, out);
}

static size_t room_for(uint32_t has, const struct rn_fields *fields, size_t values) {
  const bool passes = (has & PASSED_FIELDS) != 0;
  const size_t bytes = FIXED_BYTES + values + (passes ? fields->len : 0);
  return bytes < RN_BLOCK_BYTES_MAX ? bytes : RN_BLOCK_BYTES_MAX;
}

size_t rn_context_room(const struct rn_context *x) {
  return room_for(x->has, &x->fields,
                  (size_t)x->trace_state_bytes + x->hash_key_bytes + x->caller_names_bytes);
}

size_t rn_status_room(const struct rn_status *x) {
  return room_for(x->has, &x->fields, (size_t)x->text_bytes + x->details_bytes);
}

/* ---- metadata ---- */

bool rn_metadata_next(struct rn_fields *rest, struct rn_metadata *out) {
  struct field f;
  while (rest->len > 0) {
    const uint8_t *next = field_get(rest->data, rest->data + rest->len, &f);
    if (next == NULL)
      break;
    *rest = (struct rn_fields){ next, rest->len - (size_t)(next - rest->data) };
    if (f.type == RN_FIELD_METADATA && f.len > 0 && f.value[0] < f.len) {
      *out = (struct rn_metadata){ .key = (const char *)f.value + 1,
                                   .key_bytes = f.value[0],
                                   .value = f.value + 1 + f.value[0],
                                   .value_bytes = f.len - 1 - f.value[0] };
      return true;
    }
  }
  return false;
}

int rn_metadata_add(uint8_t *buf, size_t cap, size_t *len, const char *key, const void *value,
                    size_t value_bytes) {
  const size_t key_bytes = key != NULL ? strlen(key) : 0;
  if (key == NULL || !is_key((const uint8_t *)key, key_bytes))
    return RN_ERR_INVAL;
  struct writer w = { buf + *len, buf + cap };
  uint8_t *to = value_bytes <= RN_BLOCK_FIELDS_MAX
                    ? field_begin(&w, RN_FIELD_METADATA, 1 + key_bytes + value_bytes)
                    : NULL;
  if (to == NULL)
    return RN_ERR_TOOBIG;
  to[0] = (uint8_t)key_bytes;
  memcpy(to + 1, key, to[0]);
  if (value_bytes > 0)
    memcpy(to + 1 + key_bytes, value, value_bytes);
  *len = (size_t)(w.at - buf);
  return RN_OK;
}

bool rn_metadata_is_valid(struct rn_fields fields) {
  struct field f;
  for (const uint8_t *p = fields.data, *end = p + fields.len; p != end;) {
    p = field_get(p, end, &f);
    if (p == NULL || f.type != RN_FIELD_METADATA || !is_entry(&f))
      return false;
  }
  return true;
}

size_t rn_metadata_list_bytes(struct rn_fields fields, size_t *count) {
  size_t bytes = 0;
  struct rn_metadata m;
  for (*count = 0; rn_metadata_next(&fields, &m); ++*count)
    bytes += sizeof(struct rpcnet_metadata) + m.key_bytes + 1 + m.value_bytes + 1;
  return bytes;
}

/* Copies bytes to *to with a NUL, and moves *to behind them. Returns the copy. */
static const char *text_put(char **to, const void *bytes, size_t len) {
  char *copy = memcpy(*to, bytes, len);
  copy[len] = '\0';
  *to += len + 1;
  return copy;
}

const struct rpcnet_metadata *rn_metadata_list(struct rn_fields fields, size_t count, void *mem) {
  struct rpcnet_metadata *list = mem;
  char *texts = count > 0 ? (char *)(list + count) : NULL;
  struct rn_metadata m;
  for (size_t i = 0; i < count && rn_metadata_next(&fields, &m); i++) {
    list[i].key = text_put(&texts, m.key, m.key_bytes);
    list[i].value = text_put(&texts, m.value, m.value_bytes);
    list[i].len = m.value_bytes;
  }
  return list;
}

/* ---- codes ---- */

enum rpcnet_code rn_code_of_text(const char *text, size_t len) {
  static const struct {
    const char *start;
    enum rpcnet_code code;
  } known[] = {
    /* The first one that fits counts. */
    { "Request timeout", RPCNET_CODE_DEADLINE_EXCEEDED },
    { "Unknown method: ", RPCNET_CODE_UNIMPLEMENTED },
    { "Permission denied: ", RPCNET_CODE_PERMISSION_DENIED },
    { "Serialization error: ", RPCNET_CODE_INVALID_ARGUMENT },
    { "Stream error: Serialization error: ", RPCNET_CODE_INVALID_ARGUMENT },
    { RN_WIRE_RATE_EXCEEDED, RPCNET_CODE_RESOURCE_EXHAUSTED },
    { RN_WIRE_NO_WORKERS, RPCNET_CODE_UNAVAILABLE },
    { "Connection error: ", RPCNET_CODE_UNAVAILABLE },
    { "Internal error: server ", RPCNET_CODE_UNAVAILABLE }, /* overloaded, or shutting down */
    { "Internal error: no application serves ", RPCNET_CODE_UNAVAILABLE },
    { "Internal error: the application that served ", RPCNET_CODE_UNAVAILABLE },
    { "Internal error: the application does not serve ", RPCNET_CODE_UNAVAILABLE },
    { "Internal error: request is larger ", RPCNET_CODE_RESOURCE_EXHAUSTED },
    { "Internal error: response is larger ", RPCNET_CODE_RESOURCE_EXHAUSTED },
    { "Internal error: ", RPCNET_CODE_INTERNAL },
  };
  for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++) {
    const size_t bytes = strlen(known[i].start);
    if (len >= bytes && memcmp(text, known[i].start, bytes) == 0)
      return known[i].code;
  }
  return RPCNET_CODE_UNKNOWN;
}
