#!/usr/bin/env bash
# Metrics and health of a running node, as an operator sees them: over HTTP, read by promtool,
# compared with the calls made and with docs/reference/metrics.md.
# Prints "ok NAME" or "not ok NAME: why" lines.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1

case ${1:-} in -h | --help)
  echo "usage: tests/system/metrics.sh    example: RPCNET_BUILD=build/debug tests/system/metrics.sh"
  exit 0
  ;;
esac
[ -n "${RPCNET_IN_ENV:-}" ] || exec tools/in-env tests/system/metrics.sh "$@"
# shellcheck source=tests/system/lib/pair.sh
source tests/system/lib/pair.sh

cat >"$work/node.yaml" <<TEXT
node: { name: metered, run_dir: $work/run }
port: { interface: rn0 }
lcores: { count: 2, trace_interval: 1ms }
http: { enabled: true, listen: "127.0.0.1:9464", timeout: 1m }
tls: { cert: $work/tls/node.crt, key: $work/tls/node.key }
TEXT
start_node

get() { in_us curl -s --max-time 60 "http://127.0.0.1:9464$1"; }
code() { in_us curl -s --max-time 60 -o /dev/null -w '%{http_code}' "http://127.0.0.1:9464$1"; }
answers() { [ "$(code "$1")" = "$2" ]; }
# metric NAME[{LABELS}]: its value as a whole number; empty if it does not exist.
metric() { get /metrics | awk -v n="$1" '$1 == n { printf "%.0f", $2 }'; }
is_type() { grep -qx "# TYPE $1 $2" "$work/metrics"; }

# ---- health, before any call ----

check 'ready once it serves' within 5 answers /health/ready 200
same 'live' "$(code /health/live)" 200
same 'another path is not there' "$(code /elsewhere)" 404
same 'no call was counted' "$(metric rpc_requests_total)" 0

# ---- values ----

# This client waits for its last answer, so its count is exact.
start_client --stay echo 10.77.0.2:8080
within 5 finds -ge 200 metric 'rpcnet_stage_seconds_count{stage="tx"}'
stop_client
calls=$(figure calls)
between 'calls were made' "$calls" 200 1000000
becomes 'each is counted' "$calls" metric rpc_requests_total
same 'each has its latency' "$(metric rpc_latency_seconds_count)" "$calls"
same 'in the last bucket as well' "$(metric 'rpc_latency_seconds_bucket{le="+Inf"}')" "$calls"
for stage in rx quic classify handler tx; do
  between "followed through $stage" "$(metric "rpcnet_stage_seconds_count{stage=\"$stage\"}")" 20 "$calls"
done
same 'rpcnetctl has the same gauges' "$(value stats '" ".join(g + "." + n for g, v in r.items() if g in ("rpc", "pool", "cluster") for n in v)')" \
  "$(awk '/^RN_EXPOSED[(]/ { gsub(/RN_EXPOSED\(/, ""); split($0, f, ", *"); printf "%s%s.%s", sep, f[1], f[2]; sep = " " }' lib/schema/metrics/exposed.def)"
same 'none failed' "$(get /metrics | awk '/^rpc_errors_total/ { n += $2 } END { print n + 0 }')" 0
is_sampled() { [ "$(metric rpc_memory_mb)" != 0 ]; }
check 'the first sample is taken' within 5 is_sampled
between 'memory in MB' "$(metric rpc_memory_mb)" 5 4000
between 'CPU in per cent' "$(metric rpc_cpu_usage_pct)" 0 400

unknown=3
for _ in $(seq $unknown); do in_peer "$build/tools/rpcnet-call" 10.77.0.2:8080 no_such_method '' 2>/dev/null; done
becomes 'calls of a method that is not there' $unknown metric 'rpc_errors_total{type="unknown"}'
same 'are no other error' "$(get /metrics | awk '/^rpc_errors_total/ { n += $2 } END { print n + 0 }')" "$unknown"
same 'and are calls' "$(metric rpc_requests_total)" $((calls + unknown))

# ---- rates, and rpcnetctl stats --watch ----

begin_load --rate 500
reaches 'calls per second while they come' "$(if_timed 250 20)" "$(if_timed 750 50000)" metric rpc_throughput_rps
"$build/tools/rpcnetctl" --socket "$sock" stats --watch --json >"$work/watched" &
within 5 finds -ge 2 grep -c '' "$work/watched"
kill -INT $!
wait $!
same 'an interrupted watch ends well' $? 0
# watched EXPRESSION: evaluates it with r, the list of the objects.
watched() { echo "[$(paste -sd , "$work/watched")]" | json "($1) or r"; }
same 'with an object per interval, its rates by lcore' "$(watched 'any(o["calls_per_s"] > 0 for o in r) and all(len(o["lcores"]) == 2
  and o["errors_per_s"] == 0 and abs(sum(l["calls_per_s"] for l in o["lcores"]) - o["calls_per_s"]) < 1 for o in r)')" True
