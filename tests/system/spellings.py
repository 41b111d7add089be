#!/usr/bin/env python3
"""usage: tests/system/spellings.py [--logs] [CASE...]

Configurations as editors, Windows, Helm and Ansible save them. A real node reads each spelling of
its file, and `rpcnetctl config` must print the same as for the plain one. A spelling that has no
single meaning must be refused with its cause. Warnings must reach the operator, and an access rule
that gets one must fail closed.

Prints "ok NAME" or "not ok NAME: why" lines.

example: tests/system/spellings.py a_director
"""
import json
import os
import re
import subprocess
import sys
from pathlib import Path

import yaml

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, main, note
from nodes import BUILD, check

SEEDS = ["10.88.9.1:8080", "[fd88::9:1]:8080"]
SINGLE = {
    "node": {"log_level": "warn", "drain_timeout": "90s"},
    "port": {"bpf": "off"},
    "http": {"enabled": True, "listen": "[::1]:9464"},
    "tls": {"groups": ["X25519", "P-256"], "session_tickets_enabled": False},
    "quic": {"stream_window": "1536KiB", "max_ack_delay": "1500us", "congestion_control": "bbr"},
    "limits": {"stateless_answers": 1000000},
}
DIRECTOR = {
    "cluster": {"enabled": True, "seeds": SEEDS, "tags": {"role": "director", "zone": "no"}, "tombstone": "2h"},
    "director": {
        "enabled": True,
        "strategy": "round_robin",
        "routes": [
            {"method": "Shop.*", "tags": {"role": "shop"}, "timeout": "90s", "idempotent": True, "hedge": "p95"},
            {"method": "*", "tags": {"role": "shop"}, "timeout": "90s", "idempotent": True, "max_in_flight": 1000000},
        ],
    },
}
WORKER = {
    "cluster": {"enabled": True, "node_id": "worker-1", "seeds": SEEDS, "tags": {"weight": "2"}, "peers": ["dns:localhost"]},
    "rpc": {
        "max_request_bytes": "1536KiB",
        "methods": [{"name": "sleep", "request_timeout": "90s"}],
        "access": [{"method": "Shop.*", "clients": ["dns:admin", "spiffe://a.org/shop/*"]}, {"method": "fail", "clients": []}],
    },
    "apps": {"grace": "90s", "tags": {"role": "shop"}, "allow": [{"user": "0", "methods": ["Shop.*", "Bill.pay"]}]},
}


def block(tree, **options):
    return yaml.safe_dump(json.loads(json.dumps(tree)), **{"sort_keys": False, **options})


def each_value(tree, change):
    """The tree with change(value) in the place of each scalar."""
    if isinstance(tree, dict):
        return {key: each_value(value, change) for key, value in tree.items()}
    return [each_value(value, change) for value in tree] if isinstance(tree, list) else change(tree)


def template(tree, show):
    """As a template prints the file that has {{ value }} behind each key of a section."""
    return "".join(f"{name}:\n" + "".join(f"  {key}: {show(value)}\n" for key, value in keys.items()) for name, keys in tree.items())


def as_go_prints(value):
    if isinstance(value, list) and isinstance(value[0], str):
        return f"[{' '.join(value)}]"
    if isinstance(value, int) and not isinstance(value, bool):
        return f"{value:g}"
    return value if isinstance(value, str) else json.dumps(value)


def with_missing_values(tree, nothing):
    missing = {"node": ["server_id", "control_user"], "port": ["mtu", "addresses"], "lcores": ["cores", "idle"], "plugins": ["load"]}
    full = {name: {**tree.get(name, {}), **dict.fromkeys(missing.get(name, []), "NOTHING")} for name in {**tree, **missing}}
    return block(full).replace(" NOTHING", nothing)


def with_anchors(tree):
    """Each section, and each element of a list of mappings, comes from a merge."""
    held = {f"x-{name}": keys for name, keys in tree.items()}
    for keys in tree.values():
        held.update({f"x-{key}{i}": item for key, items in keys.items() if isinstance(items, list) for i, item in enumerate(items) if isinstance(item, dict)})
    return yaml.safe_dump({**held, **{name: {"MERGE": keys} for name, keys in tree.items()}}, sort_keys=False).replace("MERGE", "<<")


