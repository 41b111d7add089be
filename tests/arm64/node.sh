#!/usr/bin/env bash
# A node in an emulated ARM64 machine with pages of 16 KiB answers the published Rust client, with its
# sandbox on. tests/interop/run --build makes that client. Prints "ok NAME" or "not ok NAME: why" lines.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/arm64/lib.sh
source tests/arm64/lib.sh
enter '[DRIVER...]' af_packet programs "$@"
# shellcheck source=tests/system/lib/node.sh
source tests/system/lib/node.sh
patience=10
[ $# != 0 ] || set -- af_packet af_xdp udp

# Writes the machine's files to $work/initrd.
pack() {
  local root=$work/root program
  meson install -C "$arm" --no-rebuild --quiet --tags runtime --destdir "$root" || return
  mkdir -p "$root"/{bin,dev,etc,modules,proc,run,sys,tmp,var/run}
  for program in "$root"/usr/bin/rpcnet{d,ctl} "$root"/usr/libexec/rpcnet/*; do
    "${emulator[@]}" -E LD_TRACE_LOADED_OBJECTS=1 "$program"
  done | grep -oE '/(usr/)?lib/\S+' | sort -u | xargs cp -L --parents -t "$root"
  find /opt/arm64 -name '*.ko*' -exec cp -t "$root/modules" {} +
  cp /opt/arm64/usr/bin/busybox "$root/bin"
  ln -s busybox "$root/bin/sh"
  cp -r /etc/{passwd,group} "$work/tls" "$root/etc"
  cp tests/arm64/init "$root"
  (cd "$root" && find . | cpio --quiet -o -H newc >"$work/initrd")
}

said() { grep -q "$1" "$log"; }
# answer QUESTION: prints what tests/arm64/init says after that word.
answer() { within 60 said "^$1: " && sed -n "s/\r//; s/^$1: //p" "$log"; }

check 'the files of the machine are packed' pack
ip tuntap add tap0 mode tap
ip address add 10.77.0.1/24 dev tap0
ip link set tap0 up
mkfifo "$work/console"
exec 3<>"$work/console"
timeout 3000 qemu-system-aarch64 -machine virt -cpu neoverse-n1 -smp 2 -m 2G -nodefaults -display none -serial stdio -no-reboot \
  -netdev tap,id=link,ifname=tap0,script=no,downscript=no,vnet_hdr=off -device virtio-net-pci,netdev=link,romfile= \
  -kernel /opt/arm64/boot/vmlinuz-* -initrd "$work/initrd" -append 'loglevel=2 panic=-1 mitigations=off cryptomgr.notests' <&3 >"$log" 2>&1 &
same 'the machine boots' "$(answer machine)" 'aarch64 16 kB'
[ "$failures" = 0 ] || exit 1

for driver; do
  echo "$driver" >&3
  same "$driver: the node is ready" "$(answer "$driver ready")" 1
  timeout 600 build/interop-target/release/interop-client --addr 10.77.0.2:8080 --cert "$work/tls/node.crt" \
    echo_1 echo_1k round_robin_4x1k echo_stream_500 >"$work/cases" 2>&1
  sed -nE "s,^(ok|not ok) ,\1 $driver/,p" "$work/cases"
  same "$driver: all cases passed" "$(grep -c '^ok ' "$work/cases")" 4
  echo >&3
  same "$driver: all threads of control and data plane are in their sandbox" "$(answer "$driver sandbox")" 'CapPrm: 0000000000000000 Seccomp: 2'
  same "$driver: the node ends well" "$(answer "$driver status")" 0
done
sed 's/^/# /' "$log"
[ "$failures" = 0 ]
