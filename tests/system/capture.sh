#!/usr/bin/env bash
# rpcnetctl capture on a real node: what the file has and what it must not have, its bounds, and
# processes that stop or die meanwhile.
# Prints "ok NAME" or "not ok NAME: why" lines.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
case ${1:-} in
-h | --help)
  echo 'usage: tests/system/capture.sh    example: RPCNET_BUILD=build/clang tests/system/capture.sh'
  exit 0
  ;;
esac
[ -n "${RPCNET_IN_ENV:-}" ] || exec tools/in-env tests/system/capture.sh
# shellcheck source=tests/system/lib/pair.sh
source tests/system/lib/pair.sh

cat >"$work/node.yaml" <<TEXT
node: { run_dir: $work/run }
port: { interface: rn0 }
lcores: { count: 2 }
tls: { cert: $work/tls/node.crt, key: $work/tls/node.key }
TEXT
start_node

file=$work/file.pcapng
text=nobody-may-read-this
# begin FILE [OPTION...]: starts a capture, and waits until it runs.
begin() {
  : >"$work/said"
  "$build/tools/rpcnetctl" --socket "$sock" capture --seconds 600 "$@" 2>"$work/said" &
  capturer=$!
  within 3 grep -q '^capturing' "$work/said"
}
# finish [SIGNAL]: returns the exit status of the capture.
finish() {
  [ $# = 0 ] || kill "-$1" "$capturer"
  wait "$capturer" 2>/dev/null
}
call() { in_peer "$build/tools/rpcnetctl" call --to "$1:8080" --ca "$work/tls/node.crt" --server-name localhost --seconds 60 echo "$text" >/dev/null; }
has() { tests/system/lib/read_capture "$file" "$1"; }
dump() { tcpdump -n -r - "$@" <"$file" 2>/dev/null; }
said() { grep -q "$1" "$work/said"; }
# stopped: true if no lcore captures.
stopped() { [ "$(ctl stats --json | grep -c '"capturing": 0')" = 2 ]; }

# ---- without secrets ----

seq 100000 >"$file" # a longer file, which everybody may read
since=$(date +%s)
begin "$file" --snaplen 0
same 'a second capture is refused' "$(ctl capture "$file" 2>&1)" "rpcnetctl: $sock: another capture is running; a node makes one at a time"
check 'a call during a capture' call 10.77.0.2
finish INT
same 'Ctrl-C ends it' $? 0
same 'only its owner may read the file' "$(stat -c %a "$file")" 600
check 'tcpdump reads as many frames as the summary says' said "^$(dump | wc -l) frames captured$"
same 'with both directions, the time, and statistics' "$(has "sorted({(f.sent, f.data[29]) for f in frames if f.data[12:14] == b'\x08\0'}), $since - 1 < frames[0].seconds < $(date +%s) + 2, lost")" '([(False, 1), (True, 2)], True, [0, 0])'
same 'whole frames, but no plaintext and no secret' "$(has "all(len(f.data) == f.length for f in frames), b'$text' in raw, secrets")" '(True, False, [])'
check 'control logs it' grep -q 'capture began without secrets' "$log"

mkfifo "$work/pipe" && ln -s "$work/node.yaml" "$work/link" && chown -h 1234 "$work/pipe" "$work/link"
for name in pipe link; do
  same "another user's $name is refused" "$(timeout 60 "$build/tools/rpcnetctl" --socket "$sock" capture "$work/$name" --seconds 1 2>&1 | grep -c 'belongs to another user')" 1
done

# ---- with secrets ----

begin "$file" --secrets --client 10.77.0.1
check 'another peer calls' call '[fd77::2]'
call 10.77.0.2
finish TERM
same 'only frames of that peer' "$(dump not host 10.77.0.1)" ''
same 'its four secrets, which decrypt request and answer' "$(has "len(secrets), len({s[1] for s in secrets}), [b'$text' in p for p in plain()], b'$text' in raw")" '(4, 1, [True, True], False)'
same 'the secrets come before all frames' "$(has '{f.secrets_before for f in frames}')" '{4}'
check 'control logs that, too' grep -q 'capture began with the secrets' "$log"

# ---- bounds ----

begin "$file" --count 1 --client 10.77.0.1:5000
in_peer python3 -c 'import socket
s = socket.socket(type=socket.SOCK_DGRAM)
s.bind(("", 5000))
for _ in range(3): s.sendto(bytes(1000), ("10.77.0.2", 8080))'
finish
same 'no more frames than asked for, and cut by default' "$(has '[(len(f.data), f.length) for f in frames]')" '[(256, 1042)]'
since=$(now_ms)
same 'the time ends it' "$(value capture "$file" --seconds 1 'r["ended_by"]')" seconds
between 'after a second' $(($(now_ms) - since)) 1000 "$(if_timed 2500 600000)"
begin_calls
check 'a pipe is read while the capture runs' timeout 60 bash -c "'$build/tools/rpcnetctl' --socket '$sock' capture - --seconds 600 2>/dev/null | tcpdump -n -c 3 -r - 2>&1"
check 'and the capture ends with its reader' within 2 stopped
check 'a terminal is refused' grep -q 'is not text' <(script -qc "$build/tools/rpcnetctl --socket $sock capture -" /dev/null </dev/null)
ctl capture "$work/none" --seconds 0 2>/dev/null
check 'a refused capture leaves no file' test ! -e "$work/none"

# ---- processes that die meanwhile ----

begin "$file"
check 'the lcores capture' within 2 eval '! stopped'
finish KILL
check 'until rpcnetctl dies' within 2 stopped

begin "$file"
within 2 eval 'dump | grep -q UDP'
kill -KILL "$(control)"
finish
same 'the death of control is an error, and leaves a valid file' "$? $(has 'len(frames) > 0')" '1 True'
within 5 serving
check 'the lcores stop' within 2 stopped

# ---- a reader that stands still ----

begin "$file" --snaplen 0
kill -STOP "$capturer"
stopped_at=$SECONDS
again bench throughput --connections 2 --duration 1 --payload 60000
within 5 is stats 'r["control"]["capture_lost"] > 0' True
enough
same 'calls go on beside a stopped reader' "$(sum_of bench errors)" 0
# The file shall hold only what control has kept. So control first empties the lcores' rings, which it does
# between two requests, and the reader ends the capture before it makes room for new frames.
ctl status >/dev/null && ctl status >/dev/null
while ((SECONDS < stopped_at + 8)); do sleep 0.5; done # longer than rpcnetctl waits for a silent node
kill -INT "$capturer"
finish CONT
lost=$(has 'sum(lost)')
between 'frames were left out' "$lost" 1 10000000
check 'as the summary says' said "^$lost frames left out"
becomes 'and the counters' "$lost" value stats 'r["control"]["capture_lost"] + sum(l["metrics"]["lcore"]["capture_lost"] for l in r["lcores"])'
between 'control kept a limited amount' "$(stat -c %s "$file")" 4000000 6000000

begin "$file"
kill -KILL "$(dataplane)"
finish
same 'the death of the data plane is an error, and leaves a valid file' "$? $(has 'len(lost)')" '1 2'
kill_client
stop_node
same 'the node ends' $? 0
[ "$failures" = 0 ]
