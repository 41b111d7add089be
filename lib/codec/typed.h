/* lib/codec/typed.h: converts the messages of a typed method from and to JSON. */
#pragma once
#include <stdbool.h>

#include <rpcnet/client.h>

#include "codec/description.h"

/* The same description twice. A value is read with the types of one, and written with the other. */
struct rn_typed {
  struct rn_description *wire, *people;
  uint64_t schema; /* for the owner: the hash of the description, as in wire/schema.h */
  size_t
      memory_bytes; /* the most that one conversion takes, with its result; the owner may set it */
};

struct rn_message {
  char *data; /* from malloc */
  size_t len;
  bool is_too_large; /* a conversion has failed for rn_typed.memory_bytes */
};

/* Reads the description of this method. False: why says what is wrong with it. In both cases
 * rn_typed_fini follows. */
bool rn_typed_init(struct rn_typed *t, const char *method, const void *text, size_t len,
                   struct rpcnet_why *why);
void rn_typed_fini(struct rn_typed *t);

/* Converts JSON to a request, or to an item of one. json NULL: the request that has no fields.
 * False: why names the field that is wrong. */
bool rn_typed_request(const struct rn_typed *t, const char *json, size_t len,
                      struct rn_message *out, struct rpcnet_why *why);

/* Converts a response, or an item of one, to a line of JSON without its newline. *is_error: it is
 * an error of the service. False: why says what is wrong with the bytes. */
bool rn_typed_response(const struct rn_typed *t, const void *data, size_t len,
                       struct rn_message *out, bool *is_error, struct rpcnet_why *why);

/* Converts an answer that is an error of the service to {"Err":...}. False: it is another error. */
bool rn_typed_error(const struct rn_typed *t, const struct rpcnet_answer *a,
                    struct rn_message *out);
