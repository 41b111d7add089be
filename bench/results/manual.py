"""The manual's two pages of benchmarks: that of the default run of bench/run, and that of all other stored results."""
from collections.abc import Iterator, Sequence
from dataclasses import replace

import further_tables
import run_tables
from figures import count, markdown, spread, was_idle
from layout import MADE_BY, link, listed, loss_table, section
from stored import EARLIER, HERE, Run, Table, read
from summary import GUIDE, first_screen
from targets import WAYS, claims


def machine(run: Run) -> str:
    return f"{run['cores']} cores of {run['cpu']}, Linux {run['kernel']}"


def gaps(run: Run) -> Iterator[str]:
    """An item for each measurement that is missing, or in which calls failed."""
    def named(what: str) -> str:
        return what.replace("published", "Rust crate")

    yield from dict.fromkeys(f"- {'Failed in one round or more' if one.get('failed') else 'Not measured'}: {named(one['what'])} ({one['why']})." for one in run["left_out"])
    for part, cases in run["medians"].items():
        for case, ways in cases.items():
            for who, figures in ways.items():
                if failed := figures.get("errors", {}).get("max"):
                    yield f"- In {part}, {case}, {named(who)}, up to {failed:,.0f} calls of a round failed, and are not counted."


def where_grpc_ran(tables: Sequence[Table]) -> str:
    """Without this, a table that has no row among the losses could be taken for a win against gRPC."""
    measured = [link(table.title) for table in tables if any("grpc" in who and who in table.peers for ways in table.cases.values() for who in ways)]
    return f"gRPC was measured only in {listed(measured)}." if measured else "gRPC was not measured."


def guide_table(run: Run) -> str:
    return markdown(["what", "the guide", *WAYS.values()],
                    [[what, claim, *("-" if not way else way[0] if way[1] else f"{way[0]} **missed**" for way in ways)] for what, claim, ways in claims(run["medians"])])


def conditions(run: Run) -> str:
    most = max((len(rounds) for cases in run["rounds_of"].values() for ways in cases.values() for rounds in ways.values()), default=0)
    more = f" Where a target depends on a small difference, its servers have up to {most} rounds, some of them shorter." if most > run["rounds"] else ""
    more += "".join(f" The part `{part}` is from a run of its own on the same machine, with commit {of['commit']}." for part, of in run.get("run_apart", {}).items())
    return (f"The run is of commit {run['commit']} and of {run['date']}, and has {run['rounds']} rounds of {run['seconds']:g} s for each figure. Loads with few calls, "
            f"many clients or a long link have longer rounds.{more} The machine is virtual, with {machine(run)}. "
            f"It {'was otherwise idle' if was_idle(run) else 'had other work'} when the run began.")


def cipher_limit(run: Run) -> str:
    limit = run["aead_limit"].get("echo_gbit_per_s")
    return f" It is measured in each round of the loads that show it, and the median of the run counts: {spread(limit, count)} Gbit/s." if limit else ""