def spellings(tree):
    text = block(tree)
    units = {"90s": "1m30s", "2h": "2h0m0s", "1500us": "1.5ms", "1536KiB": "1.5Mi"}
    words = {"warn": "WARN", "bbr": "BBR", "round_robin": "RoundRobin", "p95": "P95", "X25519": "x25519", "dns:admin": "DNS:admin"}
    return {
        "editor: four blanks": block(tree, indent=4),
        "editor: blanks at line ends, no last line end": text.replace("\n", " \t\n").rstrip(),
        "editor: comments": "# node\n\n" + text.replace("\n", "  # \u201cnote\u201d\n\n"),
        "editor: document markers": f"%YAML 1.2\n---\n{text}...\n",
        "editor: no quotes": re.sub(r"'(\[.*|\*|off)'", r"\1", text),
        "editor: yes and no": text.replace(": true", ": yes").replace(": false", ": No"),
        "editor: letter case": block(each_value(tree, lambda v: words.get(v, v))),
        "editor: anchors": with_anchors(tree),
        "editor: lists commented out": with_missing_values(tree, "\n  # - a"),
        "editor: JSON with tabs": json.dumps(tree, indent="\t"),
        "windows: CRLF": text.replace("\n", "\r\n"),
        "windows: Notepad": "\ufeff" + text.replace("\n", "\r\n"),
        "windows: PowerShell": text.replace("\n", "\r\n").encode("utf-16"),
        "windows: UTF-16 big endian": ("\ufeff" + text).encode("utf-16-be"),
        "windows: code page": ("# Gr\u00f6\u00dfe\r\n" + text).encode("cp1252"),
        "helm: toYaml": "---\n# Source: rpcnet/templates/node.yaml\n" + block(tree, sort_keys=True) + "---\n",
        "helm: quote": block(each_value(tree, lambda v: str(v).lower() if isinstance(v, int) else v), default_style='"'),
        "helm: no toYaml": template(tree, as_go_prints),
        "helm: units": block(each_value(tree, lambda v: units.get(v, v))),
        "helm: empty values": with_missing_values(tree, " "),
        "helm: null values": with_missing_values(tree, " null"),
        "helm: quoted empty values": with_missing_values(tree, ' ""'),
        "helm: seeds in a variable": block({**tree, **{name: {**tree[name], "seeds": "${SEEDS}"} for name in {"cluster"} & set(tree)}}),
        "ansible: to_yaml": yaml.safe_dump(tree, default_flow_style=None),
        "ansible: off read as a boolean": text.replace("'off'", "false"),
        "ansible: no filter": template(tree, str),
        "ansible: None": with_missing_values(tree, " None").replace("control_user: None", "").replace("idle: None", ""),
    }


def misspellings(tree):
    """name -> the text, and what its refusal has to say."""
    text = block(tree)
    return {
        "tabs": (text.replace("\n  ", "\n\t"), "a tab in the indentation"),
        "no-break spaces": (text.replace("\n  ", "\n\u00a0\u00a0"), "no-break space"),
        "typographic quotes": (text.replace("eth0", "\u201ceth0\u201d"), "typographic quotes"),
        "a key twice": (text.replace("port:\n", "port:\n  interface: eth1\n"), "given twice; first in line"),
        "a section twice": (text + "port:\n  mtu: 1400\n", "given twice; first in line"),
        "two documents": (text + "---\n" + text, "a second document"),
        "no blank": (text.replace("interface: ", "interface:"), "no blank after the colon"),
        "thousands": (text.replace("32768", "32,768"), "a separator between digits"),
        "thousands with a point": (text.replace("32768", "32.000"), "may separate thousands"),
        "not rendered": (text.replace("8080\n", "{{ .Values.port }}\n"), "template that was not filled in"),
        "no value": (text.replace("8080\n", "<no value>\n"), "for a missing value"),
    }


def write(node, text):
    Path(node.directory, "node.yaml").write_bytes(text if isinstance(text, bytes) else text.encode())


def attempt(*command):
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    return done.returncode, done.stdout


def ctl(node, *words):
    return attempt(f"{BUILD}/tools/rpcnetctl", "--socket", node.socket, *words)


