#!/usr/bin/env python3
"""One table of behaviours. Each row is tried in each cell: a service, a caller, unary or streaming, directly or through a
director. All cells of a row run at the same time, and tests/system/scripted/rules.py judges each call too.

To add a language, write the program that tests/system/scripted/journal.py describes. Name it in stage.py beside that file,
and in SERVED or CALLING here.

example: tests/system/behaviours.py --services python --callers c,shell 'cut_*'
"""
import dataclasses
import random
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE / "scripted"), str(HERE.parent / "harness")]
import rules  # noqa: E402
from journal import PATIENT_MS, Order, item  # noqa: E402
from cases import case, command_line, fixture, main, note  # noqa: E402
from nodes import Node, World, check, until  # noqa: E402
from stage import CALLERS, PATIENCE_S, SERVICES, Program, Stage  # noqa: E402

SERVED = "c,python,asyncio"  # and rust, which needs the crates of the suite interop; and attach, a server of grpcio behind rpcnet-attach
CALLING = "c,python,asyncio,shell"  # and grpcio, which is slow and so has jobs of its own
PLACES = 100
HOUR_MS = 3_600_000
EVERY_BYTE = bytes(range(256))
FAILED_TEXT = b"Error processing request"

PARSER = command_line(__doc__)
PARSER.add_argument("--services", type=lambda text: text.split(","), default=SERVED, metavar="NAME,NAME", help=f"of {', '.join(SERVICES)}; default: {SERVED}")
PARSER.add_argument("--callers", type=lambda text: text.split(","), default=CALLING, metavar="NAME,NAME", help=f"of {', '.join(CALLERS)}; default: {CALLING}")
OPTIONS = PARSER.parse_intermixed_args()


@dataclasses.dataclass(frozen=True)
class Cell:
    service: str
    caller: Program
    streams: bool


class Table:
    """A director, and a worker with two lcores. Each service has methods of its own, such as python.unary."""

    def __init__(self, stage: Stage, services: list[str], callers: list[str]) -> None:
        self.stage, self.history, self.rng = stage, stage.history, random.Random(1)
        self.director, self.worker = stage.add_director("director"), stage.add_worker(name="worker", lcores={"count": 2}, rpc={"examples": False})
        stage.start()
        place = stage.world.place()
        programs = [stage.caller(f"{style}-to-{node.name}", style, place, [node], node.name, "ada") for style in callers for node in (self.worker, self.director)]
        self.cells = [Cell(service, caller, streams) for service in services for caller in programs for streams in (False, True)]
        self.streams = [cell for cell in self.cells if cell.streams]
        self.services = dict.fromkeys(services)
        self.serve()

    def serve(self) -> None:
        """Starts each service anew."""
        self.services = {style: self.stage.service(style, self.worker, style, PLACES) for style in self.services}
        for service in self.services.values():
            self.stage.attached(service)
        self.reach()

    def reach(self) -> None:
        def reached() -> bool:
            self.stage.finish(orders := self.call([b"on"], [cell for cell in self.cells if not cell.streams]))
            return all(self.history.code(order) == "OK" for order in orders)

        until(reached, PATIENCE_S, "all callers reach the services", 0.2)

    def reload(self, node: Node, /, **sections: Any) -> None:
        node.configure(**sections)
        node.ctl("reload")

    def call(self, items: list[bytes | int], cells: list[Cell] | None = None, method: str = "{service}.{kind}", **fields: Any) -> list[Order]:
        """A unary call sends the first item. A number stands for that many bytes. An item is cut to what its caller can express."""
        def word(one: bytes | int, cell: Cell) -> str:
            style = CALLERS[cell.caller.style]
            pattern = (one if isinstance(one, bytes) else self.rng.randbytes(61)).translate(None, style.lacks)
            return item(pattern, None if isinstance(one, bytes) else min(one, style.longest))

        return [self.stage.order(cell.caller, method.format(service=cell.service, kind="stream" if cell.streams else "unary"),
                                 items=tuple(word(one, cell) for one in items[:None if cell.streams else 1]), **fields)
                for cell in (self.cells if cells is None else cells)]

    def under_way(self, cells: list[Cell] | None = None, **fields: Any) -> list[Order]:
        """Makes calls, and waits until their handlers have all that was sent, and the callers of streams have it back."""
        def is_under_way(order: Order) -> bool:
            check(not self.history.code(order), f"it has ended too soon: {self.history.story(order)}")
            return any(run.whole or order.holds for run in self.history.runs[order.id]) and len(self.history.received[order.id]) == 2 * order.streams

        self.stage.awaits(orders := self.call([10, 5000], cells, **fields), "the start", is_under_way)
        return orders

    def expect(self, orders: list[Order], code: str, ended: str | None, has_run: str = "maybe") -> None:
        """ended: how the one run of each call ends; None: there is no run. Not each caller tells whether a call has run."""
        def is_right(order: Order) -> bool:
            outcome = self.history.outcomes[order.id][0]
            return outcome.code == code and outcome.has_run in (has_run, "?") and [run.ended for run in self.history.runs[order.id]] == [ended] * (ended is not None)

        self.stage.finish(orders)
        wrong = [seen for order in orders for _, seen in rules.of_call(self.history, order)] or [self.history.story(order) for order in orders if not is_right(order)]
        print("".join(f"# {seen:.500}\n" for seen in wrong[:8]), end="")
        check(not wrong, f"{len(wrong)} faults in {len(orders)} calls that were to end with {code}")

    def expect_cancelled(self, orders: list[Order]) -> None:
        """It must be the cancellation that ends the handlers, and not the timeout of a connection that its caller has left."""
        def idle() -> int:
            return self.director.total("quic", "closed_idle") + self.worker.total("quic", "closed_idle")

        before = idle()
        self.stage.tell(orders, "cancel")
        self.expect(orders, "CANCELLED", "cancelled")
        check(idle() == before, "a caller has left without a word")

    def expect_late(self, cells: list[Cell], **fields: Any) -> None:
        """A call that is late before its handler begins shows nothing, so it is made again with more time."""
        timeout_ms = 500
        while cells:
            check(timeout_ms < PATIENT_MS, "the handlers do not begin")
            self.stage.finish(orders := self.call([10], cells, timeout_ms=timeout_ms, **fields))
            self.expect([order for order in orders if self.history.runs[order.id]], "DEADLINE_EXCEEDED", "cancelled")
            cells, timeout_ms = [cell for cell, order in zip(cells, orders, strict=True) if not self.history.runs[order.id]], 2 * timeout_ms


