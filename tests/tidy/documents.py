"""Checks that documents are true: their links, names, commands, examples and results."""
import os
import re
import subprocess

import shell_words
from commands import OURS, Commands
from tree import line_of

FENCE = re.compile(r"^( *)```([^\n]*)\n(.*?)^ *```$", re.M | re.S)
GENERATED = "<!-- Made from "
MANUAL_WORDS_MAX = 70_000
CHANGELOG_WORDS_MAX = 3_000
ROOMS = ("attach", "bench", "cluster", "control", "dataplane", "debian", "docker", "docs", "examples", "gateway", "include", "lib", "sdk", "subprojects", "tests", "tools")


def documents(tree):
    for path in tree.files(".md"):
        yield path, tree.read(path)


def blocks(text):
    """Yields (line of its first line, info string, content) of each code block."""
    for m in FENCE.finditer(text):
        yield line_of(text, m.start(3)), m[2].strip(), re.sub(f"^{m[1]}", "", m[3], flags=re.M)


def prose(text):
    """The text with blanks in place of code blocks, so that lines keep their numbers."""
    return FENCE.sub(lambda m: re.sub(r"[^\n]", " ", m.group()), text)


def spans(text):
    """Yields (line, content) of each piece of `code` within the prose."""
    text = prose(text)
    for m in re.finditer(r"`([^`\n]+)`", text):
        yield line_of(text, m.start()), m[1].replace("\\|", "|")


def check_volume(tree):
    """the written pages in docs have at most 70,000 words together, and the changelog has at most 3,000"""
    words = {path: len(text.split()) for path, text in documents(tree) if GENERATED not in text}
    manual = sum(count for path, count in words.items() if path.startswith("docs/"))
    if manual > MANUAL_WORDS_MAX:
        yield "docs/index.md", 1, f"the written pages have {manual} words: remove what is said twice, or what a header says"
    if words.get("CHANGELOG.md", 0) > CHANGELOG_WORDS_MAX:
        yield "CHANGELOG.md", 1, f"it has {words['CHANGELOG.md']} words: keep only the required actions of older releases"


# ---- links ----


def anchor(heading):
    """The anchor that GitHub makes from a heading."""
    return re.sub(r"[^\w\- ]", "", heading.strip().lower()).replace(" ", "-")


def headings(text):
    return re.findall(r"^#+ +(.*)$", prose(text), re.M)


def check_links(tree):
    """links in documents, and references to documents, lead to something"""
    texts = dict(documents(tree))
    anchors = {path: {anchor(h) for h in headings(text)} for path, text in texts.items()}
    for path, text in texts.items():
        for m in re.finditer(r"\]\(([^)#\s]*)(?:#([^)\s]*))?\)", prose(text)):
            to = os.path.normpath(os.path.join(os.path.dirname(path), m[1])) if m[1] else path
            if m[1].startswith(("http:", "https:")):
                continue
            if not os.path.exists(os.path.join(tree.root, to)):
                yield path, line_of(text, m.start()), f"a link to {m[1]}, which is not there"
            elif m[2] and m[2] not in anchors.get(to, ()):
                yield path, line_of(text, m.start()), f"a link to {to}#{m[2]}: no such heading"
    for path in tree.paths:
        if path.startswith("tests/tidy/") or path in texts or not tree.is_text(path):
            continue
        text = tree.read(path)
        # Messages cite a page by its path or by its name alone.
        for m in re.finditer(r'(\bdocs/[\w/-]+\.md|(?<=[ (])[a-z][\w-]*\.md\b)(?:, "([^"\n]+)")?', text):
            page = next((p for p in texts if m[1] in (p, os.path.basename(p))), None)
            if page is None:
                yield path, line_of(text, m.start()), f"{m[1]} is not there"
            elif m[2] and anchor(m[2]) not in anchors[page]:
                yield path, line_of(text, m.start()), f"{m[1]} has no heading {m[2]}"


# ---- names ----


