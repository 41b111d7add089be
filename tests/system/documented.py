#!/usr/bin/env python3
"""usage: tests/system/documented.py [interop]

Runs the command blocks of all documents as a reader would: as they are written, and in their order.
Only measurements take less time. Where a document says that a block prints something, the output
must contain it. Prints "ok FILE:LINE" or "not ok FILE:LINE: why" lines.

Blocks that use Docker run on this machine. All others run in a container, which stands for a machine
with a node at 192.0.2.1: it has the files of the packages, but no systemd. Two kinds of blocks are
marked in their first line:

  ```sh interop         it needs the published crate: "tests/system/documented.py interop" runs it
  ```sh run by FILE     this file of the tests runs the same programs

example: tests/system/documented.py
"""
import os
import re
import shlex
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
os.chdir(ROOT)
sys.dont_write_bytecode = True
sys.path[:0] = ["tests/tidy", "tests/harness"]
from cases import verdict  # noqa: E402
from documents import FENCE, documents  # noqa: E402
from nodes import PATIENCE_S, Namespace  # noqa: E402
from nodes import run as must  # noqa: E402
from tree import Tree, line_of  # noqa: E402

ON_MACHINE = "RPCNET_IN_ENV" in os.environ
WITH_DOCKER = re.compile(r"\b(docker|cargo)\b|tools/(demo|topology|image)\b")
# Commands that run until Ctrl-C, or for minutes. They get three seconds.
ENDLESS = re.compile(r"--watch|valgrind|rpcnet-bench capacity|openssl speed")
# Pairs of a pattern in a document and the text that runs instead.
INSTEAD = (
    (r"(--duration |--seconds |--rounds |-max_total_time=|-- sleep )\d+", r"\g<1>1"),  # results do not matter here
    (r"(?m)^tools/demo$", r"\g<0> --seconds 1"),
    (r"tidy\.py all\b", "tidy.py text commands"),  # the suite tidy runs all
    (r"rn_build clang'", "rn_build clang programs'"),  # tools/test quick builds all
    (r"(?m)^rpcnetctl drain$", r"\g<0>; systemctl restart rpcnet"),  # later blocks need the node
    (r"(\$PWD/)?\.\./|/path/to/", "$READER/"),  # files beside the clone
    (r"--network host\b", "--network container:my-host"),
    (r"-v /etc/rpcnet:", "-v $READER/etc:"),
)

INSTALL, CERTIFICATES = "docs/operations/install.md", "docs/operations/certificates.md"


def blocks(mark, wanted):
    """Yields (place, commands, expected output) of each block with this mark that runs here. Reads
    only the documents for whose path wanted() is true."""
    for path, text in sorted(documents(Tree(ROOT))):
        terminal = None
        if not wanted(path):
            continue
        for m in FENCE.finditer(text):
            if m[2].strip() != mark:
                continue
            commands = m[3]
            if " -it " in commands:
                terminal = commands
                continue
            if terminal:
                commands, terminal = typed_into(terminal, commands), None
            says = re.match(r"\s*It (?:prints|says) `([^`]+)`", text[m.end():])
            if mark == "sh interop" or bool(WITH_DOCKER.search(commands)) != ON_MACHINE:
                yield f"{path}:{line_of(text, m.start(3))}", commands, says[1] if says else ""


def typed_into(terminal, commands):
    """Returns a script that types `commands` into the container that the previous block opened, as
    a reader would. The last command keeps running in the background. The image of the environment
    already has the packages."""
    image = "$(bash -c 'source tools/lib/env.sh; rn_env build')"
    opened = terminal.strip().replace(" -it ", " -i ").replace("debian:trixie", f"{image} bash -ex")
    typed = re.sub("^apt-get .*\n", "", commands, flags=re.M)
    return f": >$READER/log\n{opened} >$READER/log 2>&1 <<'TYPED' &\n{typed}TYPED\nattached {shlex.quote(typed.splitlines()[-1])}\n"


