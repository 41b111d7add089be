"""The stored results of this folder as tables, each with the method that made it."""
import hashlib
import json
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from figures import count, medians, time_of

HERE = Path(__file__).resolve().parent
# By case, then by who was measured, then by figure: its median, lowest and highest value.
Cases = dict[str, dict[str, dict[str, Any]]]

OWN_FILES = {"client": "client.json", "python": "python.json", "rust_app": "rust-app.json", "serialization": "codecs.json", "director_overload": "overload.json"}

# The simulators write no commit into their files. These are the commits that made them, by the
# start of each file's SHA-256.
STORED_BY = {"a0cfa30c36f8": "b42317384298", "7466e61755a6": "b42317384298", "6271a7f2f501": "702e19139acc"}


@dataclass(frozen=True)
class Quantity:
    key: str
    name: str
    show: Callable[[float], str]
    more_is_better: bool = False
    compared: bool = True  # False: a peer's better value is not listed as a loss


@dataclass(frozen=True)
class Table:
    title: str
    command: str
    method: str
    case_title: str
    cases: Cases
    ours: dict[str, str]  # the key and the title of each column
    peers: dict[str, str]
    quantities: tuple[Quantity, ...]


def octets(x: float) -> str:
    for unit, size in (("MB", 1e6), ("KB", 1e3)):
        if x >= size:
            return f"{x / size:.3g} {unit}"
    return f"{x:.0f} B"


def nanoseconds(x: float) -> str:
    return f"{x:,.0f} ns"


def seconds(x: float) -> str:
    return f"{x:.1f} s"


RATE = Quantity("rps", "per second", count, True)
# Where the client limits the rate, the rate says little about the server.
WALL_RATE = Quantity("rps", "per second", count, True, compared=False)
PER_CPU = Quantity("rps_per_core", "per CPU second", count, True)
PER_BUSY = Quantity("rps_per_busy_core", "per busy second", count, True, compared=False)
P50 = Quantity("p50_us", "p50", time_of)
P99 = Quantity("p99_us", "p99", time_of, compared=False)
BUSY_NS = Quantity("busy_ns", "busy time for each", nanoseconds)
TAIL = Quantity("p99_us", "p99", time_of)  # of an open load, where it does not follow from the rate
MEMORY = Quantity("bytes_each", "memory", octets)
CLIENT_BUSY = Quantity("client_busy_pct", "client busy", "{:.0f} %".format, compared=False)
CLOSED_LOOP = (PER_CPU, WALL_RATE, P50, P99)
GBIT_PER_CPU = Quantity("gbit_per_core", "Gbit per CPU second", count, True, compared=False)
BITS = (GBIT_PER_CPU, Quantity("aead_pct", "share of the AES-GCM limit", "{:.1f} %".format, True, compared=False),
        Quantity("gbit_per_s", "Gbit/s", count, True, compared=False))

NODE = {"node": "rpcnet"}
BY_MTU = {**NODE, "jumbo": "rpcnet, MTU 9000"}
EARLIER = {"earlier": "earlier build"}
CRATE = {"published": "Rust crate"}
PEERS = {**CRATE, "s2n-quic": "s2n-quic", "grpc": "gRPC"}


def read(name: str) -> Any:
    """The content of a results file. A .jsonl file has one object on each line."""
    text = (HERE / name).read_text(encoding="utf-8")
    return [json.loads(line) for line in text.splitlines()] if name.endswith(".jsonl") else json.loads(text)


def stored_by(name: str) -> str:
    """The commit that stored the results of a simulator."""
    return STORED_BY.get(hashlib.sha256((HERE / name).read_bytes()).hexdigest()[:12], "not recorded")


def of_run() -> dict[str, Cases]:
    """The medians of bench/run by part."""
    parts: dict[str, Cases] = read("run.json")["medians"]
    return parts


def rounds_of(part: str) -> dict[str, dict[str, list[dict[str, float]]]]:
    """The rounds of a part that has a file of its own. Older files have no level for the part."""
    found = read(OWN_FILES[part])["rounds_of"]
    if "route" in found:
        return {f"{times}x": {"route": rounds} for times, rounds in found["route"].items()}
    return dict(found.get(part, found))


def medians_of(part: str) -> Cases:
    return {case: {who: medians(rounds) for who, rounds in ways.items()} for case, ways in rounds_of(part).items()}


