/* sdk/python/native/options.h: the options of a call from Python, and its answer to Python. */
#pragma once
#include "python/native/native.h"

#include <rpcnet/cluster.h>

/* It points into itself, and into the tuple that it was read from. */
struct rn_py_options {
  struct rpcnet_call_options call;
  struct rpcnet_choice choice;
  struct rpcnet_trace trace;
  struct rpcnet_metadata *metadata;
};

/* Reads `Options` of _native.pyi. rn_py_options_fini follows in any case. Hold the GIL until the
 * call is started: another thread could finish its parent. */
bool rn_py_options_init(struct rn_py_options *o, PyObject *given);
void rn_py_options_fini(struct rn_py_options *o);

/* Returns `Answer` of _native.pyi. For a result without metadata, returns just its bytes,
 * unless `whole`. */
PyObject *rn_py_answer(const struct rpcnet_answer *a, bool whole);

/* Returns the fields of a worker as a tuple; None for NULL. */
PyObject *rn_py_worker(const struct rpcnet_worker *w);
