"""The tables of the results that are not of the default run, each with the method that made it."""
from dataclasses import dataclass
from typing import Any

from figures import Round, count, medians, time_of
from guide_codecs import GUIDE_CODECS
from stored import BUSY_NS, CRATE, HERE, P50, P99, PER_CPU, TAIL, WALL_RATE, Cases, Quantity, Table, octets, read, seconds


@dataclass(frozen=True)
class OwnPart:
    """A part of bench/run whose results have a file of their own. The fields from `title` on are those of its Table."""
    name: str
    file: str
    title: str
    method: str
    case_title: str
    ours: dict[str, str]
    peers: dict[str, str]
    quantities: tuple[Quantity, ...]

    @property
    def command(self) -> str:
        return f"bench/run --only {self.name}"

    def rounds(self) -> Cases:
        """Older files have no level for the part, and lack the guide's figures."""
        found = read(self.file)["rounds_of"]
        cases = found.get(self.name, found)
        if self.name == "serialization":
            return {codec: {"guide": [GUIDE_CODECS[codec]] * len(ways["ours"]), **ways} for codec, ways in cases.items()}
        return {case: cases[case] for case in (sorted(cases, key=int) if all(map(str.isdigit, cases)) else cases)}

    def medians(self) -> dict[str, Any]:
        return {case: {who: medians(rounds) for who, rounds in ways.items()} for case, ways in self.rounds().items()}

    def table(self) -> Table:
        return Table(self.title, self.command, self.method, self.case_title, self.rounds(), self.ours, self.peers, self.quantities)


OF_ALL_CPU = Quantity("rps_per_cpu", "per CPU second", count, True)
# An entry gives a part its table, its losses and its row among the runs, and has its LIBRARY_TARGETS judged.
OWN_PARTS = (
    OwnPart("client", "client.json", "Client library",
            "Each client calls the same node over `af_packet`, and CPU time is the client's. With one call in flight, "
            "the blocking client and `rpcnet-bench` busy-poll, and the others sleep.", "in flight",
            {"loop": "librpcnet, event loop", "thread": "librpcnet, own thread", "blocking": "librpcnet, blocking", "internal": "rpcnet-bench"}, CRATE,
            (OF_ALL_CPU, WALL_RATE, P50, P99)),
    OwnPart("python", "python.json", "Python",
            "A client in Python calls a service in Python, which returns 64 bytes. CPU time is that of both, and for rpcnet also "
            "that of the node, which is `rpcnetd --dev`. grpcio uses TLS, and passes bytes without protobuf. With `threads`, the client blocks and the handler "
            "runs in a thread.", "style, in flight", {"rpcnet": "rpcnet"}, {"grpcio": "grpcio"}, (OF_ALL_CPU, WALL_RATE)),
    OwnPart("rust_app", "rust-app.json", "Rust behind a node",
            "The same echo handler runs with the crate `rpcnet-app` behind a node, and in the Rust crate's own server. "
            "Each server has one core, which the application shares with its node. CPU time is that of all their processes.", "connections x in flight",
            {"rpcnet-app": "rpcnet-app"}, CRATE, (PER_CPU, WALL_RATE, P50, P99)),
    OwnPart("serialization", "codecs.json", "Serialization",
            "The code of `rpcnet-gen` and the crates `bincode`, `rmp-serde` and `serde_json` encode and decode a struct of 10 KB with 590 fields. "
            "The last column is not measured: it has the figures in the guide of the Rust crate `rpcnet`.", "format",
            {"ours": "rpcnet"}, {"crates": "Rust crates", "guide": "the crate's guide"},
            (Quantity("encode_us", "encode", time_of), Quantity("decode_us", "decode", time_of), Quantity("bytes", "encoded size", octets, compared=False))),
    OwnPart("gateway", "gateway.json", "Gateway",
            "A client calls an echo of protobuf messages with TLS, on one connection unless the row says otherwise. "
            "h2load keeps its calls at the server, and on one connection that is the gateway's best case: "
            "each read then brings many calls. Do not apply that row to calls from many connections. "
            "Rows that do not name h2load have the client of gRPC C++. That one is itself the limit for small calls, so they reach the server a few at a time. CPU time is that of all server processes, which share one core: "
            "for rpcnet those of the gateway, a node with the driver `udp`, and a service in C.", "in flight, size",
            {"gateway, C": "gateway, node and service", "gateway, C, tick": "the same, --tick 1ms"}, {"grpc": "gRPC C++"}, (PER_CPU, WALL_RATE, P50, P99)),
    OwnPart("gateway", "gateway.json", "Gateway with Python servicers",
            "The same run with the same two servicers behind a node, and in grpcio's own servers.", "in flight, size",
            {"gateway, threads": "rpcnet, threads", "gateway, asyncio": "rpcnet, asyncio"}, {"grpcio, threads": "grpcio, threads", "grpcio, asyncio": "grpcio, asyncio"},
            (PER_CPU, WALL_RATE, P50, P99)),
)


