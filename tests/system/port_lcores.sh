#!/usr/bin/env bash
# A node with two lcores on a veth, then with more lcores than cores. Clients behind a NAT that
# changes their port arrive at the other lcore. Also tests the cost of idling, and that no thread
# keeps a capability when the node stays root.
# Prints "ok NAME" or "not ok NAME: why" lines.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1

case ${1:-} in -h | --help)
  echo "usage: tests/system/port_lcores.sh    example: RPCNET_BUILD=build/debug tests/system/port_lcores.sh"
  exit 0
  ;;
esac
[ -n "${RPCNET_IN_ENV:-}" ] || exec tools/in-env tests/system/port_lcores.sh "$@"
# shellcheck source=tests/system/lib/pair.sh
source tests/system/lib/pair.sh

# CPU time of the data plane in ticks; a tick is usually 10 ms.
ticks() { awk '{ print $14 + $15 }' "/proc/$dataplane/stat"; }

# start LCORES: starts a node; sets the variable dataplane.
start() {
  cat >"$work/node.yaml" <<TEXT
node:
  run_dir: $work/run
  dataplane_user: keep
port:
  interface: rn0
  listen_port: 8080
lcores:
  count: $1
limits:
  signing_queue: 40
tls:
  cert: $work/tls/node.crt
  key: $work/tls/node.key
TEXT
  start_node
  dataplane=$(dataplane)
}

start 2

between "threads of the data plane" "$(find "/proc/$dataplane/task" -maxdepth 1 -mindepth 1 | wc -l)" 3 9
between "none of them has a capability" "$(cat "/proc/$dataplane"/task/*/status | grep -E '^Cap(Prm|Eff|Inh|Amb)' | grep -vc ':.0*$')" 0 0
between "each has a seccomp filter" "$(cat "/proc/$dataplane"/task/*/status | grep -E '^Seccomp:' | grep -vc '2$')" 0 0

becomes "each lcore's thread has its own room for paused handshakes" 80 total lcore.tls_jobs_max

sleep 1
before=$(ticks)
sleep 3
ticks=$(($(ticks) - before))
between "two idle lcores sleep (ticks in 3 s)" $ticks 0 60
timed between "and take less than 3 % of a core each" $ticks 0 17

nsenter -n -t "$peer" tests/system/port_peer rebind 10.77.0.2 8080 9999 &
nat=$!
within 5 peer_listens 9999
# Calls until the port has changed often enough, or a call fails.
has_moved() {
  in_peer "$build/tools/bench/rpcnet-bench" throughput 127.0.0.1:9999 -o 4 -d 7 -q --json >"$work/bench.json" || return 0
  [ "$(total quic.path_migrations)" -ge 5 ] && [ "$(total lcore.handoff_tx)" -ge 1 ]
}
within 7 has_moved
between "no call fails" "$(fields errors <"$work/bench.json")" 0 0
between "the client's port changed" "$(total quic.path_migrations)" 5 30
between "datagrams went to the lcore they name" "$(total lcore.handoff_tx)" 1 100000000
check "and arrived there" within 2 is stats 'sum(l["metrics"]["lcore"]["handoff_tx"] - l["metrics"]["lcore"]["handoff_rx"] for l in r["lcores"])' 0
between "none was lost on the way" "$(total lcore.handoff_full)" 0 0

kill "$nat"
wait "$nat" 2>/dev/null

# A client on an af_packet port: first with the kernel's address, then with an address of its own.
for port in af_packet:rn1 af_packet:rn1,10.77.0.9/24; do
  check "a client on $port with two queues is answered" \
    in_peer timeout 120 "$build/tools/bench/rpcnet-bench" throughput 10.77.0.2:8080 --port "$port" --cores 2 -d 0.5 -q 2>>"$log"
done
stop_node
same "ends with status" $? 0

# Twice as many lcores as cores: lcores yield and sleep, so each gets CPU time.
lcores=$((2 * $(nproc)))
start "$lcores"
clients=() # one port each: the kernel chooses the lcore by it
for ((i = 0; i < 32; i++)); do
  bench load -r 100 -d 3 --spin 0 >"$work/bench.$i" 2>>"$log" &
  clients+=($!)
done
wait "${clients[@]}"
calls() { cat "$work"/bench.? "$work"/bench.?? | grep -o "\"$1\": *[0-9]*" | awk '{ n += $2 } END { print n + 0 }'; }
between "$lcores lcores on $(nproc) cores: no call fails" "$(calls errors)" 0 0
same "and each client is answered" "$(grep -l '"calls": *[1-9]' "$work"/bench.? "$work"/bench.?? | wc -l)" 32
timed between "at the rate of its calls" "$(calls calls)" 9000 10000
between "each of them has connections" "$(value stats 'min(l["metrics"]["quic"]["conns_ready"] for l in r["lcores"])')" 1 64
stop_node
same "ends with status, with $lcores lcores" $? 0
[ "$failures" = 0 ]