def exact(**values: float) -> dict[str, Any]:
    """Figures that have no spread."""
    return dict(medians([values]))


def server_tables() -> list[Table]:
    parts = of_run()

    def table(part: str, title: str, method: str, case_title: str, quantities: tuple[Quantity, ...],
              ours: dict[str, str] = NODE, peers: dict[str, str] = PEERS) -> Table:
        return Table(title, f"bench/run --only {part}", method, case_title, parts.get(part, {}), ours, peers, quantities)

    for part in ("payloads", "upload", "growth", "mixed", "crate_sizes"):
        parts[part] = {octets(int(size)): ways for size, ways in parts.get(part, {}).items()}
    for part in ("load", "neighbour", "clients", "forwarding", "connections"):
        parts[part] = {f"{int(case):,}" if case.isdigit() else case: ways for case, ways in parts.get(part, {}).items()}
    forwarded = {"forwarded": "rpcnet, forwarded"}
    direct = {"published": "Rust crate, direct"}
    return [
        table("outstanding", "Calls in flight", "One connection keeps a fixed number of calls in flight.", "in flight",
              (PER_CPU, PER_BUSY, WALL_RATE, P50, P99, CLIENT_BUSY)),
        table("payloads", "Payload size", "One connection keeps 16 calls in flight. Request and response each have the given size.",
              "payload", (PER_CPU, *BITS, P50, P99, CLIENT_BUSY), BY_MTU),
        table("upload", "One-way bulk", "One connection keeps 16 calls of `compute` in flight, whose response has 8 bytes. "
              "The AES-GCM limit is that of decryption alone.", "request", (PER_CPU, *BITS, CLIENT_BUSY), BY_MTU, CRATE),
        table("growth", "Very large calls", "One connection keeps two calls in flight.", "payload", (*BITS, P50), peers={}),
        table("mixed", "Small calls beside large ones", "One connection keeps four large calls in flight, and offers 1,000 calls of 32 bytes a second. "
              "The latencies are those of the small calls.", "large calls",
              (P50, TAIL, Quantity("beside_per_s", "large calls per second", count, True)), peers=EARLIER),
        table("clients", "Many clients", "Each client has a connection, a UDP port and one call in flight. One thread plays all clients. Each round "
              "has a new server, and memory is the growth of its resident set for each client. The node has the limits and the longer "
              "receive queue of [the sizing guide](operations/sizing.md#thousands-of-clients), and the peers have their defaults. The figures are those of the steady "
              "state. The warm-up leaves out the first seconds, in which a new node is slow if all 10,000 clients begin at once.",
              "clients", (PER_CPU, PER_BUSY, WALL_RATE, P50, P99, MEMORY, CLIENT_BUSY), peers={**CRATE, "s2n-quic": "s2n-quic"}),
        table("forwarding", "Many clients through a director", "The director has one core, and CPU time is the director's. Ten workers share "
              "the other core with the clients, which have one call in flight each.", "clients", CLOSED_LOOP, peers=EARLIER),
        table("connections", "Connections", "Each connection keeps 16 calls in flight.", "connections", CLOSED_LOOP, peers=CRATE),
        table("load", "Open load", "Four connections offer calls at a fixed rate, and latency counts from the time at which a call was due. "
              "`peak` is a closed loop with 64 calls in flight on each connection. A server is not offered more than its own peak.",
              "offered per second", (WALL_RATE, P50, TAIL)),
        table("neighbour", "Beside a busy program", "The same open load, while a program that never sleeps shares the server's core.",
              "offered per second", (WALL_RATE, P50, TAIL), peers=CRATE),
        table("crate", "The Rust crate's client", "The client is the Rust crate's, in place of `rpcnet-bench`.",
              "connections x in flight", CLOSED_LOOP, peers=CRATE),
        table("crate_sizes", "The Rust crate's client by size", "One connection keeps 16 calls in flight, but four of 100 KB and one of 1 MB.",
              "payload", (PER_CPU, RATE, *BITS, P50), peers={**EARLIER, **CRATE}),
        table("streams", "Streams", "One stream echoes items, and the figures count items.", "items in flight",
              (PER_CPU, PER_BUSY, WALL_RATE, P50, P99), peers=CRATE),
        table("handshakes", "Handshakes", "The client opens and closes connections, each with a full TLS handshake.", "at a time", CLOSED_LOOP, peers=CRATE),
        table("resumption", "Resumed handshakes", "The same load, without and with a session ticket.", "at a time", CLOSED_LOOP,
              {"full": "full", "resumed": "resumed"}, {}),
        table("memory", "Memory", "The proportional set size of all server processes, in one round: after the start, for each of 3,000 idle "
              "connections, and for each of 100,000 calls in flight. For idle connections it is the mean over the 10 s between two keep-alives.", "state", (MEMORY,), peers=CRATE),
        table("application", "Applications", "An application serves the echo, in place of the built-in method. It shares the client's core, and CPU time is the node's alone.",
              "connections x in flight", (PER_CPU, PER_BUSY, WALL_RATE, P50, P99, *BITS), {"built-in": "built-in method", "application": "application"}, {}),
        table("vhost_user", "Shared memory", "The driver is `vhost_user`, so no packet passes through the kernel. There is one connection.",
              "in flight", (PER_CPU, PER_BUSY, WALL_RATE, P50, P99, *BITS, CLIENT_BUSY), BY_MTU, {}),
        table("udp", "The kernel's sockets", "The same node with the drivers `udp` and `af_packet`. The peers use sockets too, so their distance from `udp` is due to "
              "QUIC and RPC, and the distance between the drivers is what bypassing the kernel's UDP stack buys on a veth pair.", "connections x in flight",
              (PER_CPU, PER_BUSY, WALL_RATE, P50, P99), {"udp": "rpcnet, udp", "node": "rpcnet, af_packet"}, {**CRATE, "s2n-quic": "s2n-quic"}),
        table("limits", "Without a network", "Client and server exchange datagrams in memory, and only the server's time counts.", "in flight",
              (BUSY_NS, Quantity("by_application_ns", "the same, served by an application", nanoseconds)),
              {"quic": "QUIC and TLS alone", "calls": "with RPC", "forwarded": "forwarded by a director"}, {}),
        table("director", "Director", "The director has one core, and its worker shares the other with the client. CPU and busy time are those of "
              "the node that the client calls. Busy time is elapsed time, so it exceeds the CPU time of a node that the client preempts. The "
              "direct call was measured again in this part, and the machine's speed differs between parts: compare only within one table.", "connections x in flight", (PER_CPU, PER_BUSY, WALL_RATE, P50, P99, *BITS),
              {"straight": "direct, worker on its own core", "beside": "direct, worker on the client's core", "forwarded": "through the director"}, {}),
        table("guide", "Clusters", "A director, its workers and the clients all share the two cores. Direct clients ask the director for a worker, and call "
              "that worker themselves, which is all that the Rust crate offers. There are four connections for each worker, with 16 calls in flight "
              "on each. The 1,000 clients have one call in flight each, and the 172,000 calls/s are an open load.", "cluster",
              (RATE, P50, P99), {"node": "rpcnet, direct", **forwarded}, direct),
        table("strategies", "One slow worker", "One of three Rust workers takes 5 ms for a call. Twelve connections keep four calls in flight each. "
              "Our director spreads each connection's calls over all workers, while a direct client stays with one worker.", "strategy",
              (RATE, P50, P99), forwarded, direct),
    ]


