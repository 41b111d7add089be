#!/usr/bin/env python3
"""What bench/results/table says about a run: from small made-up runs, and from the stored one with parts taken away."""
import re
import runpy
import sys
import unittest
from pathlib import Path
from xml.etree import ElementTree

TOP = Path(__file__).resolve().parents[3]
sys.dont_write_bytecode = True
sys.path[:0] = [f"{TOP}/bench/results", f"{TOP}/bench/system"]

import manual  # noqa: E402
import plots  # noqa: E402
import run_tables  # noqa: E402
import sizing  # noqa: E402
import stored  # noqa: E402
import summary  # noqa: E402
import target_page  # noqa: E402
import targets  # noqa: E402
from figures import medians  # noqa: E402

STORED = stored.read("run.json")


def run_of(found, **more):
    """found: the rounds by part, case and who was measured."""
    return {"commit": "0123456789ab", "date": "2026-01-31", "cpu": "A CPU", "cores": 2, "kernel": "6.12", "rounds": 1, "seconds": 0.5, "load_average_before": 0.1,
            "earlier": "build/da1da1a0", "aead_limit": {}, "left_out": [], "rounds_of": found,
            "medians": {part: {case: {who: medians(r) for who, r in ways.items()} for case, ways in cases.items()} for part, cases in found.items()}, **more}


def path(case, **director_us):
    return run_of({"path": {case: {who: [{"director_us": us, "rps_per_core": 1e6 / us, "servers_us": 2 * us}] for who, us in director_us.items()}}})


def row(text, start):
    """The other cells of the first row whose first cell begins like this."""
    return next(line for line in text.splitlines() if re.match(rf"\| \[?{re.escape(start)}", line)).strip("| ").split(" | ")[1:]


class Summary(unittest.TestCase):
    def test_the_whole_path_is_compared_with_the_best_configuration_of_the_best_peer(self):
        for plain, tuned in (20, 50), (50, 20):
            text = summary.headline(path(targets.KILO, node=10, nats=40, **{"nats, asap": 45, "haproxy, grpc": plain, "haproxy, tuned, grpc": tuned}))
            self.assertEqual(row(text, "Whole path, 1 KB"), ["50.0 k", "HAProxy with gRPC 25.0 k; NATS 12.5 k", "2.0x better"])

    def test_an_untuned_peer_alone_gives_no_win(self):
        run = path(targets.KILO, node=10, nats=40, haproxy=50, nginx=40, **{"nats, asap": 45, "haproxy, grpc": 50})
        self.assertEqual(row(summary.headline(run), "Whole path, 1 KB"), ["50.0 k", "HAProxy with gRPC not measured; NATS 12.5 k", "-"])
        self.assertEqual(row(manual.page(run), "Director, 1 KB")[-1], "-")

    def test_the_built_in_echo_is_not_in_the_table_of_the_readme(self):
        run = run_of({part: STORED["rounds_of"][part] for part in ("outstanding", "payloads", "load", "clients", "guide")})
        self.assertEqual(summary.headline(run).split("\n\n")[0], summary.headline(run_of({})).split("\n\n")[0])

    def test_the_case_study_is_judged_by_the_guide(self):
        text = summary.headline(run_of({"path": {targets.CROWD: {"node": [{"rps": 200e3, "p99_us": 9000}]}}}))
        self.assertEqual([row(text, start)[::2] for start in ("Case study, ten", "Case study: p99")], [["200 k", "met"], ["9 ms", "**missed**"]])

    def test_a_further_connection_has_no_fixed_costs(self):
        run = run_of({"clients": {str(n): {"node": [{"bytes_each": 25e3 + 40e6 / n}]} for n in (1000, 10_000)}})
        self.assertIn("each further busy connection takes a node 25 KB", summary.headline(run))

    def test_a_loss_is_on_the_first_screen(self):
        page = manual.page(run_of({"links": {"2 % loss, lone calls": {"node": [{"p99_us": 90e3}], "grpc": [{"p99_us": 60e3}]}}}))
        screen = page.partition("\n## ")[0]
        self.assertEqual(row(screen, "Lone calls at 2 % loss"), ["90 ms", "gRPC 60 ms", "**1.50x worse**"])
        self.assertEqual(row(page, "Small calls on a lossy link")[-1], "gRPC 1.5x")

    def test_the_earlier_build_is_no_peer(self):
        run = run_of({"slow_worker": {"evenly": {"node": [{"p99_us": 900}], "earlier": [{"p99_us": 300}]}}})
        self.assertNotIn("earlier build", manual.page(run))
        self.assertEqual(row(target_page.page(run), "evenly, earlier build")[-1], "300 us")

    def test_a_missed_figure_of_the_guide_is_shown_and_counted(self):
        page = manual.page(run_of({"guide": {"3 workers": {"node": [{"rps": 200e3}]}, "5 workers": {"node": [{"rps": 249e3}], "forwarded": [{"rps": 300e3}]}}}))
        self.assertEqual(row(page, "five workers"), ["250,000", "249 k **missed**", "-", "300 k", "-"])
        self.assertIn(f"meets 1, misses 1 and has no result for {len(targets.CLAIMS) - 2}.", page)

    def test_only_an_idle_machine_is_called_idle(self):
        self.assertEqual(["otherwise idle" in manual.page(run_of({}, load_average_before=load)) for load in (0.1, 3)], [True, False])
        self.assertEqual(["otherwise idle" in manual.page(run_of({}, load_average_before=2, busy_pct_before=pct)) for pct in (1, 50)], [True, False])


