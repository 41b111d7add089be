#!/usr/bin/env bash
# Follows the later sections of docs/operations/production.md on three containers of Debian 12. Prints "ok NAME" or "not ok NAME: why" lines.
# shellcheck disable=SC2016,SC2317 # expands on the machines; the checks call the functions
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
if [ $# != 0 ]; then
  cat <<'TEXT'
usage: tests/package/second_day.sh

Sets a cluster up with the archive and the manual of the last release. Under load, it then upgrades the cluster,
restricts a client, removes a worker and reboots it, deploys a broken version, and rolls back.
The first run builds the old archive from the history, into build/released-archive.
RPCNET_BUILD: a build with the target `installed`, which is used as it is (default: build/release is made).

example: RPCNET_BUILD=build/release tests/package/second_day.sh
TEXT
  [[ $1 == -h || $1 == --help ]] && exit 0
  exit 2
fi
last=43d721c0 old=build/released-archive
if ! docker info >/dev/null 2>&1 || ! git cat-file -e "$last^{commit}" 2>/dev/null; then
  echo "skip second_day: it needs docker, and the history with commit $last"
  exit 0
fi
# shellcheck source=tests/package/machines.sh
source tests/package/machines.sh

make_old_archive() {
  [ ! -e "$old/production.md" ] || return 0
  rm -rf "$old" && mkdir -p "$old/tree" && git archive "$last" | tar -xC "$old/tree" &&
    (cd "$old/tree" && env -u RPCNET_BUILD tools/bundle --quick --lean build/archive) &&
    mv "$old"/tree/build/archive/*.tar.gz "$old/tree/docs/operations/production.md" "$old" && rm -rf "$old/tree"
}

# The commands of these sections: rm, for, test, break, scp, ssh and release/bin/rpcnet-cluster. The last one runs on the laptop.
follow() { (cd "$home" && set -e && eval "$(block "$1" | sed -E "s|^(release/bin/[^&]*)|at_home '\1'|; ${2:-}")"); }
install_all() { for name in "$@"; do install_again "$name" || return; done; }
version_on() { on "$1" 'rpcnetctl status --json' | grep -o '"version": *"[^"]*"' | head -n 1 | cut -d '"' -f 4; }
service_pid() { on "$1" 'systemctl show --value -p MainPID rpcnet-service@greet'; }
natively() { at_home "cd my-cluster/$1; ../../release/bin/rpcnet-call --ca ca.crt --cert client.crt --key client.key $net.$2:8080 greet '{\"name\": \"Ada\"}'" 2>&1; }
by_curl() { at_home "cd my-cluster/$1; curl -sS --cacert ca.crt --cert client.crt --key client.key --json '{\"name\": \"Ada\"}' https://$net.1:8443/greet" 2>&1; }
outcomes() { for said in "$(by_curl "$1")" "$(natively "$1" 1)" "$(natively "$1" 11)"; do grep -Eo -m 1 'Hello|Permission denied' <<<"$said" || echo "$said"; done | paste -sd ,; }
has_finding() { on "$1" 'rpcnetctl doctor --seconds 2 node cluster certificate' | grep -E '^(broken|slow) '; }

# ---- the first day, with the last release ----

must 'the archive is made' make_archive
must 'the archive of the last release is made' make_old_archive
new_page=$page new_archives=$archives page=$PWD/$old/production.md archives=$old
must 'a machine of its own for the user' make_laptop
must 'the last release writes the folders' at_home "$(block Write) --client intern"
for name in hub worker-1 worker-2; do must "$name is installed" install_machine "$name"; done
for name in worker-1 worker-2; do must "the service starts on $name" start_service "$name"; done
old_version=$(version_on hub) key=$(<"$home/my-cluster/ca.key")
mv "$home"/rpcnet-*/ "$home/old"
start_load old
for name in worker-1 worker-2; do serves_again "$name" "$name gets calls"; done

# ---- the second day ----

page=$new_page
rm "$home"/rpcnet-*.tar.gz && cp "$new_archives"/rpcnet-*.tar.gz "$home"
must 'the cluster is upgraded' follow Upgrade 's/[|][|] break/|| exit/'
version=$(on worker-1 '/opt/greet/bin/python3 -c "import rpcnet; print(rpcnet.__version__)"')
check "the service's package is no longer of $old_version" test "$version" != "$old_version"
same 'and each node has its version' "$(for name in hub worker-1 worker-2; do version_on "$name"; done | xargs)" "$version $version $version"
same 'the CA is the same' "$(<"$home/my-cluster/ca.key")" "$key"
for name in worker-1 worker-2; do serves_again "$name" "$name gets calls again"; done
same 'a client of the old directory may still call a worker' "$(outcomes intern)" 'Hello,Hello,Hello'

must 'calls go via the director' follow Restrict
sed -i "/^rpc:/a\\$(grep -m 1 '^  access: ' "$page")" "$home/my-cluster/hub/etc/rpcnet/node.yaml"
must 'the folders are installed again' install_all worker-1 worker-2 hub
same 'the other client is refused on each way' "$(outcomes intern)" 'Permission denied,Permission denied,Permission denied'
same 'the allowed client may call the gateway and the director' "$(outcomes laptop)" 'Hello,Hello,Permission denied'
for name in hub worker-1; do same "doctor has no finding on $name" "$(has_finding "$name")" ''; done

must 'a worker is removed' follow Remove
same 'the list lacks it' "$(at_home 'release/bin/rpcnet-cluster my-cluster --list 2>/dev/null' | awk 'NR > 1 { print $2 }' | xargs)" 'hub worker-1 laptop intern'
before=$(served worker-2)
must 'it reboots' reboot_machine worker-2
serves_again worker-1 'the other worker gets the calls'
same 'it has no unit, process or key' "$(on worker-2 'systemctl list-units --all --no-legend "rpcnet*"; grep -l rpcnet /proc/[0-9]*/comm; ls /etc/rpcnet/*.key' 2>/dev/null)" ''
same 'and has served no more call' "$(served worker-2)" "$before"

must 'it is added again, with a mistyped address' at_home "$(block Add | sed "s/worker-3=.*/worker-2=$net.21/")"
on worker-2 'cd && rm -rf worker-2 rpcnet*.tar.gz'
same 'install names the mistake' "$(remotely Install worker-2 2>&1 | grep -o 'folder is for the address [0-9.]*' | head -n 1)" "folder is for the address $net.21"
must 'the address is corrected' at_home "$(block Add | sed "s/worker-3=.*/worker-2=$net.12/")"
must 'it is installed' remotely Install worker-2
must 'its service starts' start_service worker-2
serves_again worker-2 'it gets calls again'

cp "$home/greet.py" "$work/good.py"
sed -i '1i import a_package_that_is_not_installed' "$home/greet.py"
pid=$(service_pid worker-2)
same 'the restart of a broken version fails' "$(follow Deploy 's/[|][|] break/|| { echo "stops at $host"; break; }/' 2>&1 | grep -o 'stops at .*')" "stops at $net.11"
same 'the other worker keeps its service' "$(service_pid worker-2) $(on worker-2 'grep -c not_installed /opt/greet/greet.py')" "$pid 0"
serves_again worker-2 'and gets the calls'
sed '1i import pathlib, time; time.sleep(4); pathlib.Path.home().joinpath("loaded").touch()' "$work/good.py" >"$home/greet.py"
check 'a slow version is deployed' follow Deploy 's/[|][|] break/|| exit/'
check 'it serves when the restart returns' on worker-2 'test -e /var/lib/rpcnet-service/greet/loaded && rpcnetctl apps | grep "attached.* greet"'
for name in worker-1 worker-2; do serves_again "$name" "$name gets calls"; done

must 'the directory is prepared for a rollback' at_home "$(grep -o 'Run `[^`]*' <(sed -n '/^To roll back/,$p' "$page") | head -n 1 | cut -c 6-)"
sed -i '/^  access_by_caller:/d; /^  access: /s/clients: \(.*\) }/clients: ["dns:laptop", "dns:gateway.rpcnet"], callers: \1 }/' "$home/my-cluster/hub/etc/rpcnet/node.yaml"
rm "$home"/rpcnet-*.tar.gz && cp "$old"/rpcnet-*.tar.gz "$home"
must 'the cluster is rolled back' follow Upgrade 's/[|][|] break/|| exit/'
same 'each node has the old version' "$(for name in hub worker-1 worker-2; do version_on "$name"; done | xargs)" "$old_version $old_version $old_version"
same 'the rule still decides at the director' "$(outcomes laptop) $(outcomes intern)" 'Hello,Hello,Hello Permission denied,Permission denied,Hello'
for name in worker-1 worker-2; do serves_again "$name" "$name gets calls after the rollback"; done

end_load
[ "$failures" = 0 ]
