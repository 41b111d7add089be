"""Draws annotations together with their values. Nothing here uses rpcnet."""
import collections
import copy
import dataclasses
import datetime
import decimal
import enum
import itertools
import math
from typing import Annotated, Any, Literal, NamedTuple

import hypothesis
import numpy
import pydantic
import typing_extensions
from hypothesis import strategies as st

PRIVATE = "private"
_NUMBERS = itertools.count()


class Colour(enum.Enum):
    RED = "red"
    BLUE = "blue"


class Options(typing_extensions.TypedDict, total=False):
    dry_run: bool


class Shape(NamedTuple):
    hint: Any
    values: st.SearchStrategy


_TEXTS = st.text(st.characters(codec="utf-8"), max_size=4)
_FLOATS = st.floats(allow_nan=False, allow_infinity=False)
VECTOR = Shape(list[float], st.lists(_FLOATS, max_size=2))
LEAVES = [
    Shape(bool, st.booleans()), Shape(pydantic.SecretStr, _TEXTS.map(pydantic.SecretStr)), VECTOR, Shape(int, st.integers() | st.just(10**400)),
    Shape(float, _FLOATS), Shape(str, _TEXTS), Shape(bytes, _TEXTS.map(str.encode)), Shape(pydantic.SecretBytes, _TEXTS.map(str.encode).map(pydantic.SecretBytes)),
    Shape(datetime.date, st.dates()), Shape(datetime.datetime, st.datetimes(timezones=st.just(datetime.timezone.utc))),
    Shape(datetime.timedelta, st.timedeltas(datetime.timedelta(-1000), datetime.timedelta(1000))), Shape(Colour, st.sampled_from(Colour)),
    Shape(decimal.Decimal, st.decimals(-1000, 1000, places=3)), Shape(Annotated[int, pydantic.Field(gt=0)], st.integers(1, 9)),
    Shape(Options, st.fixed_dictionaries({}, optional={"dry_run": st.booleans()})), Shape(set[int], st.sets(st.integers(0, 9), max_size=2)),
]
PLAIN_ALTERNATIVES = [Shape(Literal["all"], st.just("all")), Shape(list[int], st.lists(st.integers(), min_size=1, max_size=2)), Shape(str, _TEXTS),
                      Shape(Annotated[int, pydantic.Field(gt=0)], st.integers(1, 9)), Shape(Literal[1, 2], st.sampled_from([1, 2])), Shape(None, st.none())]


def _instance(cls, fields):
    if issubclass(cls, pydantic.BaseModel):
        return cls.model_construct(**fields)
    made = object.__new__(cls)
    vars(made).update(fields)
    return made


@st.composite
def _field_options(draw, name, shape, is_required):
    aliases = draw(st.sampled_from([{}, {}, {"alias": f"{name}A"}, {"serialization_alias": f"{name}Out"}, {"validation_alias": f"{name}In"},
                                    {"validation_alias": f"{name}In", "serialization_alias": f"{name}Out"}, {"exclude": True},
                                    {"validation_alias": pydantic.AliasChoices(f"{name}In", f"{name}Old")},
                                    {"validation_alias": pydantic.AliasPath(f"{name}In", "value")}]))
    if is_required or draw(st.booleans()):
        return aliases
    default = draw(shape.values)
    return {**aliases, "default_factory": lambda: copy.deepcopy(default)}


@st.composite
def records(draw, depth, has_array=False):
    """The first field is required, and no two records share a field's name, so a union of them has one reading."""
    number, kind = next(_NUMBERS), "dataclass" if has_array else draw(st.sampled_from(["model", "dataclass", "pydantic's dataclass"]))
    fields = {f"f{number}x{at}": draw(shapes(depth - 1)) for at in range(draw(st.integers(1, 3)))}
    config = {"extra": draw(st.sampled_from(["ignore", "ignore", "forbid"]))}
    if has_array:
        fields["array"] = Shape(numpy.ndarray, VECTOR.values.map(numpy.array))
    if kind == "dataclass":
        cls = dataclasses.make_dataclass(f"Record{number}", [(name, shape.hint) for name, shape in fields.items()])
    else:
        infos = {name: pydantic.Field(**draw(_field_options(name, shape, at == 0))) for at, (name, shape) in enumerate(fields.items())}
        space = {"__annotations__": {name: shape.hint for name, shape in fields.items()}, "__module__": __name__, **infos}
        if kind == "model":
            cls = type(f"Record{number}", (pydantic.BaseModel,), {**space, "model_config": config})
        else:
            cls = pydantic.dataclasses.dataclass(type(f"Record{number}", (), space), config=config, kw_only=True)
    hypothesis.note(f"{cls.__name__} is a {kind} with {config}: {getattr(cls, '__pydantic_fields__', cls.__annotations__)}")
    return Shape(cls, st.fixed_dictionaries({name: shape.values for name, shape in fields.items()}).map(lambda given: _instance(cls, given)))