class Schema:
    """Configuration keys and counters, as lib/schema declares them."""

    def __init__(self, tree):
        paths = set(tree.paths)
        config = tree.read("lib/schema/config.def") if "lib/schema/config.def" in paths else ""
        self.keys, self.items = {}, {}
        for section, key in re.findall(r"^RN_\w+\((\w+),\s*(\w+),\s*(?:NOW|CONN|CONTROL|START)\b", config, re.M):
            self.keys.setdefault(section, set()).add(key)
        for section, key, item in re.findall(r"^RN_ITEM_LIST\((\w+),\s*(\w+),\s*\w+,\s*\w+,\s*(\w+)", config, re.M):
            self.items[section, key] = item
        self.names = {section: set(keys) for section, keys in self.keys.items()}
        old = tree.read("lib/schema/deprecated_keys.def") if "lib/schema/deprecated_keys.def" in paths else ""
        for section, key in re.findall(r"^RN_OLD_\w+\((\w+), (\w+)", old, re.M):
            self.names.setdefault(section, set()).add(key)
        for path in tree.files(".def"):
            if not path.startswith("lib/schema/metrics/"):
                continue
            text, group = tree.read(path), os.path.basename(path).removesuffix(".def")
            self.names.setdefault(group, set()).update(re.findall(r"^RN_METRIC\((\w+)", text, re.M))
            for group, name in re.findall(r"^RN_EXPOSED\((\w+), (\w+)", text, re.M):
                self.names.setdefault(group, set()).add(name)


def names_of_doctor(tree, schema):
    """The checks of rpcnetctl doctor read keys and counters by name. A wrong name would read as 0."""
    for path in tree.files(".c", ".def"):
        text = tree.read(path) if path.startswith(("tools/ctl/doctor/", "lib/schema/findings.def")) else ""
        for m in re.finditer(r'["`]([a-z_]+)\.([a-z0-9_]+)["`]', text):
            if m[2] not in schema.names.get(m[1], ()):
                yield path, line_of(text, m.start()), f"{m[1]}.{m[2]}: no such key or counter"


def check_names(tree):
    """files, configuration keys, counters and metrics that documents name exist"""
    schema, paths = Schema(tree), set(tree.paths)
    yield from names_of_doctor(tree, schema)
    known = "".join(tree.read(p) for p in tree.paths if p == "docs/reference/metrics.md" or p.startswith(("include/", "sdk/cmake/")))
    for path, text in documents(tree):
        if GENERATED in text:
            continue
        for line, code in spans(text):
            key = re.match(r"([a-z]+)\.([a-z][a-z0-9_]*)(?=$|:|\[\])", code)
            if key and key[1] in schema.names and key[2] not in schema.names[key[1]] and key[2] not in ("c", "h", "md", "yaml", "yml", "def", "key", "crt"):
                yield path, line, f"{key.group()}: no such key or counter"
            for name in re.findall(r"\b(?:rpc|rpcnet|pool|cluster)_[a-z0-9_]+\b(?![.:])", code):
                if re.sub("_(bucket|count|sum)$", "", name) not in known:
                    yield path, line, f"{name}: no such metric or function"
            if re.fullmatch(r"(?:%s)/[\w./-]+" % "|".join(ROOMS), code) and not re.search(r"[A-Z]{3}|\.\.\.", code):
                if not {code, code + ".c"} & paths and not any(p.startswith(code.rstrip("/") + "/") for p in paths):
                    yield path, line, f"{code}: no such file"


# ---- commands ----


def wrong_mark(tree, info, content):
    """Returns what is wrong with the fence of a block of commands, or None. tests/system/documented.py
    explains the marks."""
    mark = re.fullmatch(r"sh(?: interop| run by (\S+))?", info)
    if mark is None:
        return f"{info}: no such mark"
    if mark[1] is None:
        return None
    text = tree.read(mark[1]) if mark[1] in tree.paths else ""
    for line in content.split("\n"):
        for words in shell_words.commands(line):
            program = next(w for w in words if w != "tools/in-env" and not w.startswith("-"))
            if program not in text:
                return f"{mark[1]} does not run {program}"
    return None


