#!/usr/bin/env bash
# The kinds of load and queries of the Time Series Benchmark Suite (DevOps, cpu-only), beside the TimescaleDB at TIMESCALEDB_URL, while
# compression, retention and refresh policies run on both (bench/tsbs). It fails if the answers differ.
#   HOSTS (200) report every ten seconds. HOURS (24, a multiple of 12) are recent, as many are compressed, and 12 more expire.
#   HOSTS=20 HOURS=12 BUDGET=200ms is a short run.
#   ONLY      a regular expression for the kinds, such as 'lastpoint|upsert.*compressed'; the load always runs
#   BUDGET    the time for the queries of each kind (2s); WORKERS (4) connections load
#   DATABASE  a database that is kept on both servers, and loaded only if it is new; needs DATAPUNK_URL, a running node
# Start TimescaleDB on this machine with the settings of timescaledb-tune, and MEMORY (4GB) for it too:
#   shared_buffers=1GB max_wal_size=4GB wal_buffers=16MB max_worker_processes=32
set -euo pipefail
cd "$(dirname "$0")/.."
[ -n "${TIMESCALEDB_URL:-}" ] || { echo 'skipped: set TIMESCALEDB_URL'; exit; }
dir=$(mktemp -d) node= dp_port=${dp_port:-5492}
trap '[ -z "$node" ] || { kill "$node" && wait; } 2>/dev/null; rm -rf "$dir"' EXIT
go build -o "$dir/tsbs" ./bench/tsbs
if [ -z "${DATAPUNK_URL:-}" ]; then
  "${DATAPUNK:-bin/datapunk}" start --data "$dir/dp" --listen "127.0.0.1:$dp_port" --socket '' --memory "${MEMORY:-4GB}" 2>"$dir/dp.log" &
  node=$! DATAPUNK_URL=postgres://postgres@127.0.0.1:$dp_port/postgres
  for _ in $(seq 200); do pg_isready -q -d "$DATAPUNK_URL" && break; sleep 0.05; done
fi
"$dir/tsbs" -hosts "${HOSTS:-200}" -hours "${HOURS:-24}" -only "${ONLY:-}" -budget "${BUDGET:-2s}" -workers "${WORKERS:-4}" \
  -database "${DATABASE:-}" "$TIMESCALEDB_URL" "$DATAPUNK_URL"
