#!/usr/bin/env python3
"""usage: tools/in-env tests/tidy/lint.py [--root DIR] [--build DIR] [--cache DIR] CHECK... | all
       tools/in-env tests/tidy/lint.py --follow-moves

Runs the usual linters on each C, Python and Rust file that tests/tidy/old_files.txt does not name. One
line per check; what is wrong comes before it, as FILE:LINE: TEXT. Exit status 1 when a check fails, or
its tool is missing. The checks are old_files, clang_tidy, ruff, mypy, clippy and rustfmt.

  --build DIR     has the compile_commands.json and the generated headers (default: build/clang)
  --cache DIR     keeps ruff, which the first run downloads, and what the tools have done (default: build)
  --follow-moves  updates old_files.txt after git mv or git rm

example: tools/in-env tests/tidy/lint.py --build build/debug clang_tidy ruff
"""
import argparse
import fcntl
import inspect
import json
import os
import re
import shlex
import subprocess
import sys
import tempfile
import tomllib
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import old_files
from old_files import new_files
from passed import Passed
from tree import Tree

HERE = Path(__file__).resolve().parent
FINDING = re.compile(r"^([^\s:]+):(\d+):(?:\d+:)? (?:error|warning): (.*)$", re.M)
RUST_TOOLS = ("clippy-driver", "rustfmt")


class Broken(Exception):
    """A tool is missing, or has failed without naming a place."""


def tool(*command, cwd=None, stdin="", good=(0,)):
    """Returns the finished process. good: the exit statuses that are no failure of the tool."""
    try:
        got = subprocess.run(list(map(str, command)), cwd=cwd, input=stdin, capture_output=True, text=True, errors="replace", check=False)
    except FileNotFoundError:
        remedy = "install Rust with rustup, and tools/in-env has it" if command[0] in RUST_TOOLS else "tools/deps installs it, and tools/in-env has it"
        raise Broken(f"{command[0]} is missing: {remedy}") from None
    if good and got.returncode not in good:
        raise Broken(f"{command[0]} ended with {got.returncode}: {(got.stdout + got.stderr).strip()[-2000:]}")
    return got


def findings(got, cwd, tree):
    """Returns the places in the output of a compiler, or of a tool that prints as one does."""
    found = [(os.path.relpath(Path(cwd, path), tree.root), int(line), text) for path, line, text in FINDING.findall(got.stdout)]
    if got.returncode != 0 and not found:
        raise Broken(f"{got.args[0]} ended with {got.returncode}: {(got.stdout + got.stderr).strip()[-2000:]}")
    return found


def side_by_side(function, jobs):
    """Returns all that the function finds for these jobs."""
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        return [finding for found in pool.map(function, jobs) for finding in found]


def check_old_files(tree, _):
    """the list of old files follows their moves, and only shrinks"""
    return [(old_files.LIST, line, text) for line, text in old_files.faults(tree)]


# ---- C ----

def compile_flags(tree, build):
    """For each source of the build: its directory, and the flags that change what its text means."""
    database = build / "compile_commands.json"
    if not database.exists():
        raise Broken(f"{database} is missing: name a build with --build")
    flags = {}
    for entry in json.loads(database.read_text(encoding="utf-8")):
        words = shlex.split(entry["command"])
        kept = [word for before, word in zip(["", *words], words, strict=False)
                if re.match("-([IDU]|std=|isystem|include|pthread|march=|m[^=]*$)", word) or before in ("-isystem", "-include")]
        flags.setdefault(os.path.relpath(Path(entry["directory"], entry["file"]), tree.root), (entry["directory"], kept))
    return {path: flags[path] for path in tree.paths if path in flags}


def flags_of(tree, flags, path):
    """A header takes the flags of a source that includes it. A source that only a test compiles takes a neighbour's."""
    if path in flags:
        return flags[path]
    nearest = sorted(flags, key=lambda other: -len(os.path.commonprefix([path, other])))
    include = re.compile(rf'#include ["<](.*/)?{re.escape(Path(path).name)}[">]')
    users = (other for other in nearest if path.endswith(".h") and include.search(tree.read(other)))
    directory, words = flags[next(users, nearest[0])]
    return directory, [*words, *(f"-I{tree.root}/{folder}" for folder in ("include", "lib", "sdk", "", "tests"))]


def protobuf_flags(tree, o, path):
    """A source with a .proto file of the same name includes that file's header, which the build does not make."""
    definition, directory = Path(tree.root, path).with_suffix(".proto"), (o.cache / "lint/protobuf-c" / path).resolve()
    if not definition.exists():
        return []
    directory.mkdir(parents=True, exist_ok=True)
    tool("protoc", f"-I{definition.parent}", f"--c_out={directory}", definition)
    return ["-isystem", str(directory)]


