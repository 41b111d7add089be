#!/usr/bin/env bash
# Applications on a real node. One attaches, is called, is ended and killed, and is started again
# under load without a failed call; rpcnetctl apps reports what happened. Then an application is
# killed again and again, and each call must get its answer.
# Prints "ok NAME" or "not ok NAME: why" lines.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
case ${1:-} in
-h | --help)
  echo "usage: tests/system/apps.sh [KILLS]    KILLS: 20 unless given    example: RPCNET_BUILD=build/debug tests/system/apps.sh 1000"
  exit 0
  ;;
esac
[ -n "${RPCNET_IN_ENV:-}" ] || exec tools/in-env tests/system/apps.sh "$@"
# shellcheck source=tests/system/lib/pair.sh
source tests/system/lib/pair.sh
kills=${1:-20}
export RPCNET_APP_SOCKET=$work/run/app.sock

cat >"$work/node.yaml" <<TEXT
node: { run_dir: $work/run }
port: { interface: rn0 }
lcores: { count: 2 }
tls: { cert: $work/tls/node.crt, key: $work/tls/node.key }
cluster: { enabled: true }
apps:
  grace: $(if_timed 2s 15s)
  tags: { role: worker }
  allow:
    - { user: root, methods: [greet, plus, times, divided_by, once, again] }
TEXT
start_node

call() { in_peer "$build/tools/rpcnet-call" --ca "$work/tls/node.crt" 10.77.0.2:8080 "$@" 2>&1; }
export PKG_CONFIG_PATH=$work/usr/lib/pkgconfig
# install_part PART [OPTION...]: installs the library for users' programs to $work/usr, as the quickstart says.
install_part() {
  { meson setup "$work/$1" . -Dparts="$1" "${@:2}" --prefix="$work/usr" && meson install -C "$work/$1"; } >"$work/install" 2>&1 ||
    tail -n 20 "$work/install"
}

# ---- the library ----

library=$build/sdk/app/librpcnet-app.so
needs=$(readelf -d "$library" | sed -n 's/.*(NEEDED).*\[\(.*\)\]/\1/p' | xargs)
if [[ $needs != *san.so* ]]; then # with sanitizers it is larger and needs their libraries
  same 'it needs nothing but the C library' "$needs" libc.so.6
  strip -o "$work/library" "$library"
  between 'and has 100 KB at most, without symbols' "$(stat -c %s "$work/library")" 1 100000
fi

# ---- one application ----

same 'nobody serves it yet' "$(call greet Ada)" 'rpcnet-call: Unknown method: greet'
same 'and nobody is attached' "$(ctl apps)" 'no application is attached'
role() { value members '"role" in r["members"][0]["tags"]'; }
is_worker() { [ "$(role)" = "$1" ]; }
check 'nor is the node a worker' is_worker False
install_part app
# shellcheck disable=SC2046 # options
check 'a program compiles with what is installed' cc examples/hello.c -o "$work/hello" $(pkg-config --cflags --libs rpcnet-app)
LD_LIBRARY_PATH=$work/usr/lib "$work/hello" 2>"$work/hello.log" &
hello=$!
serves() { value apps '[m["name"] for a in r["applications"] for m in a["methods"]]' | grep -q "'$1'"; }
check 'it attaches' within 5 serves greet
same 'and is called' "$(call greet Ada)" 'Hello, Ada!'
same 'a streaming method, too' "$(printf 'one\n\ntwo' | call --stream echo_stream | tr '\n' ' ')" 'one two '
check 'directors can see that' within 2 is_worker True

# ---- programs that call it, with librpcnet ----

install_part client "-Doptimization=$(if_timed 2 0)" # optimising it takes most of this program's time
# shellcheck disable=SC2046 # options
cc examples/call.c -o "$work/call" $(pkg-config --cflags --libs rpcnet)
cc examples/call.c -o "$work/call-static" -I"$work/usr/include" "$work/usr/lib/librpcnet.a" -lssl -lcrypto
same 'the archive shows nothing but its own names' "$(nm -g --defined-only "$work/usr/lib/librpcnet.a" | awk 'NF == 3 && $3 !~ /^rpcnet_/')" ''
# The example calls 172.28.80.10:8080, others localhost: socat brings both to the node.
in_peer ip address add 172.28.80.10/32 dev lo
in_peer socat udp4-listen:8080,fork udp4:10.77.0.2:8080 &
relay=$!
# socat binds a new socket after each client, and a client gives up where nothing listens.
client() { within 5 peer_listens 8080; (cd "$work" && RPCNET_CA=tls/node.crt LD_LIBRARY_PATH=$work/usr/lib in_peer "$@" 2>&1); }
same 'the ten lines of the quickstart get their answer' "$(client ./call)" 'Hello, Ada!'
same 'also without the shared library' "$(client ./call-static)" 'Hello, Ada!'
same 'in Python, too' "$(client python3 "$PWD/examples/rpcnet.py" localhost greet Ada)" 'Hello, Ada!'
same 'a program can send and receive streams' "$(printf 'one\n\ntwo' | client "$work/client/examples/example-talk" localhost echo_stream | tr '\n' ,)" one,,two,
within 5 peer_listens 8080
same 'and rpcnetctl calls it' "$(RPCNET_CA=$work/tls/node.crt in_peer "$build/tools/rpcnetctl" call greet Ada)" 'Hello, Ada!'
kill "$relay"
same 'who it is' "$(value apps '[(a["pid"], a["user"], a["state"]) for a in r["applications"]]')" "[($hello, 'root', 'attached')]"
check 'as a table' grep -Eq "^hello +$hello +root +attached .* greet$" <(ctl apps)
kill -TERM "$hello"
wait "$hello"
same 'it ends when it is told to' $? 0
left() { [ "$(value apps 'r["ended"][0]["why"]')" = 'it left' ]; }
check 'which is seen' within 2 left

