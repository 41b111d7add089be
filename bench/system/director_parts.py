"""The parts of bench/run that study a director in depth. parts.py explains what a part is."""
import os
from contextlib import ExitStack, closing
from functools import partial
from typing import Any

from farm import Farm
from figures import Part, Round
from parts import Bench, in_turn
from profiles import profiled

# The options of rpcnet-bench for each case.
LOADS = {**{f"{c}x{n}": ["--connections", str(c), "--outstanding", str(n)] for c, n in ((1, 1), (1, 64), (4, 64), (16, 64), (1000, 1))},
         "stream": ["--stream", "--connections", "1", "--outstanding", "256"]}
# For each case: the method, the route's max_in_flight, and the client's limit of open calls on each of 16 connections.
OVERLOADS = {"route": ("sleep", 200, 1024), "core": ("echo", 10_000, 256), "both": ("echo", 2000, 256)}
ROUTE_PER_S = 20_000
FLOOD_PER_S = 5_000_000
WARMUP_S = 0.5


def hops(farm: Farm, way: str, spin_us: float) -> dict[str, Any]:
    """Prints and returns how long the datagrams of one call at a time stay at each program, as tcpdump sees it on the bridge."""
    result, per_s, times = farm.hops(farm.director if way == "forwarded" else farm.workers[0], 1, "throughput", "--outstanding", "1", "--payload", "32", "--spin", str(spin_us))
    often = max(map(len, times.values())) / 4
    stays = {f"in {at} to {to}, from {source}": {key: sorted(us)[len(us) * tenths // 10] for key, tenths in (("median", 5), ("p10", 1), ("p90", 9))}
             for (source, at, to), us in times.items() if len(us) > often}
    print(f"1x1 on the bridge, {way}: {per_s / result['rps']:.2f} datagrams a call; stays in us, median (p10-p90)",
          *(f"{where}: {us['median']:.1f} ({us['p10']:.1f}-{us['p90']:.1f})" for where, us in stays.items()), sep="\n  ")
    return {"datagrams_per_call": per_s / result["rps"], "us": stays}


def director_loads(b: Bench) -> Part:
    """A client calls a worker directly and through a director.

      straight   client (core 1) -> worker (core 0)
      beside     client (core 1) -> worker (core 1 too)
      forwarded  client (core 1) -> director (core 0) -> worker (core 1 too)

    So forwarded differs from beside only by the director. CPU and busy time are those of the called node."""
    o = b.options
    loads = {case: ["throughput", *LOADS[case], "--payload", str(o.payload), "--spin", str(o.spin)] for case in b.chosen(LOADS)}
    with ExitStack() as stack:
        farms = {prefix: stack.enter_context(closing(Farm([0] + [1] * o.workers, range(1, o.workers + 1), build=build, strategy="least_connections")))
                 for prefix, build in (("", b.build), ("earlier, ", b.earlier)) if build}
        ours = farms[""]
        b.fields.update(spin_us=o.spin, hops={way: hops(ours, way, o.spin) for way in ("straight", "forwarded")})
        for case, load in loads.items():
            yield case, {prefix + way: partial(farm.called, way, b.seconds, *load) for way in ("straight", "beside", "forwarded") for prefix, farm in farms.items()}
            if o.profile:
                with profiled(case, [ours.director.pids()["dataplane"]]) as at_edge:
                    ours.measure(ours.director, [], WARMUP_S, b.seconds, *load, at_edge=at_edge)


def offered(farm: Farm, case: str, per_s: int, seconds: float) -> Round:
    """Latencies count from the time at which a call was due. not_sent: the client had reached its own limit."""
    method, _, outstanding = OVERLOADS[case]
    result, (director,) = farm.measure(farm.director, [farm.director], WARMUP_S, seconds, "load", "--rate", str(per_s), "--method", method,
                                       "--connections", "16", "--outstanding", str(outstanding), "--payload", "32", "--spin", "0", "--timeout", "5")
    return {"offered": per_s, "goodput": result["rps"], "refused": result["refused"] / result["seconds"], "not_sent": result["late"] / result["seconds"],
            "errors": result["errors"] - result["refused"], "busy_pct": 100 * director["busy"], "load_average": os.getloadavg()[0],
            **{key: result[key] for key in ("p50_us", "p99_us", "refused_p50_us", "refused_p99_us", "timeouts")}}


def director_overload(b: Bench) -> Part:
    """An open load offers a director several times its capacity.

      route  max_in_flight is the limit: 200 calls of sleep, which take 10 ms each
      core   the director's core is the limit. Its capacity is what it serves of 5 million calls a second
      both   the same with max_in_flight 2000, so that it also has to refuse calls on that core"""
    b.fields["worker_core"] = b.options.worker_core
    for case in b.chosen(OVERLOADS):
        with closing(Farm([b.options.worker_core], [0], max_in_flight=OVERLOADS[case][1])) as farm:
            most = ROUTE_PER_S if case == "route" else offered(farm, case, FLOOD_PER_S, b.seconds)["goodput"]
            yield in_turn({f"{times}x": {case: partial(offered, farm, case, round(most * times), b.seconds)} for times in (0.5, 0.9, 1.2, 2, 4)})
