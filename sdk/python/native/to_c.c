/* sdk/python/native/to_c.c: makes a value in C of a Python object, and checks it on the way.
 *
 * Each function returns false after an exception. On the way back, each level adds its place to a
 * path such as "orders[3].price". So a good value pays nothing for the path. */
#include "python/native/types.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "codec/form.h"

#define PATH_CHARS_MAX 200

struct rn_py_block {
  struct rn_py_block *next;
  _Alignas(16) uint8_t memory[];
};

struct making {
  struct rn_py_arena *arena;
  uint32_t depth;
  char path[PATH_CHARS_MAX];
};

static bool put(struct making *g, const struct rn_py_type *type, PyObject *o, uint8_t *value);

/* ---- the arena ---- */

/* Returns cleared memory. */
static void *take_memory(struct rn_py_arena *a, size_t count, size_t size) {
  struct rn_py_block *block = NULL;
  size_t bytes;
  if (!__builtin_mul_overflow(count, size, &bytes) && bytes < PY_SSIZE_T_MAX)
    block = calloc(1, sizeof(*block) + bytes);
  if (block == NULL)
    return PyErr_NoMemory();
  block->next = a->blocks;
  a->blocks = block;
  return block->memory;
}

/* A property may have made the object for us alone. */
static bool keep(struct rn_py_arena *a, PyObject *o) {
  if (a->kept == NULL)
    a->kept = PyList_New(0);
  return a->kept != NULL && PyList_Append(a->kept, o) == 0;
}

void rn_py_arena_fini(struct rn_py_arena *a) {
  while (a->blocks != NULL) {
    struct rn_py_block *block = a->blocks;
    a->blocks = block->next;
    free(block);
  }
  Py_CLEAR(a->kept);
}

/* ---- errors ---- */

static bool expected(const char *wanted, PyObject *o) {
  PyObject *found = PyObject_GetAttrString((PyObject *)Py_TYPE(o), "__qualname__");
  if (found != NULL)
    PyErr_Format(PyExc_TypeError, "expected %s, not %S", wanted, found);
  Py_XDECREF(found);
  return false;
}

/* A path that gets too long keeps its end. name: NULL for an index. */
static bool within(struct making *g, const char *name, size_t idx) {
  char place[PATH_CHARS_MAX];
  const size_t len = (size_t)(name != NULL ? snprintf(place, sizeof(place), ".%s", name)
                                           : snprintf(place, sizeof(place), "[%zu]", idx));
  const size_t rest = strlen(g->path) + 1;
  if (len + rest <= sizeof(g->path)) {
    memmove(g->path + len, g->path, rest);
    memcpy(g->path, place, len);
  }
  return false;
}

static void name_the_place(const char *root, const char *path) {
  const bool is_type = PyErr_ExceptionMatches(PyExc_TypeError);
  PyObject *class, *why, *traceback;
  if (path[0] == '\0' || !(is_type || PyErr_ExceptionMatches(PyExc_ValueError)))
    return;
  PyErr_Fetch(&class, &why, &traceback);
  PyErr_NormalizeException(&class, &why, &traceback);
  PyErr_Format(is_type ? PyExc_TypeError : PyExc_ValueError, "%s%s: %S", root, path, why);
  Py_XDECREF(class);
  Py_XDECREF(why);
  Py_XDECREF(traceback);
}

/* ---- numbers and texts ---- */

/* Sets the bits of an int that needs more than 63. False: it does not fit 128. */
static bool wide_bits(PyObject *number, bool negative, rpcnet_u128 *bits) {
  PyObject *half = PyLong_FromLong(64);
  PyObject *high = half != NULL ? PyNumber_Rshift(number, half) : NULL;
  if (high != NULL) {
    const uint64_t top =
        negative ? (uint64_t)PyLong_AsLongLong(high) : PyLong_AsUnsignedLongLong(high);
    *bits = (rpcnet_u128)top << 64 | PyLong_AsUnsignedLongLongMask(number);
  }
  Py_XDECREF(half);
  Py_XDECREF(high);
  return PyErr_Occurred() == NULL;
}

