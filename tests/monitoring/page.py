#!/usr/bin/env python3
"""usage: tests/monitoring/page.py [--pictures DIR]

Opens the status page of the demo cluster's director in headless Chromium, while the cluster has
calls. Prints "ok NAME" or "not ok NAME: why" lines.

  --pictures DIR   waits until the lines are a minute long, and writes pictures of the page into DIR:
                   400 and 1,400 pixels wide, light and dark, healthy and with faults

example: tests/monitoring/page.py --pictures build/pictures
"""
import contextlib
import itertools
import os
import re
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from entry import enter

if sys.argv[1:] and (len(sys.argv) != 3 or sys.argv[1] != "--pictures"):
    print(__doc__)
    sys.exit(0 if sys.argv[1] in ("-h", "--help") else 2)
enter(stage="--monitoring")
from browser import Browser  # noqa: E402
from busy import one_place  # noqa: E402
from demo import Demo, get, load, passes, sections  # noqa: E402
from nodes import check, run, until  # noqa: E402

PICTURES = sys.argv[2] if sys.argv[1:] else None
LOOKS = list(itertools.product((400, 1400), ("light", "dark")))
PATIENCE_S = 30
MARKUP = "<img/src=//192.0.2.1>"
# The texts that a reader sees.
SHOWN = """({
  sampled: Number(document.body.dataset.sampled),
  tiles: [...document.querySelectorAll('.tiles:not(#queue) .figure')].map(e => e.innerText),
  succeeded: document.querySelector('#errors .about span')?.innerText.replace(' OK', ''),
  quantiles: [...document.querySelectorAll('#latency .about span')].map(e => e.innerText.replace(/^\\S+ /, '')),
  ...Object.fromEntries(['methods', 'workers', 'lcores', 'members'].map(id => [id,
    [...document.querySelectorAll(`#${id} tbody tr`)].map(row => [...row.cells].map(cell => cell.innerText.trim()))])),
})"""
UNITS = {"": 1, "k": 1e3, "M": 1e6, "µs": 1, "ms": 1e3, "s": 1e6, "%": 0.01}


def says(text, value):
    """Whether the text is the value, as far as its digits go."""
    if text == "–":
        return not value
    number, fraction, unit = re.fullmatch(r"([\d,]+(?:\.(\d+))?) ?(\S*)", text).groups("")
    last_digit = 10 ** -len(fraction) * UNITS[unit]
    # The share of calls that succeeded is rounded down, everything else to the nearest.
    return abs(float(number.replace(",", "")) * UNITS[unit] - value) <= last_digit * (1.001 if len(fraction) == 2 and unit == "%" else 0.501)


def succeeded(row):
    return max(0, 1 - row["failures_per_s"] / row["per_s"]) if row["per_s"] else 0


def text_of(b, selector):
    return b.value(f"(e => e?.checkVisibility() ? e.innerText : '')(document.querySelector('{selector}'))")


def wait_for(b, selector, words):
    until(lambda: words in text_of(b, selector), PATIENCE_S, lambda: f"{selector} says {words!r}, not {text_of(b, selector)!r}", 0.2)


def pictures(b, name, looks=LOOKS):
    for width, scheme in looks if PICTURES else ():
        b.look(width, scheme)
        b.picture(f"{PICTURES}/{name}-{width}-{scheme}.png")
    b.look(1400, "light")


def requests(b):
    b.value("0")  # reads the events up to now
    return [params["request"]["url"] for method, params in b.events if method == "Network.requestWillBeSent"]


# ---- cases ----


def is_small_and_shows_the_node(demo, b):
    b.open(f"http://{demo.director.http}/")
    wait_for(b, "h1", "director\nServing")
    size = len(get(f"http://{demo.director.http}/").encode())
    check(size <= 30_000, f"{size} bytes")
    return f"{size} bytes"


