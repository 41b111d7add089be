#!/usr/bin/env bash
# Kills either process of a node at random under load, then both at once, and stops control for
# seconds. The other process goes on, a restarted one serves again, and nothing is left behind.
# Prints "ok NAME" or "not ok NAME: why" lines.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1

control_kills=5 dataplane_kills=4 both_kills=2
case ${1:-} in
-h | --help)
  cat <<'TEXT'
usage: tests/system/kills.sh [CONTROL DATAPLANE BOTH]

Kills control, the data plane, and both at once, each as often as given (default 5 4 2;
tools/test long: 200 200 50). With RPCNET_TIMED=1 no outage may last longer than a second.
RN_SEED repeats the pauses of an earlier run.

example: RN_SEED=7 tests/system/kills.sh 0 20 0
TEXT
  exit 0
  ;;
esac
[ $# != 3 ] || control_kills=$1 dataplane_kills=$2 both_kills=$3
[ -n "${RPCNET_IN_ENV:-}" ] || exec tools/in-env tests/system/kills.sh "$control_kills" "$dataplane_kills" "$both_kills"
# shellcheck source=tests/system/lib/pair.sh
source tests/system/lib/pair.sh
timed export RN_PATIENCE_MS=50
RANDOM=${RN_SEED:=$RANDOM}
echo "seed $RN_SEED"

cat >"$work/node.yaml" <<TEXT
node: { run_dir: $work/run }
port: { interface: rn0 }
tls: { cert: $work/tls/node.crt, key: $work/tls/node.key }
quic: { signature_timeout: 1m }
limits: { signing_queue: 128 }
TEXT
start_node

pause() { sleep "$(awk -v r="$RANDOM" -v a="$1" -v b="$2" 'BEGIN { printf "%.3f", a + (b - a) * r / 32768 }')"; }

# Resources that the node's processes hold, and that the system holds for them.
held() {
  local p
  for p in "$node" "$(control)" "$(dataplane)"; do
    printf '%s descriptors %s, threads %s; ' "$(cat "/proc/$p/comm")" "$(find "/proc/$p/fd" -mindepth 1 | wc -l)" "$(find "/proc/$p/task" -mindepth 1 -maxdepth 1 | wc -l)"
  done
  printf 'children %s, zombies %s, files %s, BPF programs %s' "$(pgrep -c -P "$node")" "$(pgrep -c -r Z -P "$node")" \
    "$(find "$work/run" | wc -l)" "$(bpf_programs | wc -l)"
}
# rss PID: resident memory in KiB.
rss() { awk '/^VmRSS/ { print $2 }' "/proc/$1/status"; }

at_most() { # NAME FOUND MAX
  python3 -c 'import sys; sys.exit(float(sys.argv[1]) > float(sys.argv[2]))' "$2" "$3"
  verdict "$1" $? "found $2, wanted at most $3"
}

# killed_and_back FUNCTION: kills the process whose PID the function prints, and waits for its
# successor.
killed_and_back() {
  local old
  old=$("$1")
  kill -KILL "$old"
  within 10 another "$1" "$old"
}
has_outages() { [ "$(outages)" -ge "$1" ]; }
between "handshakes before anything happens" "$(bench handshake -c 4 -d 1 | fields errors)" 0 0
before=$(held)
node_rss=$(rss "$node")

if [ "$control_kills" -gt 0 ]; then
  begin_calls
  for ((i = 0; i < control_kills; i++)); do
    pause 0.02 0.6
    killed_and_back control
  done
  within 5 serving
  echo "# $control_kills kills of control:"
  stop_client
  same "control killed $control_kills times: no call fails" "$(figure failed)" 0
  same "and no established connection is lost" "$(figure resets closed_otherwise)" '0 0'
  check "and the node serves new ones" handshake
  becomes "nothing is left behind" "$before" held
fi

if [ "$dataplane_kills" -gt 0 ]; then
  begin_calls
  control_rss=$(rss "$(control)")
  for ((i = 0; i < dataplane_kills; i++)); do
    pause 1.2 2
    killed_and_back dataplane
    within 5 has_outages $((i + 1))
  done
  sleep 2
  echo "# $dataplane_kills kills of the data plane:"
  stop_client
  # There may be more outages than kills if the client changes its connection after 50 ms without
  # an answer.
  between "data plane killed $dataplane_kills times: the client sees as many outages" "$(figure outages)" "$dataplane_kills" $((dataplane_kills * 3))
  timed at_most "and none is longer than 1000 ms" "$(figure max_ms)" 1000
  between "each old connection is told by a stateless reset" "$(figure resets)" "$dataplane_kills" $((dataplane_kills * 3))
  same "and none ends otherwise" "$(figure closed_otherwise)" 0
  same "and loses one call in flight" "$(figure failed)" "$dataplane_kills"
  becomes "nothing is left behind" "$before" held
  at_most "and control, which made as many regions, has not grown (KiB)" "$(rss "$(control)")" $((control_rss + 1024))
fi

if [ "$both_kills" -gt 0 ]; then
  begin_calls
  for ((i = 0; i < both_kills; i++)); do
    pause 1.2 2
    c=$(control) d=$(dataplane)
    kill -KILL "$c" "$d"
    within 10 another control "$c"
    within 10 another dataplane "$d"
    within 5 has_outages $((i + 1))
  done
  sleep 2
  echo "# $both_kills kills of both:"
  stop_client
  between "both killed $both_kills times: as many outages" "$(figure outages)" "$both_kills" $((both_kills * 3))
  same "and no timeout ends one" "$(figure closed_otherwise)" 0
  timed at_most "and none is longer than 1000 ms" "$(figure max_ms)" 1000
  becomes "nothing is left behind" "$before" held
fi

# Kills at random moments of a start.
for ((i = 0; i < 8; i++)); do
  kill -KILL "$(dataplane)" 2>/dev/null
  pause 0 0.4
  kill -KILL "$(control)" 2>/dev/null
  pause 0 0.2
done
check "killed while they start, both come back" within 15 serving
check "and serve" handshake
becomes "nothing is left behind" "$before" held

# Control dies with unanswered signature requests: the lcores repeat them to its successor.
received() { in_peer nstat -asz UdpInDatagrams | awk '/^Udp/ { print $2 }'; }
kill -STOP "$(control)"
before=$(received)
bench latency -c 16 -d 0.1 >"$work/asked" &
asked=$!
within 5 finds -ge $((before + 16)) received
sleep 1 # a connection may get several datagrams; the counter below shows whether all have asked
killed_and_back control
wait "$asked"
same "handshakes that wait while control is killed are signed by the next one: errors" "$(fields errors <"$work/asked")" 0
reaches "each was asked for again" 16 100000 total quic.sign_repeats

# Control is stopped. Calls go on. Handshakes wait until signature_timeout, and are then closed with
# an error.
sed -i 's/signature_timeout: 1m/signature_timeout: 3s/' "$work/node.yaml"
ctl reload >/dev/null
RN_PATIENCE_MS='' begin_calls
kill -STOP "$(control)"
# A signing thread goes on until the thread that takes the signal gets a core.
# shellcheck disable=SC2317 # within calls it
is_stopped() { ! grep -qv ') T ' /proc/"$1"/task/*/stat; }
check "all threads of control are stopped" within 5 is_stopped "$(control)"
# A client dials again until its timeout, and then names the last refusal.
call_for() { in_peer "$build/tools/rpcnet-call" --ca "$work/tls/node.crt" --timeout "$1" 10.77.0.2:8080 echo x; }
(
  for i in {1..16}; do call_for "$(if_timed 4 15)" >"$work/refused-$i" 2>&1 & done
  call_for 2.5 >"$work/early" 2>&1
  wait
)
refusals=$(grep -l CONNECTION_REFUSED "$work"/refused-* | wc -l)
# More handshakes than signing_queue allows, and more requests than the ring to control holds: 256
# slots, 128 requests every three seconds.
bench handshake -c 160 -d 7 >/dev/null 2>&1
kill -CONT "$(control)"
check "control stopped for ten seconds goes on" within 5 serving
check "and signs again" handshake
echo "# control stopped for 10 s:"
stop_client
same "each of 16 handshakes meanwhile is closed with CONNECTION_REFUSED" "$refusals" 16
same "but not before its time is over" "$(grep -c 'no connection' "$work/early") $(grep -c CONNECTION_REFUSED "$work/early")" '1 0'
reaches "which is counted" 16 2000 total quic.sign_timeouts
reaches "more handshakes than limits.signing_queue are refused and counted" 1 1000000 total quic.sign_limit
reaches "so are those for which the ring to control has no room" 1 1000000 total lcore.ring_full
same "no call failed meanwhile" "$(figure failed)" 0
same "no connection was lost" "$(figure resets closed_otherwise)" '0 0'
patience=3 becomes "no handshake is left half open" 0 total quic.half_open quic.sign_jobs
at_most "rpcnetd has not grown (KiB)" "$(rss "$node")" $((node_rss + 512))

c=$(control) d=$(dataplane)
stop_node
same "SIGTERM ends the node with status" $? 0
check "and its processes with it" gone "$c" "$d"
# Kills at random moments of the node's end.
for victims in control dataplane 'control dataplane'; do
  start_node
  pids=()
  for v in $victims; do pids+=("$("$v")"); done
  all=("$(control)" "$(dataplane)")
  kill -TERM "$node"
  pause 0 0.02
  kill -KILL "${pids[@]}" 2>/dev/null
  check "$victims killed while the node ends: it ends" within 7 gone "$node"
  wait "$node"
  same "with status" $? 0
  check "and nobody stays" gone "${all[@]}"
done

same "no BPF program stays" "$(bpf_programs | wc -l)" 0
[ "$failures" = 0 ]
