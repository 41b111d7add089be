"""Calls with options through librpcnet of the build under test, for programs in tests."""
import ctypes as C
import dataclasses

from nodes import BUILD, PATIENCE_S

OK, ERROR, UNREACHED, TIMEOUT, LOST, CANCELLED = range(6)
END = 9
CODES = ["OK", "CANCELLED", "UNKNOWN", "INVALID_ARGUMENT", "DEADLINE_EXCEEDED", "NOT_FOUND", "ALREADY_EXISTS", "PERMISSION_DENIED", "RESOURCE_EXHAUSTED",
         "FAILED_PRECONDITION", "ABORTED", "OUT_OF_RANGE", "UNIMPLEMENTED", "INTERNAL", "UNAVAILABLE", "DATA_LOSS", "UNAUTHENTICATED"]
WAIT_MS = 1000 * PATIENCE_S
U32, SIZE, POINTER, TEXT = C.c_uint32, C.c_size_t, C.c_void_p, C.c_char_p


def structure(**fields):
    return type("Structure", (C.Structure,), {"_fields_": list(fields.items())})


Metadata = structure(key=TEXT, value=POINTER, len=SIZE)
RawAnswer = structure(data=POINTER, len=SIZE, status=U32, may_have_run=U32, worker=POINTER, count=SIZE, each=POINTER, failed_item=U32, code=U32,
                      metadata=C.POINTER(Metadata), metadata_count=SIZE, details=POINTER, details_len=SIZE)
ClientOptions = structure(size=U32, thread=U32, calls=U32, max_bytes=U32, spin_us=U32, unverified=U32, ca=TEXT, server_name=TEXT, cert=TEXT, key=TEXT, sessions=TEXT)
CallOptions = structure(size=U32, timeout_ms=U32, metadata=C.POINTER(Metadata), metadata_count=SIZE, hash_key=TEXT, hash_key_len=SIZE, trace=TEXT, trace_state=TEXT)
Done = C.CFUNCTYPE(None, POINTER, C.POINTER(RawAnswer))

lib = C.CDLL(f"{BUILD}/sdk/client/librpcnet.so")
for function in (lib.rpcnet_client_open, lib.rpcnet_stream_open_with):
    function.restype = type("Handle", (POINTER,), {})
lib.rpcnet_client_call_with.restype = lib.rpcnet_stream_next.restype = C.POINTER(RawAnswer)
lib.rpcnet_client_start_with.restype = C.c_uint64


@dataclasses.dataclass
class Answer:
    status: int
    code: str
    data: bytes
    metadata: dict = dataclasses.field(default_factory=dict)
    details: bytes = b""


def answer_of(raw):
    a = raw.contents
    metadata = {m.key.decode(): C.string_at(m.value, m.len) for m in a.metadata[:a.metadata_count]}
    return Answer(a.status, CODES[a.code], C.string_at(a.data, a.len), metadata, C.string_at(a.details, a.details_len))


def taken(raw):
    answer = answer_of(raw) if raw else None
    lib.rpcnet_answer_free(raw)
    return answer


def call_options(timeout_ms=WAIT_MS, metadata=None, trace=None, trace_state=None):
    """trace: a traceparent."""
    entries = [Metadata(key.encode(), C.cast(TEXT(value), POINTER), len(value)) for key, value in (metadata or {}).items()]
    return C.byref(CallOptions(C.sizeof(CallOptions), timeout_ms, (Metadata * len(entries))(*entries), len(entries),
                               trace=trace and bytes.fromhex(trace[3:].replace("-", "")), trace_state=trace_state))


class Client:
    """A client with a thread of its own. files: ca, cert, key, sessions."""

    def __init__(self, server, **files):
        options = ClientOptions(C.sizeof(ClientOptions), thread=1, server_name=b"localhost", **{name: str(path).encode() for name, path in files.items()})
        self.handle, self.callbacks = lib.rpcnet_client_open(server.encode(), C.byref(options)), []

    def close(self):
        lib.rpcnet_client_close(self.handle)

    def early(self, method):
        lib.rpcnet_client_early(self.handle, method.encode())

    def call(self, method, params=b"", **options):
        return taken(lib.rpcnet_client_call_with(self.handle, method.encode(), params, SIZE(len(params)), call_options(**options)))

    def start(self, method, params=b"", **options):
        """Returns the call's number, and a list that gets its answer."""
        answers = []
        self.callbacks.append(Done(lambda _, raw: answers.append(answer_of(raw))))
        return lib.rpcnet_client_start_with(self.handle, method.encode(), params, SIZE(len(params)), call_options(**options), self.callbacks[-1], None), answers

    def cancel(self, number):
        lib.rpcnet_client_cancel(self.handle, C.c_uint64(number))

    def stream(self, method, **options):
        return Stream(lib.rpcnet_stream_open_with(self.handle, method.encode(), call_options(**options), None, None))


class Stream:
    def __init__(self, handle):
        self.handle = handle

    def __enter__(self):
        return self

    def __exit__(self, *_):
        lib.rpcnet_stream_close(self.handle)

    def send(self, item, wait_ms=WAIT_MS):
        """Returns whether it was sent."""
        return lib.rpcnet_stream_send(self.handle, item, SIZE(len(item)), wait_ms) == 0

    def next(self):
        return taken(lib.rpcnet_stream_next(self.handle, WAIT_MS))

    def metadata(self):
        lib.rpcnet_stream_metadata.restype = C.POINTER(RawAnswer)  # a released library lacks it
        return taken(lib.rpcnet_stream_metadata(self.handle, WAIT_MS))

    def rest(self, *items):
        """Sends these items and the end. Returns the bytes of the items that come, and the last answer."""
        for item in items:
            self.send(item)
        lib.rpcnet_stream_end(self.handle)
        got = []
        while (answer := self.next()) and answer.status == OK:
            got.append(answer.data)
        return got, answer
