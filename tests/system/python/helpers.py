"""What the cases of tests/system/python_package.py share."""
import logging
import sys
import textwrap
from contextlib import contextmanager
from types import SimpleNamespace

import rpcnet
from nodes import PATIENCE_S, Failed, check, until
from python_site import Program


def same(got, wanted):
    check(got == wanted, f"{repr(got)[:500]} in place of {repr(wanted)[:500]}")


@contextmanager
def raises(cls, text=""):
    caught = SimpleNamespace(error=None)
    try:
        yield caught
    except cls as error:
        check(text in str(error), f"{error!r} does not say {text!r}")
        caught.error = error
    else:
        raise Failed(f"no {cls.__name__}")


@contextmanager
def logged():
    """Gives a list that takes the package's log records, in place of standard error."""
    records, logger = [], logging.getLogger("rpcnet")
    logger.addFilter(records.append)
    try:
        yield records
    finally:
        logger.removeFilter(records.append)


def script(scene, name, text):
    path = scene.work / f"{name}.py"
    path.write_text("import asyncio, os, signal, sys, time\nimport rpcnet\n" + textwrap.dedent(text), encoding="utf-8")
    return Program(path.with_suffix(".log"), sys.executable, "-u", path)


def once_served(client, method, params=b""):
    """Returns the first result of a method whose service is starting."""
    def attempt():
        try:
            return [client.call(method, params)]
        except (rpcnet.Unimplemented, rpcnet.Unavailable):
            return None

    return until(attempt, PATIENCE_S, f"{method} is served")[0][0]
