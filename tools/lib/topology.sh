# The topologies of docker/*.yml: start, wait, end. Sourced after env.sh.
# shellcheck shell=bash

# the image of nodes and clients; docker/*.yml read this variable
export RPCNET_IMAGE=${RPCNET_IMAGE:-rpcnet}
topology= # none chosen yet

# rn_topology NAME: chooses the topology for the functions below. Ends the script if it does not
# exist. Sets
#   topology  NAME
#   project   its name in Docker Compose, and the name of its network
#   nodes     the containers that run rpcnetd; clients call the first one
#   target    the address and port of the first one
#   workers   number of workers that it has to know; 0: it is not a director
#   tls       the directory of the certificate and key
# shellcheck disable=SC2034 # target is for the scripts
rn_topology() {
  topology=$1 project=rpcnet-$1 workers=0 tls=$RN_ROOT/docker/tls
  case $1 in
  single) nodes=(rpcnet-node) target=172.28.80.10:8080 ;;
  cluster) nodes=(rpcnet-director rpcnet-worker-{1..3}) target=172.28.82.10:8080 workers=3 ;;
  mixed) nodes=(rpcnet-mixed-director) target=172.28.83.10:8080 workers=3 ;;
  ten-workers) nodes=(rpcnet-ten-workers-director rpcnet-ten-workers-worker-{1..10}) target=172.28.85.10:8080 workers=10 ;;
  virtio)
    without_root
    nodes=("$project-node") target=192.0.2.1:8080
    ;;
  virtio-cluster)
    without_root
    nodes=("$project-director" "$project-worker-"{1,2}) target=192.0.2.1:8080 workers=2
    ;;
  nic)
    tls=$RN_ROOT/build/topology/$project
    nodes=(rpcnet-nic-node) target=$(sed -n 's,^  addresses: \[\(.*\)/.*,\1:8080,p' "$tls/node.yaml" 2>/dev/null || true)
    ;;
  *) rn_die "there is no topology \"$1\": single, cluster, ten-workers, mixed, virtio, virtio-cluster or nic" ;;
  esac
}

# Settings for topologies whose containers do not run as root. They need a key of their own: root
# owns docker/tls/node.key.
without_root() {
  project=${RPCNET_PROJECT:-$project}
  tls=$RN_ROOT/build/topology/$project
  RPCNET_UID=$(id -u)
  [ "$RPCNET_UID" != 0 ] || RPCNET_UID=8080
  export RPCNET_UID RPCNET_TLS=$tls
}