@fixture(scope="module")
def table(shared_world: World) -> Iterator[Table]:
    with Stage(shared_world, ["ada"], [{"method": f"{name}.*", "timeout": "1h"} for name in OPTIONS.services]) as stage:
        made = Table(stage, OPTIONS.services, OPTIONS.callers)
        note(f"{len(made.cells)} cells")
        yield made


@case
def whole(table: Table) -> None:
    """any bytes arrive as they were sent, item by item"""
    table.expect(table.call([EVERY_BYTE, b"\xff\xff\xff\xff", *range(1, 40), 1200], work_ms=5), "OK", "answered")


@case
def whole_error_text(table: Table) -> None:
    """a good item may have the text of a failed one, also as the last"""
    table.expect(table.call([FAILED_TEXT, 10, FAILED_TEXT]) + table.call([FAILED_TEXT], table.streams), "OK", "answered")


@case
def empty_items(table: Table) -> None:
    """an item may have no bytes, wherever it stands, and many of them obey flow control"""
    for items in [b""], [b"", 10, b"", b"", 70_000, b""], [b""] * 1500:
        # grpcio switches threads for each item, which takes minutes in all on a busy machine.
        table.expect(table.call(items, table.streams, timeout_ms=HOUR_MS), "OK", "answered")
    table.expect(table.call([10, b""], table.streams, then="fail"), "ABORTED", "failed")


@case
def empty(table: Table) -> None:
    """a request and a result may have no bytes, and a stream no items"""
    table.expect(table.call([b""], [cell for cell in table.cells if not cell.streams]) + table.call([], table.streams), "OK", "answered")


@case
def large(table: Table) -> None:
    """requests, results and items may be larger than any window or ring"""
    table.expect(table.call([1_500_000, 1, 70_000]), "OK", "answered")


