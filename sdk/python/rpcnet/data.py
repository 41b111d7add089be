"""What a call or an item can carry, and how one request differs from an iterable of them."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, ClassVar, Protocol, TypeAlias

from rpcnet.hints import is_model


class Buffer(Protocol):
    """An object with the buffer protocol, such as an array of numpy."""

    def __buffer__(self, flags: int, /) -> memoryview: ...


Data: TypeAlias = bytes | bytearray | memoryview | str | Buffer
"""What a call or an item carries. Text is sent as UTF-8, and an array as the bytes of its elements, row by row."""


class _Dataclass(Protocol):
    __dataclass_fields__: ClassVar[dict[str, Any]]


class _Model(Protocol):
    __pydantic_fields_set__: set[str]


Item: TypeAlias = Data | _Dataclass | _Model
"""What a client's stream takes. A dataclass or a model of pydantic is sent as JSON."""

_FIELD_NAME = re.compile(":[^:]*:")
_TEXTS = re.compile(r"[<>=]?\d+[sw]")  # the format of an array of numpy whose elements are bytes or str


def _has_objects(view: memoryview) -> bool:
    return "O" in view.format and "O" in _FIELD_NAME.sub("", view.format)


def flat(value: Any) -> Any:
    """Returns what the module in C can read: text, or contiguous bytes. Only an empty one has the length 0.

    Raises TypeError if the value is no Data.
    """
    if isinstance(value, (bytes, str, bytearray)):
        return value
    try:
        view = memoryview(value)
    except TypeError:
        advice = ': for JSON, a handler needs returns="json", and a client call_json' if isinstance(value, dict | list) or is_model(type(value)) else ""
        raise TypeError(f"expected str or a bytes-like object, not {type(value).__qualname__}{advice}") from None
    except ValueError:  # numpy has no format for its dates
        if not hasattr(value, "dtype") or value.dtype.hasobject:
            raise
        return value.tobytes()
    if _has_objects(view):
        raise TypeError("an array of Python objects has no bytes to send: encode it first")
    return view if view.c_contiguous and view.ndim and view.nbytes else view.tobytes()


def _is_data(value: Any) -> bool:
    """An array of texts or of objects is a sequence, like a list."""
    if isinstance(value, (bytes, str)):
        return True
    try:
        view = memoryview(value)
    except TypeError:
        return False
    except ValueError:
        return not getattr(getattr(value, "dtype", None), "hasobject", False)
    return view.ndim == 0 or not (_has_objects(view) or _TEXTS.fullmatch(view.format))


def _refuse_mapping(value: Any) -> None:
    if isinstance(value, Mapping):
        raise TypeError(f"a {type(value).__qualname__} is no item, and only its keys would be sent: encode it, or give a list of items")


def _has_own_items(value: Any) -> bool:
    """Every model of pydantic iterates over its fields."""
    return hasattr(value, "__aiter__") or not getattr(getattr(type(value), "__iter__", None), "__module__", "pydantic").startswith("pydantic")


def items_of(value: Any) -> Any:
    """Returns the items of a stream without types. Data and models are iterable too, but each stands for one item."""
    _refuse_mapping(value)
    if not _is_data(value):
        is_one = is_model(type(value)) and not _has_own_items(value)
        return (value,) if is_one else value
    return (value if isinstance(value, (bytes, str)) else bytes(flat(value)),)  # the caller may fill its buffer again at once


def typed_items_of(value: Any, encode: Any) -> Any:
    """The same for a typed stream: a text, a buffer or a mapping is one item if it has the type of an item."""
    if isinstance(value, Mapping) or _is_data(value):
        try:
            encode(value)
        except (TypeError, ValueError):
            _refuse_mapping(value)
        else:
            return (value,)
    return value
