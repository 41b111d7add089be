# Helpers that the scripts of this tree share; sourced, never run. Bash, under set -euo pipefail.
# shellcheck shell=bash

RN_ROOT=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd -P)
# shellcheck disable=SC2034 # for the scripts
RN_BASE_IMAGE=debian:trixie
RN_CA_BUNDLE=/etc/ssl/certs/ca-certificates.crt

# rn_say TEXT: prints progress to stderr.
rn_say() { printf '%s: %s\n' "${0##*/}" "$*" >&2; }

# rn_die TEXT: prints the reason and ends the script with status 1.
rn_die() { rn_say "$*"; exit 1; }

# rn_need_docker: ends the script unless a Docker daemon answers.
rn_need_docker() {
  command -v docker >/dev/null || rn_die 'docker is not installed (and this is not a Debian 13 with the packages of tools/deps)'
  docker version >/dev/null 2>&1 || rn_die 'the Docker daemon does not answer: start it, or run as a user who may use it'
}

# rn_mirror [LABEL]: the Debian archive that this machine's apt uses; with LABEL Debian-Security,
# the one for security updates. Empty if apt knows none. RPCNET_MIRROR and RPCNET_SECURITY_MIRROR
# override it.
rn_mirror() {
  local label=${1:-Debian} given=${RPCNET_MIRROR:-}
  [ "$label" = Debian ] || given=${RPCNET_SECURITY_MIRROR:-}
  if [ -n "$given" ] || ! command -v apt-get >/dev/null; then
    printf '%s\n' "$given"
    return
  fi
  apt-get indextargets --format "\$(SITE)" 'Created-By: Packages' 'Origin: Debian' "Label: $label" 2>/dev/null |
    awk 'NR == 1'
}

# rn_hash: 12 hex digits of a hash over stdin.
rn_hash() { sha256sum | cut -c 1-12; }

# rn_sections STAGE: the sections of docker/packages.txt that a stage of docker/Dockerfile.dev has.
rn_sections() {
  case $1 in
  node | build) echo "$1" ;;
  quick | test) echo build "$1" ;;
  interop) echo build test interop ;;
  esac
}

# rn_env_image STAGE: the image name of a stage of docker/Dockerfile.dev. The
# name contains a hash of the image's sources, so a change makes a new image.
rn_env_image() {
  local sections
  read -ra sections <<<"$(rn_sections "$1")"
  printf 'rpcnet-%s:' "$1"
  { cat "$RN_ROOT/docker/apt" "$RN_ROOT/docker/Dockerfile.dev" && "$RN_ROOT/docker/apt" --print "${sections[@]}"; } | rn_hash
}

# rn_own_ca: the CA bundle that containers need for downloads; empty if the distribution's own is
# enough.
rn_own_ca() {
  if [ -n "${SSL_CERT_FILE:-}" ] && [ -f "$SSL_CERT_FILE" ]; then
    printf '%s\n' "$SSL_CERT_FILE"
  elif compgen -G '/usr/local/share/ca-certificates/*.crt' >/dev/null && [ -f "$RN_CA_BUNDLE" ]; then
    printf '%s\n' "$RN_CA_BUNDLE"
  fi
}

# rn_own_rust: the directory of this machine's Rust toolchain; empty unless it has one that a container can run.
# A distribution's compiler cannot run there: it shares its directory with the system, and loads the system's LLVM.
rn_own_rust() {
  local root
  root=$(cd "$RN_ROOT" && PATH=$PATH:${CARGO_HOME:-${HOME:-}/.cargo}/bin rustc --print sysroot 2>/dev/null) || return 0
  root=$(realpath -e -- "$root" 2>/dev/null) || return 0
  case $root in / | /usr | /usr/local) return 0 ;; esac
  if [ -x "$root/bin/cargo" ] && [ -f "$root/lib/rustlib/manifest-rustc-$(uname -m)-unknown-linux-gnu" ]; then
    printf '%s\n' "$root"
  fi
}

