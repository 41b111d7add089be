#!/usr/bin/env python3
"""usage: tests/system/line_rate.py [--long] [CASE...]

rpcnet-bench as a tester of line rate: its figures against the counts of an emulated link, its ports, and
its reports. The results of a search depend on the machine's speed, so only --long checks them.
RPCNET_REPORTS names a directory that keeps their files.

example: tests/system/line_rate.py --long a_clean_link_is_filled
"""
import json
import os
import re
import subprocess
import sys
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from xml.etree import ElementTree

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "bench/system"))
from cases import case, long_case, main, note
from emulated import Link
from nodes import BUILD, PATIENCE_S, check, until
from switch import Switch

BENCH = f"{BUILD}/tools/bench/rpcnet-bench"
MBIT = 20
ETHERNET_BYTES = 24
BRIEF = "--rate 200 --duration 0.5 --warmup 0"


def start(place, words):
    pipe = subprocess.PIPE
    return place.popen(BENCH, *words.split(), "--spin", 0, "--json", stdin=pipe, stdout=pipe, stderr=pipe, text=True)


def report(process):
    out, err = process.communicate("0\n", 10 * PATIENCE_S)
    check(out.startswith("{"), f"rpcnet-bench ended with {process.returncode}: {err[-500:]}")
    return json.loads(out)


def config(world, **sections):
    path = Path(world.work) / "bench.yaml"
    path.write_text(json.dumps(sections))
    return path


@contextmanager
def behind_link(world, loss="0", reorder=0):
    node, client = world.add("node"), world.place()
    with closing(Link(world, f"{BUILD}/bench/link-emulator", node.place)) as link:
        link.reshape((1, MBIT, loss, reorder, ETHERNET_BYTES))
        node.start()
        yield node, client, link


def counted(client, link, words, least_frames):
    """A report, and the link's counts without the handshake. The run is long enough for its two ends not to matter."""
    for seconds in 2, 8, 32, 128:
        process = start(client, f"throughput {words} --link-speed {MBIT}M --cue --quiet --duration {seconds}")
        process.stdout.readline()
        before = link.counts()
        found = report(process)
        if found["wire"]["rx"]["frames_per_s"] * seconds >= least_frames:
            break
    return found, {name: count - before[name] for name, count in link.counts().items()}


@case
def the_share_is_that_of_the_links_own_count(world):
    with behind_link(world) as (node, client, link):
        for words in f"{node.addr} -p 1000 -o 8 --port af_packet:eth0", f"[{node.place.ip6}]:8080 -p 600 -o 4":
            found, counts = counted(client, link, words, 2000)
            for way, name in ("tx", "bytes_forth"), ("rx", "bytes_back"):
                ours, true = found["wire"][way]["link_pct"], 100 * 8 * counts[name] / found["seconds"] / (MBIT * 1e6)
                note(f"{way}: {ours:.2f} % reported, {true:.2f} % by the link")
                check(abs(ours / true - 1) <= 0.02, f"{words}: {found['wire']}, but {counts}")
                check(found["wire"][way]["lost_packets"] == 0, f"loss on a clean link: {found['wire']}")


@case
def loss_is_counted_in_its_direction(world):
    with behind_link(world) as (node, client, link):
        for loss, lossy, clean in ("2,0", "tx", "rx"), ("0,2", "rx", "tx"):
            link.reshape((1, MBIT, loss, 0))
            found, counts = counted(client, link, f"{node.addr} -p 1000 -o 8", 1000)
            wire = found["wire"]
            note(f"{lossy}: {wire[lossy]['lost_packets']} reported, {counts['lost']} by the link")
            # The link also carries a few frames before the first count, and after the last one.
            check(abs(counts["lost"] - wire[lossy]["lost_packets"]) <= 6 and wire[clean]["lost_packets"] == 0, f"{wire}, but {counts}")


@case
def a_port_reaches_all_lcores_or_warns(world):
    node, client = world.add("node", lcores={"count": 2}), world.place()
    node.start()
    words = f"load {node.addr} {BRIEF} --port af_packet:eth0 -c 48"
    for more in "", "--cores 2":
        wire = report(start(client, f"{words} {more}"))["wire"]
        check([lcore["connections"] > 0 for lcore in wire["lcores"]] == [True, True] and not wire["uneven"], f"{more}: {wire}")
    uneven = report(start(client, f"{words} --shared-port"))["wire"]["uneven"]
    check("1 of the node's 2 lcores" in str(uneven), uneven)


