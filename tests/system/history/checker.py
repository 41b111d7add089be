"""Judges a History. It reads no file and no clock, so the journals of a run can be judged again.

A run is a row of periods. In a storm the cluster is disturbed. Calm periods follow, until the cluster has recovered. A period
ends when all its calls have ended. The test's journal then has these facts:

  period   number; storm; spared, the callers whose calls the disturbances must not fail; ended, the processes that the test has
           ended, as NODE/PROCESS; stalled, if the machine has stood still
  counts   period; node; via (director or worker); pids, by process; codes, the calls that the node has counted since its data
           plane started; open, its gauges of calls and places; doubts, how often it has taken another node for dead
  use      period; process, as NAME:PID; kib, its resident memory without files; descriptors
  exit     name, of a node or a service that was asked to drain; status
"""
from collections import Counter, defaultdict
from typing import Any

import rules
from journal import PATIENT_MS, History, Order
from rules import Violations

Fact = dict[str, Any]
LEAST_SAMPLES = 6
GROWTH_KIB, GROWTH_PART = 256, 0.005  # memory has levelled off if it grows by no more than the larger of these


def ordered_code(order: Order) -> str:
    """How a call ends if nothing disturbs it and it gets a place in time."""
    if order.then == "wait" or order.holds:
        return "CANCELLED" if order.cancels else "DEADLINE_EXCEEDED"
    return "ABORTED" if order.then == "fail" else "OK"


def went_as_ordered(history: History, orders: list[Order]) -> bool:
    return all(history.code(order) == ordered_code(order) and len(history.runs[order.id]) == 1 for order in orders)


def lacks_for_recovery(history: History, calm: list[list[Order]]) -> str:
    """calm: the calls of each period since the last storm. Returns what is missing, or an empty text."""
    services, callers = history.named("service"), history.named("caller")
    if not calm or not went_as_ordered(history, calm[-1]):
        failed = [history.story(order) for orders in calm[-1:] for order in orders if not went_as_ordered(history, [order])]
        return f"no calm period in which all calls went as ordered: {failed[:2]}"
    used = {services[run.service]["node"] for orders in calm for order in orders if callers[order.caller]["via"] == "director" for run in history.runs[order.id]}
    unused = {service["node"] for service in services.values() if not service["foreign"]} - used
    return f"the directors give no calls to {sorted(unused)}" if unused else ""


def of_recovery(history: History, orders: dict[int, list[Order]]) -> Violations:
    calm: list[list[Order]] = []
    periods = history.facts["period"]
    for period, following in zip(periods, [*periods[1:], None], strict=False):
        calm = [] if period["storm"] else [*calm, orders[period["number"]]]
        if (following is None or following["storm"]) and (lack := lacks_for_recovery(history, calm)):
            yield "recovery", f"after period {period['number']}, {lack}"


def of_errors(history: History, orders: list[Order], spared: list[str]) -> Violations:
    """Each error has a cause that its code names."""
    for order in orders:
        for outcome in history.outcomes[order.id]:
            hasty, story = order.timeout_ms < PATIENT_MS, history.story(order)
            if outcome.code == ordered_code(order) or (outcome.code == "CANCELLED" and order.cancels):
                continue
            # A call whose time runs out before any server has taken it is UNAVAILABLE.
            if outcome.code == "DEADLINE_EXCEEDED" or (outcome.has_run == "no" and outcome.took_ms >= order.timeout_ms - rules.CLOCKS_MS):
                if not hasty:
                    yield "no call is stuck", story
            elif outcome.code == "RESOURCE_EXHAUSTED" and (outcome.has_run == "no" or (outcome.has_run == "?" and not history.runs[order.id])):
                if not hasty:
                    yield "overload refuses only what cannot be served", story
            elif outcome.code in ("UNAVAILABLE", "RESOURCE_EXHAUSTED"):  # lost, or lost and then without a place for its next try
                if order.caller in spared and "fallen silent" not in outcome.text:
                    yield "planned changes lose no call", story
            else:
                yield "right codes", story


def of_deadlines(history: History) -> Violations:
    """A process that loses the processor can read an old clock, so one early end proves nothing."""
    expired = [order for order in history.orders.values() if history.code(order) == "DEADLINE_EXCEEDED"]
    early = [order for order in expired if history.outcomes[order.id][0].took_ms < order.timeout_ms - rules.CLOCKS_MS]
    if len(early) > 2 + len(expired) // 10:
        yield "deadlines", f"{len(early)} of {len(expired)} calls expired before their time, such as {history.story(early[0])}"


