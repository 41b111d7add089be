"""docs/benchmarks.md: what the stored results say about each use. tables.md has all their figures."""
import packet_tables
from figures import markdown
from layout import LEVEL_PCT, MADE_BY, link
from sizing import BUSY_KIB, IDLE_KIB, MIXED_KIB
from stored import CRATE, MEMORY, Run, further_busy_bytes, octets
from summary import (AT_RATE, AT_SATURATION, ATTACHED, BULK_TAIL, GATEWAY_LARGE, GATEWAY_SMALL, HANDSHAKES, LIGHT_TAIL, NO_RESULT, PATH_CROWD, PATH_LARGE, PATH_SMALL, PYTHON,
                     SHARE, TITLES, TUNED, Results, Row, guide_cells, latency_plot, rate_cells, whole_path)
from table_page import GUIDE, INFERRED
from targets import ANCHORS, BASELINE, BULK, BULK_CLIENTS, CROWD, HANDSHAKING, KILO, LONE, OFFERED, WHOLE_GUIDE

TABLES = "../bench/results/tables.md"
DIRECT, STREAMS, JOBS, SERVICERS = "Direct calls to an application", "Streams on long and lossy links", "Slow handlers under overload", "Gateway with Python servicers"
BYPASSED, DETECTION, BESIDE = "Whole path with the kernel bypassed", "Failure detection, simulated", "Small calls beside other work"
LIGHT, TWICE = "1,000 calls/s, 32 B", "2x the capacity"
GRPC = {"grpc": "gRPC"}
GRPCIO = {"grpcio, threads": "grpcio", "grpcio, asyncio": "grpcio"}
GATEWAY_LONE = Row("The same with 32 B, one call at a time", "Gateway", "1, 32 B", "rps_per_core")
SLOW_WORKER = Row("Calls a second", "One slow worker", "round_robin", "rps")
STARTED = Row("A started server", "Memory", "start", MEMORY.key)
LOSSY = Row("The same with BBR on both sides", STREAMS, "2 % loss, down", "link_pct", who="bbr", peers={"grpc, bbr": "gRPC"})


def full(title: str, text: str = "") -> str:
    """A link to a section of tables.md."""
    return link(title, text, TABLES)


def shortfalls(r: Results) -> str:
    return f"""## What falls short

- {link("An attached server", "An attached gRPC server")} costs {r.factor(ATTACHED)} the CPU time of tuned HAProxy.
- {link("The gateway")} answers {r.factor(GATEWAY_LARGE)} as many calls of 100 KB per CPU second as a server of gRPC C++, and {r.factor(GATEWAY_LONE)} as many lone calls.
- A node makes {r.factor(HANDSHAKES)} as many {link("Handshakes", "handshakes")} per CPU second as the Rust crate's server.
- A started node takes {r.factor(STARTED)} the {link("Memory", "memory")} of that server. An idle connection takes more too, until the node [packs it](#the-memory-of-a-connection).
- On {link("Long and lossy links", "a lossy link")}, a stream with BBR reaches {r.factor(LOSSY)} the goodput of gRPC with BBR. With the default, CUBIC, it reaches {r.factor(LOSSY._replace(who="node"))}.
- With {full("One slow worker", "one slow worker")} and `round_robin`, a director answers {r.factor(SLOW_WORKER)} as many calls as the crate's clients get by calling workers directly.

The full tables begin with {full("What falls short", "every comparison that rpcnet loses")}, which includes the encoders of JSON and MessagePack."""


def method(r: Results) -> str:
    return f"""## Method

Everything was measured on {r.machines()}. No figure comes from a real network card or from several machines. \
The main run is of commit {r.run['commit']}, and {full("Runs", "the other runs")} have their own conditions. \
Each node has one lcore. Links are veth pairs or loopback unless a section says otherwise, and gRPC, HAProxy, nginx and NATS use TLS.

The servers take turns in several rounds, and a figure is the median of its rounds. **Calls per CPU second** divides the calls by the CPU time of all server processes, \
including the time in which a node polls. A load with calls *in flight* is a closed loop, in which each response starts the next call. \
An *offered* load is an open loop, in which latency counts from the time at which a call was due.

A **ratio** is rpcnet's figure divided by that of the best peer, in that peer's best configuration. For a time or a size, a ratio below 1 is better. A ratio is taken within each round if both sides have equally many, \
so it can differ from the quotient of the medians. Its lowest and highest values are in parentheses. If that range includes 1, or the ratio is within {LEVEL_PCT} % of 1, the two are **level**. {AT_SATURATION}

Ratios depend on the machine, and can halve or double on other hardware. So compare figures only within a row, and [measure your own nodes](operations/tune.md#load-tests)."""


