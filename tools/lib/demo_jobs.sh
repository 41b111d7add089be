# tools/demo --jobs: builds what demo_jobs.py needs, and runs it. Sourced by tools/demo.
# shellcheck shell=bash

# demo_jobs [JSON FILE]. The image of a node has no Python, so all runs in the environment of the tests.
demo_jobs() {
  local module=sdk/python/_native.abi3.so file=${1:+$(realpath -m -- "$1")}
  if [ -z "${RPCNET_BUILD:-}" ]; then
    rn_say 'building (the first time takes some minutes)'
    tools/in-env true </dev/null
    rn_build release programs
    # build/release lacks the module if it was set up without Python's headers.
    if grep -qF "$module" build/release/build.ninja; then rn_build release "$module"; else rn_build clang "$module"; fi
  fi
  RPCNET_DOCKER_ARGS="--network none ${RPCNET_DOCKER_ARGS:-}" \
    exec tools/in-env ${file:+--file "$file"} python3 tools/lib/demo_jobs.py ${file:+--json "$file"}
}
