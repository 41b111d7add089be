/* sdk/python/native/types.h: the types of a typed service, in Python and in C.
 *
 *   Python object --to_c.c--> value in C --librpcnet-codec--> bytes
 *   Python object <--from_c.c-- value in C <--librpcnet-codec-- bytes
 *
 * So Python has no codec of its own. types.c binds the types of a description to the classes
 * that rpcnet-gen has written. sdk/python/rpcnet/table.py makes the table for that. */
#pragma once
#include "python/native/native.h"

#include <rpcnet/generated.h>

#define RN_PY_DEPTH_MAX 4000u /* of types within types, as in lib/codec/model_read.c */

struct rn_py_type;

/* A field, or a variant. */
struct rn_py_member {
  const struct rn_py_type *type; /* NULL: a variant without a value */
  PyObject *attribute; /* that holds the value; NULL: there is none, or it is the object */
  PyObject *maker;     /* of a variant: its class, or its member of an enum.Enum */
};

/* The objects belong to the table, which lasts as long as this does. */
struct rn_py_type {
  const struct rpcnet_type *c;
  const struct rn_py_type *item;
  struct rn_py_member *members;
  /* A struct: its class; NULL if it is a tuple, or is its only member. A set: its class. An Option:
   * the class Some, if its item can be None. A type of the library: an object with the methods
   * `pack` and `unpack`; NULL if it is an int or bytes. */
  PyObject *maker;
};

/* Memory and objects that a value in C points to. */
struct rn_py_arena {
  struct rn_py_block *blocks;
  PyObject *kept; /* a list; NULL: none so far */
};

/* Returns the value in C, valid until rn_py_arena_fini; NULL with an exception that names the
 * field. */
const void *rn_py_to_c(struct rn_py_arena *a, const struct rn_py_type *type, PyObject *object);
void rn_py_arena_fini(struct rn_py_arena *a);

/* Returns a new object; NULL with an exception. */
PyObject *rn_py_from_c(const struct rn_py_type *type, const void *value);

/* Whether a value is `bytes` in Python: a Vec<u8>, or a [u8; N]. */
static inline bool rn_py_is_bytes(const struct rpcnet_type *c) {
  return c->kind == RPCNET_KIND_BYTES ||
         (c->kind == RPCNET_KIND_ARRAY && c->item->kind == RPCNET_KIND_UINT && c->item->size == 1);
}