# rn_need_rust: ends the script unless the rustc in PATH is as new as sdk/rust asks.
rn_need_rust() {
  local needed found
  needed=$(sed -n 's/^rust-version = "\(.*\)"/\1/p' "$RN_ROOT/sdk/rust/Cargo.toml")
  found=$(rustc --version 2>/dev/null | cut -d ' ' -f 2) || true
  printf '%s\n' "$needed" "$found" | sort -C -V ||
    rn_die "this needs Rust $needed or later, and found ${found:-none}. Install it on this machine with rustup: tools/in-env then uses it"
}

# rn_proxy_args: build arguments for the proxy that this machine's apt uses, or else $http_proxy, one
# per line.
rn_proxy_args() {
  local proxy
  proxy=$(apt-config dump --format '%v' Acquire::http::Proxy 2>/dev/null || true)
  proxy=${proxy:-${http_proxy:-}}
  [ -z "$proxy" ] || printf -- '--build-arg\nhttp_proxy=%s\n' "$proxy"
}

rn_image_exists() { docker image inspect "$1" >/dev/null 2>&1; }

# rn_docker_build TAG ARG...: runs docker build with ARGs; prints its output only if it fails.
rn_docker_build() {
  local tag=$1 log start=$SECONDS args=()
  shift
  mapfile -t args < <(rn_proxy_args)
  # The legacy builder would keep the container of a failed step.
  docker buildx version >/dev/null 2>&1 || args+=(--force-rm)
  log=$(mktemp)
  # Use this machine's network: from Docker's bridge, a name server or proxy may be out of reach.
  if ! docker build --network host -t "$tag" "${args[@]}" "$@" >"$log" 2>&1; then
    tail -n 40 "$log" >&2
    rm -f "$log"
    rn_die "building $tag failed"
  fi
  rm -f "$log"
  rn_say "made $tag in $((SECONDS - start)) s"
}

# rn_locked COMMAND...: runs the same command only once at a time on this machine, so that scripts
# started together make an image only once.
rn_locked() {
  local lock
  lock=${TMPDIR:-/tmp}/rpcnet-env-$(id -u)-$(rn_hash <<<"$*").lock
  (
    flock 9
    "$@"
  ) 9>"$lock"
}

