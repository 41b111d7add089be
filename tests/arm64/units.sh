#!/usr/bin/env bash
# Runs the unit tests and a few seeds of each simulation for ARM64, under qemu-user.
# Prints "ok NAME" or "not ok NAME: why" lines.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/arm64/lib.sh
source tests/arm64/lib.sh
enter '[REGEX]' '^quic_' build.ninja "$@"

# Prints why a test cannot run under qemu-user; nothing if it can.
obstacle() {
  case $1 in
  control_sandbox | dataplane_sandbox | sys_process) echo 'qemu-user has no seccomp' ;;
  bpf_filter | dataplane_af_packet) echo 'qemu-user has neither BPF nor packet rings' ;;
  *_races) echo 'ThreadSanitizer runs it on x86-64' ;;
  client_*) echo 'it has timeouts of 100 ms on the real clock; see client.sh' ;;
  app_examples | bench_run | sim_rpc_replay | tools_compatible | tools_gen | tools_rpcnetctl) echo 'it starts other programs' ;;
  codec_escaped) echo 'it compares a table with the Rust of this machine, and runs no code of ours' ;;
  released_abi) echo 'the recorded releases are for x86-64' ;;
  esac
}

names=()
for name in $(meson test -C "$arm" --setup whole --list --no-rebuild --suite unit --suite sim | awk '{ print $NF }' | grep -E "${1:-.}"); do
  why=$(obstacle "$name")
  if [ -n "$why" ]; then echo "# left out $name: $why"; else names+=("$name"); fi
done
[ ${#names[@]} != 0 ] || { echo "not ok arm64: no test matches ${1:-}"; exit 1; }
CCACHE_DEPEND=1 RPCNET_SIM_PART=${RPCNET_SIM_PART:-10} meson test -C "$arm" --setup whole --print-errorlogs --timeout-multiplier 20 "${names[@]}" |
  sed -uE '/^\[[0-9]+\/[0-9]+\]/d; s,^ *[0-9]+/[0-9]+ .* / (\S+) +OK .*,ok \1,; t; s,^ *[0-9]+/[0-9]+ .* / (\S+) +(FAIL|TIMEOUT|ERROR),not ok \1: \2,; t; s/^/# /'
