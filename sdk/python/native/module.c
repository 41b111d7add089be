/* sdk/python/native/module.c */
#include "python/native/native.h"

PyTypeObject *rn_py_stream_class, *rn_py_call_class;
PyObject *rn_py_value;

void rn_py_free(PyObject *object) {
  PyTypeObject *class = Py_TYPE(object);
  ((freefunc)PyType_GetSlot(class, Py_tp_free))(object);
  Py_DECREF((PyObject *)class);
}

bool rn_py_has_args(Py_ssize_t count, Py_ssize_t wanted) {
  return count == wanted ||
         PyErr_Format(PyExc_TypeError, "expected %zd arguments, got %zd", wanted, count);
}

PyObject *rn_py_text(const void *data, size_t len) {
  return PyUnicode_DecodeUTF8(len > 0 ? data : "", (Py_ssize_t)len, "replace");
}

PyObject *rn_py_metadata(const struct rpcnet_metadata *entries, size_t count) {
  PyObject *all = PyTuple_New((Py_ssize_t)count);
  for (size_t i = 0; all != NULL && i < count; i++) {
    const struct rpcnet_metadata *e = &entries[i];
    PyObject *pair = Py_BuildValue("sy#", e->key, e->len > 0 ? e->value : "", (Py_ssize_t)e->len);
    if (pair == NULL || PyTuple_SetItem(all, (Py_ssize_t)i, pair) != 0)
      Py_CLEAR(all);
  }
  return all;
}

void rn_py_tell(PyObject *events, PyObject *event) {
  if (event == NULL || PyList_Append(events, event) != 0)
    PyErr_WriteUnraisable(NULL);
  Py_XDECREF(event);
}

/* Returns the class, which lasts as long as the process. */
static PyTypeObject *add_class(PyObject *module, PyType_Spec *spec) {
  PyTypeObject *class = PyErr_Occurred() == NULL ? (PyTypeObject *)PyType_FromSpec(spec) : NULL;
  return class != NULL && PyModule_AddType(module, class) == 0 ? class : NULL;
}

PyMODINIT_FUNC PyInit__native(void);
PyMODINIT_FUNC PyInit__native(void) {
  static struct PyModuleDef definition = { PyModuleDef_HEAD_INIT, .m_name = "rpcnet._native",
                                           .m_size = -1 };
  rn_py_value = PyUnicode_InternFromString("value");
  PyObject *module = rn_py_value != NULL ? PyModule_Create(&definition) : NULL;
  if (module == NULL)
    return NULL;
  (void)add_class(module, &rn_py_client_spec);
  (void)add_class(module, &rn_py_app_spec);
  (void)add_class(module, &rn_py_types_spec);
  rn_py_stream_class = add_class(module, &rn_py_stream_spec);
  rn_py_call_class = add_class(module, &rn_py_call_spec);
  if (rn_py_call_class == NULL || PyModule_AddStringConstant(module, "VERSION", RN_VERSION) != 0)
    Py_CLEAR(module);
  return module;
}
