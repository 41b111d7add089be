#!/usr/bin/env bash
# rpcnetd as PID 1 of a container of the real image: its children die, it inherits orphans, docker
# stops and kills it.
# Prints "ok NAME" or "not ok NAME: why" lines.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1

case ${1:-} in
-h | --help)
  cat <<'TEXT'
usage: tests/system/container.sh

Makes an image of the release build, or takes the one that RPCNET_IMAGE names, and runs nodes of it with
docker. Skipped where there is no docker.

example: tests/system/container.sh
TEXT
  exit 0
  ;;
esac
# shellcheck source=tests/system/lib/checks.sh
source tests/system/lib/checks.sh
# shellcheck source=tools/lib/env.sh
source tools/lib/env.sh
if ! docker info >/dev/null 2>&1; then
  echo 'skip container: there is no docker here'
  exit 0
fi

box=rpcnet-pid1-$$
trap '{ docker rm -f "$box" "$box-client"; docker rmi "$box"; } >/dev/null 2>&1; cleanup' EXIT

if [ -n "${RPCNET_IMAGE:-}" ]; then
  docker tag "$RPCNET_IMAGE" "$box" >"$log" 2>&1
else
  RPCNET_BUILD=${RPCNET_BUILD:-build/release} tools/image "$box" >"$log" 2>&1
fi
verdict 'the image is made' $? 'tools/image fails'

