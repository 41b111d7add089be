#!/usr/bin/env bash
# The block list of a real node: a client whose address is listed gets no answer, other clients do.
# The list outlives control and the data plane. Addresses that an operator needs are not blocked by
# mistake.
# Prints "ok NAME" or "not ok NAME: why" lines.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
case ${1:-} in
-h | --help)
  echo 'usage: tests/system/block.sh    example: RPCNET_BUILD=build/clang tests/system/block.sh'
  exit 0
  ;;
esac
[ -n "${RPCNET_IN_ENV:-}" ] || exec tools/in-env tests/system/block.sh
# shellcheck source=tests/system/lib/pair.sh
source tests/system/lib/pair.sh
cat >"$work/node.yaml" <<TEXT
node: { run_dir: $work/run }
port: { interface: rn0 }
lcores: { count: 2 }
tls: { cert: $work/tls/node.crt, key: $work/tls/node.key }
TEXT
start_node

# answers ADDRESS [SECONDS]: whether the node answers a call there in that time, a second unless given.
answers() { [ "$(in_peer "$build/tools/rpcnet-call" --timeout "${2:-1}" "$1:8080" echo hello 2>&1)" = hello ]; }
silent() { ! answers "$1"; }
# refuses WORDS... TEXT: whether rpcnetctl block WORDS fails with status 1 and the error TEXT.
refuses() {
  local said
  said=$(ctl block "${@:1:$#-1}" 2>&1)
  [ $? = 1 ] && [ "$said" = "rpcnetctl: $sock: ${*: -1}" ]
}

check 'both addresses of the client are answered' answers 10.77.0.2 60
check 'IPv6, too' answers '[fd77::2]' 60
begin_calls
same 'an address is blocked' "$(ctl block add 10.77.0.1 2>&1)" ''
check 'its calls get no answer' silent 10.77.0.2
check 'those of the other address do' answers '[fd77::2]' 60
lost() { [ "$(total net.drop_blocked)" -gt 0 ]; }
check 'and are counted' within 2 lost
kill_client
saw=$(kernel_saw) frames=$(total port.rx_frames) blocked=$(total net.drop_blocked)
in_peer bash -c 'for ((i = 0; i < 100; i++)); do echo >/dev/udp/10.77.0.2/8080; done'
counted() { [ "$(total net.drop_blocked)" -ge $((blocked + 100)) ]; }
check 'each of 100 datagrams is counted' within 2 counted
between 'the kernel dropped them before the lcores' "$(total port.rx_frames)" "$frames" $((frames + 20))
blocked=$(total net.drop_blocked)
in_peer python3 -c 'import socket
s = socket.socket(type=socket.SOCK_DGRAM)
s.setsockopt(socket.SOL_UDP, 103, 100)  # UDP_SEGMENT
for _ in range(2): s.sendto(bytes(5000), ("10.77.0.2", 8080))'
check 'so is each datagram of joined frames' within 2 counted
between 'before the lcores, too' "$(total port.rx_frames)" "$frames" $((frames + 40))
same "none reached the kernel's UDP code" "$(kernel_saw)" "$saw"

kill -KILL "$(control)"
listed() { [ "$(ctl block list 2>/dev/null)" = 10.77.0.1/32 ]; }
check 'control is killed: the list is there again' within 10 listed
kill -KILL "$(dataplane)"
check 'the data plane is killed, and serves again' within 10 answers '[fd77::2]'
check 'and still knows the list' silent 10.77.0.2

same 'the address is taken out' "$(ctl block del 10.77.0.1/32 2>&1)" ''
check 'and answered again' within 3 answers 10.77.0.2
check 'it is not in the list twice' refuses del 10.77.0.1/32 '10.77.0.1/32 is not in the list'
same 'a prefix of both' "$(ctl block add fd77::/64 2>&1)" ''
check 'is blocked as well' silent '[fd77::2]'

check 'a prefix with host bits is refused' refuses add 192.0.2.1/24 '192.0.2.1/24 has host bits set: write 192.0.2.0/24'
check 'so is a mistyped address' refuses add 300.1.1.1 'prefix 300.1.1.1: neither an address nor a prefix, such as 192.0.2.0/24'
same 'and a very long one' "$(ctl block add "$(printf 'x%.0s' {1..1500})" 2>&1 | cut -d : -f 3)" ' too long for a prefix'
in_us ip route add default via fd77::fe && in_us ip route add default via 10.77.0.254
ctl() { in_us "$build/tools/rpcnetctl" --socket "$sock" "$@"; }
check 'so is the gateway' refuses add 10.77.0.128/25 '10.77.0.128/25 has 10.77.0.254, the gateway: --force blocks it all the same'
check 'of IPv6, too' refuses add fd77::/112 'fd77::/112 has fd77::fe, the gateway: --force blocks it all the same'
export SSH_CONNECTION='198.51.100.9 50000 198.51.100.1 22'
check 'so is the operator' refuses add 198.51.100.0/24 \
  '198.51.100.0/24 has 198.51.100.9, from which you are logged in: --force blocks it all the same'
same 'but not by force' "$(ctl block add --force 198.51.100.0/24 2>&1)" ''
seq 1 200 | sed 's,.*,203.0.113.&/32,' >"$work/many"
same 'a file is read' "$(ctl block add "@$work/many" 2>&1)" ''
same 'all are listed' "$(value block 'r["count"]')" 202
same 'not all at once' "$(ctl block --count 1 | tail -n 1)" 'and 201 more'
stop_node
same 'the node ends' $? 0

sed -i 's/interface: rn0/&, bpf: off/' "$work/node.yaml"
start_node
ctl block add 10.77.0.1
check 'without the XDP program the lcores drop' silent 10.77.0.2
check 'with the same counter' within 2 lost
stop_node
[ "$failures" = 0 ]
