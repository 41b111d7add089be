"""Lays out the archive, which runs from any directory."""

import re
import shutil
from pathlib import Path

import elf
import notices
from elf import run
from libraries import ROOT, Build

PRIVATE = "libexec/rpcnet/lib"  # lib/sys/process.c knows this place
HOME = "/opt/rpcnet/current"  # where the units expect the archive


def edit(source: Path, path: Path, changes: dict[str, str]) -> None:
    """Copies a text, and replaces these patterns."""
    text = source.read_text(encoding="utf-8")
    for pattern, replacement in changes.items():
        text = re.sub(pattern, replacement, text, flags=re.M)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text, encoding="utf-8")


def add_programs(build: Build, prefix: Path, top: Path) -> list[Path]:
    """Adds the programs, and all libraries that they load. Returns the files that it took from this system."""
    ours = {elf.COMPAT: build.compat_library(), **{path.name: path for path in (prefix / build.options["libdir"]).glob("*.so.*")}}
    taken = [Path("/usr/bin/openssl")]  # for rpcnet-certs and rpcnet-cluster
    sources = {top / path.relative_to(prefix): path for path in (*prefix.glob("bin/*"), *prefix.glob("libexec/rpcnet/*")) if elf.is_elf(path)}
    sources[top / "libexec/rpcnet/openssl"] = taken[0]
    while sources:
        path, source = sources.popitem()
        elf.convert(source, path, top / PRIVATE)
        for name in elf.needed(path):
            library = top / PRIVATE / name
            if library not in sources and not library.exists():
                sources[library] = ours.get(name) or elf.of_system(name)
                taken += [] if name in ours else [sources[library]]
    for script in "bin/rpcnet-certs", "bin/rpcnet-cluster", "libexec/rpcnet/await-service", "libexec/rpcnet/cluster-install":
        shutil.copy(prefix / script, top / script)
    return taken


def add_sdk(build: Build, prefix: Path, top: Path) -> None:
    installed, lib = prefix / build.options["libdir"], top / "lib"
    shutil.copytree(prefix / "include", top / "include")
    for name, source in (("librpcnet", build.shared_client()), ("librpcnet-app", installed / "librpcnet-app.so.0"),
                         ("libyyjson", elf.of_system("libyyjson.so.0"))):  # for librpcnet-codec
        elf.convert(source, lib / f"{name}.so.0")
        (lib / f"{name}.so").symlink_to(f"{name}.so.0")
    shutil.copy(build.static_client(), lib / "librpcnet.a")
    for source in installed.glob("librpcnet-*.a"):
        elf.convert_static(source, lib / source.name)
    for source in installed.glob("pkgconfig/*"):
        edit(source, lib / "pkgconfig" / source.name, {
            "^prefix=.*": "prefix=${pcfiledir}/../..", "^libdir=.*": "libdir=${prefix}/lib", "^Requires.private:.*\n": "",
            r"-L(\$\S+)": r"-L\1 -Wl,-rpath,\1"})
    for source in ROOT.glob("sdk/cmake/*.in"):
        edit(source, lib / "cmake/rpcnet" / source.stem, {
            "@VERSION@": build.version, "@BINDIR@": "../../../bin", "@INCLUDEDIR@": "../../../include", "@LIBDIR@": "../..",
            " ssl crypto": "", r"\S+-lyyjson[^\s)]*": '"${_rpcnet_lib}/libyyjson.so"'})


def add_setup(etc: Path) -> None:
    """Adds the files of the Debian package that belong into /etc, in a form that systemd 249 reads.

    Its set @system-service is smaller than later ones, so a unit must name each further call that its program makes, such as seccomp."""
    debian = ROOT / "debian"
    for_units = {"/usr/bin/rpcnet": f"{HOME}/bin/rpcnet", "/usr/libexec/": f"{HOME}/libexec/",
                 "^Documentation=.*": f"Documentation=file:{HOME}/share/doc/rpcnet/docs/index.md",
                 " The pause grows.*": "", "^RestartSteps=.*\nRestartMaxDelaySec=.*": "RestartSec=1"}
    for source in (*debian.glob("*.service"), *debian.glob("*.socket")):
        edit(source, etc / "systemd/system" / source.name, for_units)
    for source in debian.glob("nic*.conf"):
        edit(source, etc.parent / "share/doc/rpcnet/examples" / source.name, for_units)
    edit(debian / "rpcnet.sysusers", etc / "sysusers.d/rpcnet.conf", {"^u!": "u "})
    edit(debian / "node.yaml", etc / "rpcnet/node.yaml", {" Purging.*": ""})
    edit(debian / "default/rpcnet-gateway", etc / "default/rpcnet-gateway", {})


def lay_out(build: Build, top: Path) -> list[Path]:
    """Fills the directory. Returns the files that it took from this system."""
    run("meson", "install", "-C", build.path, "--no-rebuild", "--quiet", "--destdir", build.work / "installed")
    prefix, doc = Path(f"{build.work}/installed{build.options['prefix']}"), top / "share/doc/rpcnet"
    taken = add_programs(build, prefix, top)
    add_sdk(build, prefix, top)
    shutil.copytree(prefix / "share", top / "share")
    for name in "docs", "examples", "include":  # the pages link to the other two
        shutil.copytree(ROOT / name, doc / name, ignore=shutil.ignore_patterns("__pycache__"))
    for name in "README.md", "CHANGELOG.md", "SECURITY.md":
        shutil.copy(ROOT / name, doc)
    add_setup(top / "etc")
    notices.write(top / "licenses", taken, notices.IN_NODE + notices.IN_GENERATOR)
    return taken


def pack(top: Path, out: Path, gzip_level: int) -> None:
    # An upgrade takes only programs of root, or of the running programs' owner.
    run("tar", "--owner=0", "--group=0", "--mode=u+w,go=rX", "--sort=name", "-I", f"gzip -{gzip_level}", "-C", top.parent,
        "-cf", out / f"{top.name}.tar.gz", top.name)
