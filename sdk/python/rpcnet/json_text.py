"""JSON as requests and responses carry it, and the forms of the values that it has no type for."""

from __future__ import annotations

import collections
import dataclasses
import datetime
import decimal
import enum
import ipaddress
import json
import math
import pathlib
import uuid
from collections.abc import Callable
from typing import Any, NoReturn

from rpcnet import hints, models

NAMES = {dict: "an object", list: "an array", str: "a string", int: "an integer", float: "a number", bool: "a boolean", type(None): "null"}
_AS_TEXT = (uuid.UUID, decimal.Decimal, pathlib.PurePath, ipaddress.IPv4Address, ipaddress.IPv6Address, ipaddress.IPv4Network, ipaddress.IPv6Network)
_KEYS = (str, int, float, type(None))
_DIGITS = bytes.maketrans(b"123456789", b"000000000")
_FLOAT_DIGITS = b"0" * 309  # the largest float has that many


def _refuse_constant(name: str) -> NoReturn:
    raise ValueError(f"JSON has no {name}")


def _finite(text: str) -> float:
    if math.isinf(number := float(text)):
        raise ValueError("a number is too large for a float")
    return number


def plain(value: Any) -> Any:
    """Returns what stands for a value of a class that JSON lacks. That may contain further such values."""
    if hints.is_pydantic(type(value)):
        return models.plain(value, plain)
    if hasattr(value, "tolist"):  # the arrays and numbers of numpy and PyTorch
        return value.tolist()
    if dataclasses.is_dataclass(value):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    if isinstance(value, enum.Enum):
        return value.value
    if isinstance(value, datetime.date | datetime.time):
        return value.isoformat()
    if isinstance(value, datetime.timedelta):
        return value.total_seconds()
    if isinstance(value, _AS_TEXT):
        return str(value)
    if isinstance(value, set | frozenset | collections.deque):
        return list(value)
    if type(value).__module__.partition(".")[0] in ("pydantic", "pydantic_core"):  # such as a URL
        return models.plain(value, _refuse)
    _refuse(value)


def _refuse(value: Any) -> NoReturn:
    raise TypeError(f"JSON has no form for {type(value).__qualname__}")


def _key(key: Any) -> Any:
    return key if isinstance(key, _KEYS) else _key(plain(key))


class Unsendable(Exception):
    """A value has no form in JSON. The text begins with the path of its field."""

    def __init__(self, why: object, *path: object) -> None:
        super().__init__(f"{'.'.join(map(str, path))}: {why}" if path else str(why))
        self.why, self.path = why, path


class _WrongType(Unsendable, TypeError):
    pass


class WrongValue(Unsendable, ValueError):
    pass


def within(key: object, error: Exception) -> Exception:
    """Returns the error with one more step before its path."""
    why, path = (error.why, error.path) if isinstance(error, Unsendable) else (error, ())
    return (_WrongType if isinstance(error, TypeError) else WrongValue)(why, key, *path)


def all_plain(value: Any, default: Callable[[Any], Any] = plain) -> Any:
    """Returns a value that has only the classes of JSON, or raises an error that names the field. default: as `plain`."""
    if isinstance(value, float) and not math.isfinite(value):
        raise ValueError(f"JSON has no {value}")
    if isinstance(value, _KEYS):
        return value
    if not isinstance(value, dict | list | tuple):
        return all_plain(default(value), default)
    found = {}
    for key, item in value.items() if isinstance(value, dict) else enumerate(value):
        try:
            found[_key(key)] = all_plain(item, default)
        except (TypeError, ValueError) as why:
            raise within(key, why) from None
    return found if isinstance(value, dict) else list(found.values())


_DECODER = json.JSONDecoder(parse_constant=_refuse_constant)
_REQUEST_DECODER = json.JSONDecoder(parse_constant=_refuse_constant, parse_float=_finite)


def encoder_with(default: Callable[[Any], Any]) -> json.JSONEncoder:
    return json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":"), default=default)


_ENCODER = encoder_with(plain)


def to_json(value: Any, encoder: json.JSONEncoder = _ENCODER) -> bytes:
    """UTF-8 cannot carry half of a surrogate pair, so that becomes an escape of JSON."""
    try:
        text = encoder.encode(value)
    except (TypeError, ValueError) as why:  # the encoder asks `plain` for no key, and names no field
        try:
            text = encoder.encode(all_plain(value, encoder.default))
        except RecursionError:  # the value contains itself
            raise why from None
    return text.encode(errors="backslashreplace")


def has_huge_integer(data: bytes) -> bool:
    """Whether JSON may have an integer that overflows a float."""
    return _FLOAT_DIGITS in data.translate(_DIGITS)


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
        raise ValueError(f"expected {' or '.join(NAMES[cls] for cls in classes)} in JSON, not {NAMES[type(value)]}")
    return value