def port_tables() -> list[Table]:
    drivers = read("ports.json")["rounds_of"]
    calls = {load: {driver: loads[load] for driver, loads in drivers.items()} for load in ("calls, 1 at a time", "calls, 64 at a time", "idle")}
    rate = Quantity("per_s", "per second", count, True)
    return [
        Table("Port drivers", "bench/ports", "A node answers small calls on one connection, with its built-in echo. `bench/run --only udp` has further loads for the kernel's sockets. "
              "The idle node gets one call a second.", "load", calls,
              {driver: driver for driver in drivers}, {}, (rate, BUSY_NS, P50, P99, Quantity("cpu_pct", "use of a core", "{:.1f} %".format))),
    ]


def strategies(name: str) -> Cases:
    farm: Cases = {}
    for row in read(name):
        farm.setdefault(row["strategy"], {})[str(row["load_percent"])] = [{"p99_us": 1e3 * row["p99_ms"]}]
    return farm


def large_cluster_figures(row: dict[str, Any]) -> Round:
    if row["scenario"] == "crash":
        return {"first": row["first_suspect"]["p99"]}
    if row["scenario"] == "steady":
        return {"quiet": row["control_cpu"]["director_percent"]}
    if row["scenario"] == "restart":
        return {"settled": row["settled"]["max"], "busy": row["control_cpu"]["director_percent"]}
    return {}


def simulated_tables() -> list[Table]:
    farm = strategies("farm.json")
    loads = {load: f"{load} % load" for load in next(iter(farm.values()))}
    gossip: Cases = {}
    large: Cases = {}
    for row in sorted(read("cluster.jsonl"), key=lambda r: int(r["nodes"])):
        figures = gossip.setdefault(f"{row['nodes']:,}", {}).setdefault(row["variant"], [{}])[0]
        if row["scenario"] == "steady":
            figures["sent"] = row["cost"]["message_bytes_per_s"]
        elif row["scenario"] in ("crash", "slow", "loss10") and not row["everyone"]["missed"]:
            figures[row["scenario"]] = row["everyone"]["p99"]
        if row["variant"] == "ours" and row["nodes"] >= 1000:
            large.setdefault(f"{row['nodes']:,}", {}).setdefault("ours", [{}])[0].update(large_cluster_figures(row))
    return [
        Table("Balancing strategies, simulated", "bench/micro/balance_farm", "One of five workers is five times slower than the others. "
              "The load is a share of the workers' total capacity, for 20 simulated seconds.", "strategy", farm, loads, {}, (P99,)),
        Table("Sixteen directors, simulated", "bench/micro/balance_farm --directors 16 --workers 20 --slow-workers 10 --slow 3 --seconds 10",
              "Each call goes to a random director. Half of the 20 workers are three times slower than the others.", "strategy",
              strategies("directors.json"), loads, {}, (P99,)),
        Table("Failure detection, simulated", "bench/cluster/run", "The p99 of the time from a node's crash until every member knows of it, "
              "with a gossip interval of 1 s. Traffic is that of one node in a quiet cluster, without QUIC's own packets. "
              "With 1,000 nodes there are 20 crashes, or 5 with loss or slow nodes; smaller clusters have five times as many.", "nodes", gossip,
              {"ours": "rpcnet"}, {"plain": "plain SWIM"},
              (Quantity("crash", "detection", seconds), Quantity("loss10", "detection with 10 % packet loss", seconds),
               Quantity("slow", "detection with a fifth of the nodes slow", seconds), Quantity("sent", "gossip per second", octets))),
        Table("Large clusters, simulated", "bench/cluster/run --sizes 1000 --variants ours --scenarios steady,crash,restart --samples 20",
              "Each cluster starts formed. In the restart, half of the nodes are killed, and start 2 s later with empty tables and three seeds. "
              "The simulated network has no limit of bandwidth, and simulated nodes take no time to compute. "
              "CPU time is real, for the busiest of eight nodes, two of them seeds. "
              "It covers the gossip code, and a director's choice of workers for one route. "
              "It leaves out the event loop of `rpcnet-control`, its messages to the lcores, its log and `cluster.state_file`, and QUIC in the data plane.",
              "nodes", large, {"ours": "rpcnet"}, {},
              (Quantity("first", "first suspicion after a crash, p99", seconds), Quantity("settled", "all know all after the restart", seconds),
               Quantity("quiet", "CPU when quiet, of one core", "{:.3f} %".format),
               Quantity("busy", "CPU in the 10 s after the restart", "{:.1f} %".format))),
    ]


JOB_WAYS = {"direct": "rpcnet", "forwarded": "with a director"}
HANG_UP_WAYS = {"forwarded": "with a director", "gateway": "with a gateway too"}
JOB_PEERS = {"grpcio": "grpcio", "haproxy": "HAProxy", "haproxy-tuned": "HAProxy, tuned"}


def job_cases(name: str = "jobs.json") -> dict[str, Any]:
    """The medians by load, and then by who was measured."""
    return dict(read(name)["medians"])