# ---- what an application may not do ----

python3 - "$RPCNET_APP_SOCKET" >"$work/refused" <<'TEXT'
import socket
import struct
import sys

s = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
s.connect(sys.argv[1])
s.send(b"GET / HTTP/1.1")
print(s.recv(2000)[48:].split(b"\0")[0].decode())
TEXT
same 'nonsense is refused with a reason' "$(cat "$work/refused")" 'it sent something that is no message of attach/hello.h'

# ---- restarts under load: no call fails within apps.grace ----

start() {
  "$build/examples/example-calculator" 2>>"$work/calculator" &
  app=$!
}
start
check 'another application attaches' within 5 serves divided_by
calls=$(total apps.calls)
again bench load --connections 2 --rate 1000 --duration 6 --method divided_by --payload 16
within 5 finds -ge $((calls + 1000)) total apps.calls
kill -TERM "$app"
wait "$app"
sleep 0.5
start
within 5 serves divided_by
sleep 1
for _ in 1 2 3; do
  kill -KILL "$app"
  wait "$app" 2>/dev/null
  sleep 0.2
  start
  within 5 serves divided_by
  sleep 0.3
done
enough
check 'the load was there' test "$(sum_of bench calls)" -gt "$(if_timed 5000 500)"
same 'no call failed' "$(sum_of bench errors)" 0
died() { [ "$(value apps 'sum("crashed" in e["why"] for e in r["ended"])')" = 3 ]; }
check 'the deaths are listed' within 2 died
check 'and in the log' grep -q 'application example-calculator (pid [0-9]*, user root) is gone: it crashed' "$log"

# ---- an application that is killed again and again ----

# kill_it TIMES: runs tests/system/programs/app_kills.c; its output goes to $work/kills.
kill_it() { in_peer "$build/tests/system/app-kills" 10.77.0.2:8080 "$1" >"$work/kills" 2>&1; }
# says 'EXPRESSION of r': evaluates it with r, the last line of $work/kills.
says() { tail -n 1 "$work/kills" | json "$1"; }
# Address space and descriptors of the data plane and control. The data plane's heap is left out: it
# belongs to OpenSSL, and grows with handshakes.
holds() {
  local name pid
  for name in dataplane control; do
    pid=$("$name")
    python3 - "$name" "/proc/$pid/maps" <<'TEXT'
import sys

name, path = sys.argv[1:]
maps = [line.split() for line in open(path, encoding="ascii")]
kept = [m[0].split("-") for m in maps if m[-1] != "[heap]" or name == "control"]
print(name, sum(int(end, 16) - int(start, 16) for start, end in kept), "bytes", end=", ")
TEXT
    echo "$(find "/proc/$pid/fd" -mindepth 1 | wc -l) descriptors"
  done
}
idle() { [ "$(total apps.attached apps.in_flight apps.waiting apps.methods rpc.calls rpc.body_bytes)" = 0 ]; }

kill -TERM "$app"
wait "$app"
kill_it $((kills / 10 + 10))
check 'all is given back' within 5 idle
before=$(holds)
died=$(total apps.lost)
calls=$(total apps.calls)
ended=$(total apps.answered apps.errors apps.cancelled apps.lost)
check "an application is killed $kills times, and each call gets its answer" kill_it "$kills"
echo "# $(says '", ".join(f"{k} {v}" for k, v in r.items())')"
check 'all is given back again' within 5 idle
same 'what the clients were told is what the node counted' "$(says 'r["died"] + r["died_thrice"]')" $(($(total apps.lost) - died))
same 'calls that were given to an application were ended' $(($(total apps.calls) - calls)) $(($(total apps.answered apps.errors apps.cancelled apps.lost) - ended))
becomes 'address space (except the heap of the data plane) and descriptors are what they were' "$before" holds
# An application that gets no core in its 5 ms answers little. Even then three deaths fail each such call only once.
check 'calls of an idempotent method hardly notice' test "$(says "r['died_thrice'] <= r['died'] / $(if_timed 20 2)")" = True
# With few deaths a 99th percentile means little, so the median is used.
promptly="r['last_p50_ms'] < 40"
[ "$kills" -lt 1000 ] || promptly="r['last_p99_ms'] < 10"
timed check 'calls of the dead are answered at once' test "$(says "$promptly")" = True
start
check 'and others attach' within 5 serves divided_by

# ---- a node whose control dies ----

kill -KILL "$(control)"
check 'directors go on choosing the node' test "$(within 5 role)" = True
check 'applications attach to the next control process' within 5 serves divided_by
kill -TERM "$app"
wait "$app"
check 'a node without one is no worker after a while' within 5 is_worker False
stop_node
same 'the node ends' $? 0
exit $((failures > 0))
