#!/usr/bin/env python3
"""Calls the methods of an rpcnet server, or of a cluster's workers: librpcnet by ctypes, without a compiler.

    import rpcnet

    with rpcnet.Client("172.28.80.10:8080") as client:
        print(client.call("greet", b"Ada"))

    with rpcnet.Client("director-1,director-2", cluster=True, strategy="p2c_ewma") as workers:
        print(workers.call("greet", b"Ada", tags="zone=a"))
        print(workers.call_all("greet", b"Ada"))

    async def main():                       # the same in asyncio
        with rpcnet.AsyncClient("172.28.80.10:8080") as client:
            print(await asyncio.gather(*(client.call("greet", name) for name in (b"Ada", b"Bob"))))

Keyword arguments are the fields of the same names in rpcnet/client.h and rpcnet/cluster.h.

As a program: rpcnet.py SERVER METHOD [TEXT]
"""
import asyncio
import ctypes
import itertools
import sys
import types
from ctypes import CFUNCTYPE, POINTER, c_char_p, c_int, c_int32, c_size_t, c_uint32, c_uint64, c_void_p


def _fields(kind, names):
    return [(name, kind) for name in names.split()]


class _Worker(ctypes.Structure):
    _fields_ = _fields(c_char_p, "id address tags") + _fields(c_uint64, "calls failures waits connections") + _fields(c_uint32, "in_flight connected down rtt_us")


class _Answer(ctypes.Structure):
    pass


_Answer._fields_ = [("data", c_void_p), ("len", c_size_t), ("status", c_int32), ("may_have_run", c_uint32),
                    ("worker", POINTER(_Worker)), ("count", c_size_t), ("each", POINTER(POINTER(_Answer))), ("failed_item", c_uint32)]
_DONE = CFUNCTYPE(None, c_void_p, POINTER(_Answer))
_CHANGED = CFUNCTYPE(None, c_void_p, c_int32, POINTER(_Worker))


class _Sized(ctypes.Structure):
    """A structure that begins with its size."""

    def __init__(self, **values):
        for name in values.keys() - dict(self._fields_).keys():
            raise TypeError(f"there is no option {name}")
        super().__init__(ctypes.sizeof(self), **{name: value.encode() if isinstance(value, str) else value for name, value in values.items()})


class _Options(_Sized):
    _fields_ = _fields(c_uint32, "size thread calls max_bytes spin_us unverified") + _fields(c_char_p, "ca server_name cert key sessions groups zone") \
        + _fields(c_uint32, "silence_ms directors")


class _ClusterOptions(_Sized):
    _fields_ = [("size", c_uint32), *_fields(c_char_p, "strategy tags worker_name"), ("changed", _CHANGED), ("user", c_void_p)]


class _Choice(_Sized):
    _fields_ = [("size", c_uint32), *_fields(c_char_p, "tags worker key")]


_lib = ctypes.CDLL("librpcnet.so.0")
_ASK = [c_char_p, c_char_p, c_size_t, c_uint32]
_TO = [c_void_p, POINTER(_Choice)]
for _name, _result, _arguments in (
        ("client_open", c_void_p, [c_char_p, POINTER(_Options)]),
        ("client_close", None, [c_void_p]),
        ("client_idempotent", c_int, [c_void_p, c_char_p]),
        ("client_call", POINTER(_Answer), [c_void_p, *_ASK]),
        ("client_start", c_uint64, [c_void_p, *_ASK, _DONE, c_void_p]),
        ("client_cancel", c_int, [c_void_p, c_uint64]),
        ("client_fd", c_int, [c_void_p]),
        ("client_process", c_int, [c_void_p]),
        ("cluster_open", c_void_p, [c_char_p, POINTER(_Options), POINTER(_ClusterOptions)]),
        ("cluster_call_worker", POINTER(_Answer), [*_TO, *_ASK]),
        ("cluster_start_worker", c_uint64, [*_TO, *_ASK, _DONE, c_void_p]),
        ("cluster_call_all_workers", POINTER(_Answer), [*_TO, *_ASK]),
        ("cluster_start_all_workers", c_uint64, [*_TO, *_ASK, _DONE, c_void_p]),
        ("cluster_workers", POINTER(_Answer), [*_TO, c_uint32]),
        ("cluster_get_worker", POINTER(_Answer), [c_void_p, c_uint32]),
        ("answer_free", None, [POINTER(_Answer)])):
    _function = getattr(_lib, "rpcnet_" + _name)
    _function.restype, _function.argtypes = _result, _arguments


class Error(Exception):
    """A call without a result. status: see enum rpcnet_answer_status. may_have_run: the server has run the call, or may have."""

    def __init__(self, text, status, may_have_run):
        super().__init__(text)
        self.status = status
        self.may_have_run = may_have_run


def _worker(pointer):
    """A copy of a struct rpcnet_worker."""
    values = {name: getattr(pointer.contents, name) for name, _ in _Worker._fields_}
    return types.SimpleNamespace(**{name: value.decode() if isinstance(value, bytes) else value for name, value in values.items()})


def _result(answer):
    """The result, or an Error to raise."""
    data = ctypes.string_at(answer.data, answer.len)
    return data if answer.status == 0 else Error(data.decode(errors="replace"), answer.status, bool(answer.may_have_run))


