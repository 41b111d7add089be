/* include/rpcnet/codec.h: the values of a typed service, and their bytes.
 *
 * rpcnet-gen turns a service's definition in Rust into C: a struct for each type, a function for
 * each method. Those functions encode and decode by themselves. Use this header's functions to
 * store a value, or to send it in another way.
 *
 *   Rust                       C
 *   bool, u8 to u64, i8 to i64 bool, uint8_t to uint64_t, int8_t to int64_t; usize has 64 bits
 *   u128, i128                 rpcnet_u128, rpcnet_i128
 *   f32, f64, char             float, double, uint32_t
 *   String, Vec<u8>            struct rpcnet_str, struct rpcnet_bytes
 *   Vec<T>, sets               struct { const T *items; size_t len; }
 *   maps                       the same; an item is struct { K key; V value; }
 *   [T; N]                     struct { T items[N]; }
 *   Option<T>                  struct { bool some; T value; }
 *   Box<T>                     const T *, never NULL
 *   tuples                     struct { A _0; B _1; }; struct Name(T) has the field `value`
 *   enums, Result<T, E>        struct { enum { ... } tag; union { ... }; }
 *   times, addresses, Uuid     the structs below, such as struct rpcnet_duration
 *
 * A value owns no memory: it only points to its texts and arrays. So you never free a field. A
 * decoded value is one block of memory. Maps and sets keep the order of their bytes, and equal keys
 * are not merged.
 *
 * All functions may be used by several threads at the same time. */
#pragma once
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <rpcnet/status.h>

