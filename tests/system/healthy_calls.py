#!/usr/bin/env python3
"""The test for the harmless caller, with real processes and default settings. A seed draws a cluster, well-behaved callers,
routine events and one bad neighbour. tests/sim/harmless_plan prints that plan, and marks the calls that have time to spare
in its reference queue. Each of those must succeed, and only idempotent calls may run twice.

example: tests/system/healthy_calls.py --seed 1 --seeds 20 --jobs 3
"""
import collections
import os
import re
import signal
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent / "harness"), str(HERE / "healthy")]
from cases import case, command_line, main  # noqa: E402
from drawn import calls_of, read_plan  # noqa: E402
from fleet import Fleet  # noqa: E402
from nodes import PATIENCE_S, check, run, until  # noqa: E402
from python_site import use_package  # noqa: E402

SLACK = 10  # times that of the simulation

PARSER = command_line(__doc__)
PARSER.add_argument("--seed", type=int, default=1, metavar="N", help="its case is seed_N")
PARSER.add_argument("--seeds", type=int, default=1, metavar="N", help="run this many, from --seed on")
PARSER.add_argument("--seconds", type=int, default=10, metavar="N", help="the length of each plan")
OPTIONS = PARSER.parse_intermixed_args()


class Trial(Fleet):
    def __init__(self, world, path):
        self.path, self.plan = path, read_plan(path)
        super().__init__(world, ["Job.*", "Free.*"], patient=False, role_in=self.plan["plan"][0].tags, limits=None)
        use_package(world.work)
        self.nodes, self.places, self.callers, self.crashes, self.began = {}, {}, [], [], None
        self.limit_s = PATIENCE_S + max(burst.at_ms + 2 * burst.reference_ms for burst in self.plan["calls"] if burst.verdict != "may") / 1000
        for host in self.hosts("director"):
            self.nodes[host.id] = self.add_director(lcores={"count": host.lcores})
        for host in self.hosts("worker"):
            self.nodes[host.id] = self.add_worker(HERE / "healthy/service.py", path, host.id, lcores={"count": host.lcores})
        for host in self.hosts("gateway"):
            servers = self.directors if host.server < 0 else [self.nodes[host.server]]
            self.nodes[host.id] = self.add_gateway("--threads", "1", servers=servers, tls=True, name=f"gateway{host.id}")
        for host in self.plan["host"]:
            self.places[host.id] = self.nodes[host.id].place if host.id in self.nodes else world.place()

    def hosts(self, role):
        return [host for host in self.plan["host"] if host.role == role]

    def start_all(self):
        self.start("Free.stream", later=[self.nodes[event.target] for event in self.plan["event"] if event.kind == "add"])
        for caller in self.plan["caller"]:
            host = caller.host if caller.path == "gateway" else caller.server
            server = self.addr if host < 0 else self.nodes[host].addr
            self.callers.append(self.program(f"caller{caller.id}", self.places[caller.host], HERE / "healthy/caller.py", self.path, caller.id, server, GRPC_VERBOSITY="NONE"))
        for program in self.callers:
            program.awaits("ready")
        self.began = time.monotonic()
        for program in self.callers:
            program.process.send_signal(signal.SIGUSR1)

    def befall(self, event):
        time.sleep(max(0, self.began + event.at_ms / 1000 - time.monotonic()))
        node, seconds = self.nodes.get(event.target), event.for_ms / 1000
        match event.kind:
            case "redeploy":
                self.redeploy(node, seconds)
            case "crash":
                self.crashes.append(time.monotonic())
                self.redeploy(node, seconds, signal.SIGKILL)
            case "restart":
                self.restart(node, seconds, self.limit_s)
            case "reload":
                node.process.send_signal(signal.SIGHUP)
            case "add":
                node.start()
                self.serve(node)
            case "outage":
                self.cut_link(self.places[event.target], seconds)
            case "control":
                os.kill(node.pids()["control"], signal.SIGKILL)
            case "kill":
                self.callers[event.target].process.kill()
            case _:
                check(False, f"the event {event.kind} is unknown")

    def results(self):
        """For each call that has ended: its code and text, and when it began and ended."""
        lines = re.findall(r"(?m)^ended (\d+) (\S+) (\S+) (\w+) (.*)\n", "".join(program.log() for program in self.callers))
        return {int(number): (code, text, float(begin), float(end)) for number, begin, end, code, text in lines}

    def met_crash(self, burst, begin, end):
        """The plan expects the call to end before a crash. A real one has slack, so it may still have been open."""
        return not burst.method.endswith(".idempotent") and any(begin <= at <= min(end, begin + SLACK * burst.reference_ms / 1000) for at in self.crashes)

    def faults(self):
        """Yields the burst of each call that has broken the contract, and how."""
        results, runs = self.results(), collections.defaultdict(list)
        for number, at in re.findall(r"(?m)^began (\d+) (\S+)\n", self.service_logs()):
            runs[int(number)].append(round(1000 * (float(at) - self.began)))
        for number, burst in calls_of(self.plan).items():
            code, text, begin, end = results.get(number, ("OPEN", "it has not ended", self.began, time.monotonic()))
            met_outage = burst.verdict == "begun" and not any(ms <= burst.begun_by_ms for ms in runs[number])
            may_fail = burst.verdict == "may" or (code == "UNAVAILABLE" and (met_outage or self.met_crash(burst, begin, end)))
            if code == "DATA_LOSS" or (code != "OK" and not may_fail):
                yield burst, f"call {number}, begun at {runs[number]} ms: {code} after {end - begin:.3f} s: {text}"
            elif len(runs[number]) > 1 and not burst.method.endswith(".idempotent"):
                yield burst, f"call {number} has run at {runs[number]} ms"

    def judge(self):
        by_burst = collections.defaultdict(list)
        for burst, text in self.faults():
            by_burst[f"{self.plan['caller'][burst.caller].line}\n#   {burst.line}"].append(text)
        lines = [f"{len(texts)} such as {texts[0]}\n#   {burst}" for burst, texts in by_burst.items()]
        check(not lines, "\n# ".join(["calls have failed", *lines, *(one.line for one in self.plan["host"] + self.plan["event"])]))


def play(world, seed, seconds):
    path = Path(world.work, "plan")
    path.write_text(run(f"{world.build}/tests/sim/harmless_plan", seed, seconds, SLACK), encoding="utf-8")
    with Trial(world, path) as trial, ThreadPoolExecutor(len(trial.plan["event"]) + 1) as pool:
        trial.start_all()
        events = [pool.submit(trial.befall, event) for event in trial.plan["event"]]
        judged = {number for number, burst in calls_of(trial.plan).items() if burst.verdict != "may"}
        try:
            until(lambda: judged <= set(trial.results()), trial.limit_s, "the calls end", 0.5)
        finally:
            for program in trial.callers:  # or the neighbour's calls would hold up a drain
                program.process.terminate()
            trial.judge()
        for event in events:
            event.result()
        kinds = ", ".join(event.kind for event in trial.plan["event"])
        return f"{len(judged)} calls in {time.monotonic() - trial.began:.0f} s, with {kinds or 'no event'}"


for drawn in range(OPTIONS.seed, OPTIONS.seed + OPTIONS.seeds):
    globals()[f"seed_{drawn}"] = case(lambda world, seed=drawn: play(world, seed, OPTIONS.seconds))

if __name__ == "__main__":
    if OPTIONS.seed < 0 or min(OPTIONS.seeds, OPTIONS.seconds) < 1:
        PARSER.error("--seed cannot be negative, and --seeds and --seconds must be at least 1")
    sys.exit(main(PARSER))
