"""Days pass. Each day the clocks step, all certificates are renewed, the secret rotates, methods get new names, and a worker moves.
Once a month the CA changes. The director, a worker, the gateway and all callers live through all days, under load."""
import os
import random
import re
import threading
import time
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor

import almanac
import checker
import load
import rules
from almanac import DAY_S, HOUR_S, Authority
from cases import has_progressed
from cluster import PLACES, use_of
from gateway import Gateway
from nodes import PORT, Node, Place, World, check, until
from rules import Violations
from stage import PATIENCE_S, Program, Stage

IDENTITIES = "ada", "bob", "eve"
VALID_DAYS = 3
CA_DAYS = 30  # on the first of these the next CA is trusted, on the second it signs, and on the fifth the last one is dropped
HOPELESS = 100  # violations, after which the test ends early
SETTLED_DAY, GROWTH = 100, 1.05
PEAK_DAYS = 25  # a heap grows and shrinks from day to day, so the most of these days stands for the last of them
REST_S = 3.5  # before such a day is measured, so that clients give back the memory of its rush
LAUNCH_DAY = 10  # its rush is five times the usual one. Buffers stay as large as they once were, and chance must not set that record later
VISITORS = 24  # connections that a node gets each day, from new ports
# Gauges that need not return to their first value, and why.
DRIFTS = {
    r"_seconds|_ns$": "times",
    r"key_epoch|secret_epoch": "the secret has rotated",
    r"rpcnet_cluster_": "members that have moved are remembered for ten minutes",
    r"quic_(packed|heap_bytes)\b": "idle connections are packed at any time",
    r"quic_fast_conns": "connections enter and leave the fast path at any time",
    r"net_neighs|pool_peers": "these tables have a fixed size, and keep an address until they need the room",
    r"^(?!rpcnet_)": "the crate's names for rates, and for memory, which of_use judges",
    r"rpcnet_(worker|method)_|rpc_methods": "their names change, and those that are gone are remembered for a time",
}
# Gossip dials, calls and closes at any time, and a gateway renews its watch.
RESTLESS, LEEWAY = r"quic_(conns|streams)\b|rpc_calls\b|describe_watchers|gossip_open|pool_conns", 8


