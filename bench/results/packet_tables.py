"""The results of bench/packet-rate as tables: in full for tables.md, and in short for the manual."""
from collections.abc import Callable

from figures import Figure, count, markdown, spread
from layout import link, section, verdict
from packet_loads import CASES, DRIVER_CASES, DRIVERS, STATES
from stored import BUSY_NS, CLIENT_BUSY, EARLIER, HERE, MEMORY, NODE, Cases, Quantity, Run, Table, median, nanoseconds, octets, read
from targets import BASELINE, PACKET_TARGETS, Found, targets, times

COMMAND, FILE = "bench/packet-rate", "packet-rate.json"
VIRTIO, IN_MEMORY, BY_DRIVER, CONNECTIONS = "One lcore on virtio", "One lcore in memory", "One lcore on each driver", "Memory by state of a connection"
NO_RUN: Run = {"medians": {}, "rounds_of": {}, "left_out": []}


def microseconds(us: float) -> str:
    return f"{us:.{0 if us >= 20 else 1 if us >= 2 else 2}f} us"


def whole_percent(pct: float) -> str:
    return f"{pct:.0f} %"


BUSY = Quantity("busy_us", "busy time for a call", microseconds)
OF_PACKETS = (Quantity("limit_us", "limit", microseconds), Quantity("over_limit", "over the limit", times), Quantity("datagrams", "datagrams for a call", count),
              Quantity("fast_pct", "on the fast path", whole_percent))
OF_PROCESSES = (Quantity("cpu_us", "CPU time for a call", microseconds), Quantity("rps", "per second", count), Quantity("busy_pct", "node busy", whole_percent), CLIENT_BUSY)
HEAP = Quantity("heap_bytes_each", "heap", octets)


def stored() -> Run:
    return dict(read(FILE)) if (HERE / FILE).exists() else NO_RUN


def tables(run: Run) -> list[Table]:
    def cases(part: str, titles: dict[str, str]) -> Cases:
        return {titles.get(case, case): ways for case, ways in run["rounds_of"].get(part, {}).items()}

    loads, builds = {name: case.title for name, case in CASES.items()}, {**NODE, **dict.fromkeys(EARLIER, BASELINE)}
    return [
        Table("The limit of a packet", f"{COMMAND} --only limit", "The cipher is AES-128-GCM with header protection, on a packet and keys that stay in the cache. "
              "Its time is the mean of sending and receiving, for 100 and for 1,436 bytes. testpmd returns frames of 64 bytes on a virtio frontend. "
              "A call's limit has the cipher's time for each of its datagrams, by their size, and half of testpmd's time for each.", "", cases("limit", {}),
              {"cipher": "cipher", "testpmd": "testpmd"}, {},
              (Quantity("small_packet_ns", "small packet", nanoseconds), Quantity("full_packet_ns", "full packet", nanoseconds), BUSY_NS)),
        Table(VIRTIO, f"{COMMAND} --only virtio", "The measured node is a virtio frontend with a core of its own, and both builds have the options of `build/release`, without profile-guided optimisation. "
              "A forwarded call counts the director alone: its workers, their applications, the client and a switch share the other core. "
              "Otherwise the client is the backend, and an application shares its node's core, where all of its CPU time counts as busy. "
              "Each of many clients has one call in flight, and they share 64 UDP ports. The 10,000 clients overload the workers' core. "
              "Calls of 100 KB come from one client with 16 in flight. In a stream, an item counts as a call.", "load", cases("virtio", loads), builds, {},
              (BUSY, *OF_PACKETS, *OF_PROCESSES), across=True),
        Table(IN_MEMORY, f"{COMMAND} --only memory", "`bench/micro/path_limit.c` makes the same loads in one thread, without kernel and driver. "
              "All stages share that thread's cache. Each client has a UDP port of its own.", "load", cases("memory", loads), builds, {}, (BUSY, *OF_PACKETS), across=True),
        Table(BY_DRIVER, f"{COMMAND} --only drivers", "The same node answers with its built-in echo. The kernel's drivers are on a veth pair, and their client has a UDP socket "
              "for each connection.", "load", cases("drivers", {name: case.title for name, case in DRIVER_CASES.items()}), DRIVERS, {}, (BUSY, OF_PACKETS[-1], *OF_PROCESSES)),
        Table(CONNECTIONS, f"{COMMAND} --only connections", "A new node gets 1,000 connections. Memory is the growth of its resident set for each, which includes fixed costs, "
              "and heap is what counts against `limits.connection_heap`. Connections that are not packed call once a second. Packed ones rest, and the heap is short.",
              "state", cases("connections", STATES), builds, {}, (MEMORY, HEAP)),
    ]


def shown(run: Run, part: str, case: str, who: str, q: Quantity) -> str:
    """A median, or a dash."""
    value = median(run, part, case, who, q.key)
    return "-" if value is None else q.show(value)


def gain(run: Run, part: str, case: str, ours: str = "node", theirs: str = "earlier") -> Figure | None:
    """Our calls for a busy second, as a multiple of theirs. None: it was not measured."""
    try:
        found: Figure = Found(run["medians"], run["rounds_of"]).beside(part, case, BUSY.key, theirs, ours)
    except KeyError:
        return None
    return found


def with_spread(ratio: Figure | None) -> str:
    return str(spread(vars(ratio), times)) if ratio else "-"


