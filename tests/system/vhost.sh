#!/usr/bin/env bash
# Ports of the driver vhost_user: a node and a client that share only a directory. Both run as a
# user without any capability, in a network namespace without an interface. Tests both roles, either
# order of start, kill -9 of each side, two lcores, an MTU that does not fit, and peers that lie.
# Prints "ok NAME" or "not ok NAME: why" lines.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1

case ${1:-} in -h | --help)
  cat <<'TEXT'
usage: tests/system/vhost.sh [KILLS]

Kills each side KILLS times in each role (default 3; tools/test long: 20).

example: RPCNET_BUILD=build/debug tests/system/vhost.sh
TEXT
  exit 0
  ;;
esac
kills=${1:-3}
[ -n "${RPCNET_IN_ENV:-}" ] || exec tools/in-env tests/system/vhost.sh "$@"
# shellcheck source=tests/system/lib/node.sh
source tests/system/lib/node.sh

# The prefix of all commands. They run without capabilities, as a user that does not exist here, and
# with no interface but a loopback that is down.
user=45454
alone=(unshare -n setpriv --reuid "$user" --regid "$user" --clear-groups --inh-caps=-all --bounding-set=-all)
# shellcheck disable=SC2034 # for node.sh
inside=("${alone[@]}") outside=("${alone[@]}")

mkdir "$work/run" "$work/shared"
chown -R $user:$user "$work"
RN_PATIENCE_MS=$(if_timed 50 600000) # after which the client takes a late answer for an outage
export RN_PATIENCE_MS

# start ROLE [KEY: VALUE...]: starts a node with these additional keys in the section port. The
# variable lcores says how many it has (default 1).
start() {
  local role=$1
  shift
  cat >"$work/node.yaml" <<TEXT
node: {run_dir: $work/run, drain_timeout: 1s} # a stop waits for a killed client's acknowledgement
tls: {cert: $work/tls/node.crt, key: $work/tls/node.key}
port: {driver: vhost_user, socket: $work/shared/a.sock, role: $role, mode: owned, addresses: [192.0.2.1/24]${1:+, $*}}
lcores: {count: ${lcores:-1}}
TEXT
  launch_node
}

port_is() { is status 'r["port"]["state"]' "$1"; }

# port ROLE: the port argument for a client.
port() { echo "vhost_user:$1:$work/shared/a.sock,192.0.2.9/24"; }

# call ROLE: starts a client that makes calls until it is killed.
call() { start_client 192.0.2.1:8080 "$(port "$1")"; }

# Counts those of at least 100 ms. A second, shorter one after a death is normal: a restarted data
# plane first answers the handshakes that the client began meanwhile, and a call may wait for them.
long_outages() { grep -c '^outage [0-9][0-9][0-9]' "$work/steady"; }
more_outages_than() { [ "$(outages)" -gt "$1" ]; }

worst() { sort -n | tail -n 1; }

# deaths ROLE PEER: kills the node's data plane, which its peer sees as outages; then kills the
# peer.
deaths() {
  local before begin i missed=0
  for ((i = 0; i < kills; i++)); do
    [ "$i" -lt 3 ] || sleep 1 # a process that lived for a second is restarted without a pause
    before=$(outages)
    kill -KILL "$(dataplane)"
    within 5 more_outages_than "$before" || missed=1
    sleep 0.2 # a second outage belongs to this death
  done
  [ "$(long_outages)" -le "$kills" ] || missed=1
  verdict "$1: $kills deaths of the data plane are as many outages" "$missed" "they lasted $(sed -n 's/^outage //p' "$work/steady" | tr '\n' ',')"
  timed between "$1: each lasts less than 2 s, ms" "$(sed -n 's/^outage \([0-9]*\).*/\1/p' "$work/steady" | worst)" 1 2000
  missed=0
  for ((i = 0; i < kills; i++)); do
    kill_client
    begin=$(now_ms)
    call "$2"
    within 5 answered || missed=1
    echo $(($(now_ms) - begin)) >>"$work/returns_$1"
  done
  verdict "$1: after each of $kills deaths of the peer its successor is answered" "$missed" 'no answer'
  timed between "$1: within 2 s, ms" "$(worst <"$work/returns_$1")" 1 2000
  within 1 port_is up
  kill_client
  check "$1: then the node waits for its peer" within 5 port_is 'waiting for the vhost-user peer'
}

