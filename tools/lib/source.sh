# Puts the pinned source of a library into subprojects; sourced after env.sh, never run.
# The script that sources this file sets name, version, title, hash and inside (the directory of a
# source tree that pick reads), and defines these functions:
#
#   usage                  prints its help
#   from_git, from_cargo   put a source tree into $work/source, or fail
#   pick TO                copies what the build needs from the current directory, or fails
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

# rn_tree_hash DIR: the hash of its C and assembler files and templates of headers, in the order of their names.
rn_tree_hash() {
  (cd "$1" && find . -name '*.[chS]' -o -name '*.h.in' | LC_ALL=C sort | xargs sha256sum | sha256sum | cut -d ' ' -f 1)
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
  (cd "$1/$inside" && pick "$work/picked") || { rn_say "$1 is no source tree of $name"; return 1; }
  find "$work/picked" -type f -exec sed -i 's/\r$//' {} +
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
  rn_die "neither git nor cargo could get it: supply an archive or a source tree, as --help explains"
}

# unpack_checked ARCHIVE: the hash is that of the files, so any archive of the right source will do.
unpack_checked() {
  mkdir "$work/source" && tar -xf "$1" -C "$work/source" --strip-components 1 --no-same-owner && pick_checked "$work/source" ||
    rn_die "$1 cannot be used: replace it or delete it"
}

# write_archive: packs what the build needs, after it has checked that again. The same source gives the same bytes.
write_archive() {
  local top=$name-$version
  mkdir -p "$work/ours/$inside" "$work/$top/$inside" "${archive%/*}"
  cp -r "subprojects/$name/." "$work/ours/$inside"
  pick_checked "$work/ours" || rn_die "subprojects/$name has been changed: delete it"
  cp -r "$work/picked/." "$work/$top/$inside"
  tar -cC "$work" --sort=name --mtime=@0 --owner=0 --group=0 --numeric-owner --mode=u=rwX,go=rX "$top" | gzip -n >"$work/archive"
  install -m 644 "$work/archive" "$archive"
  echo "$archive"
}

# get_source TREE OFFLINE: both may be empty.
get_source() {
  local to=subprojects/$name
  if [ -z "$1" ] && [ "$(cat "$to/.version" 2>/dev/null)" = "$version" ]; then
    add_ours
    return
  fi
  [ -w subprojects ] || rn_die "cannot write to $RN_ROOT/subprojects: run tools/$name once as the owner of this tree"
  rn_say "getting the source of $name $version"
  if [ -n "$1" ]; then
    pick_checked "$1" || exit
  elif [ -e "$archive" ]; then
    unpack_checked "$archive"
  elif [ -n "$2" ]; then
    rn_die "$archive is missing, and nothing may be downloaded. tools/$name --archive makes it"
  else
    download_checked
  fi
  rm -rf "$to"
  cp -r "$work/picked" "$to"
  add_ours
  echo "$version" >"$to/.version"
  touch meson.build # builds that were set up without this source look for it again
}

# rn_get_source ARG...: all that the script does with its command line.
rn_get_source() {
  local given='' offline='' archive=subprojects/packagecache/$name-$version.tar.gz
  case ${1:-} in
  -h | --help) usage; exit 0 ;;
  --version) echo "$title"; exit 0 ;;
  --offline) offline=1 ;;
  --archive) ;;
  -*) usage >&2; exit 2 ;;
  ?*) given=$(realpath "$1") ;;
  esac
  cd "$RN_ROOT" || exit
  exec 9>"${TMPDIR:-/tmp}/rpcnet-$name-$(id -u).lock"
  flock 9 # several builds may start at the same time
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  get_source "$given" "$offline"
  [ "${1:-}" != --archive ] || write_archive
}
