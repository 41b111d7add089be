/* include/rpcnet/generated.h: what the code that rpcnet-gen writes needs of librpcnet-codec.
 *
 * Do not use this header yourself: it changes with rpcnet-gen. That is why the library is static
 * only, and why generated code checks RPCNET_GENERATED_VERSION. Code of every rpcnet-gen with this
 * version has to work, compiled too. So a struct here keeps its size and its layout. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <rpcnet/codec.h>
#include <rpcnet/context.h>

#define RPCNET_GENERATED_VERSION 1

/* ---- descriptions of types ---- */

enum rpcnet_kind {
  RPCNET_KIND_UNIT,
  RPCNET_KIND_BOOL,
  RPCNET_KIND_UINT,
  RPCNET_KIND_INT,
  RPCNET_KIND_FLOAT,
  RPCNET_KIND_CHAR,
  RPCNET_KIND_STRING,
  RPCNET_KIND_BYTES,
  RPCNET_KIND_SEQ,    /* of `item` */
  RPCNET_KIND_SET,    /* of `item` */
  RPCNET_KIND_MAP,    /* of `item`, whose two members are key and value */
  RPCNET_KIND_ARRAY,  /* `count` of `item` */
  RPCNET_KIND_OPTION, /* a bool, and `item` at `item_offset` */
  RPCNET_KIND_BOX,    /* points to `item` */
  RPCNET_KIND_UNIT_STRUCT,
  RPCNET_KIND_TUPLE,  /* `count` members */
  RPCNET_KIND_STRUCT, /* `count` members with names */
  RPCNET_KIND_ENUM,   /* a tag of 32 bits, which chooses one of `count` members */
  RPCNET_KIND_FORM    /* a type of the library, with rules of its own in `form` */
};

/* A field, or a variant of an enum. */
struct rpcnet_member {
  const char *name;               /* in Rust */
  const char *wire_name;          /* after serde's rename; NULL: the same */
  const char *const *aliases;     /* more names to read, up to a NULL; may be NULL */
  const struct rpcnet_type *type; /* NULL: a variant without a value */
  size_t offset;
  bool optional;   /* a field that is zero if a message leaves it out */
  bool own_fields; /* a variant whose type is only the list of its fields */
};

struct rpcnet_reader; /* rpcnet/bincode.h */
struct rpcnet_form;

struct rpcnet_type {
  enum rpcnet_kind kind;
  bool transparent; /* has the bytes of its only member */
  bool strict;      /* a field with an unknown name is an error */
  bool binary;      /* BYTES or an ARRAY of u8 that serde writes as bytes, not as a list */
  size_t size;      /* in C */
  const char *name; /* in Rust; NULL: a type without a name */
  size_t count;
  const struct rpcnet_member *members;
  const struct rpcnet_type *item;
  union {
    size_t item_offset;
    const char *pattern; /* how {:?} prints the members, with "$" for each; NULL: as derived */
    const struct rpcnet_form *form;
  };

  /* bincode is compiled, because it is the one that has to be fast. Only in types that have an
   * external name. */
  size_t (*bincode_size)(const void *value, bool *wrong);
  void (*bincode_put)(uint8_t *p, const void *value);
  void (*bincode_get)(struct rpcnet_reader *r, void *value);
};

/* The library's types that have no struct of their own. rpcnet/codec.h has the others. */
extern const struct rpcnet_type rpcnet_shared_bytes_type, rpcnet_c_string_type,
    rpcnet_non_zero_u8_type, rpcnet_non_zero_u16_type, rpcnet_non_zero_u32_type,
    rpcnet_non_zero_u64_type, rpcnet_non_zero_u128_type, rpcnet_non_zero_i8_type,
    rpcnet_non_zero_i16_type, rpcnet_non_zero_i32_type, rpcnet_non_zero_i64_type,
    rpcnet_non_zero_i128_type;

