# tools/demo --mixed: a director and three workers on the published Rust crate. Sourced by
# tools/demo, which has the variables and functions used here.
# shellcheck shell=bash disable=SC2154

demo_mixed() {
  local way
  local -A target=([forwarded]=172.28.83.10:8080 [straight]=172.28.83.11:8080)
  for way in forwarded straight; do
    rn_say "$way: one call at a time, 64 outstanding on one connection, one stream with 256 items ahead"
    run "$way-latency" latency "${target[$way]}" --duration 2 --quiet
    run "$way-throughput" throughput "${target[$way]}" --duration "$seconds" --warmup 1 --quiet
    run "$way-stream" throughput "${target[$way]}" --stream --outstanding 256 --duration 2 --quiet
  done
  table demo_mixed_table.py
  printf '\nrpcnetctl workers\n\n'
  ctl mixed-director workers
  cat <<'NEXT'

What to try next
  tools/topology up mixed                              keep them running, the director at 172.28.83.10:8080
  docs/operations/cluster.md                           the same with a worker of your own
NEXT
}
