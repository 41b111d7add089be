# shellcheck shell=bash
# Shared by the programs that run in the guest of tests/guest/boot. The node's card is `near`; clients
# have the card `far` in the network namespace far, with 10.0.0.2 and fd00::2.

# shellcheck source=tests/system/lib/node.sh
source tests/system/lib/node.sh
patience=${RN_PATIENCE:-10} # everything is slow here
card=0000:00:03.0
outside=(ip netns exec far)

ip netns add far
ip link set far netns far
ip -n far link set far up
ip -n far address add 10.0.0.2/24 dev far
ip -n far address add fd00::2/64 dev far nodad

# configure PORT [LINE...]: writes the configuration, with these keys in its section port.
configure() {
  printf '%s\n' "node: { run_dir: $work/run }" "tls: { cert: $work/tls/node.crt, key: $work/tls/node.key }" "port: { $1 }" "${@:2}" >"$work/node.yaml"
}

# Runs rpcnetctl port with that configuration.
port() { "${inside[@]}" "$build/tools/rpcnetctl" port "$@" --config "$work/node.yaml" 2>&1; }
driver() { basename "$(readlink "/sys/bus/pci/devices/$card/driver")"; }
# card_of NAME: the PCI address of a card of tests/guest/boot.
card_of() { sed -n "s/^$1 //p" /guest/cards; }
# counter GROUP.NAME: its total, and then its value on each lcore. Python would take seconds to start.
counter() { ctl stats --all | awk -v name="$1" '/^[a-z]/ { group = $1 } group "." $1 == name { for (i = 2; $i ~ /^[0-9]+$/; i++) printf "%s%s", (i > 2 ? " " : ""), $i }'; }
total() { counter "$1" | cut -d ' ' -f 1; }
link_up() { ctl status 2>/dev/null | grep -q '^port .*, up,'; }
answers() { [ "$("${outside[@]}" "$build/tools/rpcnet-call" --ca "$work/tls/node.crt" --timeout 10 "${1:-10.0.0.1}:8080" echo hello 2>&1)" = hello ]; }

# cable on|off NAME...: plugs or pulls the cable at these cards.
cable() {
  local up=false
  [ "$1" = off ] || up=true
  if [ -z "${monitor:-}" ]; then
    exec {monitor}<>/dev/ttyS1
    stty raw -echo <&"$monitor"
    cat <&"$monitor" >/dev/null &
    # The terminal may have echoed a part of the greeting. The first byte resets QEMU's parser.
    printf '\xff{"execute":"qmp_capabilities"}\n' >&"$monitor"
  fi
  printf "{\"execute\":\"set_link\",\"arguments\":{\"name\":\"%s\",\"up\":$up}}\n" "${@:2}" >&"$monitor"
}

# fails_with TEXT... -- COMMAND...: the command fails, and prints each of the texts.
fails_with() {
  local texts=() said text
  while [ "$1" != -- ]; do texts+=("$1") && shift; done
  said=$("${@:2}" 2>&1) && { echo "it succeeded: $said"; return 1; }
  for text in "${texts[@]}"; do
    [[ $said == *"$text"* ]] || { echo "no \"$text\" in: $said"; return 1; }
  done
}

# start: starts a node that is expected to end at once.
start() { timeout 60 "${inside[@]}" "$build/control/rpcnetd" --config "$work/node.yaml"; }

# pings MTU ADDRESS: a ping that fills a packet of this size is answered.
pings() {
  local headers=28
  [[ $2 != *:* ]] || headers=48
  "${outside[@]}" ping -q -c 1 -w 10 -M 'do' -s $(($1 - headers)) "$2"
}

# many_calls: makes at least 1,000 calls from 20 UDP ports. True if all are answered.
many_calls() {
  local round calls errors sum=0
  for ((round = 0; round < 20 && sum < 1000; round++)); do
    read -r calls errors < <("${outside[@]}" "$build/tools/bench/rpcnet-bench" load 10.0.0.1:8080 --connections 20 --rate 200 --duration 6 --warmup 0 --spin 0 --quiet --json |
      sed -E 's/.*"calls": ([0-9]+).*"errors": ([0-9]+).*/\1 \2/')
    [ "$errors" = 0 ] || { echo "$calls calls, $errors errors"; return 1; }
    sum=$((sum + calls))
  done
  echo "# $sum calls" >&2
  [ "$sum" -ge 1000 ]
}

# spreads_calls: the same, and each of two lcores has some of them.
spreads_calls() {
  local calls
  many_calls || return
  calls=$(counter rpc.requests)
  echo "# in all, and by lcore: $calls" >&2
  [[ $calls =~ ^[0-9]+\ [1-9][0-9]+\ [1-9][0-9]+$ ]]
}
