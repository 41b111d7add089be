#!/usr/bin/env bash
# Node, gateway and rpcnet-attach run from their systemd units, installed by the manual's commands.
# Prints "ok NAME" or "not ok NAME: why" lines.
# shellcheck disable=SC2016 # expands on the machines
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
usage() {
  cat <<'TEXT'
usage: tests/package/units.sh archive|package

  archive   the archive of tools/bundle, on Debian 12 with systemd 252
  package   the packages of tools/package, on Debian 13. install.sh tests much more of them

RPCNET_BUILD: a build with the target `installed`, which is used as it is (default: build/release is made).

example: RPCNET_BUILD=build/release tests/package/units.sh archive
TEXT
}
case $* in
-h | --help) usage; exit 0 ;;
archive | package) form=$1 ;;
*) usage >&2; exit 2 ;;
esac
if ! docker info >/dev/null 2>&1; then
  echo "skip $form: there is no docker here"
  exit 0
fi
# shellcheck source=tests/package/lib.sh
source tests/package/lib.sh
dist=build/units/$form

# manual PAGE HEADING: runs the first block of commands below that heading, with the machine's address and interface.
manual() {
  local commands
  commands=$(sed -n "/^## $2\$/,\$p" "docs/$1" | awk '/^```sh/ { on = 1; next } on && /^```/ { exit } on' |
    sed "s/192\.0\.2\.1/$(address node)/; s/ens3/eth0/; s/api\.example\.org/node/; s/^apt install/& -y/")
  [ -n "$commands" ] && on node "set -ex; cd /; $commands"
}

install_archive() {
  local image
  must 'the archive is made' make_archive
  must 'a bare Debian 12 is made' tests/package/debian12
  image=$(tests/package/debian12) && docker tag "$image" "$us" && docker network create --internal "$us" >/dev/null
  must 'it boots' boot node -v "$PWD/$archives:/dist:ro" -v "$PWD/tests/package/init:/init:ro" --entrypoint /init
  same 'it has systemd 252' "$(on node 'systemctl --version | cut -d " " -f 2 | head -n 1')" 252
  must "the manual's commands start a node" manual operations/install.md 'From the archive'
}

install_package() {
  must 'the packages are made' tools/package --quick --lean "$dist"
  must 'a bare Debian 13 is made' make_image '/dist/rpcnet_*.deb' '/dist/librpcnet0_*.deb' '/dist/rpcnet-bench_*.deb'
  must 'it boots' boot node
  must "the manual's commands start a node" manual operations/install.md 'On a Debian 13 machine'
  must 'the clients are installed' on node 'apt install -y /dist/rpcnet-bench_*.deb'
}

# The other machine is the build environment, which has curl and grpcio.
start_peer() {
  docker run -d --init --name "$us-peer" --label "$us" --network "$us" --network-alias peer -v "$PWD:$PWD:ro" -w "$PWD" "$(rn_env test)" \
    python3 -B tests/package/echo_server.py
}
trust() { on node "cat /etc/$1/node.crt" | docker exec -i "$us-peer" tee "/tmp/$1.crt" >/dev/null; }
call() { on peer "${RPCNET_BUILD:-build/release}/tools/rpcnet-call --ca /tmp/rpcnet.crt --timeout 60 $(address node):8080 $*" 2>&1; }
post() { on peer "curl -sS --noproxy '*' --max-time 60 --cacert /tmp/rpcnet-gateway.crt --json hello https://node:8443/echo" 2>&1; }

main_pid() { on node "systemctl show --value -p MainPID $1"; }
# filters USER: how many seccomp filters the threads of that user's processes have.
filters() {
  on node 'grep -ls "^Uid:\s$(id -u '"$1"')\s" /proc/[0-9]*/task/*/status | xargs -r sed -n "s/^Seccomp_filters:\s//p" | sort -u | xargs'
}
# A unit's restrictions are filters too. A command that runs before the unit's program counts them.
count_inherited() {
  on node "mkdir -p /run/systemd/system/$1.service.d && cd \$_ &&
    printf '[Service]\nExecStartPre=/bin/sed -n \"s/^Seccomp_filters:./$1 inherits /p\" /proc/self/status\n' >count.conf && systemctl daemon-reload"
}
inherited() { on node 'journalctl --sync; journalctl -o cat' | sed -n "s/^$1 inherits //p" | tail -n 1; }
# stops UNIT: prints what is left of it.
stops() { on node "systemctl stop $1 && systemctl show --value -p ActiveState -p Result $1 | sort | xargs" 2>/dev/null; }

