"""The names that programs take, or that files have. Each kind has two functions: one lists the names
that this tree declares, and one says which of some names the build really accepts."""

import json
import os
import re
import subprocess
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from nodes import BUILD, check, run
from python_api import accepted_python, declared_python

MADE_UP = "madeupname"  # each probe has to refuse it, or the probe is blind


def said(*command):
    """All that a program prints, whatever its exit status."""
    return subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, timeout=120, check=False).stdout


def passing(names, probe):
    with ThreadPoolExecutor(4) as pool:
        return {name for name, ok in zip(names, pool.map(probe, names), strict=True) if ok}


# ---- keys: "director.routes[].strategy"; with a word that it takes: "tls.groups[] X25519" ----

def declared_keys(schema="lib/schema"):
    text = Path(schema, "config.def").read_text()
    sets = re.findall(r'^RN_CHOICE\((\w+), +"([^"]+)"', Path(schema, "choices.def").read_text(), re.M)
    for name, file in (("DRIVER", "drivers.def"), ("STRATEGY", "strategies.def")):
        sets += [(name, word) for word in re.findall(rf"^RN_{name}\((\w+),", Path(schema, file).read_text(), re.M)]
    rows = [(kind, *fields.split(", ")) for kind, fields in re.findall(r"^RN_(\w+)\((\w+, \w+, .*)", text, re.M)]
    places = {row[5]: f"{row[1]}.{row[2]}[]" for row in rows if row[0] == "ITEM_LIST"}
    for kind, section, key, _, *more in rows:
        path = f"{places.get(section, section)}.{key}"
        yield path
        if kind == "ENUM":
            yield from (f"{path} {word}" for name, word in sets if name == more[0])
        elif kind == "ENUM_LIST":
            yield from (f"{path}[] {word}" for name, word in sets if name == more[1])
        elif kind in ("UINT", "SIZE", "RATE", "DURATION", "DELAY") and more[0] != '""':
            yield f"{path} {more[0][1:-1]}"


def mistakes(values):
    """What rpcnetd --check says about a file with these values, by the path of each key."""
    root = {}
    for path, value in values.items():
        *parents, last = path.split(".")
        at = root
        for parent in parents:
            at = at.setdefault(parent[:-2], [{}])[0] if parent.endswith("[]") else at.setdefault(parent, {})
        at[last.removesuffix("[]")] = [value] if last.endswith("[]") else value
    with tempfile.NamedTemporaryFile("w", suffix=".yaml") as file:
        file.write(re.sub(r'"(?!null")([\w-]+)"', r"\1", json.dumps(root, indent=1)))  # words as people write them
        file.flush()
        lines = said(f"{BUILD}/control/rpcnetd", "--check", "--config", file.name).replace("[0]", "[]")
    return re.findall(r"^\S+:\d+:\d+: (\S+): (.*)", lines, re.M)


def accepted_keys(names):
    """One file tries many names, but fewer than rpcnetd reports mistakes. A key gets a value that is
    wrong for all keys: only its name matters."""
    found, left = set(), sorted(names, key=lambda name: (" " in name, name))
    while left:
        batch = {}
        for name in left:
            path, _, word = name.partition(" ")
            within = any(path.startswith(f"{other}[") or other.startswith(f"{path}[") for other in batch)
            if len(batch) < 40 and path not in batch and not within:
                batch[path] = name, word or [[0]]
        last = {f"plugins.{MADE_UP}": 0} | ({} if "plugins.memory" in batch else {"plugins.memory": MADE_UP})
        told = mistakes({path: value for path, (_, value) in batch.items()} | last)
        unknown = {path for path, text in told if re.search("(?<!has )no such key", text)}  # a driver may lack a known key

        def refused(path, word, told=told, unknown=unknown):
            return any(re.match(re.escape(key) + r"($|[.\[])", path) for key in unknown) or any(
                key == path and f'found "{word}"' in text for key, text in told)

        check(all(refused(*one) for one in last.items()), f"the probe of keys misses made-up names: {told}")
        found |= {name for path, (name, value) in batch.items() if not refused(path, value)}
        tried = {name for name, _ in batch.values()}
        left = [name for name in left if name not in tried]
    return found


# ---- command lines: "rpcnetctl block add", "rpcnetctl trace --count VALUE", "rpcnetd -k" ----

PROGRAMS = {
    "rpcnetd": f"{BUILD}/control/rpcnetd",
    "rpcnetctl": f"{BUILD}/tools/rpcnetctl",
    "rpcnet-call": f"{BUILD}/tools/rpcnet-call",
    "rpcnet-bench": f"{BUILD}/tools/bench/rpcnet-bench",
    "rpcnet-gen": f"{BUILD}/tools/rpcnet-gen/rpcnet-gen",
    "rpcnet-gateway": f"{BUILD}/gateway/rpcnet-gateway",
    "rpcnet-attach": f"{BUILD}/attach/rpcnet-attach",
    "rpcnet-certs": "tools/certs",
    "rpcnet-cluster": "tools/cluster",
    "cluster-install": "tools/lib/cluster-install",
}
REFUSAL = re.compile(r"(unrecognized|invalid|unknown) option|is not an option|there is no (command|option)|is not a mode|"
                     r"requires an argument|doesn't allow an argument|is ambiguous")


def options_in(text):
    for letter, name, value in re.findall(r"^ {2,6}(?:(-\S), )?(--[\w-]+)([= ]\[?[A-Z])?", text, re.M):
        yield from (word + (" VALUE" if value else "") for word in (letter, name) if word)