def of_counts(history: History, period: Fact, orders: list[Order], before: dict[str, Fact], after: dict[str, Fact], shaken: bool) -> Violations:
    """Each worker counts its own calls, and the directors together count the forwarded ones.

    A lost answer is a success only for the node, so a storm gives two bounds. A calm period gives the very numbers."""
    services, callers = history.named("service"), history.named("caller")
    exact = not period["storm"] and not shaken and went_as_ordered(history, orders)
    directors = [name for name, fact in after.items() if fact["via"] == "director"]
    for nodes in directors, *([name] for name in after if name not in directors):
        if any(before[name]["pids"]["dataplane"] != after[name]["pids"]["dataplane"] for name in nodes):
            continue
        counted = Counter[str]()
        for name in nodes:
            counted.update(after[name]["codes"])
            counted.subtract(before[name]["codes"])
        runs = [(history.outcomes[order.id], run) for order in orders for run in history.runs[order.id]
                if (callers[order.caller]["via"] == "director" if nodes is directors else services[run.service]["node"] in nodes)]
        seen = Counter(outcome.code for outcomes, run in runs for outcome in outcomes if exact or outcome.by == run.name)
        if nodes is not directors:
            del seen["CANCELLED"]  # no counter of a worker tells these from the calls that it turns back or that expire
        answered = sum(run.ended == "answered" for _, run in runs)
        if counted != seen if exact else not seen["OK"] <= counted["OK"] <= answered:
            yield "counts", f"period {period['number']}: {' and '.join(nodes)} counted { {code: n for code, n in counted.items() if n} }; callers got {dict(seen)}; handlers gave {answered} results"


def of_nodes(period: Fact, before: dict[str, Fact], after: dict[str, Fact]) -> Violations:
    for name, fact in after.items():
        if any(fact["open"].values()):
            yield "nothing stays open", f"period {period['number']}: {name} has {fact['open']}"
        for process, pid in before[name]["pids"].items():
            if fact["pids"].get(process) != pid and f"{name}/{process}" not in period["ended"]:
                yield "no crash", f"period {period['number']}: the process {process} of {name} has ended by itself"


def thirds(history: History, figure: str) -> dict[str, list[list[int]]]:
    """The samples of each process that has lived through the whole run, in three parts."""
    samples = defaultdict(list)
    for fact in history.facts["use"]:
        samples[fact["process"]].append(fact[figure])
    count = len({fact["period"] for fact in history.facts["use"]})
    return {process: [row[i * count // 3:(i + 1) * count // 3] for i in range(3)] for process, row in samples.items() if len(row) == count >= LEAST_SAMPLES}


def of_use(history: History) -> Violations:
    """The first third of a run fills the pools. A burst may still need more of them later, but a leak grows in both halves of the last third."""
    for process, (_, middle, last) in thirds(history, "kib").items():
        halfway = max(last[:len(last) // 2])
        if min(halfway - max(middle), max(last) - halfway) > max(GROWTH_KIB, GROWTH_PART * max(middle)):
            yield "memory levels off", f"{process} grew from {max(middle)} to {max(last)} KiB"
    for process, (_, middle, last) in thirds(history, "descriptors").items():
        if min(last[-3:]) > max(middle):
            yield "descriptors level off", f"{process} grew from {max(middle)} to {last[-1]}"


def violations(history: History) -> Violations:
    orders, counts = defaultdict(list), defaultdict(dict)
    for order in history.orders.values():
        orders[order.period].append(order)
    for fact in history.facts["counts"]:
        counts[fact["period"]][fact["node"]] = fact
    yield from rules.of_calls(history)
    for period in history.facts["period"]:
        calls, before, after = orders[period["number"]], counts[period["number"] - 1], counts[period["number"]]
        # To its peers, a process that gets no processor time is a disturbance too.
        shaken = period["stalled"] or any(fact["doubts"] > before[name]["doubts"] for name, fact in after.items())
        yield from of_errors(history, calls, [] if shaken else period["spared"])
        yield from of_counts(history, period, calls, before, after, shaken)
        yield from of_nodes(period, before, after)
    yield from of_recovery(history, orders)
    yield from of_deadlines(history)
    yield from of_use(history)
    yield from (("drains end well", f"{fact['name']} ended with {fact['status']}") for fact in history.facts["exit"] if fact["status"] != 0)
