# Puts the pinned source of a library into subprojects; sourced after env.sh, never run.
# The script that sources this file sets name, version and hash, and defines these functions:
#
#   usage                  prints its help
#   from_git, from_cargo   put a source tree into $work/source, or fail
#   pick FROM TO           copies what the build needs from a source tree, or fails
#   source_hash DIR        prints the hash of what pick has copied
# shellcheck shell=bash disable=SC2154

# rn_clone URL TAG [ARG...]: clones only that tag into $work/source.
rn_clone() { GIT_TERMINAL_PROMPT=0 timeout 120 git clone -q --depth 1 --branch "$2" "${@:3}" "$1" "$work/source"; }

# rn_unpack_crate NAME@VERSION DIR: puts that directory of a crate into $work/source.
rn_unpack_crate() {
  # `cargo info` downloads only this crate, not its dependencies.
  # shellcheck disable=SC2016 # expands in the shell that has cargo
  local download='cargo info -q "$1" >/dev/null && cat "${CARGO_HOME:-$HOME/.cargo}"/registry/cache/*/"${1/@/-}.crate"'
  { bash -c "$download" crate "$1" || tools/in-env --interop bash -c "$download" crate "$1" </dev/null; } >"$work/crate" &&
    tar -xzf "$work/crate" -C "$work" "${1/@/-}/$2" && mv "$work/${1/@/-}/$2" "$work/source"
}

# rn_tree_hash DIR: the hash of its C and assembler files, in the order of their names.
rn_tree_hash() {
  (cd "$1" && find . -name '*.[chS]' | LC_ALL=C sort | xargs sha256sum | sha256sum | cut -d ' ' -f 1)
}

# Adds our build file and patches. Unchanged files keep their time, because meson rebuilds
# everything newer than the last build.
add_ours() {
  local ours=subprojects/packagefiles/$name to=subprojects/$name file
  (cd "$ours" && find . -type f) | while read -r file; do
    cmp -s "$ours/$file" "$to/$file" || install -Dm 644 "$ours/$file" "$to/$file"
  done
}

# pick_checked TREE: fills $work/picked, with LF line ends. Fails unless the hash is right.
pick_checked() {
  local found
  rm -rf "$work/picked" && mkdir "$work/picked" || return
  pick "$1" "$work/picked" || { rn_say "$1 is no source tree of $name"; return 1; }
  find "$work/picked" -name '*.[chS]' -exec sed -i 's/\r$//' {} +
  found=$(source_hash "$work/picked")
  [ "$found" = "$hash" ] || { rn_say "this is not $name $version: the hash of its source is $found, not $hash"; return 1; }
}

download_checked() {
  local way
  for way in from_git from_cargo; do
    rm -rf "$work/source"
    { "$way" && pick_checked "$work/source"; } 2>>"$work/log" && return
  done
  cat "$work/log" >&2
  rn_die "neither git nor cargo could get it: name a source tree, as --help explains"
}

# rn_get_source ARG...: all that the script does with its command line.
rn_get_source() {
  local given='' to=subprojects/$name
  case ${1:-} in
  -h | --help) usage; exit 0 ;;
  -*) usage >&2; exit 2 ;;
  ?*) given=$(realpath "$1") ;;
  esac
  cd "$RN_ROOT" || exit
  exec 9>"${TMPDIR:-/tmp}/rpcnet-$name-$(id -u).lock"
  flock 9 # several builds may start at the same time
  if [ -z "$given" ] && [ "$(cat "$to/.version" 2>/dev/null)" = "$version" ]; then
    add_ours
    return
  fi
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  rn_say "getting the source of $name $version"
  if [ -n "$given" ]; then pick_checked "$given" || exit; else download_checked; fi
  rm -rf "$to"
  cp -r "$work/picked" "$to"
  add_ours
  echo "$version" >"$to/.version"
  touch meson.build # builds that were set up without this source look for it again
}
