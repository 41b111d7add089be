#!/usr/bin/env bash
# Plugins on a real node. One source gives the same answers as an application and as a plugin. A
# slow handler is counted and logged. Plugins that do not fit end the start, with a reason.
# Prints "ok NAME" or "not ok NAME: why" lines.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
case ${1:-} in
-h | --help)
  echo "usage: tests/system/plugins.sh [--measure]    --measure: also compares calls per second    example: RPCNET_BUILD=build/debug tests/system/plugins.sh"
  exit 0
  ;;
esac
[ -n "${RPCNET_IN_ENV:-}" ] || exec tools/in-env tests/system/plugins.sh "$@"
# shellcheck source=tests/system/lib/pair.sh
source tests/system/lib/pair.sh
export RPCNET_APP_SOCKET=$work/run/app.sock
measuring=${1:-}
lcores=2
[ -z "$measuring" ] || lcores=1
plugin=$work/trial.so

# configure [PLUGIN...]
configure() {
  local list='' path
  for path in "$@"; do list+="{ path: $path, budget: 250ms }, "; done
  cat >"$work/node.yaml" <<TEXT
node: { run_dir: $work/run }
port: { interface: rn0 }
lcores: { count: $lcores }
tls: { cert: $work/tls/node.crt, key: $work/tls/node.key }
rpc:
  max_item_bytes: 1024
  max_response_bytes: 4000000
  methods: [{ name: never, request_timeout: 200ms }]
plugins: { load: [$list] }
TEXT
}
read -ra plugin_options < <(pkg-config --cflags --libs "$build/meson-private/rpcnet-plugin.pc")
# compile OUTPUT SOURCE
compile() { cc -O2 -Iinclude "$2" "${plugin_options[@]}" -o "$1" && chmod 755 "$1"; }
call() { in_peer timeout 120 "$build/tools/rpcnet-call" --ca "$work/tls/node.crt" 10.77.0.2:8080 "$@" 2>&1; }
cancels() { [ "$(call cancelled '')" = "$1" ]; }

# answers COMMAND...: prints the answers of the service, one line each. A reader waits for the command.
answers() {
  echo "mirror: $(call mirror Ada)"
  echo "error: $(call refuse 4)"
  echo "long error: $(call refuse 996 | cksum)"
  echo "long text: $(call wide 5000 | cksum)"
  echo "large: $(call large 3000000 | wc -c) $(call large 3000000 | cksum)"
  echo "too large: $(call large 5000000), $(call wide 5000000)"
  echo "wrong end: $(call wrong_end '')"
  echo "timeout: $(call never '')"
  within 2 cancels 1 && echo 'the handler learns of the timeout'
  # The reader is late, so the client stops reading, and the service has to wait.
  printf '20000\n3\n' | call --stream lines | { "$@"; cat; } >"$work/lines"
  echo "stream: $(grep -c '^ *[0-9]*$' "$work/lines") $(cksum <"$work/lines")"
  : >"$work/first"
  # shellcheck disable=SC2094 # the second item waits for the answer to the first
  { echo 1 && within 2 test -s "$work/first" && printf '%2000s\n' 1; } | call --stream lines >"$work/first"
  within 2 cancels 2 && echo 'the handler learns of the reset'
}

# measure NAME METHOD
measure() { [ -z "$measuring" ] || echo "# $1, calls/s and p50 in us: $(bench throughput --method "$2" --duration 2 | fields rps p50_us)"; }

# ---- as an application ----

check 'it compiles as a plugin' compile "$plugin" tests/system/programs/plugin_service.c
configure
start_node
"$build/tests/system/plugin-service" 2>"$work/app.log" &
app=$!
check 'the application attaches' within 5 cancels 0
answers sleep 0.3 >"$work/of-app"
sed 's/^/# /' "$work/of-app"
check 'it sends all of a large result' grep -q '^large: 300000[01] ' "$work/of-app"
check 'and all items of a stream' grep -q '^stream: 20003 ' "$work/of-app"
same 'and learns of both cancellations' "$(grep -c '^the handler learns' "$work/of-app")" 2
measure application mirror
kill "$app"
stop_node