def compare(world, sections):
    os.environ["SEEDS"] = ",".join(SEEDS)
    node = world.add("node", **sections)
    node.configure(node={"log_level": "info"}, tls={"ca": f"{world.certs}/node.crt"} if "apps" in sections else {})
    node.start()
    node.configure(node=sections.get("node", {}))
    node.ctl("reload")
    plain, faults = node.ask("config"), []
    check(not plain.get("config_warnings"), f"the plain file has warnings: {plain}")
    good, bad = spellings(node.sections), misspellings(node.sections)
    for name, text in good.items():
        write(node, text)
        status, said = ctl(node, "reload")  # also names the keys that change only at a start
        if (status, said) != (0, "nothing has changed\n") or node.ask("config") != plain:
            faults.append(f"{name}: {said}")
    for name, (text, cause) in bad.items():
        write(node, text)
        status, said = ctl(node, "reload")
        if status == 0 or cause not in said:
            faults.append(f"{name}: {said}")
    check(not faults, "\n".join(faults))
    write(node, good["windows: PowerShell"].replace("8080".encode("utf-16-le"), "8081".encode("utf-16-le")))
    check("port.listen_port" in ctl(node, "reload")[1], "the comparison misses a change")
    note(f"{len(good)} spellings give the same {len(plain['values'])} values; {len(bad)} are refused with their cause")


@case
def a_single_node(world):
    compare(world, SINGLE)


@case
def a_director(world):
    compare(world, DIRECTOR)


@case
def a_worker(world):
    compare(world, WORKER)


@case
def an_odd_access_rule_warns_and_fails_closed(world):
    def call(method, *options):
        return attempt(*client.enter, f"{BUILD}/tools/rpcnet-call", *options, node.addr, method, "hi")

    def expect(method, cause, closed):
        warning = f'rpc.access[0].method: found "{method}", which has {cause}'
        told = {
            "--check": attempt(f"{BUILD}/control/rpcnetd", "--check", "--config", f"{node.directory}/node.yaml"),
            "the log": (0, node.log()),
            "config": ctl(node, "config"),
            "reload": ctl(node, "reload", "--dry-run"),
            "doctor": (0, " ".join(ctl(node, "doctor", "config", "--quick")[1].split())),
        }
        for where, (status, said) in told.items():
            check(status == 0 and warning in said, f"{where} does not warn: {said}")
        for name in closed:
            check(f"Permission denied: {name}" in call(name)[1], f"{name} is open to a client without a certificate")
            check(call(name, "--cert", crt, "--key", f"{world.certs}/node.key")[0] == 0, f"{name} is closed to the rule's client")
        check(call("binary_echo")[0] == 0, "a method that the rule does not name is closed")

    def rule(method):
        return {"access": [{"method": method, "clients": ["dns:localhost"]}]}

    crt, client = f"{world.certs}/node.crt", world.place()
    node = world.add("node", tls={"ca": crt}, rpc=rule("echo, reverse"))
    node.start()
    expect("echo, reverse", "several words", ["echo", "reverse"])
    node.configure(rpc=rule("\u201cecho\u201d"))
    node.ctl("reload")
    expect("<U+201C>echo<U+201D>", "typographic quotes", ["echo"])
    node.configure(rpc=rule("echo"))
    node.ctl("reload")
    check(node.ask("config")["config_warnings"] == [], "the warning outlives its cause")


@case
def texts_that_never_match_get_a_warning(world):
    node, missed = world.add("node"), []
    good = Path(node.directory, "node.yaml").read_text(encoding="utf-8")
    for key, sections in {
        "director.routes[0].method": {"cluster": {"enabled": True}, "director": {"enabled": True, "routes": [{"method": "echo, reverse"}]}},
        "cluster.tags": {"cluster": {"tags": {"weight": "0.5"}}},
        "cluster.node_id": {"cluster": {"node_id": "$(POD_NAME)"}},
    }.items():
        write(node, json.dumps(json.loads(good) | sections))
        status, said = attempt(f"{BUILD}/control/rpcnetd", "--check", "--config", f"{node.directory}/node.yaml")
        if status != 0 or not any("warning" in line and key in line for line in said.splitlines()):
            missed.append(f"{key}: {said.strip()}")
    check(not missed, missed)


@case
def deprecated_keys_choose_the_users(world):
    node = world.add("node", node={"control_uid": 59811, "control_gid": 59812, "dataplane_uid": 59813})
    node.start()
    for process, ids in {"control": ("59811", "59812"), "dataplane": ("59813", "59802")}.items():
        status = Path(f"/proc/{node.pids()[process]}/status").read_text(encoding="utf-8")
        check(re.search(r"Uid:\s(\d+).*\nGid:\s(\d+)", status).groups() == ids, f"{process} has other IDs: {status}")
    check("node.control_uid: deprecated; write node.control_user" in node.log(), "no warning in the log")


if __name__ == "__main__":
    sys.exit(main(__doc__))
