"""What the manual says about speed, from the stored results: the README's five figures,
docs/benchmarks.md, and its plot."""
import re
import runpy
from collections.abc import Iterable, Iterator, Sequence

import stored
from charts import HEIGHT, WIDTH, lines, short
from figures import Figure, count, spread
from stored import HERE, NODE, P50, PEERS, PER_CPU, Quantity, Table, read
from targets import targets

SERVERS = {**NODE, **PEERS}


def markdown(titles: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    return "\n".join([f"| {' | '.join(titles)} |", "|---" * len(titles) + "|", *(f"| {' | '.join(row)} |" for row in rows)])


def link(title: str) -> str:
    anchor = re.sub(r"[^\w\- ]", "", title.lower()).replace(" ", "-")
    return f"[{title}](#{anchor})"


# ---- the README ----

HEADLINE = (
    ("32-byte calls per CPU second, 64 in flight", "outstanding", "64", PER_CPU),
    ("Median latency, one call in flight", "outstanding", "1", P50),
    ("Memory of an idle connection", "memory", "idle connection", Quantity("bytes_each", "", stored.octets)),
    ("100 KB calls per CPU second", "payloads", "100000", PER_CPU),
    ("Handshakes per CPU second", "handshakes", "16", PER_CPU),
)


def headline() -> str:
    """The README's table, with the best value of each row in bold."""
    run, rows = read("run.json"), []
    for what, part, case, q in HEADLINE:
        values = {who: figures[q.key]["median"] for who, figures in run["medians"][part][case].items()}
        best = (max if q.more_is_better else min)(values.values())
        cells = {who: f"**{q.show(value)}**" if value == best else q.show(value) for who, value in values.items()}
        rows.append([what, *(cells.get(who, "-") for who in SERVERS)])
    return (f"{markdown(['', *SERVERS.values()], rows)}\n\n"
            f"Medians of `bench/run` at commit {run['commit']}, on {run['cores']} cores of {run['cpu']}, over a veth pair. The best value is bold.\n")


# ---- what falls short ----

# Where the time goes, by the start of the command and the text of a missed target.
CAUSES = {
    "bench/run --only outstanding": "One client cannot saturate the lcore, which busy-polls for about half of the time.",
    "bench/run --only crate": "About half of the node's time is spent in the kernel.",
    "bench/run --only application": "Each call goes to another core and back.",
    "bench/run --only handshakes": "OpenSSL's X25519 takes about half of the instructions.",
    "bench/run --only director": "A forwarded call passes through the kernel twice, and misses the cache.",
    "bench/run --only guide": "Five programs share two cores.",
    "bench/client": "About half of the client's time is spent in the kernel.",
    "bench/ports vhost_user": "Our port copies each packet, and writes its headers and checksums.",
    "bench/cluster/run": "There are more membership updates than the messages can carry.",
}


def losses(table: Table) -> Iterator[list[str]]:
    """A row for each figure in which the median of a peer is better than ours."""
    for case, ways in table.cases.items():
        for q in (q for q in table.quantities if q.compared):
            found = {who: Figure(**figures[q.key]) for who, figures in ways.items() if q.key in figures}
            for ours in (who for who in table.ours if who in found):
                ahead = []
                for peer in (who for who in table.peers if who in found):
                    lead = found[peer] / found[ours] if q.more_is_better else found[ours] / found[peer]
                    if lead.median > 1:
                        ahead.append(f"{table.peers[peer]} {lead.median:.2f}x{'' if lead.min > 1 else ' (~)'}")
                if ahead:
                    column = f" ({table.ours[ours]})" if len(table.ours) > 1 else ""
                    yield [link(table.title) + column, f"{table.case_title}: {case}", q.name, ", ".join(ahead)]


def missed_targets() -> Iterator[tuple[str, str, str, str]]:
    """Yields (command, what, measured, target). Each bench declares its own targets."""
    for row in targets(stored.of_run()):
        if row["met"] == "missed":
            yield f"bench/run --only {row['part']}", row["what"], row["found"], row["aim"]
    least = runpy.run_path(str(HERE.parent / "client"))["TIMES_LEAST"]
    times = read("client.json")["targets"]["times"]
    if times["median"] < least:
        yield "bench/client", "librpcnet, 64 calls at a time: calls per CPU second, against the Rust client", spread(times, "{:.1f}x".format), f"at least {least}x"
    bars = runpy.run_path(str(HERE.parent / "ports"))["bars"]
    drivers = {driver: {load: {key: f["median"] for key, f in figures.items()} for load, figures in loads.items()}
               for driver, loads in read("ports.json")["medians"].items()}
    for driver in drivers:
        for what, value, order, bound in bars(driver, drivers):
            if value < bound if order == ">=" else value > bound:
                yield "bench/ports", f"{driver}, {what}", f"{value:.3g}", f"{'at least' if order == '>=' else 'at most'} {bound}"
    for row in read("cluster.jsonl"):
        known = row.get("everyone", {})
        if row["variant"] == "ours" and known.get("missed"):
            yield ("bench/cluster/run", f"{row['nodes']:,} nodes, scenario `{row['scenario']}`: membership changes that did not reach every member in time",
                   f"{known['missed']} of {known['missed'] + known['n']}", "0")


def target_rows() -> Iterator[list[str]]:
    last = ""
    for command, what, found, aim in missed_targets():
        cause = next((text for start, text in CAUSES.items() if f"{command} {what}".startswith(start)), "")
        yield [what, found, aim, "The same." if cause and cause == last else cause]
        last = cause


# ---- the page ----

FILES = (("run.json", "bench/run"), ("overload.json", "bench/system/forward_overload"), ("ports.json", "bench/ports"),
         ("client.json", "bench/client"), ("codecs.json", "bench/serialization"))
SIMULATIONS = (("farm.json", "bench/micro/balance_farm"), ("cluster.jsonl", "bench/cluster/run"))


def conditions() -> Iterator[list[str]]:
    for name, command in FILES:
        r = read(name)
        yield [f"`{command}`", r["commit"], r["date"], f"{r['cores']} cores of {r['cpu']}, Linux {r['kernel']}",
               f"{r['rounds']} of {r['seconds']:g} s", f"{r['load_average_before']:.1f}"]
    for name, command in SIMULATIONS:
        yield [f"`{command}`", stored.stored_by(name), "", "simulated: the same on every machine", "1", ""]


def section(table: Table) -> str:
    columns, rows = {**table.ours, **table.peers}, []
    for q in table.quantities:
        name = f"**{q.name}**"
        for case, ways in table.cases.items():
            # A peer does not poll, so its busy time would only repeat its CPU time.
            shown = [who for who in columns if q.key in ways.get(who, {}) and not (q is stored.PER_BUSY and who in table.peers)]
            if shown:
                rows.append([name, case, *(spread(ways[who][q.key], q.show) if who in shown else "-" for who in columns)])
                name = ""
    return f"### {table.title}\n\n{table.method} Command: `{table.command}`.\n\n{markdown(['', table.case_title, *columns.values()], rows)}\n"


def left_out() -> Iterator[str]:
    run = read("run.json")
    for one in run["left_out"]:
        yield f"- Not measured: {one['what'].replace('published', 'Rust crate')} ({one['why']})."
    for part, cases in run["medians"].items():
        for case, ways in cases.items():
            for who, figures in ways.items():
                if failed := figures.get("errors", {}).get("max"):
                    yield f"- In {part}, {case}, {who}, up to {failed:,.0f} calls of a round failed, and are not counted."


def page() -> str:
    tables = stored.tables()
    gaps, sections = "\n".join(left_out()), "\n".join(map(section, tables))
    return f"""# Benchmarks

<!-- Made from bench/results by bench/results/table --write. Do not edit. -->

This page has the current measurements of rpcnet, beside its peers. [What falls short](#what-falls-short) lists the losses, [Method](#method) explains how the figures were made, and [Results](#results) has the tables. To measure your own nodes, see [tune.md](tune.md#load-tests).

![Calls per CPU second by calls in flight, and payload per CPU second by payload size, for rpcnet, the Rust crate, s2n-quic and gRPC](benchmarks.svg)

## What falls short

### Where a peer is better

These rows are computed from the tables below. They are the comparisons of throughput, median latency, time, memory and traffic that rpcnet loses. The factor is the peer's lead, by medians. `(~)` marks a lead within the spread of the rounds. gRPC is called by its own client, so its factors compare whole stacks. Large calls lose because rpcnet pays for the driver, for QUIC and for encryption once for each datagram, and copies each body on its way; TCP hands the kernel far larger pieces.

{markdown(["benchmark", "case", "figure", "who leads, and by how much"], (row for table in tables for row in losses(table)))}

### Targets that are missed

The targets are the project's own. `bench/compare --profile` shows where the time goes.

{markdown(["what", "measured", "target", "cause"], target_rows())}

## Method

| server | what it is |
|---|---|
| rpcnet | A node with one lcore and the default configuration. `bench/run` uses the profile-guided build that is shipped |
| Rust crate | The server of the crate `rpcnet` 0.1.0 |
| s2n-quic | A plain echo on s2n-quic, the QUIC library of that crate, without an RPC layer |
| gRPC | An echo on gRPC C++ with TLS |

Unless a section says otherwise, the method is `echo`, the payload is 32 bytes, and the driver is `af_packet` on a veth pair. The server has one core and the client has the other. The client is `rpcnet-bench`, except for gRPC. The load is a closed loop: each response starts the next call.

The servers take turns within each round. A cell shows the median of the rounds, with the lowest and highest in parentheses, or a dash if there is no result. The machine was virtual, and had other work. So compare the figures within one table, and not between tables.

- **Per CPU second** divides the calls by the CPU time of all the server's processes. That includes the time in which a node busy-polls.
- **Per busy second** counts only the loop iterations that found work. It estimates what a core can do when its clients keep it saturated.
- **Per second** is the rate by the wall clock, which the client often limits.

{markdown(["program", "commit", "date", "machine", "rounds", "load average before"], conditions())}

For the two simulations, the commit is the one that stored their results.

### What the figures leave out

- **Tail latency under open load is not shown**, because the benchmark distorts it. It runs `rpcnetctl stats` twice within each measured second, for rpcnet alone, on the cores that the node and the client need. That delays more than 1 % of the calls, and so sets the p99. Targets that depend on these values are not judged.
- No figure comes from a real network card, a lossy link, or a node with more than one lcore.
- The kernel delivers a packet over a veth pair in the sender's CPU time. So no server is charged for that part of receiving.
- Where clients call several workers, a latency is the mean of the workers' values, weighted by calls.
{gaps}

## Results

{sections}"""


# ---- the plot ----

# The plot has a background of its own, so it is legible even where its viewer's theme is not the system's.
STYLE = """
.back { fill: #fff }
text { font: 14px sans-serif; fill: #1f2328 }
.title { font-weight: bold }
.grid { stroke: #d8dee4 }
.line { fill: none; stroke-width: 2 }
.spread { stroke-width: 1.5 }
.node { stroke: #2f7fe0; fill: #2f7fe0 }
.node .line { stroke-width: 3.5 }
.published { stroke: #d9730d; fill: #d9730d }
.published .line { stroke-dasharray: 8 4 }
.s2n-quic { stroke: #1a9e77; fill: #1a9e77 }
.s2n-quic .line { stroke-dasharray: 2 3 }
.grpc { stroke: #c060b8; fill: #c060b8 }
@media (prefers-color-scheme: dark) { .back { fill: #0d1117 } text { fill: #e6edf3 } .grid { stroke: #30363d } }
"""
TITLE, LEGEND = 36, 36  # heights, in pixels


def panel(left: int, title: str, x_title: str, cases: stored.Cases, in_megabytes: bool) -> str:
    """Calls per CPU second over the number in each case's name, or their payload if that number is a size."""
    def point(x: int, figures: dict[str, dict[str, float]]) -> tuple[int, Figure]:
        scale = x / 1e6 if in_megabytes else 1
        return x, Figure(**{k: v * scale for k, v in figures[PER_CPU.key].items()})

    series = [(who, name, False, [point(int(case), ways[who]) for case, ways in cases.items() if who in ways]) for who, name in SERVERS.items()]
    drawn = lines(title, x_title, series, stored.octets if in_megabytes else short, how=lambda f: spread(vars(f), count), linear_y=in_megabytes)
    placed = drawn.replace("<svg ", f'<svg x="{left}" y="{TITLE}" width="{WIDTH}" height="{HEIGHT}" ', 1)
    return f'<text class="title" x="{left + WIDTH // 2}" y="26" text-anchor="middle">{title}</text>\n{placed}'


def plot() -> str:
    parts, width, height = stored.of_run(), 2 * WIDTH, TITLE + HEIGHT + LEGEND
    y = height - LEGEND // 2
    legend = [f'<g class="{who}"><path class="line" d="M{190 + 160 * i} {y}h36"/></g><text x="{234 + 160 * i}" y="{y + 5}">{name}</text>'
              for i, (who, name) in enumerate(SERVERS.items())]
    return "\n".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" viewBox="0 0 {width} {height}">',
        f'<style>{STYLE}</style>\n<rect class="back" width="{width}" height="{height}" rx="6"/>',
        panel(0, "32-byte calls per CPU second (log scale)", "calls in flight", parts["outstanding"], False),
        panel(WIDTH, "MB of payload echoed per CPU second", "payload of a call, 16 in flight", parts["payloads"], True),
        *legend, "</svg>\n"])
