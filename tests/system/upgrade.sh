#!/usr/bin/env bash
# rpcnetctl upgrade on a worker and its director, whose program files are really replaced. Calls of a
# built-in method, of an application and through the director go on, and so do handshakes and open
# streams. Then programs that do not fit, and kills, signals and reloads in the middle of an upgrade.
# Prints "ok NAME" or "not ok NAME: why" lines.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
case ${1:-} in
-h | --help)
  cat <<'TEXT'
usage: tests/system/upgrade.sh [UPGRADES DISTURBED]

Upgrades two nodes UPGRADES times under load. Then disturbs DISTURBED upgrades at random moments
(default 3 3; tools/test long: 20 100). RN_SEED repeats the moments of an earlier run.

example: tests/system/upgrade.sh 20 0
TEXT
  exit 0
  ;;
esac
[ -n "${RPCNET_IN_ENV:-}" ] || exec tools/in-env tests/system/upgrade.sh "$@"
# shellcheck source=tests/system/lib/pair.sh
source tests/system/lib/pair.sh
upgrades=${1:-3} disturbed=${2:-3}
RANDOM=${RN_SEED:=$RANDOM}
echo "seed $RN_SEED"

# ---- installed programs ----

built=$build build=$work/installed
programs=(control/rpcnet{d,-control,-resolve,-relay} dataplane/rpcnet-dataplane)
mkdir -p "$build"/{control,dataplane}
ln -s "$(realpath "$built")"/{tools,tests} "$build"
# put PROGRAM [FILE]: replaces the program as a package does, by default with a copy of itself.
put() { install "${2:-$built/$1}" "$build/new" && mv "$build/new" "$build/$1"; }
put_all() { for program in "${programs[@]}"; do put "$program"; done; }
# put_edited PROGRAM OLD NEW: another build of the program, in which a text is another one.
put_edited() { LC_ALL=C sed "s/$2/$3/g" "$built/$1" >"$work/edited" && put "$1" "$work/edited"; }
# runs PID PROGRAM: true if the process runs the file that is installed now.
runs() { [ "/proc/$1/exe" -ef "$build/$2" ]; }
put_all

# ---- a worker with two applications, and a director ----

common="tls: { cert: $work/tls/node.crt, key: $work/tls/node.key }
limits: { handshakes_per_prefix: 100000 }"
# The test stops the worker's data plane for the time of an upgrade.
suspicion="suspicion_multiplier: $(if_timed 4 60)"
cat >"$work/node.yaml" <<TEXT
$common
node: { run_dir: $work/run, drain_timeout: 1s }
port: { interface: rn0 }
cluster: { enabled: true, $suspicion }
http: { enabled: true }
apps: { tags: { role: worker } }
TEXT
cat >"$work/director.yaml" <<TEXT
$common
node: { run_dir: $work/director }
port: { interface: rn1 }
cluster: { enabled: true, $suspicion, gossip_interval: $(if_timed 1s 20s), probe_timeout: $(if_timed 500ms 15s), seeds: ["10.77.0.2:8080"] }
director:
  enabled: true
  silence_timeout: $(if_timed 3s 30s)
  routes: [{ method: greet, tags: { role: worker } }, { method: lines, tags: { role: worker }, timeout: none }]
TEXT
start_node
# The director is PID 1, as in a container.
"${outside[@]}" unshare --pid --fork --kill-child --mount-proc "$build/control/rpcnetd" --config "$work/director.yaml" >>"$work/director.log" 2>&1 &
within 5 pgrep -P $! -x rpcnetd >/dev/null
director=$(pgrep -P $!)
at_director() { sock=$work/director/control.sock "$@"; }
RPCNET_APP_SOCKET=$work/run/app.sock "$built/examples/example-hello" 2>"$work/hello.log" &
RPCNET_APP_SOCKET=$work/run/app.sock "$built/tests/system/plugin-service" 2>"$work/lines.log" &
forwards() { in_us "$build/tools/rpcnet-call" --ca "$work/tls/node.crt" 10.77.0.1:8080 greet Ada >/dev/null 2>&1; }
stream() { in_us "$build/tools/rpcnet-call" --ca "$work/tls/node.crt" --stream 10.77.0.1:8080 lines "$@" 2>/dev/null; }
streams() { [ -n "$(stream 1)" ]; }
check 'the director finds the applications' within 10 forwards
within 10 streams

