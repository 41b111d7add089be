#!/usr/bin/env python3
"""bench/run without its measurements: statistics, targets, and the page that it makes from a stored
run."""
import importlib.util
import inspect
import json
import os
import re
import subprocess
import sys
import tempfile
import unittest
from html import unescape
from importlib.machinery import SourceFileLoader
from types import SimpleNamespace

TOP = os.path.realpath(os.path.join(os.path.dirname(__file__), "../../.."))
RUN = f"{TOP}/bench/run"
RELEASED_PARTS = """outstanding payloads vhost_user udp clients forwarding load neighbour handshakes crate_sizes mixed growth upload streams
resumption crate limits application director guide connections memory strategies lcores"""
sys.dont_write_bytecode = True
sys.path[:0] = [f"{TOP}/bench/results", f"{TOP}/bench/system"]

import charts  # noqa: E402
import guide  # noqa: E402
import h2load  # noqa: E402
import links  # noqa: E402
import loads  # noqa: E402
import packet_loads  # noqa: E402
import packet_rate  # noqa: E402
import page  # noqa: E402
import parts  # noqa: E402
import scaling  # noqa: E402
import targets  # noqa: E402
import whole_path  # noqa: E402
from figures import Figure, count, medians, spread, time_of  # noqa: E402


def rounds(rps, cpu=1.0, busy=None, us=10.0):
    """Three rounds: 10 % below the median, 20 % above it, and the median itself."""
    return [{"rps": rps * f, "p50_us": us * f, "p99_us": 3 * us * f, "p999_us": 9 * us * f, "errors": 0, "client_cpu_pct": 50.0,
             **loads.of_server(rps * f, cpu, busy or cpu)} for f in (0.9, 1.2, 1.0)]


def stored():
    """A run of some parts, as bench/run writes it."""
    found = {
        "outstanding": {str(n): {"node": rounds(20_000 * n, busy=0.1 * n / 16, us=5), "published": rounds(4000 * n, us=50), "grpc": rounds(900 * n, us=200)} for n in (1, 16, 64)},
        "load": {"peak": {"node": rounds(1e6)}, "70 % of peak": {"node": rounds(7e5, us=20)}, "10000": {"node": rounds(1e4), "published": rounds(1e4, us=60)}},
        "guide": {f"{n} workers": {"forwarded": [{"rps": 70e3 * n, "p99_us": 2500.0, "cpu_pct": 44.0, "worker_mb": 61.0}]} for n in (3, 5)},
        "path": {"1x16, 1 KB": {who: [{"director_us": us * f, "servers_us": 3 * us * f} for f in drift]
                                for who, us, drift in (("node", 10, (1, 2, 4)), ("nats", 25, (1, 2, 4)), ("nats, asap", 30, (1, 2, 4)),
                                                       ("haproxy, grpc", 40, (1, 2, 5)), ("haproxy, tuned, grpc", 50, (1, 2, 5)))}},
        "rate": {"2000": {who: [{"rps": 2000, "p99_us": us * f} for f in (1, 2, 4)] for who, us in (("node", 100), ("nats", 250), ("nats, asap", 300))}},
        "burst": {"idle": {"node": [{"p99_us": 9100.0}]}, "awake": {"node": [{"p99_us": 1000.0}]}},
        "slow_worker": {"evenly": {who: [{"p99_us": us * f} for f in (1, 2, 4)] for who, us in (("node", 100), ("earlier", 250))},
                        "in bursts": {"node": [{"p99_us": 9100.0}], "earlier": [{"p99_us": 1000.0}]}},
    }
    return {"commit": "0123456789ab", "date": "2026-01-31", "cpu": "A <fast> one", "cores": 2, "kernel": "6.12", "rounds": 3, "seconds": 0.5, "load_average_before": 0.1,
            "left_out": [{"what": "gRPC & others", "why": "no <compiler>"}], "rounds_of": found,
            "medians": {part: {case: {who: medians(r) for who, r in ways.items()} for case, ways in cases.items()} for part, cases in found.items()}}


def cells(html):
    """The rows of all tables, as text."""
    rows = re.findall(r"<tr>(.*?)</tr>", html, re.S)
    return [[unescape(re.sub(r"<[^>]*>", "", cell)) for cell in re.findall(r"<t[dh][^>]*>(.*?)</t[dh]>", row, re.S)] for row in rows]


