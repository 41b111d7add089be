#!/usr/bin/env python3
"""usage: tests/tidy/layer_table.py layers

Prints docs/internals/layers.md, from the rules of layers.py. tools/gen-docs writes that page.

example: tests/tidy/layer_table.py layers
"""
import sys

sys.dont_write_bytecode = True
from layers import EDGES, SANS_IO  # noqa: E402

INTRO = """# Layers

<!-- Made from tests/tidy/layers.py by tools/gen-docs: do not edit. -->

A layer may include its own headers, those of `lib/schema`, and those of the layers in its last column.

| layer | sans-IO | includes |
|---|---|---|"""


def main(args: list[str]) -> int:
    if args != ["layers"]:
        print(__doc__, end="")
        return 0 if args in (["-h"], ["--help"]) else 2
    print(INTRO)
    for layer, below in EDGES.items():
        print(f"| `{layer}` | {'yes' if layer in SANS_IO else 'no'} | {', '.join(sorted(below)) or 'nothing'} |")
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
