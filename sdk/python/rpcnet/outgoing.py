"""A client's values as JSON that the server's validation reads back.

A model's usual form is made for results: it masks secrets, uses the aliases for output, and leaves excluded fields out. So the client reads each
model back with its own class. It sends the first of several forms that gives the same value, and otherwise raises an error that names the field.
"""

from __future__ import annotations

import collections
import contextlib
import dataclasses
import datetime
import enum
import functools
import itertools
import typing
from collections.abc import Callable, Iterator, Mapping
from typing import Any

from rpcnet import hints, json_text, models, schemas
from rpcnet.data import flat
from rpcnet.schemas import Schema

_ORDERED = (list, tuple, collections.deque)
_MISSING = object()


def _is_secret(value: Any) -> bool:
    return hasattr(type(value), "get_secret_value")


def _plain(value: Any) -> Any:
    if _is_secret(value):
        secret = value.get_secret_value()
        return secret.decode() if isinstance(secret, bytes) else secret
    trip = _trip_for(value)
    return json_text.plain(value) if trip is None else json_text.from_json(trip.form_of(value))


_ENCODER = json_text.encoder_with(_plain)
# pydantic reads a field of bytes from their text.
_FIELD_ENCODER = json_text.encoder_with(lambda value: value.decode() if isinstance(value, bytes | bytearray) else _plain(value))


def _encoded(value: Any) -> bytes:
    return json_text.to_json(value, _ENCODER)


def to_json(value: Any) -> bytes:
    """Raises TypeError or ValueError if the value cannot arrive as it is."""
    trip = _trip_for(value)
    return _encoded(value) if trip is None else trip.form_of(value)


def to_item(value: Any) -> Any:
    """A model has no bytes of its own, so it can only mean JSON."""
    try:
        return flat(value)
    except TypeError:
        if hints.is_model(type(value)):
            return to_json(value)
        raise


# ---- comparing ----


def _parts(value: Any) -> list[Any]:
    if hints.is_pydantic(type(value)):
        return [*vars(value).values(), *(value.__pydantic_extra__ or {}).values()]
    if dataclasses.is_dataclass(value):
        return [getattr(value, field.name, None) for field in dataclasses.fields(value)]
    return [*value, *value.values()] if isinstance(value, Mapping) else list(value) if isinstance(value, (*_ORDERED, set, frozenset)) else []


def _contains(value: Any, test: Callable[[Any], bool]) -> bool:
    return test(value) or any(_contains(part, test) for part in _parts(value))


def _needs_own_form(value: Any) -> bool:
    return _is_secret(value) or hasattr(type(value), "__pydantic_fields__")


def _classes(hint: Any, depth: int = 16) -> Iterator[type]:
    """Yields the classes that an annotation names anywhere. An alias may contain itself."""
    try:
        members = list(hints.alternatives(hint, {})) if depth > 0 else []
    except Exception:  # a name in quotes, or an argument that is no type
        return
    for member in members:
        if isinstance(cls := typing.get_origin(member) or member, type) and cls not in (Any, object):
            yield cls
        for argument in typing.get_args(member):
            yield from _classes(argument, depth - 4)


@functools.lru_cache(maxsize=1024)
def _named(cls: Any) -> dict[str, frozenset[type]]:
    """Returns the classes of each field that a request can set."""
    fixed = [field.name for field in dataclasses.fields(cls) if not field.init] if dataclasses.is_dataclass(cls) else []
    return {name: frozenset(_classes(hint)) for name, hint in hints.fields_of(cls, {}).items() if name not in fixed}


def _fields(given: Any, back: Any) -> Iterator[tuple[Any, Any, Any, frozenset[type]]]:
    """A default is not validated where it is taken, but it is where it arrives. So a field that was left out only has to arrive."""
    defaults: set[str] = getattr(back, "__pydantic_fields_set__", set()) - getattr(given, "__pydantic_fields_set__", set())
    for name, classes in _named(typing.cast(Any, type(back))).items():
        if hasattr(given, name) and (name not in defaults or _contains(getattr(given, name), _needs_own_form)):
            yield name, getattr(given, name), getattr(back, name, _MISSING), classes
    for name, item in (getattr(given, "__pydantic_extra__", None) or {}).items():
        yield name, item, (back.__pydantic_extra__ or {}).get(name), frozenset()


