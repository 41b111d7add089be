#!/usr/bin/env bash
# Three workers behind a director are upgraded one by one, as docs/operations/operate.md says, under 3,000 calls a
# second. The new version has one more counter. Each worker first gets rpcnetctl upgrade, and then a
# restart. No call may fail.
# Prints "ok NAME" or "not ok NAME: why" lines.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
case ${1:-} in
-h | --help)
  echo 'usage: tests/package/upgrade.sh [DIR]    example: tools/package && tests/package/upgrade.sh dist'
  exit 0
  ;;
esac
# shellcheck source=tests/package/lib.sh
source tests/package/lib.sh
workers=(worker-1 worker-2 worker-3)
load_s=60

# The next version is this tree with one more counter in each lcore's page.
make_next() (
  set -e
  mkdir -p build/next
  git ls-files -co --exclude-standard ':!subprojects' | tar -cT - subprojects | tar -xC build/next
  cd build/next
  echo 'RN_METRIC(of_next_version, COUNTER, "calls", "Exists only in the next version")' >>lib/schema/metrics/lcore.def
  sed -i '1s/)/+next)/' debian/changelog
  RPCNET_BUILD='' tools/package --quick "$work/next"
)

# start_node MACHINE CONFIGURATION
start_node() {
  boot "$1" && on "$1" 'apt install -y /dist/rpcnet_*.deb /dist/librpcnet0_*.deb' &&
    cp "$2" "$work/etc/node.yaml" && on "$1" "echo LABEL=$1 >/etc/default/rpcnet" &&
    docker cp "$work/etc/." "$us-$1:/etc/rpcnet" && docker cp "$work/next" "$us-$1:/next" && on "$1" 'systemctl start rpcnet'
}
serve() { [ "$(on director 'rpcnetctl workers --json' | grep -c '"addr"')" = "$1" ]; }
is_next() { on "$1" 'rpcnetctl stats --all | grep -q of_next_version && echo new || echo old'; }
pids() { on "$1" 'pidof rpcnetd rpcnet-dataplane'; }

must 'the next version is made' make_next
prepare "$@"
tools/certs "$work/etc/tls" 2>/dev/null
must 'the director starts' start_node director docker/config/director.yaml
for worker in "${workers[@]}"; do must "$worker starts" start_node "$worker" docker/config/worker.yaml; done
must 'a machine for the client boots' boot client
must 'the client is installed' on client 'apt install -y /dist/rpcnet-bench_*.deb /dist/librpcnet0_*.deb'
must 'the director knows three workers' within 20 serve 3

on client "rpcnet-bench load $(address director):8080 --rate 3000 --duration $load_s --warmup 0 --quiet --json" >"$work/load" &
load=$!
for worker in "${workers[@]}"; do
  before=$(pids "$worker")
  check "$worker: the next version is installed" on "$worker" 'dpkg -i --force-confold /next/rpcnet_*.deb /next/librpcnet0_*.deb 2>&1'
  # shellcheck disable=SC2016 # expands on the machine
  check "$worker: control is killed and comes back" on "$worker" 'kill -KILL "$(pidof rpcnet-control)" && rpcnetctl status --wait 10'
  same "$worker: it is still the old node" "$(pids "$worker") $(is_next "$worker")" "$before old"
  check "$worker: status says that a restart is due" within 2 on "$worker" 'rpcnetctl status | grep "a restart is due"'
  check "$worker: rpcnetctl upgrade works" on "$worker" 'rpcnetctl upgrade 2>&1'
  # shellcheck disable=SC2016 # expands on the machine
  check "$worker: only the data plane is an old program" on "$worker" \
    'grep -qa -e --take-over "/proc/$(pidof rpcnetd)/cmdline" && rpcnetctl status | grep "data plane is from before the upgrade"'
  same "$worker: the old data plane goes on, without the new counter" "$(pids "$worker") $(is_next "$worker") $(unit "$worker" NRestarts StatusText)" \
    "$before old 0 serving; a restart is due"
  check "$worker: it restarts" on "$worker" 'set -a; . /etc/default/rpcnet; rpcnetd --check --config /etc/rpcnet/node.yaml && systemctl restart rpcnet'
  same "$worker: after a restart it is the new one" "$(is_next "$worker") $(on "$worker" 'rpcnetctl status' | grep -c 'is due')" 'new 0'
  check "$worker: the director has it again" within 10 serve 3
done
check 'the load has lasted until now' kill -0 "$load"
wait "$load"
echo "# $(cat "$work/load")"
check 'no call has failed' grep -q '"errors": 0, "timeouts": 0, "refused": 0,' "$work/load"
between 'all calls were made' "$(sed 's/.*"calls": \([0-9]*\).*/\1/' "$work/load")" $((2990 * load_s)) $((3010 * load_s))

[ "$failures" = 0 ]