static bool put_integer(const struct rpcnet_type *c, PyObject *o, uint8_t *value) {
  if (!PyIndex_Check(o))
    return expected("int", o);
  PyObject *number = PyNumber_Index(o);
  if (number == NULL)
    return false;
  const bool is_signed = c->kind == RPCNET_KIND_INT;
  int beyond;
  const long long small = PyLong_AsLongLongAndOverflow(number, &beyond);
  const bool negative = beyond != 0 ? beyond < 0 : small < 0;
  rpcnet_u128 bits = (rpcnet_u128)(rpcnet_i128)small;
  const bool known = beyond == 0 || wide_bits(number, negative, &bits);
  Py_DECREF(number);
  const rpcnet_u128 most = ~(rpcnet_u128)0 >> (128 - 8 * c->size + is_signed);
  if (!known || (negative ? !is_signed || ~bits > most : bits > most)) {
    PyErr_Clear();
    return PyErr_Format(PyExc_ValueError, "the number does not fit %c%zu", is_signed ? 'i' : 'u',
                        8 * c->size);
  }
  memcpy(value, &bits, c->size);
  return true;
}

static bool put_float(const struct rpcnet_type *c, PyObject *o, uint8_t *value) {
  if (!PyNumber_Check(o))
    return expected("float", o);
  const double wide = PyFloat_AsDouble(o);
  const float narrow = (float)wide;
  if (wide == -1.0 && PyErr_Occurred() != NULL)
    return false;
  if (c->size == sizeof(narrow) && isinf(narrow) && !isinf(wide))
    return PyErr_Format(PyExc_ValueError, "the number does not fit f32");
  memcpy(value, c->size == sizeof(narrow) ? (const void *)&narrow : &wide, c->size);
  return true;
}

static bool put_char(PyObject *o, uint8_t *value) {
  if (!PyUnicode_Check(o))
    return expected("str", o);
  if (PyUnicode_GetLength(o) != 1)
    return PyErr_Format(PyExc_ValueError, "expected one character");
  *(uint32_t *)value = PyUnicode_ReadChar(o, 0);
  return true;
}

static bool put_string(struct making *g, PyObject *o, struct rpcnet_str *value) {
  Py_ssize_t len = 0;
  if (!PyUnicode_Check(o))
    return expected("str", o);
  value->data = PyUnicode_AsUTF8AndSize(o, &len);
  value->len = (size_t)len;
  return value->data != NULL && keep(g->arena, o);
}

/* Vec<u8>, and [u8; N]. */
static bool put_bytes(struct making *g, const struct rpcnet_type *c, PyObject *o, uint8_t *value) {
  if (!PyObject_CheckBuffer(o))
    return expected("bytes", o);
  PyObject *bytes = PyBytes_FromObject(o);
  if (bytes == NULL)
    return false;
  const struct rpcnet_bytes all = { (const uint8_t *)PyBytes_AsString(bytes),
                                    (size_t)PyBytes_Size(bytes) };
  const bool kept = keep(g->arena, bytes);
  Py_DECREF(bytes);
  if (!kept)
    return false;
  if (c->kind != RPCNET_KIND_ARRAY)
    *(struct rpcnet_bytes *)value = all;
  else if (all.len == c->count)
    memcpy(value, all.data, all.len);
  else
    return PyErr_Format(PyExc_ValueError, "expected %zu bytes, not %zu", c->count, all.len);
  return true;
}

/* ---- collections ---- */

/* A set of Python has no order. Sorted, it has the bytes of a BTreeSet. */
static PyObject *items_of_set(PyObject *o) {
  PyObject *list = PySequence_List(o);
  if (list != NULL && PyAnySet_CheckExact(o) && PyList_Sort(list) != 0 &&
      PyErr_ExceptionMatches(PyExc_TypeError))
    PyErr_Clear();
  PyObject *items = list != NULL && PyErr_Occurred() == NULL ? PyList_AsTuple(list) : NULL;
  Py_XDECREF(list);
  return items;
}

