#!/usr/bin/env python3
"""usage: tests/system/reload.py [--long] [KEY...]

Changes every key of lib/schema/config.def that can change while a node runs, with `rpcnetctl
reload`. Meanwhile clients make calls, to the node itself and through it to a worker: no call fails,
and no connection is closed. Each change is reported by its name.

Each key has a probe in tests/system/reload, which looks for the effect of the new value from outside
the node. The probe must see the effect after the change, and must not see it before. A key without
a probe fails. Afterwards the key is changed back.

Some probes need a node of their own, for example because they end it. --long also runs these probes
without the change, on one more node. It runs the slow probes too, and looks longer for effects that
must not be there.

Prints "ok NAME" or "not ok NAME: why" lines.

example: tests/system/reload.py quic.retry "director.routes[].timeout"
"""
import asyncio
import copy
import logging
import re
import sys
import time
from pathlib import Path

sys.path[:0] = [str(Path(__file__).resolve().parents[1] / folder) for folder in ("harness", "interop")]
from entry import enter  # noqa: E402

enter()
from cases import note, report, verdict  # noqa: E402
from nodes import LONG, World, check  # noqa: E402

from reload import apps, cluster, director, node, quic, rpc, tls, tracing  # noqa: E402, F401
from reload.scene import Look, Scene  # noqa: E402
from reload.table import PROBES  # noqa: E402


def keys():
    """The keys that can change without a restart, as in "rpc.methods[].name"."""
    text = Path("lib/schema/config.def").read_text(encoding="utf-8")
    lists = {item: f"{section}.{name}[]" for section, name, item in re.findall(r"^RN_ITEM_LIST\((\w+), (\w+), \w+, \w+, (\w+),", text, re.M)}
    return [f"{lists.get(section, section)}.{name}" for section, name in re.findall(r"^RN_\w+\((\w+), (\w+), (?:NOW|CONN|CONTROL),", text, re.M)]


def put(target, key, value):
    """Writes a key into the node's file. The key of a list's element goes into the last element."""
    section, _, name = key.rpartition(".")
    if section.endswith("[]"):
        section, _, items = section[:-2].partition(".")
        entries = copy.deepcopy(target.sections[section][items])
        entries[-1][name] = value
        name, value = items, entries
    target.configure(**{section: {name: value}})


async def reload(target):
    """Returns the keys that the node reports as changed."""
    answer = await asyncio.to_thread(target.ask, "reload")
    check(answer["in_force"], "it is not in force")
    return {re.sub(r"\[.*?\]", "[]", change["key"]) for change in answer["changes"]}


async def change(look, key, probe):
    for name, value in {**probe.also, key: probe.value}.items():
        put(look.node, name, look.fill(value))
    changes = await reload(look.node)
    check(changes & {key, f"{key}[]", key.rpartition(".")[0]}, f"reported: {sorted(changes)}")
    look.changed = True


async def with_the_director(scene, key, probe, looks):
    target, before = scene.director, copy.deepcopy(scene.director.sections)
    try:
        async with Look(scene, target) as look:
            if probe.needs:
                for name, value in probe.needs.items():
                    put(target, name, look.fill(value))
                await reload(target)
            check(not (looks and await look.sees(probe)), "the effect is seen before the change")
            await change(look, key, probe)
            check(not looks or await look.sees(probe), "no effect is seen")
    finally:
        target.sections = before
        target.configure()
        await reload(target)


async def with_a_new_node(scene, key, probe, looks, changes=True):
    target = await asyncio.to_thread(scene.world.add, f"node{len(scene.world.nodes)}")
    async with Look(scene, target) as look:
        for name, value in probe.needs.items():
            put(target, name, look.fill(value))
        await look.start_node()
        if changes:
            await change(look, key, probe)
            check(not looks or await look.sees(probe), "no effect is seen")
        else:
            check(not await look.sees(probe), "the effect is seen without the change")


async def try_key(scene, key):
    """Returns whether the effect was looked for."""
    check(key in PROBES, "it has no probe in tests/system/reload")
    probe = PROBES[key]
    looks = scene.long or not probe.slow
    if not probe.alone:
        await with_the_director(scene, key, probe, looks)
        return looks
    if scene.long:
        await with_a_new_node(scene, key, probe, looks, changes=False)
    await with_a_new_node(scene, key, probe, looks)
    return looks


def passes(scene, runner, key):
    begun = time.monotonic()
    return report(key, runner.run, try_key(scene, key), more=lambda looked: f"{' and its effect' if looked else ''} ({time.monotonic() - begun:.1f} s)")


def all_pass(scene, runner, wanted):
    try:
        runner.run(scene.start())
        passed = [passes(scene, runner, key) for key in wanted]
        left = runner.run(reload(scene.director))
    finally:
        own, forwarded = [runner.run(client.end()) for client in scene.clients]
    passed += [verdict("nothing is left of the changes", sorted(left)),
               verdict("no call to the director failed, and its connection stayed", own.faults),
               verdict("no forwarded call failed, and its connection stayed", forwarded.faults)]
    note(f"{own.calls} calls to the director, {forwarded.calls} calls through it")
    return all(passed)


def main():
    wanted = [word for word in sys.argv[1:] if word != "--long"]
    if unknown := sorted({*wanted, *PROBES} - set(keys())):
        return not verdict("keys", f"not in config.def, or only for the start: {' '.join(unknown)}")
    logging.getLogger("quic").setLevel(logging.ERROR)  # some handshakes are meant to fail
    with World() as world, asyncio.Runner() as runner:
        if not (passed := all_pass(Scene(world, LONG), runner, wanted or keys())):
            print("\n".join(world.logs()))
    return not passed


if __name__ == "__main__":
    sys.exit(main())
