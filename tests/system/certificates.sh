#!/usr/bin/env bash
# Certificates made with the commands of docs/operations/certificates.md: a node that requires them, and
# rpcnet-bench with the right certificate, without one, and with wrong ones. Then what a node says
# about its own chain.
# Prints "ok NAME" or "not ok NAME: why" lines.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
[ -n "${RPCNET_IN_ENV:-}" ] || exec tools/in-env tests/system/certificates.sh "$@"
# shellcheck source=tests/system/lib/pair.sh
source tests/system/lib/pair.sh

sed -n '/^<!-- tests.system.certificates.sh/,/^```$/{/^```\|^<!--/!p}' docs/operations/certificates.md >"$work/commands"
check "the commands of docs/operations/certificates.md work" bash -c "cd '$work' && bash -e commands"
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
  try "$mode" -d 60 # the refusal ends it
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
stop_node 30

# ---- the node's own chain ----

# issue NAME OPTION...: makes NAME.crt and NAME.key.
issue() {
  (cd "$work" && openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj "/CN=$1" -keyout "$1.key" -out "$1.crt" "${@:2}" 2>/dev/null)
}
# leaf NAME ISSUER OPTION...
leaf() { issue "$1" -days 90 -CA "$2.crt" -CAkey "$2.key" -addext subjectAltName=DNS:localhost -addext basicConstraints=CA:FALSE "${@:3}"; }
# serve LEAF FILE...: the node's file becomes the key of LEAF, its certificate, and these files.
serve() { (cd "$work" && cat "$1.key" "$1.crt" "${@:2}" >next.pem && mv next.pem served.pem); }
checked() { "$build/control/rpcnetd" --config "$work/node.yaml" --check >"$work/said" 2>&1; }
reload_says() { ctl reload "${@:2}" >"$work/said" 2>&1; grep -qF -- "$1" "$work/said"; }
subject_is() { is status 'r["certificate"]["subject"]' "CN=$1"; }
cat >"$work/node.yaml" <<TEXT
node: {name: test, run_dir: $work/run}
port: {interface: rn0, listen_port: 8080}
tls: {cert: $work/served.pem, key: $work/served.pem}
TEXT
issue root -days 900
issue mid -days 900 -CA root.crt -CAkey root.key
issue old -not_before 20200101000000Z -not_after 20210101000000Z -CA root.crt -CAkey root.key
leaf good mid
leaf of-old old
leaf for-clients mid -addext extendedKeyUsage=clientAuth

serve of-old old.crt
check 'an expired intermediate passes --check' checked
check 'with a warning' says 'CN=old expired at 2021-01-01 00:00:00 UTC; clients that check it will not connect'
check 'which the last line counts' says 'usable, with 1 warning'
check 'the node starts with it' start_node
check 'and warns' grep -q 'warning: tls.cert .*CN=old expired' "$log"
check 'so does reload' within 10 reload_says "warning: tls.cert $work/served.pem: the intermediate certificate CN=old expired"
ctl doctor --quick certificate >"$work/said" 2>&1
same 'doctor calls it broken' $? 2
check 'and names it' says 'CN=old expired'
stop_node 30

openssl x509 -in "$work/good.crt" -outform DER -out "$work/served.pem"
checked
check 'the format DER is named' says 'format DER'
openssl pkcs12 -export -in "$work/good.crt" -inkey "$work/good.key" -passout pass: -out "$work/served.pem"
checked
check 'and so is PKCS#12' says 'format PKCS#12'

serve good mid.crt
checked
same 'a good chain gets no warning' "$(grep -c tls.cert "$work/said")" 0
check 'the node starts with it' start_node
serve of-old old.crt
check 'an expired intermediate does not replace it' within 10 reload_says 'CN=old expired'
serve for-clients mid.crt
check 'nor a certificate for clients' within 10 reload_says 'lacks serverAuth'
serve good
check 'nor cert.pem' within 10 reload_says 'use fullchain.pem'
leaf early mid -not_before "$(date -u -d '+1 hour' +%Y%m%d%H%M%SZ)"
serve early mid.crt
check 'nor one whose time has not come' within 10 reload_says 'is not valid yet'
check 'the good one stays' subject_is good
check 'and a client of the root accepts it' try latency --ca "$work/root.crt"
leaf soon mid -not_before "$(date -u -d '+1 second' +%Y%m%d%H%M%SZ)"
serve soon root.crt mid.crt
check 'reload takes one whose time has come, and warns of its order' within 10 reload_says "warning: tls.cert $work/served.pem: the chain is in the wrong order"
check 'it is in use' subject_is soon
check 'the log has the warning' within 10 grep -q 'warning: tls.cert .*wrong order' "$log"
ctl doctor --quick certificate >"$work/said" 2>&1
check 'doctor has it as a note' says 'some clients may refuse it: the chain is in the wrong order'
# The node keeps the old key for the handshake timeout, and refuses a reload meanwhile.
check 'the renewal ends' within 20 ctl reload --dry-run
# The node may take a changed file by itself first.
names_renewal() { leaf next mid; serve next mid.crt; reload_says 'new certificates or trust anchors would be used' --dry-run; }
check 'reload names a new certificate' within 10 names_renewal
[ "$failures" = 0 ]
