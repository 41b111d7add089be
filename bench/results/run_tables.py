"""The tables of the parts of the default run of bench/run, each with the method that made it."""
from figures import count, time_of
from stored import (BITS, CLIENT_BUSY, CLOSED_LOOP, CRATE, EARLIER, MEMORY, NODE, P50, P99, PEERS, PER_BUSY, PER_CPU, RATE, TAIL, WALL_RATE, Cases, Quantity, Run, Table,
                    nanoseconds, octets)
from targets import LONE, PATH_PEERS, PROXIES, RATE_PEERS, percent, times

DIRECTOR_TICK = {"tick": "with `lcores.tick: 500us`"}
NODE_TICK = {"tick": "with `lcores.tick: 200us`"}
PATH_CASE = "clients x in flight, payload"
DIRECTOR_US = Quantity("director_us", "director", time_of)
STAGES = (DIRECTOR_US, Quantity("worker_us", "worker", time_of), Quantity("application_us", "application", time_of), Quantity("servers_us", "all servers", time_of))
BUILT_IN = "rpcnet answers with its built-in echo, which is less work than the handlers of the peers do."
LINK_SHARE = Quantity("link_pct", "goodput", percent, True)
CPU_USE = Quantity("cpu_pct", "use of a core", "{:.0f} %".format, compared=False)
# The title of each row of the part lcores, by its case and who was measured.
LCORE_ROWS = {("stop and go", "node"): "stop and go, one lcore", ("stop and go", "two lcores"): "stop and go, two lcores",
              ("worker with 8 lcores", "node"): "worker with 8 lcores", ("choosing a worker", "node"): "one lcore", ("choosing a worker", "32 lcores"): "32 lcores",
              ("16x64", "node"): "direct calls, one lcore", ("16x64", "two lcores"): "direct calls, two lcores",
              **{(f"{count} lcores", "node"): f"direct calls, {count} lcores" for count in range(4, 65)}}


def cases_of(run: Run, part: str) -> Cases:
    """A case that is named by a number gets its unit or its commas."""
    show = octets if part in ("payloads", "growth") else "{:,}".format
    return {show(int(case)) if case.isdigit() else case: ways for case, ways in run["rounds_of"].get(part, {}).items()}


def table(run: Run, part: str, title: str, method: str, case_title: str, quantities: tuple[Quantity, ...], ours: dict[str, str] = NODE,
          peers: dict[str, str] = PEERS, cases: Cases | None = None, across: bool = False) -> Table:
    return Table(title, f"bench/run --only {part}", method, case_title, cases_of(run, part) if cases is None else cases, ours, peers, quantities, across)


def lone_rounds(run: Run) -> str:
    rounds = sorted(one[P50.key] for one in run["rounds_of"].get("path", {}).get(LONE, {}).get("node", []))
    return f" A lone call's latency can fall into groups that the median hides: its rounds have {', '.join(map(time_of, rounds))}." if rounds else ""


