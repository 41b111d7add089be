"""The nodes, services and callers of the history check, and what it reads from them."""
import os
import re
import time
from collections import Counter
from pathlib import Path

from nodes import Failed, Node, check, until
from stage import PATIENCE_S, Program, Stage

PLACES = 3
DIRECTORS, WORKERS = ("director0", "director1"), ("worker0", "worker1", "worker2")
STYLES = dict(zip(WORKERS, ("c", "python", "asyncio"), strict=True))
ROUTES = [{"method": "Job.again", "idempotent": True}, "Job.*"]
GAUGES = "queue.waiting", "forward.in_flight", "forward.buffers", "apps.in_flight", "apps.waiting", "apps.places_used", "rpc.body_waiting"


def codes_of(node: Node, total: Counter, methods: list[dict]) -> Counter:
    """The figures of methods have a code for each error, but none for results and cancelled calls."""
    codes = sum((Counter(method["codes"]) for method in methods), Counter())
    if node.name in DIRECTORS:
        codes["OK"] = total["forward.answered"] - total["forward.answered_errors"]
        codes["CANCELLED"] += sum(method["calls"] - method["errors"] for method in methods) - codes["OK"]
    else:
        codes["OK"] = total["apps.answered"]
        del codes["CANCELLED"]
    return codes


def use_of(name: str, pid: int, kinds: str = "Anon|Shmem") -> tuple[int, int]:
    """The KiB of resident memory without files, and the descriptors."""
    try:
        kib = sum(map(int, re.findall(rf"Rss(?:{kinds}):\s*(\d+)", Path(f"/proc/{pid}/status").read_text(encoding="utf-8"))))
        return kib, len(os.listdir(f"/proc/{pid}/fd"))
    except FileNotFoundError:
        raise Failed(f"{name} has ended") from None


class Cluster:
    """Two directors and three workers. The first of each has two lcores."""

    def __init__(self, stage: Stage) -> None:
        for add, names in (stage.add_director, DIRECTORS), (stage.add_worker, WORKERS):
            for name in names:
                add(lcores={"count": 2 if name.endswith("0") else 1})
        self.stage, self.nodes, directors = stage.start(), {node.name: node for node in stage.directors + stage.workers}, stage.directors
        self.services = {name: self.serve(name) for name in WORKERS}
        for service in self.services.values():
            stage.attached(service)
        stage.await_workers(stage.workers, "Job.unary")
        place = stage.world.place
        self.callers = [stage.caller("c-caller", "c", place(), directors, "director", "ada"),
                        stage.caller("asyncio-caller", "asyncio", place(), directors[1:], "director", None),  # it has to learn the other
                        stage.caller("cluster-caller", "cluster", place(), directors, "cluster", "bob"),
                        stage.caller("direct-caller", "python", place(), [self.nodes[WORKERS[0]]], "worker", "eve")]

    def serve(self, worker: str) -> Program:
        return self.stage.service(STYLES[worker], self.nodes[worker], "Job", PLACES)

    def note_counts(self, period: int) -> None:
        """Waits for figures that each node has taken after the last call. Gauges that never return to 0 are the checker's to report."""
        began, limit = time.monotonic(), time.monotonic() + PATIENCE_S / 3
        totals = {}
        for node in self.nodes.values():
            def at_rest(node: Node = node) -> bool:
                waited_ms = (time.monotonic() - began) * 1000
                lcores = node.try_ask("stats").get("lcores", [])
                total = totals[node.name] = Counter()
                for lcore in lcores:
                    total.update({f"{group}.{name}": value for group, values in lcore["metrics"].items() for name, value in values.items() if isinstance(value, int)})
                is_new = lcores and all(lcore["age_ms"] < waited_ms for lcore in lcores)
                return is_new and (not any(total[name] for name in GAUGES) or time.monotonic() > limit)

            until(at_rest, PATIENCE_S, f"{node.name} has new counters")
        now_ms = time.time() * 1000
        for node in self.nodes.values():
            status, _ = until(lambda n=node: (got := n.try_ask("status")).get("sampled_unix_ms", 0) > now_ms and got, PATIENCE_S, f"{node.name} has new figures", 0.1)
            total, methods = totals[node.name], [method for method in status["methods"] if method["name"].startswith("Job.")]
            gauges = {name: total[name] for name in GAUGES} | {method["name"]: method["in_flight"] + method["waiting"] for method in methods}
            self.stage.note("counts", period=period, node=node.name, via=node.name[:-1], pids=node.pids(), codes=codes_of(node, total, methods), open=gauges,
                            doubts=total["pool.silent_closed"] + Path(node.log_path).read_bytes().count(b" suspected "))
        for program in *self.services.values(), *self.callers:
            check(program.process.poll() is None, f"{program.name} has ended with {program.process.poll()}: {self.stage.log(program)}")

    def note_use(self, period: int) -> None:
        processes = {f"{node.name}/{name}": pid for node in self.nodes.values() for name, pid in node.pids().items()}
        processes.update((program.name, program.process.pid) for program in (*self.services.values(), *self.callers))
        for name, pid in processes.items():
            kib, descriptors = use_of(name, pid)
            self.stage.note("use", period=period, process=f"{name}:{pid}", kib=kib, descriptors=descriptors)
