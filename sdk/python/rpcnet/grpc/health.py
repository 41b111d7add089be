"""Asks a server's own health service which of its methods should get no calls.

It polls Check, because many health services have no Watch. These checks pass no interceptor and take no slot.
"""

from __future__ import annotations

import asyncio
import concurrent.futures
import contextlib
from collections.abc import Iterable
from typing import Any

from rpcnet.call import Call
from rpcnet.grpc.behaviour import Behaviour
from rpcnet.grpc.context import AsyncContext, Context
from rpcnet.links import in_thread
from rpcnet.logs import log

CHECK = "/grpc.health.v1.Health/Check"

_CHECK_S = 30.0
_NOT_SERVING = b"\x08\x02"  # a HealthCheckResponse
_NEVER_PAUSED = ("grpc.health.", "grpc.reflection.", "grpc.channelz.")


class _OwnCall(Call):
    """A call without a caller. What its handler sends goes nowhere."""

    def _caller(self) -> list[str]:
        return [""]

    def _metadata(self) -> tuple[()]:
        return ()

    def _trace(self) -> tuple[None, str]:
        return None, ""

    def _left_ns(self) -> None:
        return None

    def _is_cancelled(self) -> bool:
        return False


def _request(service: str) -> bytes:
    """A HealthCheckRequest. A name has less than 1,024 bytes."""
    name = service.encode()
    length = [len(name)] if len(name) < 128 else [len(name) & 127 | 128, len(name) >> 7]
    return bytes([10, *length]) + name if name else b""


class Health:
    def __init__(self, check: Behaviour) -> None:
        self._check = check
        self._not_serving: set[str] = set()

    async def _in_thread(self, request: Any, context: Context) -> Any:
        """A check that hangs must not keep the process from ending, as a thread of an executor would."""
        result: concurrent.futures.Future[Any] = concurrent.futures.Future()
        result.set_running_or_notify_cancel()

        def run() -> None:
            try:
                result.set_result(self._check.function(request, context))
            except Exception as error:
                result.set_exception(error)

        in_thread("rpcnet-health", run)
        return await asyncio.wrap_future(result)

    async def _ask(self, service: str) -> None:
        check, data = self._check, _request(service)
        request = data if check.deserialize is None else check.deserialize(data)
        context: Any = (AsyncContext if check.is_async else Context)(check, _OwnCall(), None)
        response = await (check.function if check.is_async else self._in_thread)(request, context)
        is_down = (response if check.serialize is None else check.serialize(response)) == _NOT_SERVING
        if not context._status() and is_down != (service in self._not_serving):
            self._not_serving ^= {service}
            log.warning("%s %s", service or "the server", "says NOT_SERVING, and gets no new calls" if is_down else "no longer says NOT_SERVING")

    async def paused(self, methods: Iterable[str]) -> set[str]:
        """Returns those of the methods whose service, or whose whole server, says NOT_SERVING. A check that fails changes nothing."""
        services = {name: name.rpartition(".")[0] for name in methods if not name.startswith(_NEVER_PAUSED)}
        for service in sorted({"", *services.values()}):
            with contextlib.suppress(Exception):
                await asyncio.wait_for(self._ask(service), _CHECK_S)
        return {name for name, service in services.items() if self._not_serving & {"", service}}