@case
def cut_by_an_error(table: Table) -> None:
    """the caller gets the items before a handler's error, and then its code and text"""
    table.expect(table.call([10, 70_000, 10], then="fail"), "ABORTED", "failed")


@case
def cut_by_a_crash(table: Table) -> None:
    """the calls of a service that dies fail, and may have run"""
    orders = table.under_way(then="wait") + table.under_way(table.streams, holds=True)
    for service in table.services.values():
        table.stage.kill(service)
    table.serve()
    table.expect(orders, "UNAVAILABLE", "")


@case
def cut_upload(table: Table) -> None:
    """a handler never takes a cancelled upload for a whole one"""
    table.expect_cancelled(table.under_way(table.streams, holds=True, cancels=True, timeout_ms=HOUR_MS))


@case
def cancelled(table: Table) -> None:
    """a handler learns that its caller has given up, while other calls go on"""
    orders = table.under_way(then="wait", cancels=True, timeout_ms=HOUR_MS)
    table.expect(table.call([10]), "OK", "answered")
    table.expect_cancelled(orders)


@case
def late(table: Table) -> None:
    """a deadline ends the call at both ends, and what the handler then returns is no result"""
    table.expect_late(table.cells, then="wait")


@case
def late_upload(table: Table) -> None:
    """a handler never takes an expired upload for a whole one"""
    table.expect_late([cell for cell in table.streams if CALLERS[cell.caller.style].stream_deadlines], holds=True)


@case
def refused(table: Table) -> None:
    """a call of an unknown or a forbidden method has its code, and is known not to have run"""
    table.expect(table.call([10], method="{service}.{kind}.unknown"), "UNIMPLEMENTED", None, "no")
    table.reload(table.worker, rpc={"access": [{"method": f"{style}.*", "clients": ["dns:nobody"]} for style in table.services]})
    try:
        table.expect(table.call([10]), "PERMISSION_DENIED", None, "no")
    finally:
        table.reload(table.worker, rpc={"access": []})


@case
def drained_service(table: Table) -> None:
    """after SIGTERM a service finishes its calls, leaves new ones to its successor, and ends with status 0"""
    begun, old = table.under_way(then="wait"), list(table.services.values())
    for service in old:
        service.process.terminate()
    for service in old:
        until(lambda s=service: table.stage.state(s) == "leaving", PATIENCE_S, f"{service.name} drains")
    table.serve()
    table.expect(new := table.call([10]), "OK", "answered")
    check(not {run.service for order in new for run in table.history.runs[order.id]} & {service.name for service in old}, "a service that drains has begun a call")
    table.stage.tell(begun, "go")
    table.expect(begun, "OK", "answered")
    for service in old:
        status, said = service.process.wait(PATIENCE_S), table.stage.log(service)
        check((status, said) == (0, ""), f"{service.name} has ended with {status}: {said}")


@case
def drained_nodes(table: Table) -> None:
    """a node that drains finishes its calls, and a quick call meanwhile either runs once or waits"""
    for node in table.director, table.worker:
        cells = [cell for cell in table.cells if cell.caller.via == node.name]
        begun = table.under_way(cells, then="wait")
        node.process.terminate()
        until(lambda n=node: all(lcore["metrics"]["rpc"]["draining"] for lcore in n.ask("stats")["lcores"]), PATIENCE_S, f"{node.name} drains")
        table.stage.finish(new := table.call([10], cells, timeout_ms=500))
        codes = {0: ("UNAVAILABLE", "DEADLINE_EXCEEDED"), 1: ("OK", "DEADLINE_EXCEEDED")}  # by its runs
        wrong = [order for order in new if table.history.code(order) not in codes.get(len(table.history.runs[order.id]), ())]
        check(not wrong, wrong and table.history.story(wrong[0]))
        table.stage.tell(begun, "go")
        table.expect(begun, "OK", "answered")
        check(node.process.wait(PATIENCE_S) == 0, f"{node.name} has ended with {node.process.poll()}")
        node.start()
    table.reach()


if __name__ == "__main__":
    if not set(OPTIONS.services) <= set(SERVICES) or not set(OPTIONS.callers) <= set(CALLERS):
        PARSER.error("there is no such service or caller")
    sys.exit(main(PARSER, crate="rust" in OPTIONS.services))
