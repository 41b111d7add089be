#!/usr/bin/env python3
"""usage: tests/system/cluster_folders.py [--long] [CASE...]

What rpcnet-cluster writes, what it keeps when it runs again, and what it refuses. tests/package/production.sh runs its folders.
--long deletes each file of a directory in turn, and not only one of each kind.

example: tests/system/cluster_folders.py edits_stay
"""
import datetime
import shutil
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, fixture, main
from evidence import work_directory
from nodes import BUILD, LONG, check, run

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
                         ("its own --director", "--worker", "a=192.0.2.7", "b=192.0.2.8"), ("no IP address", "--worker", "a=1:2:3"),
                         ("no IP address", "--worker", "a=192.0.2.7\n192.0.2.8"), ("no IP address", "--worker", "a=192.0.2.7\nclient extra"),
                         ("no IP address", "--director", "hub=192.0.2.7\n"), ("a name has", "--client", "a\nb"), ("reserved", "--client", "members.part"),
                         ("via-directors or direct", "--calls", "both"),
                         ("no other option", "--list"), ("without other members", "--remove", "laptop"), ("leave out --members", "--members", "/dev/null")]:
        refused(top, text, "--client", "good", *words)
    refused(top, "no member", "--remove", "nobody")
    refused(top, "needs a director", "--remove", "hub")
    refused(top.parent / "new", "needs a director", "--client", "a")
    refused(top.parent, "not empty", *FIRST)
    members = (top / "members").read_text()
    for line, text in [*((f"director second 192.0.2.2{names}", "no space") for names in (", api.example.org", " api.example.org", " ,api", " 192.0.2.3", ", api")),
                       ("worker", "a role and a name"), ("worker a 192.0.2.7 days=0", "expected a number"), ("wroker a 192.0.2.7", "the roles are")]:
        (top / "members").write_text(f"{members}{line}\n")
        for part in text, f"members:{len(members.splitlines()) + 1}: ":
            refused(top, part)
    (top / "members").write_text(members)
    (top / "ca.key").rename(top.parent / "away")
    refused(top, "lacks ca.key", "--client", "a")


def attempt(top, *words):
    return subprocess.run(["tools/cluster", top, *words], capture_output=True, text=True, check=False)


def days_left(path):
    end = datetime.datetime.strptime(run("openssl", "x509", "-in", path, "-noout", "-enddate").strip(), "notAfter=%b %d %H:%M:%S %Y GMT")
    return round((end.replace(tzinfo=datetime.UTC) - datetime.datetime.now(datetime.UTC)) / datetime.timedelta(1))


@case
def each_file_may_be_missing():
    """The command then does its whole job, or changes nothing and gives the remedy."""
    with work_directory() as work:
        whole, top, more = work / "whole", work / "top", ("--renew", "--director", "hub=192.0.2.2")
        run("tools/cluster", whole, "--director", "hub=192.0.2.1,api.example.org", "--worker", "gpu=192.0.2.11", "--client", "laptop")
        before = files(whole)
        shutil.copytree(whole, top)
        run("tools/cluster", top, *more)
        wanted = files(top)
        singles = {name if LONG or "/" not in name else Path(name).name: [name] for name in (*before, ".written")}
        remedies = {"ca.key": "from your backup", "members": "director hub 192.0.2.1,api.example.org\nworker gpu 192.0.2.11", "ca.crt": "lacks ca.crt"}
        for lost in [*singles.values(), ["ca.crt", ".written"], ["hub", "gpu", "laptop", ".written"], ["ca.crt", "hub", "gpu", "laptop", ".written"],
                     ["ca.key", "ca.crt", "hub", "gpu", "laptop", ".written"]]:
            shutil.rmtree(top)
            shutil.copytree(whole, top)
            run("rm", "-r", *lost, cwd=top)
            left = files(top)
            done, now = attempt(top, *more), files(top)
            expect([name for name in left if name.endswith((".key", "ca.crt")) and now.get(name) != left[name]], [])
            if lost[0] in ("ca.key", "members") or (lost[0] == "ca.crt" and "hub" in lost):
                check(done.returncode == 1 and remedies[lost[0]] in done.stderr and now == left, f"without {lost}: {done.stderr}")
                continue
            check(done.returncode == 0 and now.keys() == wanted.keys(), f"without {lost}: {now.keys() ^ wanted.keys()} {done.stderr}")
            for name in now:
                if name.endswith(("node.crt", "client.crt")):
                    check(now[name] != before[name] and (name[:-3] + "key" in left) == (f"{name[:-3]}key was missing" not in done.stderr), f"{name}: {done.stderr}")
                    run("openssl", "verify", "-CAfile", whole / "ca.crt", top / name)
                else:
                    check(name.endswith(".key") or now[name] == wanted[name], f"without {lost}, {name} differs")
        return f"{len(singles)} files"


