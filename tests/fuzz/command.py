#!/usr/bin/env python3
"""usage: tests/fuzz/command.py [CASE...]

Tests tools/fuzz. The first run builds the target ops in build/fuzz, which takes some minutes.

example: tests/fuzz/command.py test_refuses_bad_words"""
import re
import shlex
import subprocess
import sys
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/harness"))
from cases import report  # noqa: E402
from nodes import check  # noqa: E402

CORPUS = ROOT / "tests/fuzz/corpus/ops"


def fuzz(*words, code=0):
    done = subprocess.run(["tools/fuzz", *words], cwd=ROOT, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, check=False)
    assert done.returncode == code, done.stdout
    return done.stdout


class Command(unittest.TestCase):
    def test_libraries_and_ngtcp2_guide_a_search_that_leaves_the_tree_alone(self):
        before = set(CORPUS.iterdir())
        said = fuzz("ops", "--minutes", "30", "-print_coverage=1", "-runs=200")
        self.assertRegex(said, r"coverage: \d+ edges at the start, \d+ at the end")
        log = (ROOT / "build/fuzz/runs/ops/log").read_text()
        for source in "lib/quic/conn.c", "lib/util/heap.c", "ngtcp2_conn.c":
            self.assertTrue(re.search(rf"(?m)^COVERED_FUNC.*{source}", log), source)
        self.assertEqual(set(CORPUS.iterdir()), before)

    def test_ends_when_its_processor_time_is_spent(self):
        used = re.search(r"([\d.]+) processor minutes, \d+ executions", fuzz("ops", "--minutes", "0.05"))
        self.assertGreaterEqual(float(used[1]), 0.05)

    def test_keeps_a_failing_input_and_prints_its_replay(self):
        too_little = "-rss_limit_mb=1"  # makes a sound target fail
        _, *replay = shlex.split(fuzz("ops", too_little, code=1).splitlines()[-1])
        self.addCleanup((ROOT / replay[-1]).unlink)
        self.assertIn("out-of-memory", fuzz(*replay, too_little, "-runs=1000000000", code=71))
        self.assertIn("Executed", fuzz(*replay))

    def test_merge_adds_a_few_inputs_that_reach_more(self):
        before = set(CORPUS.iterdir())
        self.addCleanup(lambda: [path.unlink() for path in set(CORPUS.iterdir()) - before])
        fuzz("ops", "--minutes", "30", "-runs=500", "-seed=1")
        after, earlier = re.search(r"reaches (\d+) edges; before (\d+)", fuzz("ops", "--merge")).groups()
        self.assertGreater(int(after), int(earlier))
        self.assertIn(len(set(CORPUS.iterdir()) - before), range(1, 9))

    def test_refuses_bad_words(self):
        for words, complaint in {
            "nett": "there is no target nett. The targets are: app apps",
            "net --minutes 0": "--minutes needs a number above 0",
            "net --minutes": "--minutes needs a number above 0",
            "net ring": "name one target",
            "net --replay": "--replay needs a file",
            "net --replay nothing": "there is no file nothing",
            "net --quick": "there is no option --quick",
        }.items():
            self.assertIn(complaint, fuzz(*words.split(), code=2))


def passes(name):
    result = Command(name).run()
    check(result.wasSuccessful(), "".join(trace for _, trace in result.failures + result.errors))


if __name__ == "__main__":
    if {"-h", "--help"} & set(sys.argv):
        sys.exit(print(__doc__))
    sys.exit(not all([report(name, passes, name) for name in sys.argv[1:] or unittest.defaultTestLoader.getTestCaseNames(Command)]))