# What no start of the node would give it.
ctl tag set zone a >/dev/null
ctl block add 198.51.100.0/24 >/dev/null
sed -i 's/drain_timeout: 1s/drain_timeout: 2s/' "$work/node.yaml"
ctl reload >/dev/null
echo 'not: [yaml' >>"$work/node.yaml"
remembered() {
  value members 'sorted((m["state"], sorted(m["tags"].items())) for m in r["members"])'
  ctl block | grep -c 198.51.100.0/24
  ctl config node.drain_timeout
  in_us curl -s --max-time 60 http://127.0.0.1:9464/health/live
  bpf_programs
}
descriptors() { find "/proc/$node/fd" -mindepth 1 | wc -l; }
# The node announces the methods of its applications once a second.
settled() { before=$(remembered) && sleep 1.1 && [[ $before == *rpcnet.methods* && $before == "$(remembered)" ]]; }
check 'the worker announces its methods' within 10 settled
first_dataplane=$(dataplane)

# ---- upgrades under load ----

# load NAME NAMESPACE ARGUMENT...: runs the client steady until it is killed.
declare -A loads
load() {
  nsenter -n -t "$2" "$build/tests/system/steady" "${@:3}" >"$work/$1" 2>&1 &
  loads[$1]=$!
  within 5 grep -qs '^answered' "$work/$1"
}
load built-in "$peer" --stay echo 10.77.0.2:8080
load application "$peer" --stay greet 10.77.0.2:8080
load forwarded "$us" --stay greet 10.77.0.1:8080
again many load -m greet -c 8 -r 10000 -d 0.5
again new handshake -c 4 -r 200 -d 0.5
# One stream stays open, through the director. The answer to each item has one line "0".
until [ -e "$work/stop" ]; do echo 1 && sleep 0.05; done | tee "$work/items" | stream >"$work/lines" &
loads[stream]=$!

done_count=0 held=()
for ((i = 0; i < upgrades; i++)); do
  put_all
  ctl upgrade >"$work/said" && at_director ctl upgrade >/dev/null && runs "$node" control/rpcnetd &&
    runs "$(control)" control/rpcnet-control && runs "$director" control/rpcnetd && done_count=$((done_count + 1))
  held+=("$(descriptors)")
  sleep 0.2
done
sed 's/^/# /' "$work/said"
same "after each of $upgrades upgrades the same processes run the new files" "$done_count" "$upgrades"
same 'rpcnetd has the same number of descriptors each time' "$(printf '%s\n' "${held[@]}" | sort -u)" "${held[0]}"
same 'and its name' "$(cat "/proc/$node/comm")" rpcnetd
check 'the director is still PID 1' grep -P '^NSpid:.*\t1$' "/proc/$director/status"
check 'the command says that the data plane is the old program' grep -q "(pid $first_dataplane) .* a restart is due" "$work/said"
check 'so does status' grep -q 'the data plane is from before the upgrade' <(ctl status)

# ---- programs that do not fit ----

