/* sdk/python/native/service.c: the classes App and Call.
 *
 * The library's state of a call holds a reference to its Call, until the call is finished. Any
 * thread may use a Call. Once it is finished, its methods do nothing. */
#include "python/native/native.h"

#include <string.h>

#include <rpcnet/app.h>

#define TURN_MESSAGES 256u        /* then the event loop does its other work */
#define UNREAD_BYTES  (64u << 10) /* of a stream: with more, flow control holds the caller back */
#define ITEM_BYTES    64u         /* what an item costs in Python besides its bytes */

/* sdk/python/rpcnet/service.py has the same numbers. */
enum event { EVENT_REQUEST, EVENT_OPEN, EVENT_ITEM, EVENT_END, EVENT_WRITABLE, EVENT_CANCEL };

struct app {
  PyObject head;
  struct rpcnet_app *app;
  PyObject *events; /* (call, enum event, bytes or None) */
  PyTypeObject *call_class;
};

struct call {
  PyObject head;
  struct rpcnet_call *c; /* NULL: finished */
  size_t unread_bytes;
  bool refused; /* an item, because of unread_bytes */
};

/* ---- events ---- */

static void tell(struct rpcnet_call *c, enum event event, const void *data, size_t len) {
  const struct app *app = rpcnet_call_user(c);
  PyObject *call = rpcnet_call_state(c);
  if (call != NULL)
    rn_py_tell(app->events, Py_BuildValue("Oiy#", call, event, data, (Py_ssize_t)len));
}

static void on_end(struct rpcnet_call *c) { tell(c, EVENT_END, NULL, 0); }
static void on_writable(struct rpcnet_call *c) { tell(c, EVENT_WRITABLE, NULL, 0); }
static void on_cancel(struct rpcnet_call *c) { tell(c, EVENT_CANCEL, NULL, 0); }

static bool begin(struct rpcnet_call *c) {
  const struct app *app = rpcnet_call_user(c);
  struct call *call = (struct call *)PyType_GenericAlloc(app->call_class, 0);
  if (call == NULL) {
    PyErr_Clear();
    rpcnet_call_fail(c, RPCNET_CODE_UNAVAILABLE, "the service has no memory for the call");
    return false;
  }
  call->c = c;
  rpcnet_call_set_state(c, call);
  return true;
}

static void on_request(struct rpcnet_call *c, const void *params, size_t len) {
  if (!begin(c))
    return;
  rpcnet_call_on_cancel(c, on_cancel);
  tell(c, EVENT_REQUEST, len > 0 ? params : "", len);
}

static void on_open(struct rpcnet_call *c) {
  if (begin(c))
    tell(c, EVENT_OPEN, NULL, 0);
}

static int on_item(struct rpcnet_call *c, const void *data, size_t len) {
  struct call *call = rpcnet_call_state(c);
  if (call == NULL)
    return RPCNET_OK;
  call->refused = call->unread_bytes >= UNREAD_BYTES;
  if (call->refused)
    return RPCNET_AGAIN;
  call->unread_bytes += len + ITEM_BYTES;
  tell(c, EVENT_ITEM, data, len);
  return RPCNET_OK;
}

/* ---- App ---- */

static PyObject *app_new(PyTypeObject *class, PyObject *args, PyObject *keywords) {
  struct rpcnet_app_options o = { RPCNET_SIZE(o) };
  PyObject *events;
  PyTypeObject *call_class;
  const char *socket;
  (void)keywords;
  if (!PyArg_ParseTuple(args, "zsIIO!O!", &socket, &o.name, &o.calls, &o.drain_ms, &PyList_Type,
                        &events, &PyType_Type, &call_class))
    return NULL;
  if (!PyType_IsSubtype(call_class, rn_py_call_class))
    return PyErr_Format(PyExc_TypeError, "expected a subclass of Call");
  struct app *self = (struct app *)PyType_GenericAlloc(class, 0);
  if (self == NULL)
    return NULL;
  self->events = Py_NewRef(events);
  self->call_class = (PyTypeObject *)Py_NewRef((PyObject *)call_class);
  o.user = self;
  o.wait_ms = 1; /* Service.start does the waiting, so that its event loop goes on */
  PyThreadState *thread = PyEval_SaveThread();
  self->app = rpcnet_app_open(socket, &o);
  PyEval_RestoreThread(thread);
  return &self->head;
}

