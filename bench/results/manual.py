"""What the manual says about speed, from the stored results: the README's figures,
docs/benchmarks.md, and its plot. Also targets.md, with the project's own targets."""
import re
import runpy
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path

import stored
from charts import HEIGHT, WIDTH, lines, short
from figures import Figure, count, markdown, spread
from stored import HERE, NODE, P50, PEERS, PER_CPU, Table, read
from targets import LIBRARY_TARGETS, targets

SERVERS = {**NODE, **PEERS}


def link(title: str) -> str:
    anchor = re.sub(r"[^\w\- ]", "", title.lower()).replace(" ", "-")
    return f"[{title}](#{anchor})"


# ---- the README ----

# The title of a row, its subject in a sentence, and where its figure is.
HEADLINE = (
    ("32-byte calls per CPU second, 64 in flight", "small calls", "outstanding", "64", PER_CPU),
    ("100 KB calls, Gbit per CPU second", "large calls", "payloads", "100000", stored.GBIT_PER_CPU),
    ("1,000 clients, calls per CPU second", "calls from 1,000 clients", "clients", "1000", PER_CPU),
    ("Median latency, one call in flight", "latency", "outstanding", "1", P50),
    ("Memory of an idle connection", "idle memory", "memory", "idle connection", stored.MEMORY),
    ("Handshakes per CPU second", "handshakes", "handshakes", "16", PER_CPU),
)


def listed(words: Sequence[str]) -> str:
    return " and ".join(filter(None, [", ".join(words[:-1]), words[-1]]))


def headline() -> str:
    """Where rpcnet leads and where it does not, and the README's table with the best value of each row in bold."""
    run, rows = read("run.json"), []
    won: list[str] = []
    lost: list[str] = []
    for what, subject, part, case, q in HEADLINE:
        values = {who: figures[q.key]["median"] for who, figures in run["medians"].get(part, {}).get(case, {}).items() if who in SERVERS}
        best = (max if q.more_is_better else min)(values.values(), default=None)
        cells = {who: f"**{q.show(value)}**" if value == best else q.show(value) for who, value in values.items()}
        rows.append([what, *(cells.get(who, "-") for who in SERVERS)])
        if values.keys() - NODE.keys():
            (won if values.get("node") == best else lost).append(subject)
    verdict = " ".join(f"{start} {listed(subjects)}." for start, subjects in (("In this table rpcnet leads in", won), ("A peer is better in", lost)) if subjects)
    return (f"{verdict}\n\n{markdown(['', *SERVERS.values()], rows)}\n\n"
            f"Medians of `bench/run` for [the build of {run['date']}](docs/benchmarks.md#method), on {run['cores']} cores of {run['cpu']}, over a veth pair. "
            "The best value is bold, and a dash means that it was not measured.\n")


# ---- what falls short ----

CONTEXT_MOST_PCT = 20  # the target for the cost of a full context

