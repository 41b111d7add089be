#!/usr/bin/env bash
# Renews a node's certificate and key again and again, under calls and with new connections all the
# time: by renaming files, and as Kubernetes does it. No call and no handshake fails, no connection
# ends, and the old key is forgotten. Half a renewal and broken files change nothing. Control is
# killed in the middle of renewals.
# Prints "ok NAME" or "not ok NAME: why" lines.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
renewals=3
case ${1:-} in
-h | --help)
  cat <<'TEXT'
usage: tests/system/renewal.sh [RENEWALS]

RENEWALS: how often the certificate is renewed in a row (default 3; tools/test long: 100).

example: RPCNET_BUILD=build/clang tests/system/renewal.sh 3
TEXT
  exit 0
  ;;
esac
renewals=${1:-$renewals}
[ -n "${RPCNET_IN_ENV:-}" ] || exec tools/in-env tests/system/renewal.sh "$renewals"
# shellcheck source=tests/system/lib/pair.sh
source tests/system/lib/pair.sh
served=$work/served # the directory that the configuration names
mkdir "$served"
# An old key is needed for as long as a handshake may take, and may wait for its signature.
cat >"$work/node.yaml" <<TEXT
node: { run_dir: $work/run }
port: { interface: rn0 }
lcores: { count: 2 }
tls: { cert: $served/node.crt, key: $served/node.key }
quic: { handshake_timeout: $(if_timed 3s 6s), signature_timeout: $(if_timed 2s 5s) }
TEXT

# ---- certificates ----

openssl req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -keyout "$work/ca.key" -out "$work/ca.crt" -days 30 -subj /CN=ca 2>/dev/null
echo 'subjectAltName=DNS:localhost' >"$work/ext"
# issue N: makes $work/N/node.crt and node.key, of CN=n-N. Every third key is RSA.
issue() {
  local algorithm=(-algorithm EC -pkeyopt ec_paramgen_curve:P-256)
  [ $(($1 % 3)) != 2 ] || algorithm=(-algorithm RSA -pkeyopt rsa_keygen_bits:2048)
  mkdir "$work/$1"
  openssl genpkey -quiet "${algorithm[@]}" -out "$work/$1/node.key"
  openssl req -new -key "$work/$1/node.key" -subj "/CN=n-$1" |
    openssl x509 -req -CA "$work/ca.crt" -CAkey "$work/ca.key" -days 30 -extfile "$work/ext" -out "$work/$1/node.crt" 2>/dev/null
}
# link N: installs the files of certificate N as in a Kubernetes volume: one link changes.
link() {
  ln -sfn "../$1" "$served/..next"
  mv -T "$served/..next" "$served/..data"
}
# put N FILE...: installs these files of certificate N by renaming, with no pause between them.
put() {
  mkdir -p "$work/next"
  (cd "$work/$1" && cp "${@:2}" ../next) && mv "$work"/next/* "$served"
}

# ---- the node ----

# uses N: true if rpcnetctl status shows certificate N.
uses() { [ "$(value status 'r["certificate"]["subject"]')" = "CN=n-$1" ]; }
control_stat() { value stats "r['control']['$1']"; }
renewed() { [ "$(control_stat certs_renewed)" = "$1" ]; }
warnings() { grep -c 'the certificates in use stay' "$log"; }
# key_in N PROCESS: the forms of key N that are in the memory of that process, or "absent".
key_in() { tests/system/lib/key_search "$work/$1/node.key" "$("$2")" 2>&1 | cut -d ' ' -f 2-; }
found() { key_in "$1" control | grep found; }

# shown: the certificates that new connections see, each once. Connections from many ports reach
# both lcores.
shown() {
  for _ in $(seq 12); do
    in_peer timeout 60 openssl s_client -quic -alpn h3 -connect 10.77.0.2:8080 </dev/null 2>/dev/null | sed -n 's/^subject=CN *= *//p' &
  done | sort -u | tr '\n' ' '
}

# ---- clients ----

