#!/usr/bin/env python3
"""usage: tests/package/bundle.py [CASE...]

The archive and the wheels of tools/bundle work on this machine, outside the tree and without Docker.
Run it as root, preferably on Debian 12. It needs binutils, gcc, pkg-config, curl, systemd and valgrind.
Each case has namespaces of its own, with an /etc that holds no CA.

environment:
  RPCNET_BUILD       is used as it is (default: build/release is made). `instructions` needs its target `guarded`
  RPCNET_BUNDLE      a directory with the files that tools/bundle has made of that build
  RPCNET_OLD_SYSTEM  a conda environment with Python 3.10, glibc 2.34, CMake and uv (default: micromamba makes build/old-system)

example: tests/package/bundle.py af_packet readme
"""
import http.server
import json
import os
import re
import shutil
import signal
import ssl
import subprocess
import sys
import tempfile
import threading
import time
import zipfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import matches, note, report, wanted
from entry import ROOT
from nodes import BUILD, PATIENCE_S, Namespace, check, run, timely, until

DIST = Path(os.environ.get("RPCNET_BUNDLE", ROOT / "build/bundle/out")).resolve()
OLD = Path(os.environ.get("RPCNET_OLD_SYSTEM", ROOT / "build/old-system")).resolve()
COUNTED = ROOT / "build/bundle/counted"
SCRIPTS = "unary_1", "unary_64", "kilo_16", "handshake", "forward_64", "app_64"
USER = 61234
INSTALL = "pip install --no-index --find-links dist 'rpcnet[node]'"
# OpenSSL has no algorithm left if it reads this.
FIPS_ONLY = "openssl_conf = a\nconfig_diagnostics = 1\n[a]\nproviders = b\nalg_section = d\n[b]\nfips = c\n[c]\nactivate = 1\n[d]\ndefault_properties = fips=yes\n"


# ---- a case's machine ----

def isolate():
    """Runs in new namespaces, in the case's directory. All processes of the case end with this one."""
    os.mkdir("etc")
    run("cp", "-a", *(f"/etc/{name}" for name in ("passwd", "group", "ld.so.cache", "alternatives")), "etc")
    write("etc/hosts", "127.0.0.1 localhost\n")
    run("mount", "--bind", "etc", "/etc")
    run("mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", "/run")
    run("ip", "link", "set", "lo", "up")
    shutil.copytree(DIST, "dist")
    os.mkdir("home")
    os.environ.clear()
    os.environ.update(PATH="/usr/sbin:/usr/bin", HOME=f"{Path.cwd()}/home", XDG_RUNTIME_DIR=f"{Path.cwd()}/home")


def write(path, text):
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    Path(path).write_text(text, encoding="utf-8")


def read(path):
    return Path(path).read_text(encoding="utf-8", errors="replace")


def sh(commands):
    return run("bash", "-ec", commands)


def bind(source, place):
    os.makedirs(place, exist_ok=True)
    run("mount", "--rbind", source, place)


def unpack(place="release"):
    """Unpacks the archive, and puts its programs on the path."""
    top = Path(place).resolve()
    top.mkdir(parents=True)
    run("tar", "-xf", *Path("dist").glob("*.tar.gz"), "--strip-components=1", "-C", top)
    os.environ["PATH"] = f"{top}/bin:{os.environ['PATH']}"
    return top


def start(*command):
    with open("log", "ab") as log:
        return subprocess.Popen(command, stdout=log, stderr=log)


def start_node(*command):
    known = len(read("log"))
    node = start(*command)
    until(lambda: "is ready" in read("log")[known:] or node.poll() is not None, PATIENCE_S, "the node is ready")
    check(node.poll() is None, f"the node ended with {node.returncode}")
    return node


def said(*command):
    return subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False).stdout


def awaits(text, *command):
    until(lambda: text in said(*command), PATIENCE_S, lambda: f"{command} prints {text!r}, and not {said(*command)!r}", 0.2)


def child(node, name):
    return int(run("pgrep", "-P", node.pid, "-x", name[:15]))


def runs_from(top, pid):
    """Fails if the process has code from elsewhere, except for glibc."""
    files = set(re.findall(r" r-xp .*? (/.*)", read(f"/proc/{pid}/maps")))
    foreign = [file for file in files if not file.startswith(f"{top}/") and not re.search(r"/(libc|libm|libresolv|libgcc_s|libnss_\w+|ld-linux.*)\.so", file)]
    check(files and not foreign, f"{read(f'/proc/{pid}/comm').strip()} runs {foreign}")


