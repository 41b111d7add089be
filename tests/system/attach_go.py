#!/usr/bin/env python3
"""usage: tests/system/attach_go.py

A server of grpc-go runs behind rpcnet-attach, which gets only its address and a concurrency. The first run compiles grpc-go.

example: tests/system/attach_go.py
"""
import os
import sys
import threading
from concurrent import futures
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.dont_write_bytecode = True
sys.path[:0] = [str(HERE.parent / "harness"), str(HERE / "attached")]
from entry import enter  # noqa: E402

enter(stage="--clients")
os.environ["GRPC_ENABLE_FORK_SUPPORT"] = "0"
from cases import case, main, note  # noqa: E402
from go_shop import build_with_shop  # noqa: E402
from sanitizers import reports  # noqa: E402
from setting import ATTACHED, cluster, fails, s, same  # noqa: E402

__all__ = ["cluster", "reports", "s"]  # the fixtures
ADDRESS = "localhost:50051"
TEA, JAM, RUM, OLD = (b"\x0a\x03" + name for name in (b"tea", b"jam", b"rum", b"old"))


@case
def grpc_go(s):
    """it works by reflection alone, and loses no call to a quiet handler, to the age of connections or to restarts under load"""
    def load():
        count = 0
        while not is_over.is_set():
            same((s.call("GetItem", TEA, "director").result(), list(s.stream("ListItems", [b""], "director"))), (TEA, [TEA, JAM]))
            count += 2
        return count

    program = build_with_shop(HERE / "attached/shop_server.go")
    s.service, server, is_over = "shop.v1.Shop", s.program(program, ADDRESS), threading.Event()
    relay = s.attach(ADDRESS, "--concurrency", "2")
    same(s.methods(relay), ["GetItem", "ListItems", "ServerReflectionInfo", "ServerReflectionInfo"])
    s.reach("director", "GetItem")
    fails(s.call("GetItem", RUM, "director"), "NOT_FOUND", "we have no rum")
    with futures.ThreadPoolExecutor() as pool:
        loads = [pool.submit(load) for _ in range(4)]
        try:
            same((s.call("GetItem", OLD, "director").result(), relay.log().count(ATTACHED)), (OLD, 1))
            for restart in range(1, 6):
                server.process.terminate()
                same(server.wait(), 0)
                relay.awaits("detached", restart)
                server = s.program(program, ADDRESS)
                same({s.call("GetItem", JAM, "director").result() for _ in range(10)}, {JAM})
        finally:
            is_over.set()
        note(f"{sum(one.result() for one in loads)} calls")


if __name__ == "__main__":
    sys.exit(main(__doc__))
