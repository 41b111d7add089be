/* sdk/python/native/from_c.c: makes a Python object of a value that librpcnet-codec has decoded.
 *
 * The codec has checked the value, and has limited its depth. `hashed` says that the object is part
 * of a key, or of an item of a set: a list is a tuple there. */
#include "python/native/types.h"

#include "codec/form.h"

static PyObject *get(const struct rn_py_type *type, const uint8_t *value, bool hashed);

static PyObject *get_integer(const struct rpcnet_type *c, const uint8_t *value) {
  const struct rn_integer v = rn_codec_integer(c, value);
  if (v.magnitude <= INT64_MAX)
    return PyLong_FromLongLong(v.negative ? -(long long)v.magnitude : (long long)v.magnitude);
  char digits[40];
  (void)snprintf(digits, sizeof(digits), "%s%llx%016llx", v.negative ? "-" : "",
                 (unsigned long long)(v.magnitude >> 64), (unsigned long long)v.magnitude);
  return PyLong_FromString(digits, NULL, 16);
}

/* Returns maker(argument), and drops the argument, which may be NULL. */
static PyObject *wrap(PyObject *maker, PyObject *argument) {
  PyObject *made = argument != NULL ? PyObject_CallFunctionObjArgs(maker, argument, NULL) : NULL;
  Py_XDECREF(argument);
  return made;
}

/* ---- collections ---- */

static PyObject *get_bytes(const struct rpcnet_type *c, const uint8_t *value) {
  const struct rn_items all = rn_codec_items(c, value);
  return PyBytes_FromStringAndSize((const char *)all.items, (Py_ssize_t)all.len);
}

static PyObject *get_items(const struct rn_py_type *type, const uint8_t *value, bool hashed) {
  if (rn_py_is_bytes(type->c))
    return get_bytes(type->c, value);
  const struct rn_items all = rn_codec_items(type->c, value);
  PyObject *items = hashed ? PyTuple_New((Py_ssize_t)all.len) : PyList_New((Py_ssize_t)all.len);
  for (size_t i = 0; items != NULL && i < all.len; i++) {
    PyObject *item = get(type->item, all.items + i * type->item->c->size, hashed);
    if (item == NULL ||
        (hashed ? PyTuple_SetItem : PyList_SetItem)(items, (Py_ssize_t)i, item) != 0)
      Py_CLEAR(items);
  }
  return items;
}

static PyObject *get_map(const struct rn_py_type *type, const uint8_t *value) {
  const struct rn_items all = rn_codec_items(type->c, value);
  const struct rn_py_type *entry = type->item;
  PyObject *map = PyDict_New();
  for (size_t i = 0; map != NULL && i < all.len; i++) {
    const uint8_t *at = all.items + i * entry->c->size;
    PyObject *key = get(entry->members[0].type, at + entry->c->members[0].offset, true);
    PyObject *item =
        key != NULL ? get(entry->members[1].type, at + entry->c->members[1].offset, false) : NULL;
    if (item == NULL || PyDict_SetItem(map, key, item) != 0)
      Py_CLEAR(map);
    Py_XDECREF(key);
    Py_XDECREF(item);
  }
  return map;
}

static PyObject *get_tuple(const struct rn_py_type *type, const uint8_t *value, bool hashed) {
  PyObject *tuple = PyTuple_New((Py_ssize_t)type->c->count);
  for (size_t i = 0; tuple != NULL && i < type->c->count; i++) {
    PyObject *item = get(type->members[i].type, value + type->c->members[i].offset, hashed);
    if (item == NULL || PyTuple_SetItem(tuple, (Py_ssize_t)i, item) != 0)
      Py_CLEAR(tuple);
  }
  return tuple;
}

/* ---- structs and enums ---- */

/* Makes an instance with `count` members from `first` on. Like pickle, it skips __init__, which
 * would only assign them. */
