#!/usr/bin/env bash
# A node on a bond of two emulated cards, in VLAN 7. Two cables lead to two other cards, which form a
# bond of Linux in the same mode. The cables are pulled and plugged in turn, while a client calls.
# Prints "ok NAME" or "not ok NAME: why" lines.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
all=(active_backup lacp)
cuts=${RN_CUTS:-10}
case ${1:-} in
-h | --help)
  echo "usage: tests/guest/bond.sh [MODE...]    modes: ${all[*]}. RN_CUTS: how often a cable is pulled ($cuts)"
  echo 'example: RPCNET_BUILD=build/clang RN_CUTS=2 tests/guest/bond.sh lacp'
  exit 0
  ;;
esac
[ -e /guest/command ] || exec tests/guest/boot --card near2:1:igb --card far2:1:igb tests/guest/bond.sh "$@"
# shellcheck source=tests/guest/lib.sh
source tests/guest/lib.sh

states=() nears=(near near2) fars=(far far2) cards=("$card" "$(card_of near2)")
modprobe -a bonding 8021q
ip link set far2 netns far
ip -n far address flush dev far

# make_partner MODE
make_partner() {
  local far
  ip -n far link add bond type bond mode "$1" miimon 100 xmit_hash_policy layer3+4
  for far in "${fars[@]}"; do
    ip -n far link set "$far" down
    ip -n far link set "$far" master bond
    # The emulated igb offers to segment UDP, but sends one long datagram.
    "${outside[@]}" ethtool -K "$far" tx-udp-segmentation off
  done
  ip -n far link set bond up
  ip -n far link add bond.7 link bond up type vlan id 7
  ip -n far address add 10.0.0.2/24 dev bond.7
  ip -n far address add fd00::2/64 dev bond.7 nodad
}

use() {
  configure "driver: nic, bond: $1, members: [near, near2], vlan: 7, mode: owned, addresses: [10.0.0.1/24, \"fd00::1/64\"]" \
    'memory: { hugepages: true }' 'lcores: { count: 2 }'
}