def check_clang_tidy(tree, o):
    """clang-tidy has nothing to say about new C files"""
    version = tool("clang-tidy", "--version").stdout
    passed = Passed(tree, o.cache / "lint/clang-tidy", version, tree.read(".clang-tidy"), inspect.getsource(check_clang_tidy))
    flags, paths = compile_flags(tree, o.build), new_files(tree, "c")
    old = {path for _, path, _ in old_files.entries(tree)}

    def lint(path):
        directory, words = flags_of(tree, flags, path)
        file, words = f"{tree.root}/{path}", [*words, *protobuf_flags(tree, o, path), "-w", "-xc", "-D__clang_analyzer__"]
        # The analyzer takes seconds for a file, so a file that has passed is not analysed again.
        options = [directory, *words]
        if passed.holds(path, options):
            return []
        rule = tool("clang", "-M", *words, file, cwd=directory, good=None)
        record = passed.record([os.path.join(directory, name) for name in shlex.split(rule.stdout.replace("\\\n", " "))[1:]], options)
        got = tool("clang-tidy", "--quiet", f"--config-file={tree.root}/.clang-tidy", file, "--", *words, cwd=directory, good=None)
        # The analyzer follows calls into old headers. A file that does not compile was not checked at all.
        every = findings(got, directory, tree)
        found = [(where, line, why.replace(",-warnings-as-errors", "")) for where, line, why in every
                 if where in paths or "clang-diagnostic-error" in why]
        if not found and rule.returncode == 0:
            # A finding in an old header counts as soon as that header leaves the list.
            if any(where in old for where, _, _ in every):
                record = passed.record([*record["inputs"], old_files.LIST], options)
            passed.keep(path, record)
        return found

    return side_by_side(lint, paths)


# ---- Python ----

