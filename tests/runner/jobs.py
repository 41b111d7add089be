"""One job of tools/test: a command, how it shares the machine, and how its output is judged."""

from __future__ import annotations

import contextlib
import enum
import fnmatch
import os
import re
import signal
import subprocess
import threading
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from pathlib import Path

from containers import Containers

GRACE_S = 20  # between SIGTERM and SIGKILL, for a program to remove its containers
RESULT = re.compile(r"(ok|not ok|skip) ")
NAME = re.compile(r"^(?:ok|not ok|skip|# left out:) (.*)$", re.M)
REPEAT = re.compile(r"^# repeat: (.*)$", re.M)
NO_CASE = "no case matches"
SUMS = re.compile(r"\d+ \d+ \d+")


class Pace(enum.Enum):
    """What a job needs of the processors."""

    FIRST = "sets up what most others wait for; starts at once"
    WAITS = "mostly waits for real processes; runs beside others of its kind"
    QUIET = "judges response times under load; only jobs that compute run beside it"
    COMPUTES = "reads no clock; gets the processor time that no other job wants"


class Output(enum.Enum):
    """How a job reports."""

    STATUS = "set-up: only its exit status counts, and only when it fails"
    LINES = 'a line "ok NAME", "not ok NAME: why" or "skip NAME: why" for each test'
    SUMS = 'such lines for failures and skips, and "PASSED FAILED SKIPPED" as the last line'


@dataclass(frozen=True)
class Job:
    name: str
    suite: str  # empty for set-up, which runs when a job needs it
    command: tuple[str, ...]
    pace: Pace
    seconds: float  # how long it usually takes; long jobs start first
    needs: tuple[str, ...] = ()  # names of set-up jobs
    output: Output = Output.LINES
    lanes: int = 1  # of a job that waits: how many cases it runs at a time
    timed: bool = False  # of a job that waits: it overloads a node or a cluster by itself, so it gets the processor first
    holds: str = ""  # jobs that hold the same thing run in turn
    limit_s: float | None = None
    env: Mapping[str, str] = field(default_factory=dict)
    alone_in: str = "clang"  # the build of a program that is asked for by its name
    cases: tuple[str, ...] = ()  # patterns of those that were asked for; each must have a result
    repeat: str = ""  # the command that runs this job again


@dataclass
class Result:
    job: Job
    text: str = ""
    seconds: float = 0
    processor_seconds: float = 0
    passed: int = 0
    failed: int = 0
    skipped: int = 0
    failures: list[str] = field(default_factory=list)  # the "not ok" lines
    is_broken: bool = False  # it has failed outside its cases
    cases: list[tuple[float, str]] = field(default_factory=list)  # seconds since the result line before

    def fail(self, why: str) -> Result:
        """Records a failure that the job did not report itself."""
        line = f"not ok {self.job.name}: {why}"
        self.text += line + "\n"
        self.failures.append(line)
        self.failed += 1
        self.is_broken = True
        return self

    def repeats(self) -> list[str]:
        """The commands that repeat the failures: those that the cases have printed, and the job's for any other failure."""
        if not self.failed or any(NO_CASE in line for line in self.failures):
            return []
        printed = list(dict.fromkeys(REPEAT.findall(self.text)))
        return printed + [self.job.repeat] * bool(self.job.repeat and (self.is_broken or not printed))


def is_about(line: str, pattern: str) -> bool:
    """line: of a result, from the name on. A name may be followed by its variant, by a case of its list, or by text."""
    return any(line.startswith(pattern + end) for end in ":[/-") or line == pattern or any(fnmatch.fnmatchcase(line, pattern + end) for end in ("", ":*"))