# refused NAME REASON: the upgrade fails for this reason, and changes nothing.
refused() {
  local old_control
  old_control=$(control)
  ctl upgrade 2>"$work/said"
  same "$1: refused, and nothing changes" "$? $(grep -c "$2" "$work/said") $(control) $(descriptors)" "1 1 $old_control ${held[0]}"
  echo "# $(head -n 1 "$work/said" | cut -d ' ' -f 3-)"
}
put control/rpcnetd /bin/true
refused 'an rpcnetd that does nothing' 'did not say that it can take over'
put control/rpcnetd "$work/node.yaml"
refused 'a file that is no program' 'cannot be executed'
put_edited control/rpcnetd 'rpcnetd-handover 1' 'rpcnetd-handover 2'
refused 'another format of the state' 'does not know the format'
put_edited control/rpcnetd drain_timeout drain_timeoff
refused 'a key that is gone' 'refuses the running configuration: node.drain_timeout'
put control/rpcnetd
# Changes the layout hash in the region's header, or changes it back.
other_layout() {
  python3 -c 'import os, sys; f = os.open(sys.argv[1], os.O_RDWR); os.pwrite(f, bytes([os.pread(f, 1, 16)[0] ^ 1]), 16)' \
    "$(find "/proc/$node/fd" -lname '*rpcnet-region*')"
}
other_layout
refused 'another layout of the region' 'cannot adopt the running data plane: the region was made by another version'
other_layout
put dataplane/rpcnet-dataplane /bin/true
refused 'a data plane that does nothing' 'the new rpcnet-dataplane exited'
put dataplane/rpcnet-dataplane
chmod o+w "$build/control/rpcnetd"
refused 'a program that everybody can write' 'everybody can write it'
chmod o-w "$build/control/rpcnetd"
old_control=$(control)
check 'a dry run says that the programs fit' grep -q 'can be replaced' <(ctl upgrade --dry-run)
same 'and replaces nothing' "$(control)" "$old_control"

# ---- a control with another counter ----

put_edited control/rpcnet-control late_timers late_timerz
check 'a control with another counter adopts the data plane' ctl upgrade
same 'and shows the counters that both have' \
  "$(value stats '[m for m in r["lcores"][0]["metrics"]["lcore"] if m.startswith("late_")], r["lcores"][0]["metrics"]["rpc"]["requests"] > 100')" '([], True)'

# ---- a new control that does not come up ----

# The new control cannot get ready while the data plane is stopped.
is_new_control() { runs "$node" control/rpcnetd && runs "$(control)" control/rpcnet-control; }
old_rpcnetd=$(stat -Lc %i "/proc/$node/exe")
put control/rpcnetd
put control/rpcnet-control
kill -STOP "$first_dataplane"
ctl upgrade 2>"$work/said" &
asking=$!
within 5 is_new_control
kill -KILL "$(control)"
kill -CONT "$first_dataplane"
wait "$asking"
same 'if the new control dies, the command fails' "$? $(grep -c 'runs its old programs again' "$work/said")" '1 1'
within 5 serving
same 'and the old rpcnetd is back' "$(stat -Lc %i "/proc/$node/exe")" "$old_rpcnetd"

# ---- what the clients saw of all this ----

enough
for name in built-in application forwarded; do
  kill "${loads[$name]}"
  wait "${loads[$name]}"
  grep -v ^answered "$work/$name" | sed "s/^/# $name: /"
  same "$name calls: none failed, no connection ended" "$(tail -n 1 "$work/$name" | json 'r["calls"] > 100, r["failed"], r["resets"], r["closed_otherwise"]')" '(True, 0, 0, 0)'
done
wait "${loads[stream]}"
items=$(wc -l <"$work/items")
same 'the open stream got an answer to each of its items' "$(grep -cx ' *0' "$work/lines") $((items > 10))" "$items 1"
echo "# $(sum_of many calls) more calls of the application, $(sum_of new calls) new connections"
same 'none of many calls, and no handshake failed' "$(sum_of many errors) $(sum_of new errors) $(($(sum_of many calls) > 0 && $(sum_of new calls) > 0))" '0 0 1'
same 'the data plane is the same process' "$(dataplane)" "$first_dataplane"
same 'each application has attached once' "$(grep -c 'application .* attached' "$log")" 2
becomes 'members, tags, block list, configuration, HTTP socket and BPF program have stayed' "$before" remembered
same 'the director has never seen the worker fail' "$(grep -c 'cluster: .* \(failed\|left\)' "$work/director.log")" 0
at_director ctl leave >/dev/null
at_director ctl upgrade >/dev/null
same 'a node that has left its cluster stays out' "$? $(at_director value members '[m["state"] for m in r["members"] if m["addr"] == "10.77.0.1:8080"]')" "0 ['left']"
kill "$director"

