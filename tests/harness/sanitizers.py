"""The option --sanitized: a program's cluster runs under ASan and UBSan, and each report fails a case.

A process under seccomp, or of another user, cannot open a file for its report. So reports go to standard error, and are found in
the logs of the world. That also covers a process which rpcnetd restarts.

LeakSanitizer needs ptrace and an ordinary exit. It checks the nodes that have SECTIONS, and rpcnet-attach. It cannot check
rpcnet-gateway, which always has a filter. The gateway checks its own account of memory when it drains."""

import os
import re
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from cases import command_line, fixture, note
from nodes import TIMED, check

SANITIZED = "--sanitized" in sys.argv
SECTIONS = {"node": {"sandbox": False}} if SANITIZED else {}
SERVERS = "control/rpcnetd", "control/rpcnet-control", "dataplane/rpcnet-dataplane", "gateway/rpcnet-gateway", "attach/rpcnet-attach"
TOOLS = "rpcnetctl", "rpcnet-call"
REPORT = re.compile(r"^.*(?:Sanitizer|: runtime error: ).*", re.M)


def with_option(description):
    parser = command_line(description)
    parser.add_argument("--sanitized", action="store_true", help="for RPCNET_BUILD=build/debug: a report of a sanitizer in any process fails the case")
    return parser


def make_reports_fatal(work):
    """Cases capture the output of tools, and may ignore their status. So a tool reports to a file, as does the abort of its UBSan."""
    (home := Path(work, "sanitizers")).mkdir()
    for tool in TOOLS:
        (home / f"{tool}.options").write_text(f"log_path={home}/{tool}:log_suffix=.log\n", encoding="utf-8")
    own = f"include_if_exists={home}/%b.options"
    # The filters of a node do not allow sigaltstack.
    os.environ.update(ASAN_OPTIONS=f"detect_leaks=1:handle_abort=1:use_sigaltstack=0:{own}", LSAN_OPTIONS="",
                      UBSAN_OPTIONS=f"halt_on_error=1:abort_on_error=1:print_stacktrace=1:{own}")


class Reports:
    def __init__(self, work):
        self.work, self.known = Path(work), set()

    def check(self, when):
        """Fails for the reports that no earlier check has found."""
        new = [(log, line) for log in sorted(self.work.rglob("*.log")) for line in REPORT.findall(log.read_text(encoding="utf-8", errors="replace"))
               if (log, line) not in self.known]
        self.known.update(new)
        check(not new, f"a sanitizer has reported {when}: " + "; ".join(f"{log.relative_to(self.work)}: {line:.200}" for log, line in new[:3]))


@fixture(scope="module")
def reports(shared_world):
    """It has to be set up before the cluster. At its end, it stops the nodes in the ordinary way, so that leaks are found."""
    if not SANITIZED:
        yield None
        return
    for path in (Path(shared_world.build, name) for name in SERVERS):
        code = path.read_bytes()
        check(b"__asan_report_" in code and b"__ubsan_handle_" in code, f"{path} is not built with ASan and UBSan: set RPCNET_BUILD=build/debug")
    make_reports_fatal(shared_world.work)
    yield (found := Reports(shared_world.work))
    running = [node for node in shared_world.nodes if node.process and node.process.poll() is None]
    with ThreadPoolExecutor() as pool:
        statuses = dict(pool.map(lambda node: (Path(node.log_path).stem, node.stop()), running))
    found.check("at the end of the cluster")
    # rpcnetd gives its children a few seconds to end, which a busy machine may not leave to LeakSanitizer.
    if cut := [Path(node.log_path).stem for node in running if "killed by signal 9" in node.log().rpartition("Terminated: ending")[2]]:
        check(not TIMED, f"the search for leaks was cut short in {cut}")
        note(f"the search for leaks was cut short in {cut}")
    check(set(statuses.values()) <= {0}, f"the cluster has ended with {statuses}")


@fixture(autouse=True)
def no_report(reports):
    yield
    if reports:
        reports.check("in this case")
