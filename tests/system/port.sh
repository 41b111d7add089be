#!/usr/bin/env bash
# The af_packet port on a veth between two network namespaces, through tests/system/programs/port_echo.c:
# which side answers what in each mode, and the purpose of the XDP program and the UDP guard.
# Prints "ok NAME" or "not ok NAME: why" lines.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1

case ${1:-} in -h | --help)
  echo "usage: tests/system/port.sh    example: RPCNET_BUILD=build/debug tests/system/port.sh"
  exit 0
  ;;
esac
[ -n "${RPCNET_IN_ENV:-}" ] || exec tools/in-env tests/system/port.sh "$@"
# shellcheck source=tests/system/lib/pair.sh
source tests/system/lib/pair.sh
echo_pid=

# CPU time of port-echo in ticks; a tick is usually 10 ms.
ticks() { awk '{ print $14 + $15 }' "/proc/$echo_pid/stat"; }

# at_least NAME FOUND MIN
at_least() {
  [ "$2" -ge "$3" ]
  verdict "$1" $? "found $2, wanted $3 or more"
}

# mtu BYTES: of both ends of the link.
mtu() { in_us ip link set rn0 mtu "$1" && in_peer ip link set rn1 mtu "$1"; }

start() {
  : >"$log"
  nsenter -n -t "$us" "$build/tests/system/port-echo" --interface rn0 --port 8080 "$@" >"$log" 2>&1 &
  echo_pid=$!
  within 5 grep -q '^ready' "$log" || verdict "port-echo starts ($*)" 1 "it is not ready"
}

stop() {
  kill -TERM "$echo_pid"
  wait "$echo_pid"
  verdict "port-echo ends by SIGTERM" $? "exit status $?"
  echo_pid=
}

# counter GROUP NAME: its value, as printed at the end.
counter() { awk -v g="$1" -v n="$2" '$1 == g && $2 == n { v = $3 } END { print v + 0 }' "$log"; }

# ICMP errors "destination unreachable" sent by our side, IPv4 and IPv6.
unreachables() {
  in_us cat /proc/net/snmp | awk '/^Icmp:/ { if (n++) print $c; else for (i = 1; i <= NF; i++) if ($i == "OutDestUnreachs") c = i }'
}

peer_udp() { in_peer tests/system/port_peer "$@"; }
# briefly ARGUMENT...: the same, where no answer may come.
briefly() { RN_WAIT_S=1 peer_udp "$@" 2>/dev/null; }

echo "# owned mode: the addresses are ours alone"
in_us ip address flush dev rn0 scope global
mtu 1400
start --owned 10.77.0.2/24 --owned fd77::2/64 --gateway 10.77.0.1
check "owned: ping" in_peer ping -q -c 3 -i 0.2 -W 60 10.77.0.2
check "owned: ping of the longest packet" in_peer ping -q -c 1 -W 60 -M 'do' -s 1372 10.77.0.2
check "owned: ping, IPv6" in_peer ping -q -c 3 -i 0.2 -W 60 fd77::2
check "owned: UDP, up to the MTU" peer_udp echo 10.77.0.2 8080 1 2 3 500 1371 1372
check "owned: UDP, IPv6, up to the MTU" peer_udp echo fd77::2 8080 1 2 3 500 1351 1352
check "owned: peer's neighbour entry is ours" in_peer ip neigh show 10.77.0.2 dev rn1
in_peer ip addr add 10.88.0.1/32 dev lo
check "owned: ping from off the link" in_peer ping -q -c 1 -W 60 -I 10.88.0.1 10.77.0.2
in_peer ip link set rn1 address 02:00:00:00:77:01
in_peer ip neigh flush dev rn1
sleep 1.1
same "owned: another port is silent" "$(briefly gso 10.77.0.2 9999 1)" 0
check "owned: peer with another MAC address" peer_udp echo 10.77.0.2 8080 100
stop
same "owned: nothing was cut" "$(counter net drop_cut)" 0
at_least "owned: ARP was answered" "$(counter net arp_replies)" 1
same "owned: promiscuous mode ended with its process" "$(in_us ip -d link show rn0 | grep -o 'promiscuity [0-9]*' | cut -d' ' -f2)" 0
at_least "owned: neighbour solicitations were answered" "$(counter net ndp_adverts)" 2
same "owned: another port was counted" "$(counter net drop_udp_port)" 1

