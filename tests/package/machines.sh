# shellcheck shell=bash disable=SC2016,SC2154 # expands on the machines; lib.sh sets work and us
# The machines of docs/operations/production.md, as containers of Debian 12, and a client that keeps calling. Sourced from the root of the tree.

# shellcheck source=tests/package/lib.sh
source tests/package/lib.sh
page=$PWD/docs/operations/production.md net=172.28.91 home=$work/laptop
declare -A host_of=([hub]=1 [worker-1]=11 [worker-2]=12 [worker-3]=13)

# block WORD: the commands in the section of the page whose heading begins with that word.
block() { awk -v word="$1" '/^## / { here = $2 == word } /^```sh/ { on = here; next } /^```/ { on = 0 } on' "$page" | sed "s/192\.0\.2\./$net./g"; }
machine_at() { for name in "${!host_of[@]}"; do [ "$1" != "root@$net.${host_of[$name]}" ] || echo "$name"; done; }
at_home() { on laptop "set -e; cd /root; $1"; }

# These stand in for OpenSSH, and run on this machine. Hardened systems give root a strict umask.
# shellcheck disable=SC2317 # the page's commands call them
ssh() { on "$(machine_at "$1")" "umask 077; cd /root; ${*:2}"; }
# shellcheck disable=SC2317
scp() {
  local to=${*: -1} path machine
  machine=$us-$(machine_at "${to%%:*}") to=${to#*:}
  [[ $to == /* ]] || to=/root/$to
  for path in "${@:1:$#-1}"; do
    if [ -d "$path" ]; then
      tar -cC "$(dirname "$path")" "${path##*/}" | docker exec -i "$machine" tar -xC "$to"
    elif [ "$path" != -r ]; then
      docker exec -i "$machine" sh -c 'if [ -d "$0" ]; then cat >"$0/$1"; else cat >"$0"; fi' "$to" "${path##*/}" <"$path"
    fi || return
  done
}
# remotely WORD MACHINE [SED]: runs a block of scp and ssh for that machine, in place of the one that the page names.
remotely() { (cd "$home" && eval "$(block "$1" | sed -E "s/hub/$2/g; s/@$net\.[0-9]+/@$net.${host_of[$2]}/; ${3:-}" | sed 's/$/ || exit/')"); }

new_machine() { boot "$1" --ip "$net.${host_of[$1]}" -v "$PWD/tests/package/init:/init:ro" --entrypoint /init; }
# The machines have no way out of their network, so their image has python3-venv, and apt has no sources.
install_machine() { new_machine "$1" && on "$1" ': >/etc/apt/sources.list' && remotely Install "$1" && on "$1" 'systemctl is-active rpcnet'; }
start_service() { on "$1" "set -e; umask 077; cd /root; $(block Start)"; }
install_again() { remotely Install "$1" 's/ rpcnet-\*\.tar\.gz//'; }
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

# start_load RELEASE: the directory on the laptop that has the client's wheel.
start_load() {
  at_home "export PYTHONPATH=/tmp/site; python3 -m zipfile -e $1/wheels/*.whl /tmp/site; exec python3 /load.py my-cluster/laptop $net.1" >"$work/load" 2>&1 &
  load=$!
}

end_load() {
  touch "$home/my-cluster/laptop/stop"
  wait "$load"
  echo "# $(wc -l <"$work/load") calls"
  same 'no call has failed' "$(grep -v ' ok ' "$work/load" | sort | uniq -c | head)" ''
}