def compiled(top, magic=b"\x7fELF"):
    return [path for path in Path(top).rglob("*") if path.is_file() and not path.is_symlink() and path.read_bytes().startswith(magic)]


def old_machine():
    """Returns the prefix that runs a command as a user, on a machine with only glibc 2.34, libgcc and Python 3.10."""
    root, work = Path("/run/old"), Path.cwd()
    shutil.copytree(next(OLD.glob("*/sysroot/lib64")), root / "lib64")
    shutil.copy(OLD / "lib/libgcc_s.so.1", root / "lib64")
    for source, place in (OLD, "/python"), *((path, path) for path in ("/proc", "/sys", "/dev", "/etc", work)):
        bind(source, f"{root}{place}")
    (root / "tmp").chmod(0o1777)
    os.chown("home", USER, USER)
    enter = [shutil.which("unshare"), f"--root={root}", f"--wd={work}", f"--setgid={USER}", f"--setuid={USER}"]
    check("version 2.34" in run(*enter, next(f"/lib64/{path.name}" for path in root.glob("lib64/ld-*")), "--version"), "its glibc is not 2.34")
    return enter


# ---- the archive ----

def symbols():
    """no file needs a symbol above glibc 2.34, and that glibc loads each one"""
    top, enter = unpack(), old_machine()
    for wheel in Path("dist").glob("*.whl"):
        zipfile.ZipFile(wheel).extractall("wheels")
    files = compiled(top) + compiled("wheels")
    for path in files:
        new = [name for name in re.findall(r"GLIBC_([\w.]+)", run("objdump", "-pT", path)) if name[0] != "2" or int(name.split(".")[1]) > 34]
        check(not new, f"{path} needs glibc {new}")
    loader = next(Path("/run/old/lib64").glob("ld-*")).name
    as_ldd = "import os, sys; os.execve(sys.argv[1], sys.argv[1:], dict.fromkeys(['LD_TRACE_LOADED_OBJECTS', 'LD_BIND_NOW', 'LD_WARN'], '1'))"
    for path in compiled(top):
        loaded = run(*enter, "/python/bin/python3", "-Sc", as_ldd, f"/lib64/{loader}", path)
        check("libc.so.6" in loaded and not re.search("undefined|not found", loaded), f"{path}: {loaded}")
    for path in compiled(top, b"!<arch>"):
        run("gcc", "-shared", f"--sysroot={next(OLD.glob('*/sysroot'))}", "-nodefaultlibs", "-o", "whole.so", "-Wl,--whole-archive", path, "-Wl,--no-whole-archive",
            *(f"/run/old/lib64/{name}" for name in ("libc.so.6", "libm.so.6", loader)), *OLD.glob("*/sysroot/usr/lib64/libc_nonshared.a"), "-lgcc")
        missing = re.findall(r" U (?!rpcnet_|yyjson_)(\w+)$", run("nm", "-D", "whole.so"), re.M)
        check(not missing, f"{path.name} needs {missing}")
    note(f"{len(files)} programs and shared libraries")


def notices():
    """the archive and the wheels name the version and licence of what they carry"""
    places = {"archive": unpack() / "licenses"}
    for wheel in Path("dist").glob("*.whl"):
        places[wheel.name.split("-")[0]] = zipfile.Path(wheel, "-".join(wheel.name.split("-")[:2]) + ".dist-info/licenses/")
    openssl = run("release/libexec/rpcnet/openssl", "version").split()[1]
    for name, expected in ("archive", "dpdk curl gnutls28 rustc"), ("rpcnet_node", "dpdk curl gnutls28"), ("rpcnet", "yyjson rustc"):
        works = dict(line.split(" ", 1) for line in (places[name] / "versions").read_text().splitlines())
        check({"ngtcp2", "s2n-bignum", "libbsd", *expected.split()} <= set(works) and works["openssl"].startswith(openssl), f"{name} lists {works}")
        check(all("copyright" in (places[name] / work).read_text(encoding="utf-8").lower() for work in works), f"{name} lacks a notice")
        check(re.search(r"^openssl .*\n.*Apache-2.0", (places[name] / "README").read_text(), re.M), f"{name} names no licence")
        check(not re.search(r"Licence: .*\bGPL", (places[name] / "README").read_text()) and not works.get("libfyaml", "").startswith("0.8"), f"{name} has the GPL")
    check(not list(Path("release").rglob("libfyaml.so*")), "Debian's libfyaml is carried")


