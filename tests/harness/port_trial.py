"""Runs `rpcnetctl port test` for a node of nodes.py, and judges its results."""

import json
import subprocess

from nodes import BUILD, PATIENCE_S, check

RPCNETCTL = (f"{BUILD}/tools/rpcnetctl", "port", "test")
STATUS = {"passed": 0, "failed": 1, "not tried": 3}


def start_trial(node, *words, program=RPCNETCTL):
    return node.place.popen(*program, "--config", f"{node.directory}/node.yaml", *words, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def results_of(process):
    """Waits for a test with --json. Returns its results by name."""
    out, err = process.communicate(timeout=2 * PATIENCE_S)
    check(out.startswith("{"), f"status {process.returncode}: {out}{err}")
    report = json.loads(out)
    check(process.returncode == STATUS[report["verdict"]], f"status {process.returncode}: {out}")
    return {result["name"]: result for result in report["tests"]}


def trial(node, *words):
    return results_of(start_trial(node, "--json", *words))


def expect(results, others=("passed", "not needed"), **wanted):
    """wanted: for some tests their verdict, then texts in what was found or is wanted. others: the
    verdicts that the remaining tests may have."""
    shown = "".join(f"\n  {' | '.join(result.values())}" for result in results.values())
    check(wanted.keys() <= results.keys(), f"a test is missing: {shown}")
    for name, result in results.items():
        verdict, *texts = wanted.get(name, [None])
        check(result["verdict"] == verdict if verdict else result["verdict"] in others, f"{name} is not {verdict or others}: {shown}")
        check(all(text in f"{result['found']} | {result['wanted']}" for text in texts), f"{name} lacks one of {texts}: {shown}")