def packet_rate(_: Results) -> str:
    run = packet_tables.stored()
    return f"""## The packet rate of one lcore

This is what a call costs {full(packet_tables.VIRTIO, "a node on virtio")}, without the kernel. **Busy time** leaves out the time in which the node polls. \
A forwarded call counts the director alone, and an application counts together with its node. Calls of 100 KB come from one client.

The **limit** is {full("The limit of a packet", "the time of the cipher and of DPDK's testpmd")} for the packets of a call. \
The last two columns show the calls of a busy second as a multiple of those of commit {BASELINE}, on virtio and {full(packet_tables.IN_MEMORY, "without any driver")}.

{packet_tables.limit_table(run)}

### Drivers

The same node answers with its built-in echo {full(packet_tables.BY_DRIVER, "on each driver")}. Gbit count the payload in one direction. \
[Drivers](operations/drivers.md#which-driver-suits-which-load) says which one suits which load.

{packet_tables.driver_table(run)}"""


def native_calls(r: Results) -> str:
    rows = r.table(
        Row("32 B, 64 in flight: calls per CPU second", DIRECT, "64, 32 B", "rps_per_core", True),
        Row("The same with 100 KB, 16 in flight", DIRECT, "16, 100 KB", "rps_per_core", True),
        Row("The same with 32 B, 1,000 offered a second", DIRECT, LIGHT, "rps_per_core"),
        Row("A handler in Rust, 64 in flight: calls per CPU second", "Rust behind a node", "1 x 64", "rps_per_core", True))
    return f"""## Native calls

A client calls one node, and {full(DIRECT, "an application in C")} or {full("Rust behind a node", "in Rust")} returns the payload. Node and application share a core. \
The peers are the server of the Rust crate `rpcnet` 0.1.0 and gRPC C++, each with such a handler.

{rows}

A node's built-in echo {full("Payload size", "costs less")} than an application, so a service does not reach the figures in the right half of this plot.

![By payload size: calls forwarded per CPU second for rpcnet, HAProxy and nginx, and payload echoed per CPU second for rpcnet, the Rust crate, s2n-quic and gRPC](benchmarks.svg)"""


def path(r: Results) -> str:
    rows = r.table(PATH_SMALL, PATH_LARGE, PATH_CROWD, whole_path("The same with one call at a time", LONE, saturated=False),
                   Row("The director alone, 1 KB, 16 in flight: calls per CPU second", "Director beside proxies", KILO, "rps_per_core", True,
                       peers={"haproxy": "HAProxy", "haproxy, tuned": "HAProxy", "nginx": "nginx"}))
    crowd, bulk = (r.value(BYPASSED, case, "node", "servers_us") for case in (CROWD, BULK))
    return f"""## The whole path

A client calls a director, which forwards each call to a worker with an application in C. The director has one core, and all else shares the other. \
{full("Whole path beside peers", "Two other stacks")} do the same work: HAProxy with workers on gRPC C++, and NATS, which has no deadlines, retries or flow control for a call.

{rows}

With {full(BYPASSED, "the kernel bypassed")} over virtio, the path makes {crowd} calls per CPU second for 1,000 clients, and {bulk} with 100 KB. No peer runs on that link. \
[Sizing](operations/sizing.md#size-a-cluster) has the cost of each stage."""


def guide(r: Results) -> str:
    return f"""### {GUIDE}

The crate's director only names workers, so its guide means direct calls. {INFERRED}

{markdown(TITLES, guide_cells(r))}

In the first row, {full(SHARE, "node and application")} use {r.value(SHARE, WHOLE_GUIDE, "node", "cpu_pct")} of their one core. \
Through a director, the same rate to the built-in echo of three workers has a p99 of {r.value("Clusters", OFFERED, "forwarded", "p99_us")}. The full tables have {full(GUIDE, "all claims of the guide")}."""


