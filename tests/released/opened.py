"""The stored files that only whole programs open: a node of `rpcnetd --dev` starts among the files that a release has left,
and serves Python code that a release has generated. cluster_directory.py opens the directory of rpcnet-cluster."""

import os
import shutil
import stat
import sys
import tempfile
from pathlib import Path

from cluster_directory import cluster_directory
from nodes import BUILD, PATIENCE_S, World, check, run, until
from python_site import Program, be_alone, dev_node, use_package

STORED = Path(__file__).resolve().parent / "stored"
# The tree holds no key and no certificate. This makes a pair in the format that releases have written.
MAKE_PAIR = ["openssl", "req", "-x509", "-config", "/dev/null", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc", "-days", "730",
             "-subj", "/O=rpcnetd --dev/CN=localhost", "-addext", "subjectAltName=DNS:localhost,IP:127.0.0.1,IP:::1",
             "-addext", "extendedKeyUsage=serverAuth,clientAuth", "-addext", "basicConstraints=critical,CA:FALSE"]
CLIENT = "import kv; print(kv.KvClient('localhost').put(kv.PutRequest('a', 'b', None)))"


def layout(work: str) -> set[str]:
    """The kind of each file, and its path. Programs of a release look for these."""
    return {f"{stat.filemode(path.lstat().st_mode)[0]} {path.relative_to(work)}" for path in Path(work).glob("xdg_*/**/*")}


def put_files() -> tuple[Path, Path]:
    """Returns the certificate and the key."""
    state, node = Path(os.environ["XDG_STATE_HOME"], "rpcnet"), Path(os.environ["XDG_RUNTIME_DIR"], "rpcnet/8080")
    for directory in state, node.parent, node:
        directory.mkdir(0o700)
    (node / "tls").symlink_to(state)
    shutil.copyfile(STORED / "methods-1.txt", node / "app.sock.methods")
    run(*MAKE_PAIR, "-keyout", state / "node.key", "-out", state / "node.crt")
    return state / "node.crt", state / "node.key"


def dev_files(work: str) -> None:
    kept = {path: path.read_bytes() for path in put_files()}
    with dev_node(work):
        check(all(path.read_bytes() == before for path, before in kept.items()), "the certificate or the key was replaced")
        missing = set((STORED / "dev-files-1.txt").read_text().splitlines()) - layout(work)
        check(not missing, f"rpcnetd --dev does not make {missing}")
        check("olleh" in run(f"{BUILD}/tools/rpcnet-call", "--verify", "localhost", "reverse", "hello"), "the node does not answer")
        site = use_package(work)
        for module in sorted(STORED.glob("generated-python-*.txt")):
            shutil.copyfile(module, site / "kv.py")
            generated_python(work)
    # After an upgrade, today's programs read the configuration that the release has written.
    Path(work, "old.yaml").write_text((STORED / "dev-config-1.txt").read_text().replace("/WORK", work))
    run(f"{BUILD}/control/rpcnetd", "--check", "--config", f"{work}/old.yaml")


def generated_python(work: str) -> None:
    with Program(f"{work}/kv.log", sys.executable, "-B", STORED / "python-server-1.txt") as server:
        listed = Path(work, "xdg_runtime_dir/rpcnet/8080/app.sock.methods")
        until(lambda: server.process.poll() is not None or "Kv.put" in listed.read_text(), PATIENCE_S, server.log)
        check(server.process.poll() is None, server.log())
        check("version=1" in run(sys.executable, "-B", "-c", CLIENT), "the generated client gets another answer")


def methods_file(world: World) -> None:
    node = world.add("node", apps={"grace": "10m"})
    Path(node.directory, "run").mkdir()
    path = shutil.copyfile(STORED / "methods-1.txt", Path(node.directory, "run/app.sock.methods"))
    node.start()
    lines = (STORED / "methods-1.txt").read_text().splitlines()[1:]
    until(lambda: node.total("apps", "methods") == len(lines), PATIENCE_S, f"the node expects the methods of {path.name}")


def open_stored() -> None:
    """Leaves this process in a network of its own."""
    os.umask(0o022)
    with World() as world:
        methods_file(world)
    with tempfile.TemporaryDirectory() as work:
        be_alone(work)
        dev_files(work)
        cluster_directory(STORED / "cluster-1.txt", work)
