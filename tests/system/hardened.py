#!/usr/bin/env python3
"""usage: tests/system/hardened.py [--long] [CASE...] | --files PATH...

Our programs and libraries are hardened, and inject no faults. readelf reads the programs and libraries. It cannot
tell which part of a program has a stack protector, so the compiler's command lines are read too.
RPCNET_BUILD has to be a build that is shipped, as build/release is.

  --long    also compile the whole node at -O2, and the crate rpcnet-app
  --files   only read the programs and libraries in these files and directories

example: tests/system/hardened.py installed
"""
import json
import os
import platform
import re
import shlex
import shutil
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, long_case, main, report
from entry import ROOT
from nodes import BUILD, check, run

FLAGS = {"-fstack-protector-strong", "-fstack-clash-protection", "-D_FORTIFY_SOURCE=3",
         "-fcf-protection" if platform.machine() == "x86_64" else "-mbranch-protection=standard"}
IN_RUST = {"rpcnet-gen"}  # Rust checks bounds itself, and its stable compiler has no stack protector
NODE_ALONE = ["-Doptimization=2", "-Ddebug=false", "-Dtests=disabled", "-Dgenerator=disabled"]


def faults_of(path):
    """What is wrong with a program, a shared library or an archive."""
    text = run("readelf", "--wide", "--file-header", "--segments", "--sections", "--dynamic", "--notes", "--symbols", path)
    imported = set(re.findall(r" UND (\w+)", text))
    holds = {"fault injection": "fault_injection" not in text}
    if path.name not in IN_RUST:
        holds["no stack protector"] = "__stack_chk_fail" in imported
        # Code that formats nothing may have no call to fortify.
        holds["no _FORTIFY_SOURCE"] = any(re.fullmatch(r"__\w+_chk", name) for name in imported) or not any("printf" in name for name in imported)
    if path.suffix == ".a":
        holds["an executable stack"] = len(re.findall(r"\.note\.GNU-stack +PROGBITS(?: +\w+){4} +\d", text)) == text.count("ELF Header:")
    else:
        holds["an executable stack"] = re.search(r"GNU_STACK .* RW +0", text)
        holds["a fixed address"] = re.search(r"Type: +DYN", text) and "TEXTREL" not in text
        holds["no full RELRO"] = "GNU_RELRO" in text and re.search(r"\(FLAGS\) .*BIND_NOW", text)
        holds["writable code"] = not re.search(r"LOAD .* RWE ", text)
    return {fault for fault, fine in holds.items() if not fine}


def is_compiled(path):
    if path.is_symlink() or not path.is_file():
        return False
    with path.open("rb") as f:
        return f.read(8).startswith((b"\x7fELF", b"!<arch>\n"))


def read_files(*places):
    """Fails unless all that is compiled there is hardened. Returns the names of these files."""
    files = [path for place in map(Path, places) for path in (place, *place.rglob("*")) if is_compiled(path)]
    check(files, f"{places} has no program and no library")
    wrong = [f"{path.name} has {', '.join(sorted(faults))}" for path in files if (faults := faults_of(path))]
    check(not wrong, "; ".join(wrong))
    return {path.name for path in files}


def read_commands(build):
    """Fails unless each C file is compiled with hardening, and without fault injection. Returns these files."""
    commands = [one for one in json.loads(Path(build, "compile_commands.json").read_text(encoding="utf-8")) if one["file"].endswith(".c")]
    for one in commands:
        words = shlex.split(one["command"])
        check(FLAGS <= set(words), f"{one['file']} is compiled without {' '.join(sorted(FLAGS - set(words)))}")
        check([word for word in words if "_FORTIFY_SOURCE" in word][-1] in FLAGS, f"{one['file']}: a later argument overrides _FORTIFY_SOURCE")
        check("-DRN_REFUSALS" not in words, f"{one['file']} is compiled with fault injection")
    check(any(one["file"].endswith("/ngtcp2_conn.c") for one in commands), "ngtcp2 is not compiled there")
    return [one["file"] for one in commands]


