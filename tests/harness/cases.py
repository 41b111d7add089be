"""Declares the cases of a test program. pytest runs them, with the fixtures of tests/conftest.py, and main() starts it.

A program that cannot use pytest, because it runs outside the build environment, prints its lines with report()."""

import argparse
import asyncio
import faulthandler
import fnmatch
import inspect
import os
import shlex
import sys
import traceback

import evidence
from entry import PROGRAM, enter
from nodes import LONG, PATIENCE_S, Failed

CASES = []
evidence.expect_verdicts()


class Skipped(Exception):
    """The machine lacks what the case needs."""


def has_progressed():
    """Starts the time anew after which a case counts as hung. A case that may take very long calls this after each step."""
    faulthandler.dump_traceback_later((50 if LONG else 12) * PATIENCE_S, exit=True, file=sys.__stderr__)


def case(function):
    """The arguments of a case name fixtures. It may be async. Text that it returns is added to its line "ok"."""
    function.__test__ = True
    CASES.append(function)
    return function


def long_case(function):
    """A case that only runs with --long."""
    function.long = True
    return case(function)


def fixture(function=None, **options):
    """As pytest.fixture. A program also starts on machines without pytest, and enters the build environment from there."""
    if "pytest" in sys.modules:
        return sys.modules["pytest"].fixture(function, **options)
    return function or (lambda later: later)


def each(name, values, ids=None):
    """Runs a case once for each value of this argument, as pytest.mark.parametrize."""
    return sys.modules["pytest"].mark.parametrize(name, values, ids=ids) if "pytest" in sys.modules else lambda function: function


def note(text):
    print(f"# {text}")


def wanted():
    """The patterns of the cases that tools/test has asked for."""
    return os.environ.get("RPCNET_CASES", "").splitlines()


def matches(name, patterns):
    """The name of a case also chooses all its variants, such as NAME[udp]."""
    return not patterns or any(pattern in (name, name.partition("[")[0]) or fnmatch.fnmatchcase(name, pattern) for pattern in patterns)


def verdict(name, why, more="", details=()):
    """Prints the line of a test, which has passed if `why` is empty. Returns whether it has. more: the rest of the line "ok"."""
    lines = [f"not ok {name}: {why}", *(f"# {line}" for line in (*details, *evidence.keep(name)))] if why else [f"ok {name}{more}"]
    print("".join(f"{line}\n" for line in lines), end="", flush=True)  # one write, for threads
    return not why


def report(name, function, *arguments, more="", logs=list, always=False):
    """Runs a case, which may be async, and prints its line. Returns whether it passed. more: as for verdict(), or a
    function that makes it from the case's result. logs: returns lines to print after a failure. always: later
    cases build on this one, so it runs even if it was not asked for."""
    if not always and not matches(name, wanted()):
        print(f"# left out: {name}\n", end="", flush=True)
        return True
    try:
        result = function(*arguments)
        result = asyncio.run(result) if inspect.iscoroutine(result) else result
    except Skipped as why:
        print(f"skip {name}: {why}\n", end="", flush=True)
        return True
    except Exception as why:  # a case that raises has failed; the others go on
        trace = [] if isinstance(why, Failed) else traceback.format_exc().splitlines()
        return verdict(name, str(why) or repr(why), details=[*trace, *logs()])
    return verdict(name, None, more(result) if callable(more) else more)


def command_line(description):
    """The options that all programs have. A program may add its own, and parse them when it is imported."""
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--long", action="store_true", help="also the long cases, with larger counts, and claims about speed")
    parser.add_argument("--logs", action="store_true", help="print the end of the nodes' logs after a failure")
    parser.add_argument("--jobs", type=int, default=1, metavar="N", help="cases that run side by side")
    parser.add_argument("case", nargs="*", help="names or patterns; default: all")
    return parser


def main(parser, **environment):
    """Becomes pytest, which imports the program again. parser: from command_line(), or the description for it.
    environment: the arguments of enter()."""
    options = (command_line(parser) if isinstance(parser, str) else parser).parse_intermixed_args()
    patterns = options.case or wanted()
    if not options.long and any(hasattr(one, "long") and one.__name__ in (name.partition("[")[0] for name in patterns) for one in CASES):
        os.execv(sys.executable, [sys.executable, "-B", PROGRAM, "--long", *sys.argv[1:]])
    enter(**environment)
    rest = sys.argv[:0:-1]
    for word in options.case:
        rest.remove(word)
    os.environ.pop("RPCNET_CASES", None)
    processes = ["-n", str(options.jobs), "--maxschedchunk=1"] if options.jobs > 1 else ["-s"]
    os.execv(sys.executable, [sys.executable, "-B", "-P", "-m", "pytest", PROGRAM, "--lines", "-qq", "--no-summary", "-o", "console_output_style=classic",
                              *processes, f"--with={shlex.join(reversed(rest))}", *(f"--case={word}" for word in patterns)])