def path_tables(run: Run) -> list[Table]:
    beside_others = {case: ways for case, ways in cases_of(run, "path").items() if ways.keys() & PROXIES.keys() and case.endswith("KB")}
    return [
        table(run, "path", "Whole path", "A client calls a director, which forwards each call to a worker, where an application in C returns the payload. "
              "The director has one core. The client, the workers and their applications share the other, which limits the rate. One client is `librpcnet` "
              "in an event loop, and has three workers. The 1,000 clients are `rpcnet-bench`, and have ten. The first table has the CPU time of each stage for one call." + lone_rounds(run),
              PATH_CASE, (*STAGES, Quantity("client_us", "client", time_of), WALL_RATE, P50, P99), {**NODE, **DIRECTOR_TICK}, EARLIER, across=True),
        table(run, "path", "Whole path beside peers", "Two other stacks do the same work on the same cores, with TLS on each hop. HAProxy forwards to workers on gRPC C++. "
              "Its one client is gRPC C++, and its 1,000 clients are h2load. NATS delivers to a queue group of workers on libnats, from a load generator of ours. "
              "Its workers either buffer their replies or send each at once (SendAsap). Of each peer, the better configuration counts. "
              "NATS has no deadlines, retries or flow control for a call. Nodes poll for a while before they sleep, and the peers sleep at once.", PATH_CASE,
              (Quantity("servers_us", "CPU time of all servers for a call", time_of), Quantity("director_us", "of that in director, proxy or broker", time_of, compared=False), WALL_RATE, P50, P99),
              peers=PATH_PEERS, cases={case: ways for case, ways in cases_of(run, "path").items() if ways.keys() & PATH_PEERS.keys()}),
        table(run, "bypassed", "Whole path with the kernel bypassed", "Each node and the client are virtio frontends. A switch on the workers' core stands in for the network cards: "
              "it makes all copies, and its time does not count. The client is `rpcnet-bench`, whose connections share 64 UDP ports. The shared core limits the rate, so the director's CPU time includes polling, "
              "which its busy time leaves out. No peer runs on this link.", PATH_CASE,
              (*STAGES, Quantity("director_busy_us", "director, busy", time_of), Quantity("director_frames", "frames that the director sends for a call", count), WALL_RATE, P50, P99),
              {**NODE, "jumbo": "MTU 9000"}, EARLIER, across=True),
        table(run, "steady", "Steady load", "The whole path has 1,000 clients for ten seconds. The CPU time of all servers for a call is taken for each second.", PATH_CASE,
              (STAGES[-1], Quantity("best_second_us", "best second", time_of), Quantity("worst_second_us", "worst second", time_of), Quantity("swing", "worst against best", times), WALL_RATE),
              peers=EARLIER, across=True),
        table(run, "path", "Director beside proxies", "HAProxy and nginx take the director's place under the same loads, with one thread. They forward HTTP/2 with "
              "AES-128-GCM on both sides, from h2load to nghttpd. They also parse HTTP headers, and nginx needs a connection for each open call, so the figures "
              "compare whole stacks. CPU time is that of the director or proxy alone. "
              "Tuned HAProxy has `tune.bufsize 131072`, `tune.h2.max-frame-size 65536` and `tune.h2.initial-window-size 1048576`. That suits large calls only, "
              "so the better configuration counts. nginx has its default buffers.", PATH_CASE,
              (PER_CPU, Quantity("director_us", "CPU time for a call", time_of, compared=False),
               Quantity("director_user_us", "of that in user space", time_of, compared=False), WALL_RATE),
              NODE, PROXIES, beside_others),
        table(run, "slow_worker", "A slow application", "On the whole path, the application of one of three workers blocks for 5 ms in each call. "
              "An open load offers 5,000 calls a second, evenly or in a burst every 2 ms.", "calls come", (WALL_RATE, P50, TAIL), peers=EARLIER, across=True),
    ]


