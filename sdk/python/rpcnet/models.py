"""Converts between JSON and annotated types with pydantic, which is imported only for a method that needs it."""

from __future__ import annotations

import dataclasses
import functools
import math
import types
import typing
from collections.abc import Callable, Mapping
from typing import Any

from rpcnet import schemas
from rpcnet.logs import log
from rpcnet.schemas import Schema

_OLDEST = (2, 10)
_FAILS_FAST = (2, 12)  # also in mappings, and with a parser whose empty objects are small
_ERRORS_TOLD = 5
_OUTLINE_FROM_BYTES = 16384  # the errors of a shorter request take only a few MiB


def _title(hint: Any) -> str:
    return hint.__qualname__ if typing.get_origin(hint) is None and isinstance(hint, type) else str(hint)


def _version() -> tuple[int, ...]:
    import pydantic

    return tuple(map(int, pydantic.VERSION.split(".")[:2]))


def adapter_of(method: str, hint: Any, names: Mapping[str, Any]) -> Any:
    """Raises NameError if the type has a name that is not defined, and TypeError if it cannot be converted."""
    try:
        import pydantic
    except ImportError:
        raise TypeError(f"{method}: converting JSON to {_title(hint)} needs pydantic: pip install 'rpcnet[pydantic]', or pydantic itself") from None
    if _version() < _OLDEST:
        raise TypeError(f"{method}: converting {_title(hint)} needs pydantic 2.10 or later, not {pydantic.VERSION}")
    try:
        holder = types.SimpleNamespace(__annotations__={"it": hint})
        adapter = pydantic.TypeAdapter(typing.get_type_hints(holder, dict(names), include_extras=True)["it"])
        adapter.rebuild(_types_namespace=dict(names))
    except (pydantic.PydanticUserError, TypeError) as why:
        reason = str(why).partition("\n")[0].partition(" Set `arbitrary_types_allowed")[0]
        raise TypeError(f"{method}: {_title(hint)} has no form in JSON: {reason}") from None
    return adapter


def _unreadable(schema: Any) -> str | None:
    """Names a required part of pydantic's schema that only an object of Python can satisfy."""
    kind = schema.get("type") if isinstance(schema, dict) else None
    if kind in ("is-instance", "callable"):
        return _title(schema.get("cls", Callable))
    if kind in ("model-fields", "dataclass-args"):
        parts = list(schema["fields"].values() if isinstance(schema["fields"], dict) else schema["fields"])
    elif kind in ("definitions", "model", "model-field", "dataclass", "dataclass-field", "function-after", "list"):
        parts = [schema.get("schema", schema.get("items_schema"))]
    else:
        return None
    return next(filter(None, map(_unreadable, parts)), None)


def _with_generic_base(schema: Schema) -> type | None:
    """Returns a dataclass that inherits from a generic one with arguments, as from Page[User], if pydantic has lost those arguments."""
    for node in (node for node in schemas.nodes(schema) if node["type"] == "dataclass"):
        given = [base for cls in node["cls"].__mro__ for base in vars(cls).get("__orig_bases__", ()) if dataclasses.is_dataclass(typing.get_origin(base))]
        is_lost = any(inner["type"] == "any" for inner in schemas.nodes(node))
        if is_lost and any(one is not Any and not isinstance(one, typing.TypeVar) for base in given for one in typing.get_args(base)):
            return typing.cast(type, node["cls"])
    return None


def _config(serializer: Any) -> Any:
    """Returns the settings of the outermost class, which only the state for pickle tells."""
    return serializer.__reduce__()[1][1] or {}


def validator_of(adapter: Any, schema: Schema) -> Any:
    """Returns a validator for a rewritten schema of the adapter."""
    import pydantic_core

    with schemas.built_anew(schema):
        return pydantic_core.SchemaValidator(schema, _config(adapter.serializer))


def _with_constants(config: Any) -> Any:
    return {"ser_json_inf_nan": "constants", **config}


def serializer_of(schema: Schema, usual: Any) -> Any:
    """Returns a serializer that keeps NaN and infinity, so that they are refused later. The usual one makes null of those that it has no type for."""
    import pydantic_core

    schema = schemas.rewritten(schema, lambda node: {**node, "config": _with_constants(node["config"])} if "config" in node else node)
    with schemas.built_anew(schema):
        return pydantic_core.SchemaSerializer(schema, _with_constants(_config(usual)))


