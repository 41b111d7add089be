"""Finds the test that a name means, and makes its job and the smallest build for it."""

from __future__ import annotations

import difflib
import fnmatch
import functools
import json
import os
import shlex
import subprocess
import zlib
from collections.abc import Sequence
from dataclasses import dataclass, replace
from pathlib import Path

import plan
from jobs import Job, Output, Pace
from request import BUILDS, Mistake, Wish


class NoBuild(Mistake):
    """Meson fails, so the names of its tests are not known."""


@dataclass(frozen=True)
class MesonTest:
    name: str
    suite: str
    files: frozenset[str]  # its script, or its program and the sources of that
    targets: tuple[str, ...]  # of ninja

    def is_called(self, name: str) -> bool:
        suite, _, pattern = name.rpartition(":")
        if suite:
            return suite == self.suite and fnmatch.fnmatchcase(self.name, pattern)
        return fnmatch.fnmatchcase(self.name, name) or any(name in (path, Path(path).name, Path(path).stem) for path in self.files)


def from_root(path: str) -> str:
    return os.path.relpath(os.path.realpath(path))


@functools.cache
def meson_tests(build: str) -> list[MesonTest]:
    """Brings the lists of a build up to date, which compiles nothing, and reads them."""
    done = subprocess.run(["bash", "-euc", f"source tools/lib/env.sh; rn_build {build} build.ninja"], stderr=subprocess.PIPE, text=True, check=False)
    if done.returncode != 0:
        raise NoBuild(f"build/{build} cannot be set up:\n{done.stderr}")
    return read_meson_tests(Path("build", build))


def read_meson_tests(build: Path) -> list[MesonTest]:
    targets = {target["id"]: target for target in json.loads((build / "meson-info/intro-targets.json").read_text())}
    found = []
    for test in json.loads((build / "meson-info/intro-tests.json").read_text()):
        needed = [targets[name] for name in test["depends"]]
        program = test["cmd"][1 if Path(test["cmd"][0]).name.startswith("python") else 0]
        sources = [source for target in needed if program in target["filename"] for part in target["target_sources"] for source in part.get("sources", [])]
        own = [path for path in map(from_root, sources) if Path(path).name.startswith(("test_", "fuzz_"))]
        found.append(MesonTest(test["name"], test["suite"][0].partition(":")[2], frozenset([from_root(program), *own]),
                               tuple(os.path.relpath(target["filename"][0], build.resolve()) for target in needed)))
    return found


def programs() -> list[str]:
    """The paths of all test programs. Those of tests/system come first, so they win a name that others have too."""
    paths = {job.command[0] for job in plan.TESTS if job.output is Output.LINES and job.command[0] != "tools/in-env"}
    paths |= {str(path) for path in Path("tests/system").iterdir() if path.suffix in (".sh", ".py")}
    return sorted(paths, key=lambda path: (not path.startswith("tests/system/"), path))


def program_called(name: str) -> str | None:
    """gateway, gateway.py and system/gateway all mean tests/system/gateway.py."""
    return next((path for path in programs() if any(f"/{form}".endswith(f"/{name}") for form in (path, os.path.splitext(path)[0]))), None)


def building(build: str, targets: Sequence[str]) -> Job:
    return plan.set_up(f"build/{build}: {' '.join(targets)}"[:100], Pace.FIRST, f"rn_build {build} {shlex.join(targets)}", "ngtcp2")


def environment(wish: Wish) -> dict[str, str]:
    return {"RPCNET_CASES": "\n".join(wish.cases), **dict(setting.split("=", 1) for setting in wish.env)}


