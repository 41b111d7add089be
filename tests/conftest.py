"""Lets pytest run the programs whose cases are declared with harness/cases.py, each program in a process of its own.

The harness reads the command line when it is imported, so it is imported only once sys.argv is the program's."""

import asyncio
import faulthandler
import inspect
import os
import re
import shlex
import signal
import subprocess
import sys
from pathlib import Path

import pytest

sys.dont_write_bytecode = True
STARTS_PYTEST = re.compile(r"^from cases import .*\bmain\b", re.M)


def pytest_addoption(parser):
    group = parser.getgroup("rpcnet")
    group.addoption("--long", action="store_true", help="also the long cases, with larger counts, and claims about speed")
    group.addoption("--case", action="append", default=[], metavar="PATTERN", help="only these cases; it is an error if there is none")
    group.addoption("--with", dest="arguments", default="", metavar="OPTIONS", help="the program's own options: --with='--driver udp'")
    group.addoption("--lines", action="store_true", help='print a line "ok NAME", "not ok NAME: why" or "skip NAME: why" for each case')


def programs(config):
    """Maps each file that the command line names, by itself or by its directory, to the arguments that choose its cases."""
    found = {}
    for word in config.args:
        path = (config.invocation_params.dir / word.partition("::")[0]).resolve()
        if path.is_dir():
            found |= {file: [str(file)] for file in sorted(path.rglob("*.py")) if os.access(file, os.X_OK) and STARTS_PYTEST.search(file.read_text())}
        else:
            found.setdefault(path, []).append(word)
    return found


@pytest.hookimpl(tryfirst=True)
def pytest_cmdline_main(config):
    """Programs change their process's network, variables and module path, so several cannot share one."""
    if config.option.help or config.option.version or hasattr(config, "workerinput"):
        return None
    if not os.environ.get("RPCNET_IN_ENV"):
        raise pytest.UsageError("the cases need the build environment: run tools/test NAME [CASE], or tools/in-env pytest")
    found = programs(config)
    if not found:
        raise pytest.UsageError(f"there is no program with cases in {' '.join(config.args)}")
    if len(found) == 1 and not any(Path(word).is_dir() for word in config.args):
        return None
    options = [word for word in config.invocation_params.args if word not in config.args]
    statuses = {subprocess.run([sys.executable, "-B", "-P", "-m", "pytest", *options, *words], check=False).returncode for words in found.values()}
    return max(statuses - {pytest.ExitCode.NO_TESTS_COLLECTED}, default=pytest.ExitCode.NO_TESTS_COLLECTED)


def pytest_configure(config):
    program = next(iter(programs(config)), config.rootpath)
    sys.argv = [str(program), *shlex.split(config.option.arguments), *["--long"] * config.option.long]
    sys.path[:0] = [str(config.rootpath / "harness"), str(program.parent)]
    if config.option.lines and not hasattr(config, "workerinput"):
        config.pluginmanager.register(Lines())


def pytest_sessionstart(session):
    """A case that hangs until its job is ended fails as any other, so its logs are kept."""
    def ended(*_):
        signal.signal(signal.SIGTERM, signal.SIG_DFL)
        session.shouldstop = "SIGTERM"
        pytest.fail("it still ran when the program got SIGTERM")

    os.chdir(session.config.rootpath.parent)
    for name in "LINES", "COLUMNS":  # readline, which pytest imports, sets them for all programs that cases start
        if name not in os.environ:
            os.unsetenv(name)
    signal.signal(signal.SIGTERM, ended)
    os.register_at_fork(after_in_child=lambda: signal.getsignal(signal.SIGTERM) is ended and signal.signal(signal.SIGTERM, signal.SIG_DFL))


def pytest_itemcollected(item):
    if hasattr(getattr(item, "function", None), "long"):
        item.add_marker("long")