def latency(r: Results) -> str:
    rows = markdown(TITLES, [r.cells(LIGHT_TAIL), r.cells(LIGHT_TAIL._replace(what="The same: median", key="p50_us")), rate_cells(r), r.cells(BULK_TAIL),
                             r.cells(Row("Direct calls, 1,000 offered a second: median", DIRECT, LIGHT, "p50_us"))])
    idle, *beside = (r.value(BESIDE, case, "node", "p99_us") for case in ("nothing", HANDSHAKING, BULK_CLIENTS, ANCHORS))
    links = r.table(
        Row("One stream at 100 ms and 200 Mbit/s: share of the link's rate", STREAMS, "100 ms, down", "link_pct", peers=GRPC),
        Row("The same at 20 ms, 50 Mbit/s and 2 % loss", STREAMS, "2 % loss, down", "link_pct", peers=GRPC),
        LOSSY,
        Row("Lone small calls on that lossy link: p99", "Small calls on a lossy link", "2 % loss, lone calls", "p99_us"))
    return f"""## Latency

These calls have 32 bytes, come in an open loop, and an application answers them. On {full(AT_RATE, "the whole path")}, the clients and ten workers share one core, which limits the rate.

{rows}

{latency_plot(r.run)}

A spinning lcore answers small calls with a p99 of {idle}. {full(BESIDE, "Beside other work")}, that becomes {beside[0]} with 128 handshakes at a time, \
{beside[1]} with 32 clients that make calls of 100 KB, and {beside[2]} while reloads change its trust anchors.

{guide(r)}

### Long and lossy links

{full(STREAMS, "These links")} are emulated. gRPC runs over the kernel's TCP, and both sides use CUBIC unless a row says BBR.

{links}"""


def jobs(r: Results) -> str:
    rows = r.table(
        Row("Twice the capacity is offered: share of the capacity that is answered in time", JOBS, TWICE, "goodput_pct", who="forwarded", peers=TUNED),
        Row("The same: mean time until a call fails", JOBS, TWICE, "failure_ms", who="forwarded", peers=TUNED),
        Row("A batch of 160 calls with a deadline of 2.5 s: calls that succeed", JOBS, "batch", "succeeded_pct", who="forwarded", peers=TUNED))
    grpcio, haproxy = (r.value(JOBS, TWICE, who, "goodput_pct") for who in ("grpcio", "haproxy"))
    return f"""## Jobs and overload

{full(JOBS, "Four Python threads")} behind a director take 50 ms for each call, and the deadline is 500 ms. rpcnet has its default settings. \
HAProxy stands in front of grpcio, and is tuned with a queue timeout that suits this job and this deadline.

{rows}

HAProxy's timeout fails calls sooner, but it also fails those of a batch that could have waited. Without it, HAProxy answers {haproxy} of the capacity in time under the load of the first row, \
and grpcio alone answers {grpcio}. When {full("Clients that hang up", "clients hang up")} instead of naming a deadline, a director answers {r.value("Clients that hang up", TWICE, "forwarded", "goodput_pct")}."""


def python(r: Results) -> str:
    rows = r.table(PYTHON, Row("The same with asyncio, 64 in flight", "Python", "asyncio, 64", "rps_per_cpu", True),
                   Row("An embedding model, 64 clients over HTTP: CPU time for a call", "Embeddings in batches", "64-clients", "cpu_us", True))
    return f"""## Python

{full("Python", "A client in Python")} calls a service in Python, which returns 64 bytes. CPU time is that of client, service and node. \
With {full("Embeddings in batches", "a real model")} that runs in batches, the model takes nearly all the time.

{rows}"""


