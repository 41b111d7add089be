#!/usr/bin/env python3
"""usage: test_lint.py CACHE_DIRECTORY

Tests that each check of lint.py fails for a fault in a new file, and not for the same fault in an old one."""
import json
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from old_files import COMMIT, LIST

ROOT, CACHE = Path(__file__).resolve().parents[2], Path(sys.argv[1]).resolve()
NULL_READ = "static inline int f(void) {\n  int *p = 0;\n  return *p;\n}\n"
DIVIDES = '#include "old.h"\nint g(int a) { return a / divisor(); }\n'
DIVISOR = "static inline int divisor(void) { return %d; }\n"
NEEDLESS_RETURN = "pub fn f() -> u8 {\n    return 1;\n}\n"
CRATE = {"made_up/Cargo.toml": '[package]\nname = "made_up"\nedition = "2024"\n', "made_up/src/lib.rs": "pub mod new;\n"}

# The check, a file, a text that is wrong, what the check has to print, and other files.
WRONG = [
    ("clang_tidy", "lib/new.c", NULL_READ, "lib/new.c:3: Dereference of null pointer", {}),
    ("clang_tidy", "lib/new.h", NULL_READ, "lib/new.h:3: Dereference of null pointer", {}),
    ("clang_tidy", "tests/new.c", "unsigned long f(void) { return sizeof(sizeof(int)); }\n", "bugprone-sizeof-expression", {}),
    ("clang_tidy", "lib/new.c", '#include "missing.h"\n', "lib/new.c:1: 'missing.h' file not found", {}),
    ("clang_tidy", "examples/new.c", NULL_READ, "examples/new.c:3: Dereference of null pointer", {}),
    ("ruff", "tests/new.py", "import os\n", "tests/new.py:1: `os` imported but unused", {}),
    ("ruff", "tools/new", "#!/usr/bin/env python3\nprint(x)\n", "tools/new:2: Undefined name `x`", {}),
    ("mypy", "tools/new.py", "def f(a: int) -> str:\n    return a\n", "tools/new.py:2: Incompatible return value type", {}),
    ("mypy", "tools/new", "#!/usr/bin/env python3\ndef f(a):\n    return a\n", "tools/new:2: Function is missing a type annotation", {}),
    ("clippy", "made_up/src/new.rs", NEEDLESS_RETURN, "made_up/src/new.rs:2: unneeded `return`", CRATE),
    ("clippy", "lib/new.rs", NEEDLESS_RETURN, "lib/new.rs:2: unneeded `return`", {}),
    ("clippy", "made_up/src/stray.rs", NEEDLESS_RETURN, "made_up/src/stray.rs:2: unneeded `return`", {**CRATE, "made_up/src/new.rs": "\n"}),
    ("rustfmt", "lib/new.rs", "\nfn  f() {}\n", "lib/new.rs:1: is not as rustfmt would have it", {}),
]


