# shellcheck shell=bash
# A node (node.sh) and its clients in two network namespaces, which a veth pair joins: 10.77.0.2 and
# fd77::2 (rn0) for the node, 10.77.0.1 and fd77::1 (rn1) for the clients.

# shellcheck source=tests/system/lib/node.sh
source tests/system/lib/node.sh

unshare -n sleep 3600 & us=$!
unshare -n sleep 3600 & peer=$!
# shellcheck disable=SC2034 # for node.sh
inside=(nsenter -n -t "$us") outside=(nsenter -n -t "$peer")
in_us() { nsenter -n -t "$us" "$@"; }
in_peer() { nsenter -n -t "$peer" "$@"; }

apart() { [ "$(readlink "/proc/$1/ns/net")" != "$(readlink /proc/self/ns/net)" ]; }
within 2 apart "$us" && within 2 apart "$peer"
in_us ip link add rn0 type veth peer name rn1 netns "/proc/$peer/ns/net"
# join COMMAND DEVICE NUMBER
join() {
  "$1" ip link set lo up
  "$1" ip link set "$2" up
  "$1" ip address add "10.77.0.$3/24" dev "$2"
  "$1" ip address add "fd77::$3/64" dev "$2" nodad
}
join in_us rn0 2
join in_peer rn1 1

# bench MODE [OPTION...]: calls the node with rpcnet-bench.
bench() { in_peer timeout 900 "$build/tools/bench/rpcnet-bench" "$1" 10.77.0.2:8080 --warmup 0 --quiet --json "${@:2}"; }

# again NAME MODE OPTION...: runs rpcnet-bench again and again, until enough.
benches=()
again() {
  rm -f "$work/stop"
  while :; do
    bench "${@:2}" || echo '{"errors": 1}'
    [ ! -e "$work/stop" ] || break
  done >"$work/$1" &
  benches+=($!)
}
enough() {
  touch "$work/stop"
  wait "${benches[@]}"
  benches=()
}
# sum_of NAME FIGURE: over all runs of `again NAME`.
sum_of() { python3 -c 'import json, sys; print(sum(json.loads(l).get(sys.argv[1], 0) for l in sys.stdin))' "$2" <"$work/$1"; }

# begin_load OPTION...: starts rpcnet-bench, which calls on the same connections until they are lost
# or $loader is killed.
begin_load() {
  "${outside[@]}" "$build/tools/bench/rpcnet-bench" load 10.77.0.2:8080 --duration 3600 --quiet "$@" >/dev/null 2>&1 &
  # shellcheck disable=SC2034 # for the programs
  loader=$!
}

# begin_calls: starts a client that calls the node until stop_client. It does not take a late answer
# for an outage, unless RN_PATIENCE_MS says so.
begin_calls() {
  RN_PATIENCE_MS=${RN_PATIENCE_MS:-600000} start_client 10.77.0.2:8080
  within 5 answered
}

# handshake [ADDRESS]: makes a handshake with OpenSSL's client, which verifies the certificate.
handshake() {
  in_peer timeout 60 openssl s_client -quic -alpn h3 -connect "${1:-10.77.0.2}:8080" -servername localhost \
    -CAfile "$work/tls/node.crt" -verify_return_error </dev/null >/dev/null 2>&1
}

# peer_listens PORT: true if a UDP socket on the clients' side waits at this port.
peer_listens() { [ -n "$(in_peer ss -Hlun "sport = :$1")" ]; }

# Prints a line for each BPF program on the node's interface, and fails if there is none.
bpf_programs() { in_us bpftool net show dev rn0 | grep -E 'rn_ingress|(driver|generic) id'; }
# Datagrams for the node that reached the kernel's UDP code, where the guard socket drops them.
kernel_saw() { in_us nstat -asz UdpInErrors | awk '/^Udp/ { print $2 }'; }
