"""The default run in few lines: the first screen of docs/benchmarks.md, and the README's figures."""
from collections.abc import Sequence
from typing import NamedTuple

from figures import count, markdown, over, spread, time_of
from layout import link, listed
from run_tables import LINK_SHARE, busy_slope
from stored import CRATE, GBIT_PER_CPU, MEMORY, P50, P99, PEERS, PER_CPU, RATE, Quantity, Run, median, octets
from targets import BULK, CROWD, KILO, LONE, NATS, PROXIES, THOUSAND, WAYS, WITH_GRPC, claims

OF_ALL_SERVERS = Quantity("servers_us", "calls per CPU second", lambda us: count(1e6 / us))
GUIDE = "The Rust crate's guide"  # a heading of the page
GRPC = {"grpc": "gRPC"}
STACKS = dict.fromkeys(WITH_GRPC, "HAProxy with gRPC") | dict.fromkeys(NATS, "NATS")
HANDLERS = {**CRATE, **GRPC}
BESIDE_PEERS, BYPASSED, DIRECT = "Whole path beside peers", "Whole path with the kernel bypassed", "Direct calls to an application"


class Row(NamedTuple):
    table: str  # the title of the table that has its spread
    what: str
    part: str
    case: str
    quantity: Quantity
    peers: dict[str, str]  # those of one name are configurations of one peer, whose best counts
    in_readme: bool = False
    who: str = "node"
    claim: float = 0  # of the Rust crate's guide, which then takes the place of the peers


# In the README's rows of calls, an application serves the call, and each peer is tuned and does the same work.
ROWS = (
    Row(BESIDE_PEERS, "Whole path, 1 KB, 16 in flight: calls per CPU second", "path", KILO, OF_ALL_SERVERS, STACKS, True),
    Row(BESIDE_PEERS, "The same with 10 KB", "path", "1x16, 10 KB", OF_ALL_SERVERS, STACKS, True),
    Row(BESIDE_PEERS, "The same with 100 KB", "path", BULK, OF_ALL_SERVERS, STACKS, True),
    Row(BESIDE_PEERS, "The same with 1,000 clients and 32 B", "path", CROWD, OF_ALL_SERVERS, STACKS, True),
    Row(BYPASSED, "Kernel bypassed (virtio), 1,000 clients: calls per CPU second", "bypassed", CROWD, OF_ALL_SERVERS, {}, True),
    Row(BYPASSED, "The same with one client and 100 KB", "bypassed", BULK, OF_ALL_SERVERS, {}, True),
    Row(BESIDE_PEERS, "Whole path, lone calls back to back: median latency (range of the rounds)", "path", LONE, P50, STACKS, True),
    Row("Whole path", "Case study, ten workers and 1,000 clients: calls a second", "path", CROWD, RATE, {}, True, claim=180e3),
    Row("Whole path", "Case study: p99", "path", CROWD, P99, {}, True, claim=2000),
    Row(DIRECT, "Application without a director, 32 B, 64 in flight: calls per CPU second", "handlers", "64, 32 B", PER_CPU, HANDLERS, True),
    Row(DIRECT, "The same with 100 KB, 16 in flight", "handlers", "16, 100 KB", PER_CPU, HANDLERS, True),
    Row("Director beside proxies", "Director, 1 KB, 16 in flight: calls per CPU second", "path", KILO, PER_CPU, PROXIES),
    Row("Director beside proxies", "The same with 100 KB", "path", BULK, PER_CPU, PROXIES),
    Row("Streams on long and lossy links", "One stream at 100 ms: share of 200 Mbit/s", "links", "100 ms, down", LINK_SHARE, GRPC),
    Row("Streams on long and lossy links", "The same through a director", "links", "100 ms, down", LINK_SHARE, {"grpc": "gRPC, direct"}, who="forwarded"),
    Row("Small calls on a lossy link", "Lone calls at 2 % loss and 20 ms: p99", "links", "2 % loss, lone calls", P99, GRPC),
    Row("Memory", "Memory of a started server", "memory", "start", MEMORY, CRATE, True),
    Row("Memory", "Memory of each further idle connection", "memory", "further idle connection", MEMORY, CRATE, True),
    Row("Handshakes", "Handshakes per CPU second", "handshakes", "16", PER_CPU, CRATE, True),
)
BUILT_IN_ROWS = (
    Row("Calls in flight", "32 B, 64 in flight: calls per CPU second", "outstanding", "64", PER_CPU, PEERS),
    Row("Payload size", "100 KB: Gbit per CPU second", "payloads", "100000", GBIT_PER_CPU, PEERS),
    Row("Many clients", "1,000 clients: calls per CPU second", "clients", "1000", PER_CPU, {**CRATE, "s2n-quic": "s2n-quic"}),
    Row("Open load", "Lone calls, 1,000 a second, so all servers sleep: median latency", "load", "1000", P50, PEERS),
    Row("Calls in flight", "Lone calls back to back, so only rpcnet polls: median latency", "outstanding", "1", P50, PEERS),
)
TITLES = ["", "rpcnet", "peers", "against the best peer"]
NO_RESULT = "not measured"


def verdict(ours: float | None, theirs: Sequence[float | None], more_is_better: bool) -> str:
    """All have to be measured: the missing peer might be the best."""
    known = [value for value in theirs if value is not None]
    if ours is None or not known or len(known) < len(theirs):
        return "-"
    lead = over(ours, max(known)) if more_is_better else over(min(known), ours)
    times = max(lead, over(1, lead))
    if round(times, 2) == 1:
        return "equal"
    text = f"{times:.{2 if times < 2 else 1}f}x"
    return f"{text} better" if lead > 1 else f"**{text} worse**"