static PyObject *app_close(PyObject *object, PyObject *unused) {
  struct app *self = (struct app *)object;
  (void)unused;
  rpcnet_app_close(self->app);
  self->app = NULL;
  Py_RETURN_NONE;
}

/* Only its own thread can close an application, so `close` has to come before this. */
static void app_dealloc(PyObject *object) {
  struct app *self = (struct app *)object;
  Py_XDECREF(self->events);
  Py_XDECREF((PyObject *)self->call_class);
  rn_py_free(object);
}

static PyObject *app_add(PyObject *object, PyObject *args) {
  static const struct rpcnet_stream_events events = {
    RPCNET_SIZE(events), .open = on_open,         .item = on_item,
    .end = on_end,       .writable = on_writable, .cancel = on_cancel,
  };
  struct rpcnet_app *app = ((struct app *)object)->app;
  const char *name;
  int streaming, idempotent;
  if (!PyArg_ParseTuple(args, "spp", &name, &streaming, &idempotent))
    return NULL;
  const int status = streaming    ? rpcnet_app_stream(app, name, &events)
                     : idempotent ? rpcnet_app_idempotent(app, name, on_request)
                                  : rpcnet_app_unary(app, name, on_request);
  return PyBool_FromLong(status == RPCNET_OK);
}

static PyObject *app_pause(PyObject *object, PyObject *args) {
  const char *name;
  int paused;
  if (!PyArg_ParseTuple(args, "sp", &name, &paused))
    return NULL;
  return PyBool_FromLong(rpcnet_app_pause(((struct app *)object)->app, name, paused) == RPCNET_OK);
}

static PyObject *app_concurrency(PyObject *object, PyObject *args) {
  const char *name, *group;
  unsigned places;
  if (!PyArg_ParseTuple(args, "sIs", &name, &places, &group))
    return NULL;
  const int status = rpcnet_app_concurrency(((struct app *)object)->app, name, places, group);
  return PyBool_FromLong(status == RPCNET_OK);
}

/* If the node cannot keep the description, it asks the service's describer. */
static PyObject *app_describe(PyObject *object, PyObject *args) {
  const char *name, *text;
  Py_ssize_t len;
  if (!PyArg_ParseTuple(args, "ss#", &name, &text, &len))
    return NULL;
  (void)rpcnet_app_describe(((struct app *)object)->app, name, text, (size_t)len);
  Py_RETURN_NONE;
}

static PyObject *app_fd(PyObject *object, PyObject *unused) {
  (void)unused;
  return PyLong_FromLong(rpcnet_app_fd(((struct app *)object)->app));
}

static PyObject *app_process(PyObject *object, PyObject *unused) {
  (void)unused;
  return PyLong_FromLong(rpcnet_app_process(((struct app *)object)->app, TURN_MESSAGES));
}

static PyObject *app_stop(PyObject *object, PyObject *unused) {
  (void)unused;
  rpcnet_app_stop(((struct app *)object)->app);
  Py_RETURN_NONE;
}

static PyObject *app_drain(PyObject *object, PyObject *unused) {
  (void)unused;
  rpcnet_app_drain(((struct app *)object)->app);
  Py_RETURN_NONE;
}

static PyObject *app_error(PyObject *object, PyObject *unused) {
  const char *text = rpcnet_app_error(((struct app *)object)->app);
  (void)unused;
  return rn_py_text(text, strlen(text));
}

static PyMethodDef app_methods[] = {
  RN_PY_ARGS("add", app_add),
  RN_PY_ARGS("pause", app_pause),
  RN_PY_ARGS("concurrency", app_concurrency),
  RN_PY_ARGS("describe", app_describe),
  RN_PY_BARE("fd", app_fd),
  RN_PY_BARE("process", app_process),
  RN_PY_BARE("stop", app_stop),
  RN_PY_BARE("drain", app_drain),
  RN_PY_BARE("error", app_error),
  RN_PY_BARE("close", app_close),
  { 0 },
};

