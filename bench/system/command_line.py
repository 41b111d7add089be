"""Reads the command line of a program of bench."""
import argparse
import os
import sys
from pathlib import Path

# A program starts itself again in the build environment, in the root of the tree.
STARTED_IN = os.environ.setdefault("RN_STARTED_IN", os.getcwd())
RESULT_FILES = []  # that the command line names


def result_file(text):
    """The type of an option that names a file to write. A file that cannot be written is refused now, and
    not after the measurement. Returns its absolute path."""
    path = Path(STARTED_IN, text).resolve()
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
    except OSError as why:
        raise argparse.ArgumentTypeError(f"cannot make the directory {path.parent}: {why.strerror}") from None
    if path.is_dir() or not os.access(path if path.exists() else path.parent, os.W_OK):
        raise argparse.ArgumentTypeError(f"cannot write {path}: " + ("it is a directory" if path.is_dir() else "no permission"))
    RESULT_FILES.append(str(path))
    return str(path)


class Parser(argparse.ArgumentParser):
    """A mistake gives one short error, a hint at --help, and exit status 2. -h and --help print `text`, if there is one."""

    def __init__(self, text=None):
        super().__init__(prog=sys.argv[0], description=text, add_help=bool(text))

    def format_help(self):
        return self.description

    def error(self, message):
        self.exit(2, f"{self.prog}: {message}\nTry '{self.prog} --help' for more information.\n")
