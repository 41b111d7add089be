#!/usr/bin/env bash
# Ports of the driver dpdk: a node on a tap interface, called by the kernel's own client; on a
# memif, in both roles; on virtio; and on a ring, which is connected to nothing.
# Prints "ok NAME" or "not ok NAME: why" lines.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1

case ${1:-} in -h | --help)
  echo "usage: tests/system/dpdk.sh    example: RPCNET_BUILD=build/debug tests/system/dpdk.sh"
  exit 0
  ;;
esac
[ -n "${RPCNET_IN_ENV:-}" ] || exec tools/in-env tests/system/dpdk.sh "$@"
[ "${1:-}" = --inside ] || exec unshare -n "$0" --inside
# shellcheck source=tests/system/lib/node.sh
source tests/system/lib/node.sh

mkdir -m 777 "$work/shared"

# start DEVICE: starts a node on this device.
start() {
  cat >"$work/node.yaml" <<TEXT
node: {run_dir: $work/run, drain_timeout: 1s} # a stop waits for a killed client's acknowledgement
tls: {cert: $work/tls/node.crt, key: $work/tls/node.key}
port: {driver: dpdk, device: "$1", mode: owned, addresses: [192.0.2.1/24]}
TEXT
  start_node
}

check 'a node starts on a tap' start net_tap0,iface=rn0
ip address add 192.0.2.9/24 dev rn0
check 'tap: ping' ping -q -c 2 -i 0.2 -W 60 192.0.2.1
start_client 192.0.2.1:8080
check 'tap: the kernel'\''s client is answered' within 10 answered
kill_client
check 'tap: the node ends' stop_node 4

memif() { echo "net_memif0,role=$1,socket=$work/shared/m.sock,socket-abstract=no"; }
check 'a node starts on a memif' start "$(memif server)"
for n in first second; do
  start_client 192.0.2.1:8080 "dpdk:$(memif client),192.0.2.9/24"
  check "memif: the $n client is answered" within 10 answered
  kill_client
done
check 'memif: the node ends' stop_node 4

rm -f "$work/shared/m.sock"
start_client 192.0.2.1:8080 "dpdk:$(memif server),192.0.2.9/24"
within 10 test -S "$work/shared/m.sock"
check 'a node starts on the other side of a memif' start "$(memif client)"
check 'memif: the server'\''s calls are answered' within 10 answered
kill_client
check 'memif: the node ends' stop_node 4

start_client 192.0.2.1:8080 "vhost_user:backend_server:$work/shared/v.sock,192.0.2.9/24"
within 10 test -S "$work/shared/v.sock"
check 'a node starts on a virtio ring that is shorter than port.tx_descriptors' start "net_virtio_user0,path=$work/shared/v.sock"
check 'virtio: the node ends' stop_node 4
kill_client

check 'a node starts on a ring' start net_ring0
check 'ring: the node ends' stop_node 4

[ "$failures" = 0 ]