echo "# the node is the backend"
start backend
check 'backend: the node waits for its peer' within 5 port_is 'waiting for the vhost-user peer'
same 'backend: none of its processes has a capability' \
  "$(cat "/proc/$node/status" "/proc/$(dataplane)/status" | awk '/^Cap(Prm|Eff|Amb)/ { print $2 }' | sort -u)" 0000000000000000
call frontend
check 'backend: calls are answered' within 3 answered
check 'backend: the port is up' within 1 port_is up
deaths backend frontend
check 'backend: the node ends' stop_node 4

echo "# the node is the frontend"
start frontend
check 'frontend: the node waits for its peer' within 5 port_is 'waiting for the vhost-user peer'
check 'frontend: and logs it' within 1 grep -q "port $work/shared/a.sock waits for its peer" "$log"
same 'frontend: it is not ready' "$(value status 'r["dataplane"]["state"]')$(grep -c 'is ready' "$log")" starting0
check 'frontend: it ends all the same' stop_node 4
check 'frontend: and leaves its socket' test -S "$work/shared/a.sock"
call backend # this time the client starts first
start frontend
check 'frontend: calls are answered' within 5 answered
deaths frontend backend
others=("$(control)" "$(dataplane)")
kill -KILL "$node"
wait "$node" 2>/dev/null
check 'frontend: when rpcnetd is killed, its processes end' within 5 gone "${others[@]}"
start frontend
call backend
check 'frontend: a new node at the same socket answers' within 5 answered
kill_client
start_second() {
  ! "${alone[@]}" "$build/tests/system/port-echo" --device "vhost_user:frontend:$work/shared/a.sock" --owned 192.0.2.2/24 >"$work/second" 2>&1
}
check 'frontend: a second one at the same socket does not start' start_second
check 'frontend: and says why' grep -q "port.socket: $work/shared/a.sock: another process listens there" "$work/second"
check 'frontend: the node ends' stop_node 4

echo "# two lcores"
lcores=2 start backend
two_queues() { "${alone[@]}" "$build/tools/bench/rpcnet-bench" throughput 192.0.2.1:8080 --port "$(port frontend)" --cores 2 --duration 0.5 --quiet 2>&1; }
quietly() { local said; { said=$(two_queues) && [[ $said != *epoll_ctl* ]]; } || { echo "$said" && false; }; }
check 'a client with two queues is answered, and closes its port without a warning' quietly
both_serve() { is status 'min(l["rx_datagrams"] for l in r["dataplane"]["lcores"]) > 100' True || { two_queues && false; }; }
check 'by both lcores' within 2 both_serve
check 'the node ends' stop_node 4

echo "# two MTUs"
start backend 'mtu: 9000'
"${alone[@]}" "$build/tools/bench/rpcnet-bench" throughput 192.0.2.1:8080 --port "$(port frontend)" --duration 0.5 --payload 20000 --outstanding 4 --quiet \
  >"$work/bench" 2>&1
same 'a peer with a smaller one is answered' $? 0
check 'the node ends' stop_node 4
start backend
"${alone[@]}" "$build/tests/system/port-echo" --device "vhost_user:frontend:$work/shared/a.sock" --owned 192.0.2.9/24 --mtu 9000 --send 192.0.2.1:8080 --bytes 3000 \
  >"$work/steady" 2>&1 &
client=$!
check 'a frame that does not fit is named' within 4 grep -q "longer than the port's MTU of 1500" "$log"
kill_client
check 'the node ends' stop_node 4

# lies ROLE PEER: runs all lies of a peer in the role PEER.
lies() {
  check "$1: the node waits for a peer" within 5 port_is 'waiting for the vhost-user peer'
  # Not in an empty namespace: one lie needs a loopback that is up.
  "${alone[@]:2}" tests/system/vhost_liar "$2" "$work/shared/a.sock" || failures=$((failures + 1))
  call "$2"
  check "$1: after all lies an honest peer's calls are answered" within 2 answered
  kill_client
}

echo "# peers that lie"
rm -f "$work/shared/a.sock"
start backend
lies backend frontend
same 'backend: four lies cost the data plane its life: it was started' "$(value status 'r["dataplane"]["starts"]')" 5
check 'backend: the log says what was refused' grep -q 'disconnected from its peer: a ring is not in the shared memory' "$log"
check 'the node ends' stop_node 4
start frontend
lies frontend backend
check 'the node ends' stop_node 4

[ "$failures" = 0 ]
