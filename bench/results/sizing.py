"""The block of docs/operations/sizing.md that has figures: the cost of a call by load, the worked example, and the cores for a link."""
from math import ceil

from figures import count, markdown
from packet_loads import CASES
from packet_tables import BUSY, or_no_result
from run_tables import STAGES
from stored import PER_CPU, Run, median
from targets import BULK, CROWD, KILO

# The title of each row, with its case of the part path and who was measured.
LOADS = (
    ("1,000 clients with one call each, 32 B", CROWD, "node"),
    ("The same, with a [tick](tune.md#ticks) of 500 us at the director", CROWD, "tick"),
    ("1,000 clients with one call each, 1 KB", "1000x1, 1 KB", "node"),
    ("1,000 clients with one call each, 10 KB", "1000x1, 10 KB", "node"),
    ("One client with 64 calls in flight, 32 B", "1x64, 32 B", "node"),
    ("One client with 16 calls in flight, 1 KB", KILO, "node"),
    ("One client with 16 calls in flight, 10 KB", "1x16, 10 KB", "node"),
    ("One client with 16 calls in flight, 100 KB", BULK, "node"),
)
# What the example assumes. ASSUMED_PER_S stands in for an lcore's rate if the run has none.
PEAK_PER_S, WORKER_PER_S, ASSUMED_PER_S, CLIENTS, RESPONSE_S = 200_000, 2000, 30_000, 20_000, 0.05
USED_PCT = 70
BUSY_KIB, IDLE_KIB, MIXED_KIB = 45, 4, 12  # of limits.connection_heap for a connection, as the help of that key says
LINK_GBIT = (10, 25, 100)
BYPASSED_LOADS = ("forwarded", "forwarded-crowd", "forwarded-1k", "forwarded-100k", "forwarded-jumbo", "app", "app-64", "app-1k", "app-100k", "app-jumbo")


def costs(run: Run) -> str:
    shown = (*STAGES[:3], PER_CPU)
    rows = [[title, *("-" if (value := median(run, "path", case, who, q.key)) is None else q.show(value) for q in shown)] for title, case, who in LOADS]
    return markdown(["load", "director", "worker's node", "application", "calls per CPU second of the director"], rows)


def further_costs(run: Run) -> str:
    handshakes = median(run, "handshakes", "16", "node", PER_CPU.key)
    return f" Short-lived clients also cost their handshakes, of which a node makes [{count(handshakes)} per CPU second](../benchmarks.md#handshakes)." if handshakes else ""


def example(run: Run) -> str:
    measured = median(run, "path", CROWD, "node", PER_CPU.key)
    lcore_per_s = int(float(f"{measured:.2g}")) if measured else ASSUMED_PER_S
    forwards = f"By the first row, an lcore forwards about {lcore_per_s:,}." if measured else f"Assume also that an lcore forwards {lcore_per_s:,}."
    of_worker, of_lcore = (per_s * USED_PCT // 100 for per_s in (WORKER_PER_S, lcore_per_s))
    workers, lcores = ceil(PEAK_PER_S / of_worker), ceil(PEAK_PER_S / of_lcore)
    each = ceil(lcores / 3)
    left = 3 * each
    idle = ceil(CLIENTS / left)
    busy = idle + 4 * workers
    limits = markdown(["limit", "must exceed", f"in the example, with {CLIENTS:,} clients and responses within {1000 * RESPONSE_S:.0f} ms"], [
        ["`director.routes[].max_in_flight`", "The lcore's calls a second, times the slowest usual response time",
         f"{PEAK_PER_S:,} / {left} × {RESPONSE_S} = {ceil(PEAK_PER_S * RESPONSE_S / left):,}"],
        ["`limits.connections`", "Two for each of its clients, because a client of `librpcnet` has a [standby connection](directors.md); and about four for each worker "
         "that it calls, or [more](cluster.md#connections-to-a-worker) if that has many more lcores", f"2 × {idle:,} + 4 × {workers} = {busy + idle:,}"],
        ["`limits.connection_heap`", "[The memory](../benchmarks.md#the-memory-of-a-connection) of its busy and its idle connections",
         f"{busy:,} busy × {BUSY_KIB} KiB + {idle:,} idle × {IDLE_KIB} KiB = {ceil((BUSY_KIB * busy + IDLE_KIB * idle) / 1024)} MiB"]])
    return f"""For example, assume that a worker sustains {WORKER_PER_S:,} calls a second. {forwards} For {PEAK_PER_S:,} small calls a second from many clients, you need \
{PEAK_PER_S:,} / {of_worker:,} = {workers} workers, and {PEAK_PER_S:,} / {of_lcore:,} = {lcores} lcores, both rounded up. That makes four directors with {each} \
{'lcore' if each == 1 else 'lcores'} each, of which any three can carry the load.

Then check the limits, which hold for each lcore. Divide the load by the lcores that are left when one director has failed. In the example, {left} are left, with {idle:,} clients each:

{limits}"""


def block(run: Run) -> str:
    return f"""{costs(run)}

The times are CPU time for one call, whose request and response each have the given size. They are medians of [the benchmark of the whole path](../../bench/results/tables.md#whole-path) on `af_packet`, \
with commit {run['commit']} on {run['cpu']}. The benchmark's application only returns the request, so add the time of your handler.{further_costs(run)}

The lcores that you need are the peak load, divided by {USED_PCT} % of the last column. Spread them over at least three directors, and add one director, so that the others can \
carry the load of a failed one. All of them take calls. A connection stays on one lcore, so a director needs several times as many client connections as it has lcores.

{example(run)}

Leave room above these figures, because clients do not spread evenly.
"""


def link_section(packets: Run) -> str:
    """packets: the results of bench/packet-rate."""
    def row(name: str) -> list[str]:
        case, call_us = CASES[name], median(packets, "virtio", name, "node", BUSY.key)
        if call_us is None:
            return [case.title, "-"]
        bits = 8 * case.load.payload * (2 if case.workers else 1)  # of a call, in each direction of the port
        cores = " / ".join(str(ceil(1000 * gbit * call_us / bits)) for gbit in LINK_GBIT) if case.load.payload >= 1000 else "-"
        return [case.title, BUSY.show(call_us), count(1e6 / call_us), cores]

    forwarded_us = median(packets, "virtio", "forwarded", "node", BUSY.key)
    lcores = f" By the first row, the {PEAK_PER_S:,} calls a second of the example need {ceil(PEAK_PER_S * forwarded_us / 1e4 / USED_PCT)} of a director's lcores." if forwarded_us else ""
    table = or_no_result(["load", "busy time for a call", "calls per busy second", f"cores for {' / '.join(map(str, LINK_GBIT))} Gbit/s"], list(map(row, BYPASSED_LOADS)))
    return f"""## Cores for a link

With the kernel bypassed, a call costs far less. These are [the costs on virtio](../benchmarks.md#the-packet-rate-of-one-lcore), of a director or of a worker with its application.{lcores} \
[The table of drivers](../benchmarks.md#drivers) shows what other drivers give.

{table}

The last column has the cores that fill a link with payload in both directions. **They are computed, and not run on hardware.** \
A director's port carries each request and response twice, so it is full at half as many calls as a worker's. The figures have no reserve, and no time for your handler. \
On a virtual machine they can differ by a factor of two between runs.
"""