@long_case
def a_port_leaves_no_connection_behind(world):
    """The switch shares the client's core, so the last frames are still in the ring when the client ends."""
    with ExitStack() as stack:
        node, client, switch = world.add("node", limits=None), world.place(), Switch(stack, BUILD, 1, 1500)
        switch.plug_node(node)
        port = " ".join(switch.plug_client(client))
        client.enter += ["taskset", "-c", "1"]
        node.start()
        for _ in range(15):
            report(start(client, f"throughput {node.addr} --duration 0.2 --warmup 0 --outstanding 1 -c 500 {port}"))
        until(lambda: node.total("quic", "conns") == 0, PATIENCE_S, "all connections have ended")
        check(node.total("quic", "closed_idle") == 0, f"{node.total('quic', 'closed_idle')} connections ended by the idle timeout")


@long_case
def a_file_brings_a_vlan_and_one_queue_is_named(world):
    port = {"driver": "vhost_user", "socket": f"{world.work}/shared/a.sock", "mode": "owned", "vlan": 7}
    os.mkdir(f"{world.work}/shared")
    node = world.add("node", port=None, lcores={"count": 2}, node={"control_user": "keep", "dataplane_user": "keep"})
    node.configure(port={**port, "addresses": ["192.0.2.1/24"]})
    node.start()
    path = config(world, port={**port, "role": "frontend", "addresses": ["192.0.2.9/24"]})
    wire = report(start(node.place, f"load 192.0.2.1:8080 {BRIEF} -c 24 --config {path}"))["wire"]  # fewer would be the first remedy
    check("tx-steering=hash" in str(wire["uneven"]), wire)


@case
def a_file_brings_a_gateway_and_cores(world):
    node, client, core = world.add("node"), world.place(), max(os.sched_getaffinity(0))
    node.place.ip("address add 198.51.100.1/32 dev eth0")
    node.start()
    port = {"interface": "eth0", "mode": "owned", "addresses": ["10.88.9.9/16"]}
    words = f"load 198.51.100.1:8080 {BRIEF} --cue --config {config(world, port=port)}"
    said = start(client, words).communicate()[1]
    check("a route to the server" in said, said)
    path = config(world, port={**port, "gateway4": node.place.ip4}, lcores={"cores": [core]})
    client.run(f"{BUILD}/tools/rpcnetctl", "port", "check", "--config", path)
    process = start(client, words)
    process.stdout.readline()
    cores = [os.sched_getaffinity(int(task.name)) for task in Path(f"/proc/{process.pid}/task").iterdir() if (task / "comm").read_text() == "bench-0\n"]
    check(report(process)["wire"]["counted_at_both_ends"] and cores == [{core}], f"its thread may run on {cores}")


@case
def a_node_without_examples_keeps_its_load_to_itself(world):
    node, client = world.add("node", rpc={"examples": False}), world.place()
    node.start()
    wire = report(start(client, f"load {node.addr} {BRIEF} --method health --counters"))["wire"]
    check(wire["counted_at_both_ends"] and wire["lcores"] == [], wire)
    process = start(client, f"capacity {node.addr} --loss 0 -c 1")
    said = process.communicate()[1]
    check(process.returncode == 1 and "Unknown method" in said, said)


@case
def mistakes_are_named_before_any_trial(world):
    client = world.place()
    for words, text in (("capacity --loss 0,x", '"x" is not a number'), ("capacity --loss nan", "not a number"), ("capacity -p 32,32", "twice"),
                        ("capacity --loss 0,1,2,3,4", "at most 4"), ("throughput -p 32,64", "go with capacity"), ("latency --link-speed 1000", "such as 100M"),
                        ("capacity --confirm 1 -d 2", "shorter"), ("capacity --loss 0 --time 20", "no room"), ("capacity --report /none/a", "/none/a.txt: No such"),
                        (f"latency --config {config(world, port={'vlan': 5000})}", "port.vlan"), ("latency --config a --mtu 9000", "leave out")):  # fmt: skip
        process = start(client, f"{words} 127.0.0.1:8080")
        said = process.communicate()[1]
        check(process.returncode in (1, 2) and text in said, f"{words}: {said}")


