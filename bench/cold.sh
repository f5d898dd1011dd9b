#!/usr/bin/env bash
# pgbench at SCALE (100) on a node with MEMORY (512MB), against PostgreSQL 15 with SHARED_BUFFERS (256MB). Most reads miss the
# servers' caches; the kernel's page cache is not limited. See compare.sh for more options.
set -euo pipefail
cd "$(dirname "$0")/.."
options=(--memory "${MEMORY:-512MB}") pg_options="-c shared_buffers=${SHARED_BUFFERS:-256MB}"
SECONDS_EACH=${SECONDS_EACH:-5}
. bench/compare.sh
for port in "$pg_port" "$dp_port"; do
  echo "$(name "$port"): $(bench "$port" -i -q -s "${SCALE:-100}" 2>&1 | tail -1)"
  bench "$port" -n -t 200 --random-seed 1 >/dev/null
  sql "$port" -c CHECKPOINT
done
same -c 'SELECT aid, abalance FROM pgbench_accounts WHERE aid IN (SELECT aid FROM pgbench_history) ORDER BY aid'
header
for script in select-only tpcb-like; do
  compare $script -b $script
done
same -c 'SELECT (SELECT sum(abalance) FROM pgbench_accounts) - (SELECT sum(delta) FROM pgbench_history)'
