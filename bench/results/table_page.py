"""tables.md: all stored results as tables, with the method and the conditions of each."""
from collections.abc import Iterator, Sequence
from dataclasses import replace

import further_tables
import packet_tables
import run_tables
from figures import count, markdown, spread, was_idle
from layout import MADE_BY, link, listed, loss_table, section
from stored import EARLIER, HERE, Run, Table, read
from targets import WAYS, claims

GUIDE = "The Rust crate's guide"  # a heading of both pages
INFERRED = ("The guide's case study has ten workers, 1,000 clients and 180,000 calls a second. Two cores cannot hold that cluster, "
            "so its figures are inferred from one worker with a tenth of the clients and of the rate.")


def tables(run: Run) -> list[Table]:
    """The earlier build is no peer."""
    return [*(replace(table, peers={who: name for who, name in table.peers.items() if who not in EARLIER}) for table in run_tables.tables(run)), *packet_tables.tables(packet_tables.stored()),
            *further_tables.tables()]


def further_runs() -> dict[str, Run]:
    """The results other than those of the default run, by their command."""
    files = {packet_tables.FILE: packet_tables.COMMAND, **{part.file: part.command for part in further_tables.OWN_PARTS}, "jobs.json": "bench/overload", "hang-up.json": "bench/overload --hang-up",
             "attach.json": "bench/attach", "embeddings.json": "bench/embeddings", "ports.json": "bench/ports", "simulations.json": "bench/results/remake simulations"}
    return {command: read(name) for name, command in files.items() if (HERE / name).exists()}


def run_row(command: str, run: Run) -> list[str]:
    rounds = f"{run['rounds']} of {run['seconds']:g} s" if "seconds" in run else str(run["rounds"])
    return [f"`{command}`", run["commit"], run["date"], f"{run['cores']} cores of {run['cpu']}, Linux {run['kernel']}", rounds, "idle" if was_idle(run) else "had other work"]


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
    return f"gRPC is a peer only in {listed(measured)}." if measured else "gRPC was not measured."


def guide_rows(run: Run) -> Iterator[list[str]]:
    """The titles, and then a row for each claim."""
    yield ["what", "the guide", *WAYS.values()]
    for what, claim, ways in claims(run["medians"]):
        yield [what, claim, *("-" if not way else way[0] if way[1] else f"{way[0]} **missed**" for way in ways)]


def conditions(run: Run) -> str:
    most = max((len(rounds) for cases in run["rounds_of"].values() for ways in cases.values() for rounds in ways.values()), default=0)
    more = f" Where a target depends on a small difference, its servers have up to {most} rounds, some of them shorter." if most > run["rounds"] else ""
    more += "".join(f" The part `{part}` is from a run of its own on the same machine, with commit {of['commit']}." for part, of in run.get("run_apart", {}).items())
    return f"In the main run, loads with few calls, many clients or a long link have longer rounds.{more}"


def cipher_limit(run: Run) -> str:
    limit = run["aead_limit"].get("echo_gbit_per_s")
    return f" It is measured in each round of the loads that show it, and the median of the run counts: {spread(limit, count)} Gbit/s." if limit else ""


def page(run: Run) -> str:
    found, runs = tables(run), {"bench/run": run, **further_runs()}
    build = "It is the profile-guided build that is shipped" if run.get("profile_guided", {}).get("node") else "The run does not record a profile-guided build"
    left_out = "".join(f"{item}\n" for one in runs.values() if "left_out" in one for item in gaps(one))
    titles, *claimed = guide_rows(run)
    in_main_run = len(run_tables.tables(run))
    main, others = ("\n".join(map(section, some)) for some in (found[:in_main_run], found[in_main_run:]))
    return f"""# Tables of the benchmarks

{MADE_BY}

This page shows all results that are stored in this folder. [Benchmarks](../../docs/benchmarks.md) sums them up by use, and [its method](../../docs/benchmarks.md#method) explains loads and ratios. [targets.md](targets.md) compares them with the project's own targets.

## What falls short

{loss_table(found)}

{where_grpc_ran(found)}

## Runs

The first row is the main run, and `bench/results/remake` repeats all of them. The machine is virtual, and its speed drifts within minutes, so compare figures only within one table, and best within a row. Except for CPU time, the results of a simulation are the same on every machine.

{markdown(["program", "commit", "date", "machine", "rounds", "the machine before the run"], (run_row(*one) for one in runs.items()))}

{conditions(run)}

## Conditions

| server | what it is |
|---|---|
| rpcnet | Nodes with one lcore and the default configuration. {build} |
| HAProxy, nginx | Debian's packages, as proxies of HTTP/2 with TLS |
| NATS | Debian's `nats-server` and libnats, with TLS |
| Rust crate | The server of the crate `rpcnet` 0.1.0 |
| s2n-quic | A plain echo on s2n-quic, the QUIC library of that crate, without an RPC layer |
| gRPC | An echo on gRPC C++ with TLS |

Unless a section of the main run says otherwise, the method is the node's built-in `echo`, the payload is 32 bytes, and the driver is `af_packet` on a veth pair with an MTU of 1500. The server has one core and the client has another. The load is a closed loop: each response starts the next call. The client is `rpcnet-bench`. gRPC and the proxies have their own clients, so their figures compare whole stacks.

Each connection has a port of its own, and all servers are sampled alike. The client connects and warms up first. The server's CPU time is read just before and just after the measured time, and the benchmark sleeps in between.

A cell shows the median of the rounds, with the lowest and highest in parentheses, or a dash if there is no result.

- **Per busy second** counts only the loop iterations that found work. It estimates what a core can do when its clients keep it saturated.
- **Per second** is the rate by the wall clock, which the client often limits.
- **Client busy** is the share of the time in which `rpcnet-bench` had work. Above 90 %, the client is the limit.
- **Gbit** counts the payload in one direction, without headers. An echo moves as much in the other direction.
- **The AES-GCM limit** is what the server's core could echo if it only decrypted and encrypted datagrams of 1,400 bytes.{cipher_limit(run)} A share of it is by CPU time.

### What the figures leave out

- Only [Several lcores](#several-lcores) has nodes with more than one lcore, and at most two of those work at the same time.
- The kernel delivers a packet over a veth pair in the sender's CPU time. So no server is charged for that part of receiving, and each is charged for the delivery of its responses.
- Where clients call several workers directly, a latency is the mean of the workers' values, weighted by calls.
{left_out}
## {GUIDE}

The guide of the crate `rpcnet` gives the figures in the second column. The other columns are from [Clusters](#clusters) and [One slow worker](#one-slow-worker), where all nodes and clients share {run['cores']} cores. Our workers answer with the built-in echo, and the crate's with a handler. The crate's director only names workers, so the guide's calls are direct ones. Where the guide gives a range, its worse end counts, but the first row has to reach 172,000. Where a cluster answers fewer calls than the 172,000 offered, its CPU use is that of the lower rate.

{markdown(titles, claimed)}

{INFERRED} That is [One worker's share](#one-workers-share), where an application answers. The guide's figures for codecs are beside ours in [Serialization](#serialization).

## Results of the main run

{main}
## Results of the other runs

{others}"""
