"""Removes the fields from a result that its annotation does not declare.

pydantic does that only where each value has its declared class. It sends all fields of a dict in place of a model, and of a subclass in an
unexpected container, or in a union beside an array. So the result is filtered after its serialisation, where no serializer of the user can notice.
This also works without pydantic, and for dataclasses that pydantic has no schema for.
"""

from __future__ import annotations

import collections.abc
import dataclasses
import functools
import itertools
import typing
from collections.abc import Iterable, Mapping
from typing import Any

from rpcnet import hints, json_text

_SCALARS = (str, int, float, bytes, type(None))


def _variables(hint: Any) -> dict[Any, Any]:
    """Returns the types that a generic class and its bases were given."""
    cls = typing.get_origin(hint) or hint
    found = dict(zip(getattr(cls, "__parameters__", ()) or (), typing.get_args(hint), strict=False))
    for base in getattr(cls, "__orig_bases__", ()):
        if typing.get_origin(base) is not typing.Generic and isinstance(typing.get_origin(base) or base, type):
            found = _variables(hints.substituted(base, found)) | found
    return found


@functools.lru_cache(maxsize=1024)
def _keys(cls: Any) -> dict[str, str]:
    """Returns the names of the fields that a record sends, by each key that they may have."""
    if (fields := getattr(cls, "__pydantic_fields__", None)) is None:
        return {name: name for name in (cls.__annotations__ if hints.is_typed_dict(cls) else [field.name for field in dataclasses.fields(cls)])}
    aliases = {name: field.serialization_alias for name, field in fields.items() if not field.exclude}
    aliases |= {name: field.info.alias for name, field in cls.__pydantic_decorators__.computed_fields.items()}
    return {key: name for name, alias in aliases.items() for key in (name, alias or name)}


def _computed(cls: Any) -> dict[str, Any]:
    """Returns the annotations of a class's computed fields."""
    found = getattr(getattr(cls, "__pydantic_decorators__", None), "computed_fields", {})
    return {name: getattr(field.func, "__annotations__", {}).get("return", Any) for name, field in found.items()}


def _member(value: Any, name: str) -> Any:
    return value.get(name) if isinstance(value, Mapping) else getattr(value, name, None)