def _finite(fallback: Callable[[Any], Any], value: Any) -> Any:
    """Where pydantic infers the type of a model, it takes that model's usual serializer, which would make null of NaN in an array."""
    if hasattr(value, "tolist") and "float" in str(getattr(value, "dtype", "")) and not (abs(value) < math.inf).all():
        raise ValueError("JSON has no NaN and no infinity, and an array has one")
    return fallback(value)


def _told(why: ValueError) -> ValueError:
    if not hasattr(why, "errors"):
        return why
    found = why.errors(include_url=False, include_input=False, include_context=False)
    told = [": ".join(filter(None, (".".join(map(str, one["loc"])), one["msg"]))) for one in found[:_ERRORS_TOLD]]
    return ValueError("; ".join(told + [f"and {len(found) - len(told)} more"] * (len(found) > len(told))))


class Reader:
    """Makes values of one type of JSON. Its methods raise a ValueError that names the wrong fields."""

    def __init__(self, method: str, hint: Any, names: Mapping[str, Any]) -> None:
        """Raises as adapter_of does."""
        adapter = adapter_of(method, hint, names)
        if (wanted := _unreadable(adapter.core_schema)) is not None:
            raise TypeError(f"{method}: {_title(hint)} has no form in JSON: it needs {wanted}, and has no validator that makes one")
        schema = schemas.rewritten(adapter.core_schema, schemas.failing_fast)
        self._usual = validator_of(adapter, schema)
        self._finite = validator_of(adapter, schemas.rewritten(schema, schemas.finite))
        collects_errors = _version() < _FAILS_FAST or schemas.forbids_extra_fields(schema)
        self._outline = validator_of(adapter, schemas.outline(schema)) if collects_errors else None
        if (cls := _with_generic_base(schema)) is not None:
            log.warning("%s: pydantic ignores the type arguments of a base of %s, so those fields arrive unchecked. Declare them again in that class",
                        method, cls.__qualname__)
        if schemas.has_exponential_union(schema):
            log.warning("%s: %s has a union that contains itself, so a small request can take minutes and gigabytes. "
                        "Give that union a discriminator", method, _title(hint))

    def screen(self, value: Any, size: int) -> None:
        """Refuses parsed JSON of this size in bytes if `read` would collect an error for each of its parts."""
        try:
            if self._outline is not None and size >= _OUTLINE_FROM_BYTES:
                self._outline.validate_python(value, strict=False)
        except ValueError as why:
            raise _told(why) from None

    def read(self, data: bytes, has_huge_integer: bool) -> Any:
        """pydantic makes infinity of an integer that is too large for a float."""
        try:
            return (self._finite if has_huge_integer else self._usual).validate_json(data)
        except ValueError as why:
            raise _told(why) from None


def writer(method: str, hint: Any, names: Mapping[str, Any], fallback: Callable[[Any], Any], only: Callable[[Any, Any], Any]) -> Callable[[Any], Any]:
    """Returns a function that checks a result, and gives the fields of the annotation as plain values. Raises as adapter_of does.

    only(plain values, result) removes undeclared fields. It counts only if a part of the result lacks its declared type, or pydantic does not know that.
    """
    adapter = adapter_of(method, hint, names)
    knows_types = _with_generic_base(adapter.core_schema) is None
    dump = functools.partial(serializer_of(adapter.core_schema, adapter.serializer).to_python, mode="json", by_alias=True,
                             fallback=functools.partial(_finite, fallback))

    def has_its_types(value: Any) -> bool:
        try:
            dump(value, warnings="error")
        except ValueError:
            return False
        return knows_types

    def write(value: Any) -> Any:
        value = adapter.validate_python(value, from_attributes=True)
        sent = dump(value, warnings=False)
        try:
            kept = only(sent, value)
        except ValueError:
            if not has_its_types(value):
                raise
            return sent
        return sent if kept is sent or kept == sent or has_its_types(value) else kept

    return write


@functools.lru_cache(maxsize=1024)
def _own_serializer(cls: Any) -> Any:
    cls.model_rebuild(raise_errors=False)
    return serializer_of(cls.__pydantic_core_schema__, cls.__pydantic_serializer__)


def plain(value: Any, fallback: Callable[[Any], Any]) -> Any:
    """Returns a model of pydantic, or a value of one of its types, as plain values."""
    import pydantic_core

    if hasattr(cls := type(value), "model_rebuild"):
        return _own_serializer(typing.cast(Any, cls)).to_python(value, mode="json", by_alias=True, fallback=functools.partial(_finite, fallback), warnings=False)
    return pydantic_core.to_jsonable_python(value, by_alias=True, fallback=fallback)