# The last states of the members in the log. Starting a program takes seconds here, beside the calls.
members() {
  local line
  states=(none none)
  while read -r line; do
    [[ $line =~ the\ member\ near(2?)\ is\ (on\ )?([a-z]+)$ ]] || continue
    states[${#BASH_REMATCH[1]}]=${BASH_REMATCH[3]}
  done <"$log"
}
members_are() { sleep 0.2 && members && [[ ${states[*]} =~ ^$1\ $2$ ]]; }
# member_is IDX STATE OTHERS_STATE
member_is() { if [ "$1" = 0 ]; then members_are "$2" "$3"; else members_are "$3" "$2"; fi; }
# pull off|on IDX: a cable has two ends.
pull() { cable "$1" "${nears[$2]}" "${fars[$2]}"; }

# partner_has IDX: Linux can use that cable again. With LACP, its state 61 includes "distributing".
partner_has() {
  local said
  said=$(ip -n far -d link show "${fars[$1]}")
  [[ $said == *'mii_status UP'* && ($mode != lacp || $said == *'ad_actor_oper_port_state 61'*) ]]
}

# cut_in_turn FIRST RESTORED: pulls the cable FIRST, then the other one, and so on. RESTORED is the
# state of a member whose cable is back.
cut_in_turn() {
  local i idx
  for ((i = 0; i < cuts; i++)); do
    idx=$((($1 + i) % 2))
    pull off $idx
    within 3 member_is $idx down active || { echo "cut $i: the members are: ${states[*]}"; return 1; }
    sleep 1 # calls on one cable
    pull on $idx
    within 6 member_is $idx "$2" active || { echo "after cut $i: the members are: ${states[*]}"; return 1; }
    within 6 partner_has $idx || { ip -n far -d link show "${fars[idx]}"; return 1; }
  done
}

# survives_cuts FIRST RESTORED
survives_cuts() {
  local failovers
  failovers=$(total port.failovers)
  start_client --stay echo 10.0.0.1:8080
  check "$mode: a client calls all the time" within 3 answered
  answered || return
  check "$mode: a cable is pulled and plugged $cuts times" cut_in_turn "$@"
  stop_client
  same "$mode: no call has failed, and the connection has lasted" "$(figure failed outages resets closed_otherwise)" '0 0 0 0'
  between "$mode: calls were made" "$(figure calls)" $((10 * cuts)) 100000000
  same "$mode: each failover is counted" $(($(total port.failovers) - failovers)) "$cuts"
}

serves() {
  check "$mode: IPv4 is answered" within 3 answers
  ip -n far -6 neighbour flush all
  check "$mode: IPv6 is answered" answers '[fd00::1]'
  check "$mode: a tagged ping of the full MTU is answered" pings 1500 10.0.0.1
  check "$mode: 1,000 calls on two queues" spreads_calls
  between "$mode: each flow has one queue on both cards" "$(total lcore.handoff_rx)" 0 60 # ARP and NDP
}

both_active() { sleep 0.2 && [ "$(ctl status | grep -c '^  member .*, active$')" = 2 ]; }
is_not_ready() { sleep 0.2 && ctl status | grep -q '^port .*, down,'; }

mode_active_backup() {
  local first=0 sent
  make_partner active-backup
  check "$mode: the node starts" start_node
  check "$mode: one member stands by" within 5 members_are '(active|standby)' '(active|standby)'
  same "$mode: status has the members" "$(value status '(*(m["state"] for m in r["port"]["bond"]["members"]), r["port"]["vlan"])')" "('${states[0]}', '${states[1]}', 7)"
  # There is no switch between the two bonds, so they have to begin with the same cable.
  members_are active standby || first=1
  within 3 partner_has $first
  ip -n far link set bond type bond active_slave "${fars[first]}"
  serves
  sent=$(total net.arp_requests)
  survives_cuts $first standby
  between "$mode: the longest pause is below 1 s" "$(figure stall_max_ms | cut -d . -f 1)" 0 999
  between "$mode: each failover is announced" $(($(total net.arp_requests) - sent)) "$cuts" $((10 * cuts))

  ip -n far address add 10.0.0.3/32 dev bond
  "${outside[@]}" ping -q -c 1 -w 2 -I bond 10.0.0.1 >/dev/null
  same "$mode: a frame without the tag is not answered" $? 1
  between "$mode: it is counted" "$(total net.drop_vlan)" 1 10000

  pull off 0 && pull off 1
  check "$mode: without a cable the port is down" within 3 is_not_ready
  pull on 1
  check "$mode: and serves with one" within 5 answers

  # The kernel lets this write wait until the data plane has closed the card.
  check "$mode: the kernel can take a card back" timeout 60 sh -c "echo ${cards[0]} >/sys/bus/pci/drivers/vfio-pci/unbind"
  check "$mode: the next data plane goes on without it" within 5 members_are lost active
  check "$mode: and serves" within 5 answers
  stop_node
  echo "${cards[0]}" >/sys/bus/pci/drivers/vfio-pci/bind
  pull on 0
}

mode_lacp() {
  local pid far
  for far in "${fars[@]}"; do ip -n far link set "$far" up; done
  launch_node
  check "$mode: without a partner the members negotiate" within 10 members_are negotiating negotiating
  check "$mode: and the port is down" within 5 is_not_ready
  make_partner 802.3ad
  check "$mode: both members are active" within 6 members_are active active
  check "$mode: the speed is their sum" within 1 is status 'r["port"]["mbit_per_s"]' 2000
  serves
  for far in "${fars[@]}"; do
    between "$mode: $far gets its share of the answers" "$("${outside[@]}" cat "/sys/class/net/$far/statistics/rx_packets")" $((received[$far] + 100)) 100000000
  done
  survives_cuts 0 active

  pid=$(dataplane)
  kill -KILL "$pid"
  check "$mode: SIGKILL: there is another data plane" within 5 another dataplane "$pid"
  check "$mode: SIGKILL: both members are active again" within 10 both_active
  check "$mode: SIGKILL: calls are answered again" within 5 answers
  stop_node
  same "$mode: the node ends" $? 0
}

use lacp
check 'check names both cards' fails_with "${cards[0]} has the kernel's driver igb" "${cards[1]} has the kernel's driver igb" -- port check
check 'init' port init
same 'both cards are bound' "$(driver) $(card=${cards[1]} driver)" 'vfio-pci vfio-pci'

[ $# -gt 0 ] || set -- "${all[@]}"
declare -A received
for mode; do
  for name in "${fars[@]}"; do received[$name]=$("${outside[@]}" cat "/sys/class/net/$name/statistics/rx_packets"); done
  use "$mode"
  "mode_$mode" || [ $? != 127 ] || exit 2
  ip -n far link delete bond
  echo "# $mode: done after $SECONDS s"
done

check 'fini' port fini
same 'the kernel has both cards and the huge pages again' "$(cat /sys/class/net/near{,2}/address /proc/sys/vm/nr_hugepages | paste -s)" $'02:00:00:00:00:03\t02:00:00:00:00:09\t0'
same 'nothing is kept any more' "$(ls "$work/run/port")" ''
[ "$failures" = 0 ]