class Statistics(unittest.TestCase):
    def test_a_median_has_its_spread(self):
        self.assertEqual(medians([{"a": 3}, {"a": 1}, {"a": 2}]), {"a": {"median": 2, "min": 1, "max": 3}})
        self.assertEqual(spread({"median": 2000, "min": 1000, "max": 3000}, count), "2.00 k (1.00 k-3.00 k)")
        self.assertEqual(spread({"median": 2, "min": 2, "max": 2}, count), "2")

    def test_a_ratio_has_the_widest_spread(self):
        a, b = Figure(10, 8, 12), Figure(2, 1, 4)
        self.assertEqual(a / b, Figure(5, 2, 12))
        self.assertEqual(a - b, Figure(8, 4, 11))
        self.assertEqual((a / Figure(0, 0, 0)).median, float("inf"))

    def test_texts_have_the_unit_that_fits(self):
        self.assertEqual([count(x) for x in (0.5, 999, 1000, 2.5e6)], ["0.5", "999", "1.00 k", "2.50 M"])
        self.assertEqual([time_of(x) for x in (7.25, 250, 1500, 99_800, 2e6)], ["7.2 us", "250 us", "1.5 ms", "100 ms", "2 s"])

    def test_clients_that_run_side_by_side_count_together(self):
        one = {"rps": 100, "p50_us": 10, "p99_us": 20, "p999_us": 30, "errors": 1, "client_cpu_pct": 5}
        both = guide.together([one, {**one, "rps": 300, "p50_us": 30, "errors": 0}])
        self.assertEqual((both["rps"], both["p50_us"], both["p99_us"], both["errors"], both["client_cpu_pct"]), (400, 25, 20, 1, 10))


class Stages(unittest.TestCase):
    def test_each_stage_has_its_time_for_a_call(self):
        result = {"calls": 10_000, "seconds": 0.5, "p50_us": 1, "p99_us": 2, "errors": 0, "client_cpu_pct": 20}
        found = loads.stages(result, [0.5, 0.4, 0.1])
        self.assertEqual([found[f"{stage}_us"] for stage in ("client", "director", "worker", "application", "backend", "servers")], [10, 25, 20, 5, 25, 50])
        self.assertLessEqual(found.keys(), page.COLUMNS.keys())
        self.assertRaises(SystemExit, loads.stages, {**result, "calls": 0}, [1, 1, 1])

    def test_each_second_has_its_own_cost(self):
        self.assertEqual(whole_path.swing([(7, 500), (8, 50_500), (10, 75_500), (11, 100_500)]), {"best_second_us": 20, "worst_second_us": 80, "swing": 4})
        self.assertRaises(SystemExit, whole_path.swing, [(7, 500), (8, 500)])

    def test_only_requests_of_h2load_that_succeeded_count(self):
        report = "finished in 0.80s\nrequests: 30 total, 46 started, 30 done, {} succeeded, 5 failed, 0 errored, 0 timeout\n"
        self.assertEqual(h2load.counts(report.format(25)), (25, 5))
        self.assertRaises(SystemExit, h2load.counts, report.format(0))

    def test_answers_without_a_body_spoil_a_round_of_h2load(self):
        report = "traffic: 1.2KB (1234) total, 100B (100) headers (space savings 90.00%), 390B (390) data\n"
        h2load.check_bodies(report, 10, 39)
        self.assertRaises(SystemExit, h2load.check_bodies, report, 11, 39)

    def test_the_busiest_lcore_is_that_of_the_measured_time(self):
        self.assertEqual(scaling.calls_between([900, 0], [910, 30]), (40, 75))

    def test_ways_that_run_side_by_side_run_once_in_each_round_and_fail_alone(self):
        numbers = iter(range(9))
        ways = links.side_by_side({"bad": lambda: sys.exit("no answer"), "good": lambda: next(numbers)})
        for number in range(2):
            self.assertRaises(SystemExit, ways["bad"])
            self.assertEqual(ways["good"](), number)
        self.assertEqual(ways["good"](), 2)