def by_load(name: str) -> Cases:
    return {case if case.isalpha() else f"{case}x the capacity": ways for case, ways in read(name)["rounds_of"].items() if case != "0.5"}


def attach_table() -> Table:
    method = ("A client of grpcio calls the same two servers of grpcio, with two threads each, in an open loop. Of the jobs, 80 % take 10 ms, 15 % take 50 ms "
              "and 5 % take 250 ms, and the deadline is 1 s. With rpcnet, a call passes a gateway, a director, a worker's node and `rpcnet-attach`. "
              "HAProxy has `leastconn` and `maxconn 2`. Tuned, it also has `timeout queue 700ms`. "
              "Each hop that would cross a network is encrypted, so HAProxy reaches the servers with TLS, and `rpcnet-attach` without.\n\n"
              "A round at 80 % has 580 calls, and a failed call counts as 1 s. Goodput is the share of the threads' time that went into calls which succeeded. "
              "CPU time is that of all processes between client and servers, for each call that was offered. At these rates nearly every event wakes a process, "
              "so a call costs much more than under full load.")
    quantities = (P50, TAIL, Quantity("goodput_pct", "goodput", "{:.0f} %".format, True), Quantity("cpu_us", "CPU time for a call", time_of),
                  Quantity("gateway_us", "of that, the gateway", time_of, compared=False), Quantity("attach_us", "of that, rpcnet-attach", time_of, compared=False))
    return Table("Existing gRPC servers", "bench/attach", method, "load", by_load("attach.json"), {"rpcnet": "rpcnet"},
                 {who: name for who, name in JOB_PEERS.items() if who != "grpcio"}, quantities)


def embeddings_table() -> Table:
    method = ("Both servers run the function of [embed.py](../../examples/embeddings/embed.py), which is Xenova/all-MiniLM-L6-v2 on one thread, with batches of "
              "up to 32 calls, a wait of 5 ms, and orjson. Clients send sentences of 6 to 14 words over HTTP/1.1, in a closed loop, and the servers take turns. "
              "rpcnet is `rpcnetd --dev` with its gateway. mosec 0.9.8 has one thread for HTTP, and no log. The case no-model has 64 clients and a constant result.\n\n"
              "CPU time is that of all of a server's processes. The model's own time varies between rounds, so the time outside it shows the difference best.")
    quantities = (Quantity("cpu_us", "CPU time for a call", lambda us: f"{us / 1000:.2f} ms"),
                  Quantity("outside_us", "of that, outside the model", time_of, compared=False), WALL_RATE, P50)
    cases = read("embeddings.json")["rounds_of"] if (HERE / "embeddings.json").exists() else {}
    return Table("Embeddings in batches", "bench/embeddings", method, "load", cases, {"rpcnet": "rpcnet"}, {"mosec": "mosec"}, quantities)


def job_tables() -> list[Table]:
    method = ("![Goodput by offered load, with deadlines and with clients that hang up, for rpcnet, grpcio and HAProxy](../../docs/overload.svg)\n\n"
              "Four Python threads sleep for 50 ms in each call, so the capacity is 80 calls a second. Calls come at random times from 16 connections, "
              "in an open loop, with a deadline of 500 ms. All programs share the machine, and use TLS on loopback. "
              "The director and HAProxy have two workers with two threads each. The nodes are `rpcnetd --dev`, without any setting. "
              "HAProxy stands in front of grpcio, with `maxconn 2`, `leastconn` and `abortonclose`. "
              "Tuned, it also has `timeout queue 300ms`, which suits this deadline and this job.\n\n"
              "The surge is 2 s at five times the capacity, within a load of 70 %, and callers try three times. Its figure is for the calls that begin "
              "2 s after it or later. The batch is 160 calls at once, which need 2 s and have a deadline of 2.5 s.")
    hanging_up = ("The same handlers meet clients that name no deadline, and cancel each call after 500 ms. "
                  "The gateway and HAProxy have the same client of grpcio. Only HAProxy is told the clients' patience, by its `timeout queue`.")
    quantities = (Quantity("goodput_pct", "answered in time, of the capacity", "{:.0f} %".format, True),
                  Quantity("failure_ms", "mean time until a call fails", "{:.0f} ms".format), Quantity("succeeded_pct", "calls that succeed", "{:.1f} %".format, True),
                  Quantity("client_lag_ms", "longest delay of the client itself", "{:.0f} ms".format, compared=False))
    return [Table("Slow handlers under overload", "bench/overload", method, "load", by_load("jobs.json"), JOB_WAYS, JOB_PEERS, quantities),
            Table("Clients that hang up", "bench/overload --hang-up", hanging_up, "load", by_load("hang-up.json"), HANG_UP_WAYS,
                  {"haproxy-tuned": JOB_PEERS["haproxy-tuned"]}, quantities[:2]),
            attach_table()]


def tables() -> list[Table]:
    return [*(part.table() for part in OWN_PARTS), *job_tables(), embeddings_table(), *port_tables(), *simulated_tables()]
