#!/usr/bin/env bash
# Column segments under --memory 1GB, in the PARTS that are named (all):
#   size     ROWS (3000000) regular and noisy readings, compressed with an index on the time, against DuckDB's Parquet with zstd, in the
#            same order or in that of time, whichever is smaller
#   changes  a GROUP BY after 2 % of ROWS were updated, against the unchanged table: the first scans, and the median of nine
#   scale    the time to load, compress and query each of SIZES (10000000 100000000) readings, in daily partitions of 2,500,000
set -euo pipefail
cd "$(dirname "$0")/.."
options=(--memory 1GB)
. bench/servers.sh
export PGTZ=UTC
rows=${ROWS:-3000000}
run() { sql "$dp_port" -At "${@/#/--command=}"; }
millis() { sql "$dp_port" -At -c '\timing' -c "$1" | awk '/^Time:/ { print $2 }'; }
columns='ts timestamp NOT NULL, device int, temperature float8, humidity float8, status int'
declare -A values=(
  [regular]="timestamp '2024-01-01' + g / 100 * interval '3456 ms', g % 100, 20 + (g / 6000 + g % 100) % 50 / 10.0, 40 + g / 100000 % 20, 0"
  [noisy]="timestamp '2024-01-01' + g / 100 * interval '3456 ms' + abs(hashint8(g) % 1000) * interval '1 ms', g % 100,
    round(20 + 5 * sin(g / 400000.0 + g % 100)::numeric + hashint8(-g) % 100 / 100.0, 2), abs(hashint8(g + 7) % 6400) / 100.0, abs(hashint8(3 * g) % 200) / 197")
load() { # table, values, rows
  run "CREATE TABLE $1 ($columns) PARTITION BY RANGE (ts) WITH (datapunk.auto_partition = '1 day', datapunk.segmentby = device, datapunk.orderby = 'ts DESC');
    CREATE INDEX ON $1 (ts DESC)"
  for from in $(seq 0 500000 $(($3 - 1))); do run "INSERT INTO $1 SELECT ${values[$2]} FROM generate_series($from::bigint, least($from + 500000, $3) - 1) g"; done
}
compress() { for p in $(run "SELECT relid FROM pg_partition_tree('$1') WHERE isleaf"); do run "ALTER TABLE $p SET (datapunk.compressed = on)"; done; }
bytes() { run CHECKPOINT "SELECT sum(pg_$2_size(relid)) FROM pg_partition_tree('$1') WHERE isleaf"; }

size() {
  (cd bench/duckdb && go build -o "$dir/duckdb" .)
  for kind in regular noisy; do
    load "$kind" "$kind" "$rows"
    before=$(bytes "$kind" total_relation)
    sql "$dp_port" -c "COPY (TABLE $kind) TO STDOUT" >"$dir/$kind.tsv"
    compress "$kind"
    echo "CREATE TABLE $kind ($columns)" >"$dir/schema.sql"
    echo "COPY (FROM $kind ORDER BY device, ts DESC) TO '$dir/a.parquet' (COMPRESSION zstd);
      COPY (FROM $kind ORDER BY ts) TO '$dir/b.parquet' (COMPRESSION zstd)" >"$dir/write.sql"
    "$dir/duckdb" -schema "$dir/schema.sql" -rows "$dir" <<<"$dir/write.sql" >/dev/null
    parquet=$(stat -c %s "$dir"/[ab].parquet | sort -n | head -1) after=$(bytes "$kind" total_relation)
    awk "BEGIN { printf \"$kind: rows %.1f MB, compressed %.2f MB (index %.2f), Parquet %.2f MB: %.2f of its size\n\",
      $before / 1e6, $after / 1e6, $(bytes "$kind" indexes) / 1e6, $parquet / 1e6, $after / $parquet }"
    run "DROP TABLE $kind"
  done
}

changes() {
  local query='SELECT shop, count(*), sum(amount), max(day) FROM sale GROUP BY shop'
  run "CREATE TABLE sale (id int PRIMARY KEY, shop text, day date, amount numeric(8,2), note text);
    INSERT INTO sale SELECT g, 'shop ' || g % 50, date '2024-01-01' + g / 10000, abs(hashint4(g) % 99999) / 100.0, md5(g::text) FROM generate_series(1, $rows) g" \
    'VACUUM ANALYZE sale' CHECKPOINT
  unchanged=$(for _ in $(seq 9); do millis "$query"; done | sort -g | sed -n 5p)
  run 'UPDATE sale SET amount = amount + 1 WHERE hashint4(id) % 50 = 0'
  for _ in $(seq 9); do millis "$query"; done >"$dir/times"
  awk -v base="$unchanged" -v median="$(sort -g "$dir/times" | sed -n 5p)" 'NR <= 2 { first = first sprintf(" %.2f", base / $1) }
    END { printf "changes: unchanged %.0f ms; speed of the first two scans%s, of the median %.2f\n", base, first, base / median }' "$dir/times"
  [ "$(run "$query ORDER BY 1")" = "$(run 'SET datapunk.columnar = off' "$query ORDER BY 1")" ]
  run 'DROP TABLE sale'
}

scale() {
  for n in ${SIZES:-10000000 100000000}; do
    SECONDS=0
    load readings regular "$n"
    loaded=$SECONDS
    compress readings
    compressed=$((SECONDS - loaded))
    query=$(millis "SELECT date_trunc('hour', ts), device, avg(temperature), max(humidity) FROM readings GROUP BY 1, 2")
    [ "$(run 'SELECT count(*), count(DISTINCT device) FROM readings')" = "$n|100" ]
    echo "$n readings: load $loaded s, compress $compressed s, hourly averages $query ms," \
      "one minute $(millis "SELECT * FROM readings WHERE ts BETWEEN '2024-01-02 10:00' AND '2024-01-02 10:01'") ms," \
      "$(($(bytes readings total_relation) / 1000)) kB; peak $(awk '/VmHWM/ { print int($2 / 1024) }' "/proc/$node/status") MB"
    run 'DROP TABLE readings'
  done
}

for part in ${PARTS:-size changes scale}; do "$part"; done