def page(run: Run) -> str:
    tables = [replace(table, peers={who: name for who, name in table.peers.items() if who not in EARLIER}) for table in run_tables.tables(run)]
    build = "It is the profile-guided build that is shipped" if run.get("profile_guided", {}).get("node") else "The run does not record a profile-guided build"
    left_out, sections = "".join(f"{item}\n" for item in gaps(run)), "\n".join(map(section, tables))
    return f"""# Benchmarks

{MADE_BY}

{first_screen(run)}

[Method](#method) explains the figures, and [Results](#results) has their spread. [Further benchmarks](benchmarks-further.md) has the libraries, overload, port drivers and simulations. To measure your own nodes, see [tune.md](operations/tune.md#load-tests).

![By payload size: calls forwarded per CPU second for rpcnet, HAProxy and nginx, and payload echoed per CPU second for rpcnet, the Rust crate, s2n-quic and gRPC](benchmarks.svg)

## {GUIDE}

The guide of the crate `rpcnet` gives the figures in the second column. The other columns are from [Clusters](#clusters) and [One slow worker](#one-slow-worker), where all nodes and clients share {run['cores']} cores. Our workers answer with the built-in echo, and the crate's with a handler. The crate's director only names workers, so the guide's calls are direct ones. Where the guide gives a range, its worse end counts, but the first row has to reach 172,000. Where a cluster answers fewer calls than the 172,000 offered, its CPU use is that of the lower rate.

{guide_table(run)}

The guide's figures for codecs are beside ours in [Serialization](benchmarks-further.md#serialization).

## What falls short

{loss_table(tables)}

{where_grpc_ran(tables)} The further benchmarks have [their own list](benchmarks-further.md#what-falls-short).

## Method

{conditions(run)}

| server | what it is |
|---|---|
| rpcnet | Nodes with one lcore and the default configuration. {build} |
| HAProxy, nginx | Debian's packages, as proxies of HTTP/2 with TLS |
| NATS | Debian's `nats-server` and libnats, with TLS |
| Rust crate | The server of the crate `rpcnet` 0.1.0 |
| s2n-quic | A plain echo on s2n-quic, the QUIC library of that crate, without an RPC layer |
| gRPC | An echo on gRPC C++ with TLS |

Unless a section says otherwise, the method is the node's built-in `echo`, the payload is 32 bytes, and the driver is `af_packet` on a veth pair with an MTU of 1500. The server has one core and the client has another. The load is a closed loop: each response starts the next call. The client is `rpcnet-bench`. gRPC and the proxies have their own clients, so their figures compare whole stacks.

Each connection has a port of its own, and all servers are sampled alike. The client connects and warms up first. The server's CPU time is read just before and just after the measured time, and the benchmark sleeps in between.

The servers take turns within each round. A cell shows the median of the rounds, with the lowest and highest in parentheses, or a dash if there is no result. The speed of a virtual machine drifts within minutes, so the comparisons within a row are the most reliable.

- **Per CPU second** divides the calls by the CPU time of all the server's processes. That includes the time in which a node busy-polls.
- **Per busy second** counts only the loop iterations that found work. It estimates what a core can do when its clients keep it saturated.
- **Per second** is the rate by the wall clock, which the client often limits.
- **Client busy** is the share of the time in which `rpcnet-bench` had work. Above 90 %, the client is the limit.
- **Gbit** counts the payload in one direction, without headers. An echo moves as much in the other direction.
- **The AES-GCM limit** is what the server's core could echo if it only decrypted and encrypted datagrams of 1,400 bytes.{cipher_limit(run)} A share of it is by CPU time.

### What the figures leave out

- No figure comes from a real network card or from several machines. Delay, loss and reordering are emulated.
- Only [Several lcores](#several-lcores) has nodes with more than one lcore, and at most two of those work at the same time.
- The kernel delivers a packet over a veth pair in the sender's CPU time. So no server is charged for that part of receiving, and each is charged for the delivery of its responses.
- Where clients call several workers directly, a latency is the mean of the workers' values, weighted by calls.
{left_out}
## Results

{sections}"""


# ---- the further benchmarks ----


def further_runs() -> Iterator[list[str]]:
    files = {**{part.file: part.command for part in further_tables.OWN_PARTS}, "jobs.json": "bench/overload", "hang-up.json": "bench/overload --hang-up",
             "attach.json": "bench/attach", "embeddings.json": "bench/embeddings", "ports.json": "bench/ports", "simulations.json": "bench/results/remake simulations"}
    for name, command in files.items():
        if (HERE / name).exists():
            run = read(name)
            rounds = f"{run['rounds']} of {run['seconds']:g} s" if "seconds" in run else str(run["rounds"])
            yield [f"`{command}`", run["commit"], run["date"], machine(run), rounds, "idle" if was_idle(run) else "had other work"]


def further_page() -> str:
    tables = further_tables.tables()
    sections = "\n".join(map(section, tables))
    runs = (read(file) for file in dict.fromkeys(part.file for part in further_tables.OWN_PARTS))
    left_out = "\n".join(item for run in runs if {"left_out", "medians"} <= run.keys() for item in gaps(run))
    left_out += "\n\n" if left_out else ""
    return f"""# Further benchmarks

{MADE_BY}

This page has the measurements that are not part of [the main run](benchmarks.md): libraries, overload, port drivers and simulations. Each comes from a run of its own, with the commit and machine that [Runs](#runs) names. So compare figures only within one table. The terms are those of [the main run's method](benchmarks.md#method).

## What falls short

{loss_table(tables)}

## Runs

`bench/results/remake` repeats these runs. Except for CPU time, the results of a simulation are the same on every machine.

{markdown(["program", "commit", "date", "machine", "rounds", "the machine before the run"], further_runs())}

{left_out}## Results

{sections}"""
