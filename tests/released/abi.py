#!/usr/bin/env python3
"""usage: tests/released/abi.py [--record] LIBRARY...

Compares the public headers, and the symbols of the shared libraries, with those of the last release
(tests/released/abi), by abidiff. New functions, types and values of enums pass. So do new fields at
the end of the structures that may grow, and fields that share the place of a released one.
Every other change fails.

  --record  for a release: if the comparison passes, this tree becomes the last release

example: tools/in-env tests/released/abi.py build/release/sdk/client/librpcnet.so build/release/sdk/app/librpcnet-app.so
"""
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from xml.etree import ElementTree

HERE = Path(__file__).resolve().parent
# Only the library makes these, and programs get pointers to them. A structure that begins with the
# field `size` may grow too.
MADE_BY_THE_LIBRARY = {"rpcnet_answer", "rpcnet_worker"}
# Generated code has these as constants, whose padding is zero. So padding may become a field.
CONSTANTS = {"rpcnet_type", "rpcnet_member", "rpcnet_method"}
ABIDW = ["abidw", "--no-corpus-path", "--no-comp-dir-path", "--no-show-locs", "--no-architecture", "--no-parameter-names",
         "--no-elf-needed", "--no-load-undefined-interfaces", "--short-locs", "--type-id-style", "hash"]


def run(*command, **options):
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True, **options).stdout


def describe(file):
    """Without the hashes of types, which would not fit after an edit, and without what the file
    takes from others."""
    text = re.sub(r" hash='[^']*'", "", run(*ABIDW, file))
    return re.sub(r"^ *<(undefined-elf-[a-z-]+)>.*?</\1>\n", "", text, flags=re.M | re.S)


def describe_headers(include, work):
    """Compiles a variable for each function, object and type of the headers. So the description does
    not depend on the compiler and the options of a build, and includes what no library defines."""
    headers = sorted((include / "rpcnet").glob("*.h"))
    source = "".join(f"#include <rpcnet/{header.name}>\n" for header in headers)
    (work / "headers.c").write_text(source)
    run("gcc", f"-I{include}", "-fsyntax-only", "-aux-info", "functions", "headers.c", cwd=work)
    text = run("gcc", f"-I{include}", "-E", "-P", "headers.c", cwd=work)
    names = re.findall(r"\b(rpcnet_\w+) \((?!\*)", (work / "functions").read_text())
    names += re.findall(r"^extern [^;(]*\b(rpcnet_\w+);", text, re.M)
    types = re.findall(r"\b((?:struct|union|enum) rpcnet_\w+) \{", text) + re.findall(r"^typedef [^;({]*\b(rpcnet_\w+) ?[(;]", text, re.M)
    source += "".join(f"__typeof__({name}) *the_{name.replace(' ', '_')};\n" for name in sorted({*names, *types}))
    (work / "headers.c").write_text(source)
    run("gcc", f"-I{include}", "-g", "-shared", "-fPIC", "-nostdlib", "-o", "headers.so", "headers.c", cwd=work)
    return describe(work / "headers.so")


def describe_library(library, work):
    """Its name, and its symbols with their versions."""
    run("objcopy", "--strip-debug", library, work / "library.so")
    return describe(work / "library.so")


def definitions(root, tag):
    return {e.get("name"): e for e in root.iter(tag) if e.get("is-declaration-only") != "yes"}


def name_of(member):
    return member.find("var-decl").get("name")


def unwrap_fields(new, released, unions):
    """A field that has moved into an anonymous union is still the same field."""
    for member in new.findall("data-member"):
        field = member.find("var-decl")
        inner = unions.get(field.get("type-id"), []) if not field.get("name") else []
        for kept in [one for one in inner if name_of(one) in released][:1]:
            field.attrib.update(kept.find("var-decl").attrib)


def drop_new_fields(old, new, unions):
    had = old.findall("data-member")
    released = {name_of(member) for member in had}
    unwrap_fields(new, released, unions)
    if name_of(had[0]) == "size":  # a released program counts its last padding too, which may hold anything
        first_free = int(old.get("size-in-bits"))
    elif old.get("name") in MADE_BY_THE_LIBRARY | CONSTANTS:
        first_free = 0  # abidiff still sees every released field that has moved
    else:
        return
    added = [member for member in new.findall("data-member") if name_of(member) not in released]
    if added and all(int(member.get("layout-offset-in-bits")) >= first_free for member in added):
        for member in added:
            new.remove(member)
        if old.get("name") not in CONSTANTS:
            new.set("size-in-bits", old.get("size-in-bits"))


