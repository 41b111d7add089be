# Turns the output of a peer's program into the result lines of tests/interop/run. Sourced from the root
# of the tree, under set -euo pipefail. The caller sets results, a file that collects the lines.
# shellcheck shell=bash
# shellcheck disable=SC2154 # results is the caller's

# tell LIST: reads a program's result lines and prints them with LIST/ before the name. When the
# published crate is tested, skips the cases in known-limits. Adds to results.
# Other lines go to stderr in one piece, or a result could land between a text and its newline.
tell() {
  local limits=/dev/null
  case ${real:-$1} in 1 | client) limits=tests/interop/known-limits ;; esac
  awk -v list="$1" -v limits="$limits" -v run="${repeat_with:-}" -v options="${repeat_options:-}" '
    BEGIN { while ((getline line < limits) > 0) { name = line; sub(/ .*/, "", name); sub(/^[^ ]* +/, "", line); why[name] = line } }
    /^ok / { print "ok " list "/" $2; fflush(); next }
    /^skip / { print "skip " list "/" substr($0, 6); fflush(); next }
    /^not ok / {
      name = $3; sub(/:.*/, "", name); name = list "/" name
      if (name in why) print "skip " name ": " why[name]
      else print "not ok " list "/" substr($0, 8) (run == "" ? "" : "\n# repeat: " run " " name options)
      fflush(); next
    }
    /^# repeat: / { next } # the program needs a network and peers, which tests/interop/run gives it
    { printf "%s", $0 "\n" > "/dev/stderr" }' | tee -a "$results"
}

# told LIST COMMAND...: runs a program, and tells its results. Status 1 is in order after a case that
# failed. Any other end but 0, or no result at all, is a failure of its own.
told() {
  local name=$1 out status=0
  shift
  out=$(mktemp)
  "$@" </dev/null 2>&1 | tee "$out" | tell "$name" || status=${PIPESTATUS[0]}
  if [ "$status" != 0 ] && { [ "$status" != 1 ] || ! grep -q '^not ok ' "$out" || grep -q '^Traceback' "$out"; }; then
    echo "not ok program: it ended with $status: $(tail -n 1 "$out")" | tell "$name"
  elif ! grep -Eq '^(ok |not ok |skip |# none of these cases)' "$out"; then
    echo 'not ok program: it reported nothing' | tell "$name"
  fi
  rm -f "$out"
}