#ifdef __cplusplus
extern "C" {
#endif

/* ---- values ---- */

__extension__ typedef unsigned __int128 rpcnet_u128;
__extension__ typedef __int128 rpcnet_i128;

/* len bytes of UTF-8. No NUL follows them. Decoding checks the UTF-8; encoding does not. */
struct rpcnet_str {
  const char *data;
  size_t len;
};

struct rpcnet_bytes {
  const uint8_t *data;
  size_t len;
};

/* Rust's (). C has no empty struct. */
struct rpcnet_unit {
  char unused;
};

/* The two arguments of printf's "%.*s". */
#define RPCNET_STR(s) (int)(s).len, (s).len > 0 ? (s).data : ""

/* Returns a text that points to a C string. NULL gives an empty text. */
struct rpcnet_str rpcnet_text(const char *string);

/* Returns 1 if the text is the same as the C string, else 0. */
int rpcnet_str_is(struct rpcnet_str text, const char *string);

/* For handlers: returns a text made as printf does. It is valid until the call is finished. The
 * text is empty if there is no memory. */
struct rpcnet_call;
struct rpcnet_str rpcnet_call_strf(struct rpcnet_call *c, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* ---- times, addresses and Uuid ---- */

/* std's Duration; and its SystemTime, as the time since 1970 in UTC. nanos is below 10^9. */
struct rpcnet_duration {
  uint64_t secs;
  uint32_t nanos;
};

/* chrono's TimeDelta. nanos is 0 to 999,999,999, so -0.25 s is { -1, 750000000 }. */
struct rpcnet_time_delta {
  int64_t secs;
  int32_t nanos;
};

/* chrono's DateTime and NaiveDateTime. secs counts from 1970 in UTC, as time_t does. nanos is below
 * 10^9; in a leap second it is 10^9 more, and secs is that of second 59. Only DateTime<FixedOffset>
 * and DateTime<Local> use offset_minutes: east of UTC, -1439 to 1439. */
struct rpcnet_date_time {
  int64_t secs;
  uint32_t nanos;
  int32_t offset_minutes;
};

/* chrono's NaiveDate. month and day count from 1. */
struct rpcnet_naive_date {
  int32_t year;
  uint8_t month, day;
};

/* chrono's NaiveTime. second is 60 in a leap second. */
struct rpcnet_naive_time {
  uint8_t hour, minute, second;
  uint32_t nanos;
};

/* The octets are in the order of the network, as in struct in_addr. A port is a plain number. */
struct rpcnet_ipv4_addr {
  uint8_t octets[4];
};

struct rpcnet_ipv6_addr {
  uint8_t octets[16];
};

enum rpcnet_ip_tag { RPCNET_IP_V4, RPCNET_IP_V6 };

struct rpcnet_ip_addr {
  enum rpcnet_ip_tag tag;
  union {
    struct rpcnet_ipv4_addr v4;
    struct rpcnet_ipv6_addr v6;
  };
};

struct rpcnet_socket_addr_v4 {
  struct rpcnet_ipv4_addr ip;
  uint16_t port;
};

struct rpcnet_socket_addr_v6 {
  struct rpcnet_ipv6_addr ip;
  uint16_t port;
  uint32_t scope_id; /* as in serde, only JSON carries it */
};

struct rpcnet_socket_addr {
  enum rpcnet_ip_tag tag;
  union {
    struct rpcnet_socket_addr_v4 v4;
    struct rpcnet_socket_addr_v6 v6;
  };
};

struct rpcnet_uuid {
  uint8_t bytes[16];
};

/* ---- codecs ---- */

/* Describes a type. rpcnet-gen makes NAME_type for each struct NAME of the definition. */
struct rpcnet_type;
extern const struct rpcnet_type rpcnet_duration_type, rpcnet_system_time_type,
    rpcnet_time_delta_type, rpcnet_date_time_utc_type, rpcnet_date_time_offset_type,
    rpcnet_naive_date_time_type, rpcnet_naive_date_type, rpcnet_naive_time_type,
    rpcnet_ipv4_addr_type, rpcnet_ipv6_addr_type, rpcnet_ip_addr_type, rpcnet_socket_addr_v4_type,
    rpcnet_socket_addr_v6_type, rpcnet_socket_addr_type, rpcnet_uuid_type;

/* Each codec writes the same bytes as a Rust crate, and reads what that crate writes. */
struct rpcnet_codec;
extern const struct rpcnet_codec rpcnet_bincode; /* bincode::serialize, version 1 */
extern const struct rpcnet_codec rpcnet_msgpack; /* rmp_serde::to_vec; reads to_vec_named too */
extern const struct rpcnet_codec rpcnet_json;    /* serde_json::to_vec */

/* An error and its place, as text for people. */
struct rpcnet_why {
  char text[200];
};

/* Writes a value to buf[0..cap), and sets *len to the number of bytes that it takes. why may be
 * NULL.
 *   RPCNET_OK
 *   RPCNET_TOOBIG  cap is less than *len. With a cap of 0, buf may be NULL
 *   RPCNET_ERROR   a tag that its enum does not have, a Box that is NULL, a char that Unicode does
 *                  not have, another value that Rust cannot have (a NonZero of 0, a month 13), or
 *                  a key that JSON cannot write */
int rpcnet_encode(const struct rpcnet_codec *codec, const struct rpcnet_type *type,
                  const void *value, void *buf, size_t cap, size_t *len, struct rpcnet_why *why);

/* Reads a value from data[0..len). Any bytes are safe. Returns the value; give it to free(). It
 * points into data, so keep data as long as the value. Returns NULL, and fills in why unless that
 * is NULL, if the bytes are not such a value. Also refuses a value that is nested more than 1,000
 * deep, or that needs more memory than 4 MiB plus 64 times len. */
void *rpcnet_decode(const struct rpcnet_codec *codec, const struct rpcnet_type *type,
                    const void *data, size_t len, struct rpcnet_why *why);

/* The same without malloc: the value begins at memory, which is 16-byte aligned. Returns RPCNET_OK,
 * RPCNET_ERROR, or RPCNET_TOOBIG if it needs more than `bytes` bytes. */
int rpcnet_decode_into(const struct rpcnet_codec *codec, const struct rpcnet_type *type,
                       const void *data, size_t len, void *memory, size_t bytes,
                       struct rpcnet_why *why);

/* ---- parse and print ---- */

/* Reads an address, a Uuid, a date or a time of day from its text, as Rust's parse() does. Returns
 * RPCNET_OK, or RPCNET_ERROR with *value unchanged: also for a type that has no text. */
int rpcnet_parse(const struct rpcnet_type *type, struct rpcnet_str text, void *value);

/* Writes a value as Rust's {:?} does. Uses buf and cap, and returns the length, as snprintf. */
size_t rpcnet_format(const struct rpcnet_type *type, const void *value, char *buf, size_t cap);

/* The same to a file, with a newline. Returns RPCNET_OK or RPCNET_ERROR. */
int rpcnet_print(FILE *file, const struct rpcnet_type *type, const void *value);

#ifdef __cplusplus
}
#endif
