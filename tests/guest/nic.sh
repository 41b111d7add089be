#!/usr/bin/env bash
# A node that owns an emulated card, from `port check` to `port fini`. Each thing that can be missing
# is taken away once, and the message has to name it and the remedy.
# Prints "ok NAME" or "not ok NAME: why" lines.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
case ${1:-} in
-h | --help)
  echo 'usage: tests/guest/nic.sh    example: RPCNET_BUILD=build/clang tests/guest/nic.sh'
  exit 0
  ;;
esac
[ -e /guest/command ] || exec tests/guest/boot tests/guest/nic.sh
# shellcheck source=tests/guest/lib.sh
source tests/guest/lib.sh

ip link set near mtu 1400 up
ip address add 10.0.0.1/24 dev near
ip address add fd00::1/64 dev near nodad
ip route add default via 10.0.0.254
ip route add 10.9.0.0/16 via 10.0.0.253 metric 7 src 10.0.0.1 mtu 1300
ip address add 10.5.0.2 peer 10.5.0.1 dev near
ip route add 10.6.0.0/16 via 10.5.0.1
ip route add 10.7.0.0/16 nexthop via 10.0.0.251 weight 2 nexthop via 10.0.0.252
ip route add 10.8.0.0/16 via inet6 fd00::fe
settings() { ip -br address show dev near scope global | cut -c 30- && ip route | sed 's/ linkdown//' && cat /sys/class/net/near/{mtu,address,flags} /proc/sys/vm/nr_hugepages; }
before=$(settings)
own='driver: nic, device: near, mode: owned, addresses: [10.0.0.1/24, "fd00::1/64"]'
configure "$own" 'memory: { hugepages: true }' 'lcores: { count: 2 }'

# ---- before init ----

check 'check names the driver and the huge pages' fails_with "$card has the kernel's driver igb" '0 MiB of huge pages are free' 'rpcnetctl port init' -- port check
check 'so does the start, instead of DPDK' fails_with "kernel's driver igb; wanted: vfio-pci" 'huge pages are free; wanted: 88 MiB' -- start
check 'init refuses the interface of the default route' fails_with 'near carries the default route' --force -- port init
SSH_CONNECTION='10.0.0.2 50000 10.0.0.1 22' check 'and that of the SSH session' fails_with 'near carries your SSH session' -- port init
same 'and has changed nothing' "$(driver) $(settings)" "igb $before"
port init --force >"$work/init"
same 'init --force succeeds' $? 0
sed 's/^/# /' "$work/init"
same 'the card is bound' "$(driver)" vfio-pci

# ---- privileges ----

group=/dev/vfio/$(basename "$(readlink /sys/bus/pci/devices/$card/iommu_group)")
inside=(prlimit --memlock=8388608 setpriv --bounding-set -ipc_lock)
check 'too little locked memory is named' fails_with 'RLIMIT_MEMLOCK is 8 MiB' LimitMEMLOCK IPC_LOCK -- start
inside=(unshare -m sh -c "mount -t tmpfs none /dev/vfio && mknod /dev/vfio/vfio c 10 196 && exec \"\$@\"" sh)
check 'so is a container without the device' fails_with "docker run --device $group" -- start
echo +hugetlb >/sys/fs/cgroup/cgroup.subtree_control && mkdir /sys/fs/cgroup/pod && echo 4M >/sys/fs/cgroup/pod/hugetlb.2MB.max
# shellcheck disable=SC2016 # expands in the new shell
inside=(sh -c 'echo $$ >/sys/fs/cgroup/pod/cgroup.procs && exec "$@"' sh)
check 'and a control group without huge pages' fails_with 'the control group may use 4 MiB' hugepages-2Mi -- start
chown 8080 "$work/run" "$work"/tls/*
inside=(prlimit --memlock=unlimited setpriv --reuid 8080 --regid 8080 --clear-groups)
check 'and a user who may not open the card' fails_with "this user may not open $group" "chown USER $group" -- start
chown 8080 "$group"
check 'the owner of the device needs no capability' start_node
check 'and is answered' within 5 answers
stop_node
inside=()

# ---- calls ----

check 'the node starts' start_node
check 'its link is up' within 5 link_up
check 'status has the speed' is status 'r["port"]["mbit_per_s"]' 1000
check 'IPv4 is answered' answers
check 'IPv6 is answered' answers '[fd00::1]'
check 'ping is answered' "${outside[@]}" ping -q -c 1 -W 5 10.0.0.1
check '1,000 calls on two queues' spreads_calls
between 'RSS brought the datagrams to the lcores of their connections' "$(total lcore.handoff_rx)" 0 40 # ARP and NDP
check 'idle lcores sleep' test "$(total lcore.sleeps)" -gt 0
check 'check is fine beside the running node' port check
check 'fini refuses while it runs' fails_with 'the node is running' -- port fini
sed "s,$work/run,$work/run2,; s/device: near/device: \"$card\"/" "$work/node.yaml" >"$work/second.yaml"
check 'a second node is told that the card is taken' fails_with "another program has $group" -- "$build/control/rpcnetd" --config "$work/second.yaml"

pid=$(dataplane) begun=$(now_ms)
kill -KILL "$pid"
check 'SIGKILL: there is another data plane' within 5 another dataplane "$pid"
check 'SIGKILL: calls are answered again' within 5 answers
echo "# after $(($(now_ms) - begun)) ms"

ctl block add 10.0.0.2
lost() { "${outside[@]}" bash -c 'echo >/dev/udp/10.0.0.1/8080' && [ "$(total net.drop_blocked)" -gt 0 ]; }
check 'the parser drops a blocked source' within 1 lost
ctl block del 10.0.0.2

# The kernel lets this write wait until the data plane has closed the card.
check 'the kernel can take the card back' timeout 60 sh -c "echo $card >/sys/bus/pci/drivers/vfio-pci/unbind"
check 'and the log says so' grep -q "the kernel takes $card back" "$log"
echo $card >/sys/bus/pci/drivers/vfio-pci/bind
check 'the node serves when the card is there again' within 5 answers
stop_node
same 'the node ends' $? 0

export PCIDEVICE_EXAMPLE_COM_DPDK=$card,0000:00:09.0
configure "${own/near/\"env:PCIDEVICE_EXAMPLE_COM_DPDK\"}" 'memory: { hugepages: true }'
# What docker/nic.yml gives its container: Docker's usual capabilities and IPC_LOCK, no network, /sys read-only.
inside=(unshare -mn sh -c 'mount -t sysfs -o ro sys /sys && exec "$@"' sh prlimit --memlock=8388608
  setpriv --bounding-set '-all,+chown,+dac_override,+fowner,+kill,+setgid,+setuid,+setpcap,+ipc_lock')
check 'a node starts as in a container, on the card of a variable' start_node
check 'and is answered there' within 5 answers
stop_node
inside=()

# ---- fini ----

configure "${own/near/other}" 'memory: { hugepages: true }'
check 'fini for another card names this one' fails_with "rpcnetctl port fini nic:$card" -- port fini
configure "$own" 'memory: { hugepages: true }'
port fini >"$work/fini"
same 'fini succeeds' $? 0
sed 's/^/# /' "$work/fini"
same 'driver, name, addresses, routes, MTU and huge pages are back' "$(driver) $(settings)" "igb $before"
check 'the kernel answers again' "${outside[@]}" ping -q -c 1 -w 20 10.0.0.1
same 'nothing is kept any more' "$(ls "$work/run/port")" ''
[ "$failures" = 0 ]