PyType_Spec rn_py_app_spec = {
  .name = "rpcnet._native.App",
  .basicsize = sizeof(struct app),
  .slots = (PyType_Slot[]){ { Py_tp_new, (void *)app_new },
                            { Py_tp_dealloc, (void *)app_dealloc },
                            { Py_tp_methods, app_methods },
                            { 0 } },
};

/* ---- Call: answers ---- */

static struct rpcnet_call *handle_of(PyObject *object) { return ((struct call *)object)->c; }

/* Returns None. The caller of a method has a reference too, so the object outlives this. */
static PyObject *finished(PyObject *object) {
  if (handle_of(object) != NULL) {
    ((struct call *)object)->c = NULL;
    Py_DECREF(object);
  }
  Py_RETURN_NONE;
}

static PyObject *call_reply(PyObject *object, PyObject *result) {
  Py_buffer data;
  if (!PyArg_Parse(result, "s*", &data))
    return NULL;
  if (handle_of(object) != NULL)
    rpcnet_call_reply(handle_of(object), data.buf, (size_t)data.len);
  PyBuffer_Release(&data);
  return finished(object);
}

static PyObject *call_fail(PyObject *object, PyObject *args) {
  const char *text, *details;
  Py_ssize_t len;
  int code;
  if (!PyArg_ParseTuple(args, "iyy#", &code, &text, &details, &len))
    return NULL;
  if (handle_of(object) != NULL)
    rpcnet_call_fail_with(handle_of(object), (enum rpcnet_code)code, text, details, (size_t)len);
  return finished(object);
}

static PyObject *call_end(PyObject *object, PyObject *unused) {
  (void)unused;
  if (handle_of(object) != NULL)
    rpcnet_call_end(handle_of(object));
  return finished(object);
}

static PyObject *call_send(PyObject *object, PyObject *item) {
  Py_buffer data;
  if (!PyArg_Parse(item, "s*", &data))
    return NULL;
  struct rpcnet_call *c = handle_of(object);
  const int status = c != NULL ? rpcnet_call_send(c, data.buf, (size_t)data.len) : RPCNET_CLOSED;
  PyBuffer_Release(&data);
  return PyLong_FromLong(status);
}

/* Says that the handler has taken an item. */
static PyObject *call_taken(PyObject *object, PyObject *item) {
  struct call *self = (struct call *)object;
  const Py_ssize_t len = PyBytes_Size(item);
  if (len < 0)
    return NULL;
  self->unread_bytes -= (size_t)len + ITEM_BYTES;
  if (self->c != NULL && self->refused && self->unread_bytes <= UNREAD_BYTES / 2) {
    self->refused = false;
    rpcnet_call_resume(self->c);
  }
  Py_RETURN_NONE;
}

static PyObject *call_add_metadata(PyObject *object, PyObject *args) {
  const char *key, *value;
  Py_ssize_t len;
  if (!PyArg_ParseTuple(args, "sy#", &key, &value, &len))
    return NULL;
  struct rpcnet_call *c = handle_of(object);
  return PyLong_FromLong(c != NULL ? rpcnet_call_add_metadata(c, key, value, (size_t)len)
                                   : RPCNET_CLOSED);
}

static PyObject *call_send_metadata(PyObject *object, PyObject *unused) {
  (void)unused;
  if (handle_of(object) != NULL)
    (void)rpcnet_call_send_metadata(handle_of(object));
  Py_RETURN_NONE;
}

static PyObject *call_occupy(PyObject *object, PyObject *slots) {
  const unsigned long count = PyLong_AsUnsignedLong(slots);
  if (PyErr_Occurred() != NULL)
    return NULL;
  if (handle_of(object) != NULL)
    (void)rpcnet_call_occupy(handle_of(object), count < UINT32_MAX ? (uint32_t)count : UINT32_MAX);
  Py_RETURN_NONE;
}

/* ---- Call: context ---- */

/* Returns NULL with an exception if the call is finished. */
static struct rpcnet_call *open_handle(PyObject *object) {
  if (handle_of(object) == NULL)
    PyErr_SetString(PyExc_RuntimeError,
                    "the call is finished: read this before the handler returns");
  return handle_of(object);
}

const struct rpcnet_parent *rn_py_call_parent(PyObject *call) {
  if (!PyObject_TypeCheck(call, rn_py_call_class))
    return (void *)PyErr_Format(PyExc_TypeError,
                                "parent: expected the Call that a handler has got");
  struct rpcnet_call *c = open_handle(call);
  return c != NULL ? rpcnet_call_parent(c) : NULL;
}