# ---- as a plugin ----

configure "$plugin"
start_node
check 'the log names the plugin' grep -q "plugin trial loaded from $plugin: 9 method" "$log"
answers within 2 finds -ge 1 total plugins.held_back >"$work/of-plugin"
check 'the plugin gives the same answers' diff "$work/of-app" "$work/of-plugin"
between 'it had to wait for the reader' "$(total plugins.held_back)" 1 20000
nothing_left() { [ "$(total plugins.in_flight plugins.memory_bytes plugins.misuse)" = 0 ]; }
check 'no call and no memory is left' within 2 nothing_left
measure plugin mirror
measure built-in echo

before=$(total plugins.over_budget)
same 'a slow handler is not stopped' "$(call slow one)" one
overruns() { [ "$(total plugins.over_budget)" = $((before + 1)) ]; }
check 'but counted' within 2 overruns
check 'and logged' within 2 grep -E 'plugin trial: method slow ran for [0-9]{6,7} us, its budget is 250000 us' "$log"

configure "$work/other.so"
ctl reload >/dev/null 2>&1
check 'status shows the plugin, which a reload does not replace' grep -x "plugin  *$plugin, budget 250000 us" <(ctl status)

echo 'no longer a plugin' >"$plugin"
check 'an upgrade tries the copy, too' ctl upgrade
old=$(dataplane)
kill -KILL "$old"
within 5 another dataplane "$old" && within 10 serving
same 'a new data plane gets the file as it was at the start' "$(call mirror Ada)" Ada
stop_node

exported() { nm -D --defined-only "$1" | awk '$2 == "T" && $3 ~ /^(rpcnet|rn)_/ { sub(/@.*/, "", $3); print $3 }' | sort; }
same 'the data plane exports service.h, the functions for setup, and none of its own' \
  "$(exported "$build/dataplane/rpcnet-dataplane" | xargs)" \
  "$({ grep -oE 'rpcnet_call_[a-z_]+\(' include/rpcnet/service.h | tr -d '(' && printf 'rpcnet_app_%s\n' concurrency describe error idempotent stream unary; } | sort -u | xargs)"

# ---- plugins that do not fit ----

bad=$work/bad.so
# refused NAME REASON: the node must end with status 2, and say this about the file.
refused() {
  configure "$bad"
  in_us timeout 60 "$build/control/rpcnetd" --config "$work/node.yaml" >"$log" 2>&1
  same "$1" "$? $(grep -cF "plugin $bad: $2" "$log")" '2 1'
}
# make_bad MAJOR MINOR BODY: a plugin with this ABI and this body of its setup.
make_bad() {
  cat >"$work/bad.c" <<TEXT
#include <rpcnet/plugin.h>
int rpcnet_call_unheard_of(void);
void handler(struct rpcnet_call *c, const void *params, size_t len) {}
static int setup(struct rpcnet_app *app) { $3; }
__attribute__((visibility("default")))
const struct rpcnet_plugin rpcnet_plugin = { sizeof(rpcnet_plugin), $1, $2, "bad", setup };
TEXT
  compile "$bad" "$work/bad.c"
}
refused 'a missing file' 'No such file or directory'
make_bad 2 0 'return 0'
refused 'another major version' 'it was built for ABI 2.0, but this node has ABI 1.3'
make_bad 1 7 'return rpcnet_call_unheard_of()'
refused 'a later minor version' 'it was built for ABI 1.7, but this node has ABI 1.3'
make_bad 1 0 'return rpcnet_call_unheard_of()'
refused 'a missing function' 'undefined symbol: rpcnet_call_unheard_of'
make_bad 1 0 'return rpcnet_app_unary(app, "health", handler)'
refused 'a name that is taken' 'method health: the name is taken by a built-in method'
chmod g+w "$bad"
refused 'a file that others can write' 'others can write it'
chmod g-w "$bad" && chown 12345 "$bad"
refused 'a file of another user' 'it belongs to another user'
rm "$bad"
echo 'int other;' >"$work/bad.c" && compile "$bad" "$work/bad.c"
refused 'a library that is no plugin' 'it has no symbol rpcnet_plugin'

exit $((failures > 0))
