#!/usr/bin/env bash
# A programmer's first call, as a user without root, capabilities or a home, in a bare Debian 13 with
# Docker's default profile: with the packages, and then after `meson install` from a clone of HEAD.
# Prints "ok NAME" or "not ok NAME: why" lines, and the time from the start to the answer.
# shellcheck disable=SC2016 # expands on the machine
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
case ${1:-} in
-h | --help)
  echo 'usage: tests/package/dev.sh [DIR]    example: tools/package && tests/package/dev.sh dist'
  exit 0
  ;;
esac
# shellcheck source=tests/package/lib.sh
source tests/package/lib.sh

as_user() { docker exec --user "$1:$1" --workdir /tmp "$us-laptop" bash -ec "$2"; }

# first_call UID ORIGIN: each user is new, so the time includes making the certificate.
first_call() {
  same "$2: the user has no capability, and Docker filters system calls" \
    "$(as_user "$1" 'grep -E "^(CapEff|Seccomp):" /proc/self/status | cut -f 2 | xargs')" '0000000000000000 2'
  must "$2: the example service compiles" as_user "$1" 'cc /examples/hello.c -o hello-$UID $(pkg-config --cflags --libs rpcnet-app)'
  check "$2: a handler's test passes" as_user "$1" 'cc /examples/slow_test.c -o test-$UID $(pkg-config --cflags --libs rpcnet-testing); ./test-$UID'
  as_user "$1" 'trap "kill \$(jobs -p); wait" EXIT
    start=$(date +%s%3N)
    rpcnetd --dev >&2 &
    rpcnetctl status --wait 60 >&2
    ./hello-$UID &
    timeout 60 sh -c "until rpcnetctl apps | grep -q greet; do sleep 0.01; done"
    rpcnet-call localhost:8080 greet Ada
    echo $(($(date +%s%3N) - start))
    rpcnet-call --server-name other localhost:8080 greet Ada 2>&1 | grep -o "hostname mismatch"' >"$work/said" 2>"$log"
  same "$2: the service answers at localhost" "$(sed -n 1p "$work/said")" 'Hello, Ada!'
  same "$2: rpcnet-call verifies the certificate" "$(sed -n 3p "$work/said")" 'hostname mismatch'
  echo "# $2: $(sed -n 2p "$work/said") ms from the start of rpcnetd --dev to the answer"
}

# The commands of docs/reference/building.md, without optimisation. Only the installed files reach the machine.
install_clone() (
  git clone --quiet "file://$PWD" "$work/clone" && cd "$work/clone" && tools/ngtcp2 && tools/s2n-bignum && tools/libfyaml &&
    tools/in-env --build sh -ec 'meson setup build/node --prefix=/usr --buildtype=plain
      ninja -C build/node installed
      meson install -C build/node --no-rebuild --destdir "$PWD/build/root"' </dev/null &&
    tar -C build/root -c usr | docker exec -i "$us-laptop" tar -C / -x
)

prepare "$@"
must 'a container starts' docker run -d --init --name "$us-laptop" --label "$us" --network none -v "$PWD/examples:/examples:ro" "$us" sleep infinity
must 'the packages are installed' on laptop 'apt install -y --no-install-recommends /dist/{rpcnet{,-bench},librpcnet{0,-app0,-dev}}_*.deb gcc libc6-dev pkgconf'
first_call 4321 packages

must 'the packages are purged' on laptop 'dpkg --purge rpcnet{,-bench} librpcnet{0,-app0,-dev} && ! command -v rpcnetd'
must 'a clone is built and installed' install_clone
first_call 4322 meson

[ "$failures" = 0 ]
