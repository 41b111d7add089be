"""The page that bench/run writes: one file, without scripts, from the JSON of a run."""
from html import escape
from pathlib import Path

import gossip
from charts import lines, short, short_time
from figures import Figure, count, spread, time_of, was_idle
from targets import PATH_PEERS, PROXIES, RATE_PEERS, WAYS, claims, octets, of_run, percent, times

NAMES = {"node": "this node", "published": "Rust crate", "s2n-quic": "s2n-quic alone", "grpc": "gRPC C++, TLS", "forwarded": "through our director", "quic": "QUIC and TLS",
         "calls": "with RPC", "straight": "worker alone", "beside": "worker beside its client", "jumbo": "this node, MTU 9000", "earlier": "earlier build",
         "udp": "this node, driver udp", "aead": "AES-GCM alone", "guide": "guide of the Rust crate", **PROXIES, **PATH_PEERS,
         "tick": "this node, lcores.tick", "bbr": "this node, BBR", "grpc, bbr": "gRPC C++, BBR"}
BUSY = "this node, busy time"
DASHED = ("forwarded", "jumbo")  # in the colour of the node

# ---- plots ----

PER_CORE = [("node", "rps_per_busy_core", BUSY)] + [(who, "rps_per_core", NAMES[who]) for who in ("node", "published", "s2n-quic", "grpc", *PROXIES)]
PEERS = ("node", "published", "s2n-quic", "grpc")
# Each plot: its title, the title of the x axis, the part of the run, [(server, figure, name)], the
# functions that format x labels, y labels and a point's value, and whether the axes are linear.
PLOTS = (
    ("Latency against load: p50", "calls offered a second", "load", [(who, "p50_us", NAMES[who]) for who in PEERS], short, short_time, time_of, False),
    ("Latency against load: p99", "calls offered a second", "load", [(who, "p99_us", NAMES[who]) for who in PEERS], short, short_time, time_of, False),
    ("The whole path with 1,000 clients: p99", "calls offered a second", "rate", [(who, "p99_us", NAMES[who]) for who in ("node", *RATE_PEERS)], short, short_time, time_of, False),
    ("Calls per core and second, by calls in flight", "calls in flight on one connection", "outstanding", PER_CORE, short, short, count, False),
    ("Calls per core and second, by connections", "connections, 16 calls in flight on each", "connections", PER_CORE, short, short, count, False),
    ("Calls per core and second, by size", "bytes of the request, and of the answer", "payloads", PER_CORE, short, short, count, False),
    ("Gbit/s of payload per core, by size", "bytes of the request, and of the answer", "payloads", [(who, "gbit_per_core", NAMES[who]) for who in ("jumbo", *PEERS)], short, short, count, False),
    ("Calls a second, by workers", "workers of one director, all on the same cores", "guide",
     [("forwarded", "rps", "this node, through its director"), ("node", "rps", "this node, called directly"), ("published", "rps", "Rust crate, called directly")], short, short, count, True),
)


def series(cases, wanted):
    """Yields the series for charts.lines. The name of a case gives its x value: "16", or
    "4 workers"."""
    for who, figure, name in wanted:
        places = [(float(case.removesuffix(" workers")), ways[who]) for case, ways in cases.items() if case.removesuffix(" workers").isdigit() and ways.get(who, {}).get(figure, {}).get("min")]
        if places:
            yield "node" if who in DASHED else who.partition(",")[0], name, name == BUSY or who in (*DASHED, "nats, asap"), sorted((x, Figure(**m[figure])) for x, m in places)


def legend(all_series):
    return "".join(f'<span class="{colour}{" dashed" if dashed else ""}"><i></i>{escape(name)}</span>' for colour, name, dashed, _ in all_series)


def plot(title, x_title, all_series, x_text=short, y_text=short, how=count, linear=False):
    drawn = lines(title, x_title, all_series, x_text, y_text, lambda f: spread(vars(f), how), linear)
    return f'<figure><figcaption>{escape(title)}</figcaption>{drawn}<p class="legend">{legend(all_series)}</p></figure>'


def plots(medians):
    for title, x_title, part, wanted, *style in PLOTS:
        if all_series := list(series(medians.get(part, {}), wanted)):
            yield plot(title, x_title, all_series, *style)


# title, part, case
BARS = (("Forwarded calls per core and second, 1 KB", "path", "1x16, 1 KB"), ("Forwarded calls per core and second, 1,000 clients", "path", "1000x1, 32 B"),
        ("Calls per core and second, 64 at a time", "outstanding", "64"), ("Items of a stream per core and second", "streams", "256"),
        ("Handshakes per core and second", "handshakes", "16"), ("Calls per core and second, 1,000 clients", "clients", "1000"))


