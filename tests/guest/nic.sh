#!/usr/bin/env bash
# A node that owns an emulated card, from `port check` to `port fini`, on each model that QEMU and DPDK
# have in common. On the first one, each thing that can be missing is taken away once, and the message
# has to name it and the remedy.
# Prints "ok NAME" or "not ok NAME: why" lines.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
all=(igb igb_vf virtio virtio_1460 e1000e vmxnet3 virtio_no_iommu igb_no_iommu)
steps=${RN_STEPS:-refusals privileges calls restarts self_test jumbo container}
case ${1:-} in
-h | --help)
  echo "usage: tests/guest/nic.sh [CARD...]    cards: ${all[*]}"
  echo "RN_STEPS selects what is done between init and fini (default: $steps)."
  echo 'example: RPCNET_BUILD=build/clang RN_STEPS=calls tests/guest/nic.sh virtio e1000e'
  exit 0
  ;;
esac
[ $# -gt 0 ] || set -- "${all[@]}"

# Each card gets a machine of its own. Cards that wait for their turn on the same link would be sent the
# frames of the others, and QEMU's virtio card has hung after that.
if [ ! -e /guest/command ]; then
  status=0
  for model; do
    [[ " ${all[*]} " == *" $model "* ]] || { echo "nic.sh: $model is not one of: ${all[*]}" >&2; exit 2; }
  done
  for model; do
    case $model in
    virtio_1460) options=(--card 'small:0:virtio-net-pci,host_mtu=1460') ;;
    e1000e | vmxnet3) options=(--card "$model:0:$model") ;;
    *_no_iommu) options=(--no-iommu) ;;
    *) options=() ;;
    esac
    tests/guest/boot "${options[@]}" tests/guest/nic.sh "$model" || status=1
  done
  exit $status
fi
# shellcheck source=tests/guest/lib.sh
source tests/guest/lib.sh

# ---- the cards ----

# Sets near (the interface), card, kernel_driver, and what the emulated model can do. Only QEMU's igb
# spreads frames over several queues, and only its physical function.
choose() {
  near=$model lcores=1 mtu=1500 jumbo=9000 mbit=1000 holder=vfio-pci
  case $model in
  igb) near=near lcores=2 ;;
  igb_vf) near=igbvf && make_function ;;
  vmxnet3) mbit=10000 ;;
  virtio) near=other mbit='' ;;
  virtio_1460) near=small mtu=1460 jumbo='' mbit='' ;;
  virtio_no_iommu) near=other mbit='' ;;
  igb_no_iommu) near=near lcores=2 ;;
  esac
  # Debian's kernel lacks the unsafe mode of vfio.
  [[ $model != *_no_iommu ]] || { holder=uio_pci_generic && modprobe $holder; }
  card=$(card_of "$near")
  kernel_driver=$(driver)
  own="driver: nic, device: $near, mode: owned, addresses: [10.0.0.1/24, \"fd00::1/64\"]"
}

make_function() {
  local physical=/sys/class/net/near/device function
  ip link set near up
  echo 1 >$physical/sriov_numvfs
  ip link set near vf 0 mac 02:00:00:00:01:03
  modprobe igbvf
  function=$(basename "$(readlink $physical/virtfn0)")
  ip link set "$(ls "$physical/virtfn0/net")" name igbvf
  echo "igbvf $function" >>/guest/cards
}

# use [KEYS]: configures a node on the card, with these further keys in its section port.
use() { configure "$own${1:+, $1}" 'memory: { hugepages: true }' "lcores: { count: $lcores }"; }

settings() { ip -br address show dev "$near" scope global | cut -c 30- && ip route | sed 's/ linkdown//' && cat "/sys/class/net/$near"/{mtu,address,flags} /proc/sys/vm/nr_hugepages; }

set_up() {
  ip link set "$near" mtu 1400 up
  ip address add 10.0.0.1/24 dev "$near"
  ip address add fd00::1/64 dev "$near" nodad
  ip route add default via 10.0.0.254
  ip route add 10.9.0.0/16 via 10.0.0.253 metric 7 src 10.0.0.1 mtu 1300
  ip address add 10.5.0.2 peer 10.5.0.1 dev "$near"
  ip route add 10.6.0.0/16 via 10.5.0.1
  ip route add 10.7.0.0/16 nexthop via 10.0.0.251 weight 2 nexthop via 10.0.0.252
  ip route add 10.8.0.0/16 via inet6 fd00::fe
  before=$(settings)
}

