#!/usr/bin/env bash
# A node answers calls on one emulated card. nic.sh has the other models, and all that can go wrong.
# Prints "ok NAME" or "not ok NAME: why" lines.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
case ${1:-} in
-h | --help)
  echo 'usage: tests/guest/one_card.sh    example: RPCNET_BUILD=build/clang tests/guest/one_card.sh'
  exit 0
  ;;
esac
[ -e /guest/command ] || RPCNET_LEAN=1 exec tests/guest/boot --memory 1G tests/guest/one_card.sh
# shellcheck source=tests/guest/lib.sh
source tests/guest/lib.sh

# shellcheck disable=SC2317 # a failed check calls it
collect_evidence() {
  dmesg >"$work/dmesg"
  ctl stats --all >"$work/stats"
}

large_call() {
  local text
  printf -v text %s {10000..29999}
  [ "$("${outside[@]}" "$build/tools/rpcnet-call" --ca "$work/tls/node.crt" --timeout 120 10.0.0.1:8080 echo "$text")" = "$text" ]
}

# The emulated igb offers to segment UDP, but sends one long datagram.
"${outside[@]}" ethtool -K far tx-udp-segmentation off
configure 'driver: nic, device: near, mode: owned, addresses: [10.0.0.1/24, "fd00::1/64"]' 'memory: { hugepages: true }'
check 'port init succeeds' port init
same 'the card is bound' "$(driver)" vfio-pci
check 'the node starts' start_node
[ "$failures" = 0 ] || exit 1
check 'its link is up' within 5 link_up
check 'IPv4 is answered' within 5 answers
check 'IPv6 is answered' within 5 answers '[fd00::1]'
check 'a call of 100 KB is answered' large_call
reaches 'the node has counted the calls' 3 1000 total rpc.requests
stop_node 8
same 'the node ends' $? 0
check 'port fini succeeds' port fini
same 'the kernel has the card again' "$(driver)" igb
[ "$failures" = 0 ]
