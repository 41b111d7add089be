"""Compiles typed services as their users do: C with the installed rpcnet-gen and pkg-config, and Rust with
the published crate. For tests and benches that run in the build environment."""

import hashlib
import json
import os
import shutil
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from entry import ROOT
from nodes import BUILD, run

WARNINGS = ["-std=c17", "-Wall", "-Wextra", "-Wpedantic", "-Wconversion", "-Wshadow", "-Wmissing-prototypes", "-Werror"]
RUST_OPTIONS = ["--edition=2024", "--cap-lints=allow", "-Cstrip=debuginfo"]


def side_by_side(*jobs):
    """Returns the results of these functions."""
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        return list(pool.map(lambda job: job(), jobs))


def install(work):
    """Installs the build below work. From now on this process and its children find it there."""
    run("meson", "install", "-C", BUILD, "--no-rebuild", "--quiet", "--tags", "devel,runtime", "--destdir", f"{work}/root")
    packages = next(Path(work, "root").rglob("pkgconfig"))
    os.environ.update(PATH=f"{next(Path(work, 'root').rglob('rpcnet-gen')).parent}:{os.environ['PATH']}", PKG_CONFIG_PATH=str(packages),
                      PKG_CONFIG_SYSROOT_DIR=f"{work}/root", LD_LIBRARY_PATH=str(packages.parent))


def generate(definition, directory, *options):
    """Returns the directory of the service."""
    return Path(run("rpcnet-gen", "--input", definition, "--output", directory, *options).split(": ")[0])


def cc(output, packages, *words, compiler="gcc"):
    """Fails for each warning. Returns output."""
    run(compiler, *WARNINGS, *words, "-o", output, *run("pkg-config", "--cflags", "--libs", "rpcnet-codec", *packages).split())
    return output


def artifacts(messages):
    """What cargo has compiled, from the output of its option --message-format json."""
    return [m for m in (json.loads(line) for line in messages.splitlines() if line.startswith("{")) if m["reason"] == "compiler-artifact"]


def crate_options(made, names):
    """The options of rustc for the crates with these names, among cargo's artifacts. Each crate has a directory of its own.
    Some are also built for the compiler's own use, without optimisation."""
    libraries = [m for m in sorted(made, key=lambda m: m["profile"]["opt_level"]) if not {"bin", "custom-build"} & set(m["target"]["kind"])]
    files = {m["target"]["name"]: m["filenames"] for m in libraries}
    directories = {Path(file).parent for m in libraries for file in m["filenames"]}
    return [*(f"-Ldependency={directory}" for directory in sorted(directories)), *(f"--extern={name}={file}" for name in sorted(names) for file in files[name])]


def cached_rustc(output, source, options, texts=()):
    """A compiler cache for Rust programs that hold nothing of the product. It keeps one program of each name.
    texts: all that the program is made from, beside source and the crates that options name. Returns output."""
    crates = [os.stat(word.rpartition("=")[2]).st_mtime_ns for word in options if word.startswith("--extern=")]
    made_from = [run("rustc", "--version"), Path(source).read_text(encoding="utf-8"), options, crates, list(texts)]
    kept = ROOT / "build/rustc-cache" / output.name / hashlib.sha256(json.dumps(made_from).encode()).hexdigest()
    if kept.exists():
        shutil.copy(kept, output)
        return output
    run("rustc", *RUST_OPTIONS, *options, source, "-o", output)
    shutil.rmtree(kept.parent, ignore_errors=True)
    kept.parent.mkdir(parents=True)
    Path(shutil.copy(output, kept.with_suffix(".part"))).rename(kept)
    return output


class Crate:
    """The libraries that `tests/interop/run --build` has made. A program is linked with them in seconds."""

    NAMES = ("async_trait", "bincode", "futures", "rmp_serde", "rpcnet", "serde", "serde_json", "tokio")

    def __init__(self, build="interop-target"):
        target = ROOT / "build" / build
        made = artifacts((target / "artifacts.json").read_text(encoding="utf-8"))
        self.options = crate_options(made, self.NAMES)
        self.sources = next(Path(m["manifest_path"]).parent for m in made if m["target"]["name"] == "rpcnet")
        self.generator = target / "release/interop-gen"

    def rustc(self, output, source, *options):
        run("rustc", *RUST_OPTIONS, *self.options, *options, source, "-o", output)
        return output
