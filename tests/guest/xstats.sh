#!/usr/bin/env bash
# The extended statistics of an emulated igb, alone and in a bond, in rpcnetctl and for Prometheus.
# Prints "ok NAME" or "not ok NAME: why" lines.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
case ${1:-} in
-h | --help)
  echo 'usage: tests/guest/xstats.sh    example: RPCNET_BUILD=build/clang tests/guest/xstats.sh'
  exit 0
  ;;
esac
[ -e /guest/command ] || exec tests/guest/boot --card near2:0:igb tests/guest/xstats.sh
# shellcheck source=tests/guest/lib.sh
source tests/guest/lib.sh

card2=$(card_of near2)
# Only the card's registers have this counter, and only the test's pings have this size.
sized=rx_size_512_to_1023_packets

# use KEYS [ADDRESS]
use() { configure "driver: nic, mode: owned, addresses: [\"${2:-10.0.0.1}/24\"], $1" 'memory: { hugepages: true }' 'http: { enabled: true, timeout: 1m }'; }
# xstat NAME: its value on each card.
xstat() { ctl xstats --all | awk -v name="$1" '$1 == name { printf "%s%s", n++ ? " " : "", $2 }'; }
scrape() { curl -sS http://127.0.0.1:9464/metrics | grep ^rpcnet_card_xstats_total >"$work/series"; }
# has_series CARD VALUE
has_series() { grep -qxF "rpcnet_card_xstats_total{card=\"$1\",name=\"$sized\"} $2" "$work/series"; }
broadcast() { "${outside[@]}" ping -q -b -c "$1" -i 0.05 -W 0.1 -s 700 10.0.0.255 &>/dev/null; }
both_up() { [ "$(total port.members_up)" = 2 ]; }

use 'bond: active_backup, members: [near, near2]'
check 'the cards are bound' port init

# As in a pod of docker/kubernetes/sriov, Multus names the card and its address.
export RPCNET_NETWORK_STATUS=/run/annotations
sed "s/0000:3b:02.0/$card/; s/192.0.2.17/10.0.0.1/" tests/kubernetes/annotations.txt >"$RPCNET_NETWORK_STATUS"
use "device: '\${multus:rpcnet:pci}'" "\${multus:rpcnet:ipv4}"
check 'a node starts on one card' start_node
check 'its link comes up' within 10 link_up
same 'it shows CRC errors and pause frames' "$(xstat rx_crc_errors) $(xstat rx_xoff_packets)" '0 0'
broadcast 7
becomes 'rpcnetctl counts seven frames by their size' 7 xstat $sized
scrape
check 'so does Prometheus' has_series "$card" 7
same 'no series comes twice' "$(cut -d ' ' -f 1 "$work/series" | sort | uniq -d)" ''
check 'a reload finds the same card' ctl reload
check 'the node answers a call' answers
ctl xstats | sed 's/^/# /'
check 'the node ends' stop_node

use 'bond: active_backup, members: [near, near2]'
check 'a node starts on a bond' start_node
check 'both links come up' within 10 both_up
broadcast 3
becomes 'both members count' '3 3' xstat $sized
cable off near2
becomes 'one cable is pulled' 1 total port.members_up
broadcast 2
becomes 'only the other member counts on' '5 3' xstat $sized
scrape
check 'Prometheus has the first member' has_series "$card" 5
check 'and the second' has_series "$card2" 3
check 'the node on the bond ends' stop_node
[ "$failures" = 0 ]
