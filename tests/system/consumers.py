#!/usr/bin/env python3
"""usage: tests/system/consumers.py [--long] [CASE...]

Users' projects outside this tree, which find the C libraries with Meson or CMake, and make and serve
a call through rpcnetd --dev. The cases of --long compile the libraries from a git URL, so they see only
what is committed.

example: tests/system/consumers.py cmake_installed
"""
import os
import shutil
import sys
from pathlib import Path
from unittest import mock

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
import dev
from dev import Machine, User
from cases import case, long_case, main
from entry import ROOT
from nodes import BUILD, Failed, check, run
from toolchain import cc, generate

installed, machine = dev.installed, dev.machine  # fixtures

TYPED = """
rpcnet_generate(greeting greeting.rpc.rs)
add_executable(server greeting_server.c)
target_link_libraries(server greeting_server)
add_executable(client greeting_client.c)
target_link_libraries(client greeting_client)
add_executable(unit greeting_test.c greeting_server.c)
target_link_libraries(unit greeting_test)
add_library(plugin MODULE greeting_server.c)
target_link_libraries(plugin greeting_plugin)
"""
PLAIN = """
add_executable(hello hello.c)
target_link_libraries(hello rpcnet::app{kind})
add_executable(call call.c)
target_link_libraries(call rpcnet::client{kind})
"""
MESON = """project('mine', 'c')
executable('hello', 'hello.c', dependencies: dependency('rpcnet-app'))
executable('call', 'call.c', dependencies: dependency('rpcnet', version: ['>=0.1', '<0.2']))
executable('slow_test', 'slow_test.c', dependencies: dependency('rpcnet-testing'))
executable('static_call', 'call.c', dependencies: dependency('rpcnet', static: true))
"""


def project(machine: Machine, files: dict[str, str]) -> Path:
    top = machine.work / "my project"
    shutil.copytree(ROOT / "examples", top)
    call = top / "call.c"
    call.write_text(call.read_text(encoding="utf-8").replace("172.28.80.10", "localhost"), encoding="utf-8")
    for name, text in files.items():
        (top / name).parent.mkdir(exist_ok=True)
        (top / name).write_text(text, encoding="utf-8")
    return top


def cmake(machine: Machine, text: str) -> Path:
    top = project(machine, {"CMakeLists.txt": f"cmake_minimum_required(VERSION 3.18)\nproject(mine C)\n{text}"})
    run("cmake", "-G", "Ninja", "-S", top, "-B", machine.work / "build")
    run("cmake", "--build", machine.work / "build")
    return machine.work / "build"


def meson(machine: Machine, files: dict[str, str]) -> Path:
    run("meson", "setup", machine.work / "build", project(machine, {"meson.build": MESON, **files}))
    run("meson", "compile", "-C", machine.work / "build")
    run(machine.work / "build/slow_test")
    return machine.work / "build"


def talk(machine: Machine, *pairs: tuple[str, str]) -> None:
    """Each pair is a service and its client. They have to find their libraries by themselves."""
    user = User(machine)
    user.node()
    del user.env["LD_LIBRARY_PATH"]
    for service, client in pairs:
        user.start(f"build/{service}")
        user.awaits(f"build/{client}", "Hello, Ada!")


def not_installed() -> None:
    for name in "PKG_CONFIG_PATH", "PKG_CONFIG_SYSROOT_DIR":
        os.environ.pop(name, None)


@case
def cmake_installed(machine: Machine) -> None:
    """find_package finds every library and the generator in a moved installation"""
    build = cmake(machine, f"find_package(rpcnet 0.1 EXACT REQUIRED)\nfind_package(rpcnet 0.1 REQUIRED COMPONENTS client app)\n{PLAIN.format(kind='_static')}{TYPED}")
    run(build / "unit")
    check("rpcnet_plugin" in run("nm", "-D", "--defined-only", build / "libplugin.so"), "the plugin does not export its description")
    check("rpcnet" not in run("ldd", build / "call"), "the static client needs the shared library")
    talk(machine, ("hello", "call"), ("server", "client localhost Ada"))