def without_additions(released, now):
    """Takes the allowed additions out of a description. A suppression of abidiff would also hide the
    other changes of their types."""
    old_root, root = ElementTree.fromstring(released), ElementTree.fromstring(now)
    structures, enums = definitions(root, "class-decl"), definitions(root, "enum-decl")
    unions = {union.get("id"): union.findall("data-member") for union in root.iter("union-decl")}
    for name, old in definitions(old_root, "class-decl").items():
        if name in structures:
            drop_new_fields(old, structures[name], unions)
    for name, old in definitions(old_root, "enum-decl").items():
        known = {value.get("name") for value in old.iter("enumerator")}
        for value in enums[name].findall("enumerator") if name in enums else []:
            if value.get("name") not in known:
                enums[name].remove(value)
    return ElementTree.tostring(root, encoding="unicode")


def differences(released, now, work):
    """What abidiff says; empty if a program of the release would notice nothing."""
    (work / "released.xml").write_text(released)
    (work / "now.xml").write_text(without_additions(released, now))
    done = subprocess.run(["abidiff", "--harmless", "--no-added-syms", "--no-default-suppression", "released.xml", "now.xml"],
                          cwd=work, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    return "" if done.returncode == 0 else done.stdout or f"abidiff ended with {done.returncode}"


# Edits of a header, and whether they pass.
SAMPLE = """enum rpcnet_e { RPCNET_A, RPCNET_B };
struct rpcnet_sized { unsigned size; long a; int b; };
struct rpcnet_answer { long c; };
struct rpcnet_plain { long d; };
struct rpcnet_type { char g; long h; };
int rpcnet_f(const struct rpcnet_sized *s, int n);
"""
EDITS = [
    ("RPCNET_B }", "RPCNET_B, RPCNET_C }", True), ("int b;", "int b; long e;", True), ("long c;", "long c; int e;", True),
    ("int n);", "int n); void rpcnet_g(void);", True), ("RPCNET_A,", "RPCNET_A, RPCNET_C,", False), ("int b;", "int b, e;", False),
    ("long a; int b;", "double a; int b; long e;", False), ("long c;", "long renamed;", False), ("long d;", "long d, e;", False),
    ("int n)", "long n)", False), ("rpcnet_f", "rpcnet_g", False), ("long c;", "long e, c;", False), ("char g;", "char g, e;", True),
    ("long h;", "long h, e;", False), ("long d;", "union { long d; void *e; };", True), ("long d;", "union { long d, e[2]; };", False),
]


def misjudged_edits(work):
    def sample(text):
        (work / "rpcnet/sample.h").write_text(text)
        return describe_headers(work, work)

    (work / "rpcnet").mkdir()
    released = sample(SAMPLE)
    return [new for old, new, passes in EDITS if passes == bool(differences(released, sample(SAMPLE.replace(old, new)), work))]


def main(args):
    libraries = [Path(arg).absolute() for arg in args if arg != "--record"]
    if not libraries or any(arg.startswith("-") and arg != "--record" for arg in args):
        print(__doc__)
        return 0 if {"-h", "--help"} & set(args) else 2
    if not shutil.which("abidiff"):
        sys.exit("abidiff is missing: install abigail-tools, or use tools/in-env")
    with tempfile.TemporaryDirectory() as directory:
        work = Path(directory)
        now = {"headers": describe_headers(HERE.parents[1] / "include", work)}
        now |= {library.name.split(".")[0]: describe_library(library, work) for library in libraries}
        wrong = {name: differences((HERE / f"abi/{name}.xml").read_text(), text, work) for name, text in now.items()}
        wrong["the comparison judges made-up edits"] = "; ".join(misjudged_edits(work))
    for name, text in wrong.items():
        print(f"not ok {name}: {text}" if text else f"ok {name}")
    if "--record" in args and not any(wrong.values()):
        for name, text in now.items():
            (HERE / f"abi/{name}.xml").write_text(text)
    return 1 if any(wrong.values()) else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
