#!/usr/bin/env python3
"""Jobs that have to wait, in every mix of this tree ("new") and a release ("old"). A case names the versions of the director,
the workers and their services. Clients of both versions then call at the same time: a worker, the director, and as cluster
clients. Each job has to succeed, and to run once. The Python package of a version has that version's libraries in it.

After da1da1a0, a gateway of each version calls too, and gossip has to carry each node's tags and its leaving to all others.
The cases items_* send empty items, which 92b97d6 cannot carry. Such a call has to fail clearly.

example: tests/system/mixed_versions.py --release last '*_all_workers'
"""
import itertools
import re
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import Skipped, case, command_line, fixture, main
from fleet import Fleet
from nodes import BUILD, PATIENCE_S, Node, Place, World, check, run, until
from python_site import released_package, use_package

PARSER = command_line(__doc__)
PARSER.add_argument("--release", default="da1da1a0", metavar="COMMIT", help="or `last`, which tests/released/build declares; default: da1da1a0")
PARSER.add_argument("--92b97d6", dest="release", action="store_const", const="92b97d6", help="that release, which knows no slots")
RELEASE = PARSER.parse_intermixed_args().release
IS_EARLY = RELEASE in ("92b97d6", "da1da1a0")  # these lack today's gateway, and some keys of patient timeouts
PYTHON = "python" if RELEASE == "92b97d6" else "sdk/python"
VERSIONS = ("old", "new")
BUILDS, SOURCES = {"new": BUILD}, {"new": Path()}


def number_of(version: str) -> str:
    return re.search(r"version: '(.*?)'", (SOURCES[version] / "meson.build").read_text(encoding="utf-8"))[1]


@fixture(scope="module")
def release() -> None:
    done = subprocess.run(["tests/released/build", RELEASE], capture_output=True, text=True, check=False)
    if done.returncode == 3:
        raise Skipped(done.stderr.strip())
    check(done.returncode == 0, done.stderr)
    BUILDS["old"] = done.stdout.split()[-1]
    SOURCES["old"] = Path(*Path(BUILDS["old"]).parts[:2])
    check(number_of("old") != number_of("new"), f"this tree still has the release's version {number_of('old')}, so its programs cannot be told apart")


@fixture
def fleet(release: None, world: World) -> Iterator[Fleet]:
    with Fleet(world, patient=not IS_EARLY, limits=None) as made:
        yield made


def programs(world: World, script: str = "jobs.py") -> dict[str, list[str]]:
    """The command of a script of tests/released for each version."""
    old = released_package(world.work, BUILDS["old"], PYTHON)
    pythons = {version: ["env", f"PYTHONPATH={site}", sys.executable, "-B"] for version, site in (("old", old), ("new", use_package(world.work)))}
    for version, python in () if IS_EARLY else pythons.items():
        said = run(*python, "-c", "import rpcnet; print(rpcnet.__version__)").strip()
        check(said == number_of(version), f"the {version} Python package has version {said}")
    return {version: [*python, f"tests/released/{script}"] for version, python in pythons.items()}


def start(fleet: Fleet, director_version: str, pairs: list[tuple[str, str]], services: dict[str, list[str]], method: str) -> None:
    """pairs: the versions of each worker and of its service. The name of a node begins with its version."""
    fleet.add_director(f"{director_version}-director", build=BUILDS[director_version])
    for number, (node_version, service_version) in enumerate(pairs):
        fleet.add_worker(*services[service_version], "serve", name=f"{node_version}-worker{number}", build=BUILDS[node_version])
    fleet.start()
    until(lambda: all(worker.total("apps", "methods") >= 2 for worker in fleet.workers), PATIENCE_S, fleet.service_logs)
    fleet.await_workers(fleet.workers, method)
    for node in fleet.director, *fleet.workers:
        version = node.name[:3]
        files = [Path(f"/proc/{pid}/exe").readlink() for pid in node.pids().values()]
        check(all(file.is_relative_to(Path(BUILDS[version]).resolve()) for file in files), f"{node.name} runs {files}")
        if not IS_EARLY:
            check((said := node.ask("status")["version"]) == number_of(version), f"{node.name} has version {said}")


def through_gateways(fleet: Fleet, place: Place) -> dict[str, str]:
    """Returns the address of a gateway of each version."""
    gateways = {version: fleet.add_gateway(place=place, build=BUILDS[version]).start() for version in VERSIONS}
    for version, gateway in gateways.items():
        said = run(f"/proc/{gateway.process.pid}/exe", "--version")
        check(number_of(version) in said.split(), f"the {version} gateway says: {said}")
    return {version: gateway.addr for version, gateway in gateways.items()}


def gossip(fleet: Fleet) -> None:
    nodes = [fleet.director, *fleet.workers]

    def heard(node: Node) -> set[str]:
        return {member["tags"].get("mark") for member in node.members().values() if member["state"] == "alive"}

    for node in nodes:
        node.ctl("tag", "set", "mark", node.name)
    until(lambda: all(heard(node) == {one.name for one in nodes} for node in nodes), PATIENCE_S,
          lambda: f"each node has the tags of all: { {node.name: heard(node) for node in nodes} }", 0.2)
    leavers = fleet.workers[0], fleet.workers[-1]
    for node in leavers:
        check(node.stop() == 0, f"{node.name} has not ended well")
        nodes.remove(node)
    until(lambda: all(node.sees(leaver, "left") for node in nodes for leaver in leavers), PATIENCE_S, "the others see that two workers have left", 0.2)