def direct_tables(run: Run) -> list[Table]:
    return [
        table(run, "handlers", "Direct calls to an application", "A handler returns the payload in each server. Ours is an application in C, which shares its node's core, "
              "and the CPU time of both counts. The 1,000 calls a second are an open load, under which all servers sleep between calls.", "in flight, payload",
              (*CLOSED_LOOP, CLIENT_BUSY), peers={**CRATE, "grpc": "gRPC"}),
        table(run, "outstanding", "Calls in flight", f"One connection keeps a fixed number of calls in flight. {BUILT_IN} With one call in flight the node never sleeps, "
              "while the peers do. [Open load](#open-load) has the latency of a node that sleeps too.",
              "in flight", (PER_CPU, PER_BUSY, WALL_RATE, P50, P99, CLIENT_BUSY)),
        table(run, "payloads", "Payload size", f"One connection keeps 16 calls in flight. Request and response each have the given size. {BUILT_IN}",
              "payload", (PER_CPU, *BITS, P50, P99, CLIENT_BUSY), peers={**EARLIER, **PEERS}),
        table(run, "growth", "Very large calls", "One connection keeps two calls in flight.", "payload", (*BITS, P50), peers={}, across=True),
        table(run, "vhost_user", "Shared memory", "The driver is `vhost_user`, so no packet passes through the kernel. There is one connection.",
              "in flight, payload", (PER_CPU, PER_BUSY, WALL_RATE, P50, P99, *BITS, CLIENT_BUSY), peers={}),
        table(run, "load", "Open load", "Four connections offer calls at a fixed rate, and latency counts from the time at which a call was due. "
              "`peak` is a closed loop with 64 calls in flight on each connection. A peer is not offered more than its own peak, and only rpcnet is offered 172,000.",
              "offered per second", (WALL_RATE, P50, TAIL, CPU_USE), {**NODE, **NODE_TICK}, {**EARLIER, **PEERS}),
        table(run, "clients", "Many clients", "Each client has a connection, a UDP port and one call in flight. One thread plays all clients. Each round "
              "has a new server, and memory is the growth of its resident set for each client, which includes fixed costs. The node has the limits and the longer "
              "receive queue of [the sizing guide](../../docs/operations/sizing.md#thousands-of-clients), and the peers have their defaults. The figures are those of the steady "
              "state. The warm-up leaves out the first seconds, in which a new node is slow if all 10,000 clients begin at once. "
              "[The memory of a connection](../../docs/benchmarks.md#the-memory-of-a-connection) explains memory and heap.", "clients",
              (PER_CPU, PER_BUSY, WALL_RATE, P50, P99, MEMORY, Quantity("heap_bytes_each", "heap of a connection", octets), CLIENT_BUSY), peers={**CRATE, "s2n-quic": "s2n-quic"}),
        table(run, "handshakes", "Handshakes", "The client opens and closes connections, each with a full TLS handshake.", "at a time", CLOSED_LOOP, peers=CRATE),
        table(run, "memory", "Memory", "The proportional set size of all server processes: after the start, and for each further idle connection. "
              "That is the slope between a server with 1,000 and one with 3,000, so it has no fixed costs. The heap of a node is short. Each round has its own pair of servers, "
              "and takes the mean over the 10 s between two keep-alives.", "state", (MEMORY,), peers=CRATE,
              cases={case: ways for case, ways in cases_of(run, "memory").items() if case != "idle connection"}),
    ]


def tail_tables(run: Run) -> list[Table]:
    p90, other = Quantity("p90_us", "p90", time_of), Quantity("other_per_s", "other work a second", count, True)
    return [
        table(run, "rate", "Latency against rate", "1,000 clients offer calls to the whole path with ten workers, evenly and in turn. Director, proxy or broker has one core, "
              "and all else shares the other, which limits the rate. Each stack has a load generator with one thread, and HAProxy has its default buffers. "
              "A stack whose p99 is above 10 ms is offered no higher rate. The use of a core is the sum of all servers.", "offered per second",
              (WALL_RATE, P50, p90, TAIL, CPU_USE), peers={**EARLIER, **RATE_PEERS}),
        table(run, "path_beside", "Whole path beside large calls", "One client offers 2,000 small calls a second to the whole path with one worker. "
              "Another keeps four calls of 1 MB in flight, or one, and shares the first one's core at idle priority.", "beside", (P50, p90, TAIL, other), peers={**EARLIER, **PATH_PEERS}),
        table(run, "beside", "Small calls beside other work", "One client offers 2,000 small calls a second to the built-in echo of an lcore with `lcores.idle: spin`. "
              "The other clients share its core at idle priority. They make 128 handshakes at a time, or calls of 100 KB or 1 MB. "
              "Changing anchors are repeated reloads, each of which changes a system's bundle of CAs in `tls.ca`.", "beside",
              (P50, p90, TAIL, other), peers=EARLIER, across=True),
        table(run, "burst", "Clients that call at once", "1,000 clients call an lcore with `lcores.idle: spin` at the same moment. Idle clients have rested for 4 s, "
              "and those that are awake for 1 s. One thread sends all calls, and its time is part of the latency.", "clients", (P50, TAIL), peers=EARLIER, across=True),
        table(run, "share", "One worker's share", "Direct clients offer calls to one worker. Its node and its application share a core, and the clients have the other.",
              "offered per second", (RATE, P50, TAIL, CPU_USE), {**NODE, "virtio": "rpcnet, virtio"}, CRATE),
    ]


