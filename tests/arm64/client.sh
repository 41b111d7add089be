#!/usr/bin/env bash
# librpcnet for ARM64, under qemu-user, calls a node on x86-64 with each cipher suite.
# Prints "ok NAME" or "not ok NAME: why" lines.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/arm64/lib.sh
source tests/arm64/lib.sh
enter '' '' tools/rpcnet-call "$@"
# shellcheck source=tests/system/lib/pair.sh
source tests/system/lib/pair.sh
patience=10

# call TEXT [OPTION OF QEMU...]
call() { in_peer "${emulator[@]}" "${@:2}" "$arm/tools/rpcnet-call" --ca "$work/tls/node.crt" --timeout 120 10.77.0.2:8080 echo "$1" 2>&1; }

long=$(seq -s , 20000)
for suite in AES_128_GCM_SHA256 AES_256_GCM_SHA384 CHACHA20_POLY1305_SHA256; do
  printf '%s\n' "node: { run_dir: $work/run }" 'port: { interface: rn0 }' \
    "tls: { cert: $work/tls/node.crt, key: $work/tls/node.key, cipher_suites: [TLS13_$suite] }" >"$work/node.yaml"
  check "$suite: the node starts" start_node
  same "$suite: a small call" "$(call hello)" hello
  same "$suite: a call of many packets" "$(call "$long" | cksum)" "$(cksum <<<"$long")"
  stop_node
done

# All of QEMU's processors have AES, so a library hides their features.
echo 'unsigned long getauxval(unsigned long type) { return 0; }' | aarch64-linux-gnu-gcc -shared -xc -o "$work/plain.so" -
check 'a processor without AES is refused' grep 'no AES instructions' <<<"$(call hello -E "LD_PRELOAD=$work/plain.so")"
[ "$failures" = 0 ]