class Targets(unittest.TestCase):
    def row(self, start, run):
        return next((row["found"], row["met"]) for row in targets.of_run(run) if row["what"].startswith(start))

    def test_each_is_met_missed_or_not_measured(self):
        self.assertEqual(len({row["what"] for row in targets.of_run(stored())}), len(targets.TARGETS))
        self.assertEqual(self.row("whole path, one slow worker, calls come evenly", stored()), ("0.4x", "met"))
        self.assertEqual(self.row("whole path, one slow worker, calls come in bursts", stored()), ("9.1x", "missed"))
        self.assertEqual(self.row("calls of 10 MB", stored()), (None, None))

    def test_rounds_are_not_paired_after_one_has_failed(self):
        run = stored()
        run["rounds_of"]["slow_worker"]["evenly"]["earlier"].pop()
        self.assertEqual(self.row("whole path, one slow worker, calls come evenly", run), ("0.4x (0.1x-1.6x)", "met"))

    def verdict(self, ways, left_out=()):
        found = {"slow_worker": {"evenly": {who: medians([{"p99_us": us}]) for who, us in ways.items()}}}
        row = next(row for row in targets.targets(found, left_out) if row["what"].startswith("whole path, one slow worker, calls come evenly"))
        return row["met"], row["found"]

    def test_a_peer_that_failed_gives_no_win(self):
        ways, failed = {"node": 100}, [{"what": "slow_worker, evenly, earlier", "failed": True}]
        self.assertEqual(self.verdict(ways), (None, None))
        self.assertEqual(self.verdict(ways, failed), ("failed", None))
        self.assertIn("some calls or rounds failed", self.verdict({**ways, "earlier": 150}, failed)[1])

    def test_growth_is_a_cost_above_one(self):
        found = {"growth": {"1000000": {"node": medians([{"gbit_per_core": 4}])}, "10000000": {"node": medians([{"gbit_per_core": 2}])}},
                 "clients": {"1000": {"node": medians([{"rps_per_core": 4, "bytes_each": 1}])}, "10000": {"node": medians([{"rps_per_core": 2, "bytes_each": 2}])}}}
        self.assertEqual([(row["met"], row["found"]) for row in targets.targets(found) if row["met"]], [("missed", "2x")] * 2)

    def test_a_library_is_compared_within_each_round(self):
        ways = {"rpcnet-app": [{"rps_per_core": n} for n in (4, 10, 60)], "published": [{"rps_per_core": n} for n in (1, 5, 12)]}
        run = {"rounds_of": {"rust_app": {"1 x 64": ways}}, "medians": {"rust_app": {"1 x 64": {who: medians(r) for who, r in ways.items()}}}, "left_out": []}
        self.assertEqual([(row["met"], row["found"]) for row in targets.of_run(run)][len(targets.TARGETS):], [("met", "4.0x (2.0x-5.0x)")])

    def test_the_guide_has_a_row_for_each_claim(self):
        rows = list(targets.claims(stored()["medians"]))
        self.assertEqual(rows[0][2], [None, None, ("210 k", True), None])
        self.assertEqual(len(rows), len(targets.CLAIMS))

    def test_a_claim_that_is_missed_is_marked(self):
        slow = {"guide": {"5 workers": {"node": medians([{"rps": 249e3}])}}}
        self.assertIn(["five workers: calls a second", "250,000", '249 k <b class="missed">missed</b>', "", "", ""], list(page.claimed(slow)))


class Plots(unittest.TestCase):
    def test_a_logarithmic_axis_begins_and_ends_at_a_step(self):
        axis = charts.Axis([3, 700], 0, 300)
        self.assertEqual((axis.low, axis.high, axis.ticks), (2, 1000, [10, 100, 1000]))
        self.assertAlmostEqual(charts.Axis([1, 100], 50, 300).at(10), 200)

    def test_a_linear_axis_begins_at_zero(self):
        axis = charts.Axis([3, 10], 0, 100, linear=True)
        self.assertEqual((axis.ticks, axis.at(5)), ([0, 2, 4, 6, 8, 10], 50))

    def test_one_point_is_enough(self):
        svg = charts.lines("A & B", "x", [("node", "ours", False, [(1, Figure(10, 10, 10))])])
        self.assertEqual(svg.count("<circle"), 1)
        self.assertNotIn("nan", svg)


