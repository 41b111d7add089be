"""What a run of tools/test prints at its end, and what it leaves for the next run."""

from __future__ import annotations

import csv
import shutil
import tempfile
from collections.abc import Iterable, Sequence
from pathlib import Path

from jobs import Result

LOGS = Path("build/test")
SECONDS = LOGS / "seconds.tsv"  # seconds, job, case; the case is empty for the job as a whole
FAILED = LOGS / "failed.txt"  # the commands for --failed
SLOWEST = 15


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


def keep_log(log: Path) -> Path:
    """Copies the log of a failed job to where its next run does not replace it."""
    (LOGS / "failed").mkdir(exist_ok=True)
    with tempfile.NamedTemporaryFile(prefix=f"{log.stem}.", suffix=".log", dir=LOGS / "failed", delete=False) as file:
        shutil.copy(log, file.name)
    return LOGS / "failed" / Path(file.name).name


def read_failed() -> list[str]:
    return FAILED.read_text(encoding="utf-8").splitlines() if FAILED.exists() else []


def repeats(results: Iterable[Result]) -> list[str]:
    return list(dict.fromkeys(command for r in results for command in r.repeats()))


def add_failed(command: str) -> None:
    with FAILED.open("a", encoding="utf-8") as file:
        file.write(f"{command}\n")


def write_failed(commands: Iterable[str]) -> None:
    FAILED.write_text("".join(f"{command}\n" for command in dict.fromkeys(commands)), encoding="utf-8")


def sums(results: Sequence[Result]) -> str:
    return f"{sum(r.passed for r in results)} passed, {sum(r.failed for r in results)} failed, {sum(r.skipped for r in results)} skipped"


def print_slowest(results: Sequence[Result]) -> None:
    """A job that computes may last long because it waits for the processor, so both times make a job slow."""
    slowest = {r.job.name: r for key in ("processor_seconds", "seconds") for r in sorted(results, key=lambda r: -getattr(r, key))[:SLOWEST]}
    say(f"the slowest jobs; all together took {sum(r.processor_seconds for r in results):.0f} s of processor time")
    print(f"{'seconds':>9}{'processor':>11}  job")
    for r in sorted(slowest.values(), key=lambda r: -r.processor_seconds):
        print(f"{r.seconds:9.0f}{r.processor_seconds:11.0f}  {r.job.name}")


def summarise(results: Sequence[Result], seconds: float) -> bool:
    """Prints a line for each suite, the failures with their commands, and the sums. True if the run passed."""
    for suite in sorted({r.job.suite for r in results if r.job.suite or r.failed}):
        print(f"{suite or 'set-up'}: {sums([r for r in results if r.job.suite == suite])}")
    tested = any(r.passed or r.failed or r.skipped for r in results)
    say(f"took {seconds:.0f} s; the logs are in {LOGS}" if tested else "there was no test at all")
    if commands := repeats(results):
        say("tools/test --failed repeats all failures, and these commands one each:")
        print("".join(f"  {command}\n" for command in commands), end="")
    for line in sorted({line for r in results for line in r.failures}):
        print(line)
    print(sums(results))
    return tested and not any(r.failed for r in results)