def figures_equal_those_of_rpcnetctl(demo, b):
    seconds = {}

    def same_second():
        status = demo.director.ask("status")
        seconds[status["sampled_unix_ms"]] = status
        shown = b.value(SHOWN)
        return len(shown["methods"]) == 4 and shown["sampled"] in seconds and shown

    time.sleep(2)
    shown, _ = until(same_second, PATIENCE_S, lambda: f"a second that both have seen, with four methods: {b.value(SHOWN)}", 0.2)
    status = seconds[shown["sampled"]]
    calls = status["calls"]
    check(calls["per_s"] > 100 and calls["errors_per_s"] > 0, f"too few calls: {calls}")
    names = ("per_s", "failures_per_s", "p99_us", "in_flight", "p50_us", "p999_us")
    pairs = [(shown["succeeded"], succeeded(calls)), *zip(shown["tiles"] + shown["quantiles"], map(calls.get, names), strict=True)]
    check(len(shown["workers"]) == len(status["workers"]) == 3, f"workers: {shown['workers']}")
    for table in ("methods", "workers"):
        for name, *cells in shown[table]:
            row = next(row for row in status[table] if row["name"] == name.split()[0] and (row["calls"] or row["in_flight"]))
            pairs += zip(cells, (row["per_s"], succeeded(row), row["declined_per_s"], row["in_flight"], row["p50_us"], row["p99_us"]), strict=True)
    for cells, lcore in zip(shown["lcores"], status["dataplane"]["lcores"], strict=True):
        pairs += zip(cells[2:], (lcore["busy_share"], lcore["sleep_share"], lcore["wait_share"]), strict=True)
    wrong = [(text, value) for text, value in pairs if not says(text, value)]
    check(not wrong, f"shown, and in the status: {wrong}")
    members = sorted((m["id"], m["state"]) for m in status["cluster"]["members"] if not m["alias"])
    check(sorted((name.split()[0], state) for name, state, _ in shown["members"]) == members, f"{shown['members']} are not {members}")
    return f"{len(pairs)} figures, {len(members)} members"


def fits_each_width_in_both_colours(_, b):
    if PICTURES:
        time.sleep(60)
    pictures(b, "healthy")
    colours = set()
    for width, scheme in LOOKS:
        b.look(width, scheme)
        cut = b.value("[...document.querySelectorAll('html, section, .tile, td, th')].filter(e => e.scrollWidth > e.clientWidth).map(e => e.innerText)")
        check(not cut, f"too wide at {width} pixels: {cut}")
        colours.add(b.value("getComputedStyle(document.body).backgroundColor"))
    check(len(colours) == 2, f"the backgrounds are {colours}")


def names_no_client(demo, _):
    client = demo.world.places[0].ip4
    check(f"{client}:" in demo.director.ctl("connections"), "the node has no such client")
    check(not re.search(re.escape(client) + r"\b", get(f"http://{demo.director.http}/status.json")), f"status.json has {client}")


def shows_markup_of_a_peer_as_text(demo, b):
    demo.workers[2].ctl("tag", "set", "role", MARKUP)
    wait_for(b, "#members", MARKUP)
    demo.workers[2].ctl("tag", "set", "role", "worker")


def does_not_ask_while_hidden(_, b):
    def asked_in(seconds):
        before = len(requests(b))
        time.sleep(seconds)
        return len(requests(b)) - before

    b.set_hidden(True)
    until(lambda: b.value("document.hidden"), PATIENCE_S, "the page is hidden")
    hidden = asked_in(4)
    b.set_hidden(False)
    visible = asked_in(4)
    check(hidden == 0 and 3 <= visible <= 5, f"in 4 s: {hidden} requests while hidden, {visible} while visible")


def has_no_error_and_asks_only_its_node(demo, b):
    urls = set(requests(b)) - {"data:,"}
    check(urls == {f"http://{demo.director.http}/{path}" for path in ("", "status.json")}, f"it asked for {urls}")
    errors = [params for method, params in b.events if method in ("Runtime.exceptionThrown", "Log.entryAdded")]
    check(not errors, f"{errors}")
    return f"{len(requests(b))} requests"


def its_policy_blocks_other_hosts(demo, b):
    blocked = b.value(f"""new Promise(done => {{
      document.addEventListener('securitypolicyviolation', e => done(e.effectiveDirective));
      fetch('http://{demo.workers[0].http}/', {{mode: 'no-cors'}}).then(() => done('nothing'), () => 0);
    }})""")
    check(blocked == "connect-src", f"blocked by: {blocked}")