# Prints the libraries of section runtime in docker/packages.txt that no program loads. tools/image
# prints the libraries that are missing from the section.
unneeded() {
  local libraries
  mapfile -t libraries < <(docker/apt --print runtime | grep ^lib)
  # shellcheck disable=SC2016 # expands in the container
  docker run --rm --network none --entrypoint sh "$box" -c '
    loaded=$(ldd /usr/bin/rpcnet* /usr/libexec/rpcnet/* | sed -n "s|.*=> \(/[^ ]*\).*|\1|p" | xargs readlink -f)
    [ -n "$loaded" ] || exit 1
    for package; do dpkg -L "$package" | xargs readlink -f | grep -qxF "$loaded" || echo "$package"; done' sh "${libraries[@]}" || echo 'cannot tell'
}
same 'its programs load each library that it has' "$(unneeded)" ''

# Only root may read the key, and root in the container is root here.
tools/in-env tools/certs build/container-tls >/dev/null 2>&1
cp -r build/container-tls "$work/tls" && rm -rf build/container-tls
cat >"$work/node.yaml" <<'TEXT'
node: { name: pid1 }
port: { interface: eth0 }
tls: { cert: /etc/rpcnet/tls/node.crt, key: /etc/rpcnet/tls/node.key }
TEXT
sed 's/eth0/eth7/' "$work/node.yaml" >"$work/bad.yaml"

# start [CONFIGURATION]: starts a node in a container.
start() {
  docker rm -f "$box" >/dev/null 2>&1
  docker run -d --name "$box" --cap-add NET_ADMIN --cap-add NET_RAW --cap-add SYS_ADMIN -v "$work/tls:/etc/rpcnet/tls:ro" \
    -v "$work/${1:-node.yaml}:/etc/rpcnet/node.yaml:ro" "$box" >/dev/null
}
# inside COMMAND: runs a shell command in the container.
inside() { docker exec "$box" sh -c "$1"; }
value() {
  docker exec "$box" rpcnetctl "$1" --json 2>/dev/null |
    python3 -c "import json, sys; r = json.load(sys.stdin); print($2)" 2>/dev/null
}
serving() { [ "$(value status 'r["dataplane"]["state"]')" = serving ]; }
pid_of() { value status "r['$1']['pid']"; }
# another PART PID: true if the node serves, and that process has another PID now.
another() { serving && [ "$(pid_of "$1")" != "$2" ]; }
zombies() { inside 'grep -l "^State:.Z" /proc/[0-9]*/status 2>/dev/null | wc -l'; }
no_zombies() { [ "$(zombies)" = 0 ]; }
exit_status() { docker inspect -f '{{.State.ExitCode}}' "$box"; }
running() { [ "$(docker inspect -f '{{.State.Running}}' "$box")" = true ]; }
not_running() { ! running; }
keep_log() { docker logs "$box" >"$log" 2>&1; }
address() { docker inspect -f '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' "$box"; }
# Connects and calls from another container, over the bridge.
calls() {
  docker run --rm --name "$box-client" --entrypoint rpcnet-bench "$box" latency "$(address):8080" -c 8 -d 0.5 --warmup 0 -q
}
# stop_within SECONDS: true if docker's SIGTERM ends the container, with RPCNET_TIMED in that time.
stop_within() {
  local begin took
  begin=$(now_ms)
  docker stop -t 120 "$box" >/dev/null
  took=$(($(now_ms) - begin))
  keep_log
  echo "$took ms"
  not_running && timed test "$took" -lt $(($1 * 1000))
}

start
check 'a node in a container becomes ready' within 10 serving
same 'rpcnetd is its PID 1' "$(inside 'cat /proc/1/comm')" rpcnetd
check 'a client on the bridge is served' calls

control=$(pid_of control) dataplane=$(pid_of dataplane)
inside "kill -KILL $control"
check 'control killed inside comes back' within 5 another control "$control"
same 'to the same data plane' "$(pid_of dataplane)" "$dataplane"
inside "kill -KILL $dataplane"
check 'the data plane killed inside comes back' within 5 another dataplane "$dataplane"
control=$(pid_of control) dataplane=$(pid_of dataplane)
inside "kill -KILL $control $dataplane"
check 'both killed inside come back' within 5 another dataplane "$dataplane"
check 'and the client is served again' calls
# Twenty orphans: their parent ends before they do, and PID 1 inherits them.
orphans=$(inside 'for i in $(seq 20); do (sleep 600 >/dev/null 2>&1 & echo $!); done' | xargs)
same 'orphans are given to rpcnetd' "$(inside "for p in $orphans; do grep '^PPid:.1\$' /proc/\$p/status; done | wc -l")" 20
inside "kill -KILL $orphans"
orphans_ended() { inside "for p in $orphans; do [ ! -e /proc/\$p ] || exit 1; done"; }
check 'which reaps them' within 5 orphans_ended
check 'nobody is a zombie' within 2 no_zombies
inside 'kill -HUP 1; kill -USR1 1; kill -KILL 1'
check 'no signal from inside that it does not know ends it' serving

docker run -d --name "$box-client" --entrypoint rpcnet-bench "$box" throughput "$(address):8080" -c 4 -d 600 --warmup 0 -q >/dev/null
busy() { [ "$(value stats 'sum(l["metrics"]["quic"]["conns"] for l in r["lcores"])')" -ge 4 ]; }
check 'clients are connected' within 5 busy
check 'docker stop ends it' stop_within 5
same 'with status' "$(exit_status)" 0
same 'and nothing had to be killed' "$(grep -c 'does not end: killing it' "$log")" 0
docker rm -f "$box-client" >/dev/null

docker start "$box" >/dev/null
check 'the stopped container starts again' within 10 serving
docker kill -s KILL "$box" >/dev/null
check 'rpcnetd killed takes the container with it' within 5 not_running
same 'with status' "$(exit_status)" 137
docker start "$box" >/dev/null
check 'what it left in its run_dir is no obstacle' within 10 serving

inside "kill -STOP $(pid_of control)"
check 'docker stop with control standing still ends it' stop_within 10 # docker's default
same 'with status' "$(exit_status)" 0
docker start "$box" >/dev/null
within 10 serving
inside "kill -STOP $(pid_of dataplane)"
check 'and with the data plane standing still' stop_within 10
same 'with status' "$(exit_status)" 0
same 'which had to be killed' "$(grep -c 'does not end: killing it' "$log")" 1

start bad.yaml
check 'an interface that is not there ends the container' within 10 not_running
keep_log
same 'with status' "$(exit_status)" 2

[ "$failures" = 0 ]
