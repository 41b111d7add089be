"""What the modules of rpcnet-gen need. Do not use it yourself.

A module has a description of its types (docs/reference/describe.md), in which each type has a row. For some rows it names what
makes their objects: a class, an enum's base class with its variants, or a word of _MAKERS.
"""

from __future__ import annotations

import dataclasses
import enum
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any, TypeVar

from rpcnet import _native, errors, values
from rpcnet.compat import Unpack as Unpack

if TYPE_CHECKING:
    from rpcnet._native import Answer

T = TypeVar("T")

# Generated modules are kept in users' projects, so each version has to be read for ever.
VERSION = 1
SERVICE_ERROR = "Stream error: "  # before the {:?} of a service's own error, as in the Rust crate

_Row = tuple[object, tuple[object, ...]]
_MAKERS: dict[str, _Row] = {
    "set": (values.OrderedSet, ()),
    "some": (values.Some, ()),
    "result": (object, (values.Ok, values.Err)),
    **{name: (form, ()) for name, form in values.FORMS.items()},
}


def _row(maker: Any) -> _Row:
    if maker is None or isinstance(maker, str):
        return _MAKERS.get(maker or "", (None, ()))
    if isinstance(maker, tuple):
        base, *variants = maker
        # The base class has named its variants before they existed.
        names = {value: name for name, value in vars(base).items() if isinstance(value, str) and not name.startswith("__")}
        for variant in variants:
            setattr(base, names[variant.__name__], variant)
            variant.__qualname__ = f"{base.__qualname__}.{names[variant.__name__]}"
        return base, tuple(variants)
    if issubclass(maker, enum.Enum):
        return maker, tuple(maker)
    return maker, tuple(field.name for field in dataclasses.fields(maker))


class Types:
    """The types of one definition."""

    def __init__(self, version: int, codec: str, count: int, makers: dict[int, Any], description: str) -> None:
        if version > VERSION:
            raise ImportError("this module is from a later rpcnet-gen than the package rpcnet: upgrade the package")
        table = tuple(_row(makers.get(row)) for row in range(count))
        self.in_codec: Callable[[str], _native.Types] = lambda name: _native.Types(name, description, table)
        self.native: _native.Types = self.in_codec(codec)
        self.classes = {row: maker for row, (maker, _) in enumerate(table) if isinstance(maker, type) and not isinstance(makers[row], str)}
        self._rows = {cls: row for row, cls in self.classes.items()}
        self._rows.update({variant: row for row, maker in makers.items() if isinstance(maker, tuple) for variant in maker})

    def _row_of(self, cls: type) -> int:
        for base in cls.__mro__:
            if base in self._rows:
                return self._rows[base]
        raise TypeError(f"{cls.__qualname__} is not a type of this definition")

    def encode(self, value: object) -> bytes:
        """Returns the bytes of an instance of one of the module's classes. Raises TypeError or ValueError, which name the field."""
        return self.native.encode(self._row_of(type(value)), value)

    def decode(self, cls: type[T], data: bytes) -> T:
        """Reads an instance of one of the module's classes. Raises ValueError if the bytes are not one."""
        value = self.native.decode(self._row_of(cls), data)
        if not isinstance(value, cls):
            raise ValueError(f"the bytes are a {type(value).__qualname__}, not a {cls.__qualname__}")
        return value


class Method:
    """A typed method, and the bytes of its requests, responses and errors."""

    def __init__(self, types: Types, name: str, attribute: str, *, request: int, response: int, error: int, takes_stream: bool = False,
                 gives_stream: bool = False, in_result: bool = False, idempotent: bool = False) -> None:
        self.name, self.attribute, self.idempotent = name, attribute, idempotent
        self.takes_stream, self.gives_stream, self.in_result = takes_stream, gives_stream, in_result
        self._native, self._error = types.native, error
        error_class = types.classes.get(error)
        self._error_class = error_class if error_class is not None and issubclass(error_class, errors.ServiceError) else None
        self.encode_request: Callable[[Any], bytes] = partial(types.native.encode, request)
        self.decode_request: Callable[[bytes], Any] = partial(types.native.decode, request)
        self._encode: Callable[[Any], bytes] = partial(types.native.encode, response)
        self._decode: Callable[[bytes], Any] = partial(types.native.decode, response)

    def encode_response(self, value: Any) -> bytes:
        if self.in_result:
            value = values.Err(_unwrapped(value)) if isinstance(value, errors.ServiceError) else values.Ok(value)
        return self._encode(value)

    def decode_response(self, data: bytes) -> Any:
        """An item that is an error becomes an exception object."""
        try:
            value = self._decode(data)
        except ValueError as why:
            raise errors.Internal(f"{self.name}: the response cannot be decoded: {why}") from None
        if not self.in_result:
            return value
        return value.value if isinstance(value, values.Ok) else _wrapped(value.value)

    def is_own(self, error: BaseException) -> bool:
        return isinstance(error, self._error_class) if self._error_class else type(error) is errors.ServiceError

    def encode_error(self, error: errors.ServiceError) -> tuple[str, bytes]:
        """Returns the text and the details."""
        value = _unwrapped(error)
        return SERVICE_ERROR + self._native.debug(self._error, value), self._native.encode(self._error, value)

    def error_of(self, answer: Answer) -> errors.Error:
        """A server of the Rust crate sends no details, so the error is read from its text then."""
        plain = errors.of_answer(answer)
        text = str(plain)
        if plain.status != errors.ANSWER_ERROR or not text.startswith(SERVICE_ERROR):
            return plain
        try:
            if plain.details:
                return _wrapped(self._native.decode(self._error, plain.details))._answered(answer)
            return _wrapped(self._native.from_debug(self._error, text.removeprefix(SERVICE_ERROR)))._answered(answer)
        except ValueError:
            return plain


def _wrapped(value: Any) -> errors.ServiceError:
    return value if isinstance(value, errors.ServiceError) else errors.ServiceError(value)


def _unwrapped(error: errors.ServiceError) -> Any:
    return error.value if type(error) is errors.ServiceError else error
