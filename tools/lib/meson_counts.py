#!/usr/bin/env python3
"""Counts test cases in a log of `meson test`.

usage: meson_counts.py LOG.json STATUS   (STATUS: what meson test ended with)

Prints a line for each test that failed, with the command that repeats it, and for each test that was
skipped, with its reason, then "PASSED FAILED SKIPPED". A cmocka program counts as its cases, any other
as one. If RPCNET_CASES chooses cases, it is a failure that one of them has not run.

example: meson_counts.py build/debug/meson-logs/unit.json 0
"""
import fnmatch
import json
import os
import re
import shlex
import sys

FAILED_CASE = re.compile(r"^\[  FAILED  \] (?!.*\d+ test\(s\))(?:.*: )?(\S+)", re.M)
FAILED_UNITTEST = re.compile(r"^(?:FAIL|ERROR): (test\w+) \(", re.M)
LISTED = re.compile(r"^\[ (RUN     |LEFT OUT) \] (.*)", re.M)
CASES = re.compile(r"^\[  (PASSED|FAILED|SKIPPED)\s*\] (?:.*: )?(\d+) test\(s\)", re.M)


def count(record):
    """Returns (passed, failed, skipped) of one test program."""
    result = record["result"]
    text = record.get("stdout", "") + "\n" + record.get("stderr", "")
    cases = {"PASSED": 0, "FAILED": 0, "SKIPPED": 0}
    for kind, number in CASES.findall(text):
        cases[kind] += int(number)
    good = result in ("OK", "EXPECTEDFAIL")
    if result == "SKIP":
        return 0, 0, max(1, cases["SKIPPED"])
    if sum(cases.values()) == 0:
        return (1, 0, 0) if good else (0, 1, 0)
    if not good:
        # It may have died before its cases were counted.
        cases["FAILED"] = max(1, cases["FAILED"])
    return cases["PASSED"], cases["FAILED"], cases["SKIPPED"]


def reason(record):
    """The last line that a skipped test printed."""
    lines = (record.get("stdout", "") + "\n" + record.get("stderr", "")).strip().splitlines()
    return lines[-1] if lines else "it gave no reason"


def failed_cases(record):
    """The names of the failed cases. If the program names none: how it ended."""
    text = record.get("stdout", "") + "\n" + record.get("stderr", "")
    return sorted(set(FAILED_CASE.findall(text))) or [f"ended with {record.get('returncode', '?')} ({record['result']})"]


def repeat(record, build):
    """The command that runs the failed cases again. Meson names a test "PROJECT:SUITE+SUITE / NAME"."""
    options = os.environ.get("RPCNET_TEST_OPTIONS")
    suites, _, name = record["name"].rpartition(" / ")
    text = record.get("stdout", "") + "\n" + record.get("stderr", "")
    cases = sorted({*FAILED_CASE.findall(text), *FAILED_UNITTEST.findall(text)} - {"ERROR"})
    return shlex.join(["tools/test", "--build", build, f"{suites.split(':')[-1].split('+')[0]}:{name}", *cases]) + (f" -- {options}" if options else "")


def main():
    if len(sys.argv) != 3 or sys.argv[1] in ("-h", "--help"):
        print(__doc__)
        return 0 if sys.argv[1:2] in (["-h"], ["--help"]) else 2
    sums = [0, 0, 0]
    try:
        with open(sys.argv[1], encoding="utf-8") as log:
            records = [json.loads(line) for line in log if line.strip()]
    except FileNotFoundError:
        records = []
    if os.environ.get("RPCNET_CASES") and records:
        listed = LISTED.findall("\n".join(record.get("stdout", "") for record in records))
        ran = [form for how, name in listed if how != "LEFT OUT" for form in name.split()]
        wrong = [pattern for pattern in os.environ["RPCNET_CASES"].splitlines() if not fnmatch.filter(ran, pattern)]
        records = [record for record in records if "[ RUN      ]" in record.get("stdout", "") or record["returncode"] not in (0, 5)]  # 5: unittest had none
        if wrong and all(record["returncode"] == 0 for record in records):
            names = ", ".join(name.split()[0] for _, name in listed)
            print(f"not ok meson test: no case matches {wrong[0]!r}; {f'the cases are {names}' if names else 'this test has no cases'}\n0 1 0")
            return 0
        sys.argv[2] = "0"  # each failure has a record
    for record in records:
        counts = count(record)
        sums = [a + b for a, b in zip(sums, counts)]
        if counts[1] > 0:
            print(f"not ok {record['name']}: {', '.join(failed_cases(record))}")
            print(f"# repeat: {repeat(record, sys.argv[1].partition('/meson-logs')[0])}")
        if record["result"] == "SKIP":
            print(f"skip {record['name']}: {reason(record)}")
    if sys.argv[2] != "0" and sums[1] == 0:
        # meson itself failed, so tests that it did not run have not passed.
        sums[1] = 1
        print(f"not ok meson test: ended with {sys.argv[2]}")
    print(*sums)
    return 0


if __name__ == "__main__":
    sys.exit(main())
