# shellcheck shell=bash
# shellcheck disable=SC2034 # for the programs
# A node for the programs of tests/system. They write its configuration to $work/node.yaml.

# shellcheck source=tests/system/lib/checks.sh
source tests/system/lib/checks.sh
build=${RPCNET_BUILD:-build/release}
sock=$work/run/control.sock
inside=()  # the prefix of the command that starts a node
outside=() # the same for a client
node=      # PID of rpcnetd
tools/certs --ip 172.28.80.10 "$work/tls" >/dev/null 2>&1 # the address that the examples call

# launch_node [OPTION...]: starts rpcnetd with these additional options.
launch_node() {
  : >"$log"
  "${inside[@]}" "$build/control/rpcnetd" --config "$work/node.yaml" "$@" >"$log" 2>&1 &
  node=$!
}

# start_node [OPTION...]: the same, and waits until the node is ready.
start_node() {
  launch_node "$@"
  within 10 is_ready_or_gone && ! gone "$node"
}
is_ready_or_gone() { grep -q 'is ready' "$log" || gone "$node"; }

# stop_node [SECONDS]: ends the node. Returns its exit status; 99 if it is not gone `within`
# that time, 8 seconds unless given.
stop_node() {
  kill "$node" 2>/dev/null
  if ! within "${1:-8}" gone "$node"; then
    kill -KILL "$node"
    wait "$node" 2>/dev/null
    return 99
  fi
  wait "$node"
}

# PIDs of the node's other processes; nothing while they do not run. The kernel cuts names to 15
# characters.
control() { pgrep -n -P "$node" -x rpcnet-control; }
dataplane() { pgrep -n -P "$node" -x 'rpcnet-dataplan|fake-dataplane'; }
# another FUNCTION PID: true if FUNCTION now prints a PID other than PID.
another() {
  local pid
  pid=$("$1") && [ "$pid" != "$2" ]
}

ctl() { "$build/tools/rpcnetctl" --socket "$sock" "$@"; }
# json EXPRESSION: evaluates it with r, the JSON text on standard input.
json() { python3 -c 'import json, sys; r = json.load(sys.stdin); print(eval(sys.argv[1]))' "$1" 2>/dev/null; }
# fields NAME...: these values of the JSON text on standard input.
fields() { json "' '.join(str(r[name]) for name in '$*'.split())"; }
# value COMMAND... EXPRESSION: evaluates it with r, the answer of rpcnetctl.
value() { ctl "${@:1:$#-1}" --json 2>/dev/null | json "${@: -1}"; }
# is COMMAND... EXPRESSION WANTED
is() { [ "$(value "${@:1:$#-1}")" = "${*: -1}" ]; }
serving() { is status 'r["dataplane"]["state"]' serving; }
# total GROUP.NAME...: the sum of these counters, over all lcores.
total() { value stats "sum(l['metrics'][g][n] for l in r['lcores'] for g, n in (c.split('.') for c in '$*'.split()))"; }

# ---- a client that makes calls all the time: tests/system/programs/steady.c ----

# start_client ADDRESS:PORT [PORT]
start_client() {
  : >"$work/steady"
  "${outside[@]}" "$build/tests/system/steady" "$@" >"$work/steady" 2>"$work/steady.err" &
  client=$!
}
answered() { grep -q '^answered' "$work/steady"; }
outages() { grep -c '^outage' "$work/steady"; }
# stop_client: ends the client, and prints its report.
stop_client() {
  kill "$client"
  wait "$client"
  echo "# $(tail -n 1 "$work/steady")"
}
kill_client() {
  kill -KILL "$client"
  wait "$client" 2>/dev/null
}
# figure NAME...: these values of the client's report.
figure() { tail -n 1 "$work/steady" | fields "$@"; }
