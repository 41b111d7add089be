"""The options `takes` and `returns`: how a method without generated types converts its requests and responses."""

from __future__ import annotations

import codecs
import datetime
import decimal
import enum
import functools
import inspect
import pathlib
import typing
import uuid
from collections.abc import Callable
from typing import Any, Literal, TypeAlias

from rpcnet import errors, hints, json_text, models
from rpcnet.data import Data, flat
from rpcnet.hints import Hint
from rpcnet.json_text import from_json, to_json
from rpcnet.logs import log

Takes: TypeAlias = Literal["bytes", "text", "json"] | Callable[[bytes], Any] | type | None
Returns: TypeAlias = Literal["bytes", "text", "json"] | Callable[[Any], Data] | type | None

_JSON = tuple(json_text.NAMES)
_SCALARS = (datetime.date, datetime.time, datetime.timedelta, decimal.Decimal, pathlib.PurePath, uuid.UUID)  # none can be made of bytes


def _converted(function: Callable[[bytes], Any], data: bytes) -> Any:
    """Parsers refuse their input with many classes, such as OSError and struct.error. The texts of those may not be meant for a caller."""
    try:
        return function(data)
    except (ValueError, MemoryError, errors.Error):
        raise
    except Exception as why:
        raise ValueError(f"the function that reads the request raised {type(why).__qualname__}") from None


def _check(name: str, option: str, value: object) -> None:
    """The classes are callable, but str(b"cat") is "b'cat'"."""
    if value in (str, dict, list) or not (callable(value) or typing.get_origin(value) or value in (None, "bytes", "text", "json")):
        raise ValueError(f'{name}: {option} is a type, "bytes", "text", "json" or a function, not {value!r}')


def _is_type_of_json(takes: Any) -> bool:
    """A class that can be made of bytes is a function like any other."""
    cls = typing.get_origin(takes) or takes
    if cls is not takes and cls.__module__ in ("builtins", "collections", "collections.abc", "types", "typing"):
        return True
    if not inspect.isclass(cls):
        return False
    if issubclass(cls, enum.Enum):
        return not any(isinstance(member.value, bytes) for member in cls)
    if hints.is_pydantic(cls):
        root = cls.model_fields["root"].annotation if cls.__pydantic_root_model__ else None  # type: ignore[attr-defined]
        return root not in (bytes, str, Any)
    if hasattr(cls, "__total__") or issubclass(cls, _SCALARS):
        return True
    try:
        inspect.signature(cls).bind(b"")
    except TypeError:
        return True
    except ValueError:  # some builtins have no signature
        return False
    return (hints.is_model(cls) or hasattr(cls, "_fields")) and not Hint.of_request(cls).admitted((bytes, bytearray, memoryview))


def _gives_json(returns: Any) -> bool:
    if typing.get_origin(returns) is not None:
        return _is_type_of_json(returns)
    return (inspect.isclass(returns) and (hints.is_model(returns) or issubclass(returns, _SCALARS))
            and not issubclass(returns, bytes | bytearray | str) and not hasattr(returns, "__buffer__"))


def _may_convert_itself(function: Callable[..., Any], takes: Takes) -> bool:
    """Whether a decorator may look at the request. The annotation behind it then says nothing about what it takes."""
    if not hasattr(function, "__wrapped__") or not inspect.isroutine(function):
        return False
    first = next(iter(inspect.signature(function, follow_wrapped=False).parameters.values()), None)
    return takes is not None or (first is not None and first.kind is not first.VAR_POSITIONAL)


def _typed(read: Callable[[bytes], Any], as_they_are: tuple[type, ...], data: bytes) -> Any:
    """pydantic alone would let NaN and infinity pass."""
    value = from_json(data, is_request=True)
    return value if type(value) in as_they_are else read(data.removeprefix(codecs.BOM_UTF8))


def _has_model(value: Any) -> bool:
    items = value.values() if isinstance(value, dict) else value if isinstance(value, list | tuple) else None
    return hints.is_pydantic(type(value)) if items is None else any(map(_has_model, items))


