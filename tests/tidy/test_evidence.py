#!/usr/bin/env python3
"""Checks that a failed case keeps its files and prints its command, in Python and in the shell."""
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PYTHON = '''
import sys, time
sys.path.insert(0, "tests/harness")
from cases import Skipped, case, fixture, long_case, main
from evidence import work_directory
from nodes import LONG, check

@fixture
def broken(work):
    (work / "node.log").write_text("no start")
    check(False, "no node")

@case
def passes(work):
    (work / "node.log").write_text("fine")

@case
def fails():
    with work_directory() as work:
        (work / "node.log").write_text("the cause")
        check(False, "as planned")

@case
def cannot_start(broken):
    pass

@case
async def skips():
    raise Skipped("no card")

@long_case
def hangs(work):
    (work / "node.log").write_text(f"long: {LONG}")
    print("# waiting", flush=True)
    time.sleep(100)

if __name__ == "__main__":
    sys.exit(main(""))
'''
SHELL = '''
source tests/system/lib/checks.sh
echo "the cause" >"$log"
same 'first one' a a
same 'second one' a "$1"
same third a a
same third a "${2:-a}"
'''


class InTree(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for path in "conftest.py", "pytest.ini", "system/lib/checks.sh", *(f"harness/{name}.py" for name in ("cases", "entry", "evidence", "nodes")):
            (self.root / "tests" / path).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / "tests" / path, self.root / "tests" / path)
        (self.root / "tests/system/sample.py").write_text(PYTHON)
        (self.root / "tests/system/sample.sh").write_text(SHELL)
        (self.root / "tmp").mkdir()

    def start(self, *command, cases=""):
        env = {"PATH": os.environ["PATH"], "TMPDIR": f"{self.root}/tmp", "RPCNET_IN_ENV": "1", "RPCNET_BUILD": "build/x", "RPCNET_CASES": cases}
        return self.enterContext(subprocess.Popen(command, cwd=self.root, env=env, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True))

    def ended(self, process):
        """Its status, the lines of its results, what each kept directory has in its log, and the commands."""
        text = process.stdout.read()
        kept = [next((self.root / path).glob("*log")).read_text().strip() for path in re.findall("^# kept: (.*)", text, re.M)]
        status = process.wait()
        self.assertEqual([path for path in (self.root / "tmp").iterdir() if not path.name.startswith("pytest-")], [])
        return status, re.findall("^(?:ok|not ok|skip|ERROR:) .*", text, re.M), kept, re.findall("^# repeat: (.*)", text, re.M)


class Python(InTree):
    def start(self, *words, cases=""):
        return super().start(sys.executable, "-B", "tests/system/sample.py", *words, cases=cases)

    def test_each_failure_keeps_its_own_files(self):
        again = "tools/test --build build/x tests/system/sample.py"
        self.assertEqual(self.ended(self.start()), (1, ["ok passes", "not ok fails: as planned", "not ok cannot_start: no node", "skip skips: no card"],
                                                    ["the cause", "no start"], [f"{again} fails", f"{again} cannot_start"]))

    def test_cases_side_by_side_keep_them_too(self):
        status, lines, kept, commands = self.ended(self.start("--jobs", "2", "passes", "fails"))
        self.assertEqual((status, sorted(lines), kept), (1, ["not ok fails: as planned", "ok passes"], ["the cause"]))
        self.assertEqual(commands, ["tools/test --build build/x tests/system/sample.py fails -- --jobs 2"])

    def test_a_case_that_passes_keeps_nothing(self):
        self.assertEqual(self.ended(self.start(cases="pass*")), (0, ["ok passes"], [], []))
        self.assertFalse((self.root / "build").exists())

    def test_a_wrong_name_lists_the_cases(self):
        self.assertEqual(self.ended(self.start("passes", "nope"))[:2],
                         (4, ["ERROR: no case matches 'nope'; the cases are passes, fails, cannot_start, skips, hangs (--long)"]))

    def test_a_case_that_pytest_would_not_find_is_an_error(self):
        (self.root / "tests/system/sample.py").write_text(PYTHON.replace("if __name__", "case(lambda: None)\nif __name__"))
        status, lines, _, _ = self.ended(self.start("passes"))
        self.assertEqual((status, lines[0].split(": ")[-1]), (4, "<lambda>"))

    def test_a_case_that_hangs_keeps_its_files_when_it_is_ended(self):
        process = self.start("hangs")
        self.assertEqual(process.stdout.readline(), "# waiting\n")
        process.send_signal(signal.SIGTERM)
        status, lines, kept, _ = self.ended(process)
        self.assertEqual((status != 0, lines, kept), (True, ["not ok hangs: it still ran when the program got SIGTERM"], ["long: True"]))


class Shell(InTree):
    def test_a_failure_keeps_the_files(self):
        self.assertEqual(self.ended(self.start("bash", "tests/system/sample.sh", "b"))[1:], (
            ["ok first one", "not ok second one: found 'a', wanted 'b'", "ok third", "ok third"], ["the cause"],
            ["tools/test --build build/x tests/system/sample.sh 'second one' -- 'b'"]))

    def test_a_name_that_is_used_twice_repeats_the_whole_program(self):
        self.assertEqual(self.ended(self.start("bash", "tests/system/sample.sh", "a", "b"))[3], ["tools/test --build build/x tests/system/sample.sh -- 'a' 'b'"])

    def test_the_program_ends_after_the_check_that_was_asked_for(self):
        self.assertEqual(self.ended(self.start("bash", "tests/system/sample.sh", "b", cases="first one"))[:2], (0, ["ok first one"]))

    def test_a_failure_before_that_check_counts(self):
        self.assertEqual(self.ended(self.start("bash", "tests/system/sample.sh", "b", cases="third"))[:2],
                         (1, ["not ok second one: found 'a', wanted 'b'", "ok third"]))


if __name__ == "__main__":
    unittest.main()