class Year(Stage):
    """enforces: with tls.enforce_expiry."""

    def __init__(self, world: World, enforces: bool) -> None:
        almanac.take_over_clock()
        super().__init__(world, [], ["*"])
        self.front, self.trusted, self.signer = Authority("front-ca"), [], Authority("ca0")
        self.trusted.append(self.signer)
        os.environ["RPCNET_CA"] = self.ca = str(self.authorities)
        self.renew(0)
        # A node takes a new certificate only when no handshake can have the last but one.
        self.layers.append({"cluster": {"ca": self.ca}, "quic": {"handshake_timeout": "2s", "signature_timeout": "1s"}, "lcores": {"count": 2},
                            "http": {"enabled": True}, "tls": {"require_client_cert": True, **({"enforce_expiry": True} if enforces else {})}})
        self.add_director()
        self.stayer, self.mover = self.add_worker(), self.add_worker()
        self.members = self.director, self.stayer, self.mover
        for node in self.members:
            node.configure(node={"secret_file": f"{node.directory}/secret"})
        self.start()
        self.visitors = world.place()
        self.night = self.service("c", self.stayer, "Night", 8)
        self.deployed = self.deploy(0, self.workers)
        self.prefix, self.side = "Job0", self.service("c", self.stayer, "Side0", 1)
        styles = ("c", "director", "ada"), ("asyncio", "director", "bob"), ("cluster", "cluster", "eve")
        self.callers = [self.caller(f"{style}-caller", style, world.place(), self.directors, via, identity) for style, via, identity in styles]
        # grpcio turns a deadline into wall time, so a step would end its calls.
        self.callers.append(self.caller("grpcio-caller", "grpcio", world.place(), self.directors, "director", None, LD_PRELOAD=""))

    def gateway(self, name: str, place: Place, servers: list[Node]) -> Gateway:
        own, front = f"{self.world.certs}/node", f"{self.world.work}/front.tls/node"
        return self.add_gateway(f"--ca={self.ca}", f"--cert={own}.crt", f"--key={own}.key", f"--tls-cert={front}.crt", f"--tls-key={front}.key",
                                "--threads=2", place=place, servers=servers, tls=True, name=name).start()

    # ---- what happens each day ----

    def renew(self, day: int) -> int:
        """Only replaces files. Returns when the nodes' certificate expires."""
        if day % CA_DAYS == 1:
            self.trusted.append(Authority(f"ca{day}"))
        self.signer = self.trusted[-1] if day % CA_DAYS == 2 else self.signer
        self.trusted = self.trusted[-1:] if day % CA_DAYS == 2 + VALID_DAYS else self.trusted
        almanac.replace(self.authorities, b"".join(one.pem for one in (self.front, *self.trusted)))
        self.front.issue(f"{self.world.work}/front.tls", "front", VALID_DAYS * DAY_S, almanac.moved_s() + DAY_S)
        for name in IDENTITIES:
            self.signer.issue(f"{self.world.work}/{name}.tls", name, VALID_DAYS * DAY_S, DAY_S)
        return self.signer.issue(self.world.certs, "node", VALID_DAYS * DAY_S, DAY_S)

    def await_renewal(self, end_s: int, reloads: int) -> None:
        for node in self.director, self.stayer:
            until(lambda n=node: n.try_ask("status").get("certificate", {}).get("not_after_unix_s") == end_s, PATIENCE_S, f"{node.name} renews", 0.2)
        until(lambda: self.gateway_reloads() > reloads, PATIENCE_S, "the gateway renews", 0.2)

    def gateway_reloads(self) -> int:
        return self.gateways[0].metrics()['reloads_total{result="done"}']

    def deploy(self, day: int, workers: list[Node]) -> list[Program]:
        services = [self.service("c" if node is self.stayer else "python", node, f"Job{day}", PLACES) for node in workers]
        for service in services:
            self.attached(service)
        self.await_offers(self.directors, workers)
        return services

    def stop(self, service: Program) -> None:
        service.process.terminate()
        self.note("exit", name=service.name, status=service.process.wait(PATIENCE_S))
        service.process.stdin.close()
        self.look()
        del self._read[service.name]

    def move(self, day: int) -> list[Program]:
        node, place = self.mover, self.mover.place
        self.note("exit", name=node.name, status=node.stop())
        self.stop(self.deployed[1])
        old, place.ip4 = place.ip4, f"10.88.{100 + day // 250}.{day % 250 + 1}"
        place.ip(f"address del {old}/16 dev eth0", f"address add {place.ip4}/16 dev eth0")
        node.addr = f"{place.ip4}:{PORT}"
        node.start()
        return self.deploy(day, [node])

    def keep_calling(self, day: int, stop: threading.Event) -> None:
        rng = random.Random(day)
        while not stop.is_set():
            for _ in range(count := rng.randint(1, 8)):
                call, caller = load.any_call(rng), rng.choice(self.callers)
                if caller is self.callers[-1] and call["method"] == "Job.stream" and "timeout_ms" in call:
                    continue  # a known fault of new methods: docs/reference/failures.md
                with self.lock:
                    call["method"] = call["method"].replace("Job", self.prefix)
                    order = self.order(caller, period=day, **call)
                if order.cancels:
                    threading.Timer(rng.uniform(0, 0.1), self.tell, ([order], "cancel")).start()
            stop.wait(count / load.RATE_PER_S)

    def change_all(self, day: int, pool: ThreadPoolExecutor) -> None:
        almanac.step_clock(DAY_S + 5 * HOUR_S)
        time.sleep(0.3)
        almanac.step_clock(-5 * HOUR_S)
        reloads, end_s = self.gateway_reloads(), self.renew(day)
        moved = pool.submit(self.move, day)
        for node in self.director, self.stayer:
            node.ctl("secrets", "rotate")
        old_side, self.side = self.side, self.service("c", self.stayer, f"Side{day}", 1)
        self.attached(self.side)
        old, new = self.deployed[0], self.deploy(day, [self.stayer])
        with self.lock:
            self.prefix, earlier = f"Job{day}", self.calls_of(day)
        self.finish(earlier)
        self.stop(old)
        self.stop(old_side)
        self.await_renewal(end_s, reloads)
        self.deployed = new + moved.result()

    def rush(self, day: int) -> None:
        """The day's peak: visitors connect, and each caller sends more large calls at once than there are slots."""
        own = f"{self.world.work}/ada.tls/node"
        orders = [self.order(caller, f"Job{day}.{kind}", period=day, items=("2a*300000",), work_ms=20)
                  for caller in self.callers for kind in ("unary", "again", "stream") * (10 if day == LAUNCH_DAY else 2)]
        for node in self.director, self.stayer:
            self.visitors.run(f"{self.world.build}/tools/bench/rpcnet-bench", "latency", node.addr, "--method=health", f"--connections={VISITORS}",
                              "--duration=0.1", "--warmup=0", "--spin=0", f"--ca={self.ca}", f"--cert={own}.crt", f"--key={own}.key")
        self.finish(orders)

    def calls_of(self, day: int) -> list:
        return [order for order in list(self.history.orders.values()) if order.period == day and not order.method.startswith("Night")]

    def live(self, day: int) -> Violations:
        """Some calls begin before the day's changes, and are answered after them."""
        overnight = [self.order(caller, "Night.stream", period=day, then="wait", items=("2a*100",)) for caller in self.callers]
        self.awaits(overnight, "a run or an outcome", lambda order: self.history.runs[order.id] or self.history.code(order))
        stop = threading.Event()
        with ThreadPoolExecutor(2) as pool:
            calls = pool.submit(self.keep_calling, day, stop)
            try:
                self.change_all(day, pool)
            finally:
                stop.set()
            calls.result()
        self.tell(overnight, "go")
        self.rush(day)
        methods = [f"{prefix}{day}.{kind}" for prefix in ("Job", "Side") for kind in ("unary", "again", "stream")]
        # An lcore gives a forwarded method its meter after the first response.
        for _ in range(2):
            self.finish(last := [self.order(caller, method, period=day, items=("2a*1",)) for caller in self.callers for method in methods])
        self.finish(overnight + self.calls_of(day))
        yield from (("planned changes lose no call", self.history.story(order)) for order in overnight if self.history.code(order) != "OK")
        yield from checker.of_errors(self.history, self.calls_of(day), [caller.name for caller in self.callers])
        if any(self.history.code(order) == "OK" for order in last):
            yield from self.of_metrics(day, methods)

    def rest(self, day: int) -> None:
        """A blocking client gives memory back only in its next call."""
        time.sleep(REST_S)
        self.finish([self.order(caller, f"Job{day}.unary", period=day, items=("2a*1",)) for caller in self.callers])

    # ---- what is measured ----

    @staticmethod
    def metrics(node: Node) -> str:
        return node.place.run("curl", "-sSf", "--noproxy", "*", "http://127.0.0.1:9464/metrics")

    def of_metrics(self, day: int, methods: list[str]) -> Violations:
        for node in self.director, self.stayer:
            for _ in range(8):  # a node reuses the text for a moment
                text = self.metrics(node)
                if not (lacking := [method for method in methods if f'method="{method}"' not in text]):
                    break
                time.sleep(0.25)
            else:
                yield "served methods have metrics", f"{node.name} has none of {lacking}"

    def gauges(self) -> dict[str, float]:
        found = {}
        for node in self.director, self.stayer:
            text = self.metrics(node)
            names = set(re.findall(r"^# TYPE (\w+) gauge", text, re.M))
            found |= {f"{node.name} {name}{labels}": float(value) for name, labels, value in re.findall(r"^(\w+)(.*) (\S+)$", text, re.M)
                      if name in names and not re.search("|".join(DRIFTS), name)}
        return found

    def of_rest(self, firsts: list[dict[str, float]]) -> Violations:
        """firsts: several looks, because one may meet a packet of gossip."""
        limit = time.monotonic() + PATIENCE_S / 3

        def has_drifted(name: str, value: float) -> bool:
            values = [first.get(name, 0) for first in firsts]
            return value > max(values) + LEEWAY if re.search(RESTLESS, name) else value not in values

        while (left := {name: value for name, value in self.gauges().items() if has_drifted(name, value)}) and time.monotonic() < limit:
            time.sleep(0.5)
        yield from (("gauges return", f"{name} is {value}, and was {firsts[0].get(name, 0)}") for name, value in left.items())

    def use(self) -> dict[str, tuple[int, int, int]]:
        """The PID, KiB and descriptors of each process that must never restart."""
        pids = {f"{node.name}/{name}": pid for node in (self.director, self.stayer) for name, pid in node.pids().items()}
        pids |= {one.name: one.process.pid for one in (self.night, *self.callers[:-1])} | {"gateway": self.gateways[0].process.pid}
        # The node has written all of a service's rings at the start, so they count there.
        return {name: (pid, *use_of(name, pid, "Anon" if name == self.night.name else "Anon|Shmem")) for name, pid in pids.items()}