def ruff(cache):
    """Returns the program. Debian has no package of it, so pip installs it at the first use."""
    requirements = HERE / "requirements.txt"
    home = cache / f"lint/ruff-{re.search(r'ruff==([0-9.]+)', requirements.read_text(encoding='utf-8'))[1]}"
    home.parent.mkdir(parents=True, exist_ok=True)
    with open(f"{home}.lock", "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # two tests may need it at the same time
        if not (home / "bin/ruff").exists():
            tool("pip", "install", "--quiet", "--no-deps", "--only-binary=:all:", "--upgrade", "--target", home, "--requirement", requirements)
    return home / "bin/ruff"


def check_ruff(tree, o):
    """ruff has nothing to say about new Python files"""
    program, paths = ruff(o.cache), new_files(tree, "python")
    if not paths:
        return []
    got = tool(program, "check", "--no-cache", "--config", ".ruff.toml", "--output-format=json", *paths, cwd=tree.root, good=(0, 1))
    return [(os.path.relpath(f["filename"], tree.root), f["location"]["row"], f"{f['message']} [{f['code']}]") for f in json.loads(got.stdout)]


def check_mypy(tree, o):
    """new Python files outside tests have type annotations, and mypy finds no error in them"""
    # mypy itself takes a second to find out that nothing has changed. Any Python file may be imported.
    inputs = [path for path in tree.paths if old_files.language(tree, path) == "python"]
    passed, found = Passed(tree, o.cache / "lint/mypy-passed", tool("mypy", "--version").stdout, inspect.getsource(check_mypy), inputs), []
    record = passed.record(inputs)
    # A folder at a time: scripts of different folders may have the same name.
    folders = defaultdict(list)
    for path in (path for path in new_files(tree, "python") if not path.startswith("tests/") and not passed.holds(path)):
        folders[os.path.dirname(path)].append(path)
    for paths in folders.values():
        got = tool("mypy", "--disallow-untyped-defs", "--follow-imports=silent", "--ignore-missing-imports", "--scripts-are-modules",
                   "--config-file=", f"--cache-dir={o.cache}/lint/mypy", *paths, cwd=tree.root, good=None)
        found += findings(got, tree.root, tree)
        for path in paths if got.returncode == 0 else ():
            passed.keep(path, record)
    return found


# ---- Rust ----

def rust_findings(tree, directory, messages):
    """Yields the places of rustc's messages. A message about a macro belongs to the file that has its text."""
    for m in messages:
        for span in m["spans"]:
            if span["is_primary"] and m["level"] in ("error", "warning"):
                code = f" [{m['code']['code']}]" if m["code"] else ""
                yield os.path.relpath(Path(directory, span["file_name"]), tree.root), span["line_start"], m["message"] + code


def json_lines(text):
    return [json.loads(line) for line in text.splitlines() if line.startswith("{")]


def clippy_of_crate(tree, crate, cache):
    """Returns the findings, and the files that the crate is made of."""
    target = cache / f"{crate.name}-target"
    if (crate / "build").is_file():  # it knows where the crate's dependencies are
        got = tool(crate / "build", "--clippy", target, good=None)
    else:
        got = tool("cargo", "clippy", "--all-targets", "--message-format=json", "--target-dir", target, cwd=crate, good=None)
    if got.returncode != 0:
        raise Broken(f"clippy cannot compile {os.path.relpath(crate, tree.root)}: " +
                     "".join(m["message"]["rendered"] for m in json_lines(got.stdout) if m.get("message", {}).get("level") == "error") + got.stderr[-2000:])
    lines, sources = json_lines(got.stdout), set()
    for made in (m for m in lines if m["reason"] == "compiler-artifact" and m["package_id"].startswith("path+")):
        rules = Path(made["filenames"][0])
        rules = rules.with_name(rules.stem.removeprefix("lib") + ".d")
        words = rules.read_text(encoding="utf-8").split() if rules.exists() else []
        words.append(made["target"]["src_path"])  # the rules of a build script have another name
        sources.update(os.path.relpath(crate / word, tree.root) for word in words)
    return list(rust_findings(tree, crate, (m["message"] for m in lines if m["reason"] == "compiler-message"))), sources


def belongs(tree, path, manifest):
    """Whether a file is in the folder of a crate, or is one of its programs."""
    crate = os.path.dirname(manifest)
    programs = tomllib.loads(tree.read(manifest)).get("bin", [])
    return path.startswith(crate + "/") or any(os.path.normpath(f"{crate}/{program.get('path')}") == path for program in programs)


def check_clippy(tree, o):
    """clippy has nothing to say about new Rust files"""
    tool("clippy-driver", "--version")
    # A definition of a service is input for a generator, and not a program.
    paths = [path for path in new_files(tree, "rust") if not path.endswith(".rpc.rs")]
    # This one needs the published crate, which takes minutes to build. tests/interop compiles it with clippy.
    paths = [path for path in paths if path != "tests/interop/typed/kv_client.rs"]
    found, alone = [], set(paths)
    for manifest in tree.files("/Cargo.toml"):
        if any(belongs(tree, path, manifest) for path in paths):
            of_crate, sources = clippy_of_crate(tree, Path(tree.root, manifest).parent, o.cache)
            found += [finding for finding in of_crate if finding[0] in paths]
            alone -= sources
    for path in sorted(alone):
        kind = "bin" if re.search(r"^fn main\(", tree.read(path), re.M) else "lib"
        with tempfile.TemporaryDirectory() as out:
            got = tool("clippy-driver", "--edition=2024", f"--crate-type={kind}", "--crate-name=alone", "--emit=metadata", "--error-format=json",
                       "--out-dir", out, path, cwd=tree.root, good=None)
        found += rust_findings(tree, tree.root, json_lines(got.stderr))
        if got.returncode != 0:
            found.append((path, 1, "no crate has this file, and it does not compile alone"))
    return found


def check_rustfmt(tree, _):
    """rustfmt has nothing to change in new Rust files"""
    tool("rustfmt", "--version")

    def lint(path):
        # From its input, rustfmt does not go on to the file's modules, which may be old.
        text = tree.read(path)
        got = tool("rustfmt", "--edition=2024", cwd=Path(tree.root, path).parent, stdin=text, good=None)
        if got.returncode != 0:
            return [(path, 1, got.stderr.strip()[:300])]
        same = os.path.commonprefix([text, got.stdout])
        return [] if text == got.stdout else [(path, same.count("\n") + 1, f"is not as rustfmt would have it: rustfmt --edition 2024 {path}")]

    return side_by_side(lint, new_files(tree, "rust"))


CHECKS = {name.removeprefix("check_"): function for name, function in list(globals().items()) if name.startswith("check_")}


def run(tree, name, o):
    """Runs one check and prints its findings. True if there are none."""
    try:
        found = sorted(set(CHECKS[name](tree, o)))
    except Broken as why:
        print(f"not ok {name}: {why}")
        return False
    for path, line, text in found:
        print(f"{path}:{line}: {text}")
    print(f"{'not ok' if found else 'ok'} {name}: {CHECKS[name].__doc__}" + (f" ({len(found)} found)" if found else ""))
    return not found


def main(args):
    if {"-h", "--help"} & set(args):
        print(__doc__, end="")
        return 0
    parser = argparse.ArgumentParser(usage=__doc__.removeprefix("usage: ").split("\n\n")[0])
    for option, default in (("--root", ""), ("--build", "build/clang"), ("--cache", "build")):
        parser.add_argument(option, type=lambda path: Path(path).resolve(), default=HERE.parents[1] / default)
    parser.add_argument("--follow-moves", action="store_true")
    parser.add_argument("checks", nargs="*")
    o = parser.parse_args(args)
    tree = Tree(o.root)
    if o.follow_moves:
        old_files.follow_moves(tree)
        return 0
    names = list(CHECKS) if o.checks == ["all"] else o.checks
    if not names or set(names) - set(CHECKS):
        parser.error(f"name checks, of {', '.join(CHECKS)}; or all")
    return 0 if all([run(tree, name, o) for name in names]) else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
