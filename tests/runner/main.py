"""Runs the suites and tests that are named, and prints the results. tools/test calls this in the root of the tree."""

from __future__ import annotations

import contextlib
import fcntl
import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator, Sequence
from dataclasses import replace

import named
import plan
import summary
from jobs import SUMS, Job, Result, Run
from request import Mistake, Request, parse, parse_commands
from schedule import in_order, run_all, with_needs
from summary import LOGS, say, sums


def run_jobs(tests: Sequence[Job], set_up: Sequence[Job], lanes: int) -> list[Result]:
    """The output of a test is printed in one piece at its end, or at once if few tests run beside it."""
    before = summary.read_seconds()
    jobs = in_order(with_needs(tests, set_up), {name: float(seconds) for seconds, name, case in before if not case})
    shown: dict[str, int] = {}
    runs: dict[str, Run] = {}
    results = []

    def show(name: str, line: str) -> None:
        shown[name] = shown.get(name, 0) + len(line)
        if not SUMS.fullmatch(line.strip()) and not line.startswith("# left out: "):
            print(line, end="", flush=True)

    def start(job: Job) -> Run:
        say(f"{'running' if job.suite else 'setting up'} {job.name}")
        live = job.suite in ("", "quick", "long") or len(tests) == 1
        runs[job.name] = Run(job, LOGS, (lambda line: show(job.name, line)) if live else None)
        return runs[job.name]

    with contextlib.closing(run_all(jobs, lanes, start)) as coming:
        for done, result in enumerate(coming, 1):
            results.append(result)
            name = result.job.name
            print(result.text[shown.get(name, 0):], end="")
            if result.repeats() and name in runs and runs[name].log.exists():
                print(f"# kept: {summary.keep_log(runs[name].log)}")
            say(f"[{done}/{len(jobs)}] {name} took {result.seconds:.0f} s, and {result.processor_seconds:.0f} s of processor time"
                + (f": {sums([result])}" if result.job.suite else ""))
    summary.write_seconds(before, results)
    return results


def run_rounds(tests: Sequence[Job], set_up: Sequence[Job], lanes: int, rounds: int) -> list[Result]:
    """Builds once. Each round counts, so a pass never hides a failure."""
    results = run_jobs(tests, set_up, lanes)
    if rounds == 1 or any(r.failed and not (r.job.suite and r.repeats()) for r in results):
        return results
    failed = int(any(r.failed for r in results))
    for number in range(2, rounds + 1):
        say(f"round {number} of {rounds}")
        results += (more := run_jobs([replace(job, needs=()) for job in tests], [], lanes))
        failed += any(r.failed for r in more)
    say(f"{failed} of {rounds} rounds failed")
    return results


def make_environment(request: Request) -> None:
    """Makes one environment that is enough for everything, builds included."""
    paths = {named.program_called(wish.name) for wish in request.wishes}
    needs_peers = {"system", "interop", "long"} & set(request.suites) or any(
        job.command[0] in paths and ("crate" in job.needs and job.suite != "long" or job.command[0] == "tests/system/consumers.py") for job in plan.TESTS)
    stage = "interop" if needs_peers else "quick" if request.suites == ["quick"] and not request.wishes else "test"
    script = f"source tools/lib/env.sh; rn_is_native {stage} || {{ rn_need_docker && rn_env {stage} >/dev/null; }}"
    if subprocess.run(["bash", "-euc", script, "test"], check=False).returncode != 0:
        sys.exit(1)


@contextlib.contextmanager
def alone_in_the_tree() -> Iterator[None]:
    LOGS.mkdir(parents=True, exist_ok=True)
    with (LOGS / "lock").open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            say("waiting for another tools/test in this tree")
            fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def lane_count() -> int:
    given = os.environ.get("RPCNET_TEST_LANES", "")
    if given and not (given.isdigit() and int(given) > 0):
        raise Mistake(f"RPCNET_TEST_LANES is {given!r}, but must be a number from 1 up")
    return int(given) if given else min(3 * len(os.sched_getaffinity(0)), 12)


def still_failed(request: Request, before: Sequence[str], results: Sequence[Result]) -> list[str]:
    """Suites and --failed begin the list anew. A named test changes only its own lines."""
    passed = {r.job.repeat for r in results if not r.failed}
    kept = [] if request.suites or request.failed else [
        command for command in before if not any(wish.command() in passed for wish in parse_commands([command]).wishes)]
    return [*kept, *summary.repeats(results)]


def run(request: Request) -> bool:
    start, lanes, before = time.monotonic(), lane_count(), summary.read_failed()
    if request.failed:
        if not before:
            say("no failure is on record")
            return True
        request = replace(parse_commands(before), rounds=request.rounds, failed=True)
    elif not request.suites and not request.wishes and not request.listing:
        request = replace(request, suites=list(plan.USUAL))
    make_environment(request)
    if request.listing:
        print("\n".join(named.listing()))
        return True
    tests, set_up = named.jobs_of(request.wishes)
    whole = [job for job in plan.TESTS if job.suite in request.suites]
    tests = whole + [job for job in tests if job.name not in {one.name for one in whole}]
    with alone_in_the_tree():
        strays = [path for path in plan.unplanned() if "system" in request.suites]
        results = [Result(plan.program("system", path, 0)).fail("it has no line in tests/runner/plan.py") for path in strays]
        results += run_rounds(tests, [*plan.SET_UP, *set_up], lanes, request.rounds)
        summary.write_failed(still_failed(request, before, results))
    if request.suites:
        summary.print_slowest(results)
    return summary.summarise(results, time.monotonic() - start)


def main(words: list[str]) -> int:
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    signal.signal(signal.SIGHUP, signal.default_int_handler)
    os.environ.pop("RPCNET_CASES", None)
    try:
        return 0 if run(parse(words)) else 1
    except Mistake as why:
        print(f"test: {why}", file=sys.stderr)
        return 2
    except KeyboardInterrupt:
        say("interrupted; ending the jobs that run")
        return 130


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
