"""The list of the C, Python and Rust files that commit 3d5437c had. The linters leave these alone."""
import os
import re
import subprocess

LIST = "tests/tidy/old_files.txt"
COMMIT = "3d5437c"
# For a tree without its history, such as a shallow clone: the list never has more files than it had.
FILES_MAX = 1246


def language(tree, path):
    """Returns "c", "python", "rust", or None."""
    by_ending = {".c": "c", ".h": "c", ".py": "python", ".rs": "rust"}.get(os.path.splitext(path)[1])
    if by_ending or "/corpus/" in path:
        return by_ending
    with open(os.path.join(tree.root, path), "rb") as f:
        return "python" if re.match(rb"#!.*\bpython", f.readline(200)) else None


def entries(tree):
    """Yields the line number, the path, and the path in the commit."""
    for number, line in enumerate(tree.read(LIST).splitlines(), 1):
        if line.strip() and not line.startswith("#"):
            yield number, line.split()[0], line.split()[-1]


def new_files(tree, wanted):
    """The files of a language that are not in the list."""
    old = {path for _, path, _ in entries(tree)}
    return [path for path in tree.paths if path not in old and language(tree, path) == wanted]


def git(tree, *words):
    """Returns the lines of the output. None if the tree has no history that reaches the commit."""
    if not os.path.exists(os.path.join(tree.root, ".git")):
        return None
    got = subprocess.run(["git", "-c", "safe.directory=*", "-C", tree.root, *words], capture_output=True, text=True, check=False)
    return got.stdout.splitlines() if got.returncode == 0 else None


def always_listed(tree):
    """The files that each committed version of the list had, by their paths in the commit. None without a history."""
    versions = [git(tree, "show", f"{commit}:{LIST}") for commit in git(tree, "log", "--format=%H", "--", LIST) or []]
    origins = [{line.split()[-1] for line in lines if line.strip() and not line.startswith("#")} for lines in versions if lines is not None]
    return set.intersection(*origins) if origins else None


def faults(tree):
    """Yields the line number and the text of each fault of the list."""
    had = git(tree, "ls-tree", "-r", "--name-only", COMMIT)
    present, seen, listed = set(tree.paths), set(), always_listed(tree)
    for number, path, origin in entries(tree):
        if path not in present:
            yield number, f"{path} is gone: tests/tidy/lint.py --follow-moves updates the list"
        elif origin in seen:
            yield number, f"{origin} is in the list twice: of a file that is split, only one part stays old"
        elif had is not None and origin not in had:
            yield number, f"{COMMIT} did not have {origin}: a new file has to pass the linters"
        elif path != origin and origin in present:
            yield number, f"{origin} has not moved: it is still there"
        elif listed is not None and origin not in listed:
            yield number, f"{origin} has left the list before, and the list only shrinks"
        seen.add(origin)
    if len(seen) > FILES_MAX:
        yield 1, f"the list has {len(seen)} files, and {COMMIT} had {FILES_MAX}: a new file has to pass the linters"


def follow_moves(tree):
    """Writes the list again: a file that git finds moved gets its new path, and a removed one leaves the list."""
    renames = [git(tree, "diff", "--name-status", "--find-renames", "-l0", "--diff-filter=R", since) for since in ("HEAD", COMMIT)]
    if None in renames:
        raise SystemExit(f"moves can be followed only in a clone that has the commit {COMMIT}")
    since_head, since_commit = (dict(line.split("\t")[1:] for line in lines) for lines in renames)
    present = set(tree.paths)
    now = [(path if path in present else since_head.get(path) or since_commit.get(origin), origin) for _, path, origin in entries(tree)]
    head = [line for line in tree.read(LIST).splitlines() if line.startswith("#")]
    lines = sorted(path if path == origin else f"{path} {origin}" for path, origin in now if path)
    with open(os.path.join(tree.root, LIST), "w", encoding="utf-8") as f:
        f.write("\n".join(head + lines) + "\n")
