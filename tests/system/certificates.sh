#!/usr/bin/env bash
# Certificates made with the commands of docs/install.md: a node that requires them, and
# rpcnet-bench with the right certificate, without one, and with wrong ones.
# Prints "ok NAME" or "not ok NAME: why" lines.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
[ -n "${RPCNET_IN_ENV:-}" ] || exec tools/in-env tests/system/certificates.sh "$@"
# shellcheck source=tests/system/lib/pair.sh
source tests/system/lib/pair.sh

sed -n '/^<!-- tests.system.certificates.sh/,/^```$/{/^```\|^<!--/!p}' docs/install.md >"$work/commands"
check "the commands of docs/install.md work" bash -c "cd '$work' && bash -e commands"
cat >"$work/node.yaml" <<TEXT
node: {name: test, run_dir: $work/run}
port: {interface: rn0, listen_port: 8080}
tls: {cert: $work/node.crt, key: $work/node.key, ca: $work/ca.crt, require_client_cert: true}
TEXT
check "the node serves" start_node

# try MODE OPTION...
try() { bench "$1" -d 0.3 --ca "$work/ca.crt" "${@:2}" >"$work/said" 2>&1; }
says() { grep -qF -- "$1" "$work/said" || { cat "$work/said" >&2; return 1; }; }
for mode in latency handshake; do
  check "$mode with a certificate" try "$mode" --cert "$work/client.crt" --key "$work/client.key"
  try "$mode"
  check "$mode without one: it says which alert, and what to do" says 'certificate_required (116): the server requires a client certificate'
done
try latency --cert "$work/tls/node.crt" --key "$work/tls/node.key"
check "a certificate of another CA" says 'unknown_ca (48)'
try latency --cert "$work/client.crt" --key "$work/node.key"
check "a key that is not the certificate's is named" says "$work/node.key: is not the key of the first certificate in $work/client.crt"
try latency --cert "$work/client.crt" --key "$work/client.key" --server-name elsewhere
check "a wrong name" says 'not accepted for the name elsewhere'
try latency --library none --cert "$work/client.crt" --key "$work/client.key" --server-name elsewhere
check "the same without the library" says 'bad_certificate (42)'
[ "$failures" = 0 ]