echo "# owned mode: a neighbour that nobody has heard of"
for target in 10.77.0.1 fd77::1; do
  peer_udp wait "$target" 9000 >"$work/heard" &
  waiter=$!
  within 5 peer_listens 9000
  case $target in *:*) to="[$target]:9000" ;; *) to=$target:9000 ;; esac
  start --owned 10.77.0.2/24 --owned fd77::2/64 --send "$to"
  wait "$waiter"
  same "owned: asks for $target and sends what waited" "$(cat "$work/heard")" hello
  stop
done

echo "# shared mode: the kernel has the addresses"
mtu 1500
in_us ip addr add 10.77.0.2/24 dev rn0
in_us ip -6 addr add fd77::2/64 dev rn0 nodad
start
briefly echo 10.77.0.2 8080 1
at_least "shared: without the guard the kernel says port unreachable" "$(unreachables)" 1
stop
before=$(unreachables)
start --guard
check "shared: UDP with the guard" peer_udp echo 10.77.0.2 8080 1 2 3 500 1472
check "shared: UDP with the guard, IPv6" peer_udp echo fd77::2 8080 1 2 3 500 1452
same "shared: with the guard no port unreachable" "$(unreachables)" "$before"
check "shared: the kernel answers ping" in_peer ping -q -c 2 -i 0.2 -W 60 10.77.0.2
check "shared: the kernel answers ping, IPv6" in_peer ping -q -c 2 -i 0.2 -W 60 fd77::2
in_us ip addr add 10.77.0.3/24 dev rn0
check "shared: an address that is added is served" within 2 briefly echo 10.77.0.3 8080 100
in_us ip addr del 10.77.0.3/24 dev rn0
in_us ping -q -c 1 -W 60 10.77.0.1 >/dev/null
in_us ip link set rn0 down
before_ticks=$(ticks)
sleep 1
between "shared: an interface that is down costs no time" $(($(ticks) - before_ticks)) 0 10
in_us ip link set rn0 up
check "shared: and up again it serves" within 2 briefly echo 10.77.0.2 8080 100
# The datagram still arrives, but its answer is longer than the interface now allows.
in_us ip link set rn0 mtu 1400
check "shared: after the MTU was lowered a long answer is not sent" eval '! briefly echo 10.77.0.2 8080 1374'
check "shared: and others go" peer_udp echo 10.77.0.2 8080 1 500 1372
in_us ip link set rn0 mtu 1500
stop
same "shared: the long one is counted" "$(counter port tx_refused)" 1
same "shared: ARP was left to the kernel" "$(counter net arp_replies)" 0
same "shared: echo was left to the kernel" "$(counter net echo_replies)" 0

echo "# segmentation offload: ten datagrams in one send"
in_us ip -6 addr add fd77::2/64 dev rn0 nodad # the kernel removed it when the interface was down
start --guard
same "the node cuts what it receives, and joins its answers" "$(peer_udp gso 10.77.0.2 8080 10)" 10
same "the same, IPv6" "$(peer_udp gso fd77::2 8080 10)" 10
in_us ethtool -K rn0 tx-udp-segmentation off
same "the kernel cuts the answers for an interface that cannot" "$(peer_udp gso 10.77.0.2 8080 10)" 10
in_us ethtool -K rn0 tx-udp-segmentation on
stop
same "joined answers are counted" "$(counter port tx_joined)" 30
same "nothing was cut off" "$(counter net drop_cut)" 0
start --guard
in_us ethtool -K rn0 tx off >/dev/null # so the peer's kernel verifies them
check "the kernel completes the checksums" peer_udp echo 10.77.0.2 8080 1 500 1372
check "those of IPv6, too" peer_udp echo fd77::2 8080 1 500 1372
in_us ethtool -K rn0 tx on >/dev/null
stop
start --guard --bpf
same "with the BPF program ten datagrams arrive" "$(peer_udp gso 10.77.0.2 8080 10)" 10
check "the program sits on the interface" bpf_programs
stop
same "and left with its process" "$(bpf_programs)" ''

echo "# without capabilities"
setpriv --bounding-set=-all --inh-caps=-all "$build/tests/system/port-echo" --interface lo >"$log" 2>&1
check "the error says which one is needed" grep -q 'missing: [^;]*CAP_NET_RAW' "$log"

[ "$failures" = 0 ]