def of_use(samples: dict[int, dict[str, tuple[int, int, int]]]) -> Violations:
    days = max(samples)
    shown = sorted({1, days, *(day for day in (SETTLED_DAY, 200, 300) if day < days)})
    print(f"# {'KiB and descriptors on day':28}", *(f"{day:12}" for day in shown))
    for name, (pid, *_) in samples[days].items():
        print(f"# {name:28}", *(f"{samples[day][name][1]:8} {samples[day][name][2]:3}" for day in shown))
        if pid != samples[1][name][0]:
            yield "no crash", f"{name} has restarted"
        for column, unit in ((1, "KiB"), (2, "descriptors")) if days > SETTLED_DAY else ():
            then, now = (max(samples[end - back][name][column] for back in range(PEAK_DAYS)) for end in (SETTLED_DAY, days))
            if now > GROWTH * then:
                yield "memory and descriptors level off", f"{name} has {now} {unit}, and had {then}"


def play(world: World, days: int, enforces: bool) -> None:
    found, samples = defaultdict(list), {}
    with Year(world, enforces) as year:
        year.finish([year.order(caller, "Job0.unary", items=("2a*1",)) for caller in year.callers])
        firsts = []
        for _ in range(3):
            time.sleep(1.1)  # for new figures
            firsts.append(year.gauges())
        check(len(firsts[0]) > 50, f"there are only these gauges: {firsts[0]}")
        for day in range(1, days + 1):
            for rule, seen in year.live(day):
                found[rule].append(f"day {day}: {seen}")
            if days > SETTLED_DAY and (day % 25 == 0 or any(0 <= end - day < PEAK_DAYS for end in (SETTLED_DAY, days))):
                year.rest(day)
            samples[day] = year.use()
            has_progressed()
            if sum(map(len, found.values())) > HOPELESS:
                break
            if day % 25 == 0:
                print(f"# day {day}: {sum(map(len, found.values()))} violations so far, and {[kib for _, kib, _ in samples[day].values()]} KiB", flush=True)
        exits = (("drains end well", str(fact)) for fact in year.history.facts["exit"] if fact["status"] != 0)
        for rule, seen in (*year.of_rest(firsts), *of_use(samples), *rules.of_calls(year.look()), *exits):
            found[rule].append(seen)
        for rule, all_seen in found.items():
            print("".join(f"# {rule} ({len(all_seen)} times): {seen:.500}\n" for seen in all_seen[:5] + all_seen[5:][-1:]), end="")
        print(f"# {len(year.history.orders):,} calls in {len(samples)} days")
        if found:
            print(f"# the journals and logs are in {year.keep('days')}")
    check(not found, ", ".join(found))
