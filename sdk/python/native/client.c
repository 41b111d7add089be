/* sdk/python/native/client.c: the classes Client and Stream.
 *
 * A thread waits without the GIL, and for SLICE_MS at a time. In between it runs Python's signal
 * handlers, so Ctrl-C ends the wait. A client or a stream that is closed while threads use it is
 * freed by the last of them. */
#include "python/native/options.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define SLICE_MS 100u

struct client {
  PyObject head;
  struct rpcnet_client *cl;
  PyObject *events;  /* of an event loop: (token, answer) for calls, (token, None) for streams */
  PyObject *changed; /* the user's function, or None */
  uint32_t users;
  bool closed, freed;
  _Atomic uint32_t streams; /* that are not closed */
  /* For client_keep, which runs without the GIL. The lock is recursive, because `changed` may close
   * the client. A child process does not use it. */
  pthread_mutex_t keep_lock;
  struct rpcnet_client *kept; /* cl, guarded by keep_lock */
  pid_t pid;
};

struct stream {
  PyObject head;
  struct rpcnet_stream *s;
  struct client *client; /* keeps the list of events */
  PyObject *token;       /* None: a thread waits for the stream, and not an event loop */
  uint32_t users;
  bool closed;
};

/* Where the answer of a started call goes. */
struct pending {
  PyObject *events, *token;
};

/* ---- open and close ---- */

/* The one callback that runs Python code: with the library's own thread, nothing else would. */
static void on_changed(void *user, int32_t event, const struct rpcnet_worker *worker) {
  const struct client *self = user;
  const PyGILState_STATE gil = PyGILState_Ensure();
  PyObject *result = PyObject_CallFunction(self->changed, "iN", event, rn_py_worker(worker));
  if (result == NULL && PyErr_ExceptionMatches(PyExc_KeyboardInterrupt)) {
    PyErr_Clear();
    PyErr_SetInterrupt(); /* the waiting thread raises it again */
  } else if (result == NULL) {
    PyErr_WriteUnraisable(self->changed);
  }
  Py_XDECREF(result);
  PyGILState_Release(gil);
}

static PyObject *client_new(PyTypeObject *class, PyObject *args, PyObject *keywords) {
  struct rpcnet_client_options o = { RPCNET_SIZE(o) };
  struct rpcnet_cluster_options co = { RPCNET_SIZE(co) };
  PyObject *events, *changed;
  const char *server;
  int is_cluster;
  (void)keywords;
  if (!PyArg_ParseTuple(args, "sO!(pIIIpzzzzzzzIIz)p(zzz)O", &server, &PyList_Type, &events,
                        &o.thread, &o.calls, &o.max_bytes, &o.spin_us, &o.unverified, &o.ca,
                        &o.server_name, &o.cert, &o.key, &o.sessions, &o.groups, &o.zone,
                        &o.silence_ms, &o.directors, &o.congestion, &is_cluster, &co.strategy,
                        &co.tags, &co.worker_name, &changed))
    return NULL;
  struct client *self = (struct client *)PyType_GenericAlloc(class, 0);
  if (self == NULL)
    return NULL;
  self->events = Py_NewRef(events);
  self->changed = Py_NewRef(changed);
  co.changed = changed != Py_None ? on_changed : NULL;
  co.user = self;
  PyThreadState *thread = PyEval_SaveThread();
  struct rpcnet_client *cl =
      is_cluster ? rpcnet_cluster_open(server, &o, &co) : rpcnet_client_open(server, &o);
  PyEval_RestoreThread(thread);
  self->cl = self->kept = cl;
  self->keep_lock = (pthread_mutex_t)PTHREAD_RECURSIVE_MUTEX_INITIALIZER_NP;
  self->pid = getpid();
  return &self->head;
}

/* Frees the library's client if it is closed and not in use. */
static void client_settle(struct client *self) {
  struct rpcnet_client *cl = self->cl;
  if (!self->closed || self->users > 0 || cl == NULL)
    return;
  self->cl = NULL;
  PyObject *class, *why, *traceback; /* the callbacks must not see an exception */
  PyErr_Fetch(&class, &why, &traceback);
  PyThreadState *thread = PyEval_SaveThread();
  if (self->pid == getpid()) {
    pthread_mutex_lock(&self->keep_lock);
    self->kept = NULL;
    pthread_mutex_unlock(&self->keep_lock);
  }
  rpcnet_client_close(cl);
  PyEval_RestoreThread(thread);
  self->freed = true;
  PyErr_Restore(class, why, traceback);
}

static PyObject *client_close(PyObject *object, PyObject *unused) {
  struct client *self = (struct client *)object;
  (void)unused;
  self->closed = true;
  client_settle(self);
  return PyBool_FromLong(self->freed);
}