@case
def cmake_mistakes(machine: Machine) -> None:
    """CMake names a part that is missing, a version that is too new, and a fault of the definition"""
    for text, cause in (("find_package(rpcnet REQUIRED COMPONENTS sever)", "has no part 'sever'"),
                        ("find_package(rpcnet 99 REQUIRED)", 'requested version "99"'),
                        ("find_package(rpcnet REQUIRED)\nrpcnet_generate(x hello.c)", "rpcnet-gen refused")):
        (machine.work / "hello.c").write_text("int main;", encoding="utf-8")
        (machine.work / "CMakeLists.txt").write_text(f"cmake_minimum_required(VERSION 3.18)\nproject(mine C)\n{text}", encoding="utf-8")
        try:
            run("cmake", "-G", "Ninja", "-S", machine.work, "-B", machine.work / "build")
        except Failed as why:
            check(cause in " ".join(str(why).split()), f"{text}: {why}")
        else:
            raise Failed(f"{text} is accepted")


@case
def uninstalled(machine: Machine) -> None:
    """pkg-config finds the headers and each library in a build that is not installed"""
    made, examples = generate(ROOT / "examples/greeting.rpc.rs", machine.work), ROOT / "examples"
    server, client = [examples / "greeting_server.c", made / "server.c"], made / "client.c"
    with mock.patch.dict(os.environ):
        not_installed()
        os.environ["PKG_CONFIG_PATH"] = str(Path(BUILD, "meson-uninstalled").resolve())
        for package, sources in (("rpcnet-app", server), ("rpcnet-plugin", server), ("rpcnet", [examples / "greeting_client.c", client]),
                                 ("rpcnet-testing", [examples / "greeting_test.c", client, *server])):
            run("pkg-config", "--uninstalled", package)
            check(f"-I{ROOT}/include" in run("pkg-config", "--cflags", package).split(), f"{package} has no headers")
            cc(machine.work / package, [package], f"-I{made.parent}", *sources, made / "types.c")
    run(machine.work / "rpcnet-testing")


@long_case
def meson_wrap(machine: Machine) -> None:
    """dependency() builds the libraries from a wrap, which gets the source of ngtcp2 by itself"""
    not_installed()
    wrap = (f"[wrap-git]\nurl = file://{ROOT}\nrevision = {run('git', 'rev-parse', 'HEAD').strip()}\ndepth = 1\n\n"
            "[provide]\ndependency_names = rpcnet, rpcnet-app, rpcnet-plugin, rpcnet-testing, rpcnet-codec\n")
    build = meson(machine, {"subprojects/rpcnet.wrap": wrap})
    check((build / "subprojects/rpcnet/sdk/client/librpcnet.so").exists() and not (build / "subprojects/rpcnet/tests").exists(), "not just the libraries were built")
    talk(machine, ("hello", "call"), ("hello", "static_call"))


@long_case
def cmake_fetched(machine: Machine) -> None:
    """FetchContent builds the libraries and the generator"""
    not_installed()
    build = cmake(machine, f"include(FetchContent)\nset(RPCNET_PARTS libraries CACHE STRING \"\")\n"
                           f"FetchContent_Declare(rpcnet GIT_REPOSITORY file://{ROOT} GIT_TAG {run('git', 'rev-parse', 'HEAD').strip()})\n"
                           f"FetchContent_MakeAvailable(rpcnet)\n{PLAIN.format(kind='')}{TYPED}")
    check("_deps" in run("env", "-u", "LD_LIBRARY_PATH", "ldd", build / "call"), "the client does not use the library that was built")
    talk(machine, ("hello", "call"), ("server", "client localhost Ada"))


if __name__ == "__main__":
    sys.exit(main(__doc__, stage="--interop"))