ctl upgrade >/dev/null
kill -KILL "$first_dataplane"
within 5 another dataplane "$first_dataplane"
check 'a data plane that dies comes back as the new program' within 5 runs "$(dataplane)" dataplane/rpcnet-dataplane
check 'then no restart is due' within 5 is status 'r["restart_due"]' False

# ---- kills, signals and reloads at any moment ----

sed -i '$d' "$work/node.yaml"
pause() { sleep "0.$(printf %03d $((RANDOM % 150)))"; }
# disturb SIGNAL FUNCTION: sends it to that process, at some moment of an upgrade.
disturb() {
  ctl upgrade >/dev/null 2>&1 &
  pause
  kill "-$1" "$("$2")" 2>/dev/null
  wait $!
}
rpcnetd() { echo "$node"; }
upgrades_well() { ctl upgrade >/dev/null 2>&1; }
ways=('KILL control' 'KILL dataplane' 'HUP rpcnetd') stuck=0
for ((i = 0; i < disturbed; i++)); do
  # shellcheck disable=SC2086 # two words
  disturb ${ways[i % 3]}
  within 10 upgrades_well || stuck=$((stuck + 1))
done
same "after each of $disturbed disturbed upgrades the next one works" "$stuck" 0
# A reload that reports success has to be in force afterwards.
lost=0 reloads=0
for ((i = 0; i < disturbed; i++)); do
  sed -i "s/drain_timeout: [0-9m]*s/drain_timeout: $((2001 + i))ms/" "$work/node.yaml"
  ctl upgrade >/dev/null 2>&1 &
  pause
  ctl reload >/dev/null 2>&1
  reloaded=$(($? == 0)) reloads=$((reloads + reloaded))
  wait $!
  within 10 upgrades_well || stuck=$((stuck + 1))
  [ "$reloaded" = 0 ] || ctl config node.drain_timeout | grep -q "$((2001 + i))" || lost=$((lost + 1))
done
echo "# $reloads of $disturbed reloads were done, the others refused"
same "none of $disturbed reloads during an upgrade is lost, or stops the next upgrade" "$lost $stuck" '0 0'
holds_as_before() { [ "$(descriptors) $(pgrep -c -P "$node")" = "${held[0]} 2" ]; }
check 'no descriptor or process is left behind' within 5 holds_as_before
check 'and the application serves' grep -q greet <(within 5 bench latency -m greet -d 0.1 >/dev/null && ctl apps)

# An open stream keeps the drain from ending.
sed -i 's/drain_timeout: [0-9m]*s/drain_timeout: 10m/' "$work/node.yaml"
within 5 ctl reload >/dev/null
{ echo open && within 600 gone "$node"; } | in_peer "$build/tools/rpcnet-call" --timeout 600 --stream 10.77.0.2:8080 echo_stream >"$work/open" 2>/dev/null &
within 5 grep -qs open "$work/open"
all=("$node" "$(control)" "$(dataplane)")
disturb TERM rpcnetd
check 'SIGTERM in an upgrade drains the node' within 5 grep -q 'ending' "$log"
check 'no upgrade begins then' grep -q 'the node is ending' <(within 5 serving && ctl upgrade 2>&1)
kill -TERM "$node"
check 'a second one ends it' within 10 gone "${all[@]}"
wait "$node"
same 'with status' $? 0
same 'its sockets and its BPF program are gone' "$(ls "$work/run") $(bpf_programs | wc -l)" 'app.sock.methods 0'
[ "$failures" = 0 ]