@case
def installed(work):
    """each installed program and library is hardened, and injects no faults"""
    run("meson", "install", "-C", BUILD, "--no-rebuild", "--quiet", "--destdir", work)
    names = read_files(work)
    check({"rpcnetd", "rpcnet-dataplane", "rpcnet-gateway", "rpcnet-attach", "rpcnet-gen", "librpcnet.a"} <= names, f"only {names} are installed")
    read_commands(BUILD)


@case
def node_alone(work):
    """a node at -O2 would be compiled in the same way, and without the tests and the generator it needs no cmocka and no Rust"""
    run("meson", "setup", work, *NODE_ALONE)
    check(any(file.endswith("dataplane/lcore.c") for file in read_commands(work)), "the data plane is not compiled")
    needs = re.findall(r"cmocka|rustc|rpcnet-gen/build|_native\.abi3", (work / "build.ninja").read_text(encoding="utf-8"))
    check(not needs, f"the build uses {set(needs)}")


@case
def subproject(work):
    """as a Meson subproject, the libraries and ngtcp2 would be compiled in the same way"""
    (work / "subprojects").mkdir()
    (work / "subprojects/rpcnet").symlink_to(ROOT)
    (work / "meson.build").write_text("project('mine', 'c')\nsubproject('rpcnet', version: ['>=0.1', '<0.2'])\n", encoding="utf-8")
    run("meson", "setup", work / "build", work, "--buildtype=plain", "-Dc_args=-O2")  # as a distribution sets it up
    read_commands(work / "build")


@case
def library_at_o2(work):
    """librpcnet-app at -O2 is hardened, and injects faults only on request"""
    for name, option, faults in ("shipped", "false", set()), ("tested", "true", {"fault injection"}):
        run("meson", "setup", work / name, "-Dparts=app", "-Doptimization=2", "-Ddebug=false", f"-Dfault_injection={option}")
        library = (work / name / "sdk/app/librpcnet-app.so.0").resolve()
        run("ninja", "-C", work / name, f"sdk/app/{library.name}")
        run("strip", library)
        check(faults_of(library) == faults, f"with -Dfault_injection={option} it has {faults_of(library)}")


@case
def sees_each_fault(work):
    """readelf shows each kind of hardening that a program lacks"""
    (work / "a.c").write_text('#include <stdio.h>\nint main(int n, char **v) { char b[9]; snprintf(b, 9, "%d%s", n, *v); return puts(b); }\n', encoding="utf-8")
    for flag, fault in (("-O2", None), ("-fno-stack-protector", "no stack protector"), ("-U_FORTIFY_SOURCE", "no _FORTIFY_SOURCE"),
                        ("-no-pie", "a fixed address"), ("-Wl,-z,lazy", "no full RELRO"), ("-Wl,-z,norelro", "no full RELRO"),
                        ("-Wl,-z,execstack", "an executable stack")):
        run("gcc", "-O2", *FLAGS, "-Wl,-z,relro,-z,now", flag, work / "a.c", "-o", work / "a")
        check(faults_of(work / "a") == {fault} - {None}, f"with {flag} it has {faults_of(work / 'a')}")


@long_case
def node_at_o2(work):
    """each program and library of a node at -O2 is hardened, and injects no faults"""
    run("meson", "setup", work / "build", *NODE_ALONE)
    run("meson", "install", "-C", work / "build", "--quiet", "--destdir", work / "root")
    check("rpcnet-call" in read_files(work / "root"), "rpcnet-call is not installed")


@long_case
def crate(work):
    """the C library in the crate rpcnet-app is hardened"""
    shutil.copytree(ROOT / "sdk/rust", work / "sdk/rust", ignore=shutil.ignore_patterns("target"))  # cargo writes a lock file there
    for folder in "sdk/app", "examples", "include", "lib", "tests":
        (work / folder).symlink_to(ROOT / folder)
    run("cargo", "check", "--release", "--target-dir", work / "target", cwd=work / "sdk/rust")
    read_files(*work.glob("target/release/build/rpcnet-app/*/out/librpcnet-app.a"))


if __name__ == "__main__":
    if sys.argv[1:2] == ["--files"]:
        os.environ.pop("RPCNET_CASES", None)  # these are the cases of the program that calls this one
        sys.exit(not report("the programs and libraries are hardened, and inject no faults", read_files, *sys.argv[2:]))
    sys.exit(main(__doc__))