rn_make_env() {
  local stage=$1 tag=$2 sections env base
  rn_image_exists "$tag" && return
  read -ra sections <<<"$(rn_sections "$stage")"
  rn_say "making the environment \"$stage\" (one to three minutes, once)"
  # The ENV lines of the stage and of the stages below it.
  mapfile -t env < <(awk -v stage="$stage" '
    /^FROM / && last { exit }
    /^FROM / { last = $NF == stage }
    /^ENV / { print "--change"; print }' "$RN_ROOT/docker/Dockerfile.dev")
  base=$("$RN_ROOT/docker/base-image" "${env[@]}" "${sections[@]}") || return
  if [ "$base" != "$RN_BASE_IMAGE" ]; then
    docker tag "$base" "$tag" # the base has the packages already: nothing to run
    return
  fi
  rn_docker_build "$tag" --target "$stage" -f "$RN_ROOT/docker/Dockerfile.dev" --build-arg "BASE=$base" \
    --build-arg "MIRROR=$(rn_mirror)" --build-arg "SECURITY_MIRROR=$(rn_mirror Debian-Security)" "$RN_ROOT/docker"
}

# rn_system SECTION: prints the name of an image of Debian 13 with the packages of that section of
# docker/packages.txt, without build tools. Makes it if it does not exist.
rn_system() {
  local image
  image=$("$RN_ROOT/docker/base-image" "$1") || return
  if [ "$image" = "$RN_BASE_IMAGE" ]; then
    image=rpcnet-$1:$({ cat "$RN_ROOT/docker/apt" "$RN_ROOT/docker/Dockerfile.runtime" && "$RN_ROOT/docker/apt" --print "$1"; } | rn_hash)
    rn_image_exists "$image" ||
      rn_docker_build "$image" -f "$RN_ROOT/docker/Dockerfile.runtime" --build-arg "SECTION=$1" --build-arg "MIRROR=$(rn_mirror)" \
        --build-arg "SECURITY_MIRROR=$(rn_mirror Debian-Security)" "$RN_ROOT/docker" || return
  fi
  echo "$image"
}

# rn_extended STAGE SECTION: prints the name of an image that is this stage plus a layer with the
# packages of one more section, which few commands need. Makes it if it does not exist.
rn_extended() {
  local base tag
  base=$(rn_env "$1") || return
  tag=rpcnet-$2:$({ echo "$base" && "$RN_ROOT/docker/apt" --print "$2"; } | rn_hash)
  rn_image_exists "$tag" || rn_locked rn_docker_build "$tag" --target packages -f "$RN_ROOT/docker/Dockerfile.runtime" --build-arg "BASE=$base" \
    --build-arg "SECTION=$2" --build-arg "MIRROR=$(rn_mirror)" --build-arg "SECURITY_MIRROR=$(rn_mirror Debian-Security)" "$RN_ROOT/docker" >&2 || return
  echo "$tag"
}

# rn_cross_env: prints the name of the image of docker/Dockerfile.cross. Makes it if it does not exist.
rn_cross_env() {
  local base tag
  base=$(rn_env test) || return
  tag=rpcnet-cross:$({ echo "$base" && cat "$RN_ROOT/docker/Dockerfile.cross" && "$RN_ROOT/docker/apt" --print cross; } | rn_hash)
  rn_image_exists "$tag" || rn_docker_build "$tag" -f "$RN_ROOT/docker/Dockerfile.cross" --build-arg "BASE=$base" \
    --build-arg "MIRROR=$(rn_mirror)" --build-arg "SECURITY_MIRROR=$(rn_mirror Debian-Security)" "$RN_ROOT/docker" >&2 || return
  echo "$tag"
}

# rn_env STAGE: prints the name of the stage's image. Makes it, unless an image of a larger stage
# exists. Each of the stages peers, guest, kubernetes, monitoring, clients, coverage and package serves one script: tools/in-env --help.
# With RPCNET_LEAN=1, guest has no Docker and package no lintian, so that they are made sooner.
rn_env() {
  local tag stage stages=(node build quick test interop)
  case $1 in
  peers) rn_extended interop peers; return ;;
  guest) rn_extended test "guest${RPCNET_LEAN:+-lean}"; return ;;
  kubernetes | monitoring | coverage) rn_extended test "$1"; return ;;
  clients) rn_extended monitoring clients; return ;;
  balancers | kubelet | switch) rn_extended guest "$1"; return ;;
  cross) rn_cross_env; return ;;
  package) rn_extended build "package${RPCNET_LEAN:+-lean}"; return ;;
  esac
  while [ "${stages[0]}" != "$1" ]; do stages=("${stages[@]:1}"); done
  for stage in "${stages[@]}"; do
    tag=$(rn_env_image "$stage")
    if rn_image_exists "$tag"; then
      echo "$tag"
      return
    fi
  done
  tag=$(rn_env_image "$1")
  rn_locked rn_make_env "$1" "$tag" >&2 || return
  echo "$tag"
}

rn_is_trixie() { (. /etc/os-release && [ "${ID:-}${VERSION_ID:-}" = debian13 ]) 2>/dev/null; }

