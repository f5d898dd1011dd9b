#!/usr/bin/env bash
# The queries of bench/apps on two nodes: one with the designed indexes, one with datapunk.auto_index = create instead. Fails if answers
# differ or the second takes over 1.5 times as long. RUNS (5) of each query; the nodes listen on PORT (5491) and the next.
set -euo pipefail
cd "$(dirname "$0")/.."
dir=$(mktemp -d) first=${PORT:-5491} nodes=() urls=()
trap 'kill "${nodes[@]}"; wait; rm -rf "$dir"' EXIT
for port in "$first" $((first + 1)); do
  "${DATAPUNK:-bin/datapunk}" start --data "$dir/$port" --listen "127.0.0.1:$port" 2>"$dir/$port.log" &
  nodes+=($!) urls+=("host=127.0.0.1 port=$port user=postgres dbname=postgres")
  for _ in $(seq 100); do pg_isready -q -h 127.0.0.1 -p "$port" && break; sleep 0.1; done
done
go run ./bench/apps -load -autoindex -runs "${RUNS:-5}" "${urls[@]}"