# Where the time goes, by the start of the command and the text of a missed target.
CAUSES = {
    "bench/guard/run": "Decrypting the longer request takes nearly half of these, and reading the context over a third.",
    "bench/run --only vhost_user 100 KB": "DPDK's copies to and from the other core's memory take about a third of the time.",
    "bench/run --only handshakes": "OpenSSL takes over 40 % of the time, and the key exchange about 12 %.",
    "bench/run --only guide": "The clients and eleven nodes share two cores.",
    "bench/run --only client librpcnet, 64": "About half of the client's time is spent in the kernel.",
    "bench/run --only rust_app": "Node and application share a core, and switch at least twice for each 64 calls. The kernel takes nearly half of the time.",
    "bench/ports vhost_user": "Our port copies each packet, and writes its headers and checksums.",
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


def against_grpc(tables: Sequence[Table]) -> str:
    """Says where gRPC leads, and where it was measured at all. A missing row could mean either."""
    def names_grpc(text: str) -> bool:
        return "grpc" in text.lower()

    measured = [table for table in tables if any(names_grpc(who) and who in table.peers for ways in table.cases.values() for who in ways)]
    leads = [link(table.title) for table in measured if any(names_grpc(row[-1]) for row in losses(table))]
    return f"gRPC was measured only in {listed([link(table.title) for table in measured])}. It leads in {listed(leads) if leads else 'none of them'}."


def use_of_cores() -> dict[str, str]:
    """For each target of bench/run that rests on one load of ours: how busy its two ends were."""
    parts, texts = stored.of_run(), {}
    for row in targets(parts):
        ours = [parts[part][case][who] for part, case, who in set(row.get("from", ())) if who in stored.BY_MTU]
        if len(ours) == 1 and "busy_pct" in ours[0]:
            m = {key: f"{min(figure['median'], 100):.0f} %" for key, figure in ours[0].items()}
            client = f" The client was busy for {m['client_busy_pct']}." if "client_busy_pct" in m else ""
            texts[row["what"]] = f"The node ran for {m['cpu_pct']} of the time, and was busy for {m['busy_pct']}.{client}"
    return texts


def target_summary() -> str:
    run = read("run.json")
    verdicts = [row["met"] for row in targets(run["medians"], run["left_out"], rounds=run["rounds_of"])]
    counts = [f"{verdicts.count(v)} {v or 'not measured'}" for v in ("met", "missed", "failed", None) if v in verdicts]
    return f"`bench/run` has {len(verdicts)} of them: {listed(counts)}."


def met_targets() -> Iterator[list[str]]:
    run = read("run.json")
    return ([row["what"], row["found"], row["aim"]] for row in targets(run["medians"], run["left_out"], rounds=run["rounds_of"]) if row["met"] == "met")


def missed_targets() -> Iterator[tuple[str, str, str, str]]:
    """Yields (command, what, measured, target). Each bench declares its own targets."""
    medians, rounds = ({part: of(part) for part in stored.OWN_FILES} for of in (stored.medians_of, stored.rounds_of))
    for row in (*targets(stored.of_run(), read("run.json")["left_out"], rounds=read("run.json")["rounds_of"]), *targets(medians, (), LIBRARY_TARGETS, rounds)):
        if row["met"] in ("missed", "failed"):
            yield f"bench/run --only {row['part']}", row["what"], row["found"] or "the load failed", row["aim"]
    for case, (key, least) in runpy.run_path(str(HERE.parent / "overload"))["LEAST_PCT"].items():
        for way, figures in stored.job_cases().get(case, {}).items():
            if way in stored.JOB_WAYS and figures[key]["median"] < least:
                yield "bench/overload", f"slow handlers, {way}, load {case}: answered in time", spread(figures[key], "{:.1f} %".format), f"at least {least} %"
    bars = runpy.run_path(str(HERE.parent / "ports"))["bars"]
    drivers = {driver: {load: {key: f["median"] for key, f in figures.items()} for load, figures in loads.items()}
               for driver, loads in read("ports.json")["medians"].items()}
    for driver in drivers:
        for what, value, order, bound in bars(driver, drivers):
            if value < bound if order == ">=" else value > bound:
                yield "bench/ports", f"{driver}, {what}", f"{value:.3g}", f"{'at least' if order == '>=' else 'at most'} {bound}"
    lines = (line.split() for line in (HERE.parent / "guard/limits.txt").read_text().splitlines() if not line.startswith("#"))
    counted = {words[0]: int(words[1]) for words in lines}
    more_pct = 100 * (counted["context_64/server"] / counted["unary_64/server"] - 1)
    if more_pct > CONTEXT_MOST_PCT:
        yield ("bench/guard/run", "a deadline, a trace and 100 bytes of metadata: further instructions of the node for each of 64 small calls",
               f"{more_pct:.0f} %", f"at most {CONTEXT_MOST_PCT} %")
    for row in read("cluster.jsonl"):
        known = row.get("everyone", {})
        if row["variant"] == "ours" and known.get("missed"):
            yield ("bench/cluster/run", f"{row['nodes']:,} nodes, scenario `{row['scenario']}`: membership changes that did not reach every member in time",
                   f"{known['missed']} of {known['missed'] + known['n']}", "0")


def target_rows() -> Iterator[list[str]]:
    last, cores = "", use_of_cores()
    for command, what, found, aim in missed_targets():
        cause = next((text for start, text in CAUSES.items() if f"{command} {what}".startswith(start)), cores.get(what, ""))
        yield [what, found, aim, "The same." if cause and cause == last else cause]
        last = cause


# ---- the page ----

FILES = (("run.json", "bench/run"), *((name, f"bench/run --only {part}") for part, name in stored.OWN_FILES.items()),
         ("ports.json", "bench/ports"), ("jobs.json", "bench/overload"))
SIMULATIONS = (("farm.json", "bench/micro/balance_farm"), ("directors.json", "bench/micro/balance_farm --directors 16"),
               ("cluster.jsonl", "bench/cluster/run"))


def conditions() -> Iterator[list[str]]:
    """In run.json, "repeated" has the conditions of each part whose figures come from a later run."""
    runs = [(command, read(name)) for name, command in FILES]
    runs[1:1] = [(f"bench/run --only {part}", r) for part, r in read("run.json").get("repeated", {}).items()]
    for command, r in runs:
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
    text = f"{table.method} Command: `{table.command}`.".lstrip()
    return f"### {table.title}\n\n{text}\n\n{markdown(['', table.case_title, *columns.values()], rows)}\n"


def left_out() -> Iterator[str]:
    run = read("run.json")
    yield from dict.fromkeys(f"- {'Failed in one round or more' if one['failed'] else 'Not measured'}: {one['what'].replace('published', 'Rust crate')} ({one['why']})."
                             for one in run["left_out"])
    for part, cases in run["medians"].items():
        for case, ways in cases.items():
            for who, figures in ways.items():
                if failed := figures.get("errors", {}).get("max"):
                    yield f"- In {part}, {case}, {who}, up to {failed:,.0f} calls of a round failed, and are not counted."


def targets_page() -> str:
    run = read("run.json")
    compared = "\n".join(section(replace(table, method="")) for table in stored.tables() if table.peers.keys() & stored.EARLIER.keys())
    earlier = f"""
## Against the earlier build

The earlier build is a node of the build {Path(run['earlier']).name}, named with `--earlier`. It is called by the same client as rpcnet.

{compared}""" if run["earlier"] else ""
    return f"""# Targets

<!-- Made from bench/results by bench/results/table --write. Do not edit. -->

This page compares the stored results with the project's own targets. [benchmarks.md](../../docs/benchmarks.md) has the method, the commits and the peers.

{target_summary()} A target is judged by its median. A ratio of two servers is taken within each round; other ratios have the widest spread that the rounds allow. `bench/compare --profile` shows where the time goes.

## Targets that are missed

{markdown(["what", "measured", "target", "note"], target_rows())}

## Targets that are met

{markdown(["what", "measured", "target"], met_targets())}
{earlier}"""


def page() -> str:
    run = read("run.json")
    tables = [replace(table, peers={who: name for who, name in table.peers.items() if who not in stored.EARLIER}) for table in stored.tables()]
    echo, receive = (spread(run["aead_limit"][f"{way}_gbit_per_s"], count) for way in ("echo", "receive"))
    gaps, sections = "\n".join(left_out()), "\n".join(map(section, tables))
    return f"""# Benchmarks

<!-- Made from bench/results by bench/results/table --write. Do not edit. -->

This page has the latest stored measurements of rpcnet, beside its peers. Most are of commit {run['commit']} of {run['date']}, and [the table of runs](#method) names the commit of each. They include no later change; [limits.md](limits.md#known-weaknesses) names the costs that are known to be missing.

[What falls short](#what-falls-short) lists the losses, [Method](#method) explains how the figures were made, and [Results](#results) has the tables. To measure your own nodes, see [tune.md](operations/tune.md#load-tests).

![Calls per CPU second by calls in flight, and payload per CPU second by payload size, for rpcnet, the Rust crate, s2n-quic and gRPC](benchmarks.svg)

## What falls short

These rows are computed from the tables below. They are the comparisons of throughput, median latency, p99 under open load, time, memory and traffic that rpcnet loses. The factor is the peer's lead, by medians. `(~)` marks a lead within the spread of the rounds.

{against_grpc(tables)} It is called by its own client, so its figures compare whole stacks.

{markdown(["benchmark", "case", "figure", "who leads, and by how much"], (row for table in tables for row in losses(table)))}

## Method

| server | what it is |
|---|---|
| rpcnet | A node with one lcore and the default configuration. `bench/run` uses the profile-guided build that is shipped |
| Rust crate | The server of the crate `rpcnet` 0.1.0 |
| s2n-quic | A plain echo on s2n-quic, the QUIC library of that crate, without an RPC layer |
| gRPC | An echo on gRPC C++ with TLS |

Unless a section says otherwise, the method is `echo`, the payload is 32 bytes, and the driver is `af_packet` on a veth pair with an MTU of 1500. The server has one core and the client has the other. The client is `rpcnet-bench`, except for gRPC. The load is a closed loop: each response starts the next call.

In `bench/run`, each connection has a UDP port of its own, and all servers are sampled alike. The client connects and warms up first. The server's CPU time is read just before and just after the measured time, and the benchmark sleeps in between. Loads with few calls or many clients have rounds of up to four times the length below.

The servers take turns within each round. A cell shows the median of the rounds, with the lowest and highest in parentheses, or a dash if there is no result. The machine was virtual, and had other work. So compare the figures within one table, and not between tables.

- **Per CPU second** divides the calls by the CPU time of all the server's processes. That includes the time in which a node busy-polls.
- **Per busy second** counts only the loop iterations that found work. It estimates what a core can do when its clients keep it saturated.
- **Per second** is the rate by the wall clock, which the client often limits.
- **Client busy** is the share of the time in which `rpcnet-bench` had work. Above 90 %, the client is the limit.
- **Gbit** counts the payload in one direction, without headers. An echo moves as much in the other direction.
- **The AES-GCM limit** is what the server's core could move if it only decrypted and encrypted datagrams of 1,400 bytes. It is measured in each round of the loads that show it, and the median of the run counts: {echo} Gbit/s for an echo, and {receive} Gbit/s for decryption alone. A share of it is by CPU time.

{markdown(["program", "commit", "date", "machine", "rounds", "load average before"], conditions())}

For the two simulations, the commit is the one that stored their results.

### What the figures leave out

- No figure comes from a real network card, a lossy link, or a node with more than one lcore.
- The kernel delivers a packet over a veth pair in the sender's CPU time. So no server is charged for that part of receiving, and each is charged for the delivery of its responses.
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


def panel(left: int, title: str, x_title: str, cases: stored.Cases, in_gigabits: bool) -> str:
    """Calls per CPU second over the number in each case's name, or their payload if that number is a size."""
    def point(x: int, figures: dict[str, dict[str, float]]) -> tuple[int, Figure]:
        scale = 8 * x / 1e9 if in_gigabits else 1
        return x, Figure(**{k: v * scale for k, v in figures[PER_CPU.key].items()})

    series = [(who, name, False, [point(int(case), ways[who]) for case, ways in cases.items() if who in ways]) for who, name in SERVERS.items()]
    drawn = lines(title, x_title, series, stored.octets if in_gigabits else short, how=lambda f: spread(vars(f), count), linear_y=in_gigabits)
    return titled(left, title, drawn)


def titled(left: int, title: str, drawn: str) -> str:
    placed = drawn.replace("<svg ", f'<svg x="{left}" y="{TITLE}" width="{WIDTH}" height="{HEIGHT}" ', 1)
    return f'<text class="title" x="{left + WIDTH // 2}" y="26" text-anchor="middle">{title}</text>\n{placed}'


def sheet(panels: Sequence[str], names: dict[str, str], style: str) -> str:
    """Two panels above a legend. names: of the series, by their classes."""
    width, height = 2 * WIDTH, TITLE + HEIGHT + LEGEND
    x, y = 510 - 80 * len(names), height - LEGEND // 2
    legend = [f'<g class="{who}"><path class="line" d="M{x + 160 * i} {y}h36"/></g><text x="{x + 44 + 160 * i}" y="{y + 5}">{name}</text>'
              for i, (who, name) in enumerate(names.items())]
    return "\n".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" viewBox="0 0 {width} {height}">',
        f'<style>{style}</style>\n<rect class="back" width="{width}" height="{height}" rx="6"/>', *panels, *legend, "</svg>\n"])


