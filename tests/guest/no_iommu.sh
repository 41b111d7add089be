#!/usr/bin/env bash
# A machine without an IOMMU: the card is not taken, and each command says what to do.
# Prints "ok NAME" or "not ok NAME: why" lines.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
case ${1:-} in
-h | --help)
  echo 'usage: tests/guest/no_iommu.sh    example: RPCNET_BUILD=build/clang tests/guest/no_iommu.sh'
  exit 0
  ;;
esac
[ -e /guest/command ] || exec tests/guest/boot --no-iommu tests/guest/no_iommu.sh
# shellcheck source=tests/guest/lib.sh
source tests/guest/lib.sh

configure 'driver: nic, device: near, mode: owned, addresses: [10.0.0.1/24]' 'memory: { hugepages: true }'
check 'check names the IOMMU and the firmware' fails_with 'no IOMMU' 'VT-d or AMD-Vi turned on in the firmware' -- port check
check 'so does the start' fails_with 'no IOMMU' 'VT-d or AMD-Vi' -- start
check 'init refuses, even by force' fails_with 'nothing was changed, because iommu is broken' -- port init --force
same 'the card and the huge pages are as before' "$(driver) $(cat /proc/sys/vm/nr_hugepages)" 'igb 0'
[ "$failures" = 0 ]