def pytest_collection_modifyitems(session, config, items):
    from cases import CASES, matches

    collected = {item.function for item in items}
    if not any("::" in word for word in config.args):
        lost = [one.__name__ for one in CASES if one not in collected and one.__globals__["__file__"] == sys.argv[0]]
        if lost and not session.testsfailed:
            raise pytest.UsageError(f"pytest finds only cases that have a name of their own in the program, and these have none: {', '.join(lost)}")
    usual = [item for item in items if "--long" in sys.argv or not item.get_closest_marker("long")]
    for pattern in config.option.case:
        if not any(matches(item.name, [pattern]) for item in usual):
            names = (item.name + " (--long)" * (item not in usual) for item in items)
            raise pytest.UsageError(f"no case matches {pattern!r}; the cases are {', '.join(names)}")
    chosen = [item for item in usual if matches(item.name, config.option.case)]
    config.hook.pytest_deselected(items=[item for item in items if item not in chosen])
    # The last cases of a file are its longest, so they start first if several run side by side.
    items[:] = chosen[::-1] if hasattr(config, "workerinput") else chosen


def pytest_pyfunc_call(pyfuncitem):
    result = pyfuncitem.obj(**{name: pyfuncitem.funcargs[name] for name, parameter in inspect.signature(pyfuncitem.obj).parameters.items()
                               if parameter.default is parameter.empty and parameter.kind is not parameter.VAR_KEYWORD})
    if inspect.iscoroutine(result):
        result = pyfuncitem.funcargs.get("loop", asyncio).run(result)
    if isinstance(result, str):
        pyfuncitem.user_properties.append(("result", result))
    return True


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item, call):
    import evidence
    from cases import Skipped

    report = yield
    why = call.excinfo and call.excinfo.value
    if isinstance(why, Skipped):
        report.outcome, report.longrepr = "skipped", (str(item.path), item.location[1] + 1, str(why))
    elif report.failed and why is not None:
        report.why = str(why) or repr(why)
        alone = call.when != "teardown"  # a fixture that ends may judge what all cases have done
        worlds = [value for name, value in (item.funcargs or {}).items() if name in ("world", "shared_world") and "--logs" in sys.argv]
        if not hasattr(why, "evidence"):  # a fixture that has failed raises the same exception for each later case
            why.evidence = [*(line for world in worlds for line in world.logs()), *evidence.keep(item.name, alone)]
        report.sections.append(("evidence", "\n".join(why.evidence)))
    if call.when == "teardown":
        evidence.clear()
    return report


class Lines:
    """The output that tests/runner reads."""

    def pytest_report_teststatus(self, report):
        return report.outcome, "", ""

    def pytest_collectreport(self, report):
        if report.failed:
            self.say(f"not ok {report.nodeid}: it cannot be imported", report.longreprtext)

    def pytest_runtest_logreport(self, report):
        name = report.nodeid.partition("::")[2]
        if report.when == "call" or not report.passed:
            sys.stdout.write(report.capstdout + report.capstderr)
        if report.failed:
            self.say(f"not ok {name}: {getattr(report, 'why', 'its process ended')}", report.longreprtext, dict(report.sections).get("evidence", ""))
        elif report.skipped:
            self.say(f"skip {name}: {report.longrepr[2]}")
        elif report.when == "call":
            self.say(f"ok {name}" + "".join(f": {value}" for key, value in report.user_properties if key == "result"))

    @staticmethod
    def say(line, *details):
        print(line, *(f"# {one}" for text in details for one in text.splitlines()), sep="\n", flush=True)


@pytest.fixture(autouse=True)
def watchdog():
    """Ends a case that hangs, and says where. A module in C can keep Python from handling SIGTERM."""
    from cases import has_progressed

    has_progressed()
    yield
    faulthandler.cancel_dump_traceback_later()


@pytest.fixture
def world():
    """A bridge for the nodes of one case."""
    from nodes import World

    with World() as made:
        yield made


@pytest.fixture(scope="module")
def shared_world():
    """A bridge for nodes that all cases of the program share."""
    from nodes import World

    with World() as made:
        yield made


@pytest.fixture
def work():
    """A directory for one case. A failure keeps its files, as those of a world."""
    from evidence import work_directory

    with work_directory() as path:
        yield path


@pytest.fixture(scope="module")
def loop():
    """One event loop for the async cases that depend on this fixture. Each other async case has a loop of its own."""
    with asyncio.Runner() as runner:
        yield runner
