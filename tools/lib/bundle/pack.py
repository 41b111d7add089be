"""The part of tools/bundle and tools/wheel that runs in the build environment. docs/internals/bundle.md explains it."""

import argparse
import os
import platform
import shutil
import sys
import tempfile
from pathlib import Path

import archive
import sources
import wheels
from libraries import Build


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path)
    parser.add_argument("out", type=Path, help="a directory, which is replaced")
    only = parser.add_mutually_exclusive_group()
    only.add_argument("--only-package", action="store_true", help="make only the wheel rpcnet")
    only.add_argument("--lean", action="store_true", help="make only the archive, and compress it less")
    parser.add_argument("--sources", action="store_true", help="also gather the sources of the libraries under the LGPL")
    args = parser.parse_args()
    os.umask(0o022)
    os.environ["LC_ALL"] = "C"  # for the output of binutils
    if not (args.build / "tools/rpcnet-gen/rpcnet-gen").exists():
        sys.exit(f"{args.build} is no finished build with rpcnet-gen: make its target \"installed\"")
    shutil.rmtree(args.out, ignore_errors=True)
    args.out.mkdir(parents=True)
    with tempfile.TemporaryDirectory() as work:
        build = Build(args.build.resolve(), Path(work))
        if build.options["fault_injection"]:
            print(f"warning: {args.build} can inject faults, so use the result only for tests", file=sys.stderr)
        if args.only_package:
            wheels.of_package(build, args.out)
            return
        top = Path(work, f"rpcnet-{build.version}-linux-{platform.machine()}")
        taken = archive.lay_out(build, top)
        (top / "wheels").mkdir()
        wheels.of_package(build, top / "wheels")
        archive.pack(top, args.out, 1 if args.lean else 6)
        if args.sources:
            sources.gather(top, args.out)
        if not args.lean:
            shutil.copytree(top / "wheels", args.out, dirs_exist_ok=True)
            wheels.of_programs(build, top, taken, args.out)


if __name__ == "__main__":
    main()