class Declared:
    """What one annotation declares."""

    def __init__(self, hint: Any, names: Mapping[str, Any], known: dict[str, Declared] | None = None) -> None:
        self._hint, self._names, self._known = hint, names, {} if known is None else known
        self._field_cache: dict[int, dict[str, Declared]] = {}

    def _of(self, hint: Any) -> Declared:
        """Equal annotations share an object, so a recursive type needs only a few. Two classes may have one name."""
        key = f"{hint!r}{[id(one) for one in (hint, *typing.get_args(hint)) if isinstance(one, type) and not typing.get_args(one)]}"
        return self._known.setdefault(key, Declared(hint, self._names, self._known))

    @functools.cached_property
    def _members(self) -> list[Any]:
        try:
            return list(hints.alternatives(self._hint, self._names))
        except Exception:  # an annotation may be any expression
            return []

    @functools.cached_property
    def _records(self) -> list[tuple[Any, Any]]:
        return [(cls, member) for member in self._members if hints.is_record(cls := typing.get_origin(member) or member)]

    def _inside(self, base: type) -> list[list[Declared]]:
        """Returns the arguments of each alternative that is such a collection."""
        found = []
        for member in self._members:
            cls = typing.get_origin(member) or member
            if not isinstance(cls, type) or hints.is_record(cls) or not issubclass(cls, base) or issubclass(cls, _SCALARS):
                continue
            if base is collections.abc.Mapping or not issubclass(cls, Mapping):
                given = self._field_hints(member).values() if hasattr(cls, "_fields") else typing.get_args(member)
                found.append([self._of(one) for one in given if one is not ...] or [self._of(Any)])
        return found

    @functools.cached_property
    def _arrays(self) -> list[list[Declared]]:
        return self._inside(collections.abc.Iterable)

    @functools.cached_property
    def _mappings(self) -> list[list[Declared]]:
        return self._inside(collections.abc.Mapping)

    @functools.cached_property
    def has_records(self) -> bool:
        seen, left = {self}, [self]
        while left:
            if (one := left.pop())._records:
                return True
            left += (inner := set(itertools.chain(*one._arrays, *one._mappings)) - seen)
            seen |= inner
        return False

    def _field_hints(self, member: Any) -> dict[str, Any]:
        variables = _variables(member)
        cls = typing.get_origin(member) or member
        return {name: hints.substituted(hint, variables) for name, hint in (hints.fields_of(cls, self._names) | _computed(cls)).items()}

    def _fields(self, member: Any) -> dict[str, Declared]:
        """Returns those fields of a record that contain further records."""
        if id(member) not in self._field_cache:
            self._field_cache[id(member)] = {name: inner for name, hint in self._field_hints(member).items() if (inner := self._of(hint)).has_records}
        return self._field_cache[id(member)]

    def _any_of(self, choices: Iterable[Declared]) -> Declared:
        distinct = list(dict.fromkeys(choices))
        return distinct[0] if len(distinct) == 1 else self._of(typing.Union[tuple(one._hint for one in distinct)])  # noqa: UP007

    def has_others(self, value: Any) -> bool:
        """Whether a result has a field that is not declared."""
        dropped: list[str] = []
        self.only(value, value, dropped)
        return bool(dropped)

    def only(self, sent: Any, value: Any, dropped: list[str] | None = None) -> Any:
        """Returns `sent` without undeclared fields, whose keys are added to `dropped`. sent: the value itself, or what pydantic has made of it."""
        if isinstance(sent, _SCALARS) or not self.has_records:
            return sent
        for base in type(value).__mro__:
            for cls, member in self._records:
                if cls is base:
                    return self._instance(sent, value, cls, member, dropped)
        if Any in self._members or object in self._members:
            return sent
        if not isinstance(sent, dict | list | tuple):
            return self.only(json_text.plain(sent), value, dropped)
        if isinstance(sent, dict):
            return self._object(sent, value, dropped)
        if not self._arrays:
            return [self.only(item, None, dropped) for item in sent] if self._records and not self._has_root else sent
        values = value if isinstance(value, collections.abc.Collection) else [None] * len(sent)  # an iterator is used up
        if len(values) != len(sent):  # a serializer of the user has made it
            return sent
        if all(len(array) == 1 for array in self._arrays):
            inner = self._any_of(array[0] for array in self._arrays)
            return [inner.only(item, given, dropped) for item, given in zip(sent, values, strict=True)]
        return [self._any_of(array[min(at, len(array) - 1)] for array in self._arrays).only(item, given, dropped)
                for at, (item, given) in enumerate(zip(sent, values, strict=True))]

    @property
    def _has_root(self) -> bool:
        return any(getattr(cls, "__pydantic_root_model__", False) for cls, _ in self._records)

    def _instance(self, sent: Any, value: Any, cls: Any, member: Any, dropped: list[str] | None) -> Any:
        fields = self._fields(member)
        if type(value) is cls and not fields:
            return sent
        sent = json_text.plain(value) if sent is value else sent
        if getattr(cls, "__pydantic_root_model__", False):
            return fields["root"].only(sent, value.root, dropped) if fields else sent
        if not isinstance(sent, dict):
            return sent
        extra = getattr(value, "__pydantic_extra__", None) or {} if getattr(cls, "model_config", {}).get("extra") != "allow" else {}
        own = _keys(typing.cast(Any, type(value)))
        return self._kept(sent, value, cls, fields, {key for key, name in own.items() if name not in _keys(cls).values()} | extra.keys(), dropped)

    def _kept(self, sent: dict[Any, Any], value: Any, cls: Any, fields: dict[str, Declared], others: set[Any], dropped: list[str] | None) -> Any:
        if dropped is not None:
            dropped += others & sent.keys()
        names = _keys(cls)
        return {key: fields[name].only(item, _member(value, name), dropped) if (name := names.get(key, "")) in fields else item
                for key, item in sent.items() if key not in others}

    def _object(self, sent: dict[Any, Any], value: Any, dropped: list[str] | None) -> Any:
        """Filters a mapping, a TypedDict, or whatever stands in place of a model."""
        is_mapping = isinstance(value, Mapping) and len(value) == len(sent)
        if self._mappings and (is_mapping or not self._records):
            inner = self._any_of(mapping[-1] for mapping in self._mappings)
            values = value.values() if is_mapping else [None] * len(sent)
            return {key: inner.only(item, given, dropped) for (key, item), given in zip(sent.items(), values, strict=True)}
        if not self._records:
            return sent
        cls, member = self._records[0] if len(self._records) == 1 else max(self._records, key=lambda record: self._likeness(sent, *record))
        if hints.is_pydantic(cls) and value is not None and dropped is None:
            model = self._validated(value)
            return self.only(json_text.plain(model), model)
        others = (sent.keys() & value.keys() if isinstance(value, Mapping) else sent.keys()) - _keys(cls).keys()  # any other key is an alias
        return self._kept(sent, value, cls, self._fields(member), others, dropped)

    def _likeness(self, sent: dict[Any, Any], cls: Any, member: Any) -> tuple[bool, int, int]:
        """Ranks the records of a union: first by their tags, and then by their keys."""
        tags = {name: typing.get_args(hint) for name, hint in self._field_hints(member).items() if typing.get_origin(hint) is typing.Literal}
        return all(sent[name] in tags[name] for name in tags.keys() & sent.keys()), len(sent.keys() & _keys(cls)), -len(_keys(cls))

    def _validated(self, value: Any) -> Any:
        """Returns the value as the first model that it fits with most of its fields, so that it gets aliases and defaults, and hides secrets."""
        found, errors = [], []
        for cls in (cls for cls, _ in self._records if hints.is_pydantic(cls)):
            try:
                found.append(cls.model_validate(value, from_attributes=True))
            except ValueError as why:
                errors.append(why)
        if not found:
            raise errors[0]
        return max(found, key=lambda model: len(model.model_fields_set))
