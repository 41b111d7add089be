"""The commit at which each job of the suite long last passed. Git has the record, so that one machine can go on where another stopped."""

from __future__ import annotations

import math
import subprocess
from collections.abc import Sequence
from pathlib import Path

from jobs import Job, Result

RECORD = Path("tests/runner/passes.txt")
FRESH = RECORD.with_suffix(".new")
HEADER = "# The commit at which each job of the suite long last passed. tools/test long writes this file.\n"
CODE = ("--", ".", f":!{RECORD}", f":!{FRESH}")  # committing the record must not make it stale


def git(*words: str) -> str | None:
    """None if it fails, as outside a clone or for an unknown commit."""
    try:
        return subprocess.run(["git", *words], capture_output=True, text=True, check=True).stdout.strip()
    except (OSError, subprocess.CalledProcessError):
        return None


def clean_commit() -> str | None:
    """The commit that the tree equals. None if the tree has changes."""
    return git("rev-parse", "--short=12", "HEAD") if git("status", "--porcelain", "--untracked-files=normal", *CODE) == "" else None


def read() -> dict[str, str]:
    lines = RECORD.read_text(encoding="utf-8").splitlines() if RECORD.exists() else []
    return {name: commit for commit, _, name in (line.partition(" ") for line in lines) if commit.isalnum()}


def note(result: Result, commit: str | None, planned: Sequence[Job]) -> None:
    """Records a pass at `commit`, the clean_commit() from before the builds. A job that only skips has not passed, and
    a failure takes back a pass with the same code. Jobs that are no longer planned leave the record."""
    name = result.job.name
    if all(job.name != name for job in planned) or commit is None or clean_commit() is None or age(commit):
        return
    passes = read()
    if result.failed and name in passes and not age(passes[name]):
        del passes[name]
    elif result.job in planned and result.passed and not result.failed:
        passes[name] = commit
    else:
        return
    # A run may be stopped at any moment, so the file is replaced in one step.
    FRESH.write_text(HEADER + "".join(f"{passes[job.name]} {job.name}\n" for job in planned if job.name in passes), encoding="utf-8")
    FRESH.replace(RECORD)


def age(commit: str) -> float:
    """How many commits ago that was. It is 0 only if the commit has the code of HEAD, and infinite if the commit is unknown."""
    if git("diff", "--quiet", commit, "HEAD", *CODE) is not None:
        return 0
    count = git("rev-list", "--count", f"{commit}..HEAD")
    return max(int(count), 1) if count else math.inf


def ages(jobs: Sequence[Job]) -> dict[str, float]:
    passes = read()
    of_commit = {commit: age(commit) for commit in set(passes.values())}
    return {job.name: of_commit[passes[job.name]] if job.name in passes else math.inf for job in jobs}


def stalest_first(jobs: Sequence[Job]) -> list[Job]:
    """The jobs that have not passed with the code of HEAD."""
    known = ages(jobs)
    return sorted((job for job in jobs if known[job.name]), key=lambda job: -known[job.name])


def left_to_run(jobs: Sequence[Job]) -> list[Job]:
    """A run goes on where the last one stopped. No pass holds for a tree with changes."""
    stale = stalest_first(jobs)
    return stale if clean_commit() is not None else stale + [job for job in jobs if job not in stale]


def report(jobs: Sequence[Job]) -> bool:
    """Prints the jobs that have not passed with the code of HEAD. True if there are none, and the tree has no changes."""
    passes, stale = read(), stalest_first(jobs)
    for job in stale:
        print(f"{passes.get(job.name, 'never'):<12} {job.name}")
    is_clean = clean_commit() is not None
    print(f"{len(jobs) - len(stale)} of {len(jobs)} jobs of the suite long have passed with the code of HEAD"
          + ("" if is_clean else ", but this tree is not a clean clone"))
    return is_clean and not stale
