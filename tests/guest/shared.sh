#!/usr/bin/env bash
# A card that stays the kernel's: af_xdp with the kernel's driver igb, and the flow rules of driver nic
# in mode shared. No mlx5 card can be emulated, so net_tap takes these rules.
# Prints "ok NAME" or "not ok NAME: why" lines.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
case ${1:-} in
-h | --help)
  echo 'usage: tests/guest/shared.sh    example: RPCNET_BUILD=build/clang tests/guest/shared.sh'
  exit 0
  ;;
esac
[ -e /guest/command ] || exec tests/guest/boot tests/guest/shared.sh
# shellcheck source=tests/guest/lib.sh
source tests/guest/lib.sh

ip link set near up
ip address add 10.0.0.1/24 dev near
ip address add fd00::1/64 dev near nodad
socat TCP-LISTEN:8080,fork PIPE 2>/dev/null &
socat UDP-RECVFROM:9999,fork PIPE 2>/dev/null &
echoes() { [ "$(echo hello | "${outside[@]}" socat -t 3 - "$1")" = hello ]; }
others_work() { "${outside[@]}" ping -q -c 1 -w 20 10.0.0.1 && echoes TCP:10.0.0.1:8080 && echoes UDP:10.0.0.1:9999; }
hashed() { ethtool -n near rx-flow-hash udp4 | grep -c L4; }

ethtool -L near combined 1
configure 'driver: af_xdp, interface: near' 'lcores: { count: 2 }'
check 'af_xdp: check names queues and hash fields' fails_with 'near has 1 receive queues' 'ethtool -L near combined 2' 'without the UDP ports' -- port check
check 'af_xdp: init' port init
same 'af_xdp: the card has two queues, chosen by ports too' "$(ethtool -l near | tail -n 1 | tr -d '\t') $(hashed)" 'Combined:2 2'
check 'af_xdp: the node starts' start_node
check "af_xdp: the card's driver runs the program" sh -c "ip link show near | grep -q ' xdp '"
check 'af_xdp: IPv4 is answered' within 5 answers
check 'af_xdp: IPv6 is answered' answers '[fd00::1]'
check 'af_xdp: 1,000 calls on two queues' spreads_calls
check 'af_xdp: ping, TCP and other UDP work' others_work
kill -KILL "$(dataplane)"
check 'af_xdp: SIGKILL: calls are answered again' within 5 answers
stop_node
check 'af_xdp: fini' port fini
same 'af_xdp: queues and hash fields are back' "$(ethtool -l near | tail -n 1 | tr -d '\t') $(hashed)" 'Combined:1 0'

configure 'driver: af_xdp, interface: near, xdp: zero_copy'
check 'af_xdp: a driver without zero copy is named' fails_with 'try port.xdp: copy' -- start
configure 'driver: af_xdp, interface: near'
inside=(setpriv --bounding-set '-all,+chown,+dac_override,+kill,+setgid,+setuid,+setpcap,+ipc_lock,+net_raw,+net_admin,+bpf')
check 'af_xdp: CAP_BPF does instead of CAP_SYS_ADMIN' start_node
check 'af_xdp: and the node is answered' within 5 answers
stop_node
inside=()

modprobe -a tun sch_multiq sch_ingress cls_flower act_mirred act_skbedit act_gact
configure 'driver: nic, device: "net_tap0,iface=rn0,remote=near"'
check 'nic, shared: the node starts' start_node
check 'nic, shared: IPv4 is answered' within 5 answers
check 'nic, shared: IPv6 is answered' answers '[fd00::1]'
check 'nic, shared: ping, TCP and other UDP work' others_work
stop_node
same 'nic, shared: the node ends' $? 0
[ "$failures" = 0 ]
