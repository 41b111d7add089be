"""The modules of rpcnet-gen --lang python. tests/interop/random_types.py compares their bytes with serde's."""
import json
import pickle
from dataclasses import replace
from datetime import datetime, timedelta, timezone
from uuid import UUID

import rpcnet
from cases import case, fixture, long_case
from helpers import raises, same
from nodes import BUILD, check, run
from python_site import ROOT


@fixture
def shapes(scene):
    return scene.shapes


@fixture
def order(shapes):
    figure = shapes.Figure
    return shapes.Order(note=rpcnet.Some("n"), bytes=b"\0\xff", uuid=UUID(int=5), int=-2**127, colour=shapes.Colour.DARK_RED, sizes={300, 20, 1},
                        figures={"a": figure.Box(7, [figure.Dot(), figure.Circle(0.5), figure.Line(-1, 1)])},
                        after=timedelta(seconds=1.5), at=datetime(2001, 1, 1, tzinfo=timezone.utc))


@case
def values(shapes, order):
    """objects of Python become the values of Rust, and come back equal"""
    same(json.loads(shapes.encode(order)), {
        "note": "n", "bytes": [0, 255], "uuid": "00000000-0000-0000-0000-000000000005", "int": -2**127, "colour": "DarkRed",
        "figures": {"a": {"Box": {"from": 7, "list": ["Dot", {"Circle": 0.5}, {"Line": [-1, 1]}]}}}, "sizes": [1, 20, 300],
        "after": {"secs": 1, "nanos": 500_000_000}, "at": {"secs_since_epoch": 978307200, "nanos_since_epoch": 0}, "class": []})
    again = shapes.decode(shapes.Order, shapes.encode(order))
    same((again, type(again.at), type(again.after)), (order, datetime, timedelta))
    fine = shapes.encode(order).replace(b"500000000", b"500000001")
    exact = pickle.loads(pickle.dumps(shapes.decode(shapes.Order, fine)))
    same((exact.after, exact.after.exact, shapes.encode(exact)), (order.after, (1, 500_000_001), fine))


@case
def wrong_values(shapes, order):
    """a wrong value names its field"""
    circle = shapes.Figure.Box(1, [])
    circle.list.append(circle)
    for cls, text, change in (
            (TypeError, "Order.bytes: expected bytes, not str", {"bytes": "text"}),
            (ValueError, "Order.int: the number does not fit i128", {"int": 2**127}),
            (ValueError, "Order.sizes[0]: the number does not fit u16", {"sizes": {-1}}),
            (TypeError, "Order.class_: expected list, not str", {"class_": "12"}),
            (TypeError, "Order.colour: expected a variant of Colour, not int", {"colour": 0}),
            (ValueError, "Order.figures[0].value.list[0]._1: the number does not fit i8", {"figures": {"a": shapes.Figure.Box(1, [shapes.Figure.Line(0, 128)])}}),
            (ValueError, "Order.figures[0].value.value: the number does not fit f32", {"figures": {"a": shapes.Figure.Circle(1e39)}}),
            (ValueError, "Order.at: the datetime needs a time zone", {"at": datetime(2001, 1, 1)}),
            (ValueError, "Order.after: -1 day", {"after": timedelta(seconds=-1)}),
            (ValueError, "contains itself", {"figures": {"a": circle}})):
        with raises(cls, text):
            shapes.encode(replace(order, **change))
    with raises(ValueError, '"bytes" is missing'):
        shapes.decode(shapes.Order, b"{}")


@case
def typed_calls(scene, shapes, order):
    """each shape of a method has its results, and raises its error with fields and code"""
    client = shapes.ShapesClient(scene.client)
    same((client.mirror(order), client.sum(range(100)), client.sum([]), list(client.count(3))), (order, 4950, 0, [0, 1, 2]))
    for attempt, wanted, code in ((lambda: client.mirror(replace(order, int=404)), shapes.Refusal(404), rpcnet.Code.NOT_FOUND),
                                  (client.close_, rpcnet.ServiceError('it is "open"'), rpcnet.Code.UNKNOWN),
                                  (lambda: client.sum([6, 7]), shapes.Refusal(13), rpcnet.Code.UNKNOWN),
                                  (lambda: list(client.count(2)), shapes.Refusal(2), rpcnet.Code.UNKNOWN)):
        with raises(type(wanted)) as caught:
            attempt()
        same((caught.error, caught.error.code, pickle.loads(pickle.dumps(caught.error))), (wanted, code, wanted))
    with raises(rpcnet.Unimplemented):
        client.absent()
    with raises(rpcnet.InvalidArgument, "Serialization error"):
        scene.client.call("Shapes.mirror", b"[")
    with raises(rpcnet.Internal, "TypeError"):
        client.mirror(replace(order, int=500))
    scene.served.awaits("expected Order, not str")


@case
async def typed_in_asyncio(shapes, order):
    """the same with the client for asyncio"""
    async with shapes.AsyncShapesClient("localhost", timeout=120) as client:
        same((await client.mirror(order), await client.sum(range(100)), [n async for n in client.count(3)]), (order, 4950, [0, 1, 2]))
        with raises(shapes.Refusal, "code_=13"):
            await client.sum([13])


@case
def described(scene):
    """the shell calls a typed service in Python without its definition"""
    printed = run(ROOT / BUILD / "tools/rpcnet-call", "localhost:8080", "--json", "Shapes.count", "3")
    check(printed.split() == ["0", "1", "2"], printed)


@long_case
def annotations(scene):
    """mypy --strict for Python 3.10 accepts the package, generated modules and the examples, and finds a user's mistake"""
    wrong = scene.work / "wrong.py"
    wrong.write_text("import kv\nkv.KvClient().get(kv.GetRequest('a'), timeout='soon').version.upper()\n", encoding="utf-8")
    printed = run("sh", "-c", '"$@"; true', "sh", "mypy", "--strict", "--python-version=3.10", "--config-file=", f"--cache-dir={ROOT}/build/lint/mypy-package", wrong, scene.site / "shapes.py",
                  *(ROOT / "examples/python").glob("*.py"), cwd=scene.site)
    found = [line for line in printed.splitlines() if ": error: " in line]
    check(len(found) == 2 and all("wrong.py" in line for line in found), printed)
