#!/usr/bin/env python3
"""usage: tests/system/released.py [--add] [KIND...]

Every name that a release has offered still works. tests/released/names has a list for each KIND: keys,
commands, scripts, symbols, variables, macros, python, json, metrics, routes. The lists only grow. A
name that is to go becomes a deprecated alias with a warning. The KIND stored has no list: it opens
files of tests/released/stored.

  --add  for a release: adds the names of this build to the lists

example: RPCNET_BUILD=build/clang tests/system/released.py keys metrics
"""
import contextlib
import sys
from pathlib import Path

sys.path[:0] = [str(Path(__file__).resolve().parents[1] / folder) for folder in ("harness", "released")]
from accepted import KINDS  # noqa: E402
from cases import report  # noqa: E402
from entry import ROOT, enter  # noqa: E402
from nodes import World, check  # noqa: E402
from opened import open_stored  # noqa: E402
from printed import Scene  # noqa: E402

PRINTED = ("json", "metrics", "routes")


def compare(kind, offered, add):
    """offered: a function that gets the released names, and returns names that work."""
    path = ROOT / "tests/released/names" / f"{kind}.txt"
    released = set(path.read_text().splitlines())

    def all_work():
        check(released or add, "the list is empty")
        found = offered(released)
        if add:
            path.write_text("".join(f"{name}\n" for name in sorted(released | found)))
        check(released <= found, "released, but gone: " + "; ".join(sorted(released - found)))

    return report(kind, all_work, more=f": {len(released)} released names work")


def compare_accepted(kind, add):
    declared, accepted = KINDS[kind]
    return compare(kind, lambda released: accepted(released | set(declared() if add else ())), add)


def compare_printed(kinds, add):
    with World() as world, contextlib.ExitStack() as stack:
        stack.callback((scene := Scene(world)).end)
        scene.fill()
        offered = {"json": lambda _: scene.json(), "metrics": scene.metrics, "routes": scene.routes}
        return [compare(kind, offered[kind], add) for kind in kinds]


def main(args):
    add = "--add" in args
    kinds = [arg for arg in args if arg != "--add"] or [*KINDS, *PRINTED, "stored"]
    if not set(kinds) <= {*KINDS, *PRINTED, "stored"}:
        asked = bool({"-h", "--help"} & set(args))
        print(__doc__, file=sys.stdout if asked else sys.stderr)
        return 0 if asked else 2
    enter()
    results = [compare_accepted(kind, add) for kind in kinds if kind in KINDS]
    printed = [kind for kind in kinds if kind in PRINTED]
    results += compare_printed(printed, add) if printed else []
    results += [report("stored", open_stored, more=": the files of releases open")] if "stored" in kinds else []
    return 0 if all(results) else 1


sys.exit(main(sys.argv[1:]))
