#!/usr/bin/env bash
# af_packet with its default settings on the kernel's own kinds of interface: a bond, a VLAN, ipvlan and
# macvlan. The node dials and answers on each, or refuses the interface with the cause. Also af_xdp on a bond.
# Prints "ok NAME" or "not ok NAME: why" lines.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
all=(wireguard ipvlan_l3s ipvlan_l3 ipvlan_l3_pod bond bond_xdp vlan ipvlan_l2 ipvlan_l2_pod macvlan)
case ${1:-} in
-h | --help)
  echo "usage: tests/guest/interfaces.sh [PART...]    parts: ${all[*]}    example: tests/guest/interfaces.sh bond"
  exit 0
  ;;
esac
[ -e /guest/command ] || exec tests/guest/boot tests/guest/interfaces.sh "$@"
# shellcheck source=tests/guest/lib.sh
source tests/guest/lib.sh

# Network N is 10.N.0.0/24 and fd00:N::/64. Network 0 has no tag, and network 7 is VLAN 7.
modprobe -a 8021q bonding ipvlan macvlan wireguard
# The emulated igb offers to segment UDP, but sends one long datagram, from a kernel socket too.
ethtool -K near tx-udp-segmentation off
"${outside[@]}" ethtool -K far tx-udp-segmentation off
ip netns add pod
ip -n pod link set lo up
ip -n far link add far.7 link far up type vlan id 7
ip -n far address add 10.7.0.2/24 dev far.7
ip -n far address add fd00:7::2/64 dev far.7 nodad
large=$(head -c 75000 /dev/urandom | base64 -w 0)
peer_count=0

# address INTERFACE NETWORK HOST: sets the interface up, with an address of each family.
address() {
  "${inside[@]}" ip address add "10.$2.0.$3/24" dev "$1"
  "${inside[@]}" ip address add "fd00:$2::$3/64" dev "$1" nodad
  "${inside[@]}" ip link set "$1" up
}

into_pod() {
  ip link set "$1" netns pod
  inside=(ip netns exec pod)
}

# remove INTERFACE: also forgets its MAC address, as the next interface has another.
remove() {
  "${inside[@]}" ip link delete "$1"
  inside=()
  ip -n far neighbour flush all
}

# launch_peer FAMILY NETWORK: starts a node in the namespace far. It has no seeds, so it never dials
# first. Its address is new, so the tested node has to find the MAC address.
launch_peer() {
  local host=$((10 + ++peer_count)) interface=far.$2 ip prefix
  [ "$2" != 0 ] || interface=far
  if [ "$1" = 4 ]; then
    ip=10.$2.0.$host prefix=("10.$2.0.$host/24")
  else
    ip="[fd00:$2::$host]" prefix=("fd00:$2::$host/64" nodad)
  fi
  ip -n far address add "${prefix[@]}" dev "$interface"
  peers[$1]=$ip:$((9000 + host))
  cat >"$work/peer$1.yaml" <<TEXT
node: { run_dir: $work/peer$host }
tls: { cert: $work/tls/node.crt, key: $work/tls/node.key }
port: { interface: $interface, listen_port: $((9000 + host)), bpf: off }
cluster: { enabled: true, node_id: "${peers[$1]}", advertise_addr: "${peers[$1]}" }
TEXT
  : >"$work/peer$1.log"
  "${outside[@]}" "$build/control/rpcnetd" --config "$work/peer$1.yaml" >"$work/peer$1.log" 2>&1 &
  peer_pids[$1]=$!
}

has_member() { ctl members | grep -F "$1" | grep -q alive; }
echoes_large() { [ "$("${outside[@]}" "$build/tools/rpcnet-call" --ca "$work/tls/node.crt" --timeout 20 "$1:8080" echo "$large")" = "$large" ]; }

