#!/usr/bin/env bash
# After handshakes and calls the node's private key is in the memory of control, but in no other
# process: with keys of every kind, and after a thousand handshakes with P-256 and RSA-2048. That
# also holds if the key is in the file of the certificate. To show that the search works, it is also
# run on a process that holds the key in every form.
# Prints "ok NAME" or "not ok NAME: why" lines.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1

case ${1:-} in -h | --help)
  echo "usage: tests/system/secrets.sh    example: RN_HANDSHAKES=100 RPCNET_BUILD=build/debug tests/system/secrets.sh"
  exit 0
  ;;
esac
[ -n "${RPCNET_IN_ENV:-}" ] || exec tools/in-env tests/system/secrets.sh "$@"
# shellcheck source=tests/system/lib/pair.sh
source tests/system/lib/pair.sh
many=${RN_HANDSHAKES:-1000}
at_once=50

# configure CERT KEY: the node gets these files of $work/tls.
configure() {
  cat >"$work/node.yaml" <<TEXT
node: { run_dir: $work/run }
port: { interface: rn0 }
tls: { cert: $work/tls/$1, key: $work/tls/$2 }
TEXT
}

# connect COUNT: makes that many handshakes, some in parallel, each followed by calls. The certificate
# is verified.
connect() {
  local i
  for ((i = 0; i < $1; i += at_once)); do
    bench latency --ca "$work/tls/node.crt" --connections $at_once --duration 0.2 2>>"$log" || return 1
  done
}

# search PID: the forms of the key that are in the process's memory.
search() { tests/system/lib/key_search "$work/tls/node.key" "$1" 2>&1 | sed "s/^$1 //"; }

# hold: starts a process that has the key in every form in which a library might leave it.
hold() {
  python3 - "$work/tls/node.key" <<'PYTHON' &
import importlib.machinery, importlib.util, sys, time
loader = importlib.machinery.SourceFileLoader("key_search", "tests/system/lib/key_search")
module = importlib.util.module_from_spec(importlib.util.spec_from_loader("key_search", loader))
loader.exec_module(module)
held = module.needles(sys.argv[1])
time.sleep(600)
PYTHON
  holder=$!
}
all_forms() { [ "$(search "$holder")" = "found DER, PEM, $1" ]; }

# try_key TYPE HANDSHAKES NUMBERS IN-CONTROL: NUMBERS are the forms of the key's secret numbers.
# IN-CONTROL is a pattern for the forms that must be found in control.
try_key() {
  local type=$1 count=$2 dataplane
  rm -r "$work/tls"
  tools/certs --type "$type" "$work/tls" >/dev/null 2>&1
  cat "$work/tls/node.crt" "$work/tls/node.key" >"$work/tls/both.pem"
  hold
  check "$type: the search finds every form in a process that holds them" within 5 all_forms "$3"
  kill "$holder"
  check "$type: the node becomes ready" start_node
  dataplane=$(dataplane)
  check "$type: a handshake with OpenSSL's client" handshake
  check "$type: $count handshakes with calls" connect "$count"
  check "$type: control signed each" test "$(value stats 'r["control"]["sign_done"]')" -gt "$count"
  check "$type: and refused none" is stats 'r["control"]["sign_refused"]' 0
  same "$type: the same data plane lived through them" "$(dataplane)" "$dataplane"
  check "$type: the key is in the memory of control" grep -Eqx "found .*$4" <<<"$(search "$(control)")"
  same "$type: and not in that of the data plane" "$(search "$dataplane")" absent
  same "$type: nor in that of rpcnetd" "$(search "$node")" absent
  check "$type: the node ends" stop_node
}

d='d big-endian, d little-endian'
configure node.crt node.key
try_key ed25519 $at_once "$d" 'd .*'
try_key p256 "$many" "$d" 'd .*'
try_key rsa2048 "$many" "$d, p big-endian, p little-endian, q big-endian, q little-endian" 'd .*p .*q .*'
echo '# key and certificate in one file'
configure both.pem both.pem
try_key p384 $at_once "$d" 'd .*'

[ "$failures" = 0 ]
