"""JSON to and from dataclasses and the models of pydantic."""
import asyncio
import collections
import dataclasses
import datetime
import decimal
import enum
import functools
import inspect
import io
import json
import uuid
from collections.abc import AsyncIterator, Iterator
from typing import Annotated, Any, Generic, Literal, NamedTuple, TypedDict, TypeVar

import numpy
import pydantic
import typing_extensions
import rpcnet
from cases import case
from helpers import logged, once_served, raises, same, script
from nodes import BUILD, PATIENCE_S, check, run
from python_site import ROOT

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
                                      ("nested", json.dumps({"a": [{}] * 1000}), "error: a.0.text: Field required")]:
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


class _Login(pydantic.BaseModel):
    password: pydantic.SecretStr
    dry_run: bool = pydantic.Field(False, serialization_alias="dryRun")


@case
async def a_value_that_cannot_travel_is_named(scene):
    """the client raises before the call; what has arrived rightly before keeps its form"""
    class Doubled(pydantic.BaseModel):
        count: Annotated[int, pydantic.AfterValidator(lambda count: 2 * count)]

    class Ambiguous(pydantic.BaseModel):
        days: list[str | datetime.date]

    class Aliased(pydantic.BaseModel):
        of: Any = pydantic.Field(None, serialization_alias="out")

    class Loose(pydantic.BaseModel):
        of: Any
        price: Annotated[float, pydantic.PlainSerializer(lambda price: round(price, 1))] = 0.5

        @pydantic.computed_field
        def total(self) -> float:
            return 2 * self.price

    @dataclasses.dataclass
    class Timed:
        wait: datetime.timedelta
        vector: list[float]
        login: _Login | None = None

        def __post_init__(self):
            self.wait *= 2

    service, day = rpcnet.Service(), datetime.date(2027, 1, 2)
    service.method("mirror", takes="json")(lambda value: value)
    service.method("login", takes=list[_Login])(lambda logins: [(one.password.get_secret_value(), one.dry_run) for one in logins])
    service.stream("logins", takes=_Login)(lambda logins: [one.password.get_secret_value() for one in logins])
    login = _Login(password="hunter2", dry_run=True)
    async with service, rpcnet.AsyncClient(timeout=PATIENCE_S) as client:
        same(await client.call_json("login", [login]), [["hunter2", True]])
        same([[item async for item in client.stream("logins", given)] for given in (login, [login, login])], [[b'["hunter2"]'], [b'["hunter2","hunter2"]']])
        both = {"password": "hunter2", "dryRun": True, "dry_run": True}
        for value, form in [(login, both), ({"token": pydantic.SecretStr("a")}, {"token": "a"}), (Loose(of=(day, {1: 2})), {"of": [str(day), {"1": 2}], "price": 0.5, "total": 1}),
                            (Loose(of=[login], price=0.25), {"of": [both], "price": 0.25}),
                            (Timed(datetime.timedelta(seconds=1), numpy.ones(1), login), {"wait": 2, "vector": [1], "login": both})]:
            same(await client.call_json("mirror", value), form)
        same(await client.call_json("mirror", Aliased(of=(1,))), {"out": [1], "of": [1]})
        for value, kind, path in [({"a": [Doubled(count=1)]}, ValueError, "a.0.count: "), (Ambiguous(days=["x", day]), ValueError, "days.1: "),
                                  (Loose(of=[float("nan")]), ValueError, "of.0: "), ({"a": {"b": object()}}, TypeError, "a.b: "),
                                  (Loose(of={"file": io.BytesIO}), TypeError, "of.file: ")]:
            with raises(kind, path):
                await client.call_json("mirror", value)