# works NAME NETWORK HOST PEERS_NETWORK: the running node dials, and answers at that address. Dials come
# first, because a call would tell the node the way back.
works() {
  local peers=() peer_pids=() family ips=([4]="10.$2.0.$3" [6]="[fd00:$2::$3]")
  for family in 4 6; do launch_peer $family "$4"; done
  for family in 4 6; do within 10 grep -q 'is ready' "$work/peer$family.log" || cat "$work/peer$family.log"; done
  for family in 4 6; do ctl join "${peers[family]}" >/dev/null; done
  for family in 4 6; do check "$1: IPv$family: the node dials" within 4 has_member "${peers[family]}"; done
  kill "${peer_pids[@]}"
  for family in 4 6; do
    check "$1: IPv$family: a call is answered" answers "${ips[family]}"
    check "$1: IPv$family: a call of 100 KB is answered" echoes_large "${ips[family]}"
  done
  wait "${peer_pids[@]}"
}

# start_on NAME INTERFACE
start_on() {
  configure "interface: $2" 'cluster: { enabled: true }'
  check "$1: the node starts" start_node
  within 2 link_up # a card may reset its link for the XDP program
}

# serves NAME INTERFACE NETWORK HOST PEERS_NETWORK
serves() {
  start_on "$1" "$2"
  works "$1" "${@:3}"
  stop_node
}

# refused NAME INTERFACE TEXT...
refused() {
  configure "interface: $2"
  check "$1: port check names the cause" fails_with "${@:3}" -- port check
  check "$1: rpcnetd ends with the cause" fails_with "${@:3}" -- start
}

unanswered() { ! "${outside[@]}" "$build/tools/rpcnet-call" --timeout 3 "$1:8080" echo hello 2>&1; }
kernel_answers() { "${outside[@]}" ping -q -c 1 -w 20 "$1"; }

part_vlan() {
  ip link add near.7 link near type vlan id 7
  address near.7 7 1
  serves VLAN near.7 7 1 7

  # The card's packet socket sees the VLAN's frames too. These are for the card's own address.
  address near 0 1
  start_on 'card under a VLAN' 'near, local_calls: false'
  check 'card under a VLAN: a call without a tag is answered' within 3 answers
  ip -n far route add 10.0.0.1 via 10.7.0.1
  local before
  before=$(total net.rx_udp)
  check 'card under a VLAN: a call with a tag is not answered' unanswered 10.0.0.1
  check "card under a VLAN: nor is one for the VLAN's address" unanswered 10.7.0.1
  same 'card under a VLAN: the node took none of their datagrams' "$(total net.rx_udp)" "$before"
  between 'card under a VLAN: it counts them' "$(total net.drop_vlan)" 2 10000
  stop_node

  # By default, the relay serves callers behind the machine's other interfaces. The VLAN is one.
  start_on 'card under a VLAN, with the relay' near
  check 'card under a VLAN, with the relay: a call with a tag is answered' within 3 answers
  between 'card under a VLAN, with the relay: its datagrams count as local' "$(total port.local_rx)" 2 10000
  ip -n far route delete 10.0.0.1
  check "card under a VLAN, with the relay: a call for the VLAN's address is not" unanswered 10.7.0.1
  check "card under a VLAN: the kernel's traffic on the VLAN works" kernel_answers 10.7.0.1
  local on_card=$node
  sed -i "s|$work/run|$work/second|; s/interface: near/&.7/" "$work/node.yaml"
  log=$work/second.log check 'card under a VLAN: a second node starts on the VLAN' start_node
  check 'card under a VLAN: the second node answers' answers 10.7.0.1
  check 'card under a VLAN: and so does the first' answers
  stop_node
  node=$on_card
  stop_node
  ip address flush near scope global
  remove near.7
}

part_macvlan() {
  ip link add mv link near type macvlan mode bridge
  into_pod mv
  address mv 0 3
  serves macvlan mv 0 3 0
  remove mv
}

part_ipvlan_l2() {
  ip link add iv link near type ipvlan mode l2
  address iv 0 4
  serves 'ipvlan l2' iv 0 4 0
  remove iv
}

part_ipvlan_l2_pod() {
  ip link add iv link near type ipvlan mode l2
  into_pod iv
  address iv 0 5
  serves 'ipvlan l2 in a pod' iv 0 5 0
  remove iv
}

