"""targets.md: the project's own targets beside the stored results, and what was tried for those that are missed."""
import runpy
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any, NamedTuple

import further_tables
import run_tables
from figures import markdown, spread
from further_tables import OWN_PARTS
from layout import MADE_BY, link, listed, section
from stored import EARLIER, HERE, Run, read
from targets import LIBRARY_TARGETS, targets

CONTEXT_MOST_PCT = 20  # the target for the cost of a full context


class Note(NamedTuple):
    """The levers and the profile of some targets. It is shown only while one of them is missed."""
    title: str
    starts: tuple[str, ...]  # of the command and the text of each target
    text: str


NOTES = (
    Note("A thousand clients", ("bench/run --only path whole path, 1,000 clients", "bench/run --only path director, 1,000 clients"),
         """Each of these clients has one call in flight, so no two calls share a datagram between client and director. The levers were switched in running nodes, in a build without PGO:

| lever | result |
|---|---|
| Batches for workers and for an application's threads | The servers' time for a call fell from between 61 and 66 us to 45 us. They are on by default |
| `lcores.tick` at the director | With batches, the time fell to 22 us. A tick delays each call, so it is off by default |
| Waking an application directly, also where it shares the lcore's core | It is built in: a worker's time fell from 28 us to 22 us |
| Fewer ACKs for small packets | It is built in, and gains little beside batches |
| Less heap for a connection | It is built in: 18.8 KB instead of 26.3 KB in the simulator |
| PGO that trains on the whole path | It is built in |
| Removing the send ring, gathering or the hand-over of the core | Each of them saves about 10 % under some load, so they stay |

By callgrind, a director spends these instructions on a call: 2,930 on processing ACKs, 920 on prefetching, 870 on parsing frames, 680 in ngtcp2's skip lists, and 480 on the next hop."""),
    Note("172,000 direct calls", ("bench/run --only load 172,000",),
         "At this rate an lcore spends most of its time on waking and sending. The lever is `lcores.tick`, which trades latency for processor time. "
         "Both targets therefore have a row with a tick, and one without."),
    Note("A director beside proxies", ("bench/run --only path director, 1 KB", "bench/run --only path director, 100 KB"),
         """These ratios depend much on the machine: a slower Xeon meets both targets. The levers for [a thousand clients](#a-thousand-clients) are built in. \
A director that never polls takes about the same time for a call at both sizes, and a lone call then takes over twice as long.

At 1 KB, the kernel takes 66 % of the director's time. Sending takes 41 %, of which 24 points go to waking the client and the workers on the other core: over a veth pair, the sender pays for the receiver's stack. \
Yields take 9 %, sleeps 5 %, and receiving and forwarding the calls 22 %. At 100 KB, the kernel takes 41 %, and none of our functions takes more than 6 %."""),
    Note("Two lcores", ("bench/run --only lcores two lcores",),
         "The rounds of one lcore alone differ by more than this target allows. All levers are built in: lcores share no cache lines for sending, each has its own dial port, and each reads the others' counts of calls only now and then. "
         "The profiles of one and of two lcores have the same shape, so they show no contention: the kernel takes 29 % in both, our own code 64 %, and the five largest functions are the same."),
    Note("Gateway with a slow client", ("bench/run --only gateway",),
         "The client of gRPC C++ takes more time for a call than the servers, so its calls arrive a few at a time. Each such group wakes gateway, node and service in turn, "
         "which costs about as much as a lone call. The kernel then takes 42 % of the servers' time, the node's own code 11 %, nghttp2 9 %, librpcnet 8 %, OpenSSL 7 % and the gateway's own code 5 %. "
         "While the servers keep their core busy, a cheaper wake only makes the groups smaller. So the lever is to wait for larger groups, which `--tick` does. It delays calls, so it is off by default."),
    Note("Lone calls under loss", ("bench/run --only links lone small calls",),
         "The time to repair a lost packet sets this p99, so a profile of the processor does not explain it. "
         "[The table](../../docs/benchmarks.md#small-calls-on-a-lossy-link) also has the result with BBR."),
    Note("Heap of a connection", ("bench/run --only clients heap",),
         "Two levers are built in: ngtcp2's pools grow in small steps, and connections share the buffer for a decrypted packet. "
         "In the simulator, they took the heap from 26.3 KB to 18.8 KB. ngtcp2's own state of a connection takes 10.9 KB."),
    Note("Handshakes", ("bench/run --only handshakes",),
         "No lever is known. In a profile of commit 92b97d6, OpenSSL took 36 % of the lcore's time, X25519 13 %, libc 12 % and the kernel 11 %."),
    Note("Large calls over shared memory", ("bench/run --only vhost_user",),
         "No lever is known. In a profile of an earlier build, DPDK's copies to and from the other core's memory took about a third of the time."),
    Note("Ten workers", ("bench/run --only guide",), "The clients and eleven nodes share the machine's cores. No lever is known that reaches this target on two cores."),
    Note("Client library", ("bench/run --only client librpcnet, 64",), "About half of the client's time is spent in the kernel."),
    Note("Rust behind a node", ("bench/run --only rust_app",),
         "Node and application share a core, and switch at least twice for each 64 calls. The kernel takes nearly half of the time."),
    Note("Datagrams over shared memory", ("bench/ports vhost_user, 64 B", "bench/ports vhost_user, 1,200 B"),
         "Our port copies each packet, and writes its headers and checksums."),
    Note("A call's context", ("bench/guard/run",), "Decrypting the longer request takes nearly half of the further instructions, and reading the context over a third."),
)
Miss = tuple[str, str, str, str]  # command, what, measured, target


