#!/usr/bin/env bash
# Driver af_xdp on a veth with two queues, and `rpcnetctl port` for it. Floods are dropped by the XDP
# program or, without it, by the lcores, with the same counter.
# Prints "ok NAME" or "not ok NAME: why" lines.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
case ${1:-} in
-h | --help)
  echo 'usage: tests/system/xdp.sh    example: RPCNET_BUILD=build/clang tests/system/xdp.sh'
  exit 0
  ;;
esac
[ -n "${RPCNET_IN_ENV:-}" ] || exec tools/in-env tests/system/xdp.sh
# shellcheck source=tests/system/lib/pair.sh
source tests/system/lib/pair.sh

# configure PORT [LINE...]
configure() {
  printf '%s\n' "node: { run_dir: $work/run }" "tls: { cert: $work/tls/node.crt, key: $work/tls/node.key }" "port: { interface: rn0, $1 }" "${@:2}" >"$work/node.yaml"
}
port() { in_us "$build/tools/rpcnetctl" port "$@" --config "$work/node.yaml" >"$work/port" 2>&1; }
queues() { in_us ethtool -l rn0 | awk '$1 == "RX:" { n = $2 } END { print n }'; }
# shellcheck disable=SC2120 # check passes the address
answers() { [ "$(in_peer "$build/tools/rpcnet-call" --ca "$work/tls/node.crt" "${1:-10.77.0.2}:8080" echo hello 2>&1)" = hello ]; }

# ---- port check, init and fini ----

configure 'driver: af_xdp' 'lcores: { count: 2 }'
port check
same 'check: one queue is too few for two lcores' "$? $(grep -c -e '^queues  *broken' -e 'ethtool -L rn0 rx 2 tx 2' "$work/port")" '1 2'
in_us "$build/control/rpcnetd" --config "$work/node.yaml" 2>"$log"
same 'the node does not start, and says the same' "$? $(grep -c 'rn0 has 1 receive queues; wanted: 2' "$log") $(ls "$work/run")" '1 1 '
in_us ip route add default via 10.77.0.1
port init
same 'init refuses the interface of the default route' "$? $(queues) $(grep -c 'rn0 carries the default route' "$work/port")" '1 1 1'
port init --force
same 'but not with --force' "$? $(queues)" '0 2'

# ---- calls ----

in_peer ethtool -L rn1 rx 2 tx 2
check 'the node starts' start_node
check 'IPv4 is answered' answers
check 'IPv6 is answered' answers '[fd77::2]'
same 'large calls from 16 ports' "$(bench throughput --connections 16 --payload 100000 --duration 0.5 | fields errors)" 0
on_both() { answers && [ "$(value stats 'min(l["metrics"]["net"]["rx_udp"] for l in r["lcores"])')" -gt 0 ]; }
check 'both queues get datagrams' within 2 on_both
same 'all of them past the kernel' "$(kernel_saw)" 0
same 'status names the mode' "$(value status 'r["port"]["xdp"]')" copy
in_us ip address add 10.77.0.3/24 dev rn0
check 'a new address of the interface is served' within 2 answers 10.77.0.3
in_us ip link set rn0 down && in_us ip link set rn0 up
check 'and so is the interface after it was down' within 2 answers
pid=$(dataplane)
kill -KILL "$pid"
within 5 another dataplane "$pid"
check 'the next data plane gets the queues' within 2 answers
port fini
same 'fini refuses while the node runs' "$? $(queues)" '1 2'
stop_node

configure 'driver: af_xdp'
start_node
check 'a queue without an lcore is a warning' grep -q 'warn.*port check queues: rn0 has 2 receive queues' "$log"
slow_way() { answers && [ "$(kernel_saw)" -gt "$1" ]; }
check 'and its datagrams are answered' within 2 slow_way "$(kernel_saw)"
stop_node
port fini
same 'fini puts the number of queues back' "$? $(queues)" '0 1'
in_peer ethtool -L rn1 rx 1 tx 1

configure 'driver: af_xdp, xdp: generic, mode: owned, addresses: [10.77.0.9/24]'
start_node
check 'mode owned, generic XDP: calls' answers 10.77.0.9
check 'mode owned: ping' in_peer ping -q -c 1 -w 60 10.77.0.9
"${inside[@]}" socat UDP-LISTEN:8080 PIPE 2>/dev/null & echo=$!
kernels_port() { RN_WAIT_S=1 in_peer tests/system/port_peer echo 10.77.0.2 8080 100 2>/dev/null; }
check "mode owned: the same UDP port at the kernel's address is the kernel's" within 2 kernels_port
kill $echo
stop_node

for driver in af_xdp af_packet; do
  configure "driver: $driver"
  start_node
  in_us ip link del rn0
  in_us ip link add rn0 type veth peer name rn1 netns "/proc/$peer/ns/net"
  join in_us rn0 2
  join in_peer rn1 1
  # The program comes first: until it is there, the relay may answer.
  check "$driver: an interface that is made anew gets the program" within 5 bpf_programs
  check "$driver: and is served" within 3 answers
  if [ $driver = af_packet ] && printf '6.6\n%s\n' "$(uname -r)" | sort -CV; then
    same 'af_packet: which is no XDP program on a veth' "$(bpf_programs | grep -c rn_ingress)" 1
  fi
  stop_node
done

in_us ip link set rn0 mtu 9000
configure 'driver: af_packet' 'lcores: { count: 2 }'
check 'af_packet: the packet memory is enough for jumbo frames on two lcores' start_node
stop_node
configure 'driver: af_xdp'
start_node
same 'af_xdp takes what fits a page' "$(value status 'r["port"]["mtu"]')" 3498
stop_node
in_us ip link set rn0 mtu 1500

# ---- floods ----

mac=$(in_us ip -br link show rn0 | awk '{ print $3 }')
# 6,000 Initials from one network. Its rate and the spare budget of a second let about 2,600 pass.
flood() { in_peer "$build/tests/system/flood" -i rn1 -m "$mac" --hosts 254 --rate 20000 --count 6000 -d 60 10.77.0.2:8080 >/dev/null; }
dropped() { [ "$(total net.drop_prefix_rate)" -gt "$1" ]; }
# A slow lcore may read one flood at a rate that is allowed.
floods_until_dropped() { flood && floods=$((floods + 1)) && slack_s=0 within 2 dropped 100; }
for where in 'XDP:driver: af_xdp' 'filter:driver: af_packet' 'lcore:bpf: off'; do
  name=${where%%:*}
  configure "${where#*:}" 'limits: { handshakes_per_prefix: 10 }'
  start_node
  floods=0
  check "$name: a flood is dropped" within 2 floods_until_dropped
  check "$name: a client of another network is answered" answers
  seen=$(value stats '(lambda m: m["net"]["rx_udp"] - m["quic"]["rx_datagrams"])(r["lcores"][0]["metrics"])')
  if [ "$name" != lcore ]; then between "$name: before the lcore" "$seen" 0 99; else between 'lcore: before QUIC' "$seen" 100 $((floods * 9000)); fi
  if [ "$name" != lcore ]; then
    before=$(total net.drop_prefix_rate) pid=$(dataplane)
    kill -STOP "$(control)" # so that no new data plane starts
    kill -KILL "$pid"
    flood
    kill -KILL "$(control)"
    check "$name: also while neither process runs" within 3 dropped $((before + 100)) 2>/dev/null
  fi
  stop_node
done
[ "$failures" = 0 ]