static void client_dealloc(PyObject *object) {
  struct client *self = (struct client *)object;
  self->closed = true;
  client_settle(self);
  Py_XDECREF(self->events);
  Py_XDECREF(self->changed);
  rn_py_free(object);
}

/* Returns NULL for a closed client. The library refuses what is done with that. */
static struct rpcnet_client *client_enter(struct client *self) {
  self->users++;
  return self->closed ? NULL : self->cl;
}

static void client_leave(struct client *self) {
  self->users--;
  client_settle(self);
}

static PyObject *client_error(PyObject *object, PyObject *unused) {
  const char *text = rpcnet_client_error(((struct client *)object)->cl);
  (void)unused;
  return rn_py_text(text, strlen(text));
}

static PyObject *client_servers(PyObject *object, PyObject *unused) {
  struct rpcnet_servers s = { RPCNET_SIZE(s) };
  (void)unused;
  if (rpcnet_client_servers(((struct client *)object)->cl, &s) != RPCNET_OK)
    Py_RETURN_NONE;
  return Py_BuildValue("ssNIK", s.server, s.spare, rn_py_text(s.no_spare, strlen(s.no_spare)),
                       s.listed, (unsigned long long)s.moves);
}

static PyObject *client_mark(PyObject *object, PyObject *args) {
  const struct client *self = (struct client *)object;
  const char *method;
  int early;
  if (!PyArg_ParseTuple(args, "sp", &method, &early))
    return NULL;
  return PyBool_FromLong(
      (early ? rpcnet_client_early : rpcnet_client_idempotent)(self->cl, method) == RPCNET_OK);
}

/* ---- calls ---- */

static void on_done(void *user, const struct rpcnet_answer *answer) {
  struct pending *p = user;
  const PyGILState_STATE gil = PyGILState_Ensure();
  rn_py_tell(p->events, Py_BuildValue("NN", p->token, rn_py_answer(answer, false)));
  Py_DECREF(p->events);
  PyGILState_Release(gil);
  free(p);
}

/* args: method, parameters, options, whether the call goes to all workers. Returns the call's
 * number. 0: it was not started, and there may be an exception. */
static uint64_t start(struct rpcnet_client *cl, PyObject *const *args, PyObject *events,
                      PyObject *token) {
  struct rn_py_options o;
  const char *method;
  Py_buffer data;
  if (!PyArg_Parse(args[0], "s", &method) || !PyArg_Parse(args[1], "s*", &data))
    return 0;
  uint64_t call = 0;
  struct pending *p = rn_py_options_init(&o, args[2]) ? malloc(sizeof(*p)) : NULL;
  if (p != NULL) {
    *p = (struct pending){ events, token };
    call = (args[3] == Py_True ? rpcnet_cluster_start_all_workers_with : rpcnet_client_start_with)(
        cl, method, data.buf, (size_t)data.len, &o.call, on_done, p);
  }
  if (call != 0) { /* on_done waits for the GIL */
    Py_INCREF(events);
    Py_INCREF(token);
  } else {
    free(p);
  }
  rn_py_options_fini(&o);
  PyBuffer_Release(&data);
  return call;
}

static PyObject *client_start(PyObject *object, PyObject *const *args, Py_ssize_t count) {
  struct client *self = (struct client *)object;
  if (!rn_py_has_args(count, 5))
    return NULL;
  const uint64_t call = start(client_enter(self), args, self->events, args[4]);
  client_leave(self);
  return call == 0 && PyErr_Occurred() != NULL ? NULL : PyLong_FromUnsignedLongLong(call);
}

static void give_up(struct rpcnet_client *cl, uint64_t call) {
  PyObject *class, *why, *traceback;
  PyErr_Fetch(&class, &why, &traceback);
  (void)rpcnet_client_cancel(cl, call);
  PyErr_Restore(class, why, traceback);
}

static PyObject *client_call(PyObject *object, PyObject *const *args, Py_ssize_t count) {
  struct client *self = (struct client *)object;
  PyObject *events = rn_py_has_args(count, 4) ? PyList_New(0) : NULL;
  if (events == NULL)
    return NULL;
  struct rpcnet_client *cl = client_enter(self);
  const uint64_t call = start(cl, args, events, Py_None);
  for (int status = RPCNET_AGAIN; call != 0 && status == RPCNET_AGAIN;) {
    PyThreadState *thread = PyEval_SaveThread();
    status = rpcnet_client_wait(cl, call, SLICE_MS);
    PyEval_RestoreThread(thread);
    if (status == RPCNET_AGAIN && (PyErr_CheckSignals() != 0 || self->closed)) {
      give_up(cl, call);
      status = PyErr_Occurred() != NULL ? RPCNET_ERROR : RPCNET_AGAIN;
    }
  }
  client_leave(self);
  PyObject *answer = PyErr_Occurred() != NULL  ? NULL
                     : PyList_Size(events) > 0 ? PyTuple_GetItem(PyList_GetItem(events, 0), 1)
                                               : Py_None;
  Py_XINCREF(answer);
  Py_DECREF(events);
  return answer;
}

