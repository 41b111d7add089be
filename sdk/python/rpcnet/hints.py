"""Reads a handler's annotations: which classes its requests may have, and which models they name. An unreadable annotation allows any class."""

from __future__ import annotations

import collections
import dataclasses
import functools
import inspect
import sys
import types
import typing
from collections.abc import Callable, Iterator, Mapping
from typing import Any

from rpcnet.call import Items

# A module may import these names only for type checkers.
_USUAL_NAMES = {**{name: getattr(typing, name) for name in typing.__all__}, "typing": typing, "Items": Items}


def names_of(function: Any) -> Mapping[str, Any]:
    """Returns the names that the function's annotations may use. Those of an enclosing function count while that runs."""
    function = inspect.unwrap(function)
    if isinstance(function, functools.partial):
        return names_of(function.func)
    if not inspect.isroutine(function):
        function = inspect.unwrap(function.__init__ if inspect.isclass(function) else type(function).__call__)
    frame, code = inspect.currentframe(), getattr(function, "__code__", None)
    while frame is not None and not (code is not None and any(constant is code for constant in frame.f_code.co_consts)):
        frame = frame.f_back
    return collections.ChainMap(frame.f_locals if frame is not None else {}, getattr(function, "__globals__", {}), _USUAL_NAMES)


def _evaluated(hint: Any, names: Mapping[str, Any]) -> Any:
    while isinstance(hint, str | typing.ForwardRef):
        hint = eval(getattr(hint, "__forward_arg__", str(hint)), dict(names))
    return hint


def substituted(hint: Any, variables: Mapping[Any, Any]) -> Any:
    """Returns an annotation with the types that its type variables stand for."""
    if isinstance(hint, typing.TypeVar):
        return variables.get(hint, Any)
    parameters = getattr(hint, "__parameters__", ()) if typing.get_origin(hint) is not None or is_pydantic(hint) else ()
    return hint[tuple(variables.get(one, Any) for one in parameters)] if variables and parameters else hint


def bare_scalars(hint: Any) -> tuple[type, ...]:
    """Returns the scalars of JSON that a union allows without any condition."""
    members = typing.get_args(hint) if typing.get_origin(hint) in (typing.Union, types.UnionType) else ()
    return tuple(cls for cls in (str, bool, int, float) if cls in members or (cls is int and float in members))


def alternatives(hint: Any, names: Mapping[str, Any]) -> Iterator[Any]:
    """Yields the members of a union, without their quotes, aliases and wrappers."""
    hint = _evaluated(hint, names)
    origin, arguments = typing.get_origin(hint), typing.get_args(hint)
    if isinstance(hint, typing.NewType):
        arguments = (hint.__supertype__,)
    elif type(hint).__name__ == "TypeAliasType":
        arguments = (hint.__value__,)
    elif type(origin).__name__ == "TypeAliasType":
        arguments = (substituted(hint.__value__, dict(zip(hint.__type_params__, arguments, strict=False))),)
    elif origin is typing.Annotated:
        arguments = arguments[:1]
    elif origin is typing.Literal:
        arguments = tuple(map(type, arguments))
    elif origin not in (typing.Union, types.UnionType):
        yield hint
        return
    for argument in arguments:
        yield from alternatives(argument, names)


def _admits(hint: Any, cls: type) -> bool:
    wanted, arguments = typing.get_origin(hint) or hint, typing.get_args(hint)
    if wanted in (Any, inspect.Parameter.empty) or not isinstance(wanted, type):
        return True
    if hasattr(wanted, "__total__"):  # a TypedDict
        return cls is dict
    if cls in (bytes, str) and arguments not in ((), (int,), (Any,)):  # Sequence[str] does not mean one text
        return False
    return (issubclass(cls, wanted) and (cls, wanted) != (bool, int)) or (cls, wanted) == (int, float)


def is_pydantic(cls: Any) -> bool:
    return isinstance(cls, type) and hasattr(cls, "__pydantic_fields_set__")


def is_model(cls: Any) -> bool:
    return is_pydantic(cls) or (isinstance(cls, type) and dataclasses.is_dataclass(cls))


def is_typed_dict(cls: Any) -> bool:
    return isinstance(cls, type) and hasattr(cls, "__total__")