def or_no_result(titles: list[str], rows: list[list[str]]) -> str:
    """A table of the rows that have a figure."""
    rows = [row for row in rows if set(row[1:]) != {"-"}]
    return str(markdown(titles, rows)) if rows else f"The stored results have no figures for this table. `{COMMAND}` measures them."


def limit_table(run: Run) -> str:
    limit, over, _, fast = OF_PACKETS
    return or_no_result(["load", "busy time for a call", "limit", "over the limit", "on the fast path", f"against {BASELINE}", "the same in memory"],
                        [[case.title, *(shown(run, "virtio", name, "node", q) for q in (BUSY, limit, over, fast)), *(with_spread(gain(run, part, name)) for part in ("virtio", "memory"))]
                         for name, case in CASES.items()])


def driver_table(run: Run) -> str:
    def cell(name: str, driver: str) -> str:
        found, payload = run["medians"].get("drivers", {}).get(name, {}).get(driver), DRIVER_CASES[name].load.payload
        show: Callable[[float], str] = count if payload < 1000 else lambda per_s: f"{8 * payload * per_s / 1e9:.1f}"
        return str(spread(vars(1e6 / Figure(**found[BUSY.key])), show)) if found else "-"

    return or_no_result(["driver", *(f"{case.title}: {'calls' if case.load.payload < 1000 else 'Gbit'} per busy second" for case in DRIVER_CASES.values())],
                        [[title, *(cell(name, driver) for name in DRIVER_CASES)] for driver, title in DRIVERS.items()])


def state_table(run: Run) -> str:
    return or_no_result(["state of a connection", "heap", "resident memory"],
                        [[title, *(shown(run, "connections", state, "node", q) for q in (HEAP, MEMORY))] for state, title in STATES.items()])


def driver_advice(run: Run) -> str:
    """The block of docs/operations/drivers.md."""
    def against(name: str, ours: str, theirs: str) -> str:
        ratio = gain(run, "drivers", name, ours, theirs)
        if ratio is None:
            return ""
        how = f"does {times(ratio.median)} the work of" if ratio.median > 0.5 else f"is {1 / ratio.median:.1f} times slower than"
        return f" {'The frontend' if ours == 'frontend' else 'It'} {how} `{theirs}`."

    table = markdown(["load", "driver"], [
        ["Small calls from many clients", f"Bypass the kernel, with `nic` or as a frontend of `vhost_user`.{against('echo', 'frontend', 'udp')}"],
        ["The same, without a card or a switch", f"Take `af_packet`.{against('echo', 'af_packet', 'udp')}"],
        ["Large calls and streams", "`af_packet` and `udp` pass many datagrams through the kernel at once, so bypass gains less."
         + against("echo-100k", "frontend", "af_packet")],
        ["Large calls and streams on `af_xdp`", f"Avoid copy mode, which passes each frame alone.{against('echo-100k', 'af_xdp', 'af_packet')}"]])
    return f"""{table}

{link("Drivers", "The table of drivers", "../benchmarks.md")} compares the calls of the built-in echo in a busy second of one lcore. It has no real card, so it leaves out `nic` and the zero-copy mode of `af_xdp`.
"""


def bypass_cells(run: Run, marked: Callable[[str], str]) -> list[list[str]]:
    """The first rows of the README's table. The peer does the same work: it is the same node on the driver udp."""
    def cells(what: str, case: str, per_call: Callable[[str], float], show: Callable[[float], str]) -> list[str]:
        if (ratio := gain(run, "drivers", case, "frontend", "udp")) is None:
            return [what, "not measured", "not measured", "-"]
        ours, theirs = (show(1e6 * per_call(who) / run["medians"]["drivers"][case][who][BUSY.key]["median"]) for who in ("frontend", "udp"))
        return [what, ours, f"the same node on kernel sockets {theirs}", f"{marked(verdict(ratio, True))}: {with_spread(ratio)}"]

    return [cells("Kernel bypassed on virtio, echo of 32 B from 1,000 clients: packets in and out, per busy second of one core", "echo",
                  lambda who: run["medians"]["drivers"]["echo"][who]["datagrams"]["median"], count),
            cells("The same with 100 KB from one client: Gbit of payload in each direction", "echo-100k",
                  lambda _: 8 * DRIVER_CASES["echo-100k"].load.payload / 1e9, lambda gbit: f"{gbit:.1f}")]


def over_the_limit(run: Run) -> str:
    """A sentence of the README."""
    small, large = (median(run, "virtio", case, "node", "over_limit") for case in ("echo", "echo-100k"))
    if small is None or large is None:
        return ""
    return (f"A busy second leaves out the time in which the core polls. The first two loads take {times(small)} and {times(large)} the time of "
            f"{link('The packet rate of one lcore', 'the cipher and DPDK alone', 'docs/benchmarks.md')}.\n\n")


def report(run: Run) -> str:
    """What bench/packet-rate prints."""
    full = [section(table) for table in tables(run) if table.cases]
    short = [table(run) + "\n" for table, parts in ((limit_table, {"virtio", "memory"}), (driver_table, {"drivers"})) if parts & run["medians"].keys()]
    judged = [f"{row['met']:<7} {row['what']}: {row['found'] or '-'} (target {row['aim']})"
              for row in targets(run["medians"], run["left_out"], PACKET_TARGETS, run["rounds_of"]) if row["met"]]
    return "\n".join([*full, *short, *judged, *(f"failed  {one['what']}: {one['why']}" for one in run["left_out"])])