static PyObject *client_cancel(PyObject *object, PyObject *args) {
  struct client *self = (struct client *)object;
  unsigned long long call;
  if (!PyArg_ParseTuple(args, "K", &call))
    return NULL;
  (void)rpcnet_client_cancel(client_enter(self), call);
  client_leave(self);
  Py_RETURN_NONE;
}

/* ask(lists, options): the list of workers, or else the one that the director chooses. */
static PyObject *client_ask(PyObject *object, PyObject *args) {
  struct client *self = (struct client *)object;
  struct rn_py_options o;
  PyObject *given, *result = NULL;
  int lists;
  if (!PyArg_ParseTuple(args, "pO", &lists, &given))
    return NULL;
  if (rn_py_options_init(&o, given)) {
    struct rpcnet_client *cl = client_enter(self);
    PyThreadState *thread = PyEval_SaveThread();
    struct rpcnet_answer *a = lists ? rpcnet_cluster_workers(cl, o.call.choice, o.call.timeout_ms)
                                    : rpcnet_cluster_get_worker(cl, o.call.timeout_ms);
    PyEval_RestoreThread(thread);
    result = rn_py_answer(a, true);
    rpcnet_answer_free(a);
    client_leave(self);
  }
  rn_py_options_fini(&o);
  return result;
}

/* ---- event loops ---- */

static PyObject *client_fd(PyObject *object, PyObject *unused) {
  (void)unused;
  return PyLong_FromLong(rpcnet_client_fd(((struct client *)object)->cl));
}

static PyObject *client_process(PyObject *object, PyObject *unused) {
  struct client *self = (struct client *)object;
  (void)unused;
  (void)rpcnet_client_process(client_enter(self));
  client_leave(self);
  Py_RETURN_NONE;
}

/* ---- streams ---- */

static PyObject *client_has_streams(PyObject *object, PyObject *unused) {
  const struct client *self = (struct client *)object;
  (void)unused;
  return PyBool_FromLong(!self->closed && self->streams > 0);
}

/* Runs a blocking client now and then, until it has no stream. It needs no GIL for that, and does
 * not count as a user, so the client still closes at once. */
static PyObject *client_keep(PyObject *object, PyObject *unused) {
  struct client *self = (struct client *)object;
  (void)unused;
  PyThreadState *thread = PyEval_SaveThread();
  for (bool goes_on = true; goes_on;) {
    usleep(SLICE_MS * 1000);
    pthread_mutex_lock(&self->keep_lock);
    goes_on = self->kept != NULL && self->streams > 0;
    (void)rpcnet_client_process(self->kept);
    pthread_mutex_unlock(&self->keep_lock);
  }
  PyEval_RestoreThread(thread);
  Py_RETURN_NONE;
}

static void on_ready(void *user, struct rpcnet_stream *s) {
  const struct stream *self = user;
  const PyGILState_STATE gil = PyGILState_Ensure();
  (void)s;
  rn_py_tell(self->client->events, PyTuple_Pack(2, self->token, Py_None));
  PyGILState_Release(gil);
}

static PyObject *client_stream(PyObject *object, PyObject *args) {
  struct client *client = (struct client *)object;
  struct rn_py_options o;
  PyObject *given, *token;
  const char *method;
  if (!PyArg_ParseTuple(args, "sOO", &method, &given, &token))
    return NULL;
  struct stream *self = (struct stream *)PyType_GenericAlloc(rn_py_stream_class, 0);
  if (self == NULL)
    return NULL;
  self->client = (struct client *)Py_NewRef(object);
  self->token = Py_NewRef(token);
  const bool good = rn_py_options_init(&o, given);
  if (good) {
    self->s = rpcnet_stream_open_with(client_enter(client), method, &o.call,
                                      token != Py_None ? on_ready : NULL, self);
    client_leave(client);
  }
  rn_py_options_fini(&o);
  client->streams += self->s != NULL;
  if (self->s != NULL)
    return &self->head;
  Py_DECREF(&self->head);
  return good ? Py_NewRef(Py_None) : NULL;
}

