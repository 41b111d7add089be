"""Gathers Debian's sources of the carried libraries whose licence asks for them, in the very versions that are carried."""

import re
import shutil
import sys
import tempfile
from pathlib import Path

import licences
from elf import run

PREFACE = """\
These are the sources of the libraries under the LGPL that {name} and its wheels carry.
"dpkg-source -x NAME.dsc" unpacks one with Debian's patches, and "dpkg-buildpackage" builds it on Debian 13.

rpcnet has changed only the imports and search paths of Debian's builds, with elf.py and compat.c beside this
file. They stay shared libraries in libexec/rpcnet/lib, where you may replace them.

"""


def apt_options(work: Path) -> list[str]:
    """Lets apt read the sources of this system's archives, and keep its lists apart."""
    for name in "parts", "lists/partial":
        (work / name).mkdir(parents=True)
    for path in Path("/etc/apt/sources.list"), *Path("/etc/apt/sources.list.d").glob("*"):
        if path.is_file():
            text = re.sub(r"^(Types: *)?deb\b(?!-).*?(?=$| \[| \w+:)", r"\1deb-src", path.read_text(encoding="utf-8"), flags=re.M)
            (work / "parts" / path.name).write_text(text, encoding="utf-8")
    settings = {"Dir::Etc::SourceList": "/dev/null", "Dir::Etc::SourceParts": work / "parts", "Dir::State::Lists": work / "lists",
                "Dir::Cache": work, "Acquire::Retries": 5, "APT::Sandbox::User": "root"}
    return [f"-o{name}={value}" for name, value in settings.items()]


def gather(archive: Path, out: Path) -> None:
    """archive: the directory that was packed. It has all that the wheels have."""
    works = [line.split() for line in (archive / "licenses/versions").read_text(encoding="utf-8").splitlines()]
    wanted = [f"{name}={version[-1]}" for name, *version in works if licences.needs_source(name)]
    with tempfile.TemporaryDirectory() as work:
        top, options = Path(work, f"sources-of-{archive.name}"), apt_options(Path(work))
        top.mkdir()
        run("apt-get", *options, "--error-on=any", "update")
        known = run("apt-cache", *options, "showsrc", "--only-source", *(one.partition("=")[0] for one in wanted))
        offered = {"=".join(found) for found in re.findall(r"^Package: (\S+)$.*?^Version: (\S+)$", known, re.M | re.S)}
        if gone := [one for one in wanted if one not in offered]:
            sys.exit(f"Debian has replaced {', '.join(gone)}. Remove the images of tools/in-env and the builds, so that the newer versions are carried")
        run("apt-get", *options, "source", "--only-source", "--download-only", *wanted, cwd=top)
        for name in "elf.py", "compat.c":
            shutil.copy(Path(__file__).with_name(name), top)
        (top / "README").write_text(PREFACE.format(name=archive.name) + "".join(f"{one}\n" for one in wanted), encoding="utf-8")
        run("tar", "--owner=0", "--group=0", "--sort=name", "-C", work, "-cf", out / f"{top.name}.tar", top.name)
