#!/usr/bin/env python3
"""usage: tests/system/python_values.py [--long] [--newest] [CASE...]

A typed value of the Python package arrives as it was given, or the call fails. Hypothesis draws annotations and values from fixed
seeds, for plain, streaming and batch methods. The first run downloads it to build/python-packages.

  --long    20,000 cases in place of 300, and requests of two sizes for the costs. Every tenth of those cases passes through
            `rpcnetd --dev`, as all of the 300 do; the others call the same conversions directly
  --newest  the newest pydantic, in place of the oldest that the package allows

example: tests/system/python_values.py --newest values_arrive
"""
import asyncio
import functools
import gc
import itertools
import json
import math
import sys
from collections.abc import Iterator
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent / "harness"), str(HERE / "values")]
from cases import case, command_line, fixture, has_progressed, main, note  # noqa: E402
from entry import enter  # noqa: E402
from evidence import work_directory  # noqa: E402
from nodes import LONG, PATIENCE_S, check  # noqa: E402
from python_site import be_alone, dev_node, import_package, other_packages  # noqa: E402

enter()
PARSER = command_line(__doc__)
PARSER.add_argument("--newest", action="store_true")
IS_NEWEST = "--newest" in " ".join(sys.argv)
sys.path[:0] = [str(other_packages(HERE / name)) for name in (*["values/requirements-newest.txt"] * IS_NEWEST, "python/requirements.txt", "values/requirements.txt")]
sys.modules.pop("typing_extensions", None)  # pytest has loaded Debian's, which is too old
import_package()
import costs  # noqa: E402
import hypothesis  # noqa: E402
import pydantic  # noqa: E402
import rpcnet  # noqa: E402
import shapes  # noqa: E402
from hypothesis import strategies as st  # noqa: E402

CASES_OF_EACH = 6700 if LONG else 100
BATCH = 100  # Hypothesis slows down as it remembers more cases
FREE_HEAP_MIB = 5  # a process uses that much before it grows
KINDS = st.sampled_from(["plain", "streaming", "batch"])
_TURNS = itertools.count()


@fixture(scope="module")
def loop():
    with work_directory() as work:
        be_alone(work)
        with dev_node(work, "--gateway", "off"), asyncio.Runner() as runner:
            yield runner, rpcnet.AsyncClient(timeout=PATIENCE_S)


class Recorder(rpcnet.Client):
    def call(self, _, params, *__):
        self.sent = params
        return b"null"


@functools.cache
def _recorder():
    return Recorder(unverified=True)


def json_of(value):
    """What call_json sends."""
    _recorder().call_json("any", value)
    return _recorder().sent


class Method:
    """A method of one kind that takes `takes`, notes its requests, and returns `result` as `gives`."""

    def __init__(self, loop, kind, takes, gives=None, result=None):
        self.loop, self.kind, self.got, self.service = loop, kind, [], rpcnet.Service()

        def plain(request):
            self.got.append(request)
            return result

        def streaming(requests):
            yield from map(plain, requests)

        def batch(requests):
            return list(map(plain, requests))

        plain.__annotations__ = {"request": takes, "return": gives}
        streaming.__annotations__ = {"requests": rpcnet.Items[takes], "return": Iterator[gives]}
        batch.__annotations__ = {"requests": list[takes], "return": list[gives]}
        decorate, function = {"plain": (self.service.method, plain), "streaming": (self.service.stream, streaming),
                              "batch": (lambda name: self.service.batch(name, max_wait=0), batch)}[kind]
        decorate(kind)(function)

    async def _through_node(self, client, request, is_value):
        async with self.service:
            if self.kind != "streaming":
                return await client.call_json(self.kind, request) if is_value else json.loads(await client.call(self.kind, request))
            item = request if not is_value or shapes.is_record(request) else json_of(request)
            return [json.loads(one) async for one in client.stream(self.kind, [item])][0]

    def _directly(self, request):
        (served := self.service._handlers[self.kind]).settle()
        handler = getattr(served, "handler", served)
        value = handler.decode(request)
        result = handler.function(value) if self.kind == "plain" else next(iter(handler.function([value])))
        try:
            return json.loads(handler.encode(result))
        except rpcnet.handlers.UnusableResult as why:
            raise rpcnet.Internal(str(why)) from why

    def call(self, request, is_value=False):
        runner, client = self.loop
        if not LONG or next(_TURNS) % 10 == 0:
            return runner.run(self._through_node(client, request, is_value))
        return self._directly(json_of(request) if is_value else request)


def forget_classes():
    """Each check of a subclass in pydantic 2.10 visits all models that are still alive."""
    for cache in (one for one in gc.get_objects() if isinstance(one, functools._lru_cache_wrapper) and one is not _recorder):
        cache.cache_clear()
    gc.collect()


