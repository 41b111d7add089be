#!/usr/bin/env bash
# tools/topology up nic, with Docker in the guest. Its image has only the programs and their libraries:
# loading the image of tools/image would take minutes here.
# Prints "ok NAME" or "not ok NAME: why" lines.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
case ${1:-} in
-h | --help)
  echo 'usage: tests/guest/container.sh    example: RPCNET_BUILD=build/clang tests/guest/container.sh'
  exit 0
  ;;
esac
[ -e /guest/command ] || exec tests/guest/boot tests/guest/container.sh
# shellcheck source=tests/guest/lib.sh
source tests/guest/lib.sh

# dockerd would not wait long enough for a containerd of its own.
containerd --root /tmp/containerd >"$log" 2>&1 &
within 10 grep -q 'successfully booted' "$log"
dockerd --containerd /run/containerd/containerd.sock --iptables=false --ip6tables=false --bridge=none --storage-driver vfs --data-root /tmp/docker >"$log" 2>&1 &
mkdir -p "$work/image/usr/bin" build/topology
mount -t tmpfs none build/topology
cp "$build"/{control/rpcnetd,control/rpcnet-{control,resolve,relay},dataplane/rpcnet-dataplane,tools/rpcnetctl} "$work/image/usr/bin"
ldd "$work"/image/usr/bin/* | grep -oP '\s\K/lib\S*' | sort -u | xargs cp -L --parents -t "$work/image"
cp -L "$build/sdk/client/librpcnet.so.0" "$work/image/lib"
mkdir -p "$work/image/run" "$work/image/var/run"
docker_answers() { docker version >/dev/null 2>&1; }
check 'Docker starts' within 10 docker_answers
tar -C "$work/image" -c . | docker import --change 'CMD ["rpcnetd", "--config", "/etc/rpcnet/node.yaml"]' - rpcnet >/dev/null

export RPCNET_NIC=$card RPCNET_NIC_ADDRESS=10.0.0.1/24
check "a card of the kernel's is refused" fails_with "not bound to vfio-pci: rpcnetctl port init nic:$card" -- tools/topology up nic
check 'port init' "$build/tools/rpcnetctl" port init "nic:$card"
check 'the topology starts' tools/topology up nic 2>"$log"
same 'its container has no network, and one capability more than usual' \
  "$(docker inspect -f '{{.HostConfig.NetworkMode}} {{.HostConfig.Privileged}} {{.HostConfig.CapAdd}}' rpcnet-nic-node | sed s/CAP_//)" 'none false [IPC_LOCK]'
cp build/topology/rpcnet-nic/node.crt "$work/tls"
check 'a call over the card is answered' within 5 answers
check 'fini refuses while the container has the card' fails_with "a program has $card" -- "$build/tools/rpcnetctl" port fini "nic:$card"
check 'the topology ends' tools/topology down nic
check 'port fini' "$build/tools/rpcnetctl" port fini "nic:$card"
same 'the kernel has the card again' "$(driver)" igb
[ "$failures" = 0 ]