def bar_chart(title, found):
    """found: [(class of the colour, name, is dashed, Figure)]."""
    most = max(f.median for *_, f in found) or 1
    rows = "".join(f'<dt>{escape(name)}<b>{spread(vars(f), count)}</b></dt><dd class="{colour}{" dashed" if dashed else ""}"><i style="width:{100 * f.median / most:.1f}%"></i></dd>'
                   for colour, name, dashed, f in found)
    return f"<figure><figcaption>{title}</figcaption><dl>{rows}</dl></figure>"


def bars(medians):
    for title, part, case in BARS:
        ways = medians.get(part, {}).get(case, {})
        if found := [(who.partition(",")[0], name, name == BUSY, Figure(**ways[who][figure])) for who, figure, name in PER_CORE if figure in ways.get(who, {})]:
            yield bar_chart(title, found)


def gossip_plots(path):
    records = gossip.read(path)
    by_size = "".join(plot(title, "nodes", all_series) for title, all_series in gossip.by_size(records))
    return "".join(f'<section class="plots">{some}</section>' for some in (by_size, "".join(bar_chart(*chart) for chart in gossip.wrong_verdicts(records))))


# ---- tables ----

# For each figure: the title of its column, and the function that formats a value.
COLUMNS = {
    "gbit_per_s": ("Gbit/s", count), "gbit_per_core": ("Gbit/s per core", count), "aead_pct": ("of AES-GCM alone", percent), "other_per_s": ("other work a second", count), "beside_per_s": ("large calls a second", count),
    "rps": ("per second", count), "rps_per_core": ("per core", count), "rps_per_busy_core": ("per busy core", count), "p50_us": ("p50", time_of), "p90_us": ("p90", time_of), "p99_us": ("p99", time_of),
    "p999_us": ("p99.9", time_of), "errors": ("errors", "{:.0f}".format), "cpu_pct": ("server's core", percent), "busy_pct": ("busy", percent), "client_cpu_pct": ("client's core", percent),
    "client_busy_pct": ("client busy", percent), "busy_ns": ("busy time", "{:.0f} ns".format), "by_application_ns": ("by an application", "{:.0f} ns".format), "application_pct": ("against built-in", percent),
    "added_p50_us": ("it adds, p50", time_of), "added_p99_us": ("it adds, p99", time_of),
    "bytes_each": ("memory", octets), "worker_mb": ("a worker's memory", "{:.0f} MB".format),
    "worker_busy_pct": ("worker busy", percent), "sleeps_per_s": ("sleeps a second", count), "offered": ("offered", count), "goodput": ("served", count), "refused": ("refused", count),
    "refused_p50_us": ("a refusal, p50", time_of), "refused_p99_us": ("a refusal, p99", time_of), "not_sent": ("not sent", count), "timeouts": ("timeouts", "{:.0f}".format),
    "rps_per_cpu": ("per CPU second", count), "client_us": ("client's CPU", time_of), "service_us": ("service's CPU", time_of), "node_us": ("node's CPU", time_of),
    "director_us": ("director's CPU", time_of), "director_user_us": ("in user space", time_of), "worker_us": ("worker's CPU", time_of), "application_us": ("application's CPU", time_of),
    "servers_us": ("all servers' CPU", time_of), "capacity": ("capacity", count), "busiest_pct": ("busiest lcore", percent), "heap_bytes_each": ("heap", octets),
    "backend_us": ("worker and application", time_of), "director_busy_us": ("director busy", time_of), "director_frames": ("frames that it sends", count),
    "best_second_us": ("best second", time_of), "worst_second_us": ("worst second", time_of), "swing": ("worst against best", times),
    "mbit_per_s": ("Mbit/s", count), "link_pct": ("of the link", percent), "dropped_pct": ("dropped by its queue", percent), "emulator_late_us": ("emulator's own delay", time_of),
    "bytes": ("bytes", "{:,.0f}".format), "encode_us": ("encode", "{:.2f} us".format), "kept_us": ("into a kept buffer", "{:.2f} us".format), "decode_us": ("decode", "{:.2f} us".format),
}


def table(titles, rows, kind="wide"):
    """kind: "wide", or "stack": on a phone each cell then gets its own line."""
    body = "".join("<tr>" + "".join(f'<td data-of="{title}">{cell}</td>' for title, cell in zip(titles, row)) + "</tr>" for row in rows)
    return f'<div class="{kind}"><table><thead><tr>{"".join(f"<th>{t}</th>" for t in titles)}</tr></thead><tbody>{body}</tbody></table></div>'