timed same 'the intervals are seconds, the rates those of the client' "$(watched 'all(300 < o["calls_per_s"] < 700 and 0.9 < o["seconds"] < 1.5 for o in r)')" True
timeout 60 "$build/tools/rpcnetctl" --socket "$sock" stats --watch=1 | head -n 1 >"$work/head"
same 'who stops reading ends it' "${PIPESTATUS[0]}" 0
check 'as lines where there is no terminal' grep -q '^lcore  *calls/s' "$work/head"
script -qec "$build/tools/rpcnetctl --socket $sock stats --watch" /dev/null >"$work/screen" 2>&1 &
check 'in place on a terminal' within 2 grep -qs $'\033\\[H' "$work/screen"
kill $!
same 'no interval of zero' "$(ctl stats --watch=0 >/dev/null 2>&1; echo $?)" 2
kill "$loader"

# ---- names ----

get /metrics >"$work/metrics"
# Users rely on these three names, so promtool may complain about them, and about nothing else.
same 'promtool dislikes only three promised names' "$(promtool check metrics <"$work/metrics" 2>&1)" \
  "$(printf '%s metric names should not contain abbreviated units\n' rpc_latency_p50_us rpc_latency_p99_us rpc_memory_mb)"
for name in rpc_requests_total rpc_errors_total; do
  check "$name is a counter" is_type "$name" counter
done
for name in rpc_throughput_rps rpc_latency_p50_us rpc_latency_p99_us rpc_cpu_usage_pct rpc_memory_mb; do
  check "$name is a gauge" is_type "$name" gauge
done
check 'rpc_latency_seconds is a histogram' is_type rpc_latency_seconds histogram
of_node() { grep -v '^| `rpcnet_gateway_' docs/reference/metrics.md; }
grep -o '^# TYPE [a-z0-9_]*' "$work/metrics" | cut -d ' ' -f 3 | sort >"$work/exposed"
# shellcheck disable=SC2016 # backquotes of Markdown
grep '^|' <(of_node) | grep -Eo '`(rpc[a-z0-9]*|pool|cluster)_[a-z0-9_]*[`{]' | tr -d '`{' | sort -u >"$work/documented"
same 'no name comes twice' "$(uniq -d "$work/exposed")" ''
check 'docs/reference/metrics.md has these and no others' diff "$work/documented" "$work/exposed"
# shellcheck disable=SC2016 # backquotes of Markdown
sed -En 's/^\| (`[a-z0-9_]+` \| )?`([a-z0-9_]+)` \|( `[a-z0-9_.]+` \|| \|)? (counter|gauge|histogram) \|.*/# TYPE \2 \4/p' <(of_node) >"$work/kinds"
between 'docs/reference/metrics.md gives their kinds' "$(wc -l <"$work/kinds")" 300 1000
same 'each kind is the one that Prometheus gets' "$(grep -vxFf "$work/metrics" "$work/kinds")" ''

# ---- the status page; tests/monitoring/page.py has it in a browser ----

same 'the page is there' "$(code /)" 200
same 'its figures are those of rpcnetctl status' "$(get /status.json | json 'r["node"], r["port"], r["certificate"]')" \
  "$(value status 'r["node"], r["port"], r["certificate"]')"
same 'without the parts that it does not show' "$(get /status.json | json '"rpcnetd" in r or "plugins" in r')" False

# ---- health, while parts of the node are dead ----

dataplane=$(dataplane)
kill -STOP "$dataplane"
check 'not ready while the data plane stands still' within 5 answers /health/ready 503
same 'but live' "$(code /health/live)" 200
becomes 'and scraped' 0 metric rpcnet_ready
kill -CONT "$dataplane"
check 'ready when it goes on' within 5 answers /health/ready 200
starts=$(metric rpcnet_control_dataplane_starts)
kill -KILL "$dataplane"
started_again() { another dataplane "$dataplane" && answers /health/ready 200; }
check 'ready when another data plane serves' within 5 started_again
start_is_counted() { [ "$(metric rpcnet_control_dataplane_starts)" != "$starts" ]; }
within 2 start_is_counted # the cached answer may be from before the kill
same 'whose counters start from zero' "$(metric rpc_requests_total)" 0
same 'it is counted' "$(metric rpcnet_control_dataplane_starts)" $((starts + 1))
kill -KILL "$(control)"
check 'ready when control died' within 5 answers /health/ready 200

stop_node
same 'the node ends' $? 0
[ "$failures" = 0 ]
