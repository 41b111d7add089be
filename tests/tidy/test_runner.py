#!/usr/bin/env python3
"""Checks that tools/test sees each kind of failure, and which jobs it runs side by side."""
import contextlib
import io
import os
import signal
import subprocess
import sys
import tempfile
import unittest
from dataclasses import replace
from pathlib import Path
from unittest import mock

ROOT = Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
sys.path.insert(0, str(ROOT / "tests/runner"))
import main  # noqa: E402
import passes  # noqa: E402
import plan  # noqa: E402
import summary  # noqa: E402
from jobs import Job, Output, Pace, Result, Run  # noqa: E402
from schedule import in_order, may_start, run_all, with_needs  # noqa: E402


def job(name, script="echo ok a", pace=Pace.WAITS, suite="system", seconds=0, **more):
    return Job(name, suite, ("bash", "-c", script), pace, seconds, **more)


def set_up(name, script="true", **more):
    return job(name, script, Pace.FIRST, "", output=Output.STATUS, **more)


class InDirectory(unittest.TestCase):
    def setUp(self):
        self.work = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(contextlib.chdir(self.work))

    def results(self, *jobs):
        return {r.job.name: r for r in run_all(jobs, 4, lambda one: Run(one, self.work))}


class Verdicts(InDirectory):
    def judged(self, one):
        result = self.results(one)[one.name]
        return result.passed, result.failed, result.skipped, result.failures

    def test_lines_are_counted(self):
        self.assertEqual(self.judged(job("a", "printf 'ok a\\n# ok\\nskip b: no\\nok c'")), (2, 0, 1, []))

    def test_a_failed_case_fails_whatever_the_status(self):
        self.assertEqual(self.judged(job("a", "echo ok a; echo not ok b: why")), (1, 1, 0, ["not ok b: why"]))

    def test_a_crash_after_good_cases_fails(self):
        self.assertEqual(self.judged(job("a", "echo ok a; kill -KILL $$")), (1, 1, 0, ["not ok a: ended with -9"]))

    def test_silence_fails(self):
        for output in Output.LINES, Output.SUMS:
            self.assertEqual(self.judged(job("a", "true", output=output))[3], ["not ok a: reported nothing"])

    def test_a_missing_program_fails(self):
        missing = replace(job("a"), command=("tests/gone.sh",))
        self.assertEqual(self.judged(missing)[3], ["not ok a: cannot run tests/gone.sh: No such file or directory"])

    def test_a_program_that_is_not_executable_fails(self):
        Path("plain.sh").write_text("#!/bin/sh\necho ok a\n")
        self.assertEqual(self.judged(replace(job("a"), command=("./plain.sh",)))[3], ["not ok a: cannot run ./plain.sh: Permission denied"])

    def test_a_program_that_hangs_fails_even_if_it_ends_well(self):
        failures = self.judged(job("a", "trap 'exit 0' TERM; echo ok a; sleep 600", limit_s=0.5))[3]
        self.assertIn("not ok a: did not end within 0.5 s", failures)

    def test_the_sums_of_meson_count(self):
        self.assertEqual(self.judged(job("a", "echo not ok t: x, y; echo 5 2 1", output=Output.SUMS)), (5, 2, 1, ["not ok t: x, y"]))
        self.assertEqual(self.judged(job("a", "echo not ok inner; echo not ok t: x; echo 5 1 0", output=Output.SUMS))[:3], (5, 1, 0))

    def test_a_case_that_was_asked_for_must_have_a_result(self):
        script = "echo ok one: more; echo 'skip two[udp]: why'; echo '# left out: three'"
        self.assertEqual(self.judged(job("a", script, cases=("one", "two", "o?e")))[:3], (1, 0, 1))
        for wrong in "on", "three":
            self.assertEqual(self.judged(job("a", script, cases=(wrong,)))[3], [f"not ok a: no case matches {wrong!r}; the cases are one; two[udp]; three"])

    def test_a_failure_has_the_command_of_its_case_or_else_of_its_job(self):
        told = "echo not ok x: why; echo '# repeat: tools/test a x'"
        for script, limit_s, wanted in [("echo ok x", None, []), (told, None, ["tools/test a x"]), ("echo ok x; exit 3", None, ["tools/test a"]),
                                        ("echo ERROR: no case matches x; exit 4", None, []),
                                        (f"{told}; sleep 600", 2, ["tools/test a x", "tools/test a"])]:
            self.assertEqual(self.results(job("a", script, repeat="tools/test a", limit_s=limit_s))["a"].repeats(), wanted)

    def test_processor_time_is_not_the_time_that_passes(self):
        burn = f"{sys.executable} -c 'import time\nwhile time.process_time() < 0.5: pass'; echo ok a"
        got = self.results(job("burns", burn), job("sleeps", "sleep 1; echo ok a"))
        self.assertGreaterEqual(got["burns"].processor_seconds, 0.5)
        self.assertLess(got["sleeps"].processor_seconds, 0.5)

    def test_each_round_counts_and_the_build_runs_once(self):
        summary.LOGS.mkdir(parents=True)
        second_fails = job("a", "echo >>rounds; [ $(wc -l <rounds) = 2 ] && echo not ok x: why || echo ok x", needs=("build",), repeat="tools/test a")
        with contextlib.redirect_stdout(io.StringIO()) as out:
            results = main.run_rounds([second_fails], [set_up("build", "echo >>builds")], 1, 3)
            self.assertFalse(summary.summarise(results, 0))
        self.assertIn("1 of 3 rounds failed", out.getvalue())
        self.assertEqual(Path("builds").read_text(), "\n")
        self.assertEqual([log.read_text() for log in (summary.LOGS / "failed").iterdir()], ["not ok x: why\n"])

    def test_bytes_that_are_no_text_do_no_harm(self):
        self.assertEqual(self.judged(job("a", "printf 'ok \\377\\n'")), (1, 0, 0, []))

    def test_failed_set_up_fails_all_that_needs_it(self):
        got = self.results(set_up("build", "exit 3"), set_up("image", needs=("build",)), job("a", "touch ran", needs=("image",)), job("b"))
        self.assertEqual({name: r.failures for name, r in got.items()}, {
            "build": ["not ok build: ended with 3"], "image": ["not ok image: not run: it needs build"],
            "a": ["not ok a: not run: it needs image"], "b": []})
        self.assertFalse(Path("ran").exists())

    def test_the_run_fails_with_one_failure_and_without_tests(self):
        good = Result(job("a"), passed=1)
        with contextlib.redirect_stdout(io.StringIO()) as out:
            self.assertEqual([summary.summarise(rs, 0) for rs in ([good], [], [good, Result(job("b")).fail("why")])], [True, False, False])
        self.assertTrue(out.getvalue().endswith("not ok b: why\n1 passed, 1 failed, 0 skipped\n"))