def misses(rows: list[dict[str, Any]]) -> list[Miss]:
    return [(f"bench/run --only {row['part']}", row["what"], row["found"] or "the load failed", row["aim"]) for row in rows if row["met"] in ("missed", "failed")]


def misses_of_other_programs() -> Iterator[Miss]:
    """Each of these benches declares its own targets."""
    for case, (key, least) in runpy.run_path(str(HERE.parent / "overload"))["LEAST_PCT"].items():
        for way, figures in further_tables.job_cases().get(case, {}).items():
            if way in further_tables.JOB_WAYS and figures[key]["median"] < least:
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


def note_of(miss: Miss) -> Note | None:
    command, what, _, _ = miss
    return next((note for note in NOTES if f"{command} {what}".startswith(note.starts)), None)


def missed_table(missed: list[Miss]) -> str:
    rows = [[*miss[1:], link(note.title) if (note := note_of(miss)) else "None is recorded"] for miss in missed]
    return markdown(["what", "measured", "target", "levers and profile"], rows) if rows else "There are none."


def met_table(rows: list[dict[str, Any]]) -> str:
    return markdown(["what", "measured", "target"], [[row["what"], row["found"], row["aim"]] for row in rows if row["met"] == "met"])


def unmeasured(rows: list[dict[str, Any]]) -> str:
    found = [[row["what"], row["aim"]] for row in rows if row["met"] is None]
    return f"\n## Targets that were not measured\n\n{markdown(['what', 'target'], found)}\n" if found else ""


def against_earlier(run: Run) -> str:
    tables = [replace(table, method="", peers=EARLIER, cases=cases) for table in run_tables.tables(run)
              if table.peers.keys() & EARLIER.keys() and (cases := {case: ways for case, ways in table.cases.items() if ways.keys() & EARLIER.keys()})]
    if not tables:
        return ""
    guided = run.get("profile_guided", {})
    gain = " Only rpcnet is a profile-guided build, so the ratios include that gain." if guided.get("node") and not guided.get("earlier") else ""
    return (f"\n## Against the earlier build\n\nThe earlier build is {Path(run['earlier']).name}, named with `--earlier`. "
            f"It is called by the same client as rpcnet.{gain}\n\n" + "\n".join(map(section, tables)))


def page(run: Run) -> str:
    rows = list(targets(run["medians"], run["left_out"], rounds=run["rounds_of"]))
    further = list(targets({part.name: part.cases() for part in OWN_PARTS}, (), LIBRARY_TARGETS, {part.name: part.rounds() for part in OWN_PARTS}))
    missed, further_missed = misses(rows), [*misses(further), *misses_of_other_programs()]
    verdicts = [row["met"] for row in rows]
    counts = [f"{verdicts.count(v)} {v or 'not measured'}" for v in ("met", "missed", "failed", None) if v in verdicts]
    notes = "".join(f"\n### {note.title}\n\n{note.text}\n" for note in NOTES if note in map(note_of, missed + further_missed))
    return f"""# Targets

{MADE_BY}

This page compares the stored results with the project's own targets. [benchmarks.md](../../docs/benchmarks.md) has the method and the peers.

The run of commit {run['commit']} has {len(verdicts)} targets: {listed(counts)}. A target is judged by its median, and the lowest and highest values are in parentheses. A ratio of two servers is taken within each round; other ratios have the widest spread that the rounds allow. A stretch is a harder bound that is hoped for. For an open target, no way to reach it is known.

## Targets that are missed

{missed_table(missed)}

## Targets that are met

{met_table(rows)}
{unmeasured(rows + further)}
## Targets of the further benchmarks

These come from [other runs](../../docs/benchmarks-further.md#runs), and from the instruction counts of `bench/guard/run`. The following are missed:

{missed_table(further_missed)}

The libraries meet these:

{met_table(further)}

## Levers and profiles

The figures in this section are not of the stored runs. `bench/compare --profile` and `bench/run --only director_loads --profile` show where today's build spends its time.
{notes}{against_earlier(run)}"""