def overload_table() -> Table:
    return Table("Overload", "bench/run --only director_overload --case route",
                 "A route has `max_in_flight: 200`, and each call takes 10 ms, so its capacity is 20,000 calls a second. "
                 "An open load offers a multiple of that, over `af_packet`.", "load", medians_of("director_overload"), {"route": "rpcnet"}, {},
                 (Quantity("goodput", "goodput per second", count), Quantity("refused", "refused per second", count),
                  Quantity("refused_p50_us", "p50 of a refusal", time_of)))


def port_tables() -> list[Table]:
    drivers = read("ports.json")["medians"]
    echoes = {f"{driver}, {size}": {who: loads[f"{who}, {size}"] for who in ("ours", "testpmd")}
              for driver, loads in drivers.items() for size in ("64 B", "1,200 B") if f"ours, {size}" in loads}
    calls = {load: {driver: loads[load] for driver, loads in drivers.items()} for load in ("calls, 1 at a time", "calls, 64 at a time", "idle")}
    rate = Quantity("per_s", "per second", count, True)
    return [
        Table("Port drivers: UDP echo", "bench/ports", "Our port layer returns each datagram without QUIC, and DPDK's testpmd does the same on the same "
              "device. 64 B is the size of the frame, and 1,200 B that of the UDP payload.", "driver, size", echoes,
              {"ours": "rpcnet"}, {"testpmd": "testpmd"}, (rate, BUSY_NS)),
        Table("Port drivers: calls", "bench/ports", "A node answers calls on one connection. The idle node gets one call a second.", "load", calls,
              {driver: driver for driver in drivers}, {}, (rate, BUSY_NS, P50, P99, Quantity("cpu_pct", "use of a core", "{:.1f} %".format))),
    ]