def program_jobs(wish: Wish, path: str) -> tuple[list[Job], list[Job]]:
    """A program by itself has all its jobs of the usual suites. With cases or arguments, it runs once."""
    planned = [job for job in plan.TESTS if job.command[0] == path]
    usual = [job for job in planned if job.suite in plan.USUAL]
    if wish.cases or wish.arguments is not None or not usual:
        line = (path, *(wish.arguments or ()))
        alike = [job for job in planned if job.command == line] or usual or planned or [plan.program("system", path, 0, "build/clang")]
        usual = [replace(alike[0], name=shlex.join((*line, *wish.cases)), command=line, pace=Pace.WAITS, lanes=1)]
    tests, set_up = [], []
    for job in usual:
        build = wish.build or job.alone_in
        needs = [need for need in job.needs if need != "build/release"]
        if job.suite == "long":  # its jobs all wait for everything. A program builds the crate by itself if it needs it
            needs = [need for need in needs if need != "crate"]
        if build != "release":
            needs = [need for need in needs if need != "benchmarks"]
        is_made = "build/release" not in job.needs and build == job.alone_in  # by another of its needs
        own = [building(build, ["suites"])] if build in BUILDS and not is_made else []  # any other build is used as it is
        left_out = ("RPCNET_TIMED", *(() if "crate" in needs else ("RPCNET_CRATE_BUILT",)))
        env = {name: value for name, value in job.env.items() if name not in left_out}
        env |= {"RPCNET_BUILD": build if "/" in build else f"build/{build}", **environment(wish)}
        asked = replace(wish, name=path, arguments=job.command[1:] or wish.arguments, build=build)
        tests.append(replace(job, name=job.name + (f" in {build}" if wish.build else ""), needs=(*(one.name for one in own), *needs), env=env,
                             pace=Pace.WAITS if job.pace is Pace.COMPUTES else job.pace, cases=wish.cases, repeat=asked.command()))
        set_up += own
    return tests, set_up


def meson_jobs(wish: Wish, known: Sequence[MesonTest]) -> tuple[list[Job], list[Job]]:
    """A program with a test for each scenario has these as its cases: sim_rpc loss means sim_rpc_loss."""
    tests = [test for test in known if test.is_called(wish.name)] or [test for test in known if test.name.startswith(f"{wish.name}_")]
    if not tests:
        names = [*(Path(path).stem for path in programs()), *(test.name for test in known)]
        near = difflib.get_close_matches(Path(wish.name).stem, sorted(set(names)), 5)
        raise Mistake(f"there is no test {wish.name}" + (f"; similar are {', '.join(near)}" if near else "") + ". tools/test --list names all")
    cases = wish.cases
    if len(tests) > 1 and cases and (scenarios := [test for test in tests if any(fnmatch.fnmatchcase(test.name, f"*_{case}") for case in cases)]):
        if wrong := [case for case in cases if not any(fnmatch.fnmatchcase(test.name, f"*_{case}") for test in tests)]:
            raise Mistake(f"no scenario matches {wrong[0]!r}; the tests are {', '.join(test.name for test in tests)}")
        tests, cases = scenarios, ()
    elif len(tests) > 1:
        tests = [test for test in tests if test.suite != "long"] or tests
    build = wish.build or "clang"
    options = ["--setup", "whole", "--timeout-multiplier", "20", *(test.name for test in tests)]
    options += [f"--test-args={shlex.join(wish.arguments)}", "--verbose"] if wish.arguments else []
    options += ["--wrapper", f"{Path.cwd()}/tests/runner/with_cases.py"] if cases else []
    asked = replace(wish, name=f"{tests[0].suite}:{tests[0].name}", cases=cases) if len(tests) == 1 else wish
    set_up = building(build, sorted({target for test in tests for target in test.targets}) or ["build.ninja"])
    name = shlex.join((asked.name, *asked.cases)) + f" in {build}"
    command = ("tools/in-env", *plan.counted(build, f"named-{zlib.crc32(name.encode()):08x}", shlex.join(options)))
    return [Job(name, tests[0].suite, command, Pace.WAITS, 0, (set_up.name,), Output.SUMS,
                env={**environment(replace(wish, cases=cases)), "RPCNET_TEST_OPTIONS": shlex.join(wish.arguments or ())},
                repeat=replace(asked, build=build).command())], [set_up]


def jobs_of(wishes: Sequence[Wish]) -> tuple[list[Job], list[Job]]:
    """The jobs of the tests, and those of their builds."""
    tests: dict[str, Job] = {}
    set_up: dict[str, Job] = {}
    for wish in wishes:
        wish = replace(wish, name=from_root(wish.name)) if "/" in wish.name and os.path.exists(wish.name) else wish
        build = wish.build or "clang"
        if path := program_called(wish.name):
            if build not in BUILDS and not Path(build if "/" in build else f"build/{build}").is_dir():
                raise Mistake(f"there is no build {build}: name {', '.join(BUILDS)}, or the directory of another one")
            more = program_jobs(wish, path)
        elif build in BUILDS:
            more = meson_jobs(wish, meson_tests(build))
        else:
            raise Mistake(f"{wish.name} is no program of a suite, so --build must be one of {', '.join(BUILDS)}")
        tests |= {job.name: job for job in more[0]}
        set_up |= {job.name: job for job in more[1]}
    return list(tests.values()), list(set_up.values())


def listing() -> list[str]:
    return [*programs(), *(f"{test.suite}:{test.name}" for test in meson_tests("clang"))]
