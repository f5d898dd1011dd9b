#!/usr/bin/env bash
# Runs the main benchmarks on one binary, against PostgreSQL 18 and DuckDB, and prints the table that opens docs/reference/performance.md.
# Their output stays in LOGS (bin/bench-summary). ONLY="oltp files" reruns those, and takes the others from there.
# PEER=binary, such as an earlier release, takes PostgreSQL's place. The rows against other peers are then left out.
set -euo pipefail
cd "$(dirname "$0")/.."
logs=${LOGS:-bin/bench-summary${PEER:+-${PEER##*/}}}
mkdir -p "$logs"
. test/install.sh
pg=$(conda pg18 postgresql=18)
export pg
[ -z "${PEER:-}" ] || { PEER=$(realpath "$PEER") peer=${PEER##*/}; export PEER; }

# run NAME COMMAND... runs the benchmark from which the following rows come.
run() {
  log=$logs/$1
  [[ -z ${ONLY:-} || " $ONLY " == *" $1 "* ]] || return 0
  echo "Running ${*:2}" >&2
  env "${@:2}" >"$log.partial" 2>&1 || { cat "$log.partial" >&2; exit 1; }
  mv "$log.partial" "$log"
}

# row WORK PEER PATTERN prints the geometric mean and the lowest of the speeds, such as 1.25x, in the matching lines.
row() {
  sed 's/×/x/' "$log" | awk -v work="$1" -v peer="${peer:-$2}" -v pattern="$3" '
    $0 ~ pattern && !/geometric mean/ {
      speed = substr($0, match($0, /[0-9.]+x/)) + 0
      if (!n++ || speed < worst) worst = speed
      sum += log(speed)
    }
    END {
      if (!n) { print "no result for " work >"/dev/stderr"; exit 1 }
      printf "| %s | %s | %.2f | %s |\n", work, peer, exp(sum / n), (n > 1 ? sprintf("%.2f", worst) : "")
    }'
}

rows() {
  run oltp SECONDS_EACH=3 CLIENTS='1 8' MODES='simple prepared' SCRIPTS='select-only simple-update tpcb-like' bench/oltp.sh
  for script in select-only simple-update tpcb-like; do row "pgbench, $script" PostgreSQL "^$script"; done
  run tpcc SECONDS_EACH=5 bench/tpcc.sh
  row 'TPC-C, two warehouses' PostgreSQL ^statements
  row 'TPC-C as stored procedures' PostgreSQL ^procedures
  run dequeue bench/transactional/dequeue.sh
  row 'four kinds of job queue' PostgreSQL ^queue-
  run loops bench/transactional/loops.sh
  row 'PL/pgSQL loops, calls and triggers' PostgreSQL ^loop-
  run delete bench/transactional/delete.sh
  row 'deleting half of an indexed table' PostgreSQL ^delete-
  run cascade bench/transactional/cascade.sh
  row 'a cascading delete' PostgreSQL ^cascade
  row 'count(*) just after writes' PostgreSQL ^count-
  run restore bench/restore.sh
  row 'restoring a dump: COPY, keys and indexes' PostgreSQL '^(copy|primary|index|foreign)'
  run rows TABLES='articles products orders' bench/rows.sh
  row 'small columns of rows with 100 kB' PostgreSQL ^large-
  row 'inserts with four GIN indexes' PostgreSQL ^gin-
  row 'newest rows under a uuid key' PostgreSQL ^uuid-
  run posts TABLES=posts CLIENTS=4 MODE=simple bench/rows.sh
  row "posts with uuid keys: an author's newest" PostgreSQL ^posts-author
  row 'posts with uuid keys: inserts with four GIN indexes' PostgreSQL ^posts-insert
  run changes bench/changes.sh
  row 'deleting 5 % of a table with uuid keys, with cascades' PostgreSQL '^cascade '
  row 'ADD PRIMARY KEY there' PostgreSQL '^primary-key'
  row 'CREATE INDEX there' PostgreSQL '^create-index'
  row 'deleting every second row, and VACUUM' PostgreSQL '^both-'
  run pages bench/pages.sh
  row "an application's pages under uuid keys" PostgreSQL '^(page|grouped-count|newest) '
  row 'a count just after a third of that table was updated' PostgreSQL '^updated-count '
  run sysbench bench/sysbench.sh
  row 'sysbench, load' PostgreSQL '^(small|large)-load '
  row 'sysbench, writes in memory' PostgreSQL '^small-write '
  row 'sysbench, updates of an indexed column' PostgreSQL '^small-update '
  row 'sysbench, point reads' PostgreSQL '^small-select '
  row 'sysbench, minutes of writes on twice the memory' PostgreSQL '^large-write '
  row 'sysbench, the 99th percentile of those writes' PostgreSQL '^large-write-p99 '
  row 'sysbench, the worst second of those writes' PostgreSQL '^large-write-worst '
  row 'sysbench, reads after those writes' PostgreSQL '^large-read '
  [ -z "${PEER:-}" ] || return 0
  run dbt bench/dbt.sh
  for other in PostgreSQL DuckDB; do row 'a dbt run' $other "^$other total"; done
  run vector bench/transactional/vector.sh
  row 'HNSW inserts and searches' pgvector ^vector-
  run spatial bench/transactional/spatial.sh
  row 'spatial joins' PostGIS '^(nearest|within)'
  run tpch bench/duckdb.sh
  row 'TPC-H, scale 1' DuckDB '^q[0-9]'
  run tpch10 SF=10 RUNS=1 CLIENTS=4 MEMORY_MB=2048 bench/duckdb.sh
  row 'TPC-H, scale 10' DuckDB '^q[0-9]'
  row 'TPC-H, scale 10, four clients' DuckDB '^clients '
  row 'TPC-H, scale 10, in 2 GB' DuckDB ^budget-
  run events SUITE=events bench/duckdb.sh
  row '25 dashboard queries' DuckDB '^[0-9]'
  run generated SUITE=generated bench/duckdb.sh
  row '43 queries of BI tools and dbt' DuckDB '^[0-9]'
  run files bench/files.sh
  row 'queries on a CSV file' DuckDB ^csv
  row 'queries on a Parquet file' DuckDB ^parquet
}

rows >"$logs/table"
"${DATAPUNK:-bin/datapunk}" --version | grep commit
printf '\n| Work | Peer | Speed | Worst case |\n|---|---|---|---|\n| **Wins** | | | |\n'
LC_ALL=C sort -t '|' -k 4,4gr "$logs/table" | awk -F '|' '$4 + 0 < 1 && !lost++ { print "| **Losses** | | | |" } 1'
