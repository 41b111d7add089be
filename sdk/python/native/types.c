/* sdk/python/native/types.c: the class Types, which encodes and decodes the types of one
 * definition. */
#include "python/native/types.h"

#include <stdlib.h>
#include <string.h>

#include "codec/block.h"
#include "codec/description.h"

struct types {
  PyObject head;
  PyObject *table;
  const struct rpcnet_codec *codec;
  struct rn_description *description;
  size_t count;
  /* `count` types as in the table. The entry of the map all[i] is all[count + i]. */
  struct rn_py_type *all;
};

static bool wrong_table(void) {
  PyErr_SetString(PyExc_ValueError, "the table of types is damaged: run rpcnet-gen again");
  return false;
}

/* ---- binding types to classes ---- */

/* rows: the index of each type in the table, by its address. */
static const struct rn_py_type *find(const struct types *self, PyObject *rows,
                                     const struct rpcnet_type *c) {
  PyObject *address = PyLong_FromSize_t((uintptr_t)c);
  PyObject *row = address != NULL ? PyDict_GetItem(rows, address) : NULL;
  Py_XDECREF(address);
  return row != NULL ? &self->all[PyLong_AsSize_t(row)] : NULL;
}

static PyObject *rows_of(const struct rn_description *d) {
  PyObject *rows = PyDict_New();
  for (size_t i = 0; rows != NULL && i < d->value_count; i++) {
    PyObject *address = PyLong_FromSize_t((uintptr_t)d->values[i]), *row = PyLong_FromSize_t(i);
    if (address == NULL || row == NULL || PyDict_SetItem(rows, address, row) != 0)
      Py_CLEAR(rows);
    Py_XDECREF(address);
    Py_XDECREF(row);
  }
  return rows;
}

/* names: the attribute of each field, or the maker of each variant. NULL: the type has no class. */
static bool bind_members(const struct types *self, PyObject *rows, struct rn_py_type *t,
                         PyObject *names) {
  const struct rpcnet_type *c = t->c;
  const bool is_enum = c->kind == RPCNET_KIND_ENUM;
  if (names != NULL ? (size_t)PyTuple_Size(names) != c->count : is_enum)
    return wrong_table();
  t->members = calloc(c->count, sizeof(*t->members));
  if (t->members == NULL)
    return PyErr_NoMemory() != NULL;
  for (size_t i = 0; i < c->count; i++) {
    const struct rpcnet_member *given = &c->members[i];
    struct rn_py_member *m = &t->members[i];
    PyObject *name = names != NULL ? PyTuple_GetItem(names, (Py_ssize_t)i) : NULL;
    m->type = given->type != NULL ? find(self, rows, given->type) : NULL;
    if (m->type == NULL && given->type != NULL)
      return wrong_table();
    m->maker = is_enum ? name : NULL;
    m->attribute = !is_enum ? name : m->type != NULL && !given->own_fields ? rn_py_value : NULL;
  }
  return true;
}

static bool bind(const struct types *self, PyObject *rows, size_t idx) {
  struct rn_py_type *t = &self->all[idx], *entry = &self->all[self->count + idx];
  PyObject *maker, *names;
  if (!PyArg_ParseTuple(PyTuple_GetItem(self->table, (Py_ssize_t)idx), "OO!", &maker, &PyTuple_Type,
                        &names))
    return false;
  t->c = self->description->values[idx];
  t->maker = maker != Py_None ? maker : NULL;
  if (t->c->kind == RPCNET_KIND_MAP) {
    entry->c = t->c->item;
    t->item = entry;
    return bind_members(self, rows, entry, NULL);
  }
  if (t->c->members != NULL && t->c->count > 0)
    return bind_members(self, rows, t, t->maker != NULL ? names : NULL);
  t->item = t->c->item != NULL ? find(self, rows, t->c->item) : NULL;
  return t->item != NULL || t->c->item == NULL || wrong_table();
}

/* ---- the class ---- */

static void types_dealloc(PyObject *object) {
  struct types *self = (struct types *)object;
  for (size_t i = 0; self->all != NULL && i < 2 * self->count; i++)
    free(self->all[i].members);
  free(self->all);
  rn_description_free(self->description);
  Py_XDECREF(self->table);
  rn_py_free(object);
}

static bool types_fill(struct types *self, const char *codec, const char *description) {
  struct rpcnet_why why;
  self->codec = strcmp(codec, "bincode") == 0   ? &rpcnet_bincode
                : strcmp(codec, "msgpack") == 0 ? &rpcnet_msgpack
                : strcmp(codec, "json") == 0    ? &rpcnet_json
                                                : NULL;
  self->description =
      rn_description_new(description, strlen(description), RN_DESCRIPTION_OWN, &why);
  if (self->description == NULL)
    return PyErr_Format(PyExc_ValueError, "the types cannot be read: %s", why.text);
  self->count = self->description->value_count;
  if (self->codec == NULL || self->count != (size_t)PyTuple_Size(self->table))
    return wrong_table();
  self->all = calloc(2 * self->count + 1, sizeof(*self->all));
  if (self->all == NULL)
    return PyErr_NoMemory() != NULL;
  PyObject *rows = rows_of(self->description);
  bool good = rows != NULL;
  for (size_t i = 0; good && i < self->count; i++)
    good = bind(self, rows, i);
  Py_XDECREF(rows);
  return good;
}

