#!/usr/bin/env python3
"""usage: tests/monitoring/rules.py

Gives `promtool test rules` the series of a healthy node, and of that node with one fault at a time.
Each fault must fire its alert and no other. A fault just below its bound must fire none. Also checks
that the rules and the dashboard use only metrics that exist. alerts.py beside it has real faults.

example: tools/in-env tests/monitoring/rules.py
"""
import json
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

import yaml

ROOT = Path(__file__).resolve().parents[2]
RULES, DASHBOARD = ROOT / "tools/monitoring/rpcnet.rules.yml", ROOT / "tools/monitoring/dashboard.json"
MINUTES, DAY_S = 20, 86400  # of a case; its series have one value a minute
CALLS, BUSY = "rpc_requests_total", 'rpcnet_lcore_busy_seconds_total{lcore="0"}'
WAIT, ERRORS = 'rpcnet_lcore_wait_seconds_total{lcore="0"}', 'rpc_errors_total{type="handler"}'
EXPIRES, STARTS = "rpcnet_certificate_expires_seconds", "rpcnet_control_dataplane_starts"
FAILURES, CALL_LIMIT = 'rpcnet_method_failures_total{method="get",kind="unary"}', "rpcnet_rpc_call_limit_total"
OLDER_NODE = {"rpcnet_method_failures_total": f"_x{MINUTES}"}  # it lacks this metric


def gauge(value):
    return f"{value}x{MINUTES}"


def per_s(rate):
    return f"0+{rate * 60:f}x{MINUTES}"


def once(amount):
    """A counter that jumps once, six minutes before the end."""
    return f"0x{MINUTES - 7} {amount}x6"


def latency(slow_share, calls=1000):
    """That share of the calls takes 10.5 to 21 ms, the others 5.2 to 10.5 ms."""
    below = {"0.00524288": 0, "0.01048576": 1 - slow_share, "0.02097152": 1, "+Inf": 1}
    return {f'rpc_latency_seconds_bucket{{le="{le}"}}': per_s(calls * share) for le, share in below.items()}


def costs(factor):
    """A day with 0.2 ms of busy time for each call. In the 70 minutes after it, `factor` times as much."""
    return {CALLS: "0+60000x1510", BUSY: f"0+12x1439 {12 * 1440}+{12 * factor}x70"}


HEALTHY = {"up": gauge(1), "rpcnet_ready": gauge(1), STARTS: gauge(1), CALLS: per_s(1000), BUSY: per_s(0.2), WAIT: per_s(0), ERRORS: per_s(0),
           EXPIRES: gauge(90 * DAY_S), "rpcnet_cluster_partitioned": gauge(0), "rpcnet_pool_hits_total": per_s(900), **latency(0)}  # fmt: skip

# Alert and severity -> changes of the series that fire it, and changes that do not.
# fmt: off
CASES = {
    "RpcnetDown page": ([{"up": gauge(0)}], [{"up": f"1x{MINUTES - 1} 0"}, {'up{job="other"}': gauge(0)}]),
    "RpcnetNotReady page": ([{"rpcnet_ready": gauge(0)}], [{"rpcnet_ready": f"1x{MINUTES - 1} 0"}]),
    "RpcnetDataplaneRestarts page": ([{STARTS: "1x10 2x4 3x4"}], [{STARTS: "1x10 2x9"}, {STARTS: "7x10 1x9"}]),
    "RpcnetCallsFail page": ([{ERRORS: per_s(6), 'rpc_errors_total{type="timeout"}': per_s(6), **OLDER_NODE},
                              {FAILURES: per_s(6), FAILURES.replace("get", "put"): per_s(6), CALL_LIMIT: per_s(0)}],
                             [{ERRORS: per_s(9)}, {CALLS: per_s(0.5), ERRORS: per_s(0.1)}, {ERRORS: per_s(500), FAILURES: per_s(9), CALL_LIMIT: per_s(0)}]),
    "RpcnetCallsRefused ticket": ([{f'rpc_errors_total{{type="{why}"}}': per_s(11), FAILURES: per_s(0), CALL_LIMIT: per_s(0)} for why in ("rate", "denied")],
                                  [{'rpc_errors_total{type="rate"}': per_s(9)}]),
    "RpcnetOverloaded page": ([{f"rpcnet_{name}_total": per_s(0.02)} for name in ("method_refused", "queue_expired")],
                              [{"rpcnet_method_refused_total": once(1000)}, {"rpcnet_queue_turned_back_total": per_s(100)}]),
    "RpcnetHandlersHang ticket": ([{"rpcnet_apps_abandoned": gauge(1)}], [{"rpcnet_apps_abandoned": f"0x{MINUTES - 2} 1 1"}]),
    "RpcnetSpansLost ticket": ([{f"rpcnet_{group}_spans_lost_total": per_s(1)} for group in ("control", "records")],
                               [{"rpcnet_control_spans_lost_total": once(1000)}]),
    "RpcnetCallsSlow ticket": ([latency(0.011)], [latency(0.009), {CALLS: per_s(0.5), **latency(1, 0.5)}]),
    "RpcnetNoWorker page": ([{f"rpcnet_{group}_errors_no_worker_total": per_s(1)} for group in ("forward", "call_all")],
                            [{"rpcnet_forward_errors_no_worker_total": f"0x{MINUTES - 1} 50"}]),
    "RpcnetPoolMisses ticket": ([{"rpcnet_pool_misses_total": per_s(110)}], [{"rpcnet_pool_misses_total": per_s(90)}, {"rpcnet_pool_hits_total": per_s(0)}]),
    "RpcnetLcoreBusy ticket": ([{BUSY: per_s(0.91)}], [{BUSY: per_s(0.89), BUSY.replace("0", "1"): per_s(0.89)}]),
    "RpcnetCoreTaken ticket": ([{WAIT: per_s(0.06)}], [{WAIT: per_s(0.04)}]),
    "RpcnetFramesLost ticket": ([{f"rpcnet_port_{name}_total": per_s(1)} for name in ("rx_missed", "no_mbuf", "drop_stuck")],
                                [{"rpcnet_port_rx_missed_total": once(1000)}]),
    "RpcnetLimitReached ticket": ([{f"rpcnet_{name}_total": per_s(1)} for name in ("quic_drop_conn_limit", "rpc_call_limit", "apps_ended")],
                                  [{"rpcnet_quic_drop_conn_limit_total": once(1000)}]),
    "RpcnetCertificateExpires ticket": ([{EXPIRES: gauge(20 * DAY_S)}, {EXPIRES: gauge(4 * DAY_S)}], [{EXPIRES: gauge(22 * DAY_S)}]),
    "RpcnetCertificateExpires page": ([{EXPIRES: gauge(2 * DAY_S)}, {EXPIRES: gauge(0)}], []),
    "RpcnetPartition page": ([{"rpcnet_cluster_partitioned": gauge(1)}], [{"rpcnet_cluster_partitioned": f"0x{MINUTES - 1} 1"}]),
    "RpcnetCallsCostMore ticket": ([costs(2.1)], [costs(1.9)]),
}
# fmt: on


