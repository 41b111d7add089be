"""Runs the cases of a system test, each in a world of its own (nodes.py). A case takes the world, and
the options if it wants them."""

import argparse
import fnmatch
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


def main(description):
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--long", action="store_true")
    parser.add_argument("--logs", action="store_true", help="the nodes' logs after a failure")
    parser.add_argument("case", nargs="*", default=["*"])
    options = parser.parse_args()
    failed = 0
    for one in CASES:
        if not any(fnmatch.fnmatch(one.__name__, c) for c in options.case) or (hasattr(one, "long") and not options.long):
            continue
        world = World()
        try:
            one(*([world, options] if one.__code__.co_argcount == 2 else [world]))
            print(f"ok {one.__name__}", flush=True)
        except Exception as why:  # a case that raises has failed; the others go on
            failed += 1
            print(f"not ok {one.__name__}: {why}", flush=True)
            if not isinstance(why, Failed):
                traceback.print_exc()
            if options.logs:
                print("\n".join(world.logs()))
        finally:
            world.close()
    return 1 if failed else 0