def figure_rows(cases):
    """The titles and rows of a part's table: each median with its spread."""
    shown = [k for k in COLUMNS if any(k in m for ways in cases.values() for m in ways.values())]
    rows = [[escape(case), escape(NAMES.get(who, who)), *(spread(m[k], COLUMNS[k][1]) if k in m else "" for k in shown)] for case, ways in cases.items() for who, m in ways.items()]
    return ["load", "server", *(COLUMNS[k][0] for k in shown)], rows


def aims(found):
    for row in of_run(found):
        yield [escape(row["what"]), row["found"] or f'<small>bench/run --only {row["part"]}</small>', row["aim"], f'<b class="{row["met"] or "open"}">{row["met"] or "not measured"}</b>']


def claimed(medians):
    for what, claim, ways in claims(medians):
        yield [escape(what), escape(claim), *("" if not way else way[0] if way[1] else f'{way[0]} <b class="missed">missed</b>' for way in ways)]


# ---- the page ----

LEFT_OUT = (
    "Network cards and wires: client and server are on one machine, joined by a virtual or an emulated link, each with a core of its own. Clusters share all cores with their clients.",
    "How calls are spread over time within a cluster: where clients call several workers, latencies are the means of the workers', weighted by calls.",
    "What the kernel does for a server while its client's process runs, such as delivery over the virtual link. It is in no server's processor time.",
    "An application: in the plots of one server, a node answers with its built-in echo, while the peers run a handler. The part handlers compares equal work.",
    "gRPC and NATS have their own clients, and the proxies have h2load. So a ratio to them compares whole stacks. All others are called by the same client, rpcnet-bench, with a UDP port for each connection.",
    "Headers: Gbit/s count the payload, in one direction. The limit of AES-GCM alone is the median of its rounds in the whole run, on datagrams of 1,400 bytes.",
    "A node polls while it waits, which counts as processor time. Busy time counts only the turns that found work: it shows what a core can do when its clients are fast enough.",
)


def conditions(found):
    load = found["load_average_before"]
    text = (f'Commit {found["commit"]}, {found["date"]}, {found["cores"]} cores of {found["cpu"]}, Linux {found["kernel"]}. '
            + (f'Medians of {found["rounds"]} rounds' if found["rounds"] > 1 else "One round") + f' of {found["seconds"]:g} s, with the lowest and the highest; servers took turns.')
    busy = f'<p class="busy">Other work was running on this machine (load average {load:.1f}): compare the figures only with each other.</p>' if not was_idle(found) else ""
    return f"<p>{escape(text)}</p>{busy}"


def failures(medians):
    """Yields a text for each measurement in which calls failed. Failed calls are not in the
    figures."""
    for part, cases in medians.items():
        for case, ways in cases.items():
            for who, m in ways.items():
                if m.get("errors", {"max": 0})["max"]:
                    yield f"<b>{escape(part)}, {escape(case)}, {escape(NAMES.get(who, who))}</b>: up to {m['errors']['max']:,.0f} calls of a round failed, and are not counted"


def page(found, gossip_file):
    medians = found["medians"]
    left_out = [escape(text) for text in LEFT_OUT] + [f'<b>{escape(one["what"])}</b>: {"failed: " if one.get("failed") else ""}{escape(one["why"])}' for one in found["left_out"]] + list(failures(medians))
    parts = "".join(f"<details><summary>{escape(part)}</summary>{table(*figure_rows(cases))}</details>" for part, cases in medians.items())
    style = (Path(__file__).parent / "page.css").read_text(encoding="utf-8")
    return f"""<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>rpcnet: how fast it is</title>
<style>
{style}</style>
<header><h1>How fast rpcnet is</h1>{conditions(found)}</header>
<main>
<section class="plots">{"".join(bars(medians))}{"".join(plots(medians))}</section>
<h2>Targets</h2>
{table(["what", "measured", "target", ""], aims(found), "stack")}
<h2>What the Rust crate's guide claims</h2>
{table(["what", "the guide", *WAYS.values()], claimed(medians), "stack")}
<h2>Gossip, simulated</h2>
<p>These figures are not of this run: bench/cluster/run has written them to {escape(gossip_file.name)}.</p>
{gossip_plots(gossip_file)}
<h2>What this leaves out</h2>
<ul>{"".join(f"<li>{text}</li>" for text in left_out)}</ul>
<h2>All figures</h2>
{parts}
</main>
</html>
"""