"install_$form"
must 'a machine for clients starts' start_peer
same 'systemd finds no mistake in the units' \
  "$(on node 'systemd-analyze verify --man=no rpcnet.service rpcnet-gateway.{service,socket} rpcnet-attach@shop.service' 2>&1)" ''

# ---- the node ----

trust rpcnet
same 'the node answers another machine' "$(call echo hello)" hello
pid=$(main_pid rpcnet)
check 'reload applies a change' on node 'sed -i "s/^node:/&\n  name: renamed/" /etc/rpcnet/node.yaml && systemctl reload rpcnet && rpcnetctl status | grep renamed'
same 'and the node goes on' "$(main_pid rpcnet) $(call echo hello)" "$pid hello"

# From here on the node needs all its programs, and the driver that makes the most kinds of system calls.
# Older versions of Docker cannot grant CAP_BPF, so CAP_SYS_ADMIN stands in.
count_inherited rpcnet
must 'it restarts with af_xdp, a seed and a collector' on node 'set -e
  printf "[Service]\nCapabilityBoundingSet=CAP_SYS_ADMIN\n" >/run/systemd/system/rpcnet.service.d/bpf.conf
  sed -i "s/^port:/&\n  driver: af_xdp/; s/enabled: false/enabled: true\n  seeds: [\"localhost:9\"]/" /etc/rpcnet/node.yaml
  echo "tracing: { endpoint: \"http://127.0.0.1:9\", sample_one_in: 1 }" >>/etc/rpcnet/node.yaml
  systemctl daemon-reload; systemctl restart rpcnet'
same 'it answers again' "$(call echo hello)" hello
same 'it answers its own machine' "$(on node 'rpcnet-call --ca /etc/rpcnet/node.crt --timeout 60 localhost:8080 echo hello' 2>&1)" hello
for name in control dataplane relay resolve export; do
  becomes "rpcnet-$name has its user and its own filter" $(($(inherited rpcnet) + 1)) filters "rpcnet-$name"
done

# ---- the gateway ----

count_inherited rpcnet-gateway
must "the manual's commands start the gateway" manual guide/gateway.md 'Deploy it'
trust rpcnet-gateway
same 'curl calls the node through it' "$(post)" hello
same 'the gateway has its user and its own filter' "$(filters rpcnet-gateway)" $(($(inherited rpcnet-gateway) + 1))
check 'it reloads' on node 'rm /etc/rpcnet-gateway/node.* && rpcnet-certs --name node /etc/rpcnet-gateway 2>&1 &&
  chown rpcnet-gateway /etc/rpcnet-gateway/node.key && systemctl reload rpcnet-gateway'
trust rpcnet-gateway
becomes 'and takes the new certificate' hello post

# ---- rpcnet-attach, which has only the filters of its unit ----

must 'rpcnet-attach starts' on node 'echo "OPTIONS=\"--grpc peer:50051 --unary shop/Get\"" >/etc/default/rpcnet-attach-shop &&
  systemctl enable --now rpcnet-attach@shop'
becomes 'a gRPC server answers through it' hello call shop.Get hello
between "it has its user and its unit's filters" "$(filters rpcnet-attach)" $(($(on node 'sed -n "s/^Seccomp_filters:\s//p" /proc/1/status') + 1)) 100

# ---- the end ----

for name in rpcnet-attach@shop rpcnet-gateway rpcnet; do
  same "$name stops" "$(stops $name)" 'inactive success'
done
same 'no process is left' "$(on node 'grep -hs ^rpcnet /proc/[0-9]*/comm')" ''
same 'no program has logged an error' "$(on node 'journalctl --sync; journalctl -q -p err -u "rpcnet*"')" ''

[ "$failures" = 0 ]
