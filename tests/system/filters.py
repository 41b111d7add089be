#!/usr/bin/env python3
"""usage: tests/system/filters.py [CASE...]

Each program installs its filter of system calls, or logs the cause and the remedy. tests/system/programs/denied.c
denies the call to one program, as a systemd unit or a container's profile can.

Prints "ok NAME" or "not ok NAME: why" lines.

example: tests/system/filters.py 'the_gateway_*'
"""
import errno
import re
import shutil
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, each, main
from laptop import echoes
from nodes import BUILD, PATIENCE_S, Node, World, check, until
from python_site import Program

REMEDIES = {"EPERM": "seccomp is forbidden here. Add it to SystemCallFilter=", "ENOSYS": "seccomp is missing here. Use a kernel with CONFIG_SECCOMP_FILTER"}
PRCTL_REMEDY = "prctl: Operation not permitted. Allow this call"
PR_SET_DUMPABLE, PR_SET_MDWE = 4, 65
CHILDREN = "control", "dataplane", "relay", "resolve", "export"


def denying(world: World, program: str, error: str, prctl: int = 0) -> list[str]:
    """The prefix of a command."""
    library = shutil.copy(f"{BUILD}/tests/system/denied.so", world.work)  # where each user of the node can read it
    return ["env", f"LD_PRELOAD={library}", f"DENIED_IN={program}", f"DENIED_ERRNO={getattr(errno, error)}", f"DENIED_PRCTL={prctl}"]


def filters(pid: int | str) -> int:
    return int(re.findall(r"Seccomp_filters:\s(\d+)", Path(f"/proc/{pid}/status").read_text(encoding="utf-8"))[0])


def has_error(log: str, program: str, *texts: str) -> bool:
    return any(all(text in line for text in (program, "error", *texts)) for line in log.splitlines())


def awaits_error(node: Node, program: str, *texts: str) -> None:
    until(lambda: has_error(node.log(), program, *texts), PATIENCE_S, lambda: f"{program} logs {texts}: {node.log()[-1000:]}")


def whole_node(world: World, prefix: list[str], **sections: dict) -> Node:
    """A node that needs all its programs. The relay starts with the first call from the node's machine."""
    node = world.add("node", cluster={"enabled": True, "seeds": ["localhost:9"]}, tracing={"endpoint": "http://127.0.0.1:9", "sample_one_in": 1}, **sections)
    node.place.enter += prefix
    return node


def serves(world: World, node: Node) -> None:
    node.start()
    echoes(world, node.place, "localhost", "hello")
    until(lambda: set(CHILDREN) <= set(node.pids()), PATIENCE_S, lambda: f"all processes run: {node.pids()}")


def gateway_answers(world: World, prefix: list[str]) -> tuple[str, int]:
    """Returns the log of a gateway that logs only errors, and the number of its filters."""
    node = world.add("node")
    node.configure(port={"driver": "udp", "interface": ""})
    node.start()
    with Program(f"{world.work}/gateway.log", *node.place.enter, *prefix, f"{BUILD}/gateway/rpcnet-gateway", "--log-level", "error", "--allow", "echo",
                 "--listen", "127.0.0.1:8443", "--ca", f"{world.certs}/node.crt", "localhost:8080") as gateway:
        until(lambda: gateway.process.poll() is not None or "8443" in node.place.run("ss", "-Hltn"), PATIENCE_S, "the gateway listens")
        answer = node.place.run("curl", "-sS", "--noproxy", "*", "--max-time", PATIENCE_S, "--json", "hello", "http://127.0.0.1:8443/echo")
        check(answer == "hello", answer)
        if prefix:  # its threads serve before the filter is tried
            gateway.awaits("error")
        else:
            until(lambda: filters(gateway.process.pid) > filters("self"), PATIENCE_S, "the gateway has a filter")
        return gateway.log(), filters(gateway.process.pid) - filters("self")


@case
def each_process_of_a_node_has_its_filter(world: World) -> None:
    node = whole_node(world, [])
    serves(world, node)
    for name in CHILDREN:
        until(lambda name=name: filters(node.pids()[name]) == filters("self") + 1, PATIENCE_S, f"{name} has a filter")
    check("filter" not in "".join(line for line in node.log().splitlines() if "error" in line), node.log())


@case
@each("error", REMEDIES)
def a_node_refuses_to_start_until_its_sandbox_is_off(world: World, error: str) -> None:
    node = whole_node(world, denying(world, "rpcnetd", error))
    node.launch()
    check(node.process.wait(PATIENCE_S) == 1 and "is ready" not in node.log(), f"status {node.process.returncode}: {node.log()}")
    check(has_error(node.log(), "rpcnet-dataplane", REMEDIES[error], "node.sandbox: false"), node.log())
    node.configure(node={"sandbox": False})
    serves(world, node)
    check("seccomp" not in node.log(), node.log())


@case
@each("error", REMEDIES)
@each("name", ["control", "resolve", "export"])
def a_process_goes_on_and_logs_an_error(world: World, name: str, error: str) -> None:
    node = whole_node(world, denying(world, f"rpcnet-{name}", error))
    serves(world, node)
    awaits_error(node, f"rpcnet-{name}", "system calls are not filtered", REMEDIES[error])
    check(name in node.pids(), f"{name} has ended")


@case
@each("error", REMEDIES)
def the_relay_refuses_to_run(world: World, error: str) -> None:
    node = whole_node(world, denying(world, "rpcnet-relay", error))
    node.start()
    with Program(f"{world.work}/call.log", *node.place.enter, f"{BUILD}/tools/rpcnet-call", "localhost:8080", "echo", "hello") as call:
        awaits_error(node, "rpcnet-relay", REMEDIES[error], "node.sandbox: false")
        echoes(world, world.place(), node.addr, "hello")
        check("hello" not in call.log(), "the relay has carried a call")


@case
def the_gateway_has_its_filter(world: World) -> None:
    found = gateway_answers(world, [])
    check(found == ("", 1), found)


@case
@each("error", REMEDIES)
def the_gateway_goes_on_and_logs_an_error(world: World, error: str) -> None:
    log, count = gateway_answers(world, denying(world, "rpcnet-gateway", error))
    check(has_error(log, "rpcnet-gateway", "system calls are not filtered", REMEDIES[error]) and count == 1, f"{count} filters: {log}")


@case
def the_gateway_reports_that_its_memory_is_readable(world: World) -> None:
    log, _ = gateway_answers(world, denying(world, "rpcnet-gateway", "EPERM", PR_SET_DUMPABLE))
    check(has_error(log, "rpcnet-gateway", "can read the gateway's keys", PRCTL_REMEDY), log)


@case
@each("name", ["control", "dataplane"])
def a_node_whose_memory_is_readable_refuses_to_start(world: World, name: str) -> None:
    node = whole_node(world, denying(world, f"rpcnet-{name}", "EPERM", PR_SET_DUMPABLE))
    node.launch()
    check(node.process.wait(PATIENCE_S) != 0 and has_error(node.log(), f"rpcnet-{name}", PRCTL_REMEDY), node.log())


@case
@each("error", ["EPERM", "EINVAL"])
def a_node_reports_that_it_can_write_code(world: World, error: str) -> None:
    node = whole_node(world, denying(world, "rpcnetd", error, PR_SET_MDWE))
    node.start()
    check({"EPERM": f"can write new code: {PRCTL_REMEDY}", "EINVAL": "(Linux 6.3 can). MemoryDenyWriteExecute=yes"}[error] in node.log(), node.log())


if __name__ == "__main__":
    sys.exit(main(__doc__))
