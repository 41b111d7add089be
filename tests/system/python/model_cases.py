"""JSON to and from dataclasses and the models of pydantic."""
import asyncio
import collections
import dataclasses
import datetime
import decimal
import enum
import functools
import io
import json
import uuid
from collections.abc import AsyncIterator, Iterator
from typing import Annotated, Any, Generic, NamedTuple, TypedDict, TypeVar

import numpy
import pydantic
import rpcnet
from cases import case
from helpers import logged, once_served, raises, same, script
from nodes import PATIENCE_S, check, run

_ID = uuid.UUID(int=7)


class _Colour(enum.Enum):
    RED = "red"


@dataclasses.dataclass
class _Filter:
    since: datetime.date
    colour: _Colour = _Colour.RED


@dataclasses.dataclass
class _Query:
    text: str
    count: int = 3
    filters: list[_Filter] = dataclasses.field(default_factory=list)


class _User(pydantic.BaseModel):
    model_config = pydantic.ConfigDict(strict=True, populate_by_name=True)
    user_id: uuid.UUID = pydantic.Field(alias="userId")
    age: Annotated[float, pydantic.Field(gt=0)] = 1.0


class _Account(_User):
    password: str


class _Pair(NamedTuple):
    left: int
    right: int = 0


async def _post(method, body):
    said = await asyncio.to_thread(run, "curl", "-sS", "--noproxy", "*", "-w", "%{http_code}", "--json", body, f"localhost:8080/{method}")
    return int(said[-3:]), json.loads(said[:-3])


def _passing(function):
    @functools.wraps(function)
    def wrapper(*arguments):
        return function(*arguments)

    return wrapper


@case
async def models_in_and_out(scene):
    """a dataclass or a model is named by the annotation or by takes, in plain, streaming and batch methods"""
    service = rpcnet.Service()

    def shown(query: _Query):
        return repr(query)

    service.method("by_annotation")(shown)
    service.method("by_json", takes="json")(shown)
    service.method("decorated")(_passing(shown))
    service.method("by_class", takes=_Query)(lambda query: repr(query))
    service.method("by_union", takes=_Query | None)(lambda query: repr(query))
    service.method("by_tuple", takes=_Pair)(sum)
    service.method("by_date", takes=datetime.date)(lambda day: day.year)
    service.method("by_function", takes=_User.model_validate_json)(lambda user: user)
    service.method("by_returns", takes=_Account, returns=_User)(lambda account: account)

    @service.method
    async def nested(queries: "dict[str, list[_Query]] | None"):
        return queries and {name: [query.count for query in found] for name, found in queries.items()}

    @service.method
    def speak(query: _Query) -> bytes:
        return query.text.encode()

    @service.method
    def narrowed(queries: list[_Query] | list[int]) -> _Query:
        return dataclasses.make_dataclass("More", [("secret", int, 1)], bases=(_Query,))(queries[0].text)

    @service.method(takes="text")
    def found(count: str) -> list[_User] | None:
        return None if count == "0" else []

    @service.method
    def register(account: _Account) -> _User:
        return account

    @service.method(takes="json")
    def users(_: dict) -> list[_User]:
        return [_Account(userId=_ID, password="secret")]

    @service.method
    def words(query: _Query) -> Iterator[_Query]:
        yield from map(_Query, query.text.split())

    @service.stream
    async def accounts(given: rpcnet.Items[_Account]) -> AsyncIterator[_User]:
        async for account in given:
            yield account

    @service.batch(max_wait=0.2)
    def batched(given: list[_Account]) -> list[_User | Exception]:
        return [account if account.password else rpcnet.NotFound("no password") for account in given]

    query, user = {"text": "cat", "filters": [{"since": "2027-01-02"}]}, {"userId": str(_ID), "age": 1.0}
    account = {**user, "password": "secret"}
    async with service, rpcnet.AsyncClient(timeout=PATIENCE_S) as client:
        for method in "by_annotation", "by_json", "decorated", "by_class", "by_union":
            same(await _post(method, "\ufeff" + json.dumps(query)), (200, repr(_Query("cat", 3, [_Filter(datetime.date(2027, 1, 2))]))))
        for method, request, response in [("by_tuple", [1, 2], 3), ("by_date", datetime.date(2027, 1, 2), 2027), ("by_function", _User(userId=_ID), user),
                                          ("by_returns", account, user), ("register", account, user), ("users", {}, [user]), ("nested", None, None),
                                          ("narrowed", [query], {"text": "cat", "count": 3, "filters": []}), ("found", 0, None), ("found", 1, []),
                                          ("nested", {"a": [_Query("cat", 5)]}, {"a": [5]})]:
            same(await client.call_json(method, request), response)
        same(await client.call("speak", json.dumps(query)), b"cat")
        same([json.loads(item)["text"] async for item in client.stream("words", '{"text": "a b"}')], ["a", "b"])
        same([json.loads(item) async for item in client.stream("accounts", [json.dumps(account)] * 2)], [user] * 2)
        good, wrong, failed = await asyncio.gather(*(_post("batched", json.dumps(one)) for one in (account, user, {**account, "password": ""})))
        same([good, wrong[0], failed[0]], [(200, user), 400, 404])
        for method, request, text in [("by_class", "{}", "text: Field required"), ("by_json", '{"text": "a", "filters": [{"since": 1.5}]}', "filters.0.since: "),
                                      ("by_annotation", "[]", "should be an object"), ("by_annotation", "", "expected JSON"),
                                      ("register", json.dumps({**account, "age": -1}), "age: "), ("register", json.dumps({**account, "age": 1e999}), "Infinity"),
                                      ("nested", json.dumps({"a": [{}] * 1000}), "a.4.text: Field required; and 995 more")]:
            status, error = await _post(method, request)
            check(status == 400 and text in error["message"] and "secret" not in error["message"], f"{method}: {status} {error}")
        with raises(rpcnet.InvalidArgument, "password: Field required"):
            await anext(client.stream("accounts", json.dumps(user)))


