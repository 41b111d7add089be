"""Today's rpcnet-cluster goes on with a directory that a release has written.

stored/cluster-1.txt has its files, each after a line "==> PATH MODE". A third word names an earlier file with the same bytes.
The tree holds no key and no certificate, so these are made here. The text of a certificate is the options that the release
has given to `openssl req`. @CA@ and @DIGEST@ stand for the digests that depend on the keys.

The release has written a director, a client, and a worker with an interface. The operator has then edited the worker's
configuration and changed its address, so the release has offered node.yaml.new.
"""

import hashlib
import re
from pathlib import Path

from nodes import BUILD, check, run

EDITED = "gpu-1/etc/rpcnet/node.yaml"
OFFERED = f"{EDITED}.new"


def digest(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()


def files(top: Path) -> dict[str, str]:
    return {str(path.relative_to(top)): path.read_text() for path in top.rglob("*") if path.is_file()}


def text_of(top: Path, name: str, stored: str) -> str:
    if name.endswith(".key"):
        return run("openssl", "genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256")
    if name.endswith(".crt"):
        options = [word for line in stored.splitlines() for word in line.split(" ", 1)]
        run("openssl", "req", "-config", "/dev/null", "-x509", "-new", "-sha256", "-key", Path(name).with_suffix(".key"), *options, "-out", name, cwd=top)
        return (top / name).read_text()
    stored = re.sub("@CA@", lambda _: digest(run("openssl", "pkey", "-in", top / "ca.key", "-pubout"))[:12], stored)
    return re.sub(r"(\S+) @DIGEST@", lambda found: f"{found[1]} {digest((top / found[1]).read_text())}", stored)


def unpack(sample: Path, top: Path) -> None:
    for entry in re.split(r"(?m)^==> ", sample.read_text())[1:]:
        head, stored = entry.split("\n", 1)
        name, mode, *same = head.split()
        (top / name).parent.mkdir(parents=True, exist_ok=True)
        (top / name).write_text((top / same[0]).read_text() if same else text_of(top, name, stored))
        (top / name).chmod(int(mode, 8))


def check_kept(top: Path, before: dict[str, str], *endings: str) -> None:
    now = files(top)
    lost = [name for name, text in before.items() if name not in now or (name.endswith(endings) and now[name] != text)]
    check(not lost, f"rpcnet-cluster has removed or replaced {sorted(lost)}")


def node_takes_configurations(top: Path) -> None:
    for machine in "hub", "gpu-1":
        text = (top / machine / "etc/rpcnet/node.yaml").read_text()
        here = top.parent / f"{machine}.yaml"
        here.write_text(text.replace("/etc/", f"{top}/{machine}/etc/").replace("group: rpcnet-service", "group: root"))
        run(f"{BUILD}/control/rpcnetd", "--check", "--config", here)


def plain_run_keeps_all(top: Path) -> None:
    def settings(members: str) -> set[str]:
        return {line for line in members.splitlines() if not line.startswith(("#", "format "))}

    offered = (top / OFFERED).read_text()
    (top / OFFERED).unlink()  # the operator has declined it
    before = files(top)
    run("tools/cluster", top)
    check_kept(top, before, ".key", ".crt", "identity", EDITED)
    now = files(top)
    check(settings(before["members"]) <= settings(now["members"]), f"a member or a setting is lost: {now['members']}")
    check(now.get(OFFERED) != offered, f"the declined {OFFERED} is offered again")


def cluster_grows_and_renews_under_its_ca(top: Path) -> None:
    before = files(top)
    run("tools/cluster", top, "--renew", "--director", "second=192.0.2.2")
    check_kept(top, before, ".key", "ca.crt", "identity", EDITED)
    now = files(top)
    offers = [name for name in now if name.endswith(".new")]
    check(offers == [OFFERED], f"only {EDITED} was edited, but the offers are {sorted(offers)}")
    for name in "hub/etc/rpcnet/node.yaml", "laptop/servers", OFFERED:
        check("192.0.2.2:8080" in now[name], f"{name} lacks the new director")
    for name in now:
        if name.endswith(("node.crt", "client.crt")):
            check(now[name] != before.get(name), f"{name} is not renewed")
            run("openssl", "verify", "-CAfile", top / "ca.crt", top / name)


def cluster_directory(sample: Path, work: str) -> None:
    top = Path(work, "cluster")
    unpack(sample, top)
    node_takes_configurations(top)
    plain_run_keeps_all(top)
    cluster_grows_and_renews_under_its_ca(top)