def hardening():
    """packing keeps the hardening, also of the libraries that it links"""
    top = unpack()
    zipfile.ZipFile(*Path("dist").glob("rpcnet-*.whl")).extractall("wheel")
    run(sys.executable, "-B", ROOT / "tests/system/hardened.py", "--files", top / "bin", *top.glob("libexec/rpcnet/rpcnet-*"), *top.glob("lib/librpcnet*"),
        Path("wheel/rpcnet/_native.abi3.so").resolve())


def af_packet():
    """the manual's commands install a node on af_packet, which is upgraded through the moved link while it answers"""
    # They are umask, mkdir, tar, ln, cp, systemd-sysusers, rpcnet-certs, sed and systemctl. This test starts the unit's command itself.
    commands = re.search(r"## From the archive.*?```sh[^\n]*\n(.*?)```", read(ROOT / "docs/operations/install.md"), re.S)[1]
    peer, current = Namespace(), Path("/opt/rpcnet/current")
    sh(f"ip link add ens3 type veth peer name eth0 netns {peer.path}; ip address add 192.0.2.1/24 dev ens3; ip link set ens3 up")
    peer.ip("address add 192.0.2.7/24 dev eth0", "link set eth0 up")
    for place in "/opt", "/usr/local/bin", "/var/lib":
        run("mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", place)
    os.environ["PATH"] += ":/usr/local/bin"
    sh("umask 077; systemctl() { command systemctl --root=/ enable rpcnet; mkdir -m 700 /var/lib/rpcnet; }\n" + commands)
    run("rpcnet-gateway", "--version", user="rpcnet-gateway", group="rpcnet-gateway")
    objections = run("systemd-analyze", "verify", *Path("/etc/systemd/system").glob("rpcnet*"))
    check("rpcnet" not in objections, objections)
    node, old = start_node(*re.search("^ExecStart=(.*)", read("/etc/systemd/system/rpcnet.service"), re.M)[1].split()), current.resolve()
    check("af_packet" in run("rpcnetctl", "config", "port.driver"), "the node has another driver")
    check(Path(f"/proc/{child(node, 'rpcnet-control')}").owner() == "rpcnet-control", "control has not got its user")
    call = "rpcnet-call", "--ca", "/etc/rpcnet/node.crt", "--timeout", str(PATIENCE_S), "192.0.2.1:8080"
    check(peer.run(*call, "reverse", "far") + run(*call, "reverse", "near") == "raf\nraen\n", "wrong responses")
    stream = peer.popen(*call, "--stream", "echo_stream", stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
    check(stream.stdin.write(b"before\n") and stream.stdout.readline() == b"before\n", "the stream has not begun")
    new, dataplane = unpack("/opt/rpcnet/next release"), child(node, "rpcnet-dataplane")
    run("ln", "-sfn", new.name, current)
    note(run("rpcnetctl", "upgrade").splitlines()[0])
    for top, pid in (new, node.pid), (new, child(node, "rpcnet-control")), (old, dataplane):
        runs_from(top, pid)
    check(stream.communicate(b"after\n")[0] == b"after\n" and stream.returncode == 0, "the upgrade has cut the stream")
    shutil.rmtree(old)
    os.kill(dataplane, signal.SIGKILL)
    until(lambda: not Path(f"/proc/{dataplane}").exists(), PATIENCE_S, "the data plane ends")
    awaits("niaga", *peer.enter, *call, "reverse", "again")
    runs_from(new, child(node, "rpcnet-dataplane"))


def private_directory():
    """root runs a node from a directory that the node's users cannot reach, whatever LD_LIBRARY_PATH holds"""
    top = unpack("private/release")
    top.parent.chmod(0o700)
    run("chmod", "-R", "go=", top)  # as an installer may leave it under umask 077
    write("other/libssl.so.3", "no library")
    node = start_node("env", f"LD_LIBRARY_PATH={Path.cwd()}/other", "rpcnetd", "--dev")
    run("rpcnetctl", "upgrade")
    awaits("olleh", "curl", "-sS", "--json", "hello", "localhost:8080/reverse")
    for name in "rpcnet-control", "rpcnet-dataplane", "rpcnet-gateway":
        runs_from(top, child(node, name))
    check((top / "libexec/rpcnet").stat().st_mode & 0o077 == 0, "the installation is open to other users now")


def start_collector(posts):
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            posts.append(self.rfile.read(int(self.headers["Content-Length"])))
            self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Length: 0\r\n\r\n")

    server, tls = http.server.HTTPServer(("127.0.0.1", 4318), Handler), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain("tls/node.crt", "tls/node.key")
    server.socket, server.handle_error = tls.wrap_socket(server.socket, server_side=True), lambda *_: None
    threading.Thread(target=server.serve_forever, daemon=True).start()


def ca_files():
    """on glibc 2.34, clients and the exporter of spans trust the CAs of Debian's, RHEL's, Fedora's and SUSE's layouts, and no others"""
    unpack()
    sh(f"rpcnet-certs tls; rpcnet-certs stranger; chown -R {USER} tls")
    enter, posts, work = old_machine(), [], Path.cwd()
    start_collector(posts)
    write("node.yaml", json.dumps({"node": {"run_dir": f"{work}/home/run"}, "port": {"driver": "udp"},
                                   "tls": {"cert": f"{work}/tls/node.crt", "key": f"{work}/tls/node.key"},
                                   "tracing": {"endpoint": "https://localhost:4318", "sample_one_in": 1}}))
    call, rhel = [*enter, "rpcnet-call", "localhost:8080", "reverse", "hello"], "/etc/pki/tls/certs/ca-bundle.crt"
    for path, ca in ((rhel, "stranger"), (rhel, "tls"), ("/etc/ssl/certs/ca-certificates.crt", "tls"),
                     ("/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", "tls"), ("/etc/ssl/ca-bundle.pem", "tls")):
        write(path, f"# Főtanúsítvány\n{read('stranger/node.crt')}\n# Another CA\n{read(f'{ca}/node.crt')}")  # RHEL's file has such comments
        write("log", "")
        posts.clear()
        node = start_node(*enter, "rpcnetd", "--config", "node.yaml")
        got = said(*call, "--verify")
        check(("olleh" if ca == "tls" else "is not accepted") in got, f"with the CA {ca} in {path}: {got}")
        until(lambda: run(*call) and (posts or re.search("SSL certificate|trust anchors|certificate file", read("log"))), PATIENCE_S, "an export", 0.3)
        check(bool(posts) == (ca == "tls"), f"with the CA {ca} in {path}, the collector got {len(posts)} requests")
        node.terminate()
        node.wait(PATIENCE_S)
        os.remove(path)


def host_openssl():
    """the host's configuration of OpenSSL changes nothing"""
    unpack()
    write("/etc/ssl/openssl.cnf", FIPS_ONLY)
    os.environ["OPENSSL_CONF"] = "/etc/ssl/openssl.cnf"
    check("PRIVATE KEY" not in said("openssl", "genpkey", "-algorithm", "ED25519"), "the configuration does not even stop the host's openssl")
    run("rpcnet-certs", "tls")
    start_node("rpcnetd", "--dev")
    awaits("olleh", "rpcnet-call", "localhost:8080", "reverse", "hello")
    write("call.c", read(ROOT / "examples/call.c").replace("172.28.80.10", "localhost").replace("greet", "reverse"))
    sh("gcc call.c -Irelease/include release/lib/librpcnet.a -o call")
    awaits("adA", "./call")


def sdk():
    """this machine's compiler builds typed services and clients with pkg-config and CMake, beside the host's OpenSSL"""
    top = unpack()
    os.environ["PKG_CONFIG_LIBDIR"] = f"{top}/lib/pkgconfig"
    run("cp", *ROOT.glob("examples/greeting*"), ROOT / "examples/hello.c", ".")
    write("CMakeLists.txt", "cmake_minimum_required(VERSION 3.18)\nproject(a C)\nfind_package(rpcnet 0.1 REQUIRED)\n"
          "rpcnet_generate(greeting greeting.rpc.rs CODEC json)\nadd_executable(server greeting_server.c)\ntarget_link_libraries(server greeting_server)\n"
          "add_executable(hello hello.c)\ntarget_link_libraries(hello rpcnet::app_static rpcnet::client_static)\n")
    sh(f"""{OLD}/bin/cmake -B out -DCMAKE_PREFIX_PATH={top} && {OLD}/bin/cmake --build out
        rpcnet-gen --input greeting.rpc.rs --output . --codec json
        gcc -I. greeting_client.c greeting/{{types,client}}.c -Wl,--no-as-needed -l:libssl.so.3 $(pkg-config --cflags --libs rpcnet-codec rpcnet) -o client
        gcc -I. greeting_{{test,server}}.c greeting/{{types,client,server}}.c $(pkg-config --cflags --libs rpcnet-codec rpcnet-testing) -o test
        ./test""")
    start_node("rpcnetd", "--dev")
    start("out/server")
    start("out/hello")
    awaits("Hello, Ada!", "./client", "localhost:8080", "Ada")
    awaits("Hello, Ada!", "rpcnet-call", "localhost:8080", "greet", "Ada")


def count(build):
    output = said("env", "RPCNET_IN_ENV=1", f"RPCNET_BUILD={build}", ROOT / "bench/guard/run", *SCRIPTS)
    counts = {name: int(number) for name, number in re.findall(r"ok (\S+): (\d+) instructions", output)}
    check({name.split("/")[0] for name in counts} == set(SCRIPTS) and all(counts.values()), output)
    return counts


def count_as_packaged():
    """In the build environment: counts with Debian 13's libraries, and converts the counting programs as those of the archive."""
    sys.path.insert(0, str(ROOT / "tools/lib/bundle"))
    import elf

    for name in "guard/guard_script", "micro/forward_limit", "micro/app_limit":
        elf.convert(ROOT / BUILD / "bench" / name, COUNTED / "bench" / name, COUNTED / "libexec/rpcnet/lib")
    write(COUNTED / "counts.json", json.dumps(count(BUILD)))


def instructions():
    """the programs have the build's machine code, and calls take at most 3 % more or fewer instructions than on Debian 13"""
    top = unpack()
    for built, packed in (("dataplane/rpcnet-dataplane", "libexec/rpcnet"), ("control/rpcnet-control", "libexec/rpcnet"), ("gateway/rpcnet-gateway", "bin"),
                          ("sdk/client/librpcnet.so.0", "libexec/rpcnet/lib"), ("sdk/app/librpcnet-app.so.0", "lib")):
        for name, path in ("built", ROOT / BUILD / built), ("packed", top / packed / Path(built).name):
            run("objcopy", "-O", "binary", "--only-section=.text", path, name)
        check(Path("built").read_bytes() == Path("packed").read_bytes() != b"", f"{built} has other code")
    shutil.copytree(COUNTED / "bench", top / "bench")
    shutil.copy(top / "lib/librpcnet-app.so.0", top / "libexec/rpcnet/lib")  # for app_limit
    ours, theirs = count(top), json.loads(read(COUNTED / "counts.json"))
    for name in theirs:
        note(f"{name}: {ours[name]} instructions, {theirs[name]} on Debian 13 ({ours[name] / theirs[name] - 1:+.1%})")
    check(all(abs(ours[name] / theirs[name] - 1) <= 0.03 for name in theirs), "a count differs by more than 3 %")


# ---- the wheels ----

def readme():
    """with Python 3.10 on glibc 2.34, without root or a compiler, the README's service answers curl within a minute"""
    text, enter = read(ROOT / "README.md"), old_machine()
    check(INSTALL in text, "the README installs in another way")
    write("service.py", re.search(r"```python\n(.*?)```", text, re.S)[1])
    curl = re.search(r"^(?:\$ )?(curl .*)", text, re.M)
    began = time.monotonic()
    run(*enter, "/python/bin/python3.10", "-m", "venv", "home/venv")
    os.environ["PATH"] = f"{Path.cwd()}/home/venv/bin:{os.environ['PATH']}"  # as "source venv/bin/activate" does
    run(*enter, *INSTALL.replace("'", "").split())
    start_node(*enter, "rpcnetd", "--dev")
    start(*enter, "python3", "service.py")
    response, _ = until(lambda: said("sh", "-c", f"{curl[1]} --silent --fail").strip(), PATIENCE_S, "curl gets a response", 0.2)
    took = time.monotonic() - began
    note(f"after {took:.1f} s: {response}")
    check(response in text[curl.end():], "the README shows another response")
    check(took < timely(60), "it took more than a minute")
    run(*enter, "rpcnetctl", "upgrade")
    client = "import ssl, rpcnet; print(rpcnet.Client('localhost:8080').call('reverse', b'hello'))"
    check("olleh" in run(*enter, "python3", "-c", client), "the client in Python gets a wrong response")
    run(*enter, "rpcnet-gen", "--version")


def pip_as_root():
    """the node of a wheel runs after root has installed it under umask 077"""
    os.umask(0o077)
    run(OLD / "bin/python3", "-m", "venv", "venv")
    run("venv/bin/pip", "install", "--no-index", "--find-links=dist", "rpcnet[node]")
    write("service.py", re.search(r"```python\n(.*?)```", read(ROOT / "README.md"), re.S)[1])
    start_node("venv/bin/rpcnetd", "--dev")
    start("venv/bin/python3", "service.py")
    awaits("Hello, Ada!", "curl", "-sS", "--json", '{"name": "Ada"}', "localhost:8080/greet")


def pip_places():
    """the programs also run after pip install --user and --target, and with uv's links, and pip removes them again"""
    pip = OLD / "bin/python3", "-m", "pip"
    run(pip[0], "-m", "venv", "--without-pip", "linked")
    for place, *command in (("target", *pip, "install", "--target=target"), ("home/.local", *pip, "install", "--user"),
                            ("linked", OLD / "bin/uv", "pip", "install", "--python=linked", "--link-mode=symlink", "--cache-dir=cache")):
        run(*command, "--no-index", "--find-links=dist", "rpcnet[node]")
        run(f"{place}/bin/rpcnet-certs", f"{Path(place).name}-tls")
        node = start_node(f"{place}/bin/rpcnetd", "--dev")
        awaits("olleh", f"{place}/bin/rpcnet-call", "localhost:8080", "reverse", "hello")
        node.terminate()
        node.wait(PATIENCE_S)
    run(*pip, "uninstall", "--yes", "rpcnet", "rpcnet-node")
    check(not compiled("home"), f"pip leaves {compiled('home')}")


def prepare(cases):
    if "RPCNET_BUILD" not in os.environ:
        sh("source tools/lib/env.sh; rn_build release installed guarded")
    if "RPCNET_BUNDLE" not in os.environ:
        run("env", f"RPCNET_BUILD={BUILD}", "tools/bundle", DIST)
    if not (OLD / "bin/python3.10").exists():
        check(shutil.which("micromamba"), "install micromamba, or set RPCNET_OLD_SYSTEM")
        sysroot = "sysroot_linux-" + os.uname().machine.removeprefix("x86_")
        run("micromamba", "create", "--yes", "--prefix", OLD, "--channel", "conda-forge", "python=3.10", "pip", f"{sysroot}=2.34", "cmake", "uv")
    if instructions in cases:
        run("tools/in-env", "python3", "-B", "tests/package/bundle.py", "--count", stdin=subprocess.DEVNULL)


def in_namespaces(case):
    with tempfile.TemporaryDirectory(dir="/tmp") as work:
        os.chmod(work, 0o755)
        command = "unshare", "--mount", "--net", "--pid", "--mount-proc", "--kill-child", sys.executable, __file__, "--inside", case.__name__, work
        return subprocess.run(command, stdin=subprocess.DEVNULL, check=False).returncode == 0


def main():
    os.umask(0o022)
    match sys.argv[1:]:
        case ["-h" | "--help"]:
            return print(__doc__, end="")
        case ["--count"]:
            return count_as_packaged()
        case ["--inside", name, work]:
            os.chdir(work)
            isolate()
            write("log", "")
            del sys.argv[1:]  # from the command that repeats a failure
            return not report(name, globals()[name], more=f": {globals()[name].__doc__}", logs=lambda: read("log").splitlines()[-20:])
    known = symbols, notices, hardening, af_packet, private_directory, ca_files, host_openssl, sdk, instructions, readme, pip_as_root, pip_places
    patterns = sys.argv[1:] or wanted()
    os.environ.pop("RPCNET_CASES", None)
    if not all(any(matches(case.__name__, [pattern]) for case in known) for pattern in patterns):
        return f"the cases are {', '.join(case.__name__ for case in known)}"
    cases = [case for case in known if matches(case.__name__, patterns)]
    os.chdir(ROOT)
    return not (report("the archive, the wheels and an old system are made", prepare, cases, always=True) and all([in_namespaces(case) for case in cases]))


if __name__ == "__main__":
    sys.exit(main())