@case
async def plain_handlers_get_plain_values(scene):
    """an annotation without a model converts nothing, and a class that can be made of bytes still gets them"""
    @dataclasses.dataclass
    class Blob:
        data: bytes

    class Frame(Generic[TypeVar("T")]):
        def __init__(self, data: bytearray | memoryview):
            self.data = data

    class Fields(TypedDict):
        count: int

    def converting(function):
        @functools.wraps(function)
        def wrapper(*arguments):
            return function(_Query(**arguments[0]))

        return wrapper

    service, request = rpcnet.Service(), {"text": "cat", "count": "5"}
    annotations = dict, dict[str, int], Fields, Any, _Query | dict, "Missing", dict[str, _Query | Any], tuple[int, int], numpy.ndarray, uuid.UUID
    with logged():
        for number, annotation in enumerate(annotations):
            def handler(value):
                return repr(value)

            handler.__annotations__["value"] = annotation
            service.method(f"plain{number}", takes="json")(handler)

        @service.method(takes="json")
        @converting
        def own(query: _Query) -> _User:
            return {"count": query.count}

    service.method("blob", takes=Blob)(lambda blob: blob.data)
    service.method("root", takes=pydantic.RootModel[bytes])(lambda model: model.root)
    service.method("frame", takes=Frame[int])(lambda frame: frame.data)
    service.method("file", takes=io.BytesIO)(lambda file: file.read())
    async with service, rpcnet.AsyncClient(timeout=PATIENCE_S) as client:
        same([await client.call_json(f"plain{number}", request) for number in range(len(annotations))], [repr(request)] * len(annotations))
        with logged() as records:
            same([await client.call_json("own", request) for _ in range(2)], [{"count": "5"}] * 2)
        same(["all its fields" in record.getMessage() for record in records], [True])
        same([await client.call(method, b"\xff") for method in ("blob", "file", "root", "frame")], [b"\xff"] * 4)


@case
async def results_of_other_classes(scene):
    """dates, UUIDs, enums and the keys of numpy have a form in JSON"""
    moment = datetime.datetime(2027, 1, 2, 3, 4, tzinfo=datetime.timezone.utc)

    class Scores(pydantic.BaseModel):
        of: Any

    forms = [([moment, moment.date(), moment.time(), datetime.timedelta(minutes=1)], ["2027-01-02T03:04:00+00:00", "2027-01-02", "03:04:00", 60]),
             ([_ID, _Colour.RED, decimal.Decimal("0.10"), {1}, collections.deque([2])], [str(_ID), "red", "0.10", [1], [2]]),
             (dict(zip(*numpy.unique([7, 7, 9], return_counts=True), strict=True)), {"7": 2, "9": 1}),
             ([_Filter({numpy.bool_(True): {_ID: 1, _Colour.RED: 2, moment.date(): 3, numpy.float32(0.5): 4}})],
              [{"since": {"true": {str(_ID): 1, "red": 2, "2027-01-02": 3, "0.5": 4}}, "colour": "red"}]),
             ({"a": Scores(of=numpy.arange(2)), "b": pydantic.AnyUrl("https://example.org/")}, {"a": {"of": [0, 1]}, "b": "https://example.org/"})]
    wrong = [object(), {(1, 2): 3}, Scores(of=float("nan").hex)]
    service = rpcnet.Service()
    service.method("form", takes="json")(lambda at: [*(value for value, _ in forms), *wrong][at])
    with logged():
        async with service, rpcnet.AsyncClient(timeout=PATIENCE_S) as client:
            same([await client.call_json("form", at) for at in range(len(forms))], [form for _, form in forms])
            for at in range(len(wrong)):
                with raises(rpcnet.Internal, "cannot be encoded"):
                    await client.call_json("form", len(forms) + at)


@case
def models_at_the_start(scene):
    """what cannot be converted ends the service at its start; a model may be defined after its handler; results need no pydantic"""
    head = "import dataclasses, datetime, socket\nservice = rpcnet.Service()\n"
    query, handler = "@dataclasses.dataclass\nclass Query:\n  day: {}\n", "@service.method\ndef find(query: 'Query'): return query.day\n"
    hidden, ready = "sys.modules['pydantic'] = sys.modules['pydantic_core'] = None\n", "service.on_start(lambda: print('starts'))\nservice.run()\n"
    for text, says in [(hidden + query.format("int") + handler, "find: converting JSON to Query needs pydantic"),
                       (query.format("socket.socket") + handler, "find: Query has no form in JSON"),
                       ("import pydantic\nclass Query(pydantic.BaseModel, arbitrary_types_allowed=True):\n  day: socket.socket\n" + handler,
                        "find: Query has no form in JSON: it needs socket"),
                       (handler + query.format("'Missing'"), "find: a field's type is not known"),
                       ("class Own:\n  def __init__(self, text, count): ...\nservice.method('find', takes=Own)(repr)\n", "find: Own has no form in JSON")]:
        with script(scene, "refused", head + text + ready) as program:
            check(program.wait() == 1 and f"TypeError: {says}" in program.log(), program.log())
    for text in (handler + query.format("datetime.date"),
                 hidden + "service.method('find', takes='json')(lambda query: datetime.date.fromisoformat(query['day']))\n"):
        with script(scene, "finder", head + text + ready):
            same(once_served(scene.client, "find", '{"day": "2027-01-02"}'), b'"2027-01-02"')
