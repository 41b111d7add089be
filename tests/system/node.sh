#!/usr/bin/env bash
# A whole node on a veth. Tests the data plane's privileges, deaths of either process, the end, and a
# node that is the first process of a container. The client is OpenSSL's.
# Prints "ok NAME" or "not ok NAME: why" lines.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
[ -n "${RPCNET_IN_ENV:-}" ] || exec tools/in-env tests/system/node.sh "$@"
# shellcheck source=tests/system/lib/pair.sh
source tests/system/lib/pair.sh

cat >"$work/node.yaml" <<TEXT
node: { run_dir: $work/run }
port: { interface: rn0 }
tls: { cert: $work/tls/node.crt, key: $work/tls/node.key }
TEXT
proc_field() { awk -v f="$2:" '$1 == f { print $2 }' "/proc/$1/status"; }

# ---- the data plane's privileges ----

check 'the node becomes ready' start_node
control=$(control) dataplane=$(dataplane)
same 'the data plane is another user' "$(proc_field "$dataplane" Uid)" 59802
same 'it has no capability' "$(proc_field "$dataplane" CapPrm)$(proc_field "$dataplane" CapEff)$(proc_field "$dataplane" CapAmb)" \
  000000000000000000000000000000000000000000000000
same 'it cannot gain one' "$(proc_field "$dataplane" NoNewPrivs)" 1
same 'it runs under seccomp' "$(proc_field "$dataplane" Seccomp)" 2
same 'so do all its threads' "$(awk '$1 == "Seccomp:" { print $2 }' /proc/"$dataplane"/task/*/status | sort -u)" 2
same 'none of its threads has a capability' "$(awk '$1 == "CapPrm:" { print $2 }' /proc/"$dataplane"/task/*/status | sort -u)" \
  0000000000000000
same 'it is not dumpable' "$(stat -c %U "/proc/$dataplane/environ")" root
check 'a handshake over IPv6' handshake '[fd77::2]'

# A compromised control process could make the region's description differ from the configuration.
# To get the same mismatch, this test changes an argument that rpcnetd passes to the data plane.
check 'the node ends' stop_node
different() {
  printf '#!/bin/bash\nexec "%s/dataplane/rpcnet-dataplane" "$1" "${2/%s/%s}"\n' "$PWD/$build" "$2" "$3" >"$work/different"
  chmod +x "$work/different"
  launch_node --dataplane "$work/different"
  within 10 gone "$node" || kill -KILL "$node"
  wait "$node"
  same "a data plane whose $1 is not the configuration's does not run" $? 2
  check 'and its log names the difference' grep -q "region: $4" "$log"
}
different user 59802: 59803: 'uid is 59802, but the configuration says 59803'
different filter :1: :0: 'sandbox is 1, but the configuration says 0'
different interface :rn0 :lo 'the port is rn0, but the configuration says lo'

# ---- deaths ----

check 'the node becomes ready again' start_node
control=$(control) dataplane=$(dataplane)
begin=$(now_ms)
kill -KILL "$dataplane"
another_dataplane() { is status "r['dataplane']['state'] == 'serving' and r['dataplane']['pid'] not in (0, $dataplane)" True; }
check 'a killed data plane serves again' within 5 another_dataplane
timed check 'within a second' test $(($(now_ms) - begin)) -lt 1000
check 'and completes handshakes' handshake
dataplane=$(dataplane)
kill -KILL "$control"
another_control() { another control "$control" && serving; }
check 'a killed control comes back' within 5 another_control
same 'to the same data plane' "$(dataplane)" "$dataplane"
check 'which completes handshakes' handshake

# ---- the end ----

in_peer tests/system/lib/closed_by 10.77.0.2 8080 >"$work/closed" 2>&1 &
client=$!
check 'a connection is there' within 3 grep -qx ready "$work/closed"
begin=$(now_ms)
check 'SIGTERM ends the node with status 0' stop_node
timed check 'within two seconds' test $(($(now_ms) - begin)) -lt 2000
wait "$client"
same 'and closes the connection as an application that has no error' "$(tail -n 1 "$work/closed")" 'application 0'

check 'the node becomes ready once more' start_node
control=$(control) dataplane=$(dataplane)
kill -KILL "$node"
wait "$node" 2>/dev/null
check 'without rpcnetd the data plane ends, other user or not' within 3 gone "$dataplane"
check 'and control' within 3 gone "$control"

# ---- the first process of a container ----

: >"$log"
"${inside[@]}" unshare --pid --fork --mount-proc "$build/control/rpcnetd" --config "$work/node.yaml" 2>"$log" &
outer=$!
check 'a node whose parent is process 1 becomes ready' within 10 serving
check 'it is' is status 'r["rpcnetd"]["pid"]' 1
inner=$(pgrep -P "$outer")
no_zombies() { ! awk '$1 == "State:" { print $2 }' "/proc/$inner/root/proc"/[0-9]*/status 2>/dev/null | grep -q Z; }
# A process whose parent exits becomes a child of process 1.
nsenter -t "$inner" -p -m bash -c 'bash -c "sleep 0.2" & disown' 2>/dev/null
sleep 0.4
check 'and reaps orphans' within 2 no_zombies
kill -TERM "$inner"
check 'and ends by SIGTERM' within 8 gone "$outer"
wait "$outer"
same 'with status 0' $? 0

[ "$failures" = 0 ]