def holds(prop):
    """Runs prop(draw), which returns the kind of its case. Returns how often each kind has come."""
    counts = {}

    def run_one(data):
        outcome = prop(data.draw)
        counts[outcome] = counts.get(outcome, 0) + 1

    for seed in itertools.count():
        if sum(counts.values()) >= CASES_OF_EACH:
            return f"pydantic {pydantic.VERSION}, {sum(counts.values())} cases: {counts}"
        settings = hypothesis.settings(max_examples=BATCH, deadline=None, database=None, suppress_health_check=list(hypothesis.HealthCheck),
                                       phases=[hypothesis.Phase.generate], report_multiple_bugs=False)
        hypothesis.seed(seed)(settings(hypothesis.given(st.data())(run_one)))()
        forget_classes()
        has_progressed()


@case
def wrong_requests_take_little_memory():
    """at most three times as much as a right one, and about ten times as much at ten times the size. The times are only printed"""
    # This case comes first, because the others leave a large heap behind.
    dear, before = [], {}
    for name, size in itertools.product(costs.SHAPES, (300_000, 3_000_000) if LONG else (500_000,)):
        right, wrong = (costs.cost(name, size, is_right) for is_right in (True, False))
        note(f"{name}, {size} bytes: right {right[1]:.3f} s and {right[2]:.0f} MiB, wrong {wrong[1]:.3f} s and {wrong[2]:.0f} MiB")
        check(right[0] and wrong[0], f"{name}: the wrong verdict")
        dear += [name] * (wrong[2] > 3 * right[2] + 2)
        dear += [name] * any(now[2] > 12 * (then[2] + FREE_HEAP_MIB) for now, then in zip((right, wrong), before.get(name, ()), strict=False))
        before[name] = right, wrong
    check(not dear, f"too much memory: {dear}")


@case
def values_arrive(loop):
    """what the client sends equals what the handler gets"""
    def prop(draw):
        shape, kind = draw(shapes.with_records(2)), draw(KINDS)
        value, method = draw(shape.values), Method(loop, kind, shape.hint)
        method.call(value, is_value=True)
        check(shapes.comparable(method.got) == shapes.comparable([value]), f"{kind}: {value!r} has arrived as {method.got!r}")
        return kind

    return holds(prop)


def _has_infinity(value):
    parts = vars(value).values() if shapes.is_record(value) else value.values() if isinstance(value, dict) else value if isinstance(value, list | tuple) else ()
    return (isinstance(value, float) and not math.isfinite(value)) or any(map(_has_infinity, parts))


@case
def requests_are_judged_as_pydantic_does(loop):
    """but numbers that are not finite, and lone surrogates, are refused"""
    def prop(draw):
        shape, kind = draw(shapes.with_records(2)), draw(KINDS)
        text = json.dumps(shapes.mutated(json.loads(json_of(draw(shape.values))), draw))
        request = text.encode() + draw(st.sampled_from([b"", b" " * 20_000]))  # a large one takes another way
        try:
            json.dumps(json.loads(text), allow_nan=False, ensure_ascii=False).encode()
            wanted = [pydantic.TypeAdapter(shape.hint).validate_json(request)]
        except ValueError:
            wanted = []
        method = Method(loop, kind, shape.hint)
        try:
            method.call(request)
        except rpcnet.InvalidArgument:
            check(not method.got, "the handler has run")
        wanted = [] if _has_infinity(wanted) else wanted
        check(shapes.comparable(method.got) == shapes.comparable(wanted), f"{kind}: {text:.300} for {shape.hint} gives {method.got!r}, and not {wanted!r}")
        return "accepted" if wanted else "refused"

    return holds(prop)


def _has_null_in_array(sent):
    parts = list(sent.values()) if isinstance(sent, dict) else sent if isinstance(sent, list) else []
    return (isinstance(sent, list) and None in sent) or any(map(_has_null_in_array, parts))


@case
def results_have_only_declared_fields(loop):
    """and NaN does not become null"""
    def prop(draw):
        has_array, used = draw(st.integers(0, 3)) == 3, set()
        shape, kind = draw(shapes.with_records(2, has_array)), draw(KINDS)
        value = draw(shape.values)
        try:
            method = Method(loop, kind, costs.Order, shape.hint, shapes.disguised(value, draw, used))
        except TypeError:
            check(has_array, f"{shape.hint} is refused")
            return "refused at the start"
        try:
            sent = method.call(costs.RIGHT)
        except rpcnet.Internal:
            check(used & {"NaN", "dict", "deque", "more keys"} or (has_array and "bytes" in used), f"{kind}: {value!r} cannot be sent with {used}")
            return "failed"
        check(f'"{shapes.PRIVATE}"' not in json.dumps(sent), f"an undeclared field: {kind}: {shape.hint} with {used} gives {sent}")
        check(not _has_null_in_array(sent), f"null for NaN: {kind}: {shape.hint} with {used} gives {sent}")
        if not has_array and used <= {"exact", "subclass", "bytes"}:
            wanted = pydantic.TypeAdapter(shape.hint).dump_python(value, mode="json", by_alias=True)
            check(sent == wanted, f"{kind}: {sent} in place of {wanted}")
        return "sent"

    was_disabled = rpcnet.logs.log.disabled
    rpcnet.logs.log.disabled = True
    try:
        return holds(prop)
    finally:
        rpcnet.logs.log.disabled = was_disabled


if __name__ == "__main__":
    sys.exit(main(PARSER))
