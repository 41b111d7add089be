"""The options `takes` and `returns`: how a method without generated types converts its requests and responses."""

from __future__ import annotations

import codecs
import collections.abc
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
from rpcnet.declared import Declared
from rpcnet.hints import Hint
from rpcnet.json_text import from_json, to_json
from rpcnet.logs import log

Takes: TypeAlias = Literal["bytes", "text", "json"] | Callable[[bytes], Any] | type | None
Returns: TypeAlias = Literal["bytes", "text", "json"] | Callable[[Any], Data] | type | None

_JSON = tuple(json_text.NAMES)
_SCALARS = (datetime.date, datetime.time, datetime.timedelta, decimal.Decimal, pathlib.PurePath, uuid.UUID)  # none can be made of bytes
_ONLY_JSON = (int, float, enum.Enum, collections.abc.Mapping, collections.abc.Sequence, collections.abc.Set, *_SCALARS)
_DATA = (bytes, bytearray, memoryview, str)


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
    if hints.is_typed_dict(cls) or issubclass(cls, _SCALARS):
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
    return (inspect.isclass(returns) and (hints.is_record(returns) or issubclass(returns, _SCALARS))
            and not issubclass(returns, bytes | bytearray | str) and not hasattr(returns, "__buffer__"))


def _may_convert_itself(function: Callable[..., Any], takes: Takes) -> bool:
    """Whether a decorator may look at the request. The annotation behind it then says nothing about what it takes."""
    if not hasattr(function, "__wrapped__") or not inspect.isroutine(function):
        return False
    first = next(iter(inspect.signature(function, follow_wrapped=False).parameters.values()), None)
    return takes is not None or (first is not None and first.kind is not first.VAR_POSITIONAL)


def _typed(reader: models.Reader, as_they_are: tuple[type, ...], data: bytes) -> Any:
    """pydantic alone would let NaN and infinity pass. as_they_are: the classes of which the annotation allows every value."""
    value, has_huge_integer = from_json(data, is_request=True), json_text.has_huge_integer(data)
    if type(value) in as_they_are and not has_huge_integer:
        return value
    reader.screen(value, len(data))
    del value
    return reader.read(data.removeprefix(codecs.BOM_UTF8), has_huge_integer)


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
        self._is_typed, self._unchecked = False, ""
        try:
            self.decode = self._typed_decoder(is_last)
            self._is_typed = self.decode is not None
            self.encode = self._encoder(is_last)
        except NameError as why:
            if is_last:
                raise TypeError(f"{self._name}: a field's type is not known: {str(why).splitlines()[0]}") from None
            return
        self.decode, self.is_settled = self.decode or self._plain_decoder(), True

    def _reading(self, hint: Any, as_they_are: tuple[type, ...] = ()) -> Callable[[bytes], Any]:
        return functools.partial(_typed, models.Reader(self._name, hint, self._request.names), as_they_are)

    def _typed_decoder(self, is_last: bool) -> Callable[[bytes], Any] | None:
        takes, request = self._takes, self._request
        if _is_type_of_json(takes):
            return self._reading(takes)
        if takes not in (None, "json") or not self._heeds_annotation:
            return None
        try:
            hint, record = request.with_models(), request.with_models(hints.is_record) if takes is None else None
        except NameError as why:
            if not is_last:
                raise
            log.warning("%s: requests arrive unchecked as %s, because in their annotation %s. Import that name outside of TYPE_CHECKING%s", self._name,
                        "plain JSON" if takes else "bytes", why, "" if takes else ', or write takes="bytes"')
            return None
        if takes is None and request.admitted((bytes,)):
            return None
        try:
            return self._reading(hint or record, hints.bare_scalars(hint or record)) if hint or record else None
        except TypeError as why:
            if hint is not None:
                raise
            self._unchecked = str(why).removeprefix(f"{self._name}: ")  # a TypedDict alone does not require pydantic
            return None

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
        if self._unchecked:
            log.warning('%s: the handler gets bytes, because %s. With takes="json" it would get plain values, unchecked', self._name, self._unchecked)
            return None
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
            return self._written(returns)
        if callable(returns):
            return lambda value: flat(returns(value))
        if returns not in (None, "json"):
            return None
        is_json = "json" in (returns, self._takes)
        try:
            checked = self._plain_json() if is_json and not self._is_typed else self._checked()
        except NameError as why:  # at last, it is a name that only type checkers import
            if not is_last:
                raise
            return self._not_knowing(why, is_json)
        if self._is_typed:
            return functools.partial(_json_or_bytes, checked or to_json) if returns is None else checked or to_json
        if checked is not None:
            return checked if is_json else functools.partial(_bytes_or, checked)
        classes = [cls for cls in self._result.classes() if issubclass(cls, _ONLY_JSON) and not issubclass(cls, _DATA)]
        if not classes:
            return None
        return functools.partial(_bytes_or, _empty_or_json) if self._result.admitted(_DATA) else _json_or_array

    def _not_knowing(self, why: NameError, is_json: bool) -> Callable[[Any], Any] | None:
        log_it = functools.partial(self._warn_once, f"results are sent unchecked and with all their fields, because in their annotation {why}")
        if self._is_typed or is_json:
            log_it()
            return to_json if is_json else functools.partial(_json_or_bytes, to_json)

        def encode(value: Any) -> Any:
            if hints.is_model(type(value)):
                log_it()
            return bytes_or_model(value)

        return encode

    def _warn_once(self, text: str) -> None:
        if not self._has_warned:
            self._has_warned = True
            log.warning("%s: %s", self._name, text)

    def _plain_json(self) -> Callable[[Any], bytes]:
        """A method that takes plain JSON checks only results with a model of pydantic. Its callers may rely on all fields of the others."""
        hint = self._result.with_models(hints.is_record)
        if hint is None:
            return to_json
        checked = self._checked() if self._result.with_models(hints.is_pydantic) is not None else None
        declared = Declared(hint, self._result.names)

        def encode(value: Any) -> bytes:
            if checked is not None and _has_model(value):
                return checked(value)
            if not self._has_warned and (value if checked is not None else declared.has_others(value)):
                self._warn_once("a result is sent with all its fields. To check and filter it, name its type in returns=...")
            return to_json(value)

        return encode

    def _checked(self) -> Callable[[Any], bytes] | None:
        """Results of dataclasses need no pydantic, and may have fields that it does not know, such as arrays. None: it declares no fields."""
        if (hint := self._result.with_models()) is not None:
            try:
                return self._written(hint)
            except TypeError:
                if self._is_typed and self._result.with_models(hints.is_pydantic) is not None:
                    raise
        declared = Declared(self._result.whole(), self._result.names)
        return (lambda value: to_json(declared.only(value, value))) if declared.has_records else None

    def _written(self, hint: Any) -> Callable[[Any], bytes]:
        write = models.writer(self._name, hint, self._result.names, json_text.plain, Declared(hint, self._result.names).only)
        return lambda value: to_json(write(value))


def _json_or_bytes(encode: Callable[[Any], bytes], value: Any) -> Any:
    return value if isinstance(value, bytes | bytearray) else encode(value)


def _json_or_array(value: Any) -> Any:
    """A number of numpy has bytes too."""
    return to_json(value) if getattr(value, "ndim", None) == 0 else _bytes_or(to_json, value)


def _empty_or_json(value: Any) -> bytes:
    return b"" if value is None else to_json(value)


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