def is_record(cls: Any) -> bool:
    """Whether a class declares the members of an object in JSON."""
    return is_model(cls) or is_typed_dict(cls)


def fields_of(cls: Any, names: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the annotations of the fields of a record or a named tuple, or Any for those that cannot be evaluated."""
    if is_pydantic(cls):
        return {name: field.annotation for name, field in cls.model_fields.items()}
    found: dict[str, Any] = {}
    for base in reversed(cls.__mro__):
        known = {**names, **getattr(sys.modules.get(base.__module__), "__dict__", {}), base.__name__: base}
        for name, hint in inspect.get_annotations(base).items():
            try:
                found[name] = typing.get_type_hints(types.SimpleNamespace(__annotations__={name: hint}), known)[name]
            except Exception:  # an annotation may be any expression
                found[name] = Any
    return {field.name: found.get(field.name, Any) for field in dataclasses.fields(cls)} if dataclasses.is_dataclass(cls) else found


def _names(hint: Any, names: Mapping[str, Any], test: Callable[[Any], bool], outer: tuple[Any, ...] = ()) -> bool:
    """A union that also allows a plain dict needs no model. outer: the hints around this one, because an alias may contain itself."""
    if hint in outer:
        return False
    members = list(alternatives(hint, names))
    named = [test(typing.get_origin(member) or member)
             or any(_names(argument, names, test, (*outer, hint)) for argument in typing.get_args(member)) for member in members]
    return any(named) and not any(_admits(member, dict) for member, is_named in zip(members, named, strict=True) if not is_named)


class Hint:
    """The annotation of one request or result. Its methods raise NameError while it has a name that is not defined."""

    def __init__(self, read: Callable[[], Any], names: Mapping[str, Any], of_items: bool = False) -> None:
        """of_items: the annotation is that of a collection of them."""
        self._read, self.names, self._of_items = read, names, of_items

    @classmethod
    def of_request(cls, function: Callable[..., Any], of_items: bool = False) -> Hint:
        return cls(lambda: next(iter(inspect.signature(function).parameters.values())).annotation, names_of(function), of_items)

    @classmethod
    def of_result(cls, function: Callable[..., Any], of_items: bool) -> Hint:
        return cls(lambda: inspect.signature(function).return_annotation, names_of(function), of_items)

    def _members(self) -> list[Any]:
        hints = [self._read()]
        if self._of_items:
            hints = [(*typing.get_args(hint), Any)[0] for hint in alternatives(hints[0], self.names) if hint is not types.NoneType]
        return hints

    def _alternatives(self) -> list[Any]:
        return [hint for member in self._members() for hint in alternatives(member, self.names)]

    def admitted(self, classes: tuple[type, ...]) -> tuple[type, ...]:
        """Returns those of the classes that it allows."""
        try:
            hints = self._alternatives()
            return tuple(cls for cls in classes if any(_admits(hint, cls) for hint in hints))
        except Exception:  # an annotation may be any expression, and a builtin may have no signature
            return classes

    def classes(self) -> list[type]:
        """Returns the outermost classes that it names, or none if it cannot be read."""
        try:
            return [cls for hint in self._alternatives() if isinstance(cls := typing.get_origin(hint) or hint, type)]
        except Exception:
            return []

    def whole(self) -> Any:
        """Returns the annotation, or Any if it cannot be read."""
        try:
            return _evaluated(_union(self._members()), self.names)
        except NameError:
            raise
        except Exception:
            return Any

    def with_models(self, test: Callable[[Any], bool] = is_model) -> Any:
        """Returns the annotation if it names such a class, else None. The exceptions that a batch may return are left out."""
        try:
            hint = _evaluated(_union(self._members()), self.names)
            members = list(alternatives(hint, self.names))
            results = [member for member in members if not (inspect.isclass(member) and type(member) is type and issubclass(member, BaseException))]
            hint = hint if len(results) == len(members) else _union(results)
            return hint if _names(hint, self.names, test) else None
        except NameError:
            raise
        except Exception:
            return None


def _union(hints: list[Any]) -> Any:
    return hints[0] if len(hints) == 1 else typing.Union[tuple(hints)]  # noqa: UP007
