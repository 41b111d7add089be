"""The options `takes` and `returns`: how a method without generated types converts its requests and responses."""

from __future__ import annotations

import dataclasses
import functools
import json
import math
from collections.abc import Callable
from typing import Any, Literal, NoReturn, TypeAlias

from rpcnet import errors, hints
from rpcnet.call import log
from rpcnet.data import Data, flat

Takes: TypeAlias = Literal["bytes", "text", "json"] | Callable[[bytes], Any] | None
Returns: TypeAlias = Literal["bytes", "text", "json"] | Callable[[Any], Data] | None

_JSON_NAMES = {dict: "an object", list: "an array", str: "a string", int: "an integer", float: "a number", bool: "a boolean", type(None): "null"}


def _refuse_constant(name: str) -> NoReturn:
    raise ValueError(f"JSON has no {name}")


def _finite(text: str) -> float:
    if math.isinf(number := float(text)):
        raise ValueError("a number is too large for a float")
    return number


def _plain(value: Any) -> Any:
    if hasattr(value, "tolist"):  # the arrays and numbers of numpy and PyTorch
        return value.tolist()
    if dataclasses.is_dataclass(value):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    raise TypeError(f"JSON has no form for {type(value).__qualname__}")


_DECODER = json.JSONDecoder(parse_constant=_refuse_constant)
_REQUEST_DECODER = json.JSONDecoder(parse_constant=_refuse_constant, parse_float=_finite)
_ENCODER = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":"), default=_plain)


def to_json(value: Any) -> bytes:
    """UTF-8 cannot carry half of a surrogate pair, so that becomes an escape of JSON."""
    return _ENCODER.encode(value).encode(errors="backslashreplace")


def from_json(data: bytes, classes: tuple[type, ...] = (), is_request: bool = False) -> Any:
    """Raises ValueError unless the bytes are JSON, and of one of the classes if there are any.

    A request must also be free of values that would break its handler, and a whole batch with it: infinity, and half of a surrogate pair.
    """
    try:
        text = data.decode().removeprefix("\ufeff")
        value = (_REQUEST_DECODER if is_request else _DECODER).decode(text)
        if is_request and "\\" in text and ("\\ud" in text or "\\uD" in text):
            _ENCODER.encode(value).encode()
    except UnicodeEncodeError:
        raise ValueError("expected JSON: a string has half of a surrogate pair") from None
    except (ValueError, RecursionError) as why:
        raise ValueError(f"expected JSON: {why}") from None
    if classes and type(value) not in classes:
        raise ValueError(f"expected {' or '.join(_JSON_NAMES[cls] for cls in classes)} in JSON, not {_JSON_NAMES[type(value)]}")
    return value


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
    if value in (str, dict, list) or not (callable(value) or value in (None, "bytes", "text", "json")):
        raise ValueError(f'{name}: {option} is "bytes", "text", "json" or a function, not {value!r}')


def decoder(name: str, function: Callable[..., Any], takes: Takes, of_items: bool) -> Callable[[bytes], Any] | None:
    """Returns what converts a request; None for bytes. Warns if the handler's annotation rules out all that it can get."""
    _check(name, "takes", takes)
    if takes == "bytes":
        return None
    if callable(takes):
        return functools.partial(_converted, takes)
    classes = hints.admitted(function, (bytes,) if takes is None else (str,) if takes == "text" else tuple(_JSON_NAMES), of_items)
    if set(classes) <= {type(None)}:
        fitting = set(hints.admitted(function, (bytes, *_JSON_NAMES), of_items)) - {type(None)}
        advice = '"bytes"' if bytes in fitting else '"text" or takes="json"' if str in fitting else '"json"' if fitting else "FUNCTION, which converts the bytes,"
        log.warning("%s: the handler gets %s, but its annotation names another type: write takes=%s in its decorator", name,
                    {None: "bytes", "text": "str", "json": "plain values of JSON"}[takes], advice)
        classes = ()
    return None if takes is None else bytes.decode if takes == "text" else functools.partial(from_json, classes=classes, is_request=True)


def encoder(name: str, takes: Takes, returns: Returns) -> Callable[[Any], Any] | None:
    """Returns what converts a response; None for bytes and text, which need nothing."""
    _check(name, "returns", returns)
    if callable(returns):
        return lambda value: flat(returns(value))
    return to_json if (returns or takes) == "json" else None
