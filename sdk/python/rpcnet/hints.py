"""Reads from a handler's annotation which classes its requests may have. An unreadable annotation allows any class."""

from __future__ import annotations

import collections
import functools
import inspect
import types
import typing
from collections.abc import Callable, Iterator
from typing import Any

from rpcnet.call import Items

# A module may import these names only for type checkers.
_USUAL_NAMES = {**{name: getattr(typing, name) for name in typing.__all__}, "typing": typing, "Items": Items}


def _globals_of(function: Any) -> dict[str, Any]:
    function = inspect.unwrap(function)
    if isinstance(function, functools.partial):
        return _globals_of(function.func)
    return getattr(function if inspect.isroutine(function) else inspect.unwrap(type(function).__call__), "__globals__", {})


def _alternatives(hint: Any, names: dict[str, Any]) -> Iterator[Any]:
    """Yields the members of a union, without their quotes, aliases and wrappers."""
    origin, arguments = typing.get_origin(hint), typing.get_args(hint)
    if isinstance(hint, str | typing.ForwardRef):
        arguments = (eval(getattr(hint, "__forward_arg__", str(hint)), {}, collections.ChainMap(names, _USUAL_NAMES)),)
    elif isinstance(hint, typing.NewType):
        arguments = (hint.__supertype__,)
    elif type(hint).__name__ == "TypeAliasType":
        arguments = (hint.__value__,)
    elif origin is typing.Annotated:
        arguments = arguments[:1]
    elif origin is typing.Literal:
        arguments = tuple(map(type, arguments))
    elif origin not in (typing.Union, types.UnionType):
        yield hint
        return
    for argument in arguments:
        yield from _alternatives(argument, names)


def _admits(hint: Any, cls: type) -> bool:
    wanted, arguments = typing.get_origin(hint) or hint, typing.get_args(hint)
    if wanted in (Any, inspect.Parameter.empty) or not isinstance(wanted, type):
        return True
    if hasattr(wanted, "__total__"):  # a TypedDict
        return cls is dict
    if cls in (bytes, str) and arguments not in ((), (int,), (Any,)):  # Sequence[str] does not mean one text
        return False
    return (issubclass(cls, wanted) and (cls, wanted) != (bool, int)) or (cls, wanted) == (int, float)


def admitted(function: Callable[..., Any], classes: tuple[type, ...], of_items: bool) -> tuple[type, ...]:
    """Returns those of the classes that the function's first parameter allows. of_items: that parameter is a collection of requests."""
    try:
        names = _globals_of(function)
        hints = list(_alternatives(next(iter(inspect.signature(function).parameters.values())).annotation, names))
        if of_items:
            items = [(*typing.get_args(hint), Any)[0] for hint in hints if hint is not types.NoneType]
            hints = [hint for item in items for hint in _alternatives(item, names)]
        return tuple(cls for cls in classes if any(_admits(hint, cls) for hint in hints))
    except Exception:  # an annotation may be any expression, and a builtin may have no signature
        return classes