class Lint(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        command = {"directory": str(self.root), "file": "lib/old.c", "command": "cc -std=c17 -c lib/old.c"}
        self.write({"lib/old.c": NULL_READ, "build/compile_commands.json": json.dumps([command]), LIST: "lib/old.c\n"})
        for name in ".clang-tidy", ".ruff.toml":
            shutil.copy(ROOT / name, self.root)

    def write(self, files):
        for path, text in files.items():
            (self.root / path).parent.mkdir(parents=True, exist_ok=True)
            (self.root / path).write_text(text, encoding="utf-8")

    def lint(self, *words, **options):
        done = subprocess.run([sys.executable, ROOT / "tests/tidy/lint.py", "--root", self.root, "--build", self.root / "build", "--cache", CACHE, *words],
                              capture_output=True, text=True, check=False, **options)
        return done.returncode, done.stdout + done.stderr

    def tidy(self, check, **options):
        done = subprocess.run([sys.executable, ROOT / "tests/tidy/tidy.py", "--root", self.root, check], capture_output=True, text=True, check=False, **options)
        return done.returncode, done.stdout + done.stderr

    def git(self, *words):
        subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@example.com", *words], cwd=self.root, check=True, capture_output=True)

    def only_the_version_of(self, tool):
        """An environment in which the tool tells its version, and fails at anything else."""
        self.write({f"build/bin/{tool}": f'#!/bin/sh\n[ "$1" = --version ] && exec {shutil.which(tool)} "$1"\nexit 3\n'})
        (self.root / "build/bin" / tool).chmod(0o755)
        return {**os.environ, "PATH": f"{self.root}/build/bin:{os.environ['PATH']}"}

    def assert_fails(self, result, reason):
        self.assertEqual((result[0], reason in result[1]), (1, True), result[1])

    def test_a_fault_fails_in_a_new_file_and_not_in_an_old_one(self):
        for check, path, text, reason, others in WRONG:
            with self.subTest(reason):
                self.setUp()
                self.write({path: text, **others})
                self.assert_fails(self.lint(check), reason)
                self.write({LIST: f"lib/old.c\n{path}\n"})
                self.assertEqual(self.lint(check)[0], 0)

    def test_a_file_that_has_passed_is_checked_again_only_when_what_it_reads_changes(self):
        cases = [
            (self.lint, "clang_tidy", "clang-tidy", {"lib/new.c": DIVIDES, "lib/old.h": DIVISOR % 1}, {"lib/old.h": DIVISOR % 0}, "lib/new.c:2: Division by zero"),
            (self.lint, "clang_tidy", "clang-tidy", {"lib/new.c": DIVIDES, "include/old.h": DIVISOR % 1}, {"lib/old.h": DIVISOR % 0}, "lib/new.c:2: Division by zero"),
            (self.lint, "clang_tidy", "clang-tidy", {"lib/new.c": "int Name;\n"}, {".clang-tidy": "Checks: cppcoreguidelines-*\nWarningsAsErrors: '*'\n"}, "lib/new.c:1:"),
            (self.lint, "mypy", "mypy", {"tools/new.py": "import other\nA: int = other.B\n", "tools/other.py": "B = 1\n"}, {"tools/other.py": "B = 'b'\n"},
             "tools/new.py:2: Incompatible types"),
            (self.tidy, "shell", "shellcheck", {"x": '#!/bin/sh\n. ./y.sh\necho "$a"\n', "y.sh": "#!/bin/sh\nexport a=1\n"}, {"y.sh": "#!/bin/sh\n"}, "x:3:"),
            (self.tidy, "format", "clang-format", {".clang-format": "IndentWidth: 2\n"}, {".clang-format": "IndentWidth: 4\n"}, "lib/old.c:1:"),
        ]
        for run, check, tool, right, change, reason in cases:
            with self.subTest(check=check, change=change):
                self.setUp()
                self.write({LIST: "include/old.h\nlib/old.c\nlib/old.h\n", **right})
                broken = self.only_the_version_of(tool)
                self.assertEqual(run(check, env=broken)[0], 1)
                self.assertEqual(run(check)[0], 0)
                self.assertEqual(run(check, env=broken)[0], 0)
                self.write(change)
                self.assert_fails(run(check), reason)
                self.assertEqual(run(check, env=broken)[0], 1)  # a failure is not remembered as a pass

    def test_a_file_that_git_does_not_track_yet_is_checked(self):
        self.git("init")
        self.git("add", ".")
        self.write({"tools/new.py": "import os\n"})
        self.assert_fails(self.lint("ruff"), "tools/new.py:1:")

    def test_python_of_tests_needs_no_annotations(self):
        self.write({"tests/new.py": "def f(a):\n    return a\n"})
        self.assertEqual(self.lint("mypy")[0], 0)

    def test_a_file_that_has_left_the_list_cannot_come_back(self):
        for words in ("init",), ("add", "."), ("commit", "-m", "old"), ("tag", COMMIT):
            self.git(*words)
        for text, status in ("", 0), ("lib/old.c\n", 1):
            self.write({LIST: text})
            self.assertEqual(self.lint("old_files")[0], status)
            self.git("commit", "-am", "change the list")
        self.assert_fails(self.lint("old_files"), "lib/old.c has left the list before")

    def test_a_missing_tool_fails(self):
        result = self.lint("--cache", self.root / "build", "all", env={**os.environ, "PATH": str(self.root)})
        for check, tool in ("clang_tidy", "clang-tidy"), ("ruff", "pip"), ("mypy", "mypy"), ("clippy", "clippy-driver"), ("rustfmt", "rustfmt"):
            self.assert_fails(result, f"not ok {check}: {tool} is missing")

    def test_the_list_follows_moves_and_takes_no_new_file(self):
        self.write({"lib/gone.c": "", LIST: "# Text.\nlib/gone.c\nlib/old.c\n"})
        for words in ("init",), ("add", "."), ("commit", "-m", "old"), ("tag", COMMIT), ("mv", "lib/old.c", "moved.c"), ("rm", "lib/gone.c"):
            self.git(*words)
        self.assert_fails(self.lint("old_files"), "lib/old.c is gone")
        self.lint("--follow-moves")
        self.assertEqual((self.root / LIST).read_text(encoding="utf-8"), "# Text.\nmoved.c lib/old.c\n")
        self.assertEqual(self.lint("old_files")[0], 0)
        for line, reason in ("new.c", "did not have new.c"), ("new.c lib/old.c", "in the list twice"), ("new.c .ruff.toml", "has not moved"):
            self.write({"new.c": "", LIST: f"moved.c lib/old.c\n{line}\n"})
            self.assert_fails(self.lint("old_files"), reason)


unittest.main(argv=sys.argv[:1])
