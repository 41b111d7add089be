#!/usr/bin/env bash
# pip installs the Python package outside the tree, and its examples talk through rpcnetd --dev.
set -euo pipefail
# shellcheck source=tools/lib/env.sh
source "$(dirname "$0")/../../tools/lib/env.sh"

usage() {
  cat <<'TEXT'
usage: tests/package/python.sh [CASE...]

Each case makes a new virtual environment outside the tree. The cases, by default all:

  here     the wheel of tools/wheel, with this machine's own python3: Debian 12, for example
  wheel    the same wheel on Debian 13
  missing  pip install git+file:// on a Debian 13 that lacks packages names them
  git      pip install git+file:// on Debian 13. It installs the last commit, and downloads what that needs

environment:
  RPCNET_BUILD  has the node (default: build/release)
  RPCNET_WHEEL  a wheel of the tree that is used as it is

example: tests/package/python.sh here wheel
TEXT
}

cd "$RN_ROOT"
rpcnetd=$RN_ROOT/${RPCNET_BUILD:-build/release}/control/rpcnetd
repository=git+file://$(git rev-parse --path-format=absolute --git-common-dir)@$(git rev-parse HEAD)

# Makes the directory work, with the virtual environment, and a place for the files of rpcnetd --dev.
begin() {
  work=$(mktemp -d)
  trap 'touch "$work/end"; wait; rm -rf "$work"' EXIT
  mkdir -m 700 "$work/run" "$work/state"
  export XDG_RUNTIME_DIR=$work/run XDG_STATE_HOME=$work/state
  cd "$work"
  python3 -m venv venv
}

# until_end COMMAND...: runs it until the file `end` exists. A container does not get this script's signals.
until_end() {
  "$@" &
  while [ ! -e "$work/end" ]; do sleep 0.2; done
  kill $! && wait $!
}

# patiently TEXT COMMAND...: repeats the command until it prints the text, while the node and the service start.
patiently() {
  local end=$((SECONDS + 300)) got
  until got=$("${@:2}" 2>&1) && [ "$got" = "$1" ]; do
    [ $SECONDS -lt $end ] || rn_die "${*:2} printed: $got; $(tail ./*.log)"
    sleep 0.5
  done
}

# talks PORT: the examples, and the typed ones with the rpcnet-gen that pip has installed.
talks() {
  export RPCNET_DEV="$1"
  cp "$RN_ROOT"/examples/python/{greeter,greet,kv_server,kv_client}.py "$RN_ROOT/examples/kv.rpc.rs" .
  sed -i "s/:8080/:$1/" greet.py
  venv/bin/rpcnet-gen --lang python --input kv.rpc.rs --output . >/dev/null
  patiently '' grep -q 'status page' node.log
  until_end venv/bin/python greeter.py >greeter.log 2>&1 &
  until_end venv/bin/python kv_server.py >kv.log 2>&1 &
  patiently 'Hello, Ada!' venv/bin/python greet.py
  patiently 'a=b v1' venv/bin/python kv_client.py "localhost:$1" put a b
  patiently '' venv/bin/python -c 'import ssl, rpcnet, importlib.resources as r; assert r.files("rpcnet").joinpath("py.typed").is_file()'
  echo "# $(sed -n 's/^PRETTY_NAME=//p' /etc/os-release), $(venv/bin/python -V), $(getconf GNU_LIBC_VERSION): Hello, Ada!"
}

# installs WHAT: in the environment, which has a network of its own.
installs() {
  begin
  venv/bin/pip install "$1" >pip.log 2>&1 || rn_die "$(tail -n 30 pip.log)"
  until_end "$rpcnetd" --dev --listen 8080 >node.log 2>&1 &
  talks 8080
}

# The node needs Debian 13, so it runs in the environment, with this machine's loopback addresses.
case_here() {
  local ports
  begin
  venv/bin/pip install --quiet --no-index "$RPCNET_WHEEL"
  read -ra ports < <(python3 -c 'import socket; s = [socket.create_server(("127.0.0.1", 0)) for _ in "ab"]; print(*(x.getsockname()[1] for x in s))')
  RPCNET_DOCKER_ARGS="--network host -v $work:$work" "$RN_ROOT/tools/in-env" env "work=$work" "XDG_RUNTIME_DIR=$work/run" "XDG_STATE_HOME=$work/state" \
    bash -c "$(declare -f until_end); until_end \"\$@\"" node setpriv --reuid="$(id -u)" "$rpcnetd" --dev --listen "${ports[0]}" --http "${ports[1]}" </dev/null >node.log 2>&1 &
  talks "${ports[0]}"
}

case_wheel() { installs "$RPCNET_WHEEL"; }
case_git() { installs "$repository"; }

# The headers are hidden in a mount namespace of pip's own.
case_missing() {
  begin
  mkdir empty
  echo '#error missing' >broken
  # shellcheck disable=SC2016 # expands in that shell
  ! unshare --mount sh -ec 'mount --bind broken /usr/include/yyjson.h; mount --bind empty /usr/share/cargo/registry; mount --bind empty /usr/include/openssl
    venv/bin/pip install "$0"' "$repository" >pip.log 2>&1 || rn_die 'it was installed'
  grep -m 1 'apt install librust-syn-dev libssl-dev libyyjson-dev$' pip.log | sed 's/^ */# /' || rn_die "$(tail -n 30 pip.log)"
}

case ${1:-} in
-h | --help) usage; exit 0 ;;
--inside) "case_$2"; exit ;;
'') set -- here wheel missing git ;;
esac

status=0
for name; do
  place=(tools/in-env)
  case $name in
  here) place=() ;;&
  here | wheel) RPCNET_WHEEL=$(realpath "${RPCNET_WHEEL:-$(tools/wheel build/wheel/out)}") && export RPCNET_WHEEL ;;
  git | missing) ;;
  *) usage >&2; exit 2 ;;
  esac
  if "${place[@]}" tests/package/python.sh --inside "$name" </dev/null; then echo "ok $name"; else echo "not ok $name"; status=1; fi
done
exit $status
