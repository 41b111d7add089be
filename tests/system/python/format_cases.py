"""Methods that take text or JSON, and annotations that do not fit."""
import asyncio
import dataclasses
import functools
import json
import re

import numpy
import rpcnet
from cases import case
from helpers import logged, raises, same, script
from nodes import BUILD, PATIENCE_S, check, run
from python_site import ROOT


@dataclasses.dataclass
class _Point:
    x: object


async def _returning(value):
    return value


@case
async def text_and_json(scene):
    """each kind of handler takes and returns text or JSON, also for curl and rpcnet-call; a wrong request gets INVALID_ARGUMENT"""
    service = rpcnet.Service()
    service.method("as_text", takes="text")(lambda text: f"query: {text}")
    service.method("as_json", takes="json")(lambda value: value)
    service.method("no_request", takes="json")(lambda: _Point(numpy.arange(2)))
    service.method("not_a_number", returns="json")(functools.partial(_returning, float("nan")))
    service.method("converted", takes=int, returns=hex)(lambda number: number + 1)
    service.method("first_byte", takes=lambda data: data[0])(hex)
    service.method("inverse", takes=lambda data: 1 / int(data))(str)
    service.method("no_text", takes="text")(lambda text: {"text": text})
    service.method("half_a_pair")(lambda: "\ud83d")
    service.batch("no_results")(lambda _: [])
    service.stream("json_total", takes="json")(lambda numbers: {"sum": sum(numbers)})

    @service.method(takes="json")
    async def halved(number: int | float | None):
        return {"half": number and number / 2}

    @service.method(takes="text", returns="json")
    def json_words(text: str):
        yield from ({"word": word} for word in text.split())

    async with service, rpcnet.AsyncClient(timeout=PATIENCE_S) as client:
        same([await client.call("as_text", "café"), await client.call("no_request"), await client.call("converted", "15")],
             ["query: café".encode(), b'{"x":[0,1]}', b"0x10"])
        for value in None, "", "é😀", "\\ud800 1e999", 1e308, 10**400, 2**70, [1.5, {"a": False}]:
            same(await client.call_json("as_json", value), value)
        same(await client.call("as_json", r'["\ud83d\ude00", 1e-999]'), '["😀",0.0]'.encode())
        same([await client.call_json("halved", value) for value in (3, 0.5, None)], [{"half": 1.5}, {"half": 0.25}, {"half": None}])
        same([json.loads(item) async for item in client.stream("json_words", "a b")], [{"word": "a"}, {"word": "b"}])
        same([item async for item in client.stream("json_total", ["1", "2"])], [b'{"sum":3}'])
        for method, request, text in [("as_text", b"\xff", "utf-8"), ("converted", "x", "invalid literal"), ("halved", '"3"', "not a string"),
                                      ("halved", "true", "not a boolean"), ("first_byte", "", "IndexError"), ("inverse", "0", "ZeroDivisionError"),
                                      *(("as_json", wrong, "surrogate") for wrong in (r'"\ud83d"', r'[{"\uDE00": 1}]')),
                                      *(("as_json", wrong, "too large") for wrong in ("1e999", "[-2.5E+308]", "9" * 210 + "e99")),
                                      *(("as_json", wrong, "expected JSON") for wrong in ("", "cat", "NaN", "1 2", b'"\xff"', "[" * 100_000))]:
            with raises(rpcnet.InvalidArgument, text):
                await client.call(method, request)
        with raises(rpcnet.InvalidArgument, "expected JSON"):
            await anext(client.stream("json_total", ["1", "x"]))
        for method, text in [*((name, "result cannot be encoded") for name in ("not_a_number", "no_text", "half_a_pair")),
                             ("no_results", "0 results for 1 requests"), ("as_text", "cannot be decoded")]:
            with logged(), raises(rpcnet.Internal, text):
                await client.call_json(method)
        for method, request, response in ("halved", "3", '{"half":1.5}'), ("as_text", "cat", "query: cat"):
            same(await asyncio.to_thread(run, "curl", "-sS", "--noproxy", "*", "--json", request, f"localhost:8080/{method}"), response)
            same(await asyncio.to_thread(run, ROOT / BUILD / "tools/rpcnet-call", "localhost:8080", method, request), response + "\n")
    for wrong in "JSON", str, json:
        with raises(ValueError, '"text", "json" or a function'):
            service.method("wrong", takes=wrong)(len)


@case
def annotation_does_not_fit(scene):
    """a handler whose annotation rules out what it gets causes one warning, and no other handler does"""
    handlers = {  # by decorator: the annotations that cause a warning, and those that do not
        "method": (["str", "dict", "Optional[str]", "str | None", "Optional['str']", "list[str]", "Sequence[str]", "Annotated[str, 1]", "Literal['a']",
                    "Name", "Own", "int"],
                   ["bytes", "str | bytes", "Optional[bytes]", "Any", "object", "AnyStr", "Sized", "rpcnet.data.Data", "'Missing'", "'some words'"]),
        "method(takes='bytes')": ([], ["str"]),
        "method(takes='text')": (["bytes", "dict"], ["str", "Name", "Optional[str]"]),
        "method(takes='json')": (["bytes", "Own", "Optional[Own]"], ["str", "Fields", "Mapping[str, int]", "Sequence[str]", "float"]),
        "stream": (["rpcnet.Items[str]", "AsyncIterator['dict']"], ["rpcnet.Items[bytes]", "rpcnet.Items"]),
        "batch": (["list[str]"], ["list[bytes]", "list"]),
    }
    rows = [(decorator, form, warns) for decorator, both in handlers.items() for warns, hints in zip((True, False), both, strict=True)
            for hint in hints for form in (hint, repr(hint))]
    head = "from typing import *\nName, Fields, Own = NewType('Name', str), TypedDict('Fields', {}), type('Own', (), {})\nservice = rpcnet.Service()\n"
    with script(scene, "annotated", head + "".join(f"@service.{row[0]}\ndef m{at}(request: {row[1]}): ...\n" for at, row in enumerate(rows))) as program:
        check(program.wait() == 0, program.log())
    warned = re.findall(r"(?m)^m(\d+): the handler gets", program.log())
    same([row for at, row in enumerate(rows) if warned.count(str(at)) != row[2]], [])
    check('takes="text"' in program.log().splitlines()[0], program.log())