class Order(InDirectory):
    def test_waiting_jobs_run_side_by_side(self):
        meet = "touch {}; until [ -e {} ]; do sleep 0.01; done; echo ok met"
        got = self.results(job("a", meet.format("a", "b"), limit_s=120), job("b", meet.format("b", "a"), limit_s=120))
        self.assertEqual([(r.passed, r.failed) for r in got.values()], [(1, 0), (1, 0)])

    def test_a_later_job_leaves_a_free_lane_to_a_wide_one(self):
        runs, wide, later = job("runs", holds="x"), job("wide", lanes=2), job("later")
        self.assertFalse(may_start(later, [runs], [wide, later], 2))
        self.assertTrue(may_start(later, [runs, wide], [wide, later], 4))
        self.assertTrue(may_start(later, [runs], [job("held up", lanes=2, holds="x"), later], 2))

    def test_lanes_are_limited_but_one_job_always_fits(self):
        wide, narrow = job("wide", lanes=3), job("narrow")
        self.assertEqual([may_start(narrow, [wide], [], lanes) for lanes in (3, 4)], [False, True])
        self.assertTrue(may_start(wide, [], [], 1))

    def test_only_computing_runs_beside_a_quiet_job(self):
        quiet = job("quiet", pace=Pace.QUIET)
        self.assertEqual([p for p in Pace if may_start(quiet, [job("a", pace=p)], [], 9)], [Pace.COMPUTES])
        self.assertFalse(may_start(job("a"), [quiet], [], 9))
        self.assertFalse(may_start(job("a"), [], [quiet], 9))
        self.assertTrue(may_start(job("a", pace=Pace.COMPUTES), [quiet], [], 9))

    def test_computing_gives_way_only_while_other_jobs_run(self):
        def set_idle(_, is_idle):
            Path("idle" if is_idle else "usual").touch()

        after = "until [ -e {} ]; do sleep 0.01; done; [ ! -e {} ] && echo ok a"
        with mock.patch("containers.Containers.set_idle", set_idle):
            got = self.results(job("waits", after.format("idle", "usual"), limit_s=120), job("computes", after.format("usual", "never"), Pace.COMPUTES, limit_s=120))
        self.assertEqual([(r.passed, r.failed) for r in got.values()], [(1, 0), (1, 0)])

    def test_computing_starts_after_the_downloads(self):
        beside = set_up("download"), set_up("build", needs=("download",))
        self.assertEqual([may_start(job("a", pace=Pace.COMPUTES), [other], [], 9) for other in beside], [False, True])

    def test_jobs_that_hold_the_same_run_in_turn(self):
        self.assertEqual([may_start(job("a", holds="x"), [job("b", holds=h)], [], 9) for h in ("x", "y")], [False, True])

    def test_the_longest_start_first(self):
        jobs = [job("a", seconds=5), job("b", seconds=4, holds="x"), job("c", seconds=3, holds="x"), job("d", seconds=1), set_up("e")]
        self.assertEqual("".join(j.name for j in in_order(jobs, {"d": 6})), "ebcda")

    def test_only_needed_set_up_runs(self):
        jobs = with_needs([job("a", needs=("image",))], [set_up("build"), set_up("crate"), set_up("image", needs=("build",))])
        self.assertEqual([j.name for j in jobs], ["build", "image", "a"])

    def test_seconds_are_kept_for_each_job_and_case(self):
        summary.LOGS.mkdir(parents=True)
        summary.SECONDS.write_text("9.0\tother\t\n8.0\ta\t\ndamaged\n")
        with contextlib.redirect_stdout(io.StringIO()):
            main.run_jobs([job("a", "echo ok one")], [], 1)
        self.assertEqual([row[1:] for row in summary.read_seconds()], [["other", ""], ["a", ""], ["a", "ok one"]])