def check_commands(tree):
    """commands in documents exist, and have the options that they are given"""
    known = Commands(tree)

    def wrong(line):
        try:
            return [why for words in shell_words.commands(line) for why in known.objections(words)]
        except ValueError as why:
            return [str(why)]

    for path, text in documents(tree):
        for first, info, content in blocks(text):
            if info.split(" ")[0] != "sh":
                for n, line in enumerate(content.split("\n")):
                    if info in ("", "bash", "console", "shell") and OURS.match(line.removeprefix("$ ").split(" ")[0]):
                        yield path, first + n, "a command in a block that is not marked as sh"
                continue
            if why := wrong_mark(tree, info, content):
                yield path, first, why
            for n, line, *rest in shell_words.logical_lines(content):
                for why in [] if rest else wrong(line):
                    yield path, first + n, why
        for line, code in spans(text):
            if " " in code and OURS.match(code.split(" ")[0]):
                # Prose names a compiled program by its path within a build directory.
                build = "build/release/" if code.split(" ")[0] + ".c" in known.paths else ""
                for why in wrong(build + code.replace("...", "")):
                    yield path, line, why


# ---- examples ----


def squeeze(text):
    """C or Rust without the layout, and without the stars before each line of a comment."""
    return re.sub(r"\s+", " ", re.sub(r"^ \*", "", text, flags=re.M)).strip()


def wrong_keys(schema, given, section=None, where=""):
    """Yields the keys of a node's configuration that do not exist."""
    for key, value in (given or {}).items():
        if section is None:
            if key in schema.keys:
                yield from wrong_keys(schema, value, key, f"{key}.")
            else:
                yield key
        elif key not in schema.keys[section]:
            yield where + str(key)
        elif (section, key) in schema.items:
            for item in value:
                yield from wrong_keys(schema, item, schema.items[section, key], f"{where}{key}[].")


def configurations(text):
    """Yields (line, content) of each configuration of a node, also of those that commands write."""
    for first, info, content in blocks(text):
        if info == "yaml":
            yield first, content
        elif info.startswith("sh"):
            for n, *rest in shell_words.logical_lines(content):
                if len(rest) == 2 and rest[0].endswith(".yaml"):
                    yield first + n, rest[1]


def wrong_yaml(schema, text):
    import yaml

    try:
        return [f"{key}: no such configuration key" for key in wrong_keys(schema, yaml.safe_load(text))]
    except (yaml.YAMLError, AttributeError) as why:
        return [f"no configuration: {' '.join(str(why).split())}"]


def check_examples(tree):
    """code in documents is a piece of a file that is compiled; configurations have keys that exist"""
    schema = Schema(tree)
    sources = [squeeze(tree.read(p)) for p in tree.files(".c", ".h", ".rs") if p.startswith(("examples/", "include/"))]
    for path, text in documents(tree):
        if GENERATED in text:
            continue
        for first, info, content in blocks(text):
            if info in ("c", "rust") and not any(squeeze(content) in s for s in sources):
                yield path, first, "code that is in no file of examples or include"
        for line, content in configurations(text):
            for why in wrong_yaml(schema, content):
                yield path, line, why


# ---- results ----


TABLE = "bench/results/table"


def check_results(tree):
    """the figures of the README and of sizing.md, the page of benchmarks, its tables and its plots are what bench/results/table makes"""
    if TABLE not in tree.paths:
        for path, text in documents(tree):
            if "<!-- results -->" in text or f"by {TABLE}" in text:
                yield path, 1, f"it has results, but {TABLE} is not there"
        return
    got = subprocess.run([os.path.join(tree.root, TABLE), "--check"], capture_output=True, text=True, check=False)
    for path in got.stdout.splitlines():
        yield path, 1, f"out of date: {TABLE} --write"
    if got.returncode != 0 and not got.stdout:
        yield TABLE, 1, f"it fails: {got.stderr.strip()[-300:]}"