def library_tables() -> list[Table]:
    return [
        Table("Client library", "bench/run --only client", "Each client calls the same node over `af_packet`, and CPU time is the client's. With one call in flight, "
              "the blocking client and `rpcnet-bench` busy-poll, and the others sleep.", "in flight", dict(sorted(medians_of("client").items(), key=lambda c: int(c[0]))),
              {"loop": "librpcnet, event loop", "thread": "librpcnet, own thread", "blocking": "librpcnet, blocking", "internal": "rpcnet-bench"}, CRATE,
              (Quantity("rps_per_cpu", "per CPU second", count, True), WALL_RATE, P50, P99)),
        Table("Python", "bench/run --only python", "A client in Python calls a service in Python, which returns 64 bytes. CPU time is that of both, and for rpcnet also "
              "that of the node, which is `rpcnetd --dev`. grpcio uses TLS, and passes bytes without protobuf. With `threads`, the client blocks and the handler "
              "runs in a thread.", "style, in flight", medians_of("python"), {"rpcnet": "rpcnet"}, {"grpcio": "grpcio"},
              (Quantity("rps_per_cpu", "per CPU second", count, True), WALL_RATE)),
        Table("Rust behind a node", "bench/run --only rust_app", "The same echo handler runs with the crate `rpcnet-app` behind a node, and in the Rust crate's own server. "
              "Each server has one core, which the application shares with its node. CPU time is that of all their processes.", "connections x in flight",
              medians_of("rust_app"), {"rpcnet-app": "rpcnet-app"}, {"published": "Rust crate"},
              (Quantity("rps_per_core", "per CPU second", count, True), WALL_RATE, P50, P99)),
        Table("Serialization", "bench/run --only serialization", "The code of `rpcnet-gen` and the crates `bincode`, `rmp-serde` and `serde_json` encode and decode "
              "a struct of 10 KB with 590 fields.", "format", medians_of("serialization"), {"ours": "rpcnet"}, {"crates": "Rust crates"},
              (Quantity("encode_us", "encode", time_of), Quantity("decode_us", "decode", time_of))),
    ]


def strategies(name: str) -> Cases:
    farm: Cases = {}
    for row in read(name):
        farm.setdefault(row["strategy"], {})[str(row["load_percent"])] = exact(p99_us=1e3 * row["p99_ms"])
    return farm


def large_cluster_figures(row: dict[str, Any]) -> dict[str, Any]:
    if row["scenario"] == "crash":
        return exact(first=row["first_suspect"]["p99"])
    if row["scenario"] == "steady":
        return exact(quiet=row["control_cpu"]["director_percent"])
    if row["scenario"] == "restart":
        return exact(settled=row["settled"]["max"], busy=row["control_cpu"]["director_percent"])
    return {}


