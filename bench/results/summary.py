"""The default run in few lines: the first screen of docs/benchmarks.md, and the README's figures."""
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from figures import count, markdown, over
from layout import link, listed, losses
from run_tables import LINK_SHARE
from stored import CRATE, GBIT_PER_CPU, MEMORY, P50, P99, PEERS, PER_CPU, Quantity, Run, Table, median
from targets import CROWD, KILO, PROXIES, WAYS, claims

OF_ALL_SERVERS = Quantity("servers_us", "calls per CPU second", lambda us: count(1e6 / us))
GUIDE = "The Rust crate's guide"  # a heading of the page
GRPC = {"grpc": "gRPC"}


class Row(NamedTuple):
    table: str  # the title of the table that has its spread
    what: str
    part: str
    case: str
    quantity: Quantity
    peers: dict[str, str]
    in_readme: bool = False
    who: str = "node"


ROWS = (
    Row("Whole path", "Whole path, 1 KB, 16 in flight: calls per CPU second of all servers", "path", KILO, OF_ALL_SERVERS, {}, True),
    Row("Whole path", "The same with 1,000 clients and 32 B", "path", CROWD, OF_ALL_SERVERS, {}),
    Row("Whole path", "Whole path, a lone call: median latency", "path", "1x1, 32 B", P50, {}),
    Row("Director beside proxies", "Director, 1 KB, 16 in flight: calls per CPU second", "path", KILO, PER_CPU, PROXIES, True),
    Row("Director beside proxies", "The same with 100 KB", "path", "1x16, 100 KB", PER_CPU, PROXIES),
    Row("Director beside proxies", "The same with 1,000 clients and 32 B", "path", CROWD, PER_CPU, PROXIES),
    Row("Calls in flight", "Direct, 32 B, 64 in flight: calls per CPU second", "outstanding", "64", PER_CPU, PEERS, True),
    Row("Payload size", "Direct, 100 KB: Gbit per CPU second", "payloads", "100000", GBIT_PER_CPU, PEERS, True),
    Row("Many clients", "Direct, 1,000 clients: calls per CPU second", "clients", "1000", PER_CPU, {**CRATE, "s2n-quic": "s2n-quic"}, True),
    Row("Calls in flight", "Direct, a lone call: median latency", "outstanding", "1", P50, PEERS, True),
    Row("Streams on long and lossy links", "One stream at 100 ms: share of 200 Mbit/s", "links", "100 ms, down", LINK_SHARE, GRPC),
    Row("Streams on long and lossy links", "The same through a director", "links", "100 ms, down", LINK_SHARE, {"grpc": "gRPC, direct"}, who="forwarded"),
    Row("Small calls on a lossy link", "Lone calls at 2 % loss and 20 ms: p99", "links", "2 % loss, lone calls", P99, GRPC),
    Row("Memory", "Memory of an idle connection", "memory", "idle connection", MEMORY, CRATE, True),
    Row("Handshakes", "Handshakes per CPU second", "handshakes", "16", PER_CPU, CRATE, True),
)
TITLES = ["", "rpcnet", "peers", "against the best peer"]
NO_RESULT = "no result"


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
    ours, *theirs = (median(run, row.part, row.case, who, q.key) for who in (row.who, *row.peers))
    shown = [NO_RESULT if value is None else q.show(value) for value in (ours, *theirs)]
    peers = "; ".join(f"{name} {text}" for name, text in zip(row.peers.values(), shown[1:], strict=True))
    return [shown[0], peers or "-", verdict(ours, theirs, q.more_is_better)]


def cost_of_path(run: Run) -> str:
    path_us, direct_per_s = median(run, "path", KILO, "node", "servers_us"), median(run, "payloads", "1000", "node", PER_CPU.key)
    if path_us is None or direct_per_s is None:
        return ""
    return f" At 1 KB, the whole path costs the servers {path_us * direct_per_s / 1e6:.1f} times as much as a direct call."


def terms(run: Run) -> str:
    return f"The whole path is client, director, worker and application. A direct call goes to one node's built-in echo.{cost_of_path(run)}"


def worst_losses(tables: Sequence[Table]) -> Iterator[str]:
    for table in tables:
        found = list(losses(table))
        if found:
            loss, name, lead = max(((loss, name, lead) for loss in found for name, lead in loss.leads.items()), key=lambda one: one[2].median)
            what = f"the rate {loss.quantity.name}" if loss.quantity.name.startswith("per ") else loss.quantity.name
            column = f'; column "{table.ours[loss.ours]}"' if table.ours[loss.ours] != "rpcnet" else ""
            doubt = "" if lead.min > 1 else " That is within the spread."
            more = f" The table has {len(found)} losses." if len(found) > 1 else ""
            yield f"- {link(table.title)}: {name} leads by {lead.median:.2f}x in {what} ({table.case_title}: {loss.case}{column}).{doubt}{more}"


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
    return f"Of the {len(ours)} {link(GUIDE, 'figures in the guide of the Rust crate')}, rpcnet with its defaults {listed(counts)}.{here}"


def first_screen(run: Run, tables: Sequence[Table]) -> str:
    lost = "\n".join(worst_losses(tables))
    lost = f"**Where rpcnet loses.** Of {link('What falls short', 'all its losses')}, these are the largest in each table:\n\n{lost}" if lost else "No peer leads in this run."
    return f"""These are medians of one run of `bench/run`, with commit {run['commit']} on {run['cores']} cores of {run['cpu']}, over virtual links. {terms(run)}

{markdown(TITLES, ([link(row.table, row.what), *cells(run, row)] for row in ROWS))}

{lost}

{against_guide(run)}"""


def memory_costs(run: Run) -> str:
    found = [f"{over(ours, theirs):.1f} times as much {text}"
             for text, part, case in (("after its start", "memory", "start"), ("for a busy connection", "clients", "1000"))
             if (ours := median(run, part, case, "node", MEMORY.key)) and (theirs := median(run, part, case, "published", MEMORY.key))]
    return f" Compared with the memory of the Rust crate's server, a node takes {listed(found)}." if found else ""


def headline(run: Run) -> str:
    """The README's block."""
    return (f"{markdown(TITLES, ([row.what, *cells(run, row)] for row in ROWS if row.in_readme))}\n\n"
            f"{terms(run)}{memory_costs(run)} "
            f"The figures are medians of [one run of {run['date']}](docs/benchmarks.md#method), on {run['cores']} cores of {run['cpu']}, over virtual links.\n")