class Page(unittest.TestCase):
    def setUp(self):
        self.found = stored()
        with tempfile.TemporaryDirectory() as work:
            with open(f"{work}/run.json", "w", encoding="utf-8") as f:
                json.dump(self.found, f)
            done = subprocess.run([RUN, "--from", f"{work}/run.json", "--html", f"{work}/run.html"], capture_output=True, text=True, check=False)
            self.assertEqual((done.returncode, done.stderr), (0, ""))
            with open(f"{work}/run.html", encoding="utf-8") as f:
                self.html = f.read()

    def test_its_tables_have_all_figures_of_the_run(self):
        rows = cells(self.html)
        for part, cases in self.found["medians"].items():
            for case, ways in cases.items():
                for who, figures in ways.items():
                    wanted = [spread(figures[k], how) for k, (_, how) in page.COLUMNS.items() if k in figures]
                    with self.subTest(part=part, case=case, who=who):
                        self.assertLessEqual(figures.keys(), page.COLUMNS.keys())
                        self.assertIn([case, page.NAMES[who], *wanted], [[c for c in row if c] for row in rows])

    def test_its_plots_have_the_figures_of_the_run(self):
        svg = re.search(r'aria-label="Calls per core and second, by calls in flight">(.*?)</svg>', self.html)[1]
        titles = [unescape(t) for t in re.findall(r"<title>(.*?)</title>", svg)]
        cases = self.found["medians"]["outstanding"]
        for case, ways in cases.items():
            for who, figures in ways.items():
                self.assertIn(f"{page.NAMES[who]}, {case}: {spread(figures['rps_per_core'], count)}", titles)
        self.assertEqual(len(titles), 4 * len(cases))  # three servers, and the node's busy time

    def test_it_draws_the_simulated_clusters(self):
        with open(f"{TOP}/bench/results/cluster.jsonl", encoding="utf-8") as f:
            known = next(r["everyone"] for r in map(json.loads, f) if (r["nodes"], r["scenario"], r["variant"]) == (5, "crash", "plain"))
        self.assertIn(f"<title>plain SWIM: everyone, 5: {count(known['p99'])} ({count(known['p50'])}-", self.html)
        self.assertEqual(self.html.count("<dt>20 % loss, ours<b>"), 3)

    def test_it_says_what_was_left_out(self):
        self.assertIn("<b>gRPC &amp; others</b>: no &lt;compiler&gt;", self.html)
        self.assertIn("A &lt;fast&gt; one", self.html)

    def test_it_says_where_calls_failed(self):
        self.assertNotIn("calls of a round failed", self.html)
        failed = {"load": {"peak": {"node": {"errors": {"median": 0, "min": 0, "max": 1200}}}}}
        self.assertEqual(list(page.failures(failed)), ["<b>load, peak, this node</b>: up to 1,200 calls of a round failed, and are not counted"])

    def test_it_needs_nothing_else(self):
        self.assertNotRegex(self.html, r"<script|<link|src=|url\(|https?:")


class ResultFiles(unittest.TestCase):
    def test_a_path_counts_from_where_the_program_was_started(self):
        with tempfile.TemporaryDirectory() as work:
            with open(f"{work}/run.json", "w", encoding="utf-8") as file:
                json.dump(stored(), file)
            subprocess.run([RUN, "--from", f"{work}/run.json", "--html", "new/my page.html"], cwd=TOP, env={**os.environ, "RN_STARTED_IN": work},
                           stdout=subprocess.DEVNULL, check=True)
            self.assertGreater(os.path.getsize(f"{work}/new/my page.html"), 1000)

    def test_one_that_cannot_be_written_is_refused_before_the_measurement(self):
        for path, why in (("/proc/none/run.json", "cannot make the directory /proc/none"), (TOP, "it is a directory")):
            done = subprocess.run([RUN, "--json", path], capture_output=True, text=True, timeout=60, check=False)
            self.assertEqual(done.returncode, 2)
            self.assertIn(why, done.stderr)


def program(name):
    loader = SourceFileLoader(name, f"{TOP}/bench/{name}")
    module = importlib.util.module_from_spec(importlib.util.spec_from_loader(name, loader))
    loader.exec_module(module)
    return module