def judge(result: Result, status: int) -> Result:
    """Counts the tests in the output. A job that ends badly, or that reports nothing, has failed."""
    lines = result.text.splitlines()
    output = result.job.output
    if output is not Output.STATUS:
        result.failures = [line for line in lines if line.startswith("not ok ")]
        result.failed = len(result.failures)
    if output is Output.LINES:
        result.passed = sum(line.startswith("ok ") for line in lines)
        result.skipped = sum(line.startswith("skip ") for line in lines)
    elif output is Output.SUMS and lines and SUMS.fullmatch(lines[-1]):
        result.passed, failed, result.skipped = map(int, lines[-1].split())
        result.failed = failed or result.failed  # the log of a failed test may have such lines too
        result.text = "".join(line + "\n" for line in lines[:-1])
    if refusal := re.search(f"^ERROR: ({NO_CASE} .*)", result.text, re.M):  # of pytest
        return result.fail(refusal[1])
    told = [line.partition(" ")[2] for line in lines if line.startswith(("ok ", "skip "))]
    for pattern in result.job.cases if status == 0 and not result.failed else ():
        if not any(is_about(line, pattern) for line in told):
            return result.fail(f"{NO_CASE} {pattern!r}; the cases are {'; '.join(line.partition(': ')[0] for line in NAME.findall(result.text))}")
    if status != 0 and not result.failed:
        return result.fail(f"ended with {status}")
    if output is not Output.STATUS and result.passed + result.failed + result.skipped == 0:
        return result.fail("reported nothing")
    return result


class Run:
    """A job while it runs. Its output goes to a log file at once, and to `show` if that is given."""

    def __init__(self, job: Job, logs: Path, show: Callable[[str], object] | None = None) -> None:
        self.job, self.show = job, show
        self.log = logs / (re.sub(r"[^\w.-]+", "_", job.name)[:200] + ".log")
        self.ended = threading.Event()
        self.stopped = threading.Event()
        self.gives_way = True  # of a job that computes: other jobs run, and get the processor first

    def stop(self) -> None:
        """Makes result() return soon. Any thread."""
        self.stopped.set()

    def result(self) -> Result:
        """Runs the job to its end."""
        result, start = Result(self.job), time.monotonic()
        priority = {"RPCNET_IDLE": "1"} if self.job.pace is Pace.COMPUTES else {"RPCNET_URGENT": "1"} if self.job.timed else {}
        containers = Containers(self.log.with_suffix(".containers"))
        with self.log.open("wb") as log:
            try:
                process = subprocess.Popen(self.job.command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True,
                                           env={**os.environ, **priority, **self.job.env, "RPCNET_CONTAINER_IDS": str(containers.directory)})
            except OSError as why:
                containers.close()
                return result.fail(f"cannot run {self.job.command[0]}: {why.strerror}")
        reader = threading.Thread(target=self.follow, args=(result,))
        reader.start()
        late = self.wait(process, start, result, containers)
        result.processor_seconds += containers.close()
        self.ended.set()
        reader.join()
        result.seconds = time.monotonic() - start
        judge(result, 0 if late and self.job.output is Output.STATUS else process.returncode)
        return result.fail(f"did not end within {self.job.limit_s:g} s") if late and self.job.limit_s else result

    def wait(self, process: subprocess.Popen[bytes], start: float, result: Result, containers: Containers) -> bool:
        """Waits for the process. True if it was ended because its time was up."""
        late = False
        while not late and not self.stopped.wait(0.1):
            containers.sample()
            if self.job.pace is Pace.COMPUTES:
                containers.set_idle(self.gives_way)
            pid, status, usage = os.wait4(process.pid, os.WNOHANG)
            if pid:
                process.returncode, result.processor_seconds = os.waitstatus_to_exitcode(status), usage.ru_utime + usage.ru_stime
                break
            late = self.job.limit_s is not None and time.monotonic() - start > self.job.limit_s
        for sig in (signal.SIGTERM, signal.SIGKILL):
            if process.poll() is None:
                os.killpg(process.pid, sig)
                with contextlib.suppress(subprocess.TimeoutExpired):
                    process.wait(GRACE_S)
        return late

    def follow(self, result: Result) -> None:
        """Reads the log as it grows. A pipe would not end while a process that the job left behind holds it."""
        last, rest, lines = time.monotonic(), b"", []
        with self.log.open("rb") as log:
            while True:
                ended = self.ended.wait(0.1)
                *whole, rest = (rest + log.read()).split(b"\n")
                for line in (raw.decode(errors="replace") + "\n" for raw in whole + ([rest] if ended and rest else [])):
                    lines.append(line)
                    if self.show:
                        self.show(line)
                    if RESULT.match(line):
                        result.cases.append((time.monotonic() - last, line.strip()))
                        last = time.monotonic()
                if ended:
                    break
        result.text = "".join(lines)