def play(fleet: Fleet, director_version: str, pairs: list[tuple[str, str]], route: dict[str, int]) -> None:
    jobs, place, calls = programs(fleet.world), fleet.world.place(), 0
    fleet.routes[0].update(route)
    start(fleet, director_version, pairs, jobs, "job")
    called = {worker.name[:3]: worker for worker in fleet.workers}  # one of each version
    ways = [*((f"direct-to-{worker.name}", worker, "plain") for worker in called.values()), ("forwarded", fleet.director, "plain"), ("cluster", fleet.director, "cluster")]
    ways = [(way, dict.fromkeys(VERSIONS, server.addr), kind) for way, server, kind in ways]
    for way, servers, kind in ways if IS_EARLY else [*ways, ("gateway", through_gateways(fleet, place), "grpc")]:
        clients = {version: fleet.program(f"{version}-{way}", place, *jobs[version], "call", f"{version}-{way}", servers[version], fleet.ca, kind) for version in VERSIONS}
        for version, client in clients.items():
            check(client.wait() == 0, f"the {version} client, {way}: {client.log()[-400:]}")
            calls += int(client.log())
    ran = [[line for line in fleet.services[worker][0].log().splitlines() if line.startswith("ran ")] for worker in fleet.workers]
    every = list(itertools.chain(*ran))
    check(len(every) == len(set(every)) == calls, f"{calls} jobs were answered, and {len(set(every))} ran {len(every)} times")
    check(all(ran), "a service got no job")
    if director_version == "new" and (route or all(node_version == "new" for node_version, _ in pairs)):
        until(lambda: fleet.director.total("queue", "waited"), PATIENCE_S, "jobs have waited at the director")
    if not IS_EARLY:
        gossip(fleet)


def mix(name: str, director_version: str, pairs: list[tuple[str, str]], **route: int) -> None:
    declare(f"{director_version}_director_{name}", lambda fleet: play(fleet, director_version, pairs, route))


@case
def marked_jobs_pass_full_and_older_workers(fleet: Fleet) -> None:
    """A client of two directors sends the mark. A full worker turns its call back, and the next worker is of the release.
    Up to 15bed69f, that worker does not know marks."""
    jobs, place = programs(fleet.world), fleet.world.place()
    fleet.routes[0]["strategy"] = "round_robin"
    fleet.add_director(), fleet.add_director()
    full, _ = (fleet.add_worker(*jobs[version], "serve", "marked", build=BUILDS[version]) for version in ("new", "old"))
    fleet.start("job")
    holder = fleet.enter_context(place.popen(f"{BUILD}/tools/rpcnet-call", full.addr, "--stream", "jobs", stdin=subprocess.PIPE, stdout=subprocess.PIPE))
    holder.stdin.write(b"first\n")
    holder.stdin.flush()
    check(holder.stdout.readline().startswith(b"first"), "the stream has not begun")
    clients = fleet.program("clients", place, *jobs["new"], "first", fleet.addr, fleet.ca)
    check(clients.wait() == 0, clients.log()[-400:])


def pass_items(fleet: Fleet, director_version: str, node_version: str, service_version: str) -> None:
    items, place = programs(fleet.world, "items.py"), fleet.world.place()
    start(fleet, director_version, [(node_version, service_version)], items, "split")
    for server, version in itertools.product((*fleet.workers, fleet.director), VERSIONS):
        def lines(*words: str, server: Node = server, version: str = version) -> list[str]:
            return place.run(*items[version], server.addr, fleet.ca, *words).splitlines()

        def fails_clearly(said: list[str]) -> bool:
            return said[-1].startswith("FAILED_PRECONDITION") and "empty" in said[-1] and "b'c'" not in said

        carries = RELEASE != "92b97d6" or "old" not in (version, node_version, service_version, director_version if server is fleet.director else "new")
        way = f"the {version} client of {server.name}"
        check((said := lines("split", "a,b")) == ["b'a'", "b'b'", "OK"], f"{way}: {said}")
        if service_version == "new" or not IS_EARLY:  # else the handler gets an exception
            said = lines("split", "a,,c")
            check(said == ["b'a'", "b''", "b'c'", "OK"] if carries else said[0] == "b'a'" and fails_clearly(said), f"{way}, to the caller: {said}")
        if version == "new" or not IS_EARLY:
            said = lines("lengths", "a", "", "c")
            check(said == ["b'[1, 0, 1]'", "OK"] if carries else fails_clearly(said), f"{way}, to the service: {said}")
    wholes = {line for line in fleet.service_logs().splitlines() if line.startswith("whole ")}
    check(wholes <= {"whole [1, 0, 1]"}, f"a handler took a cut upload for a whole one: {wholes}")


def items_mix(*versions: str) -> None:
    declare("items_{}_director_{}_worker_{}_service".format(*versions), lambda fleet: pass_items(fleet, *versions))


def declare(name: str, function: Callable[[Fleet], None]) -> None:
    function.__name__ = name
    globals()[name] = case(function)


PAIRS = list(itertools.product(VERSIONS, VERSIONS))
for version_of_director in VERSIONS:
    for pair in PAIRS:
        mix("{}_workers_{}_services".format(*pair), version_of_director, [pair] * 2)
        items_mix(version_of_director, *pair)
    mix("all_workers", version_of_director, PAIRS)
mix("all_workers_with_a_maximum", "new", PAIRS, max_per_worker=1)

if __name__ == "__main__":
    sys.exit(main(PARSER))