/* ---- methods ---- */

struct rpcnet_method {
  const char *name;
  const struct rpcnet_codec *codec;
  const struct rpcnet_type *request, *response, *error; /* of a stream: its items */
  size_t value_offset;                                  /* of `value` in the client's answer */
  bool unwraps;     /* the response is a Result, and the client's answer has only one side of it */
  bool has_context; /* the client's answer begins as struct rpcnet_typed_answer_2 */
};

/* ---- servers ---- */

/* Holds a request while its handler runs. Most requests need no malloc. */
struct rpcnet_scratch {
  void *block;
  _Alignas(16) unsigned char room[16384];
};

/* Returns the decoded request. Returns NULL after it has finished the call with an error. In both
 * cases rpcnet_typed_drop follows. */
const void *rpcnet_typed_take(struct rpcnet_call *c, const struct rpcnet_method *m,
                              const void *data, size_t len, struct rpcnet_scratch *scratch);
void rpcnet_typed_drop(struct rpcnet_scratch *scratch);

/* For a method that takes one request and sends a stream: true only the first time. */
bool rpcnet_typed_begin(struct rpcnet_call *c);

void rpcnet_typed_reply(struct rpcnet_call *c, const struct rpcnet_method *m, const void *response);
void rpcnet_typed_fail(struct rpcnet_call *c, const struct rpcnet_method *m, const void *error);
void rpcnet_typed_fail_with(struct rpcnet_call *c, const struct rpcnet_method *m,
                            enum rpcnet_code code, const void *error);
int rpcnet_typed_send(struct rpcnet_call *c, const struct rpcnet_method *m, const void *item);

/* Sends the only item, and finishes the call. */
void rpcnet_typed_send_last(struct rpcnet_call *c, const struct rpcnet_method *m, const void *item);

/* ---- clients ---- */

struct rpcnet_call_options;
struct rpcnet_client;
struct rpcnet_stream;

/* The first fields of each generated answer. */
struct rpcnet_typed_answer {
  int32_t status;
  uint32_t may_have_run;
  int32_t error_tag;
  const char *error;
};

/* The same, if the method has has_context. */
struct rpcnet_typed_answer_2 {
  struct rpcnet_typed_answer first;
  int32_t code;
  const void *error_value;
  const struct rpcnet_metadata *metadata;
  size_t metadata_count;
};

/* deliver gives `done` its real type again, and calls it. */
typedef void rpcnet_function(void);
typedef void rpcnet_deliver(rpcnet_function *done, void *user, const void *answer);

void *rpcnet_typed_call(struct rpcnet_client *cl, const struct rpcnet_method *m,
                        const void *request, uint32_t timeout_ms);
uint64_t rpcnet_typed_start(struct rpcnet_client *cl, const struct rpcnet_method *m,
                            const void *request, uint32_t timeout_ms, rpcnet_deliver *deliver,
                            rpcnet_function *done, void *user);
void *rpcnet_typed_call_with(struct rpcnet_client *cl, const struct rpcnet_method *m,
                             const void *request, const struct rpcnet_call_options *options);
uint64_t rpcnet_typed_start_with(struct rpcnet_client *cl, const struct rpcnet_method *m,
                                 const void *request, const struct rpcnet_call_options *options,
                                 rpcnet_deliver *deliver, rpcnet_function *done, void *user);
int rpcnet_typed_write(struct rpcnet_stream *s, const struct rpcnet_method *m, const void *item,
                       uint32_t wait_ms);
void *rpcnet_typed_next(struct rpcnet_stream *s, const struct rpcnet_method *m, uint32_t wait_ms);

/* Sends the only request of a new stream, and ends that direction. Returns s. Closes s and returns
 * NULL if the request cannot be encoded, or is too long. */
struct rpcnet_stream *rpcnet_typed_ask(struct rpcnet_stream *s, const struct rpcnet_method *m,
                                       const void *request);