def tells_of_faults(demo, b):
    run("tools/certs", "--days", 10, directory := f"{demo.world.work}/short")
    demo.director.configure(tls={"cert": f"{directory}/node.crt", "key": f"{directory}/node.key"})
    demo.director.ctl("reload")
    wait_for(b, "#notices", "The certificate expires in 9 days")
    with load(demo.director, "fail", 100):
        for worker in demo.workers[1:]:
            worker.kill()
        wait_for(b, "#notices", "The cluster is partitioned")
        wait_for(b, "#members", "failed")
        pictures(b, "faults", [(400, "light"), (1400, "dark")])


def says_when_the_node_does_not_answer(demo, b):
    check(not text_of(b, "#lost"), "it says so already")
    demo.director.freeze()
    wait_for(b, "#lost", "The node does not answer. It was silent")
    pictures(b, "silent", [(400, "dark"), (1400, "light")])
    demo.director.kill()
    wait_for(b, "#lost", "The node does not answer. The request failed")
    check("No answer" in b.value("document.title"), "the title does not say it")
    demo.director.start()
    wait_for(b, "h1", "Serving")
    check(not text_of(b, "#lost"), "it still says so")


def shows_a_node_without_cluster_or_calls(demo, b):
    single = demo.add("single", lcores={"count": 2})
    single.start()
    b.open(f"http://{single.http}/")
    wait_for(b, "#methods", "No call has arrived yet")
    check(len(b.value(SHOWN)["lcores"]) == 2 and not text_of(b, "#workers") and not text_of(b, "#members"), f"it shows {b.value(SHOWN)}")
    pictures(b, "idle", [(1400, "light")])


def shows_a_queue(demo: Demo, b: Browser) -> None:
    node = demo.add("busy")
    node.start()
    b.open(f"http://{node.http}/")
    with one_place(node, "job", 0.1), load(node, "job", 50):
        wait_for(b, "#queues", "job")
        wait_for(b, "#places", "of 1")
        pictures(b, "queue")


def shows_a_director_without_a_worker(demo: Demo, b: Browser) -> None:
    """Its calls wait, and none of them has a place. Their long name breaks only after its dot."""
    method = "ImageProcessingService.generateThumbnails"
    node = demo.add("lonely", cluster=sections("director")["cluster"] | {"node_id": "lonely"}, director={"enabled": True, "routes": [{"method": method, "tags": {"role": "none"}}]})
    node.start()
    b.open(f"http://{node.http}/")
    wait_for(b, "h1", "No worker")
    with load(node, method, 2):
        wait_for(b, "#methods", method)
        b.look(1280, "light")
        check(text_of(b, "#places .figure") in ("", "0") and "has no worker" in text_of(b, "#notices"), f"it shows {text_of(b, 'main')}")
        lines = b.value("[...document.querySelector('#methods td').childNodes].filter(n => n.data).map(n => (r => (r.selectNode(n), r.getClientRects().length))(new Range))")
        check(max(lines) == 1, f"the parts of the name take {lines} lines")
        pictures(b, "lonely", [(1280, "light")])
        worker = demo.add("passing", cluster=sections("worker")["cluster"] | {"node_id": "passing", "seeds": [node.addr], "tags": {"role": "none"}})
        worker.start()
        wait_for(b, "h1", "Serving")
        wait_for(b, "#workers", "passing")
        worker.stop()
        wait_for(b, "h1", "No worker")


CASES = [is_small_and_shows_the_node, figures_equal_those_of_rpcnetctl, fits_each_width_in_both_colours, names_no_client, shows_markup_of_a_peer_as_text,
         does_not_ask_while_hidden, has_no_error_and_asks_only_its_node, its_policy_blocks_other_hosts, tells_of_faults,
         says_when_the_node_does_not_answer, shows_a_node_without_cluster_or_calls, shows_a_queue, shows_a_director_without_a_worker]  # fmt: skip


def main():
    if PICTURES:
        os.makedirs(PICTURES, exist_ok=True)
    demo = Demo()
    with contextlib.closing(demo.world), contextlib.closing(Browser()) as b, contextlib.ExitStack() as calls:
        demo.start()
        for method, rate in (("echo", 1500), ("compute", 300), ("sleep", 10), ("no_such_method", 1)):
            calls.enter_context(load(demo.director, method, rate))
        for domain in ("Network", "Runtime", "Log"):
            b.ask(f"{domain}.enable")
        b.look(1400, "light")
        return int(not all([passes(case.__name__, case, demo, b) for case in CASES]))


if __name__ == "__main__":
    sys.exit(main())
