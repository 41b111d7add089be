#!/usr/bin/env python3
"""usage: tests/system/mixed_versions.py [--92b97d6] [--logs] [CASE...]

Jobs that have to wait, in every mix of this tree ("new") and a release ("old"). That is da1da1a0, or with
the option 92b97d6, which knows no slots. A case names the versions of the director, the workers and their services. Clients of both
versions then call at the same time: a worker, the director, and as cluster clients. Each job has to
succeed, and to run once. The Python package of a version has that version's libraries in it.

The cases items_* send empty items, which 92b97d6 cannot carry. Such a call has to fail clearly.

example: tests/system/mixed_versions.py 'new_director_*'
"""
import copy
import itertools
import os
import shutil
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, main
from entry import enter
from nodes import BUILD, PATIENCE_S, Node, World, check, run, until
from python_site import Program, use_package

VERSIONS = ("old", "new")
BUILDS = {"new": BUILD}
RELEASE, PYTHON = ("92b97d6", "python") if "--92b97d6" in sys.argv else ("da1da1a0", "sdk/python")


def programs(world: World, script: str = "jobs.py") -> dict[str, list[str]]:
    """The command of a script of tests/released for each version."""
    old = Path(world.work, "old")
    shutil.copytree(f"{BUILDS['old']}/../{PYTHON}/rpcnet", old / "rpcnet")
    shutil.copy(f"{BUILDS['old']}/{PYTHON}/_native.abi3.so", old / "rpcnet")
    sites = {"old": old, "new": use_package(world.work)}
    return {version: ["env", f"PYTHONPATH={site}", sys.executable, f"tests/released/{script}"] for version, site in sites.items()}


def start(world: World, version: str, **sections: object) -> Node:
    view = copy.copy(world)
    view.build = BUILDS[version]
    node = Node(view, f"{version}-{len(world.nodes)}", limits=None, **sections)
    world.nodes.append(node)
    node.start()
    return node


def play(world: World, director_version: str, pairs: list[tuple[str, str]], route: dict[str, int]) -> None:
    """pairs: the versions of each worker and of its service."""
    jobs, place, services, calls = programs(world), world.place(), [], 0
    director = start(world, director_version, cluster={"enabled": True, "tags": {"role": "director"}}, director={"enabled": True, "routes": [{"method": "*", **route}]})
    with ExitStack() as stack:
        for node_version, service_version in pairs:
            worker = start(world, node_version, cluster={"enabled": True, "tags": {"role": "worker"}, "seeds": [director.addr]})
            env = {**os.environ, "RPCNET_APP_SOCKET": f"{worker.directory}/run/app.sock"}
            services.append(stack.enter_context(Program(f"{worker.directory}-service.log", *jobs[service_version], "serve", env=env)))
            until(lambda worker=worker: worker.total("apps", "methods") >= 2, PATIENCE_S, services[-1].log)
        until(lambda: len(director.ask("workers", "job")["workers"]) == len(pairs), PATIENCE_S, "the workers join")
        for way, server, kind in ("direct", worker, "plain"), ("forwarded", director, "plain"), ("cluster", director, "cluster"):
            clients = {version: place.popen(*jobs[version], "call", f"{version}-{way}", server.addr, f"{world.certs}/node.crt", kind,
                                            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) for version in VERSIONS}
            for version, said in [(version, client.communicate()[0]) for version, client in clients.items()]:
                check(clients[version].returncode == 0, f"the {version} client, {way}: {said[-400:]}")
                calls += int(said)
        ran = [[line for line in service.log().splitlines() if line.startswith("ran ")] for service in services]
    every = list(itertools.chain(*ran))
    check(len(every) == len(set(every)) == calls, f"{calls} jobs were answered, and {len(set(every))} ran {len(every)} times")
    check(all(ran), "a service got no job")
    if director_version == "new" and (route or all(node_version == "new" for node_version, _ in pairs)):
        until(lambda: director.total("queue", "waited"), PATIENCE_S, "jobs have waited at the director")


def mix(name: str, director_version: str, pairs: list[tuple[str, str]], **route: int) -> None:
    def one(world: World) -> None:
        play(world, director_version, pairs, route)

    one.__name__ = f"{director_version}_director_{name}"
    case(one)


def pass_items(world: World, director_version: str, node_version: str, service_version: str) -> None:
    items, place = programs(world, "items.py"), world.place()
    director = start(world, director_version, cluster={"enabled": True, "tags": {"role": "director"}}, director={"enabled": True, "routes": [{"method": "*"}]})
    worker = start(world, node_version, cluster={"enabled": True, "tags": {"role": "worker"}, "seeds": [director.addr]})
    with Program(f"{worker.directory}-service.log", *items[service_version], "serve", env={**os.environ, "RPCNET_APP_SOCKET": f"{worker.directory}/run/app.sock"}) as service:
        until(lambda: worker.total("apps", "methods") >= 2 and director.ask("workers", "split")["workers"], PATIENCE_S, service.log)
        for server, version in itertools.product((worker, director), VERSIONS):
            def lines(*words: str, server: Node = server, version: str = version) -> list[str]:
                return place.run(*items[version], server.addr, f"{world.certs}/node.crt", *words).splitlines()

            def fails_clearly(said: list[str]) -> bool:
                return said[-1].startswith("FAILED_PRECONDITION") and "empty" in said[-1] and "b'c'" not in said

            carries = RELEASE != "92b97d6" or "old" not in (version, node_version, service_version, director_version if server is director else "new")
            way = f"the {version} client of {server.name}"
            check((said := lines("split", "a,b")) == ["b'a'", "b'b'", "OK"], f"{way}: {said}")
            if service_version == "new":  # else the handler gets an exception
                said = lines("split", "a,,c")
                check(said == ["b'a'", "b''", "b'c'", "OK"] if carries else said[0] == "b'a'" and fails_clearly(said), f"{way}, to the caller: {said}")
            if version == "new":
                said = lines("lengths", "a", "", "c")
                check(said == ["b'[1, 0, 1]'", "OK"] if carries else fails_clearly(said), f"{way}, to the service: {said}")
        wholes = {line for line in service.log().splitlines() if line.startswith("whole ")}
        check(wholes <= {"whole [1, 0, 1]"}, f"a handler took a cut upload for a whole one: {wholes}")


def items_mix(*versions: str) -> None:
    def one(world: World) -> None:
        pass_items(world, *versions)

    one.__name__ = "items_{}_director_{}_worker_{}_service".format(*versions)
    case(one)


PAIRS = list(itertools.product(VERSIONS, VERSIONS))
for version_of_director in VERSIONS:
    for pair in PAIRS:
        mix("{}_workers_{}_services".format(*pair), version_of_director, [pair] * 2)
        items_mix(version_of_director, *pair)
    mix("all_workers", version_of_director, PAIRS)
mix("all_workers_with_a_maximum", "new", PAIRS, max_per_worker=1)

if __name__ == "__main__":
    enter()
    BUILDS["old"] = run("tests/released/build", RELEASE).split()[-1]
    sys.argv = [word for word in sys.argv if word != "--92b97d6"]
    sys.exit(main(__doc__))
