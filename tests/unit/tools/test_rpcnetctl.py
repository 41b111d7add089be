#!/usr/bin/env python3
"""usage: test_rpcnetctl.py COMMANDS_DEF RPCNETCTL BASH_COMPLETION ZSH_COMPLETION MANUAL_PAGE

What rpcnetctl does with its command line, for each command and option that COMMANDS_DEF declares;
and completion, in shells that this test types into. Where zsh or mandoc is not installed, only the
tests that need it are left out.
"""
import json
import os
import pty
import re
import select
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import time
import unittest

DEF, RPCNETCTL, BASH, ZSH, MANUAL = (os.path.abspath(path) for path in sys.argv[1:6])

with open(DEF, encoding="utf-8") as declarations:
    TEXT = declarations.read()
COMMANDS = re.findall(r"^RN_COMMAND\((\w+),", TEXT, re.M)
DECLARED = re.findall(r'^RN_OPTION\((\w+), +"([\w-]+)", +\S+ +(\w+), "[^"]*", "([^"]?)', TEXT, re.M)
OPTIONS = [(name, kind, common) for _, name, kind, common in DECLARED]
NAMES = {field: name for field, name, _, _ in DECLARED}
TAKES = {(command, NAMES[field]) for command, field in re.findall(r"^RN_TAKES\((\w+), (\w+),", TEXT, re.M)}


def run_any(command, **options):
    return subprocess.run(command, capture_output=True, text=True, timeout=60, check=False,
                          **options)


def run(*args):
    return run_any([RPCNETCTL, *args])


class Node(threading.Thread):
    """A fake admin socket. It answers a request with the result, and refuses a repeated one,
    unless that has a prefix."""

    def __init__(self, path, result=None):
        super().__init__(daemon=True)
        self.requests = []
        self.prefixes = []
        self.refuses_repeats = True
        self.result = result or {}
        self.listener = socket.socket(socket.AF_UNIX)
        self.listener.bind(path)
        self.listener.listen()
        self.start()

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.join()
        self.listener.close()

    def run(self):
        while True:
            try:
                client, _ = self.listener.accept()
            except OSError:
                return
            with client, client.makefile("rw") as stream:
                asked = json.loads(stream.readline())
                request = asked["request"]
                again = self.refuses_repeats and request in self.requests and "prefix" not in asked
                self.requests.append(request)
                if "prefix" in asked:
                    self.prefixes.append(asked["prefix"])
                refusal, result = {"ok": False, "error": "again"}, {"ok": True, "result": self.result}
                answer = refusal if again else result
                stream.write(json.dumps(answer) + "\n")
                if request == "capture":  # no blocks, their end, the result
                    stream.write("\0" * 8 + json.dumps(answer) + "\n")


