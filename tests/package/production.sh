#!/usr/bin/env bash
# Follows docs/operations/production.md on containers of Debian 12. Prints "ok NAME" or "not ok NAME: why" lines.
# shellcheck disable=SC2016 # expands on the machines
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
if [ $# != 0 ]; then
  cat <<'TEXT'
usage: tests/package/production.sh

Runs the page's commands. Under load, it then adds a worker, renews the certificates, and reboots each worker.
second_day.sh goes on with the rest of the page.
RPCNET_BUILD: a build with the target `installed`, which is used as it is (default: build/release is made).

example: RPCNET_BUILD=build/release tests/package/production.sh
TEXT
  [[ $1 == -h || $1 == --help ]] && exit 0
  exit 2
fi
if ! docker info >/dev/null 2>&1; then
  echo 'skip production: there is no docker here'
  exit 0
fi
# shellcheck source=tests/package/machines.sh
source tests/package/machines.sh

# The commands of the page: mkdir, tar, release/bin/rpcnet-cluster, scp, ssh, umask, apt, python3, /opt/greet/bin/pip, cp, systemctl and curl.
must 'the archive is made' make_archive
must 'a machine of its own for the user' make_laptop
between 'the page has at most 13 commands' "$(for n in Write Install Start Call Add Renew; do block "$n"; done | sed 's/ my-cluster --.*//; s/ && /\n/' | sort -u | grep -c .)" 10 13
must 'the folders are written' at_home "$(block Write)"
for name in hub worker-1 worker-2; do must "$name is installed" install_machine "$name"; done
for name in worker-1 worker-2; do must "the service starts on $name" start_service "$name"; done
same 'curl gets the greeting' "$(at_home "$(block Call) -sS" 2>&1)" '{"greeting":"Hello, Ada!"}'
same "so does each command of the client's README" \
  "$(at_home 'PATH=$PATH:$PWD/release/bin; cd my-cluster/laptop; grep -E "^  (curl|rpcnet-call) " README | bash 2>/dev/null' | grep -o Hello | xargs)" 'Hello Hello'
same 'systemd finds no mistake in the units' "$(on worker-1 'systemd-analyze verify --man=no rpcnet.service rpcnet-service@greet.service' 2>&1)" ''
check 'the gateway refuses a client without a certificate' at_home "! curl -sS --cacert my-cluster/ca.crt --json {} https://$net.1:8443/where"
for host in 1 11; do
  check "so does the node at $net.$host" at_home "! release/bin/rpcnet-call --ca my-cluster/ca.crt $net.$host:8080 where {}"
done
check 'the service can neither control the node nor read its key' on worker-1 'set -e; pid=$(systemctl show --value -p MainPID rpcnet-service@greet)
  as="setpriv --reuid rpcnet-service --regid $(stat -c %g /proc/$pid) --clear-groups"
  $as /usr/local/bin/rpcnetctl --version; if $as /usr/local/bin/rpcnetctl status || $as grep KEY /etc/rpcnet/node.key; then exit 1; fi'

start_load release
for name in worker-1 worker-2; do serves_again "$name" "$name gets calls"; done

must 'a worker is added' at_home "$(block Add)"
must 'worker-3 is installed' install_machine worker-3
must 'the service starts on worker-3' start_service worker-3
serves_again worker-3 'worker-3 gets calls'

on worker-1 'echo "# mine" >>/etc/rpcnet/node.yaml'
echo '# yours' | tee -a "$home"/my-cluster/worker-{1,2}/etc/rpcnet/node.yaml >/dev/null
must 'the certificates are renewed' at_home "$(block Renew)"
for name in hub worker-{1,2,3}; do
  before=$(serial "$name") pid=$(unit "$name" MainPID)
  must "$name takes its folder again" install_again "$name"
  check 'and its new certificate' within 20 is_renewed "$name" "$before"
  same 'without a restart' "$(unit "$name" MainPID)" "$pid"
done
same 'an edit on the machine stays' "$(on worker-1 'tail -qn 1 /etc/rpcnet/node.yaml{,.new}' | sed 's/.*# //' | xargs)" 'mine yours'
same 'an edit in the folder arrives' "$(on worker-2 'tail -n 1 /etc/rpcnet/node.yaml' | sed 's/.*# //')" yours
(cd "$home" && scp -r my-cluster/worker-1 "root@$net.1:")
same "the director refuses a worker's folder" "$(on hub 'cd && worker-1/install 2>&1' | grep -o 'give --replace')" 'give --replace'

for name in worker-{1,2,3}; do
  must "$name reboots" reboot_machine "$name"
  serves_again "$name" "$name gets calls again"
done
check 'the service is redeployed' on worker-1 'systemctl restart rpcnet-service@greet'
serves_again worker-1 'and gets calls again'

end_load
same 'the gateway has no doubt about its chain' "$(on hub 'journalctl -q -u rpcnet-gateway | grep -c "chain lacks"')" 0
same 'handlers see the client by both ways' "$(cut -d ' ' -f 1,4 "$work/load" | sort -u | xargs)" 'gateway dns:laptop native dns:laptop'
for name in hub worker-1; do
  same "nothing on $name has logged an error" "$(on "$name" 'journalctl --sync; journalctl -q -p err -u "rpcnet*"')" ''
done

[ "$failures" = 0 ]