def run(commands, cwd, says):
    """Runs a block. Returns what went wrong, or None."""
    endless = ENDLESS.search(commands)
    process = subprocess.Popen(["bash", "-ec", commands], cwd=cwd, text=True, errors="replace", start_new_session=True,
                               stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    try:
        out = process.communicate(timeout=3 if endless else 10 * PATIENCE_S)[0]
        why = "it ended by itself" if endless else process.returncode and f"status {process.returncode}"
    except subprocess.TimeoutExpired:
        os.killpg(process.pid, signal.SIGINT if endless else signal.SIGKILL)
        out = process.communicate()[0]
        why = None if endless else "it does not end"
    except KeyboardInterrupt:  # the block has a session of its own, and would start containers after the clean-up
        os.killpg(process.pid, signal.SIGKILL)
        raise
    if not why and says not in out:
        why = f"it does not print {says}"
    # The summary of a run shows only the first line.
    return f"{why}, after {out.strip()[-400:]!r}\n{out[-3000:]}" if why else None


def run_all(mark, functions, cwd_of, wanted=lambda path: True):
    """Runs the blocks, with these shell functions defined. True if all passed."""
    good = True
    for place, commands, says in blocks(mark, wanted):
        for documented, instead in INSTEAD:
            commands = re.sub(documented, instead, commands)
        start = time.monotonic()
        why = run(functions + commands, cwd_of(commands), says)
        good = verdict(place, why, f" ({time.monotonic() - start:.0f} s)") and good
    return good


# ---- a machine with a node ----

# The other documents assume a node with this configuration.
CONFIGURATION = """
node: { name: node-1, secret_file: /etc/rpcnet/secret }
port: { interface: rn0 }
tls: { cert: /etc/rpcnet/node.crt, key: /etc/rpcnet/node.key, ca: /etc/rpcnet/ca.crt }
http: { enabled: true }
cluster: { enabled: true, ca: /etc/rpcnet/ca.crt }
director: { enabled: true, routes: [{ method: "Shop.*" }] }
"""
MISTAKES = """port: { interface: eth0 }
tls:
  cert: /etc/rpcnet/node.crt
  key: /etc/rpcnet/node.key

quic:
  max_idle_timeout: 30
rpc:
  max_idle_timeout: 30s
limits:
  connections: 1000
  half_open: 2000
"""
# Containers have no systemd, so this starts what debian/rpcnet.service starts. Clients are on
# another machine, CLIENTS.
FOR_MACHINE = """
systemctl() {
  local pid
  ! pid=$(pidof rpcnetd) || { kill "$pid" && tail -s 0.1 --pid="$pid" -f /dev/null; }
  setsid $(sed -n 's/^ExecStart=//p' UNIT) </dev/null >>/var/log/rpcnet 2>&1 &
  timeout "$PATIENCE_S" sh -c 'until rpcnetctl status | grep serving; do sleep 0.1; done' 2>/dev/null || { cat /var/log/rpcnet; return 1; }
}
rpcnet-bench() { CLIENTS /usr/bin/rpcnet-bench "$@"; }
rpcnet-call() { CLIENTS /usr/bin/rpcnet-call "$@"; }
"""


def first_configuration():
    """The first configuration in docs/operations/install.md."""
    return re.search(r"^```yaml\n(node:.*?)^```", Path(INSTALL).read_text(encoding="utf-8"), re.M | re.S)[1]


def on_machine():
    # An overlay, so that files which the commands write into the tree vanish with this container.
    must("mount", "-t", "tmpfs", "tmpfs", "/mnt")
    must("mkdir", "/mnt/new", "/mnt/work")
    must("mount", "-t", "overlay", "overlay", "-o", f"lowerdir={ROOT},upperdir=/mnt/new,workdir=/mnt/work", str(ROOT))
    clients = Namespace()
    must("ip", "link", "add", "rn0", "type", "veth", "peer", "name", "rn1", "netns", clients.path)
    for where, name, address in ([], "rn0", "192.0.2.1/24"), (clients.enter, "rn1", "192.0.2.7/24"):
        must(*where, "ip", "address", "add", address, "dev", name)
        must(*where, "ip", "link", "set", name, "up")
    must("meson", "install", "-C", f"{ROOT}/build/release", "--no-rebuild")
    home = Path("/etc/rpcnet")
    must("rpcnet-certs", str(home))
    (home / "node.yaml").write_text(first_configuration().replace("eth0", "rn0"), encoding="utf-8")
    (home / "my-service").symlink_to(ROOT / "build/release/examples/example-hello")
    # Make some connections and calls for rpcnetctl to show.
    clients.popen("sh", "-c", "while sleep 0.5; do rpcnet-call 192.0.2.1:8080 echo hello; done >/dev/null 2>&1")
    in_clone = re.compile(r"\b(tools|bench|build)/")
    functions = FOR_MACHINE.replace("CLIENTS", " ".join(clients.enter)).replace("UNIT", f"{ROOT}/debian/rpcnet.service")

    def cwd_of(commands):
        return ROOT if in_clone.search(commands) else home

    must("bash", "-ec", f"{functions} systemctl restart rpcnet")
    good = run_all("sh", functions, cwd_of, lambda path: path == INSTALL)
    good = run_all("sh", functions, cwd_of, lambda path: path == CERTIFICATES) and good  # it makes ca.crt
    (home / "node.yaml").write_text(CONFIGURATION, encoding="utf-8")
    must("bash", "-ec", f"{functions} systemctl restart rpcnet")
    good = run_all("sh", functions, cwd_of, lambda path: path not in (INSTALL, CERTIFICATES)) and good
    return shows_mistakes() and good


def shows_mistakes():
    """Checks that docs/reference/configuration.md shows the errors that rpcnetd prints for these mistakes."""
    page = Path("docs/reference/configuration.md").read_text(encoding="utf-8")
    shown = next(m[3] for m in FENCE.finditer(page) if m[3].startswith("node.yaml:"))
    Path("/tmp/node.yaml").write_text(MISTAKES, encoding="utf-8")
    got = subprocess.run(["rpcnetd", "--check", "--config", "node.yaml"], cwd="/tmp", capture_output=True, text=True, check=False)
    return verdict("docs/reference/configuration.md", shown not in got.stderr and f"rpcnetd says\n{got.stderr}")


# ---- Docker ----

NAMES = {"rpcnet-node", "rpcnet-director", "rpcnet-virtio-node", "my-node", "my-host", "my-director", "my-service", "my-worker"}
# A container in place of the machine on whose interface docs/operations/install.md starts a node.
HOST = """
docker network create --subnet 192.0.2.0/24 --gateway 192.0.2.254 rpcnet-host
docker run -d --name my-host --network rpcnet-host --ip 192.0.2.1 --entrypoint sleep rpcnet infinity
tools/certs --name node-1 "$READER/etc"
"""
# tests/interop/run has built the worker of docs/operations/cluster.md, and the crates for the client of docs/guide/clients.md.
FOR_DOCKER = r"""
# attached COMMAND: the container compiles before it gets to COMMAND. How long that takes depends on the tests
# beside it, so only the block's own limit applies.
attached() {
  until grep -qxF "+ $1" "$READER/log"; do
    kill -0 $! || { cat "$READER/log"; return 1; }
    sleep 0.2
  done
  timeout "$PATIENCE_S" sh -c 'until docker exec rpcnet-node rpcnetctl apps | grep greet; do sleep 0.2; done' || { cat "$READER/log"; return 1; }
}
# With its old time, cargo does not compile an unchanged program again.
cp() { command cp --preserve=timestamps "$@"; }
cargo() {
  if [ "$*" != "run --release" ]; then
    # The versions that are built already. Other tests download later ones, which cargo would prefer.
    [ ! -d "$READER/my-client" ] || [ -e "$READER/my-client/Cargo.lock" ] || cp tests/interop/rust/Cargo.lock "$READER/my-client"
    sed -n -e "s,\"unused/,\"$PWD/tests/interop/rust/unused/," -e '/^\[patch/,$p' tests/interop/rust/Cargo.toml >"$READER/config.toml"
    # The client is compiled with much generic code of the crates. Optimising that takes minutes.
    echo 'my-client = { opt-level = 0 }' >>"$READER/config.toml"
    RPCNET_DOCKER_ARGS="--network host -v $READER:$READER -e CARGO_NET_OFFLINE=true -e CARGO_TARGET_DIR=$PWD/build/interop-target" \
      tools/in-env --interop cargo --config "$READER/config.toml" "$@"
    return
  fi
  docker run -d --name my-worker --network host -e WORKER_ADDR -e DIRECTOR_ADDR -e CERT -e KEY -v "$READER:$READER:ro" \
    -v "$PWD/build/interop-target/release/example-worker:/worker:ro" --entrypoint /worker rpcnet
  timeout "$PATIENCE_S" sh -c 'until docker exec my-director rpcnetctl workers | grep "$WORKER_ADDR"; do sleep 0.2; done' ||
    { docker logs my-director; docker exec my-director rpcnetctl members; docker ps -a --filter name=my-worker; docker logs my-worker; return 1; }
}
"""
CLEAN_UP = """
docker rm -f my-node my-host my-director my-service my-worker
docker network rm rpcnet-host rpcnet-rust
tools/topology down single
tools/topology down cluster
tools/topology down virtio
"""


def with_docker(mark):
    os.environ.setdefault("RPCNET_BUILD", "build/release")
    os.environ["RPCNET_CRATE_BUILD"] = "build/interop-target"  # or bench/compare would take ten minutes to build it again
    with tempfile.TemporaryDirectory() as reader:
        os.environ["READER"] = reader
        try:
            if mark == "sh":
                subprocess.run(["bash", "-ec", HOST], check=True, stdout=subprocess.DEVNULL)
                Path(reader, "etc/node.yaml").write_text(first_configuration(), encoding="utf-8")
            return run_all(mark, FOR_DOCKER, lambda commands: ROOT)
        finally:
            subprocess.run(CLEAN_UP, shell=True, check=False, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)


def main(args):
    if args not in ([], ["interop"]):
        print(__doc__, end="")
        return 0 if args in (["-h"], ["--help"]) else 2
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    os.environ["PATIENCE_S"] = str(PATIENCE_S)
    if ON_MACHINE:
        return 0 if on_machine() else 1
    got = subprocess.run(["docker", "ps", "-a", "--format", "{{.Names}}"], capture_output=True, text=True, check=False)
    if got.returncode != 0 or NAMES & set(got.stdout.split()):
        print(f"skip documents: Docker does not answer, or has one of these containers: {', '.join(sorted(NAMES))}")
        return 0
    if args:
        return 0 if with_docker("sh interop") else 1
    if os.environ.get("RPCNET_IMAGE") != "rpcnet":  # otherwise tools/test has made both
        subprocess.run(["tools/image"], env={"RPCNET_BUILD": "build/release", **os.environ}, check=True, stdout=subprocess.DEVNULL)
        subprocess.run(["bash", "-c", "source tools/lib/env.sh; rn_build clang programs"], check=True)
    machine = subprocess.Popen(["tools/in-env", "tests/system/documented.py"], env={**os.environ, "RPCNET_NATIVE": "0"})
    good = with_docker("sh")
    return 0 if machine.wait() == 0 and good else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