@case
async def annotations_of_results_and_unions(scene):
    """a result's annotation chooses JSON, and filters with generic classes too; each alternative of a union is checked"""
    item = TypeVar("item")

    @dataclasses.dataclass
    class Page(Generic[item]):
        items: list[item]
        scores: numpy.ndarray

    class Fields(typing_extensions.TypedDict):
        count: int

    class Price(pydantic.BaseModel):
        amount: float
        serial: int = 0

    service, account = rpcnet.Service(), _Account(userId=_ID, password="secret")
    results = [(dict, {"a": 1}, b'{"a":1}'), (list[str], ["a"], b'["a"]'), (int | None, None, b"null"), (bool, True, b"true"), (Fields, {"count": 1, "secret": 2}, b'{"count":1}'),
               (dict | str | None, "a", b"a"), (dict | str | None, None, b""), (list[float], numpy.zeros(1), bytes(8)), (numpy.ndarray | None, None, b""),
               (Page[_User], Page((account,), numpy.ones(1)), b'{"items":[{"userId":"%s","age":1.0}],"scores":[1.0]}' % str(_ID).encode())]
    for number, (annotation, result, _) in enumerate(results):
        def handler(result=result):
            return result

        handler.__signature__ = inspect.Signature(return_annotation=annotation)
        service.method(f"result{number}")(handler)

    @service.method
    def purge(what: Price | Literal["all"] | list[int]):
        return repr(what)

    @service.method
    def counted(fields: Fields):
        return fields

    async with service, rpcnet.AsyncClient(timeout=PATIENCE_S) as client:
        same([await client.call(f"result{number}") for number in range(len(results))], [wanted for _, _, wanted in results])
        same([await client.call_json("purge", request) for request in ("all", [1], {"amount": 1, "serial": 10**400})],
             ["'all'", "[1]", repr(Price(amount=1, serial=10**400))])
        same(await client.call_json("counted", {"count": "5"}), {"count": 5})
        for method, request, text in [("purge", "other", "'all'"), ("purge", ["x"], "valid integer"), ("purge", {"amount": 10**400}, "amount: "),
                                      ("counted", {}, "count: Field required")]:
            with raises(rpcnet.InvalidArgument, text):
                await client.call_json(method, request)
        service.stream("rows", takes=Price)(list)
        said = await asyncio.to_thread(run, "sh", "-c", '"$0" localhost --stream rows {} 2>&1; true', ROOT / BUILD / "tools/rpcnet-call")
        check("amount: Field required" in said, said)


@case
def what_is_not_checked_causes_a_warning(scene):
    """and a result is filtered without pydantic too"""
    tree = "import pydantic\nclass A(pydantic.BaseModel):\n  of: '{}'\nclass B(pydantic.BaseModel):\n  of: 'A | B | None'\n@service.method\ndef it(a: A): ...\n"
    head, start = "import dataclasses, typing\nservice = rpcnet.Service()\n", "async def main():\n  async with service: ...\nasyncio.run(main())\n"
    hidden = "sys.modules['pydantic'] = sys.modules['pydantic_core'] = None\n"
    for text, says in [("@service.method\ndef it(query: 'Query'): ...\n", "requests arrive unchecked as bytes"),
                       ("@service.batch(takes='json')\ndef it(queries: 'list[Query]'): ...\n", "requests arrive unchecked as plain JSON"),
                       ("@service.method(takes='bytes')\ndef it(query: 'Buffer') -> 'Array': ...\n", ""),
                       (hidden + "@service.method\ndef it(fields: typing.TypedDict('Fields', {})): ...\n", "gets bytes, because converting JSON to Fields needs pydantic"),
                       (tree.format("A | B | None"), "Give that union a discriminator"),
                       (tree.format("A | list[A] | None"), "")]:
        with script(scene, "warned", head + text + start) as program:
            check(program.wait() == 0 and says in program.log() and len(program.log().splitlines()) == bool(says), f"{text}: {program.log()}")
    served = """
@dataclasses.dataclass
class Hit:
    id: int
Stored = dataclasses.make_dataclass("Stored", ["owner"], bases=(Hit,))
def find(_) -> list[Hit]: return [Stored(1, "ada")]
service.method("typed_hits")(find)
service.method("plain_hits", takes="json")(find)
service.run()
"""
    with script(scene, "hits", hidden + head + served) as program:
        same([once_served(scene.client, method, "0") for method in ("typed_hits", "plain_hits")], [b'[{"id":1}]', b'[{"id":1,"owner":"ada"}]'])
        program.awaits("plain_hits: a result is sent with all its fields")