/* Types(codec, description, table) */
static PyObject *types_new(PyTypeObject *class, PyObject *args, PyObject *keywords) {
  const char *codec, *description;
  PyObject *table;
  (void)keywords;
  if (!PyArg_ParseTuple(args, "ssO!", &codec, &description, &PyTuple_Type, &table))
    return NULL;
  struct types *self = (struct types *)PyType_GenericAlloc(class, 0);
  if (self == NULL)
    return NULL;
  self->table = Py_NewRef(table);
  if (types_fill(self, codec, description))
    return &self->head;
  Py_DECREF(&self->head);
  return NULL;
}

/* Each method takes the index of a type, and one more argument. */
static const struct rn_py_type *type_of(PyObject *object, PyObject *const *args, Py_ssize_t count) {
  const struct types *self = (struct types *)object;
  if (!rn_py_has_args(count, 2))
    return NULL;
  const size_t idx = PyLong_AsSize_t(args[0]);
  return idx < self->count || wrong_table() ? &self->all[idx] : NULL;
}

static PyObject *types_encode(PyObject *object, PyObject *const *args, Py_ssize_t count) {
  const struct rn_py_type *type = type_of(object, args, count);
  struct rn_py_arena arena = { 0 };
  struct rn_encoded encoded;
  struct rpcnet_why why;
  PyObject *bytes = NULL;
  const void *value = type != NULL ? rn_py_to_c(&arena, type, args[1]) : NULL;
  if (value != NULL &&
      rn_encoded_init(&encoded, ((struct types *)object)->codec, type->c, value, &why)) {
    bytes = PyBytes_FromStringAndSize((const char *)encoded.data, (Py_ssize_t)encoded.len);
    rn_encoded_fini(&encoded);
  } else if (value != NULL) {
    PyErr_Format(PyExc_ValueError, "%s", why.text);
  }
  rn_py_arena_fini(&arena);
  return bytes;
}

static PyObject *types_decode(PyObject *object, PyObject *const *args, Py_ssize_t count) {
  const struct rn_py_type *type = type_of(object, args, count);
  struct rpcnet_why why;
  Py_buffer data;
  if (type == NULL || PyObject_GetBuffer(args[1], &data, PyBUF_SIMPLE) != 0)
    return NULL;
  void *value =
      rpcnet_decode(((struct types *)object)->codec, type->c, data.buf, (size_t)data.len, &why);
  PyObject *result =
      value != NULL ? rn_py_from_c(type, value) : PyErr_Format(PyExc_ValueError, "%s", why.text);
  free(value);
  PyBuffer_Release(&data);
  return result;
}

static PyObject *types_debug(PyObject *object, PyObject *const *args, Py_ssize_t count) {
  const struct rn_py_type *type = type_of(object, args, count);
  struct rn_py_arena arena = { 0 };
  PyObject *result = NULL;
  const void *value = type != NULL ? rn_py_to_c(&arena, type, args[1]) : NULL;
  if (value != NULL) {
    const size_t len = rpcnet_format(type->c, value, NULL, 0);
    char *text = malloc(len + 1);
    result = text != NULL ? rn_py_text(text, rpcnet_format(type->c, value, text, len + 1))
                          : PyErr_NoMemory();
    free(text);
  }
  rn_py_arena_fini(&arena);
  return result;
}

static PyObject *types_from_debug(PyObject *object, PyObject *const *args, Py_ssize_t count) {
  const struct rn_py_type *type = type_of(object, args, count);
  Py_ssize_t len = 0;
  const char *text = type != NULL ? PyUnicode_AsUTF8AndSize(args[1], &len) : NULL;
  if (text == NULL)
    return NULL;
  void *value = rn_debug_read(type->c, text, (size_t)len);
  PyObject *result = value != NULL ? rn_py_from_c(type, value)
                                   : PyErr_Format(PyExc_ValueError, "the text is no such value");
  free(value);
  return result;
}

static PyMethodDef methods[] = {
  RN_PY_FAST("encode", types_encode),
  RN_PY_FAST("decode", types_decode),
  RN_PY_FAST("debug", types_debug),
  RN_PY_FAST("from_debug", types_from_debug),
  { 0 },
};

PyType_Spec rn_py_types_spec = {
  .name = "rpcnet._native.Types",
  .basicsize = sizeof(struct types),
  .slots = (PyType_Slot[]){ { Py_tp_new, (void *)types_new },
                            { Py_tp_dealloc, (void *)types_dealloc },
                            { Py_tp_methods, methods },
                            { 0 } },
};