def _pairs(given: Any, back: Any, named: frozenset[type]) -> Iterator[tuple[Any, Any, Any, frozenset[type]]] | None:
    """Returns the corresponding parts of two values, each with its key and its classes. None: they have none."""
    if hints.is_model(type(back)) and isinstance(given, type(back)):
        return _fields(given, back)
    if isinstance(given, Mapping) and isinstance(back, Mapping) and not hints.is_model(type(given)):
        if given.keys() == back.keys() or len(given) != len(back):
            return ((key, given.get(key, _MISSING), back.get(key, _MISSING), named) for key in {**given, **back})
        return ((key, *both, named) for (key, item), other in zip(given.items(), back.items(), strict=True) for both in zip((key, item), other, strict=True))
    if isinstance(given, _ORDERED) and isinstance(back, _ORDERED) and len(given) == len(back):
        return ((at, *both, named) for at, both in enumerate(zip(given, back, strict=True)))
    return None


def _comparable(value: Any) -> Any:
    """A model may keep an enum as its value. In the hour that a zone repeats, Python finds no time equal to one of another zone."""
    if isinstance(value, datetime.datetime) and value.utcoffset() is not None:
        return value.replace(tzinfo=None), value.utcoffset()
    return value.value if isinstance(value, enum.Enum) else value


def _change(given: Any, back: Any, named: frozenset[type]) -> tuple[Any, ...] | None:
    """Returns the path of the first part that has changed, or None. A part whose class the annotation does not name, as under Any, has its form in JSON."""
    if given is _MISSING or back is _MISSING:
        return ()
    with contextlib.suppress(TypeError, ValueError):  # arrays have no single truth
        if type(given) is type(back) and not dataclasses.is_dataclass(given) and given == back:
            return None
    if (pairs := _pairs(given, back, named)) is not None:
        for key, one, other, classes in pairs:
            if (path := _change(one, other, classes)) is not None:
                return key, *path
        return None
    is_named = not named.isdisjoint(type(given).__mro__)
    if _is_secret(given) and is_named:  # of a union with str, pydantic takes that
        return None if given.get_secret_value() == (back.get_secret_value() if _is_secret(back) else back) else ()
    if not is_named:
        return () if _contains(given, _needs_own_form) and _encoded(given) != _encoded(back) else None
    try:
        return None if _comparable(given) == _comparable(back) or (given != given and back != back) else ()
    except (TypeError, ValueError):
        return None


# ---- the forms of one class ----


def _without_post_init(node: Schema) -> Schema:
    """The server may read a plain dataclass as plain JSON, and then does not run that method again."""
    return {**node, "post_init": False} if node["type"] == "dataclass" and not hasattr(node["cls"], "__pydantic_fields__") else node


def _without_default(node: Schema) -> Schema:
    """A default would hide that its field has not arrived."""
    is_field = node["type"] in ("model-field", "dataclass-field") and node.get("init", True) and not node.get("init_only")
    return {**node, "schema": node["schema"]["schema"]} if is_field and node["schema"]["type"] == "default" else node


def _input_path(name: str, field: Schema, config: Any) -> list[Any]:
    """Returns where validation looks for a field."""
    alias = field.get("validation_alias", name) if config.get("validate_by_alias", True) else name
    paths = [[alias]] if isinstance(alias, str) else alias if isinstance(alias[0], list) else [alias]
    return next((path for path in paths if all(isinstance(step, str) for step in path)), [name])


