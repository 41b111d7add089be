#!/usr/bin/env bash
# The capabilities of debian/rpcnet.service: a node serves with exactly these, and names each one that
# is taken away. setpriv stands in for systemd, which runs in tests/package.
# Prints "ok NAME" or "not ok NAME: why" lines.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
case ${1:-} in
-h | --help)
  echo 'usage: tests/system/unit.sh    example: RPCNET_BUILD=build/clang tests/system/unit.sh'
  exit 0
  ;;
esac
[ -n "${RPCNET_IN_ENV:-}" ] || exec tools/in-env tests/system/unit.sh
# shellcheck source=tests/system/lib/pair.sh
source tests/system/lib/pair.sh

# The package's configuration, with the driver and the UDP port that need the most.
sed -e "s,/etc/rpcnet/node\.\(crt\|key\),$work/tls/node.\1," -e "s,/var/lib/rpcnet,$work," -e "s,^node:,&\n  run_dir: $work/run," \
  -e 's/interface: eth0/interface: rn0\n  driver: af_xdp\n  listen_port: 443/' debian/node.yaml >"$work/node.yaml"
granted=$(sed -n 's/^CapabilityBoundingSet=//p' debian/rpcnet.service | xargs)

# only CAPABILITY...: the next node starts with these.
only() {
  local set=${*,,}
  # Older versions of Docker cannot grant CAP_BPF.
  setpriv --dump | grep -q '^Capability bounding set:.*bpf' || set=${set/cap_bpf/cap_sys_admin}
  set=${set// /,}
  inside=(nsenter -n -t "$us" setpriv --no-new-privs --inh-caps=-all "--bounding-set=-all,${set//cap_/+}")
}

# shellcheck disable=SC2086 # one word each
only $granted
check "a node starts with $granted" start_node
same 'it answers' "$(in_peer "$build/tools/rpcnet-call" 10.77.0.2:443 echo hello 2>&1)" hello
stop_node
same 'and ends in order' $? 0

for capability in $granted; do
  # shellcheck disable=SC2086
  only ${granted/$capability/}
  timeout 60 "${inside[@]}" "$build/control/rpcnetd" --config "$work/node.yaml" 2>"$log"
  same "without $capability it does not start, and names it" "$? $(grep -o 'missing: [^;]*' "$log")" "1 missing: $capability"
done

# shellcheck disable=SC2086
only $granted
sed -i 's/interface: rn0/interface: late0/' "$work/node.yaml"
NOTIFY_SOCKET=$work/notify timeout 60 "${inside[@]}" "$build/control/rpcnetd" --config "$work/node.yaml" 2>"$log"
same 'without its interface it ends so that the unit starts it again' "$? $(grep -o 'no network interface late0' "$log")" '1 no network interface late0'
same 'however often, and with growing pauses' "$(grep -cxE 'Restart=on-failure|StartLimitIntervalSec=0|RestartSteps=[1-9]|RestartMaxDelaySec=[1-9]' debian/rpcnet.service)" 4

[ "$failures" = 0 ]
