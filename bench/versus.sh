#!/usr/bin/env bash
# versus.sh OLD NEW: pgbench against two binaries at the same time, so that both meet the same noise. Prints NEW's CPU time per transaction
# relative to OLD's: the median and quartiles of ROUNDS (12) rounds.
set -euo pipefail
dir=$(mktemp -d) nodes=()
trap 'kill "${nodes[@]}"; wait; rm -rf "$dir"' EXIT
export PGHOST=$dir PGUSER=postgres PGDATABASE=postgres
for i in 1 2; do
  "${!i}" start --data "$dir/$i" --listen "127.0.0.1:548$i" --socket "$dir" 2>"$dir/log$i" &
  nodes[i]=$!
  until pg_isready -qp "548$i"; do kill -0 $!; sleep 0.1; done
  pgbench -p "548$i" -iqs 2 2>/dev/null
done
cpu() { awk '{ ns += $1 } END { printf "%.0f", ns }' "/proc/${nodes[$1]}"/task/*/schedstat; }
run() {
  local before count
  before=$(cpu "$1")
  count=$(pgbench -p "548$1" -n -c 4 -T 2 -b "$script" -M "$mode" | awk '/actually processed/ { print $NF }')
  echo $((($(cpu "$1") - before) / count)) >"$dir/result$1"
}
for script in select-only tpcb-like; do
  for mode in simple prepared; do
    for _ in $(seq "${ROUNDS:-12}"); do
      run 1 & run 2
      wait $!
      paste "$dir"/result[12] | awk '{ print $2 / $1 }'
    done | sort -n | awk -v name="$script $mode" '{ x[NR] = $1 }
      END { printf "%-22s %.3f (%.3f to %.3f)\n", name, (x[int((NR + 1) / 2)] + x[int(NR / 2) + 1]) / 2, x[int(NR / 4) + 1], x[NR - int(NR / 4)] }'
  done
done
