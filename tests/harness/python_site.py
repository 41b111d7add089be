"""The Python package of a build, and a node of `rpcnetd --dev` for it. For tests and benches."""

import ctypes
import hashlib
import importlib.util
import os
import shutil
import signal
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path

from nodes import BUILD, PATIENCE_S, check, run, until

ROOT = Path(__file__).resolve().parents[2]
SOURCE = ROOT / "sdk/python/rpcnet"
CLONE_NEWNET = 0x40000000


def native_module():
    """build/release is made without Python's headers, and Python cannot load what has ASan. Their tests take the module from build/clang."""
    # A job that does not wait for the build would pass only where an earlier run has left the module.
    check("build/clang" in os.environ.get("RPCNET_NEEDS", "build/clang").split(","), "this program's line in plan.py lacks build/clang")
    built = [path for build in (BUILD, "build/clang") if (path := ROOT / build / "sdk/python/_native.abi3.so").exists() and b"__asan_init" not in path.read_bytes()]
    check(built, "sdk/python/_native.abi3.so is not built in build/clang")
    return built[0]


def import_package():
    """Imports rpcnet without making a file, for a program whose modules import it at their top. Its children need use_package()."""
    spec = importlib.util.spec_from_file_location("rpcnet", SOURCE / "__init__.py", submodule_search_locations=[str(SOURCE), str(native_module().parent)])
    sys.modules["rpcnet"] = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(sys.modules["rpcnet"])


def use_package(work):
    """From now on, this process and its children import rpcnet and generated modules from the directory that is returned."""
    site = Path(work, "site")
    (site / "rpcnet").mkdir(parents=True)
    for path in native_module(), SOURCE / "grpc", *SOURCE.glob("*.*"):
        (site / "rpcnet" / path.name).symlink_to(path)
    os.environ["PYTHONPATH"] = str(site)
    sys.path.insert(0, str(site))
    return site


def released_package(work, build, python="sdk/python"):
    """The directory with the package of a build that tests/released/build has made. python: where that release has it."""
    site = Path(work, "old-site")
    shutil.copytree(Path(*Path(build).parts[:2], python, "rpcnet"), site / "rpcnet")
    shutil.copy(Path(build, python, "_native.abi3.so"), site / "rpcnet")
    return site


def other_packages(requirements):
    """Returns the directory with the packages of a requirements.txt. The first use downloads them."""
    home = ROOT / "build/python-packages" / f"{sys.implementation.cache_tag}-{hashlib.sha256(requirements.read_bytes()).hexdigest()[:16]}"
    if not home.exists():
        run(sys.executable, "-m", "pip", "install", "--quiet", "--no-deps", "--only-binary=:all:", "--no-compile", "--upgrade", "--target", f"{home}.part",
            "--requirement", requirements, timeout=900)
        os.rename(f"{home}.part", home)
    return home


def generate_python(definition, directory, *options):
    run(ROOT / BUILD / "tools/rpcnet-gen/rpcnet-gen", "--lang", "python", "--input", definition, "--output", directory, *options)


def be_alone(work):
    """Gives this process a network of its own, and directories of its own for `rpcnetd --dev`."""
    check(ctypes.CDLL(None).unshare(CLONE_NEWNET) == 0, "no network namespace can be made")  # os.unshare needs Python 3.12
    run("ip", "link", "set", "lo", "up")
    for name in "XDG_RUNTIME_DIR", "XDG_STATE_HOME":
        os.environ[name] = f"{work}/{name.lower()}"
        os.mkdir(os.environ[name], 0o700)


class Program:
    """Runs in a session of its own, which ends with the block. Its output goes to `path`."""

    def __init__(self, path, *command, **options):
        self.path = Path(path)
        with open(path, "wb") as log:
            self.process = subprocess.Popen(list(map(str, command)), stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True, **options)

    def log(self):
        return self.path.read_text(encoding="utf-8", errors="replace")

    def awaits(self, text, count=1):
        until(lambda: self.process.poll() is not None or self.log().count(text) >= count, PATIENCE_S, lambda: f"{text!r} in: {self.log()[-2000:]}", 0.02)
        check(self.log().count(text) >= count, f"it ended with {self.process.poll()} before {text!r}: {self.log()[-2000:]}")

    def wait(self):
        return self.process.wait(PATIENCE_S)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        try:
            os.killpg(self.process.pid, signal.SIGKILL)
        except ProcessLookupError:
            pass
        self.process.wait()


@contextmanager
def dev_node(work, *options):
    with Program(f"{work}/node{''.join(options)}.log", ROOT / BUILD / "control/rpcnetd", "--dev", *options) as node:
        node.awaits("status page")
        yield node
