#!/usr/bin/env bash
# Looks into a running node: its connections, sampled calls with their stages, and the qlog of an
# existing connection and of a new one from its first packet on.
# Prints "ok NAME" or "not ok NAME: why" lines.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
[ -n "${RPCNET_IN_ENV:-}" ] || exec tools/in-env tests/system/inspect.sh "$@"
# shellcheck source=tests/system/lib/pair.sh
source tests/system/lib/pair.sh

cat >"$work/node.yaml" <<TEXT
node: { run_dir: $work/run }
port: { interface: rn0 }
lcores: { count: 2, trace_interval: 1ms }
tls: { cert: $work/tls/node.crt, key: $work/tls/node.key }
TEXT
start_node

# ---- connections ----

same 'nobody is connected' "$(value connections 'r["connections"]')" '[]'
begin_load --connections 6 --rate 600 --payload 100
ready() { [ "$(value connections 'len([c for c in r["connections"] if c["phase"] == "ready"])')" = "$1" ]; }
check 'each connection is listed' within 5 ready 6
conn=$(value connections 'r["connections"][0]["connection"]')
same 'by its peer' "$(value connections 'sorted({c["peer"].split(":")[0] for c in r["connections"]})')" "['10.77.0.1']"
same 'once' "$(value connections 'len({c["connection"] for c in r["connections"]})')" 6
same 'of one lcore only' "$(value connections --lcore 1 '{c["lcore"] for c in r["connections"]} <= {1}')" True
same 'no more than asked for' "$(value connections --count 2 '(len(r["connections"]), r["more"])')" '(2, True)'
same 'with what TLS agreed on' "$(value connections '{(c["cipher_suite"], c["group"]) for c in r["connections"]}')" "{('TLS13_AES_128_GCM_SHA256', 'X25519')}"
check 'as a table' grep -Eq '^[01]\.[0-9]+\.[0-9]+ +10\.77\.0\.1:[0-9]+ +ready.* TLS13_AES_128_GCM_SHA256 +X25519$' <(ctl connections)
same 'lcore 7, which is not there' "$(ctl connections --lcore 7 2>&1)" "rpcnetctl: $sock: there is no such lcore"

# ---- traces ----

followed() { [ "$(value trace --count 100 'len(r["calls"])')" -ge "$1" ]; }
check 'calls were followed' within 5 followed 20
# shellcheck disable=SC2016
same 'with all that is asked' "$(value trace 'all(c["method"] == "echo" and c["outcome"] == "result" and c["request_bytes"] == c["answer_bytes"] and
  c["total_ns"] == sum(c["stage_ns"].values()) and list(c["stage_ns"]) == ["rx", "quic", "classify", "handler", "tx"] and c["peer"].startswith("10.77.0.1:")
  and c["stage_ns"]["quic"] > 0 for c in r["calls"])')" True
check 'as a table' grep -Eq '^[01]\.[0-9]+\.[0-9]+ +10\.77\.0\.1:[0-9]+ +echo +result' <(ctl trace)
timeout 60 "$build/tools/rpcnetctl" --socket "$sock" trace --follow --json | head -n 200 >"$work/follow"
same 'followed on, each comes once and in order' "$(python3 - "$work/follow" <<'TEXT'
import json, sys
calls = [json.loads(line) for line in open(sys.argv[1])]
ok = len(calls) == 200 # 40 at once, then new ones
for lcore in (0, 1):
    numbers = [c["number"] for c in calls if c["lcore"] == lcore]
    ok = ok and numbers == sorted(set(numbers))
print(ok)
TEXT
)" True

# ---- turns ----

same 'the longest turns, longest first' "$(value turns '(lambda took: took == sorted(took, reverse=True) and len(took) > 1)([t["took_ns"] for t in r["turns"]])')" True
same 'with what took the time' "$(value turns 'all(0.9 * t["took_ns"] <= sum(t["part_ns"].values()) <= 1.1 * t["took_ns"] for t in r["turns"])')" True
# Turns with handshakes are among the longest, until turns that lose the core replace them.
handshakes_are_long() {
  bench handshake -c 8 -d 0.2 >/dev/null && is turns 'any(t["handshakes"] > 0 and t["part_ns"]["handshake"] > 50000 for t in r["turns"])' True
}
check 'such as handshakes' within 5 handshakes_are_long
check 'as a table' grep -Eq '^[01] +[0-9.]+ +[0-9.]+ +[a-z]+ +[0-9]+ +[0-9]+' <(ctl turns)