/* Returns a tuple, which the user's code cannot change under us. */
static PyObject *items_of(enum rpcnet_kind kind, PyObject *o) {
  const bool is_map =
      PyDict_Check(o) || (kind == RPCNET_KIND_MAP && PyObject_HasAttrString(o, "items"));
  if (kind == RPCNET_KIND_MAP && is_map) {
    PyObject *list = PyMapping_Items(o), *items = list != NULL ? PySequence_Tuple(list) : NULL;
    Py_XDECREF(list);
    return items;
  }
  if (kind == RPCNET_KIND_MAP || is_map || PyUnicode_Check(o) ||
      PyType_GetSlot(Py_TYPE(o), Py_tp_iter) == NULL) {
    (void)expected(kind == RPCNET_KIND_MAP     ? "dict"
                   : kind == RPCNET_KIND_SET   ? "set"
                   : kind == RPCNET_KIND_TUPLE ? "tuple"
                                               : "list",
                   o);
    return NULL;
  }
  return kind == RPCNET_KIND_SET ? items_of_set(o) : PySequence_Tuple(o);
}

static bool put_each(struct making *g, const struct rn_py_type *type, PyObject *items,
                     uint8_t *value) {
  const struct rpcnet_type *c = type->c;
  const size_t count = (size_t)PyTuple_Size(items);
  const bool in_place = c->kind == RPCNET_KIND_ARRAY || c->kind == RPCNET_KIND_TUPLE;
  if (in_place && count != c->count)
    return PyErr_Format(PyExc_ValueError, "expected %zu items, not %zu", c->count, count);
  uint8_t *first = in_place ? value : take_memory(g->arena, count, c->item->size);
  if (first == NULL)
    return false;
  if (!in_place)
    memcpy(value, &(struct rn_items){ first, count }, sizeof(struct rn_items));
  for (size_t i = 0; i < count; i++) {
    PyObject *item = PyTuple_GetItem(items, (Py_ssize_t)i);
    if (c->kind != RPCNET_KIND_TUPLE
            ? !put(g, type->item, item, first + i * c->item->size)
            : !put(g, type->members[i].type, item, first + c->members[i].offset))
      return within(g, c->kind == RPCNET_KIND_TUPLE ? c->members[i].name : NULL, i);
  }
  return true;
}

static bool put_items(struct making *g, const struct rn_py_type *type, PyObject *o,
                      uint8_t *value) {
  PyObject *items = items_of(type->c->kind, o);
  const bool good = items != NULL && put_each(g, type, items, value);
  Py_XDECREF(items);
  return good;
}

/* ---- structs and enums ---- */

static bool is_instance(PyObject *o, PyObject *class) {
  return PyType_Check(class) && PyObject_TypeCheck(o, (PyTypeObject *)class);
}

static bool put_member(struct making *g, const struct rn_py_type *type, size_t idx, PyObject *o,
                       uint8_t *value) {
  const struct rn_py_member *m = &type->members[idx];
  value += type->c->members[idx].offset;
  if (m->attribute == NULL)
    return m->type == NULL || put(g, m->type, o, value);
  PyObject *part = PyObject_GetAttr(o, m->attribute);
  if (part == NULL)
    return false;
  const bool good = put(g, m->type, part, value);
  Py_DECREF(part);
  return good || within(g, PyUnicode_AsUTF8AndSize(m->attribute, NULL), idx);
}

static bool put_record(struct making *g, const struct rn_py_type *type, PyObject *o,
                       uint8_t *value) {
  if (type->maker == NULL && type->c->transparent)
    return put(g, type->members[0].type, o, value);
  if (type->maker == NULL && type->c->kind == RPCNET_KIND_UNIT_STRUCT)
    return o == Py_None || expected("None", o);
  if (type->maker == NULL)
    return put_items(g, type, o, value);
  if (!is_instance(o, type->maker))
    return expected(type->c->name != NULL ? type->c->name : "a range", o);
  for (size_t i = 0; i < type->c->count; i++)
    if (!put_member(g, type, i, o, value))
      return false;
  return true;
}

static bool put_enum(struct making *g, const struct rn_py_type *type, PyObject *o, uint8_t *value) {
  for (uint32_t tag = 0; tag < type->c->count; tag++) {
    if (o == type->members[tag].maker || is_instance(o, type->members[tag].maker)) {
      if (PyType_Check(o))
        return PyErr_Format(PyExc_TypeError, "expected an instance, not the class %R", o);
      memcpy(value, &tag, sizeof(tag));
      return put_member(g, type, tag, o, value);
    }
  }
  char wanted[100];
  (void)snprintf(wanted, sizeof(wanted), "a variant of %s",
                 type->c->name != NULL ? type->c->name : "the enum");
  return expected(wanted, o);
}

