#!/usr/bin/env bash
# Time series: ROWS (2000000) readings of 100 devices over eight days. First COPY into a hypertable, against PostgreSQL with daily
# partitions that exist already; both have an index on the time. Then bucket queries against DuckDB (bench/duckdb.sh).
set -euo pipefail
cd "$(dirname "$0")/.."
DATA=$(mktemp -d)
trap 'rm -rf "$DATA"' EXIT
(
  . bench/servers.sh
  n=${ROWS:-2000000}
  sql "$dp_port" -c "COPY (SELECT timestamp '2024-01-01' + g * (interval '191 hours' / $n), g % 100, abs(hashint4(g) % 10000) / 100.0,
    abs(hashint4(-g) % 6400) / 100.0, g % 977 FROM generate_series(1, $n) g) TO STDOUT" >"$DATA/readings.tsv"
  sql "$pg_port" -c "$(sed 's/;/ PARTITION BY RANGE (ts)/' bench/timeseries/schema.sql)" -c 'CREATE INDEX ON readings (ts DESC)'
  for d in $(seq 8); do sql "$pg_port" -c "CREATE TABLE readings_$d PARTITION OF readings FOR VALUES FROM ('2024-01-$d') TO ('2024-01-$((d + 1))')"; done
  sql "$dp_port" -f bench/timeseries/schema.sql -f bench/timeseries/hypertable.sql >/dev/null
  times=()
  for port in "$pg_port" "$dp_port"; do
    start=$(date +%s%N) used=$(cpu "$port")
    sql "$port" -c "\\copy readings from '$DATA/readings.tsv'"
    times+=($((($(date +%s%N) - start) / 1000000)))
    [ "$(sql "$port" -Atc 'SELECT count(*) FROM readings')" = "$n" ]
    echo "$(name "$port"): COPY ${times[-1]} ms, CPU with a count $((10 * ($(cpu "$port") - used))) ms"
  done
  awk "BEGIN { printf \"ingest %.2fx\\n\", ${times[0]} / ${times[1]} }"
)
DATA=$DATA SUITE=timeseries bench/duckdb.sh
