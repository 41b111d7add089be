"""Writes a C header with one 64-bit hash over the text of all given declarations.

Comments and the amount of white space do not count: they must not stand in the way of an upgrade.

usage: layout_hash.py OUTPUT INPUT...
"""
import hashlib
import re
import sys

TOKEN = re.compile(rb'/\*.*?\*/|("(?:\\.|[^"\\])*"|\w+|\S)', re.S)

digest = hashlib.sha256()
for path in sys.argv[2:]:
    with open(path, "rb") as source:
        tokens = filter(None, TOKEN.findall(source.read()))
    digest.update(hashlib.sha256(b" ".join(tokens)).digest())
with open(sys.argv[1], "w", encoding="ascii") as out:
    out.write("/* Made by lib/topo/layout_hash.py. */\n")
    out.write(f"#define RN_TOPO_LAYOUT 0x{digest.hexdigest()[:16]}ull\n")