static bool put_option(struct making *g, const struct rn_py_type *type, PyObject *o,
                       uint8_t *value) {
  *value = o != Py_None;
  if (o == Py_None)
    return true;
  const bool wrapped = type->maker != NULL && is_instance(o, type->maker);
  PyObject *inner = wrapped ? PyObject_GetAttr(o, rn_py_value) : Py_NewRef(o);
  const bool good = inner != NULL && put(g, type->item, inner, value + type->c->item_offset);
  Py_XDECREF(inner);
  return good;
}

static bool put_packed(const struct rn_py_type *type, PyObject *o, uint8_t *value) {
  PyObject *packed = PyObject_CallMethod(type->maker, "pack", "(O)", o);
  if (packed == NULL)
    return false;
  const bool fits = PyBytes_Size(packed) == (Py_ssize_t)type->c->size;
  if (fits)
    memcpy(value, PyBytes_AsString(packed), type->c->size);
  Py_DECREF(packed);
  return fits || PyErr_Format(PyExc_SystemError, "pack has made a value of a wrong size");
}

static bool put_form(struct making *g, const struct rn_py_type *type, PyObject *o, uint8_t *value) {
  const struct rpcnet_form *form = type->c->form;
  if (type->maker != NULL ? !put_packed(type, o, value)
                          : !put(g, &(struct rn_py_type){ .c = form->shape }, o, value))
    return false;
  const char *wrong = rn_form_wrong(form, value);
  return wrong == NULL || PyErr_Format(PyExc_ValueError, "%s", wrong);
}

/* ---- any value ---- */

static bool put_kind(struct making *g, const struct rn_py_type *type, PyObject *o, uint8_t *value) {
  const struct rpcnet_type *c = type->c;
  switch (c->kind) {
  case RPCNET_KIND_UNIT:
    return o == Py_None || expected("None", o);
  case RPCNET_KIND_BOOL:
    *value = o == Py_True;
    return PyBool_Check(o) || expected("bool", o);
  case RPCNET_KIND_UINT:
  case RPCNET_KIND_INT:
    return put_integer(c, o, value);
  case RPCNET_KIND_FLOAT:
    return put_float(c, o, value);
  case RPCNET_KIND_CHAR:
    return put_char(o, value);
  case RPCNET_KIND_STRING:
    return put_string(g, o, (struct rpcnet_str *)value);
  case RPCNET_KIND_BYTES:
  case RPCNET_KIND_ARRAY:
    return rn_py_is_bytes(c) ? put_bytes(g, c, o, value) : put_items(g, type, o, value);
  case RPCNET_KIND_SEQ:
  case RPCNET_KIND_SET:
  case RPCNET_KIND_MAP:
    return put_items(g, type, o, value);
  case RPCNET_KIND_OPTION:
    return put_option(g, type, o, value);
  case RPCNET_KIND_BOX:
    *(void **)value = take_memory(g->arena, 1, c->item->size);
    return *(void **)value != NULL && put(g, type->item, o, *(void **)value);
  case RPCNET_KIND_UNIT_STRUCT:
  case RPCNET_KIND_TUPLE:
  case RPCNET_KIND_STRUCT:
    return put_record(g, type, o, value);
  case RPCNET_KIND_ENUM:
    return put_enum(g, type, o, value);
  case RPCNET_KIND_FORM:
    return put_form(g, type, o, value);
  }
  return false;
}

static bool put(struct making *g, const struct rn_py_type *type, PyObject *o, uint8_t *value) {
  if (g->depth == RN_PY_DEPTH_MAX)
    return PyErr_Format(PyExc_ValueError, "the value is nested too deep, or contains itself");
  g->depth++;
  const bool good = put_kind(g, type, o, value);
  g->depth--;
  return good;
}

const void *rn_py_to_c(struct rn_py_arena *a, const struct rn_py_type *type, PyObject *object) {
  struct making g;
  g.arena = a;
  g.depth = 0;
  g.path[0] = '\0';
  uint8_t *value = take_memory(a, 1, type->c->size);
  if (value == NULL || put(&g, type, object, value))
    return value;
  name_the_place(type->c->name != NULL ? type->c->name : "value", g.path);
  return NULL;
}
