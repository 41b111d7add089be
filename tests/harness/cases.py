"""Runs the cases of a system test, each in a world of its own (nodes.py). A case takes the world, and
the options if it wants them."""

import argparse
import concurrent.futures
import contextlib
import fnmatch
import io
import multiprocessing
import traceback

from nodes import Failed, World

CASES = []


def case(function):
    CASES.append(function)
    return function


def long_case(function):
    """A case that only runs with --long."""
    function.long = True
    return case(function)


def note(text):
    print(f"# {text}")


def run_case(one, options):
    """Runs a case and prints its line. True if it passed."""
    world = World()
    try:
        one(*([world, options] if one.__code__.co_argcount == 2 else [world]))
        print(f"ok {one.__name__}", flush=True)
        return True
    except Exception as why:  # a case that raises has failed; the others go on
        print(f"not ok {one.__name__}: {why}", flush=True)
        if not isinstance(why, Failed):
            traceback.print_exc()
        if options.logs:
            print("\n".join(world.logs()))
        return False
    finally:
        world.close()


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


def main(description):
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--long", action="store_true")
    parser.add_argument("--logs", action="store_true", help="the nodes' logs after a failure")
    parser.add_argument("--jobs", type=int, default=1, metavar="N", help="cases that run side by side")
    parser.add_argument("case", nargs="*", default=["*"])
    options = parser.parse_args()
    chosen = [one for one in CASES if any(fnmatch.fnmatch(one.__name__, c) for c in options.case) and (options.long or not hasattr(one, "long"))]
    if not chosen:
        parser.error(f"no such case, or only with --long: {' '.join(options.case)}")
    results = list(side_by_side(chosen, options)) if options.jobs > 1 else [run_case(one, options) for one in chosen]
    return 0 if all(results) else 1
