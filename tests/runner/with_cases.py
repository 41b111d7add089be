#!/usr/bin/env python3
"""usage: with_cases.py COMMAND...

Runs a test of meson with only the cases that RPCNET_CASES chooses. cmocka's programs read that variable by themselves
(tests/rn_test.h). For a program of unittest, this script does it, and lists the other cases in the same way.

example: RPCNET_CASES='test_silence_fails' tests/runner/with_cases.py python3 tests/tidy/test_runner.py
"""

import fnmatch
import os
import runpy
import sys
import unittest
from collections.abc import Sequence


class Choosing(unittest.TestLoader):
    def getTestCaseNames(self, testCaseClass: type[unittest.TestCase]) -> Sequence[str]:
        patterns, chosen = os.environ["RPCNET_CASES"].splitlines(), []
        for name in super().getTestCaseNames(testCaseClass):
            forms = name, name.removeprefix("test_"), testCaseClass.__name__
            is_chosen = any(fnmatch.fnmatchcase(form, pattern) for form in forms for pattern in patterns)
            print(f"[ {'RUN     ' if is_chosen else 'LEFT OUT'} ] {' '.join(forms)}", flush=True)
            chosen += [name] * is_chosen
        return chosen


def main(command: list[str]) -> None:
    if not command or command[0] in ("-h", "--help"):
        print(__doc__, end="")
    elif os.path.basename(command[0]).startswith("python"):
        unittest.defaultTestLoader.__class__ = Choosing
        sys.argv, sys.path[0] = command[1:], os.path.dirname(os.path.realpath(command[1]))
        runpy.run_path(command[1], run_name="__main__")
    else:
        os.execvp(command[0], command)


if __name__ == "__main__":
    main(sys.argv[1:])