# rn_is_native STAGE: true if this machine can run commands of that stage directly.
rn_is_native() {
  local tool tools=(meson ninja bpf-gcc bpftool)
  case ${RPCNET_NATIVE:-} in 1) return 0 ;; 0) return 1 ;; esac
  [ -n "${RPCNET_IN_ENV:-}" ] && return 0
  rn_is_trixie || return
  case $1 in quick) tools+=(clang mold) ;; test) tools+=(clang shellcheck valgrind) ;; interop) tools+=(clang shellcheck valgrind cargo cmake) ;; peers) tools+=(cargo cmake grpc_cpp_plugin) ;; package) tools+=(dh help2man lintian) ;; monitoring) tools+=(chromium prometheus promtool) ;; clients) tools+=(chromium go protoc-gen-go-grpc) ;; coverage) tools+=(gcovr) ;; balancers | kubelet | switch | guest | kubernetes | cross) return 1 ;; esac
  for tool in "${tools[@]}"; do
    PATH=$PATH:/usr/sbin command -v "$tool" >/dev/null || return
  done
  pkgconf --exists libdpdk yyjson libbpf libuv 2>/dev/null && { [ "$1" = node ] || pkgconf --exists cmocka; }
}

# rn_progress NAME: reads the output of ninja, and says every 15 s how far it is.
rn_progress() {
  local line said=$SECONDS
  while IFS= read -r line; do
    [[ $line =~ ^\[([0-9]+)/([0-9]+)\] ]] && [ $((SECONDS - said)) -ge 15 ] || continue
    said=$SECONDS
    rn_say "building $1: step ${BASH_REMATCH[1]} of ${BASH_REMATCH[2]}"
  done
}