class PacketRate(unittest.TestCase):
    def test_the_limit_has_the_cipher_by_size_and_half_a_frame_for_each_datagram(self):
        cipher = {"small_packet_bytes": 100, "small_packet_ns": 40, "full_packet_bytes": 1400, "full_packet_ns": 170}
        self.assertAlmostEqual(packet_rate.limit_us({"datagrams": 2, "datagram_bytes": 200}, cipher, 80), 0.16)
        self.assertAlmostEqual(packet_rate.limit_us({"datagrams": 2, "datagram_bytes": 1500}, cipher, 80), 0.29)

    def test_only_a_node_with_the_counter_has_a_share_on_the_fast_path(self):
        quic = {"rx_datagrams": 30, "tx_datagrams": 10, "rx_bytes": 3000, "tx_bytes": 1000}
        self.assertEqual(packet_rate.traffic(quic, 20), {"datagrams": 2, "datagram_bytes": 200})
        self.assertEqual(packet_rate.traffic({**quic, "fast_datagrams": 36}, 20)["fast_pct"], 90)

    def test_each_target_has_a_load(self):
        found = targets.Found({})
        for target in targets.PACKET_TARGETS:
            self.assertRaises(KeyError, target.value, found)
        for part, case, _ in found.asked:
            self.assertIn(case, packet_loads.STATES if part == "connections" else packet_loads.CASES)
            self.assertTrue(part != "memory" or packet_loads.CASES[case].fits_memory())

    def test_a_tree_without_history_is_told_so(self):
        with tempfile.TemporaryDirectory() as work:
            subprocess.run(["cp", "--parents", "bench/earlier", "bench/results/targets.py", "tools/lib/env.sh", work], cwd=TOP, check=True)
            done = subprocess.run([f"{work}/bench/earlier", "pgo"], env={**os.environ, "GIT_DIR": work}, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 3)
        self.assertIn(f"lacks the history with commit {targets.BASELINE}", done.stderr)


class LineRate(unittest.TestCase):
    def test_cores_are_rounded_up_and_the_slowest_round_needs_most(self):
        found = {("1,518 B frames", "calls of 1 MB"): medians([{"wire_gbit_per_core": gbit} for gbit in (2, 4, 5)])}
        self.assertEqual(program("line-rate").cores_to_fill(found)["calls of 1 MB"][25], {"median": 7, "min": 5, "max": 13})


class Parts(unittest.TestCase):
    def test_a_load_that_fails_takes_no_other_with_it(self):
        def part(_):
            yield "large", {"node": lambda: sys.exit("no answer"), "grpc": dict}
            yield parts.in_turn({"small": {"node": dict}})

        run, failed = program("run"), []
        run.say = lambda _: None
        bench = SimpleNamespace(found={}, leave_out=lambda what, _: failed.append(what))
        run.measure(bench, "sizes", part, 3, float("inf"))
        self.assertEqual(bench.found["sizes"], {"large": {"grpc": [{}] * 3}, "small": {"node": [{}] * 3}})
        self.assertEqual(failed, ["sizes, large, node"] * run.FAILURES_MOST)

    def test_further_turns_are_interleaved(self):
        ways = {"a": parts.Often(dict, 3), "b": parts.Often(dict, 3), "c": dict}
        self.assertEqual("".join(key for key, _ in program("run").turns(ways)), "abcabab")

    def test_each_part_has_a_function(self):
        run = program("run")
        for name in run.PARTS | run.FURTHER_PARTS:
            self.assertTrue(inspect.isgeneratorfunction(run.part_named(name)), name)
        self.assertLessEqual({t.part for t in targets.TARGETS} | set(run.DEPRECATED_PARTS.values()), run.DEFAULT_PARTS.keys())
        self.assertLessEqual(set(RELEASED_PARTS.split()), run.PARTS.keys())
        self.assertLessEqual({t.part for t in targets.LIBRARY_TARGETS}, run.FURTHER_PARTS.keys())

    def test_a_deprecated_command_becomes_one_of_bench_run(self):
        for old, new in (("client --rounds=3", "--only client --rounds 9 --rounds 3"), ("python", "--only python"), ("rust-app", "--only rust_app"),
                         ("serialization", "--only serialization"), ("system/forward --scenario 1x1 --workers 2", "--case 1x1 --workers 2"),
                         ("system/forward_overload --case route", "--only director_overload"), ("system/memory --calls 5", "--only memory --help"),
                         ("system/vs_reference --scenario stream", "run --only streams --help"), ("cluster/plot README.md", "--gossip README.md")):
            done = subprocess.run([*f"bench/{old}".split(), "--help"], cwd=TOP, env={**os.environ, "RN_STARTED_IN": TOP}, capture_output=True, text=True, check=False)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertRegex(done.stderr, f"is deprecated: use bench/.*{new}")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