def link_tables(run: Run) -> list[Table]:
    streams = {case: ways for case, ways in cases_of(run, "links").items() if case.endswith(("down", "up"))}
    ours = {**NODE, "bbr": "rpcnet with BBR"}
    return [
        table(run, "links", "Streams on long and lossy links", "One stream moves items of 16 KiB over an emulated link: down from an application, or up to it. "
              "The long link has a round trip of 100 ms and 200 Mbit/s. The others have 20 ms and 50 Mbit/s, and lose or reorder frames in both directions. A forwarded stream has its director beside the client. "
              "gRPC runs over the kernel's TCP. Both use CUBIC, unless the column says BBR. Goodput is the payload's share of the link's rate, after the first 25 round trips. "
              "Each server has a link of its own, and those on the slower links run at the same time.", "link",
              (LINK_SHARE, Quantity("dropped_pct", "frames that the link's queue drops", percent, compared=False)),
              {**ours, "forwarded": "rpcnet, forwarded", "beside": "rpcnet, beside 500 small calls a second"}, {"grpc": "gRPC", "grpc, bbr": "gRPC with BBR"}, streams),
        table(run, "links", "Small calls on a lossy link", "The link has a round trip of 20 ms and 50 Mbit/s, and an application answers. Lone calls come from 16 connections "
              "with one call in flight each.", "load",
              (WALL_RATE, P50, TAIL), ours, {"grpc": "gRPC"}, {case: ways for case, ways in cases_of(run, "links").items() if case.endswith("lone calls")}),
    ]


def cluster_tables(run: Run) -> list[Table]:
    lcores = cases_of(run, "lcores")
    rows = {title: {**lcores[case], "node": lcores[case][who]} for (case, who), title in LCORE_ROWS.items() if who in lcores.get(case, {})}
    if earlier := lcores.get("stop and go", {}).get("earlier, two lcores"):
        rows.setdefault(LCORE_ROWS["stop and go", "two lcores"], {})["earlier"] = earlier
    forwarded, direct = {"forwarded": "rpcnet, forwarded"}, {"published": "Rust crate (direct)"}
    return [
        table(run, "lcores", "Several lcores", "Stop and go measures two lcores on two cores. A director is stopped while its clients and workers fill its queues. "
              "Then those are stopped, and its lcores work at the same time. Capacity is the calls per CPU second, times the lcores. "
              "The worker with 8 lcores gets its calls from a director with one. The choice among ten workers is timed without a network.", "case",
              (Quantity("capacity", "capacity, calls a second", count, True), Quantity("busiest_pct", "calls on the busiest lcore", percent),
               Quantity("busy_ns", "time to choose a worker", nanoseconds), RATE), peers=EARLIER, cases=rows),
        table(run, "guide", "Clusters", "A director, its workers and the clients all share the machine's cores. Direct clients ask the director for a worker, and call "
              "that worker themselves, which is all that the Rust crate offers. There are four connections for each worker, with 16 calls in flight "
              "on each. The 172,000 calls/s are an open load.", "cluster",
              (RATE, P50, P99), {"node": "rpcnet, direct", "tick": f"direct, {NODE_TICK['tick']}", **forwarded}, direct),
        table(run, "strategies", "One slow worker", "One of three Rust workers takes 5 ms for a call. Twelve connections keep four calls in flight each. "
              "Our director spreads each connection's calls over all workers, while a direct client stays with one worker.", "strategy", (RATE, P50, P99), forwarded, direct),
    ]


def tables(run: Run) -> list[Table]:
    """The earlier build is among the peers of some. Only targets.md shows it."""
    return [*path_tables(run), *direct_tables(run), *tail_tables(run), *link_tables(run), *cluster_tables(run)]
