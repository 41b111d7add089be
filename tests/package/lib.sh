# shellcheck shell=bash
# Shared by the programs of tests/package: packages, and machines to install them on. A machine is a
# container of a bare Debian 13 that runs systemd. Sourced from the root of the tree.

# shellcheck source=tests/system/lib/checks.sh
source tests/system/lib/checks.sh
# shellcheck source=tools/lib/env.sh
source tools/lib/env.sh
patience=3
us=rpcnet-package-$$ # names the image and the network, and begins the names of the containers

# shellcheck disable=SC2317 # the trap calls it
remove_machines() {
  docker ps -aq --filter "label=$us" | xargs -r docker rm -f
  docker network rm "$us"
  docker rmi "$us"
}
trap 'remove_machines >/dev/null 2>&1; cleanup' EXIT

# shellcheck disable=SC2317 # a failed check calls it
collect_evidence() {
  local name
  for name in $(docker ps -a --filter "label=$us" --format '{{.Names}}'); do
    mkdir -p "$work/${name#"$us-"}"
    docker logs "$name" >"$work/${name#"$us-"}/console" 2>&1
    docker exec "$name" journalctl --no-pager >"$work/${name#"$us-"}/journal"
    docker exec "$name" sh -c 'cd / && tar -c etc/rpcnet* etc/default/rpcnet* etc/systemd/system/rpcnet*' | tar -xC "$work/${name#"$us-"}"
  done
}

# must NAME COMMAND...: a check without which the others make no sense.
must() {
  local earlier=$failures
  "${@:2}" >"$log" 2>&1
  verdict "$1" $? "${*:2}"
  [ "$failures" = "$earlier" ] || exit 1
  : >"$log"
}

# make_image PACKAGE...: a machine has $dist as /dist. These packages and what they need are in apt's cache. So no
# machine needs a way out of its network.
make_image() {
  local base
  base=$(rn_system machine) || return
  mkdir "$work/dist" && cp "$dist"/*.deb "$work/dist" && cp tests/package/init "$work" || return
  cat >"$work/Dockerfile" <<TEXT
FROM $base
COPY init /
COPY dist /dist
RUN rm -f /usr/sbin/policy-rc.d && apt-get update && apt-get install -y --download-only $*
CMD ["/init"]
TEXT
  (rn_docker_build "$us" "$work") && rm -r "$work/dist" && docker network create --internal "$us"
}

# prepare [DIR]: takes the packages of DIR, a directory in the tree. Without DIR it makes them.
prepare() {
  dist=${1:-build/dist}
  [ $# = 1 ] || must 'the packages are made' tools/package --quick "$dist"
  must 'a bare machine is made' make_image '/dist/*.deb' curl gcc libc6-dev pkgconf
}

# make_archive: sets archives to a directory with the archive. tools/test makes one for all programs.
make_archive() {
  archives=build/units/archive
  [[ ${RPCNET_NEEDS:-} == *archive* ]] || tools/bundle --quick --lean "$archives"
}

# on MACHINE COMMAND: runs a line of the shell there.
on() { docker exec "$us-$1" bash -c "$2"; }
address() { docker inspect -f '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' "$us-$1"; }
booted() { on "$1" 'systemctl is-system-running' 2>&1 | grep -Eq 'running|degraded'; }
# boot MACHINE [OPTION OF docker run]...
boot() {
  docker run -d --name "$us-$1" --hostname "$1" --label "$us" --network "$us" --network-alias "$1" --cgroupns private --tmpfs /run \
    --cap-add SYS_ADMIN --cap-add NET_ADMIN --security-opt seccomp=unconfined --security-opt apparmor=unconfined "${@:2}" "$us" &&
    within 20 booted "$1"
}

# unit MACHINE PROPERTY...: what systemd knows about the node.
unit() {
  local property
  for property in "${@:2}"; do on "$1" "systemctl show rpcnet --value -p $property"; done | xargs
}