# ---- qlog ----

# records FILE EXPRESSION: evaluates it with r, the file's records. Fails if the file is no JSON
# text sequence.
records() {
  python3 - "$1" "$2" <<'TEXT'
import json, sys
text = open(sys.argv[1], "rb").read()
assert text[:1] == b"\x1e", text[:80]
r = [json.loads(t) for t in text.split(b"\x1e")[1:]]
names = [e.get("name", "") for e in r[1:]]
print(eval(sys.argv[2]))
TEXT
}
has_traffic() { ctl qlog "$conn" --seconds 1 >"$work/live" && grep -q data_moved "$work/live" && grep -q metrics_updated "$work/live"; }
check 'a connection that is there is logged' within 2 has_traffic
same 'as qlog' "$(records "$work/live" 'r[0]["qlog_version"], r[0]["trace"]["vantage_point"]["type"]')" "('0.3', 'server')"
same 'with what happens on it' "$(records "$work/live" '{"transport:datagrams_received", "transport:datagrams_sent", "transport:data_moved", "recovery:metrics_updated"} <= set(names)')" True
same 'a name of none' "$(ctl qlog 0.60000.1 2>&1)" "rpcnetctl: $sock: there is no such connection (any more)"
same 'no name' "$(ctl qlog abc 2>&1)" "rpcnetctl: $sock: a connection is named as rpcnetctl connections does, like 0.12.3"
same 'nobody dials' "$(ctl qlog next --seconds 1 --client 192.0.2.9 2>&1)" "rpcnetctl: $sock: timed out: no answer from the data plane, or no new connection to log"
same 'no address' "$(ctl qlog next --client nobody 2>&1)" "rpcnetctl: $sock: client must be an IP address, like 192.0.2.1"
# The command does not say when it begins to wait, so clients come until it has one.
"$build/tools/rpcnetctl" --socket "$sock" qlog next --seconds 600 --client fd77::1 >"$work/next" &
logger=$!
is_logged() { in_peer "$build/tools/rpcnet-call" '[fd77::2]:8080' echo hello >/dev/null 2>&1 && gone "$logger"; }
within 5 is_logged
same 'the next one is logged from its first packet on' "$(records "$work/next" 'names[:1] == ["transport:packet_received"] or "transport:packet_received" in names[:5]')" True
same 'with its frames' "$(records "$work/next" 'any(f.get("frame_type") == "stream" for e in r[1:] for f in e.get("data", {}).get("frames", []))')" True
same 'nothing was lost' "$(total lcore.qlog_lost)" 0

for _ in $(seq 20); do timeout 0.1 "$build/tools/rpcnetctl" --socket "$sock" qlog next --client 192.0.2.9 --seconds 600; done >"$work/gone" 2>&1
same 'who goes before anybody dialled leaves nothing behind' "$(cat "$work/gone")" ''

# ---- processes that die meanwhile ----

"$build/tools/rpcnetctl" --socket "$sock" qlog "$conn" --seconds 600 >"$work/cut1" 2>/dev/null &
logger=$!
within 3 test -s "$work/cut1"
same 'a second log of that lcore is refused' "$(ctl qlog "$conn" 2>&1)" "rpcnetctl: $sock: a connection of that lcore is being logged already"
kill "$logger"
wait "$logger" 2>/dev/null
is_free() { ctl qlog "$conn" --seconds 1 >/dev/null 2>&1; }
check 'when the reader goes the connection is free to be logged' within 3 is_free
"$build/tools/rpcnetctl" --socket "$sock" qlog "$conn" --seconds 600 >"$work/cut2" 2>/dev/null &
within 3 test -s "$work/cut2"
kill -KILL "$(control)"
wait $! 2>/dev/null
check 'and when control dies' within 5 is_free
"$build/tools/rpcnetctl" --socket "$sock" qlog "$conn" --seconds 600 >"$work/cut3" 2>"$work/why" &
logger=$!
within 3 test -s "$work/cut3"
kill -KILL "$(dataplane)"
wait "$logger"
same 'a log ends with the data plane' $? 0
check 'the node goes on' within 5 serving
kill "$loader" 2>/dev/null
stop_node
same 'the node ends' $? 0
[ "$failures" = 0 ]