class _Trip:
    """How the instances of one model or dataclass reach a server that has the same class."""

    def __init__(self, cls: type) -> None:
        adapter = models.adapter_of(cls.__qualname__, cls, {})
        schema = adapter.core_schema
        read = schema if hints.is_pydantic(cls) else schemas.rewritten(schema, _without_post_init)
        self._validators = [models.validator_of(adapter, one) for one in (schemas.rewritten(read, _without_default), read)]
        self._serializer = models.serializer_of(schema, adapter.serializer)
        node = next((node for node in schemas.nodes(schema) if node["type"] in ("model", "dataclass") and node["cls"] is cls), None)
        if node is None:
            raise TypeError("the class has a schema of its own")
        self._is_root, config = node.get("root_model"), node.get("config", {})
        self._ignores_others = config.get("extra_fields_behavior", "ignore") == "ignore"
        found = () if self._is_root else next(inner["fields"] for inner in schemas.nodes(node) if "fields" in inner and inner is not node)
        fields = found if isinstance(found, dict) else {field["name"]: field for field in found}
        self._keys = {name: (field.get("serialization_alias", name), _input_path(name, field, config)) for name, field in fields.items()}

    def _dump(self, value: Any, round_trip: bool) -> Any:
        return self._serializer.to_python(value, mode="json", by_alias=True, round_trip=round_trip, fallback=_plain, warnings=False)

    def _by_input_keys(self, value: Any, uses_serializers: bool, has_output_keys: bool) -> Any:
        """has_output_keys: also for a server that reads the usual form."""
        if self._is_root:
            return value.root
        dumped = self._dump(value, round_trip=True) if uses_serializers else {}
        dumped = dumped if isinstance(dumped, dict) else {}
        output = dict(self._dump(value, round_trip=False)) if has_output_keys else {}
        form = dict(getattr(value, "__pydantic_extra__", None) or {})
        for name, (output_key, path) in self._keys.items():
            if (item := getattr(value, name, _MISSING)) is _MISSING:
                continue
            if output_key in dumped and not _contains(item, _needs_own_form):
                item = dumped[output_key]
            elif output_key in output:
                output[output_key] = item
            functools.reduce(lambda inner, step: inner.setdefault(step, {}), path[:-1], form)[path[-1]] = item
        return output | form

    def _forms(self, value: Any) -> Iterator[Callable[[], Any]]:
        yield functools.partial(json_text.plain, value)
        if self._ignores_others:
            yield functools.partial(self._by_input_keys, value, uses_serializers=True, has_output_keys=True)
        yield functools.partial(self._by_input_keys, value, uses_serializers=True, has_output_keys=False)
        yield functools.partial(self._by_input_keys, value, uses_serializers=False, has_output_keys=False)
        yield functools.partial(self._dump, value, round_trip=True)

    def form_of(self, value: Any) -> bytes:
        """A value that its own class refuses in every form is sent all the same: the server decides, and names the field."""
        refused, changed, failure = b"", None, None
        for validator, (at, make) in itertools.product(self._validators, enumerate(self._forms(value))):
            try:
                data = json_text.to_json(make(), _FIELD_ENCODER)
            except (TypeError, ValueError) as why:
                failure = why if failure is None or (isinstance(why, json_text.Unsendable) and not isinstance(failure, json_text.Unsendable)) else failure
                continue
            try:
                path = _change(value, validator.validate_json(data), frozenset([type(value)]))
            except Exception:  # a validator may raise anything
                is_masked = at == 0 and _contains(value, _is_secret)
                refused = refused or (b"" if is_masked else data)
                continue
            if path is None:
                return data
            is_masked = at == 0 and _contains(value, _is_secret)
            changed = changed or (None if is_masked else path)
        if not refused and changed is None and failure is not None:
            raise failure
        if changed is not None:
            raise json_text.WrongValue(f"{type(value).__qualname__} would read another value from this field's JSON", *changed)
        return refused


@functools.lru_cache(maxsize=1024)
def _trip_of(cls: type) -> _Trip | None:
    """None: pydantic is missing or cannot read the class, so no server does."""
    try:
        return _Trip(cls)
    except (TypeError, NameError):
        return None


def _trip_for(value: Any) -> _Trip | None:
    return _trip_of(typing.cast(Any, type(value))) if hints.is_model(type(value)) and not hasattr(value, "tolist") else None
