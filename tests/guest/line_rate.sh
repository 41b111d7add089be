#!/usr/bin/env bash
# bench/line-rate runs to its end between two emulated cards. Its figures mean nothing here.
# Prints "ok NAME" or "not ok NAME: why" lines.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
case ${1:-} in
-h | --help)
  echo 'usage: tests/guest/line_rate.sh    example: RPCNET_BUILD=build/clang tests/guest/line_rate.sh'
  exit 0
  ;;
esac
[ -e /guest/command ] || exec tests/guest/boot tests/guest/line_rate.sh
# shellcheck source=tests/system/lib/checks.sh
source tests/system/lib/checks.sh
export RPCNET_BUILD=${RPCNET_BUILD:-build/release}

for name in near far; do
  check "port init nic:$name" "$RPCNET_BUILD/tools/rpcnetctl" port init "nic:$name"
done
echo 256 >/proc/sys/vm/nr_hugepages
bench/line-rate --device nic:far --peer-device nic:near --rounds 1 --seconds 3 >"$work/table" 2>"$log"
same 'bench/line-rate ends' $? 0
sed 's/^/# /' "$work/table"
same 'it has all layers' "$(grep -cE '^\| [^|]* frames \| (wire|testpmd|our port|calls)' "$work/table")" 11
check 'and the speed of the wire' grep -q '| 64 B frames | wire | | 1.49 M' "$work/table"
[ "$failures" = 0 ]