def cells(run: Run, row: Row) -> list[str]:
    q = row.quantity
    best = max if q.more_is_better else min

    def of_peer(name: str) -> float | None:
        values = [median(run, row.part, row.case, who, q.key) for who in row.peers if row.peers[who] == name]
        return None if None in values else best(value for value in values if value is not None)

    ours = median(run, row.part, row.case, row.who, q.key)
    if ours is None:
        return [NO_RESULT, "-", "-"]
    shown = spread(run["medians"][row.part][row.case][row.who][q.key], q.show) if row.case == LONE else q.show(ours)
    if row.claim:
        return [shown, f"The Rust crate's guide claims {q.show(row.claim)}", "met" if best(ours, row.claim) == ours else "**missed**"]
    theirs = {name: of_peer(name) for name in row.peers.values()}
    peers = "; ".join(f"{name} {NO_RESULT if value is None else q.show(value)}" for name, value in theirs.items())
    return [shown, NO_RESULT if set(theirs.values()) == {None} else peers or "-", verdict(ours, list(theirs.values()), q.more_is_better)]


def parts_apart(run: Run) -> str:
    return "".join(f" The {part} rows are from a run of their own, so do not compare them with the others." for part in run.get("run_apart", {}))


def terms(run: Run) -> str:
    rate, p99 = (median(run, "guide", THOUSAND, "node", q.key) for q in (RATE, P99))
    direct = f" With direct calls to the workers' built-in echo, it reaches {count(rate)} calls a second and a p99 of {time_of(p99)}." if rate and p99 else ""
    return ("The whole path is client, director, worker and application, and the CPU time of all servers counts. Its peers are tuned HAProxy with gRPC C++ workers, and NATS. "
            "Nodes poll for a while before they sleep and the peers do not, which favours our latency. "
            f"The case study takes the whole path, with all clients and servers on {run['cores']} cores.{direct}")


def not_measured(run: Run) -> str:
    """Names the main comparisons that the run lacks."""
    probes = {"the path with the kernel bypassed": ("bypassed", BULK, "node"), "tuned HAProxy": ("path", BULK, "haproxy, tuned, grpc"), "NATS": ("path", BULK, "nats"),
              "direct calls to an application": ("handlers", "64, 32 B", "node")}
    absent = [what for what, where in probes.items() if median(run, *where, RATE.key) is None]
    return f"\n\n**Not yet measured:** {listed(absent)}. `bench/run` has these loads, but the published run lacks them. Do not assume a lead there, least of all with large calls." if absent else ""


def linked_table(run: Run, rows: Sequence[Row]) -> str:
    return str(markdown(TITLES, ([link(row.table, row.what), *cells(run, row)] for row in rows)))


def against_guide(run: Run) -> str:
    """A claim is judged by direct calls, as the guide means it. One claim can be measured only with forwarded calls."""
    ours, crate = [], []
    for what, _, found in claims(run["medians"]):
        ways = dict(zip(WAYS, found, strict=True))
        way = ways["forwarded" if what.startswith("one slow worker") else "node"]
        ours.append(way and way[1])
        crate.append(ways["published"] and ways["published"][1])
    counts = [f"{text} {ours.count(v)}" for v, text in ((True, "meets"), (False, "misses"), (None, "has no result for")) if v in ours]
    here = f" The crate itself meets {crate.count(True)} on this machine." if None not in crate else ""
    return f"Of the {len(ours)} {link(GUIDE, 'figures in the guide of the Rust crate')}, rpcnet with its defaults and its built-in echo {listed(counts)}.{here}"


def first_screen(run: Run) -> str:
    return f"""These are medians of one run of `bench/run`, with commit {run['commit']} on {run['cores']} cores of {run['cpu']}, over virtual links.{parts_apart(run)} {terms(run)}

{linked_table(run, ROWS)}{not_measured(run)}

**The transport alone.** In these rows, one node answers with its built-in echo, while the peers run a handler. An application costs more, so do not expect these figures of a service.

{linked_table(run, BUILT_IN_ROWS)}

{against_guide(run)}"""


def memory_costs(run: Run) -> str:
    ours, theirs = busy_slope(run), median(run, "clients", "1000", "published", MEMORY.key)
    return f"{ours} The Rust crate takes {octets(theirs)} for each of 1,000, with its fixed costs." if ours and theirs else ours


def lone_calls(run: Run) -> str:
    asleep, awake = (median(run, part, case, "node", P50.key) for part, case in (("load", "1000"), ("outstanding", "1")))
    theirs = [us for who in PEERS if (us := median(run, "load", "1000", who, P50.key))]
    if not (asleep and awake and theirs):
        return ""
    return (f" At 1,000 calls a second, a lone call takes {time_of(asleep)} with a node's built-in echo, and {time_of(min(theirs))} with the best peer. "
            f"Back to back, when the node never sleeps, it takes {time_of(awake)}.")


def headline(run: Run) -> str:
    """The README's block."""
    return (f"{markdown(TITLES, ([row.what, *cells(run, row)] for row in ROWS if row.in_readme))}{not_measured(run)}\n\n"
            f"{terms(run)}\n\n"
            f"The figures are medians of [one run of {run['date']}](docs/benchmarks.md#method), on {run['cores']} cores of {run['cpu']}, over veth pairs unless a row says virtio.{parts_apart(run)}"
            f"{lone_calls(run)}{memory_costs(run)}\n")