# routed HOST: ipvlan has no neighbours in mode l3. It is in network 3, and the card is its router.
routed() {
  address iv 3 "$1"
  "${inside[@]}" ip route add default dev iv
  "${inside[@]}" ip -6 route add default dev iv
}

card_routes() {
  address near 0 1
  ip -n far route replace 10.3.0.0/24 via 10.0.0.1
  ip -n far route replace fd00:3::/64 via fd00::1
}

part_ipvlan_l3() {
  card_routes
  # Otherwise the card's ARP requests name iv's address. The replies then go to iv, which ignores ARP.
  echo 2 >/proc/sys/net/ipv4/conf/near/arp_announce
  ip link add iv link near type ipvlan mode l3
  routed 1
  serves 'ipvlan l3' iv 3 1 0
  remove iv
  echo 0 >/proc/sys/net/ipv4/conf/near/arp_announce
  ip address flush near scope global
}

part_ipvlan_l3_pod() {
  card_routes
  ip link add iv link near type ipvlan mode l3
  into_pod iv
  routed 2
  serves 'ipvlan l3 in a pod' iv 3 2 0
  remove iv
  ip address flush near scope global
}

part_ipvlan_l3s() {
  ip link add iv link near type ipvlan mode l3s
  into_pod iv
  routed 3
  refused 'ipvlan l3s' iv 'iv is an ipvlan interface in mode l3s' 'mode l2 or l3'
  remove iv
}

active_is() { [ "$(cat /sys/class/net/bond/bonding/active_slave)" = "$1" ]; }

has_no_xdp() { ! ip link show "$1" | grep xdp; }

part_bond() {
  ip link set near down
  ip link add bond type bond mode active-backup miimon 100 primary near
  ip link set near master bond
  ip link set other master bond
  address bond 0 1
  refused "a bond's member" near 'near is a port of the bond bond' 'port.interface: bond'
  start_on bond bond
  check 'bond: near is the active member' within 2 active_is near
  check 'bond: the members get no XDP program, for which they would reset' has_no_xdp near
  works bond 0 1 0
  ip link set near down
  check 'bond: other takes over' within 2 active_is other
  works 'bond after a failover' 0 1 0
  stop_node

  ip link set near up
  within 2 active_is near
  ip link add bond.7 link bond type vlan id 7
  address bond.7 7 1
  serves 'VLAN on a bond' bond.7 7 1 7
  remove bond
  ip link set near up
}

# A veth runs XDP programs itself, so a bond of two would take a native one. Its sockets get no frames
# from that.
part_bond_xdp() {
  local i
  ip link add bond type bond mode active-backup miimon 100
  ip -n far link add switch up type bridge
  ip -n far address add 10.8.0.2/24 dev switch
  for i in 0 1; do
    ip link add "member$i" type veth peer "port$i" netns far
    ip link set "member$i" master bond
    ip -n far link set "port$i" master switch up
  done
  address bond 8 1
  configure 'driver: af_xdp, interface: bond'
  check 'af_xdp on a bond: the node starts' start_node
  check 'af_xdp on a bond: the kernel runs the program' sh -c 'ip link show bond | grep -q xdpgeneric'
  check 'af_xdp on a bond: a call is answered' within 2 answers 10.8.0.1
  ip -n far link set port0 down
  check 'af_xdp on a bond: the other member takes over' within 2 active_is member1
  check 'af_xdp on a bond: and carries calls' answers 10.8.0.1
  stop_node
  configure 'driver: af_xdp, interface: bond, xdp: copy'
  check 'af_xdp on a bond: port check refuses native mode' fails_with bond generic -- port check
  remove bond
  for i in port0 port1 switch; do ip -n far link delete $i; done
}

part_wireguard() {
  ip link add wg type wireguard
  address wg 9 1
  refused WireGuard wg 'wg is a WireGuard device, which carries no Ethernet frames'
  remove wg
}

ip link set near up
[ $# -gt 0 ] || set -- "${all[@]}"
for part; do
  "part_$part" || [ $? != 127 ] || exit 2
  echo "# $part: done after $SECONDS s"
done
[ "$failures" = 0 ]