@case
async def own_serializers_and_defaults_stay(scene):
    """the filter of results leaves alone what pydantic has made by its schema, and the client's check accepts what arrives rightly"""
    class Options(typing_extensions.TypedDict, total=False):
        dry_run: bool

    class Cat(typing_extensions.TypedDict):
        kind: Literal["cat"]

    class Admin(typing_extensions.TypedDict):
        kind: Literal["admin"]
        password: str

    class Team(pydantic.BaseModel, alias_generator=str.upper, populate_by_name=True):
        options: Options
        users: list[_User]
        lead: pydantic.SerializeAsAny[_User]

        @pydantic.field_serializer("users")
        def labels(self, users):
            return [{"label": user.age} for user in users[:1]]

    class Owned(pydantic.BaseModel):
        @pydantic.computed_field
        def owner(self) -> _User:
            return {"userId": _ID, "password": "secret"}

    item = TypeVar("item")

    @dataclasses.dataclass
    class Page(Generic[item]):
        first: item

    @dataclasses.dataclass
    class UserPage(Page[_User]):
        pass

    class Seat(NamedTuple):
        user: _User

    class Job(pydantic.BaseModel, use_enum_values=True):
        colour: _Colour = _Colour.RED
        name: Annotated[str, pydantic.AfterValidator(str.lower)] = "JOB"
        at: datetime.datetime

    class OneWay(pydantic.BaseModel, alias_generator=pydantic.AliasGenerator(validation_alias=str.upper)):
        options: Options

    class Repeated(datetime.tzinfo):
        def utcoffset(self, moment):
            return datetime.timedelta(hours=2 - moment.fold)

    account, user = _Account(userId=_ID, password="secret"), {"userId": str(_ID), "age": 1}
    results = [(Team, Team(options={"dry_run": True}, users=[account] * 3, lead=account),
                {"OPTIONS": {"DRY_RUN": True}, "USERS": [{"label": 1}], "LEAD": {**user, "password": "secret"}}),
               (Cat | Admin, {"kind": "cat", "password": "secret"}, {"kind": "cat"}), (Owned, Owned(), {"owner": user}), (Seat, Seat(account), [user]),
               (UserPage, UserPage(account), {"first": user}),
               (_User | dict, account, user), (_User | dict, {"any": 1}, {"any": 1}), (float, numpy.ones(2).mean(), 1)]
    service = rpcnet.Service()
    for number, (annotation, result, _) in enumerate(results):
        def handler(result=result):
            return result

        handler.__signature__ = inspect.Signature(return_annotation=annotation)
        service.method(f"kept{number}")(handler)

    @service.method
    def either(what: _Query | datetime.date | str | float):
        return repr(what)

    service.method("job", takes=Job)(lambda job: job.at.isoformat())
    async with service, rpcnet.AsyncClient(timeout=PATIENCE_S) as client:
        same([await client.call_json(f"kept{number}") for number in range(len(results))], [wanted for _, _, wanted in results])
        same([await client.call_json("either", request) for request in ("2027-01-02", 1)], ["'2027-01-02'", "1"])
        same(await client.call_json("job", Job(at=datetime.datetime(2027, 10, 31, 2, 30, tzinfo=Repeated()))), "2027-10-31T02:30:00+02:00")
        with raises(ValueError, "options.dry_run: "):
            await client.call_json("job", OneWay(OPTIONS={"DRY_RUN": True}))
