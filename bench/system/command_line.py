"""Reads the command line of a program of bench."""
import argparse
import sys


class Parser(argparse.ArgumentParser):
    """A mistake gives one short error, a hint at --help, and exit status 2. With -h or --help the
    option `help` is true: the program prints its help itself."""

    def __init__(self):
        super().__init__(prog=sys.argv[0], add_help=False)
        self.add_argument("-h", "--help", action="store_true")

    def error(self, message):
        self.exit(2, f"{self.prog}: {message}\nTry '{self.prog} --help' for more information.\n")
