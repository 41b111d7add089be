"""The plots of the manual, as SVG files."""
from collections.abc import Sequence
from itertools import accumulate
from typing import Any

import further_tables
from charts import HEIGHT, WIDTH, lines, short_time
from figures import Figure, count, spread, time_of
from stored import NODE, PEERS, PER_CPU, Run, octets
from targets import PROXIES, RATE_PEERS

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
.haproxy { stroke: #d1434b; fill: #d1434b }
.nginx { stroke: #7d8590; fill: #7d8590 }
.nginx .line { stroke-dasharray: 8 4 }
.variant .line { stroke-dasharray: 6 5 }
@media (prefers-color-scheme: dark) { .back { fill: #0d1117 } text { fill: #e6edf3 } .grid { stroke: #30363d } }
"""
SERVERS = {**NODE, **PROXIES, **PEERS}
# The classes of a series, where they differ from its key. A variant has its server's colour, and is dashed.
CLASSES = {"direct": "node", "forwarded": "node variant", "gateway": "s2n-quic", "grpcio": "grpc", "haproxy-tuned": "haproxy variant", "haproxy, tuned": "haproxy variant",
           "haproxy, grpc": "haproxy", "nats": "s2n-quic variant", "nats, asap": "s2n-quic"}
SIZE_AXIS = "payload of a call, 16 in flight"
TITLE, LEGEND = 36, 36  # heights, in pixels


def panel(left: int, title: str, x_title: str, by_size: dict[int, dict[str, Any]], in_gigabits: bool) -> str:
    """Calls per CPU second over the payload's size, or the Gbit of their payload."""
    def point(size: int, figures: dict[str, dict[str, float]]) -> tuple[int, Figure]:
        scale = 8 * size / 1e9 if in_gigabits else 1
        rate = figures[PER_CPU.key]
        return size, Figure(scale * rate["median"], scale * rate["min"], scale * rate["max"])

    series = [(CLASSES.get(who, who), name, False, points) for who, name in SERVERS.items() if (points := [point(size, ways[who]) for size, ways in by_size.items() if who in ways])]
    if not series:
        return no_result(left, title)
    return titled(left, title, lines(title, x_title, series, octets, how=lambda f: spread(vars(f), count), linear_y=in_gigabits))


def no_result(left: int, title: str) -> str:
    return f'<text x="{left + WIDTH // 2}" y="{TITLE + HEIGHT // 2}" text-anchor="middle">{title}: no result</text>'


def titled(left: int, title: str, drawn: str) -> str:
    placed = drawn.replace("<svg ", f'<svg x="{left}" y="{TITLE}" width="{WIDTH}" height="{HEIGHT}" ', 1)
    return f'<text class="title" x="{left + WIDTH // 2}" y="26" text-anchor="middle">{title}</text>\n{placed}'


def sheet(panels: Sequence[str], names: dict[str, str]) -> str:
    """Two panels above a legend. names: of the series, by their keys."""
    width, height = 2 * WIDTH, TITLE + HEIGHT + LEGEND
    *starts, end = accumulate((60 + 8 * len(name) for name in names.values()), initial=0)
    x, y = (width - end) // 2, height - LEGEND // 2
    legend = [f'<g class="{CLASSES.get(who, who)}"><path class="line" d="M{x + start} {y}h36"/></g><text x="{x + start + 42}" y="{y + 5}">{name}</text>'
              for start, (who, name) in zip(starts, names.items(), strict=True)]
    return "\n".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" viewBox="0 0 {width} {height}">',
        f'<style>{STYLE}</style>\n<rect class="back" width="{width}" height="{height}" rx="6"/>', *panels, *legend, "</svg>\n"])


def run_plot(run: Run) -> str:
    path, payloads = (run["medians"].get(part, {}) for part in ("path", "payloads"))
    forwarded = {size: path.get(f"1x16, {octets(size)}", {}) for size in (1000, 10_000, 100_000)}
    direct = {int(size): ways for size, ways in payloads.items()}
    drawn = {who: name for who, name in SERVERS.items() if any(who in ways for ways in (*forwarded.values(), *direct.values()))}
    return sheet([panel(0, "Calls forwarded per CPU second (log scale)", SIZE_AXIS, forwarded, False),
                  panel(WIDTH, "Built-in echo beside handlers: Gbit per CPU second", SIZE_AXIS, direct, True)], drawn)


def latency_plot(run: Run) -> str:
    names, cases = NODE | RATE_PEERS, run["medians"].get("rate", {})

    def by_rate(left: int, title: str, key: str) -> str:
        series = [(CLASSES.get(who, who), name, False, points) for who, name in names.items()
                  if (points := [(int(per_s), Figure(**ways[who][key])) for per_s, ways in cases.items() if who in ways])]
        return titled(left, title, lines(title, "calls that 1,000 clients offer a second", series, y_text=short_time, how=lambda f: spread(vars(f), time_of))) if series else no_result(left, title)

    return sheet([by_rate(0, "Through a director, proxy or broker: p99", "p99_us"), by_rate(WIDTH, "The same: p90", "p90_us")], names)


def overload_plot() -> str:
    names = further_tables.JOB_WAYS | further_tables.HANG_UP_WAYS | further_tables.JOB_PEERS

    def by_load(left: int, title: str, file: str) -> str:
        cases = further_tables.job_cases(file)
        series = [(CLASSES.get(who, who), name, False, points) for who, name in names.items()
                  if (points := [(float(load), Figure(**ways[who]["goodput_pct"])) for load, ways in cases.items() if "goodput_pct" in ways.get(who, {})])]
        return titled(left, title, lines(title, "offered load, times the capacity", series, how=lambda f: spread(vars(f), count), linear_y=True))

    return sheet([by_load(0, "With a deadline: goodput, % of the capacity", "jobs.json"), by_load(WIDTH, "Clients that hang up: goodput, %", "hang-up.json")], names)