@case
def a_ca_is_made_only_in_an_empty_directory(top):
    new = top.parent / "new"
    new.mkdir()
    check("made a new CA" in attempt(new, "--members", top / "members").stderr and "new CA" not in attempt(new).stderr, "only the first run may tell of a new CA")
    check(files(new).keys() == files(top).keys() and files(new)["members"] == files(top)["members"] and files(new)["ca.key"] != files(top)["ca.key"], "another cluster")
    for name in "ca.key", "ca.crt":
        shutil.copy(new / name, top / name)
    before, done = files(top), attempt(top, "--client", "other")
    check(done.returncode == 1 and "has another CA" in done.stderr and files(top) == before, done.stderr)
    run("chmod", "644", new / "ca.key", new / "hub/install", new / "laptop/client.key")
    shutil.copytree(new / "laptop", new / "stray")
    check("stray is in no line" in changes(new)[1], "no word of a folder without a line")
    expect([(new / name).stat().st_mode & 0o777 for name in ("ca.key", "hub/install", "laptop/client.key")], [0o600, 0o755, 0o600])
    (new / "laptop/client.key").unlink()
    (new / "laptop/client.key").symlink_to(top.parent / "unmounted/client.key")
    check("is a link" in attempt(new).stderr and (new / "laptop/client.key").is_symlink(), "the link to a key is replaced")


@case
def an_option_stays_with_its_member(top):
    said = changes(top, "--client", "guest", "--days", "7")[1]
    check(str(datetime.datetime.now(datetime.UTC).date() + datetime.timedelta(7)) in said, said)
    (top / "members").rename(top / "away")
    check("\nclient guest days=7\n" in attempt(top).stderr, "the lines from the folders lack its days")
    (top / "away").rename(top / "members")
    run("tools/cluster", top, "--renew", "--client", "later")
    expect([days_left(top / name) for name in ("guest/client.crt", "later/client.crt", "hub/etc/rpcnet/node.crt")], [7, 365, 365])
    expect(changes(top, "--worker", "gpu-1", "--days", "30")[0], {"members", "gpu-1/etc/rpcnet/node.crt"})
    run("tools/cluster", top, "--renew", "--days", "90")
    expect([days_left(top / name) for name in ("guest/client.crt", "gpu-1/etc/rpcnet/node.crt", "later/client.crt")], [7, 30, 90])
    for address, keeps in ("192.0.2.2", True), ("192.0.2.3,", False):
        run("tools/cluster", top, "--director", f"hub={address}")
        expect({"DNS:api.example.org", f"IP Address:{address.strip(',')}"} <= names(top / "hub/etc/rpcnet-gateway/node.crt"), keeps)


@case
def an_edit_hides_no_outcome(top):
    """A configuration that is kept lacks what was asked for."""
    def edit(name, old, new):
        (path := top / name / "etc/rpcnet/node.yaml").write_text(path.read_text().replace(old, new))

    run("tools/cluster", top, "--calls", "direct")
    edit("gpu-1", "examples: false", "examples: true")
    for words in ("--calls", "via-directors"), ():
        done = attempt(top, *words)
        check(done.returncode == bool(words) and "gpu-1/etc/rpcnet/node.yaml lacks rpc.access" in done.stderr, done.stderr)
    (top / "gpu-1/etc/rpcnet/node.yaml.new").replace(top / "gpu-1/etc/rpcnet/node.yaml")
    edit("hub", "\nrpc:", '\nrpc:\n  access: [{ method: "*", clients: [] }]')
    check("every client may call these: second" in changes(top, "--director", "second=192.0.2.2")[1], "no warning")
    done = attempt(top, "--director", "hub=192.0.2.3")
    check(done.returncode == 1 and "another cluster.advertise_addr" in done.stderr, done.stderr)


@case
def roles_come_before_public_names(top):
    """A node keeps only the first 256 bytes of names."""
    name = "d" * 63
    run("tools/cluster", top, "--director", f"{name}=192.0.2.2,{','.join(f'{n}{name[1:]}.example.org' for n in range(8))}")
    for path, role in ("rpcnet", "director.rpcnet"), ("rpcnet-gateway", "gateway.rpcnet"):
        text = run("openssl", "x509", "-in", top / name / "etc" / path / "node.crt", "-noout", "-ext", "subjectAltName").splitlines()[1].strip()
        check(0 < text.index(role) + len(role) < 256, text)


@case
def members_are_listed_and_removed(top):
    def listed():
        return [line.split()[:2] for line in attempt(top, "--list").stdout.splitlines()[1:]]

    expect(listed(), [["director", "hub"], ["worker", "gpu-1"], ["worker", "123a"], ["client", "laptop"]])
    key = files(top)["gpu-1/etc/rpcnet/node.key"]
    said = changes(top, "--remove", "GPU-1")[1]
    check("--uninstall" in said and "stays valid until 20" in said and files(top)[".removed/gpu-1/etc/rpcnet/node.key"] == key, said)
    expect(changes(top)[0], set())
    (top / "ca.key").unlink()
    expect(listed(), [["director", "hub"], ["worker", "123a"], ["client", "laptop"]])


if __name__ == "__main__":
    sys.exit(main(__doc__))
