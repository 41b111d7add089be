#!/usr/bin/env python3
"""usage: tests/system/typed.py [CASE...]

Typed services with a real node, made with the installed rpcnet-gen and pkg-config. One source serves
each kind of method as an application and as a plugin, in each codec; one client checks the answers.
Also runs the commands of the quickstart's chapter, and the generated skeleton and meson.build.

example: tests/system/typed.py
"""
import contextlib
import functools
import os
import re
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, each, fixture, main  # noqa: E402
from entry import ROOT  # noqa: E402
from nodes import PATIENCE_S, check, run, until  # noqa: E402
from toolchain import cc, generate, install, side_by_side  # noqa: E402

SOURCES, SANITIZERS = ROOT / "tests/system/typed", ["-fsanitize=address,undefined", "-fno-sanitize-recover"]


class Scene:
    def __init__(self, world):
        self.world, self.work, self.caller, self.node = world, Path(world.work), world.place(), world.add("node")
        run("tools/certs", "--ip", self.node.place.ip4, self.work / "own")
        self.node.configure(tls={"cert": f"{self.work}/own/node.crt", "key": f"{self.work}/own/node.key"})
        os.environ.update(RPCNET_APP_SOCKET=f"{self.node.directory}/run/app.sock", RPCNET_CA=f"{self.work}/own/node.crt")
        install(self.work)

    @contextlib.contextmanager
    def serving(self, *plugins):
        self.node.configure(plugins={"load": [{"path": str(path)} for path in plugins]})
        self.node.start()
        try:
            yield
        finally:
            self.node.end()

    @contextlib.contextmanager
    def application(self, program):
        process = self.caller.popen("sh", "-c", f"exec {program} 2>{program}.log")
        try:
            until(lambda: "Zoo.juggle" in self.node.ctl("apps", "--json"), PATIENCE_S, f"{program} serves its last method")
            yield
        finally:
            process.terminate()
            check(process.wait() == 0 and not Path(f"{program}.log").read_bytes(), Path(f"{program}.log").read_text(encoding="utf-8")[-2000:])


@fixture(scope="module")
def scene(shared_world):
    return Scene(shared_world)


@functools.cache
def zoo_in(work):
    """Returns the generated sources, and the compiled types. The directory has the name of the codec."""
    zoo = generate(ROOT / "tests/harness/zoo/zoo.rpc.rs", work, "--codec", work.name)
    return zoo, cc(work / "types.o", [], "-c", "-fPIC", zoo / "types.c")


@case
@each("codec", ["bincode", "msgpack", "json"])
def application_and_plugin(scene, codec):
    zoo, types = zoo_in(work := scene.work / codec)
    server = [f"-I{work}", SOURCES / "server.c", zoo / "server.c", types]
    client, application, plugin = side_by_side(
        lambda: cc(work / "client", ["rpcnet"], *SANITIZERS, f"-I{work}", f"-I{ROOT}/tests/harness", SOURCES / "client.c", zoo / "client.c", types),
        lambda: cc(work / "server", ["rpcnet-app"], *SANITIZERS, *server), lambda: cc(work / "zoo.so", ["rpcnet-plugin"], *server))
    needed = run("readelf", "--dynamic", application)
    check(("yyjson" in needed) == (codec == "json"), f"only JSON needs a library:\n{needed}")
    with scene.serving(), scene.application(application):
        scene.caller.run(client, scene.node.addr, timeout=2 * PATIENCE_S)
    with scene.serving(plugin):
        scene.caller.run(client, scene.node.addr, timeout=2 * PATIENCE_S)


@case
def quickstart(scene):
    """Runs rpcnet-gen, cc, ./server, sleep, export and ./client as written. The installed build stands for docker, apt-get and meson."""
    chapter = (ROOT / "docs/guide/services.md").read_text(encoding="utf-8").split("## A typed service")[1].split("\n## ")[0]
    blocks = re.findall(r"^```sh run by tests/system/typed.py\n(.*?)^```", chapter, re.M | re.S)
    commands = re.sub(r"^(docker|apt-get|meson) .*\n|^export RPCNET_CA=.*\n", "", "".join(blocks), flags=re.M)
    commands = commands.replace("/rpcnet/", f"{ROOT}/").replace("172.28.80.10", scene.node.place.ip4)
    attached = f"while kill -0 $! && ! rpcnetctl --socket {scene.node.socket} apps --json | grep -q Greeting.greet; do sleep 0.05; done\n"
    commands = commands.replace("& sleep 1\n", f"& sleep 1\n{attached}")  # a busy machine may need more than that second
    with scene.serving():
        printed = scene.caller.run("bash", "-c", f"trap 'kill $!' EXIT\n{commands}true", cwd=scene.work, timeout=2 * PATIENCE_S)
    check(printed.endswith("Hello, Ada!\nStream error: EmptyName\n"), printed)


@case
def without_a_node(scene) -> None:
    """Builds and runs ./greeting-test and ./slow-test as written. Then the client of real nodes must get the same answers from librpcnet-testing."""
    chapter = (ROOT / "docs/guide/services.md").read_text(encoding="utf-8").split("## Test a service")[1]
    commands = chapter.split("```sh run by tests/system/typed.py\n")[1].split("```")[0]
    generate(ROOT / "examples/greeting.rpc.rs", scene.work)  # as the chapter before it does
    printed = run("bash", "-ec", commands.replace("/rpcnet/", f"{ROOT}/"), cwd=scene.work, timeout=2 * PATIENCE_S)
    check(printed == "", printed)
    zoo, types = zoo_in(work := scene.work / "bincode")
    sources = [*(SOURCES / f"{name}.c" for name in ("client", "server", "no_node")), zoo / "client.c", zoo / "server.c", types]
    run(cc(work / "test", ["rpcnet-testing"], f"-I{work}", f"-I{ROOT}/tests/harness", *sources), "zoo", timeout=2 * PATIENCE_S)


@case
def skeleton(scene):
    work = scene.work / "project"
    generate(ROOT / "examples/greeting.rpc.rs", work)
    (work / "meson.build").write_text("project('p', 'c', default_options: ['warning_level=3', 'werror=true'])\nsubdir('greeting')\n"
                                      "executable('server', 'greeting/skeleton.c', dependencies: greeting_server_dep)\n"
                                      "shared_module('plugin', 'greeting/skeleton.c', dependencies: greeting_plugin_dep)\n"
                                      f"executable('client', '{ROOT}/examples/greeting_client.c', dependencies: greeting_client_dep)\n", encoding="utf-8")
    run("sh", "-c", "meson setup build && ninja -C build", cwd=work)
    with scene.serving(work / "build/libplugin.so"):
        printed = scene.caller.run("sh", "-c", f"! {work}/build/client {scene.node.addr} Ada")
    check(printed == "Internal error: not implemented\n", printed)


if __name__ == "__main__":
    sys.exit(main(__doc__))