# Finds the card of topology nic, and writes the node's configuration. Taking a card from the kernel is
# left to the operator.
# shellcheck disable=SC2034 # target is for the scripts
prepare_card() {
  local card=/sys/bus/pci/devices/${RPCNET_NIC:-} address=${RPCNET_NIC_ADDRESS:-} gateway=${RPCNET_NIC_GATEWAY:-}
  [ -n "${RPCNET_NIC:-}" ] && [[ $address =~ ^[0-9.]+/[0-9]+$ && $gateway =~ ^[0-9.]*$ ]] ||
    rn_die 'name the card and its IPv4 address: RPCNET_NIC=0000:3b:00.0 RPCNET_NIC_ADDRESS=192.0.2.1/24 tools/topology up nic'
  [ -e "$card" ] || rn_die "RPCNET_NIC: there is no PCI device $RPCNET_NIC: lspci -D -d ::0200 lists the cards"
  [[ $(readlink "$card/driver") == */vfio-pci ]] || rn_die "$RPCNET_NIC is not bound to vfio-pci: rpcnetctl port init nic:$RPCNET_NIC (docs/operations/cards.md)"
  RPCNET_NIC_GROUP=$(basename "$(readlink "$card/iommu_group")")
  export RPCNET_NIC_GROUP RPCNET_TLS=$tls
  target=${address%/*}:8080
  "$RN_ROOT/tools/certs" --ip "${address%/*}" "$tls"
  sed "s,192.0.2.1/24,$address,; s,192.0.2.254$,$gateway,; /gateway4: $/d" "$RN_ROOT/docker/config/nic.yaml" >"$tls/node.yaml"
}

# rn_need_compose: ends the script unless Docker Compose is installed, in any version.
rn_need_compose() {
  docker compose version >/dev/null 2>&1 || command -v docker-compose >/dev/null ||
    rn_die 'Docker Compose is not installed (docker compose or docker-compose)'
}

# rn_compose ARG...: runs Docker Compose for the topology.
rn_compose() {
  local compose=(docker compose)
  docker compose version >/dev/null 2>&1 || compose=(docker-compose)
  COMPOSE_PROJECT_NAME=$project "${compose[@]}" -f "$RN_ROOT/docker/$topology.yml" "$@"
}

# rn_make_image [OPTION of tools/image]: makes RPCNET_IMAGE. Prints the steps as they come,
# and the other output only if it fails.
rn_make_image() {
  local log
  log=$(mktemp)
  "$RN_ROOT/tools/image" "${1:---quick}" "$RPCNET_IMAGE" 2>&1 | tee "$log" | { grep --line-buffered -E '^(base-image|in-env|image|ngtcp2|s2n-bignum|libfyaml): ' || true; } >&2 || {
    tail -n 30 "$log" >&2
    rm -f "$log"
    rn_die 'the build failed'
  }
  rm -f "$log"
}

# rn_until TRIES COMMAND...: repeats the command until it succeeds, every 0.2 s.
rn_until() {
  local left=$1
  shift
  until "$@" >/dev/null 2>&1; do
    [ $((left -= 1)) -gt 0 ] || return 1
    sleep 0.2
  done
}

# Without -q: grep -q would exit before rpcnetctl has written everything, and make it fail.
serves() { docker exec "$1" rpcnetctl status --json | grep '"state": "serving"'; }
serves_or_ended() { serves "$1" || [ "$(docker inspect -f '{{.State.Status}}' "$1")" = exited ]; }
knows_workers() { [ "$(docker exec "$1" rpcnetctl workers --json | grep -c '"addr"')" = "$2" ]; }

# rn_topology_up: makes the files that the topology mounts, if they do not exist. Starts the
# containers, and waits until they accept calls.
rn_topology_up() {
  local said node tries=600 # these limits only end a hang
  if [ "$topology" = nic ]; then
    prepare_card
  else
    "$RN_ROOT/tools/certs" --ip 172.28.80.10 "$tls"
  fi
  case $topology in
  mixed) "$RN_ROOT/tests/interop/run" --build ;;
  virtio-cluster)
    RPCNET_SWITCH_IMAGE=$(rn_system switch)
    export RPCNET_SWITCH_IMAGE
    ;;
  esac
  [ -z "${RPCNET_UID:-}" ] || chown "$RPCNET_UID" "$tls/node.key"
  said=$(rn_compose up -d 2>&1) || {
    [[ $said != *overlaps* ]] || said+=$'\nAnother Docker network has these addresses: docker network ls, docker network rm'
    rn_die "docker/$topology.yml could not be started:"$'\n'"$said"
  }
  for node in "${nodes[@]}"; do
    rn_until $tries serves_or_ended "$node" && serves "$node" >/dev/null 2>&1 || { docker logs --tail 30 "$node" >&2; rn_die "$node does not serve"; }
  done
  [ "$workers" = 0 ] || rn_until $tries knows_workers "${nodes[0]}" "$workers" || {
    docker exec "${nodes[0]}" rpcnetctl members >&2
    rn_die "${nodes[0]} does not know its $workers workers"
  }
}

remove_containers() {
  {
    docker ps -aq --filter "$ours"
    docker ps -aq --filter "network=$project"
    docker volume ls -q --filter "$ours" | xargs -r -I NAME docker ps -aq --filter volume=NAME
  } | sort -u | xargs -r docker rm -f -v
}

# rn_topology_down: removes everything of the topology, and any other container that uses its network
# or volumes.
rn_topology_down() {
  local ours=label=com.docker.compose.project=$project
  # Docker refuses while it still removes a container itself, such as that of a client that has just
  # ended.
  rn_until 25 remove_containers || rn_die "the containers of $topology cannot be removed: docker ps -a"
  docker network ls -q --filter "name=^$project\$" | xargs -r docker network rm >/dev/null
  docker volume ls -q --filter "$ours" | xargs -r docker volume rm >/dev/null
  [ "$tls" = "$RN_ROOT/docker/tls" ] || rm -rf "$tls"
}
