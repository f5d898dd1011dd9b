#!/usr/bin/env bash
# Times every built-in function, operator, cast, aggregate and window function on ROWS (1000000) rows, against DuckDB and PostgreSQL 15.
# The arguments are those of bench/duckdb/sweep: -only REGEXP, -common, -brief.
set -euo pipefail
cd "$(dirname "$0")/.."
export TZ=UTC PGTZ=UTC
pg_options='-c shared_buffers=1GB -c work_mem=256MB'
. bench/servers.sh
source=bench/duckdb/sweep
(cd $source && go build -o "$dir/sweep" .)
sql "$dp_port" -v rows="${ROWS:-1000000}" -f $source/rows.sql >"$dir/t.tsv"
head -n 32768 "$dir/t.tsv" >"$dir/small.tsv"
echo 'CREATE TYPE jsonb AS json; CREATE MACRO date_bin(stride, t, origin) AS time_bucket(stride, t, origin);' >"$dir/duckdb.sql"
for table in t small; do
  schema=$(sed "s/TABLE t /TABLE $table /" $source/schema.sql)
  for port in "$pg_port" "$dp_port"; do sql "$port" -c "$schema" -c "\\copy $table FROM '$dir/$table.tsv'" -c "VACUUM ANALYZE $table"; done
  sql "$dp_port" -c "ALTER TABLE $table SET (datapunk.columnar = on)" -c "VACUUM $table" -c CHECKPOINT
  echo "$schema COPY $table FROM '$dir/$table.tsv' (delimiter '\t', header false, quote '', nullstr '\N');" >>"$dir/duckdb.sql"
done
"$dir/sweep" -datapunk "host=$dir port=$dp_port user=postgres" -postgres "host=$dir port=$pg_port user=postgres" -duckdb "$dir/duckdb.sql" "$@"
