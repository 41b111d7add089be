#!/usr/bin/env python3
"""usage: tests/system/dev.py [--jobs N] [CASE...]

rpcnetd --dev, and how its user's programs find it and trust it. Each case has a network namespace
of its own, and users without root or capabilities.

example: tests/system/dev.py trust
"""
import itertools
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack
from functools import partial
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, fixture, long_case, main
from entry import ROOT
from nodes import BUILD, PATIENCE_S, Namespace, check, run, until
from toolchain import install

OUTSIDE = "192.0.2.1"
REFUSED = "the server's certificate is not accepted"
POST = "curl -sS -H Content-Type:application/json -d"
UIDS = itertools.count(61000 + os.getpid() % 100 * 20)


class Machine(ExitStack):
    def __init__(self, work: Path) -> None:
        super().__init__()
        self.work = work
        self.work.chmod(0o1777)
        self.net = Namespace()
        self.callback(self.net.end)
        self.net.ip("link set lo up", f"address add {OUTSIDE}/32 dev lo")

    def start(self, *command: str) -> tuple[subprocess.Popen[bytes], Path]:
        """Returns the process and its log. All that it starts ends with the machine."""
        def end() -> None:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()

        with tempfile.NamedTemporaryFile(dir=self.work, suffix=".log", delete=False) as log:
            process = subprocess.Popen([*self.net.enter, *command], cwd=self.work, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
        self.callback(end)
        return process, Path(log.name)


class User:
    """Has no entry in /etc/passwd. Each variable names a new directory of the user."""

    def __init__(self, machine: Machine, **variables: str) -> None:
        self.machine, self.uid = machine, next(UIDS)
        self.env = {"HOME": "/nonexistent", **{name: os.environ[name] for name in ("PATH", "LD_LIBRARY_PATH")}}
        self.tmp = Path(f"/tmp/rpcnet-{self.uid}")
        for place in self.tmp, f"/dev/shm/{self.tmp.name}":
            machine.callback(shutil.rmtree, place, ignore_errors=True)
        for name, directory in variables.items():
            self.env[name] = str(machine.work / directory)
            os.mkdir(self.env[name])
            os.chown(self.env[name], self.uid, self.uid)

    def start(self, line: str) -> tuple[subprocess.Popen[bytes], Path]:
        return self.machine.start("setpriv", f"--reuid={self.uid}", f"--regid={self.uid}", "--clear-groups", "--bounding-set=-all", "env", "-i",
                                  *(f"{name}={value}" for name, value in self.env.items()), *shlex.split(line))

    def run(self, line: str) -> tuple[int, str]:
        process, log = self.start(line)
        return process.wait(PATIENCE_S), log.read_text(encoding="utf-8")

    def sees(self, line: str, text: str, status: int = 0) -> None:
        got = self.run(line)
        check(got[0] == status and text in got[1], f"{line}: wanted {status} and {text!r}, got {got}")

    def awaits(self, line: str, text: str) -> None:
        until(lambda: text in self.run(line)[1], PATIENCE_S, lambda: f"{line}: wanted {text!r}, got {self.run(line)}")

    def node(self, options: str = "") -> tuple[subprocess.Popen[bytes], str]:
        """Returns a node that is ready, and what it has printed."""
        process, log = self.start(f"rpcnetd --dev {options}")
        printed = partial(log.read_text, encoding="utf-8")
        until(lambda: "reverse hello" in printed() or process.poll() is not None, PATIENCE_S, printed)
        check(process.poll() is None, printed())
        return process, printed()


@fixture(scope="module")
def installed() -> Iterator[None]:
    tempfile.tempdir = "/tmp"  # other users may be unable to read the tree, or TMPDIR
    with tempfile.TemporaryDirectory() as root:
        os.chmod(root, 0o755)
        os.umask(0o022)
        install(root)
        yield


@fixture(scope="module", autouse=True)
def examples(installed: None) -> None:
    for program in "examples/example-hello", "tests/system/dev_sessions":
        shutil.copy(f"{BUILD}/{program}", os.environ["PATH"].split(":")[0])


@fixture
def machine(installed: None, work: Path) -> Iterator[Machine]:
    with Machine(work) as made:
        yield made


def stop(node: subprocess.Popen[bytes]) -> None:
    node.terminate()
    check(node.wait(PATIENCE_S) == 0, f"the node ended with {node.returncode}")


@case
def locks_tmp(machine: Machine) -> None:
    """a running node locks its files' directory, which the cleaner of /tmp then skips"""
    ada = User(machine)
    node, _ = ada.node()
    check(ada.run(f"flock --nonblock {ada.tmp} true")[0] == 1, "the directory is not locked")
    stop(node)
    ada.sees(f"flock --nonblock {ada.tmp} echo free", "free")


@case
def first_call(machine: Machine) -> None:
    """a user without a home starts a node, and all programs find it"""
    ada = User(machine)
    waiting, its_log = ada.start(f"rpcnetctl status --wait {PATIENCE_S}")
    node, printed = ada.node()
    check(waiting.wait(PATIENCE_S) == 0, its_log.read_text(encoding="utf-8"))
    ada.sees(re.findall("try +(.*)", printed)[0], "olleh")
    ada.sees(f"curl -fsS {re.findall('status page +(.*)', printed)[0]}", "<title>")
    ada.sees(re.findall("or +(curl .*)", printed)[0], "olleh")
    ada.start("example-hello")
    ada.awaits("rpcnet-call localhost:8080 greet Ada", "Hello, Ada!")
    ada.sees("rpcnetctl call greet Ada", "Hello, Ada!")
    for address in "127.0.0.1", "[::1]":
        ada.sees(f"rpcnetctl call --to {address}:8080 greet Ada", "Hello, Ada!")
        ada.awaits(f"{POST} Ada http://{address}:8080/greet", "Hello, Ada!")
    check(not re.search(rf"(0\.0\.0\.0|\*|\[::\]|{OUTSIDE}):\d", machine.net.run("ss", "-Hlntu")), "it listens beyond loopback")
    ada.sees("rpcnetd --dev", "runs already", 1)
    User(machine).sees("rpcnetd --dev", "127.0.0.1:8080: Address already in use; --listen", 1)
    ada.sees(f"sed -i s/dev-8080/renamed/ {ada.tmp}/8080/node.yaml", "")
    ada.sees("rpcnetctl reload", "renamed")
    stop(node)
    ada.node()
    ada.awaits("rpcnet-call localhost:8080 greet Ada", "Hello, Ada!")


@case
def trust(machine: Machine) -> None:
    """the certificate is trusted only by its user, at loopback, and from private directories"""
    ada, bob = User(machine, HOME="ada"), User(machine)
    state = machine.work / "ada/.local/state/rpcnet"
    _, printed = ada.node("--listen 0.0.0.0:8080")
    check(f"--ca {state}/node.crt" in printed, printed)
    _, printed = bob.node("--listen 8081")
    check("Permission denied" not in printed, printed)
    bob.sees("rpcnet-call --verify localhost:8081 reverse hello", "olleh")
    bob.sees("rpcnet-call --verify localhost:8080 reverse hello", REFUSED, 1)
    ada.sees("rpcnetctl call --to localhost:8081 reverse hello", REFUSED, 1)
    ada.sees(f"rpcnet-call --verify {OUTSIDE}:8080 reverse hello", REFUSED, 1)
    ada.sees(f"rpcnet-call --ca {state}/node.crt {OUTSIDE}:8080 reverse hello", "olleh")
    bob.sees(f"rpcnet-call --ca {shutil.copy(state / 'node.crt', machine.work)} localhost:8081 reverse hello", REFUSED, 1)
    ada.sees("rpcnet-call --server-name other localhost:8080 reverse hello", "hostname mismatch", 1)
    ada.sees("rpcnet-bench latency localhost:8080 --server-name other", "certificate", 1)
    for path in state / "node.crt", state, ada.tmp / "8080", ada.tmp:
        mode = path.stat().st_mode
        for owner, more in (ada.uid, 0o020), (ada.uid, 0o002), (bob.uid, 0o055):
            os.chown(path, owner, -1)
            path.chmod(mode | more)
            ada.sees("rpcnet-call --verify localhost:8080 reverse hello", REFUSED, 1)
        os.chown(path, ada.uid, -1)
        path.chmod(mode)
    ada.sees("dev_sessions localhost", "olleh")
    ada.sees(f"dev_sessions {OUTSIDE}", REFUSED)


@case
def certificate(machine: Machine) -> None:
    """the certificate is made once, and again if it is old or damaged, or its key is exposed"""
    ada = User(machine, XDG_STATE_HOME="it's ${my} #state", XDG_RUNTIME_DIR="run: é")
    cert, key = (Path(ada.env["XDG_STATE_HOME"], "rpcnet", name) for name in ("node.crt", "node.key"))
    stop(ada.node()[0])
    check(not ada.tmp.exists(), "XDG_RUNTIME_DIR is not used")
    for change, wanted in (("true", (True, True)), ('openssl x509 -in "$0" -key "$1" -days 20 -out "$0.old" && cat "$0.old" >"$0"', (False, True)),
                           ('echo damaged >"$0"', (False, True)), ('chmod 644 "$1"', (False, False))):
        run("sh", "-c", change, cert, key)
        before = cert.read_bytes(), key.read_bytes()
        node, _ = ada.node()
        kept = cert.read_bytes() == before[0], key.read_bytes() == before[1]
        check(kept == wanted, f"after {change}, certificate and key were kept: {kept}")
        ada.sees("rpcnet-call --verify localhost reverse hello", "olleh")
        stop(node)


@case
def odd_machine(machine: Machine) -> None:
    """it works without IPv6 and without CAs, and avoids directories that are not private"""
    machine.net.ip("address del ::1/128 dev lo")
    ada = User(machine, XDG_STATE_HOME="state", XDG_RUNTIME_DIR="long" * 30)
    ada.sees("mkdir -m 777 state/rpcnet", "")
    ada.tmp.mkdir()
    _, printed = ada.node(f"--listen {OUTSIDE}:8090 --http 8091")
    check(printed.count("is not used") == 2 and "/dev/shm/" in printed and "http://127.0.0.1:8091/" in printed, printed)
    check(not os.listdir(machine.work / "state/rpcnet"), "it has used a directory that others can write")
    ada.sees("rpcnetctl call reverse hello", "olleh")
    ada.sees(f"{POST} hello http://localhost:8090/reverse", "olleh")
    ada.sees(f"rpcnet-call {OUTSIDE}:8090 reverse hello", "olleh")
    machine.net.enter += ["unshare", "--mount", "sh", "-c", 'mount -t tmpfs none /etc/ssl/certs && exec "$@"', "sh"]
    ada.sees("rpcnet-call localhost:8090 reverse hello", "olleh")
    User(machine).sees("rpcnet-call --verify localhost:8090 reverse hello", REFUSED, 1)


@case
def cluster(machine: Machine) -> None:
    """a director and two workers that start at once form a cluster"""
    ada = User(machine)
    nodes = [ada.start(f"rpcnetd --dev {options}")[0] for options in ("--director", "--listen 8081 --join 8080", "--listen 8082 --join 8080")]
    for port in 8081, 8082:
        ada.awaits("rpcnetctl workers", f"127.0.0.1:{port}")
    ada.start("example-hello")
    ada.awaits("rpcnet-call localhost:8081 greet Ada", "Hello, Ada!")
    ada.start("RPCNET_DEV=8082 example-hello")
    ada.awaits("RPCNET_DEV=8082 rpcnetctl apps", "greet")
    ada.awaits("rpcnet-call localhost:8080 greet Ada", "Hello, Ada!")
    ada.sees("RPCNET_DEV=8083 rpcnetctl status", "rpcnetctl: RPCNET_DEV=8083: no node", 1)
    os.killpg(nodes[0].pid, signal.SIGKILL)
    ada.awaits("rpcnetctl status", "dev-8081")


def gateway_of(node: subprocess.Popen[bytes]) -> int | None:
    children = Path(f"/proc/{node.pid}/task/{node.pid}/children").read_text(encoding="ascii").split()
    return next((int(pid) for pid in children if command_line(pid).startswith(b"rpcnet-gateway")), None)


def command_line(pid: str | int | None) -> bytes:
    """Empty for a process that has ended."""
    try:
        return Path(f"/proc/{pid}/cmdline").read_bytes()
    except OSError:
        return b""


@case
def gateway_life(machine: Machine) -> None:
    """the gateway outlasts an upgrade, comes back with its options, and ends with the node"""
    ada, call = User(machine), f"{POST} hello http://localhost:8080/reverse"
    node, _ = ada.node("--origin http://a.test --origin http://b.test")
    ada.sees(call, "olleh")
    first = gateway_of(node)
    ada.sees("rpcnetctl upgrade", "")
    check(gateway_of(node) == first, "the upgrade has replaced the gateway")
    os.kill(first, signal.SIGKILL)
    until(lambda: not command_line(first), PATIENCE_S, "the gateway dies")
    ada.sees(f"{call} -H Origin:http://b.test", "olleh")  # it waits for the next gateway
    ada.sees(f"{call} --fail -H Origin:http://c.test", "403", 22)
    for end in signal.SIGTERM, signal.SIGKILL:
        gateway = gateway_of(node)
        node.send_signal(end)
        node.wait(PATIENCE_S)
        if end == signal.SIGKILL:  # the kernel tells the children
            until(lambda pid=gateway: not machine.net.run("ss", "-Hlntu").strip() and not command_line(pid), PATIENCE_S, "the node's processes end")
        check(gateway and not command_line(gateway), f"the gateway has outlasted {end.name}")
        node, _ = ada.node()
        ada.sees(call, "olleh")


@case
def moved_link(machine: Machine) -> None:
    """an upgrade follows the links by which the node was started, and takes all programs from one release"""
    ada, work, installed = User(machine), machine.work, Path(shutil.which("rpcnetd")).parents[1]
    for release in "old", "new", "partial":
        for folder in ["bin"] if release == "partial" else ["bin", "libexec"]:
            shutil.copytree(installed / folder, work / release / folder, copy_function=os.link)
    (work / "links").mkdir()
    (work / "links/rpcnetd").symlink_to("../current/bin/rpcnetd")
    (work / "current").symlink_to("old")
    ada.env["PATH"] = f"links:{ada.env['PATH']}"
    node, _ = ada.node("--gateway off")
    for link, target, release, refusal in (("current", "absent", "old", "links/rpcnetd: No such file"),
                                           ("current", "partial", "old", "rpcnet-control is not installed beside the new rpcnetd"),
                                           ("current", "new", "new", ""), ("links/rpcnetd", "../old/bin/rpcnetd", "old", "")):
        run("ln", "-sfn", target, work / link)
        ada.sees("rpcnetctl upgrade", refusal, 1 if refusal else 0)
        running = [os.readlink(f"/proc/{pid}/exe") for pid in (node.pid, int(run("pgrep", "-P", node.pid, "-x", "rpcnet-control")))]
        check(all(path.startswith(f"{work}/{release}/") for path in running), f"with {link} at {target}, the node runs {running}")
    ada.sees("rpcnet-call localhost:8080 reverse hello", "olleh")


@long_case
def gateway_at_rest(machine: Machine) -> None:
    """a gateway without calls has none open at its node"""
    def watchers() -> str:
        return re.findall(r"^rpcnet_describe_watchers\S* (\d+)", ada.run("curl -sS --noproxy '*' http://127.0.0.1:9464/metrics")[1], re.M)[0]

    ada, call = User(machine), f"{POST} hello http://localhost:8080/reverse"
    ada.node()
    for _ in range(2):
        until(lambda: watchers() == "0", PATIENCE_S, "the gateway rests", 1)
        until(lambda: ada.sees(call, "olleh") or watchers() == "1", PATIENCE_S, "the gateway watches", 0.3)


@case
def gateway_of_root(machine: Machine) -> None:
    """root's gateway gives up root, and follows a renewed certificate"""
    ada, call = User(machine), f"{POST} hello http://localhost:8080/reverse"
    node, log = machine.start("env", *(f"{name}={machine.work}" for name in ("XDG_RUNTIME_DIR", "XDG_STATE_HOME")), "rpcnetd", "--dev")
    until(lambda: "curl" in log.read_text(encoding="utf-8"), PATIENCE_S, log.read_text)
    ada.sees(call, "olleh")
    first = gateway_of(node)
    status = Path(f"/proc/{first}/status").read_text(encoding="ascii")
    check(re.search(r"Uid:(\s+65534){4}", status) and re.search(r"CapPrm:\s+0+\n", status), status)

    def udp_sockets() -> set[str]:  # a reload replaces the gateway's connection
        return {line.split()[9] for line in Path(f"/proc/{node.pid}/net/udp6").read_text(encoding="ascii").splitlines()
                + Path(f"/proc/{node.pid}/net/udp").read_text(encoding="ascii").splitlines()}

    before = udp_sockets()
    run("sh", "-c", 'openssl x509 -in node.crt -key node.key -days 200 -subj /CN=renewed -out new && mv new node.crt', cwd=machine.work / "rpcnet")
    until(lambda: "olleh" in ada.run(call)[1] and udp_sockets() - before, PATIENCE_S, log.read_text)
    ada.sees(call, "olleh")
    check(gateway_of(node) == first, "the gateway was restarted")


@case
def without_gateway(machine: Machine) -> None:
    """the node serves if the gateway's port is taken, or the gateway is off, missing or failing"""
    ada = User(machine)
    _, printed = ada.node("--listen 0.0.0.0:8080 --gateway 8081 --http [::1]:8082")
    ada.sees(re.findall("or +(curl .*:8081/.*)", printed)[0], "olleh")
    ada.sees(f"{POST} hello http://{OUTSIDE}:8081/reverse", "connect", 7)
    for port, options, said in (8081, "", ["127.0.0.1:8081: Address already in use"]), (8082, "", ["[::1]:8082: Address already in use"]), (8083, "--gateway off", []):
        node, printed = ada.node(f"--listen {port} {options}")
        check(re.findall("no gateway +TCP (.*);", printed) == said and "curl" not in printed and not gateway_of(node), printed)
        ada.sees(f"rpcnet-call localhost:{port} reverse hello", "olleh")
        stop(node)
    programs = machine.work / "bin"
    programs.mkdir()
    installed = Path(shutil.which("rpcnetd"))
    shutil.copy(installed, programs)
    (machine.work / "libexec").symlink_to(installed.parents[1] / "libexec")
    ada.env["PATH"] = f"{programs}:{ada.env['PATH']}"
    node, printed = ada.node("--listen 8084")
    check("rpcnet-gateway is not installed" in printed and "curl" not in printed, printed)
    stop(node)
    shutil.copy("/usr/bin/false", programs / "rpcnet-gateway")
    _, log = ada.start("rpcnetd --dev --listen 8084")
    until(lambda: "serves without a gateway" in log.read_text(encoding="utf-8"), PATIENCE_S, log.read_text)
    ada.sees(f"{POST} hello http://localhost:8084/reverse", "connect", 7)
    ada.sees("rpcnet-call localhost:8084 reverse hello", "olleh")


@case
def mistakes(machine: Machine) -> None:
    """a wrong command line names its mistake, and without a node, programs say how to start one"""
    ada = User(machine)
    for options, text in (("--listen 8081", "need --dev"), ("--dev --config x", "no --config"), ("--dev --listen 0", "expected a port"),
                          ("--dev --listen 65536", "expected a port"), ("--dev --http name:80", "expected a port"),
                          ("--gateway 8081", "need --dev"), ("--dev --gateway none", "expected a port"), ("--dev --gateway 0.0.0.0:80", "only at localhost"),
                          ("--dev --gateway off --origin http://a", "needs a gateway"), (f"--dev {'--origin http://a ' * 17}", "at most 16"),
                          ("--dev --join 8080", "own port"), (f"--dev --join {OUTSIDE}:8081", "only nodes of this machine")):
        ada.sees(f"rpcnetd {options}", text, 2)
    for line in "example-hello", "rpcnet-call localhost reverse hello", "rpcnetctl status":
        ada.sees(line, "rpcnetd --dev", 1)
    ada.sees("rpcnetd --dev --listen 192.0.2.2:8080", "cannot serve at 192.0.2.2:8080", 1)


@case
def stalled_and_rotated_log(machine: Machine) -> None:
    """a node starts although its output is a full pipe, and it and its gateway outlive the signal of a log's rotation"""
    user = User(machine)
    node, _ = user.start("sh -c 'mkfifo full; exec 7<>full; dd if=/dev/zero of=full bs=4096 oflag=nonblock; exec rpcnetd --dev >full 2>&1'")
    user.awaits(f"{POST} hello -m 1 http://localhost:8080/reverse", "olleh")
    children = Path(f"/proc/{node.pid}/task/{node.pid}/children")
    before = children.read_text(encoding="ascii").split()
    for pid in node.pid, *(int(pid) for pid in before if "gateway" in Path(f"/proc/{pid}/comm").read_text(encoding="ascii")):
        os.kill(pid, signal.SIGUSR1)
        os.kill(pid, signal.SIGUSR2)
    user.sees(f"{POST} hello http://localhost:8080/reverse", "olleh")
    check(node.poll() is None and children.read_text(encoding="ascii").split() == before, "a process has ended")


@case
def quickstart(machine: Machine) -> None:
    """the commands of the quickstart print what it says"""
    # tools/shell, and in it rpcnetd, rpcnet-call, curl, cc, pkg-config, ./hello, rpcnetctl, rpcnet-bench, kill, jobs and wait.
    text = (ROOT / "docs/quickstart.md").read_text(encoding="utf-8")
    (shell, _), *blocks = re.findall(r"^```sh run by tests/system/dev.py\n(.*?)^```\s*(?:It prints `([^`]+)`)?", text, re.M | re.S)
    script = "".join(commands for commands, _ in blocks).replace("--duration 3", "--duration 0.2 --warmup 0")
    # A reader pauses between blocks. The test repeats a call instead, until the node and the service are there.
    patient = 'rpcnet-call() { until command rpcnet-call "$@"; do sleep 0.1; done; }\n'
    (machine.work / "examples").symlink_to(ROOT / "examples")
    process, log = machine.start("env", "-u", "PKG_CONFIG_SYSROOT_DIR", "-u", "PKG_CONFIG_PATH", "-u", "LD_LIBRARY_PATH", "PATH=/usr/bin",
                                 f"RPCNET_BUILD={BUILD}", *(f"{name}={machine.work}" for name in ("XDG_RUNTIME_DIR", "XDG_STATE_HOME", "TMPDIR")),
                                 str(ROOT / shell.strip()), "bash", "-ec", f"trap 'kill 0' ERR\n{patient}{script}")
    until(lambda: process.poll() is not None, 2 * PATIENCE_S, partial(log.read_text, encoding="utf-8"))
    printed = log.read_text(encoding="utf-8")
    check(process.returncode == 0 and len(blocks) > 5 and all(says in printed for _, says in blocks), printed)


if __name__ == "__main__":
    sys.exit(main(__doc__))