def _results(answer):
    """For each worker's id its result or Error; or an Error to raise."""
    return {_worker(one.contents.worker).id: _result(one.contents) for one in answer.each[:answer.count]} if answer.count else _result(answer)


def _workers(answer):
    return [_worker(one.contents.worker) for one in answer.each[:answer.count]] if answer.status == 0 else _result(answer)


def _ms(timeout):
    return max(1, int(min(timeout, 86400) * 1000))  # ctypes would cut a larger number without a word


class _Base:
    def __init__(self, server="localhost", cluster=False, changed=None, **options):
        """cluster: server names directors, and calls go to their workers. changed(event, worker) is
        told "joined", "left" or "changed"."""
        if cluster:
            more = {name: options.pop(name) for name in ("strategy", "tags", "worker_name") if name in options}
            events = dict(enumerate(("joined", "left", "changed")))
            self._changed = _CHANGED(lambda _, event, worker: changed(events.get(event), _worker(worker))) if changed else _CHANGED()
            self._client = _lib.rpcnet_cluster_open(server.encode(), _Options(**options), _ClusterOptions(changed=self._changed, **more))
        else:
            self._client = _lib.rpcnet_client_open(server.encode(), _Options(**options))

    def idempotent(self, method):
        """The server may run calls of this method more than once."""
        if _lib.rpcnet_client_idempotent(self._client, method.encode()) != 0:
            raise Error("the client is closed, or there is no memory", 8, False)

    def call(self, method, params=b"", timeout=30.0, **choice):
        """Returns the result, or raises Error. choice, for a cluster: tags, worker, key."""
        request = (method.encode(), params, len(params), _ms(timeout))
        if choice:
            return self._ask(_result, _lib.rpcnet_cluster_call_worker, _lib.rpcnet_cluster_start_worker, _Choice(**choice), *request)
        return self._ask(_result, _lib.rpcnet_client_call, _lib.rpcnet_client_start, *request)

    def call_all(self, method, params=b"", timeout=30.0, **choice):
        """Calls all workers. Returns a dict: for each worker's id its result, or its Error."""
        request = (_Choice(**choice), method.encode(), params, len(params), _ms(timeout))
        return self._ask(_results, _lib.rpcnet_cluster_call_all_workers, _lib.rpcnet_cluster_start_all_workers, *request)

    def close(self):
        client, self._client = self._client, None
        _lib.rpcnet_client_close(client)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()


class Client(_Base):
    """Its calls wait for their answers. Any number of threads may use it."""

    def _ask(self, read, call, _, *arguments):
        answer = call(self._client, *arguments)
        result = read(answer.contents)
        _lib.rpcnet_answer_free(answer)
        if isinstance(result, Error):
            raise result
        return result

    def workers(self, timeout=30.0, **choice):
        """The workers of the cluster, with the fields of struct rpcnet_worker."""
        return self._ask(_workers, _lib.rpcnet_cluster_workers, None, _Choice(**choice), _ms(timeout))

    def get_worker(self, timeout=30.0):
        """The address of a worker that the director chooses."""
        return self._ask(_result, _lib.rpcnet_cluster_get_worker, None, _ms(timeout)).decode()


class AsyncClient(_Base):
    """For asyncio: make and use it in one running event loop, and await its calls."""

    def __init__(self, *arguments, **options):
        super().__init__(*arguments, **options)
        self._keys = itertools.count(1)
        self._waiting = {}
        self._done = _DONE(self._answered)
        self._loop = asyncio.get_running_loop()
        self._fd = _lib.rpcnet_client_fd(self._client)
        self._loop.add_reader(self._fd, lambda: _lib.rpcnet_client_process(self._client))

    def _answered(self, key, answer):
        future, read = self._waiting.pop(key, (None, None))
        if future is None or future.done():
            return
        result = read(answer.contents)
        if isinstance(result, Error):
            future.set_exception(result)
        else:
            future.set_result(result)

    async def _ask(self, read, _, start, *arguments):
        key, future = next(self._keys), self._loop.create_future()
        self._waiting[key] = future, read
        call = start(self._client, *arguments, self._done, key)
        if call == 0:
            del self._waiting[key]
            raise Error("the client is closed", 5, False)
        try:
            return await future
        finally:
            if self._waiting.pop(key, None) is not None:  # this task was cancelled
                _lib.rpcnet_client_cancel(self._client, call)

    def close(self):
        self._loop.remove_reader(self._fd)
        super().close()


if __name__ == "__main__":
    if len(sys.argv) not in (3, 4):
        sys.exit("usage: rpcnet.py SERVER METHOD [TEXT]    example: rpcnet.py 172.28.80.10:8080 greet Ada")

    def _shown(text):
        """A terminal must not obey the server's escape sequences."""
        return "".join(c if c.isprintable() or c in "\n\t" else ascii(c)[1:-1] for c in text)

    try:
        with Client(sys.argv[1]) as _client:
            _data = _client.call(sys.argv[2], "".join(sys.argv[3:]).encode())
    except Error as error:
        sys.exit(f"rpcnet.py: {_shown(str(error))}")
    sys.stdout.buffer.write((_shown(_data.decode(errors="replace")).encode() if sys.stdout.isatty() else _data) + b"\n")