set_down() {
  ip address flush dev "$near"
  ip link set "$near" mtu "$mtu" down
  ip -n far neighbour flush all
  [ "$model" != igb_vf ] || echo 0 >/sys/class/net/near/device/sriov_numvfs
}

# ---- the steps ----

refusals() {
  check 'check names the driver and the huge pages' fails_with "$card has the kernel's driver igb" '0 MiB of huge pages are free' 'rpcnetctl port init' -- port check
  check 'so does the start, instead of DPDK' fails_with "kernel's driver igb; wanted: vfio-pci" 'huge pages are free; wanted: 88 MiB' -- start
  check 'init refuses the interface of the default route' fails_with 'near carries the default route' --force -- port init
  SSH_CONNECTION='10.0.0.2 50000 10.0.0.1 22' check 'and that of the SSH session' fails_with 'near carries your SSH session' -- port init
  same 'and has changed nothing' "$(driver) $(settings)" "igb $before"
}

take() {
  port init --force >"$work/init"
  same "$model: init --force succeeds" $? 0
  sed 's/^/# /' "$work/init"
  same "$model: the card is bound" "$(driver)" "$holder"
  group=/sys/bus/pci/devices/$card/config
  [ "$holder" != vfio-pci ] || group=$(echo /dev/vfio/*[0-9])
}

privileges() {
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
}

lost() { "${outside[@]}" bash -c 'echo >/dev/udp/10.0.0.1/8080' && [ "$(total net.drop_blocked)" -gt 0 ]; }

calls() {
  # The capabilities of a container, and those of debian/nic-no-iommu.conf.
  [ "$holder" = vfio-pci ] || inside=(setpriv --bounding-set '-all,+chown,+dac_override,+fowner,+kill,+setgid,+setuid,+setpcap,+ipc_lock,+sys_rawio,+sys_admin')
  check "$model: the node starts" start_node
  inside=()
  check "$model: its link is up" within 5 link_up
  same "$model: status has the MTU and the speed" "$(ctl status | sed -n 's/^port .*, MTU //p')" "$mtu, BPF none${mbit:+, $mbit Mbit/s}"
  check "$model: IPv4 is answered" answers
  ip -n far -6 neighbour flush all # the node has announced itself
  check "$model: IPv6 is answered" answers '[fd00::1]'
  check "$model: a ping of the full MTU is answered" pings $mtu 10.0.0.1
  if [ "$lcores" = 2 ]; then
    check "$model: 1,000 calls on two queues" spreads_calls
    between "$model: RSS brought the datagrams to the lcores of their connections" "$(total lcore.handoff_rx)" 0 40 # ARP and NDP
  else
    check "$model: 1,000 calls" many_calls
  fi
  check "$model: idle lcores sleep" test "$(total lcore.sleeps)" -gt 0
  if wants restarts; then restarts; fi
  stop_node
  same "$model: the node ends" $? 0
}

# Needs a node that runs.
restarts() {
  local pid begun
  check "$model: check is fine beside the running node" port check
  check "$model: fini refuses while it runs" fails_with 'the node is running' -- port fini
  sed "s,$work/run,$work/run2,; s/device: $near/device: \"$card\"/" "$work/node.yaml" >"$work/second.yaml"
  check "$model: a second node is told that the card is taken" fails_with "another program has $group" -- "$build/control/rpcnetd" --config "$work/second.yaml"
  check "$model: neither has disturbed the node" answers

  pid=$(dataplane) begun=$(now_ms)
  kill -KILL "$pid"
  check "$model: SIGKILL: there is another data plane" within 5 another dataplane "$pid"
  check "$model: SIGKILL: calls are answered again" within 5 answers
  echo "# after $(($(now_ms) - begun)) ms"

  ctl block add 10.0.0.2
  check "$model: the parser drops a blocked source" within 1 lost
  ctl block del 10.0.0.2

  [ "$holder" = vfio-pci ] || return 0 # uio does not ask for a card before it goes
  # The kernel lets this write wait until the data plane has closed the card.
  check "$model: the kernel can take the card back" timeout 60 sh -c "echo $card >/sys/bus/pci/drivers/vfio-pci/unbind"
  check "$model: and the log reports it" grep -q "the kernel takes $card back" "$log"
  echo "$card" >/sys/bus/pci/drivers/vfio-pci/bind
  check "$model: the node serves when the card is there again" within 5 answers
}

# With a neighbour that answers ping, and with a second card of this machine.
self_test() {
  local said
  ip -n far neighbour flush all
  "${outside[@]}" sysctl -qw net.ipv4.ip_forward=1
  said=$(port test --to 10.0.0.2,fd00::2)
  same "$model: port test passes with a neighbour" $? 0
  echo "# ${said//$'\n'/$'\n'# }"
  "${outside[@]}" sysctl -qw net.ipv4.ip_forward=0
  inside=("${outside[@]}" timeout $((15 * patience)))
  said=$(port test --peer far)
  same "$model: port test passes with a second card" $? 0
  echo "# ${said//$'\n'/$'\n'# }"
  inside=()
}

# True if a large call gets its answer, and the node has sent and received frames of the full MTU.
fills_frames() {
  local text
  text=$(head -c 75000 /dev/urandom | base64 -w 0)
  [ "$("${outside[@]}" "$build/tools/rpcnet-call" --ca "$work/tls/node.crt" --timeout 20 10.0.0.1:8080 echo "$text")" = "$text" ] &&
    [ "$("${outside[@]}" nft list counters | grep -c 'packets [1-9][0-9]')" = 2 ]
}

jumbo() {
  [ -n "$jumbo" ] || return
  ip -n far link set far mtu "$jumbo"
  [ "$model" != igb_vf ] || ip link set near mtu "$jumbo" # the physical function sets the limit
  # The emulated igb offers to segment UDP, but sends one long datagram.
  "${outside[@]}" ethtool -K far tx-udp-segmentation off
  "${outside[@]}" nft -f - <<TEXT
flush ruleset
table ip sizes {
  counter from_node { }
  counter to_node { }
  chain in { type filter hook input priority 0; udp sport 8080 ip length > $((jumbo - 50)) counter name from_node; }
  chain out { type filter hook output priority 0; udp dport 8080 ip length > $((jumbo - 50)) counter name to_node; }
}
TEXT
  use "mtu: $jumbo"
  check "$model: MTU $jumbo: init reserves the larger buffers" port init
  check "$model: MTU $jumbo: the node starts" start_node
  check "$model: MTU $jumbo: a ping of that size is answered" within 5 pings "$jumbo" 10.0.0.1
  check "$model: MTU $jumbo: also by IPv6" pings "$jumbo" fd00::1
  check "$model: MTU $jumbo: calls use datagrams of that size, both ways" within 5 fills_frames
  stop_node
  ip -n far link set far mtu 1500
  [ "$model" != igb_vf ] || ip link set near mtu 1500
  use
}

container() {
  export PCIDEVICE_EXAMPLE_COM_DPDK=$card,0000:00:09.0
  configure "${own/$near/\"env:PCIDEVICE_EXAMPLE_COM_DPDK\"}" 'memory: { hugepages: true }'
  # What docker/nic.yml gives its container: Docker's usual capabilities and IPC_LOCK, no network, /sys read-only.
  inside=(unshare -mn sh -c 'mount -t sysfs -o ro sys /sys && exec "$@"' sh prlimit --memlock=8388608
    setpriv --bounding-set '-all,+chown,+dac_override,+fowner,+kill,+setgid,+setuid,+setpcap,+ipc_lock')
  check 'a node starts as in a container, on the card of a variable' start_node
  check 'and is answered there' within 5 answers
  stop_node
  inside=()
  configure "${own/$near/other}" 'memory: { hugepages: true }'
  check 'fini for another card names this one' fails_with "rpcnetctl port fini nic:$card" -- port fini
  use
}

give_back() {
  port fini >"$work/fini"
  same "$model: fini succeeds" $? 0
  sed 's/^/# /' "$work/fini"
  same "$model: driver, name, addresses, routes, MTU and huge pages are back" "$(driver) $(settings)" "$kernel_driver $before"
  check "$model: the kernel answers again" "${outside[@]}" ping -q -c 1 -w 20 10.0.0.1
  same "$model: nothing is kept any more" "$(ls "$work/run/port")" ''
}

wants() { [[ " $steps " == *" $1 "* ]]; }
# What does not depend on the card is tried on one.
wants_once() { [ "$model" = igb ] && wants "$1"; }

for model; do
  choose
  set_up
  use
  if wants_once refusals; then refusals; fi
  take
  if wants_once privileges; then privileges; fi
  if wants calls; then calls; fi
  if wants self_test; then self_test; fi
  if wants jumbo; then jumbo; fi
  if wants_once container; then container; fi
  give_back
  set_down
  echo "# $model: done after $SECONDS s"
done
[ "$failures" = 0 ]
