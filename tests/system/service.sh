#!/usr/bin/env bash
# A node as a service manager and a package see it: its start, files that are replaced under it, and
# its drain. Prints "ok NAME" or "not ok NAME: why" lines.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
[ -n "${RPCNET_IN_ENV:-}" ] || exec tools/in-env tests/system/service.sh "$@"
# shellcheck source=tests/system/lib/node.sh
source tests/system/lib/node.sh

cat >"$work/node.yaml" <<'TEXT'
node:
  run_dir: ${WORK}/run
  control_user: daemon
  drain_timeout: 10m
port: {driver: "null", mode: owned, addresses: [192.0.2.1/24]}
tls: {cert: "${WORK}/tls/node.crt", key: "${WORK}/tls/node.key"}
TEXT
install -D -t "$work/bin" "$build/control/rpcnetd"
install -D -t "$work/libexec/rpcnet" "$build"/control/rpcnet-{control,resolve,relay} "$build/dataplane/rpcnet-dataplane"
notified() { grep -aq -- "$1" "$work/notified"; }

# ---- the start ----

env -u WORK "$work/bin/rpcnetd" --config "$work/node.yaml" 2>"$log"
same 'a variable that is not set ends the start' $? 2
check 'the error names line and variable' grep -q 'node.yaml:2:12: node.run_dir: the environment variable WORK is not set' "$log"
ctl status --wait 0 2>"$log"
same 'waiting for no node fails' $? 1

socat -u "UNIX-RECV:$work/notify" "CREATE:$work/notified" 2>/dev/null &
within 5 test -S "$work/notify"
WORK=$work NOTIFY_SOCKET=$work/notify "$work/bin/rpcnetd" --config "$work/node.yaml" >"$log" 2>&1 &
node=$!
check 'status waits for the node' grep -q 'data plane   serving' <(ctl status --wait 120 2>&1)
check 'systemd is told' within 5 notified READY=1
same 'control has the user of that name' "$(ps -o user= -p "$(control)")" daemon
check 'no restart is due' is status 'r["restart_due"]' False

# ---- an upgrade: these programs would end at once ----

for program in "$work"/libexec/rpcnet/*; do
  cp /bin/false "$work/new" && mv "$work/new" "$program"
done
check 'a restart is due' within 5 is status 'r["restart_due"]' True
check 'which status says' grep -q 'a restart is due' <(ctl status)
for process in control dataplane; do
  pid=$("$process")
  kill -KILL "$pid"
  check "$process comes back" within 5 another "$process" "$pid"
  check 'as the old program' ctl status --wait 120
done
check 'the next control knows that a restart is due' within 5 is status 'r["restart_due"]' True

# ---- the end ----

ctl drain
check 'a drained node ends' within 10 gone "$node"
wait "$node"
same 'with a status that does not start it again' $? 0
check 'systemd was asked to wait for the ten minutes of the drain' within 5 notified 'EXTEND_TIMEOUT_USEC=60[0-9]\{7\}'

[ "$failures" = 0 ]
