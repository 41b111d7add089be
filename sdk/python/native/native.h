/* sdk/python/native/native.h: what the files of the module rpcnet._native share.
 *
 *   module.c   the module, and these helpers
 *   client.c   Client and Stream: rpcnet/client.h and rpcnet/cluster.h
 *   options.c  the options of a call, and its answer
 *   service.c  App and Call: rpcnet/app.h and rpcnet/service.h
 *   types.h    Types: rpcnet/codec.h
 *
 * python/rpcnet/_native.pyi has the signatures. The module is thin: what users see is in Python. It
 * uses only the stable ABI of Python 3.10, and buffers, so one build serves each later version.
 *
 * The libraries' callbacks run no Python code, which could raise or let another thread in. They
 * append to a list of events, which Python handles afterwards. The GIL guards all fields. */
#pragma once
#define PY_SSIZE_T_CLEAN
#include <Python.h>

#include <stdbool.h>
#include <stdint.h>

#include <rpcnet/context.h>

/* The headers of Python 3.13 forget two things that 3.10 needs, whatever Py_LIMITED_API says: None
 * is counted there, and formats with '#' work only in the variants of these functions. */
#undef Py_RETURN_NONE
#define Py_RETURN_NONE return Py_NewRef(Py_None)
#if PY_VERSION_HEX >= 0x030d0000
int rn_py_parse(PyObject *args, const char *format, ...) __asm__("_PyArg_ParseTuple_SizeT");
PyObject *rn_py_build(const char *format, ...) __asm__("_Py_BuildValue_SizeT");
PyObject *rn_py_call(PyObject *o, const char *name, const char *format,
                     ...) __asm__("_PyObject_CallMethod_SizeT");
#define PyArg_ParseTuple    rn_py_parse
#define Py_BuildValue       rn_py_build
#define PyObject_CallMethod rn_py_call
#endif

/* Buffers joined the stable ABI in Python 3.11. Python 3.10 exports the same functions with the
 * same struct, but its limited API hides them. Without them, each array would be copied again. */
#ifndef PyBUF_SIMPLE
#define PyBUF_SIMPLE 0
typedef struct {
  void *buf;
  PyObject *obj;
  Py_ssize_t len, itemsize;
  int readonly, ndim;
  char *format;
  Py_ssize_t *shape, *strides, *suboffsets;
  void *internal;
} Py_buffer;
PyAPI_FUNC(int) PyObject_CheckBuffer(PyObject *object);
PyAPI_FUNC(int) PyObject_GetBuffer(PyObject *object, Py_buffer *view, int flags);
PyAPI_FUNC(void) PyBuffer_Release(Py_buffer *view);
#endif

#define RN_PY_FAST(name, function)                                                                 \
  { name, (PyCFunction)(void (*)(void))(function), METH_FASTCALL, NULL }
#define RN_PY_ARGS(name, function) { name, function, METH_VARARGS, NULL }
#define RN_PY_BARE(name, function) { name, function, METH_NOARGS, NULL }

extern PyType_Spec rn_py_client_spec, rn_py_stream_spec, rn_py_app_spec, rn_py_call_spec,
    rn_py_types_spec;
extern PyTypeObject *rn_py_stream_class, *rn_py_call_class;
extern PyObject *rn_py_value; /* the str "value" */

/* Frees an instance of one of these classes. */
void rn_py_free(PyObject *object);

/* Returns false with a TypeError unless count is as wanted. */
bool rn_py_has_args(Py_ssize_t count, Py_ssize_t wanted);

/* Returns a str of any bytes. Bytes that are not UTF-8 become U+FFFD. */
PyObject *rn_py_text(const void *data, size_t len);

/* Returns a tuple of (str, bytes). */
PyObject *rn_py_metadata(const struct rpcnet_metadata *entries, size_t count);

/* For callbacks: appends an event, and drops it. NULL is reported as an unraisable error. */
void rn_py_tell(PyObject *events, PyObject *event);

/* service.c: returns a Call as the parent of other calls; NULL with an exception. */
const struct rpcnet_parent *rn_py_call_parent(PyObject *call);
