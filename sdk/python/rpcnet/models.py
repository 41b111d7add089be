"""Converts between JSON and annotated types with pydantic, which is imported only for a method that needs it."""

from __future__ import annotations

import functools
import types
import typing
from collections.abc import Callable, Mapping
from typing import Any

_OLDEST = (2, 10)
_ERRORS_TOLD = 5


def _title(hint: Any) -> str:
    return hint.__qualname__ if typing.get_origin(hint) is None and isinstance(hint, type) else str(hint)


def _adapter(method: str, hint: Any, names: Mapping[str, Any]) -> Any:
    """Raises NameError if the type has a name that is not defined, and TypeError if it cannot be converted."""
    try:
        import pydantic
    except ImportError:
        raise TypeError(f"{method}: converting JSON to {_title(hint)} needs pydantic: pip install 'rpcnet[pydantic]', or pydantic itself") from None
    if tuple(map(int, pydantic.VERSION.split(".")[:2])) < _OLDEST:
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


def _read(adapter: Any, data: bytes) -> Any:
    try:
        return adapter.validate_json(data)
    except ValueError as why:
        if not hasattr(why, "errors"):
            raise
        found = why.errors(include_url=False, include_input=False, include_context=False)
        told = [": ".join(filter(None, (".".join(map(str, one["loc"])), one["msg"]))) for one in found[:_ERRORS_TOLD]]
        raise ValueError("; ".join(told + [f"and {len(found) - len(told)} more"] * (len(found) > len(told)))) from None


def reader(method: str, hint: Any, names: Mapping[str, Any]) -> Callable[[bytes], Any]:
    """Returns a function that makes a value of JSON, or raises a ValueError that names the wrong fields. Raises as _adapter does."""
    adapter = _adapter(method, hint, names)
    if (wanted := _unreadable(adapter.core_schema)) is not None:
        raise TypeError(f"{method}: {_title(hint)} has no form in JSON: it needs {wanted}, and has no validator that makes one")
    return functools.partial(_read, adapter)


def writer(method: str, hint: Any, names: Mapping[str, Any], fallback: Callable[[Any], Any]) -> Callable[[Any], Any]:
    """Returns a function that checks a result, and gives the fields of the annotation as plain values. Raises as _adapter does."""
    adapter = _adapter(method, hint, names)
    return lambda value: adapter.serializer.to_python(adapter.validate_python(value, from_attributes=True), mode="json", by_alias=True,
                                                      fallback=fallback, warnings=False)


def plain(value: Any, fallback: Callable[[Any], Any]) -> Any:
    """Returns a model of pydantic, or a value of one of its types, as plain values."""
    import pydantic_core

    return pydantic_core.to_jsonable_python(value, by_alias=True, fallback=fallback)
