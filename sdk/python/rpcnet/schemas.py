"""Reads and rewrites the core schemas of pydantic, so that a wrong request costs no more than a right one."""

from __future__ import annotations

import contextlib
import functools
import itertools
from collections.abc import Callable, Iterator
from typing import Any, TypeAlias

Schema: TypeAlias = dict[str, Any]

_ARRAYS = ("list", "tuple", "set", "frozenset", "deque")
_MAPPINGS = ("dict", "frozendict", "ordered-dict", "counter")
_CLASSES = ("model", "dataclass")
_ENTRIES_AT_ONCE = 16


def _holds_schemas(key: str) -> bool:
    """Other keys hold the user's data, such as a default."""
    return key in ("schema", "choices", "steps", "fields", "definitions") or key.endswith("_schema")


def _mapped(held: Any, change: Callable[[Schema], Schema]) -> Any:
    if isinstance(held, list | tuple):
        return type(held)(_mapped(one, change) for one in held)
    if not isinstance(held, dict):
        return held
    if isinstance(held.get("type"), str):
        return change(held)
    return {key: _mapped(one, change) for key, one in held.items()}


def rewritten(schema: Schema, change: Callable[[Schema], Schema]) -> Schema:
    """Returns a copy in which each node has passed through `change`, after the nodes inside it."""
    inner = functools.partial(rewritten, change=change)
    return change({key: _mapped(held, inner) if _holds_schemas(key) else held for key, held in schema.items()})


def _children(schema: Schema) -> list[Schema]:
    found: list[Schema] = []

    def note(child: Schema) -> Schema:
        found.append(child)
        return child

    _mapped([held for key, held in schema.items() if _holds_schemas(key)], note)
    return found


def nodes(schema: Schema) -> Iterator[Schema]:
    yield schema
    for child in _children(schema):
        yield from nodes(child)


@contextlib.contextmanager
def built_anew(schema: Schema) -> Iterator[None]:
    """From 2.11 on, pydantic ignores the schema of a complete class, and takes the validator and serializer that the class has."""
    complete = {node["cls"] for node in nodes(schema) if node["type"] in _CLASSES and vars(node["cls"]).get("__pydantic_complete__")}
    try:
        for cls in complete:
            cls.__pydantic_complete__ = False
        yield
    finally:
        for cls in complete:
            cls.__pydantic_complete__ = True


def failing_fast(node: Schema) -> Schema:
    """A collection ends at its first wrong item. Before 2.12, pydantic ignores that for mappings."""
    return {**node, "fail_fast": True} if node["type"] in _ARRAYS + _MAPPINGS else node


def finite(node: Schema) -> Schema:
    return {**node, "allow_inf_nan": False} if node["type"] == "float" else node


# ---- the outline of a schema ----


def _most_members(node: Schema) -> int | None:
    """Returns the number of fields if the node is an object that allows no others."""
    if node["type"] == "typed-dict":
        fields, extra = node.get("fields"), node.get("extra_behavior")
    elif node["type"] in _CLASSES and not node.get("root_model"):
        fields, extra = node["schema"].get("fields"), node.get("config", {}).get("extra_fields_behavior")
    else:
        return None
    return len(fields) if extra == "forbid" and fields is not None else None


def forbids_extra_fields(schema: Schema) -> bool:
    return any(_most_members(node) is not None for node in nodes(schema))


def _counted(most: int, value: Any) -> Any:
    if isinstance(value, dict) and len(value) > most + _ENTRIES_AT_ONCE:
        raise ValueError(f"the object has {len(value)} members, and its type allows {most}")
    return value


def _in_parts(value: Any, validate: Callable[[Any], Any]) -> Any:
    if not isinstance(value, dict):
        return validate(value)
    entries = iter(value.items())
    while part := dict(itertools.islice(entries, _ENTRIES_AT_ONCE)):
        validate(part)
    return value


def _around(kind: str, function: Callable[..., Any], schema: Schema) -> Schema:
    return {"type": f"function-{kind}", "function": {"type": "no-info", "function": function}, "schema": schema}


def _makes_collection(node: Schema) -> bool:
    """Whether the node is pydantic's own wrapper around an array or a mapping, as for a deque."""
    function = node["function"]["function"]
    return getattr(getattr(function, "func", function), "__module__", "").startswith("pydantic.") and node["schema"]["type"] in ("list", "function-wrap")


def _outlined(node: Schema) -> Schema:
    kind = "function-after" if node["type"] == "function-wrap" and _makes_collection(node) else node["type"]
    if kind in ("function-before", "function-wrap", "function-plain", "call", "generator", "is-instance") or callable(node.get("discriminator")):
        return {"type": "any"}
    if kind in ("function-after", "json-or-python", "lax-or-strict", "chain"):
        inner: Schema = node["steps"][0] if kind == "chain" else node.get("json_schema") or node.get("lax_schema") or node["schema"]
        return inner
    if kind == "default":
        return {"type": kind, "schema": node["schema"], "default": None, "on_error": node.get("on_error", "raise"), "validate_default": False}
    if kind in ("set", "frozenset"):  # without their validators, the items may be unhashable or equal
        return {"type": "list", "items_schema": node.get("items_schema", {"type": "any"}), "fail_fast": True}
    if kind in _MAPPINGS:
        return _around("wrap", _in_parts, {"type": "dict", **{key: node[key] for key in ("keys_schema", "values_schema") if key in node}})
    if node.get("custom_init"):
        return {"type": "any"}
    node = {key: held for key, held in node.items() if key not in ("post_init", "max_length")}
    most = _most_members(node)
    return failing_fast(node) if most is None else _around("before", functools.partial(_counted, most), node)


def outline(schema: Schema) -> Schema:
    """Returns a schema for parsed JSON in lax mode. It accepts all that the original accepts, runs none of the user's code, and always fails fast."""
    def change(node: Schema) -> Schema:
        name = node.pop("ref", None)
        node = _outlined(node)
        return node if name is None else {"type": "chain", "steps": [node, {"type": "any"}], "ref": name}

    return rewritten(schema, change)


# ---- unions that contain themselves ----


def has_exponential_union(schema: Schema) -> bool:
    """Whether two alternatives of a union both read objects, or both arrays, and contain that union. pydantic tries both at each level."""
    named = {node["ref"]: node for node in nodes(schema) if "ref" in node}

    def inside(node: Schema) -> list[Schema]:
        return [named[node["schema_ref"]]] if node["type"] == "definition-ref" else _children(node)

    def shape(node: Schema) -> str:
        for _ in named:
            while node["type"].startswith("function-") and "schema" in node:
                node = node["schema"]
            node = named.get(node.get("schema_ref"), node)
        return "array" if node["type"] in _ARRAYS else "object"

    def leads_to(start: Schema, union: Schema) -> bool:
        seen, left = set(), [start]
        while left:
            if (node := left.pop()) is union:
                return True
            if id(node) not in seen:
                seen.add(id(node))
                left += inside(node)
        return False

    for union in (node for node in nodes(schema) if node["type"] == "union"):
        shapes = [shape(choice) for choice in _children(union) if leads_to(choice, union)]
        if len(shapes) > len(set(shapes)):
            return True
    return False
