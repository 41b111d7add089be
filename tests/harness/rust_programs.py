"""Programs on the crate rpcnet-app (sdk/rust), and on the published crate. They link the libraries that `tests/interop/run --build`
has made, and the build's librpcnet-app, so each takes seconds. A program is kept until one of its inputs changes."""

import fcntl
import hashlib
import shutil
from functools import partial
from pathlib import Path

from entry import ROOT
from nodes import BUILD, run
from toolchain import Crate, artifacts, crate_options

KEPT = ROOT / "build/rust-programs"
OPTIONS = ["--edition=2024", "-Cstrip=debuginfo", "-Dwarnings"]


def libraries(*names, optimised=False):
    """The options of rustc for these crates.
    optimised: those of `tests/interop/run --optimised`, which the benchmarks build for their peer."""
    target = ROOT / ("build/interop-optimised" if optimised else "build/interop-target")
    return crate_options(artifacts((target / "artifacts.json").read_text(encoding="utf-8")), names)


def kept(name, command, inputs, prepare=lambda _: None):
    """Runs the command of a compiler, unless its output is up to date. Returns the output. prepare gets an empty directory."""
    externs = [Path(word.rpartition("=")[2]) for word in map(str, command) if word.startswith("--extern=")]
    made_from = [list(map(str, command)), [path.stat().st_mtime_ns for path in externs], [Path(path).read_bytes() for path in inputs]]
    output, stamp, digest = KEPT / name, KEPT / f"{name}.inputs", hashlib.sha256(repr(made_from).encode()).hexdigest()
    KEPT.mkdir(parents=True, exist_ok=True)
    with open(KEPT / f"{name}.lock", "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # two tests may need it at the same time
        if not (output.exists() and stamp.exists() and stamp.read_text(encoding="utf-8") == digest):
            shutil.rmtree(KEPT / f"{name}.d", ignore_errors=True)
            (KEPT / f"{name}.d").mkdir()
            prepare(KEPT / f"{name}.d")
            output.unlink(missing_ok=True)  # it may be running
            run("env", f"GENERATED={KEPT}/{name}.d", *command, "-o", output)
            stamp.write_text(digest, encoding="utf-8")
    return output


def linking(name="rpcnet_app", options=()):
    """The options of rustc for a program that knows the crate rpcnet-app by this name."""
    crates = partial(libraries, optimised="-O" in options)
    crate = kept(f"librpcnet_app{''.join(options)}.rlib", ["rustc", *OPTIONS, *options, "--crate-type=rlib", "--crate-name=rpcnet_app", ROOT / "sdk/rust/src/lib.rs",
                                                           *crates("bincode", "futures_core", "libc", "serde", "tokio")], sorted(ROOT.glob("sdk/rust/src/*.rs")))
    directory = Path(BUILD, "sdk/app").resolve()
    return [*options, f"--extern={name}={crate}", *crates("async_trait", "bincode", "futures", "serde", "tokio"),
            f"-Clink-arg={directory}/librpcnet-app.so", f"-Clink-arg=-Wl,-rpath,{directory}"]


def application(source, optimised=False):
    """A program on the crate rpcnet-app."""
    options = ["-O"] if optimised else []
    return kept(Path(source).stem + "".join(options), ["rustc", *OPTIONS, ROOT / source, *linking(options=options)], [ROOT / source])


def kv_server():
    """examples/kv_server.rs. It attaches as every application does."""
    return application("examples/kv_server.rs")


def kv_client():
    """As examples/kv_client.c, on the published crate. It needs RPCNET_CA, an address with its port, and the name localhost in
    the server's certificate. clippy compiles it, because tests/tidy lacks that crate."""
    source, definition = ROOT / "tests/interop/typed/kv_client.rs", ROOT / "examples/kv.rpc.rs"

    def generate(directory):
        run(Crate().generator, directory, definition)
        types = directory / "kv/types.rs"
        types.write_text(types.read_text(encoding="utf-8").replace("//!", "//"), encoding="utf-8")  # include! takes no inner comments

    return kept("kv_client", ["clippy-driver", *OPTIONS, source, *libraries("bincode", "futures", "rpcnet", "serde", "tokio")], [source, definition], generate)
