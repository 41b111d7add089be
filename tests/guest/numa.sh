#!/usr/bin/env bash
# Cores and memory on a machine with several NUMA nodes, isolated cores and both page sizes. A control
# group stands for a pod. Prints "ok NAME" or "not ok NAME: why" lines.
# shellcheck disable=SC2317 # the steps are called by name
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
steps=(host pods large_pages refusals frontend version_1)
case ${1:-} in
-h | --help)
  echo "usage: tests/guest/numa.sh [STEP...]    steps, in this order: ${steps[*]}"
  echo 'example: RPCNET_BUILD=build/clang tests/guest/numa.sh pods'
  exit 0
  ;;
esac
[ $# = 0 ] || steps=("$@")
export RPCNET_GUEST_SECONDS=${RPCNET_GUEST_SECONDS:-3600}
# QEMU runs string instructions byte by byte, so the guest clears its pages faster without them.
[ -e /guest/command ] || exec tests/guest/boot --numa --qemu '-cpu max,-erms,-fsrm' \
  --kernel 'clearcpuid=rep_good isolcpus=2,3 hugepagesz=1G hugepages=0:1,1:1' tests/guest/numa.sh "$@"
# shellcheck source=tests/guest/lib.sh
source tests/guest/lib.sh

patience=${RN_PATIENCE:-30} # a page of 1 GiB takes long to clear
nodes=/sys/devices/system/node/node
groups=/sys/fs/cgroup
nic="driver: nic, device: \"$card\""

# use LCORES [PORT]: configures a node with these keys in its sections lcores and port.
use() {
  configure "${2:-$nic}, mode: owned, addresses: [10.0.0.1/24]" 'memory: { hugepages: true }' "lcores: { $1 }" 'limits: { connections: 64 }'
}
card_on() { echo "$1" >"/sys/bus/pci/devices/$card/numa_node"; }
# pages KB COUNT...: reserves COUNT pages of this size on each NUMA node.
pages() {
  local i=0 count
  for count in "${@:2}"; do
    echo "$count" >"$nodes$i/hugepages/hugepages-$1kB/nr_hugepages"
    i=$((i + 1))
  done
}
small_pages() { cat "$nodes"?/hugepages/hugepages-2048kB/nr_hugepages | paste -sd ' '; }

# pod CORES NODES SMALL LARGE: the node and its checks run with this cpuset and these limits of huge pages.
pod() {
  echo +cpuset +hugetlb >$groups/cgroup.subtree_control
  mkdir -p $groups/pod
  echo "$1" >$groups/pod/cpuset.cpus
  echo "$2" >$groups/pod/cpuset.mems
  echo "$3" >$groups/pod/hugetlb.2MB.max
  echo "$4" >$groups/pod/hugetlb.1GB.max
  inside=(sh -c "echo \$\$ >$groups/pod/cgroup.procs && exec \"\$@\"" sh)
}

# The cores of each lcore and of control, and the data plane's MiB of huge pages on each NUMA node.
placement() {
  local thread files=()
  for thread in $(ctl status --json | grep -oP '"tid": *\K\d+') $(control); do files+=("/proc/$thread/status"); done
  awk '/^Cpus_allowed_list/ { lcores = lcores last; last = " " $2 }
       / huge / { for (i = 1; i < NF; i++) if ($i ~ /^N[0-9]=/) mb[substr($i, 2, 1)] += substr($i, 4) * substr($NF, 19) / 1024 }
       END { printf "lcores%s, control%s, MiB %d %d %d\n", lcores, last, mb[0], mb[1], mb[2] }' "${files[@]}" "/proc/$(dataplane)/numa_maps"
}

# As start_node, but it looks less often: each program that starts is costly here.
is_up() { sleep 0.5 && is_ready_or_gone; }
checks_and_answers() { port check && launch_node && within 10 is_up && ! gone "$node" && within 5 answers; }

# runs NAME PLACEMENT: check has no objection, and the node answers a call and is placed so.
runs() {
  check "$1: serves" checks_and_answers
  same "$1: $2" "$(placement)" "$2"
}
serves() {
  runs "$@"
  stop_node 8
}

# refuses NAME TEXT...: check and the start fail, and both print each TEXT.
refuses() {
  check "$1: check names the cause" fails_with "${@:2}" -- port check
  check "$1: so does the start" fails_with "${@:2}" -- start
}

# ---- the steps ----

host() {
  pod 0-3 0-2 1G 0
  inside+=(taskset -c 0-1)
  use 'cores: [1, 2]'
  port init >/dev/null
  same 'init reserves pages where the lcores are' "$(small_pages)" '22 22 0'
  serves 'lcores on both nodes' 'lcores 1 2, control 0, MiB 44 44 0'
  use 'cores: [2, 3]'
  serves 'too few pages on their node' 'lcores 2 3, control 0-1, MiB 44 44 0'
  check 'which is a warning' grep 'NUMA node 1, where an lcore is' "$log"
  inside=()
  pages 2048 64 64
  use 'cores: auto'
  serves 'card on node 0' 'lcores 1, control 0, MiB 76 0 0'
  card_on 1
  use 'cores: auto, count: 2'
  serves 'card on node 1, whose cores are isolated' 'lcores 2 3, control 0-1, MiB 0 88 0'
  use ''
  serves 'an lcore that is not pinned' 'lcores 0-1, control 0-1, MiB 0 76 0'
  card_on 0
}

pods() {
  local pid
  pages 2048 64 64 64
  use 'cores: auto'
  pod 2-3 1 76M 0
  runs 'pod on node 1, card on node 0' 'lcores 3, control 2, MiB 0 76 0'
  pid=$(dataplane)
  pod 0-1 0 76M 0
  kill -KILL "$pid"
  within 10 another dataplane "$pid"
  check 'the pod moves to node 0, and its next data plane serves' within 10 answers
  same 'there' "$(placement)" 'lcores 1, control 0, MiB 76 0 0'
  stop_node 8
  # DPDK overlooks this node, as it does one whose cores all have high numbers.
  pod 2-3 2 76M 0
  serves 'memory of a node without cores' 'lcores 3, control 2, MiB 0 0 76'
}

large_pages() {
  use 'cores: auto'
  pages 2048 64 64 0
  pod 0-1 0 0 1G
  serves 'both sizes, the pod may use one page of 1 GiB' 'lcores 1, control 0, MiB 1024 0 0'
  pages 2048 0 0 0
  pod 2-3 0-1 0 1G
  serves 'only pages of 1 GiB, lcore on node 1' 'lcores 3, control 2, MiB 0 1024 0'
}

refusals() {
  use 'cores: auto'
  pages 2048 64 37 0
  pod 2-3 1 76M 0
  refuses 'pages on the wrong node' '74 MiB of huge pages are free on NUMA node 1' cpuset.mems
  pod 0-1 0 74M 0
  refuses 'a limit that is one page short' 'may use 74 MiB in pages of 2 MiB' 'hugepages-2Mi: 76Mi'
  pod 0-1 2 0 1G
  refuses 'no page of the allowed size' 'pages of 1 GiB, of which too few are free on NUMA node 2'
  pod 0-1 0 0 1G
  inside+=(prlimit --memlock=134217728 setpriv --bounding-set -ipc_lock)
  refuses 'a page that cannot be locked' 'RLIMIT_MEMLOCK is 128 MiB' '1024 MiB; in a unit'
  pod 0-1 0 128M 0
  use 'cores: auto, count: 3'
  refuses 'too few cores' '3 lcores need a core each' 'only cores 0-1'
  use 'cores: [2]'
  refuses 'a core of another pod' 'core 2 is outside the cpuset'
}

peer_calls() {
  "$build/tools/bench/rpcnet-bench" load 10.0.0.1:8080 --port "vhost_user:backend:$work/a.sock,10.0.0.9/24" \
    --rate 20 --duration 2 --warmup 0 --spin 0 --timeout 60 --quiet --json | grep '"calls": [1-9].*"errors": 0'
}

frontend() {
  local limits small large mb
  pages 2048 64 64 0
  use 'cores: auto' "driver: vhost_user, role: frontend, socket: $work/a.sock"
  for limits in 76M:0:76 0:1G:1024; do
    IFS=: read -r small large mb <<<"$limits"
    pod 2-3 1 "$small" "$large"
    launch_node
    within 10 grep -q 'waits for its peer' "$log"
    check "a vhost frontend serves with $mb MiB" peer_calls
    check 'and a peer that comes after the sandbox has closed' peer_calls
    same 'on node 1' "$(placement)" "lcores 3, control 2, MiB 0 $mb 0"
    stop_node 8
  done
}

# A controller moves to version 1 only when no group of version 2 has it any more.
version_1() {
  [ ! -d $groups/pod ] || rmdir $groups/pod
  echo -cpuset -hugetlb >$groups/cgroup.subtree_control
  mount -t tmpfs none $groups
  mkdir $groups/hugetlb
  within 5 mount -t cgroup -o hugetlb none $groups/hugetlb
  mkdir -p $groups/hugetlb/pod/container
  inside=(sh -c "echo \$\$ >$groups/hugetlb/pod/container/cgroup.procs && exec taskset -c 2,3 \"\$@\"" sh)
  pages 2048 64 64 0
  use 'cores: auto'
  echo 0 >$groups/hugetlb/pod/hugetlb.1GB.limit_in_bytes
  echo 74M >$groups/hugetlb/pod/hugetlb.2MB.limit_in_bytes
  refuses 'version 1' 'may use 74 MiB in pages of 2 MiB'
  echo 76M >$groups/hugetlb/pod/hugetlb.2MB.limit_in_bytes
  serves 'version 1' 'lcores 3, control 2, MiB 0 76 0'
}

same 'the guest has a page of 1 GiB on nodes 0 and 1' "$(cat "$nodes"[01]/hugepages/hugepages-1048576kB/nr_hugepages | paste -sd ' ')" '1 1'
card_on 0
use ''
check 'init takes the card' port init
for step in "${steps[@]}"; do
  "$step"
  echo "# $step: done after $SECONDS s"
done
[ "$failures" = 0 ]