class Sizing(unittest.TestCase):
    def test_the_example_follows_the_measured_rate(self):
        text = sizing.block(path(targets.CROWD, node=20, tick=10))
        self.assertEqual(row(text, "1,000 clients with one call each, 32 B"), ["20 us", "-", "-", "50.0 k"])
        self.assertIn("200,000 / 35,000 = 6 lcores", text)
        self.assertIn("four directors with 2 lcores each", text)
        self.assertEqual(row(text, "`limits.connections`")[-1], "2 × 3,334 + 4 × 143 = 7,240")

    def test_a_link_carries_a_call_twice_at_a_director_and_once_at_a_worker(self):
        def costs(us):
            return [{"director_us": us, "worker_us": 0.75 * us, "application_us": 0.25 * us}]

        veth = {"path": {targets.BULK: {"node": costs(320)}}}  # 10 Gbit/s are 12,500 payloads a second
        self.assertEqual(row(sizing.link_section(run_of(veth)), "100 KB"), ["2 / 5 / 20", "4 / 10 / 40", "not measured", "not measured"])
        both = run_of({**veth, "bypassed": {targets.BULK: {"node": costs(160), "jumbo": costs(80)}}})
        self.assertEqual(row(sizing.link_section(both), "100 KB"), ["1 / 3 / 10", "2 / 5 / 20", "1 / 2 / 5", "1 / 3 / 10"])

    def test_a_rate_that_was_not_measured_is_called_an_assumption(self):
        self.assertIn("Assume also that an lcore forwards", sizing.block(run_of({})))


class Targets(unittest.TestCase):
    def test_a_note_is_shown_only_while_its_target_is_missed(self):
        pages = [target_page.page(run_of({"guide": {targets.THOUSAND: {"node": [{"p99_us": us}]}}})) for us in (4000, 1000)]
        self.assertEqual(["### Ten workers" in page for page in pages], [True, False])
        self.assertEqual(row(pages[0], "ten workers and")[::2], ["4 ms", "[Ten workers](#ten-workers)"])

    def test_only_the_baseline_counts_as_the_earlier_build(self):
        found = {"bypassed": {targets.BULK: {"node": [{"director_us": 100}], "earlier": [{"director_us": 200}]}}}
        runs = run_of(found), run_of(found, earlier="build/92b97d6"), run_of(found, profile_guided={"node": True, "earlier": False})
        self.assertEqual(["2x" in row(target_page.page(run), "bypassed director, 100 KB") for run in runs], [True, False, False])

    def test_each_target_is_on_the_page(self):
        page = target_page.page(STORED)
        self.assertEqual([t.what for t in (*targets.TARGETS, *targets.LIBRARY_TARGETS) if f"| {t.what} |" not in page], [])


class Gaps(unittest.TestCase):
    def test_each_part_of_the_default_run_has_a_table(self):
        self.assertEqual({table.command.split()[-1] for table in run_tables.tables(STORED)}, runpy.run_path(f"{TOP}/bench/run")["DEFAULT_PARTS"].keys())

    def test_the_pages_keep_their_headings_whatever_has_failed(self):
        found, headings = STORED["rounds_of"], re.compile(r"^#.*", re.M)
        wanted = headings.findall(manual.page(STORED))
        for lost in ("node", "earlier", "published", "grpc", "haproxy", "path", "payloads", None):
            left = {part: {case: {who: r for who, r in ways.items() if who != lost} for case, ways in cases.items()} for part, cases in found.items() if lost and part != lost}
            run = run_of(left, left_out=[{"what": lost or "all", "why": "it has ended", "failed": True}])
            with self.subTest(lost=lost):
                page = manual.page(run)
                self.assertEqual(headings.findall(page), wanted)
                self.assertIn("(it has ended)", page)
                self.assertNotRegex(page + summary.headline(run) + sizing.block(run) + target_page.page(run), r"\b(nan|inf|None(?! is recorded))\b")
                ElementTree.fromstring(plots.run_plot(run))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
