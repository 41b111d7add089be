# shellcheck shell=bash disable=SC2034 # for the programs
# Shared by the programs that test the build for ARM64 on x86-64.

arm=build/arm64
emulator=(qemu-aarch64 -cpu neoverse-n1)

# enter USAGE EXAMPLE TARGET ARG...: answers --help. Otherwise builds TARGET for ARM64, and starts this
# program again where the emulators are.
enter() {
  local program=tests/arm64/${0##*/}
  case ${4:-} in
  -h | --help)
    echo "usage: $program $1    example: $program $2"
    exit 0
    ;;
  esac
  [ -z "${RPCNET_IN_ENV:-}" ] || return 0
  bash -euc "source tools/lib/env.sh; rn_build arm64 $3" || exit 1
  exec tools/in-env --cross "$program" "${@:4}"
}
