#!/usr/bin/env python3
"""usage: tests/system/reload.py [--long] [KEY...]

Changes every key of lib/schema/config.def that can change while a node runs, with `rpcnetctl
reload`. Meanwhile clients make calls, to the node itself and through it to a worker: no call fails,
and no connection is closed. The case of a key is reloads[KEY].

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
from pathlib import Path

sys.path[:0] = [str(Path(__file__).resolve().parents[1] / folder) for folder in ("harness", "interop")]
from entry import enter  # noqa: E402

enter()
from cases import case, each, fixture, main, note  # noqa: E402
from nodes import LONG, check  # noqa: E402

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


@fixture(scope="module")
def scene(shared_world, loop):
    """Its clients keep their connections through all cases, so their faults are reported after the last one."""
    logging.getLogger("quic").setLevel(logging.ERROR)  # some handshakes are meant to fail
    made = Scene(shared_world, LONG)
    try:
        loop.run(made.start())
        yield made
        left = loop.run(reload(made.director))
    finally:
        own, forwarded = [loop.run(client.end()) for client in made.clients]
    note(f"{own.calls} calls to the director, {forwarded.calls} calls through it")
    check(not (left or own.faults or forwarded.faults), f"after this key and those before it, the changes that are left: {sorted(left)}; "
          f"faults of the calls to the director: {own.faults}; faults of the forwarded calls: {forwarded.faults}")


@case
def each_probe_has_a_key():
    unknown = sorted(set(PROBES) - set(keys()))
    check(not unknown, f"not in config.def, or only for the start: {' '.join(unknown)}")


@case
@each("key", keys())
async def reloads(scene, key):
    check(key in PROBES, "it has no probe in tests/system/reload")
    probe = PROBES[key]
    looks = scene.long or not probe.slow
    if probe.alone and scene.long:
        await with_a_new_node(scene, key, probe, looks, changes=False)
    await (with_a_new_node if probe.alone else with_the_director)(scene, key, probe, looks)
    return "and its effect" if looks else None


if __name__ == "__main__":
    sys.argv[1:] = [f"reloads[{word}]" if word in keys() else word for word in sys.argv[1:]]
    sys.exit(main(__doc__))