class Plan(InDirectory):
    def test_each_program_exists_and_each_need_is_set_up(self):
        names = [j.name for j in plan.SET_UP + plan.TESTS]
        self.assertEqual(len(names), len(set(names)))
        for one in plan.TESTS:
            self.assertTrue(os.access(ROOT / one.command[0], os.X_OK), one.name)
            self.assertLessEqual(set(one.needs), {j.name for j in plan.SET_UP})

    def test_a_program_without_a_line_is_found(self):
        Path("tests/system").mkdir(parents=True)
        for name in "node.sh", "new.py", "helper.c":
            Path("tests/system", name).touch()
        self.assertEqual(plan.unplanned(self.work), ["tests/system/new.py"])
        self.assertEqual(plan.unplanned(ROOT), [])


class Passes(InDirectory):
    def setUp(self):
        super().setUp()
        self.out = self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        self.enterContext(mock.patch.dict(os.environ, GIT_CONFIG_GLOBAL=os.devnull))
        self.enterContext(mock.patch("main.make_environment"))
        for folder in summary.LOGS, passes.RECORD.parent, Path("tests/system"):
            folder.mkdir(parents=True)
        Path(".gitignore").write_text("/build/\n")
        passes.git("init")
        self.first = self.commit("first")

    def commit(self, code):
        Path("code").write_text(code)
        passes.git("add", ".")
        passes.git("-c", "user.name=a", "-c", "user.email=a@example.org", "commit", "-m", code)
        return passes.git("rev-parse", "--short=12", "HEAD")

    def plan(self, **scripts):
        jobs = [job(name, f"printf {name} >>build/order; {script}", Pace.QUIET, "long") for name, script in scripts.items()]
        self.enterContext(mock.patch.multiple(plan, LONG=jobs, TESTS=jobs))

    def status(self, *words):
        with mock.patch("signal.signal"):
            return main.main(list(words))

    def test_only_a_pass_is_recorded(self):
        passes.RECORD.write_text("0123abc b\n0123abc gone\n")
        self.plan(a="echo ok x; echo skip y: why", b="echo ok x; echo not ok y: why", c="echo skip x: why")
        self.status("long")
        self.assertEqual(passes.read(), {"a": self.first, "b": "0123abc"})

    def test_a_tree_that_has_changed_records_nothing(self):
        self.plan(a="echo ok x", b="echo more >>code; echo ok x")
        self.status("long")
        self.assertEqual(passes.read(), {"a": self.first})
        self.plan(b="git checkout -q code; echo ok x")  # its programs were built with the change
        self.status("long")
        self.assertEqual(passes.read(), {"a": self.first})
        self.assertIn("not a clean clone", self.out.getvalue())

    def test_the_record_may_be_committed_during_a_run(self):
        self.plan(a="echo ok x", b="git add . && git -c user.name=a -c user.email=a@example.org commit -qm record && echo ok x", c="echo ok x")
        self.assertEqual([self.status(word) for word in ("long", "--stale")], [0, 0])

    def test_a_failure_takes_back_a_pass_with_the_same_code(self):
        self.plan(a="[ $(wc -c <build/order) -lt 3 ] && echo ok x", b="echo ok x")
        self.assertEqual(self.status("long", "--repeat", "2"), 1)
        self.assertEqual(passes.read(), {"b": self.first})

    def test_the_stalest_run_first(self):
        second, third = self.commit("second"), self.commit("third")
        passes.RECORD.write_text(f"{third} a\n{second} b\n{self.first} c\n0123abc d\n")
        self.plan(**dict.fromkeys("abcde", "echo ok x"))
        self.status("long")
        self.assertEqual(Path("build/order").read_text(), "decb")

    def test_a_stopped_run_goes_on_where_it_stopped(self):
        self.plan(a="echo ok x", b=f"[ -e build/again ] || {{ kill -INT {os.getpid()}; sleep 60; }}; echo ok x", c="echo ok x")
        self.addCleanup(signal.signal, signal.SIGINT, signal.signal(signal.SIGINT, signal.default_int_handler))
        self.assertEqual(self.status("long"), 130)
        Path("build/again").touch()
        self.assertEqual([self.status(word) for word in ("long", "long", "--stale")], [0, 0, 0])
        self.assertEqual(Path("build/order").read_text(), "abbc")

    def test_a_tree_with_changes_runs_all_jobs(self):
        self.plan(a="echo ok x", b="echo ok x")
        self.status("long")
        Path("code").write_text("changed")
        self.status("long")
        self.assertEqual(Path("build/order").read_text(), "abab")

    def test_a_stale_job_keeps_its_turn_while_it_is_built(self):
        jobs = [job("a", pace=Pace.QUIET, suite="long", needs=("crate",)), job("b", pace=Pace.QUIET, suite="long")]
        self.assertEqual(list(self.results(job("crate", pace=Pace.COMPUTES, suite=""), *jobs)), ["crate", "a", "b"])

    def test_a_release_needs_every_job_with_its_code(self):
        self.plan(a="echo ok x", b="[ -e build/mended ] && echo ok x")
        self.assertEqual([self.status(word) for word in ("--stale", "long", "--stale")], [1, 1, 1])
        self.assertTrue(self.out.getvalue().endswith("never        b\n1 of 2 jobs of the suite long have passed with the code of HEAD\n"))
        Path("build/mended").touch()
        self.assertEqual([self.status(word) for word in ("long", "--stale")], [0, 0])
        self.commit("first")  # only the record
        self.assertEqual(self.status("--stale"), 0)
        Path("code").write_text("second")
        self.assertEqual(self.status("--stale"), 1)
        self.commit("second")
        self.assertEqual(self.status("--stale"), 1)