check_ca=(--ca "$work/ca.crt")
# begin_clients: 1,000 calls and 100 new connections a second.
begin_clients() {
  again load load "${check_ca[@]}" --connections 20 --rate 1000 --duration 3
  again handshakes handshake "${check_ca[@]}" --connections 50 --rate 100 --duration 3
  begin_calls
}
# end_clients NAME: ends the clients, and checks that none of them noticed anything.
end_clients() {
  enough
  stop_client
  echo "# $(sum_of load calls) calls, $(sum_of handshakes calls) handshakes"
  ctl turns | sed -n '1,4s/^/# /p'
  same "$1: no handshake failed" "$(sum_of handshakes errors)" 0
  same "$1: no call failed" "$(sum_of load errors)" 0
  same "$1: no connection was closed" "$(figure failed resets closed_otherwise)" '0 0 0'
}

# ---- renewals under load ----

issue 0
ln -s ..data/node.crt "$served/node.crt"
ln -s ..data/node.key "$served/node.key"
link 0
start_node
dataplane=$(dataplane)
same 'the node shows its first certificate' "$(shown)" 'n-0 '
check 'the search finds the key in use' found 0
# Each renewal waits until the key before the last is forgotten.
begin_clients
slowest=0
for n in $(seq "$renewals"); do
  issue "$n"
  begun=$(date +%s%3N)
  if [ "$n" -le $((renewals / 2)) ]; then
    link "$n"
  else
    put "$n" node.key node.crt
  fi
  within 20 renewed "$n" || break
  took=$(($(date +%s%3N) - begun))
  [ "$took" -le "$slowest" ] || slowest=$took
done
same "$renewals renewals are all in use" "$(control_stat certs_renewed)" "$renewals"
timed between 'each within 15 seconds of the change' "$slowest" 1 15000
end_clients 'renewals'
same 'all lcores show the last one' "$(shown)" "n-$renewals "
same 'the data plane is the same' "$(dataplane)" "$dataplane"
same 'nothing was complained about' "$(warnings)" 0
check 'the key in use is in the memory of control' found "$renewals"
patience=2 becomes 'the key before it is not, seconds later' absent key_in $((renewals - 1)) control
same 'nor is the first one' "$(key_in 0 control)" absent
same 'none was ever in the data plane' "$(key_in "$renewals" dataplane) $(key_in 0 dataplane)" 'absent absent'

# ---- files that cannot be used ----

n=$((renewals + 1))
issue "$n"
begin_clients
put "$n" node.key
complained() { [ "$(warnings)" = "$1" ]; }
check 'half a renewal is noticed' within 5 complained 1
check 'with its cause' grep -q "node.key: is not the key of the first certificate in $served/node.crt" "$log"
same 'the old pair serves on' "$(shown)" "n-$renewals "
put "$n" node.crt
check 'with its other half it is used' within 5 uses "$n"
head -c 300 "$work/$n/node.crt" >"$served/node.crt.next"
mv "$served/node.crt.next" "$served/node.crt"
check 'a certificate that was cut off is noticed' within 12 complained 2
sleep 11 # meanwhile the node tries the file again
same 'once' "$(warnings)" 2
same 'and counted' "$(control_stat certs_refused)" 2
same 'the old pair serves on' "$(shown)" "n-$n "
kill -KILL "$(control)"
check 'also after control was killed' within 10 uses "$n"
same 'on all lcores' "$(shown)" "n-$n "
end_clients 'broken files'

# ---- control is killed while it renews ----

kills=$((renewals < 10 ? 2 : 5))
begin_clients
for _ in $(seq $kills); do
  n=$((n + 1))
  issue "$n"
  put "$n" node.key node.crt
  # The files are offered after one or two seconds; it then takes milliseconds until all lcores use
  # them, and seconds until the old key is forgotten.
  sleep "$(awk -v r="$RANDOM" 'BEGIN { printf "%.3f", 0.9 + 1.5 * r / 32768 }')"
  kill -KILL "$(control)"
  within 15 uses "$n" || break
done
check 'control killed during renewals: the last one is used' uses "$n"
same 'on all lcores' "$(shown)" "n-$n "
end_clients 'control killed'
same 'the data plane is the same' "$(dataplane)" "$dataplane"
patience=2 becomes 'the key before is forgotten' absent key_in $((n - 1)) control
stop_node
same 'the node ends' $? 0
[ "$failures" = 0 ]
