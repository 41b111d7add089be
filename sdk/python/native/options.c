/* sdk/python/native/options.c */
#include "python/native/options.h"

#include <stdlib.h>
#include <string.h>

static bool take_metadata(struct rn_py_options *o, PyObject *pairs) {
  const size_t count = (size_t)PyTuple_Size(pairs);
  if (count == 0)
    return true;
  o->metadata = calloc(count, sizeof(*o->metadata));
  if (o->metadata == NULL)
    return PyErr_NoMemory() != NULL;
  o->call.metadata = o->metadata;
  o->call.metadata_count = count;
  for (size_t i = 0; i < count; i++) {
    struct rpcnet_metadata *e = &o->metadata[i];
    Py_ssize_t len;
    if (!PyArg_ParseTuple(PyTuple_GetItem(pairs, (Py_ssize_t)i), "sy#", &e->key, &e->value, &len))
      return false;
    e->len = (size_t)len;
  }
  return true;
}

/* A converter for the text of a trace header, which others have written: no text is an error. One
 * with a NUL or a surrogate counts as empty. */
static int take_header(PyObject *given, void *out) {
  const char **text = (const char **)out;
  Py_ssize_t len = 0;
  *text = NULL;
  if (given == Py_None)
    return 1;
  if (!PyUnicode_Check(given)) {
    PyErr_SetString(PyExc_TypeError, "traceparent and tracestate must be str or None");
    return 0;
  }
  *text = PyUnicode_AsUTF8AndSize(given, &len);
  if (*text == NULL || strlen(*text) != (size_t)len) {
    PyErr_Clear();
    *text = "";
  }
  return 1;
}

bool rn_py_options_init(struct rn_py_options *o, PyObject *given) {
  *o = (struct rn_py_options){ .call = { RPCNET_SIZE(o->call) },
                               .choice = { RPCNET_SIZE(o->choice) } };
  if (given == Py_None)
    return true;
  PyObject *metadata, *parent;
  const char *traceparent;
  Py_ssize_t key_len;
  if (!PyArg_ParseTuple(given, "IO!z#O&O&Ozz", &o->call.timeout_ms, &PyTuple_Type, &metadata,
                        &o->call.hash_key, &key_len, take_header, &traceparent, take_header,
                        &o->call.trace_state, &parent, &o->choice.tags, &o->choice.worker))
    return false;
  o->call.hash_key_len = (size_t)key_len;
  if (o->choice.tags != NULL || o->choice.worker != NULL)
    o->call.choice = &o->choice;
  if (traceparent != NULL && rpcnet_trace_parse(traceparent, &o->trace))
    o->call.trace = &o->trace;
  else if (traceparent != NULL) /* W3C Trace Context says to ignore both headers */
    o->call.trace_state = NULL;
  if (!take_metadata(o, metadata))
    return false;
  o->call.parent = parent != Py_None ? rn_py_call_parent(parent) : NULL;
  return parent == Py_None || o->call.parent != NULL;
}

void rn_py_options_fini(struct rn_py_options *o) { free(o->metadata); }

static PyObject *text_of(const char *text) {
  return rn_py_text(text, text != NULL ? strlen(text) : 0);
}

PyObject *rn_py_worker(const struct rpcnet_worker *w) {
  if (w == NULL)
    return Py_NewRef(Py_None);
  return Py_BuildValue("NNNKKKKINNI", text_of(w->id), text_of(w->address), text_of(w->tags),
                       (unsigned long long)w->calls, (unsigned long long)w->failures,
                       (unsigned long long)w->waits, (unsigned long long)w->connections,
                       w->in_flight, PyBool_FromLong(w->connected), PyBool_FromLong(w->down),
                       w->rtt_us);
}

static PyObject *each_of(const struct rpcnet_answer *a) {
  PyObject *each = PyTuple_New((Py_ssize_t)a->count);
  for (size_t i = 0; each != NULL && i < a->count; i++) {
    PyObject *one = rn_py_answer(a->each[i], true);
    if (one == NULL || PyTuple_SetItem(each, (Py_ssize_t)i, one) != 0)
      Py_CLEAR(each);
  }
  return each;
}

PyObject *rn_py_answer(const struct rpcnet_answer *a, bool whole) {
  PyObject *data = PyBytes_FromStringAndSize(a->data, (Py_ssize_t)a->len);
  if (data == NULL || (!whole && a->status == RPCNET_ANSWER_OK && a->metadata_count == 0 &&
                       a->count == 0 && a->failed_item == 0))
    return data;
  return Py_BuildValue("iiNNNy#NN", a->status, a->code, data, PyBool_FromLong(a->may_have_run),
                       rn_py_metadata(a->metadata, a->metadata_count), a->details,
                       (Py_ssize_t)a->details_len, rn_py_worker(a->worker), each_of(a));
}