@st.composite
def with_records(draw, depth, has_array=False):
    """An annotation that names a dataclass or a model."""
    one, form = draw(records(depth, has_array)), draw(st.sampled_from(["alone", "or plain", "list", "dict", "tuple", "or record"]))
    if form in ("or plain", "or record"):
        other = draw(st.sampled_from(PLAIN_ALTERNATIVES) if form == "or plain" else records(1))
        return Shape(one.hint | other.hint, one.values | other.values)
    return {"alone": one, "list": Shape(list[one.hint], st.lists(one.values, max_size=2)),
            "dict": Shape(dict[str, one.hint], st.dictionaries(_TEXTS, one.values, max_size=2)),
            "tuple": Shape(tuple[int, one.hint], st.tuples(st.integers(), one.values))}[form]


def shapes(depth):
    return st.sampled_from(LEAVES) if depth == 0 else st.sampled_from(LEAVES) | with_records(depth)


def is_record(value):
    return isinstance(value, pydantic.BaseModel) or dataclasses.is_dataclass(value)


def comparable(value):
    """Equal for two values only if their classes are too."""
    if is_record(value):
        return type(value), {name: comparable(item) for name, item in vars(value).items()}
    if isinstance(value, dict):
        return {key: comparable(item) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return type(value), list(map(comparable, value))
    return type(value), value.get_secret_value() if hasattr(value, "get_secret_value") else value


def _subclass_instance(cls, fields):
    space = {"__annotations__": {PRIVATE: str}, "__module__": __name__, PRIVATE: ""}
    more = type("More", (cls,), space)
    if not issubclass(cls, pydantic.BaseModel):
        more = (pydantic.dataclasses.dataclass if hasattr(cls, "__pydantic_fields__") else dataclasses.dataclass)(more, kw_only=True)
    return _instance(more, {**fields, PRIVATE: "do not send"})


def disguised(value, draw, used):
    """Returns the value as a careless handler may: with private fields, in other containers, and with arrays. Adds what it has done to `used`."""
    def choose(*ways):
        used.add(way := draw(st.sampled_from(ways)))
        return way

    if is_record(value):
        fields = {name: disguised(item, draw, used) for name, item in vars(value).items()}
        way = choose("subclass", "subclass", "exact", "dict")
        return {**fields, PRIVATE: "do not send"} if way == "dict" else (_instance if way == "exact" else _subclass_instance)(type(value), fields)
    if isinstance(value, dict) and type(value.get("dry_run")) is bool and choose("exact", "more keys") != "exact":
        return {**value, PRIVATE: "do not send"}
    if isinstance(value, dict):
        return {key: disguised(item, draw, used) for key, item in value.items()}
    if isinstance(value, list) and value and all(type(item) is float for item in value):
        return numpy.array([*value, math.nan]) if choose("array", "array", "NaN") == "NaN" else numpy.array(value)
    if isinstance(value, list | tuple):
        items = [disguised(item, draw, used) for item in value]
        return {"exact": type(value), "tuple": tuple, "deque": collections.deque}[choose("exact", "exact", "tuple", "deque")](items)
    if isinstance(value, bytes):
        used.add("bytes")
    return value


_WRONG = st.sampled_from([None, True, 0, -1, 3, 1.5, 10**400, "", "all", "other", "5", "\ud83d", math.inf, [], [1], ["x"], {}, [{}], {"x": 1}])


def mutated(value, draw):
    """Returns parsed JSON with at most one change."""
    keys = list(value) if isinstance(value, dict) else range(len(value)) if isinstance(value, list) else []
    way = draw(st.sampled_from(["replace", "keep", *(["descend", "descend", "descend", "drop", "add"] if keys else [])]))
    if way in ("replace", "keep"):
        return draw(_WRONG) if way == "replace" else value
    value, key = copy.copy(value), draw(st.sampled_from(keys))
    if way == "drop":
        del value[key]
    elif way == "descend":
        value[key] = mutated(value[key], draw)
    elif isinstance(value, list):
        value.append(draw(_WRONG))
    else:
        value.update(dict.fromkeys(map(str, range(draw(st.sampled_from([1, 40])))), draw(_WRONG)))
    return value
