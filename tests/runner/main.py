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
import passes
import plan
import summary
from jobs import REPEAT, SUMS, Job, Result, Run
from request import OF_QUICK, Mistake, Request, Wish, parse, parse_commands
from schedule import in_order, run_all, with_needs
from summary import LOGS, say, sums


def run_jobs(tests: Sequence[Job], set_up: Sequence[Job], lanes: int, commit: str | None = None) -> list[Result]:
    """The output of a test is printed in one piece at its end, or at once if few tests run beside it.
    commit: the one at which passes of the suite long are recorded."""
    before = summary.read_seconds()
    jobs = in_order(with_needs(tests, set_up), {name: float(seconds) for seconds, name, case in before if not case})
    shown: dict[str, int] = {}
    runs: dict[str, Run] = {}
    results = []

    def is_live(job: Job) -> bool:
        return job.suite in ("", "quick", "long") or len(tests) == 1

    def show(name: str, line: str) -> None:
        if command := REPEAT.match(line):  # at once, so that an interrupted run has it on record too
            summary.add_failed(command[1])
        if not is_live(runs[name].job):
            return
        shown[name] = shown.get(name, 0) + len(line)
        if not SUMS.fullmatch(line.strip()) and not line.startswith("# left out: "):
            print(line, end="", flush=True)

    def start(job: Job) -> Run:
        say(f"{'running' if job.suite else 'setting up'} {job.name}")
        runs[job.name] = Run(job, LOGS, lambda line: show(job.name, line))
        return runs[job.name]

    with contextlib.closing(run_all(jobs, lanes, start)) as coming:
        for done, result in enumerate(coming, 1):
            results.append(result)
            passes.note(result, commit, plan.LONG)  # at once, because many runs of that suite are cut short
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
    commit = passes.clean_commit()
    if commit is None and any(job in plan.LONG for job in tests):
        say(f"this tree is not a clean clone, so no pass goes into {passes.RECORD}")
    results = run_jobs(tests, set_up, lanes, commit)
    if rounds == 1 or any(r.failed and not (r.job.suite and r.repeats()) for r in results):
        return results
    failed = int(any(r.failed for r in results))
    for number in range(2, rounds + 1):
        say(f"round {number} of {rounds}")
        results += (more := run_jobs([replace(job, needs=()) for job in tests], [], lanes))
        failed += any(r.failed for r in more)
        for result in more:
            if result.failed:
                passes.note(result, commit, plan.LONG)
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
    (LOGS / "failed").mkdir(parents=True, exist_ok=True)  # a container would make it for root alone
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


def wishes_of(command: str) -> list[Wish]:
    try:
        return parse_commands([command]).wishes
    except Mistake:
        return []


def still_failed(request: Request, before: Sequence[str], results: Sequence[Result]) -> list[str]:
    """Suites and --failed begin the list anew, except for the failures of quick, which .ci/run leaves before its other suites.
    A named test changes only its own lines."""
    passed = {r.job.repeat for r in results if not r.failed}
    if request.failed or "quick" in request.suites:
        before = []
    elif request.suites:
        before = [command for command in before if command.endswith(OF_QUICK)]
    kept = [command for command in before if not passed & {wish.command() for wish in wishes_of(command)}]
    return [*kept, *(command + OF_QUICK * (request.suites == ["quick"]) for command in summary.repeats(results))]


def existing(commands: Sequence[str]) -> list[str]:
    """Leaves out the commands whose tests have been removed since they failed."""
    left = []
    for command in commands:
        try:
            named.jobs_of(parse_commands([command]).wishes)
            left.append(command)
        except Mistake as why:
            if isinstance(why, named.NoBuild):
                raise
            say(f"dropping `{command}` from {summary.FAILED}: {why}")
    return left


def run(request: Request) -> bool:
    start, lanes = time.monotonic(), lane_count()
    if request.stale:
        return passes.report(plan.LONG)
    if not request.suites and not request.wishes and not request.listing and not request.failed:
        request = replace(request, suites=list(plan.USUAL))
    if request.listing:
        make_environment(request)
        print("\n".join(named.listing()))
        return True
    with alone_in_the_tree():
        if request.failed:
            summary.write_failed(commands := existing(summary.read_failed()))
            if not commands:
                say("no failure is on record")
                return True
            request = replace(parse_commands(commands), rounds=request.rounds, failed=True)
        make_environment(request)
        tests, set_up = named.jobs_of(request.wishes)
        whole = [job for job in plan.TESTS if job.suite in request.suites and job.suite != "long"]
        if "long" in request.suites:
            whole += (left := passes.left_to_run(plan.LONG) if request.rounds == 1 else plan.LONG)
            if len(left) < len(plan.LONG):
                say(f"{len(plan.LONG) - len(left)} of {len(plan.LONG)} jobs of the suite long have passed with this code, and do not run again")
            if not whole and not tests:
                return True
        tests = whole + [job for job in tests if job.name not in {one.name for one in whole}]
        strays = [path for path in plan.unplanned() if "system" in request.suites]
        results = [Result(plan.program("system", path, 0)).fail("it has no line in tests/runner/plan.py") for path in strays]
        results += run_rounds(tests, [*plan.SET_UP, *set_up], lanes, request.rounds)
        summary.write_failed(still_failed(request, summary.read_failed(), results))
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