def metrics(expressions):
    return set(re.findall(r"(?<![\w:])(\w+)\{", "\n".join(expressions)))


def labelled(series):
    name, _, labels = series.rstrip("}").partition("{")
    return f'{name}{{instance="n1",{"" if "job=" in labels else 'job="rpcnet",'}{labels}}}'


def case(title, healthy, changes, fires):
    """fires: "alert severity"; None: no alert."""
    series = healthy | changes
    minutes = max(sum(int(times or 0) + 1 for times in re.findall(r"[^ x]+(?:x(\d+))?", values)) for values in changes.values()) - 1 if changes else MINUTES
    expected = [{"labels": '{{alertname="{}", severity="{}"}}'.format(*fires.split()), "value": 1}] if fires else []
    firing = {"expr": 'count by (alertname, severity) (ALERTS{alertstate="firing"})', "eval_time": f"{minutes}m", "exp_samples": expected}
    return {"name": title, "interval": "1m", "promql_expr_test": [firing],
            "input_series": [{"series": labelled(name), "values": values} for name, values in series.items()]}  # fmt: skip


def promtool(tests, every):
    """What went wrong; "": nothing."""
    with tempfile.NamedTemporaryFile("w", suffix=".yml") as f:
        json.dump({"rule_files": [str(RULES)], "evaluation_interval": every, "tests": tests}, f)
        f.flush()
        done = subprocess.run(["promtool", "test", "rules", f.name], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    return done.stdout if done.returncode != 0 else ""


def run_cases(rules):
    # The counters that HEALTHY does not name stay at zero.
    named = {series.partition("{")[0] for series in HEALTHY}
    healthy = {name: per_s(0) for name in metrics(rule["expr"] for rule in rules) - named} | HEALTHY
    tests = [case("healthy", healthy, {}, None)]
    for alert, (faults, harmless) in CASES.items():
        tests += [case(f"{alert}: fault {i}", healthy, changes, alert) for i, changes in enumerate(faults)]
        tests += [case(f"{alert}: harmless {i}", healthy, changes, None) for i, changes in enumerate(harmless)]
    print(f"# {len(tests)} cases")
    long = [test for test in tests if "CostMore" in test["name"]]  # they last a day
    return promtool([test for test in tests if test not in long], "1m") + promtool(long, "10m")


def main():
    rules = yaml.safe_load(RULES.read_text())["groups"][0]["rules"]
    alerts = [rule for rule in rules if "alert" in rule]
    panels = [p for p in json.loads(DASHBOARD.read_text())["panels"] if p["type"] != "row"]
    used = metrics([rule["expr"] for rule in rules] + [target["expr"] for p in panels for target in p["targets"]])
    documented = {"up", *re.findall(r"`(\w+)[`{]", (ROOT / "docs/reference/metrics.md").read_text())}
    anchors = re.findall(r"^## (\w+)$", (ROOT / "docs/reference/alerts.md").read_text().lower(), re.M)
    wrong = {
        "each alert has a case": {f"{a['alert']} {a['labels']['severity']}" for a in alerts} ^ set(CASES),
        "each alert fires on its fault, and is silent otherwise": run_cases(rules),
        "each alert links to its paragraph": [a["alert"] for a in alerts if a["annotations"]["runbook_url"].partition("#")[2] not in anchors],
        "each panel has a title, a description and a unit": [p["id"] for p in panels if not (p["title"] and p["description"] and p["fieldConfig"]["defaults"]["unit"])],
        "rules and dashboard use only metrics that exist": [name for name in used if not {name, re.sub("_(bucket|sum|count)$", "", name)} & documented],
    }
    for name, found in wrong.items():
        print(f"not ok {name}: {found}" if found else f"ok {name}")
    return int(any(wrong.values()))


if __name__ == "__main__":
    if sys.argv[1:]:
        print(__doc__)
        sys.exit(0 if sys.argv[1] in ("-h", "--help") else 2)
    os.chdir(ROOT)
    sys.exit(main())