def ctl_forms(text):
    """The commands in a help of rpcnetctl, with their fixed first operands."""
    return set(re.findall(r"^  ([a-z]+(?: [a-z]+\b)?)", text, re.M))


def declared_commands():
    for program, path in PROGRAMS.items():
        text = said(path, "--help")
        yield from (f"{program} {option}" for option in options_in(text))
        if program == "rpcnet-bench":
            yield from (f"{program} {mode}" for mode in re.findall(r"^([a-z]+)  +\S", text, re.M))
    text = said(PROGRAMS["rpcnetctl"], "help")
    common = set(options_in(text))
    yield from (f"rpcnetctl {form}" for form in ctl_forms(text))
    for command in {form.split()[0] for form in ctl_forms(text)}:
        own = set(options_in(said(PROGRAMS["rpcnetctl"], "help", command))) - common
        yield from (f"rpcnetctl {command} {option}" for option in own)


def takes_line(name):
    """No probe does any work: it ends with --help, lacks an operand, or has too many."""
    program, *words = name.replace("VALUE", "1").split()
    path, has_option = PROGRAMS[program], any(word.startswith("-") for word in words)
    if program in ("rpcnet-certs", "rpcnet-cluster", "cluster-install"):
        return subprocess.run([path, *words, "--help"], capture_output=True, check=False).returncode == 0
    if program == "rpcnetctl" and len(words) == 2 and not has_option:
        return " ".join(words) in ctl_forms(said(path, "help", words[0]))
    if program == "rpcnetctl" and not words[0].startswith("-"):
        return not REFUSAL.search(said(path, "--socket", os.devnull, *words, *["x"] * 40))
    return not REFUSAL.search(said(path, *words, *(["--help"] if has_option else [])))


def accepted_commands(names):
    made_up = [f"{program} --{MADE_UP}" for program in PROGRAMS]
    made_up += [f"rpcnetctl {MADE_UP}", f"rpcnetctl block {MADE_UP}", "rpcnetctl drain --lcore VALUE", f"rpcnet-bench {MADE_UP}"]
    blind = passing(made_up, takes_line)
    check(not blind, f"the probe of command lines misses made-up names: {blind}")
    return passing(list(names), takes_line)


# ---- scripts of the tree: "tools/demo --chaos". They start containers, so their text has to do ----

SCRIPTS = ["bench/run", *(f"tools/{name}" for name in ("demo", "deps", "gen-docs", "image", "in-env", "package", "pgo", "shell", "test", "topology", "wheel"))]


def declared_scripts():
    for script in SCRIPTS:
        yield script
        yield from (f"{script} {option}" for option in re.findall(r"(?:^  |\[|\| )(--[a-z][\w-]+)", said(script, "--help"), re.M))


def text_has(name):
    path, _, word = name.partition(" ")
    return Path(path).is_file() and re.search(re.escape(word) + r"(?![\w-])", Path(path).read_text()) is not None


def accepted_scripts(names):
    return set(filter(text_has, names))


# ---- symbols, and the environment variables that a file reads: "app/librpcnet-app.so rpcnet_call_end" ----

# The lists name each library as the releases built it, without sdk/.
LINKED = ["client/librpcnet.so", "app/librpcnet-app.so", "lib/codec/librpcnet-codec.a", "testing/librpcnet-testing.a", "dataplane/rpcnet-dataplane"]


def placed(file):
    return f"sdk/{file}" if Path("sdk", file).parent.is_dir() else file


def declared_symbols():
    in_headers = set(re.findall(r"\brpcnet_\w+", "".join(path.read_text() for path in Path("include/rpcnet").glob("*.h"))))
    for file in LINKED:
        table = run("nm", "--defined-only", "--extern-only" if file.endswith(".a") else "--dynamic", f"{BUILD}/{placed(file)}")
        yield from (f"{file} {name}" for name in re.findall(r" [TDRB] (\w+)", table) if name in in_headers)


def accepted_symbols(names):
    return set(names) & set(declared_symbols())


def declared_variables():
    for file in LINKED[:2]:
        yield from (f"{file} {name.decode()}" for name in re.findall(rb"(?<=\0)RPCNET_[A-Z_]+(?=\0)", Path(BUILD, placed(file)).read_bytes())
                    if any(name + b'")' in path.read_bytes() for folder in (Path(placed(file)).parent, Path("lib/sys")) for path in folder.glob("*.c")))


def accepted_variables(names):
    return {name for name in names if name.split()[1].encode() + b"\0" in Path(BUILD, placed(name.split()[0])).read_bytes()}


# ---- macros: "plugin.h RPCNET_SERVICE(,)", with a comma between parameters ----

def declared_macros():
    for header in Path("include/rpcnet").glob("*.h"):
        own = set(re.findall(r"^# *define (RPCNET_\w+)", header.read_text(), re.M))
        defined = run("cc", "-E", "-dM", "-Iinclude", header)
        for name, parameters, value in re.findall(r"^#define (RPCNET_\w+)(\(.*?\))? ?(.*)", defined, re.M):
            if name in own:  # a node loads only plugins of its own major version
                yield f"{header.name} {name}{re.sub(r'[^(,)]', '', parameters)}" + (f" {value}" if name.endswith("ABI_MAJOR") else "")


def accepted_macros(names):
    return set(names) & set(declared_macros())


KINDS = {
    "keys": (declared_keys, accepted_keys),
    "commands": (declared_commands, accepted_commands),
    "scripts": (declared_scripts, accepted_scripts),
    "symbols": (declared_symbols, accepted_symbols),
    "variables": (declared_variables, accepted_variables),
    "macros": (declared_macros, accepted_macros),
    "python": (declared_python, accepted_python),
}
