#!/usr/bin/env bash
# Loads a CSV file of ROWS (2000000) rows by plain COPY, by COPY with an error table and by a pipeline, RUNS (3) times in turn. Prints the
# best times, their ratios, and the node's peak memory. A pipeline's time runs from its first transaction to its last commit.
set -euo pipefail
cd "$(dirname "$0")/.."
options=(--memory "${MEMORY:-1GB}")
. bench/servers.sh
rows=${ROWS:-2000000}
sql 5492 -c "CREATE TABLE t (id bigint PRIMARY KEY, at timestamp, city text, amount numeric(8, 2), note text)" \
  -c "COPY (SELECT i AS id, timestamp '2024-01-01' + i * interval '7 s' AS at, 'city ' || i % 50 AS city, (i % 100000 / 100.0)::numeric(8, 2) AS amount,
    md5(i::text) AS note FROM generate_series(1, $rows) i) TO '$dir/rows.csv' (FORMAT csv, HEADER)"
copy() { sql 5492 -c '\timing' -c "COPY t FROM '$dir/rows.csv' (FORMAT csv, HEADER ${1:-})" | awk '/^Time/ { print $2 / 1000 }'; }
error_table() { copy ', error_table t_errors'; }
pipeline() {
  sql 5492 -c "SELECT datapunk.create_pipeline('p$run', '$dir/rows.csv', 't')" >/dev/null
  sql 5492 -At -c "DO \$\$ BEGIN WHILE (SELECT rows_loaded < $rows AND state = 'running' FROM datapunk.pipelines) LOOP
      PERFORM pg_sleep(0.03); END LOOP; END \$\$" \
    -c "SELECT extract(epoch FROM now() - min(started)) FROM datapunk.copy_history WHERE pipeline = 'p$run'"
  sql 5492 -c "SELECT datapunk.drop_pipeline('p$run')" >/dev/null
}
for run in $(seq "${RUNS:-3}"); do
  for way in ${WAYS:-copy error_table pipeline}; do
    sql 5492 -c 'TRUNCATE t' -c CHECKPOINT
    echo "$way $($way)"
    [ "$(sql 5492 -Atc 'SELECT count(*) FROM t')" = "$rows" ]
  done
done | sort -k1,1 -k2n | awk '!seen[$1]++ { if (!first) first = $2; printf "%-12s %6.2f s  %.2f times the speed of the first\n", $1, $2, first / $2 }'
grep VmHWM "/proc/$node/status"
