#!/usr/bin/env python3
"""The deprecated commands of bench keep the options, JSON fields, files and exit status of 92b97d6. bench/run is imitated."""
import json
import runpy
import sys
import tempfile
import unittest
from pathlib import Path
from typing import Any
from unittest import mock
from xml.etree import ElementTree

ROOT = Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
sys.path.insert(0, str(ROOT / "bench/system"))
from figures import medians  # noqa: E402

main = runpy.run_path(str(ROOT / "bench/system/deprecated"))["main"]
FIGURES = "rps_per_cpu rps_per_core rps_per_busy_core p50_us p99_us bytes encode_us kept_us decode_us goodput errors".split()
TWICE = {"median": 2, "min": 2, "max": 2}


def ways(*names: str) -> dict[str, list[dict[str, float]]]:
    """One round of each. The figures of the first are 10, and those of the others 5."""
    return {name: [{**dict.fromkeys(FIGURES, 5 if i else 10), "timeouts": 3}] for i, name in enumerate(names)}


class Aliases(unittest.TestCase):
    def setUp(self) -> None:
        self.out = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(mock.patch.dict(main.__globals__, OUT=self.out))

    def run_alias(self, command: str, part: str, cases: dict[str, Any], **more: Any) -> Any:
        middle = {case: {who: medians(rounds) for who, rounds in some.items()} for case, some in cases.items()}
        (self.out / f"{part}.json").write_text(json.dumps({"left_out": [], "earlier": None, "rounds_of": {part: cases}, "medians": {part: middle}, **more}))
        with mock.patch("sys.argv", [*command.split(), "--json", f"{self.out}/old.json"]), mock.patch("subprocess.call", return_value=0) as call:
            main()
        self.words = " ".join(call.call_args[0][0])
        return json.loads((self.out / "old.json").read_text())

    def test_libraries_have_their_ratios(self) -> None:
        cases = {"64": ways("loop", "published"), "1024": ways("loop", "published"), "1": ways("blocking", "internal")}
        found = self.run_alias("client", "client", cases, payload_bytes=32)
        self.assertEqual(found["targets"], {"times": TWICE, "times_at_1024": TWICE, "added_us": dict.fromkeys(TWICE, 5)})
        self.assertEqual((found["rounds_of"], found["medians"]["1"]["blocking"]["p50_us"]["max"], found["payload_bytes"]), (cases, 10, 32))
        self.assertEqual(self.run_alias("python", "python", {"threads, 1": ways("rpcnet", "grpcio")})["targets"], {"threads, 1": TWICE})
        self.assertEqual(self.run_alias("rust-app", "rust_app", {"1 x 1": ways("rpcnet-app", "published")})["times"], {"1 x 1": TWICE})

    def test_serialization_has_its_verdicts_and_no_guide(self) -> None:
        found = self.run_alias("serialization", "serialization", {"bincode": ways("crates", "ours", "guide")})
        self.assertEqual(found["targets"], {"sizes within 10 % of the guide's, and the same for both": False,
                                            "bincode takes at most a fifth of the guide's times": False, "bincode is ahead of the crate in each column": True})
        self.assertEqual([list(found[field]["bincode"]) for field in ("rounds_of", "medians")], [["crates", "ours"]] * 2)

    def test_forward_takes_scenarios(self) -> None:
        cases = {"1x1": ways("forwarded", "straight", "beside")}
        self.assertEqual(self.run_alias("forward --scen=1x1 --scenario stream --against build/a", "director_loads", cases)["rounds_of"], cases)
        self.assertIn(f"--case 1x1 --case stream --earlier {ROOT}/build/a", self.words)

    def test_overload_is_by_case_and_then_by_load(self) -> None:
        found = self.run_alias("forward_overload --worker-core 0", "director_overload", {"0.5x": ways("route", "core")})
        self.assertEqual({case: loads["0.5"][0]["other_errors"] for case, loads in found["rounds_of"].items()}, {"route": 7, "core": 2})

    def test_a_failed_load_fails_the_command(self) -> None:
        with self.assertRaisesRegex(SystemExit, "3 calls failed"):
            self.run_alias("python", "python", {}, left_out=[{"what": "python", "why": "3 calls failed"}])

    def test_plot_writes_its_four_pictures(self) -> None:
        with mock.patch("sys.argv", ["plot"]):
            main()
        for name in ("detection", "news", "wrong", "cost"):
            self.assertIn("plain SWIM", "".join(ElementTree.parse(self.out / f"cluster-{name}.svg").getroot().itertext()))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], buffer=True)