class Peers(unittest.TestCase):
    """tests/interop/tell.sh"""

    def told(self, script, name="rust"):
        caller = f'set -euo pipefail; results=/dev/null; source tests/interop/tell.sh; told {name} bash -c "$0"'
        return subprocess.run(["bash", "-c", caller, script], cwd=ROOT, capture_output=True, text=True, check=True).stdout.splitlines()

    def test_results_get_the_name_of_their_list(self):
        self.assertEqual(self.told("echo ok a; echo not ok b: why; exit 1"), ["ok rust/a", "not ok rust/b: why"])

    def test_a_peer_that_crashes_fails(self):
        for status in 1, 101, 139:
            self.assertEqual(self.told(f"echo ok a; exit {status}"), ["ok rust/a", f"not ok rust/program: it ended with {status}: ok a"])

    def test_a_known_limit_does_not_hide_a_crash(self):
        known = next(line.split()[0] for line in (ROOT / "tests/interop/known-limits").read_text().splitlines() if line.startswith("client/"))
        fails = f"echo not ok {known.removeprefix('client/')}: why"
        for end, lines in ("exit 1", ["skip"]), ("exit 134", ["skip", "not"]), ("echo Traceback; exit 1", ["skip", "not"]):
            self.assertEqual([line.split()[0] for line in self.told(f"{fails}; {end}", "client")], lines)

    def test_a_silent_peer_fails(self):
        self.assertEqual(self.told("true"), ["not ok rust/program: it reported nothing"])


if __name__ == "__main__":
    unittest.main()
