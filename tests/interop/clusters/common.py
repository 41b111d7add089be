"""Shared by the cases of clusters: their list, the cluster that most of them start with, and each
member's view of the others."""

import concurrent.futures
import random
import re
import time
from types import SimpleNamespace

from .world import SLACK_S, at_most, check, until

CASES = []
# Time for a director of ours to notice a change, at default intervals.
SOON_S = 3.0
# Time for a published director to notice a change.
SLOW_S = 30.0


def case(shows, parts, limit_s=120, long=False, mixed=False):
    """Registers a function of (world) as a case. parts: the names of its members, from PARTS. long:
    runs only with --long. mixed: needs at least one member of ours among `parts`."""

    def register(run):
        CASES.append(SimpleNamespace(name=run.__name__, shows=shows, parts=parts.split(), limit_s=limit_s + 5 * SLACK_S, long=long, mixed=mixed, run=run))
        return run

    return register


def limit(world):
    """The time within which the director has to notice a change. It is long for a published
    director in a cluster with nodes of ours."""
    return at_most(SOON_S if world.is_ours("director") or not world.options.ours else SLOW_S)


def in_time(world, what, seconds):
    world.report(f"{what} after {seconds:.1f} s")
    check(seconds <= limit(world), f"{what} after {seconds:.1f} s")


def pool(world, count=3, **options):
    """Returns a director, `count` workers, and a sampler that asks the director for workers. All
    workers have been selected, and the director is in touch with them. options: for the workers."""
    director = world.director()
    workers = world.workers(count, [director], **options)
    sampler = world.sampler(director)
    for worker in workers:
        sampler.wait_for(worker.addr, 20, since=0.0)
    if not director.is_ours:
        # A published director pings one random member a second. Until it has pinged a worker it has
        # no connection there, so no connection could get stuck.
        until(lambda: director.stats()["connections"] >= count, 60, "the director has pinged each worker")
    return director, workers, sampler


def entry_of(part, of):
    """The entry that `part` has for another member: by its id, or by its address while the id is
    unknown. None: no entry."""
    members = part.members()
    return members.get(of.id) or next((m for m in members.values() if m["addr"] == of.addr), None)


def state_of(part, of):
    return (entry_of(part, of) or {"state": "unknown"})["state"]


def tags_of(part, of):
    """The user's tags, without rpcnet.*, which nodes of ours add."""
    tags = part.members().get(of.id, {}).get("tags", {})
    return {key: value for key, value in tags.items() if not key.startswith("rpcnet.")}


def at_once(functions):
    """Runs the functions in parallel and returns their results. The first failure fails all."""
    with concurrent.futures.ThreadPoolExecutor(max(1, len(functions))) as jobs:
        return [job.result() for job in [jobs.submit(f) for f in functions]]


def alive_share(world, watcher, of, seconds):
    """The share of samples in which `watcher` sees `of` as alive. There is one sample a second, at
    a random moment. The watcher's round is also a second, so equal intervals would always hit the
    same phase."""
    samples, start = [], time.monotonic()
    for i in range(int(seconds)):
        time.sleep(max(0.0, start + i + random.random() - time.monotonic()))
        samples.append(state_of(watcher, of))
    share = samples.count("alive") / len(samples)
    world.report(f"{watcher.name} held {of.name} alive in {share * 100:.0f} % of {len(samples)} samples")
    return share


def unanswered(member):
    """The members that did not answer the last ping of this published member, by the names that it
    has for them."""
    last = {}
    for _, line in member.events("trace"):
        said = re.search(r'(Received|No) ACK from NodeId\("([^"]*)"\)', line["text"])
        if said:
            last[said[2]] = said[1]
    return {name for name, word in last.items() if word == "No"}


def check_pools(world, members, looks=6):
    """Checks that no published member has a stuck pool entry: a connection that is in use at each
    of `looks` samples, a second apart. In a cluster with a member of ours, an entry for another
    published member may be stuck. Those two know each other only through our member, and let
    connections end that are silent for 30 s."""
    published = [m for m in members if not m.is_ours]
    stuck = {m.name for m in published}
    for _ in range(looks):
        stuck -= {m.name for m in published if m.stats()["in_use"] == 0}
        time.sleep(1)
    theirs = {m.id for m in published}
    for member in [m for m in published if m.name in stuck]:
        vain = unanswered(member)
        world.report(f"{member.name}: a pool entry is stuck, unanswered by {', '.join(sorted(vain)) or 'nobody'}")
        if len(published) < len(members) and vain and vain <= theirs:
            stuck.remove(member.name)
    check(not stuck, f"a pool entry is stuck at {', '.join(sorted(stuck))}")