def gateway(r: Results) -> str:
    rows = r.table(
        GATEWAY_SMALL, GATEWAY_LARGE, GATEWAY_LONE, Row("The same with 64 in flight from one client of gRPC C++", "Gateway", "64, 32 B", "rps_per_core", True),
        Row("A Python servicer with threads, 32 B, 64 in flight: calls per CPU second", SERVICERS, "64, 32 B", "rps_per_core", True, peers=GRPCIO),
        Row("The same with 100 KB, 16 in flight", SERVICERS, "16, 100 KB", "rps_per_core", True, peers=GRPCIO))
    return f"""## The gateway

A gRPC client calls {full("Gateway", "a service in C")} or {full(SERVICERS, "a Python servicer")} through [the gateway](guide/gateway.md) and a node, which all share one core. \
The peer is gRPC's own server, with nothing in front of it.

{rows}

Each byte passes a cipher three times as often as in a server of gRPC, which makes large calls costly. Small calls are cheap only when many arrive together, \
as they do from h2load in the first row. The client of gRPC C++ sends only a few at a time."""


def attached(r: Results) -> str:
    rows = r.table(ATTACHED, ATTACHED._replace(what="The same: p99", key="p99_us"),
                   ATTACHED._replace(what="Twice the capacity is offered: share of the threads' time in calls that succeed", case=TWICE, key="goodput_pct"))
    return f"""## An attached server

{full(ATTACHED.table, "Two unchanged servers of grpcio")} run jobs of 10 to 250 ms. A call passes a gateway, a director, a worker's node and [`rpcnet-attach`](guide/attach.md), \
or else only HAProxy. CPU time is that of all processes between client and servers. At such low rates, nearly every event wakes one of them.

{rows}"""


def handshakes(r: Results) -> str:
    return f"""## Handshakes

{full("Handshakes", "A client")} opens and closes connections, 16 at a time, each with a full TLS handshake. A handshake costs far more than a call, so keep connections open.

{r.table(HANDSHAKES)}"""


def memory(r: Results) -> str:
    rows = r.table(STARTED, Row("Each further idle connection, while the heap is short", "Memory", "further idle connection", MEMORY.key),
                   Row("Each of 1,000 busy connections, with the fixed costs of that load", "Many clients", "1,000", MEMORY.key, peers=CRATE))
    further = further_busy_bytes(r.run)
    return f"""## Memory

These rows show the resident memory of all server processes.

{rows}

### The memory of a connection

A connection's memory depends on {full(packet_tables.CONNECTIONS, "what it does")}. An idle connection is [packed](internals/principles.md#memory) only while more than half of `limits.connection_heap` is in use. Until then it takes **more memory** than in the Rust crate.

{packet_tables.state_table(packet_tables.stored())}

With one small call in flight, {full("Many clients", "each further connection")} adds {octets(further) if further else NO_RESULT} of resident memory. \
Of that, about {r.value("Many clients", "10,000", "node", "heap_bytes_each")} is the connection's own state, which counts against `limits.connection_heap`.

To set that limit, allow {IDLE_KIB} KiB for each idle connection, and {BUSY_KIB} KiB for each busy one, which is an upper bound. \
The limit has to provide at least {MIXED_KIB} KiB for each connection. That is enough while at most a fifth of them are busy."""


def gossip(r: Results) -> str:
    rows = r.table(
        Row("1,000 nodes: p99 of the time until all know of a crash", DETECTION, "1,000", "crash"),
        Row("The same with 100 nodes, of which a fifth are slow", DETECTION, "100", "slow"),
        Row("1,000 quiet nodes: bytes that each sends in a second", DETECTION, "1,000", "sent"))
    return f"""## Gossip

These clusters are {full(DETECTION, "simulated")}, with a gossip interval of 1 s and no limit of bandwidth. Traffic leaves out the headers of IP, UDP and QUIC.

{rows}

The full tables also have {full("Large clusters, simulated", "the CPU time of gossip")} and {full("Balancing strategies, simulated", "the balancing strategies")}."""


def page(run: Run) -> str:
    results = Results(run)
    sections = "\n\n".join(part(results) for part in (shortfalls, method, packet_rate, native_calls, path, latency, jobs, python, gateway, attached, handshakes, memory, gossip))
    return f"""# Benchmarks

{MADE_BY}

This page compares rpcnet with its peers for each use. [The full tables]({TABLES}) have every figure with its spread, its conditions and its command. \
[Benchmarking](internals/benchmarking.md) says how to repeat the measurements.

{sections}
"""
