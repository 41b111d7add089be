#!/usr/bin/env bash
# The steps of docs/operations/line-rate.md between two emulated cards. The figures mean nothing here.
# Prints "ok NAME" or "not ok NAME: why" lines.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
case ${1:-} in
-h | --help)
  echo 'usage: tests/guest/two_cards.sh    example: RPCNET_BUILD=build/clang tests/guest/two_cards.sh'
  exit 0
  ;;
esac
[ -e /guest/command ] || exec tests/guest/boot --own-time tests/guest/two_cards.sh
# shellcheck source=tests/guest/lib.sh
source tests/guest/lib.sh
ip -n far link set far netns $$

configure 'driver: nic, device: near, mode: owned, addresses: [10.0.0.1/24]' 'memory: { hugepages: true }' 'lcores: { count: 2 }'
check "port init for the node" port init
check 'rpcnetd starts' start_node
check 'and has a link' within 10 link_up

cat >"$work/bench.yaml" <<'YAML'
port: { driver: nic, device: far, mode: owned, addresses: [10.0.0.2/24] }
memory: { hugepages: true }
lcores: { cores: [0, 1] }
YAML
check 'port init for the client' "$build/tools/rpcnetctl" port init --config "$work/bench.yaml"
"$build/tools/bench/rpcnet-bench" capacity 10.0.0.1:8080 --config "$work/bench.yaml" --loss 0,0.5 --payload 10000 --report "$work/report" \
  --connections 20 --warmup 0.02 --duration 0.1 --confirm 0.2 --width 50 --spin 0 2>&1 | sed -u 's/^/# /'
same 'the search ends' $? 0
for text in '^client .*net_e1000_igb.* pinned to 0,1' '^node .*nic, 2 lcores' '^link  *1 Gbit/s' '10000  PDR 0.5 %  *[1-9]'; do
  check "the table has $text" grep -q "$text" "$work/report.txt"
done
check "both lcores have load" grep -q '"uneven":null' "$work/report.json"
check 'the plot has the link' grep -q 'share of the link' "$work/report.svg"
check 'the node ends' stop_node
[ "$failures" = 0 ]
