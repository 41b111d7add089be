#!/usr/bin/env bash
# The published client calls a node over af_xdp, and over driver nic with net_tap in place of a card.
# Meanwhile TCP, ping and other UDP use the interface that af_xdp shares with the kernel.
# Prints "ok NAME" or "not ok NAME: why" lines.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
case ${1:-} in
-h | --help)
  echo 'usage: tests/interop/ports.sh    example: RPCNET_BUILD=build/clang tests/interop/ports.sh'
  exit 0
  ;;
esac
[ -n "${RPCNET_IN_ENV:-}" ] || { tests/interop/run --build && exec tools/in-env --interop tests/interop/ports.sh; } || exit 1
# shellcheck source=tests/system/lib/pair.sh
source tests/system/lib/pair.sh

# start PORT: starts a node with these keys in its section port.
start() {
  printf '%s\n' "node: { run_dir: $work/run }" "tls: { cert: $work/tls/node.crt, key: $work/tls/node.key }" "port: { $1 }" >"$work/node.yaml"
  start_node
}

# calls NAME ADDRESS PREFIX...: runs cases of the published client.
calls() {
  "${@:3}" timeout 600 build/interop-target/release/interop-client --addr "$2:8080" --cert "$work/tls/node.crt" \
    echo_1 echo_1k echo_12m round_robin_4x1k echo_stream_500 >"$work/cases" 2>&1
  sed -nE "s,^(ok|not ok) ,\1 $1/,p" "$work/cases"
  same "$1: all cases passed" "$(grep -c '^ok ' "$work/cases")" 5
}

check 'af_xdp: the node starts' start 'driver: af_xdp, interface: rn0'
head -c 20M /dev/urandom >"$work/sent"
"${inside[@]}" socat -u TCP-LISTEN:8080 "CREATE:$work/came" & tcp=$!
"${inside[@]}" socat UDP-LISTEN:8081 PIPE &
in_peer socat -u "$work/sent" TCP:10.77.0.2:8080,retry=600,interval=0.1 &
in_peer ping -q -c 50 -i 0.01 10.77.0.2 >"$work/ping" & ping=$!
calls af_xdp 10.77.0.2 in_peer
wait $tcp $ping
check 'af_xdp: TCP to the same port number is unharmed' cmp "$work/sent" "$work/came"
check 'af_xdp: so is ping' grep ' 0% packet loss' "$work/ping"
check 'af_xdp: and UDP to the next port' in_peer tests/system/port_peer echo 10.77.0.2 8081 1 1200
# The kernel would count each datagram of the node as an error of the guard socket.
same "af_xdp: the kernel saw none of the node's datagrams" "$(in_us nstat -asz UdpInErrors | awk '/^Udp/ { print $2 }')" 0
stop_node

check 'nic: the node starts' start 'driver: nic, device: "net_tap0,iface=tap0", mode: owned, addresses: [192.0.2.1/24]'
in_us ip address add 192.0.2.9/24 dev tap0
check 'nic: ping' in_us ping -q -c 1 -w 60 192.0.2.1
calls nic 192.0.2.1 in_us
stop_node
[ "$failures" = 0 ]
