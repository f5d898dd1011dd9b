#!/usr/bin/env bash
# An application's pages over a table with random uuid keys, which fits the memory of both servers, against PostgreSQL 18.
# Most fetch 750 rows by a secondary index. The last row is the first second of counts after a third of the table was updated.
# See compare.sh for the options.
set -euo pipefail
cd "$(dirname "$0")/.."
. test/install.sh
pg=$(conda pg18 postgresql=18)
options=(--memory "${MEMORY:-4GB}") pg_options="-c shared_buffers=${SHARED_BUFFERS:-1GB}"
. bench/compare.sh
for port in "$pg_port" "$dp_port"; do sql "$port" -f bench/pages/load.sql -c 'VACUUM ANALYZE issues' -c CHECKPOINT; done
header
for name in page grouped-count newest; do compare "$name" -f "bench/pages/$name.pgbench"; done
for _ in $(seq 0 "${ROUNDS:-2}"); do
  for port in "$pg_port" "$dp_port"; do
    sql "$port" -c 'UPDATE issues SET priority = (priority + 1) % 4 WHERE number % 3 = 0'
    SECONDS_EACH=1 measure "$port" -f bench/pages/count.pgbench
    settle "$port"
  done
done >"$dir/rounds"
summarize updated-count
same -c "SELECT project, state, count(*), sum(priority), min(title) FROM issues WHERE project IN (7, 8) GROUP BY 1, 2 ORDER BY 1, 2"
