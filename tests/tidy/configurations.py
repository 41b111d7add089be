#!/usr/bin/env python3
"""usage: tests/tidy/configurations.py RPCNET_CONTROL

Gives each configuration that a document shows, or that a container of docker/ gets, to
RPCNET_CONTROL --check. What is left out, such as certificates and variables, is added. One that is whole,
and for a member of a cluster, must also be safe as it stands.
Prints "ok NAME" or "not ok NAME" lines.

example: tests/tidy/configurations.py build/clang/control/rpcnet-control
"""
import json
import os
import subprocess
import sys
import tempfile

import yaml
from documents import configurations, documents
from tree import Tree

TOP = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..")
VARIABLES = {"LABEL": "worker-1", "ADDRESS": "192.0.2.2", "POD_NAME": "rpcnet-worker-0",
             "RPCNET_NETWORK_STATUS": f"{TOP}/tests/kubernetes/annotations.txt"}


def all_configurations(tree):
    """Yields (place, content) of each configuration."""
    for path, text in documents(tree):
        for line, content in configurations(text):
            yield f"{path}:{line}", content
    for path in tree.files(".yaml"):
        if path.startswith("docker/") and "/config/" in path:
            yield path, tree.read(path)


def complete(given, work):
    """Returns `given`, completed with all keys that a node needs. Replaces files and users that
    this machine does not have."""
    port, tls = given.setdefault("port", {}), given.setdefault("tls", {"ca": ""} if "access" in given.get("rpc", {}) else {})
    if port.get("driver", "af_packet") == "af_packet":
        port.setdefault("interface", "eth0")
    tls.update(cert=f"{work}/node.crt", key=f"{work}/node.key")
    if "ca" in tls:
        tls["ca"] = f"{work}/node.crt"
    if "director" in given:
        given.setdefault("cluster", {})["enabled"] = True
        given["director"]["enabled"] = True
    given.get("cluster", {}).pop("state_file", None)
    for user in given.get("apps", {}).get("allow", []):
        user["user"] = "root"
    return given


def unsafe(place: str, given: dict) -> list[str]:
    """The keys that a whole configuration of a member lacks. Rust nodes show no certificate, so
    their director cannot name its peers."""
    cluster = given.get("cluster", {})
    if "tls" not in given or not cluster.get("enabled") or "state_file" in cluster:
        return []
    is_worker = "worker" in str([cluster.get("tags"), given.get("apps", {}).get("tags")])
    needs = [("cluster", "peers")] + ([("rpc", "trusted_directors")] if is_worker else [])
    if place.startswith("docker/") and given.get("http", {}).get("enabled"):
        needs.append(("http", "hosts"))
    return [f"{section}.{key}" for section, key in needs if not given.get(section, {}).get(key)]


def main(args):
    if args in (["-h"], ["--help"]) or len(args) != 1:
        print(__doc__, end="")
        return 0 if args in (["-h"], ["--help"]) else 2
    failed = 0
    with tempfile.TemporaryDirectory() as work:
        subprocess.run([f"{TOP}/tools/certs", work], check=True, stderr=subprocess.DEVNULL)
        for place, content in all_configurations(Tree(TOP)):
            name = f"{work}/node.yaml"
            with open(name, "w", encoding="utf-8") as f:
                json.dump(complete(yaml.safe_load(content), work), f)
            got = subprocess.run([args[0], "--check", "--config", name], env=os.environ | VARIABLES, capture_output=True, text=True, check=False)
            lacks = unsafe(place, yaml.safe_load(content))
            print(f"{'ok' if got.returncode == 0 and not lacks else 'not ok'} {place}", *(f"lacks {key}" for key in lacks))
            if got.returncode != 0 or lacks:
                print(got.stderr.replace(work + "/", ""), end="")
                failed = 1
    return failed


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
