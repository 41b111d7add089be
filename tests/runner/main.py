"""Runs the suites and programs that are named, and prints the results. tools/test calls this in the root
of the tree, with arguments that it has checked."""

from __future__ import annotations

import contextlib
import csv
import fcntl
import os
import signal
import sys
import time
from collections.abc import Iterable, Sequence
from pathlib import Path

import plan
from jobs import SUMS, Job, Pace, Result, Run
from schedule import in_order, run_all, with_needs

LOGS = Path("build/test")
SECONDS = LOGS / "seconds.tsv"  # seconds, job, case; the case is empty for the job as a whole


def say(text: str) -> None:
    print(f"test: {text}", flush=True)


def read_seconds() -> list[list[str]]:
    try:
        with SECONDS.open(encoding="utf-8", newline="") as file:
            return [row for row in csv.reader(file, delimiter="\t") if len(row) == 3 and row[0].replace(".", "", 1).isdigit()]
    except (OSError, ValueError, csv.Error):
        return []


def write_seconds(before: Iterable[list[str]], results: Sequence[Result]) -> None:
    """Replaces the rows of the jobs that passed. Those of the suite long stay out: they have an order of their own."""
    fresh = [r for r in results if not r.failed and r.job.suite != "long"]
    names = {r.job.name for r in fresh}
    rows = [row for row in before if row[1] not in names]
    rows += [[f"{seconds:.1f}", r.job.name, case] for r in fresh for seconds, case in [(r.seconds, ""), *r.cases]]
    with SECONDS.open("w", encoding="utf-8", newline="") as file:
        csv.writer(file, delimiter="\t", lineterminator="\n").writerows(rows)


def sums(results: Sequence[Result]) -> str:
    return f"{sum(r.passed for r in results)} passed, {sum(r.failed for r in results)} failed, {sum(r.skipped for r in results)} skipped"


def summarise(results: Sequence[Result], seconds: float) -> bool:
    """Prints a line for each suite, the failures, and the sums. True if the run passed."""
    for suite in sorted({r.job.suite for r in results if r.job.suite or r.failed}):
        print(f"{suite or 'set-up'}: {sums([r for r in results if r.job.suite == suite])}")
    tested = any(r.passed or r.failed or r.skipped for r in results)
    say(f"took {seconds:.0f} s; the logs are in {LOGS}" if tested else "there was no test at all")
    for line in sorted({line for r in results for line in r.failures}):
        print(line)
    print(sums(results))
    return tested and not any(r.failed for r in results)


def run_jobs(tests: Sequence[Job], set_up: Sequence[Job], lanes: int, results: list[Result]) -> None:
    """Adds to results. The output of a test is printed in one piece at its end, or at once if few tests run beside it."""
    before = read_seconds()
    jobs = in_order(with_needs(tests, set_up), {name: float(seconds) for seconds, name, case in before if not case})
    shown: dict[str, int] = {}

    def show(name: str, line: str) -> None:
        shown[name] = shown.get(name, 0) + len(line)
        if not SUMS.fullmatch(line.strip()):
            print(line, end="", flush=True)

    def start(job: Job) -> Run:
        say(f"{'running' if job.suite else 'setting up'} {job.name}")
        live = job.suite in ("", "quick", "long") or (len(tests) == 1 and job.pace is not Pace.COMPUTES)
        return Run(job, LOGS, (lambda line: show(job.name, line)) if live else None)

    with contextlib.closing(run_all(jobs, lanes, start)) as coming:
        for done, result in enumerate(coming, 1):
            results.append(result)
            print(result.text[shown.get(result.job.name, 0):], end="")
            say(f"[{done}/{len(jobs)}] {result.job.name} took {result.seconds:.0f} s" + (f": {sums([result])}" if result.job.suite else ""))
    write_seconds(before, results)


def main(words: list[str]) -> int:
    start = time.monotonic() - int(os.environ.get("RN_SET_UP_SECONDS", 0))
    words = words or list(plan.USUAL)
    given = os.environ.get("RPCNET_TEST_LANES", "")
    if given and not (given.isdigit() and int(given) > 0):
        say(f"RPCNET_TEST_LANES is {given!r}, but must be a number from 1 up")
        return 2
    lanes = int(given) if given else min(3 * len(os.sched_getaffinity(0)), 12)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    signal.signal(signal.SIGHUP, signal.default_int_handler)
    LOGS.mkdir(parents=True, exist_ok=True)
    with (LOGS / "lock").open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            say("waiting for another tools/test in this tree")
            fcntl.flock(lock, fcntl.LOCK_EX)
        strays = [path for path in plan.unplanned(Path.cwd()) if "system" in words]
        results = [Result(plan.program("system", path, 0)).fail("it has no line in tests/runner/plan.py") for path in strays]
        try:
            run_jobs(plan.chosen(words), plan.SET_UP, lanes, results)
        except KeyboardInterrupt:
            say("interrupted; ending the jobs that run")
            return 130
    return 0 if summarise(results, time.monotonic() - start) else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
