#!/usr/bin/env bash
# Follows docs/operations/production.md on containers of Debian 12. Prints "ok NAME" or "not ok NAME: why" lines.
# shellcheck disable=SC2016 # expands on the machines
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
if [ $# != 0 ]; then
  cat <<'TEXT'
usage: tests/package/production.sh

Runs the page's commands. Under load, it then adds a worker, renews the certificates, and reboots each worker.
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
# shellcheck source=tests/package/lib.sh
source tests/package/lib.sh
page=$PWD/docs/operations/production.md net=172.28.91 home=$work/laptop
declare -A host_of=([hub]=1 [worker-1]=11 [worker-2]=12 [worker-3]=13)

# block N: the page's Nth block of commands: tar, rpcnet-*/bin/rpcnet-cluster, scp, ssh, umask, apt, python3, /opt/greet/bin/pip, cp, systemctl and curl.
block() { awk -v n="$1" '/^```sh/ { on = ++seen == n; next } /^```/ { on = 0 } on' "$page" | sed "s/192\.0\.2\./$net./g"; }
machine_at() { for name in "${!host_of[@]}"; do [ "$1" != "root@$net.${host_of[$name]}" ] || echo "$name"; done; }
at_home() { on laptop "set -e; cd /root; $1"; }

# These stand in for OpenSSH, and run on this machine.
# shellcheck disable=SC2317 # the page's commands call them
ssh() { on "$(machine_at "$1")" "cd /root; $2"; }
# shellcheck disable=SC2317
scp() {
  local to=${*: -1} path
  for path in "${@:1:$#-1}"; do [ "$path" = -r ] || tar -cC "$(dirname "$path")" "${path##*/}" | docker exec -i "$us-$(machine_at "${to%:}")" tar -xC /root || return; done
}
# remotely N MACHINE [SED]: runs a block of scp and ssh for that machine, in place of the one that the page names.
remotely() { (cd "$home" && eval "$(block "$1" | sed -E "s/hub/$2/g; s/@$net\.[0-9]+/@$net.${host_of[$2]}/; ${3:-}" | sed 's/$/ || exit/')"); }

new_machine() { boot "$1" --ip "$net.${host_of[$1]}" -v "$PWD/tests/package/init:/init:ro" --entrypoint /init; }
# The machines have no way out of their network, so their image has python3-venv, and apt has no sources.
install_machine() { new_machine "$1" && on "$1" ': >/etc/apt/sources.list' && remotely 2 "$1" && on "$1" 'systemctl is-active rpcnet'; }
start_service() { on "$1" "set -e; umask 077; cd /root; $(block 3)"; }
install_again() { remotely 2 "$1" 's/ rpcnet-\*\.tar\.gz//'; }
served() { grep -c " ok $1 " "$work/load"; }
serves_again() { reaches "$2" $(($(served "$1") + 10)) 1000000 served "$1"; }
serial() { on "$1" 'rpcnetctl status --json' | grep -o '"not_after_unix_s": *[0-9]*'; }
is_renewed() { local now; now=$(serial "$1") && [ "$now" != "$2" ]; }
is_down() { [ "$(docker inspect -f '{{.State.Running}}' "$us-$1")" = false ]; }
reboot_machine() { on "$1" 'systemctl reboot'; within 30 is_down "$1" && docker start "$us-$1" && within 20 booted "$1"; }

make_laptop() {
  local image
  image=$(tests/package/debian12 apt curl python3-venv) && docker tag "$image" "$us" && mkdir "$home" && cp "$archives"/rpcnet-*.tar.gz "$home" &&
    docker network create --internal --subnet "$net.0/24" --gateway "$net.254" "$us" &&
    docker run -d --init --name "$us-laptop" --label "$us" --network "$us" --ip "$net.100" -v "$home:/root" -v "$PWD/tests/package/load.py:/load.py:ro" "$us" sleep infinity || return
  # The README's service, and a method that takes time and tells where it runs.
  sed -n '/^```python/,/^```$/{/^```/d; /^service.run/d; p}' README.md >"$home/greet.py"
  cat >>"$home/greet.py" <<'TEXT'
@service.method(takes="json", concurrency=2)
def where(_: dict, call: rpcnet.Call) -> dict:
    import socket, time
    time.sleep(0.2)
    return {"where": f"{socket.gethostname()} {call.caller.names[0]}"}

service.run()
TEXT
}

must 'the archive is made' make_archive
must 'a machine of its own for the user' make_laptop
between 'the page has at most 12 commands' "$(for n in 1 2 3 4 5 6; do block "$n"; done | sed 's/ my-cluster --.*//; s/ && /\n/' | sort -u | grep -c .)" 10 12
must 'the folders are written' at_home "$(block 1)"
for name in hub worker-1 worker-2; do must "$name is installed" install_machine "$name"; done
for name in worker-1 worker-2; do must "the service starts on $name" start_service "$name"; done
same 'curl gets the greeting' "$(at_home "$(block 4) -sS" 2>&1)" '{"greeting":"Hello, Ada!"}'
same "so does each command of the client's README" \
  "$(at_home 'PATH=$PATH:$(echo "$PWD"/rpcnet-*/bin); cd my-cluster/laptop; grep -E "^  (curl|rpcnet-call) " README | bash 2>/dev/null' | grep -o Hello | xargs)" 'Hello Hello'
same 'systemd finds no mistake in the units' "$(on worker-1 'systemd-analyze verify --man=no rpcnet.service rpcnet-service@greet.service' 2>&1)" ''
check 'the gateway refuses a client without a certificate' at_home "! curl -sS --cacert my-cluster/ca.crt --json {} https://$net.1:8443/where"
for host in 1 11; do
  check "so does the node at $net.$host" at_home "! rpcnet-*/bin/rpcnet-call --ca my-cluster/ca.crt $net.$host:8080 where {}"
done
check 'the service can neither control the node nor read its key' on worker-1 'set -e; pid=$(systemctl show --value -p MainPID rpcnet-service@greet)
  as="setpriv --reuid rpcnet-service --regid $(stat -c %g /proc/$pid) --clear-groups"
  $as /usr/local/bin/rpcnetctl --version; if $as /usr/local/bin/rpcnetctl status || $as grep KEY /etc/rpcnet/node.key; then exit 1; fi'

at_home "PYTHONPATH=/tmp/site; export PYTHONPATH; python3 -m zipfile -e rpcnet-*/wheels/*.whl /tmp/site; exec python3 /load.py my-cluster/laptop $net.1" >"$work/load" 2>&1 &
load=$!
for name in worker-1 worker-2; do serves_again "$name" "$name gets calls"; done

must 'a worker is added' at_home "$(block 5)"
must 'worker-3 is installed' install_machine worker-3
must 'the service starts on worker-3' start_service worker-3
serves_again worker-3 'worker-3 gets calls'

on worker-1 'echo "# mine" >>/etc/rpcnet/node.yaml'
echo '# yours' | tee -a "$home"/my-cluster/worker-{1,2}/etc/rpcnet/node.yaml >/dev/null
must 'the certificates are renewed' at_home "$(block 6)"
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

touch "$home/my-cluster/laptop/stop"
wait "$load"
echo "# $(wc -l <"$work/load") calls"
same 'no call has failed' "$(grep -v ' ok ' "$work/load" | sort | uniq -c | head)" ''
same 'handlers see the client by both ways' "$(cut -d ' ' -f 1,4 "$work/load" | sort -u | xargs)" 'gateway dns:laptop native dns:laptop'
for name in hub worker-1; do
  same "nothing on $name has logged an error" "$(on "$name" 'journalctl --sync; journalctl -q -p err -u "rpcnet*"')" ''
done

[ "$failures" = 0 ]
