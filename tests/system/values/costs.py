"""What a typed request costs its service, if it is right and if it is wrong everywhere."""
import collections
import dataclasses
import os
import pickle
import time
from collections.abc import Mapping, Sequence
from pathlib import Path

import pydantic
import rpcnet


@dataclasses.dataclass(frozen=True)
class Order:
    id: int
    name: str
    price: float
    count: int


class Line(pydantic.BaseModel):
    id: int
    name: str
    price: float
    count: int


class Basket(pydantic.BaseModel):
    lines: list[Line]

    @pydantic.model_validator(mode="after")
    def checked(self):
        return self


class Closed(pydantic.BaseModel, extra="forbid"):
    of: dict[str, int]


RIGHT = b'{"id":1,"name":"a","price":1.5,"count":2}'


def array(item, size):
    return b"[%s]" % b",".join(item.replace(b'"id":1,', b'"id":%d,' % at) for at in range(size // (len(item) + 1)))


def mapping(item, size):
    return b"{%s}" % b",".join(b'"%x":%s' % (key, item) for key in range(size // (len(item) + 8)))


def _both(make):
    return lambda size, is_right: make(RIGHT if is_right else b"{}", size)


SHAPES = {
    "list": (list[Order], _both(array)),
    "set": (frozenset[Order], _both(array)),
    "tuple": (tuple[Line, ...], _both(array)),
    "sequence": (Sequence[Line], _both(array)),
    "deque": (collections.deque[Line], _both(array)),
    "union": (list[Order] | list[Line] | None, _both(array)),
    "dict": (dict[str, Order], _both(mapping)),
    "mapping": (Mapping[str, Line], _both(mapping)),
    "field": (Basket, _both(lambda item, size: b'{"lines":%s}' % array(item, size))),
    "nested": (list[list[Line]], _both(lambda item, size: array(array(item, 1000), size))),
    "extra keys": (Closed, lambda size, is_right: b'{"of":%s}' % mapping(b"1", size) if is_right else mapping(b"1", size)),
}


def _kib(field):
    return int(Path("/proc/self/status").read_text(encoding="utf-8").partition(f"{field}:")[2].split()[0])


def _measure(hint, request, is_right):
    service = rpcnet.Service()
    service.method("it", takes=hint)(len)
    (handler := service._handlers["it"]).settle()
    Path("/proc/self/clear_refs").write_text("5", encoding="utf-8")
    kib, began = _kib("VmRSS"), time.process_time()
    try:
        was_right = handler.decode(request) is not None
    except rpcnet.InvalidArgument:
        was_right = False
    return was_right == is_right, time.process_time() - began, (_kib("VmHWM") - kib) / 1024


def cost(name, size, is_right):
    """Returns whether the verdict was the expected one, the seconds of processor time, and the MiB by which a fresh process grew."""
    hint, make = SHAPES[name]
    reader, writer = os.pipe()
    if (child := os.fork()) == 0:
        try:
            os.write(writer, pickle.dumps(_measure(hint, make(size, is_right), is_right)))
        finally:
            os._exit(0)
    os.close(writer)
    with open(reader, "rb") as pipe:
        found = pipe.read()
    os.waitpid(child, 0)
    return pickle.loads(found)
