#!/usr/bin/env python3
"""usage: tests/system/typed.py

Typed services with a real node, made with the installed rpcnet-gen and pkg-config. One source serves
each kind of method as an application and as a plugin, in each codec; one client checks the answers.
Also runs the commands of the quickstart's chapter, and the generated skeleton and meson.build.

example: tests/system/typed.py
"""
import contextlib
import os
import re
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import report  # noqa: E402
from entry import ROOT, enter  # noqa: E402
from nodes import PATIENCE_S, World, check, run, until  # noqa: E402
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

    def zoo(self, codec):
        work = self.work / codec
        zoo = generate(ROOT / "tests/harness/zoo/zoo.rpc.rs", work, "--codec", codec)
        types = cc(work / "types.o", [], "-c", "-fPIC", zoo / "types.c")
        server = [f"-I{work}", SOURCES / "server.c", zoo / "server.c", types]
        client, application, plugin = side_by_side(
            lambda: cc(work / "client", ["rpcnet"], *SANITIZERS, f"-I{work}", f"-I{ROOT}/tests/harness", SOURCES / "client.c", zoo / "client.c", types),
            lambda: cc(work / "server", ["rpcnet-app"], *SANITIZERS, *server), lambda: cc(work / "zoo.so", ["rpcnet-plugin"], *server))
        needed = run("readelf", "--dynamic", application)
        check(("yyjson" in needed) == (codec == "json"), f"only JSON needs a library:\n{needed}")
        with self.serving(), self.application(application):
            self.caller.run(client, self.node.addr, timeout=2 * PATIENCE_S)
        with self.serving(plugin):
            self.caller.run(client, self.node.addr, timeout=2 * PATIENCE_S)

    def quickstart(self):
        """Runs rpcnet-gen, cc, ./server, sleep, export and ./client as written. The installed build stands for docker, apt-get and meson."""
        chapter = (ROOT / "docs/guide/services.md").read_text(encoding="utf-8").split("## A typed service")[1].split("\n## ")[0]
        blocks = re.findall(r"^```sh run by tests/system/typed.py\n(.*?)^```", chapter, re.M | re.S)
        commands = re.sub(r"^(docker|apt-get|meson) .*\n|^export RPCNET_CA=.*\n", "", "".join(blocks), flags=re.M)
        commands = commands.replace("/rpcnet/", f"{ROOT}/").replace("172.28.80.10", self.node.place.ip4)
        attached = f"while kill -0 $! && ! rpcnetctl --socket {self.node.socket} apps --json | grep -q Greeting.greet; do sleep 0.05; done\n"
        commands = commands.replace("& sleep 1\n", f"& sleep 1\n{attached}")  # a busy machine may need more than that second
        with self.serving():
            printed = self.caller.run("bash", "-c", f"trap 'kill $!' EXIT\n{commands}true", cwd=self.work, timeout=2 * PATIENCE_S)
        check(printed.endswith("Hello, Ada!\nStream error: EmptyName\n"), printed)

    def without_a_node(self) -> None:
        """Builds and runs ./greeting-test and ./slow-test as written. Then the client of real nodes must get the same answers from librpcnet-testing."""
        chapter = (ROOT / "docs/guide/services.md").read_text(encoding="utf-8").split("## Test a service")[1]
        commands = chapter.split("```sh run by tests/system/typed.py\n")[1].split("```")[0]
        printed = run("bash", "-ec", commands.replace("/rpcnet/", f"{ROOT}/"), cwd=self.work, timeout=2 * PATIENCE_S)
        check(printed == "", printed)
        work = self.work / "bincode"
        sources = [*(SOURCES / f"{name}.c" for name in ("client", "server", "no_node")), work / "zoo/client.c", work / "zoo/server.c", work / "types.o"]
        run(cc(work / "test", ["rpcnet-testing"], f"-I{work}", f"-I{ROOT}/tests/harness", *sources), "zoo", timeout=2 * PATIENCE_S)

    def skeleton(self):
        work = self.work / "project"
        generate(ROOT / "examples/greeting.rpc.rs", work)
        (work / "meson.build").write_text("project('p', 'c', default_options: ['warning_level=3', 'werror=true'])\nsubdir('greeting')\n"
                                          "executable('server', 'greeting/skeleton.c', dependencies: greeting_server_dep)\n"
                                          "shared_module('plugin', 'greeting/skeleton.c', dependencies: greeting_plugin_dep)\n"
                                          f"executable('client', '{ROOT}/examples/greeting_client.c', dependencies: greeting_client_dep)\n", encoding="utf-8")
        run("sh", "-c", "meson setup build && ninja -C build", cwd=work)
        with self.serving(work / "build/libplugin.so"):
            printed = self.caller.run("sh", "-c", f"! {work}/build/client {self.node.addr} Ada")
        check(printed == "Internal error: not implemented\n", printed)


def main():
    enter()
    with World() as world:
        scene = Scene(world)
        results = [report(f"{codec}: an application and a plugin give the right answers", scene.zoo, codec) for codec in ("bincode", "msgpack", "json")]
        results.append(report("the quickstart's typed service greets", scene.quickstart))
        results.append(report("typed services are tested without a node", scene.without_a_node))
        results.append(report("meson builds the skeleton, and it answers", scene.skeleton))
        return not all(results)


sys.exit(main())
