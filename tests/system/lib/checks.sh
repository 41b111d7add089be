# shellcheck shell=bash
# Shared by the programs of tests/system: a work directory, verdicts, waiting. Sourced from the root
# of the tree. Everything started in the background ends with the program.

work=$(mktemp -d)
chmod 755 "$work"
log=$work/log # the tested program's log; its end is shown when a check fails
failures=0
patience=0 # above 0: `within` waits this many times as long, by the clock

# shellcheck disable=SC2317 # the trap calls it
cleanup() {
  local pids
  mapfile -t pids < <(jobs -p)
  kill "${pids[@]}" 2>/dev/null
  within 10 gone "${pids[@]}" || kill -KILL "${pids[@]}"
  wait 2>/dev/null
  rm -rf "$work"
}
trap cleanup EXIT

# verdict NAME STATUS WHY
verdict() {
  if [ "$2" = 0 ]; then
    echo "ok $1"
  else
    echo "not ok $1: $3"
    failures=$((failures + 1))
    sed 's/^/  | /' "$log" 2>/dev/null | tail -n 30
  fi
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

# within SECONDS COMMAND...: repeats it until it succeeds.
within() {
  local tries=$(($1 * 50)) end=$((SECONDS + $1 * patience))
  shift
  while ! "$@"; do
    tries=$((tries - 1))
    if [ "$patience" = 0 ]; then [ "$tries" -gt 0 ]; else [ "$SECONDS" -lt "$end" ]; fi || return 1
    sleep 0.02
  done
}

gone() { ! kill -0 "$@" 2>/dev/null; } # true if all of these PIDs are gone
now_ms() { date +%s%3N; }