static PyObject *get_instance(PyObject *class, const struct rn_py_type *type, size_t first,
                              size_t count, const uint8_t *value, bool hashed) {
  const newfunc make = (newfunc)PyType_GetSlot((PyTypeObject *)class, Py_tp_new);
  PyObject *nothing = PyTuple_New(0); /* shared, so this cannot fail */
  PyObject *o = make((PyTypeObject *)class, nothing, NULL);
  Py_DECREF(nothing);
  for (size_t i = first; o != NULL && i < first + count; i++) {
    PyObject *part = get(type->members[i].type, value + type->c->members[i].offset, hashed);
    if (part == NULL || PyObject_GenericSetAttr(o, type->members[i].attribute, part) != 0)
      Py_CLEAR(o);
    Py_XDECREF(part);
  }
  return o;
}

static PyObject *get_record(const struct rn_py_type *type, const uint8_t *value, bool hashed) {
  if (type->maker != NULL)
    return get_instance(type->maker, type, 0, type->c->count, value, hashed);
  if (type->c->transparent)
    return get(type->members[0].type, value, hashed);
  return type->c->kind == RPCNET_KIND_TUPLE ? get_tuple(type, value, hashed) : Py_NewRef(Py_None);
}

static PyObject *get_enum(const struct rn_py_type *type, const uint8_t *value, bool hashed) {
  const size_t tag = *(const uint32_t *)value;
  const struct rn_py_member *m = &type->members[tag];
  if (m->type != NULL && m->attribute == NULL)
    return get(m->type, value + type->c->members[tag].offset, hashed);
  if (!PyType_Check(m->maker))
    return Py_NewRef(m->maker);
  return get_instance(m->maker, type, tag, m->type != NULL, value, hashed);
}

/* ---- any value ---- */

/* A type of the library that has no maker is an int or bytes. */
static PyObject *get_form(const struct rn_py_type *type, const uint8_t *value) {
  if (type->maker != NULL)
    return PyObject_CallMethod(type->maker, "unpack", "y#", value, (Py_ssize_t)type->c->size);
  const struct rpcnet_type *shape = type->c->form->shape;
  return rn_py_is_bytes(shape) ? get_bytes(shape, value) : get_integer(shape, value);
}

static PyObject *get(const struct rn_py_type *type, const uint8_t *value, bool hashed) {
  const struct rpcnet_type *c = type->c;
  switch (c->kind) {
  case RPCNET_KIND_UNIT:
    break;
  case RPCNET_KIND_BOOL:
    return PyBool_FromLong(*value);
  case RPCNET_KIND_UINT:
  case RPCNET_KIND_INT:
    return get_integer(c, value);
  case RPCNET_KIND_FLOAT:
    return PyFloat_FromDouble(rn_codec_float(c, value));
  case RPCNET_KIND_CHAR:
    return PyUnicode_FromOrdinal(*(const int *)value);
  case RPCNET_KIND_STRING:
    return rn_py_text(((const struct rpcnet_str *)value)->data,
                      ((const struct rpcnet_str *)value)->len);
  case RPCNET_KIND_BYTES:
  case RPCNET_KIND_SEQ:
  case RPCNET_KIND_ARRAY:
    return get_items(type, value, hashed);
  case RPCNET_KIND_SET:
    return wrap(type->maker, get_items(type, value, true));
  case RPCNET_KIND_MAP:
    return get_map(type, value);
  case RPCNET_KIND_OPTION:
    if (*value == 0)
      break;
    PyObject *inner = get(type->item, value + c->item_offset, hashed);
    return type->maker != NULL ? wrap(type->maker, inner) : inner;
  case RPCNET_KIND_BOX:
    return get(type->item, *(const uint8_t *const *)value, hashed);
  case RPCNET_KIND_UNIT_STRUCT:
  case RPCNET_KIND_TUPLE:
  case RPCNET_KIND_STRUCT:
    return get_record(type, value, hashed);
  case RPCNET_KIND_ENUM:
    return get_enum(type, value, hashed);
  case RPCNET_KIND_FORM:
    return get_form(type, value);
  }
  return Py_NewRef(Py_None);
}

PyObject *rn_py_from_c(const struct rn_py_type *type, const void *value) {
  return get(type, value, false);
}
