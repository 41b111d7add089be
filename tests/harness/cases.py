"""Runs the cases of a test program, and prints their lines. main() gives each case a world of its own
(nodes.py): a case takes the world, and the options if it wants them. Other programs use report()."""

import argparse
import asyncio
import concurrent.futures
import contextlib
import fnmatch
import inspect
import io
import multiprocessing
import sys
import traceback

from entry import enter
from nodes import Failed, World

CASES = []


class Skipped(Exception):
    """The machine lacks what the case needs."""


def case(function):
    CASES.append(function)
    return function


def long_case(function):
    """A case that only runs with --long."""
    function.long = True
    return case(function)


def note(text):
    print(f"# {text}")


def verdict(name, why, more=""):
    """Prints the line of a test, which has passed if `why` is empty. Returns whether it has. more: the rest of the line "ok"."""
    print(f"not ok {name}: {why}\n" if why else f"ok {name}{more}\n", end="", flush=True)  # one write, for threads
    return not why


def report(name, function, *arguments, more="", logs=list):
    """Runs a case, which may be async, and prints its line. Returns whether it passed. more: as for verdict(), or a
    function that makes it from the case's result. logs: returns lines to print after a failure."""
    try:
        result = function(*arguments)
        result = asyncio.run(result) if inspect.iscoroutine(result) else result
    except Skipped as why:
        print(f"skip {name}: {why}\n", end="", flush=True)
        return True
    except Exception as why:  # a case that raises has failed; the others go on
        verdict(name, str(why) or repr(why))
        trace = [] if isinstance(why, Failed) else traceback.format_exc().splitlines()
        print("".join(f"# {line}\n" for line in (*trace, *logs())), end="", flush=True)
        return False
    return verdict(name, None, more(result) if callable(more) else more)


def choose(usual, others=()):
    """The cases that the command line names, or else the usual ones."""
    known = {one.__name__: one for one in (*usual, *others)}
    names = [word for word in sys.argv[1:] if word != "--long"]
    if not set(names) <= set(known):
        sys.exit(f"the cases are {', '.join(known)}")
    return [known[name] for name in names] or list(usual)


def matching(options):
    """The registered cases that options.case and options.long select."""
    return [one for one in CASES if any(fnmatch.fnmatch(one.__name__, c) for c in options.case) and (options.long or not hasattr(one, "long"))]


def run_case(one, options):
    with World() as world:
        return report(one.__name__, one, *(world, options)[:one.__code__.co_argcount], logs=world.logs if options.logs else list)


def run_buffered(index, options):
    """As run_case(), in a process of the pool. Returns its result and what it printed."""
    with contextlib.redirect_stdout(io.StringIO()) as out:
        return run_case(CASES[index], options), out.getvalue()


def side_by_side(chosen, options):
    """Yields the result of each case. The last cases of a file are its longest, so they start first."""
    with concurrent.futures.ProcessPoolExecutor(options.jobs, multiprocessing.get_context("fork")) as pool:
        for done in concurrent.futures.as_completed([pool.submit(run_buffered, CASES.index(one), options) for one in reversed(chosen)]):
            passed, text = done.result()
            print(text, end="", flush=True)
            yield passed


def main(description, **environment):
    """Runs the cases that the command line selects. environment: the arguments of enter()."""
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--long", action="store_true")
    parser.add_argument("--logs", action="store_true", help="the nodes' logs after a failure")
    parser.add_argument("--jobs", type=int, default=1, metavar="N", help="cases that run side by side")
    parser.add_argument("case", nargs="*", default=["*"])
    options = parser.parse_args()
    chosen = matching(options)
    if not chosen:
        parser.error(f"no such case, or only with --long: {' '.join(options.case)}")
    enter(**environment)
    results = list(side_by_side(chosen, options)) if options.jobs > 1 else [run_case(one, options) for one in chosen]
    return 0 if all(results) else 1
