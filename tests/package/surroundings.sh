#!/usr/bin/env bash
# The build in surroundings that packagers have: an archive without .git, at a path with spaces, with the
# umask 077 and a long TMPDIR. It only sets builds up. Prints "ok NAME" or "not ok NAME: why" lines.
# shellcheck disable=SC2016 # expands in the environment
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
[ $# = 0 ] || { echo 'usage: tests/package/surroundings.sh    example: tests/package/surroundings.sh'; exit 0; }
# shellcheck source=tests/system/lib/checks.sh
source tests/system/lib/checks.sh

inside() { tools/in-env "$1" bash -euo pipefail -c "$2" </dev/null 2>&1; }

unset RPCNET_BUILD # a packager has no build of ours
umask 077
mkdir "$work/my tree"
{ git ls-files --cached --others --exclude-standard && tools/ngtcp2 --archive && tools/s2n-bignum --archive && tools/libfyaml --archive; } |
  tar -c --ignore-failed-read -T - | tar -x --no-same-permissions -C "$work/my tree" || exit 1
cd "$work/my tree" || exit 1

same 'without a container too, commands make readable files, and TMPDIR has room for a socket' \
  "$(TMPDIR=/$(printf %0100d 0) RPCNET_NATIVE=1 inside --build 'echo "$(umask) ${TMPDIR:-/tmp}"')" '0022 /tmp'
check 'debian/rules clean restores the tree, also twice' inside --package '
  before=$(find . | sort); tools/ngtcp2; tools/s2n-bignum; tools/libfyaml
  debian/rules clean; debian/rules clean; find . | sort | diff <(echo "$before") - | tail -n 3'
check 'debian/rules installs to a path with spaces' inside --package '
  make -nf debian/rules override_dh_auto_install | grep "^meson install" | xargs printf "%s\n" | grep -Fx "$PWD/debian/tmp"'
check 'Meson watches all that we add to the subprojects' inside --interop '
  meson setup build/meson -Dparts=libraries >/dev/null
  ! find subprojects/packagefiles -type f | grep -vFxf <(meson introspect --buildsystem-files build/meson | grep -oE "subprojects/[^\"]+")'
check 'CMake watches all that Meson reads' inside --interop '
  install -D /dev/null build/cmake/untyped/lib/cmake/rpcnet/rpcnetConfig.cmake
  cmake -G Ninja -B build/cmake -DRPCNET_MESON=/bin/true >/dev/null
  ! { meson introspect --buildsystem-files build/meson | grep -oP "my tree/\K[^\"]+"; find tools/rpcnet-gen/src -type f; } |
    grep -vE "^(build|subprojects/(ngtcp2|s2n-bignum|libfyaml))/" |
    grep -vFxf <(ninja -C build/cmake -t query build.ninja | sed "s|.*my tree/||")'
check 'meson test leaves room for a socket' inside --interop '
  meson setup build/all >/dev/null
  TMPDIR=/$(printf %0100d 0) meson test -C build/all --no-rebuild --wrapper "sh -c \"test \${#TMPDIR} -lt 33\"" tools_rpcnetctl'
[ "$failures" = 0 ]
