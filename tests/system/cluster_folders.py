#!/usr/bin/env python3
"""usage: tests/system/cluster_folders.py [CASE...]

What rpcnet-cluster writes, what it keeps when it runs again, and what it refuses. tests/package/production.sh runs its folders.

example: tests/system/cluster_folders.py edits_stay
"""
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, fixture, main
from evidence import work_directory
from nodes import BUILD, check, run

FIRST = "--director", "hub=192.0.2.1,api.example.org", "--worker", "gpu-1=2001:db8::1", "--worker=123a=gpu.example.org", "--client", "laptop"


@fixture
def top():
    with work_directory() as work:
        run("tools/cluster", work / "my cluster", *FIRST)
        yield work / "my cluster"


def files(top):
    return {str(path.relative_to(top)): path.read_bytes() for path in top.rglob("*") if path.is_file() and path.name != ".written"}


def changes(top, *words):
    """Runs the command again. Returns the files that differ, and what it has said."""
    before = files(top)
    said = subprocess.run(["tools/cluster", top, *words], capture_output=True, text=True, check=True).stderr
    return {name for name, _ in files(top).items() ^ before.items()}, said


def expect(found, wanted):
    check(found == wanted, f"{found} in place of {wanted}")


def names(path):
    return set(run("openssl", "x509", "-in", path, "-noout", "-ext", "subjectAltName").splitlines()[1].strip().split(", "))


@case
def folders_are_whole(top):
    run("tools/cluster", top, "--interface", "ens3", "--worker", "gpu-2=192.0.2.12", "--director", "second=192.0.2.2")
    for name in "hub", "second", "gpu-1", "gpu-2", "123a":
        text = (top / name / "etc/rpcnet/node.yaml").read_text(encoding="utf-8")
        check(("ens3" in text) == (name in ("gpu-2", "second")), f"{name} has another port")
        (top.parent / "node.yaml").write_text(text.replace("/etc/", f"{top}/{name}/etc/").replace("group: rpcnet-service", "group: root"), encoding="utf-8")
        expect(run(f"{BUILD}/control/rpcnetd", "--check", "--config", top.parent / "node.yaml").split()[-1], "fine")
    all_files = files(top)
    expect([name for name, data in all_files.items() if all_files["ca.key"] in data], ["ca.key"])
    expect({path.stat().st_mode & 0o777 for path in top.rglob("*.key")}, {0o600})
    expect(len({data for name, data in all_files.items() if name.endswith(".key")}), 9)
    expect(names(top / "laptop/client.crt"), {"DNS:laptop"})
    for path, has, lacks in (("hub/etc/rpcnet", "director.rpcnet", "gateway.rpcnet"), ("hub/etc/rpcnet-gateway", "api.example.org", "rpcnet"),
                             ("gpu-1/etc/rpcnet", "rpcnet", "director.rpcnet")):
        found = names(top / path / "node.crt")
        check(f"DNS:{has}" in found and f"DNS:{lacks}" not in found, f"{path} is for {found}")


@case
def again_changes_only_what_is_asked(top):
    expect(changes(top)[0] | changes(top, *FIRST)[0], set())
    expect({name.split("/")[0] for name in changes(top, "--worker", "gpu-2=192.0.2.12")[0]}, {"gpu-2", "members"})
    expect(changes(top, "--worker", "gpu-2=192.0.2.13")[0], {"members", "gpu-2/etc/rpcnet/node.yaml", "gpu-2/etc/rpcnet/node.crt"})
    expect(changes(top, "--renew")[0], {name for name in files(top) if name.endswith(("node.crt", "client.crt"))})
    (top / "laptop/client.key").unlink()
    expect(changes(top)[0], {"laptop/client.key", "laptop/client.crt"})
    members = top / "members"
    members.write_bytes(b"\xef\xbb\xbf" + members.read_bytes().replace(b"\n", b" # mine\r\n").rstrip())
    expect(changes(top)[0], {"members"})


@case
def old_certificates_are_renewed(top):
    """Only date sees the later time."""
    date = top.parent / "date"
    for days, renewed in (170, 0), (190, 5):
        date.write_text(f'#!/bin/sh\n[ "$*" != +%s ] || set -- -d "{days} days" +%s\nexec /bin/date "$@"\n', encoding="utf-8")
        date.chmod(0o755)
        before = files(top)
        run("sh", "-c", 'PATH=$0:$PATH tools/cluster "$1"', top.parent, top)
        expect(sum(data != before[name] for name, data in files(top).items()), renewed)


@case
def edits_stay(top):
    first = files(top)["123a/etc/rpcnet/node.yaml"]
    edited = {name: files(top)[name] + b"# mine\n" for name in ("gpu-1/etc/rpcnet/node.yaml", "laptop/client.crt")}
    for name, data in edited.items():
        (top / name).write_bytes(data)
    expect(changes(top)[0] - {"laptop/client.crt.new"}, set())
    _, said = changes(top, "--renew", "--director", "second=192.0.2.2")
    for name, data in edited.items():
        check(files(top)[name] == data and f"{name}.new" in said, f"{name}: {said}")
    for name in "gpu-1/etc/rpcnet/node.yaml.new", "123a/etc/rpcnet/node.yaml":
        check(b"192.0.2.2:8080" in files(top)[name], f"{name} lacks the new director")
    (top / "gpu-1/etc/rpcnet/node.yaml.new").unlink()
    (top / "123a/etc/rpcnet/node.yaml").write_bytes(first)  # to go back is an edit too
    expect(changes(top)[0] - {"laptop/client.crt.new"}, set())


@case
def bad_input_changes_nothing(top):
    def refused(directory, text, *words):
        before = files(top.parent)
        done = subprocess.run(["tools/cluster", directory, *words], capture_output=True, text=True, check=False)
        check(done.returncode != 0 and text in done.stderr and files(top.parent) == before, f"{words}: {done.stderr}")

    for text, *words in [("needs its address", "--worker", "a"), ("without port", "--worker", "a=192.0.2.7:8080"), ("no IP address", "--worker", "a=192.0.2.256"),
                         ("no IP address", "--worker", "a=b\"c"), ("same address", "--worker", "a=192.0.2.1"), ("only one role", "--worker", "hub=192.0.2.9"),
                         ("reserved", "--client", "rpcnet"), ("reserved", "--client", "director.rpcnet"), ("a name has", "--client", "../a"),
                         ("a name has", "--client", ""), ("cannot reach", "--worker", "a=127.0.0.1"), ("given twice", "--client", "a", "--client", "A"),
                         ("no address", "--client", "a=192.0.2.7"), ("expected a number", "--days", "0"), ("needs a value", "--worker"),
                         ("its own --director", "--worker", "a=192.0.2.7", "b=192.0.2.8"), ("no IP address", "--worker", "a=1:2:3")]:
        refused(top, text, "--client", "good", *words)
    refused(top.parent / "new", "needs a director", "--client", "a")
    refused(top.parent, "not empty", *FIRST)
    (top / "ca.key").rename(top.parent / "away")
    refused(top, "lacks ca.key", "--client", "a")


if __name__ == "__main__":
    sys.exit(main(__doc__))
