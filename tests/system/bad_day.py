#!/usr/bin/env python3
"""The test of a bad day, with real processes and default settings. tests/sim/bad_day_referee draws the users and the trouble
of a seed, and compares the results with those of its oracle. A seed takes about 80 s. In every fourth one, the first
worker and its Python package are of the release 15bed69f.

example: tests/system/bad_day.py --seed 1 --seeds 20 --jobs 3
"""
import collections
import re
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent / "harness"), str(HERE / "healthy")]
from cases import case, command_line, main  # noqa: E402
from drawn import read_plan  # noqa: E402
from fleet import Fleet  # noqa: E402
from nodes import PATIENCE_S, check, run, until  # noqa: E402
from python_site import released_package, use_package  # noqa: E402

LONGEST_S = 170  # the last call may try three times

PARSER = command_line(__doc__)
PARSER.add_argument("--seed", type=int, default=1, metavar="N", help="its case is seed_N")
PARSER.add_argument("--seeds", type=int, default=1, metavar="N", help="run this many, from --seed on")
OPTIONS = PARSER.parse_intermixed_args()


class Process:
    """A process of a service, and the supervisor that starts it again."""

    def __init__(self, day, number):
        self.day, self.number, self.plan = day, number, day.plan["process"][number]
        self.is_swapped = False
        self.start(0)

    def start(self, at_ms):
        """Python takes seconds to start on a busy machine, so the process starts now, and attaches at that time."""
        self.program = self.day.serve(self.day.workers[self.plan.worker], HERE / "troubled/service.py", self.day.path, self.number, self.day.addr, at_ms,
                                      *["swapped"] * self.is_swapped, PYTHONPATH=str(self.day.sites[self.plan.worker > 0]))

    def kill(self, until_ms):
        self.program.process.kill()
        self.is_swapped |= self.plan.rollout_ms > 0
        self.start(until_ms)

    def look(self, now_ms):
        if 0 < self.plan.rollout_ms <= now_ms and not self.is_swapped:
            self.is_swapped = True
            self.program.process.terminate()
        if self.program.process.poll() is not None:
            self.start(now_ms + self.day.day.restart_ms)


class Day(Fleet):
    def __init__(self, world, path, old_build):
        super().__init__(world, ["Job.*"], patient=False, limits=None)
        self.path, self.plan = path, read_plan(path)
        self.day, self.processes, self.users, self.servers = self.plan["day"][0], [], [], {}
        site = use_package(world.work)
        self.sites = released_package(world.work, old_build) if old_build else site, site  # of the first worker, and of the others
        for node in self.plan["node"][:self.day.directors]:
            self.add_director(lcores={"count": node.lcores})
        for node in self.plan["node"][self.day.directors:]:
            self.add_worker(lcores={"count": node.lcores}, build=None if self.workers else old_build)
        for host, way in {flow.host: flow.path for flow in self.plan["flow"]}.items():
            place = world.place()
            self.servers[host] = place, self.add_gateway(place=place).addr if way == "gateway" else self.addr

    def begin(self):
        """Returns when the day has begun."""
        self.start()
        self.processes = [Process(self, number) for number in range(len(self.plan["process"]))]
        until(lambda: sum(len(node.ask("apps")["applications"]) for node in self.workers) == len(self.processes), PATIENCE_S, self.service_logs, 0.3)
        self.await_routes("Job.front.order", self.workers)
        self.users = [self.program(f"users{host}", place, HERE / "troubled/users.py", self.path, host, server)
                      for host, (place, server) in self.servers.items()]
        for program in self.users:
            program.awaits("ready")
        if self.day.has_subscription:
            self.program("subscriber", self.world.place(), f"{self.world.build}/tools/rpcnet-call", self.addr, "--stream", "Job.front.watch", "x").awaits("first")
        Path(f"{self.path}.began").write_text(str(began := time.monotonic()), encoding="utf-8")
        for program in self.users:
            program.process.send_signal(signal.SIGUSR1)
        return began

    def strike(self, pool):
        """Returns the events that go on. The handlers bring the other troubles about themselves."""
        events, day = [], self.day
        if day.trouble == "restart":
            events.append(pool.submit(self.restart, self.director if day.is_of_service else self.workers[-1], day.restart_ms / 1000))
        if day.loses_machine:
            self.workers[-1].place.cut()
            events.append(pool.submit(self.cut_link, self.workers[-1].place, (day.to_ms - day.from_ms) / 1000))
        for process in self.processes:
            if process.plan.is_struck and (day.trouble == "vanishes" or day.loses_machine):
                process.kill(day.to_ms)
        return events

    def play(self):
        began, events = self.begin(), None
        with ThreadPoolExecutor() as pool:
            while any(program.process.poll() is None for program in self.users) and (now_ms := 1000 * (time.monotonic() - began)) < 1000 * LONGEST_S:
                if events is None and now_ms >= self.day.from_ms:
                    events = self.strike(pool)
                for process in self.processes:
                    process.look(now_ms)
                time.sleep(0.05)
        for program in self.users:
            check(not program.process.poll(), f"the users have failed: {program.log()[-1000:]}")
        for event in events:
            event.result()

    def tries(self):
        """As the referee reads them."""
        logs, marks = self.service_logs() + "".join(program.log() for program in self.users), collections.defaultdict(list)
        for number, is_marked in re.findall(r"(?m)^ran (\d+) (\d)\n", logs):
            marks[number].append(is_marked)
        ends = {number: rest for number, *rest in re.findall(r"(?m)^ended (\d+) (\d+) (\d) (.*)\n", logs)}
        for number in {*marks, *ends}:
            code, may_have_run, text = ends.get(number, (-1, 1, ""))
            yield f"{number} {code} {may_have_run} {len(marks[number])} {marks[number].count('0')} {text}\n"


def play(world, seed):
    path, referee, is_mixed = Path(world.work, "day"), f"{world.build}/tests/sim/bad_day_referee", seed % 4 == 0
    path.write_text(run(referee, "draw", seed), encoding="utf-8")
    with Day(world, path, run("tests/released/build", "15bed69f").split()[-1] if is_mixed else None) as day:
        day.play()
        judged = subprocess.run([referee, "judge-mixed" if is_mixed else "judge", str(seed)], input="".join(day.tries()), capture_output=True, text=True, check=False)
        check(judged.returncode == 0, judged.stdout + judged.stderr)
        return f"{len(day.plan['call'])} calls; the trouble: {day.day.trouble}"


for drawn in range(OPTIONS.seed, OPTIONS.seed + OPTIONS.seeds):
    globals()[f"seed_{drawn}"] = case(lambda world, seed=drawn: play(world, seed))

if __name__ == "__main__":
    sys.exit(main(PARSER))
