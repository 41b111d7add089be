#!/usr/bin/env bash
# tools/topology: two topologies at the same time, the resources that the containers of virtio
# share, workers on the published crate, what is left afterwards, and error messages.
# Prints "ok NAME" or "not ok NAME: why" lines.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1

case ${1:-} in
-h | --help)
  cat <<'TEXT'
usage: tests/system/topology.sh

Makes an image of the release build, or takes the one that RPCNET_IMAGE names. Skipped where there is no docker.
Workers on the published crate are only tested if tests/interop/run --build has made them.

example: RPCNET_IMAGE=rpcnet tests/system/topology.sh
TEXT
  exit 0
  ;;
esac
# shellcheck source=tests/system/lib/checks.sh
source tests/system/lib/checks.sh
if ! docker info >/dev/null 2>&1; then
  echo 'skip topology: there is no docker here'
  exit 0
fi

box=rpcnet-topology-$$
single='' mixed=''
end() {
  virtio down
  [ -z "$single" ] || tools/topology down single
  [ -z "$mixed" ] || tools/topology down mixed
  [ "$RPCNET_IMAGE" != "$box" ] || docker rmi "$box"
} >/dev/null 2>&1
trap 'end; cleanup' EXIT

# A virtio topology with a name of its own, so that other topologies on this machine do not matter.
virtio() { RPCNET_PROJECT=$box tools/topology "$1" virtio "${@:2}"; }
# says TEXT COMMAND...: true if the command fails and prints this text.
says() { ! "${@:2}" >"$log" 2>&1 && grep -qF -- "$1" "$log"; }
left() {
  docker ps -aq --filter "label=com.docker.compose.project=$1"
  docker volume ls -q --filter "label=com.docker.compose.project=$1"
  docker network ls -q --filter "name=^$1\$"
}
mounts() { docker inspect -f '{{range .Mounts}}{{println .Type .Name .Source}}{{end}}' "$1" | sed '/^$/d'; }
client() { docker ps -q --filter "label=com.docker.compose.project=$box" --filter label=com.docker.compose.service=bench; }
# Writes to $work/client a line with the client's network and capabilities, then its mounts.
client_runs() {
  local id
  id=$(client) && [ -n "$id" ] &&
    docker inspect -f '{{println .HostConfig.NetworkMode .HostConfig.CapDrop}}{{range .Mounts}}{{println .Type .Name .Source}}{{end}}' "$id" >"$work/client"
}

if [ -z "${RPCNET_IMAGE:-}" ]; then
  export RPCNET_IMAGE=$box
  RPCNET_BUILD=${RPCNET_BUILD:-build/release} tools/image "$box" >"$log" 2>&1
  verdict 'the image is made' $? 'tools/image fails'
fi

echo '# what errors say'
mkdir "$work/bin"
for program in bash cat dirname id; do ln -s "$(command -v $program)" "$work/bin"; done
check 'docker is missing' says 'docker is not installed' env PATH="$work/bin" tools/topology up single
printf '#!/bin/bash\n[ "$1" = version ]\n' >"$work/bin/docker"
chmod +x "$work/bin/docker"
check 'compose is missing' says 'Docker Compose is not installed' env PATH="$work/bin" tools/topology up single
check 'the image is missing' says "there is no image $box-none" env RPCNET_IMAGE="$box-none" tools/topology up single
check 'there is no such topology' says 'there is no topology "double"' tools/topology up double
check 'nic: no card is named' says 'RPCNET_NIC=0000:3b:00.0 RPCNET_NIC_ADDRESS=' tools/topology up nic
check 'nic: there is no such card' says 'no PCI device ffff:00:00.0' env RPCNET_NIC=ffff:00:00.0 RPCNET_NIC_ADDRESS=192.0.2.1/24 tools/topology up nic
check 'it is not up' says 'virtio is not up: tools/topology up virtio' virtio bench

echo '# two at the same time'
if [ -n "$(left rpcnet-single)" ]; then
  echo 'skip single: it runs on this machine already, and is left alone'
else
  single=1
  check 'single starts' tools/topology up single 2>"$log"
fi
check 'virtio starts' virtio up 2>"$log"
[ -z "$single" ] || check 'single is called' tools/topology bench single --warmup 0 --duration 0.3 --quiet 2>"$log"

echo '# virtio'
user=$(id -u)
[ "$user" != 0 ] || user=8080
same 'the node is not root, has no capability, and no interface but a loopback' \
  "$(docker exec "$box-node" sh -c 'stat -c %u /proc/1; sed -n "s/^Cap\(Eff\|Bnd\):.//p" /proc/1/status; ls /sys/class/net' | xargs)" \
  "$user 0000000000000000 0000000000000000 lo"
virtio bench load --rate 10 --duration 600 --quiet >/dev/null 2>"$log" &
check 'its client starts' within 5 client_runs
same 'they share one volume and nothing else' "$( (mounts "$box-node"; sed '1d;/^$/d' "$work/client") | sort | uniq -d | cut -d ' ' -f 1,2)" "volume ${box}_vhost"
same 'the client has no network either' "$(head -n 1 "$work/client")" 'none [ALL]'
docker rm -f "$(client)" >/dev/null
wait $!
virtio bench latency --warmup 0 --duration 1 --quiet >"$work/bench" 2>"$log"
same 'and its calls are answered' "$? $(grep -c '^errors  *0 ' "$work/bench")" '0 1'
if [ -n "${RPCNET_TIMED:-}" ]; then # the search needs a quiet machine
  virtio bench capacity --loss 0,0.5 --payload 1000 --link-speed 10G --duration 0.5 --confirm 1 --json >"$work/bench" 2>"$log"
  same 'a line-rate report has NDR and PDR' "$? $(grep -o '"goal": *"[NP]DR"' "$work/bench" | wc -l)" '0 2'
fi

echo '# a director before workers on the published crate'
if [ ! -x build/interop-target/release/example-worker ]; then
  echo 'skip mixed: tests/interop/run --build makes its workers'
elif [ -n "$(left rpcnet-mixed)" ]; then
  echo 'skip mixed: it runs on this machine already, and is left alone'
else
  mixed=1
  check 'mixed starts beside the others' tools/topology up mixed 2>"$log"
  same 'its status shows three workers' "$(tools/topology status mixed 2>"$log" | grep -c '172\.28\.83\.1[123]:8080')" 3
  same 'its calls are answered' "$(tools/topology bench mixed --warmup 0 --duration 0.5 --quiet 2>"$log" | grep -c '^errors  *0 ')" 1
  check 'mixed ends' tools/topology down mixed
  same 'nothing of it is left' "$(left rpcnet-mixed)" ''
fi

echo '# the end'
check 'virtio ends' virtio down
same 'nothing of it is left' "$(left "$box")$(ls -d "build/topology/$box" 2>/dev/null)" ''
if [ -n "$single" ]; then
  check 'single ends' tools/topology down single
  same 'nothing of it is left' "$(left rpcnet-single)" ''
fi

[ "$failures" = 0 ]