static void stream_settle(struct stream *self) {
  struct rpcnet_stream *s = self->s;
  if (!self->closed || self->users > 0 || s == NULL)
    return;
  self->s = NULL;
  PyObject *class, *why, *traceback;
  PyErr_Fetch(&class, &why, &traceback);
  PyThreadState *thread = PyEval_SaveThread();
  rpcnet_stream_close(s);
  self->client->streams--;
  PyEval_RestoreThread(thread);
  PyErr_Restore(class, why, traceback);
}

static PyObject *stream_close(PyObject *object, PyObject *unused) {
  struct stream *self = (struct stream *)object;
  (void)unused;
  self->closed = true;
  stream_settle(self);
  Py_RETURN_NONE;
}

static void stream_dealloc(PyObject *object) {
  struct stream *self = (struct stream *)object;
  self->closed = true;
  stream_settle(self);
  Py_XDECREF((PyObject *)self->client);
  Py_XDECREF(self->token);
  rn_py_free(object);
}

/* Returns the milliseconds to wait; *thread is for stream_leave. An event loop keeps the GIL. */
static uint32_t stream_enter(struct stream *self, PyThreadState **thread) {
  self->users++;
  *thread = self->token == Py_None ? PyEval_SaveThread() : NULL;
  return *thread != NULL ? SLICE_MS : 0;
}

static void stream_leave(struct stream *self, PyThreadState *thread) {
  if (thread != NULL)
    PyEval_RestoreThread(thread);
  self->users--;
  stream_settle(self);
}

static PyObject *stream_send(PyObject *object, PyObject *args) {
  struct stream *self = (struct stream *)object;
  PyThreadState *thread;
  Py_buffer data;
  if (!PyArg_ParseTuple(args, "s*", &data))
    return NULL;
  struct rpcnet_stream *s = self->closed ? NULL : self->s;
  const uint32_t wait_ms = stream_enter(self, &thread);
  const int status = rpcnet_stream_send(s, data.buf, (size_t)data.len, wait_ms);
  stream_leave(self, thread);
  PyBuffer_Release(&data);
  return PyLong_FromLong(status);
}

static PyObject *stream_end(PyObject *object, PyObject *unused) {
  struct stream *self = (struct stream *)object;
  struct rpcnet_stream *s = self->closed ? NULL : self->s;
  PyThreadState *thread;
  (void)unused;
  (void)stream_enter(self, &thread);
  (void)rpcnet_stream_end(s);
  stream_leave(self, thread);
  Py_RETURN_NONE;
}

static PyObject *stream_next(PyObject *object, PyObject *unused) {
  struct stream *self = (struct stream *)object;
  struct rpcnet_stream *s = self->s;
  PyThreadState *thread;
  (void)unused;
  if (self->closed)
    Py_RETURN_NONE;
  const uint32_t wait_ms = stream_enter(self, &thread);
  struct rpcnet_answer *a = rpcnet_stream_next(s, wait_ms);
  stream_leave(self, thread);
  PyObject *result = a != NULL ? rn_py_answer(a, false) : Py_NewRef(Py_None);
  rpcnet_answer_free(a);
  return result;
}

/* ---- the classes ---- */

static PyMethodDef client_methods[] = {
  RN_PY_FAST("call", client_call),     RN_PY_FAST("start", client_start),
  RN_PY_ARGS("cancel", client_cancel), RN_PY_ARGS("stream", client_stream),
  RN_PY_ARGS("ask", client_ask),       RN_PY_ARGS("mark", client_mark),
  RN_PY_BARE("fd", client_fd),         RN_PY_BARE("process", client_process),
  RN_PY_BARE("error", client_error),   RN_PY_BARE("servers", client_servers),
  RN_PY_BARE("keep", client_keep),     RN_PY_BARE("has_streams", client_has_streams),
  RN_PY_BARE("close", client_close),   { 0 },
};

PyType_Spec rn_py_client_spec = {
  .name = "rpcnet._native.Client",
  .basicsize = sizeof(struct client),
  .slots = (PyType_Slot[]){ { Py_tp_new, (void *)client_new },
                            { Py_tp_dealloc, (void *)client_dealloc },
                            { Py_tp_methods, client_methods },
                            { 0 } },
};

static PyMethodDef stream_methods[] = {
  RN_PY_ARGS("send", stream_send),
  RN_PY_BARE("end", stream_end),
  RN_PY_BARE("next", stream_next),
  RN_PY_BARE("close", stream_close),
  { 0 },
};

PyType_Spec rn_py_stream_spec = {
  .name = "rpcnet._native.Stream",
  .basicsize = sizeof(struct stream),
  .flags = Py_TPFLAGS_DISALLOW_INSTANTIATION,
  .slots = (PyType_Slot[]){ { Py_tp_dealloc, (void *)stream_dealloc },
                            { Py_tp_methods, stream_methods },
                            { 0 } },
};
