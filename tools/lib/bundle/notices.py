"""Writes the versions and licences of the works of others that an archive or a wheel carries."""

import platform
import re
import shutil
import sys
from collections.abc import Iterable
from pathlib import Path

import elf
import licences
from elf import run
from libraries import OF_OPENSSL, ROOT

# The packages whose code is linked statically, besides those that write() finds by their files.
IN_CLIENTS = ["libmsgpack-c-dev", *(["libipsec-mb-dev"] if platform.machine() == "x86_64" else [])]
IN_GENERATOR = ["libstd-rust-dev", *(f"librust-{crate}-dev" for crate in ("syn", "proc-macro2", "quote", "unicode-ident"))]
IN_NODE = ["libdpdk-dev"]
S2N_NOTICE = "Copyright Amazon.com, Inc. or its affiliates. It is used under the licence MIT-0.\n"

PREFACE = """\
rpcnet carries the works below. Each has its copyright notice and its terms in the file of its name.
Texts that a notice seeks in /usr/share/common-licenses are in the directory common-licenses.
"Licence" is that of the part that is carried. A notice also covers the work's other parts.

ngtcp2, s2n-bignum and libfyaml are compiled with rpcnet. The others are Debian's builds, whose imports
and search paths were changed. On Debian, "apt-get source NAME=VERSION" gets their source. Those under the
LGPL are shared libraries, which you may replace; sources-of-rpcnet-VERSION-linux-ARCH.tar has their sources.
"""


def packages_of(files: Iterable[Path]) -> list[str]:
    return re.findall(r"^(\S+): /", run("dpkg-query", "--search", *files), re.M)


def write(directory: Path, files: Iterable[Path], linked: list[str]) -> None:
    """files: those of this system that are carried. linked: IN_GENERATOR, IN_NODE, or both."""
    static = {*packages_of(map(elf.of_system, [*OF_OPENSSL, "libbsd.a"])), *IN_CLIENTS, *linked}
    pinned = {"ngtcp2": "ngtcp2/COPYING", "s2n-bignum": None, **({"libfyaml": "libfyaml/NOTICE"} if set(IN_NODE) <= static else {})}
    works = {run(ROOT / "tools" / name, "--version").strip(): (ROOT / "subprojects" / path).read_text(encoding="utf-8") if path else S2N_NOTICE
             for name, path in pinned.items()}
    objections = [licences.objection(name, None, True) for name in pinned]
    for line in run("dpkg-query", "-Wf", r"${Package} ${source:Package} ${source:Version}\n", *sorted({*packages_of(files), *static})).splitlines():
        package, work = line.split(" ", 1)
        works[work] = Path("/usr/share/doc", package, "copyright").read_text(encoding="utf-8", errors="replace")
        objections.append(licences.objection(work.split()[0], works[work], package in static))
    if any(objections):
        sys.exit("".join(f"tools/lib/bundle/licences.py: {why}\n" for why in dict.fromkeys(objections) if why))
    shutil.copytree("/usr/share/common-licenses", directory / "common-licenses")
    texts = {work.split()[0]: notice for work, notice in works.items()}
    texts["rpcnet"] = (ROOT / "debian/copyright").read_text(encoding="utf-8").partition("\nThe source package")[0]
    texts["versions"] = "".join(f"{work}\n" for work in sorted(works))
    texts["README"] = PREFACE + "".join(f"\n{work}\n  Licence: {licences.WORKS[work.split()[0]][0]}\n" for work in sorted(works))
    for name, text in texts.items():
        (directory / name).write_text(text, encoding="utf-8")