def plot() -> str:
    parts = stored.of_run()
    return sheet([panel(0, "32-byte calls per CPU second (log scale)", "calls in flight", parts["outstanding"], False),
                  panel(WIDTH, "Gbit of payload echoed per CPU second", "payload of a call, 16 in flight", parts["payloads"], True)], SERVERS, STYLE)


def overload_plot() -> str:
    classes = {"direct": "node", "forwarded": "node far", "grpcio": "grpc", "haproxy": "published", "haproxy-tuned": "s2n-quic"}
    names, cases = stored.JOB_WAYS | stored.JOB_PEERS, stored.job_cases()

    def by_load(left: int, title: str, key: str) -> str:
        series = [(classes[who], name, False, [(float(load), Figure(**ways[who][key])) for load, ways in cases.items() if key in ways.get(who, {})])
                  for who, name in names.items()]
        return titled(left, title, lines(title, "offered load, times the capacity", series, how=lambda f: spread(vars(f), count), linear_y=True))

    return sheet([by_load(0, "Answered in time, % of the capacity", "goodput_pct"), by_load(WIDTH, "Mean time until a call fails, ms", "failure_ms")],
                 {classes[who]: name for who, name in names.items()}, STYLE + ".far .line { stroke-dasharray: 6 5 }\n")
