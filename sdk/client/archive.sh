#!/bin/sh
# usage: archive.sh COMPILER ARCHIVE LIBRARY OTHER...
# Makes a static library of LIBRARY, and of what it needs of the OTHER libraries. Only the names
# rpcnet_* stay visible: a program may have another ngtcp2 of its own.
# example: archive.sh gcc librpcnet.a librn_library.a librn_quic.a libngtcp2.a
set -eu

cc=$1 archive=$2 library=$3
shift 3
object=$archive.o
one_object=
case $($cc --version) in *'Free Software Foundation'*) one_object=-flinker-output=nolto-rel ;; esac
case $($cc -dumpmachine) in x86_64*) set -- "$@" -l:libIPSec_MB.a ;; esac
# shellcheck disable=SC2086 # one word or none
$cc -r -nostdlib $one_object -o "$object" -Wl,--whole-archive "$library" -Wl,--no-whole-archive \
  -Wl,--start-group "$@" -Wl,--end-group
"$($cc -print-prog-name=objcopy)" --wildcard --keep-global-symbol='rpcnet_*' --strip-debug "$object"
rm -f "$archive"
"$($cc -print-prog-name=ar)" rcs "$archive" "$object"
rm -f "$object"