class CommandLine(unittest.TestCase):
    def test_the_example_of_each_command_asks_a_node_for_it(self):
        with tempfile.TemporaryDirectory() as where:
            node = Node(f"{where}/socket")
            for command in COMMANDS:
                help_text = run("help", command).stdout
                example = re.search(r"^Example: (.*)$", help_text, re.M).group(1)
                with self.subTest(example=example):
                    del node.requests[:]
                    function = f'rpcnetctl() {{ "{RPCNETCTL}" --socket "{where}/socket" "$@"; }}'
                    got = run_any(["bash", "-c", f"{function}; {example}"], cwd=where)
                    # --follow asks again, and is refused; call asks a server, and there is none
                    # top asks twice, too; this node ends the access log at once
                    status = 1 if "--follow" in example or command in ("call", "calls", "top") else 0
                    asks = {"doctor": "status", "report": "status", "top": "status", "methods": "status", "config": "reload"}
                    self.assertEqual(node.requests[:1], [] if command in ("help", "call", "port") else [asks.get(command, command)])
                    self.assertEqual(got.returncode, status, got.stderr)
            node.close()

    def test_a_deprecated_name_works_with_a_warning(self):
        with tempfile.TemporaryDirectory() as where:
            node = Node(f"{where}/socket", {"route": "echo"})
            got = run("--socket", f"{where}/socket", "route", "echo", "--json")
            node.close()
        self.assertEqual((got.returncode, node.requests, json.loads(got.stdout)), (0, ["workers"], {"route": "echo"}))
        self.assertEqual(got.stderr, "rpcnetctl: warning: route is deprecated: use workers\n")
        self.assertEqual(run("--usage").stdout, run("--help").stdout)

    def test_top_tells_a_queue_from_a_slow_connection(self):
        trace = {"method": "job", "forwarded": True, "stage_ns": {"connect": 9e9, "worker": 1e9}}
        for waiting, stage in (28, "queue"), (0, "connect"):
            with tempfile.TemporaryDirectory() as where:
                node = Node(f"{where}/socket", {"methods": [{"name": "job", "kind": "forwarded", "calls": 1, "waiting": waiting}], "calls": [trace]})
                node.refuses_repeats = False
                got = run("--socket", f"{where}/socket", "top", "--once")
                node.close()
            self.assertRegex(got.stdout, rf"job .* {stage} +forwarded")

    def test_calls_refuses_a_time_without_its_unit(self):
        for text in ("20", "ms", "-1s", "1e3ms", "nans", "2 s", "90000s"):
            got = run("calls", "--slow", text)
            self.assertEqual((got.returncode, "such as 500us" in got.stderr), (2, True), text)

    def test_top_refuses_a_mistyped_screen(self):
        got = run("top", "workrs")
        self.assertEqual(got.returncode, 2)
        self.assertIn("no screen workrs; there are methods, workers,", got.stderr)

    def test_names_from_other_machines_do_not_control_the_terminal(self):
        name = "a\x1b]0;pwned\x07"
        member = {"id": name, "addr": "192.0.2.1:8080", "event": "joined", "tags": {name: name}, "name": name, "method": name,
                  "cipher_suite": name, "calls": 1, "state": "alive"}
        with tempfile.TemporaryDirectory() as where:
            commands = ("members", "events", "workers", "methods", "trace", "connections", "apps")
            node = Node(f"{where}/socket", {table: [member] for table in (*commands, "calls", "applications")})
            for command in commands:
                with self.subTest(command=command):
                    got = run("--socket", f"{where}/socket", command)
                    self.assertEqual(got.returncode, 0, got.stderr)
                    self.assertIn("a?]0;pwned?", got.stdout)
                    self.assertNotRegex(got.stdout, "[\x1b\x07]")
            node.close()

    def test_no_line_of_a_block_list_is_skipped_silently(self):
        a, b = "192.0.2.0/24", "198.51.100.7"
        for lines, prefixes, status in (
            (f"  {a}\n\t{b} \r\n", [a, b], 0),
            (f"\n \n # {b}\n{a} # why", [a], 0),
            (f"#{' ' * 254}{b}\n{' ' * 250}{a}\n", [a], 0),
            (f"{a} {a}\n{b}\n", [b], 1),
            (f"{'x' * 255}{a}\n{b}\n", [b], 1),
        ):
            with self.subTest(lines=lines), tempfile.TemporaryDirectory() as where:
                node = Node(f"{where}/socket")
                got = run_any([RPCNETCTL, "--socket", f"{where}/socket", "block", "add", "-"], input=lines)
                node.close()
                self.assertEqual((node.prefixes, got.returncode), (prefixes, status), got.stderr)
                self.assertEqual(got.stderr != "", status != 0)

    def test_an_option_of_other_commands_is_refused(self):
        for command in COMMANDS:
            for option, kind, common in OPTIONS:
                if common or (command, option) in TAKES:
                    continue
                with self.subTest(command=command, option=option):
                    got = run(command, f"--{option}" + ("" if kind == "SWITCH" else "=1"))
                    self.assertEqual((got.returncode, got.stdout), (3 if command == "doctor" else 2, ""))
                    self.assertIn(f"--{option} is not an option of {command}, but of ", got.stderr)

    def test_wrong_words_are_refused_with_a_hint(self):
        for line, hint in {
            "stauts": "did you mean status?",
            "conn": "did you mean connections?",
            "frobnicate": "there is no command frobnicate\n",
            "help memebrs": "did you mean members?",
            "": "a command is missing",
            "status stats": 'status does not take "stats"; usage: status\n',
            "join": "an operand of join is missing; usage: join HOST:PORT\n",
            "tag": "usage: tag set KEY VALUE, or tag unset KEY\n",
            "tag set zone": "usage: tag set KEY VALUE, or tag unset KEY\n",
            "tag unset zone a": 'does not take "a"; usage: tag set KEY VALUE, or tag unset KEY\n',
            "tag set zone a b": "usage: tag set KEY VALUE, or tag unset KEY\n",
            "trace --count -1": "-1 is not a number",
            "trace --count 1x": "1x is not a number",
            "stats --watch=0": "0 is not a number from 1",
            "stats --none": "--none",
        }.items():
            with self.subTest(line=line):
                got = run(*line.split())
                self.assertEqual((got.returncode, got.stdout), (2, ""))
                self.assertIn(hint, got.stderr)
                self.assertIn('Try "rpcnetctl help', got.stderr)

    def test_doctor_ends_with_3_after_a_wrong_command_line(self):
        for line, hint in {
            "doctor pining": "did you mean pinning?",
            "doctor node frobnicate": "there is no check frobnicate; there are node, certificate, ",
            "doctor --keep": "--keep needs --fix",
            "doctor --undo node": "it takes no check",
            "doctor --seconds 0": "from 1 to 3600",
            "--seconds x doctor": "x is not a number",
            "doctor --quick --seconds 2": "not both",
            "doctor" + " node" * 33: "usage: doctor, or doctor CHECK...",
        }.items():
            with self.subTest(line=line):
                got = run(*line.split())
                self.assertEqual((got.returncode, got.stdout), (3, ""))
                self.assertIn(hint, got.stderr)

    def test_help_is_the_same_however_it_is_asked_for(self):
        for words in [], *([command] for command in COMMANDS):
            with self.subTest(words=words):
                helped = run("help", *words)
                self.assertEqual((helped.returncode, helped.stderr), (0, ""))
                self.assertEqual(run(*words, "--help").stdout, helped.stdout)
                self.assertEqual(run("-h", *words).stdout, helped.stdout)
                self.assertLessEqual(max(len(line) for line in helped.stdout.splitlines()), 80)

    def test_help_has_each_command(self):
        listed = re.findall(r"^  ([a-z]+) ", run("--help").stdout, re.M)
        self.assertEqual(sorted(set(listed)), sorted(COMMANDS))