class Formats:
    """How one method converts. Its annotations may name classes that are defined later, so the service calls `settle` again at its start."""

    decode: Callable[[bytes], Any] | None = None  # None: bytes
    encode: Callable[[Any], Any] | None = None  # None: bytes and text, which need nothing

    def __init__(self, name: str, function: Callable[..., Any], takes: Takes, returns: Returns, *, takes_items: bool, gives_items: bool) -> None:
        _check(name, "takes", takes)
        _check(name, "returns", returns)
        self._name, self._takes, self._returns = name, takes, returns
        self._request, self._result = Hint.of_request(function, takes_items), Hint.of_result(function, gives_items)
        self._heeds_annotation = not _may_convert_itself(function, takes)
        self.is_settled = self._has_warned = False
        self.settle(is_last=False)

    def settle(self, is_last: bool = True) -> None:
        """Raises TypeError if the method cannot convert. is_last: no further name will be defined."""
        self._is_typed = False
        try:
            self.decode = self._typed_decoder(is_last)
            self._is_typed = self.decode is not None
            self.encode = self._encoder(is_last)
        except NameError as why:
            if is_last:
                raise TypeError(f"{self._name}: a field's type is not known: {str(why).splitlines()[0]}") from None
            return
        self.decode, self.is_settled = self.decode or self._plain_decoder(), True

    def _models_in(self, hint: Hint, test: Callable[[Any], bool], is_last: bool) -> Any:
        try:
            return hint.with_models(test)
        except NameError as why:  # at last, it is a name that only type checkers import
            if not is_last:
                raise
            if self._is_typed:
                log.warning("%s: results are sent unchecked and with all their fields, because in their annotation %s", self._name, why)
            return None

    def _typed_decoder(self, is_last: bool) -> Callable[[bytes], Any] | None:
        takes, request = self._takes, self._request
        if _is_type_of_json(takes):
            return functools.partial(_typed, models.reader(self._name, takes, request.names), ())
        if takes not in (None, "json") or not self._heeds_annotation:
            return None
        hint = self._models_in(request, hints.is_model, is_last)
        if hint is None or (takes is None and request.admitted((bytes,))):
            return None
        return functools.partial(_typed, models.reader(self._name, hint, request.names), request.admitted(_JSON, beside_models=True))

    def _plain_decoder(self) -> Callable[[bytes], Any] | None:
        """Warns if the handler's annotation rules out all that it can get."""
        takes = self._takes
        if takes == "bytes":
            return None
        if callable(takes):
            first = Hint.of_request(takes).admitted((bytes, str)) if inspect.isclass(takes) and not hints.is_pydantic(takes) else ()
            if first == (str,) or (str in first and hints.is_model(takes)):
                log.warning("%s: the first parameter of takes=%s gets the bytes of the whole request. For JSON, give it fields of other types",
                            self._name, takes.__qualname__)
            return functools.partial(_converted, takes)
        classes = self._request.admitted((bytes,) if takes is None else (str,) if takes == "text" else _JSON)
        if set(classes) <= {type(None)}:
            fitting = set(self._request.admitted((bytes, *_JSON))) - {type(None)}
            advice = ('"bytes"' if bytes in fitting else '"text" or takes="json"' if str in fitting else '"json"' if fitting
                      else "TYPE for JSON, or takes=FUNCTION, which converts the bytes,")
            log.warning("%s: the handler gets %s, but its annotation names another type: write takes=%s in its decorator", self._name,
                        {None: "bytes", "text": "str", "json": "plain values of JSON"}[takes], advice)
            classes = ()
        return None if takes is None else bytes.decode if takes == "text" else functools.partial(from_json, classes=classes, is_request=True)

    def _encoder(self, is_last: bool) -> Callable[[Any], Any] | None:
        returns = self._returns
        if _gives_json(returns):
            write = models.writer(self._name, returns, self._result.names, json_text.plain)
            return lambda value: to_json(write(value))
        if callable(returns):
            return lambda value: flat(returns(value))
        if returns not in (None, "json"):
            return None
        is_json = "json" in (returns, self._takes)
        hint = self._models_in(self._result, hints.is_pydantic if is_json and not self._is_typed else hints.is_model, is_last)
        checked = self._checked(hint) if hint is not None else to_json
        if self._is_typed:
            return lambda value: value if returns is None and isinstance(value, bytes | bytearray) else checked(value)
        if is_json:
            return to_json if checked is to_json else functools.partial(self._models_only, checked)
        return None if hint is None else functools.partial(_bytes_or, checked)

    def _models_only(self, checked: Callable[[Any], bytes], value: Any) -> bytes:
        if _has_model(value):
            return checked(value)
        if value and not self._has_warned:
            self._has_warned = True
            log.warning("%s: a result without a model is sent with all its fields. To check and filter it, name its type in returns=...", self._name)
        return to_json(value)

    def _checked(self, hint: Any) -> Callable[[Any], bytes]:
        """Results of dataclasses need no pydantic, and may have fields that it does not know, such as arrays."""
        try:
            write = models.writer(self._name, hint, self._result.names, json_text.plain)
        except TypeError:
            if self._is_typed and self._result.with_models(hints.is_pydantic) is not None:
                raise
            return to_json
        return lambda value: to_json(write(value))


def _bytes_or(encode: Callable[[Any], bytes], value: Any) -> Any:
    try:
        return flat(value)
    except TypeError:
        return encode(value)


def bytes_or_model(value: Any) -> Any:
    """A model has no bytes of its own, so it can only mean JSON."""
    try:
        return b"" if value is None else flat(value)
    except TypeError:
        if hints.is_model(type(value)):
            return to_json(value)
        raise
