"""Makes the wheels: rpcnet, the Python package, and rpcnet-node, the programs of the archive."""

import os
import platform
import shutil
import sys
import sysconfig
import tomllib
from pathlib import Path
from typing import Any

from pyproject_metadata import StandardMetadata

import elf
import notices
from elf import run
from libraries import ROOT, Build

PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
YYJSON = "libyyjson-rpcnet.so"  # a process may have another version under the usual name


def pack(build: Build, info: Path, project: dict[str, Any], tag: str, out: Path) -> None:
    """Packs the directory that has `info`. project: as in pyproject.toml."""
    metadata = StandardMetadata.from_pyproject({"project": {**project, "dynamic": [], "version": build.version}}, ROOT)
    (info / "METADATA").write_bytes(bytes(metadata.as_rfc822()))
    (info / "WHEEL").write_text("Wheel-Version: 1.0\nGenerator: rpcnet\nRoot-Is-Purelib: false\n"
                                f"Tag: {tag}-manylinux_{elf.GLIBC.replace('.', '_')}_{platform.machine()}\n", encoding="utf-8")
    run(sys.executable, "-m", "wheel", "pack", "--dest-dir", out, info.parent)


def of_package(build: Build, out: Path) -> None:
    top, yyjson = build.work / "package-wheel", elf.of_system("libyyjson.so")
    package, info = top / "rpcnet", top / f"rpcnet-{build.version}.dist-info"
    oldest = int(PROJECT["requires-python"].removeprefix(">=3."))
    shutil.copytree(ROOT / "sdk/python/rpcnet", package, ignore=shutil.ignore_patterns("__pycache__", "*.so"))
    elf.convert(yyjson, package / YYJSON)
    run("patchelf", "--set-soname", YYJSON, package / YYJSON)
    flags = [f"-DPy_LIMITED_API=0x03{oldest:02x}0000", f'-DRN_VERSION="{build.version}"', f"-I{sysconfig.get_path('include')}"]
    objects = [build.compile(source, *flags) for source in sorted(ROOT.glob("sdk/python/native/*.c"))]
    ours = [build.static(build.path / name) for name in ("lib/codec/librpcnet-codec.a", "sdk/app/librpcnet-app.a")]
    module = build.link("_native.abi3.so", *objects, *ours, build.static_client(), package / YYJSON, "-Wl,--exclude-libs,ALL")
    elf.convert(module, package / module.name, package)
    if (needs := elf.needed(package / module.name)) != [YYJSON]:
        sys.exit(f"the Python module would need {', '.join(needs)}")
    elf.convert(build.path / "tools/rpcnet-gen/rpcnet-gen", info.with_suffix(".data") / "scripts/rpcnet-gen")
    notices.write(info / "licenses", [yyjson], notices.IN_GENERATOR)
    pack(build, info, PROJECT, f"cp3{oldest}-abi3", out)


def of_programs(build: Build, archive: Path, taken: list[Path], out: Path) -> None:
    """An installer puts `data` into its prefix, so the programs lie as in the archive, and need no launcher.

    They are not in `scripts`: uv may only link to the unpacked wheel, which then needs the same layout."""
    info = build.work / f"node-wheel/rpcnet_node-{build.version}.dist-info"
    for name in "bin", "libexec":
        shutil.copytree(archive / name, info.with_suffix(".data") / "data" / name, copy_function=os.link, ignore=shutil.ignore_patterns("rpcnet-gen"))
    notices.write(info / "licenses", taken, notices.IN_NODE)
    project = {"name": "rpcnet-node", "description": "The node, gateway and tools of rpcnet",
               "classifiers": [line for line in PROJECT["classifiers"] if line.startswith(("Operating System", "Private", "License"))]}
    pack(build, info, project, "py3-none", out)