def simulated_tables() -> list[Table]:
    farm = strategies("farm.json")
    loads = {load: f"{load} % load" for load in next(iter(farm.values()))}
    gossip: Cases = {}
    large: Cases = {}
    for row in sorted(read("cluster.jsonl"), key=lambda r: int(r["nodes"])):
        figures = gossip.setdefault(f"{row['nodes']:,}", {}).setdefault(row["variant"], {})
        if row["scenario"] == "steady":
            figures.update(exact(sent=row["cost"]["message_bytes_per_s"]))
        elif row["scenario"] in ("crash", "slow", "loss10") and not row["everyone"]["missed"]:
            figures.update(exact(**{row["scenario"]: row["everyone"]["p99"]}))
        if row["variant"] == "ours" and row["nodes"] >= 1000:
            large.setdefault(f"{row['nodes']:,}", {}).setdefault("ours", {}).update(large_cluster_figures(row))
    return [
        Table("Balancing strategies, simulated", "bench/micro/balance_farm", "One of five workers is five times slower than the others. "
              "The load is a share of the workers' total capacity, for 20 simulated seconds.", "strategy", farm, loads, {}, (P99,)),
        Table("Sixteen directors, simulated", "bench/micro/balance_farm --directors 16 --workers 20 --slow-workers 10 --slow 3 --seconds 10",
              "Each call goes to a random director. Half of the 20 workers are three times slower than the others.", "strategy",
              strategies("directors.json"), loads, {}, (P99,)),
        Table("Failure detection, simulated", "bench/cluster/run", "The p99 of the time from a node's crash until every member knows of it, "
              "with a gossip interval of 1 s. Traffic is that of one node in a quiet cluster, without QUIC's own packets. "
              "With 1,000 nodes there are 20 crashes, or 5 with loss or slow nodes; smaller clusters have five times as many. "
              "10,000 nodes start as a formed cluster, and have 20 crashes.", "nodes", gossip,
              {"ours": "rpcnet"}, {"plain": "plain SWIM"},
              (Quantity("crash", "detection", seconds), Quantity("loss10", "detection with 10 % packet loss", seconds),
               Quantity("slow", "detection with a fifth of the nodes slow", seconds), Quantity("sent", "gossip per second", octets))),
        Table("Large clusters, simulated", "bench/cluster/run --sizes 1000,10000 --variants ours --scenarios steady,crash,restart --samples 20",
              "Each cluster starts formed. In the restart, half of the nodes are killed, and start 2 s later with empty tables and three seeds. "
              "The simulated network has no limit of bandwidth, and simulated nodes take no time to compute. "
              "CPU time is real, on a shared Xeon at 2 GHz, for the busiest of eight nodes, two of them seeds. "
              "It covers the gossip code, and a director's choice of workers for one route. "
              "It leaves out the event loop of `rpcnet-control`, its messages to the lcores, its log and `cluster.state_file`, and QUIC in the data plane.",
              "nodes", large, {"ours": "rpcnet"}, {},
              (Quantity("first", "first suspicion after a crash, p99", seconds), Quantity("settled", "all know all after the restart", seconds),
               Quantity("quiet", "CPU when quiet, of one core", "{:.3f} %".format),
               Quantity("busy", "CPU in the 10 s after the restart", "{:.1f} %".format))),
    ]


JOB_WAYS = {"direct": "rpcnet", "forwarded": "with a director"}
JOB_PEERS = {"grpcio": "grpcio", "haproxy": "HAProxy", "haproxy-tuned": "HAProxy, tuned"}


def job_cases() -> Cases:
    return dict(read("jobs.json")["medians"])


def job_tables() -> list[Table]:
    cases = {case if case.isalpha() else f"{case}x the capacity": ways for case, ways in job_cases().items() if case != "0.5"}
    method = ("![Calls answered in time by offered load, for rpcnet, grpcio and HAProxy](overload.svg)\n\n"
              "Four Python threads sleep for 50 ms in each call, so the capacity is 80 calls a second. Calls come at random times from 16 connections, "
              "in an open loop, with a deadline of 500 ms. All programs share the machine, and use TLS on loopback. "
              "The director and HAProxy have two workers with two threads each. The nodes are `rpcnetd --dev`, without any setting. "
              "HAProxy stands in front of grpcio, with `maxconn 2`, `leastconn` and `abortonclose`. "
              "Tuned, it also has `timeout queue 300ms`, which suits this deadline and this job.\n\n"
              "The surge is 2 s at five times the capacity, within a load of 70 %, and callers try three times. Its figure is for the calls that begin "
              "2 s after it or later. The batch is 160 calls at once, which need 2 s and have a deadline of 2.5 s.")
    quantities = (Quantity("goodput_pct", "answered in time, of the capacity", "{:.0f} %".format, True),
                  Quantity("failure_ms", "mean time until a call fails", "{:.0f} ms".format), Quantity("succeeded_pct", "calls that succeed", "{:.1f} %".format, True),
                  Quantity("client_lag_ms", "longest delay of the client itself", "{:.0f} ms".format, compared=False))
    return [Table("Slow handlers under overload", "bench/overload", method, "load", cases, JOB_WAYS, JOB_PEERS, quantities)]


def tables() -> list[Table]:
    return [*(table for table in server_tables() if table.cases), overload_table(), *job_tables(), *port_tables(), *library_tables(), *simulated_tables()]
