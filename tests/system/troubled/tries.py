"""What the users and the services of tests/system/bad_day.py share."""

import os
import sys
from pathlib import Path

import rpcnet

TESTS = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(TESTS / "harness"), str(TESTS / "system/healthy")]
from drawn import read_plan  # noqa: E402
from plain_http import post  # noqa: E402

__all__ = ["attempt", "post", "read_plan"]


async def attempt(number, call):
    """Awaits the call, and prints "ended TRY CODE MAY_HAVE_RUN TEXT". Returns the text of a failure."""
    code, may_have_run, text = rpcnet.Code.OK, True, ""
    try:
        await call
    except rpcnet.Error as error:
        code, may_have_run, text = error.code, error.may_have_run, repr(str(error))
    except TimeoutError:
        code, text = rpcnet.Code.CANCELLED, "it hung up"
    except ConnectionError as error:
        code, text = rpcnet.Code.UNKNOWN, repr(str(error))
    os.write(1, f"ended {number} {int(code)} {int(may_have_run)} {text[:200]}\n".encode())
    return text
