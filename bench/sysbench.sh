#!/usr/bin/env bash
# Debian's sysbench against PostgreSQL 18, with THREADS (8) clients on four tables. The node's memory budget and PostgreSQL's shared_buffers
# are both MEMORY_MB (512); both also use the page cache. PARTS ("small large") selects:
#   small  loads 400,000 rows, which fit the budget, and runs oltp_write_only, oltp_update_index and oltp_point_select
#          ROUNDS (2) times for SECONDS_EACH (5) on each server in turn.
#   large  loads twice the budget, runs oltp_write_only ROUNDS times for SECONDS_LONG (120) on each server in turn, and then oltp_read_only for SECONDS_READS (15).
#          It also compares the 99th percentile of the writes' latency, and the transactions of their worst second.
# KEYS (uniform) is the distribution of the keys. A ratio above 1 means that Datapunk is better.
# The servers listen at PORT (5491) and the next port.
set -euo pipefail
cd "$(dirname "$0")/.."
. test/install.sh
debian sysbench
pg=$(conda pg18 postgresql=18)
memory=${MEMORY_MB:-512}
options=(--memory "${memory}MB") pg_options="-c shared_buffers=${memory}MB -c max_wal_size=4GB"
. bench/compare.sh
tables=4 row_bytes=256 # of a row with its index entries in PostgreSQL

# run PORT TEST ARGUMENTS... runs sysbench on tables of $rows rows each.
run() {
  sysbench "$2" --db-driver=pgsql --pgsql-host="$dir" --pgsql-port="$1" --pgsql-user=postgres --pgsql-db=postgres \
    --tables=$tables --table-size="$rows" --threads="${THREADS:-8}" --rand-type="${KEYS:-uniform}" "${@:3}" >"$dir/out" || { cat "$dir/out" >&2; exit 1; }
}

# record PORT NAME VALUE [CPU] adds a result, with the server's microseconds of CPU time for each transaction or row.
record() { echo "$*" >>"$dir/results"; }

# report NAME [lower] prints the medians of the results with that name. With "lower", the smaller one is better.
report() {
  awk -v name="$1" -v lower="${2:-}" -v a="$pg_port" -v b="$dp_port" "$median"'
    $2 == name { n[$1]++; values[$1] = values[$1] " " $3; us[$1] += $4 }
    END {
      x = median(values[a]); y = median(values[b])
      if (lower) printf "%-16s %10.2f %10.2f %6.2f×", name, x, y, x / y
      else printf "%-16s %10.0f %10.0f %6.2f×", name, x, y, (y > 0 ? y : 1) / (x > 0 ? x : 1)
      print (us[a] ? sprintf(" %6.0f : %.0f", us[a] / n[a], us[b] / n[b]) : "")
    }' "$dir/results"
}

# load PORT NAME creates the tables and their indexes, and records the rows per second.
load() {
  local before began
  run "$1" oltp_write_only cleanup
  before=$(cpu "$1") began=$(date +%s%N)
  run "$1" oltp_write_only prepare
  record "$1" "$2" $((tables * rows * 1000000000 / ($(date +%s%N) - began))) $((($(cpu "$1") - before) * 10000 / (tables * rows)))
  sql "$1" -c 'VACUUM ANALYZE' -c CHECKPOINT
  settle "$1"
}

# workload PORT NAME TEST SECONDS records the rate, the 99th percentile in milliseconds, and the rate of the worst second.
workload() {
  local before
  before=$(cpu "$1")
  run "$1" "$3" --time="$4" --percentile=99 --report-interval=1 run
  awk -v name="$1 $2" -v used="$(($(cpu "$1") - before))" '
    $6 == "tps:" && (worst == "" || $7 < worst) { worst = $7 }
    $1 == "transactions:" { print name, substr($3, 2), used * 10000 / $2 }
    $1 == "99th" { print name "-p99", $3 }
    END { print name "-worst", worst }' "$dir/out" >>"$dir/results"
}

small() {
  rows=100000
  for port in "$pg_port" "$dp_port"; do load "$port" small-load; done
  report small-load
  for entry in write:oltp_write_only update:oltp_update_index select:oltp_point_select; do
    for port in "$pg_port" "$dp_port"; do workload "$port" warm-up "${entry#*:}" "${SECONDS_EACH:-5}"; done
    for _ in $(seq "${ROUNDS:-2}"); do
      for port in "$pg_port" "$dp_port"; do workload "$port" "small-${entry%:*}" "${entry#*:}" "${SECONDS_EACH:-5}"; done
    done
    report "small-${entry%:*}"
  done
}

large() {
  rows=$((2 * memory * 1024 * 1024 / row_bytes / tables))
  for port in "$pg_port" "$dp_port"; do load "$port" large-load; done
  for round in $(seq "${ROUNDS:-2}"); do
    for port in "$pg_port" "$dp_port"; do
      workload "$port" large-write oltp_write_only "${SECONDS_LONG:-120}"
      [ "$round" != "${ROUNDS:-2}" ] || workload "$port" large-read oltp_read_only "${SECONDS_READS:-15}"
      sql "$port" -c CHECKPOINT # so that its background work does not disturb the other server
      settle "$port"
    done
  done
  report large-load
  report large-write
  report large-write-p99 lower
  report large-write-worst
  report large-read
}

header
for part in ${PARTS:-small large}; do "$part"; done
