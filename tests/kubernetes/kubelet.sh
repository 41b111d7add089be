#!/usr/bin/env bash
# Makes the guest of tests/guest/boot a machine of the cluster that real_cluster.py has set up.
set -euo pipefail
if [ $# != 2 ] || [ ! -e /guest/command ]; then
  echo 'usage: tests/kubernetes/kubelet.sh PROGRAMS WORK    It runs only in the guest. example: tests/kubernetes/real.py'
  [[ ${1:-} == -h || ${1:-} == --help ]]
  exit
fi
programs=$1 work=$2
export PATH=$programs:$PATH GOGC=400
# One thread emulates all cores. The others are only there for the scheduler to count.
taskset -p 1 $$ >/dev/null

modprobe -a virtio_blk ext4 overlay veth br_netfilter nf_conntrack
ip address add 10.99.0.2/24 dev uplink
ip link set uplink up
ip route add default via 10.99.0.1
echo machine >/proc/sys/kernel/hostname
echo 1 >/proc/sys/net/ipv4/ip_forward
mount --make-rshared /
mount -o noatime,nobarrier /dev/vda /var/lib/rpcnet-machine
for dir in cni kubelet; do
  mkdir -p /var/lib/$dir /var/lib/rpcnet-machine/$dir
  mount --bind /var/lib/rpcnet-machine/$dir /var/lib/$dir
done
mkdir -p /var/log/pods "$work/pods"
mount --bind "$work/pods" /var/log/pods

# The guest's own time falls behind. Certificates and the controllers need the date of the outside, which the RTC has.
while sleep 1; do
  read -r outside </sys/class/rtc/rtc0/since_epoch
  [ "$outside" -le $((EPOCHSECONDS + 1)) ] || date -s "@$outside" >/dev/null
done &
containerd --config "$work/containerd.toml" >"$work/containerd.log" 2>&1 &
kube-proxy --config "$work/kube-proxy.json" >"$work/kube-proxy.log" 2>&1 &
until [ -S /run/containerd/containerd.sock ]; do sleep 1; done
kubelet --config "$work/kubelet.json" --kubeconfig "$work/kubeconfig" --node-ip 10.99.0.2 --housekeeping-interval 60s >"$work/kubelet.log" 2>&1 &
wait -n
echo 'containerd, kube-proxy or the kubelet has ended' >&2
exit 1
