"""Writes the versions and licences of the works of others that an archive or a wheel carries."""

import platform
import re
import shutil
from collections.abc import Iterable
from pathlib import Path

import elf
from elf import run
from libraries import OF_OPENSSL, ROOT

# The packages whose code is linked statically, besides those that write() finds by their files.
IN_CLIENTS = ["libmsgpack-c-dev", *(["libipsec-mb-dev"] if platform.machine() == "x86_64" else [])]
IN_GENERATOR = ["libstd-rust-dev", *(f"librust-{crate}-dev" for crate in ("syn", "proc-macro2", "quote", "unicode-ident"))]
IN_NODE = ["libdpdk-dev"]

PREFACE = """\
rpcnet carries the works below. Each has its copyright notice and its terms in the file of its name.
Texts that a notice seeks in /usr/share/common-licenses are in the directory common-licenses.
"Licences" has all that the notice names, also for parts of a work that are not carried.

ngtcp2 and s2n-bignum are compiled with rpcnet. The others are Debian's builds, whose imports and
search paths were changed. On Debian, "apt-get source NAME=VERSION" gets their source.
Debian's snapshot archive keeps the versions that have been superseded.
"""


def packages_of(files: Iterable[Path]) -> list[str]:
    return re.findall(r"^(\S+): /", run("dpkg-query", "--search", *files), re.M)


def licences_in(notice: str) -> str:
    """Reads Debian's machine-readable format, which some notices do not have."""
    about_work = [part for part in notice.split("\n\n") if re.search(r"^Files:(?!\s*debian/)", part, re.M)]
    return "; ".join(dict.fromkeys(re.findall(r"^License: *(\S.*)", "\n".join(about_work), re.M))) or "see the notice"


def write(directory: Path, files: Iterable[Path], linked: list[str]) -> None:
    """files: those of this system that are carried. linked: IN_GENERATOR, IN_NODE, or both."""
    packages = {*packages_of([*files, *map(elf.of_system, [*OF_OPENSSL, "libbsd.a"])]), *IN_CLIENTS, *linked}
    works = {
        run(ROOT / "tools/ngtcp2", "--version").strip(): ("MIT", (ROOT / "subprojects/ngtcp2/COPYING").read_text(encoding="utf-8")),
        run(ROOT / "tools/s2n-bignum", "--version").strip(): ("MIT-0", "Copyright Amazon.com, Inc. or its affiliates. It is used under the licence MIT-0.\n"),
    }
    for line in run("dpkg-query", "-Wf", r"${Package} ${source:Package} ${source:Version}\n", *sorted(packages)).splitlines():
        package, work = line.split(" ", 1)
        notice = Path("/usr/share/doc", package, "copyright").read_text(encoding="utf-8", errors="replace")
        works[work] = licences_in(notice), notice
    shutil.copytree("/usr/share/common-licenses", directory / "common-licenses")
    texts = {work.split()[0]: notice for work, (_, notice) in works.items()}
    texts["rpcnet"] = (ROOT / "debian/copyright").read_text(encoding="utf-8").partition("\nThe source package")[0]
    texts["versions"] = "".join(f"{work}\n" for work in sorted(works))
    texts["README"] = PREFACE + "".join(f"\n{work}\n  Licences: {works[work][0]}\n" for work in sorted(works))
    for name, text in texts.items():
        (directory / name).write_text(text, encoding="utf-8")