def search(world, loss, words):
    """The rows of the report, whose three files must agree."""
    name = f"{os.environ.get('RPCNET_REPORTS', world.work)}/loss-{loss}"
    with behind_link(world, loss) as (node, client, _):
        found = report(start(client, f"capacity {node.addr} --loss 0,0.5 -c 8 --link-speed {MBIT}M --report {name} {words}"))
    table, plot = Path(f"{name}.txt").read_text(), list(ElementTree.parse(f"{name}.svg").getroot().itertext())
    for line in table.splitlines():
        note(line)
    check(json.loads(Path(f"{name}.json").read_text()) == found, "the file has other JSON")
    check(all(trial["wire"]["counted_at_both_ends"] for trial in found["trial_log"]), "a trial was not counted")
    for row in found["results"]:
        check(f"{row['payload_bytes']}  {row['goal']}" in table and f"{row['payload_bytes']} B" in plot, f"no {row} in table or plot")
    return found["results"]


@case
def a_search_that_runs_out_of_time_claims_no_result(world):
    rows = search(world, "0", "-p 20000 --duration 0.2 --width 50 --confirm 9.9 --time 10")
    check([(row["goal"], row["lower_bound"]) for row in rows] == [("NDR", None), ("PDR", None)], rows)


@case
def the_commands_of_the_readme_write_a_report(world):
    """af_packet stands in for the client's card. Whether so short a search has a result depends on the machine."""
    block = re.search(r"^```sh run by tests/system/line_rate.py\n(.*?)^```", Path("README.md").read_text(encoding="utf-8"), re.M | re.S)[1]
    node, client = world.add("node"), world.place()
    node.place.ip("address add 192.0.2.1/24 dev eth0")
    node.start()
    config(world, port={"interface": "eth0", "mode": "owned", "addresses": ["192.0.2.9/24"]})
    programs = f"""rpcnetctl() {{ {Path(BUILD).resolve()}/tools/rpcnetctl "$@"; }}
        rpcnet-bench() {{ {Path(BENCH).resolve()} "$@" -c 4 --spin 0 --link-speed 10G --duration 0.1 --confirm 0.4 --width 50 --time 10 || [ $? = 1 ]; }}\n"""
    client.run("bash", "-ec", programs + block, cwd=world.work)
    found = json.loads((Path(world.work) / "line-rate.json").read_text())
    check([row["goal"] for row in found["results"]] == ["NDR", "PDR"], found["results"])
    check(any(trial["calls"] > 0 and trial["wire"]["counted_at_both_ends"] for trial in found["trial_log"]), found["trial_log"])


@long_case
def a_clean_link_is_filled(world):
    for row in search(world, "0", "-p 32,1000,20000 --confirm 4 --width 2"):
        wire = row["lower_bound"]["wire"]
        share = max(wire[way]["link_pct"] for way in ("tx", "rx"))
        check(90 <= share <= 100 and (row["goal"] == "NDR" or row["limit"] == "link"), row)
        check(0 < row["lower_bound"]["payload_gbit_per_s"] < MBIT / 1000 and row["lower_bound"]["frames_per_call"] > 0, row)


@long_case
def large_calls_overload_an_end_and_the_search_goes_on(world):
    node, client = world.add("node", limits=None), world.place()
    node.start()
    found = report(start(client, f"capacity {node.addr} --port af_packet:eth0 --loss 0.5 -p 65536 --confirm 1 --width 30"))
    row = found["results"][0]
    note(f"{[(trial['offered_per_s'], trial['fault']) for trial in found['trial_log']]}; {row['limit']}: {row['evidence']}")
    check(row["end"] == "found" and row["limit"] in ("node", "client"), row)


def has_only_a_pdr(world, loss, way):
    ndr, pdr = search(world, loss, "-p 1000 --confirm 3 --width 10 --port af_packet:eth0")
    check(ndr["end"] == "below the lowest load" and ndr["limit"] == "network", ndr)
    check(pdr["end"] == "found" and 0 < pdr["lower_bound"]["wire"][way]["loss_pct"] <= 0.5, pdr)


@long_case
def loss_towards_the_node_leaves_only_a_pdr(world):
    has_only_a_pdr(world, "0.1,0", "tx")


@long_case
def loss_from_the_node_leaves_only_a_pdr(world):
    has_only_a_pdr(world, "0,0.1", "rx")


@long_case
def reordering_and_failed_probes_are_no_loss(world):
    with behind_link(world, reorder=5) as (node, client, link):
        world.bridge.ip(f"link set {node.place.port} mtu 1400")
        wire = counted(client, link, f"{node.addr} -p 1000 -o 8", 1000)[0]["wire"]
    check(wire["tx"]["lost_packets"] == wire["rx"]["lost_packets"] == 0, wire)


if __name__ == "__main__":
    sys.exit(main(__doc__))
