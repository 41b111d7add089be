#!/usr/bin/env python3
"""usage: test_names.py BUILD CMOCKA_PROGRAM

Checks which tests, cases and build targets the command line of tools/test chooses."""
import contextlib
import io
import os
import subprocess
import sys
import unittest
from pathlib import Path
from unittest import mock

ROOT = Path(__file__).resolve().parents[2]
BUILD = Path(sys.argv[1]).resolve()
sys.dont_write_bytecode = True
sys.path.insert(0, str(ROOT / "tests/runner"))
os.chdir(ROOT)
import main  # noqa: E402
import named  # noqa: E402
import plan  # noqa: E402
from jobs import Result  # noqa: E402
from request import Mistake, Request, Wish, parse, parse_commands  # noqa: E402
from schedule import with_needs  # noqa: E402

KNOWN = named.read_meson_tests(BUILD)


def chosen(request):
    """The jobs of the tests, and the scripts of all set-up that they need."""
    with mock.patch.object(named, "meson_tests", lambda _: KNOWN):
        tests, set_up = named.jobs_of((parse(request.split()) if isinstance(request, str) else request).wishes)
    return tests, [job.command[-1].partition("; ")[2] for job in with_needs(tests, [*plan.SET_UP, *set_up]) if not job.suite and job.name != "ngtcp2"]


class Names(unittest.TestCase):
    def test_a_unit_test_has_several_names_and_builds_only_its_program(self):
        for name in "util_bucket", "unit:util_bucket", "test_util_bucket", "tests/unit/util/test_bucket.c", str(ROOT / "tests/unit/util/test_bucket.c"):
            (job,), builds = chosen(f"{name} refuses*")
            self.assertEqual(builds, ["rn_build clang tests/unit/util/test_util_bucket"])
            self.assertEqual((job.repeat, job.env["RPCNET_CASES"]), ("tools/test --build clang unit:util_bucket 'refuses*'", "refuses*"))

    def test_the_case_of_a_simulation_is_a_scenario(self):
        for name in "sim_rpc", "tests/sim/test_rpc.c":
            self.assertEqual([job.repeat for job in chosen(f"{name} loss")[0]], ["tools/test --build clang sim:sim_rpc_loss"])

    def test_a_system_test_needs_no_release_build_unless_it_judges_one(self):
        for name in "service", "service.sh", "system/service", "tests/system/service.sh":
            (job,), builds = chosen(name)
            self.assertEqual((job.command, job.env["RPCNET_BUILD"], builds), (("tests/system/service.sh",), "build/clang", ["rn_build clang suites"]))
        self.assertEqual(chosen("hardened")[1], ["rn_build release suites"])
        self.assertEqual(chosen("--build debug service")[1], ["rn_build debug suites"])

    def test_the_system_program_wins_a_shared_name(self):
        self.assertEqual([chosen(name)[0][0].command[0] for name in ("udp", "interop/udp", "cards", "unit:cards")],
                         ["tests/system/udp.py", "tests/interop/udp.py", "tests/system/cards.py", "tools/in-env"])

    def test_a_program_has_all_its_jobs_but_a_case_runs_once(self):
        self.assertGreater(len(chosen("behaviours")[0]), 1)
        self.assertEqual([job.command[1:] for job in chosen("behaviours whole")[0]], [()])
        self.assertEqual([job.command[1:] for job in chosen("behaviours whole -- --callers grpcio")[0]], [("--callers", "grpcio")])

    def test_each_test_can_be_named(self):
        for test in KNOWN:
            self.assertEqual([other for other in KNOWN if other.is_called(f"{test.suite}:{test.name}")], [test])
        for job in plan.TESTS:
            request = parse_commands([job.repeat])
            self.assertTrue(request.suites == [job.suite] or [one.command for one in chosen(request)[0]] == [job.command], job.name)

    def test_a_mistake_says_what_is_allowed(self):
        for line, text in [("util_buckit", "similar are util_bucket"), ("--repeat 0 service", "from 1 up"), ("--repeat", "from 1 up"), ("service --long", "after --"),
                           ("unit util_bucket", "tools/test util_bucket"), ("--build fast service", "clang, debug, release"), ("--failed unit", "by itself"),
                           ("sim_rpc loss nosuch", "no scenario matches 'nosuch'")]:
            with self.assertRaisesRegex(Mistake, text):
                chosen(line)


class Failed(unittest.TestCase):
    def test_the_cases_of_one_program_run_together(self):
        request = parse_commands(["tools/test --build build/release a.py 'x y' -- --long", "tools/test --build release a.py z -- --long",
                                  "RPCNET_TIMED=1 tools/test b.sh one", "RPCNET_TIMED=1 tools/test b.sh", "tools/test sim"])
        self.assertEqual(request, Request(["sim"], [Wish("a.py", ("x y", "z"), ("--long",), "release"), Wish("b.sh", env=("RPCNET_TIMED=1",))]))

    def test_a_case_may_look_like_a_suite_or_an_option(self):
        self.assertEqual(parse(["--build", "clang", "a.sh", "long", "--wait is refused"]).wishes[0].cases, ("long", "--wait is refused"))
        self.assertEqual(parse(["tests/system/node.sh", "unit"]).suites, ["unit"])

    def test_a_test_that_is_gone_does_not_block_the_others(self):
        with mock.patch.object(named, "meson_tests", lambda _: KNOWN), contextlib.redirect_stdout(io.StringIO()) as out:
            self.assertEqual(main.existing(["tools/test tests/system/gone.py", "tools/test --wrong", "tools/test service"]), ["tools/test service"])
        self.assertIn("tests/system/gone.py", out.getvalue())

    def test_a_named_test_takes_only_its_own_line_off_the_list(self):
        before = ["tools/test --build build/release tests/system/service.sh 'x'", "tools/test --build build/release tests/system/node.sh y"]
        request = parse("--build release service x".split())
        passed = [Result(chosen(request)[0][0], passed=1)]
        self.assertEqual(main.still_failed(request, before, passed), before[1:])
        self.assertEqual(main.still_failed(parse(["system"]), before, passed), [])

    def test_the_failures_of_quick_outlast_the_other_suites(self):
        before = main.still_failed(parse(["quick"]), [], [Result(plan.QUICK[0]).fail("why")])
        self.assertEqual(parse_commands(main.still_failed(parse(["system"]), before, [])).suites, ["quick"])
        self.assertEqual(main.still_failed(parse(["quick"]), before, []), [])


class Cases(unittest.TestCase):
    def printed(self, cases, *command):
        done = subprocess.run(["tests/runner/with_cases.py", *command], env={**os.environ, "RPCNET_CASES": cases}, capture_output=True, text=True, check=False)
        return [line.partition("] ")[2] for line in done.stdout.splitlines() if line.startswith("[ RUN ")], done.stdout.count("[ LEFT OUT ]")

    def test_only_the_chosen_cases_of_cmocka_run(self):
        program = BUILD / sys.argv[2]
        every, left_out = self.printed("", program)
        self.assertTrue(len(every) > 2 and left_out == 0)
        self.assertEqual(self.printed(f"{every[2]}\n{every[0][:-1]}?", program), ([every[0], every[2]], len(every) - 2))
        self.assertEqual(self.printed("nothing", program), ([], len(every)))

    def test_only_the_chosen_cases_of_unittest_run(self):
        self.assertEqual(self.printed("silence_fails", sys.executable, "tests/tidy/test_runner.py")[0], ["test_silence_fails silence_fails Verdicts"])


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
