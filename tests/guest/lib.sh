# shellcheck shell=bash
# Shared by the programs that run in the guest of tests/guest/boot. The node's card is `near`; clients
# have the card `far` in the network namespace far, with 10.0.0.2 and fd00::2.

# shellcheck source=tests/system/lib/node.sh
source tests/system/lib/node.sh
patience=10 # everything is slow here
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
link_up() { ctl status 2>/dev/null | grep -q '^port .*, up,'; }
answers() { [ "$("${outside[@]}" "$build/tools/rpcnet-call" --ca "$work/tls/node.crt" --timeout 10 "${1:-10.0.0.1}:8080" echo hello 2>&1)" = hello ]; }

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

# spreads_calls: makes 1,000 calls from 20 UDP ports. True if all are answered, and each lcore has some.
spreads_calls() {
  local i calls errors sum=0
  for ((i = 0; i < 20 || sum < 1000; i++)); do
    read -r calls errors < <("${outside[@]}" "$build/tools/bench/rpcnet-bench" load 10.0.0.1:8080 --rate 100 --duration 0.5 --warmup 0 --spin 0 --quiet --json |
      sed -E 's/.*"calls": ([0-9]+).*"errors": ([0-9]+).*/\1 \2/')
    [ "$errors" = 0 ] && [ "$calls" -gt 0 ] || { echo "$calls calls, $errors errors"; return 1; }
    sum=$((sum + calls))
  done
  calls=$(value stats '[l["metrics"]["rpc"]["requests"] for l in r["lcores"]]')
  echo "# $sum calls; by lcore: $calls" >&2
  [[ $calls =~ ^\[[1-9][0-9]+,\ [1-9][0-9]+\]$ ]]
}
