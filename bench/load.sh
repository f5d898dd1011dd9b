#!/usr/bin/env bash
# Creates the tables of the file SCHEMA with their keys, copies DATA/TABLE.tsv or DATA/TABLE.csv into each, one after the other, and runs
# VACUUM ANALYZE, on PostgreSQL 15 and on Datapunk. Prints seconds and the server's CPU seconds. TABLES limits the load to some tables.
# PG_PORT (5491), DP_PORT (5492), DATAPUNK (bin/datapunk), FLAGS for the node.
set -euo pipefail
data=$(realpath "${DATA:?a folder of .tsv or .csv files}") schema=$(realpath "${SCHEMA:?a file of CREATE TABLE statements}")
cd "$(dirname "$0")/.."
pg_port=${PG_PORT:-} dp_port=${DP_PORT:-} pg_options='-c max_wal_size=8GB -c shared_buffers=1GB'
read -ra options <<<"${FLAGS:-}"
# shellcheck source=bench/servers.sh
. bench/servers.sh

tables=${TABLES:-$(find "$data" -maxdepth 1 -name '*.[tc]sv' -printf '%f\n' | sed 's/\.[tc]sv$//' | sort)}
# step runs a command on a server, and prints its name, seconds and CPU seconds.
step() {
  local ticks start=$EPOCHREALTIME
  ticks=$(cpu "$1")
  sql "$1" -c "$3"
  awk -v name="$2" -v start="$start" -v end="$EPOCHREALTIME" -v ticks=$(($(cpu "$1") - ticks)) 'BEGIN { print name, end - start, ticks / 100 }'
}
for port in "$pg_port" "$dp_port"; do
  sql "$port" -f "$schema"
  for table in $tables; do
    if [ -e "$data/$table.tsv" ]; then
      step "$port" "$table" "COPY $table FROM STDIN" <"$data/$table.tsv"
    else
      step "$port" "$table" "COPY $table FROM STDIN (FORMAT csv)" <"$data/$table.csv"
    fi
  done >"$dir/$port.times"
  step "$port" VACUUM_ANALYZE 'VACUUM ANALYZE' >>"$dir/$port.times"
  for table in $tables; do sql "$port" -Atc "SELECT '$table', count(*) FROM $table"; done >"$dir/$port.counts"
  sql "$port" -c CHECKPOINT # so that it does not write during the other's turn
done
diff "$dir/$pg_port.counts" "$dir/$dp_port.counts"
paste "$dir/$pg_port.times" "$dir/$dp_port.times" | awk '
  function row(name, a, b, c, d) { printf "%-24s %8.1f %6.1f %8.1f %6.1f %6.2f\n", name, a, b, c, d, a / c }
  BEGIN { printf "%-22s %10s %6s %8s %6s %6s\n", "", "PostgreSQL", "CPU", "Datapunk", "CPU", "ratio" }
  { a += $2; b += $3; c += $5; d += $6; if ($2 + $5 >= 0.5) row($1, $2, $3, $5, $6) }
  END { row("total", a, b, c, d) }'