# ---- completion ----

SETUP = {
    "bash": (["bash", "--norc", "--noprofile", "-i"],
             f"bind 'set enable-bracketed-paste off'; source '{BASH}'"),
    "zsh": (["zsh", "-f", "-i"], f"autoload -U compinit; compinit -u -D; source '{ZSH}'"),
}
SHELLS = [name for name in SETUP if shutil.which(name)]


class Terminal:
    """A shell in which rpcnetctl is a function that prints its arguments."""

    def __init__(self, shell, where):
        argv, setup = SETUP[shell]
        self.pid, self.fd = pty.fork()
        if self.pid == 0:
            os.chdir(where)
            own = {"TERM": "dumb", "PS1": "$ ", "HOME": where, "COLUMNS": "400"}
            os.execvpe(argv[0], argv, {**os.environ, **own})
        function = "rpcnetctl() { printf '[%s]' \"$@\"; echo .; }"
        self.type(f"{setup}; {function}; echo re''ady.\n", r"ready\.")

    def type(self, keys, pattern, seconds=60):
        """The part of the output after these keys that matches the pattern."""
        output, end = "", time.monotonic() + seconds
        os.write(self.fd, keys.encode())
        while not (found := re.search(pattern, output)):
            if not select.select([self.fd], [], [], max(0, end - time.monotonic()))[0]:
                raise AssertionError(f"after {keys!r} there is only {output!r}")
            output += os.read(self.fd, 65536).decode(errors="replace")
        return found.group()

    def close(self):
        os.close(self.fd)
        os.waitpid(self.pid, 0)


class Completion(unittest.TestCase):
    def test_words_are_completed_as_they_are_typed(self):
        for shell in SHELLS:
            with self.subTest(shell=shell), tempfile.TemporaryDirectory() as where:
                with open(f"{where}/control.sock", "w", encoding="utf-8"):
                    pass
                terminal = Terminal(shell, where)
                for keys, words in {
                    "sec\trot\t": ["secrets", "rotate"],
                    "--js\ttrace --fol\t": ["--json", "trace", "--follow"],
                    "tag uns\tzone": ["tag", "unset", "zone"],
                    "help mem\t": ["help", "members"],
                    "qlog --client 2001:db8::1 ne\t": ["qlog", "--client", "2001:db8::1", "next"],
                    "--socket con\tstatus": ["--socket", "control.sock", "status"],
                    "--socket=con\tstatus": ["--socket=control.sock", "status"],
                    "trace --count sta\t": ["trace", "--count", "sta"],
                }.items():
                    with self.subTest(keys=keys):
                        got = terminal.type(f"rpcnetctl {keys}\n", r"(\[[^\[\]]*\])+\.")
                        self.assertEqual(re.findall(r"\[(.*?)\]", got), words)
                terminal.close()

    def offered(self, line):
        """What bash would offer at the end of the line."""
        script = 'source "$1"; COMP_LINE=$2 COMP_POINT=${#2}; _rpcnetctl; echo "${COMPREPLY[@]}"'
        got = run_any(["bash", "-c", script, "bash", BASH, line])
        self.assertEqual((got.returncode, got.stderr), (0, ""))
        return got.stdout.split()

    def assert_options(self, line, options):
        self.assertEqual(sorted(self.offered(line)), sorted(f"--{option}" for option in options))

    def test_each_command_and_option_is_offered_where_it_fits(self):
        common = [option for option, _, is_common in OPTIONS if is_common]
        self.assertEqual(self.offered("rpcnetctl "), COMMANDS)
        self.assertEqual(self.offered("rpcnetctl help "), COMMANDS)
        self.assert_options("rpcnetctl -", common)
        for command in COMMANDS:
            own = [option for taker, option in TAKES if taker == command]
            with self.subTest(command=command):
                self.assert_options(f"rpcnetctl {command} --", common + own)

    def test_nothing_is_offered_where_nothing_is_known(self):
        for line in ("status ", "join ", "workers ", "secrets rotate ", "tag set ", "qlog --client ",
                     "trace -n "):
            with self.subTest(line=line):
                self.assertEqual(self.offered("rpcnetctl " + line), [])


class ManualPage(unittest.TestCase):
    def test_it_has_each_command(self):
        with open(MANUAL, encoding="utf-8") as page:
            named = re.findall(r"^\\fB([a-z]+)", page.read().split(".SH COMMANDS")[1], re.M)
        self.assertEqual(sorted(set(named)), sorted(COMMANDS))

    def test_mandoc_has_no_warning(self):
        if shutil.which("mandoc"):
            said = run_any(["mandoc", "-T", "lint", "-W", "warning", MANUAL]).stdout.splitlines()
            # It has no date, so that each build makes the same page.
            self.assertEqual([line for line in said if "missing date" not in line], [])


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
