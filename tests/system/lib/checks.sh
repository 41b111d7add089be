# shellcheck shell=bash
# Shared by the programs of tests/system: a work directory, verdicts, waiting. Sourced from the root
# of the tree. Everything started in the background ends with the program.
#
# No verdict depends on the machine's speed, unless RPCNET_TIMED is set, as in the suite long.

work=$(mktemp -d)
chmod 755 "$work"
log=$work/log # the tested program's log; its end is shown when a check fails
failures=0
patience=1 # `within` waits this many times as long
declare -A told_checks=()
program_arguments=("$@")
mapfile -t wanted_checks < <(printf %s "${RPCNET_CASES:-}") # patterns, from tools/test
unset RPCNET_CASES

# timed COMMAND...: runs it only if claims about speed are checked.
timed() { [ -z "${RPCNET_TIMED:-}" ] || "$@"; }
# if_timed THEN ELSE: prints one of them.
if_timed() { if [ -n "${RPCNET_TIMED:-}" ]; then echo "$1"; else echo "$2"; fi; }
slack_s=$(if_timed 1 60)

# shellcheck disable=SC2317 # the trap calls it
cleanup() {
  local pids
  mapfile -t pids < <(jobs -p)
  kill "${pids[@]}" 2>/dev/null
  slack_s=0 within 10 gone "${pids[@]}" || kill -KILL "${pids[@]}"
  wait 2>/dev/null
  rm -rf "$work"
}
trap cleanup EXIT

# keep_evidence NAME: copies the files of $work, and prints the command that repeats the check. A program
# can define collect_evidence, to put more files there first. tests/harness/evidence.py does this for Python.
keep_evidence() {
  local program=${0##*/} name=${1//[^A-Za-z0-9_.-]/_} kept settings='' check=" ${1@Q}"
  # The name would stop the program at an earlier check, or look like an option.
  [[ -z ${told_checks[$1]:-} && $1 != -* ]] || check=''
  ! declare -F collect_evidence >/dev/null || collect_evidence >/dev/null 2>&1
  kept=build/test/failed/${program%.sh}
  if mkdir -p "$kept" && kept=$(mktemp -d "$kept/${name:0:80}.XXXXXXXX") && chmod 755 "$kept"; then
    (cd "$work" && find . -xdev -type f ! -perm /111 -size -16M -exec cp --parents -t "$OLDPWD/$kept" {} + 2>/dev/null)
    echo "# kept: $kept"
  fi
  [ -z "${RPCNET_TIMED:-}" ] || settings='RPCNET_TIMED=1 '
  echo "# repeat: ${settings}tools/test --build ${RPCNET_BUILD:-build/release} ${0#"$PWD"/}$check${program_arguments[*]:+ -- ${program_arguments[*]@Q}}"
}

# is_wanted NAME: true if tools/test has asked for all checks, or for this one. A name is wanted only once.
is_wanted() {
  local i
  [ ${#wanted_checks[@]} != 0 ] || return 0
  for i in "${!wanted_checks[@]}"; do
    [ "$1" != "${wanted_checks[i]}" ] || { unset 'wanted_checks[i]' && last_check=$((${#wanted_checks[@]} == 0)); return 0; }
    # shellcheck disable=SC2053 # it is a pattern
    [[ $1 != ${wanted_checks[i]} ]] || return 0
  done
  return 1
}

# verdict NAME STATUS WHY. Checks build on each other, so those before a wanted one run too, and count if they fail.
verdict() {
  local last_check=0 line="ok $1"
  is_wanted "$1" || line="# left out: $1"
  if [ "$2" = 0 ]; then
    echo "$line"
  else
    echo "not ok $1: $3"
    failures=$((failures + 1))
    sed 's/^/  | /' "$log" 2>/dev/null | tail -n 30
    keep_evidence "$1"
  fi
  told_checks[$1]=1
  [ $last_check = 0 ] || exit $((failures > 0))
}

# check NAME COMMAND...: ok if the command succeeds; otherwise its output is the reason.
check() {
  local name=$1 status
  shift
  "$@" >"$work/why"
  status=$?
  verdict "$name" $status "$* -> $(head -c 2000 "$work/why")"
}

# same NAME FOUND WANTED
same() {
  [ "$2" = "$3" ]
  verdict "$1" $? "found '$2', wanted '$3'"
}

# between NAME FOUND MIN MAX
between() {
  [ -n "$2" ] && [ "$2" -ge "$3" ] && [ "$2" -le "$4" ]
  verdict "$1" $? "found '$2', wanted $3 to $4"
}

# within SECONDS COMMAND...: repeats it until it succeeds. The seconds are a claim about speed:
# without RPCNET_TIMED it waits a minute more, which only ends a hang.
within() {
  local end=$((SECONDS + $1 * patience + slack_s))
  shift
  until "$@"; do
    [ "$SECONDS" -lt "$end" ] || return 1
    sleep 0.02
  done
}

# finds TEST WANTED COMMAND...: compares its output, which it keeps in the caller's variable found.
finds() { found=$("${@:3}") && [ -n "$found" ] && test "$found" "$1" "$2"; }

# becomes NAME WANTED COMMAND...: as `same`, but waits until the command prints that.
becomes() {
  local found
  within 5 finds '=' "${@:2}"
  same "$1" "$found" "$2"
}

# reaches NAME MIN MAX COMMAND...: as `between`, but waits until the command prints at least MIN.
reaches() {
  local found
  within 10 finds -ge "$2" "${@:4}"
  between "$1" "$found" "$2" "$3"
}

gone() { ! kill -0 "$@" 2>/dev/null; } # true if all of these PIDs are gone
now_ms() { date +%s%3N; }