# rn_build NAME [TARGET...]: builds build/NAME, or only these targets, and sets the directory up if it does
# not exist or has other options. NAME: debug (gcc, ASan and UBSan for all but ngtcp2), clang, or release (LTO, symbols
# kept); for tools/demo also demo (a node alone, compiled as quickly as is useful); for tools/pgo also train (programs that count what runs) and pgo (release, optimised by these
# counts); for tools/coverage also coverage; for tools/fuzz also fuzz, and fuzzcov for tests/fuzz/coverage.
# Cross-compiled: arm64 (for tests) and arm64-release.
# Prints the errors and returns non-zero if the build fails.
rn_build() {
  local cc=gcc cache=ccache ld='' env=(--build) start=$SECONDS targets=${*:2} options
  local release=(-Ddebug=true -Doptimization=3 -Db_lto=true -Db_lto_threads=2 -Dpython=disabled --prefix=/usr "--libdir=lib/$(uname -m)-linux-gnu")
  local for_arm=(--cross-file tools/lib/arm64.ini --prefix=/usr --libdir=lib/aarch64-linux-gnu)
  case $1 in
  # The sanitizers' reports and abidiff need lines and types, not where variables lie.
  # It and build/clang have hundreds of test programs, which mold links several times as fast as ld.
  debug) ld=mold env=() options=(-Dfault_injection=true -Ddebug=true -Dc_args=-fno-var-tracking -Doptimization=1 '-Db_sanitize=address,undefined' -Dngtcp2:optimization=2 -Dngtcp2:b_sanitize=none) ;;
  clang) cc=clang ld=mold env=(--quick) options=(-Dfault_injection=true -Ddebug=false -Doptimization=2) ;;
  # Recording where variables lie takes a third of the time, and changes no code. The build of tools/pgo has it.
  release) options=("${release[@]}" -Dc_args=-fno-var-tracking -Dc_link_args=-fno-var-tracking) ;;
  # Looking for warnings and filling the cache would each take a tenth of the time or more.
  demo) env=(--node) cache='' options=(-Dc_args=-w -Ddebug=false -Doptimization=1 -Dtests=disabled -Dgenerator=disabled -Dgateway=disabled -Dattach=disabled --prefix=/usr) ;;
  # With a fixed seed, the files with the counts do not depend on the time of compiling.
  train) options=(-Ddebug=false -Doptimization=3 -Dpython=disabled -Db_pgo=generate -Dc_args=-frandom-seed=0) ;;
  # Code that the training did not reach is compiled as in the release build, not for size. With a
  # profile gcc warns of cases that cannot happen.
  pgo) options=("${release[@]}" -Dwerror=false -Db_pgo=use "-Dc_args=-Wno-missing-profile -fprofile-partial-training") ;;
  # Some tests have threads, so the counters are atomic.
  coverage) options=(-Dfault_injection=true -Ddebug=false -Doptimization=0 -Db_coverage=true -Dc_args=-fprofile-update=atomic -Dwerror=false -Dngtcp2:optimization=2 -Dngtcp2:b_coverage=false) ;;
  # All code, ngtcp2 too, tells libFuzzer which branches it takes.
  fuzz) cc=clang ld=mold env=() options=(-Dfault_injection=true -Ddebug=false -Doptimization=2 '-Db_sanitize=address,undefined' -Db_lundef=false
    '-Dc_args=-fsanitize=fuzzer-no-link -fno-sanitize-recover=undefined -gline-tables-only') ;;
  fuzzcov) cc=clang env=() options=(-Dfault_injection=true -Ddebug=false -Doptimization=0 '-Dc_args=-fprofile-instr-generate -fcoverage-mapping' -Dc_link_args=-fprofile-instr-generate) ;;
  arm64) env=(--cross) options=("${for_arm[@]}" -Dfault_injection=true -Ddebug=false -Doptimization=1) ;;
  arm64-release) env=(--cross) options=("${release[@]}" "${for_arm[@]}") ;;
  *) rn_die "there is no build $1" ;;
  esac
  [ "$1" = demo ] || options=(-Dtests=enabled "${options[@]}")
  "$RN_ROOT/tools/ngtcp2" || return
  "$RN_ROOT/tools/s2n-bignum" || return
  "$RN_ROOT/tools/libfyaml" || return
  rn_say "building build/$1 with $cc"
  mkdir -p "$RN_ROOT/build"
  # shellcheck disable=SC2016 # expands in the environment
  (cd "$RN_ROOT" && tools/in-env "${env[@]}" flock "build/$1.lock" bash -euc '
    dir=build/$1 targets=$2 cc=$3
    [ -z "$4" ] || export CC_LD=$4
    shift 4
    # On a miss ccache then runs the compiler once, and not the preprocessor before it.
    export CCACHE_DEPEND=1
    # Huge pages spare the compilers most page faults, which are slow in a virtual machine.
    export GLIBC_TUNABLES=glibc.malloc.hugetlb=1
    set -- -Dwerror=true "$@"
    set_up() {
      # A directory with other options has to learn of new ones first.
      [ ! -e "$dir/build.ninja" ] || { ninja -C "$dir" build.ninja && set -- --reconfigure "$@"; } || return
      CC=$cc meson setup "$dir" "$@"
    }
    if [ ! -e "$dir/build.ninja" ] || [ "$(cat "$dir/options" 2>/dev/null)" != "$*" ]; then
      set_up "$@" >"$dir.log" 2>&1 || { tail -n 30 "$dir.log" >&2; exit 1; }
      echo "$*" >"$dir/options"
    fi
    set -o pipefail
    ninja -C "$dir" $targets 2>&1 | tee "$dir.log" || { grep -E -A 6 "^FAILED|error:|ERROR" "$dir.log" | head -n 60 >&2; exit 1; }
  ' build "$1" "${targets:-all}" "${cache:+$cache }$cc" "$ld" "${options[@]}" </dev/null | rn_progress "build/$1"; exit "${PIPESTATUS[0]}") || return
  rn_say "built build/$1 in $((SECONDS - start)) s"
}

# rn_shipped_build TARGET QUICK [CROSS]: prints the build that images and packages are made from. That is
# RPCNET_BUILD as it is; else TARGET is built: in build/release if QUICK is not empty, or by tools/pgo.
# If CROSS is not empty, it is built in build/arm64-release.
rn_shipped_build() {
  if [ -n "${RPCNET_BUILD:-}" ]; then
    echo "$RPCNET_BUILD"
  elif [ -n "${3:-}" ]; then
    rn_build arm64-release "$1" && echo build/arm64-release
  elif [ -n "$2" ]; then
    rn_build release "$1" && echo build/release
  else
    "$RN_ROOT/tools/pgo" "$1" >&2 && echo build/pgo
  fi
}