static PyObject *call_method(PyObject *object, PyObject *unused) {
  const struct rpcnet_call *c = open_handle(object);
  (void)unused;
  return c != NULL ? PyUnicode_FromString(rpcnet_call_method(c)) : NULL;
}

/* Returns the address, and then the names. */
static PyObject *call_caller(PyObject *object, PyObject *unused) {
  struct rpcnet_call *c = open_handle(object);
  PyObject *all = c != NULL ? PyList_New(0) : NULL;
  const char *text = c != NULL ? rpcnet_call_caller_address(c) : NULL;
  (void)unused;
  for (size_t i = 0; all != NULL && text != NULL; text = rpcnet_call_caller_name(c, i++)) {
    PyObject *one = rn_py_text(text, strlen(text));
    if (one == NULL || PyList_Append(all, one) != 0)
      Py_CLEAR(all);
    Py_XDECREF(one);
  }
  return all;
}

static PyObject *call_metadata(PyObject *object, PyObject *unused) {
  struct rpcnet_call *c = open_handle(object);
  size_t count = 0;
  const struct rpcnet_metadata *entries = c != NULL ? rpcnet_call_all_metadata(c, &count) : NULL;
  (void)unused;
  return c != NULL ? rn_py_metadata(entries, count) : NULL;
}

static PyObject *call_is_json(PyObject *object, PyObject *unused) {
  struct rpcnet_call *c = handle_of(object);
  const char *type = c != NULL ? rpcnet_call_metadata(c, "content-type", NULL) : NULL;
  (void)unused;
  return PyBool_FromLong(type != NULL && strcasestr(type, "json") != NULL);
}

static PyObject *call_trace(PyObject *object, PyObject *unused) {
  struct rpcnet_call *c = open_handle(object);
  char text[RPCNET_TRACE_TEXT_BYTES];
  (void)unused;
  if (c == NULL)
    return NULL;
  const struct rpcnet_trace *trace = rpcnet_call_trace(c);
  return Py_BuildValue("zs", trace != NULL ? rpcnet_trace_format(trace, text) : NULL,
                       rpcnet_call_trace_state(c));
}

static PyObject *call_left_ns(PyObject *object, PyObject *unused) {
  const struct rpcnet_call *c = handle_of(object);
  const uint64_t left_ns = c != NULL ? rpcnet_call_left_ns(c) : 0;
  (void)unused;
  return left_ns != UINT64_MAX ? PyLong_FromUnsignedLongLong(left_ns) : Py_NewRef(Py_None);
}

static PyObject *call_is_cancelled(PyObject *object, PyObject *unused) {
  const struct rpcnet_call *c = handle_of(object);
  (void)unused;
  return PyBool_FromLong(c == NULL || rpcnet_call_is_cancelled(c));
}

static PyMethodDef call_methods[] = {
  { "_reply", call_reply, METH_O, NULL },
  { "_send", call_send, METH_O, NULL },
  { "_taken", call_taken, METH_O, NULL },
  RN_PY_ARGS("_fail", call_fail),
  RN_PY_BARE("_end", call_end),
  RN_PY_ARGS("_add_metadata", call_add_metadata),
  RN_PY_BARE("_send_metadata", call_send_metadata),
  { "_occupy", call_occupy, METH_O, NULL },
  RN_PY_BARE("_method", call_method),
  RN_PY_BARE("_caller", call_caller),
  RN_PY_BARE("_metadata", call_metadata),
  RN_PY_BARE("_is_json", call_is_json),
  RN_PY_BARE("_trace", call_trace),
  RN_PY_BARE("_left_ns", call_left_ns),
  RN_PY_BARE("_is_cancelled", call_is_cancelled),
  { 0 },
};

PyType_Spec rn_py_call_spec = {
  .name = "rpcnet._native.Call",
  .basicsize = sizeof(struct call),
  .flags = Py_TPFLAGS_BASETYPE,
  .slots = (PyType_Slot[]){ { Py_tp_dealloc, (void *)rn_py_free },
                            { Py_tp_methods, call_methods },
                            { 0 } },
};
